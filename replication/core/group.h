/* SPDX-License-Identifier: Apache-2.0
 *
 * The data of a replicated group: a primary database and its standbys. These are plain structs, for
 * any thread. Each is a document under "group/<name>/" in etcd:
 *
 *     spec             the group's configuration                          written by controllers
 *     trial            a spec that is only examined, before an adoption (adopt.h)   "
 *     own              ownership: which member may write, and which operation runs  "
 *     sync             which standbys must acknowledge a write                      "
 *     lineage/<epoch>  a copy of `own` from when that epoch became ACTIVE           "
 *     seen/<region>    a probe vote: whether that region reaches the primary        "
 *     copy             a drill's request for a copy of a standby (copy.h)           "
 *     home             an epoch whose primary was accepted as the usual one         "
 *     evidence         what the present operation's decisions rested on (evidence.h)
 *     member/<name>    a report: the state of that database               written by its agent
 *     pooler/<name>    where a pooler sends its clients                   written by its agent
 *     secret           the replication password, encrypted                written by one agent
 *
 * There are no commands: `own` and `sync` are the desired state, which every agent works towards.
 * In these structs a member is its index in the spec; documents have its name (documents.h). Most
 * field names are also the stored JSON keys, so they cannot change. "Local" marks a field that is
 * in no document. Terms used throughout this folder:
 *
 *     epoch       a number that rises with each attempt to change the primary, like Raft's term
 *     voter       a synchronous standby: a commit waits for W of the N voters
 *     seal        fencing by quorum. A sealed standby has left the old primary and reported its
 *                 final position. With N - W + 1 voters sealed, the old primary can commit no more
 *     claim       the commit with which an operation takes the next epoch
 *     guard       a watchdog process that kills the database when its write lease (lease.h) ends
 *     keeper      the agent's WAL receiver, which acknowledges in a standby's place (keeper.h)
 *     log voter   a member that is only a keeper, and has no database (log_voter.h)
 *     direct      of a move whose target promotes itself (handover.c, takeover.c)
 *     sponsor     the member that lets such a target go on, and acknowledges its first commits
 *     tail        the writes of a former primary that the group does not have
 *     inspection  one examination of a database by its driver
 */
#ifndef GTM_REPLICATION_CORE_GROUP_H
#define GTM_REPLICATION_CORE_GROUP_H

#include "gtm/model/level.h"
#include "gtm/model/operation.h"
#include "replication/core/checks/defects.h"
#include "replication/core/checks/risks.h"
#include "replication/core/drills/copy_state.h"
#include "replication/core/kinds.h"
#include "replication/core/lost_rows/lost_state.h"
#include "replication/core/member/access.h"
#include "replication/core/undo/undo_state.h"

#include <stddef.h>
#include <stdint.h>

#define REPL_PREFIX      "group/"
#define REPL_MEMBERS_MAX 32 /* a set of members is a uint32_t */
#define REPL_NAME_BYTES  64
#define REPL_HOST_BYTES  256
#define REPL_DSN_BYTES   512
#define REPL_TEXT_BYTES  GTM_OPERATION_TEXT_BYTES
#define REPL_NOBODY      (-1)
#define REPL_FOREIGN     (-2) /* an upstream that the agent would not have set */

#define REPL_REPORT_MS    1000u  /* the interval of agents' reports and of "down" votes */
#define REPL_FRESH_MS     3000u  /* an agent whose report is older counts as silent */
#define REPL_SILENT_MS    1200u  /* a stream without a message for so long counts as stopped */
#define REPL_VOTE_DOWN_MS 500u   /* a region whose probes get no answer so long votes "down" */
#define REPL_PROVEN_MS    30000u /* a new primary that is healthy after so long ends the cooldown */

/* Returns the set with only this member, or the empty set for a negative index. */
static inline uint32_t repl_bit(int member)
{
    return member < 0 ? 0 : UINT32_C(1) << member;
}
static inline unsigned repl_count(uint32_t set)
{
    return (unsigned)__builtin_popcount(set);
}

