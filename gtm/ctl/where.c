/* SPDX-License-Identifier: Apache-2.0
 *
 * See where.h.
 */
#include "gtm/ctl/where.h"

#include "gtm/base/clock.h"
#include "gtm/base/diag.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/monitoring/bundle.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/zones/cmd_external_dns.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/contexts.h"
#include "gtm/model/tables/node.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CONTEXTS_FILE  "gtmctl.yaml"
#define EXPIRY_WARN_MS (INT64_C(14) * 86400 * 1000)

static bool has_files(const struct ctl *ctl)
{
    return ctl->ca != NULL && ctl->cert != NULL && ctl->key != NULL;
}

static int check_options(const struct ctl *ctl)
{
    bool tls =
        ctl->server != NULL || (ctl->context != NULL && ctl->socket == NULL && ctl->config == NULL);

    if (!tls && (ctl->ca != NULL || ctl->cert != NULL || ctl->key != NULL || ctl->node != NULL))
        ctl_error("--ca, --cert, --key and --node need --server or --context");
    else if (ctl->server != NULL && !gtm_host_port_ok(ctl->server))
        ctl_error("--server takes HOST:PORT or [ADDRESS]:PORT, not '%s'", ctl->server);
    else if (ctl->server != NULL && ctl->socket != NULL)
        ctl_error("--server and --socket: give one of them");
    else
        return CTL_OK;
    return CTL_USAGE;
}

/* Of a file that is wrong elsewhere the socket counts when it is there: what is wrong is for gtmd
 * to say, in a reload above all. */
static int socket_of_node_file(struct ctl *ctl)
{
    struct gtm_diags diags = {0}, quiet = {0};
    struct gtm_node *node = gtm_node_load(ctl->config, &diags);
    char *socket = node ? gtm_strdup(node->api_socket) : gtm_node_socket(ctl->config, &quiet);

    if (socket != NULL && node == NULL && access(socket, F_OK) != 0) {
        gtm_free(socket);
        socket = NULL;
    }
    /* A bundle is wanted most when the file is wrong. */
    bool fine = socket != NULL || ctl->command->run == ctl_debug_bundle;
    if (!fine) {
        gtm_diags_print(&diags, stderr);
        ctl_error("%s does not say where gtmd listens", ctl->config);
    }
    ctl->socket = ctl->socket_own = socket;
    gtm_node_free(node);
    gtm_diags_fini(&diags);
    gtm_diags_fini(&quiet);
    return fine ? CTL_OK : CTL_FAILED;
}

static char *config_path(const char *name, const char *suffix)
{
    const char *base = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");

    if (base != NULL && base[0] == '/')
        return gtm_asprintf("%s/gtm/%s%s", base, name, suffix);
    return gtm_asprintf("%s/.config/gtm/%s%s", home != NULL ? home : "", name, suffix);
}

char *ctl_contexts_path(void)
{
    return config_path(CONTEXTS_FILE, "");
}

/* These are about the node that is asked. On another they would succeed without doing what was
 * meant. */
static bool acts_on_one_node(const struct ctl *ctl)
{
    static const char *const commands[][2] = {
        {"reload", ""},       {"metrics", ""},         {"node", "ready"},   {"node", "show"},
        {"snapshot", "save"}, {"snapshot", "restore"}, {"zone", "refresh"}, {"zone", "notify"}};
    const struct ctl_command *c = ctl->command;

    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (strcmp(c->noun, commands[i][0]) == 0 &&
            strcmp(c->verb != NULL ? c->verb : "", commands[i][1]) == 0)
            return true;
    return ctl->whose != NULL;
}

/* These run for hours, and leave even a node that --server or a context's `node` names. */
static bool is_service(const struct ctl *ctl)
{
    return ctl->command->run == ctl_external_dns ||
           (ctl->command->run == ctl_ui && !ctl->link && ctl->whose == NULL);
}

