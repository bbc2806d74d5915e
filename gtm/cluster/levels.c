/* SPDX-License-Identifier: Apache-2.0
 *
 * See levels.h.
 */
#include "gtm/cluster/levels.h"

#include "gtm/cluster/registry.h"
#include "gtm/cluster/roster.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/peek.h"
#include "gtm/model/level.h"

#include <stdio.h>
#include <string.h>

/* Level 3 lists these in its entry in place of a level. Beside a node that lacks one, it switches
 * things off, among them the approval of failovers. Only level 3 has the last. */
static const char *const features[] = {
    "groups",      "grants",     "capacity", "drivers",  "fail-small",       "dnssec",
    "records",     "db-safety",  "distance", "takeover", "signals",          "db-monitors",
    "haproxy",     "resolved",   "followed", "serials",  "restore",          "signal-lag",
    "local-first", "log-voters", "undo",     "mysql",    "hosts-and-people", "etcd-ca",
    "impairment",  "restarts"};
#define FEATURES (sizeof(features) / sizeof(features[0]))

unsigned gtm_level_of_entry(const struct gtm_json *entry)
{
    unsigned implied = gtm_json_count(gtm_json_get(entry, "can")) >= FEATURES ? 3 : 0;
    return (unsigned)gtm_json_i64(entry, "level", implied);
}

void gtm_level_add_features(struct gtm_json *list, unsigned level)
{
    for (size_t i = 0; level >= 3 && i < FEATURES; i++)
        gtm_json_append_str(list, features[i]);
}

/* The first nodes that are too far from this level. A name of "" means that there is none. */
struct search {
    const char *self; /* that entry is of this node's previous process; may be NULL */
    bool has_run;     /* this node has run in the cluster at its level */
    struct gtm_node_entry older, newer;
};

static void check_node(void *arg, const struct gtm_node_entry *node)
{
    struct search *search = arg;
    if (search->self && strcmp(node->name, search->self) == 0)
        search->has_run |= node->level >= GTM_LEVEL;
    else if (node->level < GTM_LEVEL_PREVIOUS && !search->older.name[0])
        search->older = *node;
    else if (node->level > GTM_LEVEL + 1 && !search->newer.name[0])
        search->newer = *node;
}

static bool explain(const struct search *search, char why[GTM_LEVELS_TEXT_BYTES])
{
    why[0] = '\0';
    if (search->newer.name[0])
        snprintf(why, GTM_LEVELS_TEXT_BYTES,
                 "node %s runs gtm %s, beside which " GTM_VERSION " is too old to run",
                 search->newer.name, search->newer.build);
    else if (search->older.name[0] && !search->has_run)
        snprintf(why, GTM_LEVELS_TEXT_BYTES,
                 "node %s runs gtm %s, but only " GTM_PREVIOUS_RELEASE " runs beside " GTM_VERSION,
                 search->older.name, search->older.build);
    return why[0] != '\0';
}

bool gtm_levels_are_apart(const struct gtm_store *store, char why[GTM_LEVELS_TEXT_BYTES])
{
    struct search search = {0};
    gtm_nodes_each(store, check_node, &search);
    return explain(&search, why);
}

bool gtm_levels_refuse(const struct gtm_store *store, const char *name,
                       char why[GTM_LEVELS_TEXT_BYTES])
{
    char key[GTM_KNOWN_KEY_BYTES];
    snprintf(key, sizeof(key), GTM_KNOWN_KEY_PREFIX "%s", name);
    struct gtm_json *record = gtm_doc_read(store, key, NULL);
    struct search search = {.self = name, .has_run = gtm_json_i64(record, "level", 0) >= GTM_LEVEL};
    gtm_json_free(record);
    gtm_nodes_each(store, check_node, &search);
    return explain(&search, why);
}

static int check_saved_entry(void *search, const struct gtm_store_entry *entry)
{
    struct gtm_node_entry node;
    if (gtm_node_entry_parse(entry, &node) == GTM_OK)
        check_node(search, &node);
    return GTM_OK;
}

bool gtm_levels_refuse_handover(const struct gtm_node *node, char why[GTM_LEVELS_TEXT_BYTES])
{
    struct gtm_error err = {0};
    struct search search = {.self = node->name};
    return node->has_etcd &&
           gtm_store_peek(node->data_dir, true, GTM_NODE_KEY_PREFIX, check_saved_entry, &search,
                          &err) == GTM_OK &&
           explain(&search, why);
}

static void name_if_older(void *arg, const struct gtm_node_entry *node)
{
    char *name = arg;
    if (!name[0] && node->level < GTM_LEVEL)
        snprintf(name, GTM_NAME_MAX + 1, "%s", node->name);
}

bool gtm_levels_find_older(const struct gtm_store *store, char ret_name[GTM_NAME_MAX + 1])
{
    ret_name[0] = '\0';
    gtm_nodes_each(store, name_if_older, ret_name);
    gtm_roster_each_absent(store, name_if_older, ret_name);
    return ret_name[0] != '\0';
}

void gtm_levels_problems(const struct gtm_store *store, struct gtm_problem_list *list)
{
    char why[GTM_LEVELS_TEXT_BYTES];
    if (gtm_levels_are_apart(store, why))
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "NodeTooOld", "nodes", GTM_LEVELS_STEP, 0},
            "%s; this node applies no configuration meanwhile", why);
}
