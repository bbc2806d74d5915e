/* SPDX-License-Identifier: Apache-2.0
 *
 * See emergency.h.
 */
#include "policies/operations/emergency.h"

#include "gtm/base/num.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RANK_DIGITS   15
#define RANK_MAX      INT64_C(999999999999999)
#define CHANCE_DIGITS 12
#define OLDER_MS      1000 /* an age that grows by less is not worth a message */

/* --- giving and merging --- */

bool policy_word_id_ok(const char *id)
{
    return strspn(id, "0123456789") == RANK_DIGITS && id[RANK_DIGITS] == '-' &&
           strspn(id + RANK_DIGITS + 1, "0123456789abcdef") == CHANCE_DIGITS &&
           id[POLICY_WORD_ID_BYTES - 1] == '\0';
}

static int64_t rank_of(const char *id)
{
    int64_t rank = 0;
    for (size_t i = 0; i < RANK_DIGITS && id[i] >= '0' && id[i] <= '9'; i++)
        rank = rank * 10 + (id[i] - '0');
    return rank;
}

bool policy_word_give(struct policy_urgency *word, const struct policy_words *words,
                      const struct policy_stored *stored, struct policy_moment now, uint64_t chance)
{
    const struct policy_urgency *newest = policy_words_newest(words, word->region);
    int64_t known = gtm_max(rank_of(stored->newest), rank_of(stored->order_of));
    known = gtm_max(known,
                    newest ? rank_of(newest->id) + policy_word_tell_age(newest, now).least_ms : 0);
    int64_t rank = gtm_max(now.wall_ms, known + 1);
    if (rank < 0 || rank > RANK_MAX)
        return false;
    snprintf(word->id, sizeof(word->id), "%015" PRId64 "-%012" PRIx64, rank, chance >> 16);
    word->given_ms = now.wall_ms;
    word->seen_ms = policy_stored_said_ms(stored);
    word->ended = false;
    policy_word_take_age(word, (struct policy_age){0, -1}, now);
    return true;
}

const struct policy_urgency *policy_words_newest(const struct policy_words *words,
                                                 const char *region)
{
    for (size_t i = words->count; i > 0; i--)
        if (strcmp(words->all[i - 1].region, region) == 0)
            return &words->all[i - 1];
    return NULL;
}

const struct policy_urgency *policy_words_spare(const struct policy_words *words)
{
    for (const struct policy_urgency *w = words->all; w < words->all + words->count; w++)
        if (policy_words_newest(words, w->region) != w)
            return w;
    return words->all;
}

static bool learn(struct policy_urgency *own, const struct policy_urgency *told)
{
    bool news = (told->ended && !own->ended) || (told->measured && !own->measured) ||
                (told->born_ms < own->born_ms - OLDER_MS && own->drain && !own->ended);
    own->ended |= told->ended;
    own->measured |= told->measured;
    if (told->born_ms < own->born_ms)
        own->born_ms = told->born_ms;
    if (!own->measured && told->born_wall_ms < own->born_wall_ms)
        own->born_wall_ms = told->born_wall_ms;
    return news;
}

bool policy_words_merge(struct policy_words *words, const struct policy_urgency *word)
{
    size_t at = 0;
    while (at < words->count && strcmp(words->all[at].id, word->id) < 0)
        at++;
    if (at < words->count && strcmp(words->all[at].id, word->id) == 0)
        return learn(&words->all[at], word);
    memmove(&words->all[at + 1], &words->all[at], (words->count - at) * sizeof(*word));
    words->all[at] = *word;
    if (++words->count <= POLICY_WORDS_MAX)
        return true;
    size_t spare = (size_t)(policy_words_spare(words) - words->all);
    words->count--;
    memmove(&words->all[spare], &words->all[spare + 1], (words->count - spare) * sizeof(*word));
    return spare != at;
}

/* --- age --- */

int64_t policy_word_age_ms(const struct policy_urgency *word, struct policy_moment now)
{
    int64_t least_ms = gtm_max(now.boot_ms - word->born_ms, 0);
    /* It takes two clocks that were behind, this node's and the giver's, to end it early. */
    int64_t guess_ms = now.wall_ms - gtm_max(word->born_wall_ms, word->given_ms);
    return word->measured ? least_ms : gtm_max(least_ms, guess_ms);
}

struct policy_age policy_word_tell_age(const struct policy_urgency *word, struct policy_moment now)
{
    return (struct policy_age){gtm_max(now.boot_ms - word->born_ms, 0),
                               word->measured ? -1 : policy_word_age_ms(word, now)};
}

void policy_word_take_age(struct policy_urgency *word, struct policy_age age,
                          struct policy_moment now)
{
    word->measured = age.guess_ms < 0;
    word->born_ms = now.boot_ms - age.least_ms;
    word->born_wall_ms = now.wall_ms - gtm_max(age.least_ms, age.guess_ms);
}

/* The machine's uptime is not added: a disk may have moved to one that has run for weeks. */
void policy_word_rebooted(struct policy_urgency *word, struct policy_moment saved,
                          struct policy_moment now)
{
    word->born_ms += now.boot_ms - saved.boot_ms;
    word->measured = false;
}

