/* SPDX-License-Identifier: Apache-2.0
 *
 * The text of a signed zone that was signed last, for a start that cannot sign the newest: a text
 * is kept as good, or as a primary's copy, before anybody has tried that. It is a second name of
 * the file that held it (FILE.signed), and so takes no room while it is the newest.
 *
 * Blocks for the disk: worker threads, or the start.
 */
#ifndef GTM_TRAFFIC_PUBLISH_ACCEPTED_H
#define GTM_TRAFFIC_PUBLISH_ACCEPTED_H

#include "gtm/traffic/publish/publisher.h"

/* The zone is signed and in force. 0 also when data_dir has no such text of it, or no longer. */
int gtm_accepted_keep(const struct gtm_compiled *compiled, size_t zone,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* Is there one, and is it another text than the zone's? */
bool gtm_accepted_differs(const struct gtm_compiled *compiled, size_t zone);
/* As gtm_compile_with, which has `faults`. refused (may be NULL), by zone: why its text is passed
 * over for the accepted one, which becomes its fault; or NULL. */
struct gtm_compiled *gtm_compile_accepted(const struct gtm_intent *intent,
                                          const struct gtm_compile_opts *opts, char *const *refused,
                                          struct gtm_diags *diags);

#endif
