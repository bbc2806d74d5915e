/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the agent share. The loop's thread, but for struct agent__job.
 */
#ifndef GTM_REPLICATION_AGENT_AGENT_INT_H
#define GTM_REPLICATION_AGENT_AGENT_INT_H

#include "gtm/base/log.h"
#include "replication/agent/agent.h"
#include "replication/agent/worker.h"
#include "replication/store/table.h"

#define AGENT__PASSWORD_BYTES 65
#define AGENT__AGAIN_MS       1000u /* until what an operator must mend is looked at again */

/* A look or an action. While it runs the loop reads only `action`, `call` and the atomics. */
struct agent__job {
    struct repl_spec spec;
    char password[AGENT__PASSWORD_BYTES];
    char primary_profile[REPL_PROFILE_BYTES];
    struct repl_peers peers;
    struct repl_call call;
    struct repl_action action; /* NOTHING: a look */
    bool samples;              /* … or a sample of the sessions (clients.c) */
    atomic_bool cancel;
    atomic_uint percent;
    struct repl_database db;
    struct repl_findings findings;
    int code;
    struct gtm_error err;
};

struct agent__reporter {
    struct gtm_timer *timer;
    struct repl_spec spec; /* that the indexes of `latest` are of */
    struct repl_report latest, sent;
    bool has_latest;
    bool in_flight, failing;
    bool amended;               /* the last commit has written `sent`, or the one before */
    uint64_t sent_ms, retry_ms; /* retry: after sent_ms, while it is failing */
    uint64_t held_ms;           /* since when reports have been premature; 0 = they are not */
    uint64_t written_ms;        /* when the last commit ended */
    uint64_t ticked_ms;         /* when its timer last ran */
    uint64_t resumed_ms;        /* when that was after a pause of the whole process */
    uint32_t commit_ms;
};

struct agent__password {
    char text[AGENT__PASSWORD_BYTES]; /* "" = not known */
    char trouble[REPL_TEXT_BYTES];
    int64_t revision; /* that was tried last */
    uint64_t tried_ms;
    bool in_flight;
};

/* While it is busy, `order`, `needed`, `code` and `err` are its worker's. */
struct agent__guard {
    struct agent__worker *worker;
    struct gtm_timer *timer;
    bool busy, needed;
    uint64_t told_ms;
    struct repl_guard_order order;
    int code;
    struct gtm_error err;
    char trouble[REPL_TEXT_BYTES];
};

struct agent__hang {
    struct repl_process server; /* by the last look */
    struct repl_hang waiter;
    uint64_t sampled_ms;
};

struct agent__member {
    struct repl_agent *agent;
    const struct gtm_node_member *config;
    enum repl_kind kind; /* by that; REPL_KINDS: there is no such driver */
    char *memory_path, *state_path, *guard_path;
    char *data_path;            /* NULL = not given */
    struct repl_driver *driver; /* NULL until the host is fit, and the memory read */
    struct agent__worker *worker;
    struct gtm_timer *timer; /* the next round */
    struct repl_mind mind;
    bool busy;        /* the job is the worker's */
    bool waits;       /* for something of the store: any change wakes it */
    uint64_t gone_ms; /* since when the store has no such group; 0 = it has, or is away */
    bool released;    /* since then: brake and guard were taken off */
    int64_t trial;    /* the revision of the one that the driver was opened for; 0 = none */
    bool has_rival;   /* another agent was heard speaking for it */
    uint64_t began_ms, looked_ms;                       /* the job; the end of the last look */
    uint64_t look_ms;                                   /* when the next is due, during a sample */
    uint64_t seen_ms;                                   /* when that look counts as made */
    int64_t spec_revision, own_revision, sync_revision; /* of the last decision */
    char said[REPL_TEXT_BYTES];                         /* the trouble that was logged last */
    struct gtm_log_limit said_limit;
    char operation[GTM_OPERATION_ID_BYTES]; /* of its group, for the log */
    struct agent__job job;
    struct agent__reporter reporter;
    struct agent__password password;
    struct agent__guard guard;
    struct agent__logins *logins; /* NULL: no proxy has asked for them */
    struct agent__hang hang;
    struct agent__latency *latency;
    struct repl_tls_files tls;    /* as its server last answered */
    struct repl_risks risks;      /* the agent's, and its own */
    struct agent__ledger *ledger; /* NULL: no drill wants one */
    int64_t swept_epoch; /* in which it has seen to it, as the primary, that no ledger is left */
    struct agent__copier *copier;   /* may be NULL */
    struct agent__clients *clients; /* may be NULL */
};

struct agent__pooler {
    struct repl_agent *agent;
    const struct gtm_node_pooler *config;
    const char *name;
    char *mark_path, *file_path;
    struct repl_pooler_driver *driver;
    struct agent__worker *worker;
    struct gtm_timer *timer; /* the next look */
    struct repl_pooler_mind mind;
    struct repl_route_memory route_memory;
    int64_t own_revision;                   /* of the last decision */
    char operation[GTM_OPERATION_ID_BYTES]; /* the same, for the log */
    enum repl_pooler_action last;           /* decided */
    uint64_t tried_ms;
    char failure[REPL_TEXT_BYTES]; /* of that */
    struct repl_pooler_report latest, sent;
    uint64_t sent_ms;
    uint32_t commit_ms; /* of the last report that etcd took */
    bool in_flight, failing;
    uint64_t unpublished_ms; /* since when the writer's agent has offered no logins; or 0 */

