/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks the agents for a trial (replication/core/checks/adopt.h). See groups.h.
 */
#include "gtm/coord/docs.h"
#include "gtm/failover/groups/groups.h"

/* lint: late — only over the trial that was seen, and while the group is not applied. */
int gtm_groups_begin_trial(struct gtm_store *store, const char *group, const char *spec,
                           gtm_store_done_fn *done, void *arg)
{
    char key[REPL_KEY_BYTES], spec_key[REPL_KEY_BYTES], secret_key[REPL_KEY_BYTES];
    struct gtm_store_entry own;
    const struct gtm_store_change more[] = {{.kind = GTM_STORE_CHECK,
                                             .key = repl_key(group, "spec", NULL, spec_key),
                                             .expect = GTM_STORE_ABSENT},
                                            {.kind = GTM_STORE_DELETE,
                                             .key = repl_key(group, "secret", NULL, secret_key),
                                             .expect = GTM_STORE_ANY}};
    /* An earlier trial's password is deleted, since it would bind the agents to their old keys. */
    bool in_use = gtm_store_get(store, repl_key(group, "own", NULL, key), &own) == GTM_OK;
    const struct gtm_doc_write write = {.key = repl_key(group, "trial", NULL, key),
                                        .text = spec,
                                        .expect = GTM_DOC_SEEN,
                                        .more = more,
                                        .more_count = in_use ? 1 : 2};
    return gtm_doc_commit(store, &write, done, arg);
}
