/* SPDX-License-Identifier: Apache-2.0
 *
 * The steering tables from outside: what each is of, which names lead to it, and how it answers
 * now. For who counts users and names. Functions of a compiled intent: any thread, and what they
 * return is borrowed from it; of the publisher: the control thread, after its first install. Tables
 * are numbered from 0 to gtm_compiled_info.tables. Nothing here can fail.
 */
#ifndef GTM_TRAFFIC_PUBLISH_TABLES_H
#define GTM_TRAFFIC_PUBLISH_TABLES_H

#include "dns/answer/tally.h"
#include "gtm/traffic/publish/publisher.h"
#include "policies/policy.h"

/* What steers. Neither policy nor group: an alias of records in a zone file. */
struct gtm_steered {
    bool policy, group;
    unsigned index;
    bool alone;          /* of a policy: see struct policy_env */
    bool reader;         /* of a group */
    uint32_t max_lag_ms; /* with reader; 0 = no bound */
    uint32_t ttl_s;
    unsigned place; /* of who asks it: see struct policy_class */
};
struct gtm_steered gtm_compiled_steered(const struct gtm_compiled *compiled, size_t table);
/* The tables that a pool can change. */
const uint32_t *gtm_compiled_pool_tables(const struct gtm_compiled *compiled, size_t pool,
                                         size_t *ret_count);
const struct policy_orders *gtm_compiled_orders(const struct gtm_compiled *compiled);

/* The same for two compiles in which the same clients ask the same tables and prefer the same
 * regions; what DNS workers noted under one then holds under the other. */
uint64_t gtm_compiled_ranking(const struct gtm_compiled *compiled);
/* What a note of a DNS worker is about: *ret_lists has one list for each geographic part. False: it
 * is of another ranking. */
bool gtm_compiled_asker(const struct gtm_compiled *compiled, const struct dns_asker *asker,
                        struct gtm_steered *ret, const struct policy_regions **ret_lists,
                        size_t *ret_parts);

/* Dynamic names of one zone that are answered alike. */
struct gtm_bunch {
    uint32_t zone;
    uint32_t table, table_aaaa; /* only an alias can have two */
    uint32_t kinds;             /* bit n: its names have enum dns_kind n */
    uint32_t count, first;      /* names; the first is an index into the zone's */
};
#define GTM_BUNCH_END UINT32_MAX
struct gtm_bunches {
    struct gtm_bunch *bunches;
    size_t count, names;
    size_t *zone_base; /* by zone: where its names begin in the two below */
    uint32_t *bunch_of;
    uint32_t *next; /* in the same bunch, as `first`; or GTM_BUNCH_END */
};
const struct gtm_bunches *gtm_compiled_bunches(const struct gtm_compiled *compiled);

/* What is installed, borrowed; NULL before the first install. */
struct gtm_compiled *gtm_publisher_compiled(const struct gtm_publisher *pub);
/* Does the zone answer SERVFAIL, for want of a text or because its copy has expired? */
bool gtm_publisher_expired(const struct gtm_publisher *pub, size_t zone);

/* How a table answers: bit n is for enum dns_kind n. A kind in none is empty (NODATA). */
struct gtm_table_answers {
    unsigned normal;
    unsigned desperate; /* with endpoints that do not serve: fail_open, last_good */
    unsigned servfail;
};
struct gtm_table_answers gtm_publisher_answers(const struct gtm_publisher *pub, size_t table);
/* Why a group's or an alias' table answers SERVFAIL, into out; "" when it does not. */
void gtm_publisher_why(const struct gtm_publisher *pub, size_t table, char *out, size_t out_bytes);
/* The members (bit n: the n-th of the intent) that a group's name leads to, for A or AAAA. With
 * *ret_lost it leads nowhere, and this is the writer that it had last, if that has the kind. */
uint32_t gtm_publisher_members(const struct gtm_publisher *pub, const struct gtm_steered *group,
                               enum dns_kind kind, bool *ret_lost);

#endif
