/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests that take two people (gtm/operations/consent.h): which requests are the same, and what
 * each person is told. An emergency order has no store:
 * there the first word stays in the memory of the node, which both must ask. See orders.h.
 */
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/operations/emergency/emergency.h"

#include <stdio.h>
#include <string.h>

#define REASON_MAX 200 /* so that the other's name fits wherever a reason goes */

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
    char *text = gtm_json_take(asked);
    bool hashed = text && gtm_sha256_hex2(route, strlen(route), text, strlen(text), out);
    gtm_free(text);
    return hashed;
}

bool gtm_api_consent_read(struct gtm_api_order *order, const char *allowed)
{
    const struct gtm_order *put = &order->order.put;
    if (!order->demanded &&
        !gtm_consent_is_needed(gtm_api_parts(order->req)->now->intent, put->rules))
        return true;
    if (strlen(put->reason) > REASON_MAX)
        return gtm_api_bad_request(order->req,
                                   "the reason of %s by two people has at most %d bytes",
                                   order->demanded ? "a command" : "an override", REASON_MAX);
    return hash_body(allowed, order->body, order->asked) ||
           gtm_api_problem(order->req, 500, "internal", "out of memory");
}

bool gtm_api_consent_demand(struct gtm_api_order *order, const char *allowed)
{
    order->demanded = true;
    return gtm_api_consent_read(order, allowed);
}

/* --- the first person --- */

static void on_noted(void *req, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_store_refused(req, result);
    else
        gtm_api_problem(
            req, 409, "blocked",
            "nothing was changed yet: this override takes two people, and your request is noted. "
            "Another user with the role breakglass must give the same command within %d minutes",
            GTM_CONSENT_VALID_MS / 60000);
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
            GTM_CONSENT_VALID_MS / 60000);
}

static void note(const struct gtm_api_order *order, const char *verb, const char *subject,
                 int64_t now_ms)
{
    const struct gtm_api_parts *d = gtm_api_parts(order->req);
    const struct gtm_order *put = &order->order.put;
    char why[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 128];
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
    int rc = gtm_consent_note(d->store, order->consent_key, put, &entry,
                              order->demanded ? on_demand_noted : on_noted, order->req);
    if (rc == GTM_EBLOCKED)
        gtm_api_problem(order->req, 409, "blocked",
                        "nothing was changed: %d overrides wait for a second person; each expires "
                        "after %d minutes",
                        GTM_CONSENTS_MAX, GTM_CONSENT_VALID_MS / 60000);
    else if (rc)
        gtm_api_problem(order->req, 503, "unavailable", "nothing was changed: %s",
                        gtm_err_text(rc));
}

/* --- the second --- */

static bool consent_here(struct gtm_api_order *order, const char *hash)
{
    struct gtm_order *put = &order->order.put;
    const struct gtm_api_parts *d = gtm_api_parts(order->req);
    char first[GTM_ORDER_OWNER_BYTES];
    size_t len = strlen(put->reason);
    bool second = gtm_emergency_second_person(GTM_MODULE(d, emergency), hash, put->owner,
                                              GTM_CONSENT_VALID_MS, first);
    if (second)
        snprintf(put->reason + len, sizeof(put->reason) - len, " [with %s]", first);
    else
        gtm_api_problem(order->req, 409, "blocked",
                        "nothing was changed yet: this override takes two people, and your request "
                        "is noted on this node. Another user with the role breakglass must give "
                        "the same command to %s within %d minutes",
                        d->now->node->name, GTM_CONSENT_VALID_MS / 60000);
    return second;
}

bool gtm_api_consent(struct gtm_api_order *order, const char *verb, const char *subject,
                     const struct gtm_store_change **ret_guard)
{
    struct gtm_order *put = &order->order.put;
    char what[GTM_ORDER_VERB_BYTES + GTM_ORDER_KEY_BYTES], hash[GTM_SHA256_HEX_BYTES];
    char first[GTM_ORDER_OWNER_BYTES];
    /* Not the order's since_ms: a word on a shift has that of the shift's beginning. */
    int64_t now_ms = gtm_wall_ms(gtm_api_parts(order->req)->common);
    *ret_guard = order->asked[0] ? &order->consent : NULL;
    if (!order->asked[0] || order->consent.key)
        return true;
    snprintf(what, sizeof(what), "%s %s", verb, subject);
    if (!gtm_sha256_hex2(order->asked, strlen(order->asked), what, strlen(what), hash))
        return gtm_api_problem(order->req, 500, "internal", "out of memory");
    if (order->emergency && GTM_MODULE(gtm_api_parts(order->req), emergency))
        return consent_here(order, hash);
    snprintf(order->consent_key, sizeof(order->consent_key), GTM_CONSENT_PREFIX "%s", hash);
    if (!gtm_consent_find(gtm_api_parts(order->req)->store, order->consent_key, put, now_ms, first,
                          &order->consent)) {
        note(order, verb, subject, now_ms);
        return false;
    }
    size_t len = strlen(put->reason);
    snprintf(put->reason + len, sizeof(put->reason) - len, " [with %s]", first);
    return true;
}
