/* SPDX-License-Identifier: Apache-2.0
 *
 * A call on its way. See etcdc_int.h for the steps; what may be repeated is decided here:
 * - nothing sent, or surely refused: the next endpoint;
 * - a read, or a write that its caller allowed to repeat: when the answer is overdue, the next
 *   endpoint is tried beside the first, and the first answer counts. When a member has a new leader
 *   it is tried there again, because etcd drops what was forwarded to the old one without a word;
 * - any other write is on the wire once at a time, and told as ambiguous if it may have happened.
 * When all endpoints have failed it waits a little and begins again, as long as the deadline
 * allows.
 *
 * During an election no member can serve a call, and the nearest one will be the first that can. So
 * a member that is slow or has no leader is left out only when another one serves the call in its
 * place, or when it does not even answer the lookout.
 *
 * A busy member, or a long line, may need more time for a large answer than a call has. Who then
 * asks again with the same deadline never gets it, and keeps the member busy. So bulk reads get
 * twice the time after one has run out of it, and less again when they come quickly.
 */
#include "gtm/etcdc/call_int.h"

#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

_Static_assert(ETCDC_ENDPOINTS_MAX <= 32, "a set has a bit for each endpoint");

#define PAUSE_MS     100u
#define PAUSE_MAX_MS 800u
#define BACK_MIN_NS  50000000u
#define BULK_DOUBLES 4u
#define BULK_KEPT_NS 120000000000ull /* longer than any pause between tries */
#define BYTES_PER_MS 512u            /* a slow disk, or a far member */
#define OVERDUE_MS   500u            /* at least; less would double the load of a busy etcd */
#define WRITE_TIMES  3u /* of call_ms: longer than an election with etcd's default time-out */

static bool repeatable(const struct etcdc__call *call)
{
    return !call->write || call->idempotent;
}

static unsigned left_ms(const struct etcdc__call *call)
{
    uint64_t now_ns = gtm_mono_ns(call->client->clock);
    return call->deadline_ns > now_ns ? (unsigned)((call->deadline_ns - now_ns) / 1000000u) : 0;
}

static bool is_pending(const struct etcdc__try *try)
{
    return try->state <= ETCDC__SENT;
}

static bool has_try(const struct etcdc__call *call, int state)
{
    for (const struct etcdc__try *try = call->tries; try; try = try->next)
        if ((int)try->state == state)
            return true;
    return false;
}

/* --- the end --- */

/* Takes the try off the wire. What was sent may still happen. */
static void end_try(struct etcdc__try *try)
{
    if (try->call->write && gtm_http_was_sent(try->request))
        try->call->maybe = true;
    gtm_http_cancel(try->request);
    try->request = NULL;
    try->state = ETCDC__OVER;
}

static void free_tries(struct etcdc__call *call)
{
    for (struct etcdc__try *try; (try = call->tries) != NULL;) {
        call->tries = try->next;
        gtm_http_cancel(try->request);
        gtm_free(try);
    }
}

static void unlink_call(struct etcdc__call *call)
{
    if (!call->at)
        return;
    *call->at = call->next;
    if (call->next)
        call->next->at = call->at;
    call->at = NULL;
    call->client->calls_count--;
}

void etcdc__call_free(struct etcdc__call *call)
{
    unlink_call(call);
    free_tries(call);
    gtm_timer_free(call->timer);
    gtm_free(call->body);
    gtm_free(call);
}

void etcdc__call_drop(struct etcdc__call *call)
{
    void (*drop)(void *arg) = call->drop;
    void *arg = call->arg;
    etcdc__call_free(call);
    if (drop)
        drop(arg);
}

void etcdc_cancel(struct etcdc *client, const void *arg)
{
    for (struct etcdc__call *call = client->calls, *next; call; call = next) {
        next = call->next;
        if (call->user != arg || call->kind == ETCDC__STREAM)
            continue;
        if (call->in_callback) /* it ends with that, and then its list */
            call->closed = true;
        else
            etcdc__call_drop(call);
    }
}

