/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_history.h. Both rings are indexed by the slot or day itself.
 */
#include "policies/capacity/forecast_history.h"

#include "gtm/base/base64.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define DAY_S      86400
#define SLOT_MAX   INT64_C(844674335) /* the end of 9999 */
#define CODE_CHARS 3                  /* 18 bits: 0 is unknown, the rest a logarithm */
#define CODE_SCALE 4096.0
#define CODE_UNIT  0.001
/* Older versions refuse more than 14 days in "slots", so the days before those are in "earlier". */
#define PART_SLOTS (POLICY_HISTORY_SLOTS / 2)

void policy_history_init(struct policy_history *history, unsigned step_s)
{
    history->step_s = step_s;
    history->end = history->days_end = 0;
    for (size_t i = 0; i < POLICY_HISTORY_SLOTS; i++)
        history->values[i] = -1;
    for (size_t i = 0; i < POLICY_HISTORY_DAYS; i++)
        history->peaks[i] = -1;
}

static bool is_in_ring(int64_t n, int64_t end, int64_t count)
{
    return n >= 0 && n < end && n >= end - count;
}

double policy_history_at(const struct policy_history *history, int64_t slot)
{
    return is_in_ring(slot, history->end, POLICY_HISTORY_SLOTS)
               ? history->values[slot % POLICY_HISTORY_SLOTS]
               : -1;
}

double policy_history_peak(const struct policy_history *history, int64_t day)
{
    return is_in_ring(day, history->days_end, POLICY_HISTORY_DAYS)
               ? history->peaks[day % POLICY_HISTORY_DAYS]
               : -1;
}

size_t policy_history_count_known(const struct policy_history *history, size_t slots)
{
    size_t known = 0;
    for (size_t i = 1; i <= slots; i++)
        known += policy_history_at(history, history->end - (int64_t)i) >= 0;
    return known;
}

static void ring_put(float *ring, int64_t count, int64_t *end, int64_t n, double value)
{
    for (int64_t gap = n - *end > count ? n - count : *end; gap < n; gap++)
        ring[gap % count] = -1;
    if (n >= *end)
        *end = n + 1;
    if (is_in_ring(n, *end, count))
        ring[n % count] = value >= 0 && value <= POLICY_DEMAND_MAX ? (float)value : -1;
}

