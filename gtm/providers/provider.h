/* SPDX-License-Identifier: Apache-2.0
 *
 * Providers: how a floor reaches what runs a fleet in one region. They do, and decide nothing: not
 * when, not how many, and not whether to try again. Where an autoscaler owns the count, only its
 * lower bound is written.
 *
 *     open ► (look | check | order)… ► close
 *
 * The loop's thread; nothing blocks. One call at a time: another gets GTM_ESTATE. A call that
 * returns 0 answers exactly once, later and within GTM_ACT_TIMEOUT_MS, unless the provider is
 * closed first; `done` may call anything here. Every order may be repeated: a floor set twice is
 * the same.
 */
#ifndef GTM_PROVIDERS_PROVIDER_H
#define GTM_PROVIDERS_PROVIDER_H

#include "gtm/base/clock.h"
#include "gtm/model/fleet.h"
#include "gtm/model/tables/node.h"

#define GTM_ACT_TIMEOUT_MS   30000
#define GTM_ACT_TEXT_BYTES   400
#define GTM_ACT_NAME_BYTES   128
#define GTM_ACT_MEMO_BYTES   1024
#define GTM_ACT_CEILINGS_MAX 4
#define GTM_ACT_POOLS_MAX    64
#define GTM_ACT_UNKNOWN      (-1) /* of any count here */

struct gtm_loop;

/* Instances of one type, bought in one way. */
struct gtm_act_pool {
    char type[GTM_NAME_MAX + 1];
    bool spot;
    int64_t count;
    bool closed; /* seen: it has none to give, or its quota is used up */
};

struct gtm_act_ceiling {
    char what[GTM_ACT_NAME_BYTES]; /* "HPA maximum", "vCPU quota L-1216C47A" */
    int64_t replicas;              /* that it allows */
};

/* What is there. Counts are replicas. */
struct gtm_act_seen {
    int64_t floor; /* the lower bound in force; without an autoscaler the count that is asked for */
    int64_t own_floor; /* what others set last, before gtm changed it; an order may go below it */
    int64_t wanted;    /* by the autoscaler */
    int64_t ready;     /* that serve */
    int64_t warm; /* that could start without waiting for a machine; unknown: no such thing here */
    int64_t leaving;                     /* of `ready`: have been given notice */
    char autoscaler[GTM_ACT_NAME_BYTES]; /* who owns the count: "HPA prod/www"; "" = nobody */
    char changed_by[GTM_ACT_NAME_BYTES]; /* who wrote the floor last; "" = gtm, or not known */
    char hindrance[GTM_ACT_TEXT_BYTES];  /* why orders come to nothing, and what to do; or "" */
    char remark[GTM_ACT_TEXT_BYTES]; /* what could not be read or done beside the floor; or "" */
    struct gtm_act_ceiling ceilings[GTM_ACT_CEILINGS_MAX];
    size_t ceilings_count;
    struct gtm_act_pool pools[GTM_ACT_POOLS_MAX]; /* where the provider knows instances */
    size_t pools_count;
};

struct gtm_act_order {
    int64_t floor; /* never written above a ceiling of the autoscaler: then that is */
    int64_t warm;  /* room beyond it; a provider that has no such thing ignores it */
    bool release;  /* instead: own_floor is written back, and what gtm made is removed */
    const struct gtm_act_pool *mix; /* what the floor is to consist of; may be NULL. Copied */
    size_t mix_count;
    const char *why; /* one sentence, for those who log it. Copied */
};

struct gtm_act_result {
    /* 0; GTM_EDENIED (token, CA, a right), GTM_ENOTFOUND, GTM_EINVAL (cannot be done so): until
     * somebody mends it. GTM_ECONFLICT, GTM_ELIMIT (throttled), GTM_ETIMEOUT, GTM_EUNREACHABLE,
     * GTM_EIO, GTM_EPARSE, GTM_ENOMEM: later. */
    int code;
    uint64_t retry_ms; /* not before, as the other side said; 0 = it did not */
    const char *text;  /* the call, the answer, and the next step; never a secret. "" with code 0 */
    const struct gtm_act_seen *seen; /* with code 0, after an order as read back; else NULL */
};
typedef void gtm_act_done_fn(void *arg, const struct gtm_act_result *result); /* borrowed */

struct gtm_provider;
struct gtm_provider_ops {
    /* ceilings: also those that cost calls of their own; else they are as read last. */
    int (*look)(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done, void *arg);
    /* A look, and whether an order would be taken; changes nothing. */
    int (*check)(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg);
    int (*order)(struct gtm_provider *provider, const struct gtm_act_order *order,
                 gtm_act_done_fn *done, void *arg);
    void (*close)(struct gtm_provider *provider);
};
struct gtm_provider {
    const struct gtm_provider_ops *ops;
    uint64_t look_ms; /* the least time between two looks that the other side should bear */
    /* The user's own values, as text that only the provider reads. Other tools remove the tags and
     * annotations that hold them too. The caller may store it between calls, and copy it into the
     * next provider of the same object. */
    char memo[GTM_ACT_MEMO_BYTES];
};

struct gtm_provider_opts {
    struct gtm_loop *loop; /* borrowed */
    const struct gtm_clock *clock;
    const struct gtm_intent *intent; /* these two only for the call: what is needed is copied */
    const struct gtm_node *node;
    size_t fleet, region;
};
/* Asks nobody yet. NULL with err: this node has no way to that region, and what to write where. */
struct gtm_provider *gtm_provider_open(const struct gtm_provider_opts *opts, struct gtm_error *err);
void gtm_provider_close(struct gtm_provider *provider); /* NULL is fine */

#endif
