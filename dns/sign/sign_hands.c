/* SPDX-License-Identifier: Apache-2.0
 *
 * The threads of a pass. Each takes the next unit of work until none is left, or one has failed.
 */
#include "dns/sign/sign_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <sys/resource.h>
#include <unistd.h>

#define UNITS_FOR_A_THREAD 4
#define NICE               10 /* answers and health come first */

struct work {
    dns__unit_fn *fn;
    size_t count;
    atomic_size_t next;
    atomic_bool failed;
};

struct worker {
    struct dns__hand hand;
    struct work *work;
    pthread_t thread;
    int rc;
};

static void work_on(struct worker *worker)
{
    struct work *work = worker->work;
    const atomic_bool *stop = worker->hand.pass->spec.stop;

    while (worker->rc == GTM_OK && !atomic_load(&work->failed)) {
        size_t unit = atomic_fetch_add(&work->next, 1);
        if (unit >= work->count)
            return;
        worker->rc = stop && atomic_load(stop) ? GTM_ESTATE : work->fn(&worker->hand, unit);
    }
    atomic_store(&work->failed, true);
}

static void *work_behind(void *arg)
{
    struct worker *worker = arg;

    if (worker->hand.pass->spec.yields && getpriority(PRIO_PROCESS, (id_t)gettid()) < NICE)
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE);
    work_on(worker);
    return NULL;
}

static void hand_in(struct dns__pass *pass, struct dns__hand *hand)
{
    pass->tally.static_sets += hand->tally.static_sets;
    pass->tally.made += hand->tally.made;
    pass->tally.missing += hand->tally.missing;
    pass->tally.missing_drawn += hand->tally.missing_drawn;
    pass->tally.unverified += hand->tally.unverified;
    pass->tally.clashes += hand->tally.clashes;
    for (size_t i = 0; i < DNS_KEYSET_MAX; i++)
        dns_key_pen_free(hand->pens[i]);
    gtm_buf_fini(&hand->text);
}

int dns__hands_run(struct dns__pass *pass, size_t count, size_t busy, dns__unit_fn *fn)
{
    struct work work = {.fn = fn, .count = count};
    size_t threads = pass->spec.threads ? pass->spec.threads : 1, started = 0;
    int rc = GTM_OK;

    if (threads > DNS__THREADS_MAX)
        threads = DNS__THREADS_MAX;
    if (threads > busy / UNITS_FOR_A_THREAD)
        threads = busy / UNITS_FOR_A_THREAD;
    struct worker *workers = gtm_calloc(threads + 1, sizeof(*workers));
    if (!workers)
        return GTM_ENOMEM;
    for (size_t i = 0; i <= threads; i++) {
        workers[i].hand.pass = pass;
        workers[i].work = &work;
    }
    while (started < threads &&
           gtm_thread_start(&workers[started].thread, work_behind, &workers[started]) == 0)
        started++;
    if (started == 0)
        work_on(&workers[0]);
    for (size_t i = 0; i <= started; i++) {
        if (i < started)
            pthread_join(workers[i].thread, NULL);
        hand_in(pass, &workers[i].hand);
        if (rc == GTM_OK && workers[i].rc) {
            rc = workers[i].rc;
            pass->err = workers[i].hand.err;
        }
    }
    gtm_free(workers);
    return rc;
}
