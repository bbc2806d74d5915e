/* SPDX-License-Identifier: Apache-2.0
 *
 * What goes wrong, and what operators do. Faults overlap: who is dead and who reaches whom is
 * worked out anew from all that last whenever one begins or ends.
 */
#include "tests/sim/groups/mysql.h"

#include <string.h>

#define STALL_MS  5000u
#define EVERYBODY ((UINT32_C(1) << (HOSTS + 1)) - 1)

/* clang-format off */
const char *const fault_words[FAULTS] = {
    "host lost",       "region lost",       "process dead",    "process paused", "host paused",
    "database hung",   "database broken",   "region cut",      "host cut",       "link cut",
    "one way",         "store unheard",     "store unreached", "store down",     "stall",
    "store stall",     "copy late",         "journal late",    "commits late",   "answers lost",
    "storm",           "clock jump",        "slow stream",     "slow replay",    "replay stands",
    "no stream",       "slow reload",       "actions fail",    "rewinds fail",   "rewinds refused",
    "promotes late",   "slow look",         "guard dead",      "guard late",     "database killed",
    "restart by hand", "promotion by hand", "WAL gone",        "restore",        "switchover",
    "failover",        "force",             "accept loss",     "two operators",  "settings",
    "approve",         "maintenance",       "rebuild",         "resume",         "abort",
    "resolve"};
/* clang-format on */

static struct lasting {
    enum fault kind;
    int host, other;
    uint32_t until;
} lasting[64];
static int lasting_count;

static uint32_t region_of(int host)
{
    uint32_t set = 0;
    for (int other = 0; other < HOSTS; other++)
        if (sim.region[other] == sim.region[host])
            set |= repl_bit(other);
    return set;
}

static void isolate(uint32_t side)
{
    for (int host = 0; host <= STORE; host++)
        sim.reach[host] &= has(side, host) ? side : ~side;
}

static void apply(const struct lasting *f)
{
    bool region = f->kind == F_REGION_LOST || f->kind == F_REGION_CUT || f->kind == F_STALL;
    uint32_t hosts = region ? region_of(f->host) : repl_bit(f->host);
    sim.suffers[f->kind] |= hosts;
    switch (f->kind) {
    case F_HOST_LOST:
    case F_REGION_LOST:
    case F_REGION_CUT:
    case F_HOST_CUT:
    case F_STALL:
        isolate(hosts);
        sim.disturbed |= hosts;
        break;
    case F_LINK_CUT:
        sim.reach[f->other] &= ~hosts; /* fall through */
    case F_ONE_WAY:
        sim.reach[f->host] &= ~repl_bit(f->other);
        sim.disturbed |= hosts | repl_bit(f->other);
        break;
    case F_STORE_UNHEARD:
        sim.reach[STORE] &= ~hosts;
        break;
    case F_STORE_UNREACHED:
        sim.reach[f->host] &= ~repl_bit(STORE);
        break;
    default:
        break;
    }
}

static void work_out_links(void)
{
    memset(sim.suffers, 0, sizeof(sim.suffers));
    for (int host = 0; host <= STORE; host++)
        sim.reach[host] = EVERYBODY;
    for (int n = 0; n < lasting_count; n++) {
        apply(&lasting[n]);
        wake(T_FAULTS, lasting[n].until - sim.now);
    }
    /* Each region has a member of etcd. */
    uint32_t regions =
        (sim.suffers[F_REGION_LOST] | sim.suffers[F_REGION_CUT] | sim.suffers[F_STALL]) >> MEMBERS;
    if (sim.suffers[F_STORE_DOWN] || 2 * repl_count(regions) > REGIONS) {
        isolate(repl_bit(STORE));
        sim.reach[STORE] = 0;
    }
}

static void work_out(void)
{
    uint32_t was_off = sim.off, was_dead = sim.dead;
    uint32_t absent = repl_bit(MEMBERS) - repl_bit(sim.members);
    work_out_links();
    sim.off = sim.suffers[F_HOST_LOST] | sim.suffers[F_REGION_LOST];
    sim.dead = sim.off | sim.suffers[F_PROCESS_DEAD] | absent;
    sim.paused = sim.suffers[F_HOST_PAUSED] | sim.suffers[F_PROCESS_PAUSED];
    sim.frozen = sim.suffers[F_HOST_PAUSED] | sim.suffers[F_DATABASE_HUNG];
    sim.disturbed |= sim.frozen;
    for (int host = 0; host < HOSTS; host++) {
        if (has(was_off & ~sim.off, host))
            clock_boot(host);
        clock_sleep(host, suffers(host, F_HOST_PAUSED));
    }
    for (int m = 0; m < sim.members; m++) {
        guard_start_watchers(m);
        if (has(sim.off | sim.suffers[F_DATABASE_BROKEN], m))
            database_crash(m);
        else if (has(was_off, m) && one_in(2))
            database_start(m); /* by its own unit, as whatever it was */
    }
    for (int host = 0; host < HOSTS; host++) {
        if (has(sim.dead & ~was_dead & ~absent, host))
            host_stop_process(host);
        if (!suffers(host, F_CLOCK_JUMP))
            sim.skew_ms[host] = 0;
        wake(T_PROCESS + host, sim_between(1, 100));
    }
    store_links();
    database_stir();
    agents_hurry();
}

uint32_t fault_holds_ms(int host)
{
    uint32_t until = sim.now;
    for (const struct lasting *f = lasting; f < lasting + lasting_count; f++)
        if (f->until > until && (f->kind == F_STORE_STALL ||
                                 (f->kind == F_STALL && sim.region[f->host] == sim.region[host])))
            until = f->until;
    return until - sim.now <= STALL_MS ? until - sim.now : 0; /* a connection lasts no longer */
}

