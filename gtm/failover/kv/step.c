/* SPDX-License-Identifier: Apache-2.0
 *
 * The next transaction for a copy. A class follows the tail, whole revisions at a time. When the
 * tail does not reach back to its position, source and copy are compared at one revision, page by
 * page, so that only the newest state of a key is sent, and deleted keys are deleted. During a
 * change that takes several transactions, readers keep the class's earlier state
 * (kv_position.held). See copy.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/copy.h"

#include <stdio.h>

#define FAIR_EVERY 4u /* each so many-th step is offered to the classes in turn */
#define PAGE_FIRST 4u

static const struct etcdc_buf no_end = {NULL, 0};

static const struct kv_classes *classes_of(const struct kv_copy *copy)
{
    return &copy->member->group->classes;
}

/* False: the step is full. Of two changes of a key the later one stays. */
static bool add_op(struct kv_copy *copy, const struct kv_op *op)
{
    struct kv_step *step = &copy->step;
    size_t bytes = op->key.n + op->value.n, at = 0;
    while (at < step->ops_count && kv_compare(step->ops[at].key, op->key) != 0)
        at++;
    /* Each may need a second operation, for its dead letter. */
    size_t most =
        copy->cursor.dead && copy->limit > KV_STEP_MAX / 2 ? KV_STEP_MAX / 2 : copy->limit;
    if (step->ops_count && (at >= most || step->bytes + bytes > KV_STEP_BYTES))
        return false;
    /* A key that is too long comes alone: the keys of such dead letters are cut, and may be
     * equal. */
    if (step->ops_count && (op->key.n > KV_KEY_MAX || step->ops[0].key.n > KV_KEY_MAX))
        return false;
    step->ops[at] = *op;
    step->ops_count += at == step->ops_count;
    step->bytes += bytes;
    return true;
}

static void advance_class(struct kv_copy *copy, unsigned class, int64_t revision)
{
    const struct kv_group *g = copy->member->group;
    struct kv_position *at = &copy->step.cursor.classes[class];
    at->revision = revision;
    at->held = 0;
    for (uint64_t i = 0; i < g->heads.count && i < KV_HEADS; i++)
        if (g->heads.ring[i].revision <= revision && g->heads.ring[i].at_ms > at->at_ms)
            at->at_ms = g->heads.ring[i].at_ms;
}

/* Readers stay with the state that the copy has now. */
static void hold_class(struct kv_copy *copy)
{
    struct kv_position *at = &copy->step.cursor.classes[copy->step.class];
    if (!at->held && at->revision)
        at->held = copy->cursor_revision;
}

/* --- following --- */

/* The next change of the class from that index on; tail.count = none that is whole. */
static size_t next_change(const struct kv_copy *copy, unsigned class, size_t i)
{
    const struct kv_tail *t = &copy->tail;
    while (i < t->count && t->changes[i]->revision <= t->seen &&
           kv_class_of(classes_of(copy), t->changes[i]->key) != class)
        i++;
    return i < t->count && t->changes[i]->revision <= t->seen ? i : t->count;
}

/* Adds the changes behind the first `skip`, up to a revision, while they fit. Returns how many. */
static size_t fill_step(struct kv_copy *copy, size_t skip, int64_t until, int64_t *ret_left_out)
{
    const struct kv_tail *t = &copy->tail;
    struct kv_step *step = &copy->step;
    size_t i = kv_tail_index_after(t, step->cursor.classes[step->class].revision), n = 0;
    step->ops_count = step->bytes = 0;
    *ret_left_out = 0;
    for (; (i = next_change(copy, step->class, i)) < t->count; i++, n++) {
        const struct kv_change *change = t->changes[i];
        if (change->revision > until)
            break;
        if (n >= skip && !add_op(copy, &(struct kv_op){change->key, change->value, change->deleted,
                                                       change->revision})) {
            *ret_left_out = change->revision;
            break;
        }
    }
    return n;
}

