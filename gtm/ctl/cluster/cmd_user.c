/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl user and context import. An access file holds a certificate that lasts a week, with its
 * key. Importing it exchanges that for a certificate whose key never leaves the person's machine,
 * and the first use of the new one ends the old one. A renewal is the same exchange. See
 * cmd_host.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/renewal.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host.h"
#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/apply.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/where.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/contexts.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/model/tables/identity.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#define INVITATION_MS    (7 * GTM_RENEWAL_DAY_MS)
#define RESET_PASSES_MAX 5
#define CERTIFICATE_MS   (365 * GTM_RENEWAL_DAY_MS)
#define ACCESS_KIND      "gtm-access"

/* Takes body. *ret_root is the caller's. */
static int post(struct ctl *ctl, const char *name, const char *verb, struct gtm_json *body,
                bool dry_run, struct gtm_json **ret_root)
{
    gtm_json_add_str(body, "reason", ctl->reason);
    return ctl_post_change(ctl, ctl_path("/api/v1/people/%s/%s", name, verb), body, dry_run,
                           ret_root);
}

/* --- an admin's commands --- */

/* A node is listed under its own name until its host has a record, which takes some seconds after
 * its first start. Its port is known only in a cluster whose hosts have joined. */
static struct gtm_json *list_servers(struct setup_plan *plan, const struct gtm_json *hosts)
{
    bool joins = gtm_json_type(gtm_json_get(hosts, "cluster")) == GTM_JSON_OBJECT;
    struct gtm_json *servers = gtm_json_array();

    for (int up = 1; up >= 0; up--)
        EACH_ITEM(row, gtm_json_get(hosts, "items")) {
            bool joined = gtm_json_bool(row, "joined", false) ||
                          (joins && gtm_json_str(row, "address", NULL) != NULL &&
                           strncmp(ctl_text(row, "name"), GTM_HOST_NODE_PREFIX,
                                   strlen(GTM_HOST_NODE_PREFIX)) == 0);
            if (joined && gtm_json_str(row, "node", NULL) != NULL &&
                !ctl_has(row, "state", "removed") && ctl_has(row, "state", "up") == up &&
                gtm_json_count(servers) < GTM_CONTEXT_SERVERS_MAX)
                gtm_json_append_str(
                    servers, setup_host_port(plan, ctl_text(row, "address"), SETUP_API_PORT));
        }
    return servers;
}

static struct gtm_json *new_access(const struct gtm_json *hosts, const struct gtm_json *servers,
                                   const struct setup_tls *texts)
{
    struct gtm_json *file = gtm_json_object();

    gtm_json_add_str(file, "kind", ACCESS_KIND);
    gtm_json_add_i64(file, "version", SETUP_VERSION);
    gtm_json_add_str(file, "cluster",
                     gtm_json_str(gtm_json_get(hosts, "cluster"), "cluster", "gtm"));
    gtm_json_add(file, "servers", gtm_json_copy(servers));
    gtm_json_add_str(file, "ca", texts->ca);
    gtm_json_add_str(file, "certificate", texts->cert);
    gtm_json_add_str(file, "key", texts->key);
    return file;
}

/* Into a pipe goes only the file. A terminal would keep the key in its history. */
static int hand_out(struct setup_plan *plan, const char *name, const char *role,
                    struct gtm_json *file)
{
    const char *path = setup_text(plan, "%s.access", name);
    const char *text = setup_json_text(plan, file);
    struct gtm_error err = {.text = "out of memory"};
    bool terminal = isatty(STDOUT_FILENO);
    bool written = !plan->failed &&
                   (terminal ? gtm_fs_write_atomic(path, text, strlen(text), 0600, &err) == GTM_OK
                             : fputs(text, stdout) >= 0 && fflush(stdout) == 0);

    if (written)
        fprintf(stderr,
                "The access file gives %s the role %s. It works once, within a week. It is a "
                "password, so pass it on safely. The next step is:\n"
                "  gtmctl context import %s\n",
                name, role, terminal ? path : "FILE");
    else
        ctl_error("the access file could not be written, so repeat the command: %s",
                  terminal ? err.text : strerror(errno));
    gtm_json_free(file);
    return written ? CTL_OK : CTL_FAILED;
}

