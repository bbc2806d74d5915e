/* SPDX-License-Identifier: Apache-2.0
 *
 * See offline.h.
 */
#include "gtm/ctl/offline.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <stdio.h>
#include <string.h>

#define STDIN_MAX_BYTES (64u << 20)

int ctl_conclude(const struct ctl *ctl, const struct ctl_verdict *verdict, struct gtm_json *facts,
                 struct gtm_diags *diags)
{
    struct gtm_json *root = ctl_envelope(verdict->kind, NULL);
    struct gtm_buf out = {0};

    gtm_json_add_bool(facts, "valid", verdict->ok);
    gtm_json_add_i64(facts, "errors", (int64_t)diags->errors);
    gtm_json_add_i64(facts, "warnings", (int64_t)diags->warnings);
    gtm_json_add(facts, "diagnostics", ctl_findings_json(diags));
    gtm_json_add(root, "item", facts);
    gtm_diags_print(diags, stderr);
    if (verdict->ok) {
        ctl_addf(&out, "%s: ok%s", verdict->subject, verdict->more != NULL ? verdict->more : "");
        if (diags->warnings > 0)
            gtm_buf_addf(&out, ", %zu warning%s", diags->warnings, diags->warnings == 1 ? "" : "s");
        gtm_buf_addc(&out, '\n');
    }
    int rc = ctl_show_text(ctl, root, &out);
    if (!verdict->ok)
        ctl_error("%s: %zu error%s", verdict->subject, diags->errors,
                  diags->errors == 1 ? "" : "s");
    gtm_diags_fini(diags);
    gtm_json_free(root);
    return rc == CTL_OK && verdict->ok ? CTL_OK : CTL_FAILED;
}

char *ctl_read_stdin(size_t *ret_len)
{
    struct gtm_buf buf = {0};
    char chunk[65536];
    size_t n;

    while (buf.len <= STDIN_MAX_BYTES && (n = fread(chunk, 1, sizeof(chunk), stdin)) > 0)
        gtm_buf_add(&buf, chunk, n);
    if (ferror(stdin) || buf.failed || buf.len > STDIN_MAX_BYTES) {
        ctl_error("standard input: %s", ferror(stdin) ? "cannot be read"
                                        : buf.failed  ? "out of memory"
                                                      : "larger than 64 MiB");
        gtm_buf_fini(&buf);
        return NULL;
    }
    *ret_len = buf.len;
    gtm_buf_adds(&buf, "");
    return gtm_buf_take(&buf);
}

int ctl_read_saved(const char *path, size_t max_bytes, const char *hint, struct gtm_json **ret_root)
{
    char *text = NULL;
    bool input = strcmp(path, "-") == 0;
    struct gtm_json *root = NULL;
    struct gtm_error err = {0};
    size_t len = 0;

    if (input && (text = ctl_read_stdin(&len)) == NULL)
        return CTL_FAILED;
    int rc = input ? GTM_OK : gtm_fs_read(path, max_bytes, &text, &len, &err);
    if (rc == GTM_OK && gtm_text_clean(&text, &len, &err) == GTM_OK)
        root = gtm_json_parse(text, len, &err);
    gtm_free(text);
    if (root == NULL) {
        snprintf(err.file, sizeof(err.file), "%s", input ? "standard input" : path);
        rc = ctl_fail_with(rc == GTM_ENOTFOUND ? CTL_NOT_FOUND : CTL_FAILED, &err);
        ctl_hint("%s", hint);
        return rc;
    }
    *ret_root = gtm_json_get(root, "item") != NULL ? root : gtm_json_object();
    if (*ret_root != root)
        gtm_json_add(*ret_root, "item", root);
    return CTL_OK;
}

/* New; NULL after having said why not. *path becomes what messages call it. */
static char *read_file(const char **path, size_t *ret_len)
{
    struct gtm_error err = {0};
    char *text = NULL;

    if (strcmp(*path, "-") == 0) {
        *path = "standard input";
        return ctl_read_stdin(ret_len);
    }
    if (gtm_fs_read(*path, POLICY_LOAD_BYTES_MAX, &text, ret_len, &err) != GTM_OK)
        ctl_error("%s: %s", *path, err.text);
    return text;
}

/* Warnings about the intent are for validate to tell. */
static void tell_errors(const char *path, struct gtm_diags *diags)
{
    if (diags->errors > 0) {
        gtm_diags_print(diags, stderr);
        ctl_error("%s: %zu error%s", path, diags->errors, diags->errors == 1 ? "" : "s");
    }
    gtm_diags_fini(diags);
}

struct gtm_intent *ctl_read_intent(const char *path)
{
    struct gtm_diags diags = {0};
    size_t len = 0;
    char *text = read_file(&path, &len);
    struct gtm_intent *intent = text != NULL ? gtm_intent_parse(path, text, len, &diags) : NULL;

    tell_errors(path, &diags);
    gtm_free(text);
    return intent;
}

int ctl_read_intent_for_load(const struct ctl *ctl, struct gtm_intent **ret)
{
    if (ctl->file == NULL)
        return ctl_fail(CTL_USAGE,
                        "--load needs --file cluster.yaml; gtmd uses its own load reports");
    if (ctl->load != NULL && strcmp(ctl->file, "-") == 0 && strcmp(ctl->load, "-") == 0)
        return ctl_fail(CTL_USAGE, "only one of the files can be standard input");
    *ret = ctl_read_intent(ctl->file);
    return *ret != NULL ? CTL_OK : CTL_FAILED;
}

struct policy_load *ctl_read_load(const struct gtm_intent *intent, int pool, const char *path)
{
    struct gtm_diags diags = {0};
    size_t len = 0;
    char *text = read_file(&path, &len);
    struct policy_load *load =
        text != NULL ? policy_load_parse(intent, pool, path, text, len, &diags) : NULL;

    if (load != NULL)
        gtm_diags_print(&diags, stderr);
    tell_errors(path, &diags);
    gtm_free(text);
    return load;
}

struct policy_load *ctl_read_load_by_site(const struct gtm_intent *intent, int pool,
                                          const char *path)
{
    struct policy_load *load = ctl_read_load(intent, pool, path);
    if (load != NULL && !load->by_region)
        ctl_hint("%s has no column region: its requests are divided by the endpoints' weights",
                 path);
    return load;
}
