/* SPDX-License-Identifier: Apache-2.0
 *
 * A job of reloading: what a helper thread does with it, and how its result is installed. See
 * reload.h.
 */
#include "gtm/config/reload_int.h"

#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/disk.h"
#include "gtm/config/source.h"
#include "gtm/model/tables/node_changes.h"
#include "gtm/traffic/publish/publish.h"
#include "policies/failover/domain.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>

/* --- the job --- */

void gtm__job_free(struct gtm__job *job)
{
    if (!job)
        return;
    gtm_free(job->node_path);
    gtm_free(job->data_dir);
    gtm_node_free(job->node);
    for (size_t z = 0; job->refused && z < job->intent->zones_count; z++)
        gtm_free(job->refused[z]);
    gtm_free(job->refused);
    gtm_intent_unref(job->intent);
    gtm_geo_unref(job->geo);
    gtm_compiled_unref(job->shown);
    gtm__job_drop_overlays(job);
    gtm_compiled_unref(job->compiled);
    gtm_signing_free(job->signing);
    gtm_map_free(job->signed_zones, NULL);
    gtm_state_next_free(job->outline);
    gtm_settings_unref(job->settings);
    gtm_settings_unref(job->settings_now);
    explicit_bzero(&job->cookies, sizeof(job->cookies));
    job->reload->opts.calls->drop(job->beside);
    gtm_free(job->zones);
    gtm_free(job->zones_loaded);
    gtm_diags_fini(&job->diags);
    gtm_diags_fini(&job->faults);
    gtm_free(job->intent_fault);
    gtm_json_free(job->diff);
    gtm_json_free(job->mass);
    gtm_json_free(job->report);
    gtm_free(job->tried_path);
    gtm_free(job->tried_zones);
    gtm_free(job);
}

struct gtm__job *gtm__job_new(struct gtm_reload *reload, enum gtm__job_kind kind)
{
    const struct gtm_in_force *now = reload->now;
    struct gtm__job *job = gtm_calloc(1, sizeof(*job));
    if (!job)
        return NULL;
    job->reload = reload;
    job->config = kind == GTM__JOB_CONFIG;
    job->first = kind == GTM__JOB_FIRST;
    job->again = kind == GTM__JOB_AGAIN;
    job->node_path = gtm_strdup(reload->opts.node_path);
    job->data_dir = gtm_strdup(now->node->data_dir);
    if (!job->node_path || !job->data_dir) {
        gtm__job_free(job);
        return NULL;
    }
    job->intent = job->config ? NULL : gtm_intent_ref(now->intent);
    job->geo = gtm_geo_ref(now->geo);
    job->shown = now->compiled ? gtm_compiled_ref(now->compiled) : NULL;
    job->previous = job->shown ? gtm_compiled_under(job->shown) : NULL;
    job->overlays_only = kind == GTM__JOB_OVERLAYS;
    if (job->overlays_only) {
        job->compiled = gtm_compiled_ref(now->compiled);
        return job;
    }
    if (job->config && reload->opts.calls->askers)
        job->askers_count =
            reload->opts.calls->askers(reload->opts.ctx, job->askers, GTM_TRIAL_ASKERS);
    /* A start may step back to an earlier intent. */
    job->signed_zones =
        gtm_signer_in_use(reload->opts.signer, now->intent, job->config || job->first);
    job->cookies = *reload->opts.cookies;
    job->settings_now = now->settings ? gtm_settings_ref(now->settings) : NULL;
    return job;
}

static void load_geo(struct gtm__job *job, const struct gtm_node *node)
{
    char *const *paths = node->geo_databases;
    size_t count = node->geo_databases_count;
    if (job->geo_failed && !job->geo && job->first)
        job->geo = gtm_geo_load_kept(paths, count, job->data_dir);
    /* Those that have changed since their trial are for the watch to find. */
    if (job->geo_failed ||
        (job->trial && gtm_geo_fingerprint(paths, count).hash != job->print.hash))
        return;
    if (count == 0) {
        gtm_geo_unref(job->geo);
        job->geo = NULL;
        return;
    }
    if (job->geo && job->geo->print.hash == job->print.hash)
        return;
    struct gtm_geo *geo = gtm_geo_load_noted(
        paths, count, job->data_dir, job->dry ? NULL : job->reload->now->kept, &job->geo_error);
    if (!geo) {
        job->geo_failed = true;
        if (!job->geo && job->first)
            job->geo = gtm_geo_load_kept(paths, count, job->data_dir);
        return;
    }
    gtm_geo_unref(job->geo);
    job->geo = geo;
    job->geo_new = true;
}

