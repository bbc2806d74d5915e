/* SPDX-License-Identifier: Apache-2.0
 *
 * Between a job's compile and its signing: overlays (gtm/traffic/publish/overlay.h) are laid over
 * its zones, on the helper thread again. A round of its own, since they belong to the control
 * thread, and a job of overlays has no other before it.
 */
#include "gtm/config/reload_int.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"

#include <string.h>

static struct gtm_overlay *wanted(const struct gtm_reload *reload,
                                  const struct gtm_compiled *compiled, size_t z)
{
    const struct gtm_reload_opts *opts = &reload->opts;
    return opts->calls->overlay && gtm_compiled_takes_overlay(compiled, z)
               ? opts->calls->overlay(opts->ctx, gtm_compiled_intent(compiled)->zones[z].name)
               : NULL;
}

/* The place of a zone of the job's intent in what is in force, or -1. */
static int shown_at(const struct gtm__job *job, size_t z)
{
    const struct gtm_intent *was = job->shown ? gtm_compiled_intent(job->shown) : NULL;
    if (was == job->intent)
        return (int)z;
    return was ? gtm_intent_zone(was, job->intent->zones[z].name) : -1;
}

/* In force, for that zone; or NULL. */
static struct gtm_overlay *shown_overlay(const struct gtm__job *job, size_t z)
{
    int at = shown_at(job, z);
    return at >= 0 && gtm_compiled_takes_overlay(job->compiled, z)
               ? gtm_compiled_overlay(job->shown, (size_t)at).overlay
               : NULL;
}

/* Is an overlay that the job brings no longer the newest? Reads only what its signing leaves alone.
 */
static bool overtaken(const struct gtm__job *job)
{
    for (size_t z = 0; z < job->overlays_count; z++)
        if (job->overlays[z] != shown_overlay(job, z) &&
            job->overlays[z] != wanted(job->reload, job->compiled, z))
            return true;
    return false;
}

void gtm_reload_overlays(struct gtm_reload *reload)
{
    const struct gtm_compiled *compiled = reload->now->compiled;
    for (size_t z = 0; compiled && z < reload->zones_count; z++) {
        struct gtm__zone_note *note = &reload->zones[z];
        note->overlay_due =
            wanted(reload, compiled, z) != gtm_compiled_overlay(compiled, z).overlay;
        reload->overlays_due |= note->overlay_due;
    }
    if (reload->signs && overtaken(reload->signs))
        gtm_signing_outdated(reload->signs->signing);
    gtm__reload_next(reload);
}

const char *gtm_reload_overlay_error(const struct gtm_reload *reload, size_t zone)
{
    return zone < reload->zones_count ? reload->zones[zone].overlay_error : NULL;
}

/* --- the round --- */

void gtm__job_drop_overlays(struct gtm__job *job)
{
    for (size_t z = 0; z < job->overlays_count; z++)
        gtm_overlay_unref(job->overlays[z]);
    gtm_free(job->overlays);
    job->overlays = NULL;
    job->overlays_count = 0;
}

/* A zone whose text stays keeps its overlay, unless the job is one of overlays: what cannot be
 * signed now holds up no reload and no canary. */
static bool concerns(struct gtm__job *job, size_t z)
{
    if (job->overlays_only) {
        bool due = z < job->reload->zones_count && job->reload->zones[z].overlay_due;
        if (due)
            job->reload->zones[z].overlay_due = false;
        return due;
    }
    int at = shown_at(job, z);
    return at < 0 || gtm_compiled_zone(job->previous, (size_t)at) !=
                         gtm_compiled_zone(gtm_compiled_under(job->compiled), z);
}

bool gtm__job_spare_overlays(struct gtm__job *job)
{
    bool any = false;
    for (size_t z = 0; !job->overlays_only && !job->spared && z < job->overlays_count; z++) {
        struct gtm_error why = {0};
        /* GTM_EBLOCKED: only signatures are missing, which another overlay would lack as well. */
        if (job->overlays[z] == shown_overlay(job, z) ||
            !gtm_signing_would_refuse(job->signing, z, &why) || why.code == GTM_EBLOCKED)
            continue;
        gtm_overlay_unref(job->overlays[z]);
        job->overlays[z] = gtm_overlay_ref(shown_overlay(job, z));
        any = true;
    }
    job->spared |= any;
    return any;
}

bool gtm__job_lay_due(struct gtm__job *job)
{
    /* A job of overlays ends instead, and the next comes after those who wait. */
    bool again = !job->overlays_only && job->signing && gtm_signing_gave_up(job->signing);
    if ((job->laid && !again) || !gtm__job_goes_on(job))
        return false;
    size_t count = job->intent->zones_count;
    bool due = again;
    job->laid = true;
    job->spared = false;
    gtm__job_drop_overlays(job);
    job->overlays = gtm_calloc(count + 1, sizeof(struct gtm_overlay *));
    if (!job->overlays) {
        gtm__job_not_laid(job);
        return false;
    }
    job->overlays_count = count;
    for (size_t z = 0; z < count; z++) {
        job->overlays[z] = gtm_overlay_ref(concerns(job, z) ? wanted(job->reload, job->compiled, z)
                                                            : shown_overlay(job, z));
        due |= job->overlays[z] != gtm_compiled_overlay(job->compiled, z).overlay;
    }
    if (due) { /* it was of others: overtaken, or prepared for a hand-over */
        gtm_signing_free(job->signing);
        job->signing = NULL;
    }
    return due;
}

