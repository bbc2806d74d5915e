/* SPDX-License-Identifier: Apache-2.0
 *
 * The http probe for HTTP/1.1 without TLS, on sockets of its own. Large fleets mostly use this
 * check, and libcurl needs several times as much CPU time for it as the kernel does.
 *
 * Happy path: start → an idle connection, or a new one → request → answer → idle again.
 * Failure modes: a reused connection that breaks before any answer says nothing about the server,
 * so the same probe goes on over a new one. A connection is closed unless its answer has ended
 * cleanly. On cancel: the connection is closed. The engine's thread. See probe.h.
 */
#include "health/probe/probe.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "health/probe/connect.h"
#include "health/probe/http1.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#define RECEIVE_BYTES 16384
#define READS_MAX     32 /* in a row; then other targets get their turn */
/* One second more, as libcurl rounds: a check that runs once a minute still finds its connection.
 */
#define LIFE_NS      ((HEALTH_CONNECTION_LIFE_S + 1) * UINT64_C(1000000000))
#define PEER_TARGETS 80 /* so many are probed early when the server closes one connection */

/* One address and port. Its targets share their connections, so that a hundred virtual hosts do
 * not occupy a hundred of the server's workers. */
struct peer {
    struct health_io *io;
    LIST_HEAD(, prober) probers;
    LIST_HEAD(, connection) idle;
    unsigned prober_count;
};

struct prober {
    const struct health_spec *spec;
    struct peer *peer;
    LIST_ENTRY(prober) of_peer;
    char *request;
    void *owner; /* for io->on_hangup; NULL until the server has kept a connection */
    unsigned runs;
    bool reused; /* the last regular probe found a connection */
};

struct connection {
    struct event ev; /* edge-triggered, so that it is added only once */
    struct peer *peer;
    LIST_ENTRY(connection) of_idle;
    struct run *run; /* NULL while idle */
    uint64_t expires_ns;
    bool watched; /* it is news when the server closes it */
    bool closed;  /* by the server; no further event tells of that */
};

struct run {
    struct prober *prober;
    struct health_probe *probe;
    struct connection *connection; /* or NULL */
    bool fresh, reused, connected;
    const char *unsent;
    struct health_http1 reader;
};

/* --- connections --- */

static void on_event(evutil_socket_t fd, short what, void *ctx);

static void hang_up(struct connection *c)
{
    if (c->run)
        c->run->connection = NULL;
    else
        LIST_REMOVE(c, of_idle);
    event_del(&c->ev);
    close(event_get_fd(&c->ev));
    gtm_free(c);
}

/* Closes the idle connections that are too old, and those beyond one for each target. */
static void prune(struct peer *peer, uint64_t now_ns)
{
    unsigned kept = 0;
    for (struct connection *c = LIST_FIRST(&peer->idle), *next; c; c = next) {
        next = LIST_NEXT(c, of_idle);
        if (now_ns >= c->expires_ns || ++kept > peer->prober_count)
            hang_up(c);
    }
}

/* The server has given up the connection, which is news for the targets that rely on it. */
static void lose(struct connection *c)
{
    const struct peer *peer = c->peer;
    const struct prober *knows = c->run ? c->run->prober : NULL;
    bool news = c->watched && peer->io->on_hangup;
    hang_up(c);
    for (const struct prober *p = LIST_FIRST(&peer->probers); news && p; p = LIST_NEXT(p, of_peer))
        if (p->owner && p != knows)
            peer->io->on_hangup(peer->io->ctx, p->owner);
}

/* --- one probe --- */

static enum health_phase http1_phase(const struct health_probe *probe)
{
    const struct run *run = probe->run;
    return run->connected ? health_answer_phase(&run->reader.answer) : HEALTH_PHASE_CONNECT;
}

