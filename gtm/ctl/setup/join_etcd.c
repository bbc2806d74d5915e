/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of join about this host's member of etcd: its timings, and how it enters. See
 * host_int.h.
 *
 * Hosts join one after another, and each can measure only its own round trips, so they cannot agree
 * on timings. They need not: Raft only requires that every leader's heartbeat is much shorter than
 * every member's election time-out. So the heartbeat is the same everywhere, and each member gets
 * the election time-out that its own distance from the others calls for.
 */
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <inttypes.h>
#include <string.h>

#define FOLDER          SETUP_ETC "/etcd"
#define UNIT            "gtm-etcd.service"
#define TOKEN           "ETCD_INITIAL_CLUSTER_TOKEN="
#define STARTED         "# This member has started."
#define HEARTBEAT_MS    100u
#define ELECTION_MIN_MS 1000u
#define ELECTION_MAX_MS 5000u
#define FAR_MS          300u /* the longest round trip that gtm is made for */
#define MEMBERS_HINT                                                                               \
    "All members must run, and reach this host on port 2380. The log may say more: journalctl -u " \
    "gtm-etcd"

unsigned setup__election_ms(unsigned round_trip_ms)
{
    unsigned ms = (round_trip_ms + 14) / 15 * 100; /* 1 s for 150 ms, and 2 s for 300 ms */

    return ms < ELECTION_MIN_MS ? ELECTION_MIN_MS : ms > ELECTION_MAX_MS ? ELECTION_MAX_MS : ms;
}

static unsigned longest_round_trip_ms(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    unsigned longest_ms = 0;

    for (size_t i = 0; i < facts->peers_count; i++) {
        const struct setup_peer *peer = &facts->peers[i];
        if (facts->members != NULL && setup__etcd_member(facts->members, peer->url) == NULL &&
            peer->port == SETUP_SILENT)
            continue; /* it is no member */
        unsigned ms = peer->port == SETUP_SILENT ? FAR_MS : peer->round_trip_ms;
        longest_ms = ms > longest_ms ? ms : longest_ms;
        if (peer->port == SETUP_SILENT)
            gtm_buf_addf(&plan->notes,
                         "The host %s (%s) does not answer on port 2380. Check that it is up, and "
                         "that no firewall blocks the ports 2379, 2380 and 8443. Its round trip is "
                         "taken to be %u ms.\n",
                         peer->host->name, peer->host->address, ms);
        else
            gtm_buf_addf(&plan->notes, "The round trip to %s is %u ms%s.\n", peer->host->name, ms,
                         ms > FAR_MS ? ", which is more than the 300 ms that gtm is made for" : "");
    }
    return longest_ms;
}

static const char *settings(struct setup_plan *plan, const struct setup_join_facts *facts,
                            const struct setup_identity *who)
{
    const char *client = setup_url(plan, who->address, SETUP_CLIENT_PORT);
    const char *peer = setup_url(plan, who->address, SETUP_PEER_PORT);
    const char *own = setup_own_address(facts->file->host);
    struct gtm_buf out = {0};

    gtm_buf_addf(&out,
                 "# The settings of " UNIT ". You may edit this file: join never changes it.\n"
                 "ETCD_NAME=%s\n"
                 "ETCD_LISTEN_CLIENT_URLS=%s\nETCD_ADVERTISE_CLIENT_URLS=%s\n"
                 "ETCD_LISTEN_PEER_URLS=%s\nETCD_INITIAL_ADVERTISE_PEER_URLS=%s\n",
                 who->name, setup_url(plan, own, SETUP_CLIENT_PORT), client,
                 setup_url(plan, own, SETUP_PEER_PORT), peer);
    for (int i = 0; i < 2; i++) {
        const char *side = i == 0 ? "ETCD" : "ETCD_PEER";
        gtm_buf_addf(&out,
                     "%s_CERT_FILE=" FOLDER "/%s\n%s_KEY_FILE=" FOLDER "/%s\n"
                     "%s_TRUSTED_CA_FILE=" FOLDER "/" SETUP_CA "\n%s_CLIENT_CERT_AUTH=true\n",
                     side, who->cert, side, who->key, side, side);
    }
    gtm_buf_adds(&out, GTM_REVOKED_SETTINGS);
    gtm_buf_addf(&out,
                 "# In ms. The heartbeat must be the same on all members. The election time-out "
                 "is about seven\n# times this host's longest round trip to another member, and "
                 "at least 1000.\n"
                 "ETCD_HEARTBEAT_INTERVAL=%u\nETCD_ELECTION_TIMEOUT=%u\n",
                 HEARTBEAT_MS, setup__election_ms(longest_round_trip_ms(plan, facts)));
    return setup_take(plan, &out);
}

