/* SPDX-License-Identifier: Apache-2.0
 *
 * See cron.h.
 */
#include "gtm/model/cron.h"

#include "gtm/base/str.h"

#include <string.h>
#include <strings.h>

static const char *const months[] = {"JAN", "FEB", "MAR", "APR", "MAY", "JUN",
                                     "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"};
static const char *const weekdays[] = {"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"};

static const struct cron_field {
    const char *what;
    int min, max;
    const char *const *words;
    int words_count;
    const char *two_ranges;
} cron_fields[5] = {
    {"minute", 0, 59, NULL, 0, "50-59,0-10"},
    {"hour", 0, 23, NULL, 0, "22-23,0-2"},
    {"day of the month", 1, 31, NULL, 0, "28-31,1-3"},
    {"month", 1, 12, months, 12, "NOV-DEC,JAN-FEB"},
    {"day of the week", 0, 7, weekdays, 7, "FRI-SAT,SUN-MON"},
};

/* A number or a three-letter word; -1 when it is neither or out of range. */
static int cron_value(const struct cron_field *f, const char **s)
{
    for (int i = 0; i < f->words_count; i++) {
        if (strncasecmp(*s, f->words[i], 3) == 0) {
            *s += 3;
            return f->min + i;
        }
    }
    int value = 0, n = 0;
    for (; **s >= '0' && **s <= '9' && n < 3; (*s)++, n++)
        value = value * 10 + (**s - '0');
    return n == 0 || value < f->min || value > f->max ? -1 : value;
}

/* "*", "5", "1-5", "MON,WED", "*\/10" */
static bool read_set(const struct cron_field *f, const char *s, uint64_t *ret, bool *ret_wraps)
{
    *ret = 0;
    do {
        int from = f->min, to = f->max, every = 1;
        if (!gtm_str_skip(&s, '*')) {
            from = cron_value(f, &s);
            if (from >= 0 && gtm_str_skip(&s, '-'))
                to = cron_value(f, &s);
            else if (*s != '/')
                to = from;
            *ret_wraps = to >= 0 && to < from;
            if (from < 0 || to < from)
                return false;
        }
        if (gtm_str_skip(&s, '/')) {
            every = 0;
            for (int n = 0; *s >= '0' && *s <= '9' && n < 3; s++, n++)
                every = every * 10 + (*s - '0');
            if (every < 1 || every > f->max)
                return false;
        }
        for (int value = from; value <= to; value += every)
            *ret |= UINT64_C(1) << value;
    } while (gtm_str_skip(&s, ','));
    return *s == '\0';
}

static uint64_t one_sunday(uint64_t set)
{
    return (set | set >> 7) & 0x7f;
}

bool gtm_cron_weekdays(const char *text, uint64_t *ret)
{
    bool wraps = false, good = read_set(&cron_fields[4], text, ret, &wraps);
    *ret = one_sunday(*ret);
    return good;
}

int gtm_cron_parse(const char *text, struct gtm_cron *ret, struct gtm_error *err)
{
    uint64_t sets[5];
    char field[64], first[5];
    unsigned count = 0;
    while (*(text += strspn(text, " "))) {
        size_t len = strcspn(text, " ");
        if (count == 5 || len >= sizeof(field))
            return GTM_EINVAL;
        memcpy(field, text, len);
        field[len] = '\0';
        bool wraps = false, good = read_set(&cron_fields[count], field, &sets[count], &wraps);
        if (wraps)
            return gtm_error_set(err, GTM_EINVAL,
                                 "'%s' has a range that wraps around: write two, as in %s", field,
                                 cron_fields[count].two_ranges);
        if (!good)
            return gtm_error_set(err, GTM_EINVAL, "'%s' is not a %s (%d to %d, '*', lists, steps)",
                                 field, cron_fields[count].what, cron_fields[count].min,
                                 cron_fields[count].max);
        first[count++] = field[0];
        text += len;
    }
    if (count != 5)
        return GTM_EINVAL;
    *ret = (struct gtm_cron){.minutes = sets[0],
                             .hours = sets[1],
                             .days = sets[2],
                             .months = sets[3],
                             .weekdays = one_sunday(sets[4]),
                             .either_day = first[2] != '*' && first[4] != '*'};
    return GTM_OK;
}

bool gtm_cron_ever_fires(const struct gtm_cron *cron)
{
    static const int days[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    for (int month = 1; month <= 12; month++)
        if ((cron->months >> month & 1) && (cron->days & ((UINT64_C(2) << days[month - 1]) - 1)))
            return true;
    return cron->either_day;
}
