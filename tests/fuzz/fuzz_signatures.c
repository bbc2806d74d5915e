/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures as they are saved, and handed to a node without keys: an index, then its pieces. The
 * input is tried as it is, and with the checksums that no fuzzer finds.
 */
#include "dns/proof/sigs.h"
#include "dns/sign/copy.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "tests/support/must.h"

#include <string.h>

static void put64(uint8_t *at, uint64_t value)
{
    dns_put32(at, (uint32_t)(value >> 32));
    dns_put32(at + 4, (uint32_t)value);
}

static void each_is_found(const struct dns__sigs *table)
{
    for (size_t i = 0; i < (size_t)1 << table->bits; i++) {
        for (size_t j = 0; j < dns__shard_count(table->shards[i]); j++) {
            const struct dns__sig *sig = dns__shard_sig(table, table->shards[i], j);
            check(dns__sigs_find(table, sig->id) == sig);
            dns__sigs_aim(table, ~sig->id);
            (void)dns__sigs_find(table, sig->id + 1);
        }
    }
}

static void read_all(const uint8_t *data, size_t index_bytes, size_t len)
{
    struct gtm_error err = {0};
    struct gtm_buf again = {0};
    struct dns_copy *copy = dns_copy_new(data, index_bytes, &err);
    check(copy || err.code);
    if (!copy)
        return;
    if (len > index_bytes)
        (void)!dns_copy_take(copy, data + index_bytes, len - index_bytes, &err);
    struct dns_signed *whole = dns_copy_whole(copy);
    dns_copy_free(copy);
    if (!whole)
        return;
    for (size_t i = 0; i < whole->keys_count; i++) {
        each_is_found(&whole->keys[i].main);
        each_is_found(&whole->keys[i].recent);
    }
    dns_signed_index(whole, &again);
    check(again.len == index_bytes);
    copy = dns_copy_new(again.data, again.len, &err);
    check(copy != NULL);
    dns_copy_borrow(copy, whole);
    dns_copy_free(copy);
    gtm_buf_fini(&again);
    dns_signed_unref(whole);
}

/* Goes through the index as far as it makes sense (dns/sign/copy.c has its form). */
static void mend(uint8_t *data, size_t index_bytes, size_t len)
{
    size_t at = 24, piece = index_bytes, end = index_bytes - 8;
    while (at + DNS_DS_BYTES + 2 < end) {
        size_t sig_bytes = sizeof(struct dns__sig) + dns_get16(data + at + DNS_DS_BYTES);
        at += DNS_DS_BYTES + 2;
        for (int table = 0; table < 2 && at < end; table++) {
            size_t shards = (size_t)1 << (data[at++] & 15);
            for (; shards > 0 && at + 10 <= end; shards--, at += 10) {
                size_t count = dns_get16(data + at), bytes = count * sig_bytes;
                if (bytes > len - piece)
                    continue;
                put64(data + at + 2, dns__sigs_hash(count, data + piece, bytes));
                piece += bytes;
            }
        }
    }
    put64(data + end, dns__sigs_hash(0, data, end));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    size_t index_bytes = 0;
    if (len < DNS_COPY_HEAD_BYTES || dns_copy_index_bytes(data, &index_bytes, NULL) ||
        index_bytes > len) {
        check(dns_copy_new(data, len, NULL) == NULL);
        return 0;
    }
    read_all(data, index_bytes, len);
    uint8_t *mended = gtm_memdup(data, len);
    if (!mended)
        return 0;
    mend(mended, index_bytes, len);
    read_all(mended, index_bytes, len);
    gtm_free(mended);
    return 0;
}
