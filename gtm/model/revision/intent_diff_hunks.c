/* SPDX-License-Identifier: Apache-2.0
 *
 * Changed lines in their places, with those around them: Myers, "An O(ND) difference algorithm and
 * its variations" (1986), over hashes of lines. What begins and ends alike is set aside first. The
 * search is bounded: beyond that the result is still a true way from one text to the other, but not
 * the shortest. See intent_diff.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/intent_diff_int.h"
#include "gtm/model/revision/manifest.h"

#include <stdint.h>
#include <string.h>

#define EDITS   1024 /* of one round */
#define ROUNDS  8
#define CONTEXT 3
#define NONE    (-1)

struct line {
    uint64_t hash;
    uint32_t at, len; /* without its end */
    bool changed;     /* the other side does not have it here */
};
struct side {
    const char *text;
    struct line *lines;
    int32_t from, to; /* what is not settled yet */
    int32_t count;
};

static bool split(const struct gtm_intent_text *file, struct side *ret)
{
    size_t len = file ? file->len : 0, count = 1;
    for (size_t i = 0; i < len; i++)
        count += file->text[i] == '\n';
    *ret = (struct side){.text = file ? file->text : ""};
    ret->lines = len <= GTM_MANIFEST_FILE_MAX ? gtm_calloc(count, sizeof(*ret->lines)) : NULL;
    for (size_t at = 0; ret->lines && at < len;) {
        const char *end = memchr(ret->text + at, '\n', len - at);
        size_t bytes = end ? (size_t)(end - ret->text) - at : len - at;
        ret->lines[ret->count++] = (struct line){gtm__diff_hash(ret->text + at, bytes),
                                                 (uint32_t)at, (uint32_t)bytes, false};
        at += bytes + 1;
    }
    ret->to = ret->count;
    return ret->lines != NULL;
}

/* --- which lines --- */

/* reach has a row for each number of edits d: by diagonal k = x - y, the furthest x, or NONE. */
static int32_t *row(int32_t *reach, int32_t d)
{
    return reach + (ptrdiff_t)d * d + d;
}

/* Where edit d leads on diagonal k within n by m lines, or NONE. *ret_adds: it is a line of b. */
static int32_t step(int32_t *reach, int32_t d, int32_t k, int32_t n, int32_t m, bool *ret_adds)
{
    int32_t adds = k < d ? row(reach, d - 1)[k + 1] : NONE;
    int32_t removes = k > -d ? row(reach, d - 1)[k - 1] : NONE;
    adds = adds != NONE && adds - k <= m ? adds : NONE;
    removes = removes != NONE && removes < n ? removes + 1 : NONE;
    *ret_adds = adds >= removes;
    return *ret_adds ? adds : removes;
}

/* Settles as much as EDITS edits reach. */
static void round_of(struct side *a, struct side *b, int32_t *reach)
{
    struct line *xs = a->lines + a->from, *ys = b->lines + b->from;
    int32_t n = a->to - a->from, m = b->to - b->from, best = NONE, best_d = 0, best_k = 0;
    bool adds = false;
    for (int32_t d = 0; d <= EDITS && best < n + m; d++) {
        for (int32_t k = -d; k <= d; k += 2) {
            int32_t x = d == 0 ? 0 : step(reach, d, k, n, m, &adds);
            while (x != NONE && x < n && x - k < m && xs[x].hash == ys[x - k].hash)
                x++;
            row(reach, d)[k] = x;
            if (x != NONE && 2 * x - k > best) {
                best = 2 * x - k;
                best_d = d;
                best_k = k;
            }
        }
    }
    a->from += row(reach, best_d)[best_k];
    b->from += row(reach, best_d)[best_k] - best_k;
    for (int32_t d = best_d, k = best_k; d > 0; d--) {
        int32_t x = step(reach, d, k, n, m, &adds);
        (adds ? &ys[x - k - 1] : &xs[x - 1])->changed = true;
        k += adds ? 1 : -1;
    }
}

