/* SPDX-License-Identifier: Apache-2.0
 *
 * Does a series have only a part of the load? Exports tell by their labels, as in
 * `{region="eu-central-1"}` or `AvailabilityZone:us-east-1a`, or by a column such as `pod`. Read as
 * the whole, a part makes every loss fit. See load_file_int.h.
 */
#include "policies/capacity/load_file_int.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define TEXT_BYTES 128

/* The last words of keys. */
#define PLACES   "region|datacenter|datacentre|center|centre|dc|site|location|cluster|pop|colo|cell"
#define ZONES    "zone|az|rack"
#define SERVERS  "pod|instance|host|node|replica|server|task|shard"
#define REQUESTS "method|verb|path|route|handler|uri|url|le|tenant|customer|country|continent"
#define OUTCOMES "code|status|class"
#define SERVICES                                                                                 \
    "job|service|app|application|namespace|env|environment|stage|project|pool|backend|frontend|" \
    "proxy|ingress|vhost|domain|deployment|workload|container|reporter|metric|name"

/* Parts of names. */
#define DIRECTIONS \
    "-east|_east| east|eastus|east-|useast|west|north|south|central|europe|asia|america|emea|apac"
#define MEASURES                                                                              \
    "req|rps|qps|rpm|rate|value|sum|total|count|load|traffic|hits|throughput|all reg|global|" \
    "series|expression|demand|quer|{"

/* Is one of the words the key's last? `aws_region` and `AvailabilityZone` have two words. */
static bool ends_in(const char *key, size_t len, const char *words)
{
    for (size_t n; *words; words += n + (words[n] == '|')) {
        n = strcspn(words, "|");
        const char *last = n <= len ? key + len - n : NULL;
        if (last && strncasecmp(last, words, n) == 0 &&
            (last == key || !isalnum((unsigned char)last[-1]) ||
             (isupper((unsigned char)*last) && islower((unsigned char)last[-1]))))
            return true;
    }
    return false;
}

/* `pod_name`, `hostname` and `InstanceId` say no more than `pod`, `host` and `Instance`. */
static size_t stem_length(const char *key)
{
    size_t len = strlen(key);
    while (len > 0 && key[len - 1] == '_')
        len--;
    if (len > 4 && strncasecmp(key + len - 4, "name", 4) == 0)
        len -= 4;
    else if (len > 2 && ends_in(key, len, "id"))
        len -= 2;
    while (len > 0 && !isalnum((unsigned char)key[len - 1]))
        len--;
    return len;
}

static bool selects_all(const char *value)
{
    return value[strspn(value, ".*+")] == '\0' || strcasecmp(value, "all") == 0 ||
           load__is_total(value);
}

/* `how` is "=", "=~", "!=", "!~" or ":". A regular expression selects many servers, and what a
 * negation takes from the requests is health checks. */
static bool pair_is_part(const struct load_parse *p, const char *key, const char *how,
                         const char *value, bool has_region)
{
    size_t len = stem_length(key);
    bool negated = how[0] == '!';
    if (selects_all(value))
        return false;
    if (ends_in(key, len, PLACES))
        return !has_region || (negated && ends_in(key, len, "region"));
    if (ends_in(key, len, ZONES)) /* with a dot, it is a DNS zone */
        return !strchr(value, '.') && load__exact_region(p, value) < 0;
    if (ends_in(key, len, SERVERS))
        return !how[1] && load__exact_region(p, value) < 0;
    if (ends_in(key, len, REQUESTS))
        return !negated;
    if (ends_in(key, len, OUTCOMES))
        return !negated && isdigit((unsigned char)*value);
    /* Of a total, nothing but the service may be selected. */
    return !has_region && how[0] == '=' && !ends_in(key, len, SERVICES);
}

bool load__column_is_part(const struct load_parse *p, const char *heading, const char *value,
                          bool has_region)
{
    return pair_is_part(p, heading, ":", value, has_region);
}

static bool has_part_pair(const struct load_parse *p, const char *text, bool has_region)
{
    char key[TEXT_BYTES], how[3], value[TEXT_BYTES];
    for (const char *at = text; *(at += strcspn(at, "=!:")); at++) {
        const char *begin = at;
        while (begin > text && (isalnum((unsigned char)begin[-1]) || begin[-1] == '_'))
            begin--;
        int how_len = *at != ':' && (at[1] == '~' || at[1] == '=') ? 2 : 1;
        const char *rest = at + how_len + strspn(at + how_len, " ");
        bool quoted = *rest == '"' || *rest == '\'';
        snprintf(key, sizeof(key), "%.*s", (int)(at - begin), begin);
        snprintf(how, sizeof(how), "%.*s", how_len, at);
        snprintf(value, sizeof(value), "%.*s",
                 (int)strcspn(rest + quoted, quoted ? "\"'" : ",;}) "), rest + quoted);
        if (*key && pair_is_part(p, key, how, value, has_region))
            return true;
    }
    return false;
}

bool load__names_unknown_place(const char *text)
{
    return load__mentions(text, DIRECTIONS "|region=\"|datacenter=\"|dc=\"|site=\"");
}

bool load__label_is_part(const struct load_parse *p, const struct load_label *label,
                         const char *text, const char *full, bool has_region)
{
    const char *more = full ? full : "";
    if (has_part_pair(p, text, has_region) || has_part_pair(p, more, has_region))
        return true;
    if (label->figure == LOAD_REQUESTS &&
        load__mentions(text, "avg(|avg by|max by|min by|topk(|bottomk("))
        return true;
    if (has_region)
        return false;
    /* CloudWatch keeps each region's metrics apart, so only an expression can be a total. */
    if (full && load__mentions(text, "RequestCount") && !load__mentions(text, "total|all |sum("))
        return true;
    return load__mentions(text, DIRECTIONS) || load__mentions(more, DIRECTIONS) ||
           (label->pool < 0 && !selects_all(text) && !load__mentions(text, MEASURES));
}
