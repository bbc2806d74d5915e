/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the PostgreSQL driver share. One thread at a time. A function that returns
 * false or NULL for a failure has put the reason into pg->err.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_POSTGRESQL_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_POSTGRESQL_INT_H

#include "gtm/base/sha.h"
#include "replication/driver/driver.h"
#include "replication/driver/postgresql/features_int.h"
#include "replication/driver/postgresql/formats.h"
#include "replication/driver/postgresql/opening_int.h"
#include "replication/driver/postgresql/owner_int.h"
#include "replication/driver/postgresql/undo_int.h"

#include <libpq-fe.h>
#include <string.h>
#include <sys/types.h>
#include <time.h>

/* No member's name has a space. */
#define PG_AGENT_NAME  "gtm agent"
#define PG_LEDGER_NAME "gtm ledger"
#define PG_HERALD_NAME "gtm stopped " /* keeper.c */
/* gtm's own slots; PG_OWN_SLOT is a condition on pg_replication_slots. */
#define PG_SLOT_PREFIX "gtm_keep_"
#define PG_SLOT_HASH   "[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define PG_OWN_SLOT \
    "(slot_type = 'physical' AND slot_name ~ '^" PG_SLOT_PREFIX ".*_" PG_SLOT_HASH "(_t)?$')"

#define PG_OWN_SCHEMA                                                       \
    "EXISTS (SELECT FROM pg_namespace JOIN pg_authid o ON o.oid = nspowner" \
    " WHERE nspname = 'gtm' AND o.rolsuper)"
/* Another owner's triggers would run with the agent's rights. */
#define PG_MAKE_SCHEMA                         \
    "CREATE SCHEMA IF NOT EXISTS gtm;"         \
    "DO $$BEGIN IF NOT " PG_OWN_SCHEMA " THEN" \
    " RAISE 'schema gtm of database postgres belongs to somebody else: rename it'; END IF; END$$;"

/* The restore_command in the files, also where the server has not read them yet. */
#define PG_FROM_RESTORE_COMMAND                                                                \
    " FROM pg_file_settings WHERE lower(name) = 'restore_command' AND setting <> '' ORDER BY " \
    "seqno DESC LIMIT 1"

#define PG_LOCK_TIMEOUT "55P03" /* an SQLSTATE */
#define PG_LOOK_MS      1500u
#define PG_FAR_MS       6000u /* a login at another member and a query take ten round trips */
#define PG_ACT_MS       10000u
#define PG_STOP_MS      60000u  /* also a promotion */
#define PG_LONG_MS      600000u /* a checkpoint; recovery or a tool without progress */
#define PG_TITLE_BYTES  256
#define PG_SAMPLES_MAX  1024
#define PG_MARKS_MAX    24
#define PG_WORDS_MAX    256 /* of the server's own command */

/* Returned by value, so that `pg_in_data(pg, "x").s` can be an argument. */
struct pg_path {
    char s[PG_PATH_BYTES];
};

/* What is known for as long as one session lasts, and so of one run of the server. */
struct pg_session {
    PGconn *conn;
    PGconn *sender; /* for IDENTIFY_SYSTEM, while the timeline of replay is in doubt */
    bool prepared, followers_prepared, was_primary, short_lock_timeout, in_template;
    uint32_t replay_timeline, stamped_timeline;
    uint64_t unstamped_lsn;        /* where the stamp was last looked for in vain */
    uint64_t unread_ms;            /* since when it cannot be read; 0 = it can */
    uint64_t woken_lsn, still_lsn; /* replay was woken there; and found nothing more */
    uint64_t beat_failed_ms;       /* since when the heartbeat's table is damaged; 0 = it is not */
    uint64_t locked_ms;            /* when a statement last gave up waiting for a lock */
    unsigned damage_seen;          /* inquiries in a row that found its received WAL damaged */
    bool limits_low; /* replay has paused, and goes on only after a start with raised limits */
    bool checkpointer_told, commits_wait, clients_prepared;
    char settling[PG_VALUE_BYTES]; /* the quorum that the next three are about */
    bool senders_told, settled;
    uint64_t settle_lsn;
    bool hasten_due, hastened; /* the first checkpoint of its timeline */
    uint64_t checked_ms;       /* the costly checks, whose results follow */
    char checked_for[GTM_SHA256_HEX_BYTES];
    bool set_up, has_tables, has_role;
    struct repl_flaws flaws;
    uint64_t filled_ms, fill_pause_ms; /* the last try at holes of the archive */
    uint64_t probe_ms;                 /* when the archive is next asked for a later timeline */
    uint32_t probed_streams;           /* the standbys that streamed at the last check */
    char hazards[REPL_TEXT_BYTES];
    char knocked[REPL_HOST_BYTES + sizeof(" port 65535")]; /* what the next is about */
    bool unreachable, unbound;
};

