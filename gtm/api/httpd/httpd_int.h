/* SPDX-License-Identifier: Apache-2.0
 *
 * What the parts of the server share: listeners (server.c), requests (request.c), who asks
 * (access.c), whose turn it is (turns.c), answers (reply.c), counts (stats.c). Loop's thread only.
 */
#ifndef GTM_API_HTTPD_HTTPD_INT_H
#define GTM_API_HTTPD_HTTPD_INT_H

#include "gtm/api/httpd/httpd.h"
#include "gtm/base/browser.h"

#include <event2/http.h>
#include <stdint.h>
#include <sys/queue.h>

#define GTM_API_CODES_MAX     16
#define GTM_API_BUCKETS_COUNT 7

enum { GTM_API_UNIX = 0, GTM_API_METRICS, GTM_API_TLS, GTM_API_LISTENERS };

struct gtm_api_stats {
    struct {
        int code;
        uint64_t count;
    } codes[GTM_API_CODES_MAX];
    uint64_t count, sum_us;
    uint64_t buckets[GTM_API_BUCKETS_COUNT];
};

/* Why a stream has ended. */
enum gtm_api_stream_end {
    GTM_API_STREAM_LEFT = 0,
    GTM_API_STREAM_SLOW,
    GTM_API_STREAM_DENIED,
    GTM_API_STREAM_CLOSED, /* by the server: it stops, or lacks memory */
    GTM_API_STREAM_ENDS
};
struct gtm_api_streams {
    LIST_HEAD(, gtm_api_stream) list;
    unsigned open[2];                  /* by `remote` */
    unsigned readers[2], newcomers[2]; /* by `hidden` */
    uint64_t ended[GTM_API_STREAM_ENDS], refused;
};

struct gtm_api_listener {
    struct gtm_api *api;
    struct gtm_listener *listener; /* NULL: not configured */
    const struct gtm_api_route *routes;
    size_t routes_count;
    struct gtm_api_stats *stats; /* routes_count + 1: the last is for what no route took */
};

struct gtm_api {
    struct gtm_httpd_opts opts;
    struct gtm_api_listener listeners[GTM_API_LISTENERS];
    struct gtm_api_tls *tls; /* NULL: no api.listen */
    unsigned tls_count;      /* how many it has had: what was checked by another is checked again */
    SSL_CTX *ui_tls;         /* or NULL */
    LIST_HEAD(, gtm_api_req) requests; /* not answered yet */
    size_t alive; /* requests, with those that got 503 while handlers had them */
    bool ended;   /* by gtm_api_free; the last request takes the rest with it */
    struct gtm_refusals refusals;
    struct gtm_api_streams streams;
    char socket_path[108];
    dev_t socket_dev; /* of the file we made: only that one is removed at the end */
    ino_t socket_ino;
    bool socket_made;
    struct { /* sessions.c; empty while api.listen is closed */
        struct gtm_passes passes;
        struct gtm_sessions_file *file;
        struct gtm_timer *sweep;
        uint64_t late_until_ms; /* monotonic: so long, who opens a late link is told that */
    } sessions;
    struct { /* turns.c */
        struct gtm_timer *timer;
        uint64_t spent_ns;         /* on reading, in this turn of the loop */
        struct gtm_api_req *light; /* wait for the next turn */
        struct gtm_api_req *large; /* wait for the large answer that is being made */
        bool busy;                 /* one is */
    } turns;
};

struct gtm_api_req {
    struct gtm_api *api;
    struct gtm_api_listener *listener;
    struct evhttp_request *http; /* NULL: the server was closed and 503 was sent */
    const struct gtm_api_route *route;
    uint64_t started_ns;
    enum gtm_api_role role;        /* of who asks */
    char owner[GTM_API_OWNER_MAX]; /* "" = by the socket's peer credentials, when asked for */
    enum gtm_sender sender;
    bool is_node, in_doubt, repeated;
    bool tagged;                      /* its handler has said what the ETag is */
    uint64_t session_id;              /* 0 = it has none */
    int64_t ends_ms;                  /* of its session or certificate, Unix time; 0 = never */
    unsigned checked;                 /* tls_count when its certificate was found good */
    bool by_login;                    /* its session began with a login */
    struct gtm_person person;         /* of its bearer token; the name is "" if it has none */
    char held_from[INET6_ADDRSTRLEN]; /* "" unless gtm_api_hold was called */
    LIST_ENTRY(gtm_api_req) link;     /* in the server's `requests` */
    bool large;                       /* its answer is the large one that is being made */
    struct gtm_api_req *twins;        /* get the same answer */
    struct gtm_api_req *waiting;      /* behind this one, in whatever list it is */
    struct gtm_api_target target;
};

