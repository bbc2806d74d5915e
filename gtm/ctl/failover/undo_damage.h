/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns what `gtmctl undo` has found in a delayed standby's WAL into text, shell commands and a
 * script for psql. A suspect is a transaction that may have done damage, and the target is the one
 * that --before names. A look is the standby, stopped just before the target; a look at tables that
 * are complete at different points has several steps.
 *
 * `item` is the API's Undo, with all pages of its search's "damage" joined. Arguments are borrowed.
 * Each function appends to `out`, in which a lack of memory shows. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_UNDO_DAMAGE_H
#define GTM_CTL_FAILOVER_UNDO_DAMAGE_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"

/* Appends what a suspect did: "dropped public.orders; deleted 20 rows of public.items in shop". The
 * text may have control characters, so clean it before it is printed. */
void ctl_undo_describe(struct gtm_buf *out, const struct gtm_json *item,
                       const struct gtm_json *suspect);
/* The functions below need a search that has a target. This one appends which commits and rows the
 * look lacks. */
void ctl_undo_add_gaps(struct gtm_buf *out, const struct gtm_json *item);
/* Appends the commands that copy data from the look to the primary. None of them changes an
 * existing table. */
void ctl_undo_add_commands(struct gtm_buf *out, const struct gtm_json *item);
/* Appends the psql script that copies `table`, or with NULL the damaged tables, into a new schema.
 * Returns false if this step has no rows to copy; discard the text then. */
bool ctl_undo_add_script(struct gtm_buf *out, const struct gtm_json *item, const char *table);

#endif
