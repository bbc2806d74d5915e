/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a delayed member, and the gates and steps that only an undo has. See
 * undo.h.
 */
#include "replication/core/undo/undo.h"

#include "gtm/base/assert.h"
#include "gtm/base/clock.h"
#include "replication/core/core_int.h"
#include "replication/core/drills/copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BYTES_PER_MS  50000u /* of WAL that is replayed, kept or rewound, for the forecast */
#define RESTART_MS    1000u
#define CHECKPOINT_MS 600000u

const char *const repl_harm_names[REPL_HARMS] = {
    "none", "dropped", "replaced", "deleted", "updated", "dropped_database", "altered"};
const char *const repl_delay_state_names[REPL_DELAY_STATES] = {"unavailable", "delaying", "held",
                                                               "replaying", "stopped"};
const char *const repl_undo_command_names[REPL_UNDO_COMMANDS] = {"hold", "release", "search",
                                                                 "look"};

int repl_delayed_member(const struct repl_view *view)
{
    int member = REPL_NOBODY;
    for (int m = 0; m < view->spec->members_count; m++) {
        if (view->spec->members[m].delay_ms)
            return m;
        if (view->reports[m] && view->reports[m]->db.delay.set.ms)
            member = m;
    }
    return member;
}

enum repl_delay_state repl_delay_state(const struct repl_view *view, int member,
                                       char why[REPL_TEXT_BYTES])
{
    const struct repl_report *report = repl_fresh_report(view, member);
    const struct repl_delay *delay = report ? &report->db.delay : NULL;
    const char *name = repl_member_name(view->spec, member);
    if (member < 0)
        repl__fmt(why, "no member of %s has a delay: %s", view->spec->name,
                  repl_traits(view->spec)->counts_txns
                      ? "only driver: postgresql can undo, so restore a backup"
                      : "give one the key delay");
    else if (member == view->own->member)
        repl__fmt(why, "%s is the primary, so nothing is delayed: gtmctl switchover run %s", name,
                  view->spec->name);
    else if (!report)
        repl__fmt(why, "the agent of %s is silent: start it", name);
    else if (report->doing == REPL_DO_REPLAY && delay->set.held)
        return REPL_DELAY_REPLAYS;
    else if (report->db.role != REPL_STANDBY || !report->sound)
        repl__fmt(why, "%s is not a running standby now%s%s", name, report->trouble[0] ? ": " : "",
                  report->trouble);
    else if (!delay->able)
        repl__fmt(why, "the agent of %s cannot read that member's delay: see its log", name);
    else if (!delay->set.ms)
        repl__fmt(why,
                  "the delay of %s begins when it follows the primary, and is no synchronous "
                  "standby any more",
                  name);
    else if (!delay->arrived && repl__has_left_history(view->own, report->db.position))
        repl__fmt(why, "%s has replayed writes that the primary lacks, and needs a new copy", name);
    else if (!delay->arrived && report->db.wal_gone)
        repl__fmt(why, "the primary no longer has the WAL that %s needs", name);
    else if (delay->set.stop.timeline)
        return delay->arrived ? REPL_DELAY_STOPPED : REPL_DELAY_REPLAYS;
    else
        return delay->set.held && delay->applied ? REPL_DELAY_HELD : REPL_DELAY_FOLLOWS;
    return REPL_DELAY_UNAVAILABLE;
}

/* The detail reads "NAME (12 MB behind), NAME (…)". */
bool repl_wal_not_kept(const struct repl_view *view, int keeper, int member)
{
    const struct repl_report *report = keeper < 0 ? NULL : view->reports[keeper];
    const char *detail = report ? repl_defect_detail(&report->flaws, REPL_DEFECT_WAL_NOT_KEPT) : "";
    const char *name = view->spec->members[member].name;
    for (const char *at = detail; *at && (at = strstr(at, name)); at++)
        if ((at == detail || at[-1] == ' ') && strncmp(at + strlen(name), " (", 2) == 0)
            return true;
    return false;
}

bool repl_search_lasts(const struct repl_view *view)
{
    int64_t at_ms = view->own->undo.search.at_ms;
    return at_ms && at_ms > view->wall_ms - REPL_SEARCH_LASTS_MS;
}

