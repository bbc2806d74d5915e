/* SPDX-License-Identifier: Apache-2.0
 *
 * The latest results of one target. They tell a server that answers late or only sometimes from one
 * that is dead. Pure; one owner.
 */
#ifndef GTM_HEALTH_HISTORY_H
#define GTM_HEALTH_HISTORY_H

#include <stdint.h>

#define HEALTH_HISTORY_CHECKS 30

enum health_sample {
    HEALTH_SAMPLE_PASSED = 0,
    HEALTH_SAMPLE_FAILED,
    HEALTH_SAMPLE_LATE,     /* a good answer came after the time-out */
    HEALTH_SAMPLE_UNREACHED /* there was no connection */
};

/* Zero-initialise. Bit 0 is the latest check. */
struct health_history {
    uint32_t failed, late;
    bool dead; /* the failures of an outage say nothing about the server that returns */
};

void health_history_add(struct health_history *history, enum health_sample sample);
/* Does the server answer, but late or only sometimes? */
bool health_history_struggles(const struct health_history *history);
/* Has it done so several times? One stall is no pattern. */
bool health_history_repeats(const struct health_history *history);
/* What a node tells the others of a history. */
enum health_struggle {
    HEALTH_STEADY = 0,
    HEALTH_STRUGGLES,
    HEALTH_FAILS_OFTEN, /* more often than chance explains */
    HEALTH_FAILS_MOSTLY
};
enum health_struggle health_history_level(const struct health_history *history);
/* How many of so many latest checks have failed or were late. */
unsigned health_history_failures(const struct health_history *history, unsigned checks);

#endif
