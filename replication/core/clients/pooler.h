/* SPDX-License-Identifier: Apache-2.0
 *
 * Connection poolers in front of a group, and load balancers that ask who serves. Pure, but for the
 * caller's struct repl_pooler_runtime; any thread.
 *
 * An agent beside each pooler points it at the primary, and reports under
 * "group/<name>/pooler/<pooler>". During a switchover the pooler holds new transactions back:
 *
 *     prepare: it has heard ► pause: none is open ► … ► reconnect: it is repointed, and resumes
 *
 * No proof rests on a pooler, so nothing waits long for one. Each resumes by itself after
 * REPL_HOLD_MS, whatever became of the operation or of etcd, unless it is cut off with the primary.
 */
#ifndef GTM_REPLICATION_CORE_CLIENTS_POOLER_H
#define GTM_REPLICATION_CORE_CLIENTS_POOLER_H

#include "replication/core/clients/proxy.h"

#define REPL_POOLER_REPORT_MS 10000u /* the interval of reports while nothing changes */
#define REPL_DRAIN_MS         2000u  /* for open transactions to end */
#define REPL_BLOCKED_MS       10000u
#define REPL_HOLD_MS          15000u

#define REPL_POOLERS_MAX 256
/* The document `pooler/<name>`. */
struct repl_pooler_report {
    uint32_t level; /* of its agent's release (level.h) */
    char name[REPL_NAME_BYTES];
    char operation[GTM_OPERATION_ID_BYTES]; /* own's, as it last saw it */
    char member[REPL_NAME_BYTES];           /* to which it sends its clients; "" = not to one */
    bool paused, drained;                   /* drained: paused, and no transaction is open */
    char trouble[REPL_TEXT_BYTES];
    uint32_t commit_ms; /* that etcd took for the report before; 0 = not known */
    int64_t at_ms;      /* Unix time */
    uint64_t heard_ms;  /* local: as in struct repl_view */
    struct repl_risks risks;
    char advice[2 * REPL_TEXT_BYTES]; /* settings that would hurt its clients; "" = none */
    /* Of a proxy that gtm has set up (proxy.h). */
    char pooling[16], listen[REPL_NAME_BYTES];
    char roles[REPL_DSN_BYTES]; /* that its owner has named, with commas between them */
    uint32_t connections;       /* the most that its present pools open to one member */
    char region[REPL_NAME_BYTES];
    /* Its test of the way to `member` in that epoch has passed, or has failed for REPL_BLOCKED_MS.
     */
    int64_t epoch;
    bool writable, blocked;
    /* " MEMBER=ADDRESS,HOST " for each lagging standby on which it has readers, with the address
     * and the host name by which that knows them. */
    char lagging[REPL_TEXT_BYTES];
};

/* What a driver sees, of all the group's databases in one pooler. */
struct repl_pooler {
    bool answers;
    bool saved;       /* its files name the member that was given to the inspection */
    int member;       /* where all go now; else REPL_NOBODY */
    uint32_t reached; /* members to which any of them goes; of a proxy, any reader's session */
    bool held;        /* its agent has paused it, perhaps before a restart, and not let it go on */
    bool paused;      /* by whomever */
    bool drained;     /* it has no connection to a server */
    char untested[REPL_TEXT_BYTES]; /* why a test that was asked for has not passed; "" = it has */
    uint32_t connections;           /* these two go into its report */
    char advice[2 * REPL_TEXT_BYTES];
};

enum repl_pooler_action {
    REPL_POOLER_NOTHING = 0,
    REPL_POOLER_PAUSE,
    REPL_POOLER_POINT, /* points it at the primary; open connections end with their transactions */
    REPL_POOLER_CUT,   /* POINT, but all connections end at once, and it is `held` */
    REPL_POOLER_RESUME,
    REPL_POOLER_ACTIONS
};
extern const char *const repl_pooler_action_names[REPL_POOLER_ACTIONS];

/* What an agent keeps about one pooler between rounds. Zero it first. */
struct repl_pooler_runtime {
    uint64_t held_ms;                        /* since when it is `held`; 0 = it is not */
    char pause_done[GTM_OPERATION_ID_BYTES]; /* the operation whose pause is over */
    struct repl_route_state route;
};

/* Returns where its clients are to go: to a successor as soon as that writes. May be
 * REPL_NOBODY. */
int repl_pooler_primary(struct repl_pooler_runtime *runtime, const struct repl_view *view);

/* Returns the next action for a pooler that was just inspected. view->spec is NULL if the group is
 * unknown. Fills the report except its name and time; `trouble` is set only for an unsuitable
 * group. */
enum repl_pooler_action repl_pooler_next(struct repl_pooler_runtime *runtime,
                                         const struct repl_view *view,
                                         const struct repl_pooler *pooler,
                                         struct repl_pooler_report *ret_report);
/* Fills the report in the same way, but decides nothing and leaves `trouble` empty. */
void repl_pooler_describe(const struct repl_view *view, const struct repl_pooler *pooler,
                          struct repl_pooler_report *ret_report);
bool repl_pooler_is_silent(const struct repl_view *view, const struct repl_pooler_report *of);
/* Returns why the pooler's clients may not follow a move, or NULL if they will. The text is static,
 * or borrowed from the report. */
const char *repl_pooler_problem(const struct repl_view *view, const struct repl_pooler_report *of);

/* Whether clients can write through a proxy that gtm has set up. */
enum repl_proxy_writes {
    REPL_PROXY_WRITABLE = 0,
    REPL_PROXY_TESTING,
    REPL_PROXY_UNKNOWN, /* it has no test, or is silent with its region or since after the move */
    REPL_PROXY_BLOCKED,
    REPL_PROXY_RESULTS
};
extern const char *const repl_proxy_writes_names[REPL_PROXY_RESULTS];
/* Judges a proxy of a group that has a primary. `silent` are the members whose agents count as
 * lost. *ret_why is as from repl_pooler_problem, and NULL only for REPL_PROXY_WRITABLE. */
enum repl_proxy_writes repl_proxy_writes(const struct repl_view *view,
                                         const struct repl_pooler_report *of, uint32_t silent,
                                         const char **ret_why);

/* --- for load balancers. `report` is the latest of the member's own agent --- */

/* Returns true if writers should be sent to member `me`. out gets the evidence either way. */
bool repl_serves_writes(const struct repl_view *view, int me, const struct repl_report *report,
                        char out[REPL_TEXT_BYTES]);
struct repl_lag_bound {
    uint64_t ms, bytes; /* UINT64_MAX = any */
};
/* Does the same for readers that accept at most this lag. A primary does not count. */
bool repl_serves_reads(const struct repl_view *view, int me, const struct repl_report *report,
                       struct repl_lag_bound most, char out[REPL_TEXT_BYTES]);

#endif
