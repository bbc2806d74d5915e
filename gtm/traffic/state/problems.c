/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong with where users are sent: pools, regions, and orders about them. Every node sees
 * it alike. See state.h.
 */
#include "gtm/traffic/state/state.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/policy.h"

#include <stdio.h>
#include <string.h>

/* An order without an end is a note while somebody may still be at it; later it may have been
 * forgotten. */
#define WIDE_ORDER_OLD_MS   (4 * INT64_C(3600000))  /* a region, a pool, everything */
#define SINGLE_ORDER_OLD_MS (24 * INT64_C(3600000)) /* an endpoint, a node */
#define UNKNOWN_MS          INT64_C(60000) /* and two rounds of the checks: then no word is odd */

#define FIRST_CHOICE_MS INT64_C(10000) /* for the first checks of a pool that needs a primary */
#define SWITCHOVER_MS   INT64_C(3000)  /* the checks of two servers do not change at one moment */

/* "a, b, c and 12 more": appends while there is room. */
struct names {
    char text[400];
    size_t len, count, left_out;
};

static void add_name(struct names *names, const char *name)
{
    size_t need = strlen(name) + 2;
    names->count++;
    if (names->left_out || names->len + need + 24 > sizeof(names->text)) {
        names->left_out++;
        return;
    }
    names->len += (size_t)snprintf(names->text + names->len, sizeof(names->text) - names->len,
                                   "%s%s", names->len ? ", " : "", name);
}

static const char *names_end(struct names *names)
{
    if (names->left_out)
        snprintf(names->text + names->len, sizeof(names->text) - names->len, " and %zu more",
                 names->left_out);
    return names->text;
}

/* The policies that use each pool directly, as lists: index + 1. All pools may be down at once. */
struct users {
    uint32_t *first; /* by pool */
    uint32_t *next;  /* by policy */
};

static struct users users_new(const struct gtm_intent *intent)
{
    struct users users = {gtm_calloc(intent->pools_count + 1, sizeof(*users.first)),
                          gtm_calloc(intent->policies_count + 1, sizeof(*users.next))};
    for (size_t i = intent->policies_count; users.first && users.next && i-- > 0;) {
        const struct gtm_policy *policy = &intent->policies[i];
        if (!policy->has_pool)
            continue;
        users.next[i] = users.first[policy->pool];
        users.first[policy->pool] = (uint32_t)i + 1;
    }
    return users;
}

static void users_fini(struct users *users)
{
    gtm_free(users->first);
    gtm_free(users->next);
}

/* How policies that use the pool directly answer while nothing of it serves. */
static void all_down_words(const struct gtm_intent *intent, const struct users *users, size_t pool,
                           char *out, size_t out_bytes)
{
    size_t n = 0;
    out[0] = 0;
    if (!users->first || !users->next)
        return;
    for (uint32_t i = users->first[pool]; i && n < out_bytes; i = users->next[i - 1]) {
        const struct gtm_policy *policy = &intent->policies[i - 1];
        n += (size_t)snprintf(out + n, out_bytes - n, "%s%s: %s", n ? ", " : "", policy->name,
                              gtm_all_down_words[policy->all_down]);
    }
}