/* One server of the group, as configured. */
struct repl_member {
    char name[REPL_NAME_BYTES], region[REPL_NAME_BYTES];
    char host[REPL_HOST_BYTES];    /* where other members reach it: from dsn, else address */
    char address[REPL_NAME_BYTES]; /* its first address for clients, numeric; "" = none */
    uint16_t port;
    char dsn[REPL_DSN_BYTES]; /* as configured, for its further options (TLS); "" = none */
    bool async;               /* never a voter; primary only when an operator names it */
    bool log;                 /* it holds only the WAL (log_voter.h) */
    uint64_t delay_ms;        /* it replays so much later (undo.h), and is `async` */
    bool leaving;             /* removed from the configuration, but still in use */
    int64_t joined;           /* the revision of the configuration that last added it */
    uint32_t successors;      /* members that failover.pairs lets take over from it */
    uint32_t kin;             /* members that share a failure domain with it */
};
/* Returns true if no failover or switchover makes this member the primary, whoever names it. No
 * client is sent to it, and it is not one of the copies that protect the data. */
static inline bool repl_never_leads(const struct repl_member *member)
{
    return member->log || member->delay_ms;
}
/* When a primary that cannot reach etcd stops writing. The strictest is last. */
enum repl_store_loss {
    REPL_KEEP = 0, /* never */
    REPL_PROMISE,  /* only if fewer than W voters still acknowledge its WAL */
    REPL_FENCE,    /* always */
    REPL_STORE_LOSSES
};
/* The document `spec`. */
struct repl_spec {
    char name[REPL_NAME_BYTES];
    enum repl_kind driver;
    int64_t intent; /* its revision of the configuration; a lower one never replaces it */
    /* The group's last epoch before it was configured again with other members; 0 = none. */
    int64_t past_epoch;
    unsigned acks;    /* W; 0 = asynchronous */
    bool go_on_alone; /* when_no_voter: continue */
    bool automatic;   /* failover.mode: auto, and the placement allows it */
    bool asks;   /* not manual: a failover that may not begin by itself waits for an approval */
    bool strict; /* no promotion while the old primary may run; always when asynchronous */
    /* Local first (local.h). Each of the last two implies the first. */
    bool prefers_region;       /* a standby in the primary's region takes over before any other */
    bool asks_to_leave;        /* a member in another region takes over only with an approval */
    bool local_voters;         /* the voters are in the primary's region, while it has enough */
    bool switches_on_shutdown; /* failover.on_shutdown: switchover (stopping.h) */
    bool switches_by_default;  /* that key is left out, and its default is the same */
    enum repl_store_loss on_store_loss;
    uint64_t rpo_ms; /* so much of the last writes may be lost without approval */
    uint64_t cooldown_ms;
    /* Keys of `failover`; 0 = the default. Read them through the functions below. */
    uint32_t after_ms, recovery_timeout_ms, busy_timeout_ms, commit_timeout_ms;
    uint32_t slow_commit_ms; /* 0 = only a failing disk is left automatically (slow.h) */
    unsigned vantages;       /* how many regions probe the primary and vote */
    int members_count;
    struct repl_member members[REPL_MEMBERS_MAX];
};

static inline const struct repl_traits *repl_traits(const struct repl_spec *spec)
{
    return &repl_kind_traits[spec->driver];
}

/* Returns the set of members for which repl_never_leads is true. */
static inline uint32_t repl_never_leading(const struct repl_spec *spec)
{
    uint32_t set = 0;
    for (int m = 0; m < spec->members_count; m++)
        set |= repl_never_leads(&spec->members[m]) ? repl_bit(m) : 0;
    return set;
}

