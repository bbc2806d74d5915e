/* SPDX-License-Identifier: Apache-2.0
 *
 * How long this vantage's checks take, for people who ask another node. Nothing is decided by it.
 * One small leased object, "rtt/<node>", whatever the number of endpoints:
 *
 *     {"v":1,"us":{"www/www-us":1200,"www/www-eu":78000}}
 *
 * It has the first GTM_RTT_ENDPOINTS endpoints of the intent, and is written again only when it has
 * become wrong, so that a calm day writes nothing. Earlier versions neither write nor read it.
 * Control thread. Failure modes: what cannot be written is tried again at the next look.
 */
#ifndef GTM_TRAFFIC_VERDICTS_RTT_H
#define GTM_TRAFFIC_VERDICTS_RTT_H

#include "gtm/base/json.h"
#include "gtm/coord/store.h"
#include "gtm/model/intent.h"
#include "health/health.h"

#define GTM_RTT_ENDPOINTS 200u
#define GTM_RTT_NAMES_MS  10000u /* from one writing to the next, when an endpoint comes or goes */
#define GTM_RTT_DRIFT_MS  60000u /* … when a figure has moved */

/* Zero-initialise, then set node. */
struct gtm_rtt {
    char node[64];
    unsigned writes;   /* the first few are counted */
    uint64_t wrote_ms; /* monotonic */
    uint64_t look_ms;  /* monotonic: not before */
};
/* Every second while this node has a session. engine NULL: nothing. */
void gtm_rtt_second(struct gtm_rtt *rtt, struct gtm_store *store, const struct gtm_intent *intent,
                    struct health_engine *engine, uint64_t now_ms);

/* The moving average of the slowest of the endpoint's checks that pass here; 0 = none does. */
uint64_t gtm_rtt_own_us(const struct gtm_intent *intent, size_t pool, size_t endpoint,
                        struct health_engine *engine);
/* What a node wrote, a new root; NULL: nothing, or nothing that can be read. */
struct gtm_json *gtm_rtt_read(const struct gtm_store *store, const char *node);
/* 0 = not known. doc may be NULL. Pure. */
uint64_t gtm_rtt_us(const struct gtm_json *doc, const char *pool, const char *endpoint);
/* Must `now` replace `stored` (may be NULL), which is age_ms old? A figure has moved when it
 * differs by a quarter and by 5 ms. Pure. */
bool gtm_rtt_due(const struct gtm_json *stored, const struct gtm_json *now, uint64_t age_ms);

#endif
