/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the secondary share. Internal to gtm/zones/transfer/secondary*.c:
 *
 *     secondary.c           the zones and their timers; control thread
 *     secondary_queue.c     which refresh runs when, and on which thread; control thread
 *     secondary_transfer.c  one refresh; a worker thread
 */
#ifndef GTM_ZONES_TRANSFER_SECONDARY_INT_H
#define GTM_ZONES_TRANSFER_SECONDARY_INT_H

#include "dns/xfer/xfer_in.h"
#include "gtm/base/rand.h"
#include "gtm/zones/transfer/secondary.h"

#include <sys/queue.h>
#include <sys/socket.h>

#define GTM__PRIMARY_TEXT_BYTES 64

struct gtm__primary;
struct gtm__lane;
struct gtm__queue;

struct gtm__transfer_from {
    struct gtm__primary *primary; /* the control thread's, as is `probe` */
    bool *probe;                  /* to be cleared when the refresh ends; or NULL */
    struct sockaddr_storage addr;
    socklen_t addr_len;
    bool has_key;
    struct dns_tsig_key key;
    char text[GTM__PRIMARY_TEXT_BYTES];
    bool skipped; /* it is silent, and another refresh is waiting for it already */
    /* what it said */
    bool answered, tried;
    bool replied;          /* with the serial, or with an error that came at once */
    bool timed_out, quick; /* quick: it had one second, and only UDP */
    uint32_t serial;
};

/* How old the copy is, by what the primaries say. */
enum gtm__lag {
    GTM__LAG_NONE = 0,
    GTM__LAG_BEHIND, /* one has a newer zone, which cannot be fetched */
    GTM__LAG_BACK    /* all that answer have an older one */
};

struct gtm__transfer {
    /* given to the thread */
    struct gtm_compiled *compiled; /* a reference: what the copy must do for */
    size_t index;                  /* of the zone there */
    char *path;
    uint8_t zone[DNS_NAME_MAX];
    struct dns_zone *have; /* the copy that is served, or NULL */
    bool has_copy;         /* also one that is still being loaded */
    uint32_t have_serial;
    bool force;   /* take what the first that answers has */
    bool direct;  /* a first copy from the only primary is tried without a query for the serial */
    bool partial; /* of several primaries, only the sender of a NOTIFY is asked */
    struct gtm_network told; /* who sent a NOTIFY stands first; family 0 = nobody did */
    struct gtm_copies *copies;
    struct gtm__transfer_from *primaries;
    size_t count;
    int cancel_fd;
    /* written by the thread, and read by the control thread meanwhile */
    atomic_size_t talks_to;            /* an index of primaries */
    _Atomic uint64_t waiting_since_ms; /* see struct dns_xfer_in_job */
    /* what comes of it */
    int rc;
    struct dns_xfer_in_result result; /* without the text */
    struct gtm_error error;           /* also with rc 0: what is behind the lag */
    enum gtm__lag lag;
    bool teller_is_mute;      /* who sent the NOTIFY cannot be asked */
    bool useless;             /* a whole transfer came, and is no zone that can be served */
    struct gtm_error unsaved; /* code 0: the copy is on disk */
    char findings[400];       /* about what came: records that are left out; "" = none */
};

/* What happens goes by mono: a clock that is set neither ages a copy nor stops its refreshing. wall
 * is what people are told. */
struct gtm__when {
    int64_t mono_ms, wall_ms;
};

struct gtm__copy {
    char *name;
    size_t zone; /* of the intent in force */
    bool named;  /* this round */
    bool loaded, expired, due;
    const struct dns_zone *seen;  /* only compared */
    struct dns_zone_peers *peers; /* in force when it was last looked at */
    uint32_t serial, refresh_s, retry_s, expire_s;
    struct gtm__when refreshed, next, failed; /* wall 0: never */
    unsigned retries;                         /* in a row, without a copy */
    uint64_t transfers, failures;
    char *error;
    bool requested;          /* by an operator: no primary is skipped */
    bool force;              /* the next transfer takes what there is */
    bool notified;           /* `told` has not been asked yet */
    struct gtm_network told; /* whose NOTIFY made it due; family 0 = nobody's */
    bool fetched;            /* a copy with fetched_serial is on its way into service */
    bool load_due;           /* opts.copied has not been called for it yet */
    uint32_t fetched_serial;
    enum gtm__lag lag;
    struct gtm__note {
        char *text; /* NULL = none */
        int64_t since_ms;
    } lagging, unsaved, findings;
    /* secondary_queue.c */
    struct gtm__transfer *transfer; /* under way, or NULL */
    struct gtm__lane *lane;         /* in which it waits, or NULL */
    TAILQ_ENTRY(gtm__copy) link;
    uint64_t due_since_ms; /* monotonic; 0 = it is not due */
    bool interrupted;      /* its last refresh was, so the next one is not */
};

struct gtm_secondary {
    struct gtm_secondary_opts opts;
    struct gtm_timer *timer;
    struct gtm_rand rand;
    bool started, paused;
    int64_t load_ms;            /* monotonic: new copies wait until then, to be loaded together */
    struct gtm_map *copies;     /* by name; owns them */
    struct gtm__copy **by_zone; /* of the intent in force; NULL = it has no primaries */
    size_t zones_count, zones_cap;
    struct gtm__queue *queue;
};

/* --- secondary.c --- */

/* A refresh of a zone that is still configured has ended. Returns whether users or secondaries
 * would see a difference, so that the timer should not wait for its usual time. */
bool gtm__copy_refreshed(struct gtm_secondary *s, struct gtm__copy *c,
                         const struct gtm__transfer *t);
void gtm__copy_failed(struct gtm_secondary *s, struct gtm__copy *c, const char *why);

/* --- secondary_queue.c --- */

struct gtm__queue *gtm__queue_new(struct gtm_secondary *s); /* NULL: out of memory */
/* After gtm__queue_cancel, when the loop has stopped. NULL is fine. */
void gtm__queue_free(struct gtm__queue *q);
/* The zone is due. May be called again and again: a zone waits once, and keeps its place unless a
 * NOTIFY has come since. A NOTIFY also interrupts a refresh that waits for another primary. */
void gtm__queue_add(struct gtm__queue *q, struct gtm__copy *c);
void gtm__queue_remove(struct gtm__queue *q, struct gtm__copy *c); /* if it waits */
/* Begins as many of the waiting refreshes as the limits allow. */
void gtm__queue_run(struct gtm__queue *q);
/* Ends all threads and waits for them. Their refreshes still come back through the loop. */
void gtm__queue_cancel(struct gtm__queue *q);

/* --- secondary_transfer.c --- */

/* Blocks. Touches nothing of the daemon's but the copy's file. */
void gtm__transfer_run(struct gtm__transfer *transfer);
void gtm__transfer_free(struct gtm__transfer *transfer); /* NULL is fine */

#endif
