/* SPDX-License-Identifier: Apache-2.0
 *
 * Uses the synthetic probes to decide whether a drill may go on and when users are back, and
 * reports what they measured. data: `standby`, no user is sent to the region that the primaries
 * leave, so probes only show whether others suffer; `home`, the region has answered a probe again;
 * `worse`, probes have stopped the run; `percent`, how many of the users a plan has moved.
 */
#include "gtm/failover/drills/drills_int.h"
#include "gtm/failover/synthetic/synthetic.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define CATCH_UP_MS 10000u

static bool applies(const struct gtm_drill *conf)
{
    return gtm_drill_moves(conf->level) && conf->region[0];
}

static bool may_move_some(const struct drills__run *run)
{
    return run->conf.plan || run->conf.errors > 0;
}

static void read_status(struct drills__run *run, struct gtm_synthetic_status *ret)
{
    gtm_synthetic_status(run->opts->synthetic, &run->op,
                         run->conf.level == GTM_DRILL_FAULT && run->conf.errors <= 0,
                         run->conf.target_ms, ret);
}

static bool has_left(const struct gtm_operation *op)
{
    for (unsigned i = 0; i < op->steps_count; i++)
        if (strcmp(op->steps[i].name, "leave") == 0)
            return true;
    return false;
}

static bool is_standby(const struct gtm_json *data)
{
    return gtm_json_bool(data, "standby", false);
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    char why[GTM_OPERATION_TEXT_BYTES] = "";
    unsigned names = gtm_synthetic_count_names(run->opts->synthetic, run->op.from, why);
    if (run->conf.level == GTM_DRILL_SWITCHOVER && drills__is_standby(run->drills, run->op.from))
        gtm_json_add_bool(data, "standby", true);
    if (names)
        drills__check(run, "scouts", DRILLS_OK, "names that lead to %s and are probed: %u",
                      run->op.from, names);
    else
        drills__check(run, "scouts", DRILLS_NOT_OK, "%s", why);
}

static void keep_findings(struct drills__run *run)
{
    struct gtm_json *findings = gtm_synthetic_findings(run->opts->synthetic, &run->op);
    if (findings)
        gtm_json_add(gtm_json_without(run->record, "scouts"), "scouts", findings);
}

static void fail_for_users(struct drills__run *run, struct gtm_json *data, const char *text)
{
    if (!run->drill.outcome)
        gtm_json_add_bool(data, "worse", true);
    drills__stop(run, GTM_DRILL_FAIL, "%s", text);
}

/* Probes send more often than monitors, so they are the first to see a real incident. */
static void check_for_incident(struct drills__run *run, struct gtm_json *data)
{
    char why[GTM_OPERATION_TEXT_BYTES], first[GTM_OPERATION_TEXT_BYTES];
    if (!gtm_json_bool(data, "worse", false) ||
        !gtm_practice_unwell(run->opts->operations,
                             drills__has_real_fault(run) ? run->op.from : NULL, false, why))
        return;
    gtm_json_without(data, "worse");
    memcpy(first, run->drill.why, sizeof(first));
    run->drill.outcome = GTM_DRILL_OPEN;
    drills__stop(run, GTM_DRILL_ABORTED, "gave way to %.150s; synthetic probes saw it first: %s",
                 why, first);
}

/* A plan may move only a part of the users. */
static void record_percent(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_practice_now order;
    gtm_practice_now(run->opts->operations, run->op.id, &order);
    if (order.state == GTM_PRACTICE_IN_FORCE && order.percent > gtm_json_i64(data, "percent", 0))
        gtm_json_add_i64(gtm_json_without(data, "percent"), "percent", order.percent);
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    struct policy_drill *drill = &run->drill;
    struct gtm_synthetic_status now;
    if (drill->step < POLICY_DRILL_BASELINE)
        return;
    read_status(run, &now);
    if (may_move_some(run) && drill->step == POLICY_DRILL_SOAK)
        record_percent(run, data);
    bool baseline = drill->step == POLICY_DRILL_BASELINE;
    if (now.state == GTM_SYNTHETIC_WORSE && baseline)
        drills__stop(run, GTM_DRILL_PRECHECK_FAILED, "%s", now.text);
    else if (now.state == GTM_SYNTHETIC_WORSE)
        fail_for_users(run, data, now.text);
    else if (now.state == GTM_SYNTHETIC_LOST)
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "%s", now.text);
    if (!baseline)
        return;
    drill->progress = now.state == GTM_SYNTHETIC_OK && (now.in_region > 0 || is_standby(data))
                          ? GTM_STEP_DONE
                          : GTM_STEP_WAIT;
    snprintf(drill->text, sizeof(drill->text), "%s", now.text);
    if (now.state == GTM_SYNTHETIC_OK && drill->progress != GTM_STEP_DONE && now.in_region == 0 &&
        run->step_ms > CATCH_UP_MS)
        drills__stop(
            run, GTM_DRILL_INCONCLUSIVE,
            "no synthetic probe is sent to %s, so none would see its users leave: is the region "
            "only a standby, is a GeoIP database missing, or does an outside provider send no "
            "node there? gtmctl explain NAME --client ADDRESS",
            run->op.from);
}

static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES])
{
    struct gtm_synthetic_status now;
    struct gtm_practice_now order;
    read_status(run, &now);
    if (now.state == GTM_SYNTHETIC_WORSE)
        fail_for_users(run, data, now.text);
    check_for_incident(run, data);
    /* While the override is active nobody can come back, and waiting here would hide that it is
     * stuck. */
    gtm_practice_now(run->opts->operations, run->op.id, &order);
    if (run->drill.outcome || order.state == GTM_PRACTICE_IN_FORCE || now.in_region > 0 ||
        is_standby(data) || now.state == GTM_SYNTHETIC_LOST ||
        drills__failback_spent_ms(run, data) >
            drills__failback_limit_ms(run) + run->conf.duration_ms)
        return GTM_STEP_DONE;
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "no synthetic probe has come back to %s yet",
             run->op.from);
    return GTM_STEP_WAIT;
}

