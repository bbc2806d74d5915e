/* SPDX-License-Identifier: Apache-2.0
 *
 * The copy is judged after each of its transactions, by what its own etcd holds.
 */
#include "tests/sim/kv/world.h"

#include <inttypes.h>
#include <string.h>

const struct kv_classes *classes_with(unsigned count)
{
    /* The third of the second has no keys: an earlier class has them all. */
    static const struct kv_classes all[] = {{{"flags/", "routes/", ""}, 3, ""},
                                            {{"routes/1", "routes/", "routes/2", ""}, 4, ""}};
    return count == 3 || count == 4 ? &all[count - 3] : NULL;
}

static bool read_cursor(struct kv_cursor *ret)
{
    const struct version *v = key_at(etcd_key(&sim.copy, etcdc_str(KV_CURSOR_KEY)), INT64_MAX);
    return v && kv_cursor_parse(v->value, ret) && classes_with(ret->count);
}

static bool may_be_dead(const struct key *key, const struct version *had)
{
    size_t value_len = had ? had->value.n : 0;
    return key->name.n > KV_KEY_MAX || value_len > ETCDC_VALUE_MAX ||
           value_len > sim.copy_takes_bytes || !kv_compare(key->name, etcdc_str(DENIED_KEY));
}

/* Whatever the copy has, the source has had: its keys are all that there are. */
static void check_class(const struct kv_cursor *cursor, unsigned class)
{
    const struct kv_position *at = &cursor->classes[class];
    int64_t whole = at->held ? at->held : sim.copy.revision;
    struct kv_key letter;
    for (size_t i = 0, end = etcd_seek(&sim.source, etcdc_str(KV_OWN_KEYS)); i < end; i++) {
        const struct key *key = sim.source.keys[i];
        if (kv_class_of(classes_with(cursor->count), key->name) != class)
            continue;
        const struct version *had = key_at(key, at->revision);
        const struct version *has = key_at(etcd_key(&sim.copy, key->name), whole);
        bool dead =
            key_at(etcd_key(&sim.copy, kv_key_set(&letter, KV_DEAD_KEYS, key->name)), whole);
        if (dead         ? may_be_dead(key, had)
            : had && has ? !kv_compare(had->value, has->value)
                         : had == has)
            continue;
        sim_fail(TRUE_COPY, "class %u is not the source's revision %" PRId64 ": %.*s %s", class,
                 at->revision, key->name.n < 20 ? (int)key->name.n : 20, (const char *)key->name.p,
                 dead   ? "is a dead letter for no reason"
                 : !has ? "is missing"
                 : !had ? "was deleted"
                        : "differs");
    }
}

void check_copy(void)
{
    struct kv_cursor cursor;
    if (!read_cursor(&cursor) || cursor.halted) {
        sim_fail(CATCHES_UP, "the copy has no cursor, or has halted");
        return;
    }
    sim_say("copy %" PRId64 " by %.2s: %" PRId64 "/%" PRId64 " %" PRId64 "/%" PRId64 " %" PRId64
            "/%" PRId64,
            sim.copy.revision, cursor.by, cursor.classes[0].revision, cursor.classes[0].held,
            cursor.classes[1].revision, cursor.classes[1].held, cursor.classes[2].revision,
            cursor.classes[2].held);
    sights[S_STEPS]++;
    sights[S_LETTERS] += cursor.dead && !sim.judged.dead;
    sights[S_FEEDERS] += sim.judged.count && strcmp(cursor.by, sim.judged.by) != 0;
    for (unsigned c = 0; c < cursor.count; c++) {
        const struct kv_position *at = &cursor.classes[c];
        sights[S_HELD] += at->held != 0;
        if (cursor.count == sim.judged.count && at->revision < sim.judged.classes[c].revision)
            sim_fail(TRUE_COPY, "class %u goes back to revision %" PRId64, c, at->revision);
        if (at->revision > sim.source.revision)
            sim_fail(TRUE_COPY, "class %u is ahead of the source", c);
        if (at->revision)
            check_class(&cursor, c);
    }
    sim.judged = cursor;
}

bool copy_has_caught_up(void)
{
    bool all = sim.judged.count > 0;
    for (unsigned c = 0; c < sim.judged.count; c++)
        all &= sim.judged.classes[c].revision == sim.source.revision && !sim.judged.classes[c].held;
    return all;
}
