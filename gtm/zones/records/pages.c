/* SPDX-License-Identifier: Apache-2.0
 *
 * The form of a zone's sets in the store: reading it, and what a commit writes. See table_int.h.
 */
#include "gtm/zones/records/table_int.h"

#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/model/codec.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_MAX    INT64_C(999999999999) /* of a page or a version */
#define SMALL_BYTES   (16u << 10)           /* the last page grows until it has as much */
#define SPARE_BYTES   (64u << 10)           /* of what is outdated, beside a quarter of the sets */
#define CARRIED_BYTES (256u << 10)          /* of old pages, that one commit reads */

/* --- texts --- */

void records__entry_print(const struct gtm_record_set *set, struct gtm_buf *out)
{
    char name[DNS_NAME_TEXT_MAX];
    dns_name_text(set->dns.name, name);
    gtm_buf_addc(out, '[');
    gtm_json_quote(out, name, strlen(name));
    gtm_buf_addc(out, ',');
    gtm_buf_add_i64(out, set->dns.type);
    if (set->dns.count) {
        gtm_buf_addc(out, ',');
        gtm_buf_add_i64(out, set->dns.ttl_s);
        gtm_buf_addc(out, ',');
        gtm_json_quote(out, set->owner, strlen(set->owner));
        gtm_buf_addc(out, ',');
        gtm_buf_add_i64(out, set->changed_ms);
        gtm_buf_addc(out, ',');
        gtm_json_quote(out, set->note, strlen(set->note));
    }
    for (size_t r = 0; r < set->dns.count; r++) {
        const struct dns_rdata *rdata = &set->dns.rdatas[r];
        gtm_buf_adds(out, r ? ",\"" : ",[\"");
        for (size_t i = 0; i < rdata->len; i++) {
            char digits[3];
            gtm_hex(&rdata->data[i], 1, digits);
            gtm_buf_add(out, digits, 2);
        }
        gtm_buf_addc(out, '"');
    }
    gtm_buf_adds(out, set->dns.count ? "]]" : "]");
}

static struct gtm_json *parse_v1(const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_json *json = gtm_json_parse(text, len, err);
    int64_t v = gtm_json_i64(json, "v", 0);
    if (v == 1)
        return json;
    if (v > 1)
        gtm_error_set(err, GTM_EUNSUPPORTED, "a newer gtmd wrote it");
    else if (json || err->code != GTM_ENOMEM)
        gtm_error_set(err, GTM_ECORRUPT, "it is not what gtmd writes");
    gtm_json_free(json);
    return NULL;
}

static bool number(const struct gtm_json *value, int64_t most, uint64_t *ret)
{
    int64_t n = gtm_json_as_i64(value, -1);
    *ret = n >= 0 && n <= most ? (uint64_t)n : 0;
    return n >= 0 && n <= most;
}

static const struct gtm_codec_field head_fields[] = {
    {GTM_CODEC(records__head, version, gtm_codec_number), .max = NUMBER_MAX, .required = true},
    {GTM_CODEC(records__head, first, gtm_codec_number), .max = NUMBER_MAX, .required = true},
    {GTM_CODEC(records__head, last, gtm_codec_number), .max = NUMBER_MAX, .required = true},
    {GTM_CODEC(records__head, sets, gtm_codec_number), .max = GTM_RECORDS_SETS_MAX,
     .required = true},
    {GTM_CODEC(records__head, sum, gtm_codec_hex), .required = true},
    {0},
};

int records__head_parse(const char *text, size_t len, struct records__head *ret,
                        struct gtm_error *err)
{
    *ret = (struct records__head){0};
    struct gtm_json *json = parse_v1(text, len, err);
    if (!json)
        return err->code;
    int rc = gtm_codec_read(json, head_fields, ret, NULL, NULL);
    gtm_json_free(json);
    if (rc != GTM_OK || ret->first > ret->last + 1)
        return gtm_error_set(err, GTM_ECORRUPT, "it is not what gtmd writes");
    return GTM_OK;
}

struct rdatas {
    struct dns_rdata each[GTM_RECORDS_SET_RECORDS];
    uint8_t octets[GTM_RECORDS_SET_BYTES];
};

static bool parse_rdatas(const struct gtm_json *list, struct rdatas *room,
                         struct dns_overlay_set *set, struct gtm_error *err)
{
    size_t used = 0;
    set->rdatas = room->each;
    EACH_ITEM(one, list) {
        const char *hex = gtm_json_as_str(one);
        size_t len = 0;
        if (!hex || set->count == GTM_RECORDS_SET_RECORDS ||
            !gtm_hex_read(hex, room->octets + used, sizeof(room->octets) - used, &len))
            return false;
        struct dns_rdata *rdata = &room->each[set->count++];
        *rdata = (struct dns_rdata){room->octets + used, (uint16_t)len};
        used += len;
        if (dns_rdata_check(set->type, rdata, err) != GTM_OK)
            return false;
    }
    return set->count > 0;
}

