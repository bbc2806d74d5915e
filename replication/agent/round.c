/* SPDX-License-Identifier: Apache-2.0
 *
 * The round of one member (replication/core/member/member.h):
 *
 *     start_inspection ► (worker) ► on_inspected ─┬► pause ► start_inspection
 *                                                 └► (worker) ► on_acted ► start_inspection
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "replication/core/checks/age.h"
#include "replication/core/documents/documents.h"
#include "replication/core/member/keeper.h"
#include "replication/core/member/log_voter.h"
#include "replication/core/member/maintenance.h"
#include "replication/core/undo/undo.h"
#include "replication/driver/lost_files.h"
#include "replication/driver/trust.h"

#include <stdio.h>
#include <string.h>

/* --- the worker's thread --- */

static int save_state(const char *path, const struct repl_saved_state *saved, struct gtm_error *err)
{
    char *text = repl_saved_state_print(saved);
    int rc = text ? gtm_fs_write_atomic(path, text, strlen(text), 0600, err) : gtm_error_nomem(err);
    gtm_free(text);
    if (rc != GTM_OK)
        gtm_error_wrap(err, "free disk space in the agent's data_dir, or let it write there");
    return rc;
}

static void run_job(void *arg)
{
    struct agent__member *m = arg;
    struct agent__job *job = &m->job;
    job->err = (struct gtm_error){0};
    for (int other = 0; other < job->spec.members_count; other++)
        if (job->has_trust & repl_bit(other))
            repl_trust_store(m->state_path, job->spec.members[other].name, job->trust[other]);
    if (job->is_sample) {
        agent__clients_work(m);
    } else if (job->action.kind == REPL_DO_NOTHING) {
        job->db = (struct repl_database){.upstream = REPL_NOBODY};
        memset(&job->findings, 0, sizeof(job->findings));
        m->driver->ops->inspect(m->driver, &job->call, &job->db, &job->findings);
        repl_lost_find(m->state_path, job->call.dismissed_ms, &job->findings.lost_rows);
        agent__check_program(m);
    } else if (job->action.kind == REPL_DO_SAVE_STATE) {
        job->code = save_state(m->saved_path, &job->action.saved, &job->err);
    } else {
        job->code = m->driver->ops->act(m->driver, &job->call, &job->action, &job->err);
    }
}

/* --- the loop's thread --- */

static bool is_foreign(const struct repl_own *own, const struct repl_database *db)
{
    return own->system_id && db->system_id && db->system_id != own->system_id;
}

static struct repl_position position_of(const struct repl_own *own,
                                        const struct repl_report *report)
{
    if (!report || is_foreign(own, &report->db) || report->db.torn ||
        report->db.role == REPL_EMPTY || report->doing == REPL_DO_REBUILD ||
        report->doing == REPL_DO_REWIND)
        return (struct repl_position){0};
    if (report->db.delay.redo_lsn) /* the others need their WAL from there on for an undo */
        return (struct repl_position){report->db.position.timeline, report->db.delay.redo_lsn};
    return report->db.position.timeline ? report->db.position : report->reached;
}

/* By its last report, however old: the comparison matters most when the primary is lost. */
static const char *copy_profile(const struct repl_view *view, int me, char out[REPL_PROFILE_BYTES])
{
    int primary = view->own->member;
    for (int m = 0; !view->own->epoch && m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->db.role == REPL_PRIMARY)
            primary = m;
    if (primary < 0 || primary == me || !view->reports[primary])
        return NULL;
    return memcpy(out, view->reports[primary]->flaws.profile, REPL_PROFILE_BYTES);
}

static const struct repl_defects *copy_defects(const struct repl_report *report,
                                               struct repl_defects *out)
{
    return report ? memcpy(out, &report->flaws, sizeof(*out)) : NULL;
}

/* The core has checked its decision (invariants.c). These check that it reaches the driver in the
 * situation for which it was made. */
