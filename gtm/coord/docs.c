/* SPDX-License-Identifier: Apache-2.0
 *
 * See docs.h. Its two rules are applied by gtm_store_commit, with the help of form.h.
 */
#include "gtm/coord/docs.h"

#include "gtm/base/clock.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/form.h"
#include "gtm/coord/leader.h"

#include <string.h>

#define FAILURES_A_MINUTE 10u /* in the log */
#define STUCK_CONFLICTS   5u  /* a copy that only lags has caught up by then */

/* --- reading --- */

int64_t gtm_doc_revision(const struct gtm_store *store, const char *key)
{
    struct gtm_store_entry entry;
    return gtm_store_get(store, key, &entry) ? GTM_STORE_ABSENT : entry.revision;
}

int64_t gtm_doc_number(const char *text, size_t len, const char *member)
{
    struct gtm_json *json = NULL;
    int64_t number = gtm_json_parse_member(text, len, member, &json) ? 0 : gtm_json_as_i64(json, 0);
    gtm_json_free(json);
    return number;
}

struct gtm_json *gtm_doc_read(const struct gtm_store *store, const char *key, int64_t *ret_revision)
{
    struct gtm_store_entry entry;
    bool there = gtm_store_get(store, key, &entry) == GTM_OK;
    struct gtm_json *json = there ? gtm_json_parse(entry.value, entry.value_len, NULL) : NULL;
    if (ret_revision)
        *ret_revision = there ? entry.revision : GTM_STORE_ABSENT;
    if (!coord__version_is_later(gtm_json_get(json, "v")))
        return json;
    gtm_json_free(json);
    return NULL;
}

bool gtm_doc_follow(struct gtm_doc *doc, const struct gtm_store *store, const char *key)
{
    int64_t revision = gtm_doc_revision(store, key);
    /* A value without JSON is parsed again, because memory may have been short. */
    if (revision == doc->revision && (doc->json || revision == GTM_STORE_ABSENT))
        return false;
    bool changed = revision != doc->revision;
    gtm_json_free(doc->json);
    doc->json = gtm_doc_read(store, key, &doc->revision);
    return changed || doc->json;
}

bool gtm_doc_is_later(const char *text, size_t len)
{
    return coord__form_of(text, len) == COORD__LATER;
}

/* --- writing --- */

struct gtm_store_change gtm_doc_put(const char *key, const char *text, int64_t expect)
{
    size_t len = text ? strlen(text) : 0;
    return (struct gtm_store_change){
        .kind = GTM_STORE_PUT, .key = key, .value = text, .value_len = len, .expect = expect};
}

int gtm_doc_commit(struct gtm_store *store, const struct gtm_doc_write *write,
                   gtm_store_done_fn *done, void *arg)
{
    struct gtm_store_change changes[GTM_STORE_CHANGES_MAX];
    size_t count = 1;
    if (write->more_count + 2 > GTM_STORE_CHANGES_MAX)
        return GTM_ELIMIT;
    for (size_t i = 0; i < write->more_count; i++)
        changes[count++] = write->more[i];
    if (write->lead && write->lead->guard(write->lead->ctx, &changes[count++]))
        return GTM_ESTATE;
    char *printed = write->json ? gtm_json_print(write->json, false) : NULL;
    const char *text = write->json ? printed : write->text;
    if (!text && !write->remove)
        return GTM_ENOMEM;
    changes[0] = gtm_doc_put(write->key, text, write->expect);
    changes[0].kind = write->remove ? GTM_STORE_DELETE : GTM_STORE_PUT;
    changes[0].leased = write->leased;
    if (write->expect == GTM_DOC_SEEN)
        changes[0].expect = gtm_doc_revision(store, write->key);
    int rc = write->audit ? gtm_audit_commit(store, write->audit, changes, count, done, arg)
                          : gtm_store_commit(store, changes, count, done, arg);
    gtm_free(printed);
    return rc;
}

size_t gtm_doc_spare_later(const struct gtm_store *store, struct gtm_store_change *changes,
                           size_t count)
{
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        struct gtm_store_change tried = changes[i];
        if (coord__fit_change(store, &tried) != GTM_EUNSUPPORTED)
            changes[left++] = changes[i];
    }
    return left;
}

bool gtm_doc_is_stuck(struct gtm_doc_conflicts *conflicts, const struct gtm_store *store,
                      const char *key)
{
    int64_t revision = gtm_doc_revision(store, key);
    if (revision != conflicts->revision)
        *conflicts = (struct gtm_doc_conflicts){.revision = revision};
    if (conflicts->count < STUCK_CONFLICTS)
        conflicts->count++;
    return conflicts->count == STUCK_CONFLICTS;
}

