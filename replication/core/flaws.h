/* SPDX-License-Identifier: Apache-2.0
 *
 * Defects: what a driver finds unsafe or costly in its database's setup. A defect is a kind with a
 * short detail, and each kind has fixed sentences for people. To add a kind, add a name here and a
 * row in defect_kinds.c, which also says what each means. Pure; any thread; nothing is allocated.
 */
#ifndef GTM_REPLICATION_CORE_FLAWS_H
#define GTM_REPLICATION_CORE_FLAWS_H

#include "gtm/model/codec.h"
#include "replication/core/parity.h"

/* The gravest first. Documents store the names, not the numbers. */
enum repl_flaw {
    REPL_FLAW_DAMAGED = 0,
    REPL_FLAW_FSYNC,
    REPL_FLAW_COMMIT,
    REPL_FLAW_TWIN_NAME,
    REPL_FLAW_COMMIT_OVERRIDE,
    REPL_FLAW_SUBSCRIPTION,
    REPL_FLAW_UNLOGGED,
    REPL_FLAW_LIBRARIES,
    REPL_FLAW_COLLATION,
    REPL_FLAW_RECOVERY_TARGET,
    REPL_FLAW_UNWRITABLE,
    REPL_FLAW_NO_RELOAD,
    REPL_FLAW_NO_RESTART,
    REPL_FLAW_READ_ONLY,
    REPL_FLAW_CLIENTS,
    REPL_FLAW_TLS,
    REPL_FLAW_WEAK_RULES,
    REPL_FLAW_WEAK_STREAM,
    REPL_FLAW_NO_REPLIES,
    REPL_FLAW_REMOTE_APPLY,
    REPL_FLAW_LOG_FILLS,
    REPL_FLAW_LOG_PORT,
    REPL_FLAW_ARCHIVE_HOLE,
    REPL_FLAW_ARCHIVER,
    REPL_FLAW_FULL_PAGES,
    REPL_FLAW_WAL_LEVEL,
    REPL_FLAW_HOT_STANDBY,
    REPL_FLAW_LOGICAL_SLOTS,
    REPL_FLAW_PUBLISHED,
    REPL_FLAW_UNSCANNED,
    REPL_FLAW_IDLE_SLOTS,
    REPL_FLAW_PHYSICAL_SLOTS,
    REPL_FLAW_SLOTS_GONE,
    REPL_FLAW_SLOT_LOST,
    REPL_FLAW_WAL_NOT_KEPT,
    REPL_FLAW_DELAY_SLOT,
    REPL_FLAW_WAL_KEPT,
    REPL_FLAW_NO_SLOT,
    REPL_FLAW_SLOTS_FAILED,
    REPL_FLAW_PREPARED,
    REPL_FLAW_OLD_PROGRAM,
    REPL_FLAW_PENDING_RESTART,
    REPL_FLAW_OUTSIDE_UNIT,
    REPL_FLAW_LIMITS_LOWERED,
    REPL_FLAW_LIMITS_LOW,
    REPL_FLAW_LIMITS_HIGH,
    REPL_FLAW_SENDERS,
    REPL_FLAW_COMMAND_LINE,
    REPL_FLAW_FILE_RIGHTS,
    REPL_FLAW_UNREADABLE,
    REPL_FLAW_NO_REBUILD,
    REPL_FLAW_RESTORE_FAILED,
    REPL_FLAW_SET_ASIDE,
    REPL_FLAW_NO_HINTS,
    REPL_FLAW_HINTS_PENDING,
    REPL_FLAW_CASCADE,
    REPL_FLAW_NO_CHECKPOINT,
    REPL_FLAW_NO_LOOKUP,
    REPL_FLAW_PROGRAMS,
    REPL_FLAW_ENVIRONMENT,
    REPL_FLAW_RESOURCES,
    REPL_FLAW_KEEP_SIZE,
    REPL_FLAW_SLOW_SETTINGS,
    REPL_FLAW_UNSAVED,
    REPL_FLAW_LOGINS,
    REPL_FLAW_MODULES,
    REPL_FLAW_DATABASES,
    REPL_FLAW_MAXMEMORY,
    REPL_FLAW_PRIORITY,
    REPL_FLAW_TLS_PORT,
    REPL_FLAW_REPLICA_EVICTS,
    REPL_FLAW_LESS_DURABLE,
    REPL_FLAW_SETTINGS_DIFFER,
    REPL_FLAW_MIN_REPLICAS,
    REPL_FLAW_REPLICA_BUFFER,
    REPL_FLAW_WRITABLE,
    REPL_FLAW_IN_BACKUPS,
    REPL_FLAW_START_FILE,
    REPL_FLAW_STRANGERS,
    REPL_FLAW_NO_DISK,
    REPL_FLAW_ACKERS, /* from here to REPL_DEFECT_KILLED_COMMITS: MySQL's and MariaDB's */
    REPL_FLAW_REQUIRED,
    REPL_FLAW_KILLED_SEEN,
    REPL_FLAW_OPTION_FILE,
    REPL_FLAW_FLUSH,
    REPL_FLAW_ENGINES,
    REPL_FLAW_UNLISTED,
    REPL_FLAW_INCOMPLETE,
    REPL_FLAW_ADMINS,
    REPL_FLAW_BYPASS,
    REPL_FLAW_BACKLOG,
    REPL_FLAW_REBUILD_SPACE,
    REPL_FLAW_FILE_OWNER,
    REPL_FLAW_EVENTS,
    REPL_FLAW_PAUSED,
    REPL_FLAW_APPLIER,
    REPL_FLAW_NO_LOGIN,
    REPL_FLAW_FROZEN,
    REPL_FLAW_SHUTDOWN,
    REPL_FLAW_KILLED_COMMITS,
    REPL_FLAW_NO_LOOK,
    REPL_FLAW_UNCHECKED,
    /* These follow from the rest of the reports: no driver adds them. */
    REPL_FLAW_QUORUM_LAPSED,
    REPL_FLAW_RAN_RESTORED,
    REPL_FLAW_SET_BACK,
    REPL_FLAW_TROUBLE,
    REPL_FLAW_VERSION,
    REPL_FLAW_SLOTS_UNSYNCED,
    REPL_FLAW_SETTINGS_LOW,
    REPL_FLAW_PRELOADS,
    REPL_FLAW_NO_ARCHIVE,
    REPL_FLAW_OTHER_ARCHIVE,
    REPL_FLAW_BASE_BACKUP,
    REPL_FLAW_READERS,
    REPL_FLAW_LOG_GAP,
    REPL_FLAW_NO_BRAKE,
    REPL_FLAW_DELAYED,
    REPL_FLAWS
};

