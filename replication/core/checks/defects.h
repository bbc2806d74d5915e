/* SPDX-License-Identifier: Apache-2.0
 *
 * Defects: what a driver finds unsafe or costly in its database's setup. A defect is a kind with a
 * short detail, and each kind has fixed sentences for people. To add a kind, add a name here and a
 * row in defect_kinds.c, which also says what each means. Pure; any thread; nothing is allocated.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_DEFECTS_H
#define GTM_REPLICATION_CORE_CHECKS_DEFECTS_H

#include "gtm/model/codec.h"
#include "replication/core/checks/parity.h"

/* The gravest first. Documents store the names, not the numbers. */
enum repl_defect {
    REPL_DEFECT_DAMAGED = 0,
    REPL_DEFECT_FSYNC,
    REPL_DEFECT_COMMIT,
    REPL_DEFECT_SAME_NAME,
    REPL_DEFECT_COMMIT_OVERRIDE,
    REPL_DEFECT_NO_COMMIT_LIBRARY,
    REPL_DEFECT_EARLIER_SESSIONS,
    REPL_DEFECT_SUBSCRIPTION,
    REPL_DEFECT_UNLOGGED,
    REPL_DEFECT_LIBRARIES,
    REPL_DEFECT_COLLATION,
    REPL_DEFECT_RECOVERY_TARGET,
    REPL_DEFECT_UNWRITABLE,
    REPL_DEFECT_NO_RELOAD,
    REPL_DEFECT_NO_RESTART,
    REPL_DEFECT_READ_ONLY,
    REPL_DEFECT_CLIENTS,
    REPL_DEFECT_TLS,
    REPL_DEFECT_PLAIN,
    REPL_DEFECT_UNVERIFIED,
    REPL_DEFECT_WEAK_RULES,
    REPL_DEFECT_WEAK_STREAM,
    REPL_DEFECT_NO_REPLIES,
    REPL_DEFECT_REMOTE_APPLY,
    REPL_DEFECT_LOG_FILLS,
    REPL_DEFECT_LOG_PORT,
    REPL_DEFECT_ARCHIVE_HOLE,
    REPL_DEFECT_ARCHIVER,
    REPL_DEFECT_FULL_PAGES,
    REPL_DEFECT_WAL_LEVEL,
    REPL_DEFECT_HOT_STANDBY,
    REPL_DEFECT_LOGICAL_SLOTS,
    REPL_DEFECT_PUBLISHED,
    REPL_DEFECT_UNSCANNED,
    REPL_DEFECT_IDLE_SLOTS,
    REPL_DEFECT_PHYSICAL_SLOTS,
    REPL_DEFECT_SLOTS_GONE,
    REPL_DEFECT_SLOT_LOST,
    REPL_DEFECT_WAL_NOT_KEPT,
    REPL_DEFECT_DELAY_SLOT,
    REPL_DEFECT_WAL_KEPT,
    REPL_DEFECT_NO_SLOT,
    REPL_DEFECT_SLOTS_FAILED,
    REPL_DEFECT_PREPARED,
    REPL_DEFECT_OLD_PROGRAM,
    REPL_DEFECT_PENDING_RESTART,
    REPL_DEFECT_OUTSIDE_UNIT,
    REPL_DEFECT_LIMITS_LOWERED,
    REPL_DEFECT_LIMITS_LOW,
    REPL_DEFECT_LIMITS_HIGH,
    REPL_DEFECT_SENDERS,
    REPL_DEFECT_COMMAND_LINE,
    REPL_DEFECT_FILE_RIGHTS,
    REPL_DEFECT_UNREADABLE,
    REPL_DEFECT_NO_REBUILD,
    REPL_DEFECT_RESTORE_FAILED,
    REPL_DEFECT_SET_ASIDE,
    REPL_DEFECT_NO_HINTS,
    REPL_DEFECT_HINTS_PENDING,
    REPL_DEFECT_TLS_PENDING,
    REPL_DEFECT_CASCADE,
    REPL_DEFECT_NO_CHECKPOINT,
    REPL_DEFECT_NO_LOOKUP,
    REPL_DEFECT_PROGRAMS,
    REPL_DEFECT_ENVIRONMENT,
    REPL_DEFECT_RESOURCES,
    REPL_DEFECT_KEEP_SIZE,
    REPL_DEFECT_SLOW_SETTINGS,
    REPL_DEFECT_UNSAVED,
    REPL_DEFECT_LOGINS,
    REPL_DEFECT_MODULES,
    REPL_DEFECT_DATABASES,
    REPL_DEFECT_MAXMEMORY,
    REPL_DEFECT_PRIORITY,
    REPL_DEFECT_TLS_PORT,
    REPL_DEFECT_REPLICA_EVICTS,
    REPL_DEFECT_LESS_DURABLE,
    REPL_DEFECT_SETTINGS_DIFFER,
    REPL_DEFECT_MIN_REPLICAS,
    REPL_DEFECT_REPLICA_BUFFER,
    REPL_DEFECT_WRITABLE,
    REPL_DEFECT_IN_BACKUPS,
    REPL_DEFECT_START_FILE,
    REPL_DEFECT_NON_MEMBERS,
    REPL_DEFECT_NO_DISK,
    REPL_DEFECT_ACKERS, /* from here to REPL_DEFECT_KILLED_COMMITS: MySQL's and MariaDB's */
    REPL_DEFECT_REQUIRED,
    REPL_DEFECT_KILLED_SEEN,
    REPL_DEFECT_OPTION_FILE,
    REPL_DEFECT_FLUSH,
    REPL_DEFECT_ENGINES,
    REPL_DEFECT_UNLISTED,
    REPL_DEFECT_INCOMPLETE,
    REPL_DEFECT_BYPASSED_LOG,
    REPL_DEFECT_KEPT_DATA,
    REPL_DEFECT_ADMINS,
    REPL_DEFECT_BACKLOG,
    REPL_DEFECT_REBUILD_SPACE,
    REPL_DEFECT_FILE_OWNER,
    REPL_DEFECT_EVENTS,
    REPL_DEFECT_PAUSED,
    REPL_DEFECT_APPLIER,
    REPL_DEFECT_NO_LOGIN,
    REPL_DEFECT_FROZEN,
    REPL_DEFECT_SHUTDOWN,
    REPL_DEFECT_KILLED_COMMITS,
    REPL_DEFECT_NO_INSPECTION,
    REPL_DEFECT_UNCHECKED,
    /* These follow from the rest of the reports: no driver adds them. */
    REPL_DEFECT_QUORUM_LAPSED,
    REPL_DEFECT_RAN_RESTORED,
    REPL_DEFECT_UNWATCHED,
    REPL_DEFECT_SET_BACK,
    REPL_DEFECT_AGENT_ERROR,
    REPL_DEFECT_VERSION,
    REPL_DEFECT_SLOTS_UNSYNCED,
    REPL_DEFECT_SETTINGS_LOW,
    REPL_DEFECT_PRELOADS,
    REPL_DEFECT_NO_ARCHIVE,
    REPL_DEFECT_OTHER_ARCHIVE,
    REPL_DEFECT_BASE_BACKUP,
    REPL_DEFECT_READERS,
    REPL_DEFECT_LOG_GAP,
    REPL_DEFECT_NO_RESTART_STANDBY,
    REPL_DEFECT_DELAYED,
    REPL_DEFECTS
};

