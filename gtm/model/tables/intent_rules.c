/* SPDX-License-Identifier: Apache-2.0
 *
 * Safety rules: their table, what each kind needs, and those that hold when a file has none. What
 * they mean is policies/operations/rules.h.
 */
#include "gtm/base/str.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"

#include <string.h>

#define MINUTE     60000.0
#define DAY        86400000.0
#define GROUPS_MAX 10000u

static const struct gtm_field switch_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_name};
static const struct gtm_field region_item = {
    .type = GTM_T_REF, .size = sizeof(unsigned), .ref = GTM_REF_REGION};

static const struct gtm_field rule_fields[] = {
    {.key = "name",
     .doc = "the rule's name, as given to --override-rule",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_rule, name),
     .form = &gtm_form_name},
    {.key = "kind",
     .doc = "what the rule requires of the state after an override; the last four kinds limit "
            "operations",
     .type = GTM_T_ENUM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_rule, kind),
     GTM_WORDS(gtm_rule_kind_words)},
    {.key = "min",
     .doc =
         "answers_left: the number of serving endpoints that every answer must keep; "
         "capacity_left: the capacity that every pool must keep, as a multiple of its present load",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_rule, min),
     .max = 1e9},
    {.key = "max",
     .doc = "regions_out: the most regions that may be without users, through overrides or failed "
            "health checks; groups_moving: the most database clusters that may move at a time; "
            "auto_failovers: the most failovers of one database cluster without a person's "
            "approval (at most 10)",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_rule, max),
     .max = 1e9},
    {.key = "when",
     .doc = "planned: the rule only warns if the override's region is down anyway, or if the "
            "primary is lost; unapproved, for a gate: the same, and an automatic failover waits "
            "for an approval",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_rule, when),
     GTM_WORDS(gtm_rule_when_words),
     .def = "always"},
    {.key = "switch",
     .doc = "gate: the switch that the rule reads (gtmctl rule switch); a switch that was never "
            "set is off",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_rule, switch_name),
     .form = &gtm_form_name},
    {.key = "of",
     .doc = "a list of switches. gate, instead of switch: at_least of them must be in the position "
            "of allow; assertion: at_least of them must stay on",
     .type = GTM_T_LIST,
     .flags = GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_rule, of, of_count),
     .item = &switch_item,
     .min = 1,
     .max = GTM_RULE_OF_MAX},
    {.key = "regions",
     .doc = "assertion, instead of switches: at_least of these regions must keep their users",
     .type = GTM_T_LIST,
     .flags = GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_rule, regions, regions_count),
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "at_least",
     .doc = "how many of the switches, or of the regions, are required",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_rule, at_least),
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "allow",
     .doc = "gate: the position of the switch that allows overrides",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_rule, allow),
     GTM_WORDS(gtm_switch_words)},
    {.key = "time",
     .doc = "cooldown: after an override has moved one region's users, no other region's users may "
            "be moved for this long; auto_failovers: the period in which failovers are counted "
            "(default 24h); store_steady: how long etcd must have been healthy before an automatic "
            "failover (default 2m)",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_rule, time_ms),
     .min = 1000,
     .max = 30 * DAY},
    {.key = "people",
     .doc = "2: bypassing the rule takes two users with the role breakglass; default: one",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_rule, people),
     .min = 1,
     .max = 2},
};
const struct gtm_table gtm_rule_table = {.title = "rule",
                                         GTM_FIELDS(rule_fields),
                                         .pos_offset = offsetof(struct gtm_rule, pos),
                                         .check = gtm_check_rule};

#define NEEDS_MAX 3

static enum gtm_rule_kind kind_of(const struct gtm_yaml_node *node)
{
    int kind = GTM_STR_INDEX(gtm_rule_kind_words, gtm_parse_text(node, "kind", ""));
    return kind < 0 ? GTM_RULE_ASSERTION : (enum gtm_rule_kind)kind;
}

static const char *const *needs_of(enum gtm_rule_kind k, const struct gtm_yaml_node *node)
{
    static const char *const needs[GTM_RULE_KIND_COUNT][NEEDS_MAX] = {
        [GTM_RULE_ANSWERS_LEFT] = {"min"},  [GTM_RULE_REGIONS_OUT] = {"max"},
        [GTM_RULE_CAPACITY_LEFT] = {"min"}, [GTM_RULE_GATE] = {"switch", "allow"},
        [GTM_RULE_COOLDOWN] = {"time"},     [GTM_RULE_ASSERTION] = {"at_least", "of"},
        [GTM_RULE_GROUPS_MOVING] = {"max"}, [GTM_RULE_AUTO_FAILOVERS] = {"max"},
    };
    static const char *const many[NEEDS_MAX] = {"at_least", "of", "allow"};
    static const char *const regions[NEEDS_MAX] = {"at_least", "regions"};
    if (k == GTM_RULE_GATE && gtm_yaml_get(node, "of") && !gtm_yaml_get(node, "switch"))
        return many;
    if (k == GTM_RULE_ASSERTION && gtm_yaml_get(node, "regions") && !gtm_yaml_get(node, "of"))
        return regions;
    return needs[k];
}

/* 0: that kind needs a time, or has none. */
static uint64_t usual_time_ms(enum gtm_rule_kind kind)
{
    return (uint64_t)(kind == GTM_RULE_AUTO_FAILOVERS ? DAY
                      : kind == GTM_RULE_STORE_STEADY ? 2 * MINUTE
                                                      : 0);
}

