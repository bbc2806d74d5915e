/* SPDX-License-Identifier: Apache-2.0
 *
 * One zone, compiled: immutable after dns_zone_finish, counted, shared between views. Every name
 * (empty non-terminals too) is a node in a hash table over whole names; its record sets are wire
 * images ready to be copied. Dynamic names are nodes whose set of a type points to a *slot*, a
 * number that the view turns into a steering table, so that a change of health never touches a
 * zone. Building: one thread. Reading: any thread, no locks.
 */
#ifndef DNS_ZONE_ZONE_H
#define DNS_ZONE_ZONE_H

#include "dns/wire/name.h"
#include "gtm/base/diag.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dns_zone;

/* A dynamic name to put into the zone. */
struct dns_zone_dynamic {
    const char *name;      /* relative to the zone, "@" or "*.x" allowed */
    const uint16_t *types; /* each of a kind that can be steered (dns/answer/steer.h) */
    size_t types_count;
    uint32_t slot;    /* < slot_count given to dns_zone_load */
    const char *file; /* where it was configured, for messages; may be NULL */
    unsigned line, col;
};

enum dns_zone_signing {
    DNS_ZONE_UNSIGNED = 0,
    DNS_ZONE_SIGNED_HERE, /* a signer's records are left out; a file with signatures is refused */
    DNS_ZONE_SIGNATURES_KEPT /* records that a dynamic name stands for are its placeholders */
};
struct gtm_dnssec;
enum dns_zone_signing dns_zone_signing_of(const struct gtm_dnssec *dnssec);

struct dns_zone_spec {
    const char *origin; /* text, with or without the final dot */
    const char *path;   /* zone file */
    const struct dns_zone_dynamic *dynamics;
    size_t dynamics_count;
    uint32_t slot_count;
    bool dynamics_win; /* a copy of what is kept elsewhere: records that cannot be served, or not
                          beside a dynamic name, are left out; else they are errors. At and below
                          a delegation dynamic names answer, and the rest is referred */
    enum dns_zone_signing signing;
};

/* The text of a zone whose records are not here yet. */
#define DNS_ZONE_NOTHING "@ 0 SOA . . 0 3600 600 86400 0\n@ 0 NS .\n"

/* Reads, checks and compiles. NULL when any error was found; diags then has all of them, in either
 * case the warnings. Checked: exactly one SOA at the top and nowhere else, NS at the top, no name
 * outside the zone, CNAME alone, one DNAME and nothing below it, equal TTLs in a set (warning;
 * lowest used), glue for delegations inside the zone, dynamic types not also static, no dynamic
 * name at or below a delegation. Returns one reference. May take long: worker threads only. */
struct dns_zone *dns_zone_load(const struct dns_zone_spec *spec, struct gtm_diags *diags);
/* The same from memory (tests, fuzzing, `zone check -`). */
struct dns_zone *dns_zone_load_text(const struct dns_zone_spec *spec, const char *text, size_t len,
                                    struct gtm_diags *diags);

struct dns_zone *dns_zone_ref(struct dns_zone *zone);
void dns_zone_unref(struct dns_zone *zone); /* NULL is fine */

struct dns_zone_info {
    const uint8_t *apex; /* wire, lower case */
    uint32_t serial;
    size_t names, records, dynamics, bytes;
    size_t hidden; /* of the records: those that were left out (dynamics_win), and are not here */
    uint32_t slot_count;
    uint32_t longest_ttl_s; /* of the static records */
    bool is_signed;         /* it has signatures, and was loaded as DNS_ZONE_UNSIGNED: see below */
    uint32_t signed_at;     /* the line of the first, 0 = in an included file */
};
/* What that means: resolvers that validate find no signatures where the parent promises them. */
#define DNS_ZONE_SIGNED_WHY                                                                      \
    "the zone is signed with DNSSEC, and its signatures are not served: while its parent has a " \
    "DS record, resolvers that validate answer SERVFAIL for all of it"
