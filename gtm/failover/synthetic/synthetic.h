/* SPDX-License-Identifier: Apache-2.0
 *
 * Synthetic probes act like users during a drill that moves traffic (gtm/model/drill.h). Eight
 * times a second each one resolves a name as a client of its region would, opens a new connection,
 * and sends the request of the pool's monitor. They contact only addresses that the configuration
 * names as endpoints.
 *
 *     the drill's operation ► each node's probes ► a message in the store ► the drill's leader
 *
 * Nobody starts them: each node follows the drill's operation, and probes from the step `baseline`
 * until `verify` has ended. The step is their phase. A vantage is one node's probes for the users
 * of one region, or those that query the resolver. The left region is the one that the drill
 * empties.
 *
 * An outage is the longest time between two answers, on one machine's boot-time clock. The true one
 * is never longer than the upper end that is reported. It is at most 125 ms shorter for a server
 * that hangs and 250 ms for one that refuses, plus one response time. If the probing node stalls,
 * only the upper end grows. Control thread; nothing here blocks.
 */
#ifndef GTM_FAILOVER_SYNTHETIC_SYNTHETIC_H
#define GTM_FAILOVER_SYNTHETIC_SYNTHETIC_H

#include "gtm/base/loop.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"
#include "gtm/model/operation.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"

/* A node's message is scout/<operation>/<node>/<random>, so a restart overwrites no results. */
#define GTM_SYNTHETIC_PREFIX    "scout/"
#define GTM_SYNTHETIC_NODES_MAX 16 /* that take part */

struct gtm_synthetic;

/* Everything is borrowed. */
struct gtm_synthetic_opts {
    const struct gtm_host *host;
    const struct gtm_state *state;
    const struct gtm_publisher *publisher;
    /* Returns the replicas that a fleet has ready, or -1 if that is unknown. */
    double (*ready)(void *ctx, size_t pool, size_t region);
    /* Returns whether this node is to run probes. True also means that libcurl is initialised. */
    bool (*takes_part)(void *ctx);
    void *ctx;
};
/* Returns NULL when memory runs out. */
struct gtm_synthetic *gtm_synthetic_new(const struct gtm_synthetic_opts *opts);
extern const struct gtm_module gtm_synthetic_module;

/* For a precheck: returns how many names a drill of this region would probe. With 0, sets why. */
unsigned gtm_synthetic_count_names(struct gtm_synthetic *synth, const char *region,
                                   char why[GTM_OPERATION_TEXT_BYTES]);

/* Returns whether names could lead to the region, but none does, even for that region's users. */
bool gtm_synthetic_is_standby(struct gtm_synthetic *synth, const char *region);

enum gtm_synthetic_state {
    GTM_SYNTHETIC_EARLY = 0, /* too few results yet */
    GTM_SYNTHETIC_OK,
    GTM_SYNTHETIC_WORSE, /* errors or latency above the baseline, or errors during it */
    GTM_SYNTHETIC_LOST   /* a node that took part is silent, or cannot send its requests */
};
/* The present state of the probes of all nodes. */
struct gtm_synthetic_status {
    enum gtm_synthetic_state state;
    char text[GTM_OPERATION_TEXT_BYTES]; /* the value, its bound, and which probe */
    /* Per mille of the last second or two's answers that the left region gave; -1: unknown. */
    int in_region;
    bool caught_up; /* all nodes have reported on this step, so earlier ones are complete */
};
/* Evaluates all nodes' messages for the running drill op, from memory. Set `loss` if the drill
 * simulates the region's loss, which has to be detected first. Then requests within target_ms of
 * the start of `leave` are ignored, and so is the silence of that region's nodes. */
void gtm_synthetic_status(struct gtm_synthetic *synth, const struct gtm_operation *op, bool loss,
                          uint64_t target_ms, struct gtm_synthetic_status *ret);

/* Returns all nodes' results for the report, which the caller frees, or NULL without memory. Call
 * it before the operation ends, because they are dropped then. Unknown figures are null.
 *
 *     {"interval_ms": 125, "names": [NAME…], "ttl_ms": the longest, "resolver": ADDRESS,
 *      "requests": N, "failed": N, "outage_ms": {"from": MS, "to": MS},    after the baseline
 *      "unanswered": true,      it goes on for one of them: "to" is how long it has been so far
 *      "whole": false,          a vantage came late, or fell silent
 *      "baseline_in_region": 0..1,
 *      "left_after_ms": MS,     from `leave` to the region's last answer; null: some have stayed
 *      "tail": {"of": "requests_per_s" | "connections" | "load", "before": N, "share": 0..,
 *               "remaining": 0..1,                 towards the end, without the idle level
 *               "for_ms": MS, "goes_on": BOOL},    what the region still got after the TTL
 *      "tail_unseen": TEXT,     why a source in capacity.load did not show it; else null
 *      "phases": [{"phase": STEP, "vantages": [{"node", "region", "resolver": BOOL, "requests",
 *                  "failed", "outage_ms": {"from", "to"}, "p50_ms", "worst_ms",
 *                  "answered_by": {REGION: N}, "last_error"}]}]} */
struct gtm_json *gtm_synthetic_findings(struct gtm_synthetic *synth,
                                        const struct gtm_operation *op);

#endif
