/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster's hosts, their invitations, and the watch on the renewal of this host's certificates.
 *
 * A host's record is its entry of hosts.json, with these additions:
 *
 *     host/NAME
 * {"v":1,…,"joined":true,"replaces":NAME,"former_addresses":[…],"former_public_address":…,
 * "removed_ms":…,"removed_by":…}
 *
 * gtmctl writes it with the invitation, and the host's node whenever it differs from the host's own
 * description (host_file.h). The record of a removed host stays, so that its name is never reused.
 *
 * All certificates of a host come from its issuers, whose serial numbers are in
 *
 *     host/NAME/issuers    {"v":1,"valid":[HEX],"revoked":[HEX],"revoked_ms":…,"passwords":WORD}
 *
 * gtmctl and the host's node add to it. Every node refuses what a revoked issuer has signed, and
 * hands the numbers on to its host's member of etcd (gtm/base/revoked.h). The leader then replaces
 * the passwords that the host has known.
 *
 * An invitation is a join file that gtmctl has encrypted with a token, which no node ever sees. The
 * cluster hands it out once, to whoever shows the token's proof before it expires:
 *
 *     invitation/ID    {"v":1,"host":…,"expires_ms":…,"preview":HEX,"content":HEX}
 *
 * ID is the SHA-256 of the proof. Using an invitation, or its expiry, removes preview and content.
 * The rest stays for a day, so that a late host is told what has happened. The control thread.
 */
#ifndef GTM_CLUSTER_JOINS_JOINS_H
#define GTM_CLUSTER_JOINS_JOINS_H

#include "gtm/base/json.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/module.h"

#include <openssl/x509.h>

#define GTM_JOINS_SEALED_MAX  120000 /* digits of a preview, and of a content */
#define GTM_JOINS_HOSTS_MAX   2000   /* records, with those of removed hosts */
#define GTM_JOINS_LASTS_MAX_S 86400

struct dns_parent_finding;
struct gtm_cluster;
struct gtm_joins;
struct gtm_etcd_seat;
struct gtm_member;
struct repl_table;
struct gtm_joins_opts {
    /* The API has to let clients without a certificate in, for so long from now. */
    void (*expect_guests)(void *ctx, uint64_t for_ms);
    /* Forgets a node that is gone, as gtmctl node forget does. */
    void (*forget_node)(void *ctx, const char *node);
    /* An issuer was revoked, so open connections must be checked again. */
    void (*revoked)(void *ctx);
    const struct gtm_cluster *cluster;
    struct repl_table *groups; /* or NULL */
    void *ctx;
};
struct gtm_joins *gtm_joins_new(const struct gtm_host *host, const struct gtm_joins_opts *opts);
extern const struct gtm_module gtm_joins_module;

/* --- hosts --- */

/* This host's host.json, borrowed until the loop goes on; NULL if the host has not joined. */
const struct gtm_json *gtm_joins_host_file(const struct gtm_joins *joins);
/* The records of all hosts by name, as a new array. */
struct gtm_json *gtm_joins_hosts(const struct gtm_store *store);
/* The record that follows `old` (may be NULL) for a host that is described so. New. Pure. */
struct gtm_json *gtm_host_record(const struct gtm_json *old, const struct gtm_json *entry,
                                 bool joined);
/* Whether a record may follow `old` (may be NULL) among `hosts`. GTM_ECONFLICT: the entry has
 * "only_new", and the name is another host's; GTM_ESTATE: it is refused for good. Pure. */
int gtm_host_admit(const struct gtm_json *hosts, const struct gtm_json *old,
                   const struct gtm_json *entry, struct gtm_error *err);
static inline bool gtm_host_is_removed(const struct gtm_json *record)
{
    return gtm_json_i64(record, "removed_ms", 0) > 0;
}
/* Whether the address is the host's. A removed host has lost it if another of `hosts` has had it
 * since. These are pure. */
bool gtm_host_owns(const struct gtm_json *hosts, const struct gtm_json *record,
                   const char *address);
/* Also for its public, local and former addresses, unless another host has that one too. */
bool gtm_host_is_reached_at(const struct gtm_json *hosts, const struct gtm_json *record,
                            const char *address);
/* Whether the member of a database group is on the host. */
bool gtm_host_has_member(const struct gtm_json *hosts, const struct gtm_json *record,
                         const struct gtm_member *member);
/* The host's member of etcd, or NULL. */
const struct gtm_etcd_seat *gtm_host_seat(const struct gtm_json *hosts,
                                          const struct gtm_json *record,
                                          const struct gtm_etcd_seat *seats, size_t count);

