/* SPDX-License-Identifier: Apache-2.0
 *
 * Who asks the API, and may they: by certificate, session (sessions.c) or token (bearer.c) over
 * TLS, by the peer credentials of the unix socket. What a request says of itself can only take
 * rights away: that it comes from a browser, or from another site. See httpd.h.
 *
 * On the unix socket its group may do everything up to admin; root and the server's own user also
 * what is past the rules of safety. The metrics listener has nothing that a viewer may not see.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/renewal.h"
#include "gtm/base/tls.h"

#include <event2/bufferevent.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define NO_SESSION \
    "this browser has no session here, or it has ended; get a link with: gtmctl ui --link"
#define NO_LOGIN "you have no session on this node, or it has ended"

static bool peer_of(const struct gtm_api_req *req, struct ucred *ret)
{
    struct evhttp_connection *con = evhttp_request_get_connection(req->http);
    struct bufferevent *bev = con ? evhttp_connection_get_bufferevent(con) : NULL;
    socklen_t len = sizeof(*ret);
    return bev && !getsockopt(bufferevent_getfd(bev), SOL_SOCKET, SO_PEERCRED, ret, &len);
}

/* The socket is asked, since nothing reads from it while a request waits for its answer. */
bool gtm_api_client_gone(const struct gtm_api_req *req)
{
    struct evhttp_connection *con = req->http ? evhttp_request_get_connection(req->http) : NULL;
    struct bufferevent *bev = con ? evhttp_connection_get_bufferevent(con) : NULL;
    struct pollfd peer = {.fd = bev ? bufferevent_getfd(bev) : -1, .events = POLLRDHUP};
    return peer.fd < 0 || poll(&peer, 1, 0) > 0;
}

static enum gtm_api_role role_of_peer(const struct gtm_api_req *req)
{
    struct ucred cred;
    bool own = peer_of(req, &cred) && (cred.uid == 0 || cred.uid == geteuid());
    return own ? GTM_API_BREAKGLASS : GTM_API_ADMIN;
}

static bool is_over_tls(const struct gtm_api_req *req)
{
    return req->listener == &req->api->listeners[GTM_API_TLS];
}

static const X509 *certificate_of(const struct gtm_api_req *req)
{
    const SSL *ssl = gtm_listener_ssl(req->http);
    return ssl ? SSL_get0_peer_certificate(ssl) : NULL;
}

/* The issuer of a host without a node has only a name constraint on the host of a URI. That must
 * not decide alone: a parser of URLs may find a host in a user name such as "eve@invalid". */
static bool is_from_host_issuer(const SSL *ssl)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    for (int i = 1; i < sk_X509_num(chain); i++) {
        char name[64] = "";
        X509_NAME_get_text_by_NID(X509_get_subject_name(sk_X509_value(chain, i)), NID_commonName,
                                  name, sizeof(name));
        if (strcmp(name, GTM_RENEWAL_ISSUER) == 0)
            return true;
    }
    return false;
}

bool gtm_api__lists(const struct gtm_api *api, const X509 *cert)
{
    return api->opts.lists && cert && api->opts.lists(api->opts.ctx, cert);
}

int gtm_api__admits(const struct gtm_api *api, const char *name, const X509 *cert,
                    struct gtm_error *err)
{
    return api->opts.admits ? api->opts.admits(api->opts.ctx, name, cert, err) : GTM_OK;
}

int gtm_api__verify(X509_STORE_CTX *store, void *api)
{
    return gtm_api__lists(api, X509_STORE_CTX_get0_cert(store)) ? 1 : X509_verify_cert(store);
}

/* A connection may be older than the CA in force, and than the end of its certificate. */
static int check_certificate(struct gtm_api_req *req, struct gtm_identity *ret,
                             struct gtm_error *err)
{
    SSL *ssl = gtm_listener_ssl(req->http);
    const X509 *cert = certificate_of(req);
    SSL_CTX *now = gtm_listener_tls(req->listener->listener);
    char uri[GTM_TLS_URI_MAX];
    if (!cert)
        return gtm_error_set(err, GTM_EDENIED, "there is no certificate");
    /* A connection without a chain was let in by the list, which may have changed since. */
    bool verified = SSL_get_SSL_CTX(ssl) == now && sk_X509_num(SSL_get0_verified_chain(ssl)) > 0 &&
                    X509_cmp_current_time(X509_get0_notAfter(cert)) > 0;
    if (!verified && !gtm_api__lists(req->api, cert)) {
        int rc = gtm_tls_recheck(now, ssl, err);
        if (rc != GTM_OK)
            return rc;
    }
    int rc = gtm_tls_cert_uri(cert, uri, err);
    if (rc == GTM_OK)
        rc = gtm_identity_parse(uri, ret, err);
    if (rc == GTM_OK && ret->kind != GTM_IDENTITY_NODE && is_from_host_issuer(ssl))
        return gtm_error_set(err, GTM_EDENIED, "a host's issuer cannot vouch for a person");
    if (rc == GTM_OK && ret->kind != GTM_IDENTITY_NODE)
        return gtm_api__admits(req->api, ret->name, cert, err);
    if (rc == GTM_OK && req->api->opts.admits_node)
        return req->api->opts.admits_node(req->api->opts.ctx, ret->name,
                                          SSL_get0_verified_chain(ssl), err);
    return rc;
}

