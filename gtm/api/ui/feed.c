/* SPDX-License-Identifier: Apache-2.0
 *
 * See feed.h. An event's id on the stream is "START-N": the start of this process and the event's
 * number. A crash loses the last events, so the next process may use their numbers again.
 */
#include "gtm/api/ui/feed.h"

#include "gtm/api/ui/overview.h"
#include "gtm/api/ui/throttle.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TICK_MS 100
#define SETTLE_MS                                                                   \
    60 /* an order is in force, then saved, then audited: one overview for all that \
        */
#define ID_BYTES 48
/* The loop writes later, where it cannot be timed. Over TLS, by tests/bench/run page. */
#define WRITE_US           35
#define WRITE_BYTES_PER_US 500

struct gtm_api_feed {
    struct gtm_api_parts *parts;
    struct gtm_api *api;
    struct gtm_timer *timer;
    struct gtm_api_throttle throttle;
    uint64_t sent_id; /* all readers have the events up to this one */
    uint64_t mark;    /* when the overview was made last */
    uint64_t urgent;  /* count_urgent at that time */
    bool settled;     /* the mark was another one at the last tick already */
    uint64_t news;    /* digest of the one that all have */
};

static unsigned count_readers(const struct gtm_api_feed *feed, bool newcomers)
{
    return gtm_api_readers_count(feed->api, (struct gtm_api_readers){false, newcomers}) +
           gtm_api_readers_count(feed->api, (struct gtm_api_readers){true, newcomers});
}

/* --- texts --- */

static void add_reset(struct gtm_buf *out)
{
    gtm_buf_adds(out, "event: reset\ndata: {}\n\n");
}

static void add_events(struct gtm_buf *out, const struct gtm_api_parts *d,
                       const struct gtm_json *events)
{
    char id[ID_BYTES];
    EACH_ITEM(one, events) {
        snprintf(id, sizeof(id), "%" PRId64 "-%" PRId64, d->started_ms, gtm_json_i64(one, "id", 0));
        gtm_api_stream_event(out, "event", id, one);
    }
    out->failed |= !events;
}

/* --- a new reader --- */

/* False: it is no id of this process from which all events are still there. */
static bool read_id(const struct gtm_api_feed *feed, const char *id, uint64_t *ret_number)
{
    char start[ID_BYTES], *end = NULL;
    size_t len = (size_t)snprintf(start, sizeof(start), "%" PRId64 "-", feed->parts->started_ms);
    if (strncmp(id, start, len) != 0 || id[len] < '0' || id[len] > '9')
        return false;
    *ret_number = strtoull(id + len, &end, 10);
    return !*end && *ret_number <= feed->sent_id &&
           gtm_events_last_id(feed->parts->events) - *ret_number <= GTM_EVENTS_MAX;
}

void gtm_api_feed_join(struct gtm_api_feed *feed, struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (!gtm_api_stream_room(req))
        return;
    if (count_readers(feed, false) == 0)
        feed->sent_id = gtm_events_last_id(d->events);
    const char *id = gtm_api_last_event_id(req);
    struct gtm_buf first = {0};
    uint64_t after = 0;
    bool resumes = id && read_id(feed, id, &after);
    struct gtm_json *events = resumes
                                  ? gtm_events_list(d->events, after, feed->sent_id - after)
                                  : gtm_events_last(d->events, feed->sent_id, GTM_API_FEED_EVENTS);
    if (gtm_api_hides_files(req))
        gtm_json_edit(events, gtm_diag_hide_placed);
    if (id && !resumes)
        add_reset(&first);
    add_events(&first, d, events);
    gtm_api_stream_begin(req, &first);
    gtm_json_free(events);
    gtm_buf_fini(&first);
    gtm_timer_soon(feed->timer, 0);
}

/* --- a round --- */

struct letter {
    bool to_all, reset;
    struct gtm_json *events, *overview;
};

/* Returns what the loop's writing will take, in microseconds. */
static uint64_t send_letter(struct gtm_api_feed *feed, const struct letter *letter, bool hidden)
{
    const struct gtm_api_readers readers = {.hidden = hidden, .newcomers = !letter->to_all};
    uint64_t count = gtm_api_readers_count(feed->api, readers);
    struct gtm_buf out = {0};
    if (count == 0)
        return 0;
    if (hidden) {
        gtm_json_edit(letter->events, gtm_diag_hide_placed);
        gtm_json_edit(letter->overview, gtm_diag_hide_placed);
    }
    if (letter->reset)
        add_reset(&out);
    add_events(&out, feed->parts, letter->events);
    gtm_api_stream_event(&out, "overview", NULL, letter->overview);
    gtm_api_readers_send(feed->api, readers, &out);
    uint64_t later_us = count * (WRITE_US + out.len / WRITE_BYTES_PER_US);
    gtm_buf_fini(&out);
    return later_us;
}

