/* SPDX-License-Identifier: Apache-2.0
 *
 * What keeps members from following a new primary, on real servers. Each test begins where the one
 * before has left them.
 */
#include "tests/unit/replication/driver/postgresql/servers.h"

#include <sys/stat.h>

#define STRAYS "SELECT count(*) FROM orders WHERE n < 0"

static void catch_up(int m)
{
    UNTIL(look(leader)->role == REPL_PRIMARY);
    struct repl_position end = db[leader].position;
    UNTIL(repl_position_compare(look(m)->position, end) >= 0 && db[m].streaming);
}

static void seal(int m)
{
    DO(m, SEAL);
    UNTIL(look(m)->still);
}

static void rewind_before_the_checkpoint_of_its_source(void **state)
{
    leader = A;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(B, FOLLOW, .member = A);
    SH("cp etc/postgresql.conf data0");
    DO(C, REBUILD, .member = A, .timeline = 1);
    /* So many pages that the promotion's own checkpoint is spread over many seconds. */
    sql(B, "ALTER SYSTEM SET bgwriter_lru_maxpages = 0");
    sql(B, "SELECT pg_reload_conf()");
    sql(A, "INSERT INTO orders SELECT generate_series(1, 50000)");
    catch_up(C);
    seal(C);
    catch_up(B);
    seal(B);
    sql(A, "INSERT INTO orders VALUES (-1)");
    leader = REPL_NOBODY; /* no look hastens that checkpoint */
    DO(A, KILL);
    DO(B, PROMOTE, .epoch = 2, .timeline = 2);
    assert_int_equal(sql(B, "SELECT timeline_id FROM pg_control_checkpoint()"), 1);
    DO(A, REWIND, .member = B, .timeline = 2);
    leader = B;
    catch_up(A);
    assert_int_equal(sql(A, STRAYS), 0);
}

static void history_file_missing_and_no_standby_follows(void **state)
{
    call.history = look(B)->history;
    call.history_timeline = 2;
    SH("rm data0/pg_wal/00000002.history data1/pg_wal/00000002.history");
    DO(C, FOLLOW, .member = B, .timeline = 2);
    catch_up(C);
    catch_up(A);
    /* The next timeline has all its ancestors. */
    leader = REPL_NOBODY;
    DO(B, STOP);
    DO(A, PROMOTE, .epoch = 3, .timeline = 3);
    assert_int_equal(look(A)->history.count, 2);
    assert_int_equal(db[A].history.ends[0].lsn, call.history.ends[0].lsn);
}

static struct pg_path segment(int m, uint32_t timeline, uint64_t number)
{
    return pg_path("data%d/pg_wal/%08X00000000%08X", m, timeline, (unsigned)number);
}

static bool is_unchanged(const char *path, const struct stat *before)
{
    struct stat now;
    return stat(path, &now) == 0 && now.st_ino == before->st_ino &&
           now.st_mtim.tv_sec == before->st_mtim.tv_sec &&
           now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
}

/* Ends three segments, and returns the number of the second. */
static uint64_t write_segments(int m)
{
    for (int i = 0; i < 3; i++)
        sql(m, "INSERT INTO orders VALUES (1); SELECT pg_switch_wal()");
    return (uint64_t)sql(m, "INSERT INTO orders VALUES (1);"
                            "SELECT div(pg_current_wal_insert_lsn() - '0/0', 1048576) - 2");
}

/* The primary writes a row that reaches nobody, and is replaced. */
static void diverge(int to, uint32_t timeline, const char *last_words)
{
    int from = leader;
    catch_up(to);
    seal(to);
    sql(from, "INSERT INTO orders VALUES (-1)");
    sql(from, last_words);
    leader = REPL_NOBODY;
    DO(from, KILL);
    DO(to, PROMOTE, .epoch = timeline, .timeline = timeline);
    leader = to;
    UNTIL(look(to)->set_up || !*TRY(to, SET_UP));
    sql(to, "CHECKPOINT");
}

