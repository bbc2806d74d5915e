/* SPDX-License-Identifier: Apache-2.0
 *
 * See suspects.h. PostgreSQL's xact.h, standbydefs.h, heapam_xlog.h and bufpage.h describe the
 * records and pages.
 */
#include "replication/driver/postgresql/suspects.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INVALID_LIMIT ((uint32_t)-2) /* datconnlimit of a database that is being dropped */

enum { AT_FLAGS = 7, AT_NEW_ITEM = 12 }; /* of a delete or an update */
enum { SPECULATIVE = 0x08, MOVES_PARTITION = 0x10, KEEPS_PREFIX = 0x20, KEEPS_SUFFIX = 0x40 };
enum { PAGE_AT_ITEMS = 20, ROW_AT_OFFSET = 22, ROW_HEADER_BYTES = 23 };

/* Or a subtransaction: only a commit tells which belong together. */
struct transaction {
    struct pg_event *events; /* the newest first */
    uint64_t prepared_lsn;
    char *gid;
};

struct database {
    bool loaded, stale;
    struct pg_moment invalidated;
    uint64_t invalid_place;
};

static struct pg_moment moment_at(const struct pg_suspects *all, uint64_t lsn)
{
    return (struct pg_moment){lsn, all->commits, all->until_ms};
}

/* A new one is zero. NULL: out of memory. */
static void *find_or_add(struct pg_suspects *all, struct gtm_map **map, uint32_t number,
                         size_t bytes)
{
    struct pg_key key = pg_key(0, number, 0);
    void *value = pg_map_get(*map, key.s);
    if (value)
        return value;
    value = gtm_calloc(1, bytes);
    if (pg_map_put(&all->catalog, map, key.s, value))
        return value;
    gtm_free(value);
    return NULL;
}

static struct database *database_of(struct pg_suspects *all, uint32_t oid)
{
    return find_or_add(all, &all->databases, oid, sizeof(struct database));
}

/* False: the model does not match its catalogs. */
static bool load_database(struct pg_suspects *all, uint32_t oid)
{
    struct database *database = database_of(all, oid);
    if (database && !database->loaded) {
        database->loaded = true;
        database->stale |= !all->load(all->ctx, oid);
    }
    return database && !database->stale;
}

/* --- events --- */

/* NULL: out of memory. */
static struct pg_event *add_event(struct pg_suspects *all, const struct pg_wal_record *record,
                                  enum pg_event_kind kind, struct pg_relation on)
{
    struct transaction *open = find_or_add(all, &all->open, record->xid, sizeof(*open));
    size_t extra = kind == PG_CHANGED_CATALOG ? sizeof(struct pg_row_change) : 0;
    struct pg_event *event =
        open && all->events < PG_EVENTS_MAX ? gtm_malloc(sizeof(*event) + extra) : NULL;
    all->catalog.failed |= !event;
    if (!event)
        return NULL;
    *event = (struct pg_event){.kind = kind,
                               .xid = record->xid,
                               .at = moment_at(all, record->lsn),
                               .on = on,
                               .next = open->events};
    all->events++;
    return open->events = event;
}

/* The columns of a row. A record with an image of the page need not have them a second time. */
static struct pg_bytes row_in_image(struct pg_suspects *all, const struct pg_wal_block *block,
                                    uint64_t item, uint8_t page[PG_WAL_PAGE_BYTES])
{
    all->unreadable |= !pg_restore_page(block, page);
    struct pg_bytes rest = {page, all->unreadable ? 0 : PG_WAL_PAGE_BYTES};
    uint64_t pointer = pg_field(rest, PAGE_AT_ITEMS + 4 * item, 4);
    pg_take_bytes(&rest, pointer & 0x7FFF);
    struct pg_bytes row = pg_take_bytes(&rest, pointer >> 17);
    pg_take_bytes(&row, pg_field(row, ROW_AT_OFFSET, 1));
    return row;
}

