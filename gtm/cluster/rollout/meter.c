/* SPDX-License-Identifier: Apache-2.0
 *
 * How this name server fares. Answers are counted anyway; no query is timed, so for latency the
 * node asks itself, and waits behind its users as they do. Of a burst only the fastest counts: a
 * busy machine delays some answers, a revision that costs too much delays all.
 */
#include "dns/server/server.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/rollout/rollout_int.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define PROBES   8   /* of a burst */
#define PROBE_MS 100 /* one that is lost counts as that, and ends the burst */

struct rollout__burst {
    struct gtm_rollouts *r; /* NULL: nobody waits any more */
    struct gtm_listen at;
    uint32_t fastest_us; /* 0: it cannot ask */
};

/* --- answers --- */

static struct policy_rollout_sample totals(const struct gtm_rollouts *r)
{
    struct dns_counters c = {0};
    dns_server_counters(r->opts.dns, &c);
    struct policy_rollout_sample sample = {.answers = c.n[DNS_CNT_NOERROR] + c.n[DNS_CNT_REFERRAL],
                                           .misses = {c.n[DNS_CNT_SERVFAIL], c.n[DNS_CNT_REFUSED],
                                                      c.n[DNS_CNT_NXDOMAIN], c.n[DNS_CNT_NODATA]}};
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        sample.answers += sample.misses[m];
    return sample;
}

static struct policy_rollout_sample after(const struct gtm_rollouts *r,
                                          const struct policy_rollout_sample *then)
{
    const struct rollout__meter *meter = &r->meter;
    struct policy_rollout_sample sample = totals(r);
    sample.answers -= then->answers;
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        sample.misses[m] -= then->misses[m];
    sample.bursts = meter->bursts;
    for (unsigned i = 0; i < meter->bursts && i < ROLLOUT__BURSTS; i++)
        if (i == 0 || meter->fastest_us[i] < sample.latency_us)
            sample.latency_us = meter->fastest_us[i];
    return sample;
}

void rollout__meter_second(struct gtm_rollouts *r)
{
    r->meter.seconds[r->meter.seconds_at] = totals(r);
    r->meter.seconds_at = (r->meter.seconds_at + 1) % ROLLOUT__BEFORE_S;
}

void rollout__meter_installed(struct gtm_rollouts *r)
{
    struct rollout__meter *meter = &r->meter;
    if (meter->loaded_ms == r->host->now->intent_loaded_ms)
        return;
    meter->loaded_ms = r->host->now->intent_loaded_ms;
    meter->forgot_ms = gtm_mono_ms(r->host->common);
    meter->had_users = rollout__meter_before(r).answers >= POLICY_ROLLOUT_ANSWERS_MIN;
    meter->seconds[0] = totals(r);
    for (unsigned i = 1; i < ROLLOUT__BEFORE_S; i++)
        meter->seconds[i] = meter->seconds[0];
}

void rollout__meter_begin(struct gtm_rollouts *r)
{
    if (r->meter.burst)
        r->meter.burst->r = NULL;
    r->meter.burst = NULL;
    r->meter.bursts = 0;
    if (!r->stopped)
        r->meter.zero = totals(r);
}

struct policy_rollout_sample rollout__meter_before(const struct gtm_rollouts *r)
{
    struct policy_rollout_sample sample = after(r, &r->meter.seconds[r->meter.seconds_at]);
    if (sample.latency_us >= PROBE_MS * 1000)
        sample.latency_us = 0; /* it does not hear itself, as behind a proxy */
    return sample;
}

struct policy_rollout_sample rollout__meter_since(const struct gtm_rollouts *r)
{
    return after(r, &r->meter.zero);
}

/* --- latency --- */

/* Bound to the very address, so that nothing leaves a machine which does not have it. -1: none. */
static int open_to_self(const struct gtm_listen *at)
{
    struct sockaddr_storage from = at->addr;
    if (from.ss_family == AF_INET)
        ((struct sockaddr_in *)&from)->sin_port = 0;
    else
        ((struct sockaddr_in6 *)&from)->sin6_port = 0;
    int fd = socket(from.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || (bind(fd, (const struct sockaddr *)&from, at->addr_len) == 0 &&
                   connect(fd, (const struct sockaddr *)&at->addr, at->addr_len) == 0))
        return fd;
    close(fd);
    return -1;
}

/* Helper thread. Opcode STATUS gets NOTIMP, and so is none of the answers that are compared. */
static void work_burst(void *arg)
{
    static const uint8_t query[] = {0, 0, 2 << 3, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 6, 0, 1};
    struct rollout__burst *burst = arg;
    struct pollfd wait = {.fd = open_to_self(&burst->at), .events = POLLIN};
    uint8_t reply[512];
    if (wait.fd < 0)
        return;
    burst->fastest_us = PROBE_MS * 1000;
    for (unsigned i = 0; i < PROBES; i++) {
        uint64_t sent_ns = gtm_mono_ns(gtm_clock_system());
        if (send(wait.fd, query, sizeof(query), 0) < 0 || poll(&wait, 1, PROBE_MS) != 1 ||
            recv(wait.fd, reply, sizeof(reply), 0) < 0)
            break;
        uint64_t took_us = (gtm_mono_ns(gtm_clock_system()) - sent_ns) / 1000 + 1;
        if (took_us < burst->fastest_us)
            burst->fastest_us = (uint32_t)took_us;
    }
    close(wait.fd);
}

static void note_burst(struct gtm_rollouts *r, uint32_t fastest_us)
{
    r->meter.burst = NULL;
    r->meter.fastest_us[r->meter.bursts++ % ROLLOUT__BURSTS] = fastest_us;
    if (r->meter.bursts == 1)
        gtm_timer_soon(r->look, 0);
}

static void burst_done(void *arg)
{
    struct rollout__burst *burst = arg;
    if (burst->r)
        note_burst(burst->r, burst->fastest_us);
    gtm_free(burst);
}

void rollout__meter_probe(struct gtm_rollouts *r)
{
    const struct gtm_node *node = r->host->now->node;
    if (r->meter.burst)
        return;
    struct rollout__burst *burst = node->dns_listen_count ? gtm_calloc(1, sizeof(*burst)) : NULL;
    if (burst)
        *burst = (struct rollout__burst){.r = r, .at = node->dns_listen[0]};
    if (burst && gtm_loop_work_sure(r->host->loop, work_burst, burst_done, burst) == GTM_OK) {
        r->meter.burst = burst;
        return;
    }
    gtm_free(burst);
    note_burst(r, 0);
}