#define REPL_PROFILE_BYTES 896
#define REPL_DETAIL_BYTES  128
/* The defects of one member, and the facts about its setup that others compare. Zero it first. */
struct repl_defects {
    uint64_t kinds[3];      /* a bit for each kind, so none is ever left out */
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
struct repl_defect_kind {
    const char *name;       /* in documents, and in gtm.accept */
    const char *found;      /* what was found; the detail follows it */
    const char *cost, *fix; /* the consequence, and what to do */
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
extern const struct repl_defect_kind repl_defect_kinds[REPL_DEFECTS];

/* Adds a defect. detail may be "". The details of one kind are joined by commas. */
void repl_defect_add(struct repl_defects *defects, enum repl_defect kind, const char *detail);
/* Adds the kinds and details of `more`, and copies no other field. */
void repl_defects_add_all(struct repl_defects *defects, const struct repl_defects *more);
/* Returns the kind with that name, or REPL_DEFECTS. */
enum repl_defect repl_defect_find(const char *name);
static inline bool repl_defect_has(const struct repl_defects *defects, enum repl_defect kind)
{
    return defects->kinds[kind / 64] >> kind % 64 & 1;
}
static inline bool repl_defects_any(const struct repl_defects *defects)
{
    return defects->kinds[0] || defects->kinds[1] || defects->kinds[2];
}
/* Whether a failover's plan counts the commits of sessions with a lower synchronous_commit. */
static inline bool repl_defects_skip_waits(const struct repl_defects *defects)
{
    return repl_defect_has(defects, REPL_DEFECT_COMMIT) ||
           repl_defect_has(defects, REPL_DEFECT_COMMIT_OVERRIDE);
}
/* Removes a defect. Its detail stays in `details`, but is not printed. */
static inline void repl_defect_remove(struct repl_defects *defects, enum repl_defect kind)
{
    defects->kinds[kind / 64] &= ~(UINT64_C(1) << kind % 64);
}
/* Returns true if `accepted` lists that kind, whether or not the member has the defect. */
bool repl_defect_accepted(const struct repl_defects *defects, enum repl_defect kind);
/* Returns the detail of that kind, borrowed from `defects`, or "". */
const char *repl_defect_detail(const struct repl_defects *defects, enum repl_defect kind);
/* Describes a defect with its detail: "synchronous_commit is below on for role x". Returns out. */
#define REPL_DEFECT_BYTES (REPL_DETAIL_BYTES + 96)
const char *repl_defect_text(const struct repl_defects *defects, enum repl_defect kind,
                             char out[REPL_DEFECT_BYTES]);
/* Returns a defect that a restart of the server would fix, or REPL_DEFECTS. */
enum repl_defect repl_defects_restart_reason(const struct repl_defects *defects);
/* Describes all defects in one line. Details are shortened before a kind is left out. */
void repl_defects_summary(const struct repl_defects *defects, char *out, size_t bytes);
/* Does the same with the `lost` text of each defect, which each must have. */
void repl_defects_losses_text(const struct repl_defects *defects, char *out, size_t bytes);

/* The codec. It ignores the kinds of a later version. */
extern const struct gtm_codec_field repl_defects_fields[];

#endif
