/* SPDX-License-Identifier: Apache-2.0
 *
 * Signals: metrics from outside gtm, with a number for each region or one for all. A signal is
 * either polled from Prometheus, CloudWatch or HAProxy by each node that reads it, or pushed to any
 * node and shared through etcd, under signal/<name>[/<region>].
 *
 * Unknown is never zero, since a zero would scale something down. Whatever goes wrong gives a
 * reading without a value, which says why. Call everything on the control thread. `signal` and
 * `region` are indexes into the active configuration; a region may be GTM_SIGNAL_EVERYWHERE.
 */
#ifndef GTM_CAPACITY_SIGNALS_SIGNALS_H
#define GTM_CAPACITY_SIGNALS_SIGNALS_H

#include "gtm/coord/module.h"
#include "gtm/model/prometheus.h"
#include "gtm/model/signal.h"
#include "gtm/traffic/publish/publish.h"

struct gtm_signals;

/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_signals *gtm_signals_new(const struct gtm_host *host);
extern const struct gtm_module gtm_signals_module;

#define GTM_SIGNAL_EVERYWHERE (-1)
/* The present number of a signal for one region. */
struct gtm_signal_reading {
    double value;  /* negative: unknown */
    int64_t at_ms; /* Unix time; 0 = there was no number */
    /* Unix time of the oldest event that may be in the number. The window of a query is not
     * known, but the manual keeps it within max_age. */
    int64_t since_ms;
    double in_progress; /* HAProxy: requests that had not ended at at_ms */
    double errors;      /* HAProxy: the share that failed; negative: unknown */
    double latency_ms;  /* HAProxy's mean, or `value` where that is known to be seconds; likewise */
    bool regional;      /* the number is the region's own, not one for all regions */
    bool waiting;       /* unknown only because the first answer is not there yet */
    bool late;          /* a newer number is overdue: this one may raise a count, but lower none */
    bool all_zero;      /* unknown only because all numbers of its source are 0 */
    char why[GTM_PROMETHEUS_WHY_BYTES]; /* why it is unknown; else a remark, or "" */
};
/* Fills *ret from memory, and keeps the signal polled for ten seconds; so read it more often than
 * that. If it stays unknown, the module reports the problem SignalUnknown. With zero_is_ok, a
 * source whose numbers are all 0 gives 0 instead of unknown, which suits a count of errors. */
void gtm_signals_read(struct gtm_signals *signals, size_t signal, int region, bool zero_is_ok,
                      struct gtm_signal_reading *ret);

/* The same for a reader that only shows the number: an unknown value causes no problem. */
void gtm_signals_peek(struct gtm_signals *signals, size_t signal, int region,
                      struct gtm_signal_reading *ret);

/* Reads the highest or the lowest of a signal's numbers, and returns how many of them are known.
 * The region `except` is left out; GTM_SIGNAL_EVERYWHERE leaves none out. */
unsigned gtm_signals_read_worst(struct gtm_signals *signals, size_t signal, bool highest,
                                int except, struct gtm_signal_reading *ret);

/* Returns a new array with an item for each number of a signal, or of all if `signal` is -1. It
 * reads like gtm_signals_peek. The caller frees it. NULL: no memory, or no configuration. */
struct gtm_json *gtm_signals_list(struct gtm_signals *signals, int signal);

/* Stores a number for a signal that is not polled. value must be finite and not negative, and done
 * must not be NULL. After GTM_OK, done is called once, later, with the outcome; arg must live until
 * then. After an error (those of gtm_store_commit) it is never called. Of two concurrent pushes
 * both succeed, and the newer stays. */
int gtm_signals_push(struct gtm_signals *signals, size_t signal, int region, double value,
                     gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* A query for a signal's past values, of at most a few hundred steps. */
struct gtm_signal_range {
    size_t signal;        /* gtm_signal_has_history must be true of it */
    int64_t from_s, to_s; /* Unix time */
    unsigned step_s;
    /* `point` gets the values series by series, each from its oldest. Then `done` is called once,
     * with NULL or with the reason for a failure. */
    void (*point)(void *arg, int region, int64_t at_s, double value);
    void (*done)(void *arg, const char *why);
    void *arg;
};
/* Copies the query, and starts it. Only one runs at a time; another gets GTM_ESTATE. Reading the
 * token and gtm_http_start can fail too. After an error `why` explains it, and no callback comes.
 * A change of the configuration ends the query, with a reason. */
int gtm_signals_query_range(struct gtm_signals *signals, const struct gtm_signal_range *range,
                            char why[GTM_PROMETHEUS_WHY_BYTES]) GTM_MUST_CHECK;
/* Ends the running query, if there is one, without calling its `done`. */
void gtm_signals_cancel_range(struct gtm_signals *signals);

#endif
