/* SPDX-License-Identifier: Apache-2.0
 *
 * See child.h. Each child has a thread, which checks, starts, feeds, reads and reaps it: the loop's
 * two helpers may be busy for seconds with a configuration, and a floor or a page must not wait for
 * that. The thread and the loop hold a reference each; the thread tells its end by an eventfd, and
 * so never touches a loop that may be gone. Time is kept by the loop: a start can hang, too.
 */
#include "gtm/base/child.h"

#include "gtm/base/buf.h"
#include "gtm/base/fs.h"
#include "gtm/base/http_proxy.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/base/spawn.h"
#include "gtm/base/thread.h"

#include <errno.h>
#include <event2/event.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#define OUT_DEFAULT (64u << 10)
#define PIECE_BYTES 16384
#define PIECES_MAX  64 /* read in one go: all that the greatest pipe holds */

struct gtm_child {
    atomic_uint refs;
    /* Fixed at the start. */
    char *path, *exec_dir, **argv, **envp, *input;
    size_t input_len, out_max;
    unsigned timeout_ms, cpu_s;
    uint64_t memory_bytes;
    int ended_fd;
    /* The loop's. */
    gtm_child_done_fn *done;
    void *arg;
    struct event *ended_event;
    struct gtm_timer *timer;
    bool late, answering;
    /* Under the lock. */
    pthread_mutex_t lock;
    int pid; /* 0 = not yet, or not any more */
    bool killed;
    /* The thread's until `ended`. */
    atomic_bool ended;
    char refused[GTM_SPAWN_WHY_BYTES];
    int status;
    struct gtm_buf out;
    bool cut;
    char err[GTM_CHILD_ERR_BYTES + 1];
    size_t err_len, fed;
};

static atomic_uint running;

static void list_free(char **list)
{
    for (size_t i = 0; list && list[i]; i++)
        gtm_free(list[i]);
    gtm_free((void *)list);
}

static void unref(struct gtm_child *c)
{
    if (atomic_fetch_sub(&c->refs, 1) > 1)
        return;
    gtm_fs_close(c->ended_fd);
    if (c->out.data)
        explicit_bzero(c->out.data, c->out.len); /* it may be credentials */
    gtm_buf_fini(&c->out);
    list_free(c->argv);
    list_free(c->envp);
    gtm_free(c->path);
    gtm_free(c->exec_dir);
    gtm_free(c->input);
    pthread_mutex_destroy(&c->lock);
    gtm_free(c);
}

/* --- the child's thread --- */

static void close_fd(int *fd)
{
    *fd = gtm_fs_close(*fd);
}

static void keep_out(struct gtm_child *c, const char *piece, size_t len)
{
    size_t room = c->out_max - c->out.len;
    c->cut = c->cut || len > room;
    gtm_buf_add(&c->out, piece, len < room ? len : room);
}

static void keep_err(struct gtm_child *c, const char *piece, size_t len)
{
    size_t fresh = len < GTM_CHILD_ERR_BYTES ? len : GTM_CHILD_ERR_BYTES;
    size_t old =
        c->err_len < GTM_CHILD_ERR_BYTES - fresh ? c->err_len : GTM_CHILD_ERR_BYTES - fresh;
    memmove(c->err, c->err + c->err_len - old, old);
    memcpy(c->err + old, piece + len - fresh, fresh);
    c->err_len = old + fresh;
}

static void drain(struct gtm_child *c, int *fd,
                  void (*keep)(struct gtm_child *, const char *, size_t))
{
    char piece[PIECE_BYTES];
    for (unsigned i = 0; *fd >= 0 && i < PIECES_MAX; i++) {
        ssize_t n = read(*fd, piece, sizeof(piece));
        if (n > 0)
            keep(c, piece, (size_t)n);
        else if (n < 0 && errno == EAGAIN)
            return;
        else
            close_fd(fd);
    }
}

/* SIGPIPE is blocked here, and ends with this thread. */
static void feed(struct gtm_child *c, int *fd)
{
    ssize_t n = write(*fd, c->input + c->fed, c->input_len - c->fed);
    if (n > 0)
        c->fed += (size_t)n;
    if (c->fed == c->input_len || (n < 0 && errno != EAGAIN))
        close_fd(fd);
}

static void attend(struct gtm_child *c, struct gtm_spawned *made)
{
    for (bool ended = false; !ended;) {
        struct pollfd fds[] = {{.fd = made->pidfd, .events = POLLIN},
                               {.fd = made->in, .events = POLLOUT},
                               {.fd = made->out, .events = POLLIN},
                               {.fd = made->err, .events = POLLIN}};
        ended = (poll(fds, 4, -1) < 0 && errno != EINTR) || fds[0].revents != 0;
        if (fds[1].revents)
            feed(c, &made->in);
        drain(c, &made->out, keep_out);
        drain(c, &made->err, keep_err);
    }
}

