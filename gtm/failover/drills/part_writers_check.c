/* SPDX-License-Identifier: Apache-2.0
 *
 * Which writers a drill moves and whether they can, and afterwards whether all is as it was.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/drills/writers_int.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/failover/region.h"
#include "replication/core/failover/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool is_gate(const struct repl_gate *gate, const char *name)
{
    return strcmp(gate->name, name) == 0;
}

/* --- could it fail over now? --- */

static unsigned count_standbys(const struct repl_view *view)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    unsigned count = 0;
    for (int m = 0; primary && m < view->spec->members_count; m++)
        count += primary->db.followers[m].connected && repl_fresh_report(view, m);
    return count;
}

/* Checks that the group could fail over, with no fewer standbys than before. Operators' bans on
 * failovers are ignored, because they are not a finding. */
static void check_ready(struct writers__turn *t)
{
    const struct repl_view *view = t->view;
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    struct repl_quorum seal = view->sync->seal;
    struct repl_world world = t->now.world;
    struct repl_plan plan;
    char needs[REPL_TEXT_BYTES];
    world.forbidden = NULL;
    /* Where every failover loses, an operator accepts that, unless gtm is to begin by itself. */
    bool loses =
        repl_traits(view->spec)->in_place && !(view->spec->automatic && view->spec->rpo_ms);
    repl_plan(
        &world,
        &(struct repl_request){.machine = &repl_failover, .force = true, .accept_loss = loses},
        &plan);
    repl_explain_needs(view, needs);
    const struct repl_gate *gate = repl_blocking_gate(&plan);
    bool settled = primary && primary->armed && primary->sync_version == view->sync->version &&
                   repl_quorum_same(seal, view->sync->database);
    if (count_standbys(view) < t->w.standbys)
        drills__check(t->run, "failover", DRILLS_WAITS, "%s: %u standbys stream, and %u did before",
                      t->w.group, count_standbys(view), t->w.standbys);
    else if (!settled || seal.acks < t->w.acks || repl_count(seal.voters) < t->w.voters)
        drills__check(t->run, "failover", DRILLS_WAITS,
                      "%s: its synchronous standbys are not settled: %u of %u hold a write, and %u "
                      "of %u should",
                      t->w.group, seal.acks, repl_count(seal.voters), t->w.acks, t->w.voters);
    else if (gate)
        drills__check(t->run, "failover", DRILLS_WAITS, "%s could not fail over now: %s",
                      t->w.group, gate->text);
    else
        drills__check(t->run, "failover", DRILLS_OK, "%s could fail over now: it needs %s",
                      t->w.group, needs);
}

/* --- before --- */

/* Members outside the region from which there is a way back. */
static uint32_t targets_of(const struct repl_view *view, const char *region)
{
    uint32_t set = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_member *member = &view->spec->members[m];
        if (strcmp(member->region, region) != 0 && !member->async && !repl_never_leads(member) &&
            (member->successors & repl_bit(view->own->member)))
            set |= repl_bit(m);
    }
    return set;
}

/* Where a failover would go, else the first that passes the gates. */
static void choose_target(struct writers__turn *t, uint32_t set, struct repl_plan *plan)
{
    char subject[REPL_KEY_BYTES];
    struct gtm_operation last;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", t->w.group);
    struct repl_request request = {
        .machine = &repl_switchover,
        .last = gtm_journal_last_done(t->run->host->store, repl_switchover.kind, subject, &last),
        .drill = true};
    repl_plan(&t->now.world, &request, plan);
    repl_move_choose(&t->now.world, set, plan->to, &request, plan);
    snprintf(t->w.to, sizeof(t->w.to), "%s", request.to);
}

static void check_move(struct writers__turn *t)
{
    struct drills__run *run = t->run;
    struct writers__group *w = &t->w;
    uint32_t set = targets_of(t->view, run->conf.region);
    struct repl_plan plan;
    if (!set || (t->view->own->resting & repl_bit(t->view->own->member))) {
        drills__check(run, "switchover", DRILLS_NOT_OK, "%s: %s", w->group,
                      set ? "its writer is in maintenance, and could not come home"
                          : "it has no member in another region that is not async, and from which "
                            "failover.pairs leads back");
        return;
    }
    for (size_t i = 0; i < t->view->poolers_count; i++) {
        const struct repl_pooler_report *proxy = &t->view->poolers[i];
        const char *problem = repl_pooler_problem(t->view, proxy);
        if (problem && proxy->pooling[0]) {
            drills__check(run, "switchover", DRILLS_WAITS,
                          "%s: the clients of proxy %s would not follow: %s", w->group, proxy->name,
                          problem);
            return;
        }
    }
    choose_target(t, set, &plan);
    w->out.forecast_ms = plan.outage_ms;
    const struct repl_gate *gate = repl_blocking_gate(&plan);
    if (gate)
        drills__check(run, "switchover",
                      is_gate(gate, "capacity")                              ? DRILLS_NO_CAPACITY
                      : is_gate(gate, "rules") || is_gate(gate, "preflight") ? DRILLS_NOT_OK
                                                                             : DRILLS_WAITS,
                      "%s: %s", w->group, gate->text);
    else if (!plan.losses_accepted)
        drills__check(run, "switchover", DRILLS_WAITS,
                      "%s: a switchover would lose %s: gtmctl replication preflight %s", w->group,
                      plan.loses, w->group);
    else
        drills__check(run, "switchover", DRILLS_OK,
                      "%s can move from %s to %s: forecast %" PRIu32 " ms without writes, %s%s",
                      w->group, w->home, w->to, plan.outage_ms, *plan.loses ? "losing " : "no loss",
                      plan.loses);
}

