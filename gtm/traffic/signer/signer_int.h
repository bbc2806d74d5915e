/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of this module share and nobody else includes.
 */
#ifndef GTM_TRAFFIC_SIGNER_SIGNER_INT_H
#define GTM_TRAFFIC_SIGNER_SIGNER_INT_H

#include "dns/proof/frozen.h"
#include "gtm/traffic/signer/signer.h"

#include <pthread.h>
#include <stdatomic.h>

#define SIGNER__FILE_BYTES 128

/* What a chain is made by, beside the zone, its variants and its keys. */
struct signer__recipe {
    bool keep;
    enum dns_denial denial;
};

/* The DNSKEY records of dnssec.other_signers. Immutable, counted, any thread. */
#define SIGNER__OTHERS_MAX 16
struct signer__others {
    atomic_int refs;
    struct dns_rdata keys[SIGNER__OTHERS_MAX];
    size_t count, used;
    uint8_t bytes[8192];
};

/* A zone as it is signed. References; each may be NULL. */
struct signer__made {
    const struct dns_keyset *keys;
    struct dns_variants *ahead;
    struct signer__others *others;
    uint32_t serial_add;
    struct dns_signed *signed_;
    struct dns_steer **slots; /* the tables whose sets were drawn */
    size_t slots_count;
    uint64_t revision; /* of the publisher's view when they were taken; 0 = before any */
    uint64_t drawn_print;
    uint32_t longest_ttl_s;
};

/* One that is wrong, since when (Unix time). */
struct signer__fault {
    char *text;
    int64_t since_ms;
};

/* A helper thread each, so that nothing short waits for what is long. */
enum signer__lane_kind {
    SIGNER__DRAW = 0,  /* new sets after a flip */
    SIGNER__DRAW_WIDE, /* the same of zones with very many dynamic names */
    SIGNER__WHOLE,     /* other keys, renewal, what is missing */
    SIGNER__DISK,
    SIGNER__LANES
};

/* A zone that has `dnssec` or keys. Counted; control thread. It outlives a reload that leaves it as
 * it is, and so does the work on it. */
struct signer__zone {
    unsigned refs;
    struct signer__stage *stage; /* NULL: not in force, or no longer */
    size_t index;                /* in the stage's intent */
    struct signer__recipe recipe;
    struct signer__made made;
    struct dns_signed *lender; /* has sets that may be drawn again soon; or NULL */
    uint64_t lender_until_ms;  /* monotonic, as the other times without "Unix" */
    bool steps;                /* to other keys: */
    const struct dns_keyset *wanted;
    unsigned turn;     /* rises when what is wanted changes: work from before is no good */
    bool keys_missing; /* it has some, which cannot be had here */
    bool busy[SIGNER__LANES];
    int64_t renewed_s; /* Unix time */
    struct signer__fault fault, not_saved, not_loaded;
    unsigned failures, save_failures;
    uint64_t retry_ms, save_ms, not_loaded_until_ms;
    bool unsaved;
    bool accepted;       /* its text is kept as such (gtm/traffic/publish/accepted.h) */
    size_t made_since;   /* the last save: a few do not make a large zone `unsaved` */
    uint64_t lent_print; /* of the last lent ones that work has begun with */
};

/* The zones that one publisher answers. */
struct signer__stage {
    struct gtm_compiled *compiled; /* a reference; NULL: nothing */
    struct gtm_publisher *publisher;
    struct signer__zone **zones; /* by the intent's; NULL where there is none */
    size_t count, used;
    void (*changed)(void *ctx); /* may be NULL */
    void *ctx;
};

/* The work on one zone. Filled and read on the control thread; a helper thread has it between. */
struct signer__task {
    struct gtm_compiled *compiled; /* a reference */
    size_t index;
    struct signer__recipe recipe;
    struct signer__made from; /* as it is */
    struct signer__made to;   /* comes with keys and slots, and with `ahead` if that is known */
    struct dns_signed *lender;
    struct dns_frozen *frozen; /* for a new chain; a reference, or NULL */
    uint32_t served_add;       /* the highest serial_add that this node has served */
    bool dry;                  /* only the chain's findings */
    bool same_zone;    /* as that of `from`, by the same recipe: with its variants it is `same` */
    bool same_chain;   /* that of `from` will do */
    bool spared;       /* without the keys of other signers it is signed all the same */
    bool only_drawn;   /* nothing else can be missing */
    bool yields;       /* see dns_sign_spec */
    bool renew, load;  /* what is due; what was saved */
    bool save, accept; /* SIGNER__DISK: its signatures; its text */
    /* what came of it */
    bool same, failed, loaded;
    enum gtm_trust_verdict verdict;
    int64_t newest_before_s; /* of the signatures that it started from; 0 = there were none */
    size_t made, borrowed;
    struct gtm_diags diags;
    struct gtm_error *lacks, *not_loaded, *not_saved; /* NULL: nothing to say */
    /* the control thread's */
    struct signer__zone *zone; /* a reference, or NULL */
    unsigned turn;
};

