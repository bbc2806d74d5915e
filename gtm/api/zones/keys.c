/* SPDX-License-Identifier: Apache-2.0
 *
 * /dnssec, /zones/{zone}/keys and the orders on them. No answer has a private key. See
 * deploy/openapi.yaml.
 */
#include "dns/wire/name.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_zone.h"
#include "gtm/zones/keyring/keyring.h"
#include "policies/zones/keyroll.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define REASON_MAX 1000

static void name_zone(struct gtm_api_req *req, char ret[DNS_NAME_TEXT_MAX])
{
    snprintf(ret, DNS_NAME_TEXT_MAX, "%s", gtm_api_path(req, "zone"));
    gtm_zone_name_settle(ret);
}

static void refuse(struct gtm_api_req *req, const char *subject, const struct gtm_error *err)
{
    static const struct {
        int code, status;
        const char *word;
    } rows[] = {{GTM_EINVAL, 400, "badrequest"},
                {GTM_ENOTFOUND, 404, "notfound"},
                {GTM_EBLOCKED, 409, "blocked"},
                {GTM_ECONFLICT, 409, "conflict"},
                {GTM_OK, 503, "unavailable"}};
    size_t i = 0;
    while (rows[i].code && rows[i].code != err->code)
        i++;
    gtm_api_problem(req, rows[i].status, rows[i].word, "%.255s: %s", subject, err->text);
}

void gtm_api_get_dnssec(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_api_page page;
    struct gtm_api_items items;
    size_t count;
    if (!gtm_api_page(req, &page))
        return;
    const char **zones = gtm_keyring_zones(d->keyring, &count);
    if (!zones) {
        gtm_api_json(req, 200, NULL);
        return;
    }
    gtm_api_items_begin(&items, "ZoneKeysList", gtm_publisher_revision(d->publisher), &page);
    for (size_t i = 0; i < count; i++)
        if (gtm_api_items_want(&items))
            gtm_api_items_add(&items, gtm_keyring_brief(d->keyring, zones[i]));
    gtm_free((void *)zones);
    gtm_api_text(req, 200, "application/json", gtm_api_items_end(&items));
}

void gtm_api_get_zone_keys(struct gtm_api_req *req)
{
    char zone[DNS_NAME_TEXT_MAX];
    struct gtm_error err = {0};
    name_zone(req, zone);
    struct gtm_json *item = gtm_keyring_show(gtm_api_parts(req)->keyring, zone, &err);
    if (item)
        gtm_api_item(req, 200, "ZoneKeys", item);
    else
        refuse(req, zone, &err);
}

/* --- orders --- */

struct call {
    struct gtm_api_req *req;
    struct gtm_json *body;
    const char *kind;
    char subject[DNS_NAME_TEXT_MAX], who[GTM_API_OWNER_MAX];
};

static void clear(char *text)
{
    OPENSSL_cleanse(text, strlen(text));
}

static void drop(struct call *c)
{
    if (c->body)
        gtm_json_edit(c->body, clear);
    gtm_json_free(c->body);
    gtm_free(c);
}

static void on_done(void *arg, struct gtm_json *item, const struct gtm_error *err)
{
    struct call *c = arg;
    if (item)
        gtm_api_item(c->req, 200, c->kind, item);
    else
        refuse(c->req, c->subject, err);
    drop(c);
}

static bool read_algorithm(struct gtm_api_req *req, const char *word, unsigned *ret)
{
    static const struct {
        const char *word;
        unsigned number;
    } rows[] = {{"ecdsap256", DNS_ALG_ECDSAP256},
                {"ed25519", DNS_ALG_ED25519},
                {"rsasha256", DNS_ALG_RSASHA256}};
    for (size_t i = 0; word && i < sizeof(rows) / sizeof(rows[0]); i++) {
        char number[8];
        snprintf(number, sizeof(number), "%u", rows[i].number);
        if (strcasecmp(word, rows[i].word) == 0 || strcmp(word, number) == 0 ||
            strcasecmp(word, dns_algorithm_name(rows[i].number)) == 0)
            *ret = rows[i].number;
    }
    return !word || *ret ||
           gtm_api_bad_request(req, "algorithm is ecdsap256, ed25519 or rsasha256");
}

static bool read_given(struct gtm_api_req *req, const struct gtm_json *list,
                       struct gtm_keyring_order *order)
{
    size_t count = gtm_json_count(list);
    if (list &&
        (gtm_json_type(list) != GTM_JSON_ARRAY || count < 1 || count > GTM_KEYRING_GIVEN_MAX))
        return gtm_api_bad_request(req, "keys is a list of 1 to 8 keys");
    EACH_ITEM(key, list) {
        struct gtm_keyring_given *given = &order->given[order->given_count++];
        *given = (struct gtm_keyring_given){gtm_json_str(key, "public", NULL),
                                            gtm_json_str(key, "private", NULL),
                                            gtm_json_str(key, "hook", NULL)};
        if (!given->public_text)
            return gtm_api_bad_request(req, "each of keys has public, the text of its K*.key");
    }
    return true;
}

