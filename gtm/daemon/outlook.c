/* SPDX-License-Identifier: Apache-2.0
 *
 * See outlook.h.
 */
#include "gtm/daemon/outlook.h"

#include "gtm/base/credentials.h"
#include "gtm/base/fs.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial.h"
#include "gtm/coord/secret.h"
#include "gtm/daemon/daemon.h"

#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOOK_S     10
#define SCARCE_PCT 5
#define REPLACE_S  2
#define LACK_S     10
#define SPARE_FDS  16
#define PRIME      0x100000001b3u

const char *const gtm_outlook_cert_words[GTM_OUTLOOK_CERTS] = {
    [GTM_OUTLOOK_ETCD_CERT] = "etcd.tls.cert",
    [GTM_OUTLOOK_ETCD_CA] = "etcd.tls.ca",
    [GTM_OUTLOOK_API_CA] = "api.tls.ca",
};

bool gtm_outlook_scarce(uint64_t left, uint64_t total, uint64_t enough)
{
    return total > 0 && left < enough && left / SCARCE_PCT < total / 100;
}

static void look_at_disk(struct gtm_outlook *o, const char *data_dir)
{
    struct statvfs fs;
    if (statvfs(data_dir, &fs) != 0)
        return; /* what cannot be saved is told by who tries */
    o->disk_free = (uint64_t)fs.f_bavail * fs.f_frsize;
    o->disk_total = (uint64_t)fs.f_blocks * fs.f_frsize;
    o->files_free = fs.f_favail;
    o->files_total = fs.f_files;
}

/* The process goes on with the key that it has read, so only a restart would show this. A repair
 * counts at once, and a fault only when the caller is sure of the file and of the copy of etcd. */
static void look_at_secret_key(struct gtm_outlook *o, const struct gtmd *d, bool sure)
{
    const char *path = d->now.node->secret_key;
    struct gtm_secret_key key = {0};
    struct gtm_error err = {0};
    bool wrong = path && (gtm_secret_key_load(path, &key, &err) ||
                          gtm_secret_key_fits(d->store, GTM_SECRET_PREFIX, &key, path, &err));
    if (sure || key.id[0])
        snprintf(o->key_id, sizeof(o->key_id), "%s", key.id);
    if (key.id[0])
        o->several_keys = key.others_count > 0;
    if (key.id[0] && d->cluster) {
        const struct gtm_lead lead = gtm_cluster_lead(d->cluster);
        o->old_secrets = gtm_secrets_reseal(d->store, &key, &lead);
    }
    gtm_secret_key_clear(&key);
    if (sure || !wrong)
        snprintf(o->key_why, sizeof(o->key_why), "%s", wrong ? err.text : "");
}

/* A file may be missing or empty while it is replaced, so changed files are read when they have
 * stayed the same for a moment. Files that keep changing are read too, less often. */
static void look_at_credentials(struct gtm_outlook *o, const struct gtmd *d)
{
    const struct gtm_node *node = d->now.node;
    const char *paths[] = {node->secret_key,         node->etcd.cert, node->etcd.ca,
                           node->etcd.password_file, node->api.cert,  node->api.ca};
    uint64_t look = gtm_fs_look(paths, sizeof(paths) / sizeof(paths[0]));
    o->same_s = look == o->credentials_seen ? o->same_s + 1 : 0;
    o->credentials_seen = look;
    o->unread_s++;
    bool first = !o->next_ms, calm = o->same_s >= REPLACE_S;
    bool due = o->same_s == REPLACE_S || o->unread_s >= (calm ? LOOK_S : 2 * LOOK_S);
    if (due || !calm || o->old_secrets)
        look_at_secret_key(o, d, due);
    if (!due && !first)
        return;
    o->unread_s = 0;
    struct gtm_expiry etcd = gtm_expiry_of(node->etcd.cert, node->etcd.ca);
    o->cert_until_ms[GTM_OUTLOOK_ETCD_CERT] = etcd.cert_ms;
    o->cert_until_ms[GTM_OUTLOOK_ETCD_CA] = etcd.ca_ms;
    o->cert_until_ms[GTM_OUTLOOK_API_CA] =
        node->api.has_listen ? gtm_expiry_of(node->api.cert, node->api.ca).ca_ms : 0;
    o->password_errno = gtm_credentials_errno(node->etcd.password_file);
}

struct node_job {
    struct gtmd *d;
    const char *path; /* d's, which outlives the loop */
    bool survived;    /* the start has read it */
    bool wrong;
    char *why;
};

/* Helper thread. */
static void read_node(void *arg)
{
    struct node_job *job = arg;
    struct gtm_diags diags = {0}, none = {0};
    struct gtm_error err = {0};
    struct gtm_node *node = NULL;
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read(job->path, GTM_NODE_BYTES_MAX, &text, &len, &err) == GTM_OK &&
        (job->survived || gtm_trial_text(GTM_TRIAL_NODE, job->path, text, len, &err) == GTM_OK))
        node = gtm_node_parse(job->path, text, len, &diags);
    else
        gtm_diags_add(&diags, GTM_SEV_ERROR, job->path, 0, 0, "%s", err.text);
    job->why = gtm_diags_move(&diags, &none);
    job->wrong = !node || diags.errors || none.errors;
    gtm_diags_fini(&diags);
    gtm_diags_fini(&none);
    gtm_node_free(node);
    gtm_free(text);
}

