/* SPDX-License-Identifier: Apache-2.0
 *
 * Zones whose texts change by themselves: which are due, loading just them, and what is wrong with
 * them. See reload.h.
 */
#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/spare.h"
#include "gtm/config/reload_int.h"
#include "gtm/config/zonewatch.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/traffic/publish/publish.h"

#include "dns/xfer/xfer_in.h"
#include "dns/zone/zone.h"

#include <stdio.h>
#include <string.h>

/* --- notes --- */

static void set_note(char **note, int64_t *since, const char *text, int64_t now)
{
    if (!text) {
        gtm_free(*note);
        *note = NULL;
        return;
    }
    if (!*note)
        *since = now;
    char *copy = gtm_strdup(text);
    if (copy) {
        gtm_free(*note);
        *note = copy;
    }
}

static void free_notes(struct gtm_reload *reload)
{
    for (size_t z = 0; reload->zones && z < reload->zones_count; z++) {
        gtm_free(reload->zones[z].error);
        gtm_free(reload->zones[z].warning);
        gtm_free(reload->zones[z].overlay_error);
    }
    gtm_free(reload->zones);
    reload->zones = NULL;
    reload->zones_count = reload->zones_due = 0;
}

void gtm__zones_free(struct gtm_reload *reload)
{
    gtm_zonewatch_free(reload->zonewatch);
    free_notes(reload);
}

const char *gtm_reload_zone_error(const struct gtm_reload *reload, size_t zone, bool *ret_warning,
                                  int64_t *ret_since_ms)
{
    if (zone >= reload->zones_count)
        return NULL;
    const struct gtm__zone_note *note = &reload->zones[zone];
    *ret_warning = !note->error;
    *ret_since_ms = note->error ? note->error_ms : note->warning_ms;
    return note->error ? note->error : note->warning;
}

bool gtm_reload_zone_held(const struct gtm_reload *reload, size_t zone)
{
    return zone < reload->zones_count && reload->zones[zone].error && reload->zones[zone].held;
}

void gtm_reload_zone(struct gtm_reload *reload, size_t zone)
{
    if (zone < reload->zones_count && !reload->zones[zone].due) {
        reload->zones[zone].due = true;
        reload->zones_due++;
    }
    gtm_timer_soon(reload->zones_soon, 0);
}

/* --- the job --- */

bool gtm__zones_take(struct gtm_reload *reload, struct gtm__job *job)
{
    job->zones = gtm_calloc(reload->zones_due + 1, sizeof(*job->zones));
    job->zones_loaded = gtm_calloc(reload->zones_due + 1, sizeof(*job->zones_loaded));
    if (!job->zones || !job->zones_loaded || !job->previous)
        return false;
    for (size_t z = 0; z < reload->zones_count; z++) {
        if (!reload->zones[z].due)
            continue;
        reload->zones[z].due = false;
        job->zones[job->zones_count++] = z;
    }
    reload->zones_due = 0;
    return true;
}

void gtm__zones_work(struct gtm__job *job)
{
    if (!gtm_compiled_linked(job->previous)) {
        job->compiled = gtm_compile_zones(job->previous, job->zones, job->zones_count,
                                          job->zones_loaded, &job->diags);
        return;
    }
    char *copies = gtm_fs_join(job->data_dir, "zones");
    char *good = gtm_fs_join(job->data_dir, GTM_GOOD_FOLDER);
    const struct gtm_compile_opts opts = {.geodb = job->geo ? job->geo->db : NULL,
                                          .previous = job->previous,
                                          .copies_dir = copies,
                                          .copies = job->reload->parts.copies,
                                          .good_dir = good,
                                          .kept = job->reload->now->kept,
                                          .faults = &job->diags,
                                          .signed_zones = job->signed_zones,
                                          .if_signed = GTM_SIGNED_NEW_REFUSED,
                                          .if_shrunk = GTM_SHRUNK_HELD};
    if (copies && good)
        job->compiled = gtm_compile_with(job->intent, &opts, &job->diags);
    gtm_free(copies);
    gtm_free(good);
    for (size_t i = 0; i < job->zones_count; i++)
        job->zones_loaded[i] =
            job->compiled && (!gtm_compiled_zone_fault(job->compiled, job->zones[i]) ||
                              gtm_compiled_zone_held(job->compiled, job->zones[i]));
}

