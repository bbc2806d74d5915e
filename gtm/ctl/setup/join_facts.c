/* SPDX-License-Identifier: Apache-2.0
 *
 * Looks at the host that is to join, and at the members of etcd that it can reach. See setup.h and
 * host_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/setup/certs_int.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <unistd.h>

#define KNOCKS 3

static bool check_keys(struct setup_plan *plan, const char *source, struct setup_join_facts *facts)
{
    static const char hint[] = "Send the host's file REGION.join again, whole and unchanged.";
    const struct gtm_json *files = facts->file->files;
    struct setup_identity who;

    facts->valid_until_ms = INT64_MAX;
    for (enum setup_holder holder = SETUP_FOR_NODE; holder < SETUP_HOLDERS; holder++) {
        if (!setup_identity(plan, facts->file->host, holder, &who))
            continue;
        const struct setup_tls pair = {gtm_json_str(files, SETUP_CA, ""),
                                       gtm_json_str(files, who.cert, ""),
                                       gtm_json_str(files, who.key, "")};
        const char *fault = setup__cert_fault(&pair, &who);
        int64_t from_ms, until_ms;
        if (fault != NULL)
            return setup_refuse(plan, hint, "%s is damaged: its %s %s", source, who.cert, fault);
        setup__cert_times(pair.cert, &from_ms, &until_ms);
        facts->valid_from_ms = from_ms > facts->valid_from_ms ? from_ms : facts->valid_from_ms;
        facts->valid_until_ms = until_ms < facts->valid_until_ms ? until_ms : facts->valid_until_ms;
    }
    return setup__secret_ok(gtm_json_str(files, SETUP_SECRET, "")) ||
           setup_refuse(plan, hint, "%s is damaged: its " SETUP_SECRET " is not a key", source);
}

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
    const char *address = facts->file->host->address;
    const char *first_start = setup__read(plan, SETUP_FIRST_START);
    struct timex clock = {0};

    facts->has_node_file = access(SETUP_NODE_FILE, F_OK) == 0;
    facts->has_node_data = access(SETUP_NODE_DATA "/intent", F_OK) == 0 ||
                           access(SETUP_NODE_DATA "/state.jsonl", F_OK) == 0;
    facts->has_etcd_data = access(SETUP_ETCD_DATA "/member/wal", F_OK) == 0;
    facts->has_etcd_folder = access(SETUP_ETCD_DATA "/member", F_OK) == 0;
    facts->first_start = first_start != NULL ? first_start : "";
    facts->resolver = find_resolver(plan);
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
    facts->now_ms = gtm_wall_ms(gtm_clock_system());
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

/* The peer port answers without a quorum too, unlike the client port. */
static void ask_as_member(struct setup_plan *plan, struct setup_join_facts *facts)
{
    const struct setup_cluster *cluster = &facts->file->cluster;
    const struct setup_tls tls = setup__etcd_login(plan, facts->file, SETUP_FOR_ETCD);

    for (size_t i = 0; i < cluster->count && facts->peers_count < SETUP_ETCD_MAX; i++) {
        const struct setup_host *host = &cluster->hosts[i];
        if (host->etcd == SETUP_NO_MEMBER || host == facts->file->host)
            continue;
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

static void gather_and_plan(struct setup_plan *plan, struct setup_join_facts *facts,
                            struct setup_join_file *joined)
{
    const char *before = setup__read(plan, SETUP_HOST_FILE);

    if (before != NULL && setup_parse_join_file(plan, SETUP_HOST_FILE, before, joined))
        facts->joined = joined;
    look_at_host(plan, facts);
    if (!setup_refused(plan))
        setup__check_host(plan, facts);
    if (setup_refused(plan))
        return;
    if (facts->file->host->etcd != SETUP_NO_MEMBER)
        ask_as_member(plan, facts);
    else
        ask_as_client(plan, facts);
    setup__plan_join(plan, facts);
}

void setup_join(struct setup_plan *plan, const struct setup_join_args *args)
{
    struct setup_join_file file = {0}, joined = {0};
    struct setup_join_facts facts = {.args = args, .file = &file};

    if (setup_parse_join_file(plan, args->source, args->text, &file) &&
        check_keys(plan, args->source, &facts) && setup__lock_host(plan))
        gather_and_plan(plan, &facts, &joined);
    gtm_json_free(facts.members);
    setup_join_file_fini(&joined);
    setup_join_file_fini(&file);
}