/* `data` is the new row as the record has it: five bytes of its header, its bitmap, its columns. */
static void add_change(struct pg_suspects *all, const struct pg_wal_record *record,
                       struct pg_row_change change, uint64_t item, struct pg_bytes data)
{
    const struct pg_wal_block *block = &record->blocks[0];
    uint8_t page[PG_WAL_PAGE_BYTES];
    uint64_t offset = pg_field(pg_take_bytes(&data, 5), 4, 1);
    if (offset > ROW_HEADER_BYTES)
        pg_take_bytes(&data, offset - ROW_HEADER_BYTES);
    if (item && !block->data.left && block->image.left)
        data = row_in_image(all, block, item, page);
    change.new_place = item ? pg_place(block->number, item) : 0;
    change.len = data.left < PG_ROW_BYTES ? data.left : PG_ROW_BYTES;
    if (change.len)
        memcpy(change.bytes, data.at, change.len);
    struct pg_event *event = add_event(all, record, PG_CHANGED_CATALOG, block->file);
    if (event)
        event->change[0] = change;
}

static void note_catalog(struct pg_suspects *all, const struct pg_wal_record *record,
                         enum pg_catalog_id catalog)
{
    struct pg_row_change change = {.catalog = catalog, .old_place = pg_old_place(record)};
    struct pg_bytes data = record->blocks[0].data;
    if (record->kind == PG_WAL_INSERT_MANY) {
        uint64_t count = pg_field(record->main, 2, 2);
        for (uint64_t n = 1; n <= count && n < PG_WAL_PAGE_BYTES / ROW_HEADER_BYTES; n++) {
            uint64_t len = pg_take(&data, 2) + 5;
            add_change(all, record, change,
                       record->flagged ? n : pg_field(record->main, 2 + 2 * n, 2),
                       pg_take_bytes(&data, len));
            pg_take_bytes(&data, len % 2);
        }
    } else if (record->kind == PG_WAL_UPDATE) {
        uint64_t flags = pg_field(record->main, AT_FLAGS, 1);
        change.from = flags & KEEPS_PREFIX ? pg_take(&data, 2) : 0;
        pg_take_bytes(&data, flags & KEEPS_SUFFIX ? 2 : 0);
        add_change(all, record, change, pg_field(record->main, AT_NEW_ITEM, 2), data);
    } else {
        add_change(all, record, change,
                   record->kind == PG_WAL_INSERT ? pg_field(record->main, 0, 2) : 0, data);
    }
}

/* All writes of a transaction to one file are one event, unless the model follows that file. */
static void note_write(struct pg_suspects *all, const struct pg_wal_record *record)
{
    struct pg_relation file = record->blocks[0].file;
    struct pg_key key = pg_key(0, record->xid, file.file);
    struct pg_event *event = pg_map_get(all->writes, key.s);
    if (!event) {
        enum pg_catalog_id catalog =
            load_database(all, file.database)
                ? pg_catalog_id_of(pg_catalog_find_file(&all->catalog, file))
                : PG_CATALOGS;
        if (catalog != PG_CATALOGS) {
            note_catalog(all, record, catalog);
            return;
        }
        event = add_event(all, record, PG_WROTE, file);
        if (!event || !pg_map_put(&all->catalog, &all->writes, key.s, event))
            return;
    }
    bool deletes = record->kind == PG_WAL_DELETE;
    uint64_t flags = deletes ? pg_field(record->main, AT_FLAGS, 1) : 0,
             place = pg_old_place(record);
    if (!place || (flags & SPECULATIVE))
        return;
    if (deletes && !(flags & MOVES_PARTITION))
        event->rows.deleted++;
    else
        event->rows.updated++;
    event->rows.checksum = (uint32_t)(event->rows.checksum + place);
}

/* DROP DATABASE first marks the database invalid, outside any transaction. VACUUM updates the same
 * row in place, so the new value decides. No other shared catalog is updated in place. */
