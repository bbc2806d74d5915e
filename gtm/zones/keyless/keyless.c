/* SPDX-License-Identifier: Apache-2.0
 *
 * See keyless.h. One request at a time: the list; of each zone whose print is new the index, then
 * the pieces that are not here; a pause; the list.
 */
#include "dns/sign/copy.h"
#include "gtm/base/backoff.h"
#include "gtm/base/http.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/url.h"
#include "gtm/model/tables/node.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/keyless/keyless_int.h"

#include <string.h>

#define PAUSE_MS      250
#define RETRY_MOST_MS 5000
#define LIST_MS       3000
#define PIECES_MS     60000
#define LIST_MAX      (16u << 20)
#define UNHEARD_MS    15000 /* then it is a problem */
#define SHUN_MS       60000 /* each try fetches all again */
#define SHUN_MOST_MS  3600000
#define CRITICAL_S    (2 * 86400)

static void go_on(struct gtm_keyless *k);

static const char *zone_of(const struct gtm_json *entry)
{
    return gtm_json_str(entry, "zone", "");
}

static void pause_for(struct gtm_keyless *k, uint64_t ms)
{
    gtm_json_free(k->list);
    k->list = NULL;
    k->next = NULL;
    gtm_timer_start(k->timer, ms);
}

static void fail(struct gtm_keyless *k, const char *why)
{
    if (!k->why[0])
        gtm_log(GTM_LOG_WARN, "dnssec", "signatures cannot be fetched",
                gtm_kv_str("peer", k->source), gtm_kv_str("error", why));
    snprintf(k->why, sizeof(k->why), "node %s: %s", k->source, why);
    (void)!gtm_map_put(k->failures, k->source, k, NULL); /* else it is asked again */
    k->source[0] = '\0';
    pause_for(k, PAUSE_MS);
}

/* --- asking --- */

static void ask(struct gtm_keyless *k, struct gtm_buf *path, size_t body_max, unsigned timeout_ms,
                gtm_http_done_fn *done)
{
    struct gtm_http_request *request;
    char *url = path->failed ? NULL : gtm_asprintf("https://%s/api/v1/peer/%s", k->api, path->data);
    const struct gtm_http_ask what = {.method = "GET",
                                      .url = url,
                                      .timeout_ms = timeout_ms,
                                      .body_max = body_max,
                                      .done = done,
                                      .arg = k};
    int rc = url ? gtm_http_start(k->http, &what, &request) : GTM_ENOMEM;
    gtm_free(url);
    gtm_buf_fini(path);
    if (rc)
        fail(k, gtm_err_text(rc));
}

static void add_zone_path(struct gtm_buf *path, const char *zone)
{
    gtm_buf_adds(path, "signatures?zone=");
    gtm_url_escape(path, zone);
}

/* False: what follows has been seen to. */
static bool answered(struct gtm_keyless *k, const struct gtm_http_result *result)
{
    char text[64];
    snprintf(text, sizeof(text), "it answered HTTP %d", result->status);
    k->bytes_total += result->body_len;
    if (!result->code && result->status == 404 && k->next)
        pause_for(k, PAUSE_MS); /* it has moved on; what has come is kept */
    else if (result->code || result->status != 200)
        fail(k, result->code ? result->err->text : text);
    return !result->code && result->status == 200;
}

static void heard(struct gtm_keyless *k)
{
    if (k->why[0])
        gtm_log(GTM_LOG_INFO, "dnssec", "signatures are fetched again",
                gtm_kv_str("peer", k->source));
    k->why[0] = '\0';
    k->rounds = 0;
    k->heard_ms = gtm_mono_ms(k->host->clock);
}

/* --- a zone --- */

static void on_pieces(void *arg, const struct gtm_http_result *result);

static void ask_pieces(struct gtm_keyless *k)
{
    struct dns_piece wants[GTM_KEYLESS_PIECES_MAX];
    struct gtm_buf path = {0};
    char text[KEYLESS__PRINT_BYTES];
    size_t bytes = 0;
    size_t count = dns_copy_wants(k->copy, wants, GTM_KEYLESS_PIECES_MAX, GTM_KEYLESS_BYTES_MAX);
    add_zone_path(&path, zone_of(k->next));
    for (size_t i = 0; i < count; i++) {
        gtm_buf_addf(&path, "%s%s",
                     i ? "," : "&pieces=", keyless__print_text(wants[i].print, text));
        bytes += wants[i].bytes;
    }
    ask(k, &path, bytes + 4096, PIECES_MS, on_pieces); /* or a refusal's text */
}

/* False: it is not whole yet. */
static bool hand_over(struct gtm_keyless *k)
{
    struct dns_signed *whole = dns_copy_whole(k->copy);
    if (!whole)
        return false;
    int rc = gtm_map_put(k->lent, zone_of(k->next), k, NULL);
    if (rc == GTM_OK)
        rc = gtm_signer_lend(k->opts.signer, zone_of(k->next), whole);
    dns_signed_unref(whole);
    dns_copy_free(k->copy);
    k->copy = NULL;
    k->next = gtm_json_next(k->next);
    if (rc)
        fail(k, gtm_err_text(rc));
    else
        go_on(k);
    return true;
}

