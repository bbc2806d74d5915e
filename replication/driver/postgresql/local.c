/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads and writes gtm's settings (local_int.h). Their include line is the last line of
 * postgresql.auto.conf, and not one of postgresql.conf: configuration management rewrites that file
 * and reloads, which would turn the quorum off. The files are written directly. That works on a
 * stopped server too, and changes several settings at once.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define AUTO_CONF "postgresql.auto.conf"
#define ORIGINAL  AUTO_CONF ".original"
#define COPY      "settings.copy" /* in the state folder: a rewind or rebuild removes the file */
#define QUIET_MS  200             /* a script's ALTER SYSTEM statements follow each other sooner */
#define TRIES     5

struct files {
    char *had; /* postgresql.auto.conf */
    struct pg_layers layers;
    bool unlinked; /* it was stored without links, for this reason: */
    struct gtm_error why;
};

static void files_fini(struct files *files)
{
    gtm_free(files->had);
    pg_layers_fini(&files->layers);
    *files = (struct files){0};
}

static char *expand_include(struct pg *pg, const char *text)
{
    struct pg_path local = pg_in_data(pg, PG_LOCAL_SETTINGS);
    bool copied = !pg_exists(local.s) && pg_torn(pg) != PG_WHOLE;
    char *block = text ? pg_read(pg, copied ? pg_in_state(pg, COPY).s : local.s) : NULL;
    struct gtm_buf all = {0};
    if (block)
        pg_conf_expand(text, block, &all);
    char *result = block && pg_check_buffer(pg, &all) ? gtm_buf_take(&all) : NULL;
    gtm_buf_fini(&all);
    gtm_free(block);
    return result;
}

char *pg_read_settings(struct pg *pg)
{
    char *text = pg_read(pg, pg_in_data(pg, AUTO_CONF).s), *all = expand_include(pg, text);
    gtm_free(text);
    return all;
}

/* An agent of an older release deleted the owner's restore_command, and kept the file as it was.
 */
static bool take_unmarked(struct pg *pg, struct pg_layers *layers)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    bool both = *me->address && !pg_same(me->address, me->host);
    struct pg_path port = pg_path("%u", me->port);
    struct pg_path hosts = pg_path("%s%s%s", me->host, both ? "," : "", both ? me->address : "");
    const struct pg_setting place[] = {{"port", port.s}, {"listen_addresses", hosts.s}, {0}};
    if (layers->owners.failed)
        return true;
    /* It gave a member that it had copied both of these, and no other member either. */
    bool placed = pg_conf_has(layers->owners.data, "port", port.s) &&
                  pg_conf_has(layers->owners.data, "listen_addresses", hosts.s);
    if (!pg_conf_take_unmarked(layers, placed ? place : NULL) ||
        pg_conf_line(layers->owners.data, "restore_command"))
        return true;
    char *original = pg_read(pg, pg_in_state(pg, ORIGINAL).s);
    const char *line = pg_conf_line(original, "restore_command");
    if (line && pg_conf_line(layers->gtms.data, "restore_command") &&
        !pg_conf_has(line, "restore_command", ""))
        gtm_buf_addf(&layers->owners, "%.*s\n", (int)strcspn(line, "\n"), line);
    bool ok = original != NULL;
    gtm_free(original);
    return ok;
}

/* ALTER SYSTEM RESET ALL removes the include line. Some of gtm's settings are written only once,
 * such as a new member's address, so they come back. Those of its role are decided again. */
static bool restore_after_reset(struct pg *pg, struct files *files)
{
    static const struct pg_setting of_role[] = {{"primary_conninfo", NULL},
                                                {"primary_slot_name", NULL},
                                                {"restore_command", NULL},
                                                {"synchronous_standby_names", NULL},
                                                {0}};
    struct pg_layers saved = {0};
    if (files->layers.gtms.len || strstr(files->had, PG_INCLUDE_LINE) || !pg_is_linked(pg) ||
        pg_torn(pg) != PG_WHOLE)
        return true;
    char *block = expand_include(pg, PG_INCLUDE_LINE "\n");
    if (!block)
        return false;
    pg_conf_split(block, &saved);
    pg_conf_change(&saved.gtms, of_role);
    gtm_buf_fini(&files->layers.gtms);
    files->layers.gtms = saved.gtms;
    gtm_buf_fini(&saved.owners);
    gtm_free(block);
    return true;
}

static bool load_layers(struct pg *pg, struct files *files)
{
    files->had = pg_read(pg, pg_in_data(pg, AUTO_CONF).s);
    char *all = expand_include(pg, files->had);
    if (!all)
        return false;
    pg_conf_split(all, &files->layers);
    gtm_free(all);
    return take_unmarked(pg, &files->layers) && restore_after_reset(pg, files) &&
           pg_check_buffer(pg, &files->layers.owners) && pg_check_buffer(pg, &files->layers.gtms);
}

/* GTM_ECONFLICT: an ALTER SYSTEM came between, and must not be lost. The new text reaches the disk
 * under another name first, so that only an instant lies between the comparison and the change. */
