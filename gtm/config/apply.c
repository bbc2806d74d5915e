/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps of an apply on the loop. See apply.h; what takes long is in apply_work.c.
 */
#include "gtm/config/apply.h"

#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"
#include "gtm/config/apply_int.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/model/drill.h"
#include "gtm/model/fleet.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/level.h"
#include "gtm/model/revision/claim.h"
#include "gtm/model/tables/intent_waiting.h"
#include "replication/store/table.h"

#include <stdio.h>
#include <string.h>

#define DROP_REVISIONS_MAX 20 /* with one apply */
#define CHANGES_MAX        (6 + DROP_REVISIONS_MAX)
#define ROUNDS_MAX         5 /* each but the first means that chunks were deleted meanwhile */

void gtm_intent_proposal_fini(struct gtm_intent_proposal *proposal)
{
    gtm_manifest_free(proposal->files);
    gtm_free(proposal->delete_kind);
    gtm_free(proposal->delete_name);
    gtm_free(proposal->why);
    *proposal = (struct gtm_intent_proposal){0};
}

/* --- the end --- */

static void cleaned(void *arg)
{
    apply__free(arg);
}

static void finish(struct apply *a)
{
    struct gtm_intent_outcome outcome = {.code = a->code,
                                         .text =
                                             a->err.text[0] ? a->err.text : gtm_err_text(a->code),
                                         .base_rev = a->base_rev,
                                         .rev = a->rev,
                                         .changed = a->changed,
                                         .rollout = a->rev && a->own.rev ? &a->own : NULL,
                                         .findings = &a->findings,
                                         .diff = a->diff,
                                         .mass = a->mass,
                                         .summary = a->summary,
                                         .again = a->again,
                                         .trial = a->trial,
                                         .begins = a->changed ? a->begins : NULL};
    if (a->sync)
        gtm_intent_sync__leave(a->sync, a);
    a->done(a->arg, &outcome);
    a->diff = outcome.diff;
    a->mass = outcome.mass;
    a->summary = outcome.summary;
    a->again = outcome.again;
    if (gtm_loop_work(a->opts.loop, apply__work_clean, cleaned, a)) {
        apply__work_clean(a); /* late, but there is nobody else to do it */
        apply__free(a);
    }
}

/* An empty text stands for the code's own. */
static void fail(struct apply *a, int code, const char *text)
{
    a->code = gtm_error_set(&a->err, code, "%s", text);
    finish(a);
}

static void next_work(struct apply *a, void (*work)(void *arg), void (*done)(void *arg))
{
    if (gtm_loop_long(a->opts.loop, work, done, a))
        fail(a, GTM_ELIMIT, "too much work is waiting");
}

/* --- the transaction --- */

static void put_all(struct apply *a);

static bool still_base(const struct apply *a)
{
    return gtm_doc_revision(a->opts.store, GTM_INTENT_CUR_KEY) == a->base_revision;
}

/* Looks at intent/next as it is now. False: another revision is on its way, and this one may not
 * overtake it. */
static bool way_is_free(struct apply *a)
{
    a->last_revision = gtm_intent_next_read(a->opts.store, &a->last);
    if (!policy_rollout_runs(&a->last) || a->overtakes || a->want.dry_run)
        return true;
    a->code = gtm_error_set(
        &a->err, GTM_ECONFLICT,
        "revision %lld by %s is being rolled out: nothing was changed; wait for it (gtmctl rollout "
        "status), revert it (gtmctl rollout abort), or overtake it (--now)",
        (long long)a->last.rev, a->last.who);
    return false;
}

static void fail_conflict(struct apply *a)
{
    if (way_is_free(a))
        a->code = gtm_error_set(&a->err, GTM_ECONFLICT,
                                "somebody else applied at the same time: look at the differences "
                                "again (gtmctl diff FILE)");
    finish(a);
}

