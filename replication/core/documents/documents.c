/* SPDX-License-Identifier: Apache-2.0
 *
 * See documents.h. A new field is a line in its struct's table (gtm/model/codec.h).
 */
#include "replication/core/documents/documents.h"

#include "replication/core/documents/documents_int.h"
#include "replication/core/drills/copy.h"
#include "replication/core/lost_rows/lost_rows.h"

#include <string.h>

const struct gtm_codec_field repl__position_fields[] = {
    {GTM_CODEC(repl_position, timeline, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_position, lsn, repl__lsn_kind), .required = true},
    {0},
};

static const struct gtm_codec_field history_fields[] = {
    {GTM_CODEC_LIST(repl_history, ends, count, repl__position_fields)},
    {0},
};

/* --- spec --- */

static const struct gtm_codec_field member_fields[] = {
    {GTM_CODEC(repl_member, name, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_member, region, gtm_codec_name)},
    {GTM_CODEC(repl_member, host, gtm_codec_name)},
    {GTM_CODEC(repl_member, address, gtm_codec_name)},
    {GTM_CODEC(repl_member, port, gtm_codec_number)},
    {GTM_CODEC(repl_member, dsn, gtm_codec_name)},
    {GTM_CODEC(repl_member, async, gtm_codec_bool)},
    {GTM_CODEC(repl_member, log, gtm_codec_bool)},
    {GTM_CODEC(repl_member, delay_ms, gtm_codec_number)},
    {GTM_CODEC(repl_member, joined, gtm_codec_number)},
    {GTM_CODEC(repl_member, leaving, gtm_codec_bool)},
    {GTM_CODEC(repl_member, successors, repl__set_kind)},
    {GTM_CODEC(repl_member, kin, repl__loose_set_kind)},
    {0},
};

static const struct gtm_codec_field spec_fields[] = {
    {GTM_CODEC(repl_spec, name, gtm_codec_name), .required = true},
    {GTM_CODEC_WORD(repl_spec, driver, repl_kind_names)},
    {GTM_CODEC(repl_spec, intent, gtm_codec_number)},
    {GTM_CODEC(repl_spec, past_epoch, gtm_codec_number)},
    {GTM_CODEC(repl_spec, acks, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_spec, go_on_alone, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, automatic, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, asks, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, strict, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, prefers_region, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, asks_to_leave, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, local_voters, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, switches_on_shutdown, gtm_codec_bool)},
    {GTM_CODEC(repl_spec, switches_by_default, gtm_codec_bool)},
    {GTM_CODEC_WORD(repl_spec, on_store_loss, repl_store_loss_names)},
    {GTM_CODEC(repl_spec, rpo_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, cooldown_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, after_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, recovery_timeout_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, busy_timeout_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, commit_timeout_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, slow_commit_ms, gtm_codec_number)},
    {GTM_CODEC(repl_spec, vantages, gtm_codec_number)},
    {GTM_CODEC_LIST(repl_spec, members, members_count, member_fields), .required = true},
    {0},
};

/* Read first: a member's successors may stand after it. */
static const struct gtm_codec_field name_fields[] = {
    {GTM_CODEC(repl_member, name, gtm_codec_name), .required = true},
    {0},
};
static const struct gtm_codec_field names_fields[] = {
    {GTM_CODEC_LIST(repl_spec, members, members_count, name_fields), .required = true},
    {0},
};

char *repl_spec_print(const struct repl_spec *spec)
{
    return gtm_codec_print(spec_fields, spec, spec);
}

int repl_spec_parse(const char *text, size_t len, struct repl_spec *ret, struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = gtm_codec_parse(names_fields, text, len, ret, NULL, err);
    if (rc == GTM_OK)
        rc = gtm_codec_parse(spec_fields, text, len, ret, ret, err);
    for (int m = 0; rc == GTM_OK && m < ret->members_count; m++)
        if (repl_member_find(ret, ret->members[m].name) != m)
            rc = gtm_error_set(err, GTM_EPARSE, "members: two have the same name");
    return rc;
}

