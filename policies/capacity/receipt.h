/* SPDX-License-Identifier: Apache-2.0
 *
 * Receipts: what was promised just before a service lost a region, and what was kept.
 *
 *     the survey before ► opens ► a look each second ► ends: the region is back, or all has settled
 *
 * Every node watches, for the leader is often in the region that is lost. Only the leader writes;
 * whoever leads next joins what it saw to what is written. Times are Unix time. Pure; one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_RECEIPT_H
#define GTM_POLICIES_CAPACITY_RECEIPT_H

#include "gtm/base/json.h"
#include "policies/capacity/survey.h"

#define POLICY_RECEIPTS_MAX      50 /* the oldest that has ended makes room */
#define POLICY_RECEIPTS_OPEN_MAX 20 /* of more at once, those that were to be fullest */
#define POLICY_RECEIPT_NAME      (GTM_NAME_MAX + 1)
#define POLICY_RECEIPT_GAP_MS    5000  /* a longer time between two looks was not watched */
#define POLICY_RECEIPT_CALM_MS   60000 /* watched after users and burst room have had their time */
#define POLICY_RECEIPT_MAX_MS    3600000 /* … or so long, while room is short */

enum policy_receipt_kind {
    POLICY_RECEIPT_LOSS = 0,
    POLICY_RECEIPT_EVACUATION,
    POLICY_RECEIPT_DRILL,
    POLICY_RECEIPT_KINDS
};

/* Negative, or an empty name: unknown. */
struct policy_receipt {
    char pool[POLICY_RECEIPT_NAME], region[POLICY_RECEIPT_NAME]; /* a service by its first pool */
    enum policy_receipt_kind kind;
    int64_t began_ms, seen_ms; /* the last look */
    int64_t unwatched_ms;      /* without a look, or without the figures of a survivor */
    bool ended;
    struct {
        bool survive;
        enum policy_fit fit;
        int room; /* the first with which it fits */
        int64_t within_ms;
        char fullest[POLICY_RECEIPT_NAME];
        double utilisation;
    } promised;
    struct {
        char fullest[POLICY_RECEIPT_NAME];
        double utilisation;
        double turned_away; /* requests, by the shares in force and the last demand */
        int64_t over_ms;    /* above 100 % */
        int64_t lacked_ms;  /* from the beginning to the last look at which room lacked */
        bool lacks;         /* … and that was the last look that could tell */
        bool arrived;       /* users have had the time to come */
    } kept;
};

/* The newest first. Zero-initialise. */
struct policy_receipts {
    size_t count;
    struct policy_receipt all[POLICY_RECEIPTS_MAX];
};

/* How soon such room is to serve. */
int64_t policy_room_ms(const struct gtm_intent *intent, enum policy_room room);

/* One second. */
struct policy_receipt_look {
    int64_t now_ms;
    const struct policy_survey *now;    /* NULL: nothing is surveyed any more */
    const struct policy_survey *worked; /* the newest with losses; may be NULL */
    const struct policy_survey *before; /* `worked` of the last look; may be NULL */
    bool sure; /* else a region that was never heard of may only have been taken to serve */
    uint16_t away[GTM_SHED_TIERS_MAX]; /* in force */
    /* Why has the region gone? pool, region: of now's intent. */
    enum policy_receipt_kind (*kind_of)(void *ctx, size_t pool, size_t region);
    void *ctx;
};
/* own: what this node watches, and what has ended but is not written so. Takes up what is open in
 * `written`, opens, watches and ends. */
void policy_receipts_look(struct policy_receipts *own, const struct policy_receipts *written,
                          const struct policy_receipt_look *look);
/* Puts own into written. Returns whether one is new or has ended. */
bool policy_receipts_join(struct policy_receipts *written, const struct policy_receipts *own);

enum policy_verdict {
    POLICY_OPEN = 0,
    POLICY_KEPT,
    POLICY_BROKEN,
    POLICY_NOT_PROMISED,
    POLICY_VERDICT_UNKNOWN
};
enum policy_verdict policy_receipt_verdict(const struct policy_receipt *receipt);
/* Receipt of deploy/openapi.yaml; new. */
struct gtm_json *policy_receipt_json(const struct policy_receipt *receipt);

/* As they are stored; new (gtm_free). NULL: out of memory. */
char *policy_receipts_print(const struct policy_receipts *receipts);
/* GTM_EPARSE: damaged, and ret has those that could be read. GTM_ESTATE: of a later version. */
int policy_receipts_parse(const char *text, size_t len, struct policy_receipts *ret) GTM_MUST_CHECK;

#endif
