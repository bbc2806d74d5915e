/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps of a roll-out. See rollout.h; what is worse is in rollout_judge.c.
 */
#include "policies/config/rollout.h"

#include "gtm/base/str.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LATE_MS 1500u /* a canary reports at least once a second */

const struct policy_rollout_part *policy_rollout_part(const struct policy_rollout *rollout,
                                                      const char *node)
{
    for (size_t i = 0; i < rollout->parts_count; i++)
        if (strcmp(rollout->parts[i].node, node) == 0)
            return &rollout->parts[i];
    return NULL;
}

void policy_rollout_take_back(struct policy_rollout *rollout, const char *fmt, ...)
{
    GTM_VSNPRINTF(rollout->why, sizeof(rollout->why), fmt);
    rollout->state = POLICY_ROLLOUT_BACK;
}

void policy_rollout_follow(struct policy_rollout *rollout, const struct policy_rollout *before)
{
    if (before->state != POLICY_ROLLOUT_BACK)
        return;
    memcpy(rollout->failed_on, before->failed_on, sizeof(rollout->failed_on));
    memcpy(rollout->region, before->region, sizeof(rollout->region));
}

bool policy_rollout_answers(const struct policy_rollout *rollout,
                            const struct policy_rollout_here *here)
{
    const struct policy_rollout_part *part = policy_rollout_part(rollout, here->node);
    if (!part || part->from == POLICY_ROLLOUT_PASSED || part->started_ms != here->started_ms ||
        here->served_rev >= rollout->rev)
        return false;
    if (rollout->state == POLICY_ROLLOUT_PASSED)
        return here->cur_rev == rollout->rev;
    return policy_rollout_runs(rollout) && part->from <= rollout->state &&
           here->cur_rev == rollout->base_rev && here->unheard_ms < POLICY_ROLLOUT_SILENT_MS;
}

bool policy_rollout_yields(struct policy_rollout_standing own, struct policy_rollout_standing other)
{
    return own.faulty && (other.rev > own.rev || (other.rev == own.rev && !other.faulty));
}

bool policy_rollout_stands_aside(size_t ahead, size_t servers)
{
    return ahead > 0 && ahead * 2 >= servers;
}

/* --- who takes part --- */

static bool has_spoken(const struct policy_rollout *r, const struct policy_rollout_server *server)
{
    return server->able && strcmp(server->report.sha256, r->sha256) == 0 &&
           server->report.started_ms == server->started_ms;
}

static bool in_majority(const struct policy_rollout_world *world, const char *region)
{
    size_t there = 0;
    for (size_t i = 0; i < world->servers_count; i++)
        there += strcmp(world->servers[i].region, region) == 0;
    return there * 2 > world->servers_count;
}

static bool is_sound(const struct policy_rollout_server *server)
{
    return !server->drained && !server->faulty;
}

/* Only users prove something, so a faulty node that has them is tried until it is lost. What was
 * wrong with a revision may show in one region only, so the next one begins there. The rest is what
 * the cluster would miss, and who answers the operator. */
static unsigned fitness(const struct policy_rollout *r, const struct policy_rollout_world *world,
                        const struct policy_rollout_server *server)
{
    bool lost = strcmp(server->name, r->failed_on) == 0;
    bool proves =
        server->report.before.answers >= POLICY_ROLLOUT_ANSWERS_MIN && !(lost && server->faulty);
    bool retries = r->parts_count == 0 && strcmp(server->region, r->region) == 0;
    return (server->drained ? 0 : 128u) + (proves ? 64u : 0) + (server->faulty ? 0 : 32u) +
           (lost ? 0 : 16u) + (retries ? 8u : 0) + (in_majority(world, server->region) ? 0 : 4u) +
           (server->leads ? 0 : 2u) + (strcmp(server->name, r->origin) == 0 ? 0 : 1u);
}

/* The fittest that has no part yet; with a region, only a sound one there.
 * NULL: none is left. */
