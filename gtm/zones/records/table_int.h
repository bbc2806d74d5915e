/* SPDX-License-Identifier: Apache-2.0
 *
 * The pure parts of gtm/zones/records: the sets of a zone, their form in the store, and what a
 * change makes of them.
 *
 *     records/<zone>/head          {"v":1,"version":7,"first":3,"last":5,"sets":2,"sum":HEX}
 *     records/<zone>/000000000005 {"v":1,"sets":[[NAME,TYPE,TTL,OWNER,MS,NOTE,[HEX…]],[NAME,TYPE]]}
 *
 * The pages from first to last, read in their order, give the sets; an entry of two members removes
 * one. A change writes new pages, so its size does not depend on the zone's, and takes the oldest
 * along when too much of what is stored is outdated. Every commit is guarded by the head, which
 * says what the pages must add up to. It stays when the last set goes, for `version` is part of the
 * zone's serial.
 */
#ifndef GTM_ZONES_RECORDS_TABLE_INT_H
#define GTM_ZONES_RECORDS_TABLE_INT_H

#include "gtm/zones/records/records.h"

#define RECORDS__PREFIX     "records/"
#define RECORDS__HEAD       "head"
#define RECORDS__PAGE_BYTES (128u << 10)
#define RECORDS__WRITES_MAX 16u  /* pages of one commit */
#define RECORDS__DROPS_MAX  100u /* the same */

/* --- table.c --- */

/* Immutable, counted, any thread. Without rdatas it stands for a removal. */
struct records__set {
    struct gtm_record_set is;
    atomic_int refs;
    uint32_t bytes; /* of its entry in a page, and the hash of that */
    uint64_t print;
};
/* Copies all of it, and lowers the name. NULL: out of memory. */
struct records__set *records__set_new(const struct gtm_record_set *from);
struct records__set *records__set_ref(struct records__set *set); /* NULL is fine for both */
void records__set_unref(struct records__set *set);
int records__compare(const struct records__set *set, const uint8_t *name, uint16_t type);
/* Within the bounds of records.h, and with rdata of its type? */
int records__set_check(const struct gtm_record_set *set, struct gtm_error *err) GTM_MUST_CHECK;

/* A growing list with a reference on each. Zero-initialise. */
struct records__list {
    struct records__set **sets;
    size_t count, cap;
};
/* Takes the reference, also when it fails. set NULL: GTM_ENOMEM. */
int records__list_add(struct records__list *list, struct records__set *set) GTM_MUST_CHECK;
void records__list_fini(struct records__list *list);

/* Sorted by name and type. Immutable once it is shown; counted as its overlay. */
struct records__table {
    struct gtm_overlay overlay;
    uint64_t sum; /* of all prints */
    size_t bytes;
    struct records__holder *holder; /* has the references on its sets */
};
/* For these, table NULL is an empty one. */
size_t records__count(const struct records__table *table);
struct records__set *records__at(const struct records__table *table, size_t i);
size_t records__seek(const struct records__table *table, const uint8_t *name, uint16_t type);
struct records__set *records__find(const struct records__table *table, const uint8_t *name,
                                   uint16_t type);
/* A new table: that one after these entries, in their order. NULL: out of memory. */
struct records__table *records__apply(const struct records__table *table,
                                      const struct records__list *entries);
void records__table_unref(struct records__table *table); /* NULL is fine */

/* --- pages.c --- */

struct records__head {
    uint64_t version, first, last, sets, sum;
};
struct records__page {
    uint64_t number;
    const char *text;
    size_t len;
};
/* What the store has of a zone; borrowed. */
struct records__stored {
    const uint8_t *apex;
    struct records__head head;
    const struct records__page *pages; /* ascending; also those outside first and last */
    size_t count;
};

void records__entry_print(const struct gtm_record_set *set, struct gtm_buf *out);
/* These two: GTM_ECORRUPT, GTM_EUNSUPPORTED, GTM_ENOMEM. */
int records__head_parse(const char *text, size_t len, struct records__head *ret,
                        struct gtm_error *err) GTM_MUST_CHECK;
int records__page_parse(const struct records__page *page, const uint8_t *apex,
                        struct records__list *entries, struct gtm_error *err) GTM_MUST_CHECK;
/* The table of what is stored. known (may be NULL) is that of the pages up to known_last, and saves
 * reading them. With GTM_ECORRUPT or GTM_EUNSUPPORTED *ret has what could be read; with GTM_ENOMEM
 * it is NULL. */
int records__read(const struct records__stored *stored, const struct records__table *known,
                  uint64_t known_last, struct records__table **ret,
                  struct gtm_error *err) GTM_MUST_CHECK;

/* One commit. */
struct records__plan {
    struct records__head head;
    char *head_text;
    struct gtm_buf writes[RECORDS__WRITES_MAX]; /* the last is page head.last */
    size_t writes_count;
    uint64_t drops[RECORDS__DROPS_MAX];
    size_t drops_count;
};
/* For the table that `entries` (sorted, each once; may be empty) make of `table`, which is what is
 * stored. With `anew` nothing stays of that, nor is it read. Errors as above. */
int records__plan(const struct records__stored *stored, const struct records__table *table,
                  const struct records__list *entries, uint64_t version, bool anew,
                  struct records__plan *ret, struct gtm_error *err) GTM_MUST_CHECK;
void records__plan_fini(struct records__plan *plan);
/* Is a commit without entries worth it? */
bool records__untidy(const struct records__stored *stored, const struct records__table *table);

/* --- decide.c --- */

struct records__ground {
    const uint8_t *apex;
    const struct dns_zone *zone; /* without overlay. NULL: it takes none; sets can only go */
    const struct records__table *table;
    size_t other_bytes; /* of all other zones */
    int64_t now_ms;
    uint64_t signatures_most; /* see gtm_signer_room */
};
struct records__edit {
    struct records__set *before, *after; /* references; one may be NULL */
    struct records__set *key;            /* a reference on any set of that name and type */
    size_t step;
};
struct records__decision {
    enum gtm_records_end end; /* GTM_RECORDS_DONE: it may be done */
    size_t step;
    struct gtm_error err;
    struct records__edit *edits; /* sorted; with DONE only those that differ */
    size_t count, cap;
    bool empties; /* no set is left */
};
/* Names of the change are in lower case. Then records__decision_fini. */
void records__decide(const struct records__ground *ground, const struct gtm_records_change *change,
                     struct records__decision *ret);
void records__decision_fini(struct records__decision *decision);
/* Sets its end and error. Returns false. */
bool records__refuse(struct records__decision *d, enum gtm_records_end end, const char *fmt, ...)
    GTM_PRINTF(3, 4);
/* What is to be written for it. GTM_ENOMEM. */
int records__entries(const struct records__decision *d, struct records__list *ret) GTM_MUST_CHECK;

/* --- texts.c --- */

struct records__clash {
    enum gtm_records_end end;
    const char *why, *mend;
};
const struct records__clash *records__clash_of(enum dns_overlay_clash clash);
#define RECORDS__LABEL_BYTES (DNS_NAME_TEXT_MAX + 20)
/* "a.example.com. TXT". Returns out. */
const char *records__label(const uint8_t *name, uint16_t type, char out[RECORDS__LABEL_BYTES]);

#endif