/* Bulk reads are rare: what an outage taught must not keep one at a dead member days later. */
static unsigned bulk_doubles(struct etcdc *client)
{
    if (gtm_mono_ns(client->clock) - client->bulk_ns > BULK_KEPT_NS)
        client->bulk_doubles = 0;
    return client->bulk_doubles;
}

static void fit_bulk_time(const struct etcdc__call *call, int code)
{
    struct etcdc *client = call->client;
    unsigned doubles = call->bulk_doubles;
    if (call->bulk)
        client->bulk_ns = gtm_mono_ns(client->clock);
    if (!call->bulk || doubles != client->bulk_doubles) /* many calls end of one cause */
        return;
    if (code == ETCDC_E_TIMEOUT && doubles < BULK_DOUBLES)
        client->bulk_doubles++;
    else if (code == ETCDC_OK && doubles && left_ms(call) > (client->call_ms << doubles) / 8 * 7)
        client->bulk_doubles--;
}

void etcdc__call_finish(struct etcdc__call *call, int code, const char *text,
                        struct etcdc__decoded *decoded)
{
    struct etcdc__decoded none;
    char words[ETCDC__TEXT_BYTES + 128];
    const char *url = etcdc__url(call->client, call->endpoint);
    words[0] = 0;
    if (code != ETCDC_OK)
        snprintf(words, sizeof(words), "%s%s%s%s%s", url, *url ? ": " : "", etcdc_text(code),
                 *text ? ": " : "", text);
    if (!decoded) {
        memset(&none, 0, sizeof(none));
        none.status.alarms = "";
        decoded = &none;
    }
    fit_bulk_time(call, code);
    call->client->counters.calls++;
    if (code != ETCDC_OK)
        call->client->counters.failures[-code]++;
    gtm_timer_stop(call->timer);
    for (struct etcdc__try *try = call->tries; try; try = try->next)
        end_try(try);
    call->in_callback = true;
    if (call->kind == ETCDC__STREAM) {
        call->stream.end(call->stream.arg, code, words);
    } else if (call->kind == ETCDC__STATUS) {
        decoded->status.code = code;
        decoded->status.text = words;
        call->status_done(call->arg, &decoded->status);
    } else {
        decoded->answer.code = code;
        decoded->answer.text = words;
        decoded->answer.endpoint = url;
        decoded->answer.repeated = call->maybe;
        call->done(call->arg, &decoded->answer);
    }
    etcdc__call_free(call);
}

/* No time, or nobody left to ask. */
static void give_up(struct etcdc__call *call)
{
    int code = call->code != ETCDC_OK ? call->code : ETCDC_E_CONNECT;
    if (call->maybe)
        code = ETCDC_E_AMBIGUOUS;
    etcdc__call_finish(call, code, call->text, NULL);
}

/* --- failures --- */

/* What a server said tells more than that another could not be reached. */
static void remember(struct etcdc__call *call, int code, const char *text)
{
    bool weak = code == ETCDC_E_CONNECT || code == ETCDC_E_TIMEOUT;
    if (weak && call->code != ETCDC_OK && call->code != ETCDC_E_CONNECT)
        return;
    call->code = code;
    snprintf(call->text, sizeof(call->text), "%s", text);
}

static bool tells_of_election(int code, const char *text)
{
    return code == ETCDC_E_NO_LEADER ||
           (code == ETCDC_E_UNAVAILABLE &&
            (strstr(text, "leader changed") || strstr(text, "not a primary lessor")));
}

/* After so long without an answer another endpoint is tried. */
static uint64_t overdue_ns(const struct etcdc__call *call, size_t endpoint)
{
    const struct etcdc *client = call->client;
    unsigned least = client->call_ms / 2 < OVERDUE_MS ? client->call_ms / 2 : OVERDUE_MS;
    uint64_t ms = (uint64_t)etcdc__patient_ms(client, least) << call->bulk_doubles;
    uint64_t measured = 2 * (uint64_t)etcdc__usual_ms(client, endpoint);
    uint64_t most =
        (client->patient_ms > client->call_ms ? client->patient_ms : client->call_ms) / 2;
    measured = measured < most ? measured : most;
    return ((ms > measured ? ms : measured) + call->body_len / BYTES_PER_MS) * 1000000u;
}

