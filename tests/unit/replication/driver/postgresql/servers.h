/* SPDX-License-Identifier: Apache-2.0
 *
 * Three PostgreSQL servers on loopback with a driver each, for test_postgresql.c. A runs at first,
 * with its configuration apart as on Debian; B is a standby of the user's making; C has no folder.
 * A process of root becomes user postgres. One thread; what fails, fails the test.
 */
#ifndef GTM_TESTS_UNIT_REPLICATION_DRIVER_SERVERS_H
#define GTM_TESTS_UNIT_REPLICATION_DRIVER_SERVERS_H

#include "replication/driver/postgresql/postgresql_int.h"
#include "tests/support/deadline.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <glob.h>
#include <grp.h>
#include <netinet/in.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { A, B, C, MEMBERS };

static char root[TEST_TEMP_DIR_BYTES];
static struct repl_spec spec = {.name = "orders",
                                .members_count = MEMBERS,
                                .members = {{.name = "pg-a.1"}, {.name = "2_b"}, {.name = "any"}}};
static struct repl_driver *drivers[MEMBERS];
static struct repl_database db[MEMBERS];
static struct repl_findings found[MEMBERS];
static struct gtm_error err;
static atomic_bool cancel;
static atomic_uint percent;
static struct repl_call call = {
    .spec = &spec, .password = "se:c\\r'et", .cancel = &cancel, .percent = &percent};
static int leader = REPL_NOBODY;

static inline int shell(const char *command)
{
    return system(command); /* NOLINT(cert-env33-c): the test's own words */
}
#define SH(...) assert_int_equal(shell(pg_path(__VA_ARGS__).s), 0)

static inline const struct repl_database *look(int m)
{
    call.me = m;
    call.leads = m == leader;
    drivers[m]->ops->inspect(drivers[m], &call, &db[m], &found[m]);
    return &db[m];
}

static inline bool goes_on(uint64_t since_ms)
{
    uint64_t waited_ms = pg_now_ms() - since_ms;
    poll(NULL, 0, waited_ms < 200 ? 2 : 20);
    if (leader >= 0)
        look(leader); /* the heartbeat */
    if (waited_ms < 30000)
        return true;
    for (int m = 0; m < MEMBERS; m++)
        print_error("%d is %s: %s\n", m, repl_role_names[db[m].role], found[m].error);
    shell("tail -n 12 state*/postgresql.log >&2");
    return false;
}
#define UNTIL(condition)                                 \
    for (uint64_t since_ms = pg_now_ms(); !(condition);) \
    assert_in_time(goes_on(since_ms))

static inline const char *attempt(int m, struct repl_action action)
{
    call.me = m;
    return drivers[m]->ops->act(drivers[m], &call, &action, &err) ? err.text : "";
}
#define TRY(m, ...) attempt(m, (struct repl_action){.kind = REPL_DO_##__VA_ARGS__})
#define DO(m, ...)  assert_string_equal(TRY(m, __VA_ARGS__), "")

static inline const char *part_of(const char *text, const char *part)
{
    return strstr(text, part) ? part : text;
}
#define SAYS(text, part) assert_string_equal(part_of(text, part), part)

static inline PGconn *client(int m)
{
    return PQconnectdb(pg_path("host=%s hostaddr='' port=%u user=postgres dbname=postgres", root,
                               spec.members[m].port)
                           .s);
}

/* The first value, as a number. It waits for no voter. */
static inline long sql(int m, const char *text)
{
    PGconn *conn = client(m);
    PQclear(PQexec(conn, "SET synchronous_commit = local; SET gtm.accept_loss = on"));
    PGresult *r = PQexec(conn, text);
    assert_string_equal(PQerrorMessage(conn), "");
    long value = PQntuples(r) ? strtol(PQgetvalue(r, 0, 0), NULL, 10) : 0;
    PQclear(r);
    PQfinish(conn);
    return value;
}

