/* SPDX-License-Identifier: Apache-2.0
 *
 * The postgresql probe, on libpq's asynchronous interface: log in, ask for role and lag, and run
 * the monitor's query, all statements in one pipeline. Nothing is set for the session and nothing
 * is prepared, so a pooler may stand in between. libpq gets an address, never a name to resolve.
 *
 * A monitor without a user only asks whether the server takes logins, as pg_isready does.
 * The engine's thread. See session.h.
 */
#include "gtm/base/buf.h"
#include "health/probe/connect.h"
#include "health/probe/session.h"
#include "health/probe/trust.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <libpq-fe.h>
#include <linux/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_FILE        "/dev/null/none" /* libpq would look into the home folder for an empty path */
#define WAL_PAGE_BYTES 8192
#define PING_SLACK_MS  3000 /* for an upstream to answer the ping of a standby */
#define AGE_MAX_MS     (INT64_C(1) << 50)

/* Servers that only resemble PostgreSQL may lack the functions of the second statement. */
static const char role_sql[] = "SELECT pg_catalog.pg_is_in_recovery()";
enum {
    STANDBY,
    SYSTEM,
    TIMELINE,
    POSITION,
    OFFERED,
    COMMIT_AGE,
    GRANTED,
    STATUS,
    SILENT,
    PING,
    UPSTREAM,
    COLUMNS
};
/* It must mean the same under every search_path and standard_conforming_strings. */
static const char lag_sql[] =
    "SELECT standby, (SELECT system_identifier FROM pg_catalog.pg_control_system()),"
    " CASE WHEN standby THEN pg_catalog.to_hex(r.received_tli) ELSE pg_catalog.left("
    "pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn()), 8) END,"
    " CASE WHEN standby THEN pg_catalog.pg_last_wal_replay_lsn()"
    " ELSE pg_catalog.pg_current_wal_flush_lsn() END - '0/0',"
    " greatest(r.latest_end_lsn, pg_catalog.pg_last_wal_receive_lsn()) - '0/0',"
    " (extract(epoch FROM now - pg_catalog.pg_last_xact_replay_timestamp()) * 1000)::int8,"
    " pg_catalog.pg_has_role('pg_read_all_stats', 'USAGE'), r.status,"
    " (extract(epoch FROM now - r.last_msg_receipt_time) * 1000)::int8,"
    " (extract(epoch FROM pg_catalog.current_setting('wal_receiver_timeout')::interval)"
    " * 500)::int8,"
    " pg_catalog.regexp_replace(r.sender_host, '^.*:.*$', E'[\\\\&]') || ':' || r.sender_port"
    " FROM pg_catalog.clock_timestamp() now, pg_catalog.pg_is_in_recovery() standby"
    " LEFT JOIN pg_catalog.pg_stat_wal_receiver r ON true";

struct pg_session {
    struct health_session base;
    PGconn *conn;
    bool verified;
    uint64_t bytes_before; /* that the socket had received when this probe asked */
    unsigned results;      /* of this probe's statements, so far */
};

/* --- failures --- */

/* In the verbose form an error of the server reads "FATAL:  28P01: text". Returns the code's place.
 */
