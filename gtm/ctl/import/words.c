/* SPDX-License-Identifier: Apache-2.0
 *
 * Names, numbers and addresses as the sources write them, and as gtm does. See draft_int.h.
 */
#include "dns/wire/name.h"
#include "gtm/base/json.h"
#include "gtm/ctl/import/draft_int.h"
#include "gtm/model/intent.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <strings.h>

#define SUFFIX_BYTES 8 /* kept free in a name, for "-1234567" */

bool import__among(const char *word, const char *words)
{
    size_t len = strlen(word);

    for (const char *p = words; *p != 0; p += strspn(p, " ")) {
        size_t n = strcspn(p, " ");
        if (n == len && strncasecmp(p, word, n) == 0)
            return true;
        p += n;
    }
    return false;
}

const char *import__yaml(struct draft *d, const char *text)
{
    bool plain = (isalpha((unsigned char)text[0]) || text[0] == '/' || text[0] == '_' ||
                  import__family(text) == HAS_V4) &&
                 !import__among(text, "null true false yes no on off y n");

    for (const char *p = text; *p != 0 && plain; p++)
        plain = isalnum((unsigned char)*p) || strchr("-_./", *p) != NULL;
    if (plain)
        return text;
    gtm_buf_clear(d->scratch);
    gtm_json_quote(d->scratch, text, strlen(text));
    return import__copy(d, import__str(d, d->scratch), d->scratch->len);
}

const char *import__printable(struct draft *d, const char *text)
{
    gtm_buf_clear(d->scratch);
    gtm_json_quote(d->scratch, text, strlen(text)); /* it knows what YAML and terminals act on */
    const char *quoted = import__str(d, d->scratch);
    char *out = import__alloc(d, d->scratch->len), *to = out;
    for (size_t i = 1; i + 1 < d->scratch->len; i++) {
        if (quoted[i] == '\\' && (quoted[i + 1] == '\\' || quoted[i + 1] == '"'))
            i++;
        *to++ = quoted[i];
    }
    return out;
}

const char *import__lower(struct draft *d, const char *text)
{
    char *out = import__copy(d, text, strlen(text));

    for (char *p = out; *p != 0; p++)
        *p = (char)tolower((unsigned char)*p);
    return out;
}

const char *import__upper(struct draft *d, const char *text)
{
    char *out = import__copy(d, text, strlen(text));

    for (char *p = out; *p != 0; p++)
        *p = (char)toupper((unsigned char)*p);
    return out;
}

const char *import__path(struct draft *d, struct place at, const char *path)
{
    path += *path == '/';
    gtm_buf_clear(d->scratch);
    for (const unsigned char *p = (const void *)path; *p != 0 && *p != '#'; p++)
        gtm_buf_addf(d->scratch, *p <= ' ' || *p > '~' ? "%%%02X" : "%c", *p);
    const char *out = import__textf(d, "/%s", import__str(d, d->scratch));
    if (!same(out + 1, path))
        import__say(d, IMPORT_NOTE, at, "the check asks for %s instead of '/%s'", out, path);
    return import__yaml(d, out);
}

const char *import__unique(struct draft *d, const char *kind, const char *wish)
{
    char base[GTM_NAME_MAX + 1];
    size_t len = 0;

    for (const char *p = wish; *p != 0 && len < GTM_NAME_MAX - SUFFIX_BYTES; p++)
        if (isalnum((unsigned char)*p))
            base[len++] = (char)tolower((unsigned char)*p);
        else if (len > 0 && isalnum((unsigned char)base[len - 1]))
            base[len++] = (char)(*p == '.' || *p == '_' ? *p : '-');
    if (len > 0 && !isalnum((unsigned char)base[len - 1]))
        len--;
    const char *first = len > 0 ? import__copy(d, base, len) : "unnamed", *name = first;
    const char *key = import__textf(d, "%s %s", kind, name);
    unsigned *last = gtm_map_get(d->taken, key);
    while (last != NULL && gtm_map_get(d->taken, key) != NULL) {
        name = import__textf(d, "%s-%u", first, ++*last);
        key = import__textf(d, "%s %s", kind, name);
    }
    last = import__alloc(d, sizeof(*last));
    *last = 1;
    import__put(d, d->taken, key, last);
    return name;
}

