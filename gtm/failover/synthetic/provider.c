/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether outside DNS providers follow gtm. While a region of a policy with followed_by is out,
 * this node queries the provider's name once a second. An answer that still leads there after
 * `within` and the TTL is the problem ProviderDiffers. Nothing is sent while all regions serve.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/synthetic/synthetic_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define QUERIES_MAX  64   /* in one second, of all names together */
#define ANSWER_MS    2900 /* so that the third second can query again */
#define FAILURES_MAX 3    /* in a row; then it is not known whether the provider has followed */

struct region {
    uint64_t out_ms;  /* since when it is out; 0 = it serves, or it is the last one */
    uint64_t seen_ms; /* the last answer that led there, while it was out */
};

struct synthetic__provider {
    const struct gtm_synthetic_opts *opts;
    struct gtm_intent *intent; /* a reference */
    const struct gtm_policy *policy;
    struct synthetic__name name;
    struct region *regions;
    struct dns_channel *channel; /* has tens of kilobytes, so it is open only around a query */
    bool querying;
    unsigned failures;
    char error[SYNTHETIC_ERROR_BYTES]; /* of the last failure */
};

/* ---- asking ---- */

static void fail_query(struct synthetic__provider *p, const char *why)
{
    p->failures += p->failures < FAILURES_MAX;
    snprintf(p->error, sizeof(p->error), "%s", why);
}

static void on_reply(void *ctx, int status, int timeouts, unsigned char *message, int len)
{
    struct synthetic__provider *p = ctx;
    struct synthetic__answer answer;
    struct synthetic__server server;
    char why[SYNTHETIC_ERROR_BYTES];
    unsigned records = 0, known = 0;
    (void)timeouts;
    p->querying = false;
    if (status == ARES_EDESTRUCTION)
        return;
    if (!message) {
        fail_query(p, status == ARES_ETIMEOUT ? "the resolver does not answer"
                                              : ares_strerror(status));
        return;
    }
    const struct gtm_facts *facts = gtm_state_facts(p->opts->state);
    if (facts->intent != p->intent) /* the next second asks again, for the new configuration */
        return;
    for (; records < GTM_ANSWERS_MAX; records++) {
        if (!synthetic__read_record(&p->name, message, (size_t)len, records, &answer, why))
            break;
        if (!synthetic__server_of(facts->states, &p->name, &answer, &server))
            continue;
        known++;
        p->regions[server.endpoint->region].seen_ms = synthetic__now_ms();
    }
    if (known > 0)
        p->failures = 0;
    else
        fail_query(p, records == 0 ? why : "the answer names no endpoint of the pool");
}

static void close_channel(struct synthetic__provider *p)
{
    dns_channel_close(p->channel);
    p->channel = NULL;
}

static void query_provider(struct synthetic__provider *p)
{
    if (p->querying)
        return;
    const struct dns_channel_opts opts = {p->name.resolver.text, ARES_FLAG_NOCHECKRESP, ANSWER_MS,
                                          1};
    p->channel = dns_channel_open(p->opts->host->loop, &opts);
    p->querying = p->channel != NULL;
    if (p->querying)
        dns_channel_query(p->channel, p->name.text, p->name.type, on_reply, p);
    else
        fail_query(p, "this node cannot set up a query");
}

/* Notes which regions are out, and returns whether any is. */
static bool update_regions(struct synthetic__provider *p, const struct gtm_facts *facts)
{
    const struct gtm_pool *pool = &p->intent->pools[p->policy->pool];
    bool has[GTM_REGIONS_MAX] = {false}, serves[GTM_REGIONS_MAX] = {false};
    bool any_serves = false, any_out = false;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        has[pool->endpoints[e].region] = true;
        if (gtm_facts_endpoint_serves(facts, p->policy->pool, e))
            any_serves = serves[pool->endpoints[e].region] = true;
    }
    for (size_t r = 0; r < p->intent->regions_count; r++) {
        bool out = has[r] && !serves[r] && any_serves;
        if (!out || !p->regions[r].out_ms)
            p->regions[r] = (struct region){.out_ms = out ? synthetic__now_ms() : 0};
        any_out |= out;
    }
    return any_out;
}

/* ---- following the configuration ---- */

void synthetic__providers_fini(struct synthetic__providers *providers)
{
    for (size_t i = 0; i < providers->count; i++) {
        close_channel(&providers->all[i]);
        gtm_intent_unref(providers->all[i].intent);
        gtm_free(providers->all[i].regions);
    }
    gtm_free(providers->all);
    *providers = (struct synthetic__providers){0};
}

/* An apply must not give the provider more time. */
static void carry_over(struct synthetic__provider *to, const struct synthetic__provider *from)
{
    for (size_t r = 0; r < from->intent->regions_count; r++) {
        int at = from->regions[r].out_ms
                     ? gtm_intent_region(to->intent, from->intent->regions[r].name)
                     : -1;
        if (at >= 0)
            to->regions[at] = from->regions[r];
    }
    to->failures = from->failures;
    memcpy(to->error, from->error, sizeof(to->error));
}

