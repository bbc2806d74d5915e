/* SPDX-License-Identifier: Apache-2.0
 *
 * libpq, with every wait bounded on this side: a frozen server enforces no time-out.
 */
#include "replication/driver/postgresql/fallback_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Whatever is set for the role or the database. */
#define OPTIONS COMMON_OPTIONS " -c synchronous_commit=local"
#define COMMON_OPTIONS                                                     \
    "-c search_path=pg_catalog,pg_temp -c role=none"                       \
    " -c lock_timeout=500 -c default_transaction_read_only=off -c jit=off" \
    " -c default_transaction_isolation=read\\ committed -c standard_conforming_strings=on"
#define SUPERUSER_OPTIONS                                                                      \
    " -c log_statement=none -c log_min_error_statement=panic -c log_min_duration_statement=-1" \
    " -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0 -c log_duration=off"      \
    " -c log_replication_commands=off"

#define NO_TIMEOUTS     " -c statement_timeout=0 -c idle_in_transaction_session_timeout=0"
#define LOCKED_MS       5000u /* for so long, a lock that was met is expected again */
#define SECRET_BYTES    1024
#define LOGIN_STEPS_MAX 32u /* one with TLS and SCRAM has about twelve */

const char *pg_no_timeouts(unsigned version)
{
    return version >= 17   ? NO_TIMEOUTS " -c idle_session_timeout=0 -c transaction_timeout=0"
           : version >= 14 ? NO_TIMEOUTS " -c idle_session_timeout=0"
                           : NO_TIMEOUTS;
}

static bool is_passed_on(const char *key)
{
    return (pg_begins(key, "ssl") && !pg_same(key, "sslpassword")) ||
           pg_begins(key, "keepalives") || pg_same(key, "channel_binding") ||
           pg_same(key, "gssencmode") || pg_same(key, "hostaddr");
}

static bool await_socket(struct pg *pg, PGconn *conn, short events)
{
    struct pollfd fd = {.fd = PQsocket(conn), .events = events};
    while (pg_may_wait(pg, "an answer of PostgreSQL"))
        if (poll(&fd, 1, 20) > 0)
            return true;
    return false;
}

static bool fail_connection(struct pg *pg, PGconn *conn)
{
    return pg_fail(pg, GTM_EUNREACHABLE, "%s", conn ? PQerrorMessage(conn) : "out of memory");
}

void pg_ignore_notice(void *ctx, const char *text)
{
    (void)ctx, (void)text;
}

/* libpq gives no code for a login that failed. One that starts or stops asks for no password. */
static bool is_denial(const PGconn *conn)
{
    const char *text = PQerrorMessage(conn);
    return PQconnectionNeedsPassword(conn) || PQconnectionUsedPassword(conn) ||
           strstr(text, "pg_hba.conf") || strstr(text, "role \"") ||
           strstr(text, "permission denied");
}

/* The owner's options are for the server's libpq, which may be newer than the agent's. */
static void drop_unknown_options(struct gtm_buf *conninfo)
{
    PQconninfoOption *known = conninfo->failed ? NULL : PQconninfoParse(conninfo->data, NULL);
    struct gtm_buf kept = {.failed = conninfo->failed};
    struct pg_option one;
    if (known) {
        PQconninfoFree(known);
        return;
    }
    for (const char *at = conninfo->data; at && pg_option_next(&at, &one);) {
        known = PQconninfoParse(pg_path("%s=''", one.key).s, NULL);
        if (known || !pg_option_is_kept(one.key))
            pg_option_add(&kept, one.key, one.value);
        PQconninfoFree(known);
    }
    gtm_buf_fini(conninfo);
    *conninfo = kept;
}

PGconn *pg_open(struct pg *pg, struct gtm_buf *conninfo)
{
    gtm_buf_adds(conninfo, " target_session_attrs=any client_encoding=UTF8");
    drop_unknown_options(conninfo);
    PGconn *conn = conninfo->failed ? NULL : PQconnectStart(conninfo->data);
    gtm_buf_fini(conninfo);
    PQsetNoticeProcessor(conn, pg_ignore_notice, NULL);
    PostgresPollingStatusType step =
        PQstatus(conn) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
    for (unsigned steps = 0; step != PGRES_POLLING_OK; steps++) {
        if (!(step == PGRES_POLLING_FAILED
                  ? fail_connection(pg, conn)
                  : await_socket(pg, conn, step == PGRES_POLLING_READING ? POLLIN : POLLOUT))) {
            pg->denied = step == PGRES_POLLING_FAILED && is_denial(conn);
            PQfinish(conn);
            return NULL;
        }
        step = PQconnectPoll(conn);
        if (pg->step_ms && steps < LOGIN_STEPS_MAX)
            pg_set_timeout(pg, pg->step_ms);
    }
    PQsetnonblocking(conn, 1);
    return conn;
}