void faults_begin(void)
{
    lasting_count = 0;
    work_out();
}

void faults_heal(void)
{
    TRACE("ALL HEALS");
    sim.aims = 0;
    for (int m = 0; sim.mysql && m < sim.members; m++)
        doors_close(m, UNLISTED_REPLICA);
    faults_begin();
}

void faults_turn(void)
{
    for (int n = lasting_count - 1; n >= 0; n--)
        if (lasting[n].until <= sim.now) {
            TRACE("OVER %s: %s", fault_words[lasting[n].kind], sim_name(lasting[n].host));
            lasting[n] = lasting[--lasting_count];
        }
    work_out();
}

static void ask(enum fault kind, int host)
{
    struct repl_request request = {.machine =
                                       kind == F_SWITCHOVER ? &repl_switchover : &repl_failover,
                                   .by = "ann",
                                   .reason = "",
                                   .force = kind == F_FORCE || (kind == F_ACCEPT_LOSS && one_in(2)),
                                   .accept_loss = kind == F_ACCEPT_LOSS};
    if (one_in(2))
        request.to = sim_name(one_in(4) ? MEMBERS + any_of(REGIONS) : any_of(sim.members));
    operator_begins(host, &request);
}

static void once(enum fault kind, int host)
{
    switch (kind) {
    case F_DATABASE_KILLED:
        database_crash(host);
        break;
    case F_RESTART_BY_HAND:
        if (has(sim.off | sim.frozen, host))
            break;
        database_stop(host);
        database_start(host);
        break;
    case F_PROMOTE_BY_HAND:
        /* One that has not joined yet is somebody else's database, and left alone. */
        if (!sim.head->reports[host] || !sim.head->reports[host]->epoch)
            break;
        if (database_answers(host) && sim.db[host].log->length && !sim.db[host].writer &&
            !sim.db[host].promote_at)
            database_promote(host, 0, 0);
        break;
    case F_WAL_GONE:
        sim.db[host].kept_from = sim.db[host].replayed;
        break;
    case F_RESTORE:
        store_restore(NULL);
        break;
    case F_TWO_OPERATORS:
        ask(F_SWITCHOVER, host);
        ask(one_in(2) ? F_SWITCHOVER : F_FORCE, MEMBERS + any_of(REGIONS));
        break;
    case F_SETTINGS:
        schedule_other_settings();
        break;
    case F_APPROVE:
        operator_approves(host);
        for (int at = MEMBERS; at < HOSTS; at++)
            operator_plans(at, one_in(2));
        break;
    case F_MAINTENANCE:
        operator_rests(host, sim_between(1, repl_bit(sim.members) - 1), !one_in(3));
        break;
    case F_REBUILD:
        operator_rebuilds(host, any_of(sim.members));
        break;
    case F_RESUME:
        operator_says(host, REPL_RESUME);
        break;
    case F_ABORT:
        operator_says(host, REPL_ABORT);
        break;
    case F_RESOLVE:
        operator_says(host, REPL_RESOLVE);
        break;
    default:
        ask(kind, host);
        break;
    }
}

void fault_between(enum fault kind, int host, int other, uint32_t ms)
{
    TRACE("FAULT %s: %s %s", fault_words[kind], sim_name(host), other < 0 ? "" : sim_name(other));
    sim.struck |= UINT64_C(1) << kind;
    cover_fault(kind);
    agents_hurry();
    if (kind >= F_DATABASE_KILLED) {
        once(kind, host);
    } else if (lasting_count < LENGTH(lasting)) {
        if (kind == F_CLOCK_JUMP)
            sim.skew_ms[host] = (one_in(2) ? 1 : -1) * (one_in(2) ? 30000 : 86400000);
        lasting[lasting_count++] = (struct lasting){kind, host, other, sim.now + ms};
        work_out();
    }
}

void fault(enum fault kind, int host, uint32_t ms)
{
    fault_between(kind, host, REPL_NOBODY, ms);
}

static int any_host(void)
{
    return one_in(3) ? MEMBERS + any_of(REGIONS) : any_of(sim.members);
}

/* Mostly one on whom something depends just now. */
static int victim(enum fault kind, int near)
{
    const struct repl_own *own = sim.head->own;
    const int choice[] = {near, near, own->member, own->member, own->next, REPL_NOBODY};
    int host = choice[any_of(LENGTH(choice))];
    if (host < 0)
        host = any_host();
    if (kind >= F_RESTORE || kind == F_STORM || kind == F_JOURNAL_LATE || kind == F_ANSWERS_LOST ||
        kind == F_CLOCK_JUMP)
        return host >= MEMBERS ? host : MEMBERS + any_of(REGIONS);
    if (kind >= F_SLOW_STREAM || kind == F_DATABASE_HUNG || kind == F_DATABASE_BROKEN)
        return host < MEMBERS ? host : any_of(sim.members);
    return host;
}

void fault_by_chance(int near)
{
    enum fault kind;
    if (sim.mishaps && mishap_by_chance() && one_in(2))
        return;
    do
        kind = (enum fault)any_of(FAULTS);
    while (!(sim.repertoire >> kind & 1));
    int host = victim(kind, near);
    int other = kind == F_LINK_CUT || kind == F_ONE_WAY ? any_host() : REPL_NOBODY;
    uint32_t longest_ms = one_in(3) ? 1000 : one_in(2) ? 8000 : 60000;
    if (kind == F_STALL || kind == F_STORE_STALL)
        longest_ms = STALL_MS;
    fault_between(kind, host, other, sim_between(10, longest_ms));
}

void fault_aim(int host)
{
    if (sim.aims && one_in(sim.aim_one_in)) {
        sim.aims--;
        fault_by_chance(host);
    }
}
