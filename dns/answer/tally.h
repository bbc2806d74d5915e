/* SPDX-License-Identifier: Apache-2.0
 *
 * Who asks: a thread notes steering table, class and kind of the questions for steered names in a
 * ring of its own, and somebody else takes the notes about once a second. Counters for every table
 * and class would grow with both; a ring does not. While few ask, every question is noted; of more,
 * an even sample in which a note stands for several.
 *
 * One writer (whose answerer points to it) and one reader, without a lock. Cannot fail.
 */
#ifndef DNS_ANSWER_TALLY_H
#define DNS_ANSWER_TALLY_H

#include "dns/wire/kind.h"

#include <stdint.h>

#define DNS_TALLY_NOTES 2048u /* of more between two takes the last stand for all */
#define DNS_TALLY_AIM   512u  /* notes from one take to the next, once the rate is known */

/* Zero-initialise. Private fields. */
struct dns_tally {
    uint64_t ours, failed;
    uint64_t written; /* notes, ever */
    uint32_t phase;
    /* One question in 2^halvings is noted. Set by the reader: so many top bits, over halvings as a
     * note has them. */
    uint64_t pace;
    uint64_t notes[DNS_TALLY_NOTES];
    uint64_t taken; /* the reader's, so on no cache line with the words above */
};

struct dns_asker {
    uint32_t tag; /* see dns_steer_tag */
    uint32_t class_id;
    enum dns_kind kind;
    double questions;
};
typedef void dns_asker_fn(void *ctx, const struct dns_asker *asker);

/* Since the start: well-formed questions for our zones, and those of them that got SERVFAIL. What a
 * rate limit held back is in neither. */
struct dns_answered {
    uint64_t questions, failed;
};

/* Calls fn for who has asked since the last time, once for each, and adds to *sum. */
void dns_tally_take(struct dns_tally *tally, dns_asker_fn *fn, void *ctx, struct dns_answered *sum);

/* ---- the writer; internal to dns/ ---- */

/* A note: tag (32 bits), halvings (8), kind (8), class (16). */
static inline void dns__tally_note(struct dns_tally *t, uint64_t note)
{
    /* Steps of the golden ratio: every n-th question would see only the A of who asks A, AAAA. */
    t->phase += UINT32_C(0x9e3779b9);
    uint64_t pace = __atomic_load_n(&t->pace, __ATOMIC_RELAXED), at = t->written;
    if ((t->phase & pace >> 32) != 0)
        return;
    __atomic_store_n(&t->notes[at % DNS_TALLY_NOTES], note | (uint32_t)pace, __ATOMIC_RELAXED);
    __atomic_store_n(&t->written, at + 1, __ATOMIC_RELEASE);
}

#endif
