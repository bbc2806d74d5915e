/* SPDX-License-Identifier: Apache-2.0
 *
 * See login_browser.h.
 */
#include "gtm/ctl/cluster/login_browser.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/ctl.h"
#include "gtm/ctl/say.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define USUAL_PORT    8453 /* Okta, Auth0 and Google take only a port that is registered */
#define PORT_TRIES    8
#define WAIT_MS       600000
#define REPLY_MS      1000
#define REQUEST_BYTES 65536 /* browsers send the cookies of all ports of localhost */

struct ctl_browser {
    struct gtm_loop *loop;
    struct gtm_timer *end;
    struct evhttp *http;
    unsigned port;
    const char *state;
    struct gtm_json *answer; /* the provider's parameters, once the browser has brought them */
};

static bool is_set(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0';
}

bool ctl_browser_is_here(void)
{
    return is_set("BROWSER") ||
           ((is_set("DISPLAY") || is_set("WAYLAND_DISPLAY")) && !is_set("SSH_CONNECTION"));
}

/* The browser gets a process group of its own, so that Ctrl-C leaves it open. xdg-open understands
 * a BROWSER that is a list or has arguments. If nothing opens, the person has the address. */
static void open_address(const char *url)
{
    const char *named = getenv("BROWSER");
    const char *argv[] = {named && named[0] && !strpbrk(named, " :") ? named : "xdg-open", url,
                          NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    pid_t pid;

    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attr);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETPGROUP);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        posix_spawn_file_actions_addopen(&files, fd, "/dev/null", O_RDWR, 0);
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    (void)posix_spawnp(&pid, argv[0], &files, &attr, (char *const *)(uintptr_t)argv, environ);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
}

static void on_end(void *arg)
{
    const struct ctl_browser *browser = arg;
    gtm_loop_stop(browser->loop);
}

static void on_replied(struct evhttp_request *request, void *arg)
{
    (void)request;
    on_end(arg);
}

/* Any site can make the browser ask here, so only a request with the state counts. */
static void on_request(struct evhttp_request *request, void *arg)
{
    static const char *const names[] = {"code", "state", "iss", "error", "error_description"};
    struct ctl_browser *browser = arg;
    const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request));
    struct evkeyvalq params;

    evhttp_parse_query_str(query != NULL ? query : "", &params);
    const char *state = evhttp_find_header(&params, "state");
    bool awaited = browser->answer == NULL && state != NULL && strcmp(state, browser->state) == 0;
    if (awaited) {
        browser->answer = gtm_json_object();
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
            if (evhttp_find_header(&params, names[i]) != NULL)
                gtm_json_add_str(browser->answer, names[i], evhttp_find_header(&params, names[i]));
        evhttp_request_set_on_complete_cb(request, on_replied, browser);
        gtm_timer_start(browser->end, REPLY_MS);
    }
    evhttp_clear_headers(&params);
    evhttp_add_header(evhttp_request_get_output_headers(request), "Content-Type", "text/plain");
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n",
                        awaited ? "You can close this page. Your terminal shows the result."
                                : "This is not the login that was begun here.");
    evhttp_send_reply(request, awaited ? HTTP_OK : HTTP_NOTFOUND, NULL, NULL);
}

/* NULL: errno says why. evhttp_bind_socket would refuse ::1 where that is the only IPv6 address. */
static struct evhttp_bound_socket *listen_at(struct ctl_browser *browser, const void *address,
                                             int len)
{
    struct evconnlistener *listener = evconnlistener_new_bind(
        gtm_loop_base(browser->loop), NULL, NULL,
        LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_REUSEABLE, -1, address, len);
    struct evhttp_bound_socket *bound =
        listener != NULL ? evhttp_bind_listener(browser->http, listener) : NULL;

    if (listener != NULL && bound == NULL)
        evconnlistener_free(listener);
    return bound;
}

/* A browser may try either address of localhost, so no other program may have the port at one of
 * them. Sets browser->port if it succeeds. */
static void listen_at_localhost(struct ctl_browser *browser, uint16_t port)
{
    struct sockaddr_in v4 = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    socklen_t len = sizeof(v4);
    struct evhttp_bound_socket *bound = listen_at(browser, &v4, sizeof(v4));

    if (bound == NULL)
        return;
    bool named = getsockname(evhttp_bound_socket_get_fd(bound), (struct sockaddr *)&v4, &len) == 0;
    v6.sin6_port = v4.sin_port;
    if (named && (listen_at(browser, &v6, sizeof(v6)) != NULL || errno != EADDRINUSE))
        browser->port = ntohs(v4.sin_port);
    else
        evhttp_del_accept_socket(browser->http, bound);
}

struct ctl_browser *ctl_browser_listen(unsigned *ret_port)
{
    struct ctl_browser *browser = gtm_calloc(1, sizeof(*browser));

    if (browser != NULL && (browser->loop = gtm_loop_new()) != NULL &&
        (browser->end = gtm_timer_new(browser->loop, on_end, browser)) != NULL &&
        (browser->http = evhttp_new(gtm_loop_base(browser->loop))) != NULL)
        for (unsigned i = 0; i < PORT_TRIES && browser->port == 0; i++)
            listen_at_localhost(browser, i == 0 ? USUAL_PORT : 0);
    if (browser == NULL || browser->port == 0) {
        ctl_error("cannot listen on localhost: %s", strerror(errno));
        ctl_hint("Log in without a browser on this machine: gtmctl login --device");
        ctl_browser_close(browser);
        return NULL;
    }
    evhttp_set_max_headers_size(browser->http, REQUEST_BYTES);
    evhttp_set_max_body_size(browser->http, 0);
    evhttp_set_gencb(browser->http, on_request, browser);
    *ret_port = browser->port;
    return browser;
}

int ctl_browser_visit(struct ctl_browser *browser, const struct gtm_json *redirect,
                      struct gtm_json **ret_body)
{
    const char *url = gtm_json_str(redirect, "url", "");

    browser->state = gtm_json_str(redirect, "state", "");
    if (strncmp(url, "https://", 8) != 0 || browser->state[0] == '\0')
        return ctl_fail(CTL_FAILED, "gtmd has sent no https:// address of the provider");
    ctl_error("to log in, open this address in a browser on this machine");
    ctl_hint("%s", url);
    ctl_hint("The provider must allow the redirect URI http://localhost:%u/. If it does not, or "
             "your browser is elsewhere, run: gtmctl login --device",
             browser->port);
    if (ctl_browser_is_here())
        open_address(url);
    signal(SIGPIPE, SIG_IGN);
    gtm_timer_start(browser->end, WAIT_MS);
    if (gtm_loop_run(browser->loop) != GTM_OK || browser->answer == NULL)
        return ctl_fail(CTL_DENIED, "the browser has not come back; try again with: gtmctl login");
    if (gtm_json_get(browser->answer, "error") != NULL)
        return ctl_fail(CTL_DENIED, "the provider has refused: %.64s (%.300s)",
                        gtm_json_str(browser->answer, "error", ""),
                        gtm_json_str(browser->answer, "error_description", "no reason is given"));
    gtm_json_add_str(browser->answer, "ticket", gtm_json_str(redirect, "ticket", NULL));
    *ret_body = browser->answer;
    browser->answer = NULL;
    return CTL_OK;
}

void ctl_browser_close(struct ctl_browser *browser)
{
    if (browser == NULL)
        return;
    if (browser->http != NULL)
        evhttp_free(browser->http);
    gtm_timer_free(browser->end);
    gtm_loop_free(browser->loop);
    gtm_json_free(browser->answer);
    gtm_free(browser);
}
