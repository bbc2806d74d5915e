/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of init and node invite: where the members of etcd stand, and what is written. See
 * setup.h and folder_int.h.
 */
#include "gtm/base/sha.h"
#include "gtm/ctl/setup/folder_int.h"

#include <string.h>

#define CONTEXT_SERVERS_MAX 16

/* ---- the layout ---- */

static bool is_first_of_region(const struct setup_cluster *cluster, const struct setup_host *host)
{
    for (const struct setup_host *other = cluster->hosts; other < host; other++)
        if (other->role != SETUP_AGENT_ONLY && strcmp(other->region, host->region) == 0)
            return false;
    return host->role != SETUP_AGENT_ONLY;
}

bool setup__is_name_server(const struct setup_cluster *cluster, const struct setup_host *host)
{
    return host->role == SETUP_NODE && is_first_of_region(cluster, host);
}

static bool add_typed(struct setup_plan *plan, struct setup_cluster *cluster, const char *text,
                      enum setup_role role)
{
    struct setup_host host;

    if (!setup_parse_host(plan, text, &host))
        return false;
    host.role = role;
    const struct setup_host *added = setup_add_host(plan, cluster, host);
    if (added != NULL && role == SETUP_WITNESS && !is_first_of_region(cluster, added))
        return setup_refuse(plan, "Put it in a place that does not fail together with a region.",
                            "the witness cannot be in %s, which has a --host", host.region);
    return added != NULL;
}

static bool read_external(struct setup_plan *plan, const struct setup_init_args *args,
                          struct setup_cluster *cluster)
{
    const struct setup_tls *tls = &args->etcd_tls;
    int named = (tls->ca != NULL) + (tls->cert != NULL) + (tls->key != NULL);
    bool secure = args->etcd != NULL && strncmp(args->etcd, "https:", 6) == 0;

    if (named != 0 && (named != 3 || !secure))
        return setup_refuse(plan,
                            "Without them, etcd must trust the " SETUP_TRUST " that is made here.",
                            "--etcd-ca, --etcd-cert and --etcd-key go together, and with an --etcd "
                            "that has https://");
    cluster->external_tls = named == 3;
    for (const char *rest = args->etcd; rest != NULL;) {
        size_t len = strcspn(rest, ",");
        if (!setup_add_external(plan, cluster, setup_text(plan, "%.*s", (int)len, rest)))
            return false;
        if ((strncmp(rest, "https:", 6) == 0) != secure)
            return setup_refuse(plan, "Use one of them for all members.",
                                "--etcd mixes http:// and https://");
        rest = rest[len] != 0 ? rest + len + 1 : NULL;
    }
    return true;
}

bool setup_lay_out(struct setup_plan *plan, const struct setup_init_args *args,
                   struct setup_cluster *ret)
{
    size_t places = 0;

    memset(ret, 0, sizeof(*ret));
    ret->name = args->name;
    if (args->zone == NULL || args->hosts_count == 0)
        return setup_refuse(plan,
                            "For example: --zone gtm.example.com --host us-east=192.0.2.5 --host "
                            "eu-west=198.51.100.5 --host ap-south=203.0.113.5",
                            "init needs the zone that gtm answers for, and a host for each region");
    bool ok = setup_name_ok(plan, "a cluster", args->name) &&
              setup_set_zone(plan, ret, args->zone) && read_external(plan, args, ret);
    for (size_t i = 0; ok && i < args->hosts_count; i++)
        ok = add_typed(plan, ret, args->hosts[i], SETUP_NODE);
    if (!ok || (args->witness != NULL && !add_typed(plan, ret, args->witness, SETUP_WITNESS)))
        return false;
    for (size_t i = 0; i < ret->count; i++)
        places += is_first_of_region(ret, &ret->hosts[i]);
    if (places == 2)
        return setup_refuse(plan,
                            args->witness != NULL
                                ? "Add a second region with --host, or leave out the witness."
                                : "Add a third region, or a small host in a third place: --witness "
                                  "PLACE=ADDRESS. A witness votes, but serves no users.",
                            "two places are not enough: if one is lost, the other has no majority, "
                            "and cannot tell that loss from a network partition");
    /* An even number of members survives no more losses than one member fewer. */
    size_t members = ret->external_count > 0 ? 0 : places >= 5 ? 5 : places >= 3 ? 3 : 1;
    for (size_t i = 0; i < ret->count && members > 0; i++)
        if (is_first_of_region(ret, &ret->hosts[i])) {
            ret->hosts[i].etcd = SETUP_FIRST_MEMBER;
            members--;
        }
    if (places == 1)
        gtm_buf_adds(&plan->notes,
                     "This cluster has one region, so it is only good for a trial.\n");
    return true;
}

