/* SPDX-License-Identifier: Apache-2.0
 *
 * See sync.h. One revision at a time is brought into force; when another came meanwhile, it
 * is next.
 */
#include "gtm/config/sync.h"

#include "gtm/base/assert.h"
#include "gtm/base/backoff.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/config/apply_int.h"
#include "gtm/config/chunks.h"
#include "gtm/config/disk.h"
#include "gtm/config/fetch.h"
#include "gtm/config/stored_level.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/intent_later.h"
#include "gtm/traffic/state/state.h"

#include <string.h>

#define RETRY_FIRST_MS 1000
#define NOT_SERVING_MS 50
#define RETRY_LAST_MS  30000

#define DAMAGED "IntentDamaged"
#define SUBJECT "intent"

/* Bringing one revision into force. Lives until the last helper thread is done with it, also when
 * the sync is gone. */
struct run {
    struct gtm_intent_sync *sync; /* NULL: nobody waits any more */
    char *data_dir;
    struct gtm_kept *kept;
    struct gtm_manifest *manifest;
    struct gtm_intent_fetch *fetch;
    char *folder;
    int code;
    struct gtm_error err;
    struct gtm_error unsaved; /* why data_dir did not take it; code 0 = it did */
    bool only_saves;          /* the revision is served already */
};

struct gtm_intent_sync {
    struct gtm_intent_sync_opts opts;
    struct gtm_store_watch *watch;
    struct gtm_timer *retry;
    struct run *run;
    struct gtm_chunks *chunks;
    struct apply *applies[GTM_INTENT_APPLIES_MAX]; /* under way, in any place */
    int64_t wanted_rev, served_rev, since_ms, problem_ms;
    char wanted_sha256[GTM_SHA256_HEX_BYTES];
    char served_sha256[GTM_SHA256_HEX_BYTES]; /* "" = from the start: taken as it is */
    char problem[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 64];
    char unsaved[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    bool save_due;
    unsigned retries; /* in a row, of this revision */
    uint64_t failures;
    bool started;
    bool damaged; /* the start could not take what was in force last, and a fault says so */
};

static void look(struct gtm_intent_sync *sync);

static void run_free(struct run *run)
{
    gtm_manifest_free(run->manifest);
    gtm_free(run->data_dir);
    gtm_free(run->folder);
    gtm_free(run);
}

/* --- what is damaged on this node's disk --- */

/* It is mended, or something else is to be said about it. */
static void forget_damage(struct gtm_intent_sync *sync)
{
    if (sync->damaged)
        gtm_faults_clear(sync->opts.faults, DAMAGED, SUBJECT);
    sync->damaged = false;
}

static void tell_damage(struct gtm_intent_sync *sync, const struct gtm_error *err)
{
    struct gtm_fault fault = {.name = DAMAGED,
                              .subject = SUBJECT,
                              .hint = "make sure that this node reaches etcd, and it recovers "
                                      "automatically; then check the disk of data_dir"};
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32], served[48] = "nothing";
    if (sync->served_rev)
        snprintf(served, sizeof(served), "revision %lld", (long long)sync->served_rev);
    char *detail = gtm_asprintf("%s; %s is served until the configuration is fetched from etcd",
                                gtm_error_format(err, why, sizeof(why)), served);
    fault.detail = detail ? detail : why;
    gtm_faults_set(sync->opts.faults, &fault);
    gtm_free(detail);
    sync->damaged = true;
}

