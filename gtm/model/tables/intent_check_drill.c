/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of drills, made on the YAML tree. See intent_tables.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "gtm/model/cron.h"
#include "gtm/model/drill.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"

#include <limits.h>
#include <string.h>

#define DAY_MINUTES 1440
#define DAY_WORDS   ((DAY_MINUTES + 63) / 64)
#define ALL_MONTHS  0x1ffeu
/* Zones are asked in the middle of each month of one year, so that a file stays as valid as it is.
 */
#define JANUARY_S 1800014400 /* 2027-01-15 */
#define MONTH_S   2629800

static bool is(const struct gtm_yaml_node *node, const char *key, const char *word)
{
    return strcmp(gtm_parse_text(node, key, ""), word) == 0;
}

static bool makes_a_copy(const struct gtm_yaml_node *drill)
{
    return is(drill, "level", "isolated") || is(drill, "level", "restore");
}

/* --- one drill --- */

/* On a day of that month and number, and on that day of the week? */
static bool fires_on(const struct gtm_cron *cron, int month, int day, int weekday)
{
    bool by_day = cron->days >> day & 1, by_weekday = cron->weekdays >> weekday & 1;
    return (cron->months >> month & 1) &&
           (cron->either_day ? by_day || by_weekday : by_day && by_weekday);
}

/* Is there a day of a, in one of these months, after which b has the one that is `later` days on?
 */
static bool share_a_day(const struct gtm_cron *a, const struct gtm_cron *b, uint64_t months,
                        int later)
{
    static const int days[] = {31, 31, 29, 31, 30, 31, 30,
                               31, 31, 30, 31, 30, 31}; /* from December */
    if (!later && !a->either_day && !b->either_day &&
        (!(a->days & b->days) || !(a->weekdays & b->weekdays)))
        return false;
    months &= a->months & (later ? ALL_MONTHS : b->months);
    for (int month = 1; month <= 12; month++) {
        for (int i = 0; months >> month & 1 && i < 7 * days[month]; i++) {
            int day = 1 + i / 7 + later, turn = day < 1 ? -1 : day > days[month];
            day += turn < 0 ? days[month - 1] : -turn * days[month];
            if (fires_on(a, month, 1 + i / 7, i % 7) &&
                fires_on(b, (month + turn + 11) % 12 + 1, day, (i + later + 7) % 7))
                return true;
        }
    }
    return false;
}

static void check_restore(struct gtm_parse *p, const struct gtm_yaml_node *node, const char *name)
{
    const struct gtm_yaml_node *plan = gtm_yaml_get(node, "plan");
    const struct gtm_yaml_node *backups = gtm_yaml_get(node, "backups");
    const struct gtm_yaml_node *rate =
        gtm_yaml_get(gtm_yaml_get(node, "copy"), "megabytes_per_second");
    bool restores = is(node, "level", "restore");
    if (backups && !restores)
        gtm_parse_key_error(p, backups, "drill '%s': 'backups' needs level: restore", name);
    if (plan && restores)
        gtm_parse_key_error(p, plan, "drill '%s': level restore runs no runbook: leave 'plan' out",
                            name);
    if (rate && restores)
        gtm_parse_key_error(p, rate,
                            "drill '%s': gtm cannot limit the rate of your backup program: leave "
                            "'megabytes_per_second' out",
                            name);
}

void gtm_check_drill(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    const struct gtm_yaml_node *plan = gtm_yaml_get(node, "plan");
    const struct gtm_yaml_node *schedule = gtm_yaml_get(node, "schedule");
    const struct gtm_yaml_node *zone = gtm_yaml_get(node, "timezone");
    const struct gtm_yaml_node *region = gtm_yaml_get(gtm_yaml_get(node, "with"), "region");
    const char *name = gtm_parse_text(node, "name", "");
    const struct gtm_tz *tz;
    struct gtm_error err = {0};
    struct gtm_cron cron;
    (void)obj;
    if (plan && strcmp(plan->text, GTM_DRILL_EVACUATE) != 0)
        gtm_schema_add_ref(p, GTM_REF_PLAN, plan, false, NULL);
    if (!plan && region && strcmp(region->text, GTM_DRILL_NEXT) != 0)
        gtm_schema_add_ref(p, GTM_REF_REGION, region, false, NULL);
    const struct gtm_yaml_node *group = gtm_yaml_get(gtm_yaml_get(node, "with"), "group");
    bool rotates = is(node, "level", GTM_DRILL_NEXT);
    check_restore(p, node, name);
    if (plan && rotates) /* at level fault, a runbook's hooks really break the region */
        gtm_parse_key_error(
            p, plan, "drill '%s': level next runs no runbook: name one level, or leave 'plan' out",
            name);
    if (gtm_yaml_get(node, "errors") && (plan || !is(node, "level", "fault")))
        gtm_parse_key_error(p, gtm_yaml_get(node, "errors"),
                            "drill '%s': 'errors' needs level: fault, and no plan", name);
    bool copies = makes_a_copy(node) && (!plan || is(node, "plan", GTM_DRILL_EVACUATE));
    if (!plan && copies && group)
        gtm_schema_add_ref(p, GTM_REF_GROUP, group, false, NULL);
    if (!copies && (gtm_yaml_get(node, "checks") || gtm_yaml_get(node, "copy")))
        gtm_parse_error_at(
            p, gtm_place_of(node),
            "drill '%s': 'checks' and 'copy' need level: isolated or restore, and no plan", name);
    if (!gtm_cron_parse(schedule->text, &cron, NULL) && !gtm_cron_ever_fires(&cron))
        gtm_parse_late_error_at(p, gtm_place_of(schedule),
                                "drill '%s': no year has the day of '%s'", name, schedule->text);
    if (gtm_yaml_get(node, "groups") && !is(node, "level", "switchover") && !rotates)
        gtm_parse_late_error_at(
            p, gtm_place_of(gtm_yaml_get(node, "groups")),
            "drill '%s': only level switchover moves groups: set that, or leave 'groups' out",
            name);
    /* Only a warning: this machine need not be one that runs it. */
    if (zone && gtm_tz_find(zone->text, &tz, &err))
        gtm_parse_warn_at(p, gtm_place_of(zone), "drill '%s' will not run: %s", name, err.text);
}

