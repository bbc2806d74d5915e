/* SPDX-License-Identifier: Apache-2.0
 *
 * See timetext.h.
 */
#include "gtm/base/timetext.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

/* strptime skips blanks and takes numbers of any width, so these patterns check the form first. */
#define TWO    "[0-9][0-9]"
#define START  TWO TWO "-" TWO "-" TWO "[Tt ]" TWO ":" TWO ":" TWO "*"
#define OFFSET "[-+]" TWO ":" TWO

/* Moves *p past a fraction of a second, if there is one, and returns its milliseconds. */
static int fraction_ms(const char **p)
{
    int ms = 0;
    if (**p != '.' || !isdigit((unsigned char)(*p)[1]))
        return 0;
    (*p)++;
    for (int worth = 100; isdigit((unsigned char)**p); (*p)++, worth /= 10)
        ms += (**p - '0') * worth;
    return ms;
}

/* strptime reads only the first digit of a number that is too large, so its end is checked. */
static bool read_whole(const char *text, size_t len, const char *format, struct tm *ret)
{
    return strptime(text, format, ret) == text + len;
}

int gtm_time_parse_any_year(const char *text, int64_t *ret_wall_ms)
{
    if (fnmatch(START, text, 0) != 0)
        return GTM_EPARSE;
    const char *clock = text + strlen("2026-11-20T"), *zone = clock + strlen("17:00:00");
    int ms = fraction_ms(&zone);
    bool utc = strcmp(zone, "Z") == 0 || strcmp(zone, "z") == 0;
    struct tm date = {0}, of_day = {0}, offset = {0};
    if (!utc && (fnmatch(OFFSET, zone, 0) != 0 || !read_whole(zone + 1, 5, "%R", &offset)))
        return GTM_EPARSE;
    if (!read_whole(text, 10, "%F", &date) || !read_whole(clock, 8, "%T", &of_day))
        return GTM_ERANGE;
    int day = date.tm_mday;
    int64_t seconds = timegm(&date); /* This moves 31 November to 1 December. */
    int east_min = (offset.tm_hour * 60 + offset.tm_min) * (zone[0] == '-' ? -1 : 1);
    seconds += (of_day.tm_hour * 60 + of_day.tm_min - east_min) * 60 + of_day.tm_sec;
    if (date.tm_mday != day || of_day.tm_sec > 60 || strncmp(text, "0000", 4) == 0)
        return GTM_ERANGE;
    *ret_wall_ms = seconds * 1000 + ms;
    return 0;
}

int gtm_time_parse(const char *text, int64_t *ret_wall_ms)
{
    int64_t wall_ms = 0;
    int rc = gtm_time_parse_any_year(text, &wall_ms);
    if (rc || wall_ms < 0)
        return rc ? rc : GTM_ERANGE;
    *ret_wall_ms = wall_ms;
    return 0;
}
