/* SPDX-License-Identifier: Apache-2.0
 *
 * The hosts' issuers, and how a revocation reaches this node's API and its host's member of etcd.
 * See joins.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins_int.h"
#include "gtm/model/audit.h"
#include "gtm/model/codec.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>
#include <string.h>

#define LIST_MAX_BYTES (4u << 20)

/* --- the document --- */

struct gtm_json *gtm_issuers_read(const struct gtm_store *store, const char *host,
                                  char ret_key[GTM_ISSUERS_KEY_BYTES], int64_t *ret_revision)
{
    snprintf(ret_key, GTM_ISSUERS_KEY_BYTES, GTM_HOST_KEY_PREFIX "%.64s/issuers", host);
    struct gtm_json *doc = gtm_doc_read(store, ret_key, ret_revision);
    if (gtm_json_type(gtm_json_get(doc, "valid")) == GTM_JSON_ARRAY &&
        gtm_json_type(gtm_json_get(doc, "revoked")) == GTM_JSON_ARRAY)
        return doc;
    gtm_json_free(doc);
    doc = gtm_codec_document();
    gtm_json_add_array(doc, "valid");
    gtm_json_add_array(doc, "revoked");
    return doc;
}

bool gtm_trust_change_init(const struct gtm_store *store, const char *verb, const char *after,
                           struct gtm_trust_change *ret)
{
    *ret =
        (struct gtm_trust_change){.write.key = !strcmp(verb, "cert rotate")    ? "last/ca"
                                               : !strcmp(verb, "store secure") ? "last/etcd-trust"
                                                                               : NULL};
    if (!ret->write.key)
        return false;
    ret->last = gtm_doc_read(store, ret->write.key, &ret->write.expect);
    ret->before = gtm_json_str(ret->last, "after", NULL);
    ret->is_new = !gtm_json_is(ret->last, "after", after);
    ret->write.json = ret->next = gtm_codec_document();
    gtm_json_add_str(ret->next, "after", after);
    return true;
}

static bool lists(const struct gtm_json *serials, const char *serial)
{
    EACH_ITEM(one, serials)
        if (gtm_json_as_str(one) && strcmp(gtm_json_as_str(one), serial) == 0)
            return true;
    return false;
}

bool gtm_issuers_add(struct gtm_json *doc, const char *serial)
{
    struct gtm_json *valid = gtm_json_get(doc, "valid"), *revoked = gtm_json_get(doc, "revoked");
    if (lists(valid, serial) || lists(revoked, serial) ||
        gtm_json_count(valid) + gtm_json_count(revoked) >= GTM_ISSUERS_MAX)
        return false;
    gtm_json_append_str(valid, serial);
    return true;
}

bool gtm_issuers_revoke(struct gtm_json *doc, const char *keep, int64_t now_ms)
{
    const struct gtm_json *valid = gtm_json_get(doc, "valid");
    bool keeps = lists(valid, keep);
    if (gtm_json_count(valid) == (size_t)keeps)
        return false;
    EACH_ITEM(one, valid)
        if (gtm_json_as_str(one) && strcmp(gtm_json_as_str(one), keep) != 0)
            gtm_json_append_str(gtm_json_get(doc, "revoked"), gtm_json_as_str(one));
    struct gtm_json *kept = gtm_json_add_array(gtm_json_without(doc, "valid"), "valid");
    if (keeps)
        gtm_json_append_str(kept, keep);
    gtm_json_add_i64(gtm_json_without(doc, "revoked_ms"), "revoked_ms", now_ms);
    gtm_json_add_str(gtm_json_without(doc, "passwords"), "passwords", "due");
    return true;
}

/* --- who is refused --- */

int gtm_joins_admit(const struct gtm_joins *joins, const char *node, const STACK_OF(X509) * chain,
                    struct gtm_error *err)
{
    char serial[GTM_SERIAL_BYTES];
    if (joins && gtm_roster_is_removed(joins->host->store, node))
        return gtm_error_set(err, GTM_EDENIED, GTM_PEERS_REMOVED);
    for (int i = 1; joins && i < sk_X509_num(chain); i++)
        if (gtm_map_get(joins->revoked, gtm_cert_serial(sk_X509_value(chain, i), serial)))
            return gtm_error_set(err, GTM_EDENIED, "this issuer of %s has been revoked", node);
    return GTM_OK;
}

