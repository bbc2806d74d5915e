/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of hosts. See joins.h.
 */
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins_int.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/host_file.h"

#include <stdio.h>
#include <string.h>

#define FORMER_MAX        4
#define NAME_BYTES        96
#define PASSWORDS_LATE_MS 120000

const struct gtm_json *gtm_joins_host_file(const struct gtm_joins *joins)
{
    return joins ? joins->host_file : NULL;
}

static int add_record(void *list, const struct gtm_store_entry *entry)
{
    struct gtm_json *record = gtm_json_parse(entry->value, entry->value_len, NULL);
    if (strcmp(gtm_json_str(record, "name", "/"), entry->key + strlen(GTM_HOST_KEY_PREFIX)) == 0 &&
        gtm_json_str(record, "address", NULL))
        gtm_json_append(list, record);
    else
        gtm_json_free(record);
    return 0;
}

struct gtm_json *gtm_joins_hosts(const struct gtm_store *store)
{
    struct gtm_json *list = gtm_json_array();
    (void)!gtm_store_list(store, GTM_HOST_KEY_PREFIX, add_record, list);
    return list;
}

int gtm_host_admit(const struct gtm_json *hosts, const struct gtm_json *old,
                   const struct gtm_json *entry, struct gtm_error *err)
{
    const char *name = gtm_json_str(entry, "name", "");
    if (gtm_host_is_removed(old))
        return gtm_error_set(err, GTM_ESTATE,
                             "the host %s has been removed, and its name is not used again", name);
    if (old && gtm_json_bool(entry, "only_new", false) &&
        !gtm_json_is(old, "address", gtm_json_str(entry, "address", "")))
        return gtm_error_set(err, GTM_ECONFLICT, "another host has just got the name %s", name);
    if (!old && gtm_json_count(hosts) >= GTM_JOINS_HOSTS_MAX)
        return gtm_error_set(err, GTM_ESTATE, "the cluster lists %d hosts, and takes no more",
                             GTM_JOINS_HOSTS_MAX);
    return GTM_OK;
}

struct gtm_json *gtm_host_record(const struct gtm_json *old, const struct gtm_json *entry,
                                 bool joined)
{
    static const char *const fields[] = {"name",           "region", "address", "local_address",
                                         "public_address", "role",   "etcd"};
    const char *before = gtm_json_str(old, "address", NULL);
    struct gtm_json *record = gtm_json_object();
    gtm_json_add_i64(record, "v", 1);
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (gtm_json_str(entry, fields[i], NULL))
            gtm_json_add_str(record, fields[i], gtm_json_str(entry, fields[i], NULL));
    gtm_json_add_bool(record, "joined", joined || gtm_json_bool(old, "joined", false));
    const char *replaces = gtm_json_str(entry, "replaces", gtm_json_str(old, "replaces", NULL));
    if (replaces)
        gtm_json_add_str(record, "replaces", replaces);
    const char *given_up = gtm_json_str(old, "public_address", NULL);
    if (!given_up || strcmp(given_up, gtm_json_str(entry, "public_address", "")) == 0)
        given_up = gtm_json_str(old, "former_public_address", NULL);
    if (given_up)
        gtm_json_add_str(record, "former_public_address", given_up);
    struct gtm_json *former = gtm_json_add_array(record, "former_addresses");
    if (before && strcmp(before, gtm_json_str(entry, "address", "")) != 0)
        gtm_json_append_str(former, before);
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(old, "former_addresses"));
         one && gtm_json_count(former) < FORMER_MAX; one = gtm_json_next(one))
        gtm_json_append(former, gtm_json_copy(one));
    return record;
}

void gtm_host_removal_init(const struct gtm_store *store, const char *name, const char *by,
                           int64_t now_ms, struct gtm_host_removal *ret)
{
    struct gtm_store_entry drain = {0};
    *ret = (struct gtm_host_removal){.write = {.key = ret->key, .more = &ret->end_drain}};
    snprintf(ret->key, sizeof(ret->key), GTM_HOST_KEY_PREFIX "%.64s", name);
    snprintf(ret->drain_key, sizeof(ret->drain_key), "override/node/" GTM_HOST_NODE_PREFIX "%.64s",
             name);
    ret->write.json = ret->record = gtm_doc_read(store, ret->key, &ret->write.expect);
    gtm_json_add_i64(ret->record, "removed_ms", now_ms);
    gtm_json_add_str(ret->record, "removed_by", by);
    ret->write.more_count = gtm_store_get(store, ret->drain_key, &drain) == GTM_OK;
    ret->end_drain = (struct gtm_store_change){
        .kind = GTM_STORE_DELETE, .key = ret->drain_key, .expect = drain.revision};
}

