/* SPDX-License-Identifier: Apache-2.0
 *
 * The contract between an agent and the driver of one database on its host. The driver inspects the
 * database and carries out actions. It decides nothing: replication/core/member/member.h does, so
 * that all kinds of database share one state machine. replication/core/group.h explains the terms.
 *
 * Calls block, each within a time limit of its own, and come from one thread at a time. An action
 * may be repeated, and the agent may die at any point of it. Below is what each action (REPL_DO_*)
 * must achieve. Names in backquotes are fields of the action, the call or struct repl_database.
 *
 *   SET_UP         Lets the other members log in, and sets what replication needs. On a primary it
 *                  also creates the role and the tables. It needs no restart, and waits for no
 *                  voter. While `untouched`, members also count wherever the owner's standbys do.
 *   STAMP          On a primary: writes the epoch into its table of epochs. It waits for no voter.
 *   ARM            On a primary: makes writes wait for `quorum` from now on.
 *   CHECKPOINT     On a primary: makes a later STOP short. Writes go on meanwhile.
 *   STOP           Ends all sessions and stops the server cleanly. It is done when the last record
 *                  is written, even if that is still being sent. Whoever starts the server next
 *                  gets a sealed standby, which would acknowledge nothing if it were promoted by
 *                  hand.
 *   KILL           Does the same at once, without a last record, however the server hangs. No
 *                  process is left.
 *   START_SEALED   Starts the server as a standby without upstream. A promotion that was asked for
 *                  is forgotten.
 *   START_PRIMARY  Starts it as a writer on the timeline that it wrote last, with `quorum` if the
 *                  driver has stopped it. Neither start waits for recovery: the next inspections
 *                  report STARTING. Both refuse a backup that was restored in a writer's place.
 *                  START_PRIMARY also refuses WAL that ends before `must_hold`, and inspections
 *                  then report `lost_log`.
 *   RESTART        Stops a standby, or a PostgreSQL primary, cleanly. Unless the driver starts it
 *                  again as it was, the next inspections report STOPPED.
 *   SEAL           On a standby: stops all intake, by stream or archive, also after a restart.
 *   FOLLOW         On a standby: streams from `member`, which may still be a standby itself. If it
 *                  were promoted by hand, it would acknowledge nothing. Unless `member` lets the
 *                  agent log in, an existing stream is kept and the action fails.
 *   PROMOTE        On a standby: does ARM, begins exactly `timeline`, does STAMP, and forgets the
 *                  upstream. It fails if the server has heard of that timeline or a later one.
 *                  After a failure the server may still become a primary.
 *   REWIND         Stops the server, saves its tail (the writes that the group lacks) with its rows
 *                  (lost_files.h), undoes that, and starts the server following `member`. It leaves
 *                  a writer as it is, and fails.
 *   REBUILD        Does the same by a whole copy. Both touch nothing unless `member` answers as the
 *                  primary of `timeline` with the group's system id. The member is `torn` from
 *                  their first change until it is a consistent standby again, and only then are
 *                  they done.
 *   BRAKE          On a primary: sets standby-on-restart. Whoever starts the server next gets a
 *                  standby without upstream, and it does not restart by itself. START_PRIMARY and
 *                  PROMOTE clear that. An inspection with `leads` sets it again as soon as crash
 *                  recovery has begun.
 *   RELEASE        Clears standby-on-restart; for a writer that does not run, only with `leads`.
 *                  Without `system_id` the member has left the group, and keeps no more log for the
 *                  others.
 *   KEEP           Starts the WAL keeper (replication/core/member/keeper.h), and does not wait for
 * it. The keeper streams `timeline` from `member`, beginning at `start`, and acknowledges what it
 * has on disk. It retries a connection that fails. It ends with the agent, or when an inspection
 * finds that the server's own stream has overtaken it. With `stopped` it also passes that position
 * to the server of `member`. It keeps nothing of a `timeline` that does not begin at `fork`: that
 * of a direct target which was promoted by hand too early, or of a candidate whose catch-up went on
 *                  after the failover had stopped waiting for it.
 *   END_KEEPER     Makes the keeper acknowledge nothing more. A standby that is `still` gets the
 *                  keeper's WAL, and replays it. That WAL is dropped if the server has diverged, as
 *                  after a promotion by hand, and by REWIND and REBUILD.
 *   DELAY          Writes `delay` (replication/core/undo/undo.h), whose `stop` is the present one
 * or none. It holds at once, and after any restart. PROMOTE removes it. REPLAY         Stops a
 * standby that runs, writes `delay`, and starts it. With a `member`, the standby first loses the
 * WAL outside the history of `timeline`, and follows that member. With a `stop` it replays up to
 * there at once and stays there, and PROMOTE begins its timeline there. It fails if the data is
 * beyond `stop` already. SEARCH         Reads the WAL that the member has not replayed: its own,
 * and then the primary's. KEEP_TAIL      Saves the WAL after `stop` as a tail.
 *
 * A primary that reports `has_keeper` counts a voter's keeper as that voter, but only under a
 * quorum of one acknowledgement. Drivers without a keeper are never asked for KEEP and END_KEEPER,
 * and those that do not report `delay.able` are never asked for the last four actions.
 *
 * A KEEP whose `member` is a log voter (replication/core/member/log_voter.h) acknowledges nothing.
 * It fetches that voter's WAL from `start` towards `stopped`, and ends with what it has got. The
 * log voter's own driver has only these actions. The last two save its tail from `stopped` on.
 *
 *   SEAL           Acknowledges nothing more, also after a restart of the agent.
 *   FOLLOW         Works as KEEP, but under the member's own name, and until it has no more space.
 *   REWIND         Cuts its WAL off at `fork`, and follows.
 *   REBUILD        Deletes its WAL, and follows from `start`, or from the oldest WAL of `member`. A
 *                  `start` on the parent timeline crosses `fork`. It deletes nothing, and fails, if
 *                  that breaks what `log` asks for. Unless the member is `intact` and stays so, it
 *                  is `torn` until it has all that `member` had at that moment.
 *
 * MySQL and MariaDB keep their process through a STOP. Such a server is read-only, and inspections
 * report STOPPED until one of the two starts.
 *
 * A database that is `in_place` (replication/core/kinds.h) is neither stopped nor started, except
 * by RESTART:
 *
 *   ARM            On a primary with `min_replicas`: refuses writes while no standby is connected.
 *   STOP           Ends all sessions, and makes the server a sealed standby that is `clean`. Its
 *                  standbys get the rest of its stream.
 *   KILL           Does the same, and saves the last writes. A server that does not answer is
 *                  killed.
 *   START_PRIMARY  Takes a STOP back.
 *   REWIND         Saves the tail, and follows `member`. It is done when the server streams.
 *   REBUILD        Does the same by a whole copy. The old data stays until all of the copy has
 *                  come.
 *   BRAKE          In any role: whoever starts the server next gets a sealed standby.
 *
 * A database that is also `managed` is never asked for ARM, and always reports `set_up` and
 * `braked` (standby-on-restart is set).
 */
