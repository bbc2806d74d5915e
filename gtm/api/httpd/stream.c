/* SPDX-License-Identifier: Apache-2.0
 *
 * See stream.h. evhttp writes the head of the answer; from then on the connection's callbacks and
 * time-outs are this file's, and it ends by being closed. evhttp's own chunks would be three writes
 * for each reader, over TLS three records, and it does not notice a reader that leaves.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/assert.h"
#include "gtm/base/browser.h"
#include "gtm/base/mem.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#define CHUNK_HEAD_BYTES 24
#define ADMIT_MS         1000        /* a reader's right is looked at no more often */
#define KERNEL_BYTES     (64 * 1024) /* the kernel would keep megabytes for each slow reader */
#define RETRY_AFTER_S    "30"

struct gtm_api_stream {
    struct gtm_api_req *req;
    struct bufferevent *bev;
    LIST_ENTRY(gtm_api_stream) link;
    uint64_t admitted_ms; /* monotonic */
    bool remote, hidden, newcomer;
    bool chunked; /* else HTTP/1.0 */
};

/* --- one text for all --- */

/* A whole chunk (RFC 9112 7.1). It may outlive the server: connections end later. */
struct text {
    unsigned refs;
    size_t head_len, len;
    char bytes[];
};

static struct text *text_new(const struct gtm_buf *from)
{
    struct text *text =
        from->failed ? NULL : gtm_malloc(sizeof(*text) + CHUNK_HEAD_BYTES + from->len + 2);
    if (!text)
        return NULL;
    gtm_invariant(from->len > 0, "an empty chunk would end the answer");
    text->refs = 1;
    text->len = from->len;
    text->head_len = (size_t)snprintf(text->bytes, CHUNK_HEAD_BYTES, "%zx\r\n", from->len);
    memcpy(text->bytes + text->head_len, from->data, from->len);
    text->bytes[text->head_len + from->len] = '\r';
    text->bytes[text->head_len + from->len + 1] = '\n';
    return text;
}

static void text_unref(const void *data, size_t len, void *arg)
{
    struct text *text = arg;
    (void)data;
    (void)len;
    if (text && --text->refs == 0)
        gtm_free(text);
}

/* False: out of memory. */
static bool put(struct gtm_api_stream *stream, struct text *text)
{
    if (!text)
        return false;
    const char *from = text->bytes + (stream->chunked ? 0 : text->head_len);
    size_t len = text->len + (stream->chunked ? text->head_len + 2 : 0);
    text->refs++;
    if (!evbuffer_add_reference(bufferevent_get_output(stream->bev), from, len, text_unref, text))
        return true;
    text->refs--;
    return false;
}

static bool put_own(struct gtm_api_stream *stream, const struct gtm_buf *from)
{
    struct text *text = text_new(from);
    bool ok = put(stream, text);
    text_unref(NULL, 0, text);
    return ok;
}

/* --- the end --- */

static void stream_close(struct gtm_api_stream *stream, enum gtm_api_stream_end why)
{
    struct gtm_api_req *req = stream->req;
    struct gtm_api_streams *all = &req->api->streams;
    LIST_REMOVE(stream, link);
    all->open[stream->remote]--;
    all->readers[stream->hidden]--;
    all->newcomers[stream->hidden] -= stream->newcomer;
    all->ended[why]++;
    bufferevent_setcb(stream->bev, NULL, NULL, NULL, NULL);
    evhttp_connection_free(evhttp_request_get_connection(req->http)); /* with req->http */
    gtm_api__req_free(req);
    gtm_free(stream);
}

/* Says why, as far as the reader takes it at once. */
static void stream_end(struct gtm_api_stream *stream, enum gtm_api_stream_end why, int status,
                       const char *code, const char *detail)
{
    struct gtm_json *problem = gtm_api__problem_json(status, code, detail, NULL);
    struct gtm_buf out = {0};
    gtm_api_stream_event(&out, "end", NULL, problem);
    if (put_own(stream, &out) && stream->chunked)
        (void)bufferevent_write(stream->bev, "0\r\n\r\n", 5);
    gtm_listener_flush(stream->req->http);
    gtm_buf_fini(&out);
    gtm_json_free(problem);
    stream_close(stream, why);
}

void gtm_api__streams_end(struct gtm_api *api)
{
    for (struct gtm_api_stream *stream = LIST_FIRST(&api->streams.list), *next; stream;
         stream = next) {
        next = LIST_NEXT(stream, link);
        stream_end(stream, GTM_API_STREAM_CLOSED, 503, "unavailable",
                   "gtmd stops, or hands over to a new process: connect again in a moment");
    }
}

static void on_event(struct bufferevent *bev, short what, void *arg)
{
    (void)bev;
    stream_close(arg, what & BEV_EVENT_TIMEOUT ? GTM_API_STREAM_SLOW : GTM_API_STREAM_LEFT);
}

/* No further request can be answered on this connection, and its bytes must not pile up. */
static void on_bytes(struct bufferevent *bev, void *arg)
{
    (void)bev;
    stream_close(arg, GTM_API_STREAM_LEFT);
}

/* --- the beginning --- */

bool gtm_api_wants_stream(const struct gtm_api_req *req)
{
    return evhttp_request_get_command(req->http) == EVHTTP_REQ_GET &&
           gtm_browser_accepts(gtm_api_header(req, "Accept"), "text/event-stream");
}

