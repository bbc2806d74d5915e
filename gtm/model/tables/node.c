/* SPDX-License-Identifier: Apache-2.0
 *
 * The node file: its table, its defaults and its checks. See node.h.
 */
#include "gtm/model/tables/node.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/config_file.h"
#include "gtm/model/schema/schema_vars.h"
#include "gtm/model/tables/node_tables.h"

#include <string.h>
#include <sys/un.h>
#include <unistd.h>

/* libloc's own place, and geoip-update's. On Debian a link to the packaged database until then. */
#define DEFAULT_GEO "/var/lib/location/database.db"

/* --- the table --- */

static const char *const role_words[] = {"dns", "health", "controller", "agent", "witness"};
static const char *const level_words[] = {"error", "warn", "info", "debug"};

static const struct gtm_field role_item = {.type = GTM_T_ENUM, GTM_WORDS(role_words)};
static const struct gtm_field path_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_path};

static const struct gtm_field self_fields[] = {
    NODE_TEXT("name", GTM_F_REQUIRED, name, gtm_form_name, NULL, "the node's name"),
    NODE_TEXT("region", GTM_F_REQUIRED, region, gtm_form_name, NULL, "the node's region"),
};
static const struct gtm_table self_table = {.title = "node", GTM_FIELDS(self_fields)};

static const struct gtm_field push_tls_fields[] = {
    NODE_TEXT("cert", GTM_F_REQUIRED, push.tls_cert, gtm_form_path, NULL, "the certificate"),
    NODE_TEXT("key", GTM_F_REQUIRED, push.tls_key, gtm_form_path, NULL,
              "the certificate's private key"),
};
static const struct gtm_table push_tls_table = {.title = "push.tls", GTM_FIELDS(push_tls_fields)};
static const struct gtm_field push_fields[] = {
    {.key = "listen",
     .doc = "the address to which endpoints send heartbeats",
     .type = GTM_T_LISTEN,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node, push.listen),
     .has_offset = offsetof(struct gtm_node, push.has_listen)},
    SECTION("tls", 0, push_tls_table, "use HTTPS instead of HTTP"),
};
static const struct gtm_table push_table = {.title = "push", GTM_FIELDS(push_fields)};

static const struct gtm_field geo_fields[] = {
    {.key = "databases",
     .doc = "libloc or .mmdb files, layered in this order; default " DEFAULT_GEO,
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_node, geo_databases, geo_databases_count),
     .item = &path_item,
     .max = GTM_GEO_DBS_MAX},
};
static const struct gtm_table geo_table = {.title = "geo", GTM_FIELDS(geo_fields)};

static const struct gtm_field metrics_fields[] = {
    {.key = "listen",
     .doc = "the address at which Prometheus scrapes /metrics",
     .type = GTM_T_LISTEN,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node, metrics_listen),
     .has_offset = offsetof(struct gtm_node, has_metrics)},
};
static const struct gtm_table metrics_table = {.title = "metrics", GTM_FIELDS(metrics_fields)};

static const struct gtm_field trial_fields[] = {
    {.key = "time",
     .doc =
         "the CPU time that the validation may use; default 5s, plus 2s for each MB that it loads",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_node, trial_time_ms),
     .min = 1000,
     .max = 86400000},
    {.key = "memory_mb",
     .doc = "the memory that the validation may use; default 512 more than gtmd uses, plus 64 for "
            "each MB that it loads",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_node, trial_memory_mb),
     .min = 128,
     .max = 16777216},
};
static const struct gtm_table trial_table = {.title = "trial", GTM_FIELDS(trial_fields)};

static const struct gtm_field dnssec_fields[] = {
    {.key = "keys",
     .doc = "false: the node holds no private key of any zone, and fetches signatures from a node "
            "that does",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_node, dnssec_keys),
     .def = "true"},
};
static const struct gtm_table dnssec_table = {.title = "dnssec", GTM_FIELDS(dnssec_fields)};

static const struct gtm_field log_fields[] = {
    {.key = "level",
     .doc = "what is logged",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_node, log_level),
     GTM_WORDS(level_words),
     .def = "info"},
};
static const struct gtm_table log_table = {.title = "log", GTM_FIELDS(log_fields)};

