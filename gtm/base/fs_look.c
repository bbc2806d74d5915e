/* SPDX-License-Identifier: Apache-2.0
 *
 * See fs_look.h.
 */
#include "gtm/base/fs_look.h"

#include <errno.h>
#include <sys/stat.h>

#define PRIME 0x100000001b3u

uint64_t gtm_fs_look(const char *const *paths, size_t count)
{
    uint64_t look = 1;
    for (size_t i = 0; i < count; i++) {
        struct stat st;
        if (!paths[i])
            continue;
        if (stat(paths[i], &st)) /* no inode has such a number */
            st = (struct stat){.st_ino = ~(ino_t)errno};
        look = look * PRIME + st.st_ino;
        look = look * PRIME + (uint64_t)st.st_size;
        look = look * PRIME + (uint64_t)st.st_ctim.tv_sec;
        look = look * PRIME + (uint64_t)st.st_ctim.tv_nsec;
    }
    return look;
}
