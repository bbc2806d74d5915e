/* SPDX-License-Identifier: Apache-2.0
 *
 * An intent that is published, and whose first zone, example.com, is signed when the test says so:
 * what gtm/traffic/signer does with threads, step by step.
 */
#ifndef GTM_SUPPORT_PUBLISH_SIGNED_H
#define GTM_SUPPORT_PUBLISH_SIGNED_H

#include "dns/sign/sign.h"
#include "tests/support/dns_sets.h"
#include "tests/support/publish_fixture.h"

struct signed_world {
    struct fixture *f; /* of publish_setup; its states and view are those of the intent below */
    struct gtm_compiled *compiled;
    const struct dns_keyset *keys;
    struct dns_variants *ahead;
    struct dns_chain *chain;
    struct dns_signed *signed_;
};

/* Installs it, and signs what is known ahead. */
void signed_begin(struct signed_world *w, struct fixture *f, const struct gtm_intent *intent);
void signed_end(struct signed_world *w);
/* Signs the sets that are answered now. Returns how many signatures were made. */
size_t signed_catch_up(struct signed_world *w);
/* The published view with the signatures so far. One reference. */
struct dns_view *signed_view(const struct signed_world *w);
/* How many signatures a section (0 answer, 2 additional) has. Fails the test for one that ldns does
 * not find good. */
size_t signed_verify(const struct signed_world *w, const struct answered *a, int section);

#endif