static const struct gtm_field resolver_item = {.type = GTM_T_FORM, .form = &gtm_form_resolver};

static const struct gtm_field node_fields[] = {
    {.key = "vars",
     .doc = "variables for the values that differ between nodes that share this file, each {env: "
            "NAME} or {file: PATH}; write $(name) in any value to use one",
     .type = GTM_T_MAP,
     .item = &gtm_var_item,
     .max = GTM_VARS_MAX},
    SECTION("node", GTM_F_REQUIRED, self_table, "the node's identity"),
    LIST("roles", GTM_F_SINGLE | GTM_F_UNIQUE, role_item, 1, 5,
         "what the node does; default dns, health and controller; the role witness includes health "
         "and controller"),
    SECTION("agent", 0, gtm_node_agent_table, "the databases that this agent manages"),
    NODE_TEXT("exec_dir", 0, exec_dir, gtm_form_path, NULL,
              "the only folder from which hooks and exec checks may run programs"),
    NODE_TEXT("data_dir", 0, data_dir, gtm_form_path, "/var/lib/gtm",
              "the folder in which the node keeps its state"),
    NODE_TEXT(
        "cluster_file", 0, cluster_file, gtm_form_path, NULL,
        "without etcd: the file with the cluster configuration, relative to this file's folder"),
    {.key = "etcd",
     .doc = "how to reach etcd; without it the node is standalone",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .has_offset = offsetof(struct gtm_node, has_etcd),
     .table = &gtm_node_etcd_table},
    {.key = "secret_key",
     .doc = "a file with 64 hex digits, the same on every node, with which secrets in etcd are "
            "encrypted; without it, the node neither stores nor reads secrets there",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node, secret_key)},
    {.key = "stop_delay",
     .doc = "how long the node keeps answering after SIGTERM while it reports not ready, so that "
            "load balancers remove it first",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_node, stop_delay_ms),
     .max = 600000,
     .def = "0s"},
    SECTION("dns", GTM_F_DEFAULTS, gtm_node_dns_table, "where and how DNS is answered"),
    LIST("resolver", GTM_F_SINGLE | GTM_F_UNIQUE, resolver_item, 1, 8,
         "the resolvers that look up the names of endpoints with `resolve` or `discover`, in the "
         "order in which they are asked; default: those in /etc/resolv.conf",
         GTM_LIST_AT(struct gtm_node, resolvers, resolvers_count)),
    SECTION("dnssec", GTM_F_DEFAULTS, dnssec_table, "the node's part in signing zones"),
    SECTION("push", 0, push_table, "where the node receives the heartbeats of push monitors"),
    SECTION("status", 0, gtm_node_status_table,
            "the status endpoints, at which DNS providers and proxies ask whether a region should "
            "serve"),
    SECTION("kubernetes", 0, gtm_node_kubernetes_table,
            "how scaling targets reach the Kubernetes cluster of the node's region; not needed "
            "inside a pod"),
    SECTION("aws", 0, gtm_node_aws_table, "how scaling targets and signals reach AWS"),
    SECTION("proxy", 0, gtm_node_proxy_table,
            "the outgoing proxy for alerts, AWS, signals, traces, runbook hooks and providers"),
    SECTION("geo", 0, geo_table, "the GeoIP databases that locate clients"),
    SECTION("trial", 0, trial_table,
            "the limits of the child process that validates each change before gtmd loads it"),
    SECTION("api", GTM_F_DEFAULTS, gtm_node_api_table, "where operators reach the node's API"),
    SECTION("ui", GTM_F_DEFAULTS, gtm_node_ui_table, "the web UI"),
    SECTION("oidc", 0, gtm_node_oidc_table,
            "single sign-on: how people log in with OpenID Connect instead of a certificate"),
    SECTION("metrics", 0, metrics_table, "the Prometheus metrics"),
    SECTION("traces", 0, gtm_node_traces_table,
            "where each operation is sent as an OpenTelemetry trace"),
    SECTION("log", GTM_F_DEFAULTS, log_table, "what is logged"),
};
const struct gtm_table gtm_node_table = {
    .title = "node file", GTM_FIELDS(node_fields), .vars = true};

