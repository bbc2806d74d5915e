/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl debug bundle: what gtmd is asked, and how the parts become an archive. See bundle.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/monitoring/bundle.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/model/tables/intent_tables.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DEFAULT_NODE_FILE "/etc/gtm/node.yaml"
#define OPERATIONS_WHOLE  20 /* with their steps */
#define TAR_MS            120000
#define FOLDER            "gtm-bundle"

/* Only what a node answers from its own memory, so that nothing waits for etcd. Never keys and
 * values, the files of an intent, or the audit chain. */
static const struct {
    const char *name, *path;
} asked[] = {
    {"status.json", "status"},
    {"problems.json", "problems"},
    {"events.json", "events"},
    {"nodes.json", "nodes"},
    {"peers.json", "peers"},
    {"leader.json", "leader"},
    {"regions.json", "regions"},
    {"pools.json", "pools"},
    {"health.json", "health?limit=1000"},
    {"orders.json", "overrides"},
    {"zones.json", "zones"},
    {"dnssec.json", "dnssec"},
    {"groups.json", "groups"},
    {"fleets.json", "fleets"},
    {"alerts.json", "alerts"},
};

struct ctl_part *ctl_bundle_part(struct ctl_bundle *b, const char *name)
{
    if (b->count < CTL_BUNDLE_PARTS_MAX)
        b->count++;
    struct ctl_part *part = &b->parts[b->count - 1];
    gtm_json_free(part->json);
    *part = (struct ctl_part){0};
    snprintf(part->name, sizeof(part->name), "%s", name);
    return part;
}

static void take_lines(struct ctl_part *part, char *text)
{
    char *rest = NULL;
    part->lines = true;
    part->json = gtm_json_array();
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        gtm_json_append_str(part->json, line);
}

/* --- asking --- */

/* Takes path. A gtmd that does not answer is asked once. */
static struct ctl_part *ask(struct ctl_bundle *b, const char *name, char *path, bool text)
{
    struct ctl_part *part = ctl_bundle_part(b, name);
    struct gtm_buf out = {0};
    if (b->unreachable[0]) {
        memcpy(part->why, b->unreachable, sizeof(part->why));
        gtm_free(path);
        return part;
    }
    ctl_keep_errors(part->why, sizeof(part->why));
    int rc = text ? ctl_get_buf(b->ctl, path, &out) : ctl_get(b->ctl, path, &part->json);
    ctl_keep_errors(NULL, 0);
    if (rc == CTL_UNREACHABLE)
        memcpy(b->unreachable, part->why, sizeof(part->why));
    if (out.data)
        take_lines(part, out.data);
    gtm_buf_fini(&out);
    return part;
}

static void replace(struct ctl_part *part, struct gtm_json *json)
{
    gtm_json_free(part->json);
    part->json = json;
}

/* The parameters of a plan's run are whatever an operator gave. */
static void hide_parameters(struct ctl_bundle *b, struct gtm_json *op)
{
    const char *with = ctl_text(op, "with"), *sign = strchr(with, '=');
    if (!sign || !ctl_has(op, "kind", "plan"))
        return;
    gtm_secrets_add(b->secrets, sign + 1);
    char *shown = gtm_asprintf("%.*s=" GTM_SCRUBBED, (int)(sign - with), with);
    gtm_json_add_str(gtm_json_without(op, "with"), "with", shown);
    gtm_free(shown);
}

static void ask_operations(struct ctl_bundle *b)
{
    const struct ctl_part *list = ask(b, "operations.json", ctl_path("/api/v1/operations"), false);
    unsigned n = 0;
    for (struct gtm_json *op = gtm_json_first(gtm_json_get(list->json, "items")); op;
         op = gtm_json_next(op)) {
        const char *id = ctl_text(op, "id");
        char name[sizeof(list->name)];
        hide_parameters(b, op);
        if (!id[0] || id[strspn(id, "0123456789abcdef-")] || n++ >= OPERATIONS_WHOLE)
            continue;
        snprintf(name, sizeof(name), "operation-%.32s.json", id);
        const struct ctl_part *one = ask(b, name, ctl_path("/api/v1/operations/%s", id), false);
        hide_parameters(b, gtm_json_get(one->json, "item"));
    }
}

