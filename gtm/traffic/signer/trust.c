/* SPDX-License-Identifier: Apache-2.0
 *
 * See trust.h.
 */
#include "gtm/traffic/signer/trust.h"

#include "dns/sign/sign.h"

#include <stdlib.h>

#define URGENT_S (3 * 86400)
#define EASY_S   (5 * 86400)
#define LEAP_S   (10 * 86400) /* a node that runs renews within nine days */

void gtm_trust_look(struct gtm_trust *trust, int64_t now_s, int64_t mono_s,
                    const struct gtm_others_time *others)
{
    int64_t was_s = trust->now_s - trust->mono_s, jump_s = now_s - mono_s - was_s;
    if (!trust->now_s || llabs(jump_s) > GTM_TRUST_OFF_S)
        trust->steady_s = mono_s;
    if (trust->now_s >= GTM_TRUST_FLOOR_S && jump_s > GTM_TRUST_OFF_S)
        trust->left_s[trust->jumps++ % GTM_TRUST_JUMPS] = was_s;
    trust->now_s = now_s;
    trust->mono_s = mono_s;
    trust->others = *others;
}

bool gtm_trust_signed(struct gtm_trust *trust, int64_t before_s)
{
    if (!before_s || trust->now_s - before_s < LEAP_S)
        return false;
    trust->leap_from_s = before_s;
    trust->leap_to_s = trust->now_s;
    return true;
}

/* The newest signatures come from a leap, and the clock is back in the time that it skipped. */
static bool leapt_back(const struct gtm_trust *trust, int64_t newest_s)
{
    return trust->now_s >= trust->leap_from_s && trust->now_s < trust->leap_to_s &&
           llabs(newest_s - trust->leap_to_s) < GTM_TRUST_WEEK_S;
}

/* It jumped ahead, and has come back to where it would have been. */
static bool came_back(const struct gtm_trust *trust)
{
    for (unsigned i = 0; i < trust->jumps && i < GTM_TRUST_JUMPS; i++)
        if (llabs(trust->now_s - trust->mono_s - trust->left_s[i]) <= GTM_TRUST_OFF_S)
            return true;
    return false;
}

enum gtm_trust_verdict gtm_trust_judge(const struct gtm_trust *trust, int64_t newest_s)
{
    int64_t behind_s = newest_s - trust->now_s;
    if (trust->now_s < GTM_TRUST_FLOOR_S)
        return GTM_TRUST_UNSET;
    if (llabs(trust->others.off_s) > GTM_TRUST_OFF_S)
        return GTM_TRUST_OFF;
    if (behind_s <= GTM_TRUST_OFF_S)
        return GTM_TRUST_FINE;
    /* It is wrong now, or was then. */
    bool right = trust->others.agree > trust->others.differ || came_back(trust) ||
                 trust->mono_s - trust->steady_s >= GTM_TRUST_WEEK_S;
    if (behind_s < DNS_SIGN_BACK_S - GTM_TRUST_OFF_S) /* they are valid either way */
        return right ? GTM_TRUST_FINE : GTM_TRUST_BEHIND;
    /* They may not have begun yet; within a week new ones are valid by both readings. */
    return right || leapt_back(trust, newest_s) || behind_s <= GTM_TRUST_WEEK_S ? GTM_TRUST_ANEW
                                                                                : GTM_TRUST_BEHIND;
}

bool gtm_trust_renews(const struct gtm_trust *trust, int64_t first_end_s)
{
    return !trust->others.unheard &&
           (!trust->others.differ || first_end_s - trust->now_s < URGENT_S);
}

bool gtm_trust_has_time(const struct gtm_trust *trust, int64_t first_end_s)
{
    return first_end_s - trust->now_s > EASY_S;
}
