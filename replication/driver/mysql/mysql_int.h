/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver for MySQL and MariaDB (replication/driver/driver.h), shared by its files. These
 * servers have no timelines, no named voters and no standby mode, so the driver supplies them:
 *
 *   M1  A position is the number of transactions in the server's set of GTIDs. Its timeline is the
 *       newest row of gtm.generation, which each primary writes as its first transaction. Counts
 *       compare only between prefixes of one history, so a standby with transactions of its own
 *       is `errant`. See tables.c and errant.c.
 *   M2  A standby acknowledges only through an account of its own, and the primary locks the
 *       accounts of all but its voters. The other standbys use MS_ACCOUNT, and never acknowledge.
 *   M3  A commit that waits for a standby is reported as done when semi-synchronous replication is
 *       switched off, and when MySQL shuts down. So such a server is ended only by SIGKILL.
 *       errant.c releases only commits that change no data and have lost their clients.
 *   M4  A voter acknowledges what is in its relay log, and both servers drop that log readily. So
 *       a stream changes only after all of it is applied. If some is gone, the standby `forgot`.
 *   M5  gtm's option file makes every start read-only, without replication, and with commits that
 *       wait. Only the agent opens a server, or starts its replication.
 *   M6  A voter that has attached to another standby ahead of a move
 * (replication/core/member/early_attach.c) acknowledges nothing to the old primary. So it counts as
 * sealed, and keeps that stream. Its position may still rise to that standby's, which a seal only
 * needs as a lower bound.
 *
 * Functions that return bool, or NULL, have put the cause of a failure into ms->err. They end by
 * ms->deadline_ms, and soon after call->cancel. One thread at a time, but for transfer.c's own. All
 * run within a call of the driver. Most need ms_read_status first, and settings need ms_read_check.
 * A process's "start" is its repl_process.start_ticks.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_MYSQL_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_MYSQL_INT_H

#include "gtm/base/assert.h"
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/driver.h"
#include "replication/driver/files.h"
#include "replication/driver/lags.h"
#include "replication/driver/mysql/formats.h"
#include "replication/driver/mysql/saved_int.h"
#include "replication/driver/mysql/status_int.h"
#include "replication/driver/mysql/tls_int.h"
#include "replication/driver/mysql/unlogged_int.h"

#include <inttypes.h>
#include <mariadb/mysql.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MS_ACCOUNT    "gtm_replication"
#define MS_COPY_LOCK  "gtm_copy" /* held on a MariaDB primary by the member that wants a copy */
#define MS_ACK_SCHEMA "information_schema" /* marks a repeated acknowledgement */
#define MS_ASIDE      ".gtm-aside" /* in the data folder: the host's own files during a copy */
#define MS_KEPT \
    ".gtm-kept-" /* there too, with a time: old data with changes that nobody else has */
#define MS_FOREVER    "4294967295"
#define MS_READ_MS    2000u
#define MS_ACT_MS     15000u
#define MS_DIAL_MS    5000u
#define MS_CHECK_MS   1000u /* between two readings of what rarely changes */
#define MS_WORDS_MAX  256u  /* of a command line, and of an environment */
#define MS_FILE_BYTES (16u << 20)

#define MS_TOO_MANY_CONNECTIONS 1040u

#define MS_COPY_RETRY_MS UINT64_C(10000) /* after a copy that has failed; doubles each time */
#define MS_BLOCKED_MS    3000u /* that clients wait for a standby before its sessions are ended */
#define MS_ERRANT_MARK   "!"   /* in gtm.generation, after a member that was promoted errant */

/* Before a statement: MariaDB fails it rather than wait for a lock. */
#define MS_NO_WAIT "/*M! SET STATEMENT lock_wait_timeout = 0 FOR */ "

/* A condition on information_schema.PROCESSLIST. */
#define MS_CLIENTS                                                                                \
    "COMMAND NOT LIKE 'Binlog Dump%' AND COMMAND <> 'Daemon' AND USER NOT IN ('system user', "    \
    "'event_scheduler', 'unauthenticated user') AND USER NOT LIKE 'gtm\\_voter\\_%' AND USER <> " \
    "'" MS_ACCOUNT "'"

