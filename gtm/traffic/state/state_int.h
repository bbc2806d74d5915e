/* SPDX-License-Identifier: Apache-2.0
 *
 * The live state from inside. Two machines fill the same facts:
 *
 *     decide   what was seen ► facts   decide.c: monitors to addresses, panics; shares.c: ways back
 *                                      and drains; loads.c: balance and spillover; earlier.c: where
 *                                      it begins; save.c, kept.c: the memory of a standalone node
 *     follow   verdicts ► facts        follow.c; own.c: this node's own checks beside them
 *
 * What both have is struct gtm_state (live.c, next.c): slots with what targets said, orders in
 * force, and publishing. Where they differ it calls their struct gtm_state_machine, and never asks
 * which one it is. panic.c and verdict.c read what both have; practised.c and pretence.c lay a
 * drill's order over it.
 */
#ifndef GTM_TRAFFIC_STATE_STATE_INT_H
#define GTM_TRAFFIC_STATE_STATE_INT_H

#include "gtm/base/assert.h"
#include "gtm/base/buf.h"
#include "gtm/base/map.h"
#include "gtm/traffic/state/state.h"
#include "policies/balance.h"
#include "policies/impairment.h"
#include "policies/merge.h"
#include "policies/needed.h"
#include "policies/recovery.h"
#include "policies/role.h"
#include "policies/spill.h"

#include <pthread.h>

#define GTM_STATE_SHARD_SLOTS 1000 /* × (key + 40 bytes) must stay below GTM_STORE_VALUE_MAX */
#define GTM_STATE_SHARDS_MAX  100  /* HEALTH_TARGETS_MAX / GTM_STATE_SHARD_SLOTS */

struct gtm_timer;

/* --- what is known --- */

/* One probe's target and what is known of it. */
struct gtm_slot {
    char *key; /* NULL in a leader's, which no probe talks to */
    uint32_t pool, endpoint;
    uint8_t family;   /* enum gtm_family */
    unsigned monitor; /* index into the intent's monitors */
    enum gtm_health health;
    bool content;          /* its failure is one of content */
    uint8_t quorum;        /* enum policy_quorum_state, of what is fed */
    uint8_t result;        /* enum health_result, of the probe that decided */
    bool pretended;        /* down in a pretended loss; `health` stays the truth */
    uint64_t pretended_ms; /* when it will be; monotonic, 0 = not worked out */
    char *evidence;        /* why it is down; NULL = it is not, or nothing is known */
    int64_t since_ms;
    struct health_history history;
    uint8_t struggle; /* enum health_struggle; in a leader's state, as a quorum sees it */
    uint32_t next;    /* of the same endpoint and family: index + 1 */
    uint32_t before;  /* in the state in force, whose evidence comes with the commit: index + 1 */
    bool other_role;  /* it is down because the database reports the other role */
    uint64_t failed_at_check; /* the number of the check since which it does not; 0 = it does */
    /* stale.c's. Until then its failure gives no vote; and removes nothing. Monotonic, 0 = over */
    uint64_t stale_until_ms, offline_until_ms;
};

/* One address of one endpoint. */
struct gtm_address {
    uint32_t first;      /* of its slots: index + 1 */
    uint64_t content_ms; /* since when content alone takes it down; 0 = it does not. Monotonic, but
                            later than the machine's by what makes 1 longer ago than any panic */
    bool held;           /* … and that is not believed: panic */
    /* decide */
    struct policy_need need;
    uint64_t believed_ms; /* when a panic last stopped holding it; monotonic */
    bool listed;          /* in `active` */
    bool not_last_good;   /* as it was before the first commit; follow: by the verdict */
    /* follow */
    uint8_t verdict;         /* enum gtm_health, as the leader has it */
    uint16_t withheld;       /* of its weight, by the verdict: GTM_SHARE_FULL less its share */
    bool revived;            /* put back by this node's own probes */
    bool local;              /* taken out by this node's own probes */
    struct policy_wait wait; /* for a word on what they see */
};