void dns_zone_info(const struct dns_zone *zone, struct dns_zone_info *ret_info);

/* Walks all static records and dynamic markers (type, slot ≥ 0; rdata NULL) in no particular order,
 * for `zone show`, export and transfers. A nonzero return stops. */
typedef int (*dns_zone_walk_fn)(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                                const uint8_t *rdata, uint16_t rdlen, int64_t slot);
int dns_zone_walk(const struct dns_zone *zone, dns_zone_walk_fn fn, void *ctx);

/* What another version of a zone has lost: static records by name and type, whatever their content,
 * without the SOA and the NS at the top, which every zone has. A type that a dynamic name answers
 * in `now` is not lost. */
struct dns_zone_loss {
    size_t had, lost; /* records */
};
void dns_zone_compare(const struct dns_zone *before, const struct dns_zone *now,
                      struct dns_zone_loss *ret);

/* All static records as zone text, SOA first: new, NUL-terminated; dns_zone_load_text takes it
 * back. GTM_ENOMEM, GTM_ELIMIT (too large for a zone file). */
int dns_zone_text(const struct dns_zone *zone, char **ret_text, size_t *ret_len,
                  struct gtm_error *err) GTM_MUST_CHECK;

/* The zone's SOA record: its rdata (uncompressed) and TTL. Returns the octets written. */
#define DNS_SOA_RDATA_MAX (2 * DNS_NAME_MAX + 20)
size_t dns_zone_soa(const struct dns_zone *zone, uint8_t out[DNS_SOA_RDATA_MAX],
                    uint32_t *ret_ttl_s);

/* What a name has of a type, wildcards included (RFC 4592), but no CNAME followed; for aliases and
 * explain. The answer path has a faster way of its own (dns/answer/query.c, dns/answer/answer.c).
 */
enum dns_zone_what {
    DNS_ZONE_MISSING = 0, /* no such name */
    DNS_ZONE_NODATA,      /* the name is there, the type is not */
    DNS_ZONE_RECORDS,
    DNS_ZONE_DYNAMIC,       /* slot */
    DNS_ZONE_CNAME,         /* target */
    DNS_ZONE_DYNAMIC_CNAME, /* slot */
    DNS_ZONE_DNAME,         /* below one */
    DNS_ZONE_DELEGATED      /* at or below a cut */
};
struct dns_zone_found {
    enum dns_zone_what what;
    uint32_t slot;
    uint32_t ttl_s;
    uint8_t target[DNS_NAME_MAX]; /* wire */
    const void *image;            /* private: RECORDS */
};
/* `name` is wire, any case, at or below the apex. */
void dns_zone_look(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                   struct dns_zone_found *ret);
/* The static records of exactly this name, also at or below a delegation (NS, DS and glue):
 * RECORDS, or MISSING. */
void dns_zone_look_exact(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                         struct dns_zone_found *ret);
/* Copies the rdata of RECORDS of type A or AAAA after one another, at most `room` octets. Returns
 * how many records there are. */
size_t dns_zone_addresses(const struct dns_zone_found *found, uint8_t *out, size_t room);
/* Copies the rdata of record i of RECORDS, names not compressed. Returns its octets; 0 behind the
 * last, and for one of over 1024 octets. */
#define DNS_ZONE_RDATA_BYTES (1024 + 2 * DNS_NAME_MAX)
size_t dns_zone_rdata(const struct dns_zone *zone, const struct dns_zone_found *found, size_t i,
                      uint8_t out[DNS_ZONE_RDATA_BYTES]);

/* The slot that a question for (name, type) reaches in the zone, wildcards included (RFC 4592), but
 * no CNAME followed; -1 when that is no dynamic name. `name` is wire, any case, at or below the
 * apex. For explain. */
int64_t dns_zone_slot(const struct dns_zone *zone, const uint8_t *name, uint16_t type);

#endif
