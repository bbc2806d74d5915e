/* SPDX-License-Identifier: Apache-2.0
 *
 * See activity.h, and proc(5) for the fields.
 */
#include "replication/driver/activity.h"

#include "replication/driver/files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#define TEXT_BYTES 4096

/* Of /proc/PID/stat, counted from the state. */
enum { USER_TICKS = 11, SYSTEM_TICKS = 12 };
/* Of a block device's stat. */
enum { READS = 0, SECTORS_READ = 2, WRITES = 4, SECTORS_WRITTEN = 6 };

static uint64_t nth_field(const char *text, int index)
{
    for (text += strspn(text, " "); index > 0; index--) {
        text += strcspn(text, " ");
        text += strspn(text, " ");
    }
    return strtoull(text, NULL, 10);
}

static uint64_t named_field(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

static uint64_t count_switches(pid_t pid)
{
    char text[TEXT_BYTES];
    return named_field(repl_process_read(pid, "status", text, sizeof(text)),
                       "\nvoluntary_ctxt_switches:");
}

/* One syncfs() can take minutes without waking its caller. Where there is no block device to ask,
 * as with NFS, the seconds count instead: waiting is then taken for progress. */
static uint64_t disk_progress(dev_t disk)
{
    char path[64], text[TEXT_BYTES];
    snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(disk), minor(disk));
    if (!*repl_file_start(path, text, sizeof(text)))
        return nth_field(repl_file_start("/proc/uptime", text, sizeof(text)), 0);
    return nth_field(text, READS) + nth_field(text, WRITES);
}

uint64_t repl_process_progress(pid_t pid, dev_t disk)
{
    char text[TEXT_BYTES];
    char state = repl_process_state(pid);
    if (!state)
        return 0;
    uint64_t progress =
        (uint64_t)pid + repl_process_field(pid, USER_TICKS) + repl_process_field(pid, SYSTEM_TICKS);
    if (state == 'D')
        progress += count_switches(pid) + (disk ? disk_progress(disk) : 0);
    repl_process_read(pid, "io", text, sizeof(text));
    return progress + named_field(text, "rchar:") + named_field(text, "wchar:");
}

struct io_sum {
    pid_t server;
    uint64_t *bytes;
};

static bool add_io(const void *ctx, pid_t pid)
{
    const struct io_sum *sum = ctx;
    char text[TEXT_BYTES] = "";
    if (pid == sum->server || repl_process_is_child(pid, sum->server))
        repl_process_read(pid, "io", text, sizeof(text));
    *sum->bytes += named_field(text, "wchar:") + named_field(text, "read_bytes:");
    return *text;
}

uint64_t repl_process_io_bytes(pid_t server, dev_t disk)
{
    char path[64], text[TEXT_BYTES];
    uint64_t bytes = 0;
    if (server && repl_process_each(add_io, &(struct io_sum){server, &bytes}) > 0)
        return bytes;
    snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(disk), minor(disk));
    repl_file_start(path, text, sizeof(text));
    return (nth_field(text, SECTORS_READ) + nth_field(text, SECTORS_WRITTEN)) * 512;
}

static bool is_waiting_child(const void *parent, pid_t pid)
{
    return repl_process_state(pid) == 'D' && repl_process_is_child(pid, *(const pid_t *)parent);
}

/* *ret_woke: the process that waited last time has had its answer since. */
static bool is_hung(struct repl_process server, struct repl_hang *hang, bool *ret_woke)
{
    if (hang->pid && repl_process_state(hang->pid) == 'D' &&
        count_switches(hang->pid) == hang->switches)
        return true;
    *ret_woke = hang->pid != 0;
    hang->pid = 0;
    if (!repl_process_runs(server))
        return false;
    pid_t pid = repl_process_state(server.pid) == 'D'
                    ? server.pid
                    : repl_process_each(is_waiting_child, &server.pid);
    hang->pid = pid > 0 ? pid : 0;
    hang->switches = hang->pid ? count_switches(hang->pid) : 0;
    return false;
}

/* By a signal or a debugger; or with its control group, as a paused container is. */
static bool is_stopped(pid_t pid)
{
    char text[TEXT_BYTES];
    if (strchr("Tt", repl_process_state(pid)))
        return true;
    repl_process_read(pid, "wchan", text, sizeof(text));
    return strstr(text, "freezer") || strstr(text, "refrigerator") || strstr(text, "get_signal");
}

struct repl_signs repl_process_signs(struct repl_process server, bool can_be_busy,
                                     struct repl_hang *hang)
{
    bool stopped = repl_process_runs(server) && is_stopped(server.pid);
    bool woke = false, blocked = !stopped && is_hung(server, hang, &woke);
    return (struct repl_signs){.unanswered = true,
                               .busy = can_be_busy && !stopped && repl_process_runs(server),
                               .blocked = blocked,
                               .commits = woke};
}
