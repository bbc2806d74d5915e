/* SPDX-License-Identifier: Apache-2.0
 *
 * Which region a run leaves. `next` goes round those in which the drill's level finds something to
 * move: writers, or users.
 */
#include "gtm/failover/drills/drills_int.h"
#include "gtm/failover/synthetic/synthetic.h"
#include "replication/core/failover/region.h"

#include <string.h>

/* A calendar asks for hundreds of slots, and each check may read all endpoints. */
#define CACHE_MS 1000

enum { UNCHECKED = 0, ELIGIBLE, SKIPPED };

bool drills__has_endpoints(const struct gtm_intent *intent, const char *region)
{
    return gtm_plans_count_endpoints(intent, gtm_intent_region(intent, region)) > 0;
}

bool drills__is_standby(const struct gtm_drills *drills, const char *region)
{
    /* One that is down or drained has users all the same, and its precheck is a finding. */
    return drills__count_serving(drills, region) ==
               gtm_plans_count_endpoints(drills->host->now->intent,
                                         gtm_intent_region(drills->host->now->intent, region)) &&
           gtm_synthetic_is_standby(drills->opts.synthetic, region);
}

bool drills__selects(const struct gtm_drill *conf, const struct gtm_group *group)
{
    const struct gtm_json *names = gtm_json_get(conf->item, "groups"), *one = gtm_json_first(names);
    while (one && (!gtm_json_as_str(one) || strcmp(gtm_json_as_str(one), group->name) != 0))
        one = gtm_json_next(one);
    return gtm_group_has_agents(group) && (one || !names);
}

static bool has_writer(const struct gtm_drills *drills, const struct gtm_drill *conf,
                       const char *region)
{
    const struct gtm_intent *intent = drills->intent;
    struct repl_group group;
    for (size_t i = 0; drills->opts.groups && i < intent->groups_count; i++)
        if (drills__selects(conf, &intent->groups[i]) &&
            !repl_table_get(gtm_groups_table(drills->opts.groups), intent->groups[i].name, &group,
                            NULL) &&
            group.view.own->epoch && repl_writes_in(&group.view, region))
            return true;
    return false;
}

static bool is_eligible(const struct gtm_drills *drills, struct drills__entry *entry, size_t r)
{
    const struct gtm_drill *conf = &entry->conf;
    const char *region = drills->intent->regions[r].name;
    if (entry->eligible[r] == UNCHECKED) {
        bool takes =
            conf->level == GTM_DRILL_SWITCHOVER
                ? has_writer(drills, conf, region)
                : drills__has_endpoints(drills->intent, region) &&
                      !(gtm_drill_moves(conf->level) && drills__is_standby(drills, region));
        entry->eligible[r] = takes ? ELIGIBLE : SKIPPED;
    }
    return entry->eligible[r] == ELIGIBLE;
}

/* Where it is not `next`: that region, or "". */
static const char *named_region(const struct gtm_intent *intent, const struct gtm_drill *conf)
{
    const char *named = conf->plan && !conf->region[0]
                            ? gtm_plans_region(intent, conf->plan, conf->with)
                            : conf->region;
    return strcmp(named, GTM_DRILL_NEXT) != 0 || gtm_intent_region(intent, GTM_DRILL_NEXT) >= 0
               ? named
               : NULL;
}

/* The i-th after the one whose turn it was last. */
static size_t after_last(const struct gtm_drills *drills, const struct drills__entry *entry,
                         size_t i)
{
    int last = gtm_intent_region(drills->intent, gtm_json_str(entry->state.json, "turn", ""));
    return ((last < 0 ? 0 : (size_t)last + 1) + i) % drills->intent->regions_count;
}

const char *drills__next_region(const struct gtm_drills *drills, struct drills__entry *entry,
                                unsigned ahead)
{
    const struct gtm_intent *intent = drills->intent;
    const char *named = named_region(intent, &entry->conf);
    size_t found[GTM_REGIONS_MAX], count = 0;
    if (named)
        return named;
    if (gtm_mono_ms(drills->host->common) >= entry->eligible_until_ms) {
        memset(entry->eligible, UNCHECKED, sizeof(entry->eligible));
        entry->eligible_until_ms = gtm_mono_ms(drills->host->common) + CACHE_MS;
    }
    for (size_t i = 0; i < intent->regions_count && count <= ahead; i++)
        if (is_eligible(drills, entry, after_last(drills, entry, i)))
            found[count++] = after_last(drills, entry, i);
    /* Where none will do, the precheck of any says what is missing. */
    return count                   ? intent->regions[found[ahead % count]].name
           : intent->regions_count ? intent->regions[after_last(drills, entry, ahead)].name
                                   : "";
}

void drills__report_skipped(struct drills__run *run, const struct drills__entry *entry)
{
    const struct gtm_intent *intent = run->drills->intent;
    bool writers = entry->conf.level == GTM_DRILL_SWITCHOVER;
    for (size_t i = 0; !named_region(intent, &entry->conf) && i < intent->regions_count; i++) {
        size_t r = after_last(run->drills, entry, i);
        if (strcmp(intent->regions[r].name, run->op.from) == 0)
            return;
        if (drills__has_endpoints(intent, intent->regions[r].name))
            drills__left_out(run, "%s: its turn was passed over, since %s", intent->regions[r].name,
                             writers ? "no writer is there"
                                     : "no synthetic probe is sent there: it is a standby, or a "
                                       "GeoIP database is missing");
    }
}
