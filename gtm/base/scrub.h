/* SPDX-License-Identifier: Apache-2.0
 *
 * For text that leaves the house: takes out what looks like a secret. It is the second net: who
 * knows that a value is secret leaves it out. Pure; any thread. Texts are changed in place, and
 * never grow.
 */
#ifndef GTM_BASE_SCRUB_H
#define GTM_BASE_SCRUB_H

#define GTM_SCRUBBED "***"

/* Of a URL, scheme, host and port stay. Gone too: the value behind a name with password, secret,
 * token or the like in it, the word behind Bearer and Basic, a private key in PEM. */
void gtm_scrub(char *text);
/* Every occurrence of a secret that is not empty. */
void gtm_scrub_known(char *text, const char *secret);

#endif
