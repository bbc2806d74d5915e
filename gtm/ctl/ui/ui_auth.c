/* SPDX-License-Identifier: Apache-2.0
 *
 * The loopback port of `gtmctl ui`. Every user of the host reaches it, and so does every site that
 * is open in a browser there; behind it are the caller's rights. So nothing but the page's files
 * passes without a session, and a session comes only of a link. See ui_int.h.
 */
#include "gtm/base/browser.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/ui/ui_int.h"

#include <event2/buffer.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#define API_PREFIX        "/api/v1/"
#define HEADER_MAX        (32u << 10) /* with the cookies of all else that runs on this host */
#define BODY_MAX          (64u << 10)
#define LINK_BODY_MAX     1024
#define FILE_PATH_BYTES   64
#define COOKIE_NAME_BYTES 16
#define TIMEOUT_S         60
#define NEW_LINK          "get a new link: press Enter where gtmctl ui is running, or start it again"

static const char *header_of(struct evhttp_request *http, const char *name)
{
    return evhttp_find_header(evhttp_request_get_input_headers(http), name);
}

/* --- sessions --- */

/* A browser keeps one cookie of a name for all ports of a host. */
static const char *cookie_name(const struct ctl_ui *ui, char out[COOKIE_NAME_BYTES])
{
    snprintf(out, COOKIE_NAME_BYTES, "gtm-%u", ui->server.port);
    return out;
}

static void set_cookie(const struct ctl_ui *ui, struct evhttp_request *http, const char *value)
{
    char name[COOKIE_NAME_BYTES], text[COOKIE_NAME_BYTES + GTM_PASS_SECRET_BYTES + 64];
    snprintf(text, sizeof(text), "%s=%s; Path=" API_PREFIX "; HttpOnly; SameSite=Strict%s",
             cookie_name(ui, name), value, value[0] != 0 ? "" : "; Max-Age=0");
    evhttp_add_header(evhttp_request_get_output_headers(http), "Set-Cookie", text);
}

static struct gtm_pass *session_of(const struct ctl_ui *ui, struct evhttp_request *http)
{
    char name[COOKIE_NAME_BYTES], cookie[GTM_PASS_SECRET_BYTES];
    if (!gtm_browser_cookie(header_of(http, "Cookie"), cookie_name(ui, name), cookie,
                            sizeof(cookie)))
        return NULL;
    return gtm_passes_find_session(&ui->passes, cookie, header_of(http, GTM_PAGE_HEADER));
}

static void use_link(struct ctl_ui *ui, struct evhttp_request *http)
{
    struct evbuffer *in = evhttp_request_get_input_buffer(http);
    char cookie[GTM_PASS_SECRET_BYTES], key[GTM_PASS_SECRET_BYTES];
    size_t len = evbuffer_get_length(in);
    const char *text = len > 0 && len <= LINK_BODY_MAX ? (char *)evbuffer_pullup(in, -1) : NULL;
    struct gtm_json *body = text != NULL ? gtm_json_parse(text, len, NULL) : NULL;
    const char *token = gtm_json_str(body, "link", NULL);
    struct gtm_pass *link = gtm_passes_find_link(&ui->passes, token);
    if (token == NULL) {
        ctl_relay_problem(http, 400, "badrequest", "link must be the text after #link=");
    } else if (link == NULL) {
        ctl_relay_problem(http, 401, "session",
                          "this link was used already, or is older than an hour; " NEW_LINK);
    } else if (gtm_passes_redeem(&ui->passes, link, cookie, key) != GTM_OK) {
        ctl_relay_problem(http, 503, "unavailable", "the system gives no random numbers");
    } else {
        set_cookie(ui, http, cookie);
        ctl_relay_session(ui, http, key);
    }
    gtm_json_free(body);
}

/* --- requests --- */

/* "/" or "/NAME.ENDING": gtmd has nothing but the page there. */
static bool is_file(const char *path, size_t len)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789-";
    if (path[0] != '/' || len >= FILE_PATH_BYTES)
        return false;
    size_t dot = 1 + strspn(path + 1, letters);
    return len == 1 ||
           (dot > 1 && path[dot] == '.' && dot + 1 + strspn(path + dot + 1, letters) == len);
}

