/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/model/trace.h"
#include "gtm/monitoring/traces/traces_int.h"
#include "tests/support/unit.h"

#include <stdio.h>
#include <string.h>

#define ID    "20261225-031407-9f3a1c"
#define TRACE "4290f84a150bb8467d49953d1e31ac89"

static const struct gtm_operation running = {.id = ID,
                                             .kind = "failover",
                                             .subject = "group/orders",
                                             .began_ms = 1000,
                                             .steps_dropped = 5,
                                             .steps_count = 3,
                                             .steps = {{"fence", 1000, 1500, "it is silent"},
                                                       {"choose", 1500, 1400, ""},
                                                       {"promote", 1600, 0, ""}}};

static struct gtm_json *spans_of(const struct gtm_operation *op, unsigned sent)
{
    struct gtm_json *spans = gtm_json_array();
    trace_add_spans(spans, op, NULL, sent);
    return spans;
}

static const char *at(const struct gtm_json *spans, const char *pointer)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(spans, pointer));
    return text ? text : "(none)";
}

static void each_span_comes_once_and_is_the_same_later(void **state)
{
    struct gtm_operation op = running;
    (void)state;
    op.state = GTM_OPERATION_ABORTED;
    op.ended_ms = INT64_MAX;
    snprintf(op.why, sizeof(op.why), "no way");
    struct gtm_json *early = spans_of(&running, 0), *rest = spans_of(&op, trace_progress(&running));
    struct gtm_json *all = spans_of(&op, 0), *none = spans_of(&op, TRACE_WHOLE);
    assert_int_equal(gtm_json_count(early), 2);
    assert_int_equal(gtm_json_count(rest), 2);
    assert_int_equal(gtm_json_count(none), 0);
    assert_string_equal(at(early, "/0/traceId"), TRACE);
    assert_string_equal(at(early, "/1/spanId"), at(all, "/1/spanId"));
    assert_string_equal(at(early, "/0/parentSpanId"), at(rest, "/1/spanId"));
    assert_string_equal(at(early, "/1/endTimeUnixNano"), "1500000000");
    assert_string_equal(at(rest, "/0/status/message"), "no way");
    assert_string_equal(at(rest, "/1/endTimeUnixNano"), "9223372036854000000");
    assert_string_equal(at(rest, "/1/parentSpanId"), "(none)");

    snprintf(op.id, sizeof(op.id), "20261225-031408-000001");
    snprintf(op.parent, sizeof(op.parent), ID);
    struct gtm_json *child = spans_of(&op, 7);
    assert_string_equal(at(child, "/1/traceId"), TRACE);
    assert_string_equal(at(child, "/1/parentSpanId"), at(rest, "/1/spanId"));
    assert_string_not_equal(at(child, "/0/spanId"), at(rest, "/0/spanId"));
    struct gtm_json *const made[] = {early, rest, all, none, child};
    for (size_t i = 0; i < 5; i++)
        gtm_json_free(made[i]);
}

static void marks_never_go_back(void **state)
{
    static struct traces__marks marks;
    static const char stored[] = "{\"sent\":{\"a\":2,\"b\":1000000000,\"c\":-1,\"d\":\"x\"}}";
    (void)state;
    traces__mark(&marks, "a")->sent = 3;
    traces__marks_merge(&marks, stored, strlen(stored));
    traces__marks_merge(&marks, "{\"sent\":[1]}", 12);
    assert_true(traces__marks_ahead(&marks, stored, strlen(stored)));
    char *text = traces__marks_print(&marks);
    assert_string_equal(text, "{\"v\":1,\"sent\":{\"a\":3,\"b\":1000000000}}");
    assert_false(traces__marks_ahead(&marks, text, strlen(text)));
    gtm_free(text);
    traces__mark(&marks, "e")->seen = true;
    assert_int_equal(traces__marks_sweep(&marks), 1);
    assert_int_equal(marks.count, 1);
}

static void what_looks_like_a_secret_goes(void **state)
{
    static const char *const cases[][2] = {
        {"at https://u:pw1@h:1/a/b?c now", "at https://***@h:1/*** now"},
        {"postgres://u:p/w@h/db", "postgres://***"},
        {"http://h:1", "http://h:1"},
        {"host=a password='x y\\' z' user=b", "host=a password=*** user=b"},
        {"PGPASSWORD = abcd", "PGPASSWORD = ***"},
        {"{\"access_token\": \"abc\"}", "{\"access_token\": ***}"},
        {"Authorization: Bearer abcdef", "Authorization: Bearer ***"},
        {"sent Basic dTpw", "sent Basic ***"},
        {"-----BEGIN EC PRIVATE KEY-----\nMHc\n-----END EC PRIVATE KEY-----.",
         "-----BEGIN EC PRIVATE KEY-----***-----END EC PRIVATE KEY-----."},
        {"/etc/gtm/token: not found", "/etc/gtm/token: not found"},
        {"password authentication failed", "password authentication failed"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[128];
        snprintf(text, sizeof(text), "%s", cases[i][0]);
        gtm_scrub(text);
        assert_string_equal(text, cases[i][1]);
    }
}

static void the_log_keeps_whole_lines_within_its_bound(void **state)
{
    uint64_t lost = 0, kept = 0;
    (void)state;
    gtm_log_set_sink(test_drop_line, NULL);
    gtm_trace_tell_log("child", ID);
    for (int i = 0; i < 20000; i++) {
        gtm_log_show_traces(i == 19999);
        gtm_log(GTM_LOG_INFO, "t", "line", gtm_kv_operation(i % 2 ? "child" : ""));
    }
    char *text = gtm_log_recent(&lost);
    for (const char *c = text; *c; c++)
        kept += *c == '\n';
    assert_in_range(strlen(text), GTM_LOG_RECENT_BYTES - 200, GTM_LOG_RECENT_BYTES);
    assert_int_equal(kept + lost, 20000);
    assert_memory_equal(text, "{\"time\"", 7);
    assert_null(strstr(text, "\"operation\":\"\""));
    assert_string_equal(strstr(text, "\"trace_id\""), "\"trace_id\":\"" TRACE "\"}\n");
    gtm_free(text);
    gtm_log_set_sink(NULL, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_span_comes_once_and_is_the_same_later),
        cmocka_unit_test(marks_never_go_back),
        cmocka_unit_test(what_looks_like_a_secret_goes),
        cmocka_unit_test(the_log_keeps_whole_lines_within_its_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
