/* SPDX-License-Identifier: Apache-2.0
 *
 * What all requests share: their validation, their tries and their answer. A try that is late is
 * not given up: another goes to the next member beside it, and the first answer counts. See
 * kv_int.h.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"
#include "gtm/failover/kv/kv_int.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define CALLS_MAX    512u
#define TRYING_MS    3000u /* no new try after that */
#define ELECTED_MS   5000u /* the same after an election, while a try is under way anyway */
#define HEDGE_MS     400u
#define PAUSE_MS     50u /* after one that failed */
#define BYTES_PER_MS 512u

const char *const gtm_kvs_outcome_names[GTM_KVS_OUTCOMES] = {
    "done",     "indeterminate", "badrequest", "notfound",   "conflict",   "idused",
    "toolarge", "nospace",       "compacted",  "deadletter", "unavailable"};

/* --- parts of answers --- */

static bool is_text(struct etcdc_buf bytes)
{
    const char *p = bytes.p;
    for (size_t i = 0, len; i < bytes.n; i += len) {
        len = !p[i] ? 0 : (uint8_t)p[i] < 0x80 ? 1 : gtm_utf8_len(p + i, bytes.n - i);
        if (!len)
            return false;
    }
    return true;
}

void kv_add_bytes(struct gtm_json *object, const char *name, struct etcdc_buf bytes)
{
    char other[32];
    bool text = is_text(bytes);
    char *written =
        text ? gtm_strndup(bytes.n ? bytes.p : "", bytes.n) : gtm_malloc((bytes.n + 2) / 3 * 4 + 1);
    snprintf(other, sizeof(other), "%s_base64", name);
    if (!written) {
        gtm_json_add(object, name, NULL); /* incomplete */
        return;
    }
    if (!text) {
        EVP_EncodeBlock((unsigned char *)written, bytes.p, (int)bytes.n);
        gtm_json_add_null(object, name);
    }
    gtm_json_add_str(object, text ? name : other, written);
    gtm_free(written);
}

/* --- the end --- */

static void call_free(struct kv_call *c)
{
    gtm_timer_free(c->timer);
    gtm_json_free(c->changes);
    gtm_free((char *)c->req.key);
    gtm_free((char *)c->req.value);
    gtm_free((char *)c->req.id);
    gtm_free(c);
}

void kv_answer_with(struct kv_call *c, const struct gtm_kvs_answer *answer)
{
    struct kv_group *g = c->group;
    kv_tries_cancel(c);
    if (c->tail)
        kv_tail_stop(c->tail);
    gtm_free(c->tail);
    *c->at = c->next;
    if (c->next)
        c->next->at = c->at;
    g->calls_count--;
    g->watches -= c->req.verb == GTM_KVS_WATCH;
    g->outcomes[answer->outcome]++;
    c->done(c->arg, answer);
    call_free(c);
}

