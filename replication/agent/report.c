/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a member's report to etcd: an urgent one at once, and otherwise every REPL_REPORT_MS,
 * whatever the worker does. One commit runs at a time, and each expects the revision of the one
 * before. So a commit that was given up for lost cannot land after a later one, or over another
 * agent's report.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "replication/core/documents/documents.h"

#include <stdio.h>
#include <string.h>

#define RETRY_MS          100u
#define MOMENT_MS         200u
#define HOLD_MS           250u /* for a stop, a seal or a promotion, and its inspection */
#define HUNG_MS           2000u
#define ERRORS_PER_MINUTE 30u

void agent__log_error(struct agent__member *m, const char *error)
{
    uint64_t suppressed;
    if (strcmp(m->logged_error, error) == 0 ||
        !gtm_log_allow(&m->log_limit, agent__now_ms(m), ERRORS_PER_MINUTE, &suppressed))
        return;
    if (error[0])
        agent__log(m, GTM_LOG_WARN, "it has an error", gtm_kv_str("why", error));
    else
        agent__log(m, GTM_LOG_INFO, "the error is gone", gtm_kv_str("was", m->logged_error));
    agent__fmt(m->logged_error, "%s", error);
}

static void mark_unknown(const struct agent__member *m, struct repl_report *report)
{
    report->epoch = m->runtime.saved.epoch;
    report->state = m->runtime.saved.state;
    report->sync_version = m->runtime.saved.sync_version;
    report->sealed = report->replays = report->fenced = report->armed = report->stays = false;
    report->down_ms = 0;
    report->outlook.trial = m->trial;
    report->db = (struct repl_database){.upstream = REPL_NOBODY,
                                        .system_id = report->db.system_id,
                                        .writer = report->db.writer,
                                        .torn = report->db.torn,
                                        .has_keeper = report->db.has_keeper,
                                        .delayed = report->db.delayed};
}

/* Builds the report to send now. What the last inspection found does not stay true while the worker
 * is busy. Returns false if there is nothing to report yet. */
static bool compose_report(const struct agent__member *m, const struct repl_view *view,
                           struct repl_report *ret)
{
    enum repl_action_kind kind = m->busy ? m->job.action.kind : REPL_DO_NOTHING;
    uint64_t busy_ms = m->busy ? view->now_ms - m->began_ms : 0;
    *ret = m->reporter.latest;
    uint64_t age_ms = view->boot_ms - m->dated_boot_ms;
    if (view->now_ms - m->inspected_ms >= HUNG_MS)
        ret->db.streaming = false;
    repl_clocks_report(&m->runtime.clocks, view, ret);
    if ((kind == REPL_DO_NOTHING || ret->stalled_ms) &&
        busy_ms >= HUNG_MS + (uint64_t)2 * m->job.call.extra_wait_ms) {
        mark_unknown(m, ret);
        /* The worker was paused with the agent, and a move gives up a target with an error. */
        if (view->now_ms - m->reporter.resumed_ms >= HUNG_MS)
            agent__fmt(ret->trouble,
                       "the agent's check of the database does not return: see whether "
                       "its server or its disk hangs");
    } else if ((kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD) && !m->job.action.log.intact) {
        mark_unknown(m, ret);
        ret->sound = false;
    }
    if (kind != REPL_DO_NOTHING && (busy_ms >= MOMENT_MS || ret->db.role == REPL_UNKNOWN)) {
        ret->doing = kind == REPL_DO_RESTART ? REPL_DO_STOP : kind; /* it begins with one */
        ret->percent = atomic_load(&m->job.percent);
    }
    ret->level = GTM_LEVEL;
    snprintf(ret->node, sizeof(ret->node), "%s", m->agent->opts.node->name);
    memcpy(ret->host, m->agent->host, sizeof(ret->host));
    ret->at_ms = view->wall_ms;
    ret->age_ms = age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX;
    ret->commit_ms = m->reporter.commit_ms;
    agent__copier_report(m, ret);
    ret->risks = m->risks;
    ret->latency = agent__latency(m);
    ret->guarded = repl_lease_guarded(&m->runtime.lease);
    if (m->runtime.lease.wanted != REPL_KEEP && repl_traits(view->spec)->guardable &&
        m->config->holds != GTM_HOLDS_LOG)
        memcpy(ret->guard_trouble, m->guard.error, sizeof(ret->guard_trouble));
    return m->reporter.has_latest || busy_ms >= HUNG_MS;
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__member *m = arg;
    struct agent__reporter *r = &m->reporter;
    if (!m->agent->table)
        return;
    if (result->code != GTM_OK && !r->failing)
        agent__log(m, GTM_LOG_WARN,
                   result->code == GTM_EDENIED
                       ? "cannot report: give its user in etcd the prefixes that gtmd(8) lists"
                       : "cannot report; trying again",
                   gtm_kv_str("why", result->err->text));
    else if (result->code == GTM_OK && r->failing)
        agent__log(m, GTM_LOG_INFO, "it reports again", gtm_kv_int("revision", result->revision));
    r->failing = result->code != GTM_OK;
    if (!r->failing)
        r->commit_ms = repl_usual_ms(r->commit_ms, agent__now_ms(m) - r->sent_ms);
    agent__latency_reported(m, agent__now_ms(m) - r->sent_ms);
    r->retry_ms = r->failing ? gtm_jitter_ms(RETRY_MS, gtm_chance()) : 0;
    r->in_flight = false;
    r->written_ms = agent__now_ms(m);
    gtm_timer_soon(r->timer, 0);
}