static const char *find_sqlstate(const char *message)
{
    for (const char *at = message; (at = strstr(at, ":  ")) != NULL; at++)
        if (strspn(at + 3, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5 &&
            !strncmp(at + 8, ": ", 2))
            return at + 3;
    return NULL;
}

static short fail_with(struct pg_session *pg, enum health_result result, const char *prefix,
                       const char *text)
{
    return health__session_fail(&pg->base, result, "%s%.*s", prefix, (int)strcspn(text, "\n"),
                                text);
}

/* For what libpq itself has to say. */
static short fail_in_client(struct pg_session *pg, enum health_result result)
{
    const struct health_database *d = pg->base.spec->database;
    const char *text = PQerrorMessage(pg->conn), *rest = strstr(text, " failed: ");
    text = rest ? rest + strlen(" failed: ") : text;
    if (strstr(text, "out of memory") || strstr(text, "could not create socket") ||
        (d->cert_file &&
         (strstr(text, d->cert_file) || (d->key_file && strstr(text, d->key_file)))))
        return fail_with(pg, HEALTH_RESULT_LOCAL, "not checked: ", text);
    return fail_with(pg, strstr(text, "closed the connection") ? HEALTH_RESULT_RESET : result, "",
                     text);
}

/* PgBouncer has one code for all its errors, and does not translate them. */
static bool is_pooler_full(const char *state)
{
    return strstr(state, "(max_client_conn)") || strstr(state, "(max_db_client_connections)");
}

static bool is_pooler_unable(const char *state)
{
    static const char *const texts[] = {
        "shutting down", "is disabled",        "(server_login_retry)", "(server down)",
        "no memory",     "query_wait_timeout", "cannot connect",       "resources exhaustion"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (!strncmp(state, "08P01", 5) && strstr(state, texts[i]))
            return true;
    return is_pooler_full(state);
}

static short fail_login(struct pg_session *pg)
{
    struct health_session *s = &pg->base;
    const char *state = find_sqlstate(PQerrorMessage(pg->conn));
    bool wants_password = PQconnectionNeedsPassword(pg->conn);
    /* Classes 5x and XX are the server's own troubles; the others are about this one login. */
    bool denied = state && *state != '5' && *state != 'X' && !is_pooler_unable(state);
    s->in_servers_log = state != NULL || s->phase == HEALTH_PHASE_TLS;
    /* All limits share one code, and the text may be translated, but its LOCATION is not. */
    bool full = state && !strncmp(state, "53300", 5);
    s->user_rejected = full && strstr(state, "InitializeSessionUserId, ");
    s->user_rejected |=
        wants_password ||
        (state && (!strncmp(state, "28", 2) || strstr(state, "authentication failed") ||
                   strstr(state, "(max_user_client_connections)")));
    if (!health_database_asks(s->spec->database) && (denied || wants_password))
        return fail_with(pg, HEALTH_RESULT_OK, "", "the server takes logins; none was made");
    /* policy_reports_full knows only PostgreSQL's own texts, in English. */
    if (state && (full || is_pooler_full(state)) && !strstr(state, "too many c"))
        return fail_with(pg, HEALTH_RESULT_ANSWER, "too many connections: ", state + 7);
    if (state)
        return fail_with(pg, HEALTH_RESULT_ANSWER, "", state + 7);
    if (wants_password)
        return fail_with(pg, HEALTH_RESULT_ANSWER, "", "the server wants a password");
    return fail_in_client(pg,
                          s->phase == HEALTH_PHASE_TLS ? HEALTH_RESULT_TLS : HEALTH_RESULT_GARBAGE);
}

/* --- logging in --- */

static void add_option(struct gtm_buf *info, const char *key, const char *value)
{
    gtm_buf_addf(info, "%s='", key);
    for (; *value; value++) {
        if (*value == '\'' || *value == '\\')
            gtm_buf_addc(info, '\\');
        gtm_buf_addc(info, *value);
    }
    gtm_buf_adds(info, "' ");
}

/* libpq takes each option that it is not given from a variable of the environment. Options that
 * come later in the text replace these. */
static void add_defaults(struct gtm_buf *info)
{
    PQconninfoOption *options = PQconninfoParse("", NULL);
    info->failed |= !options;
    for (const PQconninfoOption *o = options; o && o->keyword; o++)
        if (o->envvar && getenv(o->envvar))
            add_option(info, o->keyword, o->compiled ? o->compiled : "");
    PQconninfoFree(options);
}

static void add_options(struct gtm_buf *info, const struct health_spec *spec)
{
    const struct health_database *d = spec->database;
    const char *port = strrchr(spec->authority, ':');
    int bracket = spec->authority[0] == '[';
    gtm_buf_addf(info, "hostaddr=%.*s port=%s ", (int)(port - spec->authority) - 2 * bracket,
                 spec->authority + bracket, port + 1);
    gtm_buf_adds(info, "application_name=gtm-monitor client_encoding=UTF8 gssencmode=disable "
                       "passfile=" NO_FILE " sslrootcert=" NO_FILE " sslcrl=" NO_FILE
                       " sslpassword=none ");
    /* The certificate is judged here, as that of any other monitor, and not by libpq. */
    add_option(info, "sslmode", spec->tls ? "require" : "prefer");
    add_option(info, "host", spec->tls_sni ? spec->tls_name : "");
    add_option(info, "sslcert", d->cert_file ? d->cert_file : NO_FILE);
    add_option(info, "sslkey", d->key_file ? d->key_file : NO_FILE);
    add_option(info, "user", d->user ? d->user : "gtm");
    add_option(info, "dbname", d->name ? d->name : "postgres");
    add_option(info, "password", d->password ? d->password : "");
}

static void ignore_notice(void *ctx, const char *text)
{
    (void)ctx, (void)text;
}

static short begin(struct pg_session *pg)
{
    struct health_session *s = &pg->base;
    struct gtm_buf info = {0};
    int fd = -1;
    add_defaults(&info);
    add_options(&info, s->spec);
    char *text = gtm_buf_take(&info);
    pg->conn = text ? PQconnectStart(text) : NULL;
    gtm_http_secret_free(text);
    if (!pg->conn)
        return health__session_errno(s, ENOMEM);
    PQsetErrorVerbosity(pg->conn, PQERRORS_VERBOSE);
    PQsetNoticeProcessor(pg->conn, ignore_notice, NULL);
    s->fd = PQsocket(pg->conn);
    if (PQstatus(pg->conn) != CONNECTION_BAD)
        return EV_WRITE;
    /* libpq keeps no errno, which tells a missing route from a lack of descriptors. */
    int os_error = health_connect(s->spec, SOCK_STREAM, &fd);
    if (os_error)
        return health__session_errno(s, os_error);
    close(fd);
    return fail_with(pg, HEALTH_RESULT_LOCAL, "not checked: ", PQerrorMessage(pg->conn));
}

/* libpq returns between the handshake and its first message, so a wrong server learns nothing. */
static bool verify(struct pg_session *pg, SSL *ssl)
{
    struct health_session *s = &pg->base;
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    if (ctx &&
        X509_STORE_CTX_init(ctx, s->spec->trust->store, SSL_get0_peer_certificate(ssl),
                            SSL_get_peer_cert_chain(ssl)) == 1 &&
        X509_STORE_CTX_set_default(ctx, "ssl_server") == 1) {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx),
                                         SSL_CTX_get_security_level(s->spec->trust->ctx));
        pg->verified = health_verify_certificate(ctx, &s->peer) == 1;
    }
    X509_STORE_CTX_free(ctx);
    s->in_servers_log = s->peer.refused;
    if (pg->verified)
        s->phase = HEALTH_PHASE_ANSWER;
    else if (s->peer.refused && s->peer.text)
        fail_with(pg, HEALTH_RESULT_CERTIFICATE, "", s->peer.text);
    else
        health__session_errno(s, ENOMEM);
    return pg->verified;
}

