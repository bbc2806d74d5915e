/* SPDX-License-Identifier: Apache-2.0
 *
 * The kinds of database that a group can be of, and all in which the core treats them differently.
 * Rules ask for a trait, never for a kind. A new kind is a name here, a row in kinds.c and a driver
 * (replication/driver/driver.h). Plain data.
 */
#ifndef GTM_REPLICATION_CORE_KINDS_H
#define GTM_REPLICATION_CORE_KINDS_H

#include <stdint.h>

/* Documents store the names, which are the values of `driver` in the configuration and node
 * file. */
enum repl_kind {
    REPL_POSTGRESQL = 0,
    REPL_REDIS,
    REPL_EXEC,
    REPL_PATRONI,
    REPL_MYSQL,
    REPL_MARIADB,
    REPL_KINDS
};
extern const char *const repl_kind_names[REPL_KINDS];

/* What is special about one kind. */
struct repl_traits {
    const char *product;       /* "PostgreSQL" */
    const char *timeline;      /* what its users call a timeline */
    const char *tail_reader;   /* the program that reads a tail */
    const char *unit;          /* the systemd unit of its agent */
    uint16_t port;             /* 0 = it has no usual one */
    const char *position_name; /* what a position counts, unless it is libpq's: "offset" */
    const char *scheme;        /* the only one that its dsn may have; NULL = any */
    bool libpq;                /* its dsn is libpq's, and its positions are places in a WAL */
    bool guardable;            /* gtm-guard knows its processes */
    bool counts_txns;          /* its positions count transactions, so nothing is known of bytes */
    bool one_ack;              /* a commit can wait for only one standby */
    /* It blocks a host whose connections end before a login, so probes must try one. */
    bool wants_login;
    /* A standby needs many round trips to attach. So in a switchover the voters go over to the
     * target beforehand, while the target still acknowledges the primary's writes. */
    bool attaches_slowly;
    /* Its agent changes its role, but neither starts nor stops it, and sets no voters. So every
     * failover may lose writes, a primary that has become a standby is not made one again, and no
     * member can catch up from a sealed one. See in_place.c. */
    bool in_place;
    bool in_memory; /* it acknowledges what only its process holds */
    /* Somebody else configures it: its agent sets nothing, cannot set standby-on-restart, and needs
     * neither its folder nor a password of replication. */
    bool managed;
    bool has_min_replicas; /* its primary can refuse writes once it has lost its standbys */
    /* How long its own manager is given to bring a lost primary back; 0 = it has no manager. */
    unsigned self_repair_ms;
    const char *no_rebuild; /* why no operator can request a new copy, and what to do; or NULL */
};
extern const struct repl_traits repl_kind_traits[REPL_KINDS];

/* Returns the kind with that name, or REPL_KINDS if this version has no such driver. */
enum repl_kind repl_kind_find(const char *name);

#endif
