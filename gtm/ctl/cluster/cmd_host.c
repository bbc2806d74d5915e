/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that add, replace, readdress and remove hosts. Each checks what it can, asks once,
 * and then takes its steps in an order of which every prefix leads to the rest, so that it can be
 * repeated after an interruption. See cmd_host.h.
 */
#include "gtm/ctl/cluster/cmd_host.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host_int.h"
#include "gtm/ctl/failover/switchover.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/apply.h"
#include "gtm/ctl/setup/remote.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/model/tables/host_file.h"

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define WAIT_MS       120000u
#define PAUSE_MS      500
#define ADDRESSES_MAX (3 * (size_t)SETUP_HOSTS_MAX)
#define REPEAT        "Fix the cause, and repeat the command. It goes on where it has stopped."

static const char *folder_of(const struct ctl *ctl)
{
    return ctl->dir != NULL ? ctl->dir : ".";
}

static uint64_t deadline_of(const struct ctl *ctl)
{
    return ctl_now_ms() + (ctl->timeout_given ? ctl->timeout_ms : WAIT_MS);
}

/* --- hosts that leave --- */

/* A step can be taken twice. The next node may not have heard of the last step yet, and one that
 * gtmctl knows by a name of the user's is left only when it has ended. */
static bool is_worth_repeating(const struct ctl *ctl, long status, long before,
                               const struct gtm_json *root)
{
    return (status == 409 && gtm_json_is(root, "code", "conflict")) ||
           (status == 0 && before != 0 && ctl->reach != NULL && ctl->reach->nodes.count > 1);
}

/* Repeats the request until the removal has finished, or for a check until it has an answer. With
 * ret_root, it also waits for the new passwords, and hands over the last answer. */
static int ask_removal(struct job *job, const char *name, bool check, struct gtm_json **ret_root)
{
    struct ctl *ctl = job->ctl;
    struct gtm_json *body = gtm_json_object(), *root = NULL;
    gtm_json_add_str(body, "reason", ctl->reason);
    char *text = gtm_json_take(body);
    uint64_t end_ms = deadline_of(ctl);
    long status = -1;
    bool done, waits, repeats;

    do {
        long before = status;
        gtm_json_free(root);
        if (!check && ctl->reach != NULL) /* the node in use may be the one that leaves */
            ctl->reach->probe_ms = 0;
        status = ctl_request_quietly(
            ctl, "POST",
            ctl_path("/api/v1/hosts/%s/remove?dryRun=%s", name, check ? "true" : "false"),
            text != NULL ? text : "", &root);
        done = status == 200 &&
               (check || gtm_json_bool(gtm_json_get(root, "item"), "finished", false));
        waits =
            ret_root != NULL && gtm_json_bool(gtm_json_get(root, "item"), "knows_passwords", false);
        repeats = status == 200 || status == 503 ||
                  (!check && is_worth_repeating(ctl, status, before, root));
    } while ((!done || waits) && repeats && ctl_now_ms() < end_ms && poll(NULL, 0, PAUSE_MS) == 0);
    if (!done && status == 200)
        ctl_error("etcd still lists the member of %s: %s", name,
                  gtm_json_str(gtm_json_get(root, "item"), "why", "no reason is known"));
    else if (!done && status != 0)
        ctl_error("%s cannot be removed: %s", name,
                  gtm_json_str(root, "detail", "the node gives no reason"));
    int rc = done ? CTL_OK : status == 0 ? CTL_UNREACHABLE : ctl_exit_of(status, root);
    if (ret_root != NULL)
        *ret_root = root;
    else
        gtm_json_free(root);
    gtm_free(text);
    return rc;
}

static void add_addresses(const struct gtm_json *row, size_t keys_count, const char **list,
                          size_t *count)
{
    static const char *const keys[] = {"address", "public_address", "former_address"};

    for (size_t i = 0; i < keys_count && *count < ADDRESSES_MAX; i++)
        if ((list[*count] = gtm_json_str(row, keys[i], NULL)) != NULL)
            ++*count;
}