static void record_group(struct writers__turn *t, const struct gtm_group *conf)
{
    struct writers__group *w = &t->w;
    const struct repl_view *view = t->view;
    snprintf(w->home, sizeof(w->home), "%s", repl_member_name(view->spec, view->own->member));
    w->epoch = view->own->epoch;
    w->acks = view->sync->seal.acks;
    w->voters = repl_count(view->sync->seal.voters);
    w->standbys = count_standbys(view);
    w->has_rto = conf->has_rto;
    w->rto_ms = conf->rto_ms;
    w->rpo_ms = conf->has_rpo ? conf->rpo_ms : 0;
    writers__plan_ledger(t);
}

static bool has_member_in(const struct gtm_intent *intent, const struct gtm_group *group,
                          const char *region)
{
    for (size_t i = 0; i < group->members_count; i++)
        if ((int)group->members[i].region == gtm_intent_region(intent, region))
            return true;
    return false;
}

/* True: it is one of the drill's, or may be. */
static bool add_group(struct writers__turn *t, const struct gtm_group *conf, struct gtm_json *data)
{
    struct drills__run *run = t->run;
    memset(&t->w, 0, sizeof(t->w));
    snprintf(t->w.group, sizeof(t->w.group), "%s", conf->name);
    writers__read_group(t);
    if (!t->view && has_member_in(run->host->now->intent, conf, run->conf.region)) {
        drills__check(run, "switchover", DRILLS_WAITS, "the primary of %s is unknown: %s",
                      conf->name, t->err.text);
        return true;
    }
    if (!t->view || !repl_writes_in(t->view, run->conf.region)) {
        if (gtm_json_get(run->conf.item, "groups"))
            gtm_json_append_str(gtm_json_get(data, "elsewhere"), conf->name);
        return false;
    }
    if (gtm_json_count(gtm_json_get(data, "groups")) == WRITERS_MAX)
        return true;
    record_group(t, conf);
    check_move(t);
    check_ready(t);
    gtm_codec_add(gtm_json_append_object(gtm_json_get(data, "groups")), writers__fields, &t->w,
                  NULL);
    return true;
}

void writers__precheck(struct drills__run *run, struct gtm_json *data)
{
    const struct gtm_intent *intent = run->host->now->intent;
    const struct gtm_json *names = gtm_json_get(run->conf.item, "groups");
    struct writers__turn *t = gtm_calloc(1, sizeof(*t));
    size_t count = 0;
    if (!t) {
        drills__check(run, "writers", DRILLS_WAITS, "out of memory");
        return;
    }
    t->run = run;
    gtm_json_add_array(data, "groups");
    gtm_json_add_array(data, "elsewhere");
    for (size_t i = 0; run->opts->groups && i < intent->groups_count; i++)
        if (drills__selects(&run->conf, &intent->groups[i]))
            count += add_group(t, &intent->groups[i], data);
    gtm_free(t);
    if (!run->opts->groups)
        drills__check(run, "writers", DRILLS_NOT_OK,
                      "a standalone node has no database clusters: use level drain");
    else if (!count)
        drills__check(run, "writers", DRILLS_NOT_OK,
                      "%s has its primary in %s: name another region, or use level drain",
                      names ? "none of the drill's database clusters" : "no database cluster",
                      run->conf.region);
    else if (count > WRITERS_MAX)
        drills__check(run, "writers", DRILLS_NOT_OK,
                      "%zu database clusters write in %s, and one drill moves at most %d: name "
                      "some in `groups`",
                      count, run->conf.region, WRITERS_MAX);
}

/* --- after --- */

static enum gtm_check_result verify_one(struct writers__turn *t)
{
    const struct writers__group *w = &t->w;
    const char *writer = t->view ? repl_member_name(t->view->spec, t->view->own->member) : "";
    if (w->stage == WRITERS_NOTED)
        return GTM_STEP_DONE;
    if (w->yielded[0] ||
        (t->view && (t->view->own->epoch != w->epoch || t->view->own->operation[0]))) {
        drills__check(t->run, "writer", DRILLS_OK, "%s is left to others, and was at %s before: %s",
                      w->group, w->home,
                      w->yielded[0] ? w->yielded : "it came home, and has been moved since");
    } else if (!t->view) {
        drills__check(t->run, "writer", DRILLS_WAITS, "%s: %s", w->group, t->err.text);
    } else {
        drills__check(t->run, "writer", strcmp(writer, w->home) == 0 ? DRILLS_OK : DRILLS_NOT_OK,
                      "%s: %s writes, and %s did before", w->group, writer, w->home);
        check_ready(t);
    }
    if (w->rows_stay)
        drills__check(t->run, "ledger", w->yielded[0] ? DRILLS_REPORTED : DRILLS_NOT_OK,
                      "%s: its primary's agent has not removed the ledger, and goes on trying",
                      w->group);
    else if (!w->no_ledger)
        drills__check(t->run, "ledger", DRILLS_OK, "%s: nothing is left of the ledger", w->group);
    return GTM_STEP_DONE;
}

void writers__verify(struct drills__run *run, struct gtm_json *data)
{
    writers__each(run, data, verify_one, NULL);
}
