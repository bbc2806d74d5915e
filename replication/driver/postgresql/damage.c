/* SPDX-License-Identifier: Apache-2.0
 *
 * See damage.h.
 */
#include "replication/driver/postgresql/damage.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LARGE_OBJECTS 2613u /* the one catalog that holds users' data */

enum { NEW_OID, NEW_FILE, FIRST_LOCK, FIRST_WRITE };

struct assessment {
    struct pg_catalog *catalog;
    const struct pg_commit *commit;
    struct pg_suspect *suspect;
    struct gtm_map *facts;           /* by the kinds above, and by name_key */
    struct pg_moment locked;         /* its first lock on anything, or the commit */
    struct pg_row_counts rows;       /* in all files but those of the catalogs */
    const struct pg_event *sequence; /* its first lock on an existing one, or NULL */
    bool creates;
    struct pg_damage spare; /* takes what is written after a lack of memory */
};

struct name_key {
    char s[PG_NAME_BYTES + 24];
};

static struct name_key name_key(const struct pg_row *row)
{
    struct name_key key;
    snprintf(key.s, sizeof(key.s), "%d %u %s", (int)row->catalog, row->owner, row->name);
    return key;
}

static void *find_fact(const struct assessment *a, unsigned kind, uint32_t number)
{
    return pg_map_get(a->facts, pg_key(kind, number, 0).s);
}

static void note_first(struct assessment *a, unsigned kind, uint32_t number, void *value)
{
    if (!find_fact(a, kind, number))
        pg_map_put(a->catalog, &a->facts, pg_key(kind, number, 0).s, value);
}

static struct pg_row *find_relation(const struct assessment *a, uint32_t oid)
{
    return pg_catalog_find(a->catalog, PG_CLASS, a->suspect->database, oid);
}

static bool is_kind(const struct pg_row *row, const char *kinds)
{
    return row && row->kind && strchr(kinds, row->kind) && row->persistence != 't';
}

static bool is_dropped(const struct pg_row *row)
{
    return row->removed && !row->successor;
}

static bool is_rewritten(const struct pg_row *table)
{
    return table->successor && table->successor->value != table->value;
}

/* --- entries --- */

static struct pg_name name_of(const struct assessment *a, const struct pg_row *row)
{
    struct pg_name name = {"", ""};
    const struct pg_row *schema =
        pg_catalog_find(a->catalog, PG_NAMESPACE, row->database, row->owner);
    schema = schema ? schema : find_fact(a, NEW_OID, row->owner);
    if (schema)
        memcpy(name.schema, schema->name, PG_NAME_BYTES);
    memcpy(name.name, row->name, PG_NAME_BYTES);
    return name;
}

static const char *noun_of(const struct pg_row *row)
{
    static const char kinds[] = "vmSiIfc";
    static const char *const nouns[] = {"view",  "materialized view", "sequence", "index",
                                        "index", "foreign table",     "type"};
    return row->catalog == PG_CLASS && is_kind(row, kinds) ? nouns[strchr(kinds, row->kind) - kinds]
                                                           : pg_catalog_layouts[row->catalog].noun;
}

