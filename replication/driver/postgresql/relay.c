/* SPDX-License-Identifier: Apache-2.0
 *
 * pg_rewind reaches its source through the agent. That saves it a login, and lets the agent take
 * entries out of the source's list of files: pg_rewind has no option for that, and would copy all
 * of pg_wal. All other answers are passed on unchanged.
 *
 * The agent serves one client on an abstract unix socket, and runs its statements in a session of
 * libpq. It speaks only as much of the protocol (version 3.0) as pg_rewind 14 to 18 does: simple
 * queries, and statements with text parameters. Anything else ends the connection, and so the tool.
 *
 * So pg_rewind copies the changed blocks and new files, and the complete WAL segments that the
 * member lacks. It does not read segments that wait to be reused, logs, keys or configuration
 * (rewind.c).
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/rand.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define MESSAGE_BYTES_MAX (16u << 20) /* pg_rewind's longest has 1,000 paths */
#define SEND_BYTES        65536u
#define PARAMETERS_MAX    3
#define WAIT_MS           20

struct session {
    struct pg *pg;
    const struct pg_relay *relay;
    struct pg_tool *tool;
    int fd;
    struct gtm_buf in, out;
    size_t at;                    /* how much of `in` has been taken */
    struct gtm_buf settings;      /* SET commands that go out with the next query */
    struct gtm_buf statements[2]; /* the unnamed one, and the only one with a name */
};

/* Waits a moment. False: the tool has ended, or the rewind is to end. */
static bool await_fd(struct session *t, int fd, short events)
{
    poll(&(struct pollfd){.fd = fd, .events = events}, 1, WAIT_MS);
    if (pg_tool_poll(t->tool, 0))
        return false;
    t->pg->deadline_ms = t->tool->output_ms + t->relay->quiet_ms;
    return pg_may_wait(t->pg, "pg_rewind");
}

