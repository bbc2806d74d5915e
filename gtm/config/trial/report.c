/* SPDX-License-Identifier: Apache-2.0
 *
 * What the child answered, beside what is in force answers on the same calm day. That is asked
 * here: its files may be gone, and it has long been survived. See trial_int.h.
 */
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"

#define EXAMPLES_MAX 10

/* The worst first. */
enum change { SERVFAIL = 0, GONE, EMPTY, CHANGED, ADDED, SAME };
static const char *const change_words[SAME] = {"servfail", "gone", "empty", "changed", "added"};

struct sums {
    size_t questions, counts[SAME + 1];
    double asked[SAME + 1], asked_in_all;
    int64_t ns, slowest_ns;
    struct gtm_json *examples[SAME];
};

/* Without memory one question less is asked. */
static void on_question(void *ctx, const char *question, double asked)
{
    double *sum = gtm_map_get(ctx, question);
    if (!sum && (sum = gtm_calloc(1, sizeof(*sum))) != NULL &&
        gtm_map_put(ctx, question, sum, NULL) != GTM_OK) {
        gtm_free(sum);
        sum = NULL;
    }
    if (sum)
        *sum += asked;
}

struct gtm_map *gtm__questions(const struct gtm_trial_order *order)
{
    struct gtm_map *questions = gtm_map_new();
    if (!questions)
        return NULL;
    gtm_compiled_sample(order->in_force, on_question, questions);
    if (order->askers_count)
        gtm_compiled_sample_asked(order->in_force, order->askers, order->askers_count, on_question,
                                  questions);
    return questions;
}

static enum change change_of(const struct gtm_said *was, const struct gtm_json *now)
{
    int64_t rcode = gtm_json_i64(now, "rcode", 0), records = gtm_json_i64(now, "records", 0);
    if (gtm_json_i64(now, "hash", 0) == was->hash)
        return SAME;
    if (rcode == DNS_RCODE_SERVFAIL)
        return SERVFAIL;
    if (!was->records)
        return records ? ADDED : SAME;
    if (rcode && !was->rcode)
        return GONE;
    return records ? CHANGED : EMPTY;
}

/* One for each name. */
static void add_example(struct sums *s, enum change change, const struct gtm_said *was,
                        const struct gtm_json *now)
{
    if (!s->examples[change])
        s->examples[change] = gtm_json_array();
    if (gtm_json_count(s->examples[change]) >= EXAMPLES_MAX)
        return;
    struct gtm_json *one = gtm_json_object();
    gtm_question_add(one, gtm_json_str(now, "question", ""));
    for (struct gtm_json *e = gtm_json_first(s->examples[change]); e; e = gtm_json_next(e))
        if (gtm_json_is(e, "name", gtm_json_str(one, "name", ""))) {
            gtm_json_free(one);
            return;
        }
    gtm_json_add_str(one, "change", change_words[change]);
    gtm_json_add_str(one, "before", was->text);
    gtm_json_add_str(one, "after", gtm_json_str(now, "text", ""));
    gtm_json_append(s->examples[change], one);
}

static void compare(struct sums *s, const struct gtm_json *answers, struct gtm_compiled *in_force,
                    const struct gtm_map *questions)
{
    struct gtm_error err = {0};
    struct dns_view *view = questions && answers ? gtm_compiled_calm_view(in_force, &err) : NULL;
    for (const struct gtm_json *a = view ? gtm_json_first(answers) : NULL; a;
         a = gtm_json_next(a)) {
        const char *question = gtm_json_str(a, "question", "");
        const double *asked = gtm_map_get(questions, question);
        int64_t ns = gtm_json_i64(a, "ns", 0) & INT32_MAX;
        struct gtm_said was;
        struct gtm_question_place place = gtm_compiled_place(in_force, question);
        if (!gtm_json_bool(a, "decides", false) || !place.decided ||
            (gtm_json_bool(a, "hollow", false) && !place.dynamic) ||
            gtm_view_ask(view, question, &was) != GTM_OK)
            continue;
        enum change change = change_of(&was, a);
        s->questions++;
        s->counts[change]++;
        s->asked[change] += asked ? *asked : 0;
        s->asked_in_all += asked ? *asked : 0;
        s->ns += ns;
        s->slowest_ns = ns > s->slowest_ns ? ns : s->slowest_ns;
        if (change != SAME)
            add_example(s, change, &was, a);
    }
    dns_view_unref(view);
}

static void add_examples(struct sums *s, struct gtm_json *list)
{
    for (size_t change = 0; change < SAME; change++) {
        for (struct gtm_json *e = gtm_json_first(s->examples[change]);
             e && gtm_json_count(list) < EXAMPLES_MAX; e = gtm_json_next(e))
            gtm_json_append(list, gtm_json_copy(e));
        gtm_json_free(s->examples[change]);
    }
}

struct gtm_json *gtm__report(const struct gtm__run *run, struct gtm_compiled *in_force,
                             const struct gtm_map *questions)
{
    struct gtm_json *report = gtm_json_object();
    struct sums s = {.questions = 0};
    if (run->outcome == GTM__PASSED)
        compare(&s, run->heard.answers, in_force, questions);
    gtm_json_add_str(report, "outcome",
                     run->outcome == GTM__PASSED    ? "passed"
                     : run->outcome == GTM__UNTRIED ? "untried"
                                                    : "refused");
    gtm_json_add_str(report, "reason", run->outcome ? run->why.text : NULL);
    gtm_json_add_i64(report, "questions", (int64_t)s.questions);
    gtm_json_add_i64(report, "changed", (int64_t)s.counts[CHANGED]);
    gtm_json_add_i64(report, "added", (int64_t)s.counts[ADDED]);
    gtm_json_add_i64(report, "failing",
                     (int64_t)(s.counts[SERVFAIL] + s.counts[GONE] + s.counts[EMPTY]));
    if (s.asked_in_all > 0) {
        struct gtm_json *recent = gtm_json_add_object(report, "recent");
        gtm_json_add_i64(recent, "questions", (int64_t)(s.asked_in_all + 0.5));
        gtm_json_add_num(recent, "changed_ratio", s.asked[CHANGED] / s.asked_in_all);
        gtm_json_add_num(recent, "failing_ratio",
                         (s.asked[SERVFAIL] + s.asked[GONE] + s.asked[EMPTY]) / s.asked_in_all);
    } else {
        gtm_json_add_null(report, "recent");
    }
    add_examples(&s, gtm_json_add_array(report, "examples"));
    gtm_json_add_num(report, "load_seconds", run->heard.load_s);
    gtm_json_add_num(report, "answer_seconds",
                     s.questions ? (double)s.ns / (double)s.questions / 1e9 : 0);
    gtm_json_add_num(report, "slowest_answer_seconds", (double)s.slowest_ns / 1e9);
    gtm_json_add_i64(report, "memory_bytes", (int64_t)run->memory_bytes);
    return report;
}
