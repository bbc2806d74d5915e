/* SPDX-License-Identifier: Apache-2.0
 *
 * See told.h.
 */
#include "gtm/cluster/told.h"

#include "gtm/base/diag.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/cluster/peers.h"
#include "gtm/cluster/registry.h"
#include "gtm/coord/store_etcd.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define WORST_MAX     6   /* names that are told */
#define TEXT_MAX      300 /* octets of a text; the node itself has the rest */
#define LOOK_MS       2000
#define LOOK_SHARE    500    /* looking takes at most one in so many of the time */
#define NEW_DIGITS_MS 600000 /* "12 s ahead", "13 s ahead": not worth a write each time */

/* --- what this node tells --- */

struct group {
    const struct gtm_json *item; /* the first of its name */
    int64_t count;
};

static size_t group_by_name(const struct gtm_json *items, struct group groups[WORST_MAX])
{
    size_t n = 0, i;
    EACH_ITEM(item, items) {
        const char *name = gtm_json_str(item, "name", "");
        if (gtm_json_is(item, "severity", "note"))
            break; /* they come last */
        for (i = 0; i < n && !gtm_json_is(groups[i].item, "name", name); i++)
            ;
        if (i == WORST_MAX)
            continue;
        if (i == n)
            groups[n++] = (struct group){.item = item};
        groups[i].count++;
    }
    return n;
}

static void add_text(struct gtm_json *one, const char *key, const struct gtm_json *item)
{
    char cut[TEXT_MAX + 8];
    const char *text = gtm_json_str(item, key, "");
    snprintf(cut, sizeof(cut), "%.*s%s", TEXT_MAX, text, strlen(text) > TEXT_MAX ? "…" : "");
    gtm_json_add_str(one, key, cut);
}

/* What makes it another thing to tell: all but the digits of details. */
static void add_mark(struct gtm_buf *mark, const struct group *group)
{
    gtm_buf_addf(mark, "%s %s %s %" PRId64 " ", gtm_json_str(group->item, "name", ""),
                 gtm_json_str(group->item, "severity", ""),
                 gtm_json_str(group->item, "subject", ""), group->count);
    for (const char *c = gtm_json_str(group->item, "detail", ""); *c; c++)
        if (*c < '0' || *c > '9')
            gtm_buf_addc(mark, *c);
    gtm_buf_addc(mark, '\n');
}

static struct gtm_json *make_told(const struct gtm_json *items,
                                  const struct gtm_problem_counts *counts, struct gtm_buf *mark)
{
    static const char *const texts[] = {"name", "severity", "subject", "since", "detail", "hint"};
    struct group groups[WORST_MAX];
    size_t n = group_by_name(items, groups);
    struct gtm_json *told = gtm_json_object();
    gtm_json_add_i64(told, "critical", (int64_t)counts->critical);
    gtm_json_add_i64(told, "warning", (int64_t)counts->warning);
    gtm_buf_addf(mark, "%zu %zu\n", counts->critical, counts->warning);
    struct gtm_json *worst = gtm_json_add_array(told, "worst");
    for (size_t i = 0; i < n; i++) {
        struct gtm_json *one = gtm_json_append_object(worst);
        for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++)
            add_text(one, texts[k], groups[i].item);
        gtm_json_add_i64(one, "count", groups[i].count);
        add_mark(mark, &groups[i]);
    }
    gtm_json_edit(worst, gtm_diag_hide_placed); /* words of this host's files stay here */
    return told;
}

const struct gtm_json *gtm_told_now(struct gtm_told *told)
{
    uint64_t now_ms = gtm_mono_ms(told->clock);
    if (told->json && now_ms < told->next_ms)
        return told->json;
    struct gtm_problem_counts counts;
    struct gtm_buf mark = {0};
    struct gtm_json *items = told->own(told->ctx, &counts);
    struct gtm_json *json = make_told(items, &counts, &mark);
    bool same = told->mark && mark.data && strcmp(told->mark, mark.data) == 0;
    if (same && now_ms < told->made_ms + NEW_DIGITS_MS) {
        gtm_json_free(json);
        gtm_buf_fini(&mark);
    } else {
        gtm_json_free(told->json);
        gtm_free(told->mark);
        told->json = json;
        told->mark = gtm_buf_take(&mark);
        told->made_ms = now_ms;
    }
    gtm_json_free(items);
    uint64_t took_ms = gtm_mono_ms(told->clock) - now_ms;
    told->next_ms = now_ms + (took_ms * LOOK_SHARE > LOOK_MS ? took_ms * LOOK_SHARE : LOOK_MS);
    return told->json;
}

void gtm_told_fini(struct gtm_told *told)
{
    gtm_json_free(told->json);
    gtm_free(told->mark);
    told->json = NULL;
    told->mark = NULL;
}

/* --- what others tell --- */

/* The same of several nodes is one problem. */
struct heard {
    struct gtm_problem problem; /* texts belong to `json` */
    struct gtm_json *json;
    const char *detail;
    int64_t more; /* of the same name, on the first of these nodes */
    char nodes[200];
    size_t count, left_out;
    struct gtm_json *names;
};

