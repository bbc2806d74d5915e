/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures on their way to a disk or another node: an index, and pieces that it names by prints
 * of their octets. Whoever has a piece already need not fetch it. Prints find damage; whether a
 * signature is genuine is for dns_sign to say. A copy belongs to one thread at a time.
 */
#ifndef DNS_SIGN_COPY_H
#define DNS_SIGN_COPY_H

#include "dns/proof/signed.h"

#define DNS_COPY_HEAD_BYTES 16
#define DNS_COPY_INDEX_MAX  (160u << 10)

struct dns_piece {
    uint64_t print;
    size_t bytes;
    const void *data; /* borrowed from the dns_signed; NULL for what is wanted */
};

/* The same for two that have the same index. */
uint64_t dns_signed_print(const struct dns_signed *signed_);
void dns_signed_index(const struct dns_signed *signed_, struct gtm_buf *out);
/* False: it has no such piece (any more). */
bool dns_signed_piece(const struct dns_signed *signed_, uint64_t print, struct dns_piece *ret);

/* The octets of the index that begins so. GTM_ECORRUPT; GTM_EUNSUPPORTED: of a newer version. */
int dns_copy_index_bytes(const uint8_t head[DNS_COPY_HEAD_BYTES], size_t *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;

struct dns_copy;
/* NULL: err says why. */
struct dns_copy *dns_copy_new(const void *index, size_t len, struct gtm_error *err);
void dns_copy_free(struct dns_copy *copy); /* NULL is fine */
/* Shares the pieces that `from` (may be NULL) has, too. */
void dns_copy_borrow(struct dns_copy *copy, const struct dns_signed *from);
/* What it has by now, only good for borrowing from. Borrowed. */
const struct dns_signed *dns_copy_so_far(const struct dns_copy *copy);
/* The next pieces that it lacks: up to `max`, and beyond the first up to max_bytes. 0: it is whole.
 */
size_t dns_copy_wants(const struct dns_copy *copy, struct dns_piece *ret, size_t max,
                      size_t max_bytes);
/* The next one or more pieces, whole and in that order. GTM_ECORRUPT, GTM_ENOMEM. */
int dns_copy_take(struct dns_copy *copy, const void *data, size_t len,
                  struct gtm_error *err) GTM_MUST_CHECK;
/* One reference on what is good as `saved`; NULL while it is not whole. */
struct dns_signed *dns_copy_whole(struct dns_copy *copy);

#endif
