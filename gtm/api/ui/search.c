/* SPDX-License-Identifier: Apache-2.0
 *
 * /search: objects of the configuration and DNS records that contain a text. It reads immutable
 * copies on a helper thread. See deploy/openapi.yaml.
 */
#include "dns/wire/name.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/zones/records.h"
#include "gtm/base/mem.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define LISTED      10     /* of one kind; as many again may be equal to the text */
#define RECORDS_MAX 250000 /* that one search reads: other work waits for the helper thread */

enum kind { REGION, POOL, ENDPOINT, GROUP, MEMBER, FLEET, ZONE, NAME, RECORD, KINDS };
static const char *const kind_words[KINDS] = {"region", "pool", "endpoint", "group", "member",
                                              "fleet",  "zone", "name",     "record"};

struct search {
    struct gtm_intent *intent;
    struct gtm_compiled *compiled; /* of that intent; NULL while the zones are being loaded */
    uint64_t revision;
    char text[GTM_API_SEARCH_MAX + 1];
    /* while it is built */
    struct gtm_json *found;
    int64_t listed[KINDS], more[KINDS];
    const char *zone;
    size_t records_read;
};

/* Returns the new entry, or NULL if the match is only counted. */
static struct gtm_json *add(struct search *s, enum kind kind, const char *name, const char *in,
                            const char *detail)
{
    bool equal = strcasecmp(name, s->text) == 0 || (detail && strcasecmp(detail, s->text) == 0);
    if (s->listed[kind] >= (equal ? 2 * LISTED : LISTED)) {
        s->more[kind]++;
        return NULL;
    }
    s->listed[kind]++;
    struct gtm_json *one = gtm_json_append_object(s->found);
    gtm_json_add_str(one, "kind", kind_words[kind]);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "in", in);
    gtm_json_add_str(one, "detail", detail);
    return one;
}

static struct gtm_json *add_if_found(struct search *s, enum kind kind, const char *name,
                                     const char *in, const char *detail)
{
    bool found = strcasestr(name, s->text) || (detail && strcasestr(detail, s->text));
    return found ? add(s, kind, name, in, detail) : NULL;
}

static void add_type(struct gtm_json *one, uint16_t type)
{
    char word[24];
    if (!one)
        return;
    gtm_api_type_word(type, word);
    gtm_json_add_str(one, "type", word);
}

static void search_pool(struct search *s, const struct gtm_pool *pool)
{
    add_if_found(s, POOL, pool->name, NULL, NULL);
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *one = &pool->endpoints[e];
        char v4[INET6_ADDRSTRLEN], v6[INET6_ADDRSTRLEN];
        const char *places[] = {
            one->has_v4 ? gtm_endpoint_address(one, GTM_FAMILY_V4, v4, sizeof(v4)) : NULL,
            one->has_v6 ? gtm_endpoint_address(one, GTM_FAMILY_V6, v6, sizeof(v6)) : NULL,
            one->host};
        const char *shown = NULL; /* the first, unless another one matches */
        for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++)
            if (places[i] && (!shown || strcasestr(places[i], s->text)))
                shown = places[i];
        add_if_found(s, ENDPOINT, one->name, pool->name, shown);
    }
}

static void search_zone(struct search *s, const struct gtm_zone_conf *zone)
{
    char full[GTM_NAME_FULL_BYTES];
    add_if_found(s, ZONE, zone->name, NULL, NULL);
    for (size_t n = 0; n < zone->names_count; n++) {
        const struct gtm_dynamic_name *name = &zone->names[n];
        const char *policy = name->has_policy ? s->intent->policies[name->policy].name : NULL;
        struct gtm_json *one =
            add_if_found(s, NAME, gtm_name_full(zone, n, full), zone->name, policy);
        if (name->types_count > 0)
            add_type(one, name->types[0]);
    }
}

static int on_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                     const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct search *s = ctx;
    char name[DNS_NAME_TEXT_MAX];
    (void)ttl;
    if (s->records_read++ >= RECORDS_MAX)
        return GTM_ELIMIT;
    if (slot >= 0 || !gtm_api_record_has(s->text, owner, type, rdata, rdlen))
        return GTM_OK;
    size_t len = strlen(dns_name_text(owner, name));
    name[len > 1 ? len - 1 : len] = '\0'; /* without the final dot, as the other names */
    char *data = gtm_api_rdata_text(type, rdata, rdlen);
    add_type(add(s, RECORD, name, s->zone, data), type);
    gtm_free(data);
    return GTM_OK;
}

static void search_configuration(struct search *s)
{
    const struct gtm_intent *intent = s->intent;
    for (size_t r = 0; r < intent->regions_count; r++)
        add_if_found(s, REGION, intent->regions[r].name, NULL, NULL);
    for (size_t p = 0; p < intent->pools_count; p++)
        search_pool(s, &intent->pools[p]);
    for (size_t g = 0; g < intent->groups_count; g++) {
        const struct gtm_group *group = &intent->groups[g];
        add_if_found(s, GROUP, group->name, NULL, NULL);
        for (size_t m = 0; m < group->members_count; m++)
            add_if_found(s, MEMBER, group->members[m].name, group->name, NULL);
    }
    for (size_t f = 0; f < intent->fleets_count; f++)
        add_if_found(s, FLEET, intent->fleets[f].name, NULL, NULL);
    for (size_t z = 0; z < intent->zones_count; z++)
        search_zone(s, &intent->zones[z]);
}

static char *search_build(void *arg)
{
    struct search *s = arg;
    struct gtm_json *item = gtm_json_object();
    bool reading = s->compiled != NULL, skipped = false;
    s->found = gtm_json_add_array(item, "found");
    search_configuration(s);
    for (size_t z = 0; reading && z < s->intent->zones_count; z++) {
        s->zone = s->intent->zones[z].name;
        if (gtm_compiled_placeholder(s->compiled, z))
            skipped = true;
        else
            reading = dns_zone_walk(gtm_compiled_zone(s->compiled, z), on_record, s) == GTM_OK;
    }
    struct gtm_json *more = gtm_json_add_object(item, "more");
    for (size_t k = 0; k < KINDS; k++)
        if (s->more[k] > 0)
            gtm_json_add_i64(more, kind_words[k], s->more[k]);
    gtm_json_add_bool(item, "all_records", reading && !skipped);
    return gtm_json_take(gtm_api_item_root("Search", s->revision, item));
}

static void search_fini(void *arg)
{
    struct search *s = arg;
    gtm_intent_unref(s->intent);
    gtm_compiled_unref(s->compiled);
    gtm_free(s);
}

void gtm_api_get_search(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *text = gtm_api_query(req, "text");
    size_t len = text ? strlen(text) : 0;
    if (len == 0 || len > GTM_API_SEARCH_MAX) {
        gtm_api_bad_request(req, "text must have 1 to %d characters", GTM_API_SEARCH_MAX);
        return;
    }
    if (!gtm_api_large(req))
        return;
    struct search *s = gtm_api_alloc(req, sizeof(*s));
    if (!s)
        return;
    memcpy(s->text, text, len - (len > 1 && text[len - 1] == '.'));
    s->intent = gtm_intent_ref(d->now->intent);
    s->compiled = d->now->compiled ? gtm_compiled_ref(d->now->compiled) : NULL;
    s->revision = gtm_publisher_revision(d->publisher);
    gtm_api_build(req, true, search_build, search_fini, s);
}
