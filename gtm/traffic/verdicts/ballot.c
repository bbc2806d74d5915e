/* SPDX-License-Identifier: Apache-2.0
 *
 * See ballot.h.
 */
#include "gtm/traffic/verdicts/ballot.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/quorum_table_int.h"
#include "gtm/traffic/verdicts/verdicts_int.h"
#include "policies/merge.h"

#include <stdio.h>
#include <string.h>

#define LABEL_BYTES (GTM_NAME_MAX + 16)

/* What is gathered of one vantage region. */
struct column {
    struct gtm_json *rtt;                              /* of one of its nodes that vote */
    unsigned says[GTM_FAMILY_COUNT][GTM_HEALTH_COUNT]; /* monitors, of the present endpoint */
};

struct gtm_ballots {
    struct gtm_ballots_opts opts;
    const struct gtm_intent *intent;
    const struct gtm_quorum_table *table; /* NULL: only this node's own checks are known */
    const char *blind;                    /* in a cluster: why that is so */
    size_t count, own;                    /* vantages; this node's among them, or count */
    struct gtm_ballot_vantage *vantages;
    struct column *columns;
    struct gtm_ballot_vote *votes;
    struct gtm_ballot ballot;
    unsigned worst; /* rank of the check that speaks; 0 = none yet */
};

/* --- who votes --- */

static void count_vantages(struct gtm_ballots *b)
{
    for (size_t r = 0; r < b->count; r++)
        snprintf(b->vantages[r].why, sizeof(b->vantages[r].why), "none of its nodes is there");
    for (size_t v = 0; v < b->table->vantages_count; v++) {
        const struct quorum__vantage *node = b->table->vantages[v];
        if (!node->here || node->region < 0)
            continue;
        struct gtm_ballot_vantage *to = &b->vantages[node->region];
        struct column *column = &b->columns[node->region];
        to->nodes++;
        to->fit += node->fit;
        if (to->fit > 0)
            to->why[0] = '\0';
        else
            snprintf(to->why, sizeof(to->why), "%s: %s", node->name, node->why);
        if (node->fit && !column->rtt)
            column->rtt = gtm_rtt_read(b->opts.verdicts->store, node->name);
    }
}

static void name_vantages(struct gtm_ballots *b)
{
    b->own = b->count;
    for (size_t r = 0; r < b->count; r++) {
        struct gtm_ballot_vantage *to = &b->vantages[r];
        to->region =
            b->opts.cluster ? b->intent->regions[b->intent->vantages[r]].name : b->opts.region;
        to->known = !b->blind;
        snprintf(to->why, sizeof(to->why), "%s", b->blind ? b->blind : "");
        if (!strcmp(to->region, b->opts.region))
            b->own = r;
    }
    if (b->table) {
        count_vantages(b);
    } else if (!b->opts.cluster) {
        b->vantages->nodes = 1;
        b->vantages->fit = b->opts.engine != NULL;
        snprintf(b->vantages->why, sizeof(b->vantages->why), "%s",
                 b->opts.engine ? "" : "this node does not check health (roles)");
    }
}

struct gtm_ballots *gtm_ballots_open(const struct gtm_ballots_opts *opts)
{
    struct gtm_ballots *b = gtm_calloc(1, sizeof(*b));
    if (!b)
        return NULL;
    b->opts = *opts;
    b->intent = opts->facts->intent;
    b->count = opts->cluster ? b->intent->vantages_count : 1;
    if (opts->cluster && !opts->heard)
        b->blind = "this node cannot reach etcd, so it has no votes of others";
    else if (opts->verdicts && gtm_quorum_table_judges_by(opts->verdicts->table, b->intent))
        b->table = opts->verdicts->table;
    else if (opts->cluster)
        b->blind = "the votes on this revision of the configuration are not read yet";
    b->vantages = gtm_calloc(b->count + 1, sizeof(*b->vantages));
    b->columns = gtm_calloc(b->count + 1, sizeof(*b->columns));
    b->votes = gtm_calloc(b->count + 1, sizeof(*b->votes));
    if (!b->vantages || !b->columns || !b->votes) {
        gtm_ballots_close(b);
        return NULL;
    }
    name_vantages(b);
    return b;
}