/* A short text that is passed by value. */
struct ms_text {
    char s[1024];
};

/* One connection to a server. */
struct ms_link {
    MYSQL *sql;   /* NULL: there is none */
    bool pending; /* a statement was sent, and its answer is not read */
    uint64_t sent_ms;
    unsigned error; /* the server's number of the last failure */
};

/* The search for a standby's errant transactions in its binary log. It spans inspections. */
struct ms_errant {
    char file[REPL_HOST_BYTES]; /* with offset: where it goes on */
    uint64_t offset, marked_ms;
    bool repeats;              /* the event there has been read */
    unsigned files;            /* how far back it has begun; 0 = at the mark */
    bool within, changes_data; /* it is within an errant transaction; one of them changes data */
    bool handover; /* the mark is from its STOP as the primary; MariaDB's set is in errant_gtids */
    bool offered;  /* in this move, another standby may have fetched them */
    uint64_t found;
    struct ms_origin previous;           /* MariaDB: the last GTID that it has read */
    uint64_t searched, searched_ms, lsn; /* it has ended: for so many, then, and at that position */
};

/* A primary's list of its events. */
struct ms_events {
    struct ms_link link;    /* while pending, it writes the list */
    bool creates, any;      /* it creates the table first; there are events */
    uint64_t sent, written; /* checksums of the list */
};

struct ms_transfer;
/* One open driver. */
struct ms {
    struct repl_driver driver;
    const struct gtm_node_member *config;
    bool mariadb;
    char *data, *state, *guard; /* the two folders, and the watchdog's socket */
    const struct repl_call *call;
    uint64_t deadline_ms, inspected_ms; /* the second: when the last inspection began */
    struct gtm_error err;

    struct ms_saved_state saved;
    struct repl_state_file file;

    struct repl_process server;
    pid_t child;
    bool answered, knows_index; /* that process has; it has named the index of its binary logs */
    bool launched;              /* the last process was the agent's, and has not answered */
    struct repl_hang hang;
    struct gtm_buf command; /* words, each with its NUL */
    struct gtm_buf options; /* ms_options_add's lines; empty = not read */
    uint64_t options_ms;
    bool file_tried; /* in this dry run the server was seen to read the option file */

    struct ms_link session;      /* writes nothing to the binary log */
    struct ms_link beat;         /* for commits, which may wait without end */
    struct ms_link scan;         /* for queries that take long */
    struct ms_link stopper;      /* while pending, it ends a promoted MariaDB's stream */
    struct ms_link spare;        /* a primary's, for the time when nobody can log in */
    bool bootstrap;              /* the server is an empty one, which only runs CLONE */
    bool has_plugins, old_names; /* of semi-synchronous replication: master and slave */
    unsigned version;            /* 101119 */
    struct ms_status status;
    struct ms_check check;
    struct ms_offer offer;
    struct repl_defects scanned; /* the defects that the last scan of all tables has found */
    uint64_t scanned_ms, scan_took_ms, unlisted_ms;
    uint64_t moving_ms;              /* since when a move puts the next scan off */
    uint64_t scanned_changes;        /* schema_changes before the last scan that has finished */
    uint64_t scan_changes;           /* … and before the last that has begun */
    struct repl_defects defects;     /* of the last inspection that was answered */
    uint64_t login_ms, login_inputs; /* when logins were last tried, and a hash of their rules */
    char login_refusal[REPL_DETAIL_BYTES];
    uint64_t altered_ms;              /* since when gtm's accounts differ from what it has made */
    uint64_t data_bytes, measure_ms;  /* the size of its data, and when that is measured again */
    uint64_t redo_bytes, empty_bytes; /* of its redo log; of the server in which CLONE runs */

    struct ms_watch watch;
    bool revoke_failed;  /* at the last try */
    uint64_t confirm_ms; /* before this, ms_confirm_privileges does not ask again */

    /* A rebuild */
    bool copying;
    unsigned copies_failed, futile_copies; /* the second: finished since it last caught up */
    int64_t copy_began_ms;                 /* Unix time */
    uint64_t copy_retry_ms;
    char copy_failure[REPL_TEXT_BYTES];

