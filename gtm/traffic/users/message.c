/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node tells the others, inside its answer to /peer: its totals, and who asks it. Not where
 * they go: each node works that out by the states that it has, so that its figures never lag behind
 * its own verdicts. An asker is one string, "QUESTIONS ASKER", since every node asks every other.
 * Pure.
 */
#include "gtm/base/rand.h"
#include "gtm/traffic/users/users_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORD_BYTES    12000 /* of askers; nodes of every version take 64 KB for the whole answer */
#define AMOUNT_BYTES  16    /* before each, with its quotes */
#define QUESTIONS_MAX 1e12
#define SECONDS_MIN   1e-3
#define SECONDS_MAX   1e6

void gtm__regions_key(const struct gtm_intent *intent, char out[GTM__REGIONS_KEY_BYTES])
{
    uint64_t h = 1;
    for (size_t r = 0; r < intent->regions_count; r++) {
        for (const char *c = intent->regions[r].name; *c; c++)
            h = gtm_scatter64(h + (uint8_t)*c);
        h = gtm_scatter64(h);
    }
    snprintf(out, GTM__REGIONS_KEY_BYTES, "%016" PRIx64, h);
}

/* As many as fit. */
static bool few_of(const struct gtm__askers *all, uint64_t salt, struct gtm__askers *ret)
{
    const char *text = NULL;
    double questions = 0;
    size_t longest = 0;
    ret->thinned = all->thinned;
    for (size_t it = 0; gtm__askers_next(all, &it, &text, &questions);) {
        longest = strlen(text) > longest ? strlen(text) : longest;
        if (!gtm__askers_add(ret, text, questions))
            return false;
    }
    size_t most = WORD_BYTES / (longest + AMOUNT_BYTES);
    return gtm__askers_thin(ret, most < GTM__WORD_ASKERS ? most : GTM__WORD_ASKERS, salt);
}

struct gtm_json *gtm__word_of(const struct gtm_intent *intent, const struct gtm__window *window,
                              const struct gtm__counted *counted)
{
    struct gtm__askers few = {.map = NULL};
    char regions[GTM__REGIONS_KEY_BYTES], row[AMOUNT_BYTES + GTM__ASKER_BYTES];
    const char *text = NULL;
    double questions = 0;
    struct gtm_json *word = few_of(&window->askers, counted->run, &few) ? gtm_json_object() : NULL;
    gtm__regions_key(intent, regions);
    gtm_json_add_i64(word, "run", (int64_t)counted->run);
    gtm_json_add_i64(word, "age_ms", (int64_t)counted->age_ms);
    gtm_json_add_i64(word, "questions", (int64_t)counted->sum.questions);
    gtm_json_add_i64(word, "failed", (int64_t)counted->sum.failed);
    gtm_json_add_str(word, "regions", regions);
    gtm_json_add_num(word, "window_seconds", window->seconds);
    gtm_json_add_bool(word, "thinned", few.thinned);
    struct gtm_json *askers = gtm_json_add_array(word, "askers");
    for (size_t it = 0; gtm__askers_next(&few, &it, &text, &questions);) {
        snprintf(row, sizeof(row), "%.5g %s", questions, text);
        gtm_json_append_str(askers, row);
    }
    gtm__askers_fini(&few);
    return word;
}

bool gtm__word_counted(const struct gtm_json *word, struct gtm__counted *ret)
{
    int64_t run = gtm_json_i64(word, "run", 0), age_ms = gtm_json_i64(word, "age_ms", -1);
    int64_t questions = gtm_json_i64(word, "questions", -1);
    int64_t failed = gtm_json_i64(word, "failed", -1);
    if (run <= 0 || age_ms < 0 || failed < 0 || questions < failed || questions > INT64_C(1) << 53)
        return false;
    *ret = (struct gtm__counted){
        (uint64_t)run, (uint64_t)age_ms, {(uint64_t)questions, (uint64_t)failed}};
    return true;
}

/* The asker of a row; NULL: it is none. */
static const char *split(const struct gtm_json *row, double *ret_questions)
{
    const char *text = gtm_json_as_str(row);
    char *end = NULL;
    if (!text || strlen(text) >= AMOUNT_BYTES + GTM__ASKER_BYTES)
        return NULL;
    *ret_questions = strtod(text, &end);
    return *end == ' ' && *ret_questions > 0 && *ret_questions <= QUESTIONS_MAX ? end + 1 : NULL;
}

int gtm__word_add(const struct gtm_json *word, const char *regions_key, struct gtm__askers *rates,
                  double *questions)
{
    const struct gtm_json *askers = gtm_json_get(word, "askers");
    double seconds = gtm_json_num(word, "window_seconds", -1), one = 0;
    size_t count = gtm_json_count(askers);
    if (gtm_json_type(askers) != GTM_JSON_ARRAY || count > GTM__WORD_ASKERS ||
        seconds < (count ? SECONDS_MIN : 0) || seconds > SECONDS_MAX ||
        !gtm_json_is(word, "regions", regions_key))
        return GTM_EPARSE;
    EACH_ITEM(row, askers)
        if (!split(row, &one))
            return GTM_EPARSE;
    EACH_ITEM(row, askers) {
        const char *text = split(row, &one);
        if (!text || !gtm__askers_add(rates, text, one / seconds))
            return GTM_ENOMEM;
        *questions += one;
    }
    rates->thinned |= gtm_json_bool(word, "thinned", false);
    return GTM_OK;
}