static void ask_all(struct ctl_bundle *b)
{
    for (size_t i = 0; i < sizeof(asked) / sizeof(asked[0]); i++)
        ask(b, asked[i].name, gtm_asprintf("/api/v1/%s", asked[i].path), false);
    ask_operations(b);
    ask(b, "metrics.txt", ctl_path("/api/v1/metrics"), true);
    struct ctl_part *part = ask(b, "intent.json", ctl_path("/api/v1/config"), false);
    if (part->json)
        replace(part, gtm_redact(b->secrets, &gtm_intent_table,
                                 gtm_json_pointer(part->json, "/item/intent")));
    part = ask(b, "log.jsonl", ctl_path("/api/v1/log"), false);
    replace(part, gtm_json_copy(gtm_json_pointer(part->json, "/item/lines")));
    part->lines = true;
}

static void gather(struct ctl_bundle *b)
{
    static const char *const local[] = {"node-file.json", "system.json", "journal.jsonl"};
    const struct ctl *ctl = b->ctl;
    ask(b, "version.json", ctl_path("/api/v1/version"), false);
    const struct gtm_json *node =
        gtm_json_get(ask(b, "node.json", ctl_path("/api/v1/node"), false)->json, "item");
    ask_all(b);
    for (size_t i = 0; ctl->server && i < sizeof(local) / sizeof(local[0]); i++)
        snprintf(ctl_bundle_part(b, local[i])->why, sizeof(b->parts[0].why),
                 "available only on the node's own host, over its socket");
    if (ctl->server)
        return;
    const char *usual =
        ctl->socket && strcmp(ctl->socket, CTL_DEFAULT_SOCKET) == 0 ? DEFAULT_NODE_FILE : NULL;
    const char *path = gtm_json_str(node, "path", usual);
    int64_t pid = gtm_json_i64(node, "pid", 0);
    char *whole =
        path && path[0] != '/' ? gtm_asprintf("/proc/%lld/cwd/%s", (long long)pid, path) : NULL;
    ctl_bundle_files(b, ctl->config ? ctl->config : whole ? whole : path);
    gtm_free(whole);
    ctl_bundle_system(b, pid);
    ctl_bundle_journal(b);
}

/* --- the archive --- */

static void print_part(const struct ctl_part *part, struct gtm_buf *out)
{
    for (const struct gtm_json *one = part->lines ? gtm_json_first(part->json) : part->json; one;
         one = part->lines ? gtm_json_next(one) : NULL) {
        const char *line = gtm_json_as_str(one);
        char *text = line ? NULL : gtm_json_print(one, !part->lines);
        out->failed |= !line && !text;
        gtm_buf_addf(out, "%s\n", line ? line : text ? text : "");
        gtm_free(text);
    }
}

/* So that a reason is scrubbed like all else. */
static struct gtm_json *contents(const struct ctl_bundle *b, size_t *ret_missing)
{
    struct gtm_buf text = {0};
    char when[GTM_TIME_TEXT_BYTES];
    struct ctl_part part = {0};
    gtm_buf_addf(&text,
                 "Made by gtmctl " GTM_VERSION " at %s. " GTM_SCRUBBED
                 " stands for a removed secret.\n",
                 gtm_time_format(gtm_wall_ms(gtm_clock_system()), when));
    for (const struct ctl_part *p = b->parts; p < b->parts + b->count; p++) {
        *ret_missing += !p->json;
        if (p->json)
            gtm_buf_addf(&text, "has      %s\n", p->name);
        else
            gtm_buf_addf(&text, "missing  %s  (%s)\n", p->name, p->why[0] ? p->why : "it is empty");
    }
    if (!text.failed)
        take_lines(&part, text.data);
    gtm_buf_fini(&text);
    return part.json;
}

/* A pod may have no /tmp. New; NULL after having said why not. */
static char *make_folder(void)
{
    const char *places[] = {getenv("TMPDIR"), "/tmp", "/dev/shm", "."};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        char *path =
            places[i] && places[i][0] ? gtm_asprintf("%s/" FOLDER ".XXXXXX", places[i]) : NULL;
        if (path && mkdtemp(path))
            return path;
        gtm_free(path);
    }
    ctl_error("cannot create a folder in /tmp, /dev/shm or the current folder: set TMPDIR");
    return NULL;
}

static bool write_part(const struct ctl_bundle *b, const struct ctl_part *part, const char *path)
{
    struct gtm_buf text = {0};
    int rc = path && gtm_secrets_scrub(b->secrets, part->json) ? GTM_OK : GTM_ENOMEM;
    print_part(part, &text);
    if (!rc)
        rc = text.failed
                 ? GTM_ENOMEM
                 : gtm_fs_write_quick(path, text.data ? text.data : "", text.len, 0600, NULL);
    if (rc)
        ctl_error("%s: %s", path ? path : part->name, gtm_err_text(rc));
    gtm_buf_fini(&text);
    return !rc;
}

