/* SPDX-License-Identifier: Apache-2.0
 *
 * See cluster.h.
 */
#include "gtm/ctl/setup/cluster.h"

#include "gtm/base/hex.h"
#include "gtm/base/idn.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/model/schema/schema_forms.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#define ZONE_MAX 200 /* characters; names within the zone need the rest */

static const char *const role_words[] = {"node", "witness", "agent", NULL};
static const char *const membership_words[] = {"none", "first", "later", NULL};

/* ---- what users type ---- */

bool setup_name_ok(struct setup_plan *plan, const char *what, const char *text)
{
    struct gtm_error err = {0};

    return gtm_form_name.parse(text, NULL, &err) == GTM_OK ||
           setup_refuse(plan,
                        "A name has up to 63 lower-case letters and digits, and may have '-', '_' "
                        "and '.' inside.",
                        "'%.80s' cannot be the name of %s", text, what);
}

bool setup_set_zone(struct setup_plan *plan, struct setup_cluster *cluster, const char *text)
{
    char ascii[GTM_IDN_MAX];
    struct gtm_error err = {0};
    struct gtm_buf zone = {0};

    if (gtm_idn_needed(text, strlen(text)) &&
        gtm_idn_name(text, strlen(text), false, ascii, &err) == GTM_OK)
        text = ascii;
    if (strlen(text) > ZONE_MAX || gtm_form_zone.parse(text, NULL, &err) != GTM_OK)
        return setup_refuse(plan, "Give a domain of up to 200 characters, such as gtm.example.com.",
                            "'%.80s' cannot be the name of the zone", text);
    for (; *text != 0 && strcmp(text, ".") != 0; text++)
        gtm_buf_addc(&zone, (char)tolower((unsigned char)*text));
    cluster->zone = setup_take(plan, &zone);
    return true;
}

bool setup_add_external(struct setup_plan *plan, struct setup_cluster *cluster, const char *url)
{
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;

    if (scheme == 0 || strpbrk(url, "\"\\$") != NULL || !gtm_host_port_ok(url + scheme))
        return setup_refuse(plan, "Write it like https://192.0.2.5:2379, without a path.",
                            "'%.80s' is not the client URL of an etcd", url);
    if (cluster->external_count == SETUP_ETCD_MAX)
        return setup_refuse(plan, "Name fewer members.", "etcd can have %d URLs at most",
                            SETUP_ETCD_MAX);
    cluster->external[cluster->external_count++] = setup_text(plan, "%s", url);
    return true;
}

/* The usual spelling of an address at which other hosts can reach one host, or NULL. */
static const char *unicast(struct setup_plan *plan, const char *text)
{
    char usual[INET6_ADDRSTRLEN];
    struct in6_addr v6;
    uint8_t v4[4];

    if (inet_pton(AF_INET, text, v4) == 1)
        return v4[0] != 0 && v4[0] < 224 ? setup_text(plan, "%s", text) : NULL;
    if (inet_pton(AF_INET6, text, &v6) != 1 || IN6_IS_ADDR_UNSPECIFIED(&v6) ||
        IN6_IS_ADDR_MULTICAST(&v6) || IN6_IS_ADDR_LINKLOCAL(&v6) || IN6_IS_ADDR_V4MAPPED(&v6) ||
        inet_ntop(AF_INET6, &v6, usual, sizeof(usual)) == NULL)
        return NULL;
    return setup_text(plan, "%s", usual);
}

static bool make_host(struct setup_plan *plan, const char *region, const char *address,
                      struct setup_host *ret)
{
    *ret = (struct setup_host){.region = setup_text(plan, "%s", region),
                               .address = unicast(plan, address)};
    if (ret->address == NULL) {
        setup_refuse(plan,
                     "Give the IPv4 or IPv6 address at which the other hosts reach it, without a "
                     "port. Host names are not taken, since gtm must work while DNS does not.",
                     "'%.80s' is not the address of a host", address);
        return false;
    }
    if (strlen(region) > SETUP_REGION_MAX)
        return setup_refuse(plan, "Choose a shorter one.",
                            "the name of a region can have %d characters at most, unlike '%.80s'",
                            SETUP_REGION_MAX, region);
    return setup_name_ok(plan, "a region", region);
}

