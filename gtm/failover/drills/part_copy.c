/* SPDX-License-Identifier: Apache-2.0
 *
 * Level isolated: the agent of a standby makes a copy of it, promotes and queries that, and removes
 * it (replication/core/drills/copy.h). This part writes and renews the request, and reads the
 * agent's report. At level restore the copy comes from the owner's backup (part_copy_restore.c).
 *
 *     data: {group, member, epoch, ordered, copy: {as last reported}, gone}
 */
#include "gtm/base/mem.h"
#include "gtm/failover/drills/drills_int.h"
#include "replication/core/drills/copy.h"

#include <stdio.h>
#include <string.h>

#define MB_PER_S  50
#define KEEP_FREE 0.1
#define WITHIN_MS (6 * 3600000ull)
#define CHECK_MS  60000u
#define SILENT_MS 45000u /* for an agent to report, or to take an order up */
#define REMOVE_MS 600000u
#define SQL_SHOWN 100
#define NO_DRIVER "only the driver postgresql makes copies"

static const char *const step_texts[REPL_COPY_STEPS] = {
    "is gone",           "is being made",    "is being verified", "starts",
    "is being promoted", "is being queried", "is being removed"};

static bool applies(const struct gtm_drill *conf)
{
    return gtm_drill_copies(conf->level) && !conf->plan;
}

static bool is_restore(const struct drills__run *run)
{
    return run->conf.level == GTM_DRILL_RESTORE;
}

/* As the record has it; all zero: the agent has reported nothing. */
static struct repl_copy recorded_copy(const struct gtm_json *data)
{
    struct repl_copy kept = {0};
    (void)!gtm_codec_read(gtm_json_get(data, "copy"), repl_copy_fields, &kept, NULL, NULL);
    return kept;
}

static const struct gtm_json *bounds_of(const struct drills__run *run)
{
    return gtm_json_get(run->conf.item, "copy");
}

uint64_t drills__copy_ms(const struct gtm_drill *conf)
{
    return applies(conf) ? policy_duration_ms(gtm_json_get(conf->item, "copy"), "within", WITHIN_MS)
                         : 0;
}

static uint32_t keep_free_permille(const struct drills__run *run)
{
    return (uint32_t)(gtm_json_num(bounds_of(run), "keep_free", KEEP_FREE) * 1000 + 0.5);
}

static uint64_t bytes_per_s(const struct drills__run *run)
{
    return (uint64_t)(gtm_json_num(bounds_of(run), "megabytes_per_second", MB_PER_S) * 1e6);
}

static bool find_group(const struct drills__run *run, const char *name, struct repl_group *ret,
                       struct gtm_error *err)
{
    if (!run->opts->groups) {
        gtm_error_set(err, GTM_ESTATE, "a standalone node has no database clusters");
        return false;
    }
    return repl_table_get(gtm_groups_table(run->opts->groups), name, ret, err) == GTM_OK;
}

/* --- precheck --- */

/* Best first. */
enum fitness { FIT, NO_SPACE, NOT_YET, NEVER };
static const enum drills__check_result fitness_results[] = {DRILLS_OK, DRILLS_NO_CAPACITY,
                                                            DRILLS_WAITS, DRILLS_NOT_OK};

static const char *refusal_of(const struct drills__run *run, const struct repl_report *report)
{
    switch (report->copies) {
    case REPL_COPY_OFFERED:
        if (is_restore(run) && !report->copy_room.has_backups)
            return "its agent's node file has no backups.program";
        return report->copy_room.obstacle[0] ? report->copy_room.obstacle : NULL;
    case REPL_COPY_FORBIDDEN:
        return "its agent's node file says copies: false";
    default:
        return NO_DRIVER;
    }
}

static enum fitness fitness_of(const struct drills__run *run, const struct repl_view *view,
                               int member, char text[REPL_TEXT_BYTES])
{
    const struct repl_report *report = repl_fresh_report(view, member);
    const char *name = view->spec->members[member].name;
    const char *refusal = report ? refusal_of(run, report) : NULL;
    if (refusal && view->own->member != member) {
        snprintf(text, REPL_TEXT_BYTES, "%s: %.250s", name, refusal);
        return NEVER;
    }
    if (repl_copy_is_blocked(view, member, report, true, text))
        return view->own->member == member || view->own->operation[0] ? NEVER : NOT_YET;
    if (!report || !report->copy_room.data_bytes || report->copy.step != REPL_COPY_GONE) {
        snprintf(text, REPL_TEXT_BYTES, "%s has not measured its disk yet, or still has a copy",
                 name);
        return NOT_YET;
    }
    return repl_copy_fits(&report->copy_room, keep_free_permille(run), text) ? FIT : NO_SPACE;
}