static void go_round(struct gtm_api_feed *feed, uint64_t now_ms)
{
    const struct gtm_api_parts *d = feed->parts;
    uint64_t began_ns = gtm_thread_cpu_ns(), last_id = gtm_events_last_id(d->events);
    /* In a storm readers get no more than a new one would. */
    struct letter letter = {.reset = last_id - feed->sent_id > GTM_API_FEED_EVENTS,
                            .overview = gtm_api_overview(d)};
    uint64_t news = gtm_api_digest_overview(0, letter.overview), made_ns = gtm_thread_cpu_ns();
    letter.events = letter.reset ? gtm_events_last(d->events, last_id, GTM_API_FEED_EVENTS)
                                 : gtm_events_list(d->events, feed->sent_id, GTM_API_FEED_EVENTS);
    letter.to_all = news != feed->news || last_id != feed->sent_id ||
                    gtm_api_throttle_beat_due(&feed->throttle, now_ms);
    uint64_t later_us = send_letter(feed, &letter, false); /* first: the other changes the texts */
    later_us += send_letter(feed, &letter, true);
    gtm_json_free(letter.events);
    gtm_json_free(letter.overview);
    feed->sent_id = last_id;
    feed->news = news;
    gtm_api_throttle_note_round(
        &feed->throttle, now_ms,
        &(struct gtm_api_round){.making_us = (made_ns - began_ns) / 1000,
                                .sending_us = (gtm_thread_cpu_ns() - made_ns) / 1000 + later_us,
                                .to_all = letter.to_all});
}

static uint64_t count_urgent(const struct gtm_events *events)
{
    return gtm_events_count(events, GTM_EVENT_REGION_CHANGED) +
           gtm_events_count(events, GTM_EVENT_GROUP_CHANGED) +
           gtm_events_count(events, GTM_EVENT_OPERATION_CHANGED);
}

static void on_tick(void *arg)
{
    struct gtm_api_feed *feed = arg;
    if (count_readers(feed, false) == 0)
        return;
    feed->parts->renew(feed->parts);
    uint64_t now_ms = gtm_mono_ms(feed->parts->clock), mark = gtm_api_overview_mark(feed->parts);
    uint64_t urgent = count_urgent(feed->parts->events);
    bool newcomers = count_readers(feed, true) > 0;
    if (mark != feed->mark && !feed->settled && !newcomers) {
        feed->settled = true;
        gtm_timer_start(feed->timer, SETTLE_MS);
        return;
    }
    enum gtm_api_need need = newcomers                ? GTM_API_NEED_READER
                             : urgent != feed->urgent ? GTM_API_NEED_URGENT
                             : mark != feed->mark     ? GTM_API_NEED_CHANGE
                                                      : GTM_API_NEED_NONE;
    if (gtm_api_throttle_is_due(&feed->throttle, now_ms, need)) {
        feed->mark = mark;
        feed->urgent = urgent;
        feed->settled = false;
        go_round(feed, now_ms);
    }
    uint64_t rest_ms = feed->throttle.free_ms > now_ms ? feed->throttle.free_ms - now_ms : TICK_MS;
    gtm_timer_start(feed->timer, rest_ms < TICK_MS ? rest_ms : TICK_MS);
}

/* --- life --- */

struct gtm_api_feed *gtm_api_feed_new(struct gtm_api_parts *parts, struct gtm_api *api)
{
    struct gtm_api_feed *feed = gtm_calloc(1, sizeof(*feed));
    if (!feed)
        return NULL;
    parts->renew(parts);
    *feed = (struct gtm_api_feed){
        .parts = parts, .api = api, .timer = gtm_timer_new(parts->loop, on_tick, feed)};
    if (feed->timer)
        return feed;
    gtm_free(feed);
    return NULL;
}

void gtm_api_feed_free(struct gtm_api_feed *feed)
{
    if (feed)
        gtm_timer_free(feed->timer);
    gtm_free(feed);
}
