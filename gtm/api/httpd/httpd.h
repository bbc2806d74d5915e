/* SPDX-License-Identifier: Apache-2.0
 *
 * An HTTP server for whoever needs one: a unix socket, metrics over TCP and an API over mutual TLS,
 * as the node file says. It finds out who asks, finds the route in the tables that it is given, and
 * has what a handler needs to read a request and to answer it. What is asked for it does not know.
 *
 *   connection ► listener.h (limits, time-outs, TLS) ► route.h (path, query) ► access.c (who asks,
 *   may he?) ► turns.c (reading waits for what is urgent) ► handler ► reply.c ► connection
 *
 * Everything runs on the loop's thread; what may take longer than 5 ms goes through gtm_api_build
 * or gtm_loop_work.
 *
 * Failure modes: a client that goes away before the answer costs nothing; the answer is dropped.
 * When the server is closed requests that are not answered yet get 503, and what their handlers
 * answer later is dropped, too, also after the server has ended.
 */
#ifndef GTM_API_HTTPD_HTTPD_H
#define GTM_API_HTTPD_HTTPD_H

#include "gtm/api/httpd/listener.h"
#include "gtm/api/httpd/refusals.h"
#include "gtm/api/httpd/route.h"
#include "gtm/api/httpd/stream.h"
#include "gtm/api/httpd/tls.h"
#include "gtm/base/clock.h"
#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/metrics.h"
#include "gtm/base/passes.h"
#include "gtm/model/tables/node.h"
#include "gtm/model/tables/oidc.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define GTM_API_CONNECTIONS_MAX  256 /* of the unix socket, of metrics; more wait in the backlog */
#define GTM_API_REMOTE_MAX       512 /* over TLS */
#define GTM_API_PER_ADDRESS_MAX  128 /* over TLS, and for metrics; more are closed */
#define GTM_API_HANDSHAKE_MS     5000
#define GTM_API_IDLE_MS          60000 /* without a whole request */
#define GTM_API_HEADER_MAX       (16 * 1024)
#define GTM_API_BODY_MAX         (1024 * 1024) /* of a route that says no other */
#define GTM_API_TIMEOUT_S        30
#define GTM_API_OWNER_MAX        64 /* bytes of who asks, with the NUL; longer ones are cut */
#define GTM_API_GUEST_BODY_MAX   (64 * 1024) /* without a certificate or an earlier bearer token */
#define GTM_API_HELD_MAX         32          /* requests at a time, see gtm_api_hold */
#define GTM_API_HELD_PER_ADDRESS 8
#define GTM_API_LINK_MS          60000
#define GTM_API_SESSION_MS       (UINT64_C(10) * 3600 * 1000)

struct gtm_api;
struct gtm_api_req;
struct gtm_faults;
struct gtm_loop;

/* --- the server --- */

/* A file of the page, as it is and compressed. */
struct gtm_api_file {
    const char *path, *type; /* "/app.js"; its Content-Type */
    const char *tag;         /* changes with its content; at most 32 letters and digits */
    const unsigned char *plain;
    size_t plain_bytes;
    const unsigned char *gzip;
    size_t gzip_bytes;
};

