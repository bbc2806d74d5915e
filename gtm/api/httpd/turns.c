/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose turn it is to read. A hundred readers must not delay what a dead server does to DNS, so
 *
 *  - requests that only read take up to READ_NS of each turn of the loop; the others wait for the
 *    next one, after whatever else has happened meanwhile;
 *  - large answers are made one at a time, and those who wait have no copy of anything yet. Equal
 *    requests among them get one answer. It is made after all of them came: who reads after a
 *    change sees it.
 *
 * Orders, reloads and whatever else changes something never wait here. The loop's thread.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/assert.h"
#include "gtm/base/loop.h"

#include <string.h>

#define READ_NS 5000000u

static void push(struct gtm_api_req **queue, struct gtm_api_req *req)
{
    while (*queue)
        queue = &(*queue)->waiting;
    req->waiting = NULL;
    *queue = req;
}

static struct gtm_api_req *pop(struct gtm_api_req **queue)
{
    struct gtm_api_req *req = *queue;
    if (req) {
        *queue = req->waiting;
        req->waiting = NULL;
    }
    return req;
}

static void run(struct gtm_api *api, struct gtm_api_req *req)
{
    uint64_t began_ns = gtm_mono_ns(gtm_clock_system());
    req->route->handler(req); /* and req may be gone */
    api->turns.spent_ns += gtm_mono_ns(gtm_clock_system()) - began_ns;
    gtm_timer_start(api->turns.timer, 0);
}

/* Those that ask for the same as the first, with the same rights: what is said may depend on that.
 */
static void gather(struct gtm_api *api, struct gtm_api_req *first)
{
    struct gtm_api_req **at = &api->turns.large;
    const char *uri = evhttp_request_get_uri(first->http);
    while (*at) {
        struct gtm_api_req *req = *at;
        if (req->listener != first->listener || req->route->handler != first->route->handler ||
            gtm_api_hides_files(req) != gtm_api_hides_files(first) ||
            strcmp(evhttp_request_get_uri(req->http), uri) != 0) {
            at = &req->waiting;
            continue;
        }
        *at = req->waiting;
        push(&first->twins, req);
    }
}

static void on_turn(void *arg)
{
    struct gtm_api *api = arg;
    api->turns.spent_ns = 0;
    while (api->turns.light && api->turns.spent_ns < READ_NS)
        run(api, pop(&api->turns.light));
    if (api->turns.busy || !api->turns.large)
        return;
    struct gtm_api_req *req = pop(&api->turns.large);
    gather(api, req);
    api->turns.busy = req->large = true;
    run(api, req);
}

int gtm_api__turns_init(struct gtm_api *api)
{
    api->turns.timer = gtm_timer_new(api->opts.loop, on_turn, api);
    return api->turns.timer ? GTM_OK : GTM_ENOMEM;
}

static void drop(struct gtm_api_req **queue)
{
    struct gtm_api_req *req;
    while ((req = pop(queue)) != NULL) {
        gtm_api__abandon(req);
        gtm_api__req_free(req);
    }
}

void gtm_api__turns_drop(struct gtm_api *api)
{
    drop(&api->turns.light);
    drop(&api->turns.large);
}

void gtm_api__turns_fini(struct gtm_api *api)
{
    gtm_timer_free(api->turns.timer);
}

void gtm_api__handle(struct gtm_api_req *req)
{
    struct gtm_api *api = req->api;
    struct gtm_error err = {0};
    if (req->route->method != GTM_API_GET && api->opts.admits_change &&
        api->opts.admits_change(api->opts.ctx, req->route, &err) != GTM_OK) {
        gtm_api_problem(req, 409, "blocked", "%s", err.text);
        return;
    }
    /* Probes are never late, and a stranger's request must not outlive its connection. */
    if (req->route->method != GTM_API_GET || req->listener == &api->listeners[GTM_API_METRICS] ||
        gtm_api__is_of_login(req))
        req->route->handler(req);
    else if (api->turns.light || api->turns.spent_ns >= READ_NS)
        push(&api->turns.light, req);
    else
        run(api, req);
}

bool gtm_api_repeat(struct gtm_api_req *req)
{
    if (req->repeated || gtm_api_client_gone(req))
        return false;
    req->repeated = true;
    req->route->handler(req);
    return true;
}

bool gtm_api_large(struct gtm_api_req *req)
{
    struct gtm_api *api = req->api;
    if (req->large)
        return true;
    if (!api->turns.busy && !api->turns.large) {
        api->turns.busy = req->large = true;
        return true;
    }
    push(&api->turns.large, req);
    return false;
}

void gtm_api__large_done(struct gtm_api *api)
{
    gtm_invariant(api->turns.busy, "of large answers one is made at a time");
    api->turns.busy = false;
    gtm_timer_start(api->turns.timer, 0);
}
