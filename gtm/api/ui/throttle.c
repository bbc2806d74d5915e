/* SPDX-License-Identifier: Apache-2.0
 *
 * See throttle.h.
 */
#include "gtm/api/ui/throttle.h"

#include <string.h>

#define READER_SHARE  3
#define BUSY_SHARE    25
#define POLL_SHARE    800
#define ALLOWED_SHARE 250
#define SAVED_MS      15000 /* the budget of this much time can be saved up */

bool gtm_api_throttle_beat_due(const struct gtm_api_throttle *throttle, uint64_t now_ms)
{
    return now_ms >= throttle->beat_ms;
}

bool gtm_api_throttle_is_due(const struct gtm_api_throttle *throttle, uint64_t now_ms,
                             enum gtm_api_need need)
{
    if (gtm_api_throttle_beat_due(throttle, now_ms))
        return true;
    if (need == GTM_API_NEED_READER)
        return now_ms >= throttle->reader_ms;
    if (now_ms < throttle->free_ms)
        return false;
    if (need == GTM_API_NEED_NONE)
        return now_ms >= throttle->poll_ms && throttle->paid_ms <= now_ms + SAVED_MS / 4;
    return need == GTM_API_NEED_URGENT || throttle->paid_ms <= now_ms + SAVED_MS;
}

static uint64_t at_least(uint64_t least, uint64_t value)
{
    return value > least ? value : least;
}

void gtm_api_throttle_note_round(struct gtm_api_throttle *throttle, uint64_t now_ms,
                                 const struct gtm_api_round *round)
{
    uint64_t cost_us = round->making_us + round->sending_us, rest_ms = cost_us * BUSY_SHARE / 1000;
    uint64_t paid_ms = at_least(now_ms, throttle->paid_ms) + cost_us * ALLOWED_SHARE / 1000;
    uint64_t latest_ms =
        now_ms + SAVED_MS + GTM_API_THROTTLE_BEAT_MS; /* a storm is not paid off for hours */
    throttle->paid_ms = paid_ms < latest_ms ? paid_ms : latest_ms;
    throttle->free_ms = now_ms + at_least(round->to_all ? GTM_API_THROTTLE_GAP_MS : 0, rest_ms);
    throttle->reader_ms = now_ms + cost_us * READER_SHARE / 1000;
    throttle->poll_ms =
        now_ms + at_least(GTM_API_THROTTLE_POLL_MS, round->making_us * POLL_SHARE / 1000);
    if (round->to_all)
        throttle->beat_ms = now_ms + GTM_API_THROTTLE_BEAT_MS;
}

/* --- digests --- */

uint64_t gtm_api_digest(uint64_t digest, uint64_t number)
{
    digest = (digest ^ number) * UINT64_C(0x9e3779b97f4a7c15) + 1;
    return digest ^ (digest >> 29);
}

static uint64_t digest_text(uint64_t digest, const char *text, bool digits)
{
    for (const char *c = text; c && *c; c++)
        if (digits || *c < '0' || *c > '9')
            digest = gtm_api_digest(digest, (unsigned char)*c);
    return gtm_api_digest(digest, text != NULL);
}

uint64_t gtm_api_digest_sentence(uint64_t digest, const char *text)
{
    return digest_text(digest, text, false);
}

static bool is_among(const char *key, const char *const *keys)
{
    while (*keys && (key[0] != (*keys)[0] || strcmp(key, *keys) != 0))
        keys++;
    return *keys != NULL;
}

static bool always_changes(const char *key)
{
    static const char *const keys[] = {"chosen",   "dns",          "flows", "headline", "load",
                                       "measured", "memory",       "now",   "plan",     "revision",
                                       "users",    "users_before", "view",  NULL};
    return strstr(key, "seconds") || is_among(key, keys);
}

/* The recursion is bounded by the depth of an overview. */
uint64_t gtm_api_digest_overview(uint64_t digest, const struct gtm_json *value)
{
    static const char *const sentences[] = {"asks_because", "detail", "error", "text",
                                            "waits_for",    "why",    NULL};
    const char *key = value ? gtm_json_key(value) : NULL;
    enum gtm_json_type type = gtm_json_type(value);
    double number = gtm_json_as_num(value, gtm_json_as_bool(value, false));
    uint64_t bits;
    if (key && always_changes(key))
        return digest;
    if (type == GTM_JSON_STRING)
        return digest_text(digest, gtm_json_as_str(value), !key || !is_among(key, sentences));
    memcpy(&bits, &number, sizeof(bits));
    digest = gtm_api_digest(gtm_api_digest(digest, type), bits);
    EACH_ITEM(one, value)
        digest = gtm_api_digest_overview(digest, one);
    return digest;
}