static void follow_tail(struct kv_copy *copy, int64_t first)
{
    struct kv_step *step = &copy->step;
    size_t skip = step->progress.part_of == first ? step->progress.part_done : 0;
    int64_t until = skip ? first : copy->tail.seen, left_out;
    size_t done = fill_step(copy, skip, until, &left_out);
    step->progress.part_of = 0;
    if (left_out == first) {
        step->progress.part_of = first;
        step->progress.part_done = done;
        hold_class(copy);
        return;
    }
    if (left_out) { /* nothing of the transaction that does not fit */
        until = left_out - 1;
        fill_step(copy, 0, until, &left_out);
    }
    advance_class(copy, step->class, until);
}

/* --- whose turn --- */

/* *ret_first: the first revision that the class lacks. A class that lacks none moves on. */
static enum kv_work find_work(struct kv_copy *copy, unsigned class, int64_t *ret_first)
{
    const struct kv_tail *t = &copy->tail;
    const struct kv_position *at = &copy->step.cursor.classes[class];
    const struct kv_progress *progress = &copy->progress[class];
    if (progress->comparing.revision || at->revision < t->from || (at->held && !progress->part_of))
        return KV_WORK_COMPARE;
    size_t i = next_change(copy, class, kv_tail_index_after(t, at->revision));
    *ret_first = i < t->count ? t->changes[i]->revision : 0;
    int64_t whole = *ret_first ? *ret_first - 1 : t->seen;
    if (!at->held)
        advance_class(copy, class, whole > at->revision ? whole : at->revision);
    return *ret_first ? KV_WORK_FOLLOW : KV_WORK_NONE;
}

/* Moves *from to the next range of the step's class. Returns false if there is none. */
static bool seek_class(const struct kv_copy *copy, struct kv_key *from)
{
    struct kv_key end;
    while (kv_compare(kv_buf(from), etcdc_str(KV_OWN_KEYS)) < 0) {
        if (kv_class_of(classes_of(copy), kv_buf(from)) == copy->step.class)
            return true;
        kv_key_set(&end, "", etcdc_str(KV_OWN_KEYS));
        kv_class_until(classes_of(copy), kv_buf(from), &end);
        *from = end;
    }
    return false;
}

static void begin_cursor(struct kv_copy *copy)
{
    const struct kv_group *g = copy->member->group;
    struct kv_cursor *cursor = &copy->step.cursor;
    *cursor = copy->cursor;
    if (!copy->cursor_revision || !kv_cursor_fits(g, cursor))
        *cursor = (struct kv_cursor){.source = g->cluster_id, .count = g->classes.count};
    cursor->dead = copy->cursor.dead;
    snprintf(cursor->layout, sizeof(cursor->layout), "%s", g->classes.layout);
    snprintf(cursor->by, sizeof(cursor->by), "%s", copy->by);
}

enum kv_work kv_step_begin(struct kv_copy *copy)
{
    struct kv_step *step = &copy->step;
    enum kv_work works[KV_CLASSES_MAX] = {0};
    int64_t firsts[KV_CLASSES_MAX] = {0};
    unsigned count = classes_of(copy)->count;
    begin_cursor(copy);
    step->ops_count = step->bytes = step->compared_from.n = 0;
    for (unsigned c = 0; c < count; c++)
        works[c] = find_work(copy, c, &firsts[c]);
    unsigned start = copy->steps % FAIR_EVERY == FAIR_EVERY - 1 ? copy->steps / FAIR_EVERY : 0;
    for (unsigned n = count; n-- > 0;)
        if (works[(start + n) % count] != KV_WORK_NONE || n == count - 1)
            step->class = (start + n) % count;
    step->progress = copy->progress[step->class];
    if (works[step->class] == KV_WORK_FOLLOW)
        follow_tail(copy, firsts[step->class]);
    if (works[step->class] != KV_WORK_COMPARE || step->progress.comparing.revision)
        return works[step->class];
    step->progress = (struct kv_progress){.page_keys = PAGE_FIRST};
    kv_key_set(&step->progress.from, "", etcdc_bytes("", 1));
    if (seek_class(copy, &step->progress.from))
        return KV_WORK_COMPARE;
    advance_class(copy, step->class, copy->tail.from); /* an earlier class has all its keys */
    return KV_WORK_FOLLOW;
}