/* Returns the session, or ends it if that fails. */
static PGconn *run_set_up_sql(struct pg *pg, PGconn *conn, const char *sql)
{
    if (pg_drop_result(pg_query(pg, conn, sql, NULL)))
        return conn;
    PQfinish(conn);
    return NULL;
}

/* A session in which none of the owner's time-outs count. A server refuses a login with a setting
 * that it does not know, so those of a later version than expected are set afterwards. */
static PGconn *open_session(struct pg *pg, struct gtm_buf *conninfo, const char *options)
{
    pg_option_add(conninfo, "options",
                  pg_path("%s" PG_KEEPALIVES "%s", options, pg_no_timeouts(pg->version)).s);
    PGconn *conn = pg_open(pg, conninfo);
    unsigned version = (unsigned)PQserverVersion(conn) / 10000;
    if (version <= pg->version || version < 14)
        return conn;
    return run_set_up_sql(pg, conn,
                          version >= 17
                              ? "SET transaction_timeout = 0; SET idle_session_timeout = 0"
                              : "SET idle_session_timeout = 0");
}

PGconn *pg_open_session(struct pg *pg, struct gtm_buf *conninfo)
{
    return open_session(pg, conninfo, OPTIONS);
}

static PGconn *connect_member(struct pg *pg, int member, bool replication)
{
    char conninfo[PG_VALUE_BYTES];
    struct gtm_buf buf = {0};
    if (!pg_conninfo(pg, member, PG_AGENT_NAME, conninfo))
        return NULL;
    gtm_buf_addf(&buf, "%s%s", conninfo, replication ? " replication=true" : "");
    return replication ? pg_open(pg, &buf) : pg_open_session(pg, &buf);
}

PGconn *pg_connect_member(struct pg *pg, int member)
{
    return connect_member(pg, member, false);
}

PGconn *pg_connect_sender(struct pg *pg, int member)
{
    return connect_member(pg, member, true);
}

/* The file is read for each login, so that a new password needs no restart. */
static bool add_password(struct pg *pg, const char *path, struct gtm_buf *buf)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read_text(path, SECRET_BYTES, &text, &len, &err))
        return pg_fail(pg, GTM_EDENIED, "its agent cannot read its `password` in %s (%s)", path,
                       err.text);
    text[strcspn(text, "\n")] = '\0';
    pg_option_add(buf, "password", text);
    gtm_free_secret(text, len);
    return true;
}

PGconn *pg_connect_local(struct pg *pg, const char *database, bool replication)
{
    const char *dsn = pg->config ? pg->config->dsn : NULL;
    struct passwd entry, *user = NULL;
    struct gtm_buf buf = {0};
    char buffer[4096];
    if (!pg->other_user)
        getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &user);
    pg_option_add(&buf, "host", pg->pid_file.sockets);
    pg_option_add(&buf, "user",
                  pg->owner.user ? pg->owner.user
                  : user         ? user->pw_name
                                 : "postgres");
    gtm_buf_addf(&buf, " hostaddr='' port=%u", pg->pid_file.port);
    pg_options_add(&buf, dsn ? dsn : "");
    pg_option_add(&buf, "dbname", database);
    pg_option_add(&buf, "application_name", PG_AGENT_NAME);
    gtm_buf_adds(&buf, replication ? " replication=database" : "");
    if (pg->config && pg->config->password && !add_password(pg, pg->config->password, &buf)) {
        gtm_buf_fini(&buf);
        return NULL;
    }
    PGconn *conn = open_session(pg, &buf, COMMON_OPTIONS SUPERUSER_OPTIONS);
    if (!conn)
        pg_note_login_error(pg, pg->err.text);
    /* The agent would take another server's role for that of this one. */
    if (conn && dsn && !pg_signal(pg, PQbackendPID(conn), 0)) {
        PQfinish(conn);
        gtm_error_set(&pg->err, GTM_EINVAL,
                      "the agent's `dsn` leads to a pooler, or to another server than that of %s",
                      pg->data);
        return NULL;
    }
    /* Set after the login, so that pg_settings still shows the server's value as reset_val. */
    return run_set_up_sql(pg, conn, "SET synchronous_commit = local");
}

PGconn *pg_connect_as(struct pg *pg, const char *user, const char *database)
{
    struct gtm_buf buf = {0};
    pg_option_add(&buf, "host", pg->pid_file.sockets);
    pg_option_add(&buf, "user", user);
    pg_option_add(&buf, "dbname", database);
    gtm_buf_addf(&buf, " hostaddr='' options='' port=%u", pg->pid_file.port);
    return pg_open(pg, &buf);
}

