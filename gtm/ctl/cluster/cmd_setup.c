/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl init, join, node invite, db enroll, cert renew and store secure: each gets a plan from
 * gtm/ctl/setup, and all of them show it or carry it out in the same way.
 */
#include "gtm/ctl/cluster/cmd_setup.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/base/text.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/apply.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/where.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OFFLINE_HINT                                                                            \
    "The folder was not changed. Without a running cluster, gtmctl node invite REGION=ADDRESS " \
    "--offline writes a join file."
#define TOKEN_MS            3600000u
#define STEP_MS             120000u
#define JOIN_FILE_MAX_BYTES (1u << 20)

void ctl_setup_show(const char *lines)
{
    struct gtm_buf out = {0};

    while (lines != NULL && *lines != 0) {
        int len = (int)strcspn(lines, "\n");
        if (lines[0] == ' ')
            ctl_addf(&out, "%.*s\n", len, lines);
        else
            ctl_line(&out, 2, "%.*s", len, lines);
        lines += len + (lines[len] != 0);
    }
    (void)ctl_put(&out);
    fflush(stdout);
}

static void show_step(struct setup_plan *plan, const struct setup_step *step)
{
    ctl_setup_show(setup_text(plan, "  %s", setup_describe(plan, step)));
}

int ctl_setup_refusals(const struct setup_plan *plan, int code)
{
    for (size_t i = 0; i < plan->refusals_count; i++) {
        ctl_error("%s", plan->refusals[i].text);
        ctl_hint("%s", plan->refusals[i].hint);
    }
    if (plan->refusals_count == 0)
        ctl_error("out of memory");
    ctl_error("nothing was changed");
    return plan->refusals_count > 0 ? code : CTL_FAILED;
}

static size_t count_changes(const struct setup_plan *plan)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->count; i++)
        count += plan->steps[i].state == SETUP_DUE && plan->steps[i].action < SETUP_AWAIT_PORT;
    return count;
}

static void show_plan(struct setup_plan *plan)
{
    ctl_setup_show("These steps would be taken:");
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].state == SETUP_DUE)
            show_step(plan, &plan->steps[i]);
    ctl_setup_show(plan->risk);
}

static int take_steps(const struct ctl *ctl, struct setup_plan *plan, bool quietly)
{
    /* A closed pipe must not end the run between two steps, and folders get the mode that the
     * plan names. */
    signal(SIGPIPE, SIG_IGN);
    umask(022);
    for (size_t i = 0; i < plan->count; i++) {
        const struct setup_step *step = &plan->steps[i];
        if (step->state != SETUP_DUE)
            continue;
        if (!quietly)
            show_step(plan, step);
        const char *why = setup_apply(plan, step, ctl->timeout_given ? ctl->timeout_ms : STEP_MS);
        if (why == NULL)
            continue;
        ctl_error("this step has failed: %s: %s", setup_describe(plan, step), why);
        if (step->hint != NULL)
            ctl_hint("%s", step->hint);
        ctl_hint("Fix the cause, and repeat the command. It goes on where it has stopped.");
        return CTL_FAILED;
    }
    return CTL_OK;
}

int ctl_setup_carry_out(const struct ctl *ctl, struct setup_plan *plan, bool changed)
{
    if (!setup_refused(plan))
        setup_review(plan);
    if (setup_refused(plan))
        return ctl_setup_refusals(plan, CTL_BLOCKED);
    bool idle = count_changes(plan) == 0, asks = plan->risk != NULL && !ctl->yes;
    int rc = CTL_OK;

    if (idle && !changed)
        ctl_setup_show("Nothing needs to be changed.");
    else if (!idle && (ctl->dry_run || asks))
        show_plan(plan);
    if (!ctl->dry_run && asks)
        rc = ctl_confirm(ctl);
    if (!ctl->dry_run && rc == CTL_OK)
        rc = take_steps(ctl, plan, idle);
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].state == SETUP_KEPT)
            ctl_setup_show(setup_text(plan,
                                      "%s differs from what would be written now, and is kept.",
                                      plan->steps[i].path));
    ctl_setup_show(plan->notes.data);
    if (!ctl->dry_run && rc == CTL_OK)
        ctl_setup_show(plan->closing.data);
    return rc;
}