/* NAME=URL,… of the members with which the cluster began. */
static const char *first_members(struct setup_plan *plan, const struct setup_cluster *cluster)
{
    struct gtm_buf out = {0};

    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].etcd == SETUP_FIRST_MEMBER)
            gtm_buf_addf(&out, "%setcd-%s=%s", out.len > 0 ? "," : "", cluster->hosts[i].name,
                         setup_url(plan, cluster->hosts[i].address, SETUP_PEER_PORT));
    return setup_take(plan, &out);
}

/* The same of those that etcd lists now, and of this host. etcd takes the others' names from the
 * running cluster, so numbers do for them. */
static const char *present_members(struct setup_plan *plan, const struct gtm_json *members,
                                   const struct gtm_json *own, const struct setup_identity *who)
{
    struct gtm_buf out = {0};
    unsigned n = 0;

    gtm_buf_addf(&out, "%s=%s", who->name, setup_url(plan, who->address, SETUP_PEER_PORT));
    for (const struct gtm_json *m = gtm_json_first(members); m != NULL; m = gtm_json_next(m), n++)
        for (const struct gtm_json *one = gtm_json_first(gtm_json_get(m, "peerURLs"));
             m != own && one != NULL; one = gtm_json_next(one)) {
            const char *url = gtm_json_as_str(one);
            if (url != NULL && strpbrk(url, "\n\r\\\"', ") == NULL)
                gtm_buf_addf(&out, ",member-%u=%s", n, url);
        }
    return setup_take(plan, &out);
}

/* The same of the members that --etcd names. */
static const char *named_members(struct setup_plan *plan, const char *urls,
                                 const struct setup_identity *who)
{
    static const char hint[] = "gtmctl store recover --dry-run prints the whole command.";
    const char *own = setup_url(plan, who->address, SETUP_CLIENT_PORT);
    struct gtm_buf out = {0};
    unsigned n = 0, owns = 0;

    for (const char *rest = urls; rest != NULL; n++) {
        int len = (int)strcspn(rest, ",");
        const char *url = setup_text(plan, "%.*s", len, rest), *port = strrchr(url, ':');
        if (n == SETUP_ETCD_MAX || strncmp(url, "https://", 8) != 0 || strcmp(port, ":2379") != 0 ||
            url[8 + strspn(url + 8, "0123456789abcdef.:[]")] != 0) {
            setup_refuse(plan, hint, "--etcd takes up to %d URLs like %s, and not '%.80s'",
                         SETUP_ETCD_MAX, own, url);
            break;
        }
        owns += strcmp(url, own) == 0;
        gtm_buf_addf(&out, "%s%s=%.*s:%u", n > 0 ? "," : "",
                     strcmp(url, own) == 0 ? who->name : setup_text(plan, "member-%u", n),
                     (int)(port - url), url, SETUP_PEER_PORT);
        rest = rest[len] != 0 ? rest + len + 1 : NULL;
    }
    if (owns != 1 && !setup_refused(plan))
        setup_refuse(plan, hint, "--etcd must name this host once, as %s", own);
    return setup_take(plan, &out);
}

/* It goes into the IDs of an etcd and its members, so that those of a lost etcd cannot pass for
 * members of the next one. */
static const char *token_of(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const char *before = strstr(facts->first_start, TOKEN);

    if (facts->args->new_etcd != 0)
        return setup_text(plan, TOKEN "gtm-%s-%" PRIu64 "\n", facts->file->cluster.id,
                          facts->args->new_etcd);
    return before != NULL ? setup_text(plan, "%.*s\n", (int)strcspn(before, "\n"), before)
                          : setup_text(plan, TOKEN "gtm-%s\n", facts->file->cluster.id);
}

