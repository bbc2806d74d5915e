/* SPDX-License-Identifier: Apache-2.0
 *
 * A ring of fixed records: adding one never allocates, so that a shortage of memory is no reason to
 * lose what happened. See events.h.
 */
#include "gtm/traffic/state/events.h"

#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/model/operation.h"

#include <string.h>

#define SUBJECT_BYTES 160
#define WORD_BYTES    64 /* or the name of a node or member */
#define CAUSE_BYTES   384
/* Lines a minute about endpoints on their way back or out of reach: a large region does that in one
 * moment, and the loop would stand still for its log. */
#define RECOVERY_LINES 3000
#define ID_MAX         (INT64_C(1) << 48) /* of a restored event; later ones stay exact in JavaScript */

static const char *const severities[] = {"error", "warning", "info", "info"};

struct record {
    uint64_t id;
    int64_t wall_ms;
    enum gtm_event_type type;
    enum gtm_log_level level;
    bool has_from, has_to;
    char subject[SUBJECT_BYTES], from[WORD_BYTES], to[WORD_BYTES], cause[CAUSE_BYTES];
};

struct gtm_events {
    const struct gtm_clock *clock;
    uint64_t last_id; /* of the newest; the record of id n is at (n - 1) % GTM_EVENTS_MAX */
    uint64_t gap_id;  /* the ring lacks this event and all before it, which were not restored */
    struct gtm_log_limit recoveries;
    uint64_t counts[GTM_EVENT_TYPE_COUNT], rare_count;
    struct record ring[GTM_EVENTS_MAX], rare[GTM_EVENTS_RARE_MAX];
};

const char *gtm_event_type_word(enum gtm_event_type type)
{
    static const char *const words[GTM_EVENT_TYPE_COUNT] = {
        "Started",         "HealthChanged",  "Panic",
        "Recovery",        "Spillover",      "AdminChanged",
        "OverrideExpired", "ConfigReloaded", "ConfigReloadFailed",
        "GeoLoaded",       "GeoFailed",      "ModeChanged",
        "RegionChanged",   "GroupChanged",   "OperationChanged",
        "LeaderChanged",   "RevisionServed", "RolloutChanged",
        "ReachChanged",    "SigningChanged", "KeysChanged"};
    return (unsigned)type < GTM_EVENT_TYPE_COUNT ? words[type] : "?";
}

struct gtm_events *gtm_events_new(const struct gtm_clock *clock)
{
    struct gtm_events *events = gtm_calloc(1, sizeof(*events));
    if (events)
        events->clock = clock;
    return events;
}

void gtm_events_free(struct gtm_events *events)
{
    gtm_free(events);
}

static bool may_log_recovery(struct gtm_events *events)
{
    if (gtm_log_allow(&events->recoveries, gtm_mono_ms(events->clock), RECOVERY_LINES, NULL))
        return true;
    if (events->recoveries.suppressed == 1)
        gtm_log0(GTM_LOG_INFO, "event",
                 "more endpoints change than are logged in a minute: see gtmctl endpoint list");
    return false;
}

/* As much as fits; NULL is "". */
static void keep(char *to, size_t room, const char *text)
{
    size_t len = text ? strnlen(text, room - 1) : 0;
    if (len > 0)
        memcpy(to, text, len);
    to[len] = '\0';
}

static bool is_rare(const struct record *r)
{
    if (r->type == GTM_EVENT_REGION_CHANGED) /* one endpoint that flaps does this to its region */
        return strcmp(r->from, "down") == 0 || strcmp(r->to, "down") == 0;
    return r->type != GTM_EVENT_HEALTH_CHANGED && r->type != GTM_EVENT_PANIC &&
           r->type != GTM_EVENT_RECOVERY && r->type != GTM_EVENT_SPILLOVER &&
           r->type != GTM_EVENT_REACH_CHANGED;
}

/* An event of an operation has it as its subject, or names it in its cause. "" = none. */
static const char *operation_of(const struct record *r, char out[GTM_OPERATION_ID_BYTES])
{
    bool own = strncmp(r->subject, GTM_OPERATION_PREFIX, strlen(GTM_OPERATION_PREFIX)) == 0;
    const char *word = own ? r->subject : strstr(r->cause, "operation ");
    const char *id =
        word && r->type == GTM_EVENT_OPERATION_CHANGED ? word + strlen("operation ") : "";
    if (strspn(id, "0123456789abcdef-") != GTM_OPERATION_ID_BYTES - 2)
        id = "";
    keep(out, GTM_OPERATION_ID_BYTES - 1, id);
    return out;
}

static const struct record *put(struct gtm_events *events, const struct gtm_event *event,
                                int64_t wall_ms)
{
    struct record *r = &events->ring[events->last_id++ % GTM_EVENTS_MAX];
    r->id = events->last_id;
    r->wall_ms = wall_ms;
    r->type = event->type;
    r->level = event->level;
    r->has_from = event->from != NULL;
    r->has_to = event->to != NULL;
    keep(r->subject, sizeof(r->subject), event->subject);
    keep(r->from, sizeof(r->from), event->from);
    keep(r->to, sizeof(r->to), event->to);
    keep(r->cause, sizeof(r->cause), event->cause);
    if (is_rare(r))
        events->rare[events->rare_count++ % GTM_EVENTS_RARE_MAX] = *r;
    return r;
}

