/* SPDX-License-Identifier: Apache-2.0
 *
 * The words that another node sends, or the disk has, are taken whole or not at all; what was taken
 * can be passed on, says nothing new the second time, and comes to something beside any store.
 */
#include "gtm/base/mem.h"
#include "gtm/operations/emergency/text.h"
#include "tests/support/must.h"

#include <string.h>

static struct policy_words words;
static size_t news;

static void take(void *ctx, struct policy_urgency *word)
{
    (void)ctx;
    news += policy_words_merge(&words, word);
}

static void judge(const struct policy_urgency *word, size_t bits, struct policy_moment now)
{
    struct policy_stored stored = {.fresh = bits & 1,
                                   .has_order = bits & 2,
                                   .out = bits & 4,
                                   .audited = bits & 8,
                                   .since_ms = now.wall_ms - 5};
    policy_words_note_withdrawn(&words, word->region, &stored, now);
    check(policy_word_id_ok(word->id) && policy_word_age_ms(word, now) >= 0);
    check(policy_word_lay(word, &stored, now) != POLICY_LAY_DRAIN || policy_word_runs(word, now));
    check(policy_word_step(word, true, false, &stored, now) != POLICY_WORD_REST || stored.audited);
    struct policy_urgency next = *word;
    check(!policy_word_give(&next, &words, &stored, now, bits) || strcmp(next.id, word->id) > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct policy_moment now = {1000, INT64_C(1800000000000)};
    struct gtm_error err = {0};
    struct gtm_json *message = gtm_json_parse((const char *)data, size, NULL);
    words.count = 0;
    if (gtm_words_parse(gtm_json_get(message, "words"), now, take, NULL, &err))
        check(err.text[0] && words.count == 0);
    gtm_json_free(message);
    for (size_t i = 0; i < words.count; i++) {
        check(i == 0 || strcmp(words.all[i - 1].id, words.all[i].id) < 0);
        judge(&words.all[i], size + i, now);
    }
    now.boot_ms += 7;
    now.wall_ms += 7;
    struct gtm_json *list = gtm_words_print(&words, now);
    char *text = gtm_json_print(list, false);
    gtm_json_free(list);
    check(text != NULL);
    list = gtm_json_parse(text, strlen(text), NULL);
    news = 0;
    check(gtm_words_parse(list, now, take, NULL, &err) == GTM_OK && news == 0);
    gtm_json_free(list);
    gtm_free(text);
    return 0;
}