static bool is_plain(const char *uri)
{
    for (const unsigned char *c = (const unsigned char *)uri; *c != 0; c++)
        if (*c <= ' ' || *c > '~' || *c == '#')
            return false;
    return true;
}

static void on_api_request(struct ctl_ui *ui, struct evhttp_request *http, const char *uri,
                           bool reads)
{
    enum evhttp_cmd_type method = evhttp_request_get_command(http);
    const char *refusal = gtm_browser_refusal(gtm_browser_sender(&(struct gtm_browser_request){
        .host = header_of(http, "Host"),
        .origin = header_of(http, "Origin"),
        .site = header_of(http, "Sec-Fetch-Site"),
        .page = header_of(http, GTM_PAGE_HEADER),
        .reads = reads,
    }));
    size_t len = strcspn(uri, "?");
    bool of_session =
        !reads && len == strlen(CTL_UI_SESSION_PATH) && memcmp(uri, CTL_UI_SESSION_PATH, len) == 0;
    struct gtm_pass *session = session_of(ui, http);
    if (refusal != NULL) {
        ctl_relay_problem(http, 403, "denied", refusal);
    } else if (of_session && uri[len] != 0) {
        ctl_relay_problem(http, 400, "badrequest", "through gtmctl ui this path takes no query");
    } else if (of_session && method == EVHTTP_REQ_POST) {
        use_link(ui, http);
    } else if (session == NULL) {
        ctl_relay_problem(http, 401, "session", "this browser has no session here; " NEW_LINK);
    } else if (of_session && method == EVHTTP_REQ_DELETE) {
        gtm_passes_end(&ui->passes, session);
        ctl_relay_end_streams(ui);
        set_cookie(ui, http, "");
        ctl_relay_session(ui, http, NULL);
    } else {
        ctl_relay_pass(ui, http, uri, false);
    }
}

static void on_request(struct evhttp_request *http, void *arg)
{
    struct ctl_ui *ui = arg;
    const char *uri = evhttp_request_get_uri(http);
    bool reads = evhttp_request_get_command(http) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD);
    size_t len = strcspn(uri, "?");
    char path[FILE_PATH_BYTES];
    if (!gtm_browser_is_loopback(header_of(http, "Host"))) {
        ctl_relay_problem(http, 403, "denied", "this port answers only as 127.0.0.1 or localhost");
    } else if (reads && is_file(uri, len)) {
        snprintf(path, sizeof(path), "%.*s", (int)len, uri);
        ctl_relay_pass(ui, http, path, true);
    } else if (strncmp(uri, API_PREFIX, strlen(API_PREFIX)) == 0 && is_plain(uri)) {
        on_api_request(ui, http, uri, reads);
    } else {
        ctl_relay_problem(http, 404, "notfound",
                          "there is nothing here but the web UI and /api/v1");
    }
}

/* --- the port --- */

int ctl_door_open(struct ctl_ui *ui)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)ui->ctl->port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct ctl_server_opts opts = {.loop = ui->loop,
                                         .at = (struct sockaddr *)&at,
                                         .at_len = sizeof(at),
                                         .header_max = HEADER_MAX,
                                         .body_max = BODY_MAX,
                                         .timeout_s = TIMEOUT_S,
                                         .methods = EVHTTP_REQ_GET | EVHTTP_REQ_HEAD |
                                                    EVHTTP_REQ_PUT | EVHTTP_REQ_POST |
                                                    EVHTTP_REQ_DELETE,
                                         .on_request = on_request,
                                         .arg = ui};
    int error = ctl_server_open(&ui->server, &opts);
    if (error == 0)
        return CTL_OK;
    ctl_error("cannot listen on 127.0.0.1:%u: %s", (unsigned)ui->ctl->port, strerror(error));
    ctl_hint("Without --port, a free port is used.");
    return CTL_FAILED;
}

void ctl_door_close(struct ctl_ui *ui)
{
    ctl_server_close(&ui->server); /* and with its connections the relays */
    gtm_passes_clear(&ui->passes);
}
