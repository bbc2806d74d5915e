/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmd as a whole: the parts of a standalone node and their life cycle. Every field belongs to the
 * control thread (the loop's); API handlers read it there.
 *
 * Start: files → sockets → health checks → (worker) geography and compile → answers → READY.
 * Stop: no more answers → probes end → what is known is saved → sockets close; below a second.
 */
#ifndef GTM_DAEMON_DAEMON_H
#define GTM_DAEMON_DAEMON_H

#include "gtm/api/api.h"
#include "gtm/api/heartbeat/heartbeat.h"
#include "gtm/api/httpd/httpd.h"
#include "gtm/base/clock.h"
#include "gtm/base/diag.h"
#include "gtm/base/faults.h"
#include "gtm/base/loop.h"
#include "gtm/base/metrics.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/rollout/rollout.h"
#include "gtm/config/config.h"
#include "gtm/coord/store.h"
#include "gtm/daemon/addresses.h"
#include "gtm/daemon/certificates.h"
#include "gtm/daemon/handover.h"
#include "gtm/daemon/outlook.h"
#include "gtm/daemon/problems.h"
#include "gtm/daemon/ready.h"
#include "gtm/daemon/tracking.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"
#include "gtm/zones/transfer/transfer.h"
#include "health/health.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dns_server;

/* Exit codes of the program. */
enum { GTMD_OK = 0, GTMD_FAILED = 1, GTMD_USAGE = 2 };

enum gtmd_phase {
    GTMD_STARTING = 0,
    GTMD_SERVING,
    GTMD_STOPPING,
    GTMD_FROZEN /* another process is taking over: answers go on, nothing is written */
};

#define GTMD_QPS_SECONDS 10
/* The fault of a start without a section of the node file; until a reload takes a whole one. */
#define GTMD_NODE_FILE_WRONG "NodeFileWrong"

struct gtmd {
    const struct gtm_clock *clock;
    /* Its time of day is that of most nodes when this one's is off (gtm_peers_clock_off_ms): by
     * this one orders begin and end, and what the leader hands to the next one is timed. */
    struct gtm_clock common;
    struct gtm_loop *loop;
    struct gtm_in_force now;
    char *node_path;
    struct gtm_store *store;
    struct gtm_auditor *auditor;
    struct gtm_events *events;
    struct gtm_faults *faults; /* what it serves without */
    struct gtm_told told;      /* problems, to others */
    struct gtm_lost lost;      /* standalone: what was lost with a damaged file */
    struct gtm_outlook outlook;
    struct gtm_host host;       /* what every module is given */
    struct gtm_modules modules; /* those of modules.c; GTM_MODULE finds one */
    struct gtm_state *state;
    struct gtm_history *history;
    struct gtm_operations *operations;
    struct gtm_publisher *publisher;
    struct gtm_signer *signer;
    struct gtm_keyring *keyring;
    struct gtm_records *records;
    struct gtm_users *users;
    struct gtm_reload *reload;
    struct gtm_intent_sync *intent_sync; /* NULL: standalone */
    struct gtm_copies *copies;           /* the texts of those that came */
    struct gtm_secondary *secondary;     /* zones that are transferred from elsewhere */
    struct gtm_notifier *notifier;       /* tells secondaries */
    struct gtm_handover *handover;       /* NULL: nobody can take over */
    struct gtm_takeover *takeover;       /* while starting in the place of another process */
    struct health_engine *health;        /* NULL without the role */
    pthread_mutex_t health_mutex;        /* held by who uses it on another thread */
    struct gtmd_probing *probing;        /* it is being told what to check; else NULL */
    bool probes_due;                     /* it could not be told what to check */
    struct gtm_push *push;               /* NULL without push.listen or the role */
    struct gtm_status *status;           /* NULL without the section `status` */
    struct dns_server *dns;              /* NULL without the role */
    struct gtm_api *api;
    struct gtm_api_parts api_parts;
    struct gtm_api_chronicle *chronicle;
    struct gtm_api_feed *feed;
    struct gtm_cluster *cluster;            /* NULL: standalone */
    struct gtm_chunks_collector *collector; /* the same */
    bool groups_wait;                       /* they do not act, because this node is refused */
    struct gtm_groups *groups;              /* the same */
    struct gtm_shared_cookie *cookie; /* NULL without secret_key, or with a secret of its own */
    struct gtm_cookie_secrets shared_cookies; /* what it said last */
    struct gtm_peers *peers;                  /* NULL without api.listen */
    struct gtm_certificates certificates;
    struct gtm_map *client_files; /* client_files.h; NULL: none was looked at */
    struct gtm_addresses addresses;
    struct gtm_tracking tracking;

    enum gtmd_phase phase;
    bool served;  /* it has been GTMD_SERVING */
    bool frozen;  /* it is GTMD_FROZEN, or was when it was stopped */
    bool looking; /* gtm_death_look is on a helper thread */
    struct gtm_ready_told ready_told;
    int exit_code;
    int64_t started_ms; /* Unix time */
    uint64_t started_mono_ms;
    struct gtm_timer *second, *watchdog;
    struct gtm_timer *catch_up;   /* NULL: nothing is waited for */
    struct gtm_timer *stop_delay; /* not NULL: it was told to stop, and answers until then */
    uint64_t catch_up_until_ms;   /* monotonic */
    uint64_t watchdog_ms;
    uint64_t queries[GTMD_QPS_SECONDS + 1]; /* totals of the last seconds, a ring */
    uint64_t limited[GTMD_QPS_SECONDS + 1]; /* answers over the rate limit, the same ring */
    unsigned queries_at, queries_filled;
};

/* Runs a node until it is told to stop; returns the exit code. Prints findings and errors of the
 * start to standard error. replace: takes over from the process that runs on the same data_dir. */
int gtmd_run(const char *node_path, bool replace);
/* Reads and compiles everything without serving: 0 or GTMD_USAGE / GTMD_FAILED, findings printed.
 */
int gtmd_check(const char *node_path);

/* agent.c: all of an agent's life, once the node file is read and the loop made. An exit code. */
int gtmd__run_agent(struct gtmd *d, bool replace);
/* cluster.c: with etcd. Makes d->cluster and d->store; GTMD_OK or an exit code. lock_fd as in
 * gtm_store_etcd_open. */
/* Says why, and fails, if a node's version is too far from this one's for a handover. */
int gtmd__check_levels(const struct gtmd *d);
int gtmd__open_cluster(struct gtmd *d, int lock_fd);
/* The rest, once d->state is there; standalone: nothing. */
int gtmd__start_cluster(struct gtmd *d);
/* For gtm_peers_opts.removed. ctx is the daemon. */
void gtmd__hear_removal(void *ctx);
/* Answers are served; standalone: nothing. */
void gtmd__serve_cluster(struct gtmd *d);
/* For a hand-over; standalone: nothing. */
void gtmd__pause_cluster(struct gtmd *d, bool paused);
/* Every second while it serves. */
void gtmd__cluster_second(struct gtmd *d);
/* Before the store is closed. */
void gtmd__stop_cluster(struct gtmd *d);
/* signer.c: makes d->signer, before all that loads. GTMD_OK or an exit code. */
int gtmd__make_signer(struct gtmd *d);
/* modules.c: makes d->keyring and d->records right after that. GTMD_OK or an exit code. */
int gtmd__make_zone_modules(struct gtmd *d);
/* users.c: makes d->users. GTMD_OK or an exit code. */
int gtmd__count_users(struct gtmd *d);
/* modules.c: fills d->modules, once the store, the state, the users and the cluster are there.
 * GTMD_OK or an exit code. */
int gtmd__start_modules(struct gtmd *d);
/* modules.c: is the region drained, or its traffic shifted away? ctx is the gtmd. */
bool gtmd__region_drained(void *ctx, const char *region);

/* cookie.c: with secret_key, in a cluster. GTMD_OK or an exit code. */
int gtmd__share_cookie(struct gtmd *d);
/* api_parts.c: the API, closed, with what its handlers work with. NULL: out of memory. */
struct gtm_api *gtmd__new_api(struct gtmd *d);
/* Events of the store and their stream, when all parts are there. GTMD_OK or GTMD_FAILED. */
int gtmd__make_feed(struct gtmd *d);
/* daemon_listen.c. GTMD_OK or GTMD_FAILED; in the place of another process also when that one has
 * what cannot be had here. */
int gtmd__open_sockets(struct gtmd *d);
/* All that is closed and can be opened now; the rest are faults. */
void gtmd__open_listeners(struct gtmd *d);
/* Those that the other process of a hand-over opens anew: all but the sockets of DNS. */
void gtmd__close_listeners(struct gtmd *d);
/* What a start and a check share. Files: GTMD_OK or GTMD_USAGE, findings printed. taken: see struct
 * gtm_intent_reading. *ret_why (may be NULL): the first error, new. */
void gtmd__prepare_process(void);
int gtmd__load_node(struct gtmd *d, const char *node_path);
/* The same when what answering does not need may be wrong: a fault. */
int gtmd__load_node_on(struct gtmd *d, const char *node_path);
int gtmd__load_intent(struct gtmd *d, const char *taken, char **ret_why);
int gtmd__find_intent(struct gtmd *d); /* of a start */
void gtmd__free_parts(struct gtmd *d);
/* On standard error, while starting; returns exit_code. */
int gtmd__say(int exit_code, const char *text);
int gtmd__say_error(int exit_code, const struct gtm_error *err);
void gtmd__say_findings(const struct gtm_diags *diags);
/* The start has failed: tells those who do not read standard error. */
void gtmd__tell_failure(struct gtmd *d, bool replace);
/* Ends the loop; code is the program's exit code. */
void gtmd_stop(struct gtmd *d, int code);
/* stopping.c: SIGTERM and SIGINT; arg is a struct gtmd. */
void gtmd__on_stop_signal(void *arg, int signum);
/* The first compile is in force: serves, in a cluster as soon as this node knows what is down, but
 * within two seconds. */
void gtmd__serve_soon(struct gtmd *d);
/* The first compile is in force: serve. Called by install.c. */
void gtmd_serve(struct gtmd *d);
/* probation.c: makes d->now.kept, before anything is loaded. GTMD_OK or GTMD_FAILED. */
int gtmd__open_kept(struct gtmd *d);
void gtmd__kept_installed(struct gtmd *d); /* anything else is in force */
void gtmd__kept_second(struct gtmd *d);    /* while it serves */
void gtmd__kept_ends(struct gtmd *d);      /* in order, with d->exit_code */
/* install.c: loading, and who must hear of it. GTMD_OK or GTMD_FAILED. */
int gtmd__make_reload(struct gtmd *d);
/* False while, and after, another process takes data_dir over. */
bool gtmd__may_write(void *ctx);
/* More callbacks of struct gtm_host. */
bool gtmd__serves(void *d);
bool gtmd__knows_the_time(void *d);
/* gtm_reload_prepare; findings are said. */
bool gtmd__prepare_reload(struct gtmd *d);
/* All parts are there: gtm_reload_first. */
void gtmd__first_reload(struct gtmd *d);
/* probes.c: makes the targets of the present state those that are probed, and says which cannot be.
 */
void gtmd_probe(struct gtmd *d);
/* Every second: if that failed. */
void gtmd_probe_again(struct gtmd *d);
/* For other threads, shortly: the engine does not end before it is let go. NULL: there is none, or
 * none any more; it is to be let go too. ctx is the struct gtmd. */
struct health_engine *gtmd_hold_health(void *ctx);
void gtmd_let_health_go(void *ctx);
/* Ends it; the loop's thread. */
void gtmd__end_health(struct gtmd *d);
/* A hand-over, old side: saves and writes no more, closes the API; returns the lock of data_dir. */
int gtmd_freeze(struct gtmd *d);
/* It failed: as before; sockets that are not free yet are opened within a second. */
void gtmd_thaw(struct gtmd *d);
/* Queries a second over the last ten seconds. */
double gtmd_qps(const struct gtmd *d);
/* Answers a second that the rate limit held back, over the same time. */
double gtmd_limited_per_s(const struct gtmd *d);

#endif
