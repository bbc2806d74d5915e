/* SPDX-License-Identifier: Apache-2.0
 *
 * See action.h.
 */
#include "gtm/ctl/action.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/base/url.h"
#include "gtm/ctl/options.h"

#include <ctype.h>
#include <inttypes.h>

#define WORD_BYTES 32

/* ---- routes ---- */

static const char *option_value(const struct ctl *ctl, const char *word, char number[WORD_BYTES])
{
    const struct ctl_option *option = ctl_option_of(ctl->command, word);

    gtm_invariant(option != NULL, "a route names only options that its command takes");
    const void *at = (const char *)ctl + option->at;
    if (option->kind == CTL_SWITCH)
        return *(const bool *)at ? "true" : NULL;
    if (option->kind == CTL_TEXT)
        return *(const char *const *)at;
    snprintf(number, WORD_BYTES, "%" PRIu64, *(const uint64_t *)at);
    return *(const uint64_t *)at > 0 ? number : NULL;
}

/* Returns the value of the placeholder that begins at `brace`, which may be in text, or NULL. */
static const char *value_at(const struct ctl *ctl, const char *brace, char text[WORD_BYTES])
{
    char name[WORD_BYTES] = "", fallback[WORD_BYTES] = "";
    bool has_fallback = sscanf(brace, "{%31[^=}]=%31[^}]", name, fallback) == 2;
    const char *value;

    if (isdigit((unsigned char)name[0]))
        value = name[0] - '0' < ctl->argc ? ctl->argv[name[0] - '0'] : NULL;
    else
        value = strcmp(name, "verb") == 0 ? ctl->command->verb : option_value(ctl, name, text);
    return value == NULL && has_fallback ? memcpy(text, fallback, WORD_BYTES) : value;
}

/* dry_run is the value of a first parameter dryRun, or NULL for none. */
static char *expand(const struct ctl *ctl, const char *p, const char *dry_run)
{
    char text[WORD_BYTES], name[WORD_BYTES];
    struct gtm_buf start = {0};

    for (; *p != 0 && *p != '?'; p++) {
        if (*p != '{') {
            gtm_buf_addc(&start, *p);
            continue;
        }
        const char *value = value_at(ctl, p, text);
        gtm_invariant(value != NULL, "each placeholder in a route's path has a value");
        gtm_url_escape(&start, value);
        p += strcspn(p, "}");
    }
    char *path = ctl_query(gtm_buf_take(&start), "dryRun", dry_run);
    for (; *p != 0; p += 1 + strcspn(p + 1, "&")) {
        snprintf(name, sizeof(name), "%.*s", (int)strcspn(p + 1, "="), p + 1);
        path = ctl_query(path, name, value_at(ctl, p + strcspn(p, "{"), text));
    }
    return path;
}

char *ctl_route(const struct ctl *ctl, const char *template)
{
    return expand(ctl, template, NULL);
}

/* ---- getting the reply ---- */

static int post(struct ctl *ctl, const char *template, const struct gtm_json *body,
                struct gtm_json **ret_root)
{
    const char *dry_run = ctl->dry_run ? "true" : "false";

    return ctl_post(ctl, expand(ctl, template, strstr(template, "dryRun=") ? NULL : dry_run),
                    gtm_json_copy(body), ret_root);
}

static int confirm(struct ctl *ctl, const struct ctl_action *action, const char *template,
                   const struct gtm_json *body)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};

    ctl->dry_run = true;
    int rc = post(ctl, template, body, &root);
    if (rc == CTL_OK && action->preview != NULL)
        action->preview(ctl, &out, gtm_json_get(root, "item"));
    else if (rc == CTL_OK)
        ctl_error("%s", action->warning);
    ctl->dry_run = false;
    ctl_put_stderr(&out);
    gtm_json_free(root);
    return rc == CTL_OK ? ctl_confirm(ctl) : rc;
}

static int change(struct ctl *ctl, const struct ctl_action *action, const char *template,
                  struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();
    bool confirms = action->warning != NULL || action->preview != NULL;
    int rc = action->body != NULL ? action->body(ctl, body) : CTL_OK;

    if (ctl->reason != NULL)
        gtm_json_add_str(body, "reason", ctl->reason);
    if (rc == CTL_OK && confirms && !ctl->dry_run && !ctl->yes)
        rc = confirm(ctl, action, template, body);
    if (rc == CTL_OK)
        rc = post(ctl, template, body, ret_root);
    gtm_json_free(body);
    return rc;
}

int ctl_get_pages(struct ctl *ctl, char *path, struct gtm_json **ret_root)
{
    int64_t after = 0;
    int rc;

    do {
        struct gtm_json *page = NULL;
        char *own = ctl_query(path != NULL ? gtm_strdup(path) : NULL, "limit", "10000");
        rc = ctl_get(ctl, ctl_query_number(own, "after", after), &page);
        ctl_add_page(ret_root, page);
        after = gtm_json_i64(page, "next", 0); /* null: this was the last */
        gtm_json_free(page);
    } while (after > 0);
    gtm_free(path);
    return rc;
}

int ctl_node_takes(struct ctl *ctl, const char *path, const char *parameter, bool *ret)
{
    struct gtm_json *routes = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/routes"), &routes);

    *ret = false;
    EACH_ITEM(route, gtm_json_get(routes, "items"))
        EACH_ITEM(word, gtm_json_is(route, "path", path) ? gtm_json_get(route, "query") : NULL)
            *ret |= gtm_json_as_str(word) != NULL && strcmp(gtm_json_as_str(word), parameter) == 0;
    gtm_json_free(routes);
    return rc;
}

int ctl_fetch(struct ctl *ctl, const struct ctl_action *action, struct gtm_json **ret_root)
{
    if (action->route == NULL)
        return action->fetch(ctl, ret_root);
    const char *template = strchr(action->route, '/');
    if (strncmp(action->route, "POST ", strlen("POST ")) == 0)
        return change(ctl, action, template, ret_root);
    return action->paged ? ctl_get_pages(ctl, ctl_route(ctl, template), ret_root)
                         : ctl_get(ctl, ctl_route(ctl, template), ret_root);
}

/* ---- showing it ---- */

static const struct gtm_json *item_of(const struct gtm_json *root)
{
    const struct gtm_json *item = gtm_json_get(root, "item");

    return item != NULL ? item : gtm_json_get(root, "items");
}

int ctl_print(const struct ctl *ctl, const struct gtm_json *root, ctl_printer *print)
{
    struct gtm_buf out = {0};

    if (!ctl_machine(ctl))
        print(ctl, &out, item_of(root));
    return ctl_show_text(ctl, root, &out);
}

int ctl_preview(const struct ctl *ctl, const struct gtm_json *root, ctl_printer *print)
{
    struct gtm_buf out = {0};

    if (ctl->dry_run)
        return ctl_print(ctl, root, print);
    print(ctl, &out, item_of(root));
    ctl_put_stderr(&out);
    return CTL_OK;
}

int ctl_perform(struct ctl *ctl, const struct ctl_action *action)
{
    struct gtm_json *root = NULL;
    int rc = ctl_fetch(ctl, action, &root);

    if (rc == CTL_OK)
        rc = action->print != NULL ? ctl_print(ctl, root, action->print)
                                   : ctl_show(ctl, root, action->columns);
    if (rc == CTL_OK && action->status != NULL)
        rc = action->status(ctl, item_of(root));
    gtm_json_free(root);
    return rc;
}
