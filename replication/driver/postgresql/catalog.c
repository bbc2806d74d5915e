/* SPDX-License-Identifier: Apache-2.0
 *
 * See catalog.h. The headers in PostgreSQL's include/catalog give the offsets.
 */
#include "replication/driver/postgresql/catalog.h"

#include "gtm/base/mem.h"

#define PUBLIC_SCHEMA 2200u
#define DEPTH_MAX     64 /* of partitions; damaged WAL may describe a circle */
#define OF_USERS      " WHERE oid >= 16384"

enum { BY_FILE = PG_CATALOGS, BY_TOAST };
enum { CLASS_AT_TOAST = 108, CLASS_AT_PERSISTENCE = 114 };

/* None of these queries takes a lock on a user's table. */
const struct pg_catalog_layout pg_catalog_layouts[PG_CATALOGS] = {
    [PG_CLASS] =
        {1259, "table", 4, 68, 88, 115,
         "oid AS id, relname AS name, relnamespace AS owner, pg_relation_filenode(oid) AS value,"
         " relkind AS kind, reltoastrelid AS toast, relpersistence AS persistence FROM pg_class"},
    [PG_NAMESPACE] = {2615, "schema", 4, 0, 0, 0, "oid AS id, nspname AS name FROM pg_namespace"},
    [PG_DATABASE] =
        {1262, "database", 4, 0, 0, 0,
         "oid AS id, datname AS name, (datconnlimit = -2)::int AS value FROM pg_database"},
    [PG_INHERITS] = {2611, "table", 0, 4, 0, 0,
                     "inhrelid AS id, inhparent AS owner FROM pg_inherits"},
    [PG_INDEX] = {2610, "index", 0, 4, 0, 0, "indexrelid AS id, indrelid AS owner FROM pg_index"},
    [PG_ATTRIBUTE] = {1249, "column", 4, 0, 68, 0,
                      "attrelid AS id, attname AS name, atttypid AS value FROM pg_attribute WHERE "
                      "attrelid >= 16384 AND attnum > 0"},
    [PG_CONSTRAINT] =
        {2606, "constraint", 4, 76, 0, 72,
         "conname AS name, conrelid AS owner, contype AS kind FROM pg_constraint" OF_USERS},
    [PG_TRIGGER] = {2620, "trigger", 12, 4, 0, 0,
                    "tgname AS name, tgrelid AS owner FROM pg_trigger"},
    [PG_POLICY] = {3256, "policy", 4, 68, 0, 0,
                   "polname AS name, polrelid AS owner FROM pg_policy"},
    [PG_PROC] = {1255, "function", 4, 68, 0, 0,
                 "proname AS name, pronamespace AS owner FROM pg_proc" OF_USERS},
    [PG_TYPE] = {1247, "type", 4, 68, 0, 79,
                 "typname AS name, typnamespace AS owner, typtype AS kind FROM pg_type" OF_USERS},
    [PG_EXTENSION] = {3079, "extension", 4, 0, 0, 0, "extname AS name FROM pg_extension"},
};

/* --- maps --- */

/* Seven bits in each byte. There is a key for nearly every record, and printf would be slow. */
struct pg_key pg_key(unsigned kind, uint32_t first, uint64_t second)
{
    struct pg_key key = {{(char)(kind + 1)}};
    char *at = key.s + 1;
    for (; first; first >>= 7)
        *at++ = (char)(0x80 | (first & 0x7F));
    for (*at++ = ' '; second; second >>= 7)
        *at++ = (char)(0x80 | (second & 0x7F));
    return key;
}

void *pg_map_get(const struct gtm_map *map, const char *key)
{
    return map ? gtm_map_get(map, key) : NULL;
}

bool pg_map_put(struct pg_catalog *catalog, struct gtm_map **map, const char *key, void *value)
{
    if (!*map)
        *map = gtm_map_new();
    bool ok = *map && value && gtm_map_count(*map) < PG_CATALOG_ROWS_MAX &&
              gtm_map_put(*map, key, value, NULL) == 0;
    catalog->failed |= !ok;
    return ok;
}