/* --- own --- */

static const struct gtm_codec_field loss_fields[] = {
    {GTM_CODEC(repl_loss, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_loss, operation, gtm_codec_name)},
    {GTM_CODEC(repl_loss, member, gtm_codec_name)},
    {GTM_CODEC(repl_loss, most_ms, gtm_codec_number)},
    {GTM_CODEC(repl_loss, back, gtm_codec_bool)},
    {GTM_CODEC(repl_loss, counted, gtm_codec_bool)},
    {GTM_CODEC(repl_loss, partial, gtm_codec_bool)},
    {GTM_CODEC(repl_loss, bytes, gtm_codec_number)},
    {GTM_CODEC(repl_loss, transactions, gtm_codec_number)},
    {0},
};

static const struct gtm_codec_field moment_fields[] = {
    {GTM_CODEC(repl_moment, at_ms, gtm_codec_time)},
    {0},
};
static const struct gtm_codec_field direct_fields[] = {
    {GTM_CODEC(repl_direct, timeline, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_direct, voters, repl__set_kind), .required = true},
    {GTM_CODEC_OBJECT(repl_direct, fork, repl__position_fields)},
    {0},
};
static const struct gtm_codec_field restart_fields[] = {
    {GTM_CODEC(repl_restart, members, repl__loose_set_kind)},
    {GTM_CODEC(repl_restart, process, gtm_codec_number)},
    {GTM_CODEC(repl_restart, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_restart, at_ms, gtm_codec_time)},
    {0},
};
static const struct gtm_codec_field dismissal_fields[] = {
    {GTM_CODEC(repl_dismissal, members, repl__loose_set_kind)},
    {GTM_CODEC(repl_dismissal, kept_ms, gtm_codec_time)},
    {0},
};
static const struct gtm_codec_field own_fields[] = {
    {GTM_CODEC(repl_own, epoch, gtm_codec_number), .required = true},
    {GTM_CODEC_WORD(repl_own, state, repl_state_names), .required = true},
    {GTM_CODEC(repl_own, member, repl__member_kind), .required = true},
    {GTM_CODEC(repl_own, named, repl__member_kind)},
    {GTM_CODEC(repl_own, parked, gtm_codec_bool)},
    {GTM_CODEC(repl_own, next, repl__member_kind)},
    {GTM_CODEC(repl_own, source, repl__member_kind)},
    {GTM_CODEC_OBJECT(repl_own, direct, direct_fields)},
    {GTM_CODEC(repl_own, promotions, gtm_codec_number)},
    {GTM_CODEC(repl_own, operation, gtm_codec_name)},
    {GTM_CODEC(repl_own, system_id, repl__id_kind)},
    {GTM_CODEC(repl_own, timeline, gtm_codec_number)},
    {GTM_CODEC_OBJECT(repl_own, floor, repl__position_fields)},
    {GTM_CODEC_OBJECT(repl_own, history, history_fields)},
    {GTM_CODEC(repl_own, history_timeline, gtm_codec_number)},
    {GTM_CODEC(repl_own, twins_after, gtm_codec_number)},
    {GTM_CODEC(repl_own, twins_before, gtm_codec_number)},
    {GTM_CODEC(repl_own, since_ms, gtm_codec_time)},
    {GTM_CODEC(repl_own, cool_since_ms, gtm_codec_time)},
    {GTM_CODEC(repl_own, slow_move_ms, gtm_codec_time)},
    {GTM_CODEC(repl_own, store_epoch, gtm_codec_number)},
    {GTM_CODEC(repl_own, asks, gtm_codec_bool)},
    {GTM_CODEC(repl_own, declined, gtm_codec_bool)},
    {GTM_CODEC(repl_own, chosen, gtm_codec_bool)},
    {GTM_CODEC(repl_own, practice, gtm_codec_bool)},
    {GTM_CODEC(repl_own, unfenced, gtm_codec_bool)},
    {GTM_CODEC(repl_own, pausing, gtm_codec_bool)},
    {GTM_CODEC(repl_own, revocable, gtm_codec_bool)},
    {GTM_CODEC(repl_own, confined, gtm_codec_bool)},
    {GTM_CODEC(repl_own, lossless, gtm_codec_bool)},
    {GTM_CODEC(repl_own, wanted, gtm_codec_name)},
    {GTM_CODEC(repl_own, accepted_ms, gtm_codec_number)},
    {GTM_CODEC(repl_own, resting, repl__loose_set_kind)},
    {GTM_CODEC(repl_own, rebuilding, repl__loose_set_kind)},
    {GTM_CODEC(repl_own, rebuilds, gtm_codec_number)},
    {GTM_CODEC_OBJECT(repl_own, restart, restart_fields)},
    {GTM_CODEC_OBJECT(repl_own, loss, loss_fields)},
    {GTM_CODEC(repl_own, named_loss_epoch, gtm_codec_number)},
    {GTM_CODEC_OBJECT(repl_own, dismissal, dismissal_fields)},
    {GTM_CODEC_OBJECT(repl_own, undo, repl__undo_fields)},
    {GTM_CODEC(repl_own, lost_ms, gtm_codec_time)},
    {GTM_CODEC(repl_own, outage_ms, gtm_codec_number)},
    {GTM_CODEC_LIST(repl_own, failovers, failovers_count, moment_fields)},
    {0},
};

