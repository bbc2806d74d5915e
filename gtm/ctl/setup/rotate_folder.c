/* SPDX-License-Identifier: Apache-2.0
 *
 * The part of cert rotate on the administrator's machine. All that it learns of the cluster comes
 * over ssh, since the old certificates may be lost, or in other hands. See rotate.h.
 */
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/remote.h"
#include "gtm/ctl/setup/rotate.h"
#include "gtm/ctl/setup/setup.h"
#include "gtm/model/tables/host_file.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Of the exit codes of gtmctl. Higher ones come from ssh or the shell. */
#define EXIT_HIGHEST 10

void setup_rotation_fini(struct setup_rotation *rotation)
{
    gtm_json_free(rotation->folder.secrets);
    gtm_json_free(rotation->reports);
}

/* ---- hosts ---- */

/* Returns what the command has printed if `captures`, or else "". NULL after a refusal. */
static const char *run(struct setup_plan *plan, const struct setup_rotation *rotation,
                       const char *address, const char *command, const char *input, bool captures)
{
    const char *printed = "", *ssh = rotation->args.ssh;
    int status = captures ? setup_ask_host(plan, ssh, address, command, input, &printed)
                          : setup_run_on_host(plan, ssh, address, command, input, STDOUT_FILENO);

    if (status == 0)
        return printed;
    if (status > 0 && status <= EXIT_HIGHEST)
        setup_refuse(plan,
                     "Follow the message above, and repeat the command. If that host has never "
                     "finished its join, run on another host: gtmctl host remove HOST",
                     "the host at %s cannot go on", address);
    else
        setup_refuse(plan,
                     "Check that the host runs, and that you can use ssh and sudo there. If it is "
                     "gone for good, run on another host: gtmctl host remove HOST",
                     "the host at %s is away", address);
    return NULL;
}

/* No key goes to a host before the user has seen the list, which a thief may have added to. */
static const char *without_keys(struct setup_plan *plan, const struct setup_folder *folder,
                                const struct setup_host *host)
{
    const char *names[SETUP_FILES_MAX];
    struct gtm_json *shown = gtm_json_object();

    for (size_t i = 0, count = setup_file_names(plan, &folder->cluster, host, names); i < count;
         i++)
        gtm_json_add_str(shown, names[i],
                         strcmp(names[i], SETUP_CA) == 0
                             ? gtm_json_str(folder->secrets, SETUP_CA, "")
                             : "withheld");
    const char *text = setup_print(plan, &folder->cluster, host, shown);
    gtm_json_free(shown);
    return text;
}

bool setup_rotate_visit(struct setup_plan *plan, struct setup_rotation *rotation,
                        const struct setup_host *host, enum setup_phase phase)
{
    const struct setup_folder *folder = &rotation->folder;
    bool check = phase == SETUP_CHECK;
    const char *command = setup_text(
        plan, "sudo gtmctl cert rotate --phase %s --yes --timeout %llu%s%s",
        setup_phase_words[phase], (unsigned long long)(rotation->args.timeout_ms + 999) / 1000,
        rotation->args.force ? " --force" : "",
        host->role != SETUP_AGENT_ONLY ? " --config " SETUP_NODE_FILE : "");
    const char *printed = run(plan, rotation, host->address, command,
                              check ? without_keys(plan, folder, host)
                                    : setup_print(plan, &folder->cluster, host, folder->secrets),
                              check);

    if (printed == NULL || !check)
        return printed != NULL;
    struct gtm_json *report = gtm_json_parse(printed, strlen(printed), NULL);
    if (report == NULL)
        return setup_refuse(plan, "Check that ssh prints nothing of its own on standard output.",
                            "the report of the host %s cannot be read", host->name);
    /* An earlier version does not say, and cannot do without the key. */
    rotation->folder.cluster.hosts[host - folder->cluster.hosts].has_database =
        gtm_json_bool(report, "needs_secret_key", true);
    gtm_json_add(rotation->reports, host->name, report);
    return true;
}

/* ---- the new keys ---- */