/* Rather one for which no write waits; then the one with most free space. */
static bool is_better(const struct repl_view *view, int a, int b)
{
    uint32_t voters = view->sync->database.voters;
    if (!(voters & repl_bit(a)) != !(voters & repl_bit(b)))
        return !(voters & repl_bit(a));
    return view->reports[a]->copy_room.free_bytes > view->reports[b]->copy_room.free_bytes;
}

static bool is_selected(const struct drills__run *run, const struct repl_member *member)
{
    const char *name = gtm_json_str(run->conf.with, "member", NULL);
    return !member->leaving && (!name || strcmp(name, member->name) == 0) &&
           (!run->conf.region[0] || strcmp(run->conf.region, member->region) == 0);
}

static void check_space(struct drills__run *run, const struct repl_view *view, int member)
{
    char text[REPL_TEXT_BYTES];
    const struct repl_copy_space *space = &view->reports[member]->copy_room;
    bool fits = repl_copy_fits(space, keep_free_permille(run), text);
    double takes_s = (double)space->data_bytes / (double)bytes_per_s(run);
    double within_s = (double)drills__copy_ms(&run->conf) / 1000;
    drills__check(run, "disk", fits ? DRILLS_OK : DRILLS_NO_CAPACITY, "%s: %s",
                  view->spec->members[member].name, text);
    if (is_restore(run))
        return;
    drills__check(run, "rate", takes_s < within_s ? DRILLS_OK : DRILLS_NOT_OK,
                  "at %g MB a second copying takes %.0f s; copy.within is %.0f s",
                  (double)bytes_per_s(run) / 1e6, takes_s, within_s);
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    const char *name = gtm_json_str(run->conf.with, "group", "");
    struct repl_group group;
    struct gtm_error err = {0};
    struct gtm_buf reasons = {0};
    if (!find_group(run, name, &group, &err)) {
        drills__check(run, "source", DRILLS_NOT_OK, "%s",
                      *name ? err.text
                            : "the drill names no database cluster: add with: {group: NAME}");
        return;
    }
    const struct repl_view *view = &group.view;
    if (view->spec->driver != REPL_POSTGRESQL) {
        drills__check(run, "source", DRILLS_NOT_OK, "%s: " NO_DRIVER, name);
        return;
    }
    enum fitness best = NEVER;
    int chosen = REPL_NOBODY;
    for (int m = 0; m < view->spec->members_count; m++) {
        char text[REPL_TEXT_BYTES];
        if (!is_selected(run, &view->spec->members[m]))
            continue;
        enum fitness fitness = fitness_of(run, view, m, text);
        gtm_buf_addf(&reasons, "%s%s", reasons.len ? "; " : "", text);
        if (fitness < best ||
            (fitness == best && fitness < NOT_YET && is_better(view, m, chosen))) {
            best = fitness;
            chosen = m;
        }
    }
    if (best < NOT_YET) {
        const char *member = view->spec->members[chosen].name;
        drills__check(run, "source", DRILLS_OK, "%s is a standby of %s, and streams", member, name);
        check_space(run, view, chosen);
        gtm_json_add_str(data, "group", name);
        gtm_json_add_str(data, "member", member);
        gtm_json_add_i64(data, "epoch", view->own->epoch);
        gtm_json_add_i64(data, "data_bytes", (int64_t)view->reports[chosen]->copy_room.data_bytes);
    } else {
        drills__check(run, "source", fitness_results[best], "no standby of %s can %s: %s", name,
                      is_restore(run) ? "restore a backup" : "be copied",
                      reasons.len ? reasons.data : "`with` matches none of its members");
    }
    gtm_buf_fini(&reasons);
}

/* --- the order --- */

