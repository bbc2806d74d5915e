/* SPDX-License-Identifier: Apache-2.0
 *
 * See mysql_exchange.h. A result is the number of its columns, a packet for each column, an EOF
 * packet, a packet for each row, and another EOF packet.
 */
#include "health/probe/mysql_exchange.h"

#include <errno.h>
#include <mariadb/mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NULL_VALUE         0xfb
#define NAME_FIELD         4 /* of a column's description */
#define LAG_MAX_S          1000000000u
#define ER_IDLE_TOO_LONG   4031 /* of MySQL */
#define ER_LOCKED_IN_MYSQL 3118

enum { ROLE, LAG, READ_ONLY, LIMITS, QUERY, STATEMENTS }; /* in the order of sending */

static bool garbage(struct health_session *s)
{
    return health__session_fail(s, HEALTH_RESULT_GARBAGE, "the answer is not that of MySQL");
}

/* --- statements --- */

static bool is_wanted(const struct health_mysql_exchange *x, const struct health_session *s)
{
    const struct health_database *d = s->spec->database;
    if (x->statement <= LAG)
        return x->statement == ROLE || d->max_lag_ms;
    return d->query && !s->omits_query && (x->statement == QUERY || !x->prepared);
}

/* Sends the next statement that is wanted. Returns false if there is none. The comments make each
 * server skip the other's words, whatever a proxy's greeting claims. */
static bool send_statement(struct health_mysql_exchange *x, struct health_session *s)
{
    unsigned limit_ms = health_database_limit_ms(&s->spec->rules);
    char limits[192];
    const char *const texts[STATEMENTS] = {
        [ROLE] = "SELECT @@global.read_only, @@global.innodb_read_only LIMIT 1",
        [LAG] = "SHOW /*M! ALL SLAVES */ /*!80022 REPLICA */ STATUS",
        [READ_ONLY] = "SET SESSION TRANSACTION READ ONLY",
        [LIMITS] = limits,
        [QUERY] = s->spec->database->query};
    while (x->statement < STATEMENTS && !is_wanted(x, s))
        x->statement++;
    s->reusable = x->statement == STATEMENTS && x->mysql.taken == x->mysql.in.len;
    if (x->statement == STATEMENTS)
        return false;
    /* Without autocommit, the query would see its first snapshot for ever, and block ALTER TABLE.
     */
    if (x->statement == LIMITS)
        snprintf(limits, sizeof(limits),
                 "SET autocommit = 1, lock_wait_timeout = %u /*M! , max_statement_time = %u.%03u */"
                 " /*!50708 , max_execution_time = %u */",
                 (limit_ms + 999) / 1000, limit_ms / 1000, limit_ms % 1000, limit_ms);
    x->prepared |= x->statement == QUERY;
    x->packets = x->lag_column = x->state_column = 0;
    x->columns = x->rows = 0;
    health_mysql_command(&x->mysql, HEALTH_MYSQL_COM_QUERY, texts[x->statement]);
    return true;
}

void health_mysql_ask(struct health_mysql_exchange *x, struct health_session *s)
{
    s->asked = true;
    x->statement = ROLE;
    send_statement(x, s);
}

/* --- results --- */

/* Takes a length-encoded integer from the packet. */
static bool take_number(struct health_mysql_packet *p, uint64_t *ret)
{
    if (p->len == 0)
        return false;
    size_t more = p->data[0] == 0xfc ? 2 : p->data[0] == 0xfd ? 3 : p->data[0] == 0xfe ? 8 : 0;
    if (p->len <= more)
        return false;
    *ret = more ? 0 : p->data[0];
    for (size_t i = more; i > 0; i--)
        *ret = *ret << 8 | p->data[i];
    *p = (struct health_mysql_packet){p->data + 1 + more, p->len - 1 - more};
    return true;
}

/* Finds the field with this index, from 0. Its data is NULL for SQL's NULL. */
static bool find_field(struct health_mysql_packet p, unsigned index,
                       struct health_mysql_packet *ret)
{
    for (unsigned i = 0; i <= index; i++) {
        bool is_null = p.len > 0 && p.data[0] == NULL_VALUE;
        uint64_t len = 0;
        if (!take_number(&p, &len) || (!is_null && len > p.len))
            return false;
        *ret = (struct health_mysql_packet){is_null ? NULL : p.data, is_null ? 0 : (size_t)len};
        p = (struct health_mysql_packet){p.data + ret->len, p.len - ret->len};
    }
    return true;
}

