/* SPDX-License-Identifier: Apache-2.0
 *
 * Decodes the values in the row events of a binary log. The servers' own tools are no help here:
 * they round floats, and MariaDB's does not escape a backslash. Pure; any thread; any input is
 * safe.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_BINLOG_H
#define GTM_REPLICATION_DRIVER_MYSQL_BINLOG_H

#include "gtm/base/buf.h"

/* Borrowed bytes. To take more than is left sets `failed`, and gives nothing or zero. */
struct ms_bytes {
    const uint8_t *at;
    size_t left;
    bool failed;
};
/* These take from the front of `from`: bytes, a little-endian number of up to 8 bytes, and a number
 * that begins with its length. */
struct ms_bytes ms_take_bytes(struct ms_bytes *from, uint64_t len);
uint64_t ms_take(struct ms_bytes *from, size_t len);
uint64_t ms_take_packed(struct ms_bytes *from);

/* A column as a Table_map event describes it. The log does not say whether it is unsigned. */
struct ms_log_column {
    unsigned type, meta;
    bool is_unsigned;
};
/* Takes the metadata of a column of that type. */
struct ms_log_column ms_take_column(struct ms_bytes *metadata, unsigned type);
/* Takes one value that is not NULL, and appends it: a string as its bytes, an ENUM, SET or BIT as
 * its number, a TIMESTAMP in UTC, and the rest as SQL prints it. Returns false if the value is
 * damaged, or of a type that is not known. */
bool ms_take_value(struct ms_bytes *row, struct ms_log_column column, struct gtm_buf *out);

#endif
