/* SPDX-License-Identifier: Apache-2.0
 *
 * A browser's request on its way to gtmd, and the answer on its way back, piece by piece as it
 * comes. While the browser does not read, nothing is read from gtmd, which drops a slow stream by
 * itself. Headers pass by name only: neither the cookie nor the key leaves this process. See
 * ui_int.h.
 */
#include "gtm/base/browser.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/ui/ui_int.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <stdio.h>
#include <string.h>

#define RELAYS_MAX   240           /* gtmd's socket takes 256, and others need some */
#define FILES_MAX    32            /* of them: who has no session cannot take the others' places */
#define WAITING_MAX  (256u * 1024) /* bytes that the browser has not read */
#define SILENCE_S    30L
#define SESSION_MS   3000L
#define DETAIL_BYTES 1024

struct ctl_relay {
    struct ctl_call call; /* first: its callbacks get here by it */
    struct ctl_ui *ui;
    struct evhttp_request *http;
    struct evhttp_connection *evcon;
    bool is_file, is_stream, begun, paused;
    char key[GTM_PASS_SECRET_BYTES];
    struct ctl_relay *next;
};

static const char *const headers_there[] = {"Accept",   "Accept-Encoding", "Content-Type",
                                            "If-Match", "If-None-Match",   "Last-Event-ID"};
static const char *const headers_back[] = {
    "Content-Type", "Content-Encoding", "ETag", "Vary", "Cache-Control", "Allow", "Retry-After"};
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* --- answers of our own --- */

static void add_usual(struct evkeyvalq *out)
{
    for (const struct gtm_browser_header *h = gtm_browser_headers; h->name != NULL; h++)
        evhttp_add_header(out, h->name, h->value);
    evhttp_add_header(out, "X-Content-Type-Options", "nosniff");
}

/* Takes root. */
static void send_json(struct evhttp_request *http, int status, const char *type,
                      struct gtm_json *root)
{
    struct evkeyvalq *out = evhttp_request_get_output_headers(http);
    char *text = gtm_json_print(root, false);
    size_t len =
        text != NULL && evhttp_request_get_command(http) != EVHTTP_REQ_HEAD ? strlen(text) : 0;
    add_usual(out);
    evhttp_add_header(out, "Content-Type", type);
    evhttp_add_header(out, "Cache-Control", "no-store");
    if (text == NULL || evbuffer_add(evhttp_request_get_output_buffer(http), text, len) != 0)
        status = 500;
    evhttp_send_reply(http, status, NULL, NULL);
    gtm_free(text);
    gtm_json_free(root);
}

void ctl_relay_problem(struct evhttp_request *http, int status, const char *code,
                       const char *detail)
{
    char type[64];
    struct gtm_json *root = gtm_json_object();
    snprintf(type, sizeof(type), "urn:gtm:problem:%s", code);
    gtm_json_add_str(root, "type", type);
    gtm_json_add_str(root, "title", status >= 500 ? "Not available" : "Refused");
    gtm_json_add_i64(root, "status", status);
    gtm_json_add_str(root, "detail", detail);
    gtm_json_add_str(root, "code", code);
    gtm_json_add_array(root, "errors");
    if (status == 401)
        evhttp_add_header(evhttp_request_get_output_headers(http), "WWW-Authenticate", "gtm-link");
    send_json(http, status, "application/problem+json", root);
}

/* --- life --- */

/* The request is the caller's again. */
static struct evhttp_request *relay_free(struct ctl_relay *relay)
{
    struct evhttp_request *http = relay->http;
    struct ctl_relay **at = &relay->ui->relays;
    while (*at != relay)
        at = &(*at)->next;
    *at = relay->next;
    evhttp_connection_set_closecb(relay->evcon, NULL, NULL);
    ctl_call_end(&relay->call);
    gtm_free(relay);
    return http;
}

/* When a connection fails, evhttp leaves us the request that is not answered yet. */
static void on_gone(struct evhttp_connection *evcon, void *arg)
{
    (void)evcon;
    struct evhttp_request *http = relay_free(arg);
    if (evhttp_request_get_connection(http) == NULL)
        evhttp_request_free(http);
}

static struct ctl_relay *relay_new(struct ctl_ui *ui, struct evhttp_request *http, bool is_file)
{
    unsigned all = 0, files = 0;
    for (const struct ctl_relay *other = ui->relays; other != NULL; other = other->next) {
        all++;
        files += other->is_file;
    }
    bool full = all >= RELAYS_MAX || (is_file && files >= FILES_MAX);
    struct ctl_relay *relay = full ? NULL : gtm_calloc(1, sizeof(*relay));
    if (relay == NULL)
        return NULL;
    relay->ui = ui;
    relay->http = http;
    relay->evcon = evhttp_request_get_connection(http);
    relay->is_file = is_file;
    relay->next = ui->relays;
    ui->relays = relay;
    evhttp_connection_set_closecb(relay->evcon, on_gone, relay);
    return relay;
}

