/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems of geography that show only once policies meet the databases. See in_force.h.
 */
#include "gtm/traffic/publish/in_force.h"

#include <stdio.h>

/* "libloc IPFire Project, mmdb GeoLite2-ASN" */
static const char *databases(const struct gtm_geo *geo, char *out, size_t out_bytes)
{
    size_t n = 0;
    snprintf(out, out_bytes, "none");
    for (size_t i = 0; geo && i < geo->count && n < out_bytes; i++)
        n += (size_t)snprintf(out + n, out_bytes - n, "%s%s %s", n ? ", " : "", geo->infos[i].kind,
                              geo->infos[i].type);
    return out;
}

/* Policies that go by measured times, and nobody has measured any. */
static void check_latency(struct gtm_problem_list *list, const struct gtm_in_force *now)
{
    for (size_t p = 0; p < now->intent->policies_count; p++) {
        const struct gtm_policy *policy = &now->intent->policies[p];
        char subject[GTM_NAME_MAX + 16];
        if (policy->steer != GTM_STEER_LATENCY || gtm_compiled_latency_fault(now->compiled, p) ||
            gtm_compiled_latency(now->compiled, p, &(struct gtm_latency_info){0}))
            continue;
        snprintf(subject, sizeof(subject), "policy/%s", policy->name);
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_NOTE, "LatencyTableMissing", subject,
                                  "name a file in latency.table, or push one: "
                                  "gtmctl policy latency POLICY -f FILE",
                                  now->intent_loaded_ms},
            "the policy steers by distance, because this node has no latency table for it");
    }
}

void gtm_in_force_problems(const struct gtm_in_force *now, struct gtm_problem_list *list)
{
    size_t count = 0;
    const struct gtm_dead_route *dead =
        now->compiled ? gtm_compiled_dead_routes(now->compiled, &count) : NULL;
    char have[300];
    if (now->compiled)
        check_latency(list, now);
    for (size_t i = 0, next; i < count; i = next) {
        char subject[GTM_NAME_MAX + 16], more[64] = "";
        for (next = i + 1; next < count && dead[next].policy == dead[i].policy;)
            next++;
        snprintf(subject, sizeof(subject), "policy/%s", now->intent->policies[dead[i].policy].name);
        if (next - i > 1)
            snprintf(more, sizeof(more), " (and %zu more)", next - i - 1);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "RouteMatchesNobody", subject,
                                              dead[i].hint, now->intent_loaded_ms},
                        "route %u%s matches nobody: %s (databases here: %s)", dead[i].route + 1,
                        more, dead[i].why, databases(now->geo, have, sizeof(have)));
    }
}