/* Returns 0 when the login has ended, well or not. */
static short log_in(struct pg_session *pg)
{
    struct health_session *s = &pg->base;
    PostgresPollingStatusType polled = PQconnectPoll(pg->conn);
    s->fd = PQsocket(pg->conn); /* a login that fails with TLS is tried again on a new socket */
    if (polled == PGRES_POLLING_FAILED)
        return fail_login(pg);
    SSL *ssl = PQsslStruct(pg->conn, "OpenSSL");
    if (s->spec->tls && !pg->verified && ssl && SSL_is_init_finished(ssl) && !verify(pg, ssl))
        return 0;
    if (polled != PGRES_POLLING_OK)
        return polled == PGRES_POLLING_READING ? EV_READ : EV_WRITE;
    s->logged_in = PQsetnonblocking(pg->conn, 1) == 0 && PQenterPipelineMode(pg->conn) &&
                   (pg->verified || !s->spec->tls);
    if (!s->logged_in)
        fail_in_client(pg, HEALTH_RESULT_GARBAGE);
    return 0;
}

/* --- asking --- */

/* The extended protocol takes one statement only, so the query cannot leave its transaction. */
static bool send_statement(PGconn *conn, const char *sql)
{
    return PQsendQueryParams(conn, sql, 0, NULL, NULL, NULL, NULL, 0) == 1;
}

