/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the JSON of a reply. An object or list may be NULL, and a member that is absent or is no
 * string counts as "". Results are borrowed from the arguments. Pure.
 */
#ifndef GTM_CTL_REPLY_H
#define GTM_CTL_REPLY_H

#include "gtm/base/json.h"

#include <string.h>

/* Returns the string of a member; never NULL. */
static inline const char *ctl_text(const struct gtm_json *object, const char *key)
{
    return gtm_json_str(object, key, "");
}

/* Whether the member is this string. */
static inline bool ctl_has(const struct gtm_json *object, const char *key, const char *value)
{
    return gtm_json_is(object, key, value);
}

/* Whether both objects have the same string in this member. */
static inline bool ctl_same(const struct gtm_json *a, const struct gtm_json *b, const char *key)
{
    return ctl_has(a, key, ctl_text(b, key));
}

/* Returns the first element whose member "name" is name, or NULL. */
static inline const struct gtm_json *ctl_named(const struct gtm_json *list, const char *name)
{
    EACH_ITEM(one, list)
        if (ctl_has(one, "name", name))
            return one;
    return NULL;
}

#endif
