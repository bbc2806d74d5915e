/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm-guard(8).
 */
#include "gtm/guard/guard_int.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static const char *run(struct guard *g, const char *user, const char *path, const char *state)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct stat old;
    const struct passwd *owner = getpwnam(user);
    if (!owner || !owner->pw_uid)
        return "USER is unknown, or root: name the database's owner";
    if (strlen(path) >= sizeof(at.sun_path))
        return "SOCKET is too long: shorten it";
    memcpy(at.sun_path, path, strlen(path));
    g->owner = owner->pw_uid;
    g->state_fd = open(state, O_RDONLY | O_DIRECTORY);
    if (g->state_fd < 0 || flock(g->state_fd, LOCK_EX | LOCK_NB) != 0)
        return guard_failed("lock FOLDER", "make one for each guard");
    g->marked = guard_read(g->state_fd, "armed", g->data, sizeof(g->data)) || errno != ENOENT;
    const char *trouble = guard_open_group(g);
    trouble = trouble ? trouble : guard_watch(g);
    if (trouble)
        return trouble;
    if (lstat(path, &old) == 0 && S_ISSOCK(old.st_mode))
        unlink(path);
    umask(0177);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 ||
        lchown(path, g->owner, (gid_t)-1) != 0 || listen(fd, 16) != 0)
        return guard_failed("listen at SOCKET", "check its folder");
    for (;;) {
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, *g->until_ms ? 250 : -1);
        int client = accept(fd, NULL, NULL);
        if (client >= 0)
            guard_serve(g, client);
        else if (*g->until_ms)
            guard_gather(g); /* a server started by hand; the next answer tells of trouble */
    }
}

int main(int argc, char **argv)
{
    static struct guard guard;
    if (argc != 4) {
        fputs("usage: gtm-guard USER SOCKET FOLDER\n", stderr);
        return 2;
    }
    fprintf(stderr, "gtm-guard: %s\n", run(&guard, argv[1], argv[2], argv[3]));
    return 1;
}
