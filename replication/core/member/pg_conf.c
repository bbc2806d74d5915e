/* SPDX-License-Identifier: Apache-2.0
 *
 * See pg_conf.h.
 */
#include "replication/core/member/pg_conf.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NAME_BYTES   128
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* Where the value begins, if this line sets that name. */
static const char *value_of(const char *line, const char *name)
{
    size_t len = strlen(name);
    line += strspn(line, " \t\r");
    if (strncasecmp(line, name, len) != 0 || !line[len] || !strchr(" \t\r='", line[len]))
        return NULL;
    return line + len + strspn(line + len, " \t\r=");
}

static bool is_quoted(const char *at, const char *value)
{
    if (*at++ != '\'')
        return false;
    for (; *value; value++)
        if (*at++ != *value || (strchr("'\\", *value) && *at++ != *value))
            return false;
    return at[0] == '\'' && at[1] != '\'';
}

static bool line_has(const char *line, const char *part)
{
    return line && memmem(line, strcspn(line, "\n"), part, strlen(part));
}

bool pg_conf_has(const char *text, const char *name, const char *value)
{
    bool has = !value;
    for (; *text; text = next_line(text)) {
        const char *at = value_of(text, name);
        if (at)
            has = value && is_quoted(at, value);
        else if (strncasecmp(text + strspn(text, " \t\r"), "include", 7) == 0 &&
                 !line_has(text, PG_LIBRARY_INCLUDE_LINE) && !line_has(text, PG_WHILE_RUNNING))
            has = false;
    }
    return has;
}

void pg_conf_edit(const char *text, const struct pg_setting *settings, struct gtm_buf *out)
{
    for (; *text; text = next_line(text)) {
        const struct pg_setting *s = settings;
        while (s->name && !value_of(text, s->name))
            s++;
        if (!s->name)
            gtm_buf_addf(out, "%.*s\n", (int)strcspn(text, "\n"), text);
    }
    for (const struct pg_setting *s = settings; s->name; s++) {
        if (!s->value)
            continue;
        gtm_buf_addf(out, "%s = '", s->name);
        for (const char *c = s->value; *c; c++) {
            if (strchr("'\\", *c))
                gtm_buf_addc(out, *c);
            gtm_buf_addc(out, *c == '\n' ? ' ' : *c);
        }
        gtm_buf_adds(out, "'\n");
    }
}

static void add_line(struct gtm_buf *out, const char *line)
{
    gtm_buf_add(out, line, strcspn(line, "\n"));
    gtm_buf_addc(out, '\n');
}

/* The name is empty for a comment, and for a line that sets nothing. */
static void name_of(const char *line, char out[NAME_BYTES])
{
    line += strspn(line, " \t\r");
    size_t len = strspn(line, NAME_LETTERS);
    bool sets = len < NAME_BYTES && line[len] && strchr(" \t\r='", line[len]);
    snprintf(out, NAME_BYTES, "%.*s", sets ? (int)len : 0, line);
}

const char *pg_conf_line(const char *text, const char *name)
{
    const char *found = NULL;
    char its[NAME_BYTES];
    for (; text && *text; text = next_line(text)) {
        name_of(text, its);
        if (strcasecmp(its, name) == 0)
            found = text;
    }
    return found;
}

void pg_conf_change(struct gtm_buf *text, const struct pg_setting *settings)
{
    struct gtm_buf out = {0};
    gtm_buf_adds(&out, "");
    pg_conf_edit(text->data ? text->data : "", settings, &out);
    out.failed |= text->failed;
    gtm_buf_fini(text);
    *text = out;
}

void pg_conf_include_library(struct gtm_buf *text, bool wanted)
{
    struct gtm_buf out = {0};
    gtm_buf_adds(&out, "");
    for (const char *line = text->data; line && *line; line = next_line(line))
        if (!line_has(line, PG_LIBRARY_INCLUDE_LINE))
            add_line(&out, line);
    if (wanted)
        add_line(&out, PG_LIBRARY_INCLUDE_LINE);
    out.failed |= text->failed;
    gtm_buf_fini(text);
    *text = out;
}

static void remove_setting(struct gtm_buf *text, const char *name)
{
    if (pg_conf_line(text->data, name))
        pg_conf_change(text, (const struct pg_setting[]){{name, NULL}, {0}});
}

void pg_conf_expand(const char *text, const char *included, struct gtm_buf *out)
{
    gtm_buf_adds(out, "");
    for (; *text; text = next_line(text)) {
        if (strncmp(text, PG_INCLUDE_LINE, strlen(PG_INCLUDE_LINE)) != 0)
            add_line(out, text);
        else
            for (const char *line = included; *line; line = next_line(line))
                add_line(out, line);
    }
}