PGconn *pg_connect_login(struct pg *pg, const struct repl_member *member,
                         const struct pg_login *login)
{
    const char *host = login->host ? login->host : member->host;
    bool as_client = login->purpose == PG_FOR_LEDGER;
    PQconninfoOption *options = *host ? PQconninfoParse(member->dsn, NULL) : NULL;
    struct gtm_buf buf = {0};
    pg->denied = false;
    if (!options) {
        gtm_error_set(&pg->err, GTM_EPARSE,
                      "the dsn of %s is not understood: write it as \"host=... port=...\"",
                      member->name);
        return NULL;
    }
    pg_option_add(&buf, "host", host);
    gtm_buf_addf(&buf, " hostaddr='' port=%u tcp_user_timeout=10000%s",
                 login->host ? login->port : member->port,
                 login->purpose == PG_FOR_HISTORY ? " replication=database" : "");
    pg_option_add(&buf, "dbname", login->database ? login->database : "postgres");
    pg_option_add(&buf, "user", login->user);
    pg_option_add(&buf, "password", login->password);
    pg_option_add(&buf, "application_name", as_client ? PG_LEDGER_NAME : PG_AGENT_NAME);
    if (as_client)
        pg_option_add(&buf, "options", PG_LEDGER_OPTIONS);
    for (const PQconninfoOption *o = options; o->keyword; o++)
        if (o->val && is_passed_on(o->keyword) && !(login->host && pg_same(o->keyword, "hostaddr")))
            pg_option_add(&buf, o->keyword, o->val);
    PQconninfoFree(options);
    return as_client ? pg_open(pg, &buf) : open_session(pg, &buf, OPTIONS SUPERUSER_OPTIONS);
}

/* A server sends an error before it closes, so one read may not reach the end of the stream. */
bool pg_is_idle_at(PGconn *conn, const char *host, unsigned port)
{
    for (int i = 0; conn && i < 2; i++)
        if (!PQconsumeInput(conn))
            return false;
    return PQtransactionStatus(conn) == PQTRANS_IDLE && pg_same(PQhost(conn), host) &&
           strtoul(PQport(conn), NULL, 10) == port;
}

static bool takes_logins(struct pg *pg)
{
    if (!pg->postmaster || !pg_same(pg->pid_file.status, "ready"))
        return pg_fail(pg, GTM_ESTATE, "the server of %s takes no connections now", pg->data);
    if (!*pg->pid_file.sockets && !(pg->config && pg->config->dsn))
        return pg_fail(
            pg, GTM_ESTATE,
            "the server has no unix socket: set unix_socket_directories, or the agent's `dsn`");
    return true;
}

PGconn *pg_log_in(struct pg *pg, const char *database)
{
    if (!takes_logins(pg))
        return NULL;
    /* initdb calls the superuser as the folder's owner, unless it was told "postgres". */
    for (int tries = 0; tries < (pg->owner.user ? 1 : 2); tries++) {
        PGconn *conn = pg_connect_local(pg, database, false);
        if (conn || pg->err.code == GTM_ETIMEOUT)
            return conn;
        pg->other_user = !pg->other_user;
    }
    gtm_error_wrap(
        &pg->err, "%s",
        strstr(pg->err.text, "too many clients")
            ? "superusers hold the server's reserved connections too; end some of their sessions"
            : "the agent must get in as a superuser, by peer, or by `user` and `password` in its "
              "file");
    return NULL;
}

bool pg_connect(struct pg *pg)
{
    if (PQtransactionStatus(pg->session.conn) == PQTRANS_IDLE)
        return true;
    pg_disconnect(pg);
    pg->session.conn = pg_log_in(pg, "postgres");
    return pg->session.conn != NULL;
}

void pg_disconnect(struct pg *pg)
{
    PQfinish(pg->session.conn);
    PQfinish(pg->session.sender);
    pg->session = (struct pg_session){0};
}