/* ---- files ---- */

static const char *inside(struct setup_plan *plan, const struct setup_folder *folder,
                          const char *name)
{
    return setup_text(plan, "%s/%s", folder->path, name);
}

static bool is_shared(const char *name)
{
    return strncmp(name, "ca.", 3) == 0 || strcmp(name, SETUP_SECRET) == 0 ||
           strcmp(name, SETUP_TRUST) == 0 || strncmp(name, "external-", 9) == 0;
}

/* `but` is NULL, or a pair that is left out. */
static void add_secrets(struct setup_plan *plan, const struct setup_folder *folder, bool shared,
                        const struct setup_identity *but)
{
    EACH_ITEM(file, folder->secrets) {
        const char *name = gtm_json_key(file);
        if (is_shared(name) == shared &&
            (but == NULL || (strcmp(name, but->cert) != 0 && strcmp(name, but->key) != 0)))
            setup_add_file(plan, SETUP_CREATE,
                           setup_text(plan, "%s/" SETUP_SECRETS "/%s", folder->path, name), NULL,
                           strcmp(name + strlen(name) - 4, ".key") == 0 ? 0600 : 0644,
                           setup_text(plan, "%s", gtm_json_as_str(file)));
    }
}

static void add_hosts_file(struct setup_plan *plan, const struct setup_folder *folder)
{
    setup_add_file(plan, SETUP_REPLACE, inside(plan, folder, SETUP_HOSTS_FILE), NULL, 0644,
                   setup_print(plan, &folder->cluster, NULL, NULL));
}

/* `next`: the closing lines get the command that uses it. */
static void add_join_file(struct setup_plan *plan, const struct setup_folder *folder,
                          const struct setup_host *host, bool next)
{
    const char *path = setup_text(plan, "%s/%s.join", folder->path, host->name);

    setup_add_file(plan, SETUP_REPLACE, path, NULL, 0600,
                   setup_print(plan, &folder->cluster, host, folder->secrets));
    if (next)
        gtm_buf_addf(&plan->closing, "  ssh %s sudo gtmctl join - < %s\n", host->address,
                     setup_shell_word(plan, path));
}

/* ---- the context ---- */

static const char *context_entry(struct setup_plan *plan, const char *name, const char *servers,
                                 const struct setup_tls *paths, int indent)
{
    return setup_text(
        plan, "%*s- name: \"%s\"\n%*s  servers: [%s]\n%*s  ca: %s\n%*s  cert: %s\n%*s  key: %s\n",
        indent, "", name, indent, "", servers, indent, "", setup_yaml_word(plan, paths->ca), indent,
        "", setup_yaml_word(plan, paths->cert), indent, "", setup_yaml_word(plan, paths->key));
}

/* Where a new first entry of the list `contexts` goes, and the indent of its entries. NULL if the
 * list is not written in YAML's block style. */
static const char *find_list(const char *text, int *ret_indent)
{
    const char *list = NULL;

    for (const char *line = text, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        size_t indent = strspn(line, " ");
        if (list == NULL && strncmp(line, "contexts:", 9) == 0) {
            char next = line[9 + strspn(line + 9, " ")];
            list = next == '\n' || next == '#' ? end + 1 : NULL;
        } else if (list != NULL && line[indent] != '#' && line[indent] != '\n') {
            *ret_indent = (int)indent;
            return line[indent] == '-' ? list : NULL;
        }
    }
    return NULL;
}

