/* SPDX-License-Identifier: Apache-2.0
 *
 * The reader of a tally. A note that is written over while it is read is another question of the
 * same thread, and as good a sample.
 */
#include "dns/answer/tally.h"

#include <stdlib.h>

#define HALVINGS_MAX 24u

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* Returns the questions that all stand for. */
static double tell(const uint64_t *notes, size_t count, double each, dns_asker_fn *fn, void *ctx)
{
    double all = 0;

    for (size_t i = 0, end = 0; i < count; i = end) {
        while (end < count && notes[end] == notes[i])
            end++;
        struct dns_asker asker = {.tag = (uint32_t)(notes[i] >> 32),
                                  .class_id = (uint32_t)(notes[i] & 0xffff),
                                  .kind = (enum dns_kind)(notes[i] >> 16 & 0xff),
                                  .questions =
                                      each * (double)((end - i) << (notes[i] >> 24 & 0xff))};
        all += asker.questions;
        fn(ctx, &asker);
    }
    return all;
}

void dns_tally_take(struct dns_tally *tally, dns_asker_fn *fn, void *ctx, struct dns_answered *sum)
{
    uint64_t notes[DNS_TALLY_NOTES];
    uint64_t written = __atomic_load_n(&tally->written, __ATOMIC_ACQUIRE);
    uint64_t fresh = written - tally->taken;
    size_t count = fresh < DNS_TALLY_NOTES ? (size_t)fresh : DNS_TALLY_NOTES;
    unsigned halvings = 0;

    for (size_t i = 0; i < count; i++)
        notes[i] = __atomic_load_n(&tally->notes[(written - count + i) % DNS_TALLY_NOTES],
                                   __ATOMIC_RELAXED);
    tally->taken = written;
    qsort(notes, count, sizeof(*notes), by_value);
    double questions = count ? tell(notes, count, (double)fresh / (double)count, fn, ctx) : 0;
    while (halvings < HALVINGS_MAX && questions > (double)((uint64_t)DNS_TALLY_AIM << halvings))
        halvings++;
    uint64_t pace = ~(UINT64_MAX >> halvings) | halvings << 24;
    if (pace != tally->pace) /* the writer's cache line stays its own while nothing changes */
        __atomic_store_n(&tally->pace, pace, __ATOMIC_RELAXED);
    /* In the reverse order of the writer: never more failed than asked. */
    sum->failed += __atomic_load_n(&tally->failed, __ATOMIC_ACQUIRE);
    sum->questions += __atomic_load_n(&tally->ours, __ATOMIC_RELAXED);
}
