/* SPDX-License-Identifier: Apache-2.0
 *
 * What helper threads do for an apply. See apply.h. They touch the job and the disk only.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/config/apply_int.h"
#include "gtm/config/disk.h"
#include "gtm/config/trial/trial.h"
#include "gtm/model/level.h"
#include "gtm/model/revision/claim.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/intent_edit.h"

#include <malloc.h>
#include <string.h>

void apply__free_batch(struct apply *a)
{
    for (size_t i = 0; i < a->batch_count; i++)
        gtm_free(a->batch[i]);
    gtm_free(a->batch);
    a->batch = NULL;
    a->batch_count = 0;
}

void apply__free(struct apply *a)
{
    apply__free_batch(a);
    for (size_t i = 0; i < a->history_count; i++) {
        gtm_free(a->history[i].key);
        gtm_free(a->history[i].text);
        gtm_manifest_free(a->history[i].manifest);
    }
    gtm_free(a->history);
    gtm_intent_proposal_fini(&a->want);
    gtm_manifest_free(a->next);
    gtm_diags_fini(&a->findings);
    gtm_json_free(a->diff);
    gtm_json_free(a->mass);
    gtm_json_free(a->summary);
    gtm_json_free(a->again);
    gtm_json_free(a->begins);
    gtm_json_free(a->trial);
    gtm_map_free(a->known, NULL);
    gtm_free(a->puts);
    gtm_free(a->manifest_text);
    gtm_free(a->next_folder);
    gtm_free(a->base_text);
    gtm_free(a->data_dir);
    gtm_free(a);
}

/* --- manifests --- */

static int note_known(struct apply *a, const struct gtm_manifest *manifest)
{
    return manifest && gtm_manifest_note_blobs(manifest, a->known) ? gtm_error_nomem(&a->err)
                                                                   : GTM_OK;
}

static int parse_history(struct apply *a)
{
    int rc = a->known ? GTM_OK : gtm_error_nomem(&a->err);
    for (size_t i = 0; i < a->history_count && rc == GTM_OK; i++) {
        struct apply__text *h = &a->history[i];
        struct gtm_error err = {0};
        if (gtm_manifest_parse(h->text, h->len, &h->manifest, &err) == GTM_OK)
            rc = note_known(a, h->manifest);
        gtm_free(h->text);
        h->text = NULL;
        if (!h->manifest)
            continue; /* one that cannot be read can only be replaced */
        if (h->manifest->rev == a->base_rev)
            a->base = h->manifest;
        h->old = h->manifest != a->base && h->manifest->rev <= a->next_rev - GTM_INTENT_HISTORY_MAX;
    }
    return rc;
}

/* The one of that revision; NULL: it is gone, or cannot be read. */
static struct gtm_manifest *revision(const struct apply *a, int64_t rev)
{
    for (size_t i = 0; i < a->history_count; i++)
        if (a->history[i].manifest && a->history[i].manifest->rev == rev)
            return a->history[i].manifest;
    return NULL;
}

/* One that was taken back, or is on its way, is nobody's parent. */
static bool was_in_force(const struct apply *a, int64_t rev)
{
    const struct gtm_manifest *m = a->base;
    while (m && m->rev > rev && m->parent < m->rev)
        m = revision(a, m->parent);
    return m && m->rev == rev;
}

static int take_old_files(struct apply *a, int64_t rev)
{
    const struct gtm_manifest *from = revision(a, rev);
    if (!from)
        return gtm_error_set(&a->err, GTM_ENOTFOUND,
                             "there is no revision %lld to take (gtmctl history has those that can "
                             "be)",
                             (long long)rev);
    a->next = gtm_manifest_copy_files(from);
    if (!a->next)
        return gtm_error_nomem(&a->err);
    /* Who rolls back or deletes after an upgrade does not mean to start anything. */
    a->next->level = a->base_level && from->level > a->base_level ? from->level : a->base_level;
    a->next->has_level = true;
    return GTM_OK;
}

