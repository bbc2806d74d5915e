/* SPDX-License-Identifier: Apache-2.0
 *
 * Records in the store: following them, writing them, and putting back what it has lost. See
 * keyring_int.h.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/coord/store_file.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>
#include <string.h>

#define RECORD_ENDING "/keys"
#define SECRETS       GTM_SECRET_PREFIX KEYRING__SECRET_NAME
#define PROBE_MS      2000

struct names {
    char record[KEYRING__KEY_BYTES], secret[KEYRING__KEY_BYTES];
};

static void name_keys(const char *zone, struct names *ret)
{
    snprintf(ret->record, sizeof(ret->record), KEYRING__ZONE_PREFIX "%s" RECORD_ENDING, zone);
    snprintf(ret->secret, sizeof(ret->secret), SECRETS "%s", zone);
}

static bool zone_of(const char *key, char ret[KEYRING__KEY_BYTES])
{
    size_t len = strlen(key), head = strlen(KEYRING__ZONE_PREFIX), tail = strlen(RECORD_ENDING);
    if (strncmp(key, SECRETS, strlen(SECRETS)) == 0)
        snprintf(ret, KEYRING__KEY_BYTES, "%s", key + strlen(SECRETS));
    else if (len > head + tail && strncmp(key, KEYRING__ZONE_PREFIX, head) == 0 &&
             strcmp(key + len - tail, RECORD_ENDING) == 0)
        snprintf(ret, KEYRING__KEY_BYTES, "%.*s", (int)(len - head - tail), key + head);
    else
        return false;
    return true;
}

bool keyring__store_fresh(const struct gtm_keyring *k)
{
    return k->parts.store && (!k->parts.in_cluster || gtm_store_etcd_linked_ms(k->parts.store) > 0);
}

/* --- following --- */

static void judge(struct keyring__zone *z, enum keyring__stored stored, const char *lacks)
{
    z->stored = stored;
    z->lacks = lacks;
    z->apart = z->held = false;
}

/* A key in use leaves by steps that name servers see. One that is simply gone may have left on
 * another way: that of a node which was standalone for a while, or in a copy of this cluster. */
static const uint8_t *key_that_vanishes(const struct keyring__record *ours,
                                        const struct policy_keyroll *next)
{
    const struct policy_keyroll *roll = &ours->roll;
    if (!ours->begun || policy_keyroll_wants_no_ds(roll))
        return NULL;
    for (size_t i = 0; i < roll->keys_count; i++) {
        const struct policy_keyroll_key *key = &roll->keys[i];
        bool may_leave = key->part == POLICY_KEYROLL_GOES ? roll->phase >= POLICY_KEYROLL_SWITCHING
                         : key->part == POLICY_KEYROLL_COMES
                             ? roll->phase < POLICY_KEYROLL_SWITCHING
                             : false;
        if (!may_leave && !keyring__has_key(next, key->ds))
            return key->ds;
    }
    return NULL;
}

static void keep_what_vanishes(struct gtm_keyring *k, struct keyring__zone *z,
                               const struct keyring__record *theirs)
{
    char text[256];
    const struct keyring__record *ours = z->record;
    if (!k->parts.in_cluster || !ours || !ours->secret ||
        (!policy_keyroll_signs(&theirs->roll) && theirs->roll.step == ours->roll.step + 1))
        return; /* the last: an order has dropped them */
    const uint8_t *ds = key_that_vanishes(ours, &theirs->roll);
    if (!ds)
        return;
    snprintf(text, sizeof(text),
             "the newer record in etcd lacks key %u, which was in use here; this node follows "
             "etcd, and sets its own file in data_dir/keys aside",
             policy_keyroll_tag(ds));
    z->keep_file = true;
    keyring__mended(k, z, text);
}

