/* SPDX-License-Identifier: Apache-2.0
 *
 * What db proxy finds in etcd and on this host. See setup.h and proxy_int.h.
 */
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/proxy_int.h"
#include "gtm/model/tables/node.h"
#include "replication/core/clients/clients.h"
#include "replication/core/clients/proxy.h"
#include "replication/core/documents/documents.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define GROUPS     "/gtm/v1/" REPL_PREFIX
#define PORT_TRIES 100

/* ---- etcd ---- */

static void read_document(struct setup_group *group, const char *own_name, const char *key,
                          const char *text)
{
    struct gtm_error err = {0};
    struct repl_pooler_report report;
    struct repl_own own;
    size_t len = strlen(text);

    if (strcmp(key, "spec") == 0) {
        group->exists = repl_spec_parse(text, len, &group->spec, &err) == GTM_OK;
    } else if (strcmp(key, "own") == 0) {
        if (repl_own_parse(&group->spec, text, len, &own, &err) == GTM_OK &&
            own.state == REPL_ACTIVE)
            group->primary = own.member;
    } else if (repl_pooler_report_parse(text, len, &report, &err) == GTM_OK) {
        if (strcmp(report.name, own_name) == 0)
            group->report = report;
        else
            group->pooled += report.connections;
    }
}

static void read_group(struct setup_plan *plan, const char *url, const char *name,
                       const char *own_name, struct setup_group *ret)
{
    static const char *const parts[] = {"spec", "own", "pooler/"};
    const char *prefix = setup_text(plan, GROUPS "%s/", name);

    *ret = (struct setup_group){.primary = REPL_NOBODY};
    for (size_t i = 0; ret->error == NULL && i < sizeof(parts) / sizeof(parts[0]); i++) {
        struct setup_answer answer =
            setup__etcd_keys(plan, url, "range", setup_text(plan, "%s%s", prefix, parts[i]));
        EACH_ITEM(entry, gtm_json_get(answer.json, "kvs")) {
            const char *key = setup__etcd_text(plan, entry, "key");
            read_document(ret, own_name, key + strnlen(key, strlen(prefix)),
                          setup__etcd_text(plan, entry, "value"));
        }
        ret->error = answer.error;
        gtm_json_free(answer.json);
    }
}

/* The present sessions do not count, since the proxy is to take them over. */
static unsigned read_limit(struct setup_plan *plan, const struct setup_proxy_facts *facts,
                           const char *member)
{
    struct setup_answer answer = setup__etcd_keys(
        plan, facts->etcd, "range",
        setup_text(plan, GROUPS "%s/member/%s/" REPL_CLIENTS, facts->args->group, member));
    const char *text = setup__etcd_text(plan, gtm_json_pointer(answer.json, "/kvs/0"), "value");
    struct repl_clients clients = {0};

    gtm_json_free(answer.json);
    return gtm_codec_parse(repl_clients_fields, text, strlen(text), &clients, NULL, NULL) == GTM_OK
               ? clients.max_connections
               : 0;
}

const char *setup__proxy_step(struct setup_plan *plan, const struct setup_step *step,
                              int64_t began_ms)
{
    struct setup_group group;

    if (step->action == SETUP_DELETE_REPORT) {
        struct setup_answer answer =
            setup__etcd_keys(plan, step->path, "deleterange",
                             setup_text(plan, GROUPS "%s/pooler/%s", step->group, step->text));
        gtm_json_free(answer.json);
        return answer.error;
    }
    read_group(plan, step->path, step->group, step->text, &group);
    if (group.error != NULL || group.primary < 0)
        return group.error != NULL ? group.error : "the database has no primary";
    if (group.report.at_ms < began_ms)
        return "its agent does not report";
    if (group.report.trouble[0] != 0)
        return setup_text(plan, "%s", group.report.trouble);
    if (group.report.paused ||
        strcmp(group.report.member, group.spec.members[group.primary].name) != 0)
        return "it does not forward its clients to the primary";
    if (group.report.advice[0] != 0)
        gtm_buf_addf(&plan->notes, "Warning: %s.\n", group.report.advice);
    return NULL;
}

/* ---- this host ---- */

/* The ports of this host's proxies count even while they are stopped. */
struct ports {
    unsigned own[2];
    bool new_address; /* this proxy does not listen yet where its clients will find it */
    bool others[UINT16_MAX + 1];
};

