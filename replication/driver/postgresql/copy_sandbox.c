/* SPDX-License-Identifier: Apache-2.0
 *
 * What the kernel keeps a copy's server from, and all that it starts, whatever its catalogs say.
 * Neither needs a privilege.
 *
 *     seccomp(2)    no socket but a unix stream, and no connect: not to its source's socket either
 *     landlock(7)   no writing outside its folder; Linux 5.13, where it is switched on
 *
 * The owner's backup program gets only the second, since its repository may be on another host.
 */
#include "gtm/base/fs.h"
#include "replication/driver/postgresql/copy_int.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#define ARCH AUDIT_ARCH_AARCH64
#else
#define ARCH 0 /* others have socketcall(2), or the halves of an argument the other way round */
#endif

#define OTHER_ABI     0x40000000u /* x32 */
#define SOCKET_KIND   0xfu        /* of its type; the rest is flags */
#define PRIVATE_BYTES (1ul << 30) /* of each process */
#define WRITES                                                                                    \
    (LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR |                              \
     LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_REG | \
     LANDLOCK_ACCESS_FS_MAKE_SOCK | LANDLOCK_ACCESS_FS_MAKE_FIFO | LANDLOCK_ACCESS_FS_MAKE_SYM)
#define MOVES     (1ull << 13) /* between folders; since its second version */
#define TRUNCATES (1ull << 14) /* since its third version, which older headers lack */

#define LOAD(field)        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define IS(value, yes, no) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, yes, no)

/* After fork: system calls only. */
static bool enter_file_sandbox(const struct pg *pg)
{
    /* The agent's unit shields it from the kernel's choice when memory is short. */
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    (void)!write(fd, "1000", 4);
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           (pg->landlock_fd < 0 || syscall(SYS_landlock_restrict_self, pg->landlock_fd, 0) == 0);
}

/* After fork, too. */
static bool enter_server_sandbox(const struct pg *pg)
{
    /* A jump counts the lines that it passes over. */
    struct sock_filter rules[] = {
        LOAD(arch),
        IS(ARCH, 0, 11),
        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, OTHER_ABI, 9, 0),
        IS(SYS_connect, 8, 0),
        IS(SYS_io_uring_setup, 7, 0),
        IS(SYS_socket, 0, 5),
        LOAD(args[0]),
        IS(AF_UNIX, 0, 4),
        LOAD(args[1]),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, SOCKET_KIND),
        IS(SOCK_STREAM, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EACCES),
    };
    const struct sock_fprog filter = {sizeof(rules) / sizeof(rules[0]), rules};
    /* SIGTERM would have it wait for its sessions. */
    return prctl(PR_SET_PDEATHSIG, SIGQUIT) == 0 && enter_file_sandbox(pg) &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0 &&
           /* Last: this process may have more than that already. A lower limit stays. */
           (setrlimit(RLIMIT_DATA, &(struct rlimit){PRIVATE_BYTES, PRIVATE_BYTES}) == 0 ||
            errno == EPERM);
}

static bool allow_path(struct pg *pg, const char *path, uint64_t rights)
{
    struct landlock_path_beneath_attr rule = {rights, open(path, O_PATH | O_CLOEXEC)};
    bool ok = (rule.parent_fd >= 0 && syscall(SYS_landlock_add_rule, pg->landlock_fd,
                                              LANDLOCK_RULE_PATH_BENEATH, &rule, 0) == 0) ||
              pg_fail_errno(pg, "let the copy write into", path);
    gtm_fs_close(rule.parent_fd);
    return ok;
}

bool pg_has_landlock(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION) >= 1;
}

bool pg_sandbox_server(struct pg *pg, const char *folder, bool *ret_files)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    const struct landlock_ruleset_attr all = {
        .handled_access_fs = WRITES | (version >= 2 ? MOVES : 0) | (version >= 3 ? TRUNCATES : 0)};
    if (!ARCH || prctl(PR_GET_SECCOMP) < 0)
        return pg_fail(pg, GTM_EUNSUPPORTED,
                       "a copy cannot be kept off the network here: that takes seccomp, on amd64 "
                       "or arm64");
    pg->sandbox = enter_server_sandbox;
    pg->landlock_fd =
        version < 1 ? -1 : (int)syscall(SYS_landlock_create_ruleset, &all, sizeof(all), 0);
    *ret_files = pg->landlock_fd >= 0;
    return !*ret_files || (allow_path(pg, folder, all.handled_access_fs) &&
                           allow_path(pg, "/dev/null", LANDLOCK_ACCESS_FS_WRITE_FILE));
}

bool pg_sandbox_tools(struct pg *pg, const char *folder)
{
    bool confined = false;
    if (!pg_sandbox_server(pg, folder, &confined))
        return false;
    pg->sandbox = enter_file_sandbox;
    return confined || pg_fail_errno(pg, "confine the backup program to", folder);
}

void pg_free_sandbox(struct pg *pg)
{
    if (pg->sandbox && pg->landlock_fd >= 0)
        close(pg->landlock_fd);
    pg->sandbox = NULL;
}
