/* SPDX-License-Identifier: Apache-2.0
 *
 * The last epochs of a group, and who was the primary in each. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"

#include "gtm/api/handlers.h"
#include "replication/core/documents/documents.h"

#include <stdlib.h>
#include <string.h>

#define LINEAGE_SHOWN 20

struct lineage {
    size_t prefix_len;
    int64_t first; /* epoch */
    struct gtm_store_entry entries[LINEAGE_SHOWN];
};

static int on_lineage(void *arg, const struct gtm_store_entry *entry)
{
    struct lineage *lineage = arg;
    int64_t epoch = strtoll(entry->key + lineage->prefix_len, NULL, 10);
    if (epoch >= lineage->first && epoch - lineage->first < LINEAGE_SHOWN)
        lineage->entries[epoch - lineage->first] = *entry;
    return 0;
}

static void add_epoch(struct gtm_json *list, const struct repl_spec *spec, int64_t epoch,
                      const struct gtm_store_entry *entry)
{
    struct gtm_json *one = gtm_json_append_object(list), *member = NULL;
    struct gtm_error err = {0};
    struct repl_own own;
    /* One that names a member who has left since does not parse; the name is still worth having. */
    if (repl_own_parse(spec, entry->value, entry->value_len, &own, &err))
        own = repl_own_none;
    int rc = gtm_json_parse_member(entry->value, entry->value_len, "member", &member);
    gtm_json_add_i64(one, "epoch", epoch);
    gtm_json_add_str(one, "member", rc ? NULL : gtm_json_as_str(member));
    gtm_json_add_num_if(one, "timeline", own.timeline, own.timeline);
    gtm_api_add_position(one, "floor", spec, own.floor);
    gtm_json_add_time(one, "since", own.since_ms);
    gtm_json_add_text(one, "operation", own.operation);
    gtm_json_free(member);
}

struct gtm_json *gtm_api_lineage_json(const struct gtm_api_parts *d, const struct repl_view *view)
{
    char prefix[REPL_KEY_BYTES];
    struct lineage lineage = {
        .prefix_len = strlen(repl_key(view->spec->name, "lineage/", NULL, prefix)),
        .first = view->own->epoch > LINEAGE_SHOWN ? view->own->epoch - LINEAGE_SHOWN + 1 : 1};
    if (gtm_store_list(d->store, prefix, on_lineage, &lineage))
        return NULL;
    struct gtm_json *list = gtm_json_array();
    for (int i = 0; i < LINEAGE_SHOWN; i++)
        if (lineage.entries[i].value)
            add_epoch(list, view->spec, lineage.first + i, &lineage.entries[i]);
    return list;
}
