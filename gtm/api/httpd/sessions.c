/* SPDX-License-Identifier: Apache-2.0
 *
 * Links and sessions of api.listen, for browsers without a certificate. A session stands for the
 * certificate with which its link was made: it keeps that one, and ends when the node would not
 * take it any more. A session that began with a login ends when its group loses its role. See
 * httpd.h and httpd_int.h.
 *
 * After a link has expired unused, clients without a certificate may connect for another 15
 * minutes, so that the web UI can say that it has expired.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/api/httpd/sessions_file.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define LATE_MS           (15 * 60 * 1000) /* a browser shows a refused handshake as a dead node */
#define SWEEP_MS          1000
#define CHECKS_PER_SWEEP  8 /* of certificates, about a millisecond each */
#define COOKIE_NAME_BYTES (GTM_NAME_MAX + 16)

/* --- the table --- */

void gtm_api_expect_guests(struct gtm_api *api, uint64_t for_ms)
{
    uint64_t until_ms = gtm_mono_ms(api->opts.clock) + for_ms;
    if (until_ms > api->sessions.late_until_ms)
        api->sessions.late_until_ms = until_ms;
}

static void end_pass(struct gtm_api *api, struct gtm_pass *pass, const char *why)
{
    bool kept = pass->is_session;
    gtm_log(GTM_LOG_INFO, "api", kept ? "session ended" : "link ended unused",
            gtm_kv_str("who", pass->holder.name), gtm_kv_int("link", pass->id),
            gtm_kv_str("why", why));
    if (!kept && gtm_pass_is_over(&api->sessions.passes, pass))
        gtm_api_expect_guests(api, LATE_MS);
    gtm_passes_end(&api->sessions.passes, pass);
    if (kept)
        gtm_sessions_file_save(api->sessions.file);
}

static int check_holder(const struct gtm_api *api, const struct gtm_pass_holder *holder,
                        struct gtm_error *err)
{
    if (holder->by_login || !holder->proof)
        return gtm_api__admits(api, holder->name, NULL, err);
    BIO *in = BIO_new_mem_buf(holder->proof, -1);
    X509 *cert = in ? PEM_read_bio_X509(in, NULL, NULL, NULL) : NULL;
    int rc = gtm_api__lists(api, cert) ? GTM_OK
                                       : gtm_tls_recheck_text(api->tls->ctx, holder->proof, err);
    if (rc == GTM_OK)
        rc = gtm_api__admits(api, holder->name, cert, err);
    X509_free(cert);
    BIO_free(in);
    return rc;
}

/* pass, or NULL: there was none, or it has ended now. */
static struct gtm_pass *trusted(struct gtm_api *api, struct gtm_pass *pass)
{
    struct gtm_error err = {0};
    if (pass && pass->holder.by_login &&
        !gtm_oidc_still_grants(&(*api->opts.node)->oidc, pass->holder.role, pass->holder.proof)) {
        end_pass(api, pass, "the section oidc no longer gives its role");
        return NULL;
    }
    if (!pass || pass->checked == api->tls_count)
        return pass;
    if (check_holder(api, &pass->holder, &err) != GTM_OK) {
        end_pass(api, pass, err.text);
        return NULL;
    }
    pass->checked = api->tls_count;
    return pass;
}

/* Whoever asks is looked at then. This is for those who do not: they keep the door open. */
static void on_sweep(void *arg)
{
    struct gtm_api *api = arg;
    struct gtm_passes *passes = &api->sessions.passes;
    unsigned checks = 0;
    for (size_t i = passes->count; i-- > 0;) {
        struct gtm_pass *pass = passes->items[i];
        if (gtm_pass_is_over(passes, pass))
            end_pass(api, pass, "its time is over");
        else if (pass->checked != api->tls_count && checks++ < CHECKS_PER_SWEEP)
            trusted(api, pass);
    }
    if (passes->count)
        gtm_timer_start(api->sessions.sweep, checks > CHECKS_PER_SWEEP ? SWEEP_MS / 20 : SWEEP_MS);
}

int gtm_api__sessions_init(struct gtm_api *api)
{
    api->sessions.passes.clock = api->opts.clock;
    api->sessions.passes.link_ms = GTM_API_LINK_MS;
    api->sessions.passes.session_ms = GTM_API_SESSION_MS;
    api->sessions.sweep = gtm_timer_new(api->opts.loop, on_sweep, api);
    return api->sessions.sweep ? GTM_OK : GTM_ENOMEM;
}

void gtm_api__sessions_open(struct gtm_api *api)
{
    api->sessions.file =
        gtm_sessions_file_open(api->opts.loop, (*api->opts.node)->data_dir, &api->sessions.passes);
    gtm_timer_start(api->sessions.sweep, 0);
}

