/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds this host's PostgreSQL, and looks at it without changing anything.
 * Chooses between that and MySQL or MariaDB. See setup.h and host_int.h.
 */
#include "gtm/ctl/setup/enroll_pgdata_int.h"
#include "gtm/model/tables/node.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BY_HAND        "Write " SETUP_AGENT_FILE " by hand: see gtm.yaml(5)."
#define SYMLINKS_MAX   40
#define DEFAULT_PORT   5432u
#define FIRST_USER_OID 16384ul /* PostgreSQL numbers all that users create from here on */

/* Whether it is a standby, whether anybody has created anything or is connected, and what sets
 * listen_addresses. A second line has its data folder. */
static const char facts_sql[] =
    "SELECT pg_is_in_recovery(), EXISTS (SELECT oid FROM pg_database WHERE oid >= 16384"
    " UNION ALL SELECT oid FROM pg_authid WHERE oid >= 16384"
    " UNION ALL SELECT oid FROM pg_tablespace WHERE oid >= 16384"
    " UNION ALL SELECT oid FROM pg_namespace WHERE oid >= 16384"
    " UNION ALL SELECT objid FROM pg_depend WHERE objid >= 16384"
    " UNION ALL SELECT oid FROM pg_largeobject_metadata"
    " UNION ALL SELECT usesysid FROM pg_stat_activity WHERE pid <> pg_backend_pid()"
    " AND backend_type IN ('client backend', 'walsender')),"
    " (SELECT CASE WHEN source = 'default' OR sourcefile = current_setting('config_file') THEN ''"
    " ELSE coalesce(sourcefile, 'the ' || source) END FROM pg_settings"
    " WHERE name = 'listen_addresses') || chr(10) || current_setting('data_directory')";

/* A line of pg_lsclusters. */
struct listed {
    char version[16], name[64], port[8], status[64], owner[64], data[1024], log[1024], more[2];
};

static bool take_cluster(struct setup_plan *plan, const struct listed *found,
                         struct setup_enroll_facts *facts)
{
    facts->version = setup_text(plan, "%s", found->version);
    facts->name = setup_text(plan, "%s", found->name);
    facts->data = setup_text(plan, "%s", found->data);
    facts->port = (unsigned)strtoul(found->port, NULL, 10);
    /* pg_lsclusters goes by a file that systemd deletes when the unit fails. */
    facts->running =
        strncmp(found->status, "online", 6) == 0 || setup__postmaster_of(plan, facts->data) != 0;
    facts->content = strstr(found->status, "recovery") != NULL ? SETUP_STANDBY : SETUP_IN_USE;
    if (found->data[0] != '/' || found->more[0] != 0 || facts->port == 0 || facts->port > 65535)
        return setup_refuse(plan, BY_HAND,
                            "pg_lsclusters does not tell the port and the data folder of %s/%s; a "
                            "path may have a blank",
                            found->version, found->name);
    if (strcmp(found->owner, "postgres") != 0 && access(found->data, F_OK) == 0)
        return setup_refuse(plan, BY_HAND,
                            "%s belongs to %s, and gtm-agent.service runs as postgres", found->data,
                            found->owner);
    return true;
}

