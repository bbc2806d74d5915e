/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading the cluster's intent: /intent, its history, revisions and chunks. See
 * deploy/openapi.yaml; what changes it is in apply.c.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/config/config.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/revision/claim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool gtm_api_in_cluster(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (d->intent_sync)
        return true;
    return gtm_api_problem(
        req, 422, "standalone",
        "this node is standalone: cluster_file (%s) is its configuration; change it "
        "and use gtmctl reload",
        d->now->node->cluster_file ? d->now->node->cluster_file : "?");
}

/* --- manifests as items, made on helper threads --- */

struct read_job {
    uint64_t revision; /* of the answers */
    char **texts;      /* of manifests */
    size_t count, cap;
    uint64_t limit;
    /* Of one revision. */
    struct gtm_api_req *req;
    struct gtm_manifest *manifest;
    char *data_dir;
    struct gtm_error damage;
    int64_t cur_rev;
    char cur_sha256[GTM_SHA256_HEX_BYTES];
    struct gtm_intent_status status;
    char *problem;
    struct gtm_kept *kept;
};

static void read_fini(void *arg)
{
    struct read_job *job = arg;
    for (size_t i = 0; i < job->count; i++)
        gtm_free(job->texts[i]);
    gtm_free(job->texts);
    gtm_manifest_free(job->manifest);
    gtm_free(job->data_dir);
    gtm_free(job->problem);
    gtm_free(job);
}

static void fill(struct gtm_json *item, const struct gtm_manifest *m)
{
    gtm_json_add_i64(item, "rev", m->rev);
    gtm_json_add_num_if(item, "parent", m->parent, m->parent);
    gtm_json_add_time(item, "time", m->time_ms);
    gtm_json_add_str(item, "who", m->who);
    gtm_json_add_str(item, "reason", m->why);
    gtm_json_add_str(item, "taken_back", m->taken_back);
    gtm_json_add_i64(item, "bytes", (int64_t)gtm_manifest_bytes(m));
    gtm_json_add_i64(item, "files_count",
                     (int64_t)(m->files_count ? m->files_count : m->listed_count));
    struct gtm_json *summary = m->summary ? gtm_json_copy(m->summary) : gtm_json_object();
    gtm_json_add(item, "summary", gtm_json_without(summary, GTM_CLAIM_KEY));
    if (gtm_claim_of(m))
        gtm_json_add(item, GTM_CLAIM_KEY, gtm_json_copy(gtm_claim_of(m)));
}

static void add_status(struct gtm_json *item, const struct read_job *job)
{
    gtm_json_add_i64(item, "served_rev", job->status.served_rev);
    gtm_json_add_time(item, "served_since", job->status.since_ms);
    /* Else it is about an earlier revision, and the current one has not been tried yet. */
    bool tried = job->status.wanted_rev >= job->cur_rev;
    gtm_json_add_str(item, "problem",
                     tried && job->problem && job->problem[0] ? job->problem : NULL);
    gtm_json_add_time(item, "problem_since", tried ? job->status.problem_ms : 0);
}

static char *build_one(void *arg)
{
    struct read_job *job = arg;
    struct gtm_manifest *m = job->manifest;
    struct gtm_json *item = gtm_json_object();
    if (!job->damage.code)
        job->damage.code = gtm_intent_disk_list(job->data_dir, m, &job->damage);
    if (m)
        fill(item, m);
    else
        gtm_json_add_i64(item, "rev", job->cur_rev);
    gtm_json_add(item, "files", m ? gtm_manifest_files_json(m) : gtm_json_array());
    if (!m || job->damage.code)
        gtm_json_add_str(item, "damage", job->damage.code ? job->damage.text : NULL);
    gtm_json_add_i64(item, "current_rev", job->cur_rev);
    add_status(item, job);
    return gtm_json_take(gtm_api_item_root("IntentRevision", job->revision, item));
}