bool policy_word_runs(const struct policy_urgency *word, struct policy_moment now)
{
    return word->drain && !word->ended && policy_word_age_ms(word, now) < word->lasts_ms;
}

/* --- beside the store --- */

/* Older versions write only the order. */
int64_t policy_stored_said_ms(const struct policy_stored *stored)
{
    return gtm_max(stored->ordered_ms,
                   stored->has_order && !stored->order_of[0] ? stored->since_ms : 0);
}

/* What its giver saw is older, whatever the clocks say. A node without the store may be without
 * the clock of most nodes, too: there the giver's must agree. */
static bool said_later(const struct policy_urgency *word, const struct policy_stored *stored,
                       struct policy_moment now)
{
    int64_t said_ms = policy_stored_said_ms(stored);
    return said_ms && said_ms != word->seen_ms &&
           said_ms >= now.wall_ms - policy_word_age_ms(word, now) &&
           (stored->fresh || said_ms >= word->given_ms);
}

void policy_words_note_withdrawn(const struct policy_words *words, const char *region,
                                 struct policy_stored *stored, struct policy_moment now)
{
    const struct policy_urgency *newest = policy_words_newest(words, region);
    stored->withdrawn = false;
    for (size_t i = 0; stored->has_order && newest && newest->drain && i < words->count; i++)
        stored->withdrawn |= !words->all[i].drain && strcmp(words->all[i].region, region) == 0 &&
                             !said_later(&words->all[i], stored, now);
}

static bool is_carried(const struct policy_stored *stored)
{
    return stored->audited && stored->carried_ms;
}

bool policy_word_overtaken(const struct policy_urgency *word, const struct policy_stored *stored,
                           struct policy_moment now)
{
    if (strcmp(stored->newest, word->id) > 0 || strcmp(stored->order_of, word->id) > 0)
        return true;
    return is_carried(stored) ? !stored->has_order || stored->since_ms != stored->carried_ms
                              : said_later(word, stored, now);
}

/* After a later drain, a node without the store is better off with this one than with none. And
 * where clocks decide, the giver's must agree: one that is behind must not end it for all. */
bool policy_word_ended_by(const struct policy_urgency *word, const struct policy_stored *stored,
                          struct policy_moment now)
{
    return word->drain && policy_word_overtaken(word, stored, now) &&
           !(stored->has_order && stored->out) &&
           (is_carried(stored) || policy_stored_said_ms(stored) >= word->given_ms);
}

/* The order that is there lives no longer than the word that counts. */
static bool of_a_word(const struct policy_stored *stored)
{
    return stored->has_order && (stored->order_of[0] || stored->withdrawn);
}

/* An ordinary order lasts as long, and a word never shortens one. */
static bool outlasted(const struct policy_urgency *word, const struct policy_stored *stored,
                      struct policy_moment now)
{
    int64_t until_ms = now.wall_ms + word->lasts_ms - policy_word_age_ms(word, now);
    return stored->has_order && !of_a_word(stored) &&
           (!stored->until_ms || stored->until_ms >= until_ms);
}

/* It does all that the word wants. */
static bool covered(const struct policy_urgency *word, const struct policy_stored *stored,
                    struct policy_moment now)
{
    return stored->out && outlasted(word, stored, now);
}

enum policy_lay policy_word_lay(const struct policy_urgency *word,
                                const struct policy_stored *stored, struct policy_moment now)
{
    if (policy_word_overtaken(word, stored, now))
        return POLICY_LAY_NOTHING;
    if (!word->drain)
        return stored->has_order && !stored->audited ? POLICY_LAY_AUTO : POLICY_LAY_NOTHING;
    if (!policy_word_runs(word, now))
        return of_a_word(stored) ? POLICY_LAY_AUTO : POLICY_LAY_NOTHING;
    return covered(word, stored, now) || (stored->down && !of_a_word(stored)) ? POLICY_LAY_NOTHING
                                                                              : POLICY_LAY_DRAIN;
}

enum policy_word_step policy_word_step(const struct policy_urgency *word, bool counts, bool held,
                                       const struct policy_stored *stored, struct policy_moment now)
{
    bool acts = counts && !policy_word_overtaken(word, stored, now);
    bool runs = policy_word_runs(word, now);
    /* A guess ends nothing for all before the time that the store has. */
    bool over = !runs && (word->measured || word->ended || stored->until_ms <= now.wall_ms);
    if (stored->audited)
        return acts && over && of_a_word(stored) ? POLICY_WORD_END : POLICY_WORD_REST;
    if (!acts)
        return POLICY_WORD_AUDIT;
    if (runs && covered(word, stored, now))
        return POLICY_WORD_COVERED;
    if (runs && !held)
        return stored->gradual && outlasted(word, stored, now) ? POLICY_WORD_COVERED
                                                               : POLICY_WORD_ORDER;
    return of_a_word(stored) || (!word->drain && stored->has_order) ? POLICY_WORD_WITHDRAW
                                                                    : POLICY_WORD_AUDIT;
}
