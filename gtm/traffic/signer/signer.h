/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps this node's zones signed: before they come into force (signing.h), when answers or keys
 * change, and before signatures end. Signs on helper threads; health never waits for it. Control
 * thread.
 *
 * Failure modes: what cannot be signed or saved is a problem and is tried again; what was signed
 * stays. While the clock is doubted (trust.h) nothing is signed.
 */
#ifndef GTM_TRAFFIC_SIGNER_SIGNER_H
#define GTM_TRAFFIC_SIGNER_SIGNER_H

#include "dns/proof/signed.h"
#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/signer/signing.h"
#include "gtm/traffic/signer/trust.h"

#define GTM_SIGNER_FOLDER  "signatures"        /* of data_dir */
#define GTM_SIGNER_HISTORY "zone-history.json" /* in data_dir */

struct gtm_events;

/* All borrowed until gtm_signer_free. Each call may be NULL. */
struct gtm_signer_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock; /* this node's own */
    const char *data_dir;          /* copied */
    bool keyless;                  /* its keys cannot sign: it is lent signatures */
    bool (*may_write)(void *ctx);  /* into data_dir */
    void (*others)(void *ctx, struct gtm_others_time *ret);
    uint64_t (*unsigned_answers)(void *ctx); /* since the start */
    void (*signs_again)(void *ctx); /* what was refused for want of signatures can be tried again */
    void (*compile_again)(void *ctx); /* gtm_signer_in_use has a zone more */
    void *ctx;
};
struct gtm_signer *gtm_signer_new(const struct gtm_signer_opts *opts); /* NULL: out of memory */
/* Before anything comes into force. Both are borrowed until gtm_signer_stop; events may be NULL. */
void gtm_signer_start(struct gtm_signer *signer, struct gtm_publisher *publisher,
                      struct gtm_events *events);
/* Ends all work, and saves what is quickly saved. False: a helper thread is still at a large zone,
 * which gtm_signer_free would wait for. NULL is fine for both; the loop does not run again. */
bool gtm_signer_stop(struct gtm_signer *signer);
void gtm_signer_free(struct gtm_signer *signer);

/* Where keys come from. */
struct gtm_signer_keys {
    /* The zone's keys now, with one reference. NULL: it is not signed; or it should be and they
     * cannot be had here, which err says (else err is left alone). conf_signs: the configuration
     * that is asked for has `dnssec` for it. Quick, from memory; asking changes nothing. */
    const struct dns_keyset *(*of)(void *ctx, const char *zone, bool conf_signs,
                                   struct gtm_error *err);
    void (*serves_other)(void *ctx); /* gtm_signer_serves says something else of a zone */
    bool (*went_back)(void *ctx, const char *zone); /* its keys were destroyed; may be NULL */
    void *ctx;
};
/* Copied. NULL, as at first: nobody is asked any more, and zones keep the keys that they have. */
void gtm_signer_set_keys(struct gtm_signer *signer, const struct gtm_signer_keys *keys);
/* `of` may say something else of a zone. NULL is fine. */
void gtm_signer_keys_changed(struct gtm_signer *signer);
/* Steering tables may be others. Costs nothing now. NULL is fine. */
void gtm_signer_flipped(struct gtm_signer *signer);
/* All sets that the publisher's views have had, up to the one with this revision, have been signed.
 * UINT64_MAX: so have those of the present view. NULL is fine. */
uint64_t gtm_signer_signed_up_to(const struct gtm_signer *signer);
/* Marks the pools of `intent` that steered names answer with, in each zone whose present sets are
 * not all signed. Aliases are not followed. NULL is fine. */
void gtm_signer_lagging_pools(const struct gtm_signer *signer, const struct gtm_intent *intent,
                              bool *ret_pools);
/* Every second: all that goes by the time of day, which may jump. */
void gtm_signer_second(struct gtm_signer *signer);

/* For a start: false while its first answers should wait, because their signatures depend on a
 * clock that other nodes have yet to confirm, or are being made. Begins what is due. */
bool gtm_signer_caught_up(struct gtm_signer *signer);

/* What DNS workers answer from; on a canary the one of two that is further behind. */
struct gtm_signer_serves {
    uint64_t step;          /* of the keys; 0 = it is answered unsigned */
    bool whole;             /* no signature is missing that can be made ahead */
    uint32_t longest_ttl_s; /* also of a zone that is answered unsigned, if it has `dnssec` */
    uint32_t cached_s;      /* for so long, caches may hold answers with an earlier, longer TTL */
    /* The serial no longer follows from the keys and the date, because the clock went back. It
     * would again with a since_s that is so much earlier. 0 = it does. */
    int64_t serial_lead_s;
    int64_t first_end_s;
    size_t signatures, missing;
    const struct dns_keyset *keys; /* or NULL; borrowed until the loop goes on */
};
/* False: the zone is not in force here, or has no text yet. */
bool gtm_signer_serves(const struct gtm_signer *signer, const char *zone,
                       struct gtm_signer_serves *ret);

/* The signatures that are in force, borrowed until the loop goes on. NULL is fine; NULL: none. */
const struct dns_signed *gtm_signer_signed(const struct gtm_signer *signer, const char *zone);
void gtm_signer_each(const struct gtm_signer *signer,
                     void (*visit)(void *arg, const char *zone, const struct dns_signed *signed_),
                     void *arg);

/* With `keyless`: another node's signatures for a zone, which need not be in force, in place of the
 * last ones; NULL: none. Takes a reference. GTM_ENOMEM. */
int gtm_signer_lend(struct gtm_signer *signer, const char *zone,
                    struct dns_signed *signed_) GTM_MUST_CHECK;
void gtm_signer_lend_soon(struct gtm_signer *signer); /* some are on their way: work waits on */
const struct dns_signed *gtm_signer_lent(const struct gtm_signer *signer, const char *zone);
/* Has one of those that are lent now been found wrong, since the last call? */
bool gtm_signer_lent_wrong(struct gtm_signer *signer);

/* The keys that the zone is answered with here: one reference, or NULL. */
const struct dns_keyset *gtm_signer_keys_served(const struct gtm_signer *signer, const char *zone);
/* How many records and names, together, the zone of what is in force may have with its RSA key.
 * UINT64_MAX: it has none. */
uint64_t gtm_signer_room(const struct gtm_signer *signer, const struct gtm_compiled *compiled,
                         size_t zone);

/* This node's own. NULL is fine. */
void gtm_signer_problems(const struct gtm_signer *signer, struct gtm_problem_list *list);
void gtm_signer_metrics(const struct gtm_signer *signer, struct gtm_metrics *m);

#endif