/* context: NULL with --server. */
static int allow_other_nodes(struct ctl *ctl, const struct gtm_context *context)
{
    struct ctl_reach *reach = ctl->reach = gtm_calloc(1, sizeof(*reach));

    if (reach == NULL)
        return ctl_out_of_memory();
    ctl_elsewhere_add(&reach->nodes, ctl->server, ctl->node);
    for (size_t i = 0; context != NULL && i < context->servers_count; i++)
        ctl_elsewhere_add(&reach->nodes, context->servers[i], ctl->node);
    reach->nodes.given = reach->nodes.count;
    reach->file = context != NULL ? config_path(context->name, ".nodes.json") : NULL;
    ctl_reach_start(ctl);
    return CTL_OK;
}

int ctl_use_servers(struct ctl *ctl, const struct gtm_json *servers)
{
    ctl->socket = ctl->node = NULL;
    ctl->server = gtm_json_as_str(gtm_json_first(servers));
    int rc = allow_other_nodes(ctl, NULL);
    for (const struct gtm_json *one = gtm_json_first(servers); rc == CTL_OK && one != NULL;
         one = gtm_json_next(one))
        ctl_elsewhere_add(&ctl->reach->nodes, gtm_json_as_str(one), NULL);
    return rc;
}

void ctl_reconnect(struct ctl *ctl, const char *cert, const char *key)
{
    ctl_client_free(ctl->client);
    ctl->client = NULL;
    if (ctl->reach != NULL && ctl->reach->multi != NULL) {
        curl_multi_cleanup(ctl->reach->multi);
        ctl->reach->multi = NULL;
    }
    ctl->cert = cert;
    ctl->key = key;
}

/* Options win over the context's files. Without a certificate, the context's login is used. */
static int take_credentials(struct ctl *ctl, const struct gtm_context *context)
{
    ctl->ca = ctl->ca != NULL ? ctl->ca : context->ca;
    ctl->cert = ctl->cert != NULL ? ctl->cert : context->cert;
    ctl->key = ctl->key != NULL ? ctl->key : context->key;
    if (has_files(ctl))
        return CTL_OK;
    if (ctl->cert != NULL || ctl->key != NULL)
        return ctl_fail(CTL_USAGE,
                        "the context '%s' has no certificate: give both --cert and --key",
                        context->name);
    ctl->login = ctl_login_new(context->name, config_path(context->name, ".login.json"));
    if (ctl->login == NULL)
        ctl_error("out of memory");
    return ctl->login != NULL ? CTL_OK : CTL_FAILED;
}

static int use_context(struct ctl *ctl, const char *path)
{
    const char *name = ctl->context != NULL ? ctl->context : ctl->contexts->current;
    const struct gtm_context *context = name ? gtm_contexts_find(ctl->contexts, name) : NULL;

    if (name == NULL)
        return CTL_OK;
    if (context == NULL)
        return ctl_fail(CTL_USAGE, "there is no context '%s' in %s", name, path);
    int rc = take_credentials(ctl, context);
    /* The context's `node` belongs to the address that --server has replaced. */
    if (rc != CTL_OK || ctl->server != NULL)
        return rc;
    ctl->server = context->server != NULL ? context->server : context->servers[0];
    if (ctl->node != NULL)
        return CTL_OK;
    ctl->node = context->node;
    if (ctl->node != NULL && (acts_on_one_node(ctl) || !is_service(ctl)))
        return CTL_OK;
    rc = allow_other_nodes(ctl, context);
    if (rc == CTL_OK && acts_on_one_node(ctl)) { /* the first that is still in the cluster */
        static struct ctl_node only;
        only = ctl->reach->at;
        ctl->server = only.server;
        ctl->node = only.name[0] != 0 ? only.name : NULL;
        ctl_reach_free(ctl->reach);
        ctl->reach = NULL;
    }
    return rc;
}