static bool read_order(struct gtm_api_req *req, const struct gtm_json *body,
                       struct gtm_keyring_order *order)
{
    static const char *const texts[] = {"reason", "algorithm", "key"};
    static const char *const flags[] = {"split", "cds", "anyway"};
    for (size_t i = 0; i < 3; i++)
        if (!gtm_api_has_type(req, body, texts[i], GTM_JSON_STRING) ||
            !gtm_api_has_type(req, body, flags[i], GTM_JSON_BOOL))
            return false;
    if (!gtm_api_has_type(req, body, "name_servers", GTM_JSON_BOOL))
        return false;
    const char *key = gtm_json_str(body, "key", NULL);
    int64_t ttl_s =
        gtm_json_get(body, "ds_ttl_seconds") ? gtm_json_i64(body, "ds_ttl_seconds", -1) : 1;
    order->reason = gtm_json_str(body, "reason", NULL);
    order->split = gtm_json_bool(body, "split", false);
    order->cds = gtm_json_bool(body, "cds", false);
    order->anyway = gtm_json_bool(body, "anyway", false);
    order->name_servers = gtm_json_bool(body, "name_servers", false);
    order->job = !key                      ? 0
                 : strcmp(key, "zsk") == 0 ? POLICY_KEYROLL_ZSK
                 : strcmp(key, "ksk") == 0 ? POLICY_KEYROLL_KSK
                                           : 0;
    if (key && !order->job)
        return gtm_api_bad_request(req, "the key to roll is zsk or ksk");
    if (ttl_s < 1 || ttl_s > POLICY_KEYROLL_TTL_MAX_S)
        return gtm_api_bad_request(req, "ds_ttl_seconds is a whole number from 1 to 604800");
    if (order->reason && strlen(order->reason) > REASON_MAX)
        return gtm_api_bad_request(req, "reason has at most 1000 bytes");
    order->ds_ttl_s = (uint32_t)gtm_json_i64(body, "ds_ttl_seconds", 0);
    return read_algorithm(req, gtm_json_str(body, "algorithm", NULL), &order->algorithm) &&
           read_given(req, gtm_json_get(body, "keys"), order);
}

static void give(struct gtm_api_req *req, enum gtm_keyring_verb verb, const char *kind,
                 const char *allowed)
{
    struct gtm_keyring_order order = {.verb = verb};
    struct call *c = gtm_api_alloc(req, sizeof(*c));
    if (!c)
        return;
    c->req = req;
    c->kind = kind;
    if (!gtm_api_query_dry_run(req, &order.dry_run) ||
        !(c->body = gtm_api_body_object(req, allowed)) || !read_order(req, c->body, &order)) {
        drop(c);
        return;
    }
    if (verb == GTM_KEYRING_FORGET)
        snprintf(c->subject, sizeof(c->subject), "%s", gtm_api_path(req, "node"));
    else
        name_zone(req, c->subject);
    gtm_api_owner(req, c->who);
    order.subject = c->subject;
    order.who = c->who;
    order.role = gtm_api_role_word(gtm_api_role(req));
    if (!order.dry_run)
        gtm_api_in_doubt(req);
    gtm_keyring_order(gtm_api_parts(req)->keyring, &order, on_done, c);
}

void gtm_api_post_zone_sign(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_SIGN, "ZoneKeys", "reason algorithm split keys");
}

void gtm_api_post_zone_roll(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_ROLL, "ZoneKeys", "reason key algorithm split keys");
}

void gtm_api_post_zone_unsign(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_UNSIGN, "ZoneKeys", "reason cds anyway");
}

void gtm_api_post_zone_cancel(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_CANCEL, "ZoneKeys", "reason");
}

void gtm_api_post_zone_vouch(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_VOUCH, "ZoneKeys", "reason ds_ttl_seconds anyway name_servers");
}

void gtm_api_post_zone_backup(struct gtm_api_req *req)
{
    if (gtm_api_is_remote(req))
        gtm_api_problem(req, 409, "blocked",
                        "private keys are only exported over the node's socket");
    else
        give(req, GTM_KEYRING_BACKUP, "ZoneKeysBackup", "reason");
}

void gtm_api_post_node_forget(struct gtm_api_req *req)
{
    give(req, GTM_KEYRING_FORGET, "NodeForgotten", "reason");
}
