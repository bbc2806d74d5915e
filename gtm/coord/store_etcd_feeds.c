/* SPDX-License-Identifier: Apache-2.0
 *
 * The ranges of etcd that a store watches: one for everything, or one for each of its prefixes and
 * one for store/id. See store_etcd_int.h.
 */
#include "gtm/coord/store_etcd_int.h"

#include "gtm/base/mem.h"

#include <string.h>

static bool add(struct etcd__store *store, const char *prefix)
{
    char *copy = gtm_strdup(prefix);
    store->feeds[store->feeds_count++] = (struct etcd__feed){.store = store, .prefix = copy};
    return copy != NULL;
}

int etcd__feeds_new(struct etcd__store *store, const char *const *prefixes)
{
    size_t count = 0;
    while (prefixes && prefixes[count])
        count++;
    store->feeds = gtm_calloc(count + 1, sizeof(*store->feeds));
    bool good = store->feeds != NULL;
    for (size_t i = 0; good && i < count; i++)
        good = add(store, prefixes[i]);
    if (good && !etcd__feed_of(store, GTM_STORE_ID_KEY))
        good = add(store, prefixes ? GTM_STORE_ID_KEY : "");
    return good ? GTM_OK : GTM_ENOMEM;
}

void etcd__feeds_free(struct etcd__store *store)
{
    for (size_t i = 0; i < store->feeds_count; i++)
        gtm_free(store->feeds[i].prefix);
    gtm_free(store->feeds);
}

bool etcd__feeds_open(struct etcd__store *store, etcdc_watch_fn *cb)
{
    for (size_t i = 0; i < store->feeds_count; i++) {
        struct etcd__feed *feed = &store->feeds[i];
        char key[COORD__KEY_BYTES];
        uint8_t end[COORD__KEY_BYTES];
        struct etcdc_watch_opts opts = {.key = etcd__key(feed->prefix, key),
                                        .stale_ms = (unsigned)store->stale_ms};
        opts.end = etcdc_prefix_end(opts.key, end);
        if (!store->narrow)
            opts.key = etcd__key(GTM_STORE_MIRROR_FROM, key);
        *feed = (struct etcd__feed){.store = store,
                                    .prefix = feed->prefix,
                                    .revision = store->known.revision,
                                    .judged = true};
        feed->watch = etcdc_watch(store->client, &opts, cb, feed);
        if (!feed->watch) {
            etcd__feeds_close(store);
            return false;
        }
    }
    return true;
}

void etcd__feeds_close(struct etcd__store *store)
{
    for (size_t i = 0; i < store->feeds_count; i++) {
        etcdc_watch_close(store->feeds[i].watch);
        store->feeds[i].watch = NULL;
    }
}

const struct etcd__feed *etcd__feed_of(const struct etcd__store *store, const char *key)
{
    if (strcmp(key, GTM_STORE_MIRROR_FROM) < 0)
        return NULL;
    for (size_t i = 0; i < store->feeds_count; i++)
        if (strncmp(key, store->feeds[i].prefix, strlen(store->feeds[i].prefix)) == 0)
            return &store->feeds[i];
    return NULL;
}

struct sweep {
    struct coord__mirror *mirror;
    int64_t revision;
};

static int stage_gone(void *arg, const struct gtm_store_entry *entry)
{
    const struct sweep *sweep = arg;
    return coord__mirror_stage(sweep->mirror, COORD__ITEM_GONE, entry->key, "", 0, sweep->revision);
}

int etcd__feed_begin_listing(struct etcd__feed *feed, int64_t revision)
{
    struct coord__mirror *mirror = &feed->store->mirror;
    feed->listing = true;
    if (!feed->store->narrow) {
        coord__mirror_begin_listing(mirror);
        return GTM_OK;
    }
    /* Of each key the last word counts: what is not listed after this goes. */
    return coord__mirror_list(mirror, feed->prefix, stage_gone, &(struct sweep){mirror, revision});
}

bool etcd__feeds_fresh(const struct etcd__store *store)
{
    for (size_t i = 0; i < store->feeds_count; i++)
        if (store->feeds[i].judged || store->feeds[i].stale || store->feeds[i].failed)
            return false;
    return true;
}

/* A quiet range is proven only every other beat, so that any election of etcd's may be too long for
 * it; and one whose stream alone is behind lists by itself. So it takes all of them. */
bool etcd__feeds_stale(const struct etcd__store *store)
{
    for (size_t i = 0; i < store->feeds_count; i++)
        if (!store->feeds[i].stale)
            return false;
    return true;
}

uint64_t etcd__feeds_age_ms(const struct etcd__store *store)
{
    uint64_t oldest = 0;
    for (size_t i = 0; i < store->feeds_count; i++) {
        const struct etcdc_watch *watch = store->feeds[i].watch;
        uint64_t age = watch ? etcdc_watch_age_ms(watch) : UINT64_MAX;
        oldest = age > oldest ? age : oldest;
    }
    return oldest;
}
