/* SPDX-License-Identifier: Apache-2.0
 *
 * A change of a group as one commit. See executor.h.
 */
#include "gtm/failover/groups/executor.h"

#include "gtm/base/mem.h"
#include "gtm/operations/operations.h"
#include "replication/core/documents/evidence.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MORE_MAX  4
#define BATCH_MAX (REPL_WRITES_MAX + 3 /* guards */ + MORE_MAX + REPL_EVIDENCE_RECORDS_MAX)
static_assert(BATCH_MAX <= GTM_JOURNAL_MORE_MAX, "the journal takes them");

/* All changes of one commit, and the keys and texts of those beyond the group's documents. */
struct batch {
    size_t count, more;
    struct gtm_store_change changes[BATCH_MAX];
    char keys[MORE_MAX][REPL_KEY_BYTES], *texts[MORE_MAX];
    char voucher[REPL_DIGEST_BYTES]; /* once the operation ends; else "" */
};

/* Takes ownership of text. */
static void add_put(struct batch *batch, const char *prefix, const char *name, char *text,
                    int64_t expect)
{
    char *key = batch->keys[batch->more];
    snprintf(key, REPL_KEY_BYTES, "%s%s", prefix, name);
    batch->texts[batch->more++] = text;
    batch->changes[batch->count++] =
        (struct gtm_store_change){GTM_STORE_PUT, key, text, text ? strlen(text) : 0, expect, false};
}

/* A scan of the evidence records that the group has in the store. */
struct evidence_scan {
    struct batch *batch;
    char prefix[REPL_KEY_BYTES]; /* of this operation's */
    struct gtm_json *records;    /* NULL while the operation has not ended */
    size_t count, bytes, deleted;
};

/* An operation's records are deleted when it ends. Those of an operation that an earlier release
 * has ended are deleted with any commit. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int take_record(void *arg, const struct gtm_store_entry *entry)
{
    struct evidence_scan *scan = arg;
    bool ours = strncmp(entry->key, scan->prefix, strlen(scan->prefix)) == 0;
    struct gtm_json *record =
        ours && scan->records ? gtm_json_parse(entry->value, entry->value_len, NULL) : NULL;
    scan->count += ours;
    scan->bytes += ours ? entry->value_len : 0;
    if (record)
        gtm_json_append(scan->records, record);
    if ((!ours || scan->records) && scan->deleted++ < REPL_EVIDENCE_RECORDS_MAX)
        scan->batch->changes[scan->batch->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = GTM_STORE_ANY};
    return 0;
}

/* Takes ownership of records. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static void add_archive(const struct gtm_operation *op, struct gtm_json *records, int64_t audit_seq,
                        struct batch *batch)
{
    struct gtm_json *all = repl_evidence_close(op, records, audit_seq);
    char *text = all ? gtm_json_print(all, false) : NULL;
    if (text && gtm_store_value_ok(text, strlen(text)) && repl_evidence_digest(all, batch->voucher))
        add_put(batch, GTM_EVIDENCE_PREFIX, op->id, text, GTM_STORE_ANY);
    else
        gtm_free(text);
    gtm_json_free(all);
}

/* No failover waits for this: without memory a piece of evidence is missing, and the failover
 * record says so. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static void add_evidence(const struct gtm_store *store, const struct gtm_group_write *write,
                         struct batch *batch)
{
    const struct repl_view *view = &write->group->view;
    const struct gtm_operation *op = &write->change->op;
    struct evidence_scan scan = {.batch = batch,
                                 .records = gtm_operation_ended(op) ? gtm_json_array() : NULL};
    struct gtm_audit_head head;
    char all[REPL_KEY_BYTES], number[24];
    int64_t revision;
    if (gtm_audit_read_head(store, &head, &revision, NULL))
        head.seq = 0;
    repl_key(view->spec->name, "evidence", NULL, all);
    snprintf(scan.prefix, sizeof(scan.prefix), "%.100s/%s/", all, op->id);
    bool listed = !gtm_store_list(store, all, take_record, &scan);
    struct gtm_json *record = repl_evidence_of_change(view, write->change, head.seq);
    char *text = record ? gtm_json_print(record, false) : NULL;
    bool fits = listed && text && scan.count < REPL_EVIDENCE_RECORDS_MAX &&
                scan.bytes + strlen(text) <= REPL_EVIDENCE_BYTES_MAX;
    snprintf(number, sizeof(number), "%02zu", scan.count);
    if (fits && !gtm_operation_ended(op))
        add_put(batch, scan.prefix, number, text, GTM_STORE_ANY);
    else
        gtm_free(text);
    if (fits && scan.records)
        gtm_json_append(scan.records, record);
    else
        gtm_json_free(record);
    if (scan.records)
        add_archive(op, scan.records, head.seq, batch);
}

/* A drill's switchover that has closed nothing ends in the commit that begins an operator's. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int abort_drill_move(const struct gtm_store *store, const struct gtm_group_write *write,
                            struct batch *batch)
{
    const struct gtm_operation *next = &write->change->op;
    struct gtm_operation op;
    int64_t revision;
    if (gtm_journal_get(store, write->group->view.own->operation, &op, &revision, NULL))
        return GTM_ECONFLICT;
    op.state = GTM_OPERATION_ABORTED;
    op.ended_ms = op.steps[op.steps_count - 1].ended_ms = next->began_ms;
    snprintf(op.why, sizeof(op.why), "it gave way to %s %s of %s", next->kind, next->id, next->by);
    char *text = gtm_operation_print(&op);
    char *run = text ? gtm_asprintf("{\"v\":1,\"operation\":\"%s\"}", next->id) : NULL;
    add_put(batch, GTM_OPERATION_PREFIX, op.id, text, revision);
    add_put(batch, GTM_RUN_PREFIX, op.subject, run, GTM_STORE_ANY);
    return run ? GTM_OK : GTM_ENOMEM;
}

/* Expects "head/moves" as the gate has read it: the store's copy has not changed since. */
static int add_moves_head(const struct gtm_store *store, const struct repl_view *view,
                          struct batch *batch)
{
    char *text = gtm_asprintf("{\"v\":1,\"group\":\"%s\",\"store_epoch\":%" PRId64 "}",
                              view->spec->name, view->store_epoch);
    add_put(batch, GTM_MOVES_HEAD, "", text, repl_store_entry(store, GTM_MOVES_HEAD).revision);
    return text ? GTM_OK : GTM_ENOMEM;
}

