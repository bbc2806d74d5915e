/* SPDX-License-Identifier: Apache-2.0
 *
 * See wait_empty.h. gtmd gives the age of a measurement, so no two machines' clocks are compared.
 */
#include "gtm/ctl/operations/wait_empty.h"

#include "gtm/base/clock.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_MS         100
#define REPORT_EVERY_MS 5000
#define EMPTY_FOR_MS    5000
#define TIMEOUT_MS      600000

void ctl_measured_text(struct gtm_buf *out, const struct gtm_json *measured)
{
    double rate = gtm_json_num(measured, "at_least", 0);
    double in_progress = gtm_json_num(measured, "in_progress", 0);
    bool whole = gtm_json_num(measured, "requests_per_s", -1) >= 0;

    if (!whole && rate <= 0)
        gtm_buf_adds(out, "unknown");
    else /* a small rate is never rounded to 0 */
        gtm_buf_addf(out, rate < 10 ? "%s%.2g/s" : "%s%.0f/s", whole ? "" : "at least ", rate);
    if (rate <= 0 && in_progress > 0)
        gtm_buf_addf(out, ", %.0f in progress", in_progress);
}

static int check_drain(struct ctl_empty *wait, const struct gtm_json *region, uint64_t answered_ms,
                       struct gtm_buf *why)
{
    const char *state = gtm_json_str(gtm_json_get(region, "admin"), "state", "");
    long long serving = gtm_json_i64(region, "endpoints_serving", 0);
    bool drained = strcmp(state, "drain") == 0;

    wait->drain_seen |= drained;
    if (drained && serving == 0) {
        wait->drained_ms = wait->drained_ms ? wait->drained_ms : answered_ms;
        return CTL_OK;
    }
    wait->drained_ms = wait->empty_ms = 0;
    if (drained)
        gtm_buf_addf(why, "%lld of its endpoints still get new users", serving);
    else
        gtm_buf_adds(why, wait->drain_seen ? "the drain has expired, or someone has ended it"
                                           : "this node does not show the drain");
    return !drained && wait->drain_seen ? CTL_CONFLICT : CTL_RUNNING;
}

/* CTL_OK: the measurement shows no traffic, however old it is. */
static int check_traffic(const struct ctl_empty *wait, const struct gtm_json *measured,
                         struct gtm_buf *why)
{
    const char *gap = gtm_json_str(measured, "why", "");
    double rate = gtm_json_num(measured, "at_least", 0);
    double in_progress = gtm_json_num(measured, "in_progress", 0);

    if (gtm_json_type(measured) == GTM_JSON_NULL) {
        gtm_buf_adds(why, "gtm does not measure its traffic: name a signal in capacity.load, or "
                          "let its endpoints report requests_per_s");
        return CTL_DEGRADED;
    }
    if (gtm_json_i64(measured, "missing", 1) > 0) {
        gtm_buf_addf(why, "its traffic is unknown, because %s", gap);
        return CTL_RUNNING;
    }
    if (gtm_json_i64(measured, "unmeasured", 0) > 0 && !wait->skip_unmeasured) {
        gtm_buf_addf(why, "%s; --skip-unmeasured waits only for what is measured", gap);
        return CTL_DEGRADED;
    }
    const char *remark = gtm_json_i64(measured, "unmeasured", 0) > 0 ? "" : gap;
    if (rate > wait->max_rate)
        gtm_buf_addf(why, "it still serves %.6g requests per second", rate);
    else if (in_progress > 0 && wait->max_rate == 0)
        gtm_buf_addf(why, "%.0f of its requests or connections are still in progress%s%s",
                     in_progress, remark[0] ? ": " : "", remark);
    else
        return CTL_OK;
    return CTL_RUNNING;
}

