/* SPDX-License-Identifier: Apache-2.0
 *
 * Saving and loading the copy. See cache.h. Two threads: the store's hands over a list of entries
 * that nobody changes; the saver prints, hashes and writes it.
 */
#include "gtm/coord/cache.h"

#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/coord/snapshot.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ABOUT_KEY      "!copy" /* below every key of the copy */
#define FILE_BYTES_MAX (1u << 30)

struct coord__cache {
    struct coord__dir *dir;
    pthread_t thread;
    pthread_mutex_t mutex; /* everything below */
    pthread_cond_t changed;
    bool quit, busy;
    struct coord__item **items;
    size_t count;
    struct coord__identity known;
    struct gtm_error why; /* of the last one; code GTM_OK: it went well */
};

static void free_items(struct coord__item **items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        coord__item_unref(items[i]);
    gtm_free(items);
}

static int write_copy(struct coord__dir *dir, struct coord__item *const *items, size_t count,
                      const struct coord__identity *known, struct gtm_error *err)
{
    char about[320];
    int n = snprintf(about, sizeof(about),
                     "{\"cluster\":\"%" PRIx64 "\",\"epoch\":%" PRId64
                     ",\"id\":\"%s\",\"term\":%" PRIu64 ",\"changed\":%" PRId64
                     ",\"heard\":%" PRId64 "%s}",
                     known->cluster_id, known->epoch, known->id, known->term, known->changed_ms,
                     known->heard_ms, known->refused ? ",\"refused\":true" : "");
    struct gtm_buf body = {0};
    coord__snapshot_add(&body, &(struct coord__record){.key = ABOUT_KEY,
                                                       .value = about,
                                                       .value_len = (size_t)n,
                                                       .revision = known->revision});
    for (size_t i = 0; i < count; i++) {
        struct gtm_store_entry e = coord__item_entry(items[i]);
        coord__snapshot_add(&body,
                            &(struct coord__record){e.key, e.value, e.value_len, e.revision});
    }
    size_t len;
    char *text = coord__snapshot_finish(&body, known->revision, count + 1, &len);
    if (!text)
        return gtm_error_nomem(err);
    int rc =
        len > FILE_BYTES_MAX
            ? gtm_error_set(err, GTM_ELIMIT, "%s: the copy is too large to be saved", dir->snapshot)
            : coord__dir_write(dir, text, len, err);
    gtm_free(text);
    return rc;
}

static void *saver_main(void *arg)
{
    struct coord__cache *cache = arg;
    gtm_thread_give_way();
    pthread_mutex_lock(&cache->mutex);
    for (;;) {
        while (!cache->busy && !cache->quit)
            pthread_cond_wait(&cache->changed, &cache->mutex);
        if (!cache->busy)
            break;
        struct coord__item **items = cache->items;
        size_t count = cache->count;
        struct coord__identity known = cache->known;
        pthread_mutex_unlock(&cache->mutex);
        struct gtm_error err = {0};
        int rc = write_copy(cache->dir, items, count, &known, &err);
        err.code = rc;
        free_items(items, count);
        pthread_mutex_lock(&cache->mutex);
        cache->why = err;
        cache->busy = false;
        pthread_cond_broadcast(&cache->changed);
    }
    pthread_mutex_unlock(&cache->mutex);
    return NULL;
}

struct coord__cache *coord__cache_new(struct coord__dir *dir, struct gtm_error *ret_damage,
                                      struct gtm_error *err)
{
    struct coord__cache *cache = gtm_calloc(1, sizeof(*cache));
    if (!cache) {
        gtm_error_nomem(err);
        return NULL;
    }
    cache->dir = dir;
    if (coord__dir_ready(dir, ret_damage, &cache->why) == GTM_OK)
        cache->why = (struct gtm_error){0};
    pthread_mutex_init(&cache->mutex, NULL);
    pthread_cond_init(&cache->changed, NULL);
    int errnum = gtm_thread_start(&cache->thread, saver_main, cache);
    if (errnum == 0)
        return cache;
    gtm_error_set(err, GTM_EIO, "cannot start a thread: %s", strerror(errnum));
    pthread_cond_destroy(&cache->changed);
    pthread_mutex_destroy(&cache->mutex);
    gtm_free(cache);
    return NULL;
}

