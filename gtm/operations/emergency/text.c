/* SPDX-License-Identifier: Apache-2.0
 *
 * See text.h.
 */
#include "gtm/operations/emergency/text.h"

#include "gtm/model/codec.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define TIME_MAX_MS INT64_C(999999999999999) /* sums of a few stay far from the end of int64_t */

enum action { AUTO, DRAIN };
static const char *const action_words[] = {"auto", "drain"};

struct entry {
    struct policy_urgency word;
    enum action action;
    struct policy_age age;
};

/* Texts are cut, not refused: one that was cut by bytes may have grown by the repair of its end. */
#define AT(key, member, kind) GTM_CODEC_AS(key, entry, member, gtm_codec_##kind)
static const struct gtm_codec_field entry_fields[] = {
    {AT("id", word.id, name), .required = true},
    {AT("region", word.region, name), .required = true},
    {AT("order", action, word), GTM_CODEC_WORDS(action_words), .required = true},
    {AT("lasts_ms", word.lasts_ms, integer), .max = POLICY_WORD_LONGEST_MS, .required = true},
    {AT("given_ms", word.given_ms, integer), .min = -TIME_MAX_MS, .max = TIME_MAX_MS,
     .required = true},
    {AT("seen_ms", word.seen_ms, integer), .lenient = true, .always = true},
    {AT("who", word.who, text), .required = true},
    {AT("role", word.role, text), .required = true},
    {AT("node", word.node, name), .required = true},
    {AT("reason", word.reason, text), .required = true},
    {AT("rules", word.rules, text), .required = true},
    {AT("ended", word.ended, bool), .lenient = true, .always = true},
    {AT("age_ms", age.least_ms, integer), .max = TIME_MAX_MS, .required = true},
    {AT("guess_ms", age.guess_ms, integer), .min = -1, .max = TIME_MAX_MS, .required = true},
    {0},
};

struct gtm_json *gtm_words_print(const struct policy_words *words, struct policy_moment now)
{
    struct gtm_json *list = gtm_json_array();
    for (const struct policy_urgency *w = words->all; w < words->all + words->count; w++) {
        struct entry entry = {*w, w->drain ? DRAIN : AUTO, policy_word_tell_age(w, now)};
        /* One word that cannot be read would stop all others. */
        if (entry.age.least_ms > TIME_MAX_MS)
            entry.age.least_ms = TIME_MAX_MS;
        if (entry.age.guess_ms > TIME_MAX_MS)
            entry.age.guess_ms = TIME_MAX_MS;
        gtm_codec_add(gtm_json_append_object(list), entry_fields, &entry, NULL);
    }
    return list;
}

static bool is_name(const char *text)
{
    return gtm_form_name.parse(text, NULL, &(struct gtm_error){0}) == GTM_OK;
}

static int read_word(const struct gtm_json *one, struct policy_moment then,
                     struct policy_urgency *ret, struct gtm_error *err)
{
    struct entry entry = {0};
    if (gtm_codec_read(one, entry_fields, &entry, NULL, err) != GTM_OK)
        return GTM_EPARSE;
    if (!policy_word_id_ok(entry.word.id) || !is_name(entry.word.region) ||
        !is_name(entry.word.node))
        return gtm_error_set(err, GTM_EPARSE, "id, region or node is wrong");
    *ret = entry.word;
    ret->drain = entry.action == DRAIN;
    policy_word_take_age(ret, entry.age, then);
    return GTM_OK;
}

static bool of_a_later_version(const struct gtm_json *one)
{
    const char *order = gtm_json_str(one, "order", NULL);
    return order && strcmp(order, "drain") != 0 && strcmp(order, "auto") != 0;
}

int gtm_words_parse(const struct gtm_json *list, struct policy_moment then,
                    void (*take)(void *ctx, struct policy_urgency *word), void *ctx,
                    struct gtm_error *err)
{
    if (gtm_json_type(list) != GTM_JSON_ARRAY || gtm_json_count(list) > POLICY_WORDS_MAX)
        return gtm_error_set(err, GTM_EPARSE, "words must be a list of at most %d",
                             POLICY_WORDS_MAX);
    struct gtm_error why = {0};
    for (unsigned round = 0; round < 2; round++) {
        size_t i = 0;
        EACH_ITEM(one, list) {
            struct policy_urgency word;
            i++;
            if (of_a_later_version(one))
                continue;
            if (read_word(one, then, &word, &why) != GTM_OK)
                return gtm_error_set(err, GTM_EPARSE, "word %zu: %s", i, why.text);
            if (round == 1 && take)
                take(ctx, &word);
        }
    }
    return GTM_OK;
}