/* The current context never changes, since scripts may rely on it. */
void setup__add_context(struct setup_plan *plan, const struct setup_contexts *file,
                        const char *name, const char *servers, const struct setup_tls *paths)
{
    const char *slash = strrchr(file->path, '/');
    int indent = 2;
    const char *list = file->text != NULL ? find_list(file->text, &indent) : NULL;

    if (file->listed && !file->ours) {
        setup_refuse(plan, "Choose another name for the new cluster, or delete that context.",
                     "%s has a context %s already, for another CA", file->path, name);
    } else if (file->text == NULL) {
        if (slash != NULL)
            setup_add_folder(plan, setup_text(plan, "%.*s", (int)(slash - file->path), file->path),
                             0700);
        setup_add_file(plan, SETUP_CREATE, file->path, NULL, file->mode,
                       setup_text(plan, "current: \"%s\"\ncontexts:\n%s", name,
                                  context_entry(plan, name, servers, paths, indent)));
    } else if (!file->listed && list != NULL) {
        setup_add_file(plan, SETUP_REPLACE, file->path, NULL, file->mode,
                       setup_text(plan, "%.*s%s%s", (int)(list - file->text), file->text,
                                  context_entry(plan, name, servers, paths, indent), list));
    } else if (!file->listed || !file->complete) {
        gtm_buf_addf(&plan->notes, "%s is left as it is. Give it this context yourself:\n%s",
                     file->path, context_entry(plan, name, servers, paths, 2));
    }
    if (file->text != NULL && (file->current == NULL || strcmp(file->current, name) != 0))
        gtm_buf_addf(&plan->notes,
                     "%s is not your current context. Add --context %s to the commands for this "
                     "cluster, or run: gtmctl context use %s\n",
                     name, name, name);
}

void setup__add_admin_context(struct setup_plan *plan, const struct setup_folder *folder)
{
    const struct setup_cluster *cluster = &folder->cluster;
    const char *secrets = setup_text(plan, "%s/" SETUP_SECRETS, folder->absolute);
    const struct setup_tls paths = {setup_text(plan, "%s/" SETUP_CA, secrets),
                                    setup_text(plan, "%s/" SETUP_ADMIN ".pem", secrets),
                                    setup_text(plan, "%s/" SETUP_ADMIN ".key", secrets)};
    struct gtm_buf servers = {0};

    for (size_t i = 0, count = 0; i < cluster->count && count < CONTEXT_SERVERS_MAX; i++)
        if (cluster->hosts[i].role != SETUP_AGENT_ONLY)
            gtm_buf_addf(&servers, "%s\"%s\"", count++ > 0 ? ", " : "",
                         setup_host_port(plan, cluster->hosts[i].address, SETUP_API_PORT));
    setup__add_context(plan, &folder->contexts, cluster->name, setup_take(plan, &servers), &paths);
}

/* ---- the two plans ---- */

void setup__plan_init(struct setup_plan *plan, const struct setup_folder *folder)
{
    const struct setup_cluster *cluster = &folder->cluster;
    const char *config = inside(plan, folder, "cluster.yaml");

    setup_add_folder(plan, folder->path, 0755);
    setup_add_file(plan, SETUP_CREATE, inside(plan, folder, ".gitignore"), NULL, 0644,
                   SETUP_GITIGNORE);
    setup_add_folder(plan, inside(plan, folder, SETUP_SECRETS), 0700);
    add_secrets(plan, folder, true, NULL);
    if (!folder->known)
        add_hosts_file(plan, folder);
    add_secrets(plan, folder, false, NULL);
    gtm_buf_adds(&plan->closing, "Next, install the package gtm-node on each host, and join it:\n");
    for (size_t i = 0; i < cluster->count; i++)
        add_join_file(plan, folder, &cluster->hosts[i], true);
    setup_add_file(plan, SETUP_REPLACE, inside(plan, folder, SETUP_SCHEMA_FILE), NULL, 0644,
                   folder->schema);
    setup_add_file(plan, SETUP_CREATE, setup_text(plan, "%s/%s.zone", folder->path, cluster->zone),
                   NULL, 0644, setup__zone_file(plan, cluster));
    setup_add_file(plan, SETUP_CREATE, config, NULL, 0644, setup__cluster_yaml(plan, cluster));
    setup__add_admin_context(plan, folder);

    bool current =
        folder->contexts.text == NULL ||
        (folder->contexts.current != NULL && !strcmp(folder->contexts.current, cluster->name));
    gtm_buf_addf(&plan->closing,
                 "Then put your servers into %s, and apply it:\n  gtmctl apply -f %s%s%s\n", config,
                 setup_shell_word(plan, config), current ? "" : " --context ",
                 current ? "" : cluster->name);
    gtm_buf_adds(&plan->closing, "To send users to gtm, add these records to the parent zone, with "
                                 "the hosts' public addresses:\n");
    setup__add_name_servers(&plan->closing, cluster, "  ");
    gtm_buf_addf(&plan->closing,
                 "Back up %s/" SETUP_SECRETS
                 ", and keep it secret. The join files hold private keys that do not "
                 "expire, so delete them once the hosts have joined.\n",
                 folder->path);
}

