/* SPDX-License-Identifier: Apache-2.0
 *
 * What is different for a database that changes its role in place (kinds.h), for agents and for
 * controllers.
 *
 * Its primary acknowledges alone, so no seal proves that nothing is lost. What bounds the loss is
 * min_replicas: with on_store_loss: promise the primary refuses writes once no standby is
 * connected, and a seal disconnects them all. The agent lifts that minimum only when etcd has a
 * report that says so.
 */
#include "replication/core/core_int.h"

#include <string.h>

#define LAST_WRITES_MS 4000u /* less than a seal waits for a late standby */

/* --- an agent --- */

static bool wants_min_replicas(const struct repl__round *r)
{
    const struct repl_report *stored = r->view->reports[r->me];
    const struct repl_lease *lease = &r->runtime->lease;
    bool promised = r->view->spec->on_store_loss == REPL_PROMISE;
    for (int m = 0; promised && m < r->view->spec->members_count; m++)
        if (r->db->followers[m].connected)
            return true;
    /* etcd may have a later report than this view. */
    bool last = stored && stored->run == lease->run && stored->sent_ms == lease->sent_ms;
    return r->db->has_min_replicas && (!last || stored->db.tether_ms);
}

static bool is_in_memory(const struct repl__round *r)
{
    return repl_traits(r->view->spec)->in_memory;
}

/* Standby-on-restart stays in maintenance: without it a restart would lose more than time. One that
 * steps down may be deposed meanwhile, and only a KILL saves its last writes to be counted. */
static enum repl_action_kind next_while_serving(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    if (!(r->own->resting & repl_bit(r->me)) && repl__must_step_down(&r->runtime->lease, r->view))
        return is_in_memory(r) ? REPL_DO_KILL : REPL_DO_STOP;
    r->action->min_replicas = wants_min_replicas(r);
    if (!repl_traits(r->view->spec)->managed && !db->min_standbys &&
        (!db->quorum_known || db->has_min_replicas != r->action->min_replicas))
        return REPL_DO_ARM;
    if (!db->set_up)
        return REPL_DO_SET_UP;
    if (db->stamped_epoch < r->own->epoch)
        return REPL_DO_STAMP;
    if (r->own->next >= 0 && strcmp(r->runtime->prepared, r->own->operation) != 0)
        return REPL_DO_CHECKPOINT;
    return db->braked ? REPL_DO_NOTHING : REPL_DO_BRAKE;
}

static enum repl_action_kind next_as_primary(const struct repl__round *r,
                                             struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_own *own = r->own;
    if (db->role == REPL_PRIMARY)
        return db->position.timeline == own->timeline ? next_while_serving(r) : REPL_DO_KILL;
    if (db->role != REPL_STANDBY)
        return REPL_DO_NOTHING;
    bool resumes = own->state == REPL_ACTIVE && saved->led == own->timeline && db->clean;
    bool chosen = own->state == REPL_PROMOTING && db->position.timeline < own->timeline &&
                  repl_position_compare(db->position, own->floor) >= 0;
    /* After a hand-over its stream has run out, and the promotion itself ends it. */
    bool handed = chosen && is_in_memory(r) && db->streaming &&
                  repl_position_compare(db->position, own->floor) == 0;
    if (db->upstream != REPL_NOBODY && !handed)
        return REPL_DO_SEAL;
    if (!resumes && !chosen) {
        repl__fmt(r->error,
                  "%s, so it may lack writes: it is not the primary again while a standby has more",
                  db->reborn ? "it was restarted" : "it was made a standby by hand");
        return REPL_DO_NOTHING;
    }
    if (!repl__has_lease(&r->runtime->lease, r->view)) {
        if (resumes && r->runtime->lease.stored_ms)
            repl__fmt(r->error,
                      "its write lease has expired: it writes again when its agent reaches etcd");
        return REPL_DO_NOTHING;
    }
    if (resumes)
        return REPL_DO_START_PRIMARY;
    saved->led = own->timeline;
    saved->promoting = true;
    return REPL_DO_PROMOTE;
}

/* A standby that asks earlier is turned away, and asks again only after a second. */
static bool primary_accepts_standbys(const struct repl__round *r)
{
    const struct repl_report *primary = repl_fresh_report(r->view, r->own->member);
    return r->own->state >= REPL_PROMOTING && primary && primary->sound &&
           primary->epoch == r->own->epoch && primary->db.role == REPL_PRIMARY &&
           primary->db.position.timeline == r->own->timeline && primary->db.set_up &&
           primary->db.stamped_epoch;
}

/* No standby can catch up from a sealed primary, but one that stays connected gets the rest of its
 * stream, as in a switchover. So it waits while the old primary's agent is stopping that one. */
static bool awaits_last_writes(const struct repl__round *r)
{
    const struct repl_report *old = repl_fresh_report(r->view, r->own->member);
    if (!is_in_memory(r) || !r->runtime->sealing_ms || !old || r->db->upstream != r->own->member ||
        r->db->role != REPL_STANDBY || r->view->now_ms - r->runtime->sealing_ms >= LAST_WRITES_MS)
        return false;
    if (old->db.writer) /* the last report of a host that has just gone shows none of these */
        return r->db->streaming || old->busy_ms || old->db.role == REPL_UNKNOWN;
    return old->db.clean && r->db->streaming &&
           repl_position_compare(r->db->position, old->db.position) < 0;
}