static void note_current(const struct gtm_intent_sync *sync, int64_t rev)
{
    struct gtm_error err = {0};
    if (gtm_intent_disk_point(sync->opts.now->node->data_dir, rev, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "intent", "the active revision cannot be recorded", &err);
}

/* What the start has taken is not always what was in force last. */
static void take_start(struct gtm_intent_sync *sync)
{
    const char *data_dir = sync->opts.now->node->data_dir;
    const struct gtm_intent *intent = sync->opts.now->intent;
    int64_t revs[GTM_INTENT_FOUND];
    struct gtm_error damage = {0};
    size_t count = gtm_intent_disk_kept(data_dir, revs, &damage);
    int64_t last = count > 0 ? revs[0] : 0;
    sync->served_rev = gtm_intent_disk_rev(data_dir, intent->path);
    /* Level 0 may be a guess, so the revision is read again once intent/cur is known. */
    if (intent->later->level == 0)
        snprintf(sync->served_sha256, sizeof(sync->served_sha256), "unknown");
    else if (sync->served_rev)
        gtm_revision_level_save(intent->path, intent->later->level);
    if (!damage.code && last != sync->served_rev)
        (void)!gtm_intent_disk_check(data_dir, last, &damage);
    if (damage.code)
        tell_damage(sync, &damage);
    else if (last)
        note_current(sync, last);
}

/* --- how it ended --- */

static void retry_later(struct gtm_intent_sync *sync)
{
    gtm_timer_start(sync->retry,
                    gtm_backoff_ms(RETRY_FIRST_MS, RETRY_LAST_MS, sync->retries++, gtm_chance()));
}

static void note_problem(struct gtm_intent_sync *sync, const struct gtm_error *err)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    gtm_error_format(err, text, sizeof(text));
    /* Otherwise the fault already says that etcd is needed. */
    if (!sync->damaged || gtm_store_etcd_is_fresh(sync->opts.store)) {
        forget_damage(sync);
        if (strcmp(text, sync->problem) != 0)
            gtm_log(GTM_LOG_ERROR, "intent",
                    "a revision is not active here; the last good one stays",
                    gtm_kv_int("rev", sync->wanted_rev), gtm_kv_str("reason", text));
        snprintf(sync->problem, sizeof(sync->problem), "%s", text);
        if (!sync->problem_ms)
            sync->problem_ms = gtm_wall_ms(sync->opts.clock);
    }
    sync->failures++;
    retry_later(sync);
}

static void tell_served(const struct gtm_intent_sync *sync, const struct gtm_manifest *manifest)
{
    char subject[32], cause[256];
    snprintf(subject, sizeof(subject), "intent/%lld", (long long)manifest->rev);
    snprintf(cause, sizeof(cause), "%s%s%s", manifest->who ? manifest->who : "unknown",
             manifest->why ? ": " : "", manifest->why ? manifest->why : "");
    gtm_events_add(sync->opts.events, &(struct gtm_event){.type = GTM_EVENT_REVISION_SERVED,
                                                          .level = GTM_LOG_INFO,
                                                          .subject = subject,
                                                          .cause = cause});
}

static void note_served(struct gtm_intent_sync *sync, const struct run *run)
{
    sync->served_rev = run->manifest->rev;
    sync->since_ms = gtm_wall_ms(sync->opts.clock);
    sync->problem[0] = 0;
    sync->problem_ms = 0;
    sync->retries = 0;
    forget_damage(sync);
    gtm_log(GTM_LOG_INFO, "intent", "a revision is active", gtm_kv_int("rev", sync->served_rev),
            gtm_kv_str("who", run->manifest->who ? run->manifest->who : "unknown"));
    tell_served(sync, run->manifest);
}

static void note_saved(struct gtm_intent_sync *sync, const struct run *run)
{
    if (!run->code && !run->unsaved.code) {
        sync->unsaved[0] = 0;
        return;
    }
    if (!sync->unsaved[0])
        gtm_log_error(GTM_LOG_WARN, "intent", "the active revision is not saved", &run->unsaved);
    gtm_error_format(run->code ? &run->err : &run->unsaved, sync->unsaved, sizeof(sync->unsaved));
    retry_later(sync);
}

static void run_ends(struct run *run)
{
    struct gtm_intent_sync *sync = run->sync;
    bool failed = run->code && !run->only_saves;
    if (sync) {
        sync->run = NULL;
        if (failed)
            note_problem(sync, &run->err);
        else if (!run->only_saves)
            note_served(sync, run);
        if (!failed)
            note_saved(sync, run);
    }
    bool again = sync && !failed; /* intent/cur was not looked at meanwhile */
    run_free(run);
    if (again)
        look(sync);
}

/* --- the steps --- */

