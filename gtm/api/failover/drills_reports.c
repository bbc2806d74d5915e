/* SPDX-License-Identifier: Apache-2.0
 *
 * /drill-reports: the report of a run, and what people add to it. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/drills.h"
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/coord/audit.h"
#include "gtm/failover/drills/drills.h"

#include <stdio.h>
#include <string.h>

#define TEXT_MAX  1000 /* bytes */
#define OWNER_MAX 100
#define TRIES_MAX 10

struct call {
    struct gtm_api_order order; /* of a GET, only req is set */
    struct gtm_drill_stored stored;
    bool signs; /* the note to add is a signature */
};

static void call_free(struct call *c)
{
    gtm_json_free(c->stored.report);
    gtm_json_free(c->stored.notes);
    gtm_api_order_drop(&c->order);
}

static bool is_id(const char *text)
{
    size_t len = strspn(text, "0123456789abcdef-");
    return len > 0 && len < GTM_OPERATION_ID_BYTES && !text[len];
}

static void answer_not_found(struct gtm_api_req *req)
{
    gtm_api_problem(req, 404, "notfound",
                    "there is no report '%.100s': gtmctl drill show lists the runs",
                    gtm_api_path(req, "report"));
}

/* `allowed` is NULL for a request without a body. Returns NULL after answering with an error. */
static struct call *call_new(struct gtm_api_req *req, const char *allowed)
{
    const char *id = gtm_api_path(req, "report");
    if (!is_id(id)) {
        answer_not_found(req);
        return NULL;
    }
    struct call *c =
        allowed ? gtm_api_order_embedded(req, allowed, sizeof(*c)) : gtm_api_alloc(req, sizeof(*c));
    if (!c)
        return NULL;
    c->order.req = req;
    snprintf(c->stored.id, sizeof(c->stored.id), "%s", id);
    snprintf(c->stored.report_key, sizeof(c->stored.report_key), GTM_DRILL_REPORT_PREFIX "%s",
             c->stored.id);
    snprintf(c->stored.notes_key, sizeof(c->stored.notes_key), GTM_DRILL_NOTES_PREFIX "%s",
             c->stored.id);
    return c;
}

/* --- reading; each function takes c --- */

static void add_note(struct call *c);

static void answer_unreadable(struct call *c, int code, const struct gtm_error *err)
{
    gtm_api_problem(c->order.req, 503, "unavailable", "report %s cannot be read: %s", c->stored.id,
                    gtm_api_error_text(code, err));
    call_free(c);
}

static void fetch_key(struct call *c, const char *key, gtm_store_fetch_fn *done)
{
    struct gtm_store *store = gtm_api_parts(c->order.req)->store;
    int rc = store ? gtm_store_fetch(store, key, NULL, 1, done, c) : GTM_ESTATE;
    if (rc)
        answer_unreadable(c, rc, NULL);
}

/* The report is served even if its notes are unreadable. They are then null, and not []. */
static void answer_report(struct call *c)
{
    const struct gtm_json *notes = gtm_json_get(c->stored.notes, "notes");
    gtm_json_add_text(c->stored.report, "sha256", c->stored.sha256);
    if (!c->stored.notes_revision)
        gtm_json_add_array(c->stored.report, "notes");
    else if (gtm_json_type(notes) == GTM_JSON_ARRAY)
        gtm_json_add(c->stored.report, "notes", gtm_json_copy(notes));
    else
        gtm_json_add_null(c->stored.report, "notes");
    gtm_api_hashed_item(c->order.req, "DrillReport", c->stored.report);
    c->stored.report = NULL;
    call_free(c);
}

static void on_notes(void *arg, const struct gtm_store_fetched *fetched)
{
    struct call *c = arg;
    if (fetched->code) {
        answer_unreadable(c, fetched->code, fetched->err);
        return;
    }
    const struct gtm_store_entry *entry = fetched->count ? fetched->entries : NULL;
    gtm_json_free(c->stored.notes);
    c->stored.notes = entry ? gtm_json_parse(entry->value, entry->value_len, NULL) : NULL;
    c->stored.notes_revision = entry ? entry->revision : GTM_STORE_ABSENT;
    if (c->order.body)
        add_note(c);
    else
        answer_report(c);
}

