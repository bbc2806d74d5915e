/* SPDX-License-Identifier: Apache-2.0
 *
 * The report of a drill as people read it. Of real runs: tests/e2e/ctl/test_gtmctl_drills.py.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/failover/drill_report.h"
#include "tests/support/unit.h"

// clang-format off
// clang-format on
#include <string.h>

#define ENDED "'id':'1','began':'2026-12-15T10:00:00Z','ended':'2026-12-15T11:11:00+01:00',"

/* A leading ^ is the beginning of the document. */
static void reads(enum ctl_output form, const char *text, const char *expected)
{
    struct gtm_json *report = test_json_quoted(text);
    struct gtm_buf out = {0};

    ctl_drill_render(&(struct ctl){.output = form}, report, false, &out);
    assert_false(out.failed);
    const char *at = strstr(out.data, expected + (expected[0] == '^'));
    if (at == NULL || (expected[0] == '^' && at != out.data))
        fail_msg("no '%s' in:\n%s", expected, out.data);
    gtm_buf_fini(&out);
    gtm_json_free(report);
}

static void the_first_line_is_the_verdict(void **state)
{
    (void)state;
    reads(CTL_TABLE, "{" ENDED "'outcome':'FAIL','verdict':'3 s, above 1 s'}",
          "^FAIL: 3 s, above 1 s\n");
    reads(CTL_MARKDOWN, "{" ENDED "'outcome':'PRECHECK_FAILED','verdict':'x'}",
          "^# PRECHECK_FAILED: x\n");
    reads(CTL_HTML, "{" ENDED "'outcome':'FAIL','verdict':'x'}",
          "<h1><span class=\"bad\">FAIL</span>: x</h1>");
    reads(CTL_TABLE, "{'id':'1','outcome':'ABORTED','verdict':'by ann'}", "^RUNNING: by ann\n");
    reads(CTL_TABLE, "{'checks':[{'ok':true}]}", "^READY: ");
}

static void unknown_is_neither_green_nor_zero(void **state)
{
    (void)state;
    reads(CTL_TABLE, "{" ENDED "'outcome':null}", "^INCONCLUSIVE: ");
    reads(CTL_TABLE, "{'checks':[{'ok':true},{'ok':null,'text':'no data'}]}",
          "^WAITING: no data\n");
    reads(CTL_MARKDOWN, "{'measures':[{'what':'lost','unit':'rows','target':0,'actual':null}]}",
          "| lost | 0 rows | unknown | unknown |");
    reads(CTL_MARKDOWN, "{'scouts':{'failed':null}}",
          "unknown of unknown requests failed. Longest outage: unknown.");
    reads(
        CTL_TABLE,
        "{'scouts':{'whole':false,'tail':{'of':'connections','share':0.03,'for_ms':660000}}}",
        "may be missing.\nAfter the TTL the region still had 3.0 % of its connections, for 11m0s.");
    reads(CTL_TABLE, "{" ENDED "'notes':null}", "Notes and signatures cannot be read");
}

static void the_summary_of_a_pass_keeps_its_doubts(void **state)
{
    struct gtm_json *report = test_json_quoted(
        "{" ENDED "'outcome':'PASS','verdict':'x','not_exercised':['a'],'scouts':{'requests':9,"
        "'failed':0,'whole':false,'tail':{'of':'connections','share':0.03,'for_ms':1000}}}");
    struct gtm_buf out = {0};

    (void)state;
    ctl_drill_render_short(&(struct ctl){0}, report, &out);
    assert_string_equal(out.data,
                        "PASS: x\nSynthetic probes sent 9 requests, of which 0 failed.\n"
                        "A probe started late or stopped reporting, so an outage may be missing.\n"
                        "After the TTL the region still had 3.0 % of its connections, for 1 s.\n"
                        "Full report, with what was not tested: gtmctl drill report 1\n");
    gtm_buf_fini(&out);
    gtm_json_free(report);
}