static void a_rewind_logs_in_once_and_copies_only_what_recovery_needs(void **state)
{
    struct stat before;
    leader = A;
    DO(C, FOLLOW, .member = A, .timeline = 3);
    uint64_t old = write_segments(A);
    sql(A, "CHECKPOINT");
    uint64_t common = write_segments(A);
    diverge(C, 4, "SELECT 1");
    uint64_t later = write_segments(C);
    assert_int_equal(stat(segment(A, 3, common).s, &before), 0);
    SH("rm %s && cp %s %s", segment(A, 3, old).s, segment(C, 3, old).s, segment(C, 4, 999).s);
    /* pg_rewind would fail on any of these after its first write. */
    SH("cd data2 && mkdir log pg_wal/other && touch log/a pg_wal/other/a && chmod 0 log/a "
       "pg_wal/other/a");
    sql(C, "ALTER SYSTEM SET log_connections = on");
    sql(C, "SELECT pg_reload_conf()");
    UNTIL(sql(C, "SELECT count(*) WHERE current_setting('log_connections') = 'on'"));
    long checkpoint = sql(C, "SELECT checkpoint_lsn - '0/0' FROM pg_control_checkpoint()");
    DO(A, REWIND, .member = C, .timeline = 4);
    if (sql(C, "SHOW server_version") < 14)
        skip(); /* pg_rewind logs in by itself, and copies everything */
    SH("test $(grep -c 'user=gtm_replication database=' state2/postgresql.log) = 1");
    assert_int_equal(sql(C, "SELECT checkpoint_lsn - '0/0' FROM pg_control_checkpoint()"),
                     checkpoint);
    assert_true(is_unchanged(segment(A, 3, common).s, &before));
    assert_false(pg_exists(segment(A, 3, old).s) || pg_exists(segment(A, 4, 999).s));
    /* The segments that the source had completed were copied, and not left to the stream. */
    SH("cmp %s %s", segment(A, 4, later).s, segment(C, 4, later).s);
    SH("grep 'started streaming' state0/postgresql.log | tail -n 1 | grep -q ' at 0/%X00000 '",
       (unsigned)later + 2);
    catch_up(A);
    assert_int_equal(sql(A, STRAYS), 0);
}

/* After a checkpoint of its own, the member does not know where recovery will begin. */
static void a_rewind_copies_older_wal_that_the_member_has_lost(void **state)
{
    uint64_t lost = write_segments(C), damaged = lost - 1;
    sql(C, "CHECKPOINT");
    diverge(A, 5, "CHECKPOINT");
    SH("rm %s && truncate -s 8192 %s", segment(C, 4, lost).s, segment(C, 4, damaged).s);
    /* Timeline 2 was short: its only segment is read from timeline 3, and need not be copied. */
    uint64_t superseded = look(A)->history.ends[1].lsn >> 20;
    SH("rm -f %s && cp %s %s", segment(C, 2, superseded).s, segment(A, 4, lost).s,
       segment(A, 2, superseded).s);
    DO(C, REWIND, .member = A, .timeline = 5);
    assert_false(sql(A, "SHOW server_version") >= 14 && pg_exists(segment(C, 2, superseded).s));
    SH("cmp %s %s", segment(A, 4, lost).s, segment(C, 4, lost).s);
    SH("cmp %s %s", segment(A, 4, damaged).s, segment(C, 4, damaged).s);
    catch_up(C);
    assert_int_equal(sql(C, STRAYS), 0);
}

static const char *keep_ledger(int m, struct repl_ledger_task task)
{
    call.me = task.kind == REPL_LEDGER_OPEN ? m : REPL_NOBODY;
    task.ledger_id = "book";
    task.member = leader;
    task.timeout_ms = 3900;
    return drivers[m]->ledger(drivers[m], &call, &task, &err) ? err.text : "";
}

/* As at a far server, each answer comes in time, but the whole login takes longer than a row may.
 */
static void a_drill_writes_its_rows_through_a_slow_login(void **state)
{
    const bool expected[] = {true, true, false, true, false};
    bool present[sizeof(expected)] = {0};
    assert_string_equal(keep_ledger(A, (struct repl_ledger_task){.kind = REPL_LEDGER_OPEN}), "");
    sql(A, "ALTER ROLE gtm_replication SET synchronous_commit = local");
    sql(A, "ALTER SYSTEM SET post_auth_delay = 2");
    sql(A, "ALTER SYSTEM SET pre_auth_delay = 2");
    sql(A, "SELECT pg_reload_conf()");
    new_agent(C);
    for (size_t n = 0; n < sizeof(expected); n++)
        if (expected[n])
            assert_string_equal(
                keep_ledger(C, (struct repl_ledger_task){.kind = REPL_LEDGER_WRITE, .number = n}),
                "");
    assert_string_equal(keep_ledger(C, (struct repl_ledger_task){.kind = REPL_LEDGER_READ,
                                                                 .number = sizeof(expected),
                                                                 .present = present}),
                        "");
    assert_memory_equal(present, expected, sizeof(expected));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rewind_before_the_checkpoint_of_its_source),
        cmocka_unit_test(history_file_missing_and_no_standby_follows),
        cmocka_unit_test(a_rewind_logs_in_once_and_copies_only_what_recovery_needs),
        cmocka_unit_test(a_rewind_copies_older_wal_that_the_member_has_lost),
        cmocka_unit_test(a_drill_writes_its_rows_through_a_slow_login),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