/* Lets go of the probe, and returns its outcome. */
static struct health_outcome release(struct run *run)
{
    struct connection *c = run->connection;
    struct health_outcome outcome = health_answer_take(&run->reader.answer);
    outcome.phase = http1_phase(run->probe);
    if (c && run->reader.reusable && !run->fresh && !*run->unsent) {
        c->run = NULL;
        LIST_INSERT_HEAD(&c->peer->idle, c, of_idle);
        if (c->closed)
            event_active(&c->ev, EV_READ, 0);
    } else if (c) {
        hang_up(c);
    }
    run->prober->runs--;
    run->probe->run = NULL;
    gtm_free(run);
    return outcome;
}

static void finish(struct run *run)
{
    struct health_probe *probe = run->probe;
    struct health_outcome outcome = release(run);
    health__probe_complete(probe, &outcome);
}

static void fail(struct run *run, int os_error)
{
    health_outcome_from_errno(&run->reader.answer.outcome, os_error);
    finish(run);
}

static void dial(struct run *run)
{
    struct prober *p = run->prober;
    struct connection *c = gtm_calloc(1, sizeof(*c));
    int fd = -1, os_error = c ? health_connect_for_request(p->spec, &fd) : ENOMEM;
    run->reused = run->connected = false;
    run->unsent = p->request;
    if (os_error != 0) {
        gtm_free(c);
        fail(run, os_error);
        return;
    }
    c->peer = p->peer;
    c->run = run;
    c->expires_ns = run->probe->start_ns + LIFE_NS;
    run->connection = c;
    event_assign(&c->ev, p->peer->io->base, fd, EV_READ | EV_WRITE | EV_CLOSED | EV_ET | EV_PERSIST,
                 on_event, c);
    if (event_add(&c->ev, NULL) != 0)
        fail(run, ENOMEM);
}

static void try_again(struct run *run)
{
    lose(run->connection);
    run->reader = (struct health_http1){.answer.spec = run->prober->spec};
    dial(run);
}

static void on_broken(struct run *run, int os_error)
{
    if (run->reused && run->reader.answer.header_bytes == 0) {
        try_again(run);
        return;
    }
    health_http1_closed(&run->reader, os_error);
    if (run->reader.answer.outcome.result == HEALTH_RESULT_RESET)
        lose(run->connection);
    finish(run);
}

static void on_connected(struct run *run)
{
    struct prober *p = run->prober;
    run->connected = true;
    health__probe_connected(run->probe, run->reused);
    if (!run->fresh) {
        /* A closed connection is news only from a server that keeps them between probes. */
        run->connection->watched = run->reused || p->reused;
        p->reused = run->reused;
        if (run->connection->watched)
            p->owner = run->probe->owner;
    }
}

/* On a new connection, the first send also tells whether it was made. Returns false if the run
 * has lost the connection. */
static bool send_request(struct run *run)
{
    struct connection *c = run->connection;
    ssize_t n = send(event_get_fd(&c->ev), run->unsent, strlen(run->unsent), MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        (run->connected ? on_broken : fail)(run, errno);
        return false;
    }
    if (n > 0 && !run->connected)
        on_connected(run);
    run->unsent += n > 0 ? n : 0;
    return true;
}

/* Was this meant for the previous request, or for the idle connection? Some servers send a body
 * after the answer to HEAD, and some announce their close with 408 (RFC 9110 15.5.9). */
static bool is_left_over(const struct run *run)
{
    const struct health_outcome *o = &run->reader.answer.outcome;
    return run->reused && (o->flaw == HEALTH_FLAW_NOT_HTTP ||
                           (o->result == HEALTH_RESULT_STATUS && o->status == 408));
}

/* True when the probe goes on, and more may be waiting. */
static bool receive_some(struct run *run, int fd)
{
    char data[RECEIVE_BYTES];
    ssize_t n = recv(fd, data, sizeof(data), 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n <= 0) {
        on_broken(run, n < 0 ? errno : 0);
    } else if (health_http1_read(&run->reader, data, (size_t)n)) {
        if ((size_t)n < sizeof(data))
            health_connect_acknowledge(fd);
        return true;
    } else if (is_left_over(run)) {
        try_again(run);
    } else if (run->reader.answer.outcome.flaw == HEALTH_FLAW_NOT_HTTP &&
               health_connected(fd) == ECONNREFUSED) { /* it has read its own request */
        run->connected = false;
        fail(run, ECONNREFUSED);
    } else {
        finish(run);
    }
    return false;
}