char *repl_own_print(const struct repl_spec *spec, const struct repl_own *own)
{
    return gtm_codec_print(own_fields, own, spec);
}

int repl_own_parse(const struct repl_spec *spec, const char *text, size_t len, struct repl_own *ret,
                   struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = gtm_codec_parse(own_fields, text, len, ret, spec, err);
    if (rc == GTM_OK && !ret->epoch)
        return gtm_error_set(err, GTM_EPARSE, "epoch: is 0");
    /* Only an operation can ask, and no command could clear the flag without one. */
    ret->asks = ret->asks && ret->operation[0];
    ret->undo.runs = ret->undo.runs && ret->operation[0];
    return rc;
}

/* --- sync --- */

static const struct gtm_codec_field quorum_fields[] = {
    {GTM_CODEC(repl_quorum, acks, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_quorum, voters, repl__set_kind), .required = true},
    {0},
};

static void print_quorum(struct gtm_json *object, const struct gtm_codec_field *field,
                         const void *at, const void *spec)
{
    gtm_codec_add(gtm_json_add_object(object, field->key), quorum_fields, at, spec);
}

static int parse_quorum(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                        const void *spec, struct gtm_error *err)
{
    (void)field;
    struct repl_quorum *quorum = at;
    int rc = gtm_codec_read(value, quorum_fields, quorum, spec, err);
    if (rc == GTM_OK && quorum->acks > repl_count(quorum->voters))
        return gtm_error_set(err, GTM_EPARSE, "has more acks than voters");
    return rc;
}

static const struct gtm_codec_kind quorum_kind = {print_quorum, parse_quorum, false};

static const struct gtm_codec_field sync_fields[] = {
    {GTM_CODEC(repl_sync, version, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_sync, seal, quorum_kind), .required = true},
    {GTM_CODEC(repl_sync, database, quorum_kind), .required = true},
    {GTM_CODEC(repl_sync, untouched, gtm_codec_bool)},
    {0},
};

char *repl_sync_print(const struct repl_spec *spec, const struct repl_sync *sync)
{
    return gtm_codec_print(sync_fields, sync, spec);
}

int repl_sync_parse(const struct repl_spec *spec, const char *text, size_t len,
                    struct repl_sync *ret, struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(sync_fields, text, len, ret, spec, err);
}

/* --- a member's report --- */

