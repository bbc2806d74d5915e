/* SPDX-License-Identifier: Apache-2.0
 *
 * See preflight.h. Defects count by a member's last report, however old: a lost primary sends no
 * other.
 */
#include "replication/core/checks/preflight.h"

#include "replication/core/core_int.h"
#include "replication/core/member/lease.h"
#include "replication/core/member/log_voter.h"

#include <string.h>

#define REGIONS_MIN 3u
#define ASKS        "when the primary's host is lost, the failover waits for an approval"

const char *const repl_verdict_names[REPL_VERDICTS] = {"ok", "note", "warning", "blocks"};

/* Before the initialisation, this is the first member that reports as a primary. */
static int primary_of(const struct repl_view *view)
{
    for (int m = 0; !view->own->epoch && m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->db.role == REPL_PRIMARY)
            return m;
    return view->own->member;
}

/* --- members --- */

static bool voids_proof(const struct repl_view *view, int m, enum repl_defect kind)
{
    if (!repl__has_defect(view, m, kind))
        return false;
    if (kind == REPL_DEFECT_NO_INSPECTION)
        return true;
    if (m == primary_of(view))
        return view->spec->acks && repl_defect_kinds[kind].voids_seal;
    if (kind == REPL_DEFECT_FLUSH)
        return view->sync->seal.voters & repl_bit(m);
    /* Without a seal, the bound on the loss rests on what the successor says it has flushed. */
    return kind == REPL_DEFECT_FSYNC &&
           (view->sync->seal.acks ? view->sync->seal.voters & repl_bit(m)
                                  : !view->spec->members[m].async);
}

/* What only the reports together show. */
static void add_derived_defects(const struct repl_view *view, int m, struct repl_defects *defects)
{
    int primary = primary_of(view);
    const struct repl_report *report = view->reports[m],
                             *first = primary < 0 ? NULL : view->reports[primary];
    char text[REPL_TEXT_BYTES];
    if (report->trouble[0])
        repl_defect_add(defects, REPL_DEFECT_AGENT_ERROR, "");
    if (report->set_back && !repl_traits(view->spec)->in_place && (report->sound || m == primary))
        repl_defect_add(defects,
                        report->sound || report->db.role == REPL_EMPTY ? REPL_DEFECT_SET_BACK
                                                                       : REPL_DEFECT_RAN_RESTORED,
                        "");
    if (repl__is_unwatched(view, m))
        repl_defect_add(defects, REPL_DEFECT_UNWATCHED, "");
    if (view->spec->members[m].log) /* it has no settings to compare */
        return;
    int voter = repl_log_gap(view, m);
    if (voter >= 0)
        repl_defect_add(defects, REPL_DEFECT_LOG_GAP, view->spec->members[voter].name);
    if (!defects->checked)
        repl_defect_add(defects, REPL_DEFECT_UNCHECKED, "its server has not answered");
    if (m == primary && defects->checked && !defects->parity.known &&
        view->spec->driver == REPL_POSTGRESQL)
        repl_defect_add(defects, REPL_DEFECT_UNSCANNED, "that its agent has failed to check");
    if (report->db.delayed && !view->spec->members[m].delay_ms)
        repl_defect_add(defects, REPL_DEFECT_DELAYED, "");
    if (m == view->own->member && report->db.role == REPL_PRIMARY && !report->db.braked &&
        !view->own->operation[0] && !repl_traits(view->spec)->in_place)
        repl_defect_add(defects, REPL_DEFECT_NO_RESTART_STANDBY, "");
    if (first && first->flaws.version && defects->version &&
        first->flaws.version != defects->version) {
        repl__fmt(text, "%u, the primary's %u", defects->version, first->flaws.version);
        repl_defect_add(defects, REPL_DEFECT_VERSION, text);
    }
    repl_compare_parity(view, m, primary, defects);
    uint32_t archiving = 0;
    for (int other = 0; other < view->spec->members_count; other++)
        if (view->reports[other] && view->reports[other]->flaws.archives)
            archiving |= repl_bit(other);
    if (archiving && defects->checked && !defects->archives)
        repl_defect_add(defects, REPL_DEFECT_NO_ARCHIVE,
                        repl_set_text(view->spec, archiving, text));
}

struct walk {
    repl_check_fn *visit;
    void *arg;
    enum repl_verdict worst;
};

