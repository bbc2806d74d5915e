/* SPDX-License-Identifier: Apache-2.0
 *
 * The actor: the one node that calls a fleet's provider (its autoscaler or cloud) for a region.
 *
 * The actor is the node that wrote the region's report in etcd. Another node takes over, by
 * compare-and-set, when that node has gone or when it is better placed. In this order, better means
 * that it can reach the provider, that it is in the region, and that its name sorts first. An actor
 * reads the provider's state before it changes anything, so nothing is done twice. Two actors for a
 * moment do no harm, since setting a minimum is idempotent.
 */
#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/fleets/actor_int.h"

#include "gtm/base/backoff.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS       1000 /* while replicas are awaited */
#define POLL_IDLE_MS  5000
#define OVERDUE_MS    30000 /* a poll so late: this node was frozen, or another has acted */
#define OPEN_AGAIN_MS 10000
#define OUTSIDER_MS   3000 /* for which the region's own nodes come first */
#define BACK_OFF_MS   UINT64_C(1000)
#define BREAKER_AFTER 7 /* failures in a row: 1 s, 2 s … 32 s, then 3, 6 and 12 minutes */
#define BREAKER_MS    UINT64_C(180000)
#define RETRY_MAX_MS  UINT64_C(3600000)

/* --- failures --- */

static void note_failure(struct fleets__actor *a, struct fleets__failures *f, const char *text)
{
    struct gtm_fleets *fleets = a->site->fleet->fleets;
    if (!f->count)
        f->since_ms = fleets__wall_ms(fleets);
    if (strncmp(f->text, text, sizeof(f->text) - 1) != 0 && a->acts)
        gtm_log(GTM_LOG_WARN, "fleets", "a provider fails",
                gtm_kv_str("fleet", a->site->fleet->conf->name),
                gtm_kv_str("region", a->site->name), gtm_kv_str("error", text));
    snprintf(f->text, sizeof(f->text), "%s", text);
    f->count += f->count < BREAKER_AFTER + 2;
    uint32_t chance = (uint32_t)gtm_rand_next(&fleets->rand);
    f->next_ms =
        fleets__mono_ms(fleets) +
        (f->count < BREAKER_AFTER
             ? gtm_backoff_ms(BACK_OFF_MS, BREAKER_MS, f->count - 1, chance)
             : gtm_backoff_ms(BREAKER_MS, 4 * BREAKER_MS, f->count - BREAKER_AFTER, chance));
}

static void clear_failures(struct fleets__failures *f)
{
    *f = (struct fleets__failures){0};
}

/* --- calls --- */

static void confirm_order(struct fleets__actor *a, int64_t before)
{
    const struct fleets__site *site = a->site;
    char text[GTM_ERROR_TEXT_BYTES];
    uint64_t now_ms = fleets__mono_ms(site->fleet->fleets);
    if (a->seen.floor >= 0 && a->seen.floor != a->sent.minimum) {
        snprintf(text, sizeof(text),
                 "the provider accepted the minimum %" PRId64 ", but shows %" PRId64
                 ": see its own log",
                 a->sent.minimum, a->seen.floor);
        note_failure(a, &a->order_errors, text);
        return;
    }
    clear_failures(&a->order_errors);
    a->urgent_sent = false;
    if (a->sent.minimum != before) { /* a little sooner than the leader's next step */
        uint64_t next_ms = now_ms + site->fleet->conf->lower_every_ms * 9 / 10;
        a->lower_ms = next_ms > a->lower_ms ? next_ms : a->lower_ms;
        a->lowered |= a->sent.minimum < before;
    }
    gtm_log(GTM_LOG_INFO, "fleets", "minimum replicas set",
            gtm_kv_str("fleet", site->fleet->conf->name), gtm_kv_str("region", site->name),
            gtm_kv_int("from", before), gtm_kv_int("to", a->sent.minimum),
            gtm_kv_int("warm", a->sent.warm));
}

static uint64_t poll_interval_ms(const struct fleets__actor *a)
{
    uint64_t step_ms = a->site->fleet->conf->lower_every_ms;
    uint64_t gap_ms = step_ms < POLL_IDLE_MS ? step_ms : POLL_IDLE_MS;
    if (a->poll_errors.count || a->call == FLEETS_CHECKING ||
        (a->seen.ready >= 0 && a->seen.ready < a->goal && !a->late_ms))
        gap_ms = POLL_MS;
    return a->provider->look_ms > gap_ms ? a->provider->look_ms : gap_ms;
}