/* What the running server says. */
struct pg_status {
    bool standby, paused, delayed, untracked;
    struct repl_position position;
    uint64_t received_lsn;
    uint64_t asked_ms; /* boot_ms of the call that read this */
    pid_t startup, receiver, checkpointer;
    pid_t file_writer; /* a session that is writing to a data file; 0 = none */
    bool wal_awaited;  /* a process waits for WAL to be written or flushed */
    bool client_writes;
    bool heartbeat_waits; /* an earlier heartbeat has not ended, and waits for no table or row */
    bool replay_idle;     /* it sleeps until it looks for WAL again */
    bool replay_blocked;  /* by a reader */
    bool awaits_stream, checkpointer_idle, a_commit_waits, streaming, restores, follows_latest;
    uint32_t silent_ms;
    char sender_host[REPL_HOST_BYTES], slot[REPL_NAME_BYTES], herald[REPL_NAME_BYTES];
    unsigned sender_port;
    char conninfo[PG_VALUE_BYTES], standby_names[PG_VALUE_BYTES];
};

/* Positions that a standby is yet to confirm, each with a time that this will then prove. */
struct pg_marks {
    uint64_t proven_ms;
    size_t count;
    struct {
        uint64_t lsn, boot_ms;
    } open[PG_MARKS_MAX];
};

struct pg_lags {
    uint32_t timeline;
    uint64_t first_lsn;
    size_t count;
    struct {
        uint64_t ms, lsn; /* WAL after the sample before, up to lsn, was first seen then */
    } samples[PG_SAMPLES_MAX];
    struct pg_seen {
        char name[REPL_NAME_BYTES];
        uint64_t flush_lsn, replay_lsn;
        uint64_t acked_lsn;     /* flush_lsn, or that of its keeper if that is further */
        uint64_t confirmed_lsn; /* as in struct repl_follower */
        pid_t sender;
        uint32_t round_trip_ms;
        struct pg_marks held, promised;
        uint64_t seen_ms, busy_ms, busy_bytes; /* replay, while it had a backlog */
    } seen[REPL_MEMBERS_MAX];
};

struct pg_tool {
    pid_t pid; /* 0 = none runs */
    int fd;
    size_t len;
    char line[1024], said[REPL_TEXT_BYTES]; /* its first error, else its last line */
    uint64_t heard_ms;
    bool succeeded;
    int code; /* its exit status; -1: a signal ended it */
    void (*on_line)(void *ctx, const char *line);
    void *ctx;
};

/* Why a standby does not stream. */
struct pg_inquiry {
    struct pg_tool tool;
    uint64_t due_ms, lsn, oldest_lsn; /* the last: where the upstream's WAL begins */
    bool wal_gone, slot_gone;
    char why[REPL_TEXT_BYTES];
};

/* Segments from next_lsn up to end_lsn are to come from the archive. */
struct pg_catch_up {
    struct pg_tool tool;
    uint32_t timeline, checked; /* the primary's; the last whose history was compared */
    uint64_t next_lsn, end_lsn, seen_lsn, due_ms, fed_ms;
    unsigned failures;
    char why[REPL_TEXT_BYTES];
};

struct pg_rejoin {
    struct pg_catch_up catch_up;
    uint64_t lacking_ms; /* since when a rewind lacks WAL that the archive does not give */
    bool has_streamed;
    /* The last copy that failed and left the old data in place: why, and when to try again. */
    struct gtm_error copy_error;
    uint64_t copy_due_ms, copy_pause_ms;
};

/* What the last look saw, so that the next can tell whether the server gets on. */
struct pg_signs {
    uint64_t sampled_ms, work, flushed_lsn, writer_work;
    struct repl_hang hang;
};

/* The members' names, resolved anew by a process: a look cannot wait for DNS. */
struct pg_lookup {
    struct pg_tool tool;
    uint64_t due_ms;
    struct gtm_buf rules; /* the beginning of the block for pg_hba.conf */
    bool news;            /* it has ended, with an address that is not let in */
    bool failed;          /* to start */
};