/* Without memory the old ones stay, and the next second tries again. */
static void rebuild_providers(struct synthetic__providers *providers,
                              const struct gtm_synthetic_opts *opts,
                              const struct gtm_intent *intent)
{
    struct synthetic__providers next = {.current = true};
    size_t count = 0, *place = gtm_calloc(intent->policies_count + 1, sizeof(*place));
    for (size_t i = 0; place && i < intent->policies_count; i++)
        place[i] = intent->policies[i].followed.name ? ++count : 0;
    next.all = count > 0 ? gtm_calloc(count, sizeof(*next.all)) : NULL;
    bool ok = place && (next.all || count == 0);
    for (size_t i = 0; ok && next.all && i < intent->policies_count; i++) {
        if (!place[i])
            continue;
        struct synthetic__provider *p = &next.all[next.count++];
        p->opts = opts;
        p->intent = gtm_intent_ref(intent);
        p->policy = &intent->policies[i];
        p->regions = gtm_calloc(intent->regions_count, sizeof(*p->regions));
        ok = p->regions && synthetic__provider_name(intent, i, &p->name);
    }
    for (size_t i = 0; ok && next.all && i < providers->count; i++) {
        int at = gtm_intent_policy(intent, providers->all[i].name.policy);
        if (at >= 0 && place[at])
            carry_over(&next.all[place[at] - 1], &providers->all[i]);
    }
    gtm_free(place);
    synthetic__providers_fini(ok ? providers : &next);
    if (ok)
        *providers = next;
}

void synthetic__providers_second(struct synthetic__providers *providers,
                                 const struct gtm_synthetic_opts *opts)
{
    const struct gtm_facts *facts = gtm_state_facts(opts->state);
    if (!providers->current && facts)
        rebuild_providers(providers, opts, facts->intent);
    if (!facts || providers->count == 0 || providers->all[0].intent != facts->intent)
        return;
    bool takes_part = opts->takes_part(opts->ctx);
    size_t first = providers->next, asked = 0;
    for (size_t i = 0; i < providers->count; i++) {
        size_t at = (first + i) % providers->count;
        struct synthetic__provider *p = &providers->all[at];
        if (!p->querying)
            close_channel(p);
        if (!update_regions(p, facts) || !takes_part) {
            close_channel(p);
            p->failures = 0;
        } else if (asked++ < QUERIES_MAX) {
            query_provider(p);
            providers->next = at + 1;
        }
    }
}

/* ---- problems ---- */

/* A provider that chooses by chance shows the region only now and then, so one such answer counts
 * for as long as the provider may take. */
static void add_problem(const struct synthetic__provider *p, struct gtm_problem_list *list)
{
    uint64_t now_ms = synthetic__now_ms(), limit_ms = p->name.ttl_s * UINT64_C(1000);
    int stays = -1, overdue = -1;
    char subject[GTM_NAME_MAX + 8];
    for (size_t r = 0; r < p->intent->regions_count; r++) {
        const struct region *region = &p->regions[r];
        if (!region->out_ms || now_ms <= region->out_ms + limit_ms)
            continue;
        overdue = (int)r;
        if (region->seen_ms > region->out_ms + limit_ms && now_ms <= region->seen_ms + limit_ms)
            stays = (int)r;
    }
    if (stays < 0 && (overdue < 0 || p->failures < FAILURES_MAX))
        return;
    int at = stays >= 0 ? stays : overdue;
    snprintf(subject, sizeof(subject), "policy/%s", p->name.policy);
    struct gtm_problem problem = {
        GTM_PROBLEM_CRITICAL, "ProviderDiffers", subject,
        "look at the provider's health checks: they must reach status.listen, with the right token",
        list->now_ms - (int64_t)(now_ms - p->regions[at].out_ms - limit_ms)};
    if (stays >= 0) {
        gtm_problem_add(list, &problem,
                        "the provider (%s) still sends users of %s to %s, which has been out for "
                        "more than %" PRIu32 " s",
                        p->policy->followed.provider, p->name.text, p->intent->regions[at].name,
                        p->name.ttl_s);
        return;
    }
    problem.severity = GTM_PROBLEM_WARNING;
    problem.hint = "check the name and the resolver in the policy's followed_by";
    gtm_problem_add(list, &problem,
                    "it is not known whether the provider (%s) has removed %s from %s: asking %s "
                    "fails (%s)",
                    p->policy->followed.provider, p->intent->regions[at].name, p->name.text,
                    p->name.resolver.text, p->error);
}

void synthetic__providers_problems(const struct synthetic__providers *providers,
                                   struct gtm_problem_list *list)
{
    for (size_t i = 0; i < providers->count; i++)
        add_problem(&providers->all[i], list);
}
