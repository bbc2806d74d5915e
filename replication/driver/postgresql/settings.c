/* SPDX-License-Identifier: Apache-2.0
 *
 * Activates gtm's settings (local.c), and decides what the server is at its next start.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/mem.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define RELOAD_MS 200u /* after so long it is asked why a setting is not active */

bool pg_has_setting(struct pg *pg, const char *name, const char *value)
{
    char *conf = pg_read_settings(pg);
    bool has = conf && pg_conf_has(conf, name, value);
    gtm_free(conf);
    return has;
}

/* False when waiting longer is of no use. */
static bool fix_slow_reload(struct pg *pg, const char *name, bool *restarted)
{
    PGresult *r = pg_sql(
        pg,
        "SELECT source = 'command line' OR context = 'postmaster' AS fixed,"
        " pg_is_in_recovery() AS standby,"
        " (SELECT concat(sourcefile, ':', sourceline, ': ', error) FROM pg_file_settings"
        "  WHERE error IS NOT NULL AND NOT EXISTS (SELECT FROM pg_file_settings WHERE applied)"
        "  LIMIT 1) AS error FROM pg_settings WHERE name = $1",
        name);
    bool ok = r != NULL;
    if (*pg_text(r, 0, "error")) {
        ok = pg_fail(pg, GTM_EPARSE, "the server cannot reload: fix %s", pg_text(r, 0, "error"));
    } else if (pg_flag(r, 0, "fixed")) {
        if (*restarted || !pg_flag(r, 0, "standby"))
            ok = pg_fail(pg, GTM_ESTATE, "%s is on the server's command line: start it without",
                         name);
        else
            ok = pg_shut_down(pg) && pg_start(pg) && pg_await_start(pg, PG_STOP_MS);
        *restarted = true;
    }
    PQclear(r);
    return ok;
}

bool pg_apply_settings(struct pg *pg, const struct pg_setting *settings)
{
    if (!pg_write_settings(pg, settings))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    uint64_t asked_ms = pg_now_ms();
    bool restarted = false;
    while (settings->name) {
        PGresult *r = pg_sql(pg, "SELECT current_setting($1) AS value", settings->name);
        if (!r)
            return false;
        bool active = pg_same(pg_text(r, 0, "value"), settings->value);
        PQclear(r);
        if (active) {
            settings++;
        } else if (pg_now_ms() - asked_ms > RELOAD_MS) {
            if (!fix_slow_reload(pg, settings->name, &restarted))
                return false;
            asked_ms = pg_now_ms();
        } else if (!pg_sleep(pg, "the server to reload")) {
            return false;
        }
    }
    return true;
}

bool pg_write_standby_signal(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, "standby.signal");
    if (!pg_make_signal_plain(pg)) /* a standby stays one, whatever becomes of the links */
        return false;
    if (pg_has_restart_standby(pg)) /* needs no space; if this is lost, the old signal is back */
        return truncate(path.s, 0) == 0 || pg_fail_errno(pg, "empty", path.s);
    if (pg_exists(path.s))
        return true;
    int fd = open(path.s, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return pg_fail_errno(pg, "create", path.s);
    close(fd);
    return pg_sync(pg, pg->data);
}

bool pg_depose(struct pg *pg)
{
    if (!pg_exists(pg_in_data(pg, "PG_VERSION").s))
        return true;
    bool followed = pg_has_setting(pg, "synchronous_standby_names", PG_NO_STANDBY);
    const struct pg_setting sealed[] = {
        {"primary_conninfo", ""},
        {"restore_command", ""},
        {"synchronous_standby_names", followed ? PG_NO_STANDBY : PG_DEPOSED},
        {0}};
    return pg_write_settings(pg, sealed) && pg_write_standby_signal(pg);
}
