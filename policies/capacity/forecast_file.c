/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_file.h.
 */
#include "policies/capacity/forecast_file.h"

unsigned policy_load_step_s(const struct policy_load *load)
{
    static const unsigned minutes[] = {5, 10, 15, 20, 30, 60, 120, 180, 240, 360, 720, 1440};
    for (size_t m = 0; m < sizeof(minutes) / sizeof(minutes[0]); m++) {
        size_t steps = 0, within = 0;
        for (size_t i = 1; i < load->count; i++) {
            int64_t step_ms = load->rows[i].at_ms - load->rows[i - 1].at_ms;
            steps += step_ms > 0;
            within += step_ms > 0 && step_ms <= (int64_t)minutes[m] * 63000; /* a little late */
        }
        if (steps == 0)
            return 0;
        if (within * 2 >= steps)
            return minutes[m] * 60;
    }
    return 86400;
}

double policy_load_mean(const struct policy_load *load, const struct policy_load_row *like,
                        unsigned step_s, int64_t slot, size_t *row)
{
    double sum = 0, count = 0;
    for (; *row < load->count; ++*row) {
        const struct policy_load_row *r = &load->rows[*row];
        int64_t its = r->at_ms / 1000 / step_s;
        if (its > slot)
            break;
        if (its == slot && r->pool == like->pool && r->region == like->region &&
            r->requests_per_s >= 0) {
            sum += r->requests_per_s;
            count++;
        }
    }
    return count > 0 ? sum / count : -1;
}
