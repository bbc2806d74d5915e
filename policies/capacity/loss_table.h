/* SPDX-License-Identifier: Apache-2.0
 *
 * Presents a survey (survey.h) to people: the table of what each region's loss would do, and a
 * simulation of one loss, minute by minute. gtmd and gtmctl both make their JSON here (Capacity and
 * CapacitySimulation in deploy/openapi.yaml); unknown values are null. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_LOSS_TABLE_H
#define GTM_POLICIES_CAPACITY_LOSS_TABLE_H

#include "gtm/base/json.h"
#include "policies/capacity/load_survey.h"

#define POLICY_TABLE_SERVICES 20   /* listed, the worst first, unless a limit says otherwise */
#define POLICY_TABLE_SITES    2000 /* no service is listed after so many sites */
#define POLICY_TABLE_TARGETS  12   /* sites listed for one loss */
#define POLICY_TABLE_LABEL    96
#define POLICY_TABLE_CURRENCY 24

/* A fleet (a scaling target) at one site. Counts are replicas. Negative = unknown. */
struct policy_table_fleet {
    uint32_t pool;
    uint16_t region;
    const char *name, *mode; /* borrowed. mode NULL: it is known from files only */
    bool acts;               /* it is not in dry-run mode */
    int64_t ready, minimum, needed, maximum;
    char maximum_name[POLICY_TABLE_LABEL]; /* such as "HPA maximum"; may be "" */
    char currency[POLICY_TABLE_CURRENCY];  /* "": it has no prices */
    double price, transfer; /* hourly: of a replica; of 1 request/s served for another region */
    /* Only objectives.h reads the rest. */
    double per_replica;
    int64_t warm;
    int64_t mixed; /* instances in its mix, or 0; `price` and `per_replica` are their means */
    bool mixable;  /* `gtmctl fleet mix` has a plan for it, active or not */
    double series_per_month;       /* from files: its part of what that mix costs over the series */
    bool requests_fail;            /* requests to its provider are failing */
    unsigned starts[POLICY_TIERS]; /* how many starts of each tier were measured */
    int64_t start_ms[POLICY_TIERS]; /* their 90th percentile */
};

/* What to present. All pointers are borrowed. */
struct policy_table_input {
    const struct policy_survey *survey; /* after policy_survey_evaluate */
    /* The study that owns the survey; NULL for that of a running node. A call changes the study's
     * figures, so only its owner may make it. */
    struct policy_study *study;
    int pool;     /* only the service of this one; -1 = all */
    size_t limit; /* of services; 0 = POLICY_TABLE_SERVICES */
    const struct policy_table_fleet *fleets;
    size_t fleets_count;
};

/* Returns the loss table, which the caller frees. If memory runs out, it is NULL or incomplete. */
struct gtm_json *policy_loss_table_json(const struct policy_table_input *in);

#define POLICY_LOST_MAX 16 /* regions at once */
/* The regions whose loss is simulated. */
struct policy_scenario {
    uint16_t region[POLICY_LOST_MAX];
    size_t count;
    bool from_normal; /* start with everything serving, not from the present state */
};
/* Parses `regions` ("us-east,eu-west") and `from` ("now", "normal" or NULL). Fails with
 * GTM_ENOTFOUND for an unknown region, and otherwise with GTM_EINVAL. */
int policy_scenario_parse(const struct gtm_intent *intent, const char *regions, const char *from,
                          struct policy_scenario *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Returns the simulation for each service with a site in those regions, the worst first. Ownership
 * and errors are as for policy_loss_table_json. */
struct gtm_json *policy_simulate_loss(const struct policy_table_input *in,
                                      const struct policy_scenario *scenario);

#endif
