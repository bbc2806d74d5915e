/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a proxy sends its clients, in moments that real servers pass too quickly.
 */
#include "replication/core/clients/proxy.h"

#include "replication/core/clients/pooler.h"
#include "replication/core/clients/sessions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { OLD, NEW, OTHER, MEMBERS };
static const struct repl_spec spec = {
    .members_count = MEMBERS, .members = {{.region = "a"}, {.region = "b"}, {.region = "c"}}};
static const struct repl_sync voters = {.database.voters = 6};
static struct repl_own own;
static struct repl_report reports[MEMBERS];
static struct repl_view view;
static struct repl_route_state memory;

static void pass(uint64_t ms)
{
    view.now_ms += ms;
    for (int m = 0; m < MEMBERS; m++)
        view.heard_ms[m] = view.now_ms;
}

static int set_up(void **state)
{
    own = (struct repl_own){.epoch = 1, .state = REPL_ACTIVE, .next = REPL_NOBODY};
    view = (struct repl_view){.spec = &spec, .own = &own, .sync = &voters, .linked_ms = 1};
    for (int m = 0; m < MEMBERS; m++) {
        reports[m] = (struct repl_report){.level = GTM_LEVEL,
                                          .epoch = 1,
                                          .sound = true,
                                          .db.role = m == OLD ? REPL_PRIMARY : REPL_STANDBY};
        reports[OLD].db.followers[m] = (struct repl_follower){.connected = true, .held_ms = 1};
        view.reports[m] = &reports[m];
    }
    memory = (struct repl_route_state){0};
    pass(100000);
    return 0;
}

static struct repl_route route_in(const char *region)
{
    return repl_route(&memory, &view, region, 5000);
}

#define assert_writers(member, held)                    \
    do {                                                \
        assert_int_equal(route_in("c").writer, member); \
        assert_int_equal(route_in("c").hold, held);     \
    } while (0)

static void sessions_stay_while_a_failover_can_be_called_off(void **state)
{
    own.epoch = 2;
    own.state = REPL_SEALING;
    own.revocable = true;
    assert_writers(OLD, true);
    own.revocable = false;
    assert_writers(REPL_NOBODY, true);
    view.linked_ms = 0;
    pass(REPL_HOLD_MS);
    assert_writers(OLD, false);
}

static void a_successor_that_misses_a_look_keeps_its_clients(void **state)
{
    own =
        (struct repl_own){.epoch = 2, .state = REPL_PROMOTING, .member = NEW, .next = REPL_NOBODY};
    assert_writers(REPL_NOBODY, true);
    reports[NEW].epoch = reports[NEW].db.stamped_epoch = 2;
    reports[NEW].db.role = REPL_PRIMARY;
    assert_writers(NEW, false);
    reports[NEW].db.role = REPL_UNKNOWN;
    assert_writers(NEW, false);
    own.epoch = 3;
    assert_writers(REPL_NOBODY, true);
}

static void a_restart_holds_writers_once_and_only_on_a_fresh_report(void **state)
{
    reports[OLD].db.role = REPL_STARTING;
    assert_writers(OLD, true);
    pass(REPL_HOLD_MS);
    assert_writers(OLD, false);
    reports[OLD].db.role = REPL_PRIMARY;
    assert_writers(OLD, false);
    reports[OLD].db.role = REPL_STOPPED;
    assert_writers(OLD, true);
    view.now_ms += REPL_FRESH_MS + 1;
    assert_writers(OLD, false);
}

static void readers_prefer_their_region_and_leave_a_late_standby(void **state)
{
    assert_int_equal(route_in("a").readers, repl_bit(OLD));
    assert_int_equal(route_in("c").readers, repl_bit(OTHER));
    assert_int_equal(route_in("d").readers, repl_bit(NEW) | repl_bit(OTHER));
    reports[OLD].db.followers[OTHER].replay_lag_ms = 5001;
    assert_int_equal(route_in("c").readers, repl_bit(NEW));
    assert_true(route_in("c").usable & repl_bit(OTHER));
    pass(REPL_READER_GRACE_MS);
    assert_false(route_in("c").usable & repl_bit(OTHER));
    assert_int_equal(route_in("c").lagging, repl_bit(OTHER));
    own.resting = repl_bit(NEW);
    assert_int_equal(route_in("c").readers, repl_bit(OLD));
    pass(REPL_READER_GRACE_MS);
    view.heard_ms[OTHER] -= REPL_READER_GRACE_MS;
    assert_int_equal(route_in("c").lagging, 0);
}

static void the_proxy_ends_the_readers_of_a_standby_whose_agent_cannot(void **state)
{
    static struct repl_spec other;
    other = spec;
    view.spec = &other;
    reports[OLD].db.followers[OTHER].replay_lag_ms = 5001;
    for (other.driver = 0; other.driver < REPL_KINDS; other.driver++) {
        pass(REPL_READER_GRACE_MS);
        bool lists_sessions = other.driver != REPL_PATRONI && other.driver != REPL_EXEC;
        assert_int_equal(route_in("c").lagging, lists_sessions ? repl_bit(OTHER) : 0);
    }
    other.driver = REPL_POSTGRESQL;
    reports[OTHER].level = GTM_LEVEL_PREVIOUS;
    pass(REPL_READER_GRACE_MS);
    assert_int_equal(route_in("c").lagging, 0);
}

