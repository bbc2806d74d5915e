/* SPDX-License-Identifier: Apache-2.0
 *
 * See redact.h.
 */
#include "gtm/model/schema/redact.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/base/str.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define SECRET_MIN  8  /* bytes; shorter ones stand in too many other texts */
#define PLAIN_MAX   15 /* letters of a plain word */
#define FILTER_BITS 18
#define BETWEEN     " \t\r\n=:/@?&,;'\""

struct gtm_secrets {
    struct gtm_map *hidden, *shown;
    struct gtm_json *sources;
    bool failed;
    uint8_t filter[(1u << FILTER_BITS) / 8]; /* of their first bytes: most texts have none */
};

struct gtm_secrets *gtm_secrets_new(void)
{
    struct gtm_secrets *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return NULL;
    s->hidden = gtm_map_new();
    s->shown = gtm_map_new();
    s->sources = gtm_json_array();
    if (s->hidden && s->shown && s->sources)
        return s;
    gtm_secrets_free(s);
    return NULL;
}

void gtm_secrets_free(struct gtm_secrets *secrets)
{
    if (!secrets)
        return;
    gtm_map_free(secrets->hidden, NULL);
    gtm_map_free(secrets->shown, NULL);
    gtm_json_free(secrets->sources);
    gtm_free(secrets);
}

const struct gtm_json *gtm_secrets_sources(const struct gtm_secrets *secrets)
{
    return secrets->sources;
}

/* --- what is remembered --- */

static size_t bit_of(const char *text)
{
    uint64_t head;
    static_assert(sizeof(head) == SECRET_MIN, "the filter takes the shortest secret");
    memcpy(&head, text, sizeof(head));
    return (size_t)((head * UINT64_C(0x9e3779b97f4a7c15)) >> (64 - FILTER_BITS));
}

static void remember(struct gtm_secrets *s, const char *text, size_t len)
{
    if (len < SECRET_MIN)
        return;
    char *copy = gtm_strndup(text, len);
    s->failed |= !copy || gtm_map_put(s->hidden, copy, s, NULL) != GTM_OK;
    s->filter[bit_of(text) / 8] |= (uint8_t)(1u << (bit_of(text) % 8));
    gtm_free(copy);
}

static void remember_words(struct gtm_secrets *s, const char *text)
{
    while (*text) {
        size_t len = strcspn(text, BETWEEN);
        if (len > PLAIN_MAX || strspn(text, "abcdefghijklmnopqrstuvwxyz-_") < len)
            remember(s, text, len);
        text += len + (text[len] != '\0');
    }
}

void gtm_secrets_add(struct gtm_secrets *secrets, const char *text)
{
    if (!text)
        return;
    remember(secrets, text, strlen(text));
    remember_words(secrets, text);
}

/* The longest first, so that no part of one keeps the rest from being found. */
static const char *secret_at(const struct gtm_secrets *s, const char *at)
{
    const char *secret, *longest = "";
    void *value;
    if (!(s->filter[bit_of(at) / 8] & (1u << (bit_of(at) % 8))))
        return NULL;
    for (size_t it = 0; gtm_map_next(s->hidden, &it, &secret, &value);)
        if (strncmp(at, secret, strlen(secret)) == 0 && strlen(secret) > strlen(longest) &&
            !gtm_map_get(s->shown, secret))
            longest = secret;
    return longest[0] ? longest : NULL;
}

static void scrub_text(const struct gtm_secrets *s, char *text)
{
    for (size_t i = 0, len = strlen(text); i + SECRET_MIN <= len; i++) {
        const char *secret = secret_at(s, text + i);
        if (secret) {
            gtm_scrub_known(text + i, secret);
            len = strlen(text);
        }
    }
    gtm_diag_hide_placed(text);
    gtm_scrub(text);
}

bool gtm_secrets_scrub(const struct gtm_secrets *secrets, struct gtm_json *value)
{
    char *text = (char *)gtm_json_as_str(value); /* as gtm_json_edit does */
    if (text)
        scrub_text(secrets, text);
    for (struct gtm_json *one = gtm_json_first(value); one; one = gtm_json_next(one))
        (void)!gtm_secrets_scrub(secrets, one);
    return !secrets->failed;
}

/* --- the walk --- */

/* Free text that names things, and is no place for a secret. */
static bool is_open(const char *key)
{
    static const char *const keys[] = {
        "alpn",     "answer",    "api_user",  "classes",  "cloud",        "cluster", "currency",
        "database", "except",    "fate",      "hostname", "http_version", "method",  "name",
        "nsid",     "object",    "profile",   "query",    "rcode",        "reason",  "service",
        "status",   "subject",   "text",      "unit",     "user",         "version", "namespace",
        "metric",   "statistic", "expression"};
    return GTM_STR_INDEX(keys, key) >= 0;
}

static void put(struct gtm_json *to, const struct gtm_json *was, struct gtm_json *value)
{
    if (gtm_json_type(to) == GTM_JSON_OBJECT)
        gtm_json_add(to, gtm_json_key(was), value);
    else
        gtm_json_append(to, value);
}

static void put_text(struct gtm_json *to, const char *key, const char *text)
{
    if (gtm_json_type(to) == GTM_JSON_OBJECT)
        gtm_json_add_str(to, key, text);
    else
        gtm_json_append_str(to, text);
}

static void remember_all(struct gtm_secrets *s, const struct gtm_json *value)
{
    gtm_secrets_add(s, gtm_json_as_str(value));
    EACH_ITEM(one, value)
        remember_all(s, one);
}

