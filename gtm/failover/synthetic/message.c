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
#include "gtm/failover/synthetic/synthetic_int.h"

#define RECENT_MS    1500
#define ELSEWHERE_MS 500

static void add_ms(struct gtm_json *object, const char *key, int64_t us)
{
    int64_t tenths = (us + 50) / 100;
    if (us < 0)
        gtm_json_add_null(object, key);
    else
        gtm_json_add_num(object, key, (double)tenths / 10);
}

static void add_vantage(const struct synthetic__vantage *vantage,
                        const struct synthetic__stats *stats, struct gtm_json *out)
{
    int64_t p50_us = policy_tally_p50_us(&stats->tally);
    gtm_json_add_str(out, "region", vantage->region);
    gtm_json_add_bool(out, "resolver", vantage->resolver);
    gtm_json_add_i64(out, "requests", (int64_t)stats->tally.requests);
    gtm_json_add_i64(out, "failed", (int64_t)stats->tally.failed);
    struct gtm_json *outage = gtm_json_add_object(out, "outage_ms");
    gtm_json_add_i64(outage, "from", (int64_t)stats->tally.outage.from_ms);
    gtm_json_add_i64(outage, "to", (int64_t)stats->tally.outage.to_ms);
    add_ms(out, "p50_ms", p50_us);
    add_ms(out, "worst_ms", p50_us < 0 ? -1 : (int64_t)stats->tally.worst_us);
    struct gtm_json *by = gtm_json_add_object(out, "answered_by");
    for (size_t i = 0; i < SYNTHETIC_SERVERS_MAX && stats->answered_by[i].answers > 0; i++)
        gtm_json_add_i64(by, stats->answered_by[i].region, (int64_t)stats->answered_by[i].answers);
    gtm_json_add_text(out, "last_error", stats->error);
}

/* When users began to leave, or when this node joined after that; 0: neither yet. */
static uint64_t leave_began_ms(const struct synthetic__session *session)
{
    for (unsigned phase = SYNTHETIC_LEAVE; phase < SYNTHETIC_PHASES; phase++)
        if (session->began_ms[phase])
            return session->began_ms[phase];
    return 0;
}

static void add_probe(const struct synthetic__probe *p, struct gtm_json *out)
{
    uint64_t now_ms = p->session->awake_ms, zero_ms = leave_began_ms(p->session);
    int64_t answers = 0, in_region = 0;
    gtm_json_add_str(out, "name", p->name->text);
    gtm_json_add_str(out, "region", p->vantage->region);
    gtm_json_add_bool(out, "resolver", p->vantage->resolver);
    gtm_json_add_str(out, "error", p->error);
    gtm_json_add_bool(out, "unanswered", policy_gap_so_far(&p->gap, now_ms).from_ms > 0);
    struct gtm_json *baseline = gtm_json_add_object(out, "baseline");
    gtm_json_add_i64(baseline, "requests", (int64_t)p->baseline.requests);
    gtm_json_add_i64(baseline, "failed", (int64_t)p->baseline.failed);
    gtm_json_add_i64(baseline, "p50_us", policy_tally_p50_us(&p->baseline));
    struct gtm_json *recent = gtm_json_add_array(out, "recent");
    for (size_t i = 0; i < p->recent_count; i++) {
        const struct synthetic__ended *ended = &p->recent[i];
        struct gtm_json *pair = gtm_json_array();
        gtm_json_append_i64(pair, zero_ms ? (int64_t)ended->asked_ms - (int64_t)zero_ms : -1);
        gtm_json_append_i64(pair, ended->took_us);
        gtm_json_append(recent, pair);
        if (ended->took_us >= 0 &&
            ended->asked_ms + (uint64_t)ended->took_us / 1000 + RECENT_MS >= now_ms) {
            answers++;
            in_region += ended->in_region;
        }
    }
    gtm_json_add_i64(out, "answers", answers);
    gtm_json_add_i64(out, "in_region", in_region);
}

/* Known once all probes have been elsewhere for a while. */
static void add_left_after(const struct synthetic__session *session, struct gtm_json *message)
{
    uint64_t zero_ms = leave_began_ms(session);
    uint64_t last_ms = session->in_region_ms > zero_ms ? session->in_region_ms : zero_ms;
    if (session->answer_ms > last_ms + ELSEWHERE_MS)
        gtm_json_add_i64(message, "left_after_ms", (int64_t)(last_ms - zero_ms));
}

struct gtm_json *synthetic__message(struct synthetic__session *session)
{
    const struct gtm_node *node = session->opts->host->now->node;
    struct gtm_json *message = gtm_json_object();
    synthetic__tally_gaps(session);
    gtm_json_add_i64(message, "v", 1);
    gtm_json_add_str(message, "node", node->name);
    gtm_json_add_str(message, "region", node->region);
    gtm_json_add_str(message, "phase", synthetic__phase_words[session->phase]);
    gtm_json_add_bool(message, "out", session->active);
    gtm_json_add_bool(message, "whole", session->began_ms[SYNTHETIC_BASELINE] != 0);
    struct gtm_json *names = gtm_json_add_array(message, "names");
    for (size_t i = 0; i < session->names_count; i++)
        gtm_json_append_str(names, session->names[i].text);
    gtm_json_add_i64(message, "ttl_ms", session->ttl_s * INT64_C(1000));
    gtm_json_add_str(message, "resolver",
                     session->resolver.addr_len ? session->resolver.text : NULL);
    gtm_json_add_i64(message, "baseline_answers", (int64_t)session->baseline_answers);
    gtm_json_add_i64(message, "baseline_in_region", (int64_t)session->baseline_in_region);
    add_left_after(session, message);
    synthetic__tail_add(session, message);
    struct gtm_json *probes = gtm_json_add_array(message, "scouts");
    for (size_t i = 0; i < session->count; i++)
        add_probe(&session->probes[i], gtm_json_append_object(probes));
    struct gtm_json *phases = gtm_json_add_object(message, "phases");
    for (unsigned phase = 0; phase < SYNTHETIC_PHASES; phase++) {
        if (!session->began_ms[phase])
            continue;
        struct gtm_json *rows = gtm_json_add_array(phases, synthetic__phase_words[phase]);
        for (size_t i = 0; i < session->vantages_count; i++)
            add_vantage(&session->vantages[i], &session->vantages[i].stats[phase],
                        gtm_json_append_object(rows));
    }
    return message;
}
