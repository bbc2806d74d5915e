/* SPDX-License-Identifier: Apache-2.0
 *
 * See history.h. Times are seconds since a full half hour more than a day before the start, so that
 * none is 0 and no step lies before them.
 */
#include "gtm/traffic/state/history.h"

#include "gtm/base/mem.h"
#include "gtm/base/num.h"

#include <string.h>

#define DAY_S (GTM_HISTORY_STEPS * GTM_HISTORY_STEP_S)

enum spell { DOWN = 0, DEGRADED, UNKNOWN, SPELLS, WELL = SPELLS };

/* Of an endpoint that was not well. */
struct track {
    uint32_t until_s;                            /* the ring has all before this */
    uint32_t since_s;                            /* of its present health */
    uint16_t spent_s[GTM_HISTORY_STEPS][SPELLS]; /* a ring, by the number of the step */
};

/* By endpoint of one intent. */
struct rows {
    struct gtm_intent *intent; /* a reference; NULL: nothing is known */
    size_t count;
    uint8_t *tallied;  /* as the facts had it at the last look */
    uint32_t *known_s; /* since when its health is known; 0 = it never was */
    struct track **tracks;
};

struct gtm_history {
    const struct gtm_clock *clock;
    uint64_t began_mono_ms, began_ms; /* the same moment, by the clock and by our count */
    uint32_t now_s;                   /* of the last look */
    struct rows rows;
};

static enum spell spell_of(uint8_t tallied)
{
    enum gtm_health health = gtm_facts_tallied_health(tallied);
    return health == GTM_HEALTH_UP         ? WELL
           : health == GTM_HEALTH_DOWN     ? DOWN
           : health == GTM_HEALTH_DEGRADED ? DEGRADED
                                           : UNKNOWN;
}

/* Seconds of [from_s, to_s) within the step. */
static uint16_t overlap_s(uint32_t from_s, uint32_t to_s, uint32_t step)
{
    uint32_t begin_s = step * GTM_HISTORY_STEP_S, end_s = begin_s + GTM_HISTORY_STEP_S;
    from_s = from_s > begin_s ? from_s : begin_s;
    to_s = to_s < end_s ? to_s : end_s;
    return (uint16_t)(to_s > from_s ? to_s - from_s : 0);
}

/* The track was in this spell from until_s to now_s. */
static void advance(struct track *track, enum spell spell, uint32_t now_s)
{
    uint32_t had = track->until_s / GTM_HISTORY_STEP_S, last = now_s / GTM_HISTORY_STEP_S;
    uint32_t oldest = last - (GTM_HISTORY_STEPS - 1);
    for (uint32_t step = had > oldest ? had : oldest; step <= last; step++) {
        uint16_t *spent_s = track->spent_s[step % GTM_HISTORY_STEPS];
        if (step > had)
            memset(spent_s, 0, sizeof(track->spent_s[0]));
        if (spell != WELL)
            spent_s[spell] += overlap_s(track->until_s, now_s, step);
    }
    track->until_s = now_s;
}

static void change(struct rows *rows, size_t i, uint8_t tallied, uint32_t now_s)
{
    enum spell was = spell_of(rows->tallied[i]), is = spell_of(tallied);
    rows->tallied[i] = tallied;
    if (!rows->known_s[i] && is != UNKNOWN)
        rows->known_s[i] = now_s;
    else if (was == is || !rows->known_s[i])
        return;
    if (rows->tracks[i]) {
        advance(rows->tracks[i], was, now_s);
        uint16_t *spent_s =
            rows->tracks[i]->spent_s[now_s / GTM_HISTORY_STEP_S % GTM_HISTORY_STEPS];
        if (was < UNKNOWN && spent_s[was] == 0 && rows->tracks[i]->since_s == now_s)
            spent_s[was] = 1; /* what was seen counts, however short */
    } else if (is != WELL) {
        rows->tracks[i] = gtm_calloc(1, sizeof(struct track));
    }
    if (rows->tracks[i])
        rows->tracks[i]->until_s = rows->tracks[i]->since_s = now_s;
    else if (is != WELL)
        rows->known_s[i] = 0; /* better nothing than a day without a fault */
}

static void rows_fini(struct rows *rows)
{
    for (size_t i = 0; rows->tracks && i < rows->count; i++)
        gtm_free(rows->tracks[i]);
    gtm_free(rows->tallied);
    gtm_free(rows->known_s);
    gtm_free(rows->tracks);
    gtm_intent_unref(rows->intent);
    *rows = (struct rows){0};
}

/* Moves what is known of endpoints that both have. */
static void carry(struct rows *to, const struct gtm_facts *facts, struct rows *from)
{
    size_t base = 0;
    for (size_t q = 0; from->intent && q < from->intent->pools_count; q++) {
        const struct gtm_pool *old = &from->intent->pools[q];
        int p = gtm_intent_pool(facts->intent, old->name);
        for (size_t o = 0; p >= 0 && o < old->endpoints_count; o++) {
            int e = gtm_pool_endpoint_near(&facts->intent->pools[p], old->endpoints[o].name, o);
            if (e < 0)
                continue;
            size_t i = facts->base[p] + (size_t)e;
            to->tallied[i] = from->tallied[base + o];
            to->known_s[i] = from->known_s[base + o];
            to->tracks[i] = from->tracks[base + o];
            from->tracks[base + o] = NULL;
        }
        base += old->endpoints_count;
    }
}

