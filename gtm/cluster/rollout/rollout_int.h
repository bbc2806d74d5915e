/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of this module share and nobody else includes.
 */
#ifndef GTM_CLUSTER_ROLLOUT_ROLLOUT_INT_H
#define GTM_CLUSTER_ROLLOUT_ROLLOUT_INT_H

#include "gtm/cluster/rollout/rollout.h"

#define ROLLOUT__BEFORE_S 30 /* of answers that count as "before" */
#define ROLLOUT__BURSTS   8  /* of probes, of which the fastest counts */

struct rollout__burst;
struct rollout__load;
struct rollout__waiter;

struct rollout__meter {
    struct policy_rollout_sample seconds[ROLLOUT__BEFORE_S]; /* totals, a ring */
    unsigned seconds_at;
    int64_t loaded_ms;  /* of the intent that they are of, as in struct gtm_in_force */
    uint64_t forgot_ms; /* monotonic: when that came, and the ring began anew */
    bool had_users;     /* until then */
    struct policy_rollout_sample zero; /* totals at rollout__meter_begin */
    uint32_t fastest_us[ROLLOUT__BURSTS], bursts;
    struct rollout__burst *burst; /* under way */
};

/* This node's part in the roll-out whose hash the report has. */
struct rollout__own {
    struct policy_rollout_report report;
    struct policy_rollout_tally tally;
    bool asked;         /* report.before is there */
    bool over;          /* it has been seen to end */
    bool counting;      /* report.since has begun */
    uint64_t heard_ms;  /* monotonic, as the next two: the store took a report */
    uint64_t due_ms;    /* the next report */
    uint64_t serves_ms; /* since when it answers from the revision, in report.step */
    struct rollout__load *load;
    struct gtm_preview *preview;
    bool outdated; /* it was compiled with other zones or databases than are in force */
    bool sorts_otherwise;
};

struct gtm_rollouts {
    const struct gtm_host *host;
    struct gtm_rollouts_opts opts;
    bool stopped;
    struct gtm_timer *look, *publish;
    struct gtm_store_watch *next_watch, *report_watch;
    struct policy_rollout record;
    int64_t revision; /* of intent/next */
    uint64_t passed, taken_back;
    struct rollout__waiter *waiters;
    /* as a name server */
    struct rollout__meter meter;
    struct rollout__own own;
    bool reporting, reported; /* a commit is under way; the store may have a report */
    bool sorted_otherwise;
    /* as a driver; monotonic */
    uint64_t step_ms, looked_ms, decided_ms;
    uint64_t heard_ms[POLICY_ROLLOUT_PARTS_MAX];
    bool committing;
};

/* canary.c. Returns when to look again, in ms; 0 = when something changes. */
uint64_t rollout__take_part(struct gtm_rollouts *r);
void rollout__publish(void *r);
void rollout__go_back(struct gtm_rollouts *r);
/* This host has failed to fetch or store the revision, which is not to blame. */
void rollout__load_failed_here(struct gtm_rollouts *r, const struct gtm_error *err);
/* The load has ended: result NULL: err says why. */
void rollout__loaded(struct gtm_rollouts *r, const struct gtm_reload_result *result,
                     const struct gtm_error *err);

/* load.c. Begins with the record's revision, or compiles it once more; false: that is under way. */
bool rollout__load(struct gtm_rollouts *r);
void rollout__load_drop(struct gtm_rollouts *r); /* with its files */

/* meter.c */
void rollout__meter_second(struct gtm_rollouts *r);
void rollout__meter_installed(struct gtm_rollouts *r); /* "before" is of one intent only */
void rollout__meter_begin(struct gtm_rollouts *r);     /* counts and probes from now on */
void rollout__meter_probe(struct gtm_rollouts *r);     /* a look follows the first burst */
struct policy_rollout_sample rollout__meter_before(const struct gtm_rollouts *r);
struct policy_rollout_sample rollout__meter_since(const struct gtm_rollouts *r);

/* driver.c. Returns as rollout__take_part. */
uint64_t rollout__drive(struct gtm_rollouts *r);

#endif
