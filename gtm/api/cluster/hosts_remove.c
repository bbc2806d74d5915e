/* SPDX-License-Identifier: Apache-2.0
 *
 * Removing a host. The first request marks its record, which keeps the host out from then on. Each
 * further one takes a step towards etcd without its member, after the same checks. The last one
 * revokes the host's issuers, which its member needs until then. See hosts.h.
 */
#include "gtm/api/cluster/hosts.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/zones/parents/parents.h"

#include <stdio.h>
#include <string.h>

static int check_delegations(const struct gtm_api_parts *d, const struct gtm_json *rows,
                             const struct gtm_json *leaving, struct gtm_error *err)
{
    struct gtm_parents *parents = GTM_MODULE(d, parents);
    for (size_t i = 0; i < d->now->intent->zones_count; i++) {
        const char *zone = d->now->intent->zones[i].name;
        const struct dns_parent_finding *found = gtm_parents_seen(parents, zone).finding;
        if (!gtm_host_is_last_server(rows, leaving, found))
            continue;
        unsigned ttl_s = found->ns.ttl_s;
        gtm_parents_look(parents, zone, 0);
        return gtm_error_set(err, GTM_EBLOCKED,
                             "the parent of %s names no other server that answers. Give it the "
                             "address of another node, and wait %u s for resolvers' caches",
                             zone, ttl_s);
    }
    return GTM_OK;
}

static void mark_removed(struct gtm_api_req *req, struct gtm_api_change change, const char *name)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    char owner[GTM_API_OWNER_MAX];
    struct gtm_host_removal removal;
    gtm_api_owner(req, owner);
    gtm_host_removal_init(d->store, name, owner, gtm_wall_ms(d->common), &removal);
    change.write = removal.write;
    gtm_api_write_document(req, &change);
    gtm_json_free(removal.record);
}

/* Answers the request. */
static void revoke_issuers(struct gtm_api_req *req, struct gtm_api_change change, const char *name)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    char key[GTM_ISSUERS_KEY_BYTES];
    struct gtm_json *doc = gtm_issuers_read(d->store, name, key, &change.write.expect);
    char *serials = gtm_json_print(gtm_json_get(doc, "valid"), false);
    bool changed = gtm_issuers_revoke(doc, "", gtm_wall_ms(d->common));
    gtm_json_add_i64(change.item, "revoked_issuers",
                     (int64_t)gtm_json_count(gtm_json_get(doc, "revoked")));
    gtm_json_add_time(change.item, "revoked", gtm_json_i64(doc, "revoked_ms", 0));
    gtm_json_add_bool(change.item, "knows_passwords", gtm_json_is(doc, "passwords", "due"));
    change.verb = "host revoke";
    change.before = serials;
    change.write.key = key;
    change.write.json = doc;
    change.repeats = true;
    change.dry_run |= !changed;
    gtm_api_write_document(req, &change);
    gtm_free(serials);
    gtm_json_free(doc);
}

static void remove_host(struct gtm_api_req *req, struct gtm_api_change *change,
                        const struct gtm_json *rows, const struct gtm_json *row)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_etcd_seat seats[GTM_MEMBERSHIP_MAX];
    struct gtm_error err = {0};
    size_t count = gtm_cluster_etcd_seats(d->cluster, seats), voters = 0;
    const struct gtm_etcd_seat *seat = gtm_json_type(gtm_json_get(row, "etcd")) == GTM_JSON_OBJECT
                                           ? gtm_host_seat(NULL, row, seats, count)
                                           : NULL;
    bool removed = gtm_json_is(row, "state", "removed");
    int rc = removed ? GTM_OK : gtm_host_check_services(rows, row, change->dry_run, &err);
    rc = rc == GTM_OK ? check_delegations(d, rows, row, &err) : rc;
    if (rc == GTM_OK && count == 0 && !gtm_json_is(row, "etcd_entry", "none"))
        rc = gtm_error_set(&err, GTM_ESTATE, "this node has not heard etcd's members yet");
    if (rc == GTM_OK)
        rc = gtm_host_check_quorum(seats, count, seat, gtm_mono_ms(d->clock), &voters, &err);
    if (rc != GTM_OK) {
        gtm_api_problem(req, rc == GTM_ESTATE ? 503 : 409,
                        rc == GTM_ESTATE ? "unavailable" : "blocked", "%s", err.text);
        return;
    }
    const char *why = removed && seat && !change->dry_run
                          ? gtm_cluster_remove_etcd_member(d->cluster, seat->member.id)
                          : "";
    change->item = gtm_json_object();
    gtm_json_add_str(change->item, "name", gtm_json_str(row, "name", ""));
    gtm_json_add_bool(change->item, "finished", removed && !seat);
    gtm_json_add_text(change->item, "why", why);
    gtm_json_add_i64(change->item, "etcd_voters", (int64_t)voters);
    if (removed && !seat)
        revoke_issuers(req, *change, gtm_json_str(row, "name", ""));
    else if (removed)
        gtm_api_item(req, 200, change->kind, change->item);
    else
        mark_removed(req, *change, gtm_json_str(row, "name", ""));
}

void gtm_api_post_host_remove(struct gtm_api_req *req)
{
    struct gtm_api_change change = {.verb = "host remove", .kind = "HostRemoval"};
    struct gtm_json *body = gtm_api_read_change(req, "reason", &change.dry_run);
    if (!body)
        return;
    struct gtm_json *rows = gtm_api_hosts(gtm_api_parts(req));
    const struct gtm_json *row = gtm_json_first(rows);
    while (row && !gtm_json_is(row, "name", gtm_api_path(req, "host")))
        row = gtm_json_next(row);
    change.reason = gtm_json_str(body, "reason", NULL);
    if (!row)
        gtm_api_problem(req, 404, "notfound", "there is no such host; see gtmctl host list");
    else if (!gtm_json_bool(row, "joined", false))
        gtm_api_problem(
            req, 409, "blocked",
            "that is a node whose host is not listed. Stop it, and run: gtmctl node forget %s",
            gtm_json_str(row, "name", ""));
    else
        remove_host(req, &change, rows, row);
    gtm_json_free(rows);
    gtm_json_free(body);
}