    /* A standby */
    uint64_t progress, progress_ms, failed_ms;
    uint64_t applied, applied_ms;    /* its position, and since when its applier is held up there */
    uint64_t applier_failed_at;      /* the position that it cannot reach; 0 = none */
    uint64_t needed_reach, asked_ms; /* the reach at which it no longer `forgot`; 0 = not known */
    uint64_t reach;                  /* of what it was last seen to hold */
    struct repl_position held; /* the same, as it is reported: by this agent, or the last one */
    bool has_inspected, has_compared; /* this agent has; with `held` */
    uint64_t standby_lsn;             /* as last seen; 0 = never */
    struct gtm_buf relayed; /* MariaDB: the position at the end of its relay log, by relay.c */
    bool relay_read;
    uint64_t idle_at, idle_ms, repeat_ms; /* where its stream is idle; since when; the limit */
    bool restored;                        /* from rebuild.command, and it has not streamed since */
    char digest[REPL_CLIENTS_BYTES]; /* MySQL: the primary's last one of the standby's timeline */
    struct ms_errant errant;
    struct gtm_buf errant_gtids;     /* MySQL: those that it has found */
    uint64_t blocked_ms, backlog_ms; /* since when clients wait for its applier */
    uint64_t unblock_ms; /* when the present action ends the sessions that block it; 0 = never */
    bool drops_relay_log, applier_hangs;
    bool ack_refused;       /* the primary had no connection for a repeated acknowledgement */
    uint64_t locked_out_ms; /* since when its agent's own max_connections keeps that agent out */

    /* A primary */
    struct repl_position written; /* as this agent last saw it */
    struct gtm_buf written_gtids; /* MariaDB: the same in GTIDs, if they have several domains */
    uint64_t deadlock_ms, deadlock_log; /* since when it has one, and at which ms_log_progress */
    uint64_t raised_at;  /* the ms_log_progress at which it got more connections; or 0 */
    bool was_full;       /* it has lacked a connection that could end a wait */
    bool awaits_streams; /* after a deadlock, its standbys attach before clients can write */
    uint64_t unheard_ms; /* since when it waits for its standbys, after a restart */
    uint64_t damaged_ms; /* since when gtm's tables are */
    uint64_t missed_ms;  /* since when a standby has lacked its stream's generation */
    bool lacks_heartbeat;
    uint64_t beat_lsn; /* the position after the last heartbeat, if no client has written */
    uint64_t armed_ms, confirmed_ms; /* since when its quorum stands; the last beat that was held */
    uint64_t unconfirmed;            /* commits, as the server had counted them at armed_ms */
    uint64_t unconfirmed_seen;       /* … and at the last inspection */
    uint64_t log_bytes;
    struct repl_lags applied_lags, received_lags;
    uint64_t reported[REPL_MEMBERS_MAX]; /* changes with a member's positions */
    uint64_t reported_ms[REPL_MEMBERS_MAX];
    uint64_t beats; /* that this agent has committed */
    struct ms_events events;
    struct ms_transfer *transfer;
};

/* --- mysql.c --- */
struct ms_text ms_text(const char *fmt, ...) GTM_PRINTF(1, 2); /* formats, and cuts at 1023 bytes */
void ms_fmt(char *out, size_t bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
#define MS_FMT(array, ...) ms_fmt((array), sizeof(array), __VA_ARGS__)
/* Fills ms->err, and returns false. */
bool ms_fail(struct ms *ms, int code, const char *fmt, ...) GTM_PRINTF(3, 4);
void ms_set_timeout(struct ms *ms, uint64_t ms_from_now); /* moves ms->deadline_ms */
/* Sleeps a moment. False: the time is up, or the call is cancelled, while it waited for `what`. */
bool ms_wait(struct ms *ms, int for_ms, const char *what);
/* Writes ms->saved to disk, if it has changed. It must have been loaded, which the driver's entry
 * points see to. */
bool ms_save(struct ms *ms);
/* Has the condition held at every call for so long? *since_ms is its clock, and 0 at first. */
bool ms_has_lasted(uint64_t *since_ms, bool holds, uint64_t for_ms);
static inline bool ms_same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}
static inline bool ms_begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}
static inline const char *ms_name(const struct ms *ms)
{
    return repl_member_name(ms->call->spec, ms->call->me);
}

