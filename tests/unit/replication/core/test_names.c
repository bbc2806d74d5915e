/* SPDX-License-Identifier: Apache-2.0
 *
 * replication/core/names: who takes readers and writers while the primary is replaced.
 */
#include "replication/core/failover/machine.h"
#include "replication/core/failover/voters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PRIMARY, STANDBY };

static bool reads(bool votes, uint32_t timeline, struct repl_follower follower)
{
    static const struct repl_spec spec = {.driver = REPL_POSTGRESQL, .members_count = 2};
    static const struct repl_own own = {.epoch = 2, .state = REPL_ACTIVE};
    static struct repl_report reports[2];
    const struct repl_sync sync = {.database.voters = votes ? repl_bit(STANDBY) : 0};
    const struct repl_view view = {
        .spec = &spec, .own = &own, .sync = &sync, .reports = {&reports[0], &reports[1]}};
    struct repl_names names;
    reports[PRIMARY].db = (struct repl_database){.role = REPL_PRIMARY, .position.timeline = 2};
    reports[PRIMARY].db.followers[STANDBY] = follower;
    reports[STANDBY].db =
        (struct repl_database){.role = REPL_STANDBY, .position.timeline = timeline};
    reports[STANDBY].sound = true;
    repl_names(&view, &names);
    return names.lag_ms[STANDBY] != REPL_NO_READER;
}

static void a_voter_keeps_its_readers_while_it_connects(void **state)
{
    assert_true(reads(true, 1, (struct repl_follower){.replay_lag_ms = 0}));
    assert_true(reads(true, 1, (struct repl_follower){.connected = true, .replay_lag_ms = 1500}));
    assert_true(reads(true, 1, (struct repl_follower){.replay_lag_ms = 2200}));
    assert_true(reads(true, 2, (struct repl_follower){.connected = true, .held_ms = 9}));
}

static void a_voter_that_does_not_come_or_leaves_has_none(void **state)
{
    assert_false(reads(true, 1, (struct repl_follower){.replay_lag_ms = REPL_AWAY_MS}));
    assert_false(reads(true, 2, (struct repl_follower){.held_ms = 9}));
}

static void another_standby_gets_readers_on_the_new_timeline(void **state)
{
    assert_false(reads(false, 1, (struct repl_follower){.connected = true}));
    assert_false(reads(false, 2, (struct repl_follower){0}));
    assert_true(reads(false, 2, (struct repl_follower){.connected = true}));
    assert_true(reads(false, 1, (struct repl_follower){.connected = true, .held_ms = 9}));
}

static int writing(struct repl_own own, struct repl_report successor)
{
    static const struct repl_spec spec = {.driver = REPL_POSTGRESQL, .members_count = 2};
    static const struct repl_sync sync;
    const struct repl_view view = {
        .spec = &spec, .own = &own, .sync = &sync, .reports = {NULL, &successor}};
    struct repl_names names;
    repl_names(&view, &names);
    assert_int_equal(names.writer, own.parked ? REPL_NOBODY : PRIMARY);
    return names.writing;
}

static void proxies_get_the_successor_once_it_has_reported_its_promotion(void **state)
{
    const struct repl_report promoted = {
        .epoch = 3,
        .sound = true,
        .db = {.role = REPL_PRIMARY, .position.timeline = 2, .stamped_epoch = 3}};
    const struct repl_own moves[] = {
        {.epoch = 3, .state = REPL_SEALING, .timeline = 1, .next = STANDBY, .direct.timeline = 2},
        {.epoch = 3, .state = REPL_HANDING, .timeline = 1, .next = STANDBY, .direct.timeline = 2},
        {.epoch = 3, .state = REPL_PROMOTING, .timeline = 2, .member = STANDBY, .next = -1}};
    for (size_t i = 0; i < 3; i++) {
        struct repl_own own = moves[i];
        struct repl_report wrong[] = {promoted, promoted, promoted, promoted, promoted};
        wrong[0].epoch = 2;
        wrong[1].sound = false;
        wrong[2].db.role = REPL_STANDBY;
        wrong[3].db.position.timeline = 3;
        wrong[4].db.stamped_epoch = 2;
        assert_int_equal(writing(own, promoted), STANDBY);
        for (size_t w = 0; w < 5; w++)
            assert_int_equal(writing(own, wrong[w]), REPL_NOBODY);
        own.pausing = true;
        assert_int_equal(writing(own, wrong[2]), PRIMARY);
        own.parked = true;
        assert_int_equal(writing(own, promoted), REPL_NOBODY);
    }
    /* Nobody has chosen that member: it was promoted by hand. */
    struct repl_own own = {.epoch = 3, .state = REPL_SEALING, .timeline = 1, .next = STANDBY};
    assert_int_equal(writing(own, promoted), REPL_NOBODY);
    own.state = REPL_ACTIVE;
    assert_int_equal(writing(own, promoted), PRIMARY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_keeps_its_readers_while_it_connects),
        cmocka_unit_test(a_voter_that_does_not_come_or_leaves_has_none),
        cmocka_unit_test(another_standby_gets_readers_on_the_new_timeline),
        cmocka_unit_test(proxies_get_the_successor_once_it_has_reported_its_promotion),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
