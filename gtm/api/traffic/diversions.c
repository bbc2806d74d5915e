/* SPDX-License-Identifier: Apache-2.0
 *
 * See diversions.h.
 */
#include "gtm/api/traffic/diversions.h"

#include "policies/policy.h"

struct gtm_json *gtm_api_diversion(const struct gtm_facts *facts, const struct gtm_diversion *d)
{
    struct gtm_json *one = gtm_json_object();
    char text[GTM_SHARE_TEXT_BYTES];
    gtm_json_add_str(one, "pool", facts->intent->pools[d->pool].name);
    gtm_json_add_str(one, "region", facts->intent->regions[d->region].name);
    gtm_json_add_str(one, "cause", gtm_diversion_cause_word(d));
    gtm_json_add_num(one, "share", d->share / (double)GTM_SHARE_FULL);
    gtm_json_add_str(one, "impairment", gtm_diversion_impairment_word(d));
    gtm_json_add_figure(one, "failing", d->failing ? d->failing / 100.0 : -1);
    gtm_json_add_str(one, "reason", gtm_diversion_text(d, text));
    return one;
}

struct explaining {
    const struct gtm_facts *facts;
    struct gtm_json *route, *list;
};

static void explain_pool(void *ctx, unsigned pool)
{
    const struct explaining *x = ctx;
    EACH_ITEM(one, x->list)
        if (gtm_json_is(one, "pool", x->facts->intent->pools[pool].name))
            return;
    for (struct gtm_json *stop = gtm_json_first(x->route); stop; stop = gtm_json_next(stop)) {
        int region = gtm_intent_region(x->facts->intent, gtm_json_str(stop, "region", ""));
        if (region < 0)
            continue;
        struct gtm_diversion d = gtm_diversion_of(x->facts, pool, (size_t)region);
        if ((d.cause || d.impairment) && !gtm_json_is(stop, "state", "later"))
            gtm_json_append(x->list, gtm_api_diversion(x->facts, &d));
        if (gtm_diversion_prevails(x->facts, &d) && gtm_json_is(stop, "why", "full"))
            gtm_json_add_str(gtm_json_without(stop, "why"), "why", "shifted");
    }
}

void gtm_api_explain_diversions(const struct gtm_facts *facts, struct gtm_json *item)
{
    int policy = gtm_intent_policy(facts->intent, gtm_json_str(item, "policy", ""));
    if (policy < 0)
        return;
    struct explaining x = {facts, gtm_json_get(item, "route"), NULL};
    x.list = gtm_json_add_array(item, "diversions");
    policy_pools(facts->intent, (unsigned)policy, explain_pool, &x);
}

static void add_samples(struct gtm_metrics *m, const struct gtm_facts *facts, bool impaired)
{
    struct gtm_diversion all[GTM_REGIONS_MAX];
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        size_t count = gtm_diversions(facts, p, all);
        for (const struct gtm_diversion *d = all; d < all + count; d++) {
            const char *cause =
                impaired ? gtm_diversion_impairment_word(d) : gtm_diversion_cause_word(d);
            if (cause)
                gtm_metrics_sample(m, impaired ? 1 : d->share / (double)GTM_SHARE_FULL, "pool",
                                   facts->intent->pools[p].name, "region",
                                   facts->intent->regions[d->region].name, "cause", cause, NULL);
        }
    }
}

void gtm_api_diversion_metrics(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    gtm_metrics_family(m, "gtm_pool_impaired", "gauge",
                       "1 for a region in which the pool is impaired; otherwise no sample.");
    add_samples(m, facts, true);
    gtm_metrics_family(m, "gtm_pool_diverted", "gauge",
                       "Share of a region's users that autoshift or partial_failover sends "
                       "elsewhere; otherwise no sample.");
    add_samples(m, facts, false);
}
