/* SPDX-License-Identifier: Apache-2.0
 *
 * What mysql.c and mysql_look.c share.
 */
#ifndef GTM_TESTS_SIM_GROUPS_MYSQL_INT_H
#define GTM_TESTS_SIM_GROUPS_MYSQL_INT_H

#include "tests/sim/groups/mysql.h"

struct server {
    bool channel;      /* a stream is configured, whether or not it runs */
    bool stands;       /* its applier is stopped */
    bool confirms;     /* its stream has a voter's account, and acknowledges */
    uint32_t unlocked; /* members, by their voters' accounts */
    int unfinished;    /* it has crashed, and the records from here on were not committed; or 0 */
    uint32_t errant_at;

    /* The driver's mind, which is on disk. Its `writer` is the database's. */
    bool closed, crashed, forgot;
    uint32_t timeline;

    /* The rest ends with the agent. */
    uint32_t agent; /* its run */
    uint32_t forgot_at;
    int owed; /* it has forgotten nothing once it has so many records; 0 = not known yet */
    int beat; /* the length of the log with the beat that waits; 0 = none does */
    uint32_t beat_at, armed_at, confirmed_at;
    uint64_t reported[MEMBERS];
    uint32_t reported_at[MEMBERS];
};
extern struct server servers[MEMBERS];

bool is_to_confirm(const struct repl_view *view, int m);
unsigned confirming_streams(int m);
bool stream_fits(int m);

#endif
