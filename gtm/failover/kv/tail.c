/* SPDX-License-Identifier: Apache-2.0
 *
 * The latest changes of a group, from one member's history. When that ends or stands still, another
 * member goes on from the same revision. See kv_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/kv_int.h"

#include <stdio.h>
#include <string.h>

#define TAIL_BYTES (16u << 20)
#define STILL_MS   3000u /* behind, and nothing comes */
#define AGAIN_MS   200u

struct kv_change *kv_change_new(const struct etcdc_kv *kv, bool deleted)
{
    size_t value_len = deleted ? 0 : kv->value.n;
    struct kv_change *change = gtm_malloc(sizeof(*change) + kv->key.n + value_len);
    if (!change)
        return NULL;
    uint8_t *octets = (uint8_t *)(change + 1);
    memcpy(octets, kv->key.p, kv->key.n);
    if (value_len)
        memcpy(octets + kv->key.n, kv->value.p, value_len);
    *change = (struct kv_change){kv->mod_revision, deleted, etcdc_bytes(octets, kv->key.n),
                                 etcdc_bytes(octets + kv->key.n, value_len)};
    return change;
}

static size_t bytes_of(const struct kv_change *change)
{
    return sizeof(*change) + change->key.n + change->value.n;
}

static void free_change(struct kv_tail *t, size_t index)
{
    t->bytes -= bytes_of(t->changes[index]);
    gtm_free(t->changes[index]);
}

size_t kv_tail_index_after(const struct kv_tail *t, int64_t revision)
{
    size_t low = t->first, high = t->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (t->changes[middle]->revision <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void kv_tail_forget(struct kv_tail *t, int64_t revision)
{
    while (t->first < t->count && t->changes[t->first]->revision <= revision)
        free_change(t, t->first++);
    t->from = revision > t->from ? revision : t->from;
    if (t->first <= t->count / 2)
        return;
    t->count -= t->first;
    memmove(t->changes, t->changes + t->first, t->count * sizeof(struct kv_change *));
    t->first = 0;
}

static void add_event(struct kv_tail *t, const struct etcdc_event *event)
{
    if (event->revision - 1 > t->seen) { /* the one before is whole, also inside a long message */
        t->seen = event->revision - 1;
        t->came_ms = t->moved_ms = kv_now_ms(t->group);
    }
    if (event->revision <= t->from || kv_has_prefix(event->kv->key, etcdc_str(KV_OWN_KEYS)))
        return;
    struct kv_change *change = kv_change_new(event->kv, event->type == ETCDC_DELETE);
    if (!change || GTM_GROW(t->changes, t->cap, t->count + 1)) {
        gtm_free(change);
        kv_tail_forget(t, event->revision); /* as when there are too many */
        return;
    }
    t->changes[t->count++] = change;
    t->bytes += bytes_of(change);
    if (t->bytes > TAIL_BYTES)
        t->changed(t->arg); /* who waits for the oldest takes them now */
    while (t->bytes > TAIL_BYTES)
        kv_tail_forget(t, t->changes[t->first]->revision);
}

static void on_event(void *arg, const struct etcdc_event *event)
{
    struct kv_tail *t = arg;
    if (event->type == ETCDC_PUT || event->type == ETCDC_DELETE) {
        add_event(t, event);
    } else if (event->type == ETCDC_REVISION) {
        t->seen = event->revision;
        t->came_ms = t->moved_ms = kv_now_ms(t->group);
        t->error[0] = '\0';
        t->changed(t->arg);
    } else {
        t->failed = true;
        t->compacted |= event->code == ETCDC_E_COMPACTED;
        snprintf(t->error, sizeof(t->error), "%s", event->text);
    }
}

static void close_history(struct kv_tail *t)
{
    etcdc_history_close(t->history);
    t->history = NULL;
    t->failed = false;
    while (t->count > t->first && t->changes[t->count - 1]->revision > t->seen)
        free_change(t, --t->count);
}

static int64_t newest_revision(const struct kv_group *g)
{
    int64_t revision = 0;
    for (size_t i = 0; i < g->members_count; i++)
        if (g->members[i].revision > revision && kv_is_up(&g->members[i]))
            revision = g->members[i].revision;
    return revision;
}

void kv_tail_tick(struct kv_tail *t)
{
    uint64_t now_ms = kv_now_ms(t->group);
    int64_t head = newest_revision(t->group);
    if (!t->from)
        return;
    if (head <= t->seen)
        t->moved_ms = now_ms;
    if (t->failed || (t->history && now_ms - t->moved_ms >= STILL_MS)) {
        close_history(t);
        t->tries += !t->compacted;
    }
    if (t->compacted && head > t->seen) {
        kv_tail_forget(t, head);
        t->seen = head;
        t->changed(t->arg);
    }
    t->compacted &= !head;
    struct kv_member *m =
        t->history || now_ms < t->again_ms ? NULL : kv_pick_member(t->group, t->tries);
    if (!m)
        return;
    t->moved_ms = now_ms;
    t->again_ms = now_ms + AGAIN_MS;
    t->history = etcdc_history(m->client, t->seen, on_event, t);
}

void kv_tail_stop(struct kv_tail *t)
{
    close_history(t);
    kv_tail_forget(t, INT64_MAX);
    gtm_free(t->changes);
    *t = (struct kv_tail){.group = t->group, .changed = t->changed, .arg = t->arg};
}

void kv_tail_start(struct kv_tail *t, int64_t after)
{
    kv_tail_stop(t);
    t->from = t->seen = after;
    t->came_ms = kv_now_ms(t->group);
    kv_tail_tick(t);
}
