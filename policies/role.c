/* SPDX-License-Identifier: Apache-2.0
 *
 * See role.h. Pure.
 */
#include "policies/role.h"

static const char *const words[POLICY_ROLE_COUNT] = {"start", "follow",   "lead",
                                                     "merge", "isolated", "held"};

const char *policy_role_word(enum policy_role_mode mode)
{
    return (unsigned)mode < POLICY_ROLE_COUNT ? words[mode] : "start";
}

/* Has it been so since `since` for POLICY_LEADERLESS_MS? If not, the role is to be looked at again
 * when it will have been. */
static bool lasted(uint64_t since_ms, uint64_t now_ms, struct policy_role *role)
{
    if (now_ms >= since_ms && now_ms - since_ms >= POLICY_LEADERLESS_MS)
        return true;
    role->look_again_ms = since_ms + POLICY_LEADERLESS_MS;
    return false;
}

static struct policy_role away(enum policy_role_mode before, const struct policy_role_input *in)
{
    struct policy_role role = {.mode = POLICY_ROLE_START,
                               .why = "etcd has not answered since the start"};
    if (before == POLICY_ROLE_START &&
        !lasted(in->away_since_ms + in->start_extra_ms, in->now_ms, &role))
        return role;
    role.mode = POLICY_ROLE_ISOLATED;
    role.why = "etcd cannot be reached: the last agreed health status stays, and this node's "
               "own checks may only remove endpoints";
    return role;
}

static struct policy_role leaderless(enum policy_role_mode before,
                                     const struct policy_role_input *in)
{
    struct policy_role role = {.mode = POLICY_ROLE_FOLLOW,
                               .why = "there is no leader at the moment: the last agreed health "
                                      "status stays, unless this lasts"};
    /* who merges already does not go back to old verdicts because a leader came and went */
    if (before != POLICY_ROLE_MERGE && !lasted(in->leader_gone_ms, in->now_ms, &role))
        return role;
    role.mode = POLICY_ROLE_MERGE;
    role.why = "there is no leader: this node computes the agreed health status by itself";
    return role;
}

static struct policy_role led(enum policy_role_mode before, const struct policy_role_input *in)
{
    struct policy_role role = {.mode = POLICY_ROLE_FOLLOW,
                               .why = "this node follows the agreed health status from the leader"};
    if (in->unanswered_ms == 0)
        return role;
    if (before == POLICY_ROLE_MERGE && in->leader_silent) {
        role.mode = POLICY_ROLE_MERGE;
        role.why = "the new leader has written nothing yet: this node still computes the agreed "
                   "health status by itself";
    } else if (in->leader_unheard) {
        role.mode = POLICY_ROLE_MERGE;
        role.why =
            "the leader does not answer: this node computes the agreed health status by itself";
    } else if (lasted(in->unanswered_ms, in->now_ms, &role)) {
        role.mode = POLICY_ROLE_MERGE;
        role.why = "the leader ignores the health checks: this node computes the agreed health "
                   "status by itself";
    }
    return role;
}

static struct policy_role duty(enum policy_role_mode before, const struct policy_role_input *in)
{
    if (in->refused)
        return (struct policy_role){
            .mode = POLICY_ROLE_HELD,
            .why = "etcd does not hold this cluster's data: the last agreed health status stays, "
                   "and this node's own checks may only remove endpoints"};
    if (!in->fresh)
        return away(before, in);
    if (in->lead)
        return (struct policy_role){.mode = POLICY_ROLE_LEAD,
                                    .why = "this node leads: it writes the agreed health status"};
    return in->leader_stands ? led(before, in) : leaderless(before, in);
}

struct policy_role policy_role(enum policy_role_mode before, const struct policy_role_input *input)
{
    struct policy_role role = duty(before, input);
    role.duty = role.mode;
    if (input->alone && input->fresh && !input->refused) {
        role.mode = POLICY_ROLE_ISOLATED;
        role.why = "no health status is agreed for what this node sees down: its own checks remove "
                   "such endpoints, but never the last";
    }
    return role;
}

/* --- what waits for an answer --- */

uint64_t policy_wait_ends_ms(const struct policy_wait *wait)
{
    unsigned most_ms = wait->alone ? POLICY_ANSWERED_MS : POLICY_ALONE_MS;
    return wait->change_ms ? wait->change_ms + most_ms : 0;
}

bool policy_wait(struct policy_wait *wait, bool answered, uint64_t since_ms, uint64_t now_ms)
{
    if (wait->alone != answered) { /* as it should be */
        wait->change_ms = 0;
        return wait->alone;
    }
    if (!wait->change_ms)
        wait->change_ms = since_ms;
    if (now_ms >= policy_wait_ends_ms(wait))
        *wait = (struct policy_wait){.alone = !wait->alone};
    return wait->alone;
}
