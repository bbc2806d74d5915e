/* SPDX-License-Identifier: Apache-2.0
 *
 * The keeper's connections to other members. Each waits, logged in, until the keeper is to stream
 * from that member, or to send it a stop notice. Each has a thread, because a lost member or
 * resolver must hold up neither another connection nor a seal. See keeper_int.h.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LINGER_MS       3000u  /* outlasts the steps between the claim and the promotion */
#define SILENCE_MS      10000u /* a primary writes its heartbeat four times a second */
#define AGAIN_MS        10u    /* between two tries at first; later a quarter of the time so far */
#define AGAIN_MAX_MS    1000u
#define KEPT_BYTES_MAX  (UINT64_C(1) << 30)
#define BATCH_BYTES_MAX (4u << 20) /* for one sync, while the stream has no pause */
#define ZEROS_BYTES     (256u << 10)
#define WAL_IS_GONE     "58P01" /* the SQLSTATE of a segment that was removed */

/* The messages of the streaming protocol: their lengths, and where their fields are. */
enum { DATA_AT_START = 1, DATA_AT_END = 9, DATA_BYTES = 25, KEEPALIVE_BYTES = 18 };
enum { STATUS_AT_WRITTEN = 1, STATUS_AT_FLUSHED = 9, STATUS_BYTES = 34 };

struct pg_line {
    struct pg_keeper *keeper;
    char member[REPL_NAME_BYTES], conninfo[PG_VALUE_BYTES];
    enum pg_line_kind kind;
    char name[REPL_NAME_BYTES]; /* the stop notice, under the keeper's lock; "" = none */
    uint64_t system_id;
    uint32_t segment_bytes;
    pthread_t thread;
    int wake_fd;
    atomic_bool cancel, tried, ended;
    uint64_t wanted_ms; /* the driver's; all below is the thread's */

    struct repl_call call;
    struct pg pg; /* only for the waits of session.c, and for a log voter's folder */
    PGconn *conn;
    unsigned order, given_up; /* the keeper's job, if it is for this peer; else 0 */
    uint64_t since_ms;        /* since when it has tried in vain */
    struct pg_kept kept;
    struct pg_wal wal;
    uint64_t zeros_lsn; /* the file has zeros from wal.lsn up to there */
};

/* --- the stream --- */

static uint64_t number_at(const char *message, size_t at)
{
    uint64_t number;
    memcpy(&number, message + at, sizeof(number));
    return be64toh(number);
}

static bool read_order(struct pg_line *line)
{
    struct pg_keeper *keeper = line->keeper;
    pthread_mutex_lock(&keeper->lock);
    bool mine = pg_same(keeper->source, line->member) && !atomic_load(&line->cancel);
    unsigned order = mine ? keeper->order : 0;
    line->kept = keeper->kept;
    line->wal = pg_kept_reader(&line->kept, line->segment_bytes, keeper->end_lsn);
    pthread_mutex_unlock(&keeper->lock);
    if (order != line->order)
        line->since_ms = pg_now_ms();
    line->order = order;
    line->zeros_lsn = 0;
    return order != 0;
}

