/* SPDX-License-Identifier: Apache-2.0
 *
 * What is made of a comparison: text for people, and the question whether it deletes too much. See
 * intent_diff.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/revision/intent_diff.h"

#include <inttypes.h>
#include <string.h>

#define MASS_PERCENT 30
#define MASS_COUNT   10
#define FEW          5 /* fewer records or endpoints are a day's work */

bool gtm_intent_diff_hurts(const struct gtm_json *diff)
{
    const struct gtm_json *one;
    for (one = gtm_json_first(gtm_json_get(diff, "kinds")); one; one = gtm_json_next(one))
        if (gtm_json_i64(one, "changed", 0) || gtm_json_i64(one, "removed", 0))
            return true;
    for (one = gtm_json_first(gtm_json_get(diff, "files")); one; one = gtm_json_next(one))
        if (gtm_json_i64(one, "removed", 0) || !gtm_json_is(one, "change", "added"))
            return true;
    return false;
}

static bool is_mass(int64_t removed, int64_t before, bool many)
{
    if (!many && removed > MASS_COUNT)
        return true;
    return removed * 100 > before * MASS_PERCENT && (removed > 1 || removed == before);
}

bool gtm_intent_mass_records(size_t removed, size_t before)
{
    return removed > 1 && is_mass((int64_t)removed, (int64_t)before, true) &&
           (removed >= FEW || removed == before);
}

static void add_few(struct gtm_json *list, const struct gtm_json *one, const char *what,
                    const char *of)
{
    int64_t removed = gtm_json_i64(one, "removed", 0), before = gtm_json_i64(one, "before", 0);
    if (removed <= 0 || !gtm_intent_mass_records((size_t)removed, (size_t)before))
        return;
    char *text = gtm_asprintf("%" PRId64 " of %" PRId64 " %s%s%s", removed, before, what,
                              of ? " of " : "", of ? of : "");
    gtm_json_append_str(list, text);
    gtm_free(text);
}

static bool has_soa(const struct gtm_json *lines)
{
    for (const struct gtm_json *one = gtm_json_first(lines); gtm_json_as_str(one);
         one = gtm_json_next(one))
        if (strstr(gtm_json_as_str(one), " SOA ") || strstr(gtm_json_as_str(one), "\tSOA\t"))
            return true;
    return false;
}

static void add_mass(struct gtm_json *list, const struct gtm_json *one, const char *what, bool many)
{
    int64_t removed = gtm_json_i64(one, "removed", 0), before = gtm_json_i64(one, "before", 0);
    /* A raised serial deletes nothing, and would tip a small zone over the limit. */
    if (has_soa(gtm_json_get(one, "lines_removed")) && has_soa(gtm_json_get(one, "lines_added")))
        removed--;
    if (removed == 0 || !is_mass(removed, before, many))
        return;
    char *text = gtm_asprintf("%" PRId64 " of %" PRId64 " %s", removed, before, what);
    gtm_json_append_str(list, text);
    gtm_free(text);
}

struct gtm_json *gtm_intent_diff_mass(const struct gtm_json *diff)
{
    struct gtm_json *list = gtm_json_array();
    const struct gtm_json *one;
    for (one = gtm_json_first(gtm_json_get(diff, "kinds")); one; one = gtm_json_next(one)) {
        const char *kind = gtm_json_str(one, "kind", "");
        if (strcmp(kind, "names") == 0)
            add_few(list, one, kind, NULL);
        else if (strcmp(kind, "rollout") != 0) /* without it there are the defaults */
            add_mass(list, one, kind, false);
    }
    add_few(list, gtm_json_get(diff, "endpoints"), "endpoints", "pools that stay");
    for (one = gtm_json_first(gtm_json_get(diff, "files")); one; one = gtm_json_next(one)) {
        const struct gtm_json *records = gtm_json_get(one, "records");
        if (records) {
            add_few(list, records, "records", gtm_json_str(one, "name", ""));
            continue;
        }
        char *what = gtm_asprintf("lines of %s", gtm_json_str(one, "name", ""));
        if (gtm_json_is(one, "change", "changed"))
            add_mass(list, one, what ? what : "lines", true);
        gtm_free(what);
    }
    return list;
}