/* Zones without their overlays are not to come into force. */
void gtm__job_not_laid(struct gtm__job *job)
{
    gtm_compiled_unref(job->compiled);
    job->compiled = NULL;
    if (job->zones_loaded)
        memset(job->zones_loaded, 0, job->zones_count * sizeof(*job->zones_loaded));
    gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->intent->path, 0, 0,
                  "no memory for the records of zones");
}

static void warn_of_claims(struct gtm__job *job)
{
    for (size_t z = 0; z < job->intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &job->intent->zones[z];
        size_t now = gtm_compiled_overlay(job->compiled, z).left_out;
        int at = now ? gtm_intent_zone(gtm_compiled_intent(job->shown), conf->name) : -1;
        size_t before = at >= 0 ? gtm_compiled_overlay(job->shown, (size_t)at).left_out : 0;
        if (now > before)
            gtm_diags_add(&job->diags, GTM_SEV_WARNING, job->intent->path, conf->pos.line,
                          conf->pos.col,
                          "zone %s: this takes the place of %zu of the record sets that were "
                          "written into it; they are kept, and not answered",
                          conf->name, now - before);
    }
}

void gtm__job_lay(void *arg)
{
    struct gtm__job *job = arg;
    struct gtm_compiled *laid = gtm_compile_overlays(job->compiled, job->overlays, job->shown);
    if (!laid) {
        gtm__job_not_laid(job);
        return;
    }
    gtm_compiled_unref(job->compiled);
    job->compiled = laid;
    if (job->config && job->shown)
        warn_of_claims(job);
}

/* --- a job of overlays --- */

static void note_error(struct gtm_reload *reload, size_t z, const char *text)
{
    char **error = &reload->zones[z].overlay_error;
    if (text && (!*error || strcmp(*error, text) != 0))
        gtm_log(GTM_LOG_ERROR, "zone", "changed records are not answered; the zone stays as it was",
                gtm_kv_str("zone", reload->now->intent->zones[z].name), gtm_kv_str("error", text));
    gtm_free(*error);
    *error = text ? gtm_strdup(text) : NULL;
}

static bool asked_for(const struct gtm__job *job, size_t z)
{
    return z < job->overlays_count &&
           job->overlays[z] != gtm_compiled_overlay(job->shown, z).overlay;
}

/* Zones that are not to blame are laid again, without those that are. */
static void note_refusal(struct gtm__job *job, const char *why)
{
    struct gtm_reload *reload = job->reload;
    bool apart = false;
    for (size_t z = 0; job->signing && z < reload->zones_count; z++)
        apart |= asked_for(job, z) && gtm_signing_refuses(job->signing, z);
    for (size_t z = 0; z < reload->zones_count; z++) {
        if (!asked_for(job, z))
            continue;
        if (apart && !gtm_signing_refuses(job->signing, z))
            reload->overlays_due = reload->zones[z].overlay_due = true;
        else
            note_error(reload, z, why);
    }
}

static int put_in_force(struct gtm__job *job, struct gtm_error *err)
{
    struct gtm_reload *reload = job->reload;
    gtm__job_offer(job);
    int rc = gtm_publisher_zones(reload->parts.publisher, job->compiled, err);
    if (rc != GTM_OK)
        return rc;
    if (job->signing)
        gtm_signing_in_force(job->signing);
    gtm_compiled_unref(reload->now->compiled);
    reload->now->compiled = gtm_compiled_ref(job->compiled);
    return GTM_OK;
}

void gtm__overlays_done(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    struct gtm_error err = {0};
    bool any = false;
    if (job->signing && gtm_signing_gave_up(job->signing)) {
        for (size_t z = 0; z < reload->zones_count; z++)
            reload->zones[z].overlay_due |= asked_for(job, z);
        reload->overlays_due = true;
        return;
    }
    if (!gtm__job_signed(job) || !job->compiled) {
        gtm_diags_first(&job->diags, &err);
        note_refusal(job, err.text);
        return;
    }
    for (size_t z = 0; z < reload->zones_count; z++)
        any |= gtm_compiled_zone(job->compiled, z) != gtm_compiled_zone(job->shown, z);
    if (any && put_in_force(job, &err) != GTM_OK) {
        note_refusal(job, err.text);
        return;
    }
    for (size_t z = 0; z < reload->zones_count; z++)
        if (asked_for(job, z))
            note_error(reload, z, gtm_compiled_overlay(job->compiled, z).fault);
    if (any)
        reload->opts.calls->installed(reload->opts.ctx, GTM_RELOAD_NEWS_ZONES);
}
