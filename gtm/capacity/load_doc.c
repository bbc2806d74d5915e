/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_doc.h.
 */
#include "gtm/capacity/load_doc.h"

#include "gtm/base/mem.h"

#include <math.h>

#define FIGURE_MAX 1e15

size_t gtm_load_doc_print(const struct policy_services *all, const struct policy_report *reports,
                          size_t first, struct gtm_buf *ret)
{
    size_t count = 0;
    gtm_buf_adds(ret, "{\"v\":1,\"sites\":[");
    for (size_t i = first; i < all->sites_count && i < first + GTM_LOAD_DOC_SITES; i++) {
        const struct policy_report *r = &reports[i];
        if (r->reporting > 0) /* names need no quoting */
            gtm_buf_addf(ret, "%s[\"%s\",\"%s\",%.4g,%.5g,%.4g,%.4g,%.2g]", count++ ? "," : "",
                         all->intent->pools[all->sites[i].pool].name,
                         all->intent->regions[all->sites[i].region].name, r->reporting,
                         r->requests_per_s, r->utilisation, r->latency_ms, r->errors);
    }
    gtm_buf_adds(ret, "]}");
    return count;
}

static float next_figure(const struct gtm_json **at)
{
    *at = *at ? gtm_json_next(*at) : NULL;
    double value = gtm_json_as_num(*at, -1);
    return value >= 0 && value <= FIGURE_MAX ? (float)value : -1;
}

static bool read_entry(const struct policy_services *all, const struct gtm_json *item,
                       struct gtm_load_entry *ret)
{
    const struct gtm_json *at = gtm_json_first(item);
    const char *pool_name = gtm_json_as_str(at);
    at = at ? gtm_json_next(at) : NULL;
    const char *region_name = gtm_json_as_str(at);
    int pool = pool_name ? gtm_intent_pool(all->intent, pool_name) : -1;
    int region = region_name ? gtm_intent_region(all->intent, region_name) : -1;
    int site = pool < 0 || region < 0 ? -1 : policy_find_site(all, (size_t)pool, (size_t)region);
    if (site < 0)
        return false;
    ret->site = (uint32_t)(all->services[all->of_pool[pool]].sites - all->sites + site);
    ret->report.reporting = fminf(next_figure(&at), 1);
    ret->report.requests_per_s = next_figure(&at);
    ret->report.utilisation = next_figure(&at);
    ret->report.latency_ms = next_figure(&at);
    ret->report.errors = fminf(next_figure(&at), 1);
    return ret->report.reporting > 0;
}

int gtm_load_doc_parse(const struct policy_services *all, const char *text, size_t len,
                       struct gtm_load_entry **ret, size_t *ret_count)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    const struct gtm_json *sites = gtm_json_get(root, "sites");
    size_t count = gtm_json_count(sites);
    bool valid = gtm_json_i64(root, "v", 0) == 1 && gtm_json_type(sites) == GTM_JSON_ARRAY &&
                 count <= GTM_LOAD_DOC_SITES;
    *ret = valid ? gtm_calloc(count + 1, sizeof(**ret)) : NULL;
    *ret_count = 0;
    for (const struct gtm_json *item = gtm_json_first(sites); *ret && item;
         item = gtm_json_next(item))
        *ret_count += read_entry(all, item, &(*ret)[*ret_count]);
    gtm_json_free(root);
    return !valid ? GTM_EPARSE : *ret ? GTM_OK : GTM_ENOMEM;
}

static bool differs(float written, float now, float by, float least)
{
    return (written < 0) != (now < 0) || (written == 0) != (now == 0) ||
           fabsf(now - written) > fmaxf(written * by, least);
}

bool gtm_load_has_changed(const struct policy_report *written, const struct policy_report *now)
{
    if (written->reporting <= 0 || now->reporting <= 0)
        return (written->reporting > 0) != (now->reporting > 0);
    return differs(written->reporting, now->reporting, 0.05F, 0) ||
           differs(written->requests_per_s, now->requests_per_s, 0.05F, 1) ||
           differs(written->utilisation, now->utilisation, 0.05F, 0.01F) ||
           differs(written->latency_ms, now->latency_ms, 0.25F, 5) ||
           differs(written->errors, now->errors, 0.25F, 0.01F);
}

static float weighted_mean(float a, float a_weight, float b, float b_weight)
{
    return a < 0 ? b : b < 0 ? a : (a * a_weight + b * b_weight) / (a_weight + b_weight);
}

void gtm_load_add(struct policy_report *sum, const struct policy_report *more)
{
    if (sum->reporting <= 0 || (more->reporting >= 1 && sum->reporting < 1)) {
        *sum = *more;
        return;
    }
    if (sum->reporting >= 1 || more->reporting <= 0)
        return;
    sum->requests_per_s =
        weighted_mean(sum->requests_per_s, sum->reporting, more->requests_per_s, more->reporting);
    sum->utilisation =
        weighted_mean(sum->utilisation, sum->reporting, more->utilisation, more->reporting);
    sum->latency_ms =
        weighted_mean(sum->latency_ms, sum->reporting, more->latency_ms, more->reporting);
    sum->errors = weighted_mean(sum->errors, sum->reporting, more->errors, more->reporting);
    sum->reporting = fminf(sum->reporting + more->reporting, 1);
}