int ctl_empty_check(struct ctl_empty *wait, const struct gtm_json *region, uint64_t asked_ms,
                    uint64_t answered_ms, struct gtm_buf *why)
{
    const struct gtm_json *measured = gtm_json_get(region, "measured");
    double age_ms = gtm_json_num(measured, "age_seconds", 1e12) * 1000;
    int rc = check_drain(wait, region, answered_ms, why);

    if (rc == CTL_OK)
        rc = check_traffic(wait, measured, why);
    /* gtmd took the age between the two times. Each comparison assumes the less favourable one. */
    double earliest_ms = (double)asked_ms - age_ms;
    if (rc == CTL_OK && !(age_ms >= 0 && earliest_ms >= (double)wait->drained_ms)) {
        gtm_buf_adds(why, "the newest measurement began before the drain");
        rc = CTL_RUNNING;
    }
    if (rc != CTL_OK) {
        wait->empty_ms = 0;
        return rc;
    }
    if (wait->empty_ms == 0)
        wait->empty_ms = answered_ms - (uint64_t)age_ms;
    if (earliest_ms >= (double)(wait->empty_ms + wait->for_ms))
        return CTL_OK;
    gtm_buf_addf(why, "it has not been seen empty for %g s yet", (double)wait->for_ms / 1000);
    return CTL_RUNNING;
}

int ctl_empty_options(const struct ctl *ctl, struct ctl_empty *ret)
{
    const char *rate = ctl->empty.max_rate;
    char *end = NULL;

    *ret = (struct ctl_empty){.max_rate = rate != NULL ? strtod(rate, &end) : 0,
                              .for_ms = ctl->empty.for_ms ? ctl->empty.for_ms : EMPTY_FOR_MS,
                              .skip_unmeasured = ctl->empty.skip_unmeasured};
    if (!ctl->empty.wait && (rate != NULL || ctl->empty.for_ms || ctl->empty.skip_unmeasured))
        ctl_error("--empty-for, --max-rate and --skip-unmeasured need --wait-empty");
    else if (rate != NULL && (end == rate || *end || !(ret->max_rate >= 0 && ret->max_rate <= 1e9)))
        ctl_error("--max-rate takes a number of requests per second up to 1e9, not '%s'", rate);
    else
        return CTL_OK;
    return CTL_USAGE;
}

static int show_empty(const struct ctl *ctl, const struct ctl_empty *wait, const char *region,
                      uint64_t began_ms)
{
    struct gtm_buf out = {0};
    char took[CTL_AGE_BYTES], what[64] = "no request";

    if (ctl_machine(ctl)) /* the output is one document: the drain */
        return CTL_OK;
    if (wait->max_rate > 0)
        snprintf(what, sizeof(what), "at most %g requests per second", wait->max_rate);
    ctl_line(&out, 2, "%s is empty: from %s after the drain, its %s have served %s.", region,
             ctl_took((double)(wait->empty_ms - began_ms) / 1000, took),
             wait->skip_unmeasured ? "measured endpoints" : "endpoints", what);
    return ctl_put(&out);
}

int ctl_empty_wait(struct ctl *ctl, struct ctl_empty *wait, const char *region)
{
    const struct gtm_clock *clock = gtm_clock_system();
    uint64_t began_ms = gtm_mono_ms(clock), reported_ms = began_ms;
    uint64_t limit_ms =
        ctl->timeout_given ? ctl->timeout_ms : TIMEOUT_MS + ctl->over_ms + wait->for_ms;

    fflush(stdout);
    for (;;) {
        struct gtm_json *root = NULL;
        struct gtm_buf why = {0};
        uint64_t asked_ms = gtm_mono_ms(clock);
        int rc = ctl_get(ctl, ctl_path("/api/v1/regions/%s", region), &root);
        uint64_t now_ms = gtm_mono_ms(clock);
        bool late = now_ms - began_ms >= limit_ms;
        if (rc == CTL_OK)
            rc = ctl_empty_check(wait, gtm_json_get(root, "item"), asked_ms, now_ms, &why);
        const char *text = why.data != NULL ? why.data : "gtmd could not be asked";
        if (rc == CTL_OK) {
            rc = show_empty(ctl, wait, region, began_ms);
        } else if (rc != CTL_RUNNING || late) {
            ctl_error("%s was not seen empty%s: %s", region,
                      rc == CTL_RUNNING ? " within --timeout" : "", text);
            if (rc != CTL_CONFLICT)
                ctl_hint("The drain stays active. To see the traffic, run: gtmctl region list");
        } else if (now_ms - reported_ms >= REPORT_EVERY_MS) {
            ctl_hint("Waiting for %s: %s", region, text);
            reported_ms = now_ms;
        }
        gtm_buf_fini(&why);
        gtm_json_free(root);
        if (rc != CTL_RUNNING || late)
            return rc;
        ctl_sleep_ms(POLL_MS);
    }
}
