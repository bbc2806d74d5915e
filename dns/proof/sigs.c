/* SPDX-License-Identifier: Apache-2.0
 *
 * Tables of signatures. A shard has as many buckets as signatures, and two octets for each: few
 * enough to stay in the processor's cache, so that a look-up waits for the signature alone.
 */
#include "dns/proof/sigs.h"

#include "gtm/base/mem.h"

#include <string.h>

/* Signatures are due in batches, by the first bits of their ids and at fixed times: whenever they
 * were made, a renewal touches few shards, and all nodes renew the same ones together. */
#define BATCH_BITS 6
#define BATCH_S    2400u
#define ROUND_S    (BATCH_S << BATCH_BITS)

uint32_t dns__sig_renew_s(const struct dns__sig *sig)
{
    uint32_t earliest_s = sig->made_s + DNS_SIGN_RENEW_S;
    uint32_t turn_s = (uint32_t)dns__shard_of(BATCH_BITS, sig->id) * BATCH_S;

    return earliest_s + (turn_s + ROUND_S - earliest_s % ROUND_S) % ROUND_S;
}

static inline size_t bucket_of(unsigned bits, uint64_t id, size_t count)
{
    return (size_t)((id << bits >> 32) * count >> 32);
}

/* The signatures [ret[0], ret[1]) of the shard are those among which the id would be. */
static inline const struct dns__shard *bucket(const struct dns__sigs *table, uint64_t id,
                                              uint16_t ret[2])
{
    if (table->count == 0)
        return NULL;
    size_t place = dns__shard_of(table->bits, id), count = table->counts[place];
    const struct dns__shard *shard = table->shards[place];
    if (count == 0)
        return NULL;
    memcpy(ret, shard->sigs + count * table->sig_bytes + 2 * bucket_of(table->bits, id, count), 4);
    return shard;
}

const struct dns__sig *dns__sigs_find(const struct dns__sigs *table, uint64_t id)
{
    uint16_t range[2];
    const struct dns__shard *shard = bucket(table, id, range);

    if (!shard)
        return NULL;
    for (size_t i = range[0]; i < range[1]; i++) {
        const struct dns__sig *sig = dns__shard_sig(table, shard, i);
        if (sig->id == id)
            return sig;
    }
    return NULL;
}

void dns__sigs_aim(const struct dns__sigs *table, uint64_t id)
{
    uint16_t range[2];
    const struct dns__shard *shard = bucket(table, id, range);

    if (!shard || range[0] == range[1])
        return;
    const uint8_t *first = (const uint8_t *)dns__shard_sig(table, shard, range[0]);
    size_t bytes = (size_t)(range[1] - range[0]) * table->sig_bytes;
    for (size_t at = 0; at < bytes && at < 256; at += 64)
        __builtin_prefetch(first + at);
    __builtin_prefetch(first + bytes - 1);
}

int dns__sigs_init(struct dns__sigs *table, uint32_t sig_bytes, unsigned bits)
{
    *table = (struct dns__sigs){.sig_bytes = sig_bytes, .bits = bits};
    table->shards = gtm_calloc((size_t)1 << bits, sizeof(struct dns__shard *) + sizeof(uint16_t));
    if (!table->shards)
        return GTM_ENOMEM;
    table->counts = (uint16_t *)(void *)(table->shards + ((size_t)1 << bits));
    return GTM_OK;
}

void dns__sigs_close(struct dns__sigs *table)
{
    table->count = 0;
    for (size_t i = 0; table->shards && i < (size_t)1 << table->bits; i++)
        table->count += table->counts[i] = (uint16_t)dns__shard_count(table->shards[i]);
}

int dns__sigs_share(struct dns__sigs *table, const struct dns__sigs *from)
{
    int rc = dns__sigs_init(table, from->sig_bytes, from->bits);

    if (rc || !from->shards)
        return rc;
    for (size_t i = 0; i < (size_t)1 << from->bits; i++)
        table->shards[i] = dns__shard_ref(from->shards[i]);
    dns__sigs_close(table);
    return GTM_OK;
}

void dns__sigs_fini(struct dns__sigs *table)
{
    for (size_t i = 0; table->shards && i < (size_t)1 << table->bits; i++)
        dns__shard_unref(table->shards[i]);
    gtm_free(table->shards);
    table->shards = NULL;
    table->count = 0;
}

uint64_t dns__sigs_print(const struct dns__sigs *table)
{
    uint64_t print = 0;

    for (size_t i = 0; table->shards && i < (size_t)1 << table->bits; i++)
        if (dns__shard_count(table->shards[i]))
            print = dns__mix64(print + table->shards[i]->print);
    return print;
}

struct dns__shard *dns__shard_new(const struct dns__sigs *table, uint32_t room)
{
    struct dns__shard *shard =
        gtm_malloc(sizeof(*shard) + (size_t)room * table->sig_bytes + 2 * ((size_t)room + 1));

    if (!shard)
        return NULL;
    memset(shard, 0, sizeof(*shard));
    atomic_init(&shard->refs, 1);
    shard->room = room;
    return shard;
}

struct dns__shard *dns__shard_ref(struct dns__shard *shard)
{
    if (shard)
        atomic_fetch_add_explicit(&shard->refs, 1, memory_order_relaxed);
    return shard;
}

