/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of ended probes and the event that works it off. Results are told from one place, never
 * from inside a callback of curl or libevent, so that what they cause (new probes, closed probers)
 * cannot re-enter either. See probe.h; the engine's thread.
 */
#include "health/probe/probe.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "health/probe/probe_icmp.h"
#include "health/probe/shard.h"

#include <event2/event.h>

#define SETTLE_ROUNDS 64 /* then other events get their turn */

const struct health_probe_ops *health_probe_ops_of(const struct health_spec *spec)
{
    switch (spec->kind) {
    case GTM_MONITOR_HTTP:
        return spec->http_version == GTM_HTTP_2 ? &health_probe_http : &health_probe_http1;
    case GTM_MONITOR_HTTPS:
    case GTM_MONITOR_GRPC:
    case GTM_MONITOR_PROMETHEUS:
        return &health_probe_http;
    case GTM_MONITOR_TCP:
    case GTM_MONITOR_TLS:
        return &health_probe_tcp;
    case GTM_MONITOR_EXEC:
        return &health_probe_exec;
    case GTM_MONITOR_DNS:
        return &health_probe_dns;
    case GTM_MONITOR_ICMP:
        return &health_probe_icmp;
    case GTM_MONITOR_POSTGRESQL:
        return &health_probe_postgresql;
    case GTM_MONITOR_MYSQL:
        return &health_probe_mysql;
    case GTM_MONITOR_REDIS:
        return &health_probe_redis;
    default:
        return NULL;
    }
}

static void on_after(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    health__io_settle(ctx);
}

int health__io_init(struct health_io *io, struct event_base *base, const struct gtm_clock *clock)
{
    io->base = base;
    io->clock = clock;
    TAILQ_INIT(&io->done);
    io->after = event_new(base, -1, 0, on_after, io);
    return io->after ? GTM_OK : GTM_ENOMEM;
}

void health__io_fini(struct health_io *io)
{
    if (io->after)
        event_free(io->after);
    io->after = NULL;
    health__icmp_free(io->icmp);
    io->icmp = NULL;
    gtm_map_free(io->peers, NULL);
    io->peers = NULL;
}

void health__io_soon(struct health_io *io)
{
    event_active(io->after, EV_TIMEOUT, 1);
}

/* Forgets an ended probe that was not told yet. */
static void forget(struct health_probe *probe)
{
    if (probe->ended)
        TAILQ_REMOVE(&probe->io->done, probe, of_done);
    probe->ended = false;
}

void health__io_settle(struct health_io *io)
{
    for (unsigned i = 0; i < SETTLE_ROUNDS; i++) {
        bool ran = health__shards_run(io->shards);
        struct health_probe *probe = TAILQ_FIRST(&io->done);
        if (!probe && !ran)
            return;
        while ((probe = TAILQ_FIRST(&io->done)) != NULL) {
            forget(probe);
            io->on_done(io->ctx, probe);
        }
    }
    health__io_soon(io);
}

void health__probe_begin(struct health_probe *probe)
{
    probe->start_ns = gtm_mono_ns(probe->io->clock);
    probe->outcome = (struct health_outcome){0};
}

void health__probe_connected(struct health_probe *probe, bool reused)
{
    if (probe->io->on_connected)
        probe->io->on_connected(probe->io->ctx, probe, reused);
}

void health__probe_complete(struct health_probe *probe, const struct health_outcome *outcome)
{
    struct health_io *io = probe->io;
    uint64_t us = (gtm_mono_ns(io->clock) - probe->start_ns) / 1000u;
    probe->outcome = *outcome;
    probe->outcome.latency_us = us < UINT32_MAX ? (uint32_t)us : UINT32_MAX;
    probe->ended = true;
    TAILQ_INSERT_TAIL(&io->done, probe, of_done);
    health__io_soon(io);
}

enum health_phase health__probe_cancel(const struct health_probe_ops *ops, void *prober,
                                       struct health_probe *probe)
{
    if (probe->run)
        return ops->cancel(prober, probe);
    forget(probe);
    return probe->outcome.phase;
}

void *health__prober_open(struct health_io *io, const struct health_spec *spec)
{
    struct health_prober *p = gtm_calloc(1, sizeof(*p));
    if (p)
        *p = (struct health_prober){.io = io, .spec = spec};
    return p;
}

void health__prober_close(void *prober)
{
    gtm_free(prober);
}
