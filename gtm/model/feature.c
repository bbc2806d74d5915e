/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of features, and the tests of whether a configuration uses one. See feature.h.
 */
#include "gtm/model/feature.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "gtm/model/intent_later.h"

#include <string.h>

/* --- tests of a configuration --- */

/* Returns a new text of those parts of a section's item that need the feature, to be compared
 * between two configurations. Sets *ret_matters to false if the item has no such part. */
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

static char *slow_commit(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_pointer(item, "/failover/slow_commit") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *on_shutdown(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_pointer(item, "/failover/on_shutdown") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* The item is a group or a region. */
static char *local_first(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_pointer(item, "/failover/prefer") ||
                   gtm_json_pointer(item, "/failover/other_regions") ||
                   gtm_json_pointer(item, "/sync/standbys") || gtm_json_get(item, "networks");
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* The item matters, and is printed, if an element of its `list` has something at `pointer`. */
static char *print_if_any_has(const struct gtm_json *item, const char *list, const char *pointer,
                              bool *ret_matters)
{
    *ret_matters = false;
    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(item, list)); m;
         m = gtm_json_next(m))
        *ret_matters |= gtm_json_pointer(m, pointer) != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *log_voters(const struct gtm_json *item, bool *ret_matters)
{
    return print_if_any_has(item, "members", "/holds", ret_matters);
}

static char *delayed(const struct gtm_json *item, bool *ret_matters)
{
    return print_if_any_has(item, "members", "/delay", ret_matters);
}

static char *mysql(const struct gtm_json *item, bool *ret_matters)
{
    const char *driver = gtm_json_str(item, "driver", "");
    *ret_matters = strcmp(driver, "mysql") == 0 || strcmp(driver, "mariadb") == 0;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *keep_alive(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "keep_alive") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *writable(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = strcmp(gtm_json_str(item, "role", ""), "writable") == 0;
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

static char *database(const struct gtm_json *item, bool *ret_matters)
{
    const char *kind = gtm_json_str(item, "kind", "");
    *ret_matters = strcmp(kind, "postgresql") == 0 || strcmp(kind, "redis") == 0;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *load_or_margin(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = !strcmp(gtm_json_key(item), "load") || !strcmp(gtm_json_key(item), "margin");
    return *ret_matters ? member(item, ret_matters) : NULL;
}

/* The item is a signal or a monitor. */
static char *login(const struct gtm_json *item, bool *ret_matters)
{
    static const char *const keys[] = {"user", "password", "tenant", "headers", "sigv4"};
    *ret_matters = gtm_json_get(item, "cloudwatch") != NULL;
    for (size_t i = 0; gtm_json_get(item, "prometheus") && i < sizeof(keys) / sizeof(keys[0]); i++)
        *ret_matters |= gtm_json_get(item, keys[i]) != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *errors(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_pointer(item, "/load/errors") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *haproxy(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "haproxy") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *hard_stop(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_pointer(item, "/haproxy/hard_stop_after") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *signal_lag(const struct gtm_json *item, bool *ret_matters)
{
    return print_if_any_has(item, "steps", "/verify/signal", ret_matters);
}

static char *rehearsing(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = gtm_json_get(item, "errors") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* The item is a fleet, a drill or an alert. */
static char *later_key(const struct gtm_json *item, bool *ret_matters)
{
    const struct gtm_json *to = gtm_json_get(item, "to");
    *ret_matters = gtm_json_pointer(item, "/scaling/warm_up") ||
                   gtm_json_get(item, "max_remaining") || gtm_json_get(to, "docs");
    for (const struct gtm_json *one = gtm_json_first(to); one; one = gtm_json_next(one))
        *ret_matters |= gtm_json_get(one, "docs") != NULL;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

static char *restoring(const struct gtm_json *item, bool *ret_matters)
{
    *ret_matters = strcmp(gtm_json_str(item, "level", ""), "restore") == 0;
    return *ret_matters ? gtm_json_print(item, false) : NULL;
}

/* Does the section `next` have a text that `base` lacks? True when memory runs out. */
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

/* Zones and pools are not kept as JSON, so their tests compare the structs. */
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

/* Older nodes cannot read the key, whatever its value. */
static bool gains_serials(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t z = 0; z < next->zones_count; z++) {
        const struct gtm_zone_conf *now = &next->zones[z];
        int at = now->has_secondaries_follow ? gtm_intent_zone(base, now->name) : -1;
        if (now->has_secondaries_follow &&
            (at < 0 || !base->zones[at].has_secondaries_follow ||
             (now->secondaries_follow && !base->zones[at].secondaries_follow)))
            return true;
    }
    return false;
}

static bool gains_resolved(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t p = 0; p < next->pools_count; p++) {
        for (size_t e = 0; e < next->pools[p].endpoints_count; e++) {
            const struct gtm_endpoint *now = &next->pools[p].endpoints[e];
            int pool = now->resolved ? gtm_intent_pool(base, next->pools[p].name) : -1;
            int at = pool < 0 ? -1 : gtm_pool_endpoint_near(&base->pools[pool], now->name, e);
            if (now->resolved && (at < 0 || !base->pools[pool].endpoints[at].resolved))
                return true;
        }
    }
    return false;
}

static bool gains_followed(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t p = 0; p < next->policies_count; p++) {
        if (!next->policies[p].followed.name)
            continue;
        int at = gtm_intent_policy(base, next->policies[p].name);
        if (at < 0 || !base->policies[at].followed.name)
            return true;
    }
    return false;
}

/* Older nodes cannot read the keys, whatever their values. */
static bool gains_shifts(const struct gtm_intent *base, const struct gtm_intent *next)
{
    for (size_t i = 0; i < next->pools_count; i++) {
        const struct gtm_pool *p = &next->pools[i];
        bool shifts = p->has_autoshift && p->autoshift;
        bool partial = p->has_partial_failover && p->partial_failover;
        if (!shifts && !partial)
            continue;
        int at = gtm_intent_pool(base, p->name);
        const struct gtm_pool *was = at < 0 ? NULL : &base->pools[at];
        if (!was || shifts > (was->has_autoshift && was->autoshift) ||
            partial > (was->has_partial_failover && was->partial_failover))
            return true;
    }
    return next->later->has_shift_keys && !base->later->has_shift_keys;
}

static bool has_symptoms(const struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->capacity.load_count * GTM_SYMPTOMS; i++)
        if (intent->capacity.load[i / GTM_SYMPTOMS].has_symptom[i % GTM_SYMPTOMS])
            return true;
    return false;
}

static bool gains_symptoms(const struct gtm_intent *base, const struct gtm_intent *next)
{
    return has_symptoms(next) && !has_symptoms(base);
}

static size_t count_nearest(const struct gtm_intent *intent)
{
    size_t count = 0;
    for (size_t z = 0; z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++)
            count += intent->zones[z].names[n].nearest;
    return count;
}

static bool gains_nearest(const struct gtm_intent *base, const struct gtm_intent *next)
{
    return count_nearest(next) > count_nearest(base);
}

enum gtm_feature gtm_group_feature(const struct gtm_group *group)
{
    if (group->driver != GTM_DRIVER_POSTGRESQL)
        return GTM_FEATURE_DRIVERS;
    return group->mode == GTM_GROUP_ASYNCHRONOUS || group->strict ||
                   group->on_store_loss == GTM_STORE_LOSS_FENCE
               ? GTM_FEATURE_GRANTS
               : GTM_FEATURE_GROUPS;
}

/* --- the table --- */

/* One way in which a configuration can use a feature. */
struct use {
    const char *words;   /* for the refusal; NULL ends a list */
    const char *section; /* its items are compared by text_of; NULL: zones_gain is the test */
    item_text_fn *text_of;
    bool (*zones_gain)(const struct gtm_intent *base, const struct gtm_intent *next);
};
#define IN(key, text, what)                                  \
    {                                                        \
        .words = (what), .section = (key), .text_of = (text) \
    }
#define IN_ZONES(test, what)                  \
    {                                         \
        .words = (what), .zones_gain = (test) \
    }
#define USES(...)         \
    (const struct use[])  \
    {                     \
        __VA_ARGS__,      \
        {                 \
            .words = NULL \
        }                 \
    }

/* The names are stored, in this order. A feature without uses is asked for by its own module. */
static const struct {
    enum gtm_feature feature;
    const char *name;
    const struct use *uses;
} features[] = {
    {GTM_FEATURE_GROUPS, "groups", NULL},
    {GTM_FEATURE_GRANTS, "grants", NULL},
    {GTM_FEATURE_CAPACITY, "capacity",
     USES(IN("fleets", whole, "fleets"), IN("capacity", member, "capacity"),
          IN("alerts", whole, "alerts"), IN("signals", whole, "signals"),
          IN("drills", whole, "drills"), IN("plans", whole, "plans"),
          IN("groups", kv, "the key kv of a group"), IN("rules", counting, "a rule with at_least"),
          IN("rules", limiting, "a rule that limits operations, or asks for people"),
          IN("regions", cloud, "the cloud of a region"),
          IN("monitors", prometheus, "a monitor of kind prometheus"))},
    {GTM_FEATURE_DRIVERS, "drivers", NULL},
    {GTM_FEATURE_FAIL_SMALL, "fail-small",
     USES(IN("rollout", member, "rollout"), IN("health", local_verdicts, "health.local_verdicts"),
          IN("regions", fate, "the fate or etcd_members of a region"),
          IN("accepted_fates", whole, "accepted_fates"))},
    {GTM_FEATURE_DNSSEC, "dnssec", USES(IN_ZONES(gains_dnssec, "the dnssec of a zone"))},
    {GTM_FEATURE_RECORDS, "records", USES(IN_ZONES(gains_updates, "the updates of a zone"))},
    {GTM_FEATURE_DB_SAFETY, "db-safety",
     USES(IN("groups", timeouts,
             "a group with failover.after, recovery_timeout, busy_timeout or commit_timeout"))},
    {GTM_FEATURE_DISTANCE, "distance", NULL},
    {GTM_FEATURE_TAKEOVER, "takeover", NULL},
    {GTM_FEATURE_SIGNALS, "signals",
     USES(IN("capacity", load_or_margin, "capacity.load or capacity.margin"),
          IN("signals", login, "a signal with cloudwatch, headers or a login"),
          IN("monitors", login, "a monitor with headers or a login for Prometheus"),
          IN("fleets", later_key, "a fleet with scaling.warm_up"),
          IN("drills", later_key, "a drill with max_remaining"),
          IN("alerts", later_key, "an alert's receiver with docs"))},
    {GTM_FEATURE_DB_MONITORS, "db-monitors",
     USES(IN("monitors", database, "a monitor of kind postgresql or redis"))},
    {GTM_FEATURE_HAPROXY, "haproxy", USES(IN("signals", haproxy, "a signal with haproxy"))},
    {GTM_FEATURE_RESOLVED, "resolved",
     USES(IN_ZONES(gains_resolved, "an endpoint with resolve or discover"))},
    {GTM_FEATURE_FOLLOWED, "followed",
     USES(IN_ZONES(gains_followed, "the followed_by of a policy"))},
    {GTM_FEATURE_SERIALS, "serials",
     USES(IN_ZONES(gains_serials, "the secondaries_follow of a zone"))},
    {GTM_FEATURE_RESTORE, "restore", USES(IN("drills", restoring, "a drill of level restore"))},
    {GTM_FEATURE_SIGNAL_LAG, "signal-lag",
     USES(IN("plans", signal_lag, "a runbook that verifies a signal"))},
    {GTM_FEATURE_LOCAL_FIRST, "local-first",
     USES(IN("groups", local_first,
             "a group with failover.prefer, failover.other_regions or sync.standbys"),
          IN("regions", local_first, "the networks of a region"),
          IN_ZONES(gains_nearest, "a reader's name with steer"))},
    {GTM_FEATURE_LOG_VOTERS, "log-voters", USES(IN("groups", log_voters, "a member with holds"))},
    {GTM_FEATURE_UNDO, "undo", USES(IN("groups", delayed, "a member with a delay"))},
    {GTM_FEATURE_MYSQL, "mysql", USES(IN("groups", mysql, "a group with driver mysql or mariadb"))},
    {GTM_FEATURE_ETCD_CA, "etcd-ca", NULL},
    {GTM_FEATURE_PEOPLE, "hosts-and-people", NULL},
    {GTM_FEATURE_IMPAIRMENT, "impairment",
     USES(IN_ZONES(gains_symptoms, "errors or latency in capacity.load"),
          IN_ZONES(gains_shifts, "autoshift or partial_failover"),
          IN("monitors", keep_alive, "a monitor with keep_alive"),
          IN("monitors", writable, "a monitor with role: writable"),
          IN("signals", hard_stop, "the hard_stop_after of a signal"),
          IN("drills", rehearsing, "a drill with errors"),
          IN("groups", slow_commit, "a group with failover.slow_commit"),
          IN("monitors", errors, "errors in the load of a monitor"))},
    {GTM_FEATURE_RESTARTS, "restarts",
     USES(IN("groups", on_shutdown, "a group with failover.on_shutdown"))},
};
#define FEATURES (sizeof(features) / sizeof(features[0]))
_Static_assert(FEATURES == GTM_FEATURE_COUNT - 1, "each feature has a row");

uint64_t gtm_features_parse(const struct gtm_json *list)
{
    uint64_t set = 0;
    for (const struct gtm_json *item = gtm_json_first(list); item; item = gtm_json_next(item)) {
        const char *name = gtm_json_as_str(item);
        for (size_t i = 0; name && i < FEATURES; i++)
            set |= strcmp(name, features[i].name) == 0 ? UINT64_C(1) << features[i].feature : 0;
    }
    return set;
}

void gtm_features_print(struct gtm_json *list, uint64_t set)
{
    for (size_t i = 0; i < FEATURES; i++)
        if (gtm_features_have(set, features[i].feature))
            gtm_json_append_str(list, features[i].name);
}

const char *gtm_feature_gained(enum gtm_feature feature, const struct gtm_intent *base,
                               const struct gtm_intent *next)
{
    const struct use *use = NULL;
    for (size_t i = 0; i < FEATURES; i++)
        if (features[i].feature == feature)
            use = features[i].uses;
    for (; use && use->words; use++)
        if (use->section ? gains(gtm_intent_section(base, use->section),
                                 gtm_intent_section(next, use->section), use->text_of)
                         : use->zones_gain(base, next))
            return use->words;
    return NULL;
}
