/* SPDX-License-Identifier: Apache-2.0
 *
 * A name server's part in a roll-out. When it is asked it says how it has fared; with a part it
 * goes on saying so; as a canary it answers from the revision for as long as
 * policy_rollout_answers says.
 */
#include "dns/server/server.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/rollout/rollout_int.h"
#include "gtm/coord/docs.h"
#include "gtm/traffic/signer/signer.h"

#include <stdio.h>
#include <string.h>

#define REPORTS       8u /* in a step, at least */
#define REPORT_MAX_MS 1000u
#define BEFORE_MIN_MS 1000u /* of answers from the revision in force, where there are users */
#define OFFER_MS      (POLICY_ROLLOUT_ASK_MS * 3 / 4) /* it waits no longer for them */

/* --- answers --- */

void rollout__go_back(struct gtm_rollouts *r)
{
    struct rollout__own *own = &r->own;
    rollout__load_drop(r);
    if (!own->preview)
        return;
    gtm_signer_untried(r->opts.signer);
    gtm_preview_free(own->preview);
    own->preview = NULL;
    own->serves_ms = 0;
    if (r->stopped)
        return;
    dns_server_publish(r->opts.dns, dns_view_ref(gtm_publisher_view(r->opts.publisher)));
    gtm_log0(GTM_LOG_INFO, "rollout", "this node answers from the revision in force");
}

static void refuse(struct gtm_rollouts *r, const char *what, const char *why)
{
    struct policy_rollout_report *report = &r->own.report;
    snprintf(report->refusal, sizeof(report->refusal), "%s: %.400s", what, why);
    report->own_fault = report->own_fault || gtm_cluster_fault(r->opts.cluster);
    gtm_log(GTM_LOG_ERROR, "rollout", "this node gives the revision up",
            gtm_kv_int("rev", r->record.rev), gtm_kv_str("reason", report->refusal));
    rollout__go_back(r);
    r->own.due_ms = 0;
    gtm_timer_soon(r->look, 0);
}

static struct gtm_preview_known known_now(const struct gtm_rollouts *r)
{
    const struct gtm_facts *facts = gtm_state_facts(r->opts.state);
    return (struct gtm_preview_known){facts->states, facts->shifted};
}

void rollout__publish(void *arg)
{
    struct gtm_rollouts *r = arg;
    struct gtm_error err = {0};
    if (!r->own.preview)
        return;
    struct gtm_preview_known known = known_now(r);
    struct dns_view *view = gtm_preview_view(r->own.preview, &known, &err);
    gtm_signer_flipped(r->opts.signer);
    if (view)
        dns_server_publish(r->opts.dns, view);
    else
        refuse(r, "cannot answer from it", err.text);
}

static void on_signed(void *arg)
{
    const struct gtm_rollouts *r = arg;
    gtm_timer_soon(r->publish, 0);
}

void rollout__load_failed_here(struct gtm_rollouts *r, const struct gtm_error *err)
{
    r->own.report.own_fault = true;
    rollout__loaded(r, NULL, err);
}

void rollout__loaded(struct gtm_rollouts *r, const struct gtm_reload_result *result,
                     const struct gtm_error *err)
{
    struct rollout__own *own = &r->own;
    struct gtm_error why = err ? *err : (struct gtm_error){0};
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    struct gtm_preview_known known = known_now(r);
    struct gtm_compiled *compiled = result ? result->compiled : NULL;
    struct gtm_signing *signing = result ? result->signing : NULL;
    struct gtm_preview *preview =
        compiled ? gtm_preview_new(r->opts.publisher, compiled,
                                   signing ? gtm_signing_offer(signing) : NULL, &known, &why)
                 : NULL;
    if (!preview) {
        refuse(r, "cannot load it", gtm_error_format(&why, text, sizeof(text)));
        return;
    }
    bool first = !own->preview;
    if (signing)
        gtm_signing_tried(signing, preview, on_signed, r);
    gtm_preview_free(own->preview);
    own->preview = preview;
    own->sorts_otherwise =
        gtm_compiled_ranking(compiled) != gtm_compiled_ranking(r->host->now->compiled);
    r->sorted_otherwise = r->sorted_otherwise || own->sorts_otherwise;
    rollout__publish(r);
    if (!first || !own->preview)
        return;
    gtm_log(GTM_LOG_INFO, "rollout", "this node answers from a revision that is on its way",
            gtm_kv_int("rev", r->record.rev));
    rollout__meter_begin(r);
    own->tally = (struct policy_rollout_tally){0}; /* it may have been compared until now */
    own->counting = true;
    own->serves_ms = gtm_mono_ms(r->host->common);
    gtm_timer_soon(r->look, 0);
}

static void answer_or_not(struct gtm_rollouts *r, uint64_t now_ms)
{
    struct rollout__own *own = &r->own;
    struct gtm_intent_status status;
    gtm_intent_sync_status(r->opts.sync, &status);
    bool failed = status.problem[0] && status.wanted_rev >= r->record.rev; /* and that is said */
    struct policy_rollout_here here = {.node = r->host->now->node->name,
                                       .started_ms = r->opts.started_ms,
                                       .cur_rev = gtm_intent_cur_rev(r->host->store),
                                       .served_rev = failed ? status.wanted_rev : status.served_rev,
                                       .unheard_ms = now_ms - own->heard_ms};
    bool answers = !own->report.refusal[0] && policy_rollout_answers(&r->record, &here);
    bool runs = policy_rollout_runs(&r->record);
    if (!answers && runs && own->load && here.unheard_ms >= POLICY_ROLLOUT_SILENT_MS)
        refuse(r, "reverted it by itself", "etcd did not take its reports");
    else if (!answers)
        rollout__go_back(r);
    else if (runs && (!own->load || own->outdated) && rollout__load(r))
        own->outdated = false;
}

