/* SPDX-License-Identifier: Apache-2.0
 *
 * What the next transaction for a copy holds: priorities, the limit in flight, whole revisions.
 * That the copy stays true under faults is for tests/sim/kv.
 */
#include "gtm/failover/kv/copy.h"

#include "gtm/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define BEGINS_AT 10

static struct kv_group group;
static struct kv_member member = {.group = &group};
static struct kv_copy copy;
static struct kv_change changes[16], *pointers[16];

/* Two classes, both whole at revision 10; two changes in flight. */
static int set_up(void **state)
{
    group = (struct kv_group){.cluster_id = 1, .classes = {{"a", ""}, 2, "l"}};
    memset(&copy, 0, sizeof(copy));
    copy.member = &member;
    copy.limit = 2;
    copy.cursor_revision = 5;
    copy.cursor = (struct kv_cursor){
        .source = 1, .layout = "l", .count = 2, .classes = {{BEGINS_AT, 0, 0}, {BEGINS_AT, 0, 0}}};
    copy.tail = (struct kv_tail){.from = BEGINS_AT, .seen = BEGINS_AT, .changes = pointers};
    return 0;
}

static void happens(int64_t revision, const char *key, const char *value)
{
    size_t i = copy.tail.count++;
    changes[i] =
        (struct kv_change){revision, !value, etcdc_str(key), etcdc_str(value ? value : "")};
    pointers[i] = &changes[i];
    copy.tail.seen = revision;
}

/* The step holds these changes ("key=value", "key-"), and is done. */
static void holds(const char *wanted, int64_t revision, int64_t held)
{
    const struct kv_step *step = &copy.step;
    struct gtm_buf text = {0};
    for (const struct kv_op *op = step->ops; op < step->ops + step->ops_count; op++)
        gtm_buf_addf(&text, "%s%.*s%c%.*s", text.len ? " " : "", (int)op->key.n,
                     (const char *)op->key.p, op->deleted ? '-' : '=', (int)op->value.n,
                     op->value.n ? (const char *)op->value.p : "");
    assert_string_equal(text.len ? text.data : "", wanted);
    gtm_buf_fini(&text);
    assert_int_equal(step->cursor.classes[step->class].revision, revision);
    assert_int_equal(step->cursor.classes[step->class].held, held);
    copy.cursor = step->cursor;
    copy.progress[step->class] = step->progress;
    copy.cursor_revision++;
    copy.steps++;
}

static void follows(const char *wanted, int64_t revision, int64_t held)
{
    assert_int_equal(kv_step_begin(&copy), KV_WORK_FOLLOW);
    holds(wanted, revision, held);
}

static void the_urgent_class_comes_first_and_of_a_key_its_last_state(void **state)
{
    happens(11, "z", "1");
    happens(12, "a", "1");
    happens(13, "a", NULL);
    follows("a-", 13, 0);
    assert_int_equal(copy.cursor.classes[1].revision, BEGINS_AT);
    follows("z=1", 13, 0);
    assert_int_equal(kv_step_begin(&copy), KV_WORK_NONE);
}

static void no_class_starves(void **state)
{
    unsigned others = 0;
    happens(11, "z", "1");
    for (int64_t revision = 12; revision < 20; revision++) {
        happens(revision, "a", "1");
        assert_int_equal(kv_step_begin(&copy), KV_WORK_FOLLOW);
        others += copy.step.class;
        holds(copy.step.class ? "z=1" : "a=1", revision, 0);
    }
    assert_int_equal(others, 1);
}

static void a_transaction_is_not_cut_to_fill_a_step(void **state)
{
    happens(11, "a1", "1");
    happens(12, "a2", "2");
    happens(12, "a3", "2");
    follows("a1=1", 11, 0);
    follows("a2=2 a3=2", 12, 0);
}

static void one_that_is_too_large_holds_the_class_until_it_is_whole(void **state)
{
    const char *const keys[] = {"a1", "a2", "a3", "a4", "a5"};
    for (int i = 0; i < 5; i++)
        happens(11, keys[i], "1");
    happens(12, "a6", "2");
    follows("a1=1 a2=1", BEGINS_AT, 5);
    follows("a3=1 a4=1", BEGINS_AT, 5);
    follows("a5=1", 11, 0);
}

static void half_a_revision_is_not_sent(void **state)
{
    happens(11, "a", "1");
    copy.tail.seen = BEGINS_AT;
    assert_int_equal(kv_step_begin(&copy), KV_WORK_NONE);
}

static void who_takes_over_in_the_middle_compares(void **state)
{
    copy.cursor.classes[0].held = 4;
    assert_int_equal(kv_step_begin(&copy), KV_WORK_COMPARE);
}

static void after_a_gap_only_differences_travel(void **state)
{
    struct kv_change source[] = {{12, false, etcdc_str("a1"), etcdc_str("same")},
                                 {15, false, etcdc_str("a3"), etcdc_str("new")}};
    struct etcdc_kv has[] = {{.key = etcdc_str("a1"), .value = etcdc_str("same")},
                             {.key = etcdc_str("a2"), .value = etcdc_str("gone")},
                             {.key = etcdc_str("a3"), .value = etcdc_str("old")}};
    copy.tail.from = copy.tail.seen = 20;
    assert_int_equal(kv_step_begin(&copy), KV_WORK_COMPARE);
    kv_step_range(&copy, &copy.page_end);
    copy.step.progress.comparing.revision = 21;
    copy.page[0] = &source[0];
    copy.page[1] = &source[1];
    copy.page_count = 2;
    kv_step_compare(&copy, &(struct etcdc_part){.kvs = has, .kvs_count = 3});
    holds("a2- a3=new", 21, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_urgent_class_comes_first_and_of_a_key_its_last_state, set_up),
        cmocka_unit_test_setup(no_class_starves, set_up),
        cmocka_unit_test_setup(a_transaction_is_not_cut_to_fill_a_step, set_up),
        cmocka_unit_test_setup(one_that_is_too_large_holds_the_class_until_it_is_whole, set_up),
        cmocka_unit_test_setup(half_a_revision_is_not_sent, set_up),
        cmocka_unit_test_setup(who_takes_over_in_the_middle_compares, set_up),
        cmocka_unit_test_setup(after_a_gap_only_differences_travel, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