static bool field_is(struct health_mysql_packet p, unsigned index, const char *text)
{
    struct health_mysql_packet field;
    return find_field(p, index, &field) && field.data && field.len == strlen(text) &&
           memcmp(field.data, text, field.len) == 0;
}

/* A replica has a row for each of its sources, and the worst counts. It is a standby even if its
 * owner has left it writable. */
static void read_lag(const struct health_mysql_exchange *x, struct health_facts *facts,
                     struct health_mysql_packet seconds)
{
    char digits[16] = "";
    if (seconds.data)
        snprintf(digits, sizeof(digits), "%.*s", (int)seconds.len, seconds.data);
    uint64_t lag_s = strtoull(digits, NULL, 10);
    int64_t lag_ms = (int64_t)(lag_s < LAG_MAX_S ? lag_s : LAG_MAX_S) * 1000;
    facts->streams =
        seconds.data && (x->rows == 0 || facts->role == GTM_MONITOR_PRIMARY || facts->streams);
    facts->role = GTM_MONITOR_STANDBY;
    facts->stated_lag_ms = lag_ms > facts->stated_lag_ms ? lag_ms : facts->stated_lag_ms;
}

static bool read_row(const struct health_mysql_exchange *x, struct health_session *s,
                     struct health_mysql_packet row)
{
    struct health_mysql_packet value = {0};
    if (!find_field(row, x->lag_column, &value))
        return garbage(s);
    if (x->statement == ROLE) { /* from MariaDB 12 on, read_only is a word */
        bool writable = (field_is(row, 0, "0") || field_is(row, 0, "OFF")) &&
                        (field_is(row, 1, "0") || field_is(row, 1, "OFF"));
        s->facts.role = writable ? GTM_MONITOR_PRIMARY : GTM_MONITOR_STANDBY;
        s->facts.states_lag = true;
    } else if (x->statement == LAG) {
        /* Of two servers that follow each other, the writer must outlive the other. */
        if (s->facts.role == GTM_MONITOR_PRIMARY && field_is(row, x->state_column, "Connecting"))
            return true;
        read_lag(x, &s->facts, x->lag_column ? value : (struct health_mysql_packet){0});
    } else if (x->statement == QUERY && x->rows == 0 && value.data) {
        health_facts_value(&s->facts, s->spec->database, (const char *)value.data, value.len);
    }
    return true;
}

static bool read_error(const struct health_mysql_exchange *x, struct health_session *s,
                       struct health_mysql_packet p)
{
    struct health_mysql_error error;
    health_mysql_read_error(p, &error);
    if (error.code == ER_SERVER_SHUTDOWN || error.code == ER_CONNECTION_KILLED ||
        error.code == ER_IDLE_TOO_LONG)
        return health__session_fail(s, HEALTH_RESULT_RESET, "%s", error.text);
    s->reusable = x->mysql.taken == x->mysql.in.len;
    if (x->statement == LAG && error.code == ER_SPECIFIC_ACCESS_DENIED_ERROR)
        return health__session_fail(s, HEALTH_RESULT_LOCAL,
                                    "not checked: the user may not see the lag: grant it "
                                    "REPLICATION CLIENT, or in MariaDB REPLICA MONITOR");
    return health__session_fail(s, HEALTH_RESULT_ANSWER, "%s%s",
                                x->statement == QUERY ? "the query failed: " : "", error.text);
}

static bool end_statement(struct health_mysql_exchange *x, struct health_session *s)
{
    if (!s->facts.role)
        return health__session_fail(s, HEALTH_RESULT_GARBAGE, "the server does not say its role");
    x->statement++;
    return send_statement(x, s);
}

/* Returns false when the probe is over. */
static bool read_packet(struct health_mysql_exchange *x, struct health_session *s,
                        struct health_mysql_packet p)
{
    unsigned index = x->packets++;
    if (p.len == 0 || (index == 0 && p.data[0] == NULL_VALUE)) /* that would ask for a file */
        return garbage(s);
    if (p.data[0] == HEALTH_MYSQL_ERR)
        return read_error(x, s, p);
    if (index == 0 && p.data[0] == HEALTH_MYSQL_OK)
        return end_statement(x, s);
    if (index == 0)
        return take_number(&p, &x->columns) || garbage(s);
    if (x->statement == LAG && index <= x->columns &&
        (field_is(p, NAME_FIELD, "Seconds_Behind_Source") ||
         field_is(p, NAME_FIELD, "Seconds_Behind_Master")))
        x->lag_column = index - 1;
    if (x->statement == LAG && index <= x->columns &&
        (field_is(p, NAME_FIELD, "Replica_IO_Running") ||
         field_is(p, NAME_FIELD, "Slave_IO_Running")))
        x->state_column = index - 1;
    if (index - 1 <= x->columns)
        return true;
    if (p.data[0] == HEALTH_MYSQL_EOF && p.len < 9)
        return end_statement(x, s);
    bool more = read_row(x, s, p);
    x->rows++;
    return more;
}

