/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of controllers and agents on documents that are well-formed, but need not make
 * sense together. No such input may break an assertion of replication/core. The documents are made
 * from the input's bytes, within the bounds that the parsers enforce, since JSON would hide them
 * from the fuzzer. Changes are applied, and reports follow them, so that one input goes through
 * several steps.
 */
#include "replication/core/failover/machine.h"
#include "replication/core/member/member.h"

#include <stdio.h>
#include <string.h>

#define MEMBERS 3
#define NOW_MS  10000000u

static const uint8_t *input, *input_end;
static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync quorums;
static struct repl_report reports[MEMBERS];
static struct gtm_operation op;
static struct repl_change change;
static struct repl_runtime mind;

/* Mostly 0, which everywhere stands for what a healthy group would have. */
static unsigned below(unsigned n)
{
    unsigned byte = input < input_end ? *input++ : 0;
    return byte < 192 ? 0 : byte % n;
}

/* Mostly the usual one or a neighbour, so that equal ones meet. */
static uint32_t near(uint32_t usual)
{
    unsigned n = below(16);
    return n < 14 ? usual ^ (n % 4) : UINT32_MAX - n % 2;
}

static uint32_t number(void)
{
    return near(1);
}

static uint32_t any_ms(void)
{
    static const uint32_t times[] = {0, 600, 2000, 4000, 7000, 20000, 700000};
    return times[below(7)];
}

static int any_member(void)
{
    return (int)below(MEMBERS + 1) - 1;
}

static struct repl_position any_position(void)
{
    uint32_t timeline = number();
    return (struct repl_position){timeline, number()};
}

static struct repl_quorum any_quorum(void)
{
    uint32_t voters = 6 ^ below(1 << MEMBERS);
    return (struct repl_quorum){(1 + below(4)) % (repl_count(voters) + 1), voters};
}

/* Each keeps its value, or is turned over. */
static void any_flags(bool *const *flags, size_t count)
{
    for (size_t i = 0; i < count; i++)
        *flags[i] ^= below(2);
}
#define ANY_FLAGS(...) \
    any_flags((bool *const[]){__VA_ARGS__}, sizeof((bool *const[]){__VA_ARGS__}) / sizeof(bool *))

static void make_spec(void)
{
    spec = (struct repl_spec){
        .name = "g", .automatic = true, .asks = true, .vantages = 3, .members_count = MEMBERS};
    spec.driver = (enum repl_kind)below(REPL_KINDS);
    spec.acks = number();
    spec.past_epoch = near(0);
    spec.on_store_loss = (enum repl_store_loss)below(REPL_STORE_LOSSES);
    spec.rpo_ms = any_ms();
    ANY_FLAGS(&spec.go_on_alone, &spec.automatic, &spec.asks, &spec.strict);
    for (int m = 0; m < MEMBERS; m++) {
        struct repl_member *member = &spec.members[m];
        member->name[0] = (char)('a' + m);
        member->region[0] = (char)('x' + (m + (int)below(2)) % MEMBERS);
        member->successors = 7 - below(8);
        ANY_FLAGS(&member->async, &member->leaving, &member->log);
    }
}

static void make_own(void)
{
    own = repl_own_none;
    quorums.version = number();
    quorums.seal = any_quorum();
    quorums.database = any_quorum();
    if (below(32) == 31)
        return;
    own.epoch = 1 + (int64_t)number();
    own.state = (enum repl_state)below(REPL_STATES);
    own.member = (int)below(MEMBERS);
    own.named = (int)((1 + below(4)) % 4) - 1;
    own.next = any_member();
    own.source = any_member();
    own.direct.timeline = near(0);
    own.direct.voters = below(8);
    own.direct.fork = below(2) ? any_position() : (struct repl_position){0};
    own.promotions = near(0);
    own.operation[0] = below(2) ? '\0' : '1';
    own.system_id = number();
    own.timeline = number();
    own.history_timeline = number();
    own.history.count = below(2);
    own.history.ends[0] = any_position();
    own.floor = any_position();
    own.resting = below(8);
    own.rebuilding = below(8);
    own.rebuilds = number();
    own.lost_ms = any_ms();
    ANY_FLAGS(&own.parked, &own.asks, &own.declined, &own.practice, &own.unfenced, &own.pausing,
              &own.revocable, &quorums.untouched);
}

static void make_database(struct repl_database *db, int m)
{
    bool writes = m == own.member && own.state >= REPL_PROMOTING;
    *db = (struct repl_database){
        .writer = writes,
        .set_up = true,
        .can_rewind = true,
        .has_keeper = true,
        .still = true,
        .followers = {{.connected = true}, {.connected = true}, {.connected = true}}};
    db->role =
        (enum repl_role)(((writes ? REPL_PRIMARY : REPL_STANDBY) + below(REPL_ROLES)) % REPL_ROLES);
    db->system_id = number();
    db->position.timeline = near(own.timeline);
    db->position.lsn = number();
    db->newest_timeline = number();
    db->upstream = (int)((1 + below(MEMBERS + 2)) % (MEMBERS + 2)) - 2;
    db->stamped_epoch = own.epoch ^ below(2);
    db->quorum = any_quorum();
    db->history.count = below(2);
    db->history.ends[0] = any_position();
    db->tether_ms = any_ms();
    ANY_FLAGS(&db->writer, &db->braked, &db->clean, &db->torn, &db->can_rewind, &db->set_up,
              &db->has_keeper, &db->streaming, &db->still, &db->wal_gone, &db->delayed,
              &db->quorum_known, &db->settled, &db->followers[0].connected,
              &db->followers[1].connected, &db->followers[2].connected);
}