/* `part` is a column of the relation `row`, or the like; or NULL. */
static struct pg_damage *add_damage(struct assessment *a, enum pg_damage_kind action,
                                    struct pg_row *row, const struct pg_row *part)
{
    struct pg_suspect *s = a->suspect;
    a->catalog->failed |=
        gtm_grow((void **)&s->damage, &s->capacity, s->count + 1, sizeof(*s->damage)) != 0;
    struct pg_damage *d = a->catalog->failed ? &a->spare : &s->damage[s->count++];
    *d = (struct pg_damage){.action = action,
                            .noun = noun_of(part ? part : row),
                            .name = name_of(a, row),
                            .locked = a->commit->at};
    if (part)
        memcpy(d->part, part->name, PG_NAME_BYTES);
    if (row->catalog != PG_CLASS)
        return d;
    const struct pg_row *root = pg_catalog_root(a->catalog, row),
                        *table = pg_catalog_table(a->catalog, row);
    const struct pg_event *lock = table ? find_fact(a, FIRST_LOCK, table->id) : NULL;
    const struct pg_event *above = root ? find_fact(a, FIRST_LOCK, root->id) : NULL;
    d->oid = row->id;
    d->written_lsn = row->written_lsn;
    d->unlogged = row->persistence == 'u';
    d->loses_rows =
        action <= PG_ALTERED && is_kind(row, "rm") && (!part || part->catalog == PG_ATTRIBUTE);
    if (lock)
        d->locked = lock->at;
    /* pg_dump of a partition also reads the definition of its parent. */
    if (above && above->at.lsn < d->locked.lsn && above->at.lsn > d->written_lsn)
        d->locked = above->at;
    /* It reads sequences too, and DROP SCHEMA locks those before their tables. */
    if (action == PG_DROPPED && !part && a->sequence && a->sequence->at.lsn < d->locked.lsn) {
        d->schema_only = a->sequence->at.lsn < d->written_lsn;
        d->locked = d->schema_only ? d->locked : a->sequence->at;
    }
    if (root) {
        d->root = name_of(a, root);
        d->as_root = action == PG_CHANGED_ROWS || (action == PG_DROPPED && is_dropped(root)) ||
                     (above && (part || action == PG_REPLACED));
    }
    return d;
}

static bool is_renamed(const struct pg_row *row)
{
    return row->successor &&
           (row->owner != row->successor->owner || strcmp(row->name, row->successor->name) != 0);
}

/* Migrations drop and create indexes, views and constraints as a matter of course. */
static bool is_gone(const struct assessment *a, const struct pg_row *row)
{
    return is_dropped(row) && !pg_map_get(a->facts, name_key(row).s);
}

static void assess_relation(struct assessment *a, struct pg_row *row)
{
    const struct pg_row *table = pg_catalog_table(a->catalog, row);
    if (row->id < PG_FIRST_USER_OID)
        return;
    if (is_kind(row, "iI") && is_gone(a, row) && table && !is_dropped(table) &&
        row->owner == table->owner)
        add_damage(a, PG_DROPPED, row, NULL);
    if (!is_kind(row, "rpmvSfc"))
        return;
    if (is_gone(a, row))
        add_damage(a, PG_DROPPED, row, NULL);
    else if (is_dropped(row) && is_kind(row, "rpmS"))
        add_damage(a, PG_RECREATED, row, NULL);
    else if (is_rewritten(row))
        add_damage(a, PG_REPLACED, row, NULL);
    if (is_renamed(row))
        add_damage(a, PG_RENAMED, row, NULL)->to = name_of(a, row->successor);
}

/* A dropped column keeps its row, without a type. USING can change the values and keep the type. */
static void assess_column(struct assessment *a, const struct pg_row *column)
{
    struct pg_row *table = find_relation(a, column->id);
    const struct pg_row *now = column->successor;
    if (!is_kind(table, "rpmfc") || is_dropped(table) || !now || !column->value)
        return;
    if (!now->value)
        add_damage(a, PG_DROPPED, table, column);
    else if (now->value != column->value || (is_rewritten(table) && !is_renamed(column)))
        add_damage(a, PG_ALTERED, table, column);
    if (now->value && is_renamed(column))
        memcpy(add_damage(a, PG_RENAMED, table, column)->to.name, now->name, PG_NAME_BYTES);
}

/* A foreign key stands for its triggers. NOT NULL has a row only from version 18 on. */
static void assess_rule(struct assessment *a, const struct pg_row *row)
{
    struct pg_row *table = find_relation(a, row->owner);
    if (is_gone(a, row) && is_kind(table, "rpvf") && !is_dropped(table) && row->kind != 'n' &&
        !strstr(row->name, "_ConstraintTrigger_"))
        add_damage(a, PG_DROPPED, table, row);
}

