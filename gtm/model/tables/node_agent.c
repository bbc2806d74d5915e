/* SPDX-License-Identifier: Apache-2.0
 *
 * The section `agent` of the node file. Its checks of members only warn: such files were accepted
 * when the section did nothing. See node.h.
 */
#include "gtm/model/tables/node_tables.h"

#include <string.h>

#define MEMBER_TEXT(name, f, text_form, about)                          \
    {                                                                   \
        .key = #name, .doc = (about), .type = GTM_T_FORM, .flags = (f), \
        GTM_AT(struct gtm_node_member, name), .form = &(text_form)      \
    }

static const struct gtm_field argument_item = {.type = GTM_T_STRING, .size = sizeof(char *)};
static const char *const begins_as_words[] = {"look", "primary", "standby"};

static const struct gtm_field url_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_url};

#define API_FILE(name, about)                                              \
    {                                                                      \
        .key = #name, .doc = (about), .type = GTM_T_FORM,                  \
        GTM_AT(struct gtm_node_member, api_##name), .form = &gtm_form_path \
    }
static const struct gtm_field api_tls_fields[] = {
    API_FILE(ca, "the trusted CA certificates; default: the system's"),
    API_FILE(cert, "the agent's certificate, for restapi.verify_client"),
    API_FILE(key, "the certificate's private key"),
};
static const struct gtm_table api_tls_table = {.title = "api_tls", GTM_FIELDS(api_tls_fields)};

static const struct gtm_field tablespace_fields[] = {
    TEXT("name", GTM_F_REQUIRED, 63, "the tablespace's name in the database",
         GTM_AT(struct gtm_node_tablespace, name)),
    {.key = "location",
     .doc = "the tablespace's folder on this host",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node_tablespace, location),
     .form = &gtm_form_path},
};
static const struct gtm_table tablespace_table = {.title = "tablespace",
                                                  GTM_FIELDS(tablespace_fields)};
static const struct gtm_field tablespace_item = OBJECT_ITEM(tablespace_table);

static const char *const checkpoint_words[] = {"auto", "fast", "spread"};
static const struct gtm_field rebuild_fields[] = {
    TEXT("command", 0, 1000,
         "a shell command that restores a base backup into $PGDATA, or for mysql and mariadb into "
         "$DATADIR, with the primary's host in $GTM_PRIMARY_HOST; if it fails, or without one, "
         "pg_basebackup, CLONE or mariadb-backup copies the primary",
         GTM_AT(struct gtm_node_member, rejoin.command)),
    {.key = "delta",
     .doc = "postgresql: whether that command gets the old database in $PGDATA, instead of an "
            "empty folder",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_node_member, rejoin.delta),
     .def = "false"},
    {.key = "timeout",
     .doc = "how long that command may run",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_node_member, rejoin.timeout_ms),
     .min = 1000,
     .max = 30 * 86400000.0,
     .def = "24h"},
    NUMBER("megabytes_per_second", 0, 0.033, 1000,
           "how fast a copy may read the primary; default: no limit",
           GTM_AT(struct gtm_node_member, rejoin.megabytes_per_second)),
    {.key = "checkpoint",
     .doc = "postgresql: the primary's checkpoint at the start of pg_basebackup; auto is spread "
            "with a rate "
            "limit, and fast without",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_node_member, rejoin.checkpoint),
     GTM_WORDS(checkpoint_words),
     .def = "auto"},
    {.key = "wal_dir",
     .doc = "postgresql: where a member without data puts its WAL; default: where it was before, "
            "or else "
            "pg_wal in the data folder",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_node_member, rejoin.wal_dir),
     .form = &gtm_form_path},
    {.key = "tablespaces",
     .doc = "postgresql: where a member puts the tablespaces that it does not have; default: where "
            "they were "
            "before, or else where the primary has them",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node_member, rejoin.tablespaces, rejoin.tablespaces_count),
     .item = &tablespace_item,
     .max = GTM_NODE_TABLESPACES_MAX},
};
static const struct gtm_table rebuild_table = {.title = "rebuild", GTM_FIELDS(rebuild_fields)};

