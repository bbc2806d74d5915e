/* SPDX-License-Identifier: Apache-2.0
 *
 * How many replicas a ResourceQuota allows: those that there are, and as many more as fit into what
 * is left of it. What a LimitRange or an injected container adds to a pod is not known here.
 */
#include "gtm/providers/kubernetes/kubernetes_read.h"
#include "gtm/providers/provider_int.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDING 1e-6 /* 0.3 / 0.1 is 3 */

double gtm_kube_quantity(const char *text)
{
    static const struct {
        const char *suffix;
        double factor;
    } units[] = {{"", 1},        {"n", 1e-9},    {"u", 1e-6},    {"m", 1e-3},
                 {"k", 1e3},     {"M", 1e6},     {"G", 1e9},     {"T", 1e12},
                 {"P", 1e15},    {"E", 1e18},    {"Ki", 0x1p10}, {"Mi", 0x1p20},
                 {"Gi", 0x1p30}, {"Ti", 0x1p40}, {"Pi", 0x1p50}, {"Ei", 0x1p60}};
    char *end = NULL;
    double number = text ? strtod(text, &end) : -1;
    if (!text || end == text || (size_t)(end - text) > strspn(text, "0123456789.+-eE"))
        return -1;
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (strcmp(end, units[i].suffix) == 0 && isfinite(number * units[i].factor))
            return number * units[i].factor;
    return -1;
}

/* Of a container, or a pod as a whole. A request that is left out is as much as the limit. */
static double own_need(const struct gtm_json *holder, bool limit, const char *name)
{
    const struct gtm_json *resources = gtm_json_get(holder, "resources");
    const char *text = gtm_json_str(gtm_json_get(resources, "limits"), name, NULL);
    if (!limit)
        text = gtm_json_str(gtm_json_get(resources, "requests"), name, text);
    return fmax(0, gtm_kube_quantity(text));
}

/* Init containers run one after the other, beside the sidecars that stand before them. */
static double pod_need(const struct gtm_json *pod, bool limit, const char *name)
{
    const struct gtm_json *c = gtm_json_first(gtm_json_get(pod, "initContainers"));
    double running = 0, starting = 0;
    for (; c; c = gtm_json_next(c)) {
        double need = own_need(c, limit, name);
        starting = fmax(starting, running + need);
        if (gtm_json_is(c, "restartPolicy", "Always"))
            running += need;
    }
    for (c = gtm_json_first(gtm_json_get(pod, "containers")); c; c = gtm_json_next(c))
        running += own_need(c, limit, name);
    return fmax(own_need(pod, limit, name), fmax(running, starting));
}

/* What one pod takes of an entry of a quota; 0: nothing. */
static double need_of(const struct gtm_json *pod, const char *entry)
{
    if (strcmp(entry, "pods") == 0 || strcmp(entry, "count/pods") == 0)
        return 1;
    if (strncmp(entry, "limits.", 7) == 0)
        return pod_need(pod, true, entry + 7);
    return pod_need(pod, false, strncmp(entry, "requests.", 9) == 0 ? entry + 9 : entry);
}

static bool in_scope(const struct gtm_json *pod, const char *scope, const struct gtm_json *match)
{
    const char *class = gtm_json_str(pod, "priorityClassName", ""),
               *op = gtm_json_str(match, "operator", "Exists");
    if (strcmp(scope, "PriorityClass") != 0) {
        bool asks = pod_need(pod, false, "cpu") > 0 || pod_need(pod, false, "memory") > 0;
        return strcmp(scope, "NotTerminating") == 0 ||
               strcmp(scope, asks ? "NotBestEffort" : "BestEffort") == 0;
    }
    const struct gtm_json *v = gtm_json_first(gtm_json_get(match, "values"));
    while (v && !(gtm_json_as_str(v) && strcmp(gtm_json_as_str(v), class) == 0))
        v = gtm_json_next(v);
    return strcmp(op, "In") == 0             ? v != NULL
           : strcmp(op, "NotIn") == 0        ? v == NULL
           : strcmp(op, "DoesNotExist") == 0 ? !class[0]
                                             : class[0] != '\0';
}

static bool applies(const struct gtm_json *quota, const struct gtm_json *pod)
{
    const struct gtm_json *s = gtm_json_first(gtm_json_pointer(quota, "/spec/scopes"));
    for (; s; s = gtm_json_next(s))
        if (!gtm_json_as_str(s) || !in_scope(pod, gtm_json_as_str(s), NULL))
            return false;
    s = gtm_json_first(gtm_json_pointer(quota, "/spec/scopeSelector/matchExpressions"));
    for (; s; s = gtm_json_next(s))
        if (!in_scope(pod, gtm_json_str(s, "scopeName", ""), s))
            return false;
    return true;
}

void gtm_kube_quota(const struct gtm_json *quota, const struct gtm_json *workload,
                    struct gtm_act_ceiling *ceiling)
{
    const struct gtm_json *pod = gtm_json_pointer(workload, "/spec/template/spec"),
                          *used = gtm_json_pointer(quota, "/status/used"),
                          *hard = gtm_json_first(gtm_json_pointer(quota, "/status/hard"));
    double there = gtm_json_as_num(gtm_json_pointer(workload, "/status/replicas"), 0);
    if (!applies(quota, pod))
        return;
    for (; hard && gtm_json_key(hard); hard = gtm_json_next(hard)) {
        const char *entry = gtm_json_key(hard);
        double most = gtm_kube_quantity(gtm_json_as_str(hard)), need = need_of(pod, entry),
               taken = gtm_kube_quantity(gtm_json_str(used, entry, NULL));
        if (most < 0 || taken < 0 || need <= 0)
            continue;
        double fit = there + floor((most - taken) / need + ROUNDING);
        int64_t replicas = (int64_t)fmin(fmax(fit, 0), GTM_KUBE_REPLICAS_MAX);
        if (ceiling->replicas >= 0 && ceiling->replicas <= replicas)
            continue;
        ceiling->replicas = replicas;
        gtm_utf8_format(ceiling->what, sizeof(ceiling->what), "ResourceQuota %.60s (%.40s)",
                        gtm_kube_meta(quota, "name"), entry);
    }
}