/* No primary goes to a host that was removed earlier, and is still in cluster.yaml. */
static int move_primaries(struct job *job)
{
    const char *addresses[ADDRESSES_MAX];
    size_t count = 0;
    bool any = false;

    EACH_ITEM(row, job->leaving) {
        any |= gtm_json_count(gtm_json_get(row, "databases")) > 0;
        add_addresses(row, job->moves ? 2 : 3, addresses, &count);
    }
    EACH_ITEM(row, gtm_json_get(job->listed, "items"))
        if (has_state(row, "removed") && gtm_json_count(gtm_json_get(row, "databases")) > 0)
            add_addresses(row, 3, addresses, &count);
    /* A primary whose host has lost its old address already cannot hand over. */
    if (!any || count == 0 || (job->moves && !setup_host_answers(addresses[0])))
        return CTL_OK;
    return ctl_move_primaries_from(job->ctl, addresses, count);
}

/* The cluster knows the issuers that nodes have used, and those of tokens. Only the folder knows
 * those of join files. */
static int name_issuers(struct job *job, const char *host, const char *only)
{
    bool listed;
    struct gtm_json *serials = setup_host_issuers(&job->plan, folder_of(job->ctl), host, &listed);

    job->issuer_listed |= listed;
    return serials != NULL ? ctl_name_issuers(job->ctl, host, serials, only, true) : CTL_OK;
}

static int remove_hosts(struct job *job)
{
    int rc = move_primaries(job);

    EACH_ITEM(row, job->leaving) {
        if (rc != CTL_OK)
            break;
        SAY(job, "Removing the host %s.", ctl_text(row, "name"));
        rc = name_issuers(job, ctl_text(row, "name"), NULL);
        rc = rc == CTL_OK ? ask_removal(job, ctl_text(row, "name"), false, NULL) : rc;
    }
    return rc;
}

/* --- a host that comes --- */

static const char *ssh_of(const struct job *job)
{
    return job->ctl->setup.ssh != NULL ? job->ctl->setup.ssh : "ssh";
}

static int run_there(struct job *job, const char *command, const char *input, int output_fd)
{
    const char *address = job->invitation.address;
    int status =
        setup_run_on_host(&job->plan, ssh_of(job), address,
                          setup_text(&job->plan, "sudo gtmctl %s", command), input, output_fd);

    if (status != CTL_OK)
        ctl_error("this has failed on %s: sudo gtmctl %s", address, command);
    return status == CTL_OK ? CTL_OK : CTL_FAILED;
}

/* Another machine would otherwise get the host's keys, and become its twin. */
static int check_identity(struct job *job)
{
    const struct setup_invitation *invited = &job->invitation;
    const char *text = "";

    int status = setup_ask_host(&job->plan, ssh_of(job), invited->address,
                                "sudo cat /etc/gtm/" GTM_HOST_FILE, "", &text);
    text += strcspn(text, "{"); /* a login script may print something first */
    struct gtm_json *file = gtm_json_parse(text, strlen(text), NULL);
    bool same = ctl_has(gtm_host_file_entry(file), "name", invited->host);

    gtm_json_free(file);
    if (same) /* join refuses a host of another cluster */
        return CTL_OK;
    setup_refuse(
        &job->plan,
        setup_text(&job->plan,
                   "Check the address. For a new machine, run: gtmctl host replace %s ADDRESS",
                   invited->host),
        status == CTL_OK
            ? "the machine at %s is not the host %s"
            : "the machine at %s may not be the host %s, since its /etc/gtm/" GTM_HOST_FILE
              " cannot be read",
        invited->address, invited->host);
    return ctl_setup_refusals(&job->plan, CTL_BLOCKED);
}

