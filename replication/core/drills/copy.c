/* SPDX-License-Identifier: Apache-2.0
 *
 * See copy.h.
 */
#include "replication/core/drills/copy.h"

#include "replication/core/core_int.h"

#include <stdio.h>
#include <string.h>

#define ID_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-"

const char *const repl_copy_offer_names[REPL_COPY_OFFERS] = {"unknown", "offered", "forbidden",
                                                             "no_driver"};
const char *const repl_copy_step_names[REPL_COPY_STEPS] = {
    "gone", "copying", "verifying", "starting", "promoting", "asking", "removing"};
static const char *const end_names[REPL_COPY_ENDS] = {"open",    "answered", "failed",
                                                      "no_room", "gave_way", "broken_off"};

const struct gtm_codec_field repl_copy_space_fields[] = {
    {GTM_CODEC(repl_copy_space, data_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy_space, free_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy_space, disk_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy_space, obstacle, gtm_codec_text)},
    {GTM_CODEC(repl_copy_space, has_backups, gtm_codec_bool)},
    {0},
};

static const char *const proof_names[REPL_COPY_PROOFS] = {"none", "pages", "files"};
static const struct gtm_codec_field restore_fields[] = {
    {GTM_CODEC(repl_copy_restore, backup, gtm_codec_text)},
    {GTM_CODEC(repl_copy_restore, backup_ms, gtm_codec_time)},
    {GTM_CODEC(repl_copy_restore, target_ms, gtm_codec_time)},
    {GTM_CODEC(repl_copy_restore, reached_ms, gtm_codec_time)},
    {GTM_CODEC(repl_copy_restore, archived_ms, gtm_codec_time)},
    {GTM_CODEC(repl_copy_restore, age_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_restore, point_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_restore, verified_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy_restore, replayed_bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy_restore, verify_ms, gtm_codec_number)},
    {GTM_CODEC_WORD(repl_copy_restore, proof, proof_names)},
    {0},
};

const struct gtm_codec_field repl_copy_fields[] = {
    {GTM_CODEC(repl_copy, operation, gtm_codec_name)},
    {GTM_CODEC_WORD(repl_copy, step, repl_copy_step_names)},
    {GTM_CODEC_WORD(repl_copy, end, end_names)},
    {GTM_CODEC(repl_copy, why, gtm_codec_text)},
    {GTM_CODEC(repl_copy, folder, gtm_codec_text)},
    {GTM_CODEC(repl_copy, percent, gtm_codec_number)},
    {GTM_CODEC(repl_copy, bytes, gtm_codec_number)},
    {GTM_CODEC(repl_copy, copy_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy, start_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy, promote_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy, ask_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy, remove_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy, answers, gtm_codec_text)},
    {GTM_CODEC(repl_copy, walled, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_copy, restore, restore_fields)},
    {0},
};

static const struct gtm_codec_field check_fields[] = {
    {GTM_CODEC(repl_copy_check, sql, gtm_codec_name), .required = true},
    {0},
};

static const struct gtm_codec_field order_fields[] = {
    {GTM_CODEC(repl_copy_order, operation, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_copy_order, member, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_copy_order, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, renewal, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, withdrawn, gtm_codec_bool)},
    {GTM_CODEC(repl_copy_order, restores, gtm_codec_bool)},
    {GTM_CODEC(repl_copy_order, max_age_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, archive_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, bytes_per_s, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, keep_free_permille, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, within_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, check_ms, gtm_codec_number)},
    {GTM_CODEC(repl_copy_order, database, gtm_codec_name)},
    {GTM_CODEC_LIST(repl_copy_order, checks, checks_count, check_fields)},
    {0},
};

char *repl_copy_order_print(const struct repl_copy_order *order)
{
    return gtm_codec_print(order_fields, order, NULL);
}

int repl_copy_order_parse(const char *text, size_t len, struct repl_copy_order *ret,
                          struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    int rc = gtm_codec_parse(order_fields, text, len, ret, NULL, err);
    if (rc != GTM_OK)
        return rc;
    if (ret->operation[strspn(ret->operation, ID_LETTERS)])
        return gtm_error_set(err, GTM_EPARSE, "operation: is no id");
    if (ret->keep_free_permille > 1000 || ret->check_ms > INT32_MAX)
        return gtm_error_set(err, GTM_EPARSE, "a bound is out of its range");
    if (!ret->withdrawn &&
        !((ret->restores ? ret->max_age_ms : ret->bytes_per_s) && ret->within_ms && ret->check_ms))
        return gtm_error_set(err, GTM_EPARSE, "a bound is missing");
    return GTM_OK;
}

