/* SPDX-License-Identifier: Apache-2.0
 *
 * What enroll does to MySQL or MariaDB. Each change of the server needs the user's consent, and
 * nothing is deleted. See host_int.h.
 */
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/model/tables/node.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const struct {
    const char *name, *value;
    bool mariadb, mysql;
} required[] = {
    {"log_bin", "binlog", true, true}, /* a name that does not change with the host's */
    {"binlog_format", "ROW", true, true},
    {"log_slave_updates", "ON", true, false},
    {"log_replica_updates", "ON", false, true},
    {"gtid_mode", "ON", false, true},
    {"enforce_gtid_consistency", "ON", false, true},
};

/* The settings that the server lacks. */
struct lack {
    const char *lines;     /* for an option file */
    const char *condition; /* of SQL, which holds once it has them */
    bool gtids, address;
};

static void add_risk(struct setup_plan *plan, const char *sentence)
{
    plan->risk = plan->risk != NULL ? setup_text(plan, "%s %s", plan->risk, sentence) : sentence;
}

static bool has(const struct setup_mysql *my, const char *fact)
{
    return my->variables != NULL && strstr(my->variables, fact) != NULL;
}

/* Hosts have different addresses. Of IPv6, the four words are mixed. */
static uint32_t server_id_of(const char *address)
{
    uint32_t words[4] = {0}, id = 0;

    (void)inet_pton(strchr(address, ':') != NULL ? AF_INET6 : AF_INET, address, words);
    for (size_t i = 4; i-- > 0;)
        id = id * UINT32_C(16777619) + ntohl(words[i]);
    return id > 1 ? id : 2;
}

/* A server that is replaced starts from its files alone. */
static struct lack find_lack(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                             bool replaced)
{
    const struct setup_mysql *my = &facts->my;
    const char *now = replaced ? my->options : my->variables,
               *address = setup_own_address(facts->file->host);
    const char *bound = setup__mysql_value(plan, now, "bind_address");
    struct lack lack = {.lines = "", .condition = "TRUE"};

    for (size_t i = 0; i < sizeof(required) / sizeof(required[0]); i++) {
        const char *name = required[i].name, *value = setup__mysql_value(plan, now, name);
        bool is_switch = strcmp(name, "log_bin") == 0 || strstr(name, "_updates") != NULL;
        if (!(my->mariadb ? required[i].mariadb : required[i].mysql) ||
            (is_switch ? value[0] != 0 && strcasecmp(value, "OFF") != 0 && strcmp(value, "0") != 0
                       : strcasecmp(value, required[i].value) == 0))
            continue;
        lack.lines = setup_text(plan, "%s%s = %s\n", lack.lines, name, required[i].value);
        lack.condition =
            setup_text(plan, "%s AND @@global.%s%s", lack.condition, name,
                       is_switch ? "" : setup_text(plan, " = \"%s\"", required[i].value));
        lack.gtids |= strcmp(name, "gtid_mode") == 0;
    }
    if (replaced && strtoul(setup__mysql_value(plan, now, "server_id"), NULL, 10) <= 1)
        lack.lines =
            setup_text(plan, "%sserver_id = %" PRIu32 "\n", lack.lines, server_id_of(address));
    lack.address =
        bound[0] != 0 && !setup__lists_address(bound, address) && (replaced || !facts->reachable);
    bool wild =
        strcmp(bound, "0.0.0.0") == 0 || strcmp(bound, "::") == 0; /* no list may have these */
    if (lack.address)
        lack.lines = setup_text(plan, "%sbind_address = %s%s%s\n", lack.lines,
                                my->one_address || wild ? "" : bound,
                                my->one_address || wild ? "" : ",", wild ? "*" : address);
    return lack;
}

static const char *indented(struct setup_plan *plan, const char *lines)
{
    struct gtm_buf out = {0};

    for (; *lines != 0; lines = strchr(lines, '\n') + 1)
        gtm_buf_addf(&out, "  %.*s\n", (int)strcspn(lines, "\n"), lines);
    return setup_take(plan, &out);
}

static void add_sql(struct setup_plan *plan, const struct setup_mysql *my, const char *hint,
                    const char *sql)
{
    SETUP_ADD_RUN(plan, hint, my->driver, my->login, "-hlocalhost", my->socket, "-e", sql);
}

