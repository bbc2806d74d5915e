/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of the steps of plans, and of the values of their parameters, made on the YAML tree.
 * See intent_tables.h.
 */
#include "gtm/base/map.h"
#include "gtm/model/drill.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/schema/suggest.h"
#include "gtm/model/tables/intent_tables.h"

#include <stdlib.h>
#include <string.h>

#define SHIFT_STEPS_MAX 16 /* as an order has them */

static const struct gtm_yaml_node *first_of(const struct gtm_yaml_node *map, const char *key)
{
    const struct gtm_yaml_node *list = gtm_yaml_get(map, key);
    return list && list->kind == GTM_YAML_LIST ? list->first : NULL;
}

/* --- one step --- */

static void check_call(struct gtm_parse *p, const struct gtm_yaml_node *call, const char *step)
{
    static const char *const of_url[] = {"method", "key"};
    const struct gtm_yaml_node *args = gtm_yaml_get(call, "args");
    bool program = gtm_yaml_get(call, "program") != NULL;
    if (args && !program)
        gtm_parse_key_error(p, args, "step '%s': 'args' is only used with 'program'", step);
    for (size_t i = 0; program && i < sizeof(of_url) / sizeof(of_url[0]); i++)
        if (gtm_yaml_get(call, of_url[i]))
            gtm_parse_key_error(p, gtm_yaml_get(call, of_url[i]),
                                "step '%s': '%s' is only used with 'url'", step, of_url[i]);
}

static void check_percents(struct gtm_parse *p, const struct gtm_yaml_node *shift, const char *step)
{
    unsigned long last = 0;
    for (const struct gtm_yaml_node *n = first_of(shift, "steps"); n; n = n->next) {
        unsigned long percent = strtoul(n->text, NULL, 10);
        if (percent <= last || n->index >= SHIFT_STEPS_MAX) {
            gtm_parse_warn_at(p, gtm_place_of(n),
                              "step '%s' cannot run: 'steps' wants at most %d rising percentages",
                              step, SHIFT_STEPS_MAX);
            return;
        }
        last = percent;
    }
}

static void check_verify(struct gtm_parse *p, const struct gtm_yaml_node *verify, const char *step)
{
    const struct gtm_yaml_node *signal = gtm_yaml_get(verify, "signal");
    const struct gtm_yaml_node *groups = gtm_yaml_get(verify, "groups");
    uint64_t max_lag_ms = 0;
    if (signal && groups)
        gtm_parse_key_error(
            p, signal, "step '%s': 'verify' takes 'groups' or 'signal': write two steps", step);
    else if (signal && !gtm_duration_parse(gtm_parse_text(verify, "max_lag", "0s"), &max_lag_ms) &&
             !max_lag_ms)
        gtm_parse_key_error(
            p, signal, "step '%s': 'signal' needs a 'max_lag' above 0, such as max_lag: 5m", step);
    else if (!signal && gtm_yaml_get(verify, "to"))
        gtm_parse_key_error(p, gtm_yaml_get(verify, "to"),
                            "step '%s': 'to' is only used with 'signal'", step);
    else if (!signal && !groups)
        gtm_parse_late_error_at(p, gtm_place_of(verify),
                                "step '%s': 'verify' names no groups, and that never means all: "
                                "add groups: [NAME]",
                                step);
}

void gtm_check_plan_step(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    static const char *const of_hook[] = {"look", "undo"};
    const struct gtm_yaml_node *verify = gtm_yaml_get(node, "verify");
    const char *step = gtm_parse_text(node, "name", "");
    bool hook = gtm_yaml_get(node, "http") || gtm_yaml_get(node, "exec");
    (void)obj;
    for (size_t i = 0; i < sizeof(of_hook) / sizeof(of_hook[0]); i++) {
        const struct gtm_yaml_node *call = gtm_yaml_get(node, of_hook[i]);
        if (call && !hook)
            gtm_parse_key_error(p, call,
                                "step '%s': only http and exec take '%s'; gtm knows how to %s "
                                "its own steps",
                                step, of_hook[i], i ? "undo" : "look at");
        else if (call)
            check_call(p, call, step);
    }
    if (hook && strcmp(gtm_parse_text(node, "class", ""), "query") == 0 &&
        !gtm_yaml_get(node, "look"))
        gtm_parse_warn_at(p, gtm_place_of(gtm_yaml_get(node, "class")),
                          "step '%s': without 'look' nothing can be asked, so it is of class once",
                          step);
    if (verify)
        check_verify(p, verify, step);
    check_percents(p, gtm_yaml_get(node, "shift"), step);
}

/* --- values, when all names are known --- */

static bool stands_for(const struct gtm_yaml_node *node, const char *parameter)
{
    for (const struct gtm_yaml_node *n = node ? node->first : NULL; n; n = n->next)
        if (n->kind == GTM_YAML_SCALAR && n->text[0] == '$' && strcmp(n->text + 1, parameter) == 0)
            return true;
    return node && node->kind == GTM_YAML_SCALAR && node->text[0] == '$' &&
           strcmp(node->text + 1, parameter) == 0;
}

