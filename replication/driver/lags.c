/* SPDX-License-Identifier: Apache-2.0
 *
 * See lags.h.
 */
#include "replication/driver/lags.h"

#define SAMPLE_MS 50u

void repl_lags_sample(struct repl_lags *lags, const struct repl_spec *spec,
                      struct repl_position position, uint64_t asked_ms)
{
    if (lags->timeline != position.timeline || lags->intent != spec->intent ||
        lags->members_count != spec->members_count)
        *lags = (struct repl_lags){.timeline = position.timeline,
                                   .intent = spec->intent,
                                   .members_count = spec->members_count,
                                   .first_ms = asked_ms};
    lags->now = (struct repl_lag_sample){asked_ms, position.lsn};
    if (!lags->count ||
        asked_ms - lags->samples[(lags->count - 1) % REPL_LAG_SAMPLES].ms >= SAMPLE_MS)
        lags->samples[lags->count++ % REPL_LAG_SAMPLES] = lags->now;
}

void repl_lags_confirm(struct repl_lags *lags, int member, uint64_t position)
{
    lags->positions[member] = position;
    if (position >= lags->now.position)
        lags->held_ms[member] = lags->now.ms;
    for (size_t i = 0; i < REPL_LAG_SAMPLES && i < lags->count; i++)
        if (lags->samples[i].position <= position && lags->samples[i].ms > lags->held_ms[member])
            lags->held_ms[member] = lags->samples[i].ms;
}

void repl_lags_measure(const struct repl_lags *lags, int member, struct repl_follower *ret)
{
    uint64_t has = lags->positions[member];
    ret->held_ms = lags->held_ms[member];
    uint64_t ms = lags->now.ms - (ret->held_ms ? ret->held_ms : lags->first_ms);
    ret->flush_lag_ms = ret->replay_lag_ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
    ret->flush_lag_bytes = ret->replay_lag_bytes =
        has && has < lags->now.position ? lags->now.position - has : 0;
}
