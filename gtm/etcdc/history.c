/* SPDX-License-Identifier: Apache-2.0
 *
 * A history: one stream over all keys. Every revision changes some key, so a gap shows. See
 * etcdc.h.
 */
#include "gtm/base/mem.h"
#include "gtm/etcdc/call_int.h"
#include "gtm/etcdc/splitter.h"
#include "gtm/etcdc/watch_parse.h"

#define MESSAGE_BYTES (16u << 20) /* servers send fragments of about 2 MiB */

struct etcdc_history {
    struct etcdc *client;
    struct etcdc__call *stream; /* NULL: it has failed */
    struct etcdc__splitter splitter;
    int64_t last, whole; /* revisions: of the last event, of the last REVISION */
    etcdc_watch_fn *cb;
    void *arg;
};

static void fail(struct etcdc_history *h, int code, const char *text)
{
    etcdc__stream_close(h->stream);
    h->stream = NULL;
    if (code == ETCDC_E_AUTH && h->client->user) /* a token ends with the member that gave it */
        etcdc__token_drop(h->client);
    h->cb(h->arg, &(struct etcdc_event){.type = ETCDC_FAILED,
                                        .revision = h->whole,
                                        .code = code,
                                        .text = text[0] ? text : etcdc_text(code)});
}

static int give(struct etcdc_history *h, const struct etcdc__watch_message *m)
{
    struct etcdc_event event = {.header = m->header, .text = ""};
    for (size_t i = 0; i < m->events_count; i++) {
        event.kv = &m->events[i].kv;
        event.revision = event.kv->mod_revision;
        if (event.revision <= h->whole)
            continue;
        if (event.revision < h->last || event.revision > h->last + 1)
            return ETCDC_E_COMPACTED;
        h->last = event.revision;
        event.type = m->events[i].deleted ? ETCDC_DELETE : ETCDC_PUT;
        h->cb(h->arg, &event);
    }
    if (m->fragment || h->last == h->whole)
        return ETCDC_OK;
    h->whole = h->last;
    event = (struct etcdc_event){
        .type = ETCDC_REVISION, .revision = h->whole, .header = m->header, .text = ""};
    h->cb(h->arg, &event);
    return ETCDC_OK;
}

static bool on_object(void *arg, const char *text, size_t len)
{
    struct etcdc_history *h = arg;
    char why[ETCDC__TEXT_BYTES] = "";
    int code = ETCDC_OK;
    struct etcdc__watch_message *m = etcdc__watch_parse(text, len, &code);
    if (m)
        code = etcdc__check_header(h->client, etcdc__stream_endpoint(h->stream), &m->header, why);
    if (m && !code)
        code = m->code ? m->code : give(h, m);
    if (code)
        fail(h, code, m && !why[0] ? m->text : why);
    etcdc__watch_message_free(m);
    return !code;
}

static bool on_data(void *arg, const char *data, size_t len)
{
    struct etcdc_history *h = arg;
    int code = etcdc__splitter_feed(&h->splitter, data, len, on_object, h);
    if (code && h->stream)
        fail(h, code, "");
    return h->stream != NULL;
}

static void on_end(void *arg, int code, const char *text)
{
    struct etcdc_history *h = arg;
    h->stream = NULL; /* freed by who calls */
    fail(h, code ? code : ETCDC_E_UNAVAILABLE, code ? text : "the server ended the stream");
}

struct etcdc_history *etcdc_history(struct etcdc *client, int64_t after, etcdc_watch_fn *cb,
                                    void *arg)
{
    struct gtm_buf body = {0};
    struct etcdc_history *h = after > 0 && after < INT64_MAX ? gtm_calloc(1, sizeof(*h)) : NULL;
    if (!h)
        return NULL;
    *h = (struct etcdc_history){.client = client,
                                .splitter.max_bytes = MESSAGE_BYTES,
                                .last = after,
                                .whole = after,
                                .cb = cb,
                                .arg = arg};
    gtm_buf_adds(&body, "{\"create_request\":{");
    etcdc__put_bytes(&body, "key", etcdc_bytes("", 1));
    etcdc__put_bytes(&body, "range_end", etcdc_bytes("", 1));
    /* One early: of the revision at which it was compacted, etcd has dropped the deletions. */
    etcdc__put_i64(&body, "start_revision", after);
    etcdc__put_bool(&body, "fragment", true);
    gtm_buf_adds(&body, "}}");
    const struct etcdc__stream_ask ask = {.data = on_data, .end = on_end, .arg = h};
    h->stream = etcdc__stream_open(client, &body, &ask);
    if (h->stream)
        return h;
    gtm_free(h);
    return NULL;
}

void etcdc_history_close(struct etcdc_history *history)
{
    if (!history)
        return;
    etcdc__stream_close(history->stream);
    etcdc__splitter_fini(&history->splitter);
    gtm_free(history);
}
