/* SPDX-License-Identifier: Apache-2.0
 *
 * A survey is a snapshot of all services (survive.h has the terms): their sites, the source of each
 * figure, and what the loss of each region would do. The loss table, problems and safety checks
 * read it. Pure. Its creator fills it in; once shared it is immutable except for at_ms, and any
 * thread may hold a reference.
 */
#ifndef GTM_POLICIES_CAPACITY_SURVEY_H
#define GTM_POLICIES_CAPACITY_SURVEY_H

#include "policies/capacity/services.h"

/* Where the capacity of a site comes from. */
enum policy_capacity_from {
    POLICY_CAPACITY_UNKNOWN = 0,
    POLICY_CAPACITY_CONFIGURED,
    POLICY_CAPACITY_LEARNED, /* requests ÷ utilisation */
    POLICY_CAPACITY_ALIKE,   /* only utilisation is reported: an endpoint, or a replica, is 1 */
    POLICY_CAPACITY_SIGNAL,
    POLICY_CAPACITY_FROMS
};
extern const char *const policy_capacity_from_names[POLICY_CAPACITY_FROMS]; /* "learned", … */

/* How current a demand is. Only a measured one may lower a minimum of replicas. */
enum policy_demand_kind {
    POLICY_DEMAND_MEASURED = 0,
    POLICY_DEMAND_REMEMBERED, /* users are on their way, or the site does not serve */
    POLICY_DEMAND_STALE,      /* reports have stopped: the last one stands for five minutes */
    POLICY_DEMAND_SILENT,     /* all loads fell to 0 at once: treated like a stale one */
    POLICY_DEMAND_NONE,       /* never reported, or the five minutes are over: unknown */
    POLICY_DEMAND_KINDS
};
extern const char *const policy_demand_names[POLICY_DEMAND_KINDS]; /* "measured", … */

/* What is known of one site, beyond struct policy_site. Negative = unknown. */
struct policy_figures {
    double load;        /* what it serves now, including the users of other sites */
    double latency_ms;  /* as its endpoints report it */
    double units;       /* endpoints that serve, or the replicas of its fleet */
    double per_unit;    /* what one of them carries when it is full */
    double learned;     /* per_unit by the reports, even where the configured one is used */
    double configured;  /* per_unit as configured, even where the learned one is used */
    double utilisation; /* as its endpoints report it */
    double seen_up_to;  /* the greatest utilisation that was learned from */
    enum policy_capacity_from capacity_from;
    enum policy_demand_kind demand_kind;
    bool fleet;        /* `units` are replicas */
    bool late;         /* a new value of one of its signals is overdue */
    unsigned overflow; /* of 1000 arriving users, those that it passes on now */
    uint64_t lag_ms;   /* the delay of its users after a change: the longest TTL and two reports */
};

/* What the loss of one region does to one service, for each tier of capacity. */
struct policy_loss_row {
    uint32_t service;
    uint16_t region;
    enum policy_fit fit[POLICY_TIERS]; /* policy_row_fit combines them */
    double utilisation[POLICY_TIERS], missing[POLICY_TIERS];
    int fullest, unknown; /* sites, for the hot tier; as in struct policy_loss */
};

struct policy_survey {
    int refs;
    struct gtm_intent *intent; /* a reference */
    _Atomic int64_t at_ms;     /* Unix time at which the figures were last known to hold */
    struct policy_services *all;
    struct policy_figures *figures; /* parallel to all->sites */
    struct policy_loss_row *losses; /* sorted; one for each service and region that serves */
    size_t losses_count;
    struct policy_loss_row
        /* By service, and set with `losses`: the state without a loss, ignoring margins and
         * suspicions. */
        *present;
};

/* Returns a survey of policy_services_new(intent) with one reference, only the configured figures,
 * and no losses. Returns NULL if memory runs out, as does policy_survey_copy. */
struct policy_survey *policy_survey_new(const struct gtm_intent *intent);
struct policy_survey *policy_survey_copy(const struct policy_survey *survey); /* without losses */
struct policy_survey *policy_survey_ref(struct policy_survey *survey);        /* NULL is fine */
void policy_survey_unref(struct policy_survey *survey);                       /* NULL is fine */
/* Returns true if both have the same configuration, sites, cohorts and figures, and so the same
 * losses. It compares bytes, so it may miss an equality, but it never invents one. */
bool policy_survey_equal(const struct policy_survey *a, const struct policy_survey *b);
/* Evaluates the loss of the region `lost`, and sets all of ret but its service and region. A loss
 * that leaves less than the margin is short. One that fits only by suspect figures is unknown. */
void policy_fill_loss_row(const struct policy_service *service, int lost,
                          struct policy_loss_row *ret);
/* Computes `losses` and `present`. Call it before the survey is shared. Fails only with
 * GTM_ENOMEM. */
int policy_survey_evaluate(struct policy_survey *survey) GTM_MUST_CHECK;

/* Returns the figures of a service, by site. */
static inline struct policy_figures *policy_figures_of(const struct policy_survey *survey,
                                                       size_t service)
{
    return survey->figures + (survey->all->services[service].sites - survey->all->sites);
}
/* Returns whether the loss is covered by hot or warm capacity. Burst capacity is not guaranteed, so
 * it does not count. */
enum policy_fit policy_row_fit(const struct policy_loss_row *row);
/* Converts a utilisation to per cent. One above 1 gives at least 101, so it never prints as 100. */
double policy_percent(double utilisation);
#define POLICY_LOSS_TEXT 480
/* Describes one of the survey's losses in a sentence, with a remedy if it is short. Returns out. */
const char *policy_row_describe(const struct policy_survey *survey,
                                const struct policy_loss_row *row, char out[POLICY_LOSS_TEXT]);
/* Returns whether the row is unknown because its figures are implausible, rather than missing. */
bool policy_row_is_suspect(const struct policy_service *service, const struct policy_loss_row *row);
/* Describes what is implausible at the site `unknown` of such a row, and the remedy. Returns
 * out. */
const char *policy_describe_suspect(const struct policy_survey *survey, size_t service, size_t site,
                                    char *out, size_t bytes);

#endif