/* The set only grows, so that no older copy of etcd lets a host in again. */
static int note_revoked(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_joins *joins = arg;
    struct gtm_json *doc = gtm_json_parse(entry->value, entry->value_len, NULL);
    EACH_ITEM(one, gtm_json_get(doc, "revoked"))
        if (gtm_serial_ok(gtm_json_as_str(one)) &&
            gtm_map_put(joins->revoked, gtm_json_as_str(one), joins, NULL) != GTM_OK)
            joins->hosts_changed = true;
    joins->passwords_due |= gtm_json_get(doc, "passwords") != NULL;
    gtm_json_free(doc);
    return 0;
}

/* ret_sha256 may be NULL. */
static bool read_list(const char *path, struct gtm_map *serials, char *ret_sha256)
{
    char *data = NULL;
    size_t len = 0;
    bool read = gtm_fs_read(path, LIST_MAX_BYTES, &data, &len, &(struct gtm_error){0}) == GTM_OK &&
                gtm_revoked_parse(data, len, serials) &&
                (!ret_sha256 || gtm_sha256_hex(data, len, ret_sha256));
    gtm_free(data);
    return read;
}

static const char *owners_list(const struct gtm_joins *joins)
{
    const char *named = joins->host->now->node->api.crl;
    return named ? named : "/etc/gtm/ca.crl";
}

/* etcd gets what it has had, what the owner has revoked with the CA's key, and the cluster's set.
 */
static void write_etcd_list(struct gtm_joins *joins, bool has_member)
{
    struct gtm_map *serials = gtm_map_new();
    struct gtm_buf list = {0};
    bool ok = serials != NULL, intact = ok && read_list(GTM_REVOKED_FILE, serials, NULL);
    size_t before = ok ? gtm_map_count(serials) : 0;
    const char *serial;
    void *value;
    if (ok && !read_list(owners_list(joins), serials, joins->crl_sha256))
        joins->crl_sha256[0] = '\0';
    for (size_t it = 0; ok && gtm_map_next(joins->revoked, &it, &serial, &value);)
        ok = gtm_map_put(serials, serial, serials, NULL) == GTM_OK;
    joins->list_error = (struct gtm_error){0};
    if (has_member && !(ok && intact && gtm_map_count(serials) == before)) {
        if (ok && gtm_revoked_print(serials, &list))
            (void)!gtm_fs_write_atomic(GTM_REVOKED_FILE, list.data, list.len, 0644,
                                       &joins->list_error);
        else
            gtm_error_nomem(&joins->list_error);
    }
    gtm_buf_fini(&list);
    gtm_map_free(serials, NULL);
}

/* etcd asks its list only at a handshake. See gtm_revoked_may_be_connected. */
static void close_connections(struct gtm_joins *joins, bool has_member)
{
    bool open = has_member && gtm_map_count(joins->revoked) > 0 && gtm_revoked_may_be_connected();
    joins->connected_s = open ? joins->connected_s + 1 : 0;
    if (joins->connected_s % (2 * JOINS_DISCONNECT_S) != JOINS_DISCONNECT_S)
        return;
    struct gtm_json *hosts = gtm_joins_hosts(joins->host->store);
    struct gtm_buf spared = {0};
    EACH_ITEM(one, hosts)
        if (!gtm_host_is_removed(one))
            gtm_buf_addf(&spared, "%s\n", gtm_json_str(one, "address", ""));
    if (spared.len > 0 && !spared.failed)
        (void)!gtm_fs_write_atomic(GTM_REVOKED_SPARED, spared.data, spared.len, 0644,
                                   &(struct gtm_error){0});
    gtm_buf_fini(&spared);
    gtm_json_free(hosts);
}

/* This also gives the audit chain what happens on the host alone: a join from a file, and a new
 * revocation list. */