static void on_report(void *arg, const struct gtm_store_fetched *fetched)
{
    struct call *c = arg;
    struct gtm_error err = {0};
    if (fetched->code) {
        answer_unreadable(c, fetched->code, fetched->err);
        return;
    }
    if (!fetched->count) {
        answer_not_found(c->order.req);
        call_free(c);
        return;
    }
    const struct gtm_store_entry *entry = fetched->entries;
    gtm_json_free(c->stored.report);
    c->stored.report = gtm_json_parse(entry->value, entry->value_len, &err);
    c->stored.report_revision = entry->revision;
    if (gtm_json_type(c->stored.report) != GTM_JSON_OBJECT)
        answer_unreadable(c, GTM_ECORRUPT, &err);
    else if (!gtm_sha256_hex(entry->value, entry->value_len, c->stored.sha256))
        answer_unreadable(c, GTM_ENOMEM, NULL);
    else
        fetch_key(c, c->stored.notes_key, on_notes);
}

void gtm_api_get_drill_report(struct gtm_api_req *req)
{
    struct call *c = call_new(req, NULL);
    if (!c)
        return;
    c->stored.report = gtm_api_drill_running(gtm_api_parts(req), c->stored.id);
    if (c->stored.report)
        answer_report(c);
    else
        fetch_key(c, c->stored.report_key, on_report);
}

/* --- adding --- */

static bool is_text_within(const char *text, size_t max_bytes)
{
    return text[strspn(text, " \t\r\n")] && strlen(text) <= max_bytes;
}

static bool is_day(const char *text)
{
    char midnight[GTM_TIME_TEXT_BYTES];
    int64_t wall_ms;
    snprintf(midnight, sizeof(midnight), "%.10sT00:00:00Z", text);
    return strlen(text) == strlen("2027-01-31") && gtm_time_parse(midnight, &wall_ms) == GTM_OK;
}

/* Returns a field of the body: NULL if it is absent, and "" if it is not a string. */
static const char *body_text(const struct call *c, const char *key)
{
    return gtm_json_type(gtm_json_get(c->order.body, key)) == GTM_JSON_NULL
               ? NULL
               : gtm_json_str(c->order.body, key, "");
}

/* Returns why the request is refused, or NULL. */
static const char *body_error(const struct call *c)
{
    const char *text = body_text(c, "text"), *severity = body_text(c, "severity");
    const char *owner = body_text(c, "owner"), *due = body_text(c, "due");
    const char *repeat = body_text(c, "repeat"), *sha256 = body_text(c, "sha256");
    if (text ? !is_text_within(text, TEXT_MAX) : !c->signs)
        return "text must be a text of 1 to 1000 bytes";
    if (severity && !gtm_api_list_has("low medium high", severity))
        return "severity must be low, medium or high";
    if (owner && !is_text_within(owner, OWNER_MAX))
        return "owner must be a text of 1 to 100 bytes";
    if (due && !is_day(due))
        return "due must be a day like 2027-01-31";
    if (repeat && !is_id(repeat))
        return "repeat must be the id of a run: gtmctl drill show";
    return sha256 && !gtm_sha256_ok(sha256) ? "sha256 must be 64 hex digits in lower case" : NULL;
}

static struct gtm_json *make_note(const struct call *c)
{
    static const char *const keys[] = {"text", "severity", "owner", "due", "repeat"};
    const struct gtm_order_change *order = &c->order.order;
    struct gtm_json *note = gtm_json_object();
    gtm_json_add_str(note, "kind", c->signs ? "signature" : "note");
    gtm_json_add_str(note, "report", c->stored.id);
    gtm_json_add_str(note, "sha256", c->stored.sha256);
    gtm_json_add_time(note, "at", order->put.since_ms);
    gtm_json_add_str(note, "by", order->put.owner);
    gtm_json_add_str(note, "role", order->role);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        gtm_json_add_str(note, keys[i], body_text(c, keys[i]));
    return note;
}

