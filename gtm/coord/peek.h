/* SPDX-License-Identifier: Apache-2.0
 *
 * A look at what another process's store has saved, without its lock and without writing. Blocks
 * for the disk.
 */
#ifndef GTM_COORD_PEEK_H
#define GTM_COORD_PEEK_H

#include "gtm/coord/store.h"

/* Visits the keys that start with prefix (plain letters and slashes), in no particular order; an
 * entry is borrowed for its visit. GTM_ENOTFOUND, GTM_ECORRUPT and what else reading gives, or what
 * stopped the visit. */
int gtm_store_peek(const char *data_dir, bool in_cluster, const char *prefix,
                   gtm_store_visit_fn *visit, void *arg, struct gtm_error *err) GTM_MUST_CHECK;

#endif
