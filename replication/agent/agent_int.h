/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the agent (agent.h) share. Everything is for the loop's thread, unless it says
 * otherwise. Whatever may block runs on a worker (worker.h), so that a disk that hangs holds up no
 * report.
 *
 * The functions follow a pattern. Each *_start is called once by repl_agent_new, and returns false
 * without memory, a thread or a descriptor. Each *_changed is called when the group has changed in
 * etcd. Each *_end and *_stop waits wait_ms for its threads, and returns false if one still runs;
 * that part is then not freed. Each *_free comes after the store is closed.
 */
#ifndef GTM_REPLICATION_AGENT_AGENT_INT_H
#define GTM_REPLICATION_AGENT_AGENT_INT_H

#include "gtm/base/log.h"
#include "gtm/coord/docs.h"
#include "replication/agent/agent.h"
#include "replication/agent/worker.h"
#include "replication/driver/unit.h"
#include "replication/store/table.h"

#define AGENT__PASSWORD_BYTES 65
#define AGENT__RETRY_MS       1000u /* between two checks of what an operator must fix */

/* The job of a member's worker: an inspection, an action or a sample of the sessions. While it
 * runs, the loop reads only `action`, `call` and the atomics. */
struct agent__job {
    struct repl_spec spec;
    char password[AGENT__PASSWORD_BYTES];
    char primary_profile[REPL_PROFILE_BYTES];
    struct repl_defects reported;
    struct repl_peers peers;
    uint32_t has_trust; /* members whose reports say what TLS their servers offer, and that text */
    char trust[REPL_MEMBERS_MAX][REPL_TRUST_BYTES];
    struct repl_call call;
    struct repl_action action; /* NOTHING = an inspection */
    bool is_sample;            /* … or a sample of the sessions (clients.c) */
    atomic_bool cancel;
    atomic_uint percent;
    struct repl_database db;
    struct repl_findings findings;
    uint32_t checked; /* the process whose program was checked last, when, and the result */
    uint64_t checked_ms;
    bool outdated;
    char old_file[REPL_NAME_BYTES];
    int code;
    struct gtm_error err;
};

/* A member's report on its way to etcd (report.c). */
struct agent__reporter {
    struct gtm_timer *timer;
    struct repl_spec spec; /* that the indexes of `latest` are of */
    struct repl_report latest, sent;
    bool has_latest;
    bool in_flight, failing;
    bool amended;               /* the last commit has written `sent`, or the one before */
    uint64_t sent_ms, retry_ms; /* retry: after sent_ms, while it is failing */
    uint64_t held_ms;           /* since when reports are held back; 0 = they are not */
    uint64_t written_ms;        /* when the last commit ended */
    uint64_t ticked_ms;         /* when its timer last ran */
    uint64_t resumed_ms;        /* when that was after a pause of the whole process */
    uint32_t commit_ms;         /* how long etcd usually takes for a report */
};

/* The group's replication password (password.c). */
struct agent__password {
    char text[AGENT__PASSWORD_BYTES]; /* "" = not known */
    char error[REPL_TEXT_BYTES];
    int64_t revision; /* of its key in etcd, at the last try */
    uint64_t tried_ms;
    bool in_flight;
};

/* The link to a member's watchdog (guard.c). While it is busy, `request`, `needed`, `standbys`,
 * `code` and `err` belong to its worker. */
struct agent__guard {
    struct agent__worker *worker;
    struct gtm_timer *timer;
    bool busy, needed;
    uint64_t sent_ms;
    struct repl_guard_request request;
    char standbys[REPL_MEMBERS_MAX * (REPL_NAME_BYTES + 8)]; /* as in struct gtm_guard */
    int code;
    struct gtm_error err;
    char error[REPL_TEXT_BYTES];
};

/* What the loop watches while the worker does not return (hang.c). */
struct agent__hang {
    struct repl_process server; /* by the last inspection */
    struct repl_hang waiter;
    uint64_t sampled_ms;
};

