/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns automatic failover on in the operator's cluster.yaml, for a database cluster that is about
 * to be adopted. Pure; any thread.
 */
#ifndef GTM_CTL_FAILOVER_AUTOMATIC_H
#define GTM_CTL_FAILOVER_AUTOMATIC_H

#include <stddef.h>

/* Returns a new text that differs only by the group's `failover.mode: auto`. Returns NULL if the
 * text has a mode or is invalid, or if gtm could not fail that group over by itself without a loss.
 * Relative names in the text are resolved against `path`. */
char *ctl_with_automatic_failover(const char *path, const char *text, size_t len,
                                  const char *group);

#endif
