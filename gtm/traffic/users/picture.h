/* SPDX-License-Identifier: Apache-2.0
 *
 * Where users go, at one moment. Immutable once it is handed out, so any thread may read it; only
 * the control thread counts its references.
 */
#ifndef GTM_TRAFFIC_USERS_PICTURE_H
#define GTM_TRAFFIC_USERS_PICTURE_H

#include "gtm/traffic/publish/publish.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_NO_REGION UINT16_MAX

/* Why users have left a region. */
enum gtm_flow_why {
    GTM_FLOW_DOWN = 0,
    GTM_FLOW_DRAINED, /* by an order, also one that says `down` */
    GTM_FLOW_SHIFTED,
    GTM_FLOW_FULL,
    GTM_FLOW_RECOVERING,
    GTM_FLOW_OTHER, /* degraded endpoints weigh less */
    GTM_FLOW_WHYS
};
extern const char *const gtm_flow_why_words[GTM_FLOW_WHYS];

/* A sparse table of sums; what the three keys are says who has one. */
struct gtm_sum {
    uint32_t of;
    uint16_t from, to;
    double value;
};
struct gtm_sums {
    struct gtm_sum *items;
    size_t count, cap;
};

/* Those whom a policy cannot tell apart. */
struct gtm_asking {
    unsigned policy;
    double per_s;
    size_t lists_count;
    struct policy_regions lists[POLICY_PARTS_MAX];
};

struct gtm_picture {
    unsigned refs;
    struct gtm_intent *intent; /* whose regions these are */
    uint64_t revision;         /* of the view with which it was begun */
    double questions_per_s, window_s;
    size_t nodes_counted, nodes_total;
    uint64_t questions, failed; /* for our zones, since: */
    int64_t since_ms;           /* Unix time */
    bool thinned; /* too many kinds of askers: some of the rare stand for the others */

    bool known;              /* somebody has asked; else all below is 0 */
    double *now, *before;    /* shares by region. `before` sums to 1, `now` with `nowhere` */
    double nowhere;          /* who get SERVFAIL */
    struct gtm_sums flows;   /* of: enum gtm_flow_why; shares, the largest first */
    struct gtm_sums choices; /* from: first region, to: second or none; shares, the largest first */
    struct gtm_sums rates;   /* of: a subject; questions a second */
    struct gtm_asking *asking; /* in any order; only with gtm_intent_surveyed */
    size_t asking_count, asking_cap;
    struct gtm_sums spread; /* of: a subject, to: a region or none; shares of its users */
};
struct gtm_picture *gtm_picture_ref(struct gtm_picture *picture); /* NULL is fine */
void gtm_picture_unref(struct gtm_picture *picture);              /* NULL is fine */

/* Whose figures names share: a policy's, or those of a group's writer or readers. Below
 * gtm_subjects(intent). */
uint32_t gtm_subject_of(const struct gtm_intent *intent, const struct gtm_steered *steered);
size_t gtm_subjects(const struct gtm_intent *intent);
/* The rows of `rates` or `spread` that are of a subject; NULL: none. */
const struct gtm_sum *gtm_sums_of(const struct gtm_sums *sums, uint32_t of, size_t *ret_count);

#endif