static const struct gtm_field backups_fields[] = {
    {.key = "program",
     .doc = "the program that lists and restores your backups, such as "
            "/usr/libexec/gtm/backup-pgbackrest or /usr/libexec/gtm/backup-barman",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node_member, backup_program),
     .form = &gtm_form_path},
    {.key = "args",
     .doc = "the program's arguments, which come before the verb",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node_member, backup_args, backup_args_count),
     .item = &argument_item,
     .max = 64},
};
static const struct gtm_table backups_table = {.title = "backups", GTM_FIELDS(backups_fields)};

static const struct gtm_field member_fields[] = {

    MEMBER_TEXT(group, GTM_F_REQUIRED, gtm_form_name, "the database cluster's name"),
    MEMBER_TEXT(member, GTM_F_REQUIRED, gtm_form_name, "the member that runs on this host"),
    {.key = "driver",
     .doc = "the database cluster's driver; the agent does nothing if the cluster configuration "
            "names another driver",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_node_member, driver),
     GTM_WORDS(gtm_group_driver_words),
     .def = "postgresql"},
    MEMBER_TEXT(
        data, 0, gtm_form_path,
        "the database's data folder; for Redis, its dir; for a log voter, a folder for its WAL"),
    {.key = "holds",
     .doc = "postgresql: log for a log voter, which has no database; the agent does nothing if the "
            "cluster configuration says otherwise",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_node_member, holds),
     GTM_WORDS(gtm_holds_words),
     .def = "database"},
    {.key = "max_log_mib",
     .doc = "how much WAL a log voter may keep for members that are behind; at this limit it stops "
            "confirming commits",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_node_member, max_log_mib),
     .min = 64,
     .max = 1048576,
     .def = "16384"},
    MEMBER_TEXT(
        config, 0, gtm_form_path,
        "the configuration file that the server is started with: required for redis; for mysql and "
        "mariadb only if the server has never run, and is not to read its default files"),
    MEMBER_TEXT(option_file, 0, gtm_form_path,
                "mysql, mariadb: an empty file that the server reads last and the agent may write, "
                "for gtm's settings; default: /etc/mysql/mysql.conf.d/zz-gtm.cnf or "
                "/etc/mysql/mariadb.conf.d/zz-gtm.cnf"),
    TEXT("accept", 0, 150,
         "mysql, mariadb: the names of the findings of preflight that gtm may go on with, "
         "separated by commas",
         GTM_AT(struct gtm_node_member, accept)),
    TEXT("user", 0, 128,
         "the user that the agent logs in as, for PostgreSQL a superuser, and for MySQL and "
         "MariaDB one with all privileges; default: the data "
         "folder's owner or postgres, for MySQL and MariaDB the agent's own user, and for Redis "
         "the user default",
         GTM_AT(struct gtm_node_member, user)),
    {.key = "password",
     .doc = "the file with that user's password; default for Redis: requirepass of the server's "
            "configuration file",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node_member, password)},
    TEXT("dsn", 0, 1024,
         "postgresql: how the agent reaches this server, in libpq's keywords, as for a login by "
         "certificate; default: the unix socket. mysql, mariadb: the path of that socket; default: "
         "the server's option socket",
         GTM_AT(struct gtm_node_member, dsn)),
    TEXT("replication_options", 0, 512,
         "postgresql: libpq's TLS, GSSAPI and time-out options with which this member connects to "
         "the others; they replace those that gtm has kept from primary_conninfo. mysql, mariadb: "
         "the same as KEY=VALUE, separated by blanks, with the keys ssl, ssl_verify_server_cert, "
         "ssl_ca, ssl_capath, ssl_cert, ssl_key, ssl_crl and ssl_cipher",
         GTM_AT(struct gtm_node_member, replication_options)),
    MEMBER_TEXT(bin_dir, 0, gtm_form_path,
                "postgresql, mysql, mariadb: the folder with the server's programs; default: that "
                "of the server's "
                "last start, the package's, or the PATH"),
    MEMBER_TEXT(environment, 0, gtm_form_path,
                "postgresql: a file of NAME=value lines for the server, read at each start; "
                "default: Debian's file environment"),
    TEXT("service", 0, 256,
         "the database's systemd unit, if other programs of the database's owner run in it; the "
         "watchdog then kills all of them",
         GTM_AT(struct gtm_node_member, service)),
    MEMBER_TEXT(
        guard, 0, gtm_form_path,
        "the socket of the member's watchdog (gtm-guard); default: /run/gtm-guard/MEMBER/socket"),
    {.key = "copies",
     .doc = "whether drills of the levels isolated and restore may copy the database on this host, "
            "and query the copy",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_node_member, copies),
     .def = "true"},
    MEMBER_TEXT(copy_dir, 0, gtm_form_path, "the folder for those copies; default: data_dir"),
    {.key = "min_delay",
     .doc =
         "postgresql: the member is delayed at least so long, whatever the cluster configuration "
         "says, and an undo, or a look before a transaction, needs a permission on this host",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_node_member, min_delay_ms),
     .min = 1000,
     .max = 7 * 86400000.0},
    SECTION("backups", 0, backups_table,
            "postgresql: how drills of level restore read your backups on this host"),
    TEXT("restore_command", 0, 1000,
         "postgresql: how the agent fetches WAL from your archive, with %f and %p; default: the "
         "restore_command of the server's configuration",
         GTM_AT(struct gtm_node_member, rejoin.restore_command)),
    SECTION("rebuild", 0, rebuild_table,
            "postgresql, mysql, mariadb: how the member gets a new copy"),
    MEMBER_TEXT(program, 0, gtm_form_path,
                "exec: the path of the program that inspects the data store and changes its role"),
    {.key = "args",
     .doc = "exec: the program's arguments, which come before the verb",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node_member, args, args_count),
     .item = &argument_item,
     .max = 64},
    {.key = "timeout",
     .doc = "exec: how long seal, promote, demote and follow may run",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_node_member, timeout_ms),
     .min = 100,
     .max = 3600000,
     .def = "30s"},
    {.key = "begins_as",
     .doc = "exec: for a program without the verb look, give primary or standby, which is the "
            "member's role when its agent first starts. The agent then never calls look, and the "
            "database cluster never fails over automatically",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_node_member, begins_as),
     GTM_WORDS(begins_as_words),
     .def = "look"},
    {.key = "api",
     .doc =
         "patroni: the REST APIs of the Patroni cluster's nodes; the agent uses any that answers",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_node_member, api, api_count),
     .item = &url_item,
     .min = 1,
     .max = 16},
    TEXT("api_user", 0, 128, "patroni: the username of restapi.authentication",
         GTM_AT(struct gtm_node_member, api_user)),
    {.key = "api_password",
     .doc = "patroni: the file with that user's password",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node_member, api_password)},
    SECTION("api_tls", 0, api_tls_table, "patroni: the TLS files for an api with https://"),
};
static const struct gtm_table member_table = {.title = "member",
                                              GTM_FIELDS(member_fields),
                                              .pos_offset = offsetof(struct gtm_node_member, pos)};
