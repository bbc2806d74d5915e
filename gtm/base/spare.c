/* SPDX-License-Identifier: Apache-2.0
 *
 * See spare.h.
 */
#include "gtm/base/spare.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char spare[128]; /* a socket's path has at most 107 bytes */

void gtm_spare_set(const char *socket_path)
{
    snprintf(spare, sizeof(spare), "%s.spare", socket_path);
}

/* The socket may lie where others can write, too. */
const char *gtm_spare_dir(bool make)
{
    struct stat st;
    if (make)
        (void)mkdir(spare, 0700);
    bool ours = lstat(spare, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
                (st.st_mode & 077) == 0;
    return ours ? spare : NULL;
}

bool gtm_spare_has(const char *path)
{
    size_t len = strlen(spare);
    return len > 0 && strncmp(path, spare, len) == 0 && path[len] == '/';
}
