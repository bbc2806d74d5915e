/* SPDX-License-Identifier: Apache-2.0
 *
 * Between content.c, which gathers, and content_finish.c, which mends.
 */
#ifndef GTM_CLUSTER_RECOVER_CONTENT_INT_H
#define GTM_CLUSTER_RECOVER_CONTENT_INT_H

#include "gtm/cluster/recover/content.h"

struct gtm_content {
    /* Keys and values are its own; value NULL: dropped. The first `sorted` are in order. */
    struct gtm_store_entry *entries;
    size_t count, cap, sorted, bytes;
    struct gtm_store_card card;
    size_t place; /* of the next page */
    const struct gtm_map *in_etcd;
    struct gtm_map *chunks; /* hash → text */
    /* Those whose chunks are looked for, the one in force first. */
    struct gtm_manifest *revisions[GTM_CONTENT_HISTORY];
    size_t revisions_count;
    struct gtm_map *of_lists; /* hashes of the chunks whose text is needed even if etcd has them */
    struct gtm_blob_ref *wanted;
    size_t wanted_count, wanted_cap, wanted_in_force;
};

/* Of those in order; NULL: there is none. */
struct gtm_store_entry *content__find(const struct gtm_content *content, const char *key);
/* Appends; takes value (NULL: GTM_ENOMEM), also on failure. Entries may move. */
int content__add(struct gtm_content *content, const char *key, char *value) GTM_MUST_CHECK;
bool content__has_chunk(const struct gtm_content *content, const char *sha256);
/* Gives a manifest its files from the chunks that are here, unless it has them. GTM_ENOTFOUND,
 * GTM_ECORRUPT, GTM_ENOMEM. */
int content__read_list(const struct gtm_content *content,
                       struct gtm_manifest *manifest) GTM_MUST_CHECK;

#endif