void apply__work_parse(void *arg)
{
    struct apply *a = arg;
    a->known = gtm_map_new();
    a->code = parse_history(a);
    if (a->code)
        return;
    if (a->base_rev && !a->base && !a->want.files)
        a->code = gtm_error_set(&a->err, GTM_ECORRUPT,
                                "the manifest of revision %lld cannot be read: apply the files",
                                (long long)a->base_rev);
    else if (a->want.rollback_to)
        a->code = take_old_files(a, a->want.rollback_to);
    else if (a->want.delete_kind && !a->base)
        a->code = gtm_error_set(&a->err, GTM_ENOTFOUND, "nothing was applied yet");
    else if (a->want.delete_kind)
        a->code = take_old_files(a, a->base_rev);
    else {
        a->next = a->want.files;
        a->want.files = NULL;
        a->next->level = GTM_LEVEL;
        a->next->has_level = true;
    }
    a->overtakes = a->want.now || (a->want.rollback_to && was_in_force(a, a->want.rollback_to));
}

/* --- files and folders --- */

static int put_chunk(void *arg, const struct gtm_blob_ref *blob, const char *text)
{
    struct apply *a = arg;
    return gtm_intent_disk_put(a->data_dir, blob, text, &a->err);
}

/* Before a cluster.yaml is parsed here. */
static int try_main(struct apply *a, const char *text, size_t len)
{
    struct gtm_error why = {0};
    if (gtm_trial_text(GTM_TRIAL_YAML, GTM_MANIFEST_MAIN, text, len, &why) == GTM_OK)
        return GTM_OK;
    gtm_diags_add(&a->findings, GTM_SEV_ERROR, why.file, 0, 0, "%s", why.text);
    return gtm_error_set(&a->err, GTM_EPARSE,
                         "the configuration failed validation; nothing was changed");
}

/* Takes the object out of cluster.yaml, whose chunks are then on disk. */
static int remove_object(struct apply *a)
{
    struct gtm_manifest *edited = gtm_manifest_new();
    const struct gtm_manifest_file *main = &a->next->files[0];
    char *text = NULL, *less = NULL;
    size_t len = 0;
    if (!edited)
        return gtm_error_nomem(&a->err);
    int rc = gtm_intent_disk_file(a->data_dir, main, &text, &a->err);
    if (rc == GTM_OK)
        rc = try_main(a, text, main->bytes);
    if (rc == GTM_OK)
        rc = gtm_intent_remove(text, main->bytes, a->want.delete_kind, a->want.delete_name, &less,
                               &len, &a->err);
    if (rc == GTM_OK)
        rc = gtm_manifest_add(edited, GTM_MANIFEST_MAIN, less, len, &a->err);
    if (rc == GTM_OK)
        rc = gtm_manifest_walk(&edited->files[0], less, len, put_chunk, a);
    if (rc == GTM_OK) {
        struct gtm_manifest_file was = a->next->files[0];
        a->next->files[0] = edited->files[0];
        edited->files[0] = was;
    }
    gtm_manifest_free(edited);
    gtm_free(text);
    gtm_free(less);
    return rc;
}

/* Adds what a zone file includes, or else what cluster.yaml names. */
static int follow(struct apply *a, const struct gtm_manifest_file *file, bool is_zone,
                  struct gtm_file_names *names)
{
    char *text = NULL;
    int rc = gtm_intent_disk_file(a->data_dir, file, &text, &a->err);
    if (rc == GTM_OK && !is_zone)
        rc = try_main(a, text, file->bytes);
    if (rc == GTM_OK)
        rc = is_zone ? gtm_file_names_zone(names, file->name, text, file->bytes, &a->err)
                     : gtm_file_names_main(names, text, file->bytes, &a->err);
    gtm_free(text);
    return rc;
}