#define REPL_PROFILE_BYTES 896
#define REPL_DETAIL_BYTES  128
/* The defects of one member, and the facts about its setup that others compare. Zero it first. */
struct repl_flaws {
    uint64_t kinds[2];      /* a bit for each kind, so none is ever left out */
    char details[1024];     /* packed; cut when the space runs out */
    char accepted[160];     /* names of kinds that its owner lets gtm fail over with */
    uint32_t archive_holes; /* files that the archive may lack */
    uint16_t version;       /* the server's major version; 0 = unknown */
    bool archives;          /* it archives its WAL */
    bool fetches;           /* it archives, and has a command that reads the archive */
    bool restores;          /* its rebuild starts from a backup */
    bool tls; /* its port speaks only TLS, and it logs every connection that does not */
    char profile[REPL_PROFILE_BYTES]; /* its driver's own text, for standbys to compare with */
    bool checked;                     /* the server has answered: else nothing is known */
    struct repl_parity parity;        /* repl_defects_add_all leaves it alone */
};

/* What a fix needs in order to take effect. */
enum repl_takes { REPL_TAKES_NOTHING = 0, REPL_TAKES_RELOAD, REPL_TAKES_RESTART };
/* In which moves a defect loses data. */
enum repl_loses {
    REPL_LOSES_NOTHING = 0,
    REPL_LOSES_IN_FAILOVER, /* a switchover hands it over */
    REPL_LOSES_IN_MOVE      /* in a failover and in a switchover */
};
/* The sentences and the rules for one kind. */
struct repl_flaw_kind {
    const char *word;        /* in documents, and in gtm.accept */
    const char *found;       /* what was found; the detail follows it */
    const char *cost, *mend; /* the consequence, and what to do */
    enum repl_takes takes;
    bool note;        /* it endangers neither data nor a failover */
    bool voids_seal;  /* a primary that has it acknowledges writes that no voter holds */
    bool in_move;     /* of a primary: shown when it is moved */
    bool in_takeover; /* of a standby: shown when it is the target */
    /* A standby that has it is refused for a switchover, and no automatic failover chooses it. An
     * operator's failover may, and gtm.accept on that standby lifts all of this. So does the same
     * defect with the same detail on the primary. */
    bool no_target;
    /* What a move loses although the new primary has all acknowledged WAL. gtm.accept does not
     * hide it. `lost` names it, and the detail follows: "the rows of the unlogged tables". */
    enum repl_loses loses;
    const char *lost;
    bool lost_writes; /* these are acknowledged writes */
    bool of_target;   /* the target's defect counts, not the primary's */
    bool of_both;     /* the defect of either counts */
};
extern const struct repl_flaw_kind repl_flaw_kinds[REPL_FLAWS];

