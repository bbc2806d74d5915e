/* SPDX-License-Identifier: Apache-2.0
 *
 * What one vantage sees of one pool: the text under "obs/<vantage>/<pool>" (leased). Packed by
 * monitor and family, since most of it is "up":
 *
 *     {"v":1,"region":"us-east","at":MS,"seq":N,
 *      "m":{"web":{"4":{"up":["www-us","www-eu"],"unknown":[],
 *                       "down":[["www-ap",SINCE_MS,"refused","connection refused"],
 *                              ["www-sa",SINCE_MS,"status","got 503","content"]]}}}}
 *
 * seq rises with every writing of that vantage for that pool. "refused" is the word of enum
 * health_result; this file only carries it. A failure of content says so. With "ditto":true beside
 * "down", an empty result stands for result and evidence of the entry before. "pretended":[0,2]
 * beside "up" gives the places in that list of those that are down in a drill's pretended loss.
 * "struggle":{"www-eu":2} beside them names those that answer late or only sometimes.
 *
 * Thousands of checks do not fit into a value that way. Then "m" is empty, which level 3 reads as
 * nothing seen, and each check is one character at the place of its endpoint among the names:
 *
 *     "m":{},"names":["www-ap","www-eu","www-us"],"packed":{"web":{"4":"duu","6":"-u?"}}
 *
 * u is up, p up and pretended, ? unknown, d down, c down for its content, and - not checked.
 * Monitors, families and endpoints are sorted, so that the same observations are the same text.
 * Unknown members are ignored (newer minor writers). Pure; any thread.
 */
#ifndef GTM_MODEL_OBS_H
#define GTM_MODEL_OBS_H

#include "gtm/base/buf.h"
#include "gtm/base/err.h"
#include "gtm/model/verdict.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_OBS_FORMAT    1
#define GTM_OBS_EVIDENCE  96    /* with the NUL; longer ones are cut */
#define GTM_OBS_RESULT    32    /* likewise */
#define GTM_OBS_SLOTS_MAX 64000 /* of one pool */
#define GTM_OBS_BYTES_MAX (256u << 10)

/* What is seen of one address by one monitor. */
struct gtm_obs_slot {
    const char *endpoint, *monitor; /* names; borrowed from the document */
    uint8_t family;                 /* enum gtm_family */
    uint8_t health;                 /* up, down, unknown; degraded is written as up */
    bool content;
    bool pretended;                /* only up */
    uint8_t struggle;              /* enum health_struggle, 0 to 3 */
    int64_t since_ms;              /* Unix time by the vantage's clock; only down has it */
    const char *result, *evidence; /* only down; never NULL */
};
struct gtm_obs {
    char region[64];
    int64_t at_ms;
    uint64_t seq;
    struct gtm_obs_slot *slots;
    size_t count;
    void *own; /* what the texts live in */
};
/* Appends the text; nothing on failure. Slots in any order. GTM_ENOMEM; GTM_ELIMIT when it would be
 * longer than GTM_OBS_BYTES_MAX even when packed, which no valid pool is (evidence is dropped
 * first, then since and result), or for too many slots; GTM_EINVAL for what no reader would take: a
 * name that is empty, too long or no UTF-8, a negative time, an address seen twice by one monitor.
 */
int gtm_obs_print(const struct gtm_obs *obs, struct gtm_buf *ret) GTM_MUST_CHECK;
/* Do two texts of gtm_obs_print have the same observations, whenever they were made? */
bool gtm_obs_same(const char *a, const char *b);
/* GTM_EPARSE, GTM_EUNSUPPORTED (a newer format), GTM_ELIMIT, GTM_ENOMEM; *ret_obs is then empty. */
int gtm_obs_parse(const char *text, size_t len, struct gtm_obs *ret_obs,
                  struct gtm_error *err) GTM_MUST_CHECK;
void gtm_obs_fini(struct gtm_obs *obs);

#endif
