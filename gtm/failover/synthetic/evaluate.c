/* SPDX-License-Identifier: Apache-2.0
 *
 * Reduces the messages of all nodes to one status: each probe is compared with its own baseline
 * (policies/failover/outage.h), and the worst result wins. Pure; messages come from the store, so
 * any JSON is taken.
 */
#include "gtm/base/str.h"
#include "gtm/failover/synthetic/synthetic_int.h"

#include <inttypes.h>
#include <stdio.h>

#define SILENT_MS  10000 /* messages come every second, but etcd may hold an election */
#define NUMBER_MAX (INT64_C(1) << 48)
#define PROBES_MAX (SYNTHETIC_NAMES_MAX * SYNTHETIC_VANTAGES_MAX)

uint64_t synthetic__number(const struct gtm_json *object, const char *key)
{
    int64_t number = gtm_json_i64(object, key, 0);
    return number > 0 && number < NUMBER_MAX ? (uint64_t)number : 0;
}

bool synthetic__is_silent(const struct synthetic__received *received)
{
    return received->silent_ms > SILENT_MS && gtm_json_bool(received->message, "out", true);
}

struct evaluation {
    struct gtm_synthetic_status *status;
    bool in_baseline;
    uint64_t grace_ms, answers, in_region;
    unsigned probes;
};

/* Keeps the worst state. WORSE outranks LOST: harm to users counts even if another node is
 * silent. */
GTM_PRINTF(3, 4)
static void raise_state(struct evaluation *e, enum gtm_synthetic_state state, const char *fmt, ...)
{
    static const unsigned rank[] = {[GTM_SYNTHETIC_OK] = 0,
                                    [GTM_SYNTHETIC_EARLY] = 1,
                                    [GTM_SYNTHETIC_LOST] = 2,
                                    [GTM_SYNTHETIC_WORSE] = 3};
    if (rank[state] <= rank[e->status->state])
        return;
    e->status->state = state;
    GTM_VSNPRINTF(e->status->text, sizeof(e->status->text), fmt);
}

static struct policy_outage_result rate_requests(const struct evaluation *e,
                                                 const struct gtm_json *probe)
{
    const struct gtm_json *baseline = gtm_json_get(probe, "baseline");
    struct policy_outage_input c = {.in_baseline = e->in_baseline,
                                    .baseline_requests = synthetic__number(baseline, "requests"),
                                    .baseline_failed = synthetic__number(baseline, "failed"),
                                    .baseline_p50_us = gtm_json_i64(baseline, "p50_us", -1),
                                    .grace_ms = e->grace_ms};
    for (const struct gtm_json *pair = gtm_json_first(gtm_json_get(probe, "recent"));
         pair && c.count < POLICY_OUTAGE_RECENT; pair = gtm_json_next(pair)) {
        const struct gtm_json *asked = gtm_json_first(pair);
        c.recent[c.count++] = (struct policy_request){
            gtm_json_as_i64(asked, -1),
            gtm_json_as_i64(asked ? gtm_json_next(asked) : NULL, POLICY_REQUEST_UNSENT)};
    }
    return policy_outage_evaluate(&c);
}

static void evaluate_probe(struct evaluation *e, const char *node, const struct gtm_json *probe)
{
    struct policy_outage_result v = rate_requests(e, probe);
    const char *name = gtm_json_str(probe, "name", "?"), *error = gtm_json_str(probe, "error", "");
    char who[GTM_OPERATION_TEXT_BYTES];
    if (gtm_json_bool(probe, "resolver", false))
        snprintf(who, sizeof(who), "%.64s through the resolver, from node %.63s", name, node);
    else
        snprintf(who, sizeof(who), "%.64s for users of %.63s, from node %.63s", name,
                 gtm_json_str(probe, "region", "?"), node);
    if (v.state == POLICY_OUTAGE_FAILS)
        raise_state(e, GTM_SYNTHETIC_WORSE,
                    "%" PRIu64 " of %" PRIu64 " requests failed, bound %" PRIu64 ": %s (%s)",
                    v.value, v.total, v.bound, who, error);
    else if (v.state == POLICY_OUTAGE_SLOW)
        raise_state(e, GTM_SYNTHETIC_WORSE, "answers take %" PRIu64 " ms, bound %" PRIu64 " ms: %s",
                    v.value, v.bound, who);
    else if (v.state == POLICY_OUTAGE_UNMEASURED)
        raise_state(e, GTM_SYNTHETIC_LOST, "synthetic probes cannot query %s (%s)", who, error);
    else if (v.state == POLICY_OUTAGE_EARLY)
        raise_state(e, GTM_SYNTHETIC_EARLY, "too few answers yet: %s", who);
    e->answers += synthetic__number(probe, "answers");
    e->in_region += synthetic__number(probe, "in_region");
    e->probes++;
}

void synthetic__evaluate(const struct synthetic__inbox *inbox, bool loss, uint64_t target_ms,
                         struct gtm_synthetic_status *ret)
{
    enum synthetic__phase phase = synthetic__phase_of(inbox->step);
    struct evaluation e = {.status = ret,
                           .in_baseline = phase == SYNTHETIC_BASELINE,
                           .grace_ms = loss ? target_ms : 0};
    const char *behind = NULL;
    unsigned nodes = 0;
    *ret = (struct gtm_synthetic_status){.state = GTM_SYNTHETIC_OK};
    for (size_t i = 0; i < inbox->count; i++) {
        const struct gtm_json *message = inbox->items[i].message;
        const char *node = gtm_json_str(message, "node", "?");
        if (synthetic__is_silent(&inbox->items[i])) {
            if (!loss || e.in_baseline || !gtm_json_is(message, "region", inbox->region))
                raise_state(&e, GTM_SYNTHETIC_LOST,
                            "the synthetic probes of node %.63s have been silent for %" PRIu64
                            " s, bound %d s",
                            node, inbox->items[i].silent_ms / 1000, SILENT_MS / 1000);
            continue;
        }
        nodes++;
        if (gtm_json_bool(message, "out", true) &&
            synthetic__phase_of(gtm_json_str(message, "phase", "")) != phase)
            behind = node;
        const struct gtm_json *probe = gtm_json_first(gtm_json_get(message, "scouts"));
        for (unsigned n = 0; probe && n < PROBES_MAX; n++, probe = gtm_json_next(probe))
            evaluate_probe(&e, node, probe);
    }
    if (e.probes == 0)
        raise_state(&e, inbox->count > nodes ? GTM_SYNTHETIC_LOST : GTM_SYNTHETIC_EARLY,
                    "no synthetic probe reports: they run on nodes with the role health");
    if (ret->state == GTM_SYNTHETIC_OK && behind)
        snprintf(ret->text, sizeof(ret->text), "node %.63s has not reported on the step %.16s",
                 behind, inbox->step);
    else if (ret->state == GTM_SYNTHETIC_OK)
        snprintf(ret->text, sizeof(ret->text),
                 "%u synthetic probe%s on %u node%s: all are answered", e.probes,
                 e.probes == 1 ? "" : "s", nodes, nodes == 1 ? "" : "s");
    ret->caught_up = !behind && inbox->count > 0;
    /* Rounded up, so that 0 means that no probe is there. */
    ret->in_region =
        e.answers == 0 || e.in_region > e.answers
            ? -1
            : (int)((1000 * (double)e.in_region + (double)e.answers - 1) / (double)e.answers);
}
