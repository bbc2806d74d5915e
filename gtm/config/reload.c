/* SPDX-License-Identifier: Apache-2.0
 *
 * See reload.h. A job is filled on the control thread, worked on a helper thread that touches
 * nothing but the job (reload_job.c), and installed on the control thread.
 */
#include "gtm/config/reload.h"

#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"
#include "gtm/config/reload_int.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>

#define GEO_WATCH_MS  5000
#define GEO_SETTLE_MS 1000
#define WAITERS_MAX   256

static void tell_end(const struct gtm_reload *reload, const struct gtm_reload_end *end)
{
    reload->opts.calls->ended(reload->opts.ctx, end);
}

static void answer_first(struct gtm__waiter **list, const struct gtm_reload_result *result)
{
    struct gtm__waiter *waiter = *list;
    *list = waiter->next;
    if (waiter->done)
        waiter->done(waiter->arg, result);
    gtm_free(waiter->path);
    gtm_free(waiter);
}

static void answer_waiters(struct gtm__job *job, int code, bool changed)
{
    struct gtm_reload_result result = {.code = code,
                                       .changed = changed,
                                       .diags = &job->diags,
                                       .sha256 = job->intent ? job->intent->sha256 : "",
                                       .intent = job->intent,
                                       .compiled = job->compiled,
                                       .signing = job->canary ? job->signing : NULL,
                                       .diff = job->diff,
                                       .mass = job->mass,
                                       .trial = job->report};
    while (job->waiters)
        answer_first(&job->waiters, &result);
}

static void finish(struct gtm__job *job)
{
    struct gtm_reload *reload = job->reload;
    struct gtm_in_force *now = reload->now;
    gtm_invariant(reload->status.running, "a job of reloading ends once, and one runs at a time");
    reload->status.running = false;
    if (job->zones_count || job->overlays_only) {
        bool trim = !job->overlays_only; /* the next will need as much */
        (trim ? gtm__zones_done : gtm__overlays_done)(job);
        gtm__job_free(job);
        if (trim)
            malloc_trim(0);
        gtm__reload_next(reload);
        return;
    }
    if (job->node)
        gtm__job_check_node(job, now->node);
    (void)gtm__job_signed(job);
    bool geo_only = !job->config && !job->first && !job->again;
    bool changed =
        job->intent && now->intent && strcmp(now->intent->sha256, job->intent->sha256) != 0;
    int code = job->blocked ? GTM_EBLOCKED : job->diags.errors ? GTM_EPARSE : 0;
    if (!code && !job->compiled && !(geo_only && job->geo_failed))
        code = geo_only ? 0 : GTM_ENOMEM; /* every other failure leaves a finding */
    if (!code && job->compiled && job->intent && !job->dry)
        code = gtm__job_install(job);
    if (geo_only && code) { /* say a zone file that is wrong by now: as good as a wrong database */
        job->geo_failed = true;
        gtm_diags_first(&job->diags, &job->geo_error);
    }
    /* A database that came with a wrong intent is not in force: the watch will load it. */
    if (job->intent && !job->dry && !(code && job->geo_new && !job->geo_failed))
        gtm__job_note_geo(job);
    if (job->intent_fault)
        gtm_reload_intent_fault(reload, job->intent_fault);
    else if (!geo_only && !job->again && !job->dry && !(job->first && !reload->status.config_ok))
        gtm__job_note_config(job, code);
    if (job->first || (job->config && !job->dry))
        tell_end(reload, &(struct gtm_reload_end){.first = job->first,
                                                  .code = code,
                                                  .findings = code ? &job->diags : &job->faults});
    answer_waiters(job, code, changed);
    gtm__job_free(job);
    malloc_trim(0);
    reload->opts.calls->told(reload->opts.ctx);
    gtm__reload_next(reload);
}

