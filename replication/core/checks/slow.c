/* SPDX-License-Identifier: Apache-2.0
 *
 * See slow.h.
 */
#include "replication/core/checks/slow.h"

#include "replication/core/checks/preflight.h"
#include "replication/core/core_int.h"
#include "replication/core/failover/local.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define FASTER    10u     /* times, for a target's disk */
#define RECENT_MS 10000.0 /* the time constants of the two throughputs */
#define USUAL_MS  300000.0
#define RETRY_MS  600000 /* each attempt interrupts the clients */

/* --- an agent --- */

void repl_window_add(struct repl_window *window, uint64_t took_ms, uint64_t now_ms)
{
    uint64_t seconds = now_ms / 1000 - window->second;
    uint32_t ms = !took_ms ? 1 : took_ms < UINT32_MAX ? (uint32_t)took_ms : UINT32_MAX;
    window->second = now_ms / 1000;
    memmove(window->latest_ms + 1, window->latest_ms, sizeof(window->latest_ms) - sizeof(ms));
    window->latest_ms[0] = ms;
    for (uint64_t i = 0; i < seconds && i * 1000 < took_ms + 500 && i * 1000 < REPL_STALL_MS; i++) {
        memmove(window->ms + 1, window->ms, sizeof(window->ms) - sizeof(*window->ms));
        window->ms[0] = ms;
    }
}

static int longest_first(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x < y) - (x > y);
}

struct repl_timing repl_window_timing(const struct repl_window *window)
{
    struct repl_window sorted = *window;
    qsort(sorted.ms, REPL_WINDOW_SECONDS, sizeof(*sorted.ms), longest_first);
    return (struct repl_timing){sorted.ms[REPL_WINDOW_SECONDS / 2 - 1],
                                sorted.ms[REPL_WINDOW_SECONDS / 4 - 1], window->ms[0]};
}

uint32_t repl_window_severe_ms(const struct repl_window *window, uint32_t limit_ms,
                               uint64_t pending_ms)
{
    uint64_t least_ms = limit_ms > REPL_SEVERE_MS / 4 ? (uint64_t)4 * limit_ms : REPL_SEVERE_MS;
    uint64_t sum_ms = 0, shortest_ms = UINT32_MAX;
    for (int i = pending_ms >= least_ms ? -1 : 0; i < 3 && sum_ms < 3 * least_ms; i++) {
        uint64_t ms = i < 0 ? pending_ms : window->latest_ms[i];
        if (ms < least_ms)
            return 0;
        sum_ms += ms < 2 * least_ms ? ms : 2 * least_ms;
        shortest_ms = ms < shortest_ms ? ms : shortest_ms;
        if (i == 1 && pending_ms < least_ms && pending_ms >= limit_ms)
            sum_ms += pending_ms; /* after two such flushes, a slow one shows that it goes on */
    }
    return (uint32_t)shortest_ms;
}

bool repl_throughput_note(struct repl_throughput *rate, uint64_t bytes, bool slow,
                          unsigned least_per_s, uint64_t now_ms)
{
    /* A sum over processes dips while one of them ends. */
    bytes = bytes > rate->bytes ? bytes : rate->bytes;
    double ms = (double)(now_ms - rate->at_ms), more = (double)(bytes - rate->bytes) * 1000;
    bool known = rate->at_ms != 0;
    if (known)
        rate->recent = (rate->recent * RECENT_MS + more) / (RECENT_MS + ms);
    if (known && !slow)
        rate->usual = (rate->usual * USUAL_MS + more) / (USUAL_MS + ms);
    rate->bytes = bytes;
    rate->at_ms = now_ms;
    return !known || (rate->recent >= least_per_s && rate->recent >= rate->usual / 2);
}

/* --- a controller --- */

uint32_t repl_slow_disks(const struct repl_view *view)
{
    uint32_t slow = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] &&
            view->reports[m]->latency.flush.median_ms >= repl_slow_ms(view->spec))
            slow |= repl_bit(m);
    return slow;
}

/* One late report must not end the problem. A move needs fresh ones. */
static const struct repl_latency *latency_of(const struct repl_view *view, int member)
{
    static const struct repl_latency unknown;
    const struct repl_report *report = view->reports[member];
    return report && report->epoch == view->own->epoch && view->heard_ms[member] &&
                   view->now_ms - view->heard_ms[member] <= REPL_OVERDUE_MS
               ? &report->latency
               : &unknown;
}

