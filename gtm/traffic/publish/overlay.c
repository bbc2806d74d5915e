/* SPDX-License-Identifier: Apache-2.0
 *
 * See overlay.h. What is laid is a shell: it owns its array of zones, and in that each zone,
 * overlay and overlay_fault. All other pointers are those of `under`.
 */
#include "gtm/traffic/publish/overlay.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"

#include <string.h>

struct gtm_overlay *gtm_overlay_ref(struct gtm_overlay *overlay)
{
    if (overlay)
        atomic_fetch_add_explicit(&overlay->refs, 1, memory_order_relaxed);
    return overlay;
}

void gtm_overlay_unref(struct gtm_overlay *overlay)
{
    if (overlay && atomic_fetch_sub_explicit(&overlay->refs, 1, memory_order_acq_rel) == 1)
        overlay->free(overlay);
}

bool gtm_compiled_takes_overlay(const struct gtm_compiled *compiled, size_t zone)
{
    return zone < compiled->zones_count && compiled->intent->zones[zone].file &&
           !compiled->zones[zone].placeholder &&
           compiled->zones[zone].signing != DNS_ZONE_SIGNATURES_KEPT;
}

struct gtm_compiled *gtm_compiled_under(struct gtm_compiled *compiled)
{
    return compiled->under ? compiled->under : compiled;
}

struct gtm_overlay_laid gtm_compiled_overlay(const struct gtm_compiled *compiled, size_t zone)
{
    const struct gtm__zone *z = &compiled->zones[zone];
    return (struct gtm_overlay_laid){z->overlay, z->left_out, z->overlay_fault};
}

void gtm__shell_free(struct gtm_compiled *shell)
{
    for (size_t z = 0; z < shell->zones_count; z++) {
        dns_zone_unref(shell->zones[z].zone);
        gtm_overlay_unref(shell->zones[z].overlay);
        gtm_free(shell->zones[z].overlay_fault);
    }
    gtm_free(shell->zones);
    gtm_compiled_unref(shell->under);
    gtm_free(shell);
}

static struct gtm_compiled *shell_new(struct gtm_compiled *under)
{
    const size_t from = offsetof(struct gtm_compiled, intent); /* others count refs meanwhile */
    struct gtm_compiled *shell = gtm_calloc(1, sizeof(*shell));
    struct gtm__zone *zones = gtm_memdup(under->zones, under->zones_count * sizeof(*zones));
    if (!shell || !zones) {
        gtm_free(shell);
        gtm_free(zones);
        return NULL;
    }
    memcpy((char *)shell + from, (const char *)under + from, sizeof(*shell) - from);
    atomic_init(&shell->refs, 1);
    shell->under = gtm_compiled_ref(under);
    shell->zones = zones;
    for (size_t z = 0; z < shell->zones_count; z++)
        dns_zone_ref(zones[z].zone);
    return shell;
}

static struct dns_overlay over(const struct gtm__zone *zone, const struct gtm_overlay *overlay)
{
    return (struct dns_overlay){zone->zone, zone->signing, overlay->sets, overlay->count,
                                (uint32_t)overlay->version};
}

/* was: the zone in what is shown, if that is laid over the same text; or NULL. */
static bool lay(struct gtm_compiled *shell, size_t z, struct gtm_overlay *overlay,
                const struct gtm__zone *was, struct gtm_error *err)
{
    struct gtm__zone *zone = &shell->zones[z];
    struct dns_zone_info before, after;
    bool same = was && was->overlay == overlay;
    const struct dns_overlay now = over(zone, overlay);
    size_t left_out = was ? was->left_out : 0;
    struct dns_zone *laid = same ? dns_zone_ref(was->zone) : NULL;
    if (!laid && was && was->overlay) {
        const struct dns_overlay earlier = over(zone, was->overlay);
        laid = dns_overlay_patch(&now, &earlier, was->zone, &left_out);
    }
    if (!laid)
        laid = dns_overlay_lay(&now, &left_out, err);
    if (!laid)
        return false;
    dns_zone_info(zone->zone, &before);
    dns_zone_info(laid, &after);
    shell->info.records += after.records - before.records;
    dns_zone_unref(zone->zone);
    zone->zone = laid;
    zone->overlay = gtm_overlay_ref(overlay);
    zone->left_out = left_out;
    return true;
}

/* False: out of memory. */
static bool lay_or_keep(struct gtm_compiled *shell, size_t z, struct gtm_overlay *overlay,
                        const struct gtm_compiled *shown)
{
    struct gtm_error err = {0};
    int at =
        shown && shown->under ? gtm_intent_zone(shown->intent, shell->intent->zones[z].name) : -1;
    const struct gtm__zone *was = at >= 0 ? &shown->zones[at] : NULL;
    bool same_text = was && shown->under->zones[at].zone == shell->zones[z].zone;
    if (lay(shell, z, overlay, same_text ? was : NULL, &err))
        return true;
    shell->zones[z].overlay_fault = gtm_strdup(err.text);
    if (was && was->overlay && was->overlay != overlay)
        (void)lay(shell, z, was->overlay, same_text ? was : NULL, &err);
    return shell->zones[z].overlay_fault != NULL;
}

struct gtm_compiled *gtm_compile_overlays(struct gtm_compiled *compiled,
                                          struct gtm_overlay *const *by_zone,
                                          const struct gtm_compiled *shown)
{
    struct gtm_compiled *under = gtm_compiled_under(compiled), *shell = NULL;
    for (size_t z = 0; z < under->zones_count; z++) {
        if (!by_zone[z] || !gtm_compiled_takes_overlay(under, z))
            continue;
        if (!shell)
            shell = shell_new(under);
        if (!shell || !lay_or_keep(shell, z, by_zone[z], shown)) {
            gtm_compiled_unref(shell);
            return NULL;
        }
    }
    return shell ? shell : gtm_compiled_ref(under);
}