static void describe_own_trust(struct gtm_joins *joins, const char *name)
{
    const struct gtm_host *host = joins->host;
    char key[GTM_ISSUERS_KEY_BYTES], before[GTM_SHA256_HEX_BYTES];
    int64_t revision;
    struct gtm_json *doc = gtm_issuers_read(host->store, name, key, &revision);
    snprintf(before, sizeof(before), "%s", gtm_json_str(doc, "crl_sha256", ""));
    struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(host->common),
                                    .who = "gtm",
                                    .node = host->now->node->name,
                                    .subject = key};
    if (joins->renewal.automatic && gtm_serial_ok(joins->renewal.issuer_serial) &&
        gtm_issuers_add(doc, joins->renewal.issuer_serial)) {
        entry.verb = "host issuer";
        entry.why = "the host has joined with this issuer";
        entry.after = joins->renewal.issuer_serial;
    } else if (revision && strcmp(before, joins->crl_sha256) != 0) {
        gtm_json_add_str(gtm_json_without(doc, "crl_sha256"), "crl_sha256", joins->crl_sha256);
        entry.verb = "cert revoke";
        entry.why = "the host has another revocation list";
        entry.before = before[0] ? before : NULL;
        entry.after = joins->crl_sha256[0] ? joins->crl_sha256 : NULL;
    }
    if (entry.verb && !gtm_docs_busy(&joins->docs, key))
        gtm_docs_write(
            &joins->docs,
            &(struct gtm_doc_write){.key = key, .json = doc, .expect = revision, .audit = &entry},
            NULL, NULL);
    gtm_json_free(doc);
}

void joins__keep_issuers(struct gtm_joins *joins, bool look)
{
    const struct gtm_json *own = gtm_host_file_entry(joins->host_file);
    bool has_member = strcmp(gtm_json_str(own, "etcd", "none"), "none") != 0;
    size_t before = gtm_map_count(joins->revoked);
    if (joins->hosts_changed) {
        joins->hosts_changed = joins->passwords_due = false;
        if (gtm_store_list(joins->host->store, GTM_HOST_KEY_PREFIX, note_revoked, joins))
            joins->hosts_changed = true;
        joins->opts.revoked(joins->opts.ctx);
    }
    if (!own)
        return;
    uint64_t lists_look = gtm_fs_look((const char *[]){GTM_REVOKED_FILE, owners_list(joins)}, 2);
    if (lists_look != joins->lists_look || gtm_map_count(joins->revoked) != before ||
        (look && joins->list_error.code))
        write_etcd_list(joins, has_member);
    joins->lists_look = lists_look;
    close_connections(joins, has_member);
    if (look)
        joins->etcd_ignores_list = has_member && !gtm_revoked_is_in_use();
    if (gtm_store_etcd_linked_ms(joins->host->store) && gtm_cluster_has_name(joins->opts.cluster))
        describe_own_trust(joins, gtm_json_str(own, "name", ""));
}

void joins__issuer_problems(const struct gtm_joins *joins, struct gtm_problem_list *list)
{
    struct gtm_problem problem = {gtm_map_count(joins->revoked) > 0 ? GTM_PROBLEM_CRITICAL
                                                                    : GTM_PROBLEM_NOTE,
                                  "StoreIgnoresRevocations", "gtm-etcd.service",
                                  "in the cluster's folder, run: gtmctl store secure", 0};
    if (joins->etcd_ignores_list) {
        gtm_problem_add(list, &problem,
                        "the host's member of etcd may accept removed hosts, since it was not "
                        "started with the present " GTM_ETCD_SETTINGS " and gtm's revocation list");
    } else if (joins->list_error.code) {
        problem.hint =
            "give the folder " GTM_REVOKED_FOLDER " to the user gtm, check that its disk "
            "has space, and restart gtmd";
        gtm_problem_add(list, &problem, "etcd's revocation list cannot be written: %s",
                        joins->list_error.text);
    } else if (joins->connected_s >= 2 * JOINS_DISCONNECT_S) {
        problem.hint = "as root on the node's host, and on one host at a time, run: systemctl "
                       "restart gtm-etcd";
        gtm_problem_add(list, &problem,
                        "a revoked host may still be connected to the host's member of etcd, since "
                        "gtm-etcd-disconnect.service has not closed its connections");
    }
}
