/* SPDX-License-Identifier: Apache-2.0
 *
 * What a version of gtmd can do that an earlier one could not. Each node lists the names of its
 * features in its entry in the store. While a registered node lacks a feature, nothing that needs
 * the feature begins. A new feature is a value here and a row of the table in feature.c.
 *
 * All functions are pure, and may be called from any thread.
 */
#ifndef GTM_MODEL_FEATURE_H
#define GTM_MODEL_FEATURE_H

#include <stdbool.h>
#include <stdint.h>

struct gtm_group;
struct gtm_intent;
struct gtm_json;

enum gtm_feature {
    /* Each of the three features of groups includes those before it, so they are compared with <.
     * The record of a roll-out stores these four numbers. */
    GTM_FEATURE_NONE = 0,
    GTM_FEATURE_GROUPS,  /* synchronous PostgreSQL groups */
    GTM_FEATURE_GRANTS,  /* asynchronous and strict groups, and on_store_loss: fence */
    GTM_FEATURE_DRIVERS, /* groups with another driver than postgresql */

    GTM_FEATURE_CAPACITY,    /* capacity, fleets, alerts, drills and plans */
    GTM_FEATURE_FAIL_SMALL,  /* roll-outs, emergency drains, recovery, fates, local verdicts */
    GTM_FEATURE_DNSSEC,      /* signed zones */
    GTM_FEATURE_RECORDS,     /* records that programs write */
    GTM_FEATURE_DB_SAFETY,   /* the time-outs of a group's failover */
    GTM_FEATURE_DISTANCE,    /* the direct handover of a switchover */
    GTM_FEATURE_TAKEOVER,    /* the direct failover */
    GTM_FEATURE_SIGNALS,     /* load from signals, and their logins */
    GTM_FEATURE_DB_MONITORS, /* monitors of kind postgresql and redis */
    GTM_FEATURE_HAPROXY,     /* signals from HAProxy's statistics */
    GTM_FEATURE_RESOLVED,    /* endpoints whose addresses are looked up in DNS */
    GTM_FEATURE_FOLLOWED,    /* policies that an outside DNS provider follows */
    GTM_FEATURE_SERIALS,     /* serials that rise when the answers of dynamic names change */
    GTM_FEATURE_SIGNAL_LAG,  /* steps of runbooks that verify a lag given by a signal */
    GTM_FEATURE_LOCAL_FIRST, /* failovers, synchronous standbys and readers within a region */
    GTM_FEATURE_RESTORE,     /* drills of level restore */
    GTM_FEATURE_LOG_VOTERS,  /* members that hold only the WAL */
    GTM_FEATURE_UNDO,        /* members with a delay, and the undo */
    GTM_FEATURE_MYSQL,       /* groups with driver mysql or mariadb */
    GTM_FEATURE_ETCD_CA,     /* the check that etcd refuses the certificates of people */
    GTM_FEATURE_IMPAIRMENT,  /* endpoints that stay because they are needed, and automatic shifts */
    GTM_FEATURE_PEOPLE,      /* people and removed hosts in the store */
    GTM_FEATURE_COUNT
};

/* A set of features is a uint64_t. Only their names are stored, so the type can grow. */
_Static_assert(GTM_FEATURE_COUNT <= 64, "a set has a bit for each feature");
static inline bool gtm_features_have(uint64_t set, enum gtm_feature feature)
{
    return set >> feature & 1u;
}
/* Returns the set that a JSON list of names stands for. Unknown names are ignored. */
uint64_t gtm_features_parse(const struct gtm_json *list);
/* Appends the names of the features in the set to a JSON list. */
#define GTM_FEATURES_ALL UINT64_MAX
void gtm_features_print(struct gtm_json *list, uint64_t set);

/* Says what the configuration `next` adds to `base`, or changes in it, that a node without the
 * feature cannot read or do. Returns a constant text for a message, or NULL if there is nothing.
 * When memory runs out, the answer is that there is something. */
const char *gtm_feature_gained(enum gtm_feature feature, const struct gtm_intent *base,
                               const struct gtm_intent *next);
/* Returns the feature that a node needs in order to run the group. */
enum gtm_feature gtm_group_feature(const struct gtm_group *group);

#endif
