/* SPDX-License-Identifier: Apache-2.0
 *
 * How nodes share the book of alerts. It is stored as notice/book, which every node reads, merges
 * with its own and writes by compare-and-set. An operator's command is stored with its audit entry
 * under notice/said/…, where it cannot conflict, and moves from there into the book. While a node
 * lacks the store, books travel in the nodes' answers to each other. See alerts_int.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"

#include <stdio.h>
#include <string.h>

#define SAID_MAX    64 /* waiting here; taken into the book with one commit */
#define SAID_KEY    48
#define WORD_BYTES  (24u << 10)
#define CONFLICT_MS 100 /* until the copy of the store has what the other node wrote */
#define FAILED_MS   2000

struct alerts__said {
    struct alerts__said *next;
    struct gtm_alerts *alerts; /* NULL when the module has ended before the store's answer */
    bool committing;
    char key[SAID_KEY], *part;
    const char *verb;
    char who[128], role[16], subject[ALERT_NAME_BYTES + ALERT_TEXT_BYTES], why[1024];
    int64_t time_ms;
    struct gtm_json *item;
    void (*done)(void *arg, struct gtm_json *item); /* NULL: it was called */
    void *arg;
};

/* --- reading --- */

static int merge_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_alerts *alerts = arg;
    struct gtm_json *json = gtm_json_parse(entry->value, entry->value_len, NULL);
    bool is_book = strcmp(entry->key, ALERTS__BOOK_KEY) == 0;
    if (is_book && !json)
        gtm_log(GTM_LOG_WARN, "alerts",
                "the record of notifications is damaged in etcd, and is written again",
                gtm_kv_str("key", entry->key));
    if (is_book)
        alerts->foreign = gtm_json_i64(json, "v", 1) > 1;
    alert_book_merge(&alerts->book, json, gtm_wall_ms(alerts->host->common), false);
    if (is_book && gtm_json_i64(json, "v", 0) == 1)
        alert_book_follow(&alerts->book, json);
    else if (is_book || strncmp(entry->key, ALERTS__SAID, strlen(ALERTS__SAID)) == 0)
        alerts->book.unsaved = true;
    gtm_json_free(json);
    return 0;
}

void alerts__share_read(struct gtm_alerts *alerts)
{
    if (alerts->unread)
        alerts->unread =
            gtm_store_list(alerts->host->store, ALERTS__PREFIX, merge_entry, alerts) != 0;
}

static void on_change(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_alerts *alerts = arg;
    alerts->unread = true;
    if (!entry->value && strcmp(entry->key, ALERTS__BOOK_KEY) == 0) {
        alerts->foreign = false;
        alerts->book.unsaved = alerts->book.count || alerts->book.silences_count;
    }
    gtm_timer_soon(alerts->soon, 0);
}

/* --- what operators say --- */

static void answer(struct alerts__said *said, bool saved)
{
    if (!said->done)
        return;
    gtm_json_add_bool(said->item, "saved", saved);
    said->done(said->arg, said->item);
    said->item = NULL;
    said->done = NULL;
}

static void free_said(struct alerts__said *said)
{
    answer(said, false);
    gtm_json_free(said->item);
    gtm_free(said->part);
    gtm_free(said);
}

static void on_said(void *arg, const struct gtm_store_result *result)
{
    struct alerts__said *said = arg;
    struct gtm_alerts *alerts = said->alerts;
    said->committing = false;
    answer(said, !result->code);
    if (alerts && result->code) {
        alerts->save_ms = gtm_mono_ms(alerts->host->common) + FAILED_MS;
        for (struct alerts__said *later = said->next; later; later = later->next)
            answer(later, false);
        return;
    }
    if (alerts) {
        alerts->said = said->next;
        gtm_timer_soon(alerts->soon, 0);
    }
    free_said(said);
}