static bool set_other_address(struct setup_plan *plan, const struct setup_host *host,
                              const char *text, const char **ret)
{
    *ret = text != NULL ? unicast(plan, text) : NULL;
    if (text != NULL &&
        (*ret == NULL || (strchr(*ret, ':') == NULL) != (strchr(host->address, ':') == NULL)))
        return setup_refuse(plan, "Use IPv4 for all addresses of a host, or IPv6 for all.",
                            "'%.80s' cannot be another address of the host at %s", text,
                            host->address);
    if (*ret != NULL && strcmp(*ret, host->address) == 0)
        *ret = NULL;
    return true;
}

bool setup_parse_host(struct setup_plan *plan, const char *text, struct setup_host *ret)
{
    static const char hint[] =
        "Write it like us-east=192.0.2.5. You may add ,public=ADDRESS and ,local=ADDRESS.";
    const char *sign = strchr(text, '=');

    if (sign == NULL) {
        setup_refuse(plan, hint, "'%.80s' is not REGION=ADDRESS", text);
        return false;
    }
    size_t len = strcspn(sign + 1, ",");
    bool ok = make_host(plan, setup_text(plan, "%.*s", (int)(sign - text), text),
                        setup_text(plan, "%.*s", (int)len, sign + 1), ret);
    for (const char *rest = sign + 1 + len; ok && *rest != 0; rest += 1 + len) {
        len = strcspn(rest + 1, ",");
        const char *word = setup_text(plan, "%.*s", (int)len, rest + 1);
        ok = strncmp(word, "public=", 7) == 0 ? set_other_address(plan, ret, word + 7, &ret->public)
             : strncmp(word, "local=", 6) == 0
                 ? set_other_address(plan, ret, word + 6, &ret->local)
                 : setup_refuse(plan, hint, "'%.80s' is not an option of a host", word);
    }
    return ok;
}

const struct setup_host *setup_host_named(const struct setup_cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (strcmp(cluster->hosts[i].name, name) == 0)
            return &cluster->hosts[i];
    return NULL;
}

const struct setup_host *setup_host_at(const struct setup_cluster *cluster, const char *address)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (strcmp(cluster->hosts[i].address, address) == 0)
            return &cluster->hosts[i];
    return NULL;
}

static bool fits(struct setup_plan *plan, const struct setup_cluster *cluster,
                 const struct setup_host *host)
{
    size_t members = host->etcd != SETUP_NO_MEMBER;

    for (size_t i = 0; i < cluster->count; i++)
        members += cluster->hosts[i].etcd != SETUP_NO_MEMBER;
    if (cluster->count == SETUP_HOSTS_MAX || members > SETUP_ETCD_MAX)
        return setup_refuse(plan, "Remove the hosts that are gone: gtmctl host remove HOST",
                            "a cluster can list %d hosts at most, %d of them with etcd",
                            SETUP_HOSTS_MAX, SETUP_ETCD_MAX);
    if (members > 0 && cluster->external_count > 0)
        return setup_refuse(plan, "Add members to that etcd yourself.",
                            "the cluster uses your own etcd, so its hosts run no member");
    if (setup_host_at(cluster, host->address) != NULL)
        return setup_refuse(plan, "Give each host its own address.",
                            "two hosts have the address %s", host->address);
    if (host->name != NULL && setup_host_named(cluster, host->name) != NULL)
        return setup_refuse(plan, "Give each host its own name.", "two hosts have the name %s",
                            host->name);
    if (cluster->count > 0 &&
        (strchr(host->address, ':') == NULL) != (strchr(cluster->hosts[0].address, ':') == NULL))
        return setup_refuse(plan, "Use IPv4 for all hosts, or IPv6 for all.",
                            "the hosts at %s and %s could not reach each other",
                            cluster->hosts[0].address, host->address);
    return true;
}

static bool is_taken(const struct setup_cluster *cluster, const char *name)
{
    EACH_ITEM(row, cluster->listed)
        if (gtm_json_is(row, "name", name))
            return true;
    return setup_host_named(cluster, name) != NULL;
}

struct setup_host *setup_add_host(struct setup_plan *plan, struct setup_cluster *cluster,
                                  struct setup_host host)
{
    if (!fits(plan, cluster, &host))
        return NULL;
    bool named = host.name != NULL;
    if (!named)
        host.name = host.region;
    for (unsigned n = 2; !named && !plan->failed && is_taken(cluster, host.name); n++)
        host.name = setup_text(plan, "%s-%u", host.region, n);
    cluster->hosts[cluster->count] = host;
    return &cluster->hosts[cluster->count++];
}

/* ---- names ---- */

