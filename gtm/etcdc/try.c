/* SPDX-License-Identifier: Apache-2.0
 *
 * One try of a call: its request, and what the answer means. call.c decides where and when a call
 * is tried.
 */
#include "gtm/etcdc/call_int.h"

#include <stdio.h>
#include <string.h>

#define SMALL_BYTES (32u << 10) /* the time of a larger call says little about distance */
#define USUAL_TIMES 4u          /* a patient try may take so many usual answer times */

static const char *const paths[] = {
    [ETCDC__RANGE] = "/v3/kv/range",
    [ETCDC__PUT] = "/v3/kv/put",
    [ETCDC__DELETE] = "/v3/kv/deleterange",
    [ETCDC__TXN] = "/v3/kv/txn",
    [ETCDC__LEASE_GRANT] = "/v3/lease/grant",
    [ETCDC__LEASE_REVOKE] = "/v3/lease/revoke",
    [ETCDC__LEASE_KEEP_ALIVE] = "/v3/lease/keepalive",
    [ETCDC__COMPACT] = "/v3/kv/compaction",
    [ETCDC__STATUS] = "/v3/maintenance/status",
    [ETCDC__MOVE_LEADER] = "/v3/maintenance/transfer-leadership",
    [ETCDC__STREAM] = "/v3/watch",
};

/* Another etcd may have taken the address, so nothing more is sent before a greeting. */
static void doubt_identity(const struct etcdc__try *try)
{
    struct etcdc__endpoint *e = &try->call->client->endpoints[try->endpoint];
    if (e->greeted == ETCDC__KNOWN)
        e->greeted = ETCDC__UNKNOWN;
}

/* The token is not known any more: nothing was done. Once for each call. */
static bool renews_token(struct etcdc__try *try, int code)
{
    struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    if (code != ETCDC_E_AUTH || !client->user || call->renewed)
        return false;
    call->renewed = true;
    doubt_identity(try);
    if (client->token_made == try->token_made)
        etcdc__token_drop(client);
    try->state = ETCDC__READY;
    gtm_timer_start(call->timer, 0);
    return true;
}

/* --- answers --- */

static void answered_well(const struct etcdc__try *try, const struct gtm_http_result *result)
{
    const struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    struct etcdc__endpoint *e = &client->endpoints[try->endpoint];
    if (call->kind == ETCDC__STATUS) {
        /* A status does not prove that the member can serve calls, so it draws none to it. */
        if (etcdc__preferred(client, try->endpoint, etcdc__choose(client, 0)))
            return;
    } else if (call->leader_check) {
        e->served_ns = gtm_mono_ns(client->clock);
        e->stalled_ns = 0;
        e->leaderless = false;
        if (!try->replaced && call->body_len + result->body_len < SMALL_BYTES)
            etcdc__measure_quorum(client, try->endpoint, result->latency_us);
    }
    etcdc__endpoint_good(client, try->endpoint, result->latency_us);
}

static void answered(struct etcdc__try *try, const struct gtm_http_result *result)
{
    char text[ETCDC__TEXT_BYTES] = "";
    struct etcdc__decoded got;
    struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    struct gtm_json *json = gtm_json_parse(result->body, result->body_len, NULL);
    memset(&got, 0, sizeof(got));
    int code = gtm_json_type(json) == GTM_JSON_OBJECT
                   ? etcdc__error_of(json, result->status, text)
                   : etcdc__error_of_body(result->body, result->body_len, result->status, text);
    bool said = code != ETCDC_OK; /* by the server, as an error */
    if (!said)
        code = etcdc__decode(call->kind, json, result->body_len, &got);
    gtm_json_free(json);
    bool whole = !said && (code == ETCDC_OK || code == ETCDC_E_LEASE_NOT_FOUND);
    /* An answer that has waited through an election may carry the term of its beginning. */
    struct etcdc_header header = got.answer.header;
    if (try->known_term && header.raft_term >= try->known_term &&
        header.raft_term < client->raft_term)
        header.raft_term = 0;
    if (whole && call->leader_check)
        etcdc__quorum_says(client, &header);
    if (whole) {
        int judged = etcdc__check_header(client, try->endpoint, &header, text);
        /* A write that was agreed on is a fact, whoever told it. */
        if (judged == ETCDC_OK)
            answered_well(try, result);
        else if (judged == ETCDC_E_CLUSTER_CHANGED || !call->write)
            code = judged;
    }
    if (whole && (code == ETCDC_OK || code == ETCDC_E_LEASE_NOT_FOUND || call->write)) {
        etcdc__try_won(try);
        etcdc__call_finish(call, code, text, &got);
    } else if (!renews_token(try, code)) {
        etcdc__try_failed(try, code, text, said ? !etcdc__surely_refused(code, text) : true, false);
    }
    etcdc__decoded_fini(&got);
}

static void stream_ended(struct etcdc__try *try, const struct gtm_http_result *result)
{
    struct etcdc__call *call = try->call;
    char text[ETCDC__TEXT_BYTES] = "";
    int code;
    doubt_identity(try);
    if (result->status == 200 && call->heard) {
        code = result->code == GTM_OK ? ETCDC_OK : etcdc__code_of_http(result, text);
        if (call->code == ETCDC_E_PROTOCOL) /* its reader said so */
            code = call->code;
        else if (result->code != GTM_OK)
            etcdc__eject(call->client, call->endpoint, code, text);
        etcdc__call_finish(call, code, text, NULL);
        return;
    }
    code = result->status == 200
               ? ETCDC_E_UNAVAILABLE
               : etcdc__error_of_body(result->body, result->body_len, result->status, text);
    if (!renews_token(try, code))
        etcdc__try_failed(try, code, text, false, false);
}

