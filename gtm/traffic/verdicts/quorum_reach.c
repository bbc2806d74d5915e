/* SPDX-License-Identifier: Apache-2.0
 *
 * What the votes say of the paths from one region. See quorum_table.h; the rule is
 * policies/reach.h.
 */
#include "gtm/base/utf8.h"
#include "gtm/traffic/verdicts/quorum_table_int.h"

#include <stdio.h>
#include <string.h>

static bool votes(const struct quorum__vantage *vantage)
{
    return vantage->here && vantage->fit && vantage->region >= 0;
}

static const struct gtm_monitor *monitor_of(const struct gtm_quorum_table *table, size_t pool,
                                            size_t target)
{
    return &table->intent->monitors[quorum__target(table, pool, target).monitor];
}

static size_t first_target(const struct gtm_quorum_table *table, size_t pool,
                           const struct gtm_unreached *one)
{
    return ((size_t)one->endpoint * 2 + one->family) * table->pools[pool].monitors;
}

void gtm_quorum_table_each_lost(struct gtm_quorum_table *table, size_t pool,
                                gtm_quorum_lost_fn *visit, void *ctx)
{
    quorum__merge_due(table);
    for (size_t v = 0; v < table->vantages_count; v++) {
        const struct quorum__vantage *vantage = table->vantages[v];
        const struct quorum__seen *seen = &vantage->pools[pool];
        for (size_t i = 0; seen->any_lost && votes(vantage) && i < seen->downs_count; i++) {
            size_t t = seen->downs[i].target;
            if (!(seen->votes[t] & QUORUM__LOST) ||
                (table->pools[pool].results[t] & QUORUM__HEALTH) == GTM_HEALTH_DOWN)
                continue;
            struct gtm_quorum_target at = quorum__target(table, pool, t);
            const struct gtm_monitor *monitor = &table->intent->monitors[at.monitor];
            struct gtm_unreached one = {.region =
                                            (uint16_t)table->intent->vantages[vantage->region],
                                        .endpoint = (uint16_t)at.endpoint,
                                        .family = (uint8_t)at.family,
                                        .since_ms = seen->downs[i].since_ms};
            if (policy_reach_measures(monitor))
                visit(ctx, &one, policy_reach_wait_ms(monitor->interval_ms, monitor->timeout_ms));
        }
    }
}

enum policy_reach_word gtm_quorum_table_reach(const struct gtm_quorum_table *table, size_t pool,
                                              const struct gtm_unreached *one)
{
    const struct gtm_intent *intent = table->intent;
    unsigned counts[POLICY_REACH_MOOT + 1] = {0}, down = 0, vantage = 0;
    size_t first = first_target(table, pool, one);
    while (vantage < intent->vantages_count && intent->vantages[vantage] != one->region)
        vantage++;
    for (size_t t = first; t < first + table->pools[pool].monitors; t++) {
        const struct gtm_monitor *monitor = monitor_of(table, pool, t);
        enum gtm_health world = (enum gtm_health)(table->pools[pool].results[t] & QUORUM__HEALTH);
        enum policy_reach_word word = POLICY_REACH_SILENT;
        if (!gtm_monitor_active(monitor))
            continue;
        if (policy_reach_measures(monitor))
            word = policy_reach_word(table->votes, quorum__votes_on(table, pool, t, NULL), vantage,
                                     world);
        counts[word]++;
        down += world == GTM_HEALTH_DOWN && word <= POLICY_REACH_REACHED;
    }
    return policy_reach_merge(counts, down, intent->pools[pool].monitors_needed);
}

/* "web: timeout: …", cut between two characters. */
static void write_cause(const char *monitor, const char *text, char out[GTM_UNREACHED_CAUSE])
{
    size_t whole = 0, step = 0;
    snprintf(out, GTM_UNREACHED_CAUSE, "%s: %s", monitor, text);
    size_t len = strlen(out);
    while ((step = gtm_utf8_len(out + whole, len - whole)) > 0)
        whole += step;
    out[whole] = '\0';
}

void gtm_quorum_table_why_lost(const struct gtm_quorum_table *table, size_t pool,
                               struct gtm_unreached *one)
{
    size_t first = first_target(table, pool, one);
    for (size_t v = 0; v < table->vantages_count; v++) {
        const struct quorum__vantage *vantage = table->vantages[v];
        const struct quorum__seen *seen = &vantage->pools[pool];
        if (!votes(vantage) || table->intent->vantages[vantage->region] != one->region)
            continue;
        for (size_t t = first; t < first + table->pools[pool].monitors; t++) {
            const struct quorum__down *why = quorum__down_of(seen, t);
            if (!why || !(seen->votes[t] & QUORUM__LOST))
                continue;
            one->since_ms = why->since_ms;
            write_cause(monitor_of(table, pool, t)->name, why->text, one->cause);
            return;
        }
    }
}