static void note_in_place(struct pg_suspects *all, const struct pg_wal_record *record)
{
    const struct pg_wal_block *block = &record->blocks[0];
    uint8_t page[PG_WAL_PAGE_BYTES];
    uint64_t item = pg_field(record->main, 0, 2), place = pg_place(block->number, item);
    struct pg_bytes row = block->image.left ? row_in_image(all, block, item, page) : block->data;
    if (pg_field(row, all->catalog.version < 15 ? 208 : 80, 4) != INVALID_LIMIT)
        return;
    struct database *database = database_of(all, (uint32_t)pg_field(row, 0, 4));
    if (!database || database->invalid_place == place) /* the first attempt was interrupted */
        return;
    database->invalid_place = place;
    all->invalid_lsn = record->lsn;
    database->invalidated = moment_at(all, record->lsn);
    if (all->invalidated.lsn < all->replayed_lsn)
        all->invalidated = database->invalidated;
}

static void note_lock(struct pg_suspects *all, const struct pg_wal_record *record)
{
    struct pg_bytes locks = record->main;
    pg_take_bytes(&locks, 4);
    struct pg_relation on = pg_take_relation(&locks); /* its xid, database and relation */
    if (locks.left || on.tablespace != record->xid)   /* a snapshot repeats the locks of all */
        return;
    add_event(all, record, PG_LOCKED, on);
    if (all->locked.lsn < all->replayed_lsn)
        all->locked = moment_at(all, record->lsn);
}

static void note_prepare(struct pg_suspects *all, const struct pg_wal_record *record)
{
    struct transaction *open = find_or_add(all, &all->open, record->xid, sizeof(*open));
    struct pg_bytes gid = record->main;
    pg_take_bytes(&gid, all->catalog.version < 15 ? 64 : 72);
    if (!open || open->gid || !gid.left)
        return;
    open->prepared_lsn = record->lsn;
    open->gid =
        gtm_strndup((const char *)gid.at, gid.left < PG_GID_BYTES ? gid.left : PG_GID_BYTES);
}

/* --- commits and aborts --- */

struct ending {
    uint32_t xid, last_xid, database;
    int64_t time_ms;
    bool was_prepared, had_locks;
    bool named;                  /* the search asks for it, or for one of its subtransactions */
    bool beats, is_plain;        /* the latter: it has only written a few rows */
    const struct pg_event *drop; /* of a database */
    struct pg_bytes subtransactions;
    struct pg_commit commit;
    struct pg_revived prepared; /* if it was prepared */
};

static struct ending read_ending(const struct pg_suspects *all, const struct pg_wal_record *record)
{
    struct pg_wal_ending read = pg_read_ending(all->catalog.version, record);
    return (struct ending){.xid = read.xid,
                           .time_ms = read.time_ms,
                           .was_prepared = read.was_prepared,
                           .had_locks = read.had_locks,
                           .subtransactions = read.subtransactions,
                           .commit = {.at = moment_at(all, record->lsn), .files = read.files}};
}

static void free_transaction(void *value)
{
    struct transaction *open = value;
    while (open->events) {
        struct pg_event *event = open->events;
        open->events = event->next;
        gtm_free(event);
    }
    gtm_free(open->gid);
    gtm_free(open);
}

/* Moves its events to all->closing. */
static void close_transaction(struct pg_suspects *all, uint32_t xid, struct ending *end)
{
    struct transaction *open = all->open ? gtm_map_remove(all->open, pg_key(0, xid, 0).s) : NULL;
    end->last_xid = xid;
    end->named |= xid && xid == all->search.xid;
    if (!open)
        return;
    for (; open->events; open->events = open->events->next) {
        gtm_buf_add(&all->closing, &open->events, sizeof(struct pg_event *));
        all->catalog.failed |= all->closing.failed;
        if (all->closing.failed)
            break;
    }
    free_transaction(open);
}

static int compare_events(const void *left, const void *right)
{
    const struct pg_event *const *a = left, *const *b = right;
    return ((*a)->at.lsn > (*b)->at.lsn) - ((*a)->at.lsn < (*b)->at.lsn);
}

