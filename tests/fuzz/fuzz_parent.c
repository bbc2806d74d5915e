/* SPDX-License-Identifier: Apache-2.0
 *
 * A reply about example.com, taken for each question that dns/parent asks. One that is refused
 * leaves nothing in the finding, and none without authority says that there is no DS.
 */
#include "dns/parent/parent_int.h"

#include <stdlib.h>

#define ZONE ((const uint8_t *)"\7example\3com")

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[36] = {1, 1, 3, DNS_ALG_ED25519};
    char name[] = "com.";
    struct dns_parent_finding finding = {
        .parent = name, .servers_count = 1, .servers = {{.name = name}}};
    struct dns_parent_set keys = {0};
    struct gtm_buf text = {0};
    ldns_pkt *reply = NULL;

    if (ldns_wire2pkt(&reply, data, size) != LDNS_STATUS_OK)
        return 0;
    bool taken = dns__take_replies(&finding, 0, ZONE, ZONE + 8, reply, reply, NULL) == 0;

    if (taken ? !ldns_pkt_aa(reply)
              : finding.answered || finding.ds.count || finding.ns.count || finding.ds.ttl_s)
        abort();
    dns_parent_said(&finding, 0, &text);
    if (dns_parent_breaks(&finding, NULL, &text) != (finding.ds.count > 0) ||
        (dns_parent_has_key(&finding, ZONE, key, sizeof key) & ~finding.answered))
        abort();
    if (dns__take_keys(&keys, ZONE, reply, NULL) == 0 && !ldns_pkt_aa(reply))
        abort();
    if (dns__take_answer(&(struct dns_server_answer){0}, ZONE, reply, reply, NULL) == 0 &&
        !ldns_pkt_aa(reply))
        abort();
    dns_parent_set_fini(&keys);
    dns_parent_set_fini(&finding.glue);
    dns_parent_set_fini(&finding.ds);
    dns_parent_set_fini(&finding.ns);
    gtm_buf_fini(&text);
    ldns_pkt_free(reply);
    return 0;
}