/* What the plan takes the parameter for; GTM_REF_NONE: any text. */
static enum gtm_ref_kind kind_of(const struct gtm_yaml_node *plan, const char *parameter)
{
    static const struct {
        const char *step, *key;
        enum gtm_ref_kind kind;
    } uses[] = {{"shift", "from", GTM_REF_REGION},      {"shift", "to", GTM_REF_REGION},
                {"switchover", "to", GTM_REF_REGION},   {"capacity", "reserve_for", GTM_REF_REGION},
                {"switchover", "group", GTM_REF_GROUP}, {"verify", "groups", GTM_REF_GROUP},
                {"verify", "to", GTM_REF_REGION}};
    for (const struct gtm_yaml_node *s = first_of(plan, "steps"); s; s = s->next)
        for (size_t i = 0; i < sizeof(uses) / sizeof(uses[0]); i++)
            if (stands_for(gtm_yaml_get(gtm_yaml_get(s, uses[i].step), uses[i].key), parameter))
                return uses[i].kind;
    return strcmp(parameter, "region") == 0 ? GTM_REF_REGION : GTM_REF_NONE;
}

static void check_value(struct gtm_parse *p, const struct gtm_yaml_node *plan,
                        const struct gtm_yaml_node *value)
{
    enum gtm_ref_kind kind = kind_of(plan, value->key);
    const struct gtm_registry *names = &p->registries[kind];
    const char *best = NULL, *name;
    unsigned distance = 0;
    if (kind == GTM_REF_NONE || gtm_registry_find(names, value->text) >= 0)
        return;
    for (size_t it = 0; names->index && gtm_map_next(names->index, &it, &name, NULL);)
        gtm_suggest_try(value->text, name, &best, &distance);
    gtm_parse_late_error_at(
        p, gtm_place_of(value), "plan '%s' takes '%s' for a %s, and there is no '%.100s'%s%s%s",
        gtm_parse_text(plan, "name", ""), value->key, kind == GTM_REF_GROUP ? "group" : "region",
        value->text, best ? " (did you mean '" : "", best ? best : "", best ? "'?)" : "");
}

static void check_case(struct gtm_parse *p, const struct gtm_yaml_node *plan,
                       const struct gtm_yaml_node *values)
{
    const char *name = gtm_parse_text(plan, "name", "");
    const struct gtm_yaml_node *n;
    for (const struct gtm_yaml_node *v = values->first; v; v = v->next) {
        const char *best = NULL;
        unsigned distance = 0;
        for (n = first_of(plan, "parameters"); n; n = n->next) {
            if (n->kind == GTM_YAML_SCALAR && strcmp(n->text, v->key) == 0)
                break;
            if (n->kind == GTM_YAML_SCALAR)
                gtm_suggest_try(v->key, n->text, &best, &distance);
        }
        if (!n)
            gtm_parse_key_error(p, v, "plan '%s' has no parameter '%.100s'%s%s%s", name, v->key,
                                best ? " (did you mean '" : "", best ? best : "",
                                best ? "'?)" : "");
        else if (v->kind == GTM_YAML_SCALAR)
            check_value(p, plan, v);
    }
    for (n = first_of(plan, "parameters"); n; n = n->next)
        if (n->kind == GTM_YAML_SCALAR && !gtm_yaml_get(values, n->text))
            gtm_parse_error(p, values, "plan '%s': 'evaluate' gives no value for '%s'", name,
                            n->text);
}

static void check_drills_values(struct gtm_parse *p, const struct gtm_yaml_node *root,
                                const struct gtm_yaml_node *plan)
{
    for (const struct gtm_yaml_node *d = first_of(root, "drills"); d && d->index < GTM_LATER_MAX;
         d = d->next) {
        const struct gtm_yaml_node *with = gtm_yaml_get(d, "with");
        if (!with || with->kind != GTM_YAML_MAP ||
            strcmp(gtm_parse_text(d, "plan", GTM_DRILL_EVACUATE),
                   gtm_parse_text(plan, "name", "")) != 0)
            continue;
        for (const struct gtm_yaml_node *v = with->first; v; v = v->next)
            if (v->kind == GTM_YAML_SCALAR && strcmp(v->text, GTM_DRILL_NEXT) != 0)
                check_value(p, plan, v);
    }
}

void gtm_check_plans_values(struct gtm_parse *p, const struct gtm_yaml_node *root)
{
    for (const struct gtm_yaml_node *plan = first_of(root, "plans");
         plan && plan->index < GTM_LATER_MAX; plan = plan->next) {
        for (const struct gtm_yaml_node *e = first_of(plan, "evaluate"); e; e = e->next)
            if (e->kind == GTM_YAML_MAP)
                check_case(p, plan, e);
        check_drills_values(p, root, plan);
    }
}
