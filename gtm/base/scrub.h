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

/* For what operators read: hides the passwords and tokens in URLs, and leaves all else. Call it
 * before a text is cut short. NULL is fine. */
void gtm_scrub_passwords(char *text);
/* The same; with same_len, columns stay where they are. Returns what it has found, as bits. */
#define GTM_SCRUB_LOGIN 1u
#define GTM_SCRUB_TOKEN 2u
unsigned gtm_scrub_urls(char *text, bool same_len);

/* For callers below the role admin. Some keys of cluster.yaml can hold a secret in any form: all of
 * a called URL behind its host, the query of a monitor's path, what a monitor sends, and the
 * arguments of programs. This hides those in a configuration or a part of one, and also passwords
 * in other URLs and the values of pairs such as password=VALUE. NULL is fine. */
struct gtm_json;
void gtm_scrub_settings(struct gtm_json *config);
/* Whether YAML may hold such a secret, even in a comment. It need not be whole or valid. `key` is
 * "", or the path of which it is the value, as in to/1/webhook. True if memory runs out. */
bool gtm_scrub_finds_setting(const char *key, const char *yaml);

#endif
