/* SPDX-License-Identifier: Apache-2.0
 *
 * See problems.h.
 */
#include "gtm/base/problems.h"

#include "gtm/base/credentials.h"

#include <stdarg.h>
#include <stdio.h>

void gtm_problems_begin(struct gtm_problem_list *c, int64_t now_ms)
{
    *c = (struct gtm_problem_list){.now_ms = now_ms};
    for (int s = 0; s < GTM_PROBLEM_SEVERITIES; s++)
        c->lists[s] = gtm_json_array();
}

bool gtm_problems_room(const struct gtm_problem_list *c, enum gtm_problem_severity severity)
{
    size_t before = 0;
    for (unsigned s = 0; s <= severity; s++)
        before += c->counts[s];
    return before < GTM_PROBLEMS_MAX;
}

void gtm_problem_add(struct gtm_problem_list *c, const struct gtm_problem *finding, const char *fmt,
                     ...)
{
    static const char *const words[GTM_PROBLEM_SEVERITIES] = {"critical", "warning", "note"};
    bool listed = gtm_problems_room(c, finding->severity);
    c->counts[finding->severity]++;
    if (!listed)
        return;
    char detail[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(detail, sizeof(detail), fmt, ap);
    va_end(ap);
    struct gtm_json *one = gtm_json_append_object(c->lists[finding->severity]);
    gtm_json_add_str(one, "name", finding->name);
    gtm_json_add_str(one, "severity", words[finding->severity]);
    gtm_json_add_str(one, "subject", finding->subject);
    gtm_json_add_time(one, "since", finding->since_ms);
    gtm_json_add_str(one, "detail", detail);
    gtm_json_add_str(one, "hint", finding->hint);
    struct gtm_json *nodes = c->nodes ? gtm_json_copy(c->nodes) : gtm_json_array();
    if (!c->nodes && c->node)
        gtm_json_append_str(nodes, c->node);
    gtm_json_add(one, "nodes", nodes);
}

void gtm_problem_add_certificate(struct gtm_problem_list *c, const char *subject,
                                 int64_t expires_ms)
{
    const struct gtm_problem like = {
        .severity = GTM_PROBLEM_CRITICAL,
        .subject = subject,
        .hint = "renew the certificate; a new one is seen by the next check, that of this "
                "node within seconds"};
    gtm_problem_add_expiry(c, &like, "", expires_ms);
}

struct gtm_json *gtm_problems_end(struct gtm_problem_list *c, struct gtm_problem_counts *ret_counts)
{
    struct gtm_json *all = gtm_json_array();
    size_t listed = 0;
    for (int s = 0; s < GTM_PROBLEM_SEVERITIES; s++) {
        for (struct gtm_json *one = gtm_json_first(c->lists[s]); one && listed++ < GTM_PROBLEMS_MAX;
             one = gtm_json_next(one))
            gtm_json_append(all, gtm_json_copy(one));
        gtm_json_free(c->lists[s]);
        c->lists[s] = NULL;
    }
    if (ret_counts)
        *ret_counts = (struct gtm_problem_counts){c->counts[GTM_PROBLEM_CRITICAL],
                                                  c->counts[GTM_PROBLEM_WARNING],
                                                  c->counts[GTM_PROBLEM_NOTE]};
    return all;
}
