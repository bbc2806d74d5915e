/* SPDX-License-Identifier: Apache-2.0
 *
 * See conductor.h. Modes: when there is a pipeline, and when a merge is over.
 */
#include "gtm/traffic/verdicts/conductor.h"

#include "gtm/base/assert.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/conductor_int.h"

#include <stdio.h>

/* --- modes --- */

static void lead(struct gtm_conductor *c, bool goes_on)
{
    if (c->pipe && !goes_on)
        conductor__take_stock(c); /* a leader that fell may have left half of its news there */
    if (!conductor__start(c))
        return;
    conductor__mark_all(c);
    c->view_due = true;
    c->second_ms = gtm_mono_ms(c->clock);
    conductor__resumes(c);
    conductor__write(c);
}

static uint64_t disputed_since_ms(const struct gtm_conductor *c)
{
    if (c->unanswered_ms == 0)
        return 0;
    return c->unanswered_ms > c->view_ms ? c->unanswered_ms : c->view_ms;
}

static void merge(struct gtm_conductor *c)
{
    int64_t revision = 0;
    if (!conductor__start(c))
        return;
    if (!c->merging) {
        c->merging_rev = conductor__stored_view(c, &revision);
        c->judge_at = 0;
        uint64_t disputed_ms = disputed_since_ms(c);
        c->merging_ms = disputed_ms ? disputed_ms : gtm_mono_ms(c->clock) + 1;
    }
    c->merging = true;
    conductor__put_all(c);
}

static void go_on(void *arg)
{
    struct gtm_conductor *c = arg;
    if (!c->pipe && c->mode == POLICY_ROLE_LEAD)
        lead(c, false);
    else if (!c->pipe)
        merge(c);
    else if (c->merging)
        conductor__put_some(c);
}

/* Merging: is what it made of health what the store has? */
static bool as_stored(const struct gtm_conductor *c)
{
    return c->differing == 0 && c->unput == 0;
}

/* The store is in sight again. A pipeline costs much to build, and nothing is decided meanwhile:
 * true when the leader goes on with the one it has, since nobody else has written. */
static bool take_up(struct gtm_conductor *c, enum policy_role_mode mode)
{
    int64_t revision = 0;
    if (mode == POLICY_ROLE_LEAD && conductor__stored_view(c, &revision) == c->info.rev) {
        c->kept = false;
        return true;
    }
    conductor__drop_pipe(c);
    gtm_conductor_look(c); /* what it heard meanwhile may be for others to answer */
    return false;
}

static bool decides_in(enum policy_role_mode mode)
{
    return mode == POLICY_ROLE_LEAD || mode == POLICY_ROLE_MERGE;
}

static void change_mode(struct gtm_conductor *c, enum policy_role_mode before)
{
    enum policy_role_mode mode = c->mode;
    bool goes_on = c->kept && mode != POLICY_ROLE_ISOLATED && take_up(c, mode);
    bool decides = decides_in(mode);
    bool over = c->merging && mode == POLICY_ROLE_FOLLOW && as_stored(c);
    if (before == mode && (c->pipe || !decides) && !over)
        return;
    if (mode == POLICY_ROLE_LEAD)
        lead(c, goes_on);
    else if (mode == POLICY_ROLE_MERGE)
        merge(c);
    else if (c->pipe && before == POLICY_ROLE_LEAD && mode == POLICY_ROLE_ISOLATED && !c->merging)
        c->kept = true;
    else if (!c->kept && (!c->merging || mode == POLICY_ROLE_ISOLATED || mode == POLICY_ROLE_HELD))
        conductor__drop_pipe(c); /* else: until the new leader has written … */
    else if (over) {
        conductor__drop_pipe(c); /* … or has nothing to write, since its verdicts say the same */
        c->merging = false;
    }
}

void gtm_conductor_mode(struct gtm_conductor *c, enum policy_role_mode mode)
{
    enum policy_role_mode before = c->mode;
    c->mode = mode;
    if (!c->intent)
        return;
    change_mode(c, before);
    gtm_invariant(!c->kept || (c->pipe && c->mode == POLICY_ROLE_ISOLATED),
                  "a pipeline waits only while its leader has lost sight of the store");
    gtm_invariant(!c->pipe || decides_in(c->mode) || c->merging || c->kept,
                  "who neither leads nor merges decides nothing");
}