static void plan_restart(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                         const struct lack *lack)
{
    const struct setup_mysql *my = &facts->my;
    const char *hint = "Another option file, the command line or SET PERSIST overrides a setting. "
                       "Remove it there.";

    add_risk(plan, setup_text(plan, "%s will be restarted, which ends its clients' connections.",
                              my->product));
    SETUP_ADD_RUN(plan, setup_text(plan, "The log says why: journalctl -u %s", my->driver),
                  "systemctl", "restart", my->driver);
    if (lack->address)
        setup_await_port(plan, setup_own_address(facts->file->host), facts->port, hint);
    /* The statement fails unless the condition holds, and changes only its own session. */
    if (strcmp(lack->condition, "TRUE") != 0)
        add_sql(plan, my, hint,
                setup_text(plan,
                           "SET SESSION autocommit = IF(%s, \"ON\", \"a setting is overridden\")",
                           lack->condition + strlen("TRUE AND ")));
}

/* MariaDB gets TLS only at a start. So a restart that is due anyway brings what the agent would
 * write at the adoption (replication/driver/mysql/tls.c), and no row runs in plain text. */
static void plan_certificate(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const struct setup_mysql *my = &facts->my;
    const char *options = setup_text(plan, "%s" SETUP_MYSQL_OPTION_FILE, my->folder);

    if (!my->mariadb || my->option_file_used || strstr(my->options, "\nssl") != NULL ||
        strstr(my->options, "_ssl=") != NULL)
        return;
    const char *key = setup__new_key(plan), *path = setup_text(plan, "%s.pem", options);
    const char *cert = setup__self_sign(plan, key, facts->file->host->address);
    setup_add_file(plan, SETUP_CREATE, path, "mysql", 0600, setup_text(plan, "%s%s", cert, key));
    setup_add_file(plan, SETUP_REPLACE, options, "root", 0644,
                   setup_text(plan, GTM_MYSQL_FILE_HEADER "[mysqld]\nssl_cert = %s\n", path));
}

static void plan_settings(struct setup_plan *plan, const struct setup_enroll_args *args,
                          const struct setup_enroll_facts *facts, bool replaced)
{
    const struct setup_mysql *my = &facts->my;
    const struct lack lack = find_lack(plan, facts, replaced);
    const char *path = setup_text(plan, "%s" SETUP_MYSQL_SETTINGS, my->folder);

    if (lack.lines[0] == 0 || plan->failed)
        return;
    if (!args->configure && !(replaced && args->standby)) {
        gtm_buf_addf(&plan->notes,
                     "%s lacks these settings. Repeat this command with --configure, or put them "
                     "into its section [mysqld], and restart it at a time that suits you:\n%s",
                     my->product, indented(plan, lack.lines));
        return;
    }
    if (lack.gtids && !replaced && (facts->content == SETUP_STANDBY || !has(my, "\nreplicas=0")))
        setup_refuse(plan,
                     "Enable GTIDs on all servers first, as \"Enabling GTID Transactions Online\" "
                     "in MySQL's manual says.",
                     "MySQL replicates without GTIDs, and a restart with them would break that");
    if (lack.address && my->one_address)
        setup_refuse(plan,
                     setup_text(plan,
                                "Set bind_address yourself, to %s or to *, and restart MariaDB.",
                                setup_own_address(facts->file->host)),
                     "before version 10.11, MariaDB cannot listen on a second address");
    const char *had = my->own_settings[0] != 0 ? my->own_settings
                                               : "# gtm has added these settings for "
                                                 "replication. You may edit this file.\n[mysqld]\n";
    setup_add_file(plan, SETUP_REPLACE, path, "root", 0644,
                   strstr(had, lack.lines) != NULL
                       ? had
                       : setup_text(plan, "%s%s%s", had, had[strlen(had) - 1] == '\n' ? "" : "\n",
                                    lack.lines));
    gtm_buf_addf(&plan->notes, "The new settings in %s are:\n%s", path, indented(plan, lack.lines));
    if (replaced)
        return;
    plan_certificate(plan, facts);
    plan_restart(plan, facts, &lack);
}

