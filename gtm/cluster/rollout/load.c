/* SPDX-License-Identifier: Apache-2.0
 *
 * The revision on its way, from the store to a compiled intent:
 *
 *     manifest → chunks → a proposal's folder, which no start ever reads → a reload in dry, signed
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/rollout/rollout_int.h"

/* Lives until what it waits for has come, also when it was dropped. */
struct rollout__load {
    struct gtm_rollouts *r; /* NULL: dropped */
    struct gtm_loop *loop;
    char *data_dir, *folder;
    struct gtm_manifest *manifest;
    struct gtm_intent_fetch *fetch;
    bool busy; /* on a helper thread, or in a reload */
    struct gtm_error err;
};

static void work_remove(void *arg)
{
    const struct rollout__load *load = arg;
    gtm_intent_disk_drop(load->folder);
}

static void load_free(void *arg)
{
    struct rollout__load *load = arg;
    gtm_manifest_free(load->manifest);
    gtm_free(load->data_dir);
    gtm_free(load->folder);
    gtm_free(load);
}

/* A folder that stays is removed by the next start. */
static void load_ends(struct rollout__load *load)
{
    if (!load->loop || gtm_loop_work_sure(load->loop, work_remove, load_free, load))
        load_free(load);
}

void rollout__load_drop(struct gtm_rollouts *r)
{
    struct rollout__load *load = r->own.load;
    r->own.load = NULL;
    if (!load)
        return;
    load->r = NULL;
    load->loop = r->stopped ? NULL : load->loop;
    gtm_intent_fetch_let_go(load->fetch);
    if (!load->busy)
        load_ends(load);
}

static void fail(struct gtm_rollouts *r, int code)
{
    struct gtm_error err = {0};
    gtm_error_set(&err, code, "%s", gtm_err_text(code));
    rollout__loaded(r, NULL, &err);
}

static void on_compiled(void *arg, const struct gtm_reload_result *result)
{
    struct rollout__load *load = arg;
    struct gtm_error err = {0};
    load->busy = false;
    if (!load->r) {
        load_ends(load);
    } else if (!result->code && result->compiled) {
        rollout__loaded(load->r, result, NULL);
    } else if (result->diags->errors) {
        gtm_diags_first(result->diags, &err);
        rollout__loaded(load->r, NULL, &err);
    } else {
        fail(load->r, result->code ? result->code : GTM_ENOMEM);
    }
}

static void compile(struct rollout__load *load)
{
    char *path = gtm_fs_join(load->folder, GTM_MANIFEST_MAIN);
    load->busy = true;
    int rc = path ? gtm_reload_canary(load->r->opts.reload, path, on_compiled, load) : GTM_ENOMEM;
    gtm_free(path);
    if (!rc)
        return;
    load->busy = false;
    fail(load->r, rc);
}

/* Helper thread. */
static void work_write(void *arg)
{
    struct rollout__load *load = arg;
    load->err.code =
        gtm_intent_disk_write(load->data_dir, load->manifest, true, &load->folder, &load->err);
}

static void written(void *arg)
{
    struct rollout__load *load = arg;
    struct gtm_error err = load->err;
    load->busy = false;
    if (!load->r)
        load_ends(load);
    else if (err.code)
        rollout__load_failed_here(load->r, &err);
    else
        compile(load);
}

static void on_fetched(void *arg, int code, const struct gtm_error *err)
{
    struct rollout__load *load = arg;
    load->fetch = NULL;
    if (code == GTM_ENOTFOUND || code == GTM_ECORRUPT) /* in etcd */
        rollout__loaded(load->r, NULL, err);
    else if (code)
        rollout__load_failed_here(load->r, err);
    if (code)
        return;
    load->busy = gtm_loop_work(load->loop, work_write, written, load) == GTM_OK;
    if (!load->busy)
        fail(load->r, GTM_ELIMIT);
}

static int begin(struct gtm_rollouts *r, struct rollout__load *load)
{
    struct gtm_store_entry entry;
    *load = (struct rollout__load){
        .r = r, .loop = r->host->loop, .data_dir = gtm_strdup(r->host->now->node->data_dir)};
    if (!gtm_intent_next_manifest(r->host->store, &r->record, &entry) ||
        gtm_manifest_parse(entry.value, entry.value_len, &load->manifest, NULL))
        return GTM_ECORRUPT;
    if (load->data_dir)
        load->fetch =
            gtm_intent_fetch_start(&(struct gtm_intent_fetch_opts){.loop = load->loop,
                                                                   .store = r->host->store,
                                                                   .data_dir = load->data_dir,
                                                                   .manifests = {load->manifest},
                                                                   .done = on_fetched,
                                                                   .arg = load});
    return load->fetch ? GTM_OK : GTM_ENOMEM;
}

bool rollout__load(struct gtm_rollouts *r)
{
    struct rollout__load *load = r->own.load;
    if (load && (load->busy || load->fetch))
        return false;
    if (load) {
        compile(load);
        return true;
    }
    load = r->own.load = gtm_calloc(1, sizeof(*load));
    int rc = load ? begin(r, load) : GTM_ENOMEM;
    if (rc)
        fail(r, rc);
    return true;
}
