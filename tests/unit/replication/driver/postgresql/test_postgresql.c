/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver on real servers. One story: each test begins where the one before has left them.
 */
#include "tests/unit/replication/driver/postgresql/servers.h"

#include "gtm/base/fs_env.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#define ROWS     "SELECT count(*) FROM orders"
#define BULK(mb) "SELECT pg_logical_emit_message(true, 'x', repeat('x', " #mb " << 20))"

static uint64_t free_bytes; /* that the drivers find on their disks; 0 = what is really free */

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int statvfs(const char *path, struct statvfs *ret)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    int rc = fstatvfs(fd, ret);
    close(fd);
    if (rc == 0 && free_bytes)
        ret->f_bavail = free_bytes / ret->f_frsize;
    return rc;
}

static bool unfinished;
#define STEP(name)                 \
    static void name##_body(void); \
    static void name(void **state) \
    {                              \
        if (unfinished)            \
            skip();                \
        unfinished = true;         \
        name##_body();             \
        unfinished = false;        \
    }                              \
    static void name##_body(void)

static struct repl_quorum others(int m)
{
    return (struct repl_quorum){1, 7 & ~repl_bit(m)};
}

static void catch_up(int m)
{
    UNTIL(look(leader)->role == REPL_PRIMARY);
    struct repl_position end = db[leader].position;
    UNTIL(repl_position_compare(look(m)->position, end) >= 0 && db[m].streaming);
    assert_int_equal(db[m].upstream, leader);
}

static void seal(int m)
{
    DO(m, SEAL);
    UNTIL(look(m)->still);
}

STEP(folders_that_are_refused)
{
    assert_int_equal(look(C)->role, REPL_EMPTY);
    SAYS(TRY(C, START_SEALED), "no whole database");
    SH("mkdir data2 && touch data2/letter");
    assert_int_equal(look(C)->role, REPL_UNKNOWN);
    SAYS(TRY(C, REBUILD, .member = A, .timeline = 1), "neither empty nor");
    SH("echo 12 >data2/PG_VERSION");
    look(C);
    SAYS(found[C].error, "PostgreSQL 12");
    SH("cp data0/PG_VERSION data2 && mkdir data2/global && seq 999 >data2/global/pg_control");
    look(C);
    SAYS(found[C].error, "damaged");
    SH("rm data2/letter && rm -r data2");
}

STEP(set_up)
{
    UNTIL(look(A)->role == REPL_PRIMARY);
    assert_true(db[A].writer && db[A].can_rewind && !db[A].set_up && !db[A].quorum_known);
    call.system_id = db[A].system_id;
    assert_int_equal(call.system_id, sql(A, "SELECT system_identifier FROM pg_control_system()"));
    sql(A, "CREATE ROLE hasty; ALTER ROLE hasty SET synchronous_commit = remote_write");
    SH("echo nonsense >>data0/pg_hba.conf");
    SAYS(TRY(A, SET_UP), "pg_hba.conf:");
    assert_false(look(A)->set_up);
    SH("sed -i -e 's,nonsense,host replication old 127.8.0.0/16 md5,'"
       " -e '1i hostnossl replication old 127.9.0.0/16 md5' data0/pg_hba.conf");
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(A, STAMP, .epoch = 1);
    assert_true(look(A)->set_up && look(B)->set_up && db[A].stamped_epoch == 1);
    SAYS(found[A].advice, "fsync is off");
    SAYS(found[A].advice, "for role hasty:");
    SH("echo \"a typing ' error\" >>etc/postgresql.conf");
    new_agent(A);
    assert_true(look(A)->set_up);
    SH("sed -i '$d' etc/postgresql.conf");
    call.password = "an:oth\\er'";
    assert_false(look(A)->set_up);
    DO(A, SET_UP);
    SH("test $(grep -c samehost.scram data0/pg_hba.conf) = 1 && ! grep SCRAM state0/*.log");
    SH("grep -q '^host .* 127.9.0.0/16 scram' state0/hba && ! grep 127.8 state0/hba");
    assert_int_equal(sql(A, "SELECT count(*) FROM gtm.heartbeat"), 0);
    leader = A;
    UNTIL(sql(A, "SELECT count(*) FROM gtm.heartbeat") == 1);
}

