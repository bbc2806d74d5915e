/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl rule test --file: the safety rules of a file, without gtmd. Everything is well and nobody
 * has ordered anything, but for the pairs of words before the last one, which is judged.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "policies/operations/rules.h"

#include <string.h>

/* What a pair of words names; -1: all of them. */
struct subject {
    int region, pool, endpoint;
    const char *switch_name, *group;
    bool store;
};

struct world {
    const struct gtm_intent *intent;
    struct gtm_states *states;
    const char *on[CTL_ARGS_MAX];
    size_t on_count;
};

static bool find(const struct gtm_intent *intent, const char *key, struct subject *ret)
{
    const char *slash = strchr(key, '/'), *rest = slash ? slash + 1 : "", *endpoint = NULL;
    char pool[CTL_NAME_BYTES];
    bool found = false;
    *ret = (struct subject){.region = -1, .pool = -1, .endpoint = -1};
    if (strncmp(key, "region/", 7) == 0) {
        ret->region = gtm_intent_region(intent, rest);
        found = ret->region >= 0;
    } else if (strncmp(key, "pool/", 5) == 0) {
        ret->pool = gtm_intent_pool(intent, rest);
        found = ret->pool >= 0;
    } else if (strncmp(key, "group/", 6) == 0) {
        ret->group = rest;
        found = gtm_intent_group(intent, rest) >= 0;
    } else if (strcmp(key, "store/etcd") == 0) {
        found = ret->store = true;
    } else if (strncmp(key, "switch/", 7) == 0) {
        ret->switch_name = rest;
        found = policy_rules_have_switch(intent, rest, false);
    } else if (strncmp(key, "endpoint/", 9) == 0 && (endpoint = ctl_split(rest, pool)) != NULL) {
        ret->pool = gtm_intent_pool(intent, pool);
        ret->endpoint = ret->pool < 0 ? -1 : gtm_pool_endpoint(&intent->pools[ret->pool], endpoint);
        found = ret->endpoint >= 0;
    }
    if (!found)
        ctl_error("the file has no '%s': name region/REGION, pool/POOL, endpoint/POOL/ENDPOINT, "
                  "switch/SWITCH or group/GROUP",
                  key);
    return found;
}

static void set_health(struct world *w, const struct subject *s, enum gtm_health health)
{
    for (size_t p = 0; p < w->intent->pools_count; p++)
        for (size_t e = 0; e < w->intent->pools[p].endpoints_count; e++)
            if ((s->pool < 0 || s->pool == (int)p) && (s->endpoint < 0 || s->endpoint == (int)e) &&
                (s->region < 0 || s->region == (int)w->intent->pools[p].endpoints[e].region))
                for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
                    gtm_states_set_health(w->states, p, e, (enum gtm_family)f, health, NULL);
}

static void set_switch(struct world *w, const char *name, bool on)
{
    size_t kept = 0;
    for (size_t i = 0; i < w->on_count; i++)
        if (strcmp(w->on[i], name) != 0)
            w->on[kept++] = w->on[i];
    w->on_count = kept;
    if (on)
        w->on[w->on_count++] = name;
}

/* These count only for a move: judge_move reads them again. */
static bool is_past_of_move(const struct subject *s, const char *word, bool given)
{
    if (given && (s->store ? strcmp(word, "degraded") == 0
                           : strcmp(word, "moving") == 0 || strcmp(word, "failed-over") == 0))
        return true;
    ctl_error("'%s' is not valid here: before the last pair, store/etcd may be degraded, and a "
              "database cluster may be moving or failed-over",
              word);
    return false;
}

static bool put(struct world *w, const struct subject *s, const char *word, bool given)
{
    int admin = gtm_admin_parse(word);
    if (s->group || s->store)
        return is_past_of_move(s, word, given);
    if (s->switch_name && (strcmp(word, "on") == 0 || strcmp(word, "off") == 0))
        set_switch(w, s->switch_name, strcmp(word, "on") == 0);
    else if (!s->switch_name && given && strcmp(word, "failed") == 0)
        set_health(w, s, GTM_HEALTH_DOWN);
    else if (s->switch_name || admin < 0) {
        ctl_error("'%s' is not one of %s", word,
                  s->switch_name ? "on and off"
                  : given
                      ? "auto, up, down, drain and failed"
                      : "auto, up, down and drain; the last pair is the override that is tested");
        return false;
    } else if (s->region >= 0)
        gtm_states_set_region_admin(w->states, (size_t)s->region, (enum gtm_admin)admin, NULL);
    else if (s->endpoint < 0)
        gtm_states_set_pool_admin(w->states, (size_t)s->pool, (enum gtm_admin)admin, NULL);
    else
        gtm_states_set_admin(w->states, (size_t)s->pool, (size_t)s->endpoint, (enum gtm_admin)admin,
                             NULL);
    return true;
}

static bool is_down(const struct world *w, int region)
{
    bool any = false;
    for (size_t p = 0; p < w->intent->pools_count; p++) {
        for (size_t e = 0; e < w->intent->pools[p].endpoints_count; e++) {
            if ((int)w->intent->pools[p].endpoints[e].region != region)
                continue;
            if (gtm_states_get(w->states, p, e, GTM_FAMILY_V4).health != GTM_HEALTH_DOWN)
                return false;
            any = true;
        }
    }
    return any;
}

