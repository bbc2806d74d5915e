/* SPDX-License-Identifier: Apache-2.0
 *
 * Get, list, dead letters, and the dry run of a write. A copy is read in two steps: first its
 * cursor, then the keys, at the copy's revision at which the cursor says that they are consistent.
 * See kv_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CATCH_UP_MS 300u /* for the near one to reach the revision that is wanted */
/* etcd bounds a range by keys, not by bytes: one may bring 16 MiB, of which an answer takes one. */
#define LISTINGS_MAX 8u /* under way */

static const struct etcdc_buf no_end = {NULL, 0};

static bool is_listing(const struct kv_call *c)
{
    return c->req.verb == GTM_KVS_LIST || c->req.verb == GTM_KVS_DEAD;
}

/* --- answers --- */

static struct gtm_json *new_answer_item(const struct kv_call *c, const struct kv_member *m,
                                        int64_t revision)
{
    struct gtm_json *item = gtm_json_object();
    int64_t age_ms = kv_wall_ms(c->group) - c->position.at_ms;
    gtm_json_add_i64(item, "revision", revision);
    gtm_json_add_str(item, "read", m->is_copy ? "copy" : c->req.local ? "local" : "linearizable");
    gtm_json_add_str(item, "member", m->name);
    if (m->is_copy && c->position.at_ms)
        gtm_json_add_num(item, "age_seconds", age_ms > 0 ? (double)age_ms / 1000 : 0);
    else
        gtm_json_add_null(item, "age_seconds");
    return item;
}

/* A copy's own revisions mean nothing to writers. */
static void add_pair(struct gtm_json *object, const struct kv_member *m, const struct etcdc_kv *kv)
{
    kv_add_bytes(object, "key", kv->key);
    kv_add_bytes(object, "value", kv->value);
    gtm_json_add_i64_if(object, "key_revision", !m->is_copy, kv->mod_revision);
}

static void add_dead_letter(struct gtm_json *object, const struct etcdc_kv *kv)
{
    size_t skip = kv->key.n < strlen(KV_DEAD_KEYS) ? kv->key.n : strlen(KV_DEAD_KEYS);
    struct gtm_json *letter = gtm_json_parse(kv->value.p, kv->value.n, NULL);
    kv_add_bytes(object, "key", etcdc_bytes((const char *)kv->key.p + skip, kv->key.n - skip));
    gtm_json_add_i64_if(object, "key_revision", letter, gtm_json_i64(letter, "revision", 0));
    gtm_json_add_i64_if(object, "bytes", letter, gtm_json_i64(letter, "bytes", 0));
    gtm_json_add_time(object, "since", gtm_json_i64(letter, "at_ms", 0));
    gtm_json_add_str(object, "why", gtm_json_str(letter, "why", NULL));
    gtm_json_free(letter);
}

static void answer_page(struct kv_call *c, struct kv_member *m, const struct etcdc_part *part,
                        int64_t revision)
{
    struct gtm_json *item = new_answer_item(c, m, revision),
                    *keys = gtm_json_add_array(item, "keys");
    struct kv_key next = c->end;
    size_t n = 0, bytes = 0;
    for (; n < part->kvs_count && bytes < KV_ANSWER_BYTES; n++) {
        if (c->req.verb == GTM_KVS_DEAD)
            add_dead_letter(gtm_json_append_object(keys), &part->kvs[n]);
        else
            add_pair(gtm_json_append_object(keys), m, &part->kvs[n]);
        bytes += part->kvs[n].key.n + part->kvs[n].value.n;
    }
    bool more = n && (part->more || n < part->kvs_count);
    if (more)
        kv_key_next(&next, part->kvs[n - 1].key);
    char *page = more || c->cut ? kv_page_print(m->is_copy ? 0 : revision, kv_buf(&next)) : NULL;
    if (!page && (more || c->cut))
        gtm_json_add(item, "next", NULL); /* incomplete */
    else
        gtm_json_add_str(item, "next", page);
    gtm_free(page);
    if (c->req.verb == GTM_KVS_LIST)
        gtm_json_add_bool(item, "dead_letters", m->is_copy && c->dead);
    kv_answer(c, GTM_KVS_DONE, item, "%s", "");
}

static void answer_dry_run(struct kv_call *c, const struct kv_member *m, const struct etcdc_kv *kv,
                           int64_t revision)
{
    int64_t has = kv ? kv->mod_revision : 0;
    bool puts = c->req.verb == GTM_KVS_PUT;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "key", c->req.key);
    gtm_json_add_i64(item, "revision", revision);
    gtm_json_add_i64(item, "key_revision", has);
    if (c->req.condition == GTM_KVS_IF_PRESENT ? !kv
                                               : c->req.condition && has != c->req.if_revision) {
        kv_answer(c, GTM_KVS_DIFFERS, item,
                  "the condition does not hold: the key's revision is %" PRId64, has);
    } else if (puts && m->no_space) {
        kv_answer(c, GTM_KVS_NO_SPACE, item, "its etcd is out of space: see gtmctl problems");
    } else {
        gtm_json_add_str(item, "text",
                         puts ? (kv ? "would be replaced" : "would be made")
                              : (kv ? "would be deleted" : "is absent"));
        kv_answer(c, GTM_KVS_DONE, item, "%s", "");
    }
}