/* cluster.yaml is the first; what nobody names is left out; what is named is there. */
static int settle_files(struct apply *a)
{
    struct gtm_manifest *m = a->next;
    struct gtm_file_names names = {0};
    struct gtm_map *index = gtm_manifest_index(m);
    if (!index)
        return gtm_error_nomem(&a->err);
    const struct gtm_manifest_file *main = gtm_map_get(index, GTM_MANIFEST_MAIN);
    int rc = main ? follow(a, main, false, &names)
                  : gtm_error_set(&a->err, GTM_EINVAL,
                                  "there is no " GTM_MANIFEST_MAIN " among the files");
    for (size_t i = 0; i < names.count && rc == GTM_OK; i++) {
        const struct gtm_manifest_file *file = gtm_map_get(index, names.names[i]);
        if (!file)
            rc = gtm_error_set(&a->err, GTM_EINVAL,
                               "'%s' is named in the configuration, but is not among the files",
                               names.names[i]);
        else if (names.zone[i])
            rc = follow(a, file, true, &names);
    }
    gtm_map_free(index, NULL);
    size_t kept = 0;
    for (size_t i = 0; i < m->files_count && rc == GTM_OK; i++) {
        struct gtm_manifest_file file = m->files[i];
        bool is_main = strcmp(file.name, GTM_MANIFEST_MAIN) == 0;
        if (is_main || (names.seen && gtm_map_get(names.seen, file.name))) {
            m->files[i] = m->files[kept];
            m->files[kept++] = file;
        }
        if (is_main && kept > 1) {
            m->files[kept - 1] = m->files[0];
            m->files[0] = file;
        }
    }
    while (rc == GTM_OK && m->files_count > kept) {
        struct gtm_manifest_file *last = &m->files[--m->files_count];
        gtm_free(last->name);
        gtm_free(last->blobs);
    }
    gtm_file_names_fini(&names);
    return rc;
}

void apply__work_write(void *arg)
{
    struct apply *a = arg;
    a->code = gtm_intent_disk_list(a->data_dir, a->next, &a->err);
    gtm_manifest_drop_list(a->next);
    if (!a->code && a->want.delete_kind)
        a->code = remove_object(a);
    if (!a->code)
        a->code = settle_files(a);
    if (!a->code)
        a->code = gtm_intent_disk_write(a->data_dir, a->next, true, &a->next_folder, &a->err);
}

void apply__work_clean(void *arg)
{
    struct apply *a = arg;
    gtm_intent_disk_drop(a->next_folder);
    malloc_trim(0); /* whole texts were here; at rest the process should be small */
}

/* --- comparing --- */

struct side {
    struct gtm_intent_text *files;
    struct gtm_diff_side view;
};

static void free_side(struct side *side)
{
    for (size_t i = 0; i < side->view.files_count; i++)
        gtm_free((void *)(uintptr_t)side->files[i].text);
    gtm_free(side->files);
}

static int read_side(struct apply *a, struct gtm_manifest *manifest, struct side *ret)
{
    int rc = gtm_intent_disk_list(a->data_dir, manifest, &a->err);
    if (rc || !manifest) /* before the first apply there is none */
        return rc;
    ret->files = gtm_calloc(manifest->files_count, sizeof(*ret->files));
    ret->view.files = ret->files;
    if (!ret->files)
        return gtm_error_nomem(&a->err);
    for (size_t i = 0; i < manifest->files_count && rc == GTM_OK; i++) {
        const struct gtm_manifest_file *file = &manifest->files[i];
        char *text = NULL;
        rc = gtm_intent_disk_file(a->data_dir, file, &text, &a->err);
        if (rc == GTM_OK)
            ret->files[ret->view.files_count++] =
                (struct gtm_intent_text){file->name, text, file->bytes};
    }
    return rc;
}

static bool survives(const struct side *side)
{
    struct gtm_error why = {0};
    for (size_t i = 0; i < side->view.files_count; i++)
        if (strcmp(side->files[i].name, GTM_MANIFEST_MAIN) == 0)
            return gtm_trial_text(GTM_TRIAL_YAML, GTM_MANIFEST_MAIN, side->files[i].text,
                                  side->files[i].len, &why) == GTM_OK;
    return true;
}