static void a_standby_ends_the_readers_of_every_proxy_that_is_heard(void **state)
{
    static const struct repl_spec named = {.members_count = 1, .members = {{.name = "a"}}};
    struct repl_pooler_report proxy = {
        .lagging = " a=192.0.2.1,app ", .trouble = "its disk is full", .heard_ms = view.now_ms};
    struct repl_lag_drain drain = {0};
    view.spec = &named;
    view.poolers = &proxy;
    view.poolers_count = 1;
    repl_lag_drain_update(&drain, &view, 0);
    assert_string_equal(drain.addresses, " 192.0.2.1 app ");
    pass(UINT64_C(4) * REPL_POOLER_REPORT_MS);
    repl_lag_drain_update(&drain, &view, 0);
    assert_string_equal(drain.addresses, "");
}

static void a_primary_with_wrong_data_gets_no_writers(void **state)
{
    own.system_id = reports[OLD].db.system_id = 7;
    reports[OLD].sound = false;
    reports[OLD].db.role = REPL_UNKNOWN;
    assert_writers(OLD, false);
    reports[OLD].db.role = REPL_PRIMARY;
    assert_writers(REPL_NOBODY, true);
    reports[OLD].epoch = 0;
    assert_writers(OLD, false);
    reports[OLD].db.system_id = 8;
    assert_writers(REPL_NOBODY, true);
    pass(REPL_HOLD_MS);
    assert_writers(REPL_NOBODY, false);
}

static void current_standbys_keep_readers_without_a_primary(void **state)
{
    static const struct repl_sync asynchronous;
    view.sync = &asynchronous;
    reports[OLD].db.followers[OTHER].replay_lag_ms = 5001;
    assert_int_equal(route_in("a").readers, repl_bit(OLD));
    reports[OLD].db.role = REPL_STOPPED;
    for (unsigned ms = 0; ms < 2 * REPL_HOLD_MS; ms += 1000) {
        pass(1000);
        assert_int_equal(route_in("a").readers, repl_bit(NEW));
        assert_true(route_in("a").usable & repl_bit(NEW));
    }
}

static void begin_failover(int64_t lost_for_ms)
{
    memory.may_refuse = true;
    assert_writers(OLD, false);
    own.epoch = 2;
    own.state = REPL_SEALING;
    own.since_ms = 50000;
    own.lost_ms = own.since_ms - lost_for_ms;
}

static void end_failover(void)
{
    own.state = REPL_ACTIVE;
    own.member = own.named = NEW;
    reports[NEW].db.role = REPL_PRIMARY;
}

static void writers_that_have_waited_long_are_refused_for_a_moment(void **state)
{
    begin_failover(REPL_STALE_MS);
    own.revocable = true;
    assert_writers(OLD, true);
    own.direct.fork.timeline = 1;
    assert_writers(REPL_NOBODY, false);
    pass(REPL_REFUSE_MS);
    assert_writers(REPL_NOBODY, true);
    end_failover();
    assert_writers(NEW, false);
    assert_int_equal(memory.refused_ms, 0);
}

static void a_long_hold_ends_with_refusals_too(void **state)
{
    begin_failover(REPL_STALE_MS);
    assert_writers(REPL_NOBODY, false);
    pass(REPL_STALE_MS);
    assert_writers(REPL_NOBODY, true);
    end_failover();
    assert_writers(REPL_NOBODY, false);
    pass(REPL_REFUSE_MS);
    assert_writers(NEW, false);
}

static void writers_that_have_reached_the_successor_are_left_alone(void **state)
{
    begin_failover(REPL_STALE_MS - 1);
    own.revocable = true;
    own.next = NEW;
    own.direct = (struct repl_direct){.timeline = 2, .fork.timeline = 1};
    assert_writers(REPL_NOBODY, true);
    memory.successor = NEW;
    memory.successor_epoch = own.epoch;
    assert_writers(NEW, false);
    own.state = REPL_PROMOTING;
    own.member = NEW;
    own.since_ms += 1000;
    assert_writers(NEW, false);
}

static void quick_failovers_switchovers_and_pools_refuse_nobody(void **state)
{
    begin_failover(REPL_STALE_MS - 1);
    assert_writers(REPL_NOBODY, true);
    own.lost_ms--;
    own.chosen = true;
    assert_writers(REPL_NOBODY, true);
    own.chosen = memory.may_refuse = false;
    assert_writers(REPL_NOBODY, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(sessions_stay_while_a_failover_can_be_called_off, set_up),
        cmocka_unit_test_setup(a_successor_that_misses_a_look_keeps_its_clients, set_up),
        cmocka_unit_test_setup(a_restart_holds_writers_once_and_only_on_a_fresh_report, set_up),
        cmocka_unit_test_setup(readers_prefer_their_region_and_leave_a_late_standby, set_up),
        cmocka_unit_test_setup(the_proxy_ends_the_readers_of_a_standby_whose_agent_cannot, set_up),
        cmocka_unit_test_setup(a_standby_ends_the_readers_of_every_proxy_that_is_heard, set_up),
        cmocka_unit_test_setup(a_primary_with_wrong_data_gets_no_writers, set_up),
        cmocka_unit_test_setup(current_standbys_keep_readers_without_a_primary, set_up),
        cmocka_unit_test_setup(writers_that_have_waited_long_are_refused_for_a_moment, set_up),
        cmocka_unit_test_setup(a_long_hold_ends_with_refusals_too, set_up),
        cmocka_unit_test_setup(writers_that_have_reached_the_successor_are_left_alone, set_up),
        cmocka_unit_test_setup(quick_failovers_switchovers_and_pools_refuse_nobody, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
