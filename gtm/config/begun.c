/* SPDX-License-Identifier: Apache-2.0
 *
 * See begun.h.
 */
#include "gtm/config/begun.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/config/apply_int.h"
#include "gtm/config/source.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "begun"
#define FILE_MAX  4096
#define MONITORS  "db_monitors"

/* --- what waits --- */

static bool has_alerts(const struct gtm_intent *intent)
{
    return gtm_json_count(gtm_intent_section(intent, "alerts")) > 0;
}

static bool has_drills(const struct gtm_intent *intent)
{
    return gtm_json_count(gtm_intent_section(intent, "drills")) > 0;
}

static bool has_plans(const struct gtm_intent *intent)
{
    return gtm_json_count(gtm_intent_section(intent, "plans")) > 0;
}

static bool has_kv(const struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->groups_count; i++)
        if (intent->groups[i].driver == GTM_DRIVER_KV)
            return true;
    return false;
}

static bool has_split(const struct gtm_intent *intent)
{
    return (intent->has_capacity || gtm_json_count(gtm_intent_section(intent, "fleets")) > 0) &&
           intent->capacity.survive == GTM_SURVIVE_ANY_REGION;
}

static bool has_waiting_monitors(const struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->monitors_count; i++)
        if (intent->monitors[i].waits)
            return true;
    return false;
}

static const struct {
    enum gtm_feature feature;
    const char *kind, *name, *effect;
    bool (*is_in)(const struct gtm_intent *intent);
} waiting[] = {
    {GTM_FEATURE_CAPACITY, "section", "alerts", "nobody is notified of problems", has_alerts},
    {GTM_FEATURE_CAPACITY, "driver", "kv", "keys and values are neither served nor copied", has_kv},
    {GTM_FEATURE_CAPACITY, "section", "capacity",
     "users of a lost region are not rebalanced by headroom", has_split},
    {GTM_FEATURE_CAPACITY, "section", "drills", "no drill runs by its schedule", has_drills},
    {GTM_FEATURE_CAPACITY, "section", "plans", "no plan is evaluated automatically", has_plans},
    {GTM_FEATURE_DB_MONITORS, "section", "monitors",
     "no monitor of kind postgresql or redis checks anything", has_waiting_monitors},
};
#define WAITING (sizeof(waiting) / sizeof(waiting[0]))

void gtm_begun_list(const struct gtm_intent *intent, enum gtm_feature feature,
                    struct gtm_json *list)
{
    for (size_t i = 0; i < WAITING; i++) {
        if (waiting[i].feature != feature || !waiting[i].is_in(intent))
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "kind", waiting[i].kind);
        gtm_json_add_str(one, "name", waiting[i].name);
    }
}

/* --- has it begun? --- */

bool gtm_begun_now(struct gtm_begun *begun, const struct gtm_intent_sync *sync)
{
    struct gtm_store_entry cur;
    struct gtm_intent_status status;
    if (!sync)
        return begun->alone;
    if (gtm_store_get(gtm_intent_sync__opts(sync)->store, GTM_INTENT_CUR_KEY, &cur) == GTM_OK &&
        cur.revision != begun->cur_revision) {
        int64_t from_rev = gtm_intent_cur_begun(cur.value, cur.value_len);
        begun->cur_revision = cur.revision;
        begun->from_rev = from_rev < 0 ? begun->from_rev : from_rev;
    }
    gtm_intent_sync_status(sync, &status);
    return begun->from_rev > 0 && status.served_rev >= begun->from_rev;
}

void gtm_begun_open(struct gtm_begun *begun, const struct gtm_node *node)
{
    char taken[GTM_SHA256_HEX_BYTES];
    if (node->has_etcd)
        return;
    char *path = gtm_fs_join(node->data_dir, FILE_NAME);
    begun->alone = path && access(path, F_OK) == 0;
    gtm_free(path);
    if (!begun->alone) {
        gtm_intent_source_taken(node, taken);
        begun->alone = !taken[0];
    }
}

bool gtm_begun_monitors(const struct gtm_node *node)
{
    char *path = gtm_fs_join(node->data_dir, FILE_NAME), *text = NULL;
    size_t len = 0;
    bool read = path && gtm_fs_read(path, FILE_MAX, &text, &len, NULL) == GTM_OK;
    struct gtm_json *json = read ? gtm_json_parse(text, len, NULL) : NULL;
    bool begun = gtm_json_bool(json, MONITORS, false);
    gtm_json_free(json);
    gtm_free(text);
    gtm_free(path);
    return begun;
}

void gtm_begun_installed(struct gtm_begun *begun, const struct gtm_in_force *now, bool ordered)
{
    struct gtm_error err = {0};
    bool waits = false, monitors = !has_waiting_monitors(now->intent);
    const char *text = monitors ? "{\"v\":1,\"capacity\":true,\"" MONITORS "\":true}\n"
                                : "{\"v\":1,\"capacity\":true}\n";
    if (now->node->has_etcd)
        return;
    for (size_t i = 0; i < WAITING; i++)
        waits =
            waits || (waiting[i].feature == GTM_FEATURE_CAPACITY && waiting[i].is_in(now->intent));
    begun->alone = begun->alone || ordered || !waits;
    char *path = begun->alone ? gtm_fs_join(now->node->data_dir, FILE_NAME) : NULL;
    if (path && (access(path, F_OK) != 0 || (monitors && !gtm_begun_monitors(now->node))) &&
        gtm_fs_write_atomic(path, text, strlen(text), 0600, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "config",
                      "after the next start, alerts, capacity, drills and monitors of databases "
                      "will wait for a reload",
                      &err);
    gtm_free(path);
}

void gtm_begun_problems(struct gtm_begun *begun, const struct gtm_intent_sync *sync,
                        const struct gtm_in_force *now, struct gtm_problem_list *list)
{
    char older[64], upgrade[160];
    /* In a cluster a revision that begins them may still be on its way to this node. */
    bool acting = gtm_begun_now(begun, sync) || (sync && begun->from_rev > 0);
    for (size_t i = 0; i < WAITING; i++) {
        const char *hint =
            sync ? "run gtmctl apply -f cluster.yaml to activate it, even if the file is unchanged"
                 : "run gtmctl reload to activate it, even if the file is unchanged";
        if ((acting && waiting[i].feature == GTM_FEATURE_CAPACITY) ||
            !waiting[i].is_in(now->intent))
            continue;
        if (sync && gtm_intent_sync__older(sync, waiting[i].feature, older)) {
            snprintf(upgrade, sizeof(upgrade),
                     "node %s runs an older gtmd: upgrade it, or stop it; then gtmctl apply -f "
                     "cluster.yaml",
                     older);
            hint = upgrade;
        }
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "WaitsToBegin", waiting[i].name,
                                              hint, now->intent_loaded_ms},
                        "%s yet: %s was configured with an older gtmd, and an upgrade starts "
                        "nothing",
                        waiting[i].effect, waiting[i].name);
    }
}
