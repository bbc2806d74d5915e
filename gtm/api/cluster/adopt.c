/* SPDX-License-Identifier: Apache-2.0
 *
 * POST /snapshots/adopt: an operator's word that what etcd has is the truth. First it is compared
 * with what this node knows, so that nothing is lost without a word; a dry run ends there. Then the
 * word is given, with what is to be kept, and all of it stands in the events and the audit chain.
 * See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/assert.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/coord/audit.h"

#include <stdio.h>
#include <string.h>

#define AUDITED_MAX 500 /* losses with an entry of their own; the first entry has their number */

struct adopt {
    struct gtm_api_req *req;
    struct gtm_json *body;
    struct gtm_losses *losses;
    bool dry_run, keep, restore; /* restore: of what a snapshot's file would replace */
    char owner[GTM_API_OWNER_MAX];
    const char *role;
    char *data_dir;
    int64_t now_ms, revision;
    size_t waiting; /* audit entries */
    struct gtm_error err;
};

static void adopt_free(struct adopt *a)
{
    gtm_losses_free(a->losses);
    gtm_json_free(a->body);
    gtm_free(a->data_dir);
    gtm_free(a);
}

static void refuse(struct adopt *a, int code, const struct gtm_error *err, const char *before)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32] = "";
    if (err && err->text[0])
        gtm_error_format(err, text, sizeof(text));
    gtm_api_problem(a->req, 503, "unavailable", "%s%s", before,
                    text[0] ? text : gtm_err_text(code));
    adopt_free(a);
}

/* While the store is followed the copy is what etcd has. */
static bool is_followed(const struct gtm_store *store)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(store, &info);
    return info.link == GTM_STORE_FRESH && !info.doubted;
}

/* --- the answer --- */

static void add_loss(const struct adopt *a, struct gtm_json *list, const struct gtm_loss *loss)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "subject", loss->subject);
    gtm_json_add_str(one, "was", loss->was);
    gtm_json_add_str(one, "now", loss->now);
    gtm_json_add_bool(one, a->dry_run ? "can_keep" : "kept",
                      !a->restore &&
                          (a->dry_run ? loss->can_keep : gtm_loss_is_kept(loss, a->keep)));
    gtm_json_add_text(one, "owner", loss->owner);
    gtm_json_add_text(one, "reason", loss->reason);
    gtm_json_add_time(one, "since", loss->time_ms);
}

static void reply(struct adopt *a)
{
    struct gtm_json *item = gtm_json_object();
    if (!a->dry_run)
        gtm_json_add_i64(item, "store_revision", a->revision);
    struct gtm_json *list = gtm_json_add_array(item, "lost");
    /* A restore leaves the records of people and hosts that etcd has. */
    bool access_stays = a->restore && is_followed(gtm_api_parts(a->req)->store);
    for (size_t i = 0; a->losses && i < a->losses->count; i++)
        if (!access_stays || strcmp(a->losses->items[i].kind, "access") != 0)
            add_loss(a, list, &a->losses->items[i]);
    if (a->losses && a->losses->more)
        gtm_json_add_i64(item, "more", (int64_t)a->losses->more);
    gtm_api_item(a->req, 200, "Snapshot", item);
    adopt_free(a);
}

/* --- events and audit --- */

static void on_audited(void *arg, const struct gtm_store_result *result)
{
    struct adopt *a = arg;
    if (result->code && !a->err.code) {
        a->err = *result->err;
        a->err.code = result->code;
    }
    gtm_invariant(a->waiting > 0, "each entry of the audit chain is heard of once");
    if (--a->waiting > 0)
        return;
    if (a->err.code)
        refuse(a, a->err.code, &a->err,
               "it is done, but could not be written into the audit chain: ");
    else
        reply(a);
}

static void audit(struct adopt *a, const char *subject, const char *why, const char *before,
                  const char *after)
{
    const struct gtm_api_parts *d = gtm_api_parts(a->req);
    struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(d->clock),
                                    .who = a->owner,
                                    .role = a->role,
                                    .node = d->now->node->name,
                                    .verb = "snapshot adopt",
                                    .subject = subject,
                                    .why = why,
                                    .before = before,
                                    .after = after};
    a->waiting++;
    int rc = gtm_audit_commit(d->store, &entry, NULL, 0, on_audited, a);
    if (rc) {
        a->waiting--;
        a->err.code = a->err.code ? a->err.code : rc;
    }
}

static void tell(struct adopt *a, const struct gtm_loss *loss, const char *reason)
{
    char cause[GTM_API_OWNER_MAX + GTM_ORDER_OWNER_BYTES + 2 * GTM_ORDER_REASON_BYTES + 96];
    int n = snprintf(cause, sizeof(cause), "%s adopted what etcd has (%.*s)", a->owner,
                     GTM_ORDER_REASON_BYTES, reason);
    if (loss->owner[0])
        snprintf(cause + n, sizeof(cause) - (size_t)n, ", which does not know what %s did%s%s",
                 loss->owner, loss->reason[0] ? ": " : "", loss->reason);
    gtm_events_add(gtm_api_parts(a->req)->events,
                   &(struct gtm_event){.type = GTM_EVENT_ADMIN_CHANGED,
                                       .level = GTM_LOG_WARN,
                                       .subject = loss->subject,
                                       .from = loss->was,
                                       .to = loss->now,
                                       .cause = cause});
}

