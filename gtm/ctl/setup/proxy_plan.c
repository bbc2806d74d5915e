/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of db proxy. See proxy_int.h.
 */
#include "gtm/ctl/setup/connect.h"
#include "gtm/ctl/setup/proxy_int.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/node.h"
#include "replication/core/clients/proxy.h"

#include <stdlib.h>
#include <string.h>

#define POOL_SIZE       20u
#define GROUP_MAX_BYTES 48u /* the paths of sockets contain it, and HAProxy takes 97 bytes */
#define HELP            "See: gtmctl db proxy --help"

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}

const char *setup__proxy_address(const struct setup_proxy_facts *facts)
{
    bool any = strcmp(facts->address, "0.0.0.0") == 0 || strcmp(facts->address, "::") == 0;

    return any ? setup_own_address(facts->file->host) : facts->address;
}

static unsigned pool_size(const struct setup_proxy_args *args)
{
    return args->pool_size != 0 ? args->pool_size : POOL_SIZE;
}

/* ---- refusals ---- */

static void check_pool_options(struct setup_plan *plan, const struct setup_proxy_args *args,
                               bool transaction)
{
    static const char *const hidden[] = {"/etc/gtm/", "/home/",    "/root/",
                                         "/tmp/",     "/var/tmp/", "/var/lib/gtm-proxy/"};
    bool given = args->roles_count > 0 || args->pool_size != 0 || args->warm >= 0;
    const char *const *files = args->files;

    for (size_t i = 0; i < SETUP_PROXY_FILES; i++) {
        bool visible = files[i] != NULL && files[i][0] == '/';
        for (size_t h = 0; visible && h < sizeof(hidden) / sizeof(hidden[0]); h++)
            visible = strncmp(files[i], hidden[h], strlen(hidden[h])) != 0;
        given |= files[i] != NULL;
        if (files[i] != NULL && !visible)
            setup_refuse(plan, "Put the file into " SETUP_PROXY_TLS ", and give its full path.",
                         "the proxy would not find %s in its sandbox", files[i]);
    }
    if (!transaction && given)
        setup_refuse(plan,
                     "Leave them out. A session proxy passes logins and TLS through unchanged.",
                     "the options for roles, pools and certificates need --pooling transaction");
    if (transaction && args->reader_port != 0)
        setup_refuse(plan, "Readers add _ro to the database's name instead.",
                     "transaction pooling has no --reader-port");
    if (!files[SETUP_PROXY_CERT] != !files[SETUP_PROXY_KEY] ||
        !files[SETUP_PROXY_SERVER_CERT] != !files[SETUP_PROXY_SERVER_KEY])
        setup_refuse(plan, HELP, "a certificate and its key must be given together");
    if (args->warm > (int)pool_size(args))
        setup_refuse(plan, HELP, "--warm is above the --pool-size of %u", pool_size(args));
}

bool setup__name_proxy(struct setup_plan *plan, struct setup_proxy_facts *facts)
{
    const struct setup_proxy_args *args = facts->args;
    struct gtm_error err = {0};
    struct gtm_network address;
    char text[64];

    facts->pooling = args->pooling != NULL ? args->pooling : "session";
    facts->transaction = strcmp(facts->pooling, "transaction") == 0;
    if (!facts->transaction && strcmp(facts->pooling, "session") != 0)
        return setup_refuse(plan, HELP, "--pooling takes session or transaction");
    if (strlen(args->group) > GROUP_MAX_BYTES)
        return setup_refuse(
            plan, "Use a group with a shorter name.",
            "the paths of the proxy's sockets allow a name of %u characters at most",
            GROUP_MAX_BYTES);
    if (gtm_form_address.parse(args->listen != NULL ? args->listen : "127.0.0.1", &address, &err) !=
        GTM_OK)
        return setup_refuse(plan, "Give an IP address of this host, without a port.",
                            "--listen: %s", err.text);
    facts->address = setup_text(plan, "%s", gtm_network_format(&address, text));
    if (!args->remove && is_loopback(facts->address) != (args->allow_count == 0))
        setup_refuse(plan,
                     "The members see only this host's address, so the proxy must check those of "
                     "its clients.",
                     "--listen with an address for other hosts and --allow NETWORK go together");
    check_pool_options(plan, args, facts->transaction);
    facts->program = facts->transaction ? "pgbouncer" : "haproxy";
    facts->instance = setup_text(plan, "%s.%s", args->group, facts->pooling);
    facts->name = setup_text(plan, "%s-%s", facts->file->host->name, facts->pooling);
    facts->path = setup_text(plan, SETUP_PROXY_KEYS "/%s.yaml", facts->instance);
    facts->agent_unit = setup_text(plan, "gtm-proxy-agent@%s.service", facts->instance);
    facts->proxy_unit = setup_text(plan, "gtm-%s@%s.service", facts->program, args->group);
    return setup_name_ok(plan, "a database group", args->group) && !setup_refused(plan);
}