static void answer_key(struct kv_call *c, struct kv_member *m, const struct etcdc_kv *kv,
                       int64_t revision)
{
    struct gtm_json *item = new_answer_item(c, m, revision);
    if (!kv) {
        kv_answer(c, GTM_KVS_ABSENT, item, "group %s has no key '%.200s' at revision %" PRId64,
                  c->group->name, c->req.key, revision);
        return;
    }
    add_pair(item, m, kv);
    kv_answer_with(c, &(struct gtm_kvs_answer){.text = "",
                                               .item = item,
                                               .value = kv->value.p,
                                               .value_len = kv->value.n,
                                               .key_revision = m->is_copy ? 0 : kv->mod_revision});
}

/* --- tries --- */

static void note_behind(struct kv_call *c, const struct kv_member *m, int64_t revision)
{
    snprintf(c->error, sizeof(c->error),
             "%s is at revision %" PRId64 ", behind the %" PRId64 " that was asked for", m->name,
             revision, c->req.min_revision);
}

static void on_keys(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    int64_t revision = m->is_copy       ? c->position.revision
                       : c->at_revision ? c->at_revision
                                        : answer->header.revision;
    if (answer->code == ETCDC_E_COMPACTED && !m->is_copy)
        kv_answer(c, GTM_KVS_COMPACTED, NULL,
                  "the revision of this listing has been compacted: list from the beginning");
    else if (answer->code == ETCDC_E_COMPACTED)
        snprintf(c->error, sizeof(c->error),
                 "copy %s is in the middle of a large change, and its last whole state has been "
                 "compacted",
                 m->name);
    else if (answer->code == ETCDC_E_AUTH || answer->code == ETCDC_E_DENIED)
        kv_answer_unavailable(c);
    else if (answer->code != ETCDC_OK)
        return;
    else if (revision < c->req.min_revision)
        note_behind(c, m, revision);
    else if (is_listing(c))
        answer_page(c, m, answer->parts, revision);
    else if (c->req.dry_run)
        answer_dry_run(c, m, answer->parts->kvs, revision);
    else
        answer_key(c, m, answer->parts->kvs, revision);
}

/* at: the member's own revision; 0 = now. */
static void send_range(struct kv_call *c, struct kv_member *m, struct etcdc_buf key,
                       struct etcdc_buf end, int64_t at, etcdc_done_fn *done)
{
    struct kv_try *t = kv_try_begin(c, m);
    unsigned limit = c->req.limit && done == on_keys ? c->req.limit : 1;
    int code = t ? etcdc_range(m->client, key, end, limit, at,
                               c->req.local ? ETCDC_SERIALIZABLE : 0, done, t)
                 : ETCDC_OK;
    if (code != ETCDC_OK)
        kv_try_end(t, code, NULL);
}

static void request_keys(struct kv_call *c, struct kv_member *m, int64_t at)
{
    send_range(c, m, kv_buf(&c->from), is_listing(c) ? kv_buf(&c->end) : no_end, at, on_keys);
}

/* A range with dead letters differs from what the group had, so a member answers instead, while one
 * can. */
static void on_dead_letter(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    if (answer->code != ETCDC_OK)
        return;
    c->dead = answer->parts->kvs_count > 0;
    c->far = c->dead && !c->only && (!is_listing(c) || kv_pick_member(c->group, 0));
    if (c->far)
        snprintf(c->error, sizeof(c->error), "copy %s has refused a key, and no member answers",
                 m->name);
    else if (c->dead && !is_listing(c))
        kv_answer(c, GTM_KVS_DEAD_LETTER, NULL,
                  "copy %s has refused this key: read it from another member, and see gtmctl kv "
                  "dead %s",
                  m->name, c->group->name);
    else
        request_keys(c, m, c->position.held);
}

/* A page is of one revision: it ends where a class begins that is at another. position.held becomes
 * the copy's revision to read at. */
static void set_position(struct kv_call *c, const struct kv_cursor *cursor, int64_t now)
{
    const struct kv_classes *classes = &c->group->classes;
    struct kv_key from = c->from, end;
    c->position = cursor->classes[kv_class_of(classes, kv_buf(&from))];
    while (c->req.verb == GTM_KVS_LIST) {
        end = c->end;
        kv_class_until(classes, kv_buf(&from), &end);
        if (kv_compare(kv_buf(&end), kv_buf(&c->end)) == 0)
            break;
        const struct kv_position *next = &cursor->classes[kv_class_of(classes, kv_buf(&end))];
        if (next->held != c->position.held || next->revision != c->position.revision) {
            kv_tries_cancel(c); /* they have asked for more */
            c->end = end;
            c->cut = true;
            break;
        }
        if (next->at_ms < c->position.at_ms)
            c->position.at_ms = next->at_ms;
        from = end;
    }
    c->dead = cursor->dead || c->position.held;
    c->position.held = c->position.held ? c->position.held : now;
}

