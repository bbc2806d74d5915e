/* SPDX-License-Identifier: Apache-2.0
 *
 * Who becomes a canary, and what counts as worse. Whole roll-outs are in tests/sim/rollout.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "policies/config/rollout.h"

#include "gtm/base/mem.h"

#include <string.h>

/* Two letters for each name server: its region, and u(sers), l(eads), o(lder), s(ilent), d(rained),
 * f(aulty, with users), b(lamed last time), x (both) or '-'. Returns the step from which each is a
 * canary (1, 2), or c(ompared), or '-'. */
static const char *parts_of(const char *servers, bool node, bool region)
{
    static char steps[16];
    struct policy_rollout rollout = {.rev = 2, .sha256 = "x", .conf = {node, region, 2000}};
    struct policy_rollout_server all[15];
    size_t count = (strlen(servers) + 1) / 3;
    for (size_t i = 0; i < count; i++) {
        char kind = servers[3 * i + 1];
        all[i] = (struct policy_rollout_server){.name = {(char)('a' + i)},
                                                .region = {servers[3 * i]},
                                                .able = kind != 'o',
                                                .leads = kind == 'l',
                                                .drained = kind == 'd',
                                                .faulty = kind == 'f' || kind == 'x',
                                                .report.sha256 = {kind == 's' ? 0 : 'x'},
                                                .report.before.answers =
                                                    strchr("uodfx", kind) ? 100 : 3};
        if (kind == 'b' || kind == 'x')
            rollout.failed_on[0] = all[i].name[0];
    }
    assert_true(policy_rollout_step(&rollout,
                                    &(struct policy_rollout_world){.base_stands = true,
                                                                   .step_ms = POLICY_ROLLOUT_ASK_MS,
                                                                   .servers = all,
                                                                   .servers_count = count}));
    memset(steps, 0, sizeof(steps));
    for (size_t i = 0; i < count; i++) {
        const struct policy_rollout_part *part = policy_rollout_part(&rollout, all[i].name);
        steps[i] = "-12c"[part ? part->from : 0];
    }
    return steps;
}

static void test_who_is_a_canary(void **state)
{
    (void)state;
    assert_string_equal(parts_of("A- A- B- Bu", true, true), "cc21");
    assert_string_equal(parts_of("Al A- B- B-", true, true), "21cc");
    assert_string_equal(parts_of("A- A- A- B-", true, true), "ccc1");
    assert_string_equal(parts_of("Au Au Au Au B-", true, true), "12ccc");
    assert_string_equal(parts_of("Ao A- Bs B-", true, true), "-1-c");
    assert_string_equal(parts_of("A- A- Bs Bs", true, true), "1c--"); /* B is just lost */
    assert_string_equal(parts_of("A- A- B- B-", true, false), "1ccc");
    assert_string_equal(parts_of("A- A- B- B-", false, true), "22cc");
    assert_string_equal(parts_of("Ad Bf Cu", true, true), "cc1");
    assert_string_equal(parts_of("Ad Bf C-", true, true), "c1c"); /* C would prove nothing */
    assert_string_equal(parts_of("Ax B-", true, true), "c1");
    assert_string_equal(parts_of("Ad Bd", true, true), "1c");
    assert_string_equal(parts_of("Ab B- C-", true, true), "c1c");
    assert_string_equal(parts_of("Au Af B- B- C-", true, true), "1ccc-");
    assert_string_equal(parts_of("A- A- Bd Bd", true, true), "1ccc"); /* half of those in service */
}

static void test_a_canary_with_a_fault_of_its_own_is_replaced(void **state)
{
    struct policy_rollout rollout = {.rev = 2, .sha256 = "x", .conf = {true, true, 2000}};
    struct policy_rollout_server all[] = {
        {.name = "a", .region = "A", .able = true, .report.sha256 = "x"},
        {.name = "b", .region = "B", .able = true, .report.sha256 = "x"}};
    const struct policy_rollout_world world = {
        .base_stands = true, .servers = all, .servers_count = 2};
    const struct policy_rollout_report full = {
        .sha256 = "x", .refusal = "is full", .own_fault = true};
    (void)state;
    assert_true(policy_rollout_step(&rollout, &world));
    char *text = policy_rollout_report_print(&full);
    assert_null(strstr(text, "refusal"));
    assert_true(policy_rollout_report_parse(text, strlen(text), &all[0].report));
    gtm_free(text);
    assert_true(policy_rollout_step(&rollout, &world));
    assert_int_equal(rollout.state, POLICY_ROLLOUT_NODE);
    assert_null(policy_rollout_part(&rollout, "a"));
    assert_int_equal(policy_rollout_part(&rollout, "b")->from, POLICY_ROLLOUT_NODE);
    assert_string_equal(rollout.region, "B");
    all[1].report = full;
    assert_true(policy_rollout_step(&rollout, &world));
    assert_true(rollout.untried);
    assert_string_equal(rollout.why, "no name server could try it: node b is full");
}

