/* SPDX-License-Identifier: Apache-2.0
 *
 * The control groups that a kill empties: one below the guard's own, and the server's unit if that
 * holds nothing else. Moving is the last resort: each move waits for the kernel, new connections
 * wait meanwhile, and the unit's limits stay behind.
 */
#include "replication/guard/guard_int.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DELEGATE                                                                              \
    "run gtm-guard as root, in a delegated control group of version 2, or as process 1 of a " \
    "container"
#define CONTAIN_NS 300000000u /* renewals wait meanwhile */
#define STARTER_NS UINT64_C(60000000000)

/* "" for the top one; NULL: it has none, or one outside this namespace. Points into `text`. */
static const char *cgroup_of(pid_t pid, char text[PATH_MAX])
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
    text[0] = '\n';
    guard_read(AT_FDCWD, path, text + 1, PATH_MAX - 1);
    char *name = strstr(text, "\n0::/");
    if (!name || !strchr(name + 1, '\n') || strstr(name, "/.."))
        return NULL;
    name += name[5] == '\n' ? 5 : 4;
    name[strcspn(name, "\n")] = '\0';
    return name;
}

const char *guard_open_cgroup(struct guard *g)
{
    char text[PATH_MAX], path[PATH_MAX], name[64];
    struct stat state;
    const char *own = cgroup_of(getpid(), text);
    if (!own || fstat(g->state_fd, &state) != 0)
        return "there is no control group: " DELEGATE;
    /* Two guards may share a group, as the top one of a container; they never share a FOLDER. */
    snprintf(name, sizeof(name), "database-%jx-%jx", (uintmax_t)state.st_dev,
             (uintmax_t)state.st_ino);
    bool unified = access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0;
    g->cgroup_root = unified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified";
    snprintf(g->group, sizeof(g->group), "\n0::%.3900s/%s\n", own, name);
    snprintf(path, sizeof(path), "%s%.3900s/%s", g->cgroup_root, own, name);
    if (mkdir(path, 0755) != 0 && errno != EEXIST)
        return guard_error("make a control group", DELEGATE);
    g->group_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return faccessat(g->group_fd, "cgroup.kill", W_OK, 0) != 0
               ? guard_error("use cgroup.kill", "use Linux 5.14 or later")
               : NULL;
}

/* Whether it was empty. */
static bool kill_cgroup(int folder)
{
    char text[128];
    if (guard_read(folder, "cgroup.events", text, sizeof(text))
            ? strstr(text, "populated 0") != NULL
            : errno == ENOENT)
        return true;
    int fd = openat(folder, "cgroup.kill", O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        ssize_t written = write(fd, "1", 1); /* callers try again */
        (void)written;
        close(fd);
    }
    return false;
}

