/* SPDX-License-Identifier: Apache-2.0
 *
 * What the readers of GET /events with Accept: text/event-stream are sent: events and overviews,
 * each made once for all of them, as often as throttle.h allows. While nobody listens it does
 * nothing. Control thread.
 *
 * Failure modes: without memory for a text the streams are closed, and their readers come again.
 */
#ifndef GTM_API_UI_FEED_H
#define GTM_API_UI_FEED_H

#define GTM_API_FEED_EVENTS 200 /* that a new reader gets */

struct gtm_api;
struct gtm_api_feed;
struct gtm_api_parts;
struct gtm_api_req;

/* Both are borrowed while the loop runs. NULL: out of memory. */
struct gtm_api_feed *gtm_api_feed_new(struct gtm_api_parts *parts, struct gtm_api *api);
void gtm_api_feed_free(struct gtm_api_feed *feed); /* before the loop is freed; NULL is fine */
/* Answers a request that wants a stream. */
void gtm_api_feed_join(struct gtm_api_feed *feed, struct gtm_api_req *req);

#endif