void gtm_api__sessions_close(struct gtm_api *api)
{
    gtm_sessions_file_close(api->sessions.file);
    api->sessions.file = NULL;
    gtm_passes_clear(&api->sessions.passes);
}

/* --- a request's session --- */

/* A browser keeps one cookie of a name for all ports of a host, and there may be several nodes. */
static const char *cookie_name(const struct gtm_api *api, char out[COOKIE_NAME_BYTES])
{
    snprintf(out, COOKIE_NAME_BYTES, "__Host-gtm-%s", (*api->opts.node)->name);
    return out;
}

static void set_cookie(struct gtm_api_req *req, const char *value, int64_t lasts_ms)
{
    char name[COOKIE_NAME_BYTES], text[COOKIE_NAME_BYTES + GTM_PASS_SECRET_BYTES + 96];
    snprintf(text, sizeof(text), "%s=%s; Path=/; Max-Age=%lld; Secure; HttpOnly; SameSite=Strict",
             cookie_name(req->api, name), value, (long long)(lasts_ms + 999) / 1000);
    evhttp_add_header(evhttp_request_get_output_headers(req->http), "Set-Cookie", text);
}

static void become(struct gtm_api_req *req, const struct gtm_pass *pass)
{
    snprintf(req->owner, sizeof(req->owner), "%s", pass->holder.name);
    req->role = (enum gtm_api_role)pass->holder.role;
    req->ends_ms = pass->ends_ms;
    req->session_id = pass->id;
    req->by_login = pass->holder.by_login;
}

bool gtm_api__session_take(struct gtm_api_req *req)
{
    char name[COOKIE_NAME_BYTES], cookie[GTM_PASS_SECRET_BYTES];
    struct gtm_api *api = req->api;
    if (req->sender != GTM_SENDER_PAGE ||
        !gtm_browser_cookie(gtm_api_header(req, "Cookie"), cookie_name(api, name), cookie,
                            sizeof(cookie)))
        return false;
    const char *key = gtm_api_header(req, GTM_PAGE_HEADER);
    const struct gtm_pass *pass =
        trusted(api, gtm_passes_find_session(&api->sessions.passes, cookie, key));
    if (pass)
        become(req, pass);
    return pass != NULL;
}

bool gtm_api__session_holds(const struct gtm_api_req *req)
{
    return trusted(req->api, gtm_passes_find_id(&req->api->sessions.passes, req->session_id));
}

static void log_pass(const struct gtm_api_req *req, const char *what, const struct gtm_pass *pass)
{
    char from[INET6_ADDRSTRLEN], ends[GTM_TIME_TEXT_BYTES];
    gtm_log(GTM_LOG_INFO, "api", what, gtm_kv_str("who", pass->holder.name),
            gtm_kv_str("role", gtm_api_role_word((enum gtm_api_role)pass->holder.role)),
            gtm_kv_str("from", gtm_api__from(req, from, sizeof(from))),
            gtm_kv_int("link", pass->id), gtm_kv_str("ends", gtm_time_format(pass->ends_ms, ends)));
}

/* --- what handlers do --- */

/* Breaking rules of safety takes the key itself, never a cookie that lies about for a day. */
static int holder_of(struct gtm_api_req *req, struct gtm_pass_holder *ret, struct gtm_error *err)
{
    const SSL *ssl = gtm_listener_ssl(req->http);
    if (req->sender != GTM_SENDER_PROGRAM)
        return gtm_error_set(err, GTM_EDENIED, "a browser makes no links: gtmctl ui --link does");
    if (req->is_node)
        return gtm_error_set(err, GTM_EDENIED, "links are for people, and %s is none", req->owner);
    if (req->person.name[0])
        return gtm_error_set(err, GTM_EDENIED,
                             "a link would outlast your login: open the node's address in the "
                             "browser and log in there");
    if (!req->api->listeners[GTM_API_TLS].listener)
        return gtm_error_set(err, GTM_ESTATE,
                             "a link leads to api.listen, and this node does not listen there; "
                             "gtmctl ui without --link needs none");
    *ret = (struct gtm_pass_holder){.role = req->role < GTM_API_ADMIN ? req->role : GTM_API_ADMIN,
                                    .latest_ms = req->ends_ms};
    gtm_api_owner(req, ret->name);
    if (ssl && !(ret->proof = gtm_tls_peer_text(ssl, GTM_SESSIONS_PROOF_MAX, err)))
        return err->code;
    return GTM_OK;
}

