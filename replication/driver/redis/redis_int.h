/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the Redis driver share. A function that returns false has filled rd->err.
 */
#ifndef GTM_REPLICATION_DRIVER_REDIS_REDIS_INT_H
#define GTM_REPLICATION_DRIVER_REDIS_REDIS_INT_H

#include "gtm/model/tables/node.h"
#include "replication/driver/driver.h"
#include "replication/driver/lags.h"
#include "replication/driver/redis/redis_formats.h"

#include <hiredis/hiredis.h>

#define RD_LEDGER    "gtm:ledger"
#define RD_ANSWER_MS 1500u
#define RD_MAX_LAG_S 3u        /* min-replicas-max-lag of a tethered master */
#define RD_BACKLOG   "backlog" /* in the state folder */

struct rd {
    struct repl_driver driver;
    const struct gtm_node_member *member;
    char *data, *state;
    const struct repl_call *call;
    struct gtm_error err;

    struct rd_start start;
    uint64_t start_read_ms; /* 0 = it is to be read */
    redisContext *link, *beat;
    bool patient; /* `link` has the longer time-out of a slow disk */
    uint64_t beat_ms;
    bool beat_stamped;                   /* the last beat wrote the epoch key */
    uint64_t fresh_starts, fresh_offset; /* as in the facts, and where it was when they rose */
    struct ssl_ctx_st *tls_files;
    struct ssl_st *tls;      /* of a ledger's link, or NULL */
    struct repl_member peer; /* of a ledger's link; else all zero */

    /* By the last survey. */
    uint64_t asked_ms; /* boot time, just before */
    struct rd_facts facts;
    struct repl_database db;
    redisReply *settings;
    bool has_login, has_sentinel;
    bool said_busy; /* it has answered BUSY in this call: a script or a module runs */
    struct repl_hang hang;
    pid_t child;                  /* the server that rd_restart has started, until it is reaped */
    char looked_run[RD_ID_BYTES]; /* the process that the last look was at */
    char bound_run[RD_ID_BYTES];  /* the last that was seen to listen on an optional address */
    uint64_t looked_changes, looked_stamp_offset;

    char profile[REPL_PROFILE_BYTES];
    uint64_t profiled_ms;

    struct rd_mind mind;
    char *saved; /* that, as it is on disk; or NULL */
    bool recalled;
    struct repl_lags lags;
    uint64_t moved_ms, moved_offset; /* a replica's stream, last */
    uint64_t unlinked_ms;            /* since when it has an upstream and no stream */
    uint64_t part_ms;                /* when a former master's clients are sent away once more */
};

