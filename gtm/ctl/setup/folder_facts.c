/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the cluster's folder and the user's contexts for init and node invite, and makes the keys
 * that are missing. See setup.h and folder_int.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/folder_int.h"
#include "gtm/ctl/setup/rotate.h"
#include "gtm/ctl/setup/system_int.h"
#include "gtm/ctl/setup/token_int.h"
#include "gtm/ctl/setup/trust_int.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/contexts.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RESTORE "Put it back from where you keep it."

/* ---- keys ---- */

static const char *secret_path(struct setup_plan *plan, const struct setup_folder *folder,
                               const char *name)
{
    return setup_text(plan, "%s/" SETUP_SECRETS "/%s", folder->path, name);
}

static const char *read_secret(struct setup_plan *plan, const struct setup_folder *folder,
                               const char *name)
{
    return setup__read(plan, secret_path(plan, folder, name));
}

static void remember(struct setup_plan *plan, struct setup_folder *folder, const char *name,
                     const char *text)
{
    gtm_json_add_str(folder->secrets, name, text);
    plan->failed |= gtm_json_get(folder->secrets, name) == NULL;
}

/* With a damaged list, a host's gtmd would not start, and its etcd would refuse everybody. */
static bool gather_revocations(struct setup_plan *plan, struct setup_folder *folder)
{
    const char *crl = read_secret(plan, folder, SETUP_CRL);

    folder->revoked = read_secret(plan, folder, SETUP_REVOKED);
    if (setup_refused(plan))
        return false;
    if (crl != NULL ? !setup__crl_ok(crl) : folder->revoked != NULL)
        return setup_refuse(plan,
                            "Restore it, or revoke one of the revoked certificates again with "
                            "/usr/libexec/gtm/make-certs, which writes the whole list.",
                            "the certificate revocation list %s is missing or damaged",
                            secret_path(plan, folder, SETUP_CRL));
    if (crl != NULL)
        remember(plan, folder, SETUP_CRL, crl);
    return true;
}

/* An existing cluster gets its list only from store secure, which checks the hosts first. */
static bool gather_trust(struct setup_plan *plan, struct setup_folder *folder)
{
    const char *trust = read_secret(plan, folder, SETUP_TRUST);

    if (trust != NULL &&
        setup__parse_trust(plan, trust, gtm_json_str(folder->secrets, SETUP_CA, "")) == NULL)
        return setup_refuse(plan, "Restore it, or delete it and run: gtmctl store secure",
                            "%s is damaged, or is from another CA",
                            secret_path(plan, folder, SETUP_TRUST));
    if (trust == NULL && !folder->known)
        trust = setup__make_trust(plan, folder, NULL);
    if (trust != NULL)
        remember(plan, folder, SETUP_TRUST, trust);
    return !setup_refused(plan);
}

/* hosts.json is written after these files. Once it exists, hosts may have joined with them, so
 * none of them is ever made again. The CA's key may be away while nothing is to be signed. */
static bool gather_ca(struct setup_plan *plan, struct setup_folder *folder, bool extend)
{
    const char *key = read_secret(plan, folder, SETUP_CA_KEY);
    const char *ca = read_secret(plan, folder, SETUP_CA);
    const char *secret = read_secret(plan, folder, SETUP_SECRET);

    if (setup_refused(plan))
        return false;
    if (folder->known && (ca == NULL || secret == NULL))
        return setup_refuse(plan, RESTORE " A new one would not fit the hosts that have joined.",
                            "%s is missing",
                            secret_path(plan, folder, ca == NULL ? SETUP_CA : SETUP_SECRET));
    if (ca == NULL && key == NULL)
        key = setup__new_key(plan);
    if (ca == NULL && (ca = setup__new_ca(plan, folder->cluster.name, key)) == NULL)
        return setup_refuse(plan, "Move it away.", "%s is damaged or has a passphrase",
                            secret_path(plan, folder, SETUP_CA_KEY));
    /* With the same name and key, all that the old certificate has signed stays valid. */
    const char *next =
        extend && key != NULL &&
                setup__validity(ca).until_ms < setup__from_now(2 * SETUP_YEAR_MS).until_ms
            ? setup__new_ca(plan, folder->cluster.name, key)
            : NULL;
    folder->new_ca = next != NULL && setup__ca_extends(next, ca);
    ca = folder->new_ca ? next : ca;
    if (secret == NULL)
        secret = setup_text(plan, "%s\n", setup__random_hex(plan, 32));
    if (!setup__secret_ok(secret))
        return setup_refuse(plan, RESTORE, "%s does not hold 64 hexadecimal digits",
                            secret_path(plan, folder, SETUP_SECRET));
    if (key != NULL)
        remember(plan, folder, SETUP_CA_KEY, key);
    remember(plan, folder, SETUP_CA, ca);
    remember(plan, folder, SETUP_SECRET, secret);
    return gather_revocations(plan, folder) && gather_trust(plan, folder);
}

