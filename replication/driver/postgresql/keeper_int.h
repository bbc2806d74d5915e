/* SPDX-License-Identifier: Apache-2.0
 *
 * The WAL keeper receives and acknowledges a primary's WAL in its standby's place, until the
 * standby's own stream has overtaken it. replication/core/member/keeper.h says why that is safe.
 *
 *     keeper.c        its inspection, and its two actions                the driver's thread
 *     keeper_peer.c   a connection to another member, and its stream     a thread for each
 *     keeper_file.c   its file, and how the server gets what is in it    the driver's thread
 *
 * The file lies in pg_wal, so that it shares the disk, the snapshots and the end of the WAL that it
 * continues. The server does not read it: two writers of one segment would race when the server
 * recycles it. A log voter is this keeper without a server (voter_int.h). Call the functions from
 * the driver's thread, after pg_open_keeper. They fail as those of postgresql_int.h do.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_KEEPER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_KEEPER_INT_H

#include "replication/driver/postgresql/postgresql_int.h"
#include "replication/driver/postgresql/wal.h"

#include <pthread.h>

/* The header of the keeper's file. WAL follows, from start_lsn on, without a gap. It counts only if
 * it goes beyond fork_lsn, since no earlier commit waits for it. */
struct pg_file_header {
    char magic[8];
    uint32_t parent, timeline; /* before and after fork_lsn; they may be the same */
    uint64_t start_lsn, fork_lsn;
};

#define PG_KEPT_MAGIC   "gtmwal1"
#define PG_KEPT_AT_PAGE "gtmwalp" /* start_lsn is on a page, perhaps in the middle of a record */

#define PG_BEHIND_BYTES_MAX                                              \
    (UINT64_C(64) << 20) /* a keeper does not catch up from further back \
                          */

#define PG_WAL_IS_GONE       "58P01" /* the SQLSTATE of a segment that was removed */
#define PG_WAL_MESSAGE_BYTES 25      /* of a message of the stream, before its WAL */

static inline bool pg_header_is(const struct pg_file_header *header, const char *magic)
{
    return memcmp(header->magic, magic, sizeof(header->magic)) == 0;
}
/* Returns the offset of that position in the file. */
static inline uint64_t pg_kept_offset(const struct pg_file_header *header, uint64_t lsn)
{
    return sizeof(*header) + lsn - header->start_lsn;
}
/* Returns how far the file counts, if its last whole record ends at end_lsn. */
static inline struct repl_position pg_kept_position(const struct pg_file_header *header,
                                                    uint64_t end_lsn)
{
    return end_lsn > header->fork_lsn ? (struct repl_position){header->timeline, end_lsn}
                                      : (struct repl_position){header->parent, header->start_lsn};
}
/* Returns a reader for the file's WAL from `lsn`, which is start_lsn or the end of a record. */
static inline struct pg_wal pg_kept_reader(const struct pg_file_header *header,
                                           uint32_t segment_bytes, uint64_t lsn)
{
    bool seeks = lsn == header->start_lsn && pg_header_is(header, PG_KEPT_AT_PAGE);
    struct pg_wal wal = pg_wal_begin(segment_bytes, lsn, seeks);
    wal.end_lsn = lsn;
    wal.fork_lsn = header->parent != header->timeline ? header->fork_lsn : 0;
    return wal;
}

/* A peer connection streams WAL from another member, or carries a stop notice. That tells the
 * target of a direct move where this member has stopped or was sealed. */
enum pg_peer_kind { PG_PEER_STREAM, PG_PEER_NOTICE };
#define PG_PEERS_MAX (PG_KEEPERS_MAX + 2)

/* Why a peer connection has given up its job. */
enum pg_halt { PG_NO_HALT = 0, PG_AT_LIMIT, PG_FULL, PG_DISK_FAILED, PG_CANNOT_CONTINUE };

struct pg_peer_conn;
/* A keeper. Its job is to stream from `source`; each change of that gets a new number. */
struct pg_keeper {
    /* A peer's thread writes and acknowledges only under the lock, and only while `job` is the one
     * that it began with. So the keeper has ended once the driver has changed that. */
    pthread_mutex_t lock;
    unsigned job;
    char source[REPL_NAME_BYTES]; /* "" = it does not run */
    int fd;                       /* -1 = there is no file */
    struct pg_file_header header;
    _Atomic uint64_t end_lsn;  /* of the last whole record that is on disk */
    enum pg_halt halt;         /* these three are of the present job */
    uint64_t heard_ms;         /* the last message of the stream; 0 = there is no stream */
    char why[REPL_TEXT_BYTES]; /* the last failure */