/* redis.c */
uint64_t rd_now_ms(void);
bool rd_fail(struct rd *rd, int code, const char *fmt, ...) GTM_PRINTF(3, 4);
/* Adds a sentence, with "; " before it. */
void rd_remark(char *out, size_t bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
const char *rd_in_state(const struct rd *rd, const char *name, char out[RD_PATH_BYTES]);
/* The mind goes to disk, if it has changed. It is cheap to lose: the epoch key says most of it. */
void rd_save(struct rd *rd);
/* … but not that a timeline was begun, which a crash may take out of the data. */
bool rd_save_durably(struct rd *rd);
static inline const struct repl_member *rd_me(const struct rd *rd)
{
    return &rd->call->spec->members[rd->call->me];
}

/* redis_session.c. Logged in; NULL, with GTM_EUNREACHABLE if nothing listens. */
redisContext *rd_connect(struct rd *rd);
/* To that port, not logged in, with that bound on each wait. NULL: it has failed. */
redisContext *rd_dial(struct rd *rd, const char *host, unsigned port, unsigned within_ms);
void rd_hang_up(redisContext **link);
/* Commands that are queued go out in one piece, so that no client comes between them. */
void rd_queue(struct rd *rd, const char *fmt, ...);
/* The next answer, to be freed; may be an error. NULL: the link is gone. */
redisReply *rd_answer(struct rd *rd);
/* Of NULL too. what: for the message. */
bool rd_is_refusal(struct rd *rd, const redisReply *reply, const char *what);
/* Takes that many answers. False: one was an error. */
bool rd_done(struct rd *rd, unsigned count, const char *what);
/* Fills facts, settings and db (as rd_place does). */
bool rd_survey(struct rd *rd);
/* As of that survey; "" = there is none such. */
const char *rd_setting(const struct rd *rd, const char *name);
uint64_t rd_number(const struct rd *rd, const char *name);
/* Only Valkey's dual-channel replication needs SYNC. A replica also falls back to it when PSYNC is
 * refused. It then has a wrong offset, and can apply writes twice after it reconnects. */
bool rd_needs_sync(const struct rd *rd);
/* Does the process that answered last still run? */
bool rd_lives(const struct rd *rd);

/* redis_tls.c. After rd_start_tls on a new rd->link, rd_answer speaks TLS until rd_end_tls. */
bool rd_start_tls(struct rd *rd, const char *peer);
void rd_end_tls(struct rd *rd);
/* Also forgets the certificates, which are kept from one link to the next. */
void rd_free_tls(struct rd *rd);
void rd_name_tls_files(const struct rd *rd, struct repl_tls_files *ret);
/* NULL: the link has failed; rd->err is left alone. */
redisReply *rd_tls_answer(struct rd *rd);

/* redis_flaws.c. All go by the last survey. */
void rd_find_flaws(struct rd *rd, struct repl_flaws *flaws);
/* As a master it answers every write with MISCONF. */
bool rd_refuses_writes(const struct rd *rd);
/* Why its port in the group does not suit tls-replication; NULL: it does. Static. */
const char *rd_tls_mismatch(const struct rd *rd);

/* redis_restart.c. After a survey. */
bool rd_restart(struct rd *rd);

/* redis_file.c */
bool rd_same_file(const char *a, const char *b);
/* Unless it was a moment ago. */
bool rd_read_start(struct rd *rd);
bool rd_brake(struct rd *rd);
bool rd_can_brake(const struct rd *rd);
/* Its next start is in the role that it has now. */
bool rd_lift_brake(struct rd *rd);

/* redis_look.c */
void rd_look(struct rd *rd, struct repl_database *ret, struct repl_findings *findings);
/* False: gtm does not work such a server. */
bool rd_is_fit(struct rd *rd);

/* redis_followers.c */
bool rd_is_at(const struct repl_member *member, const char *host, unsigned port);
/* Of a master. */
void rd_look_at_followers(struct rd *rd, struct repl_database *ret, struct repl_flaws *flaws);

/* redis_set_up.c */
bool rd_is_set_up(const struct rd *rd);
bool rd_set_up(struct rd *rd);
/* min-replicas-to-write, if that is the owner's and not the tether; else 0. */
unsigned rd_owners_min_replicas(const struct rd *rd);
bool rd_arm(struct rd *rd, bool tether);
void rd_outlook(const struct rd *rd, const struct repl_flaws *flaws, struct repl_outlook *ret);

/* redis_roles.c */
/* Ends the sessions of its clients, which then ask for the name again. Returns the commands queued.
 */
unsigned rd_queue_parting(struct rd *rd);
/* As a master would write it now, in that epoch. */
struct rd_stamp rd_stamp_now(const struct rd *rd, uint32_t timeline, int64_t epoch);
bool rd_stamp(struct rd *rd, const struct repl_action *action);
bool rd_promote(struct rd *rd, const struct repl_action *action);
bool rd_demote(struct rd *rd);
/* The only one that needs no survey. */
bool rd_kill(struct rd *rd);
bool rd_seal(struct rd *rd);
bool rd_follow(struct rd *rd, const struct repl_action *action);

/* redis_tail.c. None fails: a loss that cannot be counted is said to be so. */
/* Of a master whose writes are paused: its backlog, as far as it can be had. */
void rd_read_backlog(struct rd *rd, struct gtm_buf *out);
/* Of a new master whose replica had `last` as its epoch key. */
struct rd_fork rd_weigh_fork(struct rd *rd, const struct rd_stamp *last);
/* Before a former master is sent to another. */
void rd_keep_tail(struct rd *rd, const struct repl_action *action);
/* After that, in each look: a master that had ended is counted once it has the new epoch key. */
void rd_count_owed(struct rd *rd);
/* It is a master again, with all that it has. */
void rd_forget_tail(struct rd *rd);

/* redis_ledger.c */
bool rd_ledger(struct rd *rd, struct repl_ledger_task *task);

#endif
