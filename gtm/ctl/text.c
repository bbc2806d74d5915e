/* SPDX-License-Identifier: Apache-2.0
 *
 * Small pieces of text. See show.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/base/utf8.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* ---- Unicode ---- */

struct range {
    uint32_t first, last;
};

/* Unicode 15: marks and joiners that take no column; East Asian wide and full width (UAX 11). */
static const struct range zero[] = {{0x0300, 0x036f}, {0x0483, 0x0489}, {0x0591, 0x05bd},
                                    {0x064b, 0x065f}, {0x200b, 0x200d}, {0x20d0, 0x20f0},
                                    {0x3099, 0x309a}, {0xfe00, 0xfe0f}, {0xfe20, 0xfe2f}};
static const struct range wide[] = {{0x1100, 0x115f},   {0x2e80, 0x303e},   {0x3041, 0x33ff},
                                    {0x3400, 0x4dbf},   {0x4e00, 0x9fff},   {0xa000, 0xa4cf},
                                    {0xac00, 0xd7a3},   {0xf900, 0xfaff},   {0xfe30, 0xfe4f},
                                    {0xff00, 0xff60},   {0xffe0, 0xffe6},   {0x1f300, 0x1f64f},
                                    {0x1f680, 0x1f6ff}, {0x1f900, 0x1f9ff}, {0x20000, 0x3fffd}};
#define IN(table, c) in_ranges(table, sizeof(table) / sizeof((table)[0]), c)

static bool in_ranges(const struct range *ranges, size_t count, uint32_t c)
{
    for (size_t i = 0; i < count; i++)
        if (c >= ranges[i].first && c <= ranges[i].last)
            return true;
    return false;
}

/* The code point at *text, which moves on; 0xfffd for a byte that starts none. */
static uint32_t next(const char **text)
{
    size_t n = gtm_utf8_len(*text, strnlen(*text, 4));
    uint32_t c = n > 0 ? gtm_utf8_code(*text, n) : 0xfffd;

    *text += n > 0 ? n : 1;
    return c;
}

size_t ctl_width(const char *text)
{
    size_t columns = 0;

    while (*text != 0) {
        uint32_t c = (unsigned char)*text < 0x80 ? (uint32_t)*text++ : next(&text);
        columns += c < 0x80 ? 1 : IN(zero, c) ? 0 : IN(wide, c) ? 2 : 1;
    }
    return columns;
}

void ctl_add_blanks(struct gtm_buf *out, size_t count)
{
    static const char blanks[] = "                ";

    for (; count > strlen(blanks); count -= strlen(blanks))
        gtm_buf_adds(out, blanks);
    gtm_buf_add(out, blanks, count);
}

void ctl_clean(struct gtm_buf *out, const char *text)
{
    gtm_utf8_clean(out, text, strlen(text), false);
}

void ctl_addf(struct gtm_buf *out, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    char *text = gtm_vasprintf(fmt, ap);
    va_end(ap);
    if (text != NULL)
        gtm_utf8_clean(out, text, strlen(text), true);
    out->failed |= text == NULL;
    gtm_free(text);
}

void ctl_line(struct gtm_buf *out, size_t indent, const char *fmt, ...)
{
    size_t limit = ctl_terminal_width();
    struct gtm_buf clean = {0};
    va_list ap;

    va_start(ap, fmt);
    char *text = gtm_vasprintf(fmt, ap);
    va_end(ap);
    ctl_clean(&clean, text != NULL ? text : "");
    ctl_fold(out, clean.data != NULL ? clean.data : "",
             &(struct ctl_fold){.indent = indent < limit / 2 ? indent : 4, .limit = limit});
    gtm_buf_addc(out, '\n');
    out->failed |= clean.failed || text == NULL;
    gtm_free(text);
    gtm_buf_fini(&clean);
}

const char *ctl_join(struct gtm_buf *out, const struct gtm_json *list)
{
    EACH_ITEM(e, list) {
        gtm_buf_adds(out, e == gtm_json_first(list) ? "" : ", ");
        ctl_clean(out, gtm_json_as_str(e) != NULL ? gtm_json_as_str(e) : "?");
    }
    return out->data != NULL ? out->data : "";
}

const char *ctl_size(double bytes, char out[CTL_AGE_BYTES])
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    size_t unit = 0;

    if (bytes < 0)
        return "?";
    for (; bytes >= 1000 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
        bytes /= 1000;
    snprintf(out, CTL_AGE_BYTES, "%.*f %s", unit > 0, bytes, units[unit]);
    return out;
}

void ctl_put_text(const struct gtm_buf *text)
{
    struct gtm_buf clean = {0};
    const struct gtm_buf *out = text;

    if (isatty(STDOUT_FILENO)) {
        gtm_utf8_clean(&clean, text->data, text->len, true);
        out = &clean;
    }
    if (out->len > 0)
        fwrite(out->data, 1, out->len, stdout); /* main checks the stream */
    gtm_buf_fini(&clean);
}

/* ---- times ---- */

