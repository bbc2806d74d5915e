/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds this host's MySQL or MariaDB, and looks at it without changing anything. See host_int.h.
 */
#include "gtm/ctl/setup/host_int.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BY_HAND        "Write " SETUP_MYSQL_FILE " by hand: see gtm.yaml(5)."
#define ROOTS_LOGIN    "/root/.my.cnf"
#define SYSTEM_SCHEMAS "('mysql', 'sys', 'information_schema', 'performance_schema')"

/* The rows after the variables say whether anybody has created anything or is connected, and what
 * the agent's account would need. */
static const char facts_sql[] =
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('log_bin', 'binlog_format', 'log_slave_updates',"
    " 'log_replica_updates', 'gtid_mode', 'enforce_gtid_consistency', 'server_id', 'bind_address',"
    " 'port', 'super_read_only');"
    "SELECT 'used', EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT "
    "IN " SYSTEM_SCHEMAS ")"
    " OR EXISTS (SELECT 1 FROM mysql.user WHERE User NOT IN ('root', 'mysql', 'mariadb.sys', "
    "'PUBLIC',"
    " 'mysql.sys', 'mysql.session', 'mysql.infoschema', 'debian-sys-maint'))"
    " OR EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID()"
    " AND USER NOT IN ('system user', 'event_scheduler', 'mysql'));"
    "SELECT 'replicas', COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog "
    "Dump%';"
    "SELECT 'account', COUNT(*) FROM mysql.user WHERE User = 'mysql' AND Host = 'localhost';"
    "SELECT 'socket_plugin', COUNT(*) FROM information_schema.PLUGINS"
    " WHERE PLUGIN_NAME IN ('auth_socket', 'unix_socket')";

const char *setup__mysql_value(struct setup_plan *plan, const char *lines, const char *name)
{
    const char *start = setup_text(plan, "\n%s=", name), *value = "";

    for (const char *at = lines; at != NULL && start[0] != 0 && (at = strstr(at, start)) != NULL;
         at++)
        value = at + strlen(start);
    return setup_text(plan, "%.*s", (int)strcspn(value, "\n"), value);
}

/* --print-defaults has a line of text, and then "--a-b=c --loose-d ". */
static const char *option_lines(struct setup_plan *plan, const char *printed)
{
    struct gtm_buf out = {0};

    for (const char *at = strstr(printed, "\n--"), *next; at != NULL; at = next) {
        at += strncmp(at + 3, "loose", 5) == 0 && at[8] != 0 ? 9 : 3;
        next = strstr(at, " --");
        const char *end = next != NULL ? next : at + strlen(at);
        while (end > at && end[-1] == ' ')
            end--;
        gtm_buf_addc(&out, '\n');
        for (; at < end && *at != '='; at++)
            gtm_buf_addc(&out, *at == '-' ? '_' : *at);
        gtm_buf_addf(&out, "%.*s%s", (int)(end - at), at, at == end ? "=ON" : "");
    }
    return setup_take(plan, &out);
}

static const char *option_or(struct setup_plan *plan, const struct setup_mysql *my,
                             const char *name, const char *usual)
{
    const char *value = setup__mysql_value(plan, my->options, name);

    return value[0] != 0 ? value : usual;
}

/* Packages differ in the folder that is compiled in, and only --help tells it. That creates a file
 * in the folder, so it runs as a user who cannot write there. Returns "" if it does not tell. */
static const char *compiled_folder(struct setup_plan *plan, const char *server)
{
    static const char row[] = "\ndatadir ";
    const char *const argv[] = {
        "runuser",   "-u",     "nobody", "--", server, "--no-defaults", "--skip-grant-tables",
        "--verbose", "--help", NULL};
    const char *help, *at;

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &help) || (at = strstr(help, row)) == NULL)
        return "";
    at += strlen(row) + strspn(at + strlen(row), " ");
    return setup_text(plan, "%.*s", (int)strcspn(at, "\n"), at);
}

bool setup__find_mysql(struct setup_plan *plan, const char *driver,
                       struct setup_enroll_facts *facts)
{
    bool mariadb = strcmp(driver, "mariadb") == 0;
    const char *server = mariadb ? "mariadbd" : "mysqld", *version, *said;
    struct setup_mysql *my = &facts->my;
    unsigned major = 0, minor = 0;

    /* MariaDB also answers to MySQL's name. */
    if (!setup__run(plan, (const char *const[]){server, "--no-defaults", "--version", NULL},
                    SETUP_LOOK_MS, &version) ||
        (strstr(version, "MariaDB") != NULL) != mariadb)
        return false;
    if (!setup__run(plan, (const char *const[]){server, "--print-defaults", NULL}, SETUP_LOOK_MS,
                    &said))
        return setup_refuse(plan, "Correct its option files in /etc/mysql.",
                            "%s cannot read its options: %s", server, said);
    char *rest = strstr(version, " Ver ");
    if (rest != NULL) {
        major = (unsigned)strtoul(rest + strlen(" Ver "), &rest, 10);
        minor = *rest == '.' ? (unsigned)strtoul(rest + 1, NULL, 10) : 0;
    }
    *my = (struct setup_mysql){.driver = driver,
                               .product = mariadb ? "MariaDB" : "MySQL",
                               .folder = setup_text(plan, "/etc/mysql/%s.conf.d", driver),
                               .mariadb = mariadb,
                               .one_address = mariadb && major == 10 && minor < 11,
                               .options = option_lines(plan, said)};
    const char *data = setup__mysql_value(plan, my->options, "datadir");
    if (data[0] == 0)
        data = compiled_folder(plan, server);
    if (data[0] == 0)
        return setup_refuse(plan, "Set datadir in its option files in /etc/mysql.",
                            "%s does not tell its data folder", server);
    int len = (int)strlen(data);
    while (len > 1 && data[len - 1] == '/')
        len--;
    facts->data = setup_text(plan, "%.*s", len, data);
    facts->port = (unsigned)strtoul(option_or(plan, my, "port", "3306"), NULL, 10);
    my->has_folder = access(facts->data, F_OK) == 0;
    /* An option file can make root's client load a plugin. gtm's own belongs to root, but the user
     * mysql may own another one, so the client reads only root's. */
    my->login = access(ROOTS_LOGIN, F_OK) == 0 ? "--defaults-file=" ROOTS_LOGIN : "--no-defaults";
    my->socket =
        setup_text(plan, "--socket=%s", option_or(plan, my, "socket", "/run/mysqld/mysqld.sock"));
    return true;
}

