/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of the intent and the steps from text to intent, shared by the intent_*.c units only.
 * Constant tables; a parse belongs to one thread.
 */
#ifndef GTM_MODEL_TABLES_INTENT_TABLES_H
#define GTM_MODEL_TABLES_INTENT_TABLES_H

#include "gtm/model/intent.h"
#include "gtm/model/schema/schema.h"

#define GTM_POLICY_DEPTH      8    /* policies may nest so deep; POLICY_DEPTH_MAX of policies/ */
#define GTM_LATER_MAX         1000 /* objects of one section that is kept as JSON */
#define GTM_POOL_MONITORS_MAX 16
#define GTM_RCODE_WORDS       11
#define GTM_TTL_SLOW_S        300 /* a longer TTL keeps users on a dead region: warned about */

/* The field `name` of an object, and an element of a list of references. */
#define NAME_OF(owner, about)                                                     \
    {                                                                             \
        .key = "name", .doc = about, .type = GTM_T_FORM, .flags = GTM_F_REQUIRED, \
        GTM_AT(owner, name), .form = &gtm_form_name                               \
    }
#define REF_ITEM(kind)                                             \
    {                                                              \
        .type = GTM_T_REF, .size = sizeof(unsigned), .ref = (kind) \
    }

/* The whole file; its object is struct gtm_intent. */
extern const struct gtm_table gtm_intent_table;
extern const struct gtm_table gtm_node_table;

/* Elements of its sections. */
extern const struct gtm_table gtm_monitor_table, gtm_pool_table, gtm_policy_table, gtm_zone_table,
    gtm_group_table;

extern const char *const gtm_http_version_words[GTM_HTTP_VERSION_COUNT];
extern const char *const gtm_rcode_words[GTM_RCODE_WORDS]; /* of the codes 0 to 10 */

/* Parts of a fleet. */
extern const struct gtm_table gtm_price_table, gtm_mix_table, gtm_scaling_table, gtm_forecast_table,
    gtm_provider_table;

/* Sections that are also kept as JSON. */
extern const struct gtm_table gtm_rule_table, gtm_plan_table, gtm_drill_table, gtm_signal_table,
    gtm_calendar_table, gtm_fleet_table, gtm_capacity_table, gtm_alert_table,
    gtm_accepted_fate_table;

/* Checks of one object that a table cannot express; see struct gtm_table. */
void gtm_check_monitor(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_monitor_tls(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_monitor_load(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_pool(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_zone(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_zone_peer(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_transfer_rule(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_endpoint(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_policy(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_route(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_target(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_dynamic_name(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_member(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_canary(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_group(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_rule(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_plan(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_plan_step(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
/* What `evaluate` and drills give to the parameters of plans; when all names are known. */
void gtm_check_plans_values(struct gtm_parse *p, const struct gtm_yaml_node *root);
void gtm_check_span(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);

/* Why no server can stand at an address ("is multicast"), or NULL. */
const char *gtm_address_unusable(const struct gtm_network *address);
/* "example.com." → "example.com", in place; "." and NULL stay. */
void gtm_drop_final_dot(char *name);

/* Sets the keys of `capacity` whose defaults depend on other sections. `written` is that section as
 * it is kept, or NULL. It gains `survive`, but `margin` stays absent unless the file has it. */
void gtm_intent_default_capacity(struct gtm_intent *intent, struct gtm_json *written);

/* After all references are filled in: paths from the file's folder; regions, pools and zones;
 * policies; drills. */
void gtm_intent_resolve_paths(struct gtm_parse *p, struct gtm_intent *intent);
void gtm_check_intent(struct gtm_parse *p, struct gtm_intent *intent);
void gtm_check_policies(struct gtm_parse *p, struct gtm_intent *intent);
void gtm_check_load_sources(struct gtm_parse *p, const struct gtm_intent *intent);
void gtm_check_graph(struct gtm_parse *p, const struct gtm_intent *intent);
void gtm_check_aliases(struct gtm_parse *p, const struct gtm_intent *intent);
/* The failover.pairs of groups: a table cannot store a list of lists. */
void gtm_intent_resolve_pairs(struct gtm_parse *p, struct gtm_intent *intent,
                              const struct gtm_yaml_node *root);
/* The fates of regions, and whether those that are accepted are any. */
void gtm_intent_resolve_fates(struct gtm_parse *p, struct gtm_intent *intent,
                              const struct gtm_yaml_node *root);
/* Policies whose users go elsewhere by IPv6: warnings. */
void gtm_check_families(struct gtm_parse *p, const struct gtm_intent *intent);
/* Vantages and failure domains: what the loss of one leaves. */
void gtm_check_placement(struct gtm_parse *p, const struct gtm_intent *intent,
                         const struct gtm_yaml_node *root);
/* Only for a configuration without errors, whose references all hold. */
void gtm_check_totals(struct gtm_parse *p, const struct gtm_intent *intent,
                      const struct gtm_yaml_node *root);
void gtm_check_drill(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj);
void gtm_check_drills(struct gtm_parse *p, const struct gtm_yaml_node *root);
/* Has any monitor of the pool a pointer to this load? */
bool gtm_pool_reports(const struct gtm_intent *intent, const struct gtm_pool *pool,
                      enum gtm_load load);
/* Turns autoshift on in each pool without the key whose utilisation has a source. All references
 * must be resolved. */
void gtm_intent_default_autoshift(struct gtm_intent *intent);
/* Files of receivers are relative to local. */
void gtm_alerts_resolve_paths(struct gtm_parse *p, struct gtm_intent *intent, const char *local);
/* Fills intent->inactive; false without memory. */
bool gtm_intent_list_inactive(struct gtm_intent *intent);

/* Returns where the node begins in its file. */
static inline struct gtm_srcpos gtm_place_of(const struct gtm_yaml_node *node)
{
    return (struct gtm_srcpos){node->line, node->col};
}

#endif
