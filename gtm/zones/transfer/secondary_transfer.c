/* SPDX-License-Identifier: Apache-2.0
 *
 * One refresh of a zone: asks all primaries what they have, fetches the newest, proves that
 * it is a zone, and replaces the copy. See secondary_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/transfer/secondary_int.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#define TIMED_OUT_MS 900 /* a query that fails after this long was not answered */

/* --- one primary --- */

static void note_findings(struct gtm__transfer *t, const struct gtm_diags *diags)
{
    const struct gtm_diag *first = NULL;
    for (size_t i = 0; i < diags->count && !first; i++)
        if (diags->items[i].severity == GTM_SEV_WARNING)
            first = &diags->items[i];
    if (t->result.left_out)
        snprintf(t->findings, sizeof(t->findings), "left out as not of the zone: %s (%zu in all)",
                 t->result.first_left_out, t->result.left_out);
    else if (first)
        snprintf(t->findings, sizeof(t->findings), "%.300s (%zu findings in all)", first->text,
                 diags->warnings);
}

/* What came must load, with the dynamic names of the zone: what is on disk must do for a start. */
static int keep(struct gtm__transfer *t, struct gtm_error *err)
{
    const struct dns_xfer_in_result *result = &t->result;
    struct gtm_diags diags = {0};
    struct gtm_error first = {0};
    const struct gtm_trial_order order = {.in_force = t->compiled,
                                          .zones = &t->index,
                                          .zones_count = 1,
                                          .text = result->text,
                                          .len = result->text_len};
    if (gtm_trial_once(&order, &first) != GTM_OK) {
        t->useless = true;
        return gtm_error_set(err, GTM_EPARSE, "%s", first.text);
    }
    bool fine =
        gtm_compiled_would_take(t->compiled, t->index, result->text, result->text_len, &diags);
    gtm_diags_first(&diags, &first);
    if (fine)
        note_findings(t, &diags);
    gtm_diags_fini(&diags);
    t->useless |= !fine;
    if (!fine)
        return gtm_error_set(err, GTM_EPARSE, "what it sent is no zone: %s", first.text);
    return gtm_copies_keep(t->copies, t->path, result->text, result->text_len, err);
}

static struct dns_xfer_in_job
job_for(struct gtm__transfer *t, const struct gtm__transfer_from *from, const struct dns_zone *have)
{
    t->talks_to = (size_t)(from - t->primaries);
    return (struct dns_xfer_in_job){.zone = t->zone,
                                    .have = have,
                                    .primary = from->addr,
                                    .primary_len = from->addr_len,
                                    .key = from->has_key ? &from->key : NULL,
                                    .cancel_fd = t->cancel_fd,
                                    .waiting_since_ms = &t->waiting_since_ms};
}

/* Transfers the zone, as differences to `have` or (NULL) as a whole, and keeps what came. */
static int fetch_as(struct gtm__transfer *t, const struct gtm__transfer_from *from,
                    const struct dns_zone *have, struct gtm_error *err)
{
    struct dns_xfer_in_job job = job_for(t, from, have);
    int rc = dns_xfer_in_run(&job, &t->result, err);
    if (rc == GTM_OK && t->result.changed)
        rc = keep(t, err);
    gtm_free(t->result.text);
    t->result.text = NULL;
    return rc;
}

static int fetch(struct gtm__transfer *t, const struct gtm__transfer_from *from)
{
    struct gtm_error err = {0};
    int rc = fetch_as(t, from, t->force ? NULL : t->have, &err);
    /* What differences made of our copy is no zone: the copy is not what the primary thinks. */
    if (rc == GTM_EPARSE && t->result.incremental)
        rc = fetch_as(t, from, NULL, &err);
    if (rc == GTM_OK)
        return rc;
    t->result = (struct dns_xfer_in_result){0}; /* the others may confirm the old copy */
    return gtm_error_set(&t->error, rc, "%s has serial %u, which cannot be fetched: %.300s",
                         from->text, from->serial, err.text);
}

/* --- all of them --- */

