/* SPDX-License-Identifier: Apache-2.0
 *
 * See catalog_int.h. The CLI's text has no heading, and --query renames and reorders the values, so
 * each value is known by its shape. JSON is parsed one entry at a time: that gives line numbers,
 * needs no memory for the whole, and allows the outputs of several regions in one file.
 */
#include "gtm/base/json.h"
#include "policies/capacity/catalog_int.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define VALUE_BYTES 128
#define ENTRY_BYTES 4096
#define MORE_PAGES \
    "the history has more pages (NextToken): export it without --max-items and --no-paginate"

enum column { ZONE, TYPE, PRICE, TIME, PRODUCT, COLUMNS };

size_t catalog__zone_region(const char *zone)
{
    size_t len = strlen(zone);
    if (len < 4 || !isalpha((unsigned char)zone[0]) || !isalpha((unsigned char)zone[len - 1]) ||
        !strchr(zone, '-'))
        return 0;
    len -= zone[len - 2] == '-' ? 2 : 1;
    return isdigit((unsigned char)zone[len - 1]) ? len : 0;
}

static void set_field(struct gtm_csv *csv, enum column column, const char *value)
{
    csv->field[column] = csv->row + (size_t)column * VALUE_BYTES;
    snprintf(csv->field[column], VALUE_BYTES, "%s", value);
}

static void classify_value(struct gtm_csv *csv, const char *value)
{
    int64_t at_ms;
    if (gtm_csv_time(value, &at_ms))
        set_field(csv, TIME, value);
    else if (isdigit((unsigned char)*value) && !strchr(value, ':'))
        set_field(csv, PRICE, *csv->field[PRICE] ? "several numbers" : value);
    else if (islower((unsigned char)*value) && strchr(value, '.'))
        set_field(csv, TYPE, value);
    else if (catalog__zone_region(value) > 0)
        set_field(csv, ZONE, value);
    else if (strstr(value, "Windows") || strstr(value, "SUSE") || strstr(value, "Hat") ||
             strstr(value, "Ubuntu"))
        set_field(csv, PRODUCT, value);
}

static int read_line(struct catalog_list *list)
{
    struct gtm_csv *csv = &list->csv;
    const char *s = csv->text.data + csv->at, *end = memchr(s, '\n', csv->text.len - csv->at);
    size_t len = end ? (size_t)(end - s) : csv->text.len - csv->at;
    char line[ENTRY_BYTES], *rest = line;
    csv->line = csv->next_line++;
    csv->at += len + 1;
    csv->ended = end != NULL;
    if (len >= sizeof(line))
        return CATALOG_FAIL(list, "the line has more than %d bytes", ENTRY_BYTES - 1);
    memcpy(line, s, len);
    gtm_glyph_fold(line, len);
    if (strncmp(line, "NEXTTOKEN\t", 10) == 0 && line[10])
        return CATALOG_FAIL(list, MORE_PAGES);
    for (char *c = line; (c = strchr(c, ':')) != NULL; c++)
        if (c - line > 3 && c[-3] == ' ' && isdigit((unsigned char)c[-4]))
            c[-3] = 'T'; /* a date and its time of day are one value */
    while (rest && *line != '#')
        classify_value(csv, strsep(&rest, " \t|,;\""));
    return GTM_OK;
}

static int read_entry(struct catalog_list *list, const char *text, size_t len)
{
    struct gtm_error why = {.text = "it is too long"};
    struct gtm_json *entry = len < ENTRY_BYTES ? gtm_json_parse(text, len, &why) : NULL;
    if (!entry)
        return CATALOG_FAIL(list, "this entry cannot be read: %s", why.text);
    EACH_ITEM(v, entry) {
        char number[32] = "";
        if (gtm_json_type(v) == GTM_JSON_NUMBER)
            snprintf(number, sizeof(number), "%.13g", gtm_json_as_num(v, 0));
        classify_value(&list->csv, gtm_json_as_str(v) ? gtm_json_as_str(v) : number);
    }
    gtm_json_free(entry);
    return GTM_OK;
}

/* Reads on to the end of the next object or array that contains no other. */
static int read_json(struct catalog_list *list)
{
    static const char token[] = "\"NextToken\": \"";
    struct gtm_csv *csv = &list->csv;
    const char *begin = NULL;
    bool quoted = false;
    csv->ended = true;
    while (csv->at < csv->text.len) {
        const char *s = csv->text.data + csv->at++;
        csv->next_line += *s == '\n';
        quoted ^= *s == '"';
        if (*s == '"' && csv->text.len - csv->at >= sizeof(token) &&
            memcmp(s, token, sizeof(token) - 1) == 0 && s[sizeof(token) - 1] != '"')
            return CATALOG_FAIL(list, MORE_PAGES);
        if (quoted) {
            csv->at += *s == '\\';
        } else if (*s == '{' || *s == '[') {
            list->depth++;
            begin = s;
            csv->line = csv->next_line;
        } else if (*s == '}' || *s == ']') {
            list->depth--;
            if (begin)
                return read_entry(list, begin, (size_t)(s + 1 - begin));
        }
    }
    return GTM_OK;
}

int catalog__spot_next(struct catalog_list *list)
{
    struct gtm_csv *csv = &list->csv;
    csv->count = COLUMNS;
    while (csv->at < csv->text.len) {
        for (enum column c = 0; c < COLUMNS; c++)
            set_field(csv, c, c == PRODUCT ? "Linux" : "");
        int rc = gtm_csv_is_json(csv) ? read_json(list) : read_line(list);
        if (rc != GTM_OK)
            return rc;
        if (!*csv->field[ZONE] && !*csv->field[TYPE])
            continue;
        if (!csv->ended && !*csv->field[TIME])
            return CATALOG_FAIL(list, "the file seems cut off; if it is whole, end the line");
        if (!*csv->field[PRICE])
            set_field(csv, PRICE, "?");
        return 1;
    }
    return list->depth ? CATALOG_FAIL(list, "the JSON does not end: was the file cut off?") : 0;
}

static void rewind_list(struct catalog_list *list)
{
    list->csv.at = 0;
    list->csv.line = list->csv.next_line = 1;
    list->depth = 0;
}

bool catalog__spot_heading(struct catalog_list *list)
{
    static const char *const names[COLUMNS] = {"zone", "type", "spot", "time", "os"};
    struct gtm_csv *csv = &list->csv;
    bool found = false;
    rewind_list(list);
    for (int i = 0; i < GTM_CSV_TITLES_MAX && !found && catalog__spot_next(list) == 1; i++)
        found = *csv->field[ZONE] && *csv->field[TYPE];
    rewind_list(list);
    csv->decimal = '.';
    for (enum column c = 0; c < COLUMNS; c++)
        set_field(csv, c, names[c]);
    return found;
}