/* These five return a key of `failover`, or its default. */
static inline uint32_t repl_after_ms(const struct repl_spec *spec)
{
    return spec->after_ms ? spec->after_ms : 3000;
}
static inline uint32_t repl_recovery_timeout_ms(const struct repl_spec *spec)
{
    return spec->recovery_timeout_ms ? spec->recovery_timeout_ms : 300000;
}
static inline uint32_t repl_busy_timeout_ms(const struct repl_spec *spec)
{
    return spec->busy_timeout_ms ? spec->busy_timeout_ms : 30000;
}
static inline uint32_t repl_commit_timeout_ms(const struct repl_spec *spec)
{
    return spec->commit_timeout_ms ? spec->commit_timeout_ms : 15000;
}
static inline uint32_t repl_slow_ms(const struct repl_spec *spec)
{
    return spec->slow_commit_ms ? spec->slow_commit_ms : 250;
}

/* The states of an epoch, in the order in which it goes through them. */
enum repl_state {
    REPL_HANDING = 0, /* switchover: `member` stops, and sends the rest of its WAL */
    REPL_SEALING,     /* the standbys leave `member`, and report their final positions */
    REPL_PROMOTING,   /* `member` is the new one, and may take writes at any moment */
    REPL_ACTIVE,
    REPL_STATES
};
/* The last promotion that may have left acknowledged writes behind. */
struct repl_loss {
    int64_t epoch; /* 0 = there was none */
    char operation[GTM_OPERATION_ID_BYTES];
    char member[REPL_NAME_BYTES]; /* the old primary */
    uint64_t most_ms;             /* the span of its last writes that may be lost; 0 = unknown */
    bool back;                    /* the old primary has rejoined the group */
    /* Its diverged WAL was counted. Otherwise nothing was lost, or its data was gone too. */
    bool counted;
    bool partial; /* there were more transactions than could be counted */
    uint64_t bytes, transactions;
};
#define REPL_FAILOVERS_KEPT 10
struct repl_moment {
    int64_t at_ms; /* Unix time */
};
/* What the claim of a direct handover or failover gives to own.next. It holds until a promotion,
 * unless it is found void. */
struct repl_direct {
    uint32_t timeline;         /* 0 = the move is not direct */
    uint32_t voters;           /* one of whom must acknowledge */
    struct repl_position fork; /* a failover: where `timeline` must begin; else zero */
};
/* An operator's request to restart one server. It is void once that process or epoch has ended. */
struct repl_restart {
    uint32_t members, process;
    int64_t epoch, at_ms;
};
/* The document `own`. */
struct repl_own {
    int64_t epoch; /* 0 = there is no such key: the group is not initialised */
    enum repl_state state;
    int member;
    int named;   /* the member in DNS answers for the writer: the last ACTIVE one */
    bool parked; /* the operation is blocked with no writer: DNS answers SERVFAIL */
    int next;    /* who is to take over, or REPL_NOBODY. While ACTIVE, `member` prepares for that */
    int source;  /* SEALING: `next` catches up from this sealed member; or REPL_NOBODY */
    struct repl_direct direct;
    unsigned promotions;                    /* how many the present operation has begun */
    char operation[GTM_OPERATION_ID_BYTES]; /* "" = none */
    uint64_t system_id;                     /* identifies the group's database */
    uint32_t timeline;                      /* that `member` writes, or is to begin */
    struct repl_position floor;  /* all that earlier primaries acknowledged lies within it */
    struct repl_history history; /* of the last timeline that was ACTIVE */
    uint32_t history_timeline;   /* the number of that timeline */
    /* Set when a member was accepted after a promotion by hand. A timeline number between these two
     * may have been used twice, with different records. 0 = that has never happened. */
    uint32_t twins_after, twins_before;
    int64_t since_ms;      /* Unix time of the last change of state */
    int64_t cool_since_ms; /* … of the automatic promotion that began the cooldown; 0 = none */
    int64_t slow_move_ms;  /* … at which gtm last began to move a slow primary; 0 = never */
    int64_t store_epoch;   /* the restore of etcd after which all agents have confirmed this */
    bool asks;             /* `operation` has changed nothing yet, and waits for an approval */
    bool declined;  /* an approval was declined: none is asked for until the primary is back */
    bool chosen;    /* its last operation is a switchover, and no part of an evacuation */
    bool practice;  /* `operation` is a drill's: it gives way, and waits for no operator */
    bool unfenced;  /* an operator began `operation` without a proof that `member` stops */
    bool pausing;   /* poolers are to hold their clients back */
    bool revocable; /* `operation` is called off if `member` answers again (call_off.c) */
    bool confined;  /* `operation` promotes no member outside the region of `named` (local.h) */
    bool lossless;  /* `operation` may not lose what targets.rpo allows */
    char wanted[REPL_NAME_BYTES]; /* the member or region where `operation` must end; "" = any */
    uint64_t accepted_ms;         /* the loss_ms of the plan that `operation` accepted; 0 = any */
    uint32_t resting;             /* members in maintenance */
    uint32_t rebuilding;          /* the member that an operator wants rebuilt, as a set */
    uint32_t rebuilds;            /* counts the requests for a rebuild */
    struct repl_restart restart;
    struct repl_loss loss;
    int64_t named_loss_epoch; /* the last whose plan named writes that no standby gets */
    struct repl_dismissal dismissal;
    struct repl_undo undo;
    /* During an operation: repl_lost_since_ms at its beginning. Otherwise: since when the primary
     * has been lost without being seen healthy; 0 = it has not. */
    int64_t lost_ms;
    uint64_t outage_ms; /* from then to the end of the last failover; 0 = unknown */
    /* Automatic failovers since a person last moved it, the newest first. */
    struct repl_moment failovers[REPL_FAILOVERS_KEPT];
    unsigned failovers_count;
};

