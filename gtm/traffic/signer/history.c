/* SPDX-License-Identifier: Apache-2.0
 *
 * What this node has served earlier, and caches or secondaries may still hold: each zone's TTLs,
 * also while it is unsigned, and the highest raise of its serial. It outlives restarts in data_dir:
 *
 *   {"leap_from":UNIX,"leap_to":UNIX,"zones":{NAME:{"ttl","cached","serial_add"},…},"at":UNIX}
 *
 * A file that is lost or damaged, or a lack of memory, leaves a zone without a history.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"

#include <string.h>

#define FILE_BYTES_MAX (32u << 20)
#define CACHED_MAX_S   (7 * 86400) /* RFC 8767 4 */

struct entry {
    uint32_t ttl_s, serial_add;
    uint64_t cached_until_ms; /* monotonic: the end of earlier, longer TTLs */
};

static struct entry *enter(struct gtm_signer *signer, const char *zone)
{
    struct entry *entry = gtm_map_get(signer->history, zone);
    if (entry || !(entry = gtm_calloc(1, sizeof(*entry))) ||
        gtm_map_put(signer->history, zone, entry, NULL) == GTM_OK)
        return entry;
    gtm_free(entry);
    return NULL;
}

static uint32_t cached_s(const struct gtm_signer *signer, const struct entry *entry)
{
    uint64_t now_ms = gtm_mono_ms(signer->opts.clock);
    return entry && entry->cached_until_ms > now_ms
               ? (uint32_t)((entry->cached_until_ms - now_ms + 999) / 1000)
               : 0;
}

static void keep_cached(const struct gtm_signer *signer, struct entry *entry, int64_t for_s)
{
    if (for_s > cached_s(signer, entry))
        entry->cached_until_ms = gtm_mono_ms(signer->opts.clock) +
                                 1000 * (uint64_t)(for_s < CACHED_MAX_S ? for_s : CACHED_MAX_S);
}

uint32_t signer__history_cached_s(const struct gtm_signer *signer, const char *zone)
{
    return cached_s(signer, gtm_map_get(signer->history, zone));
}

uint32_t signer__history_serial_add(const struct gtm_signer *signer, const char *zone)
{
    const struct entry *entry = gtm_map_get(signer->history, zone);
    return entry ? entry->serial_add : 0;
}

void signer__history_note_serial(struct gtm_signer *signer, const struct signer__zone *zone)
{
    struct entry *entry = enter(signer, signer__conf(zone)->name);
    if (!entry || zone->made.serial_add <= entry->serial_add)
        return;
    entry->serial_add = zone->made.serial_add;
    signer->history_due = true;
}

void signer__history_note(struct gtm_signer *signer)
{
    const struct gtm_intent *intent = gtm_compiled_intent(signer->now.compiled);
    const char *name;
    void *value;
    for (size_t z = 0; z < intent->zones_count; z++)
        if (enter(signer, intent->zones[z].name) && signer->now.zones[z])
            signer__history_note_serial(signer, signer->now.zones[z]);
    for (size_t it = 0; gtm_map_next(signer->history, &it, &name, &value);) {
        struct entry *entry = value;
        int at = gtm_intent_zone(intent, name);
        uint32_t ttl_s = at < 0 ? 0 : gtm_compiled_longest_ttl_s(signer->now.compiled, (size_t)at);
        if (ttl_s < entry->ttl_s)
            keep_cached(signer, entry, entry->ttl_s);
        signer->history_due |= ttl_s != entry->ttl_s;
        entry->ttl_s = ttl_s;
        if (at < 0 && !entry->serial_add && !cached_s(signer, entry))
            gtm_free(gtm_map_remove(signer->history, name));
    }
}

/* --- the file --- */

static uint32_t read_u32(const struct gtm_json *object, const char *key)
{
    int64_t n = gtm_json_i64(object, key, 0);
    return n > 0 && n <= UINT32_MAX ? (uint32_t)n : 0;
}

void signer__history_read(struct gtm_signer *signer)
{
    struct gtm_error err = {0};
    struct gtm_json *root = gtm_json_read(signer->history_path, FILE_BYTES_MAX, &err);
    if (!root && err.code != GTM_ENOTFOUND)
        gtm_log(GTM_LOG_WARN, "dnssec", "earlier TTLs and serials of the zones are not known",
                gtm_kv_str("file", signer->history_path), gtm_kv_str("error", err.text));
    int64_t passed_s = gtm_wall_ms(signer->opts.clock) / 1000 - read_u32(root, "at");
    signer->trust.leap_from_s = read_u32(root, "leap_from");
    signer->trust.leap_to_s = read_u32(root, "leap_to");
    for (const struct gtm_json *zone = gtm_json_first(gtm_json_get(root, "zones"));
         zone && gtm_json_key(zone); zone = gtm_json_next(zone)) {
        struct entry *entry = enter(signer, gtm_json_key(zone));
        if (!entry)
            break;
        entry->ttl_s = read_u32(zone, "ttl");
        entry->serial_add = read_u32(zone, "serial_add");
        keep_cached(signer, entry, read_u32(zone, "cached") - (passed_s > 0 ? passed_s : 0));
    }
    gtm_json_free(root);
}

char *signer__history_print(const struct gtm_signer *signer)
{
    struct gtm_buf out = {0};
    const char *name, *comma = "";
    void *value;
    gtm_buf_addf(&out, "{\"leap_from\":%lld,\"leap_to\":%lld,\"zones\":{",
                 (long long)signer->trust.leap_from_s, (long long)signer->trust.leap_to_s);
    for (size_t it = 0; gtm_map_next(signer->history, &it, &name, &value); comma = ",") {
        const struct entry *entry = value;
        gtm_buf_adds(&out, comma);
        gtm_json_quote(&out, name, strlen(name));
        gtm_buf_addf(&out, ":{\"ttl\":%u,\"cached\":%u,\"serial_add\":%u}", entry->ttl_s,
                     cached_s(signer, entry), entry->serial_add);
    }
    gtm_buf_addf(&out, "},\"at\":%lld}\n", (long long)(gtm_wall_ms(signer->opts.clock) / 1000));
    return gtm_buf_take(&out);
}

bool signer__history_write(const char *path, const char *text)
{
    struct gtm_error err = {0};
    if (gtm_fs_write_atomic(path, text, strlen(text), 0600, &err) == GTM_OK)
        return true;
    gtm_log_error(GTM_LOG_WARN, "dnssec", "a restart would forget earlier TTLs and serials", &err);
    return false;
}
