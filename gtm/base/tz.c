/* SPDX-License-Identifier: Apache-2.0
 *
 * See tz.h.
 */
#include "gtm/base/tz.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"

#include <ctype.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define FILE_BYTES_MAX (256 * 1024)
#define KEPT_MAX       4096 /* tzdata has 600 zones; each new release of one that is used counts */
#define OFFSET_MAX_S   (26 * 3600)
#define HEADER_BYTES   44
#define LAST_MOMENT_S  INT64_C(253402300799) /* the end of 9999 */

/* A day of each year, and the time on the clock before the change. */
struct yearly {
    char kind; /* 'M': month, week, weekday; 'J': day from 1, no 29 February; 'n': day from 0 */
    int month, week, day, at_s;
};

struct change {
    int64_t at_s;
    int offset_s;
};

struct gtm_tz {
    int first_s; /* before the first change */
    bool has_rule, has_summer;
    int winter_s, summer_s; /* after the last */
    struct yearly begins, ends;
    size_t count;
    struct change changes[];
};

/* --- the rule for all later years: "GMT0BST,M3.5.0/1,M10.5.0" (RFC 8536 3.3) --- */

static bool read_number(const char **s, int least, int most, int *ret)
{
    int n = 0;
    for (*ret = 0; isdigit((unsigned char)**s) && n < 3; (*s)++, n++)
        *ret = *ret * 10 + (**s - '0');
    return n > 0 && *ret >= least && *ret <= most;
}

static bool read_time(const char **s, int most_hours, int *ret_s)
{
    bool minus = !gtm_str_skip(s, '+') && gtm_str_skip(s, '-');
    int hours, minutes = 0, seconds = 0;
    if (!read_number(s, 0, most_hours, &hours) ||
        (gtm_str_skip(s, ':') && !read_number(s, 0, 59, &minutes)) ||
        (gtm_str_skip(s, ':') && !read_number(s, 0, 59, &seconds)))
        return false;
    *ret_s = (minus ? -1 : 1) * (hours * 3600 + minutes * 60 + seconds);
    return true;
}

static bool skip_name(const char **s)
{
    if (gtm_str_skip(s, '<')) {
        *s += strcspn(*s, ">");
        return gtm_str_skip(s, '>');
    }
    const char *from = *s;
    while (isalpha((unsigned char)**s))
        (*s)++;
    return *s > from;
}

static bool read_yearly(const char **s, struct yearly *ret)
{
    *ret = (struct yearly){.kind = 'n', .at_s = 2 * 3600};
    if (!gtm_str_skip(s, ','))
        return false;
    if (**s == 'M' || **s == 'J')
        ret->kind = *(*s)++;
    bool good = ret->kind != 'M' ? read_number(s, ret->kind == 'J', 365, &ret->day)
                                 : read_number(s, 1, 12, &ret->month) && gtm_str_skip(s, '.') &&
                                       read_number(s, 1, 5, &ret->week) && gtm_str_skip(s, '.') &&
                                       read_number(s, 0, 6, &ret->day);
    return good && (!gtm_str_skip(s, '/') || read_time(s, 167, &ret->at_s));
}

static bool read_rule(const char *s, struct gtm_tz *tz)
{
    int west_s;
    if (!*s)
        return true;
    if (!skip_name(&s) || !read_time(&s, 24, &west_s))
        return false;
    tz->has_rule = true;
    tz->winter_s = -west_s;
    if (!*s)
        return true;
    west_s -= 3600;
    if (!skip_name(&s) || (*s != ',' && !read_time(&s, 24, &west_s)))
        return false;
    tz->has_summer = true;
    tz->summer_s = -west_s;
    return read_yearly(&s, &tz->begins) && read_yearly(&s, &tz->ends) && !*s;
}