/* --- defaults and checks --- */

static void take_roles(const struct gtm_yaml_node *root, struct gtm_node *node)
{
    const struct gtm_yaml_node *roles = gtm_yaml_get(root, "roles");
    const struct gtm_yaml_node *n = roles && roles->kind == GTM_YAML_LIST ? roles->first : roles;
    for (; n && n->kind == GTM_YAML_SCALAR; n = n->next) {
        for (unsigned r = 0; r < sizeof(role_words) / sizeof(role_words[0]); r++) {
            if (strcmp(n->text, role_words[r]) == 0)
                node->roles |= 1u << r;
        }
        if (n == roles)
            break;
    }
    if (node->roles & GTM_ROLE_WITNESS) /* what it is there for */
        node->roles |= GTM_ROLE_HEALTH | GTM_ROLE_CONTROLLER;
    if (!roles)
        node->roles = GTM_ROLE_DNS | GTM_ROLE_HEALTH | GTM_ROLE_CONTROLLER;
}

static void default_listen(struct gtm_parse *p, struct gtm_node *node)
{
    static const char *const defaults[] = {"0.0.0.0:53", "[::]:53"};
    struct gtm_error err = {0};
    if (node->dns_listen)
        return;
    node->dns_listen = gtm_calloc(2, sizeof(*node->dns_listen));
    if (!node->dns_listen) {
        p->nomem = true;
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        if (gtm_listen_parse(defaults[i], &node->dns_listen[i], &err) == GTM_OK)
            node->dns_listen_count++;
    }
}

static void default_geo(struct gtm_parse *p, const struct gtm_yaml_node *root,
                        struct gtm_node *node)
{
    if (gtm_yaml_get(gtm_yaml_get(root, "geo"), "databases"))
        return; /* also an empty list: no geography is wanted */
    node->geo_databases = gtm_calloc(1, sizeof(*node->geo_databases));
    if (node->geo_databases) {
        node->geo_databases[0] = gtm_strdup(DEFAULT_GEO);
        node->geo_databases_count = 1;
    }
    p->nomem |= !node->geo_databases || !node->geo_databases[0];
}

static void resolve_agent_paths(struct gtm_parse *p, const char *dir, struct gtm_node *node)
{
    for (size_t i = 0; i < node->members_count; i++) {
        gtm_config_resolve(p, dir, &node->members[i].data);
        gtm_config_resolve(p, dir, &node->members[i].guard);
        gtm_config_resolve(p, dir, &node->members[i].config);
        gtm_config_resolve(p, dir, &node->members[i].password);
        gtm_config_resolve(p, dir, &node->members[i].api_password);
        gtm_config_resolve(p, dir, &node->members[i].api_ca);
        gtm_config_resolve(p, dir, &node->members[i].api_cert);
        gtm_config_resolve(p, dir, &node->members[i].api_key);
        gtm_config_resolve(p, dir, &node->members[i].copy_dir);
        gtm_config_resolve(p, dir, &node->members[i].backup_program);
        gtm_config_resolve(p, dir, &node->members[i].bin_dir);
        gtm_config_resolve(p, dir, &node->members[i].environment);
        struct gtm_node_rejoin *rejoin = &node->members[i].rejoin;
        gtm_config_resolve(p, dir, &rejoin->wal_dir);
        for (size_t k = 0; k < rejoin->tablespaces_count; k++)
            gtm_config_resolve(p, dir, &rejoin->tablespaces[k].location);
    }
    for (size_t i = 0; i < node->poolers_count; i++)
        gtm_config_resolve(p, dir, &node->poolers[i].file);
}

/* A joined host obeys the list that lies there, although an older join has not named it. */
static void default_crl(const char *dir, struct gtm_node *node)
{
    char *joined = gtm_fs_join(dir, "host.join"), *crl = gtm_fs_join(dir, "ca.crl");
    if (joined && crl && node->api.ca && !node->api.crl && access(joined, F_OK) == 0 &&
        access(crl, F_OK) == 0)
        node->api.crl = gtm_strdup(crl);
    gtm_free(joined);
    gtm_free(crl);
}