static void check_panic(struct gtm_problem_list *c, const struct gtm_facts *facts, size_t p)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    unsigned doubts = facts->doubts[p * 2] | facts->doubts[p * 2 + 1];
    if ((!facts->panic[p * 2] && !facts->panic[p * 2 + 1]) || doubts == POLICY_DOUBT_BELIEVED)
        return; /* believed everywhere: it is down, and so it is told */
    char subject[GTM_NAME_MAX + 8], held[512] = "";
    size_t n = 0, count = 0;
    int64_t since_ms = 0;
    snprintf(subject, sizeof(subject), "pool/%s", pool->name);
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        size_t at = (facts->base[p] + e) * 2;
        if (!facts->panic_held[at] && !facts->panic_held[at + 1])
            continue;
        int64_t since = facts->since_ms[facts->panic_held[at] ? at : at + 1];
        since_ms = !since_ms || since < since_ms ? since : since_ms;
        count++;
        if (n + GTM_NAME_MAX + 16 < sizeof(held))
            n += (size_t)snprintf(held + n, sizeof(held) - n, "%s%s", n ? ", " : "",
                                  pool->endpoints[e].name);
    }
    if (count == 0) /* they stay because they are needed, and RegionImpaired tells of them */
        return;
    gtm_problem_add(
        c,
        &(struct gtm_problem){
            GTM_PROBLEM_CRITICAL, "PanicHeld", subject,
            "a wrong check or a bad release is more likely than so many broken servers; if they "
            "are broken, run gtmctl endpoint down POOL/ENDPOINT, or set panic: 0 for the pool",
            since_ms},
        "%zu of %zu endpoints began to give wrong responses at once, and still get users%s: %s",
        count, pool->endpoints_count,
        doubts & POLICY_DOUBT_BELIEVED ? " where an answer has no healthy ones" : "", held);
}

/* ". Users of east, west go elsewhere": of the pool's regions those in which nothing serves, though
 * something does in others. marks: room for one of each region. */
static const char *elsewhere(const struct gtm_facts *facts, size_t p, uint8_t *marks, char out[480])
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    enum { NOTHING = 0, SERVES, TOLD };
    struct names names = {.len = 0};
    bool any = false;
    out[0] = 0;
    for (size_t e = 0; marks && e < pool->endpoints_count; e++)
        marks[pool->endpoints[e].region] = NOTHING;
    for (size_t e = 0; marks && e < pool->endpoints_count; e++)
        if (gtm_facts_endpoint_serves(facts, p, e)) {
            marks[pool->endpoints[e].region] = SERVES;
            any = true;
        }
    for (size_t e = 0; any && e < pool->endpoints_count; e++) {
        unsigned region = pool->endpoints[e].region;
        if (marks[region] != NOTHING)
            continue;
        marks[region] = TOLD;
        add_name(&names, facts->intent->regions[region].name);
    }
    if (names.count)
        snprintf(out, 480, "; region%s %s get%s no users of this pool, others serve them",
                 names.count > 1 ? "s" : "", names_end(&names), names.count > 1 ? "" : "s");
    return out;
}

/* Returns whether the pool still waits for the checks that choose its first primary. */
static bool check_primaries(struct gtm_problem_list *c, const struct gtm_facts *facts, size_t p)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    struct names names = {.len = 0};
    const char *answered = NULL;
    char subject[GTM_NAME_MAX + 8];
    int64_t since_ms = 0;
    bool chosen = false;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        int64_t changed_ms = facts->since_ms[(facts->base[p] + e) * 2 + !pool->endpoints[e].has_v4];
        chosen |= gtm_states_flagged(facts->states, p, e, GTM_FLAG_CHOSEN);
        if (gtm_facts_endpoint_serves(facts, p, e))
            answered = pool->endpoints[e].name;
        if (gtm_facts_claim(facts, p, e) != GTM_HEALTH_UP || c->now_ms < changed_ms + SWITCHOVER_MS)
            continue;
        add_name(&names, pool->endpoints[e].name);
        since_ms = changed_ms > since_ms ? changed_ms : since_ms;
    }
    snprintf(subject, sizeof(subject), "pool/%s", pool->name);
    if (names.count > 1)
        gtm_problem_add(
            c,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "TwoPrimaries", subject,
                                  "stop or demote the wrong server; to choose the "
                                  "right one, run gtmctl endpoint up POOL/ENDPOINT; if all lead to "
                                  "one server, give the monitor role: writable",
                                  since_ms},
            "%zu endpoints report that they are the primary (%s); gtm answers with %s", names.count,
            names_end(&names), answered ? answered : "none of them");
    return !chosen && c->now_ms < facts->pools[p].since_ms + FIRST_CHOICE_MS;
}

