/* SPDX-License-Identifier: Apache-2.0
 *
 * A node's message has all that its probes have measured, so the latest one is enough, and any node
 * can evaluate it. It holds durations only, never a time of day.
 *
 *     {"v": 1, "node", "region", "phase": STEP, "out", "whole", "names", "ttl_ms", "resolver",
 *      "baseline_answers", "baseline_in_region", "left_after_ms", "tail", "tail_unseen",
 *      "scouts": [{"name", "region", "resolver", "error", "unanswered", "answers", "in_region",
 *                  "baseline": {"requests", "failed", "p50_us"},
 *                  "recent": [[asked_ms, took_us]…]}],
 *      "phases": {STEP: [a vantage, as in the findings]}}
 */
#include "gtm/failover/scouts/scouts_int.h"

#define LATELY_MS    1500
#define ELSEWHERE_MS 500

static void add_ms(struct gtm_json *object, const char *key, int64_t us)
{
    int64_t tenths = (us + 50) / 100;
    if (us < 0)
        gtm_json_add_null(object, key);
    else
        gtm_json_add_num(object, key, (double)tenths / 10);
}

static void add_vantage(const struct scouts__vantage *vantage, const struct scouts__seen *seen,
                        struct gtm_json *out)
{
    int64_t p50_us = policy_tally_p50_us(&seen->tally);
    gtm_json_add_str(out, "region", vantage->region);
    gtm_json_add_bool(out, "resolver", vantage->resolver);
    gtm_json_add_i64(out, "requests", (int64_t)seen->tally.requests);
    gtm_json_add_i64(out, "failed", (int64_t)seen->tally.failed);
    struct gtm_json *outage = gtm_json_add_object(out, "outage_ms");
    gtm_json_add_i64(outage, "from", (int64_t)seen->tally.outage.from_ms);
    gtm_json_add_i64(outage, "to", (int64_t)seen->tally.outage.to_ms);
    add_ms(out, "p50_ms", p50_us);
    add_ms(out, "worst_ms", p50_us < 0 ? -1 : (int64_t)seen->tally.worst_us);
    struct gtm_json *by = gtm_json_add_object(out, "answered_by");
    for (size_t i = 0; i < SCOUTS_SERVERS_MAX && seen->by[i].answers > 0; i++)
        gtm_json_add_i64(by, seen->by[i].region, (int64_t)seen->by[i].answers);
    gtm_json_add_str(out, "last_error", seen->error[0] ? seen->error : NULL);
}

/* When users began to leave, or when this node joined after that; 0: neither yet. */
static uint64_t change_ms(const struct scouts__party *party)
{
    for (unsigned phase = SCOUTS_LEAVE; phase < SCOUTS_PHASES; phase++)
        if (party->began_ms[phase])
            return party->began_ms[phase];
    return 0;
}

static void add_scout(const struct scouts__scout *s, struct gtm_json *out)
{
    uint64_t now_ms = s->party->seen_ms, zero_ms = change_ms(s->party);
    int64_t answers = 0, in_region = 0;
    gtm_json_add_str(out, "name", s->name->text);
    gtm_json_add_str(out, "region", s->vantage->region);
    gtm_json_add_bool(out, "resolver", s->vantage->resolver);
    gtm_json_add_str(out, "error", s->error);
    gtm_json_add_bool(out, "unanswered", policy_gap_open(&s->gap, now_ms).from_ms > 0);
    struct gtm_json *baseline = gtm_json_add_object(out, "baseline");
    gtm_json_add_i64(baseline, "requests", (int64_t)s->baseline.requests);
    gtm_json_add_i64(baseline, "failed", (int64_t)s->baseline.failed);
    gtm_json_add_i64(baseline, "p50_us", policy_tally_p50_us(&s->baseline));
    struct gtm_json *recent = gtm_json_add_array(out, "recent");
    for (size_t i = 0; i < s->recent_count; i++) {
        const struct scouts__ended *ended = &s->recent[i];
        struct gtm_json *pair = gtm_json_array();
        gtm_json_append_i64(pair, zero_ms ? (int64_t)ended->asked_ms - (int64_t)zero_ms : -1);
        gtm_json_append_i64(pair, ended->took_us);
        gtm_json_append(recent, pair);
        if (ended->took_us >= 0 &&
            ended->asked_ms + (uint64_t)ended->took_us / 1000 + LATELY_MS >= now_ms) {
            answers++;
            in_region += ended->in_region;
        }
    }
    gtm_json_add_i64(out, "answers", answers);
    gtm_json_add_i64(out, "in_region", in_region);
}

/* Known once all probes have been elsewhere for a while. */
static void add_left_after(const struct scouts__party *party, struct gtm_json *word)
{
    uint64_t zero_ms = change_ms(party);
    uint64_t last_ms = party->in_region_ms > zero_ms ? party->in_region_ms : zero_ms;
    if (party->answer_ms > last_ms + ELSEWHERE_MS)
        gtm_json_add_i64(word, "left_after_ms", (int64_t)(last_ms - zero_ms));
}

struct gtm_json *scouts__word(struct scouts__party *party)
{
    const struct gtm_node *node = party->opts->host->now->node;
    struct gtm_json *word = gtm_json_object();
    scouts__party_settle(party);
    gtm_json_add_i64(word, "v", 1);
    gtm_json_add_str(word, "node", node->name);
    gtm_json_add_str(word, "region", node->region);
    gtm_json_add_str(word, "phase", scouts__phase_words[party->phase]);
    gtm_json_add_bool(word, "out", party->out);
    gtm_json_add_bool(word, "whole", party->began_ms[SCOUTS_BASELINE] != 0);
    struct gtm_json *names = gtm_json_add_array(word, "names");
    for (size_t i = 0; i < party->names_count; i++)
        gtm_json_append_str(names, party->names[i].text);
    gtm_json_add_i64(word, "ttl_ms", party->ttl_s * INT64_C(1000));
    gtm_json_add_str(word, "resolver", party->resolver.addr_len ? party->resolver.text : NULL);
    gtm_json_add_i64(word, "baseline_answers", (int64_t)party->baseline_answers);
    gtm_json_add_i64(word, "baseline_in_region", (int64_t)party->baseline_in_region);
    add_left_after(party, word);
    scouts__tail_add(party, word);
    struct gtm_json *scouts = gtm_json_add_array(word, "scouts");
    for (size_t i = 0; i < party->count; i++)
        add_scout(&party->scouts[i], gtm_json_append_object(scouts));
    struct gtm_json *phases = gtm_json_add_object(word, "phases");
    for (unsigned phase = 0; phase < SCOUTS_PHASES; phase++) {
        if (!party->began_ms[phase])
            continue;
        struct gtm_json *rows = gtm_json_add_array(phases, scouts__phase_words[phase]);
        for (size_t i = 0; i < party->vantages_count; i++)
            add_vantage(&party->vantages[i], &party->vantages[i].seen[phase],
                        gtm_json_append_object(rows));
    }
    return word;
}