static const char *staged_path(struct setup_plan *plan, const struct setup_folder *folder,
                               const char *name)
{
    return setup_text(plan, "%s/" SETUP_STAGED "/%s", folder->path, name);
}

/* The staged file, which hosts may have got already; or else `fresh`. */
static const char *stage(struct setup_plan *plan, struct setup_folder *folder, const char *name,
                         const char *fresh)
{
    const char *there = setup__read(plan, staged_path(plan, folder, name));
    const char *text = there != NULL ? there : fresh != NULL ? fresh : "";

    gtm_json_add_str(folder->secrets, name, text);
    plan->failed |= gtm_json_get(folder->secrets, name) == NULL;
    return text;
}

static void stage_pair(struct setup_plan *plan, struct setup_folder *folder,
                       const struct setup_tls *ca, const struct setup_identity *who)
{
    struct gtm_validity validity = setup__from_now(SETUP_YEAR_MS);
    struct setup_tls pair = {.ca = ca->cert,
                             .key = stage(plan, folder, who->key, setup__new_key(plan))};

    if (who->issues)
        validity.until_ms = setup__validity(ca->cert).until_ms;
    pair.cert = stage(plan, folder, who->cert,
                      setup__sign(plan, ca->cert, ca->key, who, pair.key, validity));
    const char *fault = setup__cert_fault(&pair, who);
    if (fault != NULL)
        setup_refuse(plan, "Delete it and its key, and new ones are made.", "%s %s",
                     staged_path(plan, folder, who->cert), fault);
}

static void stage_keys(struct setup_plan *plan, struct setup_folder *folder)
{
    struct setup_identity who = {.name = SETUP_ADMIN,
                                 .cert = SETUP_ADMIN ".pem",
                                 .key = SETUP_ADMIN ".key",
                                 .uri = "gtm:user/admin/" SETUP_ADMIN};
    struct setup_tls ca = {.key = stage(plan, folder, SETUP_CA_KEY, setup__new_key(plan))};
    const char *secret =
        stage(plan, folder, SETUP_SECRET, setup_text(plan, "%s\n", setup__random_hex(plan, 32)));

    ca.ca = ca.cert =
        stage(plan, folder, SETUP_CA, setup__new_ca(plan, folder->cluster.name, ca.key));
    const char *trust = stage(plan, folder, SETUP_TRUST, setup__new_host_ca(plan, ca.cert, ca.key));
    if (setup__cert_fault(&ca, NULL) != NULL || !setup__secret_ok(secret) ||
        setup__cert_kind(trust, ca.cert) != SETUP_CERT_HOST_CA) {
        setup_refuse(plan, "Move that folder away, and the rotation begins again with new keys.",
                     "the keys in %s are damaged", staged_path(plan, folder, ""));
        return;
    }
    stage_pair(plan, folder, &ca, &who);
    for (size_t i = 0; i < folder->cluster.count; i++) {
        who = setup_identity(plan, &folder->cluster.hosts[i], SETUP_FOR_ISSUER);
        stage_pair(plan, folder, &ca, &who);
    }
}

/* The first node of the folder's list, which may be out of date. */
static const char *first_node(struct setup_plan *plan, const char *path,
                              struct setup_cluster *scratch)
{
    const char *list = setup_text(plan, "%s/" SETUP_HOSTS_FILE, path);
    const char *text = setup__read(plan, list);

    if (text == NULL)
        setup_refuse(plan,
                     "Name the cluster's folder with -d FOLDER, or a host with --from ADDRESS.",
                     "there is no %s", list);
    for (size_t i = 0; text != NULL && (i > 0 || setup_parse_hosts(plan, list, text, scratch)) &&
                       i < scratch->count;
         i++)
        if (scratch->hosts[i].role != SETUP_AGENT_ONLY)
            return scratch->hosts[i].address;
    return NULL;
}

