/* SPDX-License-Identifier: Apache-2.0
 *
 * The level of the release with which an operator put the stored configuration in force. The loader
 * needs it, because an upgrade starts nothing (gtm/model/tables/intent_waiting.h).
 *
 * A revision has its level in its manifest, and a standalone node in data_dir/begun. Releases
 * before 0.4.0 left marks instead, there and in intent/cur. They become a level when data_dir is
 * opened.
 *
 * The functions block for the disk, and may be called from any thread.
 */
#ifndef GTM_CONFIG_STORED_LEVEL_H
#define GTM_CONFIG_STORED_LEVEL_H

#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"

/* For the revision whose cluster.yaml is at path. It is 0 if neither its manifest nor the saved
 * copy of etcd tells. */
unsigned gtm_revision_level(const struct gtm_node *node, const char *path);
/* Adds the level to that revision's manifest, unless it has one. A failure is logged. */
void gtm_revision_level_save(const char *path, unsigned level);
/* For a standalone node that has run before. */
unsigned gtm_standalone_level(const struct gtm_node *node);
/* Records that a standalone node has this release's level, unless a part of its active
 * configuration waits. A failure is logged. It does nothing in a cluster. */
void gtm_standalone_level_raise(const struct gtm_node *node, const struct gtm_intent *intent);

#endif