/* The source, as this turn finds it. */
struct source {
    const char *group, *member;
    struct repl_group found;
    const struct repl_report *report; /* NULL: there is none */
    const struct repl_copy *copy;     /* this run's; NULL: its agent has not reported it */
    bool silent;                      /* or out of the group */
    char key[REPL_KEY_BYTES];
    struct gtm_store_entry order; /* all zero: there is none */
};

static void read_source(const struct drills__run *run, struct gtm_json *data, struct source *ret)
{
    *ret = (struct source){.group = gtm_json_str(data, "group", ""),
                           .member = gtm_json_str(data, "member", "")};
    const struct repl_view *view = &ret->found.view;
    ret->order =
        repl_store_entry(run->host->store, repl_key(ret->group, REPL_COPY_KEY, NULL, ret->key));
    int m = find_group(run, ret->group, &ret->found, NULL)
                ? repl_member_find(view->spec, ret->member)
                : REPL_NOBODY;
    ret->report = m < 0 ? NULL : view->reports[m];
    ret->silent = !ret->report || (view->linked_ms && view->now_ms - view->linked_ms > SILENT_MS &&
                                   view->now_ms - view->heard_ms[m] > SILENT_MS);
    if (!ret->report || strcmp(ret->report->copy.operation, run->op.id) != 0)
        return;
    ret->copy = &ret->report->copy;
    struct repl_copy kept = recorded_copy(data), reported = *ret->copy;
    if (kept.end && reported.end != kept.end) { /* a restarted agent has forgotten how it went */
        kept.step = reported.step;
        reported = kept;
    }
    if (reported.step != kept.step || reported.end != kept.end)
        gtm_codec_add(gtm_json_add_object(gtm_json_without(data, "copy"), "copy"), repl_copy_fields,
                      &reported, NULL);
}

/* New (gtm_free); NULL: out of memory. */
static char *print_order(const struct drills__run *run, const struct gtm_json *data, bool withdrawn)
{
    struct repl_copy_order *order = gtm_calloc(1, sizeof(*order));
    if (!order)
        return NULL;
    memcpy(order->operation, run->op.id, sizeof(order->operation));
    snprintf(order->member, sizeof(order->member), "%s", gtm_json_str(data, "member", ""));
    order->epoch = gtm_json_i64(data, "epoch", 0);
    order->withdrawn = withdrawn;
    if (!withdrawn) {
        order->renewal = run->step_ms / REPL_COPY_RENEW_MS;
        order->bytes_per_s = bytes_per_s(run);
        order->keep_free_permille = keep_free_permille(run);
        order->within_ms = drills__copy_ms(&run->conf);
        order->check_ms = policy_duration_ms(bounds_of(run), "check_timeout", CHECK_MS);
        if (is_restore(run))
            drills__restore_order(run, order);
        snprintf(order->database, sizeof(order->database), "%s",
                 gtm_json_str(bounds_of(run), "database", "postgres"));
        for (const struct gtm_json *sql = gtm_json_first(gtm_json_get(run->conf.item, "checks"));
             gtm_json_as_str(sql) && order->checks_count < REPL_COPY_CHECKS_MAX;
             sql = gtm_json_next(sql))
            snprintf(order->checks[order->checks_count++].sql, REPL_COPY_SQL_BYTES, "%s",
                     gtm_json_as_str(sql));
    }
    char *text = repl_copy_order_print(order);
    gtm_free(order);
    return text;
}

/* Writes the request, unless the store has it already. */
static void put_order(struct drills__run *run, const struct gtm_json *data,
                      const struct source *source, bool withdrawn)
{
    char *text = print_order(run, data, withdrawn);
    if (text && !(source->order.value && strcmp(source->order.value, text) == 0))
        gtm_task_write(run->task, &(struct gtm_doc_write){.key = source->key,
                                                          .text = text,
                                                          .expect = source->order.revision,
                                                          .more = run->guards,
                                                          .more_count = withdrawn ? 0 : 2});
    gtm_free(text);
}