static bool may_repeat(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

/* --- from the tool --- */

static bool receive_bytes(struct session *t, size_t bytes)
{
    char chunk[16384];
    gtm_buf_clear(&t->in);
    t->at = 0;
    while (t->in.len < bytes && !t->in.failed) {
        size_t rest = bytes - t->in.len;
        ssize_t len = recv(t->fd, chunk, rest < sizeof(chunk) ? rest : sizeof(chunk), 0);
        if (len > 0)
            gtm_buf_add(&t->in, chunk, (size_t)len);
        else if (!may_repeat(len) || !await_fd(t, t->fd, POLLIN))
            return false;
    }
    return !t->in.failed;
}

/* Beyond the end of the message, these two give 0 and "", and mark it as failed. */
static uint32_t take_number(struct session *t, size_t bytes)
{
    uint32_t number = 0;
    t->in.failed |= bytes > t->in.len - t->at;
    while (!t->in.failed && bytes--)
        number = number << 8 | (unsigned char)t->in.data[t->at++];
    return number;
}

static const char *take_text(struct session *t)
{
    t->in.failed |= t->at == t->in.len || !memchr(t->in.data + t->at, '\0', t->in.len - t->at);
    if (t->in.failed)
        return "";
    const char *text = t->in.data + t->at;
    t->at += strlen(text) + 1;
    return text;
}

static bool receive_body(struct session *t)
{
    uint32_t len = receive_bytes(t, 4) ? take_number(t, 4) : 0;
    return len >= 4 && len <= MESSAGE_BYTES_MAX && receive_bytes(t, len - 4);
}

/* --- to the tool --- */

static void add_number(struct session *t, uint32_t number, size_t bytes)
{
    while (bytes--)
        gtm_buf_addc(&t->out, (char)(number >> 8 * bytes));
}

static void begin_message(struct session *t, char type, size_t len)
{
    gtm_buf_addc(&t->out, type);
    add_number(t, (uint32_t)len + 4, 4);
}

static void add_message(struct session *t, char type, const char *body, size_t len)
{
    begin_message(t, type, len);
    gtm_buf_add(&t->out, body, len);
}

static void add_error(struct session *t, const char *why)
{
    static const char fields[] = "SERROR\0M";
    begin_message(t, 'E', sizeof(fields) - 1 + strlen(why) + 2);
    gtm_buf_add(&t->out, fields, sizeof(fields) - 1);
    gtm_buf_adds(&t->out, why);
    add_number(t, 0, 2);
}

/* pg_rewind knows the columns by their numbers, so they need no names. */
static void add_columns(struct session *t, const PGresult *r)
{
    begin_message(t, 'T', 2 + 19 * (size_t)PQnfields(r));
    add_number(t, (uint32_t)PQnfields(r), 2);
    for (int i = 0; i < PQnfields(r); i++) {
        gtm_buf_add(&t->out, (char[7]){0}, 7); /* name, table and column */
        add_number(t, PQftype(r, i), 4);
        add_number(t, (uint32_t)PQfsize(r, i), 2);
        add_number(t, (uint32_t)PQfmod(r, i), 4);
        add_number(t, (uint32_t)PQfformat(r, i), 2);
    }
}

static void add_row(struct session *t, const PGresult *r, int row)
{
    size_t len = 2;
    for (int i = 0; i < PQnfields(r); i++)
        len += 4 + (size_t)PQgetlength(r, row, i);
    begin_message(t, 'D', len);
    add_number(t, (uint32_t)PQnfields(r), 2);
    for (int i = 0; i < PQnfields(r); i++) {
        add_number(t, PQgetisnull(r, row, i) ? UINT32_MAX : (uint32_t)PQgetlength(r, row, i), 4);
        gtm_buf_add(&t->out, PQgetvalue(r, row, i), (size_t)PQgetlength(r, row, i));
    }
}

static bool flush_output(struct session *t)
{
    if (t->out.failed)
        return false;
    for (size_t sent = 0; sent < t->out.len;) {
        ssize_t len = send(t->fd, t->out.data + sent, t->out.len - sent, MSG_NOSIGNAL);
        if (len > 0)
            sent += (size_t)len;
        else if (!may_repeat(len) || !await_fd(t, t->fd, POLLOUT))
            return false;
    }
    gtm_buf_clear(&t->out);
    return true;
}

static bool send_ready(struct session *t)
{
    add_message(t, 'Z', "I", 1);
    return flush_output(t);
}

/* --- the source --- */

/* The tool gets this as its error, and ends with it. */
static bool send_error(struct session *t, const char *why)
{
    add_error(t, why);
    send_ready(t);
    return false;
}

static bool await_result(struct session *t)
{
    PGconn *conn = t->relay->conn;
    for (int unsent; (unsent = PQflush(conn)) || PQisBusy(conn);) {
        if (unsent >= 0 && !await_fd(t, PQsocket(conn), unsent ? POLLIN | POLLOUT : POLLIN))
            return false;
        if (unsent < 0 || !PQconsumeInput(conn))
            return send_error(t, PQerrorMessage(conn));
    }
    return true;
}

/* The tool deletes what the list does not name. So it is told that an answer is complete only
 * when the source has said so. */
static bool relay_result(struct session *t, const char *sql, int sent)
{
    const struct pg_relay *relay = t->relay;
    bool lists = strstr(sql, "pg_ls_dir("), described = false, complete = false, ok = true;
    if (!sent)
        return send_error(t, PQerrorMessage(relay->conn));
    PQsetSingleRowMode(relay->conn);
    for (PGresult *r; ok && (ok = await_result(t)) && (r = PQgetResult(relay->conn)); PQclear(r)) {
        const char *why = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
        complete = PQresultStatus(r) == PGRES_TUPLES_OK || PQresultStatus(r) == PGRES_COMMAND_OK;
        if (!complete && PQresultStatus(r) != PGRES_SINGLE_TUPLE)
            ok = send_error(t, why ? why : PQresultErrorMessage(r));
        if (ok && PQnfields(r) && !described) {
            add_columns(t, r);
            described = true;
        }
        for (int row = 0; ok && row < PQntuples(r); row++)
            if (!lists || relay->is_visible(t->pg, PQgetvalue(r, row, 0), relay->ctx))
                add_row(t, r, row);
        ok = ok && (t->out.len < SEND_BYTES || flush_output(t));
    }
    if (ok && complete)
        add_message(t, 'C', "", 1);
    return ok && complete;
}

/* The tool begins with up to five SET commands, each of which would take a round trip. */
static bool on_query(struct session *t)
{
    const char *sql = take_text(t);
    gtm_buf_addf(&t->settings, "%s;", sql);
    if (t->in.failed || t->settings.failed)
        return false;
    if (pg_begins(sql, "SET ")) {
        add_message(t, 'C', "SET", sizeof("SET"));
        return send_ready(t);
    }
    bool ok = relay_result(t, sql, PQsendQuery(t->relay->conn, t->settings.data));
    gtm_buf_clear(&t->settings);
    return ok && send_ready(t);
}

static bool on_parse(struct session *t)
{
    struct gtm_buf *statement = &t->statements[*take_text(t) != '\0'];
    if (statement != t->statements && statement->len)
        return false;
    gtm_buf_clear(statement);
    gtm_buf_adds(statement, take_text(t));
    add_message(t, '1', "", 0);
    return !take_number(t, 2) && !t->in.failed && !statement->failed;
}

/* libpq follows each Bind with Describe and Execute, so this answers all three. */
static bool on_bind(struct session *t)
{
    struct gtm_buf copies[PARAMETERS_MAX] = {0};
    const char *values[PARAMETERS_MAX];
    take_text(t);
    const char *sql = t->statements[*take_text(t) != '\0'].data;
    bool ok = !take_number(t, 2) && sql && !t->settings.len;
    uint32_t count = take_number(t, 2);
    ok &= count <= PARAMETERS_MAX;
    for (uint32_t i = 0; ok && i < count; i++) {
        uint32_t len = take_number(t, 4);
        if (len <= t->in.len - t->at) {
            gtm_buf_add(&copies[i], t->in.data + t->at, len);
            t->at += len;
        }
        values[i] = copies[i].data;
        ok = values[i] && !copies[i].failed;
    }
    ok &= take_number(t, 2) == 1;
    int format = (int)take_number(t, 2);
    add_message(t, '2', "", 0);
    ok = ok && !t->in.failed &&
         relay_result(
             t, sql,
             PQsendQueryParams(t->relay->conn, sql, (int)count, NULL, values, NULL, NULL, format));
    for (size_t i = 0; i < PARAMETERS_MAX; i++)
        gtm_buf_fini(&copies[i]);
    return ok;
}

static bool on_message(struct session *t)
{
    uint32_t type = receive_bytes(t, 1) ? take_number(t, 1) : 0;
    if (!type || !receive_body(t))
        return false;
    switch (type) {
    case 'Q':
        return on_query(t);
    case 'P':
        return on_parse(t);
    case 'B':
        return on_bind(t);
    case 'S':
        return send_ready(t);
    default:
        return type == 'D' || type == 'E';
    }
}

/* --- the socket --- */

/* An abstract socket has no mode, so its clients are checked. The agent's own user can read the
 * password anyway. */
static bool accept_tool(struct session *t)
{
    while (await_fd(t, t->relay->fd, POLLIN)) {
        struct ucred peer;
        socklen_t len = sizeof(peer);
        int fd = accept4(t->relay->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0)
            continue;
        if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.uid == geteuid()) {
            t->fd = fd;
            return true;
        }
        close(fd);
    }
    return false;
}