/* The compile with the folder of copies beside the state. */
static void compile(struct gtm__job *job)
{
    char *copies = gtm_fs_join(job->data_dir, "zones");
    char *good = gtm_fs_join(job->data_dir, GTM_GOOD_FOLDER);
    const struct gtm_compile_opts opts = {
        .geodb = job->geo ? job->geo->db : NULL,
        .previous = job->previous,
        .copies_dir = copies,
        .copies = job->reload->parts.copies,
        .good_dir = job->dry ? NULL : good,
        .kept = job->dry ? NULL : job->reload->now->kept,
        .faults = job->strict ? NULL : &job->faults,
        .takes_over = job->strict && job->first,
        .if_signed = job->strict && !job->first ? GTM_SIGNED_NEW_REFUSED : GTM_SIGNED_TAKEN,
        .if_shrunk = job->allow                   ? GTM_SHRUNK_TAKEN
                     : job->strict && !job->first ? GTM_SHRUNK_COUNTED
                                                  : GTM_SHRUNK_HELD,
        .signed_zones = job->signed_zones,
        .known_dir = good};
    if (copies && good)
        job->compiled = gtm_compile_accepted(job->intent, &opts, job->refused, &job->diags);
    if (job->compiled && job->config) { /* each node has databases of its own */
        char whose[GTM_NAME_MAX + 16];
        snprintf(whose, sizeof(whose), "of node %s", job->reload->now->node->name);
        gtm_compiled_warn_routes(job->compiled, whose, &job->diags);
        policy_fates_warn(job->intent, &job->diags);
    }
    gtm_free(copies);
    gtm_free(good);
}

/* Its findings have been told. When it fails, the compile before stays. */
void gtm__job_recompile(struct gtm__job *job)
{
    struct gtm_compiled *before = job->compiled;
    struct gtm_diags diags = job->diags, faults = job->faults;
    job->compiled = NULL;
    job->diags = job->faults = (struct gtm_diags){0};
    compile(job);
    gtm_diags_fini(&job->diags);
    gtm_diags_fini(&job->faults);
    job->diags = diags;
    job->faults = faults;
    if (job->compiled)
        gtm_compiled_unref(before);
    else
        job->compiled = before;
    job->laid = false;
    gtm_geo_release_pages(job->geo);
}

static void load_settings(struct gtm__job *job, const struct gtm_node *node)
{
    gtm_settings_unref(job->settings);
    job->settings =
        gtm_settings_load(&(struct gtm_settings_opts){.node = node,
                                                      .intent = job->intent,
                                                      .cookies = &job->cookies,
                                                      .previous = job->settings_now,
                                                      .faults = job->strict ? NULL : &job->faults},
                          &job->diags);
}

/* What this node's own certificates are is nothing to a revision or a proposal of the cluster. */
static void load_beside(struct gtm__job *job, const struct gtm_node *node)
{
    const struct gtm_reload_opts *opts = &job->reload->opts;
    job->beside = opts->calls->accept(opts->ctx, node, job->intent_path ? NULL : &job->diags);
}

