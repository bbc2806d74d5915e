/* SPDX-License-Identifier: Apache-2.0
 *
 * See thread.h.
 */
#include "gtm/base/thread.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <unistd.h>

#define GIVE_WAY_NICE 5

struct start {
    void *(*run)(void *arg);
    void *arg;
};

static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS};

void gtm_thread_faults(sigset_t *ret)
{
    sigemptyset(ret);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
        sigaddset(ret, faults[i]);
}

bool gtm_thread_signal_stack(void *stack, size_t bytes)
{
    stack_t had;
    return sigaltstack(NULL, &had) == 0 && (had.ss_flags & SS_DISABLE) &&
           sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = bytes}, NULL) == 0;
}

/* Linux keeps the value for each thread. Where the call is forbidden, nothing changes. */
void gtm_thread_give_way(void)
{
    (void)!nice(GIVE_WAY_NICE);
}

static void *begin(void *arg)
{
    char stack[GTM_THREAD_SIGNAL_STACK_BYTES]; /* at the end that does not overflow */
    struct start start = *(struct start *)arg;
    gtm_free(arg);
    bool ours = gtm_thread_signal_stack(stack, sizeof(stack));
    void *result = start.run(start.arg);
    if (ours)
        sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    return result;
}

int gtm_thread_start(pthread_t *ret, void *(*run)(void *arg), void *arg)
{
    sigset_t blocked, before;
    struct start *start = gtm_malloc(sizeof(*start));
    if (!start)
        return ENOMEM;
    *start = (struct start){run, arg};
    sigfillset(&blocked);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
        sigdelset(&blocked, faults[i]);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    int errnum = pthread_create(ret, NULL, begin, start);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (errnum)
        gtm_free(start);
    return errnum;
}
