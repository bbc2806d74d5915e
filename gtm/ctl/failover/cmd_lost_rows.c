/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl db lost-rows: lists the sets of lost rows by asking gtmd, and prints one set from its
 * folder. The rows never pass through gtmd or etcd, so only the file's mode decides who reads them.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "replication/core/lost_rows/lost_rows.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void add_set(struct gtm_buf *out, const char *group, const struct gtm_json *member)
{
    const struct gtm_json *set = gtm_json_get(member, "lost_rows");
    const char *name = ctl_text(member, "name"), *folder = ctl_text(set, "folder");
    ctl_line(out, 2, "%s, since %s: rows: %" PRId64 ", other changes: %" PRId64 ", tables: %s",
             name, ctl_text(set, "kept"), gtm_json_i64(set, "rows", 0),
             gtm_json_i64(set, "omissions", 0), gtm_json_str(set, "tables", "-"));
    if (gtm_json_bool(set, "incomplete", false))
        ctl_line(out, 4, "  It cannot save all of them: gtmctl db show %s", group);
    if (gtm_json_i64(set, "sets", 1) > 1)
        ctl_line(out, 4, "  This is the most urgent of %" PRId64 " sets; the next one follows it.",
                 gtm_json_i64(set, "sets", 1));
    ctl_addf(out, "  On its host: gtmctl db lost-rows %s\n", folder);
    ctl_addf(out, "  Afterwards:  gtmctl db dismiss-rows %s %s %s\n", group, name, folder);
}

static void print_sets(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *group)
{
    bool any = false;
    EACH_ITEM(m, gtm_json_get(group, "members")) {
        if (gtm_json_type(gtm_json_get(m, "lost_rows")) == GTM_JSON_OBJECT) {
            add_set(out, ctl->argv[0], m);
            any = true;
        }
        if (!ctl_has(m, "agent", "heard") || !ctl_has(m, "doing", ""))
            ctl_line(out, 2, "%s may have rows that it has not reported yet.", ctl_text(m, "name"));
    }
    if (!any)
        ctl_line(out, 2, "No member reports lost rows.");
}

static FILE *open_in(const char *folder, const char *name)
{
    char *path = gtm_asprintf("%s/%s", folder, name);
    FILE *file = path ? fopen(path, "re") : NULL;
    int error = errno;
    gtm_free(path);
    errno = error;
    return file;
}

static int print_commands(const struct ctl *ctl, FILE *file)
{
    char chunk[BUFSIZ];
    if (ctl->lost_rows.csv || ctl->lost_rows.only)
        return ctl_fail(CTL_USAGE, "Redis loses commands, not rows: leave out --csv and --only");
    for (size_t len; !feof(file) && !ferror(file) && (len = fread(chunk, 1, sizeof(chunk), file));)
        ctl_put_text(&(struct gtm_buf){.data = chunk, .len = len});
    if (ferror(file))
        ctl_error("cannot read the commands in %s: %s", ctl->argv[0], strerror(errno));
    return ferror(file) ? CTL_FAILED : CTL_OK;
}

/* After a failure the script has no last COMMIT, so that it replays nothing of that database. */
static int print_rows(const struct ctl *ctl, FILE *file)
{
    struct repl_lost_export export = {.csv = ctl->lost_rows.csv, .only = ctl->lost_rows.only};
    struct gtm_buf out = {0}, omitted = {0};
    char *line = NULL;
    size_t bytes = 0, number = 0;
    bool ok = true;
    for (ssize_t len; ok && (len = getline(&line, &bytes, file)) > 0; number++) {
        ok = line[len - 1] == '\n' && repl_lost_export_line(&export, line, &out, &omitted);
        if (ok)
            ctl_put_text(&out);
        if (ok && omitted.len)
            ctl_error("not among the rows: %s", omitted.data);
        gtm_buf_clear(&out);
        gtm_buf_clear(&omitted);
    }
    ok = ok && feof(file) && number;
    bool is_missing = export.only && !export.matched;
    repl_lost_export_end(&export, ok ? &out : NULL);
    ctl_put_text(&out);
    free(line); /* lint: libc free — getline allocates it */
    gtm_buf_fini(&out);
    gtm_buf_fini(&omitted);
    if (!ok)
        ctl_error("%s/" REPL_LOST_ROWS " cannot be read from line %zu on: the output is incomplete",
                  ctl->argv[0], number);
    else if (is_missing)
        ctl_error("no lost row is of '%s': the first column of --csv has the names", export.only);
    return !ok ? CTL_FAILED : is_missing ? CTL_NOT_FOUND : CTL_OK;
}

int ctl_replication_lost_rows(struct ctl *ctl)
{
    static const struct ctl_action list = {.route = "GET /api/v1/groups/{0}", .print = print_sets};
    const char *folder = ctl->argv[0];
    bool lists = !strchr(folder, '/');
    if (lists ? ctl->lost_rows.csv || ctl->lost_rows.only : ctl_machine(ctl))
        return ctl_fail(CTL_USAGE, "--csv and --only are for a FOLDER, and -o is for a GROUP");
    if (lists)
        return ctl_perform(ctl, &list);
    FILE *commands = open_in(folder, REPL_LOST_COMMANDS);
    FILE *file = commands ? commands : open_in(folder, REPL_LOST_ROWS);
    if (!file) {
        int error = errno;
        ctl_error("cannot read the lost rows in %s: %s", folder, strerror(error));
        ctl_hint("Run this on the member's host, as root or as the agent's user.");
        return error == ENOENT ? CTL_NOT_FOUND : CTL_FAILED;
    }
    int rc = commands ? print_commands(ctl, file) : print_rows(ctl, file);
    fclose(file);
    return rc;
}