struct pg_slots {
    PGconn *conn;     /* holds the temporary ones, so it outlasts the session of the looks */
    pid_t postmaster; /* that it is to */
    uint64_t tended_ms, mishap_ms, gone_ms;
    uint64_t bound_bytes; /* of the WAL that is kept for a member; 0 = not known yet */
    struct repl_flaws flaws, mishaps, gone;
};

struct pg {
    struct repl_driver driver;
    char *data, *state;
    const struct gtm_node_member *config; /* its entry in the agent's file, or NULL */
    struct pg_owner owner;
    struct pg_path guard; /* its socket; "" = none */
    bool needs_guard;     /* for the start in progress */
    /* Of a copy: what it starts calls this before exec, and ends if that fails. Else NULL. */
    bool (*walls)(const struct pg *pg);
    int walls_fd;
    /* Of a copy, too: asked in every wait, which ends if it fails. */
    bool (*watch)(void *ctx);
    void *watch_ctx;
    const struct repl_call *call;
    struct gtm_error err;
    char sqlstate[6]; /* of the last error that a server gave */
    bool denied;      /* the last login failed at a server that takes connections */
    uint64_t deadline_ms;
    unsigned step_ms; /* if set, each answer in a login moves the deadline so far ahead */
    uint64_t boot_ms; /* before anything of this call was asked */
    int64_t epoch;    /* of the action */

    unsigned version; /* these by pg_survey */
    bool empty;
    struct pg_control control;
    struct pg_control asked; /* what pg_controldata said of the file with this hash */
    char asked_for[GTM_SHA256_HEX_BYTES];
    struct pg_pid_file lock;
    pid_t postmaster; /* 0 = none runs */

    uint32_t heard_timeline,
        target_timeline; /* by pg_scan_timelines; recovery aims at the latter */
    struct timespec scanned;

    pid_t child;             /* the postmaster that the driver started, until it is reaped */
    pid_t stopped;           /* the one that it stopped, or saw remove its pid file */
    pid_t asked_about_links; /* local_int.h */
    pid_t status_failed;     /* the one whose last status could not be read */
    uint64_t no_database_ms; /* since when a primary's database postgres is missing or closed */
    bool blind_to_links;
    pid_t saved_for; /* the one whose configuration it has a copy of */
    bool started_sealed, other_user, unit_on_trial; /* the last: see start_unit */
    bool lacks_wal;             /* its last START_PRIMARY was refused for that */
    bool beyond_rewind;         /* found when one was tried */
    uint32_t limits[PG_LIMITS]; /* the highest that replay has asked for since it streamed */
    off_t log_from;
    char death[REPL_TEXT_BYTES];
    uint64_t beat_ms, followed_ms, woken_ms, stopped_ms;
    struct pg_session session;
    struct pg_status status;
    struct pg_opening opening;
    struct pg_signs signs;
    struct pg_lookup lookup;
    struct pg_lags lags;
    struct pg_slots slots;
    struct pg_features features;
    struct pg_inquiry inquiry;
    struct pg_rejoin rejoin;
    struct pg_undo undo;
    struct pg_keeper *keeper; /* keeper_int.h; NULL until it is needed */
};

static inline bool pg_same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}
static inline bool pg_begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}
#define pg_fail(pg, ...) (gtm_error_set(&(pg)->err, __VA_ARGS__), false)