/* Helper thread. */
static void work_current(void *arg)
{
    struct run *run = arg;
    struct gtm_error err = {0};
    if (gtm_intent_disk_set_current(gtm_intent_disk_root(run->data_dir, run->folder),
                                    run->manifest->rev, run->kept, &err) != GTM_OK &&
        !run->unsaved.code)
        run->unsaved = err;
}

static void current_done(void *arg)
{
    run_ends(arg);
}

static void next_work(struct run *run, void (*work)(void *arg), void (*done)(void *arg))
{
    if (!gtm_loop_work(run->sync->opts.loop, work, done, run))
        return;
    run->code = gtm_error_set(&run->err, GTM_ELIMIT, "too much work is waiting");
    run_ends(run);
}

static void on_reloaded(void *arg, const struct gtm_reload_result *result)
{
    struct run *run = arg;
    if (result->code) {
        run->code = result->code;
        if (result->diags->errors)
            gtm_diags_first(result->diags, &run->err);
        else
            gtm_error_set(&run->err, result->code, "%s", gtm_err_text(result->code));
    }
    if (run->code || !run->sync)
        run_ends(run);
    else
        next_work(run, work_current, current_done);
}

/* Helper thread. */
static void work_write(void *arg)
{
    struct run *run = arg;
    run->code = gtm_intent_disk_write(run->data_dir, run->manifest, false, &run->folder, &run->err);
    if (!run->code)
        return;
    run->unsaved = run->err;
    if (!run->only_saves)
        run->code =
            gtm_intent_disk_write_spare(run->data_dir, run->manifest, &run->folder, &run->err);
}

static void written(void *arg)
{
    struct run *run = arg;
    char *path = !run->code && run->sync ? gtm_fs_join(run->folder, GTM_MANIFEST_MAIN) : NULL;
    if (path) {
        run->code = gtm_reload_intent(run->sync->opts.reload, path, false, on_reloaded, run);
        if (run->code)
            gtm_error_set(&run->err, run->code, "%s", gtm_err_text(run->code));
    }
    gtm_free(path);
    if (!path || run->code) {
        if (!run->code)
            run->code = gtm_error_nomem(&run->err);
        run_ends(run);
    }
}

static void on_fetched(void *arg, int code, const struct gtm_error *err)
{
    struct run *run = arg;
    run->fetch = NULL;
    run->code = code;
    run->err = *err;
    if (code)
        run_ends(run);
    else
        next_work(run, work_write, written);
}

/* The manifest that intent/cur names, checked. */
static int read_manifest(struct gtm_intent_sync *sync, struct gtm_manifest **ret,
                         struct gtm_error *err)
{
    char key[GTM_MANIFEST_KEY_BYTES], hex[GTM_SHA256_HEX_BYTES];
    struct gtm_store_entry entry;
    if (gtm_store_get(sync->opts.store, gtm_manifest_key(sync->wanted_rev, key), &entry) != GTM_OK)
        return gtm_error_set(err, GTM_ENOTFOUND, "%s is not in etcd", key);
    if (!gtm_sha256_hex(entry.value, entry.value_len, hex) || strcmp(hex, sync->wanted_sha256) != 0)
        return gtm_error_set(
            err, GTM_ECORRUPT,
            "%s does not have the hash that " GTM_INTENT_CUR_KEY " gives it: it was changed", key);
    int rc = gtm_manifest_parse(entry.value, entry.value_len, ret, err);
    if (rc == GTM_OK && (*ret)->rev != sync->wanted_rev) {
        gtm_manifest_free(*ret);
        rc = gtm_error_set(err, GTM_ECORRUPT, "%s is of another revision", key);
    }
    return rc;
}