/* The state after the first step, when the canary of the second has become `later`. */
static enum policy_rollout_state state_after(struct policy_rollout_server later, uint64_t step_ms)
{
    struct policy_rollout rollout = {.rev = 2, .sha256 = "x", .conf = {true, true, 2000}};
    struct policy_rollout_server all[] = {
        {.name = "a", .region = "A", .able = true, .report.sha256 = "x"},
        {.name = "b", .region = "A", .able = true, .report.sha256 = "x"},
        {.name = "c", .region = "B", .able = true, .report.sha256 = "x"},
        {.name = "d", .region = "B", .able = true, .report.sha256 = "x"}};
    const struct policy_rollout_world world = {
        .base_stands = true, .step_ms = step_ms, .servers = all, .servers_count = 4};
    assert_true(policy_rollout_step(&rollout, &world));
    assert_int_equal(policy_rollout_part(&rollout, "b")->from, POLICY_ROLLOUT_REGION);
    all[0].report.step = POLICY_ROLLOUT_NODE;
    all[0].report.served_ms = 2000;
    all[1] = later;
    policy_rollout_step(&rollout, &world);
    return rollout.state;
}

static void test_a_canary_that_is_lost_before_its_turn_reverts_nothing(void **state)
{
    (void)state;
    const struct policy_rollout_server alive = {.name = "b"}, gone = {.name = "other"},
                                       restarted = {.name = "b", .started_ms = 1},
                                       late = {.name = "b", .silent_ms = 1500},
                                       silent = {.name = "b",
                                                 .silent_ms = POLICY_ROLLOUT_SILENT_MS};
    assert_int_equal(state_after(alive, 2000), POLICY_ROLLOUT_REGION);
    assert_int_equal(state_after(alive, 1000), POLICY_ROLLOUT_NODE);
    assert_int_equal(state_after(late, 2000), POLICY_ROLLOUT_NODE);
    assert_int_equal(state_after(gone, 2000), POLICY_ROLLOUT_PASSED);
    assert_int_equal(state_after(restarted, 2000), POLICY_ROLLOUT_PASSED);
    assert_int_equal(state_after(silent, POLICY_ROLLOUT_SILENT_MS), POLICY_ROLLOUT_PASSED);
    assert_int_equal(state_after(silent, 0), POLICY_ROLLOUT_NODE); /* etcd has only just returned */
}

enum ending { RESTARTS, REFUSES, SERVFAILS };

/* The first roll-out fails on c, in region B. Returns the first canary of the next one, for which
 * c has become the last choice in all else. */
static char canary_after(enum ending ending, const char *region_of_b)
{
    struct policy_rollout first = {
        .rev = 2, .sha256 = "x", .conf = {true, false, 2000}, .judged = POLICY_ROLLOUT_MISSES};
    struct policy_rollout next = first;
    const struct policy_rollout_report ready = {.sha256 = "x", .before.answers = 100};
    struct policy_rollout_server all[] = {
        {.name = "a", .region = "A", .able = true, .leads = true, .report = ready},
        {.name = "b", .region = {region_of_b[0]}, .able = true, .leads = true, .report = ready},
        {.name = "c", .region = "B", .able = true, .report = ready},
        {.name = "d", .region = "D", .able = true, .leads = true, .report = ready}};
    const struct policy_rollout_world world = {
        .base_stands = true, .servers = all, .servers_count = 4};
    assert_true(policy_rollout_step(&first, &world));
    assert_string_equal(first.parts[0].node, "c");
    all[2].report.step = POLICY_ROLLOUT_NODE;
    all[2].report.served_ms = 1;
    all[2].report.since.answers = 100;
    all[2].report.since.misses[POLICY_ROLLOUT_SERVFAIL] = ending == SERVFAILS ? 100 : 0;
    all[2].report.refusal[0] = ending == REFUSES ? '!' : '\0';
    all[2].started_ms = ending == RESTARTS;
    assert_true(policy_rollout_step(&first, &world));
    assert_int_equal(first.state, POLICY_ROLLOUT_BACK);
    all[2].report = ready;
    all[2].started_ms = 0;
    all[2].leads = true;
    all[0].leads = false;
    policy_rollout_follow(&next, &first);
    assert_true(policy_rollout_step(&next, &world));
    return next.parts[0].node[0];
}

static void test_a_repeated_apply_meets_what_has_caught_it(void **state)
{
    (void)state;
    assert_int_equal(canary_after(SERVFAILS, "A"), 'c');
    assert_int_equal(canary_after(REFUSES, "A"), 'c');
    assert_int_equal(canary_after(RESTARTS, "B"), 'b');
    assert_int_equal(canary_after(RESTARTS, "A"), 'a');
}

