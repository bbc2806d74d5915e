/* SPDX-License-Identifier: Apache-2.0
 *
 * Forms of text about time: dates, moments, weekly spans, cron, time zones. See schema_forms.h.
 */
#include "gtm/model/schema/schema_forms.h"

#include "gtm/base/str.h"
#include "gtm/model/cron.h"

#include <ctype.h>
#include <string.h>

/* Reads exactly n digits at *s and steps over them; -1 when there are none. */
static int digits(const char **s, int n)
{
    int value = 0;
    for (int i = 0; i < n; i++, (*s)++) {
        if (**s < '0' || **s > '9')
            return -1;
        value = value * 10 + (**s - '0');
    }
    return value;
}

struct date {
    int year, month, day;
};

static bool read_date(const char **s, struct date *ret)
{
    static const int days[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    ret->year = digits(s, 4);
    if (ret->year < 1 || !gtm_str_skip(s, '-'))
        return false;
    ret->month = digits(s, 2);
    if (ret->month < 1 || ret->month > 12 || !gtm_str_skip(s, '-'))
        return false;
    ret->day = digits(s, 2);
    bool leap = (ret->year % 4 == 0 && ret->year % 100 != 0) || ret->year % 400 == 0;
    if (ret->month == 2 && ret->day == 29)
        return leap;
    return ret->day >= 1 && ret->day <= days[ret->month - 1];
}

/* Days since 1970-01-01 of the proleptic Gregorian calendar, by counting from 1 March. */
static int64_t day_number(struct date d)
{
    int64_t year = d.year - (d.month <= 2);
    int64_t era_day = (153 * (d.month + (d.month > 2 ? -3 : 9)) + 2) / 5 + d.day - 1;
    return year * 365 + year / 4 - year / 100 + year / 400 + era_day - 719468;
}

static int parse_date(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    (void)err;
    struct date d;
    return read_date(&text, &d) && *text == '\0' ? GTM_OK : GTM_EINVAL;
}

const struct gtm_form gtm_form_date = {
    .what = "a date such as 2026-12-20",
    .pattern = "^[0-9]{4}-[0-9]{2}-[0-9]{2}$",
    .heap = true,
    .parse = parse_date,
};

/* "Z" or "+02:00" → seconds east; false when it is neither. */
static bool read_offset(const char **s, int *ret_seconds)
{
    *ret_seconds = 0;
    if (gtm_str_skip(s, 'Z') || gtm_str_skip(s, 'z'))
        return true;
    int sign = **s == '-' ? -1 : 1;
    if (!gtm_str_skip(s, '+') && !gtm_str_skip(s, '-'))
        return false;
    int hours = digits(s, 2);
    if (hours < 0 || hours > 23 || !gtm_str_skip(s, ':'))
        return false;
    int minutes = digits(s, 2);
    *ret_seconds = sign * (hours * 3600 + minutes * 60);
    return minutes >= 0 && minutes <= 59;
}

/* RFC 3339 section 5.6; a leap second counts as the second after it. */
static int parse_time(const char *text, void *out, struct gtm_error *err)
{
    (void)err;
    struct date d;
    if (!read_date(&text, &d) || (!gtm_str_skip(&text, 'T') && !gtm_str_skip(&text, 't')))
        return GTM_EINVAL;
    int hour = digits(&text, 2), minute = -1, second = -1, offset = 0, ms = 0;
    if (hour >= 0 && hour <= 23 && gtm_str_skip(&text, ':'))
        minute = digits(&text, 2);
    if (minute >= 0 && minute <= 59 && gtm_str_skip(&text, ':'))
        second = digits(&text, 2);
    if (second < 0 || second > 60)
        return GTM_EINVAL;
    if (gtm_str_skip(&text, '.')) {
        size_t n = strspn(text, "0123456789");
        for (size_t i = 0; i < 3; i++)
            ms = ms * 10 + (i < n ? text[i] - '0' : 0);
        if (n == 0)
            return GTM_EINVAL;
        text += n;
    }
    if (!read_offset(&text, &offset) || *text)
        return GTM_EINVAL;
    int64_t s = day_number(d) * 86400 + hour * 3600 + minute * 60 + second - offset;
    int64_t result = s * 1000 + ms;
    if (out)
        memcpy(out, &result, sizeof(result));
    return GTM_OK;
}

const struct gtm_form gtm_form_time = {
    .what = "a time with its zone such as 2026-12-01T18:00:00Z",
    .pattern = "^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt][0-9]{2}:[0-9]{2}:[0-9]{2}(\\.[0-9]+)?"
               "([Zz]|[+-][0-9]{2}:[0-9]{2})$",
    .parse = parse_time,
};

/* --- cron --- */

static int parse_cron(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    struct gtm_cron cron;
    return gtm_cron_parse(text, &cron, err);
}

const struct gtm_form gtm_form_cron = {
    .what = "five cron fields (minute, hour, day, month, weekday) such as \"0 9 * * TUE\"",
    .pattern = "^ *[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ *$",
    .heap = true,
    .parse = parse_cron,
};

/* --- weekly spans and time zones --- */

/* Minutes since midnight; 24:00 is allowed. */
static int read_clock(const char **s)
{
    int hour = digits(s, 2);
    if (hour < 0 || !gtm_str_skip(s, ':'))
        return -1;
    int minute = digits(s, 2);
    return minute < 0 || minute > 59 || hour * 60 + minute > 1440 ? -1 : hour * 60 + minute;
}

static int parse_weekly(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    char days[64];
    size_t len = strcspn(text, " ");
    if (len == 0 || len >= sizeof(days) || text[len] != ' ')
        return GTM_EINVAL;
    memcpy(days, text, len);
    days[len] = '\0';
    uint64_t set;
    if (strpbrk(days, "/*0123456789") || !gtm_cron_weekdays(days, &set))
        return strchr(days, '-') ? gtm_error_set(err, GTM_EINVAL,
                                                 "'%s' is no range within SUN-SAT: write one that "
                                                 "wraps around as two, as in FRI-SAT,SUN-MON",
                                                 days)
                                 : GTM_EINVAL;
    text += len + 1;
    int from = read_clock(&text);
    int to = from >= 0 && gtm_str_skip(&text, '-') ? read_clock(&text) : -1;
    if (to >= 0 && to < from)
        return gtm_error_set(err, GTM_EINVAL,
                             "a weekly span cannot pass midnight: write one until 24:00, and one "
                             "from 00:00");
    return to > from && *text == '\0' ? GTM_OK : GTM_EINVAL;
}

const struct gtm_form gtm_form_weekly = {
    .what = "a weekly span such as \"FRI 16:00-24:00\" or \"MON-FRI 08:00-18:00\"",
    .pattern = "^[A-Za-z,-]+ [0-9]{2}:[0-9]{2}-[0-9]{2}:[0-9]{2}$",
    .heap = true,
    .parse = parse_weekly,
};

static int parse_timezone(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    (void)err;
    size_t len = strlen(text);
    if (len == 0 || len > 64 || !isalpha((unsigned char)text[0]) || strstr(text, "//") ||
        text[len - 1] == '/')
        return GTM_EINVAL;
    for (; *text; text++) {
        if (!isalnum((unsigned char)*text) && !strchr("/_+-", *text))
            return GTM_EINVAL;
    }
    return GTM_OK;
}

const struct gtm_form gtm_form_timezone = {
    .what = "a time zone such as Europe/Dublin or UTC",
    .pattern = "^[A-Za-z][A-Za-z0-9/_+-]{0,63}$",
    .heap = true,
    .parse = parse_timezone,
};