static const char *why_no_source(const struct repl_view *view, int member,
                                 const struct repl_report *report)
{
    const struct repl_own *own = view->own;
    if (own->member == member || report->db.role == REPL_PRIMARY)
        return "is the primary";
    if (repl_never_leads(&view->spec->members[member]))
        return "holds no current copy of the database";
    if (own->rebuilding & repl_bit(member) || report->db.torn || report->doing == REPL_DO_REWIND ||
        report->doing == REPL_DO_REBUILD)
        return "is being rebuilt";
    if (own->resting & repl_bit(member))
        return "is in maintenance";
    if (report->db.role == REPL_STOPPED || report->db.role == REPL_EMPTY)
        return "does not run";
    return NULL;
}

bool repl_copy_is_blocked(const struct repl_view *view, int member,
                          const struct repl_report *report, bool begins, char why[REPL_TEXT_BYTES])
{
    const struct repl_own *own = view->own;
    const char *name = repl_member_name(view->spec, member);
    if (own->epoch && (own->state != REPL_ACTIVE || own->operation[0])) {
        repl__fmt(why, "%s is needed: operation %s moves the primary of %s", name, own->operation,
                  view->spec->name);
        return true;
    }
    const char *what = !own->epoch ? "is in a database cluster that is not initialised"
                       : !report   ? "has an agent that is silent"
                                   : why_no_source(view, member, report);
    if (!what && begins && !(report->db.role == REPL_STANDBY && report->sound))
        what = "does not answer as a standby with the database cluster's data";
    else if (!what && begins && !report->db.streaming)
        what = "does not stream";
    if (what)
        repl__fmt(why, "%s %s", name, what);
    return what != NULL;
}

enum repl_copy_end repl_copy_check_end(const struct repl_copy_watch *watch,
                                       char why[REPL_TEXT_BYTES])
{
    const struct repl_view *view = watch->view;
    if (watch->unchanged_ms >= REPL_COPY_EXPIRY_MS) {
        repl__fmt(why, "the request for it was not renewed for %u s", REPL_COPY_EXPIRY_MS / 1000);
        return REPL_COPY_BROKEN_OFF;
    }
    if (!view)
        repl__fmt(why, "its member has left the database cluster, or has another agent");
    else if (repl_copy_is_blocked(view, watch->me, watch->report, false, why))
        return REPL_COPY_GAVE_WAY;
    else if (view->own->epoch != watch->epoch)
        repl__fmt(why, "the primary of %s has moved", view->spec->name);
    else if (watch->withdrawn)
        repl__fmt(why, "the request for it was withdrawn");
    else
        return REPL_COPY_OPEN;
    return REPL_COPY_GAVE_WAY;
}

const char *repl_bytes_text(uint64_t bytes, char out[REPL_BYTES_TEXT])
{
    static const char *const units[] = {"kB", "MB", "GB", "TB", "PB", "EB"};
    double value = (double)bytes / 1000;
    size_t unit = 0;
    for (; value >= 999.95; unit++)
        value /= 1000;
    snprintf(out, REPL_BYTES_TEXT, "%.1f %s", value, units[unit]);
    return out;
}

bool repl_copy_fits(const struct repl_copy_space *space, uint32_t keep_free_permille,
                    char text[REPL_TEXT_BYTES])
{
    char data[REPL_BYTES_TEXT], there[REPL_BYTES_TEXT], kept[REPL_BYTES_TEXT];
    uint64_t reserve = repl_copy_reserve_bytes(space, keep_free_permille);
    repl__fmt(text, "%s are free; the copy takes %s, and %s (%g %% of the disk) must stay free",
              repl_bytes_text(space->free_bytes, there), repl_bytes_text(space->data_bytes, data),
              repl_bytes_text(reserve, kept), keep_free_permille / 10.0);
    return space->disk_bytes && space->free_bytes >= reserve &&
           space->free_bytes - reserve >= space->data_bytes;
}
