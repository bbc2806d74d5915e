/* SPDX-License-Identifier: Apache-2.0
 *
 * What a controller does next for a replicated group: initialise it, keep its synchronous standbys
 * up to date, begin a failover, or take an operation's next steps. group.h explains the terms.
 *
 * All functions are pure, for any thread, and only borrow their arguments. Any number of
 * controllers may decide at once, from views of any age: the caller commits a change only if
 * `spec`, `own`, `sync` and the operation are still as they were read.
 *
 *   failover     confirm ► gate ► claim ► seal ► elect ─┬► promote ► activate ► cutover ► verify
 *   switchover   gate ► prepare ► claim ► handover ─────┘
 *
 * An undo (undo.h) has the steps of a failover, with `replay` before its claim.
 *
 * A failover that needs an approval has the step `approve` before its gate. A strict group has the
 * step `fence` between seal and elect. A direct failover has the step `direct` instead of elect.
 *
 * No acknowledged write is lost, because quorums intersect. A write is on W of the N voters, and a
 * seal takes N - W + 1 of them. So one sealed standby has the write, and the old primary can never
 * gather W acknowledgements again. That proof needs no clock; only `fence` may use one (lease.h).
 * keeper.h, handover.c and takeover.c show that it still holds when an agent acknowledges for its
 * database, and when a target promotes itself; log_voter.h does so for a voter without a database.
 * invariants.c asserts it of every election.
 */
#ifndef GTM_REPLICATION_CORE_FAILOVER_MACHINE_H
#define GTM_REPLICATION_CORE_FAILOVER_MACHINE_H

#include "replication/core/group.h"

/* The three kinds of operation. steps.c has their tables. */
extern const struct gtm_machine repl_failover, repl_switchover, repl_undo;

/* A controller that does not own an operation leaves a due change to the owner for this long. Then
 * it commits the change itself, and becomes the owner. */
#define REPL_TAKE_OVER_MS 500u

/* A gate is a safety check that an operation must pass. Only BLOCKED stops it. */
enum repl_gate_result {
    REPL_GATE_OK = 0,
    REPL_GATE_WARNED,
    REPL_GATE_OVERRIDDEN,
    REPL_GATE_BLOCKED
};

#define REPL_RULES_BYTES   256
#define REPL_DRAINED_BYTES 2048

struct repl_request;
/* What the safety rules that limit concurrent moves say about a request. */
struct repl_limits {
    enum repl_gate_result result;
    bool waits;   /* BLOCKED only until other groups have moved */
    bool counted; /* it rests on what other groups do */
    char text[REPL_TEXT_BYTES];
};

/* The input of a decision: the group's view, and what the node knows besides. */
struct repl_world {
    const struct repl_view *view;
    /* The operation that `own` names; NULL if there is none, or it has not arrived yet. */
    const struct gtm_operation *op;
    uint64_t op_heard_ms;  /* when that revision of it was first seen */
    const char *node;      /* the name of the node that decides */
    uint32_t id_seed;      /* a random number, for a new operation's id */
    int64_t named_epoch;   /* the ACTIVE epoch that this node's names answer by */
    bool paused;           /* an operator has paused all automation */
    bool drill_overdue;    /* a drill with when_overdue: approve is overdue */
    const char *forbidden; /* why the safety rules refuse this move now; NULL or "" = they do not */
    const char
        *refusing_rules;    /* "a,b": rules against a planned move, even if overridden; or NULL */
    const char *drained;    /* "a,b": the addresses of drained nodes; may be NULL */
    const char *unwritable; /* why etcd surely refuses a commit; NULL: it may take one */
    /* The gate `capacity`: whether that region has the headroom for a planned move. It must not
     * block, and writes its evidence to `why` either way. NULL: the capacity is unknown. */
    enum repl_gate_result (*has_headroom)(const void *ctx, const char *region,
                                          char why[REPL_TEXT_BYTES]);
    const void *headroom_ctx;
    /* The gate `limits`; *ret comes zeroed. NULL: there is no such rule. */
    void (*limits)(const void *ctx, const struct repl_view *view,
                   const struct repl_request *request, struct repl_limits *ret);
    const void *limits_ctx;
};

/* What the caller is to commit, in one transaction. Only the flagged documents are filled in. */
struct repl_change {
    bool has_own, has_sync, has_op;
    bool has_lineage; /* `own` also goes to lineage/<epoch> */
    bool begins;      /* op is new */
    bool ends_drill;  /* … and it replaces the drill's operation that `own` names */
    /* The overrides behind `paused` and `forbidden` must be unchanged at the commit … */
    bool gated;
    bool counted;               /* … and no other group may have begun to move meanwhile */
    const char *verb;           /* the audit entry's verb; static. NULL: it gets no entry */
    char text[REPL_TEXT_BYTES]; /* what happens; without a change: what is waited for, or "" */
    struct repl_own own;
    struct repl_sync sync;
    struct gtm_operation op;
};