static void committed(void *arg, const struct gtm_store_result *result)
{
    struct apply *a = arg;
    if (result->code == GTM_ECONFLICT && still_base(a) && a->rounds < ROUNDS_MAX) {
        put_all(a); /* chunks were deleted meanwhile, perhaps some of these */
        return;
    }
    if (result->code == GTM_ECONFLICT) {
        if (still_base(a))
            fail(a, GTM_ECONFLICT, "chunks were deleted from etcd again and again: try again");
        else
            fail_conflict(a);
        return;
    }
    if (result->code) {
        fail(a, result->code, result->err ? result->err->text : "");
        return;
    }
    a->rev = a->next->rev;
    gtm_log(GTM_LOG_INFO, "intent", "a revision was applied", gtm_kv_int("rev", a->rev),
            gtm_kv_str("who", a->want.who), gtm_kv_str("why", a->want.why ? a->want.why : ""));
    finish(a);
}

static int commit_audited(struct apply *a, const struct gtm_store_change *changes, size_t count)
{
    char subject[48], before[64];
    snprintf(subject, sizeof(subject), "intent/%lld", (long long)a->next->rev);
    snprintf(before, sizeof(before), "{\"rev\":%lld}", (long long)a->base_rev);
    char *summary = gtm_json_print(a->summary, false);
    const struct gtm_json *claim = gtm_claim_of(a->next);
    char *claimed = claim ? gtm_json_print(claim, false) : NULL;
    char *after = gtm_asprintf("{\"rev\":%lld,\"sha256\":\"%s\",\"objects\":%s%s%s}",
                               (long long)a->next->rev, a->sha256, summary ? summary : "{}",
                               claimed ? ",\"" GTM_CLAIM_KEY "\":" : "", claimed ? claimed : "");
    struct gtm_audit_entry entry = {.time_ms = a->next->time_ms,
                                    .who = a->want.who,
                                    .role = a->want.role,
                                    .node = a->opts.now->node->name,
                                    .verb = a->want.verb,
                                    .subject = subject,
                                    .why = a->want.why,
                                    .before = a->base_rev ? before : NULL,
                                    .after = after};
    int rc = summary && after && (claimed || !claim)
                 ? gtm_audit_commit(a->opts.store, &entry, changes, count, committed, a)
                 : GTM_ENOMEM;
    gtm_free(summary);
    gtm_free(claimed);
    gtm_free(after);
    return rc;
}

static void plan_steps(struct apply *a)
{
    struct policy_rollout *own = &a->own;
    if (a->overtakes || !a->want.has_canary || !a->base || (!own->conf.node && !own->conf.region))
        return;
    own->rev = a->next->rev;
    own->base_rev = a->base_rev;
    own->judged = policy_rollout_judged(a->diff);
    own->has_marks = a->next->level >= GTM_LEVEL_SECTIONS;
    own->began_ms = own->moved_ms = a->next->time_ms;
    memcpy(own->sha256, a->sha256, sizeof(own->sha256));
    policy_rollout_follow(own, &a->last);
    snprintf(own->who, sizeof(own->who), "%s", a->want.who);
    snprintf(own->origin, sizeof(own->origin), "%s", a->opts.now->node->name);
}

/* What becomes of intent/next: this one's roll-out, or the end of one that it overtakes. */
static int write_next(struct apply *a, struct gtm_intent_next_write *ret)
{
    struct policy_rollout ended = a->last;
    *ret = (struct gtm_intent_next_write){.count = 0};
    if (a->own.rev)
        return gtm_intent_next_write(a->opts.store, &a->own, a->last_revision, ret);
    if (!policy_rollout_runs(&ended))
        return GTM_OK;
    policy_rollout_take_back(&ended, "revision %lld by %s overtook it", (long long)a->next->rev,
                             a->want.who);
    ended.ordered = true;
    ended.moved_ms = a->next->time_ms;
    return gtm_intent_next_write(a->opts.store, &ended, a->last_revision, ret);
}

/* A roll-out writes intent/cur too, as it is: whoever began before, to apply or to delete chunks,
 * fails on that. */
