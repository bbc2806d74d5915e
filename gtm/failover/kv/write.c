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

static const struct etcdc_buf alone = {NULL, 0};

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
    const struct kv_member *m = kv_pick(g, g->lease.failures);
    if (!m || !kv_up(m) || m->no_space)
        return;
    g->lease.asked_ms = now_ms;
    g->lease.asking = etcdc_lease_grant(m->calls, LEASE_S, on_lease, g) == ETCDC_OK;
}

/* --- acks: all --- */

static bool wants_all(const struct kv_call *c)
{
    return c->ask.acks == GTM_KVS_BY_MODE ? c->group->acks_all : c->ask.acks == GTM_KVS_ALL;
}

static bool lacks(const struct kv_member *m, int64_t revision)
{
    return !m->is_copy && (m->revision < revision || m->cluster_id != m->group->cluster_id);
}

void kv_write_answer(struct kv_call *c)
{
    struct kv_group *g = c->group;
    struct gtm_json *item = gtm_json_object(), *missing = gtm_json_array();
    struct gtm_buf text = {0};
    for (size_t i = 0; i < g->members_count && wants_all(c); i++) {
        bool first = lacks(&g->members[i], c->committed);
        for (size_t k = 0; k < i && first; k++)
            first = !lacks(&g->members[k], c->committed) ||
                    strcmp(g->members[k].region, g->members[i].region) != 0;
        if (!first)
            continue;
        gtm_buf_addf(&text, "%s%s", text.len ? ", " : "committed, not yet in ",
                     g->members[i].region);
        gtm_json_append_str(missing, g->members[i].region);
    }
    g->late_acks += text.len > 0;
    gtm_json_add_str(item, "key", c->ask.key);
    gtm_json_add_i64(item, "revision", c->committed);
    gtm_json_add_str(item, "id", c->ask.id);
    gtm_json_add_bool(item, "repeated", c->repeated);
    if (c->ask.verb == GTM_KVS_DELETE && c->deleted < 0)
        gtm_json_add_null(item, "deleted");
    else if (c->ask.verb == GTM_KVS_DELETE)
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
                                    .key_revision = c->ask.verb == GTM_KVS_PUT ? c->committed : 0});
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
    m->polls += etcdc_range(m->calls, etcdc_str(KV_CURSOR_KEY), alone, 1, 0,
                            ETCDC_SERIALIZABLE | ETCDC_COUNT_ONLY, on_polled, m) == ETCDC_OK;
}

static bool awaits(const struct kv_call *c, const struct kv_member *m)
{
    return wants_all(c) && lacks(m, c->committed) && kv_awaited(m);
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

static void commit(struct kv_call *c, struct kv_member *m, int64_t revision)
{
    kv_tries_cancel(c);
    c->committed = revision;
    c->committed_ms = m->polled_ms = kv_now_ms(c->group);
    m->revision = revision > m->revision ? revision : m->revision;
    c->go_on = await_acks;
    await_acks(c);
}

/* --- answers --- */

static const struct etcdc_kv *found(const struct etcdc_answer *answer, size_t part)
{
    return part < answer->parts_count && answer->parts[part].kvs_count ? answer->parts[part].kvs
                                                                       : NULL;
}

/* The write's id exists already, from this write or from another. */
static void was_done(struct kv_call *c, struct kv_member *m, const struct etcdc_kv *record)
{
    if (kv_compare(record->value, etcdc_str(c->digest)) == 0) {
        c->repeated = !c->own_id && c->tries_count == 1;
        c->deleted = -1;
        commit(c, m, record->create_revision);
        return;
    }
    c->maybe = false;
    kv_answer(c, GTM_KVS_ID_USED, NULL,
              "the id %s was used for another write: take a new one for each. Nothing was written",
              c->ask.id);
}

static void say_no(struct kv_call *c, const struct etcdc_answer *answer)
{
    const struct etcdc_kv *key = found(answer, 2);
    struct gtm_json *item = gtm_json_object();
    char is[48] = "is absent";
    if (key)
        snprintf(is, sizeof(is), "has the revision %" PRId64, key->mod_revision);
    gtm_json_add_i64(item, "revision", answer->header.revision);
    gtm_json_add_i64(item, "key_revision", key ? key->mod_revision : 0);
    c->maybe = false;
    kv_answer(c, GTM_KVS_DIFFERS, item,
              "%s: the key %s now. Read it, and write with a new id. Nothing was written",
              found(answer, 1) ? "the condition did not hold when this id came first"
                               : "the condition does not hold",
              is);
}

static bool has_condition(const struct kv_call *c)
{
    return c->ask.condition != GTM_KVS_ALWAYS;
}

/* May this id come once more, from here or by its owner? */
static bool must_close(const struct kv_call *c)
{
    return has_condition(c) && !c->bare && (!c->own_id || c->tries_count > 1);
}

static void on_looked_up(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    if (answer->code == ETCDC_OK && found(answer, 0)) {
        was_done(c, m, found(answer, 0));
        return;
    }
    c->maybe |= answer->code != ETCDC_OK || c->under_way;
    if (c->ask.verb == GTM_KVS_PUT || c->maybe) {
        kv_answer(c, GTM_KVS_NO_SPACE, NULL, NO_SPACE_HINT, c->group->name);
        return;
    }
    c->refused = false;
    c->bare = true;
    c->tries_count = 0;
}

/* The write that fills etcd is made, and refused all the same: its id tells. */
static void look_up(struct kv_call *c, struct kv_member *m)
{
    struct kv_key key;
    struct kv_try *t = kv_try_begin(c, m);
    c->refused = true;
    if (t && etcdc_range(m->calls, kv_key_set(&key, KV_ID_KEYS, etcdc_str(c->ask.id)), alone, 1, 0,
                         0, on_looked_up, t) == ETCDC_OK)
        return;
    if (t)
        kv_try_end(t, ETCDC_OK, "");
    c->maybe = true;
    kv_unavailable(c);
}

static void failed(struct kv_call *c, struct kv_member *m, const struct etcdc_answer *answer)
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
            look_up(c, m);
        break;
    case ETCDC_E_TOO_LARGE:
        c->maybe |= c->under_way > 0;
        kv_answer(c, GTM_KVS_TOO_LARGE, NULL,
                  "%s: write less, or raise the members' --max-request-bytes", answer->text);
        break;
    case ETCDC_E_AUTH:
    case ETCDC_E_DENIED:
    case ETCDC_E_CORRUPT:
        kv_unavailable(c);
        break;
    default:
        c->maybe = true;
    }
}