bool pg_relay_open(struct pg_relay *relay)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    uint64_t unique = 0;
    if (gtm_rand_secure(&unique, sizeof(unique)) != 0)
        return false;
    struct pg_path name = pg_path("gtm-rewind-%016" PRIX64 "/.s.PGSQL.5432", unique);
    size_t len = strlen(name.s);
    memcpy(at.sun_path + 1, name.s, len);
    relay->conninfo = pg_path("host=@%.*s port=5432 user=" PG_ROLE " dbname=postgres",
                              (int)strcspn(name.s, "/"), name.s);
    relay->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (relay->fd < 0)
        return false;
    if (bind(relay->fd, (struct sockaddr *)&at,
             (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + len)) == 0 &&
        listen(relay->fd, 8) == 0)
        return true;
    close(relay->fd);
    return false;
}

void pg_relay_serve(struct pg *pg, const struct pg_relay *relay, struct pg_tool *tool)
{
    struct session t = {.pg = pg, .relay = relay, .tool = tool, .fd = -1};
    /* The names of files are bytes, and must not be converted. */
    gtm_buf_adds(&t.settings, "SET client_encoding = SQL_ASCII;");
    if (tool->pid && accept_tool(&t) && receive_body(&t)) {
        add_message(&t, 'R', (char[4]){0}, 4);
        for (bool goes_on = send_ready(&t); goes_on;)
            goes_on = on_message(&t);
    }
    gtm_fs_close(t.fd);
    close(relay->fd);
    gtm_buf_fini(&t.in);
    gtm_buf_fini(&t.out);
    gtm_buf_fini(&t.settings);
    gtm_buf_fini(&t.statements[0]);
    gtm_buf_fini(&t.statements[1]);
}