/* lint: late — goes with the intent in force, over its revision. */
static void commit(struct apply *a)
{
    struct gtm_store_change changes[CHANGES_MAX];
    struct gtm_intent_next_write next;
    char key[GTM_MANIFEST_KEY_BYTES];
    if (!still_base(a) || !way_is_free(a)) {
        fail_conflict(a);
        return;
    }
    plan_steps(a);
    int rc = write_next(a, &next);
    char *cur = a->own.rev ? gtm_strdup(a->base_text)
                           : gtm_intent_cur_print(a->next->rev, a->sha256, a->next->level);
    size_t count = next.count;
    memcpy(changes, next.changes, count * sizeof(*changes));
    changes[count++] =
        gtm_doc_put(gtm_manifest_key(a->next->rev, key), a->manifest_text, GTM_STORE_ANY);
    changes[count++] = gtm_doc_put(GTM_INTENT_CUR_KEY, cur, a->base_revision);
    changes[count++] = gtm_chunks_check(&a->mark);
    for (size_t i = 0; i < a->history_count && count < CHANGES_MAX; i++)
        if (a->history[i].old)
            changes[count++] = (struct gtm_store_change){
                .kind = GTM_STORE_DELETE, .key = a->history[i].key, .expect = GTM_STORE_ANY};
    if (!rc)
        rc = cur ? commit_audited(a, changes, count) : GTM_ENOMEM;
    gtm_free(cur);
    gtm_intent_next_write_fini(&next);
    if (rc)
        fail(a, rc, rc == GTM_ELIMIT ? "too many commits wait" : gtm_err_text(rc));
}

/* --- chunks into the store --- */

static void put_next(struct apply *a);

static void batch_stored(void *arg, const struct gtm_store_result *result)
{
    struct apply *a = arg;
    struct gtm_chunks *chunks = gtm_intent_sync_chunks(a->sync);
    for (size_t i = 0; !result->code && i < a->batch_count; i++)
        gtm_chunks_add(chunks, &a->mark, a->puts[a->puts_at + i].sha256);
    a->puts_at += a->batch_count;
    apply__free_batch(a);
    if (result->code)
        fail(a, result->code, result->err ? result->err->text : "");
    else
        put_next(a);
}

/* lint: late — a chunk is named by its content. */
static void batch_read(void *arg)
{
    struct apply *a = arg;
    struct gtm_store_change changes[APPLY__BATCH_MAX];
    char keys[APPLY__BATCH_MAX][GTM_BLOB_KEY_BYTES];
    if (a->code) {
        finish(a);
        return;
    }
    for (size_t i = 0; i < a->batch_count; i++) {
        const struct gtm_blob_ref *blob = &a->puts[a->puts_at + i];
        snprintf(keys[i], sizeof(keys[i]), GTM_BLOB_PREFIX "%s", blob->sha256);
        changes[i] = (struct gtm_store_change){.kind = GTM_STORE_PUT,
                                               .key = keys[i],
                                               .value = a->batch[i],
                                               .value_len = blob->bytes,
                                               .expect = GTM_STORE_ANY};
    }
    int rc = gtm_store_commit(a->opts.store, changes, a->batch_count, batch_stored, a);
    if (rc)
        fail(a, rc, gtm_err_text(rc));
}

static void put_next(struct apply *a)
{
    gtm_invariant(a->puts_at <= a->puts_count && a->puts_count <= a->wants_count,
                  "only chunks that the revision has are put, each once");
    if (a->puts_at < a->puts_count)
        next_work(a, apply__work_batch, batch_read);
    else
        commit(a);
}

/* From the beginning: those first that are not surely in the store, and then no others. */
static void put_all(struct apply *a)
{
    const struct gtm_chunks *chunks = gtm_intent_sync_chunks(a->sync);
    a->rounds++;
    a->mark = gtm_chunks_mark_now(a->opts.store);
    a->puts_at = a->puts_count = 0;
    for (size_t i = 0; i < a->wants_count; i++) {
        struct gtm_blob_ref blob = a->puts[i];
        if (chunks && gtm_chunks_has(chunks, &a->mark, blob.sha256))
            continue;
        a->puts[i] = a->puts[a->puts_count];
        a->puts[a->puts_count++] = blob;
    }
    put_next(a);
}

