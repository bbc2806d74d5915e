/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent's side of the commit library (replication/sync_commit), and the other settings that
 * decide whether a commit waits for the standbys.
 *
 * A server that is told to preload a missing library refuses every login. So the library and the
 * one file that names it both lie in PG_LOCAL_FOLDER, where a snapshot has both and a backup or an
 * upgrade neither. postgresql.auto.conf only includes that file if it exists. The agent names the
 * library only after a session has loaded it, and stops naming it when a login fails because of it.
 *
 * Threads and errors are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_SYNC_COMMIT_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_SYNC_COMMIT_INT_H

#include "replication/core/member/pg_conf.h"
#include "replication/driver/driver.h"

struct pg;

/* The library for each major version that this gtm was built for. The last row is zero. */
struct pg_library_build {
    unsigned version;
    const unsigned char *bytes;
    size_t len;
};
extern const struct pg_library_build pg_library_builds[];

/* What the agent knows of the library in its server. */
struct pg_library {
    pid_t checked_pid; /* the postmaster that the rest is about */
    uint64_t due_ms, retry_ms;
    bool refused;                    /* a login has failed because of the library */
    bool active;                     /* new sessions load it */
    char missing[REPL_DETAIL_BYTES]; /* why some new sessions do not; "" = all do */
    char verified_until[32];         /* sessions that began up to this Unix time have it */
    char lacking[REPL_DETAIL_BYTES]; /* the oldest session without it; "" = none */
};

/* The sessions that commit without waiting, for as long as a failover may lose such a commit. */
struct pg_unconfirmed {
    char announcement[PG_UNCONFIRMED_BYTES]; /* the last that was read */
    uint64_t announced_ms;
    uint64_t last_lsn;           /* all their commits lie before it; 0 = not known yet */
    char who[REPL_DETAIL_BYTES]; /* "" = there are none */
};

/* --- sync_commit.c --- */
/* Call at the end of each inspection, even a failed one. Installs or repairs the library, and adds
 * a defect while some sessions lack it. */
void pg_inspect_library(struct pg *pg, const struct repl_database *db,
                        struct repl_defects *defects);
/* Brings PG_FORMER_PRIMARY up to date, if it can. Call it also before the server starts. */
void pg_mark_former_primary(struct pg *pg);
/* Call with the error of each login at this member's own server. */
void pg_note_login_error(struct pg *pg, const char *text);
/* Adds what an adoption would change to `ret`. */
void pg_preview_library(struct pg *pg, struct repl_outlook *ret);
/* Makes new sessions do without the library. */
bool pg_withdraw_library(struct pg *pg);

/* --- unconfirmed.c --- */
/* Call in the same way, after all other checks. Adds a defect for the sessions that have announced
 * themselves, and lets them go on without waiting while etcd has such a defect. */
void pg_inspect_unconfirmed(struct pg *pg, const struct repl_database *db,
                            struct repl_defects *defects);
/* For a former primary: whether the library's record proves that no client has heard of a commit
 * from `lsn` on. It proves nothing after a reboot, or if the failover's plan has named a loss. */
bool pg_is_unacknowledged(struct pg *pg, uint64_t lsn);
/* [S] On the primary of a synchronous group: makes one subscription wait for the standbys, unless
 * its owner accepts the loss. Returns whether it has changed one. */
bool pg_make_subscription_wait(struct pg *pg);

#endif