static const struct gtm_field member_item = OBJECT_ITEM(member_table);

const char *const gtm_pooling_words[GTM_POOLINGS] = {"session", "transaction"};
static const struct gtm_field network_item = {.type = GTM_T_FORM, .form = &gtm_form_network};
#define PROXY(name) GTM_AT(struct gtm_node_proxy, name)
static const struct gtm_field proxy_fields[] = {
    ENUM("pooling", 0, gtm_pooling_words, "session",
         "session for HAProxy, which keeps sessions whole, or transaction for pgbouncer",
         PROXY(pooling)),
    {.key = "listen",
     .doc = "the address for writers",
     .type = GTM_T_LISTEN,
     .flags = GTM_F_REQUIRED,
     PROXY(listen)},
    {.key = "readers",
     .doc = "session: the address for readers",
     .type = GTM_T_LISTEN,
     PROXY(readers),
     .has_offset = offsetof(struct gtm_node_proxy, has_readers)},
    DURATION("max_lag", 0, 100, 86400000, "5s",
             "how far a standby may be behind, and still get readers", PROXY(max_lag_ms)),
    LIST("allow", 0, network_item, 0, GTM_NODE_PROXY_NAMES_MAX,
         "the networks whose clients may connect, besides this host",
         GTM_LIST_AT(struct gtm_node_proxy, allow, allow_count)),
    UINT("pool_size", 0, 1, 5000, "20",
         "transaction: the most connections to a member, for each role and database",
         PROXY(pool_size)),
    UINT("warm", 0, 0, 5000, "10", "transaction: how many of those are kept open to every member",
         PROXY(warm)),
    LIST("roles", 0, argument_item, 1, GTM_NODE_PROXY_NAMES_MAX,
         "transaction: the roles that may log in, and are pooled by transaction; default: all with "
         "a password, except superusers and replication roles, are pooled by session",
         GTM_LIST_AT(struct gtm_node_proxy, roles, roles_count)),
    FORM("cert", 0, gtm_form_path, "transaction: the certificate that clients see", PROXY(cert)),
    FORM("key", 0, gtm_form_path, "transaction: that certificate's private key", PROXY(key)),
    FORM("server_ca", 0, gtm_form_path,
         "transaction: the CA that must have signed the members' certificates", PROXY(server_ca)),
    FORM("server_cert", 0, gtm_form_path,
         "transaction: the client certificate that the members see", PROXY(server_cert)),
    FORM("server_key", 0, gtm_form_path, "transaction: that certificate's private key",
         PROXY(server_key)),
};
static const struct gtm_table proxy_table = {.title = "proxy", GTM_FIELDS(proxy_fields)};

