/* SPDX-License-Identifier: Apache-2.0
 *
 * See csv.h.
 */
#include "gtm/base/csv.h"

#include "gtm/base/timetext.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NUMBER_MAX  64
#define SAMPLE_ROWS 10000 /* that show the decimal mark, if any of them does */
#define DIGITS      "0123456789"

int gtm_csv_open(struct gtm_csv *csv, const char *file, const char *raw, size_t len,
                 struct gtm_error *err)
{
    *csv = (struct gtm_csv){.file = file, .next_line = 1};
    int rc = gtm_text_open(&csv->text, raw, len, err);
    if (rc != GTM_OK && err)
        snprintf(err->file, sizeof(err->file), "%s", file);
    const char *s = csv->text.data;
    if (csv->text.len >= 6 && strncasecmp(s, "sep=", 4) == 0 && s[4] && strchr(",;\t|", s[4]) &&
        s[5] == '\n') {
        csv->separator = s[4];
        csv->at = 6;
        csv->next_line = 2;
    }
    return rc;
}

void gtm_csv_close(struct gtm_csv *csv)
{
    gtm_text_close(&csv->text);
}

bool gtm_csv_is_json(const struct gtm_csv *csv)
{
    bool opened = false;
    for (size_t i = 0; i < csv->text.len && i < 256; i++) {
        char c = csv->text.data[i];
        if (c == '{' || c == '[')
            opened = true;
        else if (!isspace((unsigned char)c))
            return opened && (c == '"' || c == '}' || c == ']');
    }
    return opened;
}

static size_t line_bytes(const struct gtm_csv *csv)
{
    const char *s = csv->text.data + csv->at, *end = memchr(s, '\n', csv->text.len - csv->at);
    return end ? (size_t)(end - s) : csv->text.len - csv->at;
}

/* A comma comes last: beside the others it is a decimal one. */
static void find_separator(struct gtm_csv *csv)
{
    const char *s = csv->text.data + csv->at;
    bool quoted = false, tab = false, semicolon = false, comma = false;
    size_t len = line_bytes(csv);
    while (len > 0 && (s[len - 1] == '\t' || s[len - 1] == ' '))
        len--;
    for (size_t i = 0; i < len; i++) {
        quoted ^= s[i] == '"';
        tab |= !quoted && s[i] == '\t' && i > 0 && !strchr(",;", s[i - 1]);
        semicolon |= !quoted && s[i] == ';';
        comma |= !quoted && s[i] == ',';
    }
    if (semicolon)
        csv->separator = ';';
    else if (tab || comma)
        csv->separator = tab ? '\t' : ',';
}

static char *trim(char *s, size_t len)
{
    len = gtm_glyph_fold(s, len);
    while (len > 0 && (s[len - 1] == ' ' || s[len - 1] == '\t'))
        s[--len] = '\0';
    return s + strspn(s, " \t");
}

static int fail(const struct gtm_csv *csv, struct gtm_error *err, int code, const char *why)
{
    return gtm_error_at(err, code, csv->file, csv->line, 0, "%s", why);
}

static int read_row(struct gtm_csv *csv, struct gtm_error *err)
{
    const char *s = csv->text.data;
    size_t out = 0, begin = 0, len = csv->text.len;
    bool quoted = false, blank = true;
    for (csv->count = 0;; csv->at++) {
        char c = '\n';
        if (csv->at < len)
            c = s[csv->at];
        else if (quoted)
            return fail(csv, err, GTM_EPARSE, "a quote is not closed: was the file cut off?");
        if (c == '\0')
            return fail(csv, err, GTM_EPARSE, "a zero octet: this is no text");
        if (out >= GTM_CSV_ROW_MAX)
            return fail(csv, err, GTM_ELIMIT, "a row of more than 16384 octets");
        csv->next_line += c == '\n';
        if (c == '"' && quoted && csv->at + 1 < len && s[csv->at + 1] == '"') {
            csv->row[out++] = s[csv->at++];
        } else if (c == '"' && (quoted || blank)) {
            quoted = !quoted;
            blank = false;
        } else if (quoted || (c != '\n' && c != csv->separator)) {
            csv->row[out++] = c;
            blank &= c == ' ' || c == '\t';
        } else if (csv->count == GTM_CSV_FIELDS_MAX) {
            return fail(csv, err, GTM_ELIMIT, "a row of more than 256 fields");
        } else {
            csv->field[csv->count++] = trim(csv->row + begin, out - begin);
            begin = ++out;
            blank = true;
            if (c != '\n')
                continue;
            csv->ended = csv->at++ < len;
            return GTM_OK;
        }
    }
}

