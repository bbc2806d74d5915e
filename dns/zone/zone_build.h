/* SPDX-License-Identifier: Apache-2.0
 *
 * The zone compiler's working memory, shared by dns/zone/zone_build.c (collect, lay out),
 * dns/zone/zone_image.c (records → wire images) and dns/zone/zone_check.c (what a zone may
 * contain). Lives for one dns_zone_load only; one thread.
 */
#ifndef DNS_ZONE_ZONE_BUILD_H
#define DNS_ZONE_ZONE_BUILD_H

#include "dns/zone/zone_memory.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/diag.h"

#define DNS__NONE UINT32_MAX

struct dns__rec {
    const uint8_t *rdata; /* NULL: dynamic, `ttl` is the slot */
    const char *file;
    uint32_t next, ttl, line;
    uint16_t type, rdlen, col;
    bool dropped; /* a duplicate, or hidden by a dynamic name */
};

struct dns__bnode {
    const uint8_t *name; /* canonical, padded */
    uint64_t hash;
    uint32_t first;  /* record, DNS__NONE = none */
    uint32_t last;   /* record; without any: a node whose name ends in this one's, or DNS__NONE */
    uint32_t parent; /* DNS__NONE for the top */
    uint32_t cut;    /* topmost delegation at or above, DNS__NONE = none */
    uint32_t place;  /* in the block, once laid out; 0 = it needs no node there */
    uint16_t flags;
    uint8_t len;
    /* copies: a dynamic name stands here or below; a DNAME above; the zone does without it */
    bool steered, below_dname, gone;
};

struct dns__chunk;

struct dns__build {
    struct gtm_diags *diags;
    const char *path;
    uint8_t origin[DNS_NAME_MAX + DNS_HASH_PAD];
    unsigned origin_len, origin_labels;

    struct dns__bnode *nodes; /* [0] = the top; parents come before children */
    size_t nodes_count, nodes_cap;
    uint32_t *table; /* node + 1 within table_mask, a tag above it; 0 = free */
    uint64_t table_mask;
    struct dns__rec *recs;
    size_t recs_count, recs_cap;
    struct dns__chunk *chunks;
    const char *last_file; /* the interned copy of the last record's file */
    size_t dynamics, hidden;
    bool dynamics_win; /* struct dns_zone_spec */
    enum dns_zone_signing signing;
    bool told_signed;
    uint32_t serial;
    bool is_signed; /* and where: struct dns_zone_info */
    uint32_t signed_at;

    uint64_t glue_branches; /* struct dns_zone */
    bool for_patches;       /* the block gets spare room */
    uint8_t *block;         /* the zone's memory, growing */
    size_t block_len, block_cap;
    int failed; /* GTM_ENOMEM or GTM_ELIMIT, sticky */
};

/* As dns_zone_load, of the records that feed adds by the two functions below. It returns as
 * dns_zonefile_parse. */
typedef int dns__feed_fn(struct dns__build *b, void *ctx);
struct dns_zone *dns__zone_make(const struct dns_zone_spec *spec, dns__feed_fn *feed, void *ctx,
                                struct gtm_diags *diags);
/* Failures are in b->failed. */
void dns__build_record(struct dns__build *b, const struct dns_record *record);
struct dns__rec *dns__build_slot(struct dns__build *b, const uint8_t *owner, uint16_t type,
                                 uint32_t slot);

/* The same for overlay.c and overlay_patch.c. They add the zone's own records at a node, and a set
 * if it fits; and make the zone with the overlay's name and settings. */
struct dns_overlay;
struct dns_overlay_set;
void dns__overlay_feed_node(struct dns__build *b, const struct dns_overlay *overlay,
                            const struct dns_node *node);
bool dns__overlay_feed_set(struct dns__build *b, const struct dns_overlay *overlay,
                           const struct dns_overlay_set *set);
struct dns_zone *dns__overlay_make(const struct dns_overlay *overlay, dns__feed_fn *feed, void *ctx,
                                   struct gtm_error *err);

/* A bit that is the same for all names that end in the same label below the top. hashes: of
 * dns__hash_name; depth: the name's labels below the top. */
static inline uint64_t dns__branch_bit(const uint64_t *hashes, unsigned depth)
{
    return UINT64_C(1) << (hashes[depth > 0 ? depth - 1 : 0] & 63);
}

/* The node of a canonical, padded name of the zone, or DNS__NONE. */
uint32_t dns__build_find(const struct dns__build *b, const uint8_t *name, unsigned len);

/* Whose records are those of such a name: its own node, else the wildcard that covers it (RFC 4592
 * 3.3.1), else DNS__NONE. */
uint32_t dns__build_covering(const struct dns__build *b, const uint8_t *name, unsigned len);

/* Reports about a record. */
void dns__build_say(struct dns__build *b, enum gtm_severity severity, const struct dns__rec *rec,
                    const char *fmt, ...) GTM_PRINTF(4, 5);

/* All checks; marks duplicates as dropped, sets node flags and cuts, evens out TTLs. Errors are in
 * b->diags. */
void dns__zone_check(struct dns__build *b);

/* Before the checks of a copy from elsewhere: leaves out what they would refuse (zone_copy.c). */
void dns__zone_copy(struct dns__build *b);
/* The part of it that placeholders need. */
void dns__give_way(struct dns__build *b, const struct dns__bnode *node);

/* Of a zone that is served signed (zone_signing.c): does the record come into it? And the checks of
 * a node, after the others and after its parent's. */
bool dns__signing_takes(struct dns__build *b, const struct dns_record *record);
void dns__signing_check(struct dns__build *b, size_t index);

/* Types that may stand beside a CNAME. */
bool dns__beside_cname(uint16_t type);

/* Appends the image of all records of one type at a node; returns its place (0 = failed, see
 * b->failed). */
uint32_t dns__image_set(struct dns__build *b, const struct dns__bnode *node, uint16_t type);
/* The SOA for negative answers (RFC 2308 3): owner = the zone's top, TTL = min(TTL, MINIMUM). */
uint32_t dns__image_negative_soa(struct dns__build *b);
/* Addresses of a delegation's name servers as far as this zone has them; 0 when there are none. */
uint32_t dns__image_glue(struct dns__build *b, const struct dns__bnode *cut);
/* Appends zeroed room; NULL after a failure. *ret_place is in units of eight octets. */
void *dns__block_add(struct dns__build *b, size_t len, uint32_t *ret_place);

static inline struct dns__rec *dns__first_rec(const struct dns__build *b,
                                              const struct dns__bnode *node)
{
    return node->first == DNS__NONE ? NULL : &b->recs[node->first];
}

static inline struct dns__rec *dns__next_rec(const struct dns__build *b, const struct dns__rec *rec)
{
    return rec->next == DNS__NONE ? NULL : &b->recs[rec->next];
}

#endif