/* --context, or the file's current one; without either everything stays. */
static int find_context(struct ctl *ctl)
{
    struct gtm_diags diags = {0};
    char *path = ctl_contexts_path();
    int rc = CTL_OK;

    if (path == NULL || (ctl->context == NULL && access(path, F_OK) != 0)) {
        gtm_free(path);
        return CTL_OK;
    }
    ctl->contexts = gtm_contexts_load(path, &diags);
    gtm_diags_print(&diags, stderr);
    if (ctl->contexts != NULL)
        rc = use_context(ctl, path);
    else
        rc = CTL_USAGE;
    gtm_diags_fini(&diags);
    gtm_free(path);
    return rc;
}

static int use_server(struct ctl *ctl)
{
    int rc = has_files(ctl) && ctl->context == NULL ? CTL_OK : find_context(ctl);

    if (rc != CTL_OK)
        return rc;
    if (!has_files(ctl) && ctl->login == NULL)
        return ctl_fail(CTL_USAGE,
                        "--server uses mutual TLS: it needs --ca, --cert and --key, or --context");
    return ctl->node == NULL && is_service(ctl) ? allow_other_nodes(ctl, NULL) : CTL_OK;
}

int ctl_find_gtmd(struct ctl *ctl)
{
    const char *env = getenv("GTM_SOCKET");
    int rc = check_options(ctl);
    /* These ask no gtmd, and must work while the current context does not. */
    bool local = strcmp(ctl->command->noun, "context") == 0 ||
                 ctl->command->run == ctl_help_command || ctl->command->run == ctl_completion;

    if (rc != CTL_OK || local || ctl->socket != NULL)
        return rc;
    if (ctl->server != NULL)
        return use_server(ctl);
    if (ctl->config != NULL && ctl->command->run != ctl_config_check)
        return socket_of_node_file(ctl);
    if (ctl->context == NULL && env != NULL && env[0] != 0) {
        ctl->socket = env;
        return CTL_OK;
    }
    rc = find_context(ctl);
    if (rc == CTL_OK && ctl->server == NULL)
        ctl->socket = CTL_DEFAULT_SOCKET;
    return rc;
}

/* ---- the user's files ---- */

static bool is_readable(const struct ctl *ctl, const char *what, const char *path)
{
    if (access(path, R_OK) == 0)
        return true;
    int error = errno;
    char *dir = config_path("", "");
    ctl_error("cannot read %s %s: %s", what, path, strerror(error));
    if (error == EACCES)
        ctl_hint("Check the owner and mode of the file and of its folders.");
    else if (ctl->contexts != NULL && dir != NULL && strncmp(path, dir, strlen(dir)) == 0)
        ctl_hint("A relative path in a context starts at %s, and ~ is not expanded. Put the file "
                 "there, or write its absolute path into " CONTEXTS_FILE ".",
                 dir);
    gtm_free(dir);
    return false;
}

static void warn_of_expiry(const char *path)
{
    struct gtm_error err = {0};
    char when[GTM_TIME_TEXT_BYTES];
    X509 *cert = gtm_tls_cert_load(path, &err);
    int64_t ends_ms = cert != NULL ? gtm_tls_cert_expires_ms(cert) : 0;
    int64_t left_ms = ends_ms - gtm_wall_ms(gtm_clock_system());

    X509_free(cert);
    if (ends_ms == 0 || left_ms > EXPIRY_WARN_MS)
        return;
    ctl_error("warning: your certificate %s %s at %s", path, left_ms > 0 ? "expires" : "expired",
              gtm_time_format(ends_ms, when));
    ctl_hint("No node accepts it after that. Renew it in time with: gtmctl user renew. In a "
             "cluster that "
             "was set up by hand, see gtm-make-certs(8).");
}

int ctl_check_credentials(const struct ctl *ctl)
{
    if (!is_readable(ctl, "the CA certificate", ctl->ca))
        return CTL_USAGE;
    if (ctl->login != NULL)
        return CTL_OK;
    if (!is_readable(ctl, "your certificate", ctl->cert) || !is_readable(ctl, "your key", ctl->key))
        return CTL_USAGE;
    if (!ctl->renewing)
        warn_of_expiry(ctl->cert);
    return CTL_OK;
}
