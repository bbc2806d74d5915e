/* SPDX-License-Identifier: Apache-2.0
 *
 * The room's life, and its drills as the intent and the store have them. See drills.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/intent_later.h"

#include <string.h>

#define TICK_MS           200u
#define FAILURES_A_MINUTE 10u /* in the log */

struct gtm_json *drills__read(const struct gtm_store *store, const char *key, int64_t *ret_revision)
{
    struct gtm_store_entry entry;
    bool there = gtm_store_get(store, key, &entry) == GTM_OK;
    if (ret_revision)
        *ret_revision = there ? entry.revision : GTM_STORE_ABSENT;
    return there ? gtm_json_parse(entry.value, entry.value_len, NULL) : NULL;
}

/* --- commits --- */

void drills__failed(struct gtm_drills *room, const char *why)
{
    uint64_t more;
    char id[GTM_OPERATION_ID_BYTES];
    bool runs = gtm_journal_running(room->host->store, GTM_DRILL_SUBJECT, id);
    if (gtm_log_allow(&room->failures, gtm_mono_ms(room->host->common), FAILURES_A_MINUTE, &more))
        gtm_log(GTM_LOG_WARN, "drills", "a drill did not go on; trying again",
                gtm_kv_str("why", why), gtm_kv_int("more", more),
                gtm_kv_operation(runs ? id : NULL));
}

void *drills__pending(struct drills__run *run)
{
    run->room->pending++;
    return run->room;
}

/* Whether one with a lost answer happened need not be known: the next turn sees what is there. */
void drills__ordered(void *pending, int code, const struct gtm_error *err)
{
    struct gtm_drills *room = pending;
    if (code && code != GTM_ECONFLICT)
        drills__failed(room, err && err->text[0] ? err->text : gtm_err_text(code));
    room->pending--;
    gtm_timer_soon(room->tick, TICK_MS);
}

void drills__committed(void *pending, const struct gtm_store_result *result)
{
    drills__ordered(pending, result->code, result->err);
}

void drills__sent(struct drills__run *run, int rc)
{
    if (rc)
        drills__ordered(run->room, rc, NULL);
}

/* --- entries --- */

static void drop_entries(struct gtm_drills *room)
{
    for (size_t i = 0; i < room->count; i++)
        gtm_json_free(room->entries[i].state);
    gtm_free(room->entries);
    gtm_intent_unref(room->intent);
    room->entries = NULL;
    room->intent = NULL;
    room->count = 0;
}

static bool make_entries(struct gtm_drills *room)
{
    const struct gtm_json *section = gtm_intent_section(room->host->now->intent, "drills");
    drop_entries(room);
    room->entries = gtm_calloc(gtm_json_count(section) + 1, sizeof(*room->entries));
    if (!room->entries)
        return false;
    room->intent = gtm_intent_ref(room->host->now->intent);
    for (const struct gtm_json *item = gtm_json_first(section); item; item = gtm_json_next(item)) {
        struct drills__entry *entry = &room->entries[room->count++];
        const struct gtm_tz *tz = NULL;
        gtm_drill_read(room->intent, item, &entry->conf);
        if (!gtm_tz_find(entry->conf.timezone, &tz, &entry->trouble) &&
            gtm_cron_parse(entry->conf.schedule, &entry->schedule.cron, NULL))
            gtm_error_set(&entry->trouble, GTM_EINVAL, "its schedule cannot be read");
        entry->schedule.zone = (struct policy_zone){gtm_tz_offset_s, tz};
    }
    return true;
}

static void read_state(const struct gtm_drills *room, struct drills__entry *entry)
{
    char key[DRILLS_KEY_BYTES];
    struct gtm_store_entry stored;
    drills__state_key(entry->conf.name, key);
    int64_t revision = gtm_store_get(room->host->store, key, &stored) ? 0 : stored.revision;
    if (revision == entry->state_revision && (entry->state || !revision))
        return;
    gtm_json_free(entry->state);
    entry->state = drills__read(room->host->store, key, &entry->state_revision);
}

bool drills__refresh(struct gtm_drills *room)
{
    if (room->intent != room->host->now->intent && !make_entries(room))
        return false;
    for (size_t i = 0; i < room->count; i++)
        read_state(room, &room->entries[i]);
    return true;
}

struct drills__entry *drills__entry(struct gtm_drills *room, const char *name)
{
    if (room->intent != room->host->now->intent && !make_entries(room))
        return NULL;
    for (size_t i = 0; i < room->count; i++) {
        if (strcmp(room->entries[i].conf.name, name) == 0) {
            read_state(room, &room->entries[i]);
            return &room->entries[i];
        }
    }
    return NULL;
}

/* --- life --- */

static bool leads(const struct gtm_drills *room)
{
    return room->host->serves(room->host->ctx) && room->host->lead.valid(room->host->lead.ctx, 0);
}

static void on_tick(void *arg)
{
    struct gtm_drills *room = arg;
    char id[GTM_OPERATION_ID_BYTES];
    if (room->pending || !leads(room) ||
        !gtm_journal_running(room->host->store, GTM_DRILL_SUBJECT, id))
        return;
    gtm_timer_soon(room->tick, TICK_MS);
    drills__turn(room);
}

static void on_change(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_drills *room = arg;
    (void)entry;
    gtm_timer_soon(room->tick, 0);
}

static void on_kept(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    ((struct gtm_drills *)arg)->kept.known = false;
}

static void on_second(void *self)
{
    struct gtm_drills *drills = self;
    on_tick(drills);
    if (!drills->pending && leads(drills) && drills->host->begun(drills->host->ctx) &&
        drills->host->knows_the_time(drills->host->ctx) && drills__refresh(drills))
        drills__schedule(drills);
    if (!drills->pending && leads(drills))
        drills__keep(drills);
}

static void destroy(void *self)
{
    struct gtm_drills *drills = self;
    gtm_timer_free(drills->tick);
    drop_entries(drills);
    gtm_free(drills);
}

struct gtm_drills *gtm_drills_new(const struct gtm_host *host, const struct gtm_drills_opts *opts)
{
    struct gtm_drills *room = gtm_calloc(1, sizeof(*room));
    if (!room)
        return NULL;
    room->host = host;
    room->opts = *opts;
    room->tick = gtm_timer_new(host->loop, on_tick, room);
    if (room->tick && gtm_store_watch(host->store, GTM_RUN_PREFIX, on_change, room) &&
        gtm_store_watch(host->store, GTM_DRILL_KEPT_PREFIX, on_kept, room) &&
        gtm_store_watch(host->store, GTM_DRILL_STOP_KEY, on_change, room))
        return room;
    destroy(room);
    return NULL;
}

const struct gtm_module gtm_drills_module = {
    .second = on_second,
    .problems = drills__problems,
    .metrics = drills__metrics,
    .free = destroy,
};
