/* SPDX-License-Identifier: Apache-2.0
 *
 * See preflight.h. Defects count by a member's last report, however old: a lost primary sends no
 * other.
 */
#include "replication/core/preflight.h"

#include "replication/core/core_int.h"
#include "replication/core/grant.h"
#include "replication/core/log_voter.h"

#include <stdio.h>
#include <string.h>

#define REGIONS_MIN 3u
#define ASKS        "when the primary's host is lost, the failover waits for an approval"

const char *const repl_verdict_words[REPL_VERDICTS] = {"ok", "note", "warning", "blocks"};

/* Before the initialisation, this is the first member that reports as a primary. */
static int primary_of(const struct repl_view *view)
{
    for (int m = 0; !view->own->epoch && m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->db.role == REPL_PRIMARY)
            return m;
    return view->own->member;
}

/* --- members --- */

static bool voids(const struct repl_view *view, int m, enum repl_flaw kind)
{
    if (!repl__has_flaw(view, m, kind))
        return false;
    if (kind == REPL_FLAW_NO_LOOK)
        return true;
    if (m == primary_of(view))
        return view->spec->acks && repl_flaw_kinds[kind].voids_seal;
    if (kind == REPL_FLAW_FLUSH)
        return view->sync->seal.voters & repl_bit(m);
    /* Without a seal, the bound on the loss rests on what the successor says it has flushed. */
    return kind == REPL_FLAW_FSYNC && (view->sync->seal.acks ? view->sync->seal.voters & repl_bit(m)
                                                             : !view->spec->members[m].async);
}

/* What only the reports together show. */
static void compare(const struct repl_view *view, int m, struct repl_flaws *flaws)
{
    int primary = primary_of(view);
    const struct repl_report *report = view->reports[m],
                             *first = primary < 0 ? NULL : view->reports[primary];
    char text[REPL_TEXT_BYTES];
    if (report->trouble[0])
        repl_flaw_add(flaws, REPL_FLAW_TROUBLE, "");
    if (report->set_back && !repl_traits(view->spec)->in_place && (report->sound || m == primary))
        repl_flaw_add(flaws,
                      report->sound || report->db.role == REPL_EMPTY ? REPL_FLAW_SET_BACK
                                                                     : REPL_FLAW_RAN_RESTORED,
                      "");
    if (view->spec->members[m].log) /* it has no settings to compare */
        return;
    int voter = repl_log_gap(view, m);
    if (voter >= 0)
        repl_flaw_add(flaws, REPL_FLAW_LOG_GAP, view->spec->members[voter].name);
    if (!flaws->checked)
        repl_flaw_add(flaws, REPL_FLAW_UNCHECKED,
                      "its server has not answered, or its agent is of an older version");
    if (m == primary && flaws->checked && !flaws->parity.known &&
        view->spec->driver == REPL_POSTGRESQL)
        repl_flaw_add(flaws, REPL_FLAW_UNSCANNED,
                      "that its agent has not checked, since it is older or has failed to");
    if (report->db.delayed && !view->spec->members[m].delay_ms)
        repl_flaw_add(flaws, REPL_FLAW_DELAYED, "");
    if (m == view->own->member && report->db.role == REPL_PRIMARY && !report->db.braked &&
        !view->own->operation[0] && !repl_traits(view->spec)->in_place)
        repl_flaw_add(flaws, REPL_FLAW_NO_BRAKE, "");
    if (first && first->flaws.version && flaws->version && first->flaws.version != flaws->version) {
        repl__say(text, "%u, the primary's %u", flaws->version, first->flaws.version);
        repl_flaw_add(flaws, REPL_FLAW_VERSION, text);
    }
    repl_compare_parity(view, m, primary, flaws);
    uint32_t archiving = 0;
    for (int other = 0; other < view->spec->members_count; other++)
        if (view->reports[other] && view->reports[other]->flaws.archives)
            archiving |= repl_bit(other);
    if (archiving && flaws->checked && !flaws->archives)
        repl_flaw_add(flaws, REPL_FLAW_NO_ARCHIVE, repl_set_text(view->spec, archiving, text));
}

struct walk {
    repl_check_fn *visit;
    void *arg;
    enum repl_verdict worst;
};

static void tell(struct walk *walk, const struct repl_check *check)
{
    if (check->verdict > walk->worst)
        walk->worst = check->verdict;
    walk->visit(walk->arg, check);
}