#ifndef GTM_REPLICATION_DRIVER_DRIVER_H
#define GTM_REPLICATION_DRIVER_DRIVER_H

#include "gtm/base/err.h"
#include "replication/core/member/member.h"
#include "replication/driver/activity.h"

#include <stdatomic.h>

/* What the agent knows of the group when it calls a driver. The driver borrows it for that call. A
 * member's index may mean another member in the next call. */
struct repl_call {
    const struct repl_spec *spec;
    int me;               /* this member's index in `spec` */
    uint64_t system_id;   /* the group's; 0 = it is not initialised */
    const char *password; /* of replication; NULL = not known yet */
    /* It is the rightful primary, so inspections write the heartbeat. Else they write no row. */
    bool leads;
    bool moving;   /* the primary changes, or is about to: put off what can wait */
    bool changing; /* ... and clients cannot write meanwhile */
    char operation[GTM_OPERATION_ID_BYTES]; /* the group's; "" = none */
    bool former_primary; /* writers that still come here are sent away (core/clients/sessions.h) */
    bool dry_run;        /* leave no change, and fill findings.outlook */
    unsigned extra_wait_ms; /* each answer may take so much longer */
    /* Of the group's timeline, for a member that has lost its own record of it; 0 = none. */
    uint32_t history_timeline;
    struct repl_history history;
    /* How far each member is known to be; inspections keep the log from there. Unknown during a
     * copy. */
    struct repl_position positions[REPL_MEMBERS_MAX];
    struct repl_position received[REPL_MEMBERS_MAX]; /* … and what it holds, if its driver says */
    uint64_t log_needed_lsn;    /* a log voter's inspections delete the WAL before it */
    uint32_t streaming;         /* standbys that report streaming from this member */
    uint32_t keeper_peers;      /* to whom its keeper logs in ahead of need */
    uint32_t keeper_targets;    /* of those, whom a KEEP with `stopped` may have to notify */
    int primary;                /* who writes `timeline`, or is about to; or REPL_NOBODY */
    uint32_t timeline;          /* the group's */
    struct repl_position floor; /* where that one began */
    struct repl_quorum quorum;  /* that the primary is to be set to */
    /* Its report in etcd has repl_defects_skip_waits, and so has any that is on its way there. */
    bool reports_unconfirmed;
    bool loss_planned;    /* repl_loss_was_planned */
    int64_t dismissed_ms; /* the set of lost rows that an operator has dismissed; 0 = none */
    /* For MySQL and MariaDB. */
    uint32_t server_ids[REPL_MEMBERS_MAX]; /* by the last reports; 0 = unknown */
    uint32_t detached;    /* members that say now that they receive nothing, and what they hold */
    uint32_t eligible;    /* standbys that could be voters as they are */
    uint32_t complete;    /* standbys by repl_is_complete */
    uint32_t refused;     /* standbys that report REPL_NO_CONNECTION */
    bool proxied;         /* a proxy of gtm's hides many clients behind one address */
    bool awaited;         /* clients cannot write, and may be waiting for this standby */
    bool maintenance;     /* an operator may be working on this member's files */
    bool errant_accepted; /* an operator has chosen the primary with its errant transactions */
    struct repl_slot_sync slot_sync;
    const struct repl_peers *peers;      /* NULL = nothing is known of the others */
    const char *primary_profile;         /* the primary's defects.profile; NULL if this is it */
    const struct repl_defects *reported; /* this member's own, from etcd; may be NULL */
    const atomic_bool *cancel;           /* set by another thread: end soon, as a failure */
    atomic_uint *percent;                /* of a long action, for that thread */
};
static inline bool repl_is_cancelled(const struct repl_call *call)
{
    return call->cancel && atomic_load(call->cancel);
}