static void make_report(struct repl_view *view, int m)
{
    struct repl_report *r = &reports[m];
    *r = (struct repl_report){.sound = true,
                              .sealed = own.state == REPL_SEALING,
                              .armed = true,
                              .run = 1,
                              .sent_ms = NOW_MS,
                              .prepared = "1"};
    view->reports[m] = below(8) == 7 ? NULL : r;
    view->heard_ms[m] = below(8) == 7 ? 0 : NOW_MS - any_ms();
    r->epoch = own.epoch ^ below(2);
    r->state = (enum repl_state)(own.state ^ below(REPL_STATES));
    r->sync_version = quorums.version ^ below(2);
    r->down_ms = any_ms();
    r->guarded = (enum repl_store_loss)below(REPL_STORE_LOSSES);
    ANY_FLAGS(&r->sound, &r->sealed, &r->replays, &r->armed, &r->set_back, &r->fenced, &r->stays);
    make_database(&r->db, m);
}

/* Its steps may be those of the other machine. */
static void make_operation(void)
{
    const struct gtm_machine *const machines[] = {&repl_failover, &repl_switchover};
    memset(&op, 0, sizeof(op));
    op.id[0] = '1';
    op.from[0] = (char)('a' + below(MEMBERS));
    snprintf(op.kind, sizeof(op.kind), "%s", machines[below(2)]->kind);
    op.state = (enum gtm_operation_state)below(GTM_OPERATION_STATES);
    ANY_FLAGS(&op.automatic, &op.accept_loss);
    op.steps_count = 1 + below(2);
    for (unsigned i = 0; i < op.steps_count; i++) {
        const struct gtm_machine *machine = machines[below(2)];
        snprintf(op.steps[i].name, sizeof(op.steps[i].name), "%s",
                 machine->steps[below((unsigned)machine->steps_count)].name);
    }
}

static bool decide(const struct repl_world *world)
{
    static const char *const targets[] = {NULL, "a", "b", "z"};
    struct repl_request request = {.machine = below(2) ? &repl_switchover : &repl_failover};
    struct repl_plan plan;
    request.to = targets[below(4)];
    ANY_FLAGS(&request.force, &request.accept_loss, &request.drill);
    switch (below(4)) {
    case 1:
        return repl_begin(world, &request, &plan, &change);
    case 2:
        return repl_apply_command(world, (enum repl_command)below(REPL_COMMANDS), "ann", &change,
                                  NULL) == 0;
    default:
        return repl_decide(world, &change);
    }
}

static void run_controller(struct repl_view *view)
{
    for (int n = 0; n < 4; n++) {
        struct repl_world world = {.view = view, .node = "n", .op_heard_ms = NOW_MS - any_ms()};
        world.op = own.operation[0] && below(8) != 7 ? &op : NULL;
        world.named_epoch = own.epoch ^ below(2);
        if (!decide(&world))
            continue;
        own = change.has_own ? change.own : own;
        quorums = change.has_sync ? change.sync : quorums;
        if (change.has_op)
            gtm_operation_copy(&op, &change.op);
        for (int m = 0; m < MEMBERS; m++)
            make_report(view, m);
    }
}

/* Its memory comes from a disk, and its look from a server: both may be anything. */
static void run_agent(const struct repl_view *view)
{
    static struct repl_report report;
    struct repl_database db;
    struct repl_action action;
    int me = (int)below(MEMBERS);
    mind = (struct repl_runtime){.lease = {.run = 1, .sent_ms = NOW_MS}};
    mind.saved.epoch = own.epoch ^ below(4);
    mind.saved.state = (enum repl_state)(own.state ^ below(REPL_STATES));
    mind.saved.sync_version = number();
    mind.saved.led = near(0);
    mind.saved.known = number();
    make_database(&db, me);
    db.received = any_position();
    db.sponsor_epoch = number();
    db.sponsor_end = any_position();
    db.keeper.member = any_member();
    db.keeper.timeline = number();
    ANY_FLAGS(&mind.saved.promoting, &mind.saved.tainted, &db.keeper.runs, &db.keeper.holds);
    for (int n = 0; n < 3; n++) {
        repl_member_next(&mind, view, me, &db, &action, &report);
        repl_member_note_result(&mind, &action, below(8) == 7 ? "it failed" : NULL, NOW_MS);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct repl_view view = {.spec = &spec,
                             .own = &own,
                             .sync = &quorums,
                             .linked_ms = 1,
                             .store_epoch = 1,
                             .now_ms = NOW_MS,
                             .wall_ms = NOW_MS,
                             .boot_ms = NOW_MS};
    if (size == 0)
        return 0;
    input = data;
    input_end = data + size;
    bool agent = below(2);
    make_spec();
    make_own();
    /* These come from the last byte, so that the other bytes of a stored input keep their meaning.
     */
    spec.prefers_region = data[size - 1] & 1;
    spec.asks_to_leave = data[size - 1] & 2;
    spec.local_voters = data[size - 1] & 4;
    own.confined = data[size - 1] & 8;
    for (int m = 0; m < MEMBERS; m++)
        make_report(&view, m);
    if (agent) {
        run_agent(&view);
    } else {
        make_operation();
        run_controller(&view);
    }
    return 0;
}