/* Frees the plan. */
static int conclude(const struct ctl *ctl, struct setup_plan *plan)
{
    int rc = ctl_setup_carry_out(ctl, plan, false);

    setup_plan_fini(plan);
    return rc;
}

int ctl_init(struct ctl *ctl)
{
    char *contexts = ctl_contexts_path();
    const struct setup_init_args args = {
        .name = ctl->argv[0],
        .zone = ctl->setup.zone,
        .hosts = ctl->setup.hosts.items,
        .hosts_count = ctl->setup.hosts.count,
        .witness = ctl->setup.witnesses.items[0],
        .etcd = ctl->setup.etcd,
        .etcd_tls = {ctl->setup.etcd_ca, ctl->setup.etcd_cert, ctl->setup.etcd_key},
        .folder = ctl->dir != NULL ? ctl->dir : ctl->argv[0],
        .contexts = contexts};
    struct setup_plan plan = {.failed = contexts == NULL};
    struct setup_cluster wanted;
    int rc;

    if (contexts != NULL && setup_lay_out(&plan, &args, &wanted)) {
        setup_init(&plan, &args, &wanted);
        rc = ctl_setup_carry_out(ctl, &plan, false);
    } else {
        rc = ctl_setup_refusals(&plan, CTL_USAGE);
    }
    setup_plan_fini(&plan);
    gtm_free(contexts);
    return rc;
}

int ctl_deposit_token(struct ctl *ctl, struct setup_plan *plan,
                      const struct setup_invitation *invitation, const char **ret_until)
{
    struct gtm_json *body = gtm_json_object(), *root = NULL;

    gtm_json_add_str(body, "id", invitation->id);
    gtm_json_add_str(body, "host", invitation->host);
    gtm_json_add_str(body, "preview", invitation->preview);
    gtm_json_add_str(body, "content", invitation->content);
    gtm_json_add_i64(body, "for_s", (int64_t)((ctl->for_ms != 0 ? ctl->for_ms : TOKEN_MS) / 1000));
    gtm_json_add_str(body, "reason", ctl->reason);
    int rc = ctl_post_change(ctl, ctl_path("/api/v1/invitations"), body, ctl->dry_run, &root);
    if (rc != CTL_OK)
        ctl_hint(OFFLINE_HINT);
    *ret_until = setup_text(plan, "%s", gtm_json_str(gtm_json_get(root, "item"), "expires", "?"));
    gtm_json_free(root);
    if (rc != CTL_OK)
        return rc;
    /* So that the host can be revoked without the folder, even if it runs no node. */
    struct gtm_json *serials = gtm_json_array();
    gtm_json_append_str(serials, invitation->issuer);
    return ctl_name_issuers(ctl, invitation->host, serials, NULL, false);
}

/* The cluster comes first: an invitation is of no use while nobody has seen its token. Into a pipe
 * goes only the token, and all else to standard error. */
static int give_token(struct ctl *ctl, struct setup_plan *plan,
                      const struct setup_invitation *invitation, const struct gtm_json *listed)
{
    const char *until = "";

    if (!setup_refused(plan))
        setup_review(plan);
    int rc = setup_refused(plan) ? ctl_setup_refusals(plan, CTL_BLOCKED)
                                 : ctl_deposit_token(ctl, plan, invitation, &until);
    if (rc == CTL_OK && !ctl->dry_run && setup_listed_host(listed, invitation->host) == NULL)
        rc = ctl_list_new_host(ctl, &invitation->entry, NULL);
    if (rc != CTL_OK || setup_refused(plan))
        return rc;
    int piped = isatty(STDOUT_FILENO) ? -1 : dup(STDOUT_FILENO);
    if (piped >= 0)
        dup2(STDERR_FILENO, STDOUT_FILENO);
    gtm_buf_addf(&plan->notes, "The join token for %s %s once, until %s.\n", invitation->host,
                 ctl->dry_run ? "would work" : "works", until);
    /* As an argument, the token would show in sudo's log and in the list of processes. */
    if (piped < 0)
        gtm_buf_addf(&plan->closing, "Join the host with:\n  echo %s | ssh %s sudo gtmctl join -\n",
                     invitation->token, invitation->address);
    rc = ctl_setup_carry_out(ctl, plan, true);
    if (piped >= 0 && rc == CTL_OK && !ctl->dry_run &&
        dprintf(piped, "%s\n", invitation->token) < 0)
        rc = ctl_fail(CTL_FAILED, "the token could not be written: %s", strerror(errno));
    gtm_fs_close(piped);
    return rc;
}