static void emit_check(struct walk *walk, const struct repl_check *check)
{
    if (check->verdict > walk->worst)
        walk->worst = check->verdict;
    walk->visit(walk->arg, check);
}

static void check_member(const struct repl_view *view, int m, struct walk *walk)
{
    const struct repl_report *report = view->reports[m];
    struct repl_defects defects = report->flaws;
    char found[REPL_DEFECT_BYTES];
    add_derived_defects(view, m, &defects);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++) {
        if (!repl_defect_has(&defects, kind) || (kind == REPL_DEFECT_DELAY_SLOT && defects.fetches))
            continue;
        const struct repl_defect_kind *row = &repl_defect_kinds[kind];
        struct repl_check check = {.name = row->name,
                                   .member = m,
                                   .cost = row->cost,
                                   .fix = row->fix,
                                   .takes = row->takes};
        bool accepted = repl_defect_accepted(&defects, kind);
        check.verdict = voids_proof(view, m, kind) ? REPL_CHECK_BLOCKS
                        : row->note || accepted    ? REPL_CHECK_NOTE
                                                   : REPL_CHECK_WARNING;
        repl__fmt(check.found, "%s%s%s",
                  kind == REPL_DEFECT_AGENT_ERROR ? report->trouble
                                                  : repl_defect_text(&defects, kind, found),
                  !accepted                              ? ""
                  : repl_traits(view->spec)->counts_txns ? " (accepted in its agent's file)"
                                                         : " (accepted by gtm.accept)",
                  repl_fresh_report(view, m) ? "" : " (by its last report)");
        emit_check(walk, &check);
    }
}

/* --- proofs: each writes its evidence, and returns a verdict --- */

static enum repl_verdict ok_or_blocks(bool is)
{
    return is ? REPL_CHECK_OK : REPL_CHECK_BLOCKS;
}

static enum repl_verdict prove_initialised(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    bool initialised = view->own->epoch && repl_member_ahead(view) < 0;
    if (initialised)
        repl__fmt(out, "%s holds the epoch", repl_member_name(view->spec, view->own->member));
    else
        repl__fmt(out, "%s", view->own->epoch ? "etcd may be behind the agents" : "not yet");
    return ok_or_blocks(initialised);
}

/* Whether a failover can do without them is for `voters` and `successor` to say. */
static enum repl_verdict prove_agents(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char set[REPL_SET_BYTES];
    uint32_t silent = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        silent |= repl_fresh_report(view, m) ? 0 : repl_bit(m);
    if (silent)
        repl__fmt(out, "silent: %s", repl_set_text(view->spec, silent, set));
    else
        repl__fmt(out, "every agent reports");
    return silent ? REPL_CHECK_WARNING : REPL_CHECK_OK;
}

static enum repl_verdict prove_regions(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    repl__fmt(out, "regions that vote on whether the primary is lost: %u", view->spec->vantages);
    return view->spec->vantages >= REGIONS_MIN ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

static enum repl_verdict prove_settings(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char found[REPL_DEFECT_BYTES];
    for (int m = 0; m < view->spec->members_count; m++)
        for (enum repl_defect kind = 0; view->reports[m] && kind < REPL_DEFECTS; kind++)
            if (voids_proof(view, m, kind)) {
                repl__fmt(out, "%s: %s: %s", view->spec->members[m].name,
                          repl_defect_text(&view->reports[m]->flaws, kind, found),
                          repl_defect_kinds[kind].cost);
                return REPL_CHECK_BLOCKS;
            }
    repl__fmt(out, "no member reports a setting that voids a proof");
    return REPL_CHECK_OK;
}

static uint32_t present_standbys(const struct repl_view *view)
{
    return repl__present(view) & ~repl_bit(view->own->member);
}

static uint32_t successors(const struct repl_view *view)
{
    uint32_t set = present_standbys(view) & repl__candidates(view, view->own->member);
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->db.role != REPL_STANDBY)
            set &= ~repl_bit(m);
    return set & ~view->own->rebuilding;
}

bool repl_has_successor(const struct repl_view *view)
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (m != view->own->member && report && !repl_never_leads(&view->spec->members[m]) &&
            !repl__is_silent(view, m, REPL_OVERDUE_MS) && report->sound && !report->db.delayed &&
            !report->db.unreachable && repl__barring_defect(view, m) == REPL_DEFECTS)
            return true;
    }
    return false;
}

