/* SPDX-License-Identifier: Apache-2.0
 *
 * Operations in a real store: one at a time for a subject, one writer for a revision.
 */
#include "gtm/operations/journal.h"
#include "gtm/operations/reserve.h"

#include "tests/unit/gtm/coord/store_fixture.h"

static struct gtm_operation op;

static const struct gtm_operation *make(const char *id, enum gtm_operation_state state)
{
    op = (struct gtm_operation){.kind = "test",
                                .subject = "group/g",
                                .state = state,
                                .steps_count = 1,
                                .steps = {{.name = "only"}}};
    snprintf(op.id, sizeof(op.id), "%s", id);
    return &op;
}

static struct outcome run(const struct gtm_journal_write *write)
{
    struct outcome o = {.stop = true};
    assert_int_equal(gtm_journal_commit(store, write, done, &o), 0);
    assert_int_equal(gtm_loop_run(loop), 0);
    return o;
}

static struct outcome keep(const char *id, enum gtm_operation_state state, int64_t revision)
{
    return run(&(struct gtm_journal_write){.op = make(id, state), .revision = revision});
}

static const char *running(void)
{
    static char id[GTM_OPERATION_ID_BYTES];
    return gtm_journal_running(store, "group/g", id) ? id : "nobody";
}

static int get(const char *id)
{
    int64_t revision;
    return gtm_journal_get(store, id, &op, &revision, NULL);
}

static void a_subject_has_one_until_that_ends(void **state)
{
    struct outcome a = keep("a", GTM_OPERATION_RUNNING, GTM_STORE_ABSENT);
    assert_int_equal(keep("b", GTM_OPERATION_RUNNING, GTM_STORE_ABSENT).code, GTM_ECONFLICT);
    assert_int_equal(keep("b", GTM_OPERATION_DONE, GTM_STORE_ABSENT).code, GTM_ECONFLICT);
    assert_int_equal(get("b"), GTM_ENOTFOUND);
    a = keep("a", GTM_OPERATION_PARKED, a.revision);
    assert_string_equal(running(), "a");
    assert_int_equal(keep("a", GTM_OPERATION_ABORTED, a.revision).code, 0);
    assert_string_equal(running(), "nobody");
    assert_int_equal(keep("a", GTM_OPERATION_RUNNING, GTM_STORE_ABSENT).code, GTM_ECONFLICT);
    assert_int_equal(keep("b", GTM_OPERATION_RUNNING, GTM_STORE_ABSENT).code, 0);
    assert_string_equal(running(), "b");
}

static void of_two_who_read_the_same_one_writes(void **state)
{
    int64_t revision;
    keep("a", GTM_OPERATION_RUNNING, GTM_STORE_ABSENT);
    assert_int_equal(gtm_journal_get(store, "a", &op, &revision, NULL), 0);
    assert_int_equal(keep("a", GTM_OPERATION_PARKED, revision).code, 0);
    assert_int_equal(keep("a", GTM_OPERATION_DONE, revision).code, GTM_ECONFLICT);
    assert_int_equal(get("a"), 0);
    assert_int_equal(op.state, GTM_OPERATION_PARKED);
    assert_string_equal(running(), "a");
    assert_value(GTM_AUDIT_HEAD, NULL, 0);
}

/* As shifts do. */
static void who_writes_whatever_is_there_takes_the_subject_itself(void **state)
{
    assert_int_equal(keep("a", GTM_OPERATION_RUNNING, GTM_STORE_ANY).code, 0);
    assert_string_equal(running(), "nobody");
}

static void all_goes_in_one_commit_or_nothing(void **state)
{
    struct gtm_store_entry head;
    const struct gtm_audit_entry entry = {.who = "me", .verb = "test", .subject = "group/g"};
    struct gtm_store_change more[] = {put("own", "1", GTM_STORE_ANY), check("gate", 7)};
    struct gtm_journal_write write = {make("a", GTM_OPERATION_RUNNING), GTM_STORE_ABSENT, &entry,
                                      more, 2};
    assert_int_equal(run(&write).code, GTM_ECONFLICT);
    assert_string_equal(running(), "nobody");
    more[1].expect = GTM_STORE_ABSENT;
    int64_t revision = run(&write).revision;
    assert_value("own", "1", revision);
    assert_value("run/group/g", "{\"v\":1,\"operation\":\"a\"}", revision);
    assert_int_equal(gtm_store_get(store, GTM_AUDIT_HEAD, &head), 0);
    assert_int_equal(head.revision, revision);
    write.more_count = GTM_JOURNAL_MORE_MAX + 1;
    assert_int_equal(gtm_journal_commit(store, &write, NULL, NULL), GTM_EINVAL);
}

static void damage_is_told_and_frees_no_subject(void **state)
{
    must_put("operation/a", "{\"v\":1}");
    must_put("run/group/g", "[");
    assert_int_equal(get("a"), GTM_EPARSE);
    assert_int_equal(get("\n"), GTM_ENOTFOUND);
    assert_string_equal(running(), "");
}

static void the_oldest_that_have_ended_are_pruned(void **state)
{
    for (unsigned i = 1; i <= GTM_JOURNAL_KEEP + 100; i++) {
        char id[GTM_OPERATION_ID_BYTES];
        snprintf(id, sizeof(id), "%04u", i);
        const struct gtm_journal_write write = {.op = make(id, GTM_OPERATION_DONE)};
        assert_int_equal(gtm_journal_commit(store, &write, NULL, NULL), 0);
    }
    keep("0000", GTM_OPERATION_PARKED, GTM_STORE_ABSENT);
    for (unsigned i = 0; i < 3; i++) {
        gtm_journal_prune(store);
        must_put("after", "1");
    }
    assert_int_equal(get("0000"), 0);
    assert_int_equal(get("0001"), GTM_ENOTFOUND);
    assert_int_equal(get("0100"), GTM_ENOTFOUND);
    assert_int_equal(get("0101"), 0);
}

/* The newer one is on its way, and not yet seen, when the older one is made. */
static void a_late_reservation_does_not_shorten_a_newer_one(void **state)
{
    const int64_t now_ms = 1795276800000;
    struct gtm_reserve_write write = {"eu", make("a", GTM_OPERATION_RUNNING), now_ms, NULL};
    struct outcome newer = {0}, late = {.stop = true};
    assert_int_equal(gtm_reserve_commit(store, &write, done, &newer), 0);
    write.now_ms -= 86400000;
    assert_int_equal(gtm_reserve_commit(store, &write, done, &late), 0);
    assert_int_equal(gtm_loop_run(loop), 0);
    assert_int_equal(newer.code, 0);
    assert_true(gtm_reserve_get(store, "eu", now_ms).stands);
    assert_int_equal(late.code, GTM_ECONFLICT);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_subject_has_one_until_that_ends),
        TEST(of_two_who_read_the_same_one_writes),
        TEST(who_writes_whatever_is_there_takes_the_subject_itself),
        TEST(all_goes_in_one_commit_or_nothing),
        TEST(damage_is_told_and_frees_no_subject),
        TEST(the_oldest_that_have_ended_are_pruned),
        TEST(a_late_reservation_does_not_shorten_a_newer_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
