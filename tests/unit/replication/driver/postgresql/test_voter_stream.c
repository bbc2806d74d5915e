/* SPDX-License-Identifier: Apache-2.0
 *
 * The log voter C streams over TLS from real servers with segments of 1 MB. Each test begins where
 * the one before has left them.
 */
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/voter_int.h"
#include "tests/unit/replication/driver/postgresql/servers.h"

#include <sys/syscall.h>

#define COMMITS 40
#define STREAMS "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl"

static const struct repl_log_restart empty = {UINT64_MAX, false, false};
static const struct repl_log_restart needed = {UINT64_MAX, true, true};
static atomic_uint syncs;
static atomic_bool disk_waits;

/* Takes the place of the C library's. */
int fdatasync(int fd) /* NOLINT(readability-inconsistent-declaration-parameter-name) */
{
    syncs++;
    for (uint64_t since_ms = pg_now_ms(); disk_waits && pg_now_ms() - since_ms < 60000;)
        poll(NULL, 0, 1);
    return (int)syscall(SYS_fdatasync, fd);
}

static void new_voter(void)
{
    static const struct gtm_node_member config = {.holds = GTM_HOLDS_LOG, .max_log_mib = 64};
    drivers[C]->ops->close(drivers[C]);
    drivers[C] =
        repl_log_voter_open(&(struct repl_driver_opts){.data = pg_path("%s/data2", root).s,
                                                       .state = pg_path("%s/state2", root).s,
                                                       .member = &config});
    look(C);
}

static void catch_up(int primary)
{
    struct repl_position end = look(primary)->position;
    UNTIL(repl_position_compare(look(C)->position, end) >= 0);
}

static void fill(int segments)
{
    while (segments--)
        sql(A, "INSERT INTO orders VALUES (0); SELECT pg_switch_wal()");
}

static void one_sync_covers_all_commits_that_arrive_during_the_one_before(void **state)
{
    SH("umask 077; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a"
       " -keyout data0/server.key -out data0/server.crt 2>log");
    sql(A, "ALTER SYSTEM SET ssl = on");
    sql(A, "ALTER SYSTEM SET wal_keep_size = '64MB'");
    sql(A, "SELECT pg_reload_conf()");
    snprintf(spec.members[A].dsn, REPL_DSN_BYTES, "sslmode=require");
    spec.members[C].log = true;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    DO(A, SET_UP);
    DO(B, SET_UP);
    new_voter();
    fill(1);
    sql(A, "INSERT INTO orders VALUES (0)");
    UNTIL(!*TRY(C, REBUILD, .member = A, .timeline = 1, .start = look(A)->position, .log = empty));
    catch_up(A);
    syncs = 0;
    disk_waits = true;
    for (int i = 0; i < COMMITS; i++) {
        sql(A, "INSERT INTO orders VALUES (0)");
        UNTIL(sql(A, STREAMS " AND sent_lsn = pg_current_wal_flush_lsn()"));
    }
    disk_waits = false;
    catch_up(A);
    assert_in_range(syncs, 1, 4); /* 2, unless the server has written something of its own */
}

static void it_can_fence_right_after_it_has_skipped_ahead(void **state)
{
    DO(C, SEAL);
    fill(2);
    struct repl_position start = look(A)->position, before = look(C)->position;
    fill(20);
    SH("cp -a data2 before");
    DO(C, REBUILD, .member = A, .timeline = 1, .start = start, .log = needed);
    DO(C, SEAL);
    assert_true(look(C)->still && !db[C].torn);
    assert_in_range(db[C].log.from_lsn, before.lsn + 1, start.lsn);
    /* As after a crash between the new file and the removal of the old ones. */
    SH("cd data2 && set -- *.wal && truncate -s %zu $1 && shift && rm -f \"$@\" && cp "
       "../before/*.wal .",
       sizeof(struct pg_file_header));
    new_voter();
    assert_true(!db[C].torn && db[C].position.lsn > before.lsn);
    SH("test $(ls data2/*.wal | wc -l) = 1");
    DO(C, FOLLOW, .member = A, .timeline = 1, .start = db[C].position, .fork = db[C].position);
    catch_up(A);
}

static void it_keeps_a_log_that_a_failover_needs(void **state)
{
    DO(C, SEAL);
    struct repl_position end = look(C)->position, first = {1, db[C].log.from_lsn};
    SAYS(TRY(C, REBUILD, .member = A, .timeline = 1, .start = first, .log = needed),
         "while a failover needs it");
    fill(3);
    sql(A, "CHECKPOINT");
    uint64_t lsn = look(A)->position.lsn;
    UNTIL(look(B)->position.lsn >= lsn);
    SH("pg_archivecleanup data0/pg_wal %s", pg_segment_name((struct pg *)drivers[A], 1, lsn).s);
    DO(C, FOLLOW, .member = A, .timeline = 1, .start = end, .fork = end);
    UNTIL(look(C)->wal_gone);
    SAYS(
        TRY(C, REBUILD, .member = A, .timeline = 1, .start = first, .log = {first.lsn, true, true}),
        "no standby could fetch them");
    new_voter();
    assert_true(!db[C].torn && db[C].position.lsn == end.lsn && db[C].log.from_lsn == first.lsn);
    /* Another standby is further, so the log begins at the primary's oldest WAL. */
    DO(C, REBUILD, .member = A, .timeline = 1, .start = first, .log = {lsn, true, true});
    catch_up(A);
    assert_int_equal(db[C].log.from_lsn, lsn >> 20 << 20);
}

/* The page of the fork has only the rest of a record that began earlier. */
static void a_new_log_serves_a_standby_that_has_stopped_at_the_fork(void **state)
{
    DO(C, SEAL);
    uint64_t lsn = sql(A, "SELECT pg_logical_emit_message(false, '', repeat('x', 20000)) - '0/0'");
    UNTIL(look(B)->position.lsn >= lsn);
    DO(B, SEAL);
    UNTIL(look(B)->still);
    struct repl_position fork = db[B].position;
    DO(B, PROMOTE, .epoch = 2, .timeline = 2);
    DO(B, SET_UP);
    DO(C, REBUILD, .member = B, .timeline = 2, .start = fork, .fork = fork, .log = needed);
    assert_false(look(C)->torn);
    catch_up(B);
    DO(C, SEAL);
    DO(A, KEEP, .member = C, .timeline = 2, .start = fork, .stopped = look(C)->position);
    assert_int_equal(((struct pg *)drivers[A])->keeper->end_lsn, db[C].position.lsn);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_sync_covers_all_commits_that_arrive_during_the_one_before),
        cmocka_unit_test(it_can_fence_right_after_it_has_skipped_ahead),
        cmocka_unit_test(it_keeps_a_log_that_a_failover_needs),
        cmocka_unit_test(a_new_log_serves_a_standby_that_has_stopped_at_the_fork),
    };
    signal(SIGPIPE, SIG_IGN); /* as in gtmd */
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
