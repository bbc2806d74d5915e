/* SPDX-License-Identifier: Apache-2.0
 *
 * A database cluster (`groups`) and its members, as the configuration describes them. They are part
 * of an intent (intent.h), which owns them, and are immutable.
 */
#ifndef GTM_MODEL_DATABASE_H
#define GTM_MODEL_DATABASE_H

#include "gtm/model/address.h"
#include "gtm/model/srcpos.h"

#include <stddef.h>
#include <stdint.h>

/* One copy of a group's data. */
#define GTM_MEMBER_ADDRESSES_MAX 2
enum gtm_holds { GTM_HOLDS_DATABASE = 0, GTM_HOLDS_LOG };
struct gtm_member {
    char *name;
    unsigned region;               /* index into regions */
    struct gtm_network *addresses; /* whole ones, of any family: where clients reach it */
    size_t addresses_count;        /* may be 0 */
    char *dsn;                     /* as written, or NULL */
    bool async;
    enum gtm_holds holds;
    uint64_t delay_ms; /* 0 = none; else `async` is set too */
    struct gtm_srcpos pos;
};

enum gtm_group_driver {
    GTM_DRIVER_POSTGRESQL = 0,
    GTM_DRIVER_REDIS,
    GTM_DRIVER_KV,
    GTM_DRIVER_EXEC,
    GTM_DRIVER_PATRONI,
    GTM_DRIVER_MYSQL,
    GTM_DRIVER_MARIADB,
    GTM_DRIVER_COUNT
};
enum gtm_group_mode { GTM_GROUP_SYNCHRONOUS = 0, GTM_GROUP_ASYNCHRONOUS };
enum gtm_no_voter { GTM_NO_VOTER_BLOCK = 0, GTM_NO_VOTER_CONTINUE };
enum gtm_failover_mode { GTM_FAILOVER_AUTO = 0, GTM_FAILOVER_APPROVE, GTM_FAILOVER_MANUAL };
enum gtm_store_loss { GTM_STORE_LOSS_PROMISE = 0, GTM_STORE_LOSS_KEEP, GTM_STORE_LOSS_FENCE };
enum gtm_standbys { GTM_STANDBYS_OTHER_REGIONS = 0, GTM_STANDBYS_SAME_REGION };
enum gtm_prefer { GTM_PREFER_FURTHEST = 0, GTM_PREFER_SAME_REGION };
enum gtm_on_shutdown { GTM_ON_SHUTDOWN_STAY = 0, GTM_ON_SHUTDOWN_SWITCHOVER };
enum gtm_other_regions { GTM_OTHER_REGIONS_ALLOW = 0, GTM_OTHER_REGIONS_APPROVE };
extern const char *const gtm_group_driver_words[GTM_DRIVER_COUNT];
extern const char *const gtm_group_mode_words[2];
extern const char *const gtm_holds_words[2];
extern const char *const gtm_no_voter_words[2];
extern const char *const gtm_failover_mode_words[3];
extern const char *const gtm_store_loss_words[3];

/* A replicated data set. */
struct gtm_group {
    char *name;
    enum gtm_group_driver driver;
    enum gtm_group_mode mode;
    unsigned acks; /* standbys that must hold a write; 0 when asynchronous */
    enum gtm_no_voter when_no_voter;
    enum gtm_standbys standbys;
    struct gtm_member *members;
    size_t members_count;
    bool has_rpo, has_rto;
    uint64_t rpo_ms, rto_ms;
    enum gtm_failover_mode failover_mode; /* auto is refused where the placement forbids it */
    enum gtm_prefer prefer;
    enum gtm_other_regions other_regions;
    enum gtm_on_shutdown on_shutdown;
    bool has_on_shutdown;
    uint64_t cooldown_ms;
    uint64_t after_ms, recovery_timeout_ms, busy_timeout_ms, commit_timeout_ms; /* 0 = default */
    uint64_t slow_commit_ms; /* a primary that is slower is moved; 0 = not set */
    bool strict;
    bool has_pairs;       /* else the writer may move between all regions */
    unsigned (*pairs)[2]; /* regions; either way */
    size_t pairs_count;
    enum gtm_store_loss on_store_loss;
    char *writer_name; /* the first host name that leads to its primary; NULL = none */
    bool waits;        /* it may not begin: see tables/intent_waiting.h */
    struct gtm_srcpos pos;
};
/* Its members have agents, and one primary that gtm moves. All but those of keys and values. */
bool gtm_group_has_agents(const struct gtm_group *group);

#endif