/* The try got no answer in time. */
static void blame_silence(const struct etcdc__try *try, const char *text)
{
    const struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    const struct etcdc__endpoint *e = &client->endpoints[try->endpoint];
    if (try->replaced ||
        gtm_mono_ns(client->clock) - try->began_ns < overdue_ns(call, try->endpoint))
        return;
    bool others_no_better = call->tried != 1u << try->endpoint && repeatable(call);
    if (e->heard_ns > try->began_ns && (others_no_better || e->leaderless))
        etcdc__timed_out(client, try->endpoint);
    else
        etcdc__eject(client, try->endpoint, ETCDC_E_TIMEOUT, text);
}

/* Returns whether a later try may do better. */
static bool blame(struct etcdc__try *try, int code, const char *text, bool tls)
{
    struct etcdc__call *call = try->call;
    struct etcdc *client = call->client;
    bool sent = try->state == ETCDC__SENT;
    bool may_wait = repeatable(call) && !try->replaced && call->only == ETCDC__NOWHERE;
    try->state = ETCDC__OVER;
    if (tells_of_election(code, text)) {
        client->endpoints[try->endpoint].leaderless |= code == ETCDC_E_NO_LEADER;
        if (may_wait)
            try->state = ETCDC__AWAITS_LEADER;
        etcdc__look_soon(client, 0);
    } else if (code == ETCDC_E_TIMEOUT && sent) {
        blame_silence(try, text);
        /* The deadline may have moved since the server was told it. */
        if (may_wait && client->endpoints[try->endpoint].failure == ETCDC_OK)
            try->state = ETCDC__AWAITS_LEADER;
        etcdc__look_soon(client, 0);
    } else if (etcdc__endpoint_failed(code) || tls) {
        etcdc__eject(client, try->endpoint, code, text);
    } else {
        return etcdc_class(code) == ETCDC_RETRY_SAFE && has_try(call, ETCDC__SENT);
    }
    return true;
}

bool etcdc__try_failed(struct etcdc__try *try, int code, const char *text, bool maybe, bool tls)
{
    struct etcdc__call *call = try->call;
    bool others = blame(try, code, text, tls);
    call->endpoint = try->endpoint;
    remember(call, code, text);
    if (call->write && maybe && !call->idempotent) {
        etcdc__call_finish(call, ETCDC_E_AMBIGUOUS, text, NULL);
        return false;
    }
    call->maybe = call->maybe || (call->write && maybe);
    if (!others || call->heard) {
        etcdc__call_finish(call, code, text, NULL);
        return false;
    }
    if (!try->replaced && !call->paused)
        call->next_ns = 0;
    gtm_timer_start(call->timer, 0);
    return true;
}

void etcdc__try_won(struct etcdc__try *winner)
{
    struct etcdc__call *call = winner->call;
    struct etcdc *client = call->client;
    uint64_t now_ns = gtm_mono_ns(client->clock);
    call->endpoint = winner->endpoint;
    gtm_timer_stop(call->timer);
    for (struct etcdc__try *try = call->tries; try; try = try->next) {
        const struct etcdc__endpoint *e = &client->endpoints[try->endpoint];
        if (try == winner)
            continue;
        end_try(try);
        bool passed_over = !try->replaced && try->began_ns < winner->began_ns &&
                           e->served_ns < try->began_ns && e->failure == ETCDC_OK &&
                           etcdc__preferred(client, try->endpoint, winner->endpoint);
        bool overdue = now_ns - try->began_ns >= overdue_ns(call, try->endpoint);
        /* That a stream begins does not prove a quorum. */
        if (passed_over && (e->leaderless ? call->kind != ETCDC__STREAM : overdue))
            etcdc__eject(client, try->endpoint, e->leaderless ? ETCDC_E_NO_LEADER : ETCDC_E_TIMEOUT,
                         "another member answered in its place");
    }
}

