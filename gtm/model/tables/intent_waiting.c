/* SPDX-License-Identifier: Apache-2.0
 *
 * See intent_waiting.h.
 */
#include "gtm/model/tables/intent_waiting.h"

#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/yaml.h"

#include <string.h>

/* The parts before GROUPS are the sections that are left out. */
enum part { ALERTS, CAPACITY, FLEETS, DRILLS, PLANS, GROUPS, KV, MONITORS, PARTS };

static const struct gtm_waiting_part parts[PARTS] = {
    [ALERTS] = {"section", "alerts", "nobody is notified of problems"},
    [CAPACITY] = {"section", "capacity", "users of a lost region are not rebalanced by headroom"},
    [FLEETS] = {"section", "fleets", "no scaling target is watched"},
    [DRILLS] = {"section", "drills", "no drill runs"},
    [PLANS] = {"section", "plans", "no runbook runs or is evaluated"},
    [GROUPS] = {"section", "groups", "no database cluster is adopted"},
    [KV] = {"driver", "kv", "keys and values are neither served nor copied"},
    [MONITORS] = {"section", "monitors", "no monitor of kind postgresql or redis checks anything"},
};

const struct gtm_waiting_part *gtm_intent_waiting(const struct gtm_intent *intent, size_t i)
{
    for (enum part part = 0; part < PARTS; part++)
        if ((intent->later->waiting & 1u << part) && i-- == 0)
            return &parts[part];
    return NULL;
}

static bool checks_database(const struct gtm_monitor *monitor)
{
    return monitor->kind == GTM_MONITOR_POSTGRESQL || monitor->kind == GTM_MONITOR_REDIS;
}

bool gtm_intent_has_db_monitors(const struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->monitors_count; i++)
        if (checks_database(&intent->monitors[i]))
            return true;
    return false;
}

static bool has_part(const struct gtm_intent *intent, enum part part)
{
    for (size_t i = 0; part == KV && i < intent->groups_count; i++)
        if (intent->groups[i].driver == GTM_DRIVER_KV)
            return true;
    if (part == MONITORS)
        return gtm_intent_has_db_monitors(intent);
    return part < GROUPS && gtm_intent_section(intent, parts[part].name);
}

const struct gtm_waiting_part *gtm_intent_beginning(const struct gtm_intent *active,
                                                    const struct gtm_intent *next, size_t i)
{
    unsigned begin = (active ? active->later->waiting : ~0u) & ~next->later->waiting;
    for (enum part part = 0; part < PARTS; part++)
        if ((begin & 1u << part) && has_part(next, part) && i-- == 0)
            return &parts[part];
    return NULL;
}

struct gtm_yaml_node *gtm_intent_omit_sections(struct gtm_intent *intent,
                                               const struct gtm_yaml_node *root)
{
    struct gtm_yaml_node *copy = gtm_calloc(root->count + 1, sizeof(*copy));
    if (!copy)
        return NULL;
    *copy = *root;
    copy->count = 0;
    struct gtm_yaml_node **link = &copy->first;
    for (const struct gtm_yaml_node *section = root->first; section; section = section->next) {
        enum part part = 0;
        while (part < GROUPS && !(section->key && strcmp(section->key, parts[part].name) == 0))
            part++;
        if (part < GROUPS) {
            intent->later->waiting |= 1u << part;
            continue;
        }
        *link = &copy[++copy->count];
        **link = *section;
        link = &(*link)->next;
    }
    *link = NULL;
    return copy;
}

void gtm_intent_set_level(struct gtm_intent *intent, unsigned level)
{
    intent->later->level = level;
    for (size_t i = 0; level < GTM_LEVEL_SECTIONS && i < intent->groups_count; i++) {
        intent->groups[i].waits = true;
        intent->later->waiting |= 1u << (intent->groups[i].driver == GTM_DRIVER_KV ? KV : GROUPS);
    }
    for (size_t i = 0; level < GTM_LEVEL_DB_MONITORS && i < intent->monitors_count; i++) {
        intent->monitors[i].waits = checks_database(&intent->monitors[i]);
        if (intent->monitors[i].waits)
            intent->later->waiting |= 1u << MONITORS;
    }
}