static bool ask(struct setup_plan *plan, const struct setup_mysql *my, const char *sql,
                const char **ret)
{
    const char *const argv[] = {my->driver, my->login, "-hlocalhost", my->socket,
                                "-NBe",     sql,       NULL};

    return setup__run(plan, argv, SETUP_LOOK_MS, ret);
}

static bool ask_server(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    struct setup_mysql *my = &facts->my;
    const char *const as_agent[] = {"runuser",  "-u",
                                    "mysql",    "--",
                                    my->driver, "--no-defaults",
                                    "-umysql",  my->socket,
                                    "-NBe",     "SELECT 1 FROM mysql.user LIMIT 0",
                                    NULL};
    const char *rows, *said;
    struct gtm_buf lines = {0};

    if (!ask(plan, my, facts_sql, &said) ||
        !ask(plan, my, my->mariadb ? "SHOW ALL SLAVES STATUS" : "SHOW REPLICA STATUS", &rows))
        return setup_refuse(
            plan,
            setup_text(plan,
                       "If it is stopped, run: systemctl start %s. If root needs a password, put "
                       "that into the section [client] of " ROOTS_LOGIN ".",
                       my->driver),
            "cannot ask %s for its settings: %s", my->product, said);
    gtm_buf_addc(&lines, '\n');
    for (; *said != 0; said++)
        gtm_buf_addc(&lines, *said == '\t' ? '=' : *said);
    my->variables = setup_take(plan, &lines);
    facts->running = true;
    facts->port = (unsigned)strtoul(setup__mysql_value(plan, my->variables, "port"), NULL, 10);
    facts->reachable =
        setup__knock(setup_own_address(facts->file->host), facts->port, NULL) == SETUP_OPEN;
    facts->content = rows[0] != 0                                ? SETUP_STANDBY
                     : strstr(my->variables, "\nused=0") != NULL ? SETUP_UNUSED
                                                                 : SETUP_IN_USE;
    if (strstr(my->variables, "\naccount=0") == NULL &&
        !setup__run(plan, as_agent, SETUP_LOOK_MS, &said))
        my->no_login = said;
    return true;
}

/* Its command line, or an edit since its start, may have given the running server another folder.
 * An empty folder would then make a host in use look empty. */
static bool check_running_folder(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const char *running;
    struct stat ours, its;

    if (!ask(plan, &facts->my, "SELECT @@datadir", &running) ||
        (stat(facts->data, &ours) == 0 && stat(running, &its) == 0 && ours.st_dev == its.st_dev &&
         ours.st_ino == its.st_ino))
        return true;
    return setup_refuse(
        plan,
        "Set datadir in its option files in /etc/mysql to the folder that it uses, or restart it.",
        "%s runs with its data in %s, but its option files lead to %s", facts->my.product, running,
        facts->data);
}

bool setup__look_at_mysql(struct setup_plan *plan, struct setup_enroll_facts *facts, bool empty)
{
    struct setup_mysql *my = &facts->my;
    const struct passwd *user = getpwnam("mysql");
    const char *said;
    struct stat data;

    if (access(my->folder, F_OK) != 0 || facts->data[0] != '/')
        return setup_refuse(
            plan, BY_HAND,
            "%s is not laid out as by Debian's packages, with %s and a whole path as datadir",
            my->product, my->folder);
    if (user == NULL || (stat(facts->data, &data) == 0 && data.st_uid != user->pw_uid))
        return setup_refuse(
            plan, BY_HAND,
            "%s does not belong to the user mysql, as whom gtm-agent-mysql.service runs",
            facts->data);
    said = setup__read(plan, setup_text(plan, "%s" SETUP_MYSQL_SETTINGS, my->folder));
    my->own_settings = said != NULL ? said : "";
    my->has_option_file =
        access(setup_text(plan, "%s" SETUP_MYSQL_OPTION_FILE, my->folder), F_OK) == 0;
    said = setup__read(plan, setup_text(plan, "%s" SETUP_MYSQL_OPTION_FILE, my->folder));
    my->option_file_used = said != NULL && said[0] != 0;
    my->has_drop_in = access(SETUP_MYSQL_DROP_INS "/gtm.conf", F_OK) == 0;
    my->can_copy =
        !my->mariadb ||
        setup__run(plan,
                   (const char *const[]){"mariadb-backup", "--no-defaults", "--version", NULL},
                   SETUP_LOOK_MS, &said);
    return check_running_folder(plan, facts) && (empty || ask_server(plan, facts));
}
