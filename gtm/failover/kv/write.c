/* SPDX-License-Identifier: Apache-2.0
 *
 * Put and delete. Each is one transaction that also writes its id, and holds only while that id is
 * not there. So it may be sent any number of times, to any member, through any node. A condition
 * that fails closes the id as well; otherwise a try that is still on its way could succeed after
 * the refusal. Ids expire with etcd leases. See kv_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/kv_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LEASE_S        900
#define LEASE_OLD_MS   240000u /* a new one is fetched */
#define LEASE_LAST_MS  290000u /* not used any more: ids must stay for ten minutes */
#define LEASE_USES     2000u   /* its end deletes them all at once */
#define LEASE_AGAIN_MS 250u
#define ACKS_MS        1000u
#define POLL_MS        15u
#define POLLS_MAX      16u

#define NO_SPACE_HINT                                                                            \
    "the etcd of group %s is out of space, and takes only reads and deletes: delete keys, then " \
    "etcdctl compaction REVISION, etcdctl defrag --cluster and etcdctl alarm disarm; or raise "  \
    "--quota-backend-bytes. Nothing was written"

static const struct etcdc_buf no_end = {NULL, 0};

/* --- leases --- */

static void on_lease(void *arg, const struct etcdc_answer *answer)
{
    struct kv_group *g = arg;
    g->lease.asking = false;
    g->lease.code = answer->code;
    g->lease.failures = answer->code ? g->lease.failures + 1 : 0;
    if (answer->code != ETCDC_OK || answer->header.cluster_id != g->cluster_id)
        return;
    g->lease.id = answer->lease;
    g->lease.granted_ms = g->lease.asked_ms;
    g->lease.uses = 0;
    for (struct kv_call *c = g->calls; c; c = c->next)
        gtm_timer_soon(c->timer, 0);
}

void kv_writes_tick(struct kv_group *g)
{
    uint64_t now_ms = kv_now_ms(g), age_ms = now_ms - g->lease.granted_ms;
    if (age_ms >= LEASE_LAST_MS)
        g->lease.id = 0;
    if (g->lease.asking || now_ms - g->lease.asked_ms < LEASE_AGAIN_MS ||
        (g->lease.id && age_ms < LEASE_OLD_MS && g->lease.uses < LEASE_USES))
        return;
    const struct kv_member *m = kv_pick_member(g, g->lease.failures);
    if (!m || !kv_is_up(m) || m->no_space)
        return;
    g->lease.asked_ms = now_ms;
    g->lease.asking = etcdc_lease_grant(m->client, LEASE_S, on_lease, g) == ETCDC_OK;
}

/* --- acks: all --- */

static bool wants_all(const struct kv_call *c)
{
    return c->req.acks == GTM_KVS_BY_MODE ? c->group->acks_all : c->req.acks == GTM_KVS_ALL;
}

static bool lacks_revision(const struct kv_member *m, int64_t revision)
{
    return !m->is_copy && (m->revision < revision || m->cluster_id != m->group->cluster_id);
}