/* The standbys with a slow stream, if commits wait for them and the primary's end is at fault.
 * One slow stream does not show which end that is, and a good one to another region clears it. */
static uint32_t slow_links(const struct repl_view *view)
{
    struct repl_quorum quorum = view->sync->database;
    uint32_t slow = 0, good = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        uint32_t ms = latency_of(view, m)->link.median_ms;
        if (ms >= repl_link_limit_ms(repl_slow_ms(view->spec)))
            slow |= repl_bit(m);
        else if (ms)
            good |= repl_bit(m);
    }
    return repl_count(slow) > 1 && repl_count(quorum.voters & ~slow) < quorum.acks &&
                   !(good & ~repl_region_members(view->spec, view->own->member))
               ? slow
               : 0;
}

enum repl_slowness repl_slowness(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    if (view->own->member < 0 || view->own->state != REPL_ACTIVE)
        return REPL_NOT_SLOW;
    const struct repl_latency *primary = latency_of(view, view->own->member);
    const char *name = repl_member_name(view->spec, view->own->member);
    uint32_t limit_ms = repl_slow_ms(view->spec), links = slow_links(view);
    char set[REPL_SET_BYTES];
    if (primary->flush.median_ms >= limit_ms) {
        repl__fmt(out,
                  "the disk of %s takes %" PRIu32 " ms for a flush (the limit is %" PRIu32 " ms)",
                  name, primary->flush.median_ms, limit_ms);
        return REPL_SLOW_DISK;
    }
    if (links) {
        repl__fmt(out,
                  "packet loss or delay holds up the commits of %s for over %" PRIu32
                  " ms on their way to %s",
                  name, repl_link_limit_ms(limit_ms), repl_set_text(view->spec, links, set));
        return REPL_SLOW_LINK;
    }
    if (primary->commit.median_ms < limit_ms)
        return REPL_NOT_SLOW;
    repl__fmt(out, "%s takes %" PRIu32 " ms for a local commit (the limit is %" PRIu32 " ms)", name,
              primary->commit.median_ms, limit_ms);
    return REPL_SLOW_SERVER;
}

bool repl_slow_but_idle(const struct repl_view *view)
{
    return repl_slowness(view, NULL) == REPL_SLOW_DISK &&
           latency_of(view, view->own->member)->commit.last_ms == REPL_IDLE_COMMIT_MS;
}

/* Not by the median, which may lag behind the primary's when all members turn slow together. */
static bool is_within(struct repl_timing timing, uint32_t ms)
{
    return timing.high_ms <= ms && timing.last_ms <= ms;
}

/* The standbys that are much faster, and whose commits would not wait for a slow member either. */
static uint32_t faster_standbys(const struct repl_world *world, enum repl_slowness cause)
{
    const struct repl_view *view = world->view;
    char why[REPL_TEXT_BYTES];
    int from = view->own->member;
    const struct repl_latency *primary = latency_of(view, from);
    uint32_t limit_ms = repl_slow_ms(view->spec), healthy = 0, faster = 0;
    uint32_t present = repl__present(view) & ~repl_bit(from);
    for (uint32_t set = present; set; set &= set - 1) {
        int m = __builtin_ctz(set);
        const struct repl_latency *its = latency_of(view, m);
        /* Only its path to etcd shows that the whole network is not as bad. */
        bool reachable = its->store.median_ms && its->store.high_ms <= REPL_FRESH_MS / 2 &&
                         (uint64_t)view->reports[m]->commit_ms + its->store.median_ms <=
                             (uint64_t)its->link.median_ms + limit_ms;
        if (!is_within(its->flush, limit_ms / 2) || (cause == REPL_SLOW_LINK && !reachable))
            continue;
        healthy |= repl_bit(m);
        bool better =
            cause != REPL_SLOW_DISK ||
            (its->flush.median_ms && is_within(its->flush, primary->flush.median_ms / FASTER));
        if (better && view->reports[m]->db.upstream == from && !view->reports[m]->db.wal_gone &&
            (cause == REPL_SLOW_LINK || repl__replay_ms(view, m) < REPL_OVERDUE_MS))
            faster |= repl_bit(m);
    }
    faster &= ~repl__on_drained_hosts(world);
    faster &= repl__candidates(view, from) & (cause == REPL_SLOW_LINK ? slow_links(view) : present);
    for (uint32_t set = faster; set; set &= set - 1) {
        struct repl_quorum then =
            repl_quorum_of(view->spec, __builtin_ctz(set), present | repl_bit(from));
        if (repl_count(then.voters & healthy) < then.acks ||
            (world->has_headroom &&
             world->has_headroom(world->headroom_ctx,
                                 view->spec->members[__builtin_ctz(set)].region,
                                 why) == REPL_GATE_BLOCKED))
            faster &= ~repl_bit(__builtin_ctz(set));
    }
    return faster;
}

