/* SPDX-License-Identifier: Apache-2.0
 *
 * See world.h.
 */
#include "tests/sim/emergency/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct world world;

static const char *const names[REGIONS] = {"east", "west"};

static int number_of(const struct policy_urgency *word)
{
    return word->role[0] - '0';
}

static int region_of(const struct policy_urgency *word)
{
    return strcmp(word->region, names[0]) != 0;
}

bool reaches_store(const struct node *node)
{
    return node->up && node->linked && world.store_up;
}

struct policy_moment moment_of(const struct node *node)
{
    return (struct policy_moment){world.now_ms - node->booted_ms,
                                  world.now_ms + node->skew_ms +
                                      (reaches_store(node) ? 0 : node->wrong_ms)};
}

const struct policy_urgency *known_to(const struct node *node, int number)
{
    for (size_t i = 0; i < node->words.count; i++)
        if (number_of(&node->words.all[i]) == number)
            return &node->words.all[i];
    return NULL;
}

static struct policy_stored stored_of(const struct node *node, const struct policy_urgency *word)
{
    struct policy_stored stored = node->copy.regions[region_of(word)];
    stored.fresh = reaches_store(node);
    stored.audited = node->copy.audited[number_of(word)];
    stored.carried_ms = node->copy.carried_ms[number_of(word)];
    if (world.mutant != FORGETS_AN_UNDRAIN)
        policy_words_note_withdrawn(&node->words, word->region, &stored, moment_of(node));
    return stored;
}

/* --- in force --- */

enum policy_lay lay_of(const struct node *node, int region)
{
    const struct policy_urgency *word = policy_words_newest(&node->words, names[region]);
    if (!word || (world.mutant == LIFTS_WHEN_SENT && node->commit.sent))
        return POLICY_LAY_NOTHING;
    struct policy_stored stored = stored_of(node, word);
    enum policy_lay lay = policy_word_lay(word, &stored, moment_of(node));
    return world.mutant == WAITS_FOR_A_LEADER && lay == POLICY_LAY_AUTO && word->drain
               ? POLICY_LAY_NOTHING
               : lay;
}

bool drains(const struct node *node, int region)
{
    enum policy_lay lay = lay_of(node, region);
    return lay == POLICY_LAY_DRAIN ||
           (lay == POLICY_LAY_NOTHING && node->copy.regions[region].has_order);
}

/* --- messages and the disk --- */

static void tell(const struct node *node, bool all, struct told *ret)
{
    ret->count = 0;
    for (size_t i = 0; i < node->words.count; i++) {
        const struct policy_urgency *word = &node->words.all[i];
        if (!all && word->node[0] - '0' != node - world.nodes)
            continue;
        ret->numbers[ret->count] = (uint8_t)number_of(word);
        ret->ended[ret->count] = word->ended;
        ret->ages[ret->count++] = policy_word_tell_age(word, moment_of(node));
    }
}

static void save(struct node *node)
{
    tell(node, true, &node->disk);
    node->saved = moment_of(node);
    node->rebooted = false;
}

static void hear(struct node *node, const struct told *told, bool from_disk)
{
    struct policy_moment now = moment_of(node);
    for (size_t i = 0; i < told->count; i++) {
        struct policy_urgency word = world.words[told->numbers[i]];
        struct policy_age age = told->ages[i];
        word.ended = told->ended[i] && (from_disk || world.mutant != KEEPS_ENDS_TO_ITSELF);
        if (world.mutant == ENDS_BY_THE_CLOCK && !from_disk)
            age.least_ms = llabs(now.wall_ms - word.given_ms);
        policy_word_take_age(&word, age, from_disk ? node->saved : now);
        if (from_disk && node->rebooted)
            policy_word_rebooted(&word, node->saved, now);
        if (world.mutant == TRUSTS_A_REBOOTED_CLOCK && !word.measured)
            policy_word_take_age(&word, (struct policy_age){policy_word_age_ms(&word, now), -1},
                                 now);
        policy_words_merge(&node->words, &word);
        if (world.mutant == TAKES_THE_LAST_AGE)
            node->words.all[known_to(node, told->numbers[i]) - node->words.all].born_ms =
                word.born_ms;
    }
}

static void send_to(const struct node *node, int to)
{
    for (struct message *m = world.messages; m < world.messages + MESSAGES; m++) {
        if (m->at_ms)
            continue;
        m->late = world.late && one_in(30);
        m->at_ms = world.now_ms + 1 + (m->late ? gtm_rand_below(&world.rand, 200000) : 0);
        m->to = to;
        tell(node, world.mutant != TELLS_ONLY_OWN, &m->told);
        return;
    }
}

void stop_node(struct node *node, bool reboot)
{
    node->up = false;
    node->words.count = 0;
    memset(node->over, 0, sizeof(node->over));
    node->rebooted |= reboot;
    if (reboot)
        node->booted_ms = world.now_ms;
}

void start_node(struct node *node)
{
    node->up = true;
    hear(node, &node->disk, true);
}

/* --- operators --- */

