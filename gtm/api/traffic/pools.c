/* SPDX-License-Identifier: Apache-2.0
 *
 * /pools, /endpoints and /regions. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"

/* --- lists --- */

enum list_what {
    LIST_POOLS,
    LIST_POOL,
    LIST_ENDPOINTS,
    LIST_ALL_ENDPOINTS,
    LIST_REGIONS,
    LIST_TRAFFIC
};

struct list_job {
    const struct gtm_facts *facts;
    struct gtm_facts *clone; /* for a helper thread; NULL: the list is built at once */
    uint64_t revision;
    enum list_what what;
    size_t pool;
    int region;                    /* of all endpoints; -1: any */
    struct gtm_api_page page;      /* of pools, and of all endpoints */
    struct gtm_picture *picture;   /* of regions; may be NULL */
    struct gtm_measured *measured; /* the same */
};

static void list_fini(void *arg)
{
    struct list_job *job = arg;
    gtm_facts_free(job->clone);
    gtm_picture_unref(job->picture);
    gtm_free(job->measured);
    gtm_free(job);
}

/* How the region's users are being moved away. */
static void add_shift(struct gtm_json *region, const struct gtm_facts *facts)
{
    char key[GTM_ORDER_KEY_BYTES];
    bool fits = gtm_order_key_of("shift", gtm_json_str(region, "name", ""), key);
    const struct gtm_order *shift = fits ? gtm_orders_get(&facts->orders, key) : NULL;
    if (shift)
        gtm_json_add(region, "shift", gtm_api_order(shift));
    else
        gtm_json_add_null(region, "shift");
}

static char *list_regions(const struct list_job *job)
{
    bool traffic = job->what == LIST_TRAFFIC;
    struct gtm_json *items = gtm_api_regions(job->facts, job->picture);
    gtm_api_regions_measured(items, job->measured);
    for (struct gtm_json *one = gtm_json_first(items); traffic && one; one = gtm_json_next(one))
        add_shift(one, job->facts);
    return gtm_json_take(
        gtm_api_list_root(traffic ? "TrafficList" : "RegionList", job->revision, items));
}

