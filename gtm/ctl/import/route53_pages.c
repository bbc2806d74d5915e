/* SPDX-License-Identifier: Apache-2.0
 *
 * The JSON that the AWS command line prints, in one file or many, whole or in pages. A list that
 * says it goes on is taken only together with its next page. See route53_int.h.
 */
#include "gtm/ctl/import/route53_int.h"

struct page {
    const struct gtm_json *json;
    struct place at;
    struct item *items;
    struct page *next, *goes_on; /* as they were read; in their zone */
    bool follows, used;
};

struct pages {
    struct page *first, *last;
    struct gtm_map *by_start;
};

const char *route53__text(struct draft *d, const char *text)
{
    gtm_buf_clear(d->scratch);
    for (const char *p = text; *p != 0; p++) {
        if (*p == '\\' && p[1] >= '0' && p[1] <= '3' && strspn(p + 2, "01234567") >= 2) {
            gtm_buf_addf(d->scratch, "\\%03d", (p[1] - '0') * 64 + (p[2] - '0') * 8 + p[3] - '0');
            p += 3;
        } else if (*p == '\\' && (unsigned char)p[1] >= ' ') {
            gtm_buf_add(d->scratch, p++, 2);
        } else if ((unsigned char)*p < ' ') {
            gtm_buf_addf(d->scratch, "\\%03d", *p);
        } else {
            gtm_buf_addc(d->scratch, *p);
        }
    }
    return import__copy(d, import__str(d, d->scratch), d->scratch->len);
}

struct group *route53__group(struct route53 *r, const char *name, const char *type)
{
    for (const char *zone = name; *zone != 0; zone += strcspn(zone, ".") + 1) {
        struct group *g = gtm_map_get(r->groups, import__textf(r->d, "%s %s %s", zone, name, type));
        if (g != NULL)
            return g;
    }
    return NULL;
}

static void release_json(void *json)
{
    gtm_json_free(json);
}

/* The end of the value at p, with an item for each object two levels down: JSON has no places. */
static const char *scan(struct draft *d, const char *p, struct place *at, struct item **items)
{
    bool quoted = false;

    for (size_t depth = 0; *p != 0; p++) {
        at->line += *p == '\n';
        if (quoted || *p == '"') {
            quoted = quoted != (*p == '"');
            p += *p == '\\' && p[1] != 0;
        } else if (*p == '{' || *p == '[') {
            if (depth++ == 2 && *p == '{') {
                *items = import__alloc(d, sizeof(**items));
                (*items)->at = *at;
                items = &(*items)->next;
            }
        } else if ((*p == '}' || *p == ']') && depth-- <= 1) {
            return p + 1;
        }
    }
    return p;
}

static const char *start_of(struct draft *d, const struct gtm_json *json, const char *name,
                            const char *type, const char *id)
{
    return import__textf(d, "%s %s %s", gtm_json_str(json, name, ""), gtm_json_str(json, type, ""),
                         gtm_json_str(json, id, ""));
}

static void add_page(struct route53 *r, struct pages *pages, struct page *page)
{
    const struct gtm_json *checks = gtm_json_get(page->json, "HealthChecks");
    const struct gtm_json *list = checks ? checks : gtm_json_get(page->json, "ResourceRecordSets");
    struct gtm_json *json = gtm_json_first(list);
    struct item *item = page->items;

    for (; item != NULL && gtm_json_type(json) == GTM_JSON_OBJECT; item = item->next) {
        item->json = json;
        item->wrong =
            route53__shape(r->d, item->at, checks ? gtm_json_get(json, "HealthCheckConfig") : json);
        json = gtm_json_next(json);
    }
    if (gtm_json_type(list) != GTM_JSON_ARRAY || json != NULL || item != NULL) {
        import__say(r->d, IMPORT_ERROR, page->at,
                    "expected what aws route53 list-resource-record-sets or list-health-checks "
                    "prints with --output json");
    } else if (checks != NULL) {
        r->has_checks = true;
        for (item = page->items; item != NULL; item = item->next)
            import__put(r->d, r->checks, gtm_json_str(item->json, "Id", ""), item);
    } else {
        *(pages->last != NULL ? &pages->last->next : &pages->first) = page;
        pages->last = page;
        import__put(r->d, pages->by_start,
                    start_of(r->d, gtm_json_first(list), "Name", "Type", "SetIdentifier"), page);
    }
}

static void read_file(struct route53 *r, struct pages *pages, const char *path)
{
    struct place at = {path, 1};
    const char *p = import__file(r->d, (struct place){path, 0}, path);

    while (p != NULL) {
        struct page *page = import__alloc(r->d, sizeof(*page));
        struct gtm_error err = {0};
        page->at = at;
        const char *end = scan(r->d, p, &at, &page->items);
        struct gtm_json *json = gtm_json_parse(p, (size_t)(end - p), &err);
        if (json == NULL) {
            at.line = page->at.line + (err.line > 0 ? err.line - 1 : 0);
            import__say(r->d, IMPORT_ERROR, at,
                        "this is not JSON, or not all of it (%s): save it again", err.text);
            return;
        }
        page->json = import__own(r->d, json, release_json);
        add_page(r, pages, page);
        p = end[strspn(end, " \t\n")] != 0 ? end : NULL;
    }
}

