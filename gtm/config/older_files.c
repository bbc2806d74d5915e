/* SPDX-License-Identifier: Apache-2.0
 *
 * See older_files.h.
 */
#include "gtm/config/older_files.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static bool is_word(const char *at, size_t len, const char *word)
{
    return len == strlen(word) && strncasecmp(at, word, len) == 0;
}

/* Up to a comment or a quoted text. A bracket counts as a word. */
static size_t next_word(const char **at)
{
    *at += strspn(*at, " \t\r");
    return strcspn(*at, " \t\r\n;\"");
}

static size_t count_words(const char *at)
{
    size_t count = 0;
    for (size_t len; (len = next_word(&at)) > 0; at += len)
        count++;
    return count;
}

/* A name `dsync` begins its line, or ends it as a target. */
const char *gtm_zone_beyond_older(const char *text)
{
    for (const char *line = text; *line; line = next_line(line)) {
        const char *at = line + strcspn(line, " \t\n;");
        for (size_t len; (len = next_word(&at)) > 0; at += len) {
            if (is_word(at, len, "DSYNC") && count_words(at + len) > 0)
                return "a DSYNC record (older nodes read it as TYPE66)";
            if (is_word(at, len, "CSYNC") && count_words(at + len) == 2)
                return "a CSYNC record without types";
        }
    }
    return NULL;
}

static bool is_own_heading(const char *at)
{
    static const char *const columns[] = {"region",   "type",       "arch",
                                          "vcpu",     "memory_gib", "interrupted_pct",
                                          "reserved", "spot",       "on_demand"};
    for (size_t len; (len = strcspn(at, ",\r\n")) > 0; at += len + (at[len] == ',')) {
        bool known = false;
        for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++)
            known |= is_word(at, len, columns[i]);
        if (!known)
            return false;
    }
    return true;
}

/* Older nodes read more than this, but what they read alike is hard to tell from the text. */
const char *gtm_prices_beyond_older(const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-+,\r";
    bool heading = true;
    for (const char *line = text; *line; line = next_line(line)) {
        if (strchr("#\r\n", *line))
            continue;
        if (strspn(line, plain) < strcspn(line, "\n") || (heading && !is_own_heading(line)))
            return "a price list that gtmctl fleet catalog import LIST has not written";
        heading = false;
    }
    return NULL;
}