int ctl_node_invite(struct ctl *ctl)
{
    struct setup_invite_args args = {.host = ctl->argv[0],
                                     .folder = ctl->dir != NULL ? ctl->dir : ".",
                                     .etcd_member = ctl->setup.etcd_member,
                                     .trusted = ctl->server != NULL ? ctl->ca : NULL,
                                     .agent_only = ctl->setup.agent_only,
                                     .with_database = ctl->setup.standby,
                                     .offline = ctl->setup.offline,
                                     .new_issuer = ctl->setup.new_issuer};
    struct setup_invitation invitation = {0};
    struct setup_plan plan = {0};

    if (args.etcd_member && args.agent_only)
        return ctl_fail(CTL_USAGE, "--etcd-member and --agent-only exclude each other");
    if (args.offline && (ctl->for_ms != 0 || ctl->reason != NULL))
        return ctl_fail(
            CTL_USAGE,
            "--ttl and --reason are for tokens: a join file does not expire, and is not audited");
    struct gtm_json *listed = NULL;
    int rc = args.offline ? CTL_OK : ctl_list_hosts(ctl, &listed);
    args.listed = listed;
    setup_invite(&plan, &args, &invitation);
    if (args.offline)
        return conclude(ctl, &plan);
    if (rc == CTL_OK || setup_refused(&plan)) /* a wrong context explains why nobody answers */
        rc = give_token(ctl, &plan, &invitation, listed);
    else
        ctl_hint(OFFLINE_HINT);
    setup_plan_fini(&plan);
    gtm_json_free(listed);
    return rc;
}

char *ctl_read_handed_file(const char *path, const char *source)
{
    bool input = strcmp(path, "-") == 0;
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;

    if (input && isatty(STDIN_FILENO)) {
        ctl_error("standard input is a terminal: redirect a token or a file into it");
        return NULL;
    }
    if (input && (text = ctl_read_stdin(&len)) == NULL)
        return NULL;
    int rc = input ? GTM_OK : gtm_fs_read(path, JOIN_FILE_MAX_BYTES, &text, &len, &err);
    if (rc == GTM_OK)
        rc = gtm_text_clean(&text, &len, &err);
    if (rc == GTM_OK && (len > JOIN_FILE_MAX_BYTES || strlen(text) != len))
        rc = gtm_error_set(&err, GTM_EPARSE, "the file must be a text of 1 MiB at most");
    if (rc == GTM_OK)
        return text;
    ctl_error("%s: %s", source, err.text);
    gtm_free(text);
    return NULL;
}

static int join_by_token(const struct ctl *ctl, struct setup_plan *plan,
                         struct setup_join_args *args)
{
    const char *token = args->text;

    args->text = setup_use_token(plan, args, ctl->dry_run);
    args->source = "the token's join file";
    if (args->text != NULL)
        setup_join(plan, args);
    int rc = ctl_setup_carry_out(ctl, plan, args->text == NULL);
    if (rc == CTL_OK || args->text == NULL)
        return rc;
    if (setup_token_is_saved(token))
        ctl_hint("The token is used up, but this host has saved its join file. The same command "
                 "works again here.");
    else
        ctl_hint("The token is used up, and this host could not save its join file. Fix the cause, "
                 "and make a new token with: gtmctl node invite REGION=ADDRESS");
    return rc;
}