/* The PEM files that a database uses, absolute or relative to its folder; "" = none. */
struct repl_tls_files {
    bool known;
    int64_t loaded_ms; /* when the server last read its own, Unix time; 0 = unknown */
    struct repl_tls_pair {
        char cert[REPL_HOST_BYTES], ca[REPL_HOST_BYTES];
    } server, client; /* client: as which it replicates */
};

/* The primary's agent reads this error in the standbys' reports, so its text must stay. */
#define REPL_NO_CONNECTION "the primary has no free connection for it: raise max_connections there"

/* The folders of the logs that each commit flushes; "" = none. */
#define REPL_LOG_FOLDERS 2
struct repl_log_folders {
    char paths[REPL_LOG_FOLDERS][REPL_DSN_BYTES];
};

/* What an inspection finds besides struct repl_database, mostly for people. */
struct repl_findings {
    char error[REPL_TEXT_BYTES];  /* why it is UNKNOWN, does not start, or does not stream */
    char advice[REPL_TEXT_BYTES]; /* `defects` in one line */
    struct repl_defects defects;
    struct repl_access access;
    struct repl_tls_files tls;
    struct repl_outlook outlook;     /* filled in a dry run */
    struct repl_tail tail;           /* the last that was kept */
    struct repl_lost_rows lost_rows; /* the agent fills it in (lost_files.h) */
    struct repl_search_result found; /* by the last SEARCH */
    struct repl_process server;      /* for the agent to watch while a later call does not return */
    struct repl_log_folders log_folders;
    uint64_t commit_ms; /* that a local commit took in this inspection; 0 = none was timed */
};

/* The tasks of a drill's ledger (replication/core/drills/ledger.h). OPEN prepares for rows and DROP
 * removes all, on this host's primary. WRITE and READ go to `member` as a client does; their call
 * has no `me`. */
