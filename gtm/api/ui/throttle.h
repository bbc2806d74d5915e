/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides when the web UI's overview is built and sent (feed.h). Readers should see a change at
 * once, yet cost the loop little, however large the configuration, however many they are, and
 * however fast things change:
 *
 *  - Building and sending have a budget of 4 ms a second, of which 60 ms can be saved up. After a
 *    change, the overview is built as soon as some budget is left.
 *  - An urgent change does not wait for the budget, but takes at most 1/25 of the time.
 *  - A new reader, who sees nothing until then, waits only so that this takes at most a third.
 *  - Changes that raise no event (most problems) are polled for with 1/800 of the time, while most
 *    of the budget is left.
 *  - The overview is sent when it has changed, and otherwise every GTM_API_THROTTLE_BEAT_MS.
 *
 * The functions are pure and cannot fail, so any thread may call them. Times are monotonic.
 */
#ifndef GTM_API_UI_THROTTLE_H
#define GTM_API_UI_THROTTLE_H

#include "gtm/base/json.h"

#include <stdint.h>

#define GTM_API_THROTTLE_GAP_MS  150 /* between two overviews for all readers, unless one joins */
#define GTM_API_THROTTLE_POLL_MS 250 /* the minimum time between two polls */
#define GTM_API_THROTTLE_BEAT_MS 5000

/* The state of one feed. Zero-initialise it; the first overview is then due at once. */
struct gtm_api_throttle {
    /* The earliest next build, the earliest next poll, and the time of the next heartbeat. */
    uint64_t free_ms, poll_ms, beat_ms;
    uint64_t reader_ms; /* the earliest next build for a new reader */
    uint64_t paid_ms;   /* when the budget will be full again */
};
/* What the caller knows to have happened since the last build. */
enum gtm_api_need {
    GTM_API_NEED_NONE = 0,
    GTM_API_NEED_CHANGE,
    GTM_API_NEED_URGENT, /* a region, group or operation has changed */
    GTM_API_NEED_READER  /* a new reader waits */
};
/* Returns whether to build the overview now. If so, call gtm_api_throttle_note_round afterwards. */
bool gtm_api_throttle_is_due(const struct gtm_api_throttle *throttle, uint64_t now_ms,
                             enum gtm_api_need need);
/* Returns whether a heartbeat is due: the overview is then sent even if it has not changed. */
bool gtm_api_throttle_beat_due(const struct gtm_api_throttle *throttle, uint64_t now_ms);
/* The CPU time that building and sending one overview took. */
struct gtm_api_round {
    uint64_t making_us, sending_us;
    bool to_all; /* it was sent to all readers, and not only to new ones */
};
/* Charges the round to the budget, and sets the times of the next one. */
void gtm_api_throttle_note_round(struct gtm_api_throttle *throttle, uint64_t now_ms,
                                 const struct gtm_api_round *round);

/* Each of these mixes a value into `digest`, and returns the result. Start with 0. Digests detect
 * changes, and are not cryptographic. */
uint64_t gtm_api_digest(uint64_t digest, uint64_t number);
/* Mixes in a text without its digits, so that "for 12 s" equals "for 11 s". text may be NULL. */
uint64_t gtm_api_digest_sentence(uint64_t digest, const char *text);
/* Mixes in an overview or a part of one, without the fields that change all the time: clocks, rates
 * and shares of users. */
uint64_t gtm_api_digest_overview(uint64_t digest, const struct gtm_json *value);

#endif
