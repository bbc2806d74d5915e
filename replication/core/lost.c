/* SPDX-License-Identifier: Apache-2.0
 *
 * Is a primary lost? See machine.h.
 */
#include "replication/core/core_int.h"

#define VETO_MS (2 * REPL_REPORT_MS) /* a standby that was lost with it vetoes no longer */

static uint32_t still_streaming(const struct repl_view *view)
{
    uint32_t set = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh(view, m);
        if (report && view->now_ms - view->heard_ms[m] <= VETO_MS &&
            report->db.role == REPL_STANDBY && report->db.streaming &&
            report->db.upstream == view->own->member)
            set |= repl_bit(m);
    }
    return set;
}

static unsigned regions_down(const struct repl_view *view, const char **ret_why)
{
    unsigned down = 0;
    for (size_t i = 0; i < view->sightings_count; i++) {
        const struct repl_sighting *seen = &view->sightings[i];
        if (!seen->down || seen->epoch != view->own->epoch || !seen->heard_ms ||
            view->now_ms - seen->heard_ms > REPL_FRESH_MS)
            continue;
        *ret_why = seen->why;
        down++;
    }
    return down;
}

bool repl__knows_no_trouble(const struct repl_view *view, const struct repl_report *report)
{
    for (int m = 0; report && report->db.role == REPL_PRIMARY && m < view->spec->members_count; m++)
        if (report->db.followers[m].connected)
            return true;
    return false;
}

bool repl_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_report *report = repl_fresh(view, view->own->member);
    const char *name = repl_member_name(view->spec, view->own->member), *why = "";
    uint32_t down_ms = report && report->epoch == view->own->epoch ? report->down_ms : 0;
    unsigned down = regions_down(view, &why), vantages = view->spec->vantages;
    char set[REPL_SET_BYTES];
    unsigned mends_ms = repl_traits(view->spec)->mends_ms;
    uint32_t restart_ms = repl__has_ended(view, report) ? 1 : mends_ms ? mends_ms : REPL_RESTART_MS;
    if (down_ms && view->now_ms - view->heard_ms[view->own->member] + down_ms < restart_ms) {
        if (mends_ms)
            repl__say(out, "%s has %u s to bring %s back", repl_traits(view->spec)->product,
                      mends_ms / 1000, name);
        else
            repl__say(out, "the agent of %s is starting it again", name);
        return false;
    }
    if (view->spec->on_store_loss == REPL_FENCE && view->now_ms - view->linked_ms < REPL_FRESH_MS) {
        repl__say(out, "etcd was away, and %s has a moment to start again", name);
        return false;
    }
    if (down_ms < restart_ms && down * 2 <= vantages) {
        repl__say(out, "%u of %u regions cannot reach %s; it takes %u", down, vantages, name,
                  vantages / 2 + 1);
        return false;
    }
    if (mends_ms && !down_ms && repl__knows_no_trouble(view, report)) {
        repl__say(out, "the agent of %s has not said yet whether %s brings it back", name,
                  repl_traits(view->spec)->product);
        return false;
    }
    uint32_t streaming = still_streaming(view);
    if (streaming)
        repl__say(out, "%s still sends to %s", name, repl_set_text(view->spec, streaming, set));
    else if (down_ms >= restart_ms)
        repl__say(out, "%s has not served for %.1f s, says its agent (%s)", name, down_ms / 1000.0,
                  report->trouble[0] ? report->trouble : repl_role_words[report->db.role]);
    else
        repl__say(out, "%u of %u regions cannot reach %s (%s), and no standby hears from it", down,
                  vantages, name, why);
    return !streaming;
}