/* A row whose first cell is a spreadsheet's error must not vanish as a comment. */
static bool is_comment(const struct gtm_csv *csv)
{
    static const char *const errors[] = {"#N/A", "#REF!", "#VALUE!", "#NAME?", "#NUM!", "#DIV/0!"};
    const char *s = csv->text.data + csv->at;
    for (size_t i = 0; *s == '#' && i < sizeof(errors) / sizeof(errors[0]); i++) {
        size_t len = strlen(errors[i]);
        if (csv->text.len - csv->at > len && !memcmp(s, errors[i], len) && s[len] == csv->separator)
            return false;
    }
    return *s == '#';
}

int gtm_csv_next(struct gtm_csv *csv, struct gtm_error *err)
{
    while (csv->at < csv->text.len) {
        csv->line = csv->next_line;
        if (is_comment(csv)) {
            csv->at += line_bytes(csv) + 1;
            csv->next_line++;
            continue;
        }
        if (!csv->separator)
            find_separator(csv);
        int rc = read_row(csv, err);
        if (rc != GTM_OK)
            return rc;
        for (size_t i = 0; i < csv->count; i++)
            if (csv->field[i][0])
                return 1;
    }
    csv->count = 0;
    return 0;
}

static bool same_name(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, " _-");
        b += strspn(b, " _-");
        if (!*a || !*b || *b == '|')
            return !*a && (!*b || *b == '|');
        if (tolower((unsigned char)*a) != tolower((unsigned char)*b))
            return false;
    }
}

int gtm_csv_column(const struct gtm_csv *csv, const char *names)
{
    for (; *names; names += strcspn(names, "|"), names += *names == '|')
        for (size_t i = 0; i < csv->count; i++)
            if (same_name(csv->field[i], names))
                return (int)i;
    return -1;
}

static bool is_named(const char *field, const char *names)
{
    for (; *names; names += strcspn(names, "|"), names += *names == '|')
        if (same_name(field, names))
            return true;
    return false;
}

int gtm_csv_column_unit(const struct gtm_csv *csv, const char *names, struct gtm_csv_unit *ret)
{
    int column = gtm_csv_column(csv, names);
    for (size_t i = 0; column < 0 && i < csv->count; i++) {
        char name[64];
        snprintf(name, sizeof(name), "%.*s", (int)gtm_csv_unit_split(csv->field[i], ret),
                 csv->field[i]);
        if (is_named(name, names) && !ret->per_size) /* "Memory per vCPU" is no size */
            column = (int)i;
    }
    gtm_csv_unit_split(gtm_csv_field(csv, column), ret);
    return column;
}

const char *gtm_csv_field(const struct gtm_csv *csv, int column)
{
    return column >= 0 && (size_t)column < csv->count ? csv->field[column] : "";
}

int gtm_csv_heading(struct gtm_csv *csv, const char *names, struct gtm_error *err)
{
    char given = csv->separator;
    for (unsigned rows = 0; rows <= GTM_CSV_TITLES_MAX; rows++) {
        csv->separator = given; /* a title's comma says nothing */
        int rc = gtm_csv_next(csv, err);
        if (rc <= 0 || gtm_csv_column(csv, names) >= 0)
            return rc;
    }
    return 0;
}

/* ---- numbers ---- */

/* The number with this decimal mark; the other mark, a blank or an apostrophe may part thousands.
 */
static bool read_with(const char *text, char decimal, double *ret)
{
    char plain[NUMBER_MAX], *end = NULL;
    size_t n = 0;
    if (strlen(text) >= sizeof(plain))
        return false;
    if (*text == '-' || *text == '+')
        plain[n++] = *text++;
    size_t lead = strspn(text, DIGITS);
    char mark = text[lead];
    bool groups =
        lead >= 1 && lead <= 3 && *text != '0' && mark && mark != decimal && strchr(",. '", mark);
    for (; isdigit((unsigned char)*text) ||
           (groups && *text == mark && strspn(text + 1, DIGITS) == 3);
         text++)
        if (isdigit((unsigned char)*text))
            plain[n++] = *text;
    if (*text == decimal) {
        plain[n++] = '.';
        text++;
    }
    while (*text && strchr(DIGITS "eE+-", *text))
        plain[n++] = *text++;
    plain[n] = '\0';
    *ret = strtod(plain, &end);
    return n > 0 && *end == '\0' && isfinite(*ret) && *text == '\0';
}

