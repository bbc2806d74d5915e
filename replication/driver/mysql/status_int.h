/* SPDX-License-Identifier: Apache-2.0
 *
 * What status.c reads from the server. struct ms owns one reading of each kind; see mysql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_STATUS_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_STATUS_INT_H

#include "replication/driver/driver.h"
#include "replication/driver/mysql/formats.h"

#include <mariadb/mysql.h>

struct ms_stream {
    unsigned channels; /* 0 = none is configured */
    bool named;        /* one is not the default channel */
    bool receives, connected, applies;
    bool by_gtid, filtered, delayed;
    bool in_transaction; /* its relay log may end within one */
    uint32_t delay_s;
    uint64_t behind_s;
    char relay_file[REPL_HOST_BYTES];
    char
        source_file[REPL_HOST_BYTES]; /* with source_offset: how far it has read its source's log */
    uint64_t source_offset;
    char host[REPL_HOST_BYTES], user[REPL_NAME_BYTES * 2], origin[REPL_NAME_BYTES];
    uint16_t port;
    unsigned receiver_errno;
    char receiver_error[REPL_TEXT_BYTES], applier_error[REPL_TEXT_BYTES];
    uint64_t progress; /* changes with each message */
    char options[REPL_OPTIONS_BYTES];
};

/* One reading of the server. */
struct ms_status {
    uint64_t asked_ms;
    bool read_only, super_read_only;
    bool waits;    /* semi-synchronous replication is on for its own commits */
    bool confirms; /* … and for its stream */
    uint32_t server_id;
    char origin[REPL_NAME_BYTES]; /* its UUID, or MariaDB's server id */
    struct ms_stream stream;
    /* Of gtm.generation's newest row. Without one it is on timeline 1, and the rest is zero. */
    bool stamped, mine;
    bool overwritten; /* the table says otherwise, and these come from the agent's memory */
    int64_t epoch;
    uint64_t system_id;
    struct repl_history history;
    struct repl_position position;
    uint64_t errant;
    bool drained; /* its relay log has no whole transaction that is not applied */
    struct ms_gtids executed, received;
    bool lacks_domain; /* MariaDB: one that the primary counts */
};

/* What is read every MS_CHECK_MS, and after each action. */
struct ms_check {
    uint64_t at_ms; /* 0 = it is due */
    MYSQL_RES *variables, *counters;
    bool has_tables, tables_in_use, copy_wanted, applier_locked;
    uint32_t own_account;       /* a hash of the agent's */
    uint32_t definitions;       /* a hash of gtm's accounts, without the voters' locks */
    bool shared;                /* MS_ACCOUNT exists */
    uint32_t present, unlocked; /* members, by their accounts */
    uint32_t dumping;           /* … that stream with them */
    bool strays;                /* there are voters' accounts of others than the members */
    unsigned voter_streams;     /* that are the members' own */
    unsigned surplus_checks;    /* in a row, with more semi-synchronous clients than those */
    char readers[REPL_DETAIL_BYTES];
    char backlog[REPL_DETAIL_BYTES]; /* why the applier is far behind; "" = it is not */
    /* MariaDB's accounts that pass read_only: for the network, and local ones that are in use. */
    char admins[REPL_DETAIL_BYTES], local_admins[REPL_DETAIL_BYTES];
    uint64_t schema_changes; /* how many statements have created, altered or dropped something */
};

#endif