/* A write is acknowledged once `acks` of the `voters` have it. */
struct repl_quorum {
    unsigned acks; /* W; 0 = a write waits for nobody */
    uint32_t voters;
};
/* The document `sync`. voters.h says how it changes. */
struct repl_sync {
    struct repl_quorum seal;     /* what a failover may rely on: it needs N - W + 1 of these */
    struct repl_quorum database; /* what the primary is to be set to */
    int64_t version;             /* rises with each change of `database`, over all epochs */
    bool untouched;              /* just initialised: the primary keeps its owner's setting */
};

enum repl_role {
    REPL_UNKNOWN = 0, /* it runs and does not answer, or its folder cannot be read: not "down" */
    REPL_EMPTY,       /* no data */
    REPL_STOPPED,
    REPL_STARTING, /* or stopping: it runs, and says that it takes no connections */
    REPL_STANDBY,
    REPL_PRIMARY,
    REPL_ROLES
};
/* A standby as its primary sees it. A lag is the age, by the primary's clock, of the oldest write
 * that it lacks. Lags grow while it is away; for one never seen, from the first inspection on. */
struct repl_follower {
    bool connected; /* streams, once, under its name */
    uint32_t flush_lag_ms, replay_lag_ms;
    uint64_t flush_lag_bytes, replay_lag_bytes;
    /* By the primary's boot-time clock, and never later than is sure; 0 = unknown. */
    uint64_t held_ms;            /* it has flushed all that was committed until then */
    uint64_t acked_ms;           /* it has confirmed WAL that was sent after then. Local */
    uint64_t replay_bytes_per_s; /* when it last had a backlog; 0 = unknown, or replay stood */
    uint32_t round_trip_ms;      /* until it confirms a write; 0 = unknown */
    uint64_t confirmed_lsn; /* the furthest end of a record that it has confirmed; 0 = unknown */
};
/* The state of a member's WAL keeper (keeper.h). Local. */
struct repl_keeper {
    bool runs;         /* it may acknowledge … */
    int member;        /* … for this primary, or REPL_FOREIGN … */
    uint32_t timeline; /* … on this timeline */
    bool holds;        /* it has ended, with WAL that the server has not replayed or received */
};
/* The WAL that a log voter holds, up to its position. */
struct repl_log {
    uint64_t from_lsn;
    uint64_t most_bytes; /* its agent's limit */
    bool full;           /* it has stopped acknowledging, because of that limit or of its disk */
};
/* Why a primary takes no writes, as far as one inspection can tell (condition.h). */
struct repl_signs {
    uint64_t progress; /* it is down: changes while its start makes progress; 0 = not known */
    bool busy;         /* it runs, and a command keeps it from answering */
    bool blocked;      /* a commit waits for its disk */
    bool commits;      /* no commit waits for its disk. With neither of the two, that is unknown */
    bool unanswered;   /* `busy` and `blocked` were concluded without an answer of the server */
};
/* What one inspection finds. */
struct repl_database {
    enum repl_role role;
    uint64_t system_id; /* 0 = unknown */
    /* PRIMARY: flushed. STANDBY: replayed. STOPPED and `clean`: one past the beginning of its last
     * record. Else unknown. */
    struct repl_position position;
    uint32_t newest_timeline; /* the highest that it has heard of */
    bool writer; /* it runs as a primary, or would start as one unless it is `braked` */
    bool braked; /* a writer has standby-on-restart: it would start as a standby */
    bool clean;  /* STOPPED: it was a primary, and wrote its last checkpoint */
    bool torn;   /* a rewind or rebuild was begun and not finished */
    bool can_rewind;
    bool errant;      /* a standby with transactions of its own, which `position` does not count */
    bool copy_failed; /* it has its old data back, and waits before it tries another copy */
    bool lost_log;    /* it has lost a part of its log, says its driver. Local */
    bool archiving;   /* `clean`, and a start would cut its archiver off. Local */
    bool unreachable; /* running: nothing listens where the spec says; no candidate */
    bool unbound;     /* … although its settings say so, and a restart would help. Local */
    uint32_t process; /* tells its server's process from the next one; 0 = none, or unknown */
    bool set_up;      /* running: REPL_DO_SET_UP has nothing to do */
    struct repl_signs signs; /* local */
    struct repl_delay delay;