int gtm_api_link_make(struct gtm_api_req *req, bool dry_run, struct gtm_api_link *ret,
                      struct gtm_error *err)
{
    struct gtm_api *api = req->api;
    struct gtm_pass_holder holder = {0};
    int rc = holder_of(req, &holder, err);
    if (rc != GTM_OK)
        return rc;
    *ret = (struct gtm_api_link){.role = (enum gtm_api_role)holder.role};
    const struct gtm_pass *link =
        dry_run ? NULL : gtm_passes_link(&api->sessions.passes, &holder, ret->token, err);
    gtm_free(holder.proof);
    if (!link)
        return dry_run ? GTM_OK : err->code;
    ret->ends_ms = link->ends_ms;
    log_pass(req, "link made", link);
    gtm_timer_soon(api->sessions.sweep, SWEEP_MS);
    return GTM_OK;
}

/* Turns a link into the session of this request. */
static int redeem(struct gtm_api_req *req, struct gtm_pass *pass, const char *what,
                  char ret_key[GTM_PASS_SECRET_BYTES], struct gtm_error *err)
{
    struct gtm_api *api = req->api;
    char cookie[GTM_PASS_SECRET_BYTES];
    if (gtm_passes_redeem(&api->sessions.passes, pass, cookie, ret_key) != GTM_OK)
        return gtm_error_set(err, GTM_EIO, "the system gives no random numbers");
    become(req, pass);
    set_cookie(req, cookie, pass->ends_ms - gtm_wall_ms(api->opts.clock));
    gtm_listener_vouch(req->listener->listener, req->http, true);
    gtm_sessions_file_save(api->sessions.file);
    log_pass(req, what, pass);
    return GTM_OK;
}

int gtm_api_session_begin(struct gtm_api_req *req, const char *token, bool dry_run,
                          char ret_key[GTM_PASS_SECRET_BYTES], struct gtm_error *err)
{
    struct gtm_api *api = req->api;
    struct gtm_pass *pass = req->listener == &api->listeners[GTM_API_TLS]
                                ? trusted(api, gtm_passes_find_link(&api->sessions.passes, token))
                                : NULL;
    if (!pass) {
        gtm_api__refused(req, "the link is used, late, or not of this node");
        return gtm_error_set(err, GTM_ESTATE,
                             "this link was used already, or is older than a minute; get a new "
                             "one with: gtmctl ui --link");
    }
    if (!dry_run)
        return redeem(req, pass, "link used", ret_key, err);
    become(req, pass);
    return GTM_OK;
}

int gtm_api_session_login(struct gtm_api_req *req, const struct gtm_person *person,
                          char ret_key[GTM_PASS_SECRET_BYTES], struct gtm_error *err)
{
    struct gtm_api *api = req->api;
    char token[GTM_PASS_SECRET_BYTES]; /* of a link that nobody sees */
    if (!req->http || req->listener != &api->listeners[GTM_API_TLS])
        return gtm_error_set(err, GTM_ESTATE, "a login gives a session only on api.listen");
    if (gtm_api__admits(api, person->name, NULL, err) != GTM_OK)
        return err->code;
    struct gtm_pass_holder holder = {.role = person->role,
                                     .latest_ms = gtm_wall_ms(api->opts.clock) +
                                                  (*api->opts.node)->oidc.session_ms,
                                     .proof = (char *)person->grant,
                                     .by_login = true};
    snprintf(holder.name, sizeof(holder.name), "%s", person->name);
    struct gtm_pass *pass = gtm_passes_link(&api->sessions.passes, &holder, token, err);
    gtm_timer_soon(api->sessions.sweep, SWEEP_MS);
    return pass ? redeem(req, pass, "logged in to the web UI", ret_key, err) : err->code;
}

void gtm_api_session_end(struct gtm_api_req *req)
{
    struct gtm_pass *pass = gtm_passes_find_id(&req->api->sessions.passes, req->session_id);
    if (pass)
        end_pass(req->api, pass, "its owner has left");
    req->ends_ms = gtm_wall_ms(req->api->opts.clock);
    set_cookie(req, "", 0);
}

size_t gtm_api_sessions_end(struct gtm_api_req *req, const char *name, bool dry_run)
{
    struct gtm_passes *passes = &req->api->sessions.passes;
    char who[GTM_API_OWNER_MAX], why[GTM_API_OWNER_MAX + 16];
    size_t count = 0;
    gtm_api_owner(req, who);
    snprintf(why, sizeof(why), "%s has ended it", who);
    for (size_t i = passes->count; i-- > 0;) {
        struct gtm_pass *pass = passes->items[i];
        if (gtm_pass_is_over(passes, pass) || (name && strcasecmp(name, pass->holder.name) != 0))
            continue;
        count++;
        if (!dry_run)
            end_pass(req->api, pass, why);
    }
    return count;
}

static_assert(GTM_PASS_NAME_BYTES == GTM_API_OWNER_MAX, "a session has its maker's whole name");
