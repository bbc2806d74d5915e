/* SPDX-License-Identifier: Apache-2.0
 *
 * See schema_vars.h. This comes before the tables have judged the tree: what has the wrong shape is
 * left as it is, for them to report.
 */
#include "gtm/model/schema/schema_vars.h"

#include "gtm/base/fs.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "gtm/model/schema/schema_forms.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#define NAME_CHARS     "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"
#define NAME_BYTES_MAX 128
#define NAME_WORDS     "a name of letters, digits and '_'"
#define BLANKS         " \t\r\n"

/* --- the section --- */

static bool is_name(const char *text)
{
    size_t len = strspn(text, NAME_CHARS);
    return len > 0 && len <= NAME_BYTES_MAX && !text[len] && (text[0] < '0' || text[0] > '9');
}

static int parse_name(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    (void)err;
    return is_name(text) ? GTM_OK : GTM_EPARSE;
}

static const struct gtm_form name_form = {
    .what = NAME_WORDS, .pattern = "^[A-Za-z_][A-Za-z0-9_]*$", .heap = true, .parse = parse_name};
static const struct gtm_field source_fields[] = {
    {.key = "env", .doc = "an environment variable", .type = GTM_T_FORM, .form = &name_form},
    {.key = "file",
     .doc = "a file that holds the value",
     .type = GTM_T_FORM,
     .form = &gtm_form_path},
};
static const char *const source_keys[] = {"env", "file", NULL};
static const struct gtm_table source_table = {
    .title = "variable", GTM_FIELDS(source_fields), .one_of = source_keys};
const struct gtm_field gtm_var_item = {.type = GTM_T_OBJECT, .table = &source_table};

struct work {
    struct gtm_parse *p;
    struct gtm_expanded *out;
    const struct gtm_yaml_node *vars; /* NULL: nothing is replaced */
    char *values[GTM_VARS_MAX];       /* by the index in vars; NULL: there is an error */
    size_t nodes_count, bytes;
};

static bool is_text(const struct gtm_yaml_node *node)
{
    return node && node->kind == GTM_YAML_SCALAR;
}

/* NULL after an error. */
static const char *from_environment(struct gtm_parse *p, const struct gtm_yaml_node *env)
{
    const char *value = getenv(env->text);
    if (value && value[strspn(value, BLANKS)])
        return value;
    gtm_parse_error(p, env,
                    "the environment variable %s is %s: set it for this process, or use {file: "
                    "PATH}",
                    env->text, value ? "empty" : "not set");
    return NULL;
}

/* New; NULL after an error. */
static char *from_file(struct gtm_parse *p, const struct gtm_yaml_node *file)
{
    struct gtm_error err = {0};
    char *dir = gtm_fs_dirname(p->file), *path = dir ? gtm_fs_join(dir, file->text) : NULL;
    char *text = NULL;
    p->nomem |= !path;
    if (path && gtm_fs_read_text(path, GTM_VAR_BYTES_MAX + 2, &text, NULL, &err) != GTM_OK) {
        gtm_parse_error(p, file, "%.200s: %.200s; write the value into it, or use {env: NAME}",
                        path, err.text);
    } else if (path && !text[strspn(text, BLANKS)]) {
        gtm_parse_error(p, file, "%.200s is empty: write the value into it, or use {env: NAME}",
                        path);
        gtm_free(text);
        text = NULL;
    }
    gtm_free(dir);
    gtm_free(path);
    return text;
}

/* Without the blanks around it; new, NULL after an error. */
static char *one_line(struct gtm_parse *p, const struct gtm_yaml_node *var, const char *text)
{
    text += strspn(text, BLANKS);
    size_t len = strlen(text), at = 0, step;
    while (len > 0 && strchr(BLANKS, text[len - 1]))
        len--;
    while ((step = gtm_utf8_len(text + at, len - at)) > 0 &&
           !gtm_utf8_steers(gtm_utf8_code(text + at, step)))
        at += step;
    if (at < len || len > GTM_VAR_BYTES_MAX) {
        gtm_parse_key_error(p, var,
                            "the value of '%s' must be one line of text, of at most %d bytes",
                            var->key, GTM_VAR_BYTES_MAX);
        return NULL;
    }
    char *line = gtm_asprintf("%.*s", (int)len, text);
    p->nomem |= !line;
    return line;
}