static void index_by(struct pg_catalog *catalog, unsigned kind, uint32_t number, struct pg_row *row)
{
    struct pg_key key = pg_key(kind, row->database, number);
    if (number && !row->removed)
        pg_map_put(catalog, &catalog->index, key.s, row);
    else if (pg_map_get(catalog->index, key.s) == row)
        gtm_map_remove(catalog->index, key.s);
}

static void update_index(struct pg_catalog *catalog, struct pg_row *row)
{
    if (row->catalog <= PG_INDEX)
        index_by(catalog, row->catalog, row->id, row);
    if (row->catalog == PG_CLASS) {
        index_by(catalog, BY_FILE, row->value, row);
        index_by(catalog, BY_TOAST, row->toast, row);
    }
}

/* --- changes --- */

/* A place can be taken if the member has replayed on while its rows were read. The row that was
 * there may still be in the index, so it is kept. One of the same transaction is just removed. */
static struct pg_row *insert_row(struct pg_catalog *catalog, const struct pg_row *model)
{
    struct pg_key key = pg_key(model->catalog, model->database, model->place);
    struct pg_row *row = gtm_memdup(model, sizeof(*model)),
                  *old = pg_map_get(catalog->places, key.s);
    if (!pg_map_put(catalog, &catalog->places, key.s, row)) {
        gtm_free(row);
        return NULL;
    }
    if (old && old->added) {
        old->removed = true;
    } else if (old) {
        old->next = catalog->displaced;
        catalog->displaced = old;
    }
    return row;
}

void pg_catalog_add(struct pg_catalog *catalog, const struct pg_row *row)
{
    struct pg_row *added = insert_row(catalog, row);
    if (added)
        update_index(catalog, added);
}

/* Their places are unknown. No real row has the item number 0. */
void pg_catalog_add_template(struct pg_catalog *catalog, uint32_t database)
{
    for (unsigned i = 0; i < PG_CATALOGS; i++) {
        uint32_t oid = pg_catalog_layouts[i].oid;
        pg_catalog_add(
            catalog, &(struct pg_row){
                         .database = database, .place = pg_place(oid, 0), .id = oid, .value = oid});
    }
    pg_catalog_add(catalog, &(struct pg_row){.catalog = PG_NAMESPACE,
                                             .database = database,
                                             .id = PUBLIC_SCHEMA,
                                             .name = "public"});
}

static void read_field(const struct pg_row_change *change, size_t at, void *to, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        if (at + i >= change->from && at + i - change->from < change->len)
            ((uint8_t *)to)[i] = change->bytes[at + i - change->from];
}

/* Version 18 has added relallfrozen and conenforced. */
static void read_fields(unsigned version, const struct pg_row_change *change, struct pg_row *row)
{
    const struct pg_catalog_layout *layout = &pg_catalog_layouts[row->catalog];
    size_t class_shift = version >= 18 && row->catalog == PG_CLASS ? 4 : 0;
    size_t owner_shift = version >= 18 && row->catalog == PG_CONSTRAINT ? 4 : 0;
    read_field(change, 0, &row->id, 4);
    read_field(change, layout->name_at, row->name, layout->name_at ? PG_NAME_BYTES - 1 : 0);
    read_field(change, layout->owner_at + owner_shift, &row->owner, layout->owner_at ? 4 : 0);
    read_field(change, layout->kind_at + class_shift, &row->kind, layout->kind_at ? 1 : 0);
    if (layout->value_at && row->id >= PG_FIRST_USER_OID) /* some catalogs have the file 0 */
        read_field(change, layout->value_at, &row->value, 4);
    if (row->catalog == PG_CLASS) {
        read_field(change, CLASS_AT_TOAST + class_shift, &row->toast, 4);
        read_field(change, CLASS_AT_PERSISTENCE + class_shift, &row->persistence, 1);
    }
}