static bool is_same_folder(const char *one, const char *other)
{
    struct stat a, b;

    return strcmp(one, other) == 0 || (stat(one, &a) == 0 && stat(other, &b) == 0 &&
                                       a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

/* Debian's clusters come first, unless --cluster names another data folder. */
static bool find_cluster(struct setup_plan *plan, const struct setup_enroll_args *args,
                         struct setup_enroll_facts *facts)
{
    const char *const argv[] = {"pg_lsclusters", "--no-header", NULL};
    struct listed found = {0};
    struct gtm_buf names = {0};
    size_t matches = 0;
    const char *lines, *wanted = args->cluster;

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &lines)) {
        if (access("/usr/bin/pg_lsclusters", X_OK) == 0)
            return setup_refuse(plan, "Fix that, and repeat this command.",
                                "pg_lsclusters has failed: %s", lines);
        lines = "";
    }
    while (*lines != 0) {
        size_t len = strcspn(lines, "\n");
        struct listed one = {0};
        (void)!sscanf(setup_text(plan, "%.*s", (int)len, lines),
                      "%15s %63s %7s %63s %63s %1023s %1023s %1s", one.version, one.name, one.port,
                      one.status, one.owner, one.data, one.log, one.more);
        const char *name = setup_text(plan, "%s/%s", one.version, one.name);
        gtm_buf_addf(&names, "%s%s", names.len > 0 ? ", " : "", name);
        if (wanted == NULL || strcmp(wanted, name) == 0 || is_same_folder(wanted, one.data)) {
            found = one;
            matches++;
        }
        lines += len + (lines[len] != 0);
    }
    const char *all = setup_take(plan, &names);
    if (matches == 1)
        return take_cluster(plan, &found, facts);
    if (all[0] == 0 || (matches == 0 && wanted != NULL && wanted[0] == '/'))
        return setup__find_pgdata(plan, args, (struct setup_pgdata *)facts);
    setup_refuse(plan, "Name one of them with --cluster VERSION/NAME.",
                 "this host has these PostgreSQL clusters: %s", all);
    return false;
}

static bool is_empty(const char *path)
{
    DIR *folder = opendir(path);
    bool empty = folder != NULL || errno == ENOENT;

    for (const struct dirent *e; folder != NULL && empty && (e = readdir(folder)) != NULL;)
        empty =
            !strcmp(e->d_name, ".") || !strcmp(e->d_name, "..") || !strcmp(e->d_name, "lost+found");
    if (folder != NULL)
        closedir(folder);
    return empty;
}

static void ask_server(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    const struct setup_pgdata *pg = setup__pgdata(facts);
    const char *row;
    const char *const argv[] = {SETUP_AS_POSTGRES,
                                pg ? setup_text(plan, "%s/psql", pg->bin_dir) : "psql",
                                pg ? "--dbname" : "--cluster",
                                pg ? pg->conninfo
                                   : setup_text(plan, "%s/%s", facts->version, facts->name),
                                "-XAtwc",
                                facts_sql,
                                pg ? NULL : "postgres",
                                NULL};

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &row) || strlen(row) < 4 ||
        strchr(row + 4, '\n') == NULL) {
        facts->doubt = row;
        return;
    }
    /* If the server has no socket, or one in a private /tmp, psql can reach another server. */
    int source_len = (int)strcspn(row + 4, "\n");
    const char *answering = row + 4 + source_len + 1;
    if (!is_same_folder(answering, facts->data)) {
        setup_refuse(plan,
                     "Give it a socket of its own outside /tmp with unix_socket_directories, and "
                     "restart it.",
                     "cannot reach the server of %s: that of %s answers instead", facts->data,
                     answering);
        return;
    }
    facts->content = row[0] == 't' ? SETUP_STANDBY : row[2] == 'f' ? SETUP_UNUSED : SETUP_IN_USE;
    facts->listen_source = source_len > 0 ? setup_text(plan, "%.*s", source_len, row + 4) : NULL;
}

/* After a clean stop, the next OID tells whether anything was ever created. */
static void read_control_file(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    const struct setup_pgdata *pg = setup__pgdata(facts);
    const char *bin_dir =
        pg ? pg->bin_dir : setup_text(plan, "/usr/lib/postgresql/%s/bin", facts->version);
    const char *const argv[] = {SETUP_AS_POSTGRES, setup_text(plan, "%s/pg_controldata", bin_dir),
                                facts->data, NULL};
    const char *said;

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &said)) {
        facts->doubt = said;
        return;
    }
    const char *next = strstr(said, "NextOID:");
    if (next != NULL && strstr(said, " shut down\n") != NULL &&
        strtoul(next + 8, NULL, 10) <= FIRST_USER_OID)
        facts->content = SETUP_UNUSED;
}

