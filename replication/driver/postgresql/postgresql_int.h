/* SPDX-License-Identifier: Apache-2.0
 *
 * The state and functions that the files of the PostgreSQL driver share. README.md has the terms. A
 * struct pg is used by one thread at a time. A function that fails returns false or NULL, with the
 * reason in pg->err. Each wait ends at pg->deadline_ms, since a frozen server has no time-outs.
 *
 * Functions that use the server or its folder need pg_begin_call and pg_read_folder first. Those
 * marked [S] also need pg_read_status. A name such as SEAL is the action of driver.h that the
 * function carries out; that header has its contract.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_POSTGRESQL_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_POSTGRESQL_INT_H

#include "gtm/base/sha.h"
#include "replication/driver/driver.h"
#include "replication/driver/files.h"
#include "replication/driver/postgresql/features_int.h"
#include "replication/driver/postgresql/formats.h"
#include "replication/driver/postgresql/opening_int.h"
#include "replication/driver/postgresql/owner_int.h"
#include "replication/driver/postgresql/process_int.h"
#include "replication/driver/postgresql/reconnect_int.h"
#include "replication/driver/postgresql/session_int.h"
#include "replication/driver/postgresql/sync_commit_int.h"
#include "replication/driver/postgresql/undo_int.h"

#include <string.h>
#include <time.h>

/* Values of application_name, beside PG_AGENT_NAME. No member's name has a space. */
#define PG_LEDGER_NAME "gtm ledger"
#define PG_NOTICE_NAME "gtm stopped " /* keeper.c */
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

/* The owner's restore_command in the files, also where the server has not read them yet. */
#define PG_FROM_RESTORE_COMMAND                                                      \
    " FROM pg_file_settings WHERE lower(name) = 'restore_command' AND setting <> ''" \
    " AND strpos(setting, '" PG_KEEP_UNLOGGED "') = 0 ORDER BY seqno DESC LIMIT 1"

#define PG_LOCK_TIMEOUT "55P03" /* an SQLSTATE */
#define PG_INSPECT_MS   1500u
#define PG_REMOTE_MS    6000u /* a login at another member and a query take ten round trips */
#define PG_ACT_MS       10000u
#define PG_STOP_MS      60000u  /* also a promotion */
#define PG_LONG_MS      600000u /* a checkpoint; recovery or a tool without progress */
#define PG_SAMPLES_MAX  1024
#define PG_MARKS_MAX    24
#define PG_ARGS_MAX     256 /* of the server's own command */

/* Returned by value, so that `pg_in_data(pg, "x").s` can be an argument. */
struct pg_path {
    char s[PG_PATH_BYTES];
};

/* The agent's session with the local server, and what it has learnt. pg_disconnect zeroes it. */
struct pg_session {
    PGconn *conn;
    PGconn *sender; /* for IDENTIFY_SYSTEM, while the timeline of replay is in doubt */
    bool prepared, followers_prepared, was_primary, short_lock_timeout, in_template;
    uint32_t replay_timeline, stamped_timeline;
    uint64_t unstamped_lsn;        /* where gtm.epoch last had no row of this timeline */
    uint64_t stamp_failed_ms;      /* since when gtm.epoch is unreadable; 0 = it is not */
    uint64_t woken_lsn, still_lsn; /* replay was woken there; and found nothing more */
    uint64_t beat_failed_ms;       /* since when the heartbeat's table is damaged; 0 = it is not */
    uint64_t locked_ms;            /* when a statement last gave up waiting for a lock */
    unsigned damage_seen;          /* diagnoses in a row that found its received WAL damaged */
    bool limits_low; /* replay has paused, and goes on only after a start with raised limits */
    bool checkpointer_signalled, commits_wait, clients_prepared;
    char settling_quorum[PG_VALUE_BYTES]; /* the quorum that the next three are about */
    bool senders_signalled, settled;
    uint64_t settle_lsn;
    bool checkpoint_due, checkpoint_sent; /* the first one of its timeline */
    uint64_t checked_ms;                  /* when the costly checks found what follows */
    char checked_for[GTM_SHA256_HEX_BYTES];
    bool set_up, has_tables, has_role;
    struct repl_defects defects;
    uint64_t filled_ms, fill_pause_ms; /* the last try at holes of the archive */
    uint64_t probe_ms;                 /* when the archive is next asked for a later timeline */
    uint32_t probed_streams;           /* the standbys that streamed at the last check */
    char hazards[REPL_TEXT_BYTES];
    char probed_address[REPL_HOST_BYTES + sizeof(" port 65535")]; /* of the next two */
    bool unreachable, unbound;
};

