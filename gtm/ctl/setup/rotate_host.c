/* SPDX-License-Identifier: Apache-2.0
 *
 * A host's part of cert rotate. It changes the files that the host's node files name, and leaves
 * the CAs in them alone that the owner has added. See rotate.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/sha.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/rotate.h"
#include "gtm/ctl/setup/trust_int.h"
#include "gtm/model/tables/node.h"

#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Every CA of unfinished rotations. SETUP_HOST_FILE forgets the old one before it is dropped. */
#define CAS_FILE SETUP_ETC "/rotation-cas.crt"
/* An old certificate and its key, with which the last phase sees that the node refuses them. */
#define PROBE_FILE SETUP_ETC "/rotation-probe.key"
#define KEY_DIGITS 64
#define KEYS_MAX   4 /* in a file, as gtm/coord/secret.h reads them */

const char *const setup_phase_words[SETUP_PHASES] = {"check", "accept", "issue", "reencrypt",
                                                     "retire"};

struct facts {
    enum setup_phase phase;
    bool force;
    struct setup_join_file now, next; /* SETUP_HOST_FILE, and what is to replace it */
    const char *new_ca, *new_key;
    const char *cas; /* the old ones and the new one */
    bool issued;     /* `now` is from the new CA */
    struct gtm_json *report;
};

static bool is_from(struct setup_plan *plan, const char *chain, const char *cas)
{
    for (const char *cert; chain != NULL && (cert = setup__next_cert(plan, &chain)) != NULL;)
        if (setup__cert_kind(cert, cas) != SETUP_CERT_FOREIGN)
            return true;
    return false;
}

/* ---- the contents of files in each phase ---- */

/* `added` is the new CA, or for etcd the new trust list. */
static const char *next_cas(struct setup_plan *plan, const struct facts *facts, const char *before,
                            const char *added)
{
    struct gtm_buf kept = {0};

    if (!is_from(plan, before, facts->new_ca)) {
        if (facts->phase > SETUP_ACCEPT)
            setup_refuse(plan, "Repeat the whole command.", "this host does not accept the new CA");
        return setup_text(plan, "%s\n%s", before, added);
    }
    if (facts->phase != SETUP_RETIRE)
        return before;
    for (const char *cert; (cert = setup__next_cert(plan, &before)) != NULL;)
        if (is_from(plan, cert, facts->new_ca) || !is_from(plan, cert, facts->cas))
            gtm_buf_adds(&kept, cert);
    return setup_take(plan, &kept);
}

/* The first key of the file encrypts. */
static const char *next_keys(struct setup_plan *plan, const struct facts *facts, const char *path,
                             const char *before, const char *new_key)
{
    const char *at = strstr(before, new_key);

    if (at == NULL && strlen(before) / KEY_DIGITS >= KEYS_MAX)
        setup_refuse(plan, "Finish one of them, in the folder where it was begun.",
                     "%s holds the keys of too many unfinished rotations", path);
    if (facts->phase == SETUP_RETIRE)
        return setup_text(plan, "%s\n", new_key);
    if (at == NULL)
        return setup_text(plan, "%s\n%s\n", before, new_key);
    if (facts->phase != SETUP_ISSUE || at == before)
        return before;
    return setup_text(plan, "%s\n%.*s%s", new_key, (int)(at - before), before, at + KEY_DIGITS);
}

/* The file keeps its owner and mode, and a link stays a link. */
static void rewrite(struct setup_plan *plan, const char *path, const char *text)
{
    char real[PATH_MAX];
    struct stat st;
    const struct passwd *user =
        realpath(path, real) != NULL && stat(real, &st) == 0 ? getpwuid(st.st_uid) : NULL;

    if (user == NULL || (user->pw_gid != st.st_gid && (st.st_mode & 044) == 040)) {
        setup_refuse(plan, "Give it to the user of its service, with mode 0600.",
                     "%s cannot be replaced without changing who may read it", path);
        return;
    }
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].action == SETUP_REPLACE && strcmp(plan->steps[i].path, real) == 0)
            return;
    setup_add_file(plan, SETUP_REPLACE, setup_text(plan, "%s", real),
                   setup_text(plan, "%s", user->pw_name), st.st_mode & 0777, text);
}

/* ---- nodes and agents ---- */

