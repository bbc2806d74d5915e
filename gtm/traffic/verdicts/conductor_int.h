/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the conductor share: modes (conductor.c), the pipeline (conductor_pipe.c), what
 * the store has (conductor_stored.c), writing (conductor_write.c), looking whether verdicts are
 * answered (conductor_dispute.c) and local verdicts (conductor_reach.c). What goes over all pools
 * is done in turns, a pool a step.
 */
#ifndef GTM_TRAFFIC_VERDICTS_CONDUCTOR_INT_H
#define GTM_TRAFFIC_VERDICTS_CONDUCTOR_INT_H

#include "gtm/base/turn.h"
#include "gtm/traffic/verdicts/conductor.h"

#define CONDUCTOR__VIEW_KEY "view/rev"

struct gtm_timer;
struct conductor__flight;

/* A verdict, as far as it matters whether two are the same. */
struct conductor__print {
    uint64_t health; /* who is up and who is down */
    uint64_t core;   /* … and what it rests on */
    uint64_t full;   /* … and shares and weights */
};

/* The verdict on a pool that the store has. */
struct conductor__stored {
    struct conductor__print print; /* 0 = nothing readable */
    int64_t revision;              /* of the store; 0 = none, or not read */
    bool strangers;                /* it names endpoints that the intent did not have */
};

/* A pipeline in the making. */
struct conductor__start {
    struct gtm_state *pipe;         /* NULL: none */
    struct gtm_state_next *outline; /* until all are seeded */
    size_t seeded, fed;             /* pools */
};

/* Addresses from one region each, whose local verdict is about to change. */
struct conductor__paths {
    struct conductor__path *list; /* by gtm_unreached_compare */
    size_t count;
};

/* A round over all pools, once a second. */
struct conductor__round {
    struct gtm_timer *timer;
    size_t at;
    bool on;
    bool all;         /* else only pools with paths: no vote has changed */
    uint64_t changed; /* gtm_quorum_table_changed when it began, + 1; 0 = look at all */
    uint64_t last_ms; /* of its last turn; monotonic */
};

/* A pool of the intent. */
struct conductor__pool {
    struct conductor__stored stored;
    struct conductor__paths paths;
    uint64_t written_ms; /* monotonic; 0 = not by this one */
    bool dirty, look;
    bool unput;           /* merging: the pipeline's verdict is not in force yet */
    bool differs;         /* merging: what this node made of its health is not what the store has */
    uint64_t disputed_ms; /* since when the verdict in force is not what is agreed on; 0 = it is */
};

struct gtm_conductor {
    struct gtm_conductor_opts opts;
    const struct gtm_clock *clock;
    char node[64];
    enum policy_role_mode mode;
    const struct gtm_intent *intent; /* a reference; NULL before the first */
    int64_t intent_rev;
    uint64_t generation; /* of pools and gone: indexes into older ones mean nothing */
    struct gtm_state *pipe;
    bool kept; /* it is a leader's that lost sight of the store; it decides nothing meanwhile */
    struct conductor__pool *pools;
    struct conductor__start start;
    struct conductor__round round;
    struct gtm_timer *go_on;           /* with a start, or with what is unput */
    size_t dirty, unput;               /* pools */
    size_t write_at, put_at, judge_at; /* the pool at which the next turn goes on */
    bool marked;                       /* any, since writing began at the first pool */
    char **gone;                       /* pools whose verdicts must go */
    size_t gone_count, gone_cap;
    bool starting;       /* the pipeline is being filled: nothing is put in force yet */
    bool view_due;       /* a view is due, whatever it says: the first of this term, or the last of
                            several */
    bool merging;        /* the followed state has this node's own merge */
    int64_t merging_rev; /* the view before that */
    uint64_t merging_ms; /* monotonic */
    size_t differing;    /* pools that differ */
    int64_t view_rev;    /* in force */
    uint64_t view_ms;    /* when it came; monotonic */
    uint64_t unanswered_ms;
    struct conductor__flight *flight;
    struct gtm_timer *timer; /* writes */
    unsigned refused;        /* transactions in a row */
    struct gtm_store_watch *resumes;
    uint64_t prune_from_ms, second_ms; /* monotonic */
    struct gtm_conductor_info info;
};

/* conductor_pipe.c */
/* The followed state or the table has another intent, with other indexes: gtm_conductor_intent
 * comes. */
bool conductor__behind(const struct gtm_conductor *c);
/* A turn of making a pipeline that goes on where the verdicts in the store are. True: it is there;
 * else go_on is armed, or there was no memory. */
bool conductor__start(struct gtm_conductor *c);
/* The pipeline takes the conductor's intent. */
int conductor__refill(struct gtm_conductor *c) GTM_MUST_CHECK;
void conductor__drop_pipe(struct gtm_conductor *c); /* also one in the making */
/* Merging: the pipeline's verdicts come into force here, unpublished; a turn of it now. */
void conductor__put_all(struct gtm_conductor *c);
void conductor__put_some(struct gtm_conductor *c);

/* conductor_stored.c */
struct conductor__print conductor__print_of(const struct gtm_verdict_doc *doc);
/* The view in the store: its number, and the revision that wrote it (GTM_STORE_ABSENT). */
int64_t conductor__stored_view(const struct gtm_conductor *c, int64_t *ret_revision);
/* The verdict on a pool (gtm_verdict_doc_fini). GTM_ENOTFOUND; other codes are logged. */
int conductor__read(struct gtm_conductor *c, size_t pool,
                    struct gtm_verdict_doc *ret_doc) GTM_MUST_CHECK;
const struct conductor__print *conductor__stored_print(struct gtm_conductor *c, size_t pool);
/* Others may have written: forgets prints that are out of date, and finds verdicts that must go. */
void conductor__take_stock(struct gtm_conductor *c);
/* Has the store verdicts on endpoints that the pipeline, with its intent, does not know? */
bool conductor__news(struct gtm_conductor *c);

/* conductor_write.c */
void conductor__mark(struct gtm_conductor *c, size_t pool);
void conductor__mark_all(struct gtm_conductor *c);
void conductor__write(void *conductor);          /* timer */
void conductor__let_go(struct gtm_conductor *c); /* before it is freed */

/* conductor_duty.c */
void conductor__prune(struct gtm_conductor *c);
void conductor__resumes(struct gtm_conductor *c);
void conductor__on_resume(void *conductor, const struct gtm_store_entry *entry); /* watch */

/* conductor_reach.c */
void conductor__reach_second(struct gtm_conductor *c);
void conductor__reach(void *conductor); /* timer */
/* Moves the paths of a pool of the conductor's intent to one of the next. */
void conductor__reach_carry(struct gtm_conductor *c, size_t old, const struct gtm_intent *intent,
                            size_t pool, struct conductor__paths *ret);
void conductor__reach_forget(struct gtm_conductor *c);

/* conductor_dispute.c */
void conductor__disputes(struct gtm_conductor *c);       /* pools to look at */
void conductor__disputes_again(struct gtm_conductor *c); /* what is disputed */
/* Of what this node merged: do vantages agree on something that the verdicts in the store deny? */
enum conductor__denial { CONDUCTOR__AGREES, CONDUCTOR__DENIES, CONDUCTOR__ASK_AGAIN };
enum conductor__denial conductor__denied(struct gtm_conductor *c);

#endif
