/* SPDX-License-Identifier: Apache-2.0
 *
 * See lost_files.h.
 */
#include "replication/driver/lost_files.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "replication/driver/driver.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEW_ROWS REPL_LOST_ROWS ".new"

struct path {
    char s[PATH_MAX];
};

/* Empty if it is too long, which names no file. */
static struct path path_in(const char *folder, const char *name)
{
    struct path path;
    if ((size_t)snprintf(path.s, sizeof(path.s), "%s/%s", folder, name) >= sizeof(path.s))
        path.s[0] = '\0';
    return path;
}

/* --- summaries --- */

bool repl_lost_load(const char *folder, struct repl_lost_rows *ret)
{
    struct path path = path_in(folder, REPL_LOST_SUMMARY);
    struct repl_state_file file = {0};
    struct stat st;
    *ret = (struct repl_lost_rows){0};
    if (stat(path.s, &st) != 0)
        return false;
    /* A summary that cannot be read must not hide its rows. */
    if (repl_state_load(&file, path.s, repl_lost_rows_fields, ret, NULL) || !ret->kept_ms)
        *ret = (struct repl_lost_rows){.kept_ms = (int64_t)st.st_mtime * 1000, .omissions = 1};
    gtm_free(file.text);
    snprintf(ret->folder, sizeof(ret->folder), "%s", folder);
    return true;
}

int repl_lost_save(struct repl_lost_rows *set, struct gtm_error *err)
{
    struct repl_state_file file = {0};
    struct repl_lost_rows old;
    set->kept_ms =
        repl_lost_load(set->folder, &old) ? old.kept_ms : gtm_wall_ms(gtm_clock_system());
    int rc = repl_state_save(&file, path_in(set->folder, REPL_LOST_SUMMARY).s,
                             repl_lost_rows_fields, set, true, err);
    gtm_free(file.text);
    return rc;
}

bool repl_lost_waits(const char *folder)
{
    struct repl_lost_rows set;
    return repl_lost_load(folder, &set) && !set.dismissed;
}

/* --- rows --- */

void repl_lost_open(struct repl_lost_writer *w, const char *folder)
{
    *w = (struct repl_lost_writer){0};
    if ((size_t)snprintf(w->set.folder, sizeof(w->set.folder), "%s", folder) >=
        sizeof(w->set.folder)) {
        w->error = ENAMETOOLONG;
        return;
    }
    int fd =
        gtm_fs_mkdirs(folder, 0700, NULL)
            ? -1
            : open(path_in(folder, NEW_ROWS).s, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    w->file = fd < 0 ? NULL : fdopen(fd, "w");
    if (!w->file)
        w->error = errno ? errno : EIO;
    if (!w->file && fd >= 0)
        close(fd);
}

void repl_lost_end_line(struct repl_lost_writer *w)
{
    gtm_buf_addc(&w->line, '\n');
    if (!w->error && (w->line.failed || fwrite(w->line.data, w->line.len, 1, w->file) != 1))
        w->error = w->line.failed ? ENOMEM : errno;
    gtm_buf_clear(&w->line);
}

void repl_lost_omit(struct repl_lost_writer *w, const char *fmt, ...)
{
    char text[4 * REPL_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_buf_clear(&w->line);
    gtm_buf_adds(&w->line, "omitted");
    repl_lost_add_text(&w->line, text);
    repl_lost_end_line(w);
    w->set.omissions++;
}

void repl_lost_count(struct repl_lost_writer *w, const char *table)
{
    char *tables = w->set.tables;
    size_t len = strlen(tables), name_len = strlen(table);
    w->set.rows++;
    for (const char *at = tables; *at && (at = strstr(at, table)); at++)
        if ((at == tables || at[-1] == ' ') && strchr(",", at[name_len]))
            return;
    if (len + name_len + 2 < sizeof(w->set.tables))
        snprintf(tables + len, sizeof(w->set.tables) - len, "%s%s", len ? ", " : "", table);
}

void repl_lost_abandon(struct repl_lost_writer *w)
{
    if (w->file)
        fclose(w->file);
    w->file = NULL;
    gtm_buf_fini(&w->line);
    unlink(path_in(w->set.folder, NEW_ROWS).s);
}

int repl_lost_close(struct repl_lost_writer *w, struct gtm_error *err)
{
    struct repl_lost_rows *set = &w->set;
    struct path rows = path_in(set->folder, REPL_LOST_ROWS);
    bool is_empty = !set->rows && !set->omissions && !set->incomplete;
    if (!w->error && !is_empty &&
        (fflush(w->file) != 0 || fsync(fileno(w->file)) != 0 ||
         rename(path_in(set->folder, NEW_ROWS).s, rows.s) != 0))
        w->error = errno;
    repl_lost_abandon(w);
    if (is_empty) {
        unlink(path_in(set->folder, REPL_LOST_SUMMARY).s);
        unlink(rows.s);
        rmdir(set->folder); /* unless it has a log */
        return GTM_OK;
    }
    /* The summary's write also flushes the folder, and with it the new name of the rows. */
    set->incomplete |= w->error != 0;
    int rc = repl_lost_save(set, err);
    return w->error ? gtm_error_set(err, GTM_EIO, "cannot write %s: %s", rows.s, strerror(w->error))
                    : rc;
}

/* --- finding and dismissing --- */

/* The summary goes last, so that a deletion which is cut short is repeated. */
static void delete_set(const char *folder)
{
    DIR *dir = opendir(folder);
    bool is_cleared = dir != NULL;
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (entry->d_name[0] != '.' && strcmp(entry->d_name, REPL_LOST_SUMMARY) != 0)
            is_cleared &= remove(path_in(folder, entry->d_name).s) == 0;
    if (dir)
        closedir(dir);
    if (is_cleared && unlink(path_in(folder, REPL_LOST_SUMMARY).s) == 0)
        rmdir(folder);
}

/* An incomplete set leaves its summary, which tells the driver not to try again. */
static void dismiss_set(struct repl_lost_rows *set)
{
    if (!set->incomplete) {
        delete_set(set->folder);
        return;
    }
    unlink(path_in(set->folder, REPL_LOST_ROWS).s);
    set->dismissed = true;
    (void)!repl_lost_save(set, NULL); /* after a failure it is still reported */
}

static int urgency_of(const struct repl_lost_rows *set)
{
    return 4 * repl_lost_rows_are_critical(set) + 2 * set->incomplete + !set->unacknowledged;
}

static void find_sets(const char *parent, const char *prefix, int64_t dismissed_ms,
                      struct repl_lost_rows *best)
{
    DIR *dir = opendir(parent);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        struct path folder = path_in(parent, entry->d_name);
        struct repl_lost_rows set;
        if (entry->d_name[0] == '.' || strncmp(entry->d_name, prefix, strlen(prefix)) != 0)
            continue;
        if (repl_lost_load(folder.s, &set) && set.kept_ms == dismissed_ms && !set.dismissed) {
            dismiss_set(&set);
            repl_lost_load(folder.s, &set);
        }
        if (!set.kept_ms || set.dismissed)
            continue;
        set.sets = ++best->sets;
        if (!best->kept_ms || urgency_of(&set) > urgency_of(best) ||
            (urgency_of(&set) == urgency_of(best) && set.kept_ms < best->kept_ms))
            *best = set;
    }
    if (dir)
        closedir(dir);
}

void repl_lost_find(const char *state, int64_t dismissed_ms, struct repl_lost_rows *ret)
{
    *ret = (struct repl_lost_rows){0};
    find_sets(state, "tail-", dismissed_ms, ret);
    find_sets(path_in(state, "tails").s, "", dismissed_ms, ret);
}