static char *value_of(struct gtm_parse *p, const struct gtm_yaml_node *var)
{
    const struct gtm_yaml_node *env = gtm_yaml_get(var, "env"), *file = gtm_yaml_get(var, "file");
    if (!is_name(var->key)) {
        gtm_parse_key_error(p, var, "a variable wants " NAME_WORDS ", not '%.60s'", var->key);
        return NULL;
    }
    char *read = is_text(file) && !env ? from_file(p, file) : NULL;
    const char *text = is_text(env) && is_name(env->text) ? from_environment(p, env) : read;
    char *value = text ? one_line(p, var, text) : NULL;
    gtm_free(read);
    return value;
}

/* --- one value --- */

static void keep_text(struct work *w, struct gtm_yaml_node *node, char *text)
{
    w->p->nomem |= !text;
    if (!text)
        return;
    w->out->texts[w->out->texts_count++] = text;
    node->text = text;
    node->len = strlen(text);
    w->bytes += node->len;
}

/* at: behind a "$(" in node. What follows the ")"; NULL after an error, here or in `vars`. */
static const char *put_in(struct work *w, const struct gtm_yaml_node *node, const char *at,
                          struct gtm_buf *out)
{
    char name[NAME_BYTES_MAX + 1];
    struct in6_addr address;
    size_t len = strspn(at, NAME_CHARS);
    if (len == 0 || len > NAME_BYTES_MAX || at[len] != ')') {
        gtm_parse_error(w->p, node,
                        "'$(' wants the name of a variable and ')'; for itself write '$$('");
        return NULL;
    }
    snprintf(name, sizeof(name), "%.*s", (int)len, at);
    const struct gtm_yaml_node *var = gtm_yaml_get(w->vars, name);
    if (!var && w->vars->kind == GTM_YAML_MAP)
        gtm_parse_error(w->p, node, "there is no variable '%s': add it to 'vars'", name);
    const char *value = var && var->index < GTM_VARS_MAX ? w->values[var->index] : NULL;
    if (!value)
        return NULL;
    /* "$(ip):8443" is to be right for both families. */
    bool brackets = at[len + 1] == ':' && inet_pton(AF_INET6, value, &address) == 1;
    gtm_buf_addf(out, "%s%s%s", brackets ? "[" : "", value, brackets ? "]" : "");
    return at + len + 1;
}

static void replace(struct work *w, const struct gtm_field *field, struct gtm_yaml_node *node)
{
    struct gtm_buf out = {0};
    const char *at = node->text;
    while (at && *at && w->bytes + out.len <= GTM_VARS_BYTES_MAX) {
        if (strncmp(at, "$$(", 3) == 0) {
            gtm_buf_adds(&out, "$(");
            at += 3;
        } else if (strncmp(at, "$(", 2) == 0) {
            at = put_in(w, node, at + 2, &out);
        } else {
            gtm_buf_addc(&out, *at++);
        }
    }
    if (at && *at)
        gtm_parse_error(w->p, node, "the values with variables come to more than %u bytes",
                        GTM_VARS_BYTES_MAX);
    if (!at || *at) {
        node->kind = GTM_YAML_BAD;
        w->bytes += out.len;
    } else {
        keep_text(w, node, gtm_buf_take(&out));
        /* The key says what it is: a pod may be called "null", and a number needs no quotes. */
        node->quoted = field->type != GTM_T_UINT && field->type != GTM_T_NUMBER &&
                       field->type != GTM_T_RATIO && field->type != GTM_T_BOOL;
    }
    gtm_buf_fini(&out);
}

static void add_secret(struct gtm_parse *p, const struct gtm_yaml_node *env)
{
    if (from_environment(p, env) && !gtm_fs_env_add_secret(env->text))
        gtm_parse_error(p, env, "too many secrets are in the environment: use {file: PATH}");
}