static bool is_renewed_here(struct setup_plan *plan, const struct facts *facts, const char *path)
{
    for (enum setup_holder holder = SETUP_FOR_NODE; holder < SETUP_HOLDERS; holder++) {
        struct setup_identity who = setup_identity(plan, facts->now.host, holder);
        const char *folder = setup__folder_of(&facts->now, holder);
        if (who.needed && strcmp(path, setup_text(plan, "%s/%s", folder, who.cert)) == 0)
            return gtm_renewal_read(path).automatic;
    }
    return false;
}

static bool would_be_shut_out(struct setup_plan *plan, const struct facts *facts, const char *path)
{
    const char *chain = path != NULL ? setup__read(plan, path) : NULL;

    return is_from(plan, chain, facts->cas) && !is_from(plan, chain, facts->new_ca) &&
           !is_renewed_here(plan, facts, path);
}

static void check_certificate(struct setup_plan *plan, const struct facts *facts, const char *path)
{
    if (would_be_shut_out(plan, facts, path))
        setup_refuse(
            plan,
            "Use the host's own certificate: delete that file, name the usual one in the "
            "node file, and run: gtmctl cert renew",
            "%s is from the old CA, but this host does not renew it, so it would be shut out",
            path);
}

/* Agents of Redis and Patroni are always set up by hand. Such a certificate only opens etcd, so the
 * host's issuer can replace it. It lasts a year, since no timer renews it. */
static void plan_own_agent(struct setup_plan *plan, const struct facts *facts,
                           const struct gtm_node *node)
{
    const char *cert = setup__read(plan, node->etcd.cert), *key = setup__read(plan, node->etcd.key);
    struct setup_identity issuer, who;

    if (key == NULL || is_renewed_here(plan, facts, node->etcd.cert))
        return;
    if (!would_be_shut_out(plan, facts, node->etcd.cert) &&
        (!is_from(plan, cert, facts->new_ca) || setup__cert_serves(cert, key, NULL)))
        return;
    if (facts->phase == SETUP_ISSUE) {
        issuer = setup_identity(plan, facts->now.host, SETUP_FOR_ISSUER);
        who = setup_identity(plan, facts->now.host, SETUP_FOR_AGENT);
        const char *chain = gtm_json_str(facts->next.files, issuer.cert, "");
        key = setup__new_key(plan);
        cert = setup__sign(plan, chain, gtm_json_str(facts->next.files, issuer.key, ""), &who, key,
                           setup__from_now(SETUP_YEAR_MS));
        plan->failed |= cert == NULL;
        cert = setup_text(plan, "%s%s", cert != NULL ? cert : "", chain);
    }
    if (strcmp(node->etcd.cert, node->etcd.key) == 0)
        cert = setup_text(plan, "%s%s", cert, facts->phase == SETUP_ISSUE ? key : "");
    rewrite(plan, node->etcd.cert, cert);
    rewrite(plan, node->etcd.key, key);
}

static void report_agents(struct setup_plan *plan, const struct facts *facts,
                          const struct gtm_node *node)
{
    for (size_t i = 0; i < node->members_count; i++)
        gtm_json_add_bool(
            facts->report,
            setup_text(plan, "%s/%s", node->members[i].group, node->members[i].member), true);
    for (size_t i = 0; i < node->poolers_count; i++)
        gtm_json_add_bool(
            facts->report,
            setup_text(plan, "%s/%s", node->poolers[i].group,
                       node->poolers[i].name != NULL ? node->poolers[i].name : node->name),
            true);
}

/* `usual`: a setup command has written the node file. Another one may serve another cluster. */
static void plan_service(struct setup_plan *plan, const struct facts *facts,
                         const struct gtm_node *node, bool usual)
{
    const char *const ca_paths[] = {node->etcd.ca, node->api.ca};
    const char *own = gtm_json_str(facts->now.files, SETUP_SECRET, "");
    const char *keys = node->secret_key != NULL && access(node->secret_key, F_OK) == 0
                           ? setup__read(plan, node->secret_key)
                           : NULL;
    bool has_key = keys != NULL && strstr(keys, setup_text(plan, "%.*s", KEY_DIGITS, own)) != NULL;
    const char *new_key = facts->new_key;

    if (!has_key && keys != NULL && strstr(keys, setup__proxy_key(plan, &facts->now)) != NULL) {
        has_key = true;
        new_key = setup_text(plan, "%.*s", KEY_DIGITS, setup__proxy_key(plan, &facts->next));
    }
    if (has_key)
        rewrite(plan, node->secret_key, next_keys(plan, facts, node->secret_key, keys, new_key));
    else if (usual && node->secret_key != NULL)
        setup_refuse(plan, "Name a file with the key of " SETUP_HOST_FILE " there.",
                     "the secret_key of %s is not a file with the cluster's key", node->path);
    for (size_t i = 0; i < 2; i++) {
        const char *cas = ca_paths[i] != NULL ? setup__read(plan, ca_paths[i]) : NULL;
        if (is_from(plan, cas, facts->cas))
            rewrite(plan, ca_paths[i], next_cas(plan, facts, cas, facts->new_ca));
    }
    if (!usual && node->etcd.cert != NULL && node->etcd.key != NULL)
        plan_own_agent(plan, facts, node);
    else
        check_certificate(plan, facts, node->etcd.cert);
    check_certificate(plan, facts, node->api.cert);
    if (has_key || node->secret_key == NULL)
        report_agents(plan, facts, node);
}