/* --- postgresql.c --- */
uint64_t pg_now_ms(void);
/* Begins a call of the driver, whose waits end within so long. */
struct pg *pg_enter(struct repl_driver *driver, const struct repl_call *call, unsigned ms);
/* All waits from now on end within so long. */
void pg_allow(struct pg *pg, unsigned ms);
/* False: cancelled, or too late for `awaited`. pg_pause also lets a millisecond pass. */
bool pg_in_time(struct pg *pg, const char *awaited);
bool pg_pause(struct pg *pg, const char *awaited);
/* Appends a remark for people, as one clean line; what does not fit is cut. */
void pg_remark(char *out, size_t bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
void pg_remark_error(const struct pg *pg, char out[REPL_TEXT_BYTES]);

/* --- folder.c --- */
/* "" when it is too long, which names no file. */
struct pg_path pg_path(const char *fmt, ...) GTM_PRINTF(1, 2);
struct pg_path pg_in_data(const struct pg *pg, const char *name);
struct pg_path pg_in_state(const struct pg *pg, const char *name);
bool pg_fail_errno(struct pg *pg, const char *what, const char *path);
bool pg_exists(const char *path);
uint64_t pg_free_bytes(const char *path); /* on its disk; 0 if that cannot be read */
/* For gtm_free. A missing file is empty. */
char *pg_read(struct pg *pg, const char *path);
bool pg_file_is(const char *path, const char *text);
/* All durable. A file that is so already is left alone. */
bool pg_write(struct pg *pg, const char *path, const char *text);
bool pg_copy(struct pg *pg, const char *from, const char *to);
bool pg_sync(struct pg *pg, const char *path);
/* Stops at the first false. A missing folder is empty. */
bool pg_each_file(struct pg *pg, const char *folder,
                  bool (*visit)(struct pg *pg, const char *path, const char *name, void *ctx),
                  void *ctx);
bool pg_is_empty(struct pg *pg, const char *folder);
/* With all that is in it; links are not followed. */
bool pg_remove(struct pg *pg, const char *path);
bool pg_clear(struct pg *pg, const char *folder);
enum pg_torn { PG_WHOLE, PG_COPYING, PG_COPIED };
enum pg_torn pg_torn(struct pg *pg);
bool pg_mark(struct pg *pg, enum pg_torn torn);
bool pg_mark_as(struct pg *pg, const char *text); /* PG_COPYING, with a mark of rejoin_int.h */
/* What the folder holds, and whether a server runs on it. */
bool pg_survey(struct pg *pg);

/* --- control.c --- */
bool pg_read_control(struct pg *pg);

/* --- settings.c --- */
/* pg_conf_has of pg_read_settings. False also if that fails, which a write reports. */
bool pg_has_setting(struct pg *pg, const char *name, const char *value);
/* In local.c. They hide the owner's values, which are back after a value of NULL. */
bool pg_write_settings(struct pg *pg, const struct pg_setting *settings);
/* Also waits until they are in force. A standby is restarted if nothing else does that. */
bool pg_apply_settings(struct pg *pg, const struct pg_setting *settings);
/* Whoever starts it next gets a standby; with pg_depose one without upstream, which would
 * acknowledge nothing if it were promoted by hand. */
bool pg_lay_signal(struct pg *pg);
bool pg_depose(struct pg *pg);

/* --- configuration.c --- */
bool pg_save_configuration(struct pg *pg);

/* --- brake.c --- */
bool pg_has_brake(const struct pg *pg);
/* By its files: it would come up as a primary, or only its brake keeps it from that. */
bool pg_is_writer(const struct pg *pg);
bool pg_brake(struct pg *pg);
/* Of a server that is starting: puts back what START_PRIMARY took off, once that does no harm. */
bool pg_brake_again(struct pg *pg);
bool pg_release(struct pg *pg);

/* --- slots.c, slots_foreign.c --- */
/* Both go by the last status. What fails becomes a flaw. */
void pg_tend_slots(struct pg *pg, const struct repl_database *db, struct repl_findings *findings);
void pg_make_slots_last(struct pg *pg);
/* Ends their session, and so the temporary ones. */
void pg_leave_slots(struct pg *pg);
bool pg_drop_slots(struct pg *pg);
struct pg_path pg_slot_name(const char *prefix, const char *member, const char *suffix);
/* Before a rewind or rebuild, which no slot survives. */
bool pg_note_doomed_slots(struct pg *pg);
bool pg_name_foreign_slots(struct pg *pg, struct repl_flaws *flaws);

/* --- timelines.c --- */
struct pg_path pg_segment_name(const struct pg *pg, uint32_t timeline, uint64_t lsn);
struct pg_path pg_segment_path(const struct pg *pg, uint32_t timeline, uint64_t lsn);
struct pg_path pg_history_path(const struct pg *pg, uint32_t timeline);
bool pg_read_history(struct pg *pg, uint32_t timeline, struct repl_history *ret);
/* Puts the history of its timeline back from the call's, if the file is gone. */
bool pg_mend_history(struct pg *pg);
bool pg_put_history(struct pg *pg, uint32_t timeline); /* the call's, whatever the file says */
bool pg_scan_timelines(struct pg *pg);
bool pg_fill_timelines(struct pg *pg, uint32_t present, uint32_t next);
/* After its promotion to that one: standbys can stream through the one before. */
bool pg_keep_short_timeline(struct pg *pg, uint32_t timeline);
/* Of a stopped server. */
bool pg_forget_timelines(struct pg *pg, uint32_t above);
/* A start aims at the newest timeline, and dies if that is a filler or forks before its data. */
bool pg_forget_foreign_timelines(struct pg *pg);

/* --- session.c --- */
/* A server ends a session whose agent has been cut off for a minute. Otherwise an idle one would
 * hold its connection or walsender for two hours. The probes are frequent so that a single lost one
 * ends nothing where the owner has set a short tcp_user_timeout. */
#define PG_PROBES \
    " -c tcp_keepalives_idle=2 -c tcp_keepalives_interval=2 -c tcp_keepalives_count=30"
/* " -c statement_timeout=0" and its like, as far as that major version knows them. */
const char *pg_no_timeouts(unsigned version);
PGconn *pg_open(struct pg *pg, struct gtm_buf *conninfo); /* frees conninfo */
/* The same for SQL, without the owner's time-outs. */
PGconn *pg_open_session(struct pg *pg, struct gtm_buf *conninfo);
PGconn *pg_connect_member(struct pg *pg, int member);
/* As a standby would. */
PGconn *pg_connect_sender(struct pg *pg, int member);
PGconn *pg_connect_here(struct pg *pg, const char *database, bool replication);
/* With the settings that the role and the database have. */
PGconn *pg_connect_as(struct pg *pg, const char *user, const char *database);
/* With a password, to a server of a member that somebody else has set up, by the options of its
 * dsn. The agent's and the history's are a superuser's; the latter also takes IDENTIFY_SYSTEM. */
enum pg_purpose { PG_FOR_AGENT = 0, PG_FOR_HISTORY, PG_FOR_LEDGER };
struct pg_login {
    const char *host; /* NULL: the member's own, and its port */
    unsigned port;
    const char *user, *password;
    enum pg_purpose purpose;
};
PGconn *pg_connect_by(struct pg *pg, const struct repl_member *member,
                      const struct pg_login *login);
/* Is it idle, with that server, and has that not ended it meanwhile? NULL is fine. */
bool pg_leads_to(PGconn *conn, const char *host, unsigned port);
void pg_ignore_notice(void *ctx, const char *text);
/* Makes pg->session.conn, unless it stands. */
bool pg_connect(struct pg *pg);
void pg_disconnect(struct pg *pg);
/* The last result, for PQclear. parameter: $1, or NULL. */
PGresult *pg_query(struct pg *pg, PGconn *conn, const char *sql, const char *parameter);
/* The columns that one statement would give; it is not run. */
PGresult *pg_describe(struct pg *pg, PGconn *conn, const char *sql);
/* These three in the kept session. */
PGresult *pg_ask(struct pg *pg, const char *sql, const char *parameter);
PGresult *pg_ask_prepared(struct pg *pg, const char *name, const char *sql, bool *prepared);
bool pg_do(struct pg *pg, const char *sql);
/* NULL and what is missing are "", 0 and false. */
const char *pg_text(const PGresult *result, int row, const char *column);
uint64_t pg_number(const PGresult *result, int row, const char *column);
bool pg_flag(const PGresult *result, int row, const char *column);

/* --- process.c --- */
void pg_title(pid_t pid, char out[PG_TITLE_BYTES]);
/* Does recovery read another WAL segment than at the last call? `segment` is "" at first. */
bool pg_replays_on(struct pg *pg, pid_t startup, char segment[PG_SEGMENT_NAME_BYTES]);
bool pg_is_frozen(pid_t pid);
/* It sleeps, and has handled all signals that were sent to it. */
bool pg_is_asleep(pid_t pid);
/* Only if it is a process of this cluster; says whether it was. */
bool pg_signal(const struct pg *pg, pid_t pid, int number);
/* One process of this cluster with that in its title, or 0; all such get the signal. */
pid_t pg_signal_all(const struct pg *pg, const char *title, int number);
bool pg_find_postmaster(struct pg *pg);
/* -1: failed. A tool dies with the calling thread, a server runs on. */
pid_t pg_spawn(struct pg *pg, const char *const *argv, int output, bool tool);
/* argv[0] is one of PostgreSQL's programs, or on the PATH. */
bool pg_tool_start(struct pg *pg, struct pg_tool *tool, const char *const *argv);
/* True: it has ended. */
bool pg_tool_poll(struct pg_tool *tool, int wait_ms);
void pg_tool_end(struct pg_tool *tool);
/* To its end. GTM_ESTATE: it ran, and failed. */
bool pg_tool_run(struct pg *pg, struct pg_tool *tool, const char *const *argv);

/* --- launch.c --- */
#define PG_LOG_NAME "postgresql.log" /* in the state folder */
/* The folder of the program of its last start, or "". */
struct pg_path pg_last_programs(struct pg *pg);
/* Where pg_createcluster has put its configuration, or "". */
struct pg_path pg_debian_folder(struct pg *pg);
bool pg_spawn_server(struct pg *pg);

/* --- stop.c --- */
/* Returns when the last record is written. */
bool pg_stop_fast(struct pg *pg);

/* --- server.c --- */
void pg_reap(struct pg *pg);
void pg_trim_log(struct pg *pg);
/* It has stopped, though it may still send WAL. */
bool pg_has_stopped(const struct pg *pg);
bool pg_stop(struct pg *pg);
bool pg_kill(struct pg *pg);
/* Stops it cleanly, leaves no process, and changes no setting. */
bool pg_shut_down(struct pg *pg);
bool pg_start_sealed(struct pg *pg);
bool pg_start_primary(struct pg *pg, const struct repl_action *action);
/* Of a running primary: whatever it came from, it is no restored backup any more. */
bool pg_forget_restore(struct pg *pg);
/* Starts it as its files are. */
bool pg_start(struct pg *pg);
/* Until it answers; fails when recovery stands for patience_ms. */
bool pg_await_start(struct pg *pg, unsigned patience_ms);

/* --- limits.c --- */
/* On a command line: this word and all after it are for one start. */
#define PG_RAISED       "--gtm.raised=on"
#define PG_RAISED_WORDS (PG_LIMITS + 1)
/* Appends to a standby's command, which ends with NULL; the words lie in `room`. */
void pg_raise_limits(struct pg *pg, const char **argv, struct pg_path room[PG_LIMITS]);
void pg_explain_pause(struct pg *pg, char trouble[REPL_TEXT_BYTES]);
/* options: the text of postmaster.opts. */
bool pg_check_limits(struct pg *pg, const char *options, struct repl_flaws *flaws);

/* --- flaws.c, archive.c --- */
void pg_flaw(struct repl_flaws *flaws, enum repl_flaw kind, const char *fmt, ...) GTM_PRINTF(3, 4);
/* By the last status, into the session; after a failure the last ones stay. */
bool pg_find_flaws(struct pg *pg);
/* One that leads also keeps track of its archive, and fills holes. */
bool pg_check_archive(struct pg *pg, struct repl_flaws *flaws);

/* --- look.c --- */
bool pg_read_status(struct pg *pg);
/* Both go by the last status, may read a newer one, and may need several calls to say yes. */
bool pg_is_still(struct pg *pg);
bool pg_commits_wait(struct pg *pg);
void pg_look(struct pg *pg, struct repl_database *db, struct repl_findings *findings);

/* --- signs.c --- */
/* At the end of a look: db->signs and findings->server. */
void pg_find_signs(struct pg *pg, struct repl_database *db, struct repl_findings *findings);

/* --- followers.c --- */
bool pg_look_at_followers(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_unsettle(struct pg *pg);

/* --- keeper.c --- */
/* At the end of a look, whatever that has found. */
void pg_look_at_keeper(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
/* Logs in to the target of a switchover while writes go on. Nothing depends on its success. */
void pg_call_heir(struct pg *pg);
bool pg_keep(struct pg *pg, const struct repl_action *action);
bool pg_end_keeper(struct pg *pg);
/* Ends it and its connections. Its file stays. */
void pg_close_keeper(struct pg *pg);
/* In keeper_file.c. Removes the file of a keeper that does not run. */
bool pg_drop_kept(struct pg *pg);
/* The same file. Whether a start of this stopped server would recover up to there. */
bool pg_wal_reaches(struct pg *pg, struct repl_position need);
/* Has pg_resetwal run since the server last did? */
bool pg_wal_was_reset(struct pg *pg);

/* --- hazards.c --- */
/* By the last status, into the session. */
void pg_check_hazards(struct pg *pg);
/* Is that a numeric address of this host, at which nothing listens? */
bool pg_refuses(const char *host, uint16_t port);
/* Segments up to that timeline that wait for the archiver. */
unsigned pg_unarchived(struct pg *pg, uint32_t last_timeline);

/* --- inquiry.c --- */
void pg_inquire(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_end_inquiry(struct pg *pg);
/* Whether this standby streams again only after a restart, which the next FOLLOW then makes. */
bool pg_needs_restart(const struct pg *pg);
uint64_t pg_ask_oldest_wal(struct pg *pg, int member); /* 0: it has not answered */

/* --- set_up.c --- */
bool pg_write_passfile(struct pg *pg);
bool pg_set_up(struct pg *pg, const struct repl_action *action);
/* What its rules in pg_hba.conf ask for; false: it writes none that let the role in. */
bool pg_writes_rules(const struct pg *pg, unsigned *ret_protection);
/* Is it the first, of a server that could not be rewound? Then it also sets wal_log_hints. */
bool pg_wants_hints(struct pg *pg);
bool pg_stamp(struct pg *pg, const struct repl_action *action);
/* Brings set_up, has_tables and flaws of the session up to date, if they are due. */
bool pg_check_set_up(struct pg *pg);
/* Of a primary: whether SET_UP has a member's new address to let in. Never waits. */
bool pg_has_new_address(struct pg *pg, const struct repl_database *db);
void pg_end_lookup(struct pg *pg);

/* --- ledger.c --- */
/* A row that waits for a lock would keep its session after we have given it up. */
#define PG_LEDGER_OPTIONS "-c search_path=pg_catalog,pg_temp -c lock_timeout=1000" PG_PROBES
bool pg_ledger(struct pg *pg, struct repl_ledger_task *task);
/* WRITE and READ, in pg->session.conn, which ends if they fail. */
bool pg_ledger_rows(struct pg *pg, struct repl_ledger_task *task);

/* --- adopt.c --- */
/* By the last status, or of an empty folder. Changes nothing. */
bool pg_foresee(struct pg *pg, struct repl_outlook *ret);
/* Of a primary: members count where its owner's standbys do, which are about to change names. */
bool pg_widen_standby_names(struct pg *pg);
/* Does that member, of this database, let the agent's role stream? */
bool pg_prove_login(struct pg *pg, int member);

/* --- roles.c --- */
bool pg_expect(struct pg *pg, enum repl_role role);
bool pg_arm(struct pg *pg, struct repl_quorum quorum);
bool pg_seal(struct pg *pg);
bool pg_await_still(struct pg *pg);
/* May seal and restart a standby, so that it aims at the timeline that it is on. */
bool pg_leave_unreached_timelines(struct pg *pg);
/* running: else only its files are changed. */
bool pg_point_at(struct pg *pg, const struct repl_action *action, bool running);
bool pg_follow(struct pg *pg, const struct repl_action *action);
bool pg_checkpoint(struct pg *pg);
bool pg_promote(struct pg *pg, const struct repl_action *action);

/* --- rejoin.c and the files of rejoin_int.h; tail.c --- */
bool pg_rejoin(struct pg *pg, const struct repl_action *action);
/* Ends a rewind or copy that was cut off: the member is whole again if its data is untouched. */
bool pg_close_rewind(struct pg *pg);
/* Is the data folder empty, apart from what a new volume has? */
bool pg_holds_nothing(struct pg *pg);
/* Adds what would stop a rewind or rebuild of this member, or from it. */
bool pg_check_rejoin(struct pg *pg, struct repl_flaws *flaws);
/* After pg_inquire: fetches WAL from the archive, and clears wal_gone while that works. Never
 * waits. */
void pg_catch_up(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_end_catch_up(struct pg *pg);
#define PG_SPARE_BYTES (UINT64_C(64) << 20) /* of the disk, that saved WAL leaves free */
/* Its WAL from `fork` to the end of `timeline`. Writes to `heartbeat` are not counted. The copy
 * takes up to half of the free space, or `least_bytes` if that is more and fits; the rest is only
 * counted. */
#define PG_TAIL_LEAST_BYTES (UINT64_C(1) << 30) /* for WAL that is about to be deleted */
bool pg_keep_tail(struct pg *pg, struct repl_position fork, uint32_t timeline,
                  struct pg_relation heartbeat, uint64_t least_bytes);
/* For a member without PostgreSQL's programs, which copies its tail itself and cannot count it. */
struct pg_path pg_tail_folder(const struct pg *pg, struct repl_position fork);
bool pg_note_tail(struct pg *pg, struct repl_position fork, uint64_t bytes);
void pg_last_tail(struct pg *pg, struct repl_tail *ret);

#endif
