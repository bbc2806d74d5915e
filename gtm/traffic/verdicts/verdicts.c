/* SPDX-License-Identifier: Apache-2.0
 *
 * See verdicts.h: joins the parts, and tells each what it must know.
 */
#include "gtm/traffic/verdicts/verdicts.h"

#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/quorum_table_int.h"
#include "gtm/traffic/verdicts/verdicts_int.h"
#include "policies/primary.h"

#include <stdio.h>

/* An intent comes into force, the table takes it, the conductor takes it: three long steps. What
 * has waited for one is done before the next. */
#define BREATH_TURNS 4 /* of the loop: a request is accepted, read, handled and answered */

static void on_breath(void *arg);

/* --- what the parts tell each other --- */

static void on_table(void *ctx)
{
    struct gtm_verdicts *v = ctx;
    gtm_conductor_changed(v->conductor);
}

static void on_seen(void *ctx, const char *key, enum gtm_health health)
{
    struct gtm_verdicts *v = ctx;
    if (v->observer)
        gtm_observer_seen(v->observer, key, health);
}

static int role_votes(void *ctx, size_t pool, size_t endpoint, unsigned monitor,
                      enum gtm_family family)
{
    const struct gtm_verdicts *v = ctx;
    const struct gtm_facts *facts = gtm_state_facts(v->state);
    int64_t since_ms = 0;
    int margin = 0;
    if (!facts || !gtm_quorum_table_judges_by(v->table, facts->intent))
        return 0;
    size_t target =
        quorum__index(v->table, &(struct gtm_quorum_target){pool, endpoint, monitor, family});
    size_t count = quorum__votes_on(v->table, pool, target, &since_ms);
    for (size_t i = 0; i < count; i++)
        if (v->table->votes[i].fit && v->table->votes[i].health == GTM_HEALTH_DOWN)
            margin += policy_reports_other_role(v->table->votes[i].evidence) ? 1 : -1;
    return margin;
}

/* --- life --- */

static struct gtm_conductor *make_conductor(const struct gtm_verdicts *v,
                                            const struct gtm_verdicts_opts *opts)
{
    return gtm_conductor_new(&(struct gtm_conductor_opts){.loop = opts->loop,
                                                          .clock = opts->common,
                                                          .store = opts->store,
                                                          .events = opts->events,
                                                          .table = v->table,
                                                          .state = opts->state,
                                                          .node = opts->node,
                                                          .lead = opts->lead,
                                                          .poke = opts->poke,
                                                          .ctx = opts->ctx});
}

static struct gtm_observer *make_observer(const struct gtm_verdicts_opts *opts)
{
    return gtm_observer_new(&(struct gtm_observer_opts){.loop = opts->loop,
                                                        .clock = opts->clock,
                                                        .store = opts->store,
                                                        .state = opts->state,
                                                        .node = opts->node,
                                                        .region = opts->region,
                                                        .check_now = opts->check_now,
                                                        .ctx = opts->ctx});
}

struct gtm_verdicts *gtm_verdicts_new(const struct gtm_verdicts_opts *opts)
{
    struct gtm_verdicts *v = gtm_calloc(1, sizeof(*v));
    if (!v)
        return NULL;
    v->store = opts->store;
    v->state = opts->state;
    v->clock = opts->clock ? opts->clock : gtm_clock_system();
    snprintf(v->rtt.node, sizeof(v->rtt.node), "%s", opts->node);
    v->table = gtm_quorum_table_new(&(struct gtm_quorum_table_opts){.loop = opts->loop,
                                                                    .clock = opts->clock,
                                                                    .store = opts->store,
                                                                    .node = opts->node,
                                                                    .on_change = on_table,
                                                                    .seen = on_seen,
                                                                    .ctx = v});
    v->follower = gtm_follower_new(&(struct gtm_follower_opts){.loop = opts->loop,
                                                               .clock = opts->clock,
                                                               .store = opts->store,
                                                               .state = opts->state,
                                                               .on_view = opts->on_view,
                                                               .ctx = opts->ctx});
    v->conductor = v->table ? make_conductor(v, opts) : NULL;
    v->observer = opts->observes ? make_observer(opts) : NULL;
    v->timer = gtm_timer_new(opts->loop, on_breath, v);
    if (!v->timer || !v->table || !v->follower || !v->conductor ||
        (opts->observes && !v->observer)) {
        gtm_verdicts_free(v);
        return NULL;
    }
    gtm_follower_conductor(v->follower, v->conductor);
    gtm_state_use_role_votes(v->state, role_votes, v);
    return v;
}

void gtm_verdicts_free(struct gtm_verdicts *verdicts)
{
    if (!verdicts)
        return;
    gtm_state_use_role_votes(verdicts->state, NULL, NULL);
    gtm_timer_free(verdicts->timer);
    gtm_observer_free(verdicts->observer);
    if (verdicts->follower)
        gtm_follower_conductor(verdicts->follower, NULL);
    gtm_conductor_free(verdicts->conductor);
    gtm_follower_free(verdicts->follower);
    gtm_quorum_table_free(verdicts->table);
    gtm_free(verdicts);
}

/* --- what they are told --- */

static void breathe(struct gtm_verdicts *v)
{
    v->breath_turns = BREATH_TURNS;
    gtm_timer_start(v->timer, 0);
}