/* --- when all plans are known --- */

static const struct gtm_yaml_node *first_of_with(const struct gtm_yaml_node *drill)
{
    const struct gtm_yaml_node *with = gtm_yaml_get(drill, "with");
    return with && with->kind == GTM_YAML_MAP ? with->first : NULL;
}

static void check_own_plan(struct gtm_parse *p, const struct gtm_yaml_node *drill,
                           const struct gtm_yaml_node *plan)
{
    const struct gtm_yaml_node *parameters = gtm_yaml_get(plan, "parameters");
    const char *name = gtm_parse_text(drill, "name", "");
    if (gtm_yaml_get(drill, "groups"))
        gtm_parse_error_at(p, gtm_place_of(gtm_yaml_get(drill, "groups")),
                           "drill '%s': its plan says which groups move: leave 'groups' out", name);
    for (const struct gtm_yaml_node *m = first_of_with(drill); m; m = m->next) {
        if (!gtm_yaml_lists(parameters, m->key))
            gtm_parse_key_error(p, m, "drill '%s': the plan '%s' has no parameter '%s'", name,
                                gtm_parse_text(plan, "name", ""), m->key);
    }
    bool is_list = parameters && parameters->kind == GTM_YAML_LIST;
    for (const struct gtm_yaml_node *n = is_list ? parameters->first : NULL; n; n = n->next) {
        if (n->kind == GTM_YAML_SCALAR && !gtm_yaml_get(gtm_yaml_get(drill, "with"), n->text))
            gtm_parse_error_at(p, gtm_place_of(drill),
                               "drill '%s': the plan's parameter '%s' has no value in 'with'", name,
                               n->text);
    }
}

static void check_isolated(struct gtm_parse *p, const struct gtm_yaml_node *drill)
{
    const char *name = gtm_parse_text(drill, "name", "");
    for (const struct gtm_yaml_node *m = first_of_with(drill); m; m = m->next)
        if (strcmp(m->key, "group") != 0 && strcmp(m->key, "member") != 0)
            gtm_parse_key_error(
                p, m, "drill '%s': at level %s 'with' takes 'group' and 'member', not '%s'", name,
                gtm_parse_text(drill, "level", ""), m->key);
    if (!gtm_yaml_get(gtm_yaml_get(drill, "with"), "group"))
        gtm_parse_error_at(p, gtm_place_of(drill),
                           "drill '%s' names no group: add with: {group: NAME}", name);
}

static void check_evacuate(struct gtm_parse *p, const struct gtm_yaml_node *drill)
{
    const char *name = gtm_parse_text(drill, "name", "");
    const struct gtm_yaml_node *region = gtm_yaml_get(gtm_yaml_get(drill, "with"), "region");
    if (makes_a_copy(drill)) {
        check_isolated(p, drill);
        return;
    }
    for (const struct gtm_yaml_node *m = first_of_with(drill); m; m = m->next)
        if (m != region)
            gtm_parse_key_error(p, m, "drill '%s': 'with' takes only 'region', not '%s'", name,
                                m->key);
    if (!region)
        gtm_parse_error_at(p, gtm_place_of(drill),
                           "drill '%s' names no region: add with: {region: NAME}, or {region: "
                           "next} for all in turn",
                           name);
    else if (gtm_yaml_get(drill, "plan") && region->kind == GTM_YAML_SCALAR &&
             strcmp(region->text, GTM_DRILL_NEXT) != 0 &&
             gtm_registry_find(&p->registries[GTM_REF_REGION], region->text) < 0)
        gtm_parse_error(p, region, "drill '%s': there is no region '%s'", name, region->text);
}

/* The minutes of the day in which a drill runs, up to midnight. */
struct window {
    const struct gtm_yaml_node *drill; /* NULL: it has no schedule that can be read */
    struct gtm_cron cron;
    uint64_t minutes[DAY_WORDS];
    bool placed;          /* its zone is known here */
    int east_minutes[13]; /* of UTC, by month */
};