static void check_member(const struct repl_view *view, int m, struct walk *walk)
{
    const struct repl_report *report = view->reports[m];
    struct repl_flaws flaws = report->flaws;
    char found[REPL_FOUND_BYTES];
    compare(view, m, &flaws);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++) {
        if (!repl_flaw_has(&flaws, kind) || (kind == REPL_FLAW_DELAY_SLOT && flaws.fetches))
            continue;
        const struct repl_flaw_kind *row = &repl_flaw_kinds[kind];
        struct repl_check check = {.name = row->word,
                                   .member = m,
                                   .cost = row->cost,
                                   .mend = row->mend,
                                   .takes = row->takes};
        bool accepted = repl_flaw_accepted(&flaws, kind);
        check.verdict = voids(view, m, kind)    ? REPL_CHECK_BLOCKS
                        : row->note || accepted ? REPL_CHECK_NOTE
                                                : REPL_CHECK_WARNING;
        repl__say(check.found, "%s%s%s",
                  kind == REPL_FLAW_TROUBLE ? report->trouble
                                            : repl_flaw_found(&flaws, kind, found),
                  !accepted                         ? ""
                  : repl_traits(view->spec)->counts ? " (accepted in its agent's file)"
                                                    : " (accepted by gtm.accept)",
                  repl_fresh(view, m) ? "" : " (by its last report)");
        tell(walk, &check);
    }
}

/* --- proofs: each writes its evidence, and returns a verdict --- */

static enum repl_verdict there(bool is)
{
    return is ? REPL_CHECK_OK : REPL_CHECK_BLOCKS;
}

static enum repl_verdict prove_founded(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    bool founded = view->own->epoch && repl_ahead(view) < 0;
    if (founded)
        repl__say(out, "%s holds the epoch", repl_member_name(view->spec, view->own->member));
    else
        repl__say(out, "%s", view->own->epoch ? "etcd may be behind the agents" : "not yet");
    return there(founded);
}

/* Whether a failover can do without them is for `voters` and `successor` to say. */
static enum repl_verdict prove_agents(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char set[REPL_SET_BYTES];
    uint32_t silent = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        silent |= repl_fresh(view, m) ? 0 : repl_bit(m);
    repl__say(out, "silent: %s", repl_set_text(view->spec, silent, set));
    return silent ? REPL_CHECK_WARNING : REPL_CHECK_OK;
}

static enum repl_verdict prove_regions(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    repl__say(out, "regions that judge whether the primary is lost: %u", view->spec->vantages);
    return view->spec->vantages >= REGIONS_MIN ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

static enum repl_verdict prove_settings(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char found[REPL_FOUND_BYTES];
    for (int m = 0; m < view->spec->members_count; m++)
        for (enum repl_flaw kind = 0; view->reports[m] && kind < REPL_FLAWS; kind++)
            if (voids(view, m, kind)) {
                repl__say(out, "%s: %s: %s", view->spec->members[m].name,
                          repl_flaw_found(&view->reports[m]->flaws, kind, found),
                          repl_flaw_kinds[kind].cost);
                return REPL_CHECK_BLOCKS;
            }
    repl__say(out, "no member reports a setting that voids a proof");
    return REPL_CHECK_OK;
}

static uint32_t standbys(const struct repl_view *view)
{
    return repl__present(view) & ~repl_bit(view->own->member);
}

static uint32_t successors(const struct repl_view *view)
{
    uint32_t set = standbys(view) & repl__candidates(view, view->own->member);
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
            !repl__silent(view, m, REPL_OVERDUE_MS) && report->sound && !report->db.delayed &&
            !report->db.unreachable && repl__useless(view, m) == REPL_FLAWS)
            return true;
    }
    return false;
}

static enum repl_verdict prove_voters(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char needs[REPL_TEXT_BYTES];
    if (!repl__would_prove(view, standbys(view))) {
        repl__say_missed(view, standbys(view), out);
        return REPL_CHECK_BLOCKS;
    }
    repl_needs(view, needs);
    repl__say(out, "fencing needs %s, which gtm can reach", needs);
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
        repl__say(out, "only an operator can fail over to %s: see the findings there",
                  repl_set_text(view->spec, successors(view), set));
    else
        repl__say(out, "%s can take over", repl_set_text(view->spec, fit, set));
    return there(fit != 0);
}

