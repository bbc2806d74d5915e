/* SPDX-License-Identifier: Apache-2.0
 *
 * See catch_up.h. The copy takes whole transactions in order, so it has caught up when its revision
 * has reached that of the newest operation in etcd. Until then the wait is a further small read:
 * that takes about as long as the copy lags, and it is answered even if the store closes.
 */
#include "gtm/api/catch_up.h"

#include "gtm/base/mem.h"
#include "gtm/base/num.h"

#define PATIENCE_MS   3000u        /* from etcd's first answer */
#define AFTER_JOURNAL "operation0" /* the first key after all with GTM_OPERATION_PREFIX */

struct wait {
    struct gtm_api_req *req;
    void (*handler)(struct gtm_api_req *req);
    int64_t revision;  /* that the copy must reach */
    uint64_t until_ms; /* monotonic; 0 until etcd has answered */
};

static void give_up(struct gtm_api_req *req, int rc)
{
    gtm_api_problem(req, 503, "unavailable",
                    "nothing was changed: this node does not hear etcd (%s): ask another",
                    gtm_err_text(rc));
}

static void on_fetched(void *arg, const struct gtm_store_fetched *fetched)
{
    struct wait *w = arg;
    const struct gtm_api_parts *d = gtm_api_parts(w->req);
    int rc = gtm_api_client_gone(w->req) ? GTM_ESTATE : fetched->code;
    struct gtm_store_status copy = {0};
    if (!rc && !w->until_ms) {
        w->until_ms = gtm_mono_ms(d->clock) + PATIENCE_MS;
        w->revision = fetched->more ? fetched->revision : 0;
        for (size_t i = 0; i < fetched->count; i++)
            w->revision = gtm_max(w->revision, fetched->entries[i].revision);
    }
    if (!rc)
        gtm_store_status(d->store, &copy);
    if (!rc && copy.revision < w->revision) {
        rc = gtm_mono_ms(d->clock) < w->until_ms
                 ? gtm_store_fetch_keys(d->store, GTM_OPERATION_PREFIX, NULL, 1, on_fetched, w)
                 : GTM_ETIMEOUT;
        if (!rc)
            return;
    }
    if (rc)
        give_up(w->req, rc);
    else
        w->handler(w->req);
    gtm_free(w);
}

void gtm_api_catch_up(struct gtm_api_req *req, void (*handler)(struct gtm_api_req *req))
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (!d->cluster) {
        handler(req);
        return;
    }
    struct wait *w = gtm_memdup(&(struct wait){.req = req, .handler = handler}, sizeof(*w));
    int rc = w ? gtm_store_fetch_keys(d->store, GTM_OPERATION_PREFIX, AFTER_JOURNAL,
                                      GTM_STORE_FETCH_MAX, on_fetched, w)
               : GTM_ENOMEM;
    if (rc) {
        gtm_free(w);
        give_up(req, rc);
    }
}
