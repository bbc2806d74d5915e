/* SPDX-License-Identifier: Apache-2.0
 *
 * An undo, or an override of a rule with `people: 2`. As at an approve step of a plan, two
 * different users say yes to the same thing within a time: both send the same request. The first
 * changes nothing but
 *
 *     consent/<hash of the request>    {"v":1,"by":USER,"at_ms":…,"lasts_ms":…}
 *
 * which the commit of the second deletes, so that it is used once. An emergency order has no store:
 * there the first word stays in the memory of the node, which both must ask. See orders.h.
 */
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/operations/emergency/emergency.h"

#include <stdio.h>
#include <string.h>

#define VALID_MS 900000
#define SLACK_MS                                                                     \
    60000 /* by which an order may outlast the one that was agreed to: clocks differ \
           */
#define WAITING_MAX 64
#define REASON_MAX  200 /* so that the other's name fits wherever a reason goes */

static bool takes_two(const struct gtm_intent *intent, const char *overridden)
{
    const struct gtm_rule *rule;
    for (size_t i = 0; (rule = gtm_intent_rule(intent, i)); i++)
        if (rule->people > 1 && gtm_rule_is_named(overridden, rule->name))
            return true;
    return false;
}

/* In the route's order of members. Each person has a reason of their own; ends are compared apart.
 * `allowed` tells routes apart that end in one verb: a failback is a switchover to another member.
 */
static bool hash_body(const char *allowed, const struct gtm_json *body,
                      char out[GTM_SHA256_HEX_BYTES])
{
    struct gtm_json *asked = gtm_json_object();
    const char *route = allowed;
    for (size_t n = 0; *allowed; allowed += n + (allowed[n] == ' ')) {
        char key[GTM_NAME_MAX + 1];
        n = strcspn(allowed, " ");
        snprintf(key, sizeof(key), "%.*s", (int)n, allowed);
        const struct gtm_json *member = gtm_json_get(body, key);
        if (gtm_json_type(member) != GTM_JSON_NULL && strcmp(key, "reason") != 0 &&
            strcmp(key, "until") != 0)
            gtm_json_add(asked, key, gtm_json_copy(member));
    }
    char *text = gtm_json_print(asked, false);
    bool hashed = text && gtm_sha256_hex2(route, strlen(route), text, strlen(text), out);
    gtm_free(text);
    gtm_json_free(asked);
    return hashed;
}

bool gtm_api_consent_read(struct gtm_api_order *order, const char *allowed)
{
    const struct gtm_order *put = &order->order.put;
    if (!order->demanded && !takes_two(gtm_api_parts(order->req)->now->intent, put->rules))
        return true;
    if (strlen(put->reason) > REASON_MAX)
        gtm_api_problem(order->req, 400, "badrequest",
                        "the reason of %s by two people has at most %d bytes",
                        order->demanded ? "a command" : "an override", REASON_MAX);
    else if (!hash_body(allowed, order->body, order->asked))
        gtm_api_problem(order->req, 500, "internal", "out of memory");
    else
        return true;
    return false;
}

bool gtm_api_consent_demand(struct gtm_api_order *order, const char *allowed)
{
    order->demanded = true;
    return gtm_api_consent_read(order, allowed);
}

/* --- the first person --- */

struct word {
    char by[GTM_API_OWNER_MAX];
    int64_t at_ms, lasts_ms; /* of its order; 0 = without an end */
};

/* False: its time is over, or it cannot be read. */
static bool read_word(const struct gtm_store_entry *entry, int64_t now_ms, struct word *ret)
{
    struct gtm_json *root = gtm_json_parse(entry->value, entry->value_len, NULL);
    snprintf(ret->by, sizeof(ret->by), "%s", gtm_json_str(root, "by", ""));
    ret->at_ms = gtm_json_i64(root, "at_ms", 0);
    ret->lasts_ms = gtm_json_i64(root, "lasts_ms", 0);
    gtm_json_free(root);
    return ret->by[0] && ret->at_ms >= now_ms - VALID_MS && ret->at_ms <= now_ms + SLACK_MS;
}

static int64_t lasts_ms(const struct gtm_order *put)
{
    return put->until_ms ? put->until_ms - put->since_ms : 0;
}

struct noting {
    const char *key; /* of the new consent */
    int64_t now_ms;
    size_t waiting; /* other consents that have not expired */
};

static bool still_waits(void *ctx, const struct gtm_store_entry *entry)
{
    struct noting *n = ctx;
    struct word word;
    if (strcmp(entry->key, n->key) == 0)
        return true;
    bool waits = read_word(entry, n->now_ms, &word);
    n->waiting += waits;
    return waits;
}

/* Removes the consents that have expired, and returns how many others are left. */
static size_t sweep(struct gtm_store *store, const char *key, int64_t now_ms)
{
    struct gtm_docs docs = {.store = store, .module = "api"};
    struct noting n = {.key = key, .now_ms = now_ms};
    gtm_docs_sweep(&docs, &(struct gtm_docs_sweep){
                              .prefix = GTM_API_CONSENT_PREFIX, .stays = still_waits, .ctx = &n});
    gtm_docs_close(&docs);
    return n.waiting;
}