/* --- where and when it is tried --- */

static void expire(struct etcdc__call *call)
{
    const char *text = call->kind == ETCDC__STREAM ? "the stream does not begin" : "";
    for (struct etcdc__try *try = call->tries; try; try = try->next) {
        if (try->state == ETCDC__SENT)
            blame_silence(try, text);
        if (!is_pending(try))
            continue;
        if (call->code == ETCDC_OK || call->code == ETCDC_E_CONNECT)
            call->endpoint = try->endpoint;
        if (gtm_http_was_sent(try->request))
            remember(call, ETCDC_E_TIMEOUT, text);
        else if (call->client->authenticating)
            remember(call, ETCDC_E_TIMEOUT, "the password is still being checked");
        else if (call->code == ETCDC_OK)
            remember(call, ETCDC_E_CONNECT, "it has not answered yet");
        end_try(try);
    }
    give_up(call);
}

/* False: out of memory. */
static bool add_try(struct etcdc__call *call, size_t endpoint, bool extends)
{
    struct etcdc__try *try = gtm_calloc(1, sizeof(*try));
    if (!try)
        return false;
    *try = (struct etcdc__try){.call = call,
                               .next = call->tries,
                               .endpoint = endpoint,
                               .began_ns = gtm_mono_ns(call->client->clock),
                               .known_term = call->client->raft_term,
                               .extends = extends};
    call->tries = try;
    call->tried |= 1u << endpoint;
    call->next_ns = try->began_ns + overdue_ns(call, endpoint);
    call->paused = false;
    return true;
}

/* All have failed: waits a while, longer each time, and at most until one comes back. False: there
 * is no time for another round. */
static bool pause_call(struct etcdc__call *call, uint64_t now_ns)
{
    uint64_t back_ns = etcdc__soonest_ns(call->client);
    uint32_t chance = (uint32_t)gtm_rand_next(&call->client->rand);
    uint64_t wait_ns = gtm_backoff_ms(PAUSE_MS, PAUSE_MAX_MS, call->rounds, chance) * 1000000u;
    if (back_ns > now_ns + BACK_MIN_NS && back_ns < now_ns + wait_ns)
        wait_ns = back_ns - now_ns;
    call->rounds++;
    call->paused = true;
    call->next_ns = now_ns + wait_ns;
    /* A write that was surely refused would end as ambiguous if the deadline cut off its answer. */
    uint64_t answer_ns = repeatable(call) ? 0 : overdue_ns(call, call->endpoint);
    return has_try(call, ETCDC__AWAITS_LEADER) ||
           (call->next_ns + answer_ns < call->rounds_until_ns && call->only == ETCDC__NOWHERE);
}

/* A write that may not be repeated cannot go out beside its first try. But one that is still
 * connecting to a silent member after half of its time can be taken back. */
static void withdraw_unsent(struct etcdc__call *call, uint64_t now_ns)
{
    for (struct etcdc__try *try = call->tries; try; try = try->next)
        if (try->state == ETCDC__SENT && !gtm_http_was_sent(try->request) &&
            call->client->endpoints[try->endpoint].heard_ns < try->began_ns &&
            now_ns - try->began_ns >= (call->deadline_ns - try->began_ns) / 2) {
            etcdc__eject(call->client, try->endpoint, ETCDC_E_CONNECT, "it has not answered yet");
            end_try(try);
        }
}