/* What each of them has: a serial that is not newer is one primary's word only. */
static int ask_all(struct gtm__transfer *t)
{
    bool answered = false;
    int rc = GTM_EUNREACHABLE;
    for (size_t i = 0; i < t->count; i++) {
        struct gtm__transfer_from *from = &t->primaries[i];
        struct dns_xfer_in_job job = job_for(t, from, NULL);
        struct gtm_error err = {0};
        uint64_t began_ms = gtm_mono_ms(gtm_clock_system());
        job.quick = from->quick = answered || t->partial;
        int one = from->skipped ? gtm_error_set(&err, GTM_ETIMEOUT, "no answer in time")
                                : dns_xfer_in_ask(&job, &from->serial, &err);
        if (one == GTM_ESTATE)
            return one;
        from->answered = one == GTM_OK;
        from->timed_out =
            !from->answered && gtm_mono_ms(gtm_clock_system()) - began_ms >= TIMED_OUT_MS;
        from->replied = !from->timed_out && !from->skipped;
        answered |= from->answered;
        t->teller_is_mute |= i == 0 && t->told.family && !from->answered;
        if (!answered) {
            rc = one;
            gtm_error_set(&t->error, one, "%s: %.400s", from->text, err.text);
        }
    }
    return answered ? GTM_OK : rc;
}

/* The one to fetch from next: the newest; of equal ones, and when forced, the first. */
static struct gtm__transfer_from *next_from(struct gtm__transfer *t)
{
    struct gtm__transfer_from *best = NULL;
    for (size_t i = 0; i < t->count; i++) {
        struct gtm__transfer_from *from = &t->primaries[i];
        bool wanted = t->force || !t->has_copy || dns_serial_after(from->serial, t->have_serial);
        if (from->answered && !from->tried && wanted &&
            (!best || (!t->force && dns_serial_after(from->serial, best->serial))))
            best = from;
    }
    return best;
}

/* Nothing was fetched: does anybody confirm our copy? */
static int judge(struct gtm__transfer *t, int rc)
{
    const struct gtm__transfer_from *older = NULL;
    bool newer = false, same = false;
    for (size_t i = 0; i < t->count; i++) {
        const struct gtm__transfer_from *from = &t->primaries[i];
        if (!from->answered)
            continue;
        newer |= from->tried;
        same |= !from->tried && from->serial == t->have_serial;
        if (!from->tried && from->serial != t->have_serial && !older)
            older = from;
    }
    if (!same && !older)
        return rc;
    t->lag = newer ? GTM__LAG_BEHIND : same ? GTM__LAG_NONE : GTM__LAG_BACK;
    if (t->lag == GTM__LAG_BACK)
        gtm_error_set(&t->error, GTM_ESTATE, "%s has serial %u, older than the copy's %u",
                      older->text, older->serial, t->have_serial);
    return GTM_OK;
}

static int refresh(struct gtm__transfer *t)
{
    struct gtm__transfer_from *from;
    int rc = t->direct ? fetch(t, t->primaries) : GTM_EUNREACHABLE;
    if (rc == GTM_OK || rc == GTM_ESTATE)
        return rc;
    rc = ask_all(t);
    if (rc != GTM_OK)
        return rc;
    while ((from = next_from(t)) != NULL) {
        from->tried = true;
        rc = fetch(t, from);
        if (rc == GTM_OK || rc == GTM_ESTATE)
            return rc;
    }
    if (!t->has_copy)
        return rc;
    rc = judge(t, rc);
    if (rc != GTM_OK && t->useless) { /* the zone lives, and an old one is better than none */
        t->lag = GTM__LAG_BEHIND;
        rc = GTM_OK;
    }
    return rc;
}

void gtm__transfer_run(struct gtm__transfer *t)
{
    t->rc = refresh(t);
    if (t->rc == GTM_OK && t->lag == GTM__LAG_NONE && t->teller_is_mute) {
        t->lag = GTM__LAG_BEHIND;
        gtm_error_set(&t->error, GTM_EUNREACHABLE,
                      "%s says that its zone has changed, and does not answer when it is asked",
                      t->primaries[0].text);
    }
    if (t->rc == GTM_OK && gtm_copies_settle(t->copies, t->path, &t->unsaved) && !t->result.changed)
        (void)!utimensat(AT_FDCWD, t->path, NULL, 0); /* when it was confirmed */
}

void gtm__transfer_free(struct gtm__transfer *t)
{
    if (!t)
        return;
    dns_zone_unref(t->have);
    gtm_free_secret(t->primaries, t->count * sizeof(*t->primaries));
    gtm_compiled_unref(t->compiled);
    gtm_free(t->path);
    gtm_free(t);
}