const char *setup_swap_address(struct setup_plan *plan, const char *text, const char *from,
                               const char *to)
{
    const char *inner = strchr(from, ':') != NULL ? "0123456789abcdefABCDEF:" : "0123456789.";
    size_t len = strlen(from);
    struct gtm_buf out = {0};

    for (const char *at = text; *at != 0;) {
        bool found = strncmp(at, from, len) == 0 && (at == text || strchr(inner, at[-1]) == NULL) &&
                     (at[len] == 0 || strchr(inner, at[len]) == NULL);
        if (found)
            gtm_buf_adds(&out, to);
        else
            gtm_buf_addc(&out, *at);
        at += found ? len : 1;
    }
    return setup_take(plan, &out);
}

const char *setup_host_port(struct setup_plan *plan, const char *address, unsigned port)
{
    return strchr(address, ':') != NULL ? setup_text(plan, "[%s]:%u", address, port)
                                        : setup_text(plan, "%s:%u", address, port);
}

const char *setup_url(struct setup_plan *plan, const char *address, unsigned port)
{
    return setup_text(plan, "https://%s", setup_host_port(plan, address, port));
}

struct setup_identity setup_identity(struct setup_plan *plan, const struct setup_host *host,
                                     enum setup_holder holder)
{
    static const char *const kinds[] = {
        [SETUP_FOR_NODE] = "gtm",     [SETUP_FOR_CLIENT] = "client", [SETUP_FOR_ETCD] = "etcd",
        [SETUP_FOR_AGENT] = "db",     [SETUP_FOR_PROXY] = "proxy",   [SETUP_HOLDERS] = "",
        [SETUP_FOR_ISSUER] = "issuer"};
    const char *name = setup_text(plan, "%s-%s", kinds[holder], host->name);
    bool has_node = host->role != SETUP_AGENT_ONLY;

    struct setup_identity who = {.name = name,
                                 .cert = setup_text(plan, "%s.pem", name),
                                 .key = setup_text(plan, "%s.key", name),
                                 .address = host->address,
                                 .local = host->local,
                                 .serves = holder == SETUP_FOR_NODE || holder == SETUP_FOR_ETCD,
                                 .issues = holder == SETUP_FOR_ISSUER};
    if (has_node && (holder == SETUP_FOR_NODE || who.issues))
        who.uri = setup_text(plan, "gtm:node/%s/gtm-%s", host->region, host->name);
    if (holder == SETUP_FOR_ETCD)
        who.needed = host->etcd != SETUP_NO_MEMBER;
    else
        who.needed =
            has_node || holder == SETUP_FOR_AGENT || holder == SETUP_FOR_PROXY || who.issues;
    return who;
}

size_t setup_file_names(struct setup_plan *plan, const struct setup_cluster *cluster,
                        const struct setup_host *host, const char *ret[SETUP_FILES_MAX])
{
    struct setup_identity who;
    size_t count = 0;

    ret[count++] = SETUP_CA;
    ret[count++] = SETUP_SECRET;
    who = setup_identity(plan, host, SETUP_FOR_ISSUER);
    ret[count++] = who.cert;
    ret[count++] = who.key;
    if (cluster->external_tls) {
        ret[count++] = SETUP_EXTERNAL_CA;
        ret[count++] = SETUP_EXTERNAL_CERT;
        ret[count++] = SETUP_EXTERNAL_KEY;
    }
    return count;
}

/* ---- the two files ---- */

struct gtm_json *setup_host_json(const struct setup_host *host)
{
    struct gtm_json *one = gtm_json_object();

    gtm_json_add_str(one, "name", host->name);
    gtm_json_add_str(one, "region", host->region);
    gtm_json_add_str(one, "address", host->address);
    if (host->local != NULL)
        gtm_json_add_str(one, "local_address", host->local);
    if (host->public != NULL)
        gtm_json_add_str(one, "public_address", host->public);
    gtm_json_add_str(one, "role", role_words[host->role]);
    gtm_json_add_str(one, "etcd", membership_words[host->etcd]);
    return one;
}

const char *setup_derive_proxy_key(struct setup_plan *plan, const char *secret)
{
    uint8_t key[32];
    char hex[2 * sizeof(key) + 1];
    size_t len = 0;

    if (!gtm_hex_read(setup_text(plan, "%.64s", secret), key, sizeof(key), &len) ||
        len != sizeof(key))
        return secret;
    plan->failed |= !gtm_derive_proxy_key(key, key);
    gtm_hex(key, sizeof(key), hex);
    return setup_text(plan, "%s\n", hex);
}