/* An issuer lasts as long as the CA. A shorter life would shut no stolen host out in any useful
 * time, and would only add a day on which the cluster can fail. */
static const char *sign(struct setup_plan *plan, const struct setup_folder *folder,
                        const struct setup_identity *who, const char *key)
{
    const char *ca = gtm_json_str(folder->secrets, SETUP_CA, "");
    struct gtm_validity validity = setup__from_now(SETUP_YEAR_MS);

    if (who->issues)
        validity.until_ms = setup__validity(ca).until_ms;
    return setup__sign(plan, ca, gtm_json_str(folder->secrets, SETUP_CA_KEY, ""), who, key,
                       validity);
}

static bool gather_pair(struct setup_plan *plan, struct setup_folder *folder,
                        const struct setup_identity *who, bool replace)
{
    const char *ca_key = gtm_json_str(folder->secrets, SETUP_CA_KEY, NULL);
    struct setup_tls pair = {.ca = gtm_json_str(folder->secrets, SETUP_CA, ""),
                             .cert = read_secret(plan, folder, who->cert),
                             .key = read_secret(plan, folder, who->key)};
    const char *path = secret_path(plan, folder, who->cert);
    const char *hint =
        setup_text(plan, "Move %s and %s away, and new ones are made.", who->cert, who->key);

    if (setup_refused(plan))
        return false;
    /* The issuer of a host that has got another address since. */
    replace |= folder->invited != NULL && who->address == folder->invited->address &&
               pair.cert != NULL && pair.key != NULL && setup__cert_fault(&pair, NULL) == NULL &&
               setup__cert_kind(pair.cert, pair.ca) == SETUP_CERT_HOST &&
               setup__cert_fault(&pair, who) != NULL;
    if (replace) {
        folder->old_issuer = pair.cert;
        pair.cert = pair.key = NULL;
    }
    if (pair.cert != NULL && pair.key == NULL)
        return setup_refuse(plan, RESTORE " Or move the certificate away, and a new pair is made.",
                            "the key of %s is missing", path);
    if (pair.cert == NULL && ca_key == NULL)
        return setup_refuse(plan, RESTORE, "%s is missing, and is needed to sign %s",
                            secret_path(plan, folder, SETUP_CA_KEY), who->cert);
    if (pair.key == NULL)
        pair.key = setup__new_key(plan);
    if (pair.cert == NULL && (pair.cert = sign(plan, folder, who, pair.key)) == NULL)
        return setup_refuse(plan, "Check that ca.key belongs to ca.pem, and has no passphrase.",
                            "%s cannot be signed", path);
    const char *fault = setup__cert_fault(&pair, who);
    if (fault != NULL)
        return setup_refuse(plan, hint, "%s %s", path, fault);
    remember(plan, folder, who->key, pair.key);
    remember(plan, folder, who->cert, pair.cert);
    return true;
}

static bool gather_host(struct setup_plan *plan, struct setup_folder *folder,
                        const struct setup_host *host, bool new_issuer)
{
    struct setup_identity who = setup_identity(plan, host, SETUP_FOR_ISSUER);

    return gather_pair(plan, folder, &who, new_issuer);
}

