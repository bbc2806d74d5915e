/* SPDX-License-Identifier: Apache-2.0
 *
 * The hosts of a cluster, as hosts.json and every join file list them. A join file also names one
 * of these hosts, and holds its issuer and the shared keys. Both are JSON with a version.
 *
 * Every name, address and URL here has been checked, and needs no escaping in the files that are
 * made from it. Texts belong to the plan, and errors become its refusals. Pure. One thread.
 */
#ifndef GTM_CTL_SETUP_CLUSTER_H
#define GTM_CTL_SETUP_CLUSTER_H

#include "gtm/base/json.h"
#include "gtm/ctl/setup/plan.h"

#define SETUP_VERSION    1 /* of both files; a higher one is refused */
#define SETUP_HOSTS_MAX  256
#define SETUP_ETCD_MAX   16 /* members or URLs, as in a node file */
#define SETUP_REGION_MAX 48 /* characters; the names of nodes are made from it */

#define SETUP_DNS_PORT    53
#define SETUP_CLIENT_PORT 2379
#define SETUP_PEER_PORT   2380
#define SETUP_API_PORT    8443

#define SETUP_ETC       "/etc/gtm"
#define SETUP_HOST_FILE SETUP_ETC "/host.join" /* the join file with which a host has joined */

#define SETUP_TOKEN_FILE SETUP_ETC "/invited.join" /* what a token has brought, until then */

/* Files that all hosts share. The last three are for an etcd that the user runs. */
#define SETUP_CA            "ca.pem"
#define SETUP_SECRET        "secret.key"
#define SETUP_EXTERNAL_CA   "external-etcd-ca.pem"
#define SETUP_EXTERNAL_CERT "external-etcd.pem"
#define SETUP_EXTERNAL_KEY  "external-etcd.key"

#define SETUP_CRL "ca.crl" /* a join file has it only once a certificate has been revoked */
/* See trust_int.h. Only the join file of a member of etcd has it, and only if the folder does. */
#define SETUP_TRUST "etcd-trust.pem"

enum setup_role { SETUP_NODE = 0, SETUP_WITNESS, SETUP_AGENT_ONLY };
enum setup_membership { SETUP_NO_MEMBER = 0, SETUP_FIRST_MEMBER, SETUP_LATER_MEMBER };

struct setup_host {
    const char *name;             /* that of its region; the second host there is REGION-2 */
    const char *region, *address; /* the second: at which the other hosts reach it */
    const char *local;            /* behind 1:1 NAT, the address of its interface; or NULL */
    const char *public;           /* at which resolvers reach it, if not `address`; or NULL */
    enum setup_role role;
    enum setup_membership etcd;
    bool has_database; /* only join files say so; see setup_gets_secret_key */
};

/* The join file of any other host has only the key of transaction proxies in its place. */
static inline bool setup_gets_secret_key(const struct setup_host *host)
{
    return host->role != SETUP_AGENT_ONLY || host->has_database;
}

static inline const char *setup_own_address(const struct setup_host *host)
{
    return host->local != NULL ? host->local : host->address;
}
static inline const char *setup_public_address(const struct setup_host *host)
{
    return host->public != NULL ? host->public : host->address;
}

struct setup_cluster {
    const char *name, *zone;
    const char *id;         /* random; it tells two clusters of one name apart */
    const char *invitation; /* the ID of the token that has brought the join file, or NULL */
    const char *external[SETUP_ETCD_MAX]; /* client URLs of the user's etcd */
    size_t external_count;
    bool external_tls; /* that etcd has a CA and a client certificate of its own */
    struct setup_host hosts[SETUP_HOSTS_MAX];
    size_t count;
    const struct gtm_json *listed; /* NULL, or the API's hosts, whose names a new one avoids */
};

/* These check what a user has typed. False after a refusal. `what` names the text in it. */
bool setup_name_ok(struct setup_plan *plan, const char *what, const char *text);
bool setup_set_zone(struct setup_plan *plan, struct setup_cluster *cluster, const char *text);
bool setup_add_external(struct setup_plan *plan, struct setup_cluster *cluster, const char *url);
bool setup_parse_host(struct setup_plan *plan, const char *text, struct setup_host *ret);
/* Gives the host a free name, unless it has one. Returns its place in the cluster, or NULL. */
struct setup_host *setup_add_host(struct setup_plan *plan, struct setup_cluster *cluster,
                                  struct setup_host host);
