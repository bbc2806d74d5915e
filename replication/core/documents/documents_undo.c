/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of `own` and of a report that are about a delayed member. See documents.h.
 */
#include "replication/core/documents/documents_int.h"
#include "replication/core/undo/undo.h"

static const struct gtm_codec_field search_fields[] = {
    {GTM_CODEC(repl_search, at_ms, gtm_codec_time)},
    {GTM_CODEC(repl_search, xid, gtm_codec_number)},
    {GTM_CODEC(repl_search, time_ms, gtm_codec_time)},
    {GTM_CODEC(repl_search, step, gtm_codec_number)},
    {GTM_CODEC(repl_search, skip, gtm_codec_number)},
    {0},
};
const struct gtm_codec_field repl__undo_fields[] = {
    {GTM_CODEC(repl_undo, at_ms, gtm_codec_time)},
    {GTM_CODEC(repl_undo, held, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_undo, stop, repl__position_fields)},
    {GTM_CODEC(repl_undo, xid, gtm_codec_number)},
    {GTM_CODEC(repl_undo, time_ms, gtm_codec_time)},
    {GTM_CODEC(repl_undo, lacks, gtm_codec_number)},
    {GTM_CODEC(repl_undo, runs, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_undo, search, search_fields)},
    {0},
};

static const struct gtm_codec_field setting_fields[] = {
    {GTM_CODEC(repl_delay_setting, ms, gtm_codec_number)},
    {GTM_CODEC(repl_delay_setting, held, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_delay_setting, stop, repl__position_fields)},
    {GTM_CODEC(repl_delay_setting, order_ms, gtm_codec_time)},
    {GTM_CODEC(repl_delay_setting, timeline, gtm_codec_number)},
    {0},
};
const struct gtm_codec_field repl__delay_fields[] = {
    {GTM_CODEC(repl_delay, able, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_delay, set, setting_fields)},
    {GTM_CODEC(repl_delay, applied, gtm_codec_bool)},
    {GTM_CODEC(repl_delay, arrived, gtm_codec_bool)},
    {GTM_CODEC(repl_delay, kept, gtm_codec_bool)},
    {GTM_CODEC(repl_delay, min_ms, gtm_codec_number)},
    {GTM_CODEC(repl_delay, allowed_lsn, repl__lsn_kind)},
    {GTM_CODEC(repl_delay, redo_lsn, repl__lsn_kind)},
    {GTM_CODEC(repl_delay, replayed_ms, gtm_codec_time)},
    {GTM_CODEC(repl_delay, searched_ms, gtm_codec_time)},
    {0},
};

static const struct gtm_codec_field suspect_fields[] = {
    {GTM_CODEC(repl_suspect, xid, gtm_codec_number)},
    {GTM_CODEC_WORD(repl_suspect, harm, repl_harm_names)},
    {GTM_CODEC(repl_suspect, time_ms, gtm_codec_time)},
    {GTM_CODEC_OBJECT(repl_suspect, look, repl__position_fields)},
    {GTM_CODEC_OBJECT(repl_suspect, back, repl__position_fields)},
    {GTM_CODEC(repl_suspect, commits_since, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, rows, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, database, gtm_codec_text)},
    {GTM_CODEC(repl_suspect, tables, gtm_codec_text)},
    {GTM_CODEC(repl_suspect, more, gtm_codec_bool)},
    {GTM_CODEC(repl_suspect, step, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, steps, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, lacks, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, lacks_after_ms, gtm_codec_time)},
    {GTM_CODEC(repl_suspect, overlaps, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, last_xid, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, entries, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, revives, gtm_codec_number)},
    {GTM_CODEC(repl_suspect, prepared, gtm_codec_bool)},
    {GTM_CODEC(repl_suspect, unnamed, gtm_codec_bool)},
    {GTM_CODEC(repl_suspect, partial, gtm_codec_bool)},
    {GTM_CODEC(repl_suspect, look_closed, gtm_codec_bool)},
    {GTM_CODEC(repl_suspect, back_closed, gtm_codec_bool)},
    {0},
};
const struct gtm_codec_field repl__search_result_fields[] = {
    {GTM_CODEC(repl_search_result, at_ms, gtm_codec_time)},
    {GTM_CODEC(repl_search_result, why, gtm_codec_text)},
    {GTM_CODEC(repl_search_result, until_ms, gtm_codec_time)},
    {GTM_CODEC(repl_search_result, end_lsn, repl__lsn_kind)},
    {GTM_CODEC_OBJECT(repl_search_result, target, suspect_fields)},
    {GTM_CODEC(repl_search_result, earlier, gtm_codec_number)},
    {GTM_CODEC(repl_search_result, revived, gtm_codec_text)},
    {GTM_CODEC(repl_search_result, read_ms, gtm_codec_time)},
    {GTM_CODEC(repl_search_result, damage, gtm_codec_text)},
    {GTM_CODEC_LIST(repl_search_result, suspects, count, suspect_fields)},
    {0},
};