/* Refuses to hand out the host's issuer if it is revoked. */
static bool check_issuer(struct setup_plan *plan, const struct setup_folder *folder,
                         const struct setup_host *host)
{
    struct setup_identity who = setup_identity(plan, host, SETUP_FOR_ISSUER);

    return !setup__is_revoked(plan, gtm_json_str(folder->secrets, who.cert, ""), folder->revoked) ||
           setup_refuse(
               plan,
               setup_text(plan,
                          "Give the host a new one with: gtmctl node invite %s=%s "
                          "--new-issuer. If the host is gone, run: gtmctl host remove HOST",
                          host->region, host->address),
               "the issuer of the host %s has been revoked", host->name);
}

/* After a repeated --new-issuer, the stolen issuer is not the one that is replaced now. */
static bool gather_old_issuers(struct setup_plan *plan, struct setup_folder *folder,
                               const struct setup_host *host)
{
    const char *secrets = secret_path(plan, folder, "");
    struct setup_identity who = setup_identity(plan, host, SETUP_FOR_ISSUER);
    struct gtm_buf names = {0};

    const char *start = setup_text(plan, "%s.old-", who.name);
    DIR *dir = opendir(secrets);
    if (dir == NULL)
        return setup_refuse(plan, "Check its owner and mode.", "cannot list %s: %s", secrets,
                            strerror(errno));
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        const char *name = entry->d_name, *end = strrchr(name, '.');
        if (strncmp(name, start, strlen(start)) != 0 || end == NULL || strcmp(end, ".pem") != 0)
            continue;
        const char *cert = read_secret(plan, folder, name);
        if (cert != NULL && strcmp(cert, folder->old_issuer) != 0 &&
            !setup__is_revoked(plan, cert, folder->revoked))
            gtm_buf_addf(&names, "  %.*s\n", (int)(end - name), name);
    }
    closedir(dir);
    folder->earlier_issuers = setup_take(plan, &names);
    folder->old_revoked = setup__is_revoked(plan, folder->old_issuer, folder->revoked);
    return !setup_refused(plan);
}

/* The copies in the folder win over the files that were named. */
static bool gather_external(struct setup_plan *plan, struct setup_folder *folder,
                            const struct setup_tls *named)
{
    const char *const names[] = {SETUP_EXTERNAL_CA, SETUP_EXTERNAL_CERT, SETUP_EXTERNAL_KEY};
    const char *paths[] = {named->ca, named->cert, named->key}, *texts[3] = {"", "", ""};

    if (!folder->cluster.external_tls)
        return true;
    for (size_t i = 0; i < 3; i++) {
        const char *copy = secret_path(plan, folder, names[i]);
        if (paths[i] == NULL || access(copy, F_OK) == 0)
            paths[i] = copy;
        if ((texts[i] = setup__read(plan, paths[i])) == NULL)
            return !setup_refused(plan) &&
                   setup_refuse(plan, "Check the path.", "%s does not exist", paths[i]);
        remember(plan, folder, names[i], texts[i]);
    }
    const char *fault = setup__cert_fault(&(struct setup_tls){texts[0], texts[1], texts[2]}, NULL);
    return fault == NULL || setup_refuse(plan, "Check --etcd-ca, --etcd-cert and --etcd-key.",
                                         "%s %s", paths[1], fault);
}

/* ---- the folder ---- */

/* Locks the folder above it, since the folder itself may not exist yet. */
bool setup__open_folder(struct setup_plan *plan, const char *path, struct setup_folder *folder)
{
    char real[PATH_MAX];
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    folder->path = setup_text(plan, "%.*s", (int)len, path);
    folder->secrets = gtm_json_object();
    bool exists = realpath(folder->path, real) != NULL;
    char *own = gtm_fs_dirname(exists ? real : folder->path);
    plan->failed |= own == NULL;
    const char *above = setup_text(plan, "%s", own != NULL ? own : ".");
    const char *last = strrchr(folder->path, '/');
    gtm_free(own);
    if (!setup__lock(plan, above))
        return false;
    if (!exists && realpath(above, real) == NULL)
        return setup_refuse(plan, "Check the path.", "cannot find the folder %s", above);
    folder->absolute = exists ? setup_text(plan, "%s", real)
                              : setup_text(plan, "%s/%s", strcmp(real, "/") != 0 ? real : "",
                                           last != NULL ? last + 1 : folder->path);
    const char *list = setup_text(plan, "%s/" SETUP_HOSTS_FILE, folder->path);
    const char *text = setup__read(plan, list);
    folder->known = text != NULL;
    return !setup_refused(plan) &&
           (text == NULL || setup_parse_hosts(plan, list, text, &folder->cluster));
}

