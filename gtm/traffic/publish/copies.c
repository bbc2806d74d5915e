/* SPDX-License-Identifier: Apache-2.0
 *
 * See copies.h. What is in memory is newer than the file; it goes once it has been written.
 */
#include "gtm/traffic/publish/copies.h"

#include "dns/zone/zonefile.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/good.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define BEFORE ".before"

struct text {
    size_t len;
    char data[];
};

struct gtm_copies {
    pthread_mutex_t lock;
    struct gtm_map *unwritten; /* struct text by path */
};

struct gtm_copies *gtm_copies_new(void)
{
    struct gtm_copies *copies = gtm_calloc(1, sizeof(*copies));
    if (!copies)
        return NULL;
    pthread_mutex_init(&copies->lock, NULL);
    copies->unwritten = gtm_map_new();
    if (copies->unwritten)
        return copies;
    gtm_copies_free(copies);
    return NULL;
}

void gtm_copies_free(struct gtm_copies *copies)
{
    if (!copies)
        return;
    gtm_map_free(copies->unwritten, gtm_free);
    pthread_mutex_destroy(&copies->lock);
    gtm_free(copies);
}

static int write_text(const char *path, const char *text, size_t len, struct gtm_error *err)
{
    char seal[GTM_GOOD_SEAL_BYTES];
    size_t n = gtm_good_seal(';', text, len, seal);
    char *dir = gtm_fs_dirname(path), *whole = gtm_malloc(n + len);
    char *before = gtm_asprintf("%s" BEFORE, path);
    int rc = GTM_ENOMEM;
    if (!dir || !whole || !before) {
        gtm_error_set(err, rc, "out of memory");
    } else if ((rc = access(dir, F_OK) ? gtm_fs_mkdirs(dir, 0750, err) : GTM_OK) == GTM_OK) {
        memcpy(whole, seal, n);
        memcpy(whole + n, text, len);
        (void)!unlink(before);
        /* A first copy replaces nothing, so a power cut can only cost its transfer. */
        bool first = link(path, before) != 0 && errno == ENOENT;
        rc = (first ? gtm_fs_write_quick : gtm_fs_write_atomic)(path, whole, n + len, 0640, err);
    }
    gtm_free(before);
    gtm_free(whole);
    gtm_free(dir);
    return rc;
}

static int read_one(const char *path, char **ret_text, size_t *ret_len, struct gtm_error *err)
{
    size_t seal = 0;
    int rc =
        gtm_fs_read(path, DNS_ZONEFILE_MAX_BYTES + GTM_GOOD_SEAL_BYTES, ret_text, ret_len, err);
    if (rc != GTM_OK)
        return rc;
    /* A power cut may leave nothing or zeros, which would pass as a text without a seal. */
    if (!**ret_text || !gtm_good_whole(';', *ret_text, *ret_len, &seal)) {
        gtm_free(*ret_text);
        *ret_text = NULL;
        return gtm_error_at(err, GTM_ECORRUPT, path, 0, 0, "it is damaged");
    }
    *ret_len -= seal;
    memmove(*ret_text, *ret_text + seal, *ret_len + 1);
    return GTM_OK;
}

/* GTM_ENOTFOUND also when all that there is is damaged. */
static int read_disk(const char *path, char **ret_text, size_t *ret_len, struct gtm_error *err)
{
    int rc = read_one(path, ret_text, ret_len, err);
    char *before = rc == GTM_ECORRUPT ? gtm_asprintf("%s" BEFORE, path) : NULL;
    if (rc == GTM_ECORRUPT) {
        struct gtm_error none = {0};
        rc = before ? read_one(before, ret_text, ret_len, &none) : GTM_ENOMEM;
        gtm_log_error(GTM_LOG_ERROR, "secondary",
                      rc == GTM_OK ? "a copy is damaged: the one before it is used"
                                   : "a copy is damaged: the zone waits for its primaries",
                      err);
        rc = rc == GTM_OK || rc == GTM_ENOMEM ? rc : GTM_ENOTFOUND;
    }
    gtm_free(before);
    return rc;
}

int gtm_copies_keep(struct gtm_copies *copies, const char *path, const char *text, size_t len,
                    struct gtm_error *err)
{
    struct gtm_error unwritten = {0};
    struct text *kept = NULL;
    void *old = NULL;
    int rc = GTM_OK;
    if (write_text(path, text, len, &unwritten) != GTM_OK) {
        kept = gtm_malloc(sizeof(*kept) + len + 1);
        if (!kept)
            return gtm_error_set(err, GTM_ENOMEM, "%s, and there is no memory for it",
                                 unwritten.text);
        kept->len = len;
        memcpy(kept->data, text, len);
        kept->data[len] = 0;
    }
    pthread_mutex_lock(&copies->lock);
    if (kept)
        rc = gtm_map_put(copies->unwritten, path, kept, &old);
    else
        old = gtm_map_remove(copies->unwritten, path);
    pthread_mutex_unlock(&copies->lock);
    gtm_free(rc == GTM_OK ? old : kept);
    return rc == GTM_OK ? rc : gtm_error_set(err, rc, "out of memory");
}

int gtm_copies_read(struct gtm_copies *copies, const char *path, char **ret_text, size_t *ret_len,
                    struct gtm_error *err)
{
    int rc = GTM_ENOTFOUND;
    if (copies) {
        pthread_mutex_lock(&copies->lock);
        const struct text *kept = gtm_map_get(copies->unwritten, path);
        if (kept) {
            *ret_text = gtm_malloc(kept->len + 1);
            *ret_len = kept->len;
            if (*ret_text)
                memcpy(*ret_text, kept->data, kept->len + 1);
            rc = *ret_text ? GTM_OK : gtm_error_nomem(err);
        }
        pthread_mutex_unlock(&copies->lock);
    }
    if (rc != GTM_ENOTFOUND)
        return rc;
    return copies ? read_disk(path, ret_text, ret_len, err)
                  : gtm_fs_read(path, DNS_ZONEFILE_MAX_BYTES, ret_text, ret_len, err);
}

bool gtm_copies_settle(struct gtm_copies *copies, const char *path, struct gtm_error *err)
{
    pthread_mutex_lock(&copies->lock);
    bool there = gtm_map_get(copies->unwritten, path) != NULL;
    pthread_mutex_unlock(&copies->lock);
    if (!there) /* only the transfer of the zone, which asks, writes it */
        return true;
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_copies_read(copies, path, &text, &len, err);
    if (rc == GTM_OK && text)
        rc = write_text(path, text, len, err);
    gtm_free(text);
    if (rc != GTM_OK)
        return false;
    pthread_mutex_lock(&copies->lock);
    void *old = gtm_map_remove(copies->unwritten, path);
    pthread_mutex_unlock(&copies->lock);
    gtm_free(old);
    return true;
}
