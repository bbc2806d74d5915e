/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of enroll. It touches the database only after a question, and deletes nothing. See
 * host_int.h.
 */
#include "gtm/ctl/setup/enroll_pgdata_int.h"

#include <string.h>

#define RESTART_RISK "PostgreSQL will be restarted, which ends its clients' connections."

static const char *member_entry(struct setup_plan *plan, const char *group, const char *member,
                                const struct setup_enroll_facts *facts)
{
    const struct setup_pgdata *pg = setup__pgdata(facts);

    return setup_text(
        plan, "- {group: \"%s\", member: \"%s\", data: %s%s}", group, member,
        setup_yaml_word(plan, facts->data),
        facts->log   ? ", holds: log"
        : pg != NULL ? setup_text(plan, ", bin_dir: %s", setup_yaml_word(plan, pg->bin_dir))
        : facts->my.driver != NULL ? setup_text(plan, ", driver: %s", facts->my.driver)
                                   : "");
}

static bool check_standby(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const char *by_hand = setup_text(plan,
                                     "If this is the primary, leave out --standby. If its data is "
                                     "of no use, stop it, empty %s yourself, and repeat this.",
                                     facts->data);

    /* An enrolled standby has been filled since, and may be the primary by now. */
    if (facts->content == SETUP_IN_USE && facts->member != NULL)
        gtm_buf_addf(&plan->notes, "%s holds data, so --standby leaves it as it is.\n",
                     facts->data);
    else if (facts->content == SETUP_IN_USE && facts->doubt != NULL)
        return setup_refuse(plan, by_hand, "cannot tell whether %s holds data: %s", facts->data,
                            facts->doubt);
    else if (facts->content == SETUP_IN_USE)
        return setup_refuse(plan, by_hand,
                            "%s has databases, tables, roles or clients, so "
                            "--standby does not replace it",
                            facts->my.driver != NULL ? facts->my.product
                            : setup__pgdata(facts)   ? facts->data
                                                     : setup_text(plan, "PostgreSQL %s/%s",
                                                                  facts->version, facts->name));
    else if (facts->content == SETUP_UNUSED && facts->mount_point)
        return setup_refuse(plan, by_hand, "%s is a mount point, and cannot be moved aside",
                            facts->data);
    return true;
}

bool setup__lists_address(const char *list, const char *address)
{
    const char *wildcard = strchr(address, ':') != NULL ? "::" : "0.0.0.0";

    while (*(list += strspn(list, ", ")) != 0) {
        size_t len = strcspn(list, ", ");
        if (*list == '*' || (len == strlen(address) && strncmp(list, address, len) == 0) ||
            (len == strlen(wildcard) && strncmp(list, wildcard, len) == 0))
            return true;
        list += len;
    }
    return false;
}

/* `replaced`: the server will not run until the agent has copied the primary. */
static void plan_listening(struct setup_plan *plan, const struct setup_enroll_args *args,
                           const struct setup_enroll_facts *facts, bool replaced)
{
    const char *address = setup_own_address(facts->file->host);
    bool listed = setup__lists_address(facts->listen, address),
         restart = facts->running && !replaced;
    const char *value =
        setup_text(plan, "%s%s%s", facts->listen, facts->listen[0] ? "," : "", address);

    if ((restart && facts->reachable) || (!restart && listed))
        return;
    if (restart && facts->listen_source != NULL) {
        const char *hint = setup_text(plan, "Add %s to listen_addresses in %s, and restart it.",
                                      address, facts->listen_source);
        if (args->listen)
            setup_refuse(plan, hint, "listen_addresses is not set in postgresql.conf, but in %s",
                         facts->listen_source);
        gtm_buf_addf(&plan->notes, "PostgreSQL does not listen on %s yet. %s\n", address, hint);
        return;
    }
    if (!args->listen && !(replaced && args->standby)) {
        gtm_buf_addf(&plan->notes,
                     "PostgreSQL does not listen on %s yet, where the other members must reach it. "
                     "Repeat this command with --listen, or run these at a time that suits you:\n",
                     address);
        if (!listed)
            gtm_buf_addf(&plan->notes, "  pg_conftool %s %s set listen_addresses %s\n",
                         facts->version, facts->name, setup_shell_word(plan, value));
        if (restart)
            gtm_buf_addf(&plan->notes, "  pg_ctlcluster %s %s restart\n", facts->version,
                         facts->name);
        return;
    }
    /* pg_conftool writes postgresql.conf.new, and would follow a symlink of that name. */
    if (!listed)
        SETUP_ADD_RUN(
            plan,
            setup_text(plan, "Add %s to listen_addresses in postgresql.conf yourself.", address),
            "runuser", facts->config_root_only ? "--user=root" : "--user=postgres", "--",
            "pg_conftool", facts->version, facts->name, "set", "listen_addresses", value);
    if (!restart)
        return;
    const char *hint = "PostgreSQL's log in /var/log/postgresql says why.";
    plan->risk = RESTART_RISK;
    if (facts->has_agent_file) /* its unit cannot stop a server that the agent has started itself */
        SETUP_ADD_RUN(plan, hint, "pg_ctlcluster", "--skip-systemctl-redirect", facts->version,
                      facts->name, "stop");
    SETUP_ADD_RUN(plan, hint, "pg_ctlcluster", facts->version, facts->name, "restart");
    setup_await_port(plan, address, facts->port, hint);
}