/* A member that has lost its disk must know all the others. Otherwise it could miss the running
 * cluster, and found a second one. */
bool setup__invite_concerns(const struct setup_host *invited, const struct setup_host *host)
{
    return host == invited ||
           (host->etcd != SETUP_NO_MEMBER && invited->etcd == SETUP_LATER_MEMBER);
}

/* The old certificate is kept, since it is needed to revoke it. */
static void add_new_issuer(struct setup_plan *plan, const struct setup_folder *folder,
                           const struct setup_identity *who)
{
    const char *secrets = inside(plan, folder, SETUP_SECRETS);
    char digest[GTM_SHA256_HEX_BYTES] = "";

    plan->failed |= !gtm_sha256_hex(folder->old_issuer, strlen(folder->old_issuer), digest);
    const char *old = setup_text(plan, "%s.old-%.8s", who->name, digest);
    setup_add_file(plan, SETUP_CREATE, setup_text(plan, "%s/%s.pem", secrets, old), NULL, 0644,
                   folder->old_issuer);
    setup_add(plan,
              (struct setup_step){
                  .action = SETUP_PAIR,
                  .path = setup_text(plan, "%s/%s", secrets, who->cert),
                  .text = setup_text(plan, "%s", gtm_json_str(folder->secrets, who->cert, "")),
                  .key_path = setup_text(plan, "%s/%s", secrets, who->key),
                  .key = setup_text(plan, "%s", gtm_json_str(folder->secrets, who->key, "")),
                  .mode = 0600});
    if (!folder->old_revoked || folder->earlier_issuers[0] != 0)
        gtm_buf_addf(&plan->closing,
                     "The host's old issuers stay valid. If a key may have been stolen, revoke all "
                     "of these, as docs/reference/renewal.md describes:\n%s%s",
                     folder->earlier_issuers,
                     folder->old_revoked ? "" : setup_text(plan, "  %s\n", old));
}

void setup__plan_invite(struct setup_plan *plan, const struct setup_folder *folder,
                        const struct setup_host *host, bool is_new,
                        const struct setup_invite_args *args)
{
    bool offline = args->offline;
    const struct setup_cluster *cluster = &folder->cluster;
    struct setup_identity issuer = setup_identity(plan, host, SETUP_FOR_ISSUER);
    size_t members = 0;

    if (is_new || args->listed != NULL)
        add_hosts_file(plan, folder);
    if (folder->new_ca)
        setup_add_file(plan, SETUP_REPLACE, inside(plan, folder, SETUP_SECRETS "/" SETUP_CA), NULL,
                       0644, setup_text(plan, "%s", gtm_json_str(folder->secrets, SETUP_CA, "")));
    if (folder->old_issuer != NULL)
        add_new_issuer(plan, folder, &issuer);
    add_secrets(plan, folder, false, folder->old_issuer != NULL ? &issuer : NULL);
    is_new &= !args->quiet;
    if (is_new)
        gtm_buf_addf(&plan->closing, "The host needs the package %s.\n",
                     host->etcd != SETUP_NO_MEMBER ? "gtm-node" : "gtmd");
    if (offline)
        gtm_buf_adds(&plan->closing, "Join it with this command, and then delete the join file:\n");
    for (size_t i = 0; i < cluster->count; i++)
        if (folder->gets_file[i])
            add_join_file(plan, folder, &cluster->hosts[i], offline && &cluster->hosts[i] == host);
    if (is_new && is_first_of_region(cluster, host))
        gtm_buf_addf(&plan->closing,
                     "%s is a new region. Add it to the regions of cluster.yaml, and apply that.\n",
                     host->region);
    if (is_new && host->role == SETUP_NODE)
        gtm_buf_adds(&plan->closing, "Resolvers use the new node once the zone file and the parent "
                                     "zone have an NS record for it.\n");
    if (!is_new || host->etcd == SETUP_NO_MEMBER)
        return;
    for (size_t i = 0; i < cluster->count; i++)
        members += cluster->hosts[i].etcd != SETUP_NO_MEMBER;
    if (members % 2 == 0)
        gtm_buf_addf(&plan->notes,
                     "etcd will have %zu members, which survive no more losses than %zu. Add one "
                     "more, or remove the one that this host replaces.\n",
                     members, members - 1);
}
