/* SPDX-License-Identifier: Apache-2.0
 *
 * A book as JSON, and how two become one. See book.h.
 */
#include "gtm/monitoring/alerts/book.h"

#include "gtm/base/mem.h"
#include "gtm/model/codec.h"

#include <string.h>

#define TIME_MAX_MS       INT64_C(253402300799000) /* the end of 9999 */
#define MEMBERS_MAX_BYTES ((size_t)GTM_PROBLEMS_MAX * GTM_ALERT_ID_BYTES)

/* A text that was read goes into a book through ALERT_COPY, which removes control characters. */
#define TEXT(type, member) GTM_CODEC(type, member, gtm_codec_text), .lenient = true
#define TIME(type, key, member) \
    GTM_CODEC_AS(key, type, member, gtm_codec_integer), .max = TIME_MAX_MS, .lenient = true

/* "members" and "told" follow these. */
static const struct gtm_codec_field alert_fields[] = {
    {GTM_CODEC(alert, id, gtm_codec_name), .required = true},
    {TEXT(alert, name)},
    {TEXT(alert, subject)},
    {GTM_CODEC_WORD(alert, severity, alert_severity_words), .required = true},
    {TIME(alert, "since", since_ms)},
    {TIME(alert, "ended", ended_ms)},
    {TIME(alert, "after", after_ms)},
    {TIME(alert, "acked", acked_ms)},
    {TEXT(alert, acked_by)},
    {TEXT(alert, acked_why)},
    {TIME(alert, "changed", changed_ms)},
    {TEXT(alert, keeper)},
    {TEXT(alert, title)},
    {TEXT(alert, detail)},
    {TEXT(alert, hint)},
    {TEXT(alert, nodes)},
    {TEXT(alert, cause)},
    {0},
};

static const struct gtm_codec_field told_fields[] = {
    {GTM_CODEC(alert_told, level, gtm_codec_number), .lenient = true},
    {TIME(alert_told, "fired", fired_ms)},
    {TIME(alert_told, "calmed", calmed_ms)},
    {0},
};

static const struct gtm_codec_field silence_fields[] = {
    {TEXT(alert_silence, name)},
    {TEXT(alert_silence, subject)},
    {TIME(alert_silence, "until", until_ms)},
    {TEXT(alert_silence, who)},
    {TEXT(alert_silence, why)},
    {TIME(alert_silence, "changed", changed_ms)},
    {0},
};

/* --- writing --- */

static void add_alert(struct gtm_json *list, const struct alert *a, bool brief)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_codec_add(one, alert_fields, a, NULL);
    if (brief)
        gtm_json_without(gtm_json_without(one, "detail"), "hint");
    if (a->members)
        gtm_json_add_str(one, "members", a->ended_ms ? "" : a->members);
    struct gtm_json *told = gtm_json_add_object(one, "told");
    for (size_t i = 0; i < a->told_count; i++) {
        const struct alert_told *t = &a->told[i];
        if (t->level || t->calmed_ms)
            gtm_codec_add(gtm_json_add_object(told, t->receiver), told_fields, t, NULL);
    }
}

static void add_silence(struct gtm_json *list, const struct alert_silence *s)
{
    gtm_codec_add(gtm_json_append_object(list), silence_fields, s, NULL);
}

struct gtm_json *alert_book_json(const struct alert_book *book, bool brief)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    struct gtm_json *alerts = gtm_json_add_array(root, "alerts");
    for (size_t i = 0; i < book->count; i++)
        add_alert(alerts, book->alerts[i], brief);
    struct gtm_json *silences = gtm_json_add_array(root, "silences");
    for (size_t i = 0; i < book->silences_count; i++)
        add_silence(silences, &book->silences[i]);
    return root;
}

struct gtm_json *alert_book_part(const struct alert *alert, const struct alert_silence *silence)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    if (alert)
        add_alert(gtm_json_add_array(root, "alerts"), alert, false);
    else
        add_silence(gtm_json_add_array(root, "silences"), silence);
    return root;
}

/* --- merging --- */

static bool is_id(const char *text)
{
    return strlen(text) == GTM_ALERT_ID_BYTES - 1 &&
           strspn(text, "0123456789abcdef") == GTM_ALERT_ID_BYTES - 1;
}

/* The same thing may go wrong again and again. Above 0: theirs is of a later time than ours; 0: of
 * the same, perhaps begun by two nodes that could not hear each other. */
static int compare_times(const struct alert *ours, const struct alert *theirs)
{
    if (ours->ended_ms && theirs->since_ms > ours->ended_ms)
        return 1;
    if (theirs->ended_ms && ours->since_ms > theirs->ended_ms)
        return -1;
    return theirs->after_ms > ours->after_ms ? 1 : theirs->after_ms < ours->after_ms ? -1 : 0;
}