/* Only its own service restarts a server, since pg_ctl would lose its environment and its log. */
static void plan_pgdata_listening(struct setup_plan *plan, const struct setup_enroll_args *args,
                                  const struct setup_pgdata *pg)
{
    const struct setup_enroll_facts *facts = &pg->facts;
    const char *address = setup_own_address(facts->file->host), *source = facts->listen_source;
    bool listed = facts->listen != NULL && setup__lists_address(facts->listen, address);
    const char *hint = setup_text(plan, "Add %s to listen_addresses in %s, and restart it.",
                                  address, source != NULL ? source : "postgresql.conf");

    if (facts->running ? facts->reachable : listed)
        return;
    if (!args->listen) {
        gtm_buf_addf(&plan->notes, "PostgreSQL does not listen on %s yet. %s\n", address, hint);
    } else if (pg->unit == NULL) {
        setup_refuse(plan, hint, "--listen cannot restart %s, which no systemd service runs",
                     facts->data);
    } else if (facts->listen == NULL || facts->doubt != NULL ||
               strpbrk(facts->listen, "'\\") != NULL ||
               (source != NULL && strstr(source, "/postgresql.auto.conf") == NULL)) {
        setup_refuse(plan, hint, "--listen cannot change listen_addresses of %s", facts->data);
    } else {
        if (!listed)
            SETUP_ADD_RUN(plan, hint, SETUP_AS_POSTGRES, setup_text(plan, "%s/psql", pg->bin_dir),
                          "-Xwc",
                          setup_text(plan, "ALTER SYSTEM SET listen_addresses = '%s%s%s'",
                                     facts->listen, facts->listen[0] ? "," : "", address),
                          pg->conninfo);
        hint = setup_text(plan, "To see why, run: journalctl -u %s", pg->unit);
        plan->risk = RESTART_RISK;
        SETUP_ADD_RUN(plan, hint, "systemctl", "restart", pg->unit);
        setup_await_port(plan, address, facts->port, hint);
    }
}

static void plan_stop(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const struct setup_pgdata *pg = setup__pgdata(facts);

    plan->risk = "This host's unused PostgreSQL cluster will be stopped and moved aside, to make "
                 "room for a copy of the primary.";
    if (pg != NULL && pg->unit != NULL)
        SETUP_ADD_RUN(plan, NULL, "systemctl", "stop", pg->unit);
    else if (pg != NULL && facts->running)
        SETUP_ADD_RUN(plan, NULL, SETUP_AS_POSTGRES, setup_text(plan, "%s/pg_ctl", pg->bin_dir),
                      "stop", "-D", facts->data);
    else if (facts->running)
        SETUP_ADD_RUN(plan, NULL, "pg_ctlcluster", facts->version, facts->name, "stop");
}