static int run_begins(struct gtm_intent_sync *sync, unsigned cur_level, bool only_saves,
                      struct gtm_error *err)
{
    struct gtm_manifest *manifest = NULL;
    gtm_invariant(!sync->run, "one revision at a time is brought into force");
    int rc = read_manifest(sync, &manifest, err);
    if (rc != GTM_OK)
        return rc;
    gtm_invariant(manifest, "a manifest that was read is there");
    if (!manifest->has_level)
        manifest->level = cur_level;
    manifest->has_level = true;
    struct run *run = gtm_calloc(1, sizeof(*run));
    if (!run) {
        gtm_manifest_free(manifest);
        return gtm_error_nomem(err);
    }
    *run = (struct run){
        .sync = sync, .manifest = manifest, .kept = sync->opts.now->kept, .only_saves = only_saves};
    run->data_dir = gtm_strdup(sync->opts.now->node->data_dir);
    if (run->data_dir)
        run->fetch =
            gtm_intent_fetch_start(&(struct gtm_intent_fetch_opts){.loop = sync->opts.loop,
                                                                   .store = sync->opts.store,
                                                                   .data_dir = run->data_dir,
                                                                   .manifests = {run->manifest},
                                                                   .chunks = sync->chunks,
                                                                   .done = on_fetched,
                                                                   .arg = run});
    if (run->fetch) {
        sync->run = run;
        return GTM_OK;
    }
    run_free(run);
    return gtm_error_nomem(err);
}

/* A copy that was saved some time before the end of the last run can be behind what is in force
 * already; only a fresh one may have gone back (a restored snapshot). */
static bool is_behind(const struct gtm_intent_sync *sync, int64_t rev)
{
    return rev < sync->served_rev && sync->opts.now->node->has_etcd &&
           !gtm_store_etcd_is_fresh(sync->opts.store);
}

/* Goes after intent/cur unless it is served already or being worked at. */
static void look(struct gtm_intent_sync *sync)
{
    struct gtm_store_entry entry;
    struct gtm_error err = {0};
    if (!sync->started || sync->run)
        return;
    if (!gtm_reload_serves(sync->opts.reload)) { /* starting, or frozen for a successor */
        gtm_timer_start(sync->retry, NOT_SERVING_MS);
        return;
    }
    if (gtm_store_get(sync->opts.store, GTM_INTENT_CUR_KEY, &entry) != GTM_OK)
        return; /* nothing was applied yet, or nothing is known yet */
    int64_t rev = 0;
    char sha256[GTM_SHA256_HEX_BYTES];
    int rc = gtm_intent_cur_parse(entry.value, entry.value_len, &rev, sha256, &err);
    if (rc == GTM_OK && is_behind(sync, rev)) {
        gtm_timer_start(sync->retry, RETRY_FIRST_MS);
        return;
    }
    if (rc == GTM_OK && rev != sync->wanted_rev && rev != sync->served_rev) {
        sync->problem[0] =
            0; /* it was another revision's: who waits for this one must not get it */
        sync->problem_ms = 0;
    }
    if (rc == GTM_OK) {
        sync->wanted_rev = rev;
        memcpy(sync->wanted_sha256, sha256, sizeof(sha256));
    }
    bool served = rc == GTM_OK && gtm_intent_sync_serves(sync, rev, sha256);
    bool saves = sync->save_due && sync->unsaved[0];
    sync->save_due = false;
    if (served && !saves) {
        if (sync->damaged) /* something else was, that nobody wants */
            note_current(sync, rev);
        forget_damage(sync);
        return;
    }
    if (rc == GTM_OK) {
        snprintf(sync->served_sha256, sizeof(sync->served_sha256), "%s", sync->wanted_sha256);
        rc = run_begins(sync, gtm_intent_cur_level(entry.value, entry.value_len), served, &err);
    }
    if (rc)
        note_problem(sync, &err);
}

static void on_retry(void *arg)
{
    struct gtm_intent_sync *sync = arg;
    sync->save_due = true;
    look(sync);
}

static void on_cur(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_intent_sync *sync = arg;
    if (strcmp(entry->key, GTM_INTENT_CUR_KEY) != 0 || !entry->value)
        return; /* deleted by hand: the last good one stays */
    sync->retries = 0;
    look(sync);
}

/* --- life --- */

