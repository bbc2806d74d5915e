/* SPDX-License-Identifier: Apache-2.0
 *
 * See rules.h. Names are compared label by label as they came, so that no octet in one can pass for
 * a dot or a star.
 */
#include "dns/update/rules.h"

#include "dns/wire/rr.h"
#include "gtm/base/prefix.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/update.h"

#include <string.h>
#include <strings.h>

/* Are the first of these labels the text, which has no escapes? Returns how many it has; 0 = no. */
static unsigned begins_with(const uint8_t *name, unsigned labels, const char *text, size_t len)
{
    unsigned n = 0;

    for (size_t at = 0; at < len; n++, name += name[0] + 1) {
        size_t label = strcspn(text + at, ".");
        if (n == labels || name[0] != label ||
            strncasecmp((const char *)name + 1, text + at, label) != 0)
            return 0;
        at += label + 1;
    }
    return n;
}

/* labels: of the name, below the zone. */
static bool name_fits(const char *pattern, const uint8_t *name, unsigned labels)
{
    size_t len = strlen(pattern);

    /* Challenges are often delegated to a zone _acme-challenge.NAME. Only labels with an underscore
     * (RFC 8552) count here: "shop.*" must not open the top of shop.example. */
    if (labels == 0 && pattern[0] == '_' && pattern[len - 1] == '*')
        return begins_with(name, dns_name_labels(name), pattern, len - 2) > 0;
    if (labels == 0)
        return strcmp(pattern, "@") == 0;
    if (pattern[0] == '@' || len == 0)
        return false;
    if (pattern[len - 1] == '*')
        return len == 1 || begins_with(name, labels, pattern, len - 2) > 0;
    if (pattern[0] != '*')
        return begins_with(name, labels, pattern, len) == labels;
    while (--labels > 0) {
        name += name[0] + 1;
        if (begins_with(name, labels, pattern + 2, len - 2) == labels)
            return true;
    }
    return false;
}

static bool covers(const struct gtm_update_rule *rule, const uint8_t *name, unsigned labels,
                   uint16_t type)
{
    bool has_type = rule->types_count == 0, has_name = rule->names_count == 0;

    for (size_t i = 0; i < rule->types_count; i++)
        has_type |= rule->types[i] == type && type != DNS_TYPE_ANY;
    for (size_t i = 0; has_type && !has_name && i < rule->names_count; i++)
        has_name = name_fits(rule->names[i], name, labels);
    return has_type && has_name;
}

static bool reaches(const struct gtm_update_rule *rule, const struct dns_client *client)
{
    for (size_t i = 0; i < rule->networks_count; i++)
        if (rule->networks[i].family == client->family &&
            gtm_prefix_holds(rule->networks[i].addr, rule->networks[i].prefix_len, client->addr))
            return true;
    return rule->networks_count == 0;
}

static bool refuse_item(const struct dns_update_item *item, struct dns_update_result *why)
{
    char name[DNS_NAME_TEXT_MAX], type[16];

    return dns_update_fail(
        why, DNS_RCODE_REFUSED, "no rule in the zone's updates lets this key change %s of %s",
        item->type == DNS_TYPE_ANY ? "all types" : gtm_type_format(item->type, type),
        dns_name_text(item->name, name));
}

bool dns_update_allowed(const struct gtm_zone_conf *zone, unsigned key,
                        const struct dns_client *client, const struct dns_update *update,
                        struct dns_update_result *why)
{
    const struct gtm_update_rule *rules[GTM_UPDATE_RULES_MAX];
    unsigned zone_labels = dns_name_labels(update->zone);
    size_t count = 0;
    bool named = false;

    for (size_t i = 0; i < zone->updates_count && i < GTM_UPDATE_RULES_MAX; i++) {
        if (zone->updates[i].operator_name || zone->updates[i].key != key)
            continue;
        named = true;
        if (reaches(&zone->updates[i], client))
            rules[count++] = &zone->updates[i];
    }
    if (count == 0)
        return dns_update_fail(why, DNS_RCODE_REFUSED, "no rule in the zone's updates %s",
                               named ? "has this key and the client's network" : "has this key");
    for (size_t i = 0; i < update->count; i++) {
        const struct dns_update_item *item = &update->items[i];
        unsigned labels = dns_name_labels(item->name) - zone_labels;
        bool may = item->op < DNS_UPDATE_ADD;
        for (size_t r = 0; !may && r < count; r++)
            may = covers(rules[r], item->name, labels, item->type);
        if (!may)
            return refuse_item(item, why);
    }
    return true;
}

static bool is_for(const struct gtm_update_rule *rule, const char *who)
{
    return rule->operator_name &&
           (strcmp(rule->operator_name, "*") == 0 || strcmp(rule->operator_name, who) == 0);
}

bool dns_update_has_operator(const struct gtm_zone_conf *zone, const char *who)
{
    for (size_t i = 0; i < zone->updates_count; i++)
        if (is_for(&zone->updates[i], who))
            return true;
    return false;
}

bool dns_update_operator_may(const struct gtm_zone_conf *zone, const char *who, const uint8_t *name,
                             unsigned labels, uint16_t type)
{
    for (size_t i = 0; i < zone->updates_count; i++)
        if (is_for(&zone->updates[i], who) && covers(&zone->updates[i], name, labels, type))
            return true;
    return false;
}
