/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl: the operator's hand. See gtmctl(1).
 */
#include "gtm/ctl/failover/switchover.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/say.h"

#include <stdio.h>
#include <unistd.h>

#define SCREEN_BYTES (1u << 20)

/* A page that fits the buffer comes onto the screen at once, without flicker. */
static int run(struct ctl *ctl)
{
    static char screen[SCREEN_BYTES];
    const struct ctl_command *command = ctl->command;
    bool clear = ctl->watch_ms > 0 && isatty(STDOUT_FILENO);

    if (clear)
        setvbuf(stdout, screen, _IOFBF, sizeof(screen));
    for (;;) {
        if (clear)
            fputs("\033[H\033[2J\033[3J", stdout);
        int code = command->run != NULL ? command->run(ctl) : ctl_perform(ctl, &command->action);
        if (ctl->watch_ms == 0 || code == CTL_USAGE || code == CTL_NOT_FOUND || ferror(stdout) ||
            fflush(stdout) != 0)
            return code;
        ctl_sleep_ms((long)ctl->watch_ms);
    }
}

int main(int argc, char **argv)
{
    struct ctl ctl;
    int code = CTL_USAGE;

    if (ctl_parse(&ctl, argc, argv, &code) != NULL)
        code = ctl_exit_after_switchovers(run(&ctl));
    ctl_fini(&ctl);
    if (fflush(stdout) != 0 || ferror(stdout))
        return ctl_fail(CTL_FAILED, "cannot write to standard output");
    return code;
}