static int parse_entry(const struct gtm_json *entry, const uint8_t *apex,
                       struct records__list *entries)
{
    const struct gtm_json *member[7] = {gtm_json_first(entry)};
    size_t count = gtm_json_count(entry), len = 0;
    uint8_t name[DNS_NAME_MAX];
    uint64_t type = 0, ttl_s = 0, changed_ms = 0;
    struct gtm_error err = {0};
    struct rdatas room;
    for (size_t i = 1; i < 7 && i < count; i++)
        member[i] = gtm_json_next(member[i - 1]);
    const char *text = gtm_json_as_str(member[0]);
    if ((count != 2 && count != 7) || !text || !number(member[1], UINT16_MAX, &type) ||
        dns_name_parse_octets(text, strlen(text), NULL, name, &len, &err) != GTM_OK ||
        !dns_name_under(name, apex))
        return GTM_ECORRUPT;
    struct gtm_record_set set = {.dns = {.name = name, .type = (uint16_t)type},
                                 .owner = gtm_json_as_str(member[3]),
                                 .note = gtm_json_as_str(member[5])};
    if (count == 2)
        return records__list_add(entries, records__set_new(&set));
    if (!set.owner || !set.note || !number(member[2], UINT32_MAX, &ttl_s) ||
        !number(member[4], INT64_MAX, &changed_ms) ||
        !parse_rdatas(member[6], &room, &set.dns, &err))
        return err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_ECORRUPT;
    set.dns.ttl_s = (uint32_t)ttl_s;
    set.changed_ms = (int64_t)changed_ms;
    if (records__set_check(&set, &err) != GTM_OK)
        return GTM_ECORRUPT;
    return records__list_add(entries, records__set_new(&set));
}

int records__page_parse(const struct records__page *page, const uint8_t *apex,
                        struct records__list *entries, struct gtm_error *err)
{
    struct gtm_json *json = parse_v1(page->text, page->len, err);
    const struct gtm_json *sets = gtm_json_get(json, "sets");
    int rc = json ? GTM_OK : err->code;
    size_t n = 0;
    for (const struct gtm_json *one = gtm_json_first(sets); one && rc == GTM_OK;
         one = gtm_json_next(one)) {
        n++;
        rc = parse_entry(one, apex, entries);
        if (rc != GTM_OK)
            gtm_error_set(err, rc, "entry %zu: %s", n, gtm_err_text(rc));
    }
    if (rc != GTM_OK)
        gtm_error_wrap(err, "page %" PRIu64, page->number);
    gtm_json_free(json);
    return rc;
}

/* --- reading --- */

static bool counts(const struct records__stored *stored, size_t i)
{
    return stored->pages[i].number >= stored->head.first &&
           stored->pages[i].number <= stored->head.last;
}

static int read_from(const struct records__stored *stored, const struct records__table *known,
                     uint64_t from, struct records__table **ret, struct gtm_error *err)
{
    struct records__list entries = {0};
    int rc = GTM_OK;
    for (size_t i = 0; i < stored->count && rc != GTM_ENOMEM; i++) {
        struct gtm_error why = {0};
        if (!counts(stored, i) || stored->pages[i].number < from)
            continue;
        int one = records__page_parse(&stored->pages[i], stored->apex, &entries, &why);
        if (one == GTM_ENOMEM || (one != GTM_OK && rc == GTM_OK))
            rc = gtm_error_set(err, one, "%s", why.text);
    }
    *ret = rc == GTM_ENOMEM ? NULL : records__apply(known, &entries);
    records__list_fini(&entries);
    if (!*ret)
        return gtm_error_nomem(err);
    if (rc == GTM_OK &&
        (records__count(*ret) != stored->head.sets || (*ret)->sum != stored->head.sum))
        rc = gtm_error_set(err, GTM_ECORRUPT,
                           "its pages (%zu sets) are not those that its head names (%" PRIu64 ")",
                           records__count(*ret), stored->head.sets);
    return rc;
}

int records__read(const struct records__stored *stored, const struct records__table *known,
                  uint64_t known_last, struct records__table **ret, struct gtm_error *err)
{
    /* When the pages that it knew are all gone, removals may have gone with them. */
    if (known && stored->head.first <= known_last && known_last <= stored->head.last) {
        if (read_from(stored, known, known_last + 1, ret, &(struct gtm_error){0}) == GTM_OK)
            return GTM_OK;
        records__table_unref(*ret);
    }
    return read_from(stored, NULL, 0, ret, err);
}

/* --- writing --- */

static size_t stored_bytes(const struct records__stored *stored)
{
    size_t bytes = 0;
    for (size_t i = 0; i < stored->count; i++)
        bytes += counts(stored, i) ? stored->pages[i].len : 0;
    return bytes;
}

static size_t room_for(size_t live_bytes)
{
    return live_bytes + live_bytes / 4 + SPARE_BYTES;
}

bool records__untidy(const struct records__stored *stored, const struct records__table *table)
{
    for (size_t i = 0; i < stored->count; i++)
        if (!counts(stored, i))
            return true;
    return stored_bytes(stored) > room_for(table ? table->bytes : 0) + CARRIED_BYTES;
}

