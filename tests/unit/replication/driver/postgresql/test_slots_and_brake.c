/* SPDX-License-Identifier: Apache-2.0
 *
 * Slots, the brake, and the times that a standby proves, on real servers. Each test begins where
 * the one before has left them.
 */
#include "gtm/base/clock.h"
#include "tests/support/deadline.h"
#include "tests/unit/replication/driver/postgresql/servers.h"

#include <sys/resource.h>

#define SLOTS "SELECT count(*) FROM pg_replication_slots WHERE "
#define OURS  SLOTS PG_OWN_SLOT
#define OF_C  SLOTS "slot_name LIKE 'gtm_keep_any%'"

/* A look at which the slots are due, and its report. */
static const char *tend(int m)
{
    static char text[2048];
    ((struct pg *)drivers[m])->slots.updated_ms = 0;
    call.positions[m] = look(m)->position;
    repl_defects_summary(&found[m].defects, text, sizeof(text));
    return text;
}

static void set(int m, const char *name, const char *value)
{
    sql(m, pg_path("ALTER SYSTEM SET %s = '%s'", name, value).s);
    sql(m, "SELECT pg_reload_conf()");
    UNTIL(sql(m, pg_path("SELECT (current_setting('%s') = '%s')::int", name, value).s));
}

static void write_wal(int m, int mb)
{
    sql(m, pg_path("SELECT pg_logical_emit_message(true, '', repeat('x', %d << 20))", mb).s);
    sql(m, "CHECKPOINT");
}

static void catch_up(int m)
{
    UNTIL(look(leader)->role == REPL_PRIMARY);
    struct repl_position end = db[leader].position;
    UNTIL(repl_position_compare(look(m)->position, end) >= 0 && db[m].streaming);
}

static void start_primary(int m)
{
    DO(m, START_PRIMARY);
    UNTIL(look(m)->role == REPL_PRIMARY);
}

static void a_dropped_slot_does_not_stop_a_stream(void **state)
{
    leader = A;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(B, FOLLOW, .member = A);
    catch_up(B);
    pid_t startup = process(B, "startup");
    kill(startup, SIGSTOP);
    kill(process(B, "walreceiver"), SIGTERM);
    UNTIL(sql(A, SLOTS "slot_name = 'b' AND NOT active"));
    UNTIL(strstr(tend(A), "pg_drop_replication_slot('b')"));
    sql(A, "SELECT pg_drop_replication_slot('b')");
    kill(startup, SIGCONT);
    UNTIL(look(B)->upstream == REPL_FOREIGN && db[B].role == REPL_STANDBY);
    DO(B, FOLLOW, .member = A);
    catch_up(B);
}

static void slots_go_with_their_agent_and_a_copy_needs_none(void **state)
{
    UNTIL(tend(A) && sql(A, OURS) == 2);
    leader = REPL_NOBODY;
    new_agent(A);
    UNTIL(!sql(A, OURS));
    sql(A, "SELECT pg_create_physical_replication_slot('gtm_keep_' || n) FROM generate_series(0, "
           "9) n");
    leader = A;
    UNTIL(strstr(tend(A), "no slot for 2_b, any"));
    DO(A, BRAKE);
    SH("cp etc/postgresql.conf data0");
    DO(C, REBUILD, .member = A, .timeline = 1);
    SH("test ! -s data2/standby.signal && ! grep restart_after data2/postgresql.auto.conf "
       "data2/" PG_LOCAL_SETTINGS);
    catch_up(C);
    sql(A, "SELECT pg_drop_replication_slot('gtm_keep_' || n) FROM generate_series(1, 9) n");
}

static uint64_t boot_ms(void)
{
    return gtm_boot_ns() / 1000000u;
}

static void only_a_standby_that_confirms_proves_a_time(void **state)
{
    const struct repl_follower *b = &db[A].followers[B], *c = &db[A].followers[C];
    pid_t receiver = process(C, "walreceiver");
    for (int sealed = 0; sealed < 2; sealed++) {
        uint64_t ms = boot_ms();
        UNTIL(c->acked_ms > ms && c->held_ms > ms);
        leader = REPL_NOBODY; /* no heartbeat: to have confirmed all is no promise */
        UNTIL(look(A) && !c->flush_lag_bytes);
        if (sealed) {
            DO(C, SEAL);
        } else {
            kill(receiver, SIGSTOP);
            UNTIL(pg_is_frozen(receiver));
        }
        ms = boot_ms();
        UNTIL(look(A) && b->held_ms > ms);
        leader = A;
        sql(A, "INSERT INTO orders VALUES (1)");
        uint64_t committed_ms = boot_ms();
        UNTIL(b->acked_ms > committed_ms + 250 && b->held_ms > committed_ms);
        if (!sealed)
            kill(receiver, SIGCONT);
        assert_true(c->acked_ms <= ms && c->held_ms <= committed_ms);
    }
}