static void on_cursor(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    struct kv_member *m = kv_try_end(arg, answer->code, answer->text);
    struct kv_cursor cursor;
    struct kv_key from, end;
    if (answer->code != ETCDC_OK)
        return;
    bool fits = answer->parts->kvs_count && kv_cursor_parse(answer->parts->kvs->value, &cursor) &&
                kv_cursor_fits(c->group, &cursor);
    if (fits)
        set_position(c, &cursor, answer->header.revision);
    if (c->req.verb == GTM_KVS_DEAD) {
        request_keys(c, m, 0);
    } else if (!fits || !c->position.revision) {
        snprintf(c->error, sizeof(c->error), "copy %s is not filled from this group yet", m->name);
        c->far = true;
    } else if (c->position.revision < c->req.min_revision) {
        note_behind(c, m, c->position.revision);
    } else if (c->dead) {
        send_range(c, m, kv_key_set(&from, KV_DEAD_KEYS, kv_buf(&c->from)),
                   is_listing(c) ? kv_key_set(&end, KV_DEAD_KEYS, kv_buf(&c->end)) : no_end,
                   c->position.held, on_dead_letter);
    } else {
        request_keys(c, m, c->position.held);
    }
}

/* Returns a member of this region, even without a leader. A copy is the second choice. */
static struct kv_member *near_member(const struct kv_call *c)
{
    struct kv_member *copy = NULL;
    for (size_t i = 0; i < c->group->members_count; i++) {
        struct kv_member *m = &c->group->members[i];
        if (m->near && kv_is_usable(m) && !m->is_copy)
            return m;
        if (m->near && kv_is_usable(m) && !copy && !c->at_revision)
            copy = m;
    }
    return copy;
}

static struct kv_member *choose_member(const struct kv_call *c)
{
    if (c->only)
        return kv_is_usable(c->only) ? c->only : NULL;
    struct kv_member *far = kv_try_member(c);
    bool early = kv_now_ms(c->group) - c->began_ms < CATCH_UP_MS;
    struct kv_member *m = c->req.local && !c->far && (early || !far) ? near_member(c) : NULL;
    return m ? m : far || !c->req.local ? far : kv_any_member(c->group);
}

static bool must_queue(const struct kv_call *c)
{
    unsigned listings = 0;
    if (!is_listing(c) || c->under_way)
        return false;
    for (const struct kv_call *other = c->group->calls; other; other = other->next)
        listings += is_listing(other) && other->under_way;
    return listings >= LISTINGS_MAX;
}

static void try_read(struct kv_call *c)
{
    bool over, due = kv_try_due(c, &over);
    if (over && c->only && !kv_is_usable(c->only))
        snprintf(c->error, sizeof(c->error), "%s: %.400s", c->only->name, kv_why_down(c->only));
    if (over) {
        kv_answer_unavailable(c);
        return;
    }
    struct kv_member *m = due && !must_queue(c) ? choose_member(c) : NULL;
    /* A copy's steps share the call's position: one try at a time. */
    if (!m || (m->is_copy && c->under_way))
        return;
    if (c->under_way) /* it may be slow because its values are large */
        c->req.limit = (c->req.limit + 3) / 4;
    if (m->is_copy)
        send_range(c, m, etcdc_str(KV_CURSOR_KEY), no_end, 0, on_cursor);
    else
        request_keys(c, m, c->at_revision);
}

/* --- the beginning --- */

static bool take_page(struct kv_call *c)
{
    struct kv_key from;
    if (!kv_page_parse(c->req.page, &c->at_revision, &from) ||
        kv_compare(kv_buf(&from), kv_buf(&c->from)) < 0 ||
        kv_compare(kv_buf(&from), kv_buf(&c->end)) > 0)
        return false;
    c->from = from;
    return true;
}

void kv_read_begin(struct kv_call *c)
{
    struct kv_group *g = c->group;
    bool dead = c->req.verb == GTM_KVS_DEAD;
    for (size_t i = 0; i < g->members_count && c->req.member; i++)
        if (strcmp(g->members[i].name, c->req.member) == 0)
            c->only = &g->members[i];
    c->req.local |= c->only != NULL;
    c->resume = try_read;
    kv_key_range(dead ? KV_DEAD_KEYS : c->req.key, &c->from, &c->end);
    if ((c->req.member || dead) && (!c->only || (dead && !c->only->is_copy)))
        kv_answer(c, GTM_KVS_INVALID, NULL,
                  "group %s has no %s '%.100s': gtmctl replication show %s", g->name,
                  dead ? "copy" : "member", c->req.member ? c->req.member : "", g->name);
    else if (c->req.page && !take_page(c))
        kv_answer(c, GTM_KVS_INVALID, NULL, "page takes the `next` of the same listing");
    else
        try_read(c);
}
