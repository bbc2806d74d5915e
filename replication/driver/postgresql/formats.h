/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses and writes PostgreSQL's files and texts. Any input is safe; a parser returns false if the
 * input is not of its format. Pure, any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_FORMATS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_FORMATS_H

#include "gtm/base/buf.h"
#include "replication/core/group.h"
#include "replication/core/member/pg_conf.h"

#define PG_PATH_BYTES  1024
#define PG_VALUE_BYTES 4096

/* Returns where the next line begins, or the end of `text`. */
const char *pg_next_line(const char *text);
/* Parses a position like "16/B374D848" at the beginning of `text`. Returns 0 if there is none. */
uint64_t pg_parse_lsn(const char *text);
#define PG_LSN_ARGS(lsn) (unsigned)((lsn) >> 32), (unsigned)(lsn) /* for "%X/%X" */

/* The values of pg_control.state. */
enum pg_control_state {
    PG_SHUT_DOWN = 1,
    PG_SHUT_DOWN_IN_RECOVERY,
    PG_SHUTTING_DOWN,
    PG_IN_CRASH_RECOVERY,
    PG_IN_ARCHIVE_RECOVERY,
    PG_IN_PRODUCTION
};
#define PG_LIMITS        5
#define PG_LIMIT_SENDERS 2 /* max_wal_senders */
/* What the driver needs of the file global/pg_control. */
struct pg_control {
    uint64_t system_id;
    uint32_t state;
    struct repl_position checkpoint; /* where that record begins */
    uint64_t redo_lsn;               /* where recovery from it begins */
    uint32_t timeline;               /* that the data has reached at least */
    uint64_t reached_lsn;            /* the same */
    uint32_t segment_bytes;
    uint32_t limits[PG_LIMITS]; /* max_connections and the like, of who wrote the WAL */
    bool can_rewind;
    bool awaits_backup_end; /* a base backup whose last WAL is not replayed yet */
};
#define PG_VERSION_KNOWN 18 /* the last whose layout pg_parse_control knows */
/* Parses the file's bytes, and verifies their checksum. */
bool pg_parse_control(const void *data, size_t len, struct pg_control *ret);
/* The same from the output of pg_controldata in the C locale. Returns NULL, or the label of a line
 * that is missing or cannot be read. */
const char *pg_parse_controldata(const char *text, struct pg_control *ret);

/* postmaster.pid, which a start writes line by line: what is missing is zero. */
struct pg_pid_file {
    int pid;
    unsigned port;
    char sockets[PG_PATH_BYTES];
    char status[16]; /* "starting", "ready", "standby", "stopping" */
};
void pg_parse_pid_file(const char *text, struct pg_pid_file *ret);

/* In postmaster.opts after a start by pg_upgrade. */
#define PG_BINARY_UPGRADE " \"-b\""
/* Splits postmaster.opts in place, the program first, and returns the number of arguments. Returns
 * 0 if it is damaged, has more than `max`, or is of a start by pg_upgrade, which must not be
 * repeated. */
size_t pg_parse_options(char *text, const char **ret_args, size_t max);

/* Parses a timeline's history file. Of a long one it keeps the newest entries. */
bool pg_parse_history(const char *text, struct repl_history *ret);
/* Returns how many bytes of that file are the history of `ancestor`; 0 if it is not listed. */
size_t pg_history_prefix(const char *text, uint32_t ancestor);

#define PG_KEEPER_NAME "gtm keeper "
#define PG_KEEPERS_MAX 8 /* members of a group that has them */
/* Writes the application_name of a member's WAL keeper. False: its name is too long to have one. */
bool pg_keeper_name(const struct repl_spec *spec, int member, char out[REPL_NAME_BYTES]);
/* Returns the member that streams under that name, itself or by its keeper; or REPL_NOBODY. */
int pg_voter_find(const struct repl_spec *spec, const char *name, bool *ret_keeper);

/* These write and parse synchronous_standby_names. Only the written form is parsed, in any order.
 * The voters' keepers are in it only if one acknowledgement is enough, so no member counts
 * twice. */
void pg_quorum_text(const struct repl_spec *spec, struct repl_quorum quorum,
                    char out[PG_VALUE_BYTES]);
bool pg_parse_quorum(const struct repl_spec *spec, const char *text, struct repl_quorum *ret);

/* The first and the last line of gtm's block in pg_hba.conf. */
#define PG_HBA_BEGIN "# gtm: begin. The agent writes these lines for"
#define PG_HBA_END   "# gtm: end\n"
/* Appends pg_hba.conf (`text`) to `out`, with `block` at its top and without an earlier block. */
void pg_hba_edit(const char *text, const char *block, struct gtm_buf *out);

/* The identity of a relation's file. */
struct pg_relation {
    uint32_t tablespace, database, file;
};
/* A WAL record, as one line of pg_waldump describes it. */
struct pg_record {
    uint64_t lsn;
    uint32_t bytes, transaction;
    bool sequence; /* `table` is one */
    bool commits;
    struct pg_relation table; /* whose rows it changes, or zero */
};
bool pg_parse_record(const char *line, struct pg_record *ret);

#endif
