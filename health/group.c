/* SPDX-License-Identifier: Apache-2.0
 *
 * Groups: the addresses of one endpoint as one target (HEALTH_KEY_PART in probe/target.h). Each set
 * of targets has groups of its own. See engine.h; the engine's thread.
 */
#include "gtm/base/mem.h"
#include "health/engine.h"

#include <stdio.h>
#include <string.h>

#define UNPROVEN_SLACK_MS 2000 /* for the distance, and for the first check of a new address */

/* False if the target belongs to no group. */
static bool group_key(const char *key, char out[HEALTH_KEY_BYTES])
{
    const char *part = strchr(key, HEALTH_KEY_PART);
    if (part)
        snprintf(out, HEALTH_KEY_BYTES, "%.*s", (int)(part - key), key);
    return part != NULL;
}

int health__group_plan(const struct health_engine *engine, struct gtm_map *groups,
                       const struct health_spec *spec)
{
    char key[HEALTH_KEY_BYTES];
    if (!group_key(spec->key, key) || gtm_map_get(groups, key))
        return GTM_OK;
    const struct health_group *old = health__group_find(engine, key);
    size_t bytes = strlen(key) + 1;
    struct health_group *group = gtm_calloc(1, sizeof(*group) + bytes);
    if (!group)
        return GTM_ENOMEM;
    group->health = spec->initial;
    group->since_wall_ms = gtm_wall_ms(engine->clock);
    if (old)
        memcpy(group, old, sizeof(*group));
    group->members = NULL;
    memcpy(group->key, key, bytes);
    int rc = gtm_map_put(groups, key, group, NULL);
    if (rc != GTM_OK)
        gtm_free(group);
    return rc;
}

void health__group_join(struct gtm_map *groups, struct health_member *member)
{
    char key[HEALTH_KEY_BYTES];
    member->group = group_key(member->key, key) ? gtm_map_get(groups, key) : NULL;
    if (!member->group)
        return;
    member->sibling = member->group->members;
    member->group->members = member;
}

void health__group_fill(const struct health_group *group, struct health_report *ret_report)
{
    const struct health_member *like = group->members;
    while (like->sibling && like->health != group->health)
        like = like->sibling;
    health__report_fill(like, ret_report);
    snprintf(ret_report->key, sizeof(ret_report->key), "%s", group->key);
    ret_report->health = group->health;
    ret_report->since_wall_ms = group->since_wall_ms;
    if (group->fell && ret_report->last == HEALTH_RESULT_NONE) {
        ret_report->last = HEALTH_RESULT_TIMEOUT;
        snprintf(ret_report->evidence, sizeof(ret_report->evidence),
                 "none of its addresses has passed a check lately");
    }
}

/* Lookups may replace addresses before their checks decide or even time out. The group then falls
 * and rises by itself. Returns unknown if it stays as it is. */
static enum gtm_health judge(struct health_group *group, uint64_t now_ns)
{
    const struct health_rules *rules = &group->members->item->spec->rules;
    unsigned counts[GTM_HEALTH_COUNT] = {0};
    bool excused = false;
    for (const struct health_member *m = group->members; m; m = m->sibling) {
        const struct health_public *pub = &m->item->pub;
        counts[m->health]++;
        excused |= m->health == GTM_HEALTH_UNKNOWN &&
                   (pub->passes > 0 || pub->last.result == HEALTH_RESULT_LOCAL);
    }
    if (excused || counts[GTM_HEALTH_UP])
        group->unproven_ns = 0;
    else if (!group->unproven_ns)
        group->unproven_ns = now_ns;
    if (counts[GTM_HEALTH_UP])
        return GTM_HEALTH_UP;
    uint64_t check_ms =
        rules->interval_ms > rules->timeout_ms ? rules->interval_ms : rules->timeout_ms;
    uint64_t unproven_ms = group->unproven_ns ? (now_ns - group->unproven_ns) / 1000000 : 0;
    if (counts[GTM_HEALTH_UNKNOWN] && unproven_ms <= rules->fall * check_ms + UNPROVEN_SLACK_MS)
        return group->passes >= rules->rise ? GTM_HEALTH_UP : GTM_HEALTH_UNKNOWN;
    group->passes = 0;
    return GTM_HEALTH_DOWN;
}

/* Lower is better. Failing addresses leave the answers one by one, so the endpoint struggles only
 * when no address is steady. */
static unsigned history_rank(const struct health_member *member)
{
    const struct health_history *history = &member->item->pub.history;
    unsigned tier = health_history_struggles(history) ? 1
                    : member->health == GTM_HEALTH_UP ? 0
                    : history->dead                   ? 3
                                                      : 2;
    return tier * (HEALTH_HISTORY_CHECKS + 1) +
           health_history_failures(history, HEALTH_HISTORY_CHECKS);
}

static void align_history(struct health_engine *engine, struct health_group *group)
{
    const struct health_member *best = group->members;
    struct health_report report;
    for (const struct health_member *m = best->sibling; m; m = m->sibling)
        if (history_rank(m) < history_rank(best))
            best = m;
    bool tell = health__history_is_news(&group->history, &best->item->pub.history);
    pthread_mutex_lock(&engine->lock);
    group->history = best->item->pub.history;
    if (tell)
        health__group_fill(group, &report);
    pthread_mutex_unlock(&engine->lock);
    if (tell && engine->opts.on_history)
        engine->opts.on_history(engine->opts.ctx, &report);
}

void health__group_count(struct health_engine *engine, const struct health_member *member)
{
    const struct health_item *item = member->item;
    if (member->health == GTM_HEALTH_UNKNOWN && item->pub.last.result == HEALTH_RESULT_OK)
        member->group->passes++;
    else if (member->health == GTM_HEALTH_UNKNOWN)
        member->group->passes = 0;
    if (member->health == item->schedule.damping.health) /* else health__item_align follows */
        health__group_align(engine, member->group);
}

void health__group_align(struct health_engine *engine, struct health_group *group)
{
    if (!group->members)
        return;
    enum gtm_health health = judge(group, health__now_ns(engine)), old = group->health;
    struct health_report report;
    align_history(engine, group);
    if (health == GTM_HEALTH_UNKNOWN || health == old)
        return;
    pthread_mutex_lock(&engine->lock);
    group->health = health;
    group->fell = health == GTM_HEALTH_DOWN;
    group->since_wall_ms = gtm_wall_ms(engine->clock);
    health__group_fill(group, &report);
    pthread_mutex_unlock(&engine->lock);
    if (engine->opts.on_change)
        engine->opts.on_change(engine->opts.ctx, &report, old);
}

struct health_group *health__group_find(const struct health_engine *engine, const char *key)
{
    return engine->groups ? gtm_map_get(engine->groups, key) : NULL;
}
