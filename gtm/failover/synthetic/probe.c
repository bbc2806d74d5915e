/* SPDX-License-Identifier: Apache-2.0
 *
 * One probe: one user of one name. At each tick a request begins, whatever became of the last:
 *
 *     an answer whose TTL has not run out, else a new one ► its endpoint ► the monitor's request
 *
 * A request counts in the phase in which it began. A gap counts in full in the phase in which it
 * ends, and in earlier ones as far as it had come.
 */
#include "gtm/failover/synthetic/synthetic_int.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Users wait longer than a monitor that is set to be quick. */
#define TIMEOUT_MIN_MS 2000u
#define TIMEOUT_MAX_MS ((SYNTHETIC_REQUESTS_MAX - 1) * POLICY_OUTAGE_INTERVAL_MS)
#define TIMEOUT_FAR_MS 3500u /* without a written one: a lost SYN, and TLS 1.2 from 600 ms away */
#define QUERY_MS       950   /* the next request then queries the resolver again */

static unsigned ticks_of(unsigned timeout_ms)
{
    timeout_ms = timeout_ms < TIMEOUT_MIN_MS ? TIMEOUT_MIN_MS : timeout_ms;
    return (timeout_ms < TIMEOUT_MAX_MS ? timeout_ms : TIMEOUT_MAX_MS) / POLICY_OUTAGE_INTERVAL_MS;
}

/* ---- how a request ends ---- */

static void end_request(struct synthetic__request *req, int64_t took_us, bool in_region)
{
    struct synthetic__probe *p = req->probe;
    if (p->recent_count == POLICY_OUTAGE_RECENT)
        memmove(p->recent, p->recent + 1, --p->recent_count * sizeof(*p->recent));
    p->recent[p->recent_count++] =
        (struct synthetic__ended){req->asked_us / 1000, took_us, in_region};
    req->in_use = req->resolving = false;
}

/* how: POLICY_REQUEST_FAILED or POLICY_REQUEST_UNSENT. */
static void fail_request(struct synthetic__request *req, int64_t how, const char *why)
{
    struct synthetic__probe *p = req->probe;
    struct synthetic__stats *stats = &p->vantage->stats[req->phase];
    snprintf(p->error, sizeof(p->error), "%s%s%.130s", req->endpoint, req->endpoint[0] ? ": " : "",
             why);
    memcpy(stats->error, p->error, sizeof(stats->error));
    end_request(req, how, false);
    if (how == POLICY_REQUEST_UNSENT) {
        policy_gap_exclude(&p->gap, POLICY_OUTAGE_INTERVAL_MS);
        return;
    }
    policy_tally_failure(&stats->tally);
    if (req->phase == SYNTHETIC_BASELINE)
        policy_tally_failure(&p->baseline);
}

static void count_server(struct synthetic__stats *stats, const char *region)
{
    for (size_t i = 0; i < SYNTHETIC_SERVERS_MAX; i++) {
        if (stats->answered_by[i].answers == 0)
            snprintf(stats->answered_by[i].region, sizeof(stats->answered_by[i].region), "%s",
                     region);
        if (strcmp(stats->answered_by[i].region, region) == 0) {
            stats->answered_by[i].answers++;
            return;
        }
    }
}

static void count_success(struct synthetic__request *req)
{
    struct synthetic__probe *p = req->probe;
    struct synthetic__session *session = p->session;
    uint64_t now_us = gtm_boot_ns() / 1000, took_us = now_us - req->asked_us;
    uint64_t stalled_us = (session->stalled_ms - req->stalled_ms) * 1000;
    took_us -= stalled_us < took_us ? stalled_us : took_us;
    uint32_t took = took_us < UINT32_MAX ? (uint32_t)took_us : UINT32_MAX;
    bool in_region = strcmp(req->region, session->region) == 0;
    policy_outage_max(&p->vantage->stats[session->phase].tally.outage,
                      policy_gap_answer(&p->gap, req->asked_us / 1000, now_us / 1000));
    policy_tally_answer(&p->vantage->stats[req->phase].tally, took);
    count_server(&p->vantage->stats[req->phase], req->region);
    end_request(req, took, in_region);
    if (req->phase == SYNTHETIC_BASELINE) {
        policy_tally_answer(&p->baseline, took);
        session->baseline_answers++;
        session->baseline_in_region += in_region;
    } else if (req->phase <= SYNTHETIC_SOAK) {
        session->answer_ms = now_us / 1000;
        session->in_region_ms = in_region ? now_us / 1000 : session->in_region_ms;
    }
}

void synthetic__on_answer(void *ctx, struct health_request *request, enum health_result result,
                          const char *evidence)
{
    struct synthetic__request *req = (struct synthetic__request *)request;
    synthetic__detect_stall(ctx);
    if (result == HEALTH_RESULT_OK)
        count_success(req);
    else
        fail_request(req,
                     result == HEALTH_RESULT_LOCAL ? POLICY_REQUEST_UNSENT : POLICY_REQUEST_FAILED,
                     evidence);
}

