/* SPDX-License-Identifier: Apache-2.0
 *
 * What a member keeps of the writes that its group lacks. The API never has a row of them.
 */
#include "gtm/api/failover/groups.h"
#include "replication/core/lost_rows/lost_rows.h"

static void add_tail(struct gtm_json *one, const struct repl_spec *spec,
                     const struct repl_report *last)
{
    if (!last || !last->tail.kept_ms) {
        gtm_json_add_null(one, "tail");
        return;
    }
    struct gtm_json *tail = gtm_json_add_object(one, "tail");
    gtm_json_add_time(tail, "kept", last->tail.kept_ms);
    gtm_json_add_i64(tail, "bytes", (int64_t)last->tail.bytes);
    gtm_json_add_i64(tail, "missing_bytes", (int64_t)last->tail.missing_bytes);
    gtm_json_add_num_if(tail, "transactions",
                        last->tail.transactions || !repl_traits(spec)->counts_txns,
                        (double)last->tail.transactions);
    gtm_json_add_text(tail, "tables", last->tail.tables);
    gtm_json_add_text(tail, "folder", last->tail.folder);
}

void gtm_api_add_kept(struct gtm_json *one, const struct repl_spec *spec,
                      const struct repl_report *last)
{
    add_tail(one, spec, last);
    if (!last || !last->lost_rows.kept_ms) {
        gtm_json_add_null(one, "lost_rows");
        return;
    }
    const struct repl_lost_rows *set = &last->lost_rows;
    struct gtm_json *item = gtm_json_add_object(one, "lost_rows");
    gtm_json_add_time(item, "kept", set->kept_ms);
    gtm_json_add_i64(item, "rows", (int64_t)set->rows);
    gtm_json_add_i64(item, "omissions", (int64_t)set->omissions);
    gtm_json_add_i64(item, "sets", set->sets);
    gtm_json_add_bool(item, "unexpected", set->unexpected);
    gtm_json_add_bool(item, "unacknowledged", set->unacknowledged);
    gtm_json_add_bool(item, "incomplete", set->incomplete);
    gtm_json_add_text(item, "tables", set->tables);
    gtm_json_add_str(item, "folder", set->folder);
}
