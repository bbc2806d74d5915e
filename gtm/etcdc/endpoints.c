/* SPDX-License-Identifier: Apache-2.0
 *
 * Which endpoint is asked, and how long answers take. Calls go to the nearest endpoint that works:
 * the first in the order given, unless a later one has less than half its round trip. An endpoint
 * that fails is left out until it has answered well again, which lookout.c finds out. When all are
 * left out, all are tried nevertheless, beginning with those whose back-off (1, 2, 4 … 30 s) is
 * over.
 *
 * A member that is dead or cut off times out and stays away; one that is overloaded times out,
 * answers, and times out again. Each such relapse costs it connections, greetings and watches made
 * anew, which keeps it overloaded. So relapses, and only they, make a patient client wait longer.
 */
#include "gtm/etcdc/call_int.h"

#include "gtm/base/backoff.h"
#include "gtm/base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FIRST_PROBE_NS    500000000ull
#define RISE_US           150000u
#define EJECT_MS          1000u
#define EJECT_MAX_MS      30000u
#define RELAPSE_NS        5000000000ull /* after it answered again */
#define RELAPSES_A_DOUBLE 3u            /* an election may look like one or two */
#define RELAPSES_MAX      8u
#define FORGIVEN_NS       3000000000ull /* for each */
#define LOWER_NS          2000000000ull /* a paused member may answer with what it had, for a moment */

const char *etcdc__url(const struct etcdc *client, size_t endpoint)
{
    return endpoint < client->endpoints_count ? client->endpoints[endpoint].url : "";
}

size_t etcdc__place(const struct etcdc *client, size_t number)
{
    for (size_t i = 0; i < client->endpoints_count; i++)
        if (!client->endpoints[i].retired && number-- == 0)
            return i;
    return ETCDC__NOWHERE;
}

size_t etcdc__urls(const struct etcdc *client, const char *ret[ETCDC_ENDPOINTS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < client->endpoints_count; i++)
        if (!client->endpoints[i].retired)
            ret[count++] = client->endpoints[i].url;
    return count;
}

/* --- distances --- */

/* The kernel's round trip does not grow with the load on either side, as answer times do. */
void etcdc__heard(struct etcdc *client, size_t endpoint, const struct gtm_http_result *result)
{
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    if (result->rtt_us)
        e->rtt_us = result->rtt_us;
    e->heard_ns = gtm_mono_ns(client->clock);
}

void etcdc__measure_quorum(struct etcdc *client, size_t endpoint, uint64_t latency_us)
{
    uint64_t rtt_us = client->endpoints[endpoint].rtt_us, mean_us = client->quorum_us;
    uint64_t us = latency_us > rtt_us ? latency_us - rtt_us : 1;
    /* One answer that a stall held up says nothing of the distance. */
    uint64_t most_us = 2 * (mean_us + client->quorum_var_us) + RISE_US;
    us = mean_us && us > most_us ? most_us : us;
    uint64_t off_us = us > mean_us ? us - mean_us : mean_us - us;
    client->quorum_var_us = mean_us ? (client->quorum_var_us * 3 + off_us) / 4 : us / 2;
    client->quorum_us = mean_us ? (mean_us * 7 + us) / 8 : us;
}

unsigned etcdc__usual_ms(const struct etcdc *client, size_t endpoint)
{
    uint64_t us = client->endpoints[endpoint].rtt_us + client->quorum_us + client->quorum_var_us;
    return (unsigned)(us / 1000u);
}

unsigned etcdc_answer_ms(const struct etcdc *client)
{
    return etcdc__usual_ms(client, etcdc__choose(client, 0));
}

bool etcdc__nearer(const struct etcdc *client, size_t a, size_t b)
{
    uint64_t a_us = client->endpoints[a].rtt_us, b_us = client->endpoints[b].rtt_us;
    return a_us > 0 && a_us < b_us / 2 && a_us + ETCDC__NEAR_US < b_us;
}

bool etcdc__preferred(const struct etcdc *client, size_t a, size_t b)
{
    return a < b ? !etcdc__nearer(client, b, a) : etcdc__nearer(client, a, b);
}

/* --- the choice --- */

static size_t soonest(const struct etcdc *client, uint32_t tried)
{
    size_t best = ETCDC__NOWHERE;
    for (size_t i = 0; i < client->endpoints_count; i++)
        if (!(tried >> i & 1) && !client->endpoints[i].retired &&
            (best == ETCDC__NOWHERE ||
             client->endpoints[i].ejected_until_ns < client->endpoints[best].ejected_until_ns))
            best = i;
    return best;
}

