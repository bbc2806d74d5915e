/* SPDX-License-Identifier: Apache-2.0
 *
 * From text to intent: read, parse by the tables, resolve names, check. See gtm/model/intent.h.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/model/fate.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/level.h"
#include "gtm/model/schema/config_file.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/intent_waiting.h"

#include <stdlib.h>
#include <string.h>

static void later_free(struct gtm_intent_later *later)
{
    if (!later)
        return;
    gtm_json_free(later->kept);
    for (int i = 0; i < GTM_REF_KIND_COUNT; i++)
        gtm_map_free(later->names[i], NULL);
    gtm_free(later);
}

static void fini(struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->pools_count; i++)
        gtm_free(intent->pools[i].by_name);
    for (size_t i = 0; i < intent->groups_count; i++) {
        gtm_free(intent->groups[i].pairs);
        gtm_free(intent->groups[i].writer_name);
    }
    for (size_t i = 0; i < intent->regions_count; i++)
        gtm_fate_free(intent->regions[i].fate);
    gtm_schema_fini(&gtm_intent_table, intent);
    for (size_t i = 0; i < intent->inactive_count; i++)
        gtm_free(intent->inactive[i].name);
    gtm_free(intent->inactive);
    gtm_free(intent->path);
    later_free(intent->later);
}

static struct gtm_intent *new_intent(const char *path, const char *text, size_t len)
{
    struct gtm_intent *intent = gtm_calloc(1, sizeof(*intent));
    if (!intent)
        return NULL;
    intent->refs = 1;
    intent->fini = fini;
    intent->path = gtm_strdup(path);
    intent->later = gtm_calloc(1, sizeof(*intent->later));
    if (intent->later)
        intent->later->kept = gtm_json_object();
    if (intent->path && intent->later && intent->later->kept &&
        gtm_sha256_hex(text, len, intent->sha256))
        return intent;
    gtm_intent_unref(intent);
    return NULL;
}

static int compare_names(const void *a, const void *b, void *endpoints)
{
    const struct gtm_endpoint *list = endpoints;
    return strcmp(list[*(const uint32_t *)a].name, list[*(const uint32_t *)b].name);
}

/* Endpoints are looked for by name all the time while a cluster works. Without memory they are
 * looked at one by one. */
static void sort_endpoints(struct gtm_pool *pool)
{
    size_t count = pool->endpoints_count;
    pool->by_name = gtm_calloc(count + 1, sizeof(*pool->by_name));
    for (size_t i = 0; pool->by_name && i < count; i++) {
        pool->by_name[i] = (uint32_t)i;
        if (pool->endpoints[i].name)
            continue;
        gtm_free(pool->by_name); /* a wrong file: there are findings */
        pool->by_name = NULL;
    }
    if (pool->by_name)
        qsort_r(pool->by_name, count, sizeof(*pool->by_name), compare_names, pool->endpoints);
}

/* JSON builders remember a failed allocation only by not printing. */
static bool kept_is_whole(const struct gtm_intent *intent)
{
    char *text = gtm_json_print(intent->later->kept, false);
    bool whole = text != NULL;
    gtm_free(text);
    return whole;
}

/* Returns false without memory. */
static bool name_writers(struct gtm_intent *intent, const struct gtm_zone_conf *zone)
{
    for (size_t n = 0; n < zone->names_count; n++) {
        const struct gtm_dynamic_name *one = &zone->names[n];
        if (!one->has_group || one->reader || strpbrk(one->name, "*_") ||
            intent->groups[one->group].writer_name)
            continue;
        intent->groups[one->group].writer_name = strcmp(one->name, "@") == 0
                                                     ? gtm_strdup(zone->name)
                                                     : gtm_asprintf("%s.%s", one->name, zone->name);
        if (!intent->groups[one->group].writer_name)
            return false;
    }
    return true;
}

static void parse_root(struct gtm_parse *p, struct gtm_intent *intent,
                       const struct gtm_yaml_node *root)
{
    p->keep = intent->later->kept;
    gtm_schema_parse(p, &gtm_intent_table, root, intent, NULL);
    if (!intent->has_capacity) /* its defaults, which are not shown as a section of the file */
        gtm_schema_parse(p, &gtm_capacity_table, &(struct gtm_yaml_node){.kind = GTM_YAML_MAP},
                         &intent->capacity, NULL);
    gtm_intent_default_capacity(intent, gtm_json_get(p->keep, "capacity"));
    p->pools = intent->pools;
    if (!p->nomem)
        gtm_schema_resolve(p);
    if (!p->nomem)
        gtm_intent_resolve_paths(p, intent);
    if (!p->nomem)
        gtm_intent_resolve_pairs(p, intent, root);
    if (!p->nomem)
        gtm_intent_resolve_fates(p, intent, root);
    if (!p->nomem)
        gtm_check_intent(p, intent);
    if (!p->nomem && p->diags->errors == 0)
        gtm_intent_default_autoshift(intent);
    if (!p->nomem)
        gtm_check_policies(p, intent);
    if (!p->nomem)
        gtm_check_placement(p, intent, root);
    if (!p->nomem)
        gtm_check_load_sources(p, intent);
    gtm_check_plans_values(p, root);
    gtm_check_drills(p, root);
    if (!p->nomem && p->diags->errors == 0)
        gtm_check_totals(p, intent, root);
    if (!p->nomem && !gtm_intent_list_inactive(intent))
        p->nomem = true;
    for (size_t z = 0; !p->nomem && p->diags->errors == 0 && z < intent->zones_count; z++)
        p->nomem = !name_writers(intent, &intent->zones[z]);
    for (size_t i = 0; i < intent->pools_count; i++)
        sort_endpoints(&intent->pools[i]);
    if (!p->nomem && !kept_is_whole(intent))
        p->nomem = true;
    for (int i = 0; i < GTM_REF_KIND_COUNT; i++) { /* the names outlive the parse */
        intent->later->names[i] = p->registries[i].index;
        p->registries[i].index = NULL;
    }
}