/* Takes theirs, which is newer, or the same but for its secret. */
static void take(struct gtm_keyring *k, struct keyring__zone *z, struct keyring__record *theirs,
                 const char *secret)
{
    const struct keyring__record *ours = z->record;
    bool fits = keyring__secret_fits(theirs, secret), plain = false;
    if (!fits) {
        secret = ours && theirs->secret_sum[0] ? ours->secret : NULL;
        plain = ours && ours->plain;
    }
    if (!keyring__record_set_secret(theirs, secret, plain)) {
        keyring__record_free(theirs);
        z->followed = false;
        return;
    }
    keep_what_vanishes(k, z, theirs);
    keyring__adopt(k, z, theirs);
    if (!k->parts.in_cluster && !z->record->fits)
        keyring__read_again(k, z); /* the process before this one may have written it */
}

/* Takes theirs. */
static void compare(struct gtm_keyring *k, struct keyring__zone *z, struct keyring__record *theirs,
                    const char *secret)
{
    const struct keyring__record *ours = z->record;
    bool kin = ours && strcmp(ours->origin, theirs->origin) == 0;
    bool same = kin && strcmp(ours->text, theirs->text) == 0;
    bool has_secret = keyring__secret_fits(theirs, secret);
    int order = kin ? keyring__record_compare(theirs, ours) : 1;
    judge(z, KEYRING__SAME, NULL);
    if (ours && !kin && keyring__signs(z) && ours->secret) {
        /* A standalone node's store only echoes its files. */
        judge(z, k->parts.in_cluster ? KEYRING__FOREIGN : KEYRING__BEHIND, "had other keys");
    } else if (order < 0) {
        judge(z, KEYRING__BEHIND, "had an earlier record of its keys");
        z->apart = k->parts.in_cluster && (ours->plain || !keyring__signs(z)) &&
                   (ours->roll.step > theirs->roll.step || key_that_vanishes(theirs, &ours->roll));
    } else if (!same || (has_secret && !ours->fits)) {
        z->keep_file |= order == 0 && !same;
        take(k, z, theirs, secret);
        theirs = NULL;
    }
    if (z->stored == KEYRING__SAME && k->parts.in_cluster && !has_secret)
        judge(z, KEYRING__BEHIND, "had lost its private keys");
    keyring__record_free(theirs);
}

struct keyring__zone *keyring__follow(struct gtm_keyring *k, const char *zone)
{
    struct keyring__zone *z = keyring__zone(k, zone, false);
    struct gtm_store_entry record, secret;
    struct gtm_error err = {0};
    struct names names;
    if (!k->parts.store)
        return z;
    name_keys(zone, &names);
    if (gtm_store_get(k->parts.store, names.record, &record) != GTM_OK)
        record = (struct gtm_store_entry){0};
    if (!z && (!record.value || !(z = keyring__zone(k, zone, true))))
        return NULL;
    if (gtm_store_get(k->parts.store, names.secret, &secret) != GTM_OK)
        secret = (struct gtm_store_entry){0};
    if (z->followed && z->record_revision == record.revision &&
        z->secret_revision == secret.revision)
        return z;
    z->record_revision = record.revision;
    z->secret_revision = secret.revision;
    z->followed = k->report_stale = true;
    struct keyring__record *theirs =
        record.value ? keyring__record_parse(zone, record.value, record.value_len, &err) : NULL;
    if (theirs)
        compare(k, z, theirs, secret.value);
    else if (err.code == GTM_EUNSUPPORTED)
        judge(z, KEYRING__LATER, NULL);
    else if (err.code == GTM_ENOMEM)
        z->followed = false;
    else
        judge(z, KEYRING__BEHIND,
              record.value ? "had a damaged record of its keys" : "had lost its keys");
    keyring__soon(k);
    return z;
}

static void on_keys(void *arg, const struct gtm_store_entry *entry)
{
    char zone[KEYRING__KEY_BYTES];
    if (zone_of(entry->key, zone))
        keyring__follow(arg, zone);
}

static int on_listed(void *arg, const struct gtm_store_entry *entry)
{
    on_keys(arg, entry);
    return 0;
}

static void on_node(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_keyring *k = arg;
    (void)entry;
    k->roster_stale = true;
}

static void on_report(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_keyring *k = arg;
    const char *own = k->opts.now->node->name, *node = entry->key + strlen(KEYRING__SIGNED_PREFIX);
    k->roster_stale = true;
    k->report_stale |= strncmp(node, own, strlen(own)) == 0;
    keyring__soon(k);
}

