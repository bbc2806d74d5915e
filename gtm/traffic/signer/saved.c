/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures in data_dir, a file for each zone, so that a start signs nothing. Blocks for the disk.
 */
#include "dns/sign/sign.h"
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/traffic/signer/signer_int.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ENDING ".sigs"

/* Beside that file, an empty one with such an ending tells a start without `dnssec` how the zone
 * has been signed. */
#define KEPT   ".keep"
#define HASHED ".nsec3"
/* This one holds the number of the version that is part of the signed serial; no file means 0. */
#define VERSION ".version"

/* A name that would be no plain file name goes by its hash. */
void signer__file(const char *zone, char out[SIGNER__FILE_BYTES])
{
    char hex[GTM_SHA256_HEX_BYTES] = "";
    size_t len = strlen(zone);
    bool plain = len + sizeof(ENDING) <= SIGNER__FILE_BYTES && zone[0] != '.' &&
                 strspn(zone, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == len;
    if (!plain)
        (void)!gtm_sha256_hex(zone, len, hex);
    snprintf(out, SIGNER__FILE_BYTES, "%s" ENDING, plain ? zone : hex);
}

static char *path_of(const char *folder, const char *zone, const char *mark, struct gtm_error *err)
{
    char file[SIGNER__FILE_BYTES];
    signer__file(zone, file);
    char *path = gtm_asprintf("%s/%s%s", folder, file, mark);
    if (!path)
        gtm_error_nomem(err);
    return path;
}

struct dns_signed *signer__load(const char *folder, const char *zone, struct gtm_error *err)
{
    char *path = path_of(folder, zone, "", err);
    struct dns_signed *saved = path ? dns_signed_load(path, err) : NULL;
    gtm_free(path);
    return saved;
}

static bool is_marked(const char *folder, const char *zone, const char *mark)
{
    char *path = path_of(folder, zone, mark, NULL);
    bool there = path && access(path, F_OK) == 0;
    gtm_free(path);
    return there;
}

struct signer__recipe signer__recipe_saved(const char *folder, const char *zone)
{
    return (struct signer__recipe){.keep = is_marked(folder, zone, KEPT),
                                   .denial = is_marked(folder, zone, HASHED) ? DNS_DENIAL_NSEC3
                                                                             : DNS_DENIAL_NSEC};
}

static int set_mark(const char *folder, const char *zone, const char *mark, bool on,
                    struct gtm_error *err)
{
    if (is_marked(folder, zone, mark) == on)
        return GTM_OK;
    char *path = path_of(folder, zone, mark, err);
    int rc = path ? GTM_OK : GTM_ENOMEM;
    if (path && on)
        rc = gtm_fs_write_atomic(path, "", 0, 0600, err);
    else if (path && unlink(path) != 0)
        rc = gtm_error_at(err, GTM_EIO, path, 0, 0, "cannot remove: %s", strerror(errno));
    gtm_free(path);
    return rc;
}

uint64_t signer__version_saved(const char *folder, const char *zone)
{
    struct gtm_error err = {0};
    char *path = path_of(folder, zone, VERSION, &err), *text = NULL;
    uint64_t version =
        path && gtm_fs_read(path, 32, &text, NULL, &err) == GTM_OK ? strtoull(text, NULL, 10) : 0;
    gtm_free(text);
    gtm_free(path);
    return version;
}

static int save_version(const char *folder, const char *zone, uint64_t version,
                        struct gtm_error *err)
{
    char text[32];
    if (version == signer__version_saved(folder, zone))
        return GTM_OK;
    char *path = path_of(folder, zone, VERSION, err);
    snprintf(text, sizeof(text), "%" PRIu64 "\n", version);
    int rc = path ? gtm_fs_write_atomic(path, text, strlen(text), 0600, err) : GTM_ENOMEM;
    gtm_free(path);
    return rc;
}

int signer__save(const char *folder, const char *zone, struct signer__recipe recipe,
                 const struct dns_signed *signed_, struct gtm_error *err)
{
    char *path = path_of(folder, zone, "", err);
    int rc = path ? gtm_fs_mkdirs(folder, 0700, err) : GTM_ENOMEM;
    if (!rc)
        rc = set_mark(folder, zone, KEPT, recipe.keep, err);
    if (!rc)
        rc = set_mark(folder, zone, HASHED, recipe.denial == DNS_DENIAL_NSEC3, err);
    if (!rc)
        rc = dns_signed_save(signed_, path, err);
    if (!rc)
        rc = save_version(folder, zone,
                          dns_frozen_version(dns_chain_info(dns_signed_chain(signed_))->frozen),
                          err);
    gtm_free(path);
    return rc;
}

static bool is_spared(const char *name, const struct gtm_map *spare)
{
    char file[SIGNER__FILE_BYTES];
    const char *mark = strrchr(name, '.');
    if (!mark ||
        (strcmp(mark, KEPT) != 0 && strcmp(mark, HASHED) != 0 && strcmp(mark, VERSION) != 0))
        return gtm_map_get(spare, name) != NULL;
    snprintf(file, sizeof(file), "%.*s", (int)(mark - name), name);
    return gtm_map_get(spare, file) != NULL;
}

/* Also what a process left that was killed while it wrote. What stays only takes room. */
void signer__prune(const char *folder, const struct gtm_map *spare)
{
    DIR *dir = opendir(folder);
    if (!dir)
        return;
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (strstr(entry->d_name, ENDING) && !is_spared(entry->d_name, spare))
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}
