/* SPDX-License-Identifier: Apache-2.0
 *
 * See pair.h.
 */
#include "gtm/config/pair.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/disk.h"
#include "gtm/config/fetch.h"
#include "gtm/config/trial/trial.h"
#include "gtm/model/revision/intent_diff.h"

#include <inttypes.h>
#include <string.h>

enum { FROM = 0, TO, SIDES };

struct gtm_intent_pair {
    struct gtm_loop *loop;
    struct gtm_store *store;
    char *data_dir;
    struct gtm_manifest *sides[SIDES]; /* FROM is NULL before the first revision */
};

static int read_manifest(const struct gtm_store *store, int64_t rev, struct gtm_manifest **ret,
                         struct gtm_error *err)
{
    char key[GTM_MANIFEST_KEY_BYTES];
    struct gtm_store_entry entry;
    struct gtm_error why = {0};
    if (gtm_store_get(store, gtm_manifest_key(rev, key), &entry) != GTM_OK)
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "there is no revision %" PRId64 " (gtmctl history has those that "
                             "are kept)",
                             rev);
    int rc = gtm_manifest_parse(entry.value, entry.value_len, ret, &why);
    return rc ? gtm_error_set(err, rc, "revision %" PRId64 " cannot be read: %.200s", rev, why.text)
              : GTM_OK;
}

static int read_wanted(const struct gtm_store *store, int64_t *ret_rev, struct gtm_error *err)
{
    char sha256[GTM_SHA256_HEX_BYTES];
    struct gtm_store_entry entry;
    if (gtm_store_get(store, GTM_INTENT_CUR_KEY, &entry) != GTM_OK)
        return gtm_error_set(err, GTM_ENOTFOUND, "nothing was applied yet");
    return gtm_intent_cur_parse(entry.value, entry.value_len, ret_rev, sha256, err);
}

static void drop_files(struct gtm_manifest *manifest, const struct gtm_map *names)
{
    size_t kept = 0;
    for (size_t i = 0; i < manifest->files_count; i++) {
        struct gtm_manifest_file *file = &manifest->files[i];
        if (!gtm_map_get(names, file->name)) {
            manifest->files[kept++] = *file;
            continue;
        }
        gtm_free(file->name);
        gtm_free(file->blobs);
    }
    manifest->files_count = kept;
}

/* Most of a large intent is zone files that did not change. cluster.yaml always stays. Nothing is
 * dropped while a list is unread. */
static int drop_same(const struct gtm_intent_pair *pair)
{
    struct gtm_manifest *from = pair->sides[FROM], *to = pair->sides[TO];
    if (!from || !to)
        return GTM_OK;
    struct gtm_map *before = gtm_manifest_index(from), *same = gtm_map_new();
    int rc = before && same ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; i < to->files_count && !rc; i++) {
        const struct gtm_manifest_file *file = &to->files[i];
        const struct gtm_manifest_file *was = gtm_map_get(before, file->name);
        if (was && !strcmp(was->sha256, file->sha256) && strcmp(file->name, GTM_MANIFEST_MAIN) != 0)
            rc = gtm_map_put(same, file->name, same, NULL);
    }
    for (int side = FROM; side < SIDES && !rc; side++)
        drop_files(pair->sides[side], same);
    gtm_map_free(before, NULL);
    gtm_map_free(same, NULL);
    return rc;
}

int gtm_intent_pair_open(const struct gtm_intent_pair_opts *opts, struct gtm_intent_pair **ret,
                         struct gtm_error *err)
{
    struct gtm_intent_pair *pair = gtm_calloc(1, sizeof(*pair));
    int64_t from = opts->from, to = opts->to;
    if (!pair)
        return gtm_error_nomem(err);
    *pair = (struct gtm_intent_pair){opts->loop, opts->store, gtm_strdup(opts->data_dir), {NULL}};
    int rc = pair->data_dir ? GTM_OK : gtm_error_nomem(err);
    if (!rc && to == GTM_PAIR_USUAL)
        rc = read_wanted(opts->store, &to, err);
    if (!rc)
        rc = read_manifest(opts->store, to, &pair->sides[TO], err);
    if (!rc && pair->sides[TO] && from == GTM_PAIR_USUAL)
        from = pair->sides[TO]->parent;
    if (!rc && opts->suspect && (from == opts->suspect || to == opts->suspect))
        rc = gtm_error_set(err, GTM_EBLOCKED,
                           "revision %" PRId64
                           " is quarantined on this node, and is not read again: ask another node",
                           opts->suspect);
    if (!rc && from > 0)
        rc = read_manifest(opts->store, from, &pair->sides[FROM], err);
    if (!rc && drop_same(pair))
        rc = gtm_error_nomem(err);
    if (rc)
        gtm_intent_pair_free(pair);
    *ret = rc ? NULL : pair;
    return rc;
}