void kv_write_answer(struct kv_call *c)
{
    struct kv_group *g = c->group;
    struct gtm_json *item = gtm_json_object(), *missing = gtm_json_array();
    struct gtm_buf text = {0};
    for (size_t i = 0; i < g->members_count && wants_all(c); i++) {
        bool first = lacks_revision(&g->members[i], c->committed);
        for (size_t k = 0; k < i && first; k++)
            first = !lacks_revision(&g->members[k], c->committed) ||
                    strcmp(g->members[k].region, g->members[i].region) != 0;
        if (!first)
            continue;
        gtm_buf_addf(&text, "%s%s", text.len ? ", " : "committed, not yet in ",
                     g->members[i].region);
        gtm_json_append_str(missing, g->members[i].region);
    }
    g->late_acks += text.len > 0;
    gtm_json_add_str(item, "key", c->req.key);
    gtm_json_add_i64(item, "revision", c->committed);
    gtm_json_add_str(item, "id", c->req.id);
    gtm_json_add_bool(item, "repeated", c->repeated);
    if (c->req.verb == GTM_KVS_DELETE && c->deleted < 0)
        gtm_json_add_null(item, "deleted");
    else if (c->req.verb == GTM_KVS_DELETE)
        gtm_json_add_bool(item, "deleted", c->deleted > 0);
    gtm_json_add_str(item, "acks", wants_all(c) ? "all" : "majority");
    gtm_json_add(item, "not_yet_in", missing);
    if (!wants_all(c)) /* nobody has checked */
        gtm_json_add_null(gtm_json_without(item, "not_yet_in"), "not_yet_in");
    gtm_json_add_str(item, "text",
                     gtm_json_count(gtm_json_get(item, "not_yet_in")) ? text.data
                     : wants_all(c)                                   ? "committed in all regions"
                                                                      : "committed");
    gtm_buf_fini(&text);
    kv_answer_with(
        c, &(struct gtm_kvs_answer){.text = "",
                                    .item = item,
                                    .key_revision = c->req.verb == GTM_KVS_PUT ? c->committed : 0});
}

static void on_polled(void *arg, const struct etcdc_answer *answer)
{
    struct kv_member *m = arg;
    m->polls--;
    if (answer->code == ETCDC_OK && answer->header.revision > m->revision)
        m->revision = answer->header.revision;
    kv_writes_acked(m->group);
}

/* At once, and once more a moment later: the news of the commit travels beside the first, and an
 * answer that was too early should cost no further round trip. Then one after the other. Each
 * counts for all writes that wait. */
static void poll_member(struct kv_member *m, uint64_t committed_ms)
{
    uint64_t now_ms = kv_now_ms(m->group);
    uint64_t due_ms = now_ms < committed_ms + POLL_MS ? committed_ms : committed_ms + POLL_MS;
    if (m->polls >= POLLS_MAX || (m->polls && m->polled_ms >= due_ms))
        return;
    m->polled_ms = now_ms;
    m->polls += etcdc_range(m->client, etcdc_str(KV_CURSOR_KEY), no_end, 1, 0,
                            ETCDC_SERIALIZABLE | ETCDC_COUNT_ONLY, on_polled, m) == ETCDC_OK;
}

static bool awaits(const struct kv_call *c, const struct kv_member *m)
{
    return wants_all(c) && lacks_revision(m, c->committed) && kv_is_awaited(m);
}

static bool awaits_any(const struct kv_call *c)
{
    for (size_t i = 0; i < c->group->members_count; i++)
        if (awaits(c, &c->group->members[i]))
            return true;
    return false;
}

static void await_acks(struct kv_call *c)
{
    struct kv_group *g = c->group;
    if (!awaits_any(c) || kv_now_ms(g) - c->committed_ms >= ACKS_MS + 2 * kv_longest_trip_ms(g)) {
        kv_write_answer(c);
        return;
    }
    for (size_t i = 0; i < g->members_count; i++)
        if (awaits(c, &g->members[i]))
            poll_member(&g->members[i], c->committed_ms);
    gtm_timer_start(c->timer, POLL_MS);
}

void kv_writes_acked(struct kv_group *g)
{
    for (struct kv_call *c = g->calls; c; c = c->next)
        if (c->committed && !awaits_any(c))
            gtm_timer_soon(c->timer, 0);
}

static void note_committed(struct kv_call *c, struct kv_member *m, int64_t revision)
{
    kv_tries_cancel(c);
    c->committed = revision;
    c->committed_ms = m->polled_ms = kv_now_ms(c->group);
    m->revision = revision > m->revision ? revision : m->revision;
    c->resume = await_acks;
    await_acks(c);
}

/* --- answers --- */

static const struct etcdc_kv *found_key(const struct etcdc_answer *answer, size_t part)
{
    return part < answer->parts_count && answer->parts[part].kvs_count ? answer->parts[part].kvs
                                                                       : NULL;
}