static void a_standby_whose_replay_lags_promises_and_is_timed(void **state)
{
    const struct repl_follower *b = &db[A].followers[B];
    UNTIL(tend(C) && db[C].still);
    UNTIL(tend(A) && tend(B) && sql(A, OURS) == 2 && sql(B, OURS) == 2);
    set(B, "recovery_min_apply_delay", "1500ms");
    uint64_t ms = boot_ms();
    for (uint64_t wrote_ms = 0; !b->replay_bytes_per_s || b->acked_ms <= ms;) {
        assert_in_time(boot_ms() - ms < 30000 && goes_on(pg_now_ms() - 200));
        if (boot_ms() - wrote_ms > 300) {
            write_wal(A, 1);
            wrote_ms = boot_ms();
        }
    }
    assert_in_range(b->replay_bytes_per_s, 1, 8 << 20);
    set(B, "recovery_min_apply_delay", "0");
}

static void a_standby_that_was_away_through_a_move_needs_no_rebuild(void **state)
{
    set(A, "wal_keep_size", "0");
    set(B, "wal_keep_size", "0");
    write_wal(A, 2);
    catch_up(B);
    UNTIL(strstr(tend(A), "wal_keep_size for any"));
    call.moving = true;
    DO(A, CHECKPOINT);
    assert_int_equal(sql(A, OURS " AND NOT temporary"), 2);
    DO(A, STOP);
    UNTIL(look(B)->position.lsn >= look(A)->position.lsn);
    DO(B, PROMOTE, .epoch = 2, .timeline = 2);
    leader = B;
    call.moving = false;
    DO(A, START_SEALED);
    UNTIL(look(A)->still);
    DO(A, FOLLOW, .member = B, .timeline = 2);
    UNTIL(tend(B) && tend(A) && sql(A, OURS " AND temporary") == 2);
    write_wal(B, 1);
    DO(C, FOLLOW, .member = B, .timeline = 2);
    catch_up(C);
    UNTIL(tend(B) &&
          sql(B, OURS " AND pg_current_wal_lsn() - restart_lsn < 1 << 20 AND xmin IS NULL") == 2);
}

/* patroni#3641 */
static void an_invalidated_slot_does_not_stay_dead(void **state)
{
    DO(C, STOP);
    call.positions[C] = db[C].position;
    set(B, "max_slot_wal_keep_size", "2MB");
    UNTIL(tend(B) && sql(B, OURS " AND NOT temporary AND NOT active") == 2 && sql(B, OURS) == 2);
    leader = REPL_NOBODY;
    for (int i = 0; i < 4; i++) {
        write_wal(B, 1);
        long end = sql(B, "SELECT pg_current_wal_flush_lsn() - '0/0'");
        UNTIL(look(A)->position.lsn >= (uint64_t)end);
    }
    assert_int_equal(sql(B, OF_C " AND wal_status = 'lost'"), 1);
    leader = B;
    UNTIL(strstr(tend(B), "invalidated the slot for pg-a.1, any"));
    UNTIL(strstr(tend(B), "no longer keeps the WAL for any") &&
          sql(B, OF_C " AND wal_status = 'reserved'"));
    write_wal(B, 1);
    UNTIL(tend(B) && sql(B, OF_C " AND pg_current_wal_lsn() - restart_lsn < 1 << 20"));
    set(B, "wal_keep_size", "1GB");
}

/* patroni#3488 */
static void only_gtms_own_slots_are_ever_dropped(void **state)
{
    sql(B, "SELECT pg_create_physical_replication_slot('gtm_keep_0')");
    sql(B, "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')");
    UNTIL(strstr(tend(B), "logical slots feed"));
    SAYS(tend(B), "of WAL, vacuum by");
    spec.members_count = 2;
    UNTIL(tend(B) && !sql(B, OF_C));
    spec.members_count = MEMBERS;
    DO(B, RELEASE); /* for maintenance */
    assert_int_equal(sql(B, OURS), 1);
    set(A, "max_slot_wal_keep_size", "1GB");
    UNTIL(tend(A) && sql(A, OURS " AND NOT temporary") == 2);
    DO(A, STOP);
    call.system_id = 0;
    DO(A, RELEASE);
    DO(B, RELEASE);
    call.system_id = db[B].system_id;
    sql(B, "SELECT pg_drop_replication_slot('feed')");
    SH("for m in 0 1; do test \"$(ls data$m/pg_replslot)\" = gtm_keep_0 || exit 1; done");
}