static const struct policy_rollout_server *enlist(struct policy_rollout *r,
                                                  const struct policy_rollout_world *world,
                                                  const char *region,
                                                  enum policy_rollout_state from)
{
    const struct policy_rollout_server *best = NULL;
    unsigned most = 0;
    for (size_t i = 0; i < world->servers_count; i++) {
        const struct policy_rollout_server *server = &world->servers[i];
        if (!has_spoken(r, server) || policy_rollout_part(r, server->name) ||
            (region && (strcmp(server->region, region) != 0 || !is_sound(server))))
            continue;
        unsigned fit = fitness(r, world, server);
        if (!best || fit > most) {
            best = server;
            most = fit;
        }
    }
    if (!best || r->parts_count == POLICY_ROLLOUT_PARTS_MAX)
        return NULL;
    struct policy_rollout_part *part = &r->parts[r->parts_count++];
    *part = (struct policy_rollout_part){.started_ms = best->started_ms, .from = from};
    memcpy(part->node, best->name, sizeof(part->node));
    return best;
}

/* A lost region stays registered for a while. A node that cannot be a canary is not asked. */
static size_t alive(const struct policy_rollout *r, const struct policy_rollout_world *world)
{
    size_t count = 0;
    for (size_t i = 0; i < world->servers_count; i++)
        count += !world->servers[i].able || has_spoken(r, &world->servers[i]);
    return count;
}

static size_t in_service(const struct policy_rollout *r, const struct policy_rollout_world *world)
{
    size_t count = 0;
    for (size_t i = 0; i < world->servers_count; i++)
        count += is_sound(&world->servers[i]) &&
                 (!world->servers[i].able || has_spoken(r, &world->servers[i]));
    return count;
}

/* Never more than half of the name servers: the others are what resolvers go on with. */
static bool choose(struct policy_rollout *r, const struct policy_rollout_world *world)
{
    enum policy_rollout_state first = r->conf.node ? POLICY_ROLLOUT_NODE : POLICY_ROLLOUT_REGION;
    const struct policy_rollout_server *canary = enlist(r, world, NULL, first);
    if (!canary)
        return false;
    memcpy(r->region, canary->region, sizeof(r->region));
    while (r->conf.region && r->parts_count < in_service(r, world) / 2 &&
           r->parts_count < POLICY_ROLLOUT_CANARIES_MAX)
        if (!enlist(r, world, r->region, POLICY_ROLLOUT_REGION))
            break;
    for (unsigned i = 0; i < POLICY_ROLLOUT_COMPARED_MAX; i++)
        enlist(r, world, NULL, POLICY_ROLLOUT_PASSED);
    r->state = first;
    r->failed_on[0] = '\0';
    return true;
}

static bool ask(struct policy_rollout *r, const struct policy_rollout_world *world)
{
    bool all = alive(r, world) == world->servers_count;
    if ((all || world->step_ms >= POLICY_ROLLOUT_ASK_MS) && choose(r, world))
        return true;
    if (world->step_ms < POLICY_ROLLOUT_SILENT_MS)
        return false;
    r->untried = true;
    policy_rollout_take_back(r, "no name server offered to try it within %u s",
                             POLICY_ROLLOUT_SILENT_MS / 1000);
    return true;
}

/* --- a step --- */

static const struct policy_rollout_server *server_of(const struct policy_rollout_world *world,
                                                     const struct policy_rollout_part *part)
{
    for (size_t i = 0; i < world->servers_count; i++)
        if (strcmp(world->servers[i].name, part->node) == 0)
            return &world->servers[i];
    return NULL;
}

static bool fares_worse(const struct policy_rollout *r, const struct policy_rollout_world *world,
                        const struct policy_rollout_server *canary,
                        char ret_why[POLICY_ROLLOUT_WHY_BYTES])
{
    const struct policy_rollout_report *others[POLICY_ROLLOUT_PARTS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < r->parts_count; i++) {
        const struct policy_rollout_server *other =
            r->parts[i].from == POLICY_ROLLOUT_PASSED ? server_of(world, &r->parts[i]) : NULL;
        if (other && has_spoken(r, other) && other->silent_ms < POLICY_ROLLOUT_SILENT_MS)
            others[count++] = &other->report;
    }
    return policy_rollout_worse(&canary->report, others, count, r->judged, ret_why);
}