static enum repl_action_kind next_as_standby(const struct repl__round *r,
                                             const struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_own *own = r->own;
    int from = own->state == REPL_SEALING || own->member == r->me ? REPL_NOBODY : own->member;
    bool feeds = from >= 0 && primary_accepts_standbys(r),
         copies = feeds && own->state == REPL_ACTIVE;
    /* A standby that was handed over keeps its stream until ours would be let in. */
    if (db->upstream == REPL_FOREIGN && from >= 0 && !feeds && own->state == REPL_ACTIVE)
        return REPL_DO_NOTHING;
    if (!saved->tainted && awaits_last_writes(r))
        return REPL_DO_NOTHING;
    if (db->upstream != REPL_NOBODY && (db->upstream != from || (saved->tainted && !copies)))
        return REPL_DO_SEAL;
    bool asked = (own->rebuilding & repl_bit(r->me)) && r->runtime->rebuilds != own->rebuilds;
    if (saved->tainted || asked || (db->role == REPL_EMPTY && db->upstream == REPL_NOBODY)) {
        if (!copies && !asked)
            repl__fmt(r->error,
                      "%s, and cannot take over; it gets a copy when another member is the primary",
                      db->role == REPL_EMPTY
                          ? "it is empty"
                          : "it was a primary without permission, or followed such a one");
        return copies ? REPL_DO_REBUILD : REPL_DO_NOTHING;
    }
    if (!feeds)
        return REPL_DO_NOTHING;
    if (db->upstream == from)
        return !db->set_up ? REPL_DO_SET_UP : db->braked ? REPL_DO_NOTHING : REPL_DO_BRAKE;
    if (!db->still) /* it may yet replay beyond the fork */
        return REPL_DO_NOTHING;
    enum repl__lineage lineage = repl__lineage(own, own->timeline, db->position, &r->action->fork);
    if (lineage == REPL__DIVERGED)
        return copies ? REPL_DO_REWIND : REPL_DO_NOTHING;
    return lineage == REPL__WITHIN ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
}

enum repl_action_kind repl__next_in_place(const struct repl__round *r,
                                          struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    bool mine = r->own->member == r->me && !saved->tainted && db->role != REPL_EMPTY;
    if (mine && r->own->state >= REPL_PROMOTING)
        return next_as_primary(r, saved);
    if (mine && r->own->state == REPL_HANDING && db->role == REPL_PRIMARY)
        return REPL_DO_STOP;
    /* It may only be busy, and what it has not sent would end with it. */
    if (mine && r->own->state == REPL_HANDING &&
        (db->role == REPL_UNKNOWN || (db->role == REPL_STARTING && !is_in_memory(r))))
        return REPL_DO_NOTHING;
    if (db->writer || saved->promoting)
        return REPL_DO_KILL;
    return db->role == REPL_STANDBY || db->role == REPL_EMPTY ? next_as_standby(r, saved)
                                                              : REPL_DO_NOTHING;
}

/* --- a controller --- */

bool repl__is_demoted(const struct repl_view *view, const struct repl_report *report)
{
    return repl_traits(view->spec)->in_place && report && report->db.role != REPL_UNKNOWN &&
           !report->db.writer && !report->db.clean;
}

/* How much later than the old primary's last report that one's came; negative: earlier. */
static int64_t later_ms(const struct repl_view *view, int old, int member)
{
    if (view->heard_ms[old] && view->heard_ms[member])
        return (int64_t)view->heard_ms[member] - (int64_t)view->heard_ms[old];
    return view->reports[member]->at_ms - view->reports[old]->at_ms;
}

/* Could the standby have attached after the primary's last report? Its agent sends it there only
 * while it reaches etcd, so one that fell silent long before has not. */
static bool may_have_attached(const struct repl_view *view, int old, int member)
{
    uint32_t min_replicas_ms = view->reports[old]->db.tether_ms;
    min_replicas_ms =
        min_replicas_ms > REPL_MIN_REPLICAS_MS ? min_replicas_ms : REPL_MIN_REPLICAS_MS;
    return member != old && view->reports[member] &&
           later_ms(view, old, member) > -(int64_t)min_replicas_ms;
}

/* For how long it went on sending after its agent last reported. Nobody knows the lag of that time,
 * so all of it may be lost. */
static uint64_t unwatched_ms(const struct repl_view *view, int old)
{
    int64_t most_ms = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (m == old || !report || !report->db.quiet_ms ||
            (report->set_back && !view->reports[old]->db.followers[m].connected))
            continue;
        int64_t ms = later_ms(view, old, m) - report->db.quiet_ms;
        ms = ms > REPL_REPORT_MS ? ms : REPL_REPORT_MS; /* so that a plan does not waver */
        most_ms = ms > most_ms ? ms : most_ms;
    }
    return (uint64_t)most_ms;
}

