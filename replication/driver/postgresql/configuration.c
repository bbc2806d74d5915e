/* SPDX-License-Identifier: Apache-2.0
 *
 * The host's own files in the data folder: configuration, keys, scripts. A rewind or rebuild leaves
 * them in place (rejoin_int.h). A copy in the state folder serves a member that has lost them, and
 * a new member takes the source's, without its logs and private keys.
 *
 * The server is not asked which files it reads: it may be down, and it does not name a file that
 * only includes others, an empty include_dir, or the script of an archive_command.
 */
#include "replication/driver/postgresql/local_int.h"
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAVED "configuration"
#define WHOLE "configuration.whole" /* the copy has all files. Earlier releases saved only some */
/* Files that are not named as configuration are saved within these limits. */
#define FILE_BYTES_MAX   (1u << 20)
#define TOTAL_BYTES_MAX  (32u << 20)
#define ENTRIES_MAX      1000u
#define CONFIG_BYTES_MAX (64u << 20)

enum scope {
    SKIPPED = 0,
    TOP,      /* the data folder */
    DATABASE, /* one of its folders, in which only what is named as configuration is the host's */
    CONFIG,   /* named as configuration */
    OTHER
};

struct budget {
    unsigned entries;
    uint64_t bytes;
    bool cut;
};

struct walk {
    enum scope scope; /* of the folder that is read */
    const char *other;
    struct budget *budget;
    bool prunes, database_only;
};

static bool is_configuration(const char *name)
{
    static const char *const patterns[] = {"*.conf", "*.d",   "*.crt",    "*.key",
                                           "*.pem",  "*.crl", "*.keytab", NULL};
    return repl_matches(name, patterns);
}

/* Logs, and volumes that lie inside the data folder. */
static bool is_bulk(const struct pg *pg, const char *path, const char *name)
{
    static const char *const files[] = {"*.log", "*.log.*", "*.csv", "postgresql-*.json", NULL};
    static const char *const folders[] = {"log",       "pg_log",     "PG_[0-9]*", "gtm.PG_*",
                                          "gtm.old-*", "lost+found", NULL};
    if (!pg_is_folder(path))
        return repl_matches(name, files);
    return repl_matches(name, folders) || pg_is_mount(path) ||
           repl_same_file(pg_in_data(pg, "pg_wal").s, path);
}

static enum scope scope_of(const struct pg *pg, const struct walk *walk, const char *path,
                           const char *name)
{
    if (walk->scope == TOP && pg_entry_kind(name) == PG_ENTRY_DATABASE)
        return pg_is_folder(path) ? DATABASE : SKIPPED;
    if (walk->scope == TOP && (walk->database_only || pg_entry_kind(name) != PG_ENTRY_HOST))
        return SKIPPED;
    if (walk->scope == CONFIG || (walk->scope != OTHER && is_configuration(name)))
        return pg_is_mount(path) ? SKIPPED : CONFIG;
    return walk->scope == DATABASE || is_bulk(pg, path, name) ? SKIPPED : OTHER;
}

/* --- copies --- */

/* The server accepts a key that its group may read only if it is root's, and a copy is not. */
static bool copy_file(struct pg *pg, const char *from, const struct stat *st, const char *to,
                      bool durable)
{
    mode_t mode = (st->st_mode & (st->st_uid == geteuid() ? 0777 : 0700)) | 0400;
    char *data = NULL;
    size_t len;
    bool ok = gtm_fs_read(from, CONFIG_BYTES_MAX, &data, &len, &pg->err) == 0;
    bool is_file = !pg_is_folder(to) && !*pg_link_target(to).s;
    if (ok && !(is_file && pg_file_equals(to, data, len)))
        ok = (is_file || pg_remove(pg, to)) && (durable ? gtm_fs_write_atomic : gtm_fs_write_quick)(
                                                   to, data, len, mode, &pg->err) == 0;
    gtm_free(data);
    return ok && (chmod(to, mode) == 0 || pg_fail_errno(pg, "protect", to));
}

static bool take_from_budget(struct budget *budget, const char *path, const struct stat *st)
{
    uint64_t bytes = S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
    if (bytes > FILE_BYTES_MAX || bytes > budget->bytes || !budget->entries ||
        (!S_ISLNK(st->st_mode) && access(path, R_OK) != 0)) {
        budget->cut = true;
        return false;
    }
    budget->entries--;
    budget->bytes -= bytes;
    return true;
}

static bool drop_surplus(struct pg *pg, const char *path, const char *name, void *ctx)
{
    const struct walk *walk = ctx;
    return (walk->scope == DATABASE && !is_configuration(name)) ||
           pg_exists(pg_path("%s/%s", walk->other, name).s) || pg_remove(pg, path);
}

static bool mirror_folder(struct pg *pg, const char *from, struct walk walk);

