/* SPDX-License-Identifier: Apache-2.0
 *
 * The setup commands. Each gathers facts, and lets a pure function fill a plan from them. None of
 * them changes anything: apply.h does that. Each takes a lock that lasts until the process ends.
 * What is wrong becomes a refusal of the plan. Arguments are borrowed for as long as the plan
 * lives. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_SETUP_H
#define GTM_CTL_SETUP_SETUP_H

#include "gtm/ctl/setup/cluster.h"

struct setup_init_args {
    const char *name, *zone;
    const char *const *hosts; /* each REGION=ADDRESS */
    size_t hosts_count;
    const char *witness;       /* the same, or NULL */
    const char *etcd;          /* URL,… or NULL */
    struct setup_tls etcd_tls; /* paths, or NULL */
    const char *folder;
    const char *contexts; /* the path of gtmctl.yaml */
};
/* Names the hosts and places the members of etcd. False: the arguments are wrong. Pure. */
bool setup_lay_out(struct setup_plan *plan, const struct setup_init_args *args,
                   struct setup_cluster *ret);
/* `wanted` is from setup_lay_out. */
void setup_init(struct setup_plan *plan, const struct setup_init_args *args,
                const struct setup_cluster *wanted);

struct setup_invite_args {
    const char *host; /* REGION=ADDRESS */
    const char *folder;
    const char *trusted; /* the path of the CA of the cluster that will get the token, or NULL */
    bool etcd_member, agent_only, with_database, offline, new_issuer;
    const struct gtm_json *listed; /* the API's HostList, which wins over hosts.json; or NULL */
    /* The name of a host, or NULL. The first takes its role from that one, which may still run.
     * The second is that host at a new address. */
    const char *replaces, *moves;
    bool quiet; /* the caller says what comes next */
};
/* What the cluster is to keep for a token (gtm/cluster/joins/joins.h), and the token itself. */
struct setup_invitation {
    const char *id, *host, *preview, *content;
    const char *token, *address;
    const char *issuer; /* its serial number */
    struct setup_host entry;
};
/* Fills *ret in, unless it is offline or refused. */
void setup_invite(struct setup_plan *plan, const struct setup_invite_args *args,
                  struct setup_invitation *ret);

/* --- the cluster's list of hosts (folder_hosts.c); `listed` is the API's HostList --- */

/* The row of that name, or NULL. Pure. */
const struct gtm_json *setup_listed_host(const struct gtm_json *listed, const char *name);
/* The text of hosts.json that the list stands for. NULL after a refusal. Pure. */
const char *setup_export_hosts(struct setup_plan *plan, const struct gtm_json *listed);
/* The entries of the folder's hosts.json that the cluster does not know, as a new array. */
struct gtm_json *setup_unlisted_hosts(const char *folder, const struct gtm_json *listed);
/* Refuses a folder whose hosts.json is damaged, or is another cluster's. */
void setup_check_folder(struct setup_plan *plan, const char *folder, const struct gtm_json *listed);
/* Brings hosts.json and the name servers of the zone file up to date, and says what is left for the
 * user. `before` has the rows of the hosts that have left or moved, as they were, and `arrived` is
 * the name of the host that has come, or NULL. It plans nothing for a folder without hosts.json. */
void setup_update_folder(struct setup_plan *plan, const char *folder, const struct gtm_json *listed,
                         const struct gtm_json *before, const char *arrived);
/* The serial numbers of the host's present and earlier issuers in the folder, as a new array. NULL
 * if it has no secrets. *ret_listed: etcd trusts one of them by itself, as those from before the
 * host CA, so that no revocation list keeps it out. */
struct gtm_json *setup_host_issuers(struct setup_plan *plan, const char *folder, const char *host,
                                    bool *ret_listed);
/* The SHA-256 of each certificate in `certs` that `except` does not have, separated by spaces. */
const char *setup_fingerprints(struct setup_plan *plan, const char *certs, const char *except);
/* Whether anything answers at the address. */
bool setup_host_answers(const char *address);

/* --- people (people.c) --- */

/* A new key, and a certificate for it that chains to no CA. False after a refusal. */
bool setup_new_person(struct setup_plan *plan, const char *cluster, const char *role,
                      const char *name, int64_t lasts_ms, struct setup_tls *ret);