static bool pack(const struct ctl_bundle *b, struct gtm_buf *archive)
{
    char *top = make_folder(), *dir = top ? gtm_fs_join(top, FOLDER) : NULL;
    char *paths[CTL_BUNDLE_PARTS_MAX] = {0}, why[sizeof(b->unreachable)];
    bool fine = dir && mkdir(dir, 0700) == 0;
    if (top && !fine)
        ctl_error("%s: %s", top, strerror(errno));
    for (size_t i = 0; fine && i < b->count; i++) {
        paths[i] = gtm_fs_join(dir, b->parts[i].name);
        fine = !b->parts[i].json || write_part(b, &b->parts[i], paths[i]);
    }
    const char *const argv[] = {"tar", "-czf", "-", "-C", top, FOLDER, NULL};
    if (fine && !ctl_bundle_run(argv, TAR_MS, archive, why)) {
        ctl_error("the archive cannot be created: %s", why);
        ctl_hint("The command needs the programs tar and gzip.");
        fine = false;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (paths[i])
            unlink(paths[i]);
        gtm_free(paths[i]);
    }
    if (dir)
        rmdir(dir);
    if (top)
        rmdir(top);
    gtm_free(dir);
    gtm_free(top);
    return fine;
}

static int refuse_existing(const char *path)
{
    return ctl_fail(CTL_FAILED, "%s already exists, and was not replaced: give another name", path);
}

static int deliver(const char *path, const struct gtm_buf *archive)
{
    struct gtm_error err = {0};
    if (strcmp(path, "-") == 0)
        return fwrite(archive->data, 1, archive->len, stdout) == archive->len ? CTL_OK : CTL_FAILED;
    int rc = gtm_fs_write_new(path, archive->data, archive->len, 0600, &err);
    if (rc == GTM_EEXIST)
        return refuse_existing(path);
    if (rc)
        ctl_error("%s cannot be written: %s", path, gtm_err_text(rc));
    else
        printf("%s\n", path);
    return rc ? CTL_FAILED : CTL_OK;
}

static int make(struct ctl_bundle *b, const char *path)
{
    struct gtm_buf archive = {0};
    size_t missing = 0;
    gather(b);
    struct gtm_json *listing = contents(b, &missing);
    struct ctl_part *part = ctl_bundle_part(b, "CONTENTS");
    part->json = listing;
    part->lines = true;
    int rc = pack(b, &archive) ? deliver(path, &archive) : CTL_FAILED;
    gtm_buf_fini(&archive);
    if (rc)
        return rc;
    if (b->unreachable[0])
        ctl_error("%s", b->unreachable);
    if (missing)
        ctl_hint(
            "%zu of %zu parts could not be collected. The file CONTENTS in the bundle says why.",
            missing, b->count - 1);
    ctl_hint("Secrets have been removed, but names and addresses have not. Check the bundle before "
             "you send it.");
    return CTL_OK;
}

int ctl_debug_bundle(struct ctl *ctl)
{
    char usual[64];
    struct stat there;
    struct tm tm = {0};
    time_t now = (time_t)(gtm_wall_ms(gtm_clock_system()) / 1000);
    strftime(usual, sizeof(usual), FOLDER "-%Y%m%d-%H%M%S.tar.gz", gmtime_r(&now, &tm));
    const char *path = ctl->argc ? ctl->argv[0] : usual;
    if (strcmp(path, "-") == 0 && isatty(STDOUT_FILENO))
        return ctl_fail(CTL_USAGE,
                        "an archive is not written to a terminal: give a FILE, or redirect it");
    if (strcmp(path, "-") != 0 && lstat(path, &there) == 0)
        return refuse_existing(path);
    struct ctl_bundle *b = gtm_calloc(1, sizeof(*b));
    if (!b || (b->secrets = gtm_secrets_new()) == NULL) {
        gtm_free(b);
        return ctl_out_of_memory();
    }
    b->ctl = ctl;
    if (!ctl->socket && !ctl->server)
        snprintf(b->unreachable, sizeof(b->unreachable), "%.400s does not say where gtmd listens",
                 ctl->config);
    int rc = make(b, path);
    for (size_t i = 0; i < b->count; i++)
        gtm_json_free(b->parts[i].json);
    gtm_secrets_free(b->secrets);
    gtm_free(b);
    return rc;
}
