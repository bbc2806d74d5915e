/* SPDX-License-Identifier: Apache-2.0
 *
 * The choice among copies, against seeded histories in which it is known what each copy holds:
 * nodes that miss writes, recoveries without some of them, a backup that others go on with, and
 * copies of another cluster. Each mutant is blind to one thing, and must be caught.
 */
#include "gtm/cluster/recover/choice.h"

#include "gtm/base/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NODES 6
#define SEEDS 20000

/* A state of a store, and the truth about it. */
struct state {
    struct gtm_store_card card;
    uint64_t deeds; /* a bit for each thing that an operator did */
    bool foreign;
};

struct history {
    struct gtm_rand rand;
    struct state nodes[NODES], etcd, backup;
    size_t count;
    unsigned deeds, ids;
    bool forked, backed_up;
    bool heard[NODES], at_work[NODES], etcd_answers, etcd_is_new;
};

static uint32_t below(struct history *h, size_t n)
{
    return gtm_rand_below(&h->rand, (uint32_t)n);
}

static void name_store(struct history *h, struct state *s)
{
    snprintf(s->card.id, sizeof(s->card.id), "s%u", ++h->ids);
    s->card.cluster_id = below(h, 2) && s->card.cluster_id ? s->card.cluster_id : h->ids;
}

static void deed(struct history *h, struct state *s)
{
    s->deeds |= UINT64_C(1) << h->deeds++;
    s->card.audit++;
    s->card.revision++;
    snprintf(s->card.audit_hash, sizeof(s->card.audit_hash), "h%u", h->deeds);
}

static struct state founded(struct history *h, bool foreign)
{
    struct state s = {.card = {.epoch = foreign ? 1 + below(h, 9) : 1,
                               .revision = foreign ? 1 + below(h, 500) : 5,
                               .intent = 1},
                      .foreign = foreign};
    name_store(h, &s);
    deed(h, &s);
    return s;
}

static void follow(struct history *h, size_t i)
{
    const struct gtm_store_card *own = &h->nodes[i].card, *etcd = &h->etcd.card;
    if (etcd->epoch > own->epoch || (strcmp(own->id, etcd->id) == 0 && !own->was_ahead))
        h->nodes[i] = h->etcd;
}

static void recover_from(struct history *h, const struct state *source)
{
    struct state next = *source;
    next.card.before.count = 0;
    gtm_store_forebears_add(&next.card.before, &source->card, source->card.revision);
    next.card.epoch++;
    next.card.revision = 3;
    next.card.was_ahead = false;
    name_store(h, &next);
    h->forked |= strcmp(source->card.id, h->etcd.card.id) != 0 || source->card.was_ahead;
    h->etcd = next;
    h->backed_up = false;
    h->backup.card.epoch = 0;
}

/* Once in an epoch; every node hears of it. */
static void restore_backup(struct history *h)
{
    if (h->backed_up || !h->backup.card.epoch)
        return;
    h->etcd = h->backup;
    h->backed_up = h->forked = true;
    for (size_t i = 0; i < h->count; i++)
        if (strcmp(h->nodes[i].card.id, h->etcd.card.id) == 0)
            h->nodes[i].card.was_ahead = h->nodes[i].card.revision > h->etcd.card.revision;
}

static void step(struct history *h)
{
    uint32_t what = below(h, 20);
    if (what < 5) {
        deed(h, &h->etcd);
    } else if (what < 8) {
        h->etcd.card.revision++;
        h->etcd.card.view += below(h, 2);
    } else if (what < 17) {
        follow(h, below(h, h->count));
    } else if (what == 17) {
        recover_from(h, &h->nodes[below(h, h->count)]);
    } else if (what == 18) {
        h->backup = h->etcd;
    } else {
        restore_backup(h);
    }
}

static void end_of_etcd(struct history *h)
{
    uint32_t end = below(h, 10);
    size_t other = 1 + below(h, h->count - 1);
    h->etcd_answers = end != 0;
    h->etcd_is_new = end >= 4;
    if (end == 4 && (follow(h, other), h->nodes[other].deeds == h->etcd.deeds))
        h->nodes[other].card.follows = !h->nodes[other].card.was_ahead; /* beyond a partition */
    if (end == 1)
        h->etcd = founded(h, true);
    if (h->etcd_is_new)
        h->etcd = (struct state){.card = {.cluster_id = 999, .revision = 1}};
    if (end == 5) { /* half written */
        struct state source = h->nodes[other];
        bool forked = h->forked;
        recover_from(h, &source);
        h->forked = forked;
        h->etcd.card.restoring = true;
        snprintf(h->etcd.card.writer, sizeof(h->etcd.card.writer), "n%zu", other);
        h->at_work[other] = below(h, 2);
    }
}

