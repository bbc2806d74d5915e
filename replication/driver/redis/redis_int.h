/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the Redis driver (replication/driver/driver.h) share. Redis changes its role in
 * place, by a command to the running process. formats.h explains the epoch key and sealing.
 *
 * All functions run within one call of the driver, on its thread, with rd->call set. One that fails
 * returns false or NULL, and has filled rd->err. Those from defects.c on work on the last
 * rd_read_server, which must have succeeded in this call, unless they say otherwise.
 */
#ifndef GTM_REPLICATION_DRIVER_REDIS_REDIS_INT_H
#define GTM_REPLICATION_DRIVER_REDIS_REDIS_INT_H

#include "gtm/base/clock.h"
#include "gtm/base/sha.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/driver.h"
#include "replication/driver/files.h"
#include "replication/driver/lags.h"
#include "replication/driver/redis/formats.h"
#include "replication/driver/trust.h"

#include <hiredis/hiredis.h>

#define RD_LEDGER     "gtm:ledger"
#define RD_ANSWER_MS  1500u
#define RD_MAX_LAG_S  3u        /* gtm's value of min-replicas-max-lag */
#define RD_BACKLOG    "backlog" /* in the state folder */
#define RD_TLS_OFFSET 1138u     /* from a member's port to the one that gtm opens for TLS */

/* The state of members.c. */
struct rd_members {
    char own[REPL_TRUST_BYTES];        /* what it publishes of gtm's certificate; "" = not read */
    char loaded[GTM_SHA256_HEX_BYTES]; /* of the members' certificates, and the process with them */
    char failure[REPL_DETAIL_BYTES];   /* why its port is not open */
    unsigned failures;
    uint64_t retry_ms;
    struct rd_probe {
        struct ssl_st *tls; /* NULL: none runs */
        bool asked;
        unsigned failures;
        uint64_t due_ms, reached_ms; /* the first: when it is given up, or when the next begins */
    } probes[REPL_MEMBERS_MAX];
};

/* One open driver. */
struct rd {
    struct repl_driver driver;
    const struct gtm_node_member *member;
    char *data, *state; /* the two folders */
    const struct repl_call *call;
    struct gtm_error err;

    struct rd_conf conf;
    uint64_t conf_read_ms;     /* 0 = it is to be read */
    redisContext *link, *beat; /* for commands; for a master's heartbeat */
    bool waits_longer;         /* `link` has the longer time-out of a slow disk */
    uint64_t beat_ms;
    bool beat_stamped;                   /* the last beat wrote the epoch key */
    uint64_t fresh_starts, fresh_offset; /* as in `info`, and the offset when they rose */
    struct ssl_ctx_st *tls_files;
    struct ssl_st *tls;      /* of a ledger's link, or NULL */
    struct repl_member peer; /* of a ledger's link; else all zero */
    struct rd_members members;
    struct gtm_buf unsaved_backlog; /* stands for RD_BACKLOG when the disk has refused that */

    /* By the last rd_read_server. */
    uint64_t asked_ms; /* boot time, just before */
    struct rd_info info;
    struct repl_database db;
    redisReply *settings;
    bool has_login, has_sentinel; /* RD_USER is set up; a Sentinel watches the server */
    char ledger_run[RD_ID_BYTES]; /* the process in which RD_LEDGER_USER was made */
    bool answered_busy;           /* it has answered BUSY in this call: a script or a module runs */
    struct repl_hang hang;
    pid_t child;                 /* the server that rd_restart has started, until it is reaped */
    char seen_run[RD_ID_BYTES];  /* the process of the last inspection */
    char bound_run[RD_ID_BYTES]; /* the last that was seen to listen on an optional address */
    uint64_t seen_changes, seen_stamp_offset;

    char profile[REPL_PROFILE_BYTES];
    uint64_t profiled_ms;

    struct rd_saved_state saved;
    struct repl_state_file file; /* while it cannot be read, it is not written either */
    struct repl_lags lags;
    uint64_t moved_ms, moved_offset; /* a replica's stream, last */
    uint64_t unlinked_ms;            /* since when it has an upstream and no stream */
    uint64_t evict_ms;               /* when a former master's clients are disconnected once more */
};

