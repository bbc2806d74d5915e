/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl import: gives gtm/ctl/import the disk, and puts its result into a new folder. That is
 * filled and validated under another name, so that it is there whole or not at all.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/import/import.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/intent.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROUNDS_MAX 100 /* of reading and validating; each leaves out up to GTM_DIAG_MAX entries */
#define SHOWN_MAX  50  /* findings of one level on the terminal */

static enum import_entry look(const char *path)
{
    struct stat st;

    if (stat(path, &st) != 0) /* what cannot be seen is for the reading to complain of */
        return errno == ENOENT ? IMPORT_ABSENT : IMPORT_FILE;
    return S_ISDIR(st.st_mode) ? IMPORT_FOLDER : IMPORT_FILE;
}

static int match(const char *pattern, struct gtm_buf *out)
{
    glob_t found = {0};
    int rc = glob(pattern, GLOB_ERR, NULL, &found);

    for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++)
        gtm_buf_add(out, found.gl_pathv[i], strlen(found.gl_pathv[i]) + 1);
    globfree(&found);
    return rc == 0 || rc == GLOB_NOMATCH ? GTM_OK : GTM_EIO;
}

/* False with errno. One syncfs for all of them follows: there may be thousands. */
static bool write_output(int folder, const struct import_output *output)
{
    if (strchr(output->path, '/') != NULL &&
        mkdirat(folder, output->secret ? "secrets" : "zones", output->secret ? 0700 : 0777) != 0 &&
        errno != EEXIST)
        return false;
    int fd = openat(folder, output->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                    output->secret ? 0600 : 0666);
    size_t done = 0;
    for (ssize_t n; fd >= 0 && done < output->text->len; done += (size_t)n)
        if ((n = write(fd, output->text->data + done, output->text->len - done)) <= 0)
            break;
    return fd >= 0 && close(fd) == 0 && done == output->text->len;
}

static void remove_outputs(int folder, const struct import_result *result)
{
    for (const struct import_output *o = result->outputs; o != NULL; o = o->next)
        (void)unlinkat(folder, o->path, 0);
    (void)unlinkat(folder, "zones", AT_REMOVEDIR);
    (void)unlinkat(folder, "secrets", AT_REMOVEDIR);
}

struct round {
    enum import_verdict verdict;
    size_t warnings;
    bool written;
};

static bool is_valid(const char *folder, struct import_result *result, struct round *round)
{
    struct gtm_diags diags = {0};
    char *path = gtm_fs_join(folder, "cluster.yaml");
    struct gtm_intent *intent = path != NULL ? gtm_intent_load(path, &diags) : NULL;
    bool ok = intent != NULL && ctl_check_intent(intent, false, &diags);

    round->verdict = ok || diags.errors > 0 ? import_review(result, &diags) : IMPORT_NO_MEMORY;
    round->warnings = diags.warnings;
    gtm_diags_fini(&diags);
    gtm_intent_unref(intent);
    gtm_free(path);
    return round->verdict == IMPORT_VALID;
}

/* The name is taken first, since a plain rename would replace an empty folder. */
static bool put_in_place(const char *draft, int folder, const char *dir)
{
    if (syncfs(folder) != 0 || mkdir(dir, 0700) != 0)
        return false;
    if (rename(draft, dir) == 0)
        return true;
    int why = errno;
    (void)rmdir(dir);
    errno = why;
    return false;
}

/* Signals that end gtmctl wait while there is a draft, which may hold secrets. */
static void hold_signals(sigset_t *ret_before)
{
    sigset_t held;

    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGTERM);
    sigaddset(&held, SIGHUP);
    sigaddset(&held, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &held, ret_before);
}

