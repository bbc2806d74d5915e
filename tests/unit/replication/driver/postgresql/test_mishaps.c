/* SPDX-License-Identifier: Apache-2.0
 *
 * What owners and applications do to real servers behind the driver's back. B follows A before
 * each test that needs them.
 */
#include "replication/driver/postgresql/rejoin_int.h"
#include "tests/unit/replication/driver/postgresql/servers.h"

static int follow(void **state)
{
    leader = A;
    UNTIL(look(A)->role == REPL_PRIMARY && look(B)->role == REPL_STANDBY);
    call.system_id = db[A].system_id;
    DO(A, SET_UP);
    DO(B, SET_UP);
    DO(B, FOLLOW, .member = A);
    UNTIL(look(B)->streaming);
    return 0;
}

static void a_limit_is_raised_on_the_primary_alone(void **state)
{
    SH("printf 'max_connections=120\\nmax_worker_processes=9\\nmax_wal_senders=11\\n"
       "max_prepared_transactions=2\\nmax_locks_per_transaction=65\\n' >>etc/postgresql.conf");
    DO(A, STOP);
    DO(A, START_PRIMARY);
    UNTIL(look(A)->role == REPL_PRIMARY);
    sql(A, "INSERT INTO orders VALUES (1)");
    UNTIL(look(A)->followers[B].connected && !db[A].followers[B].flush_lag_bytes);
    UNTIL(look(B) && strstr(found[B].error, "paused"));
    SAYS(found[B].error, "max_connections = 120");
    TRY(B, SEAL);
    UNTIL(look(B)->role == REPL_STOPPED);
    DO(B, START_SEALED);
    UNTIL(look(B)->still);
    assert_int_equal(sql(B, "SELECT count(*) FROM orders"), 1);
    SAYS(found[B].advice, "max_connections=120");
    SH("echo max_connections=130 >>data1/postgresql.conf");
    DO(B, STOP);
    DO(B, START_SEALED);
    UNTIL(look(B)->still);
    assert_int_equal(sql(B, "SHOW max_connections"), 130);
}

static void a_name_gets_a_new_address(void **state)
{
    snprintf(spec.members[C].host, REPL_HOST_BYTES, "localhost");
    DO(A, SET_UP);
    SH("sed -i /" PG_ROLE "/s/127.0.0.1.32/127.0.0.9\\\\/32/ state0/hba data0/pg_hba.conf");
    UNTIL(!look(A)->set_up);
    DO(A, SET_UP);
    assert_true(look(A)->set_up);
    SH("grep -q 127.0.0.1/32.scram data0/pg_hba.conf && ! grep 127.0.0.9 data0/pg_hba.conf");
}

static void a_standby_that_subtransactions_keep_closed_starts_earlier(void **state)
{
    PGconn *writer = client(A);
    PQclear(PQexec(writer, "BEGIN"));
    for (int i = 0; i < 70; i++)
        PQclear(PQexec(writer, "SAVEPOINT s; INSERT INTO orders VALUES (2)"));
    DO(A, CHECKPOINT);
    uint64_t end_lsn = look(A)->position.lsn;
    UNTIL(look(B)->position.lsn >= end_lsn);
    DO(B, STOP);
    PQfinish(writer);
    DO(B, START_SEALED);
    UNTIL(look(B)->closed);
    DO(B, START_SEALED);
    UNTIL(look(B)->still);
    assert_true(look(B)->position.lsn >= end_lsn);
    DO(B, FOLLOW, .member = A, .timeline = 1);
    UNTIL(look(B)->streaming);
}

static void zeros_are_spared_for_a_move_only(void **state)
{
    static const char fills[] = "SELECT current_setting('wal_init_zero')::bool::int";
    assert_int_equal(sql(B, fills), 1);
    DO(B, FOLLOW, .member = A, .timeline = 2);
    UNTIL(!sql(B, fills));
    sql(B, "ALTER SYSTEM SET work_mem = 100"); /* writes the whole file anew */
    new_agent(B);
    UNTIL(look(B)->role == REPL_STANDBY && !db[B].set_up);
    DO(B, SET_UP);
    UNTIL(sql(B, fills) && look(B)->set_up);
    sql(B, "ALTER SYSTEM SET wal_init_zero = off");
    DO(B, FOLLOW, .member = A, .timeline = 2);
    DO(B, SET_UP);
    SH("grep -qx \"wal_init_zero = 'off'\" data1/postgresql.auto.conf");
}

static void no_commit_queues_behind_a_segment_switch_before_a_move(void **state)
{
    sql(A, "SELECT pg_switch_wal()");
    sql(A, "SELECT pg_logical_emit_message(true, '', repeat('x', 600000))");
    uint64_t segment = look(A)->position.lsn >> 20;
    DO(A, CHECKPOINT);
    assert_int_equal(look(A)->position.lsn >> 20, segment);
}