static void receive(struct run *run, int fd)
{
    for (unsigned i = 0; i < READS_MAX; i++)
        if (!receive_some(run, fd))
            return;
    /* Adding the event again reports what is left. */
    event_del(&run->connection->ev);
    if (event_add(&run->connection->ev, NULL) != 0)
        fail(run, ENOMEM);
}

static void on_event(evutil_socket_t fd, short what, void *ctx)
{
    struct connection *c = ctx;
    c->closed = c->closed || (what & EV_CLOSED);
    if (c->run && *c->run->unsent && !send_request(c->run))
        return;
    if (!(what & EV_READ))
        return;
    if (c->run)
        receive(c->run, fd);
    else /* closed, or it has sent something that nobody asked for */
        lose(c);
}

static void http1_start(void *ctx, struct health_probe *probe, bool fresh)
{
    static const struct health_outcome no_memory = {.result = HEALTH_RESULT_LOCAL,
                                                    .os_error = ENOMEM};
    struct prober *p = ctx;
    struct run *run = gtm_malloc(sizeof(*run));
    if (!run) {
        health__probe_complete(probe, &no_memory);
        return;
    }
    /* The probe that still runs may hang on a dead connection, and the idle ones may be dead too.
     */
    fresh = p->runs++ > 0 || fresh;
    *run = (struct run){.prober = p, .probe = probe, .fresh = fresh, .unsent = p->request};
    run->reader.answer.spec = p->spec;
    probe->run = run;
    prune(p->peer, probe->start_ns);
    struct connection *c = fresh ? NULL : LIST_FIRST(&p->peer->idle);
    if (!c) {
        dial(run);
        return;
    }
    LIST_REMOVE(c, of_idle);
    c->run = run;
    run->connection = c;
    run->reused = true;
    on_connected(run);
    send_request(run);
}

static enum health_phase http1_cancel(void *ctx, struct health_probe *probe)
{
    (void)ctx;
    return release(probe->run).phase;
}

/* --- targets --- */

/* The map has the newest peer of each address. One that is full lives on through its targets. */
static struct peer *peer_with_room(struct health_io *io, const char *authority)
{
    if (!io->peers)
        io->peers = gtm_map_new();
    struct peer *peer = io->peers ? gtm_map_get(io->peers, authority) : NULL;
    if (peer && peer->prober_count < PEER_TARGETS)
        return peer;
    peer = io->peers ? gtm_map_put_new(io->peers, authority, sizeof(*peer)) : NULL;
    if (!peer)
        return NULL;
    peer->io = io;
    return peer;
}

static void *http1_open(struct health_io *io, const struct health_spec *spec)
{
    struct prober *p = gtm_calloc(1, sizeof(*p));
    char *request = p ? health_http1_request(spec) : NULL;
    struct peer *peer = request ? peer_with_room(io, spec->authority) : NULL;
    if (!peer) {
        gtm_free(request);
        gtm_free(p);
        return NULL;
    }
    *p = (struct prober){.spec = spec, .peer = peer, .request = request};
    LIST_INSERT_HEAD(&peer->probers, p, of_peer);
    peer->prober_count++;
    return p;
}

static void http1_close(void *ctx)
{
    struct prober *p = ctx;
    if (!p)
        return;
    struct peer *peer = p->peer;
    LIST_REMOVE(p, of_peer);
    peer->prober_count--;
    prune(peer, gtm_mono_ns(peer->io->clock));
    if (peer->prober_count == 0) {
        if (gtm_map_get(peer->io->peers, p->spec->authority) == peer)
            gtm_map_remove(peer->io->peers, p->spec->authority);
        gtm_free(peer);
    }
    gtm_free(p->request);
    gtm_free(p);
}

const struct health_probe_ops health_probe_http1 = {.open = http1_open,
                                                    .close = http1_close,
                                                    .start = http1_start,
                                                    .cancel = http1_cancel,
                                                    .phase = http1_phase};
