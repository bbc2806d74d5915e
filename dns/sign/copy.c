/* SPDX-License-Identifier: Apache-2.0
 *
 * See copy.h. A piece is the signatures of a shard, as they lie in memory. The index, in network
 * order:
 *
 *     "gtm-sigs"  version:2  keys:2  octets of the index:4  newest_s:8
 *     for each key    ds:36  octets of a signature:2
 *       for main and recent    bits:1, and for each shard    count:2  print:8
 *     a hash of all that:8
 */
#include "dns/sign/copy.h"

#include "dns/proof/sigs.h"
#include "dns/sign/sign.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"

#include <string.h>

#define MAGIC       "gtm-sigs"
#define VERSION     1
#define FIXED_BYTES (DNS_COPY_HEAD_BYTES + 8)
#define SHARD_BYTES 10
#define SUM_BYTES   8
#define TIME_MAX_S  ((uint64_t)1 << 40)

struct want {
    uint64_t print;
    uint16_t count, place;
    uint8_t key;
    bool recent;
};

struct dns_copy {
    struct dns_signed *signed_;
    int64_t newest_s;
    struct want *wants;
    size_t count, next; /* those before `next` are there */
};

/* ---- giving ---- */

static void put64(uint8_t *at, uint64_t value)
{
    dns_put32(at, (uint32_t)(value >> 32));
    dns_put32(at + 4, (uint32_t)value);
}

static const struct dns__sigs *table_at(const struct dns_signed *signed_, size_t i)
{
    return i % 2 ? &signed_->keys[i / 2].recent : &signed_->keys[i / 2].main;
}

static const struct dns__shard *shard_at(const struct dns__sigs *table, size_t place)
{
    return table->shards && dns__shard_count(table->shards[place]) ? table->shards[place] : NULL;
}

uint64_t dns_signed_print(const struct dns_signed *signed_)
{
    uint64_t print = 1;

    for (size_t i = 0; i < 2 * signed_->keys_count; i++)
        print = dns__sigs_hash(print + dns__sigs_print(table_at(signed_, i)),
                               signed_->keys[i / 2].ds, DNS_DS_BYTES);
    return print;
}

static void index_table(const struct dns__sigs *table, struct gtm_buf *out)
{
    gtm_buf_addc(out, (char)table->bits);
    for (size_t i = 0; i < (size_t)1 << table->bits; i++) {
        const struct dns__shard *shard = shard_at(table, i);
        uint8_t row[SHARD_BYTES];
        dns_put16(row, (uint16_t)dns__shard_count(shard));
        put64(row + 2, shard ? shard->print : 0);
        gtm_buf_add(out, row, sizeof(row));
    }
}

void dns_signed_index(const struct dns_signed *signed_, struct gtm_buf *out)
{
    uint8_t fixed[FIXED_BYTES] = MAGIC, field[SUM_BYTES];
    size_t start = out->len;

    dns_put16(fixed + 8, VERSION);
    dns_put16(fixed + 10, (uint16_t)signed_->keys_count);
    uint64_t newest_s = signed_->info.newest_s > 0 ? (uint64_t)signed_->info.newest_s : 0;
    put64(fixed + 16, newest_s < TIME_MAX_S ? newest_s : TIME_MAX_S);
    gtm_buf_add(out, fixed, sizeof(fixed));
    for (size_t i = 0; i < signed_->keys_count; i++) {
        const struct dns__key_sigs *key = &signed_->keys[i];
        gtm_buf_add(out, key->ds, DNS_DS_BYTES);
        dns_put16(field, (uint16_t)(key->main.sig_bytes - sizeof(struct dns__sig)));
        gtm_buf_add(out, field, 2);
        index_table(&key->main, out);
        index_table(&key->recent, out);
    }
    if (out->failed)
        return;
    uint8_t *index = (uint8_t *)out->data + start;
    dns_put32(index + 12, (uint32_t)(out->len - start + SUM_BYTES));
    put64(field, dns__sigs_hash(0, index, out->len - start));
    gtm_buf_add(out, field, SUM_BYTES);
}