/* Bytes that a body of the route may have. */
size_t gtm_api__body_max(const struct gtm_api_route *route);
uint64_t gtm_api__revision(const struct gtm_api_req *req);
/* Finds the route and calls its handler, or answers the error. */
void gtm_api__dispatch(struct gtm_api_listener *listener, struct evhttp_request *http);
/* Its address, as gtm_listener_from has it. */
const char *gtm_api__from(const struct gtm_api_req *req, char *out, size_t out_bytes);
/* Before anything is said, even that there is no such route: is it somebody at all, or on the way
 * in? Else 401 was answered. */
bool gtm_api__greet(struct gtm_api_req *req);
/* Is its route one of gtm_httpd_opts.login_path? */
bool gtm_api__is_of_login(const struct gtm_api_req *req);
/* Who asks, and whether the route is for them: else 403 was answered. */
bool gtm_api__admit(struct gtm_api_req *req);
/* For a request that stays open: may its owner still read? Cheap. False: err says why in words for
 * people; GTM_EDENIED is 403 "denied" (the certificate), GTM_ESTATE is 401 "session", and
 * GTM_ETIMEOUT is 503: the client may come back with a new bearer token. */
bool gtm_api__still_admitted(struct gtm_api_req *req, struct gtm_error *err);
/* For SSL_CTX_set_cert_verify_callback: takes a listed certificate, and verifies the others. */
int gtm_api__verify(X509_STORE_CTX *store, void *api);
/* These ask the options of the same names. */
bool gtm_api__lists(const struct gtm_api *api, const X509 *cert);
int gtm_api__admits(const struct gtm_api *api, const char *name, const X509 *cert,
                    struct gtm_error *err);
/* Somebody was answered 403: a line in the log. */
void gtm_api__refused(struct gtm_api_req *req, const char *why);
/* It is answered with that status. */
void gtm_api__count(const struct gtm_api_req *req, int status);
/* Open ones of all listeners. */
unsigned gtm_api__connections(const struct gtm_api *api);
/* Answers 503 and leaves the shell to whoever still holds it. */
void gtm_api__abandon(struct gtm_api_req *req);
/* It is answered, or nobody will any more. */
void gtm_api__req_free(struct gtm_api_req *req);
/* RFC 9457; new. errors: taken, NULL = none. */
struct gtm_json *gtm_api__problem_json(int status, const char *code, const char *detail,
                                       struct gtm_json *errors);
/* stream.c: tells all readers that the server is closed, and lets them go. */
void gtm_api__streams_end(struct gtm_api *api);

/* files.c */
bool gtm_api__serve_file(struct gtm_api_listener *listener,
                         struct evhttp_request *http); /* it was one */
void gtm_api__add_browser_headers(struct evhttp_request *http);

/* sessions.c */
int gtm_api__sessions_init(struct gtm_api *api) GTM_MUST_CHECK; /* GTM_ENOMEM */
void gtm_api__sessions_open(struct gtm_api *api);  /* with api.listen; reads the disk */
void gtm_api__sessions_close(struct gtm_api *api); /* waits for it */
/* True: the request has a session, and its name and role. */
bool gtm_api__session_take(struct gtm_api_req *req);
bool gtm_api__session_holds(const struct gtm_api_req *req);

/* bearer.c */
const char *gtm_api__bearer(const struct gtm_api_req *req); /* the request's token, or NULL */
/* True: the request has the token's name and role. False: it was answered. */
bool gtm_api__bearer_take(struct gtm_api_req *req, const char *token);
bool gtm_api__bearer_holds(const struct gtm_api_req *req);

/* turns.c */
int gtm_api__turns_init(struct gtm_api *api) GTM_MUST_CHECK; /* GTM_ENOMEM */
void gtm_api__turns_drop(struct gtm_api *api);               /* answers 503 to all that wait */
void gtm_api__turns_fini(struct gtm_api *api);
/* Calls the route's handler, now or when it is the request's turn. */
void gtm_api__handle(struct gtm_api_req *req);
/* The large answer was given: the next may be made. */
void gtm_api__large_done(struct gtm_api *api);

/* quoting.c. Is it certain that the caller could read this file? */
bool gtm_api__may_quote(const struct gtm_api_req *req, const char *file);

#endif