bool coord__cache_save(struct coord__cache *cache, struct coord__item **items, size_t count,
                       const struct coord__identity *known)
{
    pthread_mutex_lock(&cache->mutex);
    bool taken = !cache->busy;
    if (taken) {
        cache->items = items;
        cache->count = count;
        cache->known = *known;
        cache->busy = true;
        pthread_cond_broadcast(&cache->changed);
    }
    pthread_mutex_unlock(&cache->mutex);
    if (!taken)
        free_items(items, count);
    return taken;
}

bool coord__cache_busy(struct coord__cache *cache)
{
    pthread_mutex_lock(&cache->mutex);
    bool busy = cache->busy;
    pthread_mutex_unlock(&cache->mutex);
    return busy;
}

bool coord__cache_failed(struct coord__cache *cache, struct gtm_error *ret_why)
{
    pthread_mutex_lock(&cache->mutex);
    *ret_why = cache->why;
    pthread_mutex_unlock(&cache->mutex);
    return ret_why->code != GTM_OK;
}

void coord__cache_wait(struct coord__cache *cache)
{
    pthread_mutex_lock(&cache->mutex);
    while (cache->busy)
        pthread_cond_wait(&cache->changed, &cache->mutex);
    pthread_mutex_unlock(&cache->mutex);
}

void coord__cache_free(struct coord__cache *cache)
{
    if (!cache)
        return;
    coord__cache_wait(cache);
    pthread_mutex_lock(&cache->mutex);
    cache->quit = true;
    pthread_cond_broadcast(&cache->changed);
    pthread_mutex_unlock(&cache->mutex);
    pthread_join(cache->thread, NULL);
    pthread_cond_destroy(&cache->changed);
    pthread_mutex_destroy(&cache->mutex);
    gtm_free(cache);
}

/* --- loading --- */

struct load {
    struct coord__mirror *mirror;
    struct coord__identity known;
    bool about;
};

static int parse_about(struct load *load, const struct coord__record *record)
{
    struct gtm_json *json = gtm_json_parse(record->value, record->value_len, NULL);
    const char *cluster = gtm_json_str(json, "cluster", "");
    char *end;
    load->known.cluster_id = strtoull(cluster, &end, 16);
    load->known.epoch = gtm_json_i64(json, "epoch", -1);
    /* One saved before there were ids has none: not known. */
    bool id = coord__identity_set_id(&load->known, gtm_json_str(json, "id", ""));
    load->known.refused = gtm_json_bool(json, "refused", false);
    int64_t term = gtm_json_i64(json, "term", 0); /* one saved before has none, either */
    load->known.term = term > 0 ? (uint64_t)term : 0;
    load->known.changed_ms = gtm_json_i64(json, "changed", 0);
    load->known.heard_ms = gtm_json_i64(json, "heard", 0);
    load->about = load->known.cluster_id != 0 && *end == '\0' && load->known.epoch >= 0 && id;
    gtm_json_free(json);
    return load->about ? GTM_OK : GTM_ECORRUPT;
}

static int add_record(void *ctx, const struct coord__record *record)
{
    struct load *load = ctx;
    if (!load->about)
        return strcmp(record->key, ABOUT_KEY) == 0 ? parse_about(load, record) : GTM_ECORRUPT;
    int rc = coord__mirror_stage(load->mirror, COORD__ITEM_PUT, record->key, record->value,
                                 record->value_len, record->revision);
    return rc == GTM_ELIMIT ? GTM_ECORRUPT : rc;
}

/* coord__dir_parse_fn */
static int parse_copy(void *ctx, const char *text, size_t len, struct gtm_error *err)
{
    struct load *load = ctx;
    struct coord__changed changed = {0};
    int64_t revision = 0;
    load->about = false;
    coord__mirror_begin_listing(load->mirror);
    int rc = coord__snapshot_parse(text, len, add_record, load, &revision, err);
    if (rc == GTM_OK && !load->about)
        rc = gtm_error_set(err, GTM_ECORRUPT, "it does not say of which cluster it is");
    if (rc == GTM_OK)
        rc = coord__mirror_apply(load->mirror, revision, &changed);
    coord__changed_fini(&changed);
    load->known.revision = revision;
    if (rc != GTM_OK) {
        coord__mirror_drop(load->mirror);
        load->known = (struct coord__identity){0};
    }
    return rc;
}

int coord__cache_load(struct coord__dir *dir, struct coord__mirror *mirror,
                      struct coord__identity *ret_known, struct gtm_error *err)
{
    struct load load = {.mirror = mirror};
    int rc = coord__dir_load(dir, FILE_BYTES_MAX, parse_copy, &load, err);
    *ret_known = load.known;
    return rc;
}
