/* SPDX-License-Identifier: Apache-2.0
 *
 * The Redis driver's entry points (driver.h), and its saved state.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "replication/driver/sessions.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define MIND           "mind.json"
#define MIND_BYTES_MAX 8192u

static const struct gtm_codec_field tail_fields[] = {
    {GTM_CODEC(repl_tail, kept_ms, gtm_codec_time)},
    {GTM_CODEC(repl_tail, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_tail, bytes, gtm_codec_number)},
    {GTM_CODEC(repl_tail, transactions, gtm_codec_number)},
    {GTM_CODEC(repl_tail, partial, gtm_codec_bool)},
    {GTM_CODEC(repl_tail, folder, gtm_codec_text)},
    {0},
};
static const struct gtm_codec_field mind_fields[] = {
    {GTM_CODEC(rd_mind, system_id, gtm_codec_number)},
    {GTM_CODEC(rd_mind, timeline, gtm_codec_number)},
    {GTM_CODEC(rd_mind, replid, gtm_codec_name)},
    {GTM_CODEC(rd_mind, parent, gtm_codec_number)},
    {GTM_CODEC(rd_mind, began, gtm_codec_number)},
    {GTM_CODEC(rd_mind, wrote, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, ended, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, owed_epoch, gtm_codec_number)},
    {GTM_CODEC(rd_mind, owed_timeline, gtm_codec_number)},
    {GTM_CODEC(rd_mind, spent, gtm_codec_number)},
    {GTM_CODEC(rd_mind, run, gtm_codec_name)},
    {GTM_CODEC(rd_mind, pid, gtm_codec_number)},
    {GTM_CODEC(rd_mind, pid_began, gtm_codec_number)},
    {GTM_CODEC(rd_mind, next, gtm_codec_number)},
    {GTM_CODEC(rd_mind, master, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, live, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, tethered, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, copying, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, demoted, gtm_codec_bool)},
    {GTM_CODEC(rd_mind, saved_replid, gtm_codec_name)},
    {GTM_CODEC(rd_mind, saved_from, gtm_codec_number)},
    {GTM_CODEC_OBJECT(rd_mind, tail, tail_fields)},
    {0},
};

uint64_t rd_now_ms(void)
{
    return gtm_boot_ms();
}

bool rd_fail(struct rd *rd, int code, const char *fmt, ...)
{
    char text[REPL_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    gtm_error_set(&rd->err, code, "%s", text);
    return false;
}

void rd_remark(char *out, size_t bytes, const char *fmt, ...)
{
    char text[REPL_TEXT_BYTES];
    struct gtm_buf clean = {0};
    size_t len = strlen(out);
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    gtm_utf8_clean(&clean, text, strlen(text), false);
    snprintf(out + len, bytes - len, "%s%s", len ? "; " : "",
             clean.data ? clean.data : "out of memory");
    gtm_buf_fini(&clean);
}

const char *rd_in_state(const struct rd *rd, const char *name, char out[RD_PATH_BYTES])
{
    snprintf(out, RD_PATH_BYTES, "%s/%s", rd->state, name);
    return out;
}

static int save(struct rd *rd, bool durably, struct gtm_error *err)
{
    char path[RD_PATH_BYTES];
    char *text = gtm_codec_print(mind_fields, &rd->mind, NULL);
    int rc = text ? GTM_OK : gtm_error_set(err, GTM_ENOMEM, "out of memory");
    if (text && (durably || !rd->saved || strcmp(text, rd->saved) != 0))
        rc = (durably ? gtm_fs_write_atomic : gtm_fs_write_quick)(rd_in_state(rd, MIND, path), text,
                                                                  strlen(text), 0600, err);
    gtm_free(rc ? text : rd->saved);
    rd->saved = rc ? rd->saved : text;
    return rc;
}

void rd_save(struct rd *rd)
{
    struct gtm_error err = {0};
    save(rd, false, &err);
}

bool rd_save_durably(struct rd *rd)
{
    struct gtm_error err = {0};
    return !save(rd, true, &err) ||
           rd_fail(rd, err.code, "its agent cannot write %s (%s): free disk space in its data_dir",
                   MIND, err.text);
}

static struct rd *enter(struct repl_driver *driver, const struct repl_call *call)
{
    struct rd *rd = (struct rd *)driver;
    char path[RD_PATH_BYTES];
    size_t len;
    rd->call = call;
    rd->err = (struct gtm_error){0};
    rd->said_busy = false;
    repl_process_reap(&rd->child, NULL);
    if (rd->patient != (call->patience_ms > 0))
        rd_hang_up(&rd->link);
    rd->patient = call->patience_ms > 0;
    if (!rd->recalled &&
        gtm_fs_read(rd_in_state(rd, MIND, path), MIND_BYTES_MAX, &rd->saved, &len, NULL) ==
            GTM_OK &&
        gtm_codec_parse(mind_fields, rd->saved, len, &rd->mind, NULL, NULL) != GTM_OK)
        rd->mind = (struct rd_mind){0};
    rd->recalled = true;
    return rd;
}

static void look(struct repl_driver *driver, const struct repl_call *call,
                 struct repl_database *ret, struct repl_findings *ret_findings)
{
    rd_look(enter(driver, call), ret, ret_findings);
}

static bool release(struct rd *rd)
{
    if (!rd_survey(rd)) /* nobody knows what it is to be */
        return rd->err.code == GTM_EUNREACHABLE;
    return rd_lift_brake(rd) && (!rd->facts.master || rd_arm(rd, false));
}

