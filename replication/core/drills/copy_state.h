/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent reports of copies of its member (copy.h). Plain data.
 */
#ifndef GTM_REPLICATION_CORE_DRILLS_COPY_STATE_H
#define GTM_REPLICATION_CORE_DRILLS_COPY_STATE_H

#include "gtm/model/operation.h"

#define REPL_COPY_CHECKS_MAX 32

/* Whether the agent makes copies. */
enum repl_copy_offer {
    REPL_COPY_UNKNOWN = 0,
    REPL_COPY_OFFERED,
    REPL_COPY_FORBIDDEN, /* by the node file */
    REPL_COPY_NO_DRIVER,
    REPL_COPY_OFFERS
};
/* How far a copy has come. */
enum repl_copy_step {
    REPL_COPY_GONE = 0, /* the agent has checked that no process and no file is left */
    REPL_COPY_COPYING,
    REPL_COPY_VERIFYING, /* only of a restore: the WAL archive is read */
    REPL_COPY_STARTING,
    REPL_COPY_PROMOTING,
    REPL_COPY_ASKING, /* the checks run */
    REPL_COPY_REMOVING,
    REPL_COPY_STEPS
};
/* How a copy has ended. */
enum repl_copy_end {
    REPL_COPY_OPEN = 0, /* it has not */
    REPL_COPY_ANSWERED, /* promoted, and each check has its letter */
    REPL_COPY_FAILED,
    REPL_COPY_NO_SPACE,   /* nothing was made */
    REPL_COPY_GAVE_WAY,   /* its member or the disk was needed, or it was withdrawn */
    REPL_COPY_BROKEN_OFF, /* its order was not renewed, or its agent ended */
    REPL_COPY_ENDS
};

/* The disk space that a copy would take, and that there is. */
struct repl_copy_space {
    uint64_t data_bytes, free_bytes, disk_bytes; /* disk_bytes 0 = not measured */
    char obstacle[GTM_OPERATION_TEXT_BYTES];     /* why none can be made, and what to do */
    bool has_backups;                            /* the node file names a backup program */
};

/* What has shown that the restored files are intact. */
enum repl_copy_proof {
    REPL_COPY_UNPROVEN = 0,
    REPL_COPY_PAGES, /* the data checksums of tables and indexes */
    REPL_COPY_FILES, /* the backup's checksum of every file */
    REPL_COPY_PROOFS
};

/* What is known so far of a copy that is restored from a backup. 0 = not known. */
struct repl_copy_restore {
    char backup[64];
    /* Unix times: the end of that backup; the recovery target, which is 0 also if recovery stops at
     * the end of the backup; the last commit that was replayed; the last one in the archive. */
    int64_t backup_ms, target_ms, reached_ms, archived_ms;
    /* How old that backup and that last commit in the archive were when the agent checked. */
    uint64_t age_ms, point_ms;
    uint64_t verified_bytes, replayed_bytes; /* of WAL */
    uint32_t verify_ms;
    enum repl_copy_proof proof;
};

/* The last copy. It is reported while it or its order exists. */
struct repl_copy {
    char operation[GTM_OPERATION_ID_BYTES]; /* "" = none */
    enum repl_copy_step step;
    enum repl_copy_end end;
    char why[GTM_OPERATION_TEXT_BYTES]; /* of that end; ANSWERED: of the first check that failed */
    char folder[256];                   /* cut to fit */
    uint32_t percent;                   /* of COPYING */
    uint64_t bytes;
    uint32_t copy_ms, start_ms, promote_ms, ask_ms, remove_ms; /* 0 = that step has not ended */
    /* A letter for each check: (t)rue, (f)alse or null or not one row, (e)rror. */
    char answers[REPL_COPY_CHECKS_MAX + 1];
    bool walled; /* the kernel keeps it from writing outside its folder */
    struct repl_copy_restore restore;
};

#endif
