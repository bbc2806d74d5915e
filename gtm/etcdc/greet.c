/* SPDX-License-Identifier: Apache-2.0
 *
 * The greeting: before anything is sent to an endpoint for the first time, or after it has failed,
 * it is asked for its version and for the cluster and member it is. So nothing is written into
 * another cluster that came up at a known address, and a learner is left alone.
 *
 * With users, later versions of etcd tell their status to users only, and some of them to an
 * administrator only. Then the question is one that every user may ask, since all answers name the
 * cluster: how long a lease lives that is nobody's.
 */
#include "gtm/etcdc/call_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GREETING_MS     1000u
#define CONNECT_TRIPS   5u
#define GUESSED_RTT_US  100000u
#define FULL_TIME_EVERY 16u /* the way to the member may have become longer */
#define GREETING_BYTES  (64u << 10)
#define MAJOR_AT_LEAST  3
#define MINOR_AT_LEAST  4

/* Connecting has time of its own. But while a member is unreachable, a new connection notices its
 * return sooner than the kernel's ever rarer retransmissions do. So after a greeting that failed,
 * most get only the round trips that they need. */
static unsigned greeting_ms(const struct etcdc *client, const struct etcdc__endpoint *e)
{
    unsigned ms = client->call_ms / 2 < GREETING_MS ? client->call_ms / 2 : GREETING_MS;
    uint64_t trips_ms = CONNECT_TRIPS * (e->rtt_us ? e->rtt_us : GUESSED_RTT_US) / 1000u;
    bool hurries = e->greetings_failed % FULL_TIME_EVERY != 0 && trips_ms < client->connect_ms;
    return etcdc__patient_ms(client, ms) + (hurries ? (unsigned)trips_ms : client->connect_ms);
}

int etcdc__ask(struct etcdc *client, size_t endpoint, const struct etcdc__question *question,
               struct gtm_http_request **ret_request)
{
    const char *headers[] = {"Content-Type: application/json", NULL, NULL};
    struct gtm_buf url = {0}, token = {0};
    unsigned ms = question->ms ? question->ms : greeting_ms(client, &client->endpoints[endpoint]);
    gtm_buf_addf(&url, "%s%s", client->endpoints[endpoint].url, question->path);
    if (question->as_user && etcdc_token(client)) {
        gtm_buf_addf(&token, "Authorization: %s", client->token);
        headers[1] = token.data;
    }
    struct gtm_http_ask ask = {.method = question->body ? "POST" : "GET",
                               .url = url.data,
                               .headers = headers,
                               .body = question->body,
                               .body_len = question->body ? strlen(question->body) : 0,
                               .timeout_ms = ms ? ms : 1,
                               .body_max = GREETING_BYTES,
                               .done = question->done,
                               .arg = question->arg};
    int rc =
        url.failed || token.failed ? GTM_ENOMEM : gtm_http_start(client->http, &ask, ret_request);
    if (token.data)
        explicit_bzero(token.data, token.cap);
    gtm_buf_fini(&token);
    gtm_buf_fini(&url);
    return rc == GTM_OK ? ETCDC_OK : rc == GTM_EINVAL ? ETCDC_E_ARG : ETCDC_E_NOMEM;
}

int etcdc__code_of_http(const struct gtm_http_result *result, char *text)
{
    snprintf(text, ETCDC__TEXT_BYTES, "%.*s", ETCDC__TEXT_BYTES - 1, result->err->text);
    switch (result->code) {
    case GTM_ENOMEM:
        return ETCDC_E_NOMEM;
    case GTM_EDENIED:
        return ETCDC_E_DENIED;
    case GTM_ELIMIT:
        return ETCDC_E_TOO_LARGE;
    default:
        break;
    }
    if (result->sent == GTM_HTTP_NOT_SENT)
        return ETCDC_E_CONNECT;
    return result->code == GTM_ETIMEOUT ? ETCDC_E_TIMEOUT : ETCDC_E_UNAVAILABLE;
}

/* No etcd answers a greeting with more than a few words. */
static int code_of(const struct gtm_http_result *result, char *text)
{
    int code = etcdc__code_of_http(result, text);
    return code == ETCDC_E_TOO_LARGE ? ETCDC_E_PROTOCOL : code;
}

/* The endpoint whose greeting this is: arg points at it. */
static struct etcdc__endpoint *of(struct etcdc__greeting *g)
{
    return &g->client->endpoints[g->endpoint];
}

static void end(struct etcdc__greeting *g, int code, const char *text)
{
    struct etcdc__endpoint *e = of(g);
    e->greeted = code == ETCDC_OK ? ETCDC__KNOWN : ETCDC__UNKNOWN;
    e->request = NULL;
    e->greetings_failed = code == ETCDC_OK ? 0 : e->greetings_failed + 1;
    /* A greeting may last longer than the calls that waited for it. */
    if (etcdc__endpoint_failed(code) || code == ETCDC_E_DENIED)
        etcdc__eject(g->client, g->endpoint, code, text);
    etcdc__look_soon(g->client, 0);
    etcdc__greeted(g->client, g->endpoint, code, text);
}

static bool version_good(const char *version)
{
    char *rest;
    long major = strtol(version, &rest, 10);
    long minor = *rest == '.' ? strtol(rest + 1, NULL, 10) : 0;
    return major > MAJOR_AT_LEAST || (major == MAJOR_AT_LEAST && minor >= MINOR_AT_LEAST);
}