/* All borrowed. Until the loop has ended, handlers that answer late use them. */
struct gtm_httpd_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock; /* monotonic */
    struct gtm_faults *faults;     /* gets the listeners that cannot be opened */
    /* Where the node file in force stands, which may be another one later. Read: api.socket,
     * api.listen, metrics.listen, ui, oidc, its name and data_dir. */
    struct gtm_node *const *node;
    const struct gtm_api_route *routes;
    size_t routes_count;
    const struct gtm_api_route *metrics_routes; /* the other table: of the metrics listener */
    size_t metrics_routes_count;
    const struct gtm_api_file *files; /* not of the metrics listener; must outlive the server */
    size_t files_count;
    /* The path of the routes that begin (POST) and end a session, or NULL. They are no actions, and
     * the POST is for everybody: its handler must answer at once. */
    const char *session_path;
    /* How the paths of the routes for logins begin, or NULL. They are no actions, and they are for
     * everybody: their handlers answer at once, or call gtm_api_hold. */
    const char *login_path;
    /* Says whose bearer token this is, without waiting; or NULL. GTM_EDENIED: a person without a
     * role. GTM_ENOTFOUND: it cannot be checked yet. GTM_ESTATE: logins are off. Else: invalid. */
    int (*bearer)(void *ctx, const char *token, struct gtm_person *ret, struct gtm_error *err);
    /* Whether a client's certificate counts without a CA; or NULL. */
    bool (*lists)(void *ctx, const X509 *cert);
    /* Whether a person who has proved the name is admitted; or NULL. cert is NULL for a login. */
    int (*admits)(void *ctx, const char *name, const X509 *cert, struct gtm_error *err);
    /* The same for a node, whose chain has been verified; or NULL. */
    int (*admits_node)(void *ctx, const char *name, const STACK_OF(X509) * chain,
                       struct gtm_error *err);
    /* Returns an error if this node takes no request for a route that changes something. May be
     * NULL. */
    int (*admits_change)(void *ctx, const struct gtm_api_route *route, struct gtm_error *err);
    uint64_t (*revision)(void *ctx); /* of what is answered from: for ETag, If-Match, envelopes */
    void *ctx;                       /* of bearer, revision, and the handlers' (gtm_api_context) */
};
/* Closed at first. NULL: out of memory. */
struct gtm_api *gtm_api_new(const struct gtm_httpd_opts *opts);
void gtm_api_free(struct gtm_api *api); /* NULL is fine */
/* Opens what is closed: the unix socket, metrics.listen, and with a certificate api.listen. One
 * that cannot be opened is a fault; call again later. Where another process answers at the unix
 * socket, or a file that is no socket is in the way, it is left alone; a socket file that nobody
 * answers on is replaced. */
void gtm_api_open(struct gtm_api *api);
/* Answers what waits with 503, closes, removes the socket file. May be opened again. */
void gtm_api_close(struct gtm_api *api);
/* What gtm_api_open has still to do: 1 = the unix socket, 2 = metrics.listen, 4 = api.listen. */
unsigned gtm_api_closed(const struct gtm_api *api);
/* The port of the metrics listener (host order): as bound, or as configured while it is closed. */
uint16_t gtm_api_metrics_port(const struct gtm_api *api);
/* New connections over TLS use it, those that are open are looked at again. Takes tls. Only with
 * api.listen. */
void gtm_api_set_tls(struct gtm_api *api, struct gtm_api_tls *tls);
/* The certificate of ui.tls, for new connections that ask for the host of ui.url. The server keeps
 * a reference of its own. */
void gtm_api_set_ui_tls(struct gtm_api *api, SSL_CTX *tls);
/* `lists` or `admits` may answer otherwise now: sessions and streams are checked again. */
void gtm_api_recheck(struct gtm_api *api);
/* Lets clients without a certificate through the TLS handshake for at least so long from now. They
 * reach only the routes that are for everybody. */
void gtm_api_expect_guests(struct gtm_api *api, uint64_t for_ms);
/* In force; NULL = no api.listen, or it has had no certificate yet. */
const struct gtm_api_tls *gtm_api_tls(const struct gtm_api *api);
/* gtm_api_requests_total, gtm_api_request_duration_seconds, gtm_api_connections,
 * gtm_api_streams*. */
void gtm_api_metrics(const struct gtm_api *api, struct gtm_metrics *m);

/* --- reading a request --- */

/* gtm_httpd_opts.ctx. */
void *gtm_api_context(const struct gtm_api_req *req);
/* The server that it came to. */
const struct gtm_api *gtm_api_server(const struct gtm_api_req *req);
/* Path and query parameters; NULL when absent. Valid until the answer. */
const char *gtm_api_path(const struct gtm_api_req *req, const char *name);
const char *gtm_api_query(const struct gtm_api_req *req, const char *name);
/* A whole number from the query; false: it is none or outside, and 400 was answered. */
bool gtm_api_query_u64(struct gtm_api_req *req, const char *name, uint64_t fallback, uint64_t min,
                       uint64_t max, uint64_t *ret);
/* NAME=true|false; false when it is neither, and 400 was answered. Not given: *ret is false. */
bool gtm_api_query_bool(struct gtm_api_req *req, const char *name, bool *ret);
/* The same of dryRun. */
bool gtm_api_query_dry_run(struct gtm_api_req *req, bool *ret_dry_run);
/* If-Match against the present revision; false: it differs, and 412 was answered. */
bool gtm_api_if_match(struct gtm_api_req *req);
/* A header; NULL when absent. */
const char *gtm_api_header(const struct gtm_api_req *req, const char *name);
/* The body's bytes (not NUL-terminated); NULL when empty or out of memory. */
const char *gtm_api_body(struct gtm_api_req *req, size_t *ret_len);
/* The body as a JSON object with no other members than the space-separated `allowed`, of which none
 * that selects something is empty; NULL: it is not, and 400 or 415 was answered. Caller frees. */
