/* SPDX-License-Identifier: Apache-2.0
 *
 * A healthy group of three in its second epoch. The primary is "a", and both standbys are
 * synchronous.
 */
#ifndef GTM_TESTS_UNIT_REPLICATION_CORE_THREE_MEMBERS_H
#define GTM_TESTS_UNIT_REPLICATION_CORE_THREE_MEMBERS_H

#include "replication/core/core_int.h"
#include "tests/support/unit.h"

#define NOW_MS 100000

enum { A, B, C, MEMBERS };

static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync voters;
static struct repl_report reports[MEMBERS];
static struct repl_view view;

static inline void make_group(void)
{
    voters = (struct repl_sync){.seal = {1, 6}, .database = {1, 6}, .version = 1};
    spec = (struct repl_spec){.name = "orders",
                              .acks = 1,
                              .vantages = 1,
                              .members_count = MEMBERS,
                              .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    own = repl_own_none;
    own.epoch = 2;
    own.system_id = own.timeline = own.history_timeline = 1;
    own.state = REPL_ACTIVE;
    own.member = own.named = A;
    view = (struct repl_view){.spec = &spec,
                              .own = &own,
                              .sync = &voters,
                              .linked_ms = 1,
                              .now_ms = NOW_MS,
                              .wall_ms = NOW_MS};
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].successors = 7;
        reports[m] = (struct repl_report){.epoch = 2,
                                          .state = REPL_ACTIVE,
                                          .sync_version = 1,
                                          .sound = true,
                                          .db = {.role = m ? REPL_STANDBY : REPL_PRIMARY,
                                                 .system_id = 1,
                                                 .position = {1, 900u - (unsigned)m}}};
        reports[A].db.followers[m].connected = m != A;
        view.reports[m] = &reports[m];
        view.heard_ms[m] = NOW_MS;
    }
}

#endif