/* Both or neither: the conductor takes what the table agrees on by its indexes. */
void gtm_verdicts__take_intent(struct gtm_verdicts *v, bool in_steps)
{
    const struct gtm_intent *intent = gtm_state_facts(v->state)->intent;
    bool merging = gtm_conductor_merging(v->conductor);
    bool had = gtm_quorum_table_judges_by(v->table, intent);
    int rc = had ? 0 : gtm_quorum_table_intent(v->table, intent);
    if (!had && !rc && in_steps) {
        breathe(v);
        return;
    }
    gtm_timer_stop(v->timer);
    int rc2 = gtm_conductor_intent(v->conductor, rc ? NULL : intent, v->revision);
    v->owed = v->failed = rc || rc2;
    if (v->failed)
        gtm_log0(GTM_LOG_ERROR, "verdicts",
                 "out of memory: the last agreed health statuses stay until memory is free");
    if (merging)
        gtm_follower_intent(v->follower); /* that may be over */
}

static void on_breath(void *arg)
{
    struct gtm_verdicts *v = arg;
    if (--v->breath_turns > 0)
        gtm_timer_start(v->timer, 0);
    else
        gtm_verdicts__take_intent(v, true);
}

void gtm_verdicts_intent(struct gtm_verdicts *verdicts, int64_t revision)
{
    verdicts->revision = revision;
    verdicts->owed = true;
    if (gtm_quorum_table_judges_by(verdicts->table, NULL))
        gtm_verdicts__take_intent(verdicts, false); /* the first: nothing waits yet */
    gtm_follower_intent(verdicts->follower);
    if (verdicts->observer)
        gtm_observer_intent(verdicts->observer);
    if (verdicts->owed)
        breathe(verdicts);
}

void gtm_verdicts_session(struct gtm_verdicts *verdicts, int64_t lease)
{
    if (verdicts->observer)
        gtm_observer_session(verdicts->observer, lease);
}

void gtm_verdicts_duty(struct gtm_verdicts *verdicts, enum policy_role_mode duty)
{
    gtm_follower_mode(verdicts->follower, duty);
}

void gtm_verdicts_look(struct gtm_verdicts *verdicts)
{
    gtm_conductor_look(verdicts->conductor);
}

void gtm_verdicts_observed(struct gtm_verdicts *verdicts, size_t pool)
{
    if (verdicts->observer)
        gtm_observer_touched(verdicts->observer, pool);
}

void gtm_verdicts_second(struct gtm_verdicts *verdicts, struct health_engine *engine)
{
    if (verdicts->failed)
        gtm_verdicts__take_intent(verdicts, false);
    gtm_state_review_histories(verdicts->state, engine);
    gtm_conductor_second(verdicts->conductor, engine);
    if (!engine) /* else gtm_state_look_again does it */
        gtm_state_review_roles(verdicts->state, NULL);
    if (verdicts->observer && gtm_observer_idle(verdicts->observer)) /* what decides goes first */
        gtm_rtt_second(&verdicts->rtt, verdicts->store, gtm_state_facts(verdicts->state)->intent,
                       engine, gtm_mono_ms(verdicts->clock));
}

/* --- own checks --- */

static bool answered(void *ctx, size_t pool, size_t endpoint, unsigned monitor,
                     enum gtm_family family)
{
    const struct gtm_verdicts *v = ctx;
    return gtm_quorum_table_answers(v->table,
                                    &(struct gtm_quorum_target){pool, endpoint, monitor, family});
}

struct gtm_state_alone gtm_verdicts_alone(struct gtm_verdicts *verdicts, bool heard)
{
    if (verdicts->owed && !verdicts->failed)
        return verdicts->alone; /* the table's indexes are another intent's, for a moment */
    bool table_hears = heard && !verdicts->owed;
    verdicts->alone =
        gtm_follower_alone(verdicts->follower, table_hears ? answered : NULL, verdicts);
    return verdicts->alone;
}

void gtm_verdicts_own_checks(struct gtm_verdicts *verdicts, const struct gtm_follower_own *own)
{
    gtm_follower_own_checks(verdicts->follower, own);
}

/* --- questions --- */

uint64_t gtm_verdicts_unanswered_ms(const struct gtm_verdicts *verdicts)
{
    return gtm_conductor_unanswered_ms(verdicts->conductor);
}

bool gtm_verdicts_caught_up(const struct gtm_verdicts *verdicts)
{
    return !verdicts->owed && (!verdicts->observer || gtm_observer_told(verdicts->observer)) &&
           gtm_verdicts_unanswered_ms(verdicts) == 0;
}

int64_t gtm_verdicts_view_fence(const struct gtm_verdicts *verdicts)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(verdicts->store, "view/rev", &entry) != GTM_OK)
        return 0;
    struct gtm_json *json = gtm_json_parse(entry.value, entry.value_len, NULL);
    int64_t fence = gtm_json_i64(json, "fence", 0);
    gtm_json_free(json);
    return fence;
}

const struct gtm_quorum_table *gtm_verdicts_table(const struct gtm_verdicts *verdicts)
{
    return verdicts->table;
}

const struct gtm_follower *gtm_verdicts_follower(const struct gtm_verdicts *verdicts)
{
    return verdicts->follower;
}