void gtm_intent_pair_free(struct gtm_intent_pair *pair)
{
    if (!pair)
        return;
    gtm_manifest_free(pair->sides[FROM]);
    gtm_manifest_free(pair->sides[TO]);
    gtm_free(pair->data_dir);
    gtm_free(pair);
}

int gtm_intent_pair_fetch(struct gtm_intent_pair *pair,
                          void (*done)(void *arg, int code, const struct gtm_error *err), void *arg)
{
    struct gtm_intent_fetch_opts opts = {.loop = pair->loop,
                                         .store = pair->store,
                                         .data_dir = pair->data_dir,
                                         .manifests = {pair->sides[FROM], pair->sides[TO]},
                                         .done = done,
                                         .arg = arg};
    return gtm_intent_fetch_start(&opts) ? GTM_OK : GTM_ENOMEM;
}

/* *ret_files has *ret_count texts also after a failure. */
static int read_texts(const struct gtm_intent_pair *pair, int side,
                      struct gtm_intent_text **ret_files, size_t *ret_count, struct gtm_error *err)
{
    const struct gtm_manifest *manifest = pair->sides[side];
    size_t count = manifest ? manifest->files_count : 0;
    *ret_files = gtm_calloc(count + 1, sizeof(**ret_files));
    if (!*ret_files)
        return gtm_error_nomem(err);
    for (size_t i = 0; i < count; i++) {
        const struct gtm_manifest_file *file = &manifest->files[i];
        char *text = NULL;
        int rc = gtm_intent_disk_file(pair->data_dir, file, &text, err);
        if (rc)
            return rc;
        (*ret_files)[(*ret_count)++] = (struct gtm_intent_text){file->name, text, file->bytes};
        if (strcmp(file->name, GTM_MANIFEST_MAIN) == 0 &&
            (rc = gtm_trial_text(GTM_TRIAL_YAML, file->name, text, file->bytes, err)) != GTM_OK) {
            gtm_error_wrap(err, "revision %" PRId64, manifest->rev);
            return rc;
        }
    }
    return GTM_OK;
}

struct gtm_json *gtm_intent_pair_diff(const struct gtm_intent_pair *pair, bool conceal,
                                      struct gtm_error *err)
{
    struct gtm_intent_text *files[SIDES] = {NULL};
    struct gtm_diff_side sides[SIDES] = {{NULL, 0}, {NULL, 0}};
    int rc = GTM_OK;
    for (int side = FROM; side < SIDES && !rc; side++)
        rc = gtm_intent_disk_list(pair->data_dir, pair->sides[side], err);
    if (!rc && drop_same(pair))
        rc = gtm_error_nomem(err);
    for (int side = FROM; side < SIDES && !rc; side++) {
        rc = read_texts(pair, side, &files[side], &sides[side].files_count, err);
        sides[side].files = files[side];
    }
    struct gtm_json *diff = rc ? NULL : gtm_intent_diff_shown(&sides[FROM], &sides[TO], err);
    if (conceal)
        gtm_intent_diff_conceal(diff, &sides[FROM], &sides[TO]);
    if (pair->sides[FROM])
        gtm_json_add_i64(diff, "from", pair->sides[FROM]->rev);
    else
        gtm_json_add_null(diff, "from");
    gtm_json_add_i64(diff, "to", pair->sides[TO]->rev);
    for (int side = FROM; side < SIDES; side++) {
        for (size_t i = 0; files[side] && i < sides[side].files_count; i++)
            gtm_free((void *)(uintptr_t)files[side][i].text);
        gtm_free(files[side]);
    }
    return diff;
}