static char *build_list(void *arg)
{
    struct read_job *job = arg;
    struct gtm_json *items = gtm_json_array();
    for (size_t i = job->count; i-- > 0 && job->count - i <= job->limit;) {
        struct gtm_manifest *m = NULL;
        struct gtm_error err = {0};
        if (gtm_manifest_parse(job->texts[i], strlen(job->texts[i]), &m, &err))
            continue;
        struct gtm_json *item = gtm_json_append_object(items);
        fill(item, m);
        gtm_json_add_bool(item, "current", m->rev == job->cur_rev);
        gtm_json_add_bool(item, "served", m->rev == job->status.served_rev);
        gtm_json_add_str(item, "here", gtm_kept_word(job->kept, m->rev));
        gtm_manifest_free(m);
    }
    return gtm_json_take(gtm_api_list_root("IntentHistory", job->revision, items));
}

static int keep_text(void *arg, const struct gtm_store_entry *entry)
{
    struct read_job *job = arg;
    int rc = GTM_GROW(job->texts, job->cap, job->count + 1);
    if (rc)
        return rc;
    job->texts[job->count] = gtm_strndup(entry->value, entry->value_len);
    return job->texts[job->count] ? (job->count++, GTM_OK) : GTM_ENOMEM;
}

/* With what is current and served; NULL: 500 was answered, or it is not the request's turn. */
static struct read_job *read_new(struct gtm_api_req *req)
{
    if (!gtm_api_large(req))
        return NULL;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct read_job *job = gtm_api_alloc(req, sizeof(*job));
    struct gtm_store_entry entry;
    if (!job)
        return NULL;
    job->revision = gtm_publisher_revision(d->publisher);
    gtm_intent_sync_status(d->intent_sync, &job->status);
    job->kept = d->now->kept;
    job->problem = gtm_strdup(job->status.problem);
    if (gtm_store_get(d->store, GTM_INTENT_CUR_KEY, &entry) == GTM_OK &&
        gtm_intent_cur_parse(entry.value, entry.value_len, &job->cur_rev, job->cur_sha256, NULL))
        job->cur_rev = 0;
    if (job->problem)
        return job;
    read_fini(job);
    gtm_api_problem(req, 500, "internal", "out of memory");
    return NULL;
}

static void on_list(void *arg, int code, const struct gtm_error *err)
{
    struct read_job *job = arg;
    if (code)
        gtm_error_set(&job->damage, code, "the list of files: %.400s", err->text);
    gtm_api_build(job->req, true, build_one, read_fini, job);
}

/* Other large answers wait for this one, so without etcd the list must be on the disk. */
static int fetch_list(struct read_job *job)
{
    const struct gtm_api_parts *d = gtm_api_parts(job->req);
    const struct gtm_intent_fetch_opts opts = {.loop = d->loop,
                                               .store = d->store,
                                               .data_dir = d->now->node->data_dir,
                                               .manifests = {job->manifest},
                                               .only_lists = true,
                                               .done = on_list,
                                               .arg = job};
    job->data_dir = gtm_strdup(opts.data_dir);
    if (!job->data_dir)
        return GTM_ENOMEM;
    if (job->manifest && !job->manifest->files_count && gtm_store_etcd_linked_ms(d->store))
        return gtm_intent_fetch_start(&opts) ? GTM_OK : GTM_ENOMEM;
    on_list(job, GTM_OK, NULL);
    return GTM_OK;
}

static void answer_revision(struct gtm_api_req *req, struct read_job *job, int64_t rev)
{
    char key[GTM_MANIFEST_KEY_BYTES];
    struct gtm_store_entry entry;
    int rc = gtm_store_get(gtm_api_parts(req)->store, gtm_manifest_key(rev, key), &entry);
    job->req = req;
    if (rc == GTM_OK)
        job->damage.code =
            gtm_manifest_parse(entry.value, entry.value_len, &job->manifest, &job->damage);
    if (rc == GTM_OK || rev == 0)
        rc = fetch_list(job);
    if (rc == GTM_OK)
        return;
    read_fini(job);
    if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound", "there is no revision %lld any more", (long long)rev);
    else
        gtm_api_problem(req, 500, "internal", "out of memory");
}

void gtm_api_get_intent(struct gtm_api_req *req)
{
    struct read_job *job = gtm_api_in_cluster(req) ? read_new(req) : NULL;
    if (job)
        answer_revision(req, job, job->cur_rev);
}