int keyring__watch(struct gtm_keyring *k)
{
    struct gtm_store *store = k->parts.store;
    k->watches[0] = gtm_store_watch(store, KEYRING__ZONE_PREFIX, on_keys, k);
    k->watches[1] = gtm_store_watch(store, SECRETS, on_keys, k);
    k->watches[2] = gtm_store_watch(store, KEYRING__SIGNED_PREFIX, on_report, k);
    k->watches[3] = gtm_store_watch(store, "node/", on_node, k);
    if (!k->watches[0] || !k->watches[1] || !k->watches[2] || !k->watches[3])
        return GTM_ENOMEM;
    return gtm_store_list(store, KEYRING__ZONE_PREFIX, on_listed, k);
}

/* --- writing --- */

static void describe(const struct keyring__record *record, struct gtm_buf *out)
{
    const struct policy_keyroll *roll = &record->roll;
    gtm_buf_addf(out, "{\"state\":\"%s\",\"step\":%llu,\"keys\":[",
                 policy_keyroll_phase_words[roll->phase], (unsigned long long)roll->step);
    for (size_t i = 0; i < roll->keys_count; i++)
        gtm_buf_addf(out, "%s%u", i ? "," : "", policy_keyroll_tag(roll->keys[i].ds));
    gtm_buf_adds(out, "]}");
}

static int commit_audited(const struct keyring__write *w, const struct keyring__record *next,
                          const struct gtm_store_change *changes, size_t count,
                          gtm_store_done_fn *done, void *arg)
{
    const struct gtm_keyring *k = w->keyring;
    struct gtm_buf before = {0}, after = {0};
    char subject[KEYRING__KEY_BYTES];
    snprintf(subject, sizeof(subject), KEYRING__ZONE_PREFIX "%s", w->zone->name);
    if (w->zone->record)
        describe(w->zone->record, &before);
    describe(next, &after);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(k->opts.clock),
                                          .who = w->who,
                                          .role = w->role,
                                          .node = k->opts.now->node->name,
                                          .verb = w->verb,
                                          .subject = subject,
                                          .why = w->why,
                                          .before = before.data,
                                          .after = after.data};
    int rc = gtm_audit_commit(k->parts.store, &entry, changes, count, done, arg);
    gtm_buf_fini(&before);
    gtm_buf_fini(&after);
    return rc;
}

/* More zones than may be signed here can come by their files; they must not fill the store. */
static bool has_room(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    struct gtm_store_status status;
    gtm_store_status(k->parts.store, &status);
    return k->parts.in_cluster || z->record_revision || k->zones_count <= KEYRING__ALONE_MAX ||
           status.keys < GTM_STORE_FILE_KEYS_MAX / 2;
}

/* Both keys as they were seen. A secret in the clear never goes there. */
static int commit(const struct keyring__write *w, const struct keyring__record *next,
                  gtm_store_done_fn *done, void *arg)
{
    const struct gtm_keyring *k = w->keyring;
    const struct keyring__zone *z = w->zone;
    struct gtm_store_entry stored;
    struct names names;
    name_keys(z->name, &names);
    struct gtm_store_change changes[3] = {
        {GTM_STORE_PUT, names.record, next->text, strlen(next->text), z->record_revision, false},
        {GTM_STORE_CHECK, names.secret, NULL, 0, z->secret_revision, false}};
    bool there = gtm_store_get(k->parts.store, names.secret, &stored) == GTM_OK;
    if (!next->secret_sum[0]) {
        changes[1].kind = GTM_STORE_DELETE;
    } else if (k->parts.in_cluster && !next->plain && next->fits &&
               (!there || strcmp(stored.value, next->secret) != 0)) {
        changes[1].kind = GTM_STORE_PUT;
        changes[1].value = next->secret;
        changes[1].value_len = strlen(next->secret);
    }
    if (w->as_leader && k->parts.lead.guard(k->parts.lead.ctx, &changes[2]) != GTM_OK)
        return GTM_ECONFLICT;
    size_t count = !has_room(k, z) ? 0 : w->as_leader ? 3 : 2;
    if (w->verb)
        return commit_audited(w, next, changes, count, done, arg);
    return count ? gtm_store_commit(k->parts.store, changes, count, done, arg) : GTM_ELIMIT;
}