static void assert_job(const struct agent__member *m)
{
    const struct repl_call *call = &m->job.call;
    const struct repl_action *action = &m->job.action;
    bool discards = action->kind == REPL_DO_REWIND || action->kind == REPL_DO_REBUILD;
    gtm_invariant(!m->busy, "rounds do not overlap");
    gtm_invariant(!call->dry_run || action->kind == REPL_DO_NOTHING,
                  "a dry run changes no database");
    gtm_invariant(!discards || (!call->leads && action->member != call->me),
                  "the primary's data is never discarded");
    gtm_invariant(action->kind != REPL_DO_PROMOTE || m->runtime.saved.promoting,
                  "a promotion is on disk before it begins");
}

static void describe_standbys(const struct repl_view *view, struct repl_call *call)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *fresh = repl_fresh_report(view, m);
        call->server_ids[m] = view->reports[m] ? view->reports[m]->access.server_id : 0;
        if (fresh &&
            (fresh->db.role == REPL_STANDBY
                 ? !repl_may_have_received_more(fresh) && fresh->db.upstream != REPL_FOREIGN
                 : fresh->db.role == REPL_EMPTY || fresh->db.torn))
            call->detached |= repl_bit(m);
        if (repl_is_complete(view, m))
            call->complete |= repl_bit(m);
        if (fresh && strcmp(fresh->trouble, REPL_NO_CONNECTION) == 0)
            call->refused |= repl_bit(m);
        if (fresh && fresh->sound && fresh->db.role == REPL_STANDBY && !fresh->db.delayed &&
            !fresh->db.wal_gone && !repl_needs_copy(view, m, &fresh->db) &&
            !view->spec->members[m].async)
            call->eligible |= repl_bit(m) & ~view->own->rebuilding & ~view->own->resting;
    }
    if (call->positions[call->me].timeline) /* its own report counts however old it is */
        call->received[call->me] = view->reports[call->me]->db.received;
    call->awaited = call->changing ||
                    (primary && !primary->armed && (call->quorum.voters & repl_bit(call->me)));
    call->loss_planned = repl_loss_was_planned(view, call->me);
    if (view->own->dismissal.members & repl_bit(call->me))
        call->dismissed_ms = view->own->dismissal.kept_ms;
    call->maintenance = view->own->resting & repl_bit(call->me);
    call->errant_accepted = view->own->twins_before == view->own->timeline;
}

static void copy_trust(const struct repl_view *view, struct agent__job *job)
{
    job->has_trust = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->access.known) {
            job->has_trust |= repl_bit(m);
            snprintf(job->trust[m], REPL_TRUST_BYTES, "%s", view->reports[m]->access.trust);
        }
}

/* Redis flushes in the thread that answers, so on a slow disk it would never be seen as the
 * primary, and could not be switched over. */
static unsigned extra_wait_ms(const struct agent__member *m, const struct repl_spec *spec)
{
    uint32_t ms = repl_traits(spec)->in_memory ? agent__latency(m).flush.median_ms : 0;
    return ms < repl_slow_ms(spec) ? 0 : 3 * (ms < REPL_FRESH_MS ? ms : REPL_FRESH_MS);
}

static bool reports_unconfirmed(const struct agent__member *m, const struct repl_report *stored)
{
    return stored && repl_defects_skip_waits(&stored->flaws) &&
           repl_defects_skip_waits(&m->reporter.sent.flaws) &&
           repl_defects_skip_waits(&m->reporter.latest.flaws);
}

static void describe_positions(const struct repl_view *view, struct repl_call *call)
{
    for (int other = 0; other < call->spec->members_count; other++) {
        const struct repl_report *fresh = repl_fresh_report(view, other);
        call->positions[other] = position_of(view->own, view->reports[other]);
        if (fresh && call->positions[other].timeline)
            call->received[other] = fresh->db.received;
        if (fresh && fresh->db.role == REPL_STANDBY && fresh->db.upstream == call->me &&
            fresh->db.streaming)
            call->streaming |= repl_bit(other);
    }
}

