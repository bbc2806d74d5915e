/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/traffic/signer needs of the daemon.
 */
#include "gtm/traffic/signer/signer.h"

#include "dns/server/server.h"
#include "gtm/daemon/daemon.h"

#include <stdlib.h>

bool gtmd__may_write(void *ctx)
{
    const struct gtmd *d = ctx;
    return d->phase == GTMD_SERVING || (d->phase == GTMD_STOPPING && d->served && !d->frozen);
}

struct count {
    const struct gtm_clock *clock;
    struct gtm_others_time *others;
    int64_t latest_s; /* by so much the latest of their clocks is ahead of this one */
};

static void count_clock(void *arg, const struct gtm_peer *peer)
{
    struct count *count = arg;
    if (!peer->has_clock)
        return;
    int64_t ahead_s = gtm_peer_ahead_ms(peer, count->clock) / 1000;
    if (ahead_s > count->latest_s)
        count->latest_s = ahead_s;
    if (!peer->up)
        return;
    if (llabs(ahead_s) > GTM_TRUST_OFF_S)
        count->others->differ++;
    else
        count->others->agree++;
}

static void others(void *ctx, struct gtm_others_time *ret)
{
    const struct gtmd *d = ctx;
    struct count count = {d->clock, ret, INT64_MIN};
    ret->unheard = !gtm_peers_know_the_time(d->peers);
    ret->off_s = gtm_peers_clock_off_ms(d->peers) / 1000;
    gtm_peers_each(d->peers, count_clock, &count);
    if (count.latest_s != INT64_MIN && count.latest_s < 0)
        ret->lead_s = -count.latest_s;
    ret->shut_out = d->cluster && d->peers && !gtm_certificates_good(d, GTM_CERTIFICATE_API);
}

static uint64_t unsigned_answers(void *ctx)
{
    const struct gtmd *d = ctx;
    struct dns_counters counters = {0};
    if (d->dns)
        dns_server_counters(d->dns, &counters);
    return counters.n[DNS_CNT_UNSIGNED];
}

/* A revision is tried again by itself, and an operator's reload by the operator. */
static void signs_again(void *ctx)
{
    const struct gtmd *d = ctx;
    for (size_t z = 0; z < d->now.intent->zones_count; z++) {
        bool warning = false;
        if (gtm_reload_zone_error(d->reload, z, &warning, &(int64_t){0}) && !warning)
            gtm_reload_zone(d->reload, z);
    }
}

static void compile_again(void *ctx)
{
    const struct gtmd *d = ctx;
    (void)!gtm_reload_again(d->reload, NULL, NULL); /* full of others: they will do it */
}

int gtmd__make_signer(struct gtmd *d)
{
    d->signer = gtm_signer_new(&(struct gtm_signer_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .data_dir = d->now.node->data_dir,
                                                         .keyless = !d->now.node->dnssec_keys,
                                                         .may_write = gtmd__may_write,
                                                         .others = others,
                                                         .unsigned_answers = unsigned_answers,
                                                         .signs_again = signs_again,
                                                         .compile_again = compile_again,
                                                         .ctx = d});
    return d->signer ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