int ctl_user_add(struct ctl *ctl)
{
    const char *name = ctl->argv[0], *role = ctl->setup.role != NULL ? ctl->setup.role : "viewer";
    struct gtm_json *hosts = NULL, *root = NULL;
    struct setup_plan plan = {0};
    struct setup_tls texts = {0};
    int rc = CTL_OK;

    if (!setup_new_person(&plan, "gtm", role, name, INVITATION_MS, &texts))
        rc = ctl_setup_refusals(&plan, CTL_USAGE);
    rc = rc == CTL_OK ? ctl_get(ctl, ctl_path("/api/v1/hosts"), &hosts) : rc;
    struct gtm_json *servers = list_servers(&plan, hosts);
    if (rc == CTL_OK && gtm_json_count(servers) == 0) {
        ctl_error("the cluster lists no joined node, so the access file would name no server");
        ctl_hint("Repeat the command when gtmctl host list shows a host that is up. If the nodes "
                 "were set up by hand, see gtm-make-certs(8).");
        rc = CTL_BLOCKED;
    }
    if (rc == CTL_OK) {
        struct gtm_json *body = gtm_json_object();
        gtm_json_add_str(body, "certificate", texts.cert);
        gtm_json_add_bool(body, "invitation", true);
        gtm_json_add_bool(body, "replace", ctl->force);
        rc = post(ctl, name, "certificates", body, ctl->dry_run, &root);
    }
    texts.ca = ctl_text(gtm_json_get(root, "item"), "ca");
    if (rc == CTL_OK && ctl->dry_run)
        fprintf(stderr, "%s would get an access file (dry run: nothing was changed).\n", name);
    else if (rc == CTL_OK)
        rc = hand_out(&plan, name, role, new_access(hosts, servers, &texts));
    gtm_json_free(servers);
    gtm_json_free(root);
    gtm_json_free(hosts);
    setup_plan_fini(&plan);
    return rc;
}

/* What a revocation does not reach. */
static int tell_rest(struct ctl *ctl, const char *name)
{
    struct gtm_json *hosts = NULL, *people = NULL, *problems = NULL;
    struct gtm_buf out = {0};

    /* People who have revoked themselves get no answers any more. */
    if (ctl_request_quietly(ctl, "GET", ctl_path("/api/v1/hosts"), NULL, &hosts) == 200) {
        (void)ctl_request_quietly(ctl, "GET", ctl_path("/api/v1/people"), NULL, &people);
        (void)ctl_request_quietly(ctl, "GET", ctl_path("/api/v1/problems"), NULL, &problems);
    }
    const struct gtm_json *problem = gtm_json_first(gtm_json_get(problems, "items"));
    while (problem != NULL && !ctl_has(problem, "name", "StoreAcceptsUsers"))
        problem = gtm_json_next(problem);
    if (problem != NULL)
        ctl_line(&out, 2,
                 "But a certificate from the CA still opens etcd, and so controls the cluster. To "
                 "end that, %s",
                 ctl_text(problem, "hint"));
    EACH_ITEM(row, gtm_json_get(hosts, "items"))
        if (gtm_json_str(row, "node", NULL) != NULL && ctl_has(row, "state", "down"))
            ctl_line(&out, 2, "The node %s is away. It will obey this once it reaches etcd.",
                     ctl_text(row, "node"));
    EACH_ITEM(row, gtm_json_get(people, "items"))
        if (strcasecmp(ctl_text(row, "added_by"), name) == 0 &&
            gtm_json_str(row, "revoked", NULL) == NULL)
            ctl_line(&out, 2, "%s has added %s, who keeps access.", name, ctl_text(row, "name"));
    gtm_json_free(problems);
    gtm_json_free(people);
    gtm_json_free(hosts);
    return ctl_put(&out);
}

int ctl_user_revoke(struct ctl *ctl)
{
    const char *name = ctl->argv[0];
    struct gtm_json *root = NULL;
    int rc = post(ctl, name, "revoke", gtm_json_object(), true, &root);
    bool known = gtm_json_bool(gtm_json_get(root, "item"), "known", true);

    gtm_json_free(root);
    if (rc == CTL_OK && !known)
        ctl_error("warning: gtmctl user list does not show %s, so check the spelling. It shows no "
                  "logins, and no "
                  "certificates from the CA that a joined node has not seen",
                  name);
    if (rc == CTL_OK && !ctl->dry_run && (rc = ctl_confirm(ctl)) == CTL_OK)
        rc = post(ctl, name, "revoke", gtm_json_object(), false, NULL);
    if (rc != CTL_OK)
        return rc;
    printf(ctl->dry_run ? "All certificates, logins and sessions of %s would end (dry run: nothing "
                          "was changed).\n"
                        : "All certificates, logins and sessions of %s have ended.\n",
           name);
    return tell_rest(ctl, name);
}

