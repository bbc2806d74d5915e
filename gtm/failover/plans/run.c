/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a run from the store, and commits it. See plans_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/suggest.h"

#include <stdio.h>
#include <string.h>

const char *plans__key(const char *prefix, const char *name, char out[PLANS_KEY_BYTES])
{
    snprintf(out, PLANS_KEY_BYTES, "%.32s%.80s", prefix, name);
    return out;
}

struct gtm_json *plans__read_doc(const struct gtm_plans *plans, const char *prefix,
                                 const char *name)
{
    char key[PLANS_KEY_BYTES];
    return gtm_doc_read(plans->host->store, plans__key(prefix, name, key), NULL);
}

/* --- the world of its turns --- */

const struct plans__kind *plans__kind_of(enum policy_plan_kind kind)
{
    static const struct plans__kind *const kinds[POLICY_PLAN_KINDS] = {
        &plans__verify, &plans__capacity, &plans__switchover, &plans__shift};
    return kinds[kind];
}

static void on_prepare(void *ctx, unsigned i, struct policy_step_record *rec)
{
    struct plans__run *r = ctx;
    const struct plans__kind *kind = plans__kind_of(r->plan.steps[i].kind);
    if (kind->prepare)
        kind->prepare(r, i, rec);
}

static enum policy_plan_progress on_poll(void *ctx, unsigned i, struct policy_step_record *rec,
                                         char text[PLANS_TEXT_BYTES])
{
    struct plans__run *r = ctx;
    return plans__kind_of(r->plan.steps[i].kind)->poll(r, i, rec, text);
}

struct plans__run *plans__run_new(struct gtm_plans *plans)
{
    struct plans__run *r = gtm_calloc(1, sizeof(*r));
    if (!r)
        return NULL;
    r->plans = plans;
    r->turn.plan = &r->plan;
    r->turn.run = &r->record;
    r->turn.world = (struct policy_plan_world){.now_ms = plans__wall_ms(plans),
                                               .hash = r->active_hash,
                                               .ctx = r,
                                               .forecast = plans__forecast,
                                               .prepare = on_prepare,
                                               .poll = on_poll,
                                               .answer = plans__answer};
    return r;
}

void plans__run_free(struct plans__run *r)
{
    if (r)
        gtm_json_free(r->copy);
    gtm_free(r);
}

/* --- reading --- */

static int no_such_plan(const struct gtm_intent *intent, const char *name, struct gtm_error *err)
{
    const char *best = NULL;
    unsigned distance = 0;
    EACH_ITEM(p, gtm_intent_section(intent, "plans"))
        gtm_suggest_try(name, gtm_json_str(p, "name", ""), &best, &distance);
    return gtm_error_set(err, GTM_ENOTFOUND, "there is no plan '%.100s'%s%s%s: gtmctl plan list",
                         name, best ? " (did you mean '" : "", best ? best : "", best ? "'?)" : "");
}

static int read_copy(struct plans__run *r, struct gtm_error *err)
{
    return policy_plan_read(gtm_json_get(r->copy, "plan"), gtm_json_get(r->copy, "with"), &r->plan,
                            err);
}

int plans__prepare(struct plans__run *r, const struct gtm_plan_start *start, struct gtm_error *err)
{
    const struct gtm_intent *intent = r->plans->host->now->intent;
    const struct gtm_json *item = policy_plan_find(intent, start->plan);
    if (!item)
        return no_such_plan(intent, start->plan, err);
    bool has_values = gtm_json_type(start->with) == GTM_JSON_OBJECT;
    r->copy = gtm_codec_document();
    if (start->hold_ms)
        gtm_json_add_i64(r->copy, "hold_ms", start->hold_ms);
    gtm_json_add(r->copy, "plan", gtm_json_copy(item));
    gtm_json_add(r->copy, "with", has_values ? gtm_json_copy(start->with) : gtm_json_object());
    if (!gtm_json_get(r->copy, "plan") || !gtm_json_get(r->copy, "with"))
        return gtm_error_nomem(err);
    int rc = read_copy(r, err);
    if (rc)
        return rc;
    struct gtm_json *took = plans__read_doc(r->plans, PLANS_TOOK_PREFIX, r->plan.name);
    policy_plan_begin(&r->plan, start->level, gtm_json_get(took, "steps"), &r->record);
    gtm_json_free(took);
    policy_plan_fmt(r->record.rules, "%s", start->rules ? start->rules : "");
    memcpy(r->active_hash, r->plan.hash, sizeof(r->active_hash));
    return GTM_OK;
}

int gtm_plans_record(const struct gtm_plans *plans, const char *id, struct policy_plan_run *ret,
                     struct gtm_error *err)
{
    char key[PLANS_KEY_BYTES];
    struct gtm_store_entry entry;
    if (gtm_store_get(plans->host->store, plans__key(PLANS_RUN_PREFIX, id, key), &entry))
        return gtm_error_set(err, GTM_ENOTFOUND, "there is no stored record %s", key);
    return policy_plan_run_parse(entry.value, entry.value_len, ret, err);
}

