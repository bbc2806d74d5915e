/* SPDX-License-Identifier: Apache-2.0
 *
 * The Patroni driver's entry points (managed.h).
 */
#include "replication/driver/postgresql/patroni_int.h"

#include "replication/driver/postgresql/tables_int.h"

#include "gtm/base/http.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/logins.h"

#define ACT_MS 30000u

static struct pt *begin_call(void *store, const struct repl_call *call, unsigned ms)
{
    struct pt *pt = store;
    pg_begin_call(&pt->pg.driver, call, ms);
    return pt;
}

static int end_call(struct pt *pt, bool good, struct gtm_error *err)
{
    pt->pg.call = NULL;
    return good ? GTM_OK : pg_export_error(&pt->pg, err);
}

static void on_inspect(void *store, const struct repl_call *call, struct repl_observation *ret,
                       struct repl_findings *ret_findings)
{
    /* One that was broken off would call a sound cluster unknown. */
    struct repl_call whole = *call;
    whole.cancel = NULL;
    struct pt *pt = begin_call(store, &whole, PG_INSPECT_MS);
    pt_inspect(pt, ret, ret_findings);
    pt_find_losses(pt, ret->role, ret_findings);
    pt->pg.call = NULL;
}

static bool run_command(struct pt *pt, const struct repl_managed_task *command)
{
    switch (command->verb) {
    case REPL_VERB_SEAL:
        return pt_seal(pt);
    case REPL_VERB_PROMOTE:
        return pt_promote(pt);
    case REPL_VERB_DEMOTE:
        return command->action->kind == REPL_DO_STOP ? pt_stop(pt) : pt_kill(pt);
    default:
        return pt_follow(pt, command->action);
    }
}

static int on_act(void *store, const struct repl_call *call, struct repl_managed_task *command,
                  struct gtm_error *err)
{
    struct pt *pt = begin_call(store, call, ACT_MS);
    bool good = pt_refresh(pt) && pt_may_act(pt) && run_command(pt, command);
    if (!good) /* a patch may have got through without an answer */
        pt->refreshed_ms = 0;
    return end_call(pt, good, err);
}

static int on_prepare(void *store, const struct repl_call *call, struct gtm_error *err)
{
    struct pt *pt = begin_call(store, call, PG_LONG_MS);
    return end_call(pt, pt_exec(pt, "CHECKPOINT"), err);
}

static int on_logins(void *store, const struct repl_call *call, const char *request,
                     struct gtm_buf *out, struct gtm_error *err)
{
    struct pt *pt = begin_call(store, call, PG_INSPECT_MS);
    return end_call(pt,
                    (!request || pt_refresh(pt)) && pt_exec(pt, "SELECT") &&
                        pg_read_logins(&pt->pg, request, out),
                    err);
}

static const char open_sql[] = PG_NO_TRIGGERS PG_MAKE_SCHEMA PG_LEDGER_DROP PG_LEDGER_TABLE;

static bool run_ledger_task(struct pt *pt, struct repl_ledger_task *task)
{
    struct pg *pg = &pt->pg;
    if (task->kind == REPL_LEDGER_OPEN || task->kind == REPL_LEDGER_DROP) {
        pg_disconnect(pg);
        bool good = pt_refresh(pt) &&
                    pt_exec(pt, task->kind == REPL_LEDGER_OPEN ? open_sql : PG_LEDGER_DROP);
        pg_disconnect(pg);
        return good;
    }
    const struct repl_member *to = &pg->call->spec->members[task->member];
    if (!pg_is_idle_at(pg->session.conn, to->host, to->port)) {
        pg_disconnect(pg);
        pg->step_ms = task->timeout_ms;
        pg->session.conn = pt_connect(pt, task->member, NULL, 0, PG_FOR_LEDGER);
        pg->step_ms = 0;
    }
    return pg_run_ledger_rows(pg, task);
}

static int on_ledger(void *store, const struct repl_call *call, struct repl_ledger_task *task,
                     struct gtm_error *err)
{
    struct pt *pt = begin_call(store, call, task->timeout_ms);
    return end_call(pt, run_ledger_task(pt, task), err);
}

static void on_close(void *store)
{
    struct pt *pt = store;
    pg_pause_scan(&pt->pg);
    pg_disconnect(&pt->pg);
    gtm_http_free(pt->http);
    gtm_loop_free(pt->loop);
    gtm_json_free(pt->document);
    gtm_free(pt->pg.state);
    gtm_free(pt);
}

struct repl_driver *repl_patroni_open(const struct repl_driver_opts *opts)
{
    static const struct repl_managed_ops ops = {.inspect = on_inspect,
                                                .act = on_act,
                                                .prepare = on_prepare,
                                                .ledger = on_ledger,
                                                .logins = on_logins,
                                                .close = on_close};
    struct pt *pt = gtm_calloc(1, sizeof(*pt));
    if (!pt)
        return NULL;
    pt->member = opts->member;
    pt->pg.state = gtm_strdup(opts->state);
    if (!pt->pg.state) {
        gtm_free(pt);
        return NULL;
    }
    return repl_managed_open(opts, &ops, pt);
}
