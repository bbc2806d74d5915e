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

/* The messages of the streaming protocol: their lengths, and where their fields are. */
enum { DATA_AT_START = 1, DATA_AT_END = 9, KEEPALIVE_BYTES = 18 };
enum { STATUS_AT_WRITTEN = 1, STATUS_AT_FLUSHED = 9, STATUS_BYTES = 34 };

struct pg_peer_conn {
    struct pg_keeper *keeper;
    char member[REPL_NAME_BYTES], conninfo[PG_VALUE_BYTES];
    enum pg_peer_kind kind;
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
    unsigned job, given_up; /* the keeper's job, if it is for this peer; else 0 */
    uint64_t since_ms;      /* since when it has tried in vain */
    struct pg_file_header header;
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

static bool read_job(struct pg_peer_conn *peer)
{
    struct pg_keeper *keeper = peer->keeper;
    pthread_mutex_lock(&keeper->lock);
    bool mine = pg_same(keeper->source, peer->member) && !atomic_load(&peer->cancel);
    unsigned job = mine ? keeper->job : 0;
    peer->header = keeper->header;
    peer->wal = pg_kept_reader(&peer->header, peer->segment_bytes, keeper->end_lsn);
    pthread_mutex_unlock(&keeper->lock);
    if (job != peer->job)
        peer->since_ms = pg_now_ms();
    peer->job = job;
    peer->zeros_lsn = 0;
    return job != 0;
}

/* The server is to get a copy of the file, so that must fit too. */
bool pg_keeper_has_space(int fd, uint64_t bytes)
{
    struct statvfs disk;
    return bytes <= KEPT_BYTES_MAX && fstatvfs(fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize > bytes + PG_SPARE_BYTES;
}

/* Under the lock. This peer does nothing more for this job. `why` may be NULL. Returns false. */
static bool halt_job(struct pg_peer_conn *peer, enum pg_halt halt, const char *why)
{
    struct pg_keeper *keeper = peer->keeper;
    peer->given_up = peer->job;
    if (keeper->job == peer->job && !keeper->halt) {
        keeper->halt = halt;
        snprintf(keeper->why, sizeof(keeper->why), "%.*s", REPL_TEXT_BYTES - 1, why ? why : "");
    }
    return false;
}

static bool halt_on_disk_error(struct pg_peer_conn *peer)
{
    return halt_job(peer, errno == ENOSPC ? PG_FULL : PG_DISK_FAILED,
                    pg_path("its WAL cannot be written (%s): check its disk", strerror(errno)).s);
}

static bool write_wal(struct pg_peer_conn *peer, const char *message, size_t len)
{
    struct pg_keeper *keeper = peer->keeper;
    uint64_t lsn = peer->wal.lsn, bytes = lsn - peer->header.start_lsn;
    const char *data = message + PG_WAL_MESSAGE_BYTES;
    /* From further back it would only slow the server's stream. */
    bool near = keeper->is_log_voter || bytes ||
                number_at(message, DATA_AT_END) <= lsn + PG_BEHIND_BYTES_MAX;
    if (keeper->job != peer->job || !near || number_at(message, DATA_AT_START) != lsn)
        return halt_job(peer, PG_CANNOT_CONTINUE, NULL);
    if (keeper->is_log_voter && lsn + len > keeper->limit_lsn)
        return halt_job(peer, PG_AT_LIMIT, NULL);
    if (!pg_keeper_has_space(keeper->fd, keeper->is_log_voter ? len : bytes + len))
        return halt_job(peer, PG_FULL, NULL);
    if (!pg_wal_read(&peer->wal, data, len))
        return halt_job(peer, PG_CANNOT_CONTINUE, NULL);
    keeper->heard_ms = pg_now_ms();
    errno = ENOSPC; /* for a short write */
    return pwrite(keeper->fd, data, len, (off_t)pg_kept_offset(&peer->header, lsn)) ==
               (ssize_t)len ||
           halt_on_disk_error(peer);
}

static bool store_message(struct pg_peer_conn *peer, const char *message, size_t len)
{
    pthread_mutex_lock(&peer->keeper->lock);
    bool ok = write_wal(peer, message, len - PG_WAL_MESSAGE_BYTES);
    pthread_mutex_unlock(&peer->keeper->lock);
    return ok;
}

/* Under the lock, after the acknowledgement, so that no commit waits for the new file. */
static bool roll_file(struct pg_peer_conn *peer)
{
    struct pg_keeper *keeper = peer->keeper;
    if (!keeper->is_log_voter || keeper->end_lsn <= peer->header.fork_lsn ||
        keeper->end_lsn / peer->segment_bytes == peer->header.start_lsn / peer->segment_bytes)
        return true;
    bool ok = pg_chain_roll(&peer->pg, keeper, peer->wal.lsn);
    peer->header = keeper->header;
    peer->zeros_lsn = 0;
    return ok || halt_job(peer, PG_DISK_FAILED, peer->pg.err.text);
}

/* Under the lock. The sync of a file that has grown also waits for the file system's journal. So
 * small writes go into zeros that are written ahead, as the server's go into its segments. */
static bool sync_wal(struct pg_peer_conn *peer)
{
    static char zeros[ZEROS_BYTES]; /* not const, which would put them into the program's file */
    struct pg_keeper *keeper = peer->keeper;
    uint64_t lsn = peer->wal.lsn;
    if (lsn > peer->zeros_lsn && lsn - keeper->end_lsn < ZEROS_BYTES / 4 &&
        pwrite(keeper->fd, zeros, ZEROS_BYTES, (off_t)pg_kept_offset(&peer->header, lsn)) ==
            ZEROS_BYTES)
        peer->zeros_lsn = lsn + ZEROS_BYTES;
    return fdatasync(keeper->fd) == 0 || halt_on_disk_error(peer);
}

/* It never says that it has replayed anything, so remote_apply goes on waiting for the server. */
static bool acknowledge(struct pg_peer_conn *peer)
{
    struct pg_keeper *keeper = peer->keeper;
    char message[STATUS_BYTES] = {'r'};
    uint64_t lsn = htobe64(peer->wal.end_lsn);
    memcpy(message + STATUS_AT_WRITTEN, &lsn, sizeof(lsn));
    memcpy(message + STATUS_AT_FLUSHED, &lsn, sizeof(lsn));
    pthread_mutex_lock(&keeper->lock);
    /* After a failed fdatasync a later one may succeed without having written anything. */
    bool ok = keeper->job == peer->job && (keeper->end_lsn == peer->wal.end_lsn || sync_wal(peer));
    if (ok)
        keeper->end_lsn = peer->wal.end_lsn;
    else
        peer->given_up = peer->job;
    ok = ok && PQputCopyData(peer->conn, message, sizeof(message)) == 1 &&
         PQflush(peer->conn) >= 0 && roll_file(peer);
    pthread_mutex_unlock(&keeper->lock);
    return ok;
}

/* Until the socket or the driver has something new. False: the connection has ended. */
static bool await_input(struct pg_peer_conn *peer, uint64_t ms)
{
    struct pollfd fds[] = {{peer->wake_fd, POLLIN, 0}, {PQsocket(peer->conn), POLLIN, 0}};
    eventfd_t count;
    if (poll(fds, 2, (int)ms) > 0 && fds[0].revents)
        eventfd_read(peer->wake_fd, &count);
    return !fds[1].revents || PQconsumeInput(peer->conn);
}

static bool job_is_current(struct pg_peer_conn *peer)
{
    pthread_mutex_lock(&peer->keeper->lock);
    bool is = peer->keeper->job == peer->job;
    pthread_mutex_unlock(&peer->keeper->lock);
    return is && !atomic_load(&peer->cancel);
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
static bool is_batch_full(const struct pg_peer_conn *peer)
{
    uint64_t synced_lsn = peer->keeper->end_lsn, lsn = peer->wal.end_lsn;
    return lsn - synced_lsn >= BATCH_BYTES_MAX ||
           lsn / peer->segment_bytes != synced_lsn / peer->segment_bytes;
}

/* True: the server has sent all of that timeline. */
static bool receive_wal(struct pg_peer_conn *peer)
{
    uint64_t heard_ms = pg_now_ms();
    for (bool ok = true, owes = true; ok;) {
        char *message = NULL;
        int len = next_message(peer->conn, &message);
        if (len < 0)
            return len == -1 && acknowledge(peer) && PQputCopyEnd(peer->conn, NULL) == 1;
        if (len >= PG_WAL_MESSAGE_BYTES && *message == 'w')
            ok = owes = store_message(peer, message, (size_t)len);
        else if (len == KEEPALIVE_BYTES && *message == 'k')
            owes |= message[len - 1] != 0;
        PQfreemem(message);
        if (len) {
            heard_ms = peer->since_ms = pg_now_ms();
            ok = ok && (!is_batch_full(peer) || acknowledge(peer));
            continue;
        }
        ok = (!owes || acknowledge(peer)) && await_input(peer, AGAIN_MAX_MS) &&
             job_is_current(peer) && pg_now_ms() - heard_ms < SILENCE_MS;
        owes = false;
    }
    return false;
}

/* For a log voter, which has no server that would find out. result may be NULL. */
static void note_failure(struct pg_peer_conn *peer, const PGresult *result)
{
    struct pg_keeper *keeper = peer->keeper;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *why = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    why = why ? why : peer->conn ? PQerrorMessage(peer->conn) : peer->pg.err.text;
    pthread_mutex_lock(&keeper->lock);
    if (keeper->is_log_voter && peer->job && keeper->job == peer->job && !keeper->halt) {
        keeper->heard_ms = 0;
        snprintf(keeper->why, sizeof(keeper->why), "%.*s", REPL_TEXT_BYTES - 1, why);
        if (state && pg_same(state, PG_WAL_IS_GONE))
            halt_job(peer, PG_CANNOT_CONTINUE, why);
    }
    pthread_mutex_unlock(&keeper->lock);
}

/* Reads results until the stream begins, or the command has ended. */
static bool await_results(struct pg_peer_conn *peer, bool *ret_streams)
{
    *ret_streams = false;
    pg_set_timeout(&peer->pg, PG_REMOTE_MS);
    while (!*ret_streams) {
        while (PQflush(peer->conn) >= 0 && PQisBusy(peer->conn))
            if (!await_input(peer, AGAIN_MAX_MS) || !pg_may_wait(&peer->pg, "the stream"))
                return false;
        PGresult *r = PQgetResult(peer->conn);
        if (!r)
            break;
        *ret_streams = PQresultStatus(r) == PGRES_COPY_BOTH;
        if (PQresultStatus(r) == PGRES_FATAL_ERROR)
            note_failure(peer, r);
        PQclear(r);
    }
    return PQstatus(peer->conn) == CONNECTION_OK;
}

static bool is_of_the_group(struct pg_peer_conn *peer)
{
    pg_set_timeout(&peer->pg, PG_REMOTE_MS);
    PGresult *r = pg_query(&peer->pg, peer->conn, "IDENTIFY_SYSTEM", NULL);
    bool is = r && pg_number(r, 0, "systemid") == peer->system_id;
    PQclear(r);
    return is;
}

/* Its first acknowledgement is of what the member has already: see reconnect_int.h. A timeline
 * of which it has nothing yet needs no comparison, so no move waits for one. */
static bool has_my_wal(struct pg_peer_conn *peer)
{
    struct pg_keeper *keeper = peer->keeper;
    const struct pg_file_header *header = &peer->header;
    struct repl_position end = pg_kept_position(header, peer->wal.lsn);
    struct pg_wal_sample sample = {0};
    if (end.timeline != header->timeline)
        return true;
    pthread_mutex_lock(&keeper->lock);
    if (keeper->job == peer->job && end.lsn > header->start_lsn)
        pg_sample_file(keeper->fd, header->start_lsn, sizeof(*header), end, &sample);
    pthread_mutex_unlock(&keeper->lock);
    if (!sample.len && !keeper->is_log_voter)
        pg_sample_segment(&peer->pg, end, &sample);
    return pg_compare_wal(&peer->pg, peer->conn, &sample) == PG_NO_CONFLICT;
}

/* Asking is the quickest way to learn of a promotion: until then the server refuses the timeline,
 * and keeps the connection. False: that is of no more use. */
static bool stream_wal(struct pg_peer_conn *peer)
{
    uint64_t lsn = peer->wal.lsn, fork_lsn = peer->header.fork_lsn;
    /* A timeline's first segment begins with its parent's WAL; earlier ones are the parent's. */
    bool before = lsn < fork_lsn - fork_lsn % peer->segment_bytes, streams;
    struct pg_path command = pg_path("START_REPLICATION %X/%X TIMELINE %u", PG_LSN_ARGS(lsn),
                                     before ? peer->header.parent : peer->header.timeline);
    /* Before version 15 a walsender notices the promotion of its server only in that command. */
    if (PQserverVersion(peer->conn) < 150000 && !is_of_the_group(peer))
        return false;
    if (!has_my_wal(peer) || !PQsendQuery(peer->conn, command.s) || !await_results(peer, &streams))
        return false;
    if (!streams || (receive_wal(peer) && await_results(peer, &streams) && !streams))
        return true;
    PGresult *r = PQisBusy(peer->conn) ? NULL : PQgetResult(peer->conn);
    note_failure(peer, r);
    PQclear(r);
    return false;
}

/* --- the thread --- */

static bool log_in(struct pg_peer_conn *peer)
{
    struct gtm_buf conninfo = {0};
    bool streams = peer->kind == PG_PEER_STREAM;
    gtm_buf_addf(&conninfo, "%s%s", peer->conninfo, streams ? " replication=true" : "");
    pg_set_timeout(&peer->pg, PG_ACT_MS);
    peer->conn = streams ? pg_open(&peer->pg, &conninfo) : pg_open_session(&peer->pg, &conninfo);
    bool ok = peer->conn && (!streams || is_of_the_group(peer));
    atomic_store(&peer->tried, true);
    if (!ok)
        note_failure(peer, NULL);
    return ok;
}

static void disconnect(struct pg_peer_conn *peer)
{
    PQfinish(peer->conn);
    peer->conn = NULL;
}

static bool send_name(struct pg_peer_conn *peer)
{
    pthread_mutex_lock(&peer->keeper->lock);
    struct pg_path name = pg_path("%s", peer->name);
    pthread_mutex_unlock(&peer->keeper->lock);
    const char *had = PQparameterStatus(peer->conn, "application_name");
    if (!name.s[0] || (had && pg_same(had, name.s)))
        return true;
    pg_set_timeout(&peer->pg, PG_REMOTE_MS);
    return pg_drop_result(pg_query(&peer->pg, peer->conn,
                                   "SELECT set_config('application_name', $1, false)", name.s));
}

static void run_notice(struct pg_peer_conn *peer)
{
    while (!atomic_load(&peer->cancel)) {
        if (!(peer->conn || log_in(peer)) || !send_name(peer))
            disconnect(peer);
        if (!await_input(peer, AGAIN_MAX_MS))
            disconnect(peer);
    }
}

static void run_stream(struct pg_peer_conn *peer)
{
    while (!atomic_load(&peer->cancel)) {
        uint64_t began_ms = pg_now_ms(), pause_ms = AGAIN_MAX_MS;
        bool has_job = read_job(peer), ok = true;
        if (has_job && peer->given_up == peer->job) {
            ok = false;
        } else if (!peer->conn && (ok = log_in(peer))) {
            continue;
        } else if (has_job || !ok) {
            ok = ok && stream_wal(peer);
            uint64_t now_ms = pg_now_ms(), again_ms = AGAIN_MS + (now_ms - peer->since_ms) / 4;
            uint64_t due_ms = began_ms + (again_ms < AGAIN_MAX_MS ? again_ms : AGAIN_MAX_MS);
            pause_ms = due_ms > now_ms ? due_ms - now_ms : 0;
        }
        if (!ok)
            disconnect(peer);
        if (!await_input(peer, pause_ms))
            disconnect(peer);
    }
}

static void *run_peer(void *arg)
{
    struct pg_peer_conn *peer = arg;
    (peer->kind == PG_PEER_STREAM ? run_stream : run_notice)(peer);
    disconnect(peer);
    atomic_store(&peer->ended, true);
    return NULL;
}

/* --- the driver's side --- */

static void free_peer(struct pg_peer_conn *peer)
{
    if (peer && peer->wake_fd >= 0)
        close(peer->wake_fd);
    gtm_free(peer);
}

static struct pg_peer_conn *start_peer(struct pg *pg, int member, enum pg_peer_kind kind)
{
    const struct repl_spec *spec = pg->call->spec;
    char name[REPL_NAME_BYTES];
    struct pg_peer_conn *peer = gtm_calloc(1, sizeof(*peer));
    if (!peer)
        return NULL;
    peer->keeper = pg->keeper;
    peer->kind = kind;
    memcpy(peer->member, spec->members[member].name, sizeof(peer->member));
    peer->system_id = pg->control.system_id;
    peer->pg.control.segment_bytes = peer->segment_bytes = pg->control.segment_bytes;
    peer->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    peer->call.cancel = &peer->cancel;
    peer->pg.call = &peer->call;
    peer->pg.version = pg->version;
    peer->pg.data = pg->data;
    peer->since_ms = pg_now_ms();
    memcpy(name, spec->members[pg->call->me].name, sizeof(name));
    if (peer->wake_fd >= 0 &&
        (pg->keeper->is_log_voter || pg_keeper_name(spec, pg->call->me, name)) &&
        pg_conninfo(pg, member, kind == PG_PEER_STREAM ? name : PG_AGENT_NAME, peer->conninfo) &&
        pg_write_passfile(pg) && gtm_thread_start(&peer->thread, run_peer, peer) == 0)
        return peer;
    free_peer(peer);
    return NULL;
}

/* A connection that waits for a move may be older than the server's certificate. */
static bool end_if_tls_has_changed(struct pg *pg, struct pg_peer_conn *peer, int member)
{
    if (pg->call->moving || pg_same(peer->member, pg->keeper->source) ||
        !pg_tls_has_changed(pg, member, peer->conninfo))
        return false;
    atomic_store(&peer->cancel, true);
    eventfd_write(peer->wake_fd, 1);
    return true;
}

struct pg_peer_conn *pg_open_peer(struct pg *pg, int member, enum pg_peer_kind kind)
{
    struct pg_peer_conn **place = NULL;
    for (struct pg_peer_conn **at = pg->keeper->peers; at < pg->keeper->peers + PG_PEERS_MAX;
         at++) {
        if (*at && (*at)->kind == kind && !atomic_load(&(*at)->cancel) &&
            pg_same((*at)->member, pg->call->spec->members[member].name) &&
            !end_if_tls_has_changed(pg, *at, member)) {
            place = at;
            break;
        }
        place = *at ? place : at;
    }
    if (!place || (!*place && !(*place = start_peer(pg, member, kind)))) {
        gtm_error_set(&pg->err, GTM_ELIMIT, "its WAL keeper cannot open a connection to %s",
                      pg->call->spec->members[member].name);
        return NULL;
    }
    (*place)->wanted_ms = pg_now_ms();
    return *place;
}

bool pg_peer_is_outdated(struct pg *pg, int member, bool only_tls)
{
    char conninfo[PG_VALUE_BYTES];
    const struct repl_member *members = pg->call->spec->members;
    for (size_t i = 0; i < PG_PEERS_MAX; i++) {
        struct pg_peer_conn *peer = pg->keeper->peers[i];
        if (peer && !atomic_load(&peer->cancel) && pg_same(peer->member, members[member].name) &&
            pg_conninfo(pg, member, members[pg->call->me].name, conninfo) &&
            (only_tls ? pg_tls_has_changed(pg, member, peer->conninfo)
                      : !pg_same(conninfo, peer->conninfo)))
            return true;
    }
    return false;
}

void pg_await_peer(struct pg *pg, const struct pg_peer_conn *peer)
{
    while (peer && !atomic_load(&peer->tried))
        if (!pg_sleep(pg, "a login at the target"))
            return;
}

void pg_send_notice(struct pg_peer_conn *peer, const char *name)
{
    if (!peer)
        return;
    pthread_mutex_lock(&peer->keeper->lock);
    snprintf(peer->name, sizeof(peer->name), "%s", name);
    pthread_mutex_unlock(&peer->keeper->lock);
    eventfd_write(peer->wake_fd, 1);
}

void pg_wake_peers(const struct pg_keeper *keeper)
{
    for (size_t i = 0; i < PG_PEERS_MAX; i++)
        if (keeper->peers[i])
            eventfd_write(keeper->peers[i]->wake_fd, 1);
}

void pg_close_peers(struct pg_keeper *keeper, bool all)
{
    for (struct pg_peer_conn **at = keeper->peers; at < keeper->peers + PG_PEERS_MAX; at++) {
        struct pg_peer_conn *peer = *at;
        if (!peer)
            continue;
        bool streams = peer->kind == PG_PEER_STREAM && pg_same(peer->member, keeper->source);
        bool ends = all || (!streams && pg_now_ms() - peer->wanted_ms > LINGER_MS);
        if (ends && !atomic_exchange(&peer->cancel, true))
            eventfd_write(peer->wake_fd, 1);
        if (all || atomic_load(&peer->ended)) {
            pthread_join(peer->thread, NULL);
            free_peer(peer);
            *at = NULL;
        }
    }
}
