/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether this version can read a stored value, and what follows from that for a commit to a
 * document (the two rules of docs.h). Only gtm/coord includes it; the store's thread.
 */
#ifndef GTM_COORD_FORM_H
#define GTM_COORD_FORM_H

#include "gtm/base/json.h"
#include "gtm/coord/store.h"

enum coord__form {
    COORD__READABLE = 0,
    COORD__JUNK,  /* no JSON, or larger than any value that gtm writes */
    COORD__LATER, /* its "v" is no number up to GTM_STORE_FORMAT */
    COORD__UNTOLD /* memory was too short to tell */
};
enum coord__form coord__form_of(const char *text, size_t len);
bool coord__version_is_later(const struct gtm_json *v); /* the member "v", or NULL */

/* A value in etcd that the node's copy leaves out. */
struct coord__alien {
    const char *why; /* static */
    enum coord__form form;
    int64_t revision;
};

/* Applies the rules to one change: it may get another `expect`. GTM_EUNSUPPORTED means that it
 * would replace or delete a later document; GTM_ENOMEM, that this cannot be told. */
int coord__fit_change(const struct gtm_store *store,
                      struct gtm_store_change *change) GTM_MUST_CHECK;

#endif