const struct setup_host *setup_host_at(const struct setup_cluster *cluster, const char *address);

const struct setup_host *setup_host_named(const struct setup_cluster *cluster, const char *name);
/* A host as hosts.json has it. The first returns new JSON, and the second false if it is not valid.
 */
struct gtm_json *setup_host_json(const struct setup_host *host);
bool setup_read_host(struct setup_plan *plan, const struct gtm_json *json, struct setup_host *ret);
/* Fills in all but the hosts from the members of hosts.json. False if they are not valid. */
bool setup_read_identity(struct setup_plan *plan, const struct gtm_json *json,
                         struct setup_cluster *ret);

/* The text with `to` wherever it has the address `from`, and not a longer one. */
const char *setup_swap_address(struct setup_plan *plan, const char *text, const char *from,
                               const char *to);

/* "ADDRESS:PORT", with brackets for IPv6; the same after "https://". */
const char *setup_host_port(struct setup_plan *plan, const char *address, unsigned port);
const char *setup_url(struct setup_plan *plan, const char *address, unsigned port);

/* One certificate with its key: the files NAME.pem and NAME.key, as gtm-make-certs(8) has them. */
enum setup_holder {
    SETUP_FOR_NODE = 0,
    /* The node's login at etcd. Go's TLS refuses a URI without a host, as gtm's identities are,
     * below any name constraint since version 1.26. So no certificate that etcd sees has one. */
    SETUP_FOR_CLIENT,
    SETUP_FOR_ETCD,
    SETUP_FOR_AGENT,
    SETUP_FOR_PROXY, /* the agents of all its database proxies */
    SETUP_HOLDERS,
    SETUP_FOR_ISSUER /* the intermediate CA with which the host signs those above */
};
struct setup_identity {
    const char *name, *cert, *key;
    const char *uri;     /* for gtm's API, or NULL */
    const char *address; /* NULL for a user */
    const char *local;   /* a second address, or NULL */
    const char *names;   /* NULL, or all alternative names in OpenSSL's notation */
    bool serves, issues;
    bool needed; /* whether the host has a use for this certificate */
};
struct setup_identity setup_identity(struct setup_plan *plan, const struct setup_host *host,
                                     enum setup_holder holder);
/* Returns the host whose node has this name, or NULL. */
const struct setup_host *setup_host_of_node(struct setup_plan *plan,
                                            const struct setup_cluster *cluster, const char *node);
/* The names of the files in a host's join file. Returns how many. */
#define SETUP_FILES_MAX 7
size_t setup_file_names(struct setup_plan *plan, const struct setup_cluster *cluster,
                        const struct setup_host *host, const char *ret[SETUP_FILES_MAX]);

/* The key of transaction proxies that follows from a secret key, with a line end. A text that is no
 * key is returned as it is. */
const char *setup_derive_proxy_key(struct setup_plan *plan, const char *secret);
/* The text of hosts.json; with a host, of its join file. files maps file names to their content. */
const char *setup_print(struct setup_plan *plan, const struct setup_cluster *cluster,
                        const struct setup_host *host, const struct gtm_json *files);
/* `source` names the text in refusals. */
bool setup_parse_hosts(struct setup_plan *plan, const char *source, const char *text,
                       struct setup_cluster *ret);

/* Zero-initialise, then setup_join_file_fini. It must not be moved. */
struct setup_join_file {
    struct setup_cluster cluster;
    const struct setup_host *host;
    const struct gtm_json *files; /* has every name of setup_file_names, and maybe SETUP_CRL */
    const char *text;             /* borrowed */
    struct setup_pair {           /* setup__gather_pairs fills these in */
        const char *cert, *key;   /* new ones */
        bool due;                 /* they are to replace those on the disk */
        bool new_ca;              /* the join file's CA extends the one in the holder's folder */
    } pairs[SETUP_HOLDERS];
    bool mysql_agent;       /* the host's agent is MySQL's or MariaDB's, and not PostgreSQL's */
    const char *etcd_trust; /* what its member of etcd is to trust; NULL: the CA */
    /* The addresses of etcd's members as the host's services have learned them, if this is the
     * host's own copy of its join file, whose list may be years old. */
    const char *learned[SETUP_ETCD_MAX];
    size_t learned_count;
    struct gtm_json *root;
};
bool setup_parse_join_file(struct setup_plan *plan, const char *source, const char *text,
                           struct setup_join_file *ret);
void setup_join_file_fini(struct setup_join_file *file);

#endif
