/* SPDX-License-Identifier: Apache-2.0
 *
 * See defects.h. `details` holds texts one after the other, each beginning with its kind plus one.
 */
#include "replication/core/flaws.h"

#include <stdio.h>
#include <string.h>

#define CUT              "..."
#define DETAIL_MIN_BYTES 32

_Static_assert(REPL_FLAWS < 127, "a kind plus one must fit into a char of `details`");

enum repl_flaw repl_flaw_find(const char *word)
{
    enum repl_flaw kind = 0;
    while (kind < REPL_FLAWS && strcmp(repl_flaw_kinds[kind].word, word) != 0)
        kind++;
    return kind;
}

/* Where its detail is, else the end of all. */
static size_t place_of(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    size_t at = 0;
    while (flaws->details[at] && flaws->details[at] != (char)(kind + 1))
        at += strlen(flaws->details + at) + 1;
    return at;
}

const char *repl_flaw_detail(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    const char *at = flaws->details + place_of(flaws, kind);
    return *at ? at + 1 : at;
}

/* Ends a text that fills `bytes` or more, between two characters. */
static void cut(char *text, size_t bytes)
{
    size_t len = bytes - sizeof(CUT);
    while (len && (text[len] & 0xC0) == 0x80)
        len--;
    memcpy(text + len, CUT, sizeof(CUT));
}

void repl_flaw_add(struct repl_flaws *flaws, enum repl_flaw kind, const char *detail)
{
    char text[REPL_DETAIL_BYTES];
    const char *old = repl_flaw_detail(flaws, kind);
    flaws->kinds[kind / 64] |= UINT64_C(1) << kind % 64;
    size_t at = place_of(flaws, kind), end = place_of(flaws, REPL_FLAWS);
    size_t old_bytes = *old ? strlen(old) + 2 : 0, left = sizeof(flaws->details) - end + old_bytes;
    if (!*detail || left < sizeof(CUT) + 2)
        return;
    size_t room = left - 2 < sizeof(text) ? left - 2 : sizeof(text);
    if ((size_t)snprintf(text, room, "%s%s%s", old, *old ? ", " : "", detail) >= room)
        cut(text, room);
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7F)
            *c = ' ';
    end -= old_bytes;
    memmove(flaws->details + at, flaws->details + at + old_bytes, end - at);
    memset(flaws->details + end, 0, left);
    flaws->details[end] = (char)(kind + 1);
    memcpy(flaws->details + end + 1, text, strlen(text) + 1);
}

void repl_flaws_add_all(struct repl_flaws *flaws, const struct repl_flaws *more)
{
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (repl_flaw_has(more, kind))
            repl_flaw_add(flaws, kind, repl_flaw_detail(more, kind));
}

bool repl_flaw_accepted(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    const char *word = repl_flaw_kinds[kind].word;
    for (const char *at = flaws->accepted; *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        if (len == strlen(word) && strncmp(at, word, len) == 0)
            return true;
        at += len;
    }
    return false;
}

const char *repl_flaw_found(const struct repl_flaws *flaws, enum repl_flaw kind,
                            char out[REPL_FOUND_BYTES])
{
    const char *detail = repl_flaw_detail(flaws, kind);
    snprintf(out, REPL_FOUND_BYTES, "%.90s%s%.*s", repl_flaw_kinds[kind].found, *detail ? " " : "",
             REPL_DETAIL_BYTES, detail);
    return out;
}

enum repl_flaw repl_flaws_restart_reason(const struct repl_flaws *flaws)
{
    return repl_flaw_has(flaws, REPL_FLAW_OLD_PROGRAM)       ? REPL_FLAW_OLD_PROGRAM
           : repl_flaw_has(flaws, REPL_FLAW_PENDING_RESTART) ? REPL_FLAW_PENDING_RESTART
           : repl_flaw_has(flaws, REPL_FLAW_HINTS_PENDING)   ? REPL_FLAW_HINTS_PENDING
           : repl_flaw_has(flaws, REPL_FLAW_OUTSIDE_UNIT)    ? REPL_FLAW_OUTSIDE_UNIT
                                                             : REPL_FLAWS;
}