/* A revision that nobody survives, or that this node has died of, must be replaceable: then what
 * this node serves stands in for it, so that a mass delete still is one; else nothing. */
static int read_before(struct apply *a, struct side *ret)
{
    int64_t served = 0;
    bool shunned = a->base_rev && gtm_kept_revisions(a->opts.now->kept).shunned == a->base_rev;
    int rc = read_side(a, a->base, ret);
    if (rc || (!shunned && survives(ret)))
        return rc;
    free_side(ret);
    *ret = (struct side){0};
    a->base_fails = true;
    gtm_free(gtm_intent_disk_current(a->data_dir, &served));
    if (served == a->base_rev || read_side(a, revision(a, served), ret) != GTM_OK ||
        !survives(ret)) {
        free_side(ret);
        *ret = (struct side){0};
        a->err = (struct gtm_error){0};
    }
    gtm_diags_add(&a->findings, GTM_SEV_WARNING, GTM_MANIFEST_MAIN, 0, 0,
                  "revision %lld %s: the differences are those to %s", (long long)a->base_rev,
                  shunned ? "is quarantined on this node" : "fails validation",
                  ret->files ? "what this node serves" : "nothing");
    return GTM_OK;
}

static int compare(struct apply *a)
{
    struct side before = {0}, after = {0};
    int rc = read_before(a, &before);
    if (rc == GTM_OK)
        rc = read_side(a, a->next, &after);
    if (rc == GTM_OK) {
        a->diff = gtm_intent_diff_upto(&before.view, &after.view, a->want.most, &a->err);
        if (a->diff && after.files)
            a->summary = gtm_intent_summary(after.files[0].text, after.files[0].len);
        rc = !a->diff ? a->err.code : !a->summary ? gtm_error_nomem(&a->err) : GTM_OK;
    }
    free_side(&before);
    free_side(&after);
    return rc;
}

/* Lists are compared by their hashes, so that the history need not be fetched. */
static bool same_files(const struct gtm_manifest *a, const struct gtm_manifest *b)
{
    if (a->list.blobs_count && b->list.blobs_count)
        return strcmp(a->list.sha256, b->list.sha256) == 0;
    struct gtm_map *index = a->files_count == b->files_count ? gtm_manifest_index(b) : NULL;
    bool same = index != NULL;
    for (size_t i = 0; same && i < a->files_count; i++) {
        const struct gtm_manifest_file *other = gtm_map_get(index, a->files[i].name);
        same = other && strcmp(other->sha256, a->files[i].sha256) == 0;
    }
    gtm_map_free(index, NULL);
    return same;
}

/* A late pipeline, most often: what is proposed was in force before. */
static void find_again(struct apply *a)
{
    const struct gtm_manifest *old = NULL;
    int64_t oldest = a->base_rev - GTM_INTENT_HISTORY_MAX, rev = a->base_rev - 1;
    for (; rev > 0 && rev >= oldest; rev--)
        if ((old = revision(a, rev)) != NULL && same_files(a->next, old) && was_in_force(a, rev))
            break;
    if (!old || rev <= 0 || rev < oldest)
        return;
    a->again = gtm_json_object();
    gtm_json_add_i64(a->again, "rev", rev);
    struct gtm_json *undoes = gtm_json_add_array(a->again, "undoes");
    for (int64_t r = a->base_rev; r > rev; r--) {
        const struct gtm_manifest *gone = revision(a, r);
        if (gone && !was_in_force(a, r))
            continue;
        struct gtm_json *one = gtm_json_append_object(undoes);
        gtm_json_add_i64(one, "rev", r);
        gtm_json_add_str(one, "who", gone ? gone->who : NULL);
        gtm_json_add_str(one, "reason", gone ? gone->why : NULL);
        gtm_json_add_time(one, "time", gone ? gone->time_ms : 0);
    }
}

/* Then the same files are a revision, too: it tells later runs which commit is in force. */
static bool has_new_source(const struct apply *a)
{
    const struct gtm_json *now = gtm_claim_of(a->next), *before = gtm_claim_of(a->base);
    return now &&
           !(gtm_claim_same(now, before, "repository") && gtm_claim_same(now, before, "commit"));
}