/* The host itself may not know. False after a refusal. */
static bool check_not_removed(struct setup_plan *plan, const struct setup_rotation *rotation,
                              const char *from, const struct setup_host *host)
{
    const char *text =
        run(plan, rotation, from, "sudo gtmctl host list --all -o json --config " SETUP_NODE_FILE,
            "", true);
    struct gtm_json *listed = text != NULL ? gtm_json_parse(text, strlen(text), NULL) : NULL;
    const char *state = gtm_json_str(setup_listed_host(listed, host->name), "state", "");
    bool good = listed != NULL && strcmp(state, "removed") != 0;

    gtm_json_free(listed);
    return good ||
           setup_refuse(plan, "Leave out that --host.",
                        "the host %s has been removed, or the cluster does not say", host->name);
}

/* A host without a node that has joined from a file is not in the cluster's list. */
static bool add_unlisted(struct setup_plan *plan, const struct setup_rotation *rotation,
                         const char *from, const char *address, struct setup_cluster *cluster)
{
    struct setup_host host;

    if (!setup_parse_host(plan, setup_text(plan, "any=%s", address), &host))
        return false;
    if (setup_host_at(cluster, host.address) != NULL)
        return true;
    const char *text =
        run(plan, rotation, host.address, "sudo cat " SETUP_ETC "/" GTM_HOST_FILE, "", true);
    struct gtm_json *json = text != NULL ? gtm_json_parse(text, strlen(text), NULL) : NULL;
    bool read = text != NULL && setup_read_host(plan, gtm_host_file_entry(json), &host);

    gtm_json_free(json);
    return read ? check_not_removed(plan, rotation, from, &host) &&
                      setup_add_host(plan, cluster, host) != NULL
                : setup_refuse(plan, "If it has joined, run there as root: gtmctl cert renew",
                               "the host at %s does not describe itself", address);
}

bool setup_rotate_begin(struct setup_plan *plan, struct setup_rotation *rotation)
{
    struct setup_folder *folder = &rotation->folder;
    const char *path = rotation->args.folder, *from = rotation->args.from;
    struct setup_cluster running;
    struct setup_host typed;

    rotation->reports = gtm_json_object();
    if (path == NULL && (from == NULL || access(SETUP_HOSTS_FILE, F_OK) == 0))
        path = ".";
    if (from == NULL)
        from = first_node(plan, path, &running);
    else if (!setup_parse_host(plan, setup_text(plan, "any=%s", from), &typed))
        return false;
    const char *list = from != NULL
                           ? run(plan, rotation, from,
                                 "sudo gtmctl host export --config " SETUP_NODE_FILE, "", true)
                           : NULL;
    if (list == NULL && from != NULL)
        setup_refuse(plan, "Name another host that runs a node with --from ADDRESS.",
                     "the list of hosts cannot be read at %s", from);
    if (list == NULL || !setup_parse_hosts(plan, "the list of hosts", list, &running) ||
        !setup__open_folder(plan, path != NULL ? path : running.name, folder))
        return false;
    if (folder->known ? strcmp(folder->cluster.id, running.id) != 0
                      : access(setup_text(plan, "%s/" SETUP_SECRETS, folder->path), F_OK) == 0)
        return setup_refuse(plan, "Name a new folder with -d FOLDER.",
                            "%s is not the folder of the cluster at %s", folder->absolute, from);
    for (size_t i = 0; i < rotation->args.hosts_count; i++)
        if (!add_unlisted(plan, rotation, from, rotation->args.hosts[i], &running))
            return false;
    for (size_t i = 0; i < folder->cluster.count; i++)
        if (setup_host_named(&running, folder->cluster.hosts[i].name) == NULL)
            gtm_buf_addf(
                &plan->notes,
                "The cluster does not list the host %s, so it is shut out. Unless you have "
                "removed it, add --host %s.\n",
                folder->cluster.hosts[i].name, folder->cluster.hosts[i].address);
    folder->cluster = running;
    stage_keys(plan, folder);
    setup__gather_contexts(plan, rotation->args.contexts, folder);
    return !setup_refused(plan);
}

/* ---- who would be shut out ---- */