static void fill_window(const struct gtm_yaml_node *drill, struct window *w)
{
    uint64_t duration_ms = 0;
    if (gtm_cron_parse(gtm_parse_text(drill, "schedule", ""), &w->cron, NULL) ||
        gtm_duration_parse(gtm_parse_text(drill, "duration", "10m"), &duration_ms))
        return;
    if (is(drill, "level", "evaluate") || is(drill, "level", "dry_run") || makes_a_copy(drill))
        duration_ms = 0;
    const struct gtm_tz *tz = NULL;
    w->drill = drill;
    w->placed = !gtm_tz_find(gtm_parse_text(drill, "timezone", "UTC"), &tz, NULL);
    for (int month = 1; w->placed && month <= 12; month++)
        w->east_minutes[month] =
            gtm_tz_offset_s(tz, JANUARY_S + (int64_t)(month - 1) * MONTH_S) / 60;
    for (uint64_t minute = 0, left = 0; minute < DAY_MINUTES; minute++) {
        if ((w->cron.hours >> minute / 60 & 1) && (w->cron.minutes >> minute % 60 & 1))
            left = 1 + duration_ms / 60000;
        w->minutes[minute / 64] |= (uint64_t)(left > 0) << minute % 64;
        left -= left > 0;
    }
}

/* The first minute of a in which both run, or -1; in months in which b's clock is so far ahead. */
static int collision_in(const struct window *a, const struct window *b, uint64_t months, int ahead)
{
    int tried = INT_MIN;
    for (int word = 0; word < DAY_WORDS; word++) {
        for (uint64_t bits = a->minutes[word]; bits; bits &= bits - 1) {
            int minute = word * 64 + __builtin_ctzll(bits);
            int there = minute + ahead + 3 * DAY_MINUTES, later = there / DAY_MINUTES - 3;
            there %= DAY_MINUTES;
            if (later == tried || !(b->minutes[there / 64] >> there % 64 & 1))
                continue;
            if (share_a_day(&a->cron, &b->cron, months, later))
                return minute;
            tried = later;
        }
    }
    return -1;
}

static int collision(const struct window *a, const struct window *b)
{
    uint64_t left = ALL_MONTHS;
    int minute = -1;
    if (!(a->placed && b->placed) && strcmp(gtm_parse_text(a->drill, "timezone", "UTC"),
                                            gtm_parse_text(b->drill, "timezone", "UTC")) != 0)
        return -1;
    while (left && minute < 0) {
        int first = __builtin_ctzll(left), ahead = b->east_minutes[first] - a->east_minutes[first];
        uint64_t months = 0;
        for (int month = first; month <= 12; month++)
            months |= (uint64_t)(b->east_minutes[month] - a->east_minutes[month] == ahead) << month;
        minute = collision_in(a, b, months, ahead);
        left &= ~months;
    }
    return minute;
}

static void check_times(struct gtm_parse *p, const struct gtm_yaml_node *drills)
{
    struct window *windows = gtm_calloc(drills->count + 1, sizeof(*windows)), *w = windows;
    p->nomem |= !windows;
    for (const struct gtm_yaml_node *d = drills->first; windows && d; d = d->next, w++) {
        fill_window(d, w);
        for (const struct window *other = windows; w->drill && other < w; other++) {
            int minute = other->drill ? collision(w, other) : -1;
            if (minute < 0)
                continue;
            gtm_parse_late_error_at(
                p, gtm_place_of(gtm_yaml_get(d, "schedule")),
                "drill '%s' and drill '%s' would both run at %02d:%02d (%s), and "
                "two never do: move one of them",
                gtm_parse_text(d, "name", ""), gtm_parse_text(other->drill, "name", ""),
                minute / 60, minute % 60, gtm_parse_text(d, "timezone", "UTC"));
            break;
        }
    }
    gtm_free(windows);
}

void gtm_check_drills(struct gtm_parse *p, const struct gtm_yaml_node *root)
{
    const struct gtm_yaml_node *drills = gtm_yaml_get(root, "drills");
    const struct gtm_yaml_node *plans = gtm_yaml_get(root, "plans");
    if (!drills || drills->kind != GTM_YAML_LIST || drills->count > GTM_LATER_MAX ||
        (plans && (plans->kind != GTM_YAML_LIST || plans->count > GTM_LATER_MAX)))
        return;
    for (const struct gtm_yaml_node *d = drills->first; d; d = d->next) {
        const char *name = gtm_parse_text(d, "plan", GTM_DRILL_EVACUATE);
        const struct gtm_yaml_node *plan = plans && gtm_yaml_get(d, "plan") ? plans->first : NULL;
        while (plan && !is(plan, "name", name))
            plan = plan->next;
        if (plan)
            check_own_plan(p, d, plan);
        else if (d->kind == GTM_YAML_MAP && strcmp(name, GTM_DRILL_EVACUATE) == 0)
            check_evacuate(p, d);
    }
    check_times(p, drills);
}