static void summarise_events(const struct pg_suspects *all, struct ending *end)
{
    uint64_t rows = 0;
    end->is_plain = !end->commit.files.left;
    end->database = (uint32_t)pg_field(end->commit.files, 4, 4);
    for (size_t i = 0; i < end->commit.count; i++) {
        const struct pg_event *event = end->commit.events[i];
        rows += event->rows.deleted + event->rows.updated;
        end->is_plain &= event->kind == PG_WROTE && rows < PG_MANY_ROWS;
        end->beats |= event->kind == PG_WROTE && event->on.file == all->heartbeat.file &&
                      event->on.database == all->heartbeat.database;
        if (event->kind == PG_DROPPED_DATABASE)
            end->drop = event;
        else if (event->on.database)
            end->database = event->on.database;
    }
}

/* The files of a database go before the commit, and it is invalid even earlier. */
static void stop_before_drop(struct pg_suspects *all, const struct ending *end,
                             struct pg_suspect *suspect)
{
    const struct database *database = database_of(all, suspect->database);
    const struct pg_row *row = pg_catalog_find(&all->catalog, PG_DATABASE, 0, suspect->database);
    suspect->summary.harm = REPL_HARM_DATABASE;
    suspect->look_stop =
        database && database->invalidated.lsn ? database->invalidated : end->drop->at;
    if (row && row->value) /* it is invalid on the member too */
        suspect->look_stop.lsn = all->replayed_lsn - 1;
    suspect->summary.back.lsn = suspect->look_stop.lsn;
}

/* A time usually names a heartbeat, and the mistake may have begun just before that. An earlier
 * stop costs nothing if no commit lies between. */
static void stop_early(const struct pg_suspects *all, struct pg_suspect *suspect)
{
    uint64_t lsn = all->invalidated.lsn;
    if (lsn >= all->replayed_lsn && lsn < suspect->summary.back.lsn)
        suspect->summary.back.lsn = lsn;
    if (lsn >= all->replayed_lsn && lsn < suspect->look_stop.lsn)
        suspect->look_stop = all->invalidated;
    if (!suspect->summary.harm && all->locked.lsn >= all->replayed_lsn &&
        all->locked.lsn < suspect->look_stop.lsn)
        suspect->look_stop = all->locked;
}

static void describe_commit(struct pg_suspects *all, struct ending *end, bool is_target,
                            struct pg_suspect *ret)
{
    *ret = (struct pg_suspect){
        .summary = {.xid = end->xid,
                    .last_xid = end->last_xid,
                    .time_ms = end->time_ms,
                    .back.lsn = end->commit.at.lsn,
                    .step = is_target && all->search.step ? all->search.step : 1,
                    .prepared = end->was_prepared,
                    .partial = all->whole_xid && pg_xid_precedes(end->xid, all->whole_xid)},
        .database = end->drop ? end->drop->on.database : end->database,
        .commits_until = all->commits + !end->beats,
        .first = !all->past_replay};
    load_database(all, 0);
    end->commit.stale = !load_database(all, end->database);
    for (size_t i = 0; i < end->commit.count; i++) {
        const struct pg_event *event = end->commit.events[i];
        if (event->kind == PG_CHANGED_CATALOG)
            pg_catalog_change(&all->catalog, event->on.database, event->change);
    }
    pg_assess_commit(&all->catalog, &end->commit, ret);
    if (end->beats && end->is_plain)
        ret->count = 0;
    if (end->drop)
        stop_before_drop(all, end, ret);
    stop_early(all, ret);
    const struct pg_row *database = pg_catalog_find(&all->catalog, PG_DATABASE, 0, ret->database);
    snprintf(ret->summary.database, sizeof(ret->summary.database), "%s",
             database ? database->name : "");
    ret->summary.look.lsn = ret->look_stop.lsn;
    ret->summary.lacks = all->commits - ret->look_stop.commits;
    ret->summary.lacks_after_ms = ret->look_stop.until_ms;
    if (ret->summary.partial && end->had_locks) {
        ret->summary.look.lsn = 0;
        ret->summary.harm = ret->summary.harm ? ret->summary.harm : REPL_HARM_ALTERED;
    }
}

