/* SPDX-License-Identifier: Apache-2.0
 *
 * See book.h; as JSON it is in book_doc.c.
 */
#include "gtm/monitoring/alerts/book.h"

#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/base/utf8.h"

#include <stdio.h>
#include <string.h>

const char *const alert_severity_words[GTM_PROBLEM_SEVERITIES] = {"critical", "warning", "note"};

/* --- texts --- */

void alert_copy(char *out, size_t size, const char *text)
{
    size_t left = text ? strlen(text) : 0, at = 0;
    while (left > 0) {
        size_t len = gtm_utf8_len(text, left);
        bool plain = len > 0 && !gtm_utf8_steers(gtm_utf8_code(text, len));
        if (at + (plain ? len : 1) >= size)
            break;
        memcpy(out + at, plain ? text : " ", plain ? len : 1);
        at += plain ? len : 1;
        text += len ? len : 1;
        left -= len ? len : 1;
    }
    out[at] = '\0';
}

bool alert_fits(const char *pattern, const char *text)
{
    size_t len = strlen(pattern);
    return len > 0 && pattern[len - 1] == '*' ? strncmp(pattern, text, len - 1) == 0
                                              : strcmp(pattern, text) == 0;
}

bool alert_id(const char *name, const char *subject, enum gtm_problem_severity severity,
              char ret[GTM_ALERT_ID_BYTES])
{
    char head[ALERT_NAME_BYTES + 16], hex[GTM_SHA256_HEX_BYTES];
    snprintf(head, sizeof(head), "%.63s\n%s\n", name, alert_severity_words[severity]);
    if (!gtm_sha256_hex2(head, strlen(head), subject, strlen(subject), hex))
        return false;
    memcpy(ret, hex, GTM_ALERT_ID_BYTES - 1);
    ret[GTM_ALERT_ID_BYTES - 1] = '\0';
    return true;
}

/* --- alerts --- */

static void drop(struct alert_book *book, size_t i)
{
    gtm_free(book->alerts[i]->members);
    gtm_free(book->alerts[i]->told);
    gtm_free(book->alerts[i]);
    for (book->count--; i < book->count; i++)
        book->alerts[i] = book->alerts[i + 1];
}

void alert_book_fini(struct alert_book *book)
{
    while (book->count > 0)
        drop(book, book->count - 1);
    gtm_free(book->silences);
    book->silences = NULL;
    book->silences_count = book->silences_cap = 0;
}

struct alert *alert_find(const struct alert_book *book, const char *id)
{
    for (size_t i = 0; i < book->count; i++)
        if (strcmp(book->alerts[i]->id, id) == 0)
            return book->alerts[i];
    return NULL;
}

struct alert *alert_add(struct alert_book *book, const char *id)
{
    struct alert *alert = gtm_calloc(1, sizeof(*alert));
    size_t same = SIZE_MAX, oldest = SIZE_MAX;
    if (!alert)
        return NULL;
    ALERT_COPY(alert->id, id);
    for (size_t i = 0; i < book->count; i++) {
        int64_t ended_ms = book->alerts[i]->ended_ms;
        if (strcmp(book->alerts[i]->id, id) == 0)
            same = i;
        if (ended_ms && (oldest == SIZE_MAX || ended_ms < book->alerts[oldest]->ended_ms))
            oldest = i;
    }
    for (size_t i = 0; same != SIZE_MAX && i < book->alerts[same]->told_count; i++)
        alert_learn(alert, &book->alerts[same]->told[i], true);
    if (same != SIZE_MAX)
        drop(book, same);
    else if (book->count == ALERT_BOOK_MAX && oldest != SIZE_MAX)
        drop(book, oldest);
    if (book->count == ALERT_BOOK_MAX) {
        gtm_free(alert->told);
        gtm_free(alert);
        return NULL;
    }
    book->alerts[book->count++] = alert;
    return alert;
}

static struct alert_told *find_told(const struct alert *alert, const char *receiver)
{
    for (size_t i = 0; i < alert->told_count; i++)
        if (strcmp(alert->told[i].receiver, receiver) == 0)
            return &alert->told[i];
    return NULL;
}