static void on_pieces(void *arg, const struct gtm_http_result *result)
{
    struct gtm_keyless *k = arg;
    struct gtm_error err = {0};
    if (!answered(k, result))
        return;
    if (dns_copy_take(k->copy, result->body, result->body_len, &err)) {
        fail(k, err.text);
        return;
    }
    heard(k);
    if (hand_over(k))
        return;
    gtm_signer_lend_soon(k->opts.signer);
    ask_pieces(k);
}

static void on_index(void *arg, const struct gtm_http_result *result)
{
    struct gtm_keyless *k = arg;
    struct gtm_error err = {0};
    if (!answered(k, result))
        return;
    struct dns_copy *copy = dns_copy_new(result->body, result->body_len, &err);
    if (!copy) {
        fail(k, err.text);
        return;
    }
    dns_copy_borrow(copy, gtm_signer_lent(k->opts.signer, zone_of(k->next)));
    dns_copy_borrow(copy, gtm_signer_signed(k->opts.signer, zone_of(k->next)));
    dns_copy_borrow(copy, k->copy ? dns_copy_so_far(k->copy) : NULL);
    dns_copy_free(k->copy);
    k->copy = copy;
    if (!hand_over(k))
        ask_pieces(k);
}

/* --- the list --- */

static bool is_here(const struct gtm_keyless *k, const struct gtm_json *entry)
{
    const struct dns_signed *lent = gtm_signer_lent(k->opts.signer, zone_of(entry));
    char text[KEYLESS__PRINT_BYTES];
    return lent && strcmp(keyless__print_text(dns_signed_print(lent), text),
                          gtm_json_str(entry, "print", "")) == 0;
}

static void go_on(struct gtm_keyless *k)
{
    struct gtm_buf path = {0};
    while (k->next && is_here(k, k->next))
        k->next = gtm_json_next(k->next);
    if (k->next) {
        k->since[0] = '\0';
        add_zone_path(&path, zone_of(k->next));
        ask(k, &path, DNS_COPY_INDEX_MAX, PIECES_MS, on_index);
        return;
    }
    snprintf(k->since, sizeof(k->since), "%s",
             gtm_json_str(gtm_json_get(k->list, "item"), "print", ""));
    heard(k);
    pause_for(k, PAUSE_MS);
}

/* What is served stays as it is. */
static void forget_all_but(struct gtm_keyless *k, const struct gtm_json *zones)
{
    const char *name;
    void *mark;
    EACH_ITEM(entry, zones)
        if (gtm_map_get(k->lent, zone_of(entry)))
            (void)!gtm_map_put(k->lent, zone_of(entry), k->list, NULL);
    for (size_t it = 0; gtm_map_next(k->lent, &it, &name, &mark);) {
        if (mark == k->list) {
            (void)!gtm_map_put(k->lent, name, k, NULL);
        } else {
            (void)!gtm_signer_lend(k->opts.signer, name, NULL);
            gtm_map_remove(k->lent, name);
        }
    }
}

static void on_list(void *arg, const struct gtm_http_result *result)
{
    struct gtm_keyless *k = arg;
    if (!answered(k, result))
        return;
    k->list = gtm_json_parse(result->body, result->body_len, NULL);
    const struct gtm_json *item = gtm_json_get(k->list, "item"),
                          *zones = gtm_json_get(item, "zones");
    const char *print = gtm_json_str(item, "print", "");
    if (strspn(print, "0123456789abcdef") != KEYLESS__PRINT_BYTES - 1) {
        fail(k, "its list of signed zones cannot be read");
        return;
    }
    if (zones)
        forget_all_but(k, zones);
    k->next = gtm_json_first(zones);
    go_on(k);
}

static bool turn_to(struct gtm_keyless *k, const struct gtm_peer *peer)
{
    const struct gtm_node_api *api = &k->host->now->node->api;
    struct gtm_error err = {0};
    char uri[2 * GTM_NAME_MAX + 16];
    snprintf(uri, sizeof(uri), "gtm:node/%s/%s", peer->region, peer->name);
    snprintf(k->source, sizeof(k->source), "%s", peer->name);
    snprintf(k->api, sizeof(k->api), "%s", peer->api);
    k->behind_ms = 0;
    if (!k->why[0])
        gtm_log(GTM_LOG_INFO, "dnssec", "signatures come from another node",
                gtm_kv_str("peer", k->source));
    gtm_http_free(k->http);
    k->http = gtm_http_new(
        &(struct gtm_http_opts){
            .loop = k->host->loop,
            .tls = {.ca = api->ca, .cert = api->cert, .key = api->key, .crl = api->crl, .uri = uri},
            .connections = 1,
            .http1_only = true},
        &err);
    if (!k->http)
        fail(k, err.text);
    return k->http != NULL;
}