/* --- may it be? --- */

/* Safety rules of the intent that look at what an apply takes away are asked here; now there is
 * just one that nobody needs to write down: no mass delete by accident. */
static bool is_allowed(struct apply *a)
{
    if (a->want.allow_mass_delete || gtm_json_count(a->mass) == 0)
        return true;
    gtm_error_set(&a->err, GTM_EBLOCKED,
                  "it removes %s%s: nothing was changed; if that is meant, allow it "
                  "(--allow-mass-delete)",
                  gtm_json_as_str(gtm_json_first(a->mass))
                      ? gtm_json_as_str(gtm_json_first(a->mass))
                      : "very much",
                  gtm_json_count(a->mass) > 1 ? " and more" : "");
    return false;
}

/* Refuses while a node runs the previous release, of which `lack` is said. */
static int check_no_older_node(struct apply *a, const char *lack)
{
    char node[GTM_NAME_MAX + 1];
    if (!a->opts.find_older || !a->opts.find_older(a->opts.ctx, node))
        return GTM_OK;
    return gtm_error_set(&a->err, GTM_EUNSUPPORTED,
                         "node %s runs gtm " GTM_PREVIOUS_RELEASE ", which %s: nothing was "
                         "changed; upgrade it, or if it is gone, run gtmctl node forget %s",
                         node, lack, node);
}

/* The previous release reads no list in chunks. A node that has come in beside such a revision
 * serves none anyway, and must not keep the others from changing it. */
static int check_readers(struct apply *a)
{
    char lack[96];
    if (!a->next->list.blobs_count || (a->base && a->base->list.blobs_count))
        return GTM_OK;
    snprintf(lack, sizeof(lack), "cannot read a list of %zu files with these names and sizes",
             a->next->files_count);
    return check_no_older_node(a, lack);
}

static void compared(void *arg)
{
    struct apply *a = arg;
    if (!a->code && !still_base(a)) {
        fail_conflict(a);
        return;
    }
    /* One object that was named is no accident, but a zone has names. */
    if (!a->code && a->want.delete_kind && strcmp(a->want.delete_kind, "zones") != 0) {
        gtm_json_free(a->mass);
        a->mass = gtm_json_array();
    }
    if (!a->code && !is_allowed(a) && !a->want.dry_run)
        a->code = GTM_EBLOCKED;
    if (!a->code && a->sync)
        a->code = check_readers(a);
    if (a->code || a->want.dry_run || !a->changed) {
        finish(a);
        return;
    }
    a->err = (struct gtm_error){0};
    put_all(a);
}

/* --- checked as a node would load it --- */

/* Findings name files as the operator does, not where they are being tried. */
static void keep_findings(struct apply *a, const struct gtm_diags *diags)
{
    size_t n = strlen(a->next_folder);
    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *diag = &diags->items[i];
        const char *file = diag->file ? diag->file : "";
        bool ours = strncmp(file, a->next_folder, n) == 0 && file[n] == '/';
        gtm_diags_add(&a->findings, diag->severity, ours ? file + n + 1 : file, diag->line,
                      diag->col, "%s", diag->text ? diag->text : "");
        gtm_diags_set_width(&a->findings, diag->width);
    }
}

static void add_begins(struct apply *a, const char *kind, const char *name)
{
    struct gtm_json *one = gtm_json_append_object(a->begins);
    gtm_json_add_str(one, "kind", kind);
    gtm_json_add_str(one, "name", name);
}