static void done(void *arg)
{
    struct gtm__job *job = arg;
    job->reload->signs = NULL;
    if (gtm__job_lay_due(job)) {
        if (!gtm_loop_long(job->reload->opts.loop, gtm__job_lay, done, job))
            return;
        gtm__job_not_laid(job);
    }
    if (gtm__job_sign_due(job)) {
        if (!gtm_loop_long(job->reload->opts.loop, gtm__job_sign, done, job)) {
            job->reload->signs = job->signing ? job : NULL;
            return;
        }
        gtm_signing_free(job->signing); /* which is a finding */
        job->signing = NULL;
    }
    finish(job);
}

/* --- requests --- */

static void start(struct gtm_reload *reload, struct gtm__job *job)
{
    reload->status.running = true;
    struct gtm_loop *loop = reload->opts.loop;
    if (!(job->overlays_only ? gtm_loop_post(loop, done, job)
                             : gtm_loop_long(loop, gtm__job_work, done, job)))
        return;
    /* Cannot be: one job at a time. Said and undone all the same. */
    reload->status.running = false;
    gtm_log0(GTM_LOG_ERROR, "config", "too much work is waiting; nothing was reloaded");
    gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->node_path, 0, 0, "too much work is waiting");
    answer_waiters(job, GTM_ELIMIT, false);
    gtm__job_free(job);
}

static void fail_waiters(struct gtm_reload *reload, int code)
{
    struct gtm_diags none = {0};
    struct gtm_reload_result result = {.code = code, .diags = &none, .sha256 = ""};
    while (reload->waiting) {
        reload->waiting_count--;
        answer_first(&reload->waiting, &result);
    }
}