enum entry {
    ENTERED,  /* it has its data */
    FOUNDS,   /* it is one of the first members, and starts for the first time */
    REFOUNDS, /* it is a first member of the etcd that replaces a lost one */
    LEARNS,   /* it enters a running cluster as a learner */
    RETURNS   /* the same, but etcd still lists the member whose data this host has lost */
};

static bool has_started(const struct setup_join_facts *facts)
{
    return strstr(facts->first_start, STARTED) != NULL;
}

/* Whether the etcd that answers has ever had a quorum, without which no member can publish its
 * client URLs. One that wiped hosts have founded again lists the old members, but knows nothing. */
bool setup__had_quorum(const struct gtm_json *members)
{
    EACH_ITEM(m, members)
        if (gtm_json_count(gtm_json_get(m, "clientURLs")) > 0)
            return true;
    return false;
}

static enum entry choose_entry(struct setup_plan *plan, const struct setup_join_facts *facts,
                               const struct gtm_json *own)
{
    bool has_run = gtm_json_count(gtm_json_get(own, "clientURLs")) > 0;
    bool votes = own != NULL && !gtm_json_bool(own, "isLearner", false);

    if (facts->args->new_etcd != 0 && (strstr(facts->first_start, token_of(plan, facts)) == NULL ||
                                       !(facts->has_etcd_data || has_started(facts))))
        return REFOUNDS;
    if (facts->has_etcd_data)
        return ENTERED;
    if (has_run || (votes && has_started(facts) && setup__had_quorum(facts->members)))
        return RETURNS;
    return facts->file->host->etcd == SETUP_FIRST_MEMBER && (facts->members == NULL || votes)
               ? FOUNDS
               : LEARNS;
}

/* The client URL of a voting member that answers, or NULL. */
static const char *find_voter(struct setup_plan *plan, const struct setup_join_facts *facts,
                              size_t *ret_answering)
{
    const char *url = NULL;

    *ret_answering = 0;
    for (size_t i = 0; i < facts->peers_count; i++) {
        const struct setup_peer *peer = &facts->peers[i];
        const struct gtm_json *member = setup__etcd_member(facts->members, peer->url);
        if (!peer->answers || member == NULL || gtm_json_bool(member, "isLearner", false))
            continue;
        url = url != NULL ? url : setup_url(plan, peer->host->address, SETUP_CLIENT_PORT);
        ++*ret_answering;
    }
    return url;
}

static size_t count_voters(const struct gtm_json *members)
{
    size_t count = 0;

    EACH_ITEM(m, members)
        count += !gtm_json_bool(m, "isLearner", false);
    return count;
}

/* A member that starts without its data but under its old identity has forgotten how it has voted,
 * and can make etcd lose writes. */
static bool may_found(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    size_t silent = 0;

    if (setup__had_quorum(facts->members))
        return true;
    /* Only a cluster that has run can make a token. */
    if (has_started(facts) || facts->file->cluster.invitation != NULL)
        return setup_refuse(plan,
                            "Bring most of the other members up, and repeat this command. If they "
                            "have lost their data too, follow: gtmctl store recover --dry-run",
                            "this host's member of etcd has lost its data, and no member that "
                            "still has the cluster's data answers");
    for (size_t i = 0; i < facts->peers_count; i++)
        silent += facts->peers[i].port == SETUP_SILENT;
    if (silent > 0 && facts->joined == NULL && facts->members == NULL)
        plan->risk =
            "This host will start etcd as a member of a new cluster, since it cannot reach "
            "all other members. Do not go on if the cluster has run before, and this host "
            "has lost its disk: wait until it reaches them.";
    return true;
}