/* Only ever lowers: a limit that is lower already cannot be raised. 0 or an errno. */
static int lower_limit(int pid, int what, uint64_t soft, uint64_t hard)
{
    struct rlimit limit;
    if (prlimit(pid, what, NULL, &limit) == 0) {
        limit.rlim_cur = soft < limit.rlim_cur ? soft : limit.rlim_cur;
        limit.rlim_max = hard < limit.rlim_max ? hard : limit.rlim_max;
        if (prlimit(pid, what, &limit, NULL) == 0)
            return 0;
    }
    return errno;
}

static int set_limits(const struct gtm_child *c, int pid)
{
    int rc = 0;
    if (c->cpu_s || c->memory_bytes) /* meeting a limit is no reason for a core file */
        rc = lower_limit(pid, RLIMIT_CORE, 0, 0);
    if (rc == 0 && c->cpu_s) /* SIGXCPU first, which tells why */
        rc = lower_limit(pid, RLIMIT_CPU, c->cpu_s, (uint64_t)c->cpu_s + 1);
    if (rc == 0 && c->memory_bytes)
        rc = lower_limit(pid, RLIMIT_AS, c->memory_bytes, c->memory_bytes);
    return rc;
}

/* False: it is wanted no longer. */
static bool tell_pid(struct gtm_child *c, int pid)
{
    pthread_mutex_lock(&c->lock);
    c->pid = pid;
    bool wanted = !c->killed;
    pthread_mutex_unlock(&c->lock);
    return wanted;
}

static void run(struct gtm_child *c, const char *path)
{
    struct gtm_spawned made;
    int rc = gtm_spawn(path, c->argv, c->envp, c->input_len > 0, &made);
    if (rc != 0) {
        snprintf(c->refused, sizeof(c->refused), "%.100s: %s", path, strerror(rc));
        return;
    }
    rc = set_limits(c, made.pid);
    if (rc != 0)
        snprintf(c->refused, sizeof(c->refused), "%.63s: its limits cannot be set: %s", c->argv[0],
                 strerror(rc));
    else if (tell_pid(c, made.pid))
        attend(c, &made);
    tell_pid(c, 0);
    c->status = gtm_spawn_reap(made.pid);
    close_fd(&made.pidfd);
    close_fd(&made.in);
    close_fd(&made.out);
    close_fd(&made.err);
}

static void *thread_main(void *arg)
{
    struct gtm_child *c = arg;
    pthread_setname_np(pthread_self(), "gtm-child");
    bool allowed = !c->exec_dir && c->path;
    if ((allowed || gtm_spawn_allowed(c->exec_dir, c->argv[0], c->refused)) && tell_pid(c, 0))
        run(c, c->path);
    atomic_fetch_sub(&running, 1);
    atomic_store(&c->ended, true);
    eventfd_write(c->ended_fd, 1);
    unref(c);
    return NULL;
}

/* --- the loop's thread --- */

static void kill_group(struct gtm_child *c)
{
    pthread_mutex_lock(&c->lock);
    c->killed = true;
    if (c->pid > 0) {
        kill(-c->pid, SIGKILL);
        kill(c->pid, SIGKILL); /* it may have gone to another group */
    }
    pthread_mutex_unlock(&c->lock);
}

static void let_go(struct gtm_child *c)
{
    if (c->ended_event)
        event_free(c->ended_event);
    gtm_timer_free(c->timer);
    unref(c);
}

/* Appends the last line that has text; what a terminal would obey becomes blanks. */
static void add_last_line(char *text, size_t room, const char *err)
{
    size_t end = strlen(err), at = strlen(text);
    while (end > 0 && (unsigned char)err[end - 1] <= ' ')
        end--;
    size_t from = end;
    while (from > 0 && err[from - 1] != '\n')
        from--;
    if (from < end)
        snprintf(text + at, room - at, ": %.*s", (int)(end - from), err + from);
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            *text = ' ';
}

static void judge(const struct gtm_child *c, bool ended, struct gtm_error *why)
{
    const char *name = c->argv[0];
    if (c->late)
        gtm_error_set(why, GTM_ETIMEOUT, "%.63s did not end within %g s, and was killed", name,
                      c->timeout_ms / 1000.0);
    else if (c->refused[0])
        gtm_error_set(why, GTM_EDENIED, "%s", c->refused);
    else if (c->out.failed)
        gtm_error_set(why, GTM_ENOMEM, "%.63s: out of memory for its output", name);
    else if (c->status == -SIGXCPU)
        gtm_error_set(why, GTM_OK, "%.63s used up its processor time", name);
    else if (c->status < 0)
        gtm_error_set(why, GTM_OK, "%.63s was ended by signal %d", name, -c->status);
    else if (c->status > 0)
        gtm_error_set(why, GTM_OK, "%.63s ended with status %d", name, c->status);
    if (ended && why->text[0])
        add_last_line(why->text, sizeof(why->text), c->err);
}