static void send_report(struct agent__member *m, uint64_t boot_ms, struct repl_report *report)
{
    struct agent__reporter *r = &m->reporter;
    struct gtm_error err = {0};
    char key[REPL_KEY_BYTES];
    repl_key(m->config->group, "member", m->config->member, key);
    repl_lease_stamp(&m->runtime.lease, boot_ms, report);
    char *text = repl_report_print(&r->spec, report);
    const struct gtm_doc_write write = {.key = key, .text = text, .expect = GTM_DOC_SEEN};
    r->sent = *report;
    r->sent_ms = agent__now_ms(m);
    r->in_flight = true;
    r->amended = false;
    int rc = gtm_doc_commit(m->agent->store, &write, on_written, m);
    gtm_free(text);
    if (rc != GTM_OK) {
        gtm_error_set(&err, rc, "%s", gtm_err_text(rc));
        on_written(m, &(struct gtm_store_result){.code = rc, .err = &err});
    }
}

/* When etcd's leader is lost with the primary, a standby's report waits for the election. It would
 * then say that the primary still sends, and the failover would wait for a second commit. */
static void amend_report(struct agent__member *m, const struct repl_view *view,
                         struct repl_report *report)
{
    struct agent__reporter *r = &m->reporter;
    char key[REPL_KEY_BYTES];
    if (r->amended || view->now_ms - r->sent_ms < MOMENT_MS + (uint64_t)r->commit_ms ||
        report->db.role != REPL_STANDBY || r->sent.db.streaming == report->db.streaming)
        return;
    repl_key(m->config->group, "member", m->config->member, key);
    repl_lease_stamp(&m->runtime.lease, view->boot_ms, report);
    char *text = repl_report_print(&r->spec, report);
    r->amended = true;
    r->sent = *report;
    if (text)
        gtm_store_etcd_amend(m->agent->store, key, text); /* next_report_ms sees whether it did */
    gtm_free(text);
}

/* When the next report is due if it is not urgent. */
static uint64_t next_report_ms(const struct agent__reporter *r, const struct repl_report *stored)
{
    if (r->failing)
        return r->sent_ms + r->retry_ms;
    if (!r->amended)
        return r->sent_ms + REPL_REPORT_MS;
    /* The report of a seal must not queue behind one that says nothing new. */
    return stored && stored->sent_ms == r->sent.sent_ms ? r->written_ms + REPL_REPORT_MS / 2 : 0;
}

