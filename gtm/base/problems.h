/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of what is wrong now, twin of metrics.h: each room adds what it knows, whoever asks gets
 * one array, the worst first. The thread of who collects.
 */
#ifndef GTM_BASE_PROBLEMS_H
#define GTM_BASE_PROBLEMS_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_PROBLEMS_MAX      1000 /* listed, the worst first; further ones are only counted */
#define GTM_PROBLEM_SOON_DAYS 14   /* a certificate that ends so soon is a problem */

enum gtm_problem_severity {
    GTM_PROBLEM_CRITICAL = 0,
    GTM_PROBLEM_WARNING,
    GTM_PROBLEM_NOTE,
    GTM_PROBLEM_SEVERITIES
};

struct gtm_problem_counts {
    size_t critical, warning, note;
};

/* What is being collected. */
struct gtm_problem_list {
    struct gtm_json *lists[GTM_PROBLEM_SEVERITIES];
    size_t counts[GTM_PROBLEM_SEVERITIES];
    int64_t now_ms;               /* Unix time */
    const char *node;             /* whose the next ones are; NULL: every node sees them alike */
    const struct gtm_json *nodes; /* or a list of names */
    bool only_counts;             /* none is listed */
};

/* All texts are borrowed for the call. After "gtmctl" in a hint, the subject's noun in capitals is
 * replaced by its name (POOL by www for "pool/www"), and OVERRIDE by the whole subject. */
struct gtm_problem {
    enum gtm_problem_severity severity;
    const char *name, *subject, *hint;
    int64_t since_ms; /* Unix time; 0 = unknown */
};

void gtm_problems_begin(struct gtm_problem_list *list, int64_t now_ms);
/* Could one more of this severity be listed? If not, its detail need not be worked out. */
bool gtm_problems_room(const struct gtm_problem_list *list, enum gtm_problem_severity severity);
void gtm_problem_add(struct gtm_problem_list *list, const struct gtm_problem *problem,
                     const char *fmt, ...) GTM_PRINTF(3, 4);
/* Unless it is good for long enough. 0 = unknown: nothing. */
void gtm_problem_add_certificate(struct gtm_problem_list *list, const char *subject,
                                 int64_t expires_ms);
/* A new array of {name, severity, subject, since, detail, hint, nodes}; counts of all in ret_counts
 * (may be NULL). The list is empty then. */
struct gtm_json *gtm_problems_end(struct gtm_problem_list *list,
                                  struct gtm_problem_counts *ret_counts);

#endif