/* The next endpoint's turn has come. False: the call has ended. */
static bool try_next(struct etcdc__call *call, uint64_t now_ns)
{
    if (call->paused) {
        free_tries(call);
        call->tried = 0;
    }
    bool pending = false;
    for (const struct etcdc__try *try = call->tries; try; try = try->next)
        pending = pending || is_pending(try);
    size_t endpoint = call->only == ETCDC__NOWHERE ? etcdc__choose(call->client, call->tried)
                      : call->tried                ? ETCDC__NOWHERE
                                                   : call->only;
    if (!repeatable(call) && endpoint != ETCDC__NOWHERE)
        withdraw_unsent(call, now_ns);
    /* A token is for all endpoints, so no other would be quicker. */
    if (has_try(call, ETCDC__AWAITS_TOKEN) || (has_try(call, ETCDC__SENT) && !repeatable(call))) {
        call->next_ns = now_ns + overdue_ns(call, call->endpoint);
    } else if (endpoint != ETCDC__NOWHERE) {
        call->endpoint = call->code == ETCDC_OK ? endpoint : call->endpoint;
        if (!add_try(call, endpoint, call->rounds == 0)) {
            etcdc__call_finish(call, ETCDC_E_NOMEM, "", NULL);
            return false;
        }
    } else if (pending) {
        call->next_ns = UINT64_MAX;
    } else if (!pause_call(call, now_ns)) {
        give_up(call);
        return false;
    }
    return true;
}

static void step(void *arg)
{
    struct etcdc__call *call = arg;
    uint64_t now_ns = gtm_mono_ns(call->client->clock);
    if (now_ns >= call->deadline_ns) {
        expire(call);
        return;
    }
    if (call->may_batch && etcdc__batch(call))
        return;
    if (now_ns >= call->next_ns && !try_next(call, now_ns))
        return;
    for (struct etcdc__try *try = call->tries; try; try = try->next)
        if (try->state == ETCDC__READY && (repeatable(call) || !has_try(call, ETCDC__SENT)) &&
            !etcdc__try_go_on(try))
            return;
    uint64_t at_ns = call->next_ns < call->deadline_ns ? call->next_ns : call->deadline_ns;
    gtm_timer_start(call->timer, at_ns > now_ns ? (at_ns - now_ns) / 1000000u + 1 : 0);
}

/* --- what a call waits for --- */

/* Tries in `state` (at endpoint, unless it is ETCDC__NOWHERE) go on, or fail with code. Callbacks
 * may end calls and start others: so from the start again after each. */
static void resume(struct etcdc *client, int state, size_t endpoint, int code, const char *text)
{
    for (struct etcdc__call *call = client->calls; call;) {
        struct etcdc__try *try = call->tries;
        while (try && ((int)try->state != state ||
                       (endpoint != ETCDC__NOWHERE && try->endpoint != endpoint)))
            try = try->next;
        if (!try) {
            call = call->next;
        } else if (code == ETCDC_OK) { /* on the loop's next round, in no callback of another */
            try->state = ETCDC__READY;
            gtm_timer_start(call->timer, 0);
        } else if (!etcdc__try_failed(try, code, text, false, code == ETCDC_E_DENIED)) {
            call = client->calls;
        }
    }
}

void etcdc__leader_known(struct etcdc *client, size_t endpoint, bool is_new)
{
    for (struct etcdc__call *call = client->calls; call; call = call->next) {
        struct etcdc__try *try = call->tries;
        while (try && try->endpoint != endpoint)
            try = try->next;
        bool lost = try && try->state == ETCDC__SENT && is_new && repeatable(call) &&
                    call->leader_check && call->kind != ETCDC__STREAM &&
                    call->kind != ETCDC__MOVE_LEADER; /* which has caused the new leader */
        bool waits = try && try->state == ETCDC__AWAITS_LEADER;
        if (!(lost || waits) || !add_try(call, endpoint, is_new))
            continue;
        try->replaced = true;
        try->state = lost ? ETCDC__SENT : ETCDC__OVER;
        gtm_timer_start(call->timer, 0);
    }
}

void etcdc__greeted(struct etcdc *client, size_t endpoint, int code, const char *text)
{
    resume(client, ETCDC__AWAITS_GREETING, endpoint, code, text);
}

void etcdc__authenticated(struct etcdc *client, size_t endpoint, int code, const char *text)
{
    if (code != ETCDC_OK)
        resume(client, ETCDC__AWAITS_TOKEN, endpoint, code, text);
    resume(client, ETCDC__AWAITS_TOKEN, ETCDC__NOWHERE, ETCDC_OK, "");
    etcdc__greet_on(client, endpoint, code, text);
}

