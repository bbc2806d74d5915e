/* SPDX-License-Identifier: Apache-2.0
 *
 * Initialisation gives a group its first epoch, or its next one after etcd was restored from a
 * backup. The member that is the primary stays the primary. Nothing is guessed: every agent must
 * have reported, and exactly one must have a writer.
 */
#include "replication/core/core_int.h"

bool repl__store_is_behind(const struct repl_saved_state *saved, const struct repl_view *view)
{
    return repl__epoch_rank(saved->epoch, saved->state) >
               repl__epoch_rank(view->own->epoch, view->own->state) ||
           saved->sync_version > view->sync->version;
}

bool repl__is_restored(const struct repl_view *view)
{
    return view->store_epoch > 1 && view->store_epoch > view->own->store_epoch;
}

static bool is_unheard_since_restore(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    return repl__is_restored(view) && !view->spec->members[member].leaving &&
           !(report && report->store_epoch >= view->store_epoch);
}

int repl__find_ahead(const struct repl_view *view)
{
    int64_t rank = repl__epoch_rank(view->own->epoch, view->own->state);
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (report && (repl__epoch_rank(report->epoch, report->state) > rank ||
                       report->sync_version > view->sync->version))
            return m;
    }
    return REPL_NOBODY;
}

int repl_member_ahead(const struct repl_view *view)
{
    int ahead = repl__find_ahead(view);
    if (ahead >= 0)
        return ahead;
    for (int m = 0; view->own->epoch && m < view->spec->members_count; m++)
        if (is_unheard_since_restore(view, m))
            return m;
    return REPL_NOBODY;
}

/* Who writes is the same in the last two states of an epoch. */
static int64_t writer_rank(const struct repl_report *report)
{
    return repl__epoch_rank(report->epoch,
                            report->state == REPL_ACTIVE ? REPL_PROMOTING : report->state);
}

/* Returns false, with the reason in out, while the role of some member is unknown. */
static bool all_have_reported(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    uint32_t silent = 0;
    char set[REPL_SET_BYTES];
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (view->spec->members[m].leaving)
            continue;
        if (report && report->db.role == REPL_UNKNOWN)
            return repl__refuse(out, "%s cannot be inspected: %s", view->spec->members[m].name,
                                report->trouble);
        if (report && report->epoch && report->db.role == REPL_STARTING &&
            repl_traits(view->spec)->in_memory)
            return repl__refuse(out, "%s loads its data, which may be the newest",
                                view->spec->members[m].name);
        silent |= report && !is_unheard_since_restore(view, m) ? 0 : repl_bit(m);
    }
    if (silent)
        repl__fmt(out,
                  "no agent reports for %s: start %s there, or remove the member from the "
                  "database cluster",
                  repl_set_text(view->spec, silent, set), repl_traits(view->spec)->unit);
    return !silent;
}

/* By the data, since an agent may know of a promotion and not have stopped its server yet, or of a
 * seal that led to none. Between two that run, the timeline alone may be somebody's slip. */
static bool is_deposed(const struct repl_view *view, const struct repl_report *writer)
{
    /* A MySQL that does not run cannot say whose data it has, but its agent remembers that. */
    bool unknown_id = !writer->db.system_id && !repl_traits(view->spec)->in_place;
    uint64_t system_id = unknown_id ? writer->system_id : writer->db.system_id;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *other = view->reports[m];
        if (other && other->epoch && other->sound && other->db.system_id == system_id &&
            repl__timeline(&other->db) > repl__timeline(&writer->db) &&
            (other->db.role != REPL_PRIMARY || writer_rank(other) > writer_rank(writer) ||
             other->db.stamped_epoch > writer->db.stamped_epoch))
            return true;
    }
    return false;
}

/* Returns REPL_NOBODY, with the reason in out, unless there is exactly one and it runs. */
static int find_only_writer(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    uint32_t writers = 0;
    int stopped = REPL_NOBODY;
    char set[REPL_SET_BYTES];
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (report && report->db.writer && report->sound && !is_deposed(view, report))
            writers |= repl_bit(m);
        if (report && report->epoch && report->sound && report->db.role == REPL_STOPPED)
            stopped = m;
    }
    bool in_memory = repl_traits(view->spec)->in_memory;
    if (repl_count(writers) > 1 && in_memory) {
        repl__fmt(out,
                  "%s are each a primary with data: keep one, and empty the others (FLUSHALL); "
                  "their agents then copy the one",
                  repl_set_text(view->spec, writers, set));
        return REPL_NOBODY;
    }
    if (repl_count(writers) > 1) {
        repl__fmt(out, "%s are each a primary: keep one, %s",
                  repl_set_text(view->spec, writers, set),
                  repl_traits(view->spec)->managed
                      ? "and make the others its standbys"
                      : "stop the others and move their data away; their agents then copy the one");
        return REPL_NOBODY;
    }
    int writer = writers ? __builtin_ctz(writers) : REPL_NOBODY;
    if (writer >= 0 && view->reports[writer]->db.role == REPL_PRIMARY)
        return writer;
    if (writer >= 0)
        repl__fmt(out, "the primary, %s, does not run: start it", view->spec->members[writer].name);
    else if (stopped >= 0)
        repl__fmt(out, "%s is stopped, and may be the furthest: start it",
                  view->spec->members[stopped].name);
    else if (in_memory)
        repl__fmt(out, "no member is a primary with data: on the one that is to be, run REPLICAOF "
                       "NO ONE, and SET any key if it has none");
    else
        repl__fmt(out, "no member is a primary: start or promote the one that is furthest");
    return REPL_NOBODY;
}

int64_t repl__initialise_on(const struct repl_view *view, int writer, struct repl_change *ret)
{
    int64_t epoch = view->own->epoch, version = view->sync->version;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        epoch = report && report->epoch > epoch ? report->epoch : epoch;
        version = report && report->sync_version > version ? report->sync_version : version;
    }
    const struct repl_database *db = &view->reports[writer]->db;
    int64_t last = epoch > view->spec->past_epoch ? epoch : view->spec->past_epoch;
    ret->own = (struct repl_own){.epoch = last + 1,
                                 .state = REPL_ACTIVE,
                                 .member = writer,
                                 .named = writer,
                                 .next = REPL_NOBODY,
                                 .source = REPL_NOBODY,
                                 .system_id = db->system_id,
                                 .timeline = db->position.timeline,
                                 .floor = db->position,
                                 .history = db->history,
                                 .history_timeline = db->position.timeline,
                                 .since_ms = view->wall_ms,
                                 .store_epoch = view->store_epoch};
    ret->sync = (struct repl_sync){.version = version + 1, .untouched = true};
    ret->has_own = ret->has_sync = ret->has_lineage = true;
    return epoch;
}

bool repl__initialise(const struct repl_view *view, struct repl_change *ret)
{
    int writer =
        all_have_reported(view, ret->text) ? find_only_writer(view, ret->text) : REPL_NOBODY;
    if (writer < 0)
        return false;
    int64_t epoch = repl__initialise_on(view, writer, ret);
    ret->verb = "replication found";
    repl__fmt(ret->text, "%s is the primary%s", view->spec->members[writer].name,
              epoch ? "; etcd was behind the agents" : "");
    return true;
}
