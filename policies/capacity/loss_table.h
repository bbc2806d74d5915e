/* SPDX-License-Identifier: Apache-2.0
 *
 * What people see of a survey: the loss table, and one loss minute by minute. gtmd and gtmctl make
 * the same JSON here (Capacity and CapacitySimulation in deploy/openapi.yaml); what is unknown is
 * null. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_LOSS_TABLE_H
#define GTM_POLICIES_CAPACITY_LOSS_TABLE_H

#include "gtm/base/json.h"
#include "policies/capacity/load_survey.h"

#define POLICY_TABLE_SERVICES 20   /* listed, the worst first, unless a limit says otherwise */
#define POLICY_TABLE_SITES    2000 /* no service is listed after so many sites */
#define POLICY_TABLE_TO       12   /* sites listed for one loss */
#define POLICY_TABLE_WORD     96
#define POLICY_TABLE_CURRENCY 24

/* A fleet at a site, in replicas. Negative = unknown. */
struct policy_table_fleet {
    uint32_t pool;
    uint16_t region;
    const char *name, *mode; /* borrowed. mode NULL: it is known from files only */
    bool acts;
    int64_t ready, floor, needed, ceiling;
    char ceiling_is[POLICY_TABLE_WORD];   /* "HPA maximum" */
    char currency[POLICY_TABLE_CURRENCY]; /* "": it has no prices */
    double price, transfer; /* an hour: of a replica; of a request a second served for another */
    /* Only for promise.h: */
    double per_replica;
    int64_t warm;
    int64_t mixed; /* instances of its mix, whose means `price` and `per_replica` are; or 0 */
    bool mixable;  /* `gtmctl fleet mix` has a plan for it, in force or not */
    double series_per_month; /* from files: its part of what that mix costs over the series */
    bool orders_fail;
    unsigned starts[POLICY_ROOMS];  /* that were measured */
    int64_t start_ms[POLICY_ROOMS]; /* nine of ten took no longer */
};

struct policy_table_of {
    const struct policy_survey *survey; /* with its losses */
    struct policy_study *study;         /* whose survey it is; NULL: it is of a running node */
    int pool;                           /* only the service of this one; -1 = all */
    size_t limit;                       /* of services; 0 = POLICY_TABLE_SERVICES */
    const struct policy_table_fleet *fleets;
    size_t fleets_count;
};

/* A new root; NULL or incomplete: out of memory. */
struct gtm_json *policy_loss_table(const struct policy_table_of *of);

#define POLICY_LOSE_MAX 16 /* regions at once */
struct policy_lose {
    uint16_t region[POLICY_LOSE_MAX];
    size_t count;
    bool calm; /* from a day on which everything serves, not from how it is */
};
/* From "us-east,eu-west" and "now", "normal" or NULL. GTM_ENOTFOUND, GTM_EINVAL. */
int policy_lose_parse(const struct gtm_intent *intent, const char *regions, const char *from,
                      struct policy_lose *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* As policy_loss_table. */
struct gtm_json *policy_simulate(const struct policy_table_of *of, const struct policy_lose *lose);

#endif