static void a_standby_finds_only_the_stamp_of_its_timeline(void **state)
{
    sql(A, "INSERT INTO gtm.epoch VALUES (-1, 0, 'earlier', now())");
    PGconn *holder = client(A);
    PQclear(PQexec(holder, "BEGIN; LOCK gtm.epoch"));
    sql(A, "INSERT INTO orders VALUES (3)");
    leader = REPL_NOBODY;
    UNTIL(sql(B, "SELECT count(*) FROM orders WHERE n = 3"));
    new_agent(B);
    UNTIL(look(B)->role == REPL_STANDBY);
    SAYS(found[B].error, "gtm.epoch cannot be read");
    /* Sealed, it keeps that lock. Who is still without a stamp may be rebuilt. */
    DO(B, SEAL);
    new_agent(B);
    uint64_t sealed_ms = pg_now_ms();
    while (!look(B)->still)
        assert_true(goes_on(sealed_ms));
    assert_true(pg_now_ms() - sealed_ms >= 3000);
    DO(B, FOLLOW, .member = A);
    PQfinish(holder);
    sql(A, "INSERT INTO orders VALUES (4)");
    UNTIL(sql(B, "SELECT count(*) FROM gtm.epoch"));
    assert_false(look(B)->stamped);
    DO(A, STAMP, .epoch = 1);
    UNTIL(look(B)->stamped);
}

/* pg_ctl returns when the file is gone, which is a moment before the process ends. Here a frozen
 * standby makes that moment last. */
static void a_server_that_has_removed_its_pid_file_is_not_taken_for_a_starting_one(void **state)
{
    pid_t receiver = process(B, "walreceiver"), leaving = process(A, NULL);
    kill(receiver, SIGSTOP);
    SH("pg_ctl stop -s -W -D data0");
    UNTIL(look(A)->role == REPL_STOPPED);
    SH("rm data0/postmaster.pid");
    enum repl_role role = look(A)->role;
    DO(A, START_PRIMARY);
    kill(receiver, SIGCONT);
    assert_int_equal(role, REPL_STOPPED);
    UNTIL(look(A)->role == REPL_PRIMARY);
    assert_int_not_equal(process(A, NULL), leaving);
}

static void a_restored_backup_is_not_started_as_the_primary(void **state)
{
    SH("touch data0/recovery.signal"); /* as a promotion with both signals leaves it */
    DO(A, STAMP, .epoch = 1);
    SH("pg_basebackup -h %s -p %u -U postgres -c fast -N -D backup", root, spec.members[A].port);
    DO(A, STOP);
    DO(A, START_PRIMARY);
    UNTIL(look(A)->role == REPL_PRIMARY);
    SH("pg_ctl stop -s -D data0 && touch data0/recovery.signal");
    SAYS(TRY(A, START_PRIMARY), "restored from a backup");
    SH("rm data0/recovery.signal && mv data0 lost && mv backup data0");
    SAYS(TRY(A, START_PRIMARY), "restored from a backup");
    DO(A, KILL);
    SAYS(TRY(A, START_SEALED), "restored from a backup");
    SH("rm data0/gtm.restored data0/standby.signal"); /* the failover came first */
    DO(A, KILL);
    SAYS(TRY(A, START_SEALED), "restored from a backup");
    SH("rm data0/gtm.restored"); /* a new standby */
    DO(A, START_SEALED);
    UNTIL(look(A)->still);
}

static void a_restore_command_that_is_too_long_is_never_run_in_part(void **state)
{
    struct pg *pg = (struct pg *)drivers[C];
    char settings[PG_VALUE_BYTES];
    snprintf(settings, sizeof(settings), "restore_command = 'cp /%01100d %%p'\n", 0);
    assert_true(pg_write(pg, pg_in_state(pg, "postgresql.auto.conf.original").s, settings));
    assert_string_equal(pg_restore_command(pg).s, "");
    assert_true(pg_learn_restore_command(pg, "restore_command = 'cp /old/%f %p'\n"));
    assert_string_equal(pg_restore_command(pg).s, "cp /old/%f %p");
    assert_true(pg_learn_restore_command(pg, settings));
    assert_string_equal(pg_restore_command(pg).s, "");
}

static void a_failure_to_read_the_logins_keeps_its_code(void **state)
{
    struct gtm_buf out = {0};
    call.me = C;
    assert_int_equal(drivers[C]->logins(drivers[C], &call, "{}", &out, &err), GTM_ESTATE);
    SAYS(err.text, "takes no connections");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restore_command_that_is_too_long_is_never_run_in_part),
        cmocka_unit_test(a_failure_to_read_the_logins_keeps_its_code),
        cmocka_unit_test_setup(a_limit_is_raised_on_the_primary_alone, follow),
        cmocka_unit_test_setup(a_name_gets_a_new_address, follow),
        cmocka_unit_test_setup(a_standby_that_subtransactions_keep_closed_starts_earlier, follow),
        cmocka_unit_test_setup(zeros_are_spared_for_a_move_only, follow),
        cmocka_unit_test_setup(no_commit_queues_behind_a_segment_switch_before_a_move, follow),
        cmocka_unit_test_setup(a_standby_finds_only_the_stamp_of_its_timeline, follow),
        cmocka_unit_test_setup(
            a_server_that_has_removed_its_pid_file_is_not_taken_for_a_starting_one, follow),
        cmocka_unit_test_setup(a_restored_backup_is_not_started_as_the_primary, follow),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