/* A policy that has a pool, or names endpoints of it. */
struct gtm_use {
    uint32_t policy;
    uint32_t next; /* of the same pool: index + 1 */
};

/* An address that is on its way back. */
struct gtm_active {
    uint32_t pool, endpoint;
    uint8_t family;
};

/* A balancing policy between its steps. */
struct gtm_balance {
    uint32_t policy;
    bool stepped, published;
    struct policy_balance_rules rules;
    struct policy_balance_result last;
    struct policy_balance_endpoint *endpoints; /* of its pool */
};

/* A pool with spillover, or one that may be split, between its steps. */
struct gtm_spill {
    uint32_t pool;
    size_t count; /* regions that the pool has endpoints in */
    uint16_t *region_of;
    struct policy_spill_region *regions;
    struct policy_spill_rules rules;
    struct policy_autoshift *shifts;
    uint64_t ttl_ms;         /* the longest of the names that lead to the pool */
    uint64_t watch_until_ms; /* a calm pool without figures costs nothing; monotonic */
    bool has_fallback;       /* without it, its users would get another pool or no answer */
    bool has_standbys;       /* a policy uses its regions one after the other */
    uint8_t together_s;      /* for how long several endpoints were up at once, up to a limit */
    bool *told;              /* were said to shed */
};

/* Of a pool: see split.h. */
struct gtm_split {
    uint32_t round; /* in which it was looked at last */
    bool on;        /* its sheds are this state's split */
};

/* What own probes see of a pool. */
struct gtm_own {
    uint32_t down; /* targets */
    bool due;      /* to be weighed against the verdicts */
    bool revived;  /* any address */
    bool sheds;    /* by its verdict */
};

/* All that belongs to one intent: in force, or being prepared. */
struct gtm_state_next {
    struct gtm_facts *facts;
    struct gtm_slot *slots; /* in the order of pools */
    size_t slots_count, slots_cap;
    struct gtm_map *by_key;        /* key → slot index + 1 */
    struct gtm_address *addresses; /* [endpoint * 2 + family] */
    uint32_t *first_use;           /* by pool: index + 1 */
    struct gtm_use *uses;
    size_t uses_count, uses_cap;
    struct gtm_touched touched;
    uint64_t *published;      /* by pool: gtm_state_published after its last change */
    struct gtm_split *splits; /* by pool */
    size_t drains; /* orders that drain gradually: under way (decide), or that ever do (follow) */
    /* decide */
    struct gtm_active *active;
    size_t active_count, active_cap;
    struct gtm_balance *balances;
    size_t balances_count, balances_cap;
    struct gtm_rehearsal *rehearsal; /* NULL unless this node runs a drill of autoshift */
    struct gtm_spill *spills;
    size_t spills_count, spills_cap;
    bool steers_by_load; /* by balanced weights, spillover or rebalancing */
    /* follow */
    struct gtm_own *own;               /* by pool */
    uint32_t *serving;                 /* by region, while a pool is weighed */
    uint16_t *sheds;                   /* [pool * regions + region], as the verdicts have them */
    unsigned away[GTM_SHED_TIERS_MAX]; /* likewise */
};

/* --- the two machines --- */

/* What a target says now. */
struct gtm_change {
    struct gtm_change *next;
    char key[HEALTH_KEY_BYTES];
    char evidence[HEALTH_EVIDENCE_BYTES];
    enum gtm_health health;
    bool content;
    uint8_t quorum, result;
    int64_t since_ms;
    bool is_load; /* only the load and the history mean something */
    struct health_history history;
    struct health_load load;
};

