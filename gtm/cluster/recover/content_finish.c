/* SPDX-License-Identifier: Apache-2.0
 *
 * What of a copy cannot be written back as it stands, and the words for it. See content.h.
 */
#include "gtm/cluster/recover/content_int.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/coord/keys.h"
#include "gtm/model/drill.h"
#include "gtm/model/operation.h"
#include "policies/failover/plan_run.h"
#include "policies/operations/shift_machine.h"
#include "replication/core/group.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLAN_RUN_PREFIX "plan/run/"
#define SENTENCE_BYTES  1024

void gtm_recover_say(struct gtm_json *report, const char *list, const char *fmt, ...)
{
    char text[SENTENCE_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_json_append_str(gtm_json_get(report, list), text);
}

static bool is_under(const struct gtm_store_entry *entry, const char *prefix)
{
    return entry->value && strncmp(entry->key, prefix, strlen(prefix)) == 0;
}

/* Takes text; NULL drops the entry. */
static void set(struct gtm_store_entry *entry, char *text)
{
    gtm_free((void *)(uintptr_t)entry->value);
    entry->value = text;
    entry->value_len = text ? strlen(text) : 0;
}

/* Takes text (NULL: GTM_ENOMEM). */
static int put(struct gtm_content *content, const char *key, char *text)
{
    struct gtm_store_entry *entry = content__find(content, key);
    if (!entry || !text)
        return content__add(content, key, text);
    set(entry, text);
    return GTM_OK;
}

/* NULL: it is not there, or no object. */
static struct gtm_json *object_of(const struct gtm_content *content, const char *key)
{
    const struct gtm_store_entry *entry = content__find(content, key);
    struct gtm_json *json =
        entry && entry->value ? gtm_json_parse(entry->value, entry->value_len, NULL) : NULL;
    if (gtm_json_type(json) == GTM_JSON_OBJECT)
        return json;
    gtm_json_free(json);
    return NULL;
}

/* --- the intent --- */

/* GTM_ENOTFOUND: not all. An older revision whose list only etcd has is judged by that list, which
 * was written after the files. */
static int has_chunks(const struct gtm_content *content, const struct gtm_store_entry *entry)
{
    struct gtm_manifest *manifest = NULL;
    const struct gtm_blob_ref *blob;
    int rc = gtm_manifest_parse(entry->value, entry->value_len, &manifest, NULL);
    if (rc == GTM_OK) {
        rc = content__read_list(content, manifest);
        if (rc == GTM_ENOTFOUND && manifest->rev != content->card.intent)
            rc = GTM_OK;
    }
    for (struct gtm_blob_cursor at = {0}; !rc && (blob = gtm_manifest_next_blob(manifest, &at));)
        if (!content__has_chunk(content, blob->sha256))
            rc = GTM_ENOTFOUND;
    gtm_manifest_free(manifest);
    return rc && rc != GTM_ENOMEM ? GTM_ENOTFOUND : rc;
}

static int mend_revisions(struct gtm_content *content, struct gtm_json *report)
{
    size_t gone = 0;
    for (size_t i = 0; i < content->sorted; i++) {
        struct gtm_store_entry *entry = &content->entries[i];
        if (!is_under(entry, GTM_INTENT_REV_PREFIX))
            continue;
        int64_t rev = strtoll(strrchr(entry->key, '/') + 1, NULL, 10);
        bool later = rev > content->card.intent;
        int rc = later ? GTM_OK : has_chunks(content, entry);
        if (rc == GTM_ENOMEM || (rc && rev == content->card.intent))
            return rc;
        if (later)
            gtm_recover_say(report, "missing",
                            "revision %" PRId64
                            " of the configuration: it had not become active, and does not now",
                            rev);
        if (rc || later)
            set(entry, NULL);
        gone += rc != GTM_OK;
    }
    if (gone)
        gtm_recover_say(report, "missing",
                        "older revisions of the configuration (%zu): nodes keep the files of the "
                        "last ones only",
                        gone);
    return GTM_OK;
}

static int add_chunks(struct gtm_content *content)
{
    char key[GTM_BLOB_KEY_BYTES];
    const char *sha256;
    int rc = GTM_OK;
    for (size_t it = 0; !rc && gtm_map_next(content->chunks, &it, &sha256, NULL);) {
        snprintf(key, sizeof(key), GTM_BLOB_PREFIX "%s", sha256);
        rc = content__add(content, key, gtm_map_remove(content->chunks, sha256));
    }
    return rc;
}

/* The next leader's would be lower for ever, and it would seem to have written long ago. */
static int mend_view(struct gtm_content *content)
{
    struct gtm_json *view = object_of(content, "view/rev");
    if (!view)
        return GTM_OK;
    gtm_json_add_i64(gtm_json_without(view, "fence"), "fence", 0);
    return put(content, "view/rev", gtm_json_take(view));
}

/* --- operations --- */

static int stop_drill(struct gtm_content *content, const struct gtm_operation *op, const char *who)
{
    struct gtm_json *stop = gtm_json_object();
    gtm_json_add_i64(stop, "v", 1);
    gtm_json_add_str(stop, "operation", op->id);
    gtm_json_add_str(stop, "by", who);
    gtm_json_add_str(stop, "reason", "etcd was recovered");
    return put(content, GTM_DRILL_STOP_KEY, gtm_json_take(stop));
}

static int hold_plan(struct gtm_content *content, const struct gtm_operation *op)
{
    char key[sizeof(PLAN_RUN_PREFIX) + GTM_OPERATION_ID_BYTES];
    snprintf(key, sizeof(key), PLAN_RUN_PREFIX "%s", op->id);
    struct gtm_json *record = object_of(content, key);
    if (!record)
        return GTM_OK;
    gtm_json_add_bool(gtm_json_without(record, "held"), "held", true);
    return put(content, key, gtm_json_take(record));
}

static int park(struct gtm_content *content, const char *key, struct gtm_operation *op)
{
    op->state = GTM_OPERATION_PARKED;
    snprintf(op->why, sizeof(op->why), "%s", POLICY_PLAN_RECOVERED);
    return put(content, key, gtm_operation_print(op));
}

static int mend_operation(struct gtm_content *content, const char *key, struct gtm_operation *op,
                          const char *who, struct gtm_json *report)
{
    const char *fate =
        "is blocked (PARKED): check what it had done, then run gtmctl operation resume ID or abort";
    int rc = GTM_OK;
    if (strncmp(op->subject, REPL_PREFIX, strlen(REPL_PREFIX)) == 0) {
        fate = "goes on if no agent knows a later state, and ends otherwise";
    } else if (strcmp(op->kind, policy_shift_machine.kind) == 0) {
        fate = "continues as its override says";
    } else if (strcmp(op->kind, GTM_DRILL_KIND) == 0) {
        fate = "is aborted";
        rc = stop_drill(content, op, who);
    } else if (strcmp(op->kind, policy_plan_machine.kind) == 0 && op->parent[0]) {
        fate = "goes back with its drill";
    } else {
        rc = hold_plan(content, op);
        rc = rc ? rc : park(content, key, op);
    }
    gtm_recover_say(report, "afterwards", "operation %s (%s of %s) %s", op->id, op->kind,
                    op->subject, fate);
    return rc;
}

static int mend_operations(struct gtm_content *content, const char *who, struct gtm_json *report)
{
    struct gtm_operation *op = gtm_malloc(sizeof(*op));
    int rc = op ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; !rc && i < content->sorted; i++) {
        const struct gtm_store_entry *entry = &content->entries[i];
        if (!is_under(entry, GTM_OPERATION_PREFIX))
            continue;
        rc = gtm_operation_parse(entry->value, entry->value_len, op, NULL);
        if (!rc && !gtm_operation_ended(op))
            rc = mend_operation(content, entry->key, op, who, report);
        rc = rc == GTM_ENOMEM ? rc : GTM_OK; /* nobody goes on with one that cannot be read */
    }
    gtm_free(op);
    return rc;
}