static void check_pool(struct gtm_problem_list *c, const struct gtm_facts *facts,
                       const struct users *users, uint8_t *marks, size_t p)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    enum gtm_health health = facts->pools[p].health;
    char subject[GTM_NAME_MAX + 8];
    snprintf(subject, sizeof(subject), "pool/%s", pool->name);
    if (gtm_pool_needs_role(facts->intent, p, GTM_MONITOR_PRIMARY) && check_primaries(c, facts, p))
        return;
    if (health == GTM_HEALTH_DOWN) {
        char policies[512] = "";
        if (gtm_problems_room(c, GTM_PROBLEM_CRITICAL))
            all_down_words(facts->intent, users, p, policies, sizeof(policies));
        gtm_problem_add(
            c,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "PoolDown", subject,
                                  "gtmctl health list --pool POOL shows the result of every check",
                                  facts->pools[p].since_ms},
            "none of %zu endpoints may get users; %s%s%s", pool->endpoints_count,
            policies[0] ? "its policies now answer according to all_down ("
                        : "its users go to other pools",
            policies, policies[0] ? ")" : "");
        return;
    }
    if (health != GTM_HEALTH_DEGRADED)
        return;
    struct names down = {.len = 0};
    char one[GTM_NAME_MAX + 16], away[480];
    bool listed = gtm_problems_room(c, GTM_PROBLEM_WARNING);
    for (size_t e = 0; listed && e < pool->endpoints_count; e++) {
        enum gtm_health word = gtm_facts_endpoint_health(facts, p, e);
        if ((word != GTM_HEALTH_DOWN && word != GTM_HEALTH_DEGRADED) ||
            gtm_states_flagged(facts->states, p, e, GTM_FLAG_OTHER_ROLE))
            continue;
        snprintf(one, sizeof(one), "%s %s", pool->endpoints[e].name, gtm_health_word(word));
        add_name(&down, one);
    }
    gtm_problem_add(
        c,
        &(struct gtm_problem){GTM_PROBLEM_WARNING, "PoolDegraded", subject,
                              "gtmctl health list --pool POOL shows the result of every check",
                              facts->pools[p].since_ms},
        "%zu of %zu endpoints are unhealthy: %s%s", down.count, pool->endpoints_count,
        names_end(&down), listed ? elsewhere(facts, p, marks, away) : "");
}

/* --- endpoints that are well and get no users --- */

/* What an endpoint that has recovered waits for before it gets users again. */
enum wait { WAIT_NONE = 0, WAIT_HOLD, WAIT_PENALTY, WAIT_OPERATOR };

static enum wait waits(const struct gtm_facts *facts, size_t p, size_t e, size_t *ret_at)
{
    static const enum wait of[POLICY_RECOVERY_STATES] = {
        [POLICY_RECOVERY_HELD] = WAIT_HOLD,
        [POLICY_RECOVERY_PENALISED] = WAIT_PENALTY,
        [POLICY_RECOVERY_WAITING] = WAIT_OPERATOR,
    };
    enum wait worst = WAIT_NONE;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        size_t at = (facts->base[p] + e) * 2 + f;
        if (of[facts->recovery[at].state] <= worst || /* as a rule: this is asked of everybody */
            !gtm_endpoint_has(&facts->intent->pools[p].endpoints[e], f) ||
            gtm_states_effective(facts->states, p, e, f).admin != GTM_ADMIN_AUTO)
            continue;
        worst = of[facts->recovery[at].state];
        *ret_at = at;
    }
    return worst;
}

static void add_one_held(struct gtm_problem_list *c, const struct gtm_state_age *age, size_t p,
                         size_t e, const struct gtm_problem *like, const char *away)
{
    const struct gtm_facts *facts = gtm_state_facts(age->state);
    const struct gtm_pool *pool = &facts->intent->pools[p];
    struct gtm_problem problem = *like;
    char subject[2 * GTM_NAME_MAX + 16], hint[2 * GTM_NAME_MAX + 64], why[GTM_SHARE_TEXT_BYTES];
    size_t at = 0;
    (void)waits(facts, p, e, &at);
    snprintf(subject, sizeof(subject), "endpoint/%s/%s", pool->name, pool->endpoints[e].name);
    snprintf(hint, sizeof(hint), "gtmctl endpoint resume %s/%s ends the wait", pool->name,
             pool->endpoints[e].name);
    problem.subject = subject;
    problem.hint = hint;
    gtm_facts_share_text(facts, p, e, (enum gtm_family)(at % 2), age->clock, why);
    gtm_problem_add(c, &problem, "%s/%s is healthy, but gets no users: %s%s", pool->name,
                    pool->endpoints[e].name, why, away);
}