void gtm_ballots_close(struct gtm_ballots *ballots)
{
    if (!ballots)
        return;
    for (size_t r = 0; ballots->columns && r < ballots->count; r++)
        gtm_json_free(ballots->columns[r].rtt);
    gtm_free(ballots->vantages);
    gtm_free(ballots->columns);
    gtm_free(ballots->votes);
    gtm_free(ballots);
}

const struct gtm_ballot_vantage *gtm_ballots_vantages(const struct gtm_ballots *ballots,
                                                      size_t *ret_count)
{
    *ret_count = ballots->count;
    return ballots->vantages;
}

/* --- one check --- */

/* What tells the check from the endpoint's others: "web, IPv6: "; "" when it is the only one. */
static void label_of(const struct gtm_intent *intent, const struct gtm_quorum_target *target,
                     char out[LABEL_BYTES])
{
    const struct gtm_pool *pool = &intent->pools[target->pool];
    const struct gtm_endpoint *endpoint = &pool->endpoints[target->endpoint];
    bool monitors = pool->monitors_count > 1, families = endpoint->has_v4 && endpoint->has_v6;
    const char *family = target->family == GTM_FAMILY_V4 ? "IPv4" : "IPv6";
    snprintf(out, LABEL_BYTES, "%s%s%s%s", monitors ? intent->monitors[target->monitor].name : "",
             monitors && families ? ", " : "", families ? family : "",
             monitors || families ? ": " : "");
}

/* Is this check worse than all before it? Then its numbers are the ballot's. */
static bool speaks(struct gtm_ballots *b, const struct policy_quorum *q)
{
    bool down = q->health == GTM_HEALTH_DOWN;
    unsigned rank = 1 + (down ? POLICY_VANTAGE_REGIONS_MAX + q->down : q->regions - q->up);
    if (rank <= b->worst)
        return false;
    b->worst = rank;
    b->ballot.counted = true;
    b->ballot.agree = down ? q->down : q->up;
    b->ballot.needs = q->needed;
    b->ballot.of = q->regions;
    return true;
}

static void count_by_table(struct gtm_ballots *b, const struct gtm_quorum_target *target,
                           const char *label)
{
    uint8_t says[POLICY_VANTAGE_REGIONS_MAX];
    char text[POLICY_QUORUM_TEXT];
    struct policy_quorum q;
    size_t count = quorum__votes(b->table, target, &q, says);
    b->ballot.votes_read += count + b->count;
    for (size_t r = 0; r < b->count; r++)
        b->columns[r].says[target->family][says[r]]++;
    for (size_t v = 0; v < count; v++) {
        const struct policy_vote *vote = &b->table->votes[v];
        char *evidence = b->votes[vote->region].evidence;
        bool outvoted = says[vote->region] != GTM_HEALTH_DOWN;
        if (vote->fit && vote->evidence && !evidence[0])
            snprintf(evidence, GTM_BALLOT_TEXT_BYTES, "%s%s%s%s", outvoted ? vote->vantage : "",
                     outvoted ? ": " : "", label, vote->evidence);
    }
    if (speaks(b, &q))
        snprintf(b->ballot.verdict, sizeof(b->ballot.verdict), "%s%s", label,
                 gtm_quorum_table_text(b->table, target, text));
}

