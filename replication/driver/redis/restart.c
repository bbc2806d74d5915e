/* SPDX-License-Identifier: Apache-2.0
 *
 * The restart of a replica. It comes back without a master, and the agent gives it one again.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/spawn.h"
#include "replication/driver/unit.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SHUTDOWN_MS   300000u /* it saves its data first */
#define SUPERVISOR_MS 1500u   /* for another program to start it again */
#define POLL_MS       20

enum { ARG_START = 45, ARG_END }; /* for repl_process_field */

static bool has_ended(void *rd)
{
    return !rd_is_running(rd);
}

/* Redis overwrites its arguments with a title that begins with the first. Their length still shows
 * whether there were more than the start file, which a start by the agent would lose. */
static bool find_program(const struct rd *rd, char out[2 * PATH_MAX])
{
    char title[PATH_MAX], link[64], program[PATH_MAX] = "";
    pid_t pid = (pid_t)rd->saved.pid;
    repl_process_read(pid, "cmdline", title, sizeof(title));
    title[strcspn(title, " ")] = '\0';
    snprintf(link, sizeof(link), "/proc/%d/exe", pid);
    if (readlink(link, program, sizeof(program) - 1) <= 0)
        return false;
    /* The program is often a link, and acts by the name that it was called with. */
    snprintf(out, (size_t)2 * PATH_MAX, "%.*s%s",
             title[0] == '/' ? 0 : (int)(basename(program) - program), program,
             title[0] == '/' ? title : basename(title));
    return access(out, X_OK) == 0 &&
           repl_process_field(pid, ARG_END) - repl_process_field(pid, ARG_START) <=
               strlen(title) + strlen(rd->info.config) + 2;
}

static const char *enter_data(const void *data)
{
    return chdir(data) == 0 ? NULL : "its data folder cannot be entered\n";
}

static bool start_server(struct rd *rd, const char *program)
{
    char path[RD_PATH_BYTES];
    int log = open(rd_state_path(rd, "server.log", path), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC,
                   0600);
    if (log < 0)
        return rd_fail(rd, GTM_EIO, "its agent cannot write %s: start the server yourself", path);
    rd->child = repl_process_start(
        &(struct repl_start){.argv = (const char *const[]){program, rd->member->config, NULL},
                             .env = (const char *const[]){GTM_SPAWN_PATH, NULL},
                             .output = log,
                             .guard = "",
                             .fatal = "",
                             .prepare = enter_data,
                             .ctx = rd->data});
    close(log);
    return rd->child > 0 ||
           rd_fail(rd, GTM_ESTATE, "%s cannot be started: start it yourself", program);
}

bool rd_restart(struct rd *rd)
{
    char unit[REPL_UNIT_BYTES], program[2 * PATH_MAX];
    if (rd->db.role != REPL_STANDBY || !rd->conf.starts_sealed || !rd_is_running(rd))
        return rd_fail(rd, GTM_ESTATE, "it would not come back as a replica: see preflight");
    if (repl_unit_of((pid_t)rd->saved.pid, unit) && repl_unit_restart(unit, has_ended, rd))
        return true;
    if (!find_program(rd, program) || !rd_signal(rd, SIGTERM))
        return rd_fail(rd, GTM_EUNSUPPORTED,
                       "its agent can restart neither a unit of it nor its command, which may have "
                       "more arguments than the start file: restart it yourself");
    for (uint64_t end_ms = gtm_boot_ms() + SHUTDOWN_MS; rd_is_running(rd); poll(NULL, 0, POLL_MS))
        if (gtm_boot_ms() > end_ms || repl_is_cancelled(rd->call))
            return rd_fail(rd, GTM_ETIMEOUT, "it has not ended: see its log, and start it again");
    for (uint64_t end_ms = gtm_boot_ms() + SUPERVISOR_MS; gtm_boot_ms() < end_ms;
         poll(NULL, 0, POLL_MS))
        if (rd_read_server(rd))
            return true;
    return start_server(rd, program);
}
