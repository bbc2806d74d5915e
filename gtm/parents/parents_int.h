/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/parents share.
 */
#ifndef GTM_PARENTS_PARENTS_INT_H
#define GTM_PARENTS_PARENTS_INT_H

#include "dns/wire/name.h"
#include "gtm/base/map.h"
#include "gtm/parents/parents.h"

#include <pthread.h>

#define PARENTS_LOOKS_MAX 6 /* at one time */

/* Times are monotonic, but for since_ms. */
struct parents__zone {
    const char *name; /* behind the struct */
    bool configured, looking, asked;
    uint64_t due_ms, began_ms; /* of the next look (0: before all that are due), and the last one */
    uint64_t asked_ms;
    unsigned looks, troubles; /* in all; in a row that found something wrong, or nothing */
    struct dns_parent_finding *finding;
    uint64_t found_ms; /* when that look began */
    char *failure;
    int64_t silent_since_ms, differ_since_ms, breaks_since_ms; /* Unix time; 0 = it is not so */
    /* The keys as they were last seen, and the look by which they may be judged. */
    bool keys_seen;
    uint64_t step;
    unsigned found_by, judge_from;
    char *breaks;
    bool lacks_ds;
    bool has_keys, kept; /* it is answered with keys of ours; with another signer's */
    bool fitted;         /* a DS has been seen that fits */
    bool coming;         /* it is signed here, and the parent names other servers */
};

struct parents__look {
    struct parents__zone *zone; /* NULL: free */
    pthread_t thread;
    atomic_bool stop, done;
    /* The thread's until done. */
    uint8_t name[DNS_NAME_MAX];
    struct gtm_listen resolver;
    struct dns_parent_finding *finding;
    struct gtm_error err;
};

struct gtm_parents {
    struct gtm_parents_opts opts;
    struct gtm_listen resolver; /* addr_len 0: nothing is watched */
    struct gtm_map *zones;      /* struct parents__zone */
    bool listed;                /* they are those of the intent in force */
    size_t next_judged;         /* index into the intent's zones */
    unsigned asked_begun;       /* in this second */
    struct parents__look looks[PARENTS_LOOKS_MAX];
    struct gtm_timer *timer;
};

/* problems.c: sets breaks and lacks_ds by the zone's keys now; other keys make a look due. */
void parents__judge(const struct gtm_parents *parents, const struct gtm_zone_conf *conf,
                    struct parents__zone *zone);
bool parents__troubled(const struct parents__zone *zone);

#endif
