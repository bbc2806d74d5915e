/* SPDX-License-Identifier: Apache-2.0
 *
 * The clients of a database, as its agent finds them by sampling the server's sessions. Plain data.
 *
 *     group/<g>/member/<name>/clients      its limit, and its clients when it last was the primary
 *     group/<g>/member/<name>/clients/<n>  a move to this member: who was on the old primary, and
 *                                          when each came back. n is the epoch % REPL_MOVES_KEPT
 *
 * The member's agent writes both, and only when they change. Managed databases have neither.
 * No failover depends on them.
 */
#ifndef GTM_REPLICATION_CORE_CLIENTS_CLIENTS_H
#define GTM_REPLICATION_CORE_CLIENTS_CLIENTS_H

#include "gtm/model/codec.h"
#include "replication/core/group.h"

#define REPL_CLIENTS     "clients"
#define REPL_CLIENTS_MAX 128
#define REPL_MOVES_KEPT  8

/* All sessions with the same three texts are one client. The texts are safe to print. */
struct repl_client_id {
    char role[REPL_NAME_BYTES], address[REPL_NAME_BYTES], application[REPL_NAME_BYTES];
};

/* How a client uses the database. The later in this list, the surer it comes back after a move. */
enum repl_client_use {
    REPL_CLIENT_GONE = 0,
    REPL_CLIENT_TOOL,       /* by its name a console, a backup or monitoring */
    REPL_CLIENT_OCCASIONAL, /* it was connected within the last minute */
    REPL_CLIENT_POOLED,     /* in a move: not seen, but its pool was on the new primary already */
    REPL_CLIENT_IDLE,       /* it is connected, and sends nothing */
    REPL_CLIENT_ACTIVE,     /* it sends statements, or keeps opening short sessions */
    REPL_CLIENT_USES
};
extern const char *const repl_client_use_names[REPL_CLIENT_USES]; /* "gone", … */

/* One client. Its times are Unix times. */
struct repl_client {
    struct repl_client_id id;
    enum repl_client_use use;
    uint32_t sessions;  /* the most at once */
    int64_t arrived_ms; /* on this member as the primary; 0 = it has not */
    /* Not in the document. */
    bool inherited;             /* it has had a session from before the promotion */
    int64_t seen_ms, worked_ms; /* when it last had a session, and last sent a statement */
    int64_t followed_ms;        /* as arrived_ms, but a warm session counts only once it is used */
    int64_t visits_ms[3];       /* when it last appeared with only new sessions, the newest first */
    uint64_t newest;            /* the highest serial of its sessions */
};

/* Either of the two documents. */
struct repl_clients {
    uint32_t max_connections; /* without those reserved for superusers; 0 = unknown */
    uint32_t sessions;        /* that count against it; off by up to a twentieth of it */
    int64_t epoch;            /* of the list; 0 = it has not been the primary */
    bool settled;             /* it has been a standby since, and has sent its writers away */
    int64_t moved_ms;         /* when that epoch became ACTIVE; Unix time */
    char operation[GTM_OPERATION_ID_BYTES]; /* of a move */

    bool partial; /* there were more clients than fit */
    unsigned count;
    struct repl_client list[REPL_CLIENTS_MAX];
};
extern const struct gtm_codec_field repl_clients_fields[]; /* for gtm/model/codec.h, without ctx */

#endif
