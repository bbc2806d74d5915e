/* SPDX-License-Identifier: Apache-2.0
 *
 * See rollout.h.
 */
#include "gtm/api/cluster/rollout.h"

#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define PATIENCE_MS 540000u /* gtmctl waits ten minutes for the answer */
#define REASON_MAX  256u
#define ABORT_TRIES 16u /* each a round trip to etcd, in which this node may hear of the step */

/* --- the answer to a change --- */

struct change_wait {
    struct gtm_api_req *req;
    struct gtm_json *item;
};

static void answer_change(struct gtm_api_req *req, struct gtm_json *item,
                          const struct policy_rollout *rollout)
{
    if (rollout->state == POLICY_ROLLOUT_BACK) {
        gtm_json_free(item);
        gtm_api_problem(req, 422, "takenback", "revision %lld was taken back: %s",
                        (long long)rollout->rev, rollout->why);
        return;
    }
    gtm_json_add(item, "rollout", policy_rollout_json(rollout));
    gtm_api_item(req, policy_rollout_runs(rollout) ? 202 : 200, "IntentChange", item);
}

static void on_end(void *arg, const struct policy_rollout *rollout)
{
    struct change_wait *wait = arg;
    answer_change(wait->req, wait->item, rollout);
    gtm_free(wait);
}

void gtm_api_rollout_await(struct gtm_api_req *req, struct gtm_json *item,
                           const struct policy_rollout *rollout, bool patient)
{
    struct change_wait *wait = patient ? gtm_malloc(sizeof(*wait)) : NULL;
    if (wait)
        *wait = (struct change_wait){req, item};
    if (wait && !gtm_rollouts_await(GTM_MODULE(gtm_api_parts(req), rollouts), rollout, PATIENCE_MS,
                                    on_end, wait))
        return;
    gtm_free(wait);
    answer_change(req, item, rollout);
}

/* --- routes --- */

void gtm_api_get_rollout(struct gtm_api_req *req)
{
    struct policy_rollout rollout;
    if (!gtm_api_in_cluster(req))
        return;
    gtm_intent_next_read(gtm_api_parts(req)->store, &rollout);
    struct gtm_json *item = rollout.rev ? policy_rollout_json(&rollout) : gtm_json_object();
    if (!rollout.rev)
        gtm_json_add_str(item, "state", "none");
    gtm_api_item(req, 200, "Rollout", item);
}

struct abort_wait {
    struct gtm_api_req *req;
    struct policy_rollout rollout;
    char reason[REASON_MAX + 1];
    unsigned tries;
};

/* The roll-out that runs, as it is when taken back; false: none runs. */
static bool taken_back(struct gtm_api_req *req, const char *reason, struct policy_rollout *ret,
                       int64_t *ret_revision)
{
    char who[GTM_API_OWNER_MAX];
    *ret_revision = gtm_intent_next_read(gtm_api_parts(req)->store, ret);
    if (!policy_rollout_runs(ret))
        return false;
    gtm_api_owner(req, who);
    policy_rollout_take_back(ret, "%s aborted it%s%s", who, reason[0] ? ": " : "", reason);
    ret->ordered = true;
    return true;
}

static void answer_abort(struct abort_wait *wait, int code, const struct gtm_error *err)
{
    if (code == GTM_ECONFLICT)
        gtm_api_problem(
            wait->req, 409, "conflict",
            "the rollout has moved on meanwhile: see gtmctl rollout status, and try again");
    else if (code)
        gtm_api_problem(wait->req, 503, gtm_err_word(code), "%s", gtm_api_error_text(code, err));
    else
        gtm_api_item(wait->req, 200, "Rollout", policy_rollout_json(&wait->rollout));
    gtm_free(wait);
}

static void on_aborted(void *arg, const struct gtm_store_result *result);

static void commit_abort(struct abort_wait *wait, int64_t revision)
{
    char who[GTM_API_OWNER_MAX];
    gtm_api_owner(wait->req, who);
    int rc = gtm_rollouts_commit(GTM_MODULE(gtm_api_parts(wait->req), rollouts), &wait->rollout,
                                 revision, who, gtm_api_role_word(gtm_api_role(wait->req)),
                                 on_aborted, wait);
    if (rc)
        answer_abort(wait, rc, NULL);
}

/* A step that came first must not beat the operator. Another revision is not the one meant. */
static void on_aborted(void *arg, const struct gtm_store_result *result)
{
    struct abort_wait *wait = arg;
    int64_t meant = wait->rollout.rev, revision = 0;
    if (result->code == GTM_ECONFLICT && ++wait->tries < ABORT_TRIES &&
        taken_back(wait->req, wait->reason, &wait->rollout, &revision) &&
        wait->rollout.rev == meant)
        commit_abort(wait, revision);
    else
        answer_abort(wait, result->code, result->err);
}

static void take_back(struct gtm_api_req *req, const char *reason, bool dry_run)
{
    struct policy_rollout rollout;
    int64_t revision = 0;
    if (!taken_back(req, reason, &rollout, &revision)) {
        gtm_api_problem(req, 404, "notfound",
                        "no revision is being rolled out; gtmctl rollback --to REVISION undoes one "
                        "that is active");
        return;
    }
    if (dry_run) {
        gtm_api_item(req, 200, "Rollout", policy_rollout_json(&rollout));
        return;
    }
    struct abort_wait *wait = gtm_api_alloc(req, sizeof(*wait));
    if (!wait)
        return;
    *wait = (struct abort_wait){.req = req, .rollout = rollout};
    snprintf(wait->reason, sizeof(wait->reason), "%s", reason);
    commit_abort(wait, revision);
}

void gtm_api_post_rollout_abort(struct gtm_api_req *req)
{
    bool dry_run = false;
    if (!gtm_api_in_cluster(req) || !gtm_api_query_dry_run(req, &dry_run))
        return;
    struct gtm_json *body = gtm_api_body_object(req, "reason");
    if (!body)
        return;
    const struct gtm_json *given = gtm_json_get(body, "reason");
    const char *reason = gtm_json_type(given) == GTM_JSON_NULL ? "" : gtm_json_as_str(given);
    if (reason && strlen(reason) <= REASON_MAX)
        take_back(req, reason, dry_run);
    else
        gtm_api_bad_request(req, "reason must be a text of at most %u bytes", REASON_MAX);
    gtm_json_free(body);
}
