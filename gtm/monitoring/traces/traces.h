/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends the operations of the journal to an OpenTelemetry collector, if the node file names one.
 * It only reads what operations have written, so none waits for it. The journal is its queue, and
 * "trace/sent" in the store says how far any node has come. The control thread.
 *
 * One request is under way at a time, with a timeout of 10 s. The pauses between retries grow from
 * about a second to a minute, or follow Retry-After up to five minutes. Spans that are rejected
 * with 400, 413 or 422 are dropped.
 */
#ifndef GTM_MONITORING_TRACES_TRACES_H
#define GTM_MONITORING_TRACES_TRACES_H

#include "gtm/coord/module.h"
#include "gtm/traffic/publish/publish.h"

/* The leader sends at once; the other nodes send what is left after a while. Returns NULL when
 * memory runs out. */
struct gtm_traces *gtm_traces_new(const struct gtm_host *host);
extern const struct gtm_module gtm_traces_module;

#endif
