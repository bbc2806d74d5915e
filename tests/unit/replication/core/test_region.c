/* SPDX-License-Identifier: Apache-2.0
 *
 * What the operation of a region decides, for a group whose primary is in "us".
 */
#include "replication/core/failover/region.h"

#include "gtm/base/mem.h"
#include "gtm/coord/store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NOW_MS           100000
#define SET(field, text) snprintf(field, sizeof(field), "%s", text)

enum { US, US2, EU, AP, MEMBERS };

static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync voters;
static struct repl_report reports[MEMBERS];
static struct repl_view view;
static struct repl_world world;
static struct repl_roster roster;
static struct repl_move_case move;
static struct repl_move_status look;
static const struct gtm_operation parent = {.id = "parent", .by = "ann"};

static int setup(void **state)
{
    const struct repl_quorum quorum = {1, 0xe};
    spec = (struct repl_spec){.name = "orders",
                              .acks = 1,
                              .vantages = 1,
                              .members_count = MEMBERS,
                              .members = {{.name = "pg-us", .region = "us"},
                                          {.name = "pg-us2", .region = "us"},
                                          {.name = "pg-eu", .region = "eu"},
                                          {.name = "pg-ap", .region = "ap"}}};
    own = repl_own_none;
    own.epoch = own.system_id = own.timeline = own.history_timeline = 1;
    own.state = REPL_ACTIVE;
    own.member = own.named = US;
    voters = (struct repl_sync){.seal = quorum, .database = quorum, .version = 1};
    view = (struct repl_view){
        .spec = &spec, .own = &own, .sync = &voters, .linked_ms = 1, .now_ms = NOW_MS};
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].successors = 0xf;
        reports[m] = (struct repl_report){.epoch = 1,
                                          .state = REPL_ACTIVE,
                                          .sync_version = 1,
                                          .sound = true,
                                          .db = {.role = m ? REPL_STANDBY : REPL_PRIMARY,
                                                 .system_id = 1,
                                                 .position = {1, 900u - (unsigned)m}}};
        reports[US].db.followers[m].connected = m != US;
        view.reports[m] = &reports[m];
        view.heard_ms[m] = NOW_MS;
    }
    world = (struct repl_world){.view = &view, .node = "n1"};
    memset(&roster, 0, sizeof(roster));
    SET(roster.region, "us");
    move = (struct repl_move_case){.world = &world, .roster = &roster, .parent = &parent};
    return 0;
}

static void expect(enum repl_move_state state, const char *text)
{
    repl_move_evaluate(&move, &look);
    if (look.state != state || !strstr(look.text, text))
        fail_msg("%s: %s", repl_move_state_names[look.state], look.text);
}

static void lose_primary(void)
{
    static const struct repl_probe_vote down = {.epoch = 1, .down = true, .heard_ms = NOW_MS};
    view.heard_ms[US] = 1;
    view.votes = &down;
    view.votes_count = 1;
}

static void the_best_member_outside_the_region_takes_over(void **state)
{
    char id[GTM_OPERATION_ID_BYTES];
    roster.force = true; /* no reason to fail over what works */
    expect(REPL_MOVE_DUE, "switchover to pg-eu");
    repl_roster_id(&roster, 0, id);
    assert_string_equal(look.change.own.operation, id);
    assert_string_equal(look.change.op.parent, "parent");
    assert_false(look.change.own.chosen);
    lose_primary();
    expect(REPL_MOVE_DUE, "failover to pg-eu");
    SET(roster.to, "ap");
    expect(REPL_MOVE_DUE, "failover to pg-ap");
    SET(roster.to, "sa");
    expect(REPL_MOVE_REFUSED, "no member in sa");
}

static void a_silent_primary_needs_force(void **state)
{
    view.heard_ms[US] = 1;
    expect(REPL_MOVE_REFUSED, "silent");
    roster.force = true;
    expect(REPL_MOVE_DUE, "failover");
}

static void only_a_loss_that_was_shown_is_accepted(void **state)
{
    lose_primary();
    view.heard_ms[US2] = 1;
    roster.accept_loss = true;
    expect(REPL_MOVE_REFUSED, "--accept-loss");
    move.parent = NULL;
    expect(REPL_MOVE_DUE, "failover");
    SET(roster.moves[0].plan, look.plan.hash);
    move.parent = &parent;
    expect(REPL_MOVE_DUE, "failover");
    assert_true(look.change.op.accept_loss);
    reports[US].db.position.lsn += 1000000;
    voters.version++;
    expect(REPL_MOVE_REFUSED, "did not show");
}

