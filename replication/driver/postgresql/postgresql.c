/* SPDX-License-Identifier: Apache-2.0
 *
 * The PostgreSQL driver's entry points (driver.h), and the bounds of its waits.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/logins.h"
#include "replication/driver/sessions.h"

#include <ctype.h>
#include <poll.h>
#include <unistd.h>

uint64_t pg_now_ms(void)
{
    return gtm_mono_ms(gtm_clock_system());
}

void pg_set_timeout(struct pg *pg, unsigned ms)
{
    pg->deadline_ms = pg_now_ms() + ms;
}

bool pg_may_wait(struct pg *pg, const char *awaited)
{
    if (repl_is_cancelled(pg->call))
        return pg_fail(pg, GTM_ETIMEOUT, "broken off while waiting for %s", awaited);
    if (pg_now_ms() >= pg->deadline_ms)
        return pg_fail(
            pg, GTM_ETIMEOUT,
            "timed out waiting for %s: see the server's log, and its host's load and disk",
            awaited);
    return !pg->watch || pg->watch(pg->watch_ctx);
}

bool pg_sleep(struct pg *pg, const char *awaited)
{
    poll(NULL, 0, 1);
    return pg_may_wait(pg, awaited);
}

void pg_report(char *out, size_t bytes, const char *fmt, ...)
{
    char text[1024] = "; ";
    GTM_VSNPRINTF(text + 2, sizeof(text) - 2, fmt);
    size_t len = strlen(out);
    for (const char *at = len ? text : text + 2; *at && len + 4 < bytes;) {
        size_t n = gtm_utf8_len(at, strnlen(at, 4));
        if (isspace((unsigned char)*at)) {
            if (at[1] && !isspace((unsigned char)at[1]))
                out[len++] = ' ';
        } else if (!n || gtm_utf8_steers(gtm_utf8_code(at, n))) {
            out[len++] = '?';
        } else {
            memcpy(out + len, at, n);
            len += n;
        }
        at += n ? n : 1;
    }
    out[len] = '\0';
}

void pg_report_error(const struct pg *pg, char out[REPL_TEXT_BYTES])
{
    pg_report(out, REPL_TEXT_BYTES, "%s%s%s", pg->err.file, *pg->err.file ? ": " : "",
              pg->err.text);
}

int pg_export_error(const struct pg *pg, struct gtm_error *err)
{
    char text[REPL_TEXT_BYTES] = "";
    pg_report_error(pg, text);
    return gtm_error_set(err, pg->err.code ? pg->err.code : GTM_EIO, "%s", text);
}

struct pg *pg_begin_call(struct repl_driver *driver, const struct repl_call *call, unsigned ms)
{
    struct pg *pg = (struct pg *)driver;
    pg->call = call;
    pg->boot_ms = gtm_boot_ms();
    pg->err = (struct gtm_error){0};
    pg_set_timeout(pg, ms);
    return pg;
}

static void on_inspect(struct repl_driver *driver, const struct repl_call *call,
                       struct repl_database *ret, struct repl_findings *ret_findings)
{
    /* An inspection is short, and one that was broken off would call a sound server unknown. */
    struct repl_call whole = *call;
    whole.cancel = NULL;
    struct pg *pg = pg_begin_call(driver, &whole, PG_INSPECT_MS);
    pg_inspect(pg, ret, ret_findings);
    pg->call = NULL;
}

