/* SPDX-License-Identifier: Apache-2.0
 *
 * See survey.h. Pure.
 */
#include "policies/survey.h"

#include "gtm/base/mem.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

const char *const policy_capacity_from_words[POLICY_CAPACITY_FROMS] = {"unknown", "configured",
                                                                       "learned", "alike"};
const char *const policy_demand_words[POLICY_DEMAND_KINDS] = {"measured", "remembered", "stale",
                                                              "silent", "none"};

/* --- life --- */

/* Takes `all`. */
static struct policy_survey *around(struct policy_services *all)
{
    struct policy_survey *survey = all ? gtm_calloc(1, sizeof(*survey)) : NULL;
    if (!survey) {
        policy_services_free(all);
        return NULL;
    }
    survey->refs = 1;
    survey->intent = gtm_intent_ref(all->intent);
    survey->all = all;
    survey->figures = gtm_calloc(all->sites_count + 1, sizeof(*survey->figures));
    if (survey->figures)
        return survey;
    policy_survey_unref(survey);
    return NULL;
}

struct policy_survey *policy_survey_new(const struct gtm_intent *intent)
{
    struct policy_survey *survey = around(policy_services_new(intent));
    for (size_t i = 0; survey && i < survey->all->sites_count; i++) {
        const struct policy_site *site = &survey->all->sites[i];
        bool configured = site->capacity[POLICY_HOT] >= 0 && site->serving > 0;
        survey->figures[i] = (struct policy_figures){
            .load = -1,
            .latency_ms = -1,
            .units = site->serving,
            .per_unit = configured ? site->capacity[POLICY_HOT] / site->serving : -1,
            .learned = -1,
            .configured = -1,
            .utilisation = -1,
            .seen_up_to = -1,
            .capacity_from = configured ? POLICY_CAPACITY_CONFIGURED : POLICY_CAPACITY_UNKNOWN,
            .demand_is = POLICY_DEMAND_NONE};
    }
    return survey;
}

struct policy_survey *policy_survey_copy(const struct policy_survey *from)
{
    struct policy_survey *survey = around(policy_services_copy(from->all));
    if (!survey)
        return NULL;
    survey->at_ms = from->at_ms;
    memcpy(survey->figures, from->figures, from->all->sites_count * sizeof(*from->figures));
    return survey;
}

struct policy_survey *policy_survey_ref(struct policy_survey *survey)
{
    if (survey)
        __atomic_add_fetch(&survey->refs, 1, __ATOMIC_RELAXED);
    return survey;
}

void policy_survey_unref(struct policy_survey *survey)
{
    if (!survey || __atomic_sub_fetch(&survey->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    policy_services_free(survey->all);
    gtm_intent_unref(survey->intent);
    gtm_free(survey->figures);
    gtm_free(survey->losses);
    gtm_free(survey);
}

/* --- losses --- */

static bool same_room(const struct policy_service *s, int a, int b)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].capacity[a] != s->sites[i].capacity[b])
            return false;
    return true;
}

void policy_loss_row(const struct policy_service *s, int lost, struct policy_loss_row *ret)
{
    struct policy_loss loss;
    for (int room = 0; room < POLICY_ROOMS; room++) {
        if (room == POLICY_HOT || !same_room(s, room, room - 1))
            policy_survive(s, lost, (enum policy_room)room, &loss);
        ret->fit[room] = loss.fit;
        ret->level[room] = loss.level;
        ret->missing[room] = loss.missing;
        if (room == POLICY_HOT) {
            ret->fullest = loss.fullest;
            ret->unknown = loss.unknown;
        }
    }
}