static void list_changed(struct pg_catalog *catalog, struct pg_row *row)
{
    row->next = catalog->changed;
    catalog->changed = row;
}

void pg_catalog_change(struct pg_catalog *catalog, uint32_t database,
                       const struct pg_row_change *change)
{
    struct pg_row model = {.catalog = change->catalog, .database = database};
    if (change->old_place) {
        struct pg_key key = pg_key(change->catalog, database, change->old_place);
        struct pg_row *old = catalog->places ? gtm_map_remove(catalog->places, key.s) : NULL;
        if (!old && catalog->places && change->catalog == PG_NAMESPACE) /* a template's public */
            old = gtm_map_remove(catalog->places, pg_key(PG_NAMESPACE, database, 0).s);
        if (!old)
            return; /* a built-in object, or a system column */
        model = *old;
        old->removed = true;
        if (!old->added) {
            model.origin = old;
            list_changed(catalog, old);
        }
    }
    model.place = change->new_place;
    model.added = true;
    read_fields(catalog->version, change, &model);
    struct pg_row *row = change->new_place ? insert_row(catalog, &model) : NULL;
    if (row)
        list_changed(catalog, row);
    if (model.origin)
        model.origin->successor = row;
}

void pg_catalog_commit(struct pg_catalog *catalog)
{
    while (catalog->changed) {
        struct pg_row *row = catalog->changed;
        catalog->changed = row->next;
        row->added = false;
        row->origin = NULL;
        update_index(catalog, row);
        if (row->removed)
            gtm_free(row);
    }
}

void pg_catalog_fini(struct pg_catalog *catalog)
{
    while (catalog->displaced) {
        struct pg_row *row = catalog->displaced;
        catalog->displaced = row->next;
        gtm_free(row);
    }
    gtm_map_free(catalog->places, gtm_free);
    gtm_map_free(catalog->index, NULL);
}

/* --- queries --- */

struct pg_row *pg_catalog_find(const struct pg_catalog *catalog, enum pg_catalog_id in,
                               uint32_t database, uint32_t id)
{
    return pg_map_get(catalog->index, pg_key(in, database, id).s);
}

struct pg_row *pg_catalog_find_file(const struct pg_catalog *catalog, struct pg_relation file)
{
    return pg_map_get(catalog->index, pg_key(BY_FILE, file.database, file.file).s);
}

struct pg_row *pg_catalog_table(const struct pg_catalog *catalog, struct pg_row *relation)
{
    const struct pg_row *index =
        relation ? pg_catalog_find(catalog, PG_INDEX, relation->database, relation->id) : NULL;
    if (index)
        relation = pg_catalog_find(catalog, PG_CLASS, index->database, index->owner);
    if (relation && relation->kind == 't')
        return pg_map_get(catalog->index, pg_key(BY_TOAST, relation->database, relation->id).s);
    return relation;
}

struct pg_row *pg_catalog_root(const struct pg_catalog *catalog, const struct pg_row *table)
{
    struct pg_row *root = NULL;
    for (int depth = 0; depth < DEPTH_MAX; depth++) {
        const struct pg_row *link =
            pg_catalog_find(catalog, PG_INHERITS, table->database, table->id);
        struct pg_row *parent =
            link ? pg_catalog_find(catalog, PG_CLASS, link->database, link->owner) : NULL;
        if (!parent || parent->kind != 'p')
            break;
        table = root = parent;
    }
    return root;
}

enum pg_catalog_id pg_catalog_id_of(const struct pg_row *relation)
{
    for (unsigned i = 0; relation && relation->id < PG_FIRST_USER_OID && i < PG_CATALOGS; i++)
        if (pg_catalog_layouts[i].oid == relation->id)
            return (enum pg_catalog_id)i;
    return PG_CATALOGS;
}
