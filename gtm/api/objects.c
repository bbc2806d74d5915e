/* SPDX-License-Identifier: Apache-2.0
 *
 * See objects.h.
 */
#include "gtm/api/objects.h"

#include "gtm/api/httpd/httpd.h"
#include "gtm/api/traffic/diversions.h"
#include "gtm/base/mem.h"
#include "gtm/model/flags.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/state.h"
#include "policies/operations/shift_machine.h"

#include <arpa/inet.h>

void gtm_api_add_seconds(struct gtm_json *object, const char *key, int64_t ms)
{
    gtm_json_add_num_if(object, key, ms >= 0, (double)ms / 1000);
}

void gtm_api_add_known(struct gtm_json *object, const char *key, struct gtm_json *value)
{
    if (value)
        gtm_json_add(object, key, value);
    else
        gtm_json_add_null(object, key);
}

void gtm_api_add_networks(struct gtm_json *object, const char *key,
                          const struct gtm_network *networks, size_t count)
{
    struct gtm_json *list = gtm_json_add_array(object, key);
    for (size_t i = 0; i < count; i++) {
        char addr[INET6_ADDRSTRLEN], text[INET6_ADDRSTRLEN + 8];
        if (!inet_ntop(networks[i].family == 4 ? AF_INET : AF_INET6, networks[i].addr, addr,
                       sizeof(addr)))
            addr[0] = 0;
        snprintf(text, sizeof(text), "%s/%u", addr, networks[i].prefix_len);
        gtm_json_append_str(list, text);
    }
}

const char *gtm_family_word(enum gtm_family family)
{
    return family == GTM_FAMILY_V4 ? "ipv4" : "ipv6";
}

const char *gtm_endpoint_address(const struct gtm_endpoint *endpoint, enum gtm_family family,
                                 char *out, size_t out_bytes)
{
    if (endpoint->resolved)
        return gtm_resolved_name(endpoint);
    const void *addr = family == GTM_FAMILY_V4 ? (const void *)&endpoint->v4 : &endpoint->v6;
    const char *text =
        inet_ntop(family == GTM_FAMILY_V4 ? AF_INET : AF_INET6, addr, out, (socklen_t)out_bytes);
    return text ? text : "";
}

static const char *admin_word(const struct gtm_facts *facts, size_t region, enum gtm_admin admin)
{
    return admin == GTM_ADMIN_AUTO && gtm_facts_drill(facts, region) ? "drill"
                                                                     : gtm_admin_word(admin);
}

static void add_shift(struct gtm_json *one, const struct gtm_order *override)
{
    const struct policy_shift *s = &override->shift;
    int64_t due = policy_shift_due_ms(s);
    gtm_json_add_num(one, "moved", policy_shift_now(s) / 1000.0);
    struct gtm_json *steps = gtm_json_add_array(one, "steps");
    for (unsigned i = 0; i < s->count; i++)
        gtm_json_append_i64(steps, s->steps[i]);
    gtm_json_add_i64(one, "done", s->done);
    gtm_json_add_num(one, "pause_s", (double)s->pause_ms / 1000);
    gtm_json_add_bool(one, "held", s->held);
    gtm_json_add_text(one, "held_why", override->shift_why);
    gtm_json_add_time(one, "next", due);
}

struct gtm_json *gtm_api_order(const struct gtm_order *override)
{
    struct gtm_json *one = gtm_json_object();
    char word[GTM_ORDER_WORD_BYTES] = "auto";
    gtm_json_add_str(one, "state", override ? gtm_order_word(override, word) : word);
    gtm_json_add_str(one, "owner", override ? override->owner : NULL);
    gtm_json_add_str(one, "reason", override && override->reason[0] ? override->reason : NULL);
    gtm_json_add_time(one, "since", override ? override->since_ms : 0);
    gtm_json_add_time(one, "until", override ? override->until_ms : 0);
    uint64_t over_ms = override ? override->over_ms : 0;
    gtm_json_add_i64_if(one, "over_s", over_ms, (int64_t)(over_ms / 1000));
    if (override && override->rules[0])
        gtm_json_add_str(one, "overridden_rules", override->rules);
    if (override && override->emergency[0])
        gtm_json_add_bool(one, "emergency", true);
    if (override && override->kind == GTM_ORDER_SHIFT)
        add_shift(one, override);
    return one;
}

static void add_admin(struct gtm_json *one, const struct gtm_facts *facts, const char *pool,
                      const char *endpoint)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_order *override = NULL;
    if (gtm_order_key(pool, endpoint, key))
        override = gtm_orders_get(&facts->orders, key);
    gtm_json_add(one, "admin", gtm_api_order(override));
}

