/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems, plans and answers as JSON; gtm-solve(1) describes them. See mix.h.
 */
#include "policies/capacity/mix.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define FORMAT   1
#define REQUIRED INT64_MIN
#define VAST     INT64_C(1000000000000000)

struct number {
    const char *key;
    size_t offset;
    int64_t min, max, absent;
};
#define OF_MIX(member)   offsetof(struct policy_mix, member)
#define OF_SITE(member)  offsetof(struct policy_mix_site, member)
#define OF_OFFER(member) offsetof(struct policy_offer, member)

static const struct number mix_numbers[] = {
    {"buffer", OF_MIX(buffer), 0, 10000, 0},
    {"hot_share", OF_MIX(hot_share), 0, POLICY_MIX_WHOLE, POLICY_MIX_WHOLE},
    {"survive", OF_MIX(survive), 0, POLICY_MIX_WHOLE, 0},
    {"margin", OF_MIX(margin), 0, POLICY_MIX_WHOLE / 2, 0},
    {"spot_max", OF_MIX(spot_max), 0, POLICY_MIX_WHOLE, 0},
    {"spot_pool_max", OF_MIX(pool_max), 0, POLICY_MIX_WHOLE, POLICY_MIX_WHOLE},
    {"budget", OF_MIX(budget), -1, 2 * VAST, -1},
    {"churn_max", OF_MIX(churn_max), 0, POLICY_MIX_WHOLE, POLICY_MIX_WHOLE},
    {"stop_price", OF_MIX(stop_price), 0, VAST, 0},
    {"cpu_ms", OF_MIX(cpu_ms), 1, 600000, 20000},
    {0},
};
static const struct number site_numbers[] = {
    {"demand", OF_SITE(demand), 0, POLICY_MIX_DEMAND_MAX, REQUIRED},
    {"warm", OF_SITE(warm), 0, POLICY_MIX_DEMAND_MAX, 0},
    {"most", OF_SITE(most), -1, VAST, -1},
    {"quota", OF_SITE(quota[POLICY_STEADY]), -1, VAST, -1},
    {"spot_quota", OF_SITE(quota[POLICY_SPOT]), -1, VAST, -1},
    {"room_price", OF_SITE(room_price), 0, VAST, 0},
    {0},
};
static const struct number offer_numbers[] = {
    {"units", OF_OFFER(units), 1, POLICY_MIX_UNITS_MAX, REQUIRED},
    {"vcpu", OF_OFFER(vcpu), 0, 1000000000, 0},
    {"price", OF_OFFER(price[POLICY_STEADY]), 0, POLICY_MIX_PRICE_MAX, 0},
    {"spot_price", OF_OFFER(price[POLICY_SPOT]), 0, POLICY_MIX_PRICE_MAX, 0},
    {"most", OF_OFFER(most[POLICY_STEADY]), -1, POLICY_MIX_COUNT_MAX, -1},
    {"spot_most", OF_OFFER(most[POLICY_SPOT]), -1, POLICY_MIX_COUNT_MAX, -1},
    {"owned", OF_OFFER(owned), 0, POLICY_MIX_COUNT_MAX, 0},
    {"owned_price", OF_OFFER(owned_price), 0, POLICY_MIX_PRICE_MAX, 0},
    {0},
};

static void write_numbers(struct gtm_json *object, const struct number *n, const void *base)
{
    for (; n->key; n++) {
        int64_t value;
        memcpy(&value, (const char *)base + n->offset, sizeof(value));
        if (value != n->absent)
            gtm_json_add_i64(object, n->key, value);
    }
}

static int read_numbers(const struct gtm_json *object, const struct number *n, void *base,
                        struct gtm_error *err)
{
    for (; n->key; n++) {
        const struct gtm_json *member = gtm_json_get(object, n->key);
        int64_t value = member ? gtm_json_as_i64(member, REQUIRED) : n->absent;
        if (value < n->min || value > n->max)
            return gtm_error_set(err, GTM_EPARSE, "'%s' wants a whole number from %lld to %lld",
                                 n->key, (long long)n->min, (long long)n->max);
        memcpy((char *)base + n->offset, &value, sizeof(value));
    }
    return GTM_OK;
}

/* ---- plans ---- */

