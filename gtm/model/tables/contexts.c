/* SPDX-License-Identifier: Apache-2.0
 *
 * See contexts.h.
 */
#include "gtm/model/tables/contexts.h"

#include "gtm/base/fs.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/config_file.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define CONTEXT_TEXT(name, f, member, text_form, about)            \
    {                                                              \
        .key = name, .doc = about, .type = GTM_T_FORM, .flags = f, \
        GTM_AT(struct gtm_context, member), .form = &text_form     \
    }

static const struct gtm_field server_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_host_port};

static const struct gtm_field context_fields[] = {
    CONTEXT_TEXT("name", GTM_F_REQUIRED, name, gtm_form_name,
                 "the context's name, as given to --context"),
    CONTEXT_TEXT("server", 0, server, gtm_form_host_port, "the node's address, as HOST:PORT"),
    {.key = "servers",
     .doc = "the addresses of several nodes of one cluster, the preferred one first",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_context, servers, servers_count),
     .item = &server_item,
     .min = 1,
     .max = GTM_CONTEXT_SERVERS_MAX},
    CONTEXT_TEXT("node", 0, node, gtm_form_name, "the name that the node must have"),
    CONTEXT_TEXT("ca", GTM_F_REQUIRED, ca, gtm_form_path, "the trusted CA certificates"),
    CONTEXT_TEXT("cert", 0, cert, gtm_form_path,
                 "your client certificate; without it, gtmctl login is used"),
    CONTEXT_TEXT("key", 0, key, gtm_form_path, "the certificate's private key"),
};
static const struct gtm_table context_table = {.title = "context", GTM_FIELDS(context_fields)};
static const struct gtm_field context_item = {
    .type = GTM_T_OBJECT, .size = sizeof(struct gtm_context), .table = &context_table};

static const struct gtm_field file_fields[] = {
    {.key = "current",
     .doc = "the context that is used without --context",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_contexts, current),
     .form = &gtm_form_name},
    {.key = "contexts",
     .doc = "the clusters or nodes that you can connect to",
     .type = GTM_T_LIST,
     .flags = GTM_F_REQUIRED,
     GTM_LIST_AT(struct gtm_contexts, list, count),
     .item = &context_item,
     .max = GTM_CONTEXTS_MAX},
};
static const struct gtm_table file_table = {.title = "contexts file", GTM_FIELDS(file_fields)};

static void check(struct gtm_parse *p, const struct gtm_yaml_node *root,
                  const struct gtm_contexts *contexts)
{
    const struct gtm_yaml_node *n = gtm_yaml_get(root, "contexts");
    n = n && n->kind == GTM_YAML_LIST ? n->first : NULL;
    for (size_t i = 0; n && i < contexts->count; i++, n = n->next) {
        const char *name = contexts->list[i].name;
        if (name && gtm_contexts_find(contexts, name) != &contexts->list[i])
            gtm_parse_error_at(p, (struct gtm_srcpos){n->line, n->col},
                               "context '%s' is defined twice", name);
        const struct gtm_context *context = &contexts->list[i];
        if (name && (context->server != NULL) == (context->servers_count > 0))
            gtm_parse_error_at(p, (struct gtm_srcpos){n->line, n->col},
                               "context '%s' needs either server: HOST:PORT or servers: "
                               "[HOST:PORT, ...]",
                               name);
        if (name && (gtm_yaml_get(n, "cert") != NULL) != (gtm_yaml_get(n, "key") != NULL))
            gtm_parse_error_at(p, (struct gtm_srcpos){n->line, n->col},
                               "context '%s' needs both 'cert' and 'key', or neither if it is for "
                               "gtmctl login",
                               name);
        if (context->node && context->servers_count > 1)
            gtm_parse_error_at(p, (struct gtm_srcpos){n->line, n->col},
                               "'node' keeps a context to one node: remove it, or give one server");
    }
    const struct gtm_yaml_node *current = gtm_yaml_get(root, "current");
    if (contexts->current && !gtm_contexts_find(contexts, contexts->current))
        gtm_parse_error(p, current, "there is no context '%s'", contexts->current);
}

static void resolve(struct gtm_parse *p, struct gtm_contexts *contexts)
{
    char *dir = gtm_fs_dirname(p->file);
    p->nomem |= !dir;
    for (size_t i = 0; dir && i < contexts->count; i++) {
        struct gtm_context *context = &contexts->list[i];
        gtm_config_resolve(p, dir, &context->ca);
        gtm_config_resolve(p, dir, &context->cert);
        gtm_config_resolve(p, dir, &context->key);
    }
    gtm_free(dir);
}