static void plan_services(struct setup_plan *plan, const struct facts *facts)
{
    glob_t found = {0};

    plan->failed |= glob(SETUP_ETC "/*.yaml", 0, NULL, &found) == GLOB_NOSPACE ||
                    glob(SETUP_ETC "/*/*.yaml", GLOB_APPEND, NULL, &found) == GLOB_NOSPACE;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        bool usual = strcmp(path, SETUP_NODE_FILE) == 0 ||
                     strcmp(path, setup__agent_file(&facts->now)) == 0 ||
                     strncmp(path, SETUP_PROXY_KEYS "/", strlen(SETUP_PROXY_KEYS "/")) == 0;
        struct gtm_diags diags = {0};
        struct gtm_node *node = gtm_node_load(path, &diags);
        if (node != NULL)
            plan_service(plan, facts, node, usual);
        else if (usual)
            setup_refuse(plan, "Fix that file first.", "%s has errors: %s", path,
                         diags.count > 0 ? diags.items[0].text : "out of memory");
        gtm_node_free(node);
        gtm_diags_fini(&diags);
    }
    globfree(&found);
}

/* ---- etcd ---- */

static void plan_member(struct setup_plan *plan, const struct facts *facts)
{
    const struct setup_cluster *cluster = &facts->next.cluster;
    const struct setup_host *host = facts->now.host;
    const char *voters[SETUP_ETCD_MAX];
    const char *before = setup__read(plan, SETUP_ETCD_TRUST);
    struct setup_identity who = setup_identity(plan, facts->now.host, SETUP_FOR_ETCD);
    struct gtm_buf members = {0};

    check_certificate(plan, facts, setup_text(plan, SETUP_ETC "/etcd/%s", who.cert));
    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].etcd != SETUP_NO_MEMBER)
            gtm_buf_addf(&members, SETUP_INPUT_MEMBER "%s\n",
                         setup_url(plan, cluster->hosts[i].address, SETUP_PEER_PORT));
    size_t count = setup__check_members(plan, setup_take(plan, &members), host, voters);
    if (count < 3 && !facts->force && !setup_refused(plan))
        setup_refuse(plan,
                     "Add --force if etcd may pause twice for some seconds. DNS answers meanwhile.",
                     "etcd has fewer than three members, so a restart costs its quorum");
    const char *wanted = next_cas(plan, facts, before != NULL ? before : "",
                                  gtm_json_str(facts->next.files, SETUP_TRUST, ""));
    if (facts->phase == SETUP_CHECK || setup__member_trusts(plan, host, wanted))
        return;
    setup_add_file(plan, SETUP_REPLACE, SETUP_ETCD_TRUST, "etcd", 0600, wanted);
    setup__add_restart(plan, host, wanted, voters, count);
}

/* The owner of an etcd with certificates from the cluster's CA takes its steps between ours. */
static void check_own_etcd(struct setup_plan *plan, const struct facts *facts)
{
    const struct setup_cluster *cluster = &facts->next.cluster;
    struct setup_tls tls = setup__etcd_login(plan, &facts->next, SETUP_FOR_AGENT);
    bool issue = facts->phase == SETUP_ISSUE;

    tls.ca = issue ? facts->cas : facts->new_ca;
    for (size_t i = 0; !cluster->external_tls && i < cluster->external_count; i++) {
        struct setup_answer answer =
            setup__etcd_ask(plan, &tls, setup_text(plan, "%s/version", cluster->external[i]), NULL);
        gtm_json_free(answer.json);
        if (answer.error != NULL)
            setup_refuse(plan,
                         issue ? "Add " SETUP_STAGED "/" SETUP_TRUST " to the CAs that its members "
                                 "trust, and restart them one at a time."
                               : "Give each member a certificate from: gtmctl cert make etcd NAME "
                                 "ADDRESS -d FOLDER/" SETUP_STAGED,
                         "your etcd at %s does not work with the new CA yet: %s",
                         cluster->external[i], answer.error);
    }
}

