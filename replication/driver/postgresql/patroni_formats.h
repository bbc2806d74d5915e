/* SPDX-License-Identifier: Apache-2.0
 *
 * Parses the answers of Patroni's REST API, builds patches for it, and compares the histories of
 * two clusters. Any input is safe; a parser returns false if the input is not of its format. Pure,
 * any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_PATRONI_FORMATS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_PATRONI_FORMATS_H

#include "gtm/base/json.h"
#include "replication/core/group.h"

#define PT_URL_BYTES 512

/* The restore_command of a sealed cluster. It makes one a standby cluster by itself, so that there
 * is neither host nor port, and PostgreSQL connects to nothing. */
#define PT_SEAL "false # sealed by gtm"

/* The answer to GET /cluster. */
struct pt_cluster {
    bool has_leader;
    bool runs; /* PostgreSQL runs on some node, or is about to */
    /* Of the leader. `host` is "" unless it and the port name one server by TCP: libpq would take
     * anything else for a socket of the agent's own host. */
    char name[REPL_NAME_BYTES], host[REPL_HOST_BYTES];
    uint16_t port;
    char api[PT_URL_BYTES]; /* without a path; "" = none that can be used */
};
bool pt_parse_cluster(const struct gtm_json *answer, struct pt_cluster *ret);

/* Whether an answer to GET /patroni says that the node's server surely does not run. */
bool pt_is_down(const struct gtm_json *answer);

/* The answer to GET /config, and to a PATCH. */
struct pt_config {
    bool paused, paused_by_gtm;
    bool standby;               /* Patroni lets no node be a primary */
    bool sealed;                /* it is a standby cluster whose only source is PT_SEAL */
    char host[REPL_HOST_BYTES]; /* its upstream; "" = none, or too long */
    uint16_t port;
};
bool pt_parse_config(const struct gtm_json *answer, struct pt_config *ret);
/* Returns the member that cluster `me` follows, REPL_NOBODY if it is sealed, else REPL_FOREIGN. */
int pt_upstream(const struct pt_config *config, const struct repl_spec *spec, int me);

/* A standby cluster is changed by two patches, since Patroni stores a null that comes within a new
 * object, and takes a host of null for the default socket. The first adds: it seals the cluster
 * (`to` NULL) and puts its owner's other keys aside, or points it at `to` with those keys back. The
 * second removes the other keys of `config`, the answer to the first; it is NULL if there are none.
 * The caller frees both by gtm_json_free. */
struct gtm_json *pt_patch_adding(const struct gtm_json *config, const struct repl_member *to);
struct gtm_json *pt_patch_removing(const struct gtm_json *config, const struct gtm_json *added);

/* A server's place in the log, by PostgreSQL's own timelines. */
struct pt_lineage {
    uint64_t system_id;
    struct repl_position position;
    struct repl_history history;
};
/* How a cluster's WAL relates to that of the primary that it is to follow. */
enum pt_relation {
    PT_WITHIN = 0, /* it can stream as it is */
    PT_UNCERTAIN,  /* the same by the histories, but it is past `fork`: only the logs can tell */
    PT_DIVERGED,   /* and Patroni will see that, and pg_rewind find where */
    PT_TWIN        /* diverged under a number that the other has used, too: it needs a new copy */
};
/* Compares the two. fork_lsn is where gtm knows that they have parted, at the latest; or 0. */
enum pt_relation pt_compare_lineage(const struct pt_lineage *mine, const struct pt_lineage *theirs,
                                    uint64_t fork_lsn);

#endif
