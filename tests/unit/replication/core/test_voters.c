/* SPDX-License-Identifier: Apache-2.0
 *
 * repl_sync_next over all quorums of up to five voters, judged by trying every set that can
 * acknowledge against every set that can seal.
 */
#include "replication/core/failover/voters.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SETS    32u
#define QUORUMS 81 /* none, and W of each set for every W from 1 to its size */

static struct repl_quorum quorums[QUORUMS];
static bool meets[QUORUMS][QUORUMS]; /* a seal, whoever acknowledges under a setting */

static int number_of(struct repl_quorum quorum)
{
    static int numbers[SETS][SETS];
    assert_true(quorum.voters < SETS && quorum.acks <= repl_count(quorum.voters));
    int *n = &numbers[quorum.voters][quorum.acks];
    while (*n < QUORUMS - 1 && !repl_quorum_same(quorums[*n], quorum))
        ++*n;
    assert_true(repl_quorum_same(quorums[*n], quorum));
    return *n;
}

static bool always_meet(struct repl_quorum seal, struct repl_quorum database)
{
    for (uint32_t sealed = 0; sealed < SETS; sealed++)
        if (repl_count(sealed & seal.voters) >= repl_seal_size(seal) &&
            repl_count(~sealed & database.voters) >= database.acks)
            return false;
    return true;
}

static int set_up(void **state)
{
    int n = 1;
    for (uint32_t voters = 1; voters < SETS; voters++)
        for (unsigned acks = 1; acks <= repl_count(voters); acks++)
            quorums[n++] = (struct repl_quorum){acks, voters};
    for (int seal = 0; seal < QUORUMS; seal++)
        for (int database = 0; database < QUORUMS; database++)
            meets[seal][database] = always_meet(quorums[seal], quorums[database]);
    return n != QUORUMS;
}

/* Until the primary is armed, writes may rest on any setting that the seal has met so far. */
static void check_step(const struct repl_sync *now, bool armed, const struct repl_sync *next)
{
    int was = number_of(now->seal), is = number_of(next->seal);
    bool database = !repl_quorum_same(now->database, next->database);
    assert_true(database != (was != is));
    assert_int_equal(next->version, now->version + database);
    assert_true(meets[is][number_of(now->database)] && meets[is][number_of(next->database)]);
    for (int earlier = 0; !armed && earlier < QUORUMS; earlier++)
        assert_true(meets[is][earlier] || !meets[was][earlier]);
}

static void walk(struct repl_sync now, bool armed, struct repl_quorum wanted)
{
    struct repl_sync next;
    for (int steps = 1; repl_sync_next(&now, armed, wanted, &next); steps++) {
        assert_true(steps <= 3);
        check_step(&now, armed, &next);
        now = next;
    }
    assert_true(repl_quorum_same(now.database, wanted));
    assert_true(!armed || repl_quorum_same(now.seal, wanted));
}

/* From every safe state, so also when the wish changes half-way. */
static void test_every_step_is_safe_and_three_are_enough(void **state)
{
    for (int seal = 0; seal < QUORUMS; seal++)
        for (int database = 0; database < QUORUMS; database++)
            for (int wanted = 0; meets[seal][database] && wanted < QUORUMS; wanted++) {
                struct repl_sync now = {quorums[seal], quorums[database], 7, false};
                walk(now, false, quorums[wanted]);
                walk(now, true, quorums[wanted]);
            }
}

static void test_a_seal_is_no_larger_than_it_must_be(void **state)
{
    for (int n = 1; n < QUORUMS; n++) {
        assert_true(meets[n][n]);
        assert_false(
            always_meet((struct repl_quorum){quorums[n].acks + 1, quorums[n].voters}, quorums[n]));
    }
}

static void test_a_new_group_relies_on_nobody_until_it_is_armed(void **state)
{
    for (int n = 0; n < QUORUMS; n++) {
        struct repl_sync next;
        assert_true(
            repl_sync_next(&(struct repl_sync){.untouched = true}, true, quorums[n], &next));
        assert_true(!next.untouched && !next.seal.acks && next.version == 1);
        assert_true(repl_quorum_same(next.database, quorums[n]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_step_is_safe_and_three_are_enough),
        cmocka_unit_test(test_a_seal_is_no_larger_than_it_must_be),
        cmocka_unit_test(test_a_new_group_relies_on_nobody_until_it_is_armed),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}
