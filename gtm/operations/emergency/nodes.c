/* SPDX-License-Identifier: Apache-2.0
 *
 * The other nodes, and the exchange of words with them: POST /api/v1/peer/emergency.
 *
 *     {"v":1,"node","region","api","dns","store":{"id","before"},"words":[…],"has":…,"others":…}
 *
 * and the same back.
 *
 * Unlike gtm/cluster/peers.h, which tells who is up, this must find a node after days without the
 * store. So a node is forgotten only when a store that is well has not listed it for an hour and it
 * has not answered either. It is asked at the address that it had last, then by its name: its
 * certificate says who it is in either case. Each exchange has a connection of its own, so none is
 * half dead, or older than the certificates.
 */
#include "gtm/base/http.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/card.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS 3000u /* a new TLS connection at 300 ms, with a lost packet or two */
#define LATE_MS                                                                      \
    5000u /* an answer that lay so long, in a process that stood still, tells no age \
           */
#define RETRY_MS  1500u
#define AGAIN_MS  200u /* while somebody waits to hear who has a word */
#define REST_MS   30000u
#define FORGET_MS 3600000u

/* --- who there is --- */

static bool name_ok(const char *name)
{
    return gtm_form_name.parse(name, NULL, &(struct gtm_error){0}) == GTM_OK;
}

struct gtm_contact *gtm_emergency__contact(struct gtm_emergency *e, const char *name,
                                           const char *region, const char *api)
{
    struct gtm_contact **at = &e->contacts, *c;
    size_t count = 0;
    if (!name_ok(name) || !name_ok(region) || strcmp(name, e->host->now->node->name) == 0)
        return NULL;
    if (strlen(api) >= sizeof(c->api) || !gtm_host_port_ok(api))
        api = "";
    for (c = e->contacts; c; c = c->next)
        count++;
    while (*at && strcmp((*at)->name, name) < 0)
        at = &(*at)->next;
    c = *at;
    if (!c || strcmp(c->name, name) != 0) {
        c = count < GTM_NODES_MAX ? gtm_calloc(1, sizeof(*c)) : NULL;
        if (!c)
            return NULL;
        *c = (struct gtm_contact){.next = *at, .emergency = e};
        snprintf(c->name, sizeof(c->name), "%s", name);
        *at = c;
    }
    c->known_ms = gtm_emergency__mono_ms(e);
    if (strcmp(c->api, api) == 0 && strcmp(c->region, region) == 0)
        return c;
    snprintf(c->region, sizeof(c->region), "%s", region);
    snprintf(c->api, sizeof(c->api), "%s", api);
    c->address[0] = '\0';
    c->told = c->asked_ms = 0;
    e->contacts_changed = true;
    gtm_emergency__soon(e);
    return c;
}

static void set_dns(struct gtm_contact *c, bool dns)
{
    c->emergency->contacts_changed |= c->dns != dns;
    c->dns = dns;
}

void gtm_emergency__on_node(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_node_entry node;
    if (!entry->value || gtm_node_entry_parse(entry, &node) != GTM_OK ||
        (!node.api[0] && !node.dns && !node.status))
        return;
    struct gtm_contact *c = gtm_emergency__contact(arg, node.name, node.region, node.api);
    if (!c)
        return;
    set_dns(c, node.dns || node.status);
    if (c->started_ms != node.started_ms) /* it may be another version, at another address */
        c->told = c->asked_ms = 0;
    c->started_ms = node.started_ms;
}

bool gtm_emergency__listed(const struct gtm_emergency *e, const char *name)
{
    char key[sizeof(GTM_NODE_KEY_PREFIX) + GTM_NAME_MAX];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), GTM_NODE_KEY_PREFIX "%.63s", name);
    return gtm_store_get(e->host->store, key, &entry) == GTM_OK;
}

static void contact_free(struct gtm_contact *c)
{
    gtm_http_free(c->http);
    gtm_json_free(c->has);
    gtm_json_free(c->relayed);
    gtm_free(c);
}

void gtm_emergency__contacts_free(struct gtm_emergency *e)
{
    while (e->contacts) {
        struct gtm_contact *next = e->contacts->next;
        contact_free(e->contacts);
        e->contacts = next;
    }
}

/* --- messages --- */

static void own_card(const struct gtm_emergency *e, struct gtm_store_card *ret)
{
    struct gtm_store_entry entry;
    *ret = (struct gtm_store_card){0};
    if (gtm_store_get(e->host->store, GTM_STORE_ID_KEY, &entry) == GTM_OK)
        gtm_store_card_take(ret, &entry);
}

/* Two clusters may have one CA, and a host may go from one to the other. A node that serves though
 * it has lost its copy of the store cannot tell, and needs the others most. */
