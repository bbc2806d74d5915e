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

#define OUTPUT_MAX_BYTES (8u << 20)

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

int setup_ask_host(struct setup_plan *plan, const char *ssh, const char *address,
                   const char *remote_command, const char *input, const char **ret_output)
{
    struct gtm_buf text = {0};
    FILE *file = tmpfile();
    char chunk[4096];

    *ret_output = "";
    if (file == NULL)
        return -1;
    int status = setup_run_on_host(plan, ssh, address, remote_command, input, fileno(file));
    if (fseek(file, 0, SEEK_SET) != 0)
        status = -1;
    for (size_t n; text.len <= OUTPUT_MAX_BYTES && (n = fread(chunk, 1, sizeof(chunk), file)) > 0;)
        gtm_buf_add(&text, chunk, n);
    if (text.len > OUTPUT_MAX_BYTES || text.failed)
        status = -1;
    fclose(file);
    *ret_output = setup_take(plan, &text);
    return status;
}
