/* SPDX-License-Identifier: Apache-2.0
 *
 * What a change of the configuration does, as the API tells it (IntentChange, Reload): short enough
 * for the log of a pipeline, whatever the size of the change.
 */
#ifndef GTM_CTL_CONFIG_CHANGES_H
#define GTM_CTL_CONFIG_CHANGES_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"

#define CTL_CHANGES_LINES 100 /* shown, unless all are asked for */

/* Appends the differences of the item, and whether it undoes newer revisions. seen_by: the command
 * that shows all of them; NULL = here, however long. */
void ctl_add_changes(struct gtm_buf *out, const struct gtm_json *item, const char *seen_by);
/* The same on standard error. */
void ctl_tell_changes(const struct gtm_json *item, const char *seen_by);
/* Appends what its trial in a child process showed; nothing when it has none. */
void ctl_add_trial(struct gtm_buf *out, const struct gtm_json *item);
/* The same on standard error. */
void ctl_tell_trial(const struct gtm_json *item);
/* What is held because it removes so much; CTL_BLOCKED. */
int ctl_tell_mass(const struct gtm_json *item);

#endif
