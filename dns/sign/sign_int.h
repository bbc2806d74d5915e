/* SPDX-License-Identifier: Apache-2.0
 *
 * A pass of dns_sign. It walks twice. The survey marks the signatures that stay and counts those
 * that lack, so that limits are known before anything is signed and each new shard is made at its
 * size; then only the blocks of links in which something lacks are walked again, and filled in.
 */
#ifndef DNS_SIGN_SIGN_INT_H
#define DNS_SIGN_SIGN_INT_H

#include "dns/proof/sigs.h"
#include "dns/sign/sign.h"

#define DNS__BLOCK_LINKS 64
#define DNS__SOURCES_MAX 4
#define DNS__THREADS_MAX 64
#define DNS__AHEAD_MAX_S 7200 /* what is dated later than that from now is of a wrong clock */

struct dns__source {
    const struct dns__sigs *table;
    bool foreign; /* of `saved`, by a key that cannot sign here: to be verified */
};

/* What a pass does for one key. */
struct dns__task {
    struct dns_key *key;
    const struct dns__key_sigs *own; /* in what is being made */
    const struct dns__key_sigs *was; /* in `previous`; may be NULL */
    struct dns__sigs *out;
    /* Where signatures are looked for. What stays of the first stays in its shards. */
    struct dns__source sources[DNS__SOURCES_MAX];
    size_t sources_count;
    atomic_uchar *stays; /* for each signature of the first source; NULL: all do */
    size_t *stays_at;    /* where each shard's begin there */
    bool can_make;
    atomic_bool failed; /* it is not asked again in this pass; who set this has filled `why` */
    struct gtm_error why;
    atomic_uint lacks[DNS__SHARDS_MAX];
};

struct dns__tally {
    size_t static_sets, made, missing, missing_drawn, unverified, clashes;
};

struct dns__pass {
    struct dns_sign_spec spec;
    struct dns_signed *out;
    bool quick; /* only drawn sets are looked at, and go to `recent` */
    /* Not NULL: the chain is an edit of the previous one, and only these places are looked at. */
    const struct dns_chain_edit *edits;
    size_t edits_count;
    bool with_drawn; /* there are some, and not too many */
    size_t links, blocks;
    bool *block_lacks;
    size_t verify_one_in;
    uint64_t verify_salt;
    _Atomic uint64_t wrong; /* the id of one that has failed */
    struct dns__task tasks[DNS_KEYSET_MAX];
    size_t tasks_count;
    struct dns__tally tally;
    struct gtm_error err;
};

/* What one thread has. */
struct dns__hand {
    struct dns__pass *pass;
    struct dns_key_pen *pens[DNS_KEYSET_MAX];
    struct gtm_buf text;
    struct dns__tally tally;
    struct gtm_error err;
};

/* Does units [0, count), on threads where `busy` of them have much to do. Adds to
 * the pass's tally, and sets its err. */
typedef int dns__unit_fn(struct dns__hand *hand, size_t unit);
int dns__hands_run(struct dns__pass *pass, size_t count, size_t busy,
                   dns__unit_fn *fn) GTM_MUST_CHECK;

/* Do a slot's drawn sets need a look in this pass? */
bool dns__slot_is_drawn_anew(const struct dns__pass *pass, uint32_t slot);
int dns__survey(struct dns__pass *pass) GTM_MUST_CHECK;
int dns__fill(struct dns__pass *pass) GTM_MUST_CHECK;

/* Sets `stays` up, before the survey. */
int dns__task_begin(struct dns__task *task) GTM_MUST_CHECK;
/* After it: makes `out`, with what stays and room for what lacks. */
int dns__task_lay_out(struct dns__task *task, struct gtm_error *err) GTM_MUST_CHECK;
/* When all is filled in. */
int dns__seal(struct dns__pass *pass) GTM_MUST_CHECK;

#endif