/* The server is to get a copy of the file, so that must fit too. */
bool pg_has_room(int fd, uint64_t bytes)
{
    struct statvfs disk;
    return bytes <= KEPT_BYTES_MAX && fstatvfs(fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize > bytes + PG_SPARE_BYTES;
}

/* Under the lock. This peer does nothing more for this job. `why` may be NULL. Returns false. */
static bool halt(struct pg_line *line, enum pg_halt halt, const char *why)
{
    struct pg_keeper *keeper = line->keeper;
    line->given_up = line->order;
    if (keeper->order == line->order && !keeper->halt) {
        keeper->halt = halt;
        snprintf(keeper->why, sizeof(keeper->why), "%.*s", REPL_TEXT_BYTES - 1, why ? why : "");
    }
    return false;
}

static bool disk_fails(struct pg_line *line)
{
    return halt(line, errno == ENOSPC ? PG_FULL : PG_DISK_FAILED,
                pg_path("its WAL cannot be written (%s): check its disk", strerror(errno)).s);
}

static bool write_wal(struct pg_line *line, const char *message, size_t len)
{
    struct pg_keeper *keeper = line->keeper;
    uint64_t lsn = line->wal.lsn, bytes = lsn - line->kept.start_lsn;
    const char *data = message + DATA_BYTES;
    /* From further back it would only slow the server's stream. */
    bool near =
        keeper->votes || bytes || number_at(message, DATA_AT_END) <= lsn + PG_BEHIND_BYTES_MAX;
    if (keeper->order != line->order || !near || number_at(message, DATA_AT_START) != lsn)
        return halt(line, PG_CANNOT_CONTINUE, NULL);
    if (keeper->votes && lsn + len > keeper->limit_lsn)
        return halt(line, PG_AT_LIMIT, NULL);
    if (!pg_has_room(keeper->fd, keeper->votes ? len : bytes + len))
        return halt(line, PG_FULL, NULL);
    if (!pg_wal_read(&line->wal, data, len))
        return halt(line, PG_CANNOT_CONTINUE, NULL);
    keeper->heard_ms = pg_now_ms();
    errno = ENOSPC; /* for a short write */
    return pwrite(keeper->fd, data, len, (off_t)pg_kept_offset(&line->kept, lsn)) == (ssize_t)len ||
           disk_fails(line);
}

static bool store(struct pg_line *line, const char *message, size_t len)
{
    pthread_mutex_lock(&line->keeper->lock);
    bool ok = write_wal(line, message, len - DATA_BYTES);
    pthread_mutex_unlock(&line->keeper->lock);
    return ok;
}

/* Under the lock, after the acknowledgement, so that no commit waits for the new file. */
static bool roll(struct pg_line *line)
{
    struct pg_keeper *keeper = line->keeper;
    if (!keeper->votes || keeper->end_lsn <= line->kept.fork_lsn ||
        keeper->end_lsn / line->segment_bytes == line->kept.start_lsn / line->segment_bytes)
        return true;
    bool ok = pg_chain_roll(&line->pg, keeper, line->wal.lsn);
    line->kept = keeper->kept;
    line->zeros_lsn = 0;
    return ok || halt(line, PG_DISK_FAILED, line->pg.err.text);
}

/* Under the lock. The sync of a file that has grown also waits for the file system's journal. So
 * small writes go into zeros that are written ahead, as the server's go into its segments. */
static bool sync_wal(struct pg_line *line)
{
    static char zeros[ZEROS_BYTES]; /* not const, which would put them into the program's file */
    struct pg_keeper *keeper = line->keeper;
    uint64_t lsn = line->wal.lsn;
    if (lsn > line->zeros_lsn && lsn - keeper->end_lsn < ZEROS_BYTES / 4 &&
        pwrite(keeper->fd, zeros, ZEROS_BYTES, (off_t)pg_kept_offset(&line->kept, lsn)) ==
            ZEROS_BYTES)
        line->zeros_lsn = lsn + ZEROS_BYTES;
    return fdatasync(keeper->fd) == 0 || disk_fails(line);
}

/* It never says that it has replayed anything, so remote_apply goes on waiting for the server. */
static bool acknowledge(struct pg_line *line)
{
    struct pg_keeper *keeper = line->keeper;
    char message[STATUS_BYTES] = {'r'};
    uint64_t lsn = htobe64(line->wal.end_lsn);
    memcpy(message + STATUS_AT_WRITTEN, &lsn, sizeof(lsn));
    memcpy(message + STATUS_AT_FLUSHED, &lsn, sizeof(lsn));
    pthread_mutex_lock(&keeper->lock);
    /* After a failed fdatasync a later one may succeed without having written anything. */
    bool ok =
        keeper->order == line->order && (keeper->end_lsn == line->wal.end_lsn || sync_wal(line));
    if (ok)
        keeper->end_lsn = line->wal.end_lsn;
    else
        line->given_up = line->order;
    ok = ok && PQputCopyData(line->conn, message, sizeof(message)) == 1 &&
         PQflush(line->conn) >= 0 && roll(line);
    pthread_mutex_unlock(&keeper->lock);
    return ok;
}

/* Until the socket or the driver has something new. False: the connection has ended. */
static bool rest(struct pg_line *line, uint64_t ms)
{
    struct pollfd fds[] = {{line->wake_fd, POLLIN, 0}, {PQsocket(line->conn), POLLIN, 0}};
    eventfd_t count;
    if (poll(fds, 2, (int)ms) > 0 && fds[0].revents)
        eventfd_read(line->wake_fd, &count);
    return !fds[1].revents || PQconsumeInput(line->conn);
}

static bool is_ordered(struct pg_line *line)
{
    pthread_mutex_lock(&line->keeper->lock);
    bool is = line->keeper->order == line->order;
    pthread_mutex_unlock(&line->keeper->lock);
    return is && !atomic_load(&line->cancel);
}

/* As PQgetCopyData, but returns 0 only when all that has arrived is read, so that one sync covers
 * it. With TLS a read gives at most one record, and its rest may wait where poll does not see it.
 */
static int next_message(PGconn *conn, char **ret)
{
    int len = PQgetCopyData(conn, ret, true);
    while (!len) {
        len = PQconsumeInput(conn) ? PQgetCopyData(conn, ret, true) : -2;
        if (!len && poll(&(struct pollfd){PQsocket(conn), POLLIN, 0}, 1, 0) <= 0)
            break;
    }
    return len;
}

/* A log voter begins its next file only after a sync, so a batch also ends with its segment. */
static bool is_batch_full(const struct pg_line *line)
{
    uint64_t synced_lsn = line->keeper->end_lsn, lsn = line->wal.end_lsn;
    return lsn - synced_lsn >= BATCH_BYTES_MAX ||
           lsn / line->segment_bytes != synced_lsn / line->segment_bytes;
}

/* True: the server has sent all of that timeline. */
static bool receive(struct pg_line *line)
{
    uint64_t heard_ms = pg_now_ms();
    for (bool ok = true, owes = true; ok;) {
        char *message = NULL;
        int len = next_message(line->conn, &message);
        if (len < 0)
            return len == -1 && acknowledge(line) && PQputCopyEnd(line->conn, NULL) == 1;
        if (len >= DATA_BYTES && *message == 'w')
            ok = owes = store(line, message, (size_t)len);
        else if (len == KEEPALIVE_BYTES && *message == 'k')
            owes |= message[len - 1] != 0;
        PQfreemem(message);
        if (len) {
            heard_ms = line->since_ms = pg_now_ms();
            ok = ok && (!is_batch_full(line) || acknowledge(line));
            continue;
        }
        ok = (!owes || acknowledge(line)) && rest(line, AGAIN_MAX_MS) && is_ordered(line) &&
             pg_now_ms() - heard_ms < SILENCE_MS;
        owes = false;
    }
    return false;
}

/* For a log voter, which has no server that would find out. result may be NULL. */
static void note_failure(struct pg_line *line, const PGresult *result)
{
    struct pg_keeper *keeper = line->keeper;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *why = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    why = why ? why : line->conn ? PQerrorMessage(line->conn) : line->pg.err.text;
    pthread_mutex_lock(&keeper->lock);
    if (keeper->votes && line->order && keeper->order == line->order && !keeper->halt) {
        keeper->heard_ms = 0;
        snprintf(keeper->why, sizeof(keeper->why), "%.*s", REPL_TEXT_BYTES - 1, why);
        if (state && pg_same(state, WAL_IS_GONE))
            halt(line, PG_CANNOT_CONTINUE, why);
    }
    pthread_mutex_unlock(&keeper->lock);
}

/* Reads results until the stream begins, or the command has ended. */
static bool await_results(struct pg_line *line, bool *ret_streams)
{
    *ret_streams = false;
    pg_allow(&line->pg, PG_FAR_MS);
    while (!*ret_streams) {
        while (PQflush(line->conn) >= 0 && PQisBusy(line->conn))
            if (!rest(line, AGAIN_MAX_MS) || !pg_in_time(&line->pg, "the stream"))
                return false;
        PGresult *r = PQgetResult(line->conn);
        if (!r)
            break;
        *ret_streams = PQresultStatus(r) == PGRES_COPY_BOTH;
        if (PQresultStatus(r) == PGRES_FATAL_ERROR)
            note_failure(line, r);
        PQclear(r);
    }
    return PQstatus(line->conn) == CONNECTION_OK;
}

static bool is_of_the_group(struct pg_line *line)
{
    pg_allow(&line->pg, PG_FAR_MS);
    PGresult *r = pg_query(&line->pg, line->conn, "IDENTIFY_SYSTEM", NULL);
    bool is = r && pg_number(r, 0, "systemid") == line->system_id;
    PQclear(r);
    return is;
}

/* Asking is the quickest way to learn of a promotion: until then the server refuses the timeline,
 * and keeps the connection. False: that is of no more use. */
static bool stream(struct pg_line *line)
{
    uint64_t lsn = line->wal.lsn, fork_lsn = line->kept.fork_lsn;
    /* A timeline's first segment begins with its parent's WAL; earlier ones are the parent's. */
    bool before = lsn < fork_lsn - fork_lsn % line->segment_bytes, streams;
    struct pg_path command =
        pg_path("START_REPLICATION %X/%X TIMELINE %u", (unsigned)(lsn >> 32), (unsigned)lsn,
                before ? line->kept.parent : line->kept.timeline);
    /* Before version 15 a walsender notices the promotion of its server only in that command. */
    if (PQserverVersion(line->conn) < 150000 && !is_of_the_group(line))
        return false;
    if (!PQsendQuery(line->conn, command.s) || !await_results(line, &streams))
        return false;
    if (!streams || (receive(line) && await_results(line, &streams) && !streams))
        return true;
    PGresult *r = PQisBusy(line->conn) ? NULL : PQgetResult(line->conn);
    note_failure(line, r);
    PQclear(r);
    return false;
}

/* --- the thread --- */

static bool log_in(struct pg_line *line)
{
    struct gtm_buf conninfo = {0};
    bool streams = line->kind == PG_STREAM;
    gtm_buf_addf(&conninfo, "%s%s", line->conninfo, streams ? " replication=true" : "");
    pg_allow(&line->pg, PG_ACT_MS);
    line->conn = streams ? pg_open(&line->pg, &conninfo) : pg_open_session(&line->pg, &conninfo);
    bool ok = line->conn && (!streams || is_of_the_group(line));
    atomic_store(&line->tried, true);
    if (!ok)
        note_failure(line, NULL);
    return ok;
}

static void hang_up(struct pg_line *line)
{
    PQfinish(line->conn);
    line->conn = NULL;
}

static bool take_name(struct pg_line *line)
{
    pthread_mutex_lock(&line->keeper->lock);
    struct pg_path name = pg_path("%s", line->name);
    pthread_mutex_unlock(&line->keeper->lock);
    const char *had = PQparameterStatus(line->conn, "application_name");
    if (!name.s[0] || (had && pg_same(had, name.s)))
        return true;
    pg_allow(&line->pg, PG_FAR_MS);
    PGresult *r =
        pg_query(&line->pg, line->conn, "SELECT set_config('application_name', $1, false)", name.s);
    bool ok = r != NULL;
    PQclear(r);
    return ok;
}

static void run_herald(struct pg_line *line)
{
    while (!atomic_load(&line->cancel)) {
        if (!(line->conn || log_in(line)) || !take_name(line))
            hang_up(line);
        if (!rest(line, AGAIN_MAX_MS))
            hang_up(line);
    }
}

static void run_stream(struct pg_line *line)
{
    while (!atomic_load(&line->cancel)) {
        uint64_t began_ms = pg_now_ms(), pause_ms = AGAIN_MAX_MS;
        bool ordered = read_order(line), ok = true;
        if (ordered && line->given_up == line->order) {
            ok = false;
        } else if (!line->conn && (ok = log_in(line))) {
            continue;
        } else if (ordered || !ok) {
            ok = ok && stream(line);
            uint64_t now_ms = pg_now_ms(), again_ms = AGAIN_MS + (now_ms - line->since_ms) / 4;
            uint64_t due_ms = began_ms + (again_ms < AGAIN_MAX_MS ? again_ms : AGAIN_MAX_MS);
            pause_ms = due_ms > now_ms ? due_ms - now_ms : 0;
        }
        if (!ok)
            hang_up(line);
        if (!rest(line, pause_ms))
            hang_up(line);
    }
}

static void *run(void *arg)
{
    struct pg_line *line = arg;
    (line->kind == PG_STREAM ? run_stream : run_herald)(line);
    hang_up(line);
    atomic_store(&line->ended, true);
    return NULL;
}

/* --- the driver's side --- */

static void free_line(struct pg_line *line)
{
    if (line && line->wake_fd >= 0)
        close(line->wake_fd);
    gtm_free(line);
}

static struct pg_line *start_line(struct pg *pg, int member, enum pg_line_kind kind)
{
    const struct repl_spec *spec = pg->call->spec;
    char name[REPL_NAME_BYTES];
    struct pg_line *line = gtm_calloc(1, sizeof(*line));
    if (!line)
        return NULL;
    line->keeper = pg->keeper;
    line->kind = kind;
    memcpy(line->member, spec->members[member].name, sizeof(line->member));
    line->system_id = pg->control.system_id;
    line->segment_bytes = pg->control.segment_bytes;
    line->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    line->call.cancel = &line->cancel;
    line->pg.call = &line->call;
    line->pg.version = pg->version;
    line->pg.data = pg->data;
    line->since_ms = pg_now_ms();
    memcpy(name, spec->members[pg->call->me].name, sizeof(name));
    if (line->wake_fd >= 0 && (pg->keeper->votes || pg_keeper_name(spec, pg->call->me, name)) &&
        pg_conninfo(pg, member, kind == PG_STREAM ? name : PG_AGENT_NAME, line->conninfo) &&
        pg_write_passfile(pg) && gtm_thread_start(&line->thread, run, line) == 0)
        return line;
    free_line(line);
    return NULL;
}

struct pg_line *pg_want_line(struct pg *pg, int member, enum pg_line_kind kind)
{
    struct pg_line **place = NULL;
    for (struct pg_line **at = pg->keeper->lines; at < pg->keeper->lines + PG_LINES_MAX; at++) {
        if (*at && (*at)->kind == kind && !atomic_load(&(*at)->cancel) &&
            pg_same((*at)->member, pg->call->spec->members[member].name)) {
            place = at;
            break;
        }
        place = *at ? place : at;
    }
    if (!place || (!*place && !(*place = start_line(pg, member, kind)))) {
        gtm_error_set(&pg->err, GTM_ELIMIT, "its WAL keeper cannot open a connection to %s",
                      pg->call->spec->members[member].name);
        return NULL;
    }
    (*place)->wanted_ms = pg_now_ms();
    return *place;
}

bool pg_line_is_outdated(struct pg *pg, int member)
{
    char conninfo[PG_VALUE_BYTES];
    const struct repl_member *members = pg->call->spec->members;
    for (size_t i = 0; i < PG_LINES_MAX; i++) {
        struct pg_line *line = pg->keeper->lines[i];
        if (line && !atomic_load(&line->cancel) && pg_same(line->member, members[member].name) &&
            pg_conninfo(pg, member, members[pg->call->me].name, conninfo) &&
            !pg_same(conninfo, line->conninfo))
            return true;
    }
    return false;
}

void pg_await_line(struct pg *pg, const struct pg_line *line)
{
    while (line && !atomic_load(&line->tried))
        if (!pg_pause(pg, "a login at the target"))
            return;
}

void pg_name_line(struct pg_line *line, const char *name)
{
    if (!line)
        return;
    pthread_mutex_lock(&line->keeper->lock);
    snprintf(line->name, sizeof(line->name), "%s", name);
    pthread_mutex_unlock(&line->keeper->lock);
    eventfd_write(line->wake_fd, 1);
}

void pg_wake_lines(const struct pg_keeper *keeper)
{
    for (size_t i = 0; i < PG_LINES_MAX; i++)
        if (keeper->lines[i])
            eventfd_write(keeper->lines[i]->wake_fd, 1);
}

void pg_end_lines(struct pg_keeper *keeper, bool all)
{
    for (struct pg_line **at = keeper->lines; at < keeper->lines + PG_LINES_MAX; at++) {
        struct pg_line *line = *at;
        if (!line)
            continue;
        bool streams = line->kind == PG_STREAM && pg_same(line->member, keeper->source);
        bool ends = all || (!streams && pg_now_ms() - line->wanted_ms > LINGER_MS);
        if (ends && !atomic_exchange(&line->cancel, true))
            eventfd_write(line->wake_fd, 1);
        if (all || atomic_load(&line->ended)) {
            pthread_join(line->thread, NULL);
            free_line(line);
            *at = NULL;
        }
    }
}
