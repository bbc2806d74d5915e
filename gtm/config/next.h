/* SPDX-License-Identifier: Apache-2.0
 *
 * "intent/next": the roll-out that runs, or ended last (policies/config/rollout.h). The manifest of
 * its revision stands among the others from the beginning, so that every collector spares its
 * chunks; intent/cur names it only once it has passed. One that is taken back keeps its number, and
 * its manifest says why. The loop's thread.
 */
#ifndef GTM_CONFIG_NEXT_H
#define GTM_CONFIG_NEXT_H

#include "gtm/coord/store.h"
#include "gtm/model/revision/manifest.h"
#include "policies/config/rollout.h"

#define GTM_INTENT_NEXT_KEY "intent/next"

/* Returns the key's revision in the store, or GTM_STORE_ABSENT. What cannot be read is no roll-out:
 * all zero. */
int64_t gtm_intent_next_read(const struct gtm_store *store, struct policy_rollout *ret);
/* The manifest of its revision; false: it is gone, or another. */
bool gtm_intent_next_manifest(const struct gtm_store *store, const struct policy_rollout *rollout,
                              struct gtm_store_entry *ret);

/* The changes point into it: it stays where it is. */
struct gtm_intent_next_write {
    struct gtm_store_change changes[3];
    size_t count;
    char key[GTM_MANIFEST_KEY_BYTES];
    char *texts[2];
};
/* All that makes it so in one commit, while the key has the revision `expect`. GTM_ENOMEM;
 * GTM_ECONFLICT: it has passed, but intent/cur or its manifest is another. Always to be ended by
 * gtm_intent_next_write_fini. */
int gtm_intent_next_write(const struct gtm_store *store, const struct policy_rollout *rollout,
                          int64_t expect, struct gtm_intent_next_write *ret) GTM_MUST_CHECK;
void gtm_intent_next_write_fini(struct gtm_intent_next_write *write);
/* The revision that intent/cur names; 0: none, or it cannot be read. */
int64_t gtm_intent_cur_rev(const struct gtm_store *store);

struct gtm_intent_sync;
/* For who removes what the intent in force does not name. False: this node serves another revision
 * than intent/cur names, so that it may be wrong. Else the change that makes a commit fail once
 * that is another. sync NULL: a standalone node, whose intent is the only one. */
bool gtm_intent_cur_guard(const struct gtm_intent_sync *sync, const struct gtm_store *store,
                          struct gtm_store_change *ret_change) GTM_MUST_CHECK;

#endif