/* For a manifest that is too long for one value. */
static int print_with_list(struct apply *a)
{
    char *text = NULL;
    int rc = gtm_manifest_make_list(a->next, &text, &a->err);
    if (rc == GTM_OK)
        rc = gtm_manifest_walk(&a->next->list, text, a->next->list.bytes, put_chunk, a);
    gtm_free(text);
    gtm_free(a->manifest_text);
    a->manifest_text = rc == GTM_OK ? gtm_manifest_print(a->next) : NULL;
    return rc;
}

static int print_manifest(struct apply *a)
{
    struct gtm_manifest *m = a->next;
    m->rev = a->next_rev;
    m->parent = a->base_rev;
    m->time_ms = gtm_wall_ms(gtm_clock_system());
    m->who = gtm_strdup(a->want.who);
    m->why = a->want.why ? gtm_strdup(a->want.why) : NULL;
    struct gtm_json *summary = gtm_json_copy(a->summary);
    if (gtm_claim_of(m))
        gtm_json_add(summary, GTM_CLAIM_KEY, gtm_json_copy(gtm_claim_of(m)));
    gtm_json_free(m->summary);
    m->summary = summary;
    a->manifest_text = summary ? gtm_manifest_print(m) : NULL;
    int rc = a->manifest_text && strlen(a->manifest_text) > GTM_STORE_VALUE_MAX ? print_with_list(a)
                                                                                : GTM_OK;
    if (rc)
        return rc;
    if (!a->manifest_text || !m->who || (a->want.why && !m->why) ||
        !gtm_sha256_hex(a->manifest_text, strlen(a->manifest_text), a->sha256))
        return gtm_error_nomem(&a->err);
    return GTM_OK;
}

/* Chunks that no manifest in the store is known to have. Of the lists, only base's was read. */
static int list_wants(struct apply *a)
{
    const struct gtm_blob_ref *blob;
    size_t cap = 0;
    int rc = note_known(a, a->base);
    for (struct gtm_blob_cursor at = {0}; !rc && (blob = gtm_manifest_next_blob(a->next, &at));) {
        if (gtm_map_get(a->known, blob->sha256))
            continue;
        if (gtm_map_put(a->known, blob->sha256, a, NULL) ||
            GTM_GROW(a->puts, cap, a->wants_count + 1))
            return gtm_error_nomem(&a->err);
        a->puts[a->wants_count++] = *blob;
    }
    return rc;
}

void apply__work_compare(void *arg)
{
    struct apply *a = arg;
    a->code = compare(a);
    if (a->code)
        return;
    a->mass = gtm_intent_diff_mass(a->diff);
    a->code = a->mass ? print_manifest(a) : gtm_error_nomem(&a->err);
    if (a->code)
        return;
    a->changed = gtm_json_bool(a->diff, "changed", true) || a->base_fails;
    if (a->changed)
        find_again(a);
    a->changed = a->changed || a->begins_or_stops || has_new_source(a) ||
                 (a->overtakes && policy_rollout_runs(&a->last));
    a->code = list_wants(a);
}

/* --- chunks for the store --- */

void apply__work_batch(void *arg)
{
    struct apply *a = arg;
    size_t bytes = 0;
    a->batch = gtm_calloc(APPLY__BATCH_MAX, sizeof(*a->batch));
    a->code = a->batch ? GTM_OK : gtm_error_nomem(&a->err);
    while (!a->code && a->batch_count < APPLY__BATCH_MAX &&
           a->puts_at + a->batch_count < a->puts_count) {
        const struct gtm_blob_ref *blob = &a->puts[a->puts_at + a->batch_count];
        if (bytes && bytes + blob->bytes > APPLY__BATCH_BYTES)
            break;
        bytes += blob->bytes;
        a->code = gtm_intent_disk_read(a->data_dir, blob, &a->batch[a->batch_count], &a->err);
        if (!a->code)
            a->batch_count++;
    }
}
