/* SPDX-License-Identifier: Apache-2.0
 *
 * The database's control group, below the guard's own, and who belongs in it.
 */
#include "gtm/guard/guard_int.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DELEGATE "run gtm-guard as root, or in a delegated control group of version 2"

const char *guard_failed(const char *what, const char *next_step)
{
    static char text[256];
    snprintf(text, sizeof(text), "the guard cannot %s (%s): %s", what, strerror(errno), next_step);
    return text;
}

bool guard_read(int folder, const char *name, char *out, size_t bytes)
{
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    ssize_t len = fd < 0 ? -1 : read(fd, out, bytes - 1);
    out[len > 0 ? len : 0] = '\0';
    if (fd >= 0)
        close(fd);
    return len >= 0;
}

const char *guard_open_group(struct guard *g)
{
    char text[8192] = "\n", path[PATH_MAX];
    guard_read(AT_FDCWD, "/proc/self/cgroup", text + 1, sizeof(text) - 1);
    char *own = strstr(text, "\n0::/");
    if (!own)
        return "there is no control group: " DELEGATE;
    own += own[5] == '\n' ? 5 : 4;
    own[strcspn(own, "\n")] = '\0';
    if (!*own)
        return "the top control group is everybody's: give each guard one of its own";
    bool unified = access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0;
    snprintf(g->group, sizeof(g->group), "\n0::%.4000s/database\n", own);
    snprintf(path, sizeof(path), "/sys/fs/cgroup%s%.4000s/database", unified ? "" : "/unified",
             own);
    if (mkdir(path, 0755) != 0 && errno != EEXIST)
        return guard_failed("make a control group", DELEGATE);
    g->group_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    g->events_fd = openat(g->group_fd, "cgroup.events", O_RDONLY | O_CLOEXEC);
    g->kill_fd = openat(g->group_fd, "cgroup.kill", O_WRONLY | O_CLOEXEC);
    return g->events_fd < 0 || g->kill_fd < 0
               ? guard_failed("open cgroup.kill", "use Linux 5.14 or later")
               : NULL;
}

static bool proc_has(pid_t pid, const char *name, const char *line)
{
    char path[64], text[8192] = "\n";
    snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
    return guard_read(AT_FDCWD, path, text + 1, sizeof(text) - 1) && strstr(text, line);
}

static bool is_owners(const struct guard *g, pid_t pid)
{
    char line[64];
    snprintf(line, sizeof(line), "\nUid:\t%u\t%u\t", g->owner, g->owner);
    return proc_has(pid, "status", line);
}

const char *guard_take(const struct guard *g, pid_t pid)
{
    if (!is_owners(g, pid))
        return "that is no process of the database's owner: check the guard's USER";
    int fd = openat(g->group_fd, "cgroup.procs", O_WRONLY | O_CLOEXEC);
    const char *trouble = fd < 0 || (dprintf(fd, "%d", pid) < 0 && errno != ESRCH)
                              ? guard_failed("move the server", DELEGATE)
                              : NULL;
    if (fd >= 0)
        close(fd);
    return trouble;
}

static const char *gather_once(const struct guard *g, const struct stat *data, bool *ret_found)
{
    const char *trouble = NULL;
    DIR *dir = opendir("/proc");
    if (!dir)
        return guard_failed("read /proc", "mount it");
    for (const struct dirent *entry; (entry = readdir(dir));) {
        char path[64];
        struct stat cwd;
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        /* postgres, or postmaster */
        if (pid <= 0 || !proc_has(pid, "comm", "\npost") || proc_has(pid, "cgroup", g->group) ||
            !is_owners(g, pid))
            continue;
        snprintf(path, sizeof(path), "/proc/%d/cwd", pid);
        if (stat(path, &cwd) != 0) {
            if (errno == EACCES && proc_has(pid, "status", "\nVmSize:")) /* else it is ending */
                trouble = guard_failed("look at the server", "give it CAP_SYS_PTRACE");
        } else if (cwd.st_dev == data->st_dev && cwd.st_ino == data->st_ino) {
            const char *failed = guard_take(g, pid);
            trouble = failed && is_owners(g, pid) ? failed : trouble;
            *ret_found = true;
        }
    }
    closedir(dir);
    return trouble;
}

const char *guard_gather(const struct guard *g)
{
    struct stat data;
    if (stat(g->data, &data) != 0 || data.st_uid != g->owner)
        return "the guard finds no such folder of the database's owner: check `data`";
    for (int round = 0; round < 8; round++) { /* the server forks meanwhile */
        bool found = false;
        const char *trouble = gather_once(g, &data, &found);
        if (trouble || !found)
            return trouble;
    }
    return "the server keeps leaving the guard's control group: see whether two guards have it";
}
