/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls a failover off if the primary answers again between the claim and the promotion. See
 * core_int.h.
 *
 *     the claim sets own.revocable ► the old primary's agent hears it, leaves a healthy database
 *     running, and reports `stays` ► a controller aborts the failover, as an operator could
 *
 * No proof changes. The seal never relied on the old primary's agent; `fenced` is not reported
 * while the database runs; and the agent waits only within the write lease that it had anyway, so
 * whoever waits that lease out is still right. Once a promotion is committed nothing can be called
 * off, and the agent kills as it always does.
 */
#include "replication/core/checks/age.h"
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#define DEFER_MS  2000u /* for a report's way to a controller, and the abort's way back */
#define REPORT_MS 1500u /* from the primary's first answer to its agent's report */

/* An agent that was heard all along, and saw its server, has not been in a stall: that server is
 * down or cut off from the others, and should be stopped without delay. */
bool repl__is_revocable(const struct repl_view *view, const struct repl_request *request)
{
    int primary = view->own->member;
    return request->machine == &repl_failover && !request->force &&
           !(request->to && request->to[0]) && repl_condition(view, NULL) == REPL_NO_CONDITION &&
           (repl_is_lost(view, NULL) || !repl_slowness(view, NULL)) &&
           (repl_report_age_ms(view, primary) > REPL_SILENT_MS ||
            view->reports[primary]->db.role == REPL_UNKNOWN);
}

/* A direct claim may still turn out void (takeover.c), until the next one has used it up. */
static bool can_be_called_off(const struct repl_own *own)
{
    return own->revocable && own->state == REPL_SEALING && !own->promotions && !own->parked &&
           own->direct.timeline != own->timeline;
}

/* --- the old primary's agent --- */

bool repl__defers_kill(const struct repl__round *r, const struct repl_saved_state *saved)
{
    struct repl_runtime *runtime = r->runtime;
    if (!can_be_called_off(r->own) || r->own->member != r->me || r->db->role != REPL_PRIMARY ||
        r->db->position.timeline != r->own->timeline || r->db->torn || saved->tainted ||
        saved->promoting || !repl__has_lease(&runtime->lease, r->view) ||
        repl__must_step_down(&runtime->lease, r->view))
        return false;
    if (runtime->defer_epoch != r->own->epoch) {
        runtime->defer_epoch = r->own->epoch;
        runtime->defer_ms = r->view->now_ms;
    }
    return r->view->now_ms - runtime->defer_ms < DEFER_MS;
}

/* --- a controller --- */

enum gtm_check_result repl__check_call_off(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_own *own = view->own;
    const struct repl_probe *probe = &view->probe;
    const struct repl_report *old = view->reports[own->member];
    const char *name = repl_member_name(view->spec, own->member);
    bool in_epoch = old && old->epoch == own->epoch;
    if (!can_be_called_off(own) || own->direct.timeline ||
        (probe->runs && probe->silent_ms >= REPL_VOTE_DOWN_MS))
        return GTM_STEP_DONE;
    if (in_epoch && old->stays && repl_report_age_ms(view, own->member) < DEFER_MS) {
        repl__fmt(out, "%s answers again, and stays the primary: nobody was promoted", name);
        return GTM_STEP_GIVE_UP;
    }
    if (in_epoch || !probe->back_ms || view->now_ms >= probe->back_ms + REPORT_MS)
        return GTM_STEP_DONE;
    repl__fmt(out, "%s answers again; its agent has a moment to say whether it is healthy", name);
    return GTM_STEP_WAIT;
}
