/* SPDX-License-Identifier: Apache-2.0
 *
 * What the driver preserves of the way the owner (the operator) ran the server before gtm: its
 * connection options, access rules, settings, programs and environment. An adoption must neither
 * weaken nor break these (deploy/docs/reference/adoption.md). Threads, errors and the mark [S] are
 * as in postgresql_int.h.
 *
 * A pg_check_* function adds what it finds to `defects`. A pg_preview_* function adds to `ret` what
 * an adoption would change or what prevents it, and changes nothing on the server.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_OWNER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_OWNER_INT_H

#include "gtm/base/sha.h"
#include "replication/driver/driver.h"
#include "replication/driver/postgresql/hba.h"
#include "replication/driver/trust.h"

#include <sys/resource.h>
#include <sys/types.h>

#define PG_PROGRAMS      5
#define PG_PROGRAMS_SEEN 16
#define PG_RESOURCES     8
#define PG_CERTIFIED     (REPL_BY_CERTIFICATE | REPL_BY_NAME) /* these need a client certificate */

/* Adds a sentence to that field of the adoption's preview, to which `ret` must point. */
#define PG_PREVIEW(field, ...) pg_report(ret->field, sizeof(ret->field), __VA_ARGS__)

struct pg;
struct pg_path;

/* libpq's options (conninfo.h) for connections to other members; conn_options.c has the rules. */
struct pg_conn_options {
    bool loaded, settled; /* settled: `used` borrows from other members no more */
    char own[REPL_OPTIONS_BYTES], used[REPL_OPTIONS_BYTES];   /* the owner's; those in use */
    bool has_passphrase, has_service, too_long, has_streamed; /* of the owner's connection */
};

/* The results of the checks below. */
struct pg_owner {
    const char *user; /* as whom the agent logs in; NULL = by the folder's owner */
    struct pg_conn_options link;
    struct repl_access access;
    struct repl_tls_files tls;
    enum repl_tls_level level;       /* that its server offers */
    bool verifies;                   /* the owner's options verify the other members */
    struct gtm_buf rules;            /* of the owner, as hba.h has them */
    bool owners_rules;               /* they let gtm's role in by a method of their own */
    char unmet[REPL_TEXT_BYTES];     /* why it cannot meet the group's demands */
    char handshake[REPL_TEXT_BYTES]; /* why a connection to itself has failed */
    char handshake_hash[GTM_SHA256_HEX_BYTES],
        checked_for[GTM_SHA256_HEX_BYTES]; /* hashes of inputs */
    uint64_t handshake_ms;
    unsigned late_handshakes; /* in a row */
    struct pg_program_seen {
        dev_t device;
        ino_t inode;
        time_t changed;
        unsigned version;
    } programs[PG_PROGRAMS_SEEN];
    size_t programs_seen, programs_checked;
    pid_t saved_for; /* the postmaster whose environment has been saved */
};

/* --- conn_options.c --- */
/* Loads the options, and merges in those of other members. Call at the start of every
 * inspection. */
void pg_update_options(struct pg *pg);
/* [S] Takes over the options of the owner's primary_conninfo, and saves them. */
bool pg_learn_options(struct pg *pg);
/* Writes the options to the state folder, if they are loaded. */
bool pg_save_options(struct pg *pg);
/* Replaces `ret` by the options for a connection to that member. */
bool pg_member_options(struct pg *pg, const struct repl_member *to, struct gtm_buf *ret);
/* Returns where the agent and its tools read the file that option `key` names. A file in the data
 * folder is copied out, since a rebuild may empty that folder. */
struct pg_path pg_option_file(struct pg *pg, const char *key, const char *path);
/* Both write the connection string for a member, as gtm's role; the first refuses this member.
 * `name` is the application_name: one that begins with "gtm " is the agent's or a tool's, and any
 * other is the server's. */
bool pg_conninfo(struct pg *pg, int member, const char *name, char out[PG_VALUE_BYTES]);
bool pg_conninfo_to(struct pg *pg, const struct repl_member *to, const char *name,
                    char out[PG_VALUE_BYTES]);

