/* SPDX-License-Identifier: Apache-2.0
 *
 * Looks at the host that is to join, and at the members of etcd that it can reach. See setup.h and
 * host_int.h.
 */
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/trust_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <unistd.h>

#define KNOCKS 3

/* The first one in resolv.conf(5) that a node file can name. */
static const char *find_resolver(struct setup_plan *plan)
{
    struct setup_plan aside = {0}; /* an unreadable file is no reason to refuse */
    const char *line = setup__read(&aside, "/etc/resolv.conf"), *found = NULL;

    while (found == NULL && line != NULL && *line != 0) {
        size_t len = strcspn(line, "\n");
        struct gtm_error err = {0};
        struct gtm_listen parsed;
        char word[64];
        if (sscanf(setup_text(&aside, "%.*s", (int)len, line), "nameserver %63[^ \t#;]", word) ==
                1 &&
            gtm_resolver_parse(word, &parsed, &err) == GTM_OK)
            found = setup_text(plan, "%s", word);
        line += len + (line[len] != 0);
    }
    setup_plan_fini(&aside);
    return found;
}

static void look_at_host(struct setup_plan *plan, struct setup_join_facts *facts)
{
    static const unsigned numbers[SETUP_PORTS] = {SETUP_DNS_PORT, SETUP_DNS_PORT, SETUP_API_PORT,
                                                  SETUP_CLIENT_PORT, SETUP_PEER_PORT};
    const char *address = setup_own_address(facts->file->host);
    const char *first_start = setup__read(plan, SETUP_FIRST_START);
    struct timex clock = {0};

    facts->has_node_file = access(SETUP_NODE_FILE, F_OK) == 0;
    facts->has_node_data = access(SETUP_NODE_DATA "/intent", F_OK) == 0 ||
                           access(SETUP_NODE_DATA "/state.jsonl", F_OK) == 0;
    facts->has_etcd_data = access(SETUP_ETCD_DATA "/member/wal", F_OK) == 0;
    facts->has_etcd_folder = access(SETUP_ETCD_DATA "/member", F_OK) == 0;
    facts->first_start = first_start != NULL ? first_start : "";
    facts->resolver = find_resolver(plan);
    facts->has_agent_file = access(setup__agent_file(facts->file), F_OK) == 0;
    facts->has_proxy = access(SETUP_PROXY_KEYS, F_OK) == 0;
    facts->has_token_file = access(SETUP_TOKEN_FILE, F_OK) == 0;
    facts->timer = setup__unit(plan, "gtm-renew.timer");
    facts->gtmd = setup__unit(plan, "gtmd.service");
    facts->etcd = setup__unit(plan, "gtm-etcd.service");
    facts->debian_etcd = setup__unit(plan, "etcd.service");
    facts->address_error = setup__can_bind(address, 0, SOCK_DGRAM);
    for (size_t i = 0; i < SETUP_PORTS; i++) {
        facts->ports[i].number = numbers[i];
        facts->ports[i].udp = i == 0;
        facts->ports[i].of_etcd = numbers[i] == SETUP_CLIENT_PORT || numbers[i] == SETUP_PEER_PORT;
        facts->ports[i].error =
            setup__can_bind(address, numbers[i], i == 0 ? SOCK_DGRAM : SOCK_STREAM);
    }
    facts->has_public_address = facts->file->host->public != NULL &&
                                setup__can_bind(facts->file->host->public, 0, SOCK_DGRAM) == 0;
    const char *node_file = facts->has_node_file ? setup__read(plan, SETUP_NODE_FILE) : NULL;
    facts->node_file_fits =
        node_file != NULL &&
        strstr(node_file, setup_host_port(plan, address, SETUP_API_PORT)) != NULL;
    setup__read_moved_files(plan, facts);
    facts->synchronized = adjtimex(&clock) != TIME_ERROR;
}