static const struct gtm_codec_field follower_fields[] = {
    {GTM_CODEC(repl_follower, connected, gtm_codec_bool)},
    {GTM_CODEC(repl_follower, flush_lag_ms, gtm_codec_number)},
    {GTM_CODEC(repl_follower, replay_lag_ms, gtm_codec_number)},
    {GTM_CODEC(repl_follower, flush_lag_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_follower, replay_lag_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_follower, held_ms, gtm_codec_number)},
    {GTM_CODEC(repl_follower, replay_bytes_per_s, gtm_codec_number)},
    {GTM_CODEC(repl_follower, round_trip_ms, gtm_codec_number)},
    {GTM_CODEC(repl_follower, confirmed_lsn, repl__lsn_kind)},
    {0},
};

static void print_followers(struct gtm_json *object, const struct gtm_codec_field *field,
                            const void *at, const void *spec)
{
    const struct repl_follower *followers = at;
    struct gtm_json *all = gtm_json_add_object(object, field->key);
    for (int m = 0; m < ((const struct repl_spec *)spec)->members_count; m++)
        gtm_codec_add(gtm_json_add_object(all, repl_member_name(spec, m)), follower_fields,
                      &followers[m], spec);
}

static int parse_followers(const struct gtm_json *value, const struct gtm_codec_field *field,
                           void *at, const void *spec, struct gtm_error *err)
{
    (void)field;
    struct repl_follower *followers = at;
    int rc = GTM_OK;
    if (gtm_json_type(value) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "is no object");
    for (const struct gtm_json *one = gtm_json_first(value); one && !rc; one = gtm_json_next(one)) {
        int member = repl_member_find(spec, gtm_json_key(one));
        if (member != REPL_NOBODY)
            rc = gtm_codec_read(one, follower_fields, &followers[member], spec, err);
    }
    return rc;
}

/* A report may be older than the spec. What is left of such a quorum is not the active one: it is
 * marked by an ack without voters, for repl_report_parse. */
static int parse_found_quorum(const struct gtm_json *value, const struct gtm_codec_field *field,
                              void *at, const void *spec, struct gtm_error *err)
{
    (void)err;
    if (parse_quorum(value, field, at, spec, NULL) != GTM_OK)
        *(struct repl_quorum *)at = (struct repl_quorum){.acks = 1};
    return GTM_OK;
}

static const struct gtm_codec_kind followers_kind = {print_followers, parse_followers, false};
static const struct gtm_codec_kind found_quorum_kind = {print_quorum, parse_found_quorum, false};

static const struct gtm_codec_field log_fields[] = {
    {GTM_CODEC(repl_log, from_lsn, repl__lsn_kind)},
    {GTM_CODEC(repl_log, most_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_log, full, gtm_codec_bool)},
    {0},
};

static const struct gtm_codec_field database_fields[] = {
    {GTM_CODEC_WORD(repl_database, role, repl_role_names), .required = true},
    {GTM_CODEC(repl_database, system_id, repl__id_kind)},
    {GTM_CODEC_OBJECT(repl_database, position, repl__position_fields)},
    {GTM_CODEC_OBJECT(repl_database, received, repl__position_fields)},
    {GTM_CODEC(repl_database, newest_timeline, gtm_codec_number)},
    {GTM_CODEC(repl_database, writer, gtm_codec_bool)},
    {GTM_CODEC(repl_database, braked, gtm_codec_bool)},
    {GTM_CODEC(repl_database, clean, gtm_codec_bool)},
    {GTM_CODEC(repl_database, torn, gtm_codec_bool)},
    {GTM_CODEC(repl_database, can_rewind, gtm_codec_bool)},
    {GTM_CODEC(repl_database, errant, gtm_codec_bool)},
    {GTM_CODEC(repl_database, copy_failed, gtm_codec_bool)},
    {GTM_CODEC(repl_database, set_up, gtm_codec_bool)},
    {GTM_CODEC(repl_database, has_keeper, gtm_codec_bool)},
    {GTM_CODEC(repl_database, fetches, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_database, log, log_fields)},
    {GTM_CODEC(repl_database, upstream, repl__upstream_kind)},
    {GTM_CODEC(repl_database, streaming, gtm_codec_bool)},
    {GTM_CODEC(repl_database, inherited, gtm_codec_bool)},
    {GTM_CODEC(repl_database, still, gtm_codec_bool)},
    {GTM_CODEC(repl_database, wal_gone, gtm_codec_bool)},
    {GTM_CODEC(repl_database, wants_copy, gtm_codec_bool)},
    {GTM_CODEC(repl_database, checking, gtm_codec_bool)},
    {GTM_CODEC(repl_database, upstream_lost_wal, gtm_codec_bool)},
    {GTM_CODEC(repl_database, unreachable, gtm_codec_bool)},
    {GTM_CODEC(repl_database, process, gtm_codec_number)},
    {GTM_CODEC(repl_database, delayed, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_database, delay, repl__delay_fields)},
    {GTM_CODEC(repl_database, stamped_epoch, gtm_codec_number)},
    {GTM_CODEC(repl_database, quorum_known, gtm_codec_bool)},
    {GTM_CODEC(repl_database, quorum, found_quorum_kind)},
    {GTM_CODEC(repl_database, settled, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_database, history, history_fields)},
    {GTM_CODEC(repl_database, followers, followers_kind)},
    {GTM_CODEC(repl_database, reborn, gtm_codec_bool)},
    {GTM_CODEC(repl_database, tether_ms, gtm_codec_number)},
    {GTM_CODEC(repl_database, min_standbys, gtm_codec_number)},
    {GTM_CODEC(repl_database, quiet_ms, gtm_codec_number)},
    {0},
};

