/* SPDX-License-Identifier: Apache-2.0
 *
 * What the PostgreSQL driver keeps of a server as its owner ran it
 * (deploy/docs/reference/adoption.md). A part of postgresql_int.h, with the same thread and the
 * same way to fail.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_OWNER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_OWNER_INT_H

#include "gtm/base/sha.h"
#include "replication/driver/driver.h"
#include "replication/driver/postgresql/hba.h"

#include <sys/resource.h>
#include <sys/types.h>

#define PG_PROGRAMS      5
#define PG_PROGRAMS_SEEN 16
#define PG_RESOURCES     8

/* Adds a sentence to the struct repl_outlook that `ret` points at. */
#define PG_FORESEE(field, ...) pg_remark(ret->field, sizeof(ret->field), __VA_ARGS__)

struct pg;
struct pg_path;

/* Options of libpq (conninfo.h), as link.c describes them. */
struct pg_link {
    bool loaded, settled;
    char own[REPL_OPTIONS_BYTES], used[REPL_OPTIONS_BYTES];
    bool has_passphrase, has_service, too_long, has_streamed; /* of the owner's connection */
};

struct pg_owner {
    const char *user; /* as whom the agent logs in; NULL = by the folder's owner */
    struct pg_link link;
    struct repl_access access;
    struct repl_tls_files tls;
    struct gtm_buf rules;            /* of the owner, as hba.h has them */
    bool owners_rules;               /* they let gtm's role in by a method of their own */
    char unmet[REPL_TEXT_BYTES];     /* why it cannot meet the group's demands */
    char handshake[REPL_TEXT_BYTES]; /* why a connection to itself has failed */
    char shaken_for[GTM_SHA256_HEX_BYTES], checked_for[GTM_SHA256_HEX_BYTES];
    uint64_t shaken_ms;
    unsigned late_handshakes; /* in a row */
    struct pg_program_seen {
        dev_t device;
        ino_t inode;
        time_t changed;
        unsigned version;
    } programs[PG_PROGRAMS_SEEN];
    size_t programs_seen, programs_checked;
    pid_t saved_for; /* the postmaster whose environment has been looked at */
};

/* --- link.c --- */
/* Begins every look. */
void pg_tend_link(struct pg *pg);
/* By the last status. */
bool pg_learn_link(struct pg *pg);
bool pg_save_link(struct pg *pg);
/* Replaces `ret` by the options for a connection to that member. */
bool pg_link_options(struct pg *pg, const struct repl_member *to, struct gtm_buf *ret);
/* Where the agent and its tools read the file that this option names. */
struct pg_path pg_link_file(struct pg *pg, const char *key, const char *path);
/* name: the application_name. One that begins with "gtm " is the agent's or a tool's; any other is
 * the server's. */
bool pg_conninfo(struct pg *pg, int member, const char *name, char out[PG_VALUE_BYTES]);
bool pg_conninfo_to(struct pg *pg, const struct repl_member *to, const char *name,
                    char out[PG_VALUE_BYTES]);

/* --- access.c --- */
/* In gtm's block of pg_hba.conf; a number of enum repl_protection follows. */
#define PG_HBA_PROTECTION "# Protection "
/* The call says so too of a group that is not founded yet, whose checks must not wait. */
bool pg_is_moving(const struct pg *pg);
/* Never NULL. */
const struct repl_peers *pg_peers(const struct pg *pg);
/* Brings `access` and `rules` up to date, by the last status. hba: the path of pg_hba.conf. */
bool pg_check_access(struct pg *pg, const char *hba, struct repl_flaws *flaws);
/* After that, or of an empty folder. */
bool pg_foresee_access(struct pg *pg, struct repl_outlook *ret);

/* --- defaults.c --- */
/* ret_due: pg_set_defaults has something to do. Adds what the owner's own values cost. */
bool pg_check_defaults(struct pg *pg, bool *ret_due, struct repl_flaws *flaws);
/* Writes them; the caller reloads the server. */
bool pg_set_defaults(struct pg *pg);
bool pg_foresee_defaults(struct pg *pg, struct repl_outlook *ret);

/* --- programs.c --- */
/* One of PostgreSQL's, of pg->version; any other is taken from the PATH. */
bool pg_program(struct pg *pg, const char *name, struct pg_path *ret);
/* All that a start, a rewind and a rebuild need. */
bool pg_has_programs(struct pg *pg);
void pg_check_programs(struct pg *pg, struct repl_flaws *flaws);

/* --- environment.c --- */
/* Of the running server, once, unless an agent has started it. */
bool pg_save_environment(struct pg *pg);
/* For execve: the server's variables, or a tool's. The list is for gtm_free, and points into
 * `text`, which must be empty. */
const char **pg_environment(struct pg *pg, bool servers, struct gtm_buf *text);
struct pg_resource {
    int resource;
    bool known, lowered; /* lowered: the agent may not give the server as much as it had */
    struct rlimit limit;
};
void pg_resources(struct pg *pg, struct pg_resource ret[PG_RESOURCES]);
/* Where a server that the driver starts has its stderr. */
struct pg_path pg_log_path(struct pg *pg);
void pg_check_environment(struct pg *pg, struct repl_flaws *flaws);
void pg_foresee_start(struct pg *pg, struct repl_outlook *ret);

/* launch.c. The systemd unit through which the agent starts the server; "" = none. */
struct pg_path pg_unit(struct pg *pg);
/* launch.c. Adds a finding if a restart would bring the running server into that unit. */
void pg_check_unit(struct pg *pg, struct repl_flaws *flaws);

#endif
