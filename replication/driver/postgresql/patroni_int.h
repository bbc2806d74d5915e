/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the Patroni driver share. A member is a whole cluster: the driver changes it by
 * its REST API, and asks whichever server leads it by SQL, so it may run on any host. One thread at
 * a time. A function that returns false or NULL for a failure has put the reason into pt->pg.err.
 * Unless a comment says otherwise, a function needs an earlier pt_refresh, and blocks until
 * pt->pg's deadline at most.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_PATRONI_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_PATRONI_INT_H

#include "gtm/model/tables/node.h"
#include "replication/driver/managed.h"
#include "replication/driver/postgresql/patroni_formats.h"
#include "replication/driver/postgresql/postgresql_int.h"

/* The state of the leader's PostgreSQL, as pt_read_status last read it. */
struct pt_status {
    bool standby;
    uint64_t system_id, lsn, received_lsn;
    char began[REPL_NAME_BYTES]; /* when it was started: tells one server from another */
    bool has_source;             /* something may come in, by stream or archive */
    /* A receiver is shown as streaming also in the moment before it is turned away. */
    uint64_t receiver,
        first_lsn;   /* its process, or 0; how far replay was when that was first seen */
    bool connected;  /* it is seen not for the first time */
    bool has_stream; /* … and replay has gone on since: what it gets fits */
    bool streaming;  /* … with a message within REPL_SILENT_MS */
    bool replay_idle, replay_paused;
    char sender_host[REPL_HOST_BYTES];
    unsigned sender_port;
};

/* One driver. */
struct pt {
    struct pg pg; /* its call, deadline and error; and its session, which is with the leader */
    const struct gtm_node_member *member;
    struct gtm_loop *loop; /* runs only while a request does */
    struct gtm_http *http;
    size_t api;         /* the index of the node that is asked first */
    unsigned answer_ms; /* about the longest that a recent request has taken */

    struct gtm_json *document; /* the dynamic configuration */
    struct pt_config config;   /* what that means */
    struct pt_cluster cluster;
    uint64_t refreshed_ms, authorized_ms; /* of the last refresh and pt_may_patch; 0 = due */

    struct pt_status status;
    uint64_t beat_ms, woken_ms, streamed_ms, probed_ms;
    uint32_t streaming;              /* the members that streamed from it at the last inspection */
    uint64_t away_ms;                /* when its address last led to no leader */
    char rewinding[REPL_NAME_BYTES]; /* `began` of the server that a rewind is awaited of */
    char address_error[REPL_TEXT_BYTES]; /* why its address misses its leader, or "" */
    struct repl_defects slots;           /* its logical slots, and its gtm.accept */
    uint64_t slots_ms;                   /* when those were last read */
    struct repl_defects scanned;         /* what was last found in its databases */
    bool has_tried_logins;               /* at the other members, for a dry run */
    char denial[REPL_TEXT_BYTES];        /* the first of those that was refused */
};
#define pt_fail(pt, ...) pg_fail(&(pt)->pg, __VA_ARGS__)

/* --- patroni_api.c --- */
#define PT_SECRET_BYTES 1024
/* Reads the first line of a file, or "" if `path` is NULL. Needs no refresh. */
bool pt_read_secret(struct pt *pt, const char *path, char out[PT_SECRET_BYTES]);
/* Reads pt->cluster and pt->config from any node. May be called at any time. */
bool pt_refresh(struct pt *pt);
/* Sends a JSON patch of the dynamic configuration, and updates pt->config. It goes to the leader if
 * possible, which wakes the leader's loop. */
bool pt_patch(struct pt *pt, const char *patch);
/* Both send a patch that changes nothing. The second only tests whether the agent may patch, and
 * asks any node, since the leader may hang. */
bool pt_wake_leader(struct pt *pt);
bool pt_may_patch(struct pt *pt);
/* Makes the cluster a standby cluster of `to`, or a sealed one if `to` is NULL. */
bool pt_set_upstream(struct pt *pt, const struct repl_member *to);
/* Sends a request to the leader's own API. `body` and `ret` may be NULL; *ret is for
 * gtm_json_free. */
bool pt_call_leader(struct pt *pt, const char *method, const char *path, const char *body,
                    struct gtm_json **ret);

/* --- patroni_inspect.c --- */
/* Connects as the superuser, with the options of that member's dsn; for PQfinish. A NULL `host`
 * means that member's address. Needs no refresh. */
PGconn *pt_connect(struct pt *pt, int member, const char *host, unsigned port, enum pg_purpose why);
/* The same to a database of its own leader. `pg` is that of a struct pt. */
PGconn *pt_connect_database(struct pg *pg, const char *database);
/* These three use the session with the leader, and open it if they must. A result is for
 * PQclear. */
PGresult *pt_sql(struct pt *pt, const char *sql);
bool pt_exec(struct pt *pt, const char *sql);
bool pt_read_status(struct pt *pt);
/* Fails if somebody other than gtm has paused the cluster. */
bool pt_may_act(struct pt *pt);
/* After pt_read_status: whether the leader has no source, and has replayed all that it has. It may
 * need several calls to return true. */
bool pt_is_still(struct pt *pt);
/* Whether the leader's own Patroni says so. In a standby cluster it then comes up only as a
 * standby. */
bool pt_leader_is_down(struct pt *pt);
/* A whole inspection, which refreshes by itself. It reports failures in `findings`. */
void pt_inspect(struct pt *pt, struct repl_observation *ret, struct repl_findings *findings);

/* --- patroni_losses.c --- */
/* Call after pt_inspect, with the role that it found: reports what a move would lose, such as
 * logical slots. While a primary is down, its last findings stay. */
void pt_find_losses(struct pt *pt, enum repl_role role, struct repl_findings *findings);

/* --- patroni_roles.c: each may be repeated, and waits for its effect unless it says otherwise
 * --- */
/* Ends a standby cluster's stream. Fails for a primary cluster. */
bool pt_seal(struct pt *pt);
/* Lets the cluster be a primary cluster, and ends gtm's pause. Does not wait. */
bool pt_allow_primary(struct pt *pt);
/* The same, and waits until the leader takes writes. */
bool pt_promote(struct pt *pt);
/* Both turn a primary cluster into a sealed standby cluster. The first restarts its leader cleanly,
 * which sends all WAL. The second lets Patroni stop it at once. */
bool pt_stop(struct pt *pt);
bool pt_kill(struct pt *pt);
/* Makes a standby cluster follow action->member, and waits only if Patroni must rewind it. Fails,
 * with instructions, if it needs a new copy. */
bool pt_follow(struct pt *pt, const struct repl_action *action);

#endif