/* One that only waits for failback.hold to pass is as it should be, unless its region has nothing
 * else. */
static void check_held(struct gtm_problem_list *c, const struct gtm_state_age *age, uint8_t *marks,
                       size_t p)
{
    const struct gtm_facts *facts = gtm_state_facts(age->state);
    const struct gtm_pool *pool = &facts->intent->pools[p];
    struct names names = {.len = 0};
    size_t first = 0, at = 0, n[WAIT_OPERATOR + 1] = {0};
    int64_t since_ms = 0;
    char away[480], subject[GTM_NAME_MAX + 8];
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        enum wait wait = waits(facts, p, e, &at);
        if (wait == WAIT_NONE || gtm_states_flagged(facts->states, p, e, GTM_FLAG_EXCLUDED))
            continue;
        first = names.count ? first : e;
        n[wait]++;
        add_name(&names, pool->endpoints[e].name);
        since_ms = !since_ms || facts->since_ms[at] < since_ms ? facts->since_ms[at] : since_ms;
    }
    if (!names.count)
        return;
    elsewhere(facts, p, marks, away);
    snprintf(subject, sizeof(subject), "pool/%s", pool->name);
    const struct gtm_problem problem = {
        away[0] || n[WAIT_PENALTY] || n[WAIT_OPERATOR] ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
        "EndpointHeld", subject,
        "gtmctl endpoint list says what each waits for; gtmctl endpoint resume POOL/ENDPOINT ends "
        "a wait",
        since_ms};
    if (names.count == 1)
        add_one_held(c, age, p, first, &problem, away);
    else
        gtm_problem_add(c, &problem,
                        "%zu endpoints are healthy, but get no users yet (%zu for failback.hold, "
                        "%zu because of flapping, %zu until somebody resumes them): %s%s",
                        names.count, n[WAIT_HOLD], n[WAIT_PENALTY], n[WAIT_OPERATOR],
                        names_end(&names), away);
}

/* Spillover is as it was configured, until most of a region's users are elsewhere. */
static void check_full(struct gtm_problem_list *c, const struct gtm_facts *facts, size_t p)
{
    struct names names = {.len = 0};
    unsigned most = 0;
    char subject[GTM_NAME_MAX + 8], one[GTM_NAME_MAX + 16];
    if (gtm_states_sheds(facts->states, p) == 0)
        return;
    for (size_t r = 0; r < facts->intent->regions_count; r++) {
        unsigned shed = gtm_states_shed(facts->states, p, r);
        if (shed <= gtm_facts_practised_shed(facts, p, r) ||
            (!facts->shifted[r] && shed <= 2 * gtm_facts_least_shed(facts, p, r)))
            continue;
        most = shed > most ? shed : most;
        snprintf(one, sizeof(one), "%s %u %%", facts->intent->regions[r].name,
                 shed * 100 / GTM_SHARE_FULL);
        add_name(&names, one);
    }
    snprintf(subject, sizeof(subject), "pool/%s", facts->intent->pools[p].name);
    if (names.count)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                most * 2 >= GTM_SHARE_FULL && !facts->practised.region ? GTM_PROBLEM_WARNING
                                                                       : GTM_PROBLEM_NOTE,
                "RegionFull", subject,
                "add endpoints there; gtmctl pool show POOL says how full they are", 0},
            "full regions send a part of their users to the next one: %s", names_end(&names));
}

/* --- checks that say nothing --- */