static void write_entry(struct records__plan *plan, const struct records__set *set)
{
    struct gtm_buf *page = plan->writes_count ? &plan->writes[plan->writes_count - 1] : NULL;
    /* The last one takes what is left: the bounds of a change leave none, and a store refuses it.
     */
    if (!page ||
        (page->len + set->bytes > RECORDS__PAGE_BYTES && plan->writes_count < RECORDS__WRITES_MAX))
        page = &plan->writes[plan->writes_count++];
    gtm_buf_adds(page, page->len ? "," : "{\"v\":1,\"sets\":[");
    records__entry_print(&set->is, page);
}

/* Drops the page; what it has of `next` is written again. Removals too, unless no older page is
 * left in which they have something to remove. */
static int carry(struct records__plan *plan, const struct records__stored *stored, size_t i,
                 const struct records__table *next, bool oldest, struct gtm_error *err)
{
    struct records__list entries = {0};
    int rc = records__page_parse(&stored->pages[i], stored->apex, &entries, err);
    for (size_t e = 0; rc == GTM_OK && e < entries.count; e++) {
        const struct records__set *set = entries.sets[e];
        const struct records__set *now = records__find(next, set->is.dns.name, set->is.dns.type);
        if (set->is.dns.count ? now && now->print == set->print : !now && !oldest)
            write_entry(plan, set);
    }
    records__list_fini(&entries);
    plan->drops[plan->drops_count++] = stored->pages[i].number;
    return rc;
}

/* *ret_alone: no old page stays. */
static int carry_some(struct records__plan *plan, const struct records__stored *stored,
                      const struct records__table *next, size_t new_bytes, bool *ret_alone,
                      struct gtm_error *err)
{
    size_t low = 0, high = stored->count, carried = 0;
    int rc = GTM_OK;
    while (low < high && !counts(stored, low))
        low++;
    while (low < high && !counts(stored, high - 1))
        high--;
    bool crowded = stored_bytes(stored) + new_bytes > room_for(next->bytes);
    for (; rc == GTM_OK && crowded && low < high && carried < CARRIED_BYTES &&
           plan->drops_count < RECORDS__DROPS_MAX - 1;
         low++) {
        carried += stored->pages[low].len;
        rc = carry(plan, stored, low, next, true, err);
    }
    if (rc == GTM_OK && low < high && stored->pages[high - 1].len < SMALL_BYTES) {
        high--;
        rc = carry(plan, stored, high, next, low == high, err);
    }
    *ret_alone = low == high;
    if (low < high)
        plan->head.first = stored->pages[low].number;
    return rc;
}

static int finish(struct records__plan *plan, struct gtm_error *err)
{
    plan->head.last += plan->writes_count;
    plan->head_text = gtm_codec_print(head_fields, &plan->head, NULL);
    bool failed = !plan->head_text;
    for (size_t i = 0; i < plan->writes_count; i++) {
        gtm_buf_adds(&plan->writes[i], "]}");
        failed |= plan->writes[i].failed;
    }
    return failed ? gtm_error_nomem(err) : GTM_OK;
}

int records__plan(const struct records__stored *stored, const struct records__table *table,
                  const struct records__list *entries, uint64_t version, bool anew,
                  struct records__plan *ret, struct gtm_error *err)
{
    struct records__table *next = records__apply(anew ? NULL : table, entries);
    uint64_t last = stored->head.last;
    size_t new_bytes = 0;
    bool alone = true;
    *ret = (struct records__plan){0};
    if (!next)
        return gtm_error_nomem(err);
    for (size_t i = 0; i < entries->count; i++)
        new_bytes += entries->sets[i]->bytes;
    ret->head = (struct records__head){version, last + 1, last, records__count(next), next->sum};
    /* Without its head every page is a stray, and is dropped: no new one may have its number. */
    bool strays = stored->count && stored->pages[stored->count - 1].number > last;
    if (anew && strays) {
        ret->head.last = stored->pages[stored->count - 1].number;
        ret->head.first = ret->head.last + 1;
    }
    int rc = anew ? GTM_OK : carry_some(ret, stored, next, new_bytes, &alone, err);
    records__table_unref(next);
    for (size_t i = 0; i < entries->count; i++)
        if (entries->sets[i]->is.dns.count || !alone)
            write_entry(ret, entries->sets[i]);
    rc = rc ? rc : finish(ret, err);
    for (size_t i = 0; i < stored->count && ret->drops_count < RECORDS__DROPS_MAX; i++)
        if (anew || stored->pages[i].number < stored->head.first ||
            stored->pages[i].number > ret->head.last)
            ret->drops[ret->drops_count++] = stored->pages[i].number;
    return rc;
}

void records__plan_fini(struct records__plan *plan)
{
    gtm_free(plan->head_text);
    for (size_t i = 0; i < plan->writes_count; i++)
        gtm_buf_fini(&plan->writes[i]);
}
