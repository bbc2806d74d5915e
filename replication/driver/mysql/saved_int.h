/* SPDX-License-Identifier: Apache-2.0
 *
 * What the driver keeps on disk. struct ms owns it, and mysql.c loads and saves it. See
 * mysql_int.h, which also has the rules M1 to M6.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_SAVED_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_SAVED_INT_H

#include "replication/driver/driver.h"

/* The newest row of gtm.generation, with the forks before it. */
struct ms_generation {
    uint32_t number; /* 0 = there is none */
    int64_t epoch;
    uint64_t system_id, began; /* the second: the position at which it began */
    bool mine;                 /* this member wrote the row */
    uint32_t files;            /* identifies the data files in which it was found */
    struct repl_history history;
};

/* The contents of mind.json in the state folder, whose keys are these names. All zero at first. */
struct ms_saved_state {
    bool writer;       /* it is the primary, or was when it ended */
    bool closed;       /* by STOP or KILL, and not started since */
    bool crashed;      /* it was a primary, and may have commits that it never finished */
    bool torn, forgot; /* a rebuild is unfinished; it may lack what it has acknowledged (M4) */
    /* As the primary it may have acknowledged writes that no voter has: because a non-member did,
     * or because commits did not wait. That holds until a later commit is confirmed, or it
     * follows. */
    bool strangers, unconfirmed;
    bool was_empty;     /* it had no data before the unfinished copy */
    bool events_paused; /* gtm has switched its event scheduler off */
    uint32_t delay_s;   /* that its owner has given its stream */
    bool strayed;       /* MariaDB: somebody has made it follow another server than the primary */
    uint64_t errant;    /* transactions that the primary lacked at the last comparison */
    /* The start of the process that was opened for writes, closed by STOP or sent to `upstream`. */
    uint64_t began;
    char upstream[REPL_NAME_BYTES];
    uint32_t ahead;     /* the group's timeline, if `upstream` was not its primary (M6); else 0 */
    uint32_t server_id; /* its own, while it has a temporary one; else 0 */
    uint32_t timeline;  /* as last seen */
    struct repl_position by_hand;     /* where it was made a primary without gtm; or zero */
    uint32_t accounts, stream;        /* hashes of what they were set up with */
    uint16_t demands;                 /* enum repl_protection, of those accounts */
    char options[REPL_OPTIONS_BYTES]; /* of TLS, as the owner had them for replication */
    struct repl_tail tail;
    struct ms_generation generation;
    uint32_t definitions;          /* ms_check's, when the accounts were made */
    uint64_t buried;               /* MariaDB: errant transactions that its applier has gone past */
    uint64_t opened;               /* the start of the last process that was a primary */
    uint64_t read_only_after;      /* gtm has made sessions after this id read-only; or 0 */
    uint64_t max_connections;      /* the owner's, while gtm has changed it; else 0 */
    uint64_t limited;              /* the start of the process in which it has */
    bool resetting;                /* errant.c may have emptied its set of GTIDs */
    bool has_old_data;             /* folder.c keeps its data from before a copy */
    char lacks[REPL_DETAIL_BYTES]; /* rows that its GTIDs count, until it is rebuilt; "" = none */
    bool revoking;                 /* privileges.c has yet to end the sessions of some accounts */
    uint32_t events_timeline;      /* on which it has taken the events over */

    /* See unlogged_int.h. */
    uint64_t mark, wanted_mark;       /* of its data; of the primary's */
    uint32_t mark_files;              /* the generation's `files` that the first was read from */
    char unlogged[REPL_DETAIL_BYTES]; /* as the primary: an account or table under suspicion */
    bool lacks_dump;                  /* it has taken GTIDs without their transactions */
    bool has_extra;                   /* it has followed with a suspicion, or a newer mark */
    bool keeps_old_data;              /* the data from before its copy is not to be deleted */
    uint32_t copies;                  /* that it has got for this reason */
    uint64_t copied_s;                /* the last of them, Unix time */
};

#endif
