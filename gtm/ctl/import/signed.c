/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds out whether a zone is signed, and says what keeps it valid. See draft_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/import/draft_int.h"

void import__signed(struct draft *d, struct zone *zone, struct place at)
{
    static const char *const ways[] = {
        [IMPORT_GDNSD] = "KEYFILE",
        [IMPORT_BIND] = "KEYFILE, with each of its K*.private files",
        [IMPORT_POWERDNS] =
            "KEYFILE, with the keys of pdnsutil export-zone-key and export-zone-dnskey"};
    const char *bare = import__bare(d, zone->name);

    if (zone->sign)
        return;
    zone->sign = true;
    import__say(
        d, IMPORT_HAND, at,
        "zone %s is signed, and validating resolvers will refuse gtm's answers unless the parent's "
        "DS names gtm's key. Before gtm answers, %s follow docs/guides/dnssec-move.md",
        bare,
        d->source == IMPORT_ROUTE53
            ? "since Route 53 exports no keys,"
            : import__textf(d, "run gtmctl zone sign %s --import %s. Without the private keys,",
                            bare, ways[d->source]));
    import__once(d, at,
                 "a signer may serve a higher SOA serial than its zone file has: raise the "
                 "imported serial above the served one, or secondaries will not follow gtm");
}

void import__secured(struct draft *d, const char *owner, struct place at)
{
    import__put(d, d->secured, owner, memcpy(import__alloc(d, sizeof(at)), &at, sizeof(at)));
}

/* Looks for the signature of the SOA, in either format that BIND writes. */
static bool has_signature(const char *data, size_t len)
{
    static const char raw[] = {0, 1, 0, 46, 0, 6}; /* class, type and the type that is covered */

    for (const char *p = data; (p = strstr(p, "RRSIG")) != NULL; p++)
        if (strncmp(p + 5 + strspn(p + 5, " \t"), "SOA ", 4) == 0)
            return true;
    return memmem(data, len, raw, sizeof(raw)) != NULL;
}

void import__secondary(struct draft *d, struct zone *zone, const char *copy)
{
    const char *bare = import__bare(d, zone->name);
    struct gtm_error err = {0};
    char *data = NULL;
    size_t len = 0;
    bool known = copy != NULL && d->read_bytes <= IMPORT_MAX_BYTES &&
                 d->files->read(copy, IMPORT_FILE_MAX_BYTES, &data, &len, &err) == GTM_OK &&
                 len > 0;

    zone->sign = zone->keep = known && has_signature(data, len);
    d->read_bytes += len;
    gtm_free(data);
    if (!known)
        import__say(d, IMPORT_HAND, zone->at,
                    "zone %s may come signed, which only BIND's copy of it would tell. If its "
                    "primary has a DNSKEY for it, add dnssec: {sign: true, mode: keep}, or "
                    "validating resolvers will refuse gtm's answers",
                    bare);
    else if (zone->keep)
        import__say(
            d, IMPORT_NOTE, zone->at,
            "zone %s comes signed, so it gets dnssec: {sign: true, mode: keep} and needs no key of "
            "gtm. Its primary must not use NSEC3 iterations or opt-out (docs/reference/dnssec.md)",
            bare);
}