/* Called with a state in force, but for `restore` and `prepare`. */
struct gtm_state_machine {
    /* Reads what else the store has of an earlier run, after the orders. May be NULL. */
    int (*restore)(struct gtm_state *state);
    /* The slots of `next` know what was known: its facts, too. */
    int (*prepare)(struct gtm_state *state, struct gtm_state_next *next);
    /* What was prepared is in force: publishes. */
    void (*committed)(struct gtm_state *state);
    /* The slot says something else than `old`. */
    void (*heard)(struct gtm_state *state, struct gtm_slot *slot, enum gtm_health old,
                  const struct gtm_change *change);
    /* The order under the key changed, and is not applied to the states yet. */
    void (*ordered)(struct gtm_state *state, const char *key);
    /* What a drill's order leaves has changed: of an address; of a region, in all pools. */
    void (*put_share)(const struct gtm_state *state, struct gtm_state_next *next, size_t pool,
                      size_t endpoint, unsigned family);
    void (*put_sheds)(struct gtm_state *state, struct gtm_state_next *next, unsigned region);
    /* Before what was touched is published: what follows from it. */
    void (*settle)(struct gtm_state *state);
    void (*free)(struct gtm_state *state);
};

struct gtm_state {
    const struct gtm_state_machine *machine;
    struct gtm_decide *decide; /* the machine's own; the other one is NULL */
    struct gtm_follow *follow;
    struct gtm_memory *memory; /* NULL: what is known here is not kept here */

    struct gtm_state_opts opts;
    const struct gtm_clock *clock;
    bool quiet;                 /* somebody else tells of healths and panics */
    struct gtm_state_next *now; /* NULL before the first commit */
    struct gtm_orders boot;     /* orders read; until the first commit */
    struct gtm_touched none;    /* offered again after a failed flip */
    struct gtm_timer *flip_retry;
    struct gtm_timer *drain; /* changes that one turn had no time for */
    uint64_t changes, published;
    struct gtm_state_advisor own_advisor;
    const struct gtm_state_advisor *advisor; /* that one, or another state's; may be NULL */
    uint32_t split_round;
    const struct gtm_state *followed; /* of a leader's: its node's own */

    struct gtm_laid *laid;            /* laid.c's: a list */
    gtm_state_address_fn *on_address; /* may be NULL */
    void *on_address_ctx;
    gtm_state_role_votes_fn *role_votes; /* may be NULL */
    void *role_votes_ctx;

    struct gtm_state_practice practice;
    char practice_key[GTM_ORDER_KEY_BYTES];
    struct gtm_timer *practice_timer;
    uint64_t practice_ms;       /* when it began; when it ended. Monotonic */
    uint64_t practice_split_ms; /* the last look at loads */
    bool practice_news;         /* more is pretended down */

    pthread_mutex_t mutex; /* everything below */
    struct gtm_change *changed, **changed_last;
    size_t loads_waiting; /* of these */
    bool posted;
};

struct gtm_decide {
    bool for_all;                /* the leader's: its shares are all that others know of a drain */
    bool fed;                    /* it knows all that was there before it began */
    struct gtm_earlier *earlier; /* until the first commit */
    struct gtm_timer *share_timer;
    uint64_t share_wake_ms; /* when that fires; monotonic, 0 = it does not */
    uint64_t balanced_ms;   /* the last step; monotonic */
    uint64_t paused_ms;     /* automation: the last time it was seen paused; monotonic, 0 = not */
};

struct gtm_follow {
    uint8_t own_checks;            /* enum gtm_own_checks */
    bool isolated;                 /* see gtm_state_set_isolated */
    struct gtm_timer *hosts_timer; /* runs while host-only endpoints drain gradually */
    uint64_t alone_ms;             /* gtm_state_alone's last look; monotonic */
    size_t path_at;                /* the slot at which gtm_state__look_at_paths goes on */
    uint64_t reviewed_ms;          /* gtm_state_review_stale's last call; monotonic */
    bool any_stale;
};

/* --- live.c, next.c --- */

/* NULL: out of memory. The machine's own part is the caller's to set. */
struct gtm_state *gtm_state__new(const struct gtm_state_opts *opts,
                                 const struct gtm_state_machine *machine);
/* What a report says of health. */
void gtm_state__change_of(const struct health_report *report, struct gtm_change *change);
/* A target of the state in force says this now. */
void gtm_state__hear(struct gtm_state *state, struct gtm_slot *slot,
                     const struct gtm_change *change);
