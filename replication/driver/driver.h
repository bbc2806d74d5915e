/* SPDX-License-Identifier: Apache-2.0
 *
 * A database on this host, as its agent looks at it and acts on it. A driver decides nothing
 * (replication/core/member.h does). Calls block, each within a bound of its own, and come from one
 * thread at a time. An action may be repeated, and the process may die at any point of it.
 *
 *   SET_UP         lets the other members in, and sets what replication needs; on a primary also
 *                  makes the role and the tables. Needs no restart, and waits for no voter. While
 *                  `untouched`, members also count where the owner's standbys do
 *   STAMP          primary: writes the epoch into its table of epochs; waits for no voter
 *   ARM            primary: writes wait for `quorum` from now on
 *   CHECKPOINT     primary: so that a STOP is short. Writes go on meanwhile
 *   STOP           ends all sessions and stops cleanly. Done when the last record is written, even
 *                  if it is still being sent. Whoever starts it next gets a sealed standby, which
 *                  would acknowledge nothing if it were promoted by hand
 *   KILL           the same at once, without a last record, however it hangs; no process is left
 *   START_SEALED   as a standby without upstream; a promotion that was asked for is forgotten
 *   START_PRIMARY  as a writer on the timeline that it wrote last, with `quorum` if it was stopped
 *                  by the driver. Neither start waits for recovery: the next looks say STARTING.
 *                  Both refuse a backup that was restored in a writer's place. START_PRIMARY also
 *                  refuses WAL that ends before `must_hold`, and the looks then say `forgot`
 *   RESTART        stops a standby, or a PostgreSQL primary, cleanly. Unless the driver starts it
 *                  again as it was, the next looks say STOPPED
 *   SEAL           standby: takes in nothing more, by stream or archive, also after a restart
 *   FOLLOW         standby: streams from `member`, which may be a standby yet. Were it promoted by
 *                  hand, it would acknowledge nothing. A stream that stands is kept, and the
 *                  action fails, unless `member` lets the agent in
 *   PROMOTE        standby: ARM first, then begins exactly `timeline` (fails if it has heard of
 *                  that one or a later one), STAMP, and forgets its upstream. After a failure it
 *                  may still become a primary
 *   REWIND         stops it, keeps its tail, takes that back, and starts it following `member`
 *   REBUILD        the same by a whole copy. Both touch nothing unless `member` answers as the
 *                  primary of `timeline` with the group's system id; from their first change until
 *                  the server is a consistent standby again the member is `torn`, and only then
 *                  are they done. REWIND leaves a writer as it is, and fails
 *   BRAKE          primary: whoever starts it next gets a standby without upstream, and it does not
 *                  restart by itself. START_PRIMARY and PROMOTE take that off; a look that `leads`
 *                  puts it back as soon as crash recovery has begun
 *   RELEASE        takes BRAKE back; of a writer that does not run only if it `leads`. Without
 *                  `system_id` it has left the group, and keeps no log for the others any more
 *   KEEP           starts the WAL keeper (replication/core/keeper.h), and does not wait for it. It
 *                  streams `timeline` from `member`, beginning at `start`, and acknowledges what it
 *                  has on disk. It ends with the agent, or when a look finds that the server's own
 *                  stream has overtaken it; a connection that fails is tried again. With `stopped`
 *                  it also tells the server of `member`.
 *                  It keeps nothing of a `timeline` that does not begin at `fork`, as that of an
 *                  heir which somebody has promoted by hand, too early, or of a candidate whose
 *                  catch-up went on after the failover had stopped waiting for it
 *   END_KEEPER     the keeper acknowledges nothing more. A standby that is `still` gets the WAL
 *                  that the keeper holds, and replays it. If the server has gone another way, as
 *                  after a promotion by hand, that is dropped; so it is by REWIND and REBUILD
 *   DELAY          writes `delay`, whose `stop` is the present one or none
 * (replication/core/undo.h). It holds at once, and after any restart. PROMOTE takes it off REPLAY
 * stops a standby that runs, writes `delay`, and starts it. With a `member` it first loses the WAL
 * outside the history of `timeline`, and follows that member. With a `stop` it replays up to there
 * at once, stays there, and PROMOTE begins its timeline there. It fails if the data is beyond
 * `stop` already SEARCH         reads the WAL that the member has not replayed, its own and then
 * the primary's KEEP_TAIL      keeps the WAL after `stop` as a tail
 *
 * A primary that says `has_keeper` counts a voter's keeper as that voter, but only under a quorum
 * of one acknowledgement. Drivers without a keeper are never asked for KEEP and END_KEEPER,
 * nor are those that do not say `delay.able` for the last four.
 *
 * A KEEP whose `member` is a log voter (replication/core/log_voter.h) acknowledges nothing. It
 * fetches that one's WAL from `start` towards `stopped`, and ends with what it has got. The log
 * voter's own driver has only these actions. The last two keep its tail from `stopped` on.
 *
 *   SEAL           it acknowledges nothing more. Neither does it after a restart of the agent
 *   FOLLOW         as KEEP, but under the member's own name, and until it has no more space
 *   REWIND         cuts its WAL off at `fork`, and follows
 *   REBUILD        deletes its WAL, and follows from `start`, or from the oldest WAL of `member`. A
 *                  `start` on the parent timeline crosses `fork`. It deletes nothing, and fails, if
 *                  that breaks what `log` asks for. Unless it is `intact` and stays so, it is
 * `torn` until it has all that `member` had at that moment
 *
 * MySQL and MariaDB keep their process through a STOP: such a server is read-only, and its looks
 * say STOPPED until one of the two starts.
 *
 * A database that is `in_place` (replication/core/kinds.h) is neither stopped nor started,
 * except by RESTART:
 *
 *   ARM            primary: with `tether` it refuses writes while no standby hangs on it
 *   STOP           ends all sessions, and makes it a sealed standby that is `clean`. Its standbys
 *                  get the rest of its stream
 *   KILL           the same, with its last writes saved; if it does not answer, its process ends
 *   START_PRIMARY  takes a STOP back
 *   REWIND         keeps its tail, and follows `member`; done when it streams
 *   REBUILD        the same, by a whole copy. It holds its old data until all of that has come
 *   BRAKE          any role: whoever starts it next gets a sealed standby
 *
 * One that is also `managed` is asked for no ARM, and its looks say `set_up` and `braked`.
 */
