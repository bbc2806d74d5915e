/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl context and whoami: which cluster gtmctl talks to, and as whom. The context commands ask
 * no gtmd.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/where.h"
#include "gtm/model/tables/contexts.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LABEL_COLUMNS 9

/* Finds the file behind any symbolic link, so that a change does not replace the link. */
static int find_file(char out[PATH_MAX], bool follow)
{
    char *path = ctl_contexts_path();
    bool found = path != NULL && realpath(path, out) != NULL;

    if (!found) {
        ctl_error("there are no contexts: %s cannot be found", path != NULL ? path : "their file");
        ctl_hint("Without a context, commands go to the socket of the local gtmd. FILES in "
                 "gtmctl(1) shows how to write one.");
    } else if (!follow) {
        snprintf(out, PATH_MAX, "%s", path);
    }
    gtm_free(path);
    return found ? CTL_OK : CTL_NOT_FOUND;
}

static int load(struct ctl *ctl)
{
    struct gtm_diags diags = {0};
    char path[PATH_MAX];
    int rc = find_file(path, false);

    if (rc != CTL_OK)
        return rc;
    gtm_contexts_free(ctl->contexts);
    ctl->contexts = gtm_contexts_load(path, &diags);
    gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
    return ctl->contexts != NULL ? CTL_OK : CTL_USAGE;
}

static void warn_of_socket(void)
{
    const char *socket = getenv("GTM_SOCKET");

    if (socket != NULL && socket[0] != 0)
        ctl_error("warning: GTM_SOCKET is set, so commands without --context go to %s, and not to "
                  "the current context",
                  socket);
}

static struct gtm_json *context_json(const struct gtm_contexts *all, const struct gtm_context *c)
{
    struct gtm_json *item = gtm_json_object();

    gtm_json_add_str(item, "name", c->name);
    gtm_json_add_bool(item, "current", all->current != NULL && strcmp(all->current, c->name) == 0);
    struct gtm_json *servers = gtm_json_add_array(item, "servers");
    if (c->server != NULL)
        gtm_json_append_str(servers, c->server);
    for (size_t i = 0; i < c->servers_count; i++)
        gtm_json_append_str(servers, c->servers[i]);
    gtm_json_add_str(item, "node", c->node);
    gtm_json_add_str(item, "ca", c->ca);
    gtm_json_add_str(item, "cert", c->cert);
    gtm_json_add_str(item, "key", c->key);
    return item;
}

int ctl_fetch_contexts(struct ctl *ctl, struct gtm_json **ret_root)
{
    int rc = load(ctl);

    if (rc != CTL_OK)
        return rc;
    *ret_root = ctl_envelope("ContextList", NULL);
    struct gtm_json *items = gtm_json_add_array(*ret_root, "items");
    for (size_t i = 0; i < ctl->contexts->count; i++)
        gtm_json_append(items, context_json(ctl->contexts, &ctl->contexts->list[i]));
    warn_of_socket();
    return CTL_OK;
}

static const char *name_in_use(const struct ctl *ctl)
{
    return ctl->contexts == NULL  ? NULL
           : ctl->context != NULL ? ctl->context
                                  : ctl->contexts->current;
}

int ctl_fetch_context(struct ctl *ctl, struct gtm_json **ret_root)
{
    int rc = load(ctl);

    if (rc != CTL_OK)
        return rc;
    const char *name = ctl->argc > 0 ? ctl->argv[0] : name_in_use(ctl);
    const struct gtm_context *c = name != NULL ? gtm_contexts_find(ctl->contexts, name) : NULL;
    if (name == NULL)
        ctl_error("no context is current; choose one: gtmctl context use NAME");
    else if (c == NULL)
        ctl_error("there is no context '%s'; see: gtmctl context list", name);
    if (c == NULL)
        return CTL_NOT_FOUND;
    *ret_root = ctl_envelope("Context", NULL);
    gtm_json_add(*ret_root, "item", context_json(ctl->contexts, c));
    warn_of_socket();
    return CTL_OK;
}

static int make_current(const struct ctl *ctl, const char *path, struct gtm_error *err)
{
    struct gtm_diags diags = {0};
    struct gtm_buf changed = {0};
    struct stat file = {.st_mode = S_IRUSR | S_IWUSR};
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read_text(path, GTM_CONTEXTS_BYTES_MAX, &text, &len, err);

    if (rc == GTM_OK && strlen(text) != len) /* whatever follows it would be lost */
        rc = gtm_error_at(err, GTM_EPARSE, path, 0, 0,
                          "the file was not changed, because it contains a NUL byte; remove that");
    if (rc == GTM_OK)
        rc = gtm_contexts_use(path, text, ctl->argv[0], &changed, &diags, err);
    gtm_diags_print(&diags, stderr);
    (void)stat(path, &file);
    if (rc == GTM_OK && !ctl->dry_run)
        rc = gtm_fs_write_atomic(path, changed.data, changed.len, file.st_mode & ACCESSPERMS, err);
    gtm_buf_fini(&changed);
    gtm_diags_fini(&diags);
    gtm_free(text);
    return rc;
}

int ctl_context_use(struct ctl *ctl)
{
    struct gtm_error err = {0};
    char path[PATH_MAX];
    int rc = find_file(path, true);

    if (rc != CTL_OK)
        return rc;
    rc = make_current(ctl, path, &err);
    if (rc != GTM_OK)
        return ctl_fail_with(rc == GTM_ENOTFOUND ? CTL_NOT_FOUND : CTL_FAILED, &err);
    warn_of_socket();
    printf(ctl->dry_run ? "The current context would be %s (dry run: nothing was changed).\n"
                        : "The current context is now %s.\n",
           ctl->argv[0]);
    return CTL_OK;
}

void ctl_print_session(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, LABEL_COLUMNS, "User:    %s", gtm_json_str(item, "name", "?"));
    ctl_line(out, LABEL_COLUMNS, "Role:    %s", gtm_json_str(item, "role", "?"));
    if (name_in_use(ctl) != NULL)
        ctl_line(out, LABEL_COLUMNS, "Context: %s", name_in_use(ctl));
    if (ctl->socket != NULL)
        ctl_line(out, LABEL_COLUMNS, "Socket:  %s", ctl->socket);
    else
        ctl_line(out, LABEL_COLUMNS, "Server:  %s", ctl->server);
    if (gtm_json_str(item, "ends", NULL) != NULL)
        ctl_line(out, LABEL_COLUMNS, "Expires: %s", gtm_json_str(item, "ends", ""));
}
