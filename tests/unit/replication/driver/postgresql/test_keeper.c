/* SPDX-License-Identifier: Apache-2.0
 *
 * The WAL keeper on real servers with segments of 1 MB. Each test begins where the one before has
 * left them.
 */
#include "replication/driver/postgresql/keeper_int.h"
#include "tests/unit/replication/driver/postgresql/servers.h"

#define BIG_RECORD "SELECT pg_logical_emit_message(true, '', repeat('x', 1500000))"
#define KEEPERS \
    "SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE 'gtm keeper %'"

static struct repl_position fork_at, c_ends_at;

static bool same(struct repl_position a, struct repl_position b)
{
    return a.timeline && repl_position_compare(a, b) == 0;
}

static void seal(int m)
{
    DO(m, SEAL);
    UNTIL(look(m)->upstream == REPL_NOBODY);
}

/* A commit that waits for the voters. */
static PGconn *begin_commit(int m, const char *level, int n)
{
    PGconn *conn = client(m);
    assert_true(PQsendQuery(
        conn, pg_path("SET synchronous_commit = %s; INSERT INTO orders VALUES (%d)", level, n).s));
    return conn;
}

static bool is_acknowledged(PGconn *conn)
{
    assert_true(PQconsumeInput(conn));
    while (!PQisBusy(conn)) {
        PGresult *r = PQgetResult(conn);
        if (!r)
            return true;
        assert_int_equal(PQresultStatus(r), PGRES_COMMAND_OK);
        PQclear(r);
    }
    return false;
}

static void commit(int m, int n)
{
    PGconn *conn = begin_commit(m, "on", n);
    UNTIL(is_acknowledged(conn));
    PQfinish(conn);
}

