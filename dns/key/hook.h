/* SPDX-License-Identifier: Apache-2.0
 *
 * A key whose secret stays in an HSM or a KMS: a program of exec_dir signs for it. The manual has
 * what it is given and what it answers (deploy/docs/reference/dnssec.md). Any thread.
 */
#ifndef DNS_KEY_HOOK_H
#define DNS_KEY_HOOK_H

#include "dns/key/key.h"

#define DNS_KEY_HOOK_TIMEOUT_MS 10000

/* The same key, signing by that program; each signature blocks while it runs. exec_dir may be NULL.
 * Whether the program may be run is seen at each signature, so it can be mended while the key
 * lives. timeout_ms 0: DNS_KEY_HOOK_TIMEOUT_MS. NULL: no memory, or hook is no plain file name. */
struct dns_key *dns_key_with_hook(const struct dns_key *key, const char *exec_dir, const char *hook,
                                  unsigned timeout_ms, struct gtm_error *err);

#endif
