/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a node reads its intent from: cluster_file when it stands alone; in a cluster the revision
 * in data_dir/intent that was in force last, so that it also starts without etcd; before the first
 * one, an empty intent. Worker threads, or the start.
 */
#ifndef GTM_CONFIG_SOURCE_H
#define GTM_CONFIG_SOURCE_H

#include "gtm/base/diag.h"
#include "gtm/base/sha.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"

struct gtm_kept;

enum gtm_intent_occasion {
    GTM_INTENT_START = 0, /* what an earlier version did not run waits: see stored_level.h */
    GTM_INTENT_RELOAD,
    GTM_INTENT_DRY /* the configuration is not to come into force */
};

/* The path of what gtm_intent_source_load would read; NULL: nothing yet, or out of memory. New. */
char *gtm_intent_source_path(const struct gtm_node *node);
/* path NULL: as above. taken: what is in force, see struct gtm_intent_reading. NULL when anything
 * is wrong; diags has all findings. One reference. start: see GTM_INTENT_START. */
struct gtm_intent *gtm_intent_source_load(const struct gtm_node *node, const char *path,
                                          const char *taken, bool start, struct gtm_diags *diags);
/* The same on probation (gtm/traffic/publish/kept.h): a suspect is not parsed, but a finding. */
struct gtm_intent *gtm_intent_source_noted(const struct gtm_node *node, const char *path,
                                           const char *taken, struct gtm_kept *kept,
                                           enum gtm_intent_occasion occasion,
                                           struct gtm_diags *diags);
/* The start, before any load: tells `kept` what an earlier gtmd had in force, and makes the
 * revision that it stepped back to the current one. */
void gtm_intent_source_begin(const struct gtm_node *node, struct gtm_kept *kept);
/* What was in force when gtmd ended: the SHA-256 of the kept text, or GTM_INTENT_TAKEN where the
 * file itself must be it: in a cluster, and after a version that kept none. "": nothing was. */
void gtm_intent_source_taken(const struct gtm_node *node, char ret[GTM_SHA256_HEX_BYTES]);
/* A standalone node's intent as it was good last (gtm/traffic/publish/good.h), with the paths and
 * places of cluster_file; NULL: there is none that can be used. */
struct gtm_intent *gtm_intent_source_good(const struct gtm_node *node);
/* Keeps the text of the intent, which is in force, for that. Does nothing in a cluster, where
 * revisions are kept, and when cluster_file is another one by now. */
int gtm_intent_source_keep(const struct gtm_node *node, const struct gtm_intent *intent,
                           struct gtm_kept *kept, struct gtm_error *err) GTM_MUST_CHECK;
/* The start of a node of a cluster whose saved intent does not load: what was in force last, mended
 * (*ret_last), or else one before it, or the empty one. What is wrong is logged. NULL: out of
 * memory. */
struct gtm_intent *gtm_intent_source_mend(const struct gtm_node *node, struct gtm_kept *kept,
                                          bool *ret_last);
/* Is it the empty one of a node that waits for the first `gtmctl apply`? */
bool gtm_intent_source_empty(const struct gtm_intent *intent);

#endif
