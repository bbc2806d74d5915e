/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver's entry points, and its saved state. See mysql_int.h.
 */
#include "replication/driver/mysql/lost_int.h"

#include "gtm/base/str.h"
#include "replication/core/documents/documents.h"
#include "replication/driver/sessions.h"

#include <poll.h>

struct ms_text ms_text(const char *fmt, ...)
{
    struct ms_text text;
    GTM_VSNPRINTF(text.s, sizeof(text.s), fmt);
    return text;
}

void ms_fmt(char *out, size_t bytes, const char *fmt, ...)
{
    GTM_VSNPRINTF(out, bytes, fmt);
}

bool ms_fail(struct ms *ms, int code, const char *fmt, ...)
{
    struct gtm_error err = {.code = code}; /* an argument may be the earlier text */
    GTM_VSNPRINTF(err.text, sizeof(err.text), fmt);
    ms->err = err;
    return false;
}

void ms_set_timeout(struct ms *ms, uint64_t ms_from_now)
{
    ms->deadline_ms = gtm_boot_ms() + ms_from_now;
}

bool ms_wait(struct ms *ms, int for_ms, const char *what)
{
    if (repl_is_cancelled(ms->call))
        return ms_fail(ms, GTM_ESTATE, "it was broken off");
    if (gtm_boot_ms() > ms->deadline_ms)
        return ms_fail(ms, GTM_ETIMEOUT,
                       "its agent has waited in vain for %s: see the server's log", what);
    if (ms->unblock_ms && gtm_boot_ms() > ms->unblock_ms) {
        ms->unblock_ms = 0; /* its statements wait here too */
        ms_end_blockers(ms);
        ms->unblock_ms = gtm_boot_ms() + MS_BLOCKED_MS;
    }
    if (ms->copying)
        ms_measure_data(ms);
    if (for_ms)
        poll(NULL, 0, for_ms);
    return true;
}

bool ms_has_lasted(uint64_t *since_ms, bool holds, uint64_t for_ms)
{
    *since_ms = !holds ? 0 : *since_ms ? *since_ms : gtm_boot_ms();
    return holds && gtm_boot_ms() - *since_ms >= for_ms;
}

/* --- the saved state --- */

/* Unlike in the group's documents, lsn is stored as a number. */
static const struct gtm_codec_field position_fields[] = {
    {GTM_CODEC(repl_position, timeline, gtm_codec_number)},
    {GTM_CODEC(repl_position, lsn, gtm_codec_number)},
    {0},
};
static const struct gtm_codec_field history_fields[] = {
    {GTM_CODEC_LIST(repl_history, ends, count, position_fields)},
    {0},
};
static const struct gtm_codec_field generation_fields[] = {
    {GTM_CODEC(ms_generation, number, gtm_codec_number)},
    {GTM_CODEC(ms_generation, epoch, gtm_codec_number)},
    {GTM_CODEC(ms_generation, system_id, gtm_codec_number)},
    {GTM_CODEC(ms_generation, began, gtm_codec_number)},
    {GTM_CODEC(ms_generation, mine, gtm_codec_bool)},
    {GTM_CODEC(ms_generation, files, gtm_codec_number)},
    {GTM_CODEC_OBJECT(ms_generation, history, history_fields)},
    {0},
};
static const struct gtm_codec_field saved_state_fields[] = {
    {GTM_CODEC(ms_saved_state, writer, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, closed, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, crashed, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, torn, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, forgot, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, strangers, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, unconfirmed, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, was_empty, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, events_paused, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, delay_s, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, strayed, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, errant, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, began, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, upstream, gtm_codec_name)},
    {GTM_CODEC(ms_saved_state, ahead, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, server_id, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, timeline, gtm_codec_number)},
    {GTM_CODEC_OBJECT(ms_saved_state, by_hand, position_fields)},
    {GTM_CODEC(ms_saved_state, accounts, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, stream, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, demands, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, options, gtm_codec_text)},
    {GTM_CODEC_OBJECT(ms_saved_state, tail, repl_tail_fields)},
    {GTM_CODEC_OBJECT(ms_saved_state, generation, generation_fields)},
    {GTM_CODEC(ms_saved_state, definitions, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, buried, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, opened, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, read_only_after, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, max_connections, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, limited, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, resetting, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, has_old_data, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, lacks, gtm_codec_text)},
    {GTM_CODEC(ms_saved_state, revoking, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, events_timeline, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, mark, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, wanted_mark, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, mark_files, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, unlogged, gtm_codec_text)},
    {GTM_CODEC(ms_saved_state, lacks_dump, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, has_extra, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, keeps_old_data, gtm_codec_bool)},
    {GTM_CODEC(ms_saved_state, copies, gtm_codec_number)},
    {GTM_CODEC(ms_saved_state, copied_s, gtm_codec_number)},
    {0},
};

static bool load_state(struct ms *ms)
{
    struct ms_text path = ms_text("%s/mind.json", ms->state);
    if (!ms->file.loaded)
        ms->saved = (struct ms_saved_state){0};
    int rc = repl_state_load(&ms->file, path.s, saved_state_fields, &ms->saved, &ms->err);
    return rc == GTM_OK ||
           ms_fail(ms, rc, "its agent cannot read %s (%s): remove it", path.s, ms->err.text);
}

bool ms_save(struct ms *ms)
{
    struct ms_text path = ms_text("%s/mind.json", ms->state);
    struct gtm_error err = {0};
    int rc = repl_state_save(&ms->file, path.s, saved_state_fields, &ms->saved, true, &err);
    return rc == GTM_OK ||
           ms_fail(ms, rc, "free disk space in the agent's data_dir, or let it write there: %s",
                   err.text);
}

