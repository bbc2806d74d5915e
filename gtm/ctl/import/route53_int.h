/* SPDX-License-Identifier: Apache-2.0
 *
 * What the parts of the reader for Route 53 share. One thread.
 */
#ifndef GTM_CTL_IMPORT_ROUTE53_INT_H
#define GTM_CTL_IMPORT_ROUTE53_INT_H

#include "gtm/base/json.h"
#include "gtm/ctl/import/draft_int.h"

/* A record set, or a health check. */
struct item {
    const struct gtm_json *json;
    struct place at;
    struct item *next;
    const char *wrong; /* why it cannot be read, or NULL */
};

/* The record sets of one name and type. */
struct group {
    struct zone *zone;
    const char *name, *type;
    struct item *first, *last;
    struct choice *choice;
    unsigned ttl_s;
    bool done;
};

struct route53 {
    struct draft *d;
    struct gtm_map *checks; /* by id */
    struct gtm_map *groups; /* by "ZONE NAME TYPE" */
    struct gtm_map *others; /* names with records that rule out a CNAME */
    bool has_checks;
    unsigned depth;
};

/* route53_pages.c: reads the files, and fills zones, checks and groups. */
void route53__read(struct route53 *r, const char *const *args, size_t count);
/* With decimal escapes for the octal ones. */
const char *route53__text(struct draft *d, const char *text);
/* In the closest of the zones that has it; NULL: there is none. */
struct group *route53__group(struct route53 *r, const char *name, const char *type);

/* route53_checks.c: a value of a record set as a server, with a health check (id may be NULL). */
struct choice *route53__server(struct route53 *r, struct place at, const char *value,
                               const char *id);

/* route53_shape.c: removes nulls, and reads numbers and flags that stand in quotes. Returns what is
 * wrong, or NULL. */
const char *route53__shape(struct draft *d, struct place at, struct gtm_json *json);

/* route53_places.c */
bool route53__place(const char *region, struct branch *ret);
const char *route53__continent(const char *country); /* "" when it is not known */

#endif
