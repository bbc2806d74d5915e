/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader's round. Requirements are gathered on the control thread, the minimums of each service
 * are computed from copies on a helper thread, and allocate.c writes what has changed. Nothing
 * urgent waits for a round, since the allocation already has the minimums for each loss.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/fleets/fleets_int.h"

#include <string.h>

#define ROUND_MS       900
#define JOB_SITES      300 /* a round is several jobs, so that the control loop never stands long */
#define PREPARED_SITES 64  /* a larger service has only `total` ready for a loss */

/* The part of a job for one service. */
struct part {
    struct policy_service *service; /* a copy */
    struct gtm_wishes **wishes;     /* by site; NULL: no fleet */
    struct gtm_capacity_conf conf;
    enum policy_fit fit;
};

struct fleets__job {
    struct gtm_fleets *fleets; /* NULL: the job was abandoned */
    struct gtm_intent *intent;
    size_t count;               /* of fleets */
    struct gtm_wishes **wishes; /* by fleet, then by site; ends with one without a site */
    struct part *parts, **part_of;
    size_t parts_count;
    bool reserved[GTM_REGIONS_MAX], impaired[GTM_REGIONS_MAX];
    uint64_t took_ms;
    int rc;
    /* Of the part that is being worked on, by site. */
    struct policy_floor_given given[POLICY_SITES_MAX];
    struct policy_floor floors[POLICY_SITES_MAX];
    int64_t after[POLICY_SITES_MAX];
    double demands[POLICY_SITES_MAX];
};

static void job_free(struct fleets__job *job)
{
    for (size_t f = 0; job->wishes && f < job->count; f++) {
        for (struct gtm_wishes *w = job->wishes[f]; w && w->site; w++) {
            gtm_json_free(w->reasons);
            gtm_json_free(w->mix);
            gtm_json_free(w->after);
        }
        gtm_free(job->wishes[f]);
    }
    for (size_t p = 0; p < job->parts_count; p++) {
        gtm_free(job->parts[p].service);
        gtm_free(job->parts[p].wishes);
    }
    gtm_free(job->wishes);
    gtm_free(job->parts);
    gtm_free(job->part_of);
    gtm_intent_unref(job->intent);
    gtm_free(job);
}

/* --- a helper thread --- */

static int prepare_losses(struct fleets__job *job, const struct part *part, bool of_late)
{
    const struct policy_service *service = part->service;
    bool done[GTM_REGIONS_MAX] = {0};
    for (size_t l = 0; l < service->sites_count; l++) {
        uint16_t lost = service->sites[l].region;
        if (done[lost] || !service->sites[l].serves ||
            (service->sites_count > PREPARED_SITES && !job->reserved[lost] && !job->impaired[lost]))
            continue;
        done[lost] = true;
        if (policy_floors_after(service, job->given, job->floors, lost, job->after))
            return GTM_ENOMEM;
        for (size_t i = 0; i < service->sites_count; i++) {
            struct gtm_wishes *w = part->wishes[i];
            if (!w || w->late != of_late || job->after[i] < 0)
                continue;
            if (!w->after)
                w->after = gtm_json_object();
            gtm_json_add_i64(w->after, job->intent->regions[lost].name, job->after[i]);
            if (job->reserved[lost] && job->after[i] > w->reserved)
                w->reserved = job->after[i];
        }
    }
    return GTM_OK;
}

/* A site whose replicas are late is not counted on, so the others provide its headroom. Its own
 * minimum comes from a separate pass (for_late) that assumes they start in time. Otherwise one
 * replica that never starts would freeze that minimum. */
static int work_out_for(struct fleets__job *job, struct part *part, bool of_late)
{
    struct policy_service *service = part->service;
    enum policy_fit peak_fit;
    bool peaks = false;
    for (size_t i = 0; i < service->sites_count; i++) {
        const struct gtm_wishes *w = part->wishes[i];
        job->given[i] = (struct policy_floor_given){0};
        service->sites[i].demand = job->demands[i];
        if (w)
            job->given[i] = (struct policy_floor_given){true,
                                                        w->per_replica,
                                                        w->price,
                                                        w->least,
                                                        w->late && !of_late ? w->ready : w->most,
                                                        w->warm};
    }
    int rc = policy_floors(service, &part->conf, job->given, job->floors, &part->fit);
    if (!rc)
        rc = prepare_losses(job, part, of_late);
    for (size_t i = 0; !rc && i < service->sites_count; i++) {
        struct gtm_wishes *w = part->wishes[i];
        if (!w)
            continue;
        if (w->late == of_late)
            w->now = job->floors[i];
        peaks |= w->demand > service->sites[i].demand;
        service->sites[i].demand = w->demand;
    }
    if (!rc && peaks)
        rc = policy_floors(service, &part->conf, job->given, job->floors, &peak_fit);
    for (size_t i = 0; !rc && i < service->sites_count; i++)
        if (part->wishes[i] && part->wishes[i]->late == of_late)
            part->wishes[i]->peak = job->floors[i];
    return rc;
}