static const struct gtm_field pooler_fields[] = {
    {.key = "group",
     .doc = "the database cluster's name",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node_pooler, group),
     .form = &gtm_form_name},
    {.key = "file",
     .doc = "a file that pgbouncer.ini includes, with the lines for the database cluster's "
            "databases. The agent keeps their host and port up to date",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_node_pooler, file),
     .form = &gtm_form_path},
    {.key = "name",
     .doc =
         "the pooler's name, unique among those of the database cluster; default: the node's name",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_node_pooler, name),
     .form = &gtm_form_name},
    TEXT("dsn", 0, 1024,
         "pgbouncer's admin console, in libpq's keywords; default: the unix socket, port=6432 "
         "user=pgbouncer",
         GTM_AT(struct gtm_node_pooler, dsn)),
    OBJECT("proxy", 0, proxy_table,
           "makes the agent write the whole configuration of a proxy into `file`; set it up with: "
           "gtmctl db proxy GROUP",
           GTM_AT(struct gtm_node_pooler, proxy),
           .has_offset = offsetof(struct gtm_node_pooler, has_proxy)),
};
static const struct gtm_table pooler_table = {.title = "pooler",
                                              GTM_FIELDS(pooler_fields),
                                              .pos_offset = offsetof(struct gtm_node_pooler, pos)};
static const struct gtm_field pooler_item = OBJECT_ITEM(pooler_table);

static const struct gtm_field agent_fields[] = {
    {.key = "members",
     .doc = "the databases of this host",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node, members, members_count),
     .item = &member_item,
     .min = 1,
     .max = GTM_NODE_MEMBERS_MAX},
    {.key = "poolers",
     .doc = "the pgbouncers of this host that should follow the primary of a database cluster",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node, poolers, poolers_count),
     .item = &pooler_item,
     .min = 1,
     .max = GTM_NODE_POOLERS_MAX},
    {.key = "listen",
     .doc = "the address at which proxies request /primary and /replica, over plain HTTP",
     .type = GTM_T_LISTEN,
     GTM_AT(struct gtm_node, agent_listen),
     .has_offset = offsetof(struct gtm_node, has_agent_listen)},
};
const struct gtm_table gtm_node_agent_table = {.title = "agent", GTM_FIELDS(agent_fields)};

bool gtm_node_is_agent(const struct gtm_node *node)
{
    return node->roles == GTM_ROLE_AGENT && node->has_etcd;
}

