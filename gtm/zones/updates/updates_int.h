/* SPDX-License-Identifier: Apache-2.0
 *
 * Shared by updates.c (the way of an update) and told.c (what operators hear of it).
 */
#ifndef GTM_ZONES_UPDATES_UPDATES_INT_H
#define GTM_ZONES_UPDATES_UPDATES_INT_H

#include "dns/server/inbox.h"
#include "gtm/base/log.h"
#include "gtm/zones/updates/updates.h"

#define UPDATES__SEEN     4096 /* datagrams whose reply is remembered */
#define UPDATES__MAC      10   /* octets that tell them apart: no MAC may be cut shorter */
#define UPDATES__REFUSALS 32   /* pairs of zone and key whose last refusal is remembered */

enum updates__fate {
    UPDATES__DONE = 0,
    UPDATES__REPEATED,
    UPDATES__PREREQUISITE,
    UPDATES__MALFORMED,
    UPDATES__REFUSED,
    UPDATES__FAILED,
    UPDATES__FATES
};

/* For people. */
struct updates__who {
    char zone[DNS_NAME_TEXT_MAX], key[DNS_NAME_TEXT_MAX]; /* as the intent has names */
    char client[64];
};

struct updates__refusal {
    struct updates__who who;
    char text[DNS_UPDATE_TEXT_MAX];
    uint64_t count, last_mono_ms;
    int64_t since_ms;
};

struct updates__pending;

struct gtm_updates {
    const struct gtm_host *host;
    struct gtm_updates_opts opts;
    struct dns_inbox *inbox;
    struct event *readable;
    struct updates__pending *pending;
    bool left;
    struct updates__seen {
        uint8_t mac[UPDATES__MAC];
        uint8_t rcode;
    } seen[UPDATES__SEEN]; /* a ring */
    uint64_t seen_count;

    uint64_t fates[UPDATES__FATES];
    struct gtm_log_limit logged[UPDATES__FATES];
    struct {
        uint64_t count, next_mono_ms;
    } away[DNS_INBOX_WHYS]; /* as it was logged last */
    struct updates__refusal *refusals[UPDATES__REFUSALS];
};

/* zone, key: wire. */
void updates__name(struct updates__who *ret, const uint8_t *zone, const uint8_t *key,
                   const struct dns_client *client);
/* Counts and logs how an update has ended, and keeps a refusal for the problems. */
void updates__tell(struct gtm_updates *u, const struct updates__who *who,
                   const struct dns_update_result *result);

/* Hooks of gtm_updates_module. */
void updates__second(void *self);
void updates__metrics(void *self, struct gtm_metrics *m);
void updates__problems_own(void *self, struct gtm_problem_list *list);

#endif