static bool replace_auto_conf(struct pg *pg, const char *had, const char *text)
{
    struct pg_path path = pg_in_data(pg, AUTO_CONF), original = pg_in_state(pg, ORIGINAL);
    struct pg_path fresh = pg_in_data(pg, PG_LOCAL_FOLDER "/" AUTO_CONF);
    struct stat st;
    if (pg_same(had, text))
        return true;
    bool first = !strstr(had, PG_INCLUDE_LINE) && !pg_conf_line(had, "gtm.begin");
    if (first && !pg_exists(original.s) && !pg_write(pg, original.s, had))
        return false;
    if (lstat(path.s, &st) != 0 || !S_ISREG(st.st_mode))
        return pg_write(pg, path.s, text);
    if (gtm_fs_write_atomic(fresh.s, text, strlen(text), st.st_mode & 0777, &pg->err) != 0)
        return false;
    if (!pg_file_is(path.s, had))
        return pg_fail(pg, GTM_ECONFLICT, "%s keeps changing: see who runs ALTER SYSTEM", path.s);
    return (rename(fresh.s, path.s) == 0 || pg_fail_errno(pg, "replace", path.s)) &&
           pg_sync(pg, pg->data);
}

/* The included file is complete before the line that includes it replaces the old settings. So a
 * reload or a power cut at any moment finds them all. */
static bool store_layers(struct pg *pg, struct files *files, bool linked)
{
    struct gtm_buf block = {0}, text = {0};
    if (!pg_check_buffer(pg, &files->layers.owners) || !pg_check_buffer(pg, &files->layers.gtms))
        return false;
    if (linked && !pg_make_links(pg)) {
        files->unlinked = true;
        files->why = pg->err;
        linked = false;
    }
    pg_place_certificate(pg, &files->layers.gtms, linked);
    pg_conf_add_block(files->layers.gtms.data, &block);
    bool ok = pg_check_buffer(pg, &files->layers.gtms) && pg_check_buffer(pg, &block);
    if (ok)
        gtm_buf_addf(&text, "%s%s", files->layers.owners.data,
                     linked ? PG_INCLUDE_LINE "\n" : block.data);
    ok = ok && pg_check_buffer(pg, &text) &&
         (!linked || pg_write(pg, pg_in_data(pg, PG_LOCAL_SETTINGS).s, block.data)) &&
         replace_auto_conf(pg, files->had, text.data);
    gtm_buf_fini(&block);
    gtm_buf_fini(&text);
    return ok;
}

bool pg_save_settings(struct pg *pg)
{
    struct files files = {0};
    struct gtm_buf block = {0};
    bool ok = load_layers(pg, &files);
    if (ok && files.layers.gtms.len) {
        pg_conf_add_block(files.layers.gtms.data, &block);
        ok = pg_check_buffer(pg, &block) && pg_write(pg, pg_in_state(pg, COPY).s, block.data);
    }
    gtm_buf_fini(&block);
    files_fini(&files);
    return ok;
}

static bool edit_layer(struct pg_layers *layers, const struct pg_setting *setting, bool owners)
{
    static const struct pg_setting no_include[] = {{PG_INCLUDE, NULL}, {0}};
    const struct pg_setting one[] = {*setting, {0}}, none[] = {{setting->name, NULL}, {0}};
    /* This one does no harm in a restore, and a new member needs it from its first start. */
    bool ordinary = owners || pg_same(setting->name, "wal_log_hints");
    struct gtm_buf *layer = ordinary ? &layers->owners : &layers->gtms;
    if (layer->failed || pg_conf_has(layer->data, setting->name, setting->value) ||
        (!setting->value && !pg_conf_line(layer->data, setting->name)))
        return false;
    /* The owner's old upstream must never be back: it could take a standby past its seal. */
    if (!ordinary && pg_begins(setting->name, "primary_"))
        pg_conf_change(&layers->owners, none);
    if (pg_same(setting->name, "restore_command")) /* that line must follow it: unlogged_int.h */
        pg_conf_change(&layers->gtms, no_include);
    pg_conf_change(layer, one);
    return true;
}

/* Whether the server would read gtm's layer, and would read it last. */
static bool is_active(const struct pg *pg, const struct files *files)
{
    size_t len = files->layers.owners.len;
    return !files->layers.gtms.len ||
           (strncmp(files->had, files->layers.owners.data, len) == 0 &&
            pg_same(files->had + len, PG_INCLUDE_LINE "\n") && pg_is_linked(pg));
}

static bool write_layer(struct pg *pg, const struct pg_setting *settings, bool owners)
{
    bool ok = false;
    for (int tries = 0; tries < TRIES && !ok && (!tries || pg->err.code == GTM_ECONFLICT);
         tries++) {
        struct files files = {0};
        bool changed = false;
        ok = load_layers(pg, &files);
        for (const struct pg_setting *s = settings; ok && s->name; s++)
            changed |= edit_layer(&files.layers, s, owners);
        if (ok && (changed || (settings->name && !is_active(pg, &files))))
            ok = store_layers(pg, &files, true);
        files_fini(&files);
    }
    return ok;
}

