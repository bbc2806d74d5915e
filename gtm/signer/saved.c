/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures in data_dir, a file for each zone, so that a start signs nothing. Blocks for the disk.
 */
#include "dns/sign/sign.h"
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/signer/signer_int.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ENDING ".sigs"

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

static char *path_of(const char *folder, const char *zone, struct gtm_error *err)
{
    char file[SIGNER__FILE_BYTES];
    signer__file(zone, file);
    char *path = gtm_fs_join(folder, file);
    if (!path)
        gtm_error_set(err, GTM_ENOMEM, "out of memory");
    return path;
}

struct dns_signed *signer__load(const char *folder, const char *zone, struct gtm_error *err)
{
    char *path = path_of(folder, zone, err);
    struct dns_signed *saved = path ? dns_signed_load(path, err) : NULL;
    gtm_free(path);
    return saved;
}

int signer__save(const char *folder, const char *zone, const struct dns_signed *signed_,
                 struct gtm_error *err)
{
    char *path = path_of(folder, zone, err);
    int rc = path ? gtm_fs_mkdirs(folder, 0700, err) : GTM_ENOMEM;
    if (!rc)
        rc = dns_signed_save(signed_, path, err);
    gtm_free(path);
    return rc;
}

/* Also what a process left that was killed while it wrote. What stays only takes room. */
void signer__prune(const char *folder, const struct gtm_map *spare)
{
    DIR *dir = opendir(folder);
    if (!dir)
        return;
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (strstr(entry->d_name, ENDING) && !gtm_map_get(spare, entry->d_name))
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}