static enum repl_verdict prove_spread(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const char *region = view->spec->members[view->own->member].region;
    uint32_t left = standbys(view);
    for (int m = 0; m < view->spec->members_count; m++)
        if (strcmp(view->spec->members[m].region, region) == 0)
            left &= ~repl_bit(m);
    bool enough = (left & successors(view)) && (!view->spec->acks || repl__would_prove(view, left));
    repl__say(out, "%s members are available outside %s", enough ? "enough" : "too few", region);
    return enough ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

static enum repl_verdict prove_near(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    char set[REPL_SET_BYTES];
    uint32_t near = successors(view) & ~repl__barred(view) & repl__home(view);
    repl__say(out, "%s can take over within %s", repl_set_text(view->spec, near, set),
              repl__home_name(view));
    return near ? REPL_CHECK_OK : REPL_CHECK_WARNING;
}

/* The owner has chosen this risk, so it is only a note while it is as small as it can be. */
static enum repl_verdict prove_region_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    uint32_t far = successors(view) & ~repl__home(view);
    int64_t lag_ms = repl_least_lag_ms(view, far);
    uint64_t most_ms = view->spec->rpo_ms ? view->spec->rpo_ms : REPL_AWAY_MS;
    if (!far) {
        repl__say(out, "no standby outside %s can take over", repl__home_name(view));
        return REPL_CHECK_WARNING;
    }
    if (repl__say_region_loss(view, out))
        return lag_ms >= 0 && (uint64_t)lag_ms <= most_ms ? REPL_CHECK_NOTE : REPL_CHECK_WARNING;
    repl__say(out, "commits wait for another region, since %s has too few standbys",
              repl__home_name(view));
    return REPL_CHECK_OK;
}

static enum repl_verdict prove_store_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    bool stops = view->spec->on_store_loss != REPL_KEEP;
    repl__say(out, "on_store_loss is %s: a primary that is cut off %s",
              repl_store_loss_words[view->spec->on_store_loss], stops ? "stops" : "keeps writing");
    return there(stops);
}

static enum repl_verdict prove_guard(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const char *name = repl_member_name(view->spec, view->own->member);
    const char *why = repl_unguarded(view, view->own->member);
    repl__say(out, "%s: %s", name,
              why ? why : "its watchdog kills it when its write lease expires");
    for (int m = 0; !why && m < view->spec->members_count; m++)
        if ((successors(view) & repl_bit(m)) && view->reports[m]->guard_trouble[0]) {
            repl__say(out, "%s has one; but %s: %s", name, view->spec->members[m].name,
                      view->reports[m]->guard_trouble);
            return REPL_CHECK_WARNING;
        }
    return there(!why);
}

static enum repl_verdict prove_tether(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_report *primary = view->reports[view->own->member];
    const char *name = repl_member_name(view->spec, view->own->member);
    bool holds = !view->spec->strict && primary && primary->db.tether_ms;
    if (holds)
        repl__say(out, "%s refuses writes within %u s when it is cut off", name,
                  primary->db.tether_ms / 1000);
    else
        repl__say(out, "only its agent can stop %s", name);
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
    uint32_t alone_ms = traits->in_memory  ? REPL_REPORT_MS + REPL_TETHER_MS
                        : traits->in_place ? REPL_FRESH_MS
                                           : REPL_WAIT_OUT_MS;
    if (primary && primary->db.tether_ms && !view->spec->strict)
        alone_ms = primary->db.tether_ms;
    uint64_t loss_ms = (uint64_t)lag_ms + alone_ms;
    repl__say(out,
              "a failover may lose %.1f s of writes (%.1f s of that is lag); targets.rpo is %.1f s",
              (double)loss_ms / 1000, lag_ms / 1000.0, (double)view->spec->rpo_ms / 1000);
    return there(loss_ms <= view->spec->rpo_ms);
}