void ctl_print_reinstated(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    (void)item;
    gtm_buf_addf(out,
                 "%s %s log in and use new certificates again. The earlier certificates stay "
                 "withdrawn.\n",
                 ctl->argv[0], ctl->dry_run ? "could (dry run)" : "can");
}

static bool has_listed_certificate(const struct gtm_json *row)
{
    EACH_ITEM(one, gtm_json_get(row, "certificates"))
        if (!ctl_has(one, "source", "ca"))
            return true;
    return false;
}

/* *ret_found: somebody had a certificate that works without the CA. */
static int reset_once(struct ctl *ctl, bool *ret_found)
{
    struct gtm_json *people = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/people"), &people);

    *ret_found = false;
    for (const struct gtm_json *row = gtm_json_first(gtm_json_get(people, "items"));
         row != NULL && rc == CTL_OK; row = gtm_json_next(row)) {
        const char *name = ctl_text(row, "name");
        bool is_admin = strcasecmp(name, "admin") == 0;
        *ret_found |= has_listed_certificate(row);
        if (is_admin && gtm_json_str(row, "revoked", NULL) != NULL)
            rc = post(ctl, name, "reinstate", gtm_json_object(), false, NULL);
        if (rc == CTL_OK && (is_admin || gtm_json_count(gtm_json_get(row, "certificates")) > 0))
            rc = post(ctl, name, "reset", gtm_json_object(), false, NULL);
    }
    gtm_json_free(people);
    return rc;
}

/* A stolen certificate can add people until its own turn comes, so one pass is not enough. */
int ctl_reset_people(struct ctl *ctl)
{
    bool found = true;
    int rc = CTL_OK;

    ctl->repeatable = true;
    for (unsigned pass = 0; rc == CTL_OK && found && pass < RESET_PASSES_MAX; pass++)
        rc = reset_once(ctl, &found);
    if (rc != CTL_OK || !found)
        return rc;
    ctl_error("somebody keeps adding people, whose certificates would outlast the old CA");
    ctl_hint("See who that is with gtmctl audit list. Close port 8443 to all but the hosts, and "
             "repeat the command.");
    return CTL_FAILED;
}

/* --- one's own certificate --- */

/* Makes a new pair for whoever ctl->cert is for. */
static int new_pair(struct ctl *ctl, struct setup_plan *plan, const char *cluster,
                    struct gtm_identity *ret_id, struct setup_tls *ret)
{
    struct gtm_error err = {0};
    char uri[GTM_TLS_URI_MAX];
    X509 *cert = gtm_tls_cert_load(ctl->cert, &err);
    bool good = cert != NULL && gtm_tls_cert_uri(cert, uri, &err) == GTM_OK &&
                gtm_identity_parse(uri, ret_id, &err) == GTM_OK;

    X509_free(cert);
    if (good && ret_id->kind == GTM_IDENTITY_USER)
        return setup_new_person(plan, cluster, gtm_user_role_word(ret_id->role), ret_id->name,
                                CERTIFICATE_MS, ret)
                   ? CTL_OK
                   : ctl_setup_refusals(plan, CTL_FAILED);
    return ctl_fail(CTL_FAILED, "that is not a person's certificate%s%s", good ? "" : ": ",
                    good ? "" : err.text);
}

/* The old certificate works until the new one is on the disk and has been used. */
static int exchange(struct ctl *ctl, struct setup_plan *plan, const struct gtm_identity *id,
                    const char *cert, const struct setup_tls *paths)
{
    if (!setup_refused(plan))
        setup_review(plan);
    if (setup_refused(plan))
        return ctl_setup_refusals(plan, CTL_BLOCKED);
    struct gtm_json *body = gtm_json_object();
    gtm_json_add_str(body, "certificate", cert);
    ctl->renewing = true;
    int rc = post(ctl, id->name, "certificates", body, ctl->dry_run, NULL);
    rc = rc == CTL_OK ? ctl_setup_carry_out(ctl, plan, true) : rc;
    if (rc != CTL_OK || ctl->dry_run)
        return rc;
    ctl_reconnect(ctl, paths->cert, paths->key);
    rc = ctl_get(ctl, ctl_path("/api/v1/session"), NULL);
    if (rc == CTL_OK)
        printf("You are %s, with the role %s, for a year. Renew that with: gtmctl user renew\n",
               id->name, gtm_user_role_word(id->role));
    return rc;
}