/* --- session.c --- */
/* Connects the link to this host's server as the agent, unless it is connected. */
bool ms_connect(struct ms *ms, struct ms_link *link);
/* Closes the link if it is open, and connects it to a member, with one of gtm's accounts and the
 * TLS of replication. `host` is the address to dial, and must not be NULL. `member`, an index into
 * the spec, gives only the port and the name for errors. `schema` may be NULL. */
bool ms_dial_as(struct ms *ms, struct ms_link *link, const char *account, const char *host,
                const char *schema, int member, unsigned timeout_ms);
/* The same as MS_ACCOUNT, at the member's host. */
bool ms_dial(struct ms *ms, struct ms_link *link, int member, unsigned timeout_ms);
void ms_disconnect(struct ms_link *link);
void ms_disconnect_all(struct ms *ms);
bool ms_send(struct ms *ms, struct ms_link *link, const char *statement); /* does not wait */
/* Whether the answer has begun to arrive. */
bool ms_is_answered(const struct ms_link *link, int wait_ms);
/* Waits for the answer. The caller frees *ret, which is NULL without rows. ret may be NULL. */
bool ms_receive(struct ms *ms, struct ms_link *link, MYSQL_RES **ret);
/* Sends a statement and receives its answer. The two macros do that on ms->session. */
bool ms_run(struct ms *ms, struct ms_link *link, MYSQL_RES **ret, const char *fmt, ...)
    GTM_PRINTF(4, 5);
#define MS_DO(ms, ...)       ms_run((ms), &(ms)->session, NULL, __VA_ARGS__)
#define MS_GET(ms, ret, ...) ms_run((ms), &(ms)->session, (ret), __VA_ARGS__)
/* Has its last statement failed for want of a database, a table or a column? */
bool ms_lacks_table(const struct ms_link *link);
/* These borrow from the result, and give "" for what is missing or NULL. Names are MariaDB's. */
const char *ms_cell(MYSQL_RES *result, size_t row, unsigned column);
const char *ms_column(MYSQL_RES *result, const char *name); /* of the first row */
const char *ms_value(MYSQL_RES *result, const char *name);  /* in rows of a name and a value */
static inline uint64_t ms_number(const char *text)
{
    return strtoull(text, NULL, 10);
}
/* Returns the text as a string literal of SQL. */
struct ms_text ms_quote(const char *text);
/* Translates MariaDB's name of a variable into this server's. */
struct ms_text ms_variable(const struct ms *ms, const char *name);
/* Returns the password of gtm's accounts, or "" while the group's is not known. */
struct ms_text ms_password(const struct ms *ms);
/* These give the agent's own login: its user, its password and the server's socket. */
struct ms_text ms_user(const struct ms *ms);
bool ms_own_password(struct ms *ms, struct ms_text *ret);
struct ms_text ms_socket(struct ms *ms);

/* --- process.c --- */
/* Sets ms->server, and forgets all that was known of an earlier process. */
bool ms_find_server(struct ms *ms);
/* Lists the server's program and options in argv, which borrows from ms. Returns how many, or 0. */
size_t ms_command(struct ms *ms, const char *argv[MS_WORDS_MAX]);
/* Copies the options that name option files, which must come first. Returns how many. */
size_t ms_defaults_args(struct ms *ms, const char **argv);
bool ms_find_program(struct ms *ms, const char *name, struct ms_text *ret); /* finds its path */
/* Starts the server without waiting. `more` has further options, ends with NULL, and may be NULL.
 * After --no-defaults it replaces the owner's options. `guarded`: only under the watchdog. */
bool ms_launch(struct ms *ms, const char *const *more, bool guarded);
/* Waits until the server takes a login, as long as its process runs. */
bool ms_await_server(struct ms *ms);
bool ms_kill(struct ms *ms); /* sends SIGKILL only to this folder's server, and waits for its end */
bool ms_shut_down(struct ms *ms); /* carries out RESTART: stops a standby cleanly */
/* Reads the end of the server's error log, and returns that log's path. */
#define MS_LOG_END_BYTES 16384
struct ms_text ms_read_log_end(struct ms *ms, char end[MS_LOG_END_BYTES]);
/* Returns the last error in that log, as a message. */
struct ms_text ms_last_error(struct ms *ms);
/* A helper program that runs, such as mariadb-backup. */
struct ms_tool {
    struct gtm_spawned spawned;
    const char *name;
    char errors[REPL_TEXT_BYTES]; /* the end of its standard error */
};
/* Starts a program. `env` has variables beside PATH, or is NULL. These three are for any thread. */
bool ms_tool_start(struct ms_tool *tool, const char *const *argv, const char *const *env,
                   bool input, struct gtm_error *err);
