/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses the lines that a restore drill reads from other programs. Any input is safe. Pure, any
 * thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_RESTORE_FORMATS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_RESTORE_FORMATS_H

#include <stdint.h>

#define PG_BACKUP_LINE "backup "
/* One base backup in the backup program's list. */
struct pg_backup {
    char id[64];    /* letters, digits and "_.:-"; it cannot be taken for an option */
    int64_t end_ms; /* Unix time */
    uint64_t bytes;
};
/* Parses a line "backup ID END BYTES", where END is in seconds. Returns false for any other. */
bool pg_parse_backup(const char *line, struct pg_backup *ret);

/* Returns the Unix time of a commit in a line of pg_waldump that ran in UTC; 0 if it has none. */
int64_t pg_parse_commit_ms(const char *line);

/* Whether that is the name of a WAL segment, or of a timeline's history file. */
bool pg_is_archive_name(const char *name);

#endif