    bool has_keeper; /* its agent has one; and as a primary it accepts those of its voters */
    bool fetches;    /* a log voter of GTM_LEVEL_PREVIOUS starts only if all others set this */
    struct repl_keeper keeper;
    struct repl_log log; /* of a log voter, which is a STANDBY or EMPTY */
    /* A STANDBY, or STOPPED and `clean`: the end of the last whole record in the server's WAL,
     * whether or not that is replayed. May be unknown. */
    struct repl_position received;
    /* STANDBY: its sponsor has announced a clean stop or a seal, in that epoch and there. Local. */
    int64_t sponsor_epoch;
    struct repl_position sponsor_end;

    /* STARTING as a standby, with an `upstream`: it takes no connections without more log. Its
     * driver may find a way in START_SEALED, or else says where its log ends. Local. */
    bool closed;
    struct repl_position closed_at;

    /* STANDBY */
    int upstream;   /* REPL_NOBODY only when nothing comes in, nor would after a reload or start */
    bool streaming; /* from its upstream, with a message within REPL_SILENT_MS */
    uint32_t silent_ms; /* `streaming`: since its last message. Local */
    bool inherited;     /* its upstream is REPL_FOREIGN, and has let it in */
    bool still;         /* without upstream, and all that it has is replayed: `position` is final */
    bool wal_gone;      /* its upstream no longer has what it needs next */
    bool wants_copy;    /* it lacks changes that the log does not have; it streams meanwhile */
    bool delayed;       /* replays late on purpose: no voter, no candidate */
    bool stamped;       /* its table of epochs has a row of its timeline. Local */

    bool upstream_lost_wal; /* that one writes this timeline, and lacks WAL that it has sent */

    /* PRIMARY */
    int64_t stamped_epoch; /* the newest in its table of epochs */
    bool quorum_known;     /* it is set as REPL_DO_ARM sets it, and would be after a reload */
    struct repl_quorum quorum;
    bool settled;  /* that quorum holds everything that was acknowledged under an earlier one */
    bool checking; /* a switchover should wait until its agent has checked the last changes */
    struct repl_history history;
    struct repl_follower followers[REPL_MEMBERS_MAX];