/* The running server's state, as pg_read_status last read it. */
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
    char sender_host[REPL_HOST_BYTES], slot[REPL_NAME_BYTES], stop_notice[REPL_NAME_BYTES];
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

/* A primary's samples of its WAL position, from which each standby's lag is computed. */
struct pg_lags {
    uint32_t timeline;
    uint64_t first_lsn;
    size_t count;
    struct {
        uint64_t ms, lsn; /* WAL after the sample before, up to lsn, was first seen then */
    } samples[PG_SAMPLES_MAX];
    struct pg_standby {
        char name[REPL_NAME_BYTES];
        uint64_t flush_lsn, replay_lsn;
        uint64_t acked_lsn;     /* flush_lsn, or that of its keeper if that is further */
        uint64_t confirmed_lsn; /* as in struct repl_follower */
        pid_t sender;
        uint32_t round_trip_ms;
        struct pg_marks held, renewed;
        uint64_t seen_ms, busy_ms, busy_bytes; /* replay, while it had a backlog */
    } standbys[REPL_MEMBERS_MAX];
};

/* The search for the reason why a standby does not stream. */
struct pg_diagnosis {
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

/* What the last inspection saw, so that the next can tell whether the server makes progress. */
struct pg_signs {
    uint64_t sampled_ms, work, flushed_lsn, writer_work;
    struct repl_hang hang;
};

/* Resolves the members' host names in a child process, because an inspection cannot wait for
 * DNS. */
struct pg_lookup {
    struct pg_tool tool;
    uint64_t due_ms;
    struct gtm_buf rules; /* the beginning of the block for pg_hba.conf */
    bool has_new_address; /* the result has one that is not let in */
    bool failed;          /* the process did not start */
};

struct pg_slots {
    PGconn *conn;     /* holds the temporary slots, so it outlasts pg->session */
    pid_t postmaster; /* the server of that session */
    uint64_t updated_ms, failure_ms, gone_ms;
    uint64_t bound_bytes; /* of the WAL that is kept for a member; 0 = not known yet */
    struct repl_defects defects, failures, gone;
};

/* One driver. */
struct pg {
    struct repl_driver driver;
    char *data, *state;
    const struct gtm_node_member *config; /* its entry in the agent's file, or NULL */
    struct pg_owner owner;
    struct pg_path guard; /* its socket; "" = none */
    bool needs_guard;     /* for the start in progress */
    /* Of a copy: what it starts calls this before exec, and ends if that fails. Else NULL. */
    bool (*sandbox)(const struct pg *pg);
    int landlock_fd;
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

    unsigned version; /* these are set by pg_read_folder */
    bool empty;
    struct pg_control control;
    struct pg_control controldata; /* what pg_controldata said of the file with this hash */
    char controldata_hash[GTM_SHA256_HEX_BYTES];
    struct pg_pid_file pid_file;
    pid_t postmaster; /* 0 = none runs */

    uint32_t newest_timeline,
        target_timeline; /* by pg_scan_timelines; recovery aims at the latter */
    struct timespec scanned;