/* Root's requests before a stop of the server or a removal of the package; see systemd.c. */
#define AGENT__HANDOVER_VARIABLE "GTM_HANDOVER_FILE"
enum agent__request_kind { AGENT__NO_REQUEST = 0, AGENT__STOP, AGENT__REMOVE, AGENT__RELEASE };
struct agent__request {
    enum agent__request_kind kind;
    uint64_t since_ms;
    bool answered;
};
/* The systemd unit of a member's server. */
struct agent__unit {
    char name[REPL_UNIT_BYTES]; /* "" = no server was seen in a unit of its own */
    uint32_t process;           /* as in struct repl_database */
    struct agent__request request;
};

/* One database of this host. */
struct agent__member {
    struct repl_agent *agent;
    const struct gtm_node_member *config;
    enum repl_kind kind; /* by `config`; REPL_KINDS = there is no such driver */
    char *saved_path, *state_path, *guard_path;
    char *data_path;            /* NULL = not given */
    struct repl_driver *driver; /* NULL until agent__prepare has succeeded */
    struct agent__worker *worker;
    struct gtm_timer *timer; /* the next round */
    struct repl_runtime runtime;
    bool busy;         /* the job is the worker's */
    bool awaits_store; /* any change in etcd starts the next round */
    uint64_t gone_ms;  /* since when the store has no such group; 0 = it has, or is away */
    bool released;     /* since then standby-on-restart and the watchdog were taken off */
    bool must_release; /* root has asked for that, although etcd has the group */
    int64_t trial;     /* the revision of the dry run that the driver was opened for; 0 = none */
    bool has_rival;    /* another agent was seen reporting for it */
    uint64_t began_ms, inspected_ms; /* start of the job; end of the last inspection */
    uint64_t due_ms;                 /* when the next is due, during a sample */
    /* By the boot-time clock, since what it has seen also ages while the machine sleeps: the start
     * of the job, and when the last inspection counts as made. */
    uint64_t began_boot_ms, dated_boot_ms;
    int64_t spec_revision, own_revision, sync_revision; /* of the last decision */
    char logged_error[REPL_TEXT_BYTES];                 /* the error that was logged last */
    struct gtm_log_limit log_limit;
    char operation[GTM_OPERATION_ID_BYTES]; /* of its group, for the log */
    struct agent__job job;
    struct agent__reporter reporter;
    struct agent__password password;
    struct agent__guard guard;
    struct agent__logins *logins; /* NULL: no proxy has asked for them */
    struct agent__hang hang;
    struct agent__unit unit;
    struct agent__latency *latency;
    struct repl_tls_files tls;    /* as its server last answered */
    struct repl_risks risks;      /* the agent's, and its own */
    struct agent__ledger *ledger; /* NULL: no drill wants one */
    int64_t cleaned_epoch; /* in which it has made sure, as the primary, that no ledger is left */
    struct agent__copier *copier;   /* may be NULL */
    struct agent__clients *clients; /* may be NULL */
};

/* One pooler or proxy of this host (pooler.c). */
struct agent__pooler {
    struct repl_agent *agent;
    const struct gtm_node_pooler *config;
    const char *name;
    char *pause_path, *file_path;
    struct repl_pooler_driver *driver;
    struct agent__worker *worker;
    struct gtm_timer *timer; /* the next inspection */
    struct repl_pooler_runtime runtime;
    struct repl_route_state route_state;
    int64_t own_revision;                   /* of the last decision */
    char operation[GTM_OPERATION_ID_BYTES]; /* the same, for the log */
    enum repl_pooler_action last_action;    /* that was decided, and when */
    uint64_t tried_ms;
    char failure[REPL_TEXT_BYTES]; /* of that */
    struct repl_pooler_report latest, sent;
    uint64_t sent_ms;
    uint32_t commit_ms; /* of the last report that etcd took */
    bool in_flight, failing;
    uint64_t unpublished_ms; /* since when the writer's agent has offered no logins; or 0 */
    struct {
        unsigned number;
        int64_t epoch;
        uint64_t since_ms; /* the group has had a primary, but the test has not passed; or 0 */
        struct repl_proxy_probe probe;
        bool passed;
    } test; /* of whether a proxy's clients can write */

