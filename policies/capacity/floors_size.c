/* SPDX-License-Identifier: Apache-2.0
 *
 * The capacity of a replica is learned from the replicas that minimums add. This keeps the two from
 * driving each other. See minimums.h.
 */
#include "policies/capacity/floors.h"

#include <math.h>

#define MINUTE_MS 60000

double policy_size_step(struct policy_size *size, double learned, int64_t ready, uint64_t now_ms)
{
    uint64_t minute = now_ms / MINUTE_MS;
    if (!(learned > 0))
        return -1;
    if (minute != size->minute) {
        size->least[1] = minute == size->minute + 1 ? size->least[0] : 0;
        size->least[0] = 0;
        size->minute = minute;
    }
    size->least[0] = size->least[0] > 0 ? fmin(size->least[0], learned) : learned;
    double steady = size->least[1] > 0 ? fmin(size->least[0], size->least[1]) : size->least[0];
    if (ready > 0 && (ready <= size->ready || steady >= size->was)) {
        size->was = steady;
        size->ready = ready;
    }
    return ready >= 3 * size->ready && steady <= size->was / 2 ? -1 : steady;
}