static void end_write(struct keyring__write *w, const struct gtm_error *err)
{
    struct gtm_keyring *k = w->keyring;
    struct keyring__zone *z = w->zone;
    z->writing = NULL;
    k->writes--;
    z->write_after_ms =
        err->code ? keyring__now_ms(k) + gtm_backoff_ms(500, 30000, z->write_failures, gtm_chance())
                  : 0;
    z->write_failures = err->code ? z->write_failures + 1 : 0;
    if (err->code && err->code != GTM_ECONFLICT && z->write_failures == 1)
        gtm_log(GTM_LOG_WARN, "keyring", "the record of a zone's keys was not written",
                gtm_kv_str("zone", z->name), gtm_kv_str("error", err->text));
    if (w->done)
        w->done(w->arg, err);
    keyring__record_free(w->record);
    gtm_free(w);
    keyring__soon(k);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct gtm_error err = {0};
    if (result->code)
        gtm_error_set(&err, result->code, "%s",
                      result->err && result->err->text[0] ? result->err->text
                                                          : gtm_err_text(result->code));
    end_write(arg, &err);
}

/* The file is what counts; a record that the store missed is put back. */
static void on_echoed(void *arg, const struct gtm_store_result *result)
{
    struct keyring__write *w = arg;
    if (result->code)
        gtm_log(GTM_LOG_WARN, "keyring", "a change of keys is active, but not in the audit chain",
                gtm_kv_str("zone", w->zone->name), gtm_kv_str("error", gtm_err_text(result->code)));
    w->zone->followed = false;
    end_write(w, &(struct gtm_error){0});
}

void keyring__filed(struct keyring__zone *z, const struct gtm_error *err)
{
    struct keyring__write *w = z->writing;
    if (err->code) {
        end_write(w, err);
        return;
    }
    bool echoes = w->keyring->parts.store && (w->verb || has_room(w->keyring, z));
    int rc = echoes ? commit(w, w->record, on_echoed, w) : GTM_OK;
    keyring__adopt(w->keyring, z, w->record);
    w->record = NULL;
    z->unsaved = false;
    if (rc || !echoes)
        on_echoed(w, &(struct gtm_store_result){.code = rc});
}

static struct keyring__write *begin_write(const struct keyring__write *write, bool on_its_way)
{
    struct keyring__write *w = gtm_memdup(write, sizeof(*write));
    if (!w) {
        keyring__record_free(write->record);
        if (write->done)
            write->done(write->arg,
                        &(struct gtm_error){.code = GTM_ENOMEM, .text = "out of memory"});
        return NULL;
    }
    w->on_its_way = on_its_way;
    w->zone->writing = w;
    w->keyring->writes++;
    return w;
}

static void send_write(struct keyring__write *w, const struct keyring__record *record)
{
    int rc = commit(w, record, on_committed, w);
    if (rc)
        on_committed(w, &(struct gtm_store_result){.code = rc});
}

void keyring__write(const struct keyring__write *write)
{
    struct gtm_keyring *k = write->keyring;
    struct keyring__write *w = begin_write(write, k->parts.in_cluster);
    if (w && k->parts.in_cluster)
        send_write(w, w->record);
    else
        keyring__soon(k); /* keyring__save finds it */
}

/* --- putting back --- */

static void on_put_back(void *arg, const struct gtm_error *err)
{
    struct gtm_keyring *k = arg;
    k->put_back += !err->code;
}

/* What it sealed would be lost when it is given the secret_key of the others. */
static bool is_odd_one_out(struct gtm_keyring *k)
{
    const char *name;
    void *value;
    bool others = false;
    keyring__read_roster(k);
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        const struct keyring__server *server = value;
        if (!server->here || !server->secret_key[0] || strcmp(name, k->opts.now->node->name) == 0)
            continue;
        if (strcmp(server->secret_key, k->secret_key.id) == 0)
            return false;
        others = true;
    }
    return others && k->secret_key.id[0];
}

