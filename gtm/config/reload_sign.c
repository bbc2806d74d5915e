/* SPDX-License-Identifier: Apache-2.0
 *
 * Between a job's compile and its install: its zones are signed (gtm/traffic/signer/signing.h), on
 * the helper thread again, while what is in force answers and follows health. A round of its own,
 * because which zones there are is known only now, and keys belong to the control thread.
 */
#include "gtm/config/reload_int.h"

#include "gtm/base/mem.h"

static enum gtm_signing_for purpose_of(const struct gtm__job *job)
{
    if (job->dry)
        return job->canary ? GTM_SIGNING_CANARY : GTM_SIGNING_DRY;
    if (job->first) /* beside a process that serves nothing is gained by going on without */
        return job->strict ? GTM_SIGNING_CHANGE : GTM_SIGNING_START;
    return job->strict ? GTM_SIGNING_ORDER : GTM_SIGNING_CHANGE;
}

bool gtm__job_goes_on(const struct gtm__job *job)
{
    return job->compiled && (job->zones_count || !job->diags.errors);
}

/* A start answers a zone that cannot be signed by the text that was signed last, as it would had it
 * run on. Where that is no better, the newest comes back. Is there anything to compile anew? */
static bool choose_texts(struct gtm__job *job)
{
    size_t count = job->intent->zones_count;
    bool other = false;
    for (size_t z = 0; z < count && job->recompiles < 2; z++) {
        struct gtm_error why = {0};
        if (!gtm_signing_would_refuse(job->signing, z, &why))
            continue;
        if (job->refused && job->refused[z]) {
            gtm_free(job->refused[z]);
            job->refused[z] = NULL;
            other = true;
        } else if (!job->recompiles && gtm_accepted_differs(job->compiled, z) &&
                   (job->refused || (job->refused = gtm_calloc(count, sizeof(char *))) != NULL)) {
            job->refused[z] = gtm_strdup(why.text);
            other = true;
        }
    }
    job->recompiles += other;
    return other;
}

bool gtm__job_sign_due(struct gtm__job *job)
{
    const struct gtm_reload *reload = job->reload;
    struct gtm_state *state = reload->parts.state;
    if (!reload->opts.signer || !gtm__job_goes_on(job))
        return false;
    if (!job->signing)
        job->signing = gtm_signing_new(reload->opts.signer, job->compiled, purpose_of(job));
    if (!job->signing)
        return false;
    if (gtm_signing_due(job->signing, state ? gtm_state_facts(state)->states : NULL))
        return true;
    job->compile_due = purpose_of(job) == GTM_SIGNING_START && choose_texts(job);
    if (!job->compile_due && !gtm__job_spare_overlays(job))
        return false;
    gtm_signing_free(job->signing);
    job->signing = NULL;
    return true;
}

void gtm__job_sign(void *arg)
{
    struct gtm__job *job = arg;
    if (job->compile_due)
        gtm__job_recompile(job);
    else if (!job->signing)
        gtm__job_lay(job);
    else
        gtm_signing_work(job->signing);
    job->compile_due = false;
}

bool gtm__job_signed(struct gtm__job *job)
{
    size_t before = job->diags.errors;
    if (!job->reload->opts.signer || !gtm__job_goes_on(job))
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