static void empty(struct gtm_map *names)
{
    const char *name;
    void *mark;
    for (size_t it = 0; gtm_map_next(names, &it, &name, &mark);)
        gtm_map_remove(names, name);
}

/* All that is lent goes, or the next node would be blamed for it. */
static void shun(struct gtm_keyless *k)
{
    k->shunned_until_ms = gtm_mono_ms(k->host->clock) +
                          gtm_backoff_ms(SHUN_MS, SHUN_MOST_MS, k->wrongs++, gtm_chance());
    (void)!gtm_map_put(k->shunned, k->source, k, NULL);
    forget_all_but(k, NULL);
    k->since[0] = '\0';
    fail(k, "a signature that it gave is wrong");
}

static void on_timer(void *arg)
{
    struct gtm_keyless *k = arg;
    struct gtm_buf path = {0};
    if (k->source[0] && gtm_signer_lent_wrong(k->opts.signer)) {
        shun(k);
        return;
    }
    if (gtm_mono_ms(k->host->clock) >= k->shunned_until_ms)
        empty(k->shunned);
    const struct gtm_peer *peer = keyless__choose(k);
    if (!peer) {
        k->rounds += gtm_map_count(k->failures) > 0;
        pause_for(k, gtm_backoff_ms(PAUSE_MS, RETRY_MOST_MS, k->rounds, gtm_chance()));
    }
    if (!peer || !k->why[0])
        empty(k->failures);
    if (!peer || ((strcmp(peer->name, k->source) != 0 || strcmp(peer->api, k->api) != 0) &&
                  !turn_to(k, peer)))
        return;
    gtm_buf_addf(&path, "signed%s%s", k->since[0] ? "?since=" : "", k->since);
    ask(k, &path, LIST_MAX, LIST_MS, on_list);
}

/* --- telling --- */

struct first_end {
    size_t zones;
    int64_t at_s;
};

static void find_first_end(void *arg, const char *zone, const struct dns_signed *signed_)
{
    struct first_end *first = arg;
    int64_t at_s = dns_signed_info(signed_)->first_end_s;
    (void)zone;
    if (first->zones++ == 0 || at_s < first->at_s)
        first->at_s = at_s;
}

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_keyless *k = self;
    struct first_end first = {0};
    char left[80] = "it lacks signatures already";
    int64_t unheard_ms = (int64_t)(gtm_mono_ms(k->host->clock) - k->heard_ms);
    if (unheard_ms >= UNHEARD_MS)
        gtm_signer_each(k->opts.signer, find_first_end, &first);
    if (first.zones == 0)
        return;
    int64_t left_s = first.at_s - list->now_ms / 1000;
    if (left_s > 0)
        snprintf(left, sizeof(left), "the first of its signatures expires in %.1f days",
                 (double)left_s / 86400);
    gtm_problem_add(
        list,
        &(struct gtm_problem){left_s < CRITICAL_S ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                              "SignaturesNotFetched", "dns",
                              "let this node reach api.listen of a name server that has the keys",
                              list->now_ms - unheard_ms},
        "this node holds no keys and gets no signatures (%s): it accepts no change that needs one, "
        "and %s",
        k->why[0] ? k->why : "no node that signs answers it", left);
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_keyless *k = self;
    gtm_metrics_counter(m, "gtm_dnssec_fetched_bytes_total", (double)k->bytes_total,
                        "What this node, which holds no keys, has fetched for its signatures.");
}

/* --- life --- */

static void destroy(void *self)
{
    struct gtm_keyless *k = self;
    gtm_http_free(k->http);
    gtm_timer_free(k->timer);
    gtm_json_free(k->list);
    dns_copy_free(k->copy);
    gtm_map_free(k->failures, NULL);
    gtm_map_free(k->shunned, NULL);
    gtm_map_free(k->lent, NULL);
    gtm_free(k);
}

struct gtm_keyless *gtm_keyless_new(const struct gtm_host *host,
                                    const struct gtm_keyless_opts *opts)
{
    struct gtm_keyless *k = gtm_calloc(1, sizeof(*k));
    if (!k)
        return NULL;
    k->host = host;
    k->opts = *opts;
    k->timer = gtm_timer_new(host->loop, on_timer, k);
    k->failures = gtm_map_new();
    k->shunned = gtm_map_new();
    k->lent = gtm_map_new();
    k->heard_ms = gtm_mono_ms(host->clock);
    if (!k->timer || !k->failures || !k->shunned || !k->lent) {
        destroy(k);
        return NULL;
    }
    gtm_timer_start(k->timer, 0);
    return k;
}

const struct gtm_module gtm_keyless_module = {
    .problems_own = list_own_problems,
    .metrics = write_metrics,
    .stop = destroy,
};