static void on_done(void *arg, const struct gtm_http_result *result)
{
    struct etcdc__try *try = arg;
    struct etcdc__call *call = try->call;
    char text[ETCDC__TEXT_BYTES];
    try->request = NULL;
    if (call->closed) { /* a stream, by its reader: that is nobody's failure */
        etcdc__call_free(call);
        return;
    }
    call->client->counters.bytes_in += result->body_len;
    if (result->code == GTM_OK)
        etcdc__heard(call->client, try->endpoint, result);
    if (result->code != GTM_OK && !(call->kind == ETCDC__STREAM && result->status == 200)) {
        int code = etcdc__code_of_http(result, text);
        etcdc__try_failed(try, code, text, result->sent == GTM_HTTP_SENT, code == ETCDC_E_DENIED);
    } else if (call->kind == ETCDC__STREAM) {
        stream_ended(try, result);
    } else {
        answered(try, result);
    }
}

static bool on_data(void *arg, const char *data, size_t len)
{
    struct etcdc__try *try = arg;
    struct etcdc__call *call = try->call;
    if (!call->heard)
        etcdc__try_won(try);
    call->heard = true;
    call->client->counters.bytes_in += len;
    call->in_callback = true;
    bool more = call->stream.data(call->stream.arg, data, len);
    call->in_callback = false;
    if (!more && !call->closed)
        call->code = ETCDC_E_PROTOCOL;
    return more && !call->closed;
}

/* --- sending --- */

/* A patient client gives the try the time that was measured there. Returns the time that is left.
 */
static unsigned fit_deadline(const struct etcdc__try *try)
{
    struct etcdc__call *call = try->call;
    const struct etcdc *client = call->client;
    uint64_t now_ns = gtm_mono_ns(client->clock);
    uint64_t ms = client->call_ms / 2 + USUAL_TIMES * etcdc__usual_ms(client, try->endpoint);
    if (!client->quorum_us || !client->endpoints[try->endpoint].heard_ns)
        ms = 2 * (uint64_t)client->call_ms; /* it may be far */
    uint64_t until_ns = now_ns + ms * 1000000u;
    until_ns = until_ns < call->limit_ns ? until_ns : call->limit_ns;
    if (try->extends && until_ns > call->deadline_ns)
        call->deadline_ns = until_ns;
    return call->deadline_ns > now_ns ? (unsigned)((call->deadline_ns - now_ns) / 1000000u) + 1 : 1;
}

static int start_request(struct etcdc__try *try, const char *url, const char *const *headers)
{
    const struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    bool stream = call->kind == ETCDC__STREAM;
    struct gtm_http_ask ask = {
        .method = "POST",
        .url = url,
        .headers = headers,
        .body = call->body,
        .body_len = call->body_len,
        .body_max = stream ? 0 : GTM_HTTP_BODY_MAX,
        .once = call->write, /* every copy of a write is accounted for here */
        .fresh = stream,
        .on_data = stream ? on_data : NULL,
        .done = on_done,
        .arg = try,
    };
    return gtm_http_start(stream ? client->streams : client->http, &ask, &try->request);
}

static int send_try(struct etcdc__try *try)
{
    const struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    struct gtm_buf url = {0}, token = {0};
    char timeout[48];
    const char *headers[5];
    size_t n = 0;
    unsigned ms = fit_deadline(try), less = ms / 10 > 20 ? ms / 10 : 20;

    try->state = ETCDC__SENT;
    try->token_made = client->token_made;
    gtm_buf_addf(&url, "%s%s", client->endpoints[try->endpoint].url, paths[call->kind]);
    headers[n++] = "Content-Type: application/json";
    if (call->leader_check)
        headers[n++] = "Grpc-Metadata-hasleader: true";
    if (call->kind != ETCDC__STREAM) { /* the server gives up first, and says so */
        snprintf(timeout, sizeof(timeout), "Grpc-Timeout: %um", ms > 2 * less ? ms - less : ms);
        headers[n++] = timeout;
    }
    if (etcdc_token(client)) {
        gtm_buf_addf(&token, "Authorization: %s", client->token);
        headers[n++] = token.data;
    }
    headers[n] = NULL;
    int rc = url.failed || token.failed ? GTM_ENOMEM : start_request(try, url.data, headers);
    if (token.data)
        explicit_bzero(token.data, token.len);
    gtm_buf_fini(&token);
    gtm_buf_fini(&url);
    return rc == GTM_OK ? ETCDC_OK : rc == GTM_ELIMIT ? ETCDC_E_TOO_MANY : ETCDC_E_NOMEM;
}

bool etcdc__try_go_on(struct etcdc__try *try)
{
    const struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    const struct etcdc__endpoint *e = &client->endpoints[try->endpoint];
    int code;
    /* A slow disk can hold up a greeting. Another cluster would refuse the id of the successor. */
    bool greets = call->kind != ETCDC__STATUS && call->kind != ETCDC__MOVE_LEADER;
    /* A login needs a quorum, which a status must not wait for unless the server insists. */
    bool logs_in = call->kind != ETCDC__STATUS || call->renewed;
    if (e->greeted != ETCDC__KNOWN && greets) {
        try->state = ETCDC__AWAITS_GREETING;
        code = etcdc__greet(client, try->endpoint);
    } else if (client->user && !client->token && logs_in) {
        try->state = ETCDC__AWAITS_TOKEN;
        code = etcdc__authenticate(client, try->endpoint);
    } else {
        code = send_try(try);
        etcdc__look_soon(client, etcdc__late_ms(client, try->endpoint));
    }
    return code == ETCDC_OK ||
           etcdc__try_failed(try, code, code == ETCDC_E_AUTH ? client->refused_text : "", false,
                             false);
}