/* The write's id exists already, from this write or from another. */
static void handle_known_id(struct kv_call *c, struct kv_member *m, const struct etcdc_kv *record)
{
    if (kv_compare(record->value, etcdc_str(c->digest)) == 0) {
        c->repeated = !c->own_id && c->tries_count == 1;
        c->deleted = -1;
        note_committed(c, m, record->create_revision);
        return;
    }
    c->ambiguous = false;
    kv_answer(c, GTM_KVS_ID_USED, NULL,
              "the id %s was used for another write: take a new one for each. Nothing was written",
              c->req.id);
}

static void answer_conflict(struct kv_call *c, const struct etcdc_answer *answer)
{
    const struct etcdc_kv *key = found_key(answer, 2);
    struct gtm_json *item = gtm_json_object();
    char is[48] = "is absent";
    if (key)
        snprintf(is, sizeof(is), "has the revision %" PRId64, key->mod_revision);
    gtm_json_add_i64(item, "revision", answer->header.revision);
    gtm_json_add_i64(item, "key_revision", key ? key->mod_revision : 0);
    c->ambiguous = false;
    kv_answer(c, GTM_KVS_DIFFERS, item,
              "%s: the key %s now. Read it, and write with a new id. Nothing was written",
              found_key(answer, 1) ? "the condition did not hold when this id came first"
                                   : "the condition does not hold",
              is);
}

static bool has_condition(const struct kv_call *c)
{
    return c->req.condition != GTM_KVS_ALWAYS;
}

/* May this id come once more, from here or by its owner? */
static bool must_close_id(const struct kv_call *c)
{
    return has_condition(c) && !c->without_id && (!c->own_id || c->tries_count > 1);
}

static void on_looked_up(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    if (answer->code == ETCDC_OK && found_key(answer, 0)) {
        handle_known_id(c, m, found_key(answer, 0));
        return;
    }
    c->ambiguous |= answer->code != ETCDC_OK || c->under_way;
    if (c->req.verb == GTM_KVS_PUT || c->ambiguous) {
        kv_answer(c, GTM_KVS_NO_SPACE, NULL, NO_SPACE_HINT, c->group->name);
        return;
    }
    c->refused = false;
    c->without_id = true;
    c->tries_count = 0;
}

/* The write that fills etcd is made, and refused all the same: its id tells. */
static void look_up_id(struct kv_call *c, struct kv_member *m)
{
    struct kv_key key;
    struct kv_try *t = kv_try_begin(c, m);
    c->refused = true;
    if (t && etcdc_range(m->client, kv_key_set(&key, KV_ID_KEYS, etcdc_str(c->req.id)), no_end, 1,
                         0, 0, on_looked_up, t) == ETCDC_OK)
        return;
    if (t)
        kv_try_end(t, ETCDC_OK, "");
    c->ambiguous = true;
    kv_answer_unavailable(c);
}

static void handle_write_error(struct kv_call *c, struct kv_member *m,
                               const struct etcdc_answer *answer)
{
    switch (answer->code) {
    case ETCDC_E_CONNECT:
    case ETCDC_E_NO_LEADER:
    case ETCDC_E_TOO_MANY:
    /* these two come before the write is sent; later they would be ambiguous */
    case ETCDC_E_TIMEOUT:
    case ETCDC_E_UNAVAILABLE:
        break;
    case ETCDC_E_LEASE_NOT_FOUND:
        c->group->lease.id = 0;
        break;
    case ETCDC_E_NO_SPACE:
        if (!c->refused)
            look_up_id(c, m);
        break;
    case ETCDC_E_TOO_LARGE:
        c->ambiguous |= c->under_way > 0;
        kv_answer(c, GTM_KVS_TOO_LARGE, NULL,
                  "%s: write less, or raise the members' --max-request-bytes", answer->text);
        break;
    case ETCDC_E_AUTH:
    case ETCDC_E_DENIED:
    case ETCDC_E_CORRUPT:
        kv_answer_unavailable(c);
        break;
    default:
        c->ambiguous = true;
    }
}

