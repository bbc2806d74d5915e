/* SPDX-License-Identifier: Apache-2.0
 *
 * A name server: its users, what a poisoned revision does to it, and the part of
 * gtm/cluster/rollout and of an apply, played. Mutants are here too, as lies to the machine.
 */
#include "tests/sim/rollout/world.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

bool node_runs(const struct node *node)
{
    return sim.now >= node->dead_until && sim.now >= node->frozen_until;
}

static bool can_load(const struct node *node)
{
    return node->sickness == WELL || node->sickness >= SILENT;
}

bool node_is_faulty(const struct node *node)
{
    return !can_load(node) && node->sickness != NEARLY_FULL && sim.now >= node->sick_since + 2000;
}

void node_start(struct node *node)
{
    node->started_ms = (int64_t)sim.now;
    node->dead_until = node->frozen_until = node->copy_due = 0;
    node->tried = node->loading = NULL;
    node->record = (struct policy_rollout){0};
    node->record_revision = GTM_STORE_ABSENT;
    node->report = (struct policy_rollout_report){0};
    node->lately = (struct policy_rollout_sample){0};
}

/* --- users --- */

static void serve(struct node *node)
{
    enum poison poison = node->tried ? node->tried->poison : FINE;
    double nxdomain = sim.usual_misses + (sim.now < sim.flood_until ? 0.4 : 0);
    for (unsigned i = 0; i < node->answers_per_tick; i++) {
        bool fails = poison == SERVFAILS && sim_below(2);
        bool missing = !fails && sim_below(1000) < 1000 * nxdomain;
        struct policy_rollout_sample *both[] = {&node->lately, &node->since};
        for (size_t k = 0; k < 2; k++) {
            both[k]->answers++;
            both[k]->misses[POLICY_ROLLOUT_SERVFAIL] += fails;
            both[k]->misses[POLICY_ROLLOUT_NXDOMAIN] += missing;
        }
    }
    if ((poison != CRASHES && poison != HANGS) ||
        sim.now - node->tried_since < node->tried->after_ms)
        return;
    node->tried = NULL; /* a watchdog ends the one that hangs */
    node->dead_until = sim.now + (poison == HANGS ? 20000 : 1 + sim_below(3000));
}

/* --- its part --- */

static int64_t started_of(const struct node *node)
{
    const struct policy_rollout_part *part = policy_rollout_part(&node->record, node->name);
    return sim.mutant == M_FORGIVES_RESTARTS && part ? part->started_ms : node->started_ms;
}

static void count_anew(struct node *node)
{
    node->since = (struct policy_rollout_sample){0};
    node->tally = (struct policy_rollout_tally){0};
}

static void answer_or_not(struct node *node)
{
    struct policy_rollout_report *report = &node->report;
    struct policy_rollout_here here = {node->name, started_of(node), store_cur(&node->copy)->rev,
                                       node->in_force->rev,
                                       sim.mutant == M_NO_DEADLINE ? 0 : sim.now - node->heard_ms};
    if (report->refusal[0] || !policy_rollout_answers(&node->record, &here)) {
        if (node->tried && here.unheard_ms >= POLICY_ROLLOUT_SILENT_MS) {
            snprintf(report->refusal, sizeof(report->refusal), "went back by itself");
            sights[S_ALONE]++;
        }
        node->tried = node->loading = NULL;
    } else if (!node->loading && !node->tried) {
        node->loading = store_revision_of(node->record.sha256);
        node->loaded_at = sim.now + sim_below(1500);
    } else if (node->loading && sim.now >= node->loaded_at) {
        report->own_fault = !can_load(node) && sim.mutant != M_BLAMES_REVISION;
        if (node->loading->poison == UNLOADABLE || !can_load(node))
            snprintf(report->refusal, sizeof(report->refusal), "cannot load it");
        else
            node->tried = node->loading;
        node->loading = NULL;
        node->tried_since = node->serves_ms = sim.now;
        count_anew(node);
    }
}

