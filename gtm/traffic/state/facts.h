/* SPDX-License-Identifier: Apache-2.0
 *
 * What is known about an intent's endpoints, pools and regions, and what operators ordered, in one
 * place: the states that steering reads plus what only people want to see (since when, who, why).
 * The control thread owns the live one (state.h); a clone may be read by any one thread.
 */
#ifndef GTM_TRAFFIC_STATE_FACTS_H
#define GTM_TRAFFIC_STATE_FACTS_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/map.h"
#include "gtm/model/intent.h"
#include "gtm/model/states.h"
#include "policies/operations/rules.h"
#include "policies/recovery.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_ORDER_OWNER_BYTES  64   /* with the NUL */
#define GTM_ORDER_REASON_BYTES 512  /* with the NUL */
#define GTM_ORDERS_MAX         5000 /* at a time */
#define GTM_ORDER_KEY_BYTES    160  /* "endpoint/" + 2 × 63 + … */

#define GTM_SHARE_TEXT_BYTES 160

/* An operator's order. Its key says what it is about:
 *
 *     endpoint/POOL/NAME  pool/POOL  region/REGION  node/NODE    up, down or drain
 *     shift/REGION        users of the region leave it in steps
 *     drill/REGION        a drill's (practised.h): in memory only, never under "override/"
 *     switch/NAME         what rules of kind gate look at
 *     automation          nothing is decided by itself: no step of a shift, no ramp, no balancing.
 *                         Health goes on to be obeyed
 */
enum gtm_order_kind {
    GTM_ORDER_ADMIN = 0,
    GTM_ORDER_SHIFT,
    GTM_ORDER_SWITCH,
    GTM_ORDER_PAUSE,
    GTM_ORDER_DRILL
};
#define GTM_ORDER_RULES_BYTES 256
#define GTM_AUTOMATION_KEY    "automation"
struct gtm_order {
    enum gtm_order_kind kind;
    enum gtm_admin admin; /* never auto: that is "no order"; auto in other kinds */
    enum gtm_switch on;   /* switch */
    struct policy_shift shift;
    unsigned shift_unwell; /* endpoints outside the region that were not well when it began */
    char shift_why[GTM_SHARE_TEXT_BYTES]; /* held: why */
    char rules[GTM_ORDER_RULES_BYTES];    /* overridden, with commas between; "" = none */
    char owner[GTM_ORDER_OWNER_BYTES];
    char reason[GTM_ORDER_REASON_BYTES]; /* may be empty */
    int64_t since_ms;                    /* Unix time */
    int64_t until_ms;                    /* 0 = until it is withdrawn */
    uint64_t over_ms;                    /* drain: this long, in steps; 0 = at once */
    bool draining;                       /* … and that is not over */
    bool saved;                          /* the store has it, or is to have it */
    char emergency[32];                  /* the id of the word that it was made from; "" = none */
    bool laid;                           /* it lies over what the store has: laid.h */
};

/* Orders by key, also for objects that the present intent does not have. */
struct gtm_orders {
    struct gtm_map *map;
};
int gtm_orders_init(struct gtm_orders *all) GTM_MUST_CHECK;
void gtm_orders_fini(struct gtm_orders *all);
const struct gtm_order *gtm_orders_get(const struct gtm_orders *all, const char *key);
/* Copies. GTM_ENOMEM, GTM_ELIMIT. */
int gtm_orders_put(struct gtm_orders *all, const char *key,
                   const struct gtm_order *order) GTM_MUST_CHECK;
void gtm_orders_remove(struct gtm_orders *all, const char *key);
/* The earliest end, 0 = none ends. */
int64_t gtm_orders_next_end(const struct gtm_orders *all);
/* The key of one that ended at or before now; false: none. */
bool gtm_orders_ended(const struct gtm_orders *all, int64_t now_ms,
                      char ret_key[GTM_ORDER_KEY_BYTES]);
/* The text kept in the store, new; NULL when out of memory. And back: GTM_ECORRUPT. */
char *gtm_order_print(const struct gtm_order *order);
int gtm_order_parse(const char *text, size_t len, struct gtm_order *ret_override) GTM_MUST_CHECK;
/* "drain", "shift 50 %", "on", "paused". Returns out. */
#define GTM_ORDER_WORD_BYTES 24
const char *gtm_order_word(const struct gtm_order *order, char out[GTM_ORDER_WORD_BYTES]);
/* Keys; false when they do not fit. */
bool gtm_order_key(const char *pool, const char *endpoint, /* NULL = the pool */
                   char ret_key[GTM_ORDER_KEY_BYTES]);
/* "region", "shift", "switch" or "node". */
bool gtm_order_key_of(const char *noun, const char *name, char ret_key[GTM_ORDER_KEY_BYTES]);

/* What an endpoint said of its load last, each figure with its time. */
struct gtm_endpoint_load {
    double value[GTM_LOAD_COUNT];
    uint64_t mono_ms[GTM_LOAD_COUNT]; /* monotonic; 0 = never */
};