enum repl_ledger_kind {
    REPL_LEDGER_OPEN = 0,
    REPL_LEDGER_WRITE,
    REPL_LEDGER_READ,
    REPL_LEDGER_DROP
};
struct repl_ledger_task {
    enum repl_ledger_kind kind;
    const char *ledger_id; /* tells this writer's rows from those of others */
    int member;
    size_t number;       /* WRITE: of the row. READ: of rows, and of places in `present` */
    unsigned timeout_ms; /* for each answer of the server, also in a login */
    bool *present;       /* READ sets those that are there */
    bool unanswered;     /* WRITE sets it: the row was sent, and may or may not be there */
};

struct gtm_buf;
struct repl_driver;
struct repl_driver_ops {
    /* Fills *ret with the database's state. It cannot fail: the role is then UNKNOWN, with
     * ret_findings->error. The caller zeroes both first, and sets ret->upstream to REPL_NOBODY. */
    void (*inspect)(struct repl_driver *driver, const struct repl_call *call,
                    struct repl_database *ret, struct repl_findings *ret_findings);
    /* Carries out the action, which the core has chosen from the last inspection. Returns 0, or a
     * code with err: what failed, and what to do. */
    int (*act)(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err);
    void (*close)(struct repl_driver *driver); /* frees the driver; the database runs on */
};
/* An open driver, with its optional parts. An agent opens extra drivers of the same member for
 * `logins` and `ledger`, and calls nothing else on those. */
struct repl_driver {
    const struct repl_driver_ops *ops;
    const struct repl_session_ops *sessions; /* sessions.h; NULL = it lists none */
    /* May be NULL. Appends the document of postgresql/logins.h to `out`. The request is JSON:
     * `member`, the number of `proxies`, `roles` with commas, and whether all `ordinary` ones are
     * wanted. Without one, it cheaply appends a text that changes with the roles. Errors are as for
     * `act`. */
    int (*logins)(struct repl_driver *driver, const struct repl_call *call, const char *request,
                  struct gtm_buf *out, struct gtm_error *err);
    bool has_copy_ops; /* copy_driver.h knows its databases */
    /* May be NULL. Runs one task of a drill's ledger. Errors are as for `act`. */
    int (*ledger)(struct repl_driver *driver, const struct repl_call *call,
                  struct repl_ledger_task *task, struct gtm_error *err);
    /* May be NULL. Lets the server replicate although no inspection follows. Never waits. */
    void (*leave_alone)(struct repl_driver *driver);
};

/* A driver's saved state on disk: mind.json in its state folder. Zero it first. */
struct repl_state_file {
    char *text;  /* as it is on disk, or NULL; the owner frees it */
    bool loaded; /* it was read, or there is none */
};
/* Reads the file into *state, unless it is loaded. A missing file is no error. GTM_EPARSE and
 * GTM_ELIMIT mean that it is damaged; after the first, *state may be partly overwritten. */
int repl_state_load(struct repl_state_file *file, const char *path,
                    const struct gtm_codec_field *fields, void *state, struct gtm_error *err);
/* Writes *state if it differs from file->text. Without `flush`, a power cut may damage the file. */
int repl_state_save(struct repl_state_file *file, const char *path,
                    const struct gtm_codec_field *fields, const void *state, bool flush,
                    struct gtm_error *err);

struct gtm_node_member;
/* The driver copies these, except `member`. */
struct repl_driver_opts {
    const char *data;  /* the database's folder; of a managed one it may be NULL */
    const char *state; /* a folder of the driver's own, outside that one; it exists */
    const char *guard; /* the socket of a guard, which gets the server if it listens; or NULL */
    enum repl_kind kind;
    const struct gtm_node_member *member; /* its entry in the node file; must outlive the driver */
};
/* Each returns a new driver for ops->close, or NULL without memory. None touches the database or
 * the disk. repl_driver_open chooses among the others by opts->kind. */
struct repl_driver *repl_driver_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_postgresql_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_log_voter_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_redis_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_mysql_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_exec_open(const struct repl_driver_opts *opts);
struct repl_driver *repl_patroni_open(const struct repl_driver_opts *opts);

#endif