static void assess_row(struct assessment *a, struct pg_row *row)
{
    struct pg_row *child = row->catalog == PG_INHERITS ? find_relation(a, row->id) : NULL;
    switch (row->catalog) {
    case PG_CLASS:
        assess_relation(a, row);
        break;
    case PG_ATTRIBUTE:
        assess_column(a, row);
        break;
    case PG_CONSTRAINT:
    case PG_TRIGGER:
    case PG_POLICY:
        assess_rule(a, row);
        break;
    case PG_INHERITS:
        if (is_dropped(row) && is_kind(child, "rpf") && !is_dropped(child))
            add_damage(a, PG_DETACHED, child, NULL);
        break;
    case PG_NAMESPACE:
    case PG_DATABASE:
        if (is_dropped(row))
            add_damage(a, PG_DROPPED, row, NULL);
        else if (is_renamed(row))
            add_damage(a, PG_RENAMED, row, NULL)->to = name_of(a, row->successor);
        break;
    case PG_TYPE:
    case PG_PROC:
    case PG_EXTENSION:
        if (is_gone(a, row) && (row->catalog != PG_TYPE || is_kind(row, "edr")) &&
            strncmp(name_of(a, row).schema, "pg_temp_", 8) != 0)
            add_damage(a, PG_DROPPED, row, NULL);
        break;
    default:
        break;
    }
}

/* --- events --- */

static void note_new_rows(struct assessment *a)
{
    for (struct pg_row *row = a->catalog->changed; row; row = row->next) {
        if (row->added && row->catalog <= PG_NAMESPACE && row->id) {
            note_first(a, NEW_OID, row->id, row);
            note_first(a, NEW_FILE, row->value, row);
        }
        if (row->added && !row->removed && row->catalog != PG_ATTRIBUTE)
            pg_map_put(a->catalog, &a->facts, name_key(row).s, row);
    }
}

static void add_counts(struct pg_row_counts *sum, struct pg_row_counts more)
{
    sum->deleted += more.deleted;
    sum->updated += more.updated;
    sum->checksum = (uint32_t)((uint64_t)sum->checksum + more.checksum);
}

/* Whatever the model cannot explain shows that it is incomplete. */
static void check_file(struct assessment *a, struct pg_relation file)
{
    a->suspect->summary.unnamed |= file.database && file.file >= PG_FIRST_USER_OID &&
                                   !pg_catalog_find_file(a->catalog, file) &&
                                   !find_fact(a, NEW_FILE, file.file);
}

static void note_event(struct assessment *a, struct pg_event *event)
{
    uint32_t number = event->on.file;
    a->creates |= event->kind == PG_CREATED_FILE;
    if (event->kind == PG_LOCKED) {
        const struct pg_row *table = pg_catalog_table(a->catalog, find_relation(a, number));
        if (event->at.lsn < a->locked.lsn)
            a->locked = event->at;
        if (!a->sequence && is_kind(table, "S"))
            a->sequence = event;
        if (table)
            note_first(a, FIRST_LOCK, table->id, event);
        a->suspect->summary.unnamed |= number >= PG_FIRST_USER_OID && !find_relation(a, number) &&
                                       !find_fact(a, NEW_OID, number);
    } else if (event->kind == PG_WROTE && event->rows.deleted + event->rows.updated) {
        struct pg_event *first = find_fact(a, FIRST_WRITE, number);
        check_file(a, event->on);
        if (number >= PG_FIRST_USER_OID)
            add_counts(&a->rows, event->rows);
        if (first) /* by another subtransaction */
            add_counts(&first->rows, event->rows);
        note_first(a, FIRST_WRITE, number, event);
    }
}

/* The rows of a TOAST table change only with their owner's. */
static struct pg_row_counts assess_writes(struct assessment *a)
{
    struct pg_row_counts sum = {0};
    for (size_t i = 0; i < a->commit->count; i++) {
        const struct pg_event *event = a->commit->events[i];
        struct pg_row *table = find_fact(a, FIRST_WRITE, event->on.file) == event
                                   ? pg_catalog_find_file(a->catalog, event->on)
                                   : NULL;
        if (!is_kind(table, "rm") || (table->id < PG_FIRST_USER_OID && table->id != LARGE_OBJECTS))
            continue;
        add_damage(a, PG_CHANGED_ROWS, table, NULL)->rows = event->rows;
        add_counts(&sum, event->rows);
    }
    return sum;
}