static void a_crashed_primary_is_a_standby_for_whoever_starts_it(void **state)
{
    for (int whole = 0; whole < 2; whole++) {
        DO(B, BRAKE);
        UNTIL(!sql(B, "SELECT current_setting('restart_after_crash')::bool::int"));
        sql(B, "INSERT INTO orders VALUES (7)");
        kill(process(B, whole ? NULL : "walwriter"), SIGKILL);
        UNTIL(look(B)->role == REPL_STOPPED);
        assert_true(db[B].writer && db[B].braked);
        if (whole) {
            UNTIL(!shell("pg_ctl start -s -D data1 -l log 2>>log"));
            UNTIL(look(B)->role == REPL_STANDBY);
            assert_false(db[B].writer);
            UNTIL(look(B)->upstream == REPL_NOBODY); /* not while replay waits for a stream */
            DO(B, STOP);
        }
        start_primary(B);
    }
    assert_int_equal(db[B].position.timeline, 2);
    assert_int_equal(sql(B, "SELECT count(*) FROM orders WHERE n = 7"), 2);
}

/* Recovery is held up where it opens the segment after the last, which is a pipe. */
static void the_brake_is_back_during_crash_recovery(void **state)
{
    DO(B, BRAKE);
    sql(B, "CHECKPOINT; SELECT pg_switch_wal()");
    sql(B, "INSERT INTO orders VALUES (8)");
    long segment = sql(B, "SELECT pg_switch_wal() - '0/0'") >> 20;
    struct pg_path next = pg_path("data1/pg_wal/00000002%016lX", (unsigned long)segment + 1);
    DO(B, KILL);
    SH("rm -f %s && mkfifo %s", next.s, next.s);
    DO(B, START_PRIMARY);
    UNTIL(look(B)->braked);
    assert_int_equal(db[B].role, REPL_STARTING);
    SH("mv %s pipe", next.s);
    UNTIL(!shell(": <>pipe") && look(B)->role == REPL_PRIMARY);
    assert_true(db[B].braked && db[B].position.timeline == 2);
}

/* No file of the agent's can grow, as on a full disk. */
static bool fails_without_room(enum repl_action_kind kind)
{
    struct rlimit before;
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, before.rlim_max}), 0);
    bool failed = *attempt(B, (struct repl_action){.kind = kind});
    return !setrlimit(RLIMIT_FSIZE, &before) && failed;
}

static void a_release_leaves_what_the_owner_had(void **state)
{
    assert_true(fails_without_room(REPL_DO_RELEASE) && fails_without_room(REPL_DO_BRAKE));
    SH("test ! -e data1/standby.signal");
    DO(B, RELEASE);
    SH("test ! -e data1/standby.signal && ! grep restart_after data1/postgresql.auto.conf "
       "data1/" PG_LOCAL_SETTINGS);
    set(B, "restart_after_crash", "off");
    DO(B, BRAKE);
    DO(B, RELEASE);
    SH("grep -q restart_after data1/postgresql.auto.conf");
}

static void a_backup_has_no_brake_and_takes_no_writers_place(void **state)
{
    struct pg_path backup =
        pg_path("pg_basebackup -h %s -p %u -U postgres -c fast -N", root, spec.members[B].port);
    DO(B, BRAKE);
    SH("rm -r data2 && %s -D data2 && %s -R -D standby", backup.s, backup.s);
    SH("test ! -L data2/standby.signal -a ! -e data2/standby.signal -a -e standby/standby.signal "
       "-a ! -s standby/standby.signal");
    assert_true(look(C)->role == REPL_STOPPED && db[C].writer);
    leader = REPL_NOBODY;
    SH("pg_ctl stop -s -D data1");
    UNTIL(look(B)->role == REPL_STOPPED);
    DO(B, RELEASE); /* it may have been deposed */
    assert_true(look(B)->braked);
    SH("mv data1 lost && mv data2 data1");
    SAYS(TRY(B, START_PRIMARY), "restored from a backup");
    DO(B, KILL);
    SAYS(TRY(B, START_SEALED), "restored from a backup");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dropped_slot_does_not_stop_a_stream),
        cmocka_unit_test(slots_go_with_their_agent_and_a_copy_needs_none),
        cmocka_unit_test(only_a_standby_that_confirms_proves_a_time),
        cmocka_unit_test(a_standby_whose_replay_lags_promises_and_is_timed),
        cmocka_unit_test(a_standby_that_was_away_through_a_move_needs_no_rebuild),
        cmocka_unit_test(an_invalidated_slot_does_not_stay_dead),
        cmocka_unit_test(only_gtms_own_slots_are_ever_dropped),
        cmocka_unit_test(a_crashed_primary_is_a_standby_for_whoever_starts_it),
        cmocka_unit_test(the_brake_is_back_during_crash_recovery),
        cmocka_unit_test(a_release_leaves_what_the_owner_had),
        cmocka_unit_test(a_backup_has_no_brake_and_takes_no_writers_place),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