    pid_t child;             /* the postmaster that the driver started, until it is reaped */
    pid_t stopped;           /* the one that it stopped, or saw remove its pid file */
    pid_t links_checked_for; /* local_int.h */
    pid_t status_failed;     /* the one whose last status could not be read */
    uint64_t no_database_ms; /* since when a primary's database postgres is missing or closed */
    bool links_hidden;
    pid_t saved_for; /* the one whose configuration it has a copy of */
    bool started_sealed, other_user, unit_unproven; /* the last: see start_unit */
    bool lacks_wal;             /* its last START_PRIMARY was refused for that */
    bool needs_rebuild;         /* a rewind has shown that none can succeed */
    uint32_t limits[PG_LIMITS]; /* the highest that replay has asked for since it streamed */
    off_t log_from;
    char exit_reason[REPL_TEXT_BYTES];
    uint64_t beat_ms, followed_ms, woken_ms, stopped_ms;
    struct pg_session session;
    struct pg_status status;
    struct pg_opening opening;
    struct pg_signs signs;
    struct pg_lookup lookup;
    struct pg_lags lags;
    struct pg_slots slots;
    struct pg_features features;
    struct pg_library library;
    struct pg_unconfirmed unconfirmed;
    struct pg_diagnosis diagnosis;
    struct pg_reconnection reconnection;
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
/* Sets pg->err from a code and a format, and is false. */
#define pg_fail(pg, ...) (gtm_error_set(&(pg)->err, __VA_ARGS__), false)
/* Fails if `buf` has run out of memory. */
static inline bool pg_check_buffer(struct pg *pg, const struct gtm_buf *buf)
{
    return !buf->failed || pg_fail(pg, GTM_ENOMEM, "out of memory");
}

/* --- postgresql.c --- */
uint64_t pg_now_ms(void); /* The monotonic clock. */
/* Begins a call of the driver: borrows `call`, clears the error, and sets the deadline. */
struct pg *pg_begin_call(struct repl_driver *driver, const struct repl_call *call, unsigned ms);
void pg_set_timeout(struct pg *pg, unsigned ms); /* Moves the deadline to `ms` from now. */
/* Both fail, naming `awaited`, after a cancel or the deadline. pg_sleep first sleeps 1 ms. */
bool pg_may_wait(struct pg *pg, const char *awaited);
bool pg_sleep(struct pg *pg, const char *awaited);
/* Appends a message for people to `out`, after "; ", as one clean line, cut to fit. */
void pg_report(char *out, size_t bytes, const char *fmt, ...) GTM_PRINTF(3, 4);
void pg_report_error(const struct pg *pg, char out[REPL_TEXT_BYTES]); /* Appends pg->err. */
/* For an entry point that has failed: copies pg->err as one clean line, and returns its code. */
int pg_export_error(const struct pg *pg, struct gtm_error *err);

/* --- folder.c: files. Writes are durable, and leave a file alone that is already right --- */
struct pg_path pg_path(const char *fmt, ...) GTM_PRINTF(1, 2); /* Formats; "" if too long. */
/* The paths of `name` in the data folder, and in the state folder. */
struct pg_path pg_in_data(const struct pg *pg, const char *name);
struct pg_path pg_in_state(const struct pg *pg, const char *name);
bool pg_fail_errno(struct pg *pg, const char *what, const char *path); /* "cannot WHAT PATH: …" */
bool pg_exists(const char *path); /* True also for a link that leads nowhere. */
/* Whether two paths are equal, or lead to the same file. "" is no place. */
bool pg_is_same_place(const char *a, const char *b);
uint64_t pg_free_bytes(const char *path);       /* Of its disk; 0 if that cannot be read. */
char *pg_read(struct pg *pg, const char *path); /* The text, for gtm_free; "" if it is missing. */
bool pg_file_is(const char *path, const char *text); /* Has it exactly that content? */
bool pg_file_equals(const char *path, const char *data, size_t len); /* The same for bytes. */
bool pg_write(struct pg *pg, const char *path, const char *text);
bool pg_copy(struct pg *pg, const char *from, const char *to);
bool pg_sync(struct pg *pg, const char *path); /* Flushes a file or folder. */
/* Visits a folder's entries until `visit` returns false. A missing folder is empty. */
bool pg_each_file(struct pg *pg, const char *folder,
                  bool (*visit)(struct pg *pg, const char *path, const char *name, void *ctx),
                  void *ctx);
bool pg_is_empty(struct pg *pg, const char *folder);
bool pg_remove(struct pg *pg, const char *path);  /* Recursively; links are not followed. */
bool pg_clear(struct pg *pg, const char *folder); /* Removes only what is in the folder. */
/* The durable mark of a rewind or rebuild: PG_COPYING while the files change, then PG_COPIED until
 * the server is consistent. */
enum pg_torn { PG_WHOLE, PG_COPYING, PG_COPIED };
enum pg_torn pg_torn(struct pg *pg);
bool pg_set_torn(struct pg *pg, enum pg_torn torn);
bool pg_set_torn_as(struct pg *pg, const char *text); /* PG_COPYING, with a PG_MARK_* text. */
/* Sets pg->empty, version, control and postmaster. Fails if the folder is unusable. */
bool pg_read_folder(struct pg *pg);

/* --- control.c, settings.c, local.c, configuration.c --- */
bool pg_read_control(struct pg *pg); /* Reads pg->control. Needs pg->version. */
/* The same for global/pg_control in another folder. */
bool pg_read_control_in(struct pg *pg, const char *folder, struct pg_control *ret);

/* Whether pg_read_settings has that value. False also if that fails, which a write reports. */
bool pg_has_setting(struct pg *pg, const char *name, const char *value);
/* Writes gtm's settings, which hide the owner's values. A value of NULL brings the owner's back.
 * The list ends with a NULL name. */
bool pg_write_settings(struct pg *pg, const struct pg_setting *settings);
/* Also reloads, and waits until they are active. Restarts a standby if no reload can do that. */
bool pg_apply_settings(struct pg *pg, const struct pg_setting *settings);
/* Makes whoever starts the server next get a standby. */
bool pg_write_standby_signal(struct pg *pg);
/* The same, without upstream. If it were promoted by hand, it would acknowledge no commit. */
bool pg_depose(struct pg *pg);

bool pg_save_configuration(struct pg *pg); /* Copies the host's own files to the state folder. */

/* --- restart_standby.c: the standby.signal beside a running primary --- */
bool pg_has_restart_standby(const struct pg *pg);
/* Whether the files would start a primary, if gtm's standby-on-restart signal were not there. */
bool pg_is_writer(const struct pg *pg);
bool pg_set_restart_standby(struct pg *pg); /* BRAKE */
/* For a starting server: puts back the signal that START_PRIMARY removed, once that is safe. */
bool pg_renew_restart_standby(struct pg *pg);
bool pg_release_server(struct pg *pg); /* RELEASE */

/* --- slots.c, slots_foreign.c. The first two are [S], and turn a failure into a defect --- */
void pg_update_slots(struct pg *pg, const struct repl_database *db, struct repl_findings *findings);
void pg_persist_slots(struct pg *pg);      /* Makes gtm's slots permanent, before a switchover. */
void pg_close_slot_session(struct pg *pg); /* This also drops the temporary slots. */
bool pg_drop_slots(struct pg *pg); /* Drops gtm's permanent ones too. The server need not run. */
/* Returns a valid slot name that is unique to the member of that name. */
struct pg_path pg_slot_name(const char *prefix, const char *member, const char *suffix);
/* Call before a rewind or rebuild, which no slot survives: notes the owner's, to report them. */
bool pg_note_slots_to_lose(struct pg *pg);
/* [S] Adds defects for the owner's slots that a move would lose, or that are idle. */
bool pg_check_foreign_slots(struct pg *pg, struct repl_defects *defects);

/* --- timelines.c. The first three need pg->control --- */
/* Returns where the segment of that name begins. `name` starts with PG_SEGMENT_DIGITS digits. */
struct repl_position pg_parse_segment(const struct pg *pg, const char *name);
/* The name of the segment that holds `lsn`, and its path in pg_wal. */
struct pg_path pg_segment_name(const struct pg *pg, uint32_t timeline, uint64_t lsn);
struct pg_path pg_segment_path(const struct pg *pg, uint32_t timeline, uint64_t lsn);
struct pg_path pg_history_path(const struct pg *pg, uint32_t timeline);
/* Reads a timeline's history file. A missing one is an empty history. */
bool pg_read_history(struct pg *pg, uint32_t timeline, struct repl_history *ret);
bool pg_repair_history(struct pg *pg); /* [S] Writes call->history if the server's file is gone. */
bool pg_write_history(struct pg *pg, uint32_t timeline); /* Writes it in any case. */
bool pg_scan_timelines(struct pg *pg); /* Sets pg->newest_timeline and pg->target_timeline. */
/* Writes a history file for each number below `next` that has none, so a promotion takes `next`. */
bool pg_fill_timelines(struct pg *pg, uint32_t present, uint32_t next);
/* Call after the promotion to `timeline`: lets standbys stream through the timeline before it. */
bool pg_keep_short_timeline(struct pg *pg, uint32_t timeline);
/* For a stopped server: renames the history files of later timelines, so recovery ignores them. */
bool pg_hide_timelines(struct pg *pg, uint32_t above);
/* The same for a newest one that is a filler or forks before the data, at which a start dies. */
bool pg_hide_foreign_timelines(struct pg *pg);

/* --- launch.c, stop.c, server.c --- */
#define PG_LOG_NAME "postgresql.log"
struct pg_path pg_last_bin_dir(struct pg *pg);  /* Of the server's last start, or "". */
struct pg_path pg_debian_folder(struct pg *pg); /* The configuration of pg_createcluster, or "". */
bool pg_spawn_server(struct pg *pg); /* The last step of pg_start: by systemd, or as a child. */

bool pg_stop_fast(struct pg *pg); /* A fast shutdown; returns when the last record is written. */

void pg_reap(struct pg *pg);     /* Reaps a server that has exited, and sets pg->exit_reason. */
void pg_trim_log(struct pg *pg); /* Rotates PG_LOG_NAME, in the state folder, at 32 MiB. */
bool pg_has_stopped(const struct pg *pg); /* True also while it still sends WAL. */
bool pg_stop(struct pg *pg);              /* STOP */
bool pg_kill(struct pg *pg);              /* KILL */
bool pg_shut_down(struct pg *pg);    /* Stops it cleanly, leaves no process, changes no setting. */
bool pg_start_sealed(struct pg *pg); /* START_SEALED */
bool pg_start_primary(struct pg *pg, const struct repl_action *action); /* START_PRIMARY */
bool pg_clear_restore_marks(struct pg *pg); /* For a primary, which is no restored backup now. */
bool pg_start(struct pg *pg); /* Starts a stopped server as its files are, and does not wait. */
/* Waits until the server answers. Fails if recovery makes no progress for patience_ms. */
bool pg_await_start(struct pg *pg, unsigned patience_ms);

/* --- limits.c: max_connections and the like, which a standby needs as high as its primary --- */
/* On a command line, this argument and all after it are for one start only. */
#define PG_RAISED_MARK "--gtm.raised=on"
#define PG_RAISED_ARGS (PG_LIMITS + 1)
/* Appends the limits that must be raised to `argv`, which ends with NULL. They lie in `buffers`. */
void pg_raise_limits(struct pg *pg, const char **argv, struct pg_path buffers[PG_LIMITS]);
void pg_explain_pause(struct pg *pg, char error[REPL_TEXT_BYTES]); /* Why replay has paused. */
/* [S] Adds limits that differ from the primary's. `options` is the text of postmaster.opts. */
bool pg_check_limits(struct pg *pg, const char *options, struct repl_defects *defects);

/* --- defects.c, archive.c. pg_defect adds one defect, with a detail for people --- */
void pg_defect(struct repl_defects *defects, enum repl_defect kind, const char *fmt, ...)
    GTM_PRINTF(3, 4);
bool pg_find_defects(struct pg *pg); /* [S] Replaces pg->session.defects, unless it fails. */
/* [S] Adds the WAL archive's defects. The rightful primary also tracks and fills its holes. */
bool pg_check_archive(struct pg *pg, struct repl_defects *defects);

/* --- inspect.c, signs.c, followers.c --- */
bool pg_read_status(struct pg *pg); /* Reads pg->status from the running server. */
/* [S] Whether a sealed standby has replayed all that it has. It may read a newer status, and may
 * need several calls to return true. */
bool pg_is_still(struct pg *pg);
/* [S] In the same way: whether the server has read that commits are to wait for standbys. */
bool pg_commits_wait(struct pg *pg);
/* A whole inspection. It calls pg_read_folder itself, and reports failures in `findings`. */
void pg_inspect(struct pg *pg, struct repl_database *db, struct repl_findings *findings);

/* Call at the end of an inspection: sets db->signs and findings->server. */
void pg_find_signs(struct pg *pg, struct repl_database *db, struct repl_findings *findings);

/* [S] For a primary: sets db->followers and db->settled. */
bool pg_inspect_followers(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_reset_settled(struct pg *pg); /* Makes `settled` need a new proof. */

/* --- keeper.c, keeper_file.c --- */
/* Call at the end of each inspection, even a failed one: sets db->keeper and db->received. */
void pg_inspect_keeper(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
/* Logs in to the target of a switchover while writes go on. Nothing depends on its success. */
void pg_connect_target(struct pg *pg);
bool pg_start_keeper(struct pg *pg, const struct repl_action *action); /* KEEP */
bool pg_end_keeper(struct pg *pg);                                     /* END_KEEPER */
void pg_close_keeper(struct pg *pg);     /* Ends it and its connections. Its file stays. */
bool pg_drop_keeper_file(struct pg *pg); /* The keeper must not be running. */
/* Whether a start of this stopped server would recover up to `need`. */
bool pg_wal_reaches(struct pg *pg, struct repl_position need);
bool pg_wal_was_reset(struct pg *pg); /* Has pg_resetwal run since the server last did? */

/* --- hazards.c, diagnosis.c --- */
void pg_check_hazards(struct pg *pg); /* [S] Notes in pg->session what would hinder a failover. */
/* Whether `host` is a numeric address of this host, and nothing listens at that port. */
bool pg_is_port_closed(const char *host, uint16_t port);
/* Counts the segments up to that timeline that wait for the archiver. */
unsigned pg_count_unarchived(struct pg *pg, uint32_t last_timeline);

/* [S] For a standby with `db` filled in: finds out why it does not stream. Never waits. */
void pg_diagnose_stream(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_end_diagnosis(struct pg *pg); /* Kills its tool, and forgets what it has found. */
/* Whether this standby streams again only after a restart, which the next FOLLOW then makes. */
bool pg_needs_restart(const struct pg *pg);
uint64_t pg_ask_oldest_wal(struct pg *pg, int member); /* Where its WAL begins; 0: no answer. */

/* --- set_up.c --- */
bool pg_write_passfile(struct pg *pg); /* Saves call->password for libpq; needs one, or the file. */
bool pg_set_up(struct pg *pg, const struct repl_action *action); /* SET_UP */
/* Whether gtm's rules in pg_hba.conf let its role in, and which REPL_BY_* they demand. */
bool pg_writes_rules(const struct pg *pg, unsigned *ret_protection);
/* Whether SET_UP would set wal_log_hints: the first one does, if no rewind would be possible. */
bool pg_wants_hints(struct pg *pg);
bool pg_stamp_epoch(struct pg *pg, const struct repl_action *action); /* [S] STAMP */
/* [S] Updates set_up, has_tables and defects of the session, when due. */
bool pg_check_set_up(struct pg *pg);
/* For a primary: whether SET_UP has a member's new address to let in. Never waits. */
bool pg_has_new_address(struct pg *pg, const struct repl_database *db);
void pg_end_lookup(struct pg *pg); /* Kills the lookup of those addresses, and drops its result. */

/* --- ledger.c, adopt.c --- */
/* A row that waits for a lock would keep its session after we have given it up. */
#define PG_LEDGER_OPTIONS "-c search_path=pg_catalog,pg_temp -c lock_timeout=1000" PG_KEEPALIVES
bool pg_run_ledger_task(struct pg *pg, struct repl_ledger_task *task); /* Any task of driver.h. */
/* Runs a WRITE or READ in pg->session.conn, and disconnects if that fails. */
bool pg_run_ledger_rows(struct pg *pg, struct repl_ledger_task *task);

/* [S], or for an empty folder: describes what an adoption would change, and changes nothing. */
bool pg_preview_adoption(struct pg *pg, struct repl_outlook *ret);
/* [S] Adds the members to the owner's synchronous_standby_names, before standbys change names. */
bool pg_widen_standby_names(struct pg *pg);
/* Fails unless that member has this database, and lets gtm's role stream. */
bool pg_prove_login(struct pg *pg, int member);

/* --- roles.c: for a running server --- */
/* Reads the status, and fails unless the server has that role. */
bool pg_expect_role(struct pg *pg, enum repl_role role);
bool pg_arm(struct pg *pg, struct repl_quorum quorum); /* ARM */
bool pg_seal(struct pg *pg);                           /* SEAL */
bool pg_await_still(struct pg *pg); /* Waits for pg_is_still, as long as replay advances. */
/* [S] Makes a standby's recovery aim at the timeline that it is on. May seal and restart it. */
bool pg_leave_unreached_timelines(struct pg *pg);
/* Makes action->member the upstream. Unless `running` [S], it changes only the files. */
bool pg_set_upstream(struct pg *pg, const struct repl_action *action, bool running);
bool pg_follow(struct pg *pg, const struct repl_action *action);  /* FOLLOW */
bool pg_checkpoint(struct pg *pg);                                /* CHECKPOINT */
bool pg_promote(struct pg *pg, const struct repl_action *action); /* PROMOTE */

/* --- rejoin.c and the files of rejoin_int.h; tail.c --- */
bool pg_rejoin(struct pg *pg, const struct repl_action *action); /* REWIND and REBUILD */
/* Ends a rewind or copy that was cut off: the member is whole again if its data is untouched. */
bool pg_close_rewind(struct pg *pg);
bool pg_holds_nothing(struct pg *pg); /* Is the data folder as empty as a new volume? */
/* Adds what would stop a rewind or rebuild of this member, or from it. */
bool pg_check_rejoin(struct pg *pg, struct repl_defects *defects);
/* Call after pg_diagnose_stream: starts fetching archived WAL, and clears wal_gone meanwhile. */
void pg_catch_up(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
void pg_end_catch_up(struct pg *pg); /* Kills a fetch that runs. Fetched segments stay. */
#define PG_SPARE_BYTES      (UINT64_C(64) << 20)
#define PG_TAIL_LEAST_BYTES (UINT64_C(1) << 30)
/* Saves the WAL from `fork` to the end of `timeline`, and counts its commits except `heartbeat`'s.
 * It takes up to half of the free space, or `least_bytes` if that is more and fits, and always
 * leaves PG_SPARE_BYTES. The rest is only counted. Use PG_TAIL_LEAST_BYTES before deleting WAL. */
bool pg_keep_tail(struct pg *pg, struct repl_position fork, uint32_t timeline,
                  struct pg_relation heartbeat, uint64_t least_bytes);
/* Call after that: saves the rows of the tail's commits (lost_int.h), if it has any. The sealed
 * server has replayed up to `end`, which is zero if it does not run. */
bool pg_keep_tail_rows(struct pg *pg, struct repl_position fork, struct repl_position end);
/* For a log voter, which copies its tail into this folder itself and cannot count its commits. */
struct pg_path pg_tail_folder(const struct pg *pg, struct repl_position fork);
bool pg_note_tail(struct pg *pg, struct repl_position fork, uint64_t bytes);
/* Reads the summary of the newest tail into a zeroed *ret, if there is one. */
void pg_read_last_tail(struct pg *pg, struct repl_tail *ret);

#endif