const struct repl_search_result *repl_search_answer(const struct repl_view *view, int member)
{
    const struct repl_report *report = member < 0 ? NULL : view->reports[member];
    return report && repl_search_lasts(view) && report->found.at_ms == view->own->undo.search.at_ms
               ? &report->found
               : NULL;
}

/* --- stops --- */

static const struct repl_suspect *find_suspect(const struct repl_view *view, int member,
                                               uint32_t xid)
{
    const struct repl_search_result *found = xid ? repl_search_answer(view, member) : NULL;
    for (unsigned i = 0; found && i < found->count; i++)
        if (found->suspects[i].xid == xid)
            return &found->suspects[i];
    return found && found->target.xid == xid ? &found->target : NULL;
}

static void explain_locked(const struct repl_view *view, int member,
                           const struct repl_suspect *suspect, char why[REPL_TEXT_BYTES])
{
    const char *name = repl_member_name(view->spec, member), *group = view->spec->name;
    if (suspect->step < suspect->steps && !suspect->partial)
        repl__fmt(why,
                  "%s has replayed the locks on the tables of step %u already, so they cannot be "
                  "read there. For the other tables: gtmctl undo look %s --before %u --step %u",
                  name, suspect->step, group, suspect->xid, suspect->step + 1);
    else
        repl__fmt(why,
                  "%s has replayed the locks of transaction %" PRIu32
                  " already, so its tables cannot be read there. The whole database cluster can "
                  "still go back: gtmctl undo run %s --before %" PRIu32,
                  name, suspect->xid, group, suspect->xid);
}

/* NULL, with why: the member cannot go to the stop before that transaction. */
static const struct repl_suspect *check_stop(const struct repl_view *view, int member, uint32_t xid,
                                             bool looks, char why[REPL_TEXT_BYTES])
{
    const struct repl_suspect *suspect = find_suspect(view, member, xid);
    const char *name = repl_member_name(view->spec, member), *group = view->spec->name;
    if (repl_delay_state(view, member, why) == REPL_DELAY_UNAVAILABLE)
        return NULL;
    const struct repl_database *db = &view->reports[member]->db;
    if (view->own->resting & repl_bit(member))
        repl__fmt(why, "%s is in maintenance: gtmctl replication maintenance %s %s off", name,
                  group, name);
    else if (!suspect || !suspect->back.timeline)
        repl__fmt(why,
                  "the last search has not found transaction %" PRIu32
                  " in the WAL that %s has yet to replay: gtmctl undo list %s",
                  xid, name, group);
    else if (looks && suspect->step > suspect->steps)
        repl__fmt(why, "the look before transaction %u ends with step %u", xid, suspect->steps);
    else if (looks &&
             (!suspect->look.timeline || (repl_position_compare(db->position, suspect->look) > 0 &&
                                          repl_position_compare(db->position, suspect->back) <= 0)))
        explain_locked(view, member, suspect, why);
    else if (looks ? suspect->look_closed : suspect->back_closed)
        repl__fmt(why,
                  "%s would take no connections before transaction %u, because a transaction with "
                  "over 64 subtransactions is open in all WAL that it has. Restore a backup with "
                  "recovery_target_xid = %u and recovery_target_inclusive = off",
                  name, xid, xid);
    else if (repl__may_replay_to(view, member, db, looks ? suspect->look : suspect->back, why))
        return suspect;
    return NULL;
}

/* Later than any request that the agent has obeyed, whatever the clocks say. */
static void stamp_request(const struct repl_view *view, int member, struct repl_undo *undo)
{
    const struct repl_report *report = member < 0 ? NULL : view->reports[member];
    int64_t last_ms = report && report->db.delay.set.order_ms > undo->at_ms
                          ? report->db.delay.set.order_ms
                          : undo->at_ms;
    undo->at_ms = view->wall_ms > last_ms ? view->wall_ms : last_ms + 1;
}

/* DROP DATABASE does its harm before its commit, so an undo also discards the commits between. */
static uint64_t lost_earlier(const struct repl_suspect *suspect)
{
    return suspect->harm == REPL_HARM_DATABASE ? suspect->lacks : 0;
}

static void set_stop(const struct repl_view *view, int member, const struct repl_suspect *suspect,
                     struct repl_position stop, struct repl_undo *undo)
{
    stamp_request(view, member, undo);
    undo->held = true;
    undo->stop = stop;
    undo->xid = suspect->xid;
    undo->time_ms = suspect->time_ms;
    undo->lacks = lost_earlier(suspect);
}