static void on_written(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    if (answer->code != ETCDC_OK) {
        handle_write_error(c, m, answer);
    } else if (answer->succeeded) {
        c->deleted = answer->parts_count ? answer->parts[0].count : -1;
        note_committed(c, m, answer->header.revision);
    } else if (found_key(answer, 0)) {
        handle_known_id(c, m, found_key(answer, 0));
    } else if (answer->parts_count > 3 || found_key(answer, 1) ||
               (!c->ambiguous && !c->under_way)) {
        answer_conflict(c, answer);
    } /* else the next try closes the id */
}

/* --- tries --- */

static struct etcdc_txn *make_txn(const struct kv_call *c)
{
    struct kv_key id_key, no_key;
    struct etcdc_buf key = etcdc_str(c->req.key);
    struct etcdc_buf id = kv_key_set(&id_key, KV_ID_KEYS, etcdc_str(c->req.id));
    struct etcdc_buf no = kv_key_set(&no_key, KV_CLOSED_KEYS, etcdc_str(c->req.id));
    struct etcdc_txn *txn = etcdc_txn_new();
    if (!txn)
        return NULL;
    etcdc_txn_if(txn, id, ETCDC_CREATE_REVISION, ETCDC_EQUAL, 0);
    etcdc_txn_if(txn, no, ETCDC_CREATE_REVISION, ETCDC_EQUAL, 0);
    if (c->req.condition == GTM_KVS_IF_PRESENT)
        etcdc_txn_if(txn, key, ETCDC_CREATE_REVISION, ETCDC_GREATER, 0);
    else if (has_condition(c))
        etcdc_txn_if(txn, key, ETCDC_MOD_REVISION, ETCDC_EQUAL, c->req.if_revision);
    if (c->req.verb == GTM_KVS_PUT)
        etcdc_txn_put(txn, false, key, etcdc_bytes(c->req.value, c->req.value_len), 0, 0);
    else
        etcdc_txn_delete(txn, false, key, no_end);
    if (!c->without_id)
        etcdc_txn_put(txn, false, id, etcdc_str(c->digest), c->group->lease.id, 0);
    etcdc_txn_range(txn, true, id, no_end, 1);
    etcdc_txn_range(txn, true, no, no_end, 1);
    etcdc_txn_range(txn, true, key, no_end, 1);
    if (must_close_id(c))
        etcdc_txn_put(txn, true, no, no_end, c->group->lease.id, 0);
    return txn;
}

static void try_write(struct kv_call *c)
{
    struct kv_group *g = c->group;
    bool over, due = kv_try_due(c, &over);
    if (over || (c->without_id && c->ambiguous)) {
        kv_answer_unavailable(c);
        return;
    }
    /* Without its id it must not be under way twice. */
    if (!due || c->refused || (c->without_id && c->under_way) || kv_move_advance(g))
        return;
    struct kv_member *m = kv_try_member(c);
    kv_writes_tick(g);
    if (m && !c->without_id && !g->lease.id && (m->no_space || g->lease.code == ETCDC_E_NO_SPACE))
        look_up_id(c, m);
    else if (m && (g->lease.id || c->without_id) && c->under_way + 1 < KV_TRIES_MAX) {
        struct kv_try *t = kv_try_begin(c, m);
        int code = etcdc_commit(m->client, make_txn(c), 0, on_written, t);
        g->lease.uses++;
        if (code != ETCDC_OK)
            kv_try_end(t, code, NULL);
    }
}

void kv_write_begin(struct kv_call *c)
{
    char *what = gtm_asprintf("%d %d %" PRId64 " %zu %s", (int)c->req.verb, (int)c->req.condition,
                              c->req.if_revision, strlen(c->req.key), c->req.key);
    bool good =
        what && gtm_sha256_hex2(what, strlen(what), c->req.value, c->req.value_len, c->digest);
    gtm_free(what);
    c->resume = try_write;
    if (good)
        try_write(c);
    else
        kv_answer(c, GTM_KVS_UNAVAILABLE, NULL, "out of memory. Nothing was written");
}
