/* SPDX-License-Identifier: Apache-2.0
 *
 * What a controller does next for a group: found it, keep its voters, begin a failover, take the
 * next steps of one. Pure. Any number of controllers may do so at once, from copies of any age:
 * a change is committed only if `spec`, `own`, `sync` and the operation are still as they were
 * read.
 *
 *   failover     confirm ► gate ► claim ► seal ► elect ─┬► promote ► activate ► cutover ► verify
 *   switchover   gate ► prepare ► claim ► handover ─────┘
 *
 * Why nothing acknowledged is lost: a write is on W of N voters, a seal has N - W + 1, so one of
 * the sealed has it, and the old primary can never find W again. That proof rests on no clock.
 * keeper.h, handover.c and takeover.c show that it still holds when an agent acknowledges for its
 * database, and when the target of a switchover or failover promotes itself.
 * Between seal and elect a strict group has the step fence, which may (grant.h); and a failover
 * that may not begin by itself has the step approve before its gate. A direct failover has the step
 * direct in the place of elect.
 */
#ifndef GTM_REPLICATION_CORE_MACHINE_H
#define GTM_REPLICATION_CORE_MACHINE_H

#include "replication/core/group.h"

extern const struct gtm_machine repl_failover, repl_switchover;

/* A controller that is not an operation's owner lets a change be due for so long before it commits
 * it, and is the owner from then on. */
#define REPL_TAKE_OVER_MS 500u

enum repl_gate_word { REPL_GATE_OK = 0, REPL_GATE_WARNED, REPL_GATE_OVERRIDDEN, REPL_GATE_BLOCKED };

#define REPL_RULES_BYTES 256

/* What the rules that limit moves say to one. */
struct repl_request;
struct repl_limits {
    enum repl_gate_word word;
    bool turn;    /* BLOCKED only until other groups have moved */
    bool counted; /* it rests on what other groups do */
    char text[REPL_TEXT_BYTES];
};

/* What a decision rests on besides the view. */
struct repl_world {
    const struct repl_view *view;
    const struct gtm_operation *op; /* that `own` names; NULL: none, or it has not arrived yet */
    uint64_t op_heard_ms;           /* when that revision of it was first seen */
    const char *node;               /* who decides */
    uint32_t chance;                /* for a new operation's id */
    int64_t named_epoch;            /* the ACTIVE epoch that this node's names answer by */
    bool paused;                    /* an operator has paused all automation */
    bool unrehearsed;               /* a drill with when_overdue: approve is overdue */
    const char *forbidden; /* why the safety rules refuse this move now; NULL or "" = they do not */
    const char
        *closed; /* "a,b": rules that refuse a planned move, overridden or not; may be NULL */
    const char *unwritable; /* why the store surely refuses a commit; NULL: it may take one */
    bool older;             /* a node runs that knows neither approvals nor poolers */
    bool before_keepers;    /* a node runs that knows no direct handover or failover */
    /* The capacity gate: has that region room for a planned move? From memory, with the evidence
     * either way. NULL: nobody knows. */
    enum repl_gate_word (*has_room)(const void *ctx, const char *region, char why[REPL_TEXT_BYTES]);
    const void *room_ctx;
    /* The gate limits; *ret comes zeroed. NULL: there is no such rule. */
    void (*limits)(const void *ctx, const struct repl_view *view,
                   const struct repl_request *request, struct repl_limits *ret);
    const void *limits_ctx;
};

/* What is to be committed, all or nothing. Only what is flagged is filled in. */
struct repl_change {
    bool has_own, has_sync, has_op;
    bool has_lineage;           /* `own` also goes to lineage/<epoch> */
    bool begins;                /* op is new */
    bool ousts;                 /* … and the one that `own` names, a drill's, ends for it */
    bool gated;                 /* the orders behind `paused` and `forbidden` must stand */
    bool counted;               /* … and no other group may have begun to move meanwhile */
    const char *verb;           /* for the audit chain; static. NULL: it gets no entry */
    char text[REPL_TEXT_BYTES]; /* what happens; without a change: what is waited for, or "" */
    struct repl_own own;
    struct repl_sync sync;
    struct gtm_operation op;
};

/* True: there is a change. To be asked when anything has changed, and ten times a second. */
bool repl_decide(const struct repl_world *world, struct repl_change *ret);

/* --- an operator's word --- */

struct repl_request {
    const struct gtm_machine *machine;
    const char *to; /* a member, else a region; NULL or "" = the best */
    const char *by, *reason;
    const char *id; /* of a new operation; NULL = any */
    const struct gtm_operation
        *last;        /* of this kind that was DONE: for the forecast. May be NULL */
    const char *plan; /* the hash of the plan that was approved; NULL or "" = any */
    bool force;       /* failover: although the primary is not confirmed lost */
    bool accept_loss; /* failover: although the seal cannot be had */
    bool automatic;   /* gtm's own: mode, pause and cool-down are gates too */
    bool practice;    /* a drill's */
};