/* Secondaries go by the serial: what changed under the same one never reaches them. */
static void check_serial(struct gtm_reload *reload, size_t z, const struct dns_zone *was,
                         const struct dns_zone *now)
{
    const struct gtm_zone_conf *conf = &reload->now->intent->zones[z];
    struct gtm__zone_note *note = &reload->zones[z];
    char text[256];
    if (was == now || !was || conf->primaries_count)
        return;
    struct dns_zone_info before, after;
    dns_zone_info(was, &before);
    dns_zone_info(now, &after);
    bool wrong = (conf->secondaries_count || conf->transfer_count) &&
                 !dns_serial_after(after.serial, before.serial);
    snprintf(
        text, sizeof(text),
        "the zone changed, but its serial went from %u to %u: secondaries will not transfer it",
        before.serial, after.serial);
    set_note(&note->warning, &note->warning_ms, wrong ? text : NULL,
             gtm_wall_ms(reload->opts.clock));
    if (wrong)
        gtm_log(GTM_LOG_WARN, "zone", text, gtm_kv_str("zone", conf->name));
}

/* The first finding about the zone in its own words; with several zones those of its file. */
static void note_failure(struct gtm_reload *reload, const struct gtm__job *job, size_t z)
{
    const struct gtm_zone_conf *conf = &reload->now->intent->zones[z];
    char *path = gtm_compiled_zone_path(job->previous, z);
    const struct gtm_diag *found = NULL;
    char text[1024];
    for (size_t i = 0; path && i < job->diags.count && !found; i++)
        if (job->diags.items[i].severity == GTM_SEV_ERROR &&
            (!strcmp(job->diags.items[i].file, path) || strstr(job->diags.items[i].text, path)))
            found = &job->diags.items[i];
    for (size_t i = 0; i < job->diags.count && !found; i++)
        if (job->diags.items[i].severity == GTM_SEV_ERROR)
            found = &job->diags.items[i];
    if (found)
        snprintf(text, sizeof(text), "%s:%u:%u: %s", found->file, found->line, found->col,
                 found->text);
    else
        snprintf(text, sizeof(text), "out of memory");
    set_note(&reload->zones[z].error, &reload->zones[z].error_ms, text,
             gtm_wall_ms(reload->opts.clock));
    gtm_log(GTM_LOG_ERROR, "zone", "the changed zone is wrong; the old one stays",
            gtm_kv_str("zone", conf->name), gtm_kv_str("error", text));
    gtm__reload_event(reload, GTM_EVENT_CONFIG_RELOAD_FAILED, GTM_LOG_ERROR, conf->name, text);
    gtm_free(path);
}

/* What a compile found wrong with the zone, and went on without. */
static void take_fault(struct gtm_reload *reload, const struct gtm_compiled *compiled, size_t z)
{
    struct gtm__zone_note *note = &reload->zones[z];
    const char *fault = gtm_compiled_zone_fault(compiled, z);
    const char *name = reload->now->intent->zones[z].name;
    bool news = fault && (!note->error || strcmp(note->error, fault) != 0);
    note->held = gtm_compiled_zone_held(compiled, z);
    if (news)
        gtm_log(GTM_LOG_ERROR, "zone",
                gtm_compiled_placeholder(compiled, z)
                    ? "the zone is wrong and never was good here: SERVFAIL"
                : note->held ? "the zone file lost too much; the zone is served as it was"
                             : "the zone is wrong; it is served as it was good last",
                gtm_kv_str("zone", name), gtm_kv_str("error", fault));
    if (news && note->held)
        gtm__reload_event(reload, GTM_EVENT_CONFIG_RELOAD_FAILED, GTM_LOG_ERROR, name, fault);
    set_note(&note->error, &note->error_ms, fault, gtm_wall_ms(reload->opts.clock));
}