    /* For a database in memory. There, `clean` marks a STANDBY whose process wrote, and has all. */
    bool reborn; /* its process has neither written nor streamed: it has only what its disk had */
    bool has_min_replicas; /* PRIMARY: it refuses writes without a standby. Local */
    uint32_t tether_ms;    /* … so long after the last `connected` one has left; 0 = not sure */
    uint32_t min_standbys; /* its owner has set it to refuse writes with fewer; gtm leaves that */
    uint32_t quiet_ms;     /* STANDBY: its stream has stood still at least so long; 0 = unknown */
};

/* What an agent can do. replication/driver/driver.h has the contract of each driver's action. */
enum repl_action_kind {
    REPL_DO_NOTHING = 0,
    REPL_DO_SAVE_STATE, /* the agent writes its saved state. All others are a driver's */
    REPL_DO_SET_UP,
    REPL_DO_STAMP, /* writes the epoch into the database */
    REPL_DO_ARM,   /* sets the primary's quorum */
    REPL_DO_CHECKPOINT,
    REPL_DO_STOP,
    REPL_DO_KILL,
    REPL_DO_START_SEALED,
    REPL_DO_START_PRIMARY,
    REPL_DO_SEAL,
    REPL_DO_FOLLOW,
    REPL_DO_PROMOTE,
    REPL_DO_REWIND,
    REPL_DO_REBUILD,
    REPL_DO_BRAKE,   /* sets standby-on-restart */
    REPL_DO_RELEASE, /* clears it */
    REPL_DO_KEEP,    /* starts the WAL keeper */
    REPL_DO_END_KEEPER,
    REPL_DO_DELAY,
    REPL_DO_REPLAY,
    REPL_DO_SEARCH,
    REPL_DO_KEEP_TAIL,
    REPL_DO_RESTART,
    REPL_ACTIONS
};