/* The groups that the store does not have yet, and the parts that have waited since an upgrade. */
static void list_what_begins(struct apply *a, const struct gtm_intent *intent)
{
    const struct gtm_intent *active = a->base_rev ? a->opts.now->intent : NULL;
    const struct gtm_waiting_part *part;
    for (size_t i = 0; i < intent->groups_count; i++) {
        const struct gtm_group *group = &intent->groups[i];
        struct gtm_store_entry spec;
        char key[REPL_KEY_BYTES];
        if (gtm_group_has_agents(group) && !group->waits &&
            gtm_store_get(a->opts.store, repl_key(group->name, "spec", NULL, key), &spec) != GTM_OK)
            add_begins(a, "group", group->name);
    }
    a->next->db_monitors =
        a->next->level >= GTM_LEVEL_DB_MONITORS && gtm_intent_has_db_monitors(intent);
    a->begins_or_stops = a->base && a->base->db_monitors != a->next->db_monitors;
    a->begins_or_stops |= active && gtm_intent_waiting(active, 0) && !gtm_intent_waiting(intent, 0);
    for (size_t i = 0; (part = gtm_intent_beginning(active, intent, i)); i++)
        add_begins(a, part->kind, part->name);
}

/* The previous release would refuse the whole configuration. */
static int check_new_keys(struct apply *a, const struct gtm_intent *intent)
{
    char lack[GTM_NAME_MAX + 64] = "";
    for (size_t i = 0; !lack[0] && i < intent->monitors_count; i++)
        if (intent->monitors[i].kind == GTM_MONITOR_MYSQL)
            snprintf(lack, sizeof(lack), "lacks the kind mysql of monitor '%s'",
                     intent->monitors[i].name);
    for (size_t i = 0; !lack[0] && i < intent->fleets_count; i++)
        if (gtm_fleet_learns_types(&intent->fleets[i]))
            snprintf(lack, sizeof(lack), "needs 'units' in the types of scaling target '%s'",
                     intent->fleets[i].name);
    EACH_ITEM(drill, gtm_intent_section(intent, "drills"))
        if (!lack[0] && gtm_json_is(drill, "level", GTM_DRILL_NEXT))
            snprintf(lack, sizeof(lack), "lacks the level next of drill '%s'",
                     gtm_json_str(drill, "name", ""));
    return lack[0] ? check_no_older_node(a, lack) : GTM_OK;
}

static void on_checked(void *arg, const struct gtm_reload_result *result)
{
    struct apply *a = arg;
    keep_findings(a, result->diags);
    a->trial = result->trial ? gtm_json_copy(result->trial) : NULL;
    a->code = result->code;
    if (!a->code && a->sync && result->intent)
        a->code = check_new_keys(a, result->intent);
    if (!a->code) {
        a->begins = gtm_json_array();
        if (a->sync && result->intent) {
            list_what_begins(a, result->intent);
            a->own.conf = gtm_rollout_between(a->opts.now->intent, result->intent);
        }
        if (a->want.compiled && result->intent)
            a->want.compiled(a->arg, result->intent);
        next_work(a, apply__work_compare, compared);
        return;
    }
    if (result->code == GTM_EPARSE)
        gtm_error_set(&a->err, GTM_EPARSE, "the configuration has %zu error%s; nothing was changed",
                      result->diags->errors, result->diags->errors == 1 ? "" : "s");
    finish(a);
}

static void written(void *arg)
{
    struct apply *a = arg;
    if (a->code) {
        finish(a);
        return;
    }
    char *path = gtm_fs_join(a->next_folder, GTM_MANIFEST_MAIN);
    int rc = !path                 ? GTM_ENOMEM
             : a->want.rollback_to ? gtm_reload_stored(a->opts.reload, path, on_checked, a)
                                   : gtm_reload_intent(a->opts.reload, path, true, on_checked, a);
    gtm_free(path);
    if (rc)
        fail(a, rc, gtm_err_text(rc));
}

/* --- what it is based on --- */

static void fetched(void *arg, int code, const struct gtm_error *err)
{
    struct apply *a = arg;
    if (code) {
        a->code = code;
        a->err = *err;
        if (code == GTM_ENOTFOUND)
            gtm_error_wrap(&a->err, "a chunk was not uploaded");
        finish(a);
        return;
    }
    next_work(a, apply__work_write, written);
}

