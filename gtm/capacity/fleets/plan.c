/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader's round. Requirements are gathered on the control thread, the minimums of each service
 * are computed from copies on a helper thread, and allocate.c writes what has changed. Nothing
 * urgent waits for a round, since the allocation already has the minimums for each loss.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/fleets/fleets_int.h"

#define ROUND_MS       900
#define JOB_SITES      300 /* a round is several jobs, so that the control loop never stands long */
#define PREPARED_SITES 64  /* a larger service has only `total` ready for a loss */

/* The part of a job for one service. */
struct part {
    struct policy_service *service; /* a copy */
    struct gtm_site_plan **plans;   /* by site; NULL: no fleet */
    struct gtm_capacity_conf conf;
    enum policy_fit fit;
};

struct fleets__job {
    struct gtm_fleets *fleets; /* NULL: the job was abandoned */
    struct gtm_intent *intent;
    size_t count;                 /* of fleets */
    struct gtm_site_plan **plans; /* by fleet, then by site; ends with one without a site */
    struct part *parts, **part_of;
    size_t parts_count;
    bool reserved[GTM_REGIONS_MAX], impaired[GTM_REGIONS_MAX];
    uint64_t took_ms;
    int rc;
    /* Of the part that is being worked on, by site. */
    struct policy_minimum_input input[POLICY_SITES_MAX];
    struct policy_minimum minimums[POLICY_SITES_MAX];
    int64_t after[POLICY_SITES_MAX];
    double demands[POLICY_SITES_MAX];
};

static void job_free(struct fleets__job *job)
{
    for (size_t f = 0; job->plans && f < job->count; f++) {
        for (struct gtm_site_plan *sp = job->plans[f]; sp && sp->site; sp++) {
            gtm_json_free(sp->reasons);
            gtm_json_free(sp->mix);
            gtm_json_free(sp->after_loss);
        }
        gtm_free(job->plans[f]);
    }
    for (size_t p = 0; p < job->parts_count; p++) {
        gtm_free(job->parts[p].service);
        gtm_free(job->parts[p].plans);
    }
    gtm_free(job->plans);
    gtm_free(job->parts);
    gtm_free(job->part_of);
    gtm_intent_unref(job->intent);
    gtm_free(job);
}

/* --- a helper thread --- */

static int compute_losses(struct fleets__job *job, const struct part *part, bool for_late)
{
    const struct policy_service *service = part->service;
    bool done[GTM_REGIONS_MAX] = {0};
    for (size_t l = 0; l < service->sites_count; l++) {
        uint16_t lost = service->sites[l].region;
        if (done[lost] || !service->sites[l].serves ||
            (service->sites_count > PREPARED_SITES && !job->reserved[lost] && !job->impaired[lost]))
            continue;
        done[lost] = true;
        if (policy_minimums_after(service, job->input, job->minimums, lost, job->after))
            return GTM_ENOMEM;
        for (size_t i = 0; i < service->sites_count; i++) {
            struct gtm_site_plan *sp = part->plans[i];
            if (!sp || sp->late != for_late || job->after[i] < 0)
                continue;
            if (!sp->after_loss)
                sp->after_loss = gtm_json_object();
            gtm_json_add_i64(sp->after_loss, job->intent->regions[lost].name, job->after[i]);
            if (job->reserved[lost] && job->after[i] > sp->reserved)
                sp->reserved = job->after[i];
        }
    }
    return GTM_OK;
}

/* A site whose replicas are late is not counted on, so the others provide its headroom. Its own
 * minimum comes from a separate pass (for_late) that assumes they start in time. Otherwise one
 * replica that never starts would freeze that minimum. */
static int compute_pass(struct fleets__job *job, struct part *part, bool for_late)
{
    struct policy_service *service = part->service;
    enum policy_fit peak_fit;
    bool peaks = false;
    for (size_t i = 0; i < service->sites_count; i++) {
        const struct gtm_site_plan *sp = part->plans[i];
        job->input[i] = (struct policy_minimum_input){0};
        service->sites[i].demand = job->demands[i];
        if (sp)
            job->input[i] =
                (struct policy_minimum_input){true,
                                              sp->per_replica,
                                              sp->price,
                                              sp->min,
                                              sp->late && !for_late ? sp->ready : sp->max,
                                              sp->warm};
    }
    int rc = policy_find_minimums(service, &part->conf, job->input, job->minimums, &part->fit);
    if (!rc)
        rc = compute_losses(job, part, for_late);
    for (size_t i = 0; !rc && i < service->sites_count; i++) {
        struct gtm_site_plan *sp = part->plans[i];
        if (!sp)
            continue;
        if (sp->late == for_late)
            sp->now = job->minimums[i];
        peaks |= sp->demand > service->sites[i].demand;
        service->sites[i].demand = sp->demand;
    }
    if (!rc && peaks)
        rc = policy_find_minimums(service, &part->conf, job->input, job->minimums, &peak_fit);
    for (size_t i = 0; !rc && i < service->sites_count; i++)
        if (part->plans[i] && part->plans[i]->late == for_late)
            part->plans[i]->peak = job->minimums[i];
    return rc;
}