/* lint: late — a key of its own; the book merges words by their times. */
static void commit_said(struct gtm_alerts *alerts)
{
    struct alerts__said *said = alerts->said;
    const struct gtm_audit_entry entry = {.time_ms = said->time_ms,
                                          .who = said->who,
                                          .role = said->role[0] ? said->role : NULL,
                                          .node = alerts->host->now->node->name,
                                          .verb = said->verb,
                                          .subject = said->subject,
                                          .why = said->why[0] ? said->why : NULL,
                                          .after = said->part};
    const struct gtm_store_change put = {.key = said->key,
                                         .value = said->part,
                                         .value_len = said->part ? strlen(said->part) : 0,
                                         .expect = GTM_STORE_ANY};
    said->committing = true;
    int rc = gtm_audit_commit(alerts->host->store, &entry, &put, said->part != NULL, on_said, said);
    if (rc)
        on_said(said, &(struct gtm_store_result){.code = rc});
}

bool alerts__can_say(const struct gtm_alerts *alerts)
{
    size_t waiting = 0;
    for (const struct alerts__said *said = alerts->said; said; said = said->next)
        waiting++;
    return waiting < SAID_MAX;
}

void alerts__say(struct gtm_alerts *alerts, const struct alerts__word *word,
                 const struct gtm_alerts_order *order)
{
    struct alerts__said *said = gtm_calloc(1, sizeof(*said)), **last = &alerts->said;
    gtm_log(GTM_LOG_INFO, "alerts", word->verb, gtm_kv_str("subject", word->subject),
            gtm_kv_str("who", order->who), gtm_kv_str("why", order->why ? order->why : ""));
    char *part = said && word->part ? gtm_json_print(word->part, false) : NULL;
    gtm_json_free(word->part);
    if (!said) {
        gtm_json_add_bool(word->item, "saved", false);
        if (word->item)
            order->done(order->arg, word->item);
        return;
    }
    *said = (struct alerts__said){.alerts = alerts,
                                  .part = part,
                                  .verb = word->verb,
                                  .time_ms = gtm_wall_ms(alerts->host->common),
                                  .item = word->item,
                                  .done = word->item ? order->done : NULL,
                                  .arg = order->arg};
    snprintf(said->key, sizeof(said->key), ALERTS__SAID "%016llx",
             (unsigned long long)gtm_rand_next(&alerts->rand));
    ALERT_COPY(said->who, order->who);
    ALERT_COPY(said->role, order->role);
    ALERT_COPY(said->subject, word->subject);
    ALERT_COPY(said->why, order->why);
    while (*last)
        last = &(*last)->next;
    *last = said;
    if (!alerts->opts.hears_store(alerts->opts.ctx))
        answer(said, false);
    else if (!alerts->said->committing)
        commit_said(alerts);
    gtm_timer_soon(alerts->soon, 0);
}

/* --- writing --- */

struct saving {
    struct gtm_store_change changes[SAID_MAX];
    size_t count;
};

/* lint: late — goes with the book that has taken it, over that one's revision. */
static int drop_said(void *arg, const struct gtm_store_entry *entry)
{
    struct saving *s = arg;
    if (gtm_doc_is_later(entry->value, entry->value_len))
        return 0;
    s->changes[s->count++] = (struct gtm_store_change){
        .kind = GTM_STORE_DELETE, .key = entry->key, .expect = GTM_STORE_ANY};
    return s->count == SAID_MAX;
}

static void on_saved(void *arg, const struct gtm_store_result *result)
{
    struct gtm_alerts *alerts = arg;
    /* A conflict that does not pass is a failure like any other, so the nodes tell each other. */
    bool conflict = result->code == GTM_ECONFLICT &&
                    !gtm_doc_is_stuck(&alerts->conflicts, alerts->host->store, ALERTS__BOOK_KEY);
    if (result->code && !conflict && result->code != alerts->save_code)
        gtm_log(GTM_LOG_WARN, "alerts", "what was told cannot be saved: people may be told twice",
                gtm_kv_str("error", gtm_err_text(result->code)));
    uint64_t pause_ms = !result->code ? 0 : conflict ? CONFLICT_MS : FAILED_MS;
    alerts->save_code = conflict ? alerts->save_code : result->code;
    alerts->book.unsaved = alerts->book.unsaved || result->code;
    alerts->save_ms = gtm_mono_ms(alerts->host->common) + pause_ms;
    gtm_timer_soon(alerts->soon, pause_ms + 1);
}

