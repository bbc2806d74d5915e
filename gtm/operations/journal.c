/* SPDX-License-Identifier: Apache-2.0
 *
 * See journal.h.
 */
#include "gtm/operations/journal.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/model/trace.h"

#include <stdio.h>
#include <string.h>

#define KEY_BYTES 96
#define PRUNE_MAX 60 /* in one commit, each with its evidence */

int gtm_journal_get(const struct gtm_store *store, const char *id, struct gtm_operation *ret,
                    int64_t *ret_revision, struct gtm_error *err)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), GTM_OPERATION_PREFIX "%.64s", id);
    if (gtm_store_get(store, key, &entry))
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "there is no operation '%.64s': gtmctl operation list", id);
    if (ret_revision)
        *ret_revision = entry.revision;
    return gtm_operation_parse(entry.value, entry.value_len, ret, err);
}

struct search {
    const char *kind, *subject;
    struct gtm_operation *newest;
    bool found;
};

static int keep_newest(void *arg, const struct gtm_store_entry *entry)
{
    struct search *s = arg;
    struct gtm_operation op;
    if (!strstr(entry->value, s->subject) ||
        gtm_operation_parse(entry->value, entry->value_len, &op, NULL) ||
        op.state != GTM_OPERATION_DONE || strcmp(op.kind, s->kind) != 0 ||
        strcmp(op.subject, s->subject) != 0 || (s->found && op.began_ms < s->newest->began_ms))
        return 0;
    gtm_operation_copy(s->newest, &op);
    s->found = true;
    return 0;
}

const struct gtm_operation *gtm_journal_last_done(const struct gtm_store *store, const char *kind,
                                                  const char *subject, struct gtm_operation *out)
{
    struct search s = {kind, subject, out, false};
    return !gtm_store_list(store, GTM_OPERATION_PREFIX, keep_newest, &s) && s.found ? out : NULL;
}

bool gtm_journal_running(const struct gtm_store *store, const char *subject,
                         char ret_id[GTM_OPERATION_ID_BYTES])
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), GTM_RUN_PREFIX "%.80s", subject);
    if (gtm_store_get(store, key, &entry))
        return false;
    struct gtm_json *root = gtm_json_parse(entry.value, entry.value_len, NULL);
    snprintf(ret_id, GTM_OPERATION_ID_BYTES, "%s", gtm_json_str(root, "operation", ""));
    gtm_json_free(root);
    return true;
}

/* lint: late — the run goes with its operation, which the caller guards. */
int gtm_journal_commit(struct gtm_store *store, const struct gtm_journal_write *write,
                       gtm_store_done_fn *done, void *arg)
{
    const struct gtm_operation *op = write->op;
    struct gtm_store_change changes[GTM_JOURNAL_MORE_MAX + 2];
    char key[KEY_BYTES], run_key[KEY_BYTES], run[KEY_BYTES];
    size_t count = 0;
    if (write->more_count > GTM_JOURNAL_MORE_MAX)
        return GTM_EINVAL;
    char *text = gtm_operation_print(op);
    if (!text)
        return GTM_ENOMEM;
    gtm_trace_tell_log(op->id, op->parent); /* the writer may log before any watch has it */
    snprintf(key, sizeof(key), GTM_OPERATION_PREFIX "%s", op->id);
    snprintf(run_key, sizeof(run_key), GTM_RUN_PREFIX "%s", op->subject);
    snprintf(run, sizeof(run), "{\"v\":1,\"operation\":\"%s\"}", op->id);
    for (; count < write->more_count; count++)
        changes[count] = write->more[count];
    changes[count++] =
        (struct gtm_store_change){GTM_STORE_PUT, key, text, strlen(text), write->revision, false};
    bool begins = write->revision == GTM_STORE_ABSENT;
    if (gtm_operation_ended(op))
        changes[count++] =
            (struct gtm_store_change){.kind = GTM_STORE_DELETE,
                                      .key = run_key,
                                      .expect = begins ? GTM_STORE_ABSENT : GTM_STORE_ANY};
    else if (begins)
        changes[count++] = (struct gtm_store_change){GTM_STORE_PUT, run_key,          run,
                                                     strlen(run),   GTM_STORE_ABSENT, false};
    int rc = write->entry ? gtm_audit_commit(store, write->entry, changes, count, done, arg)
                          : gtm_store_commit(store, changes, count, done, arg);
    gtm_free(text);
    return rc;
}

/* --- pruning --- */

struct pruning {
    const struct gtm_store *store;
    size_t wanted, count;
    struct gtm_store_change changes[2 * PRUNE_MAX];
    char evidence[PRUNE_MAX][KEY_BYTES];
};

static int count_key(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    ++*(size_t *)arg;
    return 0;
}

/* A parent that has not ended knows by its children what it has tried. */
static bool is_needed(const struct gtm_store *store, const struct gtm_operation *op)
{
    struct gtm_operation parent = {0};
    int64_t revision;
    return op->parent[0] && !gtm_journal_get(store, op->parent, &parent, &revision, NULL) &&
           !gtm_operation_ended(&parent);
}

static int take_roster(void *arg, const struct gtm_store_entry *entry)
{
    struct pruning *p = arg;
    char key[KEY_BYTES];
    struct gtm_store_entry op;
    snprintf(key, sizeof(key), GTM_OPERATION_PREFIX "%.64s",
             entry->key + strlen(GTM_ROSTER_PREFIX));
    if (p->count < PRUNE_MAX && gtm_store_get(p->store, key, &op) == GTM_ENOTFOUND)
        p->changes[p->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
    return 0;
}

static int take_ended(void *arg, const struct gtm_store_entry *entry)
{
    struct pruning *p = arg;
    struct gtm_operation op;
    if (gtm_operation_parse(entry->value, entry->value_len, &op, NULL) == GTM_OK &&
        gtm_operation_ended(&op) && !is_needed(p->store, &op))
        p->changes[p->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
    return p->count == p->wanted || p->count == PRUNE_MAX;
}

/* lint: late — evidence goes with its operation, over that one's revision. */
void gtm_journal_prune(struct gtm_store *store)
{
    size_t all = 0, running = 0;
    if (gtm_store_list(store, GTM_OPERATION_PREFIX, count_key, &all) ||
        gtm_store_list(store, GTM_RUN_PREFIX, count_key, &running) ||
        all <= running + GTM_JOURNAL_KEEP)
        return;
    struct pruning p = {.store = store, .wanted = all - running - GTM_JOURNAL_KEEP};
    if (gtm_store_list(store, GTM_OPERATION_PREFIX, take_ended, &p) < 0 ||
        gtm_store_list(store, GTM_ROSTER_PREFIX, take_roster, &p) || !p.count)
        return;
    for (size_t i = 0, doomed = p.count; i < doomed; i++) {
        const char *key = p.changes[i].key;
        if (strncmp(key, GTM_OPERATION_PREFIX, strlen(GTM_OPERATION_PREFIX)) != 0)
            continue;
        snprintf(p.evidence[i], KEY_BYTES, GTM_EVIDENCE_PREFIX "%.64s",
                 key + strlen(GTM_OPERATION_PREFIX));
        p.changes[p.count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = p.evidence[i], .expect = GTM_STORE_ANY};
    }
    int rc = gtm_store_commit(store, p.changes, p.count, NULL, NULL);
    if (rc)
        gtm_log(GTM_LOG_WARN, "journal", "old operations stay until the next try",
                gtm_kv_str("why", gtm_err_text(rc)));
}
