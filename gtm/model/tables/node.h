/* SPDX-License-Identifier: Apache-2.0
 *
 * The node file (node.yaml): who this node is and where it listens. Parsed once at start, and again
 * by a reload, which refuses changes that need a restart. Plain data; one owner.
 */
#ifndef GTM_MODEL_TABLES_NODE_H
#define GTM_MODEL_TABLES_NODE_H

#include "gtm/base/diag.h"
#include "gtm/base/http_proxy.h"
#include "gtm/model/intent.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_LISTEN_MAX  64
#define GTM_GEO_DBS_MAX 8

#define GTM_NODE_BYTES_MAX      (1u << 20) /* of a node file */
#define GTM_NODE_DEFAULT_SOCKET "/run/gtm/gtmd.sock"

enum gtm_role {
    GTM_ROLE_DNS = 1,
    GTM_ROLE_HEALTH = 2,
    GTM_ROLE_CONTROLLER = 4,
    GTM_ROLE_AGENT = 8,
    GTM_ROLE_WITNESS = 16
};

/* What may change while the store is away. */
enum gtm_when_isolated {
    GTM_ISOLATED_LOCAL = 0, /* own checks may remove endpoints */
    GTM_ISOLATED_FREEZE     /* nothing */
};

/* How DNS is answered; everything but the listeners may change by a reload. */
struct gtm_node_dns {
    struct gtm_listen *tls_listen; /* DNS over TLS; none = off */
    size_t tls_listen_count;
    char *tls_cert, *tls_key; /* paths; new files are seen within seconds */
    /* A PROXY protocol v2 header is required from these networks and refused from others. */
    struct gtm_network *proxy;
    size_t proxy_count;
    char *nsid;          /* RFC 5001; NULL = none */
    bool cookies;        /* RFC 7873, 9018; default true */
    char *cookie_secret; /* path of a file with 32 hex digits a line: the first makes cookies, all
                            are accepted; NULL = random, new at each start */
    char *chaos_version, *chaos_hostname; /* answers to version.bind, hostname.bind CH TXT; NULL =
                                             refused */
    /* Response-rate limiting, per client network and kind of answer. */
    unsigned rate_limit;      /* answers a second; 0 = off, the default */
    unsigned rate_limit_slip; /* every n-th of the others is answered truncated; 0 = none;
                                 default 2 */
    struct gtm_network *rate_limit_exempt;
    size_t rate_limit_exempt_count;
    unsigned tcp_clients, tcp_per_client; /* TCP and TLS connections: in all (default 1,000), of
                                             one address or IPv6 /56 (default 100) */
    unsigned tcp_idle_ms;                 /* default 10 s */
    char *parent_check; /* a resolver, ADDRESS[:PORT]; NULL = parents are not asked */
    int when_isolated;  /* enum gtm_when_isolated */
};

/* Where endpoints send heartbeats (monitors of kind push). */
struct gtm_node_push {
    bool has_listen;
    struct gtm_listen listen;
    char *tls_cert, *tls_key; /* NULL = plain HTTP */
};

/* Where DNS providers and proxies ask whether a region should serve. */
struct gtm_node_status {
    bool has_listen, has_agent_listen;
    struct gtm_listen listen, agent_listen; /* HTTP; HAProxy's agent-check */
    char *token_file;                       /* NULL: there is no section */
};

/* How etcd is reached. Paths and texts, or NULL. */
struct gtm_node_etcd {
    char **endpoints; /* "https://10.0.1.5:2379" */
    size_t endpoints_count;
    char *ca, *cert, *key;
    char *user, *password_file;
    unsigned session_ttl_s; /* default 5 */
    bool move_leader;
};

/* The API over mutual TLS, for other nodes and for operators elsewhere. */
struct gtm_node_api {
    bool has_listen;
    struct gtm_listen listen;
    char *ca, *cert, *key;
    char *crl;       /* NULL = nothing is revoked */
    char *advertise; /* what other nodes connect to, "HOST:PORT"; NULL: the address of listen, when
                        it is one */
};

/* How the Kubernetes cluster of the node's own region is reached. Paths, or NULL. */
struct gtm_node_kubernetes {
    char *url; /* NULL: there is no section; inside a pod, that pod's cluster counts */
    char *ca, *token_file, *cert, *key;
};

extern const char *const gtm_aws_service_words[];
struct gtm_node_aws_endpoint {
    int service;  /* an index into gtm_aws_service_words */
    char *region; /* NULL = every region */
    char *url;
};