static void add_site_plan(struct gtm_json *out, const struct policy_mix *mix, size_t r,
                          const struct policy_mix_counts *c, const struct policy_mix_sums *sums)
{
    const struct policy_mix_site *s = &mix->sites[r];
    gtm_json_add_str(out, "region", s->region);
    gtm_json_add_num(out, "demand", (double)s->demand / mix->scale);
    gtm_json_add_num(out, "units", (double)sums->units / mix->scale);
    gtm_json_add_num(out, "spot_share",
                     round(1000.0 * (double)sums->spot / fmax((double)sums->units, 1)) / 1000);
    gtm_json_add_num(out, "per_month",
                     policy_mix_per_month(sums->bought + sums->transfer + policy_mix_committed(s)));
    struct gtm_json *pools = gtm_json_add_array(out, "pools");
    for (size_t t = 0; t < s->count; t++) {
        int64_t steady = c->n[t][POLICY_STEADY], owned = s->offers[t].owned;
        if (steady + c->n[t][POLICY_SPOT] == 0)
            continue;
        struct gtm_json *pool = gtm_json_append_object(pools);
        gtm_json_add_str(pool, "type", s->offers[t].type);
        gtm_json_add_i64(pool, "reserved", steady < owned ? steady : owned);
        gtm_json_add_i64(pool, "on_demand", steady < owned ? 0 : steady - owned);
        gtm_json_add_i64(pool, "spot", c->n[t][POLICY_SPOT]);
    }
}

struct gtm_json *policy_mix_plan_json(const struct policy_mix *mix,
                                      const struct policy_mix_plan *plan)
{
    struct gtm_json *root = gtm_json_object();
    int64_t committed = 0, transfer = 0;
    gtm_json_add_num(root, "per_month", policy_mix_per_month(policy_mix_cost(mix, plan)));
    struct gtm_json *regions = gtm_json_add_array(root, "regions");
    for (size_t r = 0; r < mix->count; r++) {
        struct policy_mix_sums sums;
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        add_site_plan(gtm_json_append_object(regions), mix, r, &plan->at[r], &sums);
        committed += policy_mix_committed(&mix->sites[r]);
        transfer += sums.transfer;
    }
    gtm_json_add_num(root, "committed_per_month", policy_mix_per_month(committed));
    gtm_json_add_num(root, "transfer_per_month", policy_mix_per_month(transfer));
    return root;
}

static bool read_pool(const struct policy_mix_site *s, const struct gtm_json *pool,
                      struct policy_mix_counts *c)
{
    static const char *const keys[] = {"reserved", "on_demand", "spot"};
    int64_t n[3], all = 0;
    size_t t = 0;
    while (t < s->count && strcmp(s->offers[t].type, gtm_json_str(pool, "type", "")) != 0)
        t++;
    for (size_t i = 0; i < s->count; i++)
        all += c->n[i][POLICY_STEADY] + c->n[i][POLICY_SPOT];
    for (int k = 0; k < 3; k++) {
        const struct gtm_json *member = gtm_json_get(pool, keys[k]);
        n[k] = member ? gtm_json_as_i64(member, -1) : 0;
        if (t == s->count || n[k] < 0 || n[k] > POLICY_MIX_COUNT_MAX - all)
            return false;
        all += n[k];
    }
    c->n[t][POLICY_STEADY] += (int32_t)(n[0] + n[1]);
    c->n[t][POLICY_SPOT] += (int32_t)n[2];
    return true;
}

bool policy_mix_read_plan(const struct policy_mix *mix, const struct gtm_json *json,
                          struct policy_mix_plan *ret)
{
    const struct gtm_json *regions = gtm_json_get(json, "regions");
    bool whole = gtm_json_type(regions) == GTM_JSON_ARRAY;
    memset(ret, 0, sizeof(*ret));
    EACH_ITEM(at, regions) {
        size_t r = 0;
        while (r < mix->count && strcmp(mix->sites[r].region, gtm_json_str(at, "region", "")) != 0)
            r++;
        whole &= r < mix->count;
        const struct gtm_json *pool = gtm_json_first(gtm_json_get(at, "pools"));
        for (; pool && r < mix->count; pool = gtm_json_next(pool))
            whole &= read_pool(&mix->sites[r], pool, &ret->at[r]);
    }
    return whole;
}

/* ---- problems ---- */

char *policy_mix_write(const struct policy_mix *mix)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "format", FORMAT);
    write_numbers(root, mix_numbers, mix);
    struct gtm_json *regions = gtm_json_add_array(root, "regions");
    for (size_t r = 0; r < mix->count; r++) {
        const struct policy_mix_site *s = &mix->sites[r];
        struct gtm_json *site = gtm_json_append_object(regions);
        gtm_json_add_str(site, "region", s->region);
        write_numbers(site, site_numbers, s);
        struct gtm_json *offers = gtm_json_add_array(site, "offers");
        for (size_t t = 0; t < s->count; t++) {
            struct gtm_json *offer = gtm_json_append_object(offers);
            gtm_json_add_str(offer, "type", s->offers[t].type);
            write_numbers(offer, offer_numbers, &s->offers[t]);
        }
    }
    gtm_json_add(root, "from", policy_mix_plan_json(mix, &mix->from));
    return gtm_json_take(root);
}