static void *build(struct gtm_parse *p, const struct gtm_config_text *text)
{
    struct gtm_contexts *contexts = gtm_calloc(1, sizeof(*contexts));
    if (!contexts) {
        p->nomem = true;
        return NULL;
    }
    gtm_schema_parse(p, &file_table, text->root, contexts, NULL);
    if (!p->nomem)
        resolve(p, contexts);
    if (!p->nomem)
        check(p, text->root, contexts);
    return contexts;
}

static void discard(void *contexts)
{
    gtm_contexts_free(contexts);
}

void gtm_contexts_free(struct gtm_contexts *contexts)
{
    if (!contexts)
        return;
    gtm_schema_fini(&file_table, contexts);
    gtm_free(contexts);
}

static const struct gtm_config_kind file_kind = {
    .bytes_max = GTM_CONTEXTS_BYTES_MAX, .build = build, .discard = discard};

struct gtm_contexts *gtm_contexts_load(const char *path, struct gtm_diags *diags)
{
    return gtm_config_load(&file_kind, path, diags);
}

const struct gtm_context *gtm_contexts_find(const struct gtm_contexts *contexts, const char *name)
{
    for (size_t i = 0; i < contexts->count; i++)
        if (contexts->list[i].name && strcmp(contexts->list[i].name, name) == 0)
            return &contexts->list[i];
    return NULL;
}

/* ---- changing `current` ---- */

/* The length of the line break at text, or 0. YAML 1.1 also ends lines at CR, NEL, LS and PS. */
static size_t break_len(const char *text)
{
    static const char *const breaks[] = {"\n",       "\r\n",         "\r",
                                         "\xc2\x85", "\xe2\x80\xa8", "\xe2\x80\xa9"};

    for (size_t i = 0; i < sizeof(breaks) / sizeof(breaks[0]); i++)
        if (strncmp(text, breaks[i], strlen(breaks[i])) == 0)
            return strlen(breaks[i]);
    return 0;
}

/* Columns count characters. */
static const char *text_at(const char *text, unsigned line, unsigned col)
{
    while (line > 1 && *text != 0) {
        size_t len = break_len(text);
        line -= len > 0;
        text += len > 0 ? len : 1;
    }
    for (; col > 1 && *text != 0; text++)
        col -= ((unsigned char)text[1] & 0xc0) != 0x80;
    return text;
}

static bool has_context(const struct gtm_yaml_node *root, const char *name)
{
    const struct gtm_yaml_node *list = gtm_yaml_get(root, "contexts");
    for (const struct gtm_yaml_node *n = list ? list->first : NULL; n; n = n->next) {
        const struct gtm_yaml_node *own = gtm_yaml_get(n, "name");
        if (own && own->kind == GTM_YAML_SCALAR && strcmp(own->text, name) == 0)
            return true;
    }
    return false;
}

/* The name is quoted, so that `true` stays a name, and a file of JSON stays JSON. */
static void set_current(const char *text, const struct gtm_yaml_node *root, const char *name,
                        struct gtm_buf *out)
{
    const struct gtm_yaml_node *old = gtm_yaml_get(root, "current"), *first = root->first;
    const char *at =
        old ? text_at(text, old->line, old->col) : text_at(text, first->key_line, first->key_col);
    bool flow = *text_at(text, root->line, root->col) == '{';

    gtm_buf_add(out, text, (size_t)(at - text));
    if (old)
        gtm_buf_adds(out, at > text && at[-1] == ':' ? " " : "");
    else
        gtm_buf_adds(out, flow ? "\"current\": " : "current: ");
    gtm_json_quote(out, name, strlen(name));
    if (old)
        at += strnlen(at, old->len + (old->quoted ? 2 : 0));
    else
        gtm_buf_addf(out, "%s%*s", flow ? "," : "\n", flow ? 1 : (int)first->key_col - 1, "");
    gtm_buf_adds(out, at);
}

int gtm_contexts_use(const char *path, const char *text, const char *name, struct gtm_buf *out,
                     struct gtm_diags *diags, struct gtm_error *err)
{
    const struct gtm_yaml_node *root = NULL;
    struct gtm_yaml *yaml = gtm_yaml_parse(path, text, strlen(text), diags, &root);
    bool parsed = yaml && diags->errors == 0, known = parsed && has_context(root, name);

    if (known)
        set_current(text, root, name, out);
    gtm_yaml_free(yaml);
    if (parsed && !known)
        return gtm_error_at(err, GTM_ENOTFOUND, path, 0, 0,
                            "there is no context '%s'; see: gtmctl context list", name);
    if (out->failed)
        return gtm_error_nomem(err);
    struct gtm_contexts *now =
        known ? gtm_config_parse(&file_kind, path, out->data, out->len, diags) : NULL;
    bool right = now && now->current && strcmp(now->current, name) == 0;
    gtm_contexts_free(now);
    return right ? GTM_OK
                 : gtm_error_at(err, GTM_EPARSE, path, 0, 0,
                                "the file was not changed; correct it, and set `current` there");
}
