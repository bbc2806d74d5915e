/* SPDX-License-Identifier: Apache-2.0
 *
 * Forms of text about time: dates, moments, weekly spans, cron, time zones. See schema_forms.h.
 */
#include "gtm/model/schema/schema_forms.h"

#include "gtm/base/str.h"
#include "gtm/base/timetext.h"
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

static int parse_time(const char *text, void *out, struct gtm_error *err)
{
    (void)err;
    int64_t wall_ms = 0;
    if (strchr(text, ' ') || gtm_time_parse_any_year(text, &wall_ms))
        return GTM_EINVAL;
    if (out)
        memcpy(out, &wall_ms, sizeof(wall_ms));
    return GTM_OK;
}

static int parse_date(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    char midnight[] = "YYYY-MM-DDT00:00:00Z";
    size_t len = strcspn(midnight, "T");
    if (strlen(text) != len)
        return GTM_EINVAL;
    memcpy(midnight, text, len);
    return parse_time(midnight, NULL, err);
}

const struct gtm_form gtm_form_date = {
    .what = "a date such as 2026-12-20",
    .pattern = "^[0-9]{4}-[0-9]{2}-[0-9]{2}$",
    .heap = true,
    .parse = parse_date,
};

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
