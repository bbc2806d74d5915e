/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes for people (gtm/cluster/people/people.h). See hosts.h.
 */
#include "gtm/cluster/people/people.h"

#include "gtm/api/cluster/hosts.h"
#include "gtm/api/handlers.h"
#include "gtm/base/browser.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/renewal.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/traffic/publish/publish.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define INVITATION_MAX_MS  (8 * GTM_RENEWAL_DAY_MS)
#define CERTIFICATE_MAX_MS (367 * GTM_RENEWAL_DAY_MS)
#define KEY_BITS_MIN       112 /* of security, as in gtm/base/tls.h */
#define CA_BYTES_MAX       65536

/* --- the list --- */

static struct gtm_json *row_of(const struct gtm_access *person, int64_t now_ms)
{
    struct gtm_json *row = gtm_json_object(), *list = gtm_json_array();
    int64_t expires_ms = 0;
    bool active = false;
    for (const struct gtm_listed_cert *cert = person->certs; cert < person->certs + person->count;
         cert++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "fingerprint", cert->fingerprint);
        gtm_json_add_str(one, "role", gtm_user_role_word(cert->role));
        gtm_json_add_str(one, "source", cert->from_ca ? "ca" : "cluster");
        gtm_json_add_time(one, "expires", cert->expires_ms);
        expires_ms = cert->expires_ms > expires_ms ? cert->expires_ms : expires_ms;
        active |= !cert->invitation && cert->expires_ms > now_ms;
    }
    gtm_json_add_str(row, "name", person->name);
    gtm_json_add_str(row, "role", gtm_access_role(person, now_ms));
    gtm_json_add_str(row, "state",
                     person->revoked_ms    ? "revoked"
                     : active              ? "active"
                     : expires_ms > now_ms ? "invited"
                                           : "expired");
    gtm_json_add_time(row, "added", person->added_ms);
    gtm_json_add_text(row, "added_by", person->added_by);
    gtm_json_add_time(row, "revoked", person->revoked_ms);
    gtm_json_add_str(row, "revoked_by", person->revoked_ms ? person->revoked_by : NULL);
    gtm_json_add_time(row, "expires", person->revoked_ms ? 0 : expires_ms);
    gtm_json_add(row, "certificates", list);
    return row;
}

struct survey {
    int64_t now_ms;
    struct gtm_json *rows;
};

static void survey_person(void *arg, const struct gtm_access *person)
{
    struct survey *s = arg;
    gtm_json_append(s->rows, row_of(person, s->now_ms));
}

void gtm_api_get_people(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct survey s = {.now_ms = gtm_wall_ms(d->common), .rows = gtm_json_array()};
    if (s.rows)
        gtm_people_each(d->store, survey_person, &s);
    gtm_api_list(req, "PersonList", s.rows);
}

/* --- changes --- */

struct call {
    struct gtm_api_req *req;
    const struct gtm_api_parts *d;
    struct gtm_json *body;
    struct gtm_api_change change;
    char key[GTM_PEOPLE_KEY_BYTES], caller[GTM_API_OWNER_MAX];
    struct gtm_access person;
    struct gtm_access_change by;
    struct gtm_error err;
};

/* False: the request was answered. The caller frees c->body in either case. */
static bool begin(struct call *c, struct gtm_api_req *req, const char *verb, const char *members)
{
    const char *name = gtm_api_path(req, "person");
    *c = (struct call){
        .req = req, .d = gtm_api_parts(req), .change = {.verb = verb, .kind = "Person"}};
    if (!(c->body = gtm_api_read_change(req, members, &c->change.dry_run)))
        return false;
    if (!gtm_people_name_ok(name))
        return gtm_api_bad_request(
            c->req, "a person's name has up to %d letters, digits and the characters -_.@+'|",
            GTM_NAME_MAX);
    gtm_people_read(c->d->store, name, c->key, &c->person);
    gtm_api_owner(req, c->caller);
    c->by = (struct gtm_access_change){.store = c->d->store,
                                       .caller = c->caller,
                                       .by_the_person = gtm_api_is_remote(req) &&
                                                        strcasecmp(c->caller, name) == 0,
                                       .by_certificate = gtm_api_certificate(req) != NULL,
                                       .now_ms = gtm_wall_ms(c->d->common)};
    if (!gtm_people_has_room(c->d->store, &c->person))
        return gtm_api_problem(c->req, 409, "blocked",
                               "the cluster lists %d people, and takes no more", GTM_PEOPLE_MAX);
    return true;
}

static void finish(struct call *c, struct gtm_json *item)
{
    struct gtm_json *record = gtm_access_print(&c->person);
    c->change.write =
        (struct gtm_doc_write){.key = c->key, .json = record, .expect = c->person.revision};
    c->change.reason = gtm_json_str(c->body, "reason", NULL);
    c->change.item = item;
    gtm_api_write_document(c->req, &c->change);
    gtm_json_free(record);
}

/* Returns whether the module has made the change. If not, it answers with the module's reason. */
static bool is_made(struct call *c, int rc)
{
    return rc == GTM_OK || gtm_api_problem(c->req, rc == GTM_EDENIED ? 403 : 409,
                                           rc == GTM_EDENIED     ? "denied"
                                           : rc == GTM_ECONFLICT ? "conflict"
                                                                 : "blocked",
                                           "%s", c->err.text);
}

void gtm_api_post_person_revoke(struct gtm_api_req *req)
{
    struct call c;
    if (begin(&c, req, "user revoke", "reason") &&
        is_made(&c, gtm_access_revoke(&c.person, &c.by, &c.err))) {
        struct gtm_json *item = row_of(&c.person, c.by.now_ms);
        gtm_json_add_bool(item, "known", c.person.revision != 0);
        finish(&c, item);
    }
    gtm_json_free(c.body);
}

