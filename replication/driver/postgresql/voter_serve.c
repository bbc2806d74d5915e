/* SPDX-License-Identifier: Apache-2.0
 *
 * The log voter's side of a fetch. It only reads the chain, and shares nothing with the driver. See
 * voter_int.h.
 */
#include "replication/driver/postgresql/voter_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <errno.h>
#include <unistd.h>

#define THREADS 4

struct pg_voter_server {
    struct repl_listener *listener;
    pthread_mutex_t lock; /* of the listener, for which the idle workers take turns */
    bool everywhere;
    atomic_bool cancel;
    struct pg_path place; /* the member's host and port, to notice a change */
    struct repl_channel_key key;
    struct repl_call call;
    size_t count;
    struct worker {
        struct pg_voter_server *server;
        pthread_t thread;
        struct pg pg; /* only for the folder */
    } workers[THREADS];
};

/* --- a worker --- */

/* The header for a keeper that continues from `asked` with that piece. */
static struct pg_file_header reply_header(const struct pg_file_header *asked,
                                          const struct pg_chain_file *file)
{
    const struct pg_file_header *has = &file->header;
    uint32_t timeline = asked->timeline;
    uint64_t lsn = asked->start_lsn;
    if (file->fd >= 0 && timeline == has->timeline && lsn >= has->fork_lsn)
        return (struct pg_file_header){PG_KEPT_MAGIC, timeline, timeline, lsn, lsn};
    if (file->fd >= 0 && timeline == has->parent && lsn <= has->fork_lsn)
        return (struct pg_file_header){PG_KEPT_MAGIC, timeline, has->timeline, lsn, has->fork_lsn};
    return (struct pg_file_header){.magic = PG_KEPT_MAGIC};
}

static bool send_file(struct pg *pg, struct repl_channel *channel, const struct pg_chain_file *file,
                      uint64_t lsn)
{
    char chunk[16384];
    for (size_t len; lsn < file->end_lsn; lsn += len) {
        pg_set_timeout(pg, PG_REMOTE_MS);
        len = pg_chain_read(pg, file, lsn, chunk, sizeof(chunk));
        if (!len || !repl_channel_send(channel, chunk, len))
            return false;
    }
    return true;
}

/* The standby's agent reports whatever fails here. */
static void serve_request(struct pg *pg, struct repl_channel *channel)
{
    struct pg_file_header asked;
    struct pg_chain_file file;
    struct pg_chain_place place;
    char text[REPL_POSITION_BYTES];
    if (!pg_voter_receive_header(pg, channel, &asked))
        return;
    uint64_t lsn = asked.start_lsn;
    gtm_log(GTM_LOG_INFO, "agent", "a standby fetches WAL from the log voter",
            gtm_kv_str("from", channel->peer),
            gtm_kv_str("position",
                       repl_wal_position_text((struct repl_position){asked.timeline, lsn}, text)));
    pg_chain_open(pg, lsn, &file);
    struct pg_file_header header = reply_header(&asked, &file);
    if (!header.timeline && pg_chain_find(pg, 0, &place))
        header.start_lsn = place.next;
    bool more = repl_channel_send(channel, &header, sizeof(header));
    while (file.fd >= 0) {
        more = more && file.header.timeline == header.timeline && file.end_lsn > lsn &&
               send_file(pg, channel, &file, lsn);
        lsn = file.end_lsn;
        close(file.fd);
        if (!more || !pg_chain_open(pg, lsn, &file))
            break;
    }
}

static void *run_worker(void *arg)
{
    struct worker *worker = arg;
    struct pg_voter_server *server = worker->server;
    struct repl_channel channel = {.cancel = &server->cancel, .timeout_ms = PG_REMOTE_MS};
    while (!atomic_load(&server->cancel)) {
        pthread_mutex_lock(&server->lock);
        bool accepted = repl_listener_accept(server->listener, &channel);
        pthread_mutex_unlock(&server->lock);
        pg_set_timeout(&worker->pg, PG_REMOTE_MS);
        if (accepted)
            serve_request(&worker->pg, &channel);
        repl_channel_close(&channel);
    }
    return NULL;
}

/* --- the driver's thread --- */

static bool is_own_address(const char *address)
{
    bool everywhere;
    int fd = repl_channel_listen(address, 0, false, &everywhere);
    gtm_fs_close(fd);
    return fd >= 0 && !everywhere;
}

/* A name is not looked up, because a seal would wait for the resolver. The address for clients is
 * no substitute, since standbys may come over another network. */
int pg_voter_listen(struct pg *pg, bool *ret_everywhere)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    int fd = repl_channel_listen(me->host, me->port, false, ret_everywhere);
    if (fd < 0)
        gtm_error_set(&pg->err, GTM_EIO,
                      "no standby can fetch its WAL, because its agent cannot listen on port %u "
                      "(%s): free that port, or give the member another one in its dsn",
                      me->port, strerror(errno));
    return fd;
}

bool pg_voter_listens_on_all(const struct pg_voter_server *server)
{
    return server && server->everywhere;
}

void pg_voter_end_server(struct pg_voter_server *server)
{
    if (!server)
        return;
    atomic_store(&server->cancel, true);
    for (size_t i = 0; i < server->count; i++)
        pthread_join(server->workers[i].thread, NULL);
    repl_listener_free(server->listener);
    pthread_mutex_destroy(&server->lock);
    explicit_bzero(&server->key, sizeof(server->key));
    gtm_free(server);
}

static bool start_server(struct pg *pg, struct pg_voter_server *server)
{
    pthread_mutex_init(&server->lock, NULL);
    server->call.cancel = &server->cancel;
    int fd = pg_voter_listen(pg, &server->everywhere);
    if (fd < 0)
        return false;
    server->listener = repl_listener_new(fd, &server->key);
    for (; server->listener && server->count < THREADS; server->count++) {
        struct worker *worker = &server->workers[server->count];
        worker->server = server;
        worker->pg.data = pg->data;
        worker->pg.call = &server->call;
        if (gtm_thread_start(&worker->thread, run_worker, worker) != 0)
            break;
    }
    return server->count || pg_fail(pg, GTM_ENOMEM, "out of memory or threads");
}

/* An address that was not up yet when the agent started is taken as soon as it is. */
bool pg_voter_serve(struct pg *pg, struct pg_voter_server **server)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    struct pg_path place = pg_path("%s %u", me->host, me->port);
    struct repl_channel_key key;
    if (!pg_voter_key(pg, &key))
        return *server != NULL;
    if (*server && pg_same((*server)->place.s, place.s) &&
        pg_same((*server)->key.derived, key.derived) &&
        !((*server)->everywhere && is_own_address(me->host)))
        return true;
    pg_voter_end_server(*server);
    if (!(*server = gtm_calloc(1, sizeof(**server))))
        return pg_fail(pg, GTM_ENOMEM, "out of memory");
    (*server)->place = place;
    (*server)->key = key;
    if (start_server(pg, *server))
        return true;
    pg_voter_end_server(*server);
    *server = NULL;
    return false;
}
