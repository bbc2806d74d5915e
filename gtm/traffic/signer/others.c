/* SPDX-License-Identifier: Apache-2.0
 *
 * What a chain takes from outside the zone's text: the keys of other signers, and a serial that
 * makes secondaries come for new signatures. See signer_int.h.
 */
#include "dns/wire/rr.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"

#include <string.h>

#define FILE_BYTES_MAX (1u << 20)
#define DAY_S          86400

struct reading {
    struct signer__others *others;
    const struct dns_keyset *keys;
};

static int take(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    const struct reading *reading = ctx;
    struct signer__others *others = reading->others;
    unsigned tag = dns_key_tag(rdata, len);
    if (len <= 4 || (dns_get16(rdata) | 1) != DNS_KEY_KSK || rdata[2] != 3)
        return gtm_error_set(err, GTM_EINVAL,
                             "key %u cannot sign a zone: it needs the flags 256 or 257, and "
                             "protocol 3",
                             tag);
    bool common = !reading->keys;
    for (size_t i = 0; reading->keys && i < reading->keys->count; i++)
        common |= dns_key_info(reading->keys->keys[i].key)->algorithm == rdata[3];
    if (!common) /* RFC 8901 4 */
        return gtm_error_set(err, GTM_EINVAL,
                             "key %u is of algorithm %u (%s), and gtm's are not: both signers need "
                             "the same; roll one of them first",
                             tag, rdata[3], dns_algorithm_name(rdata[3]));
    if (others->count == SIGNER__OTHERS_MAX || len > sizeof(others->bytes) - others->used)
        return gtm_error_set(err, GTM_ELIMIT, "more than %d keys, or %zu octets of them",
                             SIGNER__OTHERS_MAX, sizeof(others->bytes));
    memcpy(others->bytes + others->used, rdata, len);
    others->keys[others->count++] = (struct dns_rdata){others->bytes + others->used, (uint16_t)len};
    others->used += len;
    return 0;
}

struct signer__others *signer__others_read(const struct gtm_dnssec *conf,
                                           const struct dns_zone *zone,
                                           const struct dns_keyset *keys, struct gtm_error *err)
{
    struct reading reading = {gtm_calloc(1, sizeof(struct signer__others)), keys};
    struct dns_zone_info info;
    int rc = reading.others ? 0 : gtm_error_nomem(err);
    dns_zone_info(zone, &info);
    for (size_t i = 0; rc == 0 && i < conf->other_signers_count; i++) {
        char *text = NULL;
        size_t len = 0;
        rc = gtm_fs_read(conf->other_signers[i], FILE_BYTES_MAX, &text, &len, err);
        rc = rc ? rc : dns_key_records(info.apex, text, len, take, &reading, err);
        if (rc != 0 && err->line)
            gtm_error_wrap(err, "line %u", err->line);
        if (rc != 0)
            gtm_error_wrap(err, "other_signers: %s", conf->other_signers[i]);
        gtm_free(text);
    }
    if (rc == 0 && reading.others) {
        atomic_init(&reading.others->refs, 1);
        return reading.others;
    }
    gtm_free(reading.others);
    return NULL;
}

struct signer__others *signer__others_ref(struct signer__others *others)
{
    if (others)
        atomic_fetch_add_explicit(&others->refs, 1, memory_order_relaxed);
    return others;
}

void signer__others_unref(struct signer__others *others)
{
    if (others && atomic_fetch_sub_explicit(&others->refs, 1, memory_order_acq_rel) == 1)
        gtm_free(others);
}

bool signer__others_same(const struct signer__others *a, const struct signer__others *b)
{
    return a && b ? a->used == b->used && memcmp(a->bytes, b->bytes, a->used) == 0 : a == b;
}

/* Each node reckons it by itself, so it rises while the store is away, too. A signature has five
 * days left when it is transferred, and is transferred again within one. */
uint32_t signer__serial_add(const struct gtm_zone_conf *conf, const struct dns_keyset *keys,
                            int64_t now_s)
{
    if (!keys || conf->dnssec.mode == GTM_DNSSEC_KEEP ||
        (conf->secondaries_count == 0 && conf->transfer_count == 0))
        return 0;
    return (uint32_t)keys->step +
           (now_s > keys->since_s ? (uint32_t)((now_s - keys->since_s) / DAY_S) : 0);
}

struct dns_frozen *signer__frozen(const struct gtm_signer *signer, const struct gtm_zone_conf *conf,
                                  struct signer__recipe recipe)
{
    return recipe.keep ? NULL : gtm_publisher_frozen(signer->now.publisher, conf);
}

bool signer__frozen_replaced(const struct signer__task *task)
{
    return task->frozen && atomic_load(&task->frozen->replaced);
}