static void format_passed(const struct drills__run *run, const char *member,
                          const struct repl_copy *copy, char text[GTM_OPERATION_TEXT_BYTES])
{
    char size[REPL_BYTES_TEXT];
    if (is_restore(run)) {
        drills__restore_passed(copy, text);
        return;
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES,
             "a copy of %s (%s) took writes after %.1f s; checks passed: %zu", member,
             repl_bytes_text(copy->bytes, size),
             ((double)copy->copy_ms + copy->start_ms + copy->promote_ms) / 1000,
             strlen(copy->answers));
}

static void evaluate_end(struct drills__run *run, const struct source *source,
                         char text[GTM_OPERATION_TEXT_BYTES])
{
    static const enum gtm_drill_outcome outcomes[REPL_COPY_ENDS] = {
        [REPL_COPY_ANSWERED] = GTM_DRILL_FAIL,
        [REPL_COPY_FAILED] = GTM_DRILL_FAIL,
        [REPL_COPY_NO_SPACE] = GTM_DRILL_CAPACITY_FAILED,
        [REPL_COPY_GAVE_WAY] = GTM_DRILL_ABORTED,
        [REPL_COPY_BROKEN_OFF] = GTM_DRILL_INCONCLUSIVE};
    const struct repl_copy *copy = source->copy;
    size_t checks = gtm_json_count(gtm_json_get(run->conf.item, "checks"));
    size_t held = 0;
    for (const char *letter = copy->answers; *letter; letter++)
        held += *letter == 't';
    if (copy->end == REPL_COPY_ANSWERED && held == checks) {
        format_passed(run, source->member, copy, text);
        return;
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "the %s %s: %.240s",
             is_restore(run) ? "restore on" : "copy of", source->member, copy->why);
    drills__stop(run, outcomes[copy->end], "%s", text);
}

static bool leave(struct drills__run *run, struct gtm_json *data,
                  char text[GTM_OPERATION_TEXT_BYTES])
{
    struct source source;
    uint64_t within_ms = drills__copy_ms(&run->conf);
    read_source(run, data, &source);
    if (source.copy && source.copy->end) {
        evaluate_end(run, &source, text);
        return true;
    }
    if (!source.copy)
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "the agent of %s is to begin", source.member);
    else if (is_restore(run))
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "the copy from the backup %s on %s",
                 step_texts[source.copy->step], source.member);
    else
        snprintf(text, GTM_OPERATION_TEXT_BYTES,
                 source.copy->step == REPL_COPY_COPYING ? "the copy of %s %s: %u %%"
                                                        : "the copy of %s %s",
                 source.member, step_texts[source.copy->step], source.copy->percent);
    if (source.silent || (!source.copy && run->step_ms > 2 * (uint64_t)SILENT_MS))
        drills__stop(run, GTM_DRILL_INCONCLUSIVE,
                     "the agent of %s is silent, or does not accept the request: see its log",
                     source.member);
    else if (run->step_ms > within_ms + REMOVE_MS)
        drills__stop(run, GTM_DRILL_FAIL, "%s, beyond copy.within (%g s): see its host's disk",
                     text, (double)within_ms / 1000);
    else if (!gtm_json_bool(data, "ordered", false))
        gtm_json_add_bool(data, "ordered", true);
    else
        put_order(run, data, &source, false);
    return false;
}

/* A host that is away must not hold up all further drills: its agent removes the copy unasked, and
 * verify says that nobody has seen that. */
static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES])
{
    struct source source;
    if (!gtm_json_bool(data, "ordered", false))
        return GTM_STEP_DONE;
    read_source(run, data, &source);
    bool gone = source.copy && source.copy->step == REPL_COPY_GONE;
    if (gone && !gtm_json_bool(data, "gone", false))
        gtm_json_add_bool(data, "gone", true);
    gone = gtm_json_bool(data, "gone", false);
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "the copy of %s %s", source.member,
             gone ? "is gone" : "is to be removed by its agent");
    if (!gone && !source.silent && run->step_ms < REMOVE_MS) {
        put_order(run, data, &source, true);
        return GTM_STEP_WAIT;
    }
    if (!source.order.value)
        return GTM_STEP_DONE;
    gtm_task_write(run->task, &(struct gtm_doc_write){.key = source.key,
                                                      .remove = true,
                                                      .expect = source.order.revision});
    return GTM_STEP_WAIT;
}

/* --- what was found --- */