static void node_read(void *arg)
{
    struct node_job *job = arg;
    struct gtm_outlook *o = &job->d->outlook;
    o->node_reading = false;
    if (!job->wrong)
        o->node_wrong_ms = 0;
    else if (!o->node_wrong_ms)
        o->node_wrong_ms = gtm_wall_ms(job->d->clock);
    snprintf(o->node_why, sizeof(o->node_why), "%s", job->why ? job->why : "it cannot be read");
    gtm_free(job->why);
    gtm_free(job);
}

/* Only a file that has changed is read: what is in force was right. */
static void look_at_node(struct gtm_outlook *o, struct gtmd *d)
{
    struct stat st;
    if (stat(d->node_path, &st) != 0)
        st = (struct stat){.st_ino = ~(ino_t)errno};
    uint64_t look = ((uint64_t)st.st_ino * PRIME + (uint64_t)st.st_ctim.tv_sec) * PRIME +
                    (uint64_t)st.st_ctim.tv_nsec;
    struct node_job *job =
        look == o->node_seen || o->node_reading ? NULL : gtm_malloc(sizeof(*job));
    if (!job)
        return;
    int64_t changed_ms = (int64_t)st.st_ctim.tv_sec * 1000 + st.st_ctim.tv_nsec / 1000000;
    *job = (struct node_job){
        .d = d, .path = d->node_path, .survived = !o->node_seen && changed_ms <= d->started_ms};
    o->node_reading = gtm_loop_long_sure(d->loop, read_node, node_read, job) == GTM_OK;
    if (o->node_reading)
        o->node_seen = look;
    else
        gtm_free(job);
}

/* A new descriptor gets the lowest free number, so all below it are in use. */
static bool lacks_descriptors(void)
{
    struct rlimit limit;
    int fd = eventfd(0, EFD_CLOEXEC);
    gtm_fs_close(fd);
    return fd < 0 || (!getrlimit(RLIMIT_NOFILE, &limit) && (rlim_t)fd + SPARE_FDS > limit.rlim_cur);
}

static const char *find_lack(const struct gtmd *d)
{
    const struct gtm_outlook *o = &d->outlook;
    if (lacks_descriptors())
        return "it has run out of file descriptors";
    if (!gtm_cluster_saved(d->cluster) || (o->disk_total && !o->disk_free) ||
        access(d->now.node->data_dir, W_OK) != 0)
        return "it cannot write to data_dir";
    return gtm_peers_clock_off_ms(d->peers) ? "its clock is off" : NULL;
}

static void look_for_faults(struct gtm_outlook *o, const struct gtmd *d)
{
    struct gtm_intent_status intent;
    const char *lack = find_lack(d);
    gtm_intent_sync_status(d->intent_sync, &intent);
    if (intent.wanted_rev == intent.served_rev)
        o->behind_s = 0;
    else if (intent.problem[0])
        o->behind_s++;
    if (lack) {
        o->lack = lack;
        o->lack_s = LACK_S;
    } else if (o->lack && --o->lack_s == 0) {
        o->lack = NULL;
    }
}

const char *gtm_outlook_fault(void *ctx)
{
    const struct gtmd *d = ctx;
    if (gtm_kept_revisions(d->now.kept).shunned)
        return "it has reverted a revision";
    return d->outlook.behind_s >= GTM_OUTLOOK_BEHIND_S ? "it cannot load the active revision"
                                                       : d->outlook.lack;
}

void gtm_outlook_second(struct gtmd *d)
{
    struct gtm_outlook *o = &d->outlook;
    uint64_t now_ms = gtm_mono_ms(d->clock);
    look_at_node(o, d);
    look_at_credentials(o, d);
    if (d->cluster && d->phase == GTMD_SERVING)
        look_for_faults(o, d);
    if (now_ms < o->next_ms)
        return;
    o->next_ms = now_ms + LOOK_S * UINT64_C(1000);
    look_at_disk(o, d->now.node->data_dir);
}

struct gtm_json *gtm_outlook_credentials(void *ctx)
{
    const struct gtmd *d = ctx;
    const struct gtm_node *node = d->now.node;
    const struct gtm_outlook *o = &d->outlook;
    const bool has[GTM_OUTLOOK_CERTS] = {[GTM_OUTLOOK_ETCD_CERT] = node->etcd.cert != NULL,
                                         [GTM_OUTLOOK_ETCD_CA] = node->etcd.ca != NULL,
                                         [GTM_OUTLOOK_API_CA] = node->api.has_listen};
    if (!o->next_ms)
        return NULL;
    struct gtm_json *json = gtm_json_object(), *expires = gtm_json_add_object(json, "expires");
    gtm_certificates_list(d, expires);
    for (int i = 0; i < GTM_OUTLOOK_CERTS; i++)
        if (has[i])
            gtm_json_add_i64(expires, gtm_outlook_cert_words[i], o->cert_until_ms[i]);
    gtm_json_add_str(json, "secret_key", node->secret_key ? o->key_id : NULL);
    gtm_json_add_i64(json, "old_secrets", o->old_secrets);
    return json;
}