static bool open_known_folder(struct setup_plan *plan, const char *path,
                              struct setup_folder *folder)
{
    return setup__open_folder(plan, path, folder) &&
           (folder->known ||
            setup_refuse(plan,
                         "Name the folder that init has made, with -d FOLDER. If it is lost, run: "
                         "gtmctl cert rotate --from ADDRESS",
                         "there is no " SETUP_HOSTS_FILE " in %s", folder->absolute));
}

bool setup__read_folder(struct setup_plan *plan, const char *path, struct setup_folder *folder)
{
    return open_known_folder(plan, path, folder) && gather_ca(plan, folder, false);
}

bool setup__has_server(const struct gtm_context *context, const char *server)
{
    for (size_t i = 0; i < context->servers_count; i++)
        if (strcmp(context->servers[i], server) == 0)
            return true;
    return context->server != NULL && strcmp(context->server, server) == 0;
}

void setup__gather_contexts(struct setup_plan *plan, const char *path, struct setup_folder *folder)
{
    const struct setup_cluster *cluster = &folder->cluster;
    struct setup_contexts *facts = &folder->contexts;
    struct gtm_diags diags = {0};
    char real[PATH_MAX];
    struct stat st;

    /* A link into somebody's collection of settings stays a link. */
    facts->path = realpath(path, real) != NULL ? setup_text(plan, "%s", real) : path;
    facts->mode = stat(path, &st) == 0 ? st.st_mode & 0777 : 0644;
    if ((facts->text = setup__read(plan, path)) == NULL)
        return;
    struct gtm_contexts *all = gtm_contexts_load(path, &diags);
    const struct gtm_context *context = all != NULL ? gtm_contexts_find(all, cluster->name) : NULL;
    if (all == NULL)
        setup_refuse(plan, "Fix that file first.", "%s has errors", path);
    else if (all->current != NULL)
        facts->current = setup_text(plan, "%s", all->current);
    if (context != NULL) {
        const char *ca = setup__read(plan, context->ca);
        facts->listed = facts->complete = true;
        facts->ours = strcmp(context->ca, setup_text(plan, "%s/" SETUP_SECRETS "/" SETUP_CA,
                                                     folder->absolute)) == 0 ||
                      (ca != NULL && strcmp(ca, gtm_json_str(folder->secrets, SETUP_CA, "")) == 0);
        for (size_t i = 0; i < cluster->count; i++)
            if (setup__is_name_server(cluster, &cluster->hosts[i]))
                facts->complete &= setup__has_server(
                    context, setup_host_port(plan, cluster->hosts[i].address, SETUP_API_PORT));
    }
    gtm_contexts_free(all);
    gtm_diags_fini(&diags);
}

static const char *schema_text(struct setup_plan *plan)
{
    struct gtm_json *schema = gtm_intent_schema();
    const char *text = setup_json_text(plan, schema);

    gtm_json_free(schema);
    return text;
}

/* The folder may have more hosts than init is given: those that were invited since. */
static bool is_same_cluster(const struct setup_cluster *there, const struct setup_cluster *wanted)
{
    bool same = strcmp(there->name, wanted->name) == 0 && strcmp(there->zone, wanted->zone) == 0 &&
                there->external_count == wanted->external_count &&
                there->external_tls == wanted->external_tls;

    for (size_t i = 0; same && i < wanted->external_count; i++)
        same = strcmp(there->external[i], wanted->external[i]) == 0;
    for (size_t i = 0; same && i < wanted->count; i++) {
        const struct setup_host *host = setup_host_at(there, wanted->hosts[i].address);
        same = host != NULL && strcmp(host->region, wanted->hosts[i].region) == 0 &&
               host->role == wanted->hosts[i].role;
    }
    return same;
}

