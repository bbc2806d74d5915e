/* SPDX-License-Identifier: Apache-2.0
 *
 * Level fault with `errors`: the drill's override follows what autoshift decides in a rehearsal
 * (gtm/traffic/state/rehearsal.h). data: `began_ms`, the run_ms at which the errors began; from
 * then on `detected_ms`, `first_ms` and `last_ms` of the moves; `percent` of the users, limited by
 * `pool`.
 */
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/autoshift.h"

#include <math.h>
#include <stdio.h>

static bool applies(const struct gtm_drill *conf)
{
    return conf->errors > 0;
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    const struct gtm_intent *intent = run->host->now->intent;
    size_t count = 0, region = (size_t)gtm_intent_region(intent, run->op.from);
    (void)data;
    for (size_t p = 0; p < intent->pools_count; p++)
        count += gtm_pool_rehearses(&intent->pools[p], region) &&
                 gtm_pool_shifts_on_errors(intent, p, region);
    drills__check(
        run, "autoshift", count ? DRILLS_OK : DRILLS_NOT_OK,
        "pools that autoshift moves out of %s on errors: %zu%s", run->op.from, count,
        count ? ""
              : "; set autoshift: true on a pool with several regions and a source of `errors`");
}

static void record_once(struct gtm_json *data, const char *key, double ms)
{
    if (!gtm_json_get(data, key))
        gtm_json_add_num(data, key, ms);
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_practice_now order;
    char text[GTM_OPERATION_TEXT_BYTES];
    gtm_practice_now(run->opts->operations, run->op.id, &order);
    if (order.state != GTM_PRACTICE_IN_FORCE || run->drill.outcome)
        return;
    struct gtm_rehearsed now = gtm_state_rehearse(run->opts->state, run->conf.errors);
    record_once(data, "began_ms", (double)run->run_ms);
    double ms = fmax((double)run->run_ms - gtm_json_num(data, "began_ms", 0), 0);
    if (now.detected)
        record_once(data, "detected_ms", ms);
    if (order.percent != gtm_json_i64(data, "percent", 0)) {
        record_once(data, "first_ms", ms);
        gtm_json_add_num(gtm_json_without(data, "last_ms"), "last_ms", ms);
        gtm_json_add_i64(gtm_json_without(data, "percent"), "percent", order.percent);
    }
    gtm_json_add_str(gtm_json_without(data, "pool"), "pool", now.pool);
    if (now.detected && now.percent != order.percent)
        drills__put_order(run, now.percent, text);
}

static bool leave(struct drills__run *run, struct gtm_json *data,
                  char text[GTM_OPERATION_TEXT_BYTES])
{
    bool moves = gtm_json_get(data, "first_ms") != NULL;
    bool late = !moves && run->step_ms > run->conf.target_ms;
    if (late && gtm_json_get(data, "detected_ms"))
        drills__stop(run, GTM_DRILL_FAIL,
                     "autoshift moved no users of pool %s within the target: check the other "
                     "regions' headroom with gtmctl capacity",
                     gtm_json_str(data, "pool", ""));
    else if (late)
        drills__stop(run, GTM_DRILL_FAIL,
                     "the errors were not detected within the target: check that pool %s reports "
                     "`errors` in %s, and has enough requests there",
                     gtm_json_str(data, "pool", ""), run->op.from);
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "autoshift %s",
             moves ? "moves its users" : "has moved nobody yet");
    return moves;
}

static void measure_time(struct drills__run *run, const char *what, double target_ms, double ms)
{
    if (ms >= 0)
        drills__figure(run, what, "ms", target_ms, ms);
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    double percent = gtm_json_num(data, "percent", 0);
    if (!gtm_json_get(data, "began_ms"))
        return;
    if (100 - percent > round(100 * run->conf.max_remaining))
        drills__stop(run, GTM_DRILL_FAIL,
                     "autoshift moved only %.0f %% of the users of pool %s, which leaves more than "
                     "max_remaining: add headroom elsewhere, or raise `duration`",
                     percent, gtm_json_str(data, "pool", ""));
    measure_time(run, "until the errors were detected", -1, gtm_json_num(data, "detected_ms", -1));
    measure_time(run, "until autoshift's first step", (double)run->conf.target_ms,
                 gtm_json_num(data, "first_ms", -1));
    measure_time(run, "until autoshift's last step", -1, gtm_json_num(data, "last_ms", -1));
    drills__figure(run, "users that autoshift moved", "%", -1, percent);
    drills__left_out(run,
                     "the delay of your error figure, the alert, and autoshift's own way back");
}

const struct drills__part drills__errors = {.name = "errors",
                                            .applies = applies,
                                            .precheck = precheck,
                                            .leave = leave,
                                            .watch = watch,
                                            .report = report};