static inline pid_t process(int m, const char *type)
{
    long pid =
        sql(m, type ? pg_path("SELECT pid FROM pg_stat_activity WHERE backend_type = '%s'", type).s
                    : "SELECT pg_read_file('postmaster.pid')");
    assert_true(pid > 1);
    return (pid_t)pid;
}

static inline void new_agent(int m)
{
    if (drivers[m])
        drivers[m]->ops->close(drivers[m]);
    drivers[m] = repl_postgresql_open(&(struct repl_driver_opts){.data = pg_path("data%d", m).s,
                                                                 .state = pg_path("state%d", m).s});
}

/* The socket stays bound, so that nobody else is given the port while its server is down. */
static inline uint16_t reserve_port(void)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    return ntohs(test_bind(fd).sin_port);
}

static inline int start_servers(void **state)
{
    const struct passwd *user = getpwnam("postgres");
    glob_t versions;
    if (geteuid() == 0)
        assert_true(user && !setgroups(0, NULL) && !setgid(user->pw_gid) && !setuid(user->pw_uid));
    prctl(PR_SET_DUMPABLE, 1);        /* for the sanitizers */
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* and it reaps nobody, as in some containers */
    assert_true(!test_temp_dir_make("driver", root) && !chdir(root));
    const char *bin = getenv("GTM_PG_BIN");
    assert_int_equal(
        glob(pg_path("%s/postgres", bin ? bin : "/usr/lib/postgresql/*/bin").s, 0, NULL, &versions),
        0);
    char *newest = versions.gl_pathv[versions.gl_pathc - 1];
    *strrchr(newest, '/') = '\0';
    setenv("PATH", pg_path("%s:/usr/bin:/bin", newest).s, 1);
    setenv("HOME", root, 1);
    globfree(&versions);
    for (int m = 0; m < MEMBERS; m++) {
        snprintf(spec.members[m].host, REPL_HOST_BYTES, "127.0.0.1");
        snprintf(spec.members[m].dsn, REPL_DSN_BYTES, "user=app sslmode=disable");
        spec.members[m].port = reserve_port();
        new_agent(m);
    }
    SH("mkdir state0 state1 state2 etc && initdb -D data0 -U postgres -k -N --no-locale"
       " --wal-segsize=1 --auth-local=trust --auth-host=reject >log");
    SH("printf \"shared_buffers=2MB\\nfsync=off\\nautovacuum=off\\nlog_statement=ddl\\n"
       "max_standby_streaming_delay=-1\\ndynamic_shared_memory_type=mmap\\nlisten_addresses='127.0."
       "0.1'\\n"
       "wal_level=logical\nunix_socket_directories='%s'\\n\" >data0/postgresql.conf",
       root);
    SH("cp -a data0 data1 && touch data1/standby.signal && mv data0/postgresql.conf etc && printf"
       " \"port=%u\\nprimary_conninfo='host=%s port=%u user=postgres'\\nprimary_slot_name=b\\n\""
       " >>data1/postgresql.conf",
       spec.members[B].port, root, spec.members[A].port);
    SH("pg_ctl start -s -D data0 -l state0/postgresql.log -o '-p %u -c "
       "config_file=%s/etc/postgresql.conf'",
       spec.members[A].port, root);
    sql(A, "SELECT pg_create_physical_replication_slot('b'); CREATE TABLE orders (n int)");
    sql(A, "ALTER DATABASE template1 IS_TEMPLATE false");
    sql(A, "DROP DATABASE template1"); /* less to copy */
    SH("pg_ctl start -s -D data1 -l state1/postgresql.log -o '-c restore_command=false'");
    return 0;
}

static inline int stop_servers(void **state)
{
    cancel = false;
    for (int m = 0; m < MEMBERS; m++) {
        /* A killed server would leave its shared memory behind. */
        shell(pg_path("pg_ctl stop -s -m immediate -t 5 -D data%d 2>>log", m).s);
        TRY(m, KILL);
        drivers[m]->ops->close(drivers[m]);
    }
    return test_temp_dir_remove(root);
}

#endif