/* --- text --- */

static char sign_of(const char *change)
{
    return *change == 'a' ? '+' : *change == 'r' ? '-' : '~';
}

static void add_object(struct gtm_buf *out, const struct gtm_json *object)
{
    const char *kind = gtm_json_str(object, "kind", "?"), *name = gtm_json_str(object, "name", "?");
    bool section = strcmp(kind, name) == 0;
    gtm_buf_addf(out, "%c %s%s%s\n", sign_of(gtm_json_str(object, "change", "?")), kind,
                 section ? "" : " ", section ? "" : name);
    EACH_ITEM(f, gtm_json_get(object, "fields"))
        gtm_buf_addf(out, "    %s: %s → %s\n", gtm_json_str(f, "path", "?"),
                     gtm_json_str(f, "before", "(none)"), gtm_json_str(f, "after", "(none)"));
    int64_t more = gtm_json_i64(object, "fields_more", 0);
    if (more)
        gtm_buf_addf(out, "    … and %" PRId64 " more\n", more);
}

static void add_lines(struct gtm_buf *out, const struct gtm_json *file, const char *key, char sign,
                      int64_t count)
{
    int64_t shown = 0;
    for (const struct gtm_json *l = gtm_json_first(gtm_json_get(file, key)); l;
         l = gtm_json_next(l), shown++)
        gtm_buf_addf(out, "    %c %s\n", sign, gtm_json_as_str(l) ? gtm_json_as_str(l) : "");
    if (count > shown)
        gtm_buf_addf(out, "    %c … and %" PRId64 " more\n", sign, count - shown);
}

static void add_file(struct gtm_buf *out, const struct gtm_json *file)
{
    int64_t added = gtm_json_i64(file, "added", 0), removed = gtm_json_i64(file, "removed", 0);
    gtm_buf_addf(out, "%c file %s: %" PRId64 " lines added, %" PRId64 " removed\n",
                 sign_of(gtm_json_str(file, "change", "?")), gtm_json_str(file, "name", "?"), added,
                 removed);
    if (gtm_json_bool(file, "reordered", false))
        gtm_buf_adds(out,
                     "    lines have moved; a record changes if it moved past $ORIGIN or $TTL\n");
    add_lines(out, file, "lines_removed", '-', removed);
    add_lines(out, file, "lines_added", '+', added);
}

void gtm_intent_diff_text(const struct gtm_json *diff, struct gtm_buf *out)
{
    const struct gtm_json *one;
    size_t start = out->len;
    for (one = gtm_json_first(gtm_json_get(diff, "objects")); one; one = gtm_json_next(one))
        add_object(out, one);
    int64_t more = gtm_json_i64(diff, "objects_more", 0);
    if (more)
        gtm_buf_addf(out, "… and %" PRId64 " more objects\n", more);
    for (one = gtm_json_first(gtm_json_get(diff, "files")); one; one = gtm_json_next(one))
        add_file(out, one);
    for (one = gtm_json_first(gtm_json_get(diff, "kinds")); one; one = gtm_json_next(one))
        gtm_buf_addf(out, "%s: %" PRId64 " added, %" PRId64 " changed, %" PRId64 " removed\n",
                     gtm_json_str(one, "kind", "?"), gtm_json_i64(one, "added", 0),
                     gtm_json_i64(one, "changed", 0), gtm_json_i64(one, "removed", 0));
    if (out->len == start)
        gtm_buf_adds(out, gtm_json_bool(diff, "changed", false)
                              ? "only comments, layout or the order of objects differ\n"
                              : "no differences\n");
}