static void on_answer(void *arg, const struct gtm_act_result *result)
{
    struct fleets__actor *a = arg;
    struct gtm_fleets *fleets = a->site->fleet->fleets;
    uint64_t now_ms = fleets__mono_ms(fleets);
    int64_t before = a->has_seen && a->seen.floor >= 0 ? a->seen.floor : a->accepted.minimum;
    a->retry_ms = now_ms + (result->retry_ms < RETRY_MAX_MS ? result->retry_ms : RETRY_MAX_MS);
    memcpy(a->memo, a->provider->memo, sizeof(a->memo));
    memcpy(a->memo_target, a->site->target, sizeof(a->memo_target));
    if (a->call == FLEETS_CHECKING) {
        a->checked = a->checking;
        snprintf(a->check_text, sizeof(a->check_text), "%s", result->text);
    }
    if (!result->code) {
        clear_failures(&a->poll_errors);
        if (a->with_limits)
            a->limits_ms = now_ms;
        fleets__apply_seen(a, result->seen);
    }
    if (result->code && a->call != FLEETS_CHECKING)
        note_failure(a, a->call == FLEETS_POLLING ? &a->poll_errors : &a->order_errors,
                     result->text);
    else if (a->call == FLEETS_ORDERING)
        confirm_order(a, before);
    else if (!result->code && a->call != FLEETS_POLLING)
        clear_failures(&a->order_errors);
    if (!result->code && a->call == FLEETS_RELEASING)
        a->released = a->releasing;
    a->poll_ms = now_ms + poll_interval_ms(a);
    a->call = FLEETS_IDLE;
    a->compare_ms = 0;
    gtm_fleets_look(fleets);
}

/* A limit that is in the way is read more often. It may be raised at any moment, or be due to
 * another workload's passing use of a quota. */
static bool limits_are_due(const struct fleets__actor *a)
{
    uint64_t every_ms = !gtm_json_get(a->site->alloc, "ceiling_is") ? FLEETS_HOUR_MS
                        : a->lost || a->scale_until                 ? FLEETS_MINUTE_MS / 4
                                                                    : 5 * FLEETS_MINUTE_MS;
    return !a->limits_ms || fleets__mono_ms(a->site->fleet->fleets) - a->limits_ms >= every_ms;
}

static void call_provider(struct fleets__actor *a, enum fleets__call kind)
{
    const struct gtm_provider_ops *ops = a->provider->ops;
    char why[FLEETS_TEXT_BYTES];
    snprintf(why, sizeof(why), "%s: %s", gtm_json_str(a->site->alloc, "binds", "unknown"),
             gtm_json_str(a->site->alloc, "why", ""));
    const struct gtm_act_order order = {.floor = a->sent.minimum,
                                        .warm = a->sent.warm,
                                        .release = kind == FLEETS_RELEASING,
                                        .mix = a->sent.mix_count ? a->sent.mix : NULL,
                                        .mix_count = a->sent.mix_count,
                                        .why = kind == FLEETS_RELEASING
                                                   ? "the scaling target was stopped"
                                               : a->urgent_sent ? "a region is lost"
                                                                : why};
    snprintf(a->provider->memo, sizeof(a->provider->memo), "%s",
             strcmp(a->memo_target, a->site->target) == 0 ? a->memo : "");
    /* on_answer interprets the answer by a->call and a->sent. */
    gtm_invariant(a->call == FLEETS_IDLE, "an actor has one call to its provider at a time");
    /* A candidate opens its provider too, but only to learn whether it could reach it. */
    gtm_invariant(a->acts, "only the node that the region's report names calls the provider");
    /* A fleet in dry-run mode, or a paused one, must leave the owner's autoscaler alone. */
    gtm_invariant(kind != FLEETS_ORDERING || fleets__mode(a->site->fleet) == GTM_FLEET_ACTING,
                  "a minimum is set only for a fleet that was started");
    a->call = kind;
    a->with_limits = kind == FLEETS_POLLING && limits_are_due(a);
    int rc = kind == FLEETS_POLLING    ? ops->look(a->provider, a->with_limits, on_answer, a)
             : kind == FLEETS_CHECKING ? ops->check(a->provider, on_answer, a)
                                       : ops->order(a->provider, &order, on_answer, a);
    if (rc)
        on_answer(a, &(struct gtm_act_result){.code = rc, .text = gtm_err_text(rc)});
}

