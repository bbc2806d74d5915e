/* SPDX-License-Identifier: Apache-2.0
 *
 * See refusals.h.
 */
#include "gtm/api/httpd/refusals.h"

#define MINUTE_MS 60000

/* FNV-1a, each text with its end. */
static uint64_t mix(uint64_t h, const char *text)
{
    do
        h = (h ^ (unsigned char)*text) * 0x100000001b3u;
    while (*text++);
    return h;
}

/* The place of this key, or one that nobody needs any more; NULL: there is none this minute. */
static struct gtm_log_limit *place_of(struct gtm_refusals *refusals, uint64_t key, uint64_t now_ms)
{
    size_t free_at = GTM_REFUSALS_LOGGED;
    for (size_t i = 0; i < GTM_REFUSALS_LOGGED; i++) {
        const struct gtm_log_limit *limit = &refusals->lately[i].limit;
        if (refusals->lately[i].key == key && limit->window_start_ms)
            return &refusals->lately[i].limit;
        if (!limit->window_start_ms || now_ms - limit->window_start_ms >= MINUTE_MS)
            free_at = i;
    }
    if (free_at == GTM_REFUSALS_LOGGED)
        return NULL;
    refusals->unnamed += refusals->lately[free_at].limit.suppressed;
    refusals->lately[free_at].key = key;
    refusals->lately[free_at].limit = (struct gtm_log_limit){0};
    return &refusals->lately[free_at].limit;
}

void gtm_refusals_log(struct gtm_refusals *refusals, uint64_t now_ms,
                      const struct gtm_refused *refused)
{
    uint64_t key = mix(mix(mix(0xcbf29ce484222325u, refused->who), refused->from), refused->kind);
    struct gtm_log_limit *limit = place_of(refusals, key, now_ms);
    uint64_t again = 0;
    if (!limit) {
        refusals->unnamed++;
        return;
    }
    if (!gtm_log_allow(limit, now_ms, 1, &again))
        return;
    gtm_log(GTM_LOG_WARN, refused->subsystem, "refused", gtm_kv_str("who", refused->who),
            gtm_kv_str("from", refused->from), gtm_kv_str("what", refused->what),
            gtm_kv_str("why", refused->why), gtm_kv_int("again", (int64_t)again),
            gtm_kv_int("others", (int64_t)refusals->unnamed));
    refusals->unnamed = 0;
}

void gtm_refusals_metrics(const struct gtm_refusals *refusals, struct gtm_metrics *metrics)
{
    static const char *const reasons[GTM_REFUSAL_COUNT] = {
        "crowd", "silent", "gone", "protocol", "no_certificate", "untrusted", "expired", "revoked"};
    gtm_metrics_family(metrics, "gtm_api_connections_refused_total", "counter",
                       "Connections to the API that ended before their first request, by reason.");
    for (unsigned i = 0; i < GTM_REFUSAL_COUNT; i++)
        gtm_metrics_sample(metrics, (double)refusals->counts[i], "reason", reasons[i], NULL);
}
