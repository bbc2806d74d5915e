/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends the operations of the journal to an OpenTelemetry collector, if the node file names one.
 * It only reads what operations have written, so none waits for it. The journal is its queue, and
 * "trace/sent" in the store says how far any node has come. The control thread.
 */
#ifndef GTM_MONITORING_TRACES_TRACES_H
#define GTM_MONITORING_TRACES_TRACES_H

#include "gtm/base/clock.h"
#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/coord/leader.h"
#include "gtm/traffic/publish/publish.h"

struct gtm_traces_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;
    struct gtm_store *store;
    struct gtm_lead lead; /* who leads sends at once; the others what is left after a while */
};
/* NULL: out of memory. */
struct gtm_traces *gtm_traces_new(const struct gtm_traces_opts *opts);
/* Before the store is closed. NULL is fine, here and below. */
void gtm_traces_free(struct gtm_traces *traces);

void gtm_traces_second(struct gtm_traces *traces);    /* while the node serves */
void gtm_traces_installed(struct gtm_traces *traces); /* the node file may be another */
void gtm_traces_problems(const struct gtm_traces *traces, struct gtm_problem_list *list);
void gtm_traces_metrics(const struct gtm_traces *traces, struct gtm_metrics *m);

#endif
