/* SPDX-License-Identifier: Apache-2.0
 *
 * replication/core/names: who takes readers while standbys find their way to a new primary.
 */
#include "replication/core/machine.h"
#include "replication/core/voters.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_keeps_its_readers_while_it_connects),
        cmocka_unit_test(a_voter_that_does_not_come_or_leaves_has_none),
        cmocka_unit_test(another_standby_gets_readers_on_the_new_timeline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
