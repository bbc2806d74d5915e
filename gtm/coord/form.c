/* SPDX-License-Identifier: Apache-2.0
 *
 * See form.h.
 */
#include "gtm/coord/form.h"

#include "gtm/base/map.h"
#include "gtm/coord/keys.h"
#include "gtm/coord/store_etcd.h"

bool coord__version_is_later(const struct gtm_json *v)
{
    return v && gtm_json_as_num(v, GTM_STORE_FORMAT + 1.0) > GTM_STORE_FORMAT;
}

enum coord__form coord__form_of(const char *text, size_t len)
{
    struct gtm_json *v = NULL;
    int rc = gtm_json_parse_member(text, len, "v", &v);
    bool later = coord__version_is_later(v);
    gtm_json_free(v);
    if (rc == GTM_ENOMEM)
        return COORD__UNTOLD;
    return later ? COORD__LATER : rc || len > GTM_STORE_VALUE_MAX ? COORD__JUNK : COORD__READABLE;
}

int coord__fit_change(const struct gtm_store *store, struct gtm_store_change *change)
{
    const struct gtm_key_kind *kind = gtm_key_kind_of(change->key);
    struct gtm_store_entry shown = {.revision = GTM_STORE_ABSENT};
    if (!kind || kind->rules == GTM_KEY_NO_RULES)
        return GTM_OK;
    const struct coord__alien *alien =
        store->aliens ? gtm_map_get(store->aliens, change->key) : NULL;
    bool there = gtm_store_get(store, change->key, &shown) == GTM_OK;
    /* A store without aliens shows every value, so the value itself has to be looked at. */
    enum coord__form form = alien                     ? alien->form
                            : there && !store->aliens ? coord__form_of(shown.value, shown.value_len)
                                                      : COORD__READABLE;
    if (kind->rules == GTM_KEY_DOCUMENT && alien && form == COORD__JUNK &&
        change->expect == shown.revision)
        change->expect = alien->revision;
    if (change->kind == GTM_STORE_CHECK)
        return GTM_OK;
    return form == COORD__LATER              ? GTM_EUNSUPPORTED
           : form == COORD__UNTOLD && !alien ? GTM_ENOMEM
                                             : GTM_OK;
}
