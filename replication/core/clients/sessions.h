/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent concludes from samples of its server's sessions: who the primary's clients are,
 * which have come back after a move, and which sessions a former primary ends. Any thread; only
 * samples own memory.
 */
#ifndef GTM_REPLICATION_CORE_CLIENTS_SESSIONS_H
#define GTM_REPLICATION_CORE_CLIENTS_SESSIONS_H

#include "replication/core/clients/clients.h"

#define REPL_STALE_NAME_MS 45000   /* Java keeps an address for 30 s beyond its TTL */
#define REPL_AFTER_MOVE_MS 3600000 /* for so long, a move's clients are followed */

enum repl_session_state {
    REPL_SESSION_BUSY = 0, /* in a statement, a transaction or a backup */
    REPL_SESSION_PROBE,    /* so far it cannot be told from a health check */
    REPL_SESSION_UNUSED,   /* it has only logged in, as in a proxy's warm pool */
    REPL_SESSION_IDLE,
    REPL_SESSION_WROTE /* idle, and its last statement was a write */
};
/* A session that came over the network, and is not gtm's or a standby's. */
struct repl_session {
    struct repl_client_id id;
    uint64_t serial; /* higher for later sessions of one server process */
    enum repl_session_state state;
    uint64_t age_ms, idle_ms; /* 0 = unknown */
    bool reader, warm;        /* it was there before the promotion, in use or not */
    bool for_readers;         /* it belongs to a transaction proxy's pool for readers */
};
/* The sessions of a server at one moment. Zero it first. */
struct repl_sample {
    uint32_t max_connections, connections; /* as in struct repl_clients */
    size_t count, cap;
    struct repl_session *sessions; /* the owner frees it with gtm_free */
};
/* Appends a session, with its texts made safe to print. Returns it for the driver to fill in, valid
 * until the next call; or NULL when out of memory. */
struct repl_session *repl_sample_add(struct repl_sample *sample, const char *role,
                                     const char *address, const char *application);

/* Moves a standby's sample into *standby, frees the one that was there, and leaves *sample
 * empty. */
void repl_sample_keep(struct repl_sample *standby, struct repl_sample *sample);
/* Sets `reader` or `warm` on the primary's sessions that are in its kept sample as a standby. */
void repl_sample_inherit(struct repl_sample *sample, const struct repl_sample *standby);
/* Updates the list of clients with a sample of the primary. now_ms is Unix time. */
void repl_clients_note(struct repl_clients *clients, const struct repl_sample *sample,
                       int64_t now_ms);
/* Brings a move up to date with the clients of the old primary and of the new one. */
void repl_clients_match(struct repl_clients *move, const struct repl_clients *before,
                        const struct repl_clients *after);
/* Counts the clients of that kind that have not come back after a move. */
unsigned repl_clients_missing(const struct repl_clients *move, enum repl_client_use use);

/* The proxies that have readers on this standby, although it lags too much. Zero it first. */
struct repl_lag_drain {
    char addresses[REPL_DSN_BYTES]; /* theirs, each between two spaces; "" = there are none */
    uint64_t newest; /* the last session from before that; 0 = no sample has told yet */
};
/* Updates `addresses` from the proxies' reports. Call it before each sample. */
void repl_lag_drain_update(struct repl_lag_drain *drain, const struct repl_view *view, int me);
/* Notes the newest session. Call it for each sample. */
void repl_lag_drain_note(struct repl_lag_drain *drain, const struct repl_sample *sample);
/* Whether that session is to be ended, so that its client connects to another member. */
bool repl_lag_drain_ends(const struct repl_lag_drain *drain, const struct repl_session *session);

/* The time after a former primary has opened as a standby. Zero it at that moment. */
struct repl_demotion {
    uint64_t began_ms, elapsed_ms;
    uint64_t newest;  /* the last session that may have come by a cached answer for the writer */
    bool maintenance; /* in maintenance the time runs, but no session is ended */
};
/* Returns false once REPL_AFTER_MOVE_MS have passed, even if the server was down all that time. A
 * later move does not revive it. */
bool repl_demotion_lasts(struct repl_demotion *demotion, int64_t since_move_ms);
/* Advances the time, and notes the newest session. Call it for each sample, before the next one. */
void repl_demotion_note(struct repl_demotion *demotion, const struct repl_sample *sample,
                        uint64_t now_ms);
/* Returns why that session is to be ended (a static text), or NULL if it stays. `former` has the
 * clients from the member's time as the primary. */
const char *repl_demotion_why_end(const struct repl_demotion *demotion,
                                  const struct repl_clients *former,
                                  const struct repl_session *session);

#endif