static bool merge_texts(struct alert *a, const struct alert *theirs, const struct gtm_json *one)
{
    const char *members = gtm_json_str(one, "members", NULL);
    char keeper[ALERT_NAME_BYTES];
    ALERT_COPY(keeper, theirs->keeper);
    if (theirs->changed_ms < a->changed_ms ||
        (theirs->changed_ms == a->changed_ms && strcmp(keeper, a->keeper) <= 0))
        return false;
    a->changed_ms = theirs->changed_ms;
    ALERT_COPY(a->keeper, keeper);
    ALERT_COPY(a->title, theirs->title[0] ? theirs->title : a->name);
    if (theirs->detail[0]) { /* a brief book has none */
        ALERT_COPY(a->detail, theirs->detail);
        ALERT_COPY(a->hint, theirs->hint);
    }
    ALERT_COPY(a->nodes, theirs->nodes);
    ALERT_COPY(a->cause, theirs->cause);
    char *copy = members && strlen(members) <= MEMBERS_MAX_BYTES ? gtm_strdup(members) : NULL;
    if (copy) {
        gtm_free(a->members);
        a->members = copy;
    }
    return true;
}

/* earlier: they are of an earlier time of the alert. */
static bool merge_told(struct alert *a, const struct gtm_json *all, bool earlier)
{
    bool changed = false;
    EACH_ITEM(t, all) {
        int64_t level = gtm_json_i64(t, "level", 0);
        struct alert_told word = {0};
        if (!gtm_json_key(t) || !is_id(gtm_json_key(t)) || level < 0 || level > ALERT_RESOLVED ||
            gtm_codec_read(t, told_fields, &word, NULL, NULL) != GTM_OK)
            continue;
        ALERT_COPY(word.receiver, gtm_json_key(t));
        changed = alert_learn(a, &word, earlier) || changed;
    }
    return changed;
}

static bool merge_alert(struct alert_book *book, const struct gtm_json *one, int64_t now_ms,
                        bool whole)
{
    struct alert theirs = {0};
    if (gtm_codec_read(one, alert_fields, &theirs, NULL, NULL) != GTM_OK || !is_id(theirs.id) ||
        !theirs.since_ms || !theirs.name[0])
        return false;
    /* Otherwise it would be later than itself, and news at every merge. */
    if (theirs.ended_ms && theirs.ended_ms < theirs.since_ms)
        theirs.ended_ms = theirs.since_ms;
    struct alert *a = alert_find(book, theirs.id);
    int later = a ? compare_times(a, &theirs) : 1;
    int64_t news_ms = theirs.ended_ms ? theirs.ended_ms : whole ? theirs.changed_ms : now_ms;
    if (later < 0)
        return merge_told(a, gtm_json_get(one, "told"), true);
    if (!a && news_ms + ALERT_KEPT_MS < now_ms)
        return false;
    if (later > 0) {
        if (!(a = alert_add(book, theirs.id)))
            return false;
        ALERT_COPY(a->name, theirs.name);
        ALERT_COPY(a->subject, theirs.subject);
        a->severity = theirs.severity;
        a->since_ms = theirs.since_ms;
        a->after_ms = theirs.after_ms;
        a->changed_ms = -1;
    }
    bool changed = later > 0 || theirs.since_ms < a->since_ms || theirs.ended_ms > a->ended_ms;
    a->since_ms = theirs.since_ms < a->since_ms ? theirs.since_ms : a->since_ms;
    a->ended_ms = theirs.ended_ms > a->ended_ms ? theirs.ended_ms : a->ended_ms;
    if (theirs.acked_ms && (!a->acked_ms || theirs.acked_ms < a->acked_ms)) {
        a->acked_ms = theirs.acked_ms;
        ALERT_COPY(a->acked_by, theirs.acked_by);
        ALERT_COPY(a->acked_why, theirs.acked_why);
        changed = true;
    }
    changed = merge_texts(a, &theirs, one) || changed;
    return merge_told(a, gtm_json_get(one, "told"), false) || changed;
}

static bool merge_silence(struct alert_book *book, const struct gtm_json *one, int64_t now_ms)
{
    struct alert_silence theirs = {0};
    if (gtm_codec_read(one, silence_fields, &theirs, NULL, NULL) != GTM_OK)
        return false;
    struct alert_silence s = theirs;
    ALERT_COPY(s.name, theirs.name);
    ALERT_COPY(s.subject, theirs.subject);
    ALERT_COPY(s.who, theirs.who);
    ALERT_COPY(s.why, theirs.why);
    return s.name[0] && s.until_ms + ALERT_KEPT_MS >= now_ms && alert_silence(book, &s) == GTM_OK;
}

bool alert_book_merge(struct alert_book *book, const struct gtm_json *other, int64_t now_ms,
                      bool whole)
{
    bool changed = false;
    size_t n = 0;
    if (gtm_json_i64(other, "v", 0) != 1)
        return false;
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(other, "alerts"));
         one && n < ALERT_BOOK_MAX; one = gtm_json_next(one), n++)
        changed = merge_alert(book, one, now_ms, whole) || changed;
    n = 0;
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(other, "silences"));
         one && n < ALERT_SILENCES_MAX; one = gtm_json_next(one), n++)
        changed = merge_silence(book, one, now_ms) || changed;
    return changed;
}