/* The shortest of some round trips, since a busy host only ever adds to one. */
static void measure(struct setup_peer *peer)
{
    for (int i = 0; i < KNOCKS; i++) {
        unsigned ms;
        enum setup_port port = setup__knock(peer->host->address, SETUP_PEER_PORT, &ms);
        if (port == SETUP_SILENT)
            continue;
        if (peer->port == SETUP_SILENT || ms < peer->round_trip_ms)
            peer->round_trip_ms = ms;
        peer->port = port;
    }
}

/* Returns the answer, which is the caller's, or NULL. */
static struct gtm_json *ask(struct setup_plan *plan, const struct setup_tls *tls,
                            struct setup_peer *peer, const char *path)
{
    struct setup_answer answer =
        setup__etcd_ask(plan, tls, setup_text(plan, "%s%s", peer->url, path), NULL);

    peer->answers = answer.error == NULL;
    peer->error = answer.silent ? NULL : answer.error;
    peer->ahead_s = answer.ahead_s;
    return answer.json;
}

/* Returns how many hosts may have another member of etcd. */
static size_t find_peers(struct setup_plan *plan, struct setup_join_facts *facts,
                         const struct setup_host *ret[SETUP_ETCD_MAX])
{
    const struct setup_join_file *file = facts->file;
    size_t count = 0;

    for (size_t i = 0; i < file->learned_count; i++) {
        const struct setup_host *host = setup_host_at(&file->cluster, file->learned[i]);
        facts->learned[i] = (struct setup_host){.name = setup_text(plan, "at %s", file->learned[i]),
                                                .address = file->learned[i]};
        if (host != file->host)
            ret[count++] = host != NULL ? host : &facts->learned[i];
    }
    for (size_t i = 0;
         file->learned_count == 0 && i < file->cluster.count && count < SETUP_ETCD_MAX; i++)
        if (file->cluster.hosts[i].etcd != SETUP_NO_MEMBER && &file->cluster.hosts[i] != file->host)
            ret[count++] = &file->cluster.hosts[i];
    return count;
}

/* The peer port answers without a quorum too, unlike the client port. */
static void ask_as_member(struct setup_plan *plan, struct setup_join_facts *facts)
{
    const struct setup_host *hosts[SETUP_ETCD_MAX];
    const struct setup_tls tls = setup__etcd_login(plan, facts->file, SETUP_FOR_ETCD);

    for (size_t i = 0, count = find_peers(plan, facts, hosts); i < count; i++) {
        const struct setup_host *host = hosts[i];
        struct setup_peer *peer = &facts->peers[facts->peers_count++];
        *peer = (struct setup_peer){.host = host,
                                    .url = setup_url(plan, host->address, SETUP_PEER_PORT),
                                    .source = setup__source_address(plan, host->address)};
        measure(peer);
        struct gtm_json *members =
            peer->port == SETUP_OPEN ? ask(plan, &tls, peer, "/members") : NULL;
        if (facts->members == NULL)
            facts->members = members;
        else
            gtm_json_free(members);
    }
}

/* The running cluster knows better than a join file, which may be older than store secure. */
static void find_trust(struct setup_plan *plan, const struct setup_join_facts *facts,
                       struct setup_join_file *file)
{
    const struct setup_tls tls = setup__etcd_login(plan, file, SETUP_FOR_ETCD);
    const char *given = gtm_json_str(file->files, SETUP_TRUST, NULL), *stored = NULL;
    const char *trust = setup__parse_trust(plan, setup__read(plan, SETUP_ETCD_TRUST), tls.ca);

    if (given != NULL && setup__parse_trust(plan, given, tls.ca) == NULL)
        setup_refuse(plan, "Join the host from a whole and unchanged join file, or from a token.",
                     "%s is damaged: its " SETUP_TRUST " is not valid", facts->args->source);
    /* The client port of an etcd that has never had a quorum does not answer. */
    for (size_t i = 0; trust == NULL && stored == NULL && i < facts->peers_count; i++)
        if (facts->peers[i].answers && setup__had_quorum(facts->members))
            stored = setup__fetch_trust(
                plan, &tls, setup_url(plan, facts->peers[i].host->address, SETUP_CLIENT_PORT));
    if (trust == NULL)
        trust = setup__parse_trust(plan, stored, tls.ca);
    file->etcd_trust = trust != NULL ? trust : setup__parse_trust(plan, given, tls.ca);
    if (file->etcd_trust == NULL)
        gtm_buf_adds(&plan->notes,
                     "This member of etcd also accepts the certificates of people, because an "
                     "older version has made the cluster's folder. Once all hosts have joined, run "
                     "in that folder: gtmctl store secure\n");
}

