/* SPDX-License-Identifier: Apache-2.0
 *
 * An experiment, to preload into gtmd: of the UDP sockets that share an address, the n-th gets what
 * arrives on CPU n, where gtmd's n-th worker runs. Not part of gtm.
 */
#include <dlfcn.h>
#include <linux/filter.h>
#include <stdio.h>
#include <sys/socket.h>

typedef int bind_fn(int, __CONST_SOCKADDR_ARG, socklen_t);

int bind(int fd, __CONST_SOCKADDR_ARG at, socklen_t len)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (unsigned)(SKF_AD_OFF + SKF_AD_CPU)),
        BPF_STMT(BPF_RET | BPF_A, 0)};
    const struct sock_fprog program = {2, code};
    bind_fn *next;
    int shared = 0, type = 0;
    socklen_t bytes = sizeof(int);

    *(void **)&next = dlsym(RTLD_NEXT, "bind");
    int rc = next(fd, at, len);
    if (rc == 0 && getsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &shared, &bytes) == 0 && shared &&
        getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &bytes) == 0 && type == SOCK_DGRAM &&
        setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof(program)) != 0) {
        perror("preload_by_cpu");
        return -1;
    }
    return rc;
}