static int by_size(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static void close_day(struct policy_history *history, int64_t day)
{
    float known[DAY_S / POLICY_SLOT_S];
    size_t count = 0, slots = DAY_S / history->step_s;
    for (size_t i = 0; i < slots; i++) {
        double value = policy_history_at(history, day * (int64_t)slots + (int64_t)i);
        if (value >= 0)
            known[count++] = (float)value;
    }
    if (count == 0 || count * 2 < slots)
        return;
    qsort(known, count, sizeof(known[0]), by_size);
    ring_put(history->peaks, POLICY_HISTORY_DAYS, &history->days_end, day,
             known[(count * 95 + 99) / 100 - 1]);
}

void policy_history_put(struct policy_history *history, int64_t slot, double value)
{
    int64_t per_day = DAY_S / history->step_s;
    if (slot < 0 || slot > SLOT_MAX)
        return;
    if (history->end % per_day != 0 && slot / per_day > history->end / per_day)
        close_day(history, history->end / per_day);
    ring_put(history->values, POLICY_HISTORY_SLOTS, &history->end, slot, value);
    if (slot + 1 == history->end && history->end % per_day == 0)
        close_day(history, slot / per_day);
}

bool policy_history_merge(struct policy_history *into, const struct policy_history *from,
                          int64_t before)
{
    int64_t per_day = DAY_S / into->step_s;
    int64_t first = -1, last = -1; /* of the slots that are new */
    for (int64_t s = from->end - POLICY_HISTORY_SLOTS; s < from->end && s < before; s++) {
        double value = policy_history_at(from, s);
        if (value < 0 || policy_history_at(into, s) >= 0)
            continue;
        policy_history_put(into, s, value);
        if (policy_history_at(into, s) >= 0) {
            first = first < 0 ? s : first;
            last = s;
        }
    }
    bool more = first >= 0;
    for (int64_t day = from->days_end - POLICY_HISTORY_DAYS; day < from->days_end; day++) {
        double peak = policy_history_peak(from, day);
        if (peak < 0 || policy_history_peak(into, day) >= 0 || day >= before / per_day)
            continue;
        ring_put(into->peaks, POLICY_HISTORY_DAYS, &into->days_end, day, peak);
        more |= policy_history_peak(into, day) >= 0;
    }
    /* The oldest day has lost slots already: its peak stays as it was. */
    for (int64_t day = first / per_day; first >= 0 && day <= last / per_day; day++) {
        if (day * per_day >= into->end - POLICY_HISTORY_SLOTS && day < into->end / per_day)
            close_day(into, day);
    }
    return more;
}

/* --- as text --- */

static void write_ring(struct gtm_json *object, const char *key, const float *ring, int64_t count,
                       int64_t first, int64_t end)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char text[PART_SLOTS * CODE_CHARS + 1], *at = text;
    for (int64_t n = first > 0 ? first : 0; n < end; n++) {
        float value = ring[n % count];
        if (value < 0 && at == text)
            continue;
        long code = value < 0 ? 0 : 1 + lround(log2(1 + value / CODE_UNIT) * CODE_SCALE);
        for (int i = CODE_CHARS - 1; i >= 0; i--)
            *at++ = digits[code >> 6 * i & 63];
    }
    *at = '\0';
    struct gtm_json *one = gtm_json_add_object(object, key);
    gtm_json_add_i64(one, "end", end);
    gtm_json_add_str(one, "values", text);
}

void policy_history_write(const struct policy_history *history, struct gtm_json *object)
{
    int64_t middle = history->end - PART_SLOTS;
    if (middle > 0)
        write_ring(object, "earlier", history->values, POLICY_HISTORY_SLOTS, middle - PART_SLOTS,
                   middle);
    write_ring(object, "slots", history->values, POLICY_HISTORY_SLOTS, middle, history->end);
    write_ring(object, "days", history->peaks, POLICY_HISTORY_DAYS,
               history->days_end - POLICY_HISTORY_DAYS, history->days_end);
}

static bool read_ring(const struct gtm_json *one, float *ring, int64_t count, int64_t *ret_end)
{
    const char *text = gtm_json_str(one, "values", NULL);
    int64_t end = gtm_json_i64(one, "end", -1), len = text ? (int64_t)strlen(text) : 0;
    if (!text || len % CODE_CHARS != 0 || len / CODE_CHARS > count || end < len / CODE_CHARS ||
        end > SLOT_MAX + 1)
        return false;
    for (int64_t n = end - len / CODE_CHARS; n < end; n++) {
        int code = 0;
        for (int i = 0; i < CODE_CHARS; i++) {
            int digit = gtm_base64_value(*text++);
            if (digit < 0)
                return false;
            code = code << 6 | digit;
        }
        ring_put(ring, count, ret_end, n,
                 code ? (exp2((code - 1) / CODE_SCALE) - 1) * CODE_UNIT : -1);
    }
    return true;
}

bool policy_history_read(const struct gtm_json *object, struct policy_history *ret)
{
    policy_history_init(ret, POLICY_SLOT_S);
    const struct gtm_json *earlier = gtm_json_get(object, "earlier");
    if ((!earlier || read_ring(earlier, ret->values, POLICY_HISTORY_SLOTS, &ret->end)) &&
        read_ring(gtm_json_get(object, "slots"), ret->values, POLICY_HISTORY_SLOTS, &ret->end) &&
        read_ring(gtm_json_get(object, "days"), ret->peaks, POLICY_HISTORY_DAYS, &ret->days_end))
        return true;
    policy_history_init(ret, POLICY_SLOT_S);
    return false;
}