enum { FACTS_RESULT = 2, QUERY_RESULT };
static bool ask(struct pg_session *pg)
{
    const struct health_database *d = pg->base.spec->database;
    char limit[64];
    snprintf(limit, sizeof(limit), "SET LOCAL statement_timeout = %u",
             health_database_limit_ms(&pg->base.spec->rules));
    pg->results = 0;
    /* Where the default is serializable, a standby would refuse, and a primary might wait. */
    return send_statement(pg->conn, "BEGIN ISOLATION LEVEL READ COMMITTED, READ ONLY") &&
           send_statement(pg->conn, limit) &&
           send_statement(pg->conn, d->max_lag_ms ? lag_sql : role_sql) &&
           (!d->query || pg->base.omits_query || send_statement(pg->conn, d->query)) &&
           send_statement(pg->conn, "ROLLBACK") && PQpipelineSync(pg->conn);
}

static uint64_t number(const PGresult *result, int column, int base)
{
    return strtoull(PQgetvalue(result, 0, column), NULL, base);
}

static int64_t age_ms(const PGresult *result, int column)
{
    long long ms = strtoll(PQgetvalue(result, 0, column), NULL, 10);
    return ms < 0 ? 0 : ms < AGE_MAX_MS ? ms : AGE_MAX_MS;
}

static void read_facts(struct pg_session *pg, const PGresult *r)
{
    struct health_facts *facts = &pg->base.facts;
    const struct health_database *d = pg->base.spec->database;
    if (PQntuples(r) != 1 || PQnfields(r) != (d->max_lag_ms ? COLUMNS : 1)) {
        fail_with(pg, HEALTH_RESULT_GARBAGE, "", "the server does not say its role");
        return;
    }
    facts->role = *PQgetvalue(r, 0, STANDBY) == 't' ? GTM_MONITOR_STANDBY : GTM_MONITOR_PRIMARY;
    if (!d->max_lag_ms)
        return;
    /* Older servers also show the status to a member that does not inherit the privilege. */
    if (facts->role == GTM_MONITOR_STANDBY && *PQgetvalue(r, 0, GRANTED) != 't' &&
        PQgetisnull(r, 0, STATUS))
        health__session_fail(
            &pg->base, HEALTH_RESULT_LOCAL,
            "not checked: the user may not see the lag: GRANT pg_read_all_stats TO %s",
            PQuser(pg->conn));
    if (!PQgetisnull(r, 0, TIMELINE))
        facts->history = number(r, SYSTEM, 10) + number(r, TIMELINE, 16);
    facts->position = number(r, POSITION, 10);
    facts->offered = number(r, OFFERED, 10);
    facts->page_bytes = WAL_PAGE_BYTES;
    facts->has_commit = !PQgetisnull(r, 0, COMMIT_AGE);
    facts->commit_age_ms = age_ms(r, COMMIT_AGE);
    facts->streams = strcmp(PQgetvalue(r, 0, STATUS), "streaming") == 0;
    /* An idle upstream sends nothing until the standby pings it. */
    if (age_ms(r, SILENT) > age_ms(r, PING) + PING_SLACK_MS)
        facts->silent_ms = age_ms(r, SILENT);
    snprintf(facts->upstream, sizeof(facts->upstream), "%s", PQgetvalue(r, 0, UPSTREAM));
}

static void read_error(struct pg_session *pg, const PGresult *result)
{
    const char *text = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    if (!text) {
        fail_in_client(pg, HEALTH_RESULT_RESET);
    } else if (severity && strcmp(severity, "FATAL") == 0) {
        fail_with(pg, HEALTH_RESULT_RESET, "", text);
    } else {
        pg->base.in_servers_log = true;
        fail_with(pg, HEALTH_RESULT_ANSWER, pg->results == QUERY_RESULT ? "the query failed: " : "",
                  text);
    }
}

