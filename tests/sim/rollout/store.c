/* SPDX-License-Identifier: Apache-2.0
 *
 * etcd with the few keys of a roll-out: commits that come late, leases, and what must hold of every
 * commit.
 */
#include "tests/sim/rollout/world.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *store_keep(char *text)
{
    void *items = sim.texts;
    int rc = gtm_grow(&items, &sim.texts_cap, sim.texts_count + 1, sizeof(*sim.texts));
    gtm_invariant(text && !rc, "the simulator has memory");
    sim.texts = items;
    return sim.texts[sim.texts_count++] = text;
}

static struct key *key_of(const struct copy *from, const char *name)
{
    struct copy *copy = (struct copy *)(uintptr_t)from;
    if (strcmp(name, GTM_INTENT_CUR_KEY) == 0)
        return &copy->cur;
    if (strcmp(name, GTM_INTENT_NEXT_KEY) == 0)
        return &copy->next;
    long n = strtol(strrchr(name, '/') + 1, NULL, 10);
    return name[0] == 'i' ? &copy->manifests[n] : &copy->reports[n];
}

static int get(const struct gtm_store *store, const char *name, struct gtm_store_entry *ret)
{
    const struct key *key = key_of((const struct copy *)store, name);
    if (!key->text)
        return GTM_ENOTFOUND;
    *ret = (struct gtm_store_entry){name, key->text, strlen(key->text), key->revision};
    return GTM_OK;
}

struct revision *store_revision_of(const char *sha256)
{
    for (size_t i = 0; i < sim.revisions_count; i++)
        if (strcmp(sim.revisions[i].sha256, sha256) == 0)
            return &sim.revisions[i];
    return NULL;
}

struct revision *store_cur(const struct copy *copy)
{
    for (size_t i = sim.revisions_count; i-- > 0;) /* it is mostly one of the last */
        if (strstr(copy->cur.text, sim.revisions[i].sha256))
            return &sim.revisions[i];
    abort();
}

void store_start(void)
{
    static const struct gtm_store_ops ops = {.get = get};
    struct revision *first = &sim.revisions[sim.revisions_count++];
    *first = (struct revision){.manifest = "first", .rev = 1};
    (void)!gtm_sha256_hex(first->manifest, strlen(first->manifest), first->sha256);
    sim.store_revision = 1;
    sim.store.store.ops = &ops;
    sim.store.manifests[1] = (struct key){first->manifest, 1};
    sim.store.cur = (struct key){store_keep(gtm_intent_cur_print(1, first->sha256, 1)), 1};
}

void store_end(void)
{
    for (size_t i = 0; i < sim.texts_count; i++)
        gtm_free(sim.texts[i]);
    gtm_free(sim.texts);
}

bool store_reaches(const struct node *node)
{
    return sim.now >= sim.store_away_until && sim.now >= node->cut_until;
}

void store_send(struct node *from, const struct gtm_store_change *changes, size_t count)
{
    struct flight *flight = sim.flights;
    while (flight < sim.flights + FLIGHTS_MAX && flight->at)
        flight++;
    if (flight == sim.flights + FLIGHTS_MAX || !store_reaches(from))
        return;
    bool report = changes[0].key[0] == 'r'; /* a node has one under way: they keep their order */
    uint64_t late_ms = !report && !sim.calm && sim_below(4) == 0 ? sim_below(4000) : 0;
    *flight = (struct flight){
        .at = sim.now + 1 + late_ms, .from = from, .started_ms = from->started_ms, .count = count};
    for (size_t i = 0; i < count; i++) {
        flight->changes[i] = changes[i];
        flight->changes[i].key = store_keep(gtm_strdup(changes[i].key));
        if (changes[i].value)
            flight->changes[i].value = store_keep(gtm_strdup(changes[i].value));
    }
}

/* --- what must hold --- */

/* In a calm world all other nodes are well. */
static void check_choice(const struct policy_rollout *record)
{
    for (const struct node *node = sim.nodes; node < sim.nodes + sim.nodes_count; node++) {
        const struct policy_rollout_part *part = policy_rollout_part(record, node->name);
        bool chosen = part && part->from != POLICY_ROLLOUT_PASSED;
        bool needed = !sim.all_have_users && node->answers_per_tick > 0;
        if (sim.now <= node->sick_since + 3000)
            continue;
        if (chosen && (node->sickness == DRAINED || (node_is_faulty(node) && !needed)))
            sim_fail(SPARED, "%s is chosen as a canary", node->name);
        if (!chosen && needed && node_is_faulty(node))
            sim_fail(SPARED, "only %s has users, and is no canary", node->name);
    }
}