/* What the clock shows, counted as if it were UTC. */
static int64_t yearly_clock_s(const struct yearly *y, int tm_year)
{
    struct tm tm = {.tm_year = tm_year, .tm_mday = y->day + 1};
    if (y->kind == 'J') {
        tm.tm_mon = y->day > 59 ? 2 : 0;
        tm.tm_mday = y->day > 59 ? y->day - 59 : y->day;
    } else if (y->kind == 'M') {
        /* The last such weekday is a week before the first of the next month. */
        tm.tm_mon = y->month - 1 + (y->week == 5);
        tm.tm_mday = 1;
        (void)timegm(&tm);
        tm.tm_mday += (y->day - tm.tm_wday + 7) % 7 + 7 * (y->week == 5 ? -1 : y->week - 1);
    }
    return (int64_t)timegm(&tm) + y->at_s;
}

static int offset_by_rule(const struct gtm_tz *tz, int64_t unix_s)
{
    struct tm tm;
    time_t t = unix_s < 0 ? 0 : unix_s > LAST_MOMENT_S ? LAST_MOMENT_S : unix_s;
    int offset_s = tz->winter_s;
    if (!tz->has_summer || !gmtime_r(&t, &tm))
        return offset_s;
    int64_t latest = INT64_MIN;
    for (int year = tm.tm_year - 1; year <= tm.tm_year + 1; year++) {
        int64_t ends = yearly_clock_s(&tz->ends, year) - tz->summer_s;
        int64_t begins = yearly_clock_s(&tz->begins, year) - tz->winter_s;
        if (ends <= t && ends > latest) {
            latest = ends;
            offset_s = tz->winter_s;
        }
        if (begins <= t && begins >= latest) {
            latest = begins;
            offset_s = tz->summer_s;
        }
    }
    return offset_s;
}

int gtm_tz_offset_s(const void *zone, int64_t unix_s)
{
    const struct gtm_tz *tz = zone;
    if (!tz)
        return 0;
    size_t passed = 0;
    for (size_t end = tz->count; passed < end;) {
        size_t middle = passed + (end - passed) / 2;
        if (tz->changes[middle].at_s <= unix_s)
            passed = middle + 1;
        else
            end = middle;
    }
    if (passed == tz->count && tz->has_rule)
        return offset_by_rule(tz, unix_s);
    return passed ? tz->changes[passed - 1].offset_s : tz->first_s;
}

/* --- the file --- */

static uint64_t big_endian(const uint8_t *p, size_t bytes)
{
    uint64_t value = 0;
    while (bytes--)
        value = value << 8 | *p++;
    return value;
}

struct block {
    uint64_t changes, types, leaps, bytes;
};

static bool read_header(const uint8_t *p, size_t len, uint64_t time_bytes, struct block *ret)
{
    if (len < HEADER_BYTES || memcmp(p, "TZif", 4) != 0 || p[4] < '2')
        return false;
    ret->leaps = big_endian(p + 28, 4);
    ret->changes = big_endian(p + 32, 4);
    ret->types = big_endian(p + 36, 4);
    ret->bytes = HEADER_BYTES + big_endian(p + 20, 4) + big_endian(p + 24, 4) +
                 ret->leaps * (time_bytes + 4) + ret->changes * (time_bytes + 1) + ret->types * 6 +
                 big_endian(p + 40, 4);
    return ret->bytes <= len;
}

static bool read_type(const uint8_t *types, const struct block *b, size_t n, int *ret_s)
{
    if (n >= b->types)
        return false;
    *ret_s = (int32_t)big_endian(types + n * 6, 4);
    return *ret_s >= -OFFSET_MAX_S && *ret_s <= OFFSET_MAX_S;
}

