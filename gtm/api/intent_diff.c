/* SPDX-License-Identifier: Apache-2.0
 *
 * /intent/diff: what one revision changed against another, made on a helper thread. See
 * deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"

#include <malloc.h>

#define REV_MAX INT64_C(999999999999999)

struct diff_job {
    struct gtm_api_req *req;
    struct gtm_loop *loop;
    struct gtm_intent_pair *pair;
    uint64_t revision; /* of the answers */
    bool unlinked;     /* nothing was fetched */
    bool conceal;
    char *text;
    struct gtm_error err;
};

static void refuse(const struct diff_job *job)
{
    const struct gtm_error *err = &job->err;
    if (err->code == GTM_ENOMEM)
        gtm_api_problem(job->req, 500, "internal", "out of memory");
    else if (err->code == GTM_ENOTFOUND && !job->pair)
        gtm_api_problem(job->req, 404, "notfound", "%s", err->text);
    else if (job->unlinked)
        gtm_api_problem(
            job->req, 503, "unavailable",
            "this node cannot reach etcd, and its disk does not have both revisions: ask another");
    else
        gtm_api_problem(job->req, 503, "unavailable", "the revisions cannot be compared: %s",
                        err->text[0] ? err->text : gtm_err_text(err->code));
}

static void finish(void *arg)
{
    struct diff_job *job = arg;
    if (job->err.code)
        refuse(job);
    else
        gtm_api_text(job->req, 200, "application/json", job->text);
    gtm_intent_pair_free(job->pair);
    gtm_free(job);
}

/* Helper thread. */
static void compare(void *arg)
{
    struct diff_job *job = arg;
    struct gtm_error err = {0};
    struct gtm_json *diff = gtm_intent_pair_diff(job->pair, job->conceal, &err);
    if (diff)
        job->text = gtm_json_take(gtm_api_item_root("IntentDiff", job->revision, diff));
    else
        job->err = err;
    malloc_trim(0); /* whole texts were here; at rest the process should be small */
}

static void on_fetched(void *arg, int code, const struct gtm_error *err)
{
    struct diff_job *job = arg;
    if (code)
        gtm_error_set(&job->err, code, "%s", err->text);
    else if (gtm_loop_long_sure(job->loop, compare, finish, job))
        gtm_error_set(&job->err, GTM_ELIMIT, "too much work is waiting; try again");
    else
        return;
    finish(job);
}

static bool read_rev(struct gtm_api_req *req, const char *name, uint64_t least, int64_t *ret)
{
    uint64_t rev = 0;
    if (!gtm_api_query_u64(req, name, least, least, REV_MAX, &rev))
        return false;
    *ret = gtm_api_query(req, name) ? (int64_t)rev : GTM_PAIR_USUAL;
    return true;
}

void gtm_api_get_intent_diff(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_intent_pair_opts opts = {.loop = d->loop,
                                        .store = d->store,
                                        .data_dir = d->now->node->data_dir,
                                        .suspect = gtm_kept_revisions(d->now->kept).shunned};
    if (!gtm_api_in_cluster(req) || !read_rev(req, "from", 0, &opts.from) ||
        !read_rev(req, "to", 1, &opts.to) || !gtm_api_large(req))
        return;
    struct diff_job *job = gtm_api_alloc(req, sizeof(*job));
    if (!job)
        return;
    *job = (struct diff_job){.req = req,
                             .loop = d->loop,
                             .revision = gtm_publisher_revision(d->publisher),
                             .conceal = gtm_api_role(req) < GTM_API_ADMIN};
    if (gtm_intent_pair_open(&opts, &job->pair, &job->err)) {
        finish(job);
        return;
    }
    /* Other large answers wait for this one: not for the time-outs of a store that is away. */
    job->unlinked = gtm_store_etcd_linked_ms(d->store) == 0;
    if (job->unlinked) {
        on_fetched(job, GTM_OK, &job->err);
    } else if (gtm_intent_pair_fetch(job->pair, on_fetched, job)) {
        job->err.code = GTM_ENOMEM;
        finish(job);
    }
}