static int check_cluster(const struct gtm_emergency *e, const char *name,
                         const struct gtm_json *message, struct gtm_error *err)
{
    const struct gtm_json *store = gtm_json_get(message, "store");
    const char *self = e->host->now->node->name;
    struct gtm_store_card own, other = {0};
    own_card(e, &own);
    snprintf(other.id, sizeof(other.id), "%s", gtm_json_str(store, "id", ""));
    gtm_store_forebears_parse(store, &other.before);
    if (!own.id[0] && !e->host->now->intent->zones_count && !e->host->now->intent->pools_count)
        return gtm_error_set(err, GTM_ESTATE, "%s has never reached etcd, and steers no traffic",
                             self);
    if (!own.id[0] || !other.id[0] || strcmp(own.id, other.id) == 0 ||
        gtm_store_cards_akin(&own, &other) || gtm_emergency__listed(e, name))
        return GTM_OK;
    return gtm_error_set(err, GTM_ESTATE, "for %s, %.63s is of another cluster", self, name);
}

static struct gtm_json *message_of(const struct gtm_emergency *e)
{
    const struct gtm_node *node = e->host->now->node;
    struct gtm_store_card card;
    own_card(e, &card);
    struct gtm_json *message = gtm_json_object();
    gtm_json_add_i64(message, "v", 1);
    gtm_json_add_str(message, "node", node->name);
    gtm_json_add_str(message, "region", node->region);
    gtm_json_add_str(message, "api",
                     node->api.advertise ? node->api.advertise : node->api.listen.text);
    gtm_json_add_bool(message, "dns", gtm_emergency__steers(node));
    struct gtm_json *store = gtm_json_add_object(message, "store");
    gtm_json_add_str(store, "id", card.id);
    gtm_store_forebears_print(&card.before, store);
    gtm_json_add(message, "words", gtm_words_print(e->words, gtm_emergency__now(e)));
    gtm_emergency__add_has(e, message);
    return message;
}

static void keep(struct gtm_json **at, const struct gtm_json *value)
{
    gtm_json_free(*at);
    *at = value ? gtm_json_copy(value) : NULL;
}

/* c may be NULL. */
static int hear(struct gtm_emergency *e, struct gtm_contact *c, const struct gtm_json *message,
                struct gtm_error *err)
{
    int rc = gtm_words_parse(gtm_json_get(message, "words"), gtm_emergency__now(e),
                             gtm_emergency__take, e, err);
    if (rc || !c)
        return rc;
    c->known_ms = gtm_emergency__mono_ms(e);
    set_dns(c, gtm_json_bool(message, "dns", true));
    keep(&c->has, gtm_json_get(message, "has"));
    keep(&c->relayed, gtm_json_get(message, "others"));
    return GTM_OK;
}

int gtm_emergency_exchange(struct gtm_emergency *e, const char *node,
                           const struct gtm_json *message, bool dry_run,
                           struct gtm_json **ret_answer, struct gtm_error *err)
{
    const char *name = gtm_json_str(message, "node", "");
    /* The server cuts long names. */
    if (strncmp(name, node, GTM_NAME_MAX - strlen("node/")) != 0)
        return gtm_error_set(err, GTM_EPARSE, "the message is not of %s, whose certificate it has",
                             node);
    if (check_cluster(e, name, message, err))
        return GTM_ESTATE;
    int rc = dry_run ? gtm_words_parse(gtm_json_get(message, "words"), gtm_emergency__now(e), NULL,
                                       NULL, err)
                     : hear(e,
                            gtm_emergency__contact(e, name, gtm_json_str(message, "region", ""),
                                                   gtm_json_str(message, "api", "")),
                            message, err);
    if (rc)
        return rc;
    gtm_emergency__apply(e);
    *ret_answer = message_of(e);
    return GTM_OK;
}

/* --- asking --- */

static void ended(struct gtm_contact *c, const char *error)
{
    snprintf(c->error, sizeof(c->error), "%.159s", error);
    c->tried = c->sending;
    c->told = error[0] ? 0 : c->sending;
    c->by_name = false;
}

static void note_address(struct gtm_contact *c, const char *address)
{
    if (!gtm_host_port_ok(address) || strcmp(c->address, address) == 0)
        return;
    snprintf(c->address, sizeof(c->address), "%s", address);
    c->emergency->contacts_changed = true;
}