static void on_adopted(void *arg, const struct gtm_store_result *result)
{
    struct adopt *a = arg;
    const char *reason = gtm_json_str(a->body, "reason", "");
    char summary[96], why[GTM_ORDER_REASON_BYTES + 64];
    size_t kept = 0, count = a->losses ? a->losses->count : 0;
    if (result->code) {
        refuse(a, result->code, result->err, "");
        return;
    }
    a->revision = result->revision;
    a->waiting = 1; /* until all have begun */
    for (size_t i = 0; i < count; i++)
        kept += gtm_loss_is_kept(&a->losses->items[i], a->keep);
    snprintf(summary, sizeof(summary), "{\"lost\":%zu,\"kept\":%zu}",
             count - kept + (a->losses ? a->losses->more : 0), kept);
    audit(a, "store", reason, NULL, summary);
    for (size_t i = 0; i < count; i++) {
        const struct gtm_loss *loss = &a->losses->items[i];
        bool keeps = gtm_loss_is_kept(loss, a->keep);
        if (!keeps)
            tell(a, loss, reason);
        snprintf(why, sizeof(why), "%s: %s", keeps ? "kept" : "lost", reason);
        if (i < AUDITED_MAX && strcmp(loss->kind, "audit") != 0)
            audit(a, loss->subject, why, loss->here, keeps ? loss->here : loss->there);
    }
    on_audited(a, &(struct gtm_store_result){.err = &(struct gtm_error){0}});
}

/* --- comparing --- */

static void adopt(struct adopt *a)
{
    if (a->dry_run) {
        reply(a);
        return;
    }
    const struct gtm_losses *l = a->losses;
    size_t kept = !l ? 0 : a->keep ? l->keep_count : l->access_count;
    int rc = gtm_store_etcd_adopt(
        gtm_api_parts(a->req)->store, a->owner, gtm_json_str(a->body, "reason", ""),
        kept ? l->keep + l->keep_count - kept : NULL, kept, on_adopted, a);
    if (rc)
        refuse(a, rc, NULL, "");
}

static void work(void *arg)
{
    struct adopt *a = arg;
    gtm_losses_work(a->losses, a->data_dir, a->now_ms);
}

static void work_done(void *arg)
{
    struct adopt *a = arg;
    if (a->losses->code)
        refuse(a, a->losses->code, NULL, "");
    else
        adopt(a);
}

static void on_compared(void *arg, const struct gtm_error *err, const struct gtm_store_pair *pairs,
                        size_t count)
{
    struct adopt *a = arg;
    if (err->code) {
        refuse(a, err->code, err,
               a->restore ? "" : "what etcd has cannot be compared with what this node knows: ");
        return;
    }
    a->losses = gtm_losses_new(pairs, count);
    int rc =
        a->losses ? gtm_loop_work(gtm_api_parts(a->req)->loop, work, work_done, a) : GTM_ENOMEM;
    if (rc)
        refuse(a, rc, NULL, "");
}

/* Takes body. NULL: that was answered. */
static struct adopt *adopt_new(struct gtm_api_req *req, struct gtm_json *body, bool dry_run)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct adopt *a = gtm_calloc(1, sizeof(*a));
    if (!a) {
        gtm_json_free(body);
        gtm_api_problem(req, 503, "unavailable", "%s", gtm_err_text(GTM_ENOMEM));
        return NULL;
    }
    *a = (struct adopt){.req = req,
                        .body = body,
                        .dry_run = dry_run,
                        .role = gtm_api_role_word(gtm_api_role(req)),
                        .data_dir = gtm_strdup(d->now->node->data_dir),
                        .now_ms = gtm_wall_ms(d->common)};
    gtm_api_owner(req, a->owner);
    return a;
}

void gtm_api_restore_dry(struct gtm_api_req *req, struct gtm_json *body)
{
    struct adopt *a = adopt_new(req, body, true);
    if (!a)
        return;
    a->restore = true;
    int rc = a->data_dir ? gtm_store_etcd_compare_file(gtm_api_parts(a->req)->store,
                                                       gtm_json_str(body, "path", ""),
                                                       gtm_losses_prefixes, on_compared, a)
                         : GTM_ENOMEM;
    if (rc)
        refuse(a, rc, NULL, "");
}

void gtm_api_adopt(struct gtm_api_req *req, struct gtm_json *body, bool dry_run)
{
    const struct gtm_json *keep = gtm_json_get(body, "keep");
    if (keep && gtm_json_type(keep) != GTM_JSON_BOOL) {
        gtm_json_free(body);
        gtm_api_bad_request(req, "keep must be true or false");
        return;
    }
    struct adopt *a = adopt_new(req, body, dry_run);
    if (!a)
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    a->keep = gtm_json_bool(body, "keep", false);
    if (a->data_dir && is_followed(d->store)) {
        adopt(a);
        return;
    }
    int rc = a->data_dir ? gtm_store_etcd_compare(d->store, gtm_losses_prefixes, on_compared, a)
                         : GTM_ENOMEM;
    if (rc)
        refuse(a, rc, NULL, "");
}