static void release_hold(const struct repl_view *view, int member, struct repl_undo *undo)
{
    stamp_request(view, member, undo);
    *undo = (struct repl_undo){.at_ms = undo->at_ms};
}

/* --- commands --- */

/* False, with ret->text: it is refused. A hold is taken whenever it may yet be of use. */
static bool apply_command(const struct repl_view *view, enum repl_undo_command command,
                          struct repl_search before, struct repl_change *ret)
{
    struct repl_undo *undo = &ret->own.undo;
    int member = repl_delayed_member(view);
    const char *name = repl_member_name(view->spec, member);
    bool there = repl_delay_state(view, member, ret->text) != REPL_DELAY_UNAVAILABLE;
    if (command == REPL_UNDO_RELEASE && (member >= 0 || undo->held)) {
        release_hold(view, member, undo);
        repl__fmt(ret->text,
                  "%s replays again, and a transaction whose delay has passed can no "
                  "longer be undone",
                  name);
    } else if (command == REPL_UNDO_HOLD && member >= 0 && member != view->own->member) {
        const struct repl_report *report = view->reports[member];
        /* After a restore of etcd only the agent knows of its stop, which a hold must not end. */
        if (report && report->db.delay.set.order_ms > undo->at_ms)
            undo->stop = report->db.delay.set.stop;
        stamp_request(view, member, undo);
        undo->held = true;
        repl__fmt(ret->text, "%s replays no further commit until gtmctl undo release %s", name,
                  view->spec->name);
    } else if (command == REPL_UNDO_SEARCH && there) {
        int64_t last_ms = undo->search.at_ms;
        undo->search = before;
        undo->search.at_ms = view->wall_ms > last_ms ? view->wall_ms : last_ms + 1;
        repl__fmt(ret->text, "the agent of %s reads the WAL that is not replayed there yet", name);
    } else if (command == REPL_UNDO_LOOK) {
        const struct repl_suspect *suspect = check_stop(view, member, before.xid, true, ret->text);
        if (!suspect)
            return false;
        /* Somebody else's search must not take this look past the tables that were asked for. */
        if (before.step != suspect->step && (before.step > 1 || suspect->step > 1))
            return repl__refuse(ret->text,
                                "the last search was for another step: repeat the command");
        set_stop(view, member, suspect, suspect->look, undo);
        repl__fmt(ret->text,
                  "%s restarts and replays up to transaction %" PRIu32
                  "; after that no earlier transaction can be undone",
                  name, suspect->xid);
    } else {
        return false;
    }
    return true;
}

int repl_undo_apply(const struct repl_view *view, enum repl_undo_command command,
                    struct repl_search before, struct repl_change *ret, struct gtm_error *err)
{
    static const char *const verbs[REPL_UNDO_COMMANDS] = {"undo hold", "undo release", "undo list",
                                                          "undo look"};
    int rc = repl__open_change(view, false, ret, err);
    if (rc)
        return rc;
    if (view->own->undo.runs && command != REPL_UNDO_HOLD)
        return gtm_error_set(err, GTM_ESTATE, "an undo is running: gtmctl operation show %s",
                             view->own->operation);
    if (!apply_command(view, command, before, ret))
        return gtm_error_set(err, GTM_ESTATE, "%s", ret->text);
    ret->verb = verbs[command];
    return GTM_OK;
}

/* --- the plan of an undo --- */

static void explain_discarded(uint32_t xid, int64_t time_ms, uint64_t earlier,
                              char out[REPL_TEXT_BYTES])
{
    char time[GTM_TIME_TEXT_BYTES], during[64] = "";
    if (earlier)
        snprintf(during, sizeof(during), " the %" PRIu64 " commits made while it ran,", earlier);
    repl__fmt(out, "transaction %" PRIu32 " of %s,%s and every commit after it", xid,
              gtm_time_format(time_ms, time), during);
}