static int check_ssh(struct job *job)
{
    int null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
    int rc = run_there(job, "help host add", "", null_fd >= 0 ? null_fd : STDOUT_FILENO);

    if (null_fd >= 0)
        close(null_fd);
    if (rc == CTL_OK)
        return job->moves ? check_identity(job) : CTL_OK;
    ctl_hint("Install this version of the package gtm-node there, and check that you can use ssh, "
             "and sudo without a password. Give options for ssh as in --ssh 'ssh -l admin'.");
    return ctl_fail(CTL_BLOCKED, "nothing was changed");
}

/* db: a row's entry of "databases". Returns NULL for a database that db enroll does not know. */
static const char *enroll_command(struct job *job, const struct gtm_json *db)
{
    const char *driver = ctl_text(db, "driver"), *group = ctl_text(db, "group");
    bool postgresql = strcmp(driver, "postgresql") == 0;
    bool keeps_name = ctl_has(gtm_json_first(job->leaving), "name", job->invitation.host) ||
                      gtm_json_first(job->leaving) == NULL;
    const char *member = setup_text(&job->plan, " --member %s", ctl_text(db, "member"));

    if ((!postgresql && strcmp(driver, "mysql") != 0 && strcmp(driver, "mariadb") != 0) ||
        !setup_name_ok(&job->plan, "a group", group) ||
        !setup_name_ok(&job->plan, "a member", ctl_text(db, "member")))
        return NULL;
    return setup_text(&job->plan, "db enroll %s%s --yes %s", group, keeps_name ? member : "",
                      gtm_json_bool(db, "log_voter", false) ? "--holds log"
                      : job->moves ? setup_text(&job->plan, "--driver %s %s", driver,
                                                postgresql ? "--listen" : "--configure")
                                   : setup_text(&job->plan, "--driver %s --standby", driver));
}

/* The settings of the group's primary, or of a standby while no primary runs. "" if the group is
 * not PostgreSQL, or if that host is out of reach. */
static const char *read_settings(struct job *job, const char *group)
{
    const char *address = NULL, *settings = "";

    EACH_ITEM(row, gtm_json_get(job->listed, "items"))
        EACH_ITEM(db, gtm_json_get(row, "databases"))
            if (gtm_json_bool(db, "runs", false) &&
                (address == NULL || gtm_json_bool(db, "primary", false)) &&
                !ctl_has(row, "address", job->invitation.address) && ctl_has(db, "group", group) &&
                ctl_has(db, "driver", "postgresql"))
                address = gtm_json_str(row, "address", NULL);
    if (address == NULL ||
        setup_ask_host(&job->plan, ssh_of(job), address,
                       setup_text(&job->plan, "sudo gtmctl db enroll %s --print-settings", group),
                       "", &settings) == CTL_OK)
        return settings;
    SAY(job, "The settings of %s cannot be read on %s, so they are not copied.", group, address);
    return "";
}

static int run_enroll(struct job *job, const char *group, const char *command)
{
    const char *settings = strstr(command, " --standby") != NULL ? read_settings(job, group) : "";

    return run_there(job, setup_text(&job->plan, "%s%s", command, *settings ? " --settings -" : ""),
                     settings, STDOUT_FILENO);
}

static int enroll(struct job *job)
{
    const struct ctl_texts *groups = &job->ctl->setup.groups;
    int rc = CTL_OK;

    for (size_t i = 0; rc == CTL_OK && i < groups->count; i++)
        rc = run_enroll(job, groups->items[i],
                        setup_text(&job->plan, "db enroll %s --standby --yes", groups->items[i]));
    EACH_ITEM(db, gtm_json_get(gtm_json_first(job->leaving), "databases")) {
        const char *command = enroll_command(job, db);
        if (command == NULL)
            SAY(job, "Set the member %s of %s up on the new host yourself.", ctl_text(db, "member"),
                ctl_text(db, "group"));
        else if (rc == CTL_OK)
            rc = run_enroll(job, ctl_text(db, "group"), command);
    }
    return rc;
}