/* Outside the binary log: on a standby it would be a transaction that the primary lacks. */
static void plan_account(struct setup_plan *plan, const struct setup_mysql *my)
{
    const char *plugin = my->mariadb ? "unix_socket" : "auth_socket";
    bool locked = has(my, "\nsuper_read_only=ON");

    if (my->no_login != NULL)
        gtm_buf_addf(&plan->notes,
                     "The account mysql@localhost cannot log in by %s with all privileges, as the "
                     "agent will try to. Allow that, or set user and password in " SETUP_MYSQL_FILE
                     ". The client said: %s\n",
                     plugin, my->no_login);
    if (!has(my, "\naccount=0"))
        return;
    add_risk(plan, "The agent gets the account mysql@localhost with all privileges, which only the "
                   "system's user mysql can use.");
    add_sql(
        plan, my, NULL,
        setup_text(plan,
                   "SET sql_log_bin = 0; %s%sCREATE USER mysql@localhost IDENTIFIED WITH %s; GRANT "
                   "ALL ON *.* TO mysql@localhost WITH GRANT OPTION%s",
                   locked ? "SET GLOBAL super_read_only = OFF; " : "",
                   has(my, "\nsocket_plugin=0")
                       ? setup_text(plan, "INSTALL PLUGIN %s SONAME \"auth_socket.so\"; ", plugin)
                       : "",
                   plugin, locked ? "; SET GLOBAL super_read_only = ON" : ""));
}

/* A server that the agent starts needs /run/mysqld after MySQL's own unit has stopped. */
static void plan_drop_in(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    if (!facts->my.has_drop_in)
        gtm_buf_adds(&plan->notes, "From now on, MySQL's unit kills the server if it is stopped "
                                   "while commits wait for a standby.\n");
    setup_add_folder(plan, SETUP_MYSQL_DROP_INS, 0755);
    setup_add_file(
        plan, SETUP_CREATE, SETUP_MYSQL_DROP_INS "/gtm.conf", "root", 0644,
        setup_text(plan,
                   "# MySQL's own shutdown would acknowledge the commits that wait for a standby.\n"
                   "[Service]\nExecStop=/usr/libexec/gtm/mysql-stop $MAINPID "
                   "%s\nRuntimeDirectoryPreserve=yes\n",
                   setup_shell_word(plan, facts->my.socket)));
    if (!facts->agent.running || !facts->my.has_drop_in)
        SETUP_ADD_RUN(plan, NULL, "systemctl", "daemon-reload");
}

static void plan_replacement(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const struct setup_mysql *my = &facts->my;

    if (facts->running) {
        add_risk(plan, setup_text(plan,
                                  "This host's unused %s will be stopped and moved aside, to make "
                                  "room for a copy of the primary.",
                                  my->product));
        SETUP_ADD_RUN(plan, NULL, "systemctl", "stop", my->driver);
    }
    setup__plan_data_folder(plan, facts, facts->running, facts->running || !my->has_folder);
    gtm_buf_adds(
        &plan->notes,
        "The agent copies the primary with its accounts when the group is adopted, but not its "
        "configuration. Give /etc/mysql the primary's settings, with another server_id.\n");
}

void setup__plan_mysql(struct setup_plan *plan, const struct setup_enroll_args *args,
                       const struct setup_enroll_facts *facts, const char *member, bool replaced)
{
    const struct setup_mysql *my = &facts->my;

    if (!replaced)
        plan_account(plan, my);
    if (!my->has_option_file)
        setup_add_file(plan, SETUP_CREATE,
                       setup_text(plan, "%s" SETUP_MYSQL_OPTION_FILE, my->folder), "root", 0644,
                       "");
    if (!my->mariadb)
        plan_drop_in(plan, facts);
    plan_settings(plan, args, facts, replaced);
    if (replaced)
        plan_replacement(plan, facts);
    setup_add_file(plan, SETUP_CREATE, setup_text(plan, SETUP_ETC "/guard-%s.env", member), "root",
                   0644, "GTM_GUARD_USER=mysql\n");
    if (!replaced && strcmp(setup__mysql_value(plan, my->variables, "server_id"), "1") == 0)
        gtm_buf_adds(
            &plan->notes,
            "This server has the default server_id, 1. Every other member needs another one.\n");
    if (!my->can_copy)
        gtm_buf_adds(&plan->notes, "Install the package mariadb-backup. Without it, this member "
                                   "can neither get a copy nor give one.\n");
}
