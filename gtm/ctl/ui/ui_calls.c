/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests of `gtmctl ui` to gtmd, many at a time: libcurl's multi interface on the loop.
 * gtm/base/http.h knows no unix socket, no headers of an answer, and cannot wait for a slow reader.
 * See ui_int.h.
 */
#include "gtm/base/browser.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/ui/ui_int.h"

#include <event2/event.h>

#define CONNECT_MS    5000L
#define IDLE_KEPT     8L /* connections */
#define COLLECTED_MAX (4u << 20)

static void drive(struct ctl_ui *ui, curl_socket_t fd, int events)
{
    int count = 0;
    const CURLMsg *msg;
    curl_multi_socket_action(ui->multi, fd, events, &count);
    while ((msg = curl_multi_info_read(ui->multi, &count)) != NULL) {
        char *owner = NULL;
        if (msg->msg != CURLMSG_DONE)
            continue;
        curl_easy_getinfo(msg->easy_handle, CURLINFO_PRIVATE, &owner);
        struct ctl_call *call = (void *)owner;
        call->done(call, msg->data.result);
    }
}

static void on_ready(evutil_socket_t fd, short what, void *arg)
{
    drive(arg, fd,
          (what & EV_READ ? CURL_CSELECT_IN : 0) | (what & EV_WRITE ? CURL_CSELECT_OUT : 0));
}

static void on_time(void *arg)
{
    drive(arg, CURL_SOCKET_TIMEOUT, 0);
}

/* A socket that cannot be watched is left to its request's time-out. */
static int watch(CURL *curl, curl_socket_t fd, int what, void *arg, void *old)
{
    (void)curl;
    struct ctl_ui *ui = arg;
    int events = (what & CURL_POLL_IN ? EV_READ : 0) | (what & CURL_POLL_OUT ? EV_WRITE : 0);
    if (old != NULL)
        event_free(old);
    struct event *ev =
        what == CURL_POLL_REMOVE
            ? NULL
            : event_new(gtm_loop_base(ui->loop), fd, (short)(events | EV_PERSIST), on_ready, ui);
    if (ev != NULL)
        event_add(ev, NULL);
    curl_multi_assign(ui->multi, fd, ev);
    return 0;
}

static int set_timer(CURLM *multi, long delay_ms, void *arg)
{
    (void)multi;
    struct ctl_ui *ui = arg;
    if (delay_ms < 0)
        gtm_timer_stop(ui->curl_timer);
    else
        gtm_timer_start(ui->curl_timer, (uint64_t)delay_ms);
    return 0;
}

bool ctl_calls_init(struct ctl_ui *ui)
{
    ui->curl_timer = gtm_timer_new(ui->loop, on_time, ui);
    ui->multi = ui->curl_timer != NULL ? curl_multi_init() : NULL;
    if (ui->multi == NULL)
        return false;
    curl_multi_setopt(ui->multi, CURLMOPT_SOCKETFUNCTION, watch);
    curl_multi_setopt(ui->multi, CURLMOPT_SOCKETDATA, ui);
    curl_multi_setopt(ui->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(ui->multi, CURLMOPT_TIMERDATA, ui);
    curl_multi_setopt(ui->multi, CURLMOPT_MAXCONNECTS, IDLE_KEPT);
    return true;
}

void ctl_calls_fini(struct ctl_ui *ui)
{
    if (ui->multi != NULL)
        curl_multi_cleanup(ui->multi);
    gtm_timer_free(ui->curl_timer);
}

static size_t collect(char *data, size_t size, size_t count, void *arg)
{
    struct ctl_call *call = arg;
    if (call->body.len + size * count > COLLECTED_MAX)
        return 0;
    gtm_buf_add(&call->body, data, size * count);
    return call->body.failed ? 0 : size * count;
}

bool ctl_call_header(struct ctl_call *call, const char *name, const char *value)
{
    char *line = gtm_asprintf("%s: %s", name, value);
    struct curl_slist *more = line != NULL ? curl_slist_append(call->headers, line) : NULL;
    gtm_free(line);
    if (more != NULL)
        call->headers = more;
    return more != NULL;
}

bool ctl_call_prepare(struct ctl_call *call, struct ctl_ui *ui, const struct ctl_node *node,
                      const char *path)
{
    *call = (struct ctl_call){.ui = ui, .node = *node, .done = call->done};
    CURL *curl = call->curl = curl_easy_init();
    char *url = node->server[0] != 0 ? gtm_asprintf("https://%s%s", node->server, path)
                                     : gtm_asprintf("http://gtmd%s", path);
    bool ok = curl != NULL && url != NULL && curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK;
    gtm_free(url);
    if (!ok)
        return false;
    /* A refresh holds up the loop, but no call could succeed without it. */
    if (ui->ctl->login != NULL)
        (void)ctl_login_prepare(ui->ctl);
    if (node->server[0] != 0)
        ctl_client_tls(ui->ctl, curl, call->node.name[0] != 0 ? call->node.name : NULL,
                       &call->expect);
    else if (curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, ui->ctl->socket) != CURLE_OK)
        return false;
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* gtmd gets the path that was looked at */
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)ui->ctl->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, call->why);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, call);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, call);
    return ctl_call_header(call, GTM_PAGE_HEADER, GTM_PAGE_BY_GTMCTL) &&
           ctl_call_header(call, "Expect", ""); /* no 100-continue */
}

bool ctl_call_start(struct ctl_call *call)
{
    curl_easy_setopt(call->curl, CURLOPT_HTTPHEADER, call->headers);
    return curl_multi_add_handle(call->ui->multi, call->curl) == CURLM_OK;
}

void ctl_call_end(struct ctl_call *call)
{
    if (call->curl != NULL) {
        curl_multi_remove_handle(call->ui->multi, call->curl);
        curl_easy_cleanup(call->curl);
    }
    curl_slist_free_all(call->headers);
    gtm_buf_fini(&call->body);
    *call = (struct ctl_call){.done = call->done};
}

struct gtm_json *ctl_call_json(const struct ctl_call *call, CURLcode rc)
{
    long status = 0;
    curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &status);
    return rc == CURLE_OK && status == 200 && call->body.len > 0
               ? gtm_json_parse(call->body.data, call->body.len, NULL)
               : NULL;
}