void ms_tool_read_errors(struct ms_tool *tool); /* does not wait */
/* Kills the tool if it still runs, and closes its pipes. Returns whether it has succeeded. */
bool ms_tool_end(struct ms_tool *tool, struct gtm_error *err);
/* Waits for the tool's end; ms_tool_run starts it first. `out` gets its output, and may be NULL. */
bool ms_tool_await(struct ms *ms, struct ms_tool *tool, struct gtm_buf *out);
bool ms_tool_run(struct ms *ms, const char *const *argv, const char *const *env,
                 struct gtm_buf *out);

/* --- options.c --- */
/* Reads the options that the server's next start would be given. */
bool ms_read_options(struct ms *ms);
struct ms_text ms_option(struct ms *ms, const char *name); /* one of those; "" = not given */
/* Whether a start without arguments, as by the package's unit, would serve this member's data. It
 * runs the server's program, and returns false without an error if that fails. */
bool ms_is_default_folder(struct ms *ms);
/* Do the owner's own options start MariaDB's event scheduler? */
bool ms_owner_runs_events(struct ms *ms);
enum ms_file {
    MS_FILE_STANDBY = 0, /* standby-on-restart (M5) */
    MS_FILE_OPEN,        /* a primary in maintenance */
    MS_FILE_COPYING,     /* no start succeeds but the agent's */
    MS_FILE_LEFT,        /* a standby that has left the group */
    MS_FILE_EMPTY
};
const char *ms_option_file(const struct ms *ms); /* the path of gtm's option file */
/* Writes that kind of file, unless it is so already. It refuses one with the owner's settings. */
bool ms_write_option_file(struct ms *ms, enum ms_file kind);
bool ms_has_standby_file(struct ms *ms); /* whether that file is MS_FILE_STANDBY now */
/* Names a setting of MS_FILE_STANDBY that a start would not get; "" = none. */
struct ms_text ms_overridden(struct ms *ms);
/* Whether the file can be written, and the server reads it. It is left as it was. */
bool ms_try_option_file(struct ms *ms);

/* --- status.c, inspect.c --- */
bool ms_find_plugins(struct ms *ms); /* sets has_plugins and old_names */
/* Finds the server, logs in, and fills ms->status. */
bool ms_read_status(struct ms *ms);
/* Fills ms->check, if that is due. */
bool ms_read_check(struct ms *ms);
static inline bool ms_check_is_new(const struct ms *ms) /* it was read in this inspection */
{
    return ms->check.at_ms >= ms->inspected_ms;
}
static inline const char *ms_setting(const struct ms *ms, const char *name)
{
    return ms_value(ms->check.variables, name);
}
static inline uint64_t ms_counter(const struct ms *ms, const char *name)
{
    return ms_number(ms_value(ms->check.counters, name));
}
static inline bool ms_is_writable(const struct ms *ms)
{
    return !(ms->mariadb ? ms->status.read_only : ms->status.super_read_only);
}
/* Is the running process the one that the agent has opened as the group's primary? */
static inline bool ms_runs_as_primary(const struct ms *ms)
{
    return ms->call->leads && !ms->call->dry_run && ms->saved.writer && ms->server.start_ticks &&
           ms->saved.began == ms->server.start_ticks;
}

/* Returns the server's position once it has applied the known part of its relay log. */
struct repl_position ms_received_position(const struct ms *ms);
uint64_t ms_system_id(const struct ms *ms); /* identifies the database that it holds */
/* Does one whole inspection, also of a server that does not run or answer. */
void ms_inspect(struct ms *ms, struct repl_database *db, struct repl_findings *findings);

