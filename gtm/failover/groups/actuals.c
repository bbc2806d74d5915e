/* SPDX-License-Identifier: Apache-2.0
 *
 * See actuals.h.
 */
#include "gtm/failover/groups/actuals.h"

#include "replication/core/failover/local.h"
#include "replication/core/failover/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

int64_t gtm_group_exposure_ms(const struct repl_view *view)
{
    int member = view->own->member;
    const struct repl_report *primary = repl_fresh_report(view, member);
    if (!view->linked_ms || !primary || primary->db.role != REPL_PRIMARY)
        return -1;
    if (view->sync->seal.acks && !repl_commits_locally(view->spec, member, view->sync->seal))
        return 0;
    return repl_least_lag_ms(view, view->spec->local_voters
                                       ? ~repl_region_members(view->spec, member)
                                       : ~repl_bit(member));
}

bool gtm_group_beyond_rpo(const struct repl_view *view)
{
    return view->spec->rpo_ms && gtm_group_exposure_ms(view) > (int64_t)view->spec->rpo_ms;
}

bool gtm_group_just_handed_over(const struct repl_view *view, int member)
{
    const struct repl_report *report = repl_fresh_report(view, member);
    return report && member != view->own->member && report->db.clean &&
           view->wall_ms - view->own->since_ms < REPL_AWAY_MS;
}

const char *gtm_group_loss_text(const struct repl_loss *loss, char out[REPL_TEXT_BYTES])
{
    char most[64] = "an unknown amount";
    if (loss->most_ms)
        snprintf(most, sizeof(most), "at most the last %.1f s", (double)loss->most_ms / 1000);
    if (loss->partial && loss->counted && !loss->transactions)
        snprintf(out, REPL_TEXT_BYTES,
                 "operation %s lost %" PRIu64 " bytes of writes, counted on %s, which could not "
                 "count them one by one; the forecast was %s",
                 loss->operation, loss->bytes, loss->member, most);
    else if (loss->partial && !loss->counted)
        snprintf(out, REPL_TEXT_BYTES,
                 "operation %s may have lost acknowledged writes: %s. %s is back, but "
                 "they cannot be counted",
                 loss->operation, most, loss->member);
    else if (loss->counted)
        snprintf(out, REPL_TEXT_BYTES,
                 "operation %s lost %s%" PRIu64 " transaction%s (%" PRIu64
                 " bytes), counted on %s; the forecast was %s",
                 loss->operation, loss->partial ? "at least " : "", loss->transactions,
                 loss->transactions == 1 ? "" : "s", loss->bytes, loss->member, most);
    else if (loss->back)
        snprintf(out, REPL_TEXT_BYTES,
                 "%s is back after operation %s with no writes of its own: nothing was lost, "
                 "unless its data was replaced; then %s",
                 loss->member, loss->operation, most);
    else
        snprintf(out, REPL_TEXT_BYTES,
                 "operation %s may have lost acknowledged writes: %s. They are counted when %s is "
                 "back",
                 loss->operation, most, loss->member);
    return out;
}

int64_t gtm_group_outage_ms(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    bool active = own->state == REPL_ACTIVE;
    if (!view->linked_ms || !own->epoch ||
        (active ? !repl_is_still_lost(view, NULL) : !own->lost_ms))
        return -1;
    int64_t ms = view->wall_ms - (own->lost_ms ? own->lost_ms : repl_lost_since_ms(view));
    return ms > 0 ? ms : 0;
}

void gtm_group_add_blockers(const struct repl_world *world, struct gtm_buf *out)
{
    const struct repl_request request = {.machine = &repl_failover, .automatic = true};
    struct repl_plan plan;
    repl_plan(world, &request, &plan);
    for (struct repl_gate *g = plan.gates; g < plan.gates + plan.gates_count; g++) {
        char *command = strstr(g->text, ": gtmctl failover run");
        if (command)
            *command = '\0';
        if (g->result == REPL_GATE_BLOCKED)
            gtm_buf_addf(out, "%s%s", out->len ? "; " : "", g->text);
    }
}