static void take_part(struct node *node)
{
    struct policy_rollout_report *report = &node->report;
    if (strcmp(report->sha256, node->record.sha256) != 0) {
        *report = (struct policy_rollout_report){.before = node->lately};
        report->before.latency_us = 20 + sim_below(200);
        memcpy(report->sha256, node->record.sha256, sizeof(report->sha256));
        node->tried = node->loading = NULL;
        node->heard_ms = sim.now;
        count_anew(node);
    }
    answer_or_not(node);
    if (!policy_rollout_runs(&node->record))
        return;
    if (report->step != node->record.state)
        node->serves_ms = sim.now;
    bool slow = node->tried && node->tried->poison == SLOWS && sim.mutant != M_NO_LATENCY;
    report->step = node->record.state;
    report->started_ms = started_of(node);
    report->served_ms = !node->tried              ? 0
                        : sim.mutant == M_NO_WAIT ? sim.conf.wait_ms
                                                  : sim.now - node->serves_ms;
    node->since.bursts++;
    /* A slow revision is always beyond the tolerance: three times the slowest usual time, plus 1
     * ms. */
    node->since.latency_us = (slow ? 4000 : 20) + sim_below(900);
    policy_rollout_count(report, &node->tally, &node->since, node->tried != NULL);
    if (sim.mutant == M_NO_WORST)
        memset(report->worst_permille, 0, sizeof(report->worst_permille));
    char key[32], *text = policy_rollout_report_print(report);
    snprintf(key, sizeof(key), "rollout/%td", node - sim.nodes);
    store_send(node, &(struct gtm_store_change){.key = key, .value = text, .expect = GTM_STORE_ANY},
               1);
    gtm_free(text);
}

/* --- driving --- */

static void send_record(struct node *node, const struct policy_rollout *record, int64_t expect)
{
    struct gtm_intent_next_write write;
    if (gtm_intent_next_write(&node->copy.store, record, expect, &write) == GTM_OK) {
        for (size_t i = 0; i < write.count; i++)
            if (sim.mutant == (i == 0 ? M_NO_GUARD : M_NO_CUR_GUARD))
                write.changes[i].expect = GTM_STORE_ANY;
        store_send(node, write.changes, write.count);
    }
    gtm_intent_next_write_fini(&write);
}

static void see_server(struct node *node, size_t i, struct policy_rollout_server *ret)
{
    const struct node *other = &sim.nodes[i];
    const struct key *report = &node->copy.reports[i];
    const struct policy_rollout_part *part = policy_rollout_part(&node->record, other->name);
    if (report->revision != node->report_revisions[i])
        node->others_heard_ms[i] = sim.now;
    node->report_revisions[i] = report->revision;
    *ret = (struct policy_rollout_server){
        .started_ms = node->copy.started_ms[i],
        .able = !other->older,
        .leads = i == 0,
        .drained = other->sickness == DRAINED && sim.mutant != M_BLIND_TO_DRAINS,
        .faulty = node_is_faulty(other) && sim.mutant != M_BLIND_TO_FAULTS,
        .silent_ms = sim.now - node->others_heard_ms[i]};
    snprintf(ret->name, sizeof(ret->name), "%s", other->name);
    snprintf(ret->region, sizeof(ret->region), "%s", other->region);
    struct parsed *parsed = &sim.parsed[i];
    if (report->text && report->text != parsed->text) {
        parsed->text = report->text;
        policy_rollout_report_parse(report->text, strlen(report->text), &parsed->report);
    }
    if (report->text)
        ret->report = parsed->report;
    if (sim.mutant == M_FORGIVES_RESTARTS && part)
        ret->started_ms = part->started_ms;
    if (sim.mutant == M_NO_OTHERS && part && part->from == POLICY_ROLLOUT_PASSED)
        ret->report = (struct policy_rollout_report){0};
    if (sim.mutant == M_BLIND_TO_USERS && node->record.state == POLICY_ROLLOUT_ASKING)
        ret->report.before.answers = 0;
}

static void drive(struct node *node)
{
    struct policy_rollout_server servers[NODES_MAX];
    struct policy_rollout next = node->record;
    struct gtm_store_entry manifest;
    bool origin = strcmp(node->record.origin, node->name) == 0;
    if (!store_reaches(node) || sim.now - node->looked_ms > 3000)
        node->step_ms = sim.now;
    node->looked_ms = sim.now;
    if (!policy_rollout_runs(&next) || !store_reaches(node) ||
        (sim.mutant == M_ONLY_ORIGIN && !origin))
        return;
    struct policy_rollout_world world = {.cur_rev = store_cur(&node->copy)->rev,
                                         .step_ms = sim.now - node->step_ms,
                                         .servers = servers};
    world.base_stands = world.cur_rev == next.base_rev &&
                        gtm_intent_next_manifest(&node->copy.store, &next, &manifest);
    for (size_t i = 0; i < sim.nodes_count; i++)
        if (node->copy.started_ms[i])
            see_server(node, i, &servers[world.servers_count++]);
    if (!policy_rollout_step(&next, &world)) {
        node->decided_ms = 0;
        return;
    }
    node->decided_ms = node->decided_ms ? node->decided_ms : sim.now;
    if (origin || sim.now - node->decided_ms >= 500)
        send_record(node, &next, node->record_revision);
}