#ifndef GTM_REPLICATION_DRIVER_DRIVER_H
#define GTM_REPLICATION_DRIVER_DRIVER_H

#include "gtm/base/err.h"
#include "replication/core/member.h"
#include "replication/driver/activity.h"

#include <stdatomic.h>

/* Borrowed for a call. Indexes may mean other members in the next one. */
struct repl_call {
    const struct repl_spec *spec;
    int me;
    uint64_t system_id;   /* the group's; 0 = it is not founded */
    const char *password; /* of replication; NULL = not known yet */
    bool leads;  /* it is the primary by right: looks write the heartbeat. Else they write no row */
    bool moving; /* the primary changes, or is about to: looks put off what can wait */
    bool changing;                          /* ... and clients cannot write meanwhile */
    char operation[GTM_OPERATION_ID_BYTES]; /* the group's; "" = none */
    bool trial;                             /* looks also say what would be changed */
    unsigned patience_ms;                   /* each answer may take so much longer */
    /* Of the group's timeline, for a member that has lost its own record of it; 0 = none. */
    uint32_t history_timeline;
    struct repl_history history;
    /* How far each member is known to be; looks keep the log from there. Unknown during a copy. */
    struct repl_position positions[REPL_MEMBERS_MAX];
    struct repl_position received[REPL_MEMBERS_MAX]; /* … and what it holds, if its driver says */
    uint64_t log_needed_lsn;   /* a log voter's looks delete the WAL before it */
    uint32_t streaming;        /* standbys that say so of this member, for a store that does not */
    uint32_t keeper_peers;     /* to whom its keeper logs in ahead of need */
    uint32_t keeper_heirs;     /* of those, whom a KEEP with `stopped` may have to tell */
    int primary;               /* who writes `timeline`, or is about to; or REPL_NOBODY */
    uint32_t timeline;         /* the group's */
    uint64_t floor;            /* where that one began */
    struct repl_quorum quorum; /* that the primary is to be set to */
    /* For MySQL and MariaDB. */
    uint32_t server_ids[REPL_MEMBERS_MAX]; /* by the last reports; 0 = unknown */
    uint32_t detached; /* members that say now that they receive nothing, and what they hold */
    uint32_t eligible; /* standbys that could be voters as they are */
    uint32_t refused;  /* standbys whose trouble is REPL_NO_CONNECTION */
    bool awaited;      /* clients cannot write, and may be waiting for this standby */
    bool maintenance;  /* an operator may be working on this member's files */
    bool chosen_as_is; /* an operator has chosen the primary with its errant transactions */
    struct repl_slot_sync slot_sync;
    const struct repl_peers *peers; /* NULL = nothing is known of the others */
    const char *primary_profile;    /* flaws.profile of the primary, if that is another; or NULL */
    const atomic_bool *cancel;      /* set by another thread: end soon, as a failure */
    atomic_uint *percent;           /* of a long action, for that thread */
};