static void verify_answers(struct drills__run *run, const struct gtm_json *copy)
{
    const char *letter = gtm_json_str(copy, "answers", "");
    const struct gtm_json *sql = gtm_json_first(gtm_json_get(run->conf.item, "checks"));
    for (unsigned n = 1; gtm_json_as_str(sql) && *letter; n++, letter++, sql = gtm_json_next(sql)) {
        char name[24];
        const char *text = gtm_json_as_str(sql);
        snprintf(name, sizeof(name), "check %u", n);
        drills__check(run, name, *letter == 't' ? DRILLS_OK : DRILLS_REPORTED, "%s: %.*s%s",
                      *letter == 't'   ? "true"
                      : *letter == 'f' ? "not true"
                                       : "an error",
                      SQL_SHOWN, text, strlen(text) > SQL_SHOWN ? " ..." : "");
    }
}

static void verify(struct drills__run *run, struct gtm_json *data)
{
    struct source source;
    char why[REPL_TEXT_BYTES];
    if (!gtm_json_bool(data, "ordered", false))
        return;
    read_source(run, data, &source);
    const struct gtm_json *copy = gtm_json_get(data, "copy");
    const char *folder = gtm_json_str(copy, "folder", NULL);
    struct repl_copy kept = recorded_copy(data);
    if (is_restore(run))
        drills__restore_verify(run, &kept);
    verify_answers(run, copy);
    if (!gtm_json_bool(data, "gone", false) &&
        !(source.copy && source.copy->step == REPL_COPY_GONE))
        drills__check(run, "removed", source.silent ? DRILLS_NOT_OK : DRILLS_WAITS,
                      "the agent of %s has not confirmed that %s is gone; it goes on trying",
                      source.member, folder ? folder : "the copy");
    else if (folder)
        drills__check(run, "removed", DRILLS_OK, "%s: %s and its processes are gone", source.member,
                      folder);
    else
        drills__check(run, "removed", DRILLS_OK, "%s: nothing was made", source.member);
    /* What has moved it since is not the copy's doing. */
    if (!source.report || !gtm_json_is(copy, "end", "answered") ||
        repl_copy_is_blocked(&source.found.view,
                             repl_member_find(source.found.view.spec, source.member), source.report,
                             false, why))
        return;
    drills__check(run, "source", source.report->db.streaming ? DRILLS_OK : DRILLS_WAITS, "%s %s",
                  source.member, source.report->db.streaming ? "streams" : "does not stream");
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    static const struct {
        const char *key, *what, *unit;
    } figures[] = {{"copy_ms", "time to copy", "ms"},
                   {"start_ms", "time to start", "ms"},
                   {"promote_ms", "time to replay, promote and write", "ms"},
                   {"ask_ms", "time to answer the checks", "ms"},
                   {"remove_ms", "time to remove", "ms"},
                   {"bytes", "size of the copy", "bytes"}};
    const struct gtm_json *copy = gtm_json_get(data, "copy");
    struct repl_copy kept = recorded_copy(data);
    if (is_restore(run))
        drills__restore_report(run, data, &kept);
    else
        drills__left_out(run, "backups and the archive: the copy is of a running standby");
    for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++) {
        char what[REPL_TEXT_BYTES];
        double actual = gtm_json_num(copy, figures[i].key, -1);
        snprintf(what, sizeof(what), "%s: %s", gtm_json_str(data, "group", ""), figures[i].what);
        if (actual >= 0)
            drills__figure(run, what, figures[i].unit, -1, actual);
    }
    if (!run->drill.outcome && kept.operation[0])
        format_passed(run, gtm_json_str(data, "member", ""), &kept, run->drill.text);
    drills__left_out(run, "the server's own settings and preloaded libraries, and its clients");
    if (!gtm_json_count(gtm_json_get(run->conf.item, "checks")))
        drills__left_out(run, "the data: the drill has no checks");
    if (gtm_json_get(copy, "start_ms") && !gtm_json_bool(copy, "walled", false))
        drills__left_out(run,
                         "keeping the copy from its host's files: that kernel has no Landlock");
}

const struct drills__part drills__copy = {.name = "copy",
                                          .applies = applies,
                                          .precheck = precheck,
                                          .leave = leave,
                                          .come_back = come_back,
                                          .verify = verify,
                                          .report = report};