/* An event for each region whose health is not the one told last. */
void gtm_state__tell_regions(struct gtm_state *state);
/* Publishes what was touched. */
void gtm_state__publish(struct gtm_state *state);
/* Orders that an earlier run left, into what is prepared first. */
int gtm_state__boot_orders(const struct gtm_state *state,
                           struct gtm_state_next *next) GTM_MUST_CHECK;
/* Among the events, unless the state is quiet. */
void gtm_state__tell_health(struct gtm_state *state, size_t pool, size_t endpoint,
                            enum gtm_health from, enum gtm_health to, const char *cause);
/* From Unix time to the monotonic clock. */
uint64_t gtm_state__to_mono(const struct gtm_state *state, uint64_t wall_ms);

/* --- panic.c --- */

/* What the monitors of an address say together. Of one that is held, failures of content do not
 * count. *ret_spoke (may be NULL): does any of them know anything? */
enum gtm_health gtm_state__merged(const struct gtm_state_next *next, size_t pool,
                                  const struct gtm_address *address, bool held, bool *ret_spoke);
/* Does content alone take the address down? */
bool gtm_state__by_content(const struct gtm_state_next *next, size_t pool,
                           const struct gtm_address *address);
/* The time that panics go by. */
uint64_t gtm_state__panic_now(const struct gtm_state *state);
/* The pool's addresses of the family, as a panic looks at them: a new array. NULL: out of memory.
 */
struct policy_panic_address *gtm_state__panic_list(const struct gtm_state_next *next, size_t pool,
                                                   enum gtm_family family, size_t *ret_count);
/* gtm_facts_update_doubts tells: of the state in force. */
void gtm_state__doubt_changed(void *state, size_t pool, enum gtm_family family, unsigned was);

/* --- verdict.c --- */

/* The numbers of an address's "r" in a verdict: state of its recovery, since (Unix time), penalty,
 * as of (Unix time), falls; then 0 when it is not last good. Four more may follow: `shifted`,
 * `kept` + 2 × `trial`, `impairment` and `failing`. */
#define GTM_STATE_NUMBERS 6
/* What they say; what is not there is as if nothing had happened. */
struct policy_recovery gtm_state__recovery_of(const struct gtm_state *state,
                                              const struct gtm_verdict_address *address);
bool gtm_state__last_good_of(const struct gtm_verdict_address *address);

/* What the pool's policies send to their backups, as the verdict has it. */
void gtm_state__put_away(struct gtm_state_next *next, size_t pool,
                         const struct gtm_verdict_doc *doc, struct gtm_touched *touched);

/* --- reach.c --- */

/* A pool's local verdicts into a verdict, and back. GTM_ENOMEM. */
int gtm_state__describe_locals(const struct gtm_facts *facts, size_t pool,
                               struct gtm_verdict_doc *doc) GTM_MUST_CHECK;
int gtm_state__put_locals(struct gtm_facts *facts, size_t pool, const struct gtm_verdict_doc *doc,
                          struct gtm_touched *touched) GTM_MUST_CHECK;
/* … of the state in force, with events. */
void gtm_state__follow_locals(struct gtm_state *state, size_t pool,
                              const struct gtm_verdict_doc *doc);
/* A part of gtm_state_look_again: do own probes that fail get an answer now, or none any more? */
void gtm_state__look_at_paths(struct gtm_state *state, struct health_engine *engine);

/* --- roles.c --- */

/* Brings the pool's flags up to date with its health, in force or while it is prepared. */
void gtm_state__put_roles(struct gtm_state *state, struct gtm_state_next *next, size_t pool);

/* --- split.c --- */

/* Of the pools that are touched, or of all. */
void gtm_state__split(struct gtm_state *state, bool all);

/* --- laid.c --- */