static void answer_note(struct call *c)
{
    gtm_json_add_bool(c->order.item, "dry_run", c->order.dry_run);
    gtm_api_item(c->order.req, 200, "DrillNote", c->order.item);
    c->order.item = NULL;
    call_free(c);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    if (!result->code) {
        answer_note(c);
    } else if (result->code == GTM_ECONFLICT && ++c->order.conflicts < TRIES_MAX) {
        fetch_key(c, c->stored.report_key, on_report);
    } else {
        if (result->code == GTM_ECONFLICT)
            gtm_api_problem(c->order.req, 409, "conflict", "nothing was added: others came first");
        else
            gtm_api_problem(c->order.req, 503, "unavailable",
                            "the change is not confirmed, but may have been stored (%s): see "
                            "gtmctl drill report %s before you repeat it",
                            gtm_err_text(result->code), c->stored.id);
        call_free(c);
    }
}

static int commit(struct call *c)
{
    const struct gtm_api_parts *d = gtm_api_parts(c->order.req);
    char subject[sizeof(GTM_OPERATION_PREFIX) + GTM_OPERATION_ID_BYTES];
    char *one = gtm_json_print(c->order.item, false);
    snprintf(subject, sizeof(subject), GTM_OPERATION_PREFIX "%s", c->stored.id);
    const struct gtm_audit_entry entry = {.time_ms = c->order.order.put.since_ms,
                                          .who = c->order.order.put.owner,
                                          .role = c->order.order.role,
                                          .node = d->now->node->name,
                                          .verb = c->signs ? "drill sign" : "drill note",
                                          .subject = subject,
                                          .why = body_text(c, "text"),
                                          .after = one};
    int rc = one ? gtm_drills_add_note(GTM_MODULE(d, drills), d->store, &c->stored, c->order.item,
                                       &entry, on_committed, c)
                 : GTM_ENOMEM;
    gtm_free(one);
    return rc;
}

static void add_note(struct call *c)
{
    const char *why = gtm_drill_note_refusal(&c->stored, body_text(c, "sha256"),
                                             c->signs ? c->order.order.put.owner : NULL);
    if (why) {
        gtm_api_problem(c->order.req, 409, "blocked", "nothing was added to report %s: %s",
                        c->stored.id, why);
        call_free(c);
        return;
    }
    gtm_api_order_set_item(&c->order, make_note(c));
    if (c->order.dry_run) {
        answer_note(c);
        return;
    }
    int rc = commit(c);
    if (rc) {
        gtm_api_problem(c->order.req, 503, "unavailable", "nothing was added: %s",
                        gtm_err_text(rc));
        call_free(c);
    }
}

static void post_note(struct gtm_api_req *req, bool signs, const char *allowed)
{
    struct call *c = call_new(req, allowed);
    if (!c)
        return;
    struct gtm_json *running = gtm_api_drill_running(gtm_api_parts(req), c->stored.id);
    bool runs = running != NULL;
    gtm_json_free(running);
    c->signs = signs;
    if (!runs && !body_error(c)) {
        fetch_key(c, c->stored.report_key, on_report);
        return;
    }
    if (runs)
        gtm_api_problem(req, 409, "blocked",
                        "run %s has not ended, so its report still changes: gtmctl operation "
                        "watch %s",
                        c->stored.id, c->stored.id);
    else
        gtm_api_bad_request(req, "%s", body_error(c));
    call_free(c);
}

void gtm_api_post_drill_note(struct gtm_api_req *req)
{
    post_note(req, false, "text severity owner due repeat sha256");
}

void gtm_api_post_drill_sign(struct gtm_api_req *req)
{
    post_note(req, true, "text sha256");
}