/* Health of a group of endpoints and since when. */
struct gtm_group_health {
    enum gtm_health health;
    int64_t since_ms; /* Unix time */
};

/* What people are told of a region. */
#define GTM_REGION_CAUSE_BYTES 200
#define GTM_REGION_WHY_BYTES   384
struct gtm_region_news {
    enum gtm_health told; /* by the last event */
    /* The endpoint in it that fell ill last, and on what evidence; "" = none has. */
    char pool[GTM_NAME_MAX + 1], endpoint[GTM_NAME_MAX + 1], cause[GTM_REGION_CAUSE_BYTES];
};

/* What a drill's order does to a region, or still does while its users come home. */
struct gtm_practised {
    unsigned region; /* index + 1; 0 = nothing */
    unsigned gone;   /* of 1000 users */
    bool loss;       /* only those of addresses that are pretended down */
    bool errors;     /* nobody is taken: the region is pretended to fail a part of its requests */
    bool coming_home;
    uint64_t home_ms; /* … for so long, as of the last step */
};

struct gtm_facts {
    const struct gtm_intent *intent; /* a reference */
    struct gtm_states *states;
    size_t *base;      /* by pool: index of its first endpoint */
    size_t endpoints;  /* of all pools */
    int64_t *since_ms; /* [endpoint * 2 + family]: of its health; 0 = never known */
    bool *panic_held;  /* [endpoint * 2 + family]: fails by content, which is not believed */
    struct policy_recovery *recovery; /* [endpoint * 2 + family] */
    bool *panic;                      /* [pool * 2 + family]: failures of content are held */
    uint8_t *doubts;                  /* [pool * 2 + family]: see policy_doubts */
    struct gtm_endpoint_load *loads;  /* [endpoint] */
    struct gtm_group_health *pools;   /* by pool */
    struct gtm_group_health *regions; /* by region */
    struct gtm_region_news *news;     /* by region */
    unsigned *shifted;                /* by region: of 1000 users, those that an order moves away */
    /* What the health of regions is made of: endpoints by region, by whether an operator took them
     * out, and by health; and for each endpoint where it is counted, + 1. */
    size_t (*tallies)[2 * GTM_HEALTH_COUNT];
    uint8_t *tallied;
    struct gtm_orders orders;
    struct gtm_practised practised;
    bool *pretended; /* [endpoint * 2 + family]: down in a pretended loss */
};

/* Everything unknown. Takes a reference of its own. NULL when out of memory. */
struct gtm_facts *gtm_facts_new(const struct gtm_intent *intent);
struct gtm_facts *gtm_facts_clone(const struct gtm_facts *facts); /* NULL when out of memory */
void gtm_facts_free(struct gtm_facts *facts);                     /* NULL is fine */
/* Takes over what `from` knows, by name; orders too. GTM_ENOMEM. */
int gtm_facts_carry(struct gtm_facts *facts, const struct gtm_facts *from) GTM_MUST_CHECK;

/* What the key of an order names: *ret_endpoint is -1 for a whole pool. False: nothing that the
 * intent has. */
bool gtm_facts_find(const struct gtm_facts *facts, const char *key, size_t *ret_pool,
                    long *ret_endpoint);
/* The region that the key of an order names (region/, shift/ or drill/), or -1. */
int gtm_facts_find_region(const struct gtm_facts *facts, const char *key);
/* Calls fn for every endpoint that the key names: its own, its pool's or its region's. */
void gtm_facts_each(const struct gtm_facts *facts, const char *key,
                    void (*fn)(void *ctx, size_t pool, size_t endpoint), void *ctx);
/* Does an order hold what decides by itself? */
bool gtm_facts_paused(const struct gtm_facts *facts);
/* Puts the order under key (or its absence) into the states; unknown names are ignored. One that
 * drains gradually is as none until it is over: the shares do it. */
void gtm_facts_apply_order(struct gtm_facts *facts, const char *key, struct gtm_touched *touched);
/* All orders. */
void gtm_facts_apply_orders(struct gtm_facts *facts);

/* The share that gradual drains of the endpoint, its pool and its region leave is written to *share
 * when it is less; false: none is under way. */
bool gtm_facts_drain(const struct gtm_facts *facts, size_t pool, size_t endpoint, int64_t wall_ms,
                     unsigned *share);
/* Puts the share of an address into the states: what its way back, drains and shifts come to. */
void gtm_facts_put_share(struct gtm_facts *facts, size_t pool, size_t endpoint,
                         enum gtm_family family, const struct gtm_clock *clock,
                         struct gtm_touched *touched);
/* Of 1000 users of the pool in the region, those that shifts and ramps send elsewhere. */
unsigned gtm_facts_least_shed(const struct gtm_facts *facts, size_t pool, size_t region);
/* The same in one walk, for each region in which the pool has an endpoint. Other entries stay. */
void gtm_facts_least_sheds(const struct gtm_facts *facts, size_t pool,
                           unsigned ret[GTM_REGIONS_MAX]);