static void take_intent(struct rows *rows, const struct gtm_facts *facts)
{
    struct rows next = {.intent = gtm_intent_ref(facts->intent),
                        .count = facts->endpoints,
                        .tallied = gtm_calloc(facts->endpoints + 1, sizeof(uint8_t)),
                        .known_s = gtm_calloc(facts->endpoints + 1, sizeof(uint32_t)),
                        .tracks = gtm_calloc(facts->endpoints + 1, sizeof(struct track *))};
    if (next.tallied && next.known_s && next.tracks)
        carry(&next, facts, rows);
    else
        rows_fini(&next);
    rows_fini(rows);
    *rows = next;
}

/* A day of being well needs no track. */
static void sweep(struct rows *rows, uint32_t now_s)
{
    for (size_t i = 0; i < rows->count; i++) {
        if (!rows->tracks[i] || spell_of(rows->tallied[i]) != WELL ||
            rows->tracks[i]->since_s + DAY_S > now_s)
            continue;
        gtm_free(rows->tracks[i]);
        rows->tracks[i] = NULL;
    }
}

static uint64_t count_ms(const struct gtm_history *history)
{
    return history->began_ms + gtm_mono_ms(history->clock) - history->began_mono_ms;
}

void gtm_history_look(struct gtm_history *history, const struct gtm_facts *facts)
{
    struct rows *rows = &history->rows;
    uint32_t now_s = (uint32_t)(count_ms(history) / 1000);
    if (rows->intent != facts->intent)
        take_intent(rows, facts);
    if (now_s / GTM_HISTORY_STEP_S != history->now_s / GTM_HISTORY_STEP_S)
        sweep(rows, now_s);
    history->now_s = now_s;
    if (rows->count == 0 || memcmp(rows->tallied, facts->tallied, rows->count) == 0)
        return;
    for (size_t i = 0; i < rows->count; i++)
        if (rows->tallied[i] != facts->tallied[i])
            change(rows, i, facts->tallied[i], now_s);
}

void gtm_history_read(const struct gtm_history *history, size_t endpoint,
                      struct gtm_history_step ret[GTM_HISTORY_STEPS])
{
    const struct rows *rows = &history->rows;
    uint32_t now_s = history->now_s, last = now_s / GTM_HISTORY_STEP_S;
    struct track track = {.until_s = now_s};
    memset(ret, 0, GTM_HISTORY_STEPS * sizeof(*ret));
    if (endpoint >= rows->count || !rows->known_s[endpoint])
        return;
    enum spell spell = spell_of(rows->tallied[endpoint]);
    if (rows->tracks[endpoint])
        track = *rows->tracks[endpoint];
    advance(&track, spell, now_s);
    if (spell != WELL) /* the present second counts: what has just begun is seen */
        track.spent_s[last % GTM_HISTORY_STEPS][spell]++;
    for (uint32_t i = 0; i < GTM_HISTORY_STEPS; i++) {
        uint32_t step = last - (GTM_HISTORY_STEPS - 1) + i;
        const uint16_t *spent_s = track.spent_s[step % GTM_HISTORY_STEPS];
        uint16_t seen_s = overlap_s(rows->known_s[endpoint], now_s + 1, step);
        if (seen_s <= spent_s[UNKNOWN])
            continue;
        ret[i].known_s = (uint16_t)(seen_s - spent_s[UNKNOWN]);
        ret[i].down_s = gtm_min(spent_s[DOWN], ret[i].known_s);
        ret[i].degraded_s = gtm_min(spent_s[DEGRADED], (uint16_t)(ret[i].known_s - ret[i].down_s));
    }
}

int64_t gtm_history_until_ms(const struct gtm_history *history)
{
    int64_t end_ms =
        ((int64_t)(history->now_s / GTM_HISTORY_STEP_S) + 1) * GTM_HISTORY_STEP_S * 1000;
    int64_t until_ms = gtm_wall_ms(history->clock) + end_ms - (int64_t)count_ms(history);
    return (until_ms + 500) / 1000 * 1000;
}

size_t gtm_history_tracks(const struct gtm_history *history)
{
    size_t count = 0;
    for (size_t i = 0; i < history->rows.count; i++)
        count += history->rows.tracks[i] != NULL;
    return count;
}

struct gtm_history *gtm_history_new(const struct gtm_clock *clock)
{
    struct gtm_history *history = gtm_calloc(1, sizeof(*history));
    if (!history)
        return NULL;
    history->clock = clock;
    history->began_mono_ms = gtm_mono_ms(clock);
    history->began_ms = (uint64_t)DAY_S * 1000 +
                        (uint64_t)gtm_wall_ms(clock) % (GTM_HISTORY_STEP_S * UINT64_C(1000));
    history->now_s = (uint32_t)(history->began_ms / 1000);
    return history;
}

void gtm_history_free(struct gtm_history *history)
{
    if (history)
        rows_fini(&history->rows);
    gtm_free(history);
}
