/* SPDX-License-Identifier: Apache-2.0
 *
 * See api.h.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"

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
    if (!module)
        gtm_api_problem(req, 503, "state", "gtmd is starting or stopping; try again");
    return module != NULL;
}