int ctl_join_cluster(struct ctl *ctl)
{
    const char *given = ctl->argv[0];
    struct setup_join_args args = {.text = given,
                                   .source = strcmp(given, "-") == 0 ? "standard input" : given,
                                   .new_etcd = ctl->setup.new_etcd,
                                   .etcd = ctl->setup.etcd};
    struct setup_plan plan = {0};
    char *text = NULL;
    int rc;

    if ((args.new_etcd != 0) != (args.etcd != NULL))
        return ctl_fail(CTL_USAGE, "--new-etcd and --etcd go together");
    if (!setup_is_token(given) || access(given, F_OK) == 0)
        args.text = text = ctl_read_handed_file(given, args.source);
    if (args.text == NULL)
        return CTL_FAILED;
    if (setup_is_token(args.text)) {
        rc = join_by_token(ctl, &plan, &args);
    } else {
        setup_join(&plan, &args);
        rc = ctl_setup_carry_out(ctl, &plan, false);
    }
    setup_plan_fini(&plan);
    gtm_free(text);
    return rc;
}

int ctl_cert_renew(struct ctl *ctl)
{
    struct setup_plan plan = {0};

    setup_renew(&plan, ctl->force);
    return conclude(ctl, &plan);
}

/* The first fingerprint is that of the host CA, and the others those of older hosts. */
static int audit_secure(struct ctl *ctl, struct setup_plan *plan, const char *trust)
{
    const char *all = setup_fingerprints(plan, trust, "");
    char digest[GTM_SHA256_HEX_BYTES] = "";

    plan->failed |= !gtm_sha256_hex(all, strlen(all), digest);
    return ctl_audit_trust(ctl, "store secure", NULL,
                           setup_text(plan, "host CA %.64s, trust list %s", all, digest));
}

static int secure_this_host(struct ctl *ctl)
{
    struct setup_plan plan = {0};
    size_t len = 0;

    if (isatty(STDIN_FILENO) || ctl->dir != NULL || ctl->setup.ssh != NULL)
        return ctl_fail(CTL_USAGE, "--local reads " SETUP_TRUST
                                   " from standard input, and takes no --dir or --ssh");
    char *input = ctl_read_stdin(&len);
    if (input == NULL)
        return CTL_FAILED;
    signal(SIGPIPE, SIG_IGN); /* etcd hangs up on the handshakes that ask what it trusts */
    bool complete = setup_secure_host(&plan, input);
    int rc = ctl_setup_carry_out(ctl, &plan, !complete);
    /* A list with other lines before it comes from store secure itself, which records the change.
     */
    if (rc == CTL_OK && !ctl->dry_run && input[0] == '-' && ctl->server == NULL &&
        access(SETUP_ETC "/node.yaml", F_OK) == 0 && audit_secure(ctl, &plan, input) != CTL_OK)
        ctl_error("warning: the audit chain lacks this change, so repeat the command later");
    setup_plan_fini(&plan);
    gtm_free(input);
    return rc == CTL_OK && !complete && !ctl->dry_run ? CTL_FAILED : rc;
}

/* Stops at the first host that fails. All hosts are checked, but only members of etcd change. */
static bool visit_hosts(const struct ctl *ctl, struct setup_plan *plan,
                        struct setup_secure_hosts *all, bool only_check)
{
    const char *ssh = ctl->setup.ssh != NULL ? ctl->setup.ssh : "ssh";
    const char *options =
        setup_text(plan, "--yes --timeout %llums",
                   (unsigned long long)(ctl->timeout_given ? ctl->timeout_ms : STEP_MS));

    for (const struct setup_host *host = all->hosts; host < all->hosts + all->count; host++) {
        if (!only_check && host->etcd == SETUP_NO_MEMBER)
            continue;
        ctl_setup_show(setup_text(plan, "%s the host %s (%s):",
                                  only_check ? "Checking" : "Changing", host->name, host->address));
        int status = only_check ? setup_secure_check_host(plan, all, host, ssh)
                                : setup_secure_visit(plan, all, host, ssh, options);
        if (status != CTL_OK)
            return setup_refuse(plan,
                                status == CTL_BLOCKED || status == CTL_FAILED
                                    ? "Follow the message above, and repeat the command."
                                    : "Check that the host runs, and that you can use ssh and sudo "
                                      "there. Then repeat the command.",
                                "the host %s (%s) has not %s", host->name, host->address,
                                only_check ? "passed its checks" : "finished its steps");
    }
    return true;
}