/* What a primary has counts, however little it is; but nobody should have to find out by himself.
 */
static void tell_loss(const struct gtm_reload *reload, size_t z, struct dns_zone_loss loss)
{
    const struct gtm_zone_conf *conf = &reload->now->intent->zones[z];
    char text[160];
    if (!conf->primaries_count || !gtm_intent_mass_records(loss.lost, loss.had))
        return;
    snprintf(text, sizeof(text), "the copy from its primary lacks %zu of %zu records that it had",
             loss.lost, loss.had);
    gtm__reload_event(reload, GTM_EVENT_CONFIG_RELOADED, GTM_LOG_WARN, conf->name, text);
}

/* Whether something else was published since the job began, which it does not know of. */
static bool outdated(const struct gtm__job *job)
{
    return job->shown != job->reload->now->compiled;
}

static int put_in_force(struct gtm__job *job, struct gtm_error *err)
{
    const struct gtm_reload_parts *parts = &job->reload->parts;
    gtm__job_offer(job);
    int rc = gtm_compiled_linked(job->previous)
                 ? gtm_publisher_install(parts->publisher, job->compiled,
                                         gtm_state_facts(parts->state)->states, err)
                 : gtm_publisher_zones(parts->publisher, job->compiled, err);
    if (rc == GTM_OK && job->signing)
        gtm_signing_in_force(job->signing);
    return rc;
}

/* Nothing of the job comes into force. Zones that are not to blame are loaded again, without those
 * that are; where aliases link them there is no such thing. */
static void not_signed(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    bool apart = false;
    for (size_t i = 0; job->signing && i < job->zones_count; i++)
        apart |= gtm_signing_refuses(job->signing, job->zones[i]);
    apart = apart && !gtm_compiled_linked(job->previous);
    for (size_t i = 0; i < job->zones_count; i++) {
        size_t z = job->zones[i];
        if (!apart || !job->zones_loaded[i] || gtm_signing_refuses(job->signing, z)) {
            note_failure(reload, job, z);
        } else if (!reload->zones[z].due) {
            reload->zones[z].due = true;
            reload->zones_due++;
        }
    }
}

/* --- what is watched --- */

struct watched {
    struct gtm_zonewatch *watch;
    size_t zone;
};

static void watch_included(void *arg, const char *path, const char *text, size_t len)
{
    const struct watched *of = arg;
    (void)text;
    (void)len;
    (void)gtm_zonewatch_add(of->watch, path, of->zone);
}

static void on_changed(void *arg, size_t zone)
{
    gtm_reload_zone(arg, zone);
}

/* What gtmd itself keeps in data_dir. */
static bool is_own(const struct gtm_node *node, const char *file)
{
    size_t len = strlen(node->data_dir);
    return (strncmp(file, node->data_dir, len) == 0 && file[len] == '/') || gtm_spare_has(file);
}

static void follow_files(struct gtm_reload *reload)
{
    const struct gtm_in_force *now = reload->now;
    if (!reload->zonewatch)
        reload->zonewatch = gtm_zonewatch_new(reload->opts.loop, on_changed, reload);
    if (!reload->zonewatch)
        return;
    gtm_zonewatch_begin(reload->zonewatch);
    for (size_t z = 0; z < now->intent->zones_count; z++) {
        const char *file = now->intent->zones[z].file;
        if (!file || is_own(now->node, file))
            continue; /* a copy: whoever writes it says so; a revision's files never change */
        (void)gtm_zonewatch_add(reload->zonewatch, file, z);
        if (gtm_compiled_includes(now->compiled, z))
            gtm_includes_each(file, watch_included, &(struct watched){reload->zonewatch, z});
    }
    gtm_zonewatch_commit(reload->zonewatch);
}

/* The list of files is read again only when it may be another one. */
static bool includes_differ(const struct gtm__job *job, const struct gtm_compiled *before)
{
    for (size_t i = 0; i < job->zones_count; i++)
        if (job->zones_loaded[i] && (gtm_compiled_includes(before, job->zones[i]) ||
                                     gtm_compiled_includes(job->compiled, job->zones[i])))
            return true;
    return false;
}