/* Returns true if *ret is to be committed; otherwise ret->text says what is waited for. Call it
 * whenever the view has changed, and ten times a second. */
bool repl_decide(const struct repl_world *world, struct repl_change *ret);

/* --- operators' commands --- */

/* A request for a failover, a switchover or an undo. Its pointers are borrowed. */
struct repl_request {
    const struct gtm_machine *machine; /* &repl_failover, &repl_switchover or &repl_undo */
    const char *to;                    /* a member, else a region; NULL or "" = the best */
    const char *by, *reason;
    const char *id;                   /* of a new operation; NULL = any */
    const struct gtm_operation *last; /* the last DONE one of this kind; or NULL */
    const char *plan;                 /* the hash of the plan that was approved; NULL or "" = any */
    bool force;                       /* failover: although the primary is not confirmed lost */
    bool accept_loss;                 /* failover: although the seal cannot be had */
    bool automatic;  /* not an operator's: mode, pause and cool-down are gates too */
    bool drill;      /* part of a drill */
    bool slow;       /* automatic, because the primary is slow (slow.h) */
    bool shutdown;   /* automatic, but failover.on_shutdown allows it, not the mode (stopping.h) */
    uint32_t before; /* undo: the first transaction that is discarded */
};

/* The result of one gate. */
struct repl_gate {
    const char *name; /* static */
    enum repl_gate_result result;
    char text[REPL_TEXT_BYTES]; /* the evidence, and how to go on */
};
#define REPL_GATES_MAX  16
#define REPL_STEPS_MAX  14
#define REPL_HASH_BYTES 13
/* What a request would do now, and whether it may. */
struct repl_plan {
    bool blocked; /* a gate refuses it */
    bool waits;   /* … only until other groups have moved */
    bool counted; /* as in struct repl_limits */
    size_t gates_count;
    struct repl_gate gates[REPL_GATES_MAX];
    int from, to; /* `to` as things stand; either may be REPL_NOBODY */
    bool to_drained_host;
    /* What the move loses according to the members' defects, such as unlogged tables, whatever
     * `lossless` says; "" = nothing. */
    char loses[REPL_TEXT_BYTES];
    bool loses_writes;    /* acknowledged writes are among that */
    bool losses_accepted; /* the members' owners have accepted all of it (gtm.accept) */
    bool lossless;        /* no write that waited for its standbys can be lost */
    /* If it is not lossless: what `to` lacked at the primary's last report. More may have been
     * written since. -1 = unknown. */
    int64_t loss_bytes;
    int64_t loss_ms;   /* … and the longest time whose writes are lost. -1 = unknown */
    bool accepts_loss; /* it rests on the request's accept_loss */
    bool pooled;       /* it has the steps for poolers (pooler.h) */
    bool seals;        /* it is a failover, and waits for voters */
    bool fences;       /* it has the step fence */
    bool unfenced;     /* … for which there is no proof, so the operator must make sure */
    /* A hash of what an operator approves. It changes with the epoch, the voters, the requested
     * target, a proof, or a fifth more of loss. */
    char hash[REPL_HASH_BYTES];
    size_t steps_count;
    struct {
        const struct gtm_step_kind *kind;
        uint32_t forecast_ms;
    } steps[REPL_STEPS_MAX];
    uint32_t outage_ms; /* forecast: from the claim until writes are acknowledged again */
};
/* Describes a step in the terms of the group's kind of database. The text is static. */
const char *repl_step_description(const struct repl_spec *spec, const struct gtm_step_kind *step);
/* A dry run: evaluates every gate, with its evidence, and forecasts the steps. */
void repl_plan(const struct repl_world *world, const struct repl_request *request,
               struct repl_plan *ret);
/* Plans as repl_plan does, and fills in the change with which the operation begins. Returns false
 * if a gate blocks it. If an operation waits for an approval (own.asks), this approves it, and it
 * goes on under its id. */
bool repl_begin(const struct repl_world *world, const struct repl_request *request,
                struct repl_plan *ret_plan, struct repl_change *ret);
/* Returns the first gate that blocks the plan; NULL unless the plan is `blocked`. */
const struct repl_gate *repl_blocking_gate(const struct repl_plan *plan);
/* Plans the failover that an operator could begin now. The plan accepts a loss only where it must,
 * and not while a voter may only be slow to report. `last` is as in a request. */
