/* SPDX-License-Identifier: Apache-2.0
 *
 * /config and /reload. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/config/trial/trial.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/intent_files.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/model/tables/intent_json.h"
#include "policies/failover/domain.h"
#include "policies/used.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* --- GET /config --- */

struct config_job {
    struct gtm_intent *intent;
    uint64_t revision;
    int64_t loaded_ms;
    bool for_admin;
    char *section, *name; /* NULL: all */
};

static void config_fini(void *arg)
{
    struct config_job *job = arg;
    gtm_intent_unref(job->intent);
    gtm_free(job->section);
    gtm_free(job->name);
    gtm_free(job);
}

static char *config_build(void *arg)
{
    struct config_job *job = arg;
    struct gtm_json *text = job->section
                                ? gtm_intent_section_to_json(job->intent, job->section, job->name)
                                : gtm_intent_to_json(job->intent);
    if (!text)
        return NULL;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "path", job->intent->path);
    gtm_json_add_str(item, "sha256", job->intent->sha256);
    gtm_json_add_time(item, "loaded_at", job->loaded_ms);
    if (job->for_admin)
        gtm_json_edit(text, gtm_scrub_passwords);
    else
        gtm_scrub_settings(text);
    gtm_json_add(item, "intent", text);
    struct gtm_json *list = gtm_json_add_array(item, "inactive");
    for (size_t i = 0; i < job->intent->inactive_count; i++) {
        const struct gtm_inactive *inactive = &job->intent->inactive[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "kind", inactive->kind);
        gtm_json_add_str(one, "name", inactive->name ? inactive->name : "");
        gtm_json_add_i64(one, "line", inactive->pos.line);
        gtm_json_add_i64(one, "column", inactive->pos.col);
    }
    return gtm_json_take(gtm_api_item_root("Config", job->revision, item));
}