/* Returns false when the probe is over. */
static bool take_result(struct pg_session *pg, const PGresult *result)
{
    struct health_session *s = &pg->base;
    ExecStatusType status = PQresultStatus(result);
    if (status == PGRES_PIPELINE_SYNC) {
        s->reusable = PQtransactionStatus(pg->conn) == PQTRANS_IDLE;
        if (!s->facts.role)
            fail_with(pg, HEALTH_RESULT_GARBAGE, "", "the server does not say its role");
        return false;
    }
    if (status == PGRES_FATAL_ERROR) {
        read_error(pg, result);
    } else if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK &&
               status != PGRES_PIPELINE_ABORTED) {
        s->in_servers_log = true;
        fail_with(pg, HEALTH_RESULT_ANSWER, "the query failed: it gives ", PQresStatus(status));
        return false;
    } else if (pg->results == FACTS_RESULT) {
        read_facts(pg, result);
    } else if (pg->results == QUERY_RESULT && PQntuples(result) > 0 && PQnfields(result) > 0 &&
               !PQgetisnull(result, 0, 0)) {
        health_facts_value(&s->facts, s->spec->database, PQgetvalue(result, 0, 0),
                           (size_t)PQgetlength(result, 0, 0));
    }
    pg->results++;
    return true;
}

/* OpenSSL may hold the rest of a record, for which no event would come. */
static bool receive(struct pg_session *pg)
{
    do {
        if (!PQconsumeInput(pg->conn))
            return false;
    } while (PQsslInUse(pg->conn) && SSL_pending(PQsslStruct(pg->conn, "OpenSSL")) > 0);
    return true;
}

static short exchange(struct pg_session *pg)
{
    struct health_session *s = &pg->base;
    bool working = s->asked ? receive(pg) : ask(pg);
    int unsent = working ? PQflush(pg->conn) : -1;
    s->asked = true;
    /* One NULL follows the result of each statement; two in a row mean that nothing is to come. */
    for (unsigned nulls = 0; unsent >= 0 && !PQisBusy(pg->conn);) {
        PGresult *result = PQgetResult(pg->conn);
        nulls = result ? 0 : nulls + 1;
        bool more = result ? take_result(pg, result) : nulls < 2;
        PQclear(result);
        if (nulls == 2)
            return fail_in_client(pg, HEALTH_RESULT_RESET);
        if (!more)
            return 0;
    }
    if (unsent < 0 || PQstatus(pg->conn) == CONNECTION_BAD)
        return fail_in_client(pg, HEALTH_RESULT_RESET);
    return unsent ? EV_READ | EV_WRITE : EV_READ;
}

static short pg_step(struct health_session *s)
{
    struct pg_session *pg = (struct pg_session *)s;
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);
    if (!pg->conn)
        return begin(pg);
    /* libpq does not say how much it has read. */
    if (getsockopt(s->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0) {
        if (s->logged_in && !s->asked)
            pg->bytes_before = info.tcpi_bytes_received;
        s->received = (size_t)(info.tcpi_bytes_received - pg->bytes_before);
    }
    if (!s->logged_in) {
        short flags = log_in(pg);
        if (!s->logged_in)
            return flags;
    }
    return exchange(pg);
}

static void pg_close(struct health_session *s)
{
    PQfinish(((struct pg_session *)s)->conn);
}

static void *pg_open_prober(struct health_io *io, const struct health_spec *spec)
{
    static const struct health_protocol protocol = {
        .session_bytes = sizeof(struct pg_session), .step = pg_step, .close = pg_close};
    return health__sessions_open(io, spec, &protocol);
}

const struct health_probe_ops health_probe_postgresql = {.open = pg_open_prober,
                                                         .close = health__sessions_close,
                                                         .start = health__sessions_start,
                                                         .cancel = health__sessions_cancel};