static enum repl_verdict prove_voters(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char needs[REPL_TEXT_BYTES];
    if (!repl__can_seal(view, present_standbys(view))) {
        repl__explain_missing(view, present_standbys(view), out);
        return REPL_CHECK_BLOCKS;
    }
    repl_explain_needs(view, needs);
    repl__fmt(out, "fencing needs %s, which gtm can reach", needs);
    return REPL_CHECK_OK;
}

static enum repl_verdict prove_successor(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char set[REPL_SET_BYTES];
    uint32_t fit = successors(view) & ~repl__barred(view);
    /* A synchronous standby that streams has received that WAL, and only has to replay it. */
    for (int m = 0; m < view->spec->members_count; m++)
        if (repl_log_gap(view, m) >= 0 &&
            !((view->sync->seal.voters & repl_bit(m)) && view->reports[m]->db.streaming))
            fit &= ~repl_bit(m);
    if (!fit && successors(view))
        repl__fmt(out, "only an operator can fail over to %s: see the findings there",
                  repl_set_text(view->spec, successors(view), set));
    else
        repl__fmt(out, "%s can take over", repl_set_text(view->spec, fit, set));
    return ok_or_blocks(fit != 0);
}

static enum repl_verdict prove_spread(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const char *region = view->spec->members[view->own->member].region;
    uint32_t left = present_standbys(view);
    for (int m = 0; m < view->spec->members_count; m++)
        if (strcmp(view->spec->members[m].region, region) == 0)
            left &= ~repl_bit(m);
    bool enough = (left & successors(view)) && (!view->spec->acks || repl__can_seal(view, left));
    repl__fmt(out, "%s members are available outside %s", enough ? "enough" : "too few", region);
    return enough ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

static enum repl_verdict prove_same_region(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char set[REPL_SET_BYTES];
    uint32_t near = successors(view) & ~repl__barred(view) & repl__home_members(view);
    repl__fmt(out, "%s can take over within %s", repl_set_text(view->spec, near, set),
              repl__home_name(view));
    return near ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

/* The owner has chosen this risk, so it is only a note while it is as small as it can be. */
static enum repl_verdict prove_region_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    uint32_t far = successors(view) & ~repl__home_members(view);
    int64_t lag_ms = repl_least_lag_ms(view, far);
    uint64_t most_ms = view->spec->rpo_ms ? view->spec->rpo_ms : REPL_AWAY_MS;
    if (!far) {
        repl__fmt(out, "no standby outside %s can take over", repl__home_name(view));
        return REPL_CHECK_WARNING;
    }
    if (repl__explain_region_loss(view, out))
        return lag_ms >= 0 && (uint64_t)lag_ms <= most_ms ? REPL_CHECK_NOTE : REPL_CHECK_WARNING;
    repl__fmt(out, "commits wait for another region, since %s has too few standbys",
              repl__home_name(view));
    return REPL_CHECK_OK;
}

static enum repl_verdict prove_store_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    bool stops = view->spec->on_store_loss != REPL_KEEP;
    repl__fmt(out, "on_store_loss is %s: a primary that is cut off %s",
              repl_store_loss_names[view->spec->on_store_loss], stops ? "stops" : "keeps writing");
    return ok_or_blocks(stops);
}

static enum repl_verdict prove_guard(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const char *name = repl_member_name(view->spec, view->own->member);
    const char *why = repl_why_unguarded(view, view->own->member);
    repl__fmt(out, "%s: %s", name,
              why ? why : "its watchdog kills it when its write lease expires");
    for (int m = 0; !why && m < view->spec->members_count; m++)
        if ((successors(view) & repl_bit(m)) && view->reports[m]->guard_trouble[0]) {
            repl__fmt(out, "%s has one; but %s: %s", name, view->spec->members[m].name,
                      view->reports[m]->guard_trouble);
            return REPL_CHECK_WARNING;
        }
    return ok_or_blocks(!why);
}

static enum repl_verdict prove_min_replicas(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_report *primary = view->reports[view->own->member];
    const char *name = repl_member_name(view->spec, view->own->member);
    bool holds = !view->spec->strict && primary && primary->db.tether_ms;
    if (holds)
        repl__fmt(out, "%s refuses writes within %u s when it is cut off", name,
                  primary->db.tether_ms / 1000);
    else
        repl__fmt(out, "only its agent can stop %s", name);
    bool may_come = !view->spec->strict && !repl_traits(view->spec)->managed;
    return holds ? REPL_CHECK_OK : may_come ? REPL_CHECK_WARNING : REPL_CHECK_BLOCKS;
}

