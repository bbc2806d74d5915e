/* SPDX-License-Identifier: Apache-2.0
 *
 * When drills run. A slot is marked as dealt with in the commit that begins its run, so
 * it runs once or not at all, whoever leads at that second.
 */
#include "gtm/base/num.h"
#include "gtm/base/tz.h"
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/intent_later.h"
#include "policies/failover/calendar.h"

#include <stdio.h>

#define WRITES_MAX 32       /* of states, a second */
#define AHEAD_MS   86400000 /* a slot that is further ahead was dealt with by a wrong clock */

void drills__state_key(const char *name, char out[DRILLS_KEY_BYTES])
{
    snprintf(out, DRILLS_KEY_BYTES, GTM_DRILL_STATE_PREFIX "%.64s", name);
}

struct gtm_json *drills__state_copy(const struct gtm_drills *drills,
                                    const struct drills__entry *entry)
{
    if (entry && gtm_json_get(entry->state.json, "since_ms"))
        return gtm_json_copy(entry->state.json);
    struct gtm_json *state = gtm_codec_document();
    gtm_json_add_i64(state, "since_ms", drills__now_ms(drills));
    gtm_json_add_i64(state, "dealt_ms", drills__now_ms(drills));
    return state;
}

/* What a run may take beyond its duration: its copy, or the way home. */
static int64_t extra_ms(const struct gtm_intent *intent, const struct gtm_drill *conf)
{
    int64_t ms = (int64_t)drills__copy_ms(conf);
    for (size_t p = 0; gtm_drill_moves(conf->level) && p < intent->pools_count; p++)
        ms = gtm_max(ms, (int64_t)intent->pools[p].failback_hold_ms +
                             intent->pools[p].failback_ramp_ms);
    return ms;
}

int64_t drills__overdue_ms(const struct gtm_drills *drills, const struct drills__entry *entry)
{
    int64_t since_ms =
        gtm_json_i64(entry->state.json, "since_ms", drills->host->now->intent_loaded_ms);
    int64_t at_ms =
        entry->error.text[0]
            ? 0
            : policy_drill_overdue_ms(&entry->schedule, entry->conf.duration_ms,
                                      gtm_json_i64(entry->state.json, "passed_ms", 0), since_ms);
    return at_ms ? at_ms + extra_ms(drills->intent, &entry->conf) : since_ms;
}

int64_t drills__total_ms(const struct gtm_intent *intent, const struct gtm_drill *conf)
{
    int64_t ramp_ms = 0;
    if (!gtm_drill_moves(conf->level))
        return (int64_t)drills__copy_ms(conf);
    for (size_t p = 0; p < intent->pools_count; p++)
        ramp_ms = gtm_max(ramp_ms, intent->pools[p].failback_ramp_ms);
    /* Leaving takes as long as users may have to wait. */
    return (int64_t)(policy_drill_lead_ms(conf->duration_ms) + conf->target_ms +
                     conf->duration_ms) +
           ramp_ms;
}

bool drills__is_forbidden(const struct gtm_intent *intent, const struct gtm_drill *conf,
                          int64_t from_ms, char why[GTM_OPERATION_TEXT_BYTES])
{
    const struct gtm_json *calendar = gtm_json_first(gtm_intent_section(intent, "calendars"));
    const struct gtm_tz *tz;
    struct gtm_error err = {0};
    if (!conf->calendar)
        return false;
    while (calendar && !gtm_json_is(calendar, "name", conf->calendar))
        calendar = gtm_json_next(calendar);
    const char *zone = gtm_json_str(calendar, "timezone", "UTC");
    if (gtm_tz_find(zone, &tz, &err)) {
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "calendar %.64s: %.200s", conf->calendar, err.text);
        return true;
    }
    const struct policy_zone local = {gtm_tz_offset_s, tz};
    int64_t whole_ms = drills__total_ms(intent, conf);
    const struct gtm_json *span =
        policy_calendar_forbids(calendar, &local, from_ms, from_ms + whole_ms);
    const char *to = gtm_json_str(span, "to", NULL);
    char reach[96] = "";
    if (span && !policy_calendar_forbids(calendar, &local, from_ms, from_ms))
        snprintf(reach, sizeof(reach), ", and the whole run may take %lld min",
                 (long long)(whole_ms + 59999) / 60000);
    if (span)
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "calendar %.64s forbids %.60s%s%.10s (%.64s)%s",
                 conf->calendar, gtm_json_str(span, to ? "from" : "weekly", ""), to ? " to " : "",
                 to ? to : "", zone, reach);
    return span != NULL;
}