/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int commit_batch(struct gtm_store *store, const struct gtm_group_write *write,
                        const struct repl_writes *writes, const struct batch *batch,
                        gtm_store_done_fn *done, void *arg)
{
    const struct repl_change *change = write->change;
    char subject[REPL_KEY_BYTES];
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", write->group->view.spec->name);
    const struct gtm_audit_entry entry = {.time_ms = write->group->view.wall_ms,
                                          .who = write->who,
                                          .role = write->role,
                                          .node = write->node,
                                          .verb = change->verb,
                                          .subject = subject,
                                          .why = write->reason ? write->reason : change->text,
                                          .after = change->has_own ? writes->own : writes->sync,
                                          .before = batch->voucher[0] ? batch->voucher : NULL};
    const struct gtm_journal_write journal = {.op = &change->op,
                                              .revision = change->ends_drill ? GTM_STORE_ANY
                                                          : change->begins   ? GTM_STORE_ABSENT
                                                                             : write->op_revision,
                                              .entry = change->verb ? &entry : NULL,
                                              .more = batch->changes,
                                              .more_count = batch->count};
    if (change->has_op)
        return gtm_journal_commit(store, &journal, done, arg);
    if (change->verb)
        return gtm_audit_commit(store, &entry, batch->changes, batch->count, done, arg);
    return gtm_store_commit(store, batch->changes, batch->count, done, arg);
}

int gtm_group_commit(struct gtm_store *store, const struct gtm_group_write *write,
                     gtm_store_done_fn *done, void *arg)
{
    const struct repl_change *change = write->change;
    struct repl_writes writes;
    int rc = repl_writes_init(write->group, change, &writes);
    if (rc)
        return rc;
    struct batch batch = {.count = writes.count};
    memcpy(batch.changes, writes.changes, writes.count * sizeof(batch.changes[0]));
    if (write->only_if)
        batch.changes[batch.count++] = *write->only_if;
    if (write->and_if)
        batch.changes[batch.count++] = *write->and_if;
    if (change->gated)
        batch.changes[batch.count++] = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = GTM_ORDERS_HEAD, .expect = write->orders_head};
    if (repl_evidence_due(&write->group->view, change))
        add_evidence(store, write, &batch);
    if (change->ends_drill)
        rc = abort_drill_move(store, write, &batch);
    if (!rc && change->counted)
        rc = add_moves_head(store, &write->group->view, &batch);
    if (!rc)
        rc = commit_batch(store, write, &writes, &batch, done, arg);
    for (size_t i = 0; i < batch.more; i++)
        gtm_free(batch.texts[i]);
    repl_writes_fini(&writes);
    return rc;
}
