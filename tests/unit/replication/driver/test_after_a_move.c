/* SPDX-License-Identifier: Apache-2.0
 *
 * What keeps members from following a new primary, on real servers. Each test begins where the one
 * before has left them.
 */
#include "tests/unit/replication/driver/servers.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rewind_before_the_checkpoint_of_its_source),
        cmocka_unit_test(history_file_missing_and_no_standby_follows),
    };
    return cmocka_run_group_tests(tests, start_servers, stop_servers);
}