bool repl_slow_any_target(const struct repl_world *world)
{
    const struct repl_view *view = world->view;
    int from = view->own->member;
    return !(repl__candidates(view, from) & ~repl_bit(from) &
             ~faster_standbys(world, repl_slowness(view, NULL)));
}

/* What speaks against an automatic move, apart from its plan; NULL: nothing. */
static const char *why_no_move(const struct repl_view *view, enum repl_slowness cause, int to)
{
    const struct repl_own *own = view->own;
    if (to < 0)
        return "no standby is known to commit much faster, outside drained or full regions";
    if (repl_slow_but_idle(view))
        return "no client is writing";
    if (!view->spec->slow_commit_ms &&
        (!view->spec->automatic || latency_of(view, own->member)->flush.median_ms < REPL_SEVERE_MS))
        return "failover.slow_commit is not set";
    if (cause == REPL_SLOW_SERVER)
        return "neither its disk nor its link is known to be the cause";
    if (cause == REPL_SLOW_LINK && (slow_links(view) & ~repl__present(view)))
        return "the report of a standby is overdue";
    const struct repl_report *witness =
        repl_fresh_report(view, cause == REPL_SLOW_DISK ? own->member : to);
    if (witness && witness->latency.loaded)
        return "the database's own load may be the cause, and would follow it";
    if (!witness ||
        (cause == REPL_SLOW_DISK
             ? witness->latency.flush.last_ms < repl_slow_ms(view->spec)
             : witness->latency.link.last_ms < repl_link_limit_ms(view->spec->slow_commit_ms)))
        return "it may have just recovered";
    if (own->slow_move_ms > own->cool_since_ms &&
        llabs(view->wall_ms - own->slow_move_ms) < RETRY_MS)
        return "an attempt was given up in the last ten minutes";
    return NULL;
}

bool repl_slow_move(const struct repl_world *world, struct repl_request *ret,
                    char why[REPL_TEXT_BYTES])
{
    const struct repl_view *view = world->view;
    enum repl_slowness cause = repl_slowness(view, NULL);
    int to = cause ? repl__preferred(view, faster_standbys(world, cause), true) : REPL_NOBODY;
    /* A clean stop takes dozens of flushes, and fencing by quorum none on the old primary. But a
     * database in memory hands over without its disk, and only that way without a loss. */
    bool planned = repl_traits(view->spec)->in_memory;
    *ret = (struct repl_request){.machine = planned ? &repl_switchover : &repl_failover,
                                 .to = to < 0 ? NULL : view->spec->members[to].name,
                                 .by = "gtmd",
                                 .reason = "the primary is slow",
                                 .automatic = true,
                                 .slow = true};
    const char *reason = why_no_move(view, cause, to);
    if (reason)
        return repl__refuse(why, "%s", reason);
    struct repl_plan plan;
    repl_plan(world, ret, &plan);
    if (plan.blocked)
        reason = repl_blocking_gate(&plan)->text;
    if (!reason && planned && world->refusing_rules && world->refusing_rules[0])
        reason = "a rule forbids planned moves: gtmctl rule list";
    if (!reason && !planned && !repl__can_seal(view, repl__present(view) & ~repl_bit(plan.from)))
        reason = "only the primary is sure to hold every write";
    if (!reason && (!plan.lossless || repl_move_loses(view, to, planned)))
        reason = "the move could lose data, as its dry run shows";
    repl__fmt(why, "%s", reason ? reason : "no controller has started the move yet");
    return !reason;
}
