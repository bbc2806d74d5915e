/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses what Redis reports and is started with, and works out where that puts a server on the
 * group's timelines. Redis has no timelines, so each master writes its own into the epoch key,
 * RD_EPOCH_KEY. A "stamp" is a value of that key. A sealed replica is one that follows
 * RD_NOWHERE_HOST.
 *
 * The functions are pure, for any thread. What cannot be parsed is left zero.
 */
#ifndef GTM_REPLICATION_DRIVER_REDIS_FORMATS_H
#define GTM_REPLICATION_DRIVER_REDIS_FORMATS_H

#include "gtm/base/buf.h"
#include "replication/core/group.h"

#define RD_ID_BYTES     41
#define RD_PATH_BYTES   1024
#define RD_SECRET_BYTES 513
#define RD_STAMP_BYTES  256
#define RD_REPLICAS_MAX (2 * REPL_MEMBERS_MAX)
#define RD_USER         "gtm_replication"
#define RD_LEDGER_USER  "gtm_ledger"
#define RD_EPOCH_KEY    "gtm:epoch"
#define RD_NOWHERE_HOST "127.0.0.1" /* refused at once, and no packet leaves the host */
#define RD_NOWHERE_PORT 1u

/* --- the start file (redis.conf) --- */

/* Settings for which it matters whether the owner has named them. */
enum rd_named {
    RD_NAMED_PING = 1,
    RD_NAMED_BACKLOG_TTL = 2,
    RD_NAMED_BACKLOG = 4,
    RD_NAMED_MIN_REPLICAS = 8,
    RD_NAMED_ANNOUNCE = 16
};
/* A TLS certificate with its key. */
struct rd_identity {
    char cert[RD_PATH_BYTES], key[RD_PATH_BYTES], passphrase[RD_SECRET_BYTES];
};
/* What the start file and its includes say. */
struct rd_conf {
    char socket[RD_PATH_BYTES], dir[RD_PATH_BYTES];
    char host[REPL_HOST_BYTES]; /* where this host reaches it */
    unsigned port;
    char password[RD_SECRET_BYTES];
    bool starts_sealed, cluster; /* the first: standby-on-restart is set */
    unsigned named;              /* enum rd_named; not by lines that CONFIG REWRITE has added */
    bool writable; /* a line says replica-read-only no, even if a later one takes that back */
    char accepted[sizeof(((struct repl_defects *)0)->accepted)]; /* of "# gtm.accept NAME, NAME" */
    bool tls_replication;
    struct rd_identity identities[2]; /* as a server, and as a client */
    char ca_file[RD_PATH_BYTES], ca_dir[RD_PATH_BYTES];
};
extern const struct rd_conf rd_conf_default;
/* Applies one file's text to *conf, which begins as rd_conf_default. Later lines win. It calls
 * `include` for each such line, in its place, and returns false at once if that does. */
bool rd_parse_conf(const char *text, struct rd_conf *conf,
                   bool (*include)(void *arg, const char *pattern), void *arg);
/* Whether a server with this `bind` takes connections to that address. True if that is not sure. */
bool rd_listens(const char *bind, const char *address);

/* --- the epoch key --- */

/* What a master's append-only file holds of the writes that it has acknowledged. */
enum rd_disk { RD_DISK_NONE = 0, RD_DISK_MOST, RD_DISK_ALL };
/* Where a timeline has left the one before: after so many bytes of writes behind that one's last
 * epoch key. This form also holds for an append-only file, which has no offsets. */
struct rd_fork {
    uint32_t timeline; /* with offset: of that key. 0 = not known */
    uint64_t offset, bytes;
};
/* A value of the epoch key. */
struct rd_stamp {
    uint64_t system_id; /* 0 = there is none */
    uint32_t timeline;
    int64_t epoch;
    uint64_t offset;          /* between two commands, and not after its own */
    char replid[RD_ID_BYTES]; /* of the stream that it was written into; "-": not known yet */
    enum rd_disk disk;
    struct rd_fork fork;
};
/* Convert between the key's text and the struct. rd_stamp_text returns out. */
void rd_parse_stamp(const char *text, struct rd_stamp *ret);
const char *rd_stamp_text(const struct rd_stamp *stamp, char out[RD_STAMP_BYTES]);

/* --- INFO --- */

