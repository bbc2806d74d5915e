/* SPDX-License-Identifier: Apache-2.0
 *
 * The memory of a dns_signed, for signed.c and dns/sign only.
 *
 *     signed    for each key two tables: `main`, and `recent` with the sets drawn since main was
 * made table     shards, chosen by the first bits of a signature's id shard     signatures in order
 * of their ids, then where each bucket of them starts
 *
 * A shard is filled, sealed, and from then on immutable and counted: tables share those that an
 * edit or a renewal has not touched. Times are serial numbers (RFC 4034 3.1.5).
 */
#ifndef DNS_PROOF_SIGS_H
#define DNS_PROOF_SIGS_H

#include "dns/proof/signed.h"
#include "dns/wire/hash64.h"

#include <stdatomic.h>

#define DNS__SHARD_BITS_MAX 10
#define DNS__SHARDS_MAX     (1u << DNS__SHARD_BITS_MAX)
#define DNS__SHARD_SIGS_MAX 65535u
#define DNS__COVERS_MASK    0xffffffffffffu

struct __attribute__((packed)) dns__sig {
    uint64_t id;
    uint64_t covers; /* 48 bits of a hash of owner and set; above them, days that it lasts longer */
    uint32_t made_s;
    uint8_t data[];
};

struct dns__shard {
    atomic_uint refs;
    atomic_uint count; /* rises while it is filled */
    uint32_t room;
    uint32_t first_end_s, renew_s, newest_s;
    uint64_t print; /* of its signatures' octets */
    uint8_t sigs[];
};

struct dns__sigs {
    uint32_t sig_bytes; /* of a whole dns__sig */
    unsigned bits;
    size_t count;     /* 0 until dns__sigs_close */
    uint16_t *counts; /* those of the shards, side by side: a look-up reads no shard's head */
    struct dns__shard **shards; /* 1 << bits, each NULL when empty; NULL: no table */
};

struct dns__key_sigs {
    uint8_t ds[DNS_DS_BYTES]; /* says which key */
    uint16_t tag;
    uint8_t algorithm;
    bool signs_keys, signs_zone;
    struct dns__sigs main, recent;
};

struct dns_signed {
    size_t keys_count;
    struct dns__key_sigs keys[DNS_KEYSET_MAX];
    atomic_int refs;
    struct dns_chain *chain; /* NULL: it was read, and only lends */
    struct dns_signed_info info;
    int64_t
        newest_pass_s;   /* the latest time that a pass has gone by, from that which made main on */
    uint64_t lent_print; /* of the `saved` that main was made with */
    uint64_t made_with;  /* a hash of what main would be different for, the chain apart */
    uint64_t *drawn_prints; /* by slot: of drawn sets that have all their signatures */
    size_t slots;
};

static inline uint64_t dns__sig_id(uint64_t owner_hash, uint64_t set_key)
{
    return dns__mix64(owner_hash + dns__mix64(set_key));
}

static inline bool dns__before(uint32_t a_s, uint32_t b_s)
{
    return a_s - b_s >= 0x80000000u;
}

static inline uint32_t dns__sig_until_s(const struct dns__sig *sig)
{
    return sig->made_s + DNS_SIGN_VALID_S + (uint32_t)(sig->covers >> 48) * 86400u;
}

uint32_t dns__sig_renew_s(const struct dns__sig *sig);

static inline size_t dns__shard_of(unsigned bits, uint64_t id)
{
    return (size_t)(id >> 32 << bits >> 32);
}

static inline uint32_t dns__shard_count(const struct dns__shard *shard)
{
    return shard ? atomic_load_explicit(&shard->count, memory_order_relaxed) : 0;
}

static inline const struct dns__sig *dns__shard_sig(const struct dns__sigs *table,
                                                    const struct dns__shard *shard, size_t i)
{
    return (const struct dns__sig *)(const void *)(shard->sigs + i * table->sig_bytes);
}

/* NULL: not there. */
const struct dns__sig *dns__sigs_find(const struct dns__sigs *table, uint64_t id);
void dns__sigs_aim(const struct dns__sigs *table, uint64_t id);

/* A table of empty shards. GTM_ENOMEM. */
int dns__sigs_init(struct dns__sigs *table, uint32_t sig_bytes, unsigned bits) GTM_MUST_CHECK;
int dns__sigs_share(struct dns__sigs *table, const struct dns__sigs *from) GTM_MUST_CHECK;
/* When all its shards are sealed; before that nothing is found. */
void dns__sigs_close(struct dns__sigs *table);
void dns__sigs_fini(struct dns__sigs *table);
uint64_t dns__sigs_print(const struct dns__sigs *table);

/* room: 1 to DNS__SHARD_SIGS_MAX. NULL: out of memory. */
struct dns__shard *dns__shard_new(const struct dns__sigs *table, uint32_t room);
struct dns__shard *dns__shard_ref(struct dns__shard *shard); /* NULL is fine */
void dns__shard_unref(struct dns__shard *shard);             /* NULL is fine */
/* Into a shard that is not sealed, from any thread. False: it has no room. */
bool dns__sigs_put(struct dns__sigs *table, const struct dns__sig *sig) GTM_MUST_CHECK;
/* Sorts and seals it. Of those that have one id and cover different things none stays: they are
 * added to *clashes. GTM_ENOMEM. */
int dns__shard_sort(const struct dns__sigs *table, struct dns__shard *shard,
                    size_t *clashes) GTM_MUST_CHECK;
/* Seals what is in order already. False: it is not, or does not belong at that place. */
bool dns__shard_seal(const struct dns__sigs *table, struct dns__shard *shard, size_t place);

/* Quick, not cryptographic; the same in all versions. */
uint64_t dns__sigs_hash(uint64_t seed, const void *data, size_t len);

/* Empty, with one reference. NULL: out of memory. */
struct dns_signed *dns__signed_new(void);
/* Works out the counts, and the times of info near to now_s. */
void dns__signed_sum(struct dns_signed *signed_, int64_t now_s);
/* NULL: it has nothing of that key, or is NULL itself. */
const struct dns__key_sigs *dns__signed_key(const struct dns_signed *signed_,
                                            const uint8_t ds[DNS_DS_BYTES]);

#endif
