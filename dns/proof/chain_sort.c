/* SPDX-License-Identifier: Apache-2.0
 *
 * The radix sort of chain_order.c. See chain_memory.h.
 */
#include "dns/proof/chain_memory.h"

#define RADIX_FROM 48 /* items */

static void sort_few(struct dns__item *items, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct dns__item item = items[i];
        size_t at = i;
        for (; at > 0 && items[at - 1].key > item.key; at--)
            items[at] = items[at - 1];
        items[at] = item;
    }
}

/* By the highest octet in which they differ, then each bucket by itself. */
/* NOLINTNEXTLINE(misc-no-recursion): eight deep at most */
void dns__sort_keys(struct dns__item *items, struct dns__item *spare, size_t count)
{
    uint32_t ends[256] = {0};
    uint64_t differ = 0;

    if (count < RADIX_FROM) {
        sort_few(items, count);
        return;
    }
    for (size_t i = 1; i < count; i++)
        differ |= items[i].key ^ items[0].key;
    if (differ == 0)
        return;
    unsigned shift = (63u - (unsigned)__builtin_clzll(differ)) & ~7u;
    for (size_t i = 0; i < count; i++)
        ends[items[i].key >> shift & 255]++;
    for (uint32_t b = 0, sum = 0; b < 256; b++) {
        sum += ends[b];
        ends[b] = sum - ends[b];
    }
    for (size_t i = 0; i < count; i++)
        spare[ends[items[i].key >> shift & 255]++] = items[i];
    memcpy(items, spare, count * sizeof(*items));
    for (uint32_t b = 0, from = 0; b < 256; from = ends[b++])
        if (ends[b] - from > 1)
            dns__sort_keys(items + from, spare, ends[b] - from);
}