static bool same_path(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Moves the waiters of the kind of the first one into the job. */
static void take_waiters(struct gtm_reload *reload, struct gtm__job *job)
{
    bool again = reload->waiting->again;
    job->intent_path = reload->waiting->path;
    job->dry = reload->waiting->dry;
    job->canary = reload->waiting->canary;
    job->stored = reload->waiting->stored;
    job->allow = reload->waiting->allow;
    job->most = reload->waiting->most;
    struct gtm__waiter **at = &reload->waiting, **last = &job->waiters;
    while (*at) {
        struct gtm__waiter *waiter = *at;
        if (waiter->dry != job->dry || waiter->canary != job->canary || waiter->again != again ||
            waiter->allow != job->allow || waiter->most != job->most ||
            !same_path(waiter->path, job->intent_path)) {
            at = &waiter->next;
            continue;
        }
        *at = waiter->next;
        waiter->next = NULL;
        *last = waiter;
        last = &waiter->next;
        reload->waiting_count--;
    }
}

static enum gtm__job_kind kind_due(const struct gtm_reload *reload)
{
    if (reload->waiting)
        return reload->waiting->again ? GTM__JOB_AGAIN : GTM__JOB_CONFIG;
    if (reload->geo_due)
        return GTM__JOB_GEO;
    return reload->zones_due ? GTM__JOB_ZONES : GTM__JOB_OVERLAYS;
}

void gtm__reload_next(struct gtm_reload *reload)
{
    if (reload->status.running || !gtm_reload_serves(reload) ||
        (!reload->waiting && !reload->geo_due && !reload->zones_due && !reload->overlays_due))
        return;
    gtm_invariant(!reload->waiting == !reload->waiting_count, "those who wait are counted");
    enum gtm__job_kind kind = kind_due(reload);
    struct gtm__job *job = gtm__job_new(reload, kind);
    if (job && kind == GTM__JOB_ZONES && !gtm__zones_take(reload, job)) {
        gtm__job_free(job);
        job = NULL;
    }
    if (!job) {
        gtm_log0(GTM_LOG_ERROR, "config", "out of memory; nothing was reloaded");
        fail_waiters(reload, GTM_ENOMEM);
        return;
    }
    if (reload->waiting) {
        take_waiters(reload, job);
        /* An operator's change is whole or not at all; a cluster's revision has been checked. */
        job->strict = job->dry || (job->config && !job->intent_path);
        if (job->strict && !job->dry)
            gtm_kept_pardon(reload->now->kept);
        if (!job->dry && !job->again)
            reload->opts.calls->begins(reload->opts.ctx);
    }
    if (!job->dry && kind != GTM__JOB_ZONES)
        reload->geo_due = false;
    reload->overlays_due &= kind != GTM__JOB_OVERLAYS;
    start(reload, job);
}

static int wait_for(struct gtm_reload *reload, const struct gtm__waiter *what)
{
    if (reload->waiting_count >= WAITERS_MAX)
        return GTM_ELIMIT;
    struct gtm__waiter *waiter = gtm_calloc(1, sizeof(*waiter));
    if (!waiter)
        return GTM_ENOMEM;
    *waiter = *what;
    struct gtm__waiter **last = &reload->waiting;
    while (*last)
        last = &(*last)->next;
    *last = waiter;
    reload->waiting_count++;
    gtm__reload_next(reload);
    return 0;
}

int gtm_reload_request(struct gtm_reload *reload, bool dry, gtm_reload_done_fn fn, void *arg)
{
    return wait_for(reload, &(struct gtm__waiter){.dry = dry, .done = fn, .arg = arg});
}

int gtm_reload_order(struct gtm_reload *reload, const struct gtm_reload_order *order,
                     gtm_reload_done_fn fn, void *arg)
{
    return wait_for(
        reload,
        &(struct gtm__waiter){
            .dry = order->dry, .allow = order->allow, .most = order->most, .done = fn, .arg = arg});
}

static int wait_with(struct gtm_reload *reload, const char *path, struct gtm__waiter what)
{
    what.path = gtm_strdup(path);
    int rc = what.path ? wait_for(reload, &what) : GTM_ENOMEM;
    if (rc)
        gtm_free(what.path);
    return rc;
}

int gtm_reload_intent(struct gtm_reload *reload, const char *path, bool dry, gtm_reload_done_fn fn,
                      void *arg)
{
    return wait_with(reload, path, (struct gtm__waiter){.dry = dry, .done = fn, .arg = arg});
}

int gtm_reload_stored(struct gtm_reload *reload, const char *path, gtm_reload_done_fn fn, void *arg)
{
    return wait_with(reload, path,
                     (struct gtm__waiter){.dry = true, .stored = true, .done = fn, .arg = arg});
}

int gtm_reload_canary(struct gtm_reload *reload, const char *path, gtm_reload_done_fn fn, void *arg)
{
    return wait_with(reload, path,
                     (struct gtm__waiter){.dry = true, .canary = true, .done = fn, .arg = arg});
}

void gtm_reload_resume(struct gtm_reload *reload)
{
    gtm__reload_next(reload);
}

int gtm_reload_again(struct gtm_reload *reload, gtm_reload_done_fn fn, void *arg)
{
    return wait_for(reload, &(struct gtm__waiter){.again = true, .done = fn, .arg = arg});
}

bool gtm_reload_prepare(struct gtm_reload *reload, struct gtm_diags *ret_why)
{
    struct gtm__job *job = gtm__job_new(reload, GTM__JOB_FIRST);
    *ret_why = (struct gtm_diags){0};
    if (job) {
        job->strict = true; /* the process that runs has all that is right */
        gtm__job_work(job);
        if (gtm__job_lay_due(job))
            gtm__job_lay(job);
        while (gtm__job_sign_due(job))
            gtm__job_sign(job);
        job->laid = false; /* the store may have others */
    }
    if (!job || job->diags.errors || !job->compiled) {
        if (job) {
            *ret_why = job->diags;
            job->diags = (struct gtm_diags){0};
        }
        gtm__job_free(job);
        return false;
    }
    reload->prepared = job;
    return true;
}

/* Nothing could be begun. */
static void fail_first(struct gtm_reload *reload)
{
    const struct gtm_diags none = {0};
    tell_end(reload,
             &(struct gtm_reload_end){.first = true, .code = GTM_ENOMEM, .findings = &none});
}

void gtm_reload_first(struct gtm_reload *reload, const struct gtm_reload_parts *parts)
{
    struct gtm__job *job = reload->prepared;
    gtm_invariant(parts->state && parts->publisher && !reload->parts.state,
                  "the first configuration comes into force once, where there is all it needs");
    reload->parts = *parts;
    if (job) {
        reload->prepared = NULL;
        reload->status.running = true;
        if (gtm_loop_post(reload->opts.loop, done, job) == GTM_OK)
            return;
        reload->status.running = false;
        gtm__job_free(job);
        fail_first(reload);
        return;
    }
    job = gtm__job_new(reload, GTM__JOB_FIRST);
    if (!job) {
        gtm_log0(GTM_LOG_ERROR, "config", "out of memory");
        fail_first(reload);
        return;
    }
    start(reload, job);
}

/* --- the watch over databases --- */

/* A file is loaded when it looked the same twice, so that one being written is left alone. */
static void on_watch(void *arg)
{
    struct gtm_reload *reload = arg;
    struct gtm_node *node = reload->now->node;
    struct gtm_geo_print now = gtm_geo_fingerprint(node->geo_databases, node->geo_databases_count);
    if (!reload->status.running && now.hash != reload->seen.hash &&
        now.hash == reload->pending.hash) {
        reload->geo_due = true;
        gtm__reload_next(reload);
    }
    bool again = now.hash != reload->seen.hash && now.hash != reload->pending.hash;
    reload->pending = now;
    gtm__zones_look(reload);
    gtm__config_look(reload);
    if (gtm_reload_serves(reload) && gtm__faults_changed(reload))
        (void)!gtm_reload_again(reload, NULL, NULL); /* full of others: that will do it */
    gtm_timer_start(reload->watch, again ? GEO_SETTLE_MS : GEO_WATCH_MS);
}

static void on_zones_soon(void *arg)
{
    gtm__reload_next(arg);
}

struct gtm_reload *gtm_reload_new(const struct gtm_reload_opts *opts)
{
    struct gtm_reload *reload = gtm_calloc(1, sizeof(*reload));
    if (!reload)
        return NULL;
    reload->opts = *opts;
    reload->now = opts->now;
    gtm_trial_follow(opts->now->node);
    reload->status.config_ok = reload->status.geo_ok = true;
    reload->watch = gtm_timer_new(opts->loop, on_watch, reload);
    reload->zones_soon = gtm_timer_new(opts->loop, on_zones_soon, reload);
    if (!reload->watch || !reload->zones_soon) {
        gtm_reload_free(reload);
        return NULL;
    }
    gtm_timer_start(reload->watch, GEO_WATCH_MS);
    return reload;
}

void gtm_reload_intent_fault(struct gtm_reload *reload, const char *why)
{
    struct gtm_reload_status *status = &reload->status;
    status->config_ok = false;
    status->config_fail_ms = gtm_wall_ms(reload->opts.clock);
    snprintf(status->config_error, sizeof(status->config_error), "%s", why);
    gtm_log(GTM_LOG_ERROR, "config",
            "the configuration is invalid; starting with the last known good one",
            gtm_kv_str("error", why));
}

void gtm_reload_intent_held(struct gtm_reload *reload, const char *why)
{
    gtm_reload_intent_fault(reload, why);
    reload->status.config_held = true;
}

void gtm_reload_free(struct gtm_reload *reload)
{
    if (!reload)
        return;
    fail_waiters(reload, GTM_ESTATE);
    gtm__job_free(reload->prepared);
    gtm__zones_free(reload);
    gtm_timer_free(reload->watch);
    gtm_timer_free(reload->zones_soon);
    gtm_free(reload);
}

bool gtm_reload_serves(const struct gtm_reload *reload)
{
    return reload->opts.calls->serves(reload->opts.ctx);
}

bool gtm_reload_running(const struct gtm_reload *reload)
{
    return reload->status.running;
}

const struct gtm_reload_status *gtm_reload_status(const struct gtm_reload *reload)
{
    return &reload->status;
}