static void parsed(void *arg)
{
    struct apply *a = arg;
    if (!a->code && a->sync)
        way_is_free(a);
    struct gtm_intent_fetch *fetch = a->code
                                         ? NULL
                                         : gtm_intent_fetch_start(&(struct gtm_intent_fetch_opts){
                                               .loop = a->opts.loop,
                                               .store = a->opts.store,
                                               .data_dir = a->data_dir,
                                               .manifests = {a->next, a->base},
                                               .chunks = NULL, /* the node may stop meanwhile */
                                               .done = fetched,
                                               .arg = a});
    if (a->code)
        finish(a);
    else if (!fetch)
        fail(a, GTM_ENOMEM, "out of memory");
}

static int copy_manifest(void *arg, const struct gtm_store_entry *entry)
{
    struct apply *a = arg;
    int rc = GTM_GROW(a->history, a->history_cap, a->history_count + 1);
    if (rc)
        return rc;
    struct apply__text *h = &a->history[a->history_count++];
    *h = (struct apply__text){.key = gtm_strdup(entry->key),
                              .text = gtm_strndup(entry->value, entry->value_len),
                              .len = entry->value_len};
    return h->key && h->text ? GTM_OK : GTM_ENOMEM;
}

static int read_base(struct apply *a)
{
    struct gtm_store_entry entry;
    char sha256[GTM_SHA256_HEX_BYTES];
    a->base_level = GTM_LEVEL_SECTIONS;
    if (gtm_store_get(a->opts.store, GTM_INTENT_CUR_KEY, &entry) == GTM_OK) {
        int rc = gtm_intent_cur_parse(entry.value, entry.value_len, &a->base_rev, sha256, &a->err);
        if (rc)
            return rc;
        a->base_revision = entry.revision;
        if (!(a->base_text = gtm_strndup(entry.value, entry.value_len)))
            return gtm_error_nomem(&a->err);
        a->base_level = gtm_intent_cur_level(entry.value, entry.value_len);
    }
    a->last_revision = gtm_intent_next_read(a->opts.store, &a->last);
    a->next_rev = (a->last.rev > a->base_rev ? a->last.rev : a->base_rev) + 1;
    if (a->want.has_expect && a->want.expect_rev != a->base_rev)
        return gtm_error_set(&a->err, GTM_ECONFLICT,
                             "revision %lld is active, and this change was based on revision %lld: "
                             "nothing was changed; see what came since (gtmctl history, gtmctl "
                             "diff FILE), then redo your change on top of it",
                             (long long)a->base_rev, (long long)a->want.expect_rev);
    if (gtm_store_list(a->opts.store, GTM_INTENT_REV_PREFIX, copy_manifest, a))
        return gtm_error_nomem(&a->err);
    return GTM_OK;
}

static void begin(void *arg)
{
    struct apply *a = arg;
    if (a->sync && a->opts.refuses && !a->want.rollback_to)
        a->code = a->opts.refuses(a->opts.ctx, &a->err);
    if (!a->code)
        a->code = read_base(a);
    if (a->code)
        finish(a);
    else
        next_work(a, apply__work_parse, parsed);
}

int gtm_intent_apply(struct gtm_intent_sync *sync, struct gtm_intent_proposal *proposal,
                     gtm_intent_outcome_fn *done, void *arg)
{
    struct apply *a = gtm_calloc(1, sizeof(*a));
    int rc = !a ? GTM_ENOMEM : gtm_intent_sync__join(sync, a) ? GTM_OK : GTM_ELIMIT;
    if (rc) {
        gtm_intent_proposal_fini(proposal);
        gtm_free(a);
        return rc;
    }
    a->sync = sync;
    a->opts = *gtm_intent_sync__opts(sync);
    a->want = *proposal;
    *proposal = (struct gtm_intent_proposal){0};
    a->done = done;
    a->arg = arg;
    a->data_dir = gtm_strdup(a->opts.now->node->data_dir);
    rc = a->data_dir ? gtm_loop_post(a->opts.loop, begin, a) /* done comes later, always */
                     : GTM_ENOMEM;
    if (rc) {
        gtm_intent_sync__leave(sync, a);
        apply__free(a);
    }
    return rc;
}