/* How AWS is reached. Each may be NULL; with a section there is a file, a program or a role. */
enum gtm_aws_role { GTM_AWS_ROLE_POD = 0, GTM_AWS_ROLE_TASK };
struct gtm_node_aws {
    char *file, *program; /* paths */
    char **args;
    size_t args_count;
    char *profile, *endpoint;
    bool has_role;
    enum gtm_aws_role role;
    struct gtm_node_aws_endpoint *endpoints;
    size_t endpoints_count;
};

/* Where traces of operations go. All but the first are paths, or NULL. */
struct gtm_node_traces {
    char *url; /* NULL: there is no section, and no trace */
    char *token_file, *headers_file, *ca;
};

/* How people log in with OpenID Connect. */
#define GTM_OIDC_ROLES 3 /* viewer, operator and admin, as in enum gtm_user_role */
struct gtm_node_oidc {
    char *issuer; /* NULL: there is no section, and no login */
    char *client_id, *name_claim, *groups_claim;
    char *device_client_id; /* or NULL */
    char *secret_file, *ca; /* paths, or NULL */
    char **scopes;
    size_t scopes_count;
    struct {
        char **groups;
        size_t count;
    } roles[GTM_OIDC_ROLES];
    unsigned session_ms;
};

/* How a member of PostgreSQL is rewound and rebuilt. Texts that are not set are NULL. */
#define GTM_NODE_TABLESPACES_MAX 200
struct gtm_node_tablespace {
    char *name, *location;
};
enum gtm_checkpoint { GTM_CHECKPOINT_AUTO = 0, GTM_CHECKPOINT_FAST, GTM_CHECKPOINT_SPREAD };
struct gtm_node_rejoin {
    char *restore_command; /* fetches one file from the WAL archive */
    char *command;         /* restores a base backup */
    bool delta;
    unsigned timeout_ms;
    double megabytes_per_second; /* 0 = no limit */
    enum gtm_checkpoint checkpoint;
    char *wal_dir;
    struct gtm_node_tablespace *tablespaces;
    size_t tablespaces_count;
};

/* The first line of a member's `option_file`, by which the agent knows it as gtm's. */
#define GTM_MYSQL_FILE_HEADER \
    "# gtm's agent writes this file. Your settings belong in another one.\n"

/* A database of this host. */
#define GTM_NODE_MEMBERS_MAX 64
enum gtm_begins_as { GTM_BEGINS_AS_LOOK_SAYS = 0, GTM_BEGINS_AS_PRIMARY, GTM_BEGINS_AS_STANDBY };
struct gtm_node_member {
    char *group, *member;
    enum gtm_group_driver driver;
    enum gtm_holds holds;
    unsigned max_log_mib;       /* with GTM_HOLDS_LOG */
    char *config;               /* redis: its start file; or NULL, as the next two */
    char *option_file, *accept; /* mysql, mariadb; or NULL */
    char *user, *password;      /* the agent's login; the second is a file */
    char *dsn, *replication_options, *bin_dir, *environment; /* postgresql; or NULL */
    char *data;                                              /* its folder, or NULL */
    char *service, *guard; /* its unit, and its guard's socket; or NULL */
    char *copy_dir;        /* or NULL */
    uint64_t min_delay_ms; /* 0 = none */
    struct gtm_node_rejoin rejoin;
    bool copies;
    char *backup_program, **backup_args; /* a path, or NULL; what comes before the verb */
    size_t backup_args_count;
    char *program, **args; /* exec: a path, or NULL; what comes before the verb */
    size_t args_count;
    unsigned timeout_ms; /* exec: of a verb that acts */
    int begins_as;       /* exec: enum gtm_begins_as */
    char **api;          /* patroni: URLs */
    size_t api_count;
    char *api_user, *api_password, *api_ca, *api_cert,
        *api_key; /* or NULL; all but one are files */
    struct gtm_srcpos pos;
};

/* A proxy whose whole configuration the agent writes: HAProxy, or pgbouncer for transactions. */
enum gtm_pooling { GTM_POOLING_SESSION = 0, GTM_POOLING_TRANSACTION, GTM_POOLINGS };
extern const char *const gtm_pooling_words[GTM_POOLINGS];
#define GTM_NODE_PROXY_NAMES_MAX 64
struct gtm_node_proxy {
    enum gtm_pooling pooling;
    struct gtm_listen listen, readers;
    bool has_readers;
    uint64_t max_lag_ms;
    struct gtm_network *allow; /* besides this host */
    size_t allow_count;
    /* The rest is for transaction pooling. */
    unsigned pool_size, warm;
    char **roles; /* none: all with a password but superusers and replication roles */
    size_t roles_count;
    char *cert, *key;                           /* for its clients; or NULL */
    char *server_ca, *server_cert, *server_key; /* towards the members; or NULL */
};

