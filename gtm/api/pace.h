/* SPDX-License-Identifier: Apache-2.0
 *
 * When the overview is made and sent, so that readers hear of a change at once and cost the loop
 * little however large the configuration, however many they are and whatever storm there is:
 *
 *  - making and sending have an allowance of 4 ms a second, of which 60 ms can be saved up. After
 *    a change it is made at once while something is left, else when something is again;
 *  - what is urgent does not wait for that, but takes no more than 1/25 of the time;
 *  - what tells nobody of its coming (most problems) is looked for with 1/800 of the time, while
 *    most of the allowance is left;
 *  - it is sent when it has news, else after GTM_API_PACE_BEAT_MS.
 *
 * Pure; any thread. Times are monotonic.
 */
#ifndef GTM_API_PACE_H
#define GTM_API_PACE_H

#include "gtm/base/json.h"

#include <stdbool.h>
#include <stdint.h>

#define GTM_API_PACE_GAP_MS  150 /* between two that are sent, at least */
#define GTM_API_PACE_LOOK_MS 250 /* between looks, at least */
#define GTM_API_PACE_BEAT_MS 5000

/* Zero-initialised everything is due. */
struct gtm_api_pace {
    uint64_t free_ms, look_ms, beat_ms;
    uint64_t paid_ms; /* when the allowance will be whole again */
};
enum gtm_api_need {
    GTM_API_NEED_NONE = 0,
    GTM_API_NEED_CHANGE,
    GTM_API_NEED_URGENT /* a region, group or operation has changed, or a new reader waits */
};
/* Is the overview to be made now? */
bool gtm_api_pace_due(const struct gtm_api_pace *pace, uint64_t now_ms, enum gtm_api_need need);
/* Is it to be sent though it has no news? */
bool gtm_api_pace_beats(const struct gtm_api_pace *pace, uint64_t now_ms);
struct gtm_api_round {
    uint64_t making_us, sending_us;
    bool to_all; /* it was sent, and not only to newcomers */
};
void gtm_api_pace_done(struct gtm_api_pace *pace, uint64_t now_ms,
                       const struct gtm_api_round *round);

/* Digests tell whether something is the same as before; they keep no secret. Each goes on from
 * `digest`, the first from 0. */
uint64_t gtm_api_digest(uint64_t digest, uint64_t number);
/* Without its digits: "for 12 s" is no news after "for 11 s". NULL is fine. */
uint64_t gtm_api_digest_sentence(uint64_t digest, const char *text);
/* Of a part of an overview, without what moves on a calm day: clocks, rates, shares of users. */
uint64_t gtm_api_digest_news(uint64_t digest, const struct gtm_json *value);

#endif