void gtm_api_post_person_reinstate(struct gtm_api_req *req)
{
    struct call c;
    if (begin(&c, req, "user reinstate", "reason") &&
        is_made(&c, gtm_access_reinstate(&c.person, &c.by, &c.err)))
        finish(&c, row_of(&c.person, c.by.now_ms));
    gtm_json_free(c.body);
}

void gtm_api_post_person_reset(struct gtm_api_req *req)
{
    struct call c;
    if (begin(&c, req, "user reset", "reason")) {
        gtm_access_reset(&c.person, c.by.now_ms);
        finish(&c, row_of(&c.person, c.by.now_ms));
    }
    gtm_json_free(c.body);
}

static bool read_certificate(struct call *c, struct gtm_listed_cert *ret)
{
    BIO *in = BIO_new_mem_buf(gtm_json_str(c->body, "certificate", ""), -1);
    X509 *cert = in ? PEM_read_bio_X509(in, NULL, NULL, (void *)(uintptr_t) "") : NULL;
    struct gtm_identity id;
    bool good = gtm_access_describe(cert, ret, &id) && strcasecmp(id.name, c->person.name) == 0 &&
                X509_get0_pubkey(cert) &&
                EVP_PKEY_get_security_bits(X509_get0_pubkey(cert)) >= KEY_BITS_MIN;
    X509_free(cert);
    BIO_free(in);
    if (!good)
        return gtm_api_bad_request(
            c->req, "certificate must be one in PEM format for gtm:user/ROLE/%s", c->person.name);
    ret->invitation = gtm_json_bool(c->body, "invitation", false);
    if (ret->expires_ms <= c->by.now_ms || ret->from_ms > c->by.now_ms ||
        ret->expires_ms - c->by.now_ms > (ret->invitation ? INVITATION_MAX_MS : CERTIFICATE_MAX_MS))
        return gtm_api_bad_request(
            c->req,
            "the certificate must be valid now, and for at most %s; check this machine's clock",
            ret->invitation ? "a week" : "a year");
    return (int)ret->role <= (int)gtm_api_role(c->req) ||
           gtm_api_problem(c->req, 403, "denied", "%s has role %s, and cannot give the role %s",
                           c->caller, gtm_api_role_word(gtm_api_role(c->req)),
                           gtm_user_role_word(ret->role));
}

static bool may_renew(struct call *c, struct gtm_listed_cert *cert)
{
    struct gtm_listed_cert own;
    struct gtm_identity id;
    bool has_own =
        c->by.by_the_person && gtm_access_describe(gtm_api_certificate(c->req), &own, &id);
    return is_made(c, gtm_access_renew(&c->person, has_own ? &own : NULL, cert, &c->err));
}

/* A login or a browser's session must not create what outlasts it. */
static bool may_invite(struct call *c, enum gtm_user_role role)
{
    if (gtm_api_role(c->req) < GTM_API_ADMIN)
        return gtm_api_problem(c->req, 403, "denied", "%s has role %s; this needs role admin",
                               c->caller, gtm_api_role_word(gtm_api_role(c->req)));
    if (gtm_api_is_remote(c->req) ? !gtm_api_certificate(c->req)
                                  : gtm_api_header(c->req, GTM_PAGE_HEADER) != NULL)
        return gtm_api_problem(c->req, 403, "denied",
                               "adding a person takes an admin's certificate, or root on a host");
    if (role == GTM_USER_BREAKGLASS && gtm_api_is_remote(c->req))
        return gtm_api_problem(
            c->req, 403, "denied",
            "only root on a host gives the role breakglass, since one person could "
            "otherwise be both people of a rule");
    bool replaces = gtm_json_bool(c->body, "replace", false);
    return is_made(c, gtm_access_invite(&c->person, &c->by, role, replaces, &c->err));
}

static struct gtm_json *with_ca(struct gtm_json *item, const struct gtm_node *node)
{
    char *ca = NULL;
    if (node->api.ca &&
        gtm_fs_read(node->api.ca, CA_BYTES_MAX, &ca, NULL, &(struct gtm_error){0}) == GTM_OK &&
        !strstr(ca, "PRIVATE KEY"))
        gtm_json_add_str(item, "ca", ca);
    gtm_free(ca);
    return item;
}

void gtm_api_post_person_certificate(struct gtm_api_req *req)
{
    struct gtm_listed_cert cert;
    struct call c;
    bool good =
        begin(&c, req, "user renew", "certificate invitation replace reason") &&
        read_certificate(&c, &cert) &&
        (gtm_joins_host_file(GTM_MODULE(c.d, joins)) ||
         gtm_api_problem(
             req, 409, "blocked",
             "this node's host has not joined a cluster, so its people need a certificate from "
             "its CA: see gtm-make-certs(8)")) &&
        (cert.invitation ? may_invite(&c, cert.role) : may_renew(&c, &cert)) &&
        (gtm_access_add(&c.person, &cert, c.by.now_ms) ||
         gtm_api_problem(req, 409, "blocked", "%s has %d certificates, and gets no more",
                         c.person.name, GTM_PEOPLE_CERTS_MAX));
    char after[GTM_SHA256_HEX_BYTES + 32] = "";
    if (good)
        snprintf(after, sizeof(after), "%s %s", gtm_user_role_word(cert.role), cert.fingerprint);
    c.change.after = after;
    if (good && cert.invitation)
        c.change.verb = "user add";
    if (good)
        finish(&c, with_ca(row_of(&c.person, c.by.now_ms), c.d->now->node));
    gtm_json_free(c.body);
}