/* A member that lacks its own WAL may still fetch it from an archive. */
static void gate_rewind(const struct repl_view *view, struct repl_plan *plan)
{
    const struct repl_spec *spec = view->spec;
    uint32_t copied = 0, away = 0;
    unsigned voters = 0;
    char set[REPL_SET_BYTES];
    for (int m = 0; m < spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (!report || m == plan->to)
            continue;
        bool lacks = repl_wal_not_kept(view, m, plan->to);
        bool there = repl_fresh_report(view, m) && !(view->own->resting & repl_bit(m));
        copied |= there && (!report->db.can_rewind || lacks) ? repl_bit(m) : 0;
        away |= there || spec->members[m].async ? 0 : repl_bit(m);
        voters += there && !spec->members[m].async && report->db.can_rewind &&
                  (!lacks || report->flaws.fetches);
    }
    bool waits = voters < spec->acks && !spec->go_on_alone;
    repl_set_text(spec, away && waits ? away : copied, set);
    if (away && waits)
        repl__add_gate(
            plan, "rewind", REPL_GATE_BLOCKED,
            "gtm does not rewind a member that is unreachable or in maintenance (%s), so no "
            "write could commit afterwards. Bring it back, or end its maintenance",
            set);
    else if (copied && waits)
        repl__add_gate(
            plan, "rewind", REPL_GATE_BLOCKED,
            "%s cannot be rewound, so no write could commit until a full copy is made. Set "
            "sync.when_no_voter to continue for that time, or copy the tables back: "
            "gtmctl undo look --help",
            set);
    else if (copied)
        repl__add_gate(
            plan, "rewind", REPL_GATE_WARNED,
            "a rewind of %s may fail, and gtm then makes a full copy: gtmctl replication "
            "preflight %s",
            set, spec->name);
    else
        repl__add_gate(
            plan, "rewind", REPL_GATE_OK,
            "the other members are rewound. Each first saves the discarded WAL, as far as "
            "it fits into half of its free disk space");
}

static void gate_prepared(const struct repl_view *view, const struct repl_suspect *suspect,
                          struct repl_plan *plan)
{
    const struct repl_search_result *found = repl_search_answer(view, plan->to);
    bool named = suspect == &found->target;
    if (suspect->revives)
        repl__add_gate(plan, "prepared", REPL_GATE_WARNED,
                       "%u prepared transactions are open again afterwards, with their locks%s%s. "
                       "End each with COMMIT PREPARED or ROLLBACK PREPARED",
                       suspect->revives, named ? ": " : "", named ? found->revived : "");
    if (suspect->prepared)
        repl__add_gate(
            plan, "rollback", REPL_GATE_WARNED,
            "transaction %u was committed in two phases, and %s", suspect->xid,
            view->own->undo.search.time_ms ? "stays prepared, because the search was for a time. "
                                             "If it is the mistake, give its ID to --before"
            : suspect->unnamed ? "gtm rolls it back only if the agent can log in to its database. "
                                 "The search could not read the names there, so check pg_hba.conf"
                               : "gtm rolls it back. Its branches in other systems stay committed");
}

void repl__gate_undo(const struct repl_view *view, const struct repl_request *request,
                     struct repl_plan *plan)
{
    int member = repl_delayed_member(view);
    char text[REPL_TEXT_BYTES];
    const struct repl_suspect *suspect = check_stop(view, member, request->before, false, text);
    if (!suspect) {
        repl__add_gate(plan, "target", REPL_GATE_BLOCKED, "%s", text);
        return;
    }
    plan->to = member;
    char discarded[REPL_TEXT_BYTES];
    explain_discarded(suspect->xid, suspect->time_ms, lost_earlier(suspect), discarded);
    repl__explain_losses(view, member, true, text);
    repl__fmt(plan->loses, "%s%s%s", discarded, text[0] ? "; " : "", text);
    if (view->reports[member]->db.unreachable)
        repl__add_gate(plan, "target", REPL_GATE_BLOCKED, "%s does not listen on its address",
                       repl_member_name(view->spec, member));
    else
        repl__add_gate(
            plan, "target", REPL_GATE_OK, "%s in %s has not replayed transaction %" PRIu32,
            repl_member_name(view->spec, member), view->spec->members[member].region, suspect->xid);
    if (repl__can_seal(view, repl__present(view))) {
        repl__add_gate(plan, "seal", REPL_GATE_OK, "gtm can reach the members that fence %s",
                       repl_member_name(view->spec, plan->from));
    } else {
        repl__explain_missing(view, repl__present(view), text);
        repl__add_gate(plan, "seal", REPL_GATE_BLOCKED, "%s. Bring it back, or fail over first",
                       text);
    }
    repl__add_gate(plan, "discards", REPL_GATE_WARNED,
                   "%" PRIu64 " later commits are discarded too, and so are all from now until the "
                   "primary stops. To take back only a table, use gtmctl undo look %s --before %u",
                   suspect->commits_since, view->spec->name, (unsigned)suspect->xid);
    repl__add_gate(plan, "outside", REPL_GATE_WARNED,
                   "sequences hand out their numbers a second time. Logical replication consumers, "
                   "caches such as Redis, and other systems keep what they got from the discarded "
                   "commits. Backups made since the transaction lie on the abandoned timeline, so "
                   "take a new one");
    gate_prepared(view, suspect, plan);
    gate_rewind(view, plan);
}

