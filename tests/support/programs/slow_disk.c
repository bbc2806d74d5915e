/* SPDX-License-Identifier: Apache-2.0
 *
 * A disk that is slow but loses nothing. It uses seccomp, because no preloaded library sees the
 * system calls of a Go program such as etcd.
 *
 *   slow_disk FILE PROGRAM…
 *
 * Each fsync and fdatasync of the program and its children first waits for as many milliseconds as
 * FILE says at that moment. The program keeps this process id. Run it as root. The process that
 * delays the calls ends with the last of those programs. Exit 77: not permitted here.
 */
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOT_ALLOWED 77
/* SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV of Linux 5.19: as on a disk, a signal ends no wait. */
#define UNINTERRUPTIBLE (1UL << 5)

static int listener;
static const char *delay_file;

static void *delay_call(void *id)
{
    char ms[16] = "";
    FILE *f = fopen(delay_file, "r");
    if (f && fgets(ms, sizeof(ms), f))
        usleep((useconds_t)(1000 * strtoul(ms, NULL, 10)));
    if (f)
        fclose(f);
    struct seccomp_notif_resp resume = {.id = (uintptr_t)id,
                                        .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &resume);
    return NULL;
}

[[noreturn]] static void supervise(void)
{
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        close(fd); /* the caller may wait for the end of the program's output */
    for (;;) {
        struct seccomp_notif call = {0};
        pthread_t thread;
        struct pollfd calls = {listener, POLLIN, 0};
        if (poll(&calls, 1, -1) > 0 && (calls.revents & POLLHUP))
            _exit(0);
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0 &&
            pthread_create(&thread, NULL, delay_call, (void *)(uintptr_t)call.id) == 0)
            pthread_detach(thread);
    }
}

int main(int argc, char **argv)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fdatasync, 1, 0), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET, SECCOMP_RET_USER_NOTIF)};
    struct sock_fprog filter = {sizeof(code) / sizeof(code[0]), code};
    if (argc < 3) {
        fprintf(stderr, "usage: slow_disk FILE PROGRAM…\n");
        return 2;
    }
    delay_file = argv[1];
    listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                            SECCOMP_FILTER_FLAG_NEW_LISTENER | UNINTERRUPTIBLE, &filter);
    if (listener < 0) {
        perror("slow_disk: seccomp");
        return NOT_ALLOWED;
    }
    /* A grandchild supervises, so that the program has no child that it does not know. */
    if (fork() == 0) {
        if (fork() == 0)
            supervise();
        _exit(0);
    }
    wait(NULL);
    execvp(argv[2], argv + 2);
    perror(argv[2]);
    return 127;
}