/* The member must refuse removed hosts from its first moment, and gtmd starts only later. */
static void find_revoked(struct setup_plan *plan, struct setup_join_facts *facts)
{
    const struct setup_tls tls = setup__etcd_login(plan, facts->file, SETUP_FOR_ETCD);
    struct gtm_buf serials = {0};

    for (size_t i = 0; i < facts->peers_count; i++)
        if (facts->peers[i].answers && setup__had_quorum(facts->members))
            setup__fetch_revoked(plan, &tls,
                                 setup_url(plan, facts->peers[i].host->address, SETUP_CLIENT_PORT),
                                 &serials);
    facts->revoked = setup_take(plan, &serials);
}

static void ask_as_client(struct setup_plan *plan, struct setup_join_facts *facts)
{
    const struct setup_tls tls = setup__etcd_login(plan, facts->file, SETUP_FOR_AGENT);
    const char *urls[SETUP_ETCD_MAX];

    facts->peers_count = setup__etcd_urls(plan, facts->file, urls);
    for (size_t i = 0; i < facts->peers_count; i++) {
        facts->peers[i].url = urls[i];
        gtm_json_free(ask(plan, &tls, &facts->peers[i], "/version"));
    }
}

/* False after a refusal. The caller finishes `joined`. */
static bool check_host(struct setup_plan *plan, struct setup_join_facts *facts,
                       struct setup_join_file *joined)
{
    const char *before = setup__read(plan, SETUP_HOST_FILE);

    if (before != NULL && setup_parse_join_file(plan, SETUP_HOST_FILE, before, joined)) {
        facts->joined = joined;
        facts->older = setup__issuer_validity(plan, facts->file).from_ms <
                       setup__issuer_validity(plan, joined).from_ms;
    }
    look_at_host(plan, facts);
    if (!setup_refused(plan))
        setup__check_host(plan, facts);
    return !setup_refused(plan);
}

void setup__check_preview(struct setup_plan *plan, const struct setup_join_args *args,
                          const struct setup_join_file *preview)
{
    struct setup_join_facts facts = {.args = args, .file = preview};
    struct setup_join_file joined = {0};

    if (check_host(plan, &facts, &joined))
        setup__check_time(plan, preview);
    setup_join_file_fini(&joined);
}

void setup_join(struct setup_plan *plan, const struct setup_join_args *args)
{
    struct setup_join_file file = {0}, joined = {0};
    struct setup_join_facts facts = {.args = args, .file = &file};

    bool good =
        setup_parse_join_file(plan, args->source, args->text, &file) && setup__lock_host(plan);
    if (good)
        setup__find_agent(plan, &file);
    if (good && setup__gather_pairs(plan, args->source, &file, false) &&
        check_host(plan, &facts, &joined)) {
        /* A new issuer or address must not cost a database's host the key that it has. */
        if (facts.joined != NULL && setup__needs_secret_key(&joined) &&
            strcmp(setup__proxy_key(plan, &joined), gtm_json_str(file.files, SETUP_SECRET, "")) ==
                0)
            setup__set_key(plan, &file, gtm_json_str(joined.files, SETUP_SECRET, ""), false);
        if (facts.has_agent_file && setup__has_only_proxy_key(&file))
            setup_refuse(plan, "Invite it again, with --with-database.",
                         "this host has a database, but was invited without secret.key");
        if (file.host->etcd != SETUP_NO_MEMBER) {
            ask_as_member(plan, &facts);
            find_trust(plan, &facts, &file);
            find_revoked(plan, &facts);
        } else {
            ask_as_client(plan, &facts);
        }
        setup__plan_join(plan, &facts);
    }
    gtm_json_free(facts.members);
    setup_join_file_fini(&joined);
    setup_join_file_fini(&file);
}