const char *gtm_api_last_event_id(const struct gtm_api_req *req)
{
    const char *id = gtm_api_header(req, "Last-Event-ID");
    return id && id[0] ? id : NULL;
}

bool gtm_api_stream_room(struct gtm_api_req *req)
{
    bool remote = gtm_api_is_remote(req);
    unsigned most = remote ? GTM_API_STREAMS_REMOTE_MAX : GTM_API_STREAMS_LOCAL_MAX;
    if (req->api->streams.open[remote] < most)
        return true;
    req->api->streams.refused++;
    evhttp_add_header(evhttp_request_get_output_headers(req->http), "Retry-After", RETRY_AFTER_S);
    return gtm_api_problem(
        req, 503, "busy",
        "%u streams are open here, which is a node's limit: close some browser tabs, "
        "or open the web UI of another node",
        most);
}

/* False: the body is not in chunks. */
static bool send_head(struct gtm_api_req *req)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(req->http);
    evhttp_add_header(headers, "Content-Type", "text/event-stream");
    evhttp_add_header(headers, "Cache-Control", "no-store");
    evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(headers, "X-Accel-Buffering", "no"); /* or nginx holds events back */
    evhttp_add_header(headers, "Connection", "close");
    evhttp_send_reply_start(req->http, 200, "OK");
    return evhttp_find_header(headers, "Transfer-Encoding") != NULL;
}

static void take_connection(struct gtm_api_stream *stream)
{
    const struct timeval patience = {.tv_sec = GTM_API_TIMEOUT_S};
    int fd = bufferevent_getfd(stream->bev), room = KERNEL_BYTES;
    unsigned silence_ms = GTM_API_TIMEOUT_S * 1000;
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
    if (stream->remote) /* a laptop that was shut says nothing */
        setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence_ms, sizeof(silence_ms));
    gtm_listener_set_aside(stream->req->listener->listener, stream->req->http);
    bufferevent_setcb(stream->bev, on_bytes, NULL, on_event, stream);
    bufferevent_set_timeouts(stream->bev, NULL, &patience);
    bufferevent_enable(stream->bev, EV_READ | EV_WRITE);
}

void gtm_api_stream_begin(struct gtm_api_req *req, const struct gtm_buf *first)
{
    struct gtm_api_streams *all = &req->api->streams;
    struct gtm_api_stream *stream = first->failed ? NULL : gtm_calloc(1, sizeof(*stream));
    if (!stream) {
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    *stream = (struct gtm_api_stream){
        .req = req,
        .bev = evhttp_connection_get_bufferevent(evhttp_request_get_connection(req->http)),
        .admitted_ms = gtm_mono_ms(req->api->opts.clock),
        .remote = gtm_api_is_remote(req),
        .hidden = gtm_api_hides_files(req),
        .newcomer = true,
    };
    LIST_INSERT_HEAD(&all->list, stream, link);
    all->open[stream->remote]++;
    all->readers[stream->hidden]++;
    all->newcomers[stream->hidden]++;
    LIST_REMOVE(req, link);
    gtm_api__count(req, 200);
    stream->chunked = send_head(req);
    take_connection(stream);
    if (first->len > 0 && !put_own(stream, first))
        stream_close(stream, GTM_API_STREAM_CLOSED);
}

/* --- sending --- */

unsigned gtm_api_readers_count(const struct gtm_api *api, struct gtm_api_readers readers)
{
    return (readers.newcomers ? api->streams.newcomers : api->streams.readers)[readers.hidden];
}

/* False: it has ended. */
static bool stays_admitted(struct gtm_api_stream *stream, uint64_t now_ms)
{
    if (now_ms - stream->admitted_ms < ADMIT_MS)
        return true;
    struct gtm_error err = {0};
    stream->admitted_ms = now_ms;
    if (gtm_api__still_admitted(stream->req, &err))
        return true;
    bool session = err.code == GTM_ESTATE;
    if (err.code == GTM_ETIMEOUT)
        stream_end(stream, GTM_API_STREAM_DENIED, 503, "unavailable", err.text);
    else
        stream_end(stream, GTM_API_STREAM_DENIED, session ? 401 : 403,
                   session ? "session" : "denied", err.text);
    return false;
}

void gtm_api_readers_send(struct gtm_api *api, struct gtm_api_readers readers,
                          const struct gtm_buf *from)
{
    struct text *text = text_new(from);
    uint64_t now_ms = gtm_mono_ms(api->opts.clock);
    for (struct gtm_api_stream *stream = LIST_FIRST(&api->streams.list), *next; stream;
         stream = next) {
        next = LIST_NEXT(stream, link);
        if (stream->hidden != readers.hidden || (readers.newcomers && !stream->newcomer) ||
            !stays_admitted(stream, now_ms))
            continue;
        api->streams.newcomers[stream->hidden] -= stream->newcomer;
        stream->newcomer = false;
        if (evbuffer_get_length(bufferevent_get_output(stream->bev)) > GTM_API_STREAM_BACKLOG_BYTES)
            stream_close(stream, GTM_API_STREAM_SLOW);
        else if (!put(stream, text))
            stream_close(stream, GTM_API_STREAM_CLOSED);
    }
    text_unref(NULL, 0, text);
}