int ctl_store_secure(struct ctl *ctl)
{
    struct setup_secure_hosts all = {0};
    struct setup_plan plan = {0};
    struct gtm_json *nodes = NULL, *certificates = NULL;

    if (ctl->setup.local)
        return secure_this_host(ctl);
    int rc = ctl_get(ctl, ctl_path("/api/v1/nodes"), &nodes);
    if (rc != CTL_OK)
        return rc;
    setup_secure(&plan, ctl->dir != NULL ? ctl->dir : ".", nodes, &all);
    if (!setup_refused(&plan) && visit_hosts(ctl, &plan, &all, true)) {
        ctl_setup_show("In the cluster's folder:");
        rc = ctl_get(ctl, ctl_path("/api/v1/certificates"), &certificates);
        ctl_setup_show(setup_secure_check_clients(&plan, &all, certificates, ctl->force));
    }
    if (rc == CTL_OK)
        rc = ctl_setup_carry_out(ctl, &plan, false);
    if (rc == CTL_OK && !ctl->dry_run) {
        if (visit_hosts(ctl, &plan, &all, false)) {
            ctl_setup_show(
                "All members of etcd now refuse the certificates of people, and of removed hosts.");
            rc = audit_secure(ctl, &plan, all.input);
        } else {
            ctl_error("%s", plan.refusals[0].text);
            ctl_hint("%s", plan.refusals[0].hint);
            rc = CTL_FAILED;
        }
    }
    setup_plan_fini(&plan);
    gtm_json_free(certificates);
    gtm_json_free(nodes);
    return rc;
}

static int print_settings(const struct ctl *ctl)
{
    struct setup_plan plan = {0};
    const char *rules = setup_member_settings(&plan, ctl->argv[0]);
    int rc = rules != NULL ? CTL_OK : ctl_setup_refusals(&plan, CTL_BLOCKED);

    if (rules != NULL)
        puts(rules);
    setup_plan_fini(&plan);
    return rc;
}

int ctl_replication_enroll(struct ctl *ctl)
{
    char *settings = NULL;

    if (ctl->setup.print_settings)
        return print_settings(ctl);
    if (ctl->setup.settings != NULL &&
        (settings = ctl_read_handed_file(ctl->setup.settings, "--settings")) == NULL)
        return CTL_FAILED;
    const struct setup_enroll_args args = {.group = ctl->argv[0],
                                           .settings = settings,
                                           .member = ctl->setup.member,
                                           .cluster = ctl->setup.cluster,
                                           .holds = ctl->setup.holds,
                                           .standby = ctl->setup.standby,
                                           .driver = ctl->setup.driver,
                                           .configure = ctl->setup.configure,
                                           .listen = ctl->setup.listen};
    struct setup_plan plan = {0};

    setup_enroll(&plan, &args);
    int rc = conclude(ctl, &plan);
    gtm_free(settings);
    return rc;
}

int ctl_replication_proxy(struct ctl *ctl)
{
    const struct setup_proxy_args args = {
        .group = ctl->argv[0],
        .pooling = ctl->proxy.pooling,
        .listen = ctl->proxy.listen,
        .allow = ctl->proxy.allow.items,
        .allow_count = ctl->proxy.allow.count,
        .roles = ctl->proxy.roles.items,
        .roles_count = ctl->proxy.roles.count,
        .files = {ctl->proxy.cert, ctl->proxy.key, ctl->proxy.server_ca, ctl->proxy.server_cert,
                  ctl->proxy.server_key},
        .port = (unsigned)ctl->port,
        .reader_port = (unsigned)ctl->proxy.reader_port,
        .pool_size = (unsigned)ctl->proxy.pool_size,
        .warm = ctl->proxy.warm == UINT64_MAX ? -1 : (int)ctl->proxy.warm,
        .remove = ctl->proxy.remove};
    struct setup_plan plan = {0};

    setup_proxy(&plan, &args);
    return conclude(ctl, &plan);
}