void gtm_api_get_config(struct gtm_api_req *req)
{
    const char *section = gtm_api_query(req, "section"), *name = gtm_api_query(req, "name");
    if (name && !section) {
        gtm_api_bad_request(req, "name needs a section, as in section=pools&name=www");
        return;
    }
    if (!gtm_api_large(req))
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct config_job *job = gtm_api_alloc(req, sizeof(*job));
    if (!job)
        return;
    *job = (struct config_job){gtm_intent_ref(d->now->intent),
                               gtm_publisher_revision(d->publisher),
                               d->now->intent_loaded_ms,
                               gtm_api_role(req) >= GTM_API_ADMIN,
                               NULL,
                               NULL};
    if (!gtm_strdup_optional(&job->section, section) || !gtm_strdup_optional(&job->name, name)) {
        config_fini(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    gtm_api_build(req, true, config_build, config_fini, job);
}

/* --- GET /config/schema --- */

void gtm_api_get_config_schema(struct gtm_api_req *req)
{
    const char *kind = gtm_api_query(req, "kind");
    if (!kind || !strcmp(kind, "intent"))
        gtm_api_item(req, 200, "ConfigSchema", gtm_intent_schema());
    else if (!strcmp(kind, "node"))
        gtm_api_item(req, 200, "ConfigSchema", gtm_node_schema());
    else
        gtm_api_bad_request(req, "kind must be intent or node");
}

/* --- POST /config/validate --- */

struct validate_job {
    struct gtm_api_req *req;
    char *reply;
    char *text, *path;
    size_t len;
    uint64_t revision;
    bool in_cluster;
};

static void validate_fini(void *arg)
{
    struct validate_job *job = arg;
    gtm_free(job->text);
    gtm_free(job->path);
    gtm_free(job);
}

/* Helper thread. */
static void validate_work(void *arg)
{
    struct validate_job *job = arg;
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    struct gtm_intent *intent = NULL;
    if (gtm_trial_text(GTM_TRIAL_INTENT, job->path, job->text, job->len, &err) == GTM_OK)
        intent = gtm_intent_parse(job->path, job->text, job->len, &diags);
    else
        gtm_diags_add(&diags, GTM_SEV_ERROR, job->path, 0, 0, "%s", err.text);
    struct gtm_json *item = gtm_json_object();
    struct gtm_file_names names = {0};
    if (intent && job->in_cluster && gtm_file_names_main(&names, job->text, job->len, &err))
        gtm_diags_add(&diags, GTM_SEV_ERROR, job->path, 0, 0, "%s", err.text);
    gtm_file_names_fini(&names);
    if (intent && policy_check_used(intent, &diags))
        policy_fates_warn(intent, &diags);
    gtm_json_add_bool(item, "valid", intent && !diags.errors);
    gtm_json_add_i64(item, "errors", (int64_t)diags.errors);
    gtm_json_add_i64(item, "warnings", (int64_t)diags.warnings);
    gtm_json_add(item, "diagnostics", gtm_api_diags(NULL, &diags, GTM_API_FILES_SENT));
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    job->reply = gtm_json_take(gtm_api_item_root("Validation", job->revision, item));
    malloc_trim(0); /* at rest the process should be small */
}

static void validate_done(void *arg)
{
    struct validate_job *job = arg;
    gtm_api_text(job->req, 200, "application/json", job->reply);
    validate_fini(job);
}

/* JSON is YAML; what a form sends is neither. */
static bool is_yaml_type(const char *type)
{
    static const char *const types[] = {
        "application/yaml", "application/x-yaml",      "text/yaml", "text/x-yaml", "text/plain",
        "application/json", "application/octet-stream"};
    if (!type)
        return true;
    size_t n = strcspn(type, "; ");
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (strlen(types[i]) == n && !strncasecmp(types[i], type, n))
            return true;
    return false;
}

void gtm_api_post_config_validate(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (!is_yaml_type(gtm_api_header(req, "Content-Type"))) {
        gtm_api_problem(req, 415, "mediatype", "the body must be application/yaml");
        return;
    }
    size_t len = 0;
    const char *body = gtm_api_body(req, &len);
    if (!body) {
        gtm_api_bad_request(req, "the body is empty");
        return;
    }
    struct validate_job *job = gtm_calloc(1, sizeof(*job));
    if (job) {
        job->text = gtm_strndup(body, len);
        /* In a cluster the intent is no file of this node's: it is called what it is in etcd. */
        job->path =
            gtm_strdup(d->now->node->has_etcd ? GTM_MANIFEST_MAIN : d->now->node->cluster_file);
        job->len = len;
        job->in_cluster = d->now->node->has_etcd;
        job->revision = gtm_publisher_revision(d->publisher);
    }
    if (!job || !job->text || !job->path) {
        if (job)
            validate_fini(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    if (memchr(body, 0, len)) { /* the copy would end there */
        validate_fini(job);
        gtm_api_bad_request(req, "the body has a NUL byte");
        return;
    }
    job->req = req;
    if (gtm_loop_long_sure(d->loop, validate_work, validate_done, job) != GTM_OK) {
        validate_fini(job);
        gtm_api_problem(req, 503, "busy", "too much work is waiting");
    }
}

/* --- POST /reload --- */

struct reload_wait {
    struct gtm_api_req *req;
    bool dry_run;
};

static void on_reloaded(void *arg, const struct gtm_reload_result *result)
{
    struct reload_wait *wait = arg;
    if (result->code == GTM_EBLOCKED) {
        gtm_api_problem_diags(wait->req, 422, "blocked", "too much would go: nothing was changed",
                              result->diags, GTM_API_FILES_HOST);
    } else if (result->code == GTM_EPARSE) {
        char detail[96];
        snprintf(detail, sizeof(detail),
                 "the configuration has %zu error%s; the old one stays active",
                 result->diags->errors, result->diags->errors == 1 ? "" : "s");
        gtm_api_problem_diags(wait->req, 422, "invalid", detail, result->diags, GTM_API_FILES_HOST);
    } else if (result->code) {
        gtm_api_problem_diags(wait->req, 503, gtm_err_word(result->code),
                              gtm_err_text(result->code), result->diags, GTM_API_FILES_HOST);
    } else {
        struct gtm_json *item = gtm_json_object();
        gtm_json_add_bool(item, "dry_run", wait->dry_run);
        gtm_json_add_bool(item, "changed", result->changed);
        gtm_json_add_str(item, "sha256", result->sha256);
        gtm_json_add_i64(item, "warnings", (int64_t)result->diags->warnings);
        gtm_json_add(item, "diagnostics",
                     gtm_api_diags(wait->req, result->diags, GTM_API_FILES_HOST));
        if (result->diff && result->mass) {
            gtm_json_add(item, "diff", gtm_json_copy(result->diff));
            gtm_json_add(item, "mass_delete", gtm_json_copy(result->mass));
        }
        if (result->trial)
            gtm_json_add(item, "trial", gtm_json_copy(result->trial));
        gtm_api_item(wait->req, 200, "Reload", item);
    }
    gtm_free(wait);
}

void gtm_api_post_reload(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool dry_run = false, allow = false;
    uint64_t most = 0;
    if (!gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req) ||
        !gtm_api_query_u64(req, "limit", 0, 1, GTM_DIFF_MOST, &most) ||
        !gtm_api_query_bool(req, "allowMassDelete", &allow))
        return;
    struct reload_wait *wait = gtm_api_alloc(req, sizeof(*wait));
    if (!wait)
        return;
    *wait = (struct reload_wait){req, dry_run};
    const struct gtm_reload_order order = {.dry = dry_run, .allow = allow, .most = (size_t)most};
    int rc = gtm_reload_order(d->reload, &order, on_reloaded, wait);
    if (!rc)
        return;
    gtm_free(wait);
    gtm_api_problem(req, 503, "busy", "too many reloads are waiting");
}