/* Adds a defect. detail may be "". The details of one kind are joined by commas. */
void repl_flaw_add(struct repl_flaws *flaws, enum repl_flaw kind, const char *detail);
/* Adds the kinds and details of `more`, and copies no other field. */
void repl_flaws_add_all(struct repl_flaws *flaws, const struct repl_flaws *more);
/* Returns the kind with that name, or REPL_DEFECTS. */
enum repl_flaw repl_flaw_find(const char *word);
static inline bool repl_flaw_has(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    return flaws->kinds[kind / 64] >> kind % 64 & 1;
}
static inline bool repl_flaws_any(const struct repl_flaws *flaws)
{
    return flaws->kinds[0] || flaws->kinds[1];
}
/* Removes a defect. Its detail stays in `details`, but is not printed. */
static inline void repl_flaw_remove(struct repl_flaws *flaws, enum repl_flaw kind)
{
    flaws->kinds[kind / 64] &= ~(UINT64_C(1) << kind % 64);
}
/* Returns true if `accepted` lists that kind, whether or not the member has the defect. */
bool repl_flaw_accepted(const struct repl_flaws *flaws, enum repl_flaw kind);
/* Returns the detail of that kind, borrowed from `defects`, or "". */
const char *repl_flaw_detail(const struct repl_flaws *flaws, enum repl_flaw kind);
/* Describes a defect with its detail: "synchronous_commit is below on for role x". Returns out. */
#define REPL_FOUND_BYTES (REPL_DETAIL_BYTES + 96)
const char *repl_flaw_found(const struct repl_flaws *flaws, enum repl_flaw kind,
                            char out[REPL_FOUND_BYTES]);
/* Returns a defect that a restart of the server would fix, or REPL_DEFECTS. */
enum repl_flaw repl_flaws_restart_reason(const struct repl_flaws *flaws);
/* Describes all defects in one line. Details are shortened before a kind is left out. */
void repl_flaws_advise(const struct repl_flaws *flaws, char *out, size_t bytes);
/* Does the same with the `lost` text of each defect, which each must have. */
void repl_flaws_name_losses(const struct repl_flaws *flaws, char *out, size_t bytes);

/* The codec. It ignores the kinds of a later version. */
extern const struct gtm_codec_field repl_flaws_fields[];

#endif
