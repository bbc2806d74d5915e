/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes for join tokens. See deploy/openapi.yaml.
 */
#include "gtm/api/api.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define REASON_MAX 1000

struct waiting {
    struct gtm_api_req *req;
    struct gtm_json *item;
};

/* NULL: the request was answered. */
static struct gtm_joins *joins_of(struct gtm_api_req *req)
{
    struct gtm_joins *joins = GTM_MODULE(gtm_api_parts(req), joins);
    if (!joins && gtm_api_parts(req)->cluster)
        gtm_api_problem(req, 503, "unavailable", "this node is starting or stopping");
    else if (!joins)
        gtm_api_problem(req, 409, "conflict", "a standalone node has no join tokens");
    return joins;
}

static void answer(struct gtm_api_req *req, struct gtm_json *item, const struct gtm_error *err)
{
    if (item)
        gtm_api_item(req, 200, "Invitation", item);
    else if (err->code == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound", "%s", err->text);
    else if (err->code == GTM_EDENIED || err->code == GTM_ELIMIT)
        gtm_api_problem(req, 409, "conflict", "%s", err->text);
    else
        gtm_api_problem(req, 503, "unavailable", "%s", err->text);
}

static void on_commit(void *arg, const struct gtm_store_result *result)
{
    struct waiting *w = arg;
    struct gtm_error err = {0};
    if (result->code == GTM_ECONFLICT)
        gtm_error_set(&err, GTM_EDENIED, "another request for the same join token came first");
    else if (result->code)
        gtm_error_set(&err, GTM_EIO, "etcd has not confirmed the change, but may have made it: %s",
                      gtm_err_text(result->code));
    if (result->code)
        gtm_json_free(w->item);
    answer(w->req, result->code ? NULL : w->item, &err);
    gtm_free(w);
}

/* NULL: the request was answered. */
static struct waiting *new_waiting(struct gtm_api_req *req)
{
    struct waiting *w = gtm_api_alloc(req, sizeof(*w));
    if (w)
        w->req = req;
    return w;
}

/* Takes w. */
static void answer_or_wait(struct waiting *w, bool dry_run, const struct gtm_error *err)
{
    if (w->item && !dry_run) {
        gtm_api_in_doubt(w->req);
        return;
    }
    answer(w->req, w->item, err);
    gtm_free(w);
}

static bool is_sealed(const char *text)
{
    size_t len = strspn(text, "0123456789abcdef");
    return len > 0 && len <= GTM_JOINS_SEALED_MAX && !text[len];
}

/* NULL, or what is wrong. */
static const char *read_invitation(const struct gtm_json *body, struct gtm_invitation *ret)
{
    int64_t lasts_s = gtm_json_i64(body, "for_s", 0);
    *ret = (struct gtm_invitation){.id = gtm_json_str(body, "id", ""),
                                   .host = gtm_json_str(body, "host", ""),
                                   .preview = gtm_json_str(body, "preview", ""),
                                   .content = gtm_json_str(body, "content", ""),
                                   .reason = gtm_json_str(body, "reason", NULL)};
    if (!gtm_sha256_ok(ret->id))
        return "id must be 64 hexadecimal digits";
    if (gtm_form_name.parse(ret->host, NULL, &(struct gtm_error){0}) != GTM_OK)
        return "host must be a name";
    if (!is_sealed(ret->preview) || !is_sealed(ret->content))
        return "preview and content must each be at most 120,000 hexadecimal digits";
    if (lasts_s < 1 || lasts_s > GTM_JOINS_LASTS_MAX_S)
        return "for_s must be a number of seconds from 1 to 86400";
    ret->lasts_ms = lasts_s * 1000;
    return ret->reason && strlen(ret->reason) > REASON_MAX ? "reason has at most 1000 bytes" : NULL;
}

void gtm_api_post_invitation(struct gtm_api_req *req)
{
    char owner[GTM_API_OWNER_MAX];
    struct gtm_invitation invitation;
    struct gtm_error err = {0};
    bool dry_run = false;
    struct gtm_json *body = gtm_api_query_dry_run(req, &dry_run)
                                ? gtm_api_body_object(req, "id host preview content for_s reason")
                                : NULL;
    if (!body)
        return;
    const char *wrong = read_invitation(body, &invitation);
    if (wrong)
        gtm_api_bad_request(req, "%s", wrong);
    struct gtm_joins *joins = wrong ? NULL : joins_of(req);
    struct waiting *w = joins ? new_waiting(req) : NULL;
    if (w) {
        gtm_api_owner(req, owner);
        invitation.who = owner;
        invitation.role = gtm_api_is_remote(req) ? gtm_api_role_word(gtm_api_role(req)) : NULL;
        w->item = gtm_joins_invite(joins, &invitation, dry_run ? NULL : on_commit, w, &err);
        answer_or_wait(w, dry_run, &err);
    }
    gtm_json_free(body);
}

void gtm_api_get_login_invitation(struct gtm_api_req *req)
{
    struct gtm_joins *joins = joins_of(req);
    struct gtm_error err = {0};
    if (joins)
        answer(req, gtm_joins_preview(joins, gtm_api_path(req, "invitation"), &err), &err);
}

void gtm_api_post_login_invitation(struct gtm_api_req *req)
{
    struct gtm_error err = {0};
    bool dry_run = false;
    struct gtm_json *body =
        gtm_api_query_dry_run(req, &dry_run) ? gtm_api_body_object(req, "proof") : NULL;
    if (!body)
        return;
    const char *proof = gtm_json_str(body, "proof", "");
    if (!gtm_sha256_ok(proof))
        gtm_api_bad_request(req, "proof must be 64 hexadecimal digits");
    struct gtm_joins *joins = gtm_sha256_ok(proof) ? joins_of(req) : NULL;
    struct waiting *w = joins && gtm_api_hold(req) ? new_waiting(req) : NULL;
    if (w) {
        w->item = gtm_joins_use(joins, proof, dry_run ? NULL : on_commit, w, &err);
        answer_or_wait(w, dry_run, &err);
    }
    gtm_json_free(body);
}