static enum repl_verdict prove_mode(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    repl__say(out, "%s",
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
    repl__say(out,
              "after a failover the new primary would have fewer than %u synchronous standbys, so "
              "it could not commit",
              view->spec->acks);
    return REPL_CHECK_BLOCKS;
}

enum {
    FOUNDED = 1,
    SYNCHRONOUS = 2,
    ASYNCHRONOUS = 4,
    STRICT = 8,
    GUARDED = 16,
    STARTED = 32, /* by its agent */
    IN_PLACE = 64,
    IN_MEMORY = 128,
    OWN_TETHER = 256,
    NO_TETHER = 512,
    PREFERS_REGION = 1 << 16,
    LOCAL_VOTERS = 1 << 17,
    FAR_VOTERS = 1 << 18,
    TOO_SMALL = 1024 /* for the automatic failover that it asks for */
};
static const struct proof {
    const char *name;
    enum repl_verdict (*prove)(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
    unsigned only; /* of groups that are all this */
    bool set_up;   /* it is a matter of that, not of who is away now */
    const char *cost, *mend;
} proofs[] = {
    {"founded", prove_founded, 0, false, "nothing fails over",
     "gtmctl replication show GROUP says what it waits for"},
    {"agents", prove_agents, 0, false,
     "such a member cannot be checked or promoted, and cannot help to fence the primary",
     "start the agent there, and see its log. In etcd it must read the prefixes "
     "/gtm/v1/group/GROUP/ and store/id, and write group/GROUP/member/MEMBER, group/GROUP/secret "
     "and acts/agent/NODE/"},
    {"regions", prove_regions, 0, false, "when one is lost, those that are left are no majority",
     "run controllers in three regions"},
    {"voters", prove_voters, FOUNDED | SYNCHRONOUS, false,
     "a failover may lose acknowledged writes",
     "bring the synchronous standbys back, or add a member"},
    {"successor", prove_successor, FOUNDED, false, "nothing fails over",
     "it takes a standby that is within failover.pairs, and not async, delayed or in maintenance"},
    {"standbys", prove_standbys, TOO_SMALL, true, ASKS,
     "add a member, or set sync: {when_no_voter: continue}"},
    {"spread", prove_spread, FOUNDED | FAR_VOTERS, false,
     "the loss of that whole region needs an operator",
     "put the synchronous standbys in other regions, or set sync.acks above their number in that "
     "region"},
    {"same_region", prove_near, FOUNDED | PREFERS_REGION, false,
     "the loss of the primary's host moves the primary to another region",
     "add a standby in that region, or bring it back"},
    {"region_loss", prove_region_loss, FOUNDED | LOCAL_VOTERS, false,
     "a failover to another region needs --accept-loss, or on_store_loss: fence and a loss within "
     "targets.rpo. Without fence, a region that is only cut off keeps acknowledging writes",
     "keep a standby in another region up to date; to lose nothing, remove sync.standbys"},
    {"settings", prove_settings, 0, true, "every failover waits for an approval",
     "fix what blocks at the members, or put its name into their setting gtm.accept"},
    {"on_store_loss", prove_store_loss, STRICT | STARTED, true, ASKS,
     "remove on_store_loss: keep from the database cluster"},
    {"guard", prove_guard, FOUNDED | STRICT | GUARDED | STARTED, true, ASKS,
     "run gtm-guard beside every member"},
    {"rpo", prove_rpo, FOUNDED | ASYNCHRONOUS | STARTED, true, ASKS,
     "raise targets.rpo, or make the database cluster synchronous"},
    {"tether", prove_tether, FOUNDED | IN_MEMORY, true, ASKS,
     "it takes on_store_loss: promise, no failover.strict, and a standby that streams"},
    {"tether", prove_tether, FOUNDED | OWN_TETHER, true, ASKS,
     "it takes on_store_loss: promise, no failover.strict, and a look that says stops_alone_ms"},
    {"fence", prove_tether, FOUNDED | NO_TETHER, true, ASKS,
     "nothing: see that the old primary is off, then approve"},
    {"rpo", prove_rpo, FOUNDED | IN_PLACE, true, ASKS,
     "raise targets.rpo: every failover of such a database cluster may lose writes"},
    {"mode", prove_mode, 0, false, "a failover waits for an operator",
     "if it should not: failover.mode auto, in three failure domains"},
    {0},
};

static unsigned kind_is(const struct repl_traits *traits)
{
    if (!traits->in_place)
        return STARTED;
    return IN_PLACE | (!traits->tethers ? NO_TETHER : traits->managed ? OWN_TETHER : IN_MEMORY);
}

/* False: this group needs no such proof. */
static bool check_proof(const struct repl_view *view, const struct proof *proof,
                        struct repl_check *ret)
{
    const struct repl_spec *spec = view->spec;
    unsigned is = (view->own->epoch ? FOUNDED : 0) | (spec->acks ? SYNCHRONOUS : ASYNCHRONOUS) |
                  (spec->strict ? STRICT : 0) | kind_is(repl_traits(spec)) |
                  (repl_guard_wanted(spec) != REPL_KEEP ? GUARDED : 0) |
                  (spec->prefers_region ? PREFERS_REGION : 0) |
                  (spec->local_voters ? LOCAL_VOTERS : FAR_VOTERS) |
                  (spec->automatic && is_too_small(spec) ? TOO_SMALL : 0);
    if (proof->only & ~is)
        return false;
    *ret = (struct repl_check){.name = proof->name, .member = REPL_NOBODY};
    ret->verdict = proof->prove(view, ret->found);
    if (ret->verdict != REPL_CHECK_OK) {
        ret->cost = proof->cost;
        ret->mend = proof->prove == prove_settings && repl_traits(spec)->counts
                        ? "fix what blocks at the members, or put its name into `accept` in their "
                          "agents' files"
                        : proof->mend;
    }
    return true;
}

enum repl_verdict repl_preflight(const struct repl_view *view, repl_check_fn *visit, void *arg)
{
    struct walk walk = {visit, arg, REPL_CHECK_OK};
    struct repl_check check;
    for (const struct proof *proof = proofs; proof->name; proof++)
        if (check_proof(view, proof, &check))
            tell(&walk, &check);
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m])
            check_member(view, m, &walk);
    return walk.worst;
}

