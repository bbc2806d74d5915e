/* SPDX-License-Identifier: Apache-2.0
 *
 * Which problems are alerts, and what a node should send now.
 *
 * No node is in charge. All look at the same problems and share a book; each waits ALERT_TURN_MS
 * for every node before it, and then does what the book still lacks. So one node acts while all is
 * well, the next when that one is dead or cannot deliver, and each when they cannot hear each
 * other.
 *
 * Pure: problems, the time and who is there come in. One thread.
 */
#ifndef GTM_MONITORING_ALERTS_DECIDE_H
#define GTM_MONITORING_ALERTS_DECIDE_H

#include "gtm/base/map.h"
#include "gtm/monitoring/alerts/book.h"

#define ALERT_TURN_MS     5000u
#define ALERT_SINGLES_MAX 3 /* new alerts of a name and severity; more are a storm: one alert */
#define ALERT_STORM_MS    INT64_C(300000) /* so long further problems join it */
#define ALERT_BATCH_MAX   20              /* alerts in a message */

/* This node, now. Borrowed for a call. */
struct alert_here {
    const struct gtm_intent *intent;
    const char *node;
    const struct gtm_map *alive; /* the names of nodes that take part; this one may be among them */
    int64_t now_ms;              /* Unix time */
    uint64_t mono_ms;            /* above 0 */
    /* Unix time since which it does not hear the store, and cannot know that older things are over;
     * 0 = it does. */
    int64_t blind_ms;
    uint64_t back_ms; /* monotonic: when it began to hear it again; 0 = it always has */
};

/* Problems that were seen lately, by id. */
struct alert_sights;
struct alert_sights *alert_sights_new(void); /* NULL: out of memory */
void alert_sights_free(struct alert_sights *sights);

/* Begins, renews, takes over and ends alerts. problems: as GET /problems has them, with "title" and
 * "because_of"; NULL = unknown, which ends nothing. */
void alert_look(struct alert_book *book, struct alert_sights *sights,
                const struct gtm_json *problems, const struct alert_here *here);

/* One alert in a message. */
struct alert_notice {
    char id[GTM_ALERT_ID_BYTES];
    int64_t after_ms; /* of the alert: which time it is */
    int level;
};
struct alert_due {
    struct alert_notice notices[ALERT_BATCH_MAX]; /* the worst first */
    size_t count;
    size_t lacking; /* alerts that fire, and that no node has told it as it should be, due or not */
};
/* What the receiver is to be sent by this node now. label: its name for people. */
void alert_due(struct alert_book *book, const struct gtm_receiver *to, const char *label,
               const struct alert_here *here, struct alert_due *ret);

enum alert_outcome {
    ALERT_TAKEN = 0,
    ALERT_NOT_SENT, /* surely did not arrive: again later */
    ALERT_IN_DOUBT, /* again later */
    ALERT_REFUSED   /* not again from this node */
};
void alert_sent(struct alert_book *book, const char *receiver, const struct alert_notice *notice,
                enum alert_outcome outcome, int64_t now_ms);
/* How long a receiver is left alone after so many failures in a row. chance: any number. */
uint64_t alert_pause_ms(unsigned failures, uint64_t retry_after_ms, uint32_t chance);

#endif