static bool covers(const char *listen, const char *place)
{
    return strcmp(listen, place) == 0 || strncmp(listen, "0.0.0.0:", 8) == 0 ||
           strncmp(listen, "[::]:", 5) == 0;
}

static void find_proxies(struct setup_plan *plan, struct setup_proxy_facts *facts,
                         struct ports *ret)
{
    glob_t found = {0};

    plan->failed |= glob(SETUP_PROXY_KEYS "/*.yaml", 0, NULL, &found) == GLOB_NOSPACE;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct gtm_diags diags = {0};
        struct gtm_node *node = gtm_node_load(found.gl_pathv[i], &diags);
        bool own = strcmp(found.gl_pathv[i], facts->path) == 0;
        facts->has_others |= !own;
        for (size_t n = 0; node != NULL && node->poolers_count > 0 && n < 2; n++) {
            const struct gtm_node_proxy *proxy = &node->poolers[0].proxy;
            const char *colon = strrchr(n == 0 ? proxy->listen.text : proxy->readers.text, ':');
            uint16_t port = colon != NULL ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
            facts->has_sibling |= !own && strcmp(node->poolers[0].group, facts->args->group) == 0;
            ret->new_address |= own && n == 0 &&
                                !covers(proxy->listen.text,
                                        setup_host_port(plan, setup__proxy_address(facts), port));
            if (own)
                ret->own[n] = port;
            else
                ret->others[port] = true;
        }
        gtm_node_free(node);
        gtm_diags_fini(&diags);
    }
    globfree(&found);
}

static int port_error(const struct setup_proxy_facts *facts, const struct ports *ports,
                      unsigned port)
{
    bool own = facts->proxy.running && (port == ports->own[0] || port == ports->own[1]);

    if (port > UINT16_MAX || ports->others[port])
        return port > UINT16_MAX ? ERANGE : EADDRINUSE;
    if (own && ports->new_address &&
        setup__can_bind(setup__proxy_address(facts), port, SOCK_STREAM) == EADDRINUSE)
        return EADDRINUSE;
    return setup__can_bind(facts->address, own ? 0 : port, SOCK_STREAM);
}

/* Only a new proxy looks for free ports, since clients know those of an existing one. */
static void find_ports(struct setup_proxy_facts *facts, const struct ports *ports)
{
    const unsigned given[] = {facts->args->port, facts->args->reader_port};
    unsigned usual = facts->transaction ? 6432 : 10000u + repl_traits(&facts->group.spec)->port;

    for (size_t n = 0; n < (facts->transaction ? 1u : 2u); n++) {
        bool moved = n == 1 && facts->ports[0] != ports->own[0];
        unsigned fixed = given[n] != 0 || moved ? given[n] : ports->own[n];
        unsigned port = fixed != 0 ? fixed : n == 0 ? usual : facts->ports[0] + 1;
        for (int i = 0;
             fixed == 0 && i < PORT_TRIES && port_error(facts, ports, port) == EADDRINUSE; i++)
            port++;
        facts->ports[n] = port;
        facts->port_errors[n] = port_error(facts, ports, port);
    }
}

static void check_pair(struct setup_plan *plan, const char *cert, const char *key)
{
    if (cert != NULL && !setup_refused(plan) &&
        !setup__cert_serves(setup__read(plan, cert), setup__read(plan, key), NULL))
        setup_refuse(plan,
                     "Check that the two are not swapped, and that the key has no passphrase.",
                     "%s is not a certificate for the key %s", cert, key);
}

