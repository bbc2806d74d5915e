/* SPDX-License-Identifier: Apache-2.0
 *
 * Whatever an API server answers, counts are in range or unknown, texts are fit for a terminal, and
 * what is sent back is JSON. The input is an object with the members workload, hpa, scaled, buffer
 * and quota.
 */
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "gtm/providers/kubernetes/kubernetes_read.h"
#include "gtm/providers/provider_int.h"
#include "tests/support/must.h"

#include <string.h>

static void is_count(int64_t count)
{
    check(count >= GTM_ACT_UNKNOWN && count <= GTM_KUBE_REPLICAS_MAX);
}

static void is_plain(const char *text)
{
    for (size_t left = strlen(text), n; left > 0; left -= n, text += n) {
        n = gtm_utf8_len(text, left);
        check(n > 0 && !gtm_utf8_steers(gtm_utf8_code(text, n)));
    }
}

static void is_json(char *text)
{
    struct gtm_error err = {0};
    struct gtm_json *value = text ? gtm_json_parse(text, strlen(text), &err) : NULL;
    check(value != NULL);
    gtm_json_free(value);
    gtm_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_error err = {0};
    struct gtm_json *all = gtm_json_parse((const char *)data, size, &err);
    const struct gtm_kube_objects objects = {gtm_json_get(all, "workload"),
                                             gtm_json_get(all, "hpa"), gtm_json_get(all, "scaled"),
                                             gtm_json_get(all, "buffer")};
    struct gtm_act_ceiling quota = {.replicas = GTM_ACT_UNKNOWN};
    struct gtm_act_seen seen;
    gtm_act_seen_clear(&seen);
    gtm_kube_read(&objects, &seen);
    gtm_kube_quota(gtm_json_get(all, "quota"), objects.workload, &quota);
    const int64_t counts[] = {seen.floor, seen.own_floor, seen.wanted,
                              seen.ready, quota.replicas, gtm_kube_warm(objects.buffer)};
    const char *texts[] = {seen.autoscaler, seen.changed_by, seen.hindrance, quota.what};
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++)
        is_count(counts[i]);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        is_plain(texts[i]);
    check(seen.ceilings_count <= 1);
    (void)gtm_kube_targets(objects.hpa, "Deployment", "www");
    (void)gtm_kube_buffer_ours(objects.buffer);
    is_json(gtm_kube_buffer("gtm-www", objects.workload, 1));
    is_json(gtm_kube_patch(
        &(struct gtm_kube_patch){.version = gtm_kube_meta(objects.hpa, "resourceVersion"),
                                 .field = "minReplicas",
                                 .value = seen.floor,
                                 .own_floor = seen.own_floor,
                                 .why = gtm_kube_keda_owner(objects.hpa)}));
    gtm_json_free(all);
    return 0;
}