/* A replica as its master lists it. */
struct rd_replica {
    char host[REPL_HOST_BYTES];
    unsigned port;
    bool online;
    uint64_t offset, lag_s;
};
/* The server's answer to INFO, with its epoch key. */
struct rd_info {
    /* INFO's run_id, master_replid and master_replid2. The last is "" if there is none. */
    char run[RD_ID_BYTES], replid[RD_ID_BYTES], former[RD_ID_BYTES];
    char mode[16], config[RD_PATH_BYTES];
    unsigned version, pid;
    bool valkey, master, loading, has_keys;
    unsigned databases_used;             /* one more than the highest that has a key */
    char modules[256];                   /* their names, with spaces between them */
    uint64_t memory_used, memory_exempt; /* the latter part does not count towards maxmemory */
    bool save_failed, append_failed;
    uint64_t changes;            /* since the last snapshot */
    uint64_t offset, former_end; /* where the stream `former` was left */
    uint64_t backlog_first, backlog_bytes, backlog_size, memory_max;
    uint64_t fresh_starts; /* of replicas and append-only files, which lack what came before */
    /* A replica's. */
    char upstream[REPL_HOST_BYTES];
    unsigned upstream_port;
    bool linked, syncing;
    uint64_t synced_bytes, sync_percent;
    unsigned replicas_count;
    struct rd_replica replicas[RD_REPLICAS_MAX];
    struct rd_stamp stamp; /* not of INFO */
};
/* Returns false if the text is not the INFO of a server with data. `mode` and `version` are filled
 * even so. */
bool rd_parse_info(const char *text, struct rd_info *ret);
static inline bool rd_is_sealed(const struct rd_info *info)
{
    return !info->master && info->upstream_port == RD_NOWHERE_PORT;
}

/* --- streams of commands: of replication, and append-only files --- */

/* Appends the writes from offset `from` on to `out` as commands, each after the SELECT that applied
 * to it. What only keeps the stream alive is left out. Returns how many there are, counting a MULTI
 * once, or -1 if they do not begin or end with a whole command. What lies before `from` may begin
 * anywhere. */
int64_t rd_extract_writes(const char *stream, size_t len, size_t from, struct gtm_buf *out);
/* Returns the bytes of writes behind the stream's last epoch key. Returns -1 if there is no such
 * key, or the stream has an incomplete command. */
int64_t rd_bytes_after_stamp(const char *stream, size_t len);
/* Returns the offset of the fork in `file`, the end of an append-only file, or -1 if it is not
 * there. *ret_whole says that no acknowledged write came after the file's last one. */
int64_t rd_find_fork(const char *file, size_t len, const struct rd_fork *fork, bool *ret_whole);
/* Finds the file that a manifest names for appending. Returns false if there is none, or it is not
 * in the manifest's folder. */
bool rd_parse_manifest(const char *text, char out[REPL_HOST_BYTES]);

/* --- lineage --- */

/* The contents of mind.json, whose keys are these names. It holds what the driver knows beyond the
 * epoch key, which a FLUSHALL or an eviction takes away. */
struct rd_saved_state {
    uint64_t system_id; /* with timeline: of the stream `replid` */
    uint32_t timeline;
    char replid[RD_ID_BYTES];
    uint32_t parent; /* the timeline that it left as a master, at began */
    uint64_t began;
    bool wrote;             /* it has not been sent to a master since it was one */
    bool ended;             /* … and the process that was one has ended */
    int64_t owed_epoch;     /* in which the end of that process's append-only file was saved */
    uint32_t owed_timeline; /* the epoch key of this timeline lets it count that; 0 = none is due */
    uint32_t spent;         /* the last timeline that an earlier process may have written */
    /* These are of the process with the id `run`. */
    char run[RD_ID_BYTES];
    uint32_t pid;
    uint64_t pid_began;
    uint32_t next;     /* it was asked to be the master of this timeline */
    bool master, live; /* it is a master; it has been one, or has streamed */
    bool tethered;     /* the driver has set its min-replicas-to-write */
    bool copying;      /* a whole copy was begun since it last streamed */
    bool demoted;      /* by the driver, and it has not streamed since */
    /* The backlog that was saved at a demotion. */
    char saved_replid[RD_ID_BYTES];
    uint64_t saved_from;
    struct repl_tail tail;
};
/* Updates *saved by a new INFO. Fills role, system_id, position, newest_timeline, writer, clean,
 * reborn, stamped and stamped_epoch of *ret. group_id is the group's system id, or 0. */
void rd_find_position(struct rd_saved_state *saved, const struct rd_info *info, uint64_t group_id,
                      struct repl_database *ret);
/* Whether the driver has given the server's stream a new id to force a whole copy, and that copy
 * has not come. One more id would hide the one by which the stream is known. */
bool rd_is_renamed(const struct rd_saved_state *saved, const struct rd_info *info);
/* Fills ret->history for a master, after rd_find_position. `stored` is the history of
 * stored_timeline from etcd. A master on a new timeline adds where that began. */
void rd_fill_history(const struct rd_saved_state *saved, uint32_t stored_timeline,
                     const struct repl_history *stored, struct repl_database *ret);

#endif