STEP(a_standby_is_taken_over)
{
    assert_int_equal(look(B)->upstream, REPL_FOREIGN);
    seal(B);
    DO(B, FOLLOW, .member = A);
    catch_up(B);
    assert_int_equal(
        sql(A, "SELECT count(*) FROM pg_replication_slots WHERE active AND NOT " PG_OWN_SLOT), 1);
    SH("grep -q sslmode=disable data1/" PG_LOCAL_LINK);
    UNTIL(look(A)->followers[B].connected);
    assert_true(!db[A].followers[C].connected && db[A].followers[C].flush_lag_ms > 0);
    SAYS(TRY(A, SEAL), "no standby");
}

STEP(a_new_member_is_copied)
{
    SAYS(TRY(C, REBUILD, .member = A, .timeline = 2), "not the primary of timeline 2");
    SAYS(TRY(C, REBUILD, .member = B, .timeline = 1), "not the primary");
    call.system_id++;
    SAYS(TRY(C, REBUILD, .member = A, .timeline = 1), "system id");
    call.system_id--;
    SAYS(TRY(C, REBUILD, .member = A, .timeline = 1), "no postgresql.conf");
    SH("test ! -e data2 && cp etc/postgresql.conf data0 && echo port=%u >>data0/postgresql.conf",
       spec.members[A].port);
    DO(C, REBUILD, .member = A, .timeline = 1);
    SH("rm data0/postgresql.conf");
    assert_true(percent == 100 && !look(C)->torn);
    DO(C, SET_UP);
    catch_up(C);
}

STEP(debians_configuration_is_found_by_its_data_directory)
{
    struct pg *pg = (struct pg *)drivers[C];
    SH("for n in 1 2 22; do d=debian/%u/c$n; mkdir -p $d; printf"
       " \"\\ndata_directory = '%s/data$n/' # x\\ninclude_dir = 'conf.d'\" >$d/postgresql.conf; "
       "done",
       pg->version, root);
    setenv("PG_CLUSTER_CONF_ROOT", "debian", 1);
    assert_string_equal(pg_debian_folder(pg).s, pg_path("debian/%u/c2", pg->version).s);
    SH("rm -r debian");
}

STEP(saved_programs_of_another_major_version_are_not_used)
{
    struct pg pg = {.data = (char[]){"none"}, .state = (char[]){"old"}, .version = 13};
    struct pg_path program;
    SH("mkdir old && cd old && echo 13 >version &&"
       " printf '#!/bin/sh\\necho \"pg_tool (PostgreSQL) 13.2\"\\n' >pg_tool && chmod +x pg_tool &&"
       " echo '%s/old/postgres \"-D\" \"none\"' >postmaster.opts",
       root);
    assert_true(pg_find_program(&pg, "pg_tool", &program));
    pg.version = 17;
    assert_false(pg_find_program(&pg, "pg_tool", &program));
    SH("echo 17 >old/version");
    assert_false(pg_find_program(&pg, "pg_tool", &program));
    SAYS(pg.err.text, "is of PostgreSQL 13, and the database is of 17");
}

STEP(a_quorum_settles_when_its_voters_hold_all)
{
    seal(C);
    sql(A, "INSERT INTO orders VALUES (1)");
    DO(A, ARM, .quorum = others(A));
    UNTIL(look(A)->settled);
    assert_true(db[A].quorum.acks == 1 && db[A].quorum.voters == others(A).voters);
    DO(C, FOLLOW, .member = A);
    catch_up(C);
    pid_t receiver = process(C, "walreceiver");
    kill(receiver, SIGSTOP);
    sql(A, "INSERT INTO orders VALUES (2)");
    DO(A, ARM, .quorum = {1, repl_bit(C)});
    UNTIL(look(A)->followers[C].flush_lag_ms > 100);
    assert_true(!db[A].settled && db[A].followers[C].flush_lag_bytes);
    kill(receiver, SIGCONT);
    UNTIL(look(A)->settled);
    SH("echo \"synchronous_standby_names = ''\" >>data0/postgresql.auto.conf");
    assert_false(look(A)->quorum_known);
    SH("echo '= =' >>etc/postgresql.conf");
    SAYS(TRY(A, ARM, .quorum = others(A)), "etc/postgresql.conf:");
    SH("sed -i '/= =/d' etc/postgresql.conf");
    DO(A, ARM, .quorum = others(A));
}

STEP(two_standbys_of_one_name)
{
    sql(C, pg_path("ALTER SYSTEM SET primary_conninfo = 'host=%s port=%u user=postgres"
                   " application_name=2_B'",
                   root, spec.members[A].port)
               .s);
    assert_int_equal(look(C)->upstream, REPL_FOREIGN);
    sql(C, "SELECT pg_reload_conf()");
    UNTIL(!look(A)->followers[B].connected);
    SAYS(found[A].error, "2 standbys call themselves 2_b");
    DO(C, FOLLOW, .member = A);
    catch_up(C);
}

