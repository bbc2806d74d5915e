/* SPDX-License-Identifier: Apache-2.0
 *
 * One probe: one user of one name. At each tick a request begins, whatever became of the last:
 *
 *     an answer whose TTL has not run out, else a new one ► its endpoint ► the monitor's request
 *
 * A request counts in the phase in which it began. A gap counts in full in the phase in which it
 * ends, and in earlier ones as far as it had come.
 */
#include "gtm/failover/scouts/scouts_int.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/* Users wait longer than a monitor that is set to be quick. */
#define TIMEOUT_MIN_MS 2000u
#define TIMEOUT_MAX_MS ((SCOUTS_FLIGHTS_MAX - 1) * POLICY_OUTAGE_INTERVAL_MS)
#define TIMEOUT_FAR_MS 3500u /* without a written one: a lost SYN, and TLS 1.2 from 600 ms away */
#define QUERY_TICKS    8     /* then the resolver is asked again */

static unsigned ticks_of(unsigned timeout_ms)
{
    timeout_ms = timeout_ms < TIMEOUT_MIN_MS ? TIMEOUT_MIN_MS : timeout_ms;
    return (timeout_ms < TIMEOUT_MAX_MS ? timeout_ms : TIMEOUT_MAX_MS) / POLICY_OUTAGE_INTERVAL_MS;
}

/* ---- how a request ends ---- */

static void remember(struct scouts__flight *f, int64_t took_us, bool in_region)
{
    struct scouts__scout *s = f->scout;
    if (s->recent_count == POLICY_OUTAGE_RECENT)
        memmove(s->recent, s->recent + 1, --s->recent_count * sizeof(*s->recent));
    s->recent[s->recent_count++] = (struct scouts__ended){f->asked_us / 1000, took_us, in_region};
    f->runs = f->resolves = false;
}

/* how: POLICY_REQUEST_FAILED or POLICY_REQUEST_UNSENT. */
static void fail(struct scouts__flight *f, int64_t how, const char *why)
{
    struct scouts__scout *s = f->scout;
    struct scouts__seen *seen = &s->vantage->seen[f->phase];
    snprintf(s->error, sizeof(s->error), "%s%s%.130s", f->endpoint, f->endpoint[0] ? ": " : "",
             why);
    memcpy(seen->error, s->error, sizeof(seen->error));
    remember(f, how, false);
    if (how == POLICY_REQUEST_VOID) {
        policy_gap_blind(&s->gap, POLICY_OUTAGE_INTERVAL_MS);
        return;
    }
    policy_tally_failure(&seen->tally);
    if (f->phase == SCOUTS_BASELINE)
        policy_tally_failure(&s->baseline);
}

static void count_server(struct scouts__seen *seen, const char *region)
{
    for (size_t i = 0; i < SCOUTS_SERVERS_MAX; i++) {
        if (seen->by[i].answers == 0)
            snprintf(seen->by[i].region, sizeof(seen->by[i].region), "%s", region);
        if (strcmp(seen->by[i].region, region) == 0) {
            seen->by[i].answers++;
            return;
        }
    }
}

static void succeed(struct scouts__flight *f)
{
    struct scouts__scout *s = f->scout;
    struct scouts__party *party = s->party;
    uint64_t now_us = gtm_boot_ns() / 1000, took_us = now_us - f->asked_us;
    uint64_t blind_us = (party->blind_ms - f->blind_ms) * 1000;
    took_us -= blind_us < took_us ? blind_us : took_us;
    uint32_t took = took_us < UINT32_MAX ? (uint32_t)took_us : UINT32_MAX;
    bool in_region = strcmp(f->region, party->region) == 0;
    policy_outage_max(&s->vantage->seen[party->phase].tally.outage,
                      policy_gap_answer(&s->gap, f->asked_us / 1000, now_us / 1000));
    policy_tally_answer(&s->vantage->seen[f->phase].tally, took);
    count_server(&s->vantage->seen[f->phase], f->region);
    remember(f, took, in_region);
    if (f->phase == SCOUTS_BASELINE) {
        policy_tally_answer(&s->baseline, took);
        party->baseline_answers++;
        party->baseline_in_region += in_region;
    } else if (f->phase <= SCOUTS_SOAK) {
        party->answer_ms = now_us / 1000;
        party->in_region_ms = in_region ? now_us / 1000 : party->in_region_ms;
    }
}

void scouts__on_answer(void *ctx, struct health_request *request, enum health_result result,
                       const char *evidence)
{
    struct scouts__flight *f = (struct scouts__flight *)request;
    scouts__party_wake(ctx);
    if (result == HEALTH_RESULT_OK)
        succeed(f);
    else
        fail(f, result == HEALTH_RESULT_LOCAL ? POLICY_REQUEST_VOID : POLICY_REQUEST_FAILED,
             evidence);
}

/* ---- how it begins ---- */

static void refuse_stranger(struct scouts__flight *f)
{
    const struct scouts__answer *answer = &f->scout->answer;
    char address[INET6_ADDRSTRLEN] = "", why[SCOUTS_ERROR_BYTES];
    if (answer->address.family)
        inet_ntop(answer->address.family == 4 ? AF_INET : AF_INET6, answer->address.addr, address,
                  sizeof(address));
    snprintf(why, sizeof(why), "not asked: the name leads to %.64s, which is none of its endpoints",
             address[0] ? address : answer->host);
    fail(f, POLICY_REQUEST_VOID, why);
}

