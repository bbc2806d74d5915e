/* SPDX-License-Identifier: Apache-2.0
 *
 * See parity.h.
 */
#include "replication/core/checks/parity.h"

#include "replication/core/core_int.h"

#include <stdio.h>
#include <string.h>

#define OTHERS "others #"
#define SYNC_MS \
    90000u /* PostgreSQL restarts its worker after 10 s, and readers confirm now and then */

const struct gtm_codec_field repl_parity_fields[] = {
    {GTM_CODEC(repl_parity, known, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, logical, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, commit_times, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, summarizes, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, syncs_slots, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, feedback, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, offers_slots, gtm_codec_bool)},
    {GTM_CODEC(repl_parity, slots_max, gtm_codec_number)},
    {GTM_CODEC(repl_parity, senders_max, gtm_codec_number)},
    {GTM_CODEC(repl_parity, workers_max, gtm_codec_number)},
    {GTM_CODEC(repl_parity, origins_max, gtm_codec_number)},
    {GTM_CODEC(repl_parity, slots, gtm_codec_number)},
    {GTM_CODEC(repl_parity, subscriptions, gtm_codec_number)},
    {GTM_CODEC(repl_parity, streams, gtm_codec_number)},
    {GTM_CODEC(repl_parity, archiver, gtm_codec_number)},
    {GTM_CODEC(repl_parity, readers, gtm_codec_text)},
    {GTM_CODEC(repl_parity, untuned, gtm_codec_text)},
    {GTM_CODEC(repl_parity, backups, gtm_codec_text)},
    {GTM_CODEC(repl_parity, preloads, gtm_codec_text)},
    {GTM_CODEC(repl_parity, failover_slots, gtm_codec_text)},
    {GTM_CODEC(repl_parity, operation, gtm_codec_name)},
    {0},
};

/* Of a member without a report, nothing is known. */
static const struct repl_parity *parity_of(const struct repl_view *view, int member)
{
    static const struct repl_parity unknown;
    return member >= 0 && view->reports[member] ? &view->reports[member]->flaws.parity : &unknown;
}

/* Counts the names of `wanted` that `list` lacks, and adds them to that defect unless `defects` is
 * NULL. */
static unsigned find_missing(const char *wanted, const char *list, struct repl_defects *defects,
                             enum repl_defect kind)
{
    char name[REPL_DETAIL_BYTES];
    unsigned missing = 0;
    for (size_t len; *wanted; wanted += len + (wanted[len] == ',')) {
        len = strcspn(wanted, ",");
        if (!len || repl__is_listed(list, wanted, len))
            continue;
        missing++;
        snprintf(name, sizeof(name), "%.*s", (int)len, wanted);
        if (defects)
            repl_defect_add(defects, kind, name);
    }
    return missing;
}

static void compare_limit(struct repl_defects *defects, const char *name, uint32_t has,
                          uint64_t needs, uint32_t primary)
{
    char text[REPL_DETAIL_BYTES];
    snprintf(text, sizeof(text), "%s=%u", name, primary);
    if (has < needs && has < primary)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, text);
}

/* A lower limit counts only if what the primary does now would not fit. */
static void compare_settings(const struct repl_parity *first, const struct repl_parity *its,
                             unsigned others, struct repl_defects *defects)
{
    if (first->logical && !its->logical)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, "wal_level=logical");
    if (first->commit_times && !its->commit_times)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, "track_commit_timestamp=on");
    if (first->summarizes && !its->summarizes)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, "summarize_wal=on");
    uint64_t own_slots = (uint64_t)others * (first->offers_slots ? 2 : 1);
    compare_limit(defects, "max_replication_slots", its->slots_max,
                  first->slots ? first->slots + own_slots : 0, first->slots_max);
    compare_limit(defects, "max_wal_senders", its->senders_max,
                  (uint64_t)first->slots + first->streams + others, first->senders_max);
    compare_limit(defects, "max_logical_replication_workers", its->workers_max,
                  first->subscriptions, first->workers_max);
    compare_limit(defects,
                  its->origins_max == its->slots_max && first->origins_max == first->slots_max
                      ? "max_replication_slots"
                      : "max_active_replication_origins",
                  its->origins_max, first->subscriptions, first->origins_max);
    if (first->failover_slots[0] && !its->syncs_slots)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, "sync_replication_slots=on");
    if (first->failover_slots[0] && !its->feedback)
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_LOW, "hot_standby_feedback=on");
}

