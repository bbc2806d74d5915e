/* SPDX-License-Identifier: Apache-2.0
 *
 * See signed.h, and sigs.h for its memory.
 */
#include "dns/proof/signed.h"

#include "dns/proof/sigs.h"
#include "gtm/base/mem.h"

#include <string.h>

_Atomic int64_t dns__signed_time_s;

void dns_signed_set_time(int64_t now_s)
{
    atomic_store_explicit(&dns__signed_time_s, now_s, memory_order_relaxed);
}

struct dns_signed *dns__signed_new(void)
{
    struct dns_signed *signed_ = gtm_calloc(1, sizeof(*signed_));

    if (signed_)
        atomic_init(&signed_->refs, 1);
    return signed_;
}

struct dns_signed *dns_signed_ref(struct dns_signed *signed_)
{
    if (signed_)
        atomic_fetch_add_explicit(&signed_->refs, 1, memory_order_relaxed);
    return signed_;
}

void dns_signed_unref(struct dns_signed *signed_)
{
    if (!signed_ || atomic_fetch_sub_explicit(&signed_->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t i = 0; i < signed_->keys_count; i++) {
        dns__sigs_fini(&signed_->keys[i].main);
        dns__sigs_fini(&signed_->keys[i].recent);
    }
    dns_chain_unref(signed_->chain);
    gtm_free(signed_->drawn_prints);
    gtm_free(signed_);
}

struct dns_chain *dns_signed_chain(const struct dns_signed *signed_)
{
    return signed_->chain;
}

const struct dns_signed_info *dns_signed_info(const struct dns_signed *signed_)
{
    return &signed_->info;
}

unsigned dns_signed_find(const struct dns_signed *signed_, const struct dns_signed_id *id,
                         uint32_t now_s, struct dns_signature ret[DNS_KEYSET_MAX])
{
    uint64_t sig_id = dns__sig_id(id->owner_hash, id->set_key);
    unsigned count = 0;

    for (size_t i = 0; i < signed_->keys_count; i++) {
        const struct dns__key_sigs *key = &signed_->keys[i];
        if (!(id->of_keys ? key->signs_keys : key->signs_zone))
            continue;
        const struct dns__sig *sig = dns__sigs_find(&key->main, sig_id);
        if (!sig)
            sig = dns__sigs_find(&key->recent, sig_id);
        if (!sig || !dns__before(now_s, dns__sig_until_s(sig)))
            return 0;
        ret[count++] = (struct dns_signature){
            .data = sig->data,
            .from_s = sig->made_s - DNS_SIGN_BACK_S,
            .until_s = dns__sig_until_s(sig),
            .len = (uint16_t)(key->main.sig_bytes - sizeof(*sig)),
            .tag = key->tag,
            .algorithm = key->algorithm,
        };
    }
    return count;
}

void dns_signed_aim(const struct dns_signed *signed_, const struct dns_signed_id *id)
{
    uint64_t sig_id = dns__sig_id(id->owner_hash, id->set_key);

    for (size_t i = 0; i < signed_->keys_count; i++)
        if (id->of_keys ? signed_->keys[i].signs_keys : signed_->keys[i].signs_zone)
            dns__sigs_aim(&signed_->keys[i].main, sig_id);
}

const struct dns__key_sigs *dns__signed_key(const struct dns_signed *signed_,
                                            const uint8_t ds[DNS_DS_BYTES])
{
    for (size_t i = 0; signed_ && i < signed_->keys_count; i++)
        if (memcmp(signed_->keys[i].ds, ds, DNS_DS_BYTES) == 0)
            return &signed_->keys[i];
    return NULL;
}

static int64_t near_to(int64_t now_s, uint32_t serial_s)
{
    return now_s + (int32_t)(serial_s - (uint32_t)now_s);
}

static void sum_table(struct dns_signed_info *info, struct dns__sigs *table, int64_t now_s)
{
    dns__sigs_close(table);
    for (size_t i = 0; table->shards && i < (size_t)1 << table->bits; i++) {
        const struct dns__shard *shard = table->shards[i];
        size_t count = dns__shard_count(shard);
        if (count == 0)
            continue;
        bool first = info->signatures == 0;
        if (first || near_to(now_s, shard->first_end_s) < info->first_end_s)
            info->first_end_s = near_to(now_s, shard->first_end_s);
        if (first || near_to(now_s, shard->renew_s) < info->renew_s)
            info->renew_s = near_to(now_s, shard->renew_s);
        if (first || near_to(now_s, shard->newest_s) > info->newest_s)
            info->newest_s = near_to(now_s, shard->newest_s);
        info->signatures += count;
        info->bytes += sizeof(*shard) + count * (table->sig_bytes + 2);
    }
}

void dns__signed_sum(struct dns_signed *signed_, int64_t now_s)
{
    struct dns_signed_info *info = &signed_->info;

    info->signatures = 0;
    info->bytes = sizeof(*signed_) + signed_->slots * sizeof(*signed_->drawn_prints);
    info->first_end_s = info->renew_s = info->newest_s = 0;
    for (size_t i = 0; i < signed_->keys_count; i++) {
        sum_table(info, &signed_->keys[i].main, now_s);
        sum_table(info, &signed_->keys[i].recent, now_s);
    }
}