static void on_timer(void *arg)
{
    struct agent__member *m = arg;
    struct agent__reporter *r = &m->reporter;
    struct repl_group group;
    struct repl_report report;
    uint64_t now_ms = agent__now_ms(m);
    if (r->ticked_ms && now_ms - r->ticked_ms >= HUNG_MS / 2)
        r->resumed_ms = now_ms;
    r->ticked_ms = now_ms;
    gtm_timer_start(r->timer, MOMENT_MS);
    int me = agent__admit(m, &group, NULL);
    if (me >= 0 && !group.trial)
        agent__watch_hang(m, &group.view, me);
    if (me < 0 || !compose_report(m, &group.view, &report))
        return;
    repl_report_keep_past(&m->runtime, &group.view, me, &report);
    if (!report.access.known && group.view.reports[me] && !group.trial)
        report.access = group.view.reports[me]->access;
    agent__log_error(m, report.trouble);
    if (!group.trial)
        repl_lease_renew(&m->runtime, &group.view, me);
    if (r->in_flight) {
        amend_report(m, &group.view, &report);
        return;
    }
    uint64_t due_ms = next_report_ms(r, group.view.reports[me]);
    if (!repl_report_is_premature(&group.view, me, &report))
        r->held_ms = 0;
    else if (!r->held_ms)
        r->held_ms = group.view.now_ms;
    if (r->held_ms && group.view.now_ms - r->held_ms < HOLD_MS)
        gtm_timer_soon(r->timer, r->held_ms + HOLD_MS - group.view.now_ms);
    else if (group.view.now_ms >= due_ms ||
             (!r->failing && repl_report_is_urgent(&group.view, me, &r->sent, &report)))
        send_report(m, group.view.boot_ms, &report);
    else
        gtm_timer_soon(r->timer, due_ms - group.view.now_ms);
}

void agent__report(struct agent__member *m, const struct repl_spec *spec,
                   const struct repl_report *report)
{
    struct agent__reporter *r = &m->reporter;
    char position[REPL_POSITION_BYTES];
    if (report->db.role != r->latest.db.role || report->sealed != r->latest.sealed)
        agent__log(m, GTM_LOG_INFO, "the database",
                   gtm_kv_str("is", repl_role_names[report->db.role]),
                   gtm_kv_bool("sealed", report->sealed),
                   gtm_kv_str("at", repl_position_label(spec, report->db.position, position)));
    r->spec = *spec;
    r->latest = *report;
    r->has_latest = true;
    gtm_timer_soon(r->timer, 0);
}

void agent__report_error(struct agent__member *m, const struct repl_spec *spec, const char *error)
{
    struct repl_report report = {0};
    mark_unknown(m, &report);
    agent__fmt(report.trouble, "%s", error);
    agent__report(m, spec, &report);
}

static int find_member(struct repl_agent *agent, const struct repl_serve_query *query,
                       struct agent__member **ret, char out[REPL_TEXT_BYTES])
{
    size_t count = 0;
    for (size_t i = 0; i < agent->members_count; i++) {
        const struct gtm_node_member *config = agent->members[i].config;
        if ((!query->group || strcmp(query->group, config->group) == 0) &&
            (!query->member || strcmp(query->member, config->member) == 0) && !count++)
            *ret = &agent->members[i];
    }
    agent__fmt(out, "%zu members of this host are meant: name one by group= and member=", count);
    return count == 1 ? GTM_OK : count ? GTM_EINVAL : GTM_ENOTFOUND;
}

int repl_agent_serves(struct repl_agent *agent, const struct repl_serve_query *query,
                      char out[REPL_TEXT_BYTES])
{
    struct agent__member *m = NULL;
    struct repl_group group;
    struct repl_report report;
    int rc = find_member(agent, query, &m, out);
    if (rc != GTM_OK)
        return rc;
    int me = agent__admit(m, &group, out);
    if (me < 0 || !compose_report(m, &group.view, &report)) {
        /* Its reasons name files of this host, and anybody may ask here. */
        agent__fmt(out, "its agent does not know what it is: see that one's log");
        return GTM_ESTATE;
    }
    return (query->writes ? repl_serves_writes(&group.view, me, &report, out)
                          : repl_serves_reads(&group.view, me, &report, query->lag, out))
               ? GTM_OK
               : GTM_ESTATE;
}

bool agent__reporter_start(struct agent__member *m)
{
    m->reporter.timer = agent__timer_start(m->agent, on_timer, m, MOMENT_MS);
    return m->reporter.timer != NULL;
}