const char *gtm_node_agent_off(const struct gtm_node *node)
{
    if ((!node->members_count && !node->poolers_count) || gtm_node_is_agent(node))
        return NULL;
    return node->has_etcd ? "an agent is a process of its own, with no other role"
                          : "an agent needs etcd, and this node is standalone";
}

static bool same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

bool gtm_node_member_twice(const struct gtm_node *node, const struct gtm_node_member *member)
{
    for (const struct gtm_node_member *m = node->members; m < member; m++)
        if (same(m->data, member->data) ||
            (same(m->group, member->group) && same(m->member, member->member)))
            return true;
    return false;
}

static void check_proxy(struct gtm_parse *p, const struct gtm_node *node,
                        const struct gtm_node_pooler *pooler)
{
    const struct gtm_node_proxy *proxy = &pooler->proxy;
    bool pools = proxy->pooling == GTM_POOLING_TRANSACTION, has_comma = false;
    size_t roles_bytes = 0; /* the report lists them with commas */
    for (size_t i = 0; i < proxy->roles_count && proxy->roles[i]; i++) {
        roles_bytes += strlen(proxy->roles[i]) + 1;
        has_comma |= strchr(proxy->roles[i], ',') != NULL;
    }
    const char *wrong = NULL;
    if (pooler->dsn)
        wrong = "'dsn' is not used with 'proxy': remove it";
    else if (!proxy->cert != !proxy->key || !proxy->server_cert != !proxy->server_key)
        wrong = "a proxy's certificate and its key go together: give both";
    else if (!pools && (roles_bytes || proxy->cert || proxy->server_ca || proxy->server_cert))
        wrong = "'roles' and certificates are only used with pooling: transaction: remove them";
    else if (pools && proxy->has_readers)
        wrong = "with pooling: transaction, readers use the database NAME_ro: remove 'readers'";
    else if (pools && !node->secret_key)
        wrong = "pooling: transaction needs the members' 'secret_key' to read the roles: add it";
    else if (has_comma || roles_bytes > 500)
        wrong = "'roles' takes names without commas, and 500 bytes in all: name fewer, or none";
    if (wrong)
        gtm_parse_error_at(p, pooler->pos, "%s", wrong);
}

/* Two that write one file, or one report, would undo each other's work. */
static void check_poolers(struct gtm_parse *p, const struct gtm_node *node)
{
    for (size_t i = 0; i < node->poolers_count; i++) {
        const struct gtm_node_pooler *b = &node->poolers[i];
        if (b->has_proxy)
            check_proxy(p, node, b);
        for (const struct gtm_node_pooler *a = node->poolers; a < b; a++)
            if (!same(a->group, b->group)
                    ? same(a->file, b->file)
                    : same(a->name ? a->name : node->name, b->name ? b->name : node->name))
                gtm_parse_error_at(
                    p, b->pos,
                    "each group needs a 'file' of its own, and each of its poolers a 'name'");
    }
}

/* Troubles name these addresses, in the log and in the store. */
static void check_apis(struct gtm_parse *p, const struct gtm_node *node)
{
    for (size_t i = 0; i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        for (size_t a = 0; a < m->api_count; a++)
            if (m->api[a] && strchr(m->api[a], '@'))
                gtm_parse_error_at(p, m->pos,
                                   "'api' takes no login: give 'api_user' and 'api_password'");
    }
}