/* True: it is taken back. */
static bool fails(struct policy_rollout *r, const struct policy_rollout_world *world,
                  const struct policy_rollout_part *part)
{
    const struct policy_rollout_server *canary = server_of(world, part);
    char why[POLICY_ROLLOUT_WHY_BYTES];
    bool spoke = canary && has_spoken(r, canary);
    bool serves = spoke && canary->report.step == r->state && canary->report.served_ms > 0;
    bool refuses = spoke && canary->report.refusal[0];
    bool worse = serves && fares_worse(r, world, canary, why);
    if (!canary)
        policy_rollout_take_back(r, "node %s is gone since it was chosen as a canary", part->node);
    else if (canary->started_ms != part->started_ms)
        policy_rollout_take_back(r, "node %s has restarted since it was chosen as a canary",
                                 part->node);
    else if (refuses)
        policy_rollout_take_back(r, "node %s %s", part->node, canary->report.refusal);
    else if (canary->silent_ms >= POLICY_ROLLOUT_SILENT_MS &&
             world->step_ms >= POLICY_ROLLOUT_SILENT_MS)
        policy_rollout_take_back(r, "node %s has not reported for %u s", part->node,
                                 POLICY_ROLLOUT_SILENT_MS / 1000);
    else if (!serves && world->step_ms >= POLICY_ROLLOUT_LOAD_MS)
        policy_rollout_take_back(r, "node %s has not loaded it within %u minutes", part->node,
                                 POLICY_ROLLOUT_LOAD_MS / 60000);
    else if (worse)
        policy_rollout_take_back(r, "node %s %s", part->node, why);
    /* A canary that has caught the revision must get the chance to catch it again. */
    if (r->state == POLICY_ROLLOUT_BACK && !refuses && !worse)
        memcpy(r->failed_on, part->node, sizeof(r->failed_on));
    return r->state == POLICY_ROLLOUT_BACK;
}

static void drop_part(struct policy_rollout *r, size_t at)
{
    r->parts_count--;
    memmove(&r->parts[at], &r->parts[at + 1], (r->parts_count - at) * sizeof(r->parts[0]));
}

static bool has_later_step(const struct policy_rollout *r, const struct policy_rollout_part *part)
{
    return part->from > r->state && part->from != POLICY_ROLLOUT_PASSED;
}

static bool is_lost(const struct policy_rollout_world *world,
                    const struct policy_rollout_part *part)
{
    const struct policy_rollout_server *server = server_of(world, part);
    return !server || server->started_ms != part->started_ms ||
           (server->silent_ms >= POLICY_ROLLOUT_SILENT_MS &&
            world->step_ms >= POLICY_ROLLOUT_SILENT_MS);
}

/* Once its step has begun, a canary's death is blamed on the revision. Silence is counted from the
 * beginning of the first step at the earliest. */
static bool awaits_later_canary(const struct policy_rollout *r,
                                const struct policy_rollout_world *world)
{
    for (const struct policy_rollout_part *part = r->parts; part < r->parts + r->parts_count;
         part++)
        if (has_later_step(r, part) && !is_lost(world, part) &&
            (server_of(world, part)->silent_ms >= LATE_MS || world->step_ms < LATE_MS))
            return world->step_ms < (uint64_t)r->conf.wait_ms + POLICY_ROLLOUT_LOAD_MS;
    return false;
}

/* A canary that is lost before its step has never served the revision, so it says nothing about it.
 * Returns whether a canary of a later step is left. */
static bool keep_later_canaries(struct policy_rollout *r, const struct policy_rollout_world *world)
{
    bool left = false;
    for (size_t i = r->parts_count; i-- > 0;) {
        if (has_later_step(r, &r->parts[i]) && is_lost(world, &r->parts[i]))
            drop_part(r, i);
        else
            left |= has_later_step(r, &r->parts[i]);
    }
    return left;
}

/* Drops a canary that has given up for a fault of its own. Parts stand in the order of their
 * fitness, so the next one takes the place of the first. False: it has not given up so. */
static bool replace(struct policy_rollout *r, const struct policy_rollout_world *world, size_t at)
{
    const struct policy_rollout_part gone = r->parts[at];
    const struct policy_rollout_server *canary = server_of(world, &gone);
    if (!canary || !has_spoken(r, canary) || !canary->report.own_fault)
        return false;
    if (r->parts_count == 1) {
        r->untried = true;
        policy_rollout_take_back(r, "no name server could try it: node %s %s", gone.node,
                                 canary->report.refusal);
        return true;
    }
    drop_part(r, at);
    const struct policy_rollout_server *next = server_of(world, &r->parts[0]);
    if (at == 0)
        r->parts[0].from = gone.from;
    if (next)
        memcpy(r->region, next->region, sizeof(r->region));
    return true;
}