const struct gtm_codec_field repl_tail_fields[] = {
    {GTM_CODEC(repl_tail, kept_ms, gtm_codec_time)},
    {GTM_CODEC(repl_tail, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_tail, bytes, gtm_codec_number)},
    {GTM_CODEC(repl_tail, transactions, gtm_codec_number)},
    {GTM_CODEC(repl_tail, missing_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_tail, partial, gtm_codec_bool)},
    {GTM_CODEC(repl_tail, tables, gtm_codec_text)},
    {GTM_CODEC(repl_tail, folder, gtm_codec_text)},
    {0},
};

static const struct gtm_codec_field outlook_fields[] = {
    {GTM_CODEC(repl_outlook, trial, gtm_codec_number)},
    {GTM_CODEC(repl_outlook, changes, gtm_codec_text)},
    {GTM_CODEC(repl_outlook, later, gtm_codec_text)},
    {GTM_CODEC(repl_outlook, obstacle, gtm_codec_text)},
    {GTM_CODEC(repl_outlook, partial, gtm_codec_bool)},
    {0},
};

static const struct gtm_codec_field timing_fields[] = {
    {GTM_CODEC(repl_timing, median_ms, gtm_codec_number)},
    {GTM_CODEC(repl_timing, high_ms, gtm_codec_number)},
    {GTM_CODEC(repl_timing, last_ms, gtm_codec_number)},
    {0},
};
static const struct gtm_codec_field latency_fields[] = {
    {GTM_CODEC_OBJECT(repl_latency, flush, timing_fields)},
    {GTM_CODEC_OBJECT(repl_latency, commit, timing_fields)},
    {GTM_CODEC_OBJECT(repl_latency, link, timing_fields)},
    {GTM_CODEC_OBJECT(repl_latency, store, timing_fields)},
    {GTM_CODEC(repl_latency, loaded, gtm_codec_bool)},
    {0},
};