/* Of an element of a list: a name that none before it has. */
static int read_name(const struct gtm_json *list, const struct gtm_json *at, const char *key,
                     char out[GTM_NAME_MAX + 1], struct gtm_error *err)
{
    const char *name = gtm_json_str(at, key, "");
    bool good = name[0] && strlen(name) <= GTM_NAME_MAX;
    for (const struct gtm_json *e = gtm_json_first(list); good && e != at; e = gtm_json_next(e))
        good = !gtm_json_is(e, key, name);
    if (!good)
        return gtm_error_set(err, GTM_EPARSE, "each '%s' wants a name of its own", key);
    snprintf(out, GTM_NAME_MAX + 1, "%s", name);
    return GTM_OK;
}

static int read_list(const struct gtm_json *object, const char *key, size_t most,
                     const struct gtm_json **ret, struct gtm_error *err)
{
    *ret = gtm_json_get(object, key);
    size_t count = gtm_json_type(*ret) == GTM_JSON_ARRAY ? gtm_json_count(*ret) : 0;
    if (count == 0 || count > most)
        return gtm_error_set(err, GTM_EPARSE, "'%s' wants a list of 1 to %zu", key, most);
    return GTM_OK;
}

static int read_site(const struct gtm_json *json, struct policy_mix_site *s, struct gtm_error *err)
{
    const struct gtm_json *offers = NULL;
    int64_t owned = 0;
    int rc = read_numbers(json, site_numbers, s, err);
    if (rc == GTM_OK)
        rc = read_list(json, "offers", POLICY_MIX_OFFERS_MAX, &offers, err);
    for (const struct gtm_json *at = gtm_json_first(offers); at && !rc; at = gtm_json_next(at)) {
        struct policy_offer *o = &s->offers[s->count++];
        rc = read_name(offers, at, "type", o->type, err);
        if (rc == GTM_OK)
            rc = read_numbers(at, offer_numbers, o, err);
        owned += o->owned;
    }
    if (rc == GTM_OK && owned > POLICY_MIX_COUNT_MAX)
        rc = gtm_error_set(err, GTM_EPARSE, "more than %d are owned", POLICY_MIX_COUNT_MAX);
    if (rc != GTM_OK)
        gtm_error_wrap(err, "region %s", s->region);
    return rc;
}

static struct gtm_json *parse_document(const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_json *root = NULL;
    if (len > POLICY_MIX_BYTES_MAX)
        gtm_error_set(err, GTM_EPARSE, "more than %u octets", POLICY_MIX_BYTES_MAX);
    else
        root = gtm_json_parse(text, len, err);
    if (!root || gtm_json_i64(root, "format", 0) == FORMAT)
        return root;
    gtm_error_set(err, GTM_EPARSE, "'format' is not %d: are gtm-solve and gtmd of one version?",
                  FORMAT);
    gtm_json_free(root);
    return NULL;
}

int policy_mix_read(const char *text, size_t len, struct policy_mix *ret, struct gtm_error *err)
{
    struct gtm_json *root = parse_document(text, len, err);
    const struct gtm_json *regions = NULL, *from = gtm_json_get(root, "from");
    memset(ret, 0, sizeof(*ret));
    ret->scale = 1;
    int rc = root ? read_numbers(root, mix_numbers, ret, err) : GTM_EPARSE;
    if (rc == GTM_OK)
        rc = read_list(root, "regions", POLICY_MIX_SITES_MAX, &regions, err);
    for (const struct gtm_json *at = gtm_json_first(regions); at && !rc; at = gtm_json_next(at)) {
        struct policy_mix_site *s = &ret->sites[ret->count++];
        rc = read_name(regions, at, "region", s->region, err);
        if (rc == GTM_OK)
            rc = read_site(at, s, err);
    }
    if (rc == GTM_OK && from && !policy_mix_read_plan(ret, from, &ret->from))
        rc = gtm_error_set(err, GTM_EPARSE, "'from' is no plan of these regions and types");
    gtm_json_free(root);
    return rc;
}

/* ---- answers ---- */