/* Plans the files and the context `name` for these servers, in the file of contexts at that path.
 */
void setup_import_access(struct setup_plan *plan, const char *contexts, const char *name,
                         const struct gtm_json *servers, const struct setup_tls *texts,
                         struct setup_tls *ret_paths);

struct setup_join_args {
    const char *text;   /* of the join file, or the token */
    const char *source; /* names that text in messages */
    /* After etcd was lost: the epoch of the new, empty one, and its client URLs as URL,… */
    uint64_t new_etcd;
    const char *etcd;
};
void setup_join(struct setup_plan *plan, const struct setup_join_args *args);

#define SETUP_TOKEN_START "gtm-join-"
bool setup_is_token(const char *text); /* or meant to be one */
/* Returns the join file for a token. This function changes something: if the
 * host passes its checks, it uses the token up, and saves the file for a later run. NULL after a
 * refusal, and in a dry run with an unused token. */
const char *setup_use_token(struct setup_plan *plan, const struct setup_join_args *args,
                            bool dry_run);
/* Whether this host has the token's join file on its disk. */
bool setup_token_is_saved(const char *token);

/* Renews those of this host's certificates that are due; with force, all that it has signed. */
void setup_renew(struct setup_plan *plan, bool force);

/* The hosts that store secure visits, and what it gives them. */
struct setup_secure_hosts {
    struct setup_host hosts[SETUP_HOSTS_MAX];
    size_t count;
    const char *input;
    const char *accepted; /* the certificates found so far that etcd will still accept */
};
/* Plans the change to the cluster's folder. `nodes` is the API's NodeList. Zero-initialise *ret. */
void setup_secure(struct setup_plan *plan, const char *path, const struct gtm_json *nodes,
                  struct setup_secure_hosts *ret);
/* Runs store secure --local with these options on the host, through the shell command `ssh`. Its
 * output is this process's. Returns its exit status, or -1. */
int setup_secure_visit(struct setup_plan *plan, const struct setup_secure_hosts *all,
                       const struct setup_host *host, const char *ssh, const char *options);
/* The same with --dry-run. Adds the host's certificates to all->accepted. */
int setup_secure_check_host(struct setup_plan *plan, struct setup_secure_hosts *all,
                            const struct setup_host *host, const char *ssh);
/* After all hosts are checked: refuses if a node or agent in the API's CertificateList uses a
 * certificate that was not found. With force, it returns warnings instead, one a line. */
const char *setup_secure_check_clients(struct setup_plan *plan,
                                       const struct setup_secure_hosts *all,
                                       const struct gtm_json *certificates, bool force);
/* Plans a host's part. False: the plan is refused, or leaves the restart of etcd to the user. */
bool setup_secure_host(struct setup_plan *plan, const char *input);

struct setup_enroll_args {
    const char *group;
    const char *member;   /* NULL: pg-HOST, mysql-HOST or mariadb-HOST */
    const char *driver;   /* NULL: that of the only server */
    const char *cluster;  /* VERSION/NAME, a data folder, or NULL for the only one */
    const char *holds;    /* "log", "database" or NULL, unless the user has mistyped it */
    const char *settings; /* from setup_member_settings on another host, or NULL */
    bool standby, listen, configure;
};
void setup_enroll(struct setup_plan *plan, const struct setup_enroll_args *args);
/* The pg_hba.conf and the settings of this host's member of the group. NULL after a refusal. */
const char *setup_member_settings(struct setup_plan *plan, const char *group);

enum {
    SETUP_PROXY_CERT,
    SETUP_PROXY_KEY,
    SETUP_PROXY_SERVER_CA,
    SETUP_PROXY_SERVER_CERT,
    SETUP_PROXY_SERVER_KEY,
    SETUP_PROXY_FILES
};
/* What the user has left out is NULL or 0; `warm` is then -1. */
struct setup_proxy_args {
    const char *group, *pooling, *listen;
    const char *const *allow, *const *roles;
    size_t allow_count, roles_count;
    const char *files[SETUP_PROXY_FILES];
    unsigned port, reader_port, pool_size;
    int warm;
    bool remove;
};
void setup_proxy(struct setup_plan *plan, const struct setup_proxy_args *args);

#endif