static void on_written(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    if (answer->code != ETCDC_OK) {
        failed(c, m, answer);
    } else if (answer->succeeded) {
        c->deleted = answer->parts_count ? answer->parts[0].count : -1;
        commit(c, m, answer->header.revision);
    } else if (found(answer, 0)) {
        was_done(c, m, found(answer, 0));
    } else if (answer->parts_count > 3 || found(answer, 1) || (!c->maybe && !c->under_way)) {
        say_no(c, answer);
    } /* else the next try closes the id */
}

/* --- tries --- */

static struct etcdc_txn *make_txn(const struct kv_call *c)
{
    struct kv_key id_key, no_key;
    struct etcdc_buf key = etcdc_str(c->ask.key);
    struct etcdc_buf id = kv_key_set(&id_key, KV_ID_KEYS, etcdc_str(c->ask.id));
    struct etcdc_buf no = kv_key_set(&no_key, KV_NO_KEYS, etcdc_str(c->ask.id));
    struct etcdc_txn *txn = etcdc_txn_new();
    if (!txn)
        return NULL;
    etcdc_txn_if(txn, id, ETCDC_CREATE_REVISION, ETCDC_EQUAL, 0);
    etcdc_txn_if(txn, no, ETCDC_CREATE_REVISION, ETCDC_EQUAL, 0);
    if (c->ask.condition == GTM_KVS_IF_PRESENT)
        etcdc_txn_if(txn, key, ETCDC_CREATE_REVISION, ETCDC_GREATER, 0);
    else if (has_condition(c))
        etcdc_txn_if(txn, key, ETCDC_MOD_REVISION, ETCDC_EQUAL, c->ask.if_revision);
    if (c->ask.verb == GTM_KVS_PUT)
        etcdc_txn_put(txn, false, key, etcdc_bytes(c->ask.value, c->ask.value_len), 0, 0);
    else
        etcdc_txn_delete(txn, false, key, alone);
    if (!c->bare)
        etcdc_txn_put(txn, false, id, etcdc_str(c->digest), c->group->lease.id, 0);
    etcdc_txn_range(txn, true, id, alone, 1);
    etcdc_txn_range(txn, true, no, alone, 1);
    etcdc_txn_range(txn, true, key, alone, 1);
    if (must_close(c))
        etcdc_txn_put(txn, true, no, alone, c->group->lease.id, 0);
    return txn;
}

static void try_write(struct kv_call *c)
{
    struct kv_group *g = c->group;
    bool over, due = kv_try_due(c, &over);
    if (over || (c->bare && c->maybe)) {
        kv_unavailable(c);
        return;
    }
    /* Without its id it must not be under way twice. */
    if (!due || c->refused || (c->bare && c->under_way) || kv_move_on(g))
        return;
    struct kv_member *m = kv_try_whom(c);
    kv_writes_tick(g);
    if (m && !c->bare && !g->lease.id && (m->no_space || g->lease.code == ETCDC_E_NO_SPACE))
        look_up(c, m);
    else if (m && (g->lease.id || c->bare) && c->under_way + 1 < KV_TRIES_MAX) {
        struct kv_try *t = kv_try_begin(c, m);
        int code = etcdc_commit(m->calls, make_txn(c), 0, on_written, t);
        g->lease.uses++;
        if (code != ETCDC_OK)
            kv_try_end(t, code, NULL);
    }
}

void kv_write_begin(struct kv_call *c)
{
    char *what = gtm_asprintf("%d %d %" PRId64 " %zu %s", (int)c->ask.verb, (int)c->ask.condition,
                              c->ask.if_revision, strlen(c->ask.key), c->ask.key);
    bool good =
        what && gtm_sha256_hex2(what, strlen(what), c->ask.value, c->ask.value_len, c->digest);
    gtm_free(what);
    c->go_on = try_write;
    if (good)
        try_write(c);
    else
        kv_answer(c, GTM_KVS_UNAVAILABLE, NULL, "out of memory. Nothing was written");
}