static const struct gtm_codec_field report_fields[] = {
    {GTM_CODEC(repl_report, level, gtm_codec_number)},
    {GTM_CODEC(repl_report, node, gtm_codec_text)},
    {GTM_CODEC(repl_report, host, gtm_codec_text)},
    {GTM_CODEC(repl_report, at_ms, gtm_codec_time)},
    {GTM_CODEC(repl_report, epoch, gtm_codec_number)},
    {GTM_CODEC_WORD(repl_report, state, repl_state_names), .required = true},
    {GTM_CODEC(repl_report, sync_version, gtm_codec_number)},
    {GTM_CODEC(repl_report, system_id, repl__id_kind)},
    {GTM_CODEC_OBJECT(repl_report, reached, repl__position_fields)},
    {GTM_CODEC_OBJECT(repl_report, confirmed, repl__position_fields)},
    {GTM_CODEC(repl_report, known_timeline, gtm_codec_number)},
    {GTM_CODEC(repl_report, set_back, gtm_codec_bool)},
    {GTM_CODEC(repl_report, unwatched_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, store_epoch, gtm_codec_number)},
    {GTM_CODEC(repl_report, sound, gtm_codec_bool)},
    {GTM_CODEC(repl_report, sealed, gtm_codec_bool)},
    {GTM_CODEC(repl_report, replays, gtm_codec_bool)},
    {GTM_CODEC(repl_report, armed, gtm_codec_bool)},
    {GTM_CODEC(repl_report, fenced, gtm_codec_bool)},
    {GTM_CODEC(repl_report, stays, gtm_codec_bool)},
    {GTM_CODEC(repl_report, stopping, gtm_codec_bool)},
    {GTM_CODEC(repl_report, age_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, commit_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, rebuilds, gtm_codec_number)},
    {GTM_CODEC(repl_report, run, gtm_codec_number)},
    {GTM_CODEC(repl_report, sent_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, wrote_ms, gtm_codec_number)},
    {GTM_CODEC_WORD(repl_report, guarded, repl_store_loss_names)},
    {GTM_CODEC(repl_report, guard_trouble, gtm_codec_text)},
    {GTM_CODEC(repl_report, down_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, recovering_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, busy_ms, gtm_codec_number)},
    {GTM_CODEC(repl_report, stalled_ms, gtm_codec_number)},
    {GTM_CODEC_OBJECT(repl_report, latency, latency_fields)},
    {GTM_CODEC(repl_report, prepared, gtm_codec_name)},
    {GTM_CODEC_OBJECT(repl_report, db, database_fields), .required = true},
    {GTM_CODEC(repl_report, trouble, gtm_codec_text)},
    {GTM_CODEC_WORD(repl_report, doing, repl_action_names)},
    {GTM_CODEC(repl_report, percent, gtm_codec_number)},
    {GTM_CODEC(repl_report, advice, gtm_codec_text)},
    {GTM_CODEC_OBJECT(repl_report, flaws, repl_defects_fields)},
    {GTM_CODEC_WORD(repl_report, copies, repl_copy_offer_names)},
    {GTM_CODEC_OBJECT(repl_report, copy_room, repl_copy_space_fields)},
    {GTM_CODEC_OBJECT(repl_report, copy, repl_copy_fields)},
    {GTM_CODEC_OBJECT(repl_report, tail, repl_tail_fields)},
    {GTM_CODEC_OBJECT(repl_report, lost_rows, repl_lost_rows_fields)},
    {GTM_CODEC_OBJECT(repl_report, found, repl__search_result_fields)},
    {GTM_CODEC_OBJECT(repl_report, outlook, outlook_fields)},
    {GTM_CODEC_OBJECT(repl_report, access, repl_access_fields)},
    {GTM_CODEC_OBJECT(repl_report, risks, repl_risks_fields)},
    {0},
};

char *repl_report_print(const struct repl_spec *spec, const struct repl_report *report)
{
    return gtm_codec_print(report_fields, report, spec);
}

/* Agents before 0.4.0 write no level. Those of 0.2.0 and 0.3.0 differ only once they have read
 * their files, a second after their start. One of 0.1.0 never reports that, nor whose epoch it is
 * in. */
static uint32_t infer_level(const struct repl_report *report)
{
    if (report->risks.surveyed)
        return report->risks.rotates ? 3 : 2;
    return report->epoch && !report->system_id ? 1 : 3;
}

int repl_report_parse(const struct repl_spec *spec, const char *text, size_t len,
                      struct repl_report *ret, struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = gtm_codec_parse(report_fields, text, len, ret, spec, err);
    if (!ret->level)
        ret->level = infer_level(ret);
    if (ret->db.quorum.acks && !ret->db.quorum.voters) {
        ret->db.quorum.acks = 0;
        ret->db.quorum_known = ret->db.settled = ret->armed = false;
    }
    return rc;
}

