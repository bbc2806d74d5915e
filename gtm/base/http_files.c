/* SPDX-License-Identifier: Apache-2.0
 *
 * See http_files.h.
 */
#include "gtm/base/http_files.h"

#include "gtm/base/fs.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/http_own.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define FILE_BYTES_MAX (16u << 20)
#define AGAIN_S        10 /* what failed may have been the disk, or the time of day */

enum { CA, CERT, KEY, FILES };

struct texts {
    char *data[FILES];
    size_t len[FILES];
};

struct http__files {
    char *paths[FILES];
    struct texts good;
    bool has_good;
    uint64_t look;   /* of the files when they were last read */
    time_t failed_s; /* when; 0: they were taken */
    unsigned refs;
    struct http__files *next;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the list and all in it */
static struct http__files *all;
static char own_path[PATH_MAX], own_uri[GTM_TLS_URI_MAX];

void gtm_http_own_certificate(const char *path, const char *uri)
{
    pthread_mutex_lock(&lock);
    snprintf(own_path, sizeof(own_path), "%s", path);
    snprintf(own_uri, sizeof(own_uri), "%s", uri);
    pthread_mutex_unlock(&lock);
}

static bool is_anothers(const char *path)
{
    char uri[GTM_TLS_URI_MAX];
    struct gtm_error err = {0};
    if (!path || strcmp(path, own_path) != 0)
        return false;
    X509 *cert = gtm_tls_cert_load(path, &err);
    bool own = cert && gtm_tls_cert_uri(cert, uri, &err) == GTM_OK && strcmp(uri, own_uri) == 0;
    X509_free(cert);
    return !own;
}

static void texts_fini(struct texts *texts)
{
    for (int i = 0; i < FILES; i++)
        gtm_free_secret(texts->data[i], texts->len[i]);
    *texts = (struct texts){0};
}

static uint64_t look_at(const struct http__files *files)
{
    const char *const paths[FILES] = {files->paths[CA], files->paths[CERT], files->paths[KEY]};
    return gtm_fs_look(paths, FILES);
}

/* The first are taken as they are: there is nothing better, and trying them takes milliseconds. */
static void renew(struct http__files *files)
{
    struct texts next = {0};
    struct gtm_error err = {0};
    uint64_t look = look_at(files);
    time_t now_s = time(NULL);
    if (files->has_good && look == files->look &&
        (!files->failed_s || (now_s >= files->failed_s && now_s - files->failed_s < AGAIN_S)))
        return;
    bool ok = true;
    for (int i = 0; ok && i < FILES; i++)
        ok = !files->paths[i] || (gtm_fs_read(files->paths[i], FILE_BYTES_MAX, &next.data[i],
                                              &next.len[i], &err) == GTM_OK &&
                                  next.len[i] > 0);
    const char *cert = files->paths[CERT], *key = files->paths[KEY] ? files->paths[KEY] : cert;
    if (ok && files->has_good)
        ok = !is_anothers(cert) &&
             gtm_tls_client_check(
                 &(struct gtm_tls_files){.ca = files->paths[CA], .cert = cert, .key = key}, &err) ==
                 GTM_OK;
    ok = ok && look_at(files) == look; /* else it is a mixture, or not what was tried */
    files->look = look;
    files->failed_s = ok ? 0 : now_s;
    texts_fini(ok ? &files->good : &next);
    if (ok)
        files->good = next;
    files->has_good |= ok;
}

bool http__files_use(struct http__files *files, CURL *easy)
{
    static const CURLoption by_path[FILES] = {CURLOPT_CAINFO, CURLOPT_SSLCERT, CURLOPT_SSLKEY},
                            by_text[FILES] = {CURLOPT_CAINFO_BLOB, CURLOPT_SSLCERT_BLOB,
                                              CURLOPT_SSLKEY_BLOB};
    bool ok = true;
    pthread_mutex_lock(&lock);
    renew(files);
    for (int i = 0; ok && i < FILES; i++) {
        struct curl_blob blob = {files->good.data[i], files->good.len[i], CURL_BLOB_COPY};
        if (blob.data) /* and no path: curl has one of the system's CAs by itself */
            ok = curl_easy_setopt(easy, by_path[i], NULL) == CURLE_OK &&
                 curl_easy_setopt(easy, by_text[i], &blob) == CURLE_OK;
        else if (files->paths[i])
            ok = curl_easy_setopt(easy, by_path[i], files->paths[i]) == CURLE_OK;
    }
    pthread_mutex_unlock(&lock);
    return ok;
}

static void files_free(struct http__files *files)
{
    texts_fini(&files->good);
    for (int i = 0; i < FILES; i++)
        gtm_free(files->paths[i]);
    gtm_free(files);
}

static struct http__files *files_new(const char *const paths[FILES])
{
    struct http__files *files = gtm_calloc(1, sizeof(*files));
    for (int i = 0; files && i < FILES; i++)
        if (paths[i] && !(files->paths[i] = gtm_strdup(paths[i]))) {
            files_free(files);
            return NULL;
        }
    return files;
}

static bool has_paths(const struct http__files *files, const char *const paths[FILES])
{
    for (int i = 0; i < FILES; i++)
        if (strcmp(files->paths[i] ? files->paths[i] : "", paths[i] ? paths[i] : "") != 0)
            return false;
    return true;
}

struct http__files *http__files_get(const char *ca, const char *cert, const char *key)
{
    const char *const paths[FILES] = {ca, cert, key};
    pthread_mutex_lock(&lock);
    struct http__files *files = all;
    while (files && !has_paths(files, paths))
        files = files->next;
    if (!files && (files = files_new(paths)) != NULL) {
        files->next = all;
        all = files;
    }
    if (files)
        files->refs++;
    pthread_mutex_unlock(&lock);
    return files;
}

void http__files_put(struct http__files *files)
{
    if (!files)
        return;
    pthread_mutex_lock(&lock);
    if (--files->refs == 0) {
        struct http__files **at = &all;
        while (*at != files)
            at = &(*at)->next;
        *at = files->next;
        files_free(files);
    }
    pthread_mutex_unlock(&lock);
}
