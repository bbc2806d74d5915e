/* SPDX-License-Identifier: Apache-2.0
 *
 * Answers that do not end: server-sent events (HTML Living Standard, 9.2). What is sent is made
 * once, and all readers' connections refer to that one text. Nobody is waited for: a reader is
 * dropped when more than GTM_API_STREAM_BACKLOG_BYTES wait for it, or when it has taken nothing of
 * what waits for GTM_API_TIMEOUT_S. A stream ends with the event "end" when its certificate or
 * session does, which is looked at before sending, and when the server is closed.
 *
 * The loop's thread. Whoever sends does so every few seconds at least: there is no other sign of
 * life.
 */
#ifndef GTM_API_HTTPD_STREAM_H
#define GTM_API_HTTPD_STREAM_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"

/* Of each listener's connections the rest stays for gtmctl and other nodes. */
#define GTM_API_STREAMS_LOCAL_MAX    224
#define GTM_API_STREAMS_REMOTE_MAX   384
#define GTM_API_STREAM_BACKLOG_BYTES (1u << 20)

struct gtm_api;
struct gtm_api_req;

/* Appends an event whose data is one line. id may be NULL. out fails if data is incomplete. Pure.
 */
void gtm_api_stream_event(struct gtm_buf *out, const char *event, const char *id,
                          const struct gtm_json *data);

/* Is it a GET that asks for a stream? */
bool gtm_api_wants_stream(const struct gtm_api_req *req);
/* The header Last-Event-ID; NULL when absent or empty. */
const char *gtm_api_last_event_id(const struct gtm_api_req *req);
/* False: there are too many streams, and 503 was answered. */
bool gtm_api_stream_room(struct gtm_api_req *req);
/* The answer, after gtm_api_stream_room: req is the server's from here on, and a newcomer until
 * something else than `first` is sent to it. */
void gtm_api_stream_begin(struct gtm_api_req *req, const struct gtm_buf *first);

/* Readers from whom this host's files are hidden (gtm_api_hides_files) get another text. */
struct gtm_api_readers {
    bool hidden;
    bool newcomers; /* only those */
};
unsigned gtm_api_readers_count(const struct gtm_api *api, struct gtm_api_readers readers);
/* Copies text, once. If it has failed their streams are closed: they would miss it. */
void gtm_api_readers_send(struct gtm_api *api, struct gtm_api_readers readers,
                          const struct gtm_buf *text);

#endif