/* Each kind is named before any says its cost, or all of its detail. */
static size_t list_kinds(const struct repl_flaws *flaws, bool losses, size_t most, char *out,
                         size_t bytes)
{
    size_t len = 0;
    out[0] = '\0';
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS && len < bytes; kind++) {
        const struct repl_flaw_kind *row = &repl_flaw_kinds[kind];
        char detail[REPL_DETAIL_BYTES];
        size_t fits = most < sizeof(detail) ? most : sizeof(detail);
        bool costs = !losses && most > sizeof(detail);
        if (!repl_flaw_has(flaws, kind))
            continue;
        if ((size_t)snprintf(detail, fits, "%s", repl_flaw_detail(flaws, kind)) >= fits)
            cut(detail, fits);
        len += (size_t)snprintf(out + len, bytes - len, "%s%s%s%s%s%s", len ? "; " : "",
                                losses ? row->lost : row->found, *detail ? " " : "", detail,
                                costs ? ": " : "", costs ? row->cost : "");
    }
    return len;
}

static void fit_kinds(const struct repl_flaws *flaws, bool losses, char *out, size_t bytes)
{
    for (size_t most = (size_t)2 * REPL_DETAIL_BYTES; most >= DETAIL_MIN_BYTES; most /= 2)
        if (list_kinds(flaws, losses, most, out, bytes) < bytes)
            return;
    cut(out, bytes);
}

void repl_flaws_advise(const struct repl_flaws *flaws, char *out, size_t bytes)
{
    fit_kinds(flaws, false, out, bytes);
}

void repl_flaws_name_losses(const struct repl_flaws *flaws, char *out, size_t bytes)
{
    fit_kinds(flaws, true, out, bytes);
}

/* --- in a report: {"fsync": "", "cascade": "pg-x"} --- */

_Static_assert(offsetof(struct repl_flaws, kinds) == 0, "its codec takes it for the whole");

static void print_kinds(struct gtm_json *object, const struct gtm_codec_field *field,
                        const void *at, const void *ctx)
{
    (void)ctx;
    struct gtm_json *all = gtm_json_add_object(object, field->key);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (repl_flaw_has(at, kind))
            gtm_json_add_str(all, repl_flaw_kinds[kind].word, repl_flaw_detail(at, kind));
}

static int parse_kinds(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                       const void *ctx, struct gtm_error *err)
{
    (void)field, (void)ctx;
    if (gtm_json_type(value) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "is no object");
    for (const struct gtm_json *one = gtm_json_first(value); one; one = gtm_json_next(one)) {
        enum repl_flaw kind = repl_flaw_find(gtm_json_key(one));
        const char *detail = gtm_json_as_str(one);
        if (kind < REPL_FLAWS)
            repl_flaw_add(at, kind, detail ? detail : "");
    }
    return GTM_OK;
}

static const struct gtm_codec_kind kinds_kind = {print_kinds, parse_kinds, false};

const struct gtm_codec_field repl_flaws_fields[] = {
    {GTM_CODEC(repl_flaws, kinds, kinds_kind)},
    {GTM_CODEC(repl_flaws, accepted, gtm_codec_text)},
    {GTM_CODEC(repl_flaws, archive_holes, gtm_codec_number)},
    {GTM_CODEC(repl_flaws, version, gtm_codec_number)},
    {GTM_CODEC(repl_flaws, archives, gtm_codec_bool)},
    {GTM_CODEC(repl_flaws, fetches, gtm_codec_bool)},
    {GTM_CODEC(repl_flaws, tls, gtm_codec_bool)},
    {GTM_CODEC(repl_flaws, profile, gtm_codec_text)},
    {GTM_CODEC(repl_flaws, restores, gtm_codec_bool)},
    {GTM_CODEC(repl_flaws, checked, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_flaws, parity, repl_parity_fields)},
    {0},
};
