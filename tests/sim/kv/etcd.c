/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys of an etcd cluster. Nothing is forgotten, for the checks; a compaction only makes
 * client.c refuse.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

static void grow(void *array, size_t *cap, size_t need, size_t bytes)
{
    if (gtm_grow(array, cap, need, bytes))
        abort();
}

static struct etcdc_buf own(struct etcdc_buf bytes)
{
    return etcdc_bytes(sim_sure(bytes.n ? gtm_memdup(bytes.p, bytes.n) : gtm_strdup("")), bytes.n);
}

void etcd_fini(struct etcd *etcd)
{
    for (size_t i = 0; i < etcd->log_count; i++)
        gtm_free((void *)etcd->log[i].version.value.p);
    for (size_t i = 0; i < etcd->keys_count; i++) {
        gtm_free((void *)etcd->keys[i]->name.p);
        gtm_free(etcd->keys[i]->versions);
        gtm_free(etcd->keys[i]);
    }
    gtm_free(etcd->keys);
    gtm_free(etcd->log);
}

size_t etcd_seek(const struct etcd *etcd, struct etcdc_buf name)
{
    size_t low = 0, high = etcd->keys_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (kv_compare(etcd->keys[middle]->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t etcd_behind(const struct etcd *etcd, int64_t revision)
{
    size_t i = etcd->log_count;
    while (i > 0 && etcd->log[i - 1].version.revision > revision)
        i--;
    return i;
}

const struct key *etcd_key(const struct etcd *etcd, struct etcdc_buf name)
{
    size_t i = etcd_seek(etcd, name);
    return i < etcd->keys_count && !kv_compare(etcd->keys[i]->name, name) ? etcd->keys[i] : NULL;
}

const struct version *key_at(const struct key *key, int64_t revision)
{
    size_t n = key ? key->count : 0;
    while (n > 0 && key->versions[n - 1].revision > revision)
        n--;
    return n > 0 && key->versions[n - 1].created ? &key->versions[n - 1] : NULL;
}

static void change(struct etcd *etcd, struct key *key, struct version version)
{
    if (key->count && key->versions[key->count - 1].revision == version.revision)
        sim_fail(CATCHES_UP, "etcd refuses a transaction that changes a key twice");
    grow(&key->versions, &key->cap, key->count + 1, sizeof(version));
    grow(&etcd->log, &etcd->log_cap, etcd->log_count + 1, sizeof(*etcd->log));
    key->versions[key->count++] = version;
    etcd->log[etcd->log_count++] = (struct change){key, version, sim.now};
}

void etcd_put(struct etcd *etcd, struct etcdc_buf name, struct etcdc_buf value)
{
    size_t i = etcd_seek(etcd, name), each = sizeof(struct key *);
    int64_t next = etcd->revision + 1;
    if (!etcd_key(etcd, name)) {
        grow(&etcd->keys, &etcd->keys_cap, etcd->keys_count + 1, each);
        memmove(etcd->keys + i + 1, etcd->keys + i, (etcd->keys_count++ - i) * each);
        etcd->keys[i] = sim_sure(gtm_calloc(1, sizeof(struct key)));
        etcd->keys[i]->name = own(name);
    }
    const struct version *was = key_at(etcd->keys[i], next);
    change(etcd, etcd->keys[i], (struct version){next, was ? was->created : next, own(value)});
}

static bool within(const struct etcd *etcd, size_t i, struct etcdc_buf from, struct etcdc_buf end)
{
    if (i == etcd->keys_count)
        return false;
    return end.n ? !kv_compare(end, etcdc_bytes("", 1)) || kv_compare(etcd->keys[i]->name, end) < 0
                 : !kv_compare(etcd->keys[i]->name, from);
}

int64_t etcd_delete(struct etcd *etcd, struct etcdc_buf from, struct etcdc_buf end)
{
    int64_t count = 0;
    for (size_t i = etcd_seek(etcd, from); within(etcd, i, from, end); i++) {
        if (!key_at(etcd->keys[i], INT64_MAX))
            continue;
        change(etcd, etcd->keys[i], (struct version){.revision = etcd->revision + 1});
        count++;
    }
    return count;
}

void etcd_commit(struct etcd *etcd)
{
    if (etcd->log_count)
        etcd->revision = etcd->log[etcd->log_count - 1].version.revision;
}

void etcd_range(const struct etcd *etcd, struct etcdc_buf from, struct etcdc_buf end, int64_t limit,
                int64_t revision, struct etcdc_part *ret)
{
    size_t cap = 0;
    *ret = (struct etcdc_part){0};
    for (size_t i = etcd_seek(etcd, from); within(etcd, i, from, end); i++) {
        const struct version *v = key_at(etcd->keys[i], revision);
        if (!v || ret->count++ >= limit)
            continue;
        grow(&ret->kvs, &cap, ret->kvs_count + 1, sizeof(*ret->kvs));
        ret->kvs[ret->kvs_count++] =
            (struct etcdc_kv){etcd->keys[i]->name, v->value, v->created, v->revision, 1, 0};
    }
    ret->more = ret->count > limit;
}
