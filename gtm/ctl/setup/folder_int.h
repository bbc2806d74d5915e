/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster's folder on the administrator's machine: the facts that folder_facts.c gathers about
 * it, and the plans that folder_plan.c and templates.c make of them. The functions here are pure.
 * Texts belong to the plan. One thread.
 */
#ifndef GTM_CTL_SETUP_FOLDER_INT_H
#define GTM_CTL_SETUP_FOLDER_INT_H

#include "gtm/ctl/setup/setup.h"

#define SETUP_HOSTS_FILE  "hosts.json"
#define SETUP_SCHEMA_FILE "cluster.schema.json"
#define SETUP_SECRETS     "secrets"
#define SETUP_CA_KEY      "ca.key"
#define SETUP_REVOKED     "revoked.txt" /* gtm-make-certs(8) writes it, and SETUP_CRL */
#define SETUP_ADMIN       "admin"
#define SETUP_GITIGNORE \
    "# These hold private keys.\n/" SETUP_SECRETS "/\n*.join*\n*.access\n*.key\n*.p12\n"

struct setup_contexts {
    const char *path;
    const char *text;    /* NULL: there is no file */
    const char *current; /* or NULL */
    mode_t mode;
    bool listed;   /* it has a context with the cluster's name */
    bool ours;     /* which uses this folder's CA */
    bool complete; /* and has every name server */
};

struct setup_folder {
    const char *path, *absolute;
    struct setup_cluster cluster;
    bool known; /* it has a hosts.json */
    /* The files of the folder `secrets` by their names, in the order in which they must be written.
     * Those that did not exist have been made, but only in memory. */
    struct gtm_json *secrets;
    const struct setup_host *invited; /* or NULL */
    /* For --new-issuer: the certificate that is replaced, and whether the CA is extended. */
    const char *old_issuer;
    bool new_ca;
    bool old_revoked;            /* old_issuer is revoked already */
    const char *earlier_issuers; /* the host's that are not revoked: an indented line for each */
    const char *revoked;         /* the text of SETUP_REVOKED, or NULL */
    bool gets_file[SETUP_HOSTS_MAX]; /* an invitation writes the join file of that host */
    const char *schema;
    struct setup_contexts contexts;
};

/* Not pure: reads the hosts and the CA of a folder that init has made. False after a refusal. The
 * caller frees folder->secrets in either case. */
bool setup__read_folder(struct setup_plan *plan, const char *path, struct setup_folder *folder);
/* Not pure either: locks a folder that need not exist, and reads its hosts; reads the contexts. */
bool setup__open_folder(struct setup_plan *plan, const char *path, struct setup_folder *folder);
void setup__gather_contexts(struct setup_plan *plan, const char *path, struct setup_folder *folder);
struct gtm_context;
bool setup__has_server(const struct gtm_context *context, const char *server);

/* Makes folder->cluster follow the API's HostList, also if the folder has no hosts.json. Hosts that
 * only the folder knows stay. False after a refusal. */
bool setup__follow_list(struct setup_plan *plan, struct setup_folder *folder,
                        const struct gtm_json *listed);
/* The host that an invitation is for, which is added or changed; NULL after a refusal. */
const struct setup_host *setup__place_host(struct setup_plan *plan, struct setup_cluster *cluster,
                                           const struct setup_invite_args *args);

/* Adds the context unless the file has it. `servers` is the inside of a list in YAML. */
void setup__add_context(struct setup_plan *plan, const struct setup_contexts *file,
                        const char *name, const char *servers, const struct setup_tls *paths);
void setup__add_admin_context(struct setup_plan *plan, const struct setup_folder *folder);
void setup__plan_init(struct setup_plan *plan, const struct setup_folder *folder);
/* Whether the invitation of one host makes the join file of this one out of date. */
bool setup__invite_concerns(const struct setup_host *invited, const struct setup_host *host);
void setup__plan_invite(struct setup_plan *plan, const struct setup_folder *folder,
                        const struct setup_host *host, bool is_new,
                        const struct setup_invite_args *args);

/* Whether the host is the first node of its region, which the zone's NS records name. */
bool setup__is_name_server(const struct setup_cluster *cluster, const struct setup_host *host);
/* The texts of cluster.yaml and of the zone file. */
const char *setup__cluster_yaml(struct setup_plan *plan, const struct setup_cluster *cluster);
const char *setup__zone_file(struct setup_plan *plan, const struct setup_cluster *cluster);
/* The NS records and their addresses, with absolute names, each line behind `indent`. */
void setup__add_name_servers(struct gtm_buf *out, const struct setup_cluster *cluster,
                             const char *indent);

#endif