/* A commit or fetch that the store has not answered yet. */
struct coord__request {
    struct coord__request *next, **link; /* link is what points to this one */
    struct gtm_docs *docs;               /* NULL after gtm_docs_close */
    const char *sweeper;                 /* the module's name if this is a sweep, else NULL */
    gtm_store_done_fn *done;
    gtm_store_fetch_fn *fetched;
    void *arg;
    char key[];
};

struct last_write {
    const struct coord__request *request; /* NULL once it has failed */
    int64_t revision;                     /* that the key had when the write began */
    uint64_t until_ms;                    /* the end of the pause after the failure */
};

static struct coord__request *begin(struct gtm_docs *docs, const char *key, void *arg)
{
    size_t bytes = strlen(key) + 1;
    struct coord__request *r = gtm_calloc(1, sizeof(*r) + bytes);
    if (!r)
        return NULL;
    r->next = docs->requests;
    r->link = &docs->requests;
    if (r->next)
        r->next->link = &r->next;
    r->docs = docs;
    r->arg = arg;
    memcpy(r->key, key, bytes);
    return docs->requests = r;
}

/* Returns whether the module still waits for the answer. The caller frees r. */
static bool end(struct coord__request *r)
{
    if (!r || !r->docs)
        return false;
    *r->link = r->next;
    if (r->next)
        r->next->link = r->link;
    return true;
}

static struct last_write *last_write_of(const struct gtm_docs *docs, const char *key)
{
    return docs->writes ? gtm_map_get(docs->writes, key) : NULL;
}

static bool is_open_or_paused(const struct gtm_docs *docs, const struct last_write *last)
{
    return last->request || gtm_mono_ms(docs->clock) < last->until_ms;
}

/* Returns false when memory is short. */
static bool note_write(struct gtm_docs *docs, const struct coord__request *r)
{
    const struct last_write last = {.request = r,
                                    .revision = gtm_doc_revision(docs->store, r->key)};
    void *old = NULL, *copy = gtm_memdup(&last, sizeof(last));
    if (!docs->writes)
        docs->writes = gtm_map_new();
    bool noted = copy && docs->writes && gtm_map_put(docs->writes, r->key, copy, &old) == GTM_OK;
    gtm_free(noted ? old : copy);
    return noted;
}

/* As end, for a write. */
static bool end_write(struct coord__request *r, bool failed)
{
    if (!end(r))
        return false;
    struct last_write *last = last_write_of(r->docs, r->key);
    if (!last || last->request != r)
        return true;
    if (failed && r->docs->pause_ms) {
        last->request = NULL;
        last->until_ms = gtm_mono_ms(r->docs->clock) + r->docs->pause_ms;
    } else {
        gtm_free(gtm_map_remove(r->docs->writes, r->key));
    }
    return true;
}

static void log_failure(struct gtm_docs *docs, const char *key, int code)
{
    uint64_t more;
    if (code && code != GTM_ECONFLICT &&
        gtm_log_allow(&docs->failures, gtm_mono_ms(gtm_clock_system()), FAILURES_A_MINUTE, &more))
        gtm_log(GTM_LOG_WARN, docs->module, "the store has not taken a write",
                gtm_kv_str("key", key),
                gtm_kv_str("error", code == GTM_EUNSUPPORTED ? "a later version of gtm wrote it"
                                                             : gtm_err_text(code)),
                gtm_kv_int("more", more));
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct coord__request *r = arg;
    bool awaited = end_write(r, result->code != GTM_OK);
    if (awaited && r->done)
        r->done(r->arg, result);
    else if (awaited)
        log_failure(r->docs, r->key, result->code);
    else if (r->sweeper && result->code != GTM_ESTATE)
        log_failure(&(struct gtm_docs){.module = r->sweeper}, r->key, result->code);
    gtm_free(r);
}

/* gtm_docs_busy knows a sweep by its prefix. Other writes have none, and are known by their key. */
static int write_as(struct gtm_docs *docs, const char *prefix, const struct gtm_doc_write *write,
                    gtm_store_done_fn *done, void *arg)
{
    const char *name = prefix ? prefix : write->key;
    struct coord__request *r = begin(docs, name, arg);
    int rc =
        r && note_write(docs, r) ? gtm_doc_commit(docs->store, write, on_written, r) : GTM_ENOMEM;
    if (r && rc == GTM_OK) {
        r->done = done;
        r->sweeper = prefix ? docs->module : NULL;
        return GTM_OK;
    }
    if (!done && rc != GTM_ESTATE) /* neither a lost leadership nor a closing store is a fault */
        log_failure(docs, name, rc);
    end_write(r, rc != GTM_ESTATE);
    gtm_free(r);
    return rc;
}

