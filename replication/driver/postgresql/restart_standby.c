/* SPDX-License-Identifier: Apache-2.0
 *
 * Standby-on-restart: a standby.signal beside a running primary, which reads that file only at a
 * start. Its text tells it from a standby's signal, and from one that came with a copy of another
 * member. It is a link (local_int.h), so that a restored backup does not have it.
 */
#include "replication/driver/postgresql/local_int.h"

#include "replication/driver/postgresql/unlogged_int.h"

#include <signal.h>
#include <unistd.h>

static struct pg_path signal_text(const struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    return pg_path(
        PG_STANDBY_SIGNAL_PREFIX
        "%s of %s: whoever starts this server gets a standby.\n"
        "Start gtm-agent, which knows whether it is still the primary. Do not promote it.\n"
        "In a restored backup, or if no other member can be the primary: delete this file.\n",
        spec->members[pg->call->me].name, spec->name);
}

bool pg_has_restart_standby(const struct pg *pg)
{
    return pg_file_is(pg_in_data(pg, "standby.signal").s, signal_text(pg).s);
}

static bool is_signalled_writer(const struct pg *pg)
{
    return pg->control.state != PG_IN_ARCHIVE_RECOVERY &&
           pg->control.state != PG_SHUT_DOWN_IN_RECOVERY && pg_has_restart_standby(pg);
}

bool pg_is_writer(const struct pg *pg)
{
    return access(pg_in_data(pg, "standby.signal").s, F_OK) != 0 || is_signalled_writer(pg);
}

bool pg_set_restart_standby(struct pg *pg)
{
    static const struct pg_setting settings[] = {
        {PG_NO_RESTART}, {"primary_conninfo", ""}, {"restore_command", ""}, {0}};
    bool owners = pg_has_setting(pg, settings->name, "off"); /* which a release must leave */
    if (!pg_expect_role(pg, REPL_PRIMARY) ||
        !pg_write_settings(pg, owners ? settings + 1 : settings))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    return pg_write_linked_signal(pg, signal_text(pg).s);
}

bool pg_repair_signal_link(struct pg *pg, const struct repl_database *db)
{
    struct pg_path text = signal_text(pg);
    bool due = pg_signal_is_link(pg)
                   ? (!pg_has_restart_standby(pg) || pg_links_are_hidden(pg)) &&
                         pg_file_is(pg_in_data(pg, PG_LOCAL_FOLDER "/standby.signal").s, text.s)
                   : db->role == REPL_PRIMARY && db->braked && pg_is_linked(pg);
    return !due || pg_write_linked_signal(pg, text.s);
}

/* Recovery looks for the signal once, before it opens the first segment and says so in its title.
 * The control file cannot tell: its state may be that of the start before. */
bool pg_renew_restart_standby(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, "standby.signal");
    char title[PG_TITLE_BYTES] = "";
    if (!pg->call->leads || pg->control.state != PG_IN_CRASH_RECOVERY || pg_exists(path.s) ||
        !pg_has_setting(pg, PG_NO_RESTART))
        return true;
    pg_read_title(pg_signal_all(pg, " startup ", 0), title);
    return !strstr(title, " recovering ") || pg_write_linked_signal(pg, signal_text(pg).s);
}

/* Each part is tried: on a full disk the signal can go, though no setting can be written. */
bool pg_release_server(struct pg *pg)
{
    static const struct pg_setting as_before[] = {{"restart_after_crash", NULL}, {0}};
    bool ok = true, runs = pg->control.state == PG_IN_PRODUCTION && !pg_has_stopped(pg) &&
                           pg_same(pg->pid_file.status, "ready");
    if (pg->empty)
        return true;
    /* One that is stopped may have been deposed, unless the caller knows better. */
    if (is_signalled_writer(pg) && (runs || pg->call->leads))
        ok = pg_remove_signal(pg) && pg_sync(pg, pg->data) && pg_remove_unlogged_hook(pg);
    ok = (!pg_has_setting(pg, PG_NO_RESTART) || pg_write_settings(pg, as_before)) && ok;
    ok = (pg->call->system_id || pg_withdraw_library(pg)) && ok;
    ok = (pg->call->system_id || pg_inline_settings(pg)) && ok;
    pg_signal(pg, pg->postmaster, SIGHUP);
    if (!pg->call->system_id) {
        ok = pg_drop_slots(pg) && ok;
        pg_disconnect(pg); /* no inspection follows to end it for a smart shutdown */
    }
    return ok;
}