void repl_plan_failover(const struct repl_world *world, const struct gtm_operation *last,
                        struct repl_plan *ret);

/* What an operator can do to an operation that has begun. */
enum repl_command {
    REPL_RESUME = 0, /* PARKED: tries the step again */
    REPL_ABORT,      /* before a promotion: the old primary goes on */
    REPL_RESOLVE,    /* PARKED: goes on without what is missing, and accepts the loss */
    REPL_COMMANDS
};
extern const char *const repl_command_names[REPL_COMMANDS]; /* "resume", … */
/* Applies an operator's command to world->op. ret->text says what it costs, so a caller that does
 * not commit can list the choices. Returns GTM_ESTATE, with err, if the command is not possible
 * now. */
int repl_apply_command(const struct repl_world *world, enum repl_command command, const char *by,
                       struct repl_change *ret, struct gtm_error *err) GTM_MUST_CHECK;

/* Fills in the change that begins or ends the maintenance of these members. ret->text says what
 * follows from it. Returns GTM_ESTATE, with err, if that is not possible now. */
int repl_set_maintenance(const struct repl_view *view, uint32_t members, bool begins,
                         struct repl_change *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Does the same for a request to replace a standby's data by a new copy. */
int repl_request_rebuild(const struct repl_view *view, int member, struct repl_change *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;

/* Returns true if the running operation is a drill's switchover that has not stopped any writes
 * yet. Any other request then replaces it. */
static inline bool repl_gives_way(const struct repl_own *own)
{
    return own->practice && own->operation[0] && own->state == REPL_ACTIVE && !own->promotions;
}

/* Returns true if the operation was aborted after it had promoted another member (op->to) than the
 * requested one. */
bool repl_ended_elsewhere(const struct gtm_operation *op);

/* Returns true while a move is in progress: until the new primary writes, or the move is
 * blocked. */
static inline bool repl_is_moving(const struct repl_own *own)
{
    return own->operation[0] && !own->asks && !own->parked &&
           !(own->state == REPL_ACTIVE && own->promotions);
}

/* --- the state of a group; all but the last three need an initialised one --- */

/* Returns for how long a node's own probes must get no answer. That is failover.after, but its
 * default is for the successor's first write: a direct failover begins earlier by its first commit.
 */
uint32_t repl_silence_limit_ms(const struct repl_view *view);
/* Returns true if the primary of an ACTIVE group is confirmed lost. out (may be NULL) gets the
 * evidence either way. */
bool repl_is_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Returns true if there is fresh evidence that the primary serves. When neither this nor
 * repl_is_lost is true, its state is unknown. */
bool repl_is_seen_healthy(const struct repl_view *view);
/* Returns true if the primary is lost, or was lost and has not been seen healthy since. This is for
 * problems and alerts, which must not end for lack of evidence; no failover may begin on it. out is
 * as for repl_is_lost. */
bool repl_is_still_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Returns the Unix time of the last sign that the primary served; now, if it is not lost. */
int64_t repl_lost_since_ms(const struct repl_view *view);
/* Says whom a failover needs now: "pg-eu and pg-ap", "2 of a, b and c". Returns false if only the
 * primary is sure to have the acknowledged writes. */
bool repl_explain_needs(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Returns why it would prove nothing to wait for that member's write lease to expire, or NULL if it
 * would. The text is static, or borrowed from the view. */
const char *repl_why_unguarded(const struct repl_view *view, int member);
/* Returns true if the report (may be NULL) is of a member that its driver cannot inspect. Its role
 * and upstream are then assumed, and its position means nothing. */
bool repl_is_opaque(const struct repl_report *report);
/* Returns a member whose agent obeys a later state than etcd has, or has not reported since etcd
 * was restored; else REPL_NOBODY. Nothing moves until the group is initialised again, or all agents
 * have confirmed etcd's state. repl_decide says what that waits for. */
int repl_member_ahead(const struct repl_view *view);

#define REPL_NO_READER UINT32_MAX
/* The members that the group's DNS names answer with. */
struct repl_names {
    int writer; /* REPL_NOBODY: SERVFAIL */
    /* For proxies, which cache nothing. While the writer is being replaced, this is nobody, unless
     * poolers hold its clients. It is the successor as soon as that has reported its promotion. */
    int writing;
    bool moving; /* an operation runs: no TTL above 1 s */
    /* The replay lag of each standby, or REPL_NO_READER. A name for readers that finds no standby
     * within its max_lag answers with the writer. */
    uint32_t lag_ms[REPL_MEMBERS_MAX];
};
/* Fills *ret from the documents alone, whatever their age, so the answers stay without etcd. */
void repl_names(const struct repl_view *view, struct repl_names *ret);

#endif
