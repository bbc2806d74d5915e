/* SPDX-License-Identifier: Apache-2.0
 *
 * The report of a drill for people, drawn from its JSON alone (DrillReport in deploy/openapi.yaml):
 * of a run that has ended, of one that goes on, or of a dry run. It may come from a file and from
 * any version, so every member may be missing or of another type. One thread.
 */
#ifndef GTM_CTL_DRILL_REPORT_H
#define GTM_CTL_DRILL_REPORT_H

#include "gtm/base/sha.h"
#include "gtm/ctl/show.h"

/* In the form of ctl's output; *ret is the caller's. changed: it is not what its sha256 names. */
void ctl_drill_draw(const struct ctl *ctl, const struct gtm_json *report, bool changed,
                    struct gtm_buf *ret);
/* The same in at most six lines, for a run that has passed: the verdict and what limits it. */
void ctl_drill_draw_short(const struct ctl *ctl, const struct gtm_json *report,
                          struct gtm_buf *ret);
/* The SHA-256 of the text that was stored, made anew. False: out of memory. */
bool ctl_drill_sha256(const struct gtm_json *report,
                      char ret_hex[GTM_SHA256_HEX_BYTES]) GTM_MUST_CHECK;

/* The text of the first check that is not known yet, or NULL. */
const char *ctl_drill_unknown(const struct gtm_json *report);

/* Members as texts; they return out, or a constant. */
#define CTL_DRILL_TEXT_BYTES 72
/* "2026-12-15 10:00:00" of an RFC 3339 time, in UTC; "-" without one. */
const char *ctl_drill_time(const struct gtm_json *object, const char *key,
                           char out[CTL_DRILL_TEXT_BYTES]);
/* "250 ms", "2.35 s"; `none` without a number. */
const char *ctl_drill_ms(const struct gtm_json *object, const char *key, const char *none,
                         char out[CTL_DRILL_TEXT_BYTES]);

#endif