static void hide(struct gtm_secrets *s, struct gtm_json *to, const struct gtm_json *value)
{
    remember_all(s, value);
    put_text(to, gtm_json_key(value), GTM_SCRUBBED);
}

/* Of a URL and a path of HTTP, what gtm_scrub or the '?' cuts off is remembered. */
static void show_text(struct gtm_secrets *s, const struct gtm_field *field, struct gtm_json *to,
                      const struct gtm_json *value)
{
    const char *text = gtm_json_as_str(value), *host = strstr(text, "://");
    const char *query = field->form == &gtm_form_http_path ? strchr(text, '?') : NULL;
    char *shown =
        query ? gtm_asprintf("%.*s?" GTM_SCRUBBED, (int)(query - text), text) : gtm_strdup(text);
    if (!shown) {
        s->failed = true;
        return;
    }
    gtm_scrub(shown);
    put_text(to, gtm_json_key(value), shown);
    if (strcmp(shown, text) != 0)
        remember_words(s, query ? query : text);
    char *name = host && (host = strstr(shown, "://")) != NULL ? shown + (host - shown) + 3 : shown;
    if (host) {
        name += strncmp(name, GTM_SCRUBBED "@", 4) == 0 ? 4 : 0;
        name[strcspn(name, ":/?#")] = '\0';
    }
    s->failed |= strlen(name) >= SECRET_MIN && gtm_map_put(s->shown, name, s, NULL) != GTM_OK;
    gtm_free(shown);
}

static bool is_source(const struct gtm_json *value)
{
    return gtm_json_count(value) == 1 &&
           (gtm_json_str(value, "file", NULL) || gtm_json_str(value, "env", NULL));
}

static void walk(struct gtm_secrets *s, const struct gtm_field *field, const char *key,
                 struct gtm_json *to, const struct gtm_json *value);

static struct gtm_json *walk_members(struct gtm_secrets *s, const struct gtm_field *field,
                                     const char *key, const struct gtm_json *value)
{
    static const struct gtm_field word = {.type = GTM_T_FORM};
    bool list = gtm_json_type(value) == GTM_JSON_ARRAY;
    struct gtm_json *copy = list ? gtm_json_array() : gtm_json_object();
    EACH_ITEM(one, value) {
        const struct gtm_field *of = field->type == GTM_T_OBJECT ? NULL
                                     : field->item               ? field->item
                                                                 : &word;
        for (unsigned i = 0; !of && i < field->table->fields_count; i++)
            if (strcmp(field->table->fields[i].key, gtm_json_key(one)) == 0)
                of = &field->table->fields[i];
        if (list && one == gtm_json_first(value) && strcmp(key, "command") == 0)
            of = &word; /* the program */
        if (of)
            walk(s, of, of->key ? of->key : key, copy, one);
        else
            hide(s, copy, one);
    }
    return copy;
}

static void walk(struct gtm_secrets *s, const struct gtm_field *field, const char *key,
                 struct gtm_json *to, const struct gtm_json *value)
{
    enum gtm_json_type is = gtm_json_type(value);
    enum gtm_field_type type = field->type;
    bool map = type == GTM_T_OBJECT || type == GTM_T_MAP || type == GTM_T_LISTEN;
    bool text = type == GTM_T_SECRET || (type == GTM_T_STRING && !is_open(key));
    if (type == GTM_T_LIST && is != GTM_JSON_ARRAY) {
        walk(s, field->item, key, to, value);
    } else if (is == GTM_JSON_OBJECT
                   ? map
                   : is == GTM_JSON_ARRAY && (type == GTM_T_LIST || type == GTM_T_POINT)) {
        put(to, value, walk_members(s, field, key, value));
    } else if (type == GTM_T_SECRET && is_source(value)) {
        gtm_json_append(s->sources, gtm_json_copy(value));
        put(to, value, gtm_json_copy(value));
    } else if (text || is >= GTM_JSON_ARRAY || type == GTM_T_OBJECT || type == GTM_T_MAP) {
        hide(s, to, value);
    } else if (is == GTM_JSON_STRING) {
        show_text(s, field, to, value);
    } else {
        put(to, value, gtm_json_copy(value));
    }
}

struct gtm_json *gtm_redact(struct gtm_secrets *secrets, const struct gtm_table *table,
                            const struct gtm_json *value)
{
    const struct gtm_field root = {.type = GTM_T_OBJECT, .table = table};
    if (gtm_json_type(value) == GTM_JSON_OBJECT)
        return walk_members(secrets, &root, "", value);
    remember_all(secrets, value);
    return gtm_json_object();
}

static struct gtm_json *json_of(const struct gtm_yaml_node *node)
{
    struct gtm_json *json = node->kind == GTM_YAML_MAP ? gtm_json_object() : gtm_json_array();
    for (const struct gtm_yaml_node *one = node->first; one; one = one->next) {
        if (one->kind == GTM_YAML_SCALAR || one->kind == GTM_YAML_BAD)
            put_text(json, one->key, one->kind == GTM_YAML_BAD ? GTM_SCRUBBED : one->text);
        else if (node->kind == GTM_YAML_MAP)
            gtm_json_add(json, one->key, json_of(one));
        else
            gtm_json_append(json, json_of(one));
    }
    return json;
}

struct gtm_json *gtm_redact_yaml(struct gtm_secrets *secrets, const struct gtm_table *table,
                                 const struct gtm_yaml_node *root)
{
    struct gtm_json *json = root ? json_of(root) : NULL;
    struct gtm_json *copy = gtm_redact(secrets, table, json);
    gtm_json_free(json);
    return copy;
}