static bool may_enter(struct setup_plan *plan, const struct setup_join_facts *facts,
                      const struct gtm_json *own, enum entry entry, size_t answering)
{
    size_t voters = count_voters(facts->members);
    size_t learners = gtm_json_count(facts->members) - voters;

    if (entry == ENTERED && facts->members != NULL && own == NULL)
        return setup_refuse(plan,
                            "Unless the whole host was removed, it can enter again: stop " UNIT
                            ", move " SETUP_ETCD_DATA " away, and repeat this command.",
                            "this host's member has been removed from etcd");
    if (entry == REFOUNDS && gtm_json_count(gtm_json_get(own, "clientURLs")) > 0)
        return setup_refuse(plan,
                            "Stop " UNIT " on all hosts first, if that etcd is to be replaced.",
                            "a member of the old etcd still runs on another host");
    if (entry == FOUNDS)
        return may_found(plan, facts);
    if (entry == ENTERED || entry == REFOUNDS)
        return true;
    if (answering * 2 <= voters)
        return setup_refuse(plan,
                            "Bring the other members up, and open their ports 2379 and 2380 to "
                            "this host. If they are lost, see docs/operations/disaster.md.",
                            "etcd takes a new member only while most of its members answer, and "
                            "%zu do",
                            answering);
    /* etcd takes a learner only while it is connected to all members. */
    for (const struct setup_peer *peer = facts->peers; peer < facts->peers + facts->peers_count;
         peer++)
        if (!peer->answers && (own == NULL || entry == RETURNS) &&
            setup__etcd_member(facts->members, peer->url) != NULL &&
            !gtm_json_bool(setup__etcd_member(facts->members, peer->url), "isLearner", false))
            return setup_refuse(
                plan, "Start that member. If its host is gone, first run: gtmctl host remove HOST",
                "etcd takes no new member while %s (%s) does not answer",
                gtm_json_str(setup__etcd_member(facts->members, peer->url), "name", "a member"),
                peer->host->address);
    if (learners > (size_t)gtm_json_bool(own, "isLearner", false))
        return setup_refuse(plan,
                            "Let that host's join end, or repeat it there. If the host is gone, "
                            "run: gtmctl host remove HOST",
                            "another host is entering etcd, which takes one learner at a time");
    return true;
}

static void add_first_start(struct setup_plan *plan, const struct setup_join_facts *facts,
                            const char *comment, const char *members, const char *state)
{
    setup_add_file(plan, SETUP_REPLACE, SETUP_FIRST_START, "root", 0644,
                   setup_text(plan,
                              "# Written by join. etcd uses this only while it has no data.\n%s"
                              "ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\n%s",
                              comment, members, state, token_of(plan, facts)));
}

static void add_files(struct setup_plan *plan, const struct setup_join_facts *facts,
                      const struct gtm_json *own, enum entry entry)
{
    struct setup_identity who = setup_identity(plan, facts->file->host, SETUP_FOR_ETCD);

    setup__add_keys(plan, facts->file, SETUP_FOR_ETCD);
    setup__add_revocation_list(plan, gtm_json_str(facts->file->files, SETUP_CRL, NULL),
                               facts->revoked != NULL ? facts->revoked : "");
    if (facts->moved[1].text == NULL)
        setup_add_file(plan, SETUP_CREATE, FOLDER "/etcd.env", "root", 0644,
                       settings(plan, facts, &who));
    if (entry == REFOUNDS && facts->has_etcd_folder) {
        plan->risk = "This host's member will leave its etcd for a new and empty one. Its data is "
                     "moved aside.";
        setup_add(plan, (struct setup_step){
                            .action = SETUP_MOVE,
                            .path = SETUP_ETCD_DATA "/member",
                            .text = setup_text(plan, SETUP_ETCD_DATA "/before-epoch-%" PRIu64,
                                               facts->args->new_etcd)});
    }
    if (entry == FOUNDS)
        add_first_start(plan, facts, "", first_members(plan, &facts->file->cluster), "new");
    else if (entry == REFOUNDS)
        add_first_start(plan, facts, "", named_members(plan, facts->args->etcd, &who), "new");
    else if (entry != ENTERED)
        add_first_start(plan, facts, "", present_members(plan, facts->members, own, &who),
                        "existing");
}

/* etcd that is told to enter an existing cluster, but of no other member, gives up. */
static void add_start(struct setup_plan *plan, const struct setup_join_facts *facts,
                      const struct setup_unit *unit)
{
    static const char hint[] = "The log says why: journalctl -u gtm-etcd";
    struct setup_identity who = setup_identity(plan, facts->file->host, SETUP_FOR_ETCD);

    setup_add_unit(plan, UNIT, unit, true);
    setup_await_port(plan, setup_own_address(facts->file->host), SETUP_PEER_PORT, hint);
    setup_add(plan, (struct setup_step){.action = SETUP_AWAIT_FILE,
                                        .path = SETUP_ETCD_DATA "/member/wal",
                                        .hint = hint});
    add_first_start(plan, facts,
                    STARTED " If it loses its data, these lines keep it from starting under its\n"
                            "# old identity. Then run: gtmctl join " SETUP_HOST_FILE "\n",
                    present_members(plan, NULL, NULL, &who), "existing");
}