/* Marks the hooks that a drill has yet to undo. That undo must not come after this run's call. */
static int mark_owed_undos(struct plans__run *r)
{
    char subject[PLANS_TEXT_BYTES], id[GTM_OPERATION_ID_BYTES];
    policy_plan_fmt(subject, "%s/drill", r->op.subject);
    if (!gtm_journal_running(r->plans->host->store, subject, id))
        return GTM_OK;
    struct policy_plan_run *drill = gtm_malloc(sizeof(*drill));
    int rc = drill ? gtm_plans_record(r->plans, id, drill, NULL) : GTM_ENOMEM;
    for (unsigned d = 0; !rc && d < drill->count; d++) {
        int i = policy_plan_index(&r->plan, drill->steps[d].name);
        if (i >= 0 && r->plan.steps[i].undo)
            r->turn.undo_owed[i] =
                drill->steps[d].acts && drill->steps[d].state <= POLICY_PLAN_UNDOING;
    }
    gtm_free(drill);
    return rc == GTM_ENOMEM ? rc : GTM_OK;
}

int plans__read(struct plans__run *r, const char *id, struct gtm_error *err)
{
    int rc = gtm_journal_get(r->plans->host->store, id, &r->op, &r->revision, err);
    if (rc) {
        r->revision = GTM_STORE_ABSENT;
        return rc;
    }
    if (strcmp(r->op.kind, policy_plan_machine.kind) != 0)
        return gtm_error_set(err, GTM_ESTATE, "it is a %s, no run of a plan", r->op.kind);
    if (gtm_operation_ended(&r->op))
        return gtm_error_set(err, GTM_ESTATE, "it has ended as %s",
                             gtm_operation_state_words[r->op.state]);
    r->copy = plans__read_doc(r->plans, PLANS_COPY_PREFIX, id);
    rc = gtm_plans_record(r->plans, id, &r->record, err);
    rc = rc ? rc : read_copy(r, err);
    if (rc == GTM_ENOMEM)
        return rc;
    if (rc || !policy_plan_matches(&r->plan, &r->record))
        return gtm_error_set(
            err, GTM_EPARSE,
            "its record cannot be read. gtmctl operation abort %s ends it, and undoes nothing", id);
    const struct gtm_json *item = policy_plan_find(r->plans->host->now->intent, r->plan.name);
    if ((item && !policy_plan_hash(item, r->active_hash)) || mark_owed_undos(r))
        return gtm_error_nomem(err);
    return GTM_OK;
}

/* --- writing --- */

/* Waits, approvals, and steps that were blocked or had nothing to do add no duration. */
static char *history_text(const struct plans__run *r)
{
    int64_t took_ms[POLICY_PLAN_STEPS_MAX];
    for (unsigned i = 0; i < r->plan.count; i++) {
        const struct policy_step_record *rec = &r->record.steps[i];
        bool typical =
            rec->through && !rec->troubled && (rec->acts || rec->kind == POLICY_PLAN_VERIFY);
        took_ms[i] = typical ? rec->ended_ms - rec->began_ms : -1;
    }
    struct gtm_json *old = plans__read_doc(r->plans, PLANS_TOOK_PREFIX, r->plan.name);
    struct gtm_json *next = gtm_codec_document();
    gtm_json_add(next, "steps",
                 policy_plan_add_history(gtm_json_get(old, "steps"), &r->plan, took_ms));
    gtm_json_free(old);
    return gtm_json_take(next);
}

/* lint: late — goes with the operation, over its revision. */
static struct gtm_store_change put_or_delete(const char *key, const char *text)
{
    return (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                     .key = key,
                                     .value = text,
                                     .value_len = text ? strlen(text) : 0,
                                     .expect = GTM_STORE_ANY};
}

int plans__commit(struct plans__run *r, const struct gtm_audit_entry *entry,
                  const struct gtm_plan_start *start, gtm_store_done_fn *done, void *arg)
{
    char keys[3][PLANS_KEY_BYTES];
    struct gtm_store_change more[5];
    struct gtm_audit_entry audit = entry ? *entry : (struct gtm_audit_entry){0};
    bool ends = gtm_operation_ended(&r->op), begins = r->revision == GTM_STORE_ABSENT;
    char *record = policy_plan_run_print(&r->record);
    char *other = ends ? history_text(r) : begins ? gtm_json_print(r->copy, false) : NULL;
    size_t count = 0;
    more[count++] = put_or_delete(plans__key(PLANS_RUN_PREFIX, r->op.id, keys[0]), record);
    if (ends || begins)
        more[count++] =
            put_or_delete(plans__key(PLANS_COPY_PREFIX, r->op.id, keys[1]), ends ? NULL : other);
    if (ends) {
        more[count++] = put_or_delete(plans__key(PLANS_TOOK_PREFIX, r->plan.name, keys[2]), other);
        count = gtm_doc_spare_later(r->plans->host->store, more, count); /* a run can always end */
    }
    for (size_t i = 0; start && i < start->guards_count && i < 2; i++)
        more[count++] = start->guards[i];
    snprintf(r->op.owner, sizeof(r->op.owner), "%s", r->plans->host->now->node->name);
    audit.time_ms = plans__wall_ms(r->plans);
    audit.node = r->op.owner;
    audit.subject = r->op.subject;
    const struct gtm_journal_write write = {&r->op, r->revision, entry ? &audit : NULL, more,
                                            count};
    int rc = !record || (!other && (ends || begins))
                 ? GTM_ENOMEM
                 : gtm_journal_commit(r->plans->host->store, &write, done, arg);
    gtm_free(record);
    gtm_free(other);
    return rc;
}