static bool is_at(const struct gtm_json *record, const char *address)
{
    return gtm_json_is(record, "address", address);
}

static bool has_further_address(const struct gtm_json *record, const char *address)
{
    return strcmp(gtm_json_str(record, "public_address", "-"), address) == 0 ||
           strcmp(gtm_json_str(record, "local_address", "-"), address) == 0;
}

bool gtm_host_owns(const struct gtm_json *hosts, const struct gtm_json *record, const char *address)
{
    if (!is_at(record, address))
        return false;
    for (const struct gtm_json *other = gtm_json_first(hosts); other && gtm_host_is_removed(record);
         other = gtm_json_next(other))
        if (is_at(other, address) &&
            gtm_json_i64(other, "removed_ms", INT64_MAX) > gtm_json_i64(record, "removed_ms", 0))
            return false;
    return true;
}

bool gtm_host_is_reached_at(const struct gtm_json *hosts, const struct gtm_json *record,
                            const char *address)
{
    bool other = false;
    if (gtm_host_owns(hosts, record, address))
        return true;
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(record, "former_addresses"));
         gtm_json_as_str(one); one = gtm_json_next(one))
        other |= strcmp(gtm_json_as_str(one), address) == 0;
    other |= has_further_address(record, address);
    for (const struct gtm_json *one = gtm_json_first(hosts); other && one; one = gtm_json_next(one))
        other = one == record || gtm_host_is_removed(one) ||
                !(is_at(one, address) || has_further_address(one, address));
    return other;
}

bool gtm_host_has_member(const struct gtm_json *hosts, const struct gtm_json *record,
                         const struct gtm_member *member)
{
    for (size_t i = 0; i < member->addresses_count; i++) {
        char address[64];
        gtm_network_format(&member->addresses[i], address);
        address[strcspn(address, "/")] = 0;
        if (gtm_host_is_reached_at(hosts, record, address))
            return true;
    }
    return false;
}

/* A member has no name until it has started. */
const struct gtm_etcd_seat *gtm_host_seat(const struct gtm_json *hosts,
                                          const struct gtm_json *record,
                                          const struct gtm_etcd_seat *seats, size_t count)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), GTM_HOST_ETCD_PREFIX "%s", gtm_json_str(record, "name", ""));
    for (const struct gtm_etcd_seat *seat = seats; seat < seats + count; seat++)
        if (seat->member.name[0] ? strcmp(seat->member.name, name) == 0
                                 : gtm_host_owns(hosts, record, seat->member.address))
            return seat;
    return NULL;
}

static const char *node_of(const struct gtm_json *record, char out[NAME_BYTES])
{
    snprintf(out, NAME_BYTES, GTM_HOST_NODE_PREFIX "%s", gtm_json_str(record, "name", ""));
    return out;
}

static void describe_own_host(struct gtm_joins *joins)
{
    const struct gtm_json *entry = gtm_host_file_entry(joins->host_file);
    struct gtm_store *store = joins->host->store;
    char key[NAME_BYTES];
    int64_t revision;
    snprintf(key, sizeof(key), GTM_HOST_KEY_PREFIX "%s", gtm_json_str(entry, "name", ""));
    if (gtm_docs_busy(&joins->docs, key))
        return;
    struct gtm_json *old = gtm_doc_read(store, key, &revision);
    char *before = old ? gtm_json_print(old, false) : NULL;
    char *text = gtm_json_take(gtm_host_record(old, entry, true));
    if (text && !gtm_host_is_removed(old) && (!before || strcmp(before, text) != 0))
        gtm_docs_write(&joins->docs,
                       &(struct gtm_doc_write){.key = key, .text = text, .expect = revision}, NULL,
                       NULL);
    gtm_free(text);
    gtm_free(before);
    gtm_json_free(old);
}

