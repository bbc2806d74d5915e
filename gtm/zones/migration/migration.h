/* SPDX-License-Identifier: Apache-2.0
 *
 * Where the move of a zone from or to another provider stands (policies/zones/zone_move.h), by a
 * look at its parent and at each name server of both. One look at a time, on a thread of its own;
 * all calls belong to the control thread.
 *
 * Failure modes: a server that is silent holds the move back. Nothing is saved: a wait counts from
 * when this process first saw its state, and a restart begins it anew.
 */
#ifndef GTM_ZONES_MIGRATION_MIGRATION_H
#define GTM_ZONES_MIGRATION_MIGRATION_H

#include "gtm/base/json.h"
#include "gtm/base/loop.h"
#include "gtm/config/config.h"
#include "gtm/coord/module.h"

struct gtm_migration;
struct gtm_signer;

/* Everything is borrowed. */
struct gtm_migration_opts {
    const struct gtm_signer *signer;
};
/* A look that still runs when the module stops ends with an error. Returns NULL when memory runs
 * out. */
struct gtm_migration *gtm_migration_new(const struct gtm_host *host,
                                        const struct gtm_migration_opts *opts);
extern const struct gtm_module gtm_migration_module;

/* move: a ZoneMove, which is taken over; or NULL, and err says why. */
typedef void gtm_migration_done_fn(void *ctx, struct gtm_json *move, const struct gtm_error *err);
/* zone: an index of the intent. servers: the other provider's, as NAME[@ADDRESS], with commas
 * between; NULL: as in the last look, or else the move is from those that only the parent names.
 * 0: done is called later. GTM_EINVAL, GTM_ESTATE, GTM_ELIMIT (another look runs), GTM_ENOMEM. */
int gtm_migration_look(struct gtm_migration *migration, size_t zone, bool away, const char *servers,
                       gtm_migration_done_fn *done, void *ctx,
                       struct gtm_error *err) GTM_MUST_CHECK;

#endif
