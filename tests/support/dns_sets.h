/* SPDX-License-Identifier: Apache-2.0
 *
 * The set that a view answers, as numbers: for tests that ask many thousand times.
 */
#ifndef TESTS_SUPPORT_DNS_SETS_H
#define TESTS_SUPPORT_DNS_SETS_H

#include "dns/proof/variants.h"
#include "tests/support/dns_ask.h"

struct answered {
    const uint8_t *packet; /* static storage, like the records */
    size_t len;
    unsigned rcode;
    size_t count, signatures; /* of the answer section: of the asked type, and RRSIG */
    struct dns_rdata records[DNS_STEER_RECORDS_MAX];
    uint64_t key;
    bool repeats; /* a record stands twice */
};
/* Over TCP. Chance goes on from one call to the next, the same in each run. Static storage. */
const struct answered *ask_set(const struct dns_view *view, struct ask ask);
const struct dns_counters *ask_set_counters(void);

/* variants may be NULL. */
bool sets_have(const struct dns_variants *variants, uint32_t slot, uint64_t key);
size_t sets_count(const struct dns_variants *variants, uint32_t slot);
/* What the tables of the view's zone answer now. */
struct dns_variants *sets_drawn(const struct dns_view *view, size_t zone);
/* Of a name in presentation form and a type, in the view's zone. */
uint32_t sets_slot(const struct dns_view *view, size_t zone, const char *name, uint16_t type);

#endif
