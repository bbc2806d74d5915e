/* SPDX-License-Identifier: Apache-2.0
 *
 * A change of a group as one commit. See executor.h.
 */
#include "gtm/operations/executor.h"

#include "gtm/operations/operations_int.h"

#include <stdio.h>
#include <string.h>

int gtm_group_commit(struct gtm_store *store, const struct gtm_group_write *write,
                     gtm_store_done_fn *done, void *arg)
{
    const struct repl_change *change = write->change;
    struct gtm_store_change changes[REPL_WRITES_MAX + 2];
    struct repl_writes writes;
    char subject[REPL_KEY_BYTES];
    int rc = repl_writes(write->group, change, &writes);
    if (rc)
        return rc;
    size_t count = writes.count;
    memcpy(changes, writes.changes, count * sizeof(changes[0]));
    if (write->only_if)
        changes[count++] = *write->only_if;
    if (change->gated)
        changes[count++] = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = GTM_ORDERS_HEAD, .expect = write->orders_head};
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", write->group->view.spec->name);
    const struct gtm_audit_entry entry = {.time_ms = write->group->view.wall_ms,
                                          .who = write->who,
                                          .role = write->role,
                                          .node = write->node,
                                          .verb = change->verb,
                                          .subject = subject,
                                          .why = write->reason ? write->reason : change->text,
                                          .after = change->has_own ? writes.own : writes.sync};
    const struct gtm_journal_write journal = {.op = &change->op,
                                              .revision = change->begins ? GTM_STORE_ABSENT
                                                                         : write->op_revision,
                                              .entry = change->verb ? &entry : NULL,
                                              .more = changes,
                                              .more_count = count};
    if (change->has_op)
        rc = gtm_journal_commit(store, &journal, done, arg);
    else if (change->verb)
        rc = gtm_audit_commit(store, &entry, changes, count, done, arg);
    else
        rc = gtm_store_commit(store, changes, count, done, arg);
    repl_writes_fini(&writes);
    return rc;
}