struct gtm_json *gtm_api_body_object(struct gtm_api_req *req, const char *allowed);
/* Who asks: by their certificate or login the user's name or "node/NAME"; else by the socket's peer
 * credentials a user's name, "uid N", or "unknown". */
void gtm_api_owner(const struct gtm_api_req *req, char out[GTM_API_OWNER_MAX]);
/* Has the client hung up, or been told that the server closes? It must be answered all the same. */
bool gtm_api_client_gone(const struct gtm_api_req *req);
/* What they may do. */
enum gtm_api_role gtm_api_role(const struct gtm_api_req *req);
/* Did it come over the network? */
bool gtm_api_is_remote(const struct gtm_api_req *req);
/* Must quotations from this host's files be hidden? Only root and gtmd's own user, on the socket,
 * can read every file that gtmd can. */
bool gtm_api_hides_files(const struct gtm_api_req *req);

/* The name in a node's certificate; NULL: whoever asks has none such. */
const char *gtm_api_node(const struct gtm_api_req *req);

enum gtm_api_way {
    GTM_API_BY_CERTIFICATE = 0,
    GTM_API_BY_LINK,
    GTM_API_BY_GTMCTL,
    GTM_API_BY_LOGIN, /* a session that began with a login */
    GTM_API_BY_TOKEN
};
/* How they came in. The socket counts as gtmctl, and so does what `gtmctl ui` passes on. */
enum gtm_api_way gtm_api_way_in(const struct gtm_api_req *req);
/* The certificate with which a program, and no browser, has made the request; or NULL. */
const X509 *gtm_api_certificate(const struct gtm_api_req *req);
/* When their certificate, session or token ends, Unix time; 0 = never. */
int64_t gtm_api_admitted_until_ms(const struct gtm_api_req *req);

/* --- links and sessions: the way in for a browser without a certificate --- */

struct gtm_api_link {
    char token[GTM_PASS_SECRET_BYTES]; /* "" after a dry run */
    enum gtm_api_role role;            /* the maker's, at most admin */
    int64_t ends_ms;                   /* Unix time; 0 after a dry run */
};
/* In the name of who asks. GTM_EDENIED (a browser, a node, a token), GTM_ESTATE (no api.listen),
 * GTM_ELIMIT, GTM_ENOMEM, GTM_EIO. */
