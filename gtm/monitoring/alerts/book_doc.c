/* SPDX-License-Identifier: Apache-2.0
 *
 * A book as JSON, and how two become one. See book.h.
 */
#include "gtm/monitoring/alerts/book.h"

#include "gtm/base/mem.h"

#include <string.h>

#define TIME_MAX_MS       INT64_C(253402300799000) /* the end of 9999 */
#define MEMBERS_MAX_BYTES ((size_t)GTM_PROBLEMS_MAX * GTM_ALERT_ID_BYTES)

/* --- writing --- */

static void add_text(struct gtm_json *one, const char *key, const char *text)
{
    if (text && text[0])
        gtm_json_add_str(one, key, text);
}

static void add_ms(struct gtm_json *one, const char *key, int64_t ms)
{
    if (ms)
        gtm_json_add_i64(one, key, ms);
}

static void add_alert(struct gtm_json *list, const struct alert *a, bool brief)
{
    struct gtm_json *one = gtm_json_append_object(list);
    add_text(one, "id", a->id);
    add_text(one, "name", a->name);
    add_text(one, "subject", a->subject);
    add_text(one, "severity", alert_severity_words[a->severity]);
    add_ms(one, "since", a->since_ms);
    add_ms(one, "ended", a->ended_ms);
    add_ms(one, "after", a->after_ms);
    add_ms(one, "acked", a->acked_ms);
    add_text(one, "acked_by", a->acked_by);
    add_text(one, "acked_why", a->acked_why);
    add_ms(one, "changed", a->changed_ms);
    add_text(one, "keeper", a->keeper);
    add_text(one, "title", a->title);
    add_text(one, "detail", brief ? NULL : a->detail);
    add_text(one, "hint", brief ? NULL : a->hint);
    add_text(one, "nodes", a->nodes);
    add_text(one, "cause", a->cause);
    if (a->members)
        gtm_json_add_str(one, "members", a->ended_ms ? "" : a->members);
    struct gtm_json *told = gtm_json_add_object(one, "told");
    for (size_t i = 0; i < a->told_count; i++) {
        const struct alert_told *t = &a->told[i];
        if (!t->level && !t->calmed_ms)
            continue;
        struct gtm_json *far = gtm_json_add_object(told, t->receiver);
        add_ms(far, "level", t->level);
        add_ms(far, "fired", t->fired_ms);
        add_ms(far, "calmed", t->calmed_ms);
    }
}