static bool gather_init(struct setup_plan *plan, const struct setup_init_args *args,
                        const struct setup_cluster *wanted, struct setup_folder *folder)
{
    static const struct setup_identity admin = {.name = SETUP_ADMIN,
                                                .cert = SETUP_ADMIN ".pem",
                                                .key = SETUP_ADMIN ".key",
                                                .uri = "gtm:user/admin/" SETUP_ADMIN};

    if (!setup__open_folder(plan, args->folder, folder))
        return false;
    if (folder->known && !is_same_cluster(&folder->cluster, wanted))
        return setup_refuse(plan,
                            "To add a host, run there: gtmctl host add REGION=ADDRESS. If no "
                            "host has joined yet, you can delete the folder and start again.",
                            "%s holds the cluster %s, with other hosts or settings than these",
                            folder->path, folder->cluster.name);
    if (!folder->known) {
        folder->cluster = *wanted;
        folder->cluster.id = setup__random_hex(plan, 8);
    }
    bool ok = gather_ca(plan, folder, false) && gather_external(plan, folder, &args->etcd_tls) &&
              /* gtmctl user renew may have replaced it with one that chains to no CA */
              ((folder->known && setup__cert_serves(read_secret(plan, folder, admin.cert),
                                                    read_secret(plan, folder, admin.key), NULL)) ||
               gather_pair(plan, folder, &admin, false));
    for (size_t i = 0; ok && i < folder->cluster.count; i++)
        ok = gather_host(plan, folder, &folder->cluster.hosts[i], false) &&
             check_issuer(plan, folder, &folder->cluster.hosts[i]);
    if (ok)
        setup__gather_contexts(plan, args->contexts, folder);
    folder->schema = schema_text(plan);
    return ok && !setup_refused(plan);
}

void setup_init(struct setup_plan *plan, const struct setup_init_args *args,
                const struct setup_cluster *wanted)
{
    struct setup_folder folder = {0};

    if (gather_init(plan, args, wanted, &folder))
        setup__plan_init(plan, &folder);
    gtm_json_free(folder.secrets);
}

/* ---- a later host ---- */

/* The token would otherwise go to a cluster whose nodes it does not name. */
static bool check_context(struct setup_plan *plan, const struct setup_folder *folder,
                          const struct setup_host *host, const char *trusted)
{
    const char *ca = trusted != NULL ? setup__read(plan, trusted) : NULL;
    struct setup_identity who = setup_identity(plan, host, SETUP_FOR_ISSUER);

    const struct setup_tls issuer = {ca, gtm_json_str(folder->secrets, who.cert, ""),
                                     gtm_json_str(folder->secrets, who.key, "")};
    return ca == NULL || setup__cert_fault(&issuer, &who) == NULL ||
           setup_refuse(plan,
                        setup_text(plan,
                                   "Add --context %s. If the CA has been replaced, get the "
                                   "folder's new " SETUP_SECRETS "/ instead.",
                                   folder->cluster.name),
                        "the context is for another cluster than the one in %s", folder->absolute);
}

/* The invited host comes last, since it is only of use if it runs already. */
static const char *new_token(struct setup_plan *plan, const struct setup_cluster *cluster,
                             const struct setup_host *host, const struct gtm_json *listed)
{
    struct gtm_buf out = {0};
    size_t count = 0;

    gtm_buf_addf(&out, SETUP_TOKEN_START "%s", setup__random_hex(plan, SETUP_TOKEN_SECRET_BYTES));
    /* Just after a restart no node counts as up, and the new host's own address would be useless.
     */
    enum { UP, NOT_UP, ITSELF };
    for (int turn = UP; turn <= ITSELF && count == 0; turn++)
        for (size_t i = 0; i < cluster->count && count < SETUP_TOKEN_NODES_MAX; i++) {
            const struct setup_host *other = &cluster->hosts[i];
            const char *state = gtm_json_str(setup_listed_host(listed, other->name), "state", "up");
            int its_turn = other == host ? ITSELF : strcmp(state, "up") == 0 ? UP : NOT_UP;
            if (other->role != SETUP_AGENT_ONLY && its_turn == turn)
                gtm_buf_addf(&out, "%c%s", count++ == 0 ? '@' : ',', other->address);
        }
    return setup_take(plan, &out);
}