static uint32_t forecast_ms(uint64_t from_lsn, uint64_t to_lsn)
{
    uint64_t ms = to_lsn > from_lsn ? (to_lsn - from_lsn) / BYTES_PER_MS : 0;
    return RESTART_MS + (ms < REPL_FORECAST_MAX_MS ? (uint32_t)ms : REPL_FORECAST_MAX_MS);
}

void repl__forecast_undo(const struct repl_view *view, const struct repl_request *request,
                         struct repl_plan *plan)
{
    const struct repl_suspect *suspect = find_suspect(view, plan->to, request->before);
    if (!suspect)
        return;
    uint64_t end_lsn = repl_search_answer(view, plan->to)->end_lsn;
    uint32_t rewind_ms = 2 * forecast_ms(suspect->back.lsn, end_lsn);
    for (size_t i = 0; i < plan->steps_count; i++) {
        if (strcmp(plan->steps[i].kind->name, "replay") == 0)
            plan->steps[i].forecast_ms =
                forecast_ms(view->reports[plan->to]->db.position.lsn, end_lsn);
        if (strcmp(plan->steps[i].kind->name, "verify") == 0 && view->spec->acks) {
            plan->steps[i].forecast_ms += rewind_ms;
            plan->outage_ms += rewind_ms;
        }
    }
    plan->lossless = false;
    plan->loses_writes = true;
    plan->loss_ms = view->wall_ms > suspect->time_ms ? view->wall_ms - suspect->time_ms : 0;
    plan->loss_bytes =
        end_lsn > suspect->back.lsn ? (int64_t)((end_lsn - suspect->back.lsn) & INT64_MAX) : 0;
}

/* --- its steps --- */

void repl__begin_undo(const struct repl_view *view, const struct repl_request *request, int member,
                      struct repl_change *ret)
{
    const struct repl_suspect *suspect = find_suspect(view, member, request->before);
    gtm_invariant(suspect != NULL, "the gate has found the transaction");
    set_stop(view, member, suspect, suspect->back, &ret->own.undo);
    ret->own.undo.runs = true;
    ret->own.next = member;
    size_t len = strlen(ret->op.with); /* it begins with the overridden rules */
    snprintf(ret->op.with + len, sizeof(ret->op.with) - len, "%sbefore transaction %" PRIu32,
             len ? ", " : "", suspect->xid);
    snprintf(ret->op.to, sizeof(ret->op.to), "%s", repl_member_name(view->spec, member));
    memcpy(ret->own.wanted, ret->op.to, sizeof(ret->own.wanted));
}

static void explain_replay(const struct repl__turn *t, const struct repl_report *report,
                           struct gtm_step_check *check)
{
    const struct repl_own *own = &t->change->own;
    const char *name = repl__name(t, own->next);
    char left[REPL_BYTES_TEXT];
    if (!report)
        repl__fmt(check->text, "the agent of %s is silent, or its data is not sound", name);
    else if (report->trouble[0])
        repl__fmt(check->text, "%s: %s", name, report->trouble);
    else if (repl__is_at_undo_stop(own, &report->db))
        repl__fmt(check->text, "%s keeps the WAL that will be discarded", name);
    else if (report->db.position.timeline && report->db.position.lsn < own->undo.stop.lsn)
        repl__fmt(check->text, "%s has %s of WAL left to replay", name,
                  repl_bytes_text(own->undo.stop.lsn - report->db.position.lsn, left));
    else
        repl__fmt(check->text, "%s restarts", name);
}