/* The recursion ends with the length of a path. */
static bool mirror_entry(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct walk walk = *(const struct walk *)ctx;
    struct pg_path to = pg_path("%s/%s", walk.other, name);
    struct stat st;
    walk.scope = scope_of(pg, &walk, path, name);
    walk.other = to.s;
    if (!walk.scope)
        return true;
    if (lstat(path, &st) != 0)
        return errno == ENOENT || pg_fail_errno(pg, "read", path);
    if (walk.scope == OTHER && !take_from_budget(walk.budget, path, &st))
        return true;
    if (S_ISLNK(st.st_mode))
        return pg_put_link(pg, pg_link_target(path).s, to.s);
    if (!S_ISDIR(st.st_mode))
        return !S_ISREG(st.st_mode) || copy_file(pg, path, &st, to.s, walk.scope == CONFIG);
    if (walk.scope == DATABASE && !walk.prunes && !pg_is_folder(to.s))
        return true;
    /* What a link leads to is not ours to change. */
    return (pg_is_folder(to.s) || pg_remove(pg, to.s)) &&
           gtm_fs_mkdirs(to.s, 0700, &pg->err) == 0 &&
           (walk.scope == DATABASE || chmod(to.s, (st.st_mode & 0777) | 0700) == 0 ||
            pg_fail_errno(pg, "protect", to.s)) &&
           mirror_folder(pg, path, walk);
}

static bool mirror_folder(struct pg *pg, const char *from, struct walk walk)
{
    struct walk back = {.scope = walk.scope, .other = from};
    return pg_each_file(pg, from, mirror_entry, &walk) &&
           (!(walk.prunes || walk.scope == DATABASE) ||
            pg_each_file(pg, walk.other, drop_surplus, &back));
}

bool pg_save_configuration(struct pg *pg)
{
    struct pg_path options = pg_in_data(pg, "postmaster.opts"), saved = pg_in_state(pg, SAVED);
    struct budget budget = {ENTRIES_MAX, TOTAL_BYTES_MAX, false};
    struct stat st;
    if (pg->empty || pg_torn(pg) == PG_COPYING) /* what lies there may be the source's */
        return true;
    if (stat(options.s, &st) == 0 && st.st_size &&
        !(pg_copy(pg, options.s, pg_in_state(pg, "postmaster.opts").s) &&
          pg_copy(pg, pg_in_data(pg, "PG_VERSION").s, pg_in_state(pg, "version").s)))
        return false;
    pg_restore_command(pg);
    return pg_save_settings(pg) && pg_remember_volumes(pg) &&
           gtm_fs_mkdirs(saved.s, 0700, &pg->err) == 0 &&
           mirror_folder(pg, pg->data, (struct walk){TOP, saved.s, &budget, .prunes = true}) &&
           (budget.cut ? pg_remove(pg, pg_in_state(pg, WHOLE).s)
                       : pg_write(pg, pg_in_state(pg, WHOLE).s, ""));
}

/* --- a member without its own files --- */

bool pg_has_own_files(struct pg *pg)
{
    return !pg_file_is(pg_in_state(pg, "torn").s, PG_MARK_MIXED) &&
           (!pg->empty || pg_exists(pg_in_data(pg, "postgresql.auto.conf").s) ||
            pg_exists(pg_in_data(pg, "postgresql.conf").s));
}

static bool has_saved(const struct pg *pg, const char *name)
{
    return pg_exists(pg_path("%s/" SAVED "/%s", pg->state, name).s);
}

static bool has_saved_settings(const struct pg *pg)
{
    return has_saved(pg, "postgresql.auto.conf") || has_saved(pg, "postgresql.conf");
}

static bool has_saved_all(const struct pg *pg)
{
    return pg_exists(pg_in_state(pg, WHOLE).s) && has_saved_settings(pg);
}

bool pg_check_configuration(struct pg *pg, const struct pg_source *source)
{
    const char *key = pg_text(source->facts, 0, "key");
    if (pg_has_own_files(pg) || has_saved_all(pg) || *pg_debian_folder(pg).s)
        return true;
    if (!has_saved_settings(pg) && !pg_flag(source->facts, 0, "configuration"))
        return pg_fail(pg, GTM_ESTATE,
                       "a copy would have no postgresql.conf: put one, and pg_hba.conf, into %s",
                       pg_in_state(pg, SAVED).s);
    if (strstr(key, PG_CERTIFICATE)) /* it gets one of its own */
        return true;
    if (*key && *key != '/' && !has_saved(pg, key) && (!has_saved_settings(pg) || strchr(key, '/')))
        return pg_fail(pg, GTM_ESTATE,
                       "the primary's TLS key is not copied: put this host's key at %s/%s, and its "
                       "certificate likewise",
                       pg_in_state(pg, SAVED).s, key);
    return true;
}

