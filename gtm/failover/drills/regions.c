/* SPDX-License-Identifier: Apache-2.0
 *
 * Which region a run leaves, and at which level. `region: next` goes round the regions in which the
 * level finds something to move: writers, or users. `level: next` climbs the levels in one region
 * before it goes on. The state's `turn` is the region of the last run, and `turn_level` its level,
 * unless that run has failed to pass.
 */
#include "gtm/failover/drills/drills_int.h"
#include "gtm/failover/synthetic/synthetic.h"
#include "policies/quorum.h"
#include "replication/core/failover/region.h"

#include <string.h>

/* A calendar asks for hundreds of slots, and each check may read all endpoints. */
#define CACHE_MS 1000

/* The levels of `level: next`, from the smallest step for users to the greatest. */
static const enum gtm_drill_level stages[] = {GTM_DRILL_DRAIN, GTM_DRILL_FAULT,
                                              GTM_DRILL_SWITCHOVER};
#define STAGES  (sizeof(stages) / sizeof(stages[0]))
#define CHECKED (1u << STAGES) /* in entry->eligible, above one bit for each stage */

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

/* A cluster decides on a simulated loss without the votes of the region itself. */
static bool can_detect_loss(const struct gtm_drills *drills, size_t r)
{
    const struct gtm_intent *intent = drills->intent;
    unsigned others = 0;
    for (size_t v = 0; v < intent->vantages_count; v++)
        others += intent->vantages[v] != r;
    return gtm_practice_is_checked(intent, (int)r) &&
           (!drills->host->in_cluster ||
            others >= policy_quorum_needed(intent->quorum, (unsigned)intent->vantages_count,
                                           GTM_HEALTH_DOWN));
}

static size_t count_stages(const struct gtm_drill *conf)
{
    return conf->rotates ? STAGES : 1;
}

static bool suits(const struct gtm_drills *drills, const struct gtm_drill *conf,
                  enum gtm_drill_level level, size_t r)
{
    const char *region = drills->intent->regions[r].name;
    if (level == GTM_DRILL_SWITCHOVER)
        return has_writer(drills, conf, region);
    return drills__has_endpoints(drills->intent, region) &&
           !(gtm_drill_moves(level) && drills__is_standby(drills, region)) &&
           (level != GTM_DRILL_FAULT || !conf->rotates || can_detect_loss(drills, r));
}

static bool is_eligible(const struct gtm_drills *drills, struct drills__entry *entry, size_t r,
                        size_t stage)
{
    const struct gtm_drill *conf = &entry->conf;
    for (size_t s = 0; !(entry->eligible[r] & CHECKED) && s < count_stages(conf); s++)
        if (suits(drills, conf, conf->rotates ? stages[s] : conf->level, r))
            entry->eligible[r] |= (uint8_t)(1u << s);
    entry->eligible[r] |= CHECKED;
    return entry->eligible[r] >> stage & 1;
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

/* The turns are numbered by region, and within that by stage. Returns the one after the last. */
static size_t next_turn(const struct gtm_drills *drills, const struct drills__entry *entry)
{
    int last = gtm_intent_region(drills->intent, gtm_json_str(entry->state.json, "turn", ""));
    size_t count = count_stages(&entry->conf), stage = 0;
    while (stage + 1 < count &&
           !gtm_json_is(entry->state.json, "turn_level", gtm_drill_level_words[stages[stage]]))
        stage++;
    return last < 0 ? 0 : (size_t)last * count + stage + 1;
}

struct gtm_drill drills__next_run(const struct gtm_drills *drills, struct drills__entry *entry,
                                  const char *region, unsigned ahead)
{
    const struct gtm_intent *intent = drills->intent;
    struct gtm_drill run = entry->conf;
    const char *named = region ? region : named_region(intent, &run);
    size_t found[GTM_REGIONS_MAX * STAGES], count = 0, each = count_stages(&run);
    size_t first = next_turn(drills, entry), turns = intent->regions_count * each;
    /* Where none will do, the precheck of any says what is missing. */
    run.region = named   ? named
                 : turns ? intent->regions[after_last(drills, entry, ahead)].name
                         : "";
    if (named && !run.rotates)
        return run;
    if (gtm_mono_ms(drills->host->common) >= entry->eligible_until_ms) {
        memset(entry->eligible, 0, sizeof(entry->eligible));
        entry->eligible_until_ms = gtm_mono_ms(drills->host->common) + CACHE_MS;
    }
    for (size_t i = 0; i < turns && count <= ahead; i++) {
        size_t turn = (first + i) % turns, r = turn / each;
        if ((!named || strcmp(named, intent->regions[r].name) == 0) &&
            is_eligible(drills, entry, r, turn % each))
            found[count++] = turn;
    }
    if (count)
        run.region = intent->regions[found[ahead % count] / each].name;
    if (count && run.rotates)
        gtm_drill_set_level(&run, gtm_drill_level_words[stages[found[ahead % count] % each]]);
    return run;
}

void drills__report_skipped(struct drills__run *run, const struct drills__entry *entry)
{
    const struct gtm_intent *intent = run->drills->intent;
    bool writers = entry->conf.level == GTM_DRILL_SWITCHOVER;
    if (run->conf.level != entry->conf.level) /* it climbs in the region of the last run */
        return;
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
