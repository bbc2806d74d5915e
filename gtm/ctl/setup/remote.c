/* SPDX-License-Identifier: Apache-2.0
 *
 * See remote.h.
 */
#include "gtm/ctl/setup/remote.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

int setup_run_on_host(struct setup_plan *plan, const char *ssh, const char *address,
                      const char *remote_command, const char *input, int output_fd)
{
    const char *const argv[] = {
        "sh", "-c", setup_text(plan, "exec %s %s %s", ssh, address, remote_command), NULL};
    posix_spawn_file_actions_t actions;
    FILE *file = tmpfile();
    int status = -1;
    pid_t pid;

    if (file == NULL)
        return -1;
    if (!plan->failed && fputs(input, file) >= 0 && fflush(file) == 0 &&
        lseek(fileno(file), 0, SEEK_SET) == 0 && posix_spawn_file_actions_init(&actions) == 0) {
        if (posix_spawn_file_actions_adddup2(&actions, fileno(file), STDIN_FILENO) == 0 &&
            posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO) == 0 &&
            posix_spawn(&pid, "/bin/sh", &actions, NULL, (char *const *)(uintptr_t)argv, environ) ==
                0)
            while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
                ;
        posix_spawn_file_actions_destroy(&actions);
    }
    fclose(file);
    return status != -1 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}