/* redis.c. Fills rd->err, and returns false. */
bool rd_fail(struct rd *rd, int code, const char *fmt, ...) GTM_PRINTF(3, 4);
/* Appends a sentence to `out`, after "; " unless that is empty. */
void rd_append(char *out, size_t bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
/* Returns the path of a file in the state folder, in `out`. */
const char *rd_state_path(const struct rd *rd, const char *name, char out[RD_PATH_BYTES]);
/* Writes rd->saved to disk if it has changed, without a flush, and ignores a failure. The state is
 * cheap to lose, since the epoch key says most of it. */
void rd_save(struct rd *rd);
/* Writes and flushes it. That is needed before a timeline begins, which a crash may take out of the
 * data. That version keeps a second name, because a power cut may damage a later one. */
bool rd_save_durably(struct rd *rd);
static inline const struct repl_member *rd_me(const struct rd *rd)
{
    return &rd->call->spec->members[rd->call->me];
}

/* session.c. Returns a new connection to this host's server, logged in. The error is
 * GTM_EUNREACHABLE if nothing listens. rd_read_conf must have succeeded. */
redisContext *rd_connect(struct rd *rd);
/* Returns a new connection that is not logged in, with that limit on each wait. With port 0, `host`
 * is a unix socket. */
redisContext *rd_dial(struct rd *rd, const char *host, unsigned port, unsigned timeout_ms);
/* Closes *link, unless it is NULL, and sets it to NULL. */
void rd_disconnect(redisContext **link);
/* Queues a command on rd->link. Queued commands go out in one piece, so that no client comes
 * between them. The caller must read one reply for each. */
void rd_queue(struct rd *rd, const char *fmt, ...);
/* Returns the next reply, for freeReplyObject. It may be an error reply. Returns NULL if the link
 * is gone. */
redisReply *rd_read_reply(struct rd *rd);
/* Whether the reply is an error or NULL. For an error it fills rd->err, which names `what`. */
bool rd_is_error(struct rd *rd, const redisReply *reply, const char *what);
/* Reads and frees that many replies. Fails if one of them is an error. */
bool rd_expect_ok(struct rd *rd, unsigned count, const char *what);
/* Connects if needed, and fills rd->info and rd->settings, and rd->db as rd_find_position does. */
bool rd_read_server(struct rd *rd);
/* Return a setting as of that reading; "" or 0 if the server has no such setting. */
const char *rd_setting(const struct rd *rd, const char *name);
uint64_t rd_number(const struct rd *rd, const char *name);
/* Whether RD_USER may use SYNC. Only Valkey's dual-channel replication needs it. A replica also
 * falls back to it when PSYNC is refused. It then has a wrong offset, and can apply writes twice
 * after it reconnects. */
bool rd_needs_sync(const struct rd *rd);
/* Whether the process that answered last still runs. */
bool rd_is_running(const struct rd *rd);
/* Sends a signal to that very process. Returns false if it is gone, or the agent may not. */
bool rd_signal(const struct rd *rd, int number);

/* tls.c. Makes the handshake on a new rd->link. rd_read_reply then uses TLS until rd_end_tls.
 * `peer` is a name for messages. */
bool rd_start_tls(struct rd *rd, const char *peer);
void rd_end_tls(struct rd *rd);
/* Ends TLS, and also frees the certificates, which are otherwise kept from one link to the next. */
void rd_free_tls(struct rd *rd);
/* Lists the server's TLS files, after rd_read_server. */
void rd_name_tls_files(const struct rd *rd, struct repl_tls_files *ret);
/* Sends what is queued and returns the next reply, or NULL without filling rd->err. */
redisReply *rd_tls_read_reply(struct rd *rd);

/* members.c. Completes an inspection: keeps gtm's port for TLS open, tries the other members'
 * ports without waiting, and adds what is not encrypted as a defect. */
void rd_inspect_tls(struct rd *rd, const struct repl_database *db, struct repl_findings *findings);
void rd_end_probes(struct rd *rd);
/* Whether the server's TLS settings are gtm's, and not the owner's. */
bool rd_has_gtms_tls(const struct rd *rd);
/* Waits a few seconds for an answer on that member's port, so that a first copy is encrypted. */
void rd_await_tls(struct rd *rd, int member);
/* Returns the port for clients of the server that it follows. */
unsigned rd_upstream_port(const struct rd *rd);
/* Queues the commands that make it follow that member, by TLS if it can. Returns how many. */
unsigned rd_queue_follow(struct rd *rd, int member);
/* Whether it is time to repeat those, because its stream uses the other port. */
bool rd_must_change_port(const struct rd *rd, int upstream);

/* defects.c. Adds the server's defects, and its profile (profile.h). */
void rd_find_defects(struct rd *rd, struct repl_defects *defects);
/* Whether the server, as a master, would answer every write with MISCONF. */
bool rd_refuses_writes(const struct rd *rd);
/* Returns a static text on why the member's port does not suit tls-replication, or NULL if it
 * does. */
const char *rd_tls_mismatch(const struct rd *rd);

/* restart.c. Carries out RESTART. It refuses all but a replica with standby-on-restart. */
bool rd_restart(struct rd *rd);

/* conf.c, which needs rd_read_server only for its last function. */
/* Reads the start file into rd->conf, unless it was read a moment ago or a move runs. */
bool rd_read_conf(struct rd *rd);
/* Carries out BRAKE: makes every start that of a sealed replica, by a file that the start file
 * includes. */
bool rd_set_restart_standby(struct rd *rd);
/* Whether the agent may write the files for that. */
bool rd_can_edit_conf(const struct rd *rd);
/* Makes the server's next start one in the role that it has now. */
bool rd_clear_restart_standby(struct rd *rd);

/* inspect.c. Does a whole inspection, including rd_read_server. */
void rd_inspect(struct rd *rd, struct repl_database *ret, struct repl_findings *findings);
/* Returns the member that it follows, REPL_NOBODY or REPL_FOREIGN. */
int rd_upstream(const struct rd *rd);
/* Fails for a server that gtm leaves alone: one in cluster mode, under a Sentinel, or started with
 * another file. */
bool rd_is_supported(struct rd *rd);

/* followers.c. Whether that host and port are the member's. */
bool rd_is_at(const struct repl_member *member, const char *host, unsigned port);
/* For a master: fills the followers and the quorum of *ret, and sends the heartbeat if it leads. */
void rd_inspect_followers(struct rd *rd, struct repl_database *ret, struct repl_defects *defects);

/* set_up.c. The second carries out SET_UP, and the first says whether that has nothing to do. */
bool rd_is_set_up(const struct rd *rd);
bool rd_set_up(struct rd *rd);
/* Returns min-replicas-to-write if the owner has set it, and 0 if gtm or nobody has. */
unsigned rd_owners_min_replicas(const struct rd *rd);
/* Carries out ARM: sets min-replicas-to-write to 1 or 0, unless the owner has set it. */
bool rd_set_min_replicas(struct rd *rd, bool required);
/* For a dry run: lists what an adoption would change, and what would stop it. */
void rd_list_changes(const struct rd *rd, const struct repl_defects *defects,
                     struct repl_outlook *ret);

/* roles.c. Queues the commands that disconnect all clients, which then resolve the name again.
 * Returns how many commands it has queued. */
unsigned rd_queue_kill_clients(struct rd *rd);
/* Returns the epoch key that a master would write now. */
struct rd_stamp rd_stamp_now(const struct rd *rd, uint32_t timeline, int64_t epoch);
/* These carry out STAMP, PROMOTE or START_PRIMARY, and STOP. */
bool rd_write_stamp(struct rd *rd, const struct repl_action *action);
bool rd_promote(struct rd *rd, const struct repl_action *action);
bool rd_demote(struct rd *rd);
/* Carries out KILL. It reads the server itself, and kills one that does not answer. */
bool rd_kill(struct rd *rd);
/* These carry out SEAL, and FOLLOW, REWIND or REBUILD. */
bool rd_seal(struct rd *rd);
bool rd_follow(struct rd *rd, const struct repl_action *action);

/* tail.c saves the writes that a former master loses. None of these fails: a loss that cannot be
 * counted is reported as such. */
/* Reads as much of a master's backlog as it can into the empty `out`. Writes must be paused. */
void rd_read_backlog(struct rd *rd, struct gtm_buf *out);
/* For a new master, whose epoch key as a replica was `last`: returns where it has left the old
 * timeline, or zero if that is not known. */
struct rd_fork rd_measure_fork(struct rd *rd, const struct rd_stamp *last);
/* Counts and saves the tail. Call it before a former master is sent to another, which must
 * wait if this fails. */
bool rd_keep_tail(struct rd *rd, const struct repl_action *action);
/* Call it in each inspection. It counts the tail of a master whose process had ended, once the new
 * epoch key has arrived. */
void rd_count_pending_tail(struct rd *rd);
/* Drops the saved backlog, as when the server becomes a master again with all that it has. */
void rd_forget_tail(struct rd *rd);

/* ledger.c. Runs a task of a drill's ledger. It makes its own connections and readings. */
bool rd_ledger(struct rd *rd, struct repl_ledger_task *task);
/* A ledger uses the clients' port, which may lack TLS, so it has a user that can do nothing else.
 * Writes that one's password. False while a member has published no TLS level: an agent of
 * GTM_LEVEL_PREVIOUS does not, and would report the user as a difference. */
bool rd_ledger_password(const struct rd *rd, char out[GTM_SHA256_HEX_BYTES]);

#endif