/* A pgbouncer or a proxy of this host, for one group. */
#define GTM_NODE_POOLERS_MAX 64
struct gtm_node_pooler {
    char *group, *file;
    char *name, *dsn; /* or NULL */
    bool has_proxy;
    struct gtm_node_proxy proxy;
    struct gtm_srcpos pos;
};

struct gtm_node {
    char *name, *region;
    unsigned roles;     /* bits of enum gtm_role; default dns, health, controller; witness brings
                           health and controller */
    char *data_dir;     /* default /var/lib/gtm */
    char *exec_dir;     /* or NULL */
    char *cluster_file; /* standalone: required without etcd; resolved against the node file's
                           folder */
    bool has_etcd;
    struct gtm_node_etcd etcd;
    struct gtm_node_api api;
    struct gtm_node_kubernetes kubernetes;
    struct gtm_node_aws aws;
    struct gtm_proxy proxy;
    struct gtm_node_traces traces;
    struct gtm_node_oidc oidc;
    char *secret_key; /* path of a file with 64 hex digits: what is secret in etcd is encrypted with
                         it; NULL = nothing secret is kept there */
    struct gtm_node_member *members; /* of `agent` */
    size_t members_count;
    struct gtm_node_pooler *poolers; /* the same */
    size_t poolers_count;
    bool has_agent_listen;
    struct gtm_listen agent_listen;
    struct gtm_listen *dns_listen;
    size_t dns_listen_count;
    unsigned dns_threads; /* 0 = auto: one per core */
    struct gtm_node_dns dns;
    struct gtm_node_push push;
    char **resolvers; /* ADDRESS[:PORT], for names of endpoints; none: those of resolv.conf(5) */
    size_t resolvers_count;
    struct gtm_node_status status;
    char **geo_databases; /* default the libloc database's path */
    size_t geo_databases_count;
    char *api_socket;       /* default /run/gtm/gtmd.sock */
    char *ui_url;           /* "https://HOST[:PORT][/]", or NULL */
    char *ui_cert, *ui_key; /* paths of the certificate for the host of ui_url, or NULL */
    bool ui_actions;        /* browsers may change things */
    bool dnssec_keys;       /* false: it holds no secret of a zone, and fetches signatures */
    bool has_metrics;
    struct gtm_listen metrics_listen;
    unsigned trial_time_ms, trial_memory_mb; /* 0 = by the size of what is tried */
    unsigned stop_delay_ms;                  /* not ready, but answering, after SIGTERM */
    int log_level;                           /* enum gtm_log_level */
    char *path;                              /* of the file */
};

/* NULL on any error; diags has all of them. */
struct gtm_node *gtm_node_load(const char *path, struct gtm_diags *diags);
struct gtm_node *gtm_node_parse(const char *path, const char *text, size_t len,
                                struct gtm_diags *diags);
/* The same for a start. What is wrong in a section that answering does not need (agent, exec_dir,
 * secret_key, kubernetes, aws, proxy, push, status, geo, trial, metrics, traces, log, api, ui,
 * oidc) goes to faults, with all other findings, and the node is as if the section was missing; of
 * `api` the socket stays. */
struct gtm_node *gtm_node_load_on(const char *path, struct gtm_diags *diags,
                                  struct gtm_diags *faults);
struct gtm_node *gtm_node_parse_on(const char *path, const char *text, size_t len,
                                   struct gtm_diags *diags, struct gtm_diags *faults);
/* Where the API's socket is by this file, whatever else is wrong with it; new. NULL with errors:
 * it cannot be read, or is no YAML. */
char *gtm_node_socket(const char *path, struct gtm_diags *diags);
void gtm_node_free(struct gtm_node *node); /* NULL is fine */

/* Is this the host name of ui.url? A port behind the name is ignored. */
bool gtm_node_is_ui_host(const struct gtm_node *node, const char *host);
/* With that role alone, and etcd, the process is an agent and nothing else. */
bool gtm_node_is_agent(const struct gtm_node *node);
/* Why its section `agent` has no effect; NULL: it has, or there is none. */
const char *gtm_node_agent_off(const struct gtm_node *node);
/* Has an earlier one of its members this one's name or folder? */
bool gtm_node_member_twice(const struct gtm_node *node, const struct gtm_node_member *member);

#endif