static bool check_group(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    const struct setup_group *group = &facts->group;
    const char *name = facts->args->group;

    if (group->error != NULL)
        return setup_refuse(plan,
                            "Check that etcd has a quorum, that this host reaches it, and that it "
                            "asks for no password.",
                            "no member of etcd answers; the last one is %s: %s", facts->etcd,
                            group->error);
    if (!group->exists)
        return setup_refuse(plan, "Adopt it first. This shows the groups: gtmctl db list",
                            "the cluster has no database group %s", name);
    if (facts->transaction && !repl_traits(&group->spec)->libpq)
        return setup_refuse(plan, "Leave out --pooling.",
                            "transaction pooling needs PostgreSQL, and %s has the driver %s", name,
                            repl_kind_names[group->spec.driver]);
    return group->primary >= 0 ||
           setup_refuse(plan, "Repeat the command when gtmctl db list shows a writer.",
                        "%s has no primary at the moment", name);
}

static void check_members(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                          bool grows)
{
    const struct setup_group *group = &facts->group;
    unsigned own = pool_size(facts->args) *
                   (facts->args->roles_count > 0 ? (unsigned)facts->args->roles_count : 1);

    for (int m = 0; m < group->spec.members_count; m++) {
        const struct repl_member *member = &group->spec.members[m];
        const char *place = setup_host_port(plan, repl_client_address(member), member->port);
        if ((facts->unreachable & repl_bit(m)) && m == group->primary)
            setup_refuse(plan, "Open that port to this host.",
                         "this host cannot connect to the primary %s at %s", member->name, place);
        else if (facts->unreachable & repl_bit(m))
            gtm_buf_addf(&plan->notes,
                         "Warning: this host cannot connect to %s at %s, so the proxy could not "
                         "follow a move there.\n",
                         member->name, place);
        if (!grows || repl_never_leads(member))
            continue;
        if (group->limits[m] == 0)
            gtm_buf_addf(&plan->notes,
                         "Warning: the agent of %s has not reported max_connections, which must "
                         "exceed %u.\n",
                         member->name, own + group->pooled);
        else if (own + group->pooled > group->limits[m])
            setup_refuse(
                plan,
                "Lower --pool-size, or raise max_connections on all members, the standbys first.",
                "max_connections of %s leaves %u connections, but this proxy needs %u and the "
                "other proxies %u",
                member->name, group->limits[m], own, group->pooled);
    }
}