/* For a start that finds the file wrong. */
static void keep_intent(struct gtm__job *job, const struct gtm_node *node)
{
    struct gtm_error err = {0};
    if (gtm_intent_source_keep(node, job->intent, job->reload->now->kept, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "config", "no copy of the configuration is kept", &err);
    gtm_compiled_prune_good(job->compiled);
}

/* Zones that answer SERVFAIL, and those with an alias that does; all of them without a compile. */
static size_t dead(const struct gtm_compiled *compiled, size_t *ret_zones)
{
    size_t zones = 0, aliases = 0;
    size_t count = compiled ? gtm_compiled_intent(compiled)->zones_count : 0;
    for (size_t z = 0; z < count; z++) {
        zones += gtm_compiled_placeholder(compiled, z) && gtm_compiled_zone_fault(compiled, z);
        aliases += gtm_compiled_alias_fault(compiled, z) != NULL;
    }
    *ret_zones = zones;
    return compiled ? zones + aliases : SIZE_MAX;
}

/* The intent that was good last, when it is another one and answers more: a change that could not
 * be compiled, or that does not fit a zone, would have been refused by a reload. */
static void try_good(struct gtm__job *job, const struct gtm_node *node)
{
    size_t zones, worse = dead(job->compiled, &zones);
    struct gtm_intent *good = worse ? gtm_intent_source_good(node) : NULL;
    if (!good || strcmp(good->sha256, job->intent->sha256) == 0) {
        gtm_intent_unref(good);
        return;
    }
    struct gtm_intent *intent = job->intent;
    struct gtm_compiled *compiled = job->compiled;
    struct gtm_diags diags = job->diags, faults = job->faults;
    job->compiled = NULL;
    job->diags = job->faults = (struct gtm_diags){0};
    job->intent = good;
    load_settings(job, node);
    compile(job);
    if (dead(job->compiled, &zones) < worse) {
        struct gtm_diags *why = diags.errors ? &diags : &faults;
        job->intent_fault = gtm_diags_move(why, &job->faults);
        gtm_intent_unref(intent);
        gtm_compiled_unref(compiled);
        gtm_diags_fini(&diags);
        gtm_diags_fini(&faults);
        return;
    }
    gtm_intent_unref(good);
    gtm_compiled_unref(job->compiled);
    gtm_diags_fini(&job->diags);
    gtm_diags_fini(&job->faults);
    job->intent = intent;
    job->compiled = compiled;
    job->diags = diags;
    job->faults = faults;
    load_settings(job, node);
}

/* A revision that has a number was accepted by the cluster, whoever let it pass. */
static void load_intent(struct gtm__job *job, const struct gtm_node *node, const char *path)
{
    const char *taken = job->previous ? gtm_compiled_intent(job->previous)->sha256 : NULL;
    if (node->has_etcd && (!job->dry || job->canary || job->stored))
        taken = GTM_INTENT_TAKEN;
    job->intent =
        gtm_intent_source_noted(node, path, taken, job->reload->now->kept,
                                job->dry ? GTM_INTENT_DRY : GTM_INTENT_RELOAD, &job->diags);
}

/* When nothing at all could be answered the start ends, with all findings. */
static void check_first(struct gtm__job *job, const struct gtm_node *node)
{
    size_t zones = 0;
    try_good(job, node);
    (void)dead(job->compiled, &zones);
    if (job->compiled && !node->has_etcd && (node->roles & GTM_ROLE_DNS) && zones &&
        zones == job->intent->zones_count) {
        gtm_free(gtm_diags_move(&job->faults, &job->diags));
        gtm_compiled_unref(job->compiled);
        job->compiled = NULL;
    }
    if (job->compiled)
        keep_intent(job, node);
}

/* A node of a cluster compiles from its own copy of what is in force: that must still be whole, or
 * is made so. *ret_path: that copy's; unchanged on other nodes, and before the first revision. */
static bool saved_is_whole(struct gtm__job *job, const char **ret_path)
{
    const struct gtm_intent *now = job->previous ? gtm_compiled_intent(job->previous) : NULL;
    int64_t rev = now ? gtm_intent_disk_rev(job->data_dir, now->path) : 0;
    struct gtm_error err = {0};
    if (!rev)
        return true;
    *ret_path = now->path;
    if (gtm_intent_disk_mend(gtm_intent_disk_root(job->data_dir, now->path), rev, &err) == GTM_OK)
        return true;
    gtm_diags_add(
        &job->diags, GTM_SEV_ERROR, err.file, 0, 0,
        "%s, and its chunks on disk are damaged too; a restart fetches the configuration again",
        err.text);
    return false;
}

static void load_all(struct gtm__job *job)
{
    /* A revision is no occasion to take up changes of the node file, or to fail on one. */
    const char *path = job->intent_path;
    if (job->config && !path && !gtm__job_load_node(job))
        return;
    const struct gtm_node *node = job->node ? job->node : job->reload->now->node;
    bool whole = path || saved_is_whole(job, &path);
    if ((job->config && !whole) || !gtm__job_try(job, node, path))
        return;
    if (job->config)
        load_intent(job, node, path);
    if (!job->intent)
        return;
    job->faults_print = gtm__faults_print(job->intent, node);
    if (job->config || job->first || job->again)
        load_settings(job, node);
    if (job->config)
        load_beside(job, node);
    load_geo(job, node);
    /* A database that fails changes nothing by itself. */
    if (!job->config && !job->first && !job->again && !job->geo_new)
        return;
    if (!whole)
        return;
    if (job->config)
        malloc_trim(0); /* the compile's large tables cannot use the holes that parsing has left */
    compile(job);
    if (job->config && !job->intent_path && job->previous && job->compiled)
        gtm__job_compare(job);
    if (job->first && !job->strict)
        check_first(job, node);
    else if (job->compiled && job->config && !job->dry)
        keep_intent(job, node);
    /* Of the intent that it comes to: a start may have gone back to the one that was good last. */
    if (job->compiled && !job->dry)
        job->outline = gtm_state_outline(job->intent);
    /* Seconds of compiling leave holes; what is at rest should be small. */
    malloc_trim(0);
}

void gtm__job_work(void *arg)
{
    struct gtm__job *job = arg;
    uint64_t began_ns = gtm_thread_cpu_ns();
    if (!job->zones_count)
        load_all(job);
    else if (gtm__job_try_zones(job))
        gtm__zones_work(job);
    gtm_trial_end(job->trial);
    job->trial = NULL;
    if (job->first)
        gtm_trial_started();
    gtm_geo_release_pages(job->geo);
    gtm_trial_note_load(gtm_thread_cpu_ns() - began_ns);
}

/* --- what a reload of the node file may change --- */

static void refuse_change(void *arg, const char *key, const char *from, const char *to)
{
    struct gtm__job *job = arg;
    char values[512] = "";
    if (from && to)
        snprintf(values, sizeof(values), ": it is %.200s, the file says %.200s",
                 from[0] ? from : "not set", to[0] ? to : "nothing");
    gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->node_path, 0, 0, "%s: needs a restart%s", key,
                  values);
}

