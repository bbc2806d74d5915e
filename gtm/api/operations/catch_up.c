/* SPDX-License-Identifier: Apache-2.0
 *
 * See catch_up.h. The copy takes whole transactions in order, so it has caught up when its revision
 * has reached that of the newest operation in etcd. That takes one read of etcd; after it a timer
 * looks only at the copy.
 */
#include "gtm/api/operations/catch_up.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"

#define PATIENCE_MS   3000u /* from etcd's answer; distance adds to it */
#define LOOK_MS       20u
#define AFTER_JOURNAL "operation0" /* the first key after all with GTM_OPERATION_PREFIX */

struct wait {
    struct wait *next;
    struct gtm_api_req *req;
    void (*handler)(struct gtm_api_req *req);
    struct gtm_timer *timer;
    int64_t revision;  /* that the copy must reach */
    uint64_t until_ms; /* monotonic */
};

/* Those whose timer runs. The store itself ends the others when it closes. */
static struct wait *waits;

static void wait_free(struct wait *w)
{
    struct wait **at = &waits;
    while (*at && *at != w)
        at = &(*at)->next;
    if (*at)
        *at = w->next;
    gtm_timer_free(w->timer);
    gtm_free(w);
}

/* Answers, and frees w. */
static void give_up(struct wait *w, const char *why, int rc)
{
    gtm_api_problem(w->req, 503, "unavailable", "nothing was changed: %s (%s): ask another", why,
                    gtm_err_text(rc));
    wait_free(w);
}

static void look(void *arg)
{
    struct wait *w = arg;
    const struct gtm_api_parts *d = gtm_api_parts(w->req);
    struct gtm_store_status copy;
    gtm_store_status(d->store, &copy);
    if (gtm_api_client_gone(w->req)) {
        give_up(w, "the client has hung up", GTM_ESTATE);
    } else if (copy.revision >= w->revision) {
        w->handler(w->req);
        wait_free(w);
    } else if (copy.ok && gtm_mono_ms(d->clock) < w->until_ms) {
        gtm_timer_start(w->timer, LOOK_MS);
    } else {
        give_up(w, "this node's copy lags behind etcd", copy.ok ? GTM_ETIMEOUT : copy.error.code);
    }
}

static void on_fetched(void *arg, const struct gtm_store_fetched *fetched)
{
    struct wait *w = arg;
    if (fetched->code) {
        give_up(w, "this node cannot read from etcd", fetched->code);
        return;
    }
    const struct gtm_api_parts *d = gtm_api_parts(w->req);
    w->until_ms = gtm_mono_ms(d->clock) + PATIENCE_MS + gtm_cluster_catch_up_ms(d->cluster);
    w->revision = fetched->more ? fetched->revision : 0;
    for (size_t i = 0; i < fetched->count; i++)
        w->revision = gtm_max(w->revision, fetched->entries[i].revision);
    w->next = waits;
    waits = w;
    look(w);
}

void gtm_api_catch_up(struct gtm_api_req *req, void (*handler)(struct gtm_api_req *req))
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (!d->cluster) {
        handler(req);
        return;
    }
    struct wait *w = gtm_memdup(&(struct wait){.req = req, .handler = handler}, sizeof(*w));
    if (w)
        w->timer = gtm_timer_new(d->loop, look, w);
    if (!w || !w->timer) {
        gtm_free(w);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    /* A read without etcd would only time out, and make the client's next deadline longer. */
    struct gtm_store_status copy;
    gtm_store_status(d->store, &copy);
    int rc = copy.ok ? gtm_store_fetch_keys(d->store, GTM_OPERATION_PREFIX, AFTER_JOURNAL,
                                            GTM_STORE_FETCH_MAX, on_fetched, w)
                     : copy.error.code;
    if (rc)
        give_up(w, copy.ok ? "this node cannot read from etcd" : "this node cannot reach etcd", rc);
}

void gtm_api_catch_up_stop(void)
{
    while (waits) {
        struct wait *w = waits;
        waits = w->next;
        give_up(w, "this node is stopping", GTM_ESTATE);
    }
}
