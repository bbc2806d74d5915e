/* SPDX-License-Identifier: Apache-2.0
 *
 * The people who may use the API. Each has one record in the store, under the name in lower case:
 *
 *     person/NAME    {"v":1,"name",…,"revoked_ms"?,"certificates":[{"fingerprint","role",…}]}
 *
 * A certificate of gtmctl user add chains to no CA. It counts because the record lists its SHA-256,
 * so no node needs a key that signs people, and etcd can never take it for a host's. A certificate
 * from the CA counts without a record, and is listed once it was used. A revocation is by name, and
 * so covers both kinds, logins and sessions. Nodes decide by their own copy of the store, also
 * while etcd is away.
 *
 * The functions on records are pure. The module belongs to the control thread.
 */
#ifndef GTM_CLUSTER_PEOPLE_PEOPLE_H
#define GTM_CLUSTER_PEOPLE_PEOPLE_H

#include "gtm/base/json.h"
#include "gtm/base/sha.h"
#include "gtm/coord/module.h"
#include "gtm/model/tables/identity.h"

#include <openssl/x509.h>

#define GTM_PEOPLE_MAX       5000
#define GTM_PEOPLE_CERTS_MAX 16 /* of one person */
#define GTM_PEOPLE_KEY_BYTES (GTM_NAME_MAX + 8)

/* --- records --- */

struct gtm_listed_cert {
    char fingerprint[GTM_SHA256_HEX_BYTES];
    char replaces[GTM_SHA256_HEX_BYTES]; /* that one ends when this one is first used; or "" */
    enum gtm_user_role role;
    int64_t from_ms, expires_ms;
    bool from_ca;
    bool invitation; /* from an access file, whose key has passed through other hands */
};
/* Times are Unix times, and 0 if it has not happened. */
struct gtm_access {
    char name[GTM_NAME_MAX + 1], added_by[GTM_NAME_MAX + 1], revoked_by[GTM_NAME_MAX + 1];
    char former_role[16]; /* before a new CA ended the certificates, or "" */
    int64_t added_ms, revoked_ms;
    int64_t issued_after_ms; /* certificates from the CA that began earlier are refused */
    struct gtm_listed_cert certs[GTM_PEOPLE_CERTS_MAX];
    size_t count;
    int64_t revision; /* of the record in the store; 0 = there is none */
};

/* Describes a person's certificate. False if it is not one. */
bool gtm_access_describe(const X509 *cert, struct gtm_listed_cert *ret,
                         struct gtm_identity *ret_id);
void gtm_access_parse(const struct gtm_json *json, struct gtm_access *ret);
struct gtm_json *gtm_access_print(const struct gtm_access *person); /* new */
/* NULL if the record does not list it. */
const struct gtm_listed_cert *gtm_access_find(const struct gtm_access *person,
                                              const char *fingerprint);
/* Adds a certificate, and drops those that have expired and unused ones with the same predecessor.
 * If the list is still full, the one from the CA that expires first goes. False if none can. */
bool gtm_access_add(struct gtm_access *person, const struct gtm_listed_cert *cert, int64_t now_ms);
/* The record as it follows from a use of that certificate. Returns whether it has changed. */
bool gtm_access_use(struct gtm_access *person, const struct gtm_listed_cert *cert, int64_t now_ms);
/* Whether the person is not revoked, and holds an admin's certificate that is valid now. */
bool gtm_access_is_admin(const struct gtm_access *person, int64_t now_ms);
/* The highest role that is valid now, or else the former one, or NULL. Borrowed. */
const char *gtm_access_role(const struct gtm_access *person, int64_t now_ms);

/* --- operators' commands: they change the record, which the caller then stores --- */

struct gtm_access_change {
    const struct gtm_store *store; /* is read for the other admins */
    const char *caller;
    bool by_the_person; /* the caller has proved the person's name over the network */
    bool by_certificate;
    int64_t now_ms;
};
/* GTM_EBLOCKED for the last admin. Each of these sets err when it refuses. */
int gtm_access_revoke(struct gtm_access *person, const struct gtm_access_change *by,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* No earlier certificate works again. GTM_ECONFLICT if the person is not revoked. */
int gtm_access_reinstate(struct gtm_access *person, const struct gtm_access_change *by,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* Ends all certificates, as a new CA does, and remembers the role. */
void gtm_access_reset(struct gtm_access *person, int64_t now_ms);
/* Prepares for gtm_access_add of an invitation. GTM_EBLOCKED for the last admin, and unless it
 * `replaces`, for a person who has access or is revoked. */
int gtm_access_invite(struct gtm_access *person, const struct gtm_access_change *by,
                      enum gtm_user_role role, bool replaces, struct gtm_error *err) GTM_MUST_CHECK;
/* Makes `next` the successor of the person's certificate `own`, with which the caller has come.
 * GTM_EDENIED if that is NULL, or cannot renew itself. */
int gtm_access_renew(const struct gtm_access *person, const struct gtm_listed_cert *own,
                     struct gtm_listed_cert *next, struct gtm_error *err) GTM_MUST_CHECK;

/* --- the module --- */

struct gtm_people;
struct gtm_people_opts {
    /* A record has changed, so open connections and sessions must be checked again. */
    void (*changed)(void *ctx);
    /* Whether this node lists the certificates from the CA that it sees. */
    bool (*keeps_list)(void *ctx);
    void *ctx;
};
struct gtm_people *gtm_people_new(const struct gtm_host *host, const struct gtm_people_opts *opts);
extern const struct gtm_module gtm_people_module;

bool gtm_people_name_ok(const char *name);
/* Fills in the key and the record of that name, which is empty but for the name if there is none.
 */
void gtm_people_read(const struct gtm_store *store, const char *name,
                     char ret_key[GTM_PEOPLE_KEY_BYTES], struct gtm_access *ret);
/* Visits every record, by name. Returns how many there are. visit may be NULL. */
size_t gtm_people_each(const struct gtm_store *store,
                       void (*visit)(void *arg, const struct gtm_access *person), void *arg);
/* Whether the record exists, or may be added. */
bool gtm_people_has_room(const struct gtm_store *store, const struct gtm_access *person);
/* Whether the certificate needs no CA, because it is listed and valid now. people may be NULL. */
bool gtm_people_lists(const struct gtm_people *people, const X509 *cert);
/* GTM_OK, or GTM_EDENIED with the reason in err. cert has been verified, and is NULL for a login.
 * With people NULL, as while the node starts or stops, nobody is admitted. */
int gtm_people_admit(struct gtm_people *people, const char *name, const X509 *cert,
                     struct gtm_error *err) GTM_MUST_CHECK;

#endif
