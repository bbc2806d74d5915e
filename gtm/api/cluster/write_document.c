/* SPDX-License-Identifier: Apache-2.0
 *
 * A request that writes one document. See hosts.h.
 */
#include "gtm/api/cluster/hosts.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/model/audit.h"

#include <string.h>

#define REASON_MAX 1000

struct waiting {
    struct gtm_api_req *req;
    const char *kind;
    struct gtm_json *item;
    bool repeats;
};

struct gtm_json *gtm_api_read_change(struct gtm_api_req *req, const char *members,
                                     bool *ret_dry_run)
{
    struct gtm_json *body =
        gtm_api_query_dry_run(req, ret_dry_run) ? gtm_api_body_object(req, members) : NULL;
    if (strlen(gtm_json_str(body, "reason", "")) <= REASON_MAX)
        return body;
    gtm_api_bad_request(req, "reason has at most %d bytes", REASON_MAX);
    gtm_json_free(body);
    return NULL;
}

static void on_commit(void *arg, const struct gtm_store_result *result)
{
    struct waiting *w = arg;
    if (result->code != GTM_OK)
        gtm_json_free(w->item);
    if (result->code == GTM_OK)
        gtm_api_item(w->req, 200, w->kind, w->item);
    else if (result->code != GTM_ECONFLICT)
        gtm_api_problem(w->req, 503, "unavailable",
                        "etcd has not confirmed the change, but may have made it: %s",
                        gtm_err_text(result->code));
    else if (!w->repeats || !gtm_api_repeat(w->req))
        gtm_api_problem(w->req, 409, "conflict", "another change came first: repeat the command");
    gtm_free(w);
}

void gtm_api_write_document(struct gtm_api_req *req, const struct gtm_api_change *change)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    char owner[GTM_API_OWNER_MAX];
    if (change->dry_run || !change->item) {
        gtm_api_item(req, 200, change->kind, change->item);
        return;
    }
    gtm_api_owner(req, owner);
    const struct gtm_audit_entry entry = {
        .time_ms = gtm_wall_ms(d->common),
        .who = owner,
        .role = gtm_api_is_remote(req) ? gtm_api_role_word(gtm_api_role(req)) : NULL,
        .node = d->now->node->name,
        .verb = change->verb,
        .subject = change->write.key,
        .why = change->reason,
        .before = change->before,
        .after = change->after};
    struct gtm_doc_write write = change->write;
    struct waiting *w =
        gtm_memdup(&(struct waiting){req, change->kind, change->item, change->repeats}, sizeof(*w));
    write.audit = &entry;
    int rc = w ? gtm_doc_commit(d->store, &write, on_commit, w) : GTM_ENOMEM;
    if (rc == GTM_OK) {
        gtm_api_in_doubt(req);
        return;
    }
    gtm_api_problem(req, 503, "unavailable",
                    "nothing was changed, because etcd cannot be written to: %s", gtm_err_text(rc));
    gtm_json_free(change->item);
    gtm_free(w);
}
