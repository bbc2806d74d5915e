/* SPDX-License-Identifier: Apache-2.0
 *
 * Asking one question of a sample, by the means of explain. See sample.h.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/explain_int.h"
#include "gtm/traffic/publish/sample.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct question {
    uint8_t name[DNS_NAME_MAX];
    size_t name_len;
    const char *client;
    struct gtm_explain_query query;
};

static bool parse(const char *text, struct question *ret)
{
    const char *space = strchr(text, ' ');
    char *end = NULL;
    *ret = (struct question){.name_len = 0};
    if (!space || dns_name_parse_octets(text, (size_t)(space - text), NULL, ret->name,
                                        &ret->name_len, NULL) != GTM_OK)
        return false;
    unsigned long type = strtoul(space + 1, &end, 10);
    if (type > UINT16_MAX || *end != ' ')
        return false;
    bool v6 = strchr(end, ':') != NULL;
    ret->client = end + 1;
    ret->query.type = (uint16_t)type;
    ret->query.family = v6 ? 6 : 4;
    ret->query.prefix_len = v6 ? 128 : 32;
    return inet_pton(v6 ? AF_INET6 : AF_INET, ret->client, ret->query.addr) == 1;
}

void gtm_question_add(struct gtm_json *object, const char *question)
{
    char name[DNS_NAME_TEXT_MAX], type[16];
    struct question q;
    if (!parse(question, &q))
        return;
    gtm_json_add_str(object, "name", dns_name_plain(q.name, name));
    gtm_json_add_str(object, "type", gtm__explain_type(q.query.type, type));
    gtm_json_add_str(object, "client", q.client);
}

struct gtm_question_place gtm_compiled_place(const struct gtm_compiled *compiled,
                                             const char *question)
{
    struct gtm_question_place place = {.zone = -1};
    char text[DNS_NAME_TEXT_MAX];
    struct question q;
    place.decided = parse(question, &q);
    if (!place.decided)
        return place;
    dns_name_lower(q.name, q.name);
    for (const uint8_t *top = q.name; place.zone < 0 && *top; top += *top + 1)
        place.zone = gtm_intent_zone(compiled->intent, dns_name_plain(top, text));
    if (place.zone < 0)
        return place;
    const struct gtm__zone *zone = &compiled->zones[place.zone];
    int64_t slot = dns_zone_slot(zone->zone, q.name, q.query.type);
    place.dynamic = slot >= 0;
    place.decided = !zone->placeholder &&
                    (slot < 0 || compiled->tables[zone->tables[slot]].of != GTM__TABLE_GROUP);
    return place;
}

struct dns_view *gtm_compiled_calm_view(struct gtm_compiled *compiled, struct gtm_error *err)
{
    struct gtm_states *states = gtm_states_new(compiled->intent);
    struct gtm_publisher *pub = gtm_publisher_new(NULL, NULL);
    int rc =
        states && pub ? gtm_publisher_install(pub, compiled, states, err) : gtm_error_nomem(err);
    struct dns_view *view = pub && rc == GTM_OK ? dns_view_ref(pub->view) : NULL;
    gtm_publisher_free(pub);
    gtm_states_free(states);
    return view;
}

/* A calm view has a placeholder for addresses that are looked up (GTM__PLACEHOLDER_OCTET). */
static const char *shown(const char *data)
{
    return !strcmp(data, "255.255.255.255") ||
                   !strcmp(data, "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff")
               ? "the addresses of a resolved endpoint"
               : data;
}

static void sum_up(const struct gtm_json *answer, struct gtm_said *ret)
{
    struct gtm_buf text = {0};
    int64_t ttl_s = 0;
    ret->hash = ret->rcode;
    EACH_ITEM(r, gtm_json_get(answer, "records")) {
        const char *data = gtm_json_str(r, "data", ""), *type = gtm_json_str(r, "type", "");
        ttl_s = gtm_json_i64(r, "ttl_seconds", 0);
        size_t len = strcmp(type, "SOA") == 0 ? 0 : strlen(data);
        uint64_t hash = gtm__hash_bytes((uint64_t)ttl_s + 1, type, strlen(type));
        ret->hash += (uint32_t)gtm__hash_bytes(hash, data, len);
        gtm_buf_addf(&text, "%s%s", ret->records++ ? ", " : "", shown(data));
    }
    if (text.data)
        snprintf(ret->text, sizeof(ret->text), "%.90s%s (TTL %u)", text.data,
                 text.len > 90 ? "..." : "", (unsigned)ttl_s);
    else
        snprintf(ret->text, sizeof(ret->text), "%s",
                 ret->rcode ? gtm_json_str(answer, "rcode", "") : "no records");
    gtm_buf_fini(&text);
}

int gtm_view_ask(struct dns_view *view, const char *question, struct gtm_said *ret)
{
    struct question q;
    if (ret)
        *ret = (struct gtm_said){.rcode = 0};
    if (!parse(question, &q))
        return GTM_EPARSE;
    /* Of a publisher only the view is looked at, and the revision as the seed. */
    const struct gtm_publisher pub = {
        .view = view, .info.revision = gtm__hash_bytes(1, question, strlen(question))};
    struct gtm__explain x = {.pub = &pub,
                             .query = &q.query,
                             .from_family = q.query.family,
                             .reply = gtm_malloc(DNS_MESSAGE_MAX),
                             .root = gtm_json_object()};
    int rc = GTM_ENOMEM;
    memcpy(x.addr, q.query.addr, sizeof(x.addr));
    memcpy(x.from, q.query.addr, sizeof(x.from));
    memcpy(x.qname, q.name, sizeof(x.qname));
    if (x.reply && !ret) {
        gtm__explain_ask(&x, q.name_len);
        rc = gtm__explain_is_readable(&x) ? GTM_OK : GTM_ECORRUPT;
    } else if (x.reply && x.root) {
        uint64_t began_ns = gtm_thread_cpu_ns();
        gtm__explain_ask(&x, q.name_len);
        ret->cpu_ns = gtm_thread_cpu_ns() - began_ns;
        rc = gtm__explain_reply(&x) ? GTM_OK : GTM_ECORRUPT;
    }
    if (rc == GTM_OK && ret) {
        ret->rcode = x.reply[3] & 15u;
        ret->leads_on = !dns_name_equal(x.qname, q.name);
        sum_up(gtm_json_get(x.root, "answer"), ret);
    }
    gtm_json_free(x.root);
    gtm_free(x.reply);
    return rc;
}
