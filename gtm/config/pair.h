/* SPDX-License-Identifier: Apache-2.0
 *
 * Two revisions of the intent that the store still has, to be compared for people. Only the files
 * that differ are read; their chunks come to this node's disk first, and go with its next pruning.
 *
 * Happy path: open → fetch (the loop's thread) → diff (a helper thread) → free (any).
 */
#ifndef GTM_CONFIG_PAIR_H
#define GTM_CONFIG_PAIR_H

#include "gtm/base/json.h"
#include "gtm/coord/store.h"

#define GTM_PAIR_USUAL (-1)

struct gtm_intent_pair;
struct gtm_loop;

struct gtm_intent_pair_opts {
    struct gtm_loop *loop; /* borrowed, as the store */
    struct gtm_store *store;
    const char *data_dir; /* copied */
    int64_t from;         /* 0 = nothing; GTM_PAIR_USUAL = the parent of `to` */
    int64_t to;           /* GTM_PAIR_USUAL = the one that is wanted now */
    int64_t suspect;      /* the revision that this node died of, and does not parse; 0 = none */
};
/* GTM_EBLOCKED for the suspect; GTM_ENOTFOUND, GTM_ECORRUPT, GTM_EUNSUPPORTED, GTM_ENOMEM; err says
 * which revision. */
int gtm_intent_pair_open(const struct gtm_intent_pair_opts *opts, struct gtm_intent_pair **ret,
                         struct gtm_error *err) GTM_MUST_CHECK;
void gtm_intent_pair_free(struct gtm_intent_pair *pair); /* not while it fetches; NULL is fine */

/* done comes once, later; not after GTM_ENOMEM. */
int gtm_intent_pair_fetch(struct gtm_intent_pair *pair,
                          void (*done)(void *arg, int code, const struct gtm_error *err),
                          void *arg) GTM_MUST_CHECK;
/* As gtm_intent_diff_shown, with "from" and "to". From the disk: NULL with err when a chunk is not
 * there, or a text fails its trial (GTM_EPARSE). With `conceal`, see gtm_intent_diff_conceal. */
struct gtm_json *gtm_intent_pair_diff(const struct gtm_intent_pair *pair, bool conceal,
                                      struct gtm_error *err);

#endif