static void tell_of_groups(const struct gtm_content *content, struct gtm_json *report)
{
    for (size_t i = 0; i < content->sorted; i++) {
        const struct gtm_store_entry *entry = &content->entries[i];
        const char *name = is_under(entry, REPL_PREFIX) ? entry->key + strlen(REPL_PREFIX) : "";
        const char *slash = strchr(name, '/');
        if (slash && strcmp(slash, "/own") == 0)
            gtm_recover_say(
                report, "afterwards",
                "database %.*s keeps its primary, and can fail over again once every agent has "
                "reported: remove a member that is lost for good from the database cluster",
                (int)(slash - name), name);
    }
}

/* --- the audit chain --- */

static int mend_audit(struct gtm_content *content, const struct gtm_content_finish *how,
                      struct gtm_json *report)
{
    struct gtm_store_entry *entry = content__find(content, GTM_AUDIT_HEAD);
    struct gtm_audit_head head = {.seq = content->card.audit, .first = content->card.audit + 1};
    struct gtm_audit_entry seam = how->entry;
    char key[GTM_AUDIT_KEY_BYTES], gone[160];
    snprintf(gone, sizeof(gone),
             "{\"gone_from\":%" PRId64 ",\"gone_to\":%" PRId64 ",\"hash\":\"%s\"}",
             how->chain_in_etcd + 1, head.seq, content->card.audit_hash);
    if (head.seq > how->chain_in_etcd)
        gtm_recover_say(report, "missing",
                        "entries %" PRId64 " to %" PRId64 " of the audit chain: nodes keep only "
                        "the last one's hash",
                        how->chain_in_etcd + 1, head.seq);
    if (how->chain_in_etcd) {
        if (entry)
            set(entry, NULL);
        return GTM_OK;
    }
    memcpy(head.hash, content->card.audit_hash, sizeof(head.hash));
    seam.subject = "audit";
    seam.before = head.seq ? gone : NULL;
    struct gtm_json *json = gtm_audit_entry_json(&seam);
    gtm_audit_key(head.first, key);
    int rc = content__add(content, key, json ? gtm_audit_entry_print(json, &head) : NULL);
    gtm_json_free(json);
    return rc ? rc : put(content, GTM_AUDIT_HEAD, gtm_audit_head_print(&head));
}