int gtm_api_link_make(struct gtm_api_req *req, bool dry_run, struct gtm_api_link *ret,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* Uses a link up: the request is its maker's from here on, and its answer sets the cookie. A dry
 * run does only the second. GTM_ESTATE (used, late, unknown), GTM_EIO. */
int gtm_api_session_begin(struct gtm_api_req *req, const char *token, bool dry_run,
                          char ret_key[GTM_PASS_SECRET_BYTES],
                          struct gtm_error *err) GTM_MUST_CHECK;
/* The same for a person who has logged in. GTM_ESTATE (the request did not come to api.listen, or
 * the server has closed), GTM_ELIMIT, GTM_ENOMEM, GTM_EIO. */
int gtm_api_session_login(struct gtm_api_req *req, const struct gtm_person *person,
                          char ret_key[GTM_PASS_SECRET_BYTES],
                          struct gtm_error *err) GTM_MUST_CHECK;
/* Lets the handler of a login answer later: a stranger's connection is otherwise closed at any
 * time, with its request. False: too many wait already, and 429 was answered. */
bool gtm_api_hold(struct gtm_api_req *req);
/* That of the request; its answer removes the cookie. */
void gtm_api_session_end(struct gtm_api_req *req);
/* Links and sessions of that name, NULL = of all. Returns how many. */
size_t gtm_api_sessions_end(struct gtm_api_req *req, const char *name, bool dry_run);

/* Whose files findings are about. */
enum gtm_api_files {
    GTM_API_FILES_SENT, /* who asks has sent them; those with an absolute path are this host's */
    GTM_API_FILES_HOST
};

/* --- answering: exactly one of these per request; req is gone afterwards --- */

void gtm_api_item(struct gtm_api_req *req, int status, const char *kind, struct gtm_json *item);
void gtm_api_list(struct gtm_api_req *req, const char *kind, struct gtm_json *items);
/* One of the store's archive, which a hash covers: no text of it is hidden from other hosts. */
void gtm_api_hashed_item(struct gtm_api_req *req, const char *kind, struct gtm_json *item);
/* Any root, taken; NULL or incomplete gives 500. */
void gtm_api_json(struct gtm_api_req *req, int status, struct gtm_json *root);
/* Text of another type, taken (gtm_free); NULL gives 500. */
void gtm_api_text(struct gtm_api_req *req, int status, const char *type, char *text);
/* Any octets, copied, as application/octet-stream. */
void gtm_api_bytes(struct gtm_api_req *req, const void *data, size_t len);
/* Before the answer: one more header of it. An ETag stands for the usual one; "" = none. */
void gtm_api_set_header(struct gtm_api_req *req, const char *name, const char *value);
/* What it asks for may happen from here on: when the server is closed it gets 504, not 503. */
void gtm_api_in_doubt(struct gtm_api_req *req);
/* RFC 9457. code is the stable word. Always returns false, so that a check can end with
 * `return gtm_api_problem(...)`. */
bool gtm_api_problem(struct gtm_api_req *req, int status, const char *code, const char *fmt, ...)
    GTM_PRINTF(4, 5);
/* The same for 400 "badrequest". */
bool gtm_api_bad_request(struct gtm_api_req *req, const char *fmt, ...) GTM_PRINTF(2, 3);
void gtm_api_vproblem(struct gtm_api_req *req, int status, const char *code, const char *fmt,
                      va_list ap) GTM_PRINTF(4, 0);
/* The same with errors[] = all findings, as gtm_api_diags has them. */
void gtm_api_problem_diags(struct gtm_api_req *req, int status, const char *code,
                           const char *detail, const struct gtm_diags *diags,
                           enum gtm_api_files files);

/* The same with the members of `more` (taken; may be NULL) beside the usual ones. */
void gtm_api_problem_with(struct gtm_api_req *req, int status, const char *code, const char *detail,
                          struct gtm_json *more);

/* 401 "session". */
void gtm_api_problem_session(struct gtm_api_req *req, const char *detail);
/* 401 "token". */
void gtm_api_problem_token(struct gtm_api_req *req, const char *detail);
/* 409 "blocked": the names of the rules that refuse, and what all rules say; both taken. */
void gtm_api_problem_blocked(struct gtm_api_req *req, struct gtm_json *blocked_by,
                             struct gtm_json *rules, const char *fmt, ...) GTM_PRINTF(4, 5);
/* The same of an operation's gates, each of which says itself how to go on. */
void gtm_api_problem_gates(struct gtm_api_req *req, struct gtm_json *blocked_by,
                           struct gtm_json *gates, const char *detail);
/* The same from a plan's "blocked_by" and "gates", with a copy of it as "plan". */
void gtm_api_problem_plan(struct gtm_api_req *req, const struct gtm_json *plan, const char *detail);

/* For a GET whose answer is large, before anything is copied for it: may it be made now? False: the
 * handler returns, and is called again when those before it are done, or the request gets the
 * answer of an equal one. */
bool gtm_api_large(struct gtm_api_req *req);
/* For a request whose commit was refused and that has changed nothing: calls its handler again,
 * which answers. False: it was repeated already or its client is gone, and the caller answers. */
bool gtm_api_repeat(struct gtm_api_req *req);
/* Builds a large answer on a helper thread when `big`, else here: build(arg) returns its text
 * (gtm_json_take) and touches nothing that the loop's thread owns; fini(arg) is called on the
 * loop's thread. */
void gtm_api_build(struct gtm_api_req *req, bool big, char *(*build)(void *arg),
                   void (*fini)(void *arg), void *arg);

/* --- parts of answers; any thread --- */

/* "Not Found" for 404; static. */
const char *gtm_api_status_title(int status);
/* The envelopes; take item or items. */
struct gtm_json *gtm_api_item_root(const char *kind, uint64_t revision, struct gtm_json *item);
struct gtm_json *gtm_api_list_root(const char *kind, uint64_t revision, struct gtm_json *items);
/* [{severity, file, line, column, message}, …]. A file of this host is quoted only to a caller who
 * could read it; req NULL: everybody may see it all. */
struct gtm_json *gtm_api_diags(const struct gtm_api_req *req, const struct gtm_diags *diags,
                               enum gtm_api_files files);

#endif