/* The preferred one of those that work; with `failed`, of those whose back-off is over. */
static size_t best_of(const struct etcdc *client, uint32_t tried, bool failed)
{
    uint64_t now_ns = gtm_mono_ns(client->clock);
    size_t best = ETCDC__NOWHERE;
    for (size_t i = 0; i < client->endpoints_count; i++) {
        const struct etcdc__endpoint *e = &client->endpoints[i];
        bool may = !e->retired && (failed ? e->ejected_until_ns <= now_ns : e->failure == ETCDC_OK);
        if (may && !(tried >> i & 1) && (best == ETCDC__NOWHERE || etcdc__nearer(client, i, best)))
            best = i;
    }
    return best;
}

size_t etcdc__choose(const struct etcdc *client, uint32_t tried)
{
    size_t best = best_of(client, tried, false);
    if (best == ETCDC__NOWHERE)
        best = best_of(client, tried, true);
    return best == ETCDC__NOWHERE ? soonest(client, tried) : best;
}

uint64_t etcdc__soonest_ns(const struct etcdc *client)
{
    size_t i = soonest(client, 0);
    return i == ETCDC__NOWHERE ? 0 : client->endpoints[i].ejected_until_ns;
}

static unsigned relapses(const struct etcdc *client, uint64_t now_ns)
{
    uint64_t forgiven = (now_ns - client->relapsed_ns) / FORGIVEN_NS;
    return forgiven < client->relapses ? client->relapses - (unsigned)forgiven : 0;
}

unsigned etcdc__patient_ms(const struct etcdc *client, unsigned ms)
{
    unsigned doubles = relapses(client, gtm_mono_ns(client->clock)) / RELAPSES_A_DOUBLE;
    uint64_t call_ms = (uint64_t)client->call_ms << doubles;
    call_ms = call_ms < client->patient_ms ? call_ms : client->patient_ms;
    return call_ms > client->call_ms ? (unsigned)(ms * call_ms / client->call_ms) : ms;
}

bool etcdc__overloaded(const struct etcdc *client)
{
    return relapses(client, gtm_mono_ns(client->clock)) >= RELAPSES_A_DOUBLE;
}

void etcdc__timed_out(struct etcdc *client, size_t endpoint)
{
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    uint64_t now_ns = gtm_mono_ns(client->clock);
    e->timed_out = true;
    if (e->back_ns && now_ns - e->back_ns < RELAPSE_NS) {
        unsigned count = relapses(client, now_ns);
        client->relapses = count + (count < RELAPSES_MAX);
        client->relapsed_ns = now_ns;
    }
    e->back_ns = 0;
}

/* A member that is cut off fails in both ways by turns. */
static bool is_silence(int code)
{
    return code == ETCDC_E_CONNECT || code == ETCDC_E_TIMEOUT;
}

/* Once for each cause: one that is away for days is asked now and then. */
static void log_failure(const struct etcdc__endpoint *e, int code, uint64_t ms, bool news)
{
    gtm_log(news ? GTM_LOG_WARN : GTM_LOG_DEBUG, "etcdc", "endpoint left out",
            gtm_kv_str("endpoint", e->url), gtm_kv_str("code", etcdc_word(code)),
            gtm_kv_str("error", e->error), gtm_kv_int("ms", (int64_t)ms));
}

void etcdc__eject(struct etcdc *client, size_t endpoint, int code, const char *text)
{
    if (endpoint >= client->endpoints_count)
        return;
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    uint64_t now_ns = gtm_mono_ns(client->clock);
    snprintf(e->error, sizeof(e->error), "%s%s%s", etcdc_text(code), *text ? ": " : "", text);
    if (e->greeted == ETCDC__KNOWN)
        e->greeted = ETCDC__UNKNOWN;
    if (code == ETCDC_E_TIMEOUT)
        etcdc__timed_out(client, endpoint);
    etcdc__look_soon(client, 0);
    if (e->failure == ETCDC_OK)
        e->probe_at_ns = now_ns + FIRST_PROBE_NS;
    bool news = e->failure != code && !(is_silence(e->failure) && is_silence(code));
    if (news && code == ETCDC_E_STALE_MEMBER) { /* it is back: the outage's back-off is over */
        e->failures = 0;
        e->ejected_until_ns = 0;
    }
    e->failure = code;
    if (now_ns < e->ejected_until_ns) { /* many calls fail of one cause */
        if (news)
            log_failure(e, code, (e->ejected_until_ns - now_ns) / 1000000u, true);
        return;
    }
    uint64_t ms = gtm_backoff_ms(EJECT_MS, EJECT_MAX_MS, e->failures++,
                                 (uint32_t)gtm_rand_next(&client->rand));
    e->ejected_until_ns = now_ns + ms * 1000000u;
    log_failure(e, code, ms, news);
}