bool pg_write_settings(struct pg *pg, const struct pg_setting *settings)
{
    return write_layer(pg, settings, false);
}

bool pg_write_owners_settings(struct pg *pg, const struct pg_setting *settings)
{
    return write_layer(pg, settings, true);
}

bool pg_include_library(struct pg *pg)
{
    struct files files = {0};
    bool ok = load_layers(pg, &files);
    if (ok)
        pg_conf_include_library(&files.layers.owners, true);
    ok = ok && store_layers(pg, &files, true);
    files_fini(&files);
    return ok;
}

bool pg_gtm_sets(struct pg *pg, const char *name)
{
    struct files files = {0};
    bool sets = load_layers(pg, &files) && pg_conf_line(files.layers.gtms.data, name);
    files_fini(&files);
    return sets;
}

bool pg_auto_conf_is_quiet(const struct pg *pg)
{
    struct stat st;
    struct timespec now;
    if (stat(pg_in_data(pg, AUTO_CONF).s, &st) != 0 || clock_gettime(CLOCK_REALTIME, &now) != 0)
        return true;
    return llabs((long long)(now.tv_sec - st.st_ctim.tv_sec) * 1000 +
                 (now.tv_nsec - st.st_ctim.tv_nsec) / 1000000) >= QUIET_MS;
}

static bool repair_layers(struct pg *pg, const struct repl_database *db, struct files *files)
{
    static const struct pg_setting no_quorum[] = {{"synchronous_standby_names", NULL}, {0}};
    if (!load_layers(pg, files))
        return false;
    if (is_active(pg, files))
        return true;
    bool lost = strstr(files->had, PG_INCLUDE_LINE) && !pg_is_linked(pg);
    bool runs = db->role == REPL_PRIMARY || db->role == REPL_STANDBY;
    if (!lost && (!runs || pg->call->moving || !pg_auto_conf_is_quiet(pg)))
        return true;
    /* A restored snapshot that is adopted must not wait for the voters of its source. A member that
     * has reloaded without its link is armed again by ARM, since its quorum is not known now. */
    if (lost && db->role == REPL_PRIMARY &&
        !pg_conf_has(files->layers.gtms.data, no_quorum->name, pg->status.standby_names))
        pg_conf_change(&files->layers.gtms, no_quorum);
    if (!store_layers(pg, files, true))
        return pg->err.code == GTM_ECONFLICT;
    if (lost)
        pg_signal(pg, pg->postmaster, SIGHUP);
    return true;
}

void pg_repair_settings(struct pg *pg, const struct repl_database *db,
                        struct repl_findings *findings)
{
    struct files files = {0};
    if (db->role == REPL_UNKNOWN || db->role == REPL_EMPTY || db->torn || pg->call->dry_run ||
        db->system_id != pg->call->system_id)
        return;
    pg_check_links(pg);
    if (!repair_layers(pg, db, &files) || !pg_repair_signal_link(pg, db))
        pg_defect(&findings->defects, REPL_DEFECT_IN_BACKUPS, "%s", pg->err.text);
    else if (files.unlinked)
        pg_defect(&findings->defects, REPL_DEFECT_IN_BACKUPS, "%s", files.why.text);
    files_fini(&files);
}

/* The WAL receiver works in the data folder. Of two values for passfile, libpq takes the last. */
static bool move_passfile(struct pg *pg, struct gtm_buf *gtms)
{
    static const char name[] = PG_LOCAL_FOLDER "/passfile";
    const char *line = pg_conf_line(gtms->data, "primary_conninfo");
    int len = line ? (int)strcspn(line, "\n") : 0;
    if (!len || line[len - 1] != '\'' || !memmem(line, (size_t)len, " passfile=", 10) ||
        !pg_exists(pg_in_state(pg, "passfile").s))
        return true;
    struct gtm_buf moved = {0};
    gtm_buf_addf(&moved, "%.*s passfile=%s%s", (int)(line - gtms->data) + len - 1, gtms->data, name,
                 line + len - 1);
    gtm_buf_fini(gtms);
    *gtms = moved;
    return pg_copy(pg, pg_in_state(pg, "passfile").s, pg_in_data(pg, name).s);
}

bool pg_inline_settings(struct pg *pg)
{
    static const struct pg_setting owners[] = {
        {"restore_command", NULL}, {PG_INCLUDE, NULL}, {PG_SYNC_SETTING, NULL}, {0}};
    struct files files = {0};
    if (!pg_exists(pg_in_data(pg, PG_LOCAL_SETTINGS).s) &&
        !(pg_exists(pg_in_data(pg, PG_LOCAL_FOLDER).s) && pg_gtm_sets(pg, owners->name)))
        return true; /* it has left already */
    bool ok = pg_release_delay(pg) && pg_make_signal_plain(pg) && load_layers(pg, &files) &&
              move_passfile(pg, &files.layers.gtms);
    pg_conf_change(&files.layers.gtms, owners);
    pg_conf_include_library(&files.layers.owners, false);
    ok = ok && store_layers(pg, &files, false) && pg_remove_links(pg);
    files_fini(&files);
    return ok;
}
