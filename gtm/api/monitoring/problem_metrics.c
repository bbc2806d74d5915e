/* SPDX-License-Identifier: Apache-2.0
 *
 * A series for each problem, from which Prometheus makes the alerts that gtm would send. See
 * problems.h.
 */
#include "gtm/api/monitoring/problems.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

/* Those of one name, severity and cause that have a series. */
struct kind {
    size_t count;
    const char *subjects[GTM_API_PROBLEM_SERIES];
};

/* NULL: out of memory. */
static struct kind *kind_of(struct gtm_map *kinds, const char *key)
{
    return gtm_map_ensure(kinds, key, sizeof(struct kind));
}

/* Two problems may differ only in their details, and a series must not come twice. */
static bool takes(struct kind *kind, const char *subject)
{
    for (size_t i = 0; i < kind->count; i++)
        if (strcmp(kind->subjects[i], subject) == 0)
            return false;
    if (kind->count == GTM_API_PROBLEM_SERIES)
        return false;
    kind->subjects[kind->count++] = subject;
    return true;
}

void gtm_api_problems_metrics(const struct gtm_json *problems, struct gtm_metrics *m)
{
    struct gtm_map *kinds = gtm_map_new();
    gtm_metrics_family(m, "gtm_problem_info", "gauge",
                       "1 for each problem, with its subject and its root cause.");
    EACH_ITEM(p, problems) {
        const char *name = gtm_json_str(p, "name", ""), *severity = gtm_json_str(p, "severity", "");
        const char *cause = gtm_json_str(gtm_json_get(p, "because_of"), "name", "");
        const char *subject = gtm_json_str(p, "subject", "");
        char key[128];
        snprintf(key, sizeof(key), "%s %s %s", name, severity, cause);
        struct kind *kind = kinds ? kind_of(kinds, key) : NULL;
        if (!kind)
            m->out.failed = true;
        else if (takes(kind, subject))
            gtm_metrics_sample(m, 1, "name", name, "severity", severity, "subject", subject,
                               "title", gtm_json_str(p, "title", ""), "because_of", cause, NULL);
    }
    gtm_map_free(kinds, gtm_free);
}