/* A node describes its own host. The cluster must not hear of a new address before the host has it,
 * because a repeated command needs the old one. */
static int join(struct job *job)
{
    struct ctl *ctl = job->ctl;
    const char *until;
    int rc = ctl_deposit_token(ctl, &job->plan, &job->invitation, &until);

    if (rc == CTL_OK && setup_listed_host(job->listed, job->invitation.host) == NULL)
        rc = ctl_list_new_host(ctl, &job->invitation.entry,
                               gtm_json_str(gtm_json_first(job->leaving), "name", NULL));
    gtm_buf_fini(&job->plan.closing);
    if (rc == CTL_OK)
        rc = ctl_setup_carry_out(ctl, &job->plan, true);
    if (rc == CTL_OK && job->lost_disk)
        rc = name_issuers(job, job->invitation.host, job->invitation.issuer);
    if (rc == CTL_OK) {
        SAY(job, "On the host %s (%s):", job->invitation.host, job->invitation.address);
        rc = run_there(job,
                       ctl->timeout_given ? setup_text(&job->plan, "join - --yes --timeout %llums",
                                                       (unsigned long long)ctl->timeout_ms)
                                          : "join - --yes",
                       job->invitation.token, STDOUT_FILENO);
    }
    if (rc != CTL_OK)
        return rc;
    struct gtm_json *entry = setup_host_json(&job->invitation.entry);
    gtm_json_add_bool(entry, "joined", true);
    rc = ctl_describe_host(ctl, entry);
    return rc == CTL_OK ? enroll(job) : rc;
}

/* --- all of them --- */

static bool removes(const struct job *job)
{
    const char *leaving = gtm_json_str(gtm_json_first(job->leaving), "name", NULL);

    return leaving != NULL &&
           (job->invitation.host == NULL || strcmp(leaving, job->invitation.host) != 0);
}

/* The cluster needs some seconds to close a host's connections and to replace its passwords. */
static int await_removals(struct job *job)
{
    int rc = CTL_OK;

    EACH_ITEM(row, job->leaving) {
        struct gtm_json *root = NULL, *listed = NULL;
        const char *name = ctl_text(row, "name");
        if (rc != CTL_OK || !removes(job))
            break;
        SAY(job, "Waiting until the access of %s has ended.", name);
        rc = ask_removal(job, name, false, &root);
        rc = rc == CTL_OK ? ctl_list_hosts(job->ctl, &listed) : rc;
        if (rc == CTL_OK)
            ctl_host__check_access(job, setup_listed_host(listed, name),
                                   gtm_json_get(root, "item"));
        gtm_json_free(listed);
        gtm_json_free(root);
    }
    return rc;
}

static int update_folder(struct job *job)
{
    struct setup_plan plan = {0};
    struct gtm_json *listed = NULL;
    int rc = ctl_list_hosts(job->ctl, &listed);

    if (rc == CTL_OK) {
        setup_update_folder(&plan, folder_of(job->ctl), listed, job->leaving, job->invitation.host);
        rc = ctl_setup_carry_out(job->ctl, &plan, true);
    }
    ctl_host__report(job, listed);
    setup_plan_fini(&plan);
    gtm_json_free(listed);
    return rc;
}

/* A host that still runs keeps its vote until its successor has one. A dead one goes first, since
 * etcd takes no new member while one is away. */
static bool removes_first(const struct job *job)
{
    const struct gtm_json *row = gtm_json_first(job->leaving);

    return removes(job) && (job->invitation.host == NULL || !has_state(row, "up") ||
                            !gtm_json_bool(gtm_json_get(row, "etcd"), "healthy", true));
}

static bool has_group(const struct job *job, const char *group)
{
    EACH_ITEM(row, gtm_json_get(job->listed, "items"))
        EACH_ITEM(db, gtm_json_get(row, "databases"))
            if (ctl_has(db, "group", group))
                return true;
    return false;
}

