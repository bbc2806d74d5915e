/* SPDX-License-Identifier: Apache-2.0
 *
 * See keyset.h.
 */
#include "dns/key/keyset.h"

#include "dns/wire/name.h"
#include "gtm/base/mem.h"

#include <stdatomic.h>
#include <string.h>

struct counted {
    struct dns_keyset keys; /* first */
    atomic_size_t refs;
};

static int check_pair(const struct dns_key_info *a, const struct dns_key_info *b,
                      struct gtm_error *err)
{
    char one[DNS_NAME_TEXT_MAX], other[DNS_NAME_TEXT_MAX];

    if (!dns_name_equal(a->zone, b->zone))
        return gtm_error_set(err, GTM_EINVAL,
                             "key %u is of %s and key %u of %s: take the keys of one zone", a->tag,
                             dns_name_text(a->zone, one), b->tag, dns_name_text(b->zone, other));
    if (memcmp(a->ds, b->ds, DNS_DS_BYTES) == 0)
        return gtm_error_set(err, GTM_EINVAL, "key %u is there twice: give it once", a->tag);
    if (a->tag == b->tag)
        return gtm_error_set(err, GTM_EINVAL,
                             "two keys have the tag %u, and resolvers may give up after trying the "
                             "wrong one: replace one of them",
                             a->tag);
    return 0;
}

static int check(const struct dns_keyset *keys, struct gtm_error *err)
{
    bool signs_zone = false, signs_keys = false;

    if (keys->count > DNS_KEYSET_MAX)
        return gtm_error_set(err, GTM_EINVAL, "%zu keys are too many: a zone has at most %d",
                             keys->count, DNS_KEYSET_MAX);
    for (size_t i = 0; i < keys->count; i++) {
        for (size_t j = 0; j < i; j++)
            if (check_pair(dns_key_info(keys->keys[j].key), dns_key_info(keys->keys[i].key), err) !=
                0)
                return GTM_EINVAL;
        signs_zone |= keys->keys[i].signs_zone;
        signs_keys |= keys->keys[i].signs_keys;
    }
    if (!signs_zone || !signs_keys)
        return gtm_error_set(
            err, GTM_EINVAL,
            "no key signs %s: a zone needs one key for both jobs, or a KSK and a ZSK",
            signs_zone ? "the DNSKEY set" : "the zone");
    return 0;
}

const struct dns_keyset *dns_keyset_new(const struct dns_keyset *what, struct gtm_error *err)
{
    if (check(what, err) != 0)
        return NULL;
    struct counted *made = gtm_malloc(sizeof *made);

    if (!made) {
        gtm_error_set(err, GTM_ENOMEM, "no memory for the keys of a zone");
        return NULL;
    }
    made->keys = *what;
    atomic_init(&made->refs, 1);
    for (size_t i = 0; i < what->count; i++)
        dns_key_ref(what->keys[i].key);
    return &made->keys;
}

const struct dns_keyset *dns_keyset_ref(const struct dns_keyset *keys)
{
    if (keys)
        atomic_fetch_add_explicit(&((struct counted *)keys)->refs, 1, memory_order_relaxed);
    return keys;
}

void dns_keyset_unref(const struct dns_keyset *keys)
{
    struct counted *counted = (struct counted *)keys;

    if (!keys || atomic_fetch_sub_explicit(&counted->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t i = 0; i < keys->count; i++)
        dns_key_unref(keys->keys[i].key);
    gtm_free(counted);
}
