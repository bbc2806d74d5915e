/* SPDX-License-Identifier: Apache-2.0
 *
 * /groups/{group}/trial: the agents' inspection of running databases before gtm adopts them
 * (replication/core/checks/adopt.h). apply.c reads the uploaded files, like those of any
 * configuration. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "replication/core/checks/adopt.h"

#include <string.h>

bool gtm_api_may_try(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "group");
    if (!d->groups || !d->intent_sync)
        return gtm_api_problem(req, 409, "blocked", "%s", GTM_GROUPS_STANDALONE);
    if (gtm_api_group_known(d, name))
        return gtm_api_problem(
            req, 409, "blocked",
            "database %.100s has been applied already: gtmctl replication show %.100s", name, name);
    return true;
}

void gtm_api_trial_make(struct gtm_api_req *req, const struct gtm_intent *intent,
                        struct gtm_api_trial *ret)
{
    if (gtm_api_parts(req)->groups)
        ret->spec = gtm_groups_trial_spec(intent, gtm_api_path(req, "group"), &ret->err);
}

/* revision is 0 for a dry run. */
static void answer_begun(struct gtm_api_req *req, int64_t revision)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "group", gtm_api_path(req, "group"));
    gtm_json_add_num_if(item, "trial", revision, (double)revision);
    gtm_api_item(req, revision ? 202 : 200, "GroupTrial", item);
}

static void on_begun(void *req, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_problem(req, 503, "unavailable", "the agents could not be asked (%s): try again",
                        gtm_err_text(result->code));
    else
        answer_begun(req, result->revision);
}

void gtm_api_trial_begin(struct gtm_api_req *req, const struct gtm_api_trial *trial, bool dry_run)
{
    const char *name = gtm_api_path(req, "group");
    if (!gtm_api_may_try(req))
        return;
    if (!trial->spec) {
        gtm_api_problem(req, 409, "blocked", "group %.100s: %s", name, trial->err.text);
        return;
    }
    if (dry_run) {
        answer_begun(req, 0);
        return;
    }
    int rc = gtm_groups_begin_trial(gtm_api_parts(req)->store, name, trial->spec, on_begun, req);
    if (rc)
        on_begun(req, &(struct gtm_store_result){.code = rc});
}

struct notes {
    const struct repl_spec *spec;
    struct gtm_json *lists[REPL_ADOPT_NOTES];
};

static void add_note(void *arg, enum repl_adopt_note kind, int member, const char *text)
{
    const struct notes *notes = arg;
    struct gtm_json *one = gtm_json_append_object(notes->lists[kind]);
    gtm_api_add_member(one, "member", notes->spec, member);
    gtm_json_add_str(one, "text", text);
}

static void add_answers(struct gtm_json *item, const struct repl_group *group)
{
    static const char *const keys[REPL_ADOPT_NOTES] = {"silent", "refusals", "changes",
                                                       "after_restart"};
    struct notes notes = {.spec = group->view.spec};
    for (int kind = 0; kind < REPL_ADOPT_NOTES; kind++)
        notes.lists[kind] = gtm_json_add_array(item, keys[kind]);
    int primary = repl_check_adoption(&group->view, group->spec_revision, add_note, &notes);
    gtm_api_add_member(item, "primary", group->view.spec, primary);
    if (primary >= 0)
        gtm_api_add_preflight(item, &group->view);
}

void gtm_api_get_group_trial(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "group");
    struct gtm_error err = {0};
    struct repl_group group;
    if (!gtm_api_may_try(req))
        return;
    int rc = repl_table_get_trial(gtm_groups_table(gtm_api_parts(req)->groups), name, &group, &err);
    if (!group.view.linked_ms || (rc && rc != GTM_ENOTFOUND)) {
        gtm_api_problem(req, 503, "unavailable", "%s",
                        group.view.linked_ms ? err.text : GTM_GROUPS_NO_ETCD);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "group", name);
    gtm_json_add_num_if(item, "trial", !rc, (double)group.spec_revision);
    if (!rc)
        add_answers(item, &group);
    gtm_api_item(req, 200, "GroupTrial", item);
}
