/* SPDX-License-Identifier: Apache-2.0
 *
 * Every kind of key in the store, and what a recovery does with it. tests/lint/check_keys.py fails
 * when the product has a key that the table has not. Pure.
 */
#ifndef GTM_COORD_KEYS_H
#define GTM_COORD_KEYS_H

#include <stddef.h>

enum gtm_key_fate {
    GTM_KEY_KEPT = 0, /* written back */
    GTM_KEY_LEASED,   /* its node writes it again */
    GTM_KEY_PASSING,  /* a word of the moment, which would pass for a new one */
    GTM_KEY_NO_COPY   /* only etcd has it (GTM_STORE_MIRROR_FROM) */
};
/* Which of the two rules of docs.h hold for a key. */
enum gtm_key_rules {
    GTM_KEY_NO_RULES = 0,
    GTM_KEY_DOCUMENT,     /* both: junk is replaced, and a later version's value is not */
    GTM_KEY_REFUSES_LATER /* only the second, because junk must not pass for an absent value */
};
struct gtm_key_kind {
    const char *prefix;
    enum gtm_key_fate fate;
    const char *what; /* for people, in the plural; NULL: not worth telling */
    enum gtm_key_rules rules;
};
extern const struct gtm_key_kind gtm_key_kinds[];
extern const size_t gtm_key_kinds_count;

/* That with the longest prefix; NULL: a newer version's. */
const struct gtm_key_kind *gtm_key_kind_of(const char *key);
/* One of a newer version is: the node that has sent it knows better. */
bool gtm_key_is_kept(const char *key);
/* Whether the key is a report or a plan that is written in bulk, and that no failover waits for. */
bool gtm_key_can_wait(const char *key);

#endif