static void one_that_asks_is_approved_and_none_is_tried_twice(void **state)
{
    static struct repl_change asked;
    lose_primary();
    spec.asks = true;
    assert_true(repl_decide(&world, &asked) && asked.own.asks);
    own = asked.own;
    world.op = &asked.op;
    expect(REPL_MOVE_DUE, "failover");
    assert_string_equal(look.change.op.id, asked.op.id);
    asked = look.change;
    own = asked.own;
    expect(REPL_MOVE_RUNS, asked.op.id);
    asked.op.state = GTM_OPERATION_PARKED;
    expect(REPL_MOVE_STUCK, "is blocked");
    own.operation[0] = '\0';
    move.tried = &asked.op;
    expect(REPL_MOVE_STUCK, "pg-us is the primary");
    own.member = AP;
    expect(REPL_MOVE_DONE, "pg-ap");
}

static enum repl_gate_result room_in_ap(const void *ctx, const char *region,
                                        char why[REPL_TEXT_BYTES])
{
    snprintf(why, REPL_TEXT_BYTES, "room of %s", region);
    return strcmp(region, "ap") == 0 ? REPL_GATE_OK : REPL_GATE_BLOCKED;
}

static void missing_room_holds_only_a_planned_move(void **state)
{
    world.has_headroom = room_in_ap;
    expect(REPL_MOVE_DUE, "switchover to pg-ap");
    SET(roster.to, "eu");
    expect(REPL_MOVE_REFUSED, "room of eu");
    lose_primary();
    expect(REPL_MOVE_DUE, "failover to pg-eu");
}

#define BACK(region, ...)                                                                          \
    repl_failback_target(&spec, (struct repl_tenure[]){__VA_ARGS__},                               \
                         sizeof((struct repl_tenure[]){__VA_ARGS__}) / sizeof(struct repl_tenure), \
                         region)

static void a_region_gets_back_what_had_to_leave_it(void **state)
{
    assert_int_equal(BACK(NULL, {EU, true}, {EU, false}, {US, false}), US);
    assert_int_equal(BACK(NULL, {EU, false}, {REPL_NOBODY, false}, {US, false}), REPL_NOBODY);
    assert_int_equal(BACK("us", {AP, false}, {EU, false}, {US2, true}, {US, false}), US2);
    assert_int_equal(BACK("us", {EU, true}, {US, false}), REPL_NOBODY);
    assert_int_equal(BACK("us", {US, false}, {EU, false}, {US, false}), REPL_NOBODY);
    assert_int_equal(BACK("us", {EU, true}, {AP, false}, {EU, false}, {US, false}), US);
    assert_int_equal(BACK("eu", {US, true}, {AP, false}, {EU, false}, {US, false}), REPL_NOBODY);
}

static void it_parks_when_no_other_group_moves_any_more(void **state)
{
    struct repl_tally tally = {
        .override_set = true, .draining = true, .groups = {[REPL_MOVE_RUNS] = 1}};
    const struct gtm_operation_turn turn = {&repl_evacuation, &tally, 1, REPL_REFUSAL_WAIT_MS + 1};
    struct gtm_operation op = {0};
    view.heard_ms[US] = 1;
    expect(REPL_MOVE_REFUSED, "");
    repl_tally_add(&tally, "orders", &look);
    gtm_operation_begin(&op, &turn);
    assert_false(gtm_operation_advance(&op, &turn, &op));
    tally.groups[REPL_MOVE_RUNS] = 0;
    assert_true(gtm_operation_advance(&op, &turn, &op) && op.state == GTM_OPERATION_PARKED);
    assert_non_null(strstr(op.why, "gtmctl failover run orders"));
    tally.groups[REPL_MOVE_REFUSED] = 0;
    assert_true(gtm_operation_advance(&op, &turn, &op) && op.state == GTM_OPERATION_RUNNING);
    tally.draining = false;
    assert_true(gtm_operation_advance(&op, &turn, &op) && op.state == GTM_OPERATION_DONE);
}

static void the_largest_roster_fits_the_store(void **state)
{
    for (; roster.count < REPL_ROSTER_MAX; roster.count++) {
        struct repl_move *m = &roster.moves[roster.count];
        memset(m->group, 'g', sizeof(m->group) - 1);
        memset(m->to, 't', sizeof(m->to) - 1);
        memset(m->plan, 'p', sizeof(m->plan) - 1);
        repl_roster_id(&roster, roster.count, m->operation);
        m->state = REPL_MOVE_REFUSED;
    }
    char *text = repl_roster_print(&roster);
    assert_in_range(strlen(text), 1, GTM_STORE_VALUE_MAX);
    assert_int_equal(repl_roster_parse(text, strlen(text), &roster, NULL), GTM_OK);
    assert_int_equal(roster.count, REPL_ROSTER_MAX);
    gtm_free(text);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_best_member_outside_the_region_takes_over),
        TEST(a_silent_primary_needs_force),
        TEST(only_a_loss_that_was_shown_is_accepted),
        TEST(one_that_asks_is_approved_and_none_is_tried_twice),
        TEST(missing_room_holds_only_a_planned_move),
        TEST(a_region_gets_back_what_had_to_leave_it),
        TEST(it_parks_when_no_other_group_moves_any_more),
        TEST(the_largest_roster_fits_the_store),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
