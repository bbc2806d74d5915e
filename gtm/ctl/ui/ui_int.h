/* SPDX-License-Identifier: Apache-2.0
 *
 * `gtmctl ui`: the operators' page on a loopback port, with the caller's own rights.
 *
 *   browser ► ui_auth.c (who may) ► ui_relay.c (there and back) ► ui_calls.c (libcurl) ► gtmd
 *                                                                 ui_nodes.c (which one)
 *
 * One thread, one loop. A gtmd that is away costs the requests of that time and nothing else.
 */
#ifndef GTM_CTL_UI_UI_INT_H
#define GTM_CTL_UI_UI_INT_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"
#include "gtm/base/passes.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/ctl.h"
#include "gtm/ctl/known_nodes.h"
#include "gtm/ctl/server.h"

#include <curl/curl.h>
#include <event2/http.h>

#define CTL_UI_SESSION_PATH "/api/v1/session"

struct ctl_ui;
struct ctl_relay;

/* One request to gtmd. Zero-initialise. */
struct ctl_call {
    struct ctl_ui *ui;
    CURL *curl; /* NULL: not under way */
    struct curl_slist *headers;
    struct ctl_node node;
    struct gtm_tls_expect expect;
    struct gtm_buf body; /* of the answer, unless its owner takes the pieces itself */
    char why[CURL_ERROR_SIZE];
    void (*done)(struct ctl_call *call, CURLcode rc); /* once; may end or free the call */
};

struct ctl_ui {
    struct ctl *ctl;
    struct gtm_loop *loop;
    struct gtm_json *session; /* gtmd's Session, as it was last heard */
    struct ctl_node node;     /* who is asked now */

    struct ctl_server server; /* ui_auth.c */
    struct gtm_passes passes;

    struct ctl_relay *relays; /* ui_relay.c */

    CURLM *multi; /* ui_calls.c */
    struct gtm_timer *curl_timer;

    struct { /* ui_nodes.c */
        struct ctl_elsewhere nodes;
        size_t next; /* whom to try while `node` does not answer */
        struct ctl_call call;
        struct gtm_timer *timer;
    } others;
};

/* ui_calls.c. False: out of memory. */
bool ctl_calls_init(struct ctl_ui *ui);
void ctl_calls_fini(struct ctl_ui *ui); /* after all calls have ended */
/* A GET of path within --timeout, marked as the page's; its owner may set more options before the
 * start. ctl_call_end follows in any case. */
bool ctl_call_prepare(struct ctl_call *call, struct ctl_ui *ui, const struct ctl_node *node,
                      const char *path);
bool ctl_call_header(struct ctl_call *call, const char *name, const char *value);
bool ctl_call_start(struct ctl_call *call);
/* Also one that is under way: its done does not come. Never from inside a callback of libcurl. */
void ctl_call_end(struct ctl_call *call);
/* The root of a collected answer with status 200, new; else NULL. */
struct gtm_json *ctl_call_json(const struct ctl_call *call, CURLcode rc);

/* ui_auth.c. CTL_OK, or an exit code after having said why. */
int ctl_door_open(struct ctl_ui *ui);
void ctl_door_close(struct ctl_ui *ui);

/* ui_relay.c. Each answers the request, now or later. */
void ctl_relay_problem(struct evhttp_request *http, int status, const char *code,
                       const char *detail);
/* Asks gtmd the same, for path. is_file: for somebody who may have no session. */
void ctl_relay_pass(struct ctl_ui *ui, struct evhttp_request *http, const char *path, bool is_file);
/* With a Session, as fresh as can be had. key may be NULL. */
void ctl_relay_session(struct ctl_ui *ui, struct evhttp_request *http, const char *key);
/* Ends the event streams: pages come again, and are looked at anew. */
void ctl_relay_end_streams(struct ctl_ui *ui);

/* ui_nodes.c. False: out of memory. */
bool ctl_nodes_init(struct ctl_ui *ui);
void ctl_nodes_fini(struct ctl_ui *ui);
/* A request has failed: look soon whether the node is there. */
void ctl_nodes_doubt(struct ctl_ui *ui);

#endif