/* Whether nobody but root can change the folders above an absolute path. It goes down from /, so
 * what it has checked cannot change afterwards. An ACL that lets a user write shows in S_IWGRP. */
static bool has_root_only_ancestors(struct setup_plan *plan, const char *path, bool may_be_missing)
{
    unsigned links = 0;

    for (const char *end = path; end != NULL;) {
        const char *above = end == path ? "/" : setup_text(plan, "%.*s", (int)(end - path), path);
        char target[PATH_MAX] = "";
        struct stat st;
        if (path[0] != '/')
            return false;
        if (lstat(above, &st) != 0)
            return may_be_missing && errno == ENOENT && strstr(end, "/..") == NULL;
        if (!S_ISLNK(st.st_mode)) {
            if (st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
                return false;
            end = strchr(end + 1, '/');
            continue;
        }
        if (++links > SYMLINKS_MAX || readlink(above, target, sizeof(target) - 1) < 0)
            return false;
        int kept = target[0] == '/' ? 0 : (int)(strrchr(above, '/') + 1 - above);
        end = path = setup_text(plan, "%.*s%s%s", kept, above, target, end);
    }
    return true;
}

static void look_at_parent(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    const char *said, *slash = strrchr(facts->data, '/');
    const char *parent =
        setup_text(plan, "%.*s/", slash != NULL ? (int)(slash - facts->data) : 0, facts->data);
    bool mysql = facts->file->mysql_agent;
    const char *const argv[] = {
        "runuser", mysql ? "--user=mysql" : "--user=postgres", "--", "test", "-w", parent, NULL};

    /* A path from an option file is meant, while one from --cluster may be mistyped. */
    facts->parent_root_only = has_root_only_ancestors(plan, facts->data, mysql);
    facts->missing_parent = access(parent, F_OK) != 0 ? parent : NULL;
    facts->parent_writable = setup__run(plan, argv, SETUP_LOOK_MS, &said);
}

static void look_at_database(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    const char *const argv[] = {"pg_conftool",      "--short", facts->version, facts->name, "show",
                                "listen_addresses", NULL};

    if (!setup__pgdata(facts) && !setup__run(plan, argv, SETUP_LOOK_MS, &facts->listen))
        facts->listen = "localhost";
    facts->reachable = facts->running && setup__knock(setup_own_address(facts->file->host),
                                                      facts->port, NULL) == SETUP_OPEN;
    if (facts->running)
        ask_server(plan, facts);
    else if (is_empty(facts->data))
        facts->content = SETUP_NO_DATA;
    else if (facts->content != SETUP_STANDBY)
        read_control_file(plan, facts);
}

/* Its folder is within the agent's own, which systemd creates. */
static bool look_at_log_voter(struct setup_plan *plan, const struct setup_enroll_args *args,
                              struct setup_enroll_facts *facts)
{
    const char *const argv[] = {"getent", "passwd", "postgres", NULL};
    const char *said;

    if (args->standby || args->listen || args->cluster != NULL)
        return setup_refuse(plan, "Leave out --standby, --listen and --cluster.",
                            "a log voter has no PostgreSQL server");
    if (!setup__run(plan, argv, SETUP_LOOK_MS, &said))
        return setup_refuse(
            plan, "Install the package postgresql-common, which creates that user and no server.",
            "gtm-agent.service runs as postgres, and this host has no such user");
    facts->data = setup_text(plan, "/var/lib/gtm-agent/%s.wal", args->group);
    facts->port = DEFAULT_PORT;
    facts->reachable =
        setup__knock(setup_own_address(facts->file->host), facts->port, NULL) == SETUP_OPEN;
    return true;
}

static void look_at_agent(struct setup_plan *plan, const char *group,
                          struct setup_enroll_facts *facts)
{
    struct gtm_diags diags = {0};
    const char *path = setup__agent_file(facts->file);

    facts->agent = setup__unit(plan, setup__agent_unit(facts->file));
    facts->has_agent_file = access(path, F_OK) == 0;
    if (!facts->has_agent_file)
        return;
    struct gtm_node *node = gtm_node_load(path, &diags);
    if (node == NULL)
        setup_refuse(plan, setup_text(plan, "To see them, run: gtmctl config check %s", path),
                     "%s has errors", path);
    for (size_t i = 0; node != NULL && i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        if (strcmp(m->group, group) == 0 && m->data != NULL && strcmp(m->data, facts->data) == 0)
            facts->member = setup_text(plan, "%s", m->member);
    }
    gtm_node_free(node);
    gtm_diags_fini(&diags);
}

/* A server counts if it has a data folder, so a package alone is no reason to ask. Nor is a
 * PostgreSQL outside Debian's clusters, which may be a leftover: it is looked for last. */
static bool find_only_server(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    static const char *const drivers[] = {"mariadb", "mysql"};
    const char *const argv[] = {"pg_lsclusters", "--no-header", NULL};
    const struct setup_enroll_facts none = *facts;
    const char *said, *names = "";
    size_t count = 0;

    if (!setup__has_agent(plan, facts->file, SETUP_MYSQL_KEYS) &&
        setup__run(plan, argv, SETUP_LOOK_MS, &said) && said[0] != 0) {
        names = "postgresql";
        count++;
    }
    for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++) {
        struct setup_enroll_facts one = none;
        if (!setup__find_mysql(plan, drivers[i], &one) ||
            (!one.my.has_folder && access(setup_text(plan, "%s.before-gtm", one.data), F_OK) != 0))
            continue;
        *facts = one;
        names = setup_text(plan, "%s%s%s", names, count++ > 0 ? ", " : "", drivers[i]);
    }
    return count < 2 || setup_refuse(plan, "Name one of them with --driver.",
                                     "this host has these database servers: %s", names);
}

