/* SPDX-License-Identifier: Apache-2.0
 *
 * What the two drivers of pgbouncer share, and the parts of the one for a proxy that gtm has set
 * up. Threads are as in pooler_driver.h. An "entry" is a line of pgbouncer's [databases]. A
 * parameter `pools` is a result of SHOW POOLS.
 *
 * A writer passes three entries of one pgbouncer, which are joined by its private unix socket:
 *
 *     shop  ►  gtm.OID.w  ►  gtm.OID.w.ADDRESS.PORT  ►  that member
 *     front    relay         a warm pool for each member
 *
 * A move pauses the front and changes only the relay. If the front changed, pgbouncer would replace
 * its greeting by that of the warm pool, which says in_hot_standby=on for ever, and clients that
 * ask for a primary would leave. Tracking that parameter is no way out, as pgbouncer would SET it.
 * After a restart of the primary, extra pools share the work for a while (pgbouncer_refill.c).
 * Readers go from shop_ro straight to pools of their own, gtm.OID.r.ADDRESS.PORT.
 *
 * Only roles that the owner has named are pooled by transaction, because pgbouncer cannot tell
 * which clients survive that. Every other client keeps its connection through all three entries.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_PGBOUNCER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_PGBOUNCER_INT_H

#include "gtm/base/json.h"
#include "replication/driver/pooler_driver.h"
#include "replication/driver/postgresql/postgresql_int.h"

/* --- pgbouncer.c: the console. A failure sets waits.err. --- */

/* A driver's connection to pgbouncer's admin console. */
struct bouncer {
    struct repl_pooler_driver driver;
    struct repl_pooler_opts opts;
    struct pg waits; /* for session.c: only its deadline and error are used */
    PGconn *console;
    PGresult *entries;         /* the last SHOW DATABASES, which functions with `b` go by */
    struct repl_pooled pooled; /* as the file last had them */
    bool reload_failed;        /* pgbouncer has answered the last RELOAD with an error */
    uint64_t advised_ms;
    char advice[2 * REPL_TEXT_BYTES];
};

/* Begins a call of the driver: clears the error, and sets the deadline. */
struct bouncer *pgb_begin_call(struct repl_pooler_driver *driver);
/* Copies waits.err to `err`, and returns its code. */
int pgb_copy_error(const struct bouncer *b, struct gtm_error *err);
/* Both run a console command, and connect if they must. A result is for PQclear; NULL: failed. */
PGresult *pgb_query(struct bouncer *b, const char *command);
bool pgb_exec(struct bouncer *b, const char *command);
/* Renews b->entries, so that earlier rows and their texts become invalid. */
bool pgb_read_entries(struct bouncer *b);
/* Reloads the files, and renews b->entries, which show whether that has worked. Since 1.25,
 * pgbouncer answers with an error if only a certificate is wrong, so that just sets reload_failed.
 */
bool pgb_reload(struct bouncer *b);
#define PGB_RELOAD_ADVICE "pgbouncer cannot reload a file, such as a certificate: see its log"
/* Returns that entry's row in b->entries, or -1. */
int pgb_row_of(const struct bouncer *b, const char *name);
/* Returns the member to which that row leads, or REPL_NOBODY. `spec` may be NULL. */
int pgb_member_of(const struct bouncer *b, const struct repl_spec *spec, int row);
/* Pauses an entry without waiting for its transactions, and renews b->entries. */
bool pgb_pause_one(struct bouncer *b, const char *name);
/* Returns 124 for version 1.24.1, and 0 if the console is not connected. */
unsigned pgb_version(const struct bouncer *b);

/* --- pgbouncer_config.c: a proxy's files; pure --- */

#define PGB_INNER     "gtm."
#define PGB_DROPPED   PGB_INNER "0.r.the-database-was-dropped"
#define PGB_USERS     "[users]\n"
#define PGB_ALL_ROLES "*" /* in pgb_config.modes */
#define PGB_MODES     "pool-modes"
#define PGB_DSN_CA    "dsn-ca.pem" /* a copy of the members' sslrootcert */
/* The readers' pools take this lock, by which a former primary spares them (clients.c). */
#define PGB_READER_SQL "SELECT pg_catalog.pg_try_advisory_lock_shared(6780013, 0)"

/* The state of a parallel refill of the writers' pools; pgbouncer_refill.c explains the phases. */
enum pgb_refill_phase { PGB_FILLED = 0, PGB_OPENING, PGB_SHARING, PGB_CLOSING };
struct pgb_refill {
    enum pgb_refill_phase phase;
    int member;
    unsigned extras, size; /* the number of extra pools for each relay, and the size of each */
    unsigned step;         /* the relays lead to the extra pool of this number; 0 = to none */
    uint64_t shared_ms;
    char relays[256]; /* each between two spaces */
};