/* ---- the phases ---- */

static const char *key_id(struct setup_plan *plan, const char *key)
{
    char digest[GTM_SHA256_HEX_BYTES] = "";
    uint8_t bytes[KEY_DIGITS / 2];
    size_t len = 0;

    plan->failed |=
        !gtm_hex_read(key, bytes, sizeof(bytes), &len) || !gtm_sha256_hex(bytes, len, digest);
    return setup_text(plan, "%.8s", digest);
}

static void set_goal(struct setup_plan *plan, const struct facts *facts,
                     struct setup_rotate_goal *ret)
{
    const struct setup_pair *pair = &facts->next.pairs[SETUP_FOR_NODE];
    const char *probe = facts->phase == SETUP_RETIRE ? setup__read(plan, PROBE_FILE) : NULL;
    struct setup_identity who = setup_identity(plan, facts->now.host, SETUP_FOR_NODE);

    ret->key_id = key_id(plan, facts->new_key);
    ret->old_cas = setup_fingerprints(plan, facts->cas, facts->new_ca);
    ret->new_ca = setup_fingerprints(plan, facts->new_ca, "");
    if (!who.needed || !is_renewed_here(plan, facts, setup_text(plan, SETUP_ETC "/%s", who.cert)))
        return;
    ret->api = setup_url(plan, setup_own_address(facts->now.host), SETUP_API_PORT);
    ret->accepted = (struct setup_tls){facts->phase == SETUP_ACCEPT ? facts->cas : facts->new_ca,
                                       pair->cert, pair->key};
    if (probe != NULL && !is_from(plan, probe, facts->new_ca))
        ret->refused = (struct setup_tls){facts->new_ca, probe, probe};
}

static void plan_phase(struct setup_plan *plan, const struct facts *facts)
{
    const struct setup_pair *old = &facts->now.pairs[SETUP_FOR_NODE];

    plan->tls = setup__etcd_login(plan, &facts->now, SETUP_FOR_AGENT);
    /* No member drops the old CA before all have shown a certificate from the new one. */
    plan->tls.ca = facts->phase == SETUP_RETIRE ? facts->new_ca : facts->cas;
    if (facts->phase == SETUP_ACCEPT && !facts->issued) {
        setup_add_file(plan, SETUP_REPLACE, CAS_FILE, "root", 0644, facts->cas);
        if (old->cert != NULL && access(PROBE_FILE, F_OK) != 0)
            setup_add_file(plan, SETUP_CREATE, PROBE_FILE, "root", 0600,
                           setup_text(plan, "%s%s", old->cert, old->key));
    }
    if (facts->phase == SETUP_RETIRE && !facts->issued)
        setup_refuse(plan, "Repeat the whole command.", "this host still has its old issuer");
    if (facts->phase >= SETUP_ISSUE)
        check_own_etcd(plan, facts);
    if (facts->phase == SETUP_REENCRYPT)
        return;
    plan_services(plan, facts);
    if (facts->now.host->etcd != SETUP_NO_MEMBER && facts->phase != SETUP_ISSUE)
        plan_member(plan, facts);
    if (facts->phase != SETUP_ISSUE)
        return;
    /* From here on, the timer would also finish the renewal. */
    setup_add_file(plan, SETUP_REPLACE, SETUP_HOST_FILE, "root", 0600, facts->next.text);
    for (enum setup_holder holder = SETUP_FOR_NODE; holder < SETUP_HOLDERS; holder++)
        if (access(setup__folder_of(&facts->next, holder), F_OK) == 0)
            setup__add_pair(plan, &facts->next, holder);
}

