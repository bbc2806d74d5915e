/* SPDX-License-Identifier: Apache-2.0
 *
 * See say.h.
 */
#include "gtm/ctl/say.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/show.h"

#include <stdarg.h>
#include <string.h>
#include <unistd.h>

static char *kept;
static size_t kept_bytes;

void ctl_keep_errors(char *to, size_t bytes)
{
    kept = to;
    kept_bytes = bytes;
}

static void say(const char *before, const char *fmt, va_list ap)
{
    struct gtm_buf text = {0};
    char *plain = gtm_vasprintf(fmt, ap);

    ctl_clean(&text, plain != NULL ? plain : "out of memory");
    gtm_free(plain);
    if (kept != NULL && strcmp(before, "gtmctl: ") == 0)
        snprintf(kept, kept_bytes, "%s", text.data != NULL ? text.data : "");
    if (kept == NULL)
        fprintf(stderr, "%s%s\n", before, text.data != NULL ? text.data : "");
    gtm_buf_fini(&text);
}

void ctl_error(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    say("gtmctl: ", fmt, ap);
    va_end(ap);
}

void ctl_hint(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    say("  ", fmt, ap);
    va_end(ap);
}

void ctl_note(const struct ctl *ctl, const char *fmt, ...)
{
    va_list ap;

    if (!ctl->verbose)
        return;
    va_start(ap, fmt);
    say("gtmctl: ", fmt, ap);
    va_end(ap);
}

bool ctl_has_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool ctl_ask(const char *question)
{
    char line[16];

    fprintf(stderr, "%s [y/N] ", question);
    fflush(stderr);
    return fgets(line, sizeof(line), stdin) != NULL && (line[0] == 'y' || line[0] == 'Y');
}

int ctl_confirm(const struct ctl *ctl)
{
    if (ctl->yes)
        return CTL_OK;
    if (!ctl_has_terminal())
        return ctl_fail(
            CTL_USAGE,
            "nothing was changed: this needs --yes, because there is no terminal to confirm on");
    if (ctl_ask("Continue?"))
        return CTL_OK;
    return ctl_fail(CTL_FAILED, "nothing was changed");
}

static const char *const severities[] = {"error", "warning", "note"};

/* What the operator calls a file that was sent; new. */
static char *own_name(const struct ctl *ctl, const char *file)
{
    if (ctl->sent_file == NULL || file[0] == '/' || file[0] == 0)
        return gtm_strdup(file);
    if (strcmp(file, "cluster.yaml") == 0)
        return gtm_strdup(strcmp(ctl->sent_file, "-") == 0 ? "standard input" : ctl->sent_file);
    return strcmp(ctl->sent_dir, ".") == 0 ? gtm_strdup(file) : gtm_fs_join(ctl->sent_dir, file);
}

void ctl_tell_findings(const struct ctl *ctl, const struct gtm_json *list)
{
    struct gtm_diags diags = {0};

    EACH_ITEM(f, list) {
        const char *word = gtm_json_str(f, "severity", "error");
        enum gtm_severity severity = GTM_SEV_ERROR;
        struct gtm_buf text = {0};
        for (unsigned i = 0; i < 3; i++)
            if (strcmp(word, severities[i]) == 0)
                severity = (enum gtm_severity)i;
        const char *message = gtm_json_as_str(f);
        ctl_clean(&text, message != NULL ? message : gtm_json_str(f, "message", "?"));
        char *file = own_name(ctl, gtm_json_str(f, "file", ""));
        gtm_diags_add(&diags, severity, file != NULL ? file : "",
                      (unsigned)gtm_json_i64(f, "line", 0), (unsigned)gtm_json_i64(f, "column", 0),
                      "%s", text.data != NULL ? text.data : "?");
        gtm_diags_set_width(&diags, (unsigned)gtm_json_i64(f, "width", 0));
        gtm_free(file);
        gtm_buf_fini(&text);
    }
    gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
}

struct gtm_json *ctl_findings_json(const struct gtm_diags *diags)
{
    struct gtm_json *list = gtm_json_array();

    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *d = &diags->items[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "severity", severities[d->severity]);
        gtm_json_add_str(one, "file", d->file != NULL ? d->file : "");
        gtm_json_add_i64(one, "line", d->line);
        gtm_json_add_i64(one, "column", d->col);
        gtm_json_add_i64(one, "width", d->width);
        gtm_json_add_str(one, "message", d->text != NULL ? d->text : "");
    }
    return list;
}

static void tell_not_ok(const char *noun, const struct gtm_json *list)
{
    EACH_ITEM(r, list)
        if (strcmp(gtm_json_str(r, "state", "ok"), "ok") != 0)
            ctl_hint("%s %s: %s: %s", noun, gtm_json_str(r, "name", "?"),
                     gtm_json_str(r, "state", "?"), gtm_json_str(r, "text", ""));
}

void ctl_tell_rules(const struct gtm_json *list)
{
    tell_not_ok("rule", list);
}

void ctl_tell_gates(const struct gtm_json *list)
{
    tell_not_ok("gate", list);
}
