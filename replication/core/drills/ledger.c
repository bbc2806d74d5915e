/* SPDX-License-Identifier: Apache-2.0
 *
 * See ledger.h.
 */
#include "replication/core/drills/ledger.h"

const char *const repl_ledger_phase_names[REPL_LEDGER_PHASES] = {"before", "leave", "soak",
                                                                 "return", "count", "remove"};

static const struct gtm_codec_field vantage_fields[] = {
    {GTM_CODEC(repl_ledger_vantage, member, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_ledger_vantage, server, gtm_codec_name)},
    {0},
};
const struct gtm_codec_field repl_ledger_order_fields[] = {
    {GTM_CODEC(repl_ledger_order, operation, gtm_codec_name)},
    {GTM_CODEC_WORD(repl_ledger_order, phase, repl_ledger_phase_names), .required = true},
    {GTM_CODEC(repl_ledger_order, name, gtm_codec_name)},
    {GTM_CODEC_LIST(repl_ledger_order, vantages, vantages_count, vantage_fields)},
    {0},
};

static const struct gtm_codec_field sum_fields[] = {
    {GTM_CODEC_WORD(repl_ledger_sum, phase, repl_ledger_phase_names), .required = true},
    {GTM_CODEC(repl_ledger_sum, acknowledged, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, refused, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, unanswered, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, from_ms, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, to_ms, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, lost, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, lost_ms, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_sum, unanswered_kept, gtm_codec_number)},
    {0},
};
const struct gtm_codec_field repl_ledger_tally_fields[] = {
    {GTM_CODEC(repl_ledger_tally, operation, gtm_codec_name)},
    {GTM_CODEC_WORD(repl_ledger_tally, phase, repl_ledger_phase_names)},
    {GTM_CODEC(repl_ledger_tally, none, gtm_codec_bool)},
    {GTM_CODEC(repl_ledger_tally, broken, gtm_codec_bool)},
    {GTM_CODEC(repl_ledger_tally, by_name, gtm_codec_bool)},
    {GTM_CODEC(repl_ledger_tally, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_ledger_tally, counted, gtm_codec_bool)},
    {GTM_CODEC(repl_ledger_tally, removed, gtm_codec_bool)},
    {GTM_CODEC(repl_ledger_tally, trouble, gtm_codec_text)},
    {GTM_CODEC_LIST(repl_ledger_tally, sums, sums_count, sum_fields)},
    {0},
};

void repl_ledger_count(const struct repl_row *rows, const bool *present, size_t count,
                       struct repl_ledger_tally *tally)
{
    uint32_t first_ms = 0;
    bool losing = false; /* no row was kept since the last that was lost */
    for (size_t n = 0; n < count; n++) {
        struct repl_ledger_sum *sum = &tally->sums[rows[n].phase];
        sum->unanswered_kept += rows[n].outcome == REPL_ROW_UNANSWERED && present[n];
        losing &= !present[n];
        if (rows[n].outcome != REPL_ROW_ACKNOWLEDGED || present[n])
            continue;
        if (sum->lost++ == 0 && !losing)
            first_ms = rows[n].asked_ms;
        losing = true;
        sum->lost_ms = rows[n].asked_ms - first_ms;
    }
    tally->counted = true;
}