static void verify(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_synthetic_status now;
    read_status(run, &now);
    if (now.state == GTM_SYNTHETIC_WORSE)
        drills__stop(run, GTM_DRILL_FAIL, "%s", now.text);
    if (!now.caught_up && now.state != GTM_SYNTHETIC_LOST && run->step_ms < CATCH_UP_MS) {
        drills__check(run, "scouts", DRILLS_WAITS, "not all synthetic probes have reported");
        return;
    }
    keep_findings(run); /* they are forgotten when the run ends */
    if (!now.caught_up)
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "not all synthetic probes have reported: %s",
                     now.text);
    if (run->drill.outcome || is_standby(data))
        return;
    /* Once is enough: where a name leads to several regions, the next answers may be others'. */
    if (now.in_region > 0 && !gtm_json_get(data, "home"))
        gtm_json_add_bool(data, "home", true);
    bool home = gtm_json_bool(data, "home", false);
    drills__check(run, "users", home ? DRILLS_OK : DRILLS_WAITS, "%s answered by %s again",
                  home ? "synthetic probes are" : "no synthetic probe is", run->op.from);
}

static double record_number(const struct drills__run *run, const char *pointer)
{
    return gtm_json_as_num(gtm_json_pointer(run->record, pointer), -1);
}

/* Probes follow DNS. Whether the real clients did shows only in the region's load. */
static void evaluate_tail(struct drills__run *run, const struct gtm_json *data)
{
    const struct gtm_json *tail = gtm_json_pointer(run->record, "/scouts/tail");
    const char *of = gtm_json_str(tail, "of", "");
    double moved = may_move_some(run) ? gtm_json_num(data, "percent", 0) : 100;
    double percent = round(gtm_json_num(tail, "remaining", -1) * 100);
    double allowed = round(100 - moved * (1 - run->conf.max_remaining));
    const char *unseen = gtm_json_as_str(gtm_json_pointer(run->record, "/scouts/tail_unseen"));
    /* When the probes themselves stayed, that is known, and the run fails for it. */
    bool left = may_move_some(run) || record_number(run, "/scouts/left_after_ms") >= 0;
    if (percent < 0 && unseen && left && allowed < 100 && !is_standby(data))
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "it is not known whether the traffic left %s: %s",
                     run->op.from, unseen);
    if (percent < 0 || moved <= 0 || is_standby(data)) {
        drills__left_out(
            run, "long-lived connections, and clients that keep an answer beyond its TTL: load "
                 "reports were missing, or showed too little traffic to tell whether they left");
        return;
    }
    if (percent > allowed)
        drills__stop(
            run, GTM_DRILL_FAIL,
            "the traffic stayed: %s still had %.0f %% of its %s at the end (max_remaining allows "
            "%.0f %%); "
            "look for a CDN, proxy or connection pool that does not resolve the name again",
            run->op.from, percent, strcmp(of, "requests_per_s") == 0 ? "requests" : of, allowed);
    drills__figure(run, "traffic that stayed in the region", "%", allowed, percent);
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    if (!has_left(&run->op))
        return;
    if (!gtm_json_pointer(run->record, "/scouts/phases"))
        keep_findings(run);
    double left_ms = record_number(run, "/scouts/left_after_ms");
    /* A region that is only taken for lost goes on answering: the time in which it did is the
     * outage. */
    bool pretended = run->conf.level == GTM_DRILL_FAULT && !may_move_some(run);
    if (pretended)
        drills__figure(run, "a real loss would have cost its users", "ms",
                       (double)run->conf.target_ms, left_ms);
    drills__measure(run, &(struct drills__measure){
                             "longest time without an answer", "ms", (double)run->conf.target_ms,
                             record_number(run, "/scouts/outage_ms/to"),
                             record_number(run, "/scouts/outage_ms/from"), -1});
    drills__figure(run, "failed requests", "requests", -1, record_number(run, "/scouts/failed"));
    if (is_standby(data))
        drills__left_out(run, "users: %s is a standby, so none had to leave", run->op.from);
    else if (!pretended && run->conf.errors <= 0)
        drills__figure(run, "until all probes had left", "ms", -1, left_ms);
    /* Only where the step `leave` ends with the override active, or with the region agreed to be
     * down. */
    double ours_ms = (double)drills__record_spent_ms(run->record, "leave");
    if (!may_move_some(run) && run->conf.level != GTM_DRILL_SWITCHOVER && left_ms >= 0 &&
        ours_ms >= 0)
        drills__figure(run, "of the leaving: TTL, resolvers, connections", "ms", -1,
                       left_ms > ours_ms ? left_ms - ours_ms : 0);
    evaluate_tail(run, data);
    if (!gtm_json_as_bool(gtm_json_pointer(run->record, "/scouts/whole"), false))
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "a synthetic probe started late, or fell silent");
    if (left_ms < 0 && !may_move_some(run))
        drills__stop(run, GTM_DRILL_FAIL,
                     "%s still answered users at the end: is the TTL (%.0f s) too long for this "
                     "drill, or has a policy nowhere else to go?",
                     run->op.from, record_number(run, "/scouts/ttl_ms") / 1000);
    if (!run->conf.plan) /* which may have asked for approvals */
        drills__left_out(run, "people: nobody had to notice or decide anything");
}

const struct drills__part drills__synthetic = {"scouts", applies,   precheck, NULL,
                                               watch,    come_back, verify,   report};