/* The store's order under the key is this now (NULL: none). True: it was put beneath another. */
bool gtm_state__lies_over(struct gtm_state *state, const char *key, const struct gtm_order *stored);
/* Before publishing: which drains are held? */
void gtm_state__weigh_laid(struct gtm_state *state);
/* Does anything hold here that the leader's split knows nothing of? */
bool gtm_state__ahead_of_store(const struct gtm_state *state);
void gtm_state__laid_free(struct gtm_state *state);

/* --- practised.c --- */

/* The order under the key is about to be this (NULL: none); an endpoint has really turned bad. */
void gtm_state__practice_ordered(struct gtm_state *state, const char *key,
                                 const struct gtm_order *order);
void gtm_state__practice_fell(struct gtm_state *state, size_t pool, size_t endpoint,
                              const char *cause);
void gtm_state__practice_prepared(struct gtm_state *state, struct gtm_state_next *next);
void gtm_state__on_practice(void *state); /* timer */
/* A leader's verdicts know of no drill, but must not take its effects for load: has it left the
 * endpoint without users? Does every node split the pool's users? */
bool gtm_state__left_empty(const struct gtm_state *state, size_t pool, size_t endpoint);
bool gtm_state__split_by_all(const struct gtm_state *state, size_t pool);

/* --- rehearsal.c --- */

/* Adds to a pool's signs what a drill has moved, so that the missing requests raise no alarm. Also
 * takes the rehearsal's step, so call it just before the real one. */
void gtm_state__weigh_drill(const struct gtm_state *state, const struct gtm_spill *s,
                            struct policy_region_signs *signs,
                            const struct policy_autoshift_times *times);
void gtm_state__rehearsal_free(struct gtm_state_next *next);

/* --- pretence.c --- */

/* Lets targets fall whose time has come. Returns when to look again, wait_ms at the latest. */
uint64_t gtm_state__pretend(struct gtm_state *state, uint64_t wait_ms);
void gtm_state__pretend_no_more(struct gtm_state *state);
/* Do its monitors together pretend that the address is down? */
bool gtm_state__pretended(const struct gtm_state_next *next, size_t pool,
                          const struct gtm_address *address);
/* It is so, or not any more; nothing, unless its region's loss is pretended here. Then put_share.
 */
void gtm_state__believe(struct gtm_state *state, size_t pool, size_t endpoint,
                        enum gtm_family family, bool down);
/* After publishing: is the whole region out now? */
void gtm_state__tell_pretended(struct gtm_state *state);

/* --- impaired.c and signs.c, and what they need of decide.c and shares.c --- */

void gtm_state__impaired_prepared(const struct gtm_state *state, struct gtm_state_next *next);
/* Something has happened in the pool, so it is examined every second for a while. */
void gtm_state__watch(const struct gtm_state *state, struct gtm_state_next *next, size_t pool);
void gtm_state__impaired_problems(struct gtm_problem_list *list, const struct gtm_state *state,
                                  size_t pool);
/* Where this node's own checks and load reports are: a leader's state has none. */
const struct gtm_state_next *gtm_state__own_evidence(const struct gtm_state *state);
/* `ret` is in the order of the spill's regions, and `ret_place` leads from a region to its entry.
 */
void gtm_state__read_signs(const struct gtm_state *state, const struct gtm_spill *spill,
                           uint16_t *ret_place, struct policy_region_signs *ret);
/* Two failures among 30 checks are too common to be written to etcd. */
static inline uint8_t gtm_state__told_struggle(const struct gtm_slot *slot)
{
    return slot->struggle >= HEALTH_FAILS_OFTEN || slot->health == GTM_HEALTH_DOWN ? slot->struggle
                                                                                   : 0;
}
/* Does every monitor that has the address down in `now` still get answers in `own`? */
bool gtm_state__answers(const struct gtm_state_next *now, const struct gtm_state_next *own,
                        const struct gtm_address *address);
/* The same, or do the HTTP checks at least get connections? */
bool gtm_state__connects(const struct gtm_state_next *now, const struct gtm_state_next *own,
                         const struct gtm_address *address);
