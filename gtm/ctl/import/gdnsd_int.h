/* SPDX-License-Identifier: Apache-2.0
 *
 * What the parts of the reader for gdnsd share. One thread.
 */
#ifndef GTM_CTL_IMPORT_GDNSD_INT_H
#define GTM_CTL_IMPORT_GDNSD_INT_H

#include "gtm/ctl/import/syntax_int.h"

struct gdnsd {
    struct draft *d;
    const char *folder;
    const struct node *service_types, *plugins;
    struct gtm_map *resources; /* "plugin!name" → struct resource */
    struct zone *zone;         /* that is being read */
    unsigned depth;
};

/* The first of a list, or a single value that stands for one; then the next. */
static inline const struct node *first_of(const struct node *value)
{
    return value != NULL && value->kind == NODE_LIST ? value->first : value;
}

static inline const struct node *next_of(const struct node *value, const struct node *item)
{
    return item == value ? NULL : item->next;
}

/* Those of the sites that a list names, in its order. NULL: none. */
struct choice *gdnsd__order(struct draft *d, const struct choice *sites, const struct node *list);
/* sites: a CHOICE_GEO with a branch for each datacenter. NULL: nobody is answered. */
struct choice *gdnsd__map(struct gdnsd *g, struct choice *sites, const struct node *map);

#endif