static void start_job(struct agent__member *m, const struct repl_group *group, int me,
                      const struct repl_action *action)
{
    struct agent__job *job = &m->job;
    const struct repl_own *own = group->view.own;
    const struct repl_saved_state *saved = &m->runtime.saved;
    if ((!m->released || group->trial) && !repl_kind_traits[m->kind].managed)
        agent__update_password(m);
    memcpy(job->password, m->password.text, sizeof(job->password));
    job->spec = *group->view.spec;
    job->action = *action;
    job->call = (struct repl_call){.spec = &job->spec,
                                   .me = me,
                                   .system_id = own->system_id,
                                   .password = job->password[0] ? job->password : NULL,
                                   .leads = own->member == me && own->state >= REPL_PROMOTING &&
                                            saved->epoch == own->epoch &&
                                            saved->led == own->timeline && !saved->tainted,
                                   .cancel = &job->cancel,
                                   .percent = &job->percent};
    job->call.dry_run = group->trial;
    job->call.extra_wait_ms = extra_wait_ms(m, &job->spec);
    job->call.primary_profile = copy_profile(&group->view, me, job->primary_profile);
    job->call.reported = copy_defects(group->view.reports[me], &job->reported);
    repl_summarise_peers(&group->view, me, m->trial, &job->peers);
    job->call.peers = &job->peers;
    job->call.history_timeline = saved->tainted ? 0 : own->history_timeline;
    job->call.history = own->history;
    job->call.moving = own->state != REPL_ACTIVE || (own->operation[0] && !own->asks);
    job->call.changing = own->epoch && own->state != REPL_ACTIVE;
    memcpy(job->call.operation, own->operation, sizeof(own->operation));
    repl_slot_sync_of(&group->view, &job->call.slot_sync);
    job->call.keeper_peers = repl_keeper_peers(&group->view, me, &m->reporter.latest.db);
    job->call.keeper_targets = repl_keeper_targets(&group->view, me, &m->reporter.latest.db);
    job->call.log_needed_lsn = job->spec.members[me].log ? repl_log_needed_lsn(&group->view) : 0;
    job->call.reports_unconfirmed = reports_unconfirmed(m, group->view.reports[me]);
    for (size_t i = 0; i < group->view.poolers_count; i++)
        job->call.proxied |= group->view.poolers[i].pooling[0] != '\0';
    job->call.former_primary = agent__clients_demoted(m, &group->view, me);
    job->call.timeline = own->timeline;
    job->call.floor = own->floor;
    if (group->view.sync) /* a member that has left has none */
        job->call.quorum = group->view.sync->database;
    job->call.primary = own->epoch && own->state != REPL_SEALING ? own->member : REPL_NOBODY;
    describe_positions(&group->view, &job->call);
    describe_standbys(&group->view, &job->call);
    copy_trust(&group->view, job);
    assert_job(m);
    atomic_store(&job->cancel, false);
    atomic_store(&job->percent, 0);
    m->spec_revision = group->spec_revision;
    m->began_ms = group->view.now_ms;
    m->began_boot_ms = group->view.boot_ms;
    m->busy = true;
    gtm_timer_stop(m->timer);
    agent__worker_run(m->worker);
}

/* A database that has left gtm's care must neither be killed for that, nor come up read-only. */
static void release_member(struct agent__member *m)
{
    struct repl_spec spec = {.members_count = 1};
    if (m->released || !m->gone_ms || agent__now_ms(m) - m->gone_ms < AGENT__RETRY_MS ||
        !agent__prepare(m, NULL) || !m->runtime.saved.epoch)
        return;
    spec.driver = m->kind;
    snprintf(spec.name, sizeof(spec.name), "%s", m->config->group);
    snprintf(spec.members[0].name, sizeof(spec.members[0].name), "%s", m->config->member);
    const struct repl_group group = {
        .view = {.spec = &spec, .own = &repl_own_none, .now_ms = agent__now_ms(m)}};
    m->released = true;
    m->runtime.lease = (struct repl_lease){.run = m->runtime.lease.run + 1};
    start_job(m, &group, 0, &(struct repl_action){.kind = REPL_DO_RELEASE});
}

/* Each dry run gets a new driver, so that it examines everything again and leaves no session
 * behind. */
static void follow_trial(struct agent__member *m, int64_t trial)
{
    if (m->driver && trial != m->trial) {
        m->driver->ops->close(m->driver);
        m->driver = NULL;
        m->password.tried_ms = 0;
    }
    m->trial = trial;
}

