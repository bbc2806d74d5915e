/* SPDX-License-Identifier: Apache-2.0
 *
 * The text of postgresql.auto.conf, for the PostgreSQL driver and for gtmctl. gtm's settings are a
 * block between two marker settings. The block is normally in another file, which the last line
 * includes. ALTER SYSTEM replaces that line by the block, and keeps the markers and the order.
 *
 * Pure, any thread. Any text is safe. The caller owns the buffers, and checks their `failed`.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_PG_CONF_H
#define GTM_REPLICATION_CORE_MEMBER_PG_CONF_H

#include "gtm/base/buf.h"

#include <stdint.h>

#define PG_ROLE       "gtm_replication"
#define PG_AGENT_NAME "gtm agent" /* the application_name of its sessions */
/* Values of synchronous_standby_names. No member's name has a space. */
#define PG_NO_STANDBY "\"not promoted by gtm\""
#define PG_DEPOSED    "\"stopped by gtm\"" /* the same for a writer, which may be one again */
/* A standby fills the first segment of a new timeline with zeros before it acknowledges anything,
 * unless it has this. The spelling tells it from an owner's setting; SET_UP takes it out. */
#define PG_NO_ZERO_FILL "wal_init_zero", "oFF"
/* A server that restarts by itself would come up as a standby. The spelling marks it as gtm's. */
#define PG_NO_RESTART "restart_after_crash", "oFF"
/* For a server whose owner has not set TLS up. With its key. */
#define PG_CERTIFICATE "gtm-server.pem"

/* In the data folder. Backup tools and pg_rewind skip a folder of this name. */
#define PG_LOCAL_FOLDER          "global/pgsql_tmp"
#define PG_LOCAL_SETTINGS        PG_LOCAL_FOLDER "/settings"
#define PG_LOCAL_LINK            PG_LOCAL_FOLDER "/gtm.conf" /* leads to that file, on this host only */
#define PG_LOCAL_CERTIFICATE     PG_LOCAL_FOLDER "/" PG_CERTIFICATE
#define PG_INCLUDE_LINE          "include_if_exists '" PG_LOCAL_LINK "'"
#define PG_BLOCK_BEGIN           "gtm.begin" /* the markers */
#define PG_BLOCK_END             "gtm.end"
#define PG_STANDBY_SIGNAL_PREFIX "gtm's brake on " /* the text of a primary's standby.signal */
/* Two files in PG_LOCAL_FOLDER, for a primary's unlogged tables: the script that its
 * restore_command runs, and the file that a PG_INCLUDE line among gtm's settings names. That file
 * only empties restore_command, and the functions below disregard it. */
#define PG_KEEP_UNLOGGED "gtm_keep_unlogged.sh"
#define PG_WHILE_RUNNING "gtm_while_running.conf"
#define PG_INCLUDE       "include_if_exists"

/* The commit library (replication/sync_commit), and the file that makes sessions load it. */
#define PG_LIBRARY              PG_LOCAL_FOLDER "/gtm_sync_commit.so"
#define PG_LIBRARY_CONF         PG_LOCAL_FOLDER "/gtm_sync_commit.conf"
#define PG_LIBRARY_INCLUDE_LINE "include_if_exists '" PG_LIBRARY_CONF "'"
/* How the line ends that ALTER SYSTEM copies from that file. An owner's own value has the library
 * in double quotes. */
#define PG_LIBRARY_LINE_END PG_LIBRARY "'"
/* A session that commits without waiting writes "ROLE DATABASE LSN" into the first file, padded
 * with zeros. It does wait unless the agent has made the second. */
#define PG_UNCONFIRMED         PG_LOCAL_FOLDER "/unconfirmed"
#define PG_UNCONFIRMED_ALLOWED PG_LOCAL_FOLDER "/unconfirmed.allowed"
#define PG_UNCONFIRMED_BYTES   64
/* The agent keeps this file on a former primary, while writers are to be sent away. */
#define PG_FORMER_PRIMARY PG_LOCAL_FOLDER "/former-primary"

/* Sessions map this file. Nobody flushes it, so it is right only until the host boots again. */
#define PG_ACKNOWLEDGED PG_LOCAL_FOLDER "/acknowledged"
#define PG_BOOT_ID      "/proc/sys/kernel/random/boot_id"
struct pg_acknowledged {
    _Atomic uint64_t lsn; /* where the last commit begins of which a client may have heard */
    char boot_id[40];
};

/* One setting. A list of them ends with a name that is NULL. */
struct pg_setting {
    const char *name, *value; /* value NULL: the file does not set it */
};
/* Returns true if this text alone decides that `name` has `value`, so no include follows that line.
 * With a NULL value, it returns true if the text neither sets the name nor includes a file. */
bool pg_conf_has(const char *text, const char *name, const char *value);
/* Appends `text` to out without its lines for these settings, and then those that have a value. */
void pg_conf_edit(const char *text, const struct pg_setting *settings, struct gtm_buf *out);

/* Appends `text`, with `included` in the place of gtm's include line. */
void pg_conf_expand(const char *text, const char *included, struct gtm_buf *out);

/* The server's settings are those of `owners`, overridden by those of `gtms`. */
struct pg_layers {
    struct gtm_buf owners, gtms;
};
/* Splits an expanded text into zeroed layers, without changing what the server would read: a
 * setting that follows the block replaces gtm's. A copy of the commit library's setting becomes
 * PG_LIBRARY_INCLUDE_LINE again. */
void pg_conf_split(const char *text, struct pg_layers *ret);
/* Frees both buffers. */
void pg_layers_fini(struct pg_layers *layers);
/* Agents of older releases wrote no markers. If the owner's layer has a line that only they
 * wrote, this moves their lines for the member's role into gtm's layer, and so also those of
 * `more` (may be NULL) that have exactly that value. Returns whether it did. */
bool pg_conf_take_unmarked(struct pg_layers *layers, const struct pg_setting *more);

/* Appends gtm's layer to out, between its markers. */
void pg_conf_add_block(const char *gtms, struct gtm_buf *out);
/* Applies pg_conf_edit to a buffer, in place. */
void pg_conf_change(struct gtm_buf *text, const struct pg_setting *settings);
/* Removes PG_LIBRARY_INCLUDE_LINE from a buffer, and appends it if it is `wanted`. */
void pg_conf_include_library(struct gtm_buf *text, bool wanted);
/* Returns the last line of `text` that sets the name, or NULL. It ends at a newline, or with the
 * text. */
const char *pg_conf_line(const char *text, const char *name);
/* Returns true if synchronous_standby_names has the form of pg_quorum_text, with any names. */
bool pg_conf_has_quorum(const char *text);

#endif
