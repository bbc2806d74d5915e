/* SPDX-License-Identifier: Apache-2.0
 *
 * What begins with an apply, and what an older node keeps from beginning. See begun.h and
 * apply_int.h. The loop's thread.
 */
#include "gtm/config/apply_int.h"
#include "gtm/config/begun.h"
#include "replication/store/table.h"

void apply__list_groups(struct apply *a, const struct gtm_intent *intent)
{
    a->begins = gtm_json_array();
    for (size_t i = 0; a->sync && a->next_groups && intent && i < intent->groups_count; i++) {
        const struct gtm_group *group = &intent->groups[i];
        struct gtm_store_entry spec;
        char key[REPL_KEY_BYTES];
        enum gtm_feature level = gtm_group_feature(group);
        bool stored =
            gtm_store_get(a->opts.store, repl_key(group->name, "spec", NULL, key), &spec) == GTM_OK;
        if (!gtm_group_has_agents(group) || level > a->next_groups ||
            (stored && (level < GTM_FEATURE_GRANTS || level <= a->base_groups)))
            continue;
        struct gtm_json *one = gtm_json_append_object(a->begins);
        gtm_json_add_str(one, "kind", "group");
        gtm_json_add_str(one, "name", group->name);
    }
}

/* next->db_monitors says what the operator has asked for, and is left with what is granted. */
static void begin_monitors(struct apply *a, const struct gtm_intent *intent)
{
    char older[64];
    bool had = a->base && a->base->db_monitors, has = false;
    for (size_t i = 0; i < intent->monitors_count; i++)
        has |= intent->monitors[i].kind == GTM_MONITOR_POSTGRESQL ||
               intent->monitors[i].kind == GTM_MONITOR_REDIS;
    a->next->db_monitors &= has;
    if (a->next->db_monitors && !had &&
        gtm_intent_sync__older(a->sync, GTM_FEATURE_DB_MONITORS, older)) {
        a->next->db_monitors = false;
        gtm_diags_add(&a->findings, GTM_SEV_WARNING, GTM_MANIFEST_MAIN, 0, 0,
                      "monitors of kind postgresql and redis do not begin, since node %s runs an "
                      "older gtmd: upgrade that node, or stop it, and apply again",
                      older);
    }
    if (a->next->db_monitors && !had)
        gtm_begun_list(a->opts.now->intent, GTM_FEATURE_DB_MONITORS, a->begins);
    a->sections_begin = a->next->db_monitors != had;
}

int apply__begin_sections(struct apply *a, const struct gtm_intent *intent)
{
    char older[64];
    if (!a->sync || !intent)
        return GTM_OK;
    for (enum gtm_feature feature = GTM_FEATURE_CAPACITY; feature < GTM_FEATURE_COUNT; feature++) {
        if (!gtm_intent_sync__older(a->sync, feature, older))
            continue;
        const char *what = gtm_feature_gained(feature, a->opts.now->intent, intent);
        if (!what && feature == GTM_FEATURE_SIGNALS && a->beyond_older[0])
            what = a->beyond_older;
        if (what)
            return gtm_error_set(&a->err, GTM_EUNSUPPORTED,
                                 "this adds or changes %s, which the older gtmd of node %s "
                                 "cannot read or do: nothing was changed; upgrade that node, or "
                                 "stop it, and apply again",
                                 what, older);
    }
    begin_monitors(a, intent);
    if (gtm_intent_sync__older(a->sync, GTM_FEATURE_CAPACITY, older)) {
        a->next_begun = a->base_begun;
        return GTM_OK;
    }
    size_t before = gtm_json_count(a->begins);
    if (a->next_begun != a->base_begun)
        gtm_begun_list(intent, GTM_FEATURE_CAPACITY, a->begins);
    a->sections_begin |= gtm_json_count(a->begins) > before;
    return GTM_OK;
}