/* All that a proxy's files are made from. */
struct pgb_config {
    const struct gtm_node_proxy *proxy;
    const char *folder;
    const struct repl_spec *spec;
    struct repl_route route;
    struct pgb_refill refill;
    int reader;              /* the member that gets new readers, or REPL_NOBODY */
    struct gtm_json *logins; /* see logins.h; or NULL */
    struct gtm_json *modes;  /* {ROLE: its pool_mode}, where that is not what its naming says */
    struct gtm_buf kept;     /* fronts that must stay, with a NUL after each */
    struct gtm_json *limits; /* {STEM: the most connections of its front, and of each pool} */
    int64_t writers;         /* the most connections that the writers have needed lately */
    uint64_t writers_ms;     /* when that was */
    unsigned pools, used;    /* as pgb_count_pools, and as pgb_warm_pools */
    bool crowded;            /* a member has more of the proxy's connections than may stay idle */
    bool tls;                /* a primary has offered it */
    bool irreplaceable;      /* pgbouncer cannot log in for a role, so no connection may expire */
    bool has_dsn_ca;         /* PGB_DSN_CA is not empty */
};
/* The texts of those files, and advice for the operator. */
struct pgb_files {
    struct gtm_buf ini, users, hba;
    bool lacks_ca; /* the members must be verified and cannot be, so nobody is let in */
    char advice[2 * REPL_TEXT_BYTES];
};
/* Overwrites *ret. The caller checks and frees its three buffers. */
void pgb_render(const struct pgb_config *config, struct pgb_files *ret);
/* Returns the entry of a member's pool. `stem` is "gtm.OID.w" or "gtm.OID.r". The name for
 * REPL_NOBODY is that of no entry. */
struct pg_path pgb_pool_name(const char *stem, const struct repl_spec *spec, int member);
/* Returns the port on which the proxy listens. */
unsigned pgb_port(const struct gtm_node_proxy *proxy);
/* Whether the proxy lets that role log in. */
bool pgb_admits(const struct pgb_config *config, const char *role);
/* Whether that name can be a key in pgbouncer.ini, which has no quotes. */
bool pgb_is_plain(const char *name);
/* Whether that role's clients share connections between their transactions. */
bool pgb_by_transaction(const struct pgb_config *config, const char *role);
/* Returns the database in `logins` that an entry "gtm.OID…" belongs to, or NULL. */
const struct gtm_json *pgb_database_of(const struct gtm_json *logins, const char *entry);
/* Whether a role's connections, made under `before`, may have lost rights or old settings. */
bool pgb_is_stale(const struct gtm_json *before, const struct gtm_json *now, const char *entry,
                  const char *role);

/* --- pgbouncer_warm.c: pgbouncer fills only pools that have a client, so the agent is one --- */

#define PGB_WARMERS_MAX 512
/* One idle client of the agent, for one entry and role. */
struct pgb_warmer {
    char entry[REPL_NAME_BYTES], role[REPL_NAME_BYTES];
    PGconn *conn;
    PostgresPollingStatusType step;
    bool may_query; /* in session mode, a query would take a connection out of the pool for good */
    uint64_t used_ms, tried_ms;
    uint64_t empty_ms; /* since when its pool has had no connection; 0 = it has one */
    /* Of a front: clients have had connections; the numbers of the last test that was sent, and
     * of the last that has passed. */
    bool served;
    unsigned test_sent, test_passed;
    /* Of its pool's inspections. */
    uint64_t inspected_ms, replaced_ms, parses, transactions;
    bool broken;    /* the connections must be replaced */
    char state[32]; /* what a client had left behind at state_ms */
    uint64_t state_ms;
    uint64_t suspect_pid; /* of a session that has sent DEALLOCATE */
    bool deallocates;     /* such a session was one of this pool */
};
/* Zero it, and end it by pgb_end_warmers. */
struct pgb_warmers {
    size_t count;
    struct pgb_warmer list[PGB_WARMERS_MAX];
};
/* Starts, advances and ends warmers as the pools' use demands, and waits for nothing. Returns the
 * number of fronts' pools that are in use. */
unsigned pgb_warm_pools(struct pgb_warmers *warmers, const struct bouncer *b,
                        const PGresult *pools);
#define PGB_COLD_MS 20000u /* a pool that is empty for longer is reported, and not waited for */
/* Whether a pool whose entry's name ends with `ending` is empty, and worth waiting for. After a
 * failed login, an empty pool disconnects every client until the next login is through. */
bool pgb_is_filling(const struct pgb_warmers *warmers, const char *ending);
/* Adds to ret->advice if a pool has been empty for PGB_COLD_MS. */
void pgb_advise_on_cold_pool(const struct pgb_warmers *warmers, const struct bouncer *b,
                             struct repl_pooler *ret);
