/* SPDX-License-Identifier: Apache-2.0
 *
 * Invitations in the store. See joins.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/sha.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins_int.h"
#include "gtm/model/audit.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>
#include <string.h>

#define PREFIX    "invitation/"
#define KEY_BYTES (sizeof(PREFIX) + GTM_SHA256_HEX_BYTES)
#define OPEN_MAX  64
#define KEPT_MS   INT64_C(86400000) /* after its expiry */

static int64_t now_of(const struct gtm_joins *joins)
{
    return gtm_wall_ms(joins->host->common);
}

static int64_t time_in(const struct gtm_store_entry *entry, const char *key)
{
    return gtm_doc_number(entry->value, entry->value_len, key);
}

struct counting {
    int64_t now_ms; /* 0 = all count */
    size_t count;
};

static int count_one(void *arg, const struct gtm_store_entry *entry)
{
    struct counting *c = arg;
    c->count +=
        !c->now_ms || (time_in(entry, "expires_ms") > c->now_ms && !time_in(entry, "used_ms"));
    return 0;
}

size_t joins__count(const struct gtm_joins *joins, bool open_only)
{
    struct counting c = {.now_ms = open_only ? now_of(joins) : 0};
    (void)!gtm_store_list(joins->host->store, PREFIX, count_one, &c);
    return c.count;
}

static struct gtm_json *new_doc(const char *host, int64_t expires_ms)
{
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_i64(doc, "v", 1);
    gtm_json_add_str(doc, "host", host);
    gtm_json_add_i64(doc, "expires_ms", expires_ms);
    return doc;
}

static struct gtm_json *emptied(const struct gtm_json *doc)
{
    return new_doc(gtm_json_str(doc, "host", ""), gtm_json_i64(doc, "expires_ms", 0));
}

/* `member` is copied too, unless it is NULL. */
static struct gtm_json *answer_of(const struct gtm_json *doc, const char *member,
                                  struct gtm_error *err)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "host", gtm_json_str(doc, "host", ""));
    gtm_json_add_time(item, "expires", gtm_json_i64(doc, "expires_ms", 0));
    if (member)
        gtm_json_add_str(item, member, gtm_json_str(doc, member, ""));
    if (!item)
        gtm_error_nomem(err);
    return item;
}

/* Returns the item, or frees it. */
static struct gtm_json *commit(struct gtm_joins *joins, const struct gtm_doc_write *write,
                               struct gtm_json *item, gtm_store_done_fn *done, void *arg,
                               struct gtm_error *err)
{
    int rc = item && done ? gtm_doc_commit(joins->host->store, write, done, arg) : GTM_OK;
    if (rc == GTM_OK)
        return item;
    gtm_error_set(err, rc, "nothing was changed, because etcd cannot be written to: %s",
                  gtm_err_text(rc));
    gtm_json_free(item);
    return NULL;
}

struct gtm_json *gtm_joins_invite(struct gtm_joins *joins, const struct gtm_invitation *invitation,
                                  gtm_store_done_fn *done, void *arg, struct gtm_error *err)
{
    char key[KEY_BYTES], subject[GTM_NAME_MAX + 8];
    if (joins__count(joins, true) >= OPEN_MAX) {
        gtm_error_set(
            err, GTM_ELIMIT,
            "the cluster has %d unused join tokens, and takes no more until one is used or expires",
            OPEN_MAX);
        return NULL;
    }
    snprintf(key, sizeof(key), PREFIX "%s", invitation->id);
    snprintf(subject, sizeof(subject), "host/%s", invitation->host);
    struct gtm_json *doc = new_doc(invitation->host, now_of(joins) + invitation->lasts_ms);
    gtm_json_add_str(doc, "preview", invitation->preview);
    gtm_json_add_str(doc, "content", invitation->content);
    const struct gtm_audit_entry entry = {.time_ms = now_of(joins),
                                          .who = invitation->who,
                                          .role = invitation->role,
                                          .node = joins->host->now->node->name,
                                          .verb = "node invite",
                                          .subject = subject,
                                          .why = invitation->reason};
    const struct gtm_doc_write write = {
        .key = key, .json = doc, .expect = GTM_STORE_ABSENT, .audit = &entry};
    struct gtm_json *item = commit(joins, &write, answer_of(doc, NULL, err), done, arg, err);
    gtm_json_free(doc);
    if (item && done)
        joins->opts.expect_guests(joins->opts.ctx, 60000);
    return item;
}

