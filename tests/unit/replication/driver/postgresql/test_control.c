/* SPDX-License-Identifier: Apache-2.0
 *
 * The control file of a version that gtm does not know, and of a server that pg_upgrade runs. A
 * real server plays the later version: only its file PG_VERSION says 99.
 */
#include "tests/unit/replication/driver/postgresql/servers.h"

static struct pg *pg_of(int m)
{
    call.me = m;
    ((struct pg *)drivers[m])->call = &call;
    return (struct pg *)drivers[m];
}

/* Puts a pg_controldata "99" first on the PATH, which counts its runs and filters its output. */
static void later_version(int m, const char *filter)
{
    SH("mkdir -p later && rm -f later/runs data%d/postmaster.opts && echo 99 >data%d/PG_VERSION", m,
       m);
    SH("printf '%%s\\n' '#!/bin/sh' 'case $1 in -V|--version) exec echo \"pg_controldata "
       "(PostgreSQL) 99.0\";; esac' 'echo >>%s/later/runs' '%s \"$@\" | %s' "
       ">later/pg_controldata && chmod +x later/pg_controldata",
       root, "$(PATH=${PATH#*:} command -v pg_controldata)", filter);
    const char *path = getenv("PATH");
    if (path && !pg_begins(path, root))
        setenv("PATH", pg_path("%s/later:%s", root, path).s, 1);
    new_agent(m);
}

static void a_server_that_pg_upgrade_runs_is_left_alone(void **state)
{
    const char *words[PG_ARGS_MAX];
    SH("pg_ctl stop -s -D data1 && pg_ctl stop -s -D data0");
    SH("pg_ctl start -s -D data0 -l log -o '-b -p %u -c config_file=%s/etc/postgresql.conf'",
       spec.members[A].port, root);
    leader = A;
    assert_int_equal(look(A)->role, REPL_UNKNOWN);
    SAYS(found[A].error, "pg_upgrade works on");
    assert_int_equal(sql(A, "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ 'gtm'"),
                     0);
    leader = REPL_NOBODY;
    SH("pg_ctl stop -s -D data0");
    UNTIL(look(A)->role == REPL_STOPPED); /* pg_ctl does not wait for the process to exit */
    char options[] = "/usr/bin/postgres \"-p\" \"50432\" \"-b\" \"-c\" \"listen_addresses=\"\n";
    assert_int_equal(pg_parse_options(options, words, PG_ARGS_MAX), 0);
}

static void pg_controldata_says_the_same_as_the_bytes(void **state)
{
    for (int m = A; m <= B; m++) {
        assert_true(pg_read_folder(pg_of(m)));
        struct pg_control known = pg_of(m)->control;
        assert_int_equal(known.state, m == A ? PG_SHUT_DOWN : PG_SHUT_DOWN_IN_RECOVERY);
        later_version(m, "cat");
        assert_true(pg_read_folder(pg_of(m)) && pg_read_folder(pg_of(m)));
        const struct pg_control *asked = &pg_of(m)->control;
        SH("test $(wc -l <later/runs) = 1");
        assert_int_equal(asked->system_id, known.system_id);
        assert_int_equal(asked->state, known.state);
        assert_int_equal(repl_position_compare(asked->checkpoint, known.checkpoint), 0);
        assert_int_equal(asked->redo_lsn, known.redo_lsn);
        assert_int_equal(asked->timeline, known.timeline);
        assert_int_equal(asked->reached_lsn, known.reached_lsn);
        assert_int_equal(asked->segment_bytes, 1 << 20);
        assert_memory_equal(asked->limits, known.limits, sizeof(known.limits));
        assert_true(asked->can_rewind && known.can_rewind);
    }
}

static void a_changed_file_is_read_again(void **state)
{
    SH("cp data0/global/pg_control data1/global/");
    assert_true(pg_read_folder(pg_of(B)));
    assert_int_equal(pg_of(B)->control.state, PG_SHUT_DOWN);
}

static void what_cannot_be_read_is_named_and_never_empty(void **state)
{
    later_version(B, "grep -v REDO");
    assert_true(pg_set_torn(pg_of(B), PG_COPIED));
    assert_int_equal(look(B)->role, REPL_UNKNOWN);
    SAYS(found[B].error, "Latest checkpoint's REDO location");
    later_version(B, "cat");
    /* The system identifier is random, so one byte of it could have the new value already. */
    SH("printf damaged. | dd of=data1/global/pg_control conv=notrunc status=none");
    assert_int_equal(look(B)->role, REPL_UNKNOWN);
    SAYS(found[B].error, "CRC checksum");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_pg_upgrade_runs_is_left_alone),
        cmocka_unit_test(pg_controldata_says_the_same_as_the_bytes),
        cmocka_unit_test(a_changed_file_is_read_again),
        cmocka_unit_test(what_cannot_be_read_is_named_and_never_empty),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