char *policy_mix_write_answer(const struct policy_mix *mix, const struct policy_mix_answer *answer)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "format", FORMAT);
    gtm_json_add_i64(root, "cpu_ms", answer->cpu_ms);
    if (answer->found) {
        gtm_json_add(root, "plan", policy_mix_plan_json(mix, &answer->plan));
        gtm_json_add_i64(root, "aim", policy_mix_score(mix, &answer->plan));
        gtm_json_add_i64(root, "bound", answer->bound);
        return gtm_json_take(root);
    }
    gtm_json_add_null(root, "plan");
    gtm_json_add_bool(root, "proven", answer->proven);
    struct gtm_json *relaxed = gtm_json_add_array(root, "ways");
    for (size_t i = 0; i < answer->relaxed_count; i++)
        gtm_json_append(relaxed, policy_mix_plan_json(mix, &answer->relaxed[i]));
    return gtm_json_take(root);
}

static int read_answer_text(const struct policy_mix *mix, const char *text, size_t len,
                            struct policy_mix_answer *ret, struct gtm_error *err)
{
    struct gtm_json *root = parse_document(text, len, err);
    const struct gtm_json *plan = gtm_json_get(root, "plan");
    const struct gtm_json *relaxed = gtm_json_first(gtm_json_get(root, "ways"));
    memset(ret, 0, sizeof(*ret));
    if (!root)
        return GTM_EPARSE;
    ret->found = gtm_json_type(plan) != GTM_JSON_NULL;
    ret->proven = gtm_json_bool(root, "proven", false);
    ret->bound = gtm_json_i64(root, "bound", -1);
    ret->cpu_ms = gtm_json_i64(root, "cpu_ms", 0);
    bool whole = plan && (!ret->found || policy_mix_read_plan(mix, plan, &ret->plan));
    for (; relaxed && whole && ret->relaxed_count < POLICY_MIX_RELAXED_MAX;
         relaxed = gtm_json_next(relaxed))
        whole = policy_mix_read_plan(mix, relaxed, &ret->relaxed[ret->relaxed_count++]);
    gtm_json_free(root);
    return whole ? GTM_OK : gtm_error_set(err, GTM_EPARSE, "no plan of these regions and types");
}

/* greedy: a plan that holds, or NULL. */
static void check_answer(const struct policy_mix *mix, const struct policy_mix_answer *answer,
                         const struct policy_mix_plan *greedy, struct gtm_buf *error)
{
    struct gtm_buf text = {0};
    if (!answer->found && greedy)
        gtm_buf_adds(error, "it finds no plan, but there is one");
    else if (answer->found && policy_mix_check(mix, &answer->plan, &text) != 0)
        gtm_buf_addf(error, "its plan breaks a rule: %s", text.data ? text.data : "");
    else if (greedy && policy_mix_score(mix, &answer->plan) > policy_mix_score(mix, greedy))
        gtm_buf_adds(error, "its plan is dearer than the greedy one");
    else if (answer->found && answer->bound > policy_mix_score(mix, &answer->plan))
        gtm_buf_adds(error, "its bound is above its own plan");
    for (size_t i = 0; i < answer->relaxed_count && error->len == 0; i++) {
        unsigned broken = policy_mix_check(mix, &answer->relaxed[i], NULL);
        if (broken == 0 || broken >> POLICY_MIX_FORM & 1)
            gtm_buf_adds(error, "one of its suggested changes is invalid");
    }
    gtm_buf_fini(&text);
}

bool policy_mix_verify_answer(const struct policy_mix *mix, const char *text, size_t len,
                              struct policy_mix_answer *ret, char error[POLICY_MIX_TEXT])
{
    struct policy_mix_plan greedy;
    struct gtm_error err = {0};
    struct gtm_buf why = {0};
    bool made = policy_mix_greedy(mix, &greedy);
    bool holds = made && policy_mix_check(mix, &greedy, NULL) == 0;
    if (text && read_answer_text(mix, text, len, ret, &err) != GTM_OK)
        gtm_buf_addf(&why, "its answer cannot be read: %s", err.text);
    else if (text)
        check_answer(mix, ret, holds ? &greedy : NULL, &why);
    bool good = text && why.len == 0 && !why.failed;
    snprintf(error, POLICY_MIX_TEXT, "%s%s", why.len ? "gtm-solve's answer was rejected: " : "",
             why.len ? why.data : "");
    gtm_buf_fini(&why);
    if (good)
        return true;
    memset(ret, 0, sizeof(*ret));
    ret->found = holds;
    ret->bound = -1;
    ret->plan = ret->relaxed[0] = greedy;
    ret->relaxed_count = made && !holds;
    return false;
}