static void count_own(struct gtm_ballots *b, const struct gtm_quorum_target *target,
                      const char *label)
{
    char key[HEALTH_KEY_BYTES], why[HEALTH_EVIDENCE_BYTES + 40] = "";
    struct health_report report;
    b->ballot.votes_read++;
    if (b->own == b->count || !b->opts.engine ||
        !gtm_target_key(b->intent, target->pool, target->endpoint, target->monitor, target->family,
                        key) ||
        health_engine_report(b->opts.engine, key, &report) != GTM_OK)
        report = (struct health_report){.health = GTM_HEALTH_UNKNOWN};
    bool down = report.health == GTM_HEALTH_DOWN;
    if (down && report.passes > 0)
        snprintf(why, sizeof(why), "passes again, but not yet often enough (rise)");
    else if (down)
        snprintf(why, sizeof(why), "%s%s%s", health_result_word(report.last),
                 report.evidence[0] ? ": " : "", report.evidence);
    b->columns[b->own].says[target->family][report.health]++;
    if (down && !b->votes[b->own].evidence[0])
        snprintf(b->votes[b->own].evidence, GTM_BALLOT_TEXT_BYTES, "%s%s", label, why);
    struct policy_quorum q = {.health = report.health,
                              .regions = 1,
                              .needed = 1,
                              .up = report.health == GTM_HEALTH_UP,
                              .down = down};
    if (!b->blind && speaks(b, &q))
        snprintf(b->ballot.verdict, sizeof(b->ballot.verdict), "%s%s by this node's checks%s%s",
                 label, gtm_health_word(report.health), down ? ": " : "", why);
}

/* --- an endpoint --- */

/* As its health is made: monitors to an address, addresses to the endpoint. */
static enum gtm_health fold(const struct gtm_pool *pool, const struct gtm_endpoint *endpoint,
                            const struct column *column)
{
    size_t addresses[GTM_HEALTH_COUNT] = {0};
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        if (gtm_endpoint_has(endpoint, f))
            addresses[policy_merge(column->says[f], pool->monitors_needed)]++;
    return gtm_facts_combine(addresses);
}

static void finish_vote(struct gtm_ballots *b, size_t r, size_t p, size_t e, bool checked)
{
    const struct gtm_pool *pool = &b->intent->pools[p];
    struct gtm_ballot_vote *vote = &b->votes[r];
    vote->silent = b->vantages[r].known && b->vantages[r].fit == 0;
    vote->health = checked ? fold(pool, &pool->endpoints[e], &b->columns[r]) : GTM_HEALTH_UNKNOWN;
    vote->latency_us = 0;
    if (vote->health != GTM_HEALTH_UP && vote->health != GTM_HEALTH_DEGRADED)
        return;
    if (r == b->own)
        vote->latency_us = gtm_rtt_own_us(b->intent, p, e, b->opts.engine);
    if (!vote->latency_us && b->opts.facts->base[p] + e < GTM_RTT_ENDPOINTS)
        vote->latency_us = gtm_rtt_us(b->columns[r].rtt, pool->name, pool->endpoints[e].name);
}

const struct gtm_ballot *gtm_ballots_count(struct gtm_ballots *ballots, size_t pool,
                                           size_t endpoint)
{
    const struct gtm_pool *p = &ballots->intent->pools[pool];
    bool checked = false;
    ballots->ballot = (struct gtm_ballot){.votes = ballots->votes};
    ballots->worst = 0;
    for (size_t r = 0; r < ballots->count; r++) {
        memset(ballots->columns[r].says, 0, sizeof(ballots->columns[r].says));
        ballots->votes[r].evidence[0] = '\0';
    }
    for (size_t t = 0; t < p->monitors_count * GTM_FAMILY_COUNT; t++) {
        char label[LABEL_BYTES];
        struct gtm_quorum_target target = {pool, endpoint, p->monitors[t / GTM_FAMILY_COUNT],
                                           (enum gtm_family)(t % GTM_FAMILY_COUNT)};
        if (!gtm_endpoint_has(&p->endpoints[endpoint], target.family) ||
            !gtm_monitor_active(&ballots->intent->monitors[target.monitor]))
            continue;
        checked = true;
        label_of(ballots->intent, &target, label);
        if (ballots->table)
            count_by_table(ballots, &target, label);
        else
            count_own(ballots, &target, label);
    }
    for (size_t r = 0; r < ballots->count; r++)
        finish_vote(ballots, r, pool, endpoint, checked);
    if (!ballots->ballot.counted)
        snprintf(ballots->ballot.verdict, sizeof(ballots->ballot.verdict), "%s",
                 checked && ballots->blind ? ballots->blind : "nothing checks it");
    return &ballots->ballot;
}
