/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the signals module (signals.h) share, on the control thread. A signal's numbers
 * and calls are allocated when it is first read, and functions that take a signal need them. Times
 * are those of signals__now_ms, where 0 means never, unless they say Unix time.
 */
#ifndef GTM_CAPACITY_SIGNALS_SIGNALS_INT_H
#define GTM_CAPACITY_SIGNALS_SIGNALS_INT_H

#include "gtm/base/map.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/docs.h"
#include "gtm/model/haproxy.h"
#include "gtm/providers/aws/client/aws.h"
#include "gtm/providers/aws/client/metric.h"

/* A number as its source gave it. Whether it is still fresh is checked when it is read. */
struct signals__number {
    double value;     /* negative: unknown */
    int64_t at_ms;    /* Unix time */
    int64_t since_ms; /* HAProxy: these three as in struct gtm_signal_reading */
    double in_progress;
    bool waiting;
    struct gtm_haproxy_results results; /* per second */
    int64_t settled_s; /* CloudWatch: the period that ends then need not be asked for again */
    bool late;         /* CloudWatch: it had nothing for the last complete period */
    bool in_seconds;   /* CloudWatch: it is a response time in seconds */
    int64_t revision;  /* pushed: of its key; 0 = there is none */
    char why[GTM_PROMETHEUS_WHY_BYTES];
};

/* One HAProxy, with the counters from which its next rate is computed. */
struct signals__proxy {
    const char *url; /* borrowed from the configuration */
    /* Owned, or NULL: the answer to the request of asked_before_ms. */
    struct gtm_haproxy_counters *last;
    uint64_t answered_ms, asked_before_ms, asked_ms; /* answered_ms 0: `last` gives no rate */
    uint64_t reloaded_ms; /* the last reload that left requests with the old process */
    double left_behind;   /* how many */
    struct signals__number rate;
};

/* One request to a signal's source. */
struct signals__call;
/* Gets a call's borrowed result. That is NULL if there was no answer, or if AWS has refused; then
 * call->why has the reason. The callback may start the call again. */
typedef void signals__answer_fn(struct signals__call *call, const struct gtm_http_result *result);
struct signals__call {
    struct signals__signal *sig;
    signals__answer_fn *answer;
    struct gtm_buf url, form; /* a signed request has a form; CloudWatch needs no url */
    int region;               /* CloudWatch and HAProxy: the region for which it asks */
    struct gtm_aws_metric metric;
    struct signals__proxy proxy;

    /* Only call.c writes these, but for `why`. */
    bool busy;
    bool invalid; /* AWS refuses the request itself, so repeating it is useless */
    struct gtm_aws *aws;
    struct gtm_aws_waiter waiter;
    struct gtm_http_request *request;
    char why[GTM_PROMETHEUS_WHY_BYTES];
};

/* One signal of the active configuration. */
struct signals__signal {
    struct gtm_signals *signals;
    const struct gtm_signal *conf;
    const struct gtm_json *cloudwatch, *haproxy; /* its keys as written, or NULL */
    struct signals__number *numbers; /* [0] is for all regions, [1 + r] for region r; or NULL */
    /* The last read of any kind; the last gtm_signals_read; the last poll. */
    uint64_t wanted_ms, used_ms, polled_ms;
    bool answered; /* a poll has ended since polling was last resumed */
    /* One call; or one for each number of CloudWatch, or for each HAProxy. */
    struct signals__call *calls;
    size_t calls_count;
    /* The first and the last of a run of reads without a value, and the last one's reason. */
    uint64_t error_from_ms, error_ms;
    int error_region;
    char error[GTM_PROMETHEUS_WHY_BYTES];
};

/* The module. */
struct gtm_signals {
    const struct gtm_host *host;
    struct gtm_intent *intent; /* a reference to the configuration that `all` is of */
    struct signals__signal *all;
    size_t count;
    struct gtm_map *clients;  /* the path of `ca`, or "" → struct gtm_http */
    struct gtm_map *sessions; /* a region of AWS → struct gtm_aws; they outlive configurations */
    struct gtm_signal_range range;
    struct signals__call range_call;
    struct gtm_docs docs;
    uint64_t swept_ms;
};

/* Returns the monotonic time plus 1, so that it is never 0. */
static inline uint64_t signals__now_ms(const struct gtm_signals *signals)
{
    return gtm_mono_ms(signals->host->common) + 1;
}
/* Rebuilds `all` if another configuration is active, which cancels all calls. Returns false if
 * there is no configuration or no memory; there are no signals then. */
bool signals__sync(struct gtm_signals *signals);

/* --- call.c --- */

/* Sends the request in `url` and `form`, which are freed when it ends. The call must not be busy.
 * aws_region is NULL for a request that is not signed. After an error call->why explains it, and
 * `answer` is not called. */
int signals__call_start(struct signals__call *call, const char *aws_region) GTM_MUST_CHECK;
/* Ends the call, if it is busy, without calling `answer`. */
void signals__call_cancel(struct signals__call *call);
/* Cancels all calls in that way, and frees the HTTP clients. */
void signals__cancel_all(struct gtm_signals *signals);
/* Formats a reason. A long one loses its middle, since its end tells the user what to do. */
void signals__format_why(char why[GTM_PROMETHEUS_WHY_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);

/* --- poll.c --- */

/* Starts a poll of any kind of source, if the signal is polled and its interval has passed. */
void signals__poll(struct signals__signal *sig);

/* --- cloudwatch.c --- */

/* Starts a call for each number that lacks the last complete period, unless its call is busy. */
void signals__cloudwatch_poll(struct signals__signal *sig);
/* Starts range_call, whose `sig` is set, for signals->range. Fails as signals__call_start does, or
 * with GTM_ENOTFOUND if the signal covers no region. */
int signals__cloudwatch_range(struct signals__call *call) GTM_MUST_CHECK;

/* --- haproxy.c --- */

/* Returns how many proxies, and so calls, the signal has. It needs nothing allocated. */
size_t signals__haproxy_count(const struct signals__signal *sig);
/* Initialises the calls and the numbers, once, after they have been allocated. */
void signals__haproxy_init(struct signals__signal *sig);
/* Starts the call of each proxy that is not busy. */
void signals__haproxy_poll(struct signals__signal *sig);
/* Moves over what the same signal knew of its proxies under the previous configuration. Call it
 * after signals__haproxy_init. */
void signals__haproxy_inherit(struct signals__signal *sig, struct signals__signal *old);

/* --- push.c --- */

/* Updates one number of a pushed signal from this node's copy of etcd. */
void signals__load_pushed(struct signals__signal *sig, int region);
/* Returns whether a number was pushed for any single region. */
bool signals__is_pushed_by_region(const struct signals__signal *sig);
/* Deletes the pushed numbers that are over two days old. Any node may call it. */
void signals__sweep_pushed(struct gtm_signals *signals);

#endif