void setup__plan_data_folder(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                             bool move, bool create)
{
    bool mysql = facts->file->mysql_agent, as_root = facts->parent_root_only;
    const char *user = mysql ? "mysql" : "postgres", *mode = mysql ? "--mode=750" : "--mode=700";

    if ((move || create) && !as_root && !facts->parent_writable)
        setup_refuse(
            plan,
            setup_text(plan,
                       "Create that folder if it is missing, and let %s write to it. Root takes "
                       "this step only if nobody else can write to any folder on the path.",
                       user),
            "the user %s cannot write to the folder above %s", user, facts->data);
    if (move)
        setup_add(plan,
                  (struct setup_step){.action = SETUP_MOVE,
                                      .owner = as_root ? NULL : user,
                                      .path = facts->data,
                                      .text = setup_text(plan, "%s.before-gtm", facts->data)});
    if (create && as_root) {
        if (facts->missing_parent != NULL)
            SETUP_ADD_RUN(plan, NULL, "install", "-d", facts->missing_parent);
        SETUP_ADD_RUN(plan, NULL, "mkdir", mode, facts->data);
        SETUP_ADD_RUN(plan, NULL, "chown", "--no-dereference", setup_text(plan, "%s:", user),
                      facts->data);
    } else if (create) {
        SETUP_ADD_RUN(plan, NULL, "runuser", setup_text(plan, "--user=%s", user), "--", "mkdir",
                      mode, facts->data);
    }
}

/* Debian keeps the configuration outside the data folder. given: the text of --settings, or NULL.
 */
static void plan_configuration(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                               const char *given)
{
    const char *settings = given != NULL ? strstr(given, "\n" SETUP_SETTINGS_LINE) : NULL;

    if (settings != NULL) {
        setup__plan_settings(plan, facts, settings);
        given = setup_text(plan, "%.*s\n", (int)(settings - given), given);
    }
    bool has_rules = given != NULL && setup__plan_rules(plan, facts, given);
    if (settings == NULL || !has_rules)
        gtm_buf_addf(&plan->notes,
                     "The agent copies the primary when the group is adopted, but not its "
                     "configuration. Give /etc/postgresql/%s/%s the primary's %s%s.\n",
                     facts->version, facts->name,
                     settings == NULL && !has_rules ? "settings and " : "",
                     has_rules ? "settings, if you have changed any"
                               : "pg_hba.conf rules, or clients cannot log in after a failover");
}

static void advise_postgresql(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                              bool replaced)
{
    const struct setup_pgdata *pg = setup__pgdata(facts);

    if (pg != NULL)
        gtm_buf_addf(&plan->notes,
                     "PostgreSQL's data folder is %s, and its programs are in %s.%s\n", facts->data,
                     pg->bin_dir,
                     replaced ? " The agent copies the primary when the group is adopted, with the "
                                "configuration in its data folder."
                     : !facts->running ? " It is stopped, and must run when the group is adopted."
                                       : "");
    else if (!replaced && !facts->running)
        gtm_buf_addf(&plan->notes,
                     "PostgreSQL is stopped, and must run when the group is adopted: "
                     "pg_ctlcluster %s %s start\n",
                     facts->version, facts->name);
    if (pg != NULL) {
        const char *unit = pg->unit != NULL ? pg->unit : "UNIT";
        gtm_buf_addf(&plan->notes,
                     "%s%s must start before the agent, and must not restart a server that the "
                     "agent has stopped. Make sure of these settings:\n"
                     "  systemctl edit gtm-agent.service   # After=%s under [Unit]\n"
                     "  systemctl edit %s   # Restart=no under [Service]\n",
                     pg->unit != NULL ? "" : "If systemd starts this server, its ", unit, unit,
                     unit);
    }
    if (facts->doubt != NULL && facts->running)
        gtm_buf_addf(&plan->notes,
                     "The user postgres cannot log in over the unix socket, as the agent will try "
                     "to. Allow that, or set user and password in " SETUP_AGENT_FILE ". psql said: "
                     "%s\n",
                     facts->doubt);
}

static void add_advice(struct setup_plan *plan, const struct setup_enroll_args *args,
                       const struct setup_enroll_facts *facts, const char *member, bool replaced)
{
    const struct setup_host *host = facts->file->host;
    const char *driver = facts->my.driver;

    if (!replaced && facts->content == SETUP_UNUSED)
        gtm_buf_adds(&plan->notes,
                     "This database is empty, and will be the primary. If the primary "
                     "is another host, repeat this command with --standby.\n");
    if (driver == NULL)
        advise_postgresql(plan, facts, replaced);
    gtm_buf_addf(
        &plan->closing,
        "The agent runs, and changes nothing in a group that is not adopted. In cluster.yaml, "
        "the group %s needs %sthis member:\n"
        "  - {name: %s, region: %s, addresses: [\"%s\"]%s}\n"
        "When all members are enrolled, run where that file is: gtmctl db adopt "
        "%s -f cluster.yaml\nIf gtm runs the group already, run instead: gtmctl apply -f "
        "cluster.yaml\n",
        args->group, driver != NULL ? setup_text(plan, "driver: %s and ", driver) : "", member,
        host->region, host->address,
        facts->port != (driver != NULL ? 3306 : 5432)
            ? setup_text(plan, ", dsn: \"port=%u\"", facts->port)
            : "",
        args->group);
}

