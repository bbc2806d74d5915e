/* SPDX-License-Identifier: Apache-2.0
 *
 * A change of a group as one commit. See executor.h.
 */
#include "gtm/failover/groups/executor.h"

#include "gtm/base/mem.h"
#include "gtm/operations/operations.h"
#include "replication/core/evidence.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MORE_MAX  4
#define STEPS_MAX (REPL_WRITES_MAX + 3 /* guards */ + MORE_MAX + REPL_EVIDENCE_RECORDS_MAX)
_Static_assert(STEPS_MAX <= GTM_JOURNAL_MORE_MAX, "the journal takes them");

/* All changes of one commit, and the keys and texts of those beyond the group's documents. */
struct steps {
    size_t count, more;
    struct gtm_store_change changes[STEPS_MAX];
    char keys[MORE_MAX][REPL_KEY_BYTES], *texts[MORE_MAX];
    char voucher[REPL_VOUCHER_BYTES]; /* once the operation ends; else "" */
};

/* Takes ownership of text. */
static void add(struct steps *steps, const char *prefix, const char *name, char *text,
                int64_t expect)
{
    char *key = steps->keys[steps->more];
    snprintf(key, REPL_KEY_BYTES, "%s%s", prefix, name);
    steps->texts[steps->more++] = text;
    steps->changes[steps->count++] =
        (struct gtm_store_change){GTM_STORE_PUT, key, text, text ? strlen(text) : 0, expect, false};
}

/* A scan of the evidence records that the group has in the store. */
struct kept {
    struct steps *steps;
    char prefix[REPL_KEY_BYTES]; /* of this operation's */
    struct gtm_json *records;    /* NULL while the operation has not ended */
    size_t count, bytes, deleted;
};

/* An operation's records are deleted when it ends. Those of an operation that an older version has
 * ended are deleted with any commit. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int take_record(void *arg, const struct gtm_store_entry *entry)
{
    struct kept *kept = arg;
    bool ours = strncmp(entry->key, kept->prefix, strlen(kept->prefix)) == 0;
    struct gtm_json *record =
        ours && kept->records ? gtm_json_parse(entry->value, entry->value_len, NULL) : NULL;
    kept->count += ours;
    kept->bytes += ours ? entry->value_len : 0;
    if (record)
        gtm_json_append(kept->records, record);
    if ((!ours || kept->records) && kept->deleted++ < REPL_EVIDENCE_RECORDS_MAX)
        kept->steps->changes[kept->steps->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = GTM_STORE_ANY};
    return 0;
}

/* Takes ownership of records. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static void add_archive(const struct gtm_operation *op, struct gtm_json *records, int64_t audit_seq,
                        struct steps *steps)
{
    struct gtm_json *all = repl_evidence_close(op, records, audit_seq);
    char *text = all ? gtm_json_print(all, false) : NULL;
    if (text && gtm_store_value_ok(text, strlen(text)) &&
        repl_evidence_voucher(all, steps->voucher))
        add(steps, GTM_EVIDENCE_PREFIX, op->id, text, GTM_STORE_ANY);
    else
        gtm_free(text);
    gtm_json_free(all);
}

/* No failover waits for this: without memory a piece of evidence is missing, and the failover
 * record says so. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static void add_evidence(const struct gtm_store *store, const struct gtm_group_write *write,
                         struct steps *steps)
{
    const struct repl_view *view = &write->group->view;
    const struct gtm_operation *op = &write->change->op;
    struct kept kept = {.steps = steps,
                        .records = gtm_operation_ended(op) ? gtm_json_array() : NULL};
    struct gtm_audit_head head;
    char all[REPL_KEY_BYTES], number[24];
    int64_t revision;
    if (gtm_audit_read_head(store, &head, &revision, NULL))
        head.seq = 0;
    repl_key(view->spec->name, "evidence", NULL, all);
    snprintf(kept.prefix, sizeof(kept.prefix), "%.100s/%s/", all, op->id);
    bool listed = !gtm_store_list(store, all, take_record, &kept);
    struct gtm_json *record = repl_evidence_record(view, write->change, head.seq);
    char *text = record ? gtm_json_print(record, false) : NULL;
    bool fits = listed && text && kept.count < REPL_EVIDENCE_RECORDS_MAX &&
                kept.bytes + strlen(text) <= REPL_EVIDENCE_BYTES_MAX;
    snprintf(number, sizeof(number), "%02zu", kept.count);
    if (fits && !gtm_operation_ended(op))
        add(steps, kept.prefix, number, text, GTM_STORE_ANY);
    else
        gtm_free(text);
    if (fits && kept.records)
        gtm_json_append(kept.records, record);
    else
        gtm_json_free(record);
    if (kept.records)
        add_archive(op, kept.records, head.seq, steps);
}

/* A drill's switchover that has closed nothing ends in the commit that begins an operator's. */
/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int add_ousted(const struct gtm_store *store, const struct gtm_group_write *write,
                      struct steps *steps)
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
    add(steps, GTM_OPERATION_PREFIX, op.id, text, revision);
    add(steps, GTM_RUN_PREFIX, op.subject, run, GTM_STORE_ANY);
    return run ? GTM_OK : GTM_ENOMEM;
}

