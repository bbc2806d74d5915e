/* SPDX-License-Identifier: Apache-2.0
 *
 * Reduces the messages of all nodes to one status: each probe is compared with its own baseline
 * (policies/failover/outage.h), and the worst result wins. Pure; messages come from the store, so
 * any JSON is taken.
 */
#include "gtm/failover/scouts/scouts_int.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SILENT_MS  10000 /* messages come every second, but etcd may hold an election */
#define NUMBER_MAX (INT64_C(1) << 48)
#define SCOUTS_MAX (SCOUTS_NAMES_MAX * SCOUTS_VANTAGES_MAX)

uint64_t scouts__number(const struct gtm_json *object, const char *key)
{
    int64_t number = gtm_json_i64(object, key, 0);
    return number > 0 && number < NUMBER_MAX ? (uint64_t)number : 0;
}

bool scouts__silent(const struct scouts__heard *heard)
{
    return heard->silent_ms > SILENT_MS && gtm_json_bool(heard->word, "out", true);
}

struct judging {
    struct gtm_scouts_now *now;
    bool in_baseline;
    uint64_t grace_ms, answers, in_region;
    unsigned scouts;
};

/* Keeps the worst state. WORSE outranks LOST: harm to users counts even if another node is
 * silent. */
GTM_PRINTF(3, 4)
static void say(struct judging *j, enum gtm_scouts_word word, const char *fmt, ...)
{
    static const unsigned rank[] = {[GTM_SCOUTS_WELL] = 0,
                                    [GTM_SCOUTS_EARLY] = 1,
                                    [GTM_SCOUTS_LOST] = 2,
                                    [GTM_SCOUTS_WORSE] = 3};
    va_list args;
    if (rank[word] <= rank[j->now->word])
        return;
    j->now->word = word;
    va_start(args, fmt);
    vsnprintf(j->now->text, sizeof(j->now->text), fmt, args);
    va_end(args);
}

static struct policy_outage_verdict verdict_of(const struct judging *j,
                                               const struct gtm_json *scout)
{
    const struct gtm_json *baseline = gtm_json_get(scout, "baseline");
    struct policy_outage_case c = {.in_baseline = j->in_baseline,
                                   .baseline_requests = scouts__number(baseline, "requests"),
                                   .baseline_failed = scouts__number(baseline, "failed"),
                                   .baseline_p50_us = gtm_json_i64(baseline, "p50_us", -1),
                                   .grace_ms = j->grace_ms};
    for (const struct gtm_json *pair = gtm_json_first(gtm_json_get(scout, "recent"));
         pair && c.count < POLICY_OUTAGE_RECENT; pair = gtm_json_next(pair)) {
        const struct gtm_json *asked = gtm_json_first(pair);
        c.recent[c.count++] = (struct policy_request){
            gtm_json_as_i64(asked, -1),
            gtm_json_as_i64(asked ? gtm_json_next(asked) : NULL, POLICY_REQUEST_VOID)};
    }
    return policy_outage_judge(&c);
}

static void judge_scout(struct judging *j, const char *node, const struct gtm_json *scout)
{
    struct policy_outage_verdict v = verdict_of(j, scout);
    const char *name = gtm_json_str(scout, "name", "?"), *error = gtm_json_str(scout, "error", "");
    char who[GTM_OPERATION_TEXT_BYTES];
    if (gtm_json_bool(scout, "resolver", false))
        snprintf(who, sizeof(who), "%.64s through the resolver, from node %.63s", name, node);
    else
        snprintf(who, sizeof(who), "%.64s for users of %.63s, from node %.63s", name,
                 gtm_json_str(scout, "region", "?"), node);
    if (v.word == POLICY_OUTAGE_FAILS)
        say(j, GTM_SCOUTS_WORSE,
            "%" PRIu64 " of %" PRIu64 " requests failed, bound %" PRIu64 ": %s (%s)", v.value, v.of,
            v.bound, who, error);
    else if (v.word == POLICY_OUTAGE_SLOW)
        say(j, GTM_SCOUTS_WORSE, "answers take %" PRIu64 " ms, bound %" PRIu64 " ms: %s", v.value,
            v.bound, who);
    else if (v.word == POLICY_OUTAGE_BLIND)
        say(j, GTM_SCOUTS_LOST, "synthetic probes cannot query %s (%s)", who, error);
    else if (v.word == POLICY_OUTAGE_EARLY)
        say(j, GTM_SCOUTS_EARLY, "too few answers yet: %s", who);
    j->answers += scouts__number(scout, "answers");
    j->in_region += scouts__number(scout, "in_region");
    j->scouts++;
}

void scouts__judge(const struct scouts__hearing *hearing, bool loss, uint64_t target_ms,
                   struct gtm_scouts_now *ret)
{
    enum scouts__phase phase = scouts__phase_of(hearing->step);
    struct judging j = {
        .now = ret, .in_baseline = phase == SCOUTS_BASELINE, .grace_ms = loss ? target_ms : 0};
    const char *behind = NULL;
    unsigned nodes = 0;
    *ret = (struct gtm_scouts_now){.word = GTM_SCOUTS_WELL};
    for (size_t i = 0; i < hearing->count; i++) {
        const struct gtm_json *word = hearing->heard[i].word;
        const char *node = gtm_json_str(word, "node", "?");
        if (scouts__silent(&hearing->heard[i])) {
            if (!loss || j.in_baseline ||
                strcmp(gtm_json_str(word, "region", ""), hearing->region) != 0)
                say(&j, GTM_SCOUTS_LOST,
                    "the synthetic probes of node %.63s have been silent for %" PRIu64
                    " s, bound %d s",
                    node, hearing->heard[i].silent_ms / 1000, SILENT_MS / 1000);
            continue;
        }
        nodes++;
        if (gtm_json_bool(word, "out", true) &&
            scouts__phase_of(gtm_json_str(word, "phase", "")) != phase)
            behind = node;
        const struct gtm_json *scout = gtm_json_first(gtm_json_get(word, "scouts"));
        for (unsigned n = 0; scout && n < SCOUTS_MAX; n++, scout = gtm_json_next(scout))
            judge_scout(&j, node, scout);
    }
    if (j.scouts == 0)
        say(&j, hearing->count > nodes ? GTM_SCOUTS_LOST : GTM_SCOUTS_EARLY,
            "no synthetic probe reports: they run on nodes with the role health");
    if (ret->word == GTM_SCOUTS_WELL && behind)
        snprintf(ret->text, sizeof(ret->text), "node %.63s has not reported on the step %.16s",
                 behind, hearing->step);
    else if (ret->word == GTM_SCOUTS_WELL)
        snprintf(ret->text, sizeof(ret->text),
                 "%u synthetic probe%s on %u node%s: all are answered", j.scouts,
                 j.scouts == 1 ? "" : "s", nodes, nodes == 1 ? "" : "s");
    ret->caught_up = !behind && hearing->count > 0;
    /* Rounded up, so that 0 means that no probe is there. */
    ret->in_region =
        j.answers == 0 || j.in_region > j.answers
            ? -1
            : (int)((1000 * (double)j.in_region + (double)j.answers - 1) / (double)j.answers);
}
