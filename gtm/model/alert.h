/* SPDX-License-Identifier: Apache-2.0
 *
 * The section `alerts` of an intent: who is told of which problems. Immutable like the intent; any
 * thread.
 */
#ifndef GTM_MODEL_ALERT_H
#define GTM_MODEL_ALERT_H

#include "gtm/model/intent.h"

#define GTM_ALERT_ID_BYTES 13 /* twelve hex digits */

enum gtm_alert_format {
    GTM_ALERT_JSON = 0,
    GTM_ALERT_PAGERDUTY,
    GTM_ALERT_SLACK,
    GTM_ALERT_ALERTMANAGER,
};

/* The first three as enum gtm_problem_severity. */
enum gtm_alert_severity {
    GTM_ALERT_CRITICAL = 0,
    GTM_ALERT_WARNING,
    GTM_ALERT_NOTE,
    GTM_ALERT_INFO /* the older word for a note */
};

struct gtm_receiver {
    /* Of where and how it is told, as that is written: the same on every node, in every route and
     * in every revision. */
    char id[GTM_ALERT_ID_BYTES];
    char *name; /* NULL = none was given */
    enum gtm_alert_format format;
    char *webhook; /* the address, or the path of the file that has it; or NULL */
    bool webhook_in_file;
    char *key_file; /* or NULL */
    char **command; /* none: it is told over HTTP */
    size_t command_count;
    char *source;
    char *docs; /* where the manual is served; NULL = the installed files */
    uint64_t after_ms;
};

struct gtm_alert_route {
    enum gtm_alert_severity severity;
    bool has_severity;      /* else critical ones and warnings */
    char **names, **except; /* patterns; no names = all */
    size_t names_count, except_count;
    char *subject; /* a pattern; NULL = all */
    struct gtm_receiver *to;
    size_t to_count;
    uint64_t wait_ms;
    uint64_t *escalate_ms;
    size_t escalate_count;
    struct gtm_srcpos pos;
};

#endif