static void resolve_paths(struct gtm_parse *p, struct gtm_node *node)
{
    char *dir = gtm_fs_dirname(p->file);
    if (!dir) {
        p->nomem = true;
        return;
    }
    char **paths[] = {&node->data_dir,
                      &node->exec_dir,
                      &node->cluster_file,
                      &node->api_socket,
                      &node->dns.tls_cert,
                      &node->dns.tls_key,
                      &node->dns.cookie_secret,
                      &node->push.tls_cert,
                      &node->push.tls_key,
                      &node->status.token_file,
                      &node->etcd.ca,
                      &node->etcd.cert,
                      &node->etcd.key,
                      &node->etcd.password_file,
                      &node->kubernetes.ca,
                      &node->kubernetes.token_file,
                      &node->kubernetes.cert,
                      &node->kubernetes.key,
                      &node->aws.file,
                      &node->aws.program,
                      &node->proxy.password_file,
                      &node->proxy.ca,
                      &node->traces.token_file,
                      &node->traces.headers_file,
                      &node->traces.ca,
                      &node->api.ca,
                      &node->api.cert,
                      &node->api.key,
                      &node->api.crl,
                      &node->ui_cert,
                      &node->ui_key,
                      &node->oidc.secret_file,
                      &node->oidc.ca,
                      &node->secret_key};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
        gtm_config_resolve(p, dir, paths[i]);
    for (size_t i = 0; i < node->geo_databases_count; i++)
        gtm_config_resolve(p, dir, &node->geo_databases[i]);
    resolve_agent_paths(p, dir, node);
    default_crl(dir, node);
    gtm_free(dir);
}

static void check_twice(struct gtm_parse *p, struct gtm_srcpos pos, const struct gtm_listen *list,
                        size_t count, const struct gtm_listen *listen)
{
    for (size_t i = 0; i < count && &list[i] != listen; i++) {
        if (list[i].text[0] && strcmp(list[i].text, listen->text) == 0)
            gtm_parse_error_at(p, pos, "'listen' names %s twice", listen->text);
    }
}

static void check_listen(struct gtm_parse *p, const struct gtm_yaml_node *root,
                         const struct gtm_node *node)
{
    const struct gtm_node_dns *dns = &node->dns;
    for (size_t i = 0; i < node->dns_listen_count; i++)
        check_twice(p, gtm_node_place(root, "dns", "listen"), node->dns_listen,
                    node->dns_listen_count, &node->dns_listen[i]);
    for (size_t i = 0; i < dns->tls_listen_count; i++) { /* so there is a section */
        struct gtm_srcpos tls = gtm_node_place(gtm_yaml_get(root, "dns"), "tls", "listen");
        check_twice(p, tls, dns->tls_listen, dns->tls_listen_count, &dns->tls_listen[i]);
        check_twice(p, tls, node->dns_listen, node->dns_listen_count, &dns->tls_listen[i]);
    }
    const struct gtm_listen *metrics = &node->metrics_listen;
    if (node->push.has_listen && node->has_metrics)
        check_twice(p, gtm_node_place(root, "push", "listen"), metrics, 1, &node->push.listen);
    if (node->api.has_listen && node->has_metrics)
        check_twice(p, gtm_node_place(root, "api", "listen"), metrics, 1, &node->api.listen);
    if (node->api.has_listen && node->push.has_listen)
        check_twice(p, gtm_node_place(root, "api", "listen"), &node->push.listen, 1,
                    &node->api.listen);
    /* An address that is not given has no text, and equals none. */
    const struct gtm_listen tcp[] = {*metrics, node->push.listen, node->api.listen,
                                     node->status.listen};
    if (node->status.has_listen)
        check_twice(p, gtm_node_place(root, "status", "listen"), tcp, 3, &node->status.listen);
    if (node->status.has_agent_listen)
        check_twice(p, gtm_node_place(root, "status", "agent_listen"), tcp, 4,
                    &node->status.agent_listen);
}

