/* SPDX-License-Identifier: Apache-2.0
 *
 * See problems.h.
 */
#include "gtm/base/problems.h"

#include "gtm/base/buf.h"
#include "gtm/base/clock.h"
#include "gtm/base/credentials.h"
#include "gtm/base/str.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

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
    return !c->only_counts && before < GTM_PROBLEMS_MAX;
}

/* Appends what a word in capitals stands for; see struct gtm_problem. */
static void add_placeholder(struct gtm_buf *out, const char *word, size_t len, const char *subject)
{
    if (len == 8 && strncmp(word, "OVERRIDE", len) == 0)
        gtm_buf_adds(out, subject);
    else if (strncasecmp(word, subject, len) == 0 && subject[len] == '/')
        gtm_buf_add(out, subject + len + 1,
                    strcspn(subject + len + 1, strncmp(subject, "group/", 6) == 0 ? "/" : ""));
    else
        gtm_buf_add(out, word, len);
}

static void add_hint(struct gtm_json *one, const char *hint, const char *subject)
{
    const char *at = hint && subject ? strstr(hint, "gtmctl ") : NULL;
    struct gtm_buf out = {0};
    for (const char *c = subject; at && *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("/.-_", *c))
            at = NULL; /* a shell would not take it as one word */
    if (at)
        gtm_buf_add(&out, hint, (size_t)(at - hint));
    for (size_t len; at && *at; at += len ? len : 1) {
        len = strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
        if (len && at[-1] == ' ' && strchr(" ,;:.)`/", at[len]))
            add_placeholder(&out, at, len, subject);
        else
            gtm_buf_add(&out, at, len ? len : 1);
    }
    gtm_json_add_str(one, "hint", at && !out.failed ? out.data : hint);
    gtm_buf_fini(&out);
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
    GTM_VSNPRINTF(detail, sizeof(detail), fmt);
    /* Errors of the store begin with "etcd: ", and so may the texts before and behind that. */
    for (char *twice; (twice = strstr(detail, "etcd: etcd: ")) != NULL;)
        memmove(twice, twice + strlen("etcd: "), strlen(twice + strlen("etcd: ")) + 1);
    struct gtm_json *one = gtm_json_append_object(c->lists[finding->severity]);
    gtm_json_add_str(one, "name", finding->name);
    gtm_json_add_str(one, "severity", words[finding->severity]);
    gtm_json_add_str(one, "subject", finding->subject);
    gtm_json_add_time(one, "since", finding->since_ms);
    gtm_json_add_str(one, "detail", detail);
    add_hint(one, finding->hint, finding->subject);
    struct gtm_json *nodes = c->nodes ? gtm_json_copy(c->nodes) : gtm_json_array();
    if (!c->nodes && c->node)
        gtm_json_append_str(nodes, c->node);
    gtm_json_add(one, "nodes", nodes);
}

void gtm_problem_add_certificate(struct gtm_problem_list *c, const char *subject,
                                 int64_t expires_ms)
{
    const struct gtm_problem like = {.severity = GTM_PROBLEM_CRITICAL,
                                     .subject = subject,
                                     .hint = "renew the certificate; the next check sees a new "
                                             "one, and this node loads its own within seconds"};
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