bool gtm_events_restore(struct gtm_events *events, const struct gtm_json *saved)
{
    struct gtm_event event = {.subject = gtm_json_str(saved, "subject", NULL),
                              .from = gtm_json_str(saved, "from", NULL),
                              .to = gtm_json_str(saved, "to", NULL),
                              .cause = gtm_json_str(saved, "cause", NULL)};
    int64_t id = gtm_json_i64(saved, "id", 0), wall_ms = 0;
    while (event.type < GTM_EVENT_TYPE_COUNT &&
           strcmp(gtm_event_type_word(event.type), gtm_json_str(saved, "type", "")) != 0)
        event.type++;
    while (event.level < GTM_LOG_INFO &&
           strcmp(severities[event.level], gtm_json_str(saved, "severity", "")) != 0)
        event.level++;
    if (id <= (int64_t)events->last_id || id > ID_MAX || event.type == GTM_EVENT_TYPE_COUNT ||
        !event.subject || gtm_time_parse(gtm_json_str(saved, "time", ""), &wall_ms) != GTM_OK)
        return false;
    if ((uint64_t)id - 1 > events->last_id)
        events->gap_id = events->last_id = (uint64_t)id - 1;
    put(events, &event, wall_ms);
    return true;
}

void gtm_events_add(struct gtm_events *events, const struct gtm_event *event)
{
    const struct record *r = put(events, event, gtm_wall_ms(events->clock));
    events->counts[event->type]++;
    bool many = event->type == GTM_EVENT_RECOVERY || event->type == GTM_EVENT_REACH_CHANGED;
    if (many && !may_log_recovery(events))
        return;
    /* The health engine logs each change itself, with more of its evidence. */
    enum gtm_log_level level =
        event->type == GTM_EVENT_HEALTH_CHANGED ? GTM_LOG_DEBUG : event->level;
    char id[GTM_OPERATION_ID_BYTES];
    gtm_log(level, "event", gtm_event_type_word(event->type), gtm_kv_str("subject", r->subject),
            gtm_kv_str("from", r->from), gtm_kv_str("to", r->to), gtm_kv_str("cause", r->cause),
            gtm_kv_operation(operation_of(r, id)));
}

static void add_record(struct gtm_json *list, const struct record *r)
{
    char time[GTM_TIME_TEXT_BYTES];
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_i64(one, "id", (int64_t)r->id);
    gtm_json_add_str(one, "time", gtm_time_format(r->wall_ms, time));
    gtm_json_add_str(one, "type", gtm_event_type_word(r->type));
    gtm_json_add_str(one, "severity", severities[r->level]);
    gtm_json_add_str(one, "subject", r->subject);
    gtm_json_add_str(one, "from", r->has_from ? r->from : NULL);
    gtm_json_add_str(one, "to", r->has_to ? r->to : NULL);
    gtm_json_add_str(one, "cause", r->cause);
}

/* The ring has the events above this id. */
static uint64_t ring_start(const struct gtm_events *events)
{
    if (events->last_id - events->gap_id > GTM_EVENTS_MAX)
        return events->last_id - GTM_EVENTS_MAX;
    return events->gap_id;
}

struct gtm_json *gtm_events_list(const struct gtm_events *events, uint64_t after, uint64_t limit)
{
    struct gtm_json *list = gtm_json_array();
    uint64_t oldest = ring_start(events);
    if (after < oldest)
        after = oldest;
    for (uint64_t id = after + 1; after < events->last_id && id <= events->last_id && limit > 0;
         id++, limit--)
        add_record(list, &events->ring[(id - 1) % GTM_EVENTS_MAX]);
    return list;
}

struct gtm_json *gtm_events_last(const struct gtm_events *events, uint64_t until, uint64_t limit)
{
    struct gtm_json *list = gtm_json_array();
    uint64_t oldest = ring_start(events);
    uint64_t rare_oldest =
        events->rare_count > GTM_EVENTS_RARE_MAX ? events->rare_count - GTM_EVENTS_RARE_MAX : 0;
    if (until > events->last_id)
        until = events->last_id;
    uint64_t rare_end = events->rare_count;
    while (rare_end > rare_oldest && events->rare[(rare_end - 1) % GTM_EVENTS_RARE_MAX].id > until)
        rare_end--;
    /* The rare ones from rare_at on are taken; then all above `after`, where rare ones are free. */
    uint64_t rare_at = rare_end - rare_oldest > limit / 2 ? rare_end - limit / 2 : rare_oldest;
    uint64_t after = until, room = limit - (rare_end - rare_at);
    for (; after > oldest; after--) {
        if (rare_end > rare_at && events->rare[(rare_end - 1) % GTM_EVENTS_RARE_MAX].id == after)
            rare_end--;
        else if (room-- == 0)
            break;
    }
    for (; rare_at < rare_end; rare_at++)
        add_record(list, &events->rare[rare_at % GTM_EVENTS_RARE_MAX]);
    for (; after < until; after++)
        add_record(list, &events->ring[after % GTM_EVENTS_MAX]);
    return list;
}

bool gtm_events_mention(const struct gtm_events *events, const char *subject)
{
    for (size_t i = 0; i < GTM_EVENTS_RARE_MAX && i < events->rare_count; i++)
        if (strcmp(events->rare[i].subject, subject) == 0)
            return true;
    return false;
}

uint64_t gtm_events_last_id(const struct gtm_events *events)
{
    return events->last_id;
}

uint64_t gtm_events_count(const struct gtm_events *events, enum gtm_event_type type)
{
    return events->counts[type];
}
