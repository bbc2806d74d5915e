/* SPDX-License-Identifier: Apache-2.0
 *
 * One recovery, from the look at etcd to the audit chain. See recover.h.
 *
 * etcd is looked at first and the nodes are asked afterwards: whoever has begun to write before the
 * look says so in its word, and against one that begins later the writing is guarded.
 */
#include "gtm/cluster/recover/recover_int.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/coord/audit.h"

#include <string.h>

/* Nodes take some seconds to notice that etcd is gone, or is another; a new one, to elect. */
#define PATIENT_ROUNDS 5
#define ROUND_MS       1000

/* --- the end --- */

static void hang_up(struct recover__run *run)
{
    for (size_t i = 0; i < run->world.count; i++) {
        gtm_http_free(run->nodes[i].http);
        run->nodes[i].http = NULL;
    }
    gtm_timer_free(run->timer);
    run->timer = NULL;
    for (size_t i = 0; run->recover && i < RECOVER__RUNS_MAX; i++)
        if (run->recover->runs[i] == run)
            run->recover->runs[i] = NULL;
    run->recover = NULL;
}

static void run_free(struct recover__run *run)
{
    hang_up(run);
    gtm_content_free(run->content);
    gtm_map_free(run->in_etcd, NULL);
    gtm_json_free(run->report);
    char *texts[] = {run->named, run->expect, run->who, run->role, run->reason, run->data_dir};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        gtm_free(texts[i]);
    gtm_free(run);
}

static void tell(struct recover__run *run, const struct gtm_error *err)
{
    gtm_recover_fn *done = run->done;
    struct gtm_json *report = err->code ? NULL : run->report;
    run->done = NULL;
    if (!done)
        return;
    if (report)
        run->report = NULL;
    done(run->arg, err, report);
}

static void answer(struct recover__run *run, bool done)
{
    gtm_json_add_bool(run->report, "done", done);
    tell(run, &(struct gtm_error){0});
    recover__later(run, run_free, 0);
}

void recover__fail(struct recover__run *run, int code, const char *fmt, ...)
{
    struct gtm_error err = {.code = code};
    GTM_VSNPRINTF(err.text, sizeof(err.text), fmt);
    tell(run, &err);
    recover__later(run, run_free, 0);
}

void recover__abandon(struct recover__run *run)
{
    recover__fail(run, GTM_ESTATE, "gtmd stops: run it again, on any node");
    hang_up(run);
    if (!run->away)
        run_free(run);
}

bool recover__came_back(struct recover__run *run)
{
    run->away = false;
    if (run->recover)
        return false;
    run_free(run);
    return true;
}

static void on_timer(void *arg)
{
    struct recover__run *run = arg;
    run->then(run);
}

void recover__later(struct recover__run *run, void (*then)(struct recover__run *run), unsigned ms)
{
    run->then = then;
    gtm_timer_start(run->timer, ms);
}

/* --- writing --- */

static struct gtm_audit_entry entry_of(const struct recover__run *run)
{
    return (struct gtm_audit_entry){.time_ms = gtm_wall_ms(run->recover->host->clock),
                                    .who = run->who,
                                    .role = run->role,
                                    .node = run->copies[0].node,
                                    .verb = RECOVER__VERB,
                                    .subject = "store",
                                    .why = run->reason};
}

static void not_audited(struct recover__run *run, const char *why)
{
    gtm_recover_say(run->report, "missing", "the audit chain's entry of this recovery: %s", why);
    answer(run, true);
}