void dns__shard_unref(struct dns__shard *shard)
{
    if (shard && atomic_fetch_sub_explicit(&shard->refs, 1, memory_order_acq_rel) == 1)
        gtm_free(shard);
}

bool dns__sigs_put(struct dns__sigs *table, const struct dns__sig *sig)
{
    struct dns__shard *shard = table->shards[dns__shard_of(table->bits, sig->id)];
    unsigned at = dns__shard_count(shard);

    do {
        if (!shard || at >= shard->room)
            return false;
    } while (!atomic_compare_exchange_weak(&shard->count, &at, at + 1));
    memcpy(shard->sigs + (size_t)at * table->sig_bytes, sig, table->sig_bytes);
    return true;
}

static void note_times(struct dns__shard *shard, const struct dns__sig *sig, bool first)
{
    uint32_t until_s = dns__sig_until_s(sig), renew_s = dns__sig_renew_s(sig);

    if (first || dns__before(until_s, shard->first_end_s))
        shard->first_end_s = until_s;
    if (first || dns__before(renew_s, shard->renew_s))
        shard->renew_s = renew_s;
    if (first || dns__before(shard->newest_s, sig->made_s))
        shard->newest_s = sig->made_s;
}

bool dns__shard_seal(const struct dns__sigs *table, struct dns__shard *shard, size_t place)
{
    size_t count = dns__shard_count(shard), next = 0;
    uint8_t *starts = shard->sigs + count * table->sig_bytes;

    for (size_t i = 0; i <= count; i++) {
        size_t own = count;
        if (i < count) {
            const struct dns__sig *sig = dns__shard_sig(table, shard, i);
            if (dns__shard_of(table->bits, sig->id) != place ||
                (i > 0 && dns__shard_sig(table, shard, i - 1)->id >= sig->id))
                return false;
            own = bucket_of(table->bits, sig->id, count);
            note_times(shard, sig, i == 0);
        }
        uint16_t start = (uint16_t)i;
        for (; next <= own; next++)
            memcpy(starts + 2 * next, &start, 2);
    }
    shard->room = 0;
    shard->print = dns__sigs_hash(count, shard->sigs, count * table->sig_bytes);
    return true;
}

/* By buckets first: ids are spread evenly, so little is left to do after that. */
static void order_of(const struct dns__sigs *table, const struct dns__shard *shard, size_t count,
                     uint32_t *ends, uint32_t *order)
{
    for (size_t i = 0; i < count; i++)
        ends[bucket_of(table->bits, dns__shard_sig(table, shard, i)->id, count) + 1]++;
    for (size_t i = 0; i < count; i++)
        ends[i + 1] += ends[i];
    for (size_t i = 0; i < count; i++)
        order[ends[bucket_of(table->bits, dns__shard_sig(table, shard, i)->id, count)]++] =
            (uint32_t)i;
    for (size_t i = 1; i < count; i++) {
        uint32_t own = order[i];
        uint64_t id = dns__shard_sig(table, shard, own)->id;
        size_t at = i;
        for (; at > 0 && dns__shard_sig(table, shard, order[at - 1])->id > id; at--)
            order[at] = order[at - 1];
        order[at] = own;
    }
}

int dns__shard_sort(const struct dns__sigs *table, struct dns__shard *shard, size_t *clashes)
{
    size_t count = atomic_load(&shard->count), kept = 0, place = 0;
    uint32_t *order = gtm_calloc(2 * count + 1, sizeof(*order));
    uint8_t *sorted = gtm_malloc(count * table->sig_bytes + 1);

    if (!order || !sorted) {
        gtm_free(order);
        gtm_free(sorted);
        return GTM_ENOMEM;
    }
    order_of(table, shard, count, order + count, order);
    for (size_t i = 0, end; i < count; i = end) {
        const struct dns__sig *sig = dns__shard_sig(table, shard, order[i]);
        bool clash = false;
        for (end = i + 1; end < count && dns__shard_sig(table, shard, order[end])->id == sig->id;
             end++)
            clash |= dns__shard_sig(table, shard, order[end])->covers != sig->covers;
        if (clash)
            *clashes += end - i;
        else
            memcpy(sorted + kept++ * table->sig_bytes, sig, table->sig_bytes);
        place = dns__shard_of(table->bits, sig->id);
    }
    memcpy(shard->sigs, sorted, kept * table->sig_bytes);
    atomic_store(&shard->count, (unsigned)kept);
    gtm_free(order);
    gtm_free(sorted);
    (void)dns__shard_seal(table, shard, place);
    return GTM_OK;
}

uint64_t dns__sigs_hash(uint64_t seed, const void *data, size_t len)
{
    const uint8_t *at = data;
    uint64_t a = seed + 0x243f6a8885a308d3u, b = len + 0x13198a2e03707344u, words[2];

    for (; len >= sizeof(words); len -= sizeof(words), at += sizeof(words)) {
        memcpy(words, at, sizeof(words));
        a = dns__mix64(a ^ words[0]);
        b = dns__mix64(b ^ words[1]);
    }
    words[0] = words[1] = 0;
    if (len)
        memcpy(words, at, len);
    return dns__mix64(dns__mix64(a ^ words[0]) + 3 * dns__mix64(b ^ words[1]));
}
