/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of this module share and nobody else includes.
 */
#ifndef GTM_ZONES_KEYLESS_KEYLESS_INT_H
#define GTM_ZONES_KEYLESS_KEYLESS_INT_H

#include "gtm/zones/keyless/keyless.h"

#define KEYLESS__PRINT_BYTES 17

struct gtm_keyless {
    const struct gtm_host *host;
    struct gtm_keyless_opts opts;
    struct gtm_timer *timer;
    /* the node that is asked */
    char source[GTM_NAME_MAX + 1]; /* "" = none */
    char api[256];
    struct gtm_http *http;
    uint64_t behind_ms; /* monotonic, as heard_ms: since when another is better; 0 = none is */
    struct gtm_map *failures; /* names of those that have failed in this round */
    unsigned rounds;          /* in which all have */
    struct gtm_map *shunned;  /* names of those that have given a wrong signature, */
    uint64_t shunned_until_ms;
    unsigned wrongs; /* so often */
    /* what is being fetched */
    char since[KEYLESS__PRINT_BYTES]; /* of the last list that was fetched whole */
    struct gtm_json *list;
    const struct gtm_json *next; /* of its zones */
    struct dns_copy *copy;       /* of that one, or of an earlier one that was not finished */
    struct gtm_map *lent;        /* names of the zones that the signer has from here */
    /* how it goes */
    uint64_t heard_ms, bytes_total;
    char why[GTM_ERROR_TEXT_BYTES + 96]; /* the last failure; "" since an answer */
};

/* give.c */
const char *keyless__print_text(uint64_t print, char out[KEYLESS__PRINT_BYTES]);

/* source.c. The node to ask; NULL: there is none, or all have failed. */
const struct gtm_peer *keyless__choose(struct gtm_keyless *keyless);

#endif