/* A key that the member's driver would ignore. Other drivers have always accepted PostgreSQL's. */
static void check_drivers_keys(struct gtm_parse *p, const struct gtm_yaml_node *member)
{
    static const char *const keys[] = {"environment", "min_delay",  "backups", "restore_command",
                                       "delta",       "checkpoint", "wal_dir", "tablespaces"};
    static const char *const own_keys[] = {"option_file", "accept"};
    const char *driver = gtm_parse_text(member, "driver", "");
    bool mysql = same(driver, "mysql") || same(driver, "mariadb");
    const struct gtm_yaml_node *at;
    for (size_t i = 0; mysql && i < sizeof(keys) / sizeof(keys[0]); i++)
        if ((at = gtm_yaml_get(member, keys[i])) ||
            (at = gtm_yaml_get(gtm_yaml_get(member, "rebuild"), keys[i])))
            gtm_parse_key_error(p, at, "'%s' is only used with driver: postgresql: remove it",
                                keys[i]);
    for (size_t i = 0; !mysql && i < sizeof(own_keys) / sizeof(own_keys[0]); i++)
        if ((at = gtm_yaml_get(member, own_keys[i])))
            gtm_parse_key_error(p, at, "'%s' is only used with driver: mysql or mariadb: remove it",
                                own_keys[i]);
    if (mysql && gtm_parse_text(member, "dsn", "/")[0] != '/')
        gtm_parse_error(p, gtm_yaml_get(member, "dsn"),
                        "with driver: %s, 'dsn' is the server's unix socket: write its whole path",
                        driver);
}

/* Somebody else sets it up, so its agent needs neither its folder nor a password. */
static bool is_managed(const struct gtm_node_member *member)
{
    return member->driver == GTM_DRIVER_EXEC || member->driver == GTM_DRIVER_PATRONI;
}

static bool needs_password(const struct gtm_node *node)
{
    for (size_t i = 0; i < node->members_count; i++)
        if (!is_managed(&node->members[i]))
            return true;
    return false;
}

void gtm_node_check_agent(struct gtm_parse *p, const struct gtm_yaml_node *root,
                          const struct gtm_node *node)
{
    const struct gtm_yaml_node *section = gtm_yaml_get(root, "agent");
    const char *off = gtm_node_agent_off(node);
    if (!section && node->roles & GTM_ROLE_AGENT)
        gtm_parse_error_at(p, gtm_node_place(root, "roles", NULL),
                           "the role agent needs the section 'agent'");
    if (section && !gtm_yaml_get(section, "members") && !gtm_yaml_get(section, "poolers"))
        gtm_parse_error_at(p, gtm_node_place(root, "agent", NULL),
                           "'agent' needs 'members' or 'poolers'");
    check_poolers(p, node);
    check_apis(p, node);
    const struct gtm_yaml_node *members = gtm_yaml_get(section, "members");
    for (const struct gtm_yaml_node *m = members ? members->first : NULL; m; m = m->next)
        check_drivers_keys(p, m);
    if (section && off)
        gtm_diags_add(p->diags, GTM_SEV_NOTE, p->file, section->key_line, section->key_col,
                      "'agent' is off: %s", off);
    if (!section || !gtm_node_is_agent(node))
        return;
    if (!node->secret_key && needs_password(node))
        gtm_parse_warn_at(p, gtm_node_place(root, "agent", NULL),
                          "an agent needs 'secret_key' for the password of replication");
    for (size_t i = 0; i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        if (!m->data && !is_managed(m))
            gtm_parse_warn_at(p, m->pos, "without 'data' nothing is done for this member");
        else if (m->holds == GTM_HOLDS_LOG && m->driver != GTM_DRIVER_POSTGRESQL)
            gtm_parse_error_at(p, m->pos, "'holds: log' needs driver: postgresql");
        else if (m->driver == GTM_DRIVER_REDIS && !m->config)
            gtm_parse_warn_at(p, m->pos, "without 'config' nothing is done for a member of Redis");
        else if (m->driver == GTM_DRIVER_EXEC && !m->program)
            gtm_parse_warn_at(p, m->pos, "without 'program' nothing is done for this member");
        else if (m->driver == GTM_DRIVER_PATRONI && !m->api_count)
            gtm_parse_warn_at(p, m->pos, "without 'api' nothing is done for a member of Patroni");
        else if (!m->api_user != !m->api_password)
            gtm_parse_warn_at(p, m->pos, "'api_user' and 'api_password' go together: give both");
        else if (m->driver != GTM_DRIVER_EXEC && m->program)
            gtm_parse_warn_at(p, m->pos, "'program' is only run with driver: exec");
        else if (gtm_node_member_twice(node, m))
            gtm_parse_warn_at(p, m->pos,
                              "this member or its folder is named twice; only the first counts");
    }
}
