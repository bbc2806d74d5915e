/* SPDX-License-Identifier: Apache-2.0
 *
 * The fates of regions: a table cannot store free keys. And those that are accepted. See
 * gtm/model/fate.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/fate.h"
#include "gtm/model/schema/suggest.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

static const struct gtm_field kind_item = {.type = GTM_T_ENUM, GTM_WORDS(gtm_fate_kind_words)};
static const struct gtm_field accepted_fields[] = {
    TEXT("fate", GTM_F_REQUIRED, GTM_FATE_KEY_MAX + 1 + GTM_FATE_VALUE_MAX,
         "the failure domain: a key, such as country, or one value of a key, such as country=DE or "
         "region=us-east"),
    LIST("takes", GTM_F_SINGLE | GTM_F_UNIQUE, kind_item, 1, GTM_FATE_KINDS,
         "what the loss of this failure domain may take down; default: anything"),
    TEXT("reason", 0, 200, "why the risk is accepted; gtmctl fate shows this"),
};
const struct gtm_table gtm_accepted_fate_table = {.title = "accepted fate",
                                                  GTM_FIELDS(accepted_fields)};

/* --- of regions --- */

struct reading {
    struct gtm_parse *p;
    const char *keys[GTM_FATE_KEYS_MAX]; /* stated by any region */
    size_t keys_count;
};

static bool is_scalar(const struct gtm_yaml_node *node)
{
    return node && node->kind == GTM_YAML_SCALAR;
}

static bool has_fate(struct gtm_parse *p, struct gtm_region *region)
{
    if (!region->fate)
        region->fate = gtm_calloc(1, sizeof(*region->fate));
    p->nomem |= !region->fate;
    return region->fate != NULL;
}

/* The first word under a key stands. */
static void add_word(struct gtm_parse *p, struct gtm_region *region, const char *key,
                     const struct gtm_yaml_node *node, size_t len, bool stated)
{
    if (gtm_fate_word(region, key) || !has_fate(p, region))
        return;
    struct gtm_fate_word word = {
        gtm_strdup(key), gtm_strndup(node->text, len), stated, {node->key_line, node->key_col}};
    if (word.key && word.value) {
        region->fate->words[region->fate->count++] = word;
        return;
    }
    gtm_free(word.key);
    gtm_free(word.value);
    p->nomem = true;
}

static bool take_key(struct reading *r, const struct gtm_yaml_node *member)
{
    size_t len = strlen(member->key);
    for (size_t k = 0; k < r->keys_count; k++)
        if (strcmp(r->keys[k], member->key) == 0)
            return true;
    if (len == 0 || len > GTM_FATE_KEY_MAX || strspn(member->key, KEY_LETTERS) != len)
        gtm_parse_key_error(r->p, member,
                            "a key of 'fate' needs 1 to %d letters, digits, '_' or '-'",
                            GTM_FATE_KEY_MAX);
    else if (strcmp(member->key, GTM_FATE_REGION) == 0)
        gtm_parse_key_error(r->p, member,
                            "each region is the fate 'region' by its name: this key needs another "
                            "word, such as cloud_region");
    else if (r->keys_count == GTM_FATE_KEYS_MAX)
        gtm_parse_key_error(
            r->p, member, "'%s' does not fit: all regions together have at most %d keys of 'fate'",
            member->key, GTM_FATE_KEYS_MAX);
    else
        return (r->keys[r->keys_count++] = member->key) != NULL;
    return false;
}

/* Under `fate` or beside it, it is one thing. */
static void join_domain(struct gtm_parse *p, struct gtm_region *region,
                        const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *beside = gtm_yaml_get(node, GTM_FATE_DOMAIN);
    if (is_scalar(beside))
        add_word(p, region, GTM_FATE_DOMAIN, beside, beside->len, false);
    const char *value = gtm_fate_value(region, GTM_FATE_DOMAIN);
    if (value && is_scalar(beside) && strcmp(value, beside->text) != 0) {
        gtm_parse_key_error(p, beside, "'failure_domain' is given twice, and differs: keep one");
    } else if (value && !beside) {
        region->failure_domain = gtm_strdup(value);
        p->nomem |= !region->failure_domain;
    }
}

static void read_region(struct reading *r, struct gtm_region *region,
                        const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *map = gtm_yaml_get(node, "fate"),
                               *cloud = gtm_yaml_get(node, "cloud"),
                               *etcd = gtm_yaml_get(node, "etcd_members");
    bool is_map = map && map->kind == GTM_YAML_MAP;
    /* gtm_fates_named looks at the first word. */
    for (const struct gtm_yaml_node *m = is_map ? map->first : NULL; m; m = m->next)
        if (is_scalar(m) && take_key(r, m))
            add_word(r->p, region, m->key, m, m->len, true);
    join_domain(r->p, region, node);
    if (is_scalar(cloud)) {
        size_t provider = strcspn(cloud->text, "/");
        add_word(r->p, region, "cloud", cloud, cloud->len, false);
        if (provider > 0 && provider < cloud->len)
            add_word(r->p, region, "provider", cloud, provider, false);
    }
    if (is_scalar(etcd) && has_fate(r->p, region)) {
        region->fate->has_etcd_members = true;
        region->fate->etcd_members = (unsigned)strtoul(etcd->text, NULL, 10);
    }
}

/* --- accepted ones --- */

static void check_accepted(struct gtm_parse *p, const struct gtm_intent *intent,
                           const struct gtm_yaml_node *node)
{
    const char *value = strchr(node->text, '='), *near = NULL;
    unsigned distance = 0;
    char key[GTM_FATE_KEY_MAX + 2];
    bool key_known = false;
    snprintf(key, sizeof(key), "%.*s", (int)strcspn(node->text, "="), node->text);
    for (size_t r = 0; r < intent->regions_count; r++) {
        const char *has = gtm_fate_value(&intent->regions[r], key);
        if (has && gtm_fate_is_meant(node->text, key, has))
            return;
        key_known |= has != NULL;
        if (has && value)
            gtm_suggest_try(value + 1, has, &near, &distance);
    }
    for (size_t r = 0; !key_known && r < intent->regions_count; r++)
        for (size_t w = 0; intent->regions[r].fate && w < intent->regions[r].fate->count; w++)
            gtm_suggest_try(key, intent->regions[r].fate->words[w].key, &near, &distance);
    gtm_parse_warn_at(p, gtm_place_of(node),
                      "no region has the fate '%.200s', so this accepts nothing: %s%s%s",
                      node->text, near ? "did you mean '" : "write KEY or KEY=VALUE, or remove it",
                      near ? near : "", near ? "'?" : "");
}

void gtm_intent_resolve_fates(struct gtm_parse *p, struct gtm_intent *intent,
                              const struct gtm_yaml_node *root)
{
    const struct gtm_yaml_node *regions = gtm_yaml_get(root, "regions"),
                               *accepted = gtm_yaml_get(root, "accepted_fates");
    struct reading reading = {.p = p};
    for (const struct gtm_yaml_node *n = regions ? regions->first : NULL;
         n && n->index < intent->regions_count; n = n->next)
        read_region(&reading, &intent->regions[n->index], n);
    for (const struct gtm_yaml_node *n = accepted ? accepted->first : NULL;
         n && n->index < GTM_FATE_ACCEPTED_MAX; n = n->next)
        if (is_scalar(gtm_yaml_get(n, "fate")))
            check_accepted(p, intent, gtm_yaml_get(n, "fate"));
}
