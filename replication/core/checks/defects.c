/* SPDX-License-Identifier: Apache-2.0
 *
 * See defects.h. `details` holds texts one after the other, each beginning with its kind plus one.
 */
#include "replication/core/checks/defects.h"

#include <stdio.h>
#include <string.h>

#define CUT              "..."
#define DETAIL_MIN_BYTES 32

static_assert(REPL_DEFECTS <= 3 * 64, "a kind needs a bit, and a byte of `details`");

enum repl_defect repl_defect_find(const char *name)
{
    enum repl_defect kind = 0;
    while (kind < REPL_DEFECTS && strcmp(repl_defect_kinds[kind].name, name) != 0)
        kind++;
    return kind;
}

/* Where its detail is, else the end of all. */
static size_t detail_offset(const struct repl_defects *defects, enum repl_defect kind)
{
    size_t at = 0;
    while (defects->details[at] && defects->details[at] != (char)(kind + 1))
        at += strlen(defects->details + at) + 1;
    return at;
}

const char *repl_defect_detail(const struct repl_defects *defects, enum repl_defect kind)
{
    const char *at = defects->details + detail_offset(defects, kind);
    return *at ? at + 1 : at;
}

/* Ends a text that fills `bytes` or more, between two characters. */
static void truncate_text(char *text, size_t bytes)
{
    size_t len = bytes - sizeof(CUT);
    while (len && (text[len] & 0xC0) == 0x80)
        len--;
    memcpy(text + len, CUT, sizeof(CUT));
}

void repl_defect_add(struct repl_defects *defects, enum repl_defect kind, const char *detail)
{
    char text[REPL_DETAIL_BYTES];
    const char *old = repl_defect_detail(defects, kind);
    defects->kinds[kind / 64] |= UINT64_C(1) << kind % 64;
    size_t at = detail_offset(defects, kind), end = detail_offset(defects, REPL_DEFECTS);
    size_t old_bytes = *old ? strlen(old) + 2 : 0,
           left = sizeof(defects->details) - end + old_bytes;
    if (!*detail || left < sizeof(CUT) + 2)
        return;
    size_t space = left - 2 < sizeof(text) ? left - 2 : sizeof(text);
    if ((size_t)snprintf(text, space, "%s%s%s", old, *old ? ", " : "", detail) >= space)
        truncate_text(text, space);
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7F)
            *c = ' ';
    end -= old_bytes;
    memmove(defects->details + at, defects->details + at + old_bytes, end - at);
    memset(defects->details + end, 0, left);
    defects->details[end] = (char)(kind + 1);
    memcpy(defects->details + end + 1, text, strlen(text) + 1);
}

void repl_defects_add_all(struct repl_defects *defects, const struct repl_defects *more)
{
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
        if (repl_defect_has(more, kind))
            repl_defect_add(defects, kind, repl_defect_detail(more, kind));
}

bool repl_defect_accepted(const struct repl_defects *defects, enum repl_defect kind)
{
    const char *name = repl_defect_kinds[kind].name;
    for (const char *at = defects->accepted; *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        if (len == strlen(name) && strncmp(at, name, len) == 0)
            return true;
        at += len;
    }
    return false;
}

const char *repl_defect_text(const struct repl_defects *defects, enum repl_defect kind,
                             char out[REPL_DEFECT_BYTES])
{
    const char *detail = repl_defect_detail(defects, kind);
    snprintf(out, REPL_DEFECT_BYTES, "%.90s%s%.*s", repl_defect_kinds[kind].found,
             *detail ? " " : "", REPL_DETAIL_BYTES, detail);
    return out;
}

enum repl_defect repl_defects_restart_reason(const struct repl_defects *defects)
{
    return repl_defect_has(defects, REPL_DEFECT_OLD_PROGRAM)       ? REPL_DEFECT_OLD_PROGRAM
           : repl_defect_has(defects, REPL_DEFECT_PENDING_RESTART) ? REPL_DEFECT_PENDING_RESTART
           : repl_defect_has(defects, REPL_DEFECT_HINTS_PENDING)   ? REPL_DEFECT_HINTS_PENDING
           : repl_defect_has(defects, REPL_DEFECT_TLS_PENDING)     ? REPL_DEFECT_TLS_PENDING
           : repl_defect_has(defects, REPL_DEFECT_OUTSIDE_UNIT)    ? REPL_DEFECT_OUTSIDE_UNIT
                                                                   : REPL_DEFECTS;
}