bool repl_preflight_asks(const struct repl_view *view, struct repl_check *ret)
{
    for (const struct proof *proof = proofs; proof->name; proof++)
        if (proof->set_up && check_proof(view, proof, ret) && ret->verdict == REPL_CHECK_BLOCKS)
            return true;
    return false;
}

/* --- at the time of need --- */

/* All of them; none of a member without a report. */
static void findings_of(const struct repl_view *view, int m, struct repl_flaws *ret)
{
    const struct repl_report *report = m < 0 ? NULL : view->reports[m];
    *ret = report ? report->flaws : (struct repl_flaws){0};
    if (report)
        compare(view, m, ret);
}

static bool say_losses(const struct repl_view *view, int to, bool planned, bool all,
                       char out[REPL_TEXT_BYTES])
{
    struct repl_flaws primary, target, lost = {0};
    bool writes = false;
    findings_of(view, view->own->member, &primary);
    findings_of(view, to, &target);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++) {
        const struct repl_flaw_kind *row = &repl_flaw_kinds[kind];
        bool of_target = row->of_target || (row->of_both && !repl_flaw_has(&primary, kind));
        const struct repl_flaws *flaws = of_target ? &target : &primary;
        if (!repl_flaw_has(flaws, kind) ||
            row->loses < (planned ? REPL_LOSES_IN_MOVE : REPL_LOSES_IN_FAILOVER))
            continue;
        if (!all && (kind == REPL_FLAW_KILLED_COMMITS || kind == REPL_FLAW_SHUTDOWN ||
                     repl_flaw_accepted(flaws, kind)))
            continue;
        repl_flaw_add(&lost, kind, repl_flaw_detail(flaws, kind));
        writes |= row->lost_writes;
    }
    repl_flaws_name_losses(&lost, out, REPL_TEXT_BYTES);
    return writes;
}

bool repl__say_losses(const struct repl_view *view, int to, bool planned, char out[REPL_TEXT_BYTES])
{
    return say_losses(view, to, planned, true, out);
}

bool repl_move_loses(const struct repl_view *view, int to, bool planned)
{
    char text[REPL_TEXT_BYTES] = "";
    return say_losses(view, to, planned, false, text) || text[0];
}

bool repl__say_takeover(const struct repl_view *view, int to, char out[REPL_TEXT_BYTES])
{
    struct repl_flaws flaws;
    char list[REPL_TEXT_BYTES];
    findings_of(view, to, &flaws);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (!repl_flaw_kinds[kind].in_takeover || repl_flaw_accepted(&flaws, kind))
            repl_flaw_remove(&flaws, kind);
    repl_flaws_advise(&flaws, list, sizeof(list));
    repl__say(out, "%s: %s: gtmctl replication preflight %s", repl_member_name(view->spec, to),
              list, view->spec->name);
    return repl_flaws_any(&flaws);
}

enum repl_gate_word repl_preflight_gate(const struct repl_view *view,
                                        const struct repl_request *request, bool *ret_void,
                                        char out[REPL_TEXT_BYTES])
{
    struct repl_flaws left;
    char why[REPL_TEXT_BYTES], list[REPL_TEXT_BYTES];
    findings_of(view, view->own->member, &left);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (!repl_flaw_kinds[kind].in_move)
            repl_flaw_remove(&left, kind);
    bool unsafe = prove_settings(view, why) != REPL_CHECK_OK;
    /* A switchover hands all over, where that can be seen. */
    *ret_void = unsafe && (request->machine == &repl_failover || repl_traits(view->spec)->managed);
    if (!unsafe && !repl_flaws_any(&left)) {
        repl__say(out, "%s", why);
        return REPL_GATE_OK;
    }
    repl_flaws_advise(&left, list, sizeof(list));
    repl__say(out, "%s%s%s%s%s: gtmctl replication preflight %s", unsafe ? why : "",
              unsafe && repl_flaws_any(&left) ? "; " : "",
              repl_flaws_any(&left) ? repl_member_name(view->spec, view->own->member) : "",
              repl_flaws_any(&left) ? ": " : "", list, view->spec->name);
    return *ret_void && (request->automatic || request->practice) ? REPL_GATE_BLOCKED
                                                                  : REPL_GATE_WARNED;
}