/* --- comparing --- */

void kv_step_range(const struct kv_copy *copy, struct kv_key *ret_end)
{
    kv_key_set(ret_end, "", etcdc_str(KV_OWN_KEYS));
    kv_class_until(classes_of(copy), kv_buf(&copy->step.progress.from), ret_end);
}

/* Adds what differs below *end, and lowers that to the first that does not fit. */
static void add_differences(struct kv_copy *copy, const struct etcdc_part *has, struct kv_key *end)
{
    size_t s = 0, h = 0;
    while (s < copy->page_count || h < has->kvs_count) {
        int order = s == copy->page_count ? 1
                    : h == has->kvs_count ? -1
                                          : kv_compare(copy->page[s]->key, has->kvs[h].key);
        struct kv_op op = order > 0 ? (struct kv_op){.key = has->kvs[h].key, .deleted = true}
                                    : (struct kv_op){copy->page[s]->key, copy->page[s]->value,
                                                     false, copy->page[s]->revision};
        bool same = order == 0 && kv_compare(op.value, has->kvs[h].value) == 0;
        if (kv_compare(op.key, kv_buf(end)) >= 0)
            return;
        if (!same && !add_op(copy, &op)) {
            kv_key_set(end, "", op.key);
            return;
        }
        if (!same && op.key.n > KV_KEY_MAX) {
            kv_key_next(end, op.key);
            return;
        }
        s += order <= 0;
        h += order >= 0;
    }
}

void kv_step_compare(struct kv_copy *copy, const struct etcdc_part *has)
{
    struct kv_step *step = &copy->step;
    struct kv_progress *progress = &step->progress;
    size_t bytes = 1;
    step->compared_from = progress->from;
    step->compared_end = copy->page_end;
    if (has->more && has->kvs_count)
        kv_key_next(&step->compared_end, has->kvs[has->kvs_count - 1].key);
    add_differences(copy, has, &step->compared_end);
    progress->from = step->compared_end;
    for (size_t i = 0; i < copy->page_count; i++)
        bytes += copy->page[i]->key.n + copy->page[i]->value.n;
    size_t fit = copy->page_count ? KV_STEP_BYTES * copy->page_count / bytes : KV_STEP_MAX;
    size_t most = 4 * progress->page_keys < KV_STEP_MAX ? 4 * progress->page_keys : KV_STEP_MAX;
    progress->page_keys = (unsigned)(fit < 1 ? 1 : fit < most ? fit : most);
    if (seek_class(copy, &progress->from)) {
        hold_class(copy);
        return;
    }
    step->cursor.classes[step->class].at_ms = progress->comparing.at_ms;
    advance_class(copy, step->class, progress->comparing.revision);
    progress->comparing.revision = 0;
}

/* --- the transaction --- */

/* Why the change is a dead letter; NULL: it is none. */
static const char *why_dead(const struct kv_copy *copy, const struct kv_op *op)
{
    if (op->key.n > KV_KEY_MAX)
        return "the key has more than 4000 bytes";
    if (op->value.n > ETCDC_VALUE_MAX)
        return "the value has more than 1 MiB";
    return copy->step.ops_count == 1 && copy->refused.why[0] &&
                   copy->refused.revision == op->revision &&
                   kv_compare(kv_buf(&copy->refused.key), op->key) == 0
               ? copy->refused.why
               : NULL;
}