bool dns_signed_piece(const struct dns_signed *signed_, uint64_t print, struct dns_piece *ret)
{
    for (size_t i = 0; i < 2 * signed_->keys_count; i++) {
        const struct dns__sigs *table = table_at(signed_, i);
        for (size_t place = 0; place < (size_t)1 << table->bits; place++) {
            const struct dns__shard *shard = shard_at(table, place);
            if (!shard || shard->print != print)
                continue;
            *ret = (struct dns_piece){print, (size_t)dns__shard_count(shard) * table->sig_bytes,
                                      shard->sigs};
            return true;
        }
    }
    return false;
}

/* ---- reading an index ---- */

static int damaged(struct gtm_error *err, const char *how)
{
    return gtm_error_set(err, GTM_ECORRUPT, "the signatures are damaged: %s", how);
}

int dns_copy_index_bytes(const uint8_t head[DNS_COPY_HEAD_BYTES], size_t *ret,
                         struct gtm_error *err)
{
    if (memcmp(head, MAGIC, 8) != 0 || dns_get16(head + 8) == 0)
        return damaged(err, "they do not begin as gtm's do");
    if (dns_get16(head + 8) > VERSION)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "the signatures are of a newer gtm (format %u; this one reads %d)",
                             dns_get16(head + 8), VERSION);
    *ret = dns_get32(head + 12);
    if (*ret < FIXED_BYTES + SUM_BYTES || *ret > DNS_COPY_INDEX_MAX)
        return damaged(err, "their index has an impossible size");
    return GTM_OK;
}

struct reader {
    const uint8_t *at, *end;
    size_t signatures;
};

static const uint8_t *next_octets(struct reader *in, size_t len)
{
    if ((size_t)(in->end - in->at) < len)
        return NULL;
    in->at += len;
    return in->at - len;
}

static struct dns__sigs *table_of(const struct dns_copy *copy, const struct want *want)
{
    struct dns__key_sigs *key = &copy->signed_->keys[want->key];

    return want->recent ? &key->recent : &key->main;
}

static int read_table(struct dns_copy *copy, struct reader *in, struct want want, size_t sig_bytes)
{
    const uint8_t *bits = next_octets(in, 1);

    if (!bits || *bits > DNS__SHARD_BITS_MAX)
        return GTM_ECORRUPT;
    for (want.place = 0; want.place < 1u << *bits; want.place++) {
        const uint8_t *row = next_octets(in, SHARD_BYTES);
        if (!row)
            return GTM_ECORRUPT;
        want.count = dns_get16(row);
        want.print = dns_get64(row + 2);
        in->signatures += want.count;
        if (want.count)
            copy->wants[copy->count++] = want;
    }
    return dns__sigs_init(table_of(copy, &want), (uint32_t)sig_bytes, *bits);
}

static int read_key(struct dns_copy *copy, struct reader *in)
{
    const uint8_t *head = next_octets(in, DNS_DS_BYTES + 2);
    size_t len = head ? dns_get16(head + DNS_DS_BYTES) : 0;

    if (len == 0 || len > DNS_SIGNATURE_MAX || copy->signed_->keys_count == DNS_KEYSET_MAX)
        return GTM_ECORRUPT;
    struct want want = {.key = (uint8_t)copy->signed_->keys_count++};
    memcpy(copy->signed_->keys[want.key].ds, head, DNS_DS_BYTES);
    int rc = read_table(copy, in, want, sizeof(struct dns__sig) + len);
    want.recent = true;
    return rc ? rc : read_table(copy, in, want, sizeof(struct dns__sig) + len);
}

static int read_index(struct dns_copy *copy, const uint8_t *index, size_t len)
{
    struct reader in = {index + FIXED_BYTES, index + len - SUM_BYTES, 0};
    int rc = GTM_OK;

    copy->signed_ = dns__signed_new();
    copy->wants = gtm_calloc(len / SHARD_BYTES, sizeof(*copy->wants));
    if (!copy->signed_ || !copy->wants)
        return GTM_ENOMEM;
    if (dns_get64(in.end) != dns__sigs_hash(0, index, len - SUM_BYTES) ||
        dns_get64(index + 16) > TIME_MAX_S)
        return GTM_ECORRUPT;
    copy->newest_s = (int64_t)dns_get64(index + 16);
    for (unsigned i = 0; rc == GTM_OK && i < dns_get16(index + 10); i++)
        rc = read_key(copy, &in);
    /* Beyond the limit there are those of the keys' own sets, and recently drawn ones. */
    if (rc == GTM_OK && (in.at != in.end || in.signatures > 2 * (size_t)DNS_SIGN_MAX))
        return GTM_ECORRUPT;
    return rc;
}

