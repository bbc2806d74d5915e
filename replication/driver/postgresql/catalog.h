/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of PostgreSQL's system catalogs that follows the WAL. The WAL names only files and the
 * places of rows, and a delayed member's own catalogs are hours old. So the model begins with that
 * member's rows, and takes each later transaction's changes when it commits.
 *
 * The model owns its rows. A lack of memory sets `failed`, after which results are incomplete but
 * all calls are safe. Any input is safe. It does no I/O, and is for one thread at a time.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_CATALOG_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_CATALOG_H

#include "gtm/base/map.h"
#include "replication/driver/postgresql/records.h"

#define PG_NAME_BYTES       64
#define PG_FIRST_USER_OID   16384u
#define PG_ROW_BYTES        120u /* of a catalog's row; no field of the model lies beyond */
#define PG_CATALOG_ROWS_MAX (4u << 20)

/* The system catalogs that the model follows. */
enum pg_catalog_id {
    PG_CLASS = 0,
    PG_NAMESPACE,
    PG_DATABASE, /* in the database 0, like all that is shared */
    PG_INHERITS,
    PG_INDEX, /* rows up to here can be found by their id */
    PG_ATTRIBUTE,
    PG_CONSTRAINT,
    PG_TRIGGER,
    PG_POLICY,
    PG_PROC,
    PG_TYPE,
    PG_EXTENSION,
    PG_CATALOGS
};
/* How to read one catalog's rows: from the WAL by offsets, and from the server by SQL. */
struct pg_catalog_layout {
    uint32_t oid;
    const char *noun;
    size_t name_at, owner_at, value_at, kind_at; /* offsets in a row; 0 = it has no such field */
    const char *select; /* follows "SELECT ctid,", and names its columns as pg_row does */
};
extern const struct pg_catalog_layout pg_catalog_layouts[PG_CATALOGS];

/* A place in the WAL, with the number of commits before it and the Unix time of the last of
 * them. */
struct pg_moment {
    uint64_t lsn, commits;
    int64_t until_ms;
};

/* The columns that the model needs of one row, of any catalog. */
struct pg_row {
    enum pg_catalog_id catalog;
    uint32_t database;
    uint64_t place; /* pg_place */
    uint32_t id;    /* the first column: an OID, which for an attribute is its table's */
    uint32_t owner; /* its schema; or its table, or parent table */
    uint32_t value; /* a relation's file; an attribute's type; 1 for an invalid database */
    uint32_t toast;
    char name[PG_NAME_BYTES]; /* in the database's encoding */
    char kind, persistence;
    uint64_t written_lsn; /* the last commit that wrote to this relation, or locked it */

    /* Between pg_catalog_change and pg_catalog_commit: */
    bool added, removed;
    struct pg_row *origin;    /* of an added row: its version before the transaction, or NULL */
    struct pg_row *successor; /* of such a version: the newest one, or NULL if it was deleted */
    struct pg_row *next;
};

/* One change of a row. An insert has no old place, and a delete no new one. `bytes` has `len` bytes
 * of the new row from offset `from`, since an update may leave out what it keeps. */
struct pg_row_change {
    enum pg_catalog_id catalog;
    uint64_t old_place, new_place;
    size_t from, len;
    uint8_t bytes[PG_ROW_BYTES];
};

/* The model. Zero it, set `version` to the server's major version, and free it by
 * pg_catalog_fini. */
struct pg_catalog {
    unsigned version;
    bool failed;
    struct gtm_map *places, *index;
    struct pg_row *changed, *displaced; /* lists by `next` */
};
void pg_catalog_fini(struct pg_catalog *catalog);
/* Adds a copy of a row that the member has. */
void pg_catalog_add(struct pg_catalog *catalog, const struct pg_row *row);
/* Adds the rows of a copy of template0, for a database that the member lacks. */
void pg_catalog_add_template(struct pg_catalog *catalog, uint32_t database);
/* Call this for each change of one transaction, in order, and then pg_catalog_commit. Until then
 * the changes are listed in `changed`, and the lookups below go on showing the old rows. */
void pg_catalog_change(struct pg_catalog *catalog, uint32_t database,
                       const struct pg_row_change *change);
void pg_catalog_commit(struct pg_catalog *catalog);

/* Lookups return NULL if there is no such row. A row is valid until a commit removes it. The first
 * finds a row of a catalog up to PG_INDEX by its id, and the second a relation by its file. */
struct pg_row *pg_catalog_find(const struct pg_catalog *catalog, enum pg_catalog_id in,
                               uint32_t database, uint32_t id);
struct pg_row *pg_catalog_find_file(const struct pg_catalog *catalog, struct pg_relation file);
/* Returns the table of an index or a TOAST table, and any other relation (or NULL) itself. */
struct pg_row *pg_catalog_table(const struct pg_catalog *catalog, struct pg_row *relation);
/* Returns the topmost partitioned table above a partition. */
struct pg_row *pg_catalog_root(const struct pg_catalog *catalog, const struct pg_row *table);
/* Returns which catalog this relation is, or PG_CATALOGS for any other and for NULL. */
enum pg_catalog_id pg_catalog_id_of(const struct pg_row *relation);

/* Maps with numbers as keys. A NULL map is empty, and pg_map_put creates it. */
struct pg_key {
    char s[20];
};
struct pg_key pg_key(unsigned kind, uint32_t first, uint64_t second);
void *pg_map_get(const struct gtm_map *map, const char *key);
/* Stores `value`. Sets catalog->failed and returns false if it is NULL, or there is no memory. */
bool pg_map_put(struct pg_catalog *catalog, struct gtm_map **map, const char *key, void *value);

#endif