void gtm_api_add_unreached(struct gtm_json *one, const struct gtm_states *states, size_t pool,
                           size_t endpoint, enum gtm_family family)
{
    struct gtm_json *list = gtm_json_add_array(one, "out_of_reach");
    size_t count = 0;
    if (!states || !gtm_states_unreached(states, pool, &count))
        return;
    const struct gtm_intent *intent = gtm_states_intent(states);
    for (unsigned r = 0; r < intent->regions_count; r++) {
        const struct gtm_unreached *from =
            gtm_states_unreached_find(states, pool, endpoint, family, r);
        if (!from)
            continue;
        struct gtm_json *to = gtm_json_append_object(list);
        gtm_json_add_str(to, "region", intent->regions[r].name);
        gtm_json_add_time(to, "since", from->since_ms);
        gtm_json_add_str(to, "evidence", from->cause);
    }
}

static void add_address(struct gtm_json *list, const struct gtm_facts *facts, size_t p, size_t e,
                        enum gtm_family family)
{
    const struct gtm_endpoint *endpoint = &facts->intent->pools[p].endpoints[e];
    if (!gtm_endpoint_has(endpoint, family))
        return;
    char text[INET6_ADDRSTRLEN];
    struct gtm_endpoint_state state = gtm_states_effective(facts->states, p, e, family);
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "family", gtm_family_word(family));
    gtm_json_add_str(one, "address", gtm_endpoint_address(endpoint, family, text, sizeof(text)));
    bool believed = gtm_facts_believed(facts, p, e, family);
    gtm_json_add_str(one, "health", gtm_health_word(believed ? GTM_HEALTH_DOWN : state.health));
    gtm_json_add_bool(one, "serves", gtm_facts_serves(facts, p, e, family));
    size_t at = (facts->base[p] + e) * 2 + family;
    char why[GTM_SHARE_TEXT_BYTES];
    const char *flagged = gtm_states_flag_reason(facts->states, p, e);
    gtm_json_add_str(one, "reason",
                     gtm_states_unresolved(facts->states, p, e, family)
                         ? "no address has been found for its name yet"
                     : flagged && !gtm_states_serves(facts->states, p, e, family) ? flagged
                     : believed ? "down, and answers have other endpoints that are healthy"
                     : facts->panic_held[at] ? "panic: its failures are not believed"
                                             : gtm_endpoint_state_reason(state));
    gtm_json_add_num(one, "share",
                     gtm_states_share(facts->states, p, e, family) / (double)GTM_SHARE_FULL);
    gtm_facts_share_text(facts, p, e, family, gtm_clock_system(), why);
    gtm_json_add_text(one, "share_reason", why);
    gtm_json_add_time(one, "since", facts->since_ms[at]);
    gtm_api_add_unreached(one, facts->states, p, e, family);
}

static struct gtm_json *resolved_json(const struct gtm_states *states, size_t p, size_t e)
{
    const struct gtm_endpoint *endpoint = &gtm_states_intent(states)->pools[p].endpoints[e];
    const struct gtm_resolved *set = gtm_states_resolved(states, p, e);
    char text[INET6_ADDRSTRLEN];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", gtm_resolved_name(endpoint));
    gtm_json_add_str(one, "by", set && set->by[0] ? set->by : NULL);
    struct gtm_json *list = gtm_json_add_array(one, "addresses");
    for (size_t i = 0; set && i < set->count; i++) {
        struct gtm_json *to = gtm_json_append_object(list);
        gtm_json_add_str(to, "address", gtm_address_text(&set->at[i].ip, text));
        gtm_json_add_str(to, "state", gtm_resolved_state_words[set->at[i].state]);
        gtm_json_add_bool(to, "answered", set->at[i].answered);
        gtm_json_add_time(to, "since", set->at[i].since_ms);
    }
    list = gtm_json_add_array(one, "errors");
    for (unsigned f = 0; set && f < GTM_FAMILY_COUNT; f++) {
        if (!set->faults[f].text[0])
            continue;
        struct gtm_json *to = gtm_json_append_object(list);
        gtm_json_add_str(to, "family", gtm_family_word((enum gtm_family)f));
        gtm_json_add_str(to, "error", set->faults[f].text);
        gtm_json_add_time(to, "since", set->faults[f].since_ms);
    }
    return one;
}