static bool add_dead_letter(struct kv_copy *copy, struct etcdc_txn *txn, const struct kv_op *op)
{
    struct kv_key key;
    struct gtm_json *letter = gtm_codec_document();
    gtm_json_add_i64(letter, "revision", op->revision);
    gtm_json_add_i64(letter, "bytes", (int64_t)op->value.n);
    gtm_json_add_i64(letter, "at_ms", kv_wall_ms(copy->member->group));
    gtm_json_add_str(letter, "why", why_dead(copy, op));
    char *text = gtm_json_print(letter, false);
    bool good = text != NULL;
    if (good)
        etcdc_txn_put(txn, false, kv_key_set(&key, KV_DEAD_KEYS, op->key), etcdc_str(text), 0, 0);
    /* No value is better than an old one. */
    if (op->key.n <= KV_KEY_MAX &&
        !(why_dead(copy, op) == copy->refused.why && copy->refused.denied))
        etcdc_txn_delete(txn, false, op->key, no_end);
    copy->step.cursor.dead = true;
    gtm_free(text);
    gtm_json_free(letter);
    return good;
}

static void delete_range(struct etcdc_txn *txn, struct etcdc_buf from, struct etcdc_buf end)
{
    if (kv_compare(from, end) < 0)
        etcdc_txn_delete(txn, false, from, end);
}

/* Deletes the dead letters of the range that was compared, except the new one for `but`: etcd
 * refuses a put and a delete of one key in a transaction. */
static void clear_dead_letters(const struct kv_step *step, struct etcdc_txn *txn,
                               const struct kv_op *but)
{
    struct kv_key from, end, behind;
    kv_key_set(&from, KV_DEAD_KEYS, kv_buf(&step->compared_from));
    if (but) {
        delete_range(txn, kv_buf(&from), kv_key_set(&end, KV_DEAD_KEYS, but->key));
        kv_key_next(&behind, but->key);
        kv_key_set(&from, KV_DEAD_KEYS, kv_buf(&behind));
    }
    delete_range(txn, kv_buf(&from), kv_key_set(&end, KV_DEAD_KEYS, kv_buf(&step->compared_end)));
}

static bool add_ops(struct kv_copy *copy, struct etcdc_txn *txn)
{
    const struct kv_step *step = &copy->step;
    const struct kv_op *letter = NULL; /* comes alone */
    struct kv_key key;
    for (size_t i = 0; i < step->ops_count; i++) {
        const struct kv_op *op = &step->ops[i];
        if (why_dead(copy, op) && !(op->deleted && op->key.n > KV_KEY_MAX)) {
            letter = op;
            continue;
        }
        if (!op->deleted)
            etcdc_txn_put(txn, false, op->key, op->value, 0, 0);
        else if (op->key.n <= KV_KEY_MAX)
            etcdc_txn_delete(txn, false, op->key, no_end);
        if (copy->cursor.dead && !step->compared_from.n)
            etcdc_txn_delete(txn, false, kv_key_set(&key, KV_DEAD_KEYS, op->key), no_end);
    }
    if (copy->cursor.dead && step->compared_from.n)
        clear_dead_letters(step, txn, letter);
    return !letter || add_dead_letter(copy, txn, letter);
}

struct etcdc_txn *kv_step_txn(struct kv_copy *copy)
{
    struct kv_key from, end;
    struct etcdc_buf key = etcdc_str(KV_CURSOR_KEY);
    struct etcdc_txn *txn = etcdc_txn_new();
    char *cursor = txn && add_ops(copy, txn) ? kv_cursor_print(&copy->step.cursor) : NULL;
    if (!cursor) {
        etcdc_txn_free(txn);
        return NULL;
    }
    kv_key_range(KV_DEAD_KEYS, &from, &end);
    etcdc_txn_if(txn, key, ETCDC_MOD_REVISION, ETCDC_EQUAL, copy->cursor_revision);
    etcdc_txn_put(txn, false, key, etcdc_str(cursor), 0, 0);
    etcdc_txn_range(txn, false, kv_buf(&from), kv_buf(&end), 1);
    gtm_free(cursor);
    return txn;
}
