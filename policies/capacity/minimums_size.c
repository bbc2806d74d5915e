/* SPDX-License-Identifier: Apache-2.0
 *
 * The capacity of a replica is learned from the replicas that minimums add. This keeps the two from
 * driving each other. See minimums.h.
 */
#include "policies/capacity/minimums.h"

#include <math.h>

#define MINUTE_MS 60000

double policy_replica_size_step(struct policy_replica_size *size, double learned, int64_t ready,
                                uint64_t now_ms)
{
    uint64_t minute = now_ms / MINUTE_MS;
    if (!(learned > 0))
        return -1;
    if (minute != size->minute) {
        size->lowest[1] = minute == size->minute + 1 ? size->lowest[0] : 0;
        size->lowest[0] = 0;
        size->minute = minute;
    }
    size->lowest[0] = size->lowest[0] > 0 ? fmin(size->lowest[0], learned) : learned;
    double steady = size->lowest[1] > 0 ? fmin(size->lowest[0], size->lowest[1]) : size->lowest[0];
    if (ready > 0 && (ready <= size->ready || steady >= size->was)) {
        size->was = steady;
        size->ready = ready;
    }
    return ready >= 3 * size->ready && steady <= size->was / 2 ? -1 : steady;
}
