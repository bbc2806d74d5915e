/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys and the parts of a node file that the node, the agent and etcd have in common. See
 * host_int.h.
 */
#include "gtm/ctl/setup/host_int.h"

#include "gtm/base/mem.h"
#include "gtm/model/tables/host_file.h"

#include <glob.h>
#include <string.h>

static enum setup_holder login_of(enum setup_holder holder)
{
    return holder == SETUP_FOR_NODE ? SETUP_FOR_CLIENT : holder;
}

/* The names of the three files. */
static struct setup_tls login_names(struct setup_plan *plan, const struct setup_join_file *file,
                                    enum setup_holder holder)
{
    struct setup_identity who;

    if (file->cluster.external_tls)
        return (struct setup_tls){SETUP_EXTERNAL_CA, SETUP_EXTERNAL_CERT, SETUP_EXTERNAL_KEY};
    who = setup_identity(plan, file->host, login_of(holder));
    return (struct setup_tls){SETUP_CA, who.cert, who.key};
}

static const char *content(struct setup_plan *plan, const struct setup_join_file *file,
                           const char *name)
{
    return setup_text(plan, "%s", gtm_json_str(file->files, name, ""));
}

struct setup_tls setup__etcd_login(struct setup_plan *plan, const struct setup_join_file *file,
                                   enum setup_holder holder)
{
    struct setup_tls names = login_names(plan, file, holder);
    const struct setup_pair *pair = &file->pairs[login_of(holder)];

    if (!file->cluster.external_tls)
        return (struct setup_tls){content(plan, file, SETUP_CA), pair->cert, pair->key};
    return (struct setup_tls){content(plan, file, names.ca), content(plan, file, names.cert),
                              content(plan, file, names.key)};
}

const char *setup__folder_of(const struct setup_join_file *file, enum setup_holder holder)
{
    if (holder == SETUP_FOR_AGENT)
        return file->mysql_agent ? SETUP_MYSQL_KEYS : SETUP_AGENT_KEYS;
    if (holder == SETUP_FOR_PROXY)
        return SETUP_PROXY_KEYS;
    return holder == SETUP_FOR_ETCD ? SETUP_ETC "/etcd" : SETUP_ETC;
}

const char *setup__agent_file(const struct setup_join_file *file)
{
    return file->mysql_agent ? SETUP_MYSQL_FILE : SETUP_AGENT_FILE;
}

const char *setup__agent_unit(const struct setup_join_file *file)
{
    return file->mysql_agent ? "gtm-agent-mysql.service" : "gtm-agent.service";
}

static const char *owner_of(const struct setup_join_file *file, enum setup_holder holder)
{
    if (holder == SETUP_FOR_AGENT)
        return file->mysql_agent ? "mysql" : "postgres";
    return holder == SETUP_FOR_ETCD ? "etcd" : holder == SETUP_FOR_PROXY ? "gtm-proxy" : "gtm";
}

void setup__add_pair(struct setup_plan *plan, const struct setup_join_file *file,
                     enum setup_holder holder)
{
    const char *folder = setup__folder_of(file, holder);
    struct setup_identity who = setup_identity(plan, file->host, holder);

    if (file->pairs[holder].due)
        setup_add(plan, (struct setup_step){.action = SETUP_PAIR,
                                            .path = setup_text(plan, "%s/%s", folder, who.cert),
                                            .text = file->pairs[holder].cert,
                                            .key_path = setup_text(plan, "%s/%s", folder, who.key),
                                            .key = file->pairs[holder].key,
                                            .owner = owner_of(file, holder),
                                            .mode = 0600});
}

void setup__add_keys(struct setup_plan *plan, const struct setup_join_file *file,
                     enum setup_holder holder)
{
    const char *const names[] = {SETUP_CA, SETUP_SECRET, SETUP_EXTERNAL_CA, SETUP_EXTERNAL_CERT,
                                 SETUP_EXTERNAL_KEY};
    size_t count = holder == SETUP_FOR_ETCD ? 1 : file->cluster.external_tls ? 5 : 2;
    const char *folder = setup__folder_of(file, holder);

    setup_add_folder(plan, folder, 0755);
    for (size_t i = 0; i < count; i++)
        if (holder != SETUP_FOR_PROXY || strcmp(names[i], SETUP_SECRET) != 0)
            setup_add_file(
                plan, i == 0 && file->pairs[holder].new_ca ? SETUP_REPLACE : SETUP_CREATE,
                setup_text(plan, "%s/%s", folder, names[i]), owner_of(file, holder), 0600,
                holder == SETUP_FOR_ETCD && file->etcd_trust != NULL
                    ? file->etcd_trust
                    : content(plan, file, names[i]));
    setup__add_pair(plan, file, holder);
    if (holder == SETUP_FOR_NODE)
        setup__add_pair(plan, file, SETUP_FOR_CLIENT);
}