static void check_node(struct gtm_parse *p, const struct gtm_yaml_node *root, struct gtm_node *node)
{
    struct sockaddr_un un;
    if (!node->has_etcd && !gtm_yaml_get(root, "cluster_file"))
        gtm_parse_error_at(p, gtm_node_place(root, "node", NULL),
                           "a node without 'etcd' is standalone and needs 'cluster_file'");
    if (node->has_etcd && node->cluster_file)
        gtm_parse_warn_at(p, gtm_node_place(root, "cluster_file", NULL),
                          "'cluster_file' is not used: the configuration comes from etcd");
    if (node->api_socket && strlen(node->api_socket) >= sizeof(un.sun_path))
        gtm_parse_error_at(p, gtm_node_place(root, "api", "socket"),
                           "the path of a unix socket has at most %zu bytes; this one has %zu",
                           sizeof(un.sun_path) - 1, strlen(node->api_socket));
    if (!node->dnssec_keys && gtm_yaml_get(root, "dnssec") &&
        (!node->has_etcd || !node->api.has_listen))
        gtm_parse_error_at(p, gtm_node_place(root, "dnssec", "keys"),
                           "a node without keys fetches its signatures from the other nodes: it "
                           "needs 'etcd' and 'api.listen'");
    gtm_node_check_agent(p, root, node);
    check_listen(p, root, node);
    gtm_node_check_cluster(p, root, node);
    gtm_node_check_browsers(p, root, node);
}

static void parse_root(struct gtm_parse *p, const struct gtm_yaml_node *root, struct gtm_node *node)
{
    gtm_schema_parse(p, &gtm_node_table, root, node, NULL);
    take_roles(root, node);
    default_listen(p, node);
    default_geo(p, root, node);
    if (!p->nomem)
        resolve_paths(p, node);
    if (!p->nomem)
        check_node(p, root, node);
}

void gtm_node_free(struct gtm_node *node)
{
    if (!node)
        return;
    gtm_schema_fini(&gtm_node_table, node);
    gtm_free(node->path);
    gtm_free(node);
}

/* --- the file --- */

static void *build(struct gtm_parse *p, const struct gtm_config_text *text)
{
    struct gtm_node *node = gtm_calloc(1, sizeof(*node));
    char *path = gtm_strdup(p->file);
    p->nomem |= !node || !path;
    if (!node) {
        gtm_free(path);
        return NULL;
    }
    node->path = path;
    struct gtm_expanded expanded = {0};
    const struct gtm_yaml_node *root = gtm_schema_expand(p, &gtm_node_table, text->root, &expanded);
    if (root)
        parse_root(p, root, node);
    gtm_expanded_fini(&expanded);
    return node;
}

struct gtm_node *gtm_node__build(const char *path, const struct gtm_yaml_node *root,
                                 struct gtm_diags *diags)
{
    size_t errors = diags->errors;
    struct gtm_parse p = {.file = path, .diags = diags};
    struct gtm_node *node = build(&p, &(struct gtm_config_text){.root = root});
    bool fine = node && !p.nomem && diags->errors == errors;
    gtm_parse_fini(&p);
    if (fine)
        return node;
    gtm_node_free(node);
    return NULL;
}

static void discard(void *node)
{
    gtm_node_free(node);
}

static const struct gtm_config_kind file_kind = {
    .bytes_max = GTM_NODE_BYTES_MAX, .build = build, .discard = discard};

struct gtm_node *gtm_node_parse(const char *path, const char *text, size_t len,
                                struct gtm_diags *diags)
{
    return gtm_config_parse(&file_kind, path, text, len, diags);
}

struct gtm_node *gtm_node_load(const char *path, struct gtm_diags *diags)
{
    return gtm_config_load(&file_kind, path, diags);
}

_Static_assert(GTM_LOG_ERROR == 0 && GTM_LOG_DEBUG == 3 && GTM_LOG_LEVEL_COUNT == 4,
               "level_words follow enum gtm_log_level");
