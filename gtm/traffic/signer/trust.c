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
/* A signature that is dated so far ahead is valid already. */
#define HARMLESS_S (DNS_SIGN_BACK_S - GTM_TRUST_OFF_S)

static bool is_outvoted(const struct gtm_others_time *others)
{
    return llabs(others->off_s) > GTM_TRUST_OFF_S;
}

/* What is added to the node's own clock. Without a majority the earlier time is taken, if the two
 * are so close that its signatures stay valid by both. */
static int64_t correction_s(const struct gtm_trust *trust, const struct gtm_others_time *others)
{
    if (is_outvoted(others))
        return trust->follows ? others->off_s : 0;
    bool close = others->lead_s > HARMLESS_S && others->lead_s <= URGENT_S;
    return close && !trust->confirmed ? -others->lead_s : 0;
}

void gtm_trust_look(struct gtm_trust *trust, int64_t now_s, int64_t mono_s,
                    const struct gtm_others_time *others)
{
    static const struct gtm_others_time agreeing = {.agree = 1};
    bool jumped = llabs(now_s - mono_s - trust->own_s) > GTM_TRUST_OFF_S;
    trust->own_s = now_s - mono_s;
    trust->confirmed |= others->agree > 0 && others->agree >= others->differ;
    trust->confirmed &= !jumped;
    trust->follows &= is_outvoted(others);
    int64_t by_s = correction_s(trust, others);
    now_s += by_s;
    int64_t was_s = trust->now_s - trust->mono_s, jump_s = now_s - mono_s - was_s;
    if (!trust->now_s || llabs(jump_s) > GTM_TRUST_OFF_S)
        trust->steady_s = mono_s;
    if (trust->now_s >= GTM_TRUST_FLOOR_S && jump_s > GTM_TRUST_OFF_S)
        trust->left_s[trust->jumps++ % GTM_TRUST_JUMPS] = was_s;
    trust->now_s = now_s;
    trust->mono_s = mono_s;
    trust->others = by_s ? agreeing : *others;
}

bool gtm_trust_signed(struct gtm_trust *trust, int64_t before_s)
{
    if (!before_s || trust->now_s - before_s < LEAP_S)
        return false;
    trust->leap_from_s = before_s;
    trust->leap_to_s = trust->now_s;
    return true;
}

bool gtm_trust_follow(struct gtm_trust *trust, int64_t newest_s, int64_t first_end_s)
{
    int64_t theirs_s = trust->now_s + trust->others.off_s;
    if (trust->confirmed || !is_outvoted(&trust->others) || theirs_s < GTM_TRUST_FLOOR_S)
        return false;
    if (newest_s - theirs_s <= HARMLESS_S && first_end_s - theirs_s >= URGENT_S)
        return false;
    trust->follows = true;
    return true;
}

static bool stands_alone(const struct gtm_trust *trust)
{
    return !trust->confirmed && trust->others.agree == 0;
}

bool gtm_trust_awaits_others(const struct gtm_trust *trust)
{
    return stands_alone(trust) && trust->others.unheard;
}

/* For a clock that is later than the newest signature: has that time passed, or is it ahead? */
static enum gtm_trust_verdict judge_ahead(const struct gtm_trust *trust, int64_t newest_s)
{
    const struct gtm_others_time *others = &trust->others;
    int64_t passed_s = trust->now_s - newest_s;
    if (!newest_s || passed_s <= HARMLESS_S || !stands_alone(trust))
        return GTM_TRUST_FINE;
    /* If their time is before that signature, they are the ones that are wrong. */
    if (others->lead_s > HARMLESS_S && others->lead_s <= passed_s + GTM_TRUST_OFF_S)
        return GTM_TRUST_AHEAD;
    if (others->shut_out && passed_s >= LEAP_S)
        return GTM_TRUST_SHUT_OUT;
    return others->unheard ? GTM_TRUST_UNHEARD : GTM_TRUST_FINE;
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
    if (is_outvoted(&trust->others))
        return GTM_TRUST_OFF;
    if (behind_s <= GTM_TRUST_OFF_S)
        return judge_ahead(trust, newest_s);
    /* It is wrong now, or was then. */
    bool right = trust->others.agree > trust->others.differ || came_back(trust) ||
                 trust->mono_s - trust->steady_s >= GTM_TRUST_WEEK_S;
    if (behind_s < HARMLESS_S) /* they are valid either way */
        return right ? GTM_TRUST_FINE : GTM_TRUST_BEHIND;
    /* They may not have begun yet; within a week new ones are valid by both readings. */
    return right || leapt_back(trust, newest_s) || behind_s <= GTM_TRUST_WEEK_S ? GTM_TRUST_ANEW
                                                                                : GTM_TRUST_BEHIND;
}

int64_t gtm_trust_expiry_time(const struct gtm_trust *trust, enum gtm_trust_verdict verdict,
                              int64_t newest_s)
{
    if (verdict == GTM_TRUST_UNHEARD || verdict == GTM_TRUST_SHUT_OUT)
        return newest_s;
    if (verdict == GTM_TRUST_AHEAD)
        return trust->now_s - trust->others.lead_s;
    if (trust->others.off_s < -GTM_TRUST_OFF_S)
        return trust->now_s + trust->others.off_s;
    return trust->now_s;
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