void setup__add_description(struct setup_plan *plan, const struct setup_join_file *file)
{
    struct setup_cluster alone = file->cluster;

    alone.hosts[0] = *file->host;
    alone.count = 1;
    setup_add_file(plan, SETUP_REPLACE, SETUP_ETC "/" GTM_HOST_FILE, "root", 0644,
                   setup_print(plan, &alone, NULL, NULL));
}

bool setup__has_only_proxy_key(const struct setup_join_file *file)
{
    return gtm_json_bool(file->root, "only_proxy_key", false);
}

const char *setup__proxy_key(struct setup_plan *plan, const struct setup_join_file *file)
{
    const char *secret = content(plan, file, SETUP_SECRET);

    return setup__has_only_proxy_key(file) ? secret : setup_derive_proxy_key(plan, secret);
}

bool setup__needs_secret_key(const struct setup_join_file *file)
{
    glob_t found = {0};
    int rc = glob(SETUP_ETC "/{,*/}*.yaml", GLOB_BRACE, NULL, &found);
    /* The file of an earlier version does not say what the host is for. */
    bool needed = file->host->role != SETUP_AGENT_ONLY || (rc != 0 && rc != GLOB_NOMATCH) ||
                  !gtm_json_bool(file->root, "only_proxy_key", true);

    for (size_t i = 0; i < found.gl_pathc; i++)
        needed |=
            strncmp(found.gl_pathv[i], SETUP_PROXY_KEYS "/", strlen(SETUP_PROXY_KEYS "/")) != 0;
    globfree(&found);
    return needed && !setup__has_only_proxy_key(file);
}

void setup__set_key(struct setup_plan *plan, struct setup_join_file *file, const char *key,
                    bool only_proxy_key)
{
    gtm_json_add_str(gtm_json_without(gtm_json_get(file->root, "files"), SETUP_SECRET),
                     SETUP_SECRET, key);
    gtm_json_add_bool(gtm_json_without(file->root, "only_proxy_key"), "only_proxy_key",
                      only_proxy_key);
    file->text = setup_json_text(plan, file->root);
}

size_t setup__etcd_urls(struct setup_plan *plan, const struct setup_join_file *file,
                        const char *ret[SETUP_ETCD_MAX])
{
    const struct setup_cluster *cluster = &file->cluster;
    size_t count = 0;

    for (; count < cluster->external_count; count++)
        ret[count] = cluster->external[count];
    /* A node finds the nearest of the other regions by itself. */
    for (int distance = 0; distance <= (file->learned_count > 0 ? 0 : 2); distance++)
        for (size_t i = 0; i < cluster->count && count < SETUP_ETCD_MAX; i++) {
            const struct setup_host *host = &cluster->hosts[i];
            if (host->etcd != SETUP_NO_MEMBER &&
                distance == (host != file->host) + (strcmp(host->region, file->host->region) != 0))
                ret[count++] =
                    setup_url(plan, distance == 0 ? setup_own_address(host) : host->address,
                              SETUP_CLIENT_PORT);
        }
    for (size_t i = 0; i < file->learned_count && count < SETUP_ETCD_MAX; i++)
        if (strcmp(file->learned[i], file->host->address) != 0)
            ret[count++] = setup_url(plan, file->learned[i], SETUP_CLIENT_PORT);
    return count;
}

const char *setup__common_sections(struct setup_plan *plan, const struct setup_join_file *file,
                                   enum setup_holder holder, const char *keys)
{
    struct setup_tls login = login_names(plan, file, holder);
    const char *urls[SETUP_ETCD_MAX];
    size_t count = setup__etcd_urls(plan, file, urls);
    struct setup_identity who = setup_identity(plan, file->host, holder);
    struct gtm_buf out = {0};

    gtm_buf_addf(&out, "node: {name: %s, region: \"%s\"}\netcd:\n  endpoints: [", who.name,
                 file->host->region);
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(&out, "%s\"%s\"", i > 0 ? ", " : "", urls[i]);
    gtm_buf_adds(&out, "]\n");
    if (count > 0 && strncmp(urls[0], "https:", 6) == 0)
        gtm_buf_addf(&out, "  tls: {ca: %s%s, cert: %s%s, key: %s%s}\n", keys, login.ca, keys,
                     login.cert, keys, login.key);
    if (holder == SETUP_FOR_NODE && file->host->etcd != SETUP_NO_MEMBER)
        gtm_buf_adds(&out, "  move_leader: true\n");
    if (holder != SETUP_FOR_PROXY)
        gtm_buf_addf(&out, "secret_key: {file: %s" SETUP_SECRET "}\n", keys);
    return setup_take(plan, &out);
}

bool setup__open_host(struct setup_plan *plan, const char *hint, struct setup_join_file *ret)
{
    const char *text = setup__lock_host(plan) ? setup__read(plan, SETUP_HOST_FILE) : NULL;

    if (text == NULL && !setup_refused(plan))
        setup_refuse(plan, hint,
                     "this host has not joined a cluster: there is no " SETUP_HOST_FILE);
    return text != NULL && setup_parse_join_file(plan, SETUP_HOST_FILE, text, ret);
}