/* --- tables.c --- */
/* Fills ms->status from `stamped` to `position`. The server had `count` GTIDs just before. */
bool ms_read_generation(struct ms *ms, uint64_t count);
/* Is it time for a primary to make or repair gtm's tables? */
bool ms_needs_tables(struct ms *ms);
bool ms_make_tables(struct ms *ms); /* only on a primary */

/* --- errant.c --- */
/* In each inspection of a standby: has it errant transactions, none of which changes data? */
bool ms_has_harmless_gtids(struct ms *ms);
/* Might another standby need its binary log, for want of a primary? */
bool ms_must_keep_log(struct ms *ms);
bool ms_reset_is_due(struct ms *ms); /* whether to drop such transactions now */
/* Drops them by a reset of a standby's binary log, while nothing can commit. */
bool ms_drop_harmless_gtids(struct ms *ms);
/* What a replaced primary logs after STOP is errant. These mark, count and drop that. */
void ms_mark_handover(struct ms *ms);
uint64_t ms_count_after_handover(const struct ms *ms);
void ms_drop_gtids_after_handover(struct ms *ms);
/* Restores the GTIDs after a reset. While saved.resetting, it must succeed before they are read. */
bool ms_finish_reset(struct ms *ms);

/* --- backlog.c --- */
/* Whether all tables are InnoDB. False also if the last scan is missing or out of date. */
bool ms_has_only_innodb(const struct ms *ms);
void ms_read_backlog(struct ms *ms, struct ms_check *check); /* fills check->backlog */
/* In each inspection of a standby. True: the next SEAL should try ms_drop_relay_log. */
bool ms_watch_backlog(struct ms *ms, const struct repl_database *db);
/* Drops a relay log that the primary can send again. Does nothing if that is not due, or unsafe. */
bool ms_drop_relay_log(struct ms *ms);
/* Kills the applier. status.stream.applies then says whether it has outlasted the wait. */
bool ms_kill_applier(struct ms *ms, uint64_t wait_ms);
/* Ends the clients' sessions on a standby, if a lock holds up its applier or the agent. */
void ms_end_blockers(struct ms *ms);

/* --- deadlock.c, domains.c --- */
/* Returns a higher max_connections: odd, to differ from that of an owner who doubles it. */
static inline uint64_t ms_raised_limit(uint64_t limit)
{
    return 2 * limit + 1;
}
/* In each inspection: acts if waiting commits keep the standbys out. It may kill a primary. */
void ms_end_deadlock(struct ms *ms, bool answers, struct repl_findings *findings);
/* In each inspection, after ms_read_status: puts a deleted GTID domain back, and reads again. */
bool ms_keep_domains(struct ms *ms);

/* --- read_only.c --- */
/* For MySQL, before super_read_only is lifted: ends privileged sessions, and keeps new ones out. */
bool ms_stop_privileged_writes(struct ms *ms);
/* In each inspection, in case that has locked the agent out. It may kill a standby. */
void ms_regain_session(struct ms *ms);
/* Undoes the first, also for an earlier agent. */
bool ms_restore_session_default(struct ms *ms);

/* --- privileges.c; for MySQL these do nothing --- */
/* Unless it is the primary: lets no account but the agent's pass read_only, and in maintenance the
 * local ones. It ends the sessions of those that it changes, and waits for no lock. */
bool ms_revoke_privileges(struct ms *ms);
/* On a standby: asks the primary whether accounts that have changed since still have them. */
void ms_confirm_privileges(struct ms *ms);
bool ms_restore_privileges(struct ms *ms);
/* Names the accounts that pass read_only: those from which that can be revoked, or else the agent's
 * own if it works from the network. */
struct ms_text ms_name_privileged(struct ms *ms, bool revocable);

/* --- events.c --- */
/* In each inspection of a primary that takes writes: starts its events, and keeps their list. */
void ms_inspect_events(struct ms *ms, struct repl_database *db);
bool ms_disable_events(struct ms *ms); /* on a standby that leaves the group */

