/* SPDX-License-Identifier: Apache-2.0
 *
 * A resolver's replies, and the document with an endpoint's addresses. Whatever is read keeps the
 * limits of a set, and is written as a document that reads as the same.
 */
#include "gtm/base/mem.h"
#include "gtm/cluster/discovery/walk.h"
#include "tests/support/must.h"

#include <string.h>

static void round_trip(const struct gtm_resolved *set)
{
    char *text = gtm_resolved_print(set);
    struct gtm_resolved *again = text ? gtm_resolved_parse(text, strlen(text)) : NULL;
    check(again && again->count == set->count);
    gtm_resolved_unref(again);
    gtm_free(text);
}

/* Every question gets the same reply. */
static void walk(const uint8_t *data, size_t size, bool srv, enum gtm_family family)
{
    static struct discovery_walk w;
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    discovery_walk_begin(&w, "a.example", srv, family);
    for (unsigned asked = 0; !w.done; asked++) {
        check(asked <= (DISCOVERY_TARGETS_MAX + 1) * (DISCOVERY_CNAMES_MAX + 1));
        const char *unusable = discovery_walk_read(&w, data, size, true);
        if (unusable)
            discovery_walk_fail(&w, unusable);
    }
    check((w.result.count == 0) == (w.result.error[0] != '\0'));
    policy_lookup_take(set, &(struct gtm_endpoint){.resolved = true}, &w.result, true, 1, 1);
    check(set->count <= GTM_RESOLVED_MAX);
    round_trip(set);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_resolved *set = gtm_resolved_parse((const char *)data, size);
    if (set)
        round_trip(set);
    gtm_resolved_unref(set);
    walk(data, size, false, GTM_FAMILY_V4);
    walk(data, size, true, GTM_FAMILY_V4);
    walk(data, size, true, GTM_FAMILY_V6);
    return 0;
}