/* What tasks share. */
struct signer__bench {
    const char *folder;
    struct gtm_trust trust;
    const atomic_bool *stop; /* may be NULL */
    unsigned threads;
    struct signer__lent *lent; /* NULL: this node has keys */
    uint64_t began_ms, lends;
    const atomic_bool *in_vain; /* nothing will be lent for these zones any more; may be NULL */
};

struct signer__lane {
    struct gtm_signer *signer;
    enum signer__lane_kind kind;
    bool runs;
    atomic_bool over;
    pthread_t thread;
    struct signer__bench bench;
    struct signer__task *tasks;
    size_t count, cap, weight;
    size_t next;           /* the zone that is looked at first, so that each has its turn */
    struct gtm_map *spare; /* SIGNER__DISK: all other files are removed; or NULL */
    char *history;         /* SIGNER__DISK: to be written; or NULL */
    bool history_failed;
};

struct gtm_signer {
    struct gtm_signer_opts opts;
    struct gtm_signer_keys keys;
    struct gtm_events *events;
    char *folder, *history_path;
    struct gtm_map *history;   /* by zone */
    bool history_due;          /* it is to be written, */
    uint64_t history_after_ms; /* but not before this */
    struct gtm_timer *look;
    struct signer__stage now, tried;
    struct signer__lane lanes[SIGNER__LANES];
    struct gtm_trust trust;
    atomic_bool stop;
    struct signer__lent *lent;  /* the same */
    uint64_t lends, refused_at; /* so far; 1 + as many as a change was refused with, or 0 */
    unsigned cores;
    bool keys_due, prune_due;
    bool again_due, compile_due;  /* the calls of opts */
    enum gtm_trust_verdict doubt; /* the worst of all zones */
    int64_t doubt_ms, newest_s;   /* Unix time: since when; the signature that it is behind */
    int64_t expiry_off_s;         /* gtm_trust_expiry_time less this node's clock */
    uint64_t made_total;
    int64_t renewed_s; /* Unix time */
    uint64_t unsigned_total, unsigned_before, unsigned_until_ms;
    int64_t unsigned_since_ms;
};

/* zone.c */
struct signer__made signer__made_copy(const struct signer__made *made); /* without the slots */
void signer__made_fini(struct signer__made *made);
void signer__slots_drop(struct signer__made *made);
struct signer__zone *signer__zone_new(struct signer__recipe recipe);       /* NULL: out of memory */
void signer__zone_unref(struct signer__zone *zone);                        /* NULL is fine */
const struct gtm_zone_conf *signer__conf(const struct signer__zone *zone); /* of one in force */
struct signer__recipe signer__recipe_of(const struct gtm_dnssec *conf);    /* of one that signs */
/* How it is signed now (was), or was before the start (was NULL): that holds without `dnssec`. */
struct signer__recipe signer__recipe_had(const struct gtm_signer *signer, const char *name,
                                         const struct signer__zone *was);
struct signer__recipe signer__recipe_for(const struct gtm_signer *signer,
                                         const struct gtm_zone_conf *conf,
                                         const struct signer__zone *was);
bool signer__recipe_same(struct signer__recipe a, struct signer__recipe b);
struct signer__zone *signer__find(const struct signer__stage *stage, const char *name);
void signer__stage_clear(struct signer__stage *stage);
bool signer__keys_same(const struct dns_keyset *a, const struct dns_keyset *b);
/* A reference, or NULL. Those of `was` (may be NULL) when they cannot be had: *ret_missing. */
const struct dns_keyset *signer__keys_of(const struct gtm_signer *signer,
                                         const struct gtm_zone_conf *conf,
                                         const struct signer__zone *was, bool *ret_missing);
bool signer__is_whole(const struct dns_signed *signed_, int64_t now_s); /* NULL is not */
/* text NULL: it is over. Is that news? */
bool signer__fault_set(struct signer__fault *fault, const char *text, int64_t now_ms);
/* The zone is as the task has made it. */
void signer__take(struct gtm_signer *signer, struct signer__zone *zone, struct signer__task *task);
/* Notes why it is not, or not all of it; it is tried again later. */
void signer__note(struct gtm_signer *signer, struct signer__zone *zone, const char *name,
                  const struct signer__task *task);