static bool drop_host_file(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct walk walk = *(const struct walk *)ctx;
    walk.scope = scope_of(pg, &walk, path, name);
    if (walk.scope != CONFIG && walk.scope != OTHER)
        return true;
    if (!pg_is_folder(path))
        return pg_remove(pg, path);
    return pg_each_file(pg, path, drop_host_file, &walk) &&
           (rmdir(path) == 0 || errno == ENOTEMPTY || pg_fail_errno(pg, "remove", path));
}

/* By its name, as PEM, or as a Kerberos keytab. */
static bool is_secret(const char *path, const char *name)
{
    static const char *const names[] = {"*.key", "*.keytab", "*.p12", "*.pfx", ".pgpass", NULL};
    char *data = NULL;
    size_t len = 0;
    bool is = repl_matches(name, names) ||
              (gtm_fs_read(path, FILE_BYTES_MAX, &data, &len, NULL) == 0 &&
               (memmem(data, len, "PRIVATE KEY-----", 16) || pg_begins(data, "\x05\x02")));
    gtm_free(data);
    return is;
}

/* Moves what the member lacks of the source's files. */
static bool take_source_file(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct walk walk = *(const struct walk *)ctx;
    struct pg_path to = pg_path("%s/%s", walk.other, name);
    bool top = walk.scope == TOP, folder = pg_is_folder(path);
    walk.scope = scope_of(pg, &walk, path, name);
    walk.other = to.s;
    if ((walk.scope != CONFIG && walk.scope != OTHER) ||
        (top && walk.scope == CONFIG && has_saved_settings(pg)))
        return true;
    if (!folder)
        return pg_exists(to.s) || is_secret(path, name) || pg_move(pg, path, to.s);
    if (pg_exists(to.s) && !pg_is_folder(to.s))
        return true;
    return gtm_fs_mkdirs(to.s, 0700, &pg->err) == 0 &&
           pg_each_file(pg, path, take_source_file, &walk);
}

/* Keys that came inside the folders of the database. ctx: not NULL within such a folder. */
static bool drop_secret(struct pg *pg, const char *path, const char *name, void *ctx)
{
    if (!ctx)
        return pg_entry_kind(name) != PG_ENTRY_DATABASE || !pg_is_folder(path) ||
               pg_each_file(pg, path, drop_secret, pg);
    return !is_configuration(name) || has_saved(pg, path + strlen(pg->data) + 1) ||
           !is_secret(path, name) || pg_remove(pg, path);
}

/* Debian's files say where it listens, unless the source's ALTER SYSTEM came with the copy. */
static bool has_own_address(struct pg *pg)
{
    char *text = pg_read(pg, pg_in_data(pg, "postgresql.auto.conf").s);
    bool has = text && !strstr(text, "\nlisten_addresses") && !strstr(text, "\nport") &&
               *pg_debian_folder(pg).s;
    gtm_free(text);
    return has;
}

/* A restore tool writes these, and they would end the recovery of a standby. */
static bool drop_recovery_settings(struct pg *pg)
{
    static const struct pg_setting unset[] = {
        {"recovery_target", NULL},        {"recovery_target_name", NULL},
        {"recovery_target_time", NULL},   {"recovery_target_xid", NULL},
        {"recovery_target_lsn", NULL},    {"recovery_target_inclusive", NULL},
        {"recovery_target_action", NULL}, {"recovery_end_command", NULL},
        {"restore_command", NULL},        {0}};
    return pg_write_owners_settings(pg, unset);
}

/* A new member has the source's files, but listens where the group expects it. It keeps those of
 * the source's addresses that every host has. */
static bool set_address(struct pg *pg, const struct pg_source *source)
{
    const char *kept = pg_text(source->facts, 0, "listens");
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    bool both = *me->address && !pg_same(me->address, me->host);
    struct pg_path port = pg_path("%u", me->port);
    struct pg_path hosts = strchr(kept, '*') ? pg_path("*")
                                             : pg_path("%s%s%s%s", kept, me->host, both ? "," : "",
                                                       both ? me->address : "");
    const struct pg_setting place[] = {{"port", port.s}, {"listen_addresses", hosts.s}, {0}};
    return has_own_address(pg) || pg_write_settings(pg, place);
}

bool pg_restore_configuration(struct pg *pg, const struct pg_source *source, bool intact,
                              bool from_backup)
{
    struct budget budget = {UINT32_MAX, UINT64_MAX, false};
    struct walk walk = {TOP, pg->data, &budget, .database_only = intact};
    if ((!intact && !pg_each_file(pg, pg->data, drop_host_file, &walk)) ||
        !mirror_folder(pg, pg_in_state(pg, SAVED).s, walk))
        return false;
    if (intact || has_saved_all(pg))
        return true;
    return pg_each_file(pg, pg_in_data(pg, PG_WORK).s, take_source_file, &walk) &&
           pg_each_file(pg, pg->data, drop_secret, NULL) &&
           (has_saved_settings(pg) ||
            ((!from_backup || drop_recovery_settings(pg)) && set_address(pg, source)));
}