static long waiting_commits(int m)
{
    return sql(m, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
}

static void the_end_of_the_wal_is_known_before_it_is_replayed(void **state)
{
    leader = A;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    sql(A, "ALTER SYSTEM SET wal_keep_size = '64MB'");
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(B, FOLLOW, .member = A);
    SH("cp etc/postgresql.conf data0");
    DO(C, REBUILD, .member = A, .timeline = 1);
    UNTIL(look(C)->streaming);
    assert_true(db[A].has_keeper && db[C].has_keeper);
    sql(C, "ALTER SYSTEM SET recovery_min_apply_delay = '1h'");
    sql(C, "SELECT pg_reload_conf()");
    UNTIL(look(C)->delayed);
    sql(A, "INSERT INTO orders VALUES (1)");
    sql(A, BIG_RECORD);
    uint64_t sent_lsn = look(A)->position.lsn;
    UNTIL((uint64_t)sql(C, "SELECT pg_last_wal_receive_lsn() - '0/0'") >= sent_lsn);
    seal(C);
    c_ends_at = db[C].received;
    assert_false(db[C].still);
    assert_true(db[C].position.lsn + 1000000 < sent_lsn && c_ends_at.lsn >= sent_lsn);
    assert_int_equal(c_ends_at.lsn, sql(C, "SELECT pg_last_wal_receive_lsn() - '0/0'"));
}

static void a_switch_of_segments_without_all_its_padding_is_no_known_end(void **state)
{
    struct pg *pg = (struct pg *)drivers[A];
    struct repl_position from = look(A)->position;
    sql(A, "INSERT INTO orders VALUES (0)");
    uint64_t lsn = sql(A, "SELECT pg_switch_wal() - '0/0'"), boundary = (lsn | 0xFFFFF) + 1;
    assert_int_equal(pg_end_of_wal(pg, from, boundary).lsn, boundary);
    assert_int_equal(pg_end_of_wal(pg, from, lsn + 8).timeline, 0);
}

static void the_heir_hears_of_the_stop_and_the_old_primary_acknowledges(void **state)
{
    sql(A, BIG_RECORD); /* so that C's WAL ends in an earlier segment than the timeline */
    call.moving = true;
    call.keeper_peers = call.keeper_targets = repl_bit(B);
    DO(A, CHECKPOINT);
    call.keeper_peers = call.keeper_targets = 0;
    leader = REPL_NOBODY;
    DO(A, STOP);
    fork_at = look(A)->received;
    assert_int_equal(look(B)->sponsor_epoch, 0);
    DO(A, KEEP, .member = B, .epoch = 26, .timeline = 3, .start = fork_at, .fork = fork_at,
       .stopped = db[A].position);
    UNTIL(look(B)->sponsor_epoch == 26 && same(db[B].position, fork_at));
    assert_true(same(db[B].sponsor_end, db[A].position));
    DO(B, PROMOTE, .epoch = 26, .timeline = 3, .quorum = {1, repl_bit(A) | repl_bit(C)});
    leader = B;
    commit(B, 2);
    UNTIL(look(B)->settled);
    assert_false(db[B].followers[A].connected);
    assert_true(look(A)->role == REPL_STOPPED && db[A].keeper.runs && db[A].keeper.member == B);
    call.moving = false;
}

static void a_keeper_is_no_second_acknowledgement_and_replays_nothing(void **state)
{
    DO(B, ARM, .quorum = {2, repl_bit(A) | repl_bit(C)});
    UNTIL(sql(B, KEEPERS " AND sync_priority = 0") == 1);
    DO(B, ARM, .quorum = {1, repl_bit(A) | repl_bit(C)});
    PGconn *applied = begin_commit(B, "remote_apply", 3);
    UNTIL(waiting_commits(B) == 1);
    commit(B, 4);
    assert_false(is_acknowledged(applied));
    DO(A, START_SEALED);
    UNTIL(look(A)->still);
    DO(A, FOLLOW, .member = B, .timeline = 3);
    UNTIL(is_acknowledged(applied));
    PQfinish(applied);
}

static void it_ends_when_the_server_has_overtaken_it(void **state)
{
    UNTIL(!look(A)->keeper.runs && !db[A].keeper.holds);
    SH("test ! -e data0/pg_wal/gtm_keeper");
    UNTIL(look(A) && !sql(B, KEEPERS));
    seal(A);
}

static void a_timeline_that_begins_elsewhere_is_not_kept(void **state)
{
    sql(B, "ALTER SYSTEM SET log_replication_commands = on");
    sql(B, "SELECT pg_reload_conf()");
    UNTIL(sql(B, "SELECT current_setting('log_replication_commands')::bool::int"));
    const struct repl_position later = {1, look(B)->position.lsn};
    DO(C, KEEP, .member = B, .timeline = 3, .start = later, .fork = later);
    PGconn *conn = begin_commit(B, "on", 0);
    UNTIL(!shell("grep -q 'command: START_REPLICATION' state1/postgresql.log") &&
          waiting_commits(B) == 1 && !sql(B, KEEPERS " AND application_name LIKE '% any'"));
    assert_false(is_acknowledged(conn));
    DO(C, END_KEEPER);
    assert_false(look(C)->keeper.holds);
    sql(B, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    PQfinish(conn);
}

static void what_only_a_keeper_holds_outlives_the_primary_and_the_agent(void **state)
{
    DO(C, KEEP, .member = B, .timeline = 3, .start = c_ends_at, .fork = fork_at);
    commit(B, 5);
    sql(B, BIG_RECORD "; SELECT pg_switch_wal()");
    commit(B, 6);
    DO(C, END_KEEPER);
    PGconn *late = begin_commit(B, "on", 7);
    UNTIL(waiting_commits(B) == 1 && !sql(B, KEEPERS " AND state <> 'startup'"));
    assert_false(is_acknowledged(late));
    leader = REPL_NOBODY;
    DO(B, KILL);
    PQfinish(late);
    new_agent(C);
    SH("head -c 5000 /dev/zero >>data2/pg_wal/gtm_keeper"); /* as after a power cut */
    assert_true(look(C)->keeper.holds && !db[C].keeper.runs);
    sql(C, "ALTER SYSTEM RESET recovery_min_apply_delay");
    sql(C, "SELECT pg_reload_conf()");
    UNTIL(look(C)->still);
    assert_true(same(db[C].position, c_ends_at) && db[C].keeper.holds);
    DO(C, END_KEEPER);
    UNTIL(look(C)->still && !db[C].keeper.holds);
    assert_int_equal(db[C].position.timeline, 3);
    assert_int_equal(sql(C, "SELECT sum(n) FROM orders"), 1 + 2 + 3 + 4 + 5 + 6);
    SH("cmp data1/pg_wal/00000003.history data2/pg_wal/00000003.history");
}

static void it_reads_past_a_record_that_a_crash_has_cut_off(void **state)
{
    const struct repl_quorum quorum = {1, repl_bit(A)};
    DO(C, PROMOTE, .epoch = 27, .timeline = 4, .quorum = quorum);
    DO(A, FOLLOW, .member = C, .timeline = 4);
    leader = C;
    commit(C, 8);
    UNTIL(look(A)->position.timeline == 4);
    seal(A);
    UNTIL(look(A)->still);
    leader = REPL_NOBODY;
    sql(C, "CHECKPOINT");
    sql(C, BIG_RECORD);
    struct pg_path last = pg_segment_path((struct pg *)drivers[C], 4, look(C)->position.lsn - 200);
    DO(C, KILL);
    SH("rm %s", last.s);
    DO(A, KEEP, .member = C, .timeline = 4, .start = db[A].position, .fork = db[A].position);
    DO(C, START_PRIMARY, .quorum = quorum);
    UNTIL(look(C)->role == REPL_PRIMARY);
    commit(C, 9);
    DO(A, END_KEEPER);
    assert_true(look(A)->keeper.holds);
    DO(A, END_KEEPER);
    UNTIL(look(A)->still && !db[A].keeper.holds);
    assert_int_equal(sql(A, "SELECT max(n) FROM orders"), 9);
    SH("grep -q 'skipped missing contrecord' state0/postgresql.log");
}

static void a_member_whose_file_was_removed_vouches_for_nothing(void **state)
{
    DO(A, KEEP, .member = C, .timeline = 4, .start = db[A].position, .fork = db[A].position);
    commit(C, 10);
    SH("rm data0/pg_wal/gtm_keeper");
    assert_true(look(A)->lost_log);
    DO(A, FOLLOW, .member = C, .timeline = 4);
    UNTIL(look(A)->streaming && !db[A].lost_log);
    assert_int_equal(sql(A, "SELECT max(n) FROM orders"), 10);
}

static void a_damaged_file_bars_the_seal(void **state)
{
    SH("echo 'something else than a header' >data0/pg_wal/gtm_keeper");
    assert_true(look(A)->keeper.holds);
    SAYS(found[A].error, "rebuild the member");
    SAYS(TRY(A, END_KEEPER), "is damaged");
    DO(A, REBUILD, .member = C, .timeline = 4);
    assert_false(look(A)->keeper.holds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_end_of_the_wal_is_known_before_it_is_replayed),
        cmocka_unit_test(a_switch_of_segments_without_all_its_padding_is_no_known_end),
        cmocka_unit_test(the_heir_hears_of_the_stop_and_the_old_primary_acknowledges),
        cmocka_unit_test(a_keeper_is_no_second_acknowledgement_and_replays_nothing),
        cmocka_unit_test(it_ends_when_the_server_has_overtaken_it),
        cmocka_unit_test(a_timeline_that_begins_elsewhere_is_not_kept),
        cmocka_unit_test(what_only_a_keeper_holds_outlives_the_primary_and_the_agent),
        cmocka_unit_test(it_reads_past_a_record_that_a_crash_has_cut_off),
        cmocka_unit_test(a_member_whose_file_was_removed_vouches_for_nothing),
        cmocka_unit_test(a_damaged_file_bars_the_seal),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
