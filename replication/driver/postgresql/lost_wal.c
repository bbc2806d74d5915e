/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the rows that the commits of a tail have changed. See lost_int.h. The WAL is read twice:
 * first for the commits, and then for their changes, which may begin before the fork.
 */
#include "replication/driver/postgresql/lost_int.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

struct scan {
    struct pg *pg;
    const struct pg_diverged *member;
    struct repl_lost_writer *writer;
    struct pg_lost_changes *changes;
    /* Each holds a size_t: an index of `commits` by xid, and one of the changes by their new place.
     * The PREPAREs of the tail only have to be there. */
    struct gtm_map *by_xid, *by_place, *prepared;
    struct gtm_buf commits;
    uint32_t oldest_xid;
    uint64_t last_lsn; /* of a commit */
    bool is_full;
};

struct key {
    char s[48];
};

static struct key key_of(struct pg_relation file, uint64_t number)
{
    struct key key;
    snprintf(key.s, sizeof(key.s), "%" PRIx64 "/%x/%x/%x", number, file.file, file.database,
             file.tablespace);
    return key;
}

static struct key xid_key(uint32_t xid)
{
    return key_of((struct pg_relation){0}, xid);
}

static void put_index(struct scan *s, struct gtm_map *map, struct key key, size_t index)
{
    size_t *value = gtm_malloc(sizeof(*value));
    void *old = NULL;
    if (value && index < PG_LOST_CHANGES_MAX && gtm_map_put(map, key.s, value, &old) == GTM_OK) {
        *value = index;
        gtm_free(old);
    } else {
        gtm_free(value);
        s->is_full = true;
    }
}

/* --- commits --- */

static bool note_commit(void *ctx, const struct pg_wal_record *record)
{
    struct scan *s = ctx;
    if (record->kind == PG_WAL_PREPARE)
        put_index(s, s->prepared, xid_key(record->xid), 0);
    if (record->kind != PG_WAL_COMMIT)
        return !s->is_full;
    struct pg_wal_ending end = pg_read_ending(s->pg->version, record);
    if (end.was_prepared && !gtm_map_get(s->prepared, xid_key(end.xid).s)) {
        repl_lost_omit(s->writer,
                       "COMMIT PREPARED of transaction %u, which the new primary got as prepared: "
                       "see pg_prepared_xacts there",
                       end.xid);
        return true;
    }
    struct pg_lost_commit commit = {end.xid, end.time_ms};
    size_t index = s->commits.len / sizeof(commit);
    gtm_buf_add(&s->commits, &commit, sizeof(commit));
    s->is_full |= s->commits.failed;
    put_index(s, s->by_xid, xid_key(end.xid), index);
    while (end.subtransactions.left)
        put_index(s, s->by_xid, xid_key((uint32_t)pg_take(&end.subtransactions, 4)), index);
    if (!s->oldest_xid || pg_xid_precedes(end.xid, s->oldest_xid))
        s->oldest_xid = end.xid;
    s->last_lsn = record->lsn;
    return !s->is_full;
}

/* --- changes --- */

static size_t count_changes(const struct scan *s)
{
    return s->changes->list.len / sizeof(struct pg_lost_change);
}

/* A change of a version that the tail has made itself continues the change that made it. */
static void add_change(struct scan *s, struct pg_lost_change change)
{
    struct gtm_buf *list = &s->changes->list;
    size_t *earlier = change.old_place
                          ? gtm_map_remove(s->by_place, key_of(change.file, change.old_place).s)
                          : NULL;
    size_t index = earlier ? *earlier : count_changes(s);
    if (earlier) {
        struct pg_lost_change *all = (void *)list->data;
        change.old_place = all[index].old_place;
        all[index] = change;
    } else {
        gtm_buf_add(list, &change, sizeof(change));
    }
    gtm_free(earlier);
    s->is_full |= list->failed || index >= PG_LOST_CHANGES_MAX;
    if (!s->is_full && (change.new_place || !change.commit.xid))
        put_index(s, s->by_place, key_of(change.file, change.new_place), index);
}