/* --- the entry points --- */

static struct ms *begin_call(struct repl_driver *driver, const struct repl_call *call,
                             uint64_t for_ms)
{
    struct ms *ms = (struct ms *)driver;
    ms->call = call;
    ms->err = (struct gtm_error){0};
    ms_set_timeout(ms, for_ms);
    return ms;
}

static int end_call(const struct ms *ms, bool good, struct gtm_error *err)
{
    if (good)
        return GTM_OK;
    return gtm_error_set(err, ms->err.code ? ms->err.code : GTM_ESTATE, "%s", ms->err.text);
}

static void inspect(struct repl_driver *driver, const struct repl_call *call,
                    struct repl_database *ret, struct repl_findings *ret_findings)
{
    struct ms *ms = begin_call(driver, call, MS_READ_MS);
    bool loaded = load_state(ms);
    if (loaded)
        ms_inspect(ms, ret, ret_findings);
    if (!loaded || (!call->dry_run && !ms_save(ms)))
        MS_FMT(ret_findings->error, "%s", ms->err.text);
}

/* A seal would have to wait for a repair that waits for a backup's lock. */
static bool set_up_without_waiting(struct ms *ms)
{
    bool good = MS_DO(ms, "SET SESSION lock_wait_timeout = 1") && ms_set_up(ms, false);
    ms_disconnect(&ms->session);
    return good;
}

static bool run_action(struct ms *ms, const struct repl_action *action)
{
    switch (action->kind) {
    case REPL_DO_SET_UP:
        return ms_read_status(ms) && ms_read_check(ms) &&
               (ms->saved.writer ? ms_set_up(ms, true)
                                 : set_up_without_waiting(ms) && ms_save_rows(ms));
    case REPL_DO_STAMP:
        return ms_stamp(ms, action);
    case REPL_DO_ARM:
        return ms_read_status(ms) && ms_arm(ms, action->quorum);
    case REPL_DO_CHECKPOINT: /* a STOP flushes nothing */
        return true;
    case REPL_DO_STOP:
        return ms_stop(ms);
    case REPL_DO_RESTART:
        return ms_shut_down(ms);
    case REPL_DO_KILL:
        return ms_depose(ms);
    case REPL_DO_START_SEALED:
        return ms_start_sealed(ms, action);
    case REPL_DO_START_PRIMARY:
        return ms_start_primary(ms, action);
    case REPL_DO_SEAL:
        return ms_read_status(ms) && ms_drop_relay_log(ms) && ms_seal(ms);
    case REPL_DO_FOLLOW:
        return ms_follow_and_save_rows(ms, action);
    case REPL_DO_PROMOTE:
        return ms_promote(ms, action);
    case REPL_DO_REBUILD:
        return ms_rebuild(ms, action);
    case REPL_DO_BRAKE:
        return ms_write_option_file(ms, MS_FILE_STANDBY);
    case REPL_DO_RELEASE:
        return ms_release(ms);
    default:
        return ms_fail(ms, GTM_EINVAL, "%s is not done to %s", repl_action_names[action->kind],
                       repl_traits(ms->call->spec)->product);
    }
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    struct ms *ms = begin_call(driver, call, MS_ACT_MS);
    bool streams = action->kind == REPL_DO_SEAL || action->kind == REPL_DO_FOLLOW;
    bool moves = (streams && !call->spec->members[call->me].async && !ms->status.stream.delayed) ||
                 action->kind == REPL_DO_PROMOTE;
    ms->unblock_ms = moves && call->awaited ? gtm_boot_ms() + MS_BLOCKED_MS : 0;
    bool good = load_state(ms) && run_action(ms, action);
    ms->check.at_ms = ms->unblock_ms = 0;
    return end_call(ms, good, err);
}

/* Another driver of this member writes the saved state, so this one loads it again for each
 * login. */
static int run_ledger_task(struct repl_driver *driver, const struct repl_call *call,
                           struct repl_ledger_task *task, struct gtm_error *err)
{
    struct ms *ms = begin_call(driver, call, task->timeout_ms ? task->timeout_ms : MS_DIAL_MS);
    ms->file.loaded &= ms->scan.sql != NULL;
    return end_call(ms, load_state(ms) && ms_ledger(ms, task), err);
}

static void close_driver(struct repl_driver *driver)
{
    struct ms *ms = (struct ms *)driver;
    ms_transfer_end(ms);
    ms_end_watch(ms);
    ms_disconnect_all(ms);
    mysql_free_result(ms->check.variables);
    mysql_free_result(ms->check.counters);
    gtm_buf_fini(&ms->command);
    gtm_buf_fini(&ms->options);
    gtm_buf_fini(&ms->relayed);
    gtm_buf_fini(&ms->written_gtids);
    gtm_buf_fini(&ms->errant_gtids);
    gtm_free(ms->file.text);
    gtm_free(ms->data);
    gtm_free(ms->state);
    gtm_free(ms->guard);
    gtm_free(ms);
}

struct repl_driver *repl_mysql_open(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {
        .inspect = inspect, .act = act, .close = close_driver};
    struct ms *ms = gtm_calloc(1, sizeof(*ms));
    if (!ms)
        return NULL;
    ms->driver = (struct repl_driver){
        .ops = &ops, .ledger = run_ledger_task, .sessions = &repl_mysql_sessions};
    ms->config = opts->member;
    ms->mariadb = opts->kind == REPL_MARIADB;
    ms->data = gtm_strdup(opts->data);
    ms->state = gtm_strdup(opts->state);
    ms->guard = gtm_strdup(opts->guard ? opts->guard : "");
    if (ms->data && ms->state && ms->guard)
        return &ms->driver;
    close_driver(&ms->driver);
    return NULL;
}