/* Parts a field into its number, and the unit before and behind that. */
static bool split_amount(const char *field, char number[NUMBER_MAX], struct gtm_csv_unit *ret)
{
    char unit[NUMBER_MAX + 1];
    size_t begin = strcspn(field, DIGITS "+-.,"), end = begin, len = strlen(field);
    *ret = (struct gtm_csv_unit){0};
    if (len >= NUMBER_MAX)
        return false;
    for (size_t i = begin; field[i] && strchr(DIGITS "+-.,' eE", field[i]); i++)
        if (!strchr(" eE", field[i]))
            end = i + 1;
    memcpy(number, field + begin, end - begin);
    number[end - begin] = '\0';
    if (end - begin == len || end == begin)
        return end > begin;
    memcpy(unit, field, begin);
    unit[begin] = ' ';
    memcpy(unit + begin + 1, field + end, len - end + 1);
    /* Only a currency stands in front; accountants write a negative number in brackets. */
    return !memchr(field, '(', begin) && gtm_csv_unit_parse(unit, ret) &&
           (strspn(field, " ") == begin || ret->currency);
}

/* What the numbers of the file say: '.', ',', or '?' for none or both. */
static char decimal_of(const struct gtm_csv *csv)
{
    struct gtm_csv again = {.text = csv->text, .separator = csv->separator}; /* borrows the text */
    bool points = false, commas = false;
    while ((again.line < SAMPLE_ROWS || (!points && !commas)) && gtm_csv_next(&again, NULL) == 1)
        for (size_t i = 0; i < again.count; i++) {
            struct gtm_csv_unit unit;
            char number[NUMBER_MAX];
            double value;
            if (!strpbrk(again.field[i], ".,") || !split_amount(again.field[i], number, &unit))
                continue;
            bool point = read_with(number, '.', &value), comma = read_with(number, ',', &value);
            points |= point && !comma;
            commas |= comma && !point;
        }
    if (points == commas)
        return '?';
    return points ? '.' : ',';
}

bool gtm_csv_number(struct gtm_csv *csv, const char *field, double *ret)
{
    double by_point = 0, by_comma = 0;
    bool point = read_with(field, '.', &by_point);
    bool comma = strpbrk(field, ".,") && read_with(field, ',', &by_comma);
    csv->two_ways = csv->guessed = false;
    if (point && comma) {
        if (!csv->decimal)
            csv->decimal = decimal_of(csv);
        /* Semicolons are what spreadsheets write where a point parts thousands. */
        csv->two_ways = csv->decimal == '?' && (strchr(field, ',') || csv->separator == ';');
        csv->guessed = csv->decimal == '?' && !csv->two_ways;
        point = csv->decimal != ',';
    }
    *ret = point ? by_point : by_comma;
    return (point || comma) && !csv->two_ways;
}

bool gtm_csv_amount(struct gtm_csv *csv, const char *field, double *ret,
                    struct gtm_csv_unit *ret_unit)
{
    char number[NUMBER_MAX];
    csv->two_ways = csv->guessed = false;
    return split_amount(field, number, ret_unit) && gtm_csv_number(csv, number, ret);
}

bool gtm_csv_is_missing(const char *field)
{
    return !*field ||
           (!isdigit((unsigned char)*field) &&
            is_named(field, "-|nan|null|na|n/a|#n/a|none|undefined|unavailable|no data"));
}

/* ---- times ---- */

/* Up to four digits; moves *p. -1: there is none. */
static int take_digits(const char **p)
{
    size_t n = strspn(*p, DIGITS);
    int value = n >= 1 && n <= 4 ? 0 : -1;
    for (; value >= 0 && n > 0; n--)
        value = value * 10 + (*(*p)++ - '0');
    return value;
}

static int take_after(const char **p, char mark)
{
    if (**p != mark || !mark)
        return -1;
    (*p)++;
    return take_digits(p);
}

/* An English name, whole or by three letters or more; moves *p. Returns its number from 1, or 0. */
static int take_name(const char **p, const char *const *names)
{
    size_t len = 0;
    while (isalpha((unsigned char)(*p)[len]))
        len++;
    for (int i = 0; len >= 3 && names[i]; i++)
        if (strncasecmp(*p, names[i], len) == 0) {
            *p += len;
            return i + 1;
        }
    return 0;
}

