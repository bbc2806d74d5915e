/* SPDX-License-Identifier: Apache-2.0
 *
 * See serials_int.h.
 */
#include "dns/wire/kind.h"
#include "dns/wire/name.h"
#include "gtm/base/buf.h"
#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store.h"
#include "gtm/model/intent.h"
#include "gtm/zones/transfer/serials_int.h"

#include <inttypes.h>
#include <string.h>

#define VERSION_MAX (INT64_C(1) << 52)  /* JSON's numbers are exact so far */
#define SLOTS_MAX   (2 * GTM_NAMES_MAX) /* an alias has two */

/* --- writing --- */

static void print_sets(const struct dns_variants *sets, struct gtm_buf *out)
{
    const char *comma = "";
    char hex[3];
    gtm_buf_adds(out, ",\"sets\":[");
    for (uint32_t slot = 0; slot < dns_variants_slots(sets); slot++) {
        size_t count;
        const struct dns_rrset *set = dns_variants_of(sets, slot, &count);
        for (size_t i = 0; i < count && out->len < GTM_STORE_VALUE_MAX; i++, comma = ",") {
            gtm_buf_addf(out, "%s[%u,%u,%u,\"", comma, slot, set[i].type, set[i].ttl_s);
            for (size_t at = 0; at < set[i].bytes; at++) {
                gtm_hex(set[i].records + at, 1, hex);
                gtm_buf_add(out, hex, 2);
            }
            gtm_buf_adds(out, "\"]");
        }
    }
    gtm_buf_addc(out, ']');
}

char *serials__print(const struct dns_frozen *frozen, size_t most_bytes, bool *ret_whole)
{
    struct gtm_buf out = {0};
    gtm_buf_addf(&out,
                 "{\"v\":1,\"version\":%" PRIu64 ",\"layout\":\"%016" PRIx64
                 "\",\"print\":\"%016" PRIx64 "\"",
                 frozen->version, frozen->layout, frozen->print);
    size_t head = out.len;
    if (frozen->sets)
        print_sets(frozen->sets, &out);
    *ret_whole = frozen->sets && out.len < GTM_STORE_VALUE_MAX && out.len < most_bytes;
    out.len = *ret_whole ? out.len : head;
    gtm_buf_addc(&out, '}');
    return gtm_buf_take(&out);
}

/* --- reading --- */

static bool read_hash(const struct gtm_json *doc, const char *key, uint64_t *ret)
{
    uint8_t octets[8];
    size_t len = 0;
    if (!gtm_hex_read(gtm_json_str(doc, key, ""), octets, sizeof(octets), &len) || len != 8)
        return false;
    *ret = (uint64_t)dns_get32(octets) << 32 | dns_get32(octets + 4);
    return true;
}

static bool rdata_fits(uint16_t type, const uint8_t *rdata, size_t len)
{
    if (type == DNS_TYPE_A || type == DNS_TYPE_AAAA)
        return len == (type == DNS_TYPE_A ? 4u : 16u);
    bool has_parameters = type == DNS_TYPE_HTTPS || type == DNS_TYPE_SVCB;
    size_t head = has_parameters ? 2 : type == DNS_TYPE_SRV ? 6 : 0;
    size_t name = len > head ? dns_name_check(rdata + head, len - head) : 0;
    return name > 0 && (has_parameters || head + name == len);
}

/* Sets set->count. False: the octets are no records of its type. */
static bool count_records(struct dns_rrset *set)
{
    for (size_t at = 0; at < set->bytes; set->count++) {
        size_t len = set->bytes - at < 2 ? 0 : dns_get16(set->records + at);
        if (at + 2 + len > set->bytes || set->count == DNS_STEER_RECORDS_MAX ||
            !rdata_fits(set->type, set->records + at + 2, len))
            return false;
        at += 2 + len;
    }
    return set->count == 1 || (set->count > 1 && set->type != DNS_TYPE_CNAME);
}

/* `octets` is scratch of `cap` bytes. */
static int read_set(const struct gtm_json *item, uint8_t *octets, size_t cap,
                    struct dns_variants *sets)
{
    int64_t numbers[3]; /* slot, type, TTL */
    const struct gtm_json *member = gtm_json_first(item);
    for (size_t i = 0; i < 3; i++, member = gtm_json_next(member))
        if ((numbers[i] = gtm_json_as_i64(member, -1)) < 0)
            return GTM_ECORRUPT;
    const char *hex = gtm_json_as_str(member);
    struct dns_rrset set = {
        .type = (uint16_t)numbers[1], .ttl_s = (uint32_t)numbers[2], .records = octets};
    if (!hex || numbers[0] >= SLOTS_MAX || numbers[1] != set.type || numbers[2] > INT32_MAX ||
        dns_kind_of(set.type) < 0 || dns_frozen_set(sets, (uint32_t)numbers[0], set.type) ||
        !gtm_hex_read(hex, octets, cap, &set.bytes) || !count_records(&set))
        return GTM_ECORRUPT;
    int rc = dns_frozen_copy_set(sets, (uint32_t)numbers[0], &set);
    return rc == GTM_OK || rc == GTM_ENOMEM ? rc : GTM_ECORRUPT;
}

