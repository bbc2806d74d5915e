/* SPDX-License-Identifier: Apache-2.0
 *
 * The brake: a standby.signal beside a running primary, which reads that file only at a start. Its
 * text tells it from a standby's signal, and from one that came with a copy of another member.
 */
#include "replication/driver/postgresql_int.h"

#include <signal.h>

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
        {PG_NO_RESTART}, {"primary_conninfo", ""}, {"restore_command", ""}, {0}};
    bool owners = pg_has_setting(pg, alone->name, "off"); /* which a release must leave */
    if (!pg_expect(pg, REPL_PRIMARY) || !pg_write_settings(pg, owners ? alone + 1 : alone))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    return pg_write(pg, pg_in_data(pg, "standby.signal").s, brake_text(pg).s);
}

/* Recovery looks for the signal once, before it opens the first segment and says so in its title.
 * The control file cannot tell: its state may be that of the start before. */
bool pg_brake_again(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, "standby.signal");
    char title[PG_TITLE_BYTES] = "";
    if (!pg->call->leads || pg->control.state != PG_IN_CRASH_RECOVERY || pg_exists(path.s) ||
        !pg_has_setting(pg, PG_NO_RESTART))
        return true;
    pg_title(pg_signal_all(pg, " startup ", 0), title);
    return !strstr(title, " recovering ") || pg_write(pg, path.s, brake_text(pg).s);
}

/* Each part is tried: on a full disk the signal can go, though no setting can be written. */
bool pg_release(struct pg *pg)
{
    static const struct pg_setting as_before[] = {{"restart_after_crash", NULL}, {0}};
    bool ok = true, runs = pg->control.state == PG_IN_PRODUCTION && !pg_has_stopped(pg) &&
                           pg_same(pg->lock.status, "ready");
    if (pg->empty)
        return true;
    /* One that is stopped may have been deposed, unless the caller knows better. */
    if (is_braked(pg) && (runs || pg->call->leads))
        ok = pg_remove(pg, pg_in_data(pg, "standby.signal").s) && pg_sync(pg, pg->data);
    ok = (!pg_has_setting(pg, PG_NO_RESTART) || pg_write_settings(pg, as_before)) && ok;
    pg_signal(pg, pg->postmaster, SIGHUP);
    if (!pg->call->system_id) {
        ok = pg_drop_slots(pg) && ok;
        pg_disconnect(pg); /* no look follows that would make way for a smart shutdown */
    }
    return ok;
}