void gtm_api_get_intent_revision(struct gtm_api_req *req)
{
    const char *text = gtm_api_path(req, "rev");
    size_t digits = strspn(text, "0123456789");
    if (!gtm_api_in_cluster(req))
        return;
    if (digits == 0 || digits > 15 || text[digits] || text[0] == '0') {
        gtm_api_bad_request(req, "a revision is a whole number from 1 up");
        return;
    }
    struct read_job *job = read_new(req);
    if (job)
        answer_revision(req, job, strtoll(text, NULL, 10));
}

void gtm_api_get_intent_history(struct gtm_api_req *req)
{
    uint64_t limit = 0;
    if (!gtm_api_in_cluster(req) ||
        !gtm_api_query_u64(req, "limit", GTM_INTENT_HISTORY_MAX, 1, 10000, &limit))
        return;
    struct read_job *job = read_new(req);
    if (!job)
        return;
    job->limit = limit;
    if (!gtm_store_list(gtm_api_parts(req)->store, GTM_INTENT_REV_PREFIX, keep_text, job)) {
        gtm_api_build(req, true, build_list, read_fini, job);
        return;
    }
    read_fini(job);
    gtm_api_problem(req, 500, "internal", "out of memory");
}

/* --- chunks --- */

/* Whether the chunk begins inside a value of cluster.yaml, whose key is in the chunk before. An
 * indented line of a zone file is followed by no key. */
static bool continues_value(const char *chunk)
{
    const char *first = chunk + strspn(chunk, " \r\n");
    while (*first == '#') {
        first += strcspn(first, "\n");
        first += strspn(first, " \r\n");
    }
    const char *word = first + strspn(first, "- {");
    size_t len = strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_-");
    if (!*first || !*word || strchr("\r\n", *word) || (word[len] == ':' && word[len + 1] != '/'))
        return false;
    bool indented = first > chunk && first[-1] == ' ';
    return *first == '-' || (indented && (word[len] == ':' || strstr(first, ": ")));
}

/* A chunk is checked by its hash, so a secret in it cannot be hidden. */
static bool may_read(const struct gtm_api_req *req, const char *chunk, size_t len)
{
    if (gtm_api_role(req) >= GTM_API_ADMIN)
        return true;
    char *copy = gtm_strndup(chunk, len);
    bool may = copy && !continues_value(copy) && !gtm_scrub_finds_setting("", copy);
    gtm_free(copy);
    return may;
}

static void on_blob(void *arg, const struct gtm_store_fetched *fetched)
{
    struct gtm_api_req *req = arg;
    if (fetched->code)
        gtm_api_problem(req, 503, gtm_err_word(fetched->code), "%s",
                        gtm_api_error_text(fetched->code, fetched->err));
    else if (fetched->count == 0)
        gtm_api_problem(req, 404, "notfound", "there is no chunk %s", gtm_api_path(req, "sha256"));
    else if (!may_read(req, fetched->entries[0].value, fetched->entries[0].value_len))
        gtm_api_problem(req, 403, "denied",
                        "only an admin may export this file, because a URL, a monitor or a "
                        "program's arguments in it may hold a secret; `gtmctl config show` prints "
                        "the configuration without those");
    else
        gtm_api_text(req, 200, "text/plain; charset=utf-8",
                     gtm_strndup(fetched->entries[0].value, fetched->entries[0].value_len));
}

void gtm_api_get_intent_blob(struct gtm_api_req *req)
{
    const char *sha256 = gtm_api_path(req, "sha256");
    char key[GTM_BLOB_KEY_BYTES];
    if (!gtm_api_in_cluster(req))
        return;
    if (!gtm_sha256_ok(sha256)) {
        gtm_api_bad_request(req, "a chunk is named by 64 hexadecimal digits");
        return;
    }
    snprintf(key, sizeof(key), GTM_BLOB_PREFIX "%s", sha256);
    int rc = gtm_store_fetch(gtm_api_parts(req)->store, key, NULL, 1, on_blob, req);
    if (rc)
        gtm_api_problem(req, 503, gtm_err_word(rc), "%s", gtm_err_text(rc));
}