static bool has_its_driver(const struct agent__member *m, const struct repl_spec *spec, int me,
                           char why[REPL_TEXT_BYTES])
{
    if (spec->members[me].log != (m->config->holds == GTM_HOLDS_LOG)) {
        agent__fmt(why,
                   "its agent does nothing, because only %s has `holds: log` for it: make the "
                   "cluster configuration and %s agree",
                   spec->members[me].log ? "the cluster configuration" : "the agent's file",
                   m->agent->opts.node->path);
        return false;
    }
    agent__fmt(why, "its agent does nothing: give the member `driver: %s` in %s, and restart it",
               repl_kind_names[spec->driver], m->agent->opts.node->path);
    return m->kind == spec->driver;
}

static void start_inspection(void *arg)
{
    struct agent__member *m = arg;
    struct repl_group group;
    char why[REPL_TEXT_BYTES];
    int me = agent__admit(m, &group, why);
    /* Its predecessor may have crashed, and an absent etcd must stop no healthy database. */
    if (me < 0 && m->awaits_store && !m->busy && !gtm_store_etcd_linked_ms(m->agent->store) &&
        agent__prepare(m, NULL) && m->driver->leave_alone)
        m->driver->leave_alone(m->driver);
    m->awaits_store = me < 0;
    gtm_timer_start(m->timer, AGENT__RETRY_MS);
    follow_trial(m, me >= 0 && group.trial ? group.spec_revision : 0);
    if (me < 0 || group.trial)
        release_member(m);
    if (me < 0) {
        m->reporter.has_latest = false;
        agent__log_error(m, why);
    } else if (m->busy) {
        return;
    } else if (!has_its_driver(m, group.view.spec, me, why) || !agent__prepare(m, why)) {
        agent__report_error(m, group.view.spec, why);
    } else {
        start_job(m, &group, me, &(struct repl_action){.kind = REPL_DO_NOTHING});
    }
}

static void add_findings(const struct agent__member *m, struct repl_report *report)
{
    const struct repl_findings *found = &m->job.findings;
    if (m->password.error[0]) /* the cause of much else */
        memcpy(report->trouble, m->password.error, sizeof(report->trouble));
    else if (!report->trouble[0])
        memcpy(report->trouble, found->error, sizeof(report->trouble));
    memcpy(report->advice, found->advice, sizeof(report->advice));
    report->tail = found->tail;
    report->lost_rows = found->lost_rows;
    report->flaws = found->defects;
    report->access = found->access;
}

/* Reports the result of a dry run. The core is not called: nothing is decided, and no lease
 * begins. */
static void answer_trial(struct agent__member *m, const struct repl_view *view)
{
    const struct repl_saved_state *saved = &m->runtime.saved;
    const struct repl_database *db = &m->job.db;
    struct repl_report report = {.epoch = saved->epoch,
                                 .state = saved->state,
                                 .sync_version = saved->sync_version,
                                 .store_epoch = saved->promoting ? 0 : view->store_epoch,
                                 .sound = !db->torn && db->role != REPL_EMPTY && !saved->tainted,
                                 .db = *db,
                                 .outlook = m->job.findings.outlook};
    /* Else the password may yet be another key's. */
    if (m->password.text[0] || m->password.error[0] || repl_kind_traits[m->kind].managed)
        report.outlook.trial = m->trial;
    add_findings(m, &report);
    agent__report(m, view->spec, &report);
    gtm_timer_start(m->timer, REPL_REPORT_MS / 2);
}

/* It is not cancelled, since that would cost the driver its connection. */
static void start_sample(struct agent__member *m, uint32_t pause_ms)
{
    m->busy = m->job.is_sample = true;
    m->job.call.cancel = NULL;
    m->began_ms = m->inspected_ms;
    m->due_ms = m->inspected_ms + pause_ms;
    gtm_timer_stop(m->timer);
    agent__worker_run(m->worker);
}

static void on_sampled(struct agent__member *m)
{
    uint64_t now_ms = agent__now_ms(m);
    m->job.is_sample = false;
    agent__clients_sampled(m);
    gtm_timer_start(m->timer, m->due_ms > now_ms ? m->due_ms - now_ms : 0);
    agent__round_changed(m);
}

