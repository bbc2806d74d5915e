/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl audit: the chain shown, exported, and checked, where it is kept or in an exported file.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/pipeline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/audit.h"
#include "gtm/model/revision/claim.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct ctl_column audit_columns[] = {
    {"SEQ", "seq", CTL_COL_TEXT, false, true},
    {"AGO", "at", CTL_COL_AGE, false, true},
    {"WHO", "who", CTL_COL_TEXT, false, false},
    {"ROLE", "role", CTL_COL_TEXT, false, false},
    {"NODE", "node", CTL_COL_TEXT, true, false},
    {"WHAT", "verb", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"CLAIMED", "claim", CTL_COL_RARE, false, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
    {0}};

void ctl_print_audit(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    for (struct gtm_json *one = gtm_json_first(items); one != NULL; one = gtm_json_next(one)) {
        const char *text = gtm_json_str(one, "after", "");
        struct gtm_json *after = gtm_json_parse(text, strlen(text), NULL);
        ctl_add_claim_cell(one, gtm_json_get(after, GTM_CLAIM_KEY));
        gtm_json_free(after);
    }
    ctl_table(ctl, out, items, audit_columns);
}

/* ---- export ---- */

/* What the last line of a page is: the number of an entry, or 0 for the head. */
static int64_t last_of(const struct gtm_buf *page)
{
    size_t end = page->len - 1, at = end;

    while (at > 0 && page->data[at - 1] != '\n')
        at--;
    struct gtm_json *line = gtm_json_parse(page->data + at, end - at, NULL);
    bool entry = gtm_json_get(line, "prev") != NULL;
    int64_t seq = entry ? gtm_json_i64(line, "seq", 0) : 0;
    gtm_json_free(line);
    return seq;
}

int ctl_audit_export(struct ctl *ctl)
{
    int64_t after = 0, before;
    int rc;

    do {
        struct gtm_buf page = {0};
        before = after;
        rc = ctl_get_buf(ctl, gtm_asprintf("/api/v1/audit/export?after=%" PRId64, after), &page);
        if (rc == CTL_OK && page.len > 0) {
            after = last_of(&page);
            ctl_put_text(&page);
        } else if (rc == CTL_OK && after == 0) {
            rc = ctl_fail(CTL_NOT_FOUND, "there are no entries yet");
        }
        gtm_buf_fini(&page);
    } while (rc == CTL_OK && after > before);
    if (rc == CTL_OK && after != 0)
        rc = ctl_fail(CTL_FAILED,
                      "the audit log does not end properly after entry %" PRId64
                      " (gtmctl audit verify)",
                      after);
    return rc;
}

/* ---- verify ---- */

/* The next line, or as much of it as there is room for; false: there is none. */
static bool read_line(FILE *in, char *line, size_t size, size_t *ret_len, bool *ret_ended)
{
    size_t n = 0;
    int c = EOF;

    while (n < size && (c = getc_unlocked(in)) != EOF && c != '\n')
        line[n++] = (char)c;
    *ret_len = n;
    *ret_ended = c == '\n';
    return n > 0 || c == '\n';
}

static bool is_json(const char *text, size_t len)
{
    struct gtm_json *json = gtm_json_parse(text, len, NULL);
    bool good = json != NULL;

    gtm_json_free(json);
    return good;
}

/* What an editor or a mail program did to a line is no damage to the chain. *ret_line is within
 * line. */
static int undress(const char *line, size_t *len, bool first, const char **ret_line,
                   struct gtm_error *err)
{
    static const char mark[] = "\xef\xbb\xbf"; /* byte order mark */
    bool wide =
        *len >= 2 && (memcmp(line, "\xff\xfe", 2) == 0 || memcmp(line, "\xfe\xff", 2) == 0 ||
                      memcmp(line, "{\0", 2) == 0 || memcmp(line, "\0{", 2) == 0);
    *ret_line = line;
    if (first && wide)
        return gtm_error_at(err, GTM_EPARSE, NULL, 1, 1,
                            "the file is UTF-16: save it as UTF-8, or export it again");
    if (first && *len >= 3 && memcmp(line, mark, 3) == 0) {
        *ret_line += 3;
        *len -= 3;
    }
    while (*len > 0 && memchr("\r \t", (*ret_line)[*len - 1], 3) != NULL)
        --*len;
    if (first && *len == 1 && (**ret_line == '{' || **ret_line == '['))
        return gtm_error_at(err, GTM_EPARSE, NULL, 1, 1,
                            "the file was reformatted, for example by jq, but the hashes are of "
                            "the original lines: export it again");
    return GTM_OK;
}