static void a_miss_is_not_rounded_away(void **state)
{
    (void)state;
    reads(CTL_MARKDOWN,
          "{'measures':[{'what':'a','unit':'ms','target':1000,'actual':1001,'at_least':751,'ok':"
          "false}]}",
          "| a | 1 s | 751 ms to 1.01 s | MISSED |");
    reads(CTL_MARKDOWN, "{" ENDED "'v':1}",
          "| Ended | 2026-12-15 10:11:00 |\n| Duration | 11m0s |");
}

static void text_stays_text(void **state)
{
    static const char *const markdown[][2] = {
        {"a|b `c` *d* <e> [f](g) &h; ~i~ $j$ \\\\",
         "a\\|b \\`c\\` \\*d\\* \\<e\\> \\[f\\](g) \\&h; \\~i\\~ \\$j\\$ \\\\"},
        {"_a_ snake_case", "\\_a\\_ snake_case"},
        {"http://a www.b @c :d: #1", "http\\://a www\\.b \\@c \\:d: \\#1"},
        {"    code\\n\\n# head\\u001b\\u202e", "code  \\# head??"},
        {"1. one", "1\\. one"},
        {"- - -", "\\- - -"},
        {"1.5 s at 10:00, 2026-12-15", "1.5 s at 10:00, 2026-12-15"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(markdown) / sizeof(markdown[0]); i++) {
        char *report = gtm_asprintf("{'not_exercised':['%s']}", markdown[i][0]);
        char *line = gtm_asprintf("\n- %s\n", markdown[i][1]);
        reads(CTL_MARKDOWN, report, line);
        gtm_free(report);
        gtm_free(line);
    }
    const char *clients =
        "{'parts':{'writers':{'tables':[{'rows':[{'application':'<b>|[a](b)'}]}]}}}";
    reads(CTL_MARKDOWN, clients, "| \\<b\\>\\|\\[a\\](b) |");
    reads(CTL_HTML, clients, ">&lt;b&gt;|[a](b)</td>");
    reads(CTL_HTML, "{" ENDED "'outcome':'<i>','verdict':'</title><script>&\\u0022'}",
          "<title>&lt;i&gt;: &lt;/title&gt;&lt;script&gt;&amp;&quot;</title>");
    reads(CTL_TABLE, "{" ENDED "'outcome':'FAIL','verdict':'a\\nPASS: b\\u001b[2J'}",
          "^FAIL: a PASS: b?[2J\n");
}

static void parts_bring_tables(void **state)
{
    (void)state;
    reads(CTL_MARKDOWN,
          "{'parts':{'p':{'tables':[{'title':'T','rows':[{'step':'a','no_writes_ms':120,'lost_"
          "bytes':2000,'ok':true},{'step':7}]}]}}}",
          "## T\n\n| Step | No writes | Lost | Ok |\n|---|---|---|---|\n| a | 120 ms | 2.0 kB | "
          "yes |\n| 7 | unknown | unknown | - |\n");
}

static void a_signature_holds_for_one_text(void **state)
{
    struct gtm_json *report = test_json_quoted("{'v': 1, 'sha256': 'x', 'notes': []}");
    char made[GTM_SHA256_HEX_BYTES], stored[GTM_SHA256_HEX_BYTES];

    (void)state;
    assert_true(ctl_drill_sha256(report, made) && gtm_sha256_hex("{\"v\":1}", 7, stored));
    assert_string_equal(made, stored);
    gtm_json_free(report);
    reads(CTL_MARKDOWN,
          "{" ENDED
          "'sha256':'a','notes':[{'kind':'signature','sha256':'a','by':'ann','role':'admin'}]}",
          "| signed | - | ann (admin) |");
    reads(CTL_MARKDOWN,
          "{" ENDED
          "'sha256':'b','notes':[{'kind':'signature','sha256':'a','by':'ann','role':'admin'}]}",
          "| VOID | - | ann (admin) | This entry belongs to a different version of the report.  "
          "|\n\nNobody has signed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_line_is_the_verdict),
        cmocka_unit_test(unknown_is_neither_green_nor_zero),
        cmocka_unit_test(the_summary_of_a_pass_keeps_its_doubts),
        cmocka_unit_test(a_miss_is_not_rounded_away),
        cmocka_unit_test(text_stays_text),
        cmocka_unit_test(parts_bring_tables),
        cmocka_unit_test(a_signature_holds_for_one_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
