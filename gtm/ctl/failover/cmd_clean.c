/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication clean: removes gtm's settings and its standby.signal from a restored data
 * folder of PostgreSQL. It needs no gtmd.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "replication/core/member/pg_conf.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT_BYTES_MAX (16u << 20)
#define AUTO_CONF      "postgresql.auto.conf"
#define SIGNAL         "standby.signal"

/* The signal goes last, so that a folder which is half done still starts as a standby. */
static const char *const own_files[] = {PG_LOCAL_LINK,
                                        PG_LOCAL_SETTINGS,
                                        PG_LOCAL_FOLDER "/" SIGNAL,
                                        PG_LOCAL_FOLDER "/passfile",
                                        PG_LOCAL_CERTIFICATE,
                                        PG_CERTIFICATE,
                                        "gtm.restored",
                                        SIGNAL};
#define OWN_FILES (sizeof(own_files) / sizeof(*own_files))

struct path {
    char s[PATH_MAX];
};

struct cleaning {
    const char *folder;
    struct pg_layers layers; /* the owner's stays, and gtm's goes */
    bool rewrites, removes[OWN_FILES];
};

/* Empty if it is too long, which names no file. */
static struct path path_in(const char *folder, const char *name)
{
    struct path path;
    if ((size_t)snprintf(path.s, sizeof(path.s), "%s/%s", folder, name) >= sizeof(path.s))
        path.s[0] = '\0';
    return path;
}

