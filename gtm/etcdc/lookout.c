/* SPDX-License-Identifier: Apache-2.0
 *
 * What a client asks by itself, beside its user's calls. While the nearest member answers in its
 * usual time, it asks nothing.
 * - Polls: a member whose calls are late is asked for its status, which needs no quorum. The answer
 *   shows that the member lives, and tells of a new leader within POLL_MS.
 * - Probes: a member that is left out, though it would be preferred, is asked for a read by quorum.
 *   No call has to wait for that, and calls return to the member as soon as it succeeds.
 * - The survey: while calls go to a far member, the round trips to the others are measured.
 */
#include "gtm/etcdc/call_int.h"

#include "gtm/base/backoff.h"

#define MS_NS        UINT64_C(1000000)
#define LATE_MS      50u /* beyond the usual time */
#define POLL_MS      30u
#define POLL_SLOW_MS 500u
#define ELECTION_NS  (6000 * MS_NS) /* a longer stall is an outage, and polled slowly */
#define PROBE_MS     300u
#define PROBE_MAX_MS 1000u
#define SURVEY_NS    (30000 * MS_NS)

void etcdc__look_soon(struct etcdc *client, uint64_t ms)
{
    gtm_timer_soon(client->lookout, ms);
}

/* True when the time has come; otherwise the lookout runs again then. */
static bool is_due(struct etcdc *client, uint64_t at_ns, uint64_t now_ns)
{
    if (at_ns > now_ns)
        etcdc__look_soon(client, (at_ns - now_ns) / MS_NS + 1);
    return at_ns <= now_ns;
}

/* --- polls --- */

unsigned etcdc__late_ms(const struct etcdc *client, size_t endpoint)
{
    return client->endpoints[endpoint].stalled_ns ? 0 : etcdc__usual_ms(client, endpoint) + LATE_MS;
}

/* False: the member does not tell its status, or not to this user. */
static bool leader_of(const struct gtm_http_result *result, uint64_t *ret_leader)
{
    char text[ETCDC__TEXT_BYTES];
    struct etcdc__decoded got;
    if (result->code != GTM_OK ||
        etcdc__error_of_body(result->body, result->body_len, result->status, text) != ETCDC_OK)
        return false;
    struct gtm_json *json = gtm_json_parse(result->body, result->body_len, NULL);
    int code = etcdc__decode(ETCDC__STATUS, json, result->body_len, &got);
    *ret_leader = got.status.leader;
    etcdc__decoded_fini(&got);
    gtm_json_free(json);
    return code == ETCDC_OK;
}

static void on_poll(void *arg, const struct gtm_http_result *result)
{
    const struct etcdc__greeting *g = arg;
    struct etcdc *client = g->client;
    struct etcdc__endpoint *e = &client->endpoints[g->endpoint];
    uint64_t now_ns = gtm_mono_ns(client->clock), leader = 0;
    bool told = leader_of(result, &leader);
    bool slowly = !told || etcdc__overloaded(client) ||
                  (e->stalled_ns && now_ns - e->stalled_ns > ELECTION_NS);
    e->poll = NULL;
    e->poll_at_ns = now_ns + (slowly ? POLL_SLOW_MS : POLL_MS) * MS_NS;
    etcdc__look_soon(client, 0);
    if (result->code != GTM_OK)
        return;
    etcdc__heard(client, g->endpoint, result);
    bool is_new = leader && (leader != e->leader || e->leaderless);
    e->leaderless = told ? !leader : e->leaderless;
    e->leader = leader ? leader : e->leader;
    if (leader || !told)
        etcdc__leader_known(client, g->endpoint, is_new);
}

static void poll_member(struct etcdc *client, size_t endpoint, uint64_t now_ns)
{
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    const struct etcdc__question question = {.path = "/v3/maintenance/status",
                                             .body = "{}",
                                             .as_user = true,
                                             .done = on_poll,
                                             .arg = &e->greeting}; /* it names the endpoint */
    if (!e->stalled_ns)
        e->stalled_ns = now_ns;
    if (!e->poll && is_due(client, e->poll_at_ns, now_ns) &&
        etcdc__ask(client, endpoint, &question, &e->poll) != ETCDC_OK)
        etcdc__look_soon(client, POLL_SLOW_MS);
}