STEP(still_means_that_all_is_replayed)
{
    sql(C, "SELECT pg_wal_replay_pause()");
    sql(A, "INSERT INTO orders SELECT generate_series(3, 30000)");
    UNTIL(look(A)->followers[C].flush_lag_bytes == 0);
    uint64_t flushed = db[A].position.lsn;
    seal(C);
    assert_true(db[C].position.lsn >= flushed);
    struct repl_position end = db[C].position;
    /* The beginning of a record that goes on in the next segment. */
    DO(C, KILL);
    sql(A, BULK(2));
    SH("cp data0/pg_wal/00000001%016lX data2/pg_wal", (unsigned long)(end.lsn >> 20));
    DO(C, START_SEALED);
    UNTIL(look(C)->still);
    assert_true(repl_position_compare(db[C].position, end) >= 0);
    assert_int_equal(sql(C, ROWS), 30000);
    sql(C, "ALTER SYSTEM SET restore_command = 'false'");
    assert_true(look(C)->upstream == REPL_FOREIGN && !db[C].still);
    DO(C, FOLLOW, .member = A);
    catch_up(C);
}

STEP(readers_do_not_hold_up_a_seal)
{
    static const char *const conflicts[] = {"BEGIN; LOCK orders; COMMIT", "VACUUM orders"};
    for (int i = 0; i < 2; i++) {
        PGconn *reader = client(C);
        PQclear(PQexec(reader, "BEGIN ISOLATION LEVEL REPEATABLE READ;" ROWS));
        sql(A, "UPDATE orders SET n = n WHERE n = 1");
        sql(A, conflicts[i]);
        UNTIL(sql(C, "SELECT count(*) FROM pg_stat_activity"
                     " WHERE wait_event IN ('relation', 'RecoveryConflictSnapshot')"));
        seal(C);
        PQfinish(reader);
        DO(C, FOLLOW, .member = A);
        catch_up(C);
    }
}

STEP(a_busy_checkpointer_lets_commits_pass)
{
    DO(A, ARM, .quorum = {0});
    assert_true(look(A)->settled);
    pid_t checkpointer = process(A, "checkpointer");
    kill(checkpointer, SIGSTOP);
    DO(A, ARM, .quorum = others(A));
    catch_up(B);
    UNTIL(look(A)->followers[B].flush_lag_bytes == 0);
    assert_true(db[A].quorum_known && !db[A].settled);
    kill(checkpointer, SIGCONT);
    UNTIL(look(A)->settled);
}

STEP(a_frozen_server_is_unknown_and_can_be_killed)
{
    pid_t session =
        (pid_t)sql(A, "SELECT pid FROM pg_stat_activity WHERE application_name = 'gtm agent'"
                      " AND state <> 'disabled' AND query NOT LIKE '%idle_session_timeout%'");
    pid_t postmaster = process(A, NULL);
    assert_true(session > 1 && !kill(session, SIGSTOP));
    assert_int_equal(look(A)->role, REPL_UNKNOWN);
    SAYS(found[A].error, "timed out");
    kill(postmaster, SIGSTOP);
    DO(A, KILL);
    assert_true(look(A)->role == REPL_STOPPED && !db[A].writer && !db[A].clean);
    SH("test ! -e /proc/%d/cwd", session);
}

STEP(starts)
{
    SH("echo %d >data0/postmaster.pid && echo no_such=1 >>etc/postgresql.conf", process(B, NULL));
    DO(A, START_PRIMARY, .quorum = others(A));
    UNTIL(look(A)->role == REPL_STOPPED);
    SAYS(found[A].error, "FATAL: configuration file");
    assert_int_equal(look(B)->role, REPL_STANDBY);
    SH("sed -i /no_such/d etc/postgresql.conf");
    setenv("NOTIFY_SOCKET", pg_path("%s/notify", root).s, 1);
    setenv("T_SECRET", "hush", 1);
    assert_true(gtm_fs_env_add_secret("T_SECRET"));
    DO(A, START_SEALED);
    UNTIL(look(A)->still);
    assert_int_equal(
        sql(A, "SELECT count(*) WHERE current_setting('synchronous_standby_names') = '" PG_DEPOSED
               "'"),
        1);
    sql(A, "COPY (SELECT WHERE false) TO PROGRAM 'test -z \"$NOTIFY_SOCKET$T_SECRET\"'");
    DO(A, STOP);
    assert_true(look(A)->role == REPL_STOPPED && !db[A].clean);
    DO(A, START_PRIMARY, .quorum = others(A));
    UNTIL(look(A)->role == REPL_PRIMARY);
    new_agent(A); /* which leaves a zombie, and a process that lives on */
    pid_t postmaster = process(A, NULL);
    kill(process(A, "walwriter"), SIGSTOP);
    kill(postmaster, SIGKILL);
    UNTIL(look(A)->role == REPL_STOPPED);
    assert_true(db[A].writer);
    DO(A, START_PRIMARY, .quorum = others(A));
    UNTIL(look(A)->settled);
    assert_true(db[A].position.timeline == 1 && db[A].quorum.voters == others(A).voters);
    SAYS(TRY(B, START_PRIMARY), "has followed");
    catch_up(B);
    catch_up(C);
}