static struct policy_rollout_report fared(enum policy_rollout_miss kind, unsigned answers,
                                          unsigned before, unsigned since)
{
    struct policy_rollout_report report = {.before.answers = answers, .since.answers = answers};
    report.before.misses[kind] = before;
    report.since.misses[kind] = since;
    return report;
}

static bool worse(struct policy_rollout_report canary, const struct policy_rollout_report *other,
                  unsigned judged)
{
    char why[POLICY_ROLLOUT_WHY_BYTES];
    return policy_rollout_worse(&canary, &other, other ? 1 : 0, judged, why);
}

static void test_errors_need_evidence(void **state)
{
    const unsigned all = POLICY_ROLLOUT_MISSES;
    (void)state;
    assert_true(worse(fared(POLICY_ROLLOUT_SERVFAIL, 20, 0, 20), NULL, all));
    assert_false(worse(fared(POLICY_ROLLOUT_SERVFAIL, 19, 0, 19), NULL, all));
    assert_false(worse(fared(POLICY_ROLLOUT_SERVFAIL, 100, 0, 9), NULL, all));
    assert_true(worse(fared(POLICY_ROLLOUT_SERVFAIL, 10000, 0, 200), NULL, all));
    assert_false(worse(fared(POLICY_ROLLOUT_NXDOMAIN, 10000, 0, 900), NULL, all));
    assert_false(worse(fared(POLICY_ROLLOUT_EMPTY, 100, 30, 50), NULL, all));
    assert_true(worse(fared(POLICY_ROLLOUT_EMPTY, 1000, 300, 500), NULL, all));
}

static void test_what_is_not_the_revisions_doing(void **state)
{
    struct policy_rollout_report canary = fared(POLICY_ROLLOUT_NXDOMAIN, 1000, 0, 500);
    struct policy_rollout_report other = fared(POLICY_ROLLOUT_NXDOMAIN, 1000, 0, 0);
    (void)state;
    assert_true(worse(canary, &other, POLICY_ROLLOUT_MISSES));
    assert_false(worse(canary, &other, POLICY_ROLLOUT_NXDOMAIN));
    assert_false(worse(canary, &canary, POLICY_ROLLOUT_MISSES));
    /* A name that is new. */
    canary = fared(POLICY_ROLLOUT_NXDOMAIN, 1000, 500, 0);
    canary.since.misses[POLICY_ROLLOUT_EMPTY] = 500;
    assert_false(worse(canary, &other, POLICY_ROLLOUT_MISSES));
}

static void test_latency(void **state)
{
    struct policy_rollout_report canary = {.before.latency_us = 20,
                                           .since = {.latency_us = 1000, .bursts = 8}};
    struct policy_rollout_report other = {.since.latency_us = 900};
    (void)state;
    assert_false(worse(canary, NULL, 0));
    canary.since.latency_us = 2000;
    assert_true(worse(canary, NULL, 0));
    assert_false(worse(canary, &other, 0));
    canary.since.bursts = POLICY_ROLLOUT_BURSTS_MIN - 1;
    assert_false(worse(canary, NULL, 0));
}

static unsigned judged(const char *text)
{
    struct gtm_error err = {0};
    struct gtm_json *diff = gtm_json_parse(text, strlen(text), &err);
    assert_non_null(diff);
    unsigned kinds = policy_rollout_judged(diff);
    gtm_json_free(diff);
    return kinds;
}

static void test_what_a_change_explains(void **state)
{
    (void)state;
    assert_int_equal(judged("{\"files\":[{\"added\":1,\"removed\":1}]}"), POLICY_ROLLOUT_MISSES);
    assert_int_equal(judged("{\"kinds\":[{\"kind\":\"pools\",\"removed\":1}]}"),
                     POLICY_ROLLOUT_MISSES);
    assert_int_equal(judged("{\"files\":[{\"added\":1,\"removed\":2}]}"), POLICY_ROLLOUT_NXDOMAIN);
    assert_int_equal(judged("{\"kinds\":[{\"kind\":\"names\",\"removed\":1}]}"),
                     POLICY_ROLLOUT_NXDOMAIN);
    assert_int_equal(judged("{\"kinds\":[{\"kind\":\"zones\",\"removed\":1}]}"),
                     POLICY_ROLLOUT_REFUSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_is_a_canary),
        cmocka_unit_test(test_a_canary_with_a_fault_of_its_own_is_replaced),
        cmocka_unit_test(test_a_canary_that_is_lost_before_its_turn_reverts_nothing),
        cmocka_unit_test(test_a_repeated_apply_meets_what_has_caught_it),
        cmocka_unit_test(test_errors_need_evidence),
        cmocka_unit_test(test_what_is_not_the_revisions_doing),
        cmocka_unit_test(test_latency),
        cmocka_unit_test(test_what_a_change_explains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