/* A file's lines, each held only as long as it is looked at. */
static int check_lines(FILE *in, struct gtm_audit_export *export, struct ctl_audit_find *find,
                       struct gtm_error *err)
{
    const size_t size = GTM_AUDIT_LINE_MAX + 1;
    char *line = gtm_malloc(size);
    int rc = line != NULL ? GTM_OK : GTM_ENOMEM;
    bool ended = true;
    const char *bare = NULL;
    size_t len;

    while (rc == GTM_OK && read_line(in, line, size, &len, &ended)) {
        size_t bare_len = len;
        rc = undress(line, &bare_len, export->line == 0, &bare, err);
        if (rc == GTM_OK && bare_len == 0)
            export->line++;
        else if (rc == GTM_OK)
            rc = gtm_audit_export_line(export, bare, bare_len, err);
        if (rc == GTM_OK && find != NULL && export->check.next - 1 == find->seq)
            memcpy(find->hash, export->check.prev, sizeof(find->hash));
    }
    if (rc == GTM_ECORRUPT && !ended && len < size && !is_json(line, len)) {
        unsigned at = err->line;
        gtm_error_set(err, rc, "the file is truncated in the middle of this line");
        err->line = at;
    }
    gtm_free(line);
    if (rc == GTM_OK && ferror(in))
        return gtm_error_set(err, GTM_EIO, "%s", strerror(errno));
    return rc == GTM_OK ? gtm_audit_export_end(export, err) : rc;
}

/* The same item as the API's. */
int ctl_audit_check_file(const char *path, struct ctl_audit_find *find, struct gtm_json **ret_root)
{
    bool input = strcmp(path, "-") == 0;
    FILE *in = input ? stdin : fopen(path, "re");
    struct gtm_audit_export export = {0};
    struct gtm_error err = {0};
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];

    if (in == NULL) {
        ctl_error("%s: %s", path, strerror(errno));
        return errno == ENOENT ? CTL_NOT_FOUND : CTL_FAILED;
    }
    int rc = check_lines(in, &export, find, &err);
    if (!input)
        fclose(in);
    snprintf(err.file, sizeof(err.file), "%s", input ? "standard input" : path);
    if (rc != GTM_OK && rc != GTM_ECORRUPT) { /* says nothing about the chain */
        err.code = rc;
        if (err.text[0] == 0)
            gtm_error_set(&err, rc, "%s", gtm_err_text(rc));
        return ctl_fail_with(CTL_FAILED, &err);
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_bool(item, "sound", rc == GTM_OK);
    gtm_json_add_i64(item, "first", export.check.first);
    gtm_json_add_i64(item, "last", export.check.next > 0 ? export.check.next - 1 : 0);
    gtm_json_add_text(item, "hash", export.check.prev);
    gtm_json_add_str(item, "error",
                     rc == GTM_OK ? NULL : gtm_error_format(&err, text, sizeof(text)));
    if (rc != GTM_OK && export.check.next > 0 && !export.ended)
        gtm_json_add_i64(item, "wrong", export.check.next);
    else
        gtm_json_add_null(item, "wrong");
    gtm_json_add_time(item, "checked", gtm_wall_ms(gtm_clock_system()));
    *ret_root = ctl_envelope("AuditCheck", NULL);
    gtm_json_add(*ret_root, "item", item);
    return CTL_OK;
}

int ctl_fetch_audit_check(struct ctl *ctl, struct gtm_json **ret_root)
{
    return ctl->file != NULL ? ctl_audit_check_file(ctl->file, NULL, ret_root)
                             : ctl_get(ctl, ctl_path("/api/v1/audit/verify"), ret_root);
}

int ctl_audit_status(const struct ctl *ctl, const struct gtm_json *item)
{
    (void)ctl;
    if (gtm_json_bool(item, "sound", false))
        return CTL_OK;
    return ctl_fail(CTL_FAILED, "the audit chain is broken");
}