static bool gather(struct setup_plan *plan, const char *input, struct facts *facts)
{
    struct setup_join_file *now = &facts->now, *next = &facts->next;

    if (!setup__open_host(plan, "Join it, or run: gtmctl host remove HOST", now) ||
        !setup_parse_join_file(plan, "standard input", input, next))
        return false;
    if (strcmp(now->cluster.id, next->cluster.id) != 0 ||
        strcmp(now->host->name, next->host->name) != 0 ||
        strcmp(now->host->address, next->host->address) != 0)
        return setup_refuse(plan, "Check --ssh and your settings of ssh.",
                            "the command was meant for another host, but has reached %s of the "
                            "cluster %s",
                            now->host->name, now->cluster.name);
    const char *earlier = setup__read(plan, CAS_FILE), *ca = gtm_json_str(now->files, SETUP_CA, "");
    facts->new_ca = setup_text(plan, "%s", gtm_json_str(next->files, SETUP_CA, ""));
    facts->new_key =
        setup_text(plan, "%.*s", KEY_DIGITS, gtm_json_str(next->files, SETUP_SECRET, ""));
    facts->issued = is_from(plan, ca, facts->new_ca);
    facts->cas = earlier != NULL ? earlier : "";
    for (int i = 0; i < 2; i++, ca = facts->new_ca)
        if (strstr(facts->cas, ca) == NULL)
            facts->cas = setup_text(plan, "%s%s", facts->cas, ca);
    setup__find_agent(plan, now);
    next->mysql_agent = now->mysql_agent;
    bool ok =
        setup__gather_pairs(plan, SETUP_HOST_FILE, now, false) &&
        (facts->phase == SETUP_CHECK || setup__gather_pairs(plan, "standard input", next, false));
    gtm_buf_clear(&plan->notes); /* about renewals */
    return ok;
}

void setup_rotate_host(struct setup_plan *plan, enum setup_phase phase, const char *input,
                       bool force, struct gtm_json *report, struct setup_rotate_goal *ret)
{
    static const char *const external[] = {SETUP_EXTERNAL_CA, SETUP_EXTERNAL_CERT,
                                           SETUP_EXTERNAL_KEY};
    struct facts facts = {
        .phase = phase, .force = force, .report = gtm_json_add_object(report, "agents")};

    if (gather(plan, input, &facts)) {
        gtm_json_add_bool(report, "needs_secret_key", setup__needs_secret_key(&facts.now));
        plan_phase(plan, &facts);
        if (phase != SETUP_CHECK)
            set_goal(plan, &facts, ret);
        for (size_t i = 0; facts.now.cluster.external_tls && i < 3; i++)
            gtm_json_add_str(report, external[i],
                             setup__read(plan, setup_text(plan, SETUP_ETC "/%s", external[i])));
    }
    setup_join_file_fini(&facts.now);
    setup_join_file_fini(&facts.next);
}

const char *setup_rotate_try_api(struct setup_plan *plan, const struct setup_rotate_goal *goal)
{
    if (goal->api == NULL)
        return NULL;
    const char *url = setup_text(plan, "%s/api/v1/node", goal->api);
    struct setup_answer answer = setup__etcd_ask(plan, &goal->accepted, url, NULL);

    gtm_json_free(answer.json);
    if (answer.error != NULL)
        return setup_text(plan, "%s does not work with the new CA: %s", goal->api, answer.error);
    if (goal->refused.cert == NULL)
        return NULL;
    answer = setup__etcd_ask(plan, &goal->refused, url, NULL);
    gtm_json_free(answer.json);
    return answer.status == 0 && !answer.silent
               ? NULL
               : setup_text(plan, "%s still accepts the old CA", goal->api);
}

const char *setup_rotate_try_secrets(struct setup_plan *plan, const struct setup_rotate_goal *goal,
                                     const struct gtm_json *certificates)
{
    const struct gtm_json *node = gtm_json_first(gtm_json_get(certificates, "secret_keys"));

    if (node == NULL)
        return "the node does not report its secret key";
    for (; node != NULL; node = gtm_json_next(node)) {
        const char *name = gtm_json_str(node, "node", "");
        if (strcmp(gtm_json_str(node, "id", goal->key_id), goal->key_id) != 0)
            return setup_text(plan, "the node %s does not use the new secret key", name);
        if (gtm_json_i64(node, "old_secrets", 1) != 0)
            return setup_text(plan, "the node %s sees secrets that still need the old key", name);
    }
    return NULL;
}

void setup_rotate_forget(void)
{
    (void)unlink(PROBE_FILE);
    (void)unlink(CAS_FILE);
}