struct gtm_intent_sync *gtm_intent_sync_new(const struct gtm_intent_sync_opts *opts)
{
    struct gtm_intent_sync *sync = gtm_calloc(1, sizeof(*sync));
    if (!sync)
        return NULL;
    sync->opts = *opts;
    sync->retry = gtm_timer_new(opts->loop, on_retry, sync);
    sync->chunks = gtm_chunks_new(opts->store);
    if (!sync->retry || !sync->chunks) {
        gtm_intent_sync_free(sync);
        return NULL;
    }
    gtm_intent_disk_clean(opts->now->node->data_dir);
    take_start(sync);
    return sync;
}

void gtm_intent_sync_start(struct gtm_intent_sync *sync)
{
    sync->started = true;
    if (!sync->watch)
        sync->watch = gtm_store_watch(sync->opts.store, GTM_INTENT_CUR_KEY, on_cur, sync);
    if (sync->watch) {
        look(sync);
        return;
    }
    struct gtm_error err = {0};
    gtm_error_set(&err, GTM_ENOMEM, "out of memory: new revisions are not seen");
    note_problem(sync, &err);
}

void gtm_intent_sync_free(struct gtm_intent_sync *sync)
{
    if (!sync)
        return;
    if (sync->run) {
        sync->run->sync = NULL;
        if (sync->run->fetch) {
            gtm_intent_fetch_let_go(sync->run->fetch);
            run_free(sync->run);
        }
    }
    for (size_t i = 0; i < GTM_INTENT_APPLIES_MAX; i++)
        if (sync->applies[i])
            sync->applies[i]->sync = NULL; /* they end by themselves */
    if (sync->watch)
        gtm_store_unwatch(sync->opts.store, sync->watch);
    gtm_timer_free(sync->retry);
    gtm_chunks_free(sync->chunks);
    gtm_free(sync);
}

const struct gtm_intent_sync_opts *gtm_intent_sync__opts(const struct gtm_intent_sync *sync)
{
    return &sync->opts;
}

bool gtm_intent_sync__join(struct gtm_intent_sync *sync, struct apply *apply)
{
    for (size_t i = 0; i < GTM_INTENT_APPLIES_MAX; i++)
        if (!sync->applies[i]) {
            sync->applies[i] = apply;
            return true;
        }
    return false;
}

void gtm_intent_sync__leave(struct gtm_intent_sync *sync, const struct apply *apply)
{
    size_t i = 0;
    while (i < GTM_INTENT_APPLIES_MAX && sync->applies[i] != apply)
        i++;
    gtm_invariant(i < GTM_INTENT_APPLIES_MAX, "an apply ends once");
    sync->applies[i] = NULL;
}

bool gtm_intent_sync_serves(const struct gtm_intent_sync *sync, int64_t rev, const char *sha256)
{
    return !sync->run && !sync->problem[0] && sync->served_rev == rev &&
           (!sync->served_sha256[0] || strcmp(sync->served_sha256, sha256) == 0);
}

void gtm_intent_sync_status(const struct gtm_intent_sync *sync, struct gtm_intent_status *ret)
{
    *ret = (struct gtm_intent_status){.problem = "", .unsaved = ""};
    if (!sync)
        return;
    int64_t wanted = sync->wanted_rev ? sync->wanted_rev : sync->served_rev;
    *ret = (struct gtm_intent_status){wanted,           sync->served_rev, sync->since_ms,
                                      sync->problem_ms, sync->problem,    sync->unsaved};
}

struct gtm_chunks *gtm_intent_sync_chunks(struct gtm_intent_sync *sync)
{
    return sync ? sync->chunks : NULL;
}

void gtm_intent_sync_metrics(const struct gtm_intent_sync *sync, struct gtm_metrics *m)
{
    if (!sync)
        return;
    gtm_metrics_gauge(m, "gtm_intent_revision", (double)sync->served_rev,
                      "Revision of the configuration that is active on this node.");
    gtm_metrics_gauge(m, "gtm_intent_wanted_revision", (double)sync->wanted_rev,
                      "Revision of the configuration that was applied last.");
    gtm_metrics_counter(m, "gtm_intent_sync_failures_total", (double)sync->failures,
                        "Failed attempts to activate a revision.");
}
