/* SPDX-License-Identifier: Apache-2.0
 *
 * /audit: the audit chain, read, checked, and given away as it stands. See deploy/openapi.yaml.
 */
#include "gtm/coord/audit.h"
#include "gtm/api/handlers.h"
#include "gtm/base/buf.h"
#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define AUDIT_LIMIT 100
#define AUDIT_MAX   1000
#define NUMBER_MAX  INT64_C(999999999999) /* that a key has digits for */
#define END         "audit/:"             /* behind all numbers */

static void unavailable(struct gtm_api_req *req, int code, const struct gtm_error *err)
{
    gtm_api_problem(req, 503, "unavailable", "the audit chain cannot be read: %s",
                    gtm_api_error_text(code, err));
}

static int64_t number_of(const struct gtm_store_entry *entry)
{
    return strtoll(entry->key + strlen(GTM_AUDIT_PREFIX), NULL, 10);
}

static struct gtm_json *entry_json(const struct gtm_store_entry *entry)
{
    struct gtm_json *one = gtm_json_parse(entry->value, entry->value_len, NULL);
    if (gtm_json_i64(one, "seq", 0) < 1) {
        gtm_json_free(one);
        one = gtm_json_object();
        gtm_json_add_i64(one, "seq", number_of(entry));
        gtm_json_add_bool(one, "damaged", true);
    }
    if (!gtm_json_get(one, "at"))
        gtm_json_add_time(one, "at", gtm_json_i64(one, "time", 0));
    return one;
}

static void on_audit(void *arg, const struct gtm_store_fetched *fetched)
{
    struct gtm_api_req *req = arg;
    if (fetched->code) {
        unavailable(req, fetched->code, fetched->err);
        return;
    }
    struct gtm_json *items = gtm_json_array();
    for (size_t i = 0; i < fetched->count; i++)
        gtm_json_append(items, entry_json(&fetched->entries[i]));
    gtm_api_list(req, "AuditList", items);
}

/* One that cannot be read counts as none: the entries are listed all the same. */
static struct gtm_audit_head head_of(const struct gtm_store *store)
{
    struct gtm_audit_head head;
    int64_t revision;
    int rc = gtm_audit_read_head(store, &head, &revision, NULL);
    return rc == GTM_OK ? head : (struct gtm_audit_head){.first = 1};
}

/* --- newest first: the store reads only forwards, so a page is a range of numbers --- */

struct backwards {
    struct gtm_api_req *req;
    int64_t from, before, first;
};

static void read_backwards(struct backwards *page);

static void on_backwards(void *arg, const struct gtm_store_fetched *fetched)
{
    struct backwards *page = arg;
    size_t count = fetched->code ? 0 : fetched->count;
    /* Too many bytes, and the newest are what was left out. */
    if (count > 0 && fetched->more && number_of(&fetched->entries[count - 1]) < page->before - 1 &&
        page->before - page->from > 1) {
        page->from += (page->before - page->from) / 2;
        read_backwards(page);
        return;
    }
    if (fetched->code) {
        unavailable(page->req, fetched->code, fetched->err);
        gtm_free(page);
        return;
    }
    struct gtm_json *items = gtm_json_array();
    while (count > 0)
        gtm_json_append(items, entry_json(&fetched->entries[--count]));
    struct gtm_json *root = gtm_api_list_root(
        "AuditList", gtm_publisher_revision(gtm_api_parts(page->req)->publisher), items);
    gtm_json_add_num_if(root, "next", page->from > page->first, page->from);
    gtm_api_json(page->req, 200, root);
    gtm_free(page);
}

static void read_backwards(struct backwards *page)
{
    char from[GTM_AUDIT_KEY_BYTES], to[GTM_AUDIT_KEY_BYTES];
    gtm_audit_key(page->from, from);
    gtm_audit_key(page->before, to);
    int rc =
        gtm_store_fetch(gtm_api_parts(page->req)->store, from, to, AUDIT_MAX, on_backwards, page);
    if (rc) {
        unavailable(page->req, rc, NULL);
        gtm_free(page);
    }
}

static void get_newest(struct gtm_api_req *req, int64_t limit)
{
    struct gtm_audit_head head = head_of(gtm_api_parts(req)->store);
    uint64_t asked = 0;
    if (!gtm_api_query_u64(req, "before", 0, 1, NUMBER_MAX, &asked))
        return;
    int64_t before =
        asked && (!head.seq || (int64_t)asked <= head.seq) ? (int64_t)asked : head.seq + 1;
    struct backwards *page = gtm_api_alloc(req, sizeof(*page));
    if (!page)
        return;
    *page = (struct backwards){req, before > limit ? before - limit : 0, before,
                               head.first ? head.first : 1};
    read_backwards(page);
}