static bool exists(struct path path)
{
    struct stat st;
    return lstat(path.s, &st) == 0;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* For gtm_free. A missing file is empty; NULL after an error, which is in err if that is given. */
static char *read_text(const char *path, struct gtm_error *err)
{
    char *text = NULL;
    return gtm_fs_read(path, TEXT_BYTES_MAX, &text, NULL, err) == GTM_ENOTFOUND ? gtm_strdup("")
                                                                                : text;
}

/* A snapshot has the postmaster.pid of its source, so the process must work in this folder. */
static bool has_server(const char *folder)
{
    char *text = read_text(path_in(folder, "postmaster.pid").s, NULL), cwd[64];
    snprintf(cwd, sizeof(cwd), "/proc/%d/cwd",
             text ? abs((int)(strtol(text, NULL, 10) % INT_MAX)) : 0);
    gtm_free(text);
    return is_same_file(cwd, folder);
}

static bool names_folder(const char *config, const char *folder)
{
    static const char between[] = " \t\r\n,{}[]'\"";
    char *text = read_text(config, NULL), *rest = NULL;
    bool names = false, after_key = false;
    for (char *word = text ? strtok_r(text, between, &rest) : NULL; word && !names;
         word = strtok_r(NULL, between, &rest)) {
        names = after_key && is_same_file(word, folder);
        after_key = !strcmp(word, "data:") || !strcmp(word, "data") || (after_key && *word == ':');
    }
    gtm_free(text);
    return names;
}

/* The file after --config, of a process whose command line is in that file. */
static struct path config_of(const char *cmdline)
{
    char words[4096];
    struct path config = {""};
    int fd = open(cmdline, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, words, sizeof(words) - 2);
    gtm_fs_close(fd);
    if (len <= 0)
        return config;
    words[len] = words[len + 1] = '\0';
    if (!strstr(words, "gtmd"))
        return config;
    for (const char *word = words; word < words + len; word += strlen(word) + 1)
        if (strncmp(word, "--config", 8) == 0 && (!word[8] || word[8] == '='))
            snprintf(config.s, sizeof(config.s), "%s", word + 9);
    return config;
}

/* The packaged place of an agent's file, and the files of the agents that run. */
static struct path find_agent(const char *folder)
{
    struct path config = {""};
    glob_t found = {0};
    glob("/etc/gtm/*.yaml", 0, NULL, &found);
    size_t files = found.gl_pathc;
    glob("/proc/[0-9]*/cmdline", files ? GLOB_APPEND : 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !*config.s; i++) {
        if (i < files)
            snprintf(config.s, sizeof(config.s), "%s", found.gl_pathv[i]);
        else
            config = config_of(found.gl_pathv[i]);
        if (*config.s && !names_folder(config.s, folder))
            config.s[0] = '\0';
    }
    globfree(&found);
    return config;
}

static int check_folder(const char *folder)
{
    struct stat st;
    if (exists(path_in(folder, "ibdata1"))) {
        ctl_error("%s is a data folder of MySQL or MariaDB, and only PostgreSQL's need cleaning",
                  folder);
        ctl_hint("gtm keeps its settings outside that folder. Start the server without gtm's "
                 "option file.");
        return CTL_FAILED;
    }
    if (stat(path_in(folder, "PG_VERSION").s, &st) != 0) {
        ctl_error("cannot read %s/PG_VERSION: %s", folder, strerror(errno));
        ctl_hint("Name the restored data folder, and run this as its owner.");
        return CTL_FAILED;
    }
    if (st.st_uid != geteuid()) {
        ctl_error("%s belongs to user %u", folder, st.st_uid);
        ctl_hint("Run this as that user, so that the server can still read its files.");
        return CTL_FAILED;
    }
    if (has_server(folder)) {
        ctl_error("a server is running in %s", folder);
        ctl_hint("If it is a restored backup, stop that server first.");
        return CTL_BLOCKED;
    }
    struct path config =
        exists(path_in(folder, "backup_label")) ? (struct path){""} : find_agent(folder);
    if (is_same_file(path_in(folder, PG_LOCAL_LINK).s, path_in(folder, PG_LOCAL_SETTINGS).s) ||
        *config.s) {
        ctl_error("%s is the folder of a member%s%s, and could become a second primary", folder,
                  *config.s ? ", according to " : "", config.s);
        ctl_hint("To stop using gtm, remove the database cluster from the configuration. On a "
                 "clone of a whole host, first delete the agent's file and its data_dir.");
        return CTL_BLOCKED;
    }
    return CTL_OK;
}

static bool is_gtms_signal(const struct cleaning *c)
{
    const char *gtms = c->layers.gtms.data;
    char *text = read_text(path_in(c->folder, SIGNAL).s, NULL), target[1];
    bool is =
        readlink(path_in(c->folder, SIGNAL).s, target, sizeof(target)) >= 0 ||
        (text && strncmp(text, PG_STANDBY_SIGNAL_PREFIX, strlen(PG_STANDBY_SIGNAL_PREFIX)) == 0) ||
        pg_conf_has(gtms, "synchronous_standby_names", PG_NO_STANDBY) ||
        pg_conf_has(gtms, "synchronous_standby_names", PG_DEPOSED);
    gtm_free(text);
    return is;
}

static int plan_cleaning(struct cleaning *c)
{
    static const struct pg_setting no_quorum[] = {{"synchronous_standby_names", NULL}, {0}};
    struct gtm_error err = {0};
    struct gtm_buf all = {0};
    char *text = read_text(path_in(c->folder, AUTO_CONF).s, &err);
    char *block = text ? read_text(path_in(c->folder, PG_LOCAL_SETTINGS).s, &err) : NULL;
    struct pg_layers *layers = &c->layers;
    if (block)
        pg_conf_expand(text, block, &all);
    pg_conf_split(all.data ? all.data : "", layers);
    pg_conf_take_unmarked(layers, NULL);
    /* A backup tool may have commented out all the lines by which an older agent is recognised. */
    const char *quorum = pg_conf_line(layers->owners.data, no_quorum->name);
    if (pg_conf_has_quorum(layers->owners.data) && !layers->gtms.len && text &&
        !strstr(text, PG_INCLUDE_LINE)) {
        gtm_buf_addf(&layers->gtms, "%.*s\n", (int)strcspn(quorum, "\n"), quorum);
        pg_conf_change(&layers->owners, no_quorum);
    }
    bool ok = block && !all.failed && !layers->owners.failed && !layers->gtms.failed;
    c->rewrites = ok && (layers->gtms.len || strstr(text, PG_INCLUDE_LINE));
    for (size_t i = 0; ok && i < OWN_FILES; i++)
        c->removes[i] = exists(path_in(c->folder, own_files[i])) &&
                        (strcmp(own_files[i], SIGNAL) != 0 || is_gtms_signal(c));
    if (!ok)
        ctl_error("%s: %s", *err.file ? err.file : c->folder, block ? "out of memory" : err.text);
    gtm_buf_fini(&all);
    gtm_free(block);
    gtm_free(text);
    return ok ? CTL_OK : CTL_FAILED;
}

/* Whether there is anything to do. */
static bool describe_cleaning(const struct cleaning *c, struct gtm_buf *out)
{
    if (c->rewrites)
        ctl_line(out, 2, "Removes gtm's settings from %s", path_in(c->folder, AUTO_CONF).s);
    for (const char *line = c->layers.gtms.data; *line; line += strcspn(line, "\n") + 1)
        ctl_line(out, 6, "    %.*s", (int)strcspn(line, "\n"), line);
    for (size_t i = 0; i < OWN_FILES; i++)
        if (c->removes[i])
            ctl_line(out, 2, "Removes %s", path_in(c->folder, own_files[i]).s);
    bool any = out->len > 0;
    if (!any)
        ctl_line(out, 2, "%s has no settings from gtm.", c->folder);
    if (!c->removes[OWN_FILES - 1] && exists(path_in(c->folder, SIGNAL)))
        ctl_line(out, 2,
                 "The folder's " SIGNAL
                 " is not gtm's, and is kept: the server will start as a standby.");
    return any;
}

static int clean_folder(const struct cleaning *c)
{
    struct path path = path_in(c->folder, AUTO_CONF);
    struct gtm_error err = {0};
    struct stat st;
    if (c->rewrites &&
        gtm_fs_write_atomic(path.s, c->layers.owners.data, c->layers.owners.len,
                            stat(path.s, &st) == 0 ? st.st_mode & 0777 : 0600, &err) != 0)
        return ctl_fail(CTL_FAILED, "%s: %s", path.s, err.text);
    for (size_t i = 0; i < OWN_FILES; i++) {
        path = path_in(c->folder, own_files[i]);
        if (c->removes[i] && unlink(path.s) != 0)
            return ctl_fail(CTL_FAILED, "cannot remove %s: %s", path.s, strerror(errno));
    }
    return CTL_OK;
}

int ctl_replication_clean(struct ctl *ctl)
{
    struct cleaning c = {.folder = ctl->argv[0]};
    struct gtm_buf out = {0};
    int rc = check_folder(c.folder);
    if (rc == CTL_OK)
        rc = plan_cleaning(&c);
    bool any = rc == CTL_OK && describe_cleaning(&c, &out);
    if (rc == CTL_OK)
        rc = ctl_put(&out);
    if (rc == CTL_OK && any && !ctl->dry_run) {
        rc = ctl_confirm(ctl);
        if (rc == CTL_OK) /* a server may have started during the prompt */
            rc = check_folder(c.folder);
        if (rc == CTL_OK)
            rc = clean_folder(&c);
    }
    pg_layers_fini(&c.layers);
    return rc;
}
