/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_days.h. The median of the three newest days like today decides what will happen. The
 * mean of all days near that median then takes the noise out.
 */
#include "policies/capacity/forecast_days.h"

#include <math.h>

#define ALIKE   3.0 /* times the noise: weekdays that differ by less resemble each other */
#define NEAR    5.0 /* times the noise: a day that is further from the median does not count */
#define UNLIKE  0.3 /* the weight of a weekday that does not resemble today */
#define ONE_DAY 1.5 /* the greatest factor that is believed while only one day is known */

static double median_of(double a, double b, double c)
{
    double low = a < b ? a : b, high = a < b ? b : a;
    return c < low ? low : c > high ? high : c;
}

static double noise_distance(const struct policy_days *days, double a, double b)
{
    return (a - b) / (((a < b ? a : b) + days->small) * days->noise);
}

/* Days are compared within each week, so that a spike or a lasting change spoils only one pair. */
static double distance_to_today(const struct policy_days *days, int weekday)
{
    double pairs[POLICY_FORECAST_WEEKS] = {0};
    int count = 0;
    for (int week = 0; week < POLICY_FORECAST_DAYS; week += 7) {
        double other = days->suggests[week + weekday], same = days->suggests[week + 6];
        if (other >= 0 && same >= 0)
            pairs[count++] = noise_distance(days, other, same);
    }
    return fabs(count == 1 ? pairs[0] : median_of(pairs[0], pairs[1], pairs[2]));
}

/* The newest three of those weekdays. Returns how many there are. */
static int newest_suggestions(const struct policy_days *days, const bool weekdays[7], double ret[3])
{
    int count = 0;
    for (int d = 0; d < POLICY_FORECAST_DAYS && count < 3; d++)
        if (days->suggests[d] >= 0 && weekdays[d % 7])
            ret[count++] = days->suggests[d];
    return count;
}

double policy_days_consensus(const struct policy_days *days)
{
    bool alike[7];
    double three[3] = {days->level, days->level, days->level}, least = HUGE_VAL;
    int nearest = 0;
    for (int weekday = 0; weekday < 7; weekday++) {
        double distance = distance_to_today(days, weekday);
        alike[weekday] = distance <= ALIKE;
        if (!alike[weekday] && distance < least) {
            least = distance;
            nearest = weekday;
        }
    }
    /* In the second week today's weekday is known only once, and needs a second opinion. */
    alike[nearest] |= newest_suggestions(days, alike, three) < 2;
    if (newest_suggestions(days, alike, three) < 2)
        return median_of(three[0], days->level / ONE_DAY, days->level * ONE_DAY);
    double median = median_of(three[0], three[1], three[2]), sum = 0, weights = 0;
    for (int d = 0; d < POLICY_FORECAST_DAYS; d++) {
        double off =
            days->suggests[d] >= 0 ? noise_distance(days, days->suggests[d], median) / NEAR : 1;
        if (fabs(off) >= 1)
            continue;
        double weight = (1 - off * off) * days->weight[d] * (alike[d % 7] ? 1 : UNLIKE);
        sum += weight * days->suggests[d];
        weights += weight;
    }
    return weights > 0 ? sum / weights : median;
}