void gtm_api_get_audit(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *order = gtm_api_query(req, "order");
    bool newest = order && !strcmp(order, "newest");
    uint64_t after = 0, limit = AUDIT_LIMIT;
    char from[GTM_AUDIT_KEY_BYTES];
    if ((order && !newest && strcmp(order, "oldest") != 0) ||
        gtm_api_query(req, newest ? "after" : "before")) {
        gtm_api_bad_request(
            req, "order must be oldest, which goes on with after, or newest, with before");
        return;
    }
    if (!gtm_api_query_u64(req, "after", 0, 0, INT64_MAX / 2, &after) ||
        !gtm_api_query_u64(req, "limit", AUDIT_LIMIT, 1, AUDIT_MAX, &limit))
        return;
    if (newest) {
        get_newest(req, (int64_t)limit);
        return;
    }
    if (!gtm_api_query(req, "after")) {
        uint64_t seq = (uint64_t)head_of(d->store).seq;
        after = seq > limit ? seq - limit : 0; /* the newest */
    }
    gtm_audit_key((int64_t)after + 1, from);
    int rc = gtm_store_fetch(d->store, from, END, (size_t)limit, on_audit, req);
    if (rc)
        gtm_api_problem(req, 503, "unavailable", "%s", gtm_err_text(rc));
}

/* --- verify --- */

static void on_verified(void *arg, const struct gtm_audit_report *report, int64_t checked_ms)
{
    const char *error = report->code ? gtm_api_error_text(report->code, report->err) : NULL;
    if (error && report->code != GTM_ECORRUPT) { /* says nothing about the chain */
        gtm_api_problem(arg, 503, "unavailable", "the audit chain cannot be checked: %s", error);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_bool(item, "sound", report->code == 0);
    gtm_json_add_i64(item, "first", report->first);
    gtm_json_add_i64(item, "last", report->last);
    gtm_json_add_text(item, "hash", report->hash);
    gtm_json_add_str(item, "error", error);
    gtm_json_add_num_if(item, "wrong", report->wrong > 0, report->wrong);
    gtm_json_add_time(item, "checked", checked_ms);
    gtm_api_item(arg, 200, "AuditCheck", item);
}

void gtm_api_get_audit_verify(struct gtm_api_req *req)
{
    bool recent = false;
    if (!gtm_api_query_bool(req, "recent", &recent))
        return;
    int rc = gtm_auditor_ask(gtm_api_parts(req)->auditor, recent, on_verified, req);
    if (rc)
        gtm_api_problem(req, 503, "unavailable", "%s", gtm_err_text(rc));
}

/* --- export --- */

struct page {
    struct gtm_api_req *req;
    struct gtm_buf lines;
    int64_t last; /* seq of the newest entry that the client has with this page */
    bool empty;
};

static void page_fail(struct page *page, int code, const struct gtm_error *err)
{
    unavailable(page->req, code, err);
    gtm_buf_fini(&page->lines);
    gtm_free(page);
}

static void page_send(struct page *page)
{
    gtm_buf_adds(&page->lines, "");
    gtm_api_text(page->req, 200, "application/jsonl", gtm_buf_take(&page->lines));
    gtm_free(page);
}

/* The head ends it, unless entries came meanwhile: those the client asks for next. */
static void on_head(void *arg, const struct gtm_store_fetched *fetched)
{
    struct page *page = arg;
    struct gtm_audit_head head = {0};
    struct gtm_error err = {0};
    if (fetched->code) {
        page_fail(page, fetched->code, fetched->err);
        return;
    }
    const struct gtm_store_entry *e = fetched->count ? fetched->entries : NULL;
    if (e && (gtm_audit_head_parse(e->value, e->value_len, &head, &err) || page->empty ||
              head.seq <= page->last)) {
        gtm_buf_add(&page->lines, e->value, e->value_len);
        gtm_buf_addc(&page->lines, '\n');
    }
    page_send(page);
}

static void on_page(void *arg, const struct gtm_store_fetched *fetched)
{
    struct page *page = arg;
    if (fetched->code) {
        page_fail(page, fetched->code, fetched->err);
        return;
    }
    page->empty = fetched->count == 0;
    for (size_t i = 0; i < fetched->count; i++) {
        const struct gtm_store_entry *e = &fetched->entries[i];
        gtm_buf_add(&page->lines, e->value, e->value_len);
        gtm_buf_addc(&page->lines, '\n');
        page->last = (int64_t)strtoull(e->key + strlen(GTM_AUDIT_PREFIX), NULL, 10);
    }
    int rc = fetched->more ? GTM_OK
                           : gtm_store_fetch(gtm_api_parts(page->req)->store, GTM_AUDIT_HEAD, NULL,
                                             1, on_head, page);
    if (rc)
        page_fail(page, rc, NULL);
    else if (fetched->more)
        page_send(page);
}

void gtm_api_get_audit_export(struct gtm_api_req *req)
{
    uint64_t after = 0, limit = AUDIT_MAX;
    char from[GTM_AUDIT_KEY_BYTES];
    if (!gtm_api_query_u64(req, "after", 0, 0, INT64_MAX / 2, &after) ||
        !gtm_api_query_u64(req, "limit", AUDIT_MAX, 1, AUDIT_MAX, &limit))
        return;
    struct page *page = gtm_calloc(1, sizeof(*page));
    int rc = GTM_ENOMEM;
    if (page) {
        *page = (struct page){.req = req, .last = (int64_t)after};
        gtm_audit_key((int64_t)after + 1, from);
        rc = gtm_store_fetch(gtm_api_parts(req)->store, after ? from : GTM_AUDIT_PREFIX, END,
                             (size_t)limit, on_page, page);
    }
    if (!rc)
        return;
    unavailable(req, rc, NULL);
    gtm_free(page);
}