/* Each kind is named before any says its cost, or all of its detail. */
static size_t list_kinds(const struct repl_defects *defects, bool losses, size_t most, char *out,
                         size_t bytes)
{
    size_t len = 0;
    out[0] = '\0';
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS && len < bytes; kind++) {
        const struct repl_defect_kind *row = &repl_defect_kinds[kind];
        char detail[REPL_DETAIL_BYTES];
        size_t fits = most < sizeof(detail) ? most : sizeof(detail);
        bool costs = !losses && most > sizeof(detail);
        if (!repl_defect_has(defects, kind))
            continue;
        if ((size_t)snprintf(detail, fits, "%s", repl_defect_detail(defects, kind)) >= fits)
            truncate_text(detail, fits);
        len += (size_t)snprintf(out + len, bytes - len, "%s%s%s%s%s%s", len ? "; " : "",
                                losses ? row->lost : row->found, *detail ? " " : "", detail,
                                costs ? ": " : "", costs ? row->cost : "");
    }
    return len;
}

static void fit_kinds(const struct repl_defects *defects, bool losses, char *out, size_t bytes)
{
    for (size_t most = (size_t)2 * REPL_DETAIL_BYTES; most >= DETAIL_MIN_BYTES; most /= 2)
        if (list_kinds(defects, losses, most, out, bytes) < bytes)
            return;
    truncate_text(out, bytes);
}

void repl_defects_summary(const struct repl_defects *defects, char *out, size_t bytes)
{
    fit_kinds(defects, false, out, bytes);
}

void repl_defects_losses_text(const struct repl_defects *defects, char *out, size_t bytes)
{
    fit_kinds(defects, true, out, bytes);
}

/* --- in a report: {"fsync": "", "cascade": "pg-x"} --- */

static_assert(offsetof(struct repl_defects, kinds) == 0, "its codec takes it for the whole");

static void print_kinds(struct gtm_json *object, const struct gtm_codec_field *field,
                        const void *at, const void *ctx)
{
    (void)ctx;
    struct gtm_json *all = gtm_json_add_object(object, field->key);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
        if (repl_defect_has(at, kind))
            gtm_json_add_str(all, repl_defect_kinds[kind].name, repl_defect_detail(at, kind));
}

static int parse_kinds(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                       const void *ctx, struct gtm_error *err)
{
    (void)field, (void)ctx;
    if (gtm_json_type(value) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "is no object");
    EACH_ITEM(one, value) {
        enum repl_defect kind = repl_defect_find(gtm_json_key(one));
        const char *detail = gtm_json_as_str(one);
        if (kind < REPL_DEFECTS)
            repl_defect_add(at, kind, detail ? detail : "");
    }
    return GTM_OK;
}

static const struct gtm_codec_kind kinds_kind = {print_kinds, parse_kinds, false};

const struct gtm_codec_field repl_defects_fields[] = {
    {GTM_CODEC(repl_defects, kinds, kinds_kind)},
    {GTM_CODEC(repl_defects, accepted, gtm_codec_text)},
    {GTM_CODEC(repl_defects, archive_holes, gtm_codec_number)},
    {GTM_CODEC(repl_defects, version, gtm_codec_number)},
    {GTM_CODEC(repl_defects, archives, gtm_codec_bool)},
    {GTM_CODEC(repl_defects, fetches, gtm_codec_bool)},
    {GTM_CODEC(repl_defects, tls, gtm_codec_bool)},
    {GTM_CODEC(repl_defects, profile, gtm_codec_text)},
    {GTM_CODEC(repl_defects, restores, gtm_codec_bool)},
    {GTM_CODEC(repl_defects, checked, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_defects, parity, repl_parity_fields)},
    {0},
};