static bool admit_certificate(struct gtm_api_req *req)
{
    struct gtm_identity id = {0};
    struct gtm_error err = {0};
    if (check_certificate(req, &id, &err) != GTM_OK) {
        char uri[GTM_TLS_URI_MAX] = "";
        if (certificate_of(req))
            (void)!gtm_tls_cert_uri(certificate_of(req), uri, NULL);
        snprintf(req->owner, sizeof(req->owner), "%.63s", uri[0] ? uri : "unknown");
        evhttp_add_header(evhttp_request_get_output_headers(req->http), "Connection", "close");
        return gtm_api_problem(req, 403, "denied", "%s", err.text);
    }
    req->checked = req->api->tls_count;
    if (req->session_id) /* who opened a link wants to be its maker */
        return true;
    req->role = (enum gtm_api_role)id.role;
    req->ends_ms = gtm_tls_cert_expires_ms(certificate_of(req));
    req->is_node = id.kind == GTM_IDENTITY_NODE;
    if (req->is_node)
        snprintf(req->owner, sizeof(req->owner), "node/%.58s", id.name);
    else
        snprintf(req->owner, sizeof(req->owner), "%s", id.name);
    return true;
}

static bool is_of_session(const struct gtm_api_req *req)
{
    const char *path = req->api->opts.session_path;
    return req->route && path && strcmp(req->route->path, path) == 0;
}

bool gtm_api__is_of_login(const struct gtm_api_req *req)
{
    const char *path = req->api->opts.login_path;
    return req->route && path && strncmp(req->route->path, path, strlen(path)) == 0;
}

static bool is_way_in(const struct gtm_api_req *req)
{
    return gtm_api__is_of_login(req) || (is_of_session(req) && req->route->method == GTM_API_POST);
}

void gtm_api_problem_session(struct gtm_api_req *req, const char *detail)
{
    /* RFC 9110 15.5.2 wants a scheme; for one that they do not know, browsers ask no password. */
    evhttp_add_header(evhttp_request_get_output_headers(req->http), "WWW-Authenticate", "gtm-link");
    gtm_api_problem(req, 401, "session", "%s", detail);
}

bool gtm_api__greet(struct gtm_api_req *req)
{
    if (req->listener == &req->api->listeners[GTM_API_METRICS])
        return true;
    req->sender = gtm_browser_sender(&(struct gtm_browser_request){
        .host = gtm_api_header(req, "Host"),
        .origin = gtm_api_header(req, "Origin"),
        .site = gtm_api_header(req, "Sec-Fetch-Site"),
        .page = gtm_api_header(req, GTM_PAGE_HEADER),
        .tls = is_over_tls(req),
        .reads = evhttp_request_get_command(req->http) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD),
    });
    if (req->sender != GTM_SENDER_PROGRAM)
        gtm_api__add_browser_headers(req->http);
    if (!is_over_tls(req))
        return true;
    bool has_session = gtm_api__session_take(req);
    if (certificate_of(req))
        return true;
    const char *token = has_session || is_way_in(req) ? NULL : gtm_api__bearer(req);
    if (token)
        return gtm_api__bearer_take(req, token);
    gtm_listener_vouch(req->listener->listener, req->http, has_session);
    if (!has_session)
        snprintf(req->owner, sizeof(req->owner), "unknown");
    if (has_session || is_way_in(req))
        return true;
    gtm_api_problem_session(req, (*req->api->opts.node)->oidc.issuer ? NO_LOGIN : NO_SESSION);
    return false;
}

static bool admit_role(struct gtm_api_req *req)
{
    if (req->role >= req->route->role)
        return true;
    gtm_api_owner(req, req->owner);
    return gtm_api_problem(req, 403, "denied", "%s has role %s; this needs role %s", req->owner,
                           gtm_api_role_word(req->role), gtm_api_role_word(req->route->role));
}

static bool admit_sender(struct gtm_api_req *req)
{
    const struct gtm_node *node = *req->api->opts.node;
    const char *refusal = gtm_browser_refusal(req->sender);
    bool acts =
        req->route->method != GTM_API_GET && !is_of_session(req) && !gtm_api__is_of_login(req);
    if (refusal)
        gtm_api_problem(req, 403, "denied", "%s", refusal);
    else if (acts && req->sender != GTM_SENDER_PROGRAM && !node->ui_actions)
        gtm_api_problem(req, 403, "readonly",
                        "the web UI of %s is read-only; use gtmctl, or put ui: {actions: true} "
                        "into its node file",
                        node->name);
    else
        return true;
    return false;
}

