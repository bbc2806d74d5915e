/* SPDX-License-Identifier: Apache-2.0
 *
 * Which processes are the server's: the owner's that are named as PostgreSQL's, MySQL's or
 * MariaDB's, and work in the data folder.
 */
#include "replication/guard/guard_int.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROC_BYTES 8192

const char *guard_error(const char *what, const char *next_step)
{
    static char text[256];
    snprintf(text, sizeof(text), "the watchdog cannot %s (%s): %s", what, strerror(errno),
             next_step);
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

/* Every line of it begins with a newline. */
static const char *read_proc(pid_t pid, const char *name, char out[PROC_BYTES])
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
    out[0] = '\n';
    guard_read(AT_FDCWD, path, out + 1, PROC_BYTES - 1);
    return out;
}

static bool proc_has(pid_t pid, const char *name, const char *line)
{
    char text[PROC_BYTES];
    return strstr(read_proc(pid, name, text), line) != NULL;
}

bool guard_is_owned(const struct guard *g, pid_t pid)
{
    char line[64];
    snprintf(line, sizeof(line), "\nUid:\t%u\t%u\t", g->owner, g->owner);
    return proc_has(pid, "status", line);
}

static bool has_ended(pid_t pid)
{
    return !proc_has(pid, "status", "\nVmSize:");
}

enum guard_place guard_place_of(const struct guard *g, pid_t pid)
{
    char path[64];
    struct stat cwd, data;
    snprintf(path, sizeof(path), "/proc/%d/cwd", pid);
    if (stat(path, &cwd) != 0)
        return has_ended(pid) ? GUARD_ENDED : GUARD_HIDDEN;
    return stat(g->data, &data) == 0 && cwd.st_dev == data.st_dev && cwd.st_ino == data.st_ino
               ? GUARD_IN_DATA
               : GUARD_ELSEWHERE;
}

static bool is_mysql(pid_t pid)
{
    return proc_has(pid, "comm", "\nmysqld\n") || proc_has(pid, "comm", "\nmariadbd\n");
}

/* A link or a wrapper may have given the server any name that begins with "post", and a server that
 * is missed could go on writing. So only known other programs are spared. */
static bool is_helper(pid_t pid)
{
    return proc_has(pid, "comm", "\npostgres_export") ||
           proc_has(pid, "comm", "\npostgres-export") || proc_has(pid, "comm", "\npostgrest\n");
}

static bool is_server(const struct guard *g, pid_t pid)
{
    if (pid <= 0 || !(proc_has(pid, "comm", "\npost") || is_mysql(pid)))
        return false;
    /* A kill of process 1 must not wait for the database's disk, so the name alone must tell the
     * server from postgres_exporter. */
    if (g->is_pid_one)
        return !is_helper(pid) && guard_is_owned(g, pid) && !has_ended(pid);
    if ((*g->group && proc_has(pid, "cgroup", g->group)) ||
        (*g->unit && proc_has(pid, "cgroup", g->unit)) || !guard_is_owned(g, pid))
        return false;
    enum guard_place place = guard_place_of(g, pid);
    return place == GUARD_IN_DATA || place == GUARD_HIDDEN;
}

int guard_each_server(const struct guard *g, void (*visit)(pid_t pid, void *arg), void *arg)
{
    int count = 0;
    DIR *dir = opendir("/proc");
    if (!dir)
        return -1;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (is_server(g, pid)) {
            count++;
            visit(pid, arg);
        }
    }
    closedir(dir);
    return count;
}

static void kill_one(pid_t pid, void *arg)
{
    const struct guard *const *g = arg;
    if ((*g)->is_pid_one || guard_place_of(*g, pid) == GUARD_IN_DATA)
        kill(pid, SIGKILL);
}

bool guard_kill_each(const struct guard *g)
{
    return guard_each_server(g, kill_one, (void *)&g) == 0;
}

/* To a session the same signal would mean: stop waiting for voters. MySQL's shutdown does that to
 * all its sessions, so it is killed. */
static void stop_one(pid_t pid, void *arg)
{
    char text[PROC_BYTES];
    const char *parent = strstr(read_proc(pid, "status", text), "\nPPid:");
    if (parent &&
        !is_server(*(const struct guard *const *)arg, (pid_t)strtol(parent + 6, NULL, 10)))
        kill(pid, is_mysql(pid) ? SIGKILL : SIGINT);
}

bool guard_stop_server(const struct guard *g)
{
    return guard_each_server(g, stop_one, (void *)&g) > 0;
}