uint32_t repl__min_replicas_ms(const struct repl_view *view, const struct repl_own *own)
{
    const struct repl_report *old = view->reports[own->member];
    if (!old || view->spec->strict)
        return 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        bool connected = old->db.followers[m].connected;
        if ((connected || may_have_attached(view, own->member, m)) &&
            (!report || (connected && report->db.role == REPL_UNKNOWN) ||
             (own->state == REPL_SEALING &&
              (report->epoch != own->epoch || report->db.upstream != REPL_NOBODY))))
            return 0;
    }
    return old->db.tether_ms;
}

uint64_t repl__last_write_ms(const struct repl_view *view, const struct repl_own *own)
{
    const struct repl_report *old = view->reports[own->member];
    uint32_t min_replicas_ms = repl__min_replicas_ms(view, own);
    if (old->fenced && old->epoch == own->epoch)
        return old->wrote_ms;
    if (repl__is_demoted(view, old))
        return old->sent_ms - old->down_ms;
    if (min_replicas_ms)
        return old->sent_ms + unwatched_ms(view, own->member) + min_replicas_ms;
    /* Its agent will stop it; until that has said so, nobody is promoted. */
    return own->state == REPL_ACTIVE && repl__agent_can_stop(view) ? old->sent_ms + REPL_FRESH_MS
                                                                   : 0;
}

uint32_t repl__with_live_data(const struct repl_view *view, uint32_t members)
{
    uint32_t living = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (m != view->own->member && report && report->db.role == REPL_STANDBY &&
            !report->set_back && report->db.position.timeline >= view->own->history_timeline)
            living |= repl_bit(m);
    }
    return living & members;
}

bool repl__only_primary_is_left(const struct repl_view *view)
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (!report || report->db.role != (m == view->own->member ? REPL_STANDBY : REPL_EMPTY))
            return false;
    }
    return repl_traits(view->spec)->in_memory;
}

uint32_t repl__electable(const struct repl_view *view, int asked, uint32_t members)
{
    const struct repl_own *own = view->own;
    if (!repl_traits(view->spec)->in_place)
        return members;
    if (members & repl_bit(asked))
        return repl_bit(asked);
    uint32_t living = repl__with_live_data(view, members);
    members &= repl__candidates(view, own->named) | repl_bit(own->named) | repl_bit(own->member);
    if (living & members)
        return living & members;
    /* Data from a disk never wins against data in memory, even if an operator must then decide. */
    bool whole = (members & repl_bit(own->member)) && !view->reports[own->member]->set_back;
    if (living && !whole && repl_traits(view->spec)->in_memory)
        return living;
    /* All have come from their disks, which need not say how far they are. */
    int furthest = repl__furthest(view, members);
    return (members & repl_bit(own->member)) &&
                   repl_position_compare(view->reports[own->member]->db.position,
                                         view->reports[furthest]->db.position) == 0
               ? repl_bit(own->member)
               : members;
}

const char *repl_step_description(const struct repl_spec *spec, const struct gtm_step_kind *step)
{
    static const char *const sentences[][2] = {
        {"prepare", "The target catches up, while writes go on. Gives up after ten minutes."},
        {"handover",
         "The primary becomes a standby and ends its sessions, and the target gets its last write. "
         "After ten seconds the step is called off, or the primary is fenced instead."},
        {"seal", "Standbys disconnect from the old primary, and report what they hold."},
        {"fence", "The old primary's agent says that it writes no more, or it has lost the "
                  "standbys without which it refuses writes."},
        {"elect", "Chooses the member that was asked for, else the furthest of those that were not "
                  "restarted."},
        {"promote",
         "The chosen member begins a generation, with the epoch key as its first write; the others "
         "follow it. No way back from here: if it fails, the next epoch fences it."},
        {"verify", "The new primary takes writes."},
        {0},
    };
    static const char *const counting[][2] = {
        {"prepare", "The target catches up, and the synchronous standbys go over to it, while "
                    "writes go on. Gives up after ten minutes."},
        {"handover", "The primary becomes read-only and ends its sessions, and the target gets its "
                     "last transaction. After ten seconds the primary is fenced instead; if the "
                     "target is silent, the old primary takes the writes again."},
        {"catchup", "The chosen member fetches what it lacks from another disconnected standby, "
                    "for a minute at most."},
        {"promote", "The chosen member applies its relay log, gets its synchronous standbys and "
                    "begins a generation; the others follow it. No way back from here: if it "
                    "fails, the next epoch fences it."},
        {0},
    };
    const struct repl_traits *traits = repl_traits(spec);
    const char *const(*table)[2] = traits->counts_txns ? counting
                                   : traits->in_place  ? sentences
                                                       : NULL;
    if (traits->managed && strcmp(step->name, "promote") == 0)
        return "The chosen member begins a generation; the others follow it. No way back from "
               "here: if it fails, the next epoch fences it.";
    for (; table && (*table)[0]; table++)
        if (strcmp(step->name, (*table)[0]) == 0)
            return (*table)[1];
    return step->does;
}
