/* SPDX-License-Identifier: Apache-2.0
 *
 * Node files that are wrong in a part that answering does not need: the node goes on as if that
 * part did not stand there. See node.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/schema/config_file.h"
#include "gtm/model/schema/schema_vars.h"
#include "gtm/model/tables/node_tables.h"

#include <string.h>

#define SECTIONS_MAX 32 /* more than there are keys */

/* Everything else says who the node is, what it answers, or where. */
static const char *const spare[] = {"agent", "exec_dir", "secret_key", "kubernetes", "aws", "push",
                                    "geo",   "trial",    "metrics",    "traces",     "log", "api",
                                    "ui",    "proxy",    "oidc",       "status"};

static bool before(unsigned line, unsigned col, const struct gtm_yaml_node *node)
{
    return line < node->key_line || (line == node->key_line && col < node->key_col);
}

/* The file without some of its sections. Of `api` its socket stays: that is where people ask. */
struct cut {
    struct gtm_yaml_node root, sections[SECTIONS_MAX], socket;
    bool out[SECTIONS_MAX];
};

/* Marks the section in which the place lies; false: it is needed, or there is none. */
static bool cut_out(struct cut *cut, const struct gtm_yaml_node *root, unsigned line, unsigned col)
{
    const struct gtm_yaml_node *in = NULL;
    size_t at = 0, i = 0;
    for (const struct gtm_yaml_node *n = root->first; n && !before(line, col, n); n = n->next) {
        in = n;
        at = i++;
    }
    if (!in || at >= SECTIONS_MAX || GTM_STR_INDEX(spare, in->key) < 0)
        return false;
    cut->out[at] = true;
    return true;
}

static const struct gtm_yaml_node *rest(struct cut *cut, const struct gtm_yaml_node *root)
{
    struct gtm_yaml_node **last = &cut->root.first;
    size_t i = 0;
    cut->root = *root;
    cut->root.count = 0;
    for (const struct gtm_yaml_node *n = root->first; n && i < SECTIONS_MAX; n = n->next, i++) {
        const struct gtm_yaml_node *socket =
            strcmp(n->key, "api") == 0 ? gtm_yaml_get(n, "socket") : NULL;
        if (cut->out[i] && !socket)
            continue;
        cut->sections[i] = *n;
        if (cut->out[i]) {
            cut->socket = *socket;
            cut->socket.next = NULL;
            cut->sections[i].first = &cut->socket;
            cut->sections[i].count = 1;
        }
        *last = &cut->sections[i];
        last = &cut->sections[i].next;
        cut->root.count++;
    }
    *last = NULL;
    return &cut->root;
}

struct gtm_node *gtm_node_parse_on(const char *path, const char *text, size_t len,
                                   struct gtm_diags *diags, struct gtm_diags *faults)
{
    struct gtm_diags first = {0}, second = {0};
    const struct gtm_yaml_node *root = NULL;
    struct cut cut = {.out = {false}};
    struct gtm_node *node = gtm_node_parse(path, text, len, &first);
    struct gtm_yaml *yaml = node ? NULL : gtm_yaml_parse(path, text, len, &second, &root);
    bool cuts = yaml && root && root->kind == GTM_YAML_MAP && !second.errors &&
                first.errors <= GTM_DIAG_MAX;
    for (size_t i = 0; cuts && i < first.count; i++)
        cuts = first.items[i].severity != GTM_SEV_ERROR ||
               cut_out(&cut, root, first.items[i].line, first.items[i].col);
    if (cuts)
        node = gtm_node__build(path, rest(&cut, root), &second);
    gtm_yaml_free(yaml);
    gtm_free(gtm_diags_move(&first, cuts && node ? faults : diags));
    gtm_diags_fini(&second); /* what is still wrong stands in the first list */
    return node;
}

struct gtm_node *gtm_node_load_on(const char *path, struct gtm_diags *diags,
                                  struct gtm_diags *faults)
{
    struct gtm_error err = {0};
    char *text;
    size_t len;
    if (gtm_fs_read(path, GTM_NODE_BYTES_MAX, &text, &len, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, path, 0, 0, "%s", err.text);
        return NULL;
    }
    struct gtm_node *node = gtm_node_parse_on(path, text, len, diags, faults);
    gtm_free(text);
    return node;
}

/* Variables that it does not need may be missing: who asks is not in gtmd's environment. */
static char *socket_in(const char *path, const char *dir, const struct gtm_yaml_node *root)
{
    struct gtm_diags others = {0};
    struct gtm_parse p = {.file = path, .diags = &others};
    struct gtm_expanded expanded = {0};
    root = root ? gtm_schema_expand(&p, &gtm_node_table, root, &expanded) : NULL;
    const struct gtm_yaml_node *api = gtm_yaml_get(root, "api"),
                               *said = gtm_yaml_get(api, "socket");
    char *socket = p.nomem || (said && said->kind == GTM_YAML_BAD)
                       ? NULL
                       : gtm_fs_join(dir, gtm_parse_text(api, "socket", GTM_NODE_DEFAULT_SOCKET));
    gtm_expanded_fini(&expanded);
    gtm_parse_fini(&p);
    gtm_diags_fini(&others);
    return socket;
}

char *gtm_node_socket(const char *path, struct gtm_diags *diags)
{
    struct gtm_diags first = {0};
    struct gtm_error err = {0};
    const struct gtm_yaml_node *root = NULL;
    char *text, *socket = NULL, *dir = gtm_fs_dirname(path);
    size_t len;
    if (gtm_fs_read(path, GTM_NODE_BYTES_MAX, &text, &len, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, path, 0, 0, "%s", err.text);
        gtm_free(dir);
        return NULL;
    }
    struct gtm_yaml *yaml = gtm_yaml_parse(path, text, len, &first, &root);
    if (yaml && dir)
        socket = socket_in(path, dir, root);
    gtm_yaml_free(yaml);
    gtm_free(gtm_diags_move(&first, diags));
    gtm_free(text);
    gtm_free(dir);
    return socket;
}