void gtm__job_check_node(struct gtm__job *job, const struct gtm_node *now)
{
    size_t before = job->diags.errors;
    gtm_node_changes(now, job->node, refuse_change, job);
    if (job->diags.errors == before)
        return;
    bool moved = strcmp(now->data_dir, job->node->data_dir) != 0;
    gtm_diags_add(&job->diags, GTM_SEV_NOTE, job->node_path, 0, 0,
                  "nothing was changed; to apply it: %s",
                  moved ? "systemctl restart gtmd (a graceful restart cannot change data_dir)"
                        : "systemctl kill -s USR2 --kill-whom=main gtmd, or gtmd --replace: a "
                          "restart that loses no query");
}

/* --- installing --- */

void gtm__reload_event(const struct gtm_reload *reload, enum gtm_event_type type,
                       enum gtm_log_level level, const char *subject, const char *cause)
{
    const struct gtm_event event = {
        .type = type, .level = level, .subject = subject, .cause = cause};
    gtm_events_add(reload->parts.events, &event);
}

void gtm__job_note_geo(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    struct gtm_reload_status *status = &reload->status;
    reload->seen = job->print;
    if (!job->geo_failed) {
        if (job->geo_new) {
            char cause[128];
            snprintf(cause, sizeof(cause), "%zu IPv4 and %zu IPv6 networks", job->geo->db->v4_count,
                     job->geo->db->v6_count);
            gtm__reload_event(reload, GTM_EVENT_GEO_LOADED, GTM_LOG_INFO, "geo", cause);
        }
        status->geo_ok = true;
        status->geo_fail_ms = 0;
        status->geo_error[0] = 0;
        return;
    }
    if (status->geo_ok || !status->geo_fail_ms)
        status->geo_fail_ms = gtm_wall_ms(reload->opts.clock);
    status->geo_ok = false;
    gtm_error_format(&job->geo_error, status->geo_error, sizeof(status->geo_error));
    gtm__reload_event(reload, GTM_EVENT_GEO_FAILED, GTM_LOG_ERROR, "geo", status->geo_error);
}