const char *setup_print(struct setup_plan *plan, const struct setup_cluster *cluster,
                        const struct setup_host *host, const struct gtm_json *files)
{
    struct gtm_json *root = gtm_json_object();
    const char *names[SETUP_FILES_MAX];

    gtm_json_add_str(root, "kind", host != NULL ? "gtm-join" : "gtm-hosts");
    gtm_json_add_i64(root, "version", SETUP_VERSION);
    gtm_json_add_str(root, "cluster", cluster->name);
    gtm_json_add_str(root, "id", cluster->id);
    gtm_json_add_str(root, "zone", cluster->zone);
    struct gtm_json *list = gtm_json_add_array(root, "external_etcd");
    for (size_t i = 0; i < cluster->external_count; i++)
        gtm_json_append_str(list, cluster->external[i]);
    gtm_json_add_bool(root, "external_etcd_tls", cluster->external_tls);
    list = gtm_json_add_array(root, "hosts");
    for (size_t i = 0; i < cluster->count; i++)
        gtm_json_append(list, setup_host_json(&cluster->hosts[i]));
    if (host != NULL) {
        gtm_json_add_str(root, "host", host->name);
        if (cluster->invitation != NULL)
            gtm_json_add_str(root, "invitation", cluster->invitation);
        if (host->role == SETUP_AGENT_ONLY)
            gtm_json_add_bool(root, "only_proxy_key", !host->has_database);
        list = gtm_json_add_object(root, "files");
        for (size_t i = 0, count = setup_file_names(plan, cluster, host, names); i < count; i++) {
            const char *text = gtm_json_str(files, names[i], "");
            bool withheld = strcmp(names[i], SETUP_SECRET) == 0 && !setup_gets_secret_key(host);
            gtm_json_add_str(list, names[i], withheld ? setup_derive_proxy_key(plan, text) : text);
        }
        if (gtm_json_str(files, SETUP_CRL, NULL) != NULL)
            gtm_json_add_str(list, SETUP_CRL, gtm_json_str(files, SETUP_CRL, ""));
        if (host->etcd != SETUP_NO_MEMBER && gtm_json_str(files, SETUP_TRUST, NULL) != NULL)
            gtm_json_add_str(list, SETUP_TRUST, gtm_json_str(files, SETUP_TRUST, ""));
    }
    const char *text = setup_json_text(plan, root);
    gtm_json_free(root);
    return text;
}

static int word_index(const char *const *words, const char *word)
{
    for (int i = 0; words[i] != NULL; i++)
        if (strcmp(words[i], word) == 0)
            return i;
    return -1;
}

/* The API's rows have the state of the member under "etcd". */
bool setup_read_host(struct setup_plan *plan, const struct gtm_json *one, struct setup_host *ret)
{
    int role = word_index(role_words, gtm_json_str(one, "role", ""));
    int etcd = word_index(membership_words,
                          gtm_json_str(one, "etcd", gtm_json_str(one, "etcd_entry", "")));
    const char *name = gtm_json_str(one, "name", "");

    if (role < 0 || etcd < 0 || (role == SETUP_AGENT_ONLY && etcd != SETUP_NO_MEMBER) ||
        strlen(name) > SETUP_REGION_MAX + 5 || !setup_name_ok(plan, "a host", name) ||
        !make_host(plan, gtm_json_str(one, "region", ""), gtm_json_str(one, "address", ""), ret))
        return false;
    ret->name = setup_text(plan, "%s", name);
    ret->role = (enum setup_role)role;
    ret->etcd = (enum setup_membership)etcd;
    return set_other_address(plan, ret, gtm_json_str(one, "local_address", NULL), &ret->local) &&
           set_other_address(plan, ret, gtm_json_str(one, "public_address", NULL), &ret->public);
}

bool setup_read_identity(struct setup_plan *plan, const struct gtm_json *root,
                         struct setup_cluster *ret)
{
    memset(ret, 0, sizeof(*ret));
    ret->name = setup_text(plan, "%s", gtm_json_str(root, "cluster", ""));
    ret->id = setup_text(plan, "%s", gtm_json_str(root, "id", ""));
    ret->external_tls = gtm_json_bool(root, "external_etcd_tls", false);
    bool ok = setup_name_ok(plan, "a cluster", ret->name) &&
              setup_name_ok(plan, "a cluster's ID", ret->id) &&
              setup_set_zone(plan, ret, gtm_json_str(root, "zone", ""));
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(root, "external_etcd"));
         ok && one != NULL; one = gtm_json_next(one))
        ok = gtm_json_as_str(one) != NULL && setup_add_external(plan, ret, gtm_json_as_str(one));
    return ok;
}