static void live(struct history *h, uint64_t seed)
{
    *h = (struct history){0};
    gtm_rand_seed(&h->rand, seed);
    h->count = 2 + below(h, NODES - 1);
    h->etcd = founded(h, false);
    for (size_t i = 0; i < h->count; i++)
        h->nodes[i] = h->etcd;
    for (uint32_t n = below(h, 50); n > 0; n--)
        step(h);
    end_of_etcd(h);
    for (size_t i = 0; i < h->count; i++)
        h->heard[i] = i == 0 || below(h, 5);
    if (below(h, 4) == 0)
        h->nodes[below(h, h->count)] = founded(h, true);
}

/* --- mutants --- */

enum mutant {
    SOUND = 0,
    OWN_COPY,
    HIGHEST_NUMBER,
    NO_HASHES,
    NO_REFUSALS,
    NO_TAKEN_REVISIONS,
    NO_FOREBEARS,
    NO_FOLLOWERS,
    NO_WORKERS,
    ETCD_IS_EMPTY,
    OWN_EPOCH,
    MUTANTS
};

static void blind(struct gtm_copy *copy, enum mutant mutant)
{
    struct gtm_store_card *card = &copy->card;
    if (mutant == NO_HASHES)
        card->audit_hash[0] = '\0';
    card->was_ahead &= mutant != NO_REFUSALS && mutant != NO_HASHES;
    card->follows &= mutant != NO_FOLLOWERS;
    copy->at_work &= mutant != NO_WORKERS;
    for (unsigned i = 0; mutant == NO_TAKEN_REVISIONS && i < card->before.count; i++)
        card->before.list[i].revision = 0;
    if (mutant == NO_FOREBEARS)
        card->before.count = 0;
}

static void choose(const struct history *h, enum mutant mutant, struct gtm_recover_world *w,
                   struct gtm_recover_choice *c)
{
    for (size_t i = 0; i < h->count; i++) {
        w->copies[i] = (struct gtm_copy){.at_work = h->at_work[i]};
        snprintf(w->copies[i].node, sizeof(w->copies[i].node), "n%zu", i);
        w->copies[i].standing = h->heard[i] ? GTM_COPY_HEARD : GTM_COPY_UNREACHED;
        if (h->heard[i])
            w->copies[i].card = h->nodes[i].card;
        blind(&w->copies[i], mutant);
    }
    w->count = h->count;
    if (h->etcd_answers)
        w->etcd = (struct gtm_copy){.standing = GTM_COPY_HEARD, .card = h->etcd.card};
    if (mutant == ETCD_IS_EMPTY)
        w->etcd.card.intent = 0;
    gtm_recover_choose(w, c);
    if (mutant == OWN_COPY)
        c->newest = 0;
    if (mutant == OWN_EPOCH)
        c->epoch = w->copies[0].card.epoch + 1;
    for (size_t i = 0; mutant == HIGHEST_NUMBER && c->newest >= 0 && i < h->count; i++)
        if (w->copies[i].card.epoch > w->copies[c->newest].card.epoch)
            c->newest = (int)i;
}

/* --- what must hold; NULL: it does --- */

static const char *judge_writing(const struct history *h, const struct gtm_recover_world *w,
                                 const struct gtm_recover_choice *c)
{
    const struct state *source = &h->nodes[c->newest];
    if (!h->heard[c->newest] || source->foreign != h->nodes[0].foreign)
        return "another cluster's copy is written";
    if (!h->etcd_answers || (h->etcd.foreign && h->etcd.card.intent))
        return "another cluster's etcd is written into";
    if (c->epoch <= h->etcd.card.epoch)
        return "the epoch does not rise";
    for (size_t i = 0; i < h->count; i++) {
        const struct state *node = &h->nodes[i];
        if (!h->heard[i])
            continue;
        if (c->epoch <= node->card.epoch)
            return "a node will not follow";
        if (node->foreign != source->foreign)
            continue;
        if ((node->deeds & ~source->deeds) && w->copies[i].standing != GTM_COPY_DIVERGED &&
            !(h->forked && node->card.epoch < source->card.epoch))
            return "what a node has is lost without a word";
        if (node->card.follows)
            return "there are two stores";
        if (h->at_work[i])
            return "another recovery is cut short";
    }
    return NULL;
}

