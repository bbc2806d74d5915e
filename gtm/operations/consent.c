/* SPDX-License-Identifier: Apache-2.0
 *
 * See consent.h.
 */
#include "gtm/operations/consent.h"

#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"

#include <stdio.h>
#include <string.h>

/* By so much an order may outlast the one that was agreed to, since clocks differ. */
#define SLACK_MS 60000

bool gtm_consent_is_needed(const struct gtm_intent *intent, const char *overridden)
{
    const struct gtm_rule *rule;
    for (size_t i = 0; (rule = gtm_intent_rule(intent, i)); i++)
        if (rule->people > 1 && gtm_rule_is_named(overridden, rule->name))
            return true;
    return false;
}

struct consent {
    char by[GTM_ORDER_OWNER_BYTES];
    int64_t at_ms, lasts_ms; /* of its order; 0 = without an end */
};

/* False: its time is over, or it cannot be read. */
static bool read_consent(const struct gtm_store_entry *entry, int64_t now_ms, struct consent *ret)
{
    struct gtm_json *root = gtm_json_parse(entry->value, entry->value_len, NULL);
    snprintf(ret->by, sizeof(ret->by), "%s", gtm_json_str(root, "by", ""));
    ret->at_ms = gtm_json_i64(root, "at_ms", 0);
    ret->lasts_ms = gtm_json_i64(root, "lasts_ms", 0);
    gtm_json_free(root);
    return ret->by[0] && ret->at_ms >= now_ms - GTM_CONSENT_VALID_MS &&
           ret->at_ms <= now_ms + SLACK_MS;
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
    struct consent consent;
    if (strcmp(entry->key, n->key) == 0)
        return true;
    bool waits = read_consent(entry, n->now_ms, &consent);
    n->waiting += waits;
    return waits;
}

/* Removes the consents that have expired, and returns how many others are left. */
static size_t sweep(struct gtm_store *store, const char *key, int64_t now_ms)
{
    struct gtm_docs docs = {.store = store, .module = "api"};
    struct noting n = {.key = key, .now_ms = now_ms};
    gtm_docs_sweep(&docs, &(struct gtm_docs_sweep){
                              .prefix = GTM_CONSENT_PREFIX, .stays = still_waits, .ctx = &n});
    gtm_docs_close(&docs);
    return n.waiting;
}

bool gtm_consent_find(const struct gtm_store *store, const char *key, const struct gtm_order *put,
                      int64_t now_ms, char ret_first[GTM_ORDER_OWNER_BYTES],
                      struct gtm_store_change *ret_use)
{
    struct gtm_store_entry entry;
    struct consent first;
    if (gtm_store_get(store, key, &entry) || !read_consent(&entry, now_ms, &first) ||
        strcmp(first.by, put->owner) == 0)
        return false;
    if (first.lasts_ms && (!put->until_ms || lasts_ms(put) - SLACK_MS > first.lasts_ms))
        return false;
    memcpy(ret_first, first.by, sizeof(first.by));
    *ret_use =
        (struct gtm_store_change){.kind = GTM_STORE_DELETE, .key = key, .expect = entry.revision};
    return true;
}

int gtm_consent_note(struct gtm_store *store, const char *key, const struct gtm_order *put,
                     const struct gtm_audit_entry *entry, gtm_store_done_fn *done, void *arg)
{
    if (sweep(store, key, entry->time_ms) >= GTM_CONSENTS_MAX)
        return GTM_EBLOCKED;
    struct gtm_json *consent = gtm_json_object();
    gtm_json_add_i64(consent, "v", 1);
    gtm_json_add_str(consent, "by", put->owner);
    gtm_json_add_i64(consent, "at_ms", entry->time_ms);
    gtm_json_add_i64(consent, "lasts_ms", lasts_ms(put));
    const struct gtm_doc_write write = {
        .key = key, .json = consent, .expect = GTM_DOC_SEEN, .audit = entry};
    int rc = gtm_doc_commit(store, &write, done, arg);
    gtm_json_free(consent);
    return rc;
}