/* Writes go on meanwhile. No failover can begin, so this gives way to the need for one. */
enum gtm_check_result repl__check_replay(void *ctx, const struct gtm_operation *op,
                                         struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *report = repl__epoch_report(t, own->next);
    const struct repl_report *old = repl__epoch_report(t, own->member);
    if (repl__rule_now_refuses(t, op, check))
        return GTM_STEP_GIVE_UP;
    if (report && repl__is_at_undo_stop(own, &report->db) && report->db.delay.kept) {
        /* Its agent could not stop it in the middle of that checkpoint. */
        bool busy = old && old->db.role == REPL_PRIMARY && strcmp(old->prepared, op->id) != 0 &&
                    check->waited_ms <= CHECKPOINT_MS && !repl_is_lost(t->view, NULL);
        repl__fmt(check->text, "%s stands before transaction %" PRIu32 "%s",
                  repl__name(t, own->next), own->undo.xid,
                  busy ? ", and the primary makes a checkpoint" : "");
        return busy ? GTM_STEP_WAIT : repl__step_done(check, "claim");
    }
    if (check->waited_ms > REPL_OVERDUE_MS && repl_is_lost(t->view, check->text))
        return GTM_STEP_GIVE_UP;
    explain_replay(t, report, check);
    if (own->next < 0 || repl__is_silent(t->view, own->next, REPL_OVERDUE_MS))
        return GTM_STEP_GIVE_UP;
    if (report && repl_position_compare(report->db.position, own->undo.stop) > 0) {
        repl__fmt(check->text, "%s had replayed past transaction %" PRIu32 "; nothing was changed",
                  repl__name(t, own->next), own->undo.xid);
        return GTM_STEP_GIVE_UP;
    }
    const struct repl_report *last = t->view->reports[own->next];
    return last && last->trouble[0] && check->waited_ms > REPL_MISSING_MS ? GTM_STEP_STUCK
                                                                          : GTM_STEP_WAIT;
}

/* U4: the step before this one has fenced the old primary, as far as a failover would. */
enum gtm_check_result repl__check_elect_delayed(void *ctx, const struct gtm_operation *op,
                                                struct gtm_step_check *check)
{
    struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *report = repl__epoch_report(t, own->next);
    char at[REPL_POSITION_BYTES];
    if (own->promotions)
        return repl__check_elect(ctx, op, check);
    if (!report || !report->fenced || !repl__is_at_undo_stop(own, &report->db)) { /* U3 */
        explain_replay(t, report, check);
        return GTM_STEP_WAIT;
    }
    t->chosen = own->next;
    repl__fmt(check->text, "%s, at %s", repl__name(t, t->chosen),
              repl_position_label(t->view->spec, report->db.position, at));
    return repl__step_done(check, "promote");
}

void repl__note_undo(const struct repl__turn *t, struct gtm_operation *op)
{
    struct repl_own *own = &t->change->own;
    char discarded[REPL_TEXT_BYTES], others[REPL_TEXT_BYTES];
    if (!own->undo.runs)
        return;
    if (own->promotions) {
        repl__fmt(op->loses, "an unknown part of the commits from transaction %" PRIu32 " on",
                  own->undo.xid);
        return;
    }
    int64_t now_ms = t->view->wall_ms;
    own->loss = (struct repl_loss){
        .epoch = own->epoch,
        .most_ms = now_ms > own->undo.time_ms ? (uint64_t)(now_ms - own->undo.time_ms) : 0};
    memcpy(own->loss.operation, op->id, sizeof(op->id));
    snprintf(own->loss.member, sizeof(own->loss.member), "%s", repl__name(t, own->member));
    explain_discarded(own->undo.xid, own->undo.time_ms, own->undo.lacks, discarded);
    memcpy(others, op->loses, sizeof(others));
    repl__fmt(op->loses, "%s%s%s", discarded, others[0] ? "; " : "", others);
    op->loses_writes = true;
}

void repl__end_undo(const struct repl_view *view, struct repl_own *own)
{
    if (own->undo.runs && own->named >= 0 && view->spec->members[own->named].delay_ms)
        release_hold(view, own->named, &own->undo);
    own->undo.runs = false;
}
