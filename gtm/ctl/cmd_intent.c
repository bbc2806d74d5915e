/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl history, export, get and describe: reading the intent.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/aliases.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/pipeline.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/revision/claim.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* ---- kinds ---- */

static const char *const kinds[] = {"regions", "monitors", "pools",          "policies",  "zones",
                                    "names",   "keys",     "groups",         "rules",     "plans",
                                    "drills",  "signals",  "fleets",         "calendars", "alerts",
                                    "health",  "capacity", "accepted_fates", "rollout"};
#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

const char *ctl_kind(const char *word)
{
    if (strcmp(word, "policy") == 0)
        return "policies";
    for (size_t i = 0; i < KINDS; i++) {
        size_t n = strlen(kinds[i]);
        if (strcmp(word, kinds[i]) == 0 || (kinds[i][n - 1] == 's' && strlen(word) == n - 1 &&
                                            strncmp(word, kinds[i], n - 1) == 0))
            return kinds[i];
    }
    const char *words[3] = {"get", word}, *near = ctl_nearest(word, kinds, KINDS);
    int count = 2;
    (void)ctl_alias_resolve(words, &count);
    ctl_error("there is no kind '%s'", word);
    if (strcmp(words[0], "get") != 0)
        ctl_hint("That kind has its own commands: gtmctl %s --help", words[0]);
    else if (near != NULL)
        ctl_hint("Did you mean %s?", near);
    else
        ctl_hint("Kinds: regions, monitors, pools, policies, zones, names, keys, groups, …");
    return NULL;
}

/* ---- history ---- */

void ctl_print_history(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    struct ctl_column columns[] = {{"REV", "rev", CTL_COL_TEXT, false, true},
                                   {"AGE", "time", CTL_COL_AGE, false, true},
                                   {"WHO", "who", CTL_COL_TEXT, false, false},
                                   {"FILES", "files_count", CTL_COL_TEXT, true, true},
                                   {"SIZE", "bytes", CTL_COL_BYTES, false, true},
                                   {"POOLS", "/summary/pools", CTL_COL_TEXT, false, true},
                                   {"ZONES", "/summary/zones", CTL_COL_TEXT, false, true},
                                   {"NAMES", "/summary/names", CTL_COL_TEXT, false, true},
                                   {"CURRENT", "current", CTL_COL_TEXT, false, false},
                                   {"SERVED", "served", CTL_COL_TEXT, true, false},
                                   {"HERE", "here", CTL_COL_TEXT, false, false},
                                   {"CLAIMED", "claim", CTL_COL_RARE, false, false},
                                   {"REASON", "reason", CTL_COL_LINE, false, false},
                                   {"REVERTED", "taken_back", CTL_COL_LINE, false, false},
                                   {0}};

    for (struct gtm_json *one = gtm_json_first(items); one != NULL; one = gtm_json_next(one))
        ctl_add_claim_cell(one, gtm_json_get(one, GTM_CLAIM_KEY));
    ctl_drop_unused(columns, "taken_back", items);
    ctl_table(ctl, out, items, columns);
}

/* ---- export ---- */

/* The text of a file, from its chunks, each checked. */
static int fetch_file(struct ctl *ctl, const struct gtm_manifest_file *file, struct gtm_buf *out)
{
    int rc = CTL_OK;
    for (size_t i = 0; i < file->blobs_count && rc == CTL_OK; i++) {
        const struct gtm_blob_ref *blob = &file->blobs[i];
        char hex[GTM_SHA256_HEX_BYTES];
        size_t before = out->len;
        rc = ctl_get_buf(ctl, ctl_path("/api/v1/intent/blobs/%s", blob->sha256), out);
        if (rc == CTL_OK && (out->len - before != blob->bytes ||
                             !gtm_sha256_hex(out->data + before, blob->bytes, hex) ||
                             strcmp(hex, blob->sha256) != 0))
            rc = ctl_fail(CTL_FAILED, "%s: chunk %s does not match its hash: it was altered",
                          file->name, blob->sha256);
    }
    return rc;
}

/* Never over a file with another text, but with --yes. */
static int write_file(const struct ctl *ctl, const char *dir, const char *name,
                      const struct gtm_buf *text)
{
    struct gtm_error err = {0};
    char *path = gtm_fs_join(dir, name), *folder = path != NULL ? gtm_fs_dirname(path) : NULL;
    char *there = NULL;
    size_t len = 0;
    int rc = folder != NULL ? gtm_fs_mkdirs(folder, 0777, &err) : gtm_error_nomem(&err);
    if (rc == GTM_OK && !ctl->yes &&
        gtm_fs_read(path, GTM_MANIFEST_FILE_MAX, &there, &len, &err) != GTM_ENOTFOUND &&
        (there == NULL || len != text->len || (len && memcmp(there, text->data, len) != 0)))
        rc = gtm_error_at(&err, GTM_EEXIST, path, 0, 0,
                          "a different file exists there; --yes overwrites it");
    if (rc == GTM_OK)
        rc = gtm_fs_write_quick(path, text->data != NULL ? text->data : "", text->len, 0644, &err);
    gtm_free(there);
    gtm_free(folder);
    gtm_free(path);
    return rc == GTM_OK ? CTL_OK : ctl_fail_with(CTL_FAILED, &err);
}