/* VACUUM FULL of a catalog moves all of its rows, and the WAL does not say where. */
static void note_rewritten_catalogs(struct pg_suspects *all, struct pg_bytes files)
{
    while (files.left) {
        struct pg_relation file = pg_take_relation(&files);
        const struct pg_row *row = pg_catalog_find_file(&all->catalog, file);
        struct database *database =
            pg_catalog_id_of(row) != PG_CATALOGS ? database_of(all, file.database) : NULL;
        if (database)
            database->stale = true;
    }
}

static void count_revived(struct pg_suspects *all, struct pg_suspect *suspect,
                          const struct pg_revived *one)
{
    if (one->prepared_lsn >= suspect->summary.back.lsn ||
        one->ended_lsn < suspect->summary.back.lsn)
        return;
    suspect->summary.revives++;
    if (suspect == &all->target)
        gtm_buf_add(&all->revived, one, sizeof(*one));
    all->catalog.failed |= all->revived.failed;
}

/* For the endings from a new suspect's stop up to its own. */
static void revive_ended(struct pg_suspects *all, struct pg_suspect *suspect,
                         const struct ending *end)
{
    struct pg_revived one;
    for (size_t at = 0; at < all->ended.len; at += sizeof(one)) {
        memcpy(&one, all->ended.data + at, sizeof(one));
        if (one.ended_lsn < end->commit.at.lsn)
            count_revived(all, suspect, &one);
    }
    if (suspect->summary.prepared && all->search.time_ms)
        count_revived(all, suspect, &end->prepared);
    else if (suspect == &all->target)
        memcpy(all->gid, end->prepared.gid, sizeof(all->gid));
}

static void evaluate_commit(struct pg_suspects *all, struct ending *end)
{
    struct repl_suspect *target = &all->target.summary;
    bool is_target =
        !target->xid &&
        (all->search.xid ? end->named : all->search.time_ms && end->time_ms >= all->search.time_ms);
    struct pg_suspect suspect;
    if (end->is_plain && !is_target)
        return;
    describe_commit(all, end, is_target, &suspect);
    note_rewritten_catalogs(all, end->commit.files);
    pg_catalog_commit(&all->catalog);
    if (!all->catalog.failed && (is_target || (suspect.summary.harm && !target->xid))) {
        struct pg_suspect *kept =
            is_target ? &all->target : &all->last[all->count++ % REPL_SUSPECTS_MAX];
        gtm_free(kept->damage);
        *kept = suspect;
        revive_ended(all, kept, end);
        return;
    }
    if (suspect.summary.harm && !target->overlaps && suspect.look_stop.lsn >= all->replayed_lsn &&
        suspect.look_stop.lsn < target->look.lsn)
        target->overlaps = end->xid;
    gtm_free(suspect.damage);
}

static void note_commit(struct pg_suspects *all, struct ending *end)
{
    if (end->commit.count > 1)
        qsort(end->commit.events, end->commit.count, sizeof(struct pg_event *), compare_events);
    summarise_events(all, end);
    if (end->commit.at.lsn >= all->replayed_lsn) {
        evaluate_commit(all, end);
        all->past_replay = true;
    }
    for (size_t i = 0; i < end->commit.count; i++) {
        const struct pg_event *event = end->commit.events[i];
        struct pg_row *table = NULL;
        if (event->kind == PG_WROTE)
            table = pg_catalog_find_file(&all->catalog, event->on);
        else if (event->kind == PG_LOCKED)
            table = pg_catalog_find(&all->catalog, PG_CLASS, event->on.database, event->on.file);
        if (table)
            table->written_lsn = end->commit.at.lsn;
    }
    all->until_ms = end->time_ms;
    if (!end->beats) {
        all->commits++;
        all->locked = all->invalidated = (struct pg_moment){0};
    }
}