static void add_silence(struct gtm_json *list, const struct alert_silence *s)
{
    struct gtm_json *one = gtm_json_append_object(list);
    add_text(one, "name", s->name);
    add_text(one, "subject", s->subject);
    add_ms(one, "until", s->until_ms);
    add_text(one, "who", s->who);
    add_text(one, "why", s->why);
    add_ms(one, "changed", s->changed_ms);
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

static int64_t ms_of(const struct gtm_json *one, const char *key)
{
    int64_t ms = gtm_json_i64(one, key, 0);
    return ms > 0 && ms <= TIME_MAX_MS ? ms : 0;
}

static bool is_id(const char *text)
{
    return strlen(text) == GTM_ALERT_ID_BYTES - 1 &&
           strspn(text, "0123456789abcdef") == GTM_ALERT_ID_BYTES - 1;
}

static int severity_of(const struct gtm_json *one)
{
    for (int s = 0; s < GTM_PROBLEM_SEVERITIES; s++)
        if (strcmp(gtm_json_str(one, "severity", ""), alert_severity_words[s]) == 0)
            return s;
    return -1;
}

/* The same thing may go wrong again and again. Above 0: theirs is of a later time than ours; 0: of
 * the same, perhaps begun by two nodes that could not hear each other. */
static int compare_times(const struct alert *ours, const struct gtm_json *theirs)
{
    int64_t ended_ms = ms_of(theirs, "ended"), after_ms = ms_of(theirs, "after");
    if (ours->ended_ms && ms_of(theirs, "since") > ours->ended_ms)
        return 1;
    if (ended_ms && ours->since_ms > ended_ms)
        return -1;
    return after_ms > ours->after_ms ? 1 : after_ms < ours->after_ms ? -1 : 0;
}

static bool merge_texts(struct alert *a, const struct gtm_json *one)
{
    const char *members = gtm_json_str(one, "members", NULL);
    char keeper[ALERT_NAME_BYTES];
    int64_t changed_ms = ms_of(one, "changed");
    ALERT_COPY(keeper, gtm_json_str(one, "keeper", ""));
    if (changed_ms < a->changed_ms ||
        (changed_ms == a->changed_ms && strcmp(keeper, a->keeper) <= 0))
        return false;
    a->changed_ms = changed_ms;
    ALERT_COPY(a->keeper, keeper);
    ALERT_COPY(a->title, gtm_json_str(one, "title", a->name));
    if (gtm_json_str(one, "detail", NULL)) {
        ALERT_COPY(a->detail, gtm_json_str(one, "detail", ""));
        ALERT_COPY(a->hint, gtm_json_str(one, "hint", ""));
    }
    ALERT_COPY(a->nodes, gtm_json_str(one, "nodes", ""));
    ALERT_COPY(a->cause, gtm_json_str(one, "cause", ""));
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
    for (const struct gtm_json *t = gtm_json_first(all); t; t = gtm_json_next(t)) {
        int64_t level = gtm_json_i64(t, "level", 0);
        if (!gtm_json_key(t) || !is_id(gtm_json_key(t)) || level < 0 || level > ALERT_RESOLVED)
            continue;
        struct alert_told word = {
            .level = (int)level, .fired_ms = ms_of(t, "fired"), .calmed_ms = ms_of(t, "calmed")};
        ALERT_COPY(word.receiver, gtm_json_key(t));
        changed = alert_learn(a, &word, earlier) || changed;
    }
    return changed;
}

static bool merge_alert(struct alert_book *book, const struct gtm_json *one, int64_t now_ms,
                        bool whole)
{
    const char *id = gtm_json_str(one, "id", "");
    int64_t since_ms = ms_of(one, "since"), ended_ms = ms_of(one, "ended");
    int64_t acked_ms = ms_of(one, "acked");
    if (!is_id(id) || !since_ms || severity_of(one) < 0 || !gtm_json_str(one, "name", "")[0])
        return false;
    struct alert *a = alert_find(book, id);
    int later = a ? compare_times(a, one) : 1;
    int64_t news_ms = ended_ms ? ended_ms : whole ? ms_of(one, "changed") : now_ms;
    if (later < 0)
        return merge_told(a, gtm_json_get(one, "told"), true);
    if (!a && news_ms + ALERT_KEPT_MS < now_ms)
        return false;
    if (later > 0) {
        if (!(a = alert_add(book, id)))
            return false;
        ALERT_COPY(a->name, gtm_json_str(one, "name", ""));
        ALERT_COPY(a->subject, gtm_json_str(one, "subject", ""));
        a->severity = (enum gtm_problem_severity)severity_of(one);
        a->since_ms = since_ms;
        a->after_ms = ms_of(one, "after");
        a->changed_ms = -1;
    }
    bool changed = later > 0 || since_ms < a->since_ms || ended_ms > a->ended_ms;
    a->since_ms = since_ms < a->since_ms ? since_ms : a->since_ms;
    a->ended_ms = ended_ms > a->ended_ms ? ended_ms : a->ended_ms;
    if (acked_ms && (!a->acked_ms || acked_ms < a->acked_ms)) {
        a->acked_ms = acked_ms;
        ALERT_COPY(a->acked_by, gtm_json_str(one, "acked_by", ""));
        ALERT_COPY(a->acked_why, gtm_json_str(one, "acked_why", ""));
        changed = true;
    }
    changed = merge_texts(a, one) || changed;
    return merge_told(a, gtm_json_get(one, "told"), false) || changed;
}

static bool merge_silence(struct alert_book *book, const struct gtm_json *one, int64_t now_ms)
{
    struct alert_silence s = {.until_ms = ms_of(one, "until"), .changed_ms = ms_of(one, "changed")};
    ALERT_COPY(s.name, gtm_json_str(one, "name", ""));
    ALERT_COPY(s.subject, gtm_json_str(one, "subject", ""));
    ALERT_COPY(s.who, gtm_json_str(one, "who", ""));
    ALERT_COPY(s.why, gtm_json_str(one, "why", ""));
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