/* --- all --- */

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct gtm_store_entry *)a)->key,
                  ((const struct gtm_store_entry *)b)->key);
}

/* Also of a key that was added twice only one stays. */
static void put_in_order(struct gtm_content *content)
{
    size_t kept = 0;
    qsort(content->entries, content->count, sizeof(*content->entries), by_key);
    for (size_t i = 0; i < content->count; i++) {
        struct gtm_store_entry *entry = &content->entries[i];
        if (entry->value && (!kept || by_key(&content->entries[kept - 1], entry) != 0)) {
            content->entries[kept++] = *entry;
            continue;
        }
        set(entry, NULL);
        gtm_free((void *)(uintptr_t)entry->key);
    }
    content->count = content->sorted = kept;
}

static int tell_kinds(const struct gtm_content *content, bool etcd_is_empty,
                      struct gtm_json *report)
{
    size_t *counts = gtm_calloc(gtm_key_kinds_count + 1, sizeof(*counts));
    struct gtm_buf only_etcd = {0}, dropped = {0};
    if (!counts)
        return GTM_ENOMEM;
    for (size_t i = 0; i < content->count; i++) {
        const struct gtm_key_kind *kind = gtm_key_kind_of(content->entries[i].key);
        counts[kind ? (size_t)(kind - gtm_key_kinds) : gtm_key_kinds_count]++;
    }
    for (size_t k = 0; k <= gtm_key_kinds_count; k++) {
        const char *what = k < gtm_key_kinds_count ? gtm_key_kinds[k].what : "keys of a newer gtmd";
        if (what && k < gtm_key_kinds_count && gtm_key_kinds[k].fate == GTM_KEY_NO_COPY)
            gtm_buf_addf(&only_etcd, "%s%s", only_etcd.len ? ", " : "", what);
        if (what && k < gtm_key_kinds_count && gtm_key_kinds[k].fate == GTM_KEY_PASSING)
            gtm_buf_addf(&dropped, "%s%s", dropped.len ? ", " : "", what);
        if (!what || !counts[k])
            continue;
        struct gtm_json *one = gtm_json_append_object(gtm_json_get(report, "has"));
        gtm_json_add_str(one, "what", what);
        gtm_json_add_i64(one, "count", (int64_t)counts[k]);
    }
    if (etcd_is_empty && only_etcd.data)
        gtm_recover_say(report, "missing", "what no node copies: %s", only_etcd.data);
    if (dropped.data)
        gtm_recover_say(report, "missing",
                        "what is never written back, and must be given again: %s", dropped.data);
    gtm_buf_fini(&dropped);
    gtm_buf_fini(&only_etcd);
    gtm_free(counts);
    return GTM_OK;
}

int gtm_content_finish(struct gtm_content *content, const struct gtm_content_finish *how,
                       struct gtm_json *report, struct gtm_error *err)
{
    int rc = mend_revisions(content, report);
    if (rc == GTM_ENOTFOUND)
        return gtm_error_set(err, rc,
                             "no node that was reached has all files of revision %" PRId64
                             " of the configuration: start one that has served it, name a node "
                             "with an older copy, or run gtmctl snapshot restore PATH",
                             content->card.intent);
    rc = rc ? rc : mend_view(content);
    rc = rc ? rc : mend_operations(content, how->entry.who, report);
    rc = rc ? rc : mend_audit(content, how, report);
    rc = rc ? rc : add_chunks(content);
    tell_of_groups(content, report);
    put_in_order(content);
    rc = rc ? rc : tell_kinds(content, !how->chain_in_etcd, report);
    return rc ? gtm_error_set(err, rc, "%s", gtm_err_text(rc)) : GTM_OK;
}
