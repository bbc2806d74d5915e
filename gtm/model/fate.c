/* SPDX-License-Identifier: Apache-2.0
 *
 * See fate.h.
 */
#include "gtm/model/fate.h"

#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"

#include <string.h>

const char *const gtm_fate_kind_words[GTM_FATE_KINDS] = {
    "everything", "etcd",   "vantages", "controllers", "name_servers",
    "copies",     "writes", "voters",   "targets",     "quorum",
    "policy",     "pool",   "room",     "unknown",     "spelling"};

const struct gtm_fate_word *gtm_fate_word(const struct gtm_region *region, const char *key)
{
    for (size_t i = 0; region->fate && i < region->fate->count; i++)
        if (strcmp(region->fate->words[i].key, key) == 0)
            return &region->fate->words[i];
    return NULL;
}

const char *gtm_fate_value(const struct gtm_region *region, const char *key)
{
    const struct gtm_fate_word *word = gtm_fate_word(region, key);
    return word ? word->value : strcmp(key, GTM_FATE_REGION) == 0 ? region->name : NULL;
}

bool gtm_fate_shared(const struct gtm_region *a, const struct gtm_region *b, const char *key)
{
    const char *ours = gtm_fate_value(a, key), *theirs = gtm_fate_value(b, key);
    return ours && theirs && strcmp(ours, theirs) == 0;
}

bool gtm_fates_named(const struct gtm_intent *intent)
{
    for (size_t r = 0; r < intent->regions_count; r++) {
        const struct gtm_fate *fate = intent->regions[r].fate;
        if (fate && fate->count > 0 && fate->words[0].stated)
            return true;
    }
    return false;
}

bool gtm_fates_stated(const struct gtm_intent *intent)
{
    for (size_t r = 0; r < intent->regions_count; r++)
        if (intent->regions[r].fate && intent->regions[r].fate->has_etcd_members)
            return true;
    return gtm_fates_named(intent) ||
           (intent->later && gtm_intent_section(intent, "accepted_fates"));
}

bool gtm_fate_is_meant(const char *text, const char *key, const char *value)
{
    size_t len = strlen(key);
    return strncmp(text, key, len) == 0 &&
           (!text[len] || (value && text[len] == '=' && strcmp(text + len + 1, value) == 0));
}

void gtm_fate_free(struct gtm_fate *fate)
{
    for (size_t i = 0; fate && i < fate->count; i++) {
        gtm_free(fate->words[i].key);
        gtm_free(fate->words[i].value);
    }
    gtm_free(fate);
}