STEP(a_stop_does_not_wait_for_a_hanging_standby)
{
    pid_t receiver = process(C, "walreceiver");
    sql(A, "ALTER SYSTEM SET wal_sender_timeout = 0");
    sql(A, "SELECT pg_reload_conf()");
    kill(receiver, SIGSTOP);
    sql(A, BULK(24));
    catch_up(B);
    DO(A, CHECKPOINT);
    uint64_t begun_ms = pg_now_ms();
    DO(A, STOP);
    print_message("stop: %u ms\n", (unsigned)(pg_now_ms() - begun_ms));
    assert_true(look(A)->role == REPL_STOPPED && db[A].clean && !db[A].writer);
    UNTIL(look(B)->position.lsn >= db[A].position.lsn);
    kill(receiver, SIGCONT);
    seal(C); /* in the middle of a record */
    DO(A, START_PRIMARY, .quorum = others(A));
    DO(C, FOLLOW, .member = A);
    catch_up(B);
    catch_up(C);
}

static unsigned lap_ms(void)
{
    static uint64_t last_ms;
    uint64_t before_ms = last_ms;
    last_ms = pg_now_ms();
    return (unsigned)(last_ms - before_ms);
}

static void switch_over(int to, uint32_t timeline, bool follows_first)
{
    int from = leader, third = A + B + C - from - to;
    DO(from, CHECKPOINT);
    leader = REPL_NOBODY;
    lap_ms();
    DO(from, STOP);
    UNTIL(look(to)->position.lsn >= look(from)->position.lsn);
    print_message("ms: stop %u", lap_ms());
    seal(third);
    print_message(", seal %u", lap_ms());
    for (int turn = 0; turn < 2; turn++) {
        if (turn == follows_first)
            DO(to, PROMOTE, .epoch = timeline, .timeline = timeline, .quorum = others(to));
        else
            DO(third, FOLLOW, .member = to);
        print_message(", %s %u", turn == follows_first ? "promote" : "follow", lap_ms());
    }
    UNTIL(look(third) && look(to)->settled);
    print_message(", settle %u\n", lap_ms());
    assert_true(db[to].position.timeline == timeline && db[to].stamped_epoch == timeline);
    leader = to;
    UNTIL(sql(to, "SELECT timeline_id FROM pg_control_checkpoint()") == timeline);
    DO(from, START_SEALED);
    UNTIL(look(from)->still);
    assert_int_equal(
        repl_position_compare(db[from].position, db[to].history.ends[db[to].history.count - 1]), 0);
    DO(from, FOLLOW, .member = to);
    catch_up(from);
    catch_up(third);
}

STEP(switchovers_with_and_without_a_gap)
{
    switch_over(C, 2, true); /* where B's slot is not */
    SAYS(TRY(A, PROMOTE, .timeline = 2), "has heard of timeline 2");
    switch_over(A, 5, false);
    DO(A, PROMOTE, .epoch = 5, .timeline = 5, .quorum = others(A));
    lap_ms();
    for (int i = 0; i < 100; i++)
        look(A);
    print_message("100 looks: %u ms\n", lap_ms());
}

static void hear_of_timeline_6(int m)
{
    uint64_t fork = look(A)->position.lsn;
    SH("cd data%d/pg_wal && (cat 00000005.history && printf '5\\t0/%lX\\tx\\n') >h && mv h "
       "00000006.history",
       m, (unsigned long)fork);
    sql(m, "SELECT pg_reload_conf()");
    UNTIL(shell(pg_path("grep -q 'new target timeline is 6' state%d/postgresql.log", m).s) == 0);
    assert_true(look(m)->newest_timeline == 6 && db[m].position.timeline == 5);
}