int give_word(struct node *node, int region, bool drain, int64_t lasts_ms)
{
    static const struct policy_words none;
    int number = (int)world.words_count++;
    struct policy_urgency *word = &world.words[number];
    *word = (struct policy_urgency){.drain = drain, .lasts_ms = drain ? lasts_ms : 0};
    word->role[0] = (char)('0' + number);
    word->node[0] = (char)('0' + (node - world.nodes));
    snprintf(word->region, sizeof(word->region), "%s", names[region]);
    struct policy_stored stored = stored_of(node, word);
    if (world.mutant == RANKS_BY_THE_CLOCK)
        stored.newest[0] = stored.order_of[0] = '\0';
    if (!policy_word_give(word, world.mutant == RANKS_BY_THE_CLOCK ? &none : &node->words, &stored,
                          moment_of(node), gtm_rand_next(&world.rand)))
        abort();
    policy_words_merge(&node->words, word);
    save(node);
    return number;
}

void give_order(const struct node *node, int region, bool drain)
{
    struct policy_stored *stored = &world.store.regions[region];
    stored->has_order = stored->out = drain;
    stored->since_ms = moment_of(node).wall_ms;
    stored->until_ms = 0;
    stored->order_of[0] = '\0';
    if (world.mutant != NO_STAMP)
        stored->ordered_ms = stored->since_ms;
    world.store.head++;
}

/* --- into the store --- */

static void look_for_a_step(struct node *node)
{
    struct policy_moment now = moment_of(node);
    for (size_t i = 0; i < node->words.count; i++) {
        const struct policy_urgency *word = &node->words.all[i];
        struct policy_stored stored = stored_of(node, word);
        enum policy_word_step step = policy_word_step(
            word, policy_words_newest(&node->words, word->region) == word, false, &stored, now);
        if (step == POLICY_WORD_REST)
            continue;
        node->commit = (struct commit){true, step, number_of(word), node->copy.head,
                                       step == POLICY_WORD_COVERED
                                           ? stored.since_ms
                                           : now.wall_ms - policy_word_age_ms(word, now)};
        return;
    }
}

static void apply(const struct commit *c)
{
    const struct policy_urgency *word = &world.words[c->number];
    struct store *store = &world.store;
    struct policy_stored *stored = &store->regions[region_of(word)];
    bool enters = c->step != POLICY_WORD_END;
    if (c->head != store->head && world.mutant != NO_HEAD && world.mutant != NO_RECEIPT)
        return;
    if (enters && store->audited[c->number] && world.mutant != NO_RECEIPT)
        return;
    store->head++;
    if (c->step == POLICY_WORD_ORDER) {
        stored->has_order = stored->out = true;
        stored->since_ms = c->since_ms;
        stored->until_ms = c->since_ms + word->lasts_ms;
        memcpy(stored->order_of, word->id, sizeof(word->id));
    } else if (c->step == POLICY_WORD_WITHDRAW || !enters) {
        stored->has_order = stored->out = false;
        stored->order_of[0] = '\0';
    }
    if (!enters)
        return;
    world.entries[c->number]++;
    store->audited[c->number] = true;
    if (c->step == POLICY_WORD_ORDER || c->step == POLICY_WORD_COVERED)
        store->carried_ms[c->number] = c->since_ms;
    if (strcmp(word->id, stored->newest) > 0)
        memcpy(stored->newest, word->id, sizeof(word->id));
}

static void tick_node(struct node *node)
{
    if (node->commit.sent && world.store_up)
        apply(&node->commit);
    node->commit.sent = false;
    if (!node->up)
        return;
    if (reaches_store(node))
        node->copy = world.store;
    for (size_t i = 0; i < node->words.count; i++) {
        struct policy_urgency *word = &node->words.all[i];
        if (!policy_word_runs(word, moment_of(node)) ||
            policy_words_newest(&node->words, word->region) != word)
            continue;
        struct policy_stored stored = stored_of(node, word);
        word->ended |= policy_word_ended_by(word, &stored, moment_of(node));
    }
    if (reaches_store(node) && one_in(2))
        look_for_a_step(node);
    for (int to = 0; to < NODES; to++)
        if (node != &world.nodes[to] && !world.cut[node - world.nodes][to] && one_in(3))
            send_to(node, to);
    if (!node->full)
        save(node);
}

/* gtm/operations/emergency drops late messages where it can tell, so that none is a word's first
 * measure. */
static bool is_news(const struct node *node, const struct told *told)
{
    for (size_t i = 0; i < told->count; i++)
        if (!known_to(node, told->numbers[i]) || !known_to(node, told->numbers[i])->measured)
            return true;
    return false;
}

void tick(void)
{
    world.now_ms += TICK_MS;
    for (struct message *m = world.messages; m < world.messages + MESSAGES; m++) {
        if (!m->at_ms || m->at_ms > world.now_ms)
            continue;
        if (world.nodes[m->to].up && !(m->late && is_news(&world.nodes[m->to], &m->told)))
            hear(&world.nodes[m->to], &m->told, false);
        m->at_ms = 0;
    }
    for (int n = 0; n < NODES; n++)
        tick_node(&world.nodes[n]);
}
