/* SPDX-License-Identifier: Apache-2.0
 *
 * What is written into etcd, made from a node's copy: all that keys.h keeps, but
 *
 *     intent/rev/…   only up to the one in force, and with all its chunks; these are added
 *     view/rev       without its fence, which is a revision of the old etcd
 *     operations     that were open wait for an operator, or end: the copy may not have their end
 *     audit          goes on behind an entry that says which ones are gone
 *
 * Happy path: new → page … → check → wants → chunk … → finish → entries. One thread at a time;
 * only gtm_content_read_disk touches anything outside.
 */
#ifndef GTM_CLUSTER_RECOVER_CONTENT_H
#define GTM_CLUSTER_RECOVER_CONTENT_H

#include "gtm/coord/copy.h"
#include "gtm/model/audit.h"
#include "gtm/model/revision/manifest.h"

#define GTM_CONTENT_BYTES_MAX (2u << 30) /* keys, values and chunks: etcd's default quota */
#define GTM_CONTENT_KEYS_MAX  1200000u
#define GTM_CONTENT_HISTORY   8 /* revisions whose chunks are looked for in data_dir */

struct gtm_content;

/* in_etcd: hashes of the chunks that need not be written; borrowed, may be NULL. NULL: no memory.
 */
struct gtm_content *gtm_content_new(const struct gtm_map *in_etcd);
void gtm_content_free(struct gtm_content *content); /* NULL is fine */

/* The next page of the copy. GTM_ECORRUPT, GTM_EUNSUPPORTED, GTM_ELIMIT, GTM_ENOMEM; GTM_ECONFLICT:
 * it is of another revision than those before. */
int gtm_content_page(struct gtm_content *content, const char *text, size_t len, size_t *ret_next,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* After the last page: is it the copy that the card tells of (GTM_ECONFLICT), and is its revision
 * in force whole (GTM_ECORRUPT)? */
int gtm_content_check(struct gtm_content *content, const struct gtm_store_card *card,
                      struct gtm_error *err) GTM_MUST_CHECK;
const struct gtm_store_card *gtm_content_card(const struct gtm_content *content);

/* A chunk that is not had yet, from the place *at on (0 at first), those of the revision in force
 * first; NULL: there is none. Valid until a list is read. */
const struct gtm_blob_ref *gtm_content_wants(const struct gtm_content *content, size_t *at,
                                             bool *ret_in_force);
/* GTM_ECORRUPT: it has not that hash. GTM_ELIMIT, GTM_ENOMEM. */
int gtm_content_chunk(struct gtm_content *content, const struct gtm_blob_ref *blob,
                      const char *text, size_t len) GTM_MUST_CHECK;
/* Reads the lists of files whose chunks have come. True: there was one, so it wants the chunks of
 * its files too, and places begin at 0 again. */
bool gtm_content_read_lists(struct gtm_content *content);
/* Takes all that it wants and data_dir has. Blocks. */
int gtm_content_read_disk(struct gtm_content *content, const char *data_dir) GTM_MUST_CHECK;

struct gtm_content_finish {
    struct gtm_audit_entry entry; /* who recovers, when and why */
    int64_t chain_in_etcd; /* the last entry of a chain that goes on there; 0 = there is none */
};
/* Appends {what, count} to has, and sentences to missing and to next. GTM_ENOTFOUND: a chunk of the
 * revision in force is lacking. */
int gtm_content_finish(struct gtm_content *content, const struct gtm_content_finish *how,
                       struct gtm_json *report, struct gtm_error *err) GTM_MUST_CHECK;
/* In order of keys; the content's. */
const struct gtm_store_entry *gtm_content_entries(const struct gtm_content *content,
                                                  size_t *ret_count);

/* Appends a sentence to the report's list of that name. */
void gtm_recover_say(struct gtm_json *report, const char *list, const char *fmt, ...)
    GTM_PRINTF(3, 4);

#endif