int ctl_user_renew(struct ctl *ctl)
{
    const struct setup_tls paths = {ctl->ca, ctl->cert, ctl->key};
    struct gtm_json *hosts = NULL;
    struct setup_plan plan = {0};
    struct gtm_identity id;
    struct setup_tls pair;

    if (ctl->server == NULL || ctl->cert == NULL)
        return ctl_fail(
            CTL_USAGE,
            "there is no certificate to renew: choose a context that has one with --context");
    ctl->renewing = true;
    int rc = ctl_get(ctl, ctl_path("/api/v1/hosts"), &hosts);
    rc = rc == CTL_OK
             ? new_pair(ctl, &plan, gtm_json_str(gtm_json_get(hosts, "cluster"), "cluster", "gtm"),
                        &id, &pair)
             : rc;
    if (rc == CTL_OK && strcmp(paths.cert, paths.key) == 0)
        setup_add_file(&plan, SETUP_REPLACE, paths.cert, NULL, 0600,
                       setup_text(&plan, "%s%s", pair.cert, pair.key));
    else if (rc == CTL_OK)
        setup_add(&plan, (struct setup_step){.action = SETUP_PAIR,
                                             .path = paths.cert,
                                             .text = pair.cert,
                                             .key_path = paths.key,
                                             .key = pair.key,
                                             .mode = 0600});
    rc = rc == CTL_OK ? exchange(ctl, &plan, &id, pair.cert, &paths) : rc;
    gtm_json_free(hosts);
    setup_plan_fini(&plan);
    return rc;
}

/* The path of a file in memory that lasts until the process ends. */
static const char *memory_file(struct setup_plan *plan, const char *text)
{
    int fd = memfd_create("access", MFD_CLOEXEC);

    plan->failed |= fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text);
    return setup_text(plan, "/proc/self/fd/%d", fd);
}

static bool is_access_file(const struct gtm_json *file)
{
    const struct gtm_json *servers = gtm_json_get(file, "servers");
    bool good = ctl_has(file, "kind", ACCESS_KIND) &&
                gtm_json_i64(file, "version", 0) == SETUP_VERSION && gtm_json_count(servers) > 0 &&
                gtm_json_count(servers) <= GTM_CONTEXT_SERVERS_MAX;

    for (const struct gtm_json *one = gtm_json_first(servers); good && one != NULL;
         one = gtm_json_next(one))
        good = gtm_json_as_str(one) != NULL && gtm_host_port_ok(gtm_json_as_str(one));
    return good;
}

static int import(struct ctl *ctl, struct setup_plan *plan, const struct gtm_json *file,
                  const char *contexts)
{
    const char *cluster = ctl_text(file, "cluster");
    struct setup_tls texts = {.ca = ctl_text(file, "ca")}, paths = {0};
    struct gtm_identity id;

    ctl->ca = memory_file(plan, texts.ca);
    ctl->cert = memory_file(plan, ctl_text(file, "certificate"));
    ctl->key = memory_file(plan, ctl_text(file, "key"));
    if (!setup_name_ok(plan, "a cluster", cluster) || plan->failed)
        return ctl_setup_refusals(plan, CTL_FAILED);
    int rc = new_pair(ctl, plan, cluster, &id, &texts);
    rc = rc == CTL_OK ? ctl_use_servers(ctl, gtm_json_get(file, "servers")) : rc;
    if (rc != CTL_OK)
        return rc;
    setup_import_access(plan, contexts, ctl->name != NULL ? ctl->name : cluster,
                        gtm_json_get(file, "servers"), &texts, &paths);
    rc = exchange(ctl, plan, &id, texts.cert, &paths);
    if (rc != CTL_OK && rc != CTL_BLOCKED)
        ctl_hint("An access file works once, and for a week. An admin makes a new one with: gtmctl "
                 "user add %s --role %s --force",
                 id.name, gtm_user_role_word(id.role));
    return rc;
}

int ctl_context_import(struct ctl *ctl)
{
    const char *source = strcmp(ctl->argv[0], "-") == 0 ? "standard input" : ctl->argv[0];
    char *text = ctl_read_handed_file(ctl->argv[0], source), *contexts = ctl_contexts_path();
    struct gtm_json *file = text != NULL ? gtm_json_parse(text, strlen(text), NULL) : NULL;
    struct setup_plan plan = {0};
    int rc =
        contexts != NULL && is_access_file(file) ? import(ctl, &plan, file, contexts) : CTL_FAILED;

    if (text != NULL && !is_access_file(file))
        ctl_error("%s is cut off, damaged, or not an access file of this version from: gtmctl user "
                  "add NAME",
                  source);
    setup_plan_fini(&plan);
    gtm_json_free(file);
    gtm_free(contexts);
    gtm_free(text);
    return rc;
}
