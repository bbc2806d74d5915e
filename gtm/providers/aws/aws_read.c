/* SPDX-License-Identifier: Apache-2.0
 *
 * See aws_read_int.h.
 */
#include "gtm/providers/aws/aws_read_int.h"

#include <string.h>
#include <strings.h>

int64_t aws__digits(const char *text, const char **ret_end)
{
    const char *c = text;
    int64_t count = 0;
    for (; *c >= '0' && *c <= '9' && count <= AWS_COUNT_MAX; c++)
        count = count * 10 + (*c - '0');
    if (ret_end)
        *ret_end = c;
    return c > text && count <= AWS_COUNT_MAX ? count : GTM_ACT_UNKNOWN;
}

int64_t aws__count(const struct gtm_json *object, const char *key)
{
    const char *text = gtm_json_str(object, key, NULL), *end = "";
    int64_t count = text ? aws__digits(text, &end) : gtm_json_i64(object, key, GTM_ACT_UNKNOWN);
    return !*end && count >= 0 && count <= AWS_COUNT_MAX ? count : GTM_ACT_UNKNOWN;
}

bool aws__is(const struct gtm_json *object, const char *key, const char *word)
{
    return strcasecmp(gtm_json_str(object, key, ""), word) == 0;
}

const char *aws__quota_code(const char *type, bool spot)
{
    /* The first that fits counts. */
    static const struct {
        const char *start, *on_demand, *spot;
    } families[] = {
        {"inf", "L-1945791B", "L-B5D1601B"},
        {"trn", "L-2C3B7624", "L-6B0D517C"},
        {"dl", "L-6E869C2A", "L-85EED4F7"},
        {"vt", "L-DB2E81BA", "L-3819A6DF"},
        {"g", "L-DB2E81BA", "L-3819A6DF"},
        {"p", "L-417A185B", "L-7212CCBC"},
        {"f", "L-74FC7D96", "L-88CF9481"},
        {"x", "L-7295265B", "L-E3A00192"},
        {"hpc", "L-F7808C92", NULL},
        {"u", "L-43DA4232", NULL},
        {"mac", NULL, NULL},
    };
    if (!strchr(type, '.'))
        return NULL;
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++)
        if (strncmp(type, families[i].start, strlen(families[i].start)) == 0)
            return spot ? families[i].spot : families[i].on_demand;
    if (!strchr("acdhimrtz", type[0]))
        return NULL;
    return spot ? "L-34B43A08" : "L-1216C47A";
}
