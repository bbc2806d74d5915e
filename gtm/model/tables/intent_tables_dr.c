/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of drills and calendars: checked in full, kept as JSON
 * (gtm/model/drill.h reads that), so nothing here has an offset. See gtm/model/schema/schema.h.
 */
#include "gtm/model/drill.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

static const struct gtm_field text_item = {.type = GTM_T_STRING};

/* --- drills, calendars --- */

static const char *const level_words[GTM_DRILL_LEVELS + 1] = {GTM_DRILL_LEVEL_WORDS,
                                                              GTM_DRILL_NEXT};
static const char *const overdue_words[] = {"alert", "approve"};
static const char *const bound_keys[] = {"above", "below", NULL};
static const struct gtm_field abort_fields[] = {
    REF("signal", GTM_F_REQUIRED, GTM_REF_SIGNAL, "the signal that is watched"),
    NUMBER("above", 0, 0, 0, "abort the drill when the signal is above this"),
    NUMBER("below", 0, 0, 0, "abort the drill when the signal is below this"),
    DURATION("for", 0, 0, DAY, NULL, "how long the condition must hold"),
};
static const struct gtm_table abort_table = {
    .title = "abort", GTM_FIELDS(abort_fields), .one_of = bound_keys};
static const struct gtm_field abort_item = OBJECT_ITEM(abort_table);

/* The bounds of checks are those of replication/core/drills/copy.h. */
static const struct gtm_field sql_item = {.type = GTM_T_STRING, .max = 1000};
static const struct gtm_field copy_fields[] = {
    TEXT("database", 0, 63, "the database in which the checks run; default: postgres"),
    NUMBER("megabytes_per_second", 0, 0.033, 1000,
           "level isolated: how fast the standby may be read; default: 50"),
    RATIO("keep_free", 0, 1,
          "the share of the disk that must stay free, or else the copy does not start, or is "
          "stopped; default: 10%"),
    DURATION(
        "within", 0, 1000, 7 * DAY, NULL,
        "the time limit from the start of the copy to the result of the last check; default: 6h"),
    DURATION("check_timeout", 0, 100, DAY, NULL, "the time limit of each check; default: 1m"),
};
static const struct gtm_table copy_table = {.title = "copy", GTM_FIELDS(copy_fields)};
static const struct gtm_field backups_fields[] = {
    DURATION("max_age", 0, 1000, 400 * DAY, NULL,
             "the drill fails if the newest backup is older than this; default: 26h"),
    DURATION("rto", 0, 1, 7 * DAY, NULL,
             "the drill fails if the restored server takes longer than this to accept writes; "
             "default: no limit"),
    DURATION("rpo", 0, 1, 400 * DAY, NULL,
             "the drill fails if the last commit in the WAL archive is older than this; default: "
             "no limit"),
};
static const struct gtm_table backups_table = {.title = "backups", GTM_FIELDS(backups_fields)};
static const struct gtm_field group_item = {.type = GTM_T_REF, .ref = GTM_REF_GROUP};

static const struct gtm_field drill_fields[] = {
    NAMED("the drill's name"),
    FORM("plan", 0, gtm_form_name,
         "the runbook that the drill runs; default: evacuate, which is built in"),
    {.key = "with",
     .doc = "the values of the runbook's parameters; for evacuate: region, which is a name or "
            "next; at the levels isolated and restore: group, and optionally member",
     .type = GTM_T_MAP,
     .item = &text_item,
     .max = 32},
    ENUM("level", 0, level_words, "drain",
         "how much the drill really does; next: drain, fault and switchover in turn"),
    FORM("schedule", GTM_F_REQUIRED, gtm_form_cron, "when the drill runs, as five cron fields"),
    {.key = "timezone",
     .doc = "the time zone of the schedule",
     .type = GTM_T_FORM,
     .form = &gtm_form_timezone,
     .def = "UTC"},
    DURATION("duration", 0, 1000, 7 * DAY, "10m",
             "how long the drill lasts before its changes are undone"),
    DURATION(
        "target", 0, 250, DAY, NULL,
        "the longest outage with which the drill still passes; default: 2s, or 1m at level fault"),
    RATIO("max_remaining", 0, 1,
          "the share of its traffic that the region may still report at the end; default: 20%"),
    {.key = "errors",
     .doc = "level fault: simulates that this share of the region's requests fails, instead of its "
            "loss, to rehearse autoshift",
     .type = GTM_T_RATIO,
     .min = 0.01,
     .max = 1},
    ENUM("when_overdue", 0, overdue_words, "alert",
         "approve: while the drill is overdue, failovers of mode auto also wait for an approval, "
         "until the drill passes"),
    FORM("resolver", 0, gtm_form_resolver,
         "synthetic probes also query through this resolver, as its users do"),
    LIST("checks", GTM_F_SINGLE, sql_item, 0, 32,
         "levels isolated and restore: SQL queries that must each return one row with the value "
         "true"),
    OBJECT("copy", 0, copy_table,
           "levels isolated and restore: the limits of the drill's database copy"),
    OBJECT("backups", 0, backups_table, "level restore: what the backups must achieve"),
    LIST("groups", 0, group_item, 1, 1000,
         "levels switchover and next: move only these database clusters; default: all whose "
         "primary is in "
         "the region"),
    REF("calendar", 0, GTM_REF_CALENDAR, "the calendar that says when the drill must not run"),
    LIST("abort", 0, abort_item, 0, 32, "the conditions that end the drill early"),
};
const struct gtm_table gtm_drill_table = {
    .title = "drill", GTM_FIELDS(drill_fields), .check = gtm_check_drill};

static const char *const span_keys[] = {"from", "weekly", NULL};
static const struct gtm_field span_fields[] = {
    FORM("from", 0, gtm_form_date, "the first day"),
    FORM("to", 0, gtm_form_date, "the last day"),
    FORM("weekly", 0, gtm_form_weekly, "a period that recurs every week"),
};
static const struct gtm_table span_table = {
    .title = "span", GTM_FIELDS(span_fields), .one_of = span_keys, .check = gtm_check_span};
static const struct gtm_field span_item = OBJECT_ITEM(span_table);

static const struct gtm_field calendar_fields[] = {
    NAMED("the calendar's name"),
    {.key = "timezone",
     .doc = "the time zone of the calendar's days and hours",
     .type = GTM_T_FORM,
     .form = &gtm_form_timezone,
     .def = "UTC"},
    LIST("forbid", GTM_F_REQUIRED, span_item, 1, 1000, "the periods in which no drill may run"),
};
const struct gtm_table gtm_calendar_table = {.title = "calendar", GTM_FIELDS(calendar_fields)};