int gtm_tz_parse(const void *data, size_t len, struct gtm_tz **ret)
{
    const uint8_t *p = data;
    struct block b;
    if (!read_header(p, len, 4, &b))
        return GTM_EPARSE;
    p += b.bytes;
    len -= b.bytes;
    /* Zones with leap seconds ("right/") do not count in Unix time. */
    if (!read_header(p, len, 8, &b) || b.leaps)
        return GTM_EPARSE;
    char rule[128] = "";
    size_t rest = len - b.bytes;
    if (rest < 2 || rest > sizeof(rule) || p[b.bytes] != '\n' || p[len - 1] != '\n')
        return GTM_EPARSE;
    memcpy(rule, p + b.bytes + 1, rest - 2);
    struct gtm_tz *tz = gtm_calloc(1, sizeof(*tz) + b.changes * sizeof(tz->changes[0]));
    if (!tz)
        return GTM_ENOMEM;
    const uint8_t *times = p + HEADER_BYTES, *kinds = times + b.changes * 8;
    const uint8_t *types = kinds + b.changes;
    bool good = read_rule(rule, tz) && read_type(types, &b, 0, &tz->first_s);
    for (size_t i = 0; good && i < b.changes; i++, tz->count++) {
        tz->changes[i].at_s = (int64_t)big_endian(times + i * 8, 8);
        good = read_type(types, &b, kinds[i], &tz->changes[i].offset_s) &&
               (i == 0 || tz->changes[i].at_s > tz->changes[i - 1].at_s);
    }
    if (!good) {
        gtm_free(tz);
        return GTM_EPARSE;
    }
    *ret = tz;
    return GTM_OK;
}

/* --- those that were read --- */

struct kept {
    struct kept *next;
    struct stat file;
    struct gtm_tz *tz;
};
static pthread_mutex_t kept_lock = PTHREAD_MUTEX_INITIALIZER;
static struct kept *all_kept;

static int find_locked(const char *path, const struct stat *file, const struct gtm_tz **ret)
{
    size_t count = 0;
    for (const struct kept *k = all_kept; k; k = k->next, count++) {
        if (k->file.st_dev == file->st_dev && k->file.st_ino == file->st_ino &&
            k->file.st_mtime == file->st_mtime && k->file.st_size == file->st_size) {
            *ret = k->tz;
            return GTM_OK;
        }
    }
    if (count >= KEPT_MAX)
        return GTM_ELIMIT;
    char *data = NULL;
    size_t len = 0;
    struct kept *k = gtm_calloc(1, sizeof(*k));
    int rc = k ? gtm_fs_read(path, FILE_BYTES_MAX, &data, &len, NULL) : GTM_ENOMEM;
    if (rc == GTM_OK)
        rc = gtm_tz_parse(data, len, &k->tz);
    gtm_free(data);
    if (rc != GTM_OK) {
        gtm_free(k);
        return rc;
    }
    k->file = *file;
    k->next = all_kept;
    all_kept = k;
    *ret = k->tz;
    return GTM_OK;
}

int gtm_tz_find(const char *name, const struct gtm_tz **ret, struct gtm_error *err)
{
    static const struct gtm_tz utc;
    if (!name || strcmp(name, "UTC") == 0) {
        *ret = &utc;
        return GTM_OK;
    }
    const char *dir = getenv("TZDIR");
    dir = dir && *dir ? dir : "/usr/share/zoneinfo";
    char path[1024];
    struct stat file;
    int len = snprintf(path, sizeof(path), "%s/%s", dir, name);
    if (len < 0 || (size_t)len >= sizeof(path) || strchr(name, '.') || stat(path, &file) != 0 ||
        !S_ISREG(file.st_mode))
        return gtm_error_set(
            err, GTM_ENOTFOUND,
            "there is no time zone '%s' in %s: check its spelling (Europe/Dublin), "
            "or install the package tzdata",
            name, dir);
    pthread_mutex_lock(&kept_lock);
    int rc = find_locked(path, &file, ret);
    pthread_mutex_unlock(&kept_lock);
    if (rc != GTM_OK)
        return gtm_error_set(err, rc, "%s as a time zone: %s; name one such as Europe/Dublin", path,
                             gtm_err_text(rc));
    return GTM_OK;
}
