/* SPDX-License-Identifier: Apache-2.0
 *
 * One transfer of a secondary zone on a thread of its own. Internal to
 * gtm/zones/transfer/secondary*.c.
 */
#ifndef GTM_ZONES_TRANSFER_SECONDARY_INT_H
#define GTM_ZONES_TRANSFER_SECONDARY_INT_H

#include "dns/xfer/xfer_in.h"
#include "gtm/base/loop.h"
#include "gtm/model/intent.h"
#include "gtm/traffic/publish/publish.h"

#include <pthread.h>
#include <sys/socket.h>

struct gtm_secondary;

struct gtm__transfer_from {
    struct sockaddr_storage addr;
    socklen_t addr_len;
    bool has_key;
    struct dns_tsig_key key;
    char text[64];
    /* what it said */
    bool answered, tried;
    uint32_t serial;
};

/* How old the copy is, by what the primaries say. */
enum gtm__lag {
    GTM__LAG_NONE = 0,
    GTM__LAG_BEHIND, /* one has a newer zone, which cannot be fetched */
    GTM__LAG_BACK    /* all that answer have an older one */
};

struct gtm__transfer {
    /* the control thread's */
    struct gtm_secondary *secondary;
    struct gtm_loop *loop;
    void (*done)(void *transfer); /* on the loop */
    pthread_t thread;
    bool joined;
    /* given to the thread */
    struct gtm_compiled *compiled; /* a reference: what the copy must do for */
    size_t index;                  /* of the zone there */
    char *path;
    uint8_t zone[DNS_NAME_MAX];
    struct dns_zone *have;
    uint32_t have_serial;
    bool force;              /* take what the first that answers has */
    struct gtm_network told; /* who sent a NOTIFY stands first; family 0 = nobody did */
    struct gtm_copies *copies;
    struct gtm__transfer_from *primaries;
    size_t count;
    int cancel_fd;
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

/* Adds a primary; there is room for all of the zone's. They are asked in this order. */
void gtm__transfer_primary(struct gtm__transfer *transfer, const struct gtm_zone_peer *peer,
                           const struct dns_tsig_key *key);
/* False: no thread. */
bool gtm__transfer_start(struct gtm__transfer *transfer);
void gtm__transfer_join(struct gtm__transfer *transfer); /* once is enough, twice is fine */
void gtm__transfer_free(struct gtm__transfer *transfer); /* joined before; NULL is fine */

#endif