static const char *judge(uint64_t seed, enum mutant mutant, unsigned *outcomes)
{
    struct history h;
    struct gtm_copy copies[NODES];
    struct gtm_recover_world w = {.copies = copies};
    struct gtm_recover_choice c, again;
    live(&h, seed);
    choose(&h, mutant, &w, &c);
    outcomes[c.outcome]++;
    gtm_recover_choose(&w, &again);
    if (!mutant && (again.outcome != c.outcome || again.newest != c.newest || !c.text[0]))
        return "asked again, it says something else";
    bool plain = !h.forked && h.etcd_is_new;
    for (size_t i = 0; i < h.count; i++)
        plain = plain && !h.nodes[i].foreign && !h.nodes[i].card.follows && !h.at_work[i];
    if (plain && c.outcome != GTM_RECOVER_WRITE)
        return "a plain loss is not recovered";
    return c.outcome == GTM_RECOVER_WRITE ? judge_writing(&h, &w, &c) : NULL;
}

static void test_histories(void **state)
{
    unsigned outcomes[GTM_RECOVER_OUTCOMES] = {0};
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const char *wrong = judge(seed, SOUND, outcomes);
        if (wrong)
            fail_msg("seed %llu: %s", (unsigned long long)seed, wrong);
    }
    for (int o = 0; o < GTM_RECOVER_OUTCOMES; o++)
        if (!outcomes[o] && o != GTM_RECOVER_RAISE && o < GTM_RECOVER_NO_COPY)
            fail_msg("no history ends with %s", gtm_recover_outcome_words[o]);
}

static void test_every_mutant_is_caught(void **state)
{
    unsigned outcomes[GTM_RECOVER_OUTCOMES] = {0};
    for (int mutant = SOUND + 1; mutant < MUTANTS; mutant++) {
        uint64_t seed = 1;
        while (seed <= SEEDS && !judge(seed, (enum mutant)mutant, outcomes))
            seed++;
        if (seed > SEEDS)
            fail_msg("mutant %d lives", mutant);
    }
}

/* --- the member that is left --- */

static enum gtm_recover_outcome survivor(int64_t audit, int64_t view, bool alone, const char *named)
{
    const struct gtm_store_card card = {
        .cluster_id = 1, .epoch = 1, .id = "a", .revision = 50, .audit = 5, .view = 5, .intent = 1};
    struct gtm_copy own = {"n0", GTM_COPY_HEARD, false, card};
    struct gtm_recover_world w = {&own, 1, {"", GTM_COPY_HEARD, false, card}, false, named};
    struct gtm_recover_choice c;
    w.etcd.card.alone = alone;
    w.etcd.card.audit = audit;
    w.etcd.card.view = view;
    w.etcd.card.revision = 60; /* leases have run out */
    gtm_recover_choose(&w, &c);
    return c.outcome;
}

static void test_the_member_that_is_left(void **state)
{
    assert_int_equal(survivor(5, 5, false, NULL), GTM_RECOVER_NOT_LOST);
    assert_int_equal(survivor(5, 5, true, NULL), GTM_RECOVER_RAISE);
    assert_int_equal(survivor(6, 5, true, NULL), GTM_RECOVER_RAISE);
    assert_int_equal(survivor(4, 5, true, NULL), GTM_RECOVER_WRITE);
    assert_int_equal(survivor(4, 6, true, NULL), GTM_RECOVER_DIVERGED);
    assert_int_equal(survivor(4, 6, true, "n0"), GTM_RECOVER_WRITE);
    assert_int_equal(survivor(4, 5, true, "n7"), GTM_RECOVER_NO_COPY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_histories),
        cmocka_unit_test(test_every_mutant_is_caught),
        cmocka_unit_test(test_the_member_that_is_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
