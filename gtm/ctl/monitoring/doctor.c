/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of checks, and how their findings and gtmd's problems become a report. See doctor.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/timetext.h"
#include "gtm/ctl/monitoring/doctor_int.h"
#include "gtm/model/problem_kinds.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const char *const status_words[DOCTOR_STATUSES] = {"fail", "warning", "unknown"};

static void other_problems(struct doctor__check *c);

enum { IN_CLUSTER = 1, FROM_ETCD = 2 };
static const struct check {
    const char *name;
    void (*judge)(struct doctor__check *c);
    unsigned needs;
    enum gtm_doctor_check problems; /* those that it reports; GTM_CHECK_OTHER: none */
} checks[] = {
    {"nodes", doctor__nodes, IN_CLUSTER, GTM_CHECK_NODES},
    {"etcd", doctor__etcd, IN_CLUSTER, GTM_CHECK_ETCD},
    {"certificates", doctor__certificates, FROM_ETCD, GTM_CHECK_CERTIFICATES},
    {"secret-key", doctor__secret_key, IN_CLUSTER | FROM_ETCD, GTM_CHECK_SECRET_KEY},
    {"clocks", doctor__clocks, IN_CLUSTER, GTM_CHECK_CLOCKS},
    {"versions", doctor__versions, IN_CLUSTER | FROM_ETCD, GTM_CHECK_OTHER},
    {"delegation", doctor__delegation, 0, GTM_CHECK_DELEGATION},
    {"standbys", doctor__standbys, FROM_ETCD, GTM_CHECK_STANDBYS},
    {"tuning", doctor__tuning, FROM_ETCD, GTM_CHECK_OTHER},
    {"alerts", doctor__alerts, 0, GTM_CHECK_ALERTS},
    {"snapshot", doctor__snapshot, IN_CLUSTER | FROM_ETCD, GTM_CHECK_SNAPSHOT},
    {"drill", doctor__drill, FROM_ETCD, GTM_CHECK_DRILL},
    {"problems", other_problems, 0, GTM_CHECK_OTHER},
};
#define CHECKS (sizeof(checks) / sizeof(checks[0]))

/* --- what checks use --- */

bool doctor__is(const struct gtm_json *object, const char *key, const char *word)
{
    const char *text = gtm_json_str(object, key, NULL);

    return text != NULL && strcmp(text, word) == 0;
}

int64_t doctor__time(const struct gtm_json *object, const char *key)
{
    int64_t ms = 0;

    return gtm_time_parse(gtm_json_str(object, key, ""), &ms) == GTM_OK ? ms : 0;
}

const char *doctor__span(int64_t ms, char out[CTL_AGE_BYTES])
{
    static const struct {
        const char *word;
        int64_t ms;
    } units[] = {{"day", DOCTOR_DAY_MS}, {"hour", 3600000}, {"minute", 60000}, {"second", 1000}};
    size_t u = 0;

    while (u < 3 && ms < 2 * units[u].ms)
        u++;
    long long count = ms > 0 ? ms / units[u].ms : 0;
    snprintf(out, CTL_AGE_BYTES, "%lld %s%s", count, units[u].word, count == 1 ? "" : "s");
    return out;
}

void ctl_doctor_quote(struct gtm_buf *out, const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@";
    const char *quote = text[0] != 0 && text[strspn(text, plain)] == 0 ? "" : "'";

    gtm_buf_adds(out, quote);
    for (; *text != 0; text++)
        if (*text == '\'')
            gtm_buf_adds(out, "'\\''");
        else
            gtm_buf_addc(out, *text);
    gtm_buf_adds(out, quote);
}

void doctor__find(struct doctor__check *c, const struct doctor__finding *finding, const char *fmt,
                  ...)
{
    struct gtm_json *one = gtm_json_append_object(c->findings[finding->status]);
    struct gtm_buf command = {0};
    va_list ap;

    va_start(ap, fmt);
    char *text = gtm_vasprintf(fmt, ap);
    va_end(ap);
    if (finding->command != NULL)
        gtm_buf_addf(&command, "%s%s", finding->command, c->facts->options);
    gtm_json_add_str(one, "status", status_words[finding->status]);
    gtm_json_add_str(one, "subject", finding->subject);
    gtm_json_add_str(one, "text", text != NULL ? text : "out of memory");
    gtm_free(text);
    gtm_json_add_str(one, "remedy", finding->remedy);
    gtm_json_add_str(one, "command", command.data);
    gtm_json_add(one, "records",
                 finding->records != NULL ? gtm_json_copy(finding->records) : gtm_json_array());
    gtm_buf_fini(&command);
}

void doctor__pass(struct doctor__check *c, const char *fmt, ...)
{
    GTM_VSNPRINTF(c->summary, sizeof(c->summary), fmt);
}

void doctor__skip(struct doctor__check *c, const char *why)
{
    doctor__pass(c, "%s", why);
    c->skipped = true;
}

const struct gtm_json *doctor__need(struct doctor__check *c, enum ctl_source source)
{
    const struct ctl_answer *answer = &c->facts->answers[source];

    if (answer->root == NULL)
        doctor__unknown(c, "gtmctl doctor", "This was not checked: %s.", answer->why);
    return answer->root;
}

/* --- problems --- */

static enum gtm_doctor_check check_of(const struct gtm_json *problem)
{
    /* This one is also about the password for etcd. */
    if (doctor__is(problem, "name", "SecretFileWrong") &&
        strstr(gtm_json_str(problem, "detail", ""), "decrypt") == NULL)
        return GTM_CHECK_OTHER;
    return gtm_problem_kind(gtm_json_str(problem, "name", ""))->check;
}

static bool has_subject(const struct gtm_json *findings, const char *subject)
{
    EACH_ITEM(one, findings)
        if (doctor__is(one, "subject", subject))
            return true;
    return false;
}