/* Expects "head/moves" as the gate has read it: the store's copy has not changed since. */
static int add_counted(const struct gtm_store *store, const struct repl_view *view,
                       struct steps *steps)
{
    struct gtm_store_entry head;
    char *text = gtm_asprintf("{\"v\":1,\"group\":\"%s\",\"store_epoch\":%" PRId64 "}",
                              view->spec->name, view->store_epoch);
    add(steps, GTM_MOVES_HEAD, "", text,
        gtm_store_get(store, GTM_MOVES_HEAD, &head) ? GTM_STORE_ABSENT : head.revision);
    return text ? GTM_OK : GTM_ENOMEM;
}

/* lint: late — goes with the group's spec, own and sync, over their revisions. */
static int send_steps(struct gtm_store *store, const struct gtm_group_write *write,
                      const struct repl_writes *writes, const struct steps *steps,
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
                                          .before = steps->voucher[0] ? steps->voucher : NULL};
    const struct gtm_journal_write journal = {.op = &change->op,
                                              .revision = change->ousts    ? GTM_STORE_ANY
                                                          : change->begins ? GTM_STORE_ABSENT
                                                                           : write->op_revision,
                                              .entry = change->verb ? &entry : NULL,
                                              .more = steps->changes,
                                              .more_count = steps->count};
    if (change->has_op)
        return gtm_journal_commit(store, &journal, done, arg);
    if (change->verb)
        return gtm_audit_commit(store, &entry, steps->changes, steps->count, done, arg);
    return gtm_store_commit(store, steps->changes, steps->count, done, arg);
}

int gtm_group_commit(struct gtm_store *store, const struct gtm_group_write *write,
                     gtm_store_done_fn *done, void *arg)
{
    const struct repl_change *change = write->change;
    struct repl_writes writes;
    int rc = repl_writes(write->group, change, &writes);
    if (rc)
        return rc;
    struct steps steps = {.count = writes.count};
    memcpy(steps.changes, writes.changes, writes.count * sizeof(steps.changes[0]));
    if (write->only_if)
        steps.changes[steps.count++] = *write->only_if;
    if (write->and_if)
        steps.changes[steps.count++] = *write->and_if;
    if (change->gated)
        steps.changes[steps.count++] = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = GTM_ORDERS_HEAD, .expect = write->orders_head};
    if (repl_evidence_due(&write->group->view, change))
        add_evidence(store, write, &steps);
    if (change->ousts)
        rc = add_ousted(store, write, &steps);
    if (!rc && change->counted)
        rc = add_counted(store, &write->group->view, &steps);
    if (!rc)
        rc = send_steps(store, write, &writes, &steps, done, arg);
    for (size_t i = 0; i < steps.more; i++)
        gtm_free(steps.texts[i]);
    repl_writes_fini(&writes);
    return rc;
}
