/* SPDX-License-Identifier: Apache-2.0
 *
 * Domain names with letters beyond ASCII, as DNS carries them: "münchen" is "xn--mnchen-3ya"
 * (IDNA2008 with the mapping of UTS 46, as browsers do it). Pure, thread-safe.
 */
#ifndef GTM_BASE_IDN_H
#define GTM_BASE_IDN_H

#include "gtm/base/err.h"

#include <stddef.h>

#define GTM_IDN_MAX 1280 /* more than any name needs, with escapes and NUL */

/* Has the text an octet beyond ASCII, so that gtm_idn_name has something to do? */
bool gtm_idn_needed(const char *text, size_t len);

/* Writes each label of a UTF-8 name as ASCII, NUL-terminated. What has a backslash in it means
 * octets and stays, as does a label right before one that starts with '_': instances of services
 * are UTF-8 in DNS (RFC 6763 4.1.1). `service`: such a label follows the name. GTM_EPARSE with a
 * reason that names the label: not UTF-8, a character that no name can have, too long. */
int gtm_idn_name(const char *text, size_t len, bool service, char out[GTM_IDN_MAX],
                 struct gtm_error *err) GTM_MUST_CHECK;

#endif