static PGresult *collect_result(struct pg *pg, PGconn *conn, int sent)
{
    PGresult *last = NULL;
    bool ok = sent || fail_connection(pg, conn);
    while (ok) {
        int unsent = PQflush(conn);
        if (unsent < 0) {
            ok = fail_connection(pg, conn);
        } else if (unsent || PQisBusy(conn)) {
            ok = await_socket(pg, conn, unsent ? POLLIN | POLLOUT : POLLIN) &&
                 (PQconsumeInput(conn) || fail_connection(pg, conn));
        } else {
            PGresult *next = PQgetResult(conn);
            if (!next)
                break;
            PQclear(last);
            last = next;
        }
    }
    if (ok && (PQresultStatus(last) == PGRES_TUPLES_OK || PQresultStatus(last) == PGRES_COMMAND_OK))
        return last;
    const char *why = PQresultErrorField(last, PG_DIAG_MESSAGE_PRIMARY); /* without the statement */
    const char *state = PQresultErrorField(last, PG_DIAG_SQLSTATE);
    snprintf(pg->sqlstate, sizeof(pg->sqlstate), "%s", state ? state : "");
    if (conn == pg->session.conn && pg_same(pg->sqlstate, PG_LOCK_TIMEOUT))
        pg->session.locked_ms = pg_now_ms();
    if (ok && why)
        gtm_error_set(&pg->err, GTM_ESTATE, "PostgreSQL says: %s", why);
    else if (ok)
        fail_connection(pg, conn);
    PQclear(last);
    return NULL;
}

PGresult *pg_query(struct pg *pg, PGconn *conn, const char *sql, const char *parameter)
{
    if (!conn)
        return NULL;
    return collect_result(pg, conn,
                          parameter
                              ? PQsendQueryParams(conn, sql, 1, NULL, &parameter, NULL, NULL, 0)
                              : PQsendQuery(conn, sql));
}

PGresult *pg_query_member(struct pg *pg, int member, const char *sql, const char *parameter)
{
    PGconn *conn = pg_connect_member(pg, member);
    PGresult *r = pg_query(pg, conn, sql, parameter);
    PQfinish(conn);
    return r;
}

PGresult *pg_describe(struct pg *pg, PGconn *conn, const char *sql)
{
    if (!pg_drop_result(collect_result(pg, conn, PQsendPrepare(conn, "", sql, 0, NULL))))
        return NULL;
    return collect_result(pg, conn, PQsendDescribePrepared(conn, ""));
}

/* A statement that outlasts the deadline costs the session. While a system catalog is locked, that
 * session works from its caches, and no new one would. So nothing is sent after the deadline, and
 * an inspection that has met a lock does not spend its time on waiting again. */
static bool prepare_session(struct pg *pg)
{
    struct pg_session *session = &pg->session;
    uint64_t now_ms = pg_now_ms();
    if ((now_ms >= pg->deadline_ms && !pg_may_wait(pg, "an answer of PostgreSQL")) ||
        !pg_connect(pg))
        return false;
    bool hurries = session->locked_ms && now_ms - session->locked_ms < LOCKED_MS &&
                   pg->deadline_ms - now_ms <= PG_INSPECT_MS;
    if (hurries == session->short_lock_timeout)
        return true;
    const char *sql = hurries ? "SET lock_timeout = 50" : "RESET lock_timeout";
    if (!pg_drop_result(pg_query(pg, session->conn, sql, NULL)))
        return false;
    session->short_lock_timeout = hurries;
    return true;
}

PGresult *pg_sql(struct pg *pg, const char *sql, const char *parameter)
{
    return prepare_session(pg) ? pg_query(pg, pg->session.conn, sql, parameter) : NULL;
}

PGresult *pg_sql_prepared(struct pg *pg, const char *name, const char *sql, bool *prepared)
{
    if (!prepare_session(pg))
        return NULL;
    PGconn *conn = pg->session.conn;
    if (!*prepared) {
        if (!pg_drop_result(collect_result(pg, conn, PQsendPrepare(conn, name, sql, 0, NULL))))
            return NULL;
        *prepared = true;
    }
    return collect_result(pg, conn, PQsendQueryPrepared(conn, name, 0, NULL, NULL, NULL, 0));
}

bool pg_exec(struct pg *pg, const char *sql)
{
    return pg_drop_result(pg_sql(pg, sql, NULL));
}

bool pg_drop_result(PGresult *result)
{
    bool ok = result != NULL;
    PQclear(result);
    return ok;
}

const char *pg_text(const PGresult *result, int row, const char *column)
{
    int at = PQfnumber(result, column);
    return at >= 0 && row < PQntuples(result) ? PQgetvalue(result, row, at) : "";
}

uint64_t pg_number(const PGresult *result, int row, const char *column)
{
    return strtoull(pg_text(result, row, column), NULL, 10);
}

bool pg_flag(const PGresult *result, int row, const char *column)
{
    return *pg_text(result, row, column) == 't';
}

int pg_find_row(const PGresult *result, const char *column, const char *value)
{
    for (int row = 0; row < PQntuples(result); row++)
        if (pg_same(pg_text(result, row, column), value))
            return row;
    return -1;
}