/* --- the start --- */

static bool writes(enum etcdc__kind kind)
{
    return kind == ETCDC__PUT || kind == ETCDC__DELETE || kind == ETCDC__TXN ||
           kind == ETCDC__LEASE_GRANT || kind == ETCDC__LEASE_REVOKE || kind == ETCDC__COMPACT;
}

static void set_deadline(struct etcdc__call *call)
{
    const struct etcdc *client = call->client;
    uint64_t from_ns = gtm_mono_ns(client->clock) + call->body_len / BYTES_PER_MS * 1000000u;
    uint64_t ms = etcdc__patient_ms(client, client->call_ms);
    uint64_t bulk_ms = (uint64_t)client->call_ms << call->bulk_doubles;
    ms = ms > bulk_ms ? ms : bulk_ms;
    call->rounds_until_ns = from_ns + ms * 1000000u;
    uint64_t write_ms = call->write && call->idempotent ? WRITE_TIMES * client->call_ms : 0;
    write_ms = write_ms < client->patient_ms ? write_ms : client->patient_ms;
    ms = ms > write_ms ? ms : write_ms;
    ms += call->kind == ETCDC__STREAM ? client->connect_ms : 0; /* a stream always connects */
    call->deadline_ns = from_ns + ms * 1000000u;
    call->limit_ns = from_ns + (uint64_t)client->patient_ms * 1000000u;
}

int etcdc__call_start(struct etcdc *client, enum etcdc__kind kind, unsigned flags,
                      struct gtm_buf *body, etcdc_done_fn *done, void *arg,
                      struct etcdc__call **ret_call)
{
    if (client->calls_count >= ETCDC__CALLS_MAX) {
        gtm_buf_fini(body);
        return ETCDC_E_TOO_MANY;
    }
    struct etcdc__call *call = gtm_calloc(1, sizeof(*call));
    size_t len = body->len;
    char *text = gtm_buf_take(body);
    struct gtm_timer *timer = call && text ? gtm_timer_new(client->loop, step, call) : NULL;
    if (!timer) {
        gtm_free(call);
        gtm_free(text);
        return ETCDC_E_NOMEM;
    }
    call->client = client;
    call->kind = kind;
    call->body = text;
    call->body_len = len;
    call->write = writes(kind);
    call->idempotent = flags & ETCDC_IDEMPOTENT;
    call->leader_check =
        !(flags & (ETCDC_NO_LEADER_CHECK | ETCDC_SERIALIZABLE)) && kind != ETCDC__STATUS;
    call->only = call->endpoint = ETCDC__NOWHERE;
    call->done = done;
    call->user = call->arg = arg;
    call->timer = timer;
    call->bulk = kind == ETCDC__RANGE && (flags & ETCDC_BULK);
    call->bulk_doubles = call->bulk ? bulk_doubles(client) : 0;
    set_deadline(call);
    call->next = client->calls;
    call->at = &client->calls;
    if (call->next)
        call->next->at = &call->next;
    client->calls = call;
    client->calls_count++;
    gtm_timer_start(timer, 0); /* so that no callback comes from inside */
    if (ret_call)
        *ret_call = call;
    return ETCDC_OK;
}

/* --- streams --- */

struct etcdc__call *etcdc__stream_open(struct etcdc *client, struct gtm_buf *body,
                                       const struct etcdc__stream_ask *ask)
{
    struct etcdc__call *call;
    if (etcdc__call_start(client, ETCDC__STREAM, 0, body, NULL, NULL, &call) != ETCDC_OK)
        return NULL;
    call->stream = *ask;
    return call;
}

void etcdc__stream_close(struct etcdc__call *stream)
{
    if (!stream)
        return;
    stream->closed = true;
    if (!stream->in_callback) {
        etcdc__call_free(stream);
        return;
    }
    unlink_call(stream);
}

size_t etcdc__stream_endpoint(const struct etcdc__call *stream)
{
    return stream->endpoint;
}