static const struct gtm_json *problems_of(const struct doctor__check *c)
{
    return gtm_json_get(c->facts->answers[CTL_FROM_PROBLEMS].root, "items");
}

static const char *title_of(const struct gtm_json *problem)
{
    return gtm_json_str(problem, "title", gtm_json_str(problem, "name", "?"));
}

/* A finding of the check's own stands for a problem with its subject, unless that is critical. */
static void take_problem(struct doctor__check *c, const struct gtm_json *problem)
{
    const char *subject = gtm_json_str(problem, "subject", "");
    bool critical = doctor__is(problem, "severity", "critical");
    bool fails = gtm_problem_kind(gtm_json_str(problem, "name", ""))->fails;

    if (has_subject(c->findings[DOCTOR_FAIL], subject) ||
        (!critical && has_subject(c->findings[DOCTOR_WARNING], subject)))
        return;
    fails = critical || (fails && !doctor__is(problem, "severity", "note"));
    doctor__find(c,
                 &(struct doctor__finding){.status = fails ? DOCTOR_FAIL : DOCTOR_WARNING,
                                           .remedy = gtm_json_str(problem, "hint", NULL)},
                 "%s (%s: %s).", title_of(problem), subject, gtm_json_str(problem, "detail", ""));
}

/* Nodes whose details differ list the same problem once each. */
static bool is_repeated(const struct doctor__check *c, const struct gtm_json *problem)
{
    for (const struct gtm_json *one = gtm_json_first(problems_of(c)); one != problem;
         one = gtm_json_next(one))
        if (strcmp(title_of(one), title_of(problem)) == 0)
            return true;
    return false;
}

/* A cluster that passes all other checks may still serve nobody. */
static void other_problems(struct doctor__check *c)
{
    doctor__pass(c, "gtmd reports no other warning or critical problem.");
    EACH_ITEM(problem, gtm_json_get(doctor__need(c, CTL_FROM_PROBLEMS), "items")) {
        bool taken =
            doctor__is(problem, "severity", "note") || check_of(problem) != GTM_CHECK_OTHER;
        if (!taken && !is_repeated(c, problem))
            doctor__find(c,
                         &(struct doctor__finding){
                             .status = doctor__is(problem, "severity", "critical") ? DOCTOR_FAIL
                                                                                   : DOCTOR_WARNING,
                             .command = "gtmctl problems"},
                         "%s.", title_of(problem));
    }
}

/* --- the report --- */

static const struct gtm_json *worst_finding(const struct doctor__check *c)
{
    for (int s = 0; s < DOCTOR_STATUSES; s++)
        if (gtm_json_first(c->findings[s]) != NULL)
            return gtm_json_first(c->findings[s]);
    return NULL;
}

static void run_check(const struct check *check, struct doctor__check *c)
{
    if (doctor__need(c, CTL_FROM_STATUS) == NULL)
        return;
    if ((check->needs & IN_CLUSTER) && c->cluster == NULL)
        doctor__skip(c, "This node is standalone, so this check does not apply.");
    else if ((check->needs & FROM_ETCD) && c->cluster != NULL &&
             !doctor__is(gtm_json_get(c->cluster, "store"), "link", "fresh"))
        doctor__unknown(c, NULL, "This cannot be checked until node %s reaches etcd again.",
                        c->node);
    else
        check->judge(c);
    if (check->problems == GTM_CHECK_OTHER)
        return;
    EACH_ITEM(problem, problems_of(c))
        if (check_of(problem) == check->problems)
            take_problem(c, problem);
    if (!c->skipped && worst_finding(c) == NULL)
        doctor__need(c, CTL_FROM_PROBLEMS);
}

static void add_check(struct gtm_json *list, const char *name, struct doctor__check *c)
{
    const struct gtm_json *worst = worst_finding(c);
    struct gtm_json *one = gtm_json_append_object(list);
    bool whole = c->summary[0] != 0;

    for (int s = 0; s < DOCTOR_STATUSES; s++)
        whole = whole && c->findings[s] != NULL;
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "status",
                     gtm_json_str(worst, "status",
                                  !whole       ? "unknown"
                                  : c->skipped ? "not_applicable"
                                               : "ok"));
    gtm_json_add_str(one, "summary", gtm_json_str(worst, "text", c->summary));
    struct gtm_json *findings = gtm_json_add_array(one, "findings");
    for (int s = 0; s < DOCTOR_STATUSES; s++) {
        EACH_ITEM(finding, c->findings[s])
            gtm_json_append(findings, gtm_json_copy(finding));
        gtm_json_free(c->findings[s]);
    }
}

struct gtm_json *ctl_doctor_judge(const struct ctl_doctor_facts *facts)
{
    const struct gtm_json *status = gtm_json_get(facts->answers[CTL_FROM_STATUS].root, "item");
    struct gtm_json *list = gtm_json_array();

    for (size_t i = 0; i < CHECKS; i++) {
        struct doctor__check c = {
            .facts = facts,
            .node = gtm_json_str(status, "node", "?"),
            .cluster = gtm_json_get(status, "cluster"),
            .findings = {gtm_json_array(), gtm_json_array(), gtm_json_array()}};
        run_check(&checks[i], &c);
        add_check(list, checks[i].name, &c);
    }
    return list;
}

/* Tuning is only advice: a cluster with stock settings works. */
bool ctl_doctor_fails(const struct gtm_json *report, bool strict)
{
    EACH_ITEM(check, report) {
        bool open =
            doctor__is(check, "status", "warning") || doctor__is(check, "status", "unknown");
        if (doctor__is(check, "status", "fail") ||
            (strict && open && !doctor__is(check, "name", "tuning")))
            return true;
    }
    return false;
}