/* --- set_up.c, defects.c --- */
bool ms_is_set_up(struct ms *ms, bool primary); /* whether SET_UP has nothing to do */
bool ms_set_up(struct ms *ms, bool primary);    /* carries out SET_UP */
/* Lift and restore MySQL's super_read_only, which also stops the agent's own changes. */
bool ms_lift_lock(struct ms *ms);
bool ms_restore_lock(struct ms *ms);
bool ms_resume_events(struct ms *ms); /* switches the scheduler on, if gtm has switched it off */
/* One client's unfinished logins would block all behind its proxy. And a MariaDB that demands TLS
 * counts each of gtm's network probes as one. */
bool ms_risks_host_blocks(const struct ms *ms);
/* These complete an inspection that has filled *db. The first is only for a dry run. */
void ms_list_changes(struct ms *ms, const struct repl_database *db, struct repl_outlook *outlook);
void ms_find_access(struct ms *ms, const struct repl_database *db, struct repl_findings *findings);
void ms_find_defects(struct ms *ms, const struct repl_database *db, struct repl_findings *findings);
/* Adds what the plan of a failover must know also if the server no longer `answers`. */
void ms_add_lasting_defects(const struct ms *ms, bool answers, struct repl_defects *defects);
/* Has MySQL logged that its last shutdown let waiting commits go? */
bool ms_shutdown_released_commits(struct ms *ms);
/* Names the first tables of that server which CLONE leaves empty; "" = there are none. */
bool ms_find_uncloned(struct ms *ms, struct ms_link *link, struct ms_text *ret);
bool ms_accepts(const struct ms *ms, enum repl_defect kind); /* by `accept` of the node file */
/* Returns why gtm cannot run this server, or "". The second finds what else stops an adoption. */
struct ms_text ms_why_unsupported(struct ms *ms);
void ms_find_obstacle(struct ms *ms, const struct repl_database *db,
                      struct repl_findings *findings);

/* --- quorum.c --- */
bool ms_arm(struct ms *ms, struct repl_quorum quorum); /* carries out ARM (M2) */
/* Lets commits go on without a standby, as an applier needs. It kills a server where one waits. */
bool ms_disarm(struct ms *ms);
/* Locks gtm's accounts, so that no member can stream from it until they are set up again. */
bool ms_lock_all_out(struct ms *ms);
/* Returns whom commits wait for, if they wait at all, as of the last check. */
struct repl_quorum ms_server_quorum(const struct ms *ms);
/* Returns a number that changes whenever the binary log grows; 0 = unknown. */
uint64_t ms_log_progress(struct ms *ms);
void ms_receive_beat(struct ms *ms); /* takes the heartbeat's answer; before ms_read_check */
/* Completes the inspection of a primary with its quorum and lags, and sends the heartbeat. */
void ms_inspect_primary(struct ms *ms, struct repl_database *db, struct repl_findings *findings);

/* --- roles.c --- */
/* Those named after an action of driver.h carry it out, and read the server themselves. */
bool ms_stamp(struct ms *ms, const struct repl_action *action);
bool ms_stop(struct ms *ms);
bool ms_depose(struct ms *ms); /* KILL */
/* Stops MariaDB's events until its promotion: those of an administrator ignore read_only. */
bool ms_pause_events(struct ms *ms);
/* Cuts off unfinished commits only under the primary of a later timeline, and saves them first. */
bool ms_start_sealed(struct ms *ms, const struct repl_action *action);
/* Returns a member that has held more of the timeline than this primary has, or REPL_NOBODY. */
int ms_member_ahead(const struct ms *ms);
/* Must a primary that has restarted still hear what its standbys hold? If so, ms->err says it. */
bool ms_awaits_standbys(struct ms *ms);
/* Opens a restarted primary only once its standbys have been heard, and none holds more. */
bool ms_start_primary(struct ms *ms, const struct repl_action *action);
/* Needs an applied relay log, all data up to call->floor.lsn, and no unaccepted errant writes. */
bool ms_promote(struct ms *ms, const struct repl_action *action);
bool ms_release(struct ms *ms);
/* Ends the sessions that this condition on information_schema.PROCESSLIST selects. */
bool ms_end_sessions(struct ms *ms, struct ms_link *link, const char *condition, size_t *ret_count);