/* --- removing a host --- */

/* These are pure. `rows` are the Hosts of deploy/openapi.yaml, and `leaving` is one of them. A
 * check that fails sets err, and returns GTM_EBLOCKED, or GTM_ESTATE for what passes by itself. */

/* The host must not have a primary, a database's last copy, or the last node. primaries_move says
 * that those whose agents report will be switched over first. */
int gtm_host_check_services(const struct gtm_json *rows, const struct gtm_json *leaving,
                            bool primaries_move, struct gtm_error *err) GTM_MUST_CHECK;
/* Whether a zone's parent names no other server that answers; found may be NULL. A removed node
 * stops answering, since its answers would follow no failover. That costs users little only while
 * resolvers have another server to turn to. */
bool gtm_host_is_last_server(const struct gtm_json *rows, const struct gtm_json *leaving,
                             const struct dns_parent_finding *found);
/* etcd must keep its quorum without the member `leaving`, which is one of the seats or NULL.
 * ret_voters gets how many voters stay. */
int gtm_host_check_quorum(const struct gtm_etcd_seat *seats, size_t count,
                          const struct gtm_etcd_seat *leaving, uint64_t now_ms, size_t *ret_voters,
                          struct gtm_error *err) GTM_MUST_CHECK;

/* The commit that marks a host as removed, and ends the drain of its node. It points into itself,
 * so it must not be copied. The caller frees `record`. */
struct gtm_host_removal {
    struct gtm_doc_write write;
    struct gtm_json *record;
    struct gtm_store_change end_drain;
    char key[112], drain_key[112];
};
void gtm_host_removal_init(const struct gtm_store *store, const char *name, const char *by,
                           int64_t now_ms, struct gtm_host_removal *ret);

/* --- changes of trust --- */

/* Each host reports the same rotation, so the last one is kept, and a repetition changes nothing.
 */
struct gtm_trust_change {
    struct gtm_doc_write write;
    struct gtm_json *last, *next; /* the caller frees both */
    const char *before;           /* the last change's `after`, or NULL */
    bool is_new;
};
/* False if the verb is neither "cert rotate" nor "store secure". */
bool gtm_trust_change_init(const struct gtm_store *store, const char *verb, const char *after,
                           struct gtm_trust_change *ret);

/* --- issuers --- */

#define GTM_ISSUERS_MAX       1000 /* of one host */
#define GTM_ISSUERS_KEY_BYTES 96
/* The host's document as new JSON, which is empty if there is none. */
struct gtm_json *gtm_issuers_read(const struct gtm_store *store, const char *host,
                                  char ret_key[GTM_ISSUERS_KEY_BYTES], int64_t *ret_revision);
/* These change such a document, and return whether they have. The first leaves a revoked issuer
 * revoked, and adds none beyond the limit. The second revokes all but `keep`, which may be "". */
bool gtm_issuers_add(struct gtm_json *doc, const char *serial);
bool gtm_issuers_revoke(struct gtm_json *doc, const char *keep, int64_t now_ms);
/* GTM_OK, or GTM_EDENIED if the node's host was removed, or its verified chain has a revoked
 * issuer. joins may be NULL. */
int gtm_joins_admit(const struct gtm_joins *joins, const char *node, const STACK_OF(X509) * chain,
                    struct gtm_error *err) GTM_MUST_CHECK;

/* --- invitations --- */

/* These three return a new {host, expires, …} for the answer, or NULL with err. They change nothing
 * if done is NULL. Otherwise the answer holds only once done is called with success. */

/* The caller has checked all of it. Texts are borrowed for the call. */
struct gtm_invitation {
    const char *id, *host, *preview, *content;
    int64_t lasts_ms;
    const char *who, *role, *reason;
};
/* GTM_ELIMIT, and the errors of gtm_store_commit. */
struct gtm_json *gtm_joins_invite(struct gtm_joins *joins, const struct gtm_invitation *invitation,
                                  gtm_store_done_fn *done, void *arg, struct gtm_error *err);
/* With "preview". GTM_ENOTFOUND; GTM_EDENIED if it is used or has expired. */
struct gtm_json *gtm_joins_preview(const struct gtm_joins *joins, const char *id,
                                   struct gtm_error *err);
/* With "content", unless done is NULL. The same errors, and those of gtm_store_commit. */
struct gtm_json *gtm_joins_use(struct gtm_joins *joins, const char *proof, gtm_store_done_fn *done,
                               void *arg, struct gtm_error *err);

#endif