static int check_and_confirm(struct job *job)
{
    const struct setup_invitation *invited = &job->invitation;
    bool dry_run = job->ctl->dry_run;
    int rc = CTL_OK;

    EACH_ITEM(row, job->leaving)
        if (rc == CTL_OK && removes_first(job))
            rc = ask_removal(job, ctl_text(row, "name"), true, NULL);
    job->ctl->dry_run = true;
    rc = rc == CTL_OK && (removes(job) || job->moves) ? move_primaries(job) : rc;
    job->ctl->dry_run = dry_run;
    if (rc == CTL_OK)
        rc = invited->host != NULL ? check_ssh(job) : ctl_host__check_remaining(job);
    if (rc != CTL_OK)
        return rc;
    if (invited->host != NULL)
        SAY(job,
            job->moves ? "The host %s will get the address %s, and restart its services."
                       : "The host %s will join at %s.",
            invited->host, invited->address);
    EACH_ITEM(row, job->leaving)
        if (removes(job) && !has_state(row, "removed"))
            SAY(job, "The host %s (%s) will be removed for good, and its certificates revoked.%s",
                ctl_text(row, "name"), ctl_text(row, "address"),
                has_state(row, "up") && ctl_has(row, "role", "node")
                    ? " It stops answering queries, so take it out of the parent zone first if you "
                      "can."
                    : "");
    if (job->lost_disk)
        SAY(job, "It will get a new issuer, and its old certificates will be revoked.");
    for (size_t i = 0; i < job->ctl->setup.groups.count; i++)
        if (!has_group(job, job->ctl->setup.groups.items[i]))
            SAY(job, "No host has the database %s yet, so check that name.",
                job->ctl->setup.groups.items[i]);
    if (dry_run)
        SAY(job, "This was a dry run: nothing was changed.");
    return dry_run ? CTL_OK : ctl_confirm(job->ctl);
}

/* Ends the job. args: NULL if no host comes. */
static int run(struct job *job, int rc, struct setup_invite_args *args)
{
    struct ctl *ctl = job->ctl;

    for (size_t i = 0; rc == CTL_OK && i < ctl->setup.groups.count; i++)
        (void)setup_name_ok(&job->plan, "a database group", ctl->setup.groups.items[i]);
    if (rc == CTL_OK && args != NULL && !setup_refused(&job->plan)) {
        args->folder = folder_of(ctl);
        args->listed = job->listed;
        args->trusted = ctl->server != NULL ? ctl->ca : NULL;
        args->quiet = true;
        args->with_database =
            ctl->setup.standby || ctl->setup.groups.count > 0 ||
            gtm_json_count(gtm_json_get(gtm_json_first(job->leaving), "databases")) > 0;
        setup_invite(&job->plan, args, &job->invitation);
    } else if (rc == CTL_OK) {
        setup_check_folder(&job->plan, folder_of(ctl), job->listed);
    }
    if (rc == CTL_OK && !setup_refused(&job->plan))
        setup_review(&job->plan);
    if (rc == CTL_OK)
        rc = setup_refused(&job->plan) ? ctl_setup_refusals(&job->plan, CTL_BLOCKED)
                                       : check_and_confirm(job);
    if (rc == CTL_OK && !ctl->dry_run) {
        bool first = removes_first(job);
        rc = first ? remove_hosts(job) : job->moves ? move_primaries(job) : CTL_OK;
        rc = rc == CTL_OK && args != NULL ? join(job) : rc;
        rc = rc == CTL_OK && removes(job) && !first ? remove_hosts(job) : rc;
        rc = rc == CTL_OK ? await_removals(job) : rc;
        if (rc == CTL_OK && job->lost_disk)
            ctl_host__replace_secrets(job, gtm_json_first(job->leaving), NULL);
        if (rc == CTL_OK)
            rc = update_folder(job);
        else
            ctl_hint(REPEAT);
    }
    if (rc == CTL_OK && job->keeps_access) {
        ctl_error("the old host may still have access to the cluster");
        ctl_hint("Follow the warnings above. Repeat the command to check again.");
        rc = CTL_FAILED;
    }
    setup_plan_fini(&job->plan);
    gtm_json_free(job->leaving);
    gtm_json_free(job->listed);
    return rc;
}