static void *build(struct gtm_parse *p, const struct gtm_config_text *text)
{
    struct gtm_intent *intent = new_intent(p->file, text->text, text->len);
    p->nomem |= intent == NULL;
    if (!intent)
        return NULL;
    p->in_force = p->taken && (strcmp(p->taken, GTM_INTENT_TAKEN) == 0 ||
                               strcmp(p->taken, intent->sha256) == 0);
    intent->later->taken = p->in_force;
    const struct gtm_intent_reading *reading = text->arg;
    unsigned level = reading && reading->has_level ? reading->level : GTM_LEVEL;
    struct gtm_yaml_node *rest = NULL;
    if (level < GTM_LEVEL_SECTIONS && !(rest = gtm_intent_omit_sections(intent, text->root)))
        p->nomem = true;
    parse_root(p, intent, rest ? rest : text->root);
    gtm_free(rest);
    gtm_intent_set_level(intent, level);
    return intent;
}

static void discard(void *intent)
{
    gtm_intent_unref(intent);
}

static const struct gtm_config_kind file_kind = {
    .bytes_max = GTM_YAML_MAX_BYTES, .build = build, .discard = discard};

struct gtm_intent *gtm_intent_parse(const char *path, const char *text, size_t len,
                                    struct gtm_diags *diags)
{
    return gtm_config_parse(&file_kind, path, text, len, diags);
}

struct gtm_intent *gtm_intent_load(const char *path, struct gtm_diags *diags)
{
    return gtm_config_load(&file_kind, path, diags);
}

static struct gtm_config_kind kind_as(const struct gtm_intent_reading *reading)
{
    struct gtm_config_kind kind = file_kind;
    kind.local_dir = reading->local_dir;
    kind.taken = reading->taken;
    kind.arg = reading;
    return kind;
}

struct gtm_intent *gtm_intent_load_as(const char *path, const struct gtm_intent_reading *reading,
                                      struct gtm_diags *diags)
{
    struct gtm_config_kind kind = kind_as(reading);
    return gtm_config_load(&kind, path, diags);
}

struct gtm_intent *gtm_intent_parse_as(const char *path, const char *text, size_t len,
                                       const struct gtm_intent_reading *reading,
                                       struct gtm_diags *diags)
{
    struct gtm_config_kind kind = kind_as(reading);
    return gtm_config_parse(&kind, path, text, len, diags);
}

/* --- what has no effect --- */

struct inactive_list {
    struct gtm_intent *intent;
    size_t cap;
    bool failed;
};

static void add_inactive(struct inactive_list *list, const char *kind, const char *name,
                         struct gtm_srcpos pos)
{
    struct gtm_intent *intent = list->intent;
    char *copy = gtm_strdup(name);
    int rc = copy ? GTM_GROW(intent->inactive, list->cap, intent->inactive_count + 1) : GTM_ENOMEM;
    if (rc != GTM_OK) {
        gtm_free(copy);
        list->failed = true;
        return;
    }
    intent->inactive[intent->inactive_count++] = (struct gtm_inactive){kind, copy, pos};
}

static void add_groups_names(struct inactive_list *list, const struct gtm_zone_conf *zone)
{
    for (size_t i = 0; i < zone->names_count && !list->failed; i++) {
        const struct gtm_dynamic_name *name = &zone->names[i];
        if (name->has_group && name->name && name->group < list->intent->groups_count &&
            !gtm_group_has_agents(&list->intent->groups[name->group]))
            add_inactive(list, "name of a group", name->name, name->pos);
    }
}

bool gtm_intent_list_inactive(struct gtm_intent *intent)
{
    struct inactive_list list = {.intent = intent};
    for (size_t i = 0; i < intent->monitors_count && !list.failed; i++) {
        const struct gtm_monitor *m = &intent->monitors[i];
        if (m->kind == GTM_MONITOR_PROMETHEUS && !m->prometheus && m->name)
            add_inactive(&list, "monitor kind prometheus", m->name, m->pos);
    }
    for (size_t i = 0; i < intent->zones_count && !list.failed; i++)
        add_groups_names(&list, &intent->zones[i]);
    return !list.failed;
}