struct date {
    int year, month, day;
};

/* A month's name, a day and a year of four digits have one meaning in any order. */
static bool take_named_date(const char **p, struct date *ret)
{
    static const char *const months[] = {"January",  "February", "March",  "April",     "May",
                                         "June",     "July",     "August", "September", "October",
                                         "November", "December", NULL};
    static const char *const weekdays[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                           "Friday", "Saturday", "Sunday",    NULL};
    *ret = (struct date){0};
    take_name(p, weekdays);
    for (int part = 0; part < 3; part++) {
        *p += strspn(*p, " ,./-");
        size_t digits = strspn(*p, DIGITS);
        if (digits == 4) {
            ret->year = take_digits(p);
        } else if (digits == 1 || digits == 2) {
            ret->day = take_digits(p);
            if (!strncmp(*p, "st", 2) || !strncmp(*p, "nd", 2) || !strncmp(*p, "rd", 2) ||
                !strncmp(*p, "th", 2))
                *p += 2;
        } else {
            ret->month = take_name(p, months);
        }
    }
    return ret->year && ret->month && ret->day;
}

static bool take_date(const char **p, struct date *ret)
{
    const char *begin = *p;
    int first = take_digits(p);
    char mark = **p;
    int month = strchr("-/.", mark) ? take_after(p, mark) : -1, third = take_after(p, mark);
    *ret = first > 31 ? (struct date){first, month, third} : (struct date){third, month, first};
    if (first >= 0 && month >= 0 && third >= 0)
        return first > 31 || mark == '.';
    *p = begin;
    return take_named_date(p, ret);
}

/* Applies AM or PM, if that follows; moves *p. Returns -1 for an hour that cannot have it. */
static int take_half_day(const char **p, int hour)
{
    bool is_pm = strncasecmp(*p, "PM", 2) == 0;
    if (!is_pm && strncasecmp(*p, "AM", 2) != 0)
        return hour;
    *p += 2 + strspn(*p + 2, " ");
    return hour < 1 || hour > 12 ? -1 : hour % 12 + (is_pm ? 12 : 0);
}

/* Spelled anew as RFC 3339, which then says whether there is such a day. */
static bool read_date(const char *p, int64_t *ret_wall_ms)
{
    char text[96], zone[8] = "Z";
    struct date date;
    int hour = 0, minute = 0, second = 0;
    if (!take_date(&p, &date))
        return false;
    /* Web servers' logs have a colon before the time, and Kibana has " @ ". */
    size_t gap = *p && strchr("Tt:", *p) ? 1 : strspn(p, " ,@");
    if (gap) {
        p += gap;
        hour = take_digits(&p);
        minute = take_after(&p, ':');
        second = *p == ':' ? take_after(&p, ':') : 0;
    }
    const char *fraction = p;
    p += *p == '.' ? 1 + strspn(p + 1, DIGITS) : 0;
    int fraction_len = p - fraction > 10 ? 10 : (int)(p - fraction);
    p += strspn(p, " ");
    hour = take_half_day(&p, hour);
    size_t rest = strlen(p);
    if ((*p == '+' || *p == '-') && (rest == 3 || rest == 5 || (rest == 6 && p[3] == ':')))
        snprintf(zone, sizeof(zone), "%.3s:%.2s", p, rest == 3 ? "00" : p + rest - 2);
    else if (*p && !is_named(p, "z|utc|gmt"))
        return false;
    snprintf(text, sizeof(text), "%04d-%02d-%02dT%02d:%02d:%02d%.*s%s", date.year, date.month,
             date.day, hour, minute, second, fraction_len, fraction, zone);
    return gtm_time_parse(text, ret_wall_ms) == GTM_OK;
}

bool gtm_csv_time(const char *field, int64_t *ret_wall_ms)
{
    size_t digits = strspn(field, DIGITS);
    double value = 0;
    /* Fewer digits are a date without marks, or a spreadsheet's count of days. */
    if (digits != 10 && digits != 13)
        return read_date(field, ret_wall_ms);
    if (strpbrk(field, "eE") || (!read_with(field, '.', &value) && !read_with(field, ',', &value)))
        return false;
    *ret_wall_ms = (int64_t)((digits == 10 ? value * 1000 : value) + 0.5);
    return true;
}