static void check_host(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    const char *version = facts->version != NULL ? strpbrk(facts->version, "0123456789") : NULL;
    const char *least = facts->transaction ? "1.24" : "2.4";

    if (!facts->agent.installed || !facts->proxy.installed)
        setup_refuse(plan, "Install or upgrade the package gtmd.",
                     "%s is not installed, or is masked",
                     facts->agent.installed ? facts->proxy_unit : facts->agent_unit);
    if (version == NULL)
        setup_refuse(plan, setup_text(plan, "Install the package %s.", facts->program),
                     "this host has no program %s", facts->program);
    else if (strverscmp(version, least) < 0)
        setup_refuse(plan,
                     facts->transaction ? "Older versions close their TLS connections at each "
                                          "reload. Upgrade it, or leave out --pooling."
                                        : "Upgrade it.",
                     "the proxy needs %s %s or later, and this host has %.*s", facts->program,
                     least, (int)strcspn(version, " \n"), version);
    for (size_t n = 0; n < 2; n++)
        if (facts->port_errors[n] != 0)
            setup_refuse(plan,
                         n == 0 ? "Check --listen, or choose another --port."
                                : "Check --listen, or choose another --reader-port.",
                         "port %u of %s cannot be used: %s", facts->ports[n], facts->address,
                         strerror(facts->port_errors[n]));
    if (facts->ports[0] == facts->ports[1])
        setup_refuse(plan, "Choose another --reader-port.",
                     "writers and readers cannot share port %u", facts->ports[0]);
}

/* The agent's own parser judges the networks, roles and paths. */
static void check_text(struct setup_plan *plan, const char *path, const char *text)
{
    struct gtm_diags diags = {0};

    gtm_node_free(gtm_node_parse(path, text, strlen(text), &diags));
    for (size_t i = 0; diags.errors > 0 && i < diags.count; i++)
        setup_refuse(plan, HELP, "an option is wrong: %s", diags.items[i].text);
    gtm_diags_fini(&diags);
}

/* ---- texts ---- */

static void add_list(struct setup_plan *plan, struct gtm_buf *out, const char *key,
                     const char *const *items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(out, "%s%s%s", i == 0 ? setup_text(plan, "        %s: [", key) : ", ",
                     setup_yaml_word(plan, items[i]), i + 1 == count ? "]\n" : "");
}

static const char *own_file(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                            bool key)
{
    return setup_text(plan, SETUP_PROXY_SELF_SIGNED "/%s.%s", facts->instance, key ? "key" : "pem");
}

/* Only a transaction proxy needs it. Each has a copy, which is removed with it. */
static const char *secret_file(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    return setup_text(plan, SETUP_PROXY_KEYS "/%s." SETUP_SECRET, facts->instance);
}

static const char *agent_text(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                              const char *config)
{
    static const char *const keys[SETUP_PROXY_FILES] = {"cert", "key", "server_ca", "server_cert",
                                                        "server_key"};
    const struct setup_proxy_args *args = facts->args;
    struct gtm_buf out = {0};

    gtm_buf_addf(
        &out,
        "# The agent of a database proxy. This file is replaced by: gtmctl db proxy GROUP\n"
        "%sroles: [agent]\ndata_dir: " SETUP_PROXY_DATA "/%s\nagent:\n  poolers:\n"
        "    - group: \"%s\"\n      name: %s\n      file: %s\n      proxy:\n"
        "        pooling: %s\n        listen: \"%s\"\n",
        setup__common_sections(plan, facts->file, SETUP_FOR_PROXY, ""), facts->instance,
        args->group, facts->name, config, facts->pooling,
        setup_host_port(plan, facts->address, facts->ports[0]));
    add_list(plan, &out, "allow", args->allow, args->allow_count);
    add_list(plan, &out, "roles", args->roles, args->roles_count);
    if (facts->transaction)
        gtm_buf_addf(&out, "        pool_size: %u\n        warm: %u\n", pool_size(args),
                     args->warm >= 0 ? (unsigned)args->warm : (pool_size(args) + 1) / 2);
    else
        gtm_buf_addf(&out, "        readers: \"%s\"\n",
                     setup_host_port(plan, facts->address, facts->ports[1]));
    for (size_t i = 0; facts->transaction && i < SETUP_PROXY_FILES; i++)
        if (args->files[i] != NULL || i <= SETUP_PROXY_KEY)
            gtm_buf_addf(&out, "        %s: %s\n", keys[i],
                         setup_yaml_word(plan, args->files[i] != NULL
                                                   ? args->files[i]
                                                   : own_file(plan, facts, i == SETUP_PROXY_KEY)));
    if (facts->transaction)
        gtm_buf_addf(&out, "secret_key: {file: %s}\n", secret_file(plan, facts));
    return setup_take(plan, &out);
}