static void advise_log_voter(struct setup_plan *plan, const struct setup_enroll_args *args,
                             const struct setup_enroll_facts *facts, const char *member)
{
    const struct setup_host *host = facts->file->host;

    if (facts->reachable && facts->member == NULL)
        gtm_buf_addf(&plan->notes,
                     "Port %u is in use on this host. Add another one to the member below, as in "
                     "dsn: \"port=5439\".\n",
                     facts->port);
    gtm_buf_addf(
        &plan->closing,
        "The agent runs, and will keep the WAL, which contains your data, in %s. The other members "
        "must be able to reach its port. In cluster.yaml, the group %s needs this member:\n"
        "  - {name: %s, region: %s, addresses: [\"%s\"], holds: log}\n"
        "Then run where that file is: gtmctl apply cluster.yaml. For a new group, run instead: "
        "gtmctl db adopt %s -f cluster.yaml\n",
        facts->data, args->group, member, host->region, host->address, args->group);
}

void setup__plan_enroll(struct setup_plan *plan, const struct setup_enroll_args *args,
                        const struct setup_enroll_facts *facts)
{
    const char *member =
        args->member != NULL ? args->member
        : facts->member != NULL
            ? facts->member
            : setup_text(plan, "%s-%s", facts->my.driver != NULL ? facts->my.driver : "pg",
                         facts->file->host->name);
    const char *entry = member_entry(plan, args->group, member, facts);
    const char *path = setup__agent_file(facts->file), *unit = setup__agent_unit(facts->file);
    const struct setup_pgdata *pg = setup__pgdata(facts);
    bool mysql = facts->file->mysql_agent;
    bool moved = args->standby && facts->content == SETUP_UNUSED;
    bool replaced = moved || facts->content == SETUP_NO_DATA;

    if (!facts->agent.installed)
        setup_refuse(plan, "Install the package gtmd.", "%s is not installed, or is masked", unit);
    if (facts->has_agent_file && (facts->member == NULL || strcmp(facts->member, member) != 0))
        setup_refuse(plan,
                     setup_text(plan,
                                "Put this line under agent.members there, and restart "
                                "%s: %s",
                                unit, entry),
                     "%s exists without this member, and is never overwritten", path);
    if (setup_refused(plan) || (args->standby && !check_standby(plan, facts)))
        return;
    plan->exclusive = !facts->has_agent_file;
    if (mysql)
        setup__plan_mysql(plan, args, facts, member, replaced);
    else if (pg != NULL && !replaced) /* the agent makes a copy listen */
        plan_pgdata_listening(plan, args, pg);
    else if (pg == NULL && !facts->log)
        plan_listening(plan, args, facts, replaced);
    if (replaced && !mysql && !facts->log && pg == NULL)
        plan_configuration(plan, facts, args->settings);
    if (moved && !mysql)
        plan_stop(plan, facts);
    if (!mysql)
        setup__plan_data_folder(plan, facts, moved, pg != NULL && (moved || !pg->has_folder));
    if (!facts->has_agent_file && !facts->log) /* only once, so that the owner can disable it */
        setup_add_unit(plan, setup_text(plan, "gtm-guard@%s.service", member),
                       &(struct setup_unit){0}, true);
    setup__add_keys(plan, facts->file, SETUP_FOR_AGENT);
    setup_add_file(plan, SETUP_CREATE, path, "root", 0644,
                   setup_text(plan,
                              "# This host's database agent. You may edit this file: enroll never "
                              "changes it.\n"
                              "%sroles: [agent]\ndata_dir: /var/lib/gtm-agent%s\n"
                              "agent:\n  members:\n    %s\n",
                              setup__common_sections(plan, facts->file, SETUP_FOR_AGENT,
                                                     mysql ? "agent-mysql/" : "agent/"),
                              mysql ? "-mysql" : "", entry));
    setup_add_unit(plan, unit, &facts->agent, true);
    if (facts->log)
        advise_log_voter(plan, args, facts, member);
    else
        add_advice(plan, args, facts, member, replaced);
}