/* --- back --- */

static void begin(struct ctl_relay *relay)
{
    struct evkeyvalq *out = evhttp_request_get_output_headers(relay->http);
    struct curl_header *header = NULL;
    long status = 0;
    if (relay->begun)
        return;
    relay->begun = true;
    curl_easy_getinfo(relay->call.curl, CURLINFO_RESPONSE_CODE, &status);
    add_usual(out);
    for (size_t i = 0; i < COUNT(headers_back); i++)
        if (curl_easy_header(relay->call.curl, headers_back[i], 0, CURLH_HEADER, -1, &header) ==
            CURLHE_OK)
            evhttp_add_header(out, headers_back[i], header->value);
    evhttp_send_reply_start(relay->http, (int)status, NULL);
}

/* The browser has taken all. evhttp may keep this callback beyond the relay's end. */
static void on_read(struct evhttp_connection *evcon, void *arg)
{
    const struct ctl_ui *ui = arg;
    struct ctl_relay *relay = ui->relays;
    while (relay != NULL && relay->evcon != evcon)
        relay = relay->next;
    if (relay == NULL || !relay->paused)
        return;
    relay->paused = false;
    if (curl_easy_pause(relay->call.curl, CURLPAUSE_CONT) != CURLE_OK)
        shutdown(bufferevent_getfd(evhttp_connection_get_bufferevent(relay->evcon)), SHUT_RDWR);
}

static size_t on_piece(char *data, size_t size, size_t count, void *arg)
{
    struct ctl_relay *relay = arg;
    struct bufferevent *bev = evhttp_connection_get_bufferevent(relay->evcon);
    struct evbuffer *piece = evhttp_request_get_output_buffer(relay->http);
    relay->paused = relay->begun && evbuffer_get_length(bufferevent_get_output(bev)) > WAITING_MAX;
    if (relay->paused)
        return CURL_WRITEFUNC_PAUSE;
    begin(relay);
    if (evbuffer_add(piece, data, size * count) != 0)
        return 0;
    evhttp_send_reply_chunk_with_cb(relay->http, piece, on_read, relay->ui);
    return size * count;
}

static void answer_failure(struct ctl_relay *relay, CURLcode rc)
{
    const struct ctl_call *call = &relay->call;
    const char *where = call->node.server[0] != 0 ? call->node.server : relay->ui->ctl->socket;
    const char *why = call->expect.err.code != 0 ? call->expect.err.text
                      : call->why[0] != 0        ? call->why
                                                 : curl_easy_strerror(rc);
    bool reads = evhttp_request_get_command(relay->http) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD);
    bool denied = relay->ui->ctl->cert != NULL && (strstr(why, "alert certificate") != NULL ||
                                                   strstr(why, "alert unknown ca") != NULL);
    long sent_bytes = 0, os = 0;
    char detail[DETAIL_BYTES];
    curl_easy_getinfo(call->curl, CURLINFO_REQUEST_SIZE, &sent_bytes);
    curl_easy_getinfo(call->curl, CURLINFO_OS_ERRNO, &os);
    if (denied)
        snprintf(detail, sizeof(detail), "gtmd at %s no longer accepts the certificate %s: %s",
                 where, relay->ui->ctl->cert, strstr(why, "alert") + strlen("alert "));
    else
        snprintf(detail, sizeof(detail), "gtmd at %s does not answer: %s%s", where,
                 rc == CURLE_COULDNT_CONNECT && os != 0 ? strerror((int)os) : why,
                 !reads && sent_bytes > 0
                     ? "; the request may have taken effect: check before you repeat it"
                     : "");
    ctl_relay_problem(relay_free(relay), denied ? 403 : 502, denied ? "denied" : "unavailable",
                      detail);
}

static void on_done(struct ctl_call *call, CURLcode rc)
{
    struct ctl_relay *relay = (struct ctl_relay *)call;
    struct evhttp_connection *evcon = relay->evcon;
    if (rc != CURLE_OK)
        ctl_nodes_doubt(relay->ui);
    if (rc != CURLE_OK && !relay->begun) {
        answer_failure(relay, rc);
    } else if (rc != CURLE_OK && !relay->is_stream) {
        relay_free(relay);
        evhttp_connection_free(evcon); /* half an answer must not pass for a whole one */
    } else {
        begin(relay);
        evhttp_send_reply_end(relay_free(relay));
    }
}