static bool run_action(struct pg *pg, const struct repl_action *action)
{
    if (!pg_read_folder(pg) && action->kind != REPL_DO_KILL && action->kind != REPL_DO_END_KEEPER)
        return false;
    bool closed = pg->opening.closed;
    switch (action->kind) {
    case REPL_DO_SET_UP:
        return pg_set_up(pg, action);
    case REPL_DO_STAMP:
        return pg_expect_role(pg, REPL_PRIMARY) && pg_stamp_epoch(pg, action);
    case REPL_DO_ARM:
        return pg_expect_role(pg, REPL_PRIMARY) && pg_arm(pg, action->quorum);
    case REPL_DO_CHECKPOINT:
        return pg_expect_role(pg, REPL_PRIMARY) && pg_checkpoint(pg);
    case REPL_DO_STOP:
        return pg_stop(pg);
    case REPL_DO_RESTART:
        if (pg->call->leads)
            return pg_checkpoint(pg) && pg_stop(pg);
        return pg_expect_role(pg, REPL_STANDBY) && pg_shut_down(pg) && pg_start(pg);
    case REPL_DO_KILL:
        return pg_kill(pg);
    case REPL_DO_START_SEALED:
        return closed ? pg_help_to_open(pg, action) : pg_start_sealed(pg);
    case REPL_DO_START_PRIMARY:
        return pg_start_primary(pg, action);
    case REPL_DO_SEAL:
        return closed ? pg_help_to_open(pg, action) : pg_seal(pg);
    case REPL_DO_FOLLOW:
        return closed ? pg_help_to_open(pg, action) : pg_follow(pg, action);
    case REPL_DO_PROMOTE:
        return pg_promote(pg, action);
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        pg_close_keeper(pg);
        pg_allow_reconnection(pg);
        return pg_rejoin(pg, action) && pg_drop_keeper_file(pg);
    case REPL_DO_BRAKE:
        return pg_set_restart_standby(pg);
    case REPL_DO_RELEASE:
        pg_allow_reconnection(pg);
        if (!pg->call->system_id)
            pg_close_keeper(pg);
        return pg_release_server(pg);
    case REPL_DO_KEEP:
        return pg_start_keeper(pg, action);
    case REPL_DO_END_KEEPER:
        return pg_end_keeper(pg);
    case REPL_DO_DELAY:
        return pg_set_delay(pg, &action->delay);
    case REPL_DO_REPLAY:
        return pg_replay(pg, action);
    case REPL_DO_SEARCH:
        return pg_search_wal(pg, &action->search);
    case REPL_DO_KEEP_TAIL:
        return pg_keep_undone_tail(pg, &action->delay);
    default:
        return pg_fail(pg, GTM_EINVAL, "action %d is not a driver's", (int)action->kind);
    }
}

static int on_act(struct repl_driver *driver, const struct repl_call *call,
                  const struct repl_action *action, struct gtm_error *err)
{
    struct pg *pg = pg_begin_call(driver, call, PG_ACT_MS);
    pg_end_diagnosis(pg);
    pg_pause_scan(pg);
    pg->epoch = action->epoch;
    if (action->kind != REPL_DO_START_SEALED)
        pg->started_sealed = false;
    if (call->me < 0 || call->me >= call->spec->members_count)
        return gtm_error_set(err, GTM_EINVAL, "it is no member of %s: add it to the group",
                             call->spec->name);
    return run_action(pg, action) ? GTM_OK : pg_export_error(pg, err);
}

static int on_logins(struct repl_driver *driver, const struct repl_call *call, const char *request,
                     struct gtm_buf *out, struct gtm_error *err)
{
    struct pg *pg = pg_begin_call(driver, call, PG_INSPECT_MS);
    if (pg_read_folder(pg) && pg_connect(pg) && pg_read_logins(pg, request, out))
        return 0;
    return pg_export_error(pg, err);
}

static int on_ledger(struct repl_driver *driver, const struct repl_call *call,
                     struct repl_ledger_task *task, struct gtm_error *err)
{
    struct pg *pg = pg_begin_call(driver, call, task->timeout_ms);
    return pg_run_ledger_task(pg, task) ? GTM_OK : pg_export_error(pg, err);
}

static void close_driver(struct repl_driver *driver)
{
    struct pg *pg = (struct pg *)driver;
    pg_end_diagnosis(pg);
    pg_pause_scan(pg);
    pg_end_catch_up(pg);
    pg_end_lookup(pg);
    pg_close_reconnection(pg);
    pg_close_keeper(pg);
    pg_close_slot_session(pg);
    pg_disconnect(pg);
    pg_reap(pg);
    gtm_buf_fini(&pg->owner.rules);
    gtm_buf_fini(&pg->undo.damage);
    gtm_free(pg->data);
    gtm_free(pg->state);
    gtm_free(pg);
}

struct repl_driver *repl_postgresql_open(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {on_inspect, on_act, close_driver};
    struct pg *pg = gtm_calloc(1, sizeof(*pg));
    char here[PG_PATH_BYTES];
    if (!pg)
        return NULL;
    if (!getcwd(here, sizeof(here))) /* the server has another working folder */
        here[0] = '\0';
    pg->driver.ops = &ops;
    pg->config = opts->member;
    pg->owner.user = opts->member ? opts->member->user : NULL;
    pg->driver.logins = on_logins;
    pg->driver.leave_alone = pg_release_password;
    pg->driver.has_copy_ops = true;
    pg->driver.ledger = on_ledger;
    pg->driver.sessions = &repl_postgresql_sessions;
    pg->guard = pg_path("%s", opts->guard ? opts->guard : "");
    pg->data = gtm_fs_join(here, opts->data);
    pg->state = gtm_fs_join(here, opts->state);
    if (pg->data && pg->state)
        return &pg->driver;
    close_driver(&pg->driver);
    return NULL;
}
