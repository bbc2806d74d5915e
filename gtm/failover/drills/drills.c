/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life, and its drills as the configuration and the store describe them. See drills.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/intent_later.h"

#include <string.h>

/* --- entries --- */

static void drop_entries(struct gtm_drills *drills)
{
    for (size_t i = 0; i < drills->count; i++)
        gtm_json_free(drills->entries[i].state.json);
    gtm_free(drills->entries);
    gtm_intent_unref(drills->intent);
    drills->entries = NULL;
    drills->intent = NULL;
    drills->count = 0;
}

static bool make_entries(struct gtm_drills *drills)
{
    const struct gtm_json *section = gtm_intent_section(drills->host->now->intent, "drills");
    drop_entries(drills);
    drills->entries = gtm_calloc(gtm_json_count(section) + 1, sizeof(*drills->entries));
    if (!drills->entries)
        return false;
    drills->intent = gtm_intent_ref(drills->host->now->intent);
    EACH_ITEM(item, section) {
        struct drills__entry *entry = &drills->entries[drills->count++];
        const struct gtm_tz *tz = NULL;
        gtm_drill_read(drills->intent, item, &entry->conf);
        if (!gtm_tz_find(entry->conf.timezone, &tz, &entry->error) &&
            gtm_cron_parse(entry->conf.schedule, &entry->schedule.cron, NULL))
            gtm_error_set(&entry->error, GTM_EINVAL, "its schedule cannot be read");
        entry->schedule.zone = (struct policy_zone){gtm_tz_offset_s, tz};
    }
    return true;
}

static void read_state(const struct gtm_drills *drills, struct drills__entry *entry)
{
    char key[DRILLS_KEY_BYTES];
    drills__state_key(entry->conf.name, key);
    gtm_doc_follow(&entry->state, drills->host->store, key);
}

bool drills__refresh(struct gtm_drills *drills)
{
    if (drills->intent != drills->host->now->intent && !make_entries(drills))
        return false;
    for (size_t i = 0; i < drills->count; i++)
        read_state(drills, &drills->entries[i]);
    return true;
}

struct drills__entry *drills__find_entry(struct gtm_drills *drills, const char *name)
{
    if (drills->intent != drills->host->now->intent && !make_entries(drills))
        return NULL;
    for (size_t i = 0; i < drills->count; i++) {
        if (strcmp(drills->entries[i].conf.name, name) == 0) {
            read_state(drills, &drills->entries[i]);
            return &drills->entries[i];
        }
    }
    return NULL;
}

/* --- life --- */

static bool is_leader(const struct gtm_drills *drills)
{
    return drills->host->serves(drills->host->ctx) &&
           drills->host->lead.valid(drills->host->lead.ctx, 0);
}

static void take_turn(struct gtm_task *task)
{
    if (!is_leader(task->ctx))
        return;
    gtm_task_again(task);
    drills__turn(task);
}

static void on_kept(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    ((struct gtm_drills *)arg)->kept.known = false;
}

static void on_second(void *self)
{
    struct gtm_drills *drills = self;
    gtm_runner_second(drills->runner);
    if (!gtm_runner_pending(drills->runner) && is_leader(drills) &&
        drills->host->knows_the_time(drills->host->ctx) && drills__refresh(drills))
        drills__schedule(drills);
    if (!gtm_runner_pending(drills->runner) && is_leader(drills))
        drills__prune_reports(drills);
}

static void destroy(void *self)
{
    struct gtm_drills *drills = self;
    gtm_runner_free(drills->runner);
    drop_entries(drills);
    gtm_free(drills);
}

struct gtm_drills *gtm_drills_new(const struct gtm_host *host, const struct gtm_drills_opts *opts)
{
    struct gtm_drills *drills = gtm_calloc(1, sizeof(*drills));
    if (!drills)
        return NULL;
    drills->host = host;
    drills->opts = *opts;
    drills->runner = gtm_runner_new(
        host, &(struct gtm_runner_opts){.subjects = GTM_DRILL_SUBJECT,
                                        .name = "drills",
                                        .failed = "a drill did not go on; trying again",
                                        .without_store = true,
                                        .paced = true,
                                        .turn = take_turn,
                                        .ctx = drills});
    if (drills->runner && gtm_runner_watch(drills->runner, GTM_RUN_PREFIX) &&
        gtm_store_watch(host->store, GTM_DRILL_KEPT_PREFIX, on_kept, drills) &&
        gtm_runner_watch(drills->runner, GTM_DRILL_STOP_KEY))
        return drills;
    destroy(drills);
    return NULL;
}

const struct gtm_module gtm_drills_module = {
    .second = on_second,
    .problems = drills__problems,
    .metrics = drills__metrics,
    .free = destroy,
};