/* What it said of its load, each figure with its age, and how full that is. */
static void add_loads(struct gtm_json *one, const struct gtm_facts *facts, size_t p, size_t e)
{
    const struct gtm_endpoint_load *load = &facts->loads[facts->base[p] + e];
    uint64_t now = gtm_mono_ms(gtm_clock_system());
    struct gtm_json *loads = gtm_json_add_object(one, "loads");
    for (int i = 0; i < GTM_LOAD_COUNT; i++) {
        if (!load->mono_ms[i])
            continue;
        struct gtm_json *figure = gtm_json_add_object(loads, gtm_load_words[i]);
        gtm_json_add_num(figure, "value", load->value[i]);
        gtm_json_add_num(figure, "age_seconds",
                         now > load->mono_ms[i] ? (double)(now - load->mono_ms[i]) / 1000 : 0);
    }
    double used = gtm_facts_utilisation(facts, p, e, now, gtm_state_stale_ms(facts->intent, p));
    gtm_json_add_num_if(one, "utilisation", used >= 0, used);
}

struct gtm_json *gtm_api_endpoint(const struct gtm_facts *facts, size_t p, size_t e)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    const struct gtm_endpoint *endpoint = &pool->endpoints[e];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "pool", pool->name);
    gtm_json_add_str(one, "name", endpoint->name);
    gtm_json_add_str(one, "region", facts->intent->regions[endpoint->region].name);
    gtm_json_add_i64(one, "weight", endpoint->weight);
    gtm_json_add_num_if(one, "capacity_requests_per_s", endpoint->capacity_requests_per_s >= 0,
                        endpoint->capacity_requests_per_s);
    gtm_json_add_str(one, "health", gtm_health_word(gtm_facts_endpoint_health(facts, p, e)));
    add_admin(one, facts, pool->name, endpoint->name);
    gtm_json_add_str(one, "effective_admin",
                     admin_word(facts, endpoint->region,
                                gtm_states_effective(facts->states, p, e, GTM_FAMILY_V4).admin));
    gtm_json_add_bool(one, "serves", gtm_facts_endpoint_serves(facts, p, e));
    add_loads(one, facts, p, e);
    struct gtm_json *addresses = gtm_json_add_array(one, "addresses");
    add_address(addresses, facts, p, e, GTM_FAMILY_V4);
    add_address(addresses, facts, p, e, GTM_FAMILY_V6);
    if (endpoint->resolved)
        gtm_json_add(one, "resolved", resolved_json(facts->states, p, e));
    return one;
}

struct gtm_json *gtm_api_endpoints(const struct gtm_facts *facts, size_t pool)
{
    struct gtm_json *list = gtm_json_array();
    for (size_t e = 0; e < facts->intent->pools[pool].endpoints_count; e++)
        gtm_json_append(list, gtm_api_endpoint(facts, pool, e));
    return list;
}

static void add_sheds(struct gtm_json *one, const struct gtm_facts *facts, size_t p)
{
    struct gtm_json *list = gtm_json_add_array(one, "sheds");
    if (gtm_states_sheds(facts->states, p) == 0)
        return;
    for (size_t r = 0; r < facts->intent->regions_count; r++) {
        unsigned shed = gtm_states_shed(facts->states, p, r);
        if (shed == 0)
            continue;
        struct gtm_json *from = gtm_json_append_object(list);
        gtm_json_add_str(from, "region", facts->intent->regions[r].name);
        gtm_json_add_num(from, "share", shed / (double)GTM_SHARE_FULL);
    }
}

struct gtm_json *gtm_api_pool(const struct gtm_facts *facts, size_t p, bool with_endpoints)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", pool->name);
    gtm_json_add_str(one, "health", gtm_health_word(facts->pools[p].health));
    gtm_json_add_time(one, "since", facts->pools[p].since_ms);
    add_admin(one, facts, pool->name, NULL);
    struct gtm_json *monitors = gtm_json_add_array(one, "monitors");
    for (size_t m = 0; m < pool->monitors_count; m++)
        gtm_json_append_str(monitors, facts->intent->monitors[pool->monitors[m]].name);
    gtm_json_add_i64(one, "endpoints_total", (int64_t)pool->endpoints_count);
    gtm_json_add_i64(one, "endpoints_serving", (int64_t)gtm_facts_serving(facts, p));
    gtm_json_add_i64(one, "serving_ipv4",
                     (int64_t)gtm_facts_serving_family(facts, p, GTM_FAMILY_V4));
    gtm_json_add_i64(one, "serving_ipv6",
                     (int64_t)gtm_facts_serving_family(facts, p, GTM_FAMILY_V6));
    int64_t unwell = 0;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        unwell += gtm_facts_unwell(facts, p, e);
    gtm_json_add_i64(one, "unwell", unwell);
    gtm_json_add_bool(one, "panic", facts->panic[p * 2] || facts->panic[p * 2 + 1]);
    add_sheds(one, facts, p);
    if (with_endpoints)
        gtm_json_add(one, "endpoints", gtm_api_endpoints(facts, p));
    return one;
}