/* The verdicts in the store are followed again, by who takes them now and then tells so
 * (gtm_conductor_view): only then it can be seen what of them is disputed. */
static void end_merge(struct gtm_conductor *c)
{
    c->merging = false;
    if (c->mode != POLICY_ROLE_LEAD) {
        conductor__drop_pipe(c);
        c->mode = POLICY_ROLE_FOLLOW; /* who wrote it is alive */
    }
    for (size_t p = 0; p < c->intent->pools_count; p++)
        c->pools[p].look = true; /* what changed meanwhile was the pipeline's */
    if (c->opts.poke)
        c->opts.poke(c->opts.ctx);
}

/* A view that was begun before its leader heard what is merged here: users do not go back for it.
 * The merge stands, and is compared with that view from now on. */
static void outlive(struct gtm_conductor *c, int64_t rev)
{
    c->merging_rev = rev;
    conductor__take_stock(c);
    merge(c); /* also when it was isolated meanwhile, and has no pipeline */
}

bool gtm_conductor_view(struct gtm_conductor *c, int64_t rev, bool more)
{
    if (rev != c->view_rev)
        c->view_ms = gtm_mono_ms(c->clock);
    c->view_rev = rev;
    if (c->merging && rev > c->merging_rev && !more) {
        enum conductor__denial denial =
            c->mode == POLICY_ROLE_LEAD ? CONDUCTOR__AGREES : conductor__denied(c);
        if (denial == CONDUCTOR__ASK_AGAIN)
            return false;
        if (denial == CONDUCTOR__AGREES) {
            end_merge(c);
            return true;
        }
        outlive(c, rev);
    }
    if (c->intent && !c->pipe)
        conductor__disputes(c);
    if (c->intent)
        conductor__disputes_again(c);
    return true;
}

void gtm_conductor_look(struct gtm_conductor *c)
{
    for (size_t p = 0; c->intent && p < c->intent->pools_count; p++)
        c->pools[p].look = true;
    if (c->intent && !c->pipe)
        conductor__disputes(c);
}

/* Who decides, or did before it lost sight of the store, begins again with the verdicts that are
 * there now: what they call down stays so until checks say otherwise. */
static void begin_again(struct gtm_conductor *c)
{
    enum policy_role_mode mode = c->mode;
    conductor__drop_pipe(c);
    c->mode = POLICY_ROLE_START;
    gtm_conductor_mode(c, mode);
}

void gtm_conductor_restored(struct gtm_conductor *c)
{
    c->merging_rev = 0;
    for (size_t p = 0; c->intent && p < c->intent->pools_count; p++)
        c->pools[p].stored.revision = 0; /* the same one may be another verdict's now */
    if (c->kept)
        conductor__drop_pipe(c);
    else if (c->start.pipe || (c->pipe && c->mode == POLICY_ROLE_LEAD))
        begin_again(c);
}

bool gtm_conductor_merging(const struct gtm_conductor *c)
{
    return c->merging;
}

const struct gtm_state *gtm_conductor_pipeline(const struct gtm_conductor *c)
{
    return c->pipe;
}

/* Indexes into one intent mean nothing in another. */
static void forget_intent(struct gtm_conductor *c)
{
    conductor__drop_pipe(c);
    gtm_free(c->pools);
    gtm_intent_unref((struct gtm_intent *)c->intent);
    c->pools = NULL;
    c->intent = NULL;
    c->merging = false;
    c->dirty = c->differing = c->unput = c->judge_at = 0;
    c->unanswered_ms = 0;
    c->generation++;
}

