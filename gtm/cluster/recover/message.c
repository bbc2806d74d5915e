/* SPDX-License-Identifier: Apache-2.0
 *
 * See message.h.
 */
#include "gtm/cluster/recover/message.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_MAX (INT64_C(1) << 52) /* JSON holds it exactly, and one more */

static void add_age(struct gtm_json *word, const char *key, int64_t at_ms, int64_t now_ms)
{
    if (at_ms > 0)
        gtm_json_add_i64(word, key, now_ms > at_ms ? now_ms - at_ms : 0);
}

struct gtm_json *gtm_copy_word(const struct gtm_copy *copy, int64_t now_ms)
{
    const struct gtm_store_card *card = &copy->card;
    struct gtm_json *word = gtm_json_object();
    char cluster[20];
    snprintf(cluster, sizeof(cluster), "%" PRIx64, card->cluster_id);
    gtm_json_add_str(word, "node", copy->node);
    gtm_json_add_str(word, "cluster", cluster);
    gtm_json_add_str(word, "id", card->id);
    gtm_store_forebears_print(&card->before, word);
    gtm_json_add_i64(word, "epoch", card->epoch);
    gtm_json_add_i64(word, "revision", card->revision);
    gtm_json_add_i64(word, "intent", card->intent);
    gtm_json_add_i64(word, "view", card->view);
    gtm_json_add_i64(word, "audit", card->audit);
    gtm_json_add_str(word, "audit_hash", card->audit_hash);
    gtm_json_add_bool(word, "follows", card->follows);
    gtm_json_add_bool(word, "refuses", card->refuses);
    gtm_json_add_bool(word, "was_ahead", card->was_ahead);
    gtm_json_add_bool(word, "at_work", copy->at_work);
    add_age(word, "changed_ms_ago", card->changed_ms, now_ms);
    add_age(word, "heard_ms_ago", card->heard_ms, now_ms);
    return word;
}

static bool read_number(const struct gtm_json *word, const char *key, int64_t *ret)
{
    *ret = gtm_json_i64(word, key, -1);
    return *ret >= 0 && *ret < NUMBER_MAX;
}

static bool read_text(const struct gtm_json *word, const char *key, char *out, size_t bytes)
{
    const char *text = gtm_json_str(word, key, "?");
    size_t len = strspn(text, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (text[len] || len >= bytes)
        return false;
    memcpy(out, text, len + 1);
    return true;
}

static int64_t read_time(const struct gtm_json *word, const char *key, int64_t now_ms)
{
    int64_t ago_ms;
    return read_number(word, key, &ago_ms) && ago_ms < now_ms ? now_ms - ago_ms : 0;
}

bool gtm_copy_word_read(const struct gtm_json *word, int64_t now_ms, struct gtm_copy *copy)
{
    struct gtm_store_card card = {.follows = gtm_json_bool(word, "follows", false),
                                  .refuses = gtm_json_bool(word, "refuses", false),
                                  .was_ahead = gtm_json_bool(word, "was_ahead", false),
                                  .changed_ms = read_time(word, "changed_ms_ago", now_ms),
                                  .heard_ms = read_time(word, "heard_ms_ago", now_ms)};
    char cluster[17];
    if (!gtm_json_is(word, "node", copy->node) ||
        !read_text(word, "cluster", cluster, sizeof(cluster)) ||
        !read_text(word, "id", card.id, sizeof(card.id)) ||
        !read_text(word, "audit_hash", card.audit_hash, sizeof(card.audit_hash)) ||
        !read_number(word, "epoch", &card.epoch) ||
        !read_number(word, "revision", &card.revision) ||
        !read_number(word, "intent", &card.intent) || !read_number(word, "view", &card.view) ||
        !read_number(word, "audit", &card.audit))
        return false;
    card.cluster_id = strtoull(cluster, NULL, 16);
    gtm_store_forebears_parse(word, &card.before);
    copy->card = card;
    copy->at_work = gtm_json_bool(word, "at_work", false);
    return true;
}