/* Why an address takes less than its weight: "held for 12 s more (failback.hold)"; "" when it does
 * not. Times as of now, by clock. Returns out. */
const char *gtm_facts_share_text(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                                 enum gtm_family family, const struct gtm_clock *clock,
                                 char out[GTM_SHARE_TEXT_BYTES]);

/* facts_practised.c. Has a drill taken users of the region, and are they not all home yet? */
static inline bool gtm_facts_practises(const struct gtm_facts *facts, size_t region)
{
    return facts->practised.region == region + 1;
}
/* Its order; NULL: there is none, or not any more. */
const struct gtm_order *gtm_facts_drill(const struct gtm_facts *facts, size_t region);
/* What it leaves of an address's share; what the pool sheds from the region at least. */
unsigned gtm_facts_practised_share(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                                   enum gtm_family family, unsigned share);
unsigned gtm_facts_practised_shed(const struct gtm_facts *facts, size_t pool, size_t region);
/* For a clone: orders and shares as if there were no drill. */
void gtm_facts_unpractise(struct gtm_facts *facts, const struct gtm_clock *clock);

/* How full an endpoint is by its own word: 1 = full. `load`, else requests_per_s of its capacity;
 * -1 = not known, or older than stale_ms. */
double gtm_facts_utilisation(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                             uint64_t now_ms, uint64_t stale_ms);

/* Which answers believe what panics hold, after states or orders changed. changed (may be NULL) is
 * told of each pool and family with another word than before, `was`. Without memory they stay. */
typedef void gtm_facts_doubt_fn(void *ctx, size_t pool, enum gtm_family family, unsigned was);
void gtm_facts_update_doubts(struct gtm_facts *facts, gtm_facts_doubt_fn *changed, void *ctx);
/* It fails by content and its pool is in a panic, but every answer with it has others that are
 * well: as good as down. */
bool gtm_facts_believed(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                        enum gtm_family family);
/* Do answers have this address? family is not GTM_FAMILY_ANY. */
bool gtm_facts_serves(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                      enum gtm_family family);

/* Works out the health of a pool; of all regions, from their pools as they were worked out last.
 * `since` moves when the word changes. Returns whether it did. */
bool gtm_facts_update_pool(struct gtm_facts *facts, size_t pool, int64_t now_ms);
void gtm_facts_update_regions(struct gtm_facts *facts, int64_t now_ms);
/* facts_why.c. An endpoint has become down or degraded. */
void gtm_facts_fell_ill(struct gtm_facts *facts, size_t pool, size_t endpoint, const char *cause);
/* Why a region is not up. Returns out; NULL: it is. */
const char *gtm_facts_region_why(const struct gtm_facts *facts, size_t region,
                                 char out[GTM_REGION_WHY_BYTES]);

/* Counts of words → the word for all of them. Pure. */
enum gtm_health gtm_facts_combine(const size_t n[GTM_HEALTH_COUNT]);
/* The endpoint's health in an entry of `tallied`. */
static inline enum gtm_health gtm_facts_tallied_health(uint8_t tallied)
{
    return tallied ? (enum gtm_health)((tallied - 1) % GTM_HEALTH_COUNT) : GTM_HEALTH_UNKNOWN;
}
/* Up and down together are degraded; unknown counts only when nothing else is known. */
enum gtm_health gtm_facts_endpoint_health(const struct gtm_facts *facts, size_t pool,
                                          size_t endpoint);
/* An endpoint without addresses, such as a CNAME target. No health check or verdict covers it. */
static inline bool gtm_endpoint_host_only(const struct gtm_endpoint *endpoint)
{
    return !endpoint->has_v4 && !endpoint->has_v6;
}
/* Is a share kept for this family? A host-only endpoint has the same share in both. */
static inline bool gtm_endpoint_has_share(const struct gtm_endpoint *endpoint,
                                          enum gtm_family family)
{
    return gtm_endpoint_has(endpoint, family) || gtm_endpoint_host_only(endpoint);
}
/* Can answers have the endpoint, by any address or by its host? Everything that shows or counts
 * serving endpoints asks this. */
bool gtm_facts_endpoint_serves(const struct gtm_facts *facts, size_t pool, size_t endpoint);
/* Does it deserve a look? It is checked and not up, fails in a panic, does not serve, or is under
 * an order. */
bool gtm_facts_unwell(const struct gtm_facts *facts, size_t pool, size_t endpoint);
/* Of the orders for it, its pool and its region, and a shift: the one that holds, else the nearest.
 * NULL: none. */
const struct gtm_order *gtm_facts_order_over(const struct gtm_facts *facts, size_t pool,
                                             size_t endpoint);
/* Endpoints of a pool that get users, in any family or in one. */
size_t gtm_facts_serving(const struct gtm_facts *facts, size_t pool);
size_t gtm_facts_serving_family(const struct gtm_facts *facts, size_t pool, enum gtm_family family);
/* Of a region over all pools. */
size_t gtm_facts_region_endpoints(const struct gtm_facts *facts, size_t region,
                                  size_t *ret_serving);

#endif
