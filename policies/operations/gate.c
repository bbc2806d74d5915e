/* SPDX-License-Identifier: Apache-2.0
 *
 * See gate.h. Pure.
 */
#include "policies/operations/gate.h"

#include "gtm/base/mem.h"

#include <math.h>
#include <stdio.h>

#define ENDLESS 1e9 /* times: there are no users */

static double utilisation_of(const struct policy_survey *survey, size_t i)
{
    const struct policy_site *site = &survey->all->sites[i];
    double load = survey->figures[i].load >= 0 ? survey->figures[i].load : site->demand;
    return load < 0 || site->capacity[POLICY_HOT] <= 0 ? -1 : load / site->capacity[POLICY_HOT];
}

void policy_capacity_gate(const struct policy_survey *survey, size_t to, bool planned,
                          struct policy_room_gate *ret)
{
    const struct policy_site *fullest = NULL, *unknown = NULL;
    double most = -1;
    *ret = (struct policy_room_gate){.word = POLICY_RULE_WARNED};
    for (size_t i = 0; survey && i < survey->all->sites_count; i++) {
        const struct policy_site *site = &survey->all->sites[i];
        if (site->region != to || !site->serves || site->full_weight <= 0)
            continue;
        double used = utilisation_of(survey, i);
        unknown = (used < 0 || site->suspicion != POLICY_PLAUSIBLE) && !unknown ? site : unknown;
        fullest = used > most ? site : fullest;
        most = fmax(most, used);
    }
    if (!fullest || (unknown && most <= 1)) {
        snprintf(ret->text, sizeof(ret->text), "the headroom is unknown%s%s: gtmctl capacity",
                 unknown ? " for pool " : "",
                 unknown ? survey->intent->pools[unknown->pool].name : "");
        return;
    }
    double hot = fullest->capacity[POLICY_HOT];
    for (int room = 0; room < POLICY_TIERS; room++)
        ret->spare[room] = fullest->capacity[room] - most * hot;
    ret->word = most <= 1 ? POLICY_RULE_OK : planned ? POLICY_RULE_BLOCKED : POLICY_RULE_WARNED;
    snprintf(
        ret->text, sizeof(ret->text),
        "in %s pool %s is at %.0f %% (headroom: hot %+.0f %%, warm %+.0f %%, burst %+.0f %%)%s",
        survey->intent->regions[to].name, survey->intent->pools[fullest->pool].name, most * 100,
        ret->spare[POLICY_HOT] / hot * 100, ret->spare[POLICY_WARM] / hot * 100,
        ret->spare[POLICY_BURST] / hot * 100, most <= 1 ? "" : ": add capacity there first");
}

static double times_of(const struct policy_loss *loss)
{
    return loss->fullest < 0 && loss->missing > 0 ? 0
           : loss->utilisation > 0                ? 1 / loss->utilisation
                                                  : ENDLESS;
}

int policy_room_left(const struct gtm_intent *intent, const struct policy_service *service,
                     struct policy_room_left *ret)
{
    struct policy_service *s = policy_service_copy(service);
    struct policy_loss loss;
    bool grows = false;
    if (!s)
        return GTM_ENOMEM;
    for (struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        site->overflow_at = 0; /* what could be carried, not what is comfortable */
        site->capacity[POLICY_BURST] = site->capacity[site->scaled ? POLICY_BURST : POLICY_HOT];
        grows |= site->scaled;
    }
    policy_evaluate_loss(s, POLICY_NO_LOSS, POLICY_HOT, &loss);
    bool known = loss.fit != POLICY_FIT_UNKNOWN;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        known = known && site->demand >= 0; /* also of those that the move takes out */
    ret->times = ret->growing = times_of(&loss);
    ret->suspect = policy_first_suspect(s) >= 0;
    if (loss.fullest >= 0)
        snprintf(ret->text, sizeof(ret->text), "after rebalancing, the fullest is %s at %.0f %%",
                 intent->regions[s->sites[loss.fullest].region].name, loss.utilisation * 100);
    else
        snprintf(ret->text, sizeof(ret->text), "nothing is left");
    if (known && grows) {
        policy_evaluate_loss(s, POLICY_NO_LOSS, POLICY_BURST, &loss);
        ret->growing = loss.fit == POLICY_FIT_UNKNOWN ? ret->times : times_of(&loss);
    }
    gtm_free(s);
    return known ? GTM_OK : GTM_ENOTFOUND;
}