    bool busy;                      /* the rest is the worker's */
    enum repl_pooler_action action; /* NOTHING = an inspection */
    struct repl_spec spec;
    int64_t spec_revision; /* 0 = there is none */
    int primary;
    struct repl_proxy_target target;
    char logins_key[REPL_KEY_BYTES];
    char *encrypted, *logins; /* the second is NULL until the first is decrypted */
    struct repl_pooler seen;
    int code;
    struct gtm_error err;
};

struct repl_agent {
    struct repl_agent_opts opts;
    char host[REPL_HOST_ID_BYTES];
    int lock_fd; /* -1: data_dir could not be locked yet */
    struct etcdc *client;
    struct gtm_membership *membership;
    struct gtm_store *store;
    uint64_t started_ms;      /* monotonic; only under systemd */
    struct repl_table *table; /* NULL: it is ending */
    struct agent__member *members;
    size_t members_count;
    struct agent__pooler *poolers;
    size_t poolers_count;
    struct agent__survey *survey;
    struct agent__request request;
    struct gtm_timer *requests_timer; /* NULL: it does not run under systemd */
    struct repl_risks risks;
    char host_key[REPL_KEY_BYTES]; /* in etcd, of a joined host's record; or "" */
    uint64_t ask_host_ms;          /* when that is read next */
    bool removed;
};

/* Copies the id of the group's operation into `kept`. For a new one, it also gives the log that
 * operation's trace. */
void agent__note_operation(const struct repl_agent *agent, const char *group,
                           const struct repl_own *own, char kept[GTM_OPERATION_ID_BYTES]);
#define agent__log(m, level, msg, ...) agent__log_of(m, (m)->operation, level, msg, __VA_ARGS__)
#define agent__log_of(m, operation, level, msg, ...)                      \
    gtm_log(level, "agent", msg, gtm_kv_str("group", (m)->config->group), \
            gtm_kv_str("member", (m)->config->member), __VA_ARGS__, gtm_kv_operation(operation))

static inline uint64_t agent__now_ms(const struct agent__member *m)
{
    return gtm_mono_ms(m->agent->opts.clock);
}

