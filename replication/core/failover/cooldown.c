/* SPDX-License-Identifier: Apache-2.0
 *
 * The cooldown keeps gtm from repeating a failover that did not help, as when the clients' load
 * brings down each primary in turn. It begins with an automatic promotion, and ends when the new
 * primary has proved that it can serve. It never holds the failover from a host that has fallen
 * silent, which is a new loss. See core_int.h.
 */
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <stdlib.h>

/* Either way round: a clock that was stepped back must not hold a failover for ever. */
static uint64_t since_promotion_ms(const struct repl_view *view)
{
    return (uint64_t)llabs(view->wall_ms - view->own->cool_since_ms);
}

static bool is_cooling(const struct repl_view *view)
{
    return view->own->cool_since_ms && since_promotion_ms(view) < view->spec->cooldown_ms;
}

void repl__gate_cooldown(const struct repl_view *view, struct repl_plan *plan)
{
    if (!is_cooling(view))
        repl__add_gate(plan, "cooldown", REPL_GATE_OK,
                       "it would not repeat a failover that did not help");
    else if (repl__is_silent(view, plan->from, 2 * REPL_REPORT_MS))
        repl__add_gate(plan, "cooldown", REPL_GATE_OK, "the whole host of %s is silent",
                       repl_member_name(view->spec, plan->from));
    else
        repl__add_gate(plan, "cooldown", REPL_GATE_BLOCKED,
                       "%s took over %" PRIu64
                       " s ago and has not served well since, so the cause may follow the clients "
                       "(failover.cooldown is %" PRIu64 " s): gtmctl failover run %s",
                       repl_member_name(view->spec, plan->from), since_promotion_ms(view) / 1000,
                       view->spec->cooldown_ms / 1000, view->spec->name);
}

void repl__clear_cooldown(struct repl_own *own)
{
    if (own->slow_move_ms <= own->cool_since_ms) /* or it would count as an attempt that failed */
        own->slow_move_ms = 0;
    own->cool_since_ms = 0;
}

bool repl__end_cooldown(const struct repl_view *view, struct repl_change *ret)
{
    if (!is_cooling(view) || llabs(view->wall_ms - view->own->since_ms) < REPL_PROVEN_MS ||
        view->own->asks || !repl_is_seen_healthy(view) || repl_slowness(view, NULL))
        return false;
    ret->own = *view->own;
    ret->has_own = true;
    repl__clear_cooldown(&ret->own);
    repl__fmt(ret->text, "the cooldown ends, since %s serves well",
              repl_member_name(view->spec, view->own->member));
    return true;
}
