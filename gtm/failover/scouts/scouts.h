/* SPDX-License-Identifier: Apache-2.0
 *
 * Scouts act like users while a drill runs that moves them (gtm/model/drill.h): eight times a
 * second, by the clock, they resolve a name as a client of their place does, connect anew, and ask
 * what the monitor asks. They ask only addresses that the configuration names as endpoints.
 *
 *     the drill's operation ► each node: scouts, a tally for each step ► the store ► who judges
 *
 * They need no order: they are out from the step `baseline` until `verify` has ended, and the step
 * is their phase. An outage is the longest time between two answers, on one machine's boot-time
 * clock. Control thread; nothing here blocks.
 */
#ifndef GTM_FAILOVER_SCOUTS_SCOUTS_H
#define GTM_FAILOVER_SCOUTS_SCOUTS_H

#include "gtm/base/loop.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"
#include "gtm/model/operation.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"

/* scout/<operation>/<node>/<chance>: a node's word; a restart does not overwrite what was seen. */
#define GTM_SCOUTS_PREFIX    "scout/"
#define GTM_SCOUTS_NODES_MAX 16 /* that take part */

struct gtm_scouts;

/* Everything is borrowed. */
struct gtm_scouts_opts {
    const struct gtm_host *host;
    const struct gtm_state *state;
    const struct gtm_publisher *publisher;
    /* Returns the replicas that a fleet has ready, or -1 if that is unknown. */
    double (*ready)(void *ctx, size_t pool, size_t region);
    /* Should this node send scouts? True also means that libcurl is initialised. */
    bool (*takes_part)(void *ctx);
    void *ctx;
};
/* Returns NULL when memory runs out. */
struct gtm_scouts *gtm_scouts_new(const struct gtm_scouts_opts *opts);
extern const struct gtm_module gtm_scouts_module;

/* Before it begins: how many names would be asked if this region were left? If none, why. */
unsigned gtm_scouts_targets(struct gtm_scouts *scouts, const char *region,
                            char why[GTM_OPERATION_TEXT_BYTES]);

/* Could names lead there, and none does, also for a user of that place? */
bool gtm_scouts_pass_by(struct gtm_scouts *scouts, const char *region);

enum gtm_scouts_word {
    GTM_SCOUTS_EARLY = 0, /* too little has been heard yet */
    GTM_SCOUTS_WELL,
    GTM_SCOUTS_WORSE, /* errors or latency above the baseline; in that step: it is no calm one */
    GTM_SCOUTS_LOST   /* a vantage that took part is silent */
};
struct gtm_scouts_now {
    enum gtm_scouts_word word;
    char text[GTM_OPERATION_TEXT_BYTES]; /* value beside bound, and where */
    /* Of 1000 answers of the last second or two, those that the left region gave; -1: unknown. */
    int in_region;
    bool caught_up; /* every vantage has told of the present step, so its earlier ones are whole */
};
/* All vantages, from memory. Failures within target_ms of the start of `leave` are no WORSE if
 * `loss`: a loss has to be detected first. Nor is a node of the lost region missed then. */
void gtm_scouts_now(struct gtm_scouts *scouts, const struct gtm_operation *op, bool loss,
                    uint64_t target_ms, struct gtm_scouts_now *ret);

/* For the report; new. NULL: out of memory. Unknown figures are null. They are there until the
 * operation has ended. A vantage is a node that plays the users of a region, or asks the resolver.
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
struct gtm_json *gtm_scouts_findings(struct gtm_scouts *scouts, const struct gtm_operation *op);

#endif
