/* SPDX-License-Identifier: Apache-2.0
 *
 * See worker.h. The end of a job is signalled by a descriptor, since a post to the loop could fail,
 * or outlive the worker.
 */
#include "replication/agent/worker.h"

#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <errno.h>
#include <event2/event.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct agent__worker {
    void (*work)(void *arg), (*done)(void *arg);
    void *arg;
    pthread_t thread;
    sem_t wake; /* without a job: it ends */
    atomic_bool working;
    int ended_fd;
    struct event *ended;
};

static void *run_thread(void *arg)
{
    struct agent__worker *worker = arg;
    for (;;) {
        if (sem_wait(&worker->wake) != 0)
            continue; /* a signal */
        if (!atomic_load(&worker->working))
            return NULL;
        worker->work(worker->arg);
        atomic_store(&worker->working, false);
        eventfd_write(worker->ended_fd, 1);
    }
}

static void on_ended(evutil_socket_t fd, short what, void *arg)
{
    (void)what;
    struct agent__worker *worker = arg;
    eventfd_t count;
    if (eventfd_read(fd, &count) == 0 && !atomic_load(&worker->working))
        worker->done(worker->arg);
}

static void free_parts(struct agent__worker *worker)
{
    if (worker->ended)
        event_free(worker->ended);
    if (worker->ended_fd >= 0)
        close(worker->ended_fd);
    sem_destroy(&worker->wake);
    gtm_free(worker);
}

struct agent__worker *agent__worker_new(struct gtm_loop *loop, void (*work)(void *arg),
                                        void (*done)(void *arg), void *arg)
{
    struct agent__worker *worker = gtm_malloc(sizeof(*worker));
    if (!worker)
        return NULL;
    *worker = (struct agent__worker){
        .work = work, .done = done, .arg = arg, .ended_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    sem_init(&worker->wake, 0, 0);
    if (worker->ended_fd >= 0)
        worker->ended = event_new(gtm_loop_base(loop), worker->ended_fd, EV_READ | EV_PERSIST,
                                  on_ended, worker);
    if (worker->ended && event_add(worker->ended, NULL) == 0 &&
        gtm_thread_start(&worker->thread, run_thread, worker) == 0)
        return worker;
    free_parts(worker);
    return NULL;
}

void agent__worker_run(struct agent__worker *worker)
{
    atomic_store(&worker->working, true);
    sem_post(&worker->wake);
}

bool agent__worker_free(struct agent__worker *worker, unsigned wait_ms)
{
    if (!worker)
        return true;
    struct pollfd ended = {.fd = worker->ended_fd, .events = POLLIN};
    event_del(worker->ended);
    while (atomic_load(&worker->working)) {
        int ready = poll(&ended, 1, (int)wait_ms);
        if (ready == 0 || (ready < 0 && errno != EINTR))
            return false;
    }
    sem_post(&worker->wake);
    pthread_join(worker->thread, NULL);
    free_parts(worker);
    return true;
}