/* The PEM files that a database uses, absolute or relative to its folder; "" = none. */
struct repl_tls_files {
    bool known;
    int64_t loaded_ms; /* when the server last read its own, Unix time; 0 = unknown */
    struct repl_tls_pair {
        char cert[REPL_HOST_BYTES], ca[REPL_HOST_BYTES];
    } server, client; /* client: as which it replicates */
};

/* The primary's agent reads this trouble in the standbys' reports, so its text must stay. */
#define REPL_NO_CONNECTION "the primary has no free connection for it: raise max_connections there"

/* The folders of the logs that each commit flushes; "" = none. */
#define REPL_LOG_FOLDERS 2
struct repl_log_folders {
    char paths[REPL_LOG_FOLDERS][REPL_DSN_BYTES];
};

/* What a look finds for people. */
struct repl_findings {
    char trouble[REPL_TEXT_BYTES]; /* why it is UNKNOWN, does not start, or does not stream */
    char advice[REPL_TEXT_BYTES];  /* the next in one line */
    struct repl_flaws flaws;
    struct repl_access access;
    struct repl_tls_files tls;
    struct repl_outlook outlook; /* in a trial */
    struct repl_tail tail;       /* the last that was kept */
    struct repl_found found;     /* by the last SEARCH */
    struct repl_process server;  /* for the agent to watch while a later call does not return */
    struct repl_log_folders log_folders;
    uint64_t commit_ms; /* that a local commit took in this look; 0 = none was timed */
};

/* A drill's ledger (replication/core/ledger.h). OPEN makes room for rows and DROP removes all, on
 * this host's primary. WRITE and READ go to `member` as a client does; their call has no `me`. */
enum repl_ledger_kind {
    REPL_LEDGER_OPEN = 0,
    REPL_LEDGER_WRITE,
    REPL_LEDGER_READ,
    REPL_LEDGER_DROP
};
struct repl_ledger_task {
    enum repl_ledger_kind kind;
    const char *book; /* whose rows */
    int member;
    size_t number;      /* WRITE: of the row. READ: of rows, and of places in `present` */
    unsigned within_ms; /* for each answer of the server, also in a login */
    bool *present;      /* READ sets those that are there */
    bool unanswered;    /* WRITE sets it: the row was sent, and may or may not be there */
};

struct gtm_buf;
struct repl_driver;
struct repl_driver_ops {
    void (*look)(struct repl_driver *driver, const struct repl_call *call,
                 struct repl_database *ret, struct repl_findings *ret_findings);
    /* 0, or a code with err: what failed, and what to do. */
    int (*act)(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err);
    void (*close)(struct repl_driver *driver); /* the database runs on */
};
struct repl_driver {
    const struct repl_driver_ops *ops;
    const struct repl_session_ops *sessions; /* sessions.h; NULL: it shows none */
    /* NULL: it has none. Appends the document of postgresql/logins.h, on a further driver. The
     * request is JSON: `member`, the number of `proxies`, `roles` with commas, and whether all
     * `ordinary` ones are wanted.
     */
    int (*logins)(struct repl_driver *driver, const struct repl_call *call, const char *request,
                  struct gtm_buf *out, struct gtm_error *err);
    bool copies; /* copy_driver.h knows its databases */
    /* NULL: it has none. Called on further drivers of the member, which do nothing else. */
    int (*ledger)(struct repl_driver *driver, const struct repl_call *call,
                  struct repl_ledger_task *task, struct gtm_error *err);
};

struct gtm_node_member;
/* Copied, but for `member`. */
struct repl_driver_opts {
    const char *data;  /* the database's folder; of a managed one it may be NULL */
    const char *state; /* a folder of the driver's own, outside that one; it exists */
    const char *guard; /* the socket of a guard, which gets the server if it listens; or NULL */
    enum repl_kind kind;
    const struct gtm_node_member *member; /* for the keys of one driver; outlives it */
};
/* Touch nothing yet. NULL: out of memory. The first is any of the others, by opts->kind. */
struct repl_driver *repl_driver_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_postgresql_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_log_voter_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_redis_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_mysql_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_exec_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_patroni_open(const struct repl_driver_opts *opts);

#endif