static bool is_late(struct etcdc *client, const struct etcdc__try *try, uint64_t now_ns)
{
    const struct etcdc__call *call = try->call;
    if (try->state != ETCDC__SENT || !call->leader_check || call->kind == ETCDC__STREAM)
        return try->state == ETCDC__AWAITS_LEADER;
    return is_due(client, try->began_ns + etcdc__late_ms(client, try->endpoint) * MS_NS, now_ns);
}

/* --- probes --- */

static void on_probe(void *arg, const struct etcdc_answer *answer)
{
    struct etcdc__endpoint *e = arg;
    struct etcdc *client = e->greeting.client;
    uint64_t ms =
        gtm_backoff_ms(PROBE_MS, PROBE_MAX_MS, e->failures, (uint32_t)gtm_rand_next(&client->rand));
    e->probing = false;
    e->probe_at_ns = gtm_mono_ns(client->clock) + ms * MS_NS;
    /* etcd checks permissions after it has reached its quorum. TLS fails in the greeting. */
    if (answer->code == ETCDC_E_DENIED && e->greeted == ETCDC__KNOWN)
        etcdc__endpoint_good(client, e->greeting.endpoint, 0);
    etcdc__look_soon(client, 0);
}

static void probe(struct etcdc *client, size_t endpoint, uint64_t now_ns)
{
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    struct gtm_buf body = {0};
    struct etcdc__call *call;
    /* A wrong answer or overload does not pass as soon as an outage may: those wait their time. */
    bool outage = e->failure == ETCDC_E_CONNECT || e->failure == ETCDC_E_UNAVAILABLE ||
                  e->failure == ETCDC_E_NO_LEADER ||
                  (e->failure == ETCDC_E_TIMEOUT && !etcdc__overloaded(client));
    if (e->probing || !is_due(client, e->probe_at_ns, now_ns) ||
        (!outage && !is_due(client, e->ejected_until_ns, now_ns)))
        return;
    etcdc__write_range(&body, etcdc_str("/"), etcdc_bytes(NULL, 0), 1, 0, ETCDC_KEYS_ONLY);
    e->probing = etcdc__call_start(client, ETCDC__RANGE, 0, &body, on_probe, e, &call) == ETCDC_OK;
    if (e->probing)
        call->only = endpoint;
    else
        etcdc__look_soon(client, PROBE_MAX_MS);
}

static void look_for_better(struct etcdc *client, uint64_t now_ns)
{
    size_t chosen = etcdc__choose(client, 0);
    /* While no cluster is expected, the first answer decides: that is for the user's calls. */
    if (!client->cluster_id)
        return;
    bool survey = client->endpoints[chosen].rtt_us > ETCDC__NEAR_US &&
                  is_due(client, client->survey_at_ns, now_ns);
    if (survey)
        client->survey_at_ns = now_ns + SURVEY_NS;
    for (size_t i = 0; i < client->endpoints_count; i++) {
        bool left_out = client->endpoints[i].failure != ETCDC_OK;
        if (i == chosen || client->endpoints[i].retired)
            continue;
        if (left_out && (survey || etcdc__preferred(client, i, chosen)))
            probe(client, i, now_ns);
        else if (survey && etcdc__greet(client, i) != ETCDC_OK)
            return;
    }
}

void etcdc__lookout(void *arg)
{
    struct etcdc *client = arg;
    uint64_t now_ns = gtm_mono_ns(client->clock);
    for (const struct etcdc__call *call = client->calls; call; call = call->next)
        for (const struct etcdc__try *try = call->tries; try; try = try->next)
            if (is_late(client, try, now_ns))
                poll_member(client, try->endpoint, now_ns);
    look_for_better(client, now_ns);
}
