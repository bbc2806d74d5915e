/* SPDX-License-Identifier: Apache-2.0
 *
 * Zones that are kept elsewhere (`primaries`): asks all primaries for the serial when the SOA's
 * refresh is due; transfers the newest, keeps the copy in DATA_DIR/zones (in memory while that
 * cannot be written) and loads it like a zone file (RFC 1034 4.3.5, 1995, 1996, 5936). After a
 * NOTIFY, the sender's zone is fetched first, and no other primary can delay that. Control thread;
 * refreshes run on threads of their own (secondary_queue.c has the limits).
 *
 * Failure modes: no primary answers: the next try is due after the SOA's retry; after its expire
 * the zone answers SERVFAIL until a primary confirms it. A copy that is there at the start is
 * served at once; its file's time says when it was confirmed last. A transfer that is cut off,
 * endless, unsigned or not a zone changes nothing; while what comes is no zone the old copy does
 * not expire. A serial that went back changes nothing, and is told.
 */
#ifndef GTM_ZONES_TRANSFER_SECONDARY_H
#define GTM_ZONES_TRANSFER_SECONDARY_H

#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/base/problems.h"
#include "gtm/model/intent.h"
#include "gtm/traffic/publish/publish.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gtm_secondary;

/* All borrowed until gtm_secondary_free. */
struct gtm_secondary_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;
    struct gtm_publisher *publisher; /* hears which copies are too old */
    struct gtm_copies *copies;       /* where they are kept */
    /* There is a new copy of the intent's zone, to be loaded. */
    void (*copied)(void *ctx, size_t zone);
    void *ctx;
};

struct gtm_secondary_status {
    bool transferring, expired, loaded;
    uint32_t serial;                           /* when loaded */
    int64_t refreshed_ms, next_ms, expires_ms; /* Unix time; 0 = never, unknown */
    int64_t failed_ms;                         /* since when no primary answered; 0 = fine */
    uint64_t transfers, failures;              /* since the start */
    const char *error;                         /* NULL = none; borrowed */
    /* The copy is confirmed, but not what it could be: why, or NULL; borrowed */
    const char *lag;
    bool went_back; /* all primaries that answer have an older serial; else one has a newer zone */
    int64_t lag_ms; /* since when */
    const char *unsaved; /* why the copy is in memory only, or NULL; borrowed */
    int64_t unsaved_ms;
};

/* NULL: out of memory. */
struct gtm_secondary *gtm_secondary_new(const struct gtm_secondary_opts *opts);
/* Transfers are ended and waited for. NULL is fine. */
void gtm_secondary_free(struct gtm_secondary *secondary);
/* The daemon serves: from now on primaries are asked. */
void gtm_secondary_start(struct gtm_secondary *secondary);
/* Another intent or another copy is in force. */
void gtm_secondary_follow(struct gtm_secondary *secondary);
/* true: ends transfers and begins none (another process is taking over). */
void gtm_secondary_pause(struct gtm_secondary *secondary, bool paused);
/* False: the intent's zone has no primaries. */
bool gtm_secondary_status(const struct gtm_secondary *secondary, size_t zone,
                          struct gtm_secondary_status *ret);
/* Asks the zone's primaries now. force: takes what the first that answers has, in spite of its
 * serial. False: it has none. */
bool gtm_secondary_refresh(struct gtm_secondary *secondary, size_t zone, bool force);

/* Copies that are old, held back or not saved. */
void gtm_secondary_problems(const struct gtm_secondary *secondary, const struct gtm_intent *intent,
                            struct gtm_problem_list *list);

#endif
