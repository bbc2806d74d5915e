/* SPDX-License-Identifier: Apache-2.0
 *
 * What the kinds postgresql, mysql and redis have in common: their settings, what a server says
 * about itself, and how that is judged. Only health_database_new does I/O. Internal to health.
 *
 * A standby's lag is measured against the other servers that the same monitor checks (session.c). A
 * cascading standby inherits its upstream's lag if it names the upstream by the address that is
 * checked. Until its primary has been reached, a standby is compared with all servers of the same
 * history, including clones. A long lag may read a little too high, because only HEALTH_LAG_MARKS
 * positions are kept.
 */
#ifndef GTM_HEALTH_PROBE_DATABASE_H
#define GTM_HEALTH_PROBE_DATABASE_H

#include "health/probe/outcome.h"

#define HEALTH_VALUE_BYTES    64 /* of a query's value that are shown, with the NUL */
#define HEALTH_LAG_UNKNOWN    INT64_MAX
#define HEALTH_UPSTREAM_BYTES 64
#define HEALTH_LAG_MARKS      64

/* A part of struct health_spec, and immutable like it. Each text is owned, and may be NULL. */
struct health_database {
    char *user, *password, *name, *query, *answer;
    char *cert_file, *key_file; /* libpq reads a client certificate by itself */
    char *trouble;              /* why the password file cannot be read */
    enum gtm_monitor_role role;
    int64_t max_lag_ms; /* 0 = the lag is not asked for */
};
/* Reads the password file. Returns NULL when out of memory. */
struct health_database *health_database_new(const struct gtm_monitor *monitor);
void health_database_free(struct health_database *database); /* NULL is fine */
bool health_database_equal(const struct health_database *a, const struct health_database *b);
/* Does the monitor ask for more than that a server is there? */
bool health_database_asks(const struct health_database *database);
/* After how long the server is to end the monitor's query. */
unsigned health_database_limit_ms(const struct health_rules *rules);

/* What a server has answered to one check. Zero-initialise it. */
struct health_facts {
    enum gtm_monitor_role role; /* ANY: it was not asked, or it is neither of the two */
    bool has_value, as_expected;
    char value[HEALTH_VALUE_BYTES];
    /* The remaining members are set only for a monitor with max_lag. */
    uint64_t history;  /* positions compare only within one history; 0 = unknown */
    uint64_t position; /* what a primary has made durable, or a standby has applied */
    uint64_t offered;  /* the furthest position that a standby has heard of */
    bool streams;      /* a standby is connected to its upstream */
    int64_t silent_ms; /* how long that upstream has been silent, if longer than it should be */
    bool states_lag;   /* the server measures its own lag, which it knows while it streams */
    int64_t stated_lag_ms;
    bool has_commit;
    int64_t commit_age_ms; /* of the last transaction that a standby has applied */
    unsigned page_bytes;   /* the log may be flushed up to such a boundary within a record; or 0 */
    char upstream[HEALTH_UPSTREAM_BYTES]; /* in the form of a spec's authority, or "" */
};
/* Notes the value of the monitor's query, which need not end with a NUL. */
void health_facts_value(struct health_facts *facts, const struct health_database *database,
                        const char *text, size_t len);

/* What earlier checks have shown of one standby. Zero-initialise it. Times are monotonic. */
struct health_lag {
    bool has_contact, has_fresh;
    int64_t contact_ms; /* up to this time the standby has heard what its primary wrote */
    int64_t fresh_ms;   /* the standby has applied all that was written before this time */
    uint64_t history, position;
    /* The positions that the standby has yet to reach, in order, and when each was seen. */
    struct health_mark {
        uint64_t position;
        int64_t ms;
    } marks[HEALTH_LAG_MARKS];
    unsigned marks_count;
};
/* What the same monitor has lately seen of the other servers of that history. */
struct health_others {
    struct health_mark furthest;
    bool own_primary;        /* `furthest` is that of the primary that the standby follows */
    int64_t upstream_lag_ms; /* 0 if the standby's upstream is not among them */
    int64_t interval_ms;     /* of the monitor */
};
/* Returns how far the server is behind, or HEALTH_LAG_UNKNOWN. A primary has no lag. A write is
 * seen only by the next check, so the result may be too low by one interval. */
int64_t health_lag_update(struct health_lag *lag, const struct health_facts *facts,
                          const struct health_others *others, int64_t now_ms);

/* Sets the outcome's result and text by role, lag and value. */
void health_database_judge(const struct health_database *database, const struct health_facts *facts,
                           int64_t lag_ms, struct health_outcome *outcome);

#endif