static int show(const struct ctl *ctl, const struct policy_ruling *rulings, size_t count)
{
    struct gtm_json *root = ctl_envelope("RuleTest", NULL),
                    *item = gtm_json_add_object(root, "item");
    struct gtm_json *rules = gtm_json_add_array(item, "rules");
    struct gtm_json *blocked = gtm_json_add_array(item, "blocked_by");
    gtm_json_add_str(item, "key", ctl->argv[ctl->argc - 2]);
    for (size_t i = 0; i < count; i++) {
        struct gtm_json *one = gtm_json_append_object(rules);
        gtm_json_add_str(one, "name", rulings[i].rule->name);
        gtm_json_add_str(one, "kind", gtm_rule_kind_words[rulings[i].rule->kind]);
        gtm_json_add_str(one, "state", policy_rule_word(rulings[i].word));
        gtm_json_add_str(one, "text", rulings[i].text);
        if (rulings[i].word == POLICY_RULE_BLOCKED)
            gtm_json_append_str(blocked, rulings[i].rule->name);
    }
    return ctl_rule_test_show(ctl, root);
}

static bool is_on(const void *world, const char *name)
{
    const struct world *w = world;
    for (size_t i = 0; i < w->on_count; i++)
        if (strcmp(w->on[i], name) == 0)
            return true;
    return false;
}

static struct policy_move move_of(const struct ctl *ctl, const char *subject, const char *word)
{
    struct policy_move move = {.planned = strcmp(word, "switchover") == 0,
                               .automatic = strcmp(word, "automatic") == 0,
                               .steady_ms = UINT64_MAX};
    for (int i = 0; i + 2 < ctl->argc; i += 2) {
        bool same = strcmp(ctl->argv[i], subject) == 0;
        move.moving += !same && strcmp(ctl->argv[i + 1], "moving") == 0;
        move.failovers_count += same && strcmp(ctl->argv[i + 1], "failed-over") == 0;
        if (strcmp(ctl->argv[i + 1], "degraded") == 0)
            move.steady_ms = 0;
    }
    return move;
}

static int judge_move(const struct ctl *ctl, const struct world *w, const char *word)
{
    const struct policy_move move = move_of(ctl, ctl->argv[ctl->argc - 2], word);
    const struct gtm_rule *rule;
    size_t count = 0;
    if (!ctl_rule_is_move(word))
        return CTL_USAGE;
    while (gtm_intent_rule(w->intent, count))
        count++;
    struct policy_ruling *rulings = gtm_calloc(count + 1, sizeof(*rulings));
    if (rulings == NULL)
        return ctl_out_of_memory();
    count = 0;
    for (size_t i = 0; (rule = gtm_intent_rule(w->intent, i)); i++) {
        bool asks = move.automatic && rule->when == GTM_RULE_UNAPPROVED;
        if (rule->kind == GTM_RULE_GATE)
            policy_gate(rule, is_on, w, move.planned || asks, &rulings[count++]);
        else if (gtm_rule_is_limit(rule->kind) && rule->kind != GTM_RULE_PLAN_GREEN)
            policy_limit(rule, &move, &rulings[count++]);
    }
    int rc = show(ctl, rulings, count);
    gtm_free(rulings);
    return rc;
}

static int judge(const struct ctl *ctl, const struct world *before, struct world *after)
{
    const struct gtm_intent *intent = before->intent;
    const char *word = ctl->argv[ctl->argc - 1];
    enum gtm_health regions[GTM_REGIONS_MAX];
    struct subject s;
    size_t count = 0;
    if (!find(intent, ctl->argv[ctl->argc - 2], &s))
        return CTL_USAGE;
    if (s.group)
        return judge_move(ctl, before, word);
    if (!put(after, &s, word, false))
        return CTL_USAGE;
    for (size_t r = 0; r < intent->regions_count; r++)
        regions[r] = is_down(before, (int)r) ? GTM_HEALTH_DOWN : GTM_HEALTH_UP;
    const struct policy_order order = {
        .before = {before->states, NULL},
        .after = {after->states, NULL},
        .regions = regions,
        .switches_on = before->on,
        .switches_on_count = before->on_count,
        .switched = s.switch_name,
        .switched_to = strcmp(word, "on") == 0 ? GTM_SWITCH_ON : GTM_SWITCH_OFF,
        .region =
            s.endpoint < 0 ? s.region : (int)intent->pools[s.pool].endpoints[s.endpoint].region,
        .moves = strcmp(word, "down") == 0 || strcmp(word, "drain") == 0,
        .last_region = POLICY_NO_REGION};
    struct policy_ruling *rulings = policy_rules(intent, &order, &count);
    if (rulings == NULL)
        ctl_error("out of memory");
    int rc = rulings != NULL ? show(ctl, rulings, count) : CTL_FAILED;
    gtm_free(rulings);
    return rc;
}

static int suppose(const struct ctl *ctl, struct world *w)
{
    struct subject s = {.region = -1, .pool = -1, .endpoint = -1};
    set_health(w, &s, GTM_HEALTH_UP);
    for (int i = 0; i + 2 < ctl->argc; i += 2)
        if (!find(w->intent, ctl->argv[i], &s) || !put(w, &s, ctl->argv[i + 1], true))
            return CTL_USAGE;
    return CTL_OK;
}

int ctl_rule_test_file(struct ctl *ctl)
{
    struct gtm_intent *intent = ctl_read_intent(ctl->file);
    if (intent == NULL)
        return CTL_FAILED;
    struct world before = {.intent = intent, .states = gtm_states_new(intent)};
    int rc = before.states != NULL ? suppose(ctl, &before) : CTL_OK;
    struct world after = before;
    after.states = before.states != NULL ? gtm_states_clone(before.states) : NULL;
    if (rc == CTL_OK && after.states == NULL)
        rc = ctl_out_of_memory();
    rc = rc == CTL_OK ? judge(ctl, &before, &after) : rc;
    gtm_states_free(after.states);
    gtm_states_free(before.states);
    gtm_intent_unref(intent);
    return rc;
}
