/* SPDX-License-Identifier: Apache-2.0
 *
 * See needed.h. Pure.
 */
#include "policies/needed.h"

#include "gtm/model/states.h"

#define LATELY_MS 60000u
#define KEPT_MS   300000u /* the overload may be over only because the address serves */
#define SETTLE_MS                                                                  \
    6000u /* checks and averages show an overload for so much longer than it lasts \
           */
#define SHARE_MIN (GTM_SHARE_FULL / 4)

static bool is_within(uint64_t then_ms, uint64_t span_ms, uint64_t now_ms)
{
    return then_ms && now_ms - then_ms < span_ms;
}

bool policy_needed_within(const struct policy_need *need, uint64_t span_ms, uint64_t now_ms)
{
    return is_within(need->needed_ms, span_ms, now_ms);
}

/* An address that has not passed lately is likely broken, so the others soon try without it. */
static bool is_kept(const struct policy_need *need, const struct policy_need_signs *s, bool passed)
{
    if (s->response == POLICY_RESPONSE_STRUGGLES)
        return policy_needed_within(need, s->kept ? KEPT_MS : LATELY_MS, s->now_ms);
    if (s->response == POLICY_RESPONSE_NONE ||
        (s->response == POLICY_RESPONSE_HANGS && !(passed && s->kept)))
        return false;
    return s->overloaded ||
           (s->kept && is_within(need->overloaded_ms,
                                 passed || need->relapsed ? KEPT_MS : LATELY_MS, s->now_ms));
}

bool policy_need_step(struct policy_need *need, const struct policy_need_signs *s)
{
    if (s->needed || (s->kept && !need->needed_ms)) /* the latter is a new leader's */
        need->needed_ms = s->now_ms;
    need->overloaded_ms = s->overloaded ? s->now_ms : need->overloaded_ms;
    if (s->response == POLICY_RESPONSE_STRUGGLES)
        need->struggled_ms = s->now_ms;
    bool passed = is_within(need->struggled_ms, LATELY_MS, s->now_ms);
    bool kept = is_kept(need, s, passed);
    unsigned share = GTM_SHARE_FULL - need->withheld;
    if (!kept || passed || s->doubted) {
        share = GTM_SHARE_FULL;
    } else if (!s->kept) {
        share = SHARE_MIN;
        need->relapsed = is_within(need->raised_ms, KEPT_MS, s->now_ms);
        need->raised_ms = s->now_ms;
    } else if (share < GTM_SHARE_FULL && s->overloaded &&
               s->now_ms - need->raised_ms >= s->lag_ms + SETTLE_MS) {
        share *= 2;
        need->raised_ms = s->now_ms;
    }
    need->withheld = (uint16_t)(share < GTM_SHARE_FULL ? GTM_SHARE_FULL - share : 0);
    return kept;
}
