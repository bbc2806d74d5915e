/* SPDX-License-Identifier: Apache-2.0
 *
 * The one way out for private keys: BIND's files, in a new folder of this node's data_dir. No
 * answer carries them. See keyring_int.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>
#include <string.h>

static int write_one(struct keyring__job *job, const struct dns_key *key, bool secret)
{
    const struct dns_key_info *info = dns_key_info(key);
    struct gtm_buf text = {0};
    char zone[200];
    snprintf(zone, sizeof(zone), "%.199s", job->order.subject);
    for (char *slash = zone; (slash = strchr(slash, '/'));)
        *slash = '_';
    if (!secret)
        dns_key_public_text(key, &text);
    else if (!dns_key_private_text(key, &text))
        return GTM_OK; /* it is behind a hook */
    char *path = gtm_asprintf("%s/K%s.+%03u+%05u.%s", job->folder, zone, info->algorithm, info->tag,
                              secret ? "private" : "key");
    int rc = path && !text.failed ? gtm_fs_write_new(path, text.data, text.len, 0600, &job->err)
                                  : gtm_error_nomem(&job->err);
    keyring__wipe(text.data);
    gtm_free(path);
    return rc;
}

static void write_all(void *arg)
{
    struct keyring__job *job = arg;
    int rc = gtm_fs_mkdirs(job->folder, 0700, &job->err);
    for (size_t i = 0; !rc && i < 2 * job->fresh_count; i++)
        rc = write_one(job, job->fresh[i / 2].key, i % 2);
    if (rc)
        job->err.code = GTM_EIO;
}

/* Keys are wanted most when etcd is lost: so the audit chain is no condition, and the log has it.
 */
static void note(const struct keyring__job *job)
{
    const struct gtm_keyring *k = job->keyring;
    char subject[KEYRING__KEY_BYTES];
    snprintf(subject, sizeof(subject), KEYRING__ZONE_PREFIX "%s", job->order.subject);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(k->opts.clock),
                                          .who = job->order.who,
                                          .role = job->order.role,
                                          .node = k->opts.now->node->name,
                                          .verb = "zone backup",
                                          .subject = subject,
                                          .why = job->order.reason};
    int rc = gtm_audit_commit(k->parts.store, &entry, NULL, 0, NULL, NULL);
    gtm_log(GTM_LOG_WARN, "keyring", "private keys are written out",
            gtm_kv_str("zone", job->order.subject), gtm_kv_str("who", job->order.who),
            gtm_kv_str("folder", job->folder), gtm_kv_bool("audited", rc == GTM_OK));
}

static void on_written(void *arg)
{
    struct keyring__job *job = arg;
    struct gtm_json *item = job->err.code ? NULL : gtm_json_object();
    gtm_json_add_str(item, "zone", job->order.subject);
    gtm_json_add_str(item, "folder", job->folder);
    snprintf(job->said, sizeof(job->said),
             "its keys are in %.400s, not encrypted; move them to a safe place", job->folder);
    keyring__finish(job, item, true);
}

static int prepare(struct keyring__job *job, struct keyring__zone *z)
{
    struct gtm_keyring *k = job->keyring;
    if (!keyring__signs(z))
        return gtm_error_set(&job->err, GTM_ENOTFOUND, "it has no keys");
    keyring__open(k, z);
    if (k->opts.public_only || z->unusable || !z->keyset)
        return gtm_error_set(&job->err, GTM_EBLOCKED,
                             "this node cannot open its keys (%.400s); ask another",
                             z->unusable ? z->unusable : "it holds none");
    for (size_t i = 0; i < z->record->roll.keys_count; i++)
        job->fresh[job->fresh_count++].key = dns_key_ref(z->keys[i]);
    job->folder = gtm_asprintf("%s/backup-%lld", k->folder, (long long)gtm_wall_ms(k->opts.clock));
    return job->folder ? GTM_OK : gtm_error_nomem(&job->err);
}

void keyring__backup(struct keyring__job *job, struct keyring__zone *z)
{
    if (prepare(job, z) != GTM_OK) {
        keyring__finish(job, NULL, false);
        return;
    }
    if (!job->order.dry_run) {
        note(job);
        int rc = gtm_loop_work_sure(job->keyring->opts.loop, write_all, on_written, job);
        if (rc == GTM_OK)
            return;
        gtm_error_set(&job->err, rc, "%s", gtm_err_text(rc));
    }
    on_written(job);
}
