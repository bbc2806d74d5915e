/* SPDX-License-Identifier: Apache-2.0
 *
 * A node's copy of the store as the source of a new one: handing it to another node, looking at the
 * etcd that is to get it, and writing it there. Which copy, and what of it, is
 * gtm/cluster/recover's matter. Of a store that store_etcd.h has opened without `prefixes`; its
 * loop's thread.
 */
#ifndef GTM_COORD_COPY_H
#define GTM_COORD_COPY_H

#include "gtm/coord/card.h"
#include "gtm/coord/store_etcd.h"

struct gtm_map;

#define GTM_STORE_PAGE_BYTES_MAX (4u << 20)

void gtm_store_etcd_card(const struct gtm_store *store, struct gtm_store_card *ret);

/* --- in pages, each with a checksum; they belong together while their revision is the same --- */

/* The wanted keys from the place `from` on; the first is 0. New (gtm_free); NULL: out of memory. */
char *gtm_store_etcd_page(const struct gtm_store *store, size_t from,
                          bool (*wanted)(const char *key), size_t *ret_len);
struct gtm_store_page {
    int64_t revision;
    size_t next; /* the place of the next page; 0 = this was the last */
};
/* Pure. GTM_ECORRUPT, GTM_EUNSUPPORTED, GTM_ENOMEM, or what visit returned. */
int gtm_store_page_parse(const char *text, size_t len, gtm_store_visit_fn *visit, void *arg,
                         struct gtm_store_page *ret, struct gtm_error *err) GTM_MUST_CHECK;

/* --- the etcd that answers, whoever it is --- */

/* chunks: the hashes under "blob/"; the receiver's (gtm_map_free), NULL unless err->code is 0. */
typedef void gtm_store_look_fn(void *arg, const struct gtm_error *err,
                               const struct gtm_store_card *card, struct gtm_map *chunks);
/* By a quorum. done comes once, later. */
int gtm_store_etcd_look(struct gtm_store *store, gtm_store_look_fn *done, void *arg) GTM_MUST_CHECK;

/* Everything is copied. */
struct gtm_store_renewal {
    const char *owner, *reason;
    const struct gtm_store_card *etcd;   /* as it was looked at */
    const struct gtm_store_card *source; /* of the entries, or etcd's own */
    int64_t epoch;                       /* at least */
    /* In order of keys. NULL: what etcd has stays, and only the epoch rises. */
    const struct gtm_store_entry *entries;
    size_t count;
    bool (*stays)(const char *key); /* in etcd, though it is not among them */
};
/* As gtm_store_etcd_restore. GTM_ECONFLICT, with nothing written: etcd's store/id is not the one
 * that was looked at. */
int gtm_store_etcd_renew(struct gtm_store *store, const struct gtm_store_renewal *renewal,
                         gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* --- a node that was not asked --- */

/* Once after this node has begun to follow a store that was recovered from an older copy than its
 * own: the keys under these prefixes that it alone had written or deleted, as it had them (`here`)
 * and as they are now. done is called from inside. False: there is nothing to tell. */
bool gtm_store_etcd_left_behind(struct gtm_store *store, const char *const *prefixes,
                                gtm_store_pairs_fn *done, void *arg);

#endif