static int forget_if_removed(void *arg, const struct gtm_store_entry *entry)
{
    const struct gtm_joins *joins = arg;
    const char *node = entry->key + strlen(GTM_KNOWN_KEY_PREFIX);
    if (gtm_roster_is_registered(joins->host->store, node) ||
        !gtm_roster_is_removed(joins->host->store, node))
        return 0;
    joins->opts.forget_node(joins->opts.ctx, node);
    return 1;
}

void joins__keep_hosts(struct gtm_joins *joins)
{
    const struct gtm_host *host = joins->host;
    if (!gtm_store_etcd_linked_ms(host->store))
        return;
    if (joins->host_file && gtm_cluster_has_name(joins->opts.cluster))
        describe_own_host(joins);
    if (host->lead.valid(host->lead.ctx, 0) && gtm_mono_ms(host->clock) >= joins->next_ms)
        (void)!gtm_store_list(host->store, GTM_KNOWN_KEY_PREFIX, forget_if_removed, joins);
}

/* --- problems --- */

const struct gtm_member *joins__find_member(const struct gtm_intent *intent,
                                            const struct gtm_json *hosts,
                                            const struct gtm_json *record, const char **ret_group)
{
    for (size_t g = 0; g < intent->groups_count; g++)
        for (size_t m = 0; m < intent->groups[g].members_count; m++)
            if (gtm_host_has_member(hosts, record, &intent->groups[g].members[m])) {
                *ret_group = intent->groups[g].name;
                return &intent->groups[g].members[m];
            }
    return NULL;
}

static void check_removed(const struct gtm_joins *joins, const struct gtm_json *hosts,
                          const struct gtm_json *record, struct gtm_problem_list *list)
{
    struct gtm_etcd_seat seats[GTM_MEMBERSHIP_MAX];
    char subject[NAME_BYTES], node[NAME_BYTES], hint[400];
    const char *name = gtm_json_str(record, "name", ""), *group = NULL;
    const struct gtm_member *member =
        joins__find_member(joins->host->now->intent, hosts, record, &group);
    struct gtm_problem problem = {GTM_PROBLEM_WARNING, "HostRemovalUnfinished", subject, hint,
                                  gtm_json_i64(record, "removed_ms", 0)};
    char key[GTM_ISSUERS_KEY_BYTES];
    int64_t revision;
    struct gtm_json *issuers = gtm_issuers_read(joins->host->store, name, key, &revision);
    snprintf(subject, sizeof(subject), GTM_HOST_KEY_PREFIX "%s", name);
    if (gtm_host_seat(hosts, record, seats, gtm_cluster_etcd_seats(joins->opts.cluster, seats))) {
        snprintf(hint, sizeof(hint), "gtmctl host remove %s", name);
        gtm_problem_add(list, &problem, "the removed host %s is still a member of etcd", name);
    } else if (!revision || gtm_json_count(gtm_json_get(issuers, "valid")) > 0) {
        snprintf(hint, sizeof(hint), "in the cluster's folder, run: gtmctl host remove %s", name);
        gtm_problem_add(list, &problem, "the certificates of the removed host %s still open etcd",
                        name);
    } else if (member) {
        snprintf(hint, sizeof(hint), "take that member out of cluster.yaml, and apply the file");
        gtm_problem_add(list, &problem, "the removed host %s still has the member %s of %s", name,
                        member->name, group);
    } else if (gtm_roster_is_registered(joins->host->store, node_of(record, node))) {
        problem.severity = GTM_PROBLEM_NOTE;
        snprintf(hint, sizeof(hint),
                 "take its address out of the parent zone, and switch the host off");
        gtm_problem_add(list, &problem,
                        "the removed host %s has no vote, but still answers queries", name);
    } else if (gtm_json_get(issuers, "passwords") &&
               list->now_ms - gtm_json_i64(issuers, "revoked_ms", 0) > PASSWORDS_LATE_MS) {
        snprintf(hint, sizeof(hint),
                 "gtm replaces it once the database's primary and its agent run: gtmctl db list");
        gtm_problem_add(list, &problem, "the removed host %s still knows a replication password",
                        name);
    }
    gtm_json_free(issuers);
}

void joins__host_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_joins *joins = self;
    struct gtm_json *hosts = gtm_joins_hosts(joins->host->store);
    EACH_ITEM(one, hosts)
        if (gtm_host_is_removed(one))
            check_removed(joins, hosts, one, list);
    gtm_json_free(hosts);
}