static int work_out(struct fleets__job *job, struct part *part)
{
    bool late = false;
    for (size_t i = 0; i < part->service->sites_count; i++) {
        const struct gtm_wishes *w = part->wishes[i];
        job->demands[i] = w && w->absurd ? -1 : part->service->sites[i].demand;
        late |= w && w->late;
    }
    int rc = late ? work_out_for(job, part, true) : GTM_OK;
    rc = rc ? rc : work_out_for(job, part, false);
    if (part->fit == POLICY_FITS && policy_service_suspect(part->service) >= 0)
        part->fit = POLICY_FIT_UNKNOWN;
    return rc;
}

static void work(void *arg)
{
    struct fleets__job *job = arg;
    uint64_t began_ns = gtm_thread_cpu_ns();
    for (size_t p = 0; !job->rc && p < job->parts_count; p++)
        job->rc = work_out(job, &job->parts[p]);
    job->took_ms = (gtm_thread_cpu_ns() - began_ns) / 1000000;
}

/* --- the control thread --- */

static void done(void *arg)
{
    struct fleets__job *job = arg;
    struct gtm_fleets *fleets = job->fleets;
    if (fleets) {
        fleets->job = NULL;
        if (fleets->plan_ms) /* about a fifth of a core at most */
            fleets->plan_ms += 4 * job->took_ms;
        if (!fleets->plan_ms || fleets->cursor)
            gtm_fleets_look(fleets);
    }
    if (fleets && job->rc)
        gtm_log0(GTM_LOG_ERROR, "fleets", "out of memory: floors stay as they are");
    else if (fleets && fleets->intent == fleets->host->now->intent && gtm_fleets_leads(fleets) &&
             fleets->host->serves(fleets->host->ctx))
        for (size_t f = 0; f < job->count; f++)
            if (job->part_of[f])
                fleets__allocate(&fleets->all[f], job->wishes[f], job->part_of[f]->fit,
                                 job->part_of[f]->conf.survive != GTM_SURVIVE_NONE);
    job_free(job);
}

/* For a pool that no name leads to: nothing is known of its users. */
static struct policy_service *bare_service(const struct fleets__fleet *fleet)
{
    struct policy_service *service =
        gtm_calloc(1, sizeof(*service) + fleet->sites_count * sizeof(struct policy_site));
    if (!service)
        return NULL;
    service->sites = (struct policy_site *)(void *)(service + 1);
    service->sites_count = fleet->sites_count;
    for (size_t i = 0; i < fleet->sites_count; i++)
        service->sites[i] = (struct policy_site){
            .region = (uint16_t)fleet->sites[i].region, .serves = true, .demand = -1};
    return service;
}

/* NULL: out of memory. */
static struct part *new_part(struct fleets__job *job, const struct fleets__fleet *fleet,
                             const struct policy_service *service)
{
    struct part *part = &job->parts[job->parts_count++];
    part->conf = job->intent->capacity;
    if (!gtm_intent_survives(job->intent))
        part->conf.survive = GTM_SURVIVE_NONE;
    part->service = service ? policy_service_copy(service) : bare_service(fleet);
    for (size_t i = 0; service && i < service->sites_count; i++)
        job->impaired[service->sites[i].region] |=
            fleets__is_impaired(job->fleets, &service->sites[i]);
    /* Nothing is rebalanced then: a lost region's users all come to their next one. */
    for (size_t c = 0;
         part->service && !gtm_intent_survives(job->intent) && c < part->service->crowds_count; c++)
        part->service->crowds[c].sheds = false;
    if (part->service)
        part->wishes = gtm_calloc(part->service->sites_count + 1, sizeof(struct gtm_wishes *));
    return part->wishes ? part : NULL;
}