static void answered(struct gtm_contact *c, const struct gtm_http_result *result)
{
    struct gtm_error err = {0};
    struct gtm_json *root = gtm_json_parse(result->body, result->body_len, NULL);
    note_address(c, result->address);
    if (result->status != 200)
        gtm_error_set(&err, GTM_EIO, "it answered HTTP %d: %.120s", result->status,
                      gtm_json_str(root, "detail", "?"));
    else if (gtm_emergency__mono_ms(c->emergency) - c->asked_ms > LATE_MS)
        gtm_error_set(&err, GTM_ETIMEOUT, "its answer came too late");
    else if (!check_cluster(c->emergency, c->name, gtm_json_get(root, "item"), &err))
        (void)!hear(c->emergency, c, gtm_json_get(root, "item"), &err);
    ended(c, err.text);
    gtm_json_free(root);
}

static void on_done(void *arg, const struct gtm_http_result *result)
{
    struct gtm_contact *c = arg;
    c->request = NULL;
    if (result->code == GTM_OK)
        answered(c, result);
    else if (!c->by_name && c->address[0] && strcmp(c->address, c->api) != 0)
        c->by_name = true;
    else
        ended(c, result->err->text);
    gtm_emergency__soon(c->emergency);
}

static void ask(struct gtm_contact *c, const char *text)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    const struct gtm_emergency *e = c->emergency;
    const struct gtm_node_api *api = &e->host->now->node->api;
    char uri[2 * GTM_NAME_MAX + 16], url[sizeof(c->api) + 40];
    struct gtm_error err = {0};
    c->asked_ms = gtm_emergency__mono_ms(e);
    c->sending = e->version;
    if (!api->has_listen || !c->api[0]) {
        ended(c, api->has_listen ? "its node file has no api.listen"
                                 : "this node's file has no api.listen");
        return;
    }
    snprintf(uri, sizeof(uri), "gtm:node/%s/%s", c->region, c->name);
    snprintf(url, sizeof(url), "https://%s/api/v1/peer/emergency",
             c->address[0] && !c->by_name ? c->address : c->api);
    c->http = gtm_http_new(
        &(struct gtm_http_opts){
            .loop = e->host->loop,
            .tls = {.ca = api->ca, .cert = api->cert, .key = api->key, .crl = api->crl, .uri = uri},
            .connections = 1,
            .connect_ms = TIMEOUT_MS,
            .http1_only = true},
        &err);
    const struct gtm_http_ask what = {.method = "POST",
                                      .url = url,
                                      .headers = headers,
                                      .body = text,
                                      .body_len = strlen(text),
                                      .timeout_ms = TIMEOUT_MS,
                                      .body_max = GTM_EMERGENCY_TEXT_BYTES,
                                      .done = on_done,
                                      .arg = c};
    int rc = c->http ? gtm_http_start(c->http, &what, &c->request) : GTM_ENOMEM;
    if (rc)
        ended(c, err.text[0] ? err.text : gtm_err_text(rc));
}

static bool is_due(const struct gtm_emergency *e, const struct gtm_contact *c, uint64_t now_ms)
{
    if (c->by_name || c->tried != e->version || !c->asked_ms)
        return true;
    bool failed = c->told != e->version;
    uint64_t wait_ms = failed ? RETRY_MS : e->spreads ? AGAIN_MS : REST_MS;
    return now_ms - c->asked_ms >= wait_ms;
}

static bool is_gone(struct gtm_emergency *e, struct gtm_contact *c, uint64_t now_ms)
{
    if (!gtm_emergency__store_takes(e) || gtm_emergency__listed(e, c->name))
        c->known_ms = now_ms;
    if (now_ms - c->known_ms < FORGET_MS)
        return false;
    gtm_log(GTM_LOG_INFO, "emergency", "a node that has left is forgotten",
            gtm_kv_str("peer", c->name));
    e->contacts_changed = true;
    return true;
}

void gtm_emergency_nodes_each(const struct gtm_emergency *e,
                              void (*visit)(void *arg, const char *name, const char *region,
                                            const char *api),
                              void *arg)
{
    for (const struct gtm_contact *c = e ? e->contacts : NULL; c; c = c->next)
        visit(arg, c->name, c->region, c->address[0] ? c->address : c->api);
}

void gtm_emergency__tell(struct gtm_emergency *e)
{
    uint64_t now_ms = gtm_emergency__mono_ms(e);
    char *text = NULL;
    for (struct gtm_contact **at = &e->contacts, *c; (c = *at);) {
        if (is_gone(e, c, now_ms)) {
            *at = c->next;
            contact_free(c);
            continue;
        }
        at = &c->next;
        if (c->request)
            continue;
        gtm_http_free(c->http);
        c->http = NULL;
        if (!is_due(e, c, now_ms))
            continue;
        if (!text) {
            struct gtm_json *message = message_of(e);
            text = gtm_json_take(message);
        }
        if (text)
            ask(c, text);
    }
    gtm_free(text);
}
