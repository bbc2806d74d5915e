/* SPDX-License-Identifier: Apache-2.0
 *
 * See text.h.
 */
#include "gtm/operations/emergency/text.h"

#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define TIME_MAX_MS INT64_C(999999999999999) /* sums of a few stay far from the end of int64_t */

struct gtm_json *gtm_words_print(const struct policy_words *words, struct policy_moment now)
{
    struct gtm_json *list = gtm_json_array();
    for (const struct policy_urgency *w = words->all; w < words->all + words->count; w++) {
        struct gtm_json *one = gtm_json_append_object(list);
        struct policy_age age = policy_word_tell_age(w, now);
        gtm_json_add_str(one, "id", w->id);
        gtm_json_add_str(one, "region", w->region);
        gtm_json_add_str(one, "order", w->drain ? "drain" : "auto");
        gtm_json_add_i64(one, "lasts_ms", w->lasts_ms);
        gtm_json_add_i64(one, "given_ms", w->given_ms);
        gtm_json_add_i64(one, "seen_ms", w->seen_ms);
        gtm_json_add_str(one, "who", w->who);
        gtm_json_add_str(one, "role", w->role);
        gtm_json_add_str(one, "node", w->node);
        gtm_json_add_str(one, "reason", w->reason);
        gtm_json_add_str(one, "rules", w->rules);
        gtm_json_add_bool(one, "ended", w->ended);
        /* One word that cannot be read would stop all others. */
        gtm_json_add_i64(one, "age_ms", age.least_ms < TIME_MAX_MS ? age.least_ms : TIME_MAX_MS);
        gtm_json_add_i64(one, "guess_ms", age.guess_ms < TIME_MAX_MS ? age.guess_ms : TIME_MAX_MS);
    }
    return list;
}

/* Who asks is cut to a number of bytes, so a text may have grown by the repair of its end. */
static bool read_text(const struct gtm_json *one, const char *key, char *out, size_t bytes)
{
    const char *text = gtm_json_str(one, key, NULL);
    size_t len = text ? strnlen(text, bytes - 1) : 0;
    while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
        len--;
    memcpy(out, text ? text : "", len);
    out[len] = '\0';
    return text != NULL;
}

static bool read_name(const struct gtm_json *one, const char *key, char out[POLICY_WORD_NAME_BYTES])
{
    return gtm_form_name.parse(gtm_json_str(one, key, ""), NULL, &(struct gtm_error){0}) ==
               GTM_OK &&
           read_text(one, key, out, POLICY_WORD_NAME_BYTES);
}

static bool read_ms(const struct gtm_json *one, const char *key, int64_t least, int64_t most,
                    int64_t *ret)
{
    *ret = gtm_json_i64(one, key, INT64_MIN);
    return *ret >= least && *ret <= most;
}

/* Returns the member that is wrong, or NULL. */
static const char *read_word(const struct gtm_json *one, struct policy_moment then,
                             struct policy_urgency *w)
{
    struct policy_age age;
    *w = (struct policy_urgency){.drain = strcmp(gtm_json_str(one, "order", ""), "drain") == 0,
                                 .seen_ms = gtm_json_i64(one, "seen_ms", 0),
                                 .ended = gtm_json_bool(one, "ended", false)};
    if (!policy_word_id_ok(gtm_json_str(one, "id", "")) ||
        !read_text(one, "id", w->id, sizeof(w->id)))
        return "id";
    if (!read_name(one, "region", w->region) || !read_name(one, "node", w->node))
        return "region or node";
    if (!read_text(one, "who", w->who, sizeof(w->who)) ||
        !read_text(one, "role", w->role, sizeof(w->role)) ||
        !read_text(one, "reason", w->reason, sizeof(w->reason)) ||
        !read_text(one, "rules", w->rules, sizeof(w->rules)))
        return "who, role, reason or rules";
    if (!read_ms(one, "lasts_ms", 0, POLICY_WORD_LONGEST_MS, &w->lasts_ms))
        return "lasts_ms";
    if (!read_ms(one, "given_ms", -TIME_MAX_MS, TIME_MAX_MS, &w->given_ms))
        return "given_ms";
    if (!read_ms(one, "age_ms", 0, TIME_MAX_MS, &age.least_ms) ||
        !read_ms(one, "guess_ms", -1, TIME_MAX_MS, &age.guess_ms))
        return "age_ms or guess_ms";
    policy_word_take_age(w, age, then);
    return NULL;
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
    for (unsigned round = 0; round < 2; round++) {
        size_t i = 0;
        for (const struct gtm_json *one = gtm_json_first(list); one; one = gtm_json_next(one)) {
            struct policy_urgency word;
            i++;
            if (of_a_later_version(one))
                continue;
            const char *wrong =
                gtm_json_str(one, "order", NULL) ? read_word(one, then, &word) : "order";
            if (wrong)
                return gtm_error_set(err, GTM_EPARSE, "word %zu: %s is missing or wrong", i, wrong);
            if (round == 1 && take)
                take(ctx, &word);
        }
    }
    return GTM_OK;
}