static bool carry_out(struct rd *rd, const struct repl_action *action)
{
    if (action->kind == REPL_DO_KILL)
        return rd_kill(rd);
    if (action->kind == REPL_DO_RELEASE)
        return release(rd);
    if (!rd_survey(rd) || !rd_is_fit(rd))
        return false;
    switch (action->kind) {
    case REPL_DO_SET_UP:
        return rd_set_up(rd);
    case REPL_DO_STAMP:
        return rd_stamp(rd, action);
    case REPL_DO_ARM:
        return rd_arm(rd, action->tether);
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
        return rd_brake(rd);
    default:
        return rd_fail(rd, GTM_EINVAL, "%s is not done to Redis", repl_action_words[action->kind]);
    }
}

static int leave(const struct rd *rd, bool good, struct gtm_error *err)
{
    char text[REPL_TEXT_BYTES] = "";
    if (good)
        return GTM_OK;
    rd_remark(text, sizeof(text), "%s", rd->err.text);
    return gtm_error_set(err, rd->err.code ? rd->err.code : GTM_EIO, "%s", text);
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    struct rd *rd = enter(driver, call);
    bool good = carry_out(rd, action);
    rd_save(rd);
    return leave(rd, good, err);
}

/* The saved state belongs to the member's first driver, so this one writes none. */
static int ledger(struct repl_driver *driver, const struct repl_call *call,
                  struct repl_ledger_task *task, struct gtm_error *err)
{
    struct rd *rd = enter(driver, call);
    return leave(rd, rd_ledger(rd, task), err);
}

static void free_rd(struct rd *rd)
{
    rd_free_tls(rd);
    rd_hang_up(&rd->link);
    rd_hang_up(&rd->beat);
    freeReplyObject(rd->settings);
    gtm_free(rd->saved);
    gtm_free(rd->data);
    gtm_free(rd->state);
    explicit_bzero(rd, sizeof(*rd));
    gtm_free(rd);
}

static void close_driver(struct repl_driver *driver)
{
    free_rd((struct rd *)driver);
}

struct repl_driver *repl_redis_open(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {.look = look, .act = act, .close = close_driver};
    struct rd *rd = gtm_calloc(1, sizeof(*rd));
    if (!rd)
        return NULL;
    rd->driver.ops = &ops;
    rd->driver.ledger = ledger;
    rd->driver.sessions = &repl_redis_sessions;
    rd->member = opts->member;
    rd->data = gtm_strdup(opts->data);
    rd->state = gtm_strdup(opts->state);
    if (rd->data && rd->state)
        return &rd->driver;
    free_rd(rd);
    return NULL;
}
