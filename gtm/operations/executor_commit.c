/* SPDX-License-Identifier: Apache-2.0
 *
 * A change of a group as one commit. See executor.h.
 */
#include "gtm/operations/executor.h"

#include "gtm/base/mem.h"
#include "gtm/operations/operations_int.h"
#include "replication/core/evidence.h"

#include <stdio.h>
#include <string.h>

#define MORE_MAX 5

/* What goes with it beside the group's documents. */
struct steps {
    size_t count, more;
    struct gtm_store_change changes[REPL_WRITES_MAX + MORE_MAX + 3];
    char keys[MORE_MAX][REPL_KEY_BYTES], *texts[MORE_MAX];
    char voucher[REPL_VOUCHER_BYTES]; /* at the end; else "" */
};

/* Takes text; NULL deletes. */
static void add(struct steps *steps, const char *prefix, const char *name, char *text,
                int64_t expect)
{
    char *key = steps->keys[steps->more];
    snprintf(key, REPL_KEY_BYTES, "%s%s", prefix, name);
    steps->texts[steps->more++] = text;
    steps->changes[steps->count++] = (struct gtm_store_change){
        text ? GTM_STORE_PUT : GTM_STORE_DELETE, key, text, text ? strlen(text) : 0, expect, false};
}

/* No failover waits for this: without memory a record is missing, and its certificate says so. */
static void add_evidence(const struct gtm_store *store, const struct gtm_group_write *write,
                         struct steps *steps)
{
    const struct repl_view *view = &write->group->view;
    struct gtm_store_entry entry;
    struct gtm_audit_head head;
    char key[REPL_KEY_BYTES];
    int64_t revision;
    if (gtm_audit_read_head(store, &head, &revision, NULL))
        head.seq = 0;
    struct gtm_json *kept =
        gtm_store_get(store, repl_key(view->spec->name, "evidence", NULL, key), &entry)
            ? NULL
            : gtm_json_parse(entry.value, entry.value_len, NULL);
    struct gtm_json *all = repl_evidence_add(kept, view, write->change, head.seq);
    char *text = all ? gtm_json_print(all, false) : NULL;
    bool fits = text && gtm_store_value_ok(text, strlen(text));
    bool ends = gtm_operation_ended(&write->change->op);
    if (ends)
        add(steps, key, "", NULL, GTM_STORE_ANY);
    if (fits && !ends)
        add(steps, key, "", text, GTM_STORE_ANY);
    else if (fits && repl_evidence_voucher(all, steps->voucher))
        add(steps, GTM_EVIDENCE_PREFIX, write->change->op.id, text, GTM_STORE_ANY);
    else
        gtm_free(text);
    gtm_json_free(all);
    gtm_json_free(kept);
}

/* A drill's switchover that has closed nothing ends in the commit that begins an operator's. */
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

/* As the gate has read it: nothing has come in since. */
static int add_counted(const struct gtm_store *store, const char *group, struct steps *steps)
{
    struct gtm_store_entry head;
    char *text = gtm_asprintf("{\"v\":1,\"group\":\"%s\"}", group);
    add(steps, GTM_MOVES_HEAD, "", text,
        gtm_store_get(store, GTM_MOVES_HEAD, &head) ? GTM_STORE_ABSENT : head.revision);
    return text ? GTM_OK : GTM_ENOMEM;
}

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
        rc = add_counted(store, write->group->view.spec->name, &steps);
    if (!rc)
        rc = send_steps(store, write, &writes, &steps, done, arg);
    for (size_t i = 0; i < steps.more; i++)
        gtm_free(steps.texts[i]);
    repl_writes_fini(&writes);
    return rc;
}