/* Returns true if it has sent an order or a release. */
static bool send_order_if_due(struct fleets__actor *a, const struct policy_survey *survey,
                              bool may_call)
{
    const struct fleets__fleet *fleet = a->site->fleet;
    struct fleets__order next;
    bool urgent, due = fleets__mono_ms(fleet->fleets) >= a->order_errors.next_ms;
    int64_t release = gtm_json_i64(fleet->control.json, "release", 0);
    bool releases =
        release && release != a->released && fleets__is_approved(a->site) &&
        gtm_json_is(fleet->control.json, "mode", gtm_fleet_mode_names[GTM_FLEET_DRY_RUN]);
    bool needed = fleets__next_order(a, survey, &next, &urgent);
    fleets__watch_starts(a);
    if (!needed && !releases && a->call == FLEETS_IDLE && a->order_errors.count) {
        a->compare_ms = 0;
        clear_failures(&a->order_errors);
        a->urgent_sent = false;
    }
    due |= releases && release != a->releasing; /* an operator waits for the first attempt */
    if (!may_call || !(releases ? due : needed && (due || (urgent && !a->urgent_sent))))
        return false;
    a->releasing = release;
    a->urgent_sent = urgent && !releases;
    a->sent = releases ? (struct fleets__order){0} : next;
    call_provider(a, releases ? FLEETS_RELEASING : FLEETS_ORDERING);
    return true;
}

static void run_actor(struct fleets__actor *a, const struct policy_survey *survey)
{
    const struct fleets__fleet *fleet = a->site->fleet;
    uint64_t now_ms = fleets__mono_ms(fleet->fleets);
    int64_t started = gtm_json_i64(fleet->control.json, "started", 0);
    bool may_call = a->provider && a->call == FLEETS_IDLE && now_ms >= a->retry_ms;
    if (a->started != started) {
        a->started = started;
        a->reverts = 0;
        a->own_before = -1;
        if (fleets__owner_is_gone(a) || !a->has_seen)
            a->owner[0] = '\0';
        a->compare_ms = 0;
    }
    if (fleet->check.revision && a->checked != fleet->check.revision && !a->provider) {
        a->checked = fleet->check.revision;
        memcpy(a->check_text, a->poll_errors.text, sizeof(a->check_text));
        a->compare_ms = 0;
    } else if (fleet->check.revision && a->checked != fleet->check.revision && may_call) {
        a->checking = fleet->check.revision;
        a->limits_ms = 0; /* the operator may have raised a limit */
        call_provider(a, FLEETS_CHECKING);
        return;
    }
    /* After a long gap, poll first: a step up from the old minimum may be a fall from the present
     * one. */
    bool outdated = may_call && !a->poll_errors.count && now_ms > a->poll_ms + OVERDUE_MS;
    if (a->has_seen && !outdated && send_order_if_due(a, survey, may_call))
        return;
    if (may_call && a->reread_limits) {
        a->reread_limits = false;
        a->limits_ms = 0;
        a->poll_ms = now_ms;
    }
    if (may_call && now_ms >= a->poll_ms && now_ms >= a->poll_errors.next_ms)
        call_provider(a, FLEETS_POLLING);
    else if (may_call && a->poll_ms > now_ms)
        fleets__schedule_turn(fleet->fleets, a->poll_ms - now_ms);
}

/* --- choosing the actor --- */

static void open_provider(struct fleets__actor *a)
{
    const struct fleets__site *site = a->site;
    const struct gtm_fleets *fleets = site->fleet->fleets;
    struct gtm_error err = {0};
    if (a->provider || fleets__mono_ms(fleets) < a->open_ms)
        return;
    a->open_ms = fleets__mono_ms(fleets) + OPEN_AGAIN_MS;
    a->compare_ms = 0;
    a->provider = gtm_provider_open(&(struct gtm_provider_opts){.loop = fleets->host->loop,
                                                                .clock = fleets->host->common,
                                                                .intent = fleets->intent,
                                                                .node = fleets->host->now->node,
                                                                .fleet = site->fleet->index,
                                                                .region = site->region},
                                    &err);
    if (!a->provider)
        note_failure(a, &a->poll_errors, err.text);
    else
        a->poll_errors.next_ms = a->order_errors.next_ms = a->poll_ms = a->limits_ms = 0;
}

