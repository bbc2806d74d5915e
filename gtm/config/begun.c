/* SPDX-License-Identifier: Apache-2.0
 *
 * See begun.h.
 */
#include "gtm/config/begun.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/apply_int.h"
#include "gtm/config/source.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "begun"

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

static const struct {
    const char *kind, *name, *effect;
    bool (*is_in)(const struct gtm_intent *intent);
} waiting[] = {
    {"section", "alerts", "nobody is told of problems", has_alerts},
    {"driver", "kv", "keys and values are neither served nor copied", has_kv},
    {"section", "capacity", "users of a lost region are not split by room", has_split},
    {"section", "drills", "no drill runs by its schedule", has_drills},
    {"section", "plans", "no plan is evaluated by itself", has_plans},
};
#define WAITING (sizeof(waiting) / sizeof(waiting[0]))

void gtm_begun_list(const struct gtm_intent *intent, struct gtm_json *list)
{
    for (size_t i = 0; i < WAITING; i++) {
        if (!waiting[i].is_in(intent))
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

void gtm_begun_installed(struct gtm_begun *begun, const struct gtm_in_force *now, bool ordered)
{
    static const char text[] = "{\"v\":1,\"capacity\":true}\n";
    struct gtm_error err = {0};
    bool waits = false;
    if (now->node->has_etcd)
        return;
    for (size_t i = 0; i < WAITING; i++)
        waits = waits || waiting[i].is_in(now->intent);
    begun->alone = begun->alone || ordered || !waits;
    char *path = begun->alone ? gtm_fs_join(now->node->data_dir, FILE_NAME) : NULL;
    if (path && access(path, F_OK) != 0 &&
        gtm_fs_write_atomic(path, text, strlen(text), 0600, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "config",
                      "after the next start, alerts, capacity and drills will wait for a reload",
                      &err);
    gtm_free(path);
}

void gtm_begun_problems(struct gtm_begun *begun, const struct gtm_intent_sync *sync,
                        const struct gtm_in_force *now, struct gtm_problem_list *list)
{
    const char *hint = sync ? "gtmctl apply -f cluster.yaml begins it, also when the file is "
                              "unchanged"
                            : "gtmctl reload begins it, also when the file is unchanged";
    char older[64], upgrade[160];
    if (gtm_begun_now(begun, sync) || (sync && begun->from_rev > 0)) /* or it is on its way */
        return;
    for (size_t i = 0; i < WAITING; i++) {
        if (!waiting[i].is_in(now->intent))
            continue;
        if (sync && gtm_intent_sync__older(sync, GTM_BEGUN_CAPACITY, older)) {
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

/* --- older nodes --- */

/* The text of what matters of an item, new; *ret_matters false: nothing does. */
typedef char *item_text_fn(const struct gtm_json *item, bool *ret_matters);

static char *whole(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = true;
    return gtm_json_print(item, false);
}

static char *member(const struct gtm_json *item, bool *ret_matters)
{
    char *value = whole(item, ret_matters);
    char *text = value ? gtm_asprintf("%s=%s", gtm_json_key(item), value) : NULL;
    gtm_free(value);
    return text;
}

static char *local_verdicts(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = strcmp(gtm_json_key(item), "local_verdicts") == 0;
    return *ret_matters ? member(item, ret_matters) : NULL;
}

static char *cloud(const struct gtm_json *item, bool *ret_matters)
{
    const char *word = gtm_json_str(item, "cloud", NULL);
    *ret_matters = word != NULL;
    return word ? gtm_asprintf("%s=%s", gtm_json_str(item, "name", ""), word) : NULL;
}

static char *fate(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "fate") || gtm_json_get(item, "etcd_members");
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *kv(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "kv") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *timeouts(const struct gtm_json *item, bool *ret_matters)
{
    const struct gtm_json *failover = gtm_json_get(item, "failover");
    *ret_matters = gtm_json_get(failover, "after") || gtm_json_get(failover, "recovery_timeout") ||
                   gtm_json_get(failover, "busy_timeout") ||
                   gtm_json_get(failover, "commit_timeout");
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *counting(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "at_least") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *limiting(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters =
        gtm_json_get(item, "people") ||
        strcmp(gtm_json_str(item, "when", ""), gtm_rule_when_words[GTM_RULE_UNAPPROVED]) == 0;
    for (unsigned k = 0; k < GTM_RULE_KIND_COUNT; k++)
        *ret_matters |= gtm_rule_is_limit((enum gtm_rule_kind)k) &&
                        strcmp(gtm_json_str(item, "kind", ""), gtm_rule_kind_words[k]) == 0;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *prometheus(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = strcmp(gtm_json_str(item, "kind", ""), "prometheus") == 0;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *load_or_margin(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = !strcmp(gtm_json_key(item), "load") || !strcmp(gtm_json_key(item), "margin");
    return *ret_matters ? member(item, ret_matters) : NULL;
}

/* Of a signal, or of a monitor. */
static char *login(const struct gtm_json *item, bool *ret_matters)
{
    static const char *const keys[] = {"user", "password", "tenant", "headers", "sigv4"};
    *ret_matters = gtm_json_get(item, "cloudwatch") != NULL;
    for (size_t i = 0; gtm_json_get(item, "prometheus") && i < sizeof(keys) / sizeof(keys[0]); i++)
        *ret_matters |= gtm_json_get(item, keys[i]) != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* Of a fleet, a drill or an alert. */
static char *later_key(const struct gtm_json *item, bool *ret_matters)
{
    const struct gtm_json *to = gtm_json_get(item, "to");
    *ret_matters = gtm_json_pointer(item, "/scaling/warm_up") ||
                   gtm_json_get(item, "max_remaining") || gtm_json_get(to, "docs");
    for (const struct gtm_json *one = gtm_json_first(to); one; one = gtm_json_next(one))
        *ret_matters |= gtm_json_get(one, "docs") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* Without memory: yes. */
static bool gains(const struct gtm_json *base, const struct gtm_json *next, item_text_fn *text_of)
{
    struct gtm_map *had = gtm_map_new();
    bool gained = !had, matters;
    for (const struct gtm_json *b = gtm_json_first(base); b && !gained; b = gtm_json_next(b)) {
        char *text = text_of(b, &matters);
        gained = matters && (!text || gtm_map_put(had, text, had, NULL) != GTM_OK);
        gtm_free(text);
    }
    for (const struct gtm_json *n = gtm_json_first(next); n && !gained; n = gtm_json_next(n)) {
        char *text = text_of(n, &matters);
        gained = matters && (!text || !gtm_map_get(had, text));
        gtm_free(text);
    }
    gtm_map_free(had, NULL);
    return gained;
}

/* Zones are no section that is kept as JSON. */
static bool gains_dnssec(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t z = 0; z < next->zones_count; z++) {
        const struct gtm_dnssec *now = &next->zones[z].dnssec;
        int at = now->sign ? gtm_intent_zone(base, next->zones[z].name) : -1;
        const struct gtm_dnssec *was = at < 0 ? NULL : &base->zones[at].dnssec;
        if (now->sign &&
            (!was || !was->sign || was->mode != now->mode || was->denial != now->denial ||
             was->other_signers_count != now->other_signers_count))
            return true;
    }
    return false;
}

/* Older nodes can neither read the rules nor take what they let in. */
static bool gains_updates(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t z = 0; z < next->zones_count; z++) {
        size_t rules = next->zones[z].updates_count;
        int at = rules > 0 ? gtm_intent_zone(base, next->zones[z].name) : -1;
        if (rules > (at < 0 ? 0 : base->zones[at].updates_count))
            return true;
    }
    return false;
}

const char *gtm_begun_beyond_older(const struct gtm_intent *base, const struct gtm_intent *next,
                                   enum gtm_begun_level level)
{
    static const struct {
        enum gtm_begun_level level;
        const char *section, *words;
        item_text_fn *text_of;
    } beyond[] = {
        {GTM_BEGUN_CAPACITY, "fleets", "fleets", whole},
        {GTM_BEGUN_CAPACITY, "capacity", "capacity", member},
        {GTM_BEGUN_FAIL_SMALL, "rollout", "rollout", member},
        {GTM_BEGUN_CAPACITY, "alerts", "alerts", whole},
        {GTM_BEGUN_FAIL_SMALL, "health", "health.local_verdicts", local_verdicts},
        {GTM_BEGUN_CAPACITY, "signals", "signals", whole},
        {GTM_BEGUN_CAPACITY, "drills", "drills", whole},
        {GTM_BEGUN_CAPACITY, "plans", "plans", whole},
        {GTM_BEGUN_CAPACITY, "groups", "the key kv of a group", kv},
        {GTM_BEGUN_CAPACITY, "rules", "a rule with at_least", counting},
        {GTM_BEGUN_CAPACITY, "rules", "a rule that limits operations, or asks for people",
         limiting},
        {GTM_BEGUN_CAPACITY, "regions", "the cloud of a region", cloud},
        {GTM_BEGUN_FAIL_SMALL, "regions", "the fate or etcd_members of a region", fate},
        {GTM_BEGUN_FAIL_SMALL, "accepted_fates", "accepted_fates", whole},
        {GTM_BEGUN_CAPACITY, "monitors", "a monitor of kind prometheus", prometheus},
        {GTM_BEGUN_DB_SAFETY, "groups",
         "a group with failover.after, recovery_timeout, busy_timeout or commit_timeout", timeouts},
        {GTM_BEGUN_SIGNALS, "capacity", "capacity.load or capacity.margin", load_or_margin},
        {GTM_BEGUN_SIGNALS, "signals", "a signal with cloudwatch, headers or a login", login},
        {GTM_BEGUN_SIGNALS, "monitors", "a monitor with headers or a login for Prometheus", login},
        {GTM_BEGUN_SIGNALS, "fleets", "a fleet with scaling.warm_up", later_key},
        {GTM_BEGUN_SIGNALS, "drills", "a drill with max_remaining", later_key},
        {GTM_BEGUN_SIGNALS, "alerts", "an alert's receiver with docs", later_key},
    };
    for (size_t i = 0; i < sizeof(beyond) / sizeof(beyond[0]); i++)
        if (beyond[i].level == level &&
            gains(gtm_intent_section(base, beyond[i].section),
                  gtm_intent_section(next, beyond[i].section), beyond[i].text_of))
            return beyond[i].words;
    if (level == GTM_BEGUN_RECORDS && gains_updates(base, next))
        return "the updates of a zone";
    return level == GTM_BEGUN_DNSSEC && gains_dnssec(base, next) ? "the dnssec of a zone" : NULL;
}