static void on_audited(void *arg, const struct gtm_store_result *result)
{
    if (recover__came_back(arg))
        return;
    if (result->code)
        not_audited(arg, result->err->text);
    else
        answer(arg, true);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct recover__run *run = arg;
    if (recover__came_back(run))
        return;
    if (result->code) {
        recover__fail(run, result->code,
                      "it was not finished, and nodes keep their answers; run it again: %s",
                      result->err->text);
        return;
    }
    struct gtm_audit_entry entry = entry_of(run);
    struct gtm_json *summary = gtm_json_object();
    gtm_json_add_str(summary, "text", run->choice.text);
    gtm_json_add(summary, "missing", gtm_json_copy(gtm_json_get(run->report, "missing")));
    char *after = gtm_json_take(summary);
    entry.after = after;
    gtm_events_add(run->recover->host->events, &(struct gtm_event){.type = GTM_EVENT_ADMIN_CHANGED,
                                                                   .level = GTM_LOG_WARN,
                                                                   .subject = "store",
                                                                   .to = "recovered",
                                                                   .cause = run->choice.text});
    int rc = gtm_audit_commit(run->recover->store, &entry, NULL, 0, on_audited, run);
    gtm_free(after);
    run->away = !rc;
    if (rc)
        not_audited(run, gtm_err_text(rc));
}

static bool is_of_chain(const char *key)
{
    return strcmp(key, GTM_AUDIT_HEAD) == 0 ||
           strncmp(key, GTM_AUDIT_PREFIX, strlen(GTM_AUDIT_PREFIX)) == 0;
}

/* What no node copies stays in etcd, but for a chain that is not ours. */
static bool stays_but_chain(const char *key)
{
    return strcmp(key, GTM_STORE_MIRROR_FROM) < 0 && !is_of_chain(key);
}

static bool stays_with_chain(const char *key)
{
    return strcmp(key, GTM_STORE_MIRROR_FROM) < 0 || is_of_chain(key);
}

static void conclude(struct recover__run *run)
{
    bool raises = run->choice.outcome == GTM_RECOVER_RAISE;
    char plan[RECOVER__PLAN_BYTES];
    recover__plan(run, plan);
    if (run->dry_run || run->choice.outcome > GTM_RECOVER_RAISE) {
        answer(run, false);
        return;
    }
    if (!raises && run->expect && strcmp(run->expect, plan) != 0) { /* raising replaces nothing */
        recover__fail(run, GTM_ECONFLICT,
                      "nothing was written: the newest copy is another than was shown; run it "
                      "again");
        return;
    }
    struct gtm_store_renewal renewal = {
        .owner = run->who,
        .reason = run->reason,
        .etcd = &run->world.etcd.card,
        .source = raises ? &run->world.etcd.card : gtm_content_card(run->content),
        .epoch = run->choice.epoch,
        .stays = run->own_chain ? stays_with_chain : stays_but_chain};
    if (!raises)
        renewal.entries = gtm_content_entries(run->content, &renewal.count);
    gtm_log(GTM_LOG_WARN, "recover", "the store is being recovered", gtm_kv_str("by", run->who),
            gtm_kv_str("how", run->choice.text), gtm_kv_int("keys", (int64_t)renewal.count));
    int rc = gtm_store_etcd_renew(run->recover->store, &renewal, on_written, run);
    run->away = !rc;
    if (rc)
        recover__fail(run, rc, "nothing was written: %s", gtm_err_text(rc));
}

void recover__fetched(struct recover__run *run)
{
    const struct gtm_store_card *etcd = &run->world.etcd.card;
    struct gtm_error err = {0};
    /* Keys are written in their order: where a recovery has come to intent/cur, its head is there.
     */
    run->own_chain = (etcd->intent || etcd->intent_damaged) && etcd->audit;
    const struct gtm_content_finish how = {entry_of(run), run->own_chain ? etcd->audit : 0};
    int rc = gtm_content_finish(run->content, &how, run->report, &err);
    if (rc)
        recover__fail(run, rc, "nothing was written: %s", err.text);
    else
        conclude(run);
}

/* --- looking --- */

static void look(struct recover__run *run);