static void check_nodes(struct setup_plan *plan, const struct setup_cluster *cluster,
                        const struct gtm_json *certificates)
{
    const struct gtm_json *one;

    for (one = gtm_json_first(gtm_json_get(certificates, "items")); one != NULL;
         one = gtm_json_next(one))
        if (gtm_json_is(one, "kind", "node") && !gtm_json_str(one, "use", NULL))
            setup_refuse(plan, "Start it. If it is gone for good, run: gtmctl node forget NODE",
                         "the node %s cannot take part: %s", gtm_json_str(one, "holder", ""),
                         gtm_json_str(one, "why", ""));
    for (one = gtm_json_first(gtm_json_get(certificates, "secret_keys")); one != NULL;
         one = gtm_json_next(one)) {
        const char *name = gtm_json_str(one, "node", "");
        if (setup_host_of_node(plan, cluster, name) == NULL)
            setup_refuse(
                plan,
                "Replace it with a host that joins, or stop it and run: gtmctl node forget NODE",
                "the node %s was set up by hand, and would be shut out", name);
    }
}

static void check_agent(struct setup_plan *plan, const struct setup_rotation *rotation,
                        const struct gtm_json *agent)
{
    const char *name = gtm_json_str(agent, "name", "");
    bool found = false;

    EACH_ITEM(report, rotation->reports)
        found |= gtm_json_get(gtm_json_get(report, "agents"), name) != NULL;
    if (found && !gtm_json_bool(agent, "rotates", true))
        setup_refuse(plan, "Repeat the command in a moment.",
                     "the agent of %s has only just started", name);
    else if (!found && rotation->args.force)
        gtm_buf_addf(&plan->notes,
                     "Warning: the agent of %s is shut out until you give it the new files.\n",
                     name);
    else if (!found)
        setup_refuse(
            plan,
            "If its host has joined, name that with --host ADDRESS. Otherwise stop the agent, add "
            "--force, and give it the new files afterwards.",
            "no joined host has the agent of %s with the cluster's key, so it would be shut out",
            name);
}

void setup_rotate_stage(struct setup_plan *plan, struct setup_rotation *rotation)
{
    static const char *const external[] = {SETUP_EXTERNAL_CA, SETUP_EXTERNAL_CERT,
                                           SETUP_EXTERNAL_KEY};
    struct setup_folder *folder = &rotation->folder;
    const struct gtm_json *report = gtm_json_first(rotation->reports), *one;
    struct gtm_buf risk = {0};

    while (report != NULL && gtm_json_get(report, "certificates") == NULL)
        report = gtm_json_next(report);
    const struct gtm_json *certificates = gtm_json_get(report, "certificates");
    check_nodes(plan, &folder->cluster, certificates);
    for (one = gtm_json_first(gtm_json_get(certificates, "agents")); one != NULL;
         one = gtm_json_next(one))
        check_agent(plan, rotation, one);
    for (size_t i = 0; folder->cluster.external_tls && i < 3; i++)
        if (stage(plan, folder, external[i], gtm_json_str(report, external[i], NULL))[0] == 0)
            setup_refuse(plan, "Put a copy of that file into " SETUP_STAGED ".",
                         "the first node lacks " SETUP_ETC "/%s", external[i]);

    setup_add_folder(plan, folder->path, 0755);
    if (!folder->known)
        setup_add_file(plan, SETUP_CREATE, setup_text(plan, "%s/.gitignore", folder->path), NULL,
                       0644, SETUP_GITIGNORE);
    setup_add_file(plan, SETUP_REPLACE, setup_text(plan, "%s/" SETUP_HOSTS_FILE, folder->path),
                   NULL, 0644, setup_print(plan, &folder->cluster, NULL, NULL));
    setup_add_folder(plan, setup_text(plan, "%s/" SETUP_STAGED, folder->path), 0700);
    setup_add_file(plan, SETUP_REPLACE, staged_path(plan, folder, ".gitignore"), NULL, 0644, "*\n");
    for (one = gtm_json_first(folder->secrets); one != NULL; one = gtm_json_next(one))
        setup_add_file(plan, SETUP_CREATE, staged_path(plan, folder, gtm_json_key(one)), NULL,
                       strcmp(strrchr(gtm_json_key(one), '.'), ".key") == 0 ? 0600 : 0644,
                       gtm_json_as_str(one));
    gtm_buf_adds(&risk, "Then these hosts get the new keys. Check that each of them is yours:\n");
    for (size_t i = 0; i < folder->cluster.count; i++)
        gtm_buf_addf(
            &risk, "  %s (%s)%s\n", folder->cluster.hosts[i].name, folder->cluster.hosts[i].address,
            setup_gets_secret_key(&folder->cluster.hosts[i]) ? "" : ", without " SETUP_SECRET);
    gtm_buf_addf(&risk,
                 "%sEvery certificate of the old CA stops working, also those of people and "
                 "scripts. A removed host that still runs stops answering queries.",
                 folder->cluster.external_count == 0
                     ? "Each member of etcd restarts twice, one at a time. "
                     : "");
    /* The notes are shown only after the question, and so are part of it too. */
    plan->risk = setup_text(plan, "%s\n%s", setup_take(plan, &risk),
                            plan->notes.len > 0 ? plan->notes.data : "");
}