/* task.c: any thread. */
void signer__task_work(struct signer__task *task, const struct signer__bench *bench);
void signer__task_fini(struct signer__task *task);
void signer__keep_error(struct gtm_error **kept, const struct gtm_error *err);

/* lent.c */
struct dns_sign_spec;
struct dns_sign_report;
struct signer__lent *signer__lent_new(const struct gtm_clock *clock); /* NULL: out of memory */
void signer__lent_free(struct signer__lent *lent);                    /* NULL is fine */
/* The zone's own lent_print when nothing newer is lent. */
uint64_t signer__lent_print(const struct gtm_signer *signer, const struct signer__zone *zone);
/* Helper thread: adds what is lent to task->to.signed_, which spec has made. For a new chain it
 * waits a while for all of it. False: err says why. */
bool signer__borrow(struct signer__task *task, const struct signer__bench *bench,
                    struct dns_sign_spec spec, struct dns_sign_report *report,
                    struct gtm_error *err);

/* others.c: any thread. keys: ours, or NULL. NULL is fine for all but the first's result. */
struct signer__others *signer__others_read(const struct gtm_dnssec *conf,
                                           const struct dns_zone *zone,
                                           const struct dns_keyset *keys, struct gtm_error *err);
struct signer__others *signer__others_ref(struct signer__others *others);
void signer__others_unref(struct signer__others *others);
bool signer__others_same(const struct signer__others *a, const struct signer__others *b);
/* For dns_chain_spec.serial_add; keys may be NULL. */
uint32_t signer__serial_add(const struct gtm_zone_conf *conf, const struct dns_keyset *keys,
                            int64_t now_s);
/* For dns_chain_spec.frozen; borrowed, or NULL. Control thread. */
struct dns_frozen *signer__frozen(const struct gtm_signer *signer, const struct gtm_zone_conf *conf,
                                  struct signer__recipe recipe);
/* True if the task is for a serial that a later one has replaced. */
bool signer__frozen_replaced(const struct signer__task *task);

/* history.c */
void signer__history_read(struct gtm_signer *signer);
void signer__history_note(struct gtm_signer *signer); /* other zones are in force */
void signer__history_note_serial(struct gtm_signer *signer, const struct signer__zone *zone);
uint32_t signer__history_cached_s(const struct gtm_signer *signer, const char *zone);
uint32_t signer__history_serial_add(const struct gtm_signer *signer, const char *zone);
char *signer__history_print(const struct gtm_signer *signer);   /* new; NULL: out of memory */
bool signer__history_write(const char *path, const char *text); /* any thread; logs a failure */

/* saved.c: any thread. */
void signer__file(const char *zone, char out[SIGNER__FILE_BYTES]);
struct dns_signed *signer__load(const char *folder, const char *zone, struct gtm_error *err);
struct signer__recipe signer__recipe_saved(const char *folder, const char *zone);
/* The dns_frozen_version that the saved signature of the SOA was made for. */
uint64_t signer__version_saved(const char *folder, const char *zone);
int signer__save(const char *folder, const char *zone, struct signer__recipe recipe,
                 const struct dns_signed *signed_, struct gtm_error *err) GTM_MUST_CHECK;
void signer__prune(const char *folder, const struct gtm_map *spare);

/* guard.c: what an operator's change may not do to zone z of `next`. False: diags has an error. */
bool signer__guard(const struct gtm_signer *signer, const struct gtm_compiled *next, size_t z,
                   struct gtm_diags *diags);

/* lanes.c */
void signer__lanes_fill(struct gtm_signer *signer);    /* begins what is due where a lane is free */
void signer__lanes_collect(struct gtm_signer *signer); /* takes what has ended */
bool signer__lanes_stop(struct gtm_signer *signer);    /* as gtm_signer_stop */
void signer__lanes_fini(struct gtm_signer *signer);

/* signer.c */
struct signer__bench signer__bench(struct gtm_signer *signer); /* looks at the clock */
/* Looks at the clock, sets `doubt`, and tells the data plane the time (dns_signed_set_time). */
void signer__judge_clock(struct gtm_signer *signer);
/* A change is about to be signed: see gtm_trust_follow. */
void signer__need_signatures(struct gtm_signer *signer);
void signer__publish(struct signer__stage *stage);
void signer__serves_other(const struct gtm_signer *signer);
/* An event, if `zone` is answered by another step of its keys than `was` (may be NULL). */
void signer__tell_step(const struct gtm_signer *signer, const char *zone,
                       const struct dns_signed *was, const struct dns_signed *now);

/* problems.c */
void signer__doubt_text(const struct gtm_trust *trust, enum gtm_trust_verdict verdict,
                        int64_t newest_s, char *out, size_t out_bytes);

#endif