STEP(a_failover_past_an_abandoned_timeline)
{
    seal(B);
    sql(A, "UPDATE orders SET n = n WHERE n = 1");
    catch_up(C);
    seal(C);
    DO(B, FOLLOW, .member = C);
    UNTIL(look(B)->position.lsn == db[C].position.lsn);
    seal(B);
    sql(A, "INSERT INTO orders VALUES (-1)");
    UNTIL(look(A)->followers[B].flush_lag_ms > 300); /* a heartbeat is no lost transaction */
    sql(A, "CREATE TABLE items AS SELECT 1");
    hear_of_timeline_6(B);
    hear_of_timeline_6(C);
    DO(A, KILL);
    DO(B, PROMOTE, .epoch = 8, .timeline = 8, .quorum = others(B));
    leader = B;
    assert_true(!look(B)->settled && db[B].history.count == 3);
    DO(C, FOLLOW, .member = B);
    catch_up(C);
    UNTIL(look(B)->settled);
}

STEP(a_rewind_keeps_the_tail)
{
    DO(B, BRAKE);
    DO(A, REWIND, .member = B, .timeline = 8, .fork = db[B].history.ends[2]);
    SH("test ! -s data0/standby.signal");
    UNTIL(look(A) && repl_defect_has(&found[A].defects, REPL_DEFECT_SLOTS_GONE));
    new_agent(A);
    catch_up(A);
    assert_int_equal(sql(A, ROWS), 30000);
    assert_string_equal(found[A].tail.tables, "orders, items");
    assert_int_equal(found[A].tail.transactions, 2);
    assert_int_equal(found[A].tail.missing_bytes, 0);
    SH("ls %s/00000005* >>log && test ! -e data0/postgresql.conf", found[A].tail.folder);
    SH("rm -r state0/tail-*");
    look(A);
    assert_int_equal(found[A].tail.kept_ms, 0);
}

STEP(wal_that_is_gone)
{
    seal(C);
    sql(B, BULK(3));
    catch_up(A);
    sql(B, "ALTER SYSTEM SET max_slot_wal_keep_size = 0");
    sql(B, "ALTER SYSTEM SET wal_keep_size = 0");
    sql(B, "SELECT pg_reload_conf()");
    UNTIL(sql(B, "CHECKPOINT; SHOW wal_keep_size") == 0);
    DO(B, CHECKPOINT);
    sql(B, "ALTER SYSTEM RESET wal_keep_size"); /* the owner's 0 would also cost B its rewind */
    sql(B, "SELECT pg_reload_conf()");
    UNTIL(look(B) && !*TRY(B, SET_UP) && sql(B, "SHOW wal_keep_size") == 1);
    DO(C, FOLLOW, .member = B);
    UNTIL(look(C)->wal_gone);
    SAYS(found[C].error, "no longer has");
}

STEP(a_rebuild_that_is_cut_off)
{
    SH("ln -s /usr data2/pg_tblspc/1");
    SAYS(TRY(C, REBUILD, .member = B, .timeline = 8), "cannot write into /usr");
    SH("rm data2/pg_tblspc/1");
    assert_int_equal(look(C)->role, REPL_STANDBY);
    pid_t checkpointer = process(B, "checkpointer");
    kill(checkpointer, SIGSTOP);
    new_agent(C);
    pid_t agent = fork();
    if (agent == 0)
        _exit(*TRY(C, REBUILD, .member = B, .timeline = 8));
    assert_true(agent > 0);
    UNTIL(sql(B, "SELECT count(*) FROM pg_stat_progress_basebackup"));
    struct pg_path tool = pg_path("grep -aqs 'pg_basebacku[p].-D.%s' /proc/[0-9]*/cmdline", root);
    SH("%s", tool.s);
    kill(agent, SIGKILL);
    UNTIL(shell(tool.s) != 0);
    kill(checkpointer, SIGCONT);
    drivers[C]->ops->close(drivers[C]);
    drivers[C] = repl_postgresql_open(
        &(struct repl_driver_opts){.data = "etc", .state = "state2"}); /* a slip in db.yaml */
    assert_int_equal(look(C)->role, REPL_UNKNOWN);
    SAYS(TRY(C, REBUILD, .member = B, .timeline = 8), "neither empty nor");
    new_agent(C);
    assert_true(!look(C)->torn && db[C].role == REPL_STOPPED);
    SH("test ! -e data2/gtm.work");
    /* Where the disk is too small for both, the old data goes first. */
    SH("echo working >state2/torn && rm -r data2/global data2/PG_VERSION");
    assert_true(look(C)->torn && db[C].role == REPL_EMPTY);
    SAYS(TRY(C, REWIND, .member = B, .timeline = 8), "must be rebuilt");
    cancel = true;
    SAYS(TRY(C, REBUILD, .member = B, .timeline = 8), "broken off");
    cancel = false;
    DO(C, REBUILD, .member = B, .timeline = 8);
    catch_up(C);
    assert_true(!db[C].torn && !found[C].tail.kept_ms && sql(C, ROWS) == 30000);
}

