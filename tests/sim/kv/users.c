/* SPDX-License-Identifier: Apache-2.0
 *
 * Users who do as the manual says, at any node. The source's history judges each answer.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USERS      5 /* the last watches */
#define CROWD      40u
#define WRITES_MAX 2000
#define ANSWER_MS  8000u
#define PROMPT_MS  400u /* from an election to the answer: a look, a write, and a poll */
#define HELD_MS    800u /* of a write, while the leader is moved or cannot be */

struct user {
    struct gtm_timer *timer;
    struct node *node;
    struct gtm_kvs_request ask;
    char key[32], id[24], page[64];
    bool waits, told, again; /* again: the write had no clear answer, or the listing goes on */
    int64_t seen, head;      /* the last revision that it was told; the source's when it asked */
    uint64_t asked_ms;
};

static struct user users[USERS];
static bool refused[WRITES_MAX]; /* by the number in the id */
static unsigned happened[WRITES_MAX], writes;

/* --- writes --- */

static unsigned number_of(struct etcdc_buf id_key)
{
    unsigned number = 0;
    for (size_t i = strlen(KV_ID_KEYS "w"); i < id_key.n; i++)
        number = 10 * number + (unsigned)(((const char *)id_key.p)[i] - '0');
    return number;
}

void users_written(struct etcdc_buf id_key)
{
    happened[number_of(id_key)]++;
}

void users_told(struct etcdc_buf id_key)
{
    for (int i = 0; i < USERS; i++)
        users[i].told |= users[i].ask.id && strtoul(users[i].id + 1, NULL, 10) == number_of(id_key);
}

static void judge_committed(const struct user *u, const struct gtm_json *item)
{
    int64_t revision = gtm_json_i64(item, "revision", 0);
    const struct version *v = key_at(etcd_key(&sim.source, etcdc_str(u->key)), revision);
    if (u->ask.verb == GTM_KVS_PUT
            ? !v || v->revision != revision || kv_compare(v->value, etcdc_str(u->id))
            : v != NULL)
        sim_fail(ONCE, "%s is not at its revision %" PRId64, u->id, revision);
    for (int m = 0; m < VOTERS && u->ask.acks == GTM_KVS_ALL; m++) {
        bool named = false;
        for (const struct gtm_json *region = gtm_json_first(gtm_json_get(item, "not_yet_in"));
             region; region = gtm_json_next(region))
            named |= gtm_json_as_str(region)[1] - '0' == m;
        if (!named && member_applied(m) < revision)
            sim_fail(TRUE_ACKS, "%s is said to be in r%d, and is not", u->id, m);
    }
}

static void judge_write(struct user *u, const struct gtm_kvs_answer *answer)
{
    bool sure = answer->outcome == GTM_KVS_DONE || answer->outcome == GTM_KVS_DIFFERS;
    bool not_now = answer->outcome == GTM_KVS_UNAVAILABLE || answer->outcome == GTM_KVS_NO_SPACE;
    if (answer->outcome == GTM_KVS_DONE)
        judge_committed(u, answer->item);
    else if (u->told)
        sim_fail(PROMPT, "the node knows that %s is written, and does not say so", u->id);
    else if (sure || (not_now && !u->again))
        refused[strtoul(u->id + 1, NULL, 10)] = true;
    else if (!not_now && answer->outcome != GTM_KVS_INDETERMINATE)
        sim_fail(TRUE_NO, "%s: %s", u->id, answer->text);
    sights[S_INDETERMINATE] += answer->outcome == GTM_KVS_INDETERMINATE;
    u->again = not_now ? u->again : !sure && strstr(answer->text, "Send it again");
    if (sim.drains && sim.now - u->asked_ms > HELD_MS)
        sim_fail(PROMPT, "%s is held for %" PRIu64 " ms", u->id, sim.now - u->asked_ms);
    if (sim.calm && !sim.drains && u->asked_ms + PROMPT_MS < sim.elected_ms &&
        sim.now > sim.elected_ms + PROMPT_MS)
        sim_fail(PROMPT, "%s is answered %" PRIu64 " ms after the election", u->id,
                 sim.now - sim.elected_ms);
}

/* --- reads --- */

static bool is_value(const struct gtm_json *pair, const struct version *v)
{
    const char *value = gtm_json_str(pair, "value", NULL);
    return v ? value && !kv_compare(v->value, etcdc_str(value)) : !value;
}

static bool is_key(const struct gtm_json *pair, const struct key *key)
{
    return !kv_compare(key->name, etcdc_str(gtm_json_str(pair, "key", "")));
}

