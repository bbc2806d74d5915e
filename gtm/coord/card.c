/* SPDX-License-Identifier: Apache-2.0
 *
 * See card.h.
 */
#include "gtm/coord/card.h"

#include "gtm/base/num.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/identity.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/audit.h"
#include "gtm/model/revision/manifest.h"

#include <stdio.h>
#include <string.h>

#define VIEW_KEY "view/rev"

const char *const gtm_store_card_keys[GTM_STORE_CARD_KEYS] = {GTM_AUDIT_HEAD, GTM_INTENT_CUR_KEY,
                                                              GTM_STORE_ID_KEY, VIEW_KEY};

const struct gtm_store_forebear *gtm_store_forebear(const struct gtm_store_forebears *all,
                                                    const char *id)
{
    for (unsigned i = 0; i < all->count; i++)
        if (strcmp(all->list[i].id, id) == 0)
            return &all->list[i];
    return NULL;
}

bool gtm_store_cards_akin(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    bool any = gtm_store_forebear(&a->before, b->id) || gtm_store_forebear(&b->before, a->id);
    for (unsigned i = 0; !any && i < a->before.count; i++)
        any = gtm_store_forebear(&b->before, a->before.list[i].id) != NULL;
    return any;
}

static void add(struct gtm_store_forebears *all, const char *id, int64_t revision)
{
    struct coord__identity checked = {0};
    if (!id[0] || !coord__identity_set_id(&checked, id) || gtm_store_forebear(all, id) ||
        all->count == GTM_STORE_FOREBEARS_MAX)
        return;
    struct gtm_store_forebear *one = &all->list[all->count++];
    memcpy(one->id, checked.id, sizeof(one->id));
    one->revision = revision > 0 ? revision : 0;
}

void gtm_store_forebears_add(struct gtm_store_forebears *all, const struct gtm_store_card *card,
                             int64_t revision)
{
    add(all, card->id, revision);
    for (unsigned i = 0; i < card->before.count; i++)
        add(all, card->before.list[i].id, card->before.list[i].revision);
}

void gtm_store_forebears_print(const struct gtm_store_forebears *all, struct gtm_json *object)
{
    struct gtm_json *list = gtm_json_add_array(object, "before");
    for (unsigned i = 0; i < all->count; i++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "id", all->list[i].id);
        gtm_json_add_i64(one, "revision", all->list[i].revision);
    }
}

void gtm_store_forebears_parse(const struct gtm_json *object, struct gtm_store_forebears *ret)
{
    ret->count = 0;
    EACH_ITEM(one, gtm_json_get(object, "before"))
        add(ret, gtm_json_str(one, "id", ""), gtm_json_i64(one, "revision", 0));
}

static void take_id(struct gtm_store_card *card, const struct gtm_store_entry *entry)
{
    struct coord__identity id = {0};
    struct gtm_error err = {0};
    card->id_revision = entry->revision;
    if (coord__identity_parse(entry->value, entry->value_len, &id, &err) != GTM_OK)
        return;
    struct gtm_json *json = gtm_json_parse(entry->value, entry->value_len, NULL);
    card->epoch = id.epoch;
    card->restoring = id.restoring;
    memcpy(card->id, id.id, sizeof(card->id));
    snprintf(card->writer, sizeof(card->writer), "%s", gtm_json_str(json, "node", ""));
    gtm_store_forebears_parse(json, &card->before);
    gtm_json_free(json);
}

static int64_t number_of(const struct gtm_store_entry *entry)
{
    return gtm_max(gtm_doc_number(entry->value, entry->value_len, "rev"), 0);
}

void gtm_store_card_take(struct gtm_store_card *card, const struct gtm_store_entry *entry)
{
    struct gtm_audit_head head;
    if (strcmp(entry->key, GTM_STORE_ID_KEY) == 0) {
        take_id(card, entry);
    } else if (strcmp(entry->key, VIEW_KEY) == 0) {
        card->view = number_of(entry);
    } else if (strcmp(entry->key, GTM_INTENT_CUR_KEY) == 0) {
        card->intent = number_of(entry);
        card->intent_damaged = !card->intent;
    } else if (strcmp(entry->key, GTM_AUDIT_HEAD) == 0 &&
               gtm_audit_head_parse(entry->value, entry->value_len, &head, NULL) == GTM_OK) {
        card->audit = head.seq;
        card->audit_revision = entry->revision;
        memcpy(card->audit_hash, head.hash, sizeof(card->audit_hash));
    }
}