/* One sync for thousands of files. */
static int sync_folder(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd >= 0 && syncfs(fd) == 0
                 ? CTL_OK
                 : ctl_fail(CTL_FAILED, "%s: the files may not be on the disk: %s", dir,
                            strerror(errno));
    gtm_fs_close(fd);
    return rc;
}

static int export_files(struct ctl *ctl, const struct gtm_manifest *manifest)
{
    int rc = CTL_OK;
    size_t count = ctl->dir != NULL ? manifest->files_count : 1;
    for (size_t i = 0; i < count && rc == CTL_OK; i++) {
        struct gtm_buf text = {0};
        rc = fetch_file(ctl, &manifest->files[i], &text);
        if (rc == CTL_OK && ctl->dir != NULL)
            rc = write_file(ctl, ctl->dir, manifest->files[i].name, &text);
        else if (rc == CTL_OK && text.len > 0)
            ctl_put_text(&text);
        gtm_buf_fini(&text);
    }
    if (rc == CTL_OK && ctl->dir == NULL && manifest->files_count > 1)
        ctl_hint("and %zu more files: -d DIR writes them all", manifest->files_count - 1);
    return rc == CTL_OK && ctl->dir != NULL ? sync_folder(ctl->dir) : rc;
}

int ctl_export(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_error err = {0};
    struct gtm_manifest *manifest = gtm_manifest_new();
    char *path = ctl->rev > 0 ? gtm_asprintf("/api/v1/intent/revisions/%" PRIu64, ctl->rev)
                              : gtm_strdup("/api/v1/intent");
    int rc = ctl_get(ctl, path, &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    const struct gtm_json *files = gtm_json_get(item, "files");
    const char *damage = gtm_json_str(item, "damage", NULL);
    if (rc == CTL_OK && damage != NULL) {
        rc = ctl_fail(CTL_FAILED, "revision %" PRId64 ": %s; try another node",
                      gtm_json_i64(item, "rev", 0), damage);
    } else if (rc == CTL_OK && gtm_json_count(files) == 0) {
        rc = ctl_fail(CTL_NOT_FOUND, "no configuration has been applied yet");
    } else if (rc == CTL_OK &&
               (manifest == NULL || gtm_manifest_files_parse(manifest, files, &err) != GTM_OK)) {
        rc = ctl_fail(CTL_FAILED, "revision %" PRId64 ": %s", gtm_json_i64(item, "rev", 0),
                      manifest != NULL ? err.text : "out of memory");
    }
    if (rc == CTL_OK)
        rc = export_files(ctl, manifest);
    gtm_manifest_free(manifest);
    gtm_json_free(root);
    return rc;
}

/* ---- get and describe ---- */

/* Appends the kind's objects, or the one of that name (names: ZONE/NAME). It may take them out of
 * `intent`. */
static void collect(struct gtm_json *intent, const char *kind, const char *name,
                    struct gtm_json *items)
{
    bool names = strcmp(kind, "names") == 0;
    struct gtm_json *list = gtm_json_get(intent, names ? "zones" : kind);
    if (gtm_json_type(list) == GTM_JSON_OBJECT) { /* a section that is one object */
        gtm_json_append(items, gtm_json_copy(list));
        return;
    }
    if (!names && name == NULL)
        gtm_json_move_items(items, list);
    EACH_ITEM(o, list) {
        const char *own = gtm_json_str(o, "name", "");
        if (!names) {
            if (name != NULL && strcmp(own, name) == 0)
                gtm_json_append(items, gtm_json_copy(o));
            continue;
        }
        size_t len = strlen(own);
        struct gtm_json *all = gtm_json_get(o, "names");
        for (struct gtm_json *n = gtm_json_first(all); n != NULL; n = gtm_json_next(n)) {
            gtm_json_add_str(n, "zone", own);
            if (name != NULL && strncmp(name, own, len) == 0 && name[len] == '/' &&
                gtm_json_is(n, "name", name + len + 1))
                gtm_json_append(items, gtm_json_copy(n));
        }
        if (name == NULL)
            gtm_json_move_items(items, all);
    }
}

/* Gets the part of the configuration that has those objects, or from an older node all of it. */
static int get_section(struct ctl *ctl, const char *kind, const char *name, struct gtm_json **ret)
{
    bool names = strcmp(kind, "names") == 0, narrows = false;
    int rc = ctl_node_takes(ctl, "/api/v1/config", "section", &narrows);
    if (rc != CTL_OK)
        return rc;
    char *path = ctl_path("/api/v1/config");
    if (narrows)
        path = ctl_query(ctl_query(path, "section", names ? "zones" : kind), "name",
                         names ? NULL : name);
    return ctl_get(ctl, path, ret);
}

/* The objects of the intent that the arguments name. */
int ctl_fetch_objects(struct ctl *ctl, struct gtm_json **ret_root)
{
    const char *kind = ctl_kind(ctl->argv[0]), *name = ctl->argc > 1 ? ctl->argv[1] : NULL;
    struct gtm_json *config = NULL;
    int rc = kind != NULL ? get_section(ctl, kind, name, &config) : CTL_USAGE;
    if (rc != CTL_OK)
        return rc;
    *ret_root = ctl_envelope("IntentObjects", config);
    gtm_json_add_str(*ret_root, "object_kind", kind);
    struct gtm_json *items = gtm_json_add_array(*ret_root, "items");
    collect(gtm_json_pointer(config, "/item/intent"), kind, name, items);
    gtm_json_free(config);
    if (name != NULL && gtm_json_count(items) == 0)
        return ctl_fail(CTL_NOT_FOUND, "the configuration has no %s '%s'", kind, name);
    return CTL_OK;
}

void ctl_print_objects(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    static const struct ctl_column columns[] = {{"NAME", "name", CTL_COL_TEXT, false, false},
                                                {"ZONE", "zone", CTL_COL_TEXT, false, false},
                                                {"KIND", "kind", CTL_COL_TEXT, false, false},
                                                {"STEER", "steer", CTL_COL_TEXT, false, false},
                                                {"POOL", "pool", CTL_COL_TEXT, false, false},
                                                {"POLICY", "policy", CTL_COL_TEXT, false, false},
                                                {"GROUP", "group", CTL_COL_TEXT, false, false},
                                                {"FILE", "file", CTL_COL_TEXT, false, false},
                                                {0}};
    struct ctl_column used[sizeof(columns) / sizeof(columns[0])] = {{0}};
    size_t count = 0;
    for (size_t i = 0; columns[i].heading != NULL; i++) {
        bool any = i == 0;
        for (const struct gtm_json *o = gtm_json_first(items); o != NULL && !any;
             o = gtm_json_next(o))
            any = gtm_json_str(o, columns[i].key, NULL) != NULL;
        if (any)
            used[count++] = columns[i];
    }
    if (ctl->argc > 1)
        ctl_yaml(out, gtm_json_first(items), 0);
    else
        ctl_table(ctl, out, items, used);
}

/* What gtmd says of the object now; CTL_OK without any for kinds that have no state. */
static int get_live(struct ctl *ctl, const char *kind, struct gtm_json **ret_root)
{
    static const char *const live[] = {"pools", "zones", "policies"};
    for (size_t i = 0; i < sizeof(live) / sizeof(live[0]); i++)
        if (strcmp(kind, live[i]) == 0)
            return ctl_get(ctl, ctl_path("/api/v1/%s/%s", kind, ctl->argv[1]), ret_root);
    return strcmp(kind, "regions") == 0 ? ctl_get(ctl, ctl_path("/api/v1/regions"), ret_root)
                                        : CTL_OK;
}

int ctl_fetch_description(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *objects = NULL, *live = NULL;
    int rc = ctl_fetch_objects(ctl, &objects);
    if (rc == CTL_OK)
        rc = get_live(ctl, ctl_text(objects, "object_kind"), &live);
    const struct gtm_json *now = ctl_named(gtm_json_get(live, "items"), ctl->argv[1]);
    now = now != NULL ? now : gtm_json_get(live, "item");
    *ret_root = ctl_envelope("IntentObject", objects);
    struct gtm_json *item = gtm_json_add_object(*ret_root, "item");
    gtm_json_add(item, "intent", gtm_json_copy(gtm_json_pointer(objects, "/items/0")));
    if (now != NULL)
        gtm_json_add(item, "now", gtm_json_copy(now));
    else
        gtm_json_add_null(item, "now");
    gtm_json_free(live);
    gtm_json_free(objects);
    return rc;
}

void ctl_print_description(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    gtm_buf_adds(out, "intent:\n");
    ctl_yaml(out, gtm_json_get(item, "intent"), 2);
    if (gtm_json_type(gtm_json_get(item, "now")) == GTM_JSON_NULL)
        return;
    gtm_buf_adds(out, "now:\n");
    ctl_fields(ctl, out, gtm_json_get(item, "now"));
}