/* --- access.c --- */
/* In gtm's block of pg_hba.conf; a number of enum repl_protection follows. */
#define PG_HBA_PROTECTION "# Protection "
/* Whether the primary is changing. call->moving is also set for a group that is not initialised
 * yet, whose checks must not wait. */
bool pg_is_moving(const struct pg *pg);
/* Returns what the other members have reported; never NULL. */
const struct repl_peers *pg_peers(const struct pg *pg);
/* [S] Brings pg->owner.access and rules up to date. `hba` is the path of pg_hba.conf. */
bool pg_check_access(struct pg *pg, const char *hba, struct repl_defects *defects);
/* Call after pg_check_access, or for an empty folder. */
bool pg_preview_access(struct pg *pg, struct repl_outlook *ret);

/* --- tls.c --- */
/* After pg_check_access: notes what TLS the server offers. Sets *ret_due for pg_set_up_tls. */
bool pg_check_tls(struct pg *pg, bool *ret_due, struct repl_defects *defects);
/* Switches TLS on in the running server, or gives way to the owner's settings. */
bool pg_set_up_tls(struct pg *pg);
bool pg_preview_tls(struct pg *pg, struct repl_outlook *ret);
/* Call before gtm's settings are stored. If they name its certificate, it makes that beside them,
 * or else takes those lines out. Without `linked`, backups take both. */
void pg_place_certificate(struct pg *pg, struct gtm_buf *gtms, bool linked);
/* Appends what a connection with the owner's `options` lacks to be encrypted and verified. */
void pg_add_tls_options(const struct pg *pg, const struct repl_member *to, const char *options,
                        struct gtm_buf *out);
/* Whether a new connection to that member would be protected otherwise than one by `conninfo`. */
bool pg_tls_has_changed(struct pg *pg, int member, const char *conninfo);

/* --- defaults.c: settings that gtm sets only while the owner does not. The server must run. --- */
/* Adds what the owner's own values cost. *ret_due: pg_set_defaults has something to do. */
bool pg_check_defaults(struct pg *pg, bool *ret_due, struct repl_defects *defects);
/* Writes or removes gtm's defaults. The caller reloads the server. */
bool pg_set_defaults(struct pg *pg);
bool pg_preview_defaults(struct pg *pg, struct repl_outlook *ret);

/* --- programs.c --- */
/* Finds the path of one of PostgreSQL's programs, of pg->version, or of any other on the PATH. */
bool pg_find_program(struct pg *pg, const char *name, struct pg_path *ret);
/* Fails unless all programs are there that a start, a rewind and a rebuild need. */
bool pg_has_programs(struct pg *pg);
void pg_check_programs(struct pg *pg, struct repl_defects *defects);

/* --- environment.c --- */
/* Saves the running server's variables, limits and log path, once, unless an agent has started
 * it. */
bool pg_save_environment(struct pg *pg);
/* Returns the variables for execve: the server's if `servers`, else a tool's. The list is for
 * gtm_free, and points into `text`, which must be empty. */
const char **pg_make_environment(struct pg *pg, bool servers, struct gtm_buf *text);
/* A resource limit for the server's next start. */
struct pg_resource {
    int resource;
    bool known, lowered; /* lowered: the agent may not give the server as much as it had */
    struct rlimit limit;
};
/* Returns the saved limits, lowered to the agent's own hard limits. */
void pg_read_resources(struct pg *pg, struct pg_resource ret[PG_RESOURCES]);
/* Returns where a server that the driver starts has its stderr. */
struct pg_path pg_log_path(struct pg *pg);
void pg_check_environment(struct pg *pg, struct repl_defects *defects);
void pg_preview_start(struct pg *pg, struct repl_outlook *ret);

/* In launch.c. Returns the systemd unit through which the agent starts the server; "" = none. */
struct pg_path pg_unit_name(struct pg *pg);
/* In launch.c. Adds a defect if a restart would bring the running server into that unit. */
void pg_check_unit(struct pg *pg, struct repl_defects *defects);

#endif