/* Leaves facts->my.driver NULL for PostgreSQL. */
static bool choose_driver(struct setup_plan *plan, const struct setup_enroll_args *args,
                          struct setup_enroll_facts *facts)
{
    const char *driver = args->driver;

    if (driver == NULL)
        return facts->log || args->cluster != NULL || access(SETUP_AGENT_FILE, F_OK) == 0
                   ? true
                   : find_only_server(plan, facts);
    if (strcmp(driver, "postgresql") == 0)
        return true;
    if (strcmp(driver, "mysql") != 0 && strcmp(driver, "mariadb") != 0)
        return setup_refuse(plan,
                            "The agents of other drivers are set up by hand: see gtm.yaml(5).",
                            "--driver takes postgresql, mysql or mariadb");
    return setup__find_mysql(plan, driver, facts) ||
           setup_refuse(plan, setup_text(plan, "Install the package %s-server.", driver),
                        "this host has no server for --driver %s", driver);
}

static bool look_at_server(struct setup_plan *plan, const struct setup_enroll_args *args,
                           struct setup_enroll_facts *facts)
{
    bool mysql = facts->file->mysql_agent;
    struct stat data, above;

    if (setup__has_agent(plan, facts->file, mysql ? SETUP_AGENT_KEYS : SETUP_MYSQL_KEYS))
        return setup_refuse(
            plan,
            setup_text(
                plan,
                "Write %s by hand, with a node name and a certificate of its own: see gtm.yaml(5).",
                setup__agent_file(facts->file)),
            "a host has one enrolled agent, and this host's is for another kind of database");
    if (mysql ? args->listen || args->cluster != NULL || facts->log : args->configure)
        return setup_refuse(plan,
                            "--listen, --cluster and --holds are for PostgreSQL, and --configure "
                            "is for MySQL and MariaDB.",
                            "an option does not fit %s", mysql ? facts->my.product : "PostgreSQL");
    if (args->settings != NULL && (mysql || !args->standby))
        return setup_refuse(plan, "Leave it out, or add --standby.",
                            "--settings is for a new standby of PostgreSQL");
    if (facts->log)
        return look_at_log_voter(plan, args, facts);
    if (!mysql && !find_cluster(plan, args, facts))
        return false;
    facts->mount_point = stat(facts->data, &data) == 0 &&
                         stat(setup_text(plan, "%s/..", facts->data), &above) == 0 &&
                         data.st_dev != above.st_dev;
    look_at_parent(plan, facts);
    if (mysql)
        return setup__look_at_mysql(plan, facts, is_empty(facts->data));
    facts->config_root_only =
        setup__pgdata(facts) == NULL &&
        has_root_only_ancestors(
            plan,
            setup_text(plan, "/etc/postgresql/%s/%s/postgresql.conf", facts->version, facts->name),
            false);
    look_at_database(plan, facts);
    if (args->settings != NULL && setup__pgdata(facts) == NULL && setup__read_rules(plan, facts)) {
        facts->rules_root_only = has_root_only_ancestors(plan, facts->rules_path, false);
        facts->settings = setup__read_settings(plan, facts);
    }
    return !setup_refused(plan);
}