static void look_at_tls(struct setup_plan *plan, struct setup_proxy_facts *facts)
{
    const char *const *files = facts->args->files, *said, *address = setup__proxy_address(facts);
    const char *base = setup_text(plan, SETUP_PROXY_SELF_SIGNED "/%s", facts->instance);

    for (size_t i = 0; i < SETUP_PROXY_FILES; i++) {
        const char *const argv[] = {
            "runuser", "--user=gtm-proxy",
            "--",      "grep",
            "-qe",     i == SETUP_PROXY_SERVER_CA ? "CERTIFICATE-----" : "-----BEGIN",
            files[i],  NULL};
        if (files[i] != NULL && !setup__run(plan, argv, SETUP_LOOK_MS, &said))
            setup_refuse(plan, "Check the file, and its owner and mode.",
                         "the user gtm-proxy cannot read %s as a PEM file: %s", files[i], said);
    }
    check_pair(plan, files[SETUP_PROXY_CERT], files[SETUP_PROXY_KEY]);
    check_pair(plan, files[SETUP_PROXY_SERVER_CERT], files[SETUP_PROXY_SERVER_KEY]);
    if (files[SETUP_PROXY_CERT] == NULL &&
        !setup__cert_serves(setup__read(plan, setup_text(plan, "%s.pem", base)),
                            setup__read(plan, setup_text(plan, "%s.key", base)), address)) {
        facts->key = setup__new_key(plan);
        facts->cert = setup__self_sign(plan, facts->key, address);
    }
}

static void gather(struct setup_plan *plan, struct setup_proxy_facts *facts)
{
    const char *const argv[] = {facts->program, facts->transaction ? "-V" : "-v", NULL};
    const struct repl_spec *spec = &facts->group.spec;
    const char *urls[SETUP_ETCD_MAX];
    size_t count = setup__etcd_urls(plan, facts->file, urls);
    struct ports ports = {0};

    plan->tls = setup__etcd_login(plan, facts->file, SETUP_FOR_PROXY);
    for (size_t i = 0; i < count && (i == 0 || facts->group.error != NULL); i++) {
        facts->etcd = urls[i];
        read_group(plan, urls[i], facts->args->group, facts->name, &facts->group);
    }
    facts->text = setup__read(plan, facts->path);
    facts->has_data = access(setup_text(plan, SETUP_PROXY_DATA "/%s", facts->instance), F_OK) == 0;
    facts->agent = setup__unit(plan, facts->agent_unit);
    facts->proxy = setup__unit(plan, facts->proxy_unit);
    find_proxies(plan, facts, &ports);
    if (facts->args->remove || !facts->group.exists)
        return;
    if (!setup__run(plan, argv, SETUP_LOOK_MS, &facts->version))
        facts->version = NULL;
    find_ports(facts, &ports);
    for (int m = 0; m < spec->members_count; m++)
        if (!repl_never_leads(&spec->members[m]) &&
            setup__knock(repl_client_address(&spec->members[m]), spec->members[m].port, NULL) !=
                SETUP_OPEN)
            facts->unreachable |= repl_bit(m);
    for (int m = 0; facts->transaction && m < spec->members_count; m++)
        facts->group.limits[m] = read_limit(plan, facts, spec->members[m].name);
    if (facts->transaction)
        look_at_tls(plan, facts);
}

/* An earlier version has given the key to every host. This comes last, so a failed run leaves the
 * host free. */
static void drop_secret_key(struct setup_plan *plan, struct setup_join_file *file)
{
    if (setup__has_only_proxy_key(file) || setup__needs_secret_key(file))
        return;
    setup__set_key(plan, file, setup__proxy_key(plan, file), true);
    setup_add_file(plan, SETUP_REPLACE, SETUP_HOST_FILE, "root", 0600, file->text);
    gtm_buf_adds(&plan->notes,
                 "This host runs only proxies, so it gives up the cluster's secret key.\n");
}

void setup_proxy(struct setup_plan *plan, const struct setup_proxy_args *args)
{
    struct setup_join_file file = {0};
    struct setup_proxy_facts facts = {.args = args, .file = &file};

    if (setup__open_host(plan,
                         "Join it first. For a host that only runs a proxy, make the token with: "
                         "gtmctl node invite REGION=ADDRESS --agent-only",
                         &file) &&
        setup__name_proxy(plan, &facts) &&
        setup__gather_pairs(plan, SETUP_HOST_FILE, &file, false)) {
        gather(plan, &facts);
        const char *keys = setup__read(
            plan, setup_text(plan, SETUP_PROXY_KEYS "/%s." SETUP_SECRET, facts.instance));
        facts.has_proxy_key = keys != NULL && strstr(keys, setup__proxy_key(plan, &file)) != NULL;
        setup__plan_proxy(plan, &facts);
        if (!args->remove)
            drop_secret_key(plan, &file);
    }
    setup_join_file_fini(&file);
}
