/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl host list and host export, and how the other commands get the list. See cmd_host.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host.h"
#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/ctl/show.h"

#include <stdio.h>

#define HOSTS "/api/v1/hosts"

int ctl_describe_host(struct ctl *ctl, struct gtm_json *entry)
{
    char *path = ctl_path(HOSTS "/%s", ctl_text(entry, "name"));
    gtm_json_add_str(entry, "reason", ctl->reason);
    char *body = gtm_json_take(gtm_json_without(entry, "name"));
    ctl->repeatable = true;
    int rc = ctl_request(ctl, "PUT", path, body != NULL ? body : "", NULL);
    ctl->repeatable = false;
    gtm_free(body);
    return rc;
}

int ctl_list_new_host(struct ctl *ctl, const struct setup_host *host, const char *replaces)
{
    struct gtm_json *entry = setup_host_json(host);

    gtm_json_add_bool(entry, "only_new", true);
    gtm_json_add_str(entry, "replaces", replaces);
    return ctl_describe_host(ctl, entry);
}

/* Takes path and body. A request that is sent twice changes nothing more. */
static int post_unless_too_old(struct ctl *ctl, char *path, struct gtm_json *body, bool needed)
{
    struct gtm_json *root = NULL;
    bool repeatable = ctl->repeatable;

    gtm_json_add_str(body, "reason", ctl->reason);
    char *text = gtm_json_take(body);
    ctl->repeatable = true;
    long status = ctl_request_quietly(ctl, "POST", path, text != NULL ? text : "", &root);
    ctl->repeatable = repeatable;
    int rc = status == 200 || (status == 404 && !needed) ? CTL_OK
             : status == 404                             ? CTL_BLOCKED
             : status == 0                               ? CTL_UNREACHABLE
                                                         : ctl_exit_of(status, root);
    if (rc == CTL_BLOCKED && status == 404)
        ctl_error("the node that was asked cannot revoke a host: upgrade the packages on all hosts "
                  "first");
    else if (rc != CTL_OK && status != 0)
        ctl_error("%s", gtm_json_str(root, "detail", "the node gives no reason"));
    gtm_json_free(root);
    gtm_free(text);
    return rc;
}

int ctl_name_issuers(struct ctl *ctl, const char *host, struct gtm_json *serials, const char *only,
                     bool needed)
{
    struct gtm_json *body = gtm_json_object();

    if (gtm_json_count(serials) > 0)
        gtm_json_add(body, "serials", serials);
    else
        gtm_json_free(serials);
    gtm_json_add_str(body, "only", only);
    return post_unless_too_old(
        ctl, ctl_path(HOSTS "/%s/issuers?dryRun=%s", host, ctl->dry_run ? "true" : "false"), body,
        needed);
}

int ctl_audit_trust(struct ctl *ctl, const char *verb, const char *before, const char *after)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "verb", verb);
    gtm_json_add_str(body, "before", before != NULL && before[0] != 0 ? before : NULL);
    gtm_json_add_str(body, "after", after);
    return post_unless_too_old(ctl, ctl_path("/api/v1/audit/trust"), body, false);
}

int ctl_list_hosts(struct ctl *ctl, struct gtm_json **ret)
{
    int rc = ctl_get(ctl, ctl_path(HOSTS), ret);

    if (rc != CTL_OK || ctl->dry_run)
        return rc;
    struct gtm_json *unlisted = setup_unlisted_hosts(ctl->dir != NULL ? ctl->dir : ".", *ret);
    for (const struct gtm_json *one = gtm_json_first(unlisted); rc == CTL_OK && one != NULL;
         one = gtm_json_next(one))
        rc = ctl_describe_host(ctl, gtm_json_copy(one));
    if (gtm_json_count(unlisted) > 0) {
        gtm_json_free(*ret);
        *ret = NULL;
        rc = rc == CTL_OK ? ctl_get(ctl, ctl_path(HOSTS), ret) : rc;
    }
    gtm_json_free(unlisted);
    return rc;
}

static void add_summaries(struct gtm_json *row)
{
    const struct gtm_json *etcd = gtm_json_get(row, "etcd");
    struct gtm_buf databases = {0};

    gtm_json_add_str(row, "member",
                     gtm_json_type(etcd) != GTM_JSON_OBJECT  ? NULL
                     : gtm_json_bool(etcd, "learner", false) ? "learner"
                     : gtm_json_bool(etcd, "leader", false)  ? "leader"
                     : gtm_json_bool(etcd, "healthy", false) ? "up"
                     : gtm_json_bool(etcd, "healthy", true)  ? "unknown"
                                                             : "down");
    EACH_ITEM(db, gtm_json_get(row, "databases"))
        gtm_buf_addf(&databases, "%s%s%s", databases.len > 0 ? ", " : "", ctl_text(db, "group"),
                     gtm_json_bool(db, "primary", false) ? " (primary)" : "");
    gtm_json_add_str(row, "groups", databases.data);
    gtm_buf_fini(&databases);
    if (gtm_json_bool(row, "drained", false) && ctl_has(row, "state", "up"))
        gtm_json_add_str(gtm_json_without(row, "state"), "state", "drained");
}

void ctl_print_hosts(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *hosts)
{
    static const struct ctl_column columns[] = {
        {"HOST", "name", CTL_COL_TEXT, false, false},
        {"REGION", "region", CTL_COL_TEXT, false, false},
        {"ADDRESS", "address", CTL_COL_TEXT, false, false},
        {"LOCAL", "local_address", CTL_COL_RARE, false, false},
        {"PUBLIC", "public_address", CTL_COL_RARE, false, false},
        {"ROLE", "role", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"ETCD", "member", CTL_COL_WORD, false, false},
        {"VERSION", "version", CTL_COL_TEXT, true, false},
        {"DATABASES", "groups", CTL_COL_RARE, false, false},
        {0}};
    struct gtm_json *shown = gtm_json_array();

    for (struct gtm_json *row = gtm_json_first(hosts); row != NULL; row = gtm_json_next(row)) {
        add_summaries(row);
        if (ctl->record.all || !ctl_has(row, "state", "removed") ||
            gtm_json_str(row, "node", NULL) != NULL || gtm_json_str(row, "member", NULL) != NULL)
            gtm_json_append(shown, gtm_json_copy(row));
    }
    ctl_table(ctl, out, shown, columns);
    gtm_json_free(shown);
}

int ctl_host_export(struct ctl *ctl)
{
    struct setup_plan plan = {0};
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path(HOSTS), &root);
    const char *text = rc == CTL_OK ? setup_export_hosts(&plan, root) : "";

    if (text == NULL || setup_refused(&plan))
        rc = ctl_setup_refusals(&plan, CTL_BLOCKED);
    else
        fputs(text, stdout);
    setup_plan_fini(&plan);
    gtm_json_free(root);
    return rc;
}