const char *setup_member_settings(struct setup_plan *plan, const char *group)
{
    struct setup_pgdata server = {.facts = {.data = ""}};
    struct setup_enroll_args args = {.group = group};
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_load(SETUP_AGENT_FILE, &diags);

    for (size_t i = 0; node != NULL && i < node->members_count; i++)
        if (strcmp(node->members[i].group, group) == 0 && node->members[i].data != NULL)
            args.cluster = setup_text(plan, "%s", node->members[i].data);
    gtm_node_free(node);
    gtm_diags_fini(&diags);
    if (args.cluster == NULL)
        setup_refuse(plan, "Run this as root on a host of that group.",
                     SETUP_AGENT_FILE " has no member of %s, or cannot be read", group);
    if (args.cluster == NULL || !find_cluster(plan, &args, &server.facts) ||
        !setup__read_rules(plan, &server.facts))
        return NULL;
    const char *settings = setup__read_settings(plan, &server.facts);
    if (settings == NULL)
        return NULL;
    return setup_text(plan, "%s%s%s", server.facts.rules,
                      *settings != 0 ? "\n" SETUP_SETTINGS_LINE : "", settings);
}

void setup_enroll(struct setup_plan *plan, const struct setup_enroll_args *args)
{
    struct setup_join_file file = {0};
    struct setup_pgdata server = {
        .facts = {.file = &file,
                  .data = "",
                  .log = args->holds != NULL && strcmp(args->holds, "log") == 0}};
    struct setup_enroll_facts *facts = &server.facts;

    if (args->holds != NULL && !facts->log && strcmp(args->holds, "database") != 0) {
        setup_refuse(plan, "For a log voter, write --holds log.", "--holds takes log or database");
        return;
    }
    if (!setup_name_ok(plan, "a database group", args->group) ||
        (args->member != NULL && !setup_name_ok(plan, "a member", args->member)))
        return;
    bool good =
        setup__open_host(plan,
                         "Join it first. For a host that only runs a database, make the token "
                         "with: gtmctl node invite REGION=ADDRESS --agent-only --with-database",
                         &file) &&
        choose_driver(plan, args, facts);
    if (good && setup__has_only_proxy_key(&file))
        good = setup_refuse(
            plan,
            setup_text(plan,
                       "Join it again, with the token from: gtmctl node invite %s=%s --agent-only "
                       "--with-database",
                       file.host->region, file.host->address),
            "this host has joined for proxies, and lacks the secret key that a database needs");
    file.mysql_agent = facts->my.driver != NULL;
    if (good && setup__gather_pairs(plan, SETUP_HOST_FILE, &file, false) &&
        look_at_server(plan, args, facts)) {
        look_at_agent(plan, args->group, facts);
        if (!setup_refused(plan))
            setup__plan_enroll(plan, args, facts);
    }
    setup_join_file_fini(&file);
}
