/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether a host may be removed. See joins.h.
 */
#include "dns/parent/parent.h"
#include "dns/wire/name.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins.h"

#include <arpa/inet.h>

/* All services have heard of a member of etcd by then. */
#define KNOWN_MS (2 * GTM_MEMBERSHIP_EVERY_MS + 5000)

/* Whether a host that stays has a sound copy of the group that runs. */
static bool has_other_copy(const struct gtm_json *rows, const struct gtm_json *leaving,
                           const char *group)
{
    EACH_ITEM(row, rows)
        for (const struct gtm_json *db = gtm_json_first(gtm_json_get(row, "databases"));
             db && row != leaving && !gtm_json_is(row, "state", "removed"); db = gtm_json_next(db))
            if (gtm_json_is(db, "group", group) && gtm_json_bool(db, "runs", false))
                return true;
    return false;
}

int gtm_host_check_services(const struct gtm_json *rows, const struct gtm_json *leaving,
                            bool primaries_move, struct gtm_error *err)
{
    const char *name = gtm_json_str(leaving, "name", "");
    bool other_node = !gtm_json_is(leaving, "role", "node");
    EACH_ITEM(db, gtm_json_get(leaving, "databases")) {
        const char *group = gtm_json_str(db, "group", "");
        bool reports = gtm_json_bool(db, "reports", false);
        if (gtm_json_bool(db, "primary", false) && !(reports && primaries_move))
            return gtm_error_set(err, GTM_EBLOCKED,
                                 "the host %s has the primary of %s. Move it first: gtmctl %s %s",
                                 name, group, reports ? "switchover run" : "failover run", group);
        if (reports && !gtm_json_bool(db, "log_voter", false) &&
            !has_other_copy(rows, leaving, group))
            return gtm_error_set(err, GTM_EBLOCKED,
                                 "the host %s has the last copy of %s that is known to run. Bring "
                                 "another member up first",
                                 name, group);
    }
    EACH_ITEM(row, rows) {
        other_node |=
            row != leaving && gtm_json_is(row, "role", "node") && gtm_json_is(row, "state", "up");
        /* Its member would count as one that stays. */
        if (gtm_json_is(row, "state", "removed") &&
            gtm_json_type(gtm_json_get(row, "etcd")) == GTM_JSON_OBJECT)
            return gtm_error_set(
                err, GTM_EBLOCKED,
                "another removal is not finished. First run: gtmctl host remove %s",
                gtm_json_str(row, "name", ""));
    }
    return other_node ? GTM_OK
                      : gtm_error_set(err, GTM_EBLOCKED,
                                      "no other host answers queries. Add one first: gtmctl host "
                                      "add REGION=ADDRESS");
}

static bool is_leaving(const struct gtm_json *rows, const struct gtm_json *leaving,
                       const struct dns_parent_record *glue)
{
    size_t name_len = dns_name_len(glue->rdata);
    char address[INET6_ADDRSTRLEN] = "";
    bool leaves = false, stays = false;
    inet_ntop(glue->len - name_len == 4 ? AF_INET : AF_INET6, glue->rdata + name_len, address,
              sizeof(address));
    EACH_ITEM(row, rows)
        if (gtm_json_is(row, "address", address) || gtm_json_is(row, "public_address", address))
            *(row == leaving || gtm_json_is(row, "state", "removed") ? &leaves : &stays) = true;
    return leaves && !stays;
}

bool gtm_host_is_last_server(const struct gtm_json *rows, const struct gtm_json *leaving,
                             const struct dns_parent_finding *found)
{
    /* A server without glue is not known to leave. */
    bool is_last = found && found->ns.count > 0 && found->glue.count >= found->ns.count;
    for (size_t k = 0; is_last && k < found->glue.count; k++)
        is_last = is_leaving(rows, leaving, &found->glue.records[k]);
    return is_last && gtm_json_is(leaving, "role", "node") && gtm_json_is(leaving, "state", "up");
}

int gtm_host_check_quorum(const struct gtm_etcd_seat *seats, size_t count,
                          const struct gtm_etcd_seat *leaving, uint64_t now_ms, size_t *ret_voters,
                          struct gtm_error *err)
{
    size_t voters = 0, healthy = 0, unasked = 0, known = 0;
    const char *down = "";
    for (const struct gtm_etcd_seat *seat = seats; seat < seats + count; seat++) {
        if (seat == leaving || seat->member.learner)
            continue;
        voters++;
        healthy += seat->healthy;
        unasked += !seat->asked;
        known += seat->healthy &&
                 (!seat->member.voter_since_ms || now_ms - seat->member.voter_since_ms >= KNOWN_MS);
        down = seat->asked && !seat->healthy ? seat->member.name : down;
    }
    *ret_voters = voters;
    if (!leaving || leaving->member.learner || (healthy * 2 > voters && known > 0))
        return GTM_OK;
    if (voters == 0)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "the host has etcd's only member. Add another one first: gtmctl host "
                             "add REGION=ADDRESS --etcd-member");
    if ((healthy + unasked) * 2 > voters)
        return gtm_error_set(err, GTM_ESTATE,
                             "not all nodes and agents may know etcd's other members yet");
    return gtm_error_set(
        err, GTM_EBLOCKED,
        "etcd would lose its quorum, since only %zu of the other %zu members answer. "
        "Start %s, or remove its host first",
        healthy, voters, down);
}