static char *list_all_endpoints(const struct list_job *job)
{
    const struct gtm_intent *intent = job->facts->intent;
    struct gtm_api_items items;
    gtm_api_items_begin(&items, "EndpointList", job->revision, &job->page);
    for (size_t p = 0; p < intent->pools_count && !items.full; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            if ((job->region < 0 ||
                 intent->pools[p].endpoints[e].region == (unsigned)job->region) &&
                gtm_api_items_want(&items))
                gtm_api_items_add(&items, gtm_api_endpoint(job->facts, p, e));
    return gtm_api_items_end(&items);
}

static char *list_build(void *arg)
{
    struct list_job *job = arg;
    const struct gtm_facts *facts = job->facts;
    if (job->what == LIST_POOL)
        return gtm_json_take(
            gtm_api_item_root("Pool", job->revision, gtm_api_pool(facts, job->pool, true)));
    if (job->what == LIST_ENDPOINTS)
        return gtm_json_take(
            gtm_api_list_root("EndpointList", job->revision, gtm_api_endpoints(facts, job->pool)));
    if (job->what == LIST_ALL_ENDPOINTS)
        return list_all_endpoints(job);
    if (job->what != LIST_POOLS)
        return list_regions(job);
    struct gtm_api_items items;
    gtm_api_items_begin(&items, "PoolList", job->revision, &job->page);
    for (size_t p = 0; p < facts->intent->pools_count; p++)
        if (gtm_api_items_want(&items))
            gtm_api_items_add(&items, gtm_api_pool(facts, p, false));
    return gtm_api_items_end(&items);
}

static void list(struct gtm_api_req *req, enum list_what what, size_t pool)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_facts *facts = gtm_api_facts(d);
    size_t cost = what == LIST_POOL || what == LIST_ENDPOINTS
                      ? facts->intent->pools[pool].endpoints_count
                  : what == LIST_ALL_ENDPOINTS ? facts->endpoints
                  : what == LIST_POOLS         ? facts->endpoints / 4 + facts->intent->pools_count
                                       : facts->endpoints / 16 + facts->intent->regions_count;
    bool big = cost > GTM_API_INLINE_ENDPOINTS;
    bool paged = what == LIST_POOLS || what == LIST_ALL_ENDPOINTS;
    struct gtm_api_page page = {0};
    int region = -1;
    if ((paged && !gtm_api_page(req, &page)) ||
        (what == LIST_ALL_ENDPOINTS &&
         !gtm_api_query_name(req, "region", GTM_REF_REGION, &region)) ||
        (big && !gtm_api_large(req)))
        return;
    struct list_job *job = gtm_calloc(1, sizeof(*job));
    struct gtm_facts *clone = job && big ? gtm_facts_clone(facts) : NULL;
    if (!job || (big && !clone)) {
        gtm_free(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    *job = (struct list_job){.facts = big ? clone : facts,
                             .clone = clone,
                             .revision = gtm_publisher_revision(d->publisher),
                             .what = what,
                             .pool = pool,
                             .region = region,
                             .page = page};
    if (what == LIST_REGIONS || what == LIST_TRAFFIC) {
        job->picture = gtm_picture_ref(gtm_users_now(d->users));
        job->measured = gtm_capacity_measure(GTM_MODULE(d, capacity), facts);
    }
    gtm_api_build(req, big, list_build, list_fini, job);
}

/* The pool of the path; -1: there is none, and 404 was answered. */
static int find_pool(struct gtm_api_req *req)
{
    return gtm_api_find(req, GTM_REF_POOL, gtm_api_path(req, "pool"));
}

static int find_endpoint(struct gtm_api_req *req, int pool)
{
    return pool < 0 ? -1 : gtm_api_find_endpoint(req, pool, gtm_api_path(req, "endpoint"));
}

void gtm_api_get_pools(struct gtm_api_req *req)
{
    list(req, LIST_POOLS, 0);
}

void gtm_api_get_pool(struct gtm_api_req *req)
{
    int pool = find_pool(req);
    if (pool >= 0)
        list(req, LIST_POOL, (size_t)pool);
}

void gtm_api_get_endpoints(struct gtm_api_req *req)
{
    int pool = find_pool(req);
    if (pool >= 0)
        list(req, LIST_ENDPOINTS, (size_t)pool);
}

void gtm_api_get_all_endpoints(struct gtm_api_req *req)
{
    list(req, LIST_ALL_ENDPOINTS, 0);
}

void gtm_api_get_endpoint(struct gtm_api_req *req)
{
    int pool = find_pool(req), endpoint = find_endpoint(req, pool);
    if (endpoint >= 0)
        gtm_api_item(
            req, 200, "Endpoint",
            gtm_api_endpoint(gtm_api_facts(gtm_api_parts(req)), (size_t)pool, (size_t)endpoint));
}

void gtm_api_get_regions(struct gtm_api_req *req)
{
    list(req, LIST_REGIONS, 0);
}

void gtm_api_get_traffic(struct gtm_api_req *req)
{
    list(req, LIST_TRAFFIC, 0);
}

void gtm_api_get_region(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    int region = gtm_api_find(req, GTM_REF_REGION, gtm_api_path(req, "region"));
    if (region < 0)
        return;
    struct gtm_measured *measured = gtm_capacity_measure(GTM_MODULE(d, capacity), gtm_api_facts(d));
    struct gtm_json *item =
        gtm_api_region(gtm_api_facts(d), gtm_users_now(d->users), (size_t)region);
    gtm_api_region_measured(item, measured, (size_t)region);
    gtm_free(measured);
    gtm_api_item(req, 200, "Region", item);
}

void gtm_api_put_region_admin(struct gtm_api_req *req)
{
    int region = gtm_api_find(req, GTM_REF_REGION, gtm_api_path(req, "region"));
    if (region >= 0)
        gtm_api_order_admin(req, "region", gtm_api_parts(req)->now->intent->regions[region].name,
                            NULL);
}

void gtm_api_put_region_emergency(struct gtm_api_req *req)
{
    int region = gtm_api_find(req, GTM_REF_REGION, gtm_api_path(req, "region"));
    if (region >= 0)
        gtm_api_order_emergency(req, gtm_api_parts(req)->now->intent->regions[region].name);
}

/* --- orders --- */

void gtm_api_put_pool_admin(struct gtm_api_req *req)
{
    int pool = find_pool(req);
    if (pool >= 0)
        gtm_api_order_admin(req, "pool", gtm_api_parts(req)->now->intent->pools[pool].name, NULL);
}

void gtm_api_put_endpoint_admin(struct gtm_api_req *req)
{
    int pool = find_pool(req), endpoint = find_endpoint(req, pool);
    if (endpoint < 0)
        return; /* answered, and gone */
    const struct gtm_pool *p = &gtm_api_parts(req)->now->intent->pools[pool];
    gtm_api_order_admin(req, "endpoint", p->name, p->endpoints[endpoint].name);
}

void gtm_api_post_endpoint_resume(struct gtm_api_req *req)
{
    int pool = find_pool(req), endpoint = find_endpoint(req, pool);
    char owner[GTM_ORDER_OWNER_BYTES];
    bool dry_run = false;
    if (endpoint < 0 || !gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    gtm_api_owner(req, owner);
    int rc = gtm_operations_resume(gtm_api_parts(req)->operations, (size_t)pool, (size_t)endpoint,
                                   owner, dry_run);
    if (rc)
        gtm_api_problem(req, 409, "conflict",
                        "it waits for nothing: only a recovered endpoint that is held, or waits "
                        "for an operator (failback.mode: manual), can be resumed");
    else
        gtm_api_item(
            req, 200, "Endpoint",
            gtm_api_endpoint(gtm_api_facts(gtm_api_parts(req)), (size_t)pool, (size_t)endpoint));
}
