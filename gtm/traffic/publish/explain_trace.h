/* SPDX-License-Identifier: Apache-2.0
 *
 * What the code that answers tells while it is watched, written into an explanation: "steps" and
 * "stages" (the same sentences, with their kind), and "route" (the client's regions in order, and
 * what came of each). Control thread. Without memory the root is incomplete, as with any builder.
 *
 * Happy path: begin → say, meet, send … → end.
 */
#ifndef GTM_TRAFFIC_PUBLISH_EXPLAIN_TRACE_H
#define GTM_TRAFFIC_PUBLISH_EXPLAIN_TRACE_H

#include "gtm/base/json.h"
#include "policies/policy.h"

struct gtm__trace_stop {
    bool met, passed, serves;
    const char *why; /* one word, static; NULL = nothing is in the way */
    double share;    /* of such clients */
};

struct gtm__trace {
    struct gtm_json *steps, *stages; /* the root's */
    bool routed;                     /* the route is whole: that of the first name that has one */
    struct gtm_location from;        /* where distances are from; without a point there are none */
    size_t count;
    uint16_t order[GTM_REGIONS_MAX];
    struct gtm__trace_stop stops[GTM_REGIONS_MAX]; /* by region */
};

void gtm__trace_begin(struct gtm__trace *trace, struct gtm_json *root);
/* policy_env's say and meet, with the trace as ctx. */
void gtm__trace_say(void *trace, enum policy_stage kind, const char *sentence);
void gtm__trace_meet(void *trace, unsigned region, const char *why, bool passed);
/* So many more of these clients, 0..1, go to the region. */
void gtm__trace_send(struct gtm__trace *trace, unsigned region, double share);
/* Writes "route". shifted: see struct gtm_explain_query. */
void gtm__trace_end(const struct gtm__trace *trace, const struct gtm_intent *intent,
                    const unsigned *shifted, struct gtm_json *root);

#endif