static int64_t patience_ms(const struct gtm_intent *intent, const struct gtm_pool *pool)
{
    int64_t longest = 0;
    for (size_t m = 0; m < pool->monitors_count; m++) {
        const struct gtm_monitor *monitor = &intent->monitors[pool->monitors[m]];
        int64_t one = (int64_t)monitor->interval_ms + monitor->timeout_ms;
        longest = one > longest ? one : longest;
    }
    return UNKNOWN_MS + 2 * longest;
}

/* An endpoint of which no check has said anything yet serves: it may be dead. */
static void check_unknown(struct gtm_problem_list *c, const struct gtm_state_age *age, size_t p)
{
    const struct gtm_facts *facts = gtm_state_facts(age->state);
    const struct gtm_pool *pool = &facts->intent->pools[p];
    int64_t since_ms =
        age->intent_loaded_ms > age->started_ms ? age->intent_loaded_ms : age->started_ms;
    struct names names = {.len = 0};
    char subject[GTM_NAME_MAX + 8];
    if (!pool->monitors_count || c->now_ms < since_ms + patience_ms(facts->intent, pool))
        return;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *endpoint = &pool->endpoints[e];
        const bool *held = &facts->panic_held[(facts->base[p] + e) * 2]; /* it has results */
        if ((endpoint->has_v4 || endpoint->has_v6) && !held[0] && !held[1] &&
            gtm_facts_endpoint_health(facts, p, e) == GTM_HEALTH_UNKNOWN &&
            gtm_facts_endpoint_serves(facts, p, e))
            add_name(&names, endpoint->name);
    }
    snprintf(subject, sizeof(subject), "pool/%s", pool->name);
    if (names.count)
        gtm_problem_add(
            c,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "HealthUnknown", subject,
                                  "gtmctl health list --pool POOL shows what each check waits for; "
                                  "a check of kind push waits for the first heartbeat",
                                  since_ms},
            "%zu of %zu endpoints get users, although no health check has a result for them yet: "
            "%s",
            names.count, pool->endpoints_count, names_end(&names));
}

/* As somebody wrote it: one note for all. */
static void check_unwatched(struct gtm_problem_list *c, const struct gtm_state_age *age)
{
    const struct gtm_intent *intent = gtm_state_facts(age->state)->intent;
    struct names names = {.len = 0};
    for (size_t p = 0; p < intent->pools_count; p++)
        if (!intent->pools[p].monitors_count && intent->pools[p].endpoints_count)
            add_name(&names, intent->pools[p].name);
    if (names.count)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_NOTE, "PoolNotChecked", "pools",
                "add monitors to the pools, so that a dead server leaves the answers automatically",
                age->intent_loaded_ms},
            "%zu pool%s without any check: %s", names.count, names.count > 1 ? "s are" : " is",
            names_end(&names));
}

/* --- regions and orders --- */

/* Endpoints of each region, in one walk: all regions may be down at once. NULL: out of memory. */
static size_t *region_sizes(const struct gtm_intent *intent)
{
    size_t *sizes = gtm_calloc(intent->regions_count + 1, sizeof(*sizes));
    for (size_t p = 0; sizes && p < intent->pools_count; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            sizes[intent->pools[p].endpoints[e].region]++;
    return sizes;
}

static void check_regions(struct gtm_problem_list *c, const struct gtm_facts *facts)
{
    const struct gtm_intent *intent = facts->intent;
    size_t *sizes = NULL;
    for (size_t r = 0; r < intent->regions_count; r++) {
        if (facts->regions[r].health != GTM_HEALTH_DOWN)
            continue;
        char subject[GTM_NAME_MAX + 8];
        snprintf(subject, sizeof(subject), "region/%s", intent->regions[r].name);
        sizes = sizes ? sizes : region_sizes(intent);
        size_t serving = 0,
               total = sizes ? sizes[r] : gtm_facts_region_endpoints(facts, r, &serving);
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "RegionDown", subject,
                "check the region itself: its power, its network and the last deployment",
                facts->regions[r].since_ms},
            "all endpoints that are checked in the region are down (%zu in all)", total);
    }
    gtm_free(sizes);
}