bool guard_kill_cgroups(const struct guard *g)
{
    bool empty = kill_cgroup(g->group_fd);
    if (!g->shared->has_unit)
        return empty;
    /* By its name: systemd creates it again with each start of the unit. */
    int unit = open(g->shared->unit, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (unit < 0)
        return empty && errno == ENOENT;
    empty = kill_cgroup(unit) && empty;
    close(unit);
    return empty;
}

const char *guard_move_to_cgroup(const struct guard *g, pid_t pid)
{
    if (!guard_is_owned(g, pid))
        return "that is no process of the database's owner: check the watchdog's USER";
    if (g->is_pid_one)
        return NULL;
    int fd = openat(g->group_fd, "cgroup.procs", O_WRONLY | O_CLOEXEC);
    const char *error = fd < 0 || (dprintf(fd, "%d", pid) < 0 && errno != ESRCH)
                            ? guard_error("move the server", DELEGATE)
                            : NULL;
    if (fd >= 0)
        close(fd);
    return error;
}

/* --- the server's unit --- */

/* Returns a process in that unit which is not the server's; 0 if there is none, and -1 if that is
 * not known. In a unit that the agent has named, the owner's other programs do not count. Root
 * never kills another user's process at the agent's request. */
static pid_t foreign_process_in(const struct guard *g, int folder, bool named)
{
    char line[4096];
    if (!guard_read(folder, "cgroup.stat", line, sizeof(line)) ||
        !strstr(line, "nr_descendants 0\n") || faccessat(folder, "cgroup.kill", W_OK, 0) != 0)
        return -1;
    int fd = openat(folder, "cgroup.procs", O_RDONLY | O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    pid_t foreign = file ? 0 : -1;
    while (!foreign && fgets(line, sizeof(line), file)) {
        pid_t pid = (pid_t)strtol(line, NULL, 10); /* 0: of another namespace */
        bool fits = guard_is_owned(g, pid) && (named || guard_place_of(g, pid) == GUARD_IN_DATA);
        if (!pid || (!fits && guard_place_of(g, pid) != GUARD_ENDED))
            foreign = pid ? pid : -1;
    }
    if (file)
        fclose(file);
    else if (fd >= 0)
        close(fd);
    return foreign;
}

/* A unit's own programs, such as pg_ctlcluster, outlast the server's start, and systemd fails a
 * unit that the server leaves meanwhile. Without a deadline, nothing needs to be killed yet. */
static bool waits_for_starter(struct guard *g)
{
    g->foreign_ns = g->foreign_ns ? g->foreign_ns : guard_now_ns();
    return !g->shared->until_ms && guard_now_ns() - g->foreign_ns < STARTER_NS;
}

enum adoption { REFUSED = 0, ADOPTED, POSTPONED };

static enum adoption adopt_unit(struct guard *g, pid_t pid)
{
    char text[PATH_MAX], path[PATH_MAX];
    const char *group = cgroup_of(pid, text), *unit = group ? strrchr(group, '/') : NULL;
    const char *kind = unit ? strrchr(++unit, '.') : NULL;
    if (g->shared->has_unit || !kind || strcmp(kind, ".service") != 0 ||
        (size_t)snprintf(path, sizeof(path), "%s%s", g->cgroup_root, group) >= sizeof(path))
        return REFUSED;
    size_t len = strlen(g->service);
    bool named = len && strncmp(unit, g->service, len) == 0 && (!unit[len] || unit + len == kind);
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    pid_t foreign = foreign_process_in(g, folder, named);
    if (folder >= 0)
        close(folder);
    if (foreign > 0 && waits_for_starter(g))
        return POSTPONED;
    if (foreign > 0)
        fprintf(stderr, "gtm-guard: the server is moved out of %s, which has process %d too\n",
                unit, foreign);
    if (foreign)
        return REFUSED;
    fprintf(stderr, "gtm-guard: the server stays in %s, and is killed there\n", unit);
    memcpy(g->shared->unit, path, sizeof(path));
    g->shared->has_unit = true;
    snprintf(g->unit, sizeof(g->unit), "\n0::%.4000s\n", group);
    return ADOPTED;
}

/* --- containing the server --- */

struct containment {
    struct guard *g;
    bool may_adopt;
    uint64_t until_ns;
    const char *error;
    bool postponed;
};

static void contain_one(pid_t pid, void *arg)
{
    struct containment *it = arg;
    if (it->error || it->postponed)
        return;
    if (guard_place_of(it->g, pid) == GUARD_HIDDEN) {
        it->error = "the watchdog cannot inspect the server: give it CAP_SYS_PTRACE";
        return;
    }
    enum adoption adoption = it->may_adopt ? adopt_unit(it->g, pid) : REFUSED;
    it->may_adopt = false;
    it->postponed = adoption == POSTPONED;
    const char *failed = adoption == REFUSED ? guard_move_to_cgroup(it->g, pid) : NULL;
    if (failed && guard_is_owned(it->g, pid)) /* else it has just ended */
        it->error = failed;
    else if (guard_now_ns() > it->until_ns)
        it->error = "the watchdog is still taking the server in: if that lasts, see whether two "
                    "watchdogs have it";
}

const char *guard_contain_server(struct guard *g, bool may_adopt)
{
    struct containment it = {g, may_adopt, guard_now_ns() + CONTAIN_NS, NULL, false};
    struct stat data;
    if (g->is_pid_one)
        return NULL;
    if (stat(g->data, &data) != 0 || data.st_uid != g->owner)
        return "the watchdog finds no such folder of the database's owner: check `data`";
    int found;
    do /* the server forks meanwhile */
        found = guard_each_server(g, contain_one, &it);
    while (found > 0 && !it.error && !it.postponed);
    if (may_adopt && !it.postponed)
        g->foreign_ns = 0;
    return found < 0 ? guard_error("read /proc", "mount it") : it.error;
}
