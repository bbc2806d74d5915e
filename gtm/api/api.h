/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators, scripts and other nodes ask of gtmd over HTTP, and its metrics. Most handlers
 * turn a request into a call of a module, and its result into an answer. Some decide and commit by
 * themselves, such as those for uploads, a second person's consent and moves of databases.
 *
 *   request ► gtm/api/httpd (who asks, may he?) ► routes.c ► <noun>.c ► a module ► answer
 *
 * The daemon hands the tables of routes and the parts to gtm/api/httpd. The control thread; what
 * takes long is done from copies on a helper thread.
 */
#ifndef GTM_API_API_H
#define GTM_API_API_H

#include "gtm/api/heartbeat/heartbeat.h"
#include "gtm/api/httpd/httpd.h"
#include "gtm/api/monitoring/store_events.h"
#include "gtm/api/ui/feed.h"
#include "gtm/base/problems.h"
#include "gtm/capacity/capacity.h"
#include "gtm/capacity/costs/costs.h"
#include "gtm/capacity/fleets/fleets.h"
#include "gtm/capacity/forecasts/forecasts.h"
#include "gtm/cluster/cluster.h"
#include "gtm/config/config.h"
#include "gtm/coord/auditor.h"
#include "gtm/coord/module.h"
#include "gtm/failover/drills/drills.h"
#include "gtm/failover/groups/groups.h"
#include "gtm/failover/kv/kv.h"
#include "gtm/failover/plans/plans.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"
#include "gtm/traffic/users/users.h"
#include "gtm/zones/transfer/transfer.h"
#include "health/health.h"

#include <stddef.h>
#include <stdint.h>

struct dns_server;

/* For gtm_httpd_opts. */
extern const struct gtm_api_route gtm_api_routes[];
extern const size_t gtm_api_routes_count;
extern const struct gtm_api_route gtm_api_metrics_routes[];
extern const size_t gtm_api_metrics_routes_count;
extern const struct gtm_api_file gtm_api_ui_files[]; /* of gtm/ui/dist, by embed.cmake */
extern const size_t gtm_api_ui_files_count;
#define GTM_API_SESSION_PATH "/api/v1/session"
#define GTM_API_LOGIN_PATH   "/api/v1/login"
/* For gtm_httpd_opts.bearer; ctx is the struct gtm_api_parts. */
int gtm_api_check_bearer(void *ctx, const char *token, struct gtm_person *ret,
                         struct gtm_error *err);

/* May users be sent to this node? */
#define GTM_READY_TEXT_BYTES 256
struct gtm_ready {
    bool serves;                     /* the first configuration answers */
    bool drained;                    /* an order sends users elsewhere; it answers on */
    bool to_last;                    /* it goes by what was good last; text says why */
    bool to_apply;                   /* it waits for the first `gtmctl apply` */
    char text[GTM_READY_TEXT_BYTES]; /* what it serves, or waits for; no line of any file */
};

/* The health engine for other threads, shortly: it does not end before it is let go. hold returns
 * NULL when there is none, or none any more; it is to be let go too. */
struct gtm_api_health {
    struct health_engine *(*hold)(void *ctx);
    void (*let_go)(void *ctx);
    void *ctx;
};

/* Whose problems? */
enum gtm_api_problems {
    GTM_API_PROBLEMS_ALL = 0, /* with what other nodes say of themselves */
    GTM_API_PROBLEMS_HERE,    /* all that this node finds */
    GTM_API_PROBLEMS_OWN      /* only those of this node */
};

/* What handlers work with. Everything is borrowed from the daemon; a pointer is NULL where a part
 * is not there: without a role, an `etcd:` section or a listener, and while the daemon stops. */
struct gtm_api_parts {
    const struct gtm_clock *clock;
    const struct gtm_clock *common; /* its time of day is that of most nodes: orders go by it */
    struct gtm_loop *loop;
    const struct gtm_in_force *now;
    const char *node_path;
    struct gtm_store *store;
    const struct gtm_modules *modules; /* handlers find theirs with GTM_MODULE */
    struct gtm_auditor *auditor;
    struct gtm_events *events;
    struct gtm_lost *lost;
    struct gtm_state *state;
    struct gtm_history *history;
    struct gtm_operations *operations;
    struct gtm_groups *groups;
    struct gtm_publisher *publisher;
    const struct gtm_signer *signer;
    struct gtm_keyring *keyring;
    struct gtm_records *records;
    struct gtm_users *users;
    struct gtm_reload *reload;
    struct gtm_secondary *secondary;
    struct gtm_notifier *notifier;
    struct dns_server *dns;
    struct health_engine *health;
    struct gtm_push *push;
    struct gtm_peers *peers;
    struct gtm_told *told;
    struct gtm_shared_cookie *cookie;
    struct gtm_cluster *cluster;
    struct gtm_intent_sync *intent_sync;
    const struct gtm_chunks_collector *collector;
    struct gtm_api_chronicle *chronicle;
    struct gtm_api_feed *feed;

    /* The daemon itself. */
    const char *phase; /* "serving", … */
    bool serving;
    int64_t started_ms;        /* Unix time */
    uint64_t started_mono_ms;  /* the same, monotonic */
    double queries_per_s;      /* over the last seconds */
    double rate_limited_per_s; /* answers that the rate limit held back, over the same time */
    struct gtm_api_health health_elsewhere;

    /* What only the daemon can do. */
    void (*ready)(void *ctx, struct gtm_ready *ret);
    /* A new array, the worst first; ret_counts may be NULL. */
    struct gtm_json *(*problems)(void *ctx, enum gtm_api_problems whose,
                                 struct gtm_problem_counts *ret_counts);
    struct gtm_problem_counts (*count_problems)(void *ctx, enum gtm_api_problems whose);
    /* As in this node's entry (gtm/cluster/registry.h), new; NULL: not known yet. */
    struct gtm_json *(*credentials)(void *ctx);
    void *ctx;

    /* Brings all of this up to date, but for ctx and itself. */
    void (*renew)(struct gtm_api_parts *parts);
};

/* As they are now. Whoever comes back from the loop asks again: a part may have ended meanwhile.
 * The loop's thread. gtm_httpd_opts.ctx is the struct. */
const struct gtm_api_parts *gtm_api_parts(const struct gtm_api_req *req);

/* Problems of all nodes, with titles and causes; new. ret_counts may be NULL. */
struct gtm_json *gtm_api_problems_json(const struct gtm_api_parts *d,
                                       struct gtm_problem_counts *ret_counts);

/* Notes the present value of every trend. It walks all endpoints once. */
struct gtm_trends;
void gtm_api_sample_trends(const struct gtm_api_parts *d, struct gtm_trends *trends);

/* Ends the requests that wait for this node's copy of the store (catch_up.h). Call it after
 * gtm_api_free, which sends their clients a 503. The loop must not run between the closing of the
 * store and this call. */
void gtm_api_catch_up_stop(void);

#endif