static void check_record(const struct copy *before, const struct node *by)
{
    struct policy_rollout was, now;
    gtm_intent_next_read(&before->store, &was);
    gtm_intent_next_read(&sim.store.store, &now);
    struct revision *revision = store_revision_of(now.sha256);
    if (sim.trace)
        printf("%7" PRIu64 " %s: revision %" PRId64 " (poison %d) %s %s\n", sim.now, by->name,
               now.rev, revision->poison, policy_rollout_state_words[now.state], now.why);
    bool replaces = now.state == was.state && now.parts_count < was.parts_count;
    sights[S_REPLACED] += replaces;
    if (sim.calm && was.state == POLICY_ROLLOUT_ASKING && now.state != POLICY_ROLLOUT_ASKING)
        check_choice(&now);
    if (strcmp(was.sha256, now.sha256) == 0
            ? (now.state <= was.state && !replaces) || !policy_rollout_runs(&was)
            : policy_rollout_runs(&was) || now.rev < was.rev)
        sim_fail(FORWARD, "after %" PRId64 " %s comes %" PRId64 " %s", was.rev,
                 policy_rollout_state_words[was.state], now.rev,
                 policy_rollout_state_words[now.state]);
    if (now.state == POLICY_ROLLOUT_PASSED && store_cur(before)->rev != now.base_rev)
        sim_fail(FORWARD, "%" PRId64 ", based on %" PRId64 ", replaces %" PRId64, now.rev,
                 now.base_rev, store_cur(before)->rev);
    revision->taken_back = revision->taken_back || now.state == POLICY_ROLLOUT_BACK;
    if (revision->taken_back && revision->poison == FINE && sim.calm)
        sim_fail(NO_ALARM, "%" PRId64 " is fine, but %s", now.rev, now.why);
    sights[S_PASSED] += now.state == POLICY_ROLLOUT_PASSED;
    sights[S_REGION] += now.state == POLICY_ROLLOUT_REGION;
    sights[S_BACK] += now.state == POLICY_ROLLOUT_BACK && !now.ordered;
    sights[S_OVERTAKEN] += now.ordered;
    sights[S_OTHER_DRIVER] +=
        now.state == POLICY_ROLLOUT_PASSED && strcmp(now.origin, by->name) != 0;
}

static void check(const struct copy *before, const struct node *by)
{
    const struct revision *was = store_cur(before), *cur = store_cur(&sim.store);
    if (before->next.revision != sim.store.next.revision)
        check_record(before, by);
    if (cur->poison != FINE)
        sim_fail(CONTAINED, "%" PRId64 " with poison %d is in force", cur->rev, cur->poison);
    if (cur != was && (cur->rev <= was->rev || cur->taken_back))
        sim_fail(FORWARD, "%" PRId64 " comes into force after %" PRId64, cur->rev, was->rev);
    for (size_t n = 1; !by->older && n <= REVISIONS_MAX; n++)
        if (before->manifests[n].text &&
            strcmp(before->manifests[n].text, sim.store.manifests[n].text) != 0)
            sim_fail(ONE_NUMBER, "revision %zu is another one now", n);
}

static void land(const struct flight *flight)
{
    size_t from = (size_t)(flight->from - sim.nodes);
    bool report = flight->changes[0].key[0] == 'r';
    if (sim.now < sim.store_away_until || (report && !sim.store.started_ms[from]))
        return;
    for (size_t i = 0; i < flight->count; i++) {
        const struct gtm_store_change *change = &flight->changes[i];
        if (change->expect != GTM_STORE_ANY &&
            change->expect != key_of(&sim.store, change->key)->revision)
            return;
    }
    struct copy before = sim.store;
    sim.store_revision++;
    for (size_t i = 0; i < flight->count; i++)
        if (flight->changes[i].kind == GTM_STORE_PUT)
            *key_of(&sim.store, flight->changes[i].key) =
                (struct key){flight->changes[i].value, sim.store_revision};
    if (!report)
        check(&before, flight->from);
    else if (flight->started_ms == flight->from->started_ms)
        flight->from->heard_ms = sim.now;
}

void store_tick(void)
{
    for (size_t i = 0; i < sim.nodes_count; i++) {
        struct node *node = &sim.nodes[i];
        bool heard = node_runs(node) && store_reaches(node);
        if (heard)
            sim.store.started_ms[i] = node->started_ms;
        if (heard || sim.now < sim.store_away_until) /* etcd renews all leases when it is back */
            node->lease_until = sim.now + LEASE_MS;
        if (sim.now >= node->lease_until) {
            sim.store.started_ms[i] = 0;
            sim.store.reports[i] = (struct key){0};
        }
    }
    for (struct flight *flight = sim.flights; flight < sim.flights + FLIGHTS_MAX; flight++)
        if (flight->at && flight->at <= sim.now) {
            land(flight);
            flight->at = 0;
        }
}