static void add_change(struct setup_plan *plan, enum setup_action action, const char *voter,
                       const char *own_url)
{
    setup_add(plan, (struct setup_step){
                        .action = action, .path = voter, .text = own_url, .hint = MEMBERS_HINT});
}

/* The member with this host's name, if its data is here and etcd lists it at another address. */
static const struct gtm_json *find_moved(struct setup_plan *plan,
                                         const struct setup_join_facts *facts)
{
    const char *name = setup_text(plan, "etcd-%s", facts->file->host->name);

    for (const struct gtm_json *m = gtm_json_first(facts->members);
         m != NULL && facts->has_etcd_data; m = gtm_json_next(m))
        if (gtm_json_is(m, "name", name))
            return m;
    return NULL;
}

static void add_stop(struct setup_plan *plan, const struct setup_join_facts *facts,
                     enum entry entry, bool moved, struct setup_unit *unit)
{
    bool new_ca = facts->file->pairs[SETUP_FOR_ETCD].new_ca;

    /* Without data, it is failing again and again. It reads its CA only when it starts. */
    if (!unit->running || (entry == ENTERED && !new_ca && !moved))
        return;
    if (entry == ENTERED && new_ca)
        plan->risk = "This host's member of etcd will be restarted, to load the renewed CA. "
                     "Do that on one host at a time.";
    SETUP_ADD_RUN(plan, NULL, "systemctl", "stop", UNIT);
    unit->running = false;
}

bool setup__plan_member(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const char *address = facts->file->host->address;
    const char *url = setup_url(plan, address, SETUP_PEER_PORT);
    const char *own_client =
        setup_url(plan, setup_own_address(facts->file->host), SETUP_CLIENT_PORT);
    const struct gtm_json *own = setup__etcd_member(facts->members, url);
    bool moved = facts->moved[1].text != NULL || (own == NULL && find_moved(plan, facts) != NULL);
    own = own != NULL ? own : find_moved(plan, facts);
    enum entry entry = choose_entry(plan, facts, own);
    struct setup_unit unit = facts->etcd;
    size_t answering;
    const char *voter = find_voter(plan, facts, &answering);

    if (!may_enter(plan, facts, own, entry, answering))
        return false;
    plan->tls = setup__etcd_login(plan, facts->file, SETUP_FOR_NODE);
    add_stop(plan, facts, entry, moved, &unit);
    add_files(plan, facts, own, entry);
    if (entry == RETURNS) {
        plan->risk = "etcd lists this host as a member, but its data is gone. The old member must "
                     "be removed from etcd, so that the host can enter as a new one.";
        add_change(plan, SETUP_REMOVE_MEMBER, voter, url);
    }
    if (entry == LEARNS || entry == RETURNS)
        add_change(plan, SETUP_ADD_LEARNER, voter, url);
    add_start(plan, facts, &unit);
    if (moved && entry == ENTERED)
        setup_add(plan,
                  (struct setup_step){.action = SETUP_UPDATE_MEMBER,
                                      .path = voter != NULL ? voter : own_client,
                                      .text = url,
                                      .group = setup_text(plan, "etcd-%s", facts->file->host->name),
                                      .hint = MEMBERS_HINT});
    if (voter != NULL &&
        (entry == LEARNS || entry == RETURNS || gtm_json_bool(own, "isLearner", false)))
        add_change(plan, SETUP_PROMOTE, voter, url);
    bool quorum = facts->members != NULL ? (answering + 1) * 2 > count_voters(facts->members)
                                         : facts->peers_count == 0;
    if (quorum)
        add_change(plan, SETUP_AWAIT_QUORUM, own_client, NULL);
    if (facts->debian_etcd.running)
        gtm_buf_adds(&plan->notes, "Debian's own etcd.service runs here too. gtm does not use it. "
                                   "If nothing else does, run: systemctl disable --now etcd\n");
    return quorum;
}