void etcdc__endpoint_good(struct etcdc *client, size_t endpoint, uint64_t latency_us)
{
    if (endpoint >= client->endpoints_count)
        return;
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    if (e->failures > 0)
        gtm_log(GTM_LOG_INFO, "etcdc", "endpoint answers again", gtm_kv_str("endpoint", e->url));
    if (e->timed_out)
        e->back_ns = gtm_mono_ns(client->clock);
    e->timed_out = false;
    e->failures = 0;
    e->failure = ETCDC_OK;
    e->ejected_until_ns = 0;
    if (latency_us)
        e->latency_us = e->latency_us ? (e->latency_us * 7 + latency_us) / 8 : latency_us;
}

int etcdc__check_header(struct etcdc *client, size_t endpoint, const struct etcdc_header *header,
                        char *text)
{
    int code = ETCDC_OK;
    text[0] = 0;
    if (header->cluster_id && !client->cluster_id)
        client->cluster_id = header->cluster_id;
    if (header->cluster_id && header->cluster_id != client->cluster_id) {
        code = ETCDC_E_CLUSTER_CHANGED;
        snprintf(text, ETCDC__TEXT_BYTES,
                 "cluster %" PRIx64 " answers, %" PRIx64 " is expected: another etcd at this "
                 "address, or one restored from a backup (an operator must say so)",
                 header->cluster_id, client->cluster_id);
    } else if (header->raft_term && header->raft_term < client->raft_term) {
        code = ETCDC_E_STALE_MEMBER;
        snprintf(text, ETCDC__TEXT_BYTES, "its raft term %" PRIu64 " is below %" PRIu64,
                 header->raft_term, client->raft_term);
    }
    if (code != ETCDC_OK) {
        etcdc__eject(client, endpoint, code, text);
        return code;
    }
    if (header->raft_term)
        client->lower_since_ns = 0;
    if (header->raft_term > client->raft_term)
        client->raft_term = header->raft_term;
    if (endpoint < client->endpoints_count && header->member_id) {
        client->endpoints[endpoint].member_id = header->member_id;
        if (header->raft_term)
            client->endpoints[endpoint].raft_term = header->raft_term;
    }
    return ETCDC_OK;
}

void etcdc__quorum_says(struct etcdc *client, const struct etcdc_header *header)
{
    uint64_t now_ns = gtm_mono_ns(client->clock);
    if (!header->raft_term || header->raft_term >= client->raft_term ||
        header->cluster_id != client->cluster_id)
        return;
    if (!client->lower_since_ns)
        client->lower_since_ns = now_ns;
    if (now_ns - client->lower_since_ns < LOWER_NS)
        return;
    gtm_log(GTM_LOG_WARN, "etcdc",
            "a quorum answers with a lower raft term: etcd was restored from a backup, or a member "
            "had stood for election alone",
            gtm_kv_int("term", (int64_t)header->raft_term),
            gtm_kv_int("before", (int64_t)client->raft_term));
    client->raft_term = header->raft_term;
    client->lower_since_ns = 0;
}

void etcdc_ask_others(struct etcdc *client, const char *endpoint, const char *why)
{
    for (size_t i = 0; etcdc__place(client, 1) != ETCDC__NOWHERE && i < client->endpoints_count;
         i++)
        if (strcmp(client->endpoints[i].url, endpoint) == 0)
            etcdc__eject(client, i, ETCDC_E_STALE_MEMBER, why);
}

void etcdc_expect_cluster(struct etcdc *client, uint64_t cluster_id)
{
    client->cluster_id = cluster_id;
    client->raft_term = 0; /* terms of another cluster say nothing */
    client->lower_since_ns = 0;
    for (size_t i = 0; i < client->endpoints_count; i++) {
        client->endpoints[i].ejected_until_ns = 0;
        client->endpoints[i].failures = 0;
    }
}

size_t etcdc_endpoints(const struct etcdc *client, struct etcdc_endpoint_info *ret, size_t max)
{
    uint64_t now_ns = gtm_mono_ns(client->clock);
    size_t count = 0;
    for (size_t i = 0; i < client->endpoints_count; i++) {
        const struct etcdc__endpoint *e = &client->endpoints[i];
        if (e->retired || count++ >= max)
            continue;
        struct etcdc_endpoint_info *info = &ret[count - 1];
        memset(info, 0, sizeof(*info));
        info->url = e->url;
        info->chosen = i == etcdc__choose(client, 0);
        if (e->ejected_until_ns > now_ns)
            info->ejected_ms = (e->ejected_until_ns - now_ns) / 1000000u + 1;
        info->latency_us = e->latency_us;
        info->member_id = e->member_id;
        info->raft_term = e->raft_term;
        snprintf(info->version, sizeof(info->version), "%s", e->version);
        snprintf(info->error, sizeof(info->error), "%s", e->error);
    }
    return count;
}
