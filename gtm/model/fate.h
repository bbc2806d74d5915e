/* SPDX-License-Identifier: Apache-2.0
 *
 * What regions have in common, and so may lose together. A fate is a key with a value, and takes
 * all regions that have it. Keys are the operator's words under `fate`, and three that follow from
 * other keys of a region: failure_domain, cloud, and provider (its cloud before the slash). Part of
 * an intent, and immutable like it; policies/failover/domain.h works out what a fate takes.
 */
#ifndef GTM_MODEL_FATE_H
#define GTM_MODEL_FATE_H

#include "gtm/model/intent.h"

#define GTM_FATE_KEYS_MAX     16 /* different ones under `fate`, in all regions together */
#define GTM_FATE_WORDS_MAX    (GTM_FATE_KEYS_MAX + 3)
#define GTM_FATE_KEY_MAX      32  /* bytes */
#define GTM_FATE_VALUE_MAX    127 /* characters */
#define GTM_FATE_ACCEPTED_MAX 200
#define GTM_FATE_GROUPS_MAX   1000     /* as many as an intent can have */
#define GTM_FATE_REGION       "region" /* the key of the fate that each region is by itself */
#define GTM_FATE_DOMAIN       "failure_domain"

struct gtm_fate_word {
    char *key, *value;
    bool stated; /* under `fate`; then it is unknown of a region that lacks the key */
    struct gtm_srcpos pos;
};

struct gtm_fate {
    struct gtm_fate_word words[GTM_FATE_WORDS_MAX];
    size_t count;
    bool has_etcd_members;
    unsigned etcd_members;
};

/* What a fate can take; the last two are doubts about a key. */
enum gtm_fate_kind {
    GTM_FATE_EVERYTHING = 0,
    GTM_FATE_ETCD,
    GTM_FATE_VANTAGES,
    GTM_FATE_CONTROLLERS,
    GTM_FATE_NAME_SERVERS,
    GTM_FATE_COPIES,  /* all members of a group */
    GTM_FATE_WRITES,  /* a primary, and voters enough to hold an acknowledged write alone */
    GTM_FATE_VOTERS,  /* so many that a primary which lives cannot commit */
    GTM_FATE_TARGETS, /* a primary, and all that may take over from it */
    GTM_FATE_QUORUM,  /* of a group of keys and values */
    GTM_FATE_POLICY,
    GTM_FATE_POOL,
    GTM_FATE_ROOM,
    GTM_FATE_UNKNOWN,
    GTM_FATE_SPELLING,
    GTM_FATE_KINDS
};
extern const char *const gtm_fate_kind_words[GTM_FATE_KINDS]; /* "everything", "etcd", … */

/* Of a region under that key; NULL: it has none. Borrowed. */
const struct gtm_fate_word *gtm_fate_word(const struct gtm_region *region, const char *key);
/* The value alone; for GTM_FATE_REGION the region's name. */
const char *gtm_fate_value(const struct gtm_region *region, const char *key);
bool gtm_fate_shared(const struct gtm_region *a, const struct gtm_region *b, const char *key);
/* Has any region a `fate`? Only that changes what gtm does. */
bool gtm_fates_named(const struct gtm_intent *intent);
/* Does the file use `fate`, etcd_members or accepted_fates? Nobody else is warned. */
bool gtm_fates_stated(const struct gtm_intent *intent);
/* Does "country" or "country=DE" mean this fate? value NULL: the key as a whole. */
bool gtm_fate_is_meant(const char *text, const char *key, const char *value);
void gtm_fate_free(struct gtm_fate *fate); /* NULL is fine */

#endif