static void make_invitation(struct setup_plan *plan, struct setup_folder *folder,
                            const struct setup_host *host, const struct gtm_json *listed,
                            struct setup_invitation *ret)
{
    const char *names[SETUP_FILES_MAX];
    struct setup_token token;
    struct setup_identity issuer = setup_identity(plan, host, SETUP_FOR_ISSUER);

    *ret = (struct setup_invitation){
        .host = host->name,
        .address = host->address,
        .entry = *host,
        .issuer = setup__serial(plan, gtm_json_str(folder->secrets, issuer.cert, "")),
        .token = new_token(plan, &folder->cluster, host, listed)};
    if (!setup__parse_token(plan, ret->token, &token))
        return;
    struct gtm_json *shown = gtm_json_object();
    for (size_t i = 0, count = setup_file_names(plan, &folder->cluster, host, names); i < count;
         i++)
        gtm_json_add_str(shown, names[i],
                         strcmp(strrchr(names[i], '.'), ".key") == 0
                             ? "withheld"
                             : gtm_json_str(folder->secrets, names[i], ""));
    ret->id = folder->cluster.invitation = setup_text(plan, "%s", token.id);
    ret->preview =
        setup__seal(plan, &token, "preview", setup_print(plan, &folder->cluster, host, shown));
    ret->content = setup__seal(plan, &token, "content",
                               setup_print(plan, &folder->cluster, host, folder->secrets));
    gtm_json_free(shown);
}

/* A join file that was deleted does not come back, unless it is asked for. */
static bool gather_invited(struct setup_plan *plan, const struct setup_invite_args *args,
                           struct setup_folder *folder, const struct setup_host *host)
{
    bool ok = gather_ca(plan, folder, args->new_issuer) &&
              gather_external(plan, folder, &(struct setup_tls){0});

    for (size_t i = 0; ok && i < folder->cluster.count; i++) {
        const struct setup_host *one = &folder->cluster.hosts[i];
        folder->gets_file[i] =
            (one == host && args->offline) ||
            (setup__invite_concerns(host, one) &&
             access(setup_text(plan, "%s/%s.join", folder->path, one->name), F_OK) == 0);
        if (one == host || folder->gets_file[i])
            ok = gather_host(plan, folder, one, one == host && args->new_issuer);
    }
    return ok && check_issuer(plan, folder, host) &&
           (folder->old_issuer == NULL || gather_old_issuers(plan, folder, host)) &&
           (args->offline || check_context(plan, folder, host, args->trusted));
}

void setup_invite(struct setup_plan *plan, const struct setup_invite_args *args,
                  struct setup_invitation *ret)
{
    struct setup_folder folder = {0};
    bool ok = gtm_json_type(gtm_json_get(args->listed, "cluster")) == GTM_JSON_OBJECT &&
                      access(setup_text(plan, "%s/" SETUP_SECRETS, args->folder), F_OK) == 0
                  ? setup__open_folder(plan, args->folder, &folder)
                  : open_known_folder(plan, args->folder, &folder);
    /* The host would get keys of the old CA, which the others may have given up. */
    if (ok && access(setup_text(plan, "%s/" SETUP_STAGED, args->folder), F_OK) == 0)
        ok = setup_refuse(plan,
                          setup_text(plan, "Finish it first: gtmctl cert rotate -d %s",
                                     setup_shell_word(plan, args->folder)),
                          "a rotation of the CA has been interrupted");
    ok = ok && (args->listed == NULL || setup__follow_list(plan, &folder, args->listed));
    size_t before = folder.cluster.count;

    const struct setup_host *host = folder.invited =
        ok ? setup__place_host(plan, &folder.cluster, args) : NULL;
    if (host != NULL)
        folder.cluster.hosts[host - folder.cluster.hosts].has_database = args->with_database;
    if (host != NULL && gather_invited(plan, args, &folder, host)) {
        setup__plan_invite(plan, &folder, host, folder.cluster.count > before, args);
        if (!args->offline)
            make_invitation(plan, &folder, host, args->listed, ret);
    }
    gtm_json_free(folder.secrets);
}