static void check_limit(struct gtm_parse *p, const struct gtm_yaml_node *node,
                        struct gtm_rule *rule, const char *name)
{
    const struct gtm_yaml_node *max = gtm_yaml_get(node, "max");
    bool failovers = rule->kind == GTM_RULE_AUTO_FAILOVERS;
    unsigned behind = 0, most = failovers ? GTM_RULE_FAILOVERS_MAX : GROUPS_MAX;
    if (!rule->time_ms)
        rule->time_ms = usual_time_ms(rule->kind);
    if (max && (failovers || rule->kind == GTM_RULE_GROUPS_MOVING) &&
        !(rule->max >= 1 && rule->max <= most && rule->max == (unsigned)rule->max))
        gtm_parse_key_error(p, max, "rule '%s': 'max' must be a whole number from 1 to %u", name,
                            most);
    for (const struct gtm_yaml_node *n = node->next; n; n = n->next)
        behind += gtm_rule_is_limit(kind_of(n));
    if (behind == GTM_RULE_LIMITS_MAX)
        gtm_parse_error_at(p, gtm_place_of(node),
                           "more than %d rules are of the kinds groups_moving, auto_failovers, "
                           "store_steady and plan_green: remove one",
                           GTM_RULE_LIMITS_MAX);
}

static void check_when(struct gtm_parse *p, const struct gtm_yaml_node *node,
                       const struct gtm_rule *rule, const char *name)
{
    if (rule->when == GTM_RULE_UNAPPROVED
            ? rule->kind != GTM_RULE_GATE
            : rule->when == GTM_RULE_PLANNED && rule->kind > GTM_RULE_GROUPS_MOVING)
        gtm_parse_key_error(p, gtm_yaml_get(node, "when"),
                            "rule '%s': 'when: %s' does not fit the kind %s", name,
                            gtm_rule_when_words[rule->when], gtm_rule_kind_words[rule->kind]);
}

void gtm_check_rule(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    static const char *const all[] = {"min",  "max",      "switch", "allow",
                                      "time", "at_least", "of",     "regions"};
    struct gtm_rule *rule = obj;
    const char *kind = gtm_parse_text(node, "kind", ""), *name = gtm_parse_text(node, "name", "");
    const char *const *needs = needs_of(kind_of(node), node);
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        bool fits = false;
        for (size_t n = 0; n < NEEDS_MAX && needs[n]; n++)
            fits = fits || strcmp(all[i], needs[n]) == 0;
        const struct gtm_yaml_node *member = gtm_yaml_get(node, all[i]);
        if (fits && !member)
            gtm_parse_error_at(p, gtm_place_of(node), "rule '%s': the kind %s needs '%s'", name,
                               kind, all[i]);
        else if (!fits && member && !(strcmp(all[i], "time") == 0 && usual_time_ms(kind_of(node))))
            gtm_parse_key_error(
                p, member, "rule '%s': the key '%s' does not fit the kind %s%s", name, all[i], kind,
                needs[1] && strcmp(all[i], "regions") == 0 && !strcmp(needs[1], "of") ? " with 'of'"
                : needs[0] && strcmp(all[i], "of") == 0 && !strcmp(needs[0], "switch")
                    ? " with 'switch'"
                    : "");
    }
    size_t named = rule ? rule->of_count + rule->regions_count : 0;
    if (named > 0 && rule->at_least > named)
        gtm_parse_key_error(p, gtm_yaml_get(node, "at_least"),
                            "rule '%s' wants at least %u of %zu: that never holds", name,
                            rule->at_least, named);
    if (rule)
        check_when(p, node, rule, name);
    if (rule && gtm_rule_is_limit(rule->kind))
        check_limit(p, node, rule, name);
}

static const struct gtm_rule defaults[] = {
    {.name = (char *)"never-empty", .kind = GTM_RULE_ANSWERS_LEFT, .min = 1},
    {.name = (char *)"one-at-a-time", .kind = GTM_RULE_REGIONS_OUT, .max = 1},
    {.name = (char *)"room", .kind = GTM_RULE_CAPACITY_LEFT, .min = 1, .when = GTM_RULE_PLANNED},
    {.name = (char *)"freeze",
     .kind = GTM_RULE_GATE,
     .switch_name = (char *)"change-freeze",
     .allow = GTM_SWITCH_OFF},
    {.name = (char *)"settle",
     .kind = GTM_RULE_COOLDOWN,
     .time_ms = (uint64_t)MINUTE,
     .when = GTM_RULE_PLANNED},
};

static bool replaces(const struct gtm_rule *own, const struct gtm_rule *usual)
{
    if (strcmp(own->name, usual->name) == 0)
        return true;
    if (strcmp(own->name, "none") == 0 && own->kind == GTM_RULE_ANSWERS_LEFT && own->min == 0)
        return true;
    if (own->kind != usual->kind)
        return false;
    return own->kind != GTM_RULE_GATE ||
           (own->switch_name && strcmp(own->switch_name, usual->switch_name) == 0);
}

const struct gtm_rule *gtm_intent_rule(const struct gtm_intent *intent, size_t i)
{
    if (i < intent->rules_count)
        return &intent->rules[i];
    i -= intent->rules_count;
    for (size_t d = 0; d < sizeof(defaults) / sizeof(defaults[0]); d++) {
        bool replaced = false;
        for (size_t r = 0; r < intent->rules_count && !replaced; r++)
            replaced = replaces(&intent->rules[r], &defaults[d]);
        if (!replaced && i-- == 0)
            return &defaults[d];
    }
    return NULL;
}

bool gtm_rule_is_named(const char *list, const char *name)
{
    for (size_t n = 0; list && *list; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (strncmp(list, name, n) == 0 && !name[n])
            return true;
    }
    return false;
}