static char *print_book(const struct alert_book *book, size_t max_bytes)
{
    char *text = NULL;
    for (int brief = 0; brief < 2 && (!text || strlen(text) > max_bytes); brief++) {
        struct gtm_json *json = alert_book_json(book, brief);
        gtm_free(text);
        text = gtm_json_take(json);
    }
    return text;
}

static void save_book(struct gtm_alerts *alerts)
{
    struct gtm_store_entry old;
    struct saving s = {.count = 0};
    bool there = gtm_store_get(alerts->host->store, ALERTS__BOOK_KEY, &old) == GTM_OK;
    char *text = print_book(&alerts->book, GTM_STORE_VALUE_MAX);
    (void)!gtm_store_list(alerts->host->store, ALERTS__SAID, drop_said, &s);
    alerts->book.unsaved = false;
    if (s.count > 0 || !there || !text || strcmp(text, old.value) != 0) {
        const struct gtm_doc_write write = {.key = ALERTS__BOOK_KEY,
                                            .text = text,
                                            .expect = GTM_DOC_SEEN,
                                            .more = s.changes,
                                            .more_count = s.count};
        int rc = gtm_docs_write(&alerts->docs, &write, on_saved, alerts);
        if (rc)
            on_saved(alerts, &(struct gtm_store_result){.code = rc});
    }
    gtm_free(text);
}

void alerts__share_save(struct gtm_alerts *alerts)
{
    if (alerts->blind_ms || gtm_mono_ms(alerts->host->common) < alerts->save_ms)
        return;
    if (alerts->said && !alerts->said->committing)
        commit_said(alerts);
    if (alerts->book.unsaved && !gtm_docs_busy(&alerts->docs, NULL) && !alerts->unread &&
        !alerts->foreign)
        save_book(alerts);
}

/* --- without the store --- */

struct gtm_json *gtm_alerts_word(const struct gtm_alerts *alerts)
{
    bool alone = alerts && (alerts->blind_ms || alerts->save_code || alerts->foreign);
    if (!alerts || !alerts->lines_count || !(alone || alerts->asked))
        return NULL;
    struct alert_book newest = alerts->book; /* borrows what it points to */
    char *text = print_book(&newest, WORD_BYTES);
    while (text && strlen(text) > WORD_BYTES) {
        size_t half = newest.count / 2;
        memmove(newest.alerts, newest.alerts + newest.count - half, half * sizeof(struct alert *));
        newest.count = half;
        newest.silences_count /= 2;
        gtm_free(text);
        text = print_book(&newest, WORD_BYTES);
    }
    struct gtm_json *word = text ? gtm_json_parse(text, strlen(text), NULL) : NULL;
    gtm_json_add_bool(word, "alone", alone);
    gtm_free(text);
    return word;
}

void gtm_alerts_hear(struct gtm_alerts *alerts, const struct gtm_json *word)
{
    alerts->asked = alerts->asked || gtm_json_bool(word, "alone", false);
    if (alert_book_merge(&alerts->book, word, gtm_wall_ms(alerts->host->common), !alerts->blind_ms))
        alerts->book.unsaved = true;
}

/* --- life --- */

bool alerts__share_begin(struct gtm_alerts *alerts)
{
    alerts->docs = (struct gtm_docs){.store = alerts->host->store, .module = "alerts"};
    alerts->unread = true;
    alerts->watch = gtm_store_watch(alerts->host->store, ALERTS__PREFIX, on_change, alerts);
    return alerts->watch != NULL;
}

void alerts__share_end(struct gtm_alerts *alerts)
{
    gtm_docs_close(&alerts->docs);
    gtm_store_unwatch(alerts->host->store, alerts->watch);
    for (struct alerts__said *said = alerts->said, *next; said; said = next) {
        next = said->next;
        said->alerts = NULL;
        if (!said->committing) /* otherwise the store's answer is passed on to the operator */
            free_said(said);
    }
}