static bool both_open(const struct side *a, const struct side *b)
{
    return a->from < a->to && b->from < b->to;
}

static void mark(struct side *a, struct side *b, int32_t *reach)
{
    while (both_open(a, b) && a->lines[a->from].hash == b->lines[b->from].hash) {
        a->from++;
        b->from++;
    }
    while (both_open(a, b) && a->lines[a->to - 1].hash == b->lines[b->to - 1].hash) {
        a->to--;
        b->to--;
    }
    for (int i = 0; i < ROUNDS && both_open(a, b); i++)
        round_of(a, b, reach);
    for (int32_t i = a->from; i < a->to; i++)
        a->lines[i].changed = true;
    for (int32_t i = b->from; i < b->to; i++)
        b->lines[i].changed = true;
}

/* --- telling them --- */

struct telling {
    struct gtm_json *list;
    size_t room;
    int64_t more; /* changed lines that had none */
};

static void tell(struct telling *t, const char *sign, const struct side *side, int32_t i)
{
    char from[GTM__DIFF_SHOWN_BYTES], text[GTM_DIFF_LINE_BYTES + sizeof("…")];
    size_t cut = 0, bytes;
    if (t->room == 0) {
        t->more += side->lines[i].changed;
        return;
    }
    t->room--;
    size_t len = gtm__diff_shown(side->text + side->lines[i].at, side->lines[i].len, from);
    len -= len > 0 && from[len - 1] == '\r';
    while (cut < len && (bytes = gtm_utf8_len(from + cut, len - cut)) > 0 &&
           cut + bytes <= GTM_DIFF_LINE_BYTES)
        cut += bytes;
    memcpy(text, from, cut);
    memcpy(text + cut, cut < len ? "…" : "", cut < len ? sizeof("…") : 1);
    struct gtm_json *one = gtm_json_append_object(t->list);
    gtm_json_add_str(one, "sign", sign);
    gtm_json_add_i64(one, "number", i + 1);
    gtm_json_add_str(one, "text", text);
}

static void tell_all(struct telling *t, const struct side *a, const struct side *b)
{
    for (int32_t x = 0, y = 0; x < a->count || y < b->count;) {
        bool first = x == 0 && y == 0;
        int32_t same = 0;
        while (x + same < a->count && y + same < b->count && !a->lines[x + same].changed &&
               !b->lines[y + same].changed)
            same++;
        bool last = x + same == a->count && y + same == b->count;
        for (int32_t i = 0; i < same; i++)
            if ((!first && i < CONTEXT) || (!last && i >= same - CONTEXT))
                tell(t, " ", b, y + i);
        for (x += same; x < a->count && a->lines[x].changed; x++)
            tell(t, "-", a, x);
        for (y += same; y < b->count && b->lines[y].changed; y++)
            tell(t, "+", b, y);
    }
}

void gtm__diff_hunks(struct gtm_json *file, const struct gtm_intent_text *before,
                     const struct gtm_intent_text *after, size_t *room)
{
    struct side a = {0}, b = {0};
    size_t most = *room < GTM_DIFF_HUNKS_FILE_MAX ? *room : GTM_DIFF_HUNKS_FILE_MAX;
    struct telling t = {.list = gtm_json_add_array(file, "lines"), .room = most};
    int32_t *reach = gtm_malloc(sizeof(*reach) * (EDITS + 1) * (EDITS + 1));
    if (reach && split(before, &a) && split(after, &b)) {
        mark(&a, &b, reach);
        tell_all(&t, &a, &b);
        gtm_json_add_i64(file, "lines_more", t.more);
    } else {
        gtm_json_add(file, "lines_more", NULL); /* out of memory: the whole is incomplete */
    }
    *room -= most - t.room;
    gtm_free(reach);
    gtm_free(a.lines);
    gtm_free(b.lines);
}