/* The address that was answered; behind a CNAME, the endpoint's first. Family 0: it has none. */
static struct gtm_network address_of(const struct scouts__server *server,
                                     const struct scouts__answer *answer)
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
static void send_off(struct scouts__flight *f)
{
    struct scouts__scout *s = f->scout;
    const struct gtm_intent *intent = s->party->opts->host->now->intent;
    struct scouts__server server;
    struct gtm_error err = {0};
    f->resolves = false;
    if (!scouts__server_of(gtm_state_facts(s->party->opts->state)->states, s->name, &s->answer,
                           &server)) {
        s->answer_until_ms = 0;
        refuse_stranger(f);
        return;
    }
    const struct gtm_endpoint *e = server.endpoint;
    snprintf(f->endpoint, sizeof(f->endpoint), "%s", e->name);
    snprintf(f->region, sizeof(f->region), "%s", intent->regions[e->region].name);
    struct gtm_network ip = address_of(&server, &s->answer);
    if (!server.monitor || !ip.family) {
        fail(f, POLICY_REQUEST_VOID, "not asked: it has no address, or no monitor that connects");
        return;
    }
    struct health_target target = {.key = "scout",
                                   .family = ip.family == 4 ? AF_INET : AF_INET6,
                                   .monitor = server.monitor,
                                   .pool = server.pool->name,
                                   .endpoint = e->name,
                                   .host = e->resolved ? e->host : NULL};
    memcpy(&target.addr, ip.addr, sizeof(target.addr));
    s->timeout_ticks =
        ticks_of(server.monitor->adaptive ? TIMEOUT_FAR_MS : server.monitor->timeout_ms);
    if (health_line_point(s->party->asker, &target, &s->line, &err) == GTM_OK)
        health_request_start(&f->request, s->line);
    else
        fail(f, POLICY_REQUEST_VOID, err.text);
}

/* A provider may choose by chance. Unless users are away, a probe queries it again until it is sent
 * to the region that is left: else nobody might be there to leave, or to come home. */
static bool asks_again(const struct scouts__scout *s)
{
    const struct gtm_intent *intent = s->party->opts->host->now->intent;
    return s->name->resolver.addr_len > 0 && s->party->phase != SCOUTS_LEAVE &&
           s->party->phase != SCOUTS_SOAK &&
           !scouts__leads_to(gtm_state_facts(s->party->opts->state)->states, s->name, &s->answer,
                             gtm_intent_region(intent, s->party->region));
}

void scouts__resolved(struct scouts__scout *s, const struct scouts__answer *answer, int64_t took_us,
                      const char *why)
{
    if (answer) {
        s->answer = *answer;
        s->answer_until_ms = asks_again(s) ? 0 : scouts__now_ms() + answer->ttl_s * UINT64_C(1000);
    }
    for (size_t i = 0; i < SCOUTS_FLIGHTS_MAX; i++) {
        if (s->flights[i].resolves && answer)
            send_off(&s->flights[i]);
        else if (s->flights[i].resolves)
            fail(&s->flights[i], took_us, why);
    }
}

/* With a random policy, the probe draws until it is sent to its own region: else none might be
 * there to leave, or to come back. While users are away it takes the first answer. */
static void resolve(struct scouts__scout *s)
{
    const struct gtm_scouts_opts *opts = s->party->opts;
    int region = gtm_intent_region(opts->host->now->intent, s->vantage->region);
    bool away = s->party->phase == SCOUTS_LEAVE || s->party->phase == SCOUTS_SOAK, found = false;
    struct scouts__answer answer;
    char why[SCOUTS_ERROR_BYTES];
    for (unsigned draw = 0; draw < SCOUTS_DRAWS_MAX; draw++) {
        found = scouts__resolve(opts, s->name, &s->client, &answer, why);
        if (!found || away ||
            scouts__leads_to(gtm_state_facts(opts->state)->states, s->name, &answer, region))
            break;
    }
    scouts__resolved(s, found ? &answer : NULL, POLICY_REQUEST_FAILED, why);
}

static void ask(struct scouts__scout *s, struct scouts__flight *f)
{
    *f = (struct scouts__flight){.scout = s,
                                 .runs = true,
                                 .resolves = true,
                                 .phase = s->party->phase,
                                 .asked_us = gtm_boot_ns() / 1000,
                                 .blind_ms = s->party->blind_ms};
    policy_gap_ask(&s->gap, f->asked_us / 1000);
    if (f->asked_us / 1000 < s->answer_until_ms)
        send_off(f);
    else if (!s->vantage->resolver)
        resolve(s);
    else if (!s->query || ++s->query_ticks >= QUERY_TICKS)
        scouts__query(s);
}

void scouts__tick(struct scouts__scout *s)
{
    struct scouts__flight *idle = NULL;
    unsigned limit = s->timeout_ticks ? s->timeout_ticks : ticks_of(0);
    for (size_t i = 0; i < SCOUTS_FLIGHTS_MAX; i++) {
        struct scouts__flight *f = &s->flights[i];
        if (f->runs && ++f->ticks >= limit) {
            char why[SCOUTS_ERROR_BYTES];
            snprintf(why, sizeof(why), "no answer%s in %u ms",
                     f->resolves ? " of the resolver" : "", limit * POLICY_OUTAGE_INTERVAL_MS);
            health_request_cancel(&f->request);
            fail(f, POLICY_REQUEST_FAILED, why);
        }
        idle = f->runs ? idle : f;
    }
    if (idle)
        ask(s, idle);
}

void scouts__recall(struct scouts__scout *s)
{
    scouts__query_end(s);
    for (size_t i = 0; i < SCOUTS_FLIGHTS_MAX; i++) {
        health_request_cancel(&s->flights[i].request);
        s->flights[i].runs = s->flights[i].resolves = false;
    }
    health_line_put(s->line);
    s->line = NULL;
}