/* Ends the warmers of that entry, or all if it is NULL. */
void pgb_end_warmers(struct pgb_warmers *warmers, const char *entry);
/* These return the number of a pool's connections to servers, and of its clients. */
uint64_t pgb_connected(const PGresult *pools, int row);
uint64_t pgb_clients(const PGresult *pools, int row);
/* Returns the entry that a front leads to, or NULL if that row of b->entries is no front. */
const char *pgb_front_target(const struct bouncer *b, int row);
/* `entry` may be NULL. */
bool pgb_is_relay(const char *entry);
/* Returns the entry that a relay leads to, or "". */
const char *pgb_relay_pool(const struct bouncer *b, const char *relay);

/* Returns true at a moment at which a reload cannot crash pgbouncer, and false if none comes soon.
 * With `urgent` it ends the logins that are in the way, and only the console's failure is false.
 * The logins of unused, empty pools begin anew either way. For other pools a small risk is left:
 * that their server agrees to TLS just before the reload, most likely on a starved host. */
bool pgb_await_handshakes(const struct pgb_config *config, struct bouncer *b, bool urgent);

/* --- pgbouncer_limits.c: the proxy's share of each member's connections --- */

/* Returns the highest number of pools that have connections to any one member. */
unsigned pgb_count_pools(const PGresult *pools, const struct repl_spec *spec);
/* Returns how many connections each pool keeps open. Pure. */
unsigned pgb_warm_size(const struct pgb_config *config);
/* Returns the max_db_connections of that stem's entries; 0 = no limit is known. Pure. */
unsigned pgb_limit(const struct pgb_config *config, const char *stem);
/* Renews config->limits if a database needs more, and config->crowded. `pools` may be NULL. */
void pgb_share_connections(struct pgb_config *config, const struct bouncer *b,
                           const PGresult *pools);

/* --- pgbouncer_refill.c --- */

/* Brings the files and pgbouncer to the configuration, and resumes the fronts after PGB_OPENING. */
typedef bool (*pgb_apply_fn)(struct bouncer *b);
/* Begins or advances config->refill. Call it in each round, before a hold is released. */
bool pgb_advance_refill(struct pgb_config *config, struct bouncer *b, const PGresult *pools,
                        pgb_apply_fn apply);
/* Returns the row of that pool, or -1. */
int pgb_find_pool(const PGresult *pools, const char *entry, const char *role);
/* Whether a refill is under way for that relay. */
bool pgb_is_refilling(const struct pgb_config *config, const char *relay);
/* Returns the entry of one of a relay's extra pools. `number` begins at 1. */
struct pg_path pgb_extra_name(const char *relay, unsigned number);
/* Returns the pool to which that relay must lead now. */
struct pg_path pgb_relay_target(const struct pgb_config *config, const char *relay);

/* --- pgbouncer_modes.c: the roles whose pool_mode gtm has decided, and their file --- */

/* Sets config->modes from the file. Call it before the first pgbouncer.ini is written. */
void pgb_load_modes(struct pgb_config *config, struct bouncer *b);
/* If a role that is pooled by transaction has sent DEALLOCATE, pools it by session from now on, and
 * disconnects its clients. */
bool pgb_end_unfit_sharing(struct pgb_config *config, struct bouncer *b,
                           const struct pgb_warmers *warmers, pgb_apply_fn apply);
/* Writes config->modes to the file, if they differ. */
int pgb_save_modes(const struct pgb_config *config, struct gtm_error *err);
/* Returns how many of that entry's connections are held by clients in session mode. */
uint64_t pgb_held_by_sessions(const PGresult *pools, const char *entry);
/* Returns an inner entry of that pool's database if its idle connections each stand for one to a
 * member, or else NULL. In session mode, that is true of a front too. */
const char *pgb_pinned_entry(const struct bouncer *b, const PGresult *pools, int row);
/* Adds to ret->advice if clients wait because of session mode, or of pgb_limit. */
void pgb_advise_on_sessions(const struct bouncer *b, const PGresult *pools,
                            struct repl_pooler *ret);

/* --- pgbouncer_inspect.c --- */

/* Looks for session state that a client has left on pooled connections. Starts the inspections that
 * are due, replaces broken connections, and adds to ret->advice. */
bool pgb_inspect(struct pgb_warmers *warmers, struct bouncer *b, const PGresult *pools,
                 struct repl_pooler *ret);
/* Whether a pool of that entry is logging in to a server. RECONNECT counts a login that it
 * interrupts as failed, and the pool would then refuse clients. */
bool pgb_is_logging_in(const PGresult *pools, const char *entry);
/* Tests whether each role that has used a writers' front gets through it to a primary. Sets
 * ret->untested until all have. */
void pgb_test_writers(struct pgb_warmers *warmers, const struct bouncer *b, const PGresult *pools,
                      unsigned test, struct repl_pooler *ret);
/* Notes in the warmer what a result of its inspection or test shows. */
void pgb_take_result(struct pgb_warmer *warmer, const PGresult *result);

#endif
