/* SPDX-License-Identifier: Apache-2.0
 *
 * Endpoints that say themselves that they are well (push.listen).
 *
 *     endpoint ► listener (gtm/api/httpd) ► token fits a monitor? ► health engine, as a probe's
 * result reload ► token files are read anew, on a helper thread
 *
 * They send heartbeats: POST /v1/heartbeat/POOL/ENDPOINT[/MONITOR][?family=4|6] with
 * `Authorization: Bearer TOKEN`, the token of the monitor, over HTTP or HTTPS. The body is empty
 * (all is well) or a JSON object: {"status": "up"|"down", "text": "…", "load": 0.4, …}. Without
 * MONITOR it is for all monitors of kind push of the pool whose token it is; without family for
 * both.
 *
 * Happy path: 204. Failure modes, as RFC 9457 problems: 400 (body, query), 401 (no or a wrong
 * token; then 429 for wrong ones of addresses that go on, a right one is always taken), 404 (no
 * such target; only said to who has a token), 405, 413, 503 (not ready yet). Connections are
 * bounded, in all and by address, and closed when they bring no request in time. A token file that
 * cannot be read keeps the last token that could.
 *
 * The control thread.
 */
#ifndef GTM_API_HEARTBEAT_HEARTBEAT_H
#define GTM_API_HEARTBEAT_HEARTBEAT_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/faults.h"
#include "gtm/base/loop.h"
#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/publish/publish.h"

#include <stdbool.h>

struct gtm_push;
struct health_engine;
struct ssl_ctx_st;

/* All borrowed until gtm_push_free. */
struct gtm_push_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    struct gtm_faults *faults;
    const struct gtm_in_force *now; /* node and intent are there */
};
/* Begins to read the tokens of the intent; closed at first. NULL: out of memory. */
struct gtm_push *gtm_push_new(const struct gtm_push_opts *opts);
void gtm_push_free(struct gtm_push *push); /* NULL is fine */
/* Who is told of heartbeats, and whether they can come in. Before the loop runs; borrowed until
 * gtm_push_free. */
void gtm_push_set_engine(struct gtm_push *push, struct health_engine *engine);
/* Listens as the node file says, if it does not yet and has the certificate that it needs. An
 * address that cannot be had is a fault; call again later. As long as it is closed nobody is taken
 * for silent. */
void gtm_push_open(struct gtm_push *push);
/* Closes the listener and all connections. May be opened again. */
void gtm_push_close(struct gtm_push *push);
bool gtm_push_listens(const struct gtm_push *push);
/* New connections use it (a reference of its own is kept), those that are open keep theirs. */
void gtm_push_set_tls(struct gtm_push *push, struct ssl_ctx_st *tls);
/* Reads tokens again, soon: after a reload of the configuration. NULL is fine. */
void gtm_push_reload(struct gtm_push *push);
/* Is there a token for the monitor? True also while tokens are not read yet. */
bool gtm_push_has_token(const struct gtm_push *push, const char *monitor);
/* gtm_push_heartbeats_total{status}, gtm_push_refused_total{reason}, gtm_push_load_errors_total,
 * gtm_push_connections. NULL is fine. */
void gtm_push_metrics(const struct gtm_push *push, struct gtm_metrics *metrics);

/* Monitors of kind push whose heartbeats cannot come. push NULL: the node has no push.listen. */
void gtm_push_problems(const struct gtm_push *push, const struct gtm_in_force *now,
                       int64_t started_ms, struct gtm_problem_list *list);

#endif
