/* SPDX-License-Identifier: Apache-2.0
 *
 * What outlives a restart, in GTM_EMERGENCY_FILE; written on a helper thread.
 *
 *     {"v":1,"boot":…,"boot_ms":…,"wall_ms":…,"words":[…],"nodes":[{name,region,api,address,dns}]}
 *
 * "boot" tells whether the boot-time clock is still that of "boot_ms".
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <stdio.h>
#include <string.h>

#define RETRY_MS    5000u
#define AGES_MS     60000u /* how old the ages on the disk may be */
#define TIME_MAX_MS INT64_C(999999999999999)

/* --- reading --- */

struct reading {
    struct gtm_emergency *emergency;
    struct policy_moment saved;
    bool rebooted;
};

static void take_saved(void *ctx, struct policy_urgency *word)
{
    const struct reading *r = ctx;
    if (r->rebooted)
        policy_word_rebooted(word, r->saved, gtm_emergency__now(r->emergency));
    gtm_emergency__take(r->emergency, word);
}

static void take_contact(struct gtm_emergency *e, const struct gtm_json *one)
{
    const char *address = gtm_json_str(one, "address", "");
    struct gtm_contact *c =
        gtm_emergency__contact(e, gtm_json_str(one, "name", ""), gtm_json_str(one, "region", ""),
                               gtm_json_str(one, "api", ""));
    if (c)
        c->dns = gtm_json_bool(one, "dns", true);
    if (c && strlen(address) < sizeof(c->address) && gtm_host_port_ok(address))
        snprintf(c->address, sizeof(c->address), "%s", address);
}

static int take_file(struct gtm_emergency *e, const struct gtm_json *root, struct gtm_error *err)
{
    struct reading r = {e,
                        {gtm_json_i64(root, "boot_ms", -1), gtm_json_i64(root, "wall_ms", -1)},
                        !gtm_json_is(root, "boot", e->boot)};
    EACH_ITEM(one, gtm_json_get(root, "nodes"))
        take_contact(e, one);
    if (r.saved.boot_ms < 0 || r.saved.boot_ms > TIME_MAX_MS || r.saved.wall_ms < 0 ||
        r.saved.wall_ms > TIME_MAX_MS)
        return gtm_error_set(err, GTM_ECORRUPT, "it does not say when it was saved");
    r.rebooted |= r.saved.boot_ms > gtm_emergency__now(e).boot_ms;
    return gtm_words_parse(gtm_json_get(root, "words"), r.saved, take_saved, &r, err);
}

void gtm_emergency__load(struct gtm_emergency *e)
{
    const char *dir = e->host->now->node->data_dir;
    char *path = gtm_fs_join(dir, GTM_EMERGENCY_FILE), *text = NULL;
    struct gtm_error err = {0};
    size_t len = 0;
    gtm_node_process(dir, NULL, e->boot);
    int rc = path ? gtm_fs_read(path, GTM_EMERGENCY_TEXT_BYTES, &text, &len, &err)
                  : gtm_error_nomem(&err);
    struct gtm_json *root = rc ? NULL : gtm_json_parse(text, len, &err);
    if (!rc)
        rc = root ? take_file(e, root, &err) : GTM_ECORRUPT;
    if (rc && rc != GTM_ENOTFOUND)
        gtm_log(GTM_LOG_ERROR, "emergency",
                "saved emergency overrides cannot be read; the other nodes are asked for them",
                gtm_kv_str("file", path ? path : GTM_EMERGENCY_FILE),
                gtm_kv_str("error", err.text));
    e->saved = e->version;
    e->contacts_changed = rc && rc != GTM_ENOTFOUND;
    gtm_json_free(root);
    gtm_free(text);
    gtm_free(path);
}

/* --- writing --- */

static char *print(const struct gtm_emergency *e)
{
    struct policy_moment now = gtm_emergency__now(e);
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_str(root, "boot", e->boot);
    gtm_json_add_i64(root, "boot_ms", now.boot_ms);
    gtm_json_add_i64(root, "wall_ms", now.wall_ms);
    gtm_json_add(root, "words", gtm_words_print(e->words, now));
    struct gtm_json *nodes = gtm_json_add_array(root, "nodes");
    for (const struct gtm_contact *c = e->contacts; c; c = c->next) {
        struct gtm_json *one = gtm_json_append_object(nodes);
        gtm_json_add_str(one, "name", c->name);
        gtm_json_add_str(one, "region", c->region);
        gtm_json_add_str(one, "api", c->api);
        gtm_json_add_str(one, "address", c->address);
        gtm_json_add_bool(one, "dns", c->dns);
    }
    return gtm_json_take(root);
}

static void write_file(void *arg)
{
    struct gtm_emergency__job *job = arg;
    (void)!gtm_fs_write_atomic(job->path, job->text, strlen(job->text), 0600, &job->err);
}

static void on_written(void *arg)
{
    struct gtm_emergency__job *job = arg;
    struct gtm_emergency *e = job->emergency;
    if (e) {
        if (job->err.code && !e->unsaved.code && e->words->count)
            gtm_log_error(GTM_LOG_ERROR, "emergency",
                          "emergency overrides are active, but are not saved", &job->err);
        e->write = NULL;
        e->unsaved = job->err;
        e->saved = job->err.code ? e->saved : job->version;
        gtm_emergency__soon(e);
    }
    gtm_free(job->path);
    gtm_free(job->text);
    gtm_free(job);
}

static bool is_due(const struct gtm_emergency *e)
{
    const struct policy_words *words = e->words;
    uint64_t ago_ms = gtm_emergency__mono_ms(e) - e->saved_ms;
    if (e->unsaved.code)
        return ago_ms >= RETRY_MS;
    bool due = e->saved != e->version || e->contacts_changed;
    /* Until its end is on the disk, too. */
    for (size_t i = 0; !due && ago_ms >= AGES_MS && i < words->count; i++)
        due = words->all[i].drain && gtm_emergency__now(e).boot_ms - words->all[i].born_ms <
                                         words->all[i].lasts_ms + 2 * (int64_t)AGES_MS;
    return due;
}

void gtm_emergency__save(struct gtm_emergency *e)
{
    struct gtm_emergency__job *job = !e->write && is_due(e) ? gtm_calloc(1, sizeof(*job)) : NULL;
    if (!job)
        return;
    *job = (struct gtm_emergency__job){
        .emergency = e,
        .path = gtm_fs_join(e->host->now->node->data_dir, GTM_EMERGENCY_FILE),
        .text = print(e),
        .version = e->version};
    e->write = job;
    e->saved_ms = gtm_emergency__mono_ms(e);
    e->contacts_changed = false;
    int rc = job->path && job->text ? gtm_loop_work_sure(e->host->loop, write_file, on_written, job)
                                    : GTM_ENOMEM;
    if (rc) {
        gtm_error_set(&job->err, rc, "%s", gtm_err_text(rc));
        on_written(job);
    }
}
