/* SPDX-License-Identifier: Apache-2.0
 *
 * One text as an answer of Prometheus or HAProxy, and as a stored history. What is taken as a
 * number is finite and not negative, what is refused has a reason, and a history gives a forecast
 * of numbers.
 */
#include "gtm/base/mem.h"
#include "gtm/model/haproxy.h"
#include "gtm/model/prometheus.h"
#include "policies/capacity/forecast_item.h"
#include "tests/support/must.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static void as_history(const struct gtm_json *root)
{
    static struct policy_history stored, own;
    if (!policy_history_read(root, &stored))
        return;
    policy_history_init(&own, POLICY_SLOT_S);
    policy_history_merge(&own, &stored, stored.end);
    struct policy_forecast *f =
        policy_forecast_new(&(struct policy_forecast_conf){.steps = {2, 7}});
    struct policy_growth growth = policy_growth_estimate(&own);
    struct gtm_json *items = gtm_json_array();
    struct policy_forecast_view of = {.source = "",
                                      .history = &own,
                                      .outlook = policy_forecast_update(f, &own),
                                      .growth = &growth,
                                      .maximum = 1000};
    check(isfinite(of.outlook->bound[POLICY_FAR]) && isfinite(growth.rate));
    policy_forecast_add_json(&of, true, items);
    gtm_json_free(items);
    gtm_free(f);
}

static void as_haproxy(const uint8_t *data, size_t size)
{
    struct gtm_json *names = gtm_json_array();
    struct gtm_haproxy_counters counters;
    struct gtm_error err = {0};
    char *text = gtm_calloc(size + 1, 1);
    check(text != NULL);
    if (size > 0)
        memcpy(text, data, size);
    gtm_json_append_str(names, "app");
    gtm_json_append_str(names, "www/here");
    check((gtm_haproxy_read(text, names, &counters, &err) == GTM_OK) == !err.text[0]);
    check(isfinite(counters.total) && counters.total >= 0 && counters.current >= 0);
    gtm_json_free(names);
    gtm_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    as_haproxy(data, size);
    for (int range = 0; range < 2; range++) {
        struct gtm_prometheus_answer answer;
        char why[GTM_PROMETHEUS_WHY_BYTES] = "";
        int64_t at_ms = 0;
        double value = 0;
        bool good = gtm_prometheus_read(200, (const char *)data, size, range, &answer, why) &&
                    gtm_prometheus_only(&answer, &at_ms, &value, why);
        check(good == !why[0]);
        for (const struct gtm_json *p = gtm_json_first(gtm_json_get(answer.series, "values")); p;
             p = gtm_json_next(p))
            gtm_prometheus_point(p, &at_ms, &value, why);
        check(isfinite(value) && value >= 0 && at_ms >= 0);
        if (range)
            as_history(answer.root);
        gtm_json_free(answer.root);
    }
    return 0;
}