int gtm_conductor_intent(struct gtm_conductor *c, const struct gtm_intent *intent, int64_t revision)
{
    struct conductor__pool *pools =
        intent ? gtm_calloc(intent->pools_count + 1, sizeof(*pools)) : NULL;
    if (!pools) {
        forget_intent(c);
        return intent ? GTM_ENOMEM : 0;
    }
    gtm_invariant(gtm_quorum_table_judges_by(c->opts.table, intent),
                  "the conductor goes by the indexes of the table's intent");
    for (size_t p = 0; p < intent->pools_count; p++) {
        int old = c->intent ? gtm_intent_pool(c->intent, intent->pools[p].name) : -1;
        pools[p].look = true;
        if (old < 0)
            continue;
        pools[p].disputed_ms = c->pools[old].disputed_ms;
        pools[p].stored = c->pools[old].stored;
        conductor__reach_carry(c, (size_t)old, intent, p, &pools[p].paths);
    }
    conductor__reach_forget(c);
    gtm_free(c->pools);
    gtm_intent_unref((struct gtm_intent *)c->intent);
    c->intent = gtm_intent_ref(intent);
    c->intent_rev = revision;
    c->pools = pools;
    c->dirty = c->differing = c->unput = c->judge_at = 0;
    c->generation++;
    if (!c->pipe) {
        conductor__disputes(c);
        begin_again(c); /* whoever must decide begins now */
        return 0;
    }
    conductor__take_stock(c);
    /* News are of a leader that had this intent before, or of a restored store. */
    if ((decides_in(c->mode) && conductor__news(c)) || conductor__refill(c)) {
        begin_again(c);
        return 0;
    }
    conductor__mark_all(c);
    if (c->merging)
        conductor__put_all(c);
    conductor__write(c);
    return 0;
}

void gtm_conductor_second(struct gtm_conductor *c, struct health_engine *engine)
{
    if ((c->mode == POLICY_ROLE_LEAD || c->mode == POLICY_ROLE_MERGE) && !c->pipe && c->intent)
        gtm_conductor_mode(c, c->mode); /* there was no memory for it */
    if (c->unanswered_ms && !c->pipe)
        conductor__disputes_again(c); /* own checks may have put back what they took out */
    conductor__reach_second(c);
    if (c->pipe)
        gtm_state_weigh_impaired(c->pipe);
    if (c->mode != POLICY_ROLE_LEAD || !c->pipe)
        return;
    /* Who stood still for so long is merged around: a view says that this is over. */
    uint64_t now_ms = gtm_mono_ms(c->clock);
    c->view_due = c->view_due || now_ms - c->second_ms >= POLICY_LEADERLESS_MS;
    c->second_ms = now_ms;
    gtm_state_take_loads(c->pipe, c->opts.state);
    gtm_state_balance(c->pipe, engine);
    conductor__prune(c);
    conductor__write(c);
}

uint64_t gtm_conductor_unanswered_ms(const struct gtm_conductor *c)
{
    if (c->merging)
        return as_stored(c) ? 0 : c->merging_ms; /* what it made is in no view yet */
    return c->pipe ? 0 : disputed_since_ms(c);
}

void gtm_conductor_info(const struct gtm_conductor *c, struct gtm_conductor_info *ret)
{
    *ret = c->info;
    ret->waiting = c->mode == POLICY_ROLE_LEAD ? c->dirty : 0;
}

/* --- life --- */

struct gtm_conductor *gtm_conductor_new(const struct gtm_conductor_opts *opts)
{
    struct gtm_conductor *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    c->opts = *opts;
    c->clock = opts->clock ? opts->clock : gtm_clock_system();
    snprintf(c->node, sizeof(c->node), "%s", opts->node);
    c->timer = gtm_timer_new(opts->loop, conductor__write, c);
    c->resumes = gtm_store_watch(opts->store, "resume/", conductor__on_resume, c);
    c->go_on = gtm_timer_new(opts->loop, go_on, c);
    c->round.timer = gtm_timer_new(opts->loop, conductor__reach, c);
    if (!c->timer || !c->go_on || !c->round.timer || !c->resumes) {
        gtm_conductor_free(c);
        return NULL;
    }
    return c;
}

void gtm_conductor_free(struct gtm_conductor *c)
{
    if (!c)
        return;
    conductor__let_go(c);
    gtm_store_unwatch(c->opts.store, c->resumes);
    gtm_timer_free(c->timer);
    conductor__drop_pipe(c);
    gtm_timer_free(c->go_on);
    gtm_timer_free(c->round.timer);
    for (size_t i = 0; i < c->gone_count; i++)
        gtm_free(c->gone[i]);
    gtm_free(c->gone);
    gtm_free(c->pools);
    gtm_intent_unref((struct gtm_intent *)c->intent);
    gtm_free(c);
}
