/* SPDX-License-Identifier: Apache-2.0
 *
 * What one transaction has damaged, and where replay must stop so that each table can be read with
 * all of its rows. A replayed lock keeps readers out until the commit, so that stop lies after the
 * table's last write by others, and before the transaction's first lock on it. A "stop" is a WAL
 * position at which a delayed member's replay pauses, and a "look" is the command `gtmctl undo
 * look`, which reads there (replication/core/undo/undo.h). Errors and threads are as in catalog.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_DAMAGE_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_DAMAGE_H

#include "replication/driver/postgresql/catalog.h"

#define PG_MANY_ROWS 1000u /* a transaction that deletes or updates so many is a suspect */

/* The rows that a transaction has changed. */
struct pg_row_counts {
    uint64_t deleted, updated;
    uint32_t
        checksum; /* the sum of their pg_place, by which a copy proves that it has just these */
};

enum pg_event_kind {
    PG_WROTE,
    PG_LOCKED,
    PG_CHANGED_CATALOG,
    PG_CREATED_FILE,
    PG_DROPPED_DATABASE
};
/* Something that a transaction has done. */
struct pg_event {
    enum pg_event_kind kind;
    uint32_t xid;
    struct pg_moment at;
    struct pg_relation on; /* for a lock, `file` is the relation's OID */
    struct pg_row_counts rows;
    struct pg_event *next;
    struct pg_row_change change[]; /* one for PG_CHANGED_CATALOG */
};

/* What has happened to an object. */
enum pg_damage_kind {
    PG_DROPPED = 0,
    PG_RECREATED, /* it was dropped, and another object has its name */
    PG_REPLACED,  /* it has a new file */
    PG_CHANGED_ROWS,
    PG_ALTERED,
    PG_RENAMED,
    PG_DETACHED,
    PG_DAMAGE_KINDS
};
struct pg_name {
    char schema[PG_NAME_BYTES], name[PG_NAME_BYTES];
};
/* One object that a transaction has damaged. */
struct pg_damage {
    enum pg_damage_kind action;
    const char *noun;          /* "table", "index", … */
    uint32_t oid;              /* of the relation, or 0 */
    struct pg_name name, root; /* as they were before; the latter for a partition */
    struct pg_name to;         /* after a rename */
    char part[PG_NAME_BYTES];  /* the column, constraint, trigger or policy */
    bool as_root;              /* people know this as damage to `root` */
    bool loses_rows, unlogged;
    bool schema_only; /* at its stop, pg_dump would wait for ever to read a sequence */
    struct pg_row_counts rows;
    struct pg_moment locked; /* the first lock on it, or else the commit */
    uint64_t written_lsn;    /* the last write to it by others */
    uint32_t step;           /* of the look that shows it; 0: nothing needs to be copied */
};

/* A committed transaction. `summary` lacks its timelines and names. The caller frees `damage`. */
struct pg_suspect {
    struct repl_suspect summary;
    uint32_t database;
    uint64_t commits_until;     /* commits read so far, with its own */
    bool first;                 /* no commit was read before it */
    struct pg_moment look_stop; /* the stop for the step that `summary` asks for */
    struct pg_damage *damage;
    size_t count, capacity;
};

/* A commit record, with all that its transaction has done. */
struct pg_commit {
    struct pg_moment at;
    struct pg_event **events; /* in the order of the WAL */
    size_t count;
    struct pg_bytes files; /* that it drops */
    bool stale;            /* the model has lost track of its database */
};
/* Fills in the suspect's damage, harm and stop. Call it between pg_catalog_change and
 * pg_catalog_commit, with suspect->database and suspect->summary.step set. */
void pg_assess_commit(struct pg_catalog *catalog, const struct pg_commit *commit,
                      struct pg_suspect *suspect);

#endif
