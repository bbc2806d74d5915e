/* SPDX-License-Identifier: Apache-2.0
 *
 * See conninfo.h.
 */
#include "replication/driver/postgresql/conninfo.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SPACES       " \t\n\r\f\v"
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

static const struct kept_option {
    const char *key, *usual; /* libpq's default */
    const char *modes;       /* from the weakest to the strongest, or NULL */
} kept_options[] = {
    {"user", "", NULL},
    {"sslmode", "prefer", " disable allow prefer require verify-ca verify-full "},
    {"channel_binding", "prefer", " disable prefer require "},
    {"gssencmode", "prefer", " disable prefer require "},
    {"sslrootcert", "", NULL},
    {"sslcert", "", NULL},
    {"sslkey", "", NULL},
    {"sslcrl", "", NULL},
    {"sslcrldir", "", NULL},
    {"sslcertmode", "allow", NULL},
    {"sslnegotiation", "postgres", NULL},
    {"sslcompression", "0", NULL},
    {"sslsni", "1", NULL},
    {"ssl_min_protocol_version", "TLSv1.2", NULL},
    {"ssl_max_protocol_version", "", NULL},
    {"require_auth", "", NULL},
    {"krbsrvname", "postgres", NULL},
    {"gsslib", "", NULL},
    {"gssdelegation", "0", NULL},
    {"keepalives", "1", NULL},
    {"keepalives_idle", "", NULL},
    {"keepalives_interval", "", NULL},
    {"keepalives_count", "", NULL},
    {"connect_timeout", "", NULL},
    {"tcp_user_timeout", "", NULL},
    {"options", "", NULL},
    {0},
};

bool pg_option_next(const char **at, struct pg_option *ret)
{
    const char *c = *at;
    size_t len = 0;
    do {
        c += strspn(c, SPACES);
        if (!*c)
            return false;
        size_t key_len = strcspn(c, "=" SPACES);
        snprintf(ret->key, sizeof(ret->key), "%.*s", (int)key_len, c);
        c += key_len + strspn(c + key_len, SPACES);
    } while (*c != '=');
    c += 1 + strspn(c + 1, SPACES);
    bool quoted = *c == '\'';
    for (c += quoted; *c && (quoted ? *c != '\'' : !strchr(SPACES, *c)); c++) {
        if (*c == '\\' && !*++c)
            break;
        if (len + 1 < sizeof(ret->value))
            ret->value[len++] = *c;
    }
    ret->value[len] = '\0';
    *at = c + (quoted && *c);
    return true;
}

bool pg_option_get(const char *text, const char *key, struct pg_option *ret)
{
    struct pg_option one;
    bool found = false;
    ret->value[0] = '\0';
    while (text && pg_option_next(&text, &one))
        if (strcmp(one.key, key) == 0) {
            *ret = one;
            found = true;
        }
    return found;
}

void pg_option_add(struct gtm_buf *out, const char *key, const char *value)
{
    bool plain = *value && !strpbrk(value, SPACES "'\\");
    gtm_buf_addf(out, "%s%s=%s", out->len ? " " : "", key, plain ? "" : "'");
    for (; *value; value++) {
        if (strchr("'\\", *value))
            gtm_buf_addc(out, '\\');
        gtm_buf_addc(out, *value);
    }
    gtm_buf_adds(out, plain ? "" : "'");
}

static void decode_uri(const char *at, size_t len, char *out, size_t bytes)
{
    size_t n = 0;
    for (size_t i = 0; i < len && n + 1 < bytes; i++) {
        bool coded = at[i] == '%' && i + 2 < len && isxdigit((unsigned char)at[i + 1]) &&
                     isxdigit((unsigned char)at[i + 2]);
        out[n++] = coded ? (char)strtol((char[]){at[i + 1], at[i + 2], 0}, NULL, 16) : at[i];
        i += coded ? 2 : 0;
    }
    out[n] = '\0';
}

void pg_options_add(struct gtm_buf *out, const char *conninfo)
{
    struct pg_option one;
    if (strncmp(conninfo, "postgresql://", 13) != 0 && strncmp(conninfo, "postgres://", 11) != 0) {
        while (pg_option_next(&conninfo, &one))
            pg_option_add(out, one.key, one.value);
        return;
    }
    const char *at = strstr(conninfo, "//") + 2;
    if (at[strcspn(at, "@/")] == '@') {
        decode_uri(at, strcspn(at, ":@"), one.value, sizeof(one.value));
        pg_option_add(out, "user", one.value);
        at = strchr(at, '@');
    }
    for (at = strchr(at, '?'); at; at = strchr(at, '&')) {
        size_t len = strspn(++at, NAME_LETTERS);
        if (at[len] != '=')
            continue;
        decode_uri(at, len, one.key, sizeof(one.key));
        decode_uri(at + len + 1, strcspn(at + len + 1, "&"), one.value, sizeof(one.value));
        if (strcmp(one.key, "ssl") == 0) /* as JDBC writes it */
            pg_option_add(out, "sslmode", "require");
        else
            pg_option_add(out, one.key, one.value);
    }
}