static bool note_change(void *ctx, const struct pg_wal_record *record)
{
    struct scan *s = ctx;
    uint32_t *fork_xid = &s->changes->fork_xid;
    const size_t *commit = record->xid ? gtm_map_get(s->by_xid, xid_key(record->xid).s) : NULL;
    struct pg_lost_change change = {.file = record->blocks[0].file, .lsn = record->lsn};
    if (record->lsn < s->member->fork.lsn) {
        if (record->xid && (!*fork_xid || !pg_xid_precedes(record->xid, *fork_xid)))
            *fork_xid = record->xid + 1;
    } else if (record->kind == PG_WAL_SEQUENCE &&
               !gtm_map_get(s->by_place, key_of(change.file, 0).s)) {
        add_change(s, change);
    }
    if (commit && record->kind >= PG_WAL_INSERT && record->kind <= PG_WAL_UPDATE) {
        const struct pg_lost_commit *commits = (const void *)s->commits.data;
        change.commit = commits[*commit];
        change.old_place = pg_old_place(record);
        if (record->kind == PG_WAL_DELETE)
            add_change(s, change);
        for (size_t n = 0; !s->is_full && (change.new_place = pg_new_place(record, n)); n++)
            add_change(s, change);
    }
    return !s->is_full && record->lsn < s->last_lsn;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Deletes, updates and then inserts, since the later ones may take the keys of the earlier. */
static uint64_t rank_of(const struct pg_lost_change *change)
{
    return !change->new_place ? 0 : change->old_place ? 1 : 2;
}

static int compare_changes(const void *left, const void *right)
{
    const struct pg_lost_change *a = left, *b = right;
    const uint64_t pairs[][2] = {{a->file.database, b->file.database},
                                 {a->file.tablespace, b->file.tablespace},
                                 {a->file.file, b->file.file},
                                 {rank_of(a), rank_of(b)},
                                 {a->lsn, b->lsn},
                                 {a->new_place, b->new_place}};
    int order = 0;
    for (size_t i = 0; !order && i < sizeof(pairs) / sizeof(pairs[0]); i++)
        order = compare_numbers(pairs[i][0], pairs[i][1]);
    return order;
}

/* Rows that were inserted and deleted again are dropped. */
static void sort_changes(struct scan *s)
{
    struct pg_lost_change *all = (void *)s->changes->list.data;
    size_t kept = 0;
    for (size_t i = 0; i < count_changes(s); i++)
        if (all[i].old_place || all[i].new_place || !all[i].commit.xid)
            all[kept++] = all[i];
    s->changes->list.len = kept * sizeof(*all);
    if (kept)
        qsort(all, kept, sizeof(*all), compare_changes);
}

/* --- reading --- */

/* The reader fails at the end of this member's WAL, so its position tells the result. The server
 * may have recycled the first segments of a long tail; *ret_from_lsn is where the rest begins. */
static bool find_commits(struct scan *s, uint64_t *ret_from_lsn)
{
    struct pg *pg = s->pg;
    uint64_t step = pg->control.segment_bytes, end_lsn = s->member->end.lsn, lsn = 0;
    for (uint64_t from = s->member->fork.lsn; from < end_lsn; from += step - from % step) {
        *ret_from_lsn = lsn = from;
        pg_visit_wal(pg, &lsn, note_commit, s);
        if (lsn > from + 7 || repl_is_cancelled(pg->call))
            break;
    }
    if (s->last_lsn >= end_lsn)
        return pg_fail(pg, GTM_ESTATE, "its server has not replayed all of its WAL");
    return s->is_full || lsn >= end_lsn ||
           pg_fail(pg, GTM_ECORRUPT, "its WAL cannot be read from %X/%X on", PG_LSN_ARGS(lsn));
}

static bool scan_tail(struct scan *s)
{
    struct pg *pg = s->pg;
    uint64_t lsn = s->member->fork.lsn;
    if (!find_commits(s, &lsn))
        return false;
    bool has_gap = lsn != s->member->fork.lsn;
    uint32_t whole_xid = s->oldest_xid;
    if (s->oldest_xid && !has_gap) {
        if (!pg_find_beginning(pg, &lsn, &whole_xid))
            return false;
        s->changes->fork_xid = whole_xid;
    }
    if (s->oldest_xid && !pg_visit_wal(pg, &lsn, note_change, s))
        return false;
    if (s->is_full)
        return pg_fail(pg, GTM_ELIMIT, "they are more than %u, or more than its memory holds",
                       PG_LOST_CHANGES_MAX);
    if (s->oldest_xid && (!whole_xid || pg_xid_precedes(s->oldest_xid, whole_xid)))
        repl_lost_omit(s->writer,
                       "transaction %u may have changed more rows, before the member's oldest WAL",
                       s->oldest_xid);
    return !has_gap || pg_fail(pg, GTM_ENOTFOUND, "the WAL of the first ones is recycled");
}

bool pg_find_lost_changes(struct pg *pg, const struct pg_diverged *member,
                          struct repl_lost_writer *writer, struct pg_lost_changes *ret)
{
    struct scan s = {
        pg, member, writer, ret, gtm_map_new(), gtm_map_new(), gtm_map_new(), .is_full = false};
    /* The reader follows the history of the call, and would go on in the WAL of its primary. */
    const struct repl_call *call = pg->call;
    struct repl_call own = *call;
    own.history = member->history;
    own.history_timeline = member->end.timeline;
    own.primary = REPL_NOBODY;
    pg->call = &own;
    bool ok = (s.by_xid && s.by_place && s.prepared) ? scan_tail(&s)
                                                     : pg_fail(pg, GTM_ENOMEM, "out of memory");
    pg->call = call;
    if (s.is_full)
        ret->list.len = 0; /* later records may have replaced those versions */
    sort_changes(&s);
    gtm_map_free(s.by_xid, gtm_free);
    gtm_map_free(s.by_place, gtm_free);
    gtm_map_free(s.prepared, gtm_free);
    gtm_buf_fini(&s.commits);
    return ok;
}
