/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of the page. They hold nothing of this node, so whoever has a connection gets them,
 * from whichever site: a link is opened before there is a session. See httpd_int.h.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/browser.h"

#include <event2/buffer.h>
#include <stdio.h>
#include <string.h>

void gtm_api__add_browser_headers(struct evhttp_request *http)
{
    for (const struct gtm_browser_header *header = gtm_browser_headers; header->name; header++)
        evhttp_add_header(evhttp_request_get_output_headers(http), header->name, header->value);
}

/* Chats and mail programs hang queries on links. */
static const struct gtm_api_file *file_at(const struct gtm_httpd_opts *opts, const char *uri)
{
    size_t len = strcspn(uri, "?");
    for (size_t i = 0; i < opts->files_count; i++)
        if (strlen(opts->files[i].path) == len && memcmp(opts->files[i].path, uri, len) == 0)
            return &opts->files[i];
    return NULL;
}

static void send_file(struct evhttp_request *http, const struct gtm_api_file *file)
{
    const struct evkeyvalq *in = evhttp_request_get_input_headers(http);
    struct evkeyvalq *out = evhttp_request_get_output_headers(http);
    bool gzip = gtm_browser_accepts(evhttp_find_header(in, "Accept-Encoding"), "gzip");
    const char *has = evhttp_find_header(in, "If-None-Match");
    char etag[64];
    snprintf(etag, sizeof(etag), "\"%s%s\"", file->tag, gzip ? "-gzip" : "");
    gtm_api__add_browser_headers(http);
    evhttp_add_header(out, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(out, "Cache-Control", "no-cache"); /* after an upgrade the new page at once */
    evhttp_add_header(out, "Vary", "Accept-Encoding");
    evhttp_add_header(out, "ETag", etag);
    if (has && strstr(has, etag)) {
        evhttp_send_reply(http, 304, "Not Modified", NULL);
        return;
    }
    evhttp_add_header(out, "Content-Type", file->type);
    if (gzip)
        evhttp_add_header(out, "Content-Encoding", "gzip");
    if (evhttp_request_get_command(http) != EVHTTP_REQ_HEAD &&
        evbuffer_add_reference(evhttp_request_get_output_buffer(http),
                               gzip ? file->gzip : file->plain,
                               gzip ? file->gzip_bytes : file->plain_bytes, NULL, NULL) != 0)
        evhttp_send_error(http, 500, NULL);
    else
        evhttp_send_reply(http, 200, "OK", NULL);
}

bool gtm_api__serve_file(struct gtm_api_listener *listener, struct evhttp_request *http)
{
    const char *uri = evhttp_request_get_uri(http);
    if (listener == &listener->api->listeners[GTM_API_METRICS] || !uri ||
        !(evhttp_request_get_command(http) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD)))
        return false;
    const struct gtm_api_file *file = file_at(&listener->api->opts, uri);
    if (file)
        send_file(http, file);
    return file != NULL;
}
