/* SPDX-License-Identifier: Apache-2.0
 *
 * The brake: a standby.signal beside a running primary, which reads that file only at a start. Its
 * text tells it from a standby's signal, and from one that came with a copy of another member.
 */
#include "replication/driver/postgresql_int.h"

#include "gtm/base/mem.h"

#include <signal.h>

/* A server that restarts by itself would read the brake. Spelt as PG_UNFILLED is, and why. */
#define NO_RESTART "restart_after_crash", "oFF"

static struct pg_path brake_text(const struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    return pg_path(
        "gtm's brake on %s of %s: whoever starts this server gets a standby.\n"
        "Start gtm-agent, which knows whether it is still the primary. Do not promote it.\n"
        "In a restored backup, or if no other member can be the primary: delete this file.\n",
        spec->members[pg->call->me].name, spec->name);
}

bool pg_has_brake(const struct pg *pg)
{
    return pg_file_is(pg_in_data(pg, "standby.signal").s, brake_text(pg).s);
}

static bool is_braked(const struct pg *pg)
{
    return pg->control.state != PG_IN_ARCHIVE_RECOVERY &&
           pg->control.state != PG_SHUT_DOWN_IN_RECOVERY && pg_has_brake(pg);
}

bool pg_is_writer(const struct pg *pg)
{
    return !pg_exists(pg_in_data(pg, "standby.signal").s) || is_braked(pg);
}

bool pg_brake(struct pg *pg)
{
    static const struct pg_setting alone[] = {
        {NO_RESTART}, {"primary_conninfo", ""}, {"restore_command", ""}, {0}};
    if (!pg_expect(pg, REPL_PRIMARY) || !pg_write_settings(pg, alone))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    return pg_write(pg, pg_in_data(pg, "standby.signal").s, brake_text(pg).s);
}

bool pg_release(struct pg *pg)
{
    static const struct pg_setting as_before[] = {{"restart_after_crash", NULL}, {0}};
    bool runs = pg->control.state == PG_IN_PRODUCTION && !pg_has_stopped(pg) &&
                pg_same(pg->lock.status, "ready");
    if (pg->empty)
        return true;
    char *conf = pg_read(pg, pg_in_data(pg, "postgresql.auto.conf").s);
    bool ok = conf && (!pg_conf_has(conf, NO_RESTART) || pg_write_settings(pg, as_before));
    gtm_free(conf);
    /* One that is stopped may have been deposed, unless the caller knows better. */
    if (ok && is_braked(pg) && (runs || pg->call->leads))
        ok = pg_remove(pg, pg_in_data(pg, "standby.signal").s) && pg_sync(pg, pg->data);
    pg_signal(pg, pg->postmaster, SIGHUP);
    return ok;
}