static void add_advice(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    const char *place = setup_host_port(plan, setup__proxy_address(facts), facts->ports[0]);

    if (repl_traits(&facts->group.spec)->wants_login)
        gtm_buf_adds(&plan->notes, "The agents raise max_connect_errors from its default to its "
                                   "maximum. With a value of your own, one "
                                   "client's port checks can get this whole host blocked.\n");
    if (facts->transaction && facts->args->roles_count == 0)
        gtm_buf_adds(&plan->notes,
                     "Each client keeps its own connection, which ends at a move. To pool a role "
                     "by transaction, name it with --role.\n");
    if (facts->transaction)
        gtm_buf_addf(
            &plan->notes,
            "For a named role, transaction pooling silently breaks session state: SET, session "
            "advisory locks, LISTEN and temporary tables. "
            "Send migrations, pg_dump, restores and applications that use these through a session "
            "proxy.\n%s",
            setup_pooling_warning);
    if (facts->transaction && facts->args->files[SETUP_PROXY_SERVER_CA] == NULL)
        gtm_buf_adds(&plan->notes, "If your clients verify the members' certificates, add "
                                   "--server-ca, so that the proxy does.\n");
    gtm_buf_adds(
        &plan->closing,
        "The proxy leads to the primary. Connect with your database's name, user and password:\n");
    for (const struct setup_client *client = setup_clients; client->name != NULL; client++)
        if (client->drivers & (1u << facts->group.spec.driver))
            gtm_buf_addf(&plan->closing, "  %-13s  %s\n", client->name,
                         setup_connection(plan, client, place, facts->args->group, false));
    gtm_buf_addf(
        &plan->closing,
        "Writers use %s, and readers %s. Every member must accept logins from this host.\n", place,
        facts->transaction ? "add _ro to the database's name"
                           : setup_text(plan, "use port %u", facts->ports[1]));
    if (facts->transaction && facts->args->files[SETUP_PROXY_CERT] == NULL)
        gtm_buf_addf(&plan->closing,
                     "Clients can verify the proxy with sslmode=verify-full and sslrootcert=%s\n",
                     own_file(plan, facts, false));
}

/* ---- steps ---- */

static void add_stop(struct setup_plan *plan, const char *name, const struct setup_unit *unit,
                     bool disable)
{
    if (disable && unit->enabled)
        SETUP_ADD_RUN(plan, NULL, "systemctl", "disable", name);
    if (unit->running)
        SETUP_ADD_RUN(plan, NULL, "systemctl", "stop", name);
}

static void add_report_step(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                            enum setup_action action, const char *hint)
{
    setup_add(plan, (struct setup_step){.action = action,
                                        .path = facts->etcd,
                                        .group = facts->args->group,
                                        .text = facts->name,
                                        .hint = hint});
}

/* etcd comes last, so that a proxy can be stopped without it. */
static void plan_removal(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    if (facts->text == NULL && facts->has_sibling && facts->args->pooling == NULL &&
        facts->group.report.at_ms == 0)
        setup_refuse(plan, "To remove that, add --pooling transaction.",
                     "this host has only a transaction proxy for %s", facts->args->group);
    if (facts->proxy.running)
        plan->risk = "The proxy will be stopped, which ends its clients' sessions.";
    add_stop(plan, facts->agent_unit, &facts->agent, true);
    add_stop(plan, facts->proxy_unit, &facts->proxy, true);
    if (facts->text != NULL || facts->has_data)
        SETUP_ADD_RUN(plan, NULL, "rm", "-rf",
                      setup_text(plan, SETUP_PROXY_DATA "/%s", facts->instance),
                      own_file(plan, facts, false), own_file(plan, facts, true),
                      secret_file(plan, facts), facts->has_others ? facts->path : SETUP_PROXY_KEYS);
    if (plan->count > 0 || facts->group.error != NULL || facts->group.report.at_ms != 0)
        add_report_step(plan, facts, SETUP_DELETE_REPORT,
                        "The proxy is removed, but gtm still expects its reports.");
}

