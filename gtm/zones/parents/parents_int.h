/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/zones/parents share.
 */
#ifndef GTM_ZONES_PARENTS_PARENTS_INT_H
#define GTM_ZONES_PARENTS_PARENTS_INT_H

#include "dns/wire/name.h"
#include "gtm/base/map.h"
#include "gtm/zones/parents/parents.h"

#include <pthread.h>

#define PARENTS_LOOKS_MAX 6 /* at one time */

struct parents__fault {
    char *detail;     /* NULL: there is none */
    const char *hint; /* constant */
    enum gtm_problem_severity severity;
    int64_t since_ms;
};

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
    bool led_here;       /* the parent has been seen to name one of the zone's servers */
    struct parents__fault delegation;
    bool has_own_parent;
    struct parents__fault own_ds, own_delegation; /* in a parent zone that this node serves */
    /* The servers in its NS set. */
    bool servers_wanted;
    struct dns_servers *servers;
    uint64_t servers_ms; /* when that look began */
    struct parents__fault server;
    unsigned server_faults; /* looks in a row that found one */
};

struct parents__look {
    struct parents__zone *zone; /* NULL: free */
    pthread_t thread;
    atomic_bool stop, done;
    /* The thread's until done. */
    uint8_t name[DNS_NAME_MAX];
    struct gtm_listen resolver;
    struct dns_parent_finding *finding;
    struct dns_zone *text; /* a reference, or NULL */
    bool servers_wanted;
    struct dns_servers *servers;
    struct gtm_error err;
};

struct gtm_parents {
    const struct gtm_host *host;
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
/* Takes the text of detail; an empty one ends the fault. */
void parents__fault_set(const struct gtm_parents *parents, struct parents__fault *fault,
                        enum gtm_problem_severity severity, const char *hint,
                        struct gtm_buf *detail);
/* Would validators refuse the zone, answered with these keys or the ones that it keeps? */
bool parents__breaks(const struct gtm_in_force *now, const struct gtm_zone_conf *conf,
                     const struct dns_parent_finding *finding, const struct dns_keyset *keys,
                     struct gtm_buf *why);

/* delegation.c. The zone as it is in force, borrowed; NULL: it has no records here. */
struct dns_zone *parents__text(const struct gtm_parents *parents, const char *zone);
/* The nearest zone above it in the intent, or NULL. */
const struct gtm_zone_conf *parents__above(const struct gtm_parents *parents, const char *zone);
void parents__judge_delegation(const struct gtm_parents *parents, const struct gtm_zone_conf *conf,
                               const struct dns_keyset *keys, struct parents__zone *zone);

/* servers.c: after each look. */
void parents__judge_servers(const struct gtm_parents *parents, const struct gtm_zone_conf *conf,
                            struct parents__zone *zone);

/* Hooks of gtm_parents_module. */
void parents__problems_own(void *self, struct gtm_problem_list *list);

#endif