void pg_conf_split(const char *text, struct pg_layers *ret)
{
    char name[NAME_BYTES];
    gtm_buf_adds(&ret->owners, "");
    gtm_buf_adds(&ret->gtms, "");
    for (bool inside = false; *text; text = next_line(text)) {
        name_of(text, name);
        if (strcmp(name, PG_BLOCK_BEGIN) == 0 || strcmp(name, PG_BLOCK_END) == 0) {
            inside = strcmp(name, PG_BLOCK_BEGIN) == 0;
            continue;
        }
        if (*name && line_has(text, PG_LIBRARY_LINE_END)) {
            add_line(&ret->owners, PG_LIBRARY_INCLUDE_LINE);
            continue;
        }
        if (*name)
            remove_setting(&ret->gtms, name);
        add_line(inside && *name ? &ret->gtms : &ret->owners, text);
    }
}

void pg_layers_fini(struct pg_layers *layers)
{
    gtm_buf_fini(&layers->owners);
    gtm_buf_fini(&layers->gtms);
}

void pg_conf_add_block(const char *gtms, struct gtm_buf *out)
{
    gtm_buf_addf(out,
                 PG_BLOCK_BEGIN " = 'settings of gtm-agent'\n%s" PG_BLOCK_END
                                " = 'settings of gtm-agent'\n",
                 gtms);
}

bool pg_conf_has_quorum(const char *text)
{
    const char *line = pg_conf_line(text, "synchronous_standby_names");
    return line_has(line, " = 'ANY ") && line_has(line, " (\"") && line_has(line, "\")'") &&
           !line_has(line, ", ");
}

/* Of the line alone: pg_conf_has would go by an include that follows it. */
static bool has_setting(const char *text, const struct pg_setting *setting)
{
    const char *line = pg_conf_line(text, setting->name);
    struct gtm_buf alone = {0};
    if (line)
        add_line(&alone, line);
    bool has = line && !alone.failed && pg_conf_has(alone.data, setting->name, setting->value);
    gtm_buf_fini(&alone);
    return has;
}

/* A line that gtm's layer hides stays where it is, so that no value changes. */
static bool take_setting(struct pg_layers *layers, const char *name)
{
    const char *line = pg_conf_line(layers->owners.data, name);
    if (!line || pg_conf_line(layers->gtms.data, name))
        return false;
    add_line(&layers->gtms, line);
    remove_setting(&layers->owners, name);
    return true;
}

static bool take_equal(struct pg_layers *layers, const struct pg_setting *settings)
{
    bool any = false;
    for (; settings && settings->name; settings++)
        any |= has_setting(layers->owners.data, settings) && take_setting(layers, settings->name);
    return any;
}

bool pg_conf_take_unmarked(struct pg_layers *layers, const struct pg_setting *more)
{
    static const struct pg_setting certain[] = {{"synchronous_standby_names", PG_NO_STANDBY},
                                                {"synchronous_standby_names", PG_DEPOSED},
                                                {"restore_command", ""},
                                                {"primary_conninfo", ""},
                                                {PG_NO_RESTART},
                                                {PG_NO_ZERO_FILL},
                                                {0}};
    static const struct pg_setting beside[] = {{"synchronous_standby_names", ""},
                                               {"recovery_target_timeline", "latest"},
                                               {"hot_standby", "on"},
                                               {"ssl", "oN"},
                                               {"ssl_cert_file", PG_LOCAL_CERTIFICATE},
                                               {"ssl_key_file", PG_LOCAL_CERTIFICATE},
                                               {0}};
    bool any = take_equal(layers, certain);
    if (line_has(pg_conf_line(layers->owners.data, "primary_conninfo"), " user=" PG_ROLE " "))
        any |= take_setting(layers, "primary_conninfo");
    if (line_has(pg_conf_line(layers->owners.data, "restore_command"), PG_KEEP_UNLOGGED))
        any |= take_setting(layers, "restore_command");
    if (line_has(pg_conf_line(layers->owners.data, PG_INCLUDE), PG_WHILE_RUNNING))
        any |= take_setting(layers, PG_INCLUDE);
    if (!any)
        return false;
    if (pg_conf_has_quorum(layers->owners.data))
        take_setting(layers, "synchronous_standby_names");
    take_setting(layers, "primary_slot_name");
    take_equal(layers, beside);
    take_equal(layers, more);
    return true;
}