/* The agent's file changes only while both units are stopped, so what runs always has its settings.
 */
static void plan_start(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                       const char *text, const char *config, bool changes)
{
    const char *hint = setup_text(plan, "The log says why: journalctl -u %s -u %s",
                                  facts->agent_unit, facts->proxy_unit);
    struct setup_unit agent = facts->agent, proxy = facts->proxy;

    setup__add_keys(plan, facts->file, SETUP_FOR_PROXY);
    if (facts->transaction)
        setup_add_file(plan, facts->has_proxy_key ? SETUP_CREATE : SETUP_REPLACE,
                       secret_file(plan, facts), "gtm-proxy", 0600,
                       setup__proxy_key(plan, facts->file));
    if (changes) {
        add_stop(plan, facts->agent_unit, &agent, false);
        add_stop(plan, facts->proxy_unit, &proxy, false);
        agent.running = proxy.running = false;
    }
    if (changes && facts->has_data)
        SETUP_ADD_RUN(plan, NULL, "rm", "-rf",
                      setup_text(plan, SETUP_PROXY_DATA "/%s", facts->instance));
    if (facts->cert != NULL) {
        setup_add_folder(plan, SETUP_PROXY_TLS, 0755);
        setup_add_folder(plan, SETUP_PROXY_SELF_SIGNED, 0755);
        setup_add_file(plan, SETUP_REPLACE, own_file(plan, facts, true), "gtm-proxy", 0600,
                       facts->key);
        setup_add_file(plan, SETUP_REPLACE, own_file(plan, facts, false), "root", 0644,
                       facts->cert);
    }
    setup_add_file(plan, SETUP_REPLACE, facts->path, "root", 0644, text);
    setup_add_unit(plan, facts->agent_unit, &agent, true);
    setup_add(plan, (struct setup_step){.action = SETUP_AWAIT_FILE, .path = config, .hint = hint});
    setup_add_unit(plan, facts->proxy_unit, &proxy, true);
    add_report_step(plan, facts, SETUP_AWAIT_PROXY, hint);
    setup_await_port(plan, facts->address, facts->ports[0], hint);
}

void setup__plan_proxy(struct setup_plan *plan, const struct setup_proxy_facts *facts)
{
    if (facts->args->remove)
        plan_removal(plan, facts);
    if (facts->args->remove || !check_group(plan, facts))
        return;
    const char *config = setup_text(plan, SETUP_PROXY_DATA "/%s/run/%s", facts->instance,
                                    facts->transaction ? "pgbouncer.ini" : "haproxy.cfg");
    const char *text = agent_text(plan, facts, config);
    bool changes = facts->text == NULL || strcmp(facts->text, text) != 0 || facts->cert != NULL;

    check_host(plan, facts);
    check_members(plan, facts, changes && facts->transaction);
    if (!setup_refused(plan))
        check_text(plan, facts->path, text);
    if (changes && facts->proxy.running)
        plan->risk =
            "The proxy will be restarted with these options, which ends its clients' sessions.\n";
    if (changes && !is_loopback(facts->address))
        plan->risk =
            setup_text(plan,
                       "%sThe members will see this host's address for every client of the proxy. "
                       "So all hosts in the networks of --allow get "
                       "the access that pg_hba.conf, accounts and firewalls give to this host.",
                       plan->risk != NULL ? plan->risk : "");
    plan_start(plan, facts, text, config, changes);
    add_advice(plan, facts);
}
