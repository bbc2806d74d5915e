/* SPDX-License-Identifier: Apache-2.0
 *
 * Keepers and rewinds where the WAL ends in an awkward place or the other side misbehaves, on real
 * servers with segments of 1 MB. Between two tests A is the primary, and B follows it.
 */
#include "replication/driver/postgresql/keeper_int.h"
#include "tests/unit/replication/driver/postgresql/servers.h"

enum { PAGE = PG_WAL_PAGE_BYTES, SEGMENT = 1 << 20, CHECKPOINT_BYTES = 120, SWITCH_BYTES = 24 };

#define KEEPERS \
    "SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE 'gtm keeper %'"

/* Writes WAL until `rest` bytes are left of a page or segment. A short message takes 51 bytes more
 * than its text. */
static const char fill_sql[] =
    "CREATE FUNCTION fill(unit int, rest int) RETURNS void LANGUAGE plpgsql AS $$"
    " DECLARE gap int; BEGIN LOOP"
    "  gap = unit - (pg_current_wal_insert_lsn() - '0/0' + rest) % unit; EXIT WHEN gap = unit;"
    "  PERFORM pg_logical_emit_message(false, '', repeat('x',"
    "   CASE WHEN gap > 1000 THEN gap / 2 WHEN gap > 256 THEN 149 ELSE gap - 51 END));"
    " END LOOP; END$$";

static uint32_t timeline = 1;
static long rows;

static void only_in_long_runs(void)
{
    if (!getenv("GTM_TESTS_LONG"))
        skip();
}

static void set(int m, const char *setting)
{
    sql(m, pg_path("ALTER SYSTEM SET %s", setting).s);
    sql(m, "SELECT pg_reload_conf()");
}

/* It waits for the voters, and writes no heartbeat meanwhile. */
static void commit(int m)
{
    PGconn *conn = client(m);
    assert_true(PQsendQuery(conn, "INSERT INTO orders VALUES (1)"));
    UNTIL(PQconsumeInput(conn) && !PQisBusy(conn));
    PQfinish(conn);
    rows++;
}

static void assert_whole(void)
{
    leader = A;
    struct repl_position end = look(A)->position;
    UNTIL(repl_position_compare(look(B)->position, end) >= 0 && db[B].streaming);
    leader = REPL_NOBODY;
    assert_int_equal(sql(A, "SELECT sum(n) FROM orders"), rows);
    assert_int_equal(sql(B, "SELECT sum(n) FROM orders"), rows);
}

static int start_pair(void **state)
{
    start_servers(state);
    leader = A;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    sql(A, fill_sql);
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(B, FOLLOW, .member = A);
    assert_whole();
    return 0;
}

static void promote(int m, int voter)
{
    timeline++;
    DO(m, PROMOTE, .epoch = timeline, .timeline = timeline, .quorum = {1, repl_bit(voter)});
    sql(m, "CHECKPOINT");
}

/* Afterwards only A's keeper acknowledges B's commits. */
static void hand_over(void)
{
    DO(A, STOP);
    struct repl_position end = look(A)->received;
    DO(A, KEEP, .member = B, .timeline = timeline + 1, .start = end, .fork = end);
    UNTIL(repl_position_compare(look(B)->position, end) == 0);
    promote(B, A);
    commit(B);
}

/* A takes over with what its keeper has, and B is left with a row that needs a rewind. */
static void lose_heir(void)
{
    uint64_t lsn = sql(B, "SELECT pg_current_wal_flush_lsn() - '0/0'");
    UNTIL(((struct pg *)drivers[A])->keeper->end_lsn >= lsn);
    new_agent(A);
    sql(B, "INSERT INTO orders VALUES (-1000)");
    DO(B, KILL);
    DO(A, START_SEALED);
    UNTIL(look(A)->still);
    DO(A, END_KEEPER);
    UNTIL(look(A)->still && !db[A].keeper.holds);
    promote(A, B);
}

static void rewind_heir(void)
{
    DO(B, REWIND, .member = A, .timeline = timeline);
    assert_whole();
}

/* The stop's checkpoint, and later a switch of segments, end so many bytes after a boundary. A
 * second switch ends the timeline, so the next one begins with a segment. The first cannot serve
 * for that: PostgreSQL 15 panics if a transaction's last record is a switch that just fills a
 * segment. */
static void move_at(int unit, int beyond)
{
    sql(A, pg_path("SELECT fill(%d, %d)", unit, CHECKPOINT_BYTES - beyond).s);
    hand_over();
    sql(B, pg_path("SELECT fill(%d, %d), pg_switch_wal(),"
                   " pg_logical_emit_message(false, '', ''), pg_switch_wal()",
                   unit, SWITCH_BYTES - beyond)
               .s);
    lose_heir();
    rewind_heir();
}

static void last_records_that_end_with_their_segment(void **state)
{
    move_at(SEGMENT, 0);
}

static void last_records_at_other_boundaries(void **state)
{
    only_in_long_runs();
    move_at(PAGE, 0);
    move_at(PAGE, 16);
    move_at(SEGMENT, 16);
    move_at(SEGMENT, -8);
}