/* --- the leader --- */

/* Frees state. If `missed` is set, it says why a slot was missed, and the write is audited. */
static void write_state(struct gtm_drills *drills, const struct drills__entry *entry,
                        struct gtm_json *state, const char *missed)
{
    char key[DRILLS_KEY_BYTES], subject[DRILLS_KEY_BYTES];
    drills__state_key(entry->conf.name, key);
    snprintf(subject, sizeof(subject), "drill/%s", entry->conf.name);
    const struct gtm_audit_entry audit = {.time_ms = drills__now_ms(drills),
                                          .who = "gtmd",
                                          .role = "gtmd",
                                          .node = drills->host->now->node->name,
                                          .verb = "drill missed",
                                          .subject = subject,
                                          .why = missed};
    gtm_task_write(gtm_runner_own(drills->runner),
                   &(struct gtm_doc_write){.key = key,
                                           .json = state,
                                           .expect = entry->state.revision,
                                           .audit = missed ? &audit : NULL});
    gtm_json_free(state);
}

static void record_missed(struct gtm_drills *drills, struct drills__entry *entry, int64_t slot_ms,
                          const char *because)
{
    char why[GTM_OPERATION_TEXT_BYTES], at[GTM_TIME_TEXT_BYTES], subject[DRILLS_KEY_BYTES];
    struct gtm_json *state = drills__state_copy(drills, entry);
    snprintf(why, sizeof(why), "its run of %s is missed: %.200s", gtm_time_format(slot_ms, at),
             because);
    snprintf(subject, sizeof(subject), "drill/%s", entry->conf.name);
    gtm_json_add_i64(gtm_json_without(state, "dealt_ms"), "dealt_ms", slot_ms);
    gtm_json_add_i64(gtm_json_without(state, "missed_ms"), "missed_ms", slot_ms);
    if (entry->reported_ms != slot_ms)
        gtm_events_add(drills->host->events,
                       &(struct gtm_event){GTM_EVENT_OPERATION_CHANGED, GTM_LOG_WARN, subject, NULL,
                                           "missed", why});
    entry->reported_ms = slot_ms;
    write_state(drills, entry, state, why);
}

/* For gtm/failover/groups, which knows no schedules. */
static void store_overdue(struct gtm_drills *drills, const struct drills__entry *entry)
{
    int64_t overdue_ms = drills__overdue_ms(drills, entry);
    if (gtm_json_i64(entry->state.json, "overdue_ms", 0) == overdue_ms)
        return;
    struct gtm_json *state = drills__state_copy(drills, entry);
    gtm_json_add_i64(gtm_json_without(state, "overdue_ms"), "overdue_ms", overdue_ms);
    write_state(drills, entry, state, NULL);
}

static void schedule_drill(struct gtm_drills *drills, struct drills__entry *entry)
{
    int64_t now_ms = drills__now_ms(drills), slot_ms = 0;
    int64_t dealt_ms = gtm_json_i64(entry->state.json, "dealt_ms", INT64_MAX);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    if (dealt_ms > now_ms + AHEAD_MS) {
        struct gtm_json *state = drills__state_copy(drills, entry);
        gtm_json_add_i64(gtm_json_without(state, "dealt_ms"), "dealt_ms", now_ms);
        write_state(drills, entry, state, NULL);
        return;
    }
    enum policy_slot slot = entry->error.text[0]
                                ? POLICY_SLOT_NONE
                                : policy_drill_slot(&entry->schedule, dealt_ms, now_ms, &slot_ms);
    if (slot == POLICY_SLOT_MISSED)
        record_missed(drills, entry, slot_ms, "no node could begin it within a minute");
    if (slot == POLICY_SLOT_NONE && entry->conf.overdue_lowers)
        store_overdue(drills, entry);
    if (slot != POLICY_SLOT_DUE)
        return;
    const struct gtm_drill_command cmd = {.drill = entry->conf.name, .by = "gtmd", .role = "gtmd"};
    struct gtm_task *task = gtm_task_pending(gtm_runner_own(drills->runner));
    int rc = drills__begin(drills, &cmd, slot_ms, id, gtm_task_committed, task, &err);
    if (rc)
        gtm_task_answered(task, rc == GTM_ESTATE ? GTM_OK : rc, &err);
    if (rc == GTM_ESTATE)
        record_missed(drills, entry, slot_ms, err.text);
}

void drills__schedule(struct gtm_drills *drills)
{
    for (size_t i = 0; i < drills->count && gtm_runner_pending(drills->runner) < WRITES_MAX; i++)
        schedule_drill(drills, &drills->entries[i]);
}