/* --- stops --- */

static bool needs_copy(const struct pg_damage *d)
{
    return d->loses_rows || (d->action == PG_DROPPED && d->oid && !*d->part &&
                             (strstr(d->noun, "table") || strstr(d->noun, "view")));
}

/* Each step stops before the earliest lock that is left, and takes all tables that are complete
 * there. If nothing needs a copy, the look shows the definitions before any lock. */
static void plan_steps(const struct assessment *a)
{
    struct pg_suspect *s = a->suspect;
    s->look_stop = a->locked;
    s->summary.steps = 1;
    for (uint32_t step = 1;; step++) {
        const struct pg_moment *stop = NULL;
        for (size_t i = 0; i < s->count; i++) {
            const struct pg_damage *d = &s->damage[i];
            if (!d->step && needs_copy(d) && (!stop || d->locked.lsn < stop->lsn))
                stop = &d->locked;
        }
        if (!stop)
            return;
        for (struct pg_damage *d = s->damage; d < s->damage + s->count; d++)
            if (!d->step && needs_copy(d) &&
                (d->written_lsn < stop->lsn || d->locked.lsn == stop->lsn))
                d->step = step;
        s->summary.steps = step;
        if (step <= s->summary.step)
            s->look_stop = *stop;
    }
}

/* Tables come first within an action, and the partitions of one table stand together. */
static int compare_damage(const void *left, const void *right)
{
    const struct pg_damage *a = left, *b = right;
    int order = (int)a->action - (int)b->action;
    order = order ? order : (strcmp(b->noun, "table") == 0) - (strcmp(a->noun, "table") == 0);
    order = order ? order : strcmp(a->noun, b->noun);
    order = order ? order
                  : memcmp(a->as_root ? &a->root : &a->name, b->as_root ? &b->root : &b->name,
                           sizeof(a->name));
    order = order ? order : strcmp(a->part, b->part);
    return order ? order : memcmp(&a->name, &b->name, sizeof(a->name));
}

static enum repl_harm harm_of(const struct assessment *a, struct pg_row_counts rows)
{
    const struct pg_suspect *s = a->suspect;
    bool alters = s->summary.unnamed && a->locked.lsn < a->commit->at.lsn;
    if (s->summary.unnamed && a->commit->files.left)
        return a->creates ? REPL_HARM_REPLACED : REPL_HARM_DROPPED;
    for (size_t i = 0; i < s->count; i++) {
        const struct pg_damage *d = &s->damage[i];
        if (d->action <= PG_REPLACED && !*d->part)
            return d->action == PG_DROPPED ? REPL_HARM_DROPPED : REPL_HARM_REPLACED;
        alters |= d->action != PG_CHANGED_ROWS;
    }
    if (rows.deleted + rows.updated >= PG_MANY_ROWS)
        return rows.deleted >= rows.updated ? REPL_HARM_DELETED : REPL_HARM_UPDATED;
    return alters ? REPL_HARM_ALTERED : REPL_HARM_NONE;
}

void pg_assess_commit(struct pg_catalog *catalog, const struct pg_commit *commit,
                      struct pg_suspect *suspect)
{
    struct assessment a = {
        .catalog = catalog, .commit = commit, .suspect = suspect, .locked = commit->at};
    suspect->summary.unnamed = commit->stale;
    note_new_rows(&a);
    for (size_t i = 0; i < commit->count; i++)
        note_event(&a, commit->events[i]);
    for (struct pg_bytes files = commit->files; files.left;)
        check_file(&a, pg_take_relation(&files));
    struct pg_row_counts rows = suspect->summary.unnamed ? a.rows : assess_writes(&a);
    for (struct pg_row *row = catalog->changed; row && !suspect->summary.unnamed; row = row->next)
        if (!row->added)
            assess_row(&a, row);
    if (suspect->count)
        qsort(suspect->damage, suspect->count, sizeof(*suspect->damage), compare_damage);
    suspect->summary.rows = rows.deleted + rows.updated;
    suspect->summary.harm = harm_of(&a, rows);
    plan_steps(&a);
    gtm_map_free(a.facts, NULL);
}