/* ---- how it begins ---- */

static void refuse_unknown_server(struct synthetic__request *req)
{
    const struct synthetic__answer *answer = &req->probe->answer;
    char address[INET6_ADDRSTRLEN] = "", why[SYNTHETIC_ERROR_BYTES];
    if (answer->address.family)
        inet_ntop(answer->address.family == 4 ? AF_INET : AF_INET6, answer->address.addr, address,
                  sizeof(address));
    snprintf(why, sizeof(why), "not asked: the name leads to %.64s, which is none of its endpoints",
             address[0] ? address : answer->host);
    fail_request(req, POLICY_REQUEST_UNSENT, why);
}

/* The address that was answered; behind a CNAME, the endpoint's first. Family 0: it has none. */
static struct gtm_network address_of(const struct synthetic__server *server,
                                     const struct synthetic__answer *answer)
{
    const struct gtm_endpoint *e = server->endpoint;
    struct gtm_network ip = answer->address;
    for (size_t i = 0; !ip.family && server->set && i < server->set->count; i++)
        if (server->set->at[i].answered)
            ip = server->set->at[i].ip;
    if (ip.family || e->resolved || (!e->has_v4 && !e->has_v6))
        return ip;
    ip.family = e->has_v4 ? 4 : 6;
    memcpy(ip.addr, e->has_v4 ? (const void *)&e->v4 : &e->v6, e->has_v4 ? 4 : 16);
    return ip;
}

/* Looked up each time: what the configuration no longer names is not asked. */
static void send_request(struct synthetic__request *req)
{
    struct synthetic__probe *p = req->probe;
    const struct gtm_intent *intent = p->session->opts->host->now->intent;
    struct synthetic__server server;
    struct gtm_error err = {0};
    req->resolving = false;
    if (!synthetic__server_of(gtm_state_facts(p->session->opts->state)->states, p->name, &p->answer,
                              &server)) {
        p->answer_until_ms = 0;
        refuse_unknown_server(req);
        return;
    }
    const struct gtm_endpoint *e = server.endpoint;
    snprintf(req->endpoint, sizeof(req->endpoint), "%s", e->name);
    snprintf(req->region, sizeof(req->region), "%s", intent->regions[e->region].name);
    struct gtm_network ip = address_of(&server, &p->answer);
    if (!server.monitor || !ip.family) {
        fail_request(req, POLICY_REQUEST_UNSENT,
                     "not asked: it has no address, or no monitor that connects");
        return;
    }
    struct health_target target = {.key = "scout",
                                   .family = ip.family == 4 ? AF_INET : AF_INET6,
                                   .monitor = server.monitor,
                                   .pool = server.pool->name,
                                   .endpoint = e->name,
                                   .host = e->resolved ? e->host : NULL};
    memcpy(&target.addr, ip.addr, sizeof(target.addr));
    p->timeout_ticks =
        ticks_of(server.monitor->adaptive ? TIMEOUT_FAR_MS : server.monitor->timeout_ms);
    if (health_line_point(p->session->asker, &target, &p->line, &err) == GTM_OK)
        health_request_start(&req->health, p->line);
    else
        fail_request(req, POLICY_REQUEST_UNSENT, err.text);
}

/* A provider may choose by chance. Unless users are away, a probe queries it again until it is sent
 * to the region that is left: else nobody might be there to leave, or to come home. */
static bool must_query_again(const struct synthetic__probe *p)
{
    const struct gtm_intent *intent = p->session->opts->host->now->intent;
    return p->name->resolver.addr_len > 0 && p->session->phase != SYNTHETIC_LEAVE &&
           p->session->phase != SYNTHETIC_SOAK &&
           !synthetic__leads_to(gtm_state_facts(p->session->opts->state)->states, p->name,
                                &p->answer, gtm_intent_region(intent, p->session->region));
}

/* Sends the requests that wait for a DNS answer. With answer NULL it ends them with `why`, and
 * took_us is POLICY_REQUEST_FAILED or POLICY_REQUEST_UNSENT. */
static void on_resolved(struct synthetic__probe *p, const struct synthetic__answer *answer,
                        int64_t took_us, const char *why)
{
    if (answer) {
        p->answer = *answer;
        p->answer_until_ms =
            must_query_again(p) ? 0 : synthetic__now_ms() + answer->ttl_s * UINT64_C(1000);
    }
    for (size_t i = 0; i < SYNTHETIC_REQUESTS_MAX; i++) {
        if (p->requests[i].resolving && answer)
            send_request(&p->requests[i]);
        else if (p->requests[i].resolving)
            fail_request(&p->requests[i], took_us, why);
    }
}

/* With a random policy, the probe draws until it is sent to its own region: else none might be
 * there to leave, or to come back. While users are away it takes the first answer. */