/* agent.c. Formats a message, and cuts what does not fit. out may be NULL. */
void agent__fmt(char out[REPL_TEXT_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);
/* Locks data_dir, loads the member's saved state and opens m->driver, unless that is done. Returns
 * false with the reason and what to do, unless `why` is NULL. */
bool agent__prepare(struct agent__member *m, char why[REPL_TEXT_BYTES]);

/* Returns a new timer that is due in delay_ms, or NULL without memory. */
struct gtm_timer *agent__timer_start(const struct repl_agent *agent, void (*due)(void *arg),
                                     void *arg, uint64_t delay_ms);

/* Opens a new driver for the member, which the caller closes. Returns NULL without memory. */
struct repl_driver *agent__open_driver(const struct agent__member *m);

/* Returns the path as an absolute one, for gtm_free. A database's programs work in other folders
 * than the agent. */
char *agent__absolute_path(const char *path);

/* copier.c makes the copies of the member that drills ask for. */
bool agent__copier_start(struct agent__member *m, const char *data_dir);
bool agent__copier_end(struct agent__member *m, unsigned wait_ms);
void agent__copier_changed(struct agent__member *m);
/* Fills the report's fields about copies. */
void agent__copier_report(const struct agent__member *m, struct repl_report *report);

/* ledger.c writes and counts a drill's rows. agent__ledger_changed starts it when it is needed. */
void agent__ledger_changed(struct agent__member *m);
bool agent__ledger_stop(struct agent__member *m, unsigned wait_ms);
void agent__ledger_free(struct agent__member *m);

/* survey.c keeps the `risks` of the agent and its members up to date. It starts after the
 * members. */
bool agent__survey_start(struct repl_agent *agent);
bool agent__survey_end(struct repl_agent *agent, unsigned wait_ms);

/* latency.c times the member's disk, commits, stream and reports. */
bool agent__latency_start(struct agent__member *m);
bool agent__latency_end(struct agent__member *m, unsigned wait_ms);
/* Call these after each inspection, and after each commit of a report. */
void agent__latency_inspected(struct agent__member *m);
void agent__latency_reported(struct agent__member *m, uint64_t took_ms);
/* Returns the present figures, for a report. */
struct repl_latency agent__latency(const struct agent__member *m);

/* clients.c. Call it after an inspection that needs no action. It publishes the member's clients,
 * and returns whether a sample of the sessions is due. */
bool agent__clients_due(struct agent__member *m, const struct repl_view *view, int me);
/* Takes that sample and ends the sessions that must go, on the worker's thread. */
void agent__clients_work(struct agent__member *m);
/* Records the sample, when the worker has finished. */
void agent__clients_sampled(struct agent__member *m);
/* Whether this member sends writers away, as a former primary. */
bool agent__clients_demoted(const struct agent__member *m, const struct repl_view *view, int me);
void agent__clients_free(struct agent__member *m);

/* claim.c. Computes the id that tells this agent from another with the same node name. */
void agent__host_id(const char *data_dir, char out[REPL_HOST_ID_BYTES]);
/* Reads the member's group into *ret, and returns the member's index there. Returns REPL_NOBODY,
 * with `why` unless that is NULL, if the agent may neither act nor report for it. */
int agent__admit(struct agent__member *m, struct repl_group *ret, char why[REPL_TEXT_BYTES]);
/* Whether this agent wrote the report, which may be NULL. The agent acts only while the report in
 * etcd is its own. */
bool agent__is_own_report(const struct repl_agent *agent, const struct repl_report *report);

/* round.c inspects, decides and acts. A change begins a round, or cancels an obsolete action. */
bool agent__round_start(struct agent__member *m);
void agent__round_changed(struct agent__member *m);

/* systemd.c answers root's requests, if the agent runs under systemd. */
bool agent__systemd_start(struct repl_agent *agent);
/* Completes an inspection, on the worker's thread: sets db.process, and adds a defect if the
 * server's program has been replaced. */
void agent__check_program(struct agent__member *m);

/* hang.c. Call it before each report. If the worker is late, it checks the server's processes, and
 * kills a deposed primary whose disk hangs or is slow. */
void agent__watch_hang(struct agent__member *m, const struct repl_view *view, int me);

/* guard.c keeps sending the end of the write lease to the watchdog. */
bool agent__guard_start(struct agent__member *m);
/* Ends that for an orderly stop: the watchdog lets go, unless a failover may rely on it. Returns
 * false if its worker hangs. */
bool agent__guard_end(struct agent__member *m, unsigned wait_ms);

/* report.c writes the member's report to etcd. */
bool agent__reporter_start(struct agent__member *m);
/* Makes a copy of this the member's latest report. A timer sends it when it is due. */
void agent__report(struct agent__member *m, const struct repl_spec *spec,
                   const struct repl_report *report);
/* Reports only an error, with the role UNKNOWN. */
void agent__report_error(struct agent__member *m, const struct repl_spec *spec, const char *error);
/* Logs the member's error if it differs from the last one. "" means that it is over. */
void agent__log_error(struct agent__member *m, const char *error);

/* pooler.c runs the round of one pooler. The caller frees its worker before the pooler. */
bool agent__pooler_start(struct agent__pooler *p, const char *data_dir);
void agent__pooler_changed(struct agent__pooler *p);
void agent__pooler_free(struct agent__pooler *p);

/* logins.c publishes the roles that transaction proxies need, from the first report of one. */
void agent__logins_changed(struct agent__member *m);
bool agent__logins_end(struct agent__member *m, unsigned wait_ms);
/* Returns the key in etcd under which that member publishes them, in `out`. */
const char *agent__logins_key(const char *group, const char *member, char out[REPL_KEY_BYTES]);
/* Decrypts the value of the key `name`. Returns the text for gtm_free, or NULL with err. It reads
 * the disk, and any thread may call it. */
char *agent__logins_decrypt(const struct gtm_node *node, const char *name, const char *encrypted,
                            struct gtm_error *err);

/* password.c. Brings m->password up to date, and creates the group's password if it has none. */
void agent__update_password(struct agent__member *m);

#endif
