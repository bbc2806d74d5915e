/* SPDX-License-Identifier: Apache-2.0
 *
 * All services at one moment: their sites, where each figure comes from, and what the loss of each
 * region would do. The table, problems and gates read it. Pure. Whoever makes one fills it; once it
 * is shared it is immutable, and any thread may hold a reference.
 */
#ifndef GTM_POLICIES_CAPACITY_SURVEY_H
#define GTM_POLICIES_CAPACITY_SURVEY_H

#include "policies/capacity/services.h"

enum policy_capacity_from {
    POLICY_CAPACITY_UNKNOWN = 0,
    POLICY_CAPACITY_CONFIGURED,
    POLICY_CAPACITY_LEARNED, /* requests ÷ utilisation */
    POLICY_CAPACITY_ALIKE,   /* only utilisation is reported: an endpoint, or a replica, is 1 */
    POLICY_CAPACITY_SIGNAL,
    POLICY_CAPACITY_FROMS
};
extern const char *const policy_capacity_from_words[POLICY_CAPACITY_FROMS]; /* "learned", … */

/* Is a demand to be trusted? Only the first lowers anything. */
enum policy_demand_is {
    POLICY_DEMAND_MEASURED = 0,
    POLICY_DEMAND_REMEMBERED, /* users are on their way, or the site does not serve */
    POLICY_DEMAND_STALE,      /* reports have stopped: the last one stands for five minutes */
    POLICY_DEMAND_SILENT,     /* fell to 0 everywhere at once: the same */
    POLICY_DEMAND_NONE,       /* never reported, or the five minutes are over: unknown */
    POLICY_DEMAND_KINDS
};
extern const char *const policy_demand_words[POLICY_DEMAND_KINDS]; /* "measured", … */

/* Negative = unknown. */
struct policy_figures {
    double load;        /* what it serves now, whosever users they are */
    double latency_ms;  /* as its endpoints report it */
    double units;       /* endpoints that serve, or the replicas of its fleet */
    double per_unit;    /* what one of them carries when it is full */
    double learned;     /* the same by reports, also where a configured figure wins */
    double configured;  /* the same as configured, also where a learned figure wins */
    double utilisation; /* as its endpoints report it */
    double seen_up_to;  /* the greatest utilisation that was learned from */
    enum policy_capacity_from capacity_from;
    enum policy_demand_is demand_is;
    bool fleet;      /* `units` are replicas */
    bool late;       /* a newer number of one of its signals is overdue */
    unsigned shed;   /* in force */
    uint64_t lag_ms; /* how late its users follow an answer: the longest TTL, and two reports */
};

/* One row of the table. */
struct policy_loss_row {
    uint32_t service;
    uint16_t region;
    enum policy_fit fit[POLICY_ROOMS]; /* covered: hot or warm fits. Burst is only a chance */
    double level[POLICY_ROOMS], missing[POLICY_ROOMS];
    int fullest, unknown; /* sites of the service, with hot room; see struct policy_loss */
};

struct policy_survey {
    int refs;
    struct gtm_intent *intent; /* a reference */
    int64_t at_ms;             /* Unix time */
    struct policy_services *all;
    struct policy_figures *figures; /* as all->sites */
    struct policy_loss_row *losses; /* by service and region, where it has a site that serves */
    size_t losses_count;
    struct policy_loss_row
        *present; /* with losses; by service: with no further loss, margin or suspicion */
};

/* As policy_services_new, with unknown figures and no losses. NULL: out of memory. */
struct policy_survey *policy_survey_new(const struct gtm_intent *intent);
struct policy_survey *policy_survey_copy(const struct policy_survey *survey); /* without losses */
struct policy_survey *policy_survey_ref(struct policy_survey *survey);        /* NULL is fine */
void policy_survey_unref(struct policy_survey *survey);                       /* NULL is fine */
/* All of a row but its service and region. A loss that leaves less than the margin is short. One
 * that fits only by suspect figures is unknown. */
void policy_loss_row(const struct policy_service *service, int lost, struct policy_loss_row *ret);
/* Works `losses` out. GTM_ENOMEM. */
int policy_survey_losses(struct policy_survey *survey) GTM_MUST_CHECK;

/* Those of a service's sites. */
static inline struct policy_figures *policy_figures_of(const struct policy_survey *survey,
                                                       size_t service)
{
    return survey->figures + (survey->all->services[service].sites - survey->all->sites);
}
enum policy_fit policy_row_covered(const struct policy_loss_row *row);
/* A utilisation in per cent, where one above 1 is never rounded down to 100. */
double policy_percent(double level);
/* One sentence with its numbers, and what to do where it does not fit. Returns out. */
#define POLICY_LOSS_TEXT 480
const char *policy_row_say(const struct policy_survey *survey, const struct policy_loss_row *row,
                           char out[POLICY_LOSS_TEXT]);
/* Is the row unknown because of figures that are there, but are not believed? */
bool policy_row_questioned(const struct policy_service *service, const struct policy_loss_row *row);
/* What is wrong with the figures of such a site, and what to do. Returns out. */
const char *policy_suspicion_say(const struct policy_survey *survey, size_t service, size_t site,
                                 char *out, size_t bytes);

#endif
