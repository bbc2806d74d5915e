/* SPDX-License-Identifier: Apache-2.0
 *
 * Saves lost rows (replication/driver/lost_files.h) from the binary logs that tail.c has kept. That
 * happens when the member has rejoined: the group's GTIDs then tell which transactions are lost,
 * and its server has the names of the columns, which the log lacks. The logs stay beside the rows,
 * so nothing is destroyed that cannot be decoded. Errors and threads are as in mysql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_LOST_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_LOST_INT_H

#include "gtm/base/map.h"
#include "replication/driver/lost_files.h"
#include "replication/driver/mysql/binlog.h"
#include "replication/driver/mysql/mysql_int.h"

/* A tail's folder has the first until its logs are read, and the second if they held no lost row.
 * The first has "1" if the loss is unexpected. */
#define MS_TAIL_UNREAD "unread"
#define MS_TAIL_SPARE  "spare"

enum ms_event_type {
    MS_QUERY = 2,
    MS_FORMAT = 15,
    MS_XID = 16,
    MS_LOAD = 18,
    MS_TABLE_MAP = 19,
    MS_WRITE_ROWS_V1 = 23, /* updates and deletes follow each of these two */
    MS_WRITE_ROWS = 30,
    MS_GTID = 33,
    MS_XA_PREPARE = 38,
    MS_PARTIAL_UPDATE,
    MS_COMPRESSED,
    MS_MARIADB_GTID = 162,
    MS_MARIADB_ENCRYPTION = 164,
    MS_MARIADB_COMPRESSED, /* and the next six */
    MS_MARIADB_COMPRESSED_LAST = 171
};

/* --- lost_events.c --- */
/* Turns the events of lost transactions into lines. Zero it, and set `ms` and the writer. */
struct ms_decoder {
    struct ms *ms;
    struct repl_lost_writer writer;
    char gtid[80];   /* of the present transaction; the caller sets it */
    int64_t time_ms; /* of the present event; the same */
    struct gtm_map *tables;
    const struct ms_table *written; /* that of the last line "table" */
    struct gtm_buf value, before;
};
/* `body` is the event without its header and checksum. What cannot be decoded is named as an
 * omission. It fails if the server does not answer. */
bool ms_decode_event(struct ms_decoder *decoder, unsigned type, struct ms_bytes body);
void ms_decoder_fini(struct ms_decoder *decoder); /* leaves the writer alone */

/* --- lost_logs.c --- */
/* Carries out FOLLOW, and then saves the rows of a tail that is still unread. */
bool ms_follow_and_save_rows(struct ms *ms, const struct repl_action *action);
/* Whether a streaming standby is to read a tail that its FOLLOW has left unread. SET_UP does so. */
bool ms_must_save_rows(const struct ms *ms);
bool ms_save_rows(struct ms *ms);

#endif