/* A primary that is cut off writes until its lease ends. */
static enum repl_verdict prove_rpo(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_report *primary = view->reports[view->own->member];
    uint32_t fit = primary ? successors(view) : 0, lag_ms = fit ? UINT32_MAX : 0;
    for (int m = 0; primary && m < view->spec->members_count; m++)
        if ((fit & repl_bit(m)) && primary->db.followers[m].flush_lag_ms < lag_ms)
            lag_ms = primary->db.followers[m].flush_lag_ms;
    const struct repl_traits *traits = repl_traits(view->spec);
    uint32_t alone_ms = traits->in_memory  ? REPL_REPORT_MS + REPL_MIN_REPLICAS_MS
                        : traits->in_place ? REPL_FRESH_MS
                                           : REPL_WAIT_OUT_MS;
    if (primary && primary->db.tether_ms && !view->spec->strict)
        alone_ms = primary->db.tether_ms;
    uint64_t loss_ms = (uint64_t)lag_ms + alone_ms;
    repl__fmt(out,
              "a failover may lose %.1f s of writes (%.1f s of that is lag); targets.rpo is %.1f s",
              (double)loss_ms / 1000, lag_ms / 1000.0, (double)view->spec->rpo_ms / 1000);
    return ok_or_blocks(loss_ms <= view->spec->rpo_ms);
}

static enum repl_verdict prove_mode(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    repl__fmt(out, "%s",
              view->spec->automatic ? "auto"
              : view->spec->asks    ? "approve, or auto with fewer than three failure domains"
                                    : "manual");
    return view->spec->automatic ? REPL_CHECK_OK : REPL_CHECK_NOTE;
}

/* Could no successor commit without the present primary, even with all other members there? */
static bool is_too_small(const struct repl_spec *spec)
{
    unsigned able = 0;
    for (int m = 0; m < spec->members_count; m++)
        able += !spec->members[m].async && !spec->members[m].leaving;
    return spec->acks && !spec->go_on_alone && able < spec->acks + 2;
}

static enum repl_verdict prove_standbys(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    repl__fmt(out,
              "after a failover the new primary would have fewer than %u synchronous standbys, so "
              "it could not commit",
              view->spec->acks);
    /* Without `auto`, a failover waits for an operator anyway. */
    return view->spec->automatic ? REPL_CHECK_BLOCKS : REPL_CHECK_NOTE;
}