/* The caller drops *ret, also after an error. */
static int read_sets(const struct gtm_json *list, size_t cap, struct dns_variants **ret)
{
    size_t slots = 0;
    EACH_ITEM(item, list) {
        int64_t slot = gtm_json_as_i64(gtm_json_first(item), -1);
        slots = slot >= (int64_t)slots && slot < SLOTS_MAX ? (size_t)slot + 1 : slots;
    }
    uint8_t *octets = gtm_malloc(cap);
    *ret = dns_variants_new(slots);
    int rc = octets && *ret ? GTM_OK : GTM_ENOMEM;
    for (const struct gtm_json *item = gtm_json_first(list); item && rc == GTM_OK;
         item = gtm_json_next(item))
        rc = read_set(item, octets, cap, *ret);
    gtm_free(octets);
    return rc;
}

int serials__parse(const char *text, size_t len, struct dns_frozen **ret)
{
    struct gtm_error err = {0};
    struct gtm_json *doc = gtm_json_parse(text, len, &err);
    const struct gtm_json *list = gtm_json_get(doc, "sets");
    int64_t v = gtm_json_i64(doc, "v", 0), version = gtm_json_i64(doc, "version", -1);
    struct dns_variants *sets = NULL;
    uint64_t layout = 0, print = 0;
    int rc = err.code == GTM_ENOMEM ? GTM_ENOMEM : v > 1 ? GTM_EUNSUPPORTED : GTM_ECORRUPT;
    if (v == 1 && version >= 0 && version <= VERSION_MAX && read_hash(doc, "layout", &layout) &&
        read_hash(doc, "print", &print))
        rc = list ? read_sets(list, len, &sets) : GTM_OK;
    if (rc == GTM_OK && sets && dns_variants_print(sets) != print)
        rc = GTM_ECORRUPT;
    *ret = rc == GTM_OK ? dns_frozen_new((uint64_t)version, layout, print, sets) : NULL;
    dns_variants_unref(sets);
    gtm_json_free(doc);
    return rc == GTM_OK && !*ret ? GTM_ENOMEM : rc;
}

/* --- how often --- */

/* The records of both are sorted alike. `whole` may be NULL. */
static bool is_part_of(const struct dns_rrset *part, const struct dns_rrset *whole)
{
    size_t found = 0;
    for (size_t at = 0, len; whole && at < whole->bytes && found < part->bytes; at += len) {
        len = 2u + dns_get16(whole->records + at);
        if (len <= part->bytes - found && !memcmp(part->records + found, whole->records + at, len))
            found += len;
    }
    return found == part->bytes;
}

static bool only_adds(const struct dns_frozen *held, const struct dns_frozen *next)
{
    if (!held->sets || held->layout != next->layout)
        return false;
    for (uint32_t slot = 0; slot < dns_variants_slots(held->sets); slot++) {
        size_t count;
        const struct dns_rrset *set = dns_variants_of(held->sets, slot, &count);
        for (size_t i = 0; i < count; i++)
            if (!is_part_of(&set[i], dns_frozen_set(next->sets, slot, set[i].type)))
                return false;
    }
    return true;
}

void serials__pace_count(struct serials__pace *pace, uint64_t now_ms)
{
    uint64_t full_ms = (pace->full_ms > now_ms ? pace->full_ms : now_ms) + SERIALS__EVERY_MS;
    uint64_t most_ms = now_ms + (uint64_t)SERIALS__BURST * SERIALS__EVERY_MS;
    pace->full_ms = full_ms < most_ms ? full_ms : most_ms;
}

bool serials__may_replace(const struct serials__pace *pace, const struct dns_frozen *held,
                          const struct dns_frozen *next, uint64_t now_ms)
{
    uint64_t tokens = only_adds(held, next) ? SERIALS__BURST / 2 : SERIALS__BURST;
    /* Nothing is transferred while the names differ, and only an operator changes those. */
    return held->layout != next->layout ||
           pace->full_ms <= now_ms + (tokens - 1) * SERIALS__EVERY_MS;
}