static void answer(struct gtm_child *c)
{
    struct gtm_error why = {0};
    bool ended = atomic_load(&c->ended);
    if (ended) /* it may repeat the address of the proxy */
        gtm_scrub_passwords(c->err);
    judge(c, ended, &why);
    struct gtm_child_result result = {
        .code = why.code,
        .status = why.code ? -SIGKILL : c->status,
        .out = ended && c->out.data ? c->out.data : "",
        .out_len = ended ? c->out.len : 0,
        .cut = ended && c->cut,
        .err = ended ? c->err : "",
        .text = why.text,
    };
    c->answering = true;
    c->done(c->arg, &result);
    let_go(c);
}

static void on_ended(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    answer(arg);
}

static void on_time(void *arg)
{
    struct gtm_child *c = arg;
    if (c->late || atomic_load(&c->ended)) {
        answer(c);
        return;
    }
    c->late = true;
    kill_group(c);
    gtm_timer_start(c->timer, GTM_CHILD_GRACE_MS);
}

/* A copy with `more` (may be NULL) at its end, and free places for the proxy's variables. */
static char **list_copy(const char *const *list, const char *more)
{
    size_t count = 0;
    while (list && list[count])
        count++;
    char **copy = (char **)gtm_calloc(count + 2 + GTM_PROXY_VARIABLES, sizeof(*copy));
    for (size_t i = 0; copy && i < count + (more != NULL); i++)
        if (!(copy[i] = gtm_strdup(i < count ? list[i] : more))) {
            list_free(copy);
            return NULL;
        }
    return copy;
}

static bool has_path(const char *const *env)
{
    for (; env && *env; env++)
        if (strncmp(*env, "PATH=", 5) == 0)
            return true;
    return false;
}

static bool add_proxy(char **env)
{
    while (*env)
        env++;
    return gtm_proxy_environment(env);
}

static bool copy_ask(struct gtm_child *c, const struct gtm_child_ask *ask)
{
    c->input_len = ask->input_len;
    c->out_max = ask->out_max ? ask->out_max : OUT_DEFAULT;
    c->timeout_ms = ask->timeout_ms;
    c->cpu_s = ask->cpu_s;
    c->memory_bytes = ask->memory_bytes;
    c->done = ask->done;
    c->arg = ask->arg;
    c->argv = list_copy(ask->argv, NULL);
    c->envp = list_copy(ask->env, has_path(ask->env) ? NULL : GTM_SPAWN_PATH);
    if (!c->argv || !c->envp || (ask->proxy && !add_proxy(c->envp)) ||
        (c->input_len && !(c->input = gtm_memdup(ask->input, c->input_len))))
        return false;
    if (ask->path)
        return (c->path = gtm_strdup(ask->path)) != NULL;
    return !ask->exec_dir || ((c->exec_dir = gtm_strdup(ask->exec_dir)) != NULL &&
                              (c->path = gtm_fs_join(c->exec_dir, c->argv[0])) != NULL);
}

static int start_thread(struct gtm_child *c)
{
    pthread_t thread;
    int rc = atomic_fetch_add(&running, 1) < GTM_CHILD_RUNNING_MAX ? GTM_OK : GTM_ELIMIT;
    atomic_store(&c->refs, 2);
    if (rc == GTM_OK && gtm_thread_start(&thread, thread_main, c) != 0)
        rc = GTM_ENOMEM;
    if (rc == GTM_OK) {
        pthread_detach(thread);
        return GTM_OK;
    }
    atomic_store(&c->refs, 1);
    atomic_fetch_sub(&running, 1);
    return rc;
}

int gtm_child_start(struct gtm_loop *loop, const struct gtm_child_ask *ask,
                    struct gtm_child **ret_child)
{
    if (ret_child)
        *ret_child = NULL;
    if (!ask->argv || !ask->argv[0] || !ask->done || !ask->timeout_ms ||
        ask->input_len > GTM_CHILD_BYTES_MAX || ask->out_max > GTM_CHILD_BYTES_MAX)
        return GTM_EINVAL;
    struct gtm_child *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return GTM_ENOMEM;
    atomic_init(&c->refs, 1);
    pthread_mutex_init(&c->lock, NULL);
    c->ended_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    c->timer = gtm_timer_new(loop, on_time, c);
    if (c->ended_fd >= 0)
        c->ended_event = event_new(gtm_loop_base(loop), c->ended_fd, EV_READ, on_ended, c);
    bool made =
        c->timer && c->ended_event && event_add(c->ended_event, NULL) == 0 && copy_ask(c, ask);
    int rc = made ? start_thread(c) : GTM_ENOMEM;
    if (rc != GTM_OK) {
        let_go(c);
        return rc;
    }
    gtm_timer_start(c->timer, ask->timeout_ms);
    if (ret_child)
        *ret_child = c;
    return GTM_OK;
}

void gtm_child_cancel(struct gtm_child *child)
{
    if (!child || child->answering)
        return;
    kill_group(child);
    let_go(child);
}