void node_tick(struct node *node)
{
    if (node->dead_until && sim.now >= node->dead_until)
        node_start(node);
    if (!node_runs(node))
        return;
    serve(node);
    if (!node_runs(node))
        return;
    if (store_reaches(node) && sim.now >= node->copy_due) {
        node->copy = sim.store;
        node->copy_due = sim.now + (!sim.calm && sim_below(20) == 0 ? sim_below(3000) : 0);
        if (sim_below(4) == 0 && can_load(node))
            node->in_force = store_cur(&node->copy);
    }
    if (node->older || (sim.now / TICK_MS + (uint64_t)(node - sim.nodes)) % (LOOK_MS / TICK_MS))
        return;
    if (node->copy.next.revision != node->record_revision) {
        node->record_revision = gtm_intent_next_read(&node->copy.store, &node->record);
        node->step_ms = sim.now;
        node->decided_ms = 0;
    }
    take_part(node);
    drive(node);
}

/* --- operators --- */

static struct revision *revision_new(int64_t rev, enum poison poison)
{
    struct revision *made = &sim.revisions[sim.revisions_count++];
    *made = (struct revision){
        .rev = rev, .poison = poison, .after_ms = sim_below(sim.conf.wait_ms - 2 * TICK_MS)};
    snprintf(made->manifest, sizeof(made->manifest), "proposal %zu", sim.revisions_count);
    (void)!gtm_sha256_hex(made->manifest, strlen(made->manifest), made->sha256);
    return made;
}

void node_apply(struct node *node, enum poison poison, bool now)
{
    struct policy_rollout record = {0};
    struct gtm_intent_next_write write = {.count = 0};
    struct gtm_store_change changes[6];
    char key[GTM_MANIFEST_KEY_BYTES];
    int64_t base = store_cur(&node->copy)->rev;
    int64_t expect = node->older ? 0 : gtm_intent_next_read(&node->copy.store, &record);
    bool runs = policy_rollout_runs(&record);
    now = now || node->older;
    sights[S_REFUSED] += runs && !now;
    if ((runs && !now) || sim.revisions_count == REVISIONS_MAX)
        return;
    int64_t last = record.rev > base && sim.mutant != M_NUMBERS_AGAIN ? record.rev : base;
    const struct revision *made = revision_new(last + 1, now ? FINE : poison);
    if (!now) {
        const struct policy_rollout before = record;
        record = (struct policy_rollout){
            .rev = made->rev, .base_rev = base, .conf = sim.conf, .judged = POLICY_ROLLOUT_MISSES};
        memcpy(record.sha256, made->sha256, sizeof(record.sha256));
        policy_rollout_follow(&record, &before);
        snprintf(record.origin, sizeof(record.origin), "%s", node->name);
    } else if (runs) {
        policy_rollout_take_back(&record, "overtaken");
        record.ordered = true;
    }
    if (!now || runs)
        (void)!gtm_intent_next_write(&node->copy.store, &record, expect, &write);
    size_t count = write.count;
    memcpy(changes, write.changes, count * sizeof(*changes));
    changes[count++] = (struct gtm_store_change){
        .key = gtm_manifest_key(made->rev, key), .value = made->manifest, .expect = GTM_STORE_ANY};
    changes[count++] = (struct gtm_store_change){
        .key = GTM_INTENT_CUR_KEY,
        .value = now ? store_keep(gtm_intent_cur_print(made->rev, made->sha256, 1))
                     : node->copy.cur.text,
        .expect = node->copy.cur.revision};
    store_send(node, changes, count);
    gtm_intent_next_write_fini(&write);
}

void node_abort(struct node *node)
{
    struct policy_rollout record;
    int64_t expect = gtm_intent_next_read(&node->copy.store, &record);
    if (node->older || !policy_rollout_runs(&record))
        return;
    policy_rollout_take_back(&record, "aborted");
    record.ordered = true;
    send_record(node, &record, expect);
}