/* Then the store has lost nothing: it is this node that went on alone. */
static bool others_sign_by_the_store(struct gtm_keyring *k, const struct keyring__zone *z)
{
    const char *name;
    void *value;
    keyring__read_roster(k);
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);)
        if (strcmp(name, k->opts.now->node->name) != 0 && keyring__word_of(k, value, z).step > 0)
            return true;
    return k->roster_stale;
}

/* Any node does: the leader may be one that never had them. */
void keyring__put_back(struct gtm_keyring *k, struct keyring__zone *z)
{
    struct keyring__write write = {.keyring = k, .zone = z, .done = on_put_back, .arg = k};
    struct gtm_error err = {0};
    char text[160];
    if (!z->record || !has_room(k, z) || (!z->record->fits && !keyring__needs_secret(k, z)))
        return;
    z->held = z->apart && others_sign_by_the_store(k, z);
    if (z->held)
        return;
    if (k->parts.in_cluster && z->record->plain && is_odd_one_out(k)) {
        keyring__set_text(&z->save_error,
                          "this node has another secret_key than the other name servers, which "
                          "could not open them; give it theirs, and restart it");
        return;
    }
    /* It was a standalone node; or no copy of the secret is left, but the keys are. */
    if (k->parts.in_cluster && (z->record->plain || !z->record->fits)) {
        write.record = keyring__compose(
            k, z, &(struct keyring__change){.roll = z->record->roll, .begun = z->record->begun},
            &err);
        keyring__set_text(&z->save_error, write.record ? NULL : err.text);
        if (!write.record)
            return;
    } else if (k->parts.in_cluster && z->write_failures == 0) {
        snprintf(text, sizeof(text), "etcd %s; this node kept its own, and puts them back",
                 z->lacks);
        keyring__mended(k, z, text);
    }
    struct keyring__write *w = begin_write(&write, true);
    if (w)
        send_write(w, w->record ? w->record : z->record);
}

/* The copy of the store passes over what is no JSON, and no guard holds against that. Once it is
 * deleted, the nodes put back what they have. */
static void on_probed(void *arg, const struct gtm_store_fetched *fetched)
{
    struct gtm_keyring *k = arg;
    k->probing = false;
    if (fetched->code || fetched->count != 1 || !k->parts.store)
        return;
    const struct gtm_store_entry *entry = fetched->entries;
    struct gtm_error err = {0};
    struct gtm_json *root = gtm_json_parse(entry->value, entry->value_len, &err);
    const struct gtm_doc_write write = {
        .key = entry->key, .remove = true, .expect = entry->revision};
    if (!root && err.code != GTM_ENOMEM &&
        gtm_doc_commit(k->parts.store, &write, NULL, NULL) == GTM_OK)
        gtm_log(GTM_LOG_WARN, "keyring", "a value that is not JSON is removed from etcd",
                gtm_kv_str("key", entry->key));
    gtm_json_free(root);
}

void keyring__probe(struct gtm_keyring *k)
{
    struct gtm_store_etcd_info info;
    char zone[KEYRING__KEY_BYTES];
    struct names names;
    if (!k->parts.in_cluster || k->probing || keyring__now_ms(k) < k->probed_ms + PROBE_MS)
        return;
    gtm_store_etcd_info(k->parts.store, &info);
    if (info.alien == 0)
        return;
    const struct keyring__zone *z =
        zone_of(info.alien_key, zone) ? gtm_map_get(k->by_name, zone) : NULL;
    const char *key = (z && z->record) || strncmp(info.alien_key, KEYRING__SIGNED_PREFIX,
                                                  strlen(KEYRING__SIGNED_PREFIX)) == 0
                          ? info.alien_key
                          : NULL;
    /* Only one of them is named; the others show by writes that fail. */
    for (size_t i = 0; !key && i < k->zones_count; i++)
        if (k->zones[i]->record && k->zones[i]->write_failures > 0) {
            name_keys(k->zones[i]->name, &names);
            key = gtm_chance() & 1 ? names.record : names.secret;
        }
    k->probed_ms = keyring__now_ms(k);
    k->probing = key && gtm_store_fetch(k->parts.store, key, NULL, 1, on_probed, k) == GTM_OK;
}