/* --- the login --- */

/* The login that follows is meant to be rejected, and cannot change the outcome. */
static void distrust(struct health_mysql_exchange *x, struct health_session *s,
                     enum health_result result, const char *text)
{
    health__session_fail(s, result, "%s", text);
    x->mysql.user = x->mysql.password = NULL;
}

void health_mysql_secured(struct health_mysql_exchange *x, struct health_session *s)
{
    x->awaits_tls = false;
    if (s->peer.refused)
        distrust(x, s, HEALTH_RESULT_CERTIFICATE,
                 s->peer.text ? s->peer.text : "certificate not accepted");
    health_mysql_respond(&x->mysql);
}

static void on_greeted(struct health_mysql_exchange *x, struct health_session *s)
{
    const struct health_database *d = s->spec->database;
    x->mysql.user = d->user;
    x->mysql.password = d->password;
    x->awaits_tls = x->mysql.uses_tls;
    if (s->spec->tls && !x->awaits_tls)
        distrust(x, s, HEALTH_RESULT_TLS, "the server does not offer TLS");
    if (!x->awaits_tls)
        health_mysql_respond(&x->mysql);
}

static bool is_about_user(unsigned code)
{
    return code == ER_ACCESS_DENIED_ERROR || code == ER_ACCESS_DENIED_NO_PASSWORD_ERROR ||
           code == ER_TOO_MANY_USER_CONNECTIONS || code == ER_USER_LIMIT_REACHED ||
           code == ER_ACCOUNT_HAS_BEEN_LOCKED || code == ER_LOCKED_IN_MYSQL ||
           code == ER_MUST_CHANGE_PASSWORD_LOGIN;
}

/* Returns false when the probe is over. */
static bool log_in(struct health_mysql_exchange *x, struct health_session *s)
{
    struct health_mysql_error error = {.result = HEALTH_RESULT_ANSWER};
    enum health_mysql_step step = health_mysql_login(&x->mysql, &error);
    const char *user = s->spec->database->user;
    if (step == HEALTH_MYSQL_GREETED)
        on_greeted(x, s);
    if (step == HEALTH_MYSQL_GREETED || step == HEALTH_MYSQL_MORE)
        return true;
    if (step == HEALTH_MYSQL_GARBAGE)
        return garbage(s);
    s->logged_in = step == HEALTH_MYSQL_LOGGED_IN;
    if (s->logged_in && x->mysql.user) {
        health_mysql_ask(x, s);
        return true;
    }
    if (!user && step != HEALTH_MYSQL_UNAVAILABLE && (x->mysql.greeted || !s->spec->tls))
        health__session_fail(s, HEALTH_RESULT_OK, "the server takes logins; none was made");
    /* A pass must not pause the checks, or they would only connect meanwhile. */
    s->in_servers_log = s->outcome.result != HEALTH_RESULT_OK;
    s->user_rejected = x->mysql.user && is_about_user(error.code);
    if (s->user_rejected && !health_mysql_knows_plugin(&x->mysql))
        return health__session_fail(s, HEALTH_RESULT_ANSWER,
                                    "the server asks for %s: give the user an account with "
                                    "mysql_native_password or caching_sha2_password",
                                    x->mysql.plugin);
    return health__session_fail(s, error.result, "%s", error.text);
}

bool health_mysql_feed(struct health_mysql_exchange *x, struct health_session *s, const char *data,
                       size_t len)
{
    struct health_mysql_packet p;
    x->mysql.wants_tls = s->spec->trust != NULL;
    x->mysql.database = s->spec->database->name;
    gtm_buf_add(&x->mysql.in, data, len);
    if (x->mysql.in.failed)
        return health__session_errno(s, ENOMEM);
    bool more = s->logged_in || log_in(x, s);
    while (more && s->logged_in && health_mysql_next(&x->mysql, &p))
        more = read_packet(x, s, p);
    return more;
}