struct hearing {
    const struct gtm_peers *peers;
    const char *own_name;
    struct gtm_map *by_text; /* struct heard, in the order of hearing */
    bool fresh;              /* the store is heard */
};

static enum gtm_problem_severity severity_of(const char *word)
{
    return strcmp(word, "critical") == 0 ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING;
}

static void name_node(struct heard *heard, const char *node)
{
    size_t len = strlen(heard->nodes);
    gtm_json_append_str(heard->names, node);
    heard->count++;
    if (heard->left_out || len + strlen(node) + 24 > sizeof(heard->nodes))
        heard->left_out++;
    else
        snprintf(heard->nodes + len, sizeof(heard->nodes) - len, "%s%s", len ? ", " : "", node);
}

static void free_heard(struct heard *heard)
{
    gtm_json_free(heard->json);
    gtm_json_free(heard->names);
    gtm_free(heard);
}

static void hear_one(struct hearing *hearing, const char *node, const struct gtm_json *one)
{
    struct gtm_buf key = {0};
    const char *name = gtm_json_str(one, "name", ""), *subject = gtm_json_str(one, "subject", "");
    const char *detail = gtm_json_str(one, "detail", "");
    const char *severity = gtm_json_str(one, "severity", "");
    if (!*name)
        return;
    gtm_buf_addf(&key, "%s\n%s\n%s\n%s", name, severity, subject, detail);
    struct heard *heard = key.data ? gtm_map_get(hearing->by_text, key.data) : NULL;
    if (!heard && key.data && (heard = gtm_calloc(1, sizeof(*heard))) != NULL) {
        heard->json = gtm_json_copy(one);
        heard->names = gtm_json_array();
        heard->detail = gtm_json_str(heard->json, "detail", "");
        heard->more = gtm_json_i64(one, "count", 1) - 1;
        heard->problem = (struct gtm_problem){
            severity_of(severity), gtm_json_str(heard->json, "name", ""),
            gtm_json_str(heard->json, "subject", ""), gtm_json_str(heard->json, "hint", ""), 0};
        if (gtm_time_parse(gtm_json_str(one, "since", ""), &heard->problem.since_ms))
            heard->problem.since_ms = 0;
        if (gtm_map_put(hearing->by_text, key.data, heard, NULL)) {
            free_heard(heard);
            heard = NULL;
        }
    }
    if (heard)
        name_node(heard, node);
    gtm_buf_fini(&key);
}

static void hear(struct hearing *hearing, const char *node, const struct gtm_json *told)
{
    size_t n = 0;
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(told, "worst"));
         one && n < WORST_MAX; one = gtm_json_next(one), n++)
        hear_one(hearing, node, one);
}

/* What a node answers itself is newer than its entry, and comes also while etcd is away: then what
 * an entry said may be long over. */
static int visit_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct hearing *hearing = arg;
    const char *name = entry->key + strlen(GTM_NODE_KEY_PREFIX);
    const struct gtm_peer *peer = gtm_peers_get(hearing->peers, name);
    if (strcmp(name, hearing->own_name) == 0)
        return 0;
    if (peer && peer->up && peer->problems) {
        hear(hearing, name, peer->problems);
        return 0;
    }
    struct gtm_json *json = hearing->fresh && entry->value
                                ? gtm_json_parse(entry->value, entry->value_len, NULL)
                                : NULL;
    hear(hearing, name, gtm_json_get(json, "problems"));
    gtm_json_free(json);
    return 0;
}

/* Not every node measures etcd's members, but those that do report the same fault. */
static bool is_listed(const struct gtm_problem_list *list, const struct gtm_problem *problem)
{
    if (strcmp(problem->name, "StoreMemberSlow") != 0)
        return false;
    EACH_ITEM(one, list->lists[problem->severity])
        if (gtm_json_is(one, "name", problem->name) &&
            gtm_json_is(one, "subject", problem->subject))
            return true;
    return false;
}

static void add_heard(struct gtm_problem_list *list, const struct heard *heard)
{
    char more[64] = "", others[48] = "";
    if (heard->left_out)
        snprintf(others, sizeof(others), " and %zu more", heard->left_out);
    if (heard->more > 0)
        snprintf(more, sizeof(more), " (and %" PRId64 " more of the kind)", heard->more);
    list->nodes = heard->names;
    gtm_problem_add(list, &heard->problem, "on %s%s: %s%s", heard->nodes, others, heard->detail,
                    more);
    list->nodes = NULL;
}

void gtm_told_problems(const struct gtm_store *store, const struct gtm_peers *peers,
                       const char *own_name, struct gtm_problem_list *list)
{
    struct hearing hearing = {.peers = peers, .own_name = own_name};
    void *value;
    if (!(hearing.by_text = gtm_map_new()))
        return;
    hearing.fresh = gtm_store_etcd_is_fresh(store);
    (void)!gtm_store_list(store, GTM_NODE_KEY_PREFIX, visit_entry, &hearing);
    for (size_t it = 0; gtm_map_next(hearing.by_text, &it, NULL, &value);) {
        struct heard *heard = value;
        if (!is_listed(list, &heard->problem))
            add_heard(list, heard);
        free_heard(heard);
    }
    gtm_map_free(hearing.by_text, NULL);
}
