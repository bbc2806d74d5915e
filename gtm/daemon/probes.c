/* SPDX-License-Identifier: Apache-2.0
 *
 * What the health engine is told to check. An engine takes its targets whole or not at all, but one
 * that cannot be checked, or one too many, must not leave the others unchecked: it gets all that it
 * can take, and the rest is a fault, because what is not checked is never seen down.
 */
#include "gtm/base/mem.h"
#include "gtm/base/turn.h"
#include "gtm/daemon/client_files.h"
#include "gtm/daemon/daemon.h"

#include <stdio.h>
#include <string.h>

#define FAULT "EndpointsNotChecked"

static void tell(struct gtmd *d, const char *subject, const char *detail, const char *hint)
{
    gtm_faults_set(
        d->faults,
        &(struct gtm_fault){.name = FAULT, .subject = subject, .detail = detail, .hint = hint});
}

static void tell_left_out(struct gtmd *d, const struct health_target *first, size_t total)
{
    char detail[512];
    snprintf(detail, sizeof(detail),
             "the configuration needs %zu checks (every address of an endpoint by each of its "
             "monitors), but at most %d can run: from endpoint %s of pool %s on, none is checked, "
             "and dead servers stay in the answers",
             total, HEALTH_TARGETS_MAX, first->endpoint, first->pool);
    tell(d, "health", detail, "take out monitors or endpoints, then gtmctl apply FILE or reload");
}

/* Targets on their way to the engine, in turns. */
struct gtmd_probing {
    struct gtm_timer *timer;
    struct health_target *targets; /* of the state in force: its next commit begins anew */
    size_t count, done;
    struct health_set *set;
};

static void drop(struct gtmd *d)
{
    if (d->probing) {
        gtm_timer_free(d->probing->timer);
        gtm_free(d->probing->targets);
        health_set_free(d->probing->set);
    }
    gtm_free(d->probing);
    d->probing = NULL;
}

/* One fault a monitor: its endpoints have the same one. */
static int add(struct gtmd *d, struct health_set *set, size_t i, struct gtm_error *err)
{
    const struct health_target *targets = d->probing->targets;
    char subject[GTM_NAME_MAX + 16], detail[GTM_ERROR_TEXT_BYTES + 96];
    int rc = health_set_add(set, &targets[i], err);
    if (rc != GTM_EINVAL && rc != GTM_ELIMIT)
        return rc;
    snprintf(subject, sizeof(subject), "monitor/%s", targets[i].monitor->name);
    snprintf(detail, sizeof(detail),
             "a dead server that only this monitor checks stays in the answers: %s", err->text);
    if (i == 0 || targets[i - 1].monitor != targets[i].monitor)
        tell(d, subject, detail, "correct the monitor, then run gtmctl apply FILE or reload");
    return GTM_OK;
}

/* why: NULL when the engine has them. */
static void finish(struct gtmd *d, const char *why)
{
    d->probes_due = why != NULL;
    if (why) {
        char detail[GTM_ERROR_TEXT_BYTES + 96];
        snprintf(detail, sizeof(detail), "the checks stay as they were before the last change: %s",
                 why);
        tell(d, "health", detail, "gtmd retries every second");
    }
    gtm_faults_end(d->faults, FAULT);
    drop(d);
}

static void go_on(void *arg)
{
    struct gtmd *d = arg;
    struct gtmd_probing *p = d->probing;
    /* The first come before the loop runs: whoever finds a node ready finds it checking. */
    struct gtm_turn turn = d->now.compiled ? gtm_turn_begin(d->clock) : gtm_turn_endless(d->clock);
    struct gtm_error err = {0};
    int rc = GTM_OK;
    while (!rc && p->done < p->count && gtm_turn_step(&turn))
        rc = add(d, p->set, p->done++, &err);
    if (!rc && p->done < p->count) {
        gtm_timer_start(p->timer, 0);
        return;
    }
    bool behind = health_engine_behind(d->health); /* another try follows, which clears the fault */
    if (!rc) {
        rc = health_engine_take(d->health, p->set, &err);
        p->set = NULL;
    }
    finish(d, rc ? err.text : behind ? gtm_err_text(GTM_ENOMEM) : NULL);
}

/* Whoever reloaded looks at the problems right away, before the last turn: one target of each
 * monitor tells what they will be. False: no memory. */
static bool try_monitors(struct gtmd *d)
{
    const struct gtm_intent *intent = gtm_state_facts(d->state)->intent;
    const struct gtmd_probing *p = d->probing;
    struct health_set *trial = NULL;
    struct gtm_error err = {0};
    bool *tried = gtm_calloc(intent->monitors_count, sizeof(*tried));
    int rc = tried ? health_set_new(p->count, &trial, &err) : GTM_ENOMEM;
    for (size_t i = 0; !rc && i < p->count; i++) {
        ptrdiff_t monitor = p->targets[i].monitor - intent->monitors;
        if (!tried[monitor])
            rc = add(d, trial, i, &err);
        tried[monitor] = true;
    }
    health_set_free(trial);
    gtm_free(tried);
    if (!rc && !d->probes_due) /* that the last try failed holds until this one is through */
        gtm_faults_end(d->faults, FAULT);
    return !rc;
}

static bool begin(struct gtmd *d)
{
    struct gtmd_probing *p = d->probing = gtm_calloc(1, sizeof(*p));
    if (!p)
        return false;
    p->timer = gtm_timer_new(d->loop, go_on, d);
    p->targets = gtm_state_targets(d->state, &p->count);
    if (!p->timer || (!p->targets && p->count > 0))
        return false;
    if (p->count > HEALTH_TARGETS_MAX) {
        tell_left_out(d, &p->targets[HEALTH_TARGETS_MAX], p->count);
        p->count = HEALTH_TARGETS_MAX;
    }
    return try_monitors(d) && health_set_new(p->count, &p->set, NULL) == GTM_OK;
}

/* A region has one vote, so its nodes look together; regions look one after the other. */
static void take_place(const struct gtmd *d)
{
    const struct gtm_intent *intent = d->now.intent;
    size_t place = 0, places = d->cluster ? intent->vantages_count : 0;
    while (place < places &&
           strcmp(intent->regions[intent->vantages[place]].name, d->now.node->region) != 0)
        place++;
    health_engine_rota(d->health, (uint16_t)place, place < places ? (uint16_t)places : 0);
}

void gtmd_probe(struct gtmd *d)
{
    if (!d->health)
        return;
    drop(d);
    gtm_client_files_look(d); /* before they are read: no change after that goes unseen */
    take_place(d);
    gtm_faults_begin(d->faults, FAULT);
    if (begin(d))
        go_on(d);
    else
        finish(d, gtm_err_text(GTM_ENOMEM));
}

void gtmd_probe_again(struct gtmd *d)
{
    if (d->health && !d->probing && (d->probes_due || health_engine_behind(d->health)))
        gtmd_probe(d);
}

struct health_engine *gtmd_hold_health(void *ctx)
{
    struct gtmd *d = ctx;
    pthread_mutex_lock(&d->health_mutex);
    return d->health;
}

void gtmd_let_health_go(void *ctx)
{
    struct gtmd *d = ctx;
    pthread_mutex_unlock(&d->health_mutex);
}

void gtmd__end_health(struct gtmd *d)
{
    pthread_mutex_lock(&d->health_mutex);
    struct health_engine *engine = d->health;
    d->health = NULL;
    pthread_mutex_unlock(&d->health_mutex);
    drop(d);
    health_engine_free(engine);
}