static void on_noted(void *req, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_store_refused(req, result);
    else
        gtm_api_problem(
            req, 409, "blocked",
            "nothing was changed yet: this override takes two people, and your request is noted. "
            "Another user with the role breakglass must give the same command within %d minutes",
            VALID_MS / 60000);
}

static void on_demand_noted(void *req, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_store_refused(req, result);
    else
        gtm_api_problem(
            req, 409, "blocked",
            "nothing was discarded yet: this command takes two people, and your request "
            "is noted. Another user with the role admin must give the same command "
            "within %d minutes",
            VALID_MS / 60000);
}

static void note(const struct gtm_api_order *order, const char *verb, const char *subject,
                 int64_t revision, int64_t now_ms)
{
    const struct gtm_api_parts *d = gtm_api_parts(order->req);
    const struct gtm_order *put = &order->order.put;
    char why[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 128];
    struct gtm_json *word = gtm_json_object();
    gtm_json_add_i64(word, "v", 1);
    gtm_json_add_str(word, "by", put->owner);
    gtm_json_add_i64(word, "at_ms", now_ms);
    gtm_json_add_i64(word, "lasts_ms", lasts_ms(put));
    snprintf(why, sizeof(why), "%s [first of two, for %.32s%s%s]", put->reason, verb,
             put->rules[0] ? "; rules to override: " : "", put->rules);
    const struct gtm_audit_entry entry = {.time_ms = now_ms,
                                          .who = put->owner,
                                          .role = order->order.role,
                                          .node = d->now->node->name,
                                          .verb =
                                              order->demanded ? "operation asks" : "rule override",
                                          .subject = subject,
                                          .why = why};
    const struct gtm_doc_write write = {
        .key = order->consent_key, .json = word, .expect = revision, .audit = &entry};
    int rc = GTM_OK;
    if (sweep(d->store, order->consent_key, now_ms) >= WAITING_MAX)
        gtm_api_problem(order->req, 409, "blocked",
                        "nothing was changed: %d overrides wait for a second person; each expires "
                        "after %d minutes",
                        WAITING_MAX, VALID_MS / 60000);
    else
        rc = gtm_doc_commit(d->store, &write, order->demanded ? on_demand_noted : on_noted,
                            order->req);
    if (rc)
        gtm_api_problem(order->req, 503, "unavailable", "nothing was changed: %s",
                        gtm_err_text(rc));
    gtm_json_free(word);
}

/* --- the second --- */

static bool consent_here(struct gtm_api_order *order, const char *hash)
{
    struct gtm_order *put = &order->order.put;
    const struct gtm_api_parts *d = gtm_api_parts(order->req);
    char first[GTM_ORDER_OWNER_BYTES];
    size_t len = strlen(put->reason);
    bool second =
        gtm_emergency_second_person(GTM_MODULE(d, emergency), hash, put->owner, VALID_MS, first);
    if (second)
        snprintf(put->reason + len, sizeof(put->reason) - len, " [with %s]", first);
    else
        gtm_api_problem(order->req, 409, "blocked",
                        "nothing was changed yet: this override takes two people, and your request "
                        "is noted on this node. Another user with the role breakglass must give "
                        "the same command to %s within %d minutes",
                        d->now->node->name, VALID_MS / 60000);
    return second;
}

bool gtm_api_consent(struct gtm_api_order *order, const char *verb, const char *subject,
                     const struct gtm_store_change **ret_guard)
{
    struct gtm_order *put = &order->order.put;
    char what[GTM_ORDER_VERB_BYTES + GTM_ORDER_KEY_BYTES], hash[GTM_SHA256_HEX_BYTES];
    struct gtm_store_entry entry;
    struct word first;
    /* Not the order's since_ms: a word on a shift has that of the shift's beginning. */
    int64_t now_ms = gtm_wall_ms(gtm_api_parts(order->req)->common);
    *ret_guard = order->asked[0] ? &order->consent : NULL;
    if (!order->asked[0] || order->consent.key)
        return true;
    snprintf(what, sizeof(what), "%s %s", verb, subject);
    if (!gtm_sha256_hex2(order->asked, strlen(order->asked), what, strlen(what), hash)) {
        gtm_api_problem(order->req, 500, "internal", "out of memory");
        return false;
    }
    if (order->emergency && GTM_MODULE(gtm_api_parts(order->req), emergency))
        return consent_here(order, hash);
    snprintf(order->consent_key, sizeof(order->consent_key), GTM_API_CONSENT_PREFIX "%s", hash);
    bool there =
        gtm_store_get(gtm_api_parts(order->req)->store, order->consent_key, &entry) == GTM_OK;
    if (!there || !read_word(&entry, now_ms, &first) || strcmp(first.by, put->owner) == 0 ||
        (first.lasts_ms && (!put->until_ms || lasts_ms(put) - SLACK_MS > first.lasts_ms))) {
        note(order, verb, subject, there ? entry.revision : GTM_STORE_ABSENT, now_ms);
        return false;
    }
    size_t len = strlen(put->reason);
    snprintf(put->reason + len, sizeof(put->reason) - len, " [with %s]", first.by);
    order->consent = (struct gtm_store_change){
        .kind = GTM_STORE_DELETE, .key = order->consent_key, .expect = entry.revision};
    return true;
}