/* Members stream by their owner's role until their agents have changed that. */
static bool has_other_readers(const struct repl_view *view, int primary)
{
    unsigned members = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        members +=
            m != primary && (!view->reports[m] ? !view->own->epoch
                                               : view->reports[m]->db.role == REPL_STANDBY &&
                                                     view->reports[m]->db.upstream == REPL_FOREIGN);
    return parity_of(view, primary)->streams > members;
}

void repl_compare_parity(const struct repl_view *view, int member, int primary,
                         struct repl_defects *defects)
{
    const struct repl_parity *first = parity_of(view, primary), *its = parity_of(view, member);
    if (its->backups[0])
        repl_defect_add(defects, REPL_DEFECT_BASE_BACKUP, its->backups);
    if (member == primary && has_other_readers(view, primary))
        repl_defect_add(defects, REPL_DEFECT_READERS, its->readers);
    if (member == primary || !first->known)
        return;
    find_missing(first->failover_slots, its->failover_slots, defects, REPL_DEFECT_SLOTS_UNSYNCED);
    if (!its->known)
        return;
    compare_settings(first, its, (unsigned)view->spec->members_count - 1, defects);
    find_missing(first->preloads, its->preloads, defects, REPL_DEFECT_PRELOADS);
    if (defects->archives && view->reports[primary]->flaws.archives &&
        its->archiver != first->archiver)
        repl_defect_add(defects, REPL_DEFECT_OTHER_ARCHIVE, "");
}

bool repl_lacks_slots(const struct repl_view *view, int member)
{
    return find_missing(parity_of(view, view->own->member)->failover_slots,
                        parity_of(view, member)->failover_slots, NULL, REPL_DEFECTS) > 0;
}

void repl_slot_sync_of(const struct repl_view *view, struct repl_slot_sync *ret)
{
    const struct repl_parity *first = parity_of(view, view->own->member);
    bool wanted = false;
    *ret = (struct repl_slot_sync){0};
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_parity *its = parity_of(view, m);
        wanted |= its->syncs_slots;
        ret->members |= its->known ? repl_bit(m) : 0;
        if (its->syncs_slots && its->feedback && its->logical && repl_fresh_report(view, m) &&
            repl_lacks_slots(view, m))
            ret->lagging |= repl_bit(m);
    }
    if (!wanted)
        ret->members = 0;
    ret->offered = wanted && first->offers_slots && repl_fresh_report(view, view->own->member);
    ret->cut = strstr(first->failover_slots, OTHERS) != NULL;
    memcpy(ret->slots, first->failover_slots, sizeof(ret->slots));
}

bool repl_slot_is_synced(const struct repl_slot_sync *sync, const char *slot)
{
    return repl__is_listed(sync->slots, slot, strlen(slot));
}

bool repl__awaits_slots(const struct repl_view *view, int to, uint64_t waited_ms,
                        char out[REPL_TEXT_BYTES])
{
    struct repl_slot_sync sync;
    const struct repl_report *report = view->reports[to];
    repl_slot_sync_of(view, &sync);
    /* A restart, rewind or rebuild may have taken slots since the last report, so only what the
     * target has found as a standby during this operation counts. */
    bool unknown = sync.slots[0] && report &&
                   !(report->db.streaming &&
                     strcmp(report->flaws.parity.operation, view->own->operation) == 0);
    if (waited_ms > SYNC_MS || !(unknown || (sync.lagging & repl_bit(to))))
        return false;
    repl__fmt(out, "%s has not synchronized all failover slots yet; it is given %u s",
              repl_member_name(view->spec, to), SYNC_MS / 1000);
    return true;
}
