/* SPDX-License-Identifier: Apache-2.0
 *
 * Signed zones for tests, fuzzing and benchmarks: by gtm, or by ldns as another signer would. What
 * cannot be made aborts. The caller drops what is returned.
 */
#ifndef TESTS_SUPPORT_SIGNED_ZONE_H
#define TESTS_SUPPORT_SIGNED_ZONE_H

#include "dns/answer/view.h"
#include "dns/proof/signed.h"

/* One new key that does everything. */
const struct dns_keyset *signed_keys(const char *origin, enum dns_algorithm algorithm);

/* A view of spec->zone, signed at spec->now_s. */
struct dns_view *signed_zone_view(const struct dns_chain_spec *spec,
                                  struct dns_steer *const *slots);

/* The same with settings, which may be NULL. */
struct dns_view *signed_zone_view_with(const struct dns_chain_spec *spec,
                                       struct dns_steer *const *slots,
                                       struct dns_settings *settings);

struct signed_by {
    const struct dns_key *key;  /* signs all */
    const struct dns_key *also; /* only stands in the DNSKEY set; may be NULL */
    int64_t from_s, until_s;
    bool nsec3, opt_out;
    uint16_t iterations;
    const char *salt; /* its octets; may be NULL */
};
/* The text of the zone as ldns signs it, a record to a line; for free(). */
char *signed_by_ldns(const char *origin, const char *text, const struct signed_by *how);

#endif