STEP(a_twin_is_not_rewound)
{
    sql(A, "SELECT pg_promote()");
    assert_true(look(A)->role == REPL_PRIMARY && !db[A].quorum_known);
    sql(A, "INSERT INTO orders VALUES (-2)");
    SAYS(TRY(A, REWIND, .member = B, .timeline = 8), "it is a primary");
    assert_int_equal(look(A)->role, REPL_PRIMARY);
    DO(A, KILL);
    seal(C);
    DO(B, STOP);
    DO(C, PROMOTE, .epoch = 9, .timeline = 9, .quorum = others(C));
    leader = C;
    SH("cmp data1/pg_wal/00000002.history data2/pg_wal/00000002.history");
    SAYS(TRY(A, REWIND, .member = C, .timeline = 9), "must be rebuilt");
    assert_true(!look(A)->can_rewind && !db[A].torn);
    assert_string_equal(found[A].tail.tables, "orders");
}

STEP(a_standby_starts_though_it_knows_a_timeline_that_it_has_passed)
{
    SH("cp data2/pg_wal/00000009.history data1/pg_wal");
    DO(B, START_SEALED);
    UNTIL(look(B)->still);
    assert_true(db[B].position.timeline == 8 && db[B].newest_timeline == 9);
    DO(B, REWIND, .member = C, .timeline = 9);
    catch_up(B);
}

/* A segment has 1 MB here, so half of the free space holds two. */
STEP(a_tail_that_does_not_fit_says_how_much_is_missing)
{
    sql(B, "SELECT pg_wal_replay_pause()");
    sql(C, BULK(1)); /* replay may take one more record before it pauses */
    sql(C, BULK(6));
    long end_lsn = sql(C, "SELECT pg_current_wal_flush_lsn() - '0/0'");
    UNTIL(sql(B, "SELECT pg_last_wal_receive_lsn() - '0/0'") >= end_lsn);
    look(B);
    free_bytes = 5 << 20;
    DO(B, KEEP_TAIL, .delay.timeline = 9);
    free_bytes = 0;
    look(B);
    assert_true(found[B].tail.bytes > 5 << 20);
    assert_in_range(found[B].tail.bytes - found[B].tail.missing_bytes, 1 << 20, 2 << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(folders_that_are_refused),
        cmocka_unit_test(set_up),
        cmocka_unit_test(a_standby_is_taken_over),
        cmocka_unit_test(a_new_member_is_copied),
        cmocka_unit_test(debians_configuration_is_found_by_its_data_directory),
        cmocka_unit_test(saved_programs_of_another_major_version_are_not_used),
        cmocka_unit_test(a_quorum_settles_when_its_voters_hold_all),
        cmocka_unit_test(two_standbys_of_one_name),
        cmocka_unit_test(still_means_that_all_is_replayed),
        cmocka_unit_test(readers_do_not_hold_up_a_seal),
        cmocka_unit_test(a_busy_checkpointer_lets_commits_pass),
        cmocka_unit_test(a_frozen_server_is_unknown_and_can_be_killed),
        cmocka_unit_test(starts),
        cmocka_unit_test(a_stop_does_not_wait_for_a_hanging_standby),
        cmocka_unit_test(switchovers_with_and_without_a_gap),
        cmocka_unit_test(a_failover_past_an_abandoned_timeline),
        cmocka_unit_test(a_rewind_keeps_the_tail),
        cmocka_unit_test(wal_that_is_gone),
        cmocka_unit_test(a_rebuild_that_is_cut_off),
        cmocka_unit_test(a_twin_is_not_rewound),
        cmocka_unit_test(a_standby_starts_though_it_knows_a_timeline_that_it_has_passed),
        cmocka_unit_test(a_tail_that_does_not_fit_says_how_much_is_missing),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
