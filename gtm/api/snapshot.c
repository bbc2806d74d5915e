/* SPDX-License-Identifier: Apache-2.0
 *
 * /snapshots: the whole store into a file and back; an operator's word that what etcd has is the
 * truth is adopt.c's. What changes the store is audited when this node's copy shows it. See
 * deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/store_etcd.h"

#include <stdio.h>
#include <string.h>

struct ask {
    struct gtm_api_req *req;
    struct gtm_json *body;
    bool save;
    const char *verb; /* for the audit chain */
    char owner[GTM_ORDER_OWNER_BYTES];
    int64_t revision;
};

static void ask_free(struct ask *ask)
{
    gtm_json_free(ask->body);
    gtm_free(ask);
}

static void refuse(struct ask *ask, const struct gtm_store_result *result, const char *before)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32] = "";
    if (result->err && result->err->text[0])
        gtm_error_format(result->err, text, sizeof(text));
    bool invalid = result->code == GTM_ECORRUPT || result->code == GTM_EUNSUPPORTED ||
                   result->code == GTM_ENOTFOUND;
    if (ask->save && result->code == GTM_EEXIST)
        gtm_api_problem(
            ask->req, 409, "conflict",
            "%.700s is there already, and no snapshot replaces a file: give a new name, or "
            "remove that one first",
            gtm_json_str(ask->body, "path", ""));
    else
        gtm_api_problem(ask->req, invalid ? 422 : 503, invalid ? "invalid" : "unavailable", "%s%s",
                        before, text[0] ? text : gtm_err_text(result->code));
    ask_free(ask);
}

static void reply(struct ask *ask)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "store_revision", ask->revision);
    gtm_api_item(ask->req, 200, "Snapshot", item);
    ask_free(ask);
}

static void on_audited(void *arg, const struct gtm_store_result *result)
{
    if (result->code)
        refuse(arg, result, "it is done, but could not be written into the audit chain: ");
    else
        reply(arg);
}

/* The file is saved, whatever becomes of the record. */
static void on_recorded(void *arg, const struct gtm_store_result *result)
{
    (void)result;
    reply(arg);
}

static void on_snapshot(void *arg, const struct gtm_store_result *result)
{
    struct ask *ask = arg;
    if (result->code) {
        refuse(ask, result, "");
        return;
    }
    ask->revision = result->revision;
    const struct gtm_api_parts *d = gtm_api_parts(ask->req);
    if (ask->save) {
        if (!d->cluster || gtm_last_snapshot_record(d->store, d->now->node->name,
                                                    gtm_json_str(ask->body, "path", ""),
                                                    gtm_wall_ms(d->common), on_recorded, ask))
            reply(ask);
        return;
    }
    struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(d->clock),
                                    .who = ask->owner,
                                    .role = gtm_api_role_word(gtm_api_role(ask->req)),
                                    .node = d->now->node->name,
                                    .verb = ask->verb,
                                    .subject = "store",
                                    .why = gtm_json_str(ask->body, "reason", NULL)};
    int rc = gtm_audit_commit(d->store, &entry, NULL, 0, on_audited, ask);
    if (rc)
        on_audited(ask, &(struct gtm_store_result){.code = rc});
}

static void begin(struct gtm_api_req *req, const char *verb, struct gtm_json *body)
{
    struct gtm_store *store = gtm_api_parts(req)->store;
    const char *path = gtm_json_str(body, "path", ""), *reason = gtm_json_str(body, "reason", "");
    struct ask *ask = gtm_calloc(1, sizeof(*ask));
    int rc = GTM_ENOMEM;
    if (ask) {
        *ask = (struct ask){.req = req, .body = body, .save = !strcmp(verb, "save")};
        gtm_api_owner(req, ask->owner);
        if (ask->save) {
            rc = gtm_store_etcd_save(store, path, on_snapshot, ask);
        } else {
            ask->verb = "snapshot restore";
            rc = gtm_store_etcd_restore(store, path, ask->owner, reason, on_snapshot, ask);
        }
    }
    if (rc == GTM_OK)
        return;
    gtm_api_problem(req, 503, "unavailable", "%s", gtm_err_text(rc));
    gtm_json_free(body);
    gtm_free(ask);
}

/* Whoever has no shell on this host writes into one folder, nowhere else: a new file can do harm,
 * too, where programs look for theirs. False: 400 was answered. */
static bool may_save(struct gtm_api_req *req, const char *path)
{
    const char *slash = strrchr(path, '/');
    char *dir = gtm_fs_join(gtm_api_parts(req)->now->node->data_dir, "snapshots");
    size_t len = dir ? strlen(dir) : 0;
    bool ok = !gtm_api_is_remote(req) || (dir && slash == path + len && !memcmp(path, dir, len) &&
                                          slash[1] && slash[1] != '.');
    if (!ok)
        gtm_api_bad_request(
            req,
            "from elsewhere snapshots are saved in one folder of the node's host: give "
            "%s/NAME",
            dir ? dir : "DATA_DIR/snapshots");
    gtm_free(dir);
    return ok;
}

void gtm_api_post_snapshot(struct gtm_api_req *req)
{
    const char *verb = gtm_api_path(req, "verb");
    bool save = !strcmp(verb, "save"), restore = !strcmp(verb, "restore"), dry_run = false;
    if (!gtm_api_has_store(req) || !gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    bool adopts = !strcmp(verb, "adopt");
    struct gtm_json *body = gtm_api_body_object(req, adopts ? "path reason keep" : "path reason");
    if (!body)
        return;
    const char *path = gtm_json_str(body, "path", ""), *reason = gtm_json_str(body, "reason", "");
    if (!save && !restore && !adopts)
        gtm_api_problem(req, 404, "notfound", "there are save, restore and adopt");
    else if (!save && gtm_api_role(req) < GTM_API_BREAKGLASS)
        gtm_api_problem(req, 403, "denied", "this needs the role breakglass; you have %s",
                        gtm_api_role_word(gtm_api_role(req)));
    else if ((save || restore) && path[0] != '/')
        gtm_api_bad_request(req, "path must be absolute, on the node's host");
    else if (!save && !reason[0] && !dry_run)
        gtm_api_bad_request(req, "this needs a reason");
    else if (save && !may_save(req, path))
        ; /* answered */
    else if (adopts) {
        gtm_api_adopt(req, body, dry_run);
        return;
    } else if (restore && dry_run) {
        gtm_api_restore_dry(req, body);
        return;
    } else if (dry_run)
        gtm_api_item(req, 200, "Snapshot", gtm_json_object());
    else {
        begin(req, verb, body);
        return;
    }
    gtm_json_free(body);
}