/* Has nobody said until when, and is it long ago? */
static bool is_forgotten(const char *key, const struct gtm_order *override, int64_t now_ms)
{
    bool single = !strncmp(key, "endpoint/", 9) || !strncmp(key, "node/", 5);
    return !override->until_ms && override->kind != GTM_ORDER_SWITCH &&
           now_ms - override->since_ms > (single ? SINGLE_ORDER_OLD_MS : WIDE_ORDER_OLD_MS);
}

static void note_drill(struct gtm_problem_list *c, const char *key, const struct gtm_order *order)
{
    const struct gtm_problem problem = {GTM_PROBLEM_NOTE, "DrillOrder", key,
                                        "it ends by itself; gtmctl drill abort ends it now",
                                        order->since_ms};
    const char *region = strchr(key, '/') + 1;
    if (order->shift.count == 0)
        gtm_problem_add(c, &problem, "%s simulates the loss of %s; nothing is broken", order->owner,
                        region);
    else if (order->shift.done == 0)
        gtm_problem_add(
            c, &problem,
            "%s simulates errors in %s, and %d %% of its users have moved; nothing is broken",
            order->owner, region, order->shift.steps[0]);
    else
        gtm_problem_add(c, &problem, "%s has moved %u %% of the users of %s away, for practice",
                        order->owner, policy_shift_now(&order->shift) / 10, region);
}

static void check_overrides(struct gtm_problem_list *c, const struct gtm_facts *facts,
                            int64_t now_ms)
{
    size_t it = 0;
    const char *key;
    void *value;
    while (gtm_map_next(facts->orders.map, &it, &key, &value)) {
        const struct gtm_order *override = value;
        if (override->kind == GTM_ORDER_DRILL) {
            note_drill(c, key, override);
            continue;
        }
        if (override->laid && !override->rules[0])
            continue; /* gtm/operations/emergency tells of it */
        char until[GTM_TIME_TEXT_BYTES + 8] = "without an expiry", time[GTM_TIME_TEXT_BYTES];
        if (override->until_ms)
            snprintf(until, sizeof(until), "until %s", gtm_time_format(override->until_ms, time));
        char word[GTM_ORDER_WORD_BYTES];
        const struct policy_shift *shift = &override->shift;
        bool held = override->kind == GTM_ORDER_SHIFT && shift->held;
        bool old = is_forgotten(key, override, now_ms);
        gtm_order_word(override, word);
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                held || old || override->rules[0] ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                held                                ? "ShiftHeld"
                : override->kind == GTM_ORDER_PAUSE ? "AutomationPaused"
                : override->rules[0]                ? "RuleOverridden"
                                                    : "OverrideActive",
                key,
                held  ? "gtmctl traffic resume SHIFT, or gtmctl traffic undo SHIFT"
                : old ? "if it is no longer needed, remove it with gtmctl override clear OVERRIDE; "
                        "or set it again with --for, so that it expires"
                      : "remove it when it is no longer needed: gtmctl override clear OVERRIDE",
                override->since_ms},
            "%s by %s, %s%s%s%s%s%s%s", word, override->owner, until,
            override->reason[0] ? ": " : "", override->reason,
            override->rules[0] ? "; it may break " : "", override->rules, held ? "; held: " : "",
            held ? override->shift_why : "");
    }
}

void gtm_state_problems(const struct gtm_state_age *age, struct gtm_problem_list *list)
{
    const struct gtm_facts *facts = gtm_state_facts(age->state);
    struct users users = users_new(facts->intent);
    uint8_t *marks = gtm_calloc(facts->intent->regions_count + 1, sizeof(*marks));
    check_regions(list, facts);
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        check_panic(list, facts, p);
        check_pool(list, facts, &users, marks, p);
        check_held(list, age, marks, p);
        check_full(list, facts, p);
        gtm_state__impaired_problems(list, age->state, p);
        check_unknown(list, age, p);
    }
    check_unwatched(list, age);
    gtm_free(marks);
    users_fini(&users);
    check_overrides(list, facts, list->now_ms);
}