bool pg_option_is_kept(const char *key)
{
    const struct kept_option *k = kept_options;
    while (k->key && strcmp(k->key, key) != 0)
        k++;
    return k->key != NULL;
}

/* A mode that is not known is the strongest: libpq refuses it, and nothing is weakened. */
static size_t mode_strength(const struct kept_option *k, const char *value)
{
    char word[16];
    snprintf(word, sizeof(word), " %.12s ", *value ? value : k->usual);
    const char *at = strstr(k->modes, word);
    return at ? (size_t)(at - k->modes) : SIZE_MAX;
}

void pg_options_merge(const char *base, const char *over, enum pg_merging how, struct gtm_buf *out)
{
    struct gtm_buf merged = {0}; /* `base` may lie in `out` */
    struct pg_option old, new;
    gtm_buf_adds(&merged, "");
    for (const struct kept_option *k = kept_options; k->key; k++) {
        bool had = pg_option_get(base, k->key, &old), has = pg_option_get(over, k->key, &new);
        if (k->modes && how == PG_BORROW && mode_strength(k, old.value) < mode_strength(k, ""))
            had = false;
        if (k->modes && how != PG_REPLACE && had &&
            mode_strength(k, new.value) < mode_strength(k, old.value))
            has = false;
        const char *value = has ? new.value : had ? old.value : "";
        if (*value && strcmp(value, k->usual) != 0)
            pg_option_add(&merged, k->key, value);
    }
    merged.failed |= out->failed;
    gtm_buf_fini(out);
    *out = merged;
}

bool pg_options_are_weaker(const char *a, const char *b)
{
    struct pg_option its, other;
    for (const struct kept_option *k = kept_options; k->key; k++) {
        pg_option_get(a, k->key, &its);
        if (k->modes && pg_option_get(b, k->key, &other) &&
            mode_strength(k, its.value) < mode_strength(k, other.value))
            return true;
    }
    return pg_option_get(b, "sslcert", &other) && !pg_option_get(a, "sslcert", &its);
}

bool pg_conf_value(const char *text, const char *name, char *out, size_t bytes)
{
    bool found = false;
    for (; *text; text = pg_next_line(text)) {
        const char *at = text + strspn(text, " \t\r");
        size_t len = strspn(at, NAME_LETTERS "."), n = 0;
        if (len != strlen(name) || strncasecmp(at, name, len) != 0)
            continue;
        at += len + strspn(at + len, " \t\r=");
        bool quoted = *at == '\'';
        for (at += quoted; *at && !strchr(quoted ? "\n" : "#" SPACES, *at); at++) {
            if (quoted && *at == '\'' && at[1] != '\'')
                break;
            at += quoted && strchr("'\\", *at) && at[1] && at[1] != '\n';
            if (n + 1 < bytes)
                out[n++] = *at;
        }
        out[n] = '\0';
        found = true;
    }
    return found;
}

static void add_value(const char *at, struct gtm_buf *out)
{
    char quote = *at == '\'' || *at == '"' ? *at++ : '\0';
    const char *end = at;
    if (!quote) {
        for (const char *c = at; *c && *c != '\n' && !(*c == '#' && strchr(" \t", c[-1])); c++)
            end = strchr(SPACES, *c) ? end : c + 1;
        gtm_buf_add(out, at, (size_t)(end - at));
        return;
    }
    for (; *at && *at != '\n' && (*at != quote || at[1] == quote); at++) {
        at += *at == quote || (*at == '\\' && (at[1] == quote || at[1] == '\\'));
        gtm_buf_addc(out, *at);
    }
}

void pg_parse_variables(const char *text, struct gtm_buf *out)
{
    for (; *text; text = pg_next_line(text)) {
        const char *at = text + strspn(text, " \t");
        at += strncmp(at, "export ", 7) == 0 ? 7 : 0;
        size_t len = strspn(at, NAME_LETTERS), gap = strspn(at + len, " \t");
        bool equals = at[len + gap] == '=';
        if (!len || !(equals || (gap && at[len + gap] == '\'')))
            continue;
        gtm_buf_addf(out, "%.*s=", (int)len, at);
        at += len + gap + equals;
        add_value(at + strspn(at, " \t"), out);
        gtm_buf_addc(out, '\0');
    }
}