/* What the checks of an address get. HANGS and REJECTS need `also_failures`, which costs more. */
enum policy_response gtm_state__response(const struct gtm_state *state, size_t pool, size_t at,
                                         bool also_failures);
void gtm_state__settle(struct gtm_state *state, size_t pool, size_t endpoint,
                       enum gtm_family family, const char *cause);
/* `at_once` skips the ramp. Manual failback stays manual. */
void gtm_state__hurry(struct gtm_state *state, size_t pool, size_t endpoint, unsigned family,
                      bool at_once);

/* --- loads.c --- */

struct gtm_spill *gtm_state__spill_of(const struct gtm_state_next *next, size_t pool); /* or NULL */
uint64_t gtm_state__ttl_ms(const struct gtm_state_next *now, size_t pool);
/* Negative: there is no such figure, or it is stale. */
double gtm_state__fresh(const struct gtm_endpoint_load *load, enum gtm_load what, uint64_t now,
                        uint64_t stale_ms);
/* After the shares of the pool's endpoints have changed. */
void gtm_state__put_pool_sheds(struct gtm_state *state, struct gtm_state_next *next, size_t pool);

/* Puts a shed in force; who decides keeps it as spillover's. */
void gtm_state__keep_shed(struct gtm_state *state, size_t pool, unsigned region, unsigned shed);

/* A load report of a slot's endpoint. */
void gtm_state__load(struct gtm_state *state, struct gtm_slot *slot,
                     const struct gtm_change *change);
/* Do the weights of the policy's endpoints follow their loads? */
bool gtm_state__balances(const struct gtm_policy *policy);

/* ================ decide ================ */

/* What was known before the first commit: by an earlier run; `balance` also by the leader before.
 */
struct gtm_earlier {
    struct gtm_map *healths;       /* key → struct gtm_saved_health */
    struct gtm_map *not_last_good; /* "pool/endpoint/4" → 1 */
    struct gtm_map *recovery;      /* "pool/endpoint/4" → struct policy_recovery, in Unix time */
    struct gtm_map *balance;       /* → struct gtm_kept */
};
struct gtm_saved_health {
    enum gtm_health health;
    bool content, held;
    int64_t since_ms;
};
/* What a balancing policy's endpoint or a shedding region had: see kept.c. */
struct gtm_kept {
    double value[4];
};

/* --- earlier.c --- */

struct gtm_earlier *gtm_earlier_new(void);          /* NULL: out of memory */
void gtm_earlier_free(struct gtm_earlier *earlier); /* NULL is fine */
/* A copy of the value. */
int gtm_earlier_put(struct gtm_map *map, const char *key, const void *value,
                    size_t bytes) GTM_MUST_CHECK;
/* Machine: the saved texts of an earlier run. */
int gtm_earlier_restore(struct gtm_state *state) GTM_MUST_CHECK;
/* Into what is prepared first: what targets said, and panics and ways back that go on. */
void gtm_earlier_recall(const struct gtm_state *state, struct gtm_state_next *next);
/* The marks of the earlier run instead of those worked out by setting healths one after the other.
 */
void gtm_earlier_recall_last_good(struct gtm_state_next *next);

/* --- shares.c --- */

/* The health of an address is now this: what that means for its share. */
void gtm_state__recover(struct gtm_state *state, struct gtm_state_next *next, size_t pool,
                        size_t endpoint, unsigned family, enum gtm_health health);
/* When nothing of the pool serves, what is held does. */
void gtm_state__release(struct gtm_state *state, struct gtm_state_next *next, size_t pool);
/* Machine: the share of an address, into the states. */
void gtm_state__put_share(const struct gtm_state *state, struct gtm_state_next *next, size_t pool,
                          size_t endpoint, unsigned family);
/* Machine: an order changed. */
void gtm_state__share_ordered(struct gtm_state *state, const char *key);
/* The state was filled from the one before: shares follow. */
void gtm_state__shares_prepared(struct gtm_state *state, struct gtm_state_next *next);
void gtm_state__on_share(void *state); /* timer */

