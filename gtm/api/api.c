/* SPDX-License-Identifier: Apache-2.0
 *
 * See api.h.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"

const struct gtm_api_parts *gtm_api_parts(const struct gtm_api_req *req)
{
    struct gtm_api_parts *parts = gtm_api_context(req);
    parts->renew(parts);
    gtm_invariant(parts->now->node && parts->now->intent,
                  "who listens has read a node file and an intent");
    return parts;
}

const struct gtm_facts *gtm_api_facts(const struct gtm_api_parts *d)
{
    const struct gtm_facts *facts = gtm_state_facts(d->state);
    gtm_invariant(facts->intent == d->now->intent, "the facts are of the intent in force");
    return facts;
}

void *gtm_api_alloc(struct gtm_api_req *req, size_t bytes)
{
    void *memory = gtm_calloc(1, bytes);
    if (!memory)
        gtm_api_problem(req, 500, "internal", "out of memory");
    return memory;
}

bool gtm_api_has_module(struct gtm_api_req *req, const void *module)
{
    return module || gtm_api_problem(req, 503, "state", "gtmd is starting or stopping; try again");
}

int gtm_api_find(struct gtm_api_req *req, enum gtm_ref_kind kind, const char *name)
{
    static const char *const nouns[GTM_REF_KIND_COUNT] = {[GTM_REF_REGION] = "region",
                                                          [GTM_REF_POOL] = "pool",
                                                          [GTM_REF_POLICY] = "policy",
                                                          [GTM_REF_FLEET] = "scaling target",
                                                          [GTM_REF_SIGNAL] = "signal"};
    int index = gtm_intent_find(gtm_api_parts(req)->now->intent, kind, name);
    if (index < 0)
        gtm_api_problem(req, 404, "notfound", "there is no %s '%.100s'", nouns[kind], name);
    return index;
}

int gtm_api_find_endpoint(struct gtm_api_req *req, int pool, const char *name)
{
    if (pool < 0)
        return -1;
    const struct gtm_pool *p = &gtm_api_parts(req)->now->intent->pools[pool];
    int endpoint = gtm_pool_endpoint(p, name);
    if (endpoint < 0)
        gtm_api_problem(req, 404, "notfound", "pool '%s' has no endpoint '%.100s'", p->name, name);
    return endpoint;
}

bool gtm_api_query_name(struct gtm_api_req *req, const char *parameter, enum gtm_ref_kind kind,
                        int *ret)
{
    const char *name = gtm_api_query(req, parameter);
    *ret = name ? gtm_api_find(req, kind, name) : -1;
    return !name || *ret >= 0;
}

const char *gtm_api_error_text(int code, const struct gtm_error *err)
{
    return err && err->text[0] ? err->text : gtm_err_text(code);
}