/* --- stream.c, relay.c --- */
/* Does its stream have the account, and acknowledge, as the group's quorum needs it? */
bool ms_stream_fits(struct ms *ms);
/* Does its applier run, towards an end that is known, and without waiting for a standby? */
bool ms_is_draining(const struct ms *ms);
bool ms_seal(struct ms *ms); /* carries out SEAL: stops the receiver, and lets the applier go on */
/* Seals, and waits until the relay log is applied. */
bool ms_drain(struct ms *ms);
bool ms_follow(struct ms *ms, const struct repl_action *action); /* carries out FOLLOW */
/* Stops both threads, after ms_drain. */
bool ms_stop_replica(struct ms *ms);
/* Seals the stream if its applier waits for the rest of a transaction that may never arrive.
 * Setting read_only would wait for that applier, and so would stopping it. */
bool ms_drop_partial_transaction(struct ms *ms);
/* Makes a standby read-only. It may leave the stream sealed. */
bool ms_make_read_only(struct ms *ms);
/* In each inspection of a standby: repeats an acknowledgement that its primary may wait for. */
void ms_acknowledge_again(struct ms *ms, const struct repl_database *db);
bool ms_restore_server_id(struct ms *ms); /* ends the temporary id of a former primary */
/* MariaDB, with both threads stopped: starts the applier without dropping the relay log. */
bool ms_recover_relay_log(struct ms *ms);

/* --- folder.c --- */
struct dirent;
/* Whether an entry of the data folder belongs to the host, and not to the database. */
bool ms_is_hosts_file(struct ms *ms, const struct dirent *entry);
bool ms_remove(struct ms *ms, const char *path); /* with all below it; a missing path is fine */
/* Updates ms->data_bytes and the progress of a copy, if that is due. */
void ms_measure_data(struct ms *ms);
bool ms_has_space_for_copy(const struct ms *ms); /* beside the old data; after ms_measure_data */
/* Fails if an earlier rebuild has left old data that the agent has no record of. */
bool ms_has_no_stale_data(struct ms *ms);
/* No server may run during the next three. The first keeps the old data if saved.has_old_data. */
bool ms_empty_folder(struct ms *ms);
bool ms_restore_hosts_files(struct ms *ms); /* moves them back from MS_ASIDE */
bool ms_restore_old_data(struct ms *ms);    /* only while saved.torn */
bool ms_remove_old_data(struct ms *ms);     /* only when that is over; see keeps_old_data */

/* --- rebuild.c, transfer.c, tail.c --- */
bool ms_rebuild(struct ms *ms, const struct repl_action *action); /* carries out REBUILD */
/* Returns why no copy could take this data's place, or "" if one could. */
struct ms_text ms_why_no_rebuild(struct ms *ms);
/* Removes the old data after a copy, or brings it back after one that failed or was cut off. */
bool ms_settle_old_data(struct ms *ms);
/* Returns the path of the index of "log_bin" or "relay_log", or "" if it is not known. */
struct ms_text ms_log_index(struct ms *ms, const char *option);
/* Calls `visit` with each file that the index of "log_bin" or "relay_log" lists, the newest first
 * or last, until it returns false. */
void ms_each_log(struct ms *ms, const char *option, bool newest_first,
                 bool (*visit)(struct ms *ms, const char *path, void *arg), void *arg);
/* Links the newest binary logs into the state folder, in place of earlier ones, if it can. */
void ms_link_logs(struct ms *ms);
/* Keeps the newest binary logs. `shared`: they stay in use, so they are copied and not linked. */
bool ms_keep_tail(struct ms *ms, int64_t epoch, uint64_t transactions, bool shared);
/* Adds what the server has logged between ms_keep_tail and its end. */
bool ms_complete_tail(struct ms *ms);
/* Starts the primary's side of a transfer, on a thread that runs until ms_transfer_end at most. */
void ms_serve_copy(struct ms *ms);
void ms_transfer_end(struct ms *ms);
/* Receives the primary's copy. `begin` empties the folder, once the primary's agent is ready. */
bool ms_fetch_copy(struct ms *ms, const struct repl_action *action,
                   bool (*begin)(struct ms *ms, const struct repl_action *action));

/* --- ledger.c --- */
bool ms_ledger(struct ms *ms, struct repl_ledger_task *task); /* connects by itself */

#endif