/* --- a region's probe vote, a pooler's report, an agent's saved state --- */

static const struct gtm_codec_field vote_fields[] = {
    {GTM_CODEC(repl_probe_vote, region, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_probe_vote, epoch, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_probe_vote, down, gtm_codec_bool), .required = true},
    {GTM_CODEC(repl_probe_vote, why, gtm_codec_text)},
    {GTM_CODEC(repl_probe_vote, silent_ms, gtm_codec_number)},
    {GTM_CODEC(repl_probe_vote, clock_run, gtm_codec_number)},
    {GTM_CODEC(repl_probe_vote, clock_ms, gtm_codec_number)},
    {0},
};

char *repl_probe_vote_print(const struct repl_probe_vote *vote)
{
    return gtm_codec_print(vote_fields, vote, NULL);
}

int repl_probe_vote_parse(const char *text, size_t len, struct repl_probe_vote *ret,
                          struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(vote_fields, text, len, ret, NULL, err);
}

static const struct gtm_codec_field pooler_fields[] = {
    {GTM_CODEC(repl_pooler_report, level, gtm_codec_number)},
    {GTM_CODEC(repl_pooler_report, name, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_pooler_report, operation, gtm_codec_name)},
    {GTM_CODEC(repl_pooler_report, member, gtm_codec_name)},
    {GTM_CODEC(repl_pooler_report, paused, gtm_codec_bool)},
    {GTM_CODEC(repl_pooler_report, drained, gtm_codec_bool)},
    {GTM_CODEC(repl_pooler_report, trouble, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, commit_ms, gtm_codec_number)},
    {GTM_CODEC(repl_pooler_report, at_ms, gtm_codec_time)},
    {GTM_CODEC_OBJECT(repl_pooler_report, risks, repl_risks_fields)},
    {GTM_CODEC(repl_pooler_report, advice, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, pooling, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, listen, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, roles, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, connections, gtm_codec_number)},
    {GTM_CODEC(repl_pooler_report, region, gtm_codec_text)},
    {GTM_CODEC(repl_pooler_report, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_pooler_report, writable, gtm_codec_bool)},
    {GTM_CODEC(repl_pooler_report, blocked, gtm_codec_bool)},
    {GTM_CODEC(repl_pooler_report, lagging, gtm_codec_text)},
    {0},
};

char *repl_pooler_report_print(const struct repl_pooler_report *report)
{
    return gtm_codec_print(pooler_fields, report, NULL);
}

int repl_pooler_report_parse(const char *text, size_t len, struct repl_pooler_report *ret,
                             struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = gtm_codec_parse(pooler_fields, text, len, ret, NULL, err);
    if (!ret->level) /* 0.3.0, or an earlier release, which follows and pauses alike */
        ret->level = 3;
    return rc;
}

/* All required: a key that damage has changed must not read as "nothing saved". */
static const struct gtm_codec_field saved_state_fields[] = {
    {GTM_CODEC(repl_saved_state, epoch, gtm_codec_number), .required = true},
    {GTM_CODEC_WORD(repl_saved_state, state, repl_state_names), .required = true},
    {GTM_CODEC(repl_saved_state, sync_version, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_saved_state, led, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_saved_state, known, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_saved_state, aim, gtm_codec_number), .required = true},
    {GTM_CODEC(repl_saved_state, promoting, gtm_codec_bool), .required = true},
    {GTM_CODEC(repl_saved_state, joined, gtm_codec_number)},
    {GTM_CODEC(repl_saved_state, system_id, repl__id_kind)},
    {GTM_CODEC(repl_saved_state, tainted, gtm_codec_bool), .required = true},
    {0},
};

char *repl_saved_state_print(const struct repl_saved_state *saved)
{
    return gtm_codec_print(saved_state_fields, saved, NULL);
}

int repl_saved_state_parse(const char *text, size_t len, struct repl_saved_state *ret,
                           struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(saved_state_fields, text, len, ret, NULL, err);
}