static int compute_part(struct fleets__job *job, struct part *part)
{
    bool late = false;
    for (size_t i = 0; i < part->service->sites_count; i++) {
        const struct gtm_site_plan *sp = part->plans[i];
        job->demands[i] = sp && sp->implausible ? -1 : part->service->sites[i].demand;
        late |= sp && sp->late;
    }
    int rc = late ? compute_pass(job, part, true) : GTM_OK;
    rc = rc ? rc : compute_pass(job, part, false);
    if (part->fit == POLICY_FITS && policy_first_suspect(part->service) >= 0)
        part->fit = POLICY_FIT_UNKNOWN;
    return rc;
}

static void run_job(void *arg)
{
    struct fleets__job *job = arg;
    uint64_t began_ns = gtm_thread_cpu_ns();
    for (size_t p = 0; !job->rc && p < job->parts_count; p++)
        job->rc = compute_part(job, &job->parts[p]);
    job->took_ms = (gtm_thread_cpu_ns() - began_ns) / 1000000;
}

/* --- the control thread --- */

static void on_job_done(void *arg)
{
    struct fleets__job *job = arg;
    struct gtm_fleets *fleets = job->fleets;
    uint64_t began_ns = gtm_thread_cpu_ns();
    if (!fleets) {
        job_free(job);
        return;
    }
    bool leads = fleets->intent == fleets->host->now->intent && gtm_fleets_is_leader(fleets) &&
                 fleets->host->serves(fleets->host->ctx);
    fleets->job = NULL;
    if (job->rc)
        gtm_log0(GTM_LOG_ERROR, "fleets", "out of memory: minimum replicas stay as they are");
    for (size_t f = 0; leads && !job->rc && f < job->count; f++)
        if (job->part_of[f])
            fleets__allocate(&fleets->all[f], job->plans[f], job->part_of[f]->fit,
                             job->part_of[f]->conf.survive != GTM_SURVIVE_NONE);
    if (fleets->plan_ms) /* about a tenth of a core at most */
        fleets->plan_ms += 9 * (job->took_ms + (gtm_thread_cpu_ns() - began_ns) / 1000000);
    if (leads && !job->rc && fleets->cursor)
        fleets__plan(fleets);
    else if (!fleets->plan_ms || fleets->cursor)
        gtm_fleets_look(fleets);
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
    part->service = service ? policy_service_copy(service) : bare_service(fleet);
    for (size_t i = 0; service && i < service->sites_count; i++)
        job->impaired[service->sites[i].region] |=
            fleets__is_impaired(job->fleets, &service->sites[i]);
    /* Nothing is rebalanced then: a lost region's users all come to their next one. */
    for (size_t c = 0;
         part->service && !gtm_intent_survives(job->intent) && c < part->service->cohorts_count;
         c++)
        part->service->cohorts[c].overflows = false;
    if (part->service)
        part->plans = gtm_calloc(part->service->sites_count + 1, sizeof(struct gtm_site_plan *));
    return part->plans ? part : NULL;
}

static int add_fleet(struct fleets__job *job, struct fleets__fleet *fleet,
                     const struct policy_survey *survey)
{
    struct gtm_site_plan *plans = gtm_calloc(fleet->sites_count + 1, sizeof(*plans));
    struct part *part = job->part_of[fleet->index];
    job->plans[fleet->index] = plans;
    if (!plans)
        return GTM_ENOMEM;
    fleets__gather(fleet, survey, plans);
    for (size_t i = 0; i < fleet->sites_count; i++) {
        int site_index = fleets__survey_index(&fleet->sites[i], survey);
        part->plans[site_index < 0 ? i : (size_t)site_index] = &plans[i];
        if (plans[i].returns) /* the others must not count on it */
            part->service->sites[site_index].serves = false;
    }
    /* Headroom for a second loss is not bought while the first may be over in a minute. */
    if (fleet->lost_ms &&
        fleets__mono_ms(job->fleets) - fleet->lost_ms < fleet->conf->lower_after_ms)
        part->conf.survive = GTM_SURVIVE_NONE;
    return GTM_OK;
}

/* Adds fleets from fleets->cursor on, until the job has JOB_SITES sites. All fleets of a service go
 * into the job of the first of them. */
static int fill_job(struct fleets__job *job, const struct policy_survey *survey)
{
    struct gtm_fleets *fleets = job->fleets;
    size_t *first = gtm_calloc(survey->all->count + 1, sizeof(*first)); /* by service: fleet + 1 */
    size_t sites = 0, next = 0;
    job->plans = gtm_calloc(job->count, sizeof(struct gtm_site_plan *));
    job->parts = gtm_calloc(job->count, sizeof(*job->parts));
    job->part_of = gtm_calloc(job->count, sizeof(struct part *));
    int rc = first && job->plans && job->parts && job->part_of ? GTM_OK : GTM_ENOMEM;
    for (size_t r = 0; r < job->intent->regions_count; r++)
        job->reserved[r] = fleets__is_reserved(fleets, r);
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
        rc = fill_job(job, survey);
    }
    if (!rc)
        rc = gtm_loop_work_sure(fleets->host->loop, run_job, on_job_done, job);
    if (!rc) {
        fleets->job = job;
        return;
    }
    gtm_log(GTM_LOG_ERROR, "fleets", "minimum replicas stay as they are",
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