/* --- loads.c, again --- */

/* What the pools shed from a region: by themselves, or, when that is more, by an order. */
void gtm_state__put_sheds(struct gtm_state *state, struct gtm_state_next *next, unsigned region);
int gtm_state__loads_prepared(struct gtm_state *state, struct gtm_state_next *next) GTM_MUST_CHECK;
void gtm_state__loads_free(struct gtm_state_next *next);

/* --- save.c: the memory --- */

struct gtm_memory {
    struct gtm_timer *timer;
    bool dirty[GTM_STATE_SHARDS_MAX], saving, scheduled;
    bool again;                /* asked for while saving */
    bool balance_due;          /* balances differ from what is stored, or their age does */
    uint64_t balance_saved_ms; /* monotonic */
    bool all_dirty;            /* after a commit: shards moved, some may have to go */
    size_t shards_stored;
    int code;   /* of the last save; 0 = fine */
    bool tried; /* once since the start */
    int64_t unsaved_since_ms;
    char error[GTM_ERROR_FILE_BYTES + GTM_ERROR_TEXT_BYTES];
};
struct gtm_memory *gtm_memory_new(struct gtm_state *state); /* NULL: out of memory */
void gtm_memory_free(struct gtm_memory *memory);            /* NULL is fine */

/* These do nothing in a state without one. */
void gtm_state__save_soon(struct gtm_state *state);
void gtm_state__save_all(struct gtm_state *state); /* also what did not change: shards moved */
void gtm_state__mark(struct gtm_state *state, size_t slot);
/* Remembers how a commit to the store went. */
void gtm_state__saved(struct gtm_state *state, int code, const struct gtm_error *err);

/* Lists for the store, as new texts, each a JSON array. */
struct gtm_marks {
    struct gtm_buf buf;
    size_t in_buf, count;
    char *texts[GTM_STATE_SHARDS_MAX];
};
/* Ends the text that is being added to. */
void gtm_state__marks_close(struct gtm_marks *marks);
/* Logs it. */
void gtm_state__skip_damaged(const struct gtm_store_entry *entry);

/* --- kept.c: balanced weights and sheds over a restart --- */

void gtm_state__collect_balances(const struct gtm_state *state, struct gtm_marks *marks);
int gtm_state__read_balances(void *state, const struct gtm_store_entry *entry);
/* What an earlier run left, into what is being prepared for the first commit. */
int gtm_state__recall_balance(const struct gtm_state *state, struct gtm_state_next *next,
                              struct gtm_balance *balance) GTM_MUST_CHECK;
void gtm_state__recall_spill(const struct gtm_state *state, struct gtm_state_next *next,
                             struct gtm_spill *spill);
/* After a step: does the store need to hear of it? */
void gtm_state__keep_balances(struct gtm_state *state, bool changed);

/* ================ follow ================ */

/* --- follow.c --- */

void gtm_state__put_health(struct gtm_state *state, size_t pool, size_t endpoint, unsigned family,
                           enum gtm_health health, const char *cause);

/* Sheds and tiers as the verdicts have them, instead of this node's own split. */
void gtm_state__follow_again(struct gtm_state *state);

/* --- stale.c --- */

/* Does a failure of the address stem from a time in which this node was offline or frozen? */
bool gtm_state__failed_offline(const struct gtm_state_next *now, const struct gtm_address *address);

/* --- own.c --- */

/* Machine: a slot changed from this health. */
void gtm_state__own_heard(struct gtm_state *state, struct gtm_slot *slot, enum gtm_health old,
                          const struct gtm_change *change);
/* Machine: own probes against verdicts, of pools that are due. */
void gtm_state__weigh_due(struct gtm_state *state);
/* All of which own probes see something down are due: verdicts or orders changed. */
void gtm_state__weigh_again(struct gtm_state *state);
/* Room for it, and what slots say already. */
int gtm_state__own_prepared(struct gtm_state_next *next) GTM_MUST_CHECK;

#endif