/* A server that stops waits until each of its streams has confirmed the last checkpoint. */
static void a_keeper_does_not_hold_up_the_stop_of_its_primary(void **state)
{
    only_in_long_runs();
    set(B, "full_page_writes = off"); /* so its timeline begins with another record */
    hand_over();
    set(B, "full_page_writes = on");
    SH("pg_ctl stop -s -t 8 -D data1");
    assert_int_equal(((struct pg *)drivers[A])->keeper->end_lsn, look(B)->received.lsn);
    DO(B, START_PRIMARY, .quorum = {1, repl_bit(A)});
    UNTIL(look(B)->role == REPL_PRIMARY);
    commit(B);
    lose_heir();
    rewind_heir();
}

/* --- the source of a rewind --- */

/* A runs these statements in the middle of pg_rewind's list of files. */
static void while_listing(const char *statements)
{
    if (!sql(A, "SELECT count(*) FROM pg_proc WHERE proname = 'real_ls_dir'"))
        sql(A, "ALTER FUNCTION pg_ls_dir(text, bool, bool) RENAME TO real_ls_dir");
    sql(A, pg_path("CREATE OR REPLACE FUNCTION pg_catalog.pg_ls_dir(text, bool, bool)"
                   " RETURNS SETOF text SECURITY DEFINER LANGUAGE plpgsql AS $$BEGIN"
                   " IF $1 = 'pg_wal/archive_status' THEN %s; END IF;"
                   " RETURN QUERY SELECT real_ls_dir($1, $2, $3); END$$",
                   statements)
               .s);
}

static void a_rewind_outlives_a_lost_session_and_the_owners_time_outs(void **state)
{
    only_in_long_runs();
    hand_over();
    lose_heir();
    while_listing("PERFORM pg_terminate_backend(pg_backend_pid())");
    SAYS(TRY(B, REWIND, .member = A, .timeline = timeline), "could not fetch file list");
    assert_false(look(B)->torn);
    sql(A, "ALTER ROLE gtm_replication SET statement_timeout = 100");
    while_listing("PERFORM pg_sleep(0.3)");
    rewind_heir();
}

/* The segment in which the source writes is not copied, so the stream must still find it. */
static void a_source_writes_and_checkpoints_during_a_rewind(void **state)
{
    only_in_long_runs();
    hand_over();
    lose_heir();
    sql(A, "SELECT pg_switch_wal()");
    while_listing("FOR i IN 1..4 LOOP PERFORM pg_switch_wal(); CHECKPOINT; END LOOP");
    rewind_heir();
}

/* This process's connections to A get no packet any more, and nobody is told. */
static void cut_off(void)
{
    const int ttl = 255; /* which no packet has */
    for (int fd = 0; fd < 256; fd++) {
        struct sockaddr_in peer = {0};
        socklen_t len = sizeof(peer);
        if (getpeername(fd, (struct sockaddr *)&peer, &len) == 0 && peer.sin_family == AF_INET &&
            ntohs(peer.sin_port) == spec.members[A].port)
            assert_int_equal(setsockopt(fd, IPPROTO_IP, IP_MINTTL, &ttl, sizeof(ttl)), 0);
    }
}

/* By then the query has been acknowledged, so the agent has nothing to send again. */
static void *cut_off_the_list(void *ended)
{
    UNTIL(sql(A, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
                 " AND now() - query_start > '0.5 s'"));
    cut_off();
    for (uint64_t end_ms = pg_now_ms() + 20000; !*(atomic_bool *)ended; poll(NULL, 0, 20))
        cancel = pg_now_ms() > end_ms;
    return NULL;
}

/* In these two, the owner's tcp_user_timeout only shortens the wait. By itself it ends no idle
 * connection. */
static void a_rewind_notices_that_its_source_has_vanished(void **state)
{
    pthread_t thread;
    atomic_bool ended = false;
    only_in_long_runs();
    if (sql(A, "SHOW server_version") < 14)
        skip(); /* the connection is pg_rewind's own */
    hand_over();
    lose_heir();
    snprintf(spec.members[A].dsn, REPL_DSN_BYTES, "sslmode=disable tcp_user_timeout=3000");
    while_listing("PERFORM pg_sleep(10)");
    assert_int_equal(pthread_create(&thread, NULL, cut_off_the_list, &ended), 0);
    const char *said = TRY(B, REWIND, .member = A, .timeline = timeline);
    ended = true;
    pthread_join(thread, NULL);
    cancel = false;
    SAYS(said, "could not fetch file list");
    while_listing("NULL");
    rewind_heir();
}

static void a_keeper_that_vanishes_while_it_waits_gives_its_sender_back(void **state)
{
    only_in_long_runs();
    set(A, "tcp_user_timeout = 3000");
    call.keeper_peers = repl_bit(A);
    look(B);
    call.keeper_peers = 0;
    UNTIL(sql(A, KEEPERS " AND now() - backend_start > '1 s'"));
    cut_off();
    long pid = sql(A, "SELECT pid FROM pg_stat_replication WHERE state = 'startup'");
    UNTIL(!sql(A, pg_path("%s AND pid = %ld", KEEPERS, pid).s));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(last_records_that_end_with_their_segment),
        cmocka_unit_test(last_records_at_other_boundaries),
        cmocka_unit_test(a_keeper_does_not_hold_up_the_stop_of_its_primary),
        cmocka_unit_test(a_rewind_outlives_a_lost_session_and_the_owners_time_outs),
        cmocka_unit_test(a_source_writes_and_checkpoints_during_a_rewind),
        cmocka_unit_test(a_rewind_notices_that_its_source_has_vanished),
        cmocka_unit_test(a_keeper_that_vanishes_while_it_waits_gives_its_sender_back),
    };
    return cmocka_run_group_tests(tests, start_pair, stop_servers);
}