/* ---- the end ---- */

static void add_move(struct setup_plan *plan, const struct setup_folder *folder, const char *from,
                     const char *to)
{
    const char *path = setup_text(plan, "%s/%s", folder->path, from);

    if (access(path, F_OK) == 0)
        setup_add(plan, (struct setup_step){.action = SETUP_MOVE,
                                            .path = path,
                                            .text = setup_text(plan, "%s/%s", folder->path, to)});
}

void setup_rotate_put_aside(struct setup_plan *plan, const struct setup_rotation *rotation)
{
    add_move(plan, &rotation->folder, SETUP_SECRETS, SETUP_STAGED "/old");
}

void setup_rotate_finish(struct setup_plan *plan, struct setup_rotation *rotation)
{
    struct setup_folder *folder = &rotation->folder;
    const char *cluster = folder->cluster.name, *path = setup_shell_word(plan, folder->path);

    /* A context that names other files is the user's, so the new one gets another name. */
    for (unsigned n = 2; !setup_refused(plan); n++) {
        folder->contexts = (struct setup_contexts){0};
        setup__gather_contexts(plan, rotation->args.contexts, folder);
        if (!folder->contexts.listed || folder->contexts.ours)
            break;
        folder->cluster.name = setup_text(plan, "%.56s-%u", cluster, n);
    }
    folder->contexts.complete = true; /* a context learns of later hosts by itself */
    setup__add_admin_context(plan, folder);
    add_move(plan, folder, SETUP_STAGED, SETUP_SECRETS);
    gtm_buf_addf(
        &plan->closing,
        "The cluster %s has a new CA and a new secret key. The old CA's certificates, the old join "
        "files and tokens, and the old secret key open nothing now.\n"
        "Back up %s/" SETUP_SECRETS ", and save a new snapshot: older ones need the old key.\n"
        "People from single sign-on need the new %s/" SETUP_SECRETS "/" SETUP_CA
        ". All others need "
        "new access from gtmctl user add NAME --role ROLE.\n"
        "After a theft, follow \"After a theft\" in docs/reference/renewal.md. This shows who had "
        "access:\n"
        "  gtmctl user list --context %s\n",
        cluster, folder->path, folder->path, folder->cluster.name);
    if (access(setup_text(plan, "%s/cluster.yaml", folder->path), F_OK) != 0)
        gtm_buf_addf(&plan->closing,
                     "Get the configuration back with:\n  gtmctl export -d %s --context %s\n", path,
                     folder->cluster.name);
    if (folder->cluster.external_count > 0)
        gtm_buf_adds(&plan->closing,
                     folder->cluster.external_tls
                         ? "The certificate for your own etcd was not replaced, and the old files "
                           "still open that etcd. Replace it on the hosts, and revoke it there.\n"
                         : "If your own etcd trusts the old CA, the old files still open it. Leave "
                           "it only the new " SETUP_TRUST ", and restart its members.\n");
}
