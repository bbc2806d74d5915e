/* SPDX-License-Identifier: Apache-2.0
 *
 * The Redis driver's entry points (driver.h), and its saved state.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"
#include "replication/core/documents/documents.h"
#include "replication/driver/sessions.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define STATE_FILE   "mind.json"
#define FLUSHED_FILE "mind.flushed.json" /* the same, as of the last promotion */

static const struct gtm_codec_field saved_state_fields[] = {
    {GTM_CODEC(rd_saved_state, system_id, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, timeline, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, replid, gtm_codec_name)},
    {GTM_CODEC(rd_saved_state, parent, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, began, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, wrote, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, ended, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, owed_epoch, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, owed_timeline, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, spent, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, run, gtm_codec_name)},
    {GTM_CODEC(rd_saved_state, pid, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, pid_began, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, next, gtm_codec_number)},
    {GTM_CODEC(rd_saved_state, master, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, live, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, tethered, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, copying, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, demoted, gtm_codec_bool)},
    {GTM_CODEC(rd_saved_state, saved_replid, gtm_codec_name)},
    {GTM_CODEC(rd_saved_state, saved_from, gtm_codec_number)},
    {GTM_CODEC_OBJECT(rd_saved_state, tail, repl_tail_fields)},
    {0},
};

bool rd_fail(struct rd *rd, int code, const char *fmt, ...)
{
    char text[REPL_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_error_set(&rd->err, code, "%s", text);
    return false;
}

void rd_append(char *out, size_t bytes, const char *fmt, ...)
{
    char text[REPL_TEXT_BYTES];
    struct gtm_buf clean = {0};
    size_t len = strlen(out);
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_utf8_clean(&clean, text, strlen(text), false);
    snprintf(out + len, bytes - len, "%s%s", len ? "; " : "",
             clean.data ? clean.data : "out of memory");
    gtm_buf_fini(&clean);
}

const char *rd_state_path(const struct rd *rd, const char *name, char out[RD_PATH_BYTES])
{
    snprintf(out, RD_PATH_BYTES, "%s/%s", rd->state, name);
    return out;
}

void rd_save(struct rd *rd)
{
    char path[RD_PATH_BYTES];
    repl_state_save(&rd->file, rd_state_path(rd, STATE_FILE, path), saved_state_fields, &rd->saved,
                    false, NULL);
}

bool rd_save_durably(struct rd *rd)
{
    char path[RD_PATH_BYTES], flushed[RD_PATH_BYTES];
    struct gtm_error err = {0};
    gtm_free(rd->file.text); /* the same text may not have been flushed */
    rd->file.text = NULL;
    if (repl_state_save(&rd->file, rd_state_path(rd, STATE_FILE, path), saved_state_fields,
                        &rd->saved, true, &err) != GTM_OK)
        return rd_fail(rd, err.code,
                       "its agent cannot write %s (%s): free disk space in its data_dir",
                       STATE_FILE, err.text);
    unlink(rd_state_path(rd, FLUSHED_FILE, flushed));
    (void)!link(path, flushed); /* a file system without links must not stop a promotion */
    return true;
}

/* A power cut may damage the file. The epoch key then says most of it, except which timelines this
 * member has begun: the same cut may have taken those out of the data. A file that cannot be read
 * counts as damaged, so that it never stops a promotion. */
static void load_state(struct rd *rd)
{
    char path[RD_PATH_BYTES];
    if (repl_state_load(&rd->file, rd_state_path(rd, STATE_FILE, path), saved_state_fields,
                        &rd->saved, NULL) == GTM_OK)
        return;
    struct rd_saved_state last = {0};
    repl_state_load(&rd->file, rd_state_path(rd, FLUSHED_FILE, path), saved_state_fields, &last,
                    NULL);
    rd->saved = (struct rd_saved_state){.spent = last.next > last.spent ? last.next : last.spent};
    rd->file.loaded = true;
}

static struct rd *begin_call(struct repl_driver *driver, const struct repl_call *call)
{
    struct rd *rd = (struct rd *)driver;
    rd->call = call;
    rd->err = (struct gtm_error){0};
    rd->answered_busy = false;
    repl_process_reap(&rd->child, NULL);
    if (rd->waits_longer != (call->extra_wait_ms > 0))
        rd_disconnect(&rd->link);
    rd->waits_longer = call->extra_wait_ms > 0;
    load_state(rd);
    return rd;
}

static void inspect(struct repl_driver *driver, const struct repl_call *call,
                    struct repl_database *ret, struct repl_findings *ret_findings)
{
    struct rd *rd = begin_call(driver, call);
    rd_inspect(rd, ret, ret_findings);
}

static bool release_server(struct rd *rd)
{
    if (!rd_read_server(rd)) /* nobody knows what it is to be */
        return rd->err.code == GTM_EUNREACHABLE;
    return rd_clear_restart_standby(rd) && (!rd->info.master || rd_set_min_replicas(rd, false));
}

static bool run_action(struct rd *rd, const struct repl_action *action)
{
    if (action->kind == REPL_DO_KILL)
        return rd_kill(rd);
    if (action->kind == REPL_DO_RELEASE)
        return release_server(rd);
    if (!rd_read_server(rd) || !rd_is_supported(rd))
        return false;
    switch (action->kind) {
    case REPL_DO_SET_UP:
        return rd_set_up(rd) &&
               (!rd_must_change_port(rd, rd_upstream(rd)) ||
                rd_expect_ok(rd, rd_queue_follow(rd, rd_upstream(rd)), "REPLICAOF"));
    case REPL_DO_STAMP:
        return rd_write_stamp(rd, action);
    case REPL_DO_ARM:
        return rd_set_min_replicas(rd, action->min_replicas);
    case REPL_DO_CHECKPOINT: /* it hands over from memory */
        return true;
    case REPL_DO_STOP:
        return rd_demote(rd);
    case REPL_DO_RESTART:
        return rd_restart(rd);
    case REPL_DO_SEAL:
        return rd_seal(rd);
    case REPL_DO_START_PRIMARY:
    case REPL_DO_PROMOTE:
        return rd_promote(rd, action);
    case REPL_DO_FOLLOW:
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        return rd_follow(rd, action);
    case REPL_DO_BRAKE:
        return rd_set_restart_standby(rd);
    default:
        return rd_fail(rd, GTM_EINVAL, "%s is not done to Redis", repl_action_names[action->kind]);
    }
}

static int end_call(const struct rd *rd, bool good, struct gtm_error *err)
{
    char text[REPL_TEXT_BYTES] = "";
    if (good)
        return GTM_OK;
    rd_append(text, sizeof(text), "%s", rd->err.text);
    return gtm_error_set(err, rd->err.code ? rd->err.code : GTM_EIO, "%s", text);
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    struct rd *rd = begin_call(driver, call);
    bool good = run_action(rd, action);
    rd_save(rd);
    return end_call(rd, good, err);
}

/* The saved state belongs to the member's first driver, so this one writes none. */
static int run_ledger_task(struct repl_driver *driver, const struct repl_call *call,
                           struct repl_ledger_task *task, struct gtm_error *err)
{
    struct rd *rd = begin_call(driver, call);
    return end_call(rd, rd_ledger(rd, task), err);
}

static void close_driver(struct repl_driver *driver)
{
    struct rd *rd = (struct rd *)driver;
    rd_free_tls(rd);
    rd_end_probes(rd);
    rd_disconnect(&rd->link);
    rd_disconnect(&rd->beat);
    freeReplyObject(rd->settings);
    gtm_buf_fini(&rd->unsaved_backlog);
    gtm_free(rd->file.text);
    gtm_free(rd->data);
    gtm_free(rd->state);
    gtm_free_secret(rd, sizeof(*rd));
}

struct repl_driver *repl_redis_open(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {
        .inspect = inspect, .act = act, .close = close_driver};
    struct rd *rd = gtm_calloc(1, sizeof(*rd));
    if (!rd)
        return NULL;
    rd->driver.ops = &ops;
    rd->driver.ledger = run_ledger_task;
    rd->driver.sessions = &repl_redis_sessions;
    rd->member = opts->member;
    rd->data = gtm_strdup(opts->data);
    rd->state = gtm_strdup(opts->state);
    if (rd->data && rd->state)
        return &rd->driver;
    close_driver(&rd->driver);
    return NULL;
}