static const char *digits(const char *text, uint64_t *ret)
{
    const char *p = text;

    for (*ret = 0; isdigit((unsigned char)*p) && *ret <= UINT32_MAX; p++)
        *ret = *ret * 10 + (uint64_t)(*p - '0');
    return p > text ? p : NULL;
}

bool import__number(const char *text, unsigned max, unsigned *ret)
{
    uint64_t value;
    const char *end = digits(text, &value);

    if (end == NULL || *end != 0 || value > max)
        return false;
    *ret = (unsigned)value;
    return true;
}

bool import__seconds(const char *text, unsigned *ret)
{
    static const char units[] = "smhdw";
    static const unsigned unit_s[] = {1, 60, 3600, 86400, 604800};
    uint64_t sum = 0, value;

    do {
        text = digits(text, &value);
        if (text == NULL)
            return false;
        const char *unit = *text != 0 ? strchr(units, tolower((unsigned char)*text++)) : units;
        if (unit == NULL || (sum += value * unit_s[unit - units]) > INT32_MAX)
            return false;
    } while (*text != 0);
    *ret = (unsigned)sum;
    return true;
}

unsigned import__family(const char *address)
{
    uint8_t bytes[16];

    if (inet_pton(AF_INET, address, bytes) == 1)
        return HAS_V4;
    return inet_pton(AF_INET6, address, bytes) == 1 ? HAS_V6 : 0;
}

const char *import__network(struct draft *d, const char *text, unsigned *ret_bits)
{
    size_t len = strcspn(text, "/");
    const char *address = import__copy(d, text, len);
    bool v6 = strchr(address, ':') != NULL;
    unsigned all = v6 ? 128 : 32;
    char out[INET6_ADDRSTRLEN];
    uint8_t bytes[16];

    *ret_bits = all;
    if (text[len] != 0 && !import__number(text + len + 1, all, ret_bits))
        return NULL;
    for (int i = 0; i < 3 && !v6 && text[len] != 0 && import__family(address) == 0; i++)
        address = import__textf(d, "%s.0", address); /* BIND's 10/8 */
    if (inet_pton(v6 ? AF_INET6 : AF_INET, address, bytes) != 1)
        return NULL;
    for (unsigned bit = *ret_bits; bit < all; bit++)
        bytes[bit / 8] &= (uint8_t) ~(0x80u >> (bit % 8));
    inet_ntop(v6 ? AF_INET6 : AF_INET, bytes, out, sizeof(out));
    return import__textf(d, v6 ? "\"%s/%u\"" : "%s/%u", out, *ret_bits);
}

const char *import__domain(struct draft *d, const char *text, const char *origin)
{
    uint8_t base[DNS_NAME_MAX], wire[DNS_NAME_MAX];
    char out[DNS_NAME_TEXT_MAX];
    struct gtm_error err;
    size_t len;

    if (dns_name_parse(origin, strlen(origin), NULL, base, &len, &err) != GTM_OK ||
        (dns_name_parse(text, strlen(text), base, wire, &len, &err) != GTM_OK &&
         dns_name_parse_octets(text, strlen(text), base, wire, &len, &err) != GTM_OK))
        return NULL;
    dns_name_lower(wire, wire);
    dns_name_text(wire, out);
    return import__copy(d, out, strlen(out));
}

const char *import__bare(struct draft *d, const char *domain)
{
    return same(domain, ".") ? domain : import__copy(d, domain, strlen(domain) - 1);
}

const char *import__relative(struct draft *d, const char *domain, const char *zone)
{
    if (same(domain, zone))
        return "@";
    if (same(zone, "."))
        return import__bare(d, domain);
    for (const char *p = domain; *p != 0; p++)
        if (*p == '\\' && p[1] != 0)
            p++;
        else if (*p == '.' && same(p + 1, zone))
            return import__copy(d, domain, (size_t)(p - domain));
    return NULL;
}