/* Also takes the name of the host's node, which problems and node list show. */
static int add_leaving(struct job *job, const char *name, bool may_be_removed)
{
    const struct gtm_json *row = setup_listed_host(job->listed, name);

    if (row == NULL && strncmp(name, "gtm-", 4) == 0)
        row = setup_listed_host(job->listed, name + 4);
    if (row == NULL || (!may_be_removed && has_state(row, "removed"))) {
        ctl_error("the cluster has no host %s", name);
        ctl_hint("See gtmctl host list. A host that has not run this version is known only with "
                 "its folder, which you name with -d FOLDER, and not in a dry run.");
        return CTL_NOT_FOUND;
    }
    gtm_json_append(job->leaving, gtm_json_copy(row));
    return CTL_OK;
}

static int begin(struct job *job, struct ctl *ctl)
{
    *job = (struct job){.ctl = ctl, .leaving = gtm_json_array()};
    return ctl_list_hosts(ctl, &job->listed);
}

int ctl_host_add(struct ctl *ctl)
{
    struct setup_invite_args args = {.host = ctl->argv[0],
                                     .etcd_member = ctl->setup.etcd_member,
                                     .agent_only = ctl->setup.agent_only};
    struct job job;

    if (args.etcd_member && args.agent_only)
        return ctl_fail(CTL_USAGE, "--etcd-member and --agent-only exclude each other");
    return run(&job, begin(&job, ctl), &args);
}

static int succeed(struct ctl *ctl, bool moves)
{
    struct setup_invite_args args = {0};
    struct job job;
    int rc = begin(&job, ctl);

    rc = rc == CTL_OK ? add_leaving(&job, ctl->argv[0], !moves) : rc;
    const struct gtm_json *row = gtm_json_first(job.leaving);
    *(moves ? &args.moves : &args.replaces) = ctl_text(row, "name");
    args.host = setup_text(&job.plan, "%s=%s", ctl_text(row, "region"), ctl->argv[1]);
    job.moves = moves;
    /* A host that keeps its address keeps its name, and its old disk may be anywhere. */
    const char *address =
        setup_text(&job.plan, "%.*s", (int)strcspn(ctl->argv[1], ","), ctl->argv[1]);
    args.new_issuer = job.lost_disk = !moves && ctl_has(row, "address", address) &&
                                      (has_state(row, "down") || has_state(row, "unknown"));
    return run(&job, rc, &args);
}

int ctl_host_replace(struct ctl *ctl)
{
    return succeed(ctl, false);
}

int ctl_host_readdress(struct ctl *ctl)
{
    return succeed(ctl, true);
}

int ctl_host_remove(struct ctl *ctl)
{
    struct job job;
    int rc = begin(&job, ctl);

    return run(&job, rc == CTL_OK ? add_leaving(&job, ctl->argv[0], true) : rc, NULL);
}

/* Hosts that are down go first, since etcd's quorum does not need them. */
int ctl_region_retire(struct ctl *ctl)
{
    struct job job;
    int rc = begin(&job, ctl);

    for (int up = 0; up <= 1; up++)
        EACH_ITEM(row, gtm_json_get(job.listed, "items"))
            if (gtm_json_bool(row, "joined", false) && has_state(row, "up") == up &&
                ctl_has(row, "region", ctl->argv[0]))
                gtm_json_append(job.leaving, gtm_json_copy(row));
    if (rc == CTL_OK && gtm_json_count(job.leaving) == 0)
        rc = ctl_fail(CTL_NOT_FOUND,
                      "the cluster lists no host in the region %s; see gtmctl host list",
                      ctl->argv[0]);
    return run(&job, rc, NULL);
}