/* --- reports --- */

static void on_reported(void *arg, const struct gtm_store_result *result)
{
    struct gtm_rollouts *r = arg;
    r->reporting = false;
    if (!r->stopped && !result->code)
        r->own.heard_ms = gtm_mono_ms(r->host->common);
}

/* text NULL: removes it. */
/* lint: late — a key of this node's own, which goes with its session. */
static void write_report(struct gtm_rollouts *r, const char *text)
{
    char key[sizeof(GTM_ROLLOUT_REPORT_PREFIX) + POLICY_ROLLOUT_NAME_BYTES];
    snprintf(key, sizeof(key), GTM_ROLLOUT_REPORT_PREFIX "%s", r->host->now->node->name);
    const struct gtm_doc_write write = {
        .key = key, .text = text, .remove = !text, .expect = GTM_STORE_ANY, .leased = text != NULL};
    r->reporting = gtm_doc_commit(r->host->store, &write, on_reported, r) == GTM_OK;
    r->reported = text != NULL;
}

/* Returns when the next one is due. */
static uint64_t report(struct gtm_rollouts *r, uint64_t now_ms)
{
    struct rollout__own *own = &r->own;
    uint64_t wait_ms = r->record.conf.wait_ms, every_ms = wait_ms / REPORTS;
    every_ms = every_ms < REPORT_MAX_MS ? every_ms : REPORT_MAX_MS;
    if (own->report.step != r->record.state) {
        own->report.step = r->record.state;
        own->serves_ms = own->serves_ms ? now_ms : 0;
    }
    if (now_ms < own->due_ms)
        return own->due_ms - now_ms;
    uint64_t served_ms = own->report.served_ms = own->serves_ms ? now_ms - own->serves_ms : 0;
    if (own->counting) {
        struct policy_rollout_sample since = rollout__meter_since(r);
        policy_rollout_count(&own->report, &own->tally, &since, own->preview != NULL);
        rollout__meter_probe(r);
    }
    char *text = r->reporting ? NULL : policy_rollout_report_print(&own->report);
    if (text)
        write_report(r, text);
    gtm_free(text);
    if (served_ms < wait_ms && wait_ms - served_ms < every_ms)
        every_ms = wait_ms - served_ms;
    own->due_ms = now_ms + every_ms;
    return every_ms;
}

/* A restored store may show a roll-out running that has ended long since. */
static void follow_record(struct gtm_rollouts *r, bool mine, uint64_t now_ms)
{
    struct rollout__own *own = &r->own;
    bool runs = policy_rollout_runs(&r->record);
    if (strcmp(own->report.sha256, r->record.sha256) != 0) {
        rollout__go_back(r);
        rollout__meter_begin(r);
        /* It got a part only by what it said of this one: another has come in between. */
        *own = (struct rollout__own){
            .report.started_ms = r->opts.started_ms, .heard_ms = now_ms, .over = mine};
        memcpy(own->report.sha256, r->record.sha256, sizeof(own->report.sha256));
    }
    own->over = own->over || !runs;
    if (runs && own->over && (!own->report.refusal[0] || own->report.own_fault)) {
        refuse(r, "has seen it end before", "etcd was restored");
        own->report.own_fault = false; /* no other node may try it either */
    }
}

/* What the revision before does on purpose must be part of "before", or this one is blamed. */
static bool too_early(const struct gtm_rollouts *r, uint64_t now_ms)
{
    struct gtm_intent_status status;
    gtm_intent_sync_status(r->opts.sync, &status);
    if (now_ms - r->step_ms >= OFFER_MS)
        return false;
    if (status.served_rev < r->record.base_rev)
        return rollout__meter_before(r).answers >= POLICY_ROLLOUT_ANSWERS_MIN;
    return r->meter.had_users && now_ms - r->meter.forgot_ms < BEFORE_MIN_MS;
}

uint64_t rollout__take_part(struct gtm_rollouts *r)
{
    struct rollout__own *own = &r->own;
    uint64_t now_ms = gtm_mono_ms(r->host->common);
    const struct policy_rollout_part *part =
        policy_rollout_part(&r->record, r->host->now->node->name);
    bool mine = part && part->started_ms == r->opts.started_ms;
    follow_record(r, mine, now_ms);
    answer_or_not(r, now_ms);
    if (!policy_rollout_runs(&r->record) || (r->record.state != POLICY_ROLLOUT_ASKING && !mine)) {
        if (r->reported && !r->reporting)
            write_report(r, NULL);
        return own->preview ? REPORT_MAX_MS / REPORTS : 0;
    }
    if (!own->asked && too_early(r, now_ms))
        return REPORT_MAX_MS / REPORTS;
    if (!own->asked && r->meter.bursts == 0) {
        rollout__meter_probe(r);
        return 0;
    }
    if (!own->asked)
        own->report.before = rollout__meter_before(r);
    own->asked = true;
    if (mine && part->from == POLICY_ROLLOUT_PASSED && !own->counting) {
        rollout__meter_begin(r);
        own->counting = true;
    }
    return report(r, now_ms);
}
