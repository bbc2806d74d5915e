/* SPDX-License-Identifier: Apache-2.0
 *
 * Between a job's compile and its install: its zones are signed (gtm/signer/signing.h), on the
 * helper thread again, while what is in force answers and follows health. A round of its own,
 * because which zones there are is known only now, and keys belong to the control thread.
 */
#include "gtm/config/reload_int.h"

static enum gtm_signing_for purpose_of(const struct gtm__job *job)
{
    if (job->dry)
        return job->canary ? GTM_SIGNING_CANARY : GTM_SIGNING_DRY;
    if (job->first) /* beside a process that serves nothing is gained by going on without */
        return job->strict ? GTM_SIGNING_CHANGE : GTM_SIGNING_START;
    return job->strict ? GTM_SIGNING_ORDER : GTM_SIGNING_CHANGE;
}

/* Of a job of zones, those that are wrong have stayed as they were. */
static bool goes_on(const struct gtm__job *job)
{
    return job->compiled && (job->zones_count || !job->diags.errors);
}

bool gtm__job_sign_due(struct gtm__job *job)
{
    const struct gtm_reload *reload = job->reload;
    struct gtm_state *state = reload->parts.state;
    if (!reload->opts.signer || !goes_on(job))
        return false;
    if (!job->signing)
        job->signing = gtm_signing_new(reload->opts.signer, job->compiled, purpose_of(job));
    return job->signing &&
           gtm_signing_due(job->signing, state ? gtm_state_facts(state)->states : NULL);
}

void gtm__job_sign(void *arg)
{
    const struct gtm__job *job = arg;
    gtm_signing_work(job->signing);
}

bool gtm__job_signed(struct gtm__job *job)
{
    size_t before = job->diags.errors;
    if (!job->reload->opts.signer || !goes_on(job))
        return true;
    if (job->signing)
        gtm_signing_findings(job->signing, &job->diags);
    else
        gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->intent->path, 0, 0, "no memory for signing");
    return job->diags.errors == before;
}

void gtm__job_offer(const struct gtm__job *job)
{
    if (job->signing)
        gtm_publisher_signed(job->reload->parts.publisher, gtm_signing_offer(job->signing));
}
