/* SPDX-License-Identifier: Apache-2.0
 *
 * See csv_unit.h.
 */
#include "gtm/base/csv_unit.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BETWEEN  " \t\n_()[],"
#define UNIT_MAX 48 /* bytes at the end of a heading */
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static const struct {
    const char *words;
    struct gtm_csv_unit unit;
} units[] = {
    {"k thousand thousands", {.scale = 1e3}},
    {"mil million millions", {.scale = 1e6}},
    {"bil", {.scale = 1e9}},
    {"req reqs request requests count queries ops c", {.measure = GTM_CSV_REQUESTS}},
    {"rps reqps qps cps", {.measure = GTM_CSV_REQUESTS, .per_s = 1}},
    {"rpm reqpm opm cpm", {.measure = GTM_CSV_REQUESTS, .per_s = 60}},
    {"% percent pct", {.measure = GTM_CSV_PERCENT}},
    {"vcpu vcpus", {.measure = GTM_CSV_VCPU}},
    {"gib gb", {.measure = GTM_CSV_GIB, .scale = 1}},
    {"mib mb", {.measure = GTM_CSV_GIB, .scale = 1.0 / 1024}},
    {"tib tb", {.measure = GTM_CSV_GIB, .scale = 1024}},
};

/* A noun is a period only after "per" or '/': "5 s" is no rate. */
static const struct {
    const char *adverbs, *nouns;
    double seconds;
} periods[] = {
    {"secondly", "s sec second seconds", 1},
    {"minutely", "min minute minutes", 60},
    {"hourly", "h hr hrs hour hours", 3600},
    {"daily", "d day", 86400},
    {"weekly", "week", 604800},
    {"monthly", "mo month", 730 * 3600},
    {"annually yearly", "yr year", 8760 * 3600},
};

static const struct {
    const char *code, *signs;
} currencies[] = {
    {"USD", "$ US$"}, {"EUR", "€ euro"}, {"GBP", "£"},   {"JPY", "¥"},   {"CNY", "CN¥ RMB"},
    {"INR", "₹"},     {"KRW", "₩"},      {"CAD", "CA$"}, {"AUD", "A$"},  {"NZD", "NZ$"},
    {"HKD", "HK$"},   {"SGD", "S$"},     {"BRL", "R$"},  {"MXN", "MX$"}, {"ILS", "₪"},
    {"CHF", ""},      {"SEK", ""},       {"NOK", ""},    {"DKK", ""},    {"PLN", ""},
    {"CZK", ""},      {"ZAR", ""},
};

static bool among(const char *words, const char *word, size_t len)
{
    for (size_t n; *words; words += n + (words[n] == ' ')) {
        n = strcspn(words, " ");
        if (n == len && strncasecmp(words, word, len) == 0)
            return true;
    }
    return false;
}

static bool find_word(const char *word, size_t len, struct gtm_csv_unit *ret)
{
    for (size_t i = 0; i < COUNT(units); i++)
        if (among(units[i].words, word, len)) {
            *ret = units[i].unit;
            return true;
        }
    for (size_t i = 0; i < COUNT(periods); i++)
        if (among(periods[i].adverbs, word, len)) {
            ret->per_s = periods[i].seconds;
            return true;
        }
    for (size_t i = 0; i < COUNT(currencies); i++)
        if (among(currencies[i].code, word, len) || among(currencies[i].signs, word, len)) {
            *ret = (struct gtm_csv_unit){.measure = GTM_CSV_MONEY, .currency = currencies[i].code};
            return true;
        }
    return false;
}

/* Also "M" and "Kreq". A small "m" could mean a thousandth or a million, and stays unknown. */
static bool read_word(const char *word, size_t len, struct gtm_csv_unit *ret)
{
    if (find_word(word, len, ret))
        return true;
    if (!strchr("kKM", *word) ||
        (len > 1 && (!find_word(word + 1, len - 1, ret) || ret->measure != GTM_CSV_REQUESTS)))
        return false;
    ret->scale = *word == 'M' ? 1e6 : 1e3;
    return true;
}

/* Reads what follows "per" or '/', such as "5 min" or "vCPU", and moves *text behind it. */
static bool read_divisor(const char **text, enum gtm_csv_measure of, struct gtm_csv_unit *ret)
{
    const char *word = *text + strspn(*text, BETWEEN);
    size_t digits = strspn(word, "0123456789");
    double times = digits ? (double)strtol(word, NULL, 10) : 1;
    word += digits + strspn(word + digits, BETWEEN);
    size_t len = strcspn(word, BETWEEN "/");
    *text = word + len;
    for (size_t i = 0; i < COUNT(periods); i++)
        if (among(periods[i].nouns, word, len))
            ret->per_s = times * periods[i].seconds;
    if (of == GTM_CSV_REQUESTS && among("m", word, len)) /* in a price it could be a month */
        ret->per_s = times * 60;
    if (!digits && among("vcpu gib", word, len))
        ret->per_size = among("vcpu", word, len) ? GTM_CSV_VCPU : GTM_CSV_GIB;
    return ret->per_s > 0 || ret->per_size;
}

bool gtm_csv_unit_parse(const char *text, struct gtm_csv_unit *ret)
{
    *ret = (struct gtm_csv_unit){0};
    while (*(text += strspn(text, BETWEEN))) {
        struct gtm_csv_unit part = {0};
        const char *word = text;
        size_t len = *word == '/' ? 1 : strcspn(word, BETWEEN "/");
        text += len;
        if (*text && among("in", word, len)) /* "in EUR" */
            continue;
        if (among("/ per", word, len) ? !read_divisor(&text, ret->measure, &part)
                                      : !read_word(word, len, &part))
            return false;
        if ((part.scale > 0 && ret->scale > 0) || (part.per_s > 0 && ret->per_s > 0) ||
            (part.measure && ret->measure &&
             (part.measure != ret->measure || part.currency != ret->currency)))
            return false;
        gtm_csv_unit_inherit(ret, &part);
    }
    return true;
}

size_t gtm_csv_unit_split(const char *heading, struct gtm_csv_unit *ret)
{
    size_t len = strlen(heading);
    for (size_t at = len > UNIT_MAX ? len - UNIT_MAX : 0; at < len; at++)
        if ((at == 0 || strchr(BETWEEN "/%", heading[at])) && gtm_csv_unit_parse(heading + at, ret))
            return at;
    *ret = (struct gtm_csv_unit){0};
    return len;
}

void gtm_csv_unit_inherit(struct gtm_csv_unit *unit, const struct gtm_csv_unit *outer)
{
    unit->measure = unit->measure ? unit->measure : outer->measure;
    unit->per_size = unit->per_size ? unit->per_size : outer->per_size;
    unit->scale = unit->scale > 0 ? unit->scale : outer->scale;
    unit->per_s = unit->per_s > 0 ? unit->per_s : outer->per_s;
    unit->currency = unit->currency ? unit->currency : outer->currency;
}
