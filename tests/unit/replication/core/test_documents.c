/* SPDX-License-Identifier: Apache-2.0
 *
 * The stored form of groups and operations, and what is refused.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "tests/support/corpus.h"
#include "tests/support/group_documents.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

struct wanted {
    const char *name;
    char *text;
};

static void take_sample(void *ctx, const char *name, const uint8_t *data, size_t size)
{
    struct wanted *wanted = ctx;
    if (!strcmp(name, wanted->name))
        wanted->text = gtm_asprintf("%.*s", (int)size, (const char *)data);
}

static char *sample(int kind)
{
    static const char *const names[] = {"spec",   "own",       "sync",   "report", "sighting",
                                        "memory", "operation", "pooler", "copy"};
    const char *source = getenv("GTM_SOURCE");
    char *path = gtm_asprintf("%s/tests/fuzz/corpus/group.txt", source ? source : ".");
    struct wanted wanted = {.name = names[kind]};
    assert_true(corpus_each(path, take_sample, &wanted) > 0);
    assert_non_null(wanted.text);
    gtm_free(path);
    return wanted.text;
}

static void stored_texts_come_back_as_they_were(void **state)
{
    for (int kind = 0; kind < DOC_KINDS; kind++) {
        struct gtm_error err = {0};
        char *text = sample(kind), *again = reprint(kind, text, strlen(text), &err);
        assert_string_equal(again ? again : err.text, text);
        gtm_free(text);
        gtm_free(again);
    }
}

static void what_is_unsafe_is_refused_with_its_place(void **state)
{
    static const struct {
        int kind;
        const char *good, *bad, *said;
    } cases[] = {
        {DOC_SPEC, "\"b\"", "\"a\"", "two have the same name"},
        {DOC_SPEC, "5432", "65536", "members: port: is no whole number"},
        {DOC_OWN, "\"v\":1", "\"v\":2", "format 2"},
        {DOC_OWN, "\"b\"", "\"d\"", "member: names a member"},
        {DOC_OWN, "\"b\"", "null", "member: is missing"},
        {DOC_OWN, ":3", ":0", "epoch: is 0"},
        {DOC_OWN, ":3", ":9223372036854775807", "epoch: is no whole number"},
        {DOC_OWN, "SEALING", "LATER", "state: is no word"},
        {DOC_OWN, "F/", "FF/", "floor: lsn: is no position"},
        {DOC_OWN, "615", "616", "more than 64 bits"},
        {DOC_OWN, "9f3a1c", "9f3a1c00", "operation: is not of 1 to 23"},
        {DOC_SYNC, "\"acks\":1", "\"acks\":3", "seal: has more acks"},
        {DOC_SYNC, "\"c\"", "\"d\"", "seal: voters: names a member"},
        {DOC_MEMORY, "tainted", "tbinted", "tainted: is missing"},
        {DOC_OPERATION, "[", "[],\"x\":[", "steps: is no list of 1 to"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_error err = {0};
        char *text = sample(cases[i].kind), *at = strstr(text, cases[i].good);
        char *bad = gtm_asprintf("%.*s%s%s", (int)(at - text), text, cases[i].bad,
                                 at + strlen(cases[i].good));
        assert_null(reprint(cases[i].kind, bad, strlen(bad), &err));
        if (err.code != GTM_EPARSE || !strstr(err.text, cases[i].said))
            fail_msg("%s: %s", cases[i].said, err.text);
        gtm_free(text);
        gtm_free(bad);
    }
}

static void a_report_outlives_a_member_and_a_cut_character(void **state)
{
    static const struct repl_spec ba = {.members_count = 2,
                                        .members = {{.name = "b"}, {.name = "a"}}};
    struct repl_report report;
    char *text = sample(DOC_REPORT);
    assert_int_equal(repl_report_parse(&ba, text, strlen(text), &report, NULL), 0);
    gtm_free(text);
    assert_true(report.db.upstream == REPL_FOREIGN && report.db.followers[0].connected);
    assert_false(report.armed || report.db.quorum_known || report.db.quorum.acks);
    memset(report.trouble, 'x', REPL_TEXT_BYTES - 2);
    report.trouble[REPL_TEXT_BYTES - 2] = '\xc3';
    text = repl_report_print(&ba, &report);
    assert_int_equal(repl_report_parse(&ba, text, strlen(text), &report, NULL), 0);
    gtm_free(text);
    assert_true(report.db.upstream == REPL_FOREIGN &&
                strlen(report.trouble) == REPL_TEXT_BYTES - 2);
}

static void what_keepers_have_added_is_stored_and_may_be_missing(void **state)
{
    static const struct repl_spec abc = {.members_count = 3,
                                         .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    struct repl_own own;
    struct repl_report report;
    char *text = sample(DOC_OWN);
    assert_int_equal(repl_own_parse(&abc, text, strlen(text), &own, NULL), 0);
    gtm_free(text);
    assert_int_equal(own.direct.timeline, 0);
    own.direct = (struct repl_direct){7, 5, {6, 0x900}};
    text = repl_own_print(&abc, &own);
    assert_non_null(strstr(text, "\"direct\":{\"timeline\":7,\"voters\":[\"a\",\"c\"],\"fork\":{"));
    assert_int_equal(repl_own_parse(&abc, text, strlen(text), &own, NULL), 0);
    assert_true(own.direct.timeline == 7 && own.direct.voters == 5);
    assert_true(own.direct.fork.timeline == 6 && own.direct.fork.lsn == 0x900);
    strstr(strstr(text, "direct"), "voters")[0] = 'x';
    assert_int_equal(repl_own_parse(&abc, text, strlen(text), &own, NULL), GTM_EPARSE);
    gtm_free(text);

    text = sample(DOC_REPORT);
    assert_int_equal(repl_report_parse(&abc, text, strlen(text), &report, NULL), 0);
    gtm_free(text);
    assert_false(report.replays || report.db.has_keeper || report.commit_ms);
    report.replays = report.db.has_keeper = report.db.keeper.runs = true;
    report.commit_ms = 160;
    report.db.followers[1].round_trip_ms = 70;
    report.db.received = report.db.sponsor_end = (struct repl_position){1, 0x900};
    text = repl_report_print(&abc, &report);
    assert_int_equal(repl_report_parse(&abc, text, strlen(text), &report, NULL), 0);
    gtm_free(text);
    assert_true(report.replays && report.db.has_keeper && report.commit_ms == 160);
    assert_int_equal(report.db.followers[1].round_trip_ms, 70);
    assert_int_equal(report.db.received.lsn, 0x900);
    assert_false(report.db.keeper.runs || report.db.sponsor_end.lsn);
}

static uint32_t level_of(const char *members)
{
    static const struct repl_spec spec = {.members_count = 1, .members = {{.name = "a"}}};
    struct repl_report report;
    char text[512];
    snprintf(text, sizeof(text), "{\"v\":1,\"state\":\"ACTIVE\",\"db\":{\"role\":\"primary\"},%s}",
             members);
    assert_int_equal(repl_report_parse(&spec, text, strlen(text), &report, NULL), 0);
    return report.level;
}

static void a_report_without_a_level_gets_that_of_its_release(void **state)
{
    (void)state;
    assert_int_equal(level_of("\"run\":5,\"epoch\":2"), 1);
    assert_int_equal(level_of("\"system_id\":\"7\",\"risks\":{\"surveyed\":true}"), 2);
    assert_int_equal(level_of("\"risks\":{\"surveyed\":true,\"rotates\":true}"), 3);
    /* An agent of 0.3.0 that has just started: with a managed database, and before an adoption. */
    assert_int_equal(level_of("\"epoch\":2,\"system_id\":\"7\""), 3);
    assert_int_equal(level_of("\"flaws\":{\"checked\":true}"), 3);
    assert_int_equal(level_of("\"level\":5,\"risks\":{\"surveyed\":true}"), 5);
}

static void a_question_without_an_operation_blocks_nothing(void **state)
{
    static const struct repl_spec abc = {.members_count = 3,
                                         .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    struct repl_own own;
    char *text = sample(DOC_OWN);
    assert_int_equal(repl_own_parse(&abc, text, strlen(text), &own, NULL), 0);
    assert_true(own.asks);
    strstr(text, "operation")[0] = 'x';
    assert_int_equal(repl_own_parse(&abc, text, strlen(text), &own, NULL), 0);
    assert_false(own.asks);
    gtm_free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_texts_come_back_as_they_were),
        cmocka_unit_test(what_is_unsafe_is_refused_with_its_place),
        cmocka_unit_test(a_report_outlives_a_member_and_a_cut_character),
        cmocka_unit_test(what_keepers_have_added_is_stored_and_may_be_missing),
        cmocka_unit_test(a_report_without_a_level_gets_that_of_its_release),
        cmocka_unit_test(a_question_without_an_operation_blocks_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