void gtm__zones_done(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    struct gtm_in_force *now = reload->now;
    struct gtm_error err = {0};
    bool any = false;
    if (outdated(job)) {
        for (size_t i = 0; i < job->zones_count; i++)
            if (job->zones[i] < reload->zones_count)
                gtm_reload_zone(reload, job->zones[i]);
        return;
    }
    if (!gtm__job_signed(job)) {
        not_signed(job);
        return;
    }
    for (size_t i = 0; i < job->zones_count; i++)
        any |= job->zones_loaded[i] && gtm_compiled_zone(job->compiled, job->zones[i]) !=
                                           gtm_compiled_zone(now->compiled, job->zones[i]);
    int rc = any ? put_in_force(job, &err) : GTM_OK;
    if (rc != GTM_OK) {
        gtm_diags_add(&job->diags, GTM_SEV_ERROR, now->intent->path, 0, 0, "%s", err.text);
        memset(job->zones_loaded, 0, job->zones_count * sizeof(*job->zones_loaded));
        any = false;
    }
    struct gtm_compiled *before = now->compiled;
    if (any)
        now->compiled = gtm_compiled_ref(job->compiled);
    for (size_t i = 0; i < job->zones_count; i++) {
        size_t z = job->zones[i];
        gtm_invariant(z < reload->zones_count, "what a zone has wrong is kept beside the intent");
        if (!job->zones_loaded[i]) {
            note_failure(reload, job, z);
            continue;
        }
        take_fault(reload, job->compiled, z);
        if (reload->zones[z].error)
            continue;
        tell_loss(reload, z, gtm_compiled_zone_loss(job->compiled, z));
        check_serial(reload, z, gtm_compiled_zone(job->previous, z),
                     gtm_compiled_zone(gtm_compiled_under(now->compiled), z));
        gtm_log(GTM_LOG_INFO, "zone", "loaded", gtm_kv_str("zone", now->intent->zones[z].name));
    }
    if (!any)
        return;
    gtm__faults_tell(reload); /* of aliases that depend on them */
    if (includes_differ(job, before))
        follow_files(reload);
    gtm_compiled_unref(before);
    reload->opts.calls->installed(reload->opts.ctx, GTM_RELOAD_NEWS_ZONES);
}

void gtm__zones_look(struct gtm_reload *reload)
{
    for (size_t z = 0; reload->zonewatch && z < reload->zones_count; z++)
        if (reload->zones[z].error)
            gtm_zonewatch_look(reload->zonewatch, z);
}

void gtm__zones_follow(struct gtm_reload *reload, const struct gtm_compiled *before)
{
    const struct gtm_in_force *now = reload->now;
    bool same = before && gtm_compiled_intent(before) == now->intent;
    if (!reload->zones || !same) {
        bool due = reload->zones_due > 0; /* which, by another count: any may be */
        free_notes(reload);
        reload->zones = gtm_calloc(now->intent->zones_count + 1, sizeof(*reload->zones));
        reload->zones_count = reload->zones ? now->intent->zones_count : 0;
        for (size_t z = 0; due && z < reload->zones_count; z++, reload->zones_due++)
            reload->zones[z].due = true;
    }
    for (size_t z = 0; z < reload->zones_count; z++)
        take_fault(reload, now->compiled, z);
    for (size_t z = 0; before && z < reload->zones_count; z++) {
        int at = gtm_intent_zone(gtm_compiled_intent(before), now->intent->zones[z].name);
        /* Other dynamic names get a higher serial by themselves. */
        bool rises =
            at >= 0 && now->intent->zones[z].secondaries_follow &&
            gtm_compiled_layout(before, (size_t)at) != gtm_compiled_layout(now->compiled, z);
        if (at >= 0 && !rises)
            check_serial(reload, z, gtm_compiled_zone(before, (size_t)at),
                         gtm_compiled_zone(gtm_compiled_under(now->compiled), z));
    }
    follow_files(reload);
}