static bool read_cluster(struct setup_plan *plan, const struct gtm_json *root,
                         struct setup_cluster *ret)
{
    bool ok = setup_read_identity(plan, root, ret);
    struct setup_host host;
    size_t members = 0;

    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(root, "hosts"));
         ok && one != NULL; one = gtm_json_next(one))
        ok = setup_read_host(plan, one, &host) && setup_add_host(plan, ret, host) != NULL;
    for (size_t i = 0; i < ret->count; i++)
        members += ret->hosts[i].etcd != SETUP_NO_MEMBER;
    return ok && ret->count > 0 && members + ret->external_count > 0;
}

/* A new root, or NULL after a refusal. No refusal quotes the text, which may hold keys. */
static struct gtm_json *parse(struct setup_plan *plan, const char *source, const char *text,
                              bool join, struct setup_cluster *ret)
{
    const char *what = join ? "a join file" : "a list of hosts";
    const char *hint = join ? "Send the host's file REGION.join again, whole and unchanged."
                            : "Undo your last change to it, or restore it from a backup.";
    struct gtm_error err = {0};
    struct gtm_json *root = gtm_json_parse(text, strlen(text), &err);
    int64_t version = gtm_json_i64(root, "version", 0);

    if (text[0] == 0)
        setup_refuse(plan, hint, "%s is empty", source);
    else if (root == NULL)
        setup_refuse(plan, hint, "%s is cut off, damaged or not %s: line %u is not valid JSON",
                     source, what, err.line);
    else if (!gtm_json_is(root, "kind", join ? "gtm-join" : "gtm-hosts"))
        setup_refuse(plan, hint, "%s is not %s", source, what);
    else if (version > SETUP_VERSION)
        setup_refuse(plan, "Upgrade the packages on this machine.",
                     "%s has version %lld, and this program reads only version %d", source,
                     (long long)version, SETUP_VERSION);
    else if (version != SETUP_VERSION || !read_cluster(plan, root, ret))
        setup_refuse(plan, hint, "%s does not describe a valid cluster", source);
    else
        return root;
    gtm_json_free(root);
    return NULL;
}

bool setup_parse_hosts(struct setup_plan *plan, const char *source, const char *text,
                       struct setup_cluster *ret)
{
    struct gtm_json *root = parse(plan, source, text, false, ret);
    bool ok = root != NULL;

    gtm_json_free(root);
    return ok;
}

bool setup_parse_join_file(struct setup_plan *plan, const char *source, const char *text,
                           struct setup_join_file *ret)
{
    static const char hint[] = "Send the host's file REGION.join again, whole and unchanged.";
    const char *names[SETUP_FILES_MAX];

    ret->text = text;
    ret->root = parse(plan, source, text, true, &ret->cluster);
    if (ret->root == NULL)
        return false;
    ret->cluster.invitation = gtm_json_str(ret->root, "invitation", NULL);
    ret->files = gtm_json_get(ret->root, "files");
    ret->host = setup_host_named(&ret->cluster, gtm_json_str(ret->root, "host", ""));
    if (ret->host == NULL) {
        setup_refuse(plan, hint, "%s does not say which host it is for", source);
        return false;
    }
    for (size_t i = 0, count = setup_file_names(plan, &ret->cluster, ret->host, names); i < count;
         i++)
        if (gtm_json_str(ret->files, names[i], "")[0] == 0)
            return setup_refuse(plan, hint, "%s lacks %s", source, names[i]);
    return true;
}

void setup_join_file_fini(struct setup_join_file *file)
{
    gtm_json_free(file->root);
    file->root = NULL;
}

const struct setup_host *setup_host_of_node(struct setup_plan *plan,
                                            const struct setup_cluster *cluster, const char *node)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (strstr(node, cluster->hosts[i].name) == NULL)
            continue;
        struct setup_identity who = setup_identity(plan, &cluster->hosts[i], SETUP_FOR_NODE);
        if (who.needed && strcmp(who.name, node) == 0)
            return &cluster->hosts[i];
    }
    return NULL;
}