struct alert_told *alert_told(struct alert *alert, const char *receiver)
{
    struct alert_told *told = find_told(alert, receiver);
    if (told || alert->told_count == ALERT_TOLD_MAX)
        return told;
    struct alert_told *all = gtm_realloc(alert->told, (alert->told_count + 1) * sizeof(*all));
    if (!all)
        return NULL;
    alert->told = all;
    told = &all[alert->told_count++];
    *told = (struct alert_told){0};
    ALERT_COPY(told->receiver, receiver);
    return told;
}

bool alert_learn(struct alert *alert, const struct alert_told *word, bool earlier)
{
    struct alert_told *told =
        word->level || word->calmed_ms ? alert_told(alert, word->receiver) : NULL;
    int level = !earlier                                                     ? word->level
                : word->level > ALERT_UNTOLD && word->level < ALERT_RESOLVED ? ALERT_TRIED
                                                                             : ALERT_UNTOLD;
    if (!told)
        return false;
    bool news =
        level > told->level || word->fired_ms > told->fired_ms || word->calmed_ms > told->calmed_ms;
    told->level = level > told->level ? level : told->level;
    told->fired_ms = word->fired_ms > told->fired_ms ? word->fired_ms : told->fired_ms;
    told->calmed_ms = word->calmed_ms > told->calmed_ms ? word->calmed_ms : told->calmed_ms;
    return news;
}

int alert_level(const struct alert *alert, const char *receiver)
{
    const struct alert_told *told = find_told(alert, receiver);
    return told ? told->level : ALERT_UNTOLD;
}

/* --- silences --- */

int alert_silence(struct alert_book *book, const struct alert_silence *silence)
{
    for (size_t i = 0; i < book->silences_count; i++) {
        struct alert_silence *old = &book->silences[i];
        if (strcmp(old->name, silence->name) != 0 || strcmp(old->subject, silence->subject) != 0)
            continue;
        if (old->changed_ms > silence->changed_ms ||
            (old->changed_ms == silence->changed_ms && old->until_ms <= silence->until_ms))
            return GTM_EEXIST;
        *old = *silence;
        return GTM_OK;
    }
    if (book->silences_count == ALERT_SILENCES_MAX)
        return GTM_ELIMIT;
    int rc = GTM_GROW(book->silences, book->silences_cap, book->silences_count + 1);
    if (rc == GTM_OK)
        book->silences[book->silences_count++] = *silence;
    return rc;
}

const struct alert_silence *alert_silenced(const struct alert_book *book, const char *name,
                                           const char *subject, bool storm, int64_t now_ms)
{
    for (size_t i = 0; i < book->silences_count; i++) {
        const struct alert_silence *s = &book->silences[i];
        bool whole = strcmp(s->subject, "*") == 0 || strcmp(s->subject, subject) == 0;
        if (s->until_ms > now_ms && alert_fits(s->name, name) &&
            (storm ? whole : alert_fits(s->subject, subject)))
            return s;
    }
    return NULL;
}

/* --- forgetting --- */

void alert_book_sweep(struct alert_book *book, int64_t now_ms)
{
    size_t kept = 0, before = book->count + book->silences_count;
    for (size_t i = book->count; i-- > 0;)
        if (book->alerts[i]->ended_ms && book->alerts[i]->ended_ms + ALERT_KEPT_MS < now_ms)
            drop(book, i);
    for (size_t i = 0; i < book->silences_count; i++)
        if (book->silences[i].until_ms + ALERT_KEPT_MS >= now_ms)
            book->silences[kept++] = book->silences[i];
    book->silences_count = kept;
    book->unsaved = book->unsaved || book->count + kept != before;
}

void alert_book_follow(struct alert_book *book, const struct gtm_json *stored)
{
    for (size_t i = book->count; i-- > 0;) {
        const struct gtm_json *one = gtm_json_first(gtm_json_get(stored, "alerts"));
        while (one && !gtm_json_is(one, "id", book->alerts[i]->id))
            one = gtm_json_next(one);
        if (one)
            book->alerts[i]->stored = true;
        else if (book->alerts[i]->stored)
            drop(book, i);
    }
}