void fleets__actor_reset(struct fleets__site *site)
{
    struct fleets__actor *a = site->actor;
    if (!a)
        return;
    gtm_provider_close(a->provider);
    a->site = site;
    a->provider = NULL;
    a->open_ms = 0;
    a->call = FLEETS_IDLE;
    a->has_seen = false; /* it may be another object now */
    a->confirmed = a->accepted.minimum = -1;
}

void fleets__actor_end(struct fleets__site *site)
{
    if (site->actor)
        gtm_provider_close(site->actor->provider);
    gtm_free(site->actor);
    site->actor = NULL;
}

/* Less is better. */
static int candidate_rank(bool can_reach, bool is_local)
{
    return (can_reach ? 0 : 2) + (is_local ? 0 : 1);
}

static bool is_better_actor(const struct fleets__site *site, bool can_reach, bool is_local)
{
    const struct gtm_json *report = site->report.json;
    int theirs =
        candidate_rank(gtm_json_bool(report, "way", false), gtm_json_bool(report, "home", false));
    return !fleets__has_actor(site) || candidate_rank(can_reach, is_local) < theirs ||
           (candidate_rank(can_reach, is_local) == theirs &&
            strcmp(site->fleet->fleets->host->now->node->name, gtm_json_str(report, "node", "")) <
                0);
}

/* A program does its work where it runs: in a cluster only the region's own nodes start it. */
static bool may_act(const struct fleets__site *site, bool is_local)
{
    const struct fleets__fleet *fleet = site->fleet;
    const struct gtm_fleets *fleets = fleet->fleets;
    return fleet->conf->has_provider &&
           (is_local || !fleets->host->in_cluster || fleet->conf->provider != GTM_PROVIDER_EXEC);
}

static bool is_candidate(struct fleets__site *site, bool is_local)
{
    const struct gtm_fleets *fleets = site->fleet->fleets;
    uint64_t now_ms = fleets__mono_ms(fleets);
    if (!fleets__store_is_fresh(fleets) ||
        !fleets__node_is_live(fleets, fleets->host->now->node->name) ||
        !is_better_actor(site, true, is_local)) {
        site->candidate_ms = 0;
        return false;
    }
    if (!site->candidate_ms)
        site->candidate_ms = now_ms;
    return is_local || !fleets->host->in_cluster || now_ms - site->candidate_ms >= OUTSIDER_MS;
}

void fleets__act(struct fleets__site *site, const struct policy_survey *survey)
{
    const struct gtm_fleets *fleets = site->fleet->fleets;
    const struct gtm_node *node = fleets->host->now->node;
    bool is_local = strcmp(node->region, site->name) == 0;
    bool named = gtm_json_is(site->report.json, "node", node->name);
    if (site->actor && site->actor->acts && !named)
        fleets__actor_end(site);
    if (!may_act(site, is_local) || (!named && !is_candidate(site, is_local))) {
        fleets__actor_end(site);
        return;
    }
    if (!site->actor)
        site->actor = gtm_calloc(1, sizeof(*site->actor));
    struct fleets__actor *a = site->actor;
    if (!a)
        return; /* the minimum stays; the next turn tries again */
    a->site = site;
    if (!a->acts) {
        fleets__load_report(a);
        a->confirmed = a->goal = a->count_at_notice = -1;
        a->lower_ms = fleets__mono_ms(fleets) + site->fleet->conf->lower_after_ms;
        a->acts = named;
    }
    open_provider(a);
    if (named) {
        site->candidate_ms = 0;
        run_actor(a, survey);
    }
    /* A node of another region does not take over if it cannot reach the provider. */
    if (named || ((a->provider || is_local || !fleets->host->in_cluster) &&
                  is_better_actor(site, a->provider, is_local)))
        fleets__write_report(a);
}