/* An undo to a stop after PREPARE discards this ending. */
static void note_prepared_end(struct pg_suspects *all, struct ending *end, bool committed)
{
    const struct transaction *open = pg_map_get(all->open, pg_key(0, end->xid, 0).s);
    struct pg_revived *one = &end->prepared;
    *one = (struct pg_revived){.committed = committed,
                               .prepared_lsn = open ? open->prepared_lsn : 0,
                               .ended_lsn = end->commit.at.lsn};
    if (open && open->gid)
        snprintf(one->gid, sizeof(one->gid), "%s", open->gid);
    else
        snprintf(one->gid, sizeof(one->gid), "transaction %u", end->xid);
    for (size_t i = 0; i < REPL_SUSPECTS_MAX; i++)
        count_revived(all, &all->last[i], one);
    count_revived(all, &all->target, one);
    if (one->prepared_lsn < all->invalid_lsn)
        gtm_buf_add(&all->ended, one, sizeof(*one));
    all->catalog.failed |= all->ended.failed;
}

static void note_ending(struct pg_suspects *all, const struct pg_wal_record *record)
{
    struct ending end = read_ending(all, record);
    if (end.was_prepared)
        note_prepared_end(all, &end, record->kind == PG_WAL_COMMIT);
    close_transaction(all, end.xid, &end);
    while (end.subtransactions.left)
        close_transaction(all, (uint32_t)pg_take(&end.subtransactions, 4), &end);
    end.commit.events = (void *)all->closing.data;
    end.commit.count = all->closing.len / sizeof(struct pg_event *);
    if (record->kind == PG_WAL_COMMIT && end.xid)
        note_commit(all, &end);
    for (size_t i = 0; i < end.commit.count; i++) {
        struct pg_event *event = end.commit.events[i];
        if (event->kind == PG_WROTE)
            gtm_map_remove(all->writes, pg_key(0, event->xid, event->on.file).s);
        gtm_free(event);
    }
    all->events -= end.commit.count;
    gtm_buf_clear(&all->closing);
}

bool pg_suspects_add_record(struct pg_suspects *all, const struct pg_wal_record *record)
{
    enum pg_wal_kind kind = record->kind;
    if (kind == PG_WAL_COMMIT || kind == PG_WAL_ABORT)
        note_ending(all, record);
    else if (kind == PG_WAL_IN_PLACE && !record->blocks[0].file.database)
        note_in_place(all, record);
    else if (!record->xid)
        return true;
    else if (kind >= PG_WAL_SEQUENCE && kind <= PG_WAL_UPDATE) /* the heartbeat may be a sequence */
        note_write(all, record);
    else if (kind == PG_WAL_LOCK)
        note_lock(all, record);
    else if (kind == PG_WAL_PREPARE)
        note_prepare(all, record);
    else if (kind == PG_WAL_CREATE_FILE)
        add_event(all, record, PG_CREATED_FILE, (struct pg_relation){0});
    else if (kind == PG_WAL_DROP_DATABASE)
        add_event(all, record, PG_DROPPED_DATABASE,
                  (struct pg_relation){.database = (uint32_t)pg_field(record->main, 0, 4)});
    return !all->catalog.failed && !all->unreadable;
}

void pg_suspects_fini(struct pg_suspects *all)
{
    for (size_t i = 0; i < REPL_SUSPECTS_MAX; i++)
        gtm_free(all->last[i].damage);
    gtm_free(all->target.damage);
    gtm_map_free(all->open, free_transaction);
    gtm_map_free(all->writes, NULL);
    gtm_map_free(all->databases, gtm_free);
    gtm_buf_fini(&all->closing);
    gtm_buf_fini(&all->revived);
    gtm_buf_fini(&all->ended);
    pg_catalog_fini(&all->catalog);
}