int policy_survey_losses(struct policy_survey *survey)
{
    const struct policy_services *all = survey->all;
    gtm_free(survey->losses);
    survey->losses_count = 0;
    survey->losses = gtm_calloc(all->sites_count + all->count + 1, sizeof(*survey->losses));
    if (!survey->losses)
        return GTM_ENOMEM;
    survey->present = survey->losses + all->sites_count;
    for (size_t n = 0; n < all->count; n++) {
        const struct policy_service *s = &all->services[n];
        struct policy_regionset serving = {{0}};
        survey->present[n].service = (uint32_t)n;
        policy_loss_row(s, POLICY_NO_LOSS, &survey->present[n]);
        for (size_t i = 0; i < s->sites_count; i++)
            serving.bits[s->sites[i].region / 64] |= (uint64_t)s->sites[i].serves
                                                     << (s->sites[i].region % 64);
        for (size_t w = 0; w < sizeof(serving.bits) / sizeof(serving.bits[0]); w++) {
            for (uint64_t left = serving.bits[w]; left; left &= left - 1) {
                struct policy_loss_row *row = &survey->losses[survey->losses_count++];
                row->service = (uint32_t)n;
                row->region = (uint16_t)(w * 64 + (size_t)__builtin_ctzll(left));
                policy_loss_row(s, row->region, row);
            }
        }
    }
    return GTM_OK;
}

enum policy_fit policy_row_covered(const struct policy_loss_row *row)
{
    return row->fit[POLICY_WARM] == POLICY_FITS ? POLICY_FITS : row->fit[POLICY_HOT];
}

/* --- for people --- */

static void say_unknown(const struct policy_survey *survey, const struct policy_loss_row *row,
                        char *out, size_t bytes)
{
    const struct policy_site *site = &survey->all->services[row->service].sites[row->unknown];
    const char *region = survey->intent->regions[site->region].name;
    if (site->demand < 0)
        snprintf(out, bytes,
                 "the load in %s is not known: let a monitor of pool %s read requests_per_s or "
                 "load",
                 region, survey->intent->pools[site->pool].name);
    else
        snprintf(out, bytes,
                 "the capacity in %s is not known: give its endpoints one, or let them report "
                 "both requests_per_s and load",
                 region);
}

static void say_short(const struct policy_survey *survey, const struct policy_loss_row *row,
                      const char *fullest, char *out, size_t bytes)
{
    const struct policy_figures *f = &policy_figures_of(survey, row->service)[row->fullest];
    double missing = row->missing[POLICY_WARM];
    const char *units = f->fleet ? "replica" : "endpoint";
    double more = f->per_unit > 0 ? ceil(missing / f->per_unit - 1e-6) : 0;
    int at = snprintf(out, bytes, "%s would be at %.0f %%", fullest,
                      fmax(row->level[POLICY_HOT] * 100, 101));
    if (f->capacity_from != POLICY_CAPACITY_ALIKE)
        at += snprintf(out + at, bytes - (size_t)at, ", and %.0f requests a second have no room",
                       ceil(missing));
    snprintf(out + at, bytes - (size_t)at, ": the others need %.0f more %s%s%s", fmax(more, 1),
             units, more > 1 ? "s" : "",
             row->fit[POLICY_BURST] == POLICY_FITS ? ", which they would have to start then" : "");
}

const char *policy_row_say(const struct policy_survey *survey, const struct policy_loss_row *row,
                           char out[POLICY_LOSS_TEXT])
{
    const struct gtm_intent *intent = survey->intent;
    const struct policy_service *s = &survey->all->services[row->service];
    const char *fullest =
        row->fullest < 0 ? "" : intent->regions[s->sites[row->fullest].region].name;
    size_t at =
        (size_t)snprintf(out, POLICY_LOSS_TEXT, "without %s, ", intent->regions[row->region].name);
    size_t bytes = POLICY_LOSS_TEXT - at;
    if (row->fit[POLICY_HOT] == POLICY_FIT_UNKNOWN)
        say_unknown(survey, row, out + at, bytes);
    else if (row->fullest < 0 && row->fit[POLICY_HOT] == POLICY_FITS)
        snprintf(out + at, bytes, "no user has to move");
    else if (row->fullest < 0)
        snprintf(out + at, bytes, "nothing is left for its users: add endpoints in another region");
    else if (row->fit[POLICY_HOT] == POLICY_FITS)
        snprintf(out + at, bytes, "the fullest is %s at %.0f %%", fullest,
                 row->level[POLICY_HOT] * 100);
    else if (row->fit[POLICY_WARM] == POLICY_FITS)
        snprintf(out + at, bytes,
                 "%s is at %.0f %% until warm room serves, then at most at %.0f %%", fullest,
                 row->level[POLICY_HOT] * 100, row->level[POLICY_WARM] * 100);
    else
        say_short(survey, row, fullest, out + at, bytes);
    return out;
}