static void on_inspected(struct agent__member *m)
{
    struct repl_group group;
    struct repl_action action;
    struct repl_report report = {0};
    const struct repl_view *view = &group.view;
    int me = agent__admit(m, &group, NULL);
    if (me < 0 || group.spec_revision != m->spec_revision) { /* its indexes mean others */
        start_inspection(m);
        return;
    }
    agent__note_operation(m->agent, m->config->group, view->own, m->operation);
    m->inspected_ms = view->now_ms;
    m->dated_boot_ms = repl_inspection_time_ms(&m->job.db, m->began_boot_ms, view->boot_ms);
    m->hang.server = m->job.findings.server;
    agent__latency_inspected(m);
    if (m->job.findings.tls.known)
        m->tls = m->job.findings.tls;
    m->own_revision = group.own_revision;
    m->sync_revision = group.sync_revision;
    if (group.trial) {
        answer_trial(m, view);
        return;
    }
    m->awaits_store = !agent__is_own_report(m->agent, view->reports[me]);
    repl_member_next(&m->runtime, view, me, &m->job.db, &action, &report);
    gtm_timer_start(m->timer, repl_member_pause_ms(view, me, &report));
    gtm_timer_soon(m->guard.timer, 0);
    add_findings(m, &report);
    if (repl_search_lasts(view))
        report.found = m->job.findings.found;
    agent__report(m, view->spec, &report);
    if (action.kind == REPL_DO_NOTHING && !m->awaits_store && agent__clients_due(m, view, me))
        start_sample(m, repl_member_pause_ms(view, me, &report));
    if (action.kind == REPL_DO_NOTHING || m->awaits_store)
        return;
    agent__log(m, GTM_LOG_INFO, "begins", gtm_kv_str("action", repl_action_names[action.kind]),
               gtm_kv_int("epoch", view->own->epoch),
               gtm_kv_str("state", repl_state_names[view->own->state]),
               gtm_kv_str("primary", repl_member_name(view->spec, view->own->member)));
    start_job(m, &group, me, &action);
}

/* Also after a failure it inspects at once: something may have changed, and the core paces
 * tries. */
static void on_acted(struct agent__member *m)
{
    const struct agent__job *job = &m->job;
    const char *name = repl_action_names[job->action.kind];
    uint64_t now_ms = agent__now_ms(m);
    char failure[GTM_ERROR_FILE_BYTES + GTM_ERROR_TEXT_BYTES];
    gtm_error_format(&job->err, failure, sizeof(failure));
    if (job->code != GTM_OK)
        agent__log(m, GTM_LOG_WARN, "failed", gtm_kv_str("action", name),
                   gtm_kv_int("ms", now_ms - m->began_ms), gtm_kv_str("why", failure));
    else
        agent__log(m, GTM_LOG_INFO, "done", gtm_kv_str("action", name),
                   gtm_kv_int("ms", now_ms - m->began_ms));
    repl_member_note_result(&m->runtime, &job->action, job->code != GTM_OK ? failure : NULL,
                            now_ms);
    if (job->action.kind == REPL_DO_REWIND || job->action.kind == REPL_DO_REBUILD)
        m->reporter.has_latest = false; /* it is of other data */
    start_inspection(m);
}

static void on_done(void *arg)
{
    struct agent__member *m = arg;
    m->busy = false;
    if (m->job.is_sample)
        on_sampled(m);
    else if (m->job.action.kind == REPL_DO_NOTHING)
        on_inspected(m);
    else
        on_acted(m);
}

void agent__round_changed(struct agent__member *m)
{
    struct repl_group group;
    int me = agent__admit(m, &group, NULL);
    if (me >= 0 && !group.trial)
        repl_lease_renew(&m->runtime, &group.view, me);
    if (m->busy) {
        if (me < 0 ? !m->released
                   : repl_action_is_obsolete(&m->runtime, &group.view, &m->job.action))
            atomic_store(&m->job.cancel, true);
        return;
    }
    if (me < 0 || m->awaits_store || group.spec_revision != m->spec_revision ||
        group.own_revision != m->own_revision || group.sync_revision != m->sync_revision ||
        group.view.own->state != REPL_ACTIVE)
        start_inspection(m);
}

bool agent__round_start(struct agent__member *m)
{
    m->timer = agent__timer_start(m->agent, start_inspection, m, 0);
    m->worker = agent__worker_new(m->agent->opts.loop, run_job, on_done, m);
    return m->timer && m->worker;
}