void ctl_relay_end_streams(struct ctl_ui *ui)
{
    for (struct ctl_relay *relay = ui->relays, *next; relay != NULL; relay = next) {
        next = relay->next;
        if (relay->is_stream && relay->begun)
            evhttp_send_reply_end(relay_free(relay));
        else if (relay->is_stream)
            ctl_relay_problem(relay_free(relay), 503, "unavailable", "try again");
    }
}

/* --- there --- */

static bool set_method(struct ctl_relay *relay)
{
    CURL *curl = relay->call.curl;
    struct evbuffer *body = evhttp_request_get_input_buffer(relay->http);
    enum evhttp_cmd_type method = evhttp_request_get_command(relay->http);
    size_t len = evbuffer_get_length(body);
    if (method == EVHTTP_REQ_HEAD)
        curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    if (method == EVHTTP_REQ_GET || method == EVHTTP_REQ_HEAD)
        return true;
    const char *word = method == EVHTTP_REQ_PUT    ? "PUT"
                       : method == EVHTTP_REQ_POST ? "POST"
                                                   : "DELETE";
    const void *data = len > 0 ? (const void *)evbuffer_pullup(body, -1) : "";
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L); /* on a used one libcurl may send it twice */
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)len);
    return data != NULL && curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, word) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, data) == CURLE_OK;
}

static bool set_headers(struct ctl_relay *relay)
{
    const struct evkeyvalq *in = evhttp_request_get_input_headers(relay->http);
    bool ok = true;
    for (size_t i = 0; ok && i < COUNT(headers_there); i++) {
        const char *value = evhttp_find_header(in, headers_there[i]);
        /* Without a value libcurl sends none of its own either. */
        ok = ctl_call_header(&relay->call, headers_there[i],
                             value != NULL && strpbrk(value, "\r\n") == NULL ? value : "");
    }
    return ok;
}

void ctl_relay_pass(struct ctl_ui *ui, struct evhttp_request *http, const char *path, bool is_file)
{
    const char *accept = evhttp_find_header(evhttp_request_get_input_headers(http), "Accept");
    struct ctl_relay *relay = relay_new(ui, http, is_file);
    if (relay == NULL) {
        ctl_relay_problem(http, 503, "busy", "too many requests are in progress through gtmctl ui");
        return;
    }
    relay->call.done = on_done;
    relay->is_stream = !is_file && evhttp_request_get_command(http) == EVHTTP_REQ_GET &&
                       accept != NULL && strstr(accept, "text/event-stream") != NULL;
    if (ctl_call_prepare(&relay->call, ui, &ui->node, path) && set_method(relay) &&
        set_headers(relay)) {
        CURL *curl = relay->call.curl;
        curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_piece);
        if (relay->is_stream) {
            curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
            curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
            curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, SILENCE_S);
        }
        if (ctl_call_start(&relay->call))
            return;
    }
    ctl_relay_problem(relay_free(relay), 500, "internal", "out of memory");
}

/* --- the session --- */

static void send_session(const struct ctl_ui *ui, struct evhttp_request *http, const char *key)
{
    struct gtm_json *root = gtm_json_copy(ui->session);
    if (key != NULL && key[0] != 0)
        gtm_json_add_str(gtm_json_get(root, "item"), "key", key);
    send_json(http, 200, "application/json", root);
}

/* The link is used up by now: also without gtmd the browser must get its key. */
static void on_session(struct ctl_call *call, CURLcode rc)
{
    struct ctl_relay *relay = (struct ctl_relay *)call;
    struct ctl_ui *ui = relay->ui;
    struct gtm_json *root = ctl_call_json(call, rc);
    char key[GTM_PASS_SECRET_BYTES];
    if (gtm_json_type(gtm_json_get(root, "item")) == GTM_JSON_OBJECT) {
        gtm_json_free(ui->session);
        ui->session = root;
    } else {
        gtm_json_free(root);
    }
    memcpy(key, relay->key, sizeof(key));
    send_session(ui, relay_free(relay), key);
}

void ctl_relay_session(struct ctl_ui *ui, struct evhttp_request *http, const char *key)
{
    struct ctl_relay *relay = relay_new(ui, http, false);
    if (relay != NULL) {
        snprintf(relay->key, sizeof(relay->key), "%s", key != NULL ? key : "");
        relay->call.done = on_session;
        if (ctl_call_prepare(&relay->call, ui, &ui->node, CTL_UI_SESSION_PATH)) {
            curl_easy_setopt(relay->call.curl, CURLOPT_TIMEOUT_MS, SESSION_MS);
            if (ctl_call_start(&relay->call))
                return;
        }
        relay_free(relay);
    }
    send_session(ui, http, key);
}