struct dns_copy *dns_copy_new(const void *index, size_t len, struct gtm_error *err)
{
    size_t said = SIZE_MAX;

    if (len >= DNS_COPY_HEAD_BYTES && dns_copy_index_bytes(index, &said, err))
        return NULL;
    if (said != len) {
        (void)damaged(err, "their index is not as long as it says");
        return NULL;
    }
    struct dns_copy *copy = gtm_calloc(1, sizeof(*copy));
    int rc = copy ? read_index(copy, index, len) : GTM_ENOMEM;
    if (rc == GTM_OK)
        return copy;
    if (rc == GTM_ENOMEM)
        gtm_error_set(err, rc, "reading signatures: %s", gtm_err_text(rc));
    else
        (void)damaged(err, "their index does not add up");
    dns_copy_free(copy);
    return NULL;
}

void dns_copy_free(struct dns_copy *copy)
{
    if (!copy)
        return;
    dns_signed_unref(copy->signed_);
    gtm_free(copy->wants);
    gtm_free(copy);
}

/* ---- taking ---- */

static bool has(const struct dns_copy *copy, const struct want *want)
{
    return table_of(copy, want)->shards[want->place] != NULL;
}

static void skip_what_is_there(struct dns_copy *copy)
{
    while (copy->next < copy->count && has(copy, &copy->wants[copy->next]))
        copy->next++;
}

void dns_copy_borrow(struct dns_copy *copy, const struct dns_signed *from)
{
    for (size_t i = copy->next; i < copy->count; i++) {
        const struct want *want = &copy->wants[i];
        const struct dns__key_sigs *key = dns__signed_key(from, copy->signed_->keys[want->key].ds);
        struct dns__sigs *own = table_of(copy, want);
        if (!key || has(copy, want))
            continue;
        const struct dns__sigs *other = want->recent ? &key->recent : &key->main;
        if (other->bits == own->bits && other->sig_bytes == own->sig_bytes &&
            shard_at(other, want->place) && other->shards[want->place]->print == want->print)
            own->shards[want->place] = dns__shard_ref(other->shards[want->place]);
    }
    skip_what_is_there(copy);
}

const struct dns_signed *dns_copy_so_far(const struct dns_copy *copy)
{
    return copy->signed_;
}

size_t dns_copy_wants(const struct dns_copy *copy, struct dns_piece *ret, size_t max,
                      size_t max_bytes)
{
    size_t count = 0, all = 0;

    for (size_t i = copy->next; i < copy->count && count < max; i++) {
        const struct want *want = &copy->wants[i];
        size_t bytes = (size_t)want->count * table_of(copy, want)->sig_bytes;
        if (has(copy, want))
            continue;
        all += bytes;
        if (count > 0 && all > max_bytes)
            break;
        ret[count++] = (struct dns_piece){want->print, bytes, NULL};
    }
    return count;
}

int dns_copy_take(struct dns_copy *copy, const void *data, size_t len, struct gtm_error *err)
{
    const uint8_t *at = data;

    do {
        if (copy->next == copy->count)
            return damaged(err, "there are more than their index names");
        const struct want *want = &copy->wants[copy->next];
        struct dns__sigs *table = table_of(copy, want);
        size_t bytes = (size_t)want->count * table->sig_bytes;
        if (len < bytes)
            return damaged(err, "they are cut off");
        struct dns__shard *shard = dns__shard_new(table, want->count);
        if (!shard)
            return gtm_error_set(err, GTM_ENOMEM, "reading signatures: out of memory");
        memcpy(shard->sigs, at, bytes);
        atomic_store(&shard->count, want->count);
        if (!dns__shard_seal(table, shard, want->place) || shard->print != want->print) {
            dns__shard_unref(shard);
            return damaged(err, "a checksum is wrong");
        }
        table->shards[want->place] = shard;
        skip_what_is_there(copy);
        at += bytes;
        len -= bytes;
    } while (len > 0);
    return GTM_OK;
}

struct dns_signed *dns_copy_whole(struct dns_copy *copy)
{
    if (copy->next < copy->count)
        return NULL;
    if (copy->signed_->info.bytes == 0) /* once: from then on other threads may read it */
        dns__signed_sum(copy->signed_, copy->newest_s);
    return dns_signed_ref(copy->signed_);
}