const char *ctl_span(int64_t seconds, char out[CTL_AGE_BYTES])
{
    long long s = seconds < 0 ? 0 : (long long)seconds;

    if (s < 60)
        snprintf(out, CTL_AGE_BYTES, "%llds", s);
    else if (s < 3600)
        snprintf(out, CTL_AGE_BYTES, "%lldm%llds", s / 60, s % 60);
    else if (s < 86400)
        snprintf(out, CTL_AGE_BYTES, "%lldh%lldm", s / 3600, s / 60 % 60);
    else
        snprintf(out, CTL_AGE_BYTES, "%lldd%lldh", s / 86400, s / 3600 % 24);
    return out;
}

const char *ctl_took(double seconds, char out[CTL_AGE_BYTES])
{
    if (seconds < 0 || seconds > UINT32_MAX)
        return "?";
    if (seconds >= 60)
        return ctl_span((int64_t)seconds, out);
    if (seconds >= 1)
        snprintf(out, CTL_AGE_BYTES, "%.1f s", seconds);
    else
        snprintf(out, CTL_AGE_BYTES, "%.0f ms", seconds * 1000);
    return out;
}

const char *ctl_age(const char *rfc3339, int64_t now_ms, char out[CTL_AGE_BYTES])
{
    int64_t at_ms;

    if (rfc3339 == NULL || gtm_time_parse(rfc3339, &at_ms) != GTM_OK)
        return "-";
    return ctl_span(now_ms / 1000 - at_ms / 1000, out);
}

const char *ctl_left(const char *rfc3339, int64_t now_ms, char out[CTL_AGE_BYTES])
{
    int64_t at_ms;

    if (rfc3339 == NULL || gtm_time_parse(rfc3339, &at_ms) != GTM_OK)
        return "-";
    int64_t left = at_ms / 1000 - now_ms / 1000;
    return left > 0 ? ctl_span(left, out) : "over";
}

/* ---- colours ---- */

const char *ctl_colour(const struct ctl *ctl, const char *word)
{
    static const struct {
        const char *word, *code;
    } colours[] = {{"up", "\033[32m"},
                   {"down", "\033[31m"},
                   {"missing", "\033[31m"},
                   {"critical", "\033[31m"},
                   {"degraded", "\033[33m"},
                   {"drain", "\033[33m"},
                   {"warning", "\033[33m"},
                   {"mixed", "\033[33m"},
                   {"error", "\033[31m"},
                   {"unknown", "\033[36m"},
                   {"note", "\033[36m"},
                   {"expired", "\033[31m"},
                   {"waiting", "\033[33m"},
                   {"blocked", "\033[31m"},
                   {"silent", "\033[31m"},
                   {"never", "\033[31m"},
                   {"stalled", "\033[31m"},
                   {"stopped", "\033[31m"},
                   {"PARKED", "\033[31m"},
                   {"UNREADABLE", "\033[31m"},
                   {"warned", "\033[33m"},
                   {"overridden", "\033[33m"},
                   {"WAITING", "\033[33m"},
                   {"ABORTED", "\033[33m"},
                   {"ok", "\033[32m"},
                   {"expiring", "\033[33m"},
                   {"DONE", "\033[32m"},
                   {"green", "\033[32m"},
                   {"red", "\033[31m"},
                   {"stands", "\033[31m"},
                   {"stuck", "\033[31m"},
                   {"fits", "\033[32m"},
                   {"short", "\033[31m"},
                   {"PASS", "\033[32m"},
                   {"FAIL", "\033[31m"},
                   {"INCONCLUSIVE", "\033[33m"},
                   {"PRECHECK_FAILED", "\033[31m"},
                   {"CAPACITY_FAILED", "\033[31m"},
                   {"MISSED", "\033[31m"},
                   {"FAILED", "\033[31m"},
                   {"CHANGED", "\033[31m"},
                   {"VOID", "\033[31m"},
                   {"overdue", "\033[33m"}};

    for (size_t i = 0; ctl->colour && word != NULL && i < sizeof(colours) / sizeof(colours[0]); i++)
        if (strcmp(word, colours[i].word) == 0)
            return colours[i].code;
    return "";
}

void ctl_add_word(const struct ctl *ctl, struct gtm_buf *out, const char *word)
{
    const char *colour = ctl_colour(ctl, word);

    gtm_buf_adds(out, colour);
    ctl_clean(out, word);
    gtm_buf_adds(out, colour[0] != 0 ? "\033[0m" : "");
}

void ctl_put_stderr(struct gtm_buf *out)
{
    fputs(out->data != NULL ? out->data : "", stderr);
    gtm_buf_fini(out);
}

int ctl_put(struct gtm_buf *out)
{
    bool failed = out->failed;

    if (!failed && out->len > 0)
        fwrite(out->data, 1, out->len, stdout); /* main checks the stream */
    gtm_buf_fini(out);
    if (failed)
        ctl_error("out of memory");
    return failed ? CTL_FAILED : CTL_OK;
}