/* Of all canaries of a step together. */
struct sum {
    size_t canaries, done;
    uint64_t answers, misses, answers_before, misses_before;
    uint32_t latency_us, latency_before_us; /* of the slowest */
    bool users;
};

static void add(struct sum *sum, const struct policy_rollout_report *report)
{
    sum->done++;
    sum->answers += report->since.answers;
    sum->answers_before += report->before.answers;
    sum->users = sum->users || report->since.answers >= POLICY_ROLLOUT_ANSWERS_MIN;
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++) {
        sum->misses += report->since.misses[m];
        sum->misses_before += report->before.misses[m];
    }
    if (report->before.latency_us && report->since.latency_us > sum->latency_us) {
        sum->latency_us = report->since.latency_us;
        sum->latency_before_us = report->before.latency_us;
    }
}

static void tell(struct policy_rollout *r, const struct sum *sum)
{
    char before[48] = "", latency[80] = "latency unknown";
    if (sum->answers_before >= POLICY_ROLLOUT_ANSWERS_MIN)
        snprintf(before, sizeof(before), " (before %.1f %%)",
                 100.0 * (double)sum->misses_before / (double)sum->answers_before);
    if (sum->latency_us)
        snprintf(latency, sizeof(latency), "latency %.2f ms (before %.2f ms)",
                 sum->latency_us / 1000.0, sum->latency_before_us / 1000.0);
    const char *spared =
        r->judged >= POLICY_ROLLOUT_MISSES ? ""
        : r->judged > POLICY_ROLLOUT_REFUSED
            ? "; it removes names, so it is not judged by NXDOMAIN or empty answers"
            : "; it removes a zone, so of errors it is judged by SERVFAIL only";
    if (sum->users)
        snprintf(r->found[r->state], sizeof(r->found[0]),
                 "%" PRIu64 " answers, %.1f %% errors or empty%s, %s%s", sum->answers,
                 100.0 * (double)sum->misses / (double)sum->answers, before, latency, spared);
    else
        snprintf(r->found[r->state], sizeof(r->found[0]),
                 "%" PRIu64 " answers: the canary nodes got too few queries, so this proved "
                 "nothing except that the revision loads; %s",
                 sum->answers, latency);
    r->proved = r->proved || sum->users;
}

/* Canaries of earlier steps prove themselves anew in each: one that died late is not missed. */
static bool watch(struct policy_rollout *r, const struct policy_rollout_world *world)
{
    struct sum sum = {0};
    for (size_t i = 0; i < r->parts_count; i++) {
        const struct policy_rollout_part *part = &r->parts[i];
        if (part->from > r->state)
            continue;
        if (replace(r, world, i) || fails(r, world, part))
            return true;
        const struct policy_rollout_server *canary = server_of(world, part);
        sum.canaries++;
        if (canary && has_spoken(r, canary) && canary->report.step == r->state &&
            canary->report.served_ms >= r->conf.wait_ms)
            add(&sum, &canary->report);
    }
    if (sum.canaries == 0) {
        policy_rollout_take_back(r, "its record in etcd names no canary node");
        return true;
    }
    if (sum.done < sum.canaries || awaits_later_canary(r, world))
        return false;
    tell(r, &sum);
    r->state = keep_later_canaries(r, world) ? POLICY_ROLLOUT_REGION : POLICY_ROLLOUT_PASSED;
    return true;
}

bool policy_rollout_step(struct policy_rollout *rollout, const struct policy_rollout_world *world)
{
    if (!policy_rollout_runs(rollout))
        return false;
    if (world->base_stands)
        return rollout->state == POLICY_ROLLOUT_ASKING ? ask(rollout, world)
                                                       : watch(rollout, world);
    rollout->ordered = world->cur_rev != rollout->base_rev;
    if (rollout->ordered)
        policy_rollout_take_back(
            rollout, "revision %" PRId64 " was activated meanwhile, by a restore or by hand",
            world->cur_rev);
    else
        policy_rollout_take_back(rollout, "its manifest in etcd is gone or was changed");
    return true;
}