static void link_page(struct draft *d, const struct pages *pages, struct page *page)
{
    bool token = gtm_json_str(page->json, "NextToken", NULL) != NULL;
    bool named = gtm_json_str(page->json, "NextRecordName", NULL) != NULL;

    if (!token && !named && !gtm_json_bool(page->json, "IsTruncated", false))
        return;
    page->goes_on =
        named ? gtm_map_get(pages->by_start, start_of(d, page->json, "NextRecordName",
                                                      "NextRecordType", "NextRecordIdentifier"))
              : NULL; /* a token does not tell whether a page is the next */
    if (page->goes_on == NULL)
        import__say(d, IMPORT_ERROR, page->at,
                    "this list is truncated, and records would be lost: list the zone again, "
                    "without --max-items and --no-paginate");
    else
        page->goes_on->follows = true;
}

static const char *name_of(struct draft *d, const struct item *item)
{
    const char *text = gtm_json_str(item->json, "Name", ""),
               *type = gtm_json_str(item->json, "Type", "");
    const char *name = import__domain(d, route53__text(d, text), ".");

    if (name != NULL && *type != 0 &&
        type[strspn(type, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")] == 0)
        return name;
    import__say(d, IMPORT_LOST, item->at,
                "this record set is left out: it needs a valid Name and Type");
    return NULL;
}

/* An alias that must become a CNAME is worth more than external-dns's mark of ownership beside it,
 * and makes an alias of the type HTTPS needless. */
static bool yields_to_cname(const struct gtm_json *json, const char *type)
{
    const struct gtm_json *values = gtm_json_get(json, "ResourceRecords");

    if (same(type, "HTTPS"))
        return gtm_json_get(json, "AliasTarget") != NULL;
    return same(type, "TXT") && gtm_json_count(values) == 1 &&
           strstr(gtm_json_str(gtm_json_first(values), "Value", ""), "\"heritage=external-dns,") !=
               NULL;
}

static void add_item(struct route53 *r, struct zone *zone, const struct item *given)
{
    const char *name = name_of(r->d, given), *type = gtm_json_str(given->json, "Type", "");

    if (name == NULL)
        return;
    if (import__relative(r->d, name, zone->name) == NULL) {
        import__say(r->d, IMPORT_LOST, given->at, "%s is left out: it is not in the zone %s", name,
                    zone->name);
        return;
    }
    const char *key = import__textf(r->d, "%s %s %s", zone->name, name, type);
    struct group *g = gtm_map_get(r->groups, key);
    struct item *item = import__alloc(r->d, sizeof(*item));
    *item = (struct item){given->json, given->at, NULL, given->wrong};
    if (g == NULL) {
        g = import__alloc(r->d, sizeof(*g));
        *g = (struct group){.zone = zone, .name = name, .type = type};
        import__put(r->d, r->groups, key, g);
    }
    *(g->last != NULL ? &g->last->next : &g->first) = item;
    g->last = item;
    if (!import__among(type, "A AAAA CNAME") && !yields_to_cname(item->json, type))
        import__put(r->d, r->others, name, g);
}

static void read_zone(struct route53 *r, struct page *head)
{
    const char *name = NULL;
    size_t count = 0;

    for (struct page *page = head; page != NULL && !page->used; page = page->goes_on, count++) {
        page->used = true;
        for (const struct item *item = page->items; item != NULL; item = item->next)
            if (same(gtm_json_str(item->json, "Type", ""), "SOA"))
                name = name_of(r->d, item);
    }
    if (name == NULL) {
        import__say(r->d, IMPORT_ERROR, head->at,
                    "these records have no SOA, so they are not a whole zone: list it again");
        return;
    }
    struct zone *zone = import__zone(r->d, head->at, name);
    if (zone == NULL)
        return;
    zone->text = import__buf(r->d);
    gtm_buf_addf(zone->text, "; Raise the SOA's serial with every change.\n$ORIGIN %s\n", name);
    for (const struct page *page = head; count-- > 0; page = page->goes_on)
        for (const struct item *item = page->items; item != NULL; item = item->next)
            add_item(r, zone, item);
}

void route53__read(struct route53 *r, const char *const *args, size_t count)
{
    struct pages pages = {.by_start = import__map(r->d)};

    for (size_t i = 0; i < count; i++)
        for (const struct node *n = import__files(r->d, (struct place){args[i], 0}, args[i])->first;
             n != NULL; n = n->next)
            read_file(r, &pages, n->text);
    for (struct page *page = pages.first; page != NULL; page = page->next)
        link_page(r->d, &pages, page);
    if (import__failed(r->d))
        return;
    for (struct page *page = pages.first; page != NULL; page = page->next)
        if (!page->follows)
            read_zone(r, page);
    for (const struct page *page = pages.first; page != NULL; page = page->next)
        if (!page->used)
            import__say(r->d, IMPORT_ERROR, page->at,
                        "this page belongs to no zone that was given");
}