    bool is_log_voter;          /* then it has the member's own name, and a chain of files */
    _Atomic uint64_t limit_lsn; /* a log voter stores nothing beyond it */

    /* Only the driver's thread uses these. */
    struct pg_peer_conn *peers[PG_PEERS_MAX];
    uint64_t seen_lsn;         /* end_lsn at the last inspection */
    struct repl_position lost; /* the end of a file that somebody has removed too early */
};

/* --- keeper.c --- */
/* Creates pg->keeper, unless it exists. pg_close_keeper frees it. */
bool pg_open_keeper(struct pg *pg);
/* Makes the keeper stream from the member of that name. It needs a file, and pg_open_peer for that
 * member. When either function returns, nothing more is acknowledged for an earlier job. */
void pg_keeper_set_source(struct pg_keeper *keeper, const char *source);
void pg_keeper_stop(struct pg_keeper *keeper);

/* --- voter_fetch.c, voter_chain.c --- */
/* KEEP from a log voter: creates and fills the keeper's file, and returns when that is done. */
bool pg_fetch_from_voter(struct pg *pg, const struct repl_action *action);
/* For a log voter's peer thread, which holds the lock: begins the next file at end_lsn, with the
 * part of a record that was written beyond that, up to written_lsn. */
bool pg_chain_roll(struct pg *pg, struct pg_keeper *keeper, uint64_t written_lsn);

/* --- keeper_peer.c --- */
/* Whether a keeper may fill its file to that size, so that a copy for the server fits too. */
bool pg_keeper_has_space(int fd, uint64_t bytes);
/* Returns the connection of that kind to that member, and starts one if there is none. It logs in
 * by itself, and lives until pg_close_peers. NULL is a failure. */
struct pg_peer_conn *pg_open_peer(struct pg *pg, int member, enum pg_peer_kind kind);
/* For a log voter: whether that member's address or options have changed since pg_open_peer. */
/* With `only_tls`, no other difference than that of its protection counts. */
bool pg_peer_is_outdated(struct pg *pg, int member, bool only_tls);
/* Waits until its first login has succeeded or failed, or until the deadline. `peer` may be
 * NULL. */
void pg_await_peer(struct pg *pg, const struct pg_peer_conn *peer);
/* Makes a PG_PEER_NOTICE session take that application_name once it is logged in. NULL is fine. */
void pg_send_notice(struct pg_peer_conn *peer, const char *name);
/* Wakes all peer threads, after the job has changed. */
void pg_wake_peers(const struct pg_keeper *keeper);
/* Ends the connections that are not the source's, and have had no pg_open_peer for three seconds.
 * With `all` it ends every one, and waits for the threads. */
void pg_close_peers(struct pg_keeper *keeper, bool all);

/* --- keeper_file.c --- */
/* Feeds a file from `offset` to `wal`, until limit_lsn, the file's end, or damage. Returns false,
 * with errno, if it cannot be read. This function and the next are for any thread. */
bool pg_read_wal(struct pg_wal *wal, int fd, uint64_t offset, uint64_t limit_lsn);
/* Copies a range between two files. Returns false with errno. */
bool pg_copy_bytes(int from, uint64_t from_offset, int to, uint64_t offset, uint64_t bytes);
/* Whether somebody has removed the file that is open, as a restore or a rebuild does. */
bool pg_keeper_file_is_gone(const struct pg_keeper *keeper);
/* The next four need a keeper that does not run. This one gives it `fd`, and closes no earlier
 * file. */
void pg_set_keeper_file(struct pg_keeper *keeper, int fd, const struct pg_file_header *header,
                        uint64_t end_lsn);
/* Opens the file that an earlier agent has left, if there is one, and finds its end. */
bool pg_load_keeper_file(struct pg *pg);
/* Creates the file for a KEEP action. Fails if there is one. */
bool pg_create_keeper_file(struct pg *pg, const struct repl_action *action);
/* Writes the file's WAL into the server's segments. Call only when pg_is_still has returned
 * true. */
bool pg_deliver_kept_wal(struct pg *pg);
/* Returns the end of the last whole record before limit_lsn in the server's own segments. `from` is
 * the end of an earlier record. The result is zero if the segments do not show it. */
struct repl_position pg_end_of_wal(struct pg *pg, struct repl_position from, uint64_t limit_lsn);
/* Returns the end of the checkpoint that a clean stop has written, or zero if it cannot be read. */
struct repl_position pg_end_of_checkpoint(struct pg *pg);
/* The same for the record that begins at `at`, if it is no longer than a page. */
struct repl_position pg_end_of_record(struct pg *pg, struct repl_position at);

#endif