/* What a member had written that the group does not have; kept before a rewind or rebuild. */
struct repl_tail {
    int64_t kept_ms; /* Unix time; 0 = there is none */
    int64_t epoch;   /* in which it was kept */
    uint64_t bytes, transactions;
    uint64_t missing_bytes; /* of `bytes`: counted, but not in the folder */
    bool partial;           /* not all of its transactions could be kept and counted */
    char tables[160];       /* "orders, items" */
    char folder[REPL_HOST_BYTES];
};
/* What an adoption would do to a database (adopt.h). The texts are sentences, joined by "; ". */
struct repl_outlook {
    int64_t trial; /* the revision of the trial that this answers; 0 = none */
    char changes[4096];
    char later[REPL_TEXT_BYTES];    /* what waits for its next restart */
    char obstacle[REPL_TEXT_BYTES]; /* why that would fail or take a restart, and what to do */
    bool partial;                   /* it is yet to take the other members' answers into account */
};
/* Durations that were reached in 10 and in 5 of the last 20 seconds, and the last; 0 = unknown. */
struct repl_timing {
    uint32_t median_ms, high_ms, last_ms;
};
/* What an agent measures to find a slow primary (slow.h). */
struct repl_latency {
    struct repl_timing flush;  /* of the disk that commits wait for */
    struct repl_timing commit; /* primary: of its heartbeat, which waits for no standby */
    struct repl_timing link;   /* standby: what the network adds to its stream's usual round trip */
    struct repl_timing store;  /* what etcd takes for a report, beyond the usual */
    bool loaded; /* the database itself keeps the primary's disk, or the standby's link, busy */
};
#define REPL_HOST_ID_BYTES 13
/* The document `member/<name>`. */
struct repl_report {
    uint32_t level; /* of its agent's release (level.h) */
    /* The newest epoch, state and quorum version that the agent has on disk, and obeys. */
    int64_t epoch;
    enum repl_state state;
    int64_t sync_version;
    /* The store_epoch of the agent's view, once no action that etcd asked for before a restore can
     * still happen. */
    int64_t store_epoch;
    bool sound;       /* its data is the group's: not foreign, torn, or written by itself */
    bool sealed;      /* it acknowledges nothing of earlier epochs, and its position is final */
    bool replays;     /* `sealed`: db.position is on its disk, but replay is not there yet */
    bool armed;       /* primary: the quorum of sync_version is active and settled */
    uint32_t down_ms; /* own.member: for so long it is known not to serve; 0 = it is not */
    /* For so long it has been recovering with progress, busy, or unable to commit (condition.h). */
    uint32_t recovering_ms, busy_ms, stalled_ms;
    struct repl_latency latency;
    char prepared[GTM_OPERATION_ID_BYTES]; /* the operation that it made a checkpoint for */
    uint64_t system_id; /* the database that the next three are about; 0 = unknown */
    /* The furthest that this member is known to have been, whatever became of its disk or host. */
    struct repl_position reached;
    struct repl_position confirmed; /* the same for WAL that it had on disk, replayed or not */
    uint32_t known_timeline;        /* the last on which it surely held the group's records */
    /* The sent_ms of a report of the primary, if its server was heard long after that; else 0. */
    uint64_t unwatched_ms;
    bool set_back;      /* it may hold less than it has acknowledged: no proof rests on it */
    bool fenced;        /* it is no writer, and becomes none in this epoch and state */
    bool stays;         /* it still serves, so that a revocable failover can be called off */
    bool stopping;      /* its server is about to be stopped in order (stopping.h) */
    uint32_t age_ms;    /* of the inspection that `db` comes from, when this was sent */
    uint32_t commit_ms; /* how long etcd usually takes for its reports; 0 = unknown */
    uint32_t rebuilds;  /* own.rebuilds at its last rebuild */
    struct repl_database db;
    char trouble[REPL_TEXT_BYTES]; /* what fails or is refused, and what to do; "" = nothing */

    /* The member's write lease (lease.h) at sent_ms. Times are of its host's boot-time clock. */
    uint32_t run; /* a random number for each start of the agent */
    uint64_t sent_ms;
    uint64_t wrote_ms; /* deposed: it wrote no later, if it is `fenced`, or `guarded` is FENCE */
    enum repl_store_loss guarded; /* what its guard enforces whenever it is a writer */

    /* For people only; the agent fills them in. */
    char node[REPL_NAME_BYTES];
    char host[REPL_HOST_ID_BYTES];       /* tells two agents with one node name apart */
    int64_t at_ms;                       /* Unix time */
    enum repl_action_kind doing;         /* an action that lasts for more than a moment */
    unsigned percent;                    /* the progress of that action */
    char advice[REPL_TEXT_BYTES];        /* `flaws` in one line; "" = none */
    char guard_trouble[REPL_TEXT_BYTES]; /* why no guard holds it, where one should */
    struct repl_tail tail;
    struct repl_lost_rows lost_rows; /* the most urgent set of those that wait */
    struct repl_search_result found; /* the answer to own.undo.search */
    struct repl_outlook outlook;
    struct repl_defects flaws; /* its defects, as its server last answered; gates read them too */
    struct repl_access access; /* the same; the other members' agents read it */
    struct repl_risks risks;

    /* For drills. */
    enum repl_copy_offer copies;
    struct repl_copy_space copy_room;
    struct repl_copy copy;
};

/* The document `seen/<region>`. */
struct repl_probe_vote {
    char region[REPL_NAME_BYTES];
    int64_t epoch;
    bool down; /* the primary of that epoch does not answer, and another member does */
    char why[REPL_NAME_BYTES];
    uint32_t silent_ms; /* for so long it had not answered; 0 = unknown */
    uint32_t clock_run; /* when that was, by the clock of the agent with this `run` (age.h) */
    uint64_t clock_ms;
    uint64_t heard_ms; /* local: as in struct repl_view */
};