static void resolve_locally(struct synthetic__probe *p)
{
    const struct gtm_synthetic_opts *opts = p->session->opts;
    int region = gtm_intent_region(opts->host->now->intent, p->vantage->region);
    bool away = p->session->phase == SYNTHETIC_LEAVE || p->session->phase == SYNTHETIC_SOAK,
         found = false;
    struct synthetic__answer answer;
    char why[SYNTHETIC_ERROR_BYTES];
    for (unsigned draw = 0; draw < SYNTHETIC_DRAWS_MAX; draw++) {
        found = synthetic__resolve(opts, p->name, &p->client, &answer, why);
        if (!found || away ||
            synthetic__leads_to(gtm_state_facts(opts->state)->states, p->name, &answer, region))
            break;
    }
    on_resolved(p, found ? &answer : NULL, POLICY_REQUEST_FAILED, why);
}

static const char *resolver_of(const struct synthetic__probe *p)
{
    return p->session->resolver.addr_len > 0 ? p->session->resolver.text : p->name->resolver.text;
}

/* A query that fails for lack of this node's memory or sockets says nothing about users. */
static void fail_query(struct synthetic__probe *p, int os_error)
{
    struct health_outcome outcome = {0};
    char why[SYNTHETIC_ERROR_BYTES];
    health_outcome_from_errno(&outcome, os_error);
    bool local = outcome.result == HEALTH_RESULT_LOCAL;
    snprintf(why, sizeof(why), "resolver %s: %s", resolver_of(p),
             local ? "this node cannot ask it" : health_result_word(outcome.result));
    on_resolved(p, NULL, local ? POLICY_REQUEST_UNSENT : POLICY_REQUEST_FAILED, why);
}

static void on_reply(void *ctx, int status, int timeouts, unsigned char *message, int len)
{
    struct synthetic__probe *p = ctx;
    struct synthetic__answer answer;
    char why[SYNTHETIC_ERROR_BYTES];
    (void)timeouts;
    p->querying = false;
    if (message) {
        bool found = synthetic__read_record(p->name, message, (size_t)len, 0, &answer, why);
        on_resolved(p, found ? &answer : NULL, POLICY_REQUEST_FAILED, why);
    } else if (status != ARES_EDESTRUCTION && status != ARES_ETIMEOUT) {
        fail_query(p, errno ? errno : ECONNREFUSED);
    }
}

static void query_resolver(struct synthetic__probe *p)
{
    const struct dns_channel_opts opts = {resolver_of(p), ARES_FLAG_NOCHECKRESP, QUERY_MS, 1};
    /* A newer c-ares would shorten the timeout of a kept channel to what earlier replies took. */
    dns_channel_close(p->channel);
    p->channel = dns_channel_open(p->session->opts->host->loop, &opts);
    p->querying = p->channel != NULL;
    if (p->querying)
        dns_channel_query(p->channel, p->name->text, p->name->type, on_reply, p);
    else
        fail_query(p, ENOMEM);
}

static void start_request(struct synthetic__probe *p, struct synthetic__request *req)
{
    *req = (struct synthetic__request){.probe = p,
                                       .in_use = true,
                                       .resolving = true,
                                       .phase = p->session->phase,
                                       .asked_us = gtm_boot_ns() / 1000,
                                       .stalled_ms = p->session->stalled_ms};
    policy_gap_ask(&p->gap, req->asked_us / 1000);
    if (req->asked_us / 1000 < p->answer_until_ms)
        send_request(req);
    else if (!p->vantage->resolver)
        resolve_locally(p);
    else if (!p->querying)
        query_resolver(p);
}

void synthetic__tick(struct synthetic__probe *p)
{
    struct synthetic__request *idle = NULL;
    unsigned limit = p->timeout_ticks ? p->timeout_ticks : ticks_of(0);
    for (size_t i = 0; i < SYNTHETIC_REQUESTS_MAX; i++) {
        struct synthetic__request *req = &p->requests[i];
        if (req->in_use && ++req->ticks >= limit) {
            char why[SYNTHETIC_ERROR_BYTES];
            snprintf(why, sizeof(why), "no answer%s in %u ms",
                     req->resolving ? " of the resolver" : "", limit * POLICY_OUTAGE_INTERVAL_MS);
            health_request_cancel(&req->health);
            fail_request(req, POLICY_REQUEST_FAILED, why);
        }
        idle = req->in_use ? idle : req;
    }
    if (idle)
        start_request(p, idle);
}

void synthetic__stop_probe(struct synthetic__probe *p)
{
    dns_channel_close(p->channel);
    p->channel = NULL;
    for (size_t i = 0; i < SYNTHETIC_REQUESTS_MAX; i++) {
        health_request_cancel(&p->requests[i].health);
        p->requests[i].in_use = p->requests[i].resolving = false;
    }
    health_line_put(p->line);
    p->line = NULL;
}
