/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the signals in a drill's `abort` against their bounds. A signal without data keeps a drill
 * from starting, and ends one that runs.
 */
#include "gtm/base/num.h"
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>

enum bound_state { WITHIN, BEYOND, UNKNOWN, PENDING };

static bool applies(const struct gtm_drill *conf)
{
    return gtm_json_count(conf->abort) > 0;
}

/* data records how many numbers a signal had at first. The region that is left does not count: its
 * rates fall to nothing, and its ratios have no value. */
static enum bound_state check_bound(const struct drills__run *run, struct gtm_json *data,
                                    const struct gtm_json *bound,
                                    char text[GTM_OPERATION_TEXT_BYTES])
{
    const char *name = gtm_json_str(bound, "signal", "");
    int signal = gtm_intent_find(run->host->now->intent, GTM_REF_SIGNAL, name);
    bool above = gtm_json_get(bound, "above") != NULL;
    double limit = gtm_json_num(bound, above ? "above" : "below", 0);
    struct gtm_signal_reading reading = {.value = -1, .why = "it has left the configuration"};
    int64_t known =
        signal < 0 ? 0
                   : gtm_signals_read_worst(run->opts->signals, (size_t)signal, above,
                                            gtm_intent_region(run->host->now->intent, run->op.from),
                                            &reading);
    struct gtm_json *numbers = gtm_json_get(data, "numbers");
    if (!gtm_json_get(numbers, name))
        gtm_json_add_i64(numbers, name, known);
    if (reading.value >= 0 && known < gtm_json_i64(numbers, name, 0)) {
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "signal %.64s has no data of a region any more",
                 name);
        return UNKNOWN;
    }
    if (reading.value < 0) {
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "signal %.64s has no data: %.200s", name,
                 reading.why);
        return reading.waiting ? PENDING : UNKNOWN;
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "signal %.64s is %g; its bound is %s %g", name,
             reading.value, above ? "at most" : "at least", limit);
    return (above ? reading.value > limit : reading.value < limit) ? BEYOND : WITHIN;
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    static const enum drills__check_result found[] = {DRILLS_OK, DRILLS_NOT_OK, DRILLS_NOT_OK,
                                                      DRILLS_WAITS};
    char text[GTM_OPERATION_TEXT_BYTES];
    gtm_json_add_object(data, "numbers");
    EACH_ITEM(b, run->conf.abort) {
        enum bound_state state = check_bound(run, data, b, text);
        drills__check(run, gtm_json_str(b, "signal", ""), found[state], "%s", text);
    }
}

/* data has, under each bound's index, the run_ms since which it is exceeded. */
static void watch(struct drills__run *run, struct gtm_json *data)
{
    char text[GTM_OPERATION_TEXT_BYTES], key[16], since[GTM_TIME_TEXT_BYTES];
    int64_t now_ms = (int64_t)run->run_ms;
    unsigned place = 0;
    EACH_ITEM(b, run->conf.abort) {
        enum bound_state state = check_bound(run, data, b, text);
        uint64_t for_ms = policy_duration_ms(b, "for", 0);
        snprintf(key, sizeof(key), "%u", place++);
        int64_t since_ms = gtm_json_i64(data, key, now_ms);
        run->unobserved |= state == PENDING; /* a new leader has only begun to ask */
        if (state == UNKNOWN)
            drills__stop(run, GTM_DRILL_INCONCLUSIVE, "%s", text);
        else if (state == WITHIN)
            gtm_json_without(data, key);
        else if (state == BEYOND && gtm_max(now_ms - since_ms, 0) >= (int64_t)for_ms)
            drills__stop(run,
                         run->drill.step < POLICY_DRILL_LEAVE ? GTM_DRILL_PRECHECK_FAILED
                                                              : GTM_DRILL_FAIL,
                         "%s; since %s", text,
                         gtm_time_format(drills__now_ms(run->drills) - (now_ms - since_ms), since));
        else if (state == BEYOND && !gtm_json_get(data, key))
            gtm_json_add_i64(data, key, now_ms);
    }
}

/* What users suffer as they come home is the drill's doing, too. */
static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES])
{
    text[0] = '\0';
    if (gtm_drill_moves(run->conf.level))
        watch(run, data);
    return GTM_STEP_DONE;
}

const struct drills__part drills__signals = {.name = "signals",
                                             .applies = applies,
                                             .precheck = precheck,
                                             .watch = watch,
                                             .come_back = come_back};
