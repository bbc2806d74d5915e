/* SPDX-License-Identifier: Apache-2.0
 *
 * The table that a pass makes for a key: shards in which nothing changes are shared with the table
 * before it, the others are made anew.
 */
#include "dns/sign/sign_int.h"

#include "gtm/base/mem.h"

#define SHARD_SIGS ((size_t)2048) /* aimed at */

static size_t shards_of(const struct dns__sigs *table)
{
    return table->shards ? (size_t)1 << table->bits : 0;
}

int dns__task_begin(struct dns__task *task)
{
    const struct dns__sigs *base = task->sources[0].table;
    size_t count = 0;

    task->stays_at = gtm_calloc(shards_of(base) + 1, sizeof(*task->stays_at));
    task->stays = gtm_calloc(base->count + 1, sizeof(*task->stays));
    if (!task->stays_at || !task->stays)
        return GTM_ENOMEM;
    for (size_t i = 0; i < shards_of(base); i++) {
        task->stays_at[i] = count;
        count += dns__shard_count(base->shards[i]);
    }
    return GTM_OK;
}

static bool stays(const struct dns__task *task, size_t shard, size_t i)
{
    return !task->stays ||
           atomic_load_explicit(&task->stays[task->stays_at[shard] + i], memory_order_relaxed);
}

static uint32_t staying_in(const struct dns__task *task, size_t shard)
{
    uint32_t count = dns__shard_count(task->sources[0].table->shards[shard]), staying = 0;

    if (!task->stays)
        return count;
    for (size_t i = 0; i < count; i++)
        staying += stays(task, shard, i);
    return staying;
}

/* Other bits mean that nothing is shared: they change only when they are far off. */
static unsigned bits_for(const struct dns__sigs *base, size_t count)
{
    unsigned bits = 0;

    while (bits < DNS__SHARD_BITS_MAX && count > SHARD_SIGS << bits)
        bits++;
    return base->count && base->bits + 1 >= bits && base->bits <= bits + 2 ? base->bits : bits;
}

/* Shares what can be; room[] becomes what each other shard will hold. */
static int plan(struct dns__task *task, uint32_t room[DNS__SHARDS_MAX])
{
    const struct dns__sigs *base = task->sources[0].table;
    uint32_t staying[DNS__SHARDS_MAX] = {0};
    size_t count = 0;

    for (size_t i = 0; i < shards_of(base); i++)
        count += staying[i] = staying_in(task, i);
    for (size_t i = 0; i < DNS__SHARDS_MAX; i++)
        count += task->lacks[i];
    unsigned bits = bits_for(base, count);
    int rc = dns__sigs_init(task->out, task->out->sig_bytes, bits);
    if (rc)
        return rc;
    for (size_t i = 0; i < DNS__SHARDS_MAX; i++)
        room[i >> (DNS__SHARD_BITS_MAX - bits)] += task->lacks[i];
    for (size_t i = 0; i < shards_of(base); i++) {
        struct dns__shard *shard = base->shards[i];
        if (bits != base->bits) {
            for (size_t j = 0; j < dns__shard_count(shard); j++)
                room[dns__shard_of(bits, dns__shard_sig(base, shard, j)->id)] += stays(task, i, j);
        } else if (room[i] == 0 && staying[i] == dns__shard_count(shard)) {
            task->out->shards[i] = dns__shard_ref(shard);
        } else {
            room[i] += staying[i];
        }
    }
    return GTM_OK;
}

int dns__task_lay_out(struct dns__task *task, struct gtm_error *err)
{
    const struct dns__sigs *base = task->sources[0].table;
    struct dns__sigs *out = task->out;
    uint32_t room[DNS__SHARDS_MAX] = {0};
    int rc = plan(task, room);

    if (rc)
        return rc;
    for (size_t i = 0; i < shards_of(out); i++) {
        if (room[i] > DNS__SHARD_SIGS_MAX)
            return gtm_error_set(err, GTM_ELIMIT,
                                 "the hashes of %u record sets begin alike, and %u may: rename "
                                 "some, or split the zone",
                                 room[i], DNS__SHARD_SIGS_MAX);
        if (room[i] == 0)
            continue;
        out->shards[i] = dns__shard_new(out, room[i]);
        if (!out->shards[i])
            return GTM_ENOMEM;
    }
    for (size_t i = 0; i < shards_of(base); i++) {
        if (out->bits == base->bits && out->shards[i] == base->shards[i])
            continue;
        for (size_t j = 0; j < dns__shard_count(base->shards[i]); j++)
            if (stays(task, i, j) && !dns__sigs_put(out, dns__shard_sig(base, base->shards[i], j)))
                return GTM_EINVAL;
    }
    return GTM_OK;
}

static int seal_one(struct dns__hand *hand, size_t unit)
{
    struct dns__sigs *out = hand->pass->tasks[unit / DNS__SHARDS_MAX].out;
    size_t place = unit % DNS__SHARDS_MAX;

    if (place >= shards_of(out) || !out->shards[place] || out->shards[place]->room == 0)
        return GTM_OK;
    return dns__shard_sort(out, out->shards[place], &hand->tally.clashes);
}

int dns__seal(struct dns__pass *pass)
{
    size_t open = 0;

    for (size_t i = 0; i < pass->tasks_count; i++)
        for (size_t j = 0; j < shards_of(pass->tasks[i].out); j++)
            open += pass->tasks[i].out->shards[j] && pass->tasks[i].out->shards[j]->room;
    return dns__hands_run(pass, pass->tasks_count * DNS__SHARDS_MAX, open / 4, seal_one);
}