void gtm__job_note_config(struct gtm__job *job, int code)
{
    struct gtm_reload_status *status = &job->reload->status;
    int64_t now = gtm_wall_ms(job->reload->opts.clock);
    if (!code) {
        status->config_ok = true;
        status->config_held = false;
        status->config_ok_ms = now;
        status->config_error[0] = 0;
        return;
    }
    if (status->config_ok || !status->config_fail_ms)
        status->config_fail_ms = now;
    status->config_ok = false;
    status->config_held = code == GTM_EBLOCKED;
    struct gtm_error first = {0};
    gtm_diags_first(&job->diags, &first);
    if (job->diags.errors)
        gtm_error_format(&first, status->config_error, sizeof(status->config_error));
    else
        snprintf(status->config_error, sizeof(status->config_error), "%s", gtm_err_text(code));
    for (size_t i = 0; i < job->diags.count; i++) {
        const struct gtm_diag *diag = &job->diags.items[i];
        if (diag->severity == GTM_SEV_ERROR)
            gtm_log(GTM_LOG_ERROR, "config", diag->text, gtm_kv_str("file", diag->file),
                    gtm_kv_int("line", diag->line), gtm_kv_int("column", diag->col));
    }
    gtm__reload_event(job->reload, GTM_EVENT_CONFIG_RELOAD_FAILED, GTM_LOG_ERROR, "config",
                      status->config_error);
}

/* `now` is replaced whole. What was compiled before is still needed: returned, a reference. */
static struct gtm_compiled *replace(struct gtm__job *job)
{
    struct gtm_in_force *now = job->reload->now;
    struct gtm_compiled *before = now->compiled;
    gtm_intent_unref(now->intent);
    now->intent = gtm_intent_ref(job->intent);
    now->compiled = gtm_compiled_ref(job->compiled);
    if (job->settings) {
        gtm_settings_unref(now->settings);
        now->settings = gtm_settings_ref(job->settings);
    }
    gtm_geo_unref(now->geo);
    now->geo = gtm_geo_ref(job->geo);
    if (job->config || job->first)
        now->intent_loaded_ms = gtm_wall_ms(job->reload->opts.clock);
    if (job->node) {
        gtm_log_set_level((enum gtm_log_level)job->node->log_level);
        gtm_trial_follow(job->node);
        gtm_proxy_set(&job->node->proxy);
        gtm_node_free(now->node);
        now->node = job->node;
        job->node = NULL;
    }
    gtm_invariant(now->settings && gtm_compiled_intent(now->compiled) == now->intent,
                  "what is in force together belongs together");
    return before;
}

/* Puts what the job made in force: all of it or nothing. */
int gtm__job_install(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    const struct gtm_reload_opts *opts = &reload->opts;
    const struct gtm_reload_parts *parts = &reload->parts;
    struct gtm_error err = {0};
    struct gtm_state_next *next = gtm_state_fill(parts->state, job->outline);
    job->outline = NULL;
    gtm_publisher_settings(parts->publisher, job->settings);
    if (next)
        gtm__job_offer(job);
    int rc = next ? gtm_publisher_install(parts->publisher, job->compiled,
                                          gtm_state_next_states(next), &err)
                  : gtm_error_nomem(&err);
    if (rc) {
        gtm_publisher_settings(parts->publisher, NULL);
        gtm_state_next_free(next);
        gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->intent->path, 0, 0, "%s", err.text);
        return rc;
    }
    if (job->signing)
        gtm_signing_in_force(job->signing);
    const struct gtm_intent *was = reload->now->intent;
    bool other = !was || strcmp(was->sha256, job->intent->sha256) != 0;
    bool node_read = job->node != NULL;
    gtm_state_commit(parts->state, next);
    struct gtm_compiled *before = replace(job);
    opts->calls->use(opts->ctx, job->beside, node_read);
    gtm__zones_follow(reload, before ? gtm_compiled_under(before) : NULL);
    gtm__faults_tell(reload);
    reload->faults_seen = job->faults_print;
    gtm_compiled_unref(before);
    opts->calls->installed(opts->ctx, GTM_RELOAD_NEWS_ALL);
    if (job->config)
        gtm__reload_event(reload, GTM_EVENT_CONFIG_RELOADED, GTM_LOG_INFO, "config",
                          other ? "the configuration changed" : "the configuration is the same");
    return 0;
}
