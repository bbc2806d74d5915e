/* SPDX-License-Identifier: Apache-2.0
 *
 * What status.c reads from the server. struct ms owns the latest reading of each kind. See
 * mysql_int.h, which also has the rules M1 to M6.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_STATUS_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_STATUS_INT_H

#include "replication/driver/driver.h"
#include "replication/driver/mysql/formats.h"

#include <mariadb/mysql.h>

/* The server's replication from its source, by SHOW REPLICA STATUS. */
struct ms_stream {
    unsigned channels;                 /* 0 = none is configured */
    bool named;                        /* one is not the default channel */
    bool receives, connected, applies; /* its receiver runs; is connected; its applier runs */
    bool by_gtid, filtered, delayed;
    bool in_transaction; /* its relay log may end within one */
    uint32_t delay_s;
    uint64_t behind_s;
    char relay_file[REPL_HOST_BYTES];
    char
        source_file[REPL_HOST_BYTES]; /* with source_offset: how far it has read its source's log */
    uint64_t source_offset;
    /* The first and the last are its source's. `user` is the account with which it logs in
     * there. */
    char host[REPL_HOST_BYTES], user[REPL_NAME_BYTES * 2], origin[REPL_NAME_BYTES];
    uint16_t port;
    unsigned receiver_errno, applier_errno;
    char receiver_error[REPL_TEXT_BYTES], applier_error[REPL_TEXT_BYTES];
    uint64_t progress;                /* changes with each message */
    char options[REPL_OPTIONS_BYTES]; /* of TLS, as in `replication_options` */
};

/* What each inspection reads, by ms_read_status. */
struct ms_status {
    uint64_t asked_ms;
    bool read_only, super_read_only;
    bool commits_wait; /* semi-synchronous replication is on for its own commits */
    bool sends_acks;   /* … and for its stream */
    uint32_t server_id;
    char origin[REPL_NAME_BYTES]; /* its UUID, or MariaDB's server id */
    struct ms_stream stream;
    /* By gtm.generation's newest row: `stamped` if there is one, and `mine` if this member wrote it
     * or is the writer. Without one it is on timeline 1, and the rest is zero. */
    bool stamped, mine;
    bool overwritten; /* the table says otherwise, and these come from the saved state */
    int64_t epoch;
    uint64_t system_id;
    struct repl_history history;
    struct repl_position position;
    uint64_t errant; /* transactions that the primary lacks (M1) */
    bool drained;    /* its relay log has no whole transaction that is not applied */
    struct ms_gtids executed, received;
    bool lacks_domain; /* MariaDB: one that the primary counts */
};

/* What rarely changes. ms_read_check reads it every MS_CHECK_MS, and after each action. */
struct ms_check {
    uint64_t at_ms;                  /* 0 = it is due */
    MYSQL_RES *variables, *counters; /* rows of a name and a value */
    /* gtm's tables exist; a session uses them; a member holds MS_COPY_LOCK; the applier waits for a
     * lock. */
    bool has_tables, tables_in_use, copy_wanted, applier_locked;
    uint32_t own_account;            /* a hash of the agent's account */
    uint32_t definitions;            /* a hash of gtm's accounts, without the voters' locks */
    bool has_account;                /* MS_ACCOUNT exists, and is not locked */
    uint32_t present, unlocked;      /* members whose voter's account exists; is unlocked */
    uint32_t dumping;                /* members that stream with that account */
    uint32_t doubled;                /* those whose account has several streams */
    bool has_strays;                 /* there are voters' accounts of others than the members */
    unsigned voter_streams;          /* those of the streams that have the member's own server id */
    unsigned surplus_checks;         /* in a row, with more semi-synchronous clients than those */
    char readers[REPL_DETAIL_BYTES]; /* the accounts of streams that are no member's */
    char backlog[REPL_DETAIL_BYTES]; /* why the applier is far behind; "" = it is not */
    uint64_t mark;                   /* in the comment on gtm.ledger (unlogged_int.h); 0 = none */
    bool scans;                      /* a comparison reads a table */
    uint64_t schema_changes; /* how many statements have created, altered or dropped something */
};

#endif