static int add_fleet(struct fleets__job *job, struct fleets__fleet *fleet,
                     const struct policy_survey *survey)
{
    struct gtm_wishes *wishes = gtm_calloc(fleet->sites_count + 1, sizeof(*wishes));
    struct part *part = job->part_of[fleet->index];
    job->wishes[fleet->index] = wishes;
    if (!wishes)
        return GTM_ENOMEM;
    fleets__gather(fleet, survey, wishes);
    for (size_t i = 0; i < fleet->sites_count; i++) {
        int place = fleets__place(&fleet->sites[i], survey);
        part->wishes[place < 0 ? i : (size_t)place] = &wishes[i];
        if (wishes[i].returns) /* the others must not count on it */
            part->service->sites[place].serves = false;
    }
    /* Headroom for a second loss is not bought while the first may be over in a minute. */
    if (fleet->lost_ms &&
        fleets__mono_ms(job->fleets) - fleet->lost_ms < fleet->conf->lower_after_ms)
        part->conf.survive = GTM_SURVIVE_NONE;
    return GTM_OK;
}

/* Adds fleets from fleets->cursor on, until the job has JOB_SITES sites. All fleets of a service go
 * into the job of the first of them. */
static int fill(struct fleets__job *job, const struct policy_survey *survey)
{
    struct gtm_fleets *fleets = job->fleets;
    size_t *first = gtm_calloc(survey->all->count + 1, sizeof(*first)); /* by service: fleet + 1 */
    size_t sites = 0, next = 0;
    job->wishes = gtm_calloc(job->count, sizeof(struct gtm_wishes *));
    job->parts = gtm_calloc(job->count, sizeof(*job->parts));
    job->part_of = gtm_calloc(job->count, sizeof(struct part *));
    int rc = first && job->wishes && job->parts && job->part_of ? GTM_OK : GTM_ENOMEM;
    for (size_t r = 0; r < job->intent->regions_count; r++)
        job->reserved[r] = fleets__reserved(fleets, r);
    for (size_t f = 0; !rc && f < job->count; f++) {
        const struct policy_service *service = fleets__service(&fleets->all[f], survey);
        size_t none = 0, *with = service ? &first[service - survey->all->services] : &none;
        if (*with) {
            job->part_of[f] = job->part_of[*with - 1];
        } else if (f >= fleets->cursor && sites < JOB_SITES) {
            job->part_of[f] = new_part(job, &fleets->all[f], service);
            rc = job->part_of[f] ? GTM_OK : GTM_ENOMEM;
        } else if (f >= fleets->cursor && !next) {
            next = f;
        }
        *with = *with ? *with : f + 1;
        if (job->part_of[f]) {
            sites += fleets->all[f].sites_count + 1;
            rc = add_fleet(job, &fleets->all[f], survey);
        }
    }
    fleets->cursor = next;
    gtm_free(first);
    return rc;
}

void fleets__plan(struct gtm_fleets *fleets)
{
    uint64_t now_ms = fleets__mono_ms(fleets);
    if (fleets->job || (!fleets->cursor && now_ms < fleets->plan_ms))
        return;
    const struct policy_survey *survey = gtm_capacity_now(fleets->opts.capacity);
    if (!survey)
        return;
    struct fleets__job *job = gtm_calloc(1, sizeof(*job));
    int rc = GTM_ENOMEM;
    if (!fleets->cursor)
        fleets->plan_ms = now_ms + ROUND_MS;
    if (job) {
        job->fleets = fleets;
        job->intent = gtm_intent_ref(fleets->intent);
        job->count = fleets->count;
        rc = fill(job, survey);
    }
    if (!rc)
        rc = gtm_loop_work_sure(fleets->host->loop, work, done, job);
    if (!rc) {
        fleets->job = job;
        return;
    }
    gtm_log(GTM_LOG_ERROR, "fleets", "floors stay as they are",
            gtm_kv_str("error", gtm_err_text(rc)));
    if (job)
        job_free(job);
}

void fleets__drop_job(struct gtm_fleets *fleets)
{
    if (fleets->job)
        fleets->job->fleets = NULL;
    fleets->job = NULL;
    fleets->cursor = 0;
}
