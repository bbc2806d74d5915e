/* SPDX-License-Identifier: Apache-2.0
 *
 * The question whose store etcd has, and how far: a read by quorum of each of a few keys. See
 * identity.h for what is made of it, and store_etcd_link.c for what follows.
 *
 * The marks come first and store/id last, so that what is known of them when the question begins is
 * in a store that is ours, whatever is written meanwhile. Whoever knows none asks for store/id
 * only.
 */
#include "gtm/coord/store_etcd_int.h"

#include "gtm/base/json.h"
#include "gtm/base/num.h"
#include "gtm/coord/docs.h"
#include "gtm/model/audit.h"

#include <string.h>

#define VIEW_KEY "view/rev"

/* The view's number; 0: it cannot be read, which says nothing. */
static int64_t view_of(const char *text, size_t len)
{
    return gtm_max(gtm_doc_number(text, len, "rev"), 0);
}

void etcd__marks_of(const char *key, const char *text, size_t len, struct coord__marks *marks)
{
    struct gtm_audit_head head;
    if (strcmp(key, VIEW_KEY) == 0)
        marks->view = view_of(text, len);
    if (strcmp(key, GTM_AUDIT_HEAD) != 0 || gtm_audit_head_parse(text, len, &head, NULL) != GTM_OK)
        return;
    marks->audit = head.seq;
    memcpy(marks->audit_hash, head.hash, sizeof(marks->audit_hash));
}

struct coord__marks etcd__marks(const struct etcd__store *store)
{
    static const char *const keys[] = {GTM_AUDIT_HEAD, VIEW_KEY};
    struct coord__marks marks = {0};
    struct gtm_store_entry entry;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (coord__mirror_get(&store->mirror, keys[i], &entry) == GTM_OK)
            etcd__marks_of(keys[i], entry.value, entry.value_len, &marks);
    return marks;
}

static void ask(struct etcd__store *store, const char *key, etcdc_done_fn *done)
{
    char full[COORD__KEY_BYTES];
    int rc =
        etcdc_range(store->client, etcd__key(key, full), etcdc_bytes("", 0), 1, 0, 0, done, store);
    if (rc == ETCDC_OK)
        return;
    store->question.asking = false;
    etcd__told(store, &(struct etcdc_answer){.code = rc, .text = "", .endpoint = ""});
}

/* An answer that failed ends the question. False: it goes on. */
static bool is_over(struct etcd__store *store, const struct etcdc_answer *answer)
{
    if (answer->code == ETCDC_OK)
        return false;
    store->question.asking = false;
    etcd__told(store, answer);
    return true;
}

static void on_id(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__store *store = arg;
    struct etcd__question *q = &store->question;
    if (is_over(store, answer))
        return;
    const struct etcdc_kv *kv = etcd__kv(answer);
    q->asking = false;
    q->found.cluster_id = answer->header.cluster_id;
    q->found.revision = answer->header.revision;
    q->found.term = answer->header.raft_term;
    q->err = (struct gtm_error){0};
    q->code =
        coord__identity_parse(kv ? kv->value.p : NULL, kv ? kv->value.n : 0, &q->found, &q->err);
    if (kv && q->code == GTM_OK && q->found.epoch > q->known.epoch) {
        struct gtm_json *json = gtm_json_parse(kv->value.p, kv->value.n, NULL);
        gtm_store_forebears_parse(json, &q->before);
        gtm_json_free(json);
    }
    etcd__told(store, answer);
}

static void on_view(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__store *store = arg;
    struct etcd__question *q = &store->question;
    if (is_over(store, answer))
        return;
    const struct etcdc_kv *kv = etcd__kv(answer);
    int64_t view = kv ? view_of(kv->value.p, kv->value.n) : 0;
    q->found.marks.view = kv && !view ? q->known.marks.view : view;
    ask(store, GTM_STORE_ID_KEY, on_id);
}

/* The entry that this node knows as the last, in a chain that has grown since. */
static void on_entry(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__store *store = arg;
    struct coord__marks *found = &store->question.found.marks;
    if (is_over(store, answer))
        return;
    const struct etcdc_kv *kv = etcd__kv(answer);
    struct gtm_json *json = kv ? gtm_json_parse(kv->value.p, kv->value.n, NULL) : NULL;
    const char *hash = gtm_json_str(json, "hash", "");
    if (strlen(hash) < sizeof(found->audit_hash))
        memcpy(found->audit_hash, hash, strlen(hash) + 1);
    gtm_json_free(json);
    ask(store, VIEW_KEY, on_view);
}

static void on_head(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__store *store = arg;
    struct etcd__question *q = &store->question;
    struct gtm_audit_head head = {0};
    if (is_over(store, answer))
        return;
    const struct etcdc_kv *kv = etcd__kv(answer);
    if (answer->header.cluster_id != q->known.cluster_id) {
        ask(store, GTM_STORE_ID_KEY, on_id);
        return;
    }
    /* A head that cannot be read says nothing. */
    if (kv && gtm_audit_head_parse(kv->value.p, kv->value.n, &head, NULL) != GTM_OK)
        head = (struct gtm_audit_head){.seq = q->known.marks.audit, .first = INT64_MAX};
    q->found.marks.audit = head.seq;
    if (head.seq == q->known.marks.audit)
        memcpy(q->found.marks.audit_hash, head.hash, sizeof(head.hash));
    char key[GTM_AUDIT_KEY_BYTES];
    gtm_audit_key(q->known.marks.audit, key);
    if (head.seq > q->known.marks.audit && head.first <= q->known.marks.audit)
        ask(store, key, on_entry);
    else
        ask(store, VIEW_KEY, on_view);
}

void etcd__question(struct etcd__store *store)
{
    struct etcd__question *q = &store->question;
    *q = (struct etcd__question){.asking = true, .known = store->known};
    q->known.marks = etcd__marks(store);
    if (q->known.marks.audit)
        ask(store, GTM_AUDIT_HEAD, on_head);
    else if (q->known.marks.view)
        ask(store, VIEW_KEY, on_view);
    else
        ask(store, GTM_STORE_ID_KEY, on_id);
}