static bool write_folder(const struct ctl *ctl, struct import_result *result, struct round *round)
{
    size_t len = strlen(ctl->dir);

    while (len > 1 && ctl->dir[len - 1] == '/')
        len--;
    char *draft = gtm_asprintf("%.*s.draft-%ld", (int)len, ctl->dir, (long)getpid());
    bool made = draft != NULL && mkdir(draft, 0777) == 0, valid = true;
    int folder = made ? open(draft, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    bool ok = folder >= 0;
    for (const struct import_output *o = result->outputs->next; o != NULL && ok; o = o->next)
        ok = write_output(folder, o);
    if (ok)
        valid = is_valid(draft, result, round);
    ok = ok && valid && write_output(folder, result->outputs) &&
         (ctl->dry_run || put_in_place(draft, folder, ctl->dir));
    if (!ok && valid)
        ctl_error("%s cannot be written: %s", draft && !made && errno == EEXIST ? draft : ctl->dir,
                  strerror(errno));
    if (made && (!ok || ctl->dry_run)) {
        remove_outputs(folder, result);
        (void)rmdir(draft);
    }
    gtm_fs_close(folder);
    gtm_free(draft);
    return ok;
}

/* The gravest last, where the eye is. */
static void tell_findings(const struct import_result *result, bool all)
{
    for (unsigned level = IMPORT_LEVELS; level-- > 0;) {
        const struct import_finding *f = result->findings[level];
        if (level != IMPORT_ERROR && result->counts[IMPORT_ERROR] > 0)
            continue;
        for (size_t n = 0; f != NULL && (all || n < SHOWN_MAX); f = f->next, n++)
            fprintf(stderr, "%s%s%.0u: %s: %s\n", f->file, f->line > 0 ? ":" : "", f->line,
                    import_level_word(level), f->text);
        if (f != NULL)
            ctl_hint("and %zu more: -v shows all", result->counts[level] - SHOWN_MAX);
    }
}

static int show_json(const struct ctl *ctl, const struct import_result *result, bool ok)
{
    struct gtm_json *root = ctl_envelope("Import", NULL), *item = gtm_json_add_object(root, "item");

    gtm_json_add_str(item, "folder", ok && !ctl->dry_run ? ctl->dir : NULL);
    gtm_json_add_bool(item, "complete",
                      ok && result->counts[IMPORT_LOST] + result->counts[IMPORT_HAND] == 0);
    gtm_json_add_i64(item, "zones", (int64_t)result->zones);
    gtm_json_add_i64(item, "names", (int64_t)result->names);
    struct gtm_json *list = gtm_json_add_array(item, "findings");
    for (unsigned level = 0; level < IMPORT_LEVELS; level++)
        for (const struct import_finding *f = result->findings[level]; f != NULL; f = f->next) {
            struct gtm_json *one = gtm_json_append_object(list);
            gtm_json_add_str(one, "level", import_level_word(level));
            gtm_json_add_str(one, "file", f->file);
            gtm_json_add_i64(one, "line", f->line);
            gtm_json_add_str(one, "text", f->text);
        }
    int rc = ctl_show_machine(ctl, root);
    gtm_json_free(root);
    return rc;
}

/* Reads again until the validator refuses nothing more. NULL: out of memory. */
static struct import_result *run_rounds(const struct ctl *ctl, enum import_source source,
                                        struct gtm_map *refused, struct round *round)
{
    static const struct import_files disk = {gtm_fs_read, look, match};
    struct import_result *result = NULL;
    unsigned rounds = 0;
    sigset_t signals;

    do {
        *round = (struct round){.verdict = IMPORT_INVALID};
        import_free(result);
        result = import_read(source, ctl->argv, (size_t)ctl->argc, &disk, refused);
        if (result == NULL || result->outputs == NULL)
            break;
        hold_signals(&signals);
        round->written = write_folder(ctl, result, round);
        pthread_sigmask(SIG_SETMASK, &signals, NULL);
    } while (round->verdict == IMPORT_AGAIN && ++rounds < ROUNDS_MAX);
    return result;
}

static int conclude(const struct ctl *ctl, const struct import_result *result,
                    const struct round *round)
{
    size_t lost = result->counts[IMPORT_LOST], hand = result->counts[IMPORT_HAND];
    size_t warnings = round->warnings;
    struct gtm_buf out = {0};
    bool ok = round->written;

    tell_findings(result, ctl->verbose);
    if (round->verdict == IMPORT_AGAIN)
        ctl_error(
            "too many entries are invalid: fix those above in the source, or import in parts");
    if (!ok)
        ctl_error("nothing was written");
    else if (warnings > 0)
        ctl_hint("gtmctl validate FILE has %zu warning%s about the result", warnings,
                 warnings == 1 ? "" : "s");
    if (ok && !ctl_machine(ctl)) {
        ctl_addf(&out, "%s: %s, %zu zone%s, %zu dynamic name%s; ", ctl->dir,
                 ctl->dry_run ? "would be written" : "written", result->zones,
                 result->zones == 1 ? "" : "s", result->names, result->names == 1 ? "" : "s");
        if (lost + hand == 0)
            gtm_buf_adds(&out, "complete\n");
        else
            gtm_buf_addf(&out, "NOT COMPLETE: %zu lost, %zu to do\n", lost, hand);
    }
    int rc = ctl_machine(ctl) ? show_json(ctl, result, ok) : ctl_put(&out);
    return !ok || rc != CTL_OK ? CTL_FAILED : lost + hand > 0 ? CTL_DEGRADED : CTL_OK;
}

int ctl_import(struct ctl *ctl)
{
    static const char *const verbs[] = {"gdnsd", "route53", "bind", "powerdns"};
    struct round round = {0};
    enum import_source source = IMPORT_GDNSD;
    struct stat st;

    while (source < IMPORT_POWERDNS && strcmp(verbs[source], ctl->command->verb) != 0)
        source++;
    if (ctl->dir == NULL || ctl->dir[0] == 0)
        return ctl_fail(CTL_USAGE, "into which new folder? for example: -d imported");
    if (lstat(ctl->dir, &st) == 0)
        return ctl_fail(CTL_FAILED, "%s already exists, and was not changed: name a new folder",
                        ctl->dir);
    struct gtm_map *refused = gtm_map_new();
    struct import_result *result =
        refused != NULL ? run_rounds(ctl, source, refused, &round) : NULL;
    int rc = CTL_FAILED;
    if (result == NULL || round.verdict == IMPORT_NO_MEMORY)
        ctl_error("out of memory; nothing was written");
    else
        rc = conclude(ctl, result, &round);
    import_free(result);
    gtm_map_free(refused, gtm_free);
    return rc;
}