/* What this node's own probes have seen of the primary. Local. */
struct repl_probe {
    bool runs;          /* else this node does not probe it, and the rest is zero */
    uint32_t silent_ms; /* for so long an answer is overdue */
    uint64_t back_ms;   /* when it last answered after REPL_VOTE_DOWN_MS of silence; 0 = never */
};

/* For each member, the sum of its distances to the clients. Local; all 0 = unknown. */
struct repl_distances {
    uint32_t km[REPL_MEMBERS_MAX];
};

struct repl_pooler_report; /* clients/pooler.h */

/* A process's view of a group: perhaps late, but all of one revision of etcd. It owns nothing. */
struct repl_view {
    const struct repl_spec *spec;
    const struct repl_own *own;                          /* never NULL */
    const struct repl_sync *sync;                        /* never NULL */
    const struct repl_report *reports[REPL_MEMBERS_MAX]; /* NULL = none */
    /* When each report was seen to change; 0 = its age is unknown. All times here but wall_ms and
     * boot_ms are of the process's own monotonic clock, which is never 0. */
    uint64_t heard_ms[REPL_MEMBERS_MAX];
    uint64_t too_old_ms[REPL_MEMBERS_MAX]; /* in its place, if the agent is too old (table.c) */
    uint32_t late_ms[REPL_MEMBERS_MAX]; /* how much longer than usual each was in transit (age.h) */
    struct repl_probe probe;
    struct repl_distances to_clients;
    const struct repl_probe_vote *votes;
    size_t votes_count;
    const struct repl_pooler_report *poolers;
    size_t poolers_count;
    uint64_t linked_ms;  /* since when etcd has been reachable; 0 = it is not */
    bool cut_off;        /* the primary may have been replaced unheard (replication/store/cut.h) */
    int64_t store_epoch; /* 1 at first, and more with each restore; 0 = unknown */
    uint64_t now_ms;
    int64_t wall_ms;
    uint64_t boot_ms; /* goes on while the machine sleeps */
};

extern const char *const repl_state_names[REPL_STATES];   /* "HANDING", … */
extern const char *const repl_role_names[REPL_ROLES];     /* "unknown", … */
extern const char *const repl_action_names[REPL_ACTIONS]; /* "nothing", … "start_sealed" */
extern const char *const repl_store_loss_names[REPL_STORE_LOSSES];
extern const struct repl_own repl_own_none; /* of a group that is not initialised */

/* Returns REPL_NOBODY if no member has that name. */
int repl_member_find(const struct repl_spec *spec, const char *name);
/* Returns "nobody" for an index that is no member. */
const char *repl_member_name(const struct repl_spec *spec, int member);
/* Writes the names of a set, as "pg-eu and pg-ap" or "nobody". Returns out. */
#define REPL_SET_BYTES 128
const char *repl_set_text(const struct repl_spec *spec, uint32_t set, char out[REPL_SET_BYTES]);
/* Writes a position as "0/3000148 on timeline 2". Returns out. */
#define REPL_POSITION_BYTES 64
const char *repl_wal_position_text(struct repl_position position, char out[REPL_POSITION_BYTES]);
/* Does the same in the terms of the group's kind of database: "offset 815 of generation 2". */
const char *repl_position_label(const struct repl_spec *spec, struct repl_position position,
                                char out[REPL_POSITION_BYTES]);
/* Orders by timeline, then by LSN. Returns less than, equal to or more than 0. */
int repl_position_compare(struct repl_position a, struct repl_position b);
/* Returns the member's report, or NULL if there is none or it is older than REPL_FRESH_MS. */
const struct repl_report *repl_fresh_report(const struct repl_view *view, int member);
/* Returns the members that `own` or `sync` name. A new spec must keep them, if as `leaving`. */
uint32_t repl_members_in_use(const struct repl_view *view);
/* Returns true if the named primary cannot go on without the members in `lost`. */
bool repl_lacks_standbys(const struct repl_view *view, uint32_t lost);

#endif