void kv_answer(struct kv_call *c, enum gtm_kvs_outcome outcome, struct gtm_json *item,
               const char *fmt, ...)
{
    char text[2 * KV_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    /* Whatever the failure is, an earlier try may still arrive. */
    if (c->ambiguous && outcome != GTM_KVS_DONE) {
        char cause[KV_TEXT_BYTES];
        snprintf(cause, sizeof(cause), "%.500s", text);
        if (c->without_id)
            snprintf(text, sizeof(text),
                     "INDETERMINATE: it may have been deleted, or may still be. Its etcd is out of "
                     "space, so no id tells: read the key. Cause: %s",
                     cause);
        else
            snprintf(text, sizeof(text),
                     "INDETERMINATE: it may have been written, or may still be. Send it again with "
                     "the id %s, which is safe for ten minutes. Cause: %s",
                     c->req.id, cause);
        outcome = GTM_KVS_INDETERMINATE;
        gtm_json_free(item);
        item = gtm_json_object();
        gtm_json_add_str(item, "id", c->without_id ? NULL : c->req.id);
    }
    kv_answer_with(c, &(struct gtm_kvs_answer){.outcome = outcome, .text = text, .item = item});
}

static bool is_write(const struct gtm_kvs_request *req)
{
    return (req->verb == GTM_KVS_PUT || req->verb == GTM_KVS_DELETE) && !req->dry_run;
}

void kv_answer_unavailable(struct kv_call *c)
{
    const struct kv_group *g = c->group;
    char text[KV_TEXT_BYTES];
    const char *why = kv_why_closed(g, text);
    c->ambiguous |= is_write(&c->req) && c->under_way;
    why = why ? why : c->error[0] ? c->error : NULL;
    for (size_t i = 0; i < g->members_count && !why; i++)
        why = g->members[i].is_copy ? NULL : kv_why_down(&g->members[i]);
    kv_answer(c, GTM_KVS_UNAVAILABLE, NULL, "group %s: %s; see gtmctl replication show %s%s",
              g->name, why ? why : "no answer in time", g->name,
              is_write(&c->req) && !c->ambiguous ? ". This request has written nothing" : "");
}

void kv_calls_end(struct kv_group *g, const char *why)
{
    for (struct kv_call *c = g->calls, *next; c; c = next) {
        next = c->next;
        snprintf(c->error, sizeof(c->error), "%s", why);
        if (c->committed)
            kv_write_answer(c);
        else
            kv_answer_unavailable(c);
    }
}

/* --- tries --- */

/* After an election the tries start again with the best member: the next in turn may be the leader
 * that was lost. */
static unsigned term_tries(const struct kv_call *c)
{
    return c->tried_elections == c->group->elections ? c->term_tries : 0;
}

struct kv_member *kv_try_member(const struct kv_call *c)
{
    return kv_pick_member(c->group, term_tries(c));
}

struct kv_try *kv_try_begin(struct kv_call *c, struct kv_member *m)
{
    c->term_tries = term_tries(c) + 1;
    c->tried_ms = kv_now_ms(c->group);
    c->tried_elections = c->group->elections;
    c->tries_count++;
    for (unsigned i = 0; i < KV_TRIES_MAX; i++) {
        if (c->tries[i].member)
            continue;
        c->tries[i] = (struct kv_try){c, m};
        c->under_way++;
        return &c->tries[i];
    }
    return NULL;
}

struct kv_member *kv_try_end(struct kv_try *t, int code, const char *text)
{
    struct kv_member *m = t->member;
    struct kv_call *c = t->call;
    t->member = NULL;
    c->under_way--;
    if (code != ETCDC_OK)
        snprintf(c->error, sizeof(c->error), "%s", text && text[0] ? text : etcdc_text(code));
    gtm_timer_soon(c->timer, PAUSE_MS);
    return m;
}

void kv_tries_cancel(struct kv_call *c)
{
    for (unsigned i = 0; i < KV_TRIES_MAX; i++) {
        if (c->tries[i].member)
            etcdc_cancel(c->tries[i].member->client, &c->tries[i]);
        c->tries[i].member = NULL;
    }
    c->under_way = 0;
}

bool kv_try_due(struct kv_call *c, bool *ret_over)
{
    const struct kv_group *g = c->group;
    uint64_t now_ms = kv_now_ms(g), trip_ms = kv_longest_trip_ms(g);
    uint64_t hedge_ms =
        (4 * trip_ms > HEDGE_MS ? 4 * trip_ms : HEDGE_MS) + c->req.value_len / BYTES_PER_MS;
    bool elected = c->under_way && c->tried_elections != g->elections;
    bool ended = now_ms - c->began_ms >= (elected ? ELECTED_MS : TRYING_MS);
    *ret_over = ended && !c->under_way;
    gtm_timer_start(c->timer, PAUSE_MS);
    return !ended && (!c->under_way || elected || now_ms - c->tried_ms >= hedge_ms);
}

/* --- the beginning --- */

static void on_timer(void *arg)
{
    struct kv_call *c = arg;
    c->resume(c);
}

static enum gtm_kvs_outcome validate_request(const struct gtm_kvs_request *req,
                                             char why[KV_TEXT_BYTES])
{
    const char *key = req->key ? req->key : "";
    if (req->value_len > GTM_KVS_VALUE_MAX) {
        snprintf(why, KV_TEXT_BYTES,
                 "the value has %zu bytes, %u are allowed: keep it elsewhere, and here where it "
                 "is. Nothing was written",
                 req->value_len, GTM_KVS_VALUE_MAX);
        return GTM_KVS_TOO_LARGE;
    }
    if (strlen(key) > GTM_KVS_KEY_MAX || !is_text(etcdc_str(key)))
        snprintf(why, KV_TEXT_BYTES, "a key is UTF-8 text of at most %u bytes", GTM_KVS_KEY_MAX);
    else if (req->id && (!req->id[0] || strlen(req->id) > GTM_KVS_ID_MAX ||
                         req->id[strspn(req->id, "abcdefghijklmnopqrstuvwxyz0123456789"
                                                 "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_.:")]))
        snprintf(why, KV_TEXT_BYTES,
                 "an id has 1 to %u letters, digits and - _ . :", GTM_KVS_ID_MAX);
    return why[0] ? GTM_KVS_INVALID : GTM_KVS_DONE;
}

static struct kv_call *call_new(struct kv_group *g, const struct gtm_kvs_request *req)
{
    char id[33];
    struct kv_call *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    snprintf(id, sizeof(id), "%016llx%016llx", (unsigned long long)gtm_rand_next(&g->kvs->rand),
             (unsigned long long)gtm_rand_next(&g->kvs->rand));
    c->group = g;
    c->req = *req;
    c->req.group = g->name;
    c->req.key = gtm_strdup(req->key ? req->key : "");
    c->req.value = req->value_len ? gtm_memdup(req->value, req->value_len) : NULL;
    c->req.id = gtm_strdup(req->id ? req->id : id);
    c->own_id = !req->id;
    c->began_ms = kv_now_ms(g);
    c->timer = gtm_timer_new(g->kvs->host->loop, on_timer, c);
    if (!c->req.key || (req->value_len && !c->req.value) || !c->req.id || !c->timer) {
        call_free(c);
        return NULL;
    }
    c->next = g->calls;
    c->at = &g->calls;
    if (c->next)
        c->next->at = &c->next;
    g->calls = c;
    g->calls_count++;
    g->watches += req->verb == GTM_KVS_WATCH;
    return c;
}

void gtm_kvs_submit(struct gtm_kvs *kvs, const struct gtm_kvs_request *req, gtm_kvs_done_fn *done,
                    void *arg)
{
    char why[KV_TEXT_BYTES] = "", closed[KV_TEXT_BYTES];
    struct kv_group *g = kvs ? gtm_map_get(kvs->groups, req->group) : NULL;
    struct gtm_kvs_answer no = {.outcome = validate_request(req, why), .text = why};
    struct kv_call *c = !no.outcome && g && g->calls_count < CALLS_MAX ? call_new(g, req) : NULL;
    if (!c && !no.outcome) {
        no.outcome = g || !kvs ? GTM_KVS_UNAVAILABLE : GTM_KVS_ABSENT;
        if (g || !kvs)
            no.text = "this node has too many requests, no memory, or does not serve: try again";
        else
            snprintf(why, sizeof(why),
                     "there is no group '%.100s' with driver: kv: gtmctl replication list",
                     req->group);
    }
    if (!c) {
        if (g)
            g->outcomes[no.outcome]++;
        done(arg, &no);
        return;
    }
    c->done = done;
    c->arg = arg;
    if (kv_why_closed(g, closed))
        kv_answer_unavailable(c);
    else if (is_write(req))
        kv_write_begin(c);
    else if (req->verb == GTM_KVS_WATCH)
        kv_watch_begin(c);
    else
        kv_read_begin(c);
}
