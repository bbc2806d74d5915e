/* SPDX-License-Identifier: Apache-2.0
 *
 * What would be lost when etcd's copy of the store, restored from a backup, became the truth: what
 * operators did after the backup, as this node still has it. Orders that were given, and those that
 * were withdrawn and come back; revisions of the intent; entries of the audit chain; written
 * records; commands to fleets. Orders and the revision in force can be written back.
 *
 * Happy path: gtm_losses_new (loop's thread) → gtm_losses_work (any thread; reads chunks of the
 * intent from data_dir) → items, keep.
 */
#ifndef GTM_CLUSTER_LOSSES_H
#define GTM_CLUSTER_LOSSES_H

#include "gtm/coord/store_etcd.h"
#include "gtm/traffic/state/state.h"

#include <string.h>

#define GTM_LOSSES_MAX       5000u       /* told; more are counted */
#define GTM_LOSSES_KEEP_MAX  (64u << 20) /* bytes of chunks that are written back */
#define GTM_LOSS_STATE_BYTES 40

struct gtm_loss {
    const char *kind; /* "order", "intent", "audit", "records", "fleet", "access" */
    char subject[GTM_ORDER_KEY_BYTES]; /* "endpoint/www/a", "intent/7", "audit" */
    char was[GTM_LOSS_STATE_BYTES];    /* "down", "in force" */
    char now[GTM_LOSS_STATE_BYTES];    /* in etcd: "auto", "revision 5 is in force" */
    char owner[GTM_ORDER_OWNER_BYTES]; /* who ordered or applied it; "" = unknown */
    char reason[GTM_ORDER_REASON_BYTES];
    int64_t time_ms;          /* when; Unix time, 0 = unknown */
    bool can_keep;            /* it can be written back */
    const char *here, *there; /* an order's texts; NULL = none */
};

/* Whether an adoption writes it back; `keeps` is the operator's wish. A backup must not give access
 * back to anybody who has lost it since. */
static inline bool gtm_loss_is_kept(const struct gtm_loss *loss, bool keeps)
{
    return loss->can_keep && (keeps || strcmp(loss->kind, "access") == 0);
}

struct gtm_losses {
    struct gtm_loss *items;
    size_t count, cap, more; /* more: not told */
    /* What to give to gtm_store_etcd_adopt; borrows from here. */
    struct gtm_store_change *keep;
    size_t keep_count, keep_cap;
    size_t access_count; /* the last of `keep`: the records of people and hosts */
    int code;            /* GTM_OK, GTM_ENOMEM */
    struct losses__pair *pairs;
    size_t pairs_count, keep_bytes;
    char **texts; /* made here, that keep borrows */
    size_t texts_count, texts_cap;
};

/* For gtm_store_etcd_compare. */
extern const char *const gtm_losses_prefixes[];
/* Copies; NULL: out of memory. */
struct gtm_losses *gtm_losses_new(const struct gtm_store_pair *pairs, size_t count);
void gtm_losses_free(struct gtm_losses *losses); /* NULL is fine */
/* Finds them, and what to write back (data_dir NULL: no intent); sets code. */
void gtm_losses_work(struct gtm_losses *losses, const char *data_dir, int64_t now_ms);

#endif