enum {
    INITIALISED = 1,
    SYNCHRONOUS = 2,
    ASYNCHRONOUS = 4,
    STRICT = 8,
    GUARDED = 16,
    STARTED = 32, /* by its agent */
    IN_PLACE = 64,
    IN_MEMORY = 128,
    OWN_MIN_REPLICAS = 256,
    NO_MIN_REPLICAS = 512,
    PREFERS_REGION = 1 << 16,
    LOCAL_VOTERS = 1 << 17,
    FAR_VOTERS = 1 << 18,
    TOO_SMALL = 1024 /* for an automatic failover */
};
static const struct proof {
    const char *name;
    enum repl_verdict (*prove)(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
    unsigned applies_to; /* of groups that are all this */
    bool set_up;         /* it is a matter of that, not of who is away now */
    const char *cost, *fix;
} proofs[] = {
    {"founded", prove_initialised, 0, false, "nothing fails over",
     "gtmctl replication show GROUP says what it waits for"},
    {"agents", prove_agents, 0, false,
     "such a member cannot be checked or promoted, and cannot help to fence the primary",
     "start the agent there, and see its log. In etcd it must read the prefixes "
     "/gtm/v1/group/GROUP/ and store/id, and write group/GROUP/member/MEMBER, group/GROUP/secret "
     "and acts/agent/NODE/"},
    {"regions", prove_regions, 0, false, "when one is lost, those that are left are no majority",
     "run controllers in three regions"},
    {"voters", prove_voters, INITIALISED | SYNCHRONOUS, false,
     "a failover may lose acknowledged writes",
     "bring the synchronous standbys back, or add a member"},
    {"successor", prove_successor, INITIALISED, false, "nothing fails over",
     "it takes a standby that is within failover.pairs, and not async, delayed or in maintenance"},
    {"standbys", prove_standbys, TOO_SMALL, true,
     "when the primary's host is lost, writes stop until it returns, even after an approved "
     "failover",
     "add a member, or set sync: {when_no_voter: continue}"},
    {"spread", prove_spread, INITIALISED | FAR_VOTERS, false,
     "the loss of that whole region needs an operator",
     "put the synchronous standbys in other regions, or set sync.acks above their number in that "
     "region"},
    {"same_region", prove_same_region, INITIALISED | PREFERS_REGION, false,
     "the loss of the primary's host moves the primary to another region",
     "add a standby in that region, or bring it back"},
    {"region_loss", prove_region_loss, INITIALISED | LOCAL_VOTERS, false,
     "a failover to another region needs --accept-loss, or on_store_loss: fence and a loss within "
     "targets.rpo. Without fence, a region that is only cut off keeps acknowledging writes",
     "keep a standby in another region up to date; to lose nothing, remove sync.standbys"},
    {"settings", prove_settings, 0, true, "every failover waits for an approval",
     "fix what blocks at the members, or put its name into their setting gtm.accept"},
    {"on_store_loss", prove_store_loss, STRICT | STARTED, true, ASKS,
     "remove on_store_loss: keep from the database cluster"},
    {"guard", prove_guard, INITIALISED | STRICT | GUARDED | STARTED, true, ASKS,
     "run gtm-guard beside every member"},
    {"rpo", prove_rpo, INITIALISED | ASYNCHRONOUS | STARTED, true, ASKS,
     "raise targets.rpo, or make the database cluster synchronous"},
    {"tether", prove_min_replicas, INITIALISED | IN_MEMORY, true, ASKS,
     "it takes on_store_loss: promise, no failover.strict, and a standby that streams"},
    {"tether", prove_min_replicas, INITIALISED | OWN_MIN_REPLICAS, true, ASKS,
     "it takes on_store_loss: promise, no failover.strict, and a look that says stops_alone_ms"},
    {"fence", prove_min_replicas, INITIALISED | NO_MIN_REPLICAS, true, ASKS,
     "nothing: see that the old primary is off, then approve"},
    {"rpo", prove_rpo, INITIALISED | IN_PLACE, true, ASKS,
     "raise targets.rpo: every failover of such a database cluster may lose writes"},
    {"mode", prove_mode, 0, false, "a failover waits for an operator",
     "if it should not: failover.mode auto, in three failure domains"},
    {0},
};

static unsigned kind_flags(const struct repl_traits *traits)
{
    if (!traits->in_place)
        return STARTED;
    return IN_PLACE | (!traits->has_min_replicas ? NO_MIN_REPLICAS
                       : traits->managed         ? OWN_MIN_REPLICAS
                                                 : IN_MEMORY);
}

/* False: this group needs no such proof. */
static bool check_proof(const struct repl_view *view, const struct proof *proof,
                        struct repl_check *ret)
{
    const struct repl_spec *spec = view->spec;
    unsigned is = (view->own->epoch ? INITIALISED : 0) | (spec->acks ? SYNCHRONOUS : ASYNCHRONOUS) |
                  (spec->strict ? STRICT : 0) | kind_flags(repl_traits(spec)) |
                  (repl_guard_wanted(spec) != REPL_KEEP ? GUARDED : 0) |
                  (spec->prefers_region ? PREFERS_REGION : 0) |
                  (spec->local_voters ? LOCAL_VOTERS : FAR_VOTERS) |
                  (is_too_small(spec) ? TOO_SMALL : 0);
    if (proof->applies_to & ~is)
        return false;
    *ret = (struct repl_check){.name = proof->name, .member = REPL_NOBODY};
    ret->verdict = proof->prove(view, ret->found);
    if (ret->verdict != REPL_CHECK_OK) {
        ret->cost = proof->cost;
        ret->fix = proof->prove == prove_settings && repl_traits(spec)->counts_txns
                       ? "fix what blocks at the members, or put its name into `accept` in their "
                         "agents' files"
                       : proof->fix;
    }
    return true;
}

enum repl_verdict repl_preflight(const struct repl_view *view, repl_check_fn *visit, void *arg)
{
    struct walk walk = {visit, arg, REPL_CHECK_OK};
    struct repl_check check;
    for (const struct proof *proof = proofs; proof->name; proof++)
        if (check_proof(view, proof, &check))
            emit_check(&walk, &check);
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m])
            check_member(view, m, &walk);
    return walk.worst;
}

