/* SPDX-License-Identifier: Apache-2.0
 *
 * Why a region is not up, without a walk over its endpoints. See facts.h.
 */
#include "gtm/traffic/state/facts.h"

#include <stdio.h>
#include <string.h>

void gtm_facts_fell_ill(struct gtm_facts *facts, size_t pool, size_t endpoint, const char *cause)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    struct gtm_region_news *news = &facts->news[p->endpoints[endpoint].region];
    if (!cause || !cause[0]) /* a large verdict has no room for causes */
        return;
    snprintf(news->pool, sizeof(news->pool), "%s", p->name);
    snprintf(news->endpoint, sizeof(news->endpoint), "%s", p->endpoints[endpoint].name);
    snprintf(news->cause, sizeof(news->cause), "%s", cause);
}

/* Since then it may have recovered, moved, or left the intent. */
static bool is_still_ill(const struct gtm_facts *facts, size_t region)
{
    const struct gtm_region_news *news = &facts->news[region];
    int p = news->pool[0] ? gtm_intent_pool(facts->intent, news->pool) : -1;
    int e = p < 0 ? -1 : gtm_pool_endpoint(&facts->intent->pools[p], news->endpoint);
    if (e < 0 || facts->intent->pools[p].endpoints[e].region != region)
        return false;
    enum gtm_health health = gtm_facts_endpoint_health(facts, (size_t)p, (size_t)e);
    return health == GTM_HEALTH_DOWN || health == GTM_HEALTH_DEGRADED;
}

/* A quorum's sentence (policy_quorum_text) also names who had not agreed in that moment. That is
 * old a second later, and the dead region itself is mostly among them. */
static void say_down(char out[GTM_REGION_WHY_BYTES], const char *cause)
{
    static const char head[] = "down: ", *const others[] = {"; tied: ", "; up: ", "; silent: "};
    bool quorum = strncmp(cause, head, strlen(head)) == 0;
    snprintf(out, GTM_REGION_WHY_BYTES, "%s%s", quorum ? "seen down by " : "",
             cause + (quorum ? strlen(head) : 0));
    for (size_t i = 0; quorum && i < sizeof(others) / sizeof(others[0]); i++) {
        char *at = strstr(out, others[i]);
        if (at)
            *at = '\0';
    }
}

const char *gtm_facts_region_why(const struct gtm_facts *facts, size_t region,
                                 char out[GTM_REGION_WHY_BYTES])
{
    const struct gtm_region_news *news = &facts->news[region];
    enum gtm_health health = facts->regions[region].health;
    size_t total = 0, ill = 0;
    if (health == GTM_HEALTH_UP)
        return NULL;
    for (unsigned i = 0; i < 2 * GTM_HEALTH_COUNT; i++) {
        unsigned word = i % GTM_HEALTH_COUNT;
        total += facts->tallies[region][i];
        if (word == GTM_HEALTH_DOWN || word == GTM_HEALTH_DEGRADED)
            ill += facts->tallies[region][i];
    }
    if (health == GTM_HEALTH_UNKNOWN)
        snprintf(out, GTM_REGION_WHY_BYTES, "%s",
                 total ? "no check has said anything of its endpoints" : "it has no endpoints");
    else if (!is_still_ill(facts, region))
        snprintf(out, GTM_REGION_WHY_BYTES, "%zu of %zu endpoints are unhealthy", ill, total);
    else if (health == GTM_HEALTH_DOWN)
        say_down(out, news->cause);
    else
        snprintf(out, GTM_REGION_WHY_BYTES, "%u of %u endpoints are unhealthy; %s/%s: %s",
                 (unsigned)ill, (unsigned)total, news->pool, news->endpoint, news->cause);
    return out;
}
