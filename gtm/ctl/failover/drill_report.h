/* SPDX-License-Identifier: Apache-2.0
 *
 * Renders a drill's report for people, from its JSON alone (DrillReport in deploy/openapi.yaml).
 * The run may be finished, in progress, or a dry run. The report may come from a file and from any
 * version, so every field may be missing or of another type. Arguments are borrowed. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_DRILL_REPORT_H
#define GTM_CTL_FAILOVER_DRILL_REPORT_H

#include "gtm/base/sha.h"
#include "gtm/ctl/show.h"

/* Renders the report as text, Markdown or HTML, as ctl->output says. Overwrites *ret with a buffer
 * that the caller frees. `changed` says that the report does not match its SHA-256: it is then
 * titled CHANGED, and its notes and signatures are shown as void. */
void ctl_drill_render(const struct ctl *ctl, const struct gtm_json *report, bool changed,
                      struct gtm_buf *ret);
/* Renders a run that has passed in at most six lines: the verdict and its caveats. */
void ctl_drill_render_short(const struct ctl *ctl, const struct gtm_json *report,
                            struct gtm_buf *ret);
/* Computes the report's SHA-256 as gtmd did, without the fields "sha256" and "notes". Returns false
 * if memory runs out. */
bool ctl_drill_sha256(const struct gtm_json *report,
                      char ret_hex[GTM_SHA256_HEX_BYTES]) GTM_MUST_CHECK;

/* Returns the text of the first check that has no result yet, or NULL. It points into the
 * report. */
const char *ctl_drill_pending_check(const struct gtm_json *report);

/* These format one field of an object. They return out, or a constant. */
#define CTL_DRILL_TEXT_BYTES 72
/* Formats an RFC 3339 time as "2026-12-15 10:00:00" in UTC. Returns "-" if there is none. */
const char *ctl_drill_time(const struct gtm_json *object, const char *key,
                           char out[CTL_DRILL_TEXT_BYTES]);
/* Formats milliseconds as "250 ms" or "2.35 s", rounded up. Returns `none` if there is no
 * number. */
const char *ctl_drill_ms(const struct gtm_json *object, const char *key, const char *none,
                         char out[CTL_DRILL_TEXT_BYTES]);

#endif