bool repl_needs_approval(const struct repl_view *view, struct repl_check *ret)
{
    for (const struct proof *proof = proofs; proof->name; proof++)
        if (proof->set_up && check_proof(view, proof, ret) && ret->verdict == REPL_CHECK_BLOCKS)
            return true;
    return false;
}

/* --- at the time of need --- */

/* All of them; none of a member without a report. */
static void collect_defects(const struct repl_view *view, int m, struct repl_defects *ret)
{
    const struct repl_report *report = m < 0 ? NULL : view->reports[m];
    *ret = report ? report->flaws : (struct repl_defects){0};
    if (report)
        add_derived_defects(view, m, ret);
}

static bool explain_losses(const struct repl_view *view, int to, bool planned, bool all,
                           char out[REPL_TEXT_BYTES])
{
    struct repl_defects primary, target, lost = {0};
    bool writes = false;
    collect_defects(view, view->own->member, &primary);
    collect_defects(view, to, &target);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++) {
        const struct repl_defect_kind *row = &repl_defect_kinds[kind];
        bool of_target = row->of_target || (row->of_both && !repl_defect_has(&primary, kind));
        const struct repl_defects *defects = of_target ? &target : &primary;
        if (!repl_defect_has(defects, kind) ||
            row->loses < (planned ? REPL_LOSES_IN_MOVE : REPL_LOSES_IN_FAILOVER))
            continue;
        if (!all && (kind == REPL_DEFECT_KILLED_COMMITS || kind == REPL_DEFECT_SHUTDOWN ||
                     kind == REPL_DEFECT_NO_COMMIT_LIBRARY ||
                     kind == REPL_DEFECT_EARLIER_SESSIONS || repl_defect_accepted(defects, kind)))
            continue;
        repl_defect_add(&lost, kind, repl_defect_detail(defects, kind));
        writes |= row->lost_writes;
    }
    repl_defects_losses_text(&lost, out, REPL_TEXT_BYTES);
    return writes;
}

bool repl__explain_losses(const struct repl_view *view, int to, bool planned,
                          char out[REPL_TEXT_BYTES])
{
    return explain_losses(view, to, planned, true, out);
}

bool repl_move_loses(const struct repl_view *view, int to, bool planned)
{
    char text[REPL_TEXT_BYTES] = "";
    return explain_losses(view, to, planned, false, text) || text[0];
}

bool repl__explain_takeover(const struct repl_view *view, int to, char out[REPL_TEXT_BYTES])
{
    struct repl_defects defects;
    char list[REPL_TEXT_BYTES];
    collect_defects(view, to, &defects);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
        if (!repl_defect_kinds[kind].in_takeover || repl_defect_accepted(&defects, kind))
            repl_defect_remove(&defects, kind);
    repl_defects_summary(&defects, list, sizeof(list));
    repl__fmt(out, "%s: %s: gtmctl replication preflight %s", repl_member_name(view->spec, to),
              list, view->spec->name);
    return repl_defects_any(&defects);
}

enum repl_gate_result repl_preflight_gate(const struct repl_view *view,
                                          const struct repl_request *request, bool *ret_void,
                                          char out[REPL_TEXT_BYTES])
{
    struct repl_defects left;
    char why[REPL_TEXT_BYTES], list[REPL_TEXT_BYTES];
    collect_defects(view, view->own->member, &left);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
        if (!repl_defect_kinds[kind].in_move)
            repl_defect_remove(&left, kind);
    bool unsafe = prove_settings(view, why) != REPL_CHECK_OK;
    /* A switchover hands all over, where that can be seen. */
    *ret_void = unsafe && (request->machine == &repl_failover || repl_traits(view->spec)->managed);
    if (!unsafe && !repl_defects_any(&left)) {
        repl__fmt(out, "%s", why);
        return REPL_GATE_OK;
    }
    repl_defects_summary(&left, list, sizeof(list));
    repl__fmt(out, "%s%s%s%s%s: gtmctl replication preflight %s", unsafe ? why : "",
              unsafe && repl_defects_any(&left) ? "; " : "",
              repl_defects_any(&left) ? repl_member_name(view->spec, view->own->member) : "",
              repl_defects_any(&left) ? ": " : "", list, view->spec->name);
    return *ret_void && (request->automatic || request->drill) ? REPL_GATE_BLOCKED
                                                               : REPL_GATE_WARNED;
}
