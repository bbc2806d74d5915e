/* SPDX-License-Identifier: Apache-2.0
 *
 * Allocator, signals and limits of the process. See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include <malloc.h>
#include <signal.h>
#include <sys/resource.h>

#define MMAP_THRESHOLD_BYTES (256 * 1024)
/* Above what parsing one large document takes, or each of them would fault its pages in again. */
#define TRIM_THRESHOLD_BYTES (2 * 1024 * 1024)

void gtmd__prepare_process(void)
{
    /* Large tables go back to the system when they are freed; glibc would raise the threshold by
     * itself and keep them. Few threads allocate, so few arenas are enough. */
    mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
    mallopt(M_ARENA_MAX, 2);
    /* With fast bins, the free of a large configuration is paid for by a later call, in one pause.
     */
    mallopt(M_MXFAST, 0);
    mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD_BYTES);
    signal(SIGPIPE, SIG_IGN);
    struct rlimit limit;
    if (!getrlimit(RLIMIT_NOFILE, &limit) && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}