/* {env: NAME} becomes {file: PATH}. */
static void name_secret(struct work *w, struct gtm_yaml_node *secret)
{
    const struct gtm_yaml_node *env = gtm_yaml_get(secret, "env");
    size_t errors = w->p->diags->errors;
    if (!env)
        return;
    if (secret->count > 1)
        gtm_parse_key_error(w->p, env, "a secret is {env: NAME} or {file: PATH}, and nothing else");
    else if (is_text(env) && is_name(env->text))
        add_secret(w->p, env);
    else if (env->kind != GTM_YAML_BAD) /* not shown: it may be the secret itself */
        gtm_parse_key_error(w->p, env, "'env' wants " NAME_WORDS);
    if (w->p->diags->errors != errors || !is_text(env)) {
        secret->kind = GTM_YAML_BAD;
        return;
    }
    secret->first->key = "file";
    keep_text(w, secret->first, gtm_asprintf(GTM_FS_ENV "%s", env->text));
}

/* --- the tree --- */

/* What the table expects of a member or element; NULL: nothing. */
static const struct gtm_field *field_in(const struct gtm_field *field, const char *key)
{
    if (!field || !key || field->type == GTM_T_MAP)
        return field && (field->type == GTM_T_LIST || field->type == GTM_T_MAP) ? field->item
                                                                                : NULL;
    const struct gtm_table *table = field->type == GTM_T_LISTEN   ? &gtm_listen_table
                                    : field->type == GTM_T_SECRET ? &source_table
                                                                  : field->table;
    for (unsigned i = 0; table && i < table->fields_count; i++)
        if (strcmp(table->fields[i].key, key) == 0)
            return &table->fields[i];
    return NULL;
}

static struct gtm_yaml_node *copy(struct work *w, const struct gtm_field *field,
                                  const struct gtm_yaml_node *from)
{
    struct gtm_yaml_node *node = &w->out->nodes[w->nodes_count++], **last = &node->first;
    *node = *from;
    node->next = NULL;
    if (field && field->type == GTM_T_LIST && from->kind != GTM_YAML_LIST)
        field = field->item; /* written as its only element */
    for (const struct gtm_yaml_node *n = from->first; n; n = n->next) {
        *last = copy(w, n == w->vars ? NULL : field_in(field, n->key), n);
        last = &(*last)->next;
    }
    if (field && w->vars && is_text(node) && strstr(node->text, "$("))
        replace(w, field, node);
    else if (field && field->type == GTM_T_SECRET)
        name_secret(w, node);
    return node;
}

static size_t count_nodes(const struct gtm_yaml_node *node)
{
    size_t count = 1;
    for (const struct gtm_yaml_node *n = node->first; n; n = n->next)
        count += count_nodes(n);
    return count;
}

const struct gtm_yaml_node *gtm_schema_expand(struct gtm_parse *p, const struct gtm_table *table,
                                              const struct gtm_yaml_node *root,
                                              struct gtm_expanded *ret)
{
    struct work w = {.p = p, .out = ret, .vars = gtm_yaml_get(root, "vars")};
    size_t count = count_nodes(root);
    ret->nodes = gtm_calloc(count, sizeof(*ret->nodes));
    ret->texts = gtm_calloc(count, sizeof(*ret->texts)); /* a secret makes its member's second */
    p->nomem |= !ret->nodes || !ret->texts;
    if (p->nomem)
        return NULL;
    for (const struct gtm_yaml_node *var = w.vars ? w.vars->first : NULL; var; var = var->next)
        if (var->key && var->index < GTM_VARS_MAX)
            w.values[var->index] = value_of(p, var);
    root = copy(&w, &(struct gtm_field){.type = GTM_T_OBJECT, .table = table}, root);
    for (size_t i = 0; i < GTM_VARS_MAX; i++)
        gtm_free(w.values[i]);
    return p->nomem ? NULL : root;
}

void gtm_expanded_fini(struct gtm_expanded *expanded)
{
    for (size_t i = 0; i < expanded->texts_count; i++)
        gtm_free(expanded->texts[i]);
    gtm_free(expanded->texts);
    gtm_free(expanded->nodes);
    *expanded = (struct gtm_expanded){0};
}
