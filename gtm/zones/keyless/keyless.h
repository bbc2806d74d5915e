/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures for a node that holds no keys: it fetches them from a node that does, over the API's
 * mutual TLS, and lends them to its gtm/traffic/signer, which verifies them. All once, then the
 * pieces that have changed (dns/sign/copy.h). Control thread.
 *
 * Failure modes: a node that does not answer, falls behind the others or gives a wrong signature is
 * left for another. Without any, what was fetched stays, and a problem says for how long it is
 * good.
 *
 * The source is the node whose configuration and signatures are newest. Among equals, one in this
 * node's region is preferred. After a wrong signature, everything is fetched again, and its source
 * is avoided for about a minute, and for longer after each further one. dns/sign/README.md says how
 * many signatures are verified.
 */
#ifndef GTM_ZONES_KEYLESS_KEYLESS_H
#define GTM_ZONES_KEYLESS_KEYLESS_H

#include "gtm/cluster/cluster.h"
#include "gtm/coord/module.h"
#include "gtm/traffic/signer/signer.h"

#define GTM_KEYLESS_PIECES_MAX 32         /* in one answer */
#define GTM_KEYLESS_BYTES_MAX  (4u << 20) /* the same, unless it is one piece */

struct gtm_keyless;

/* Everything is borrowed. */
struct gtm_keyless_opts {
    struct gtm_signer *signer;
    struct gtm_peers *const *peers; /* points to NULL while the node has no peers */
};
/* Returns NULL when memory runs out. */
struct gtm_keyless *gtm_keyless_new(const struct gtm_host *host,
                                    const struct gtm_keyless_opts *opts);
extern const struct gtm_module gtm_keyless_module;

/* --- what a node with keys gives --- */

/* For its word to the others: {zones, steps, days}, each the more the better. NULL: it signs none.
 */
struct gtm_json *gtm_keyless_word(const struct gtm_signer *signer, int64_t now_s);
/* {print, zones: [{zone, print}]}; without zones when print is `since` (may be NULL). */
struct gtm_json *gtm_keyless_list(const struct gtm_signer *signer, const char *since);
/* Appends the zone's index, or the pieces with these prints (hex, with commas between).
 * GTM_ENOTFOUND: no such zone or piece (any more); GTM_EINVAL, GTM_ELIMIT, GTM_ENOMEM. */
int gtm_keyless_give(const struct gtm_signer *signer, const char *zone, const char *prints,
                     struct gtm_buf *out, struct gtm_error *err) GTM_MUST_CHECK;

#endif