/* Its answer, or error, names the cluster. */
static int judge(struct etcdc__greeting *g, const struct gtm_json *json, size_t bytes, char *text)
{
    struct etcdc__decoded got;
    int code = etcdc__decode(ETCDC__STATUS, json, bytes, &got);
    /* Who stands for election alone has a term that nobody shares; and whether a lower one is the
     * cluster's now is for the answers to calls to say (etcdc__quorum_says). */
    if (!got.status.leader || got.answer.header.raft_term < g->client->raft_term)
        got.answer.header.raft_term = 0;
    if (code == ETCDC_OK)
        code = etcdc__check_header(g->client, g->endpoint, &got.answer.header, text);
    if (code == ETCDC_OK && got.status.leader && !of(g)->leader)
        of(g)->leader = got.status.leader;
    if (code == ETCDC_OK && got.status.learner) {
        code = ETCDC_E_UNAVAILABLE;
        snprintf(text, ETCDC__TEXT_BYTES, "a learner: it takes no part yet");
    }
    etcdc__decoded_fini(&got);
    return code;
}

static void on_who(void *arg, const struct gtm_http_result *result);

/* The next question of a greeting, whose answer on_who gets. */
static void ask_who(struct etcdc__greeting *g)
{
    const struct etcdc__question question = {.path = g->plain ? "/v3/lease/timetolive"
                                                              : "/v3/maintenance/status",
                                             .body = g->plain ? "{\"ID\":\"1\"}" : "{}",
                                             .as_user = true,
                                             .done = on_who,
                                             .arg = g};
    g->token_made = g->client->token_made;
    int code = etcdc__ask(g->client, g->endpoint, &question, &of(g)->request);
    if (code != ETCDC_OK)
        end(g, code, "");
}

/* Gets a token first; etcdc__greet_on goes on with it. */
static void ask_token(struct etcdc__greeting *g)
{
    int code = etcdc__authenticate(g->client, g->endpoint);
    g->awaits_token = code == ETCDC_OK;
    if (code != ETCDC_OK)
        end(g, code, code == ETCDC_E_AUTH ? g->client->refused_text : "");
}

void etcdc__greet_on(struct etcdc *client, size_t endpoint, int code, const char *text)
{
    for (size_t i = 0; i < client->endpoints_count; i++) {
        struct etcdc__greeting *g = &client->endpoints[i].greeting;
        if (!g->awaits_token)
            continue;
        g->awaits_token = false;
        if (code == ETCDC_OK)
            ask_who(g);
        else if (i == endpoint || code == ETCDC_E_AUTH)
            end(g, code, text);
        else /* another's failure is not this one's */
            ask_token(g);
    }
}

/* Not told to who asks so. False: nothing more can be asked. */
static bool asks_otherwise(struct etcdc__greeting *g, int code)
{
    struct etcdc *client = g->client;
    if (!client->user || (code != ETCDC_E_AUTH && code != ETCDC_E_DENIED))
        return false;
    if (code == ETCDC_E_AUTH && !g->renewed) {
        g->renewed = true;
        if (client->token_made == g->token_made)
            etcdc__token_drop(client);
        if (client->token)
            ask_who(g);
        else
            ask_token(g);
        return true;
    }
    if (g->plain)
        return false;
    g->plain = true;
    ask_who(g);
    return true;
}

static void on_who(void *arg, const struct gtm_http_result *result)
{
    struct etcdc__greeting *g = arg;
    char text[ETCDC__TEXT_BYTES] = "";
    of(g)->request = NULL;
    if (result->code != GTM_OK) {
        end(g, code_of(result, text), text);
        return;
    }
    etcdc__heard(g->client, g->endpoint, result);
    int code = etcdc__error_of_body(result->body, result->body_len, result->status, text);
    if (code == ETCDC_OK) {
        struct gtm_json *json = gtm_json_parse(result->body, result->body_len, NULL);
        code = judge(g, json, result->body_len, text);
        gtm_json_free(json);
    } else if (asks_otherwise(g, code)) {
        return;
    } else if (code == ETCDC_E_AUTH || code == ETCDC_E_DENIED) {
        code = ETCDC_OK; /* who may not even ask may not write either: the call tells why */
    }
    end(g, code, text);
}

static void on_version(void *arg, const struct gtm_http_result *result)
{
    struct etcdc__greeting *g = arg;
    struct etcdc__endpoint *e = of(g);
    char text[ETCDC__TEXT_BYTES] = "";
    e->request = NULL;
    if (result->code != GTM_OK) {
        end(g, code_of(result, text), text);
        return;
    }
    etcdc__heard(g->client, g->endpoint, result);
    struct gtm_json *json = gtm_json_parse(result->body, result->body_len, NULL);
    const char *version = gtm_json_str(json, "etcdserver", NULL);
    snprintf(e->version, sizeof(e->version), "%s", version ? version : "");
    int code = ETCDC_OK;
    if (!version) {
        code = etcdc__error_of_body(result->body, result->body_len, result->status, text);
        code = code == ETCDC_OK ? ETCDC_E_PROTOCOL : code;
    } else if (!version_good(version)) {
        code = ETCDC_E_VERSION;
        snprintf(text, sizeof(text), "its version is %.20s, 3.4 or later is needed", version);
    }
    gtm_json_free(json);
    if (code == ETCDC_OK)
        ask_who(g);
    else
        end(g, code, text);
}

int etcdc__greet(struct etcdc *client, size_t endpoint)
{
    struct etcdc__endpoint *e = &client->endpoints[endpoint];
    if (e->greeted == ETCDC__GREETING)
        return ETCDC_OK;
    e->greeting = (struct etcdc__greeting){.client = client, .endpoint = endpoint};
    const struct etcdc__question question = {
        .path = "/version", .done = on_version, .arg = &e->greeting};
    int code = etcdc__ask(client, endpoint, &question, &e->request);
    if (code == ETCDC_OK)
        e->greeted = ETCDC__GREETING;
    return code;
}