bool gtm_api__admit(struct gtm_api_req *req)
{
    if (is_over_tls(req)) {
        bool guest =
            !certificate_of(req) && (req->session_id || req->person.name[0] || is_way_in(req));
        if (!guest && !admit_certificate(req))
            return false;
    } else if (req->listener == &req->api->listeners[GTM_API_UNIX]) {
        req->role = role_of_peer(req);
    }
    return admit_sender(req) && admit_role(req);
}

/* A chain is verified again only when there is a reason: it takes a good part of a millisecond. */
bool gtm_api__still_admitted(struct gtm_api_req *req, struct gtm_error *err)
{
    struct gtm_identity id;
    if (!is_over_tls(req))
        return true;
    if (req->person.name[0]) {
        if (gtm_api__admits(req->api, req->person.name, NULL, err) != GTM_OK)
            return false;
        if (gtm_api__bearer_holds(req))
            return true;
        gtm_error_set(err, GTM_ETIMEOUT, "the ID token has expired, or its role has changed");
        return false;
    }
    if (req->session_id && !gtm_api__session_holds(req)) {
        gtm_error_set(err, GTM_ESTATE, "the session has ended; %s",
                      req->by_login ? "log in again" : "get a new link with: gtmctl ui --link");
        return false;
    }
    const X509 *cert = certificate_of(req);
    if (cert ? req->checked == req->api->tls_count &&
                   X509_cmp_current_time(X509_get0_notAfter(cert)) > 0
             : req->session_id != 0)
        return true;
    if (check_certificate(req, &id, err) != GTM_OK) {
        err->code = GTM_EDENIED;
        return false;
    }
    req->checked = req->api->tls_count;
    return true;
}

const char *gtm_api__from(const struct gtm_api_req *req, char *out, size_t out_bytes)
{
    struct evhttp_connection *con = evhttp_request_get_connection(req->http);
    return gtm_listener_from(con ? evhttp_connection_get_addr(con) : NULL, out, out_bytes);
}

void gtm_api__refused(struct gtm_api_req *req, const char *why)
{
    char what[256], from[INET6_ADDRSTRLEN];
    const char *method = gtm_api_method_word(req->route->method);
    const char *uri = evhttp_request_get_uri(req->http);
    snprintf(what, sizeof(what), "%s %.*s", method, (int)strcspn(uri, "?"), uri);
    gtm_api_owner(req, req->owner);
    gtm_refusals_log(&req->api->refusals, gtm_mono_ms(req->api->opts.clock),
                     &(struct gtm_refused){
                         .subsystem = "api",
                         .who = req->owner,
                         .from = gtm_api__from(req, from, sizeof(from)),
                         .what = what,
                         .kind = req->route->path,
                         .why = why,
                     });
}

enum gtm_api_role gtm_api_role(const struct gtm_api_req *req)
{
    return req->role;
}

const char *gtm_api_node(const struct gtm_api_req *req)
{
    return req->is_node ? req->owner + strlen("node/") : NULL;
}

enum gtm_api_way gtm_api_way_in(const struct gtm_api_req *req)
{
    const char *page = gtm_api_header(req, GTM_PAGE_HEADER);
    if (req->session_id)
        return req->by_login ? GTM_API_BY_LOGIN : GTM_API_BY_LINK;
    if (!is_over_tls(req) || (page && strcmp(page, GTM_PAGE_BY_GTMCTL) == 0))
        return GTM_API_BY_GTMCTL;
    return req->person.name[0] ? GTM_API_BY_TOKEN : GTM_API_BY_CERTIFICATE;
}

const X509 *gtm_api_certificate(const struct gtm_api_req *req)
{
    bool program = req->http && req->sender == GTM_SENDER_PROGRAM && !req->session_id;
    return program && is_over_tls(req) ? certificate_of(req) : NULL;
}

int64_t gtm_api_admitted_until_ms(const struct gtm_api_req *req)
{
    return req->ends_ms;
}

bool gtm_api_is_remote(const struct gtm_api_req *req)
{
    return !req->http || req->listener != &req->api->listeners[GTM_API_UNIX];
}

void gtm_api_owner(const struct gtm_api_req *req, char out[GTM_API_OWNER_MAX])
{
    struct ucred cred;
    struct passwd pw, *found = NULL;
    char room[2048];
    if (req->owner[0])
        memmove(out, req->owner, GTM_API_OWNER_MAX);
    else if (!peer_of(req, &cred))
        snprintf(out, GTM_API_OWNER_MAX, "unknown");
    else if (!getpwuid_r(cred.uid, &pw, room, sizeof(room), &found) && found)
        snprintf(out, GTM_API_OWNER_MAX, "%.*s", GTM_API_OWNER_MAX - 1, found->pw_name);
    else
        snprintf(out, GTM_API_OWNER_MAX, "uid %u", (unsigned)cred.uid);
}