/* The endpoints of a region. */
struct census {
    size_t total, serving;
    enum gtm_admin admin; /* what its own order and those for its endpoints come to */
    bool mixed;
    struct gtm_api_load load;
    struct gtm_diversion diversion; /* of the pool that is worst off */
};

static unsigned severity(const struct gtm_diversion *d)
{
    return d->share + (d->impairment ? GTM_SHARE_FULL + 1 : 0);
}

/* Of regions first to first + count, in one walk; ret is zeroed. */
static void take_census(const struct gtm_facts *facts, size_t first, size_t count,
                        struct census *ret)
{
    uint64_t now_ms = gtm_mono_ms(gtm_clock_system());
    const struct gtm_intent *intent = facts->intent;
    for (size_t p = 0; p < intent->pools_count; p++) {
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++) {
            size_t r = intent->pools[p].endpoints[e].region;
            if (r < first || r - first >= count)
                continue;
            struct census *census = &ret[r - first];
            enum gtm_admin admin = gtm_states_effective(facts->states, p, e, GTM_FAMILY_V4).admin;
            census->mixed |= census->total > 0 && admin != census->admin;
            census->admin = admin;
            census->total++;
            gtm_api_load_add(&census->load, facts, p, e, now_ms);
            census->serving += gtm_facts_endpoint_serves(facts, p, e);
        }
        struct gtm_diversion all[GTM_REGIONS_MAX];
        for (size_t i = gtm_diversions(facts, p, all); i-- > 0;) {
            size_t r = all[i].region;
            if (r >= first && r - first < count &&
                severity(&all[i]) > severity(&ret[r - first].diversion))
                ret[r - first].diversion = all[i];
        }
    }
}

static struct gtm_json *region_json(const struct gtm_facts *facts,
                                    const struct gtm_picture *picture, size_t r,
                                    const struct census *census)
{
    const struct gtm_region *region = &facts->intent->regions[r];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", region->name);
    gtm_json_add_num_if(one, "latitude", region->has_location, region->lat);
    gtm_json_add_num_if(one, "longitude", region->has_location, region->lon);
    gtm_json_add_str(one, "failure_domain", region->failure_domain);
    gtm_json_add_str(one, "health", gtm_health_word(facts->regions[r].health));
    char key[GTM_ORDER_KEY_BYTES], why[GTM_REGION_WHY_BYTES];
    gtm_json_add_time(one, "since", facts->regions[r].since_ms);
    gtm_json_add_str(one, "why", gtm_facts_region_why(facts, r, why));
    bool fits = gtm_order_key_of("region", region->name, key);
    const struct gtm_order *order = fits ? gtm_orders_get(&facts->orders, key) : NULL;
    gtm_json_add(one, "admin", gtm_api_order(order ? order : gtm_facts_drill(facts, r)));
    gtm_json_add_str(one, "effective_admin",
                     census->mixed ? "mixed" : admin_word(facts, r, census->admin));
    gtm_json_add_num(one, "moved", facts->shifted[r] / (double)GTM_SHARE_FULL);
    if (severity(&census->diversion) > 0)
        gtm_json_add(one, "diversion", gtm_api_diversion(facts, &census->diversion));
    gtm_json_add_i64(one, "endpoints_total", (int64_t)census->total);
    gtm_json_add_i64(one, "endpoints_serving", (int64_t)census->serving);
    gtm_api_region_users(one, picture, r, &census->load);
    return one;
}

struct gtm_json *gtm_api_region(const struct gtm_facts *facts, const struct gtm_picture *picture,
                                size_t r)
{
    struct census census = {.admin = GTM_ADMIN_AUTO};
    take_census(facts, r, 1, &census);
    return region_json(facts, picture, r, &census);
}

struct gtm_json *gtm_api_regions(const struct gtm_facts *facts, const struct gtm_picture *picture)
{
    size_t count = facts->intent->regions_count;
    struct census *all = gtm_calloc(count + 1, sizeof(*all));
    if (!all)
        return NULL;
    struct gtm_json *list = gtm_json_array();
    take_census(facts, 0, count, all);
    for (size_t r = 0; r < count; r++)
        gtm_json_append(list, region_json(facts, picture, r, &all[r]));
    gtm_free(all);
    return list;
}