/* It is all that the source had from the last page's end to this one's. */
static void judge_page(struct user *u, const struct gtm_json *item, int64_t revision)
{
    struct kv_key from, end;
    int64_t at;
    const char *next = gtm_json_str(item, "next", NULL);
    const struct gtm_json *pair = gtm_json_first(gtm_json_get(item, "keys"));
    kv_key_range(u->key, &from, &end);
    bool good = (!u->ask.page || kv_page_parse(u->page, &at, &from)) &&
                (!next || kv_page_parse(next, &at, &end));
    for (size_t i = etcd_seek(&sim.source, kv_buf(&from));
         good && i < etcd_seek(&sim.source, kv_buf(&end)); i++) {
        const struct version *v = key_at(sim.source.keys[i], revision);
        good = !v || (pair && is_key(pair, sim.source.keys[i]) && is_value(pair, v));
        pair = v && good ? gtm_json_next(pair) : pair;
    }
    if ((!good || pair) && !gtm_json_bool(item, "dead_letters", false))
        sim_fail(TRUE_READ, "a page of '%s' from %s is not what there was at revision %" PRId64,
                 u->key, gtm_json_str(item, "member", "?"), revision);
    u->again = next && (size_t)snprintf(u->page, sizeof(u->page), "%s", next) < sizeof(u->page);
}

static void judge_read(struct user *u, const struct gtm_kvs_answer *answer)
{
    int64_t revision = gtm_json_i64(answer->item, "revision", 0);
    u->again = false;
    if (answer->outcome != GTM_KVS_DONE && answer->outcome != GTM_KVS_ABSENT)
        return;
    sights[S_COPY_READS] += strcmp(gtm_json_str(answer->item, "read", ""), "copy") == 0;
    if (revision < (u->ask.page ? 0 : u->ask.local ? u->seen : u->head))
        sim_fail(TRUE_READ, "a %s read goes back to revision %" PRId64,
                 u->ask.local ? "local" : "strong", revision);
    if (u->ask.verb == GTM_KVS_LIST)
        judge_page(u, answer->item, revision);
    else if (!is_value(answer->item, key_at(etcd_key(&sim.source, etcdc_str(u->key)), revision)))
        sim_fail(TRUE_READ, "%s is not what it was at revision %" PRId64, u->key, revision);
    u->seen = revision > u->seen ? revision : u->seen;
}

static void judge_changes(struct user *u, const struct gtm_kvs_answer *answer)
{
    int64_t revision = gtm_json_i64(answer->item, "revision", u->ask.after);
    const struct gtm_json *one = gtm_json_first(gtm_json_get(answer->item, "changes"));
    bool good = revision >= u->ask.after;
    for (size_t i = etcd_behind(&sim.source, u->ask.after),
                end = etcd_behind(&sim.source, revision);
         u->ask.after && good && i < end; i++) {
        const struct change *change = &sim.source.log[i];
        if (!kv_has_prefix(change->key->name, etcdc_str(u->key)))
            continue;
        good = one && is_key(one, change->key) &&
               gtm_json_i64(one, "revision", 0) == change->version.revision &&
               is_value(one, change->version.created ? &change->version : NULL);
        one = good ? gtm_json_next(one) : NULL;
    }
    if (!good || one)
        sim_fail(WHOLE_WATCH, "not the changes from revision %" PRId64 " to %" PRId64, u->ask.after,
                 revision);
    u->ask.after = answer->outcome == GTM_KVS_COMPACTED ? 0 : revision;
}

/* --- asking --- */

static void on_answer(void *arg, const struct gtm_kvs_answer *answer)
{
    struct user *u = arg;
    enum gtm_kvs_verb verb = u->ask.verb;
    bool write = verb == GTM_KVS_PUT || verb == GTM_KVS_DELETE;
    sim_say("%s: verb %d %s %s: %s %" PRId64 " after %" PRIu64 " ms", u->node->name, (int)verb,
            u->key, write ? u->id : "", gtm_kvs_outcome_names[answer->outcome],
            gtm_json_i64(answer->item, "revision", 0), sim.now - u->asked_ms);
    if (write)
        judge_write(u, answer);
    else if (verb == GTM_KVS_WATCH)
        judge_changes(u, answer);
    else
        judge_read(u, answer);
    if (sim.now - u->asked_ms > ANSWER_MS && u->node->loop.asleep_until < u->asked_ms)
        sim_fail(PROMPT, "an answer takes %" PRIu64 " ms", sim.now - u->asked_ms);
    gtm_json_free(answer->item);
    u->waits = false;
    gtm_timer_start(u->timer, sim_between(1, sim.calm ? 20 : 300));
}