    bool busy;                      /* the rest is the worker's */
    enum repl_pooler_action action; /* NOTHING: a look */
    struct repl_spec spec;
    int64_t spec_revision; /* 0 = there is none */
    int primary;
    struct repl_proxy_target target;
    char logins_key[REPL_KEY_BYTES];
    char *sealed_logins, *logins; /* the latter is NULL until it is decrypted */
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
    struct repl_table *table; /* NULL: it is ending */
    struct agent__member *members;
    size_t members_count;
    struct agent__pooler *poolers;
    size_t poolers_count;
    struct agent__survey *survey;
    struct repl_risks risks;
};

/* Keeps the id of own's operation, and tells the log its trace. */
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

/* agent.c. Cuts what does not fit. */
void agent__say(char out[REPL_TEXT_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);
/* Reads its memory and opens its driver, unless that is done. False: why not, and what to do. */
bool agent__prepare(struct agent__member *m, char why[REPL_TEXT_BYTES]);

/* Another one; NULL: out of memory. */
struct repl_driver *agent__open_driver(const struct agent__member *m);

/* New. A database's programs work in other folders than ours. */
char *agent__absolute(const char *path);

/* copier.c. False: out of memory; its thread has not ended in time. */
bool agent__copier_start(struct agent__member *m, const char *data_dir);
bool agent__copier_end(struct agent__member *m, unsigned wait_ms);
void agent__copier_changed(struct agent__member *m);
void agent__copier_report(const struct agent__member *m, struct repl_report *report);

/* ledger.c. It is stopped (false: a thread has not ended in time), and freed after the store. */
void agent__ledger_changed(struct agent__member *m);
bool agent__ledger_stop(struct agent__member *m, unsigned wait_ms);
void agent__ledger_free(struct agent__member *m);

/* survey.c keeps `risks` up to date. False: out of memory; its thread has not ended in time. */
bool agent__survey_start(struct repl_agent *agent);
bool agent__survey_end(struct repl_agent *agent, unsigned wait_ms);

/* latency.c. False: out of memory; its thread has not ended in time. */
bool agent__latency_start(struct agent__member *m);
bool agent__latency_end(struct agent__member *m, unsigned wait_ms);
void agent__latency_looked(struct agent__member *m);
void agent__latency_reported(struct agent__member *m, uint64_t took_ms);
struct repl_latency agent__latency(const struct agent__member *m);

/* clients.c. After a look that needs no action, it publishes, and says whether a sample is due.
 * Only `work` is the worker's. It is freed after the store. */
bool agent__clients_due(struct agent__member *m, const struct repl_view *view, int me);
void agent__clients_work(struct agent__member *m);
void agent__clients_sampled(struct agent__member *m);
void agent__clients_free(struct agent__member *m);

/* claim.c */
void agent__host_id(const char *data_dir, char out[REPL_HOST_ID_BYTES]);
/* Its index in the group as that is now. REPL_NOBODY: the agent may neither act nor report. */
int agent__admit(struct agent__member *m, struct repl_group *ret, char why[REPL_TEXT_BYTES]);
/* Is that report (may be NULL) this agent's? It acts only while the store's is. */
bool agent__wrote(const struct repl_agent *agent, const struct repl_report *report);

/* round.c. False: out of memory. */
bool agent__round_start(struct agent__member *m);
void agent__round_changed(struct agent__member *m);

/* hang.c. Before each report. */
void agent__watch_hang(struct agent__member *m, const struct repl_view *view, int me);

/* guard.c. False: out of memory. */
bool agent__guard_start(struct agent__member *m);
/* Warns of what the guard will do without this agent. */
void agent__guard_leave(const struct agent__member *m);

/* report.c. False: out of memory. */
bool agent__reporter_start(struct agent__member *m);
void agent__report(struct agent__member *m, const struct repl_spec *spec,
                   const struct repl_report *report);
/* Nothing is known of the database. */
void agent__report_trouble(struct agent__member *m, const struct repl_spec *spec,
                           const char *trouble);
/* Logs it if it is another than the last; "" = none. */
void agent__tell(struct agent__member *m, const char *trouble);

/* pooler.c. False: out of memory. It is freed after its worker, and after the store. */
bool agent__pooler_start(struct agent__pooler *p, const char *data_dir);
void agent__pooler_changed(struct agent__pooler *p);
void agent__pooler_free(struct agent__pooler *p);

/* logins.c. False: its thread has not ended in time. */
void agent__logins_changed(struct agent__member *m);
bool agent__logins_end(struct agent__member *m, unsigned wait_ms);
const char *agent__logins_key(const char *group, const char *member, char out[REPL_KEY_BYTES]);
/* New; NULL with err. Blocks for the disk; any thread. */
char *agent__logins_open(const struct gtm_node *node, const char *name, const char *sealed,
                         struct gtm_error *err);

/* password.c: brings m->password up to date, and gives the group one if it has none. */
void agent__password(struct agent__member *m);

#endif