static bool may_pass(const struct recover__run *run)
{
    enum gtm_recover_outcome outcome = run->choice.outcome;
    /* A node that says it follows, and is further: by a write since the look, or it has not
     * noticed yet that the member lacks the last ones. */
    if (outcome == GTM_RECOVER_RAISE)
        return run->copies[run->choice.newest].card.audit > run->world.etcd.card.audit ||
               run->copies[run->choice.newest].card.view > run->world.etcd.card.view;
    /* A new etcd is slow while all nodes connect at once, and gtmctl begins with a dry run. */
    int code = run->etcd_err.code;
    bool listens = code == GTM_ESTATE || code == GTM_EIO || code == GTM_ETIMEOUT;
    return outcome == GTM_RECOVER_HEARD_ELSEWHERE ||
           (outcome == GTM_RECOVER_NO_ETCD && (!run->dry_run || listens || run->rounds == 0));
}

void recover__choose(struct recover__run *run)
{
    gtm_recover_choose(&run->world, &run->choice);
    if (may_pass(run) && ++run->rounds < PATIENT_ROUNDS) {
        recover__later(run, look, ROUND_MS);
        return;
    }
    if (!recover__report_begin(run)) {
        recover__fail(run, GTM_ENOMEM, "%s", gtm_err_text(GTM_ENOMEM));
        return;
    }
    recover__report_choice(run);
    if (run->choice.outcome == GTM_RECOVER_WRITE || run->choice.outcome == GTM_RECOVER_NO_ETCD)
        recover__fetch(run);
    else
        conclude(run);
}

static void on_looked(void *arg, const struct gtm_error *err, const struct gtm_store_card *card,
                      struct gtm_map *chunks)
{
    struct recover__run *run = arg;
    gtm_map_free(run->in_etcd, NULL);
    run->in_etcd = chunks;
    if (recover__came_back(run))
        return;
    run->etcd_err = *err;
    run->world.etcd = (struct gtm_copy){.node = "(etcd)"};
    run->world.denied = err->code == GTM_EDENIED;
    if (!err->code) {
        run->world.etcd.standing = GTM_COPY_HEARD;
        run->world.etcd.card = *card;
    }
    recover__ask_all(run);
}

static void look(struct recover__run *run)
{
    gtm_content_free(run->content); /* it borrows in_etcd */
    run->content = NULL;
    int rc = gtm_store_etcd_look(run->recover->store, on_looked, run);
    run->away = !rc;
    if (rc)
        recover__fail(run, rc, "etcd cannot be looked at: %s", gtm_err_text(rc));
}

int gtm_recover_begin(struct gtm_recover *recover, const struct gtm_recover_ask *ask,
                      gtm_recover_fn *done, void *arg, struct gtm_error *err)
{
    size_t slot = 0;
    while (slot < RECOVER__RUNS_MAX && recover->runs[slot])
        slot++;
    if (recover__at_work(recover))
        return gtm_error_set(err, GTM_ECONFLICT,
                             "this node is already recovering etcd: wait for it");
    if (slot == RECOVER__RUNS_MAX)
        return gtm_error_set(err, GTM_ELIMIT, "%d others are comparing the copies: try again",
                             RECOVER__RUNS_MAX);
    struct recover__run *run = gtm_calloc(1, sizeof(*run));
    if (!run)
        return gtm_error_nomem(err);
    run->timer = gtm_timer_new(recover->host->loop, on_timer, run);
    if (!run->timer || !gtm_strdup_optional(&run->named, ask->node) ||
        !gtm_strdup_optional(&run->expect, ask->expect) ||
        !gtm_strdup_optional(&run->who, ask->who) || !gtm_strdup_optional(&run->role, ask->role) ||
        !gtm_strdup_optional(&run->reason, ask->reason) ||
        !gtm_strdup_optional(&run->data_dir, recover->host->now->node->data_dir)) {
        run_free(run);
        return gtm_error_nomem(err);
    }
    run->recover = recover;
    run->dry_run = ask->dry_run;
    run->done = done;
    run->arg = arg;
    run->world.copies = run->copies;
    run->world.named = run->named;
    recover->runs[slot] = run;
    recover__later(run, look, 0);
    return GTM_OK;
}
