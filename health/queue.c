/* SPDX-License-Identifier: Apache-2.0
 *
 * The heap. See queue.h.
 */
#include "health/queue.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"

int health_queue_reserve(struct health_queue *queue, size_t need)
{
    return GTM_GROW(queue->items, queue->cap, need);
}

static void put(struct health_queue *queue, size_t i, struct health_queue_item item)
{
    queue->items[i] = item;
    item.node->place = i + 1;
}

static void sift_up(struct health_queue *queue, size_t i, struct health_queue_item item)
{
    while (i > 0 && item.at_ns < queue->items[(i - 1) / 2].at_ns) {
        put(queue, i, queue->items[(i - 1) / 2]);
        i = (i - 1) / 2;
    }
    put(queue, i, item);
}

static void sift_down(struct health_queue *queue, size_t i, struct health_queue_item item)
{
    for (size_t child; (child = 2 * i + 1) < queue->count; i = child) {
        if (child + 1 < queue->count && queue->items[child + 1].at_ns < queue->items[child].at_ns)
            child++;
        if (queue->items[child].at_ns >= item.at_ns)
            break;
        put(queue, i, queue->items[child]);
    }
    put(queue, i, item);
}

/* The item takes the place of the one at i, and moves to where it belongs. */
static void replace(struct health_queue *queue, size_t i, struct health_queue_item item)
{
    (item.at_ns < queue->items[i].at_ns ? sift_up : sift_down)(queue, i, item);
}

void health_queue_set(struct health_queue *queue, struct health_queue_node *node, uint64_t at_ns)
{
    struct health_queue_item item = {at_ns, node};
    node->at_ns = at_ns;
    if (node->place > 0) {
        replace(queue, node->place - 1, item);
        return;
    }
    gtm_invariant(queue->count < queue->cap, "room in the queue is reserved before it is needed");
    sift_up(queue, queue->count++, item);
}

void health_queue_remove(struct health_queue *queue, struct health_queue_node *node)
{
    if (node->place == 0)
        return;
    size_t i = node->place - 1;
    gtm_invariant(i < queue->count && queue->items[i].node == node, "a node knows its place");
    struct health_queue_item last = queue->items[--queue->count];
    node->place = 0;
    if (last.node != node)
        replace(queue, i, last);
}

struct health_queue_node *health_queue_top(const struct health_queue *queue)
{
    return queue->count ? queue->items[0].node : NULL;
}

void health_queue_fini(struct health_queue *queue)
{
    gtm_free(queue->items);
    *queue = (struct health_queue){0};
}
