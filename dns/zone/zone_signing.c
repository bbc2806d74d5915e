/* SPDX-License-Identifier: Apache-2.0
 *
 * What a zone may contain beyond zone_check.c when it is served signed (enum dns_zone_signing).
 */
#include "dns/zone/zone_build.h"

#include "gtm/model/dnssec.h"

#include <string.h>

enum dns_zone_signing dns_zone_signing_of(const struct gtm_dnssec *dnssec)
{
    if (!dnssec->sign)
        return DNS_ZONE_UNSIGNED;
    return dnssec->mode == GTM_DNSSEC_KEEP ? DNS_ZONE_SIGNATURES_KEPT : DNS_ZONE_SIGNED_HERE;
}

/* An error in a file, a warning in a copy. Returns false. */
static bool leave_out(struct dns__build *b, const struct dns_record *r, const char *why,
                      const char *mend)
{
    gtm_diags_add(b->diags, b->dynamics_win ? GTM_SEV_WARNING : GTM_SEV_ERROR, r->file, r->line,
                  r->col, "%s: %s", why, b->dynamics_win ? "it is left out" : mend);
    return false;
}

bool dns__signing_takes(struct dns__build *b, const struct dns_record *r)
{
    bool top = dns_name_len(r->owner) == b->origin_len;
    char type[DNS_TYPE_TEXT_MAX];

    if (top && r->type == DNS_TYPE_DS)
        return leave_out(b, r, "a DS record at the zone's top belongs into the parent zone",
                         "remove it here, and give it to the registrar");
    if (!top && r->type == DNS_TYPE_NS && memcmp(r->owner, "\1*", 2) == 0) /* RFC 4592 4.2 */
        return leave_out(b, r,
                         "NS at a wildcard makes the names that it covers bogus in a signed zone",
                         "delegate each name by itself");
    if (b->signing != DNS_ZONE_SIGNED_HERE || !dns__signers_type(r->type, top))
        return true;
    if (b->dynamics_win || b->told_signed)
        return false;
    b->told_signed = r->type == DNS_TYPE_RRSIG;
    if (b->told_signed)
        gtm_diags_add(b->diags, GTM_SEV_ERROR, r->file, r->line, r->col,
                      "the zone is signed by someone else, and dnssec says to sign it here: name "
                      "the unsigned zone file, or set dnssec.mode to keep");
    else
        gtm_diags_add(
            b->diags, GTM_SEV_WARNING, r->file, r->line, r->col,
            "%s is left out, as the zone is signed here: remove it%s", dns_type_text(r->type, type),
            r->type == DNS_TYPE_DNSKEY ? "; another signer's keys go into dnssec.other_signers"
                                       : "");
    return false;
}

/* Nothing but an NSEC3 record and its signatures. */
static bool is_hash(const struct dns__build *b, const struct dns__bnode *node)
{
    bool nsec3 = false;

    for (uint32_t r = node->first; r != DNS__NONE; r = b->recs[r].next) {
        if (b->recs[r].type != DNS_TYPE_NSEC3 && b->recs[r].type != DNS_TYPE_RRSIG)
            return false;
        nsec3 |= b->recs[r].type == DNS_TYPE_NSEC3;
    }
    return nsec3;
}

void dns__signing_check(struct dns__build *b, size_t index)
{
    struct dns__bnode *node = &b->nodes[index];
    char text[DNS_NAME_TEXT_MAX];

    if (index == 0)
        return;
    b->nodes[node->parent].flags &= (uint16_t)~DNS_NODE_HASHED;
    if (node->parent == 0 && is_hash(b, node))
        node->flags |= DNS_NODE_HASHED;
    if (!b->dynamics_win || (node->cut == DNS__NONE && !node->below_dname))
        return; /* in a file they are refused anyway */
    for (uint32_t r = node->first; r != DNS__NONE; r = b->recs[r].next) {
        if (b->recs[r].rdata != NULL)
            continue;
        dns__build_say(b, GTM_SEV_ERROR, &b->recs[r],
                       "dynamic name %s lies %s of the primary, where a signed zone cannot prove "
                       "it: remove one of the two",
                       dns_name_text(node->name, text),
                       node->below_dname ? "below a DNAME" : "at or below a delegation");
        return;
    }
}