int gtm_docs_write(struct gtm_docs *docs, const struct gtm_doc_write *write,
                   gtm_store_done_fn *done, void *arg)
{
    return write_as(docs, NULL, write, done, arg);
}

static void on_fetched(void *arg, const struct gtm_store_fetched *fetched)
{
    struct coord__request *r = arg;
    if (end(r))
        r->fetched(r->arg, fetched);
    gtm_free(r);
}

int gtm_docs_fetch(struct gtm_docs *docs, const char *from, const char *to, size_t limit,
                   gtm_store_fetch_fn *done, void *arg)
{
    struct coord__request *r = begin(docs, "", arg);
    int rc = r ? gtm_store_fetch(docs->store, from, to, limit, on_fetched, r) : GTM_ENOMEM;
    if (r && rc == GTM_OK) {
        r->fetched = done;
        return GTM_OK;
    }
    end(r);
    gtm_free(r);
    return rc;
}

bool gtm_docs_busy(const struct gtm_docs *docs, const char *key)
{
    if (!key)
        return docs->requests != NULL;
    const struct last_write *last = last_write_of(docs, key);
    return last && is_open_or_paused(docs, last) &&
           last->revision == gtm_doc_revision(docs->store, key);
}

void gtm_docs_close(struct gtm_docs *docs)
{
    for (struct coord__request *r = docs->requests; r; r = r->next)
        r->docs = NULL;
    gtm_map_free(docs->writes, gtm_free);
    gtm_map_free(docs->strays, gtm_free);
    *docs = (struct gtm_docs){0};
}

/* --- cleaning up --- */

struct sweeping {
    struct gtm_docs *docs;
    const struct gtm_docs_sweep *sweep;
    size_t count;
    struct gtm_store_change changes[GTM_STORE_CHANGES_MAX - 1]; /* the leader's guard is added */
};

/* Without memory to note a key, its grace does not begin. */
static bool grace_is_over(const struct sweeping *s, const char *key)
{
    uint64_t *since_ms = gtm_map_get(s->docs->strays, key);
    if (since_ms)
        return s->sweep->now_ms - *since_ms >= s->sweep->grace_ms;
    since_ms = gtm_memdup(&s->sweep->now_ms, sizeof(*since_ms));
    if (since_ms && gtm_map_put(s->docs->strays, key, since_ms, NULL))
        gtm_free(since_ms);
    return false;
}

static int sweep_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct sweeping *s = arg;
    struct gtm_store_change change = {
        .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
    struct gtm_store_change tried = change; /* one key that is refused must not keep all others */
    if (s->sweep->stays(s->sweep->ctx, entry)) {
        if (s->docs->strays)
            gtm_free(gtm_map_remove(s->docs->strays, entry->key));
    } else if ((!s->sweep->grace_ms || grace_is_over(s, entry->key)) &&
               s->count + 1 < sizeof(s->changes) / sizeof(s->changes[0]) &&
               coord__fit_change(s->docs->store, &tried) == GTM_OK) {
        s->changes[s->count++] = change;
    }
    return 0;
}

void gtm_docs_sweep(struct gtm_docs *docs, const struct gtm_docs_sweep *sweep)
{
    struct sweeping s = {.docs = docs, .sweep = sweep};
    const char *key;
    void *last;
    if (sweep->grace_ms && !docs->strays && !(docs->strays = gtm_map_new()))
        return;
    for (size_t it = 0; docs->strays && gtm_map_next(docs->strays, &it, &key, NULL);)
        if (gtm_doc_revision(docs->store, key) == GTM_STORE_ABSENT)
            gtm_free(gtm_map_remove(docs->strays, key));
    for (size_t it = 0; docs->writes && gtm_map_next(docs->writes, &it, &key, &last);)
        if (!is_open_or_paused(docs, last)) /* its key may never be written again */
            gtm_free(gtm_map_remove(docs->writes, key));
    if (gtm_docs_busy(docs, sweep->prefix))
        return;
    log_failure(docs, sweep->prefix, gtm_store_list(docs->store, sweep->prefix, sweep_entry, &s));
    if (s.count == 0)
        return;
    if (sweep->only_if)
        s.changes[s.count++] = *sweep->only_if;
    const struct gtm_doc_write write = {.key = s.changes[0].key,
                                        .remove = true,
                                        .expect = s.changes[0].expect,
                                        .lead = sweep->lead,
                                        .more = s.changes + 1,
                                        .more_count = s.count - 1};
    write_as(docs, sweep->prefix, &write, NULL, NULL);
}