static void choose(struct user *u)
{
    static const char *const keys[] = {"flags/a", "flags/b", "routes/15", "rest", DENIED_KEY};
    static const char *const prefixes[] = {"", "r", "routes/"};
    static const enum gtm_kvs_verb verbs[] = {GTM_KVS_PUT, GTM_KVS_PUT, GTM_KVS_DELETE,
                                              GTM_KVS_GET, GTM_KVS_GET, GTM_KVS_LIST};
    enum gtm_kvs_verb verb = verbs[sim_between(0, sim.calm ? 2 : 5)];
    snprintf(u->key, sizeof(u->key), "%s",
             verb == GTM_KVS_LIST ? prefixes[sim_between(0, 2)] : keys[sim_between(0, 4)]);
    u->ask = (struct gtm_kvs_request){.verb = verb, .group = "app", .key = u->key};
    if (verb == GTM_KVS_GET || verb == GTM_KVS_LIST) {
        u->ask.local = sim_chance(70);
        u->ask.min_revision = u->ask.local && sim.mutant != M_NO_LEAST ? u->seen : 0;
        u->ask.limit = sim_between(8, GTM_KVS_LIST_MAX);
        return;
    }
    const struct version *now = key_at(etcd_key(&sim.source, etcdc_str(u->key)), INT64_MAX);
    snprintf(u->id, sizeof(u->id), "w%u", writes++);
    u->ask.id = u->id;
    u->ask.value = verb == GTM_KVS_PUT ? u->id : NULL;
    u->ask.value_len = u->ask.value ? strlen(u->id) : 0;
    u->ask.acks = sim_chance(50) ? GTM_KVS_ALL : GTM_KVS_MAJORITY;
    u->ask.condition = (enum gtm_kvs_if)sim_between(GTM_KVS_ALWAYS, GTM_KVS_IF_PRESENT);
    u->ask.if_revision = now && sim_chance(50) ? now->revision : 0;
}

static void on_turn(void *arg)
{
    struct user *u = arg;
    u->node = &sim.nodes[sim_chance(30) ? COPY : sim_between(0, NODES - 1)];
    if (sim.now >= sim.healed_ms || writes == WRITES_MAX)
        return;
    if (!u->node->kvs || u->node->loop.asleep_until > sim.now) {
        gtm_timer_start(u->timer, 10);
        return;
    }
    if (u->ask.verb != GTM_KVS_WATCH && !u->again)
        choose(u);
    if (u->ask.verb == GTM_KVS_LIST) {
        u->ask.page = u->again ? u->page : NULL;
        u->ask.min_revision = u->again ? 0 : u->ask.min_revision;
    }
    u->waits = true;
    u->told = false;
    u->asked_ms = sim.now;
    u->head = sim.source.revision;
    gtm_kvs_submit(u->node->kvs, &u->ask, on_answer, u);
}

static void on_crowd(void *arg, const struct gtm_kvs_answer *answer)
{
    gtm_json_free(answer->item);
}

void users_crowd(const struct node *n)
{
    const struct gtm_kvs_request ask = {
        .verb = GTM_KVS_LIST, .group = "app", .key = "f", .limit = GTM_KVS_LIST_MAX};
    for (unsigned i = 0; n->loop.asleep_until <= sim.now && i < CROWD; i++)
        gtm_kvs_submit(n->kvs, &ask, on_crowd, NULL);
}

void users_start(void)
{
    memset(refused, 0, sizeof(refused));
    memset(happened, 0, sizeof(happened));
    writes = 0;
    for (struct user *u = users; u < users + USERS; u++) {
        *u = (struct user){.timer = gtm_timer_new(&sim.loop, on_turn, u)};
        gtm_timer_start(u->timer, sim_between(0, 500));
    }
    struct user *watcher = &users[USERS - 1];
    snprintf(watcher->key, sizeof(watcher->key), "routes/");
    watcher->ask = (struct gtm_kvs_request){
        .verb = GTM_KVS_WATCH, .group = "app", .key = watcher->key, .wait_ms = 1000};
}

bool users_rest(void)
{
    bool all = true;
    for (int i = 0; i < USERS; i++)
        all &= !users[i].waits;
    return all;
}

void users_end(void)
{
    for (unsigned w = 0; w < writes; w++) {
        if (happened[w] > 1)
            sim_fail(ONCE, "w%u has happened twice", w);
        if (happened[w] && refused[w])
            sim_fail(TRUE_NO, "w%u got a no, and has happened", w);
    }
    for (int i = 0; i < USERS; i++)
        gtm_timer_free(users[i].timer);
}