/* New, or NULL with err. */
static struct gtm_json *read_open(const struct gtm_joins *joins, const char *id,
                                  char ret_key[KEY_BYTES], int64_t *ret_revision,
                                  struct gtm_error *err)
{
    char time[GTM_TIME_TEXT_BYTES], node[GTM_NAME_MAX + 8];
    snprintf(ret_key, KEY_BYTES, PREFIX "%s", id);
    struct gtm_json *doc =
        gtm_sha256_ok(id) ? gtm_doc_read(joins->host->store, ret_key, ret_revision) : NULL;
    int64_t used_ms = gtm_json_i64(doc, "used_ms", 0),
            expires_ms = gtm_json_i64(doc, "expires_ms", 0);
    snprintf(node, sizeof(node), GTM_HOST_NODE_PREFIX "%s", gtm_json_str(doc, "host", ""));
    if (!doc)
        gtm_error_set(err, GTM_ENOTFOUND, "this node does not know that join token");
    else if (gtm_roster_is_removed(joins->host->store, node))
        gtm_error_set(err, GTM_EDENIED, "the join token is for a host that has been removed");
    else if (used_ms)
        gtm_error_set(err, GTM_EDENIED, "the join token was already used at %s",
                      gtm_time_format(used_ms, time));
    else if (expires_ms <= now_of(joins) || !gtm_json_get(doc, "content"))
        gtm_error_set(err, GTM_EDENIED, "the join token has expired at %s",
                      gtm_time_format(expires_ms, time));
    else
        return doc;
    gtm_json_free(doc);
    return NULL;
}

struct gtm_json *gtm_joins_preview(const struct gtm_joins *joins, const char *id,
                                   struct gtm_error *err)
{
    char key[KEY_BYTES];
    struct gtm_json *doc = read_open(joins, id, key, NULL, err);
    struct gtm_json *item = doc ? answer_of(doc, "preview", err) : NULL;
    gtm_json_free(doc);
    return item;
}

struct gtm_json *gtm_joins_use(struct gtm_joins *joins, const char *proof, gtm_store_done_fn *done,
                               void *arg, struct gtm_error *err)
{
    char id[GTM_SHA256_HEX_BYTES], key[KEY_BYTES], subject[GTM_NAME_MAX + 8];
    int64_t revision = GTM_STORE_ABSENT;
    if (!gtm_sha256_hex(proof, strlen(proof), id)) {
        gtm_error_nomem(err);
        return NULL;
    }
    struct gtm_json *doc = read_open(joins, id, key, &revision, err);
    if (!doc)
        return NULL;
    struct gtm_json *used = emptied(doc);
    gtm_json_add_i64(used, "used_ms", now_of(joins));
    snprintf(subject, sizeof(subject), "host/%s", gtm_json_str(doc, "host", ""));
    const struct gtm_audit_entry entry = {.time_ms = now_of(joins),
                                          .who = subject,
                                          .role = "token",
                                          .node = joins->host->now->node->name,
                                          .verb = "join",
                                          .subject = subject};
    const struct gtm_doc_write write = {
        .key = key, .json = used, .expect = revision, .audit = &entry};
    struct gtm_json *item =
        commit(joins, &write, answer_of(doc, done ? "content" : NULL, err), done, arg, err);
    gtm_json_free(used);
    gtm_json_free(doc);
    return item;
}

/* --- cleaning up --- */

static int empty_if_expired(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_joins *joins = arg;
    if (time_in(entry, "expires_ms") > now_of(joins) || gtm_docs_busy(&joins->docs, entry->key))
        return 0;
    struct gtm_json *doc = gtm_doc_read(joins->host->store, entry->key, NULL);
    struct gtm_json *rest = gtm_json_get(doc, "content") ? emptied(doc) : NULL;
    if (rest)
        gtm_docs_write(
            &joins->docs,
            &(struct gtm_doc_write){.key = entry->key, .json = rest, .expect = entry->revision},
            NULL, NULL);
    gtm_json_free(rest);
    gtm_json_free(doc);
    return 0;
}

static bool stays(void *ctx, const struct gtm_store_entry *entry)
{
    return time_in(entry, "expires_ms") > now_of(ctx) - KEPT_MS;
}

void joins__tidy(struct gtm_joins *joins)
{
    (void)!gtm_store_list(joins->host->store, PREFIX, empty_if_expired, joins);
    gtm_docs_sweep(&joins->docs,
                   &(struct gtm_docs_sweep){.prefix = PREFIX, .stays = stays, .ctx = joins});
}
