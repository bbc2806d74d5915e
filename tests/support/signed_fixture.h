/* SPDX-License-Identifier: Apache-2.0
 *
 * example.com with dynamic names, loaded, signed and asked at a time of the test's choice. Each
 * dynamic name has slot 0, which answers one record of A, CNAME (www) and HTTPS, and never AAAA.
 */
#ifndef TESTS_SUPPORT_SIGNED_FIXTURE_H
#define TESTS_SUPPORT_SIGNED_FIXTURE_H

#include "tests/support/dns_ask.h"
#include "tests/support/dns_validate.h"
#include "tests/support/signed_zone.h"

#define FIXTURE_NOW_S 1800000000 /* 2027-01-15T08:00:00Z */
#define FIXTURE_TOP \
    "$TTL 300\n@ SOA ns1.example.net. admin 7 3600 600 86400 60\n@ NS ns1.example.net.\n"

struct signed_fixture {
    const struct dns_keyset *keys;
    struct dns_variants *variants;
    struct dns_steer *steer;
    struct dns_answerer answerer;
    struct gtm_clock_fake clock;
    struct gtm_diags diags; /* of the last fixture_zone or fixture_chain */
};
extern struct signed_fixture fixture;
int fixture_up(void **state);
int fixture_down(void **state);

/* dynamics: "www A AAAA,*.w CNAME". NULL: it is refused. */
struct dns_zone *fixture_zone(const char *text, const char *dynamics, enum dns_zone_signing signing,
                              bool copy);
/* With the fixture's keys and variants, at FIXTURE_NOW_S. */
struct dns_chain_spec fixture_spec(struct dns_zone *zone, enum dns_denial denial, bool keep);
struct dns_chain *fixture_chain(const struct dns_chain_spec *spec, struct dns_chain *previous);
/* The findings, each as "error: text\n". Static storage. */
const char *fixture_said(void);

/* Valid until the next call. */
struct dns_bytes fixture_ask(const struct dns_view *view, const struct ask *ask);
/* As dns_validate, with the keys that the view answers. */
const char *fixture_validate(const struct dns_view *view, struct dns_bytes answer);

#endif