struct repl_gate {
    const char *name; /* static */
    enum repl_gate_word word;
    char text[REPL_TEXT_BYTES]; /* the evidence, and how to go on */
};
#define REPL_GATES_MAX  16
#define REPL_STEPS_MAX  14
#define REPL_HASH_BYTES 13
struct repl_plan {
    bool blocked;
    bool waits;   /* … only until other groups have moved */
    bool counted; /* as in struct repl_limits */
    size_t gates_count;
    struct repl_gate gates[REPL_GATES_MAX];
    int from, to; /* `to` as things stand; either may be REPL_NOBODY */
    /* What it loses by the members' findings, whatever `lossless` says; "" = nothing. */
    char loses[REPL_TEXT_BYTES];
    bool loses_writes; /* acknowledged writes are among that */
    bool lossless;     /* no write that waited for its standbys can be lost */
    /* Else what `to` lacked at the primary's last report; more may have come since. -1 = unknown */
    int64_t loss_bytes;
    int64_t
        loss_ms; /* … and for how long at most the old primary wrote what is lost. -1 = unknown */
    bool accepts_loss; /* it rests on the request's accept_loss */
    bool pooled;       /* it has the steps for poolers (pooler.h) */
    bool seals;        /* it is a failover, and waits for voters */
    bool fences;       /* it has the step fence */
    bool unfenced;     /* … for which there is no proof: who begins it answers for that */
    /* Of what an operator weighs. Another with the epoch, the voters, the target that was asked
     * for, a proof, or a fifth more of loss. */
    char hash[REPL_HASH_BYTES];
    size_t steps_count;
    struct {
        const struct gtm_step_kind *kind;
        uint32_t forecast_ms;
    } steps[REPL_STEPS_MAX];
    uint32_t outage_ms; /* forecast: from the claim until writes are acknowledged again */
};
/* What that step does, in the words of that group's users. Static. */
const char *repl_step_does(const struct repl_spec *spec, const struct gtm_step_kind *step);
/* Every gate with its evidence; changes nothing. */
void repl_plan(const struct repl_world *world, const struct repl_request *request,
               struct repl_plan *ret);
/* The same, and unless it is blocked (false) the change with which it begins. An operation that
 * asks (own.asks) is approved by that, and goes on under its id. */
bool repl_begin(const struct repl_world *world, const struct repl_request *request,
                struct repl_plan *ret_plan, struct repl_change *ret);
/* The failover that an operator could begin now. It accepts a loss only where it must, and not
 * while a voter may only be slow to report. `last` is as in a request. */
void repl_offer(const struct repl_world *world, const struct gtm_operation *last,
                struct repl_plan *ret);

enum repl_verb {
    REPL_RESUME = 0, /* PARKED: tries the step again */
    REPL_ABORT,      /* before a promotion: the old primary goes on */
    REPL_RESOLVE,    /* PARKED: goes on without what is missed, and accepts the loss */
    REPL_VERBS
};
extern const char *const repl_verb_words[REPL_VERBS]; /* "resume", … */
/* On world->op. ret->text says what it costs, so that asking without committing lists the ways
 * out. GTM_ESTATE, with err: not now. */
int repl_say(const struct repl_world *world, enum repl_verb verb, const char *by,
             struct repl_change *ret, struct gtm_error *err) GTM_MUST_CHECK;

/* Maintenance of these members begins or ends; that member is to be copied anew. ret->text says
 * what it means. GTM_ESTATE, with err: not now. */
int repl_rest(const struct repl_view *view, uint32_t members, bool rests, struct repl_change *ret,
              struct gtm_error *err) GTM_MUST_CHECK;
int repl_rebuild(const struct repl_view *view, int member, struct repl_change *ret,
                 struct gtm_error *err) GTM_MUST_CHECK;

/* A drill's switchover has the group, and has closed nothing: any other request replaces it. */
static inline bool repl_gives_way(const struct repl_own *own)
{
    return own->practice && own->operation[0] && own->state == REPL_ACTIVE && !own->promotions;
}

/* It has made another member the primary than the one that it was to reach: op->to. */
bool repl_ended_elsewhere(const struct gtm_operation *op);

/* Is it in flight? From its beginning until the new primary writes, or it stands. */
static inline bool repl_moves(const struct repl_own *own)
{
    return own->operation[0] && !own->asks && !own->parked &&
           !(own->state == REPL_ACTIVE && own->promotions);
}

/* --- for those who show a group --- */

/* Is the primary of an ACTIVE group confirmed lost? The evidence either way; out may be NULL. */
bool repl_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Is there fresh evidence that it serves? When neither this nor repl_lost holds, nobody knows. */
bool repl_seen_healthy(const struct repl_view *view);
/* It is lost, or it was and nobody has seen it healthy since. For problems and alerts, which must
 * not end for lack of evidence; nothing may begin on this. out as for repl_lost. */
bool repl_still_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Unix time of the last sign that it served; now, if it is not lost. */
int64_t repl_lost_since_ms(const struct repl_view *view);
/* "pg-eu and pg-ap", "2 of a, b and c": whom a failover needs now. False: nobody can vouch for the
 * acknowledged writes but the primary. */
bool repl_needs(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Why waiting out that member's grant would prove nothing; NULL: it would. Borrowed of the view. */
const char *repl_unguarded(const struct repl_view *view, int member);
/* Its driver has no look: its role and upstream are supposed, and its position says nothing. */
bool repl_unseen(const struct repl_report *report);
/* A member whose agent obeys something newer than the store has, or has not said what it obeys
 * since etcd was restored; or REPL_NOBODY. Nothing moves until the group is founded anew, or all
 * have borne the store out; repl_decide says what that waits for. */
int repl_ahead(const struct repl_view *view);

/* Whom the group's names answer. By the documents alone, not by their age: without the store the
 * answers stay. */
#define REPL_NO_READER UINT32_MAX
struct repl_names {
    int writer;  /* REPL_NOBODY: SERVFAIL */
    bool moving; /* an operation runs: no TTL above 1 s */
    /* Standbys, or REPL_NO_READER. A reader's name that finds none within its max_lag answers the
     * writer. */
    uint32_t lag_ms[REPL_MEMBERS_MAX];
};
void repl_names(const struct repl_view *view, struct repl_names *ret);

#endif
