/* SPDX-License-Identifier: Apache-2.0
 *
 * Feeds a copy. The node that wrote its cursor last goes on, and writes it at least every second.
 * When that ends another node takes over, first one of the copy's region. Only progress depends on
 * this, not safety: see cursor.h. One call of a copy is under way at a time. See copy.h.
 */
#include "gtm/failover/kv/copy.h"

#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HEAD_MS        500u
#define READ_MS        1000u
#define BEAT_MS        1000u
#define NEAR_TURN_MS   3000u /* without a new cursor */
#define FAR_TURN_MS    5000u
#define FAR_FIRST_MS   1000u /* without any */
#define BACKOFF_MS     100u
#define BACKOFF_MAX_MS 6400u
#define FOLLOW_MAX     20000 /* revisions behind; more are compared */

static const struct etcdc_buf no_end = {NULL, 0};

static void advance_copy(struct kv_copy *copy);

static struct kv_group *group_of(const struct kv_copy *copy)
{
    return copy->member->group;
}

/* --- where the source is --- */

static struct kv_head last_head(const struct kv_group *g)
{
    return g->heads.count ? g->heads.ring[(g->heads.count - 1) % KV_HEADS] : (struct kv_head){0};
}

static int64_t furthest_revision(const struct kv_copy *copy)
{
    int64_t revision = 0;
    for (unsigned c = 0; c < copy->cursor.count; c++)
        if (copy->cursor.classes[c].revision > revision)
            revision = copy->cursor.classes[c].revision;
    return copy->cursor.source == group_of(copy)->cluster_id ? revision : 0;
}

static void on_head(void *arg, const struct etcdc_answer *answer)
{
    struct kv_group *g = arg;
    g->heads.asking = false;
    g->heads.failures += answer->code != ETCDC_OK;
    if (answer->code != ETCDC_OK || answer->header.cluster_id != g->cluster_id)
        return;
    if (answer->header.revision < last_head(g).revision)
        g->heads.count = 0;
    g->heads.ring[g->heads.count++ % KV_HEADS] =
        (struct kv_head){answer->header.revision, g->heads.asked_wall_ms};
    for (size_t i = 0; i < g->members_count; i++) {
        struct kv_copy *copy = g->members[i].copy;
        if (!copy)
            continue;
        copy->went_back |= answer->header.revision < copy->must_reach;
        copy->source_checked = copy->must_reach >= 0;
    }
}

/* Reads the source's revision through a quorum. The source must have all that a copy had before
 * this was asked. */
static void request_head(struct kv_group *g)
{
    const struct kv_member *m = kv_pick_member(g, g->heads.failures);
    if (g->heads.asking || kv_now_ms(g) - g->heads.asked_ms < HEAD_MS || !m)
        return;
    for (size_t i = 0; i < g->members_count; i++)
        if (g->members[i].copy)
            g->members[i].copy->must_reach =
                g->members[i].copy->known ? furthest_revision(g->members[i].copy) : -1;
    g->heads.asked_ms = kv_now_ms(g);
    g->heads.asked_wall_ms = kv_wall_ms(g);
    g->heads.asking = etcdc_range(m->client, etcdc_str(KV_CURSOR_KEY), no_end, 1, 0,
                                  ETCDC_COUNT_ONLY, on_head, g) == ETCDC_OK;
}

/* --- what the copy is --- */

bool kv_cursor_fits(const struct kv_group *g, const struct kv_cursor *cursor)
{
    /* Without the source a copy is read all the same: that is what it is for. */
    return (cursor->source == g->cluster_id || !g->cluster_id) &&
           cursor->count == g->classes.count && strcmp(cursor->layout, g->classes.layout) == 0;
}

const char *kv_copy_why_stopped(const struct kv_copy *copy)
{
    const struct kv_group *g = group_of(copy);
    if (!copy->known)
        return NULL;
    if (copy->foreign)
        return "it holds keys that gtm has not put there";
    if (copy->damaged)
        return "its cursor is damaged, or of a later version of gtm";
    if (copy->cursor_revision && g->cluster_id && copy->cursor.source != g->cluster_id)
        return "it was copied from another etcd cluster, and may hold what this one lacks";
    return copy->cursor.halted || copy->went_back
               ? "the group's etcd has gone back behind it, emptied or restored from a backup, so "
                 "the copy may hold what is lost there"
               : NULL;
}

int64_t kv_copy_lag_ms(const struct kv_copy *copy, unsigned class)
{
    const struct kv_group *g = group_of(copy);
    const struct kv_position *at = &copy->cursor.classes[class];
    int64_t now_ms = kv_wall_ms(g), since_ms = at->at_ms;
    if (!copy->cursor_revision || !kv_cursor_fits(g, &copy->cursor) || !at->revision || !since_ms ||
        kv_copy_why_stopped(copy))
        return -1;
    for (uint64_t i = 0; i < g->heads.count && i < KV_HEADS; i++)
        if (g->heads.ring[i].revision <= at->revision && g->heads.ring[i].at_ms > since_ms)
            since_ms = g->heads.ring[i].at_ms;
    if (since_ms >= last_head(g).at_ms && now_ms - since_ms < 2 * (int64_t)KV_CALL_MS)
        return 0;
    return now_ms > since_ms ? now_ms - since_ms : 0;
}

/* --- who feeds --- */

static void drop_page(struct kv_copy *copy)
{
    while (copy->page_count)
        gtm_free(copy->page[--copy->page_count]);
}

static void stop_feeding(struct kv_copy *copy)
{
    copy->feeds = false;
    kv_tail_stop(&copy->tail);
    memset(copy->progress, 0, sizeof(copy->progress));
}

static void back_off(struct kv_copy *copy, const char *why)
{
    struct kv_group *g = group_of(copy);
    uint32_t chance = (uint32_t)gtm_rand_next(&g->kvs->rand);
    copy->again_ms =
        kv_now_ms(g) + gtm_backoff_ms(BACKOFF_MS, BACKOFF_MAX_MS, copy->failures++, chance);
    snprintf(copy->error, sizeof(copy->error), "%s", why);
}

static void note_sent(struct kv_copy *copy, int code)
{
    copy->busy = code == ETCDC_OK;
    if (code != ETCDC_OK)
        back_off(copy, etcdc_text(code));
}

static void take_cursor(struct kv_copy *copy, const struct etcdc_kv *kv, int64_t keys)
{
    struct kv_cursor cursor = {0};
    int64_t revision = kv ? kv->mod_revision : 0;
    copy->damaged = kv && !kv_cursor_parse(kv->value, &cursor);
    copy->foreign = !kv && keys > 0;
    if (revision != copy->cursor_revision || !copy->known)
        copy->changed_ms = kv_now_ms(group_of(copy));
    if (copy->feeds && revision != copy->cursor_revision && strcmp(cursor.by, copy->by) != 0)
        stop_feeding(copy);
    /* A step whose answer was lost has happened; what is left of it is found by comparing. */
    if (revision != copy->cursor_revision)
        memset(copy->progress, 0, sizeof(copy->progress));
    if (!kv) {
        copy->went_back = false;
        copy->must_reach = 0;
    }
    copy->cursor = cursor;
    copy->cursor.dead = copy->dead_count > 0;
    copy->cursor_revision = revision;
    copy->known = true;
}

static void on_read(void *arg, const struct etcdc_answer *answer)
{
    struct kv_copy *copy = arg;
    copy->busy = false;
    if (answer->code != ETCDC_OK || answer->parts_count < 2) {
        back_off(copy, answer->text);
        return;
    }
    copy->read_ms = kv_now_ms(group_of(copy));
    copy->must_read = false;
    copy->dead_count = answer->parts[1].count;
    take_cursor(copy, answer->parts[0].kvs, answer->parts_count > 2 ? answer->parts[2].count : 0);
    if (!copy->feeds) {
        copy->failures = 0;
        copy->error[0] = '\0';
    }
    advance_copy(copy);
}

static void read_cursor(struct kv_copy *copy)
{
    struct kv_key from, end;
    struct etcdc_txn *txn = etcdc_txn_new();
    kv_key_range(KV_DEAD_KEYS, &from, &end);
    if (txn)
        etcdc_txn_if(txn, etcdc_str(KV_CURSOR_KEY), ETCDC_CREATE_REVISION, ETCDC_GREATER, 0);
    for (int absent = 0; txn && absent < 2; absent++) {
        etcdc_txn_range(txn, absent, etcdc_str(KV_CURSOR_KEY), no_end, 1);
        etcdc_txn_range(txn, absent, kv_buf(&from), kv_buf(&end), 1);
    }
    if (txn)
        etcdc_txn_range(txn, true, etcdc_bytes("", 1), etcdc_bytes("", 1), 1);
    note_sent(copy, etcdc_commit(copy->member->client, txn, ETCDC_IDEMPOTENT, on_read, copy));
}

static void on_changed(void *arg)
{
    gtm_timer_soon(((struct kv_copy *)arg)->timer, 0);
}

static bool try_take_over(struct kv_copy *copy)
{
    struct kv_group *g = group_of(copy);
    bool near = copy->member->near;
    uint64_t wait_ms =
        copy->cursor_revision ? (near ? NEAR_TURN_MS : FAR_TURN_MS) : (near ? 0 : FAR_FIRST_MS);
    int64_t head = last_head(g).revision, after = head;
    if (!copy->known || !head ||
        (copy->read_ms - copy->changed_ms < wait_ms && strcmp(copy->cursor.by, copy->by) != 0))
        return false;
    for (unsigned c = 0; c < copy->cursor.count; c++) {
        int64_t revision = copy->cursor.classes[c].revision;
        if (revision && revision < after && head - revision <= FOLLOW_MAX)
            after = revision;
    }
    copy->feeds = true;
    copy->limit = g->in_flight;
    kv_tail_start(&copy->tail, after);
    return true;
}

/* --- steps --- */

static void apply_step(struct kv_copy *copy, const struct etcdc_answer *answer)
{
    struct kv_group *g = group_of(copy);
    int64_t oldest = copy->tail.seen;
    if (copy->feeds && strcmp(copy->cursor.by, copy->by) != 0)
        gtm_log(GTM_LOG_INFO, "kv", "this node feeds a copy", gtm_kv_str("group", g->name),
                gtm_kv_str("copy", copy->member->name));
    copy->cursor = copy->step.cursor;
    copy->cursor_revision = answer->header.revision;
    copy->dead_count = answer->parts[answer->parts_count - 1].count;
    copy->cursor.dead = copy->dead_count > 0;
    copy->progress[copy->step.class] = copy->step.progress;
    copy->read_ms = copy->changed_ms = kv_now_ms(g);
    copy->copied += copy->step.ops_count;
    copy->steps++;
    copy->failures = 0;
    copy->error[0] = '\0';
    if (copy->step.ops_count) {
        copy->refused.why[0] = '\0';
        copy->limit = 2 * copy->limit < g->in_flight ? 2 * copy->limit : g->in_flight;
    }
    for (unsigned c = 0; c < copy->cursor.count; c++) {
        int64_t needs = copy->progress[c].comparing.revision ? copy->progress[c].comparing.revision
                                                             : copy->cursor.classes[c].revision;
        oldest = needs >= copy->tail.from && needs < oldest ? needs : oldest;
    }
    kv_tail_forget(&copy->tail, oldest);
}

/* Halves the step after each refusal, until the one change is found that the copy does not take. */
static void handle_step_error(struct kv_copy *copy, const struct etcdc_answer *answer)
{
    bool denied = answer->code == ETCDC_E_DENIED && strstr(answer->text, "permission denied");
    size_t count = copy->step.ops_count;
    if (!count || (!denied && answer->code != ETCDC_E_TOO_LARGE) ||
        (count == 1 && copy->refused.why[0])) {
        /* its dead letter too: not the key's fault */
        if (denied || answer->code == ETCDC_E_TOO_LARGE)
            copy->refused.why[0] = '\0';
        copy->must_read = true;
        back_off(copy, answer->text);
    } else if (count > 1) {
        copy->limit = (unsigned)count / 2;
    } else {
        copy->limit = 1;
        copy->refused.denied = denied;
        snprintf(copy->refused.why, sizeof(copy->refused.why), "%s", answer->text);
    }
}

static void on_step(void *arg, const struct etcdc_answer *answer)
{
    struct kv_copy *copy = arg;
    copy->busy = false;
    if (answer->code != ETCDC_OK)
        handle_step_error(copy, answer);
    else if (answer->succeeded && answer->parts_count)
        apply_step(copy, answer);
    else
        copy->must_read = true;
    advance_copy(copy);
}

static void send_step(struct kv_copy *copy)
{
    const struct kv_op *op = &copy->step.ops[0];
    /* Its octets may be gone when the answer comes. */
    if (copy->step.ops_count == 1 && (op->revision != copy->refused.revision ||
                                      kv_compare(kv_buf(&copy->refused.key), op->key) != 0)) {
        kv_key_set(&copy->refused.key, "", op->key);
        copy->refused.revision = op->revision;
        copy->refused.why[0] = '\0';
    }
    note_sent(copy, etcdc_commit(copy->member->client, kv_step_txn(copy), 0, on_step, copy));
}

static void handle_page_error(struct kv_copy *copy, const struct etcdc_answer *answer)
{
    struct kv_progress *progress = &copy->progress[copy->step.class];
    drop_page(copy);
    if (answer->code == ETCDC_E_COMPACTED)
        progress->comparing.revision = 0; /* start again; equal keys are not sent twice */
    progress->page_keys = 1;
    back_off(copy, answer->text);
}

static void on_copy_page(void *arg, const struct etcdc_answer *answer)
{
    struct kv_copy *copy = arg;
    copy->busy = false;
    if (answer->code != ETCDC_OK) {
        handle_page_error(copy, answer);
        return;
    }
    kv_step_compare(copy, answer->parts);
    send_step(copy);
    drop_page(copy);
}

static void on_source_page(void *arg, const struct etcdc_answer *answer)
{
    struct kv_copy *copy = arg;
    struct kv_progress *progress = &copy->step.progress;
    const struct etcdc_part *part = answer->parts;
    copy->busy = false;
    if (answer->code != ETCDC_OK) {
        handle_page_error(copy, answer);
        return;
    }
    if (answer->header.cluster_id != copy->step.cursor.source)
        return;
    if (answer->header.revision < furthest_revision(copy)) {
        copy->went_back = true;
        return;
    }
    if (!progress->comparing.revision)
        progress->comparing.revision = answer->header.revision;
    for (size_t i = 0; i < part->kvs_count && i < KV_STEP_MAX; i++) {
        copy->page[i] = kv_change_new(&part->kvs[i], false);
        if (!copy->page[i]) {
            drop_page(copy);
            back_off(copy, "out of memory");
            return;
        }
        copy->page_count++;
    }
    if (copy->page_count && (part->more || copy->page_count < part->kvs_count))
        kv_key_next(&copy->page_end, copy->page[copy->page_count - 1]->key);
    note_sent(copy,
              etcdc_range(copy->member->client, kv_buf(&progress->from), kv_buf(&copy->page_end),
                          progress->page_keys, 0, 0, on_copy_page, copy));
    if (!copy->busy)
        drop_page(copy);
}

static void request_source_page(struct kv_copy *copy)
{
    struct kv_group *g = group_of(copy);
    struct kv_progress *progress = &copy->step.progress;
    const struct kv_member *m = kv_pick_member(g, copy->failures);
    if (!m)
        return;
    if (!progress->comparing.revision)
        progress->comparing.at_ms = kv_wall_ms(g);
    kv_step_range(copy, &copy->page_end);
    note_sent(copy, etcdc_range(m->client, kv_buf(&progress->from), kv_buf(&copy->page_end),
                                progress->page_keys, progress->comparing.revision, 0,
                                on_source_page, copy));
}

/* This is final, because the source may pass the copy's revision again with another history. */
static void halt_copy(struct kv_copy *copy)
{
    copy->step.cursor = copy->cursor;
    copy->step.cursor.halted = true;
    copy->step.ops_count = copy->step.compared_from.n = copy->step.class = 0;
    copy->step.progress = copy->progress[0];
    send_step(copy);
}

static void feed_copy(struct kv_copy *copy)
{
    enum kv_work what = kv_step_begin(copy);
    bool news =
        memcmp(copy->step.cursor.classes, copy->cursor.classes, sizeof(copy->cursor.classes)) != 0;
    uint64_t still_ms = kv_now_ms(group_of(copy)) - copy->changed_ms;
    if (what == KV_WORK_COMPARE)
        request_source_page(copy);
    else if (what == KV_WORK_FOLLOW || (news && still_ms >= BEAT_MS))
        send_step(copy);
}

static void advance_copy(struct kv_copy *copy)
{
    struct kv_group *g = group_of(copy);
    uint64_t now_ms = kv_now_ms(g);
    if (copy->busy)
        return;
    if (copy->feeds && (!kv_may_act(g) || kv_copy_why_stopped(copy) || !copy->source_checked))
        stop_feeding(copy);
    if (now_ms < copy->again_ms || !kv_is_usable(copy->member))
        return;
    if (copy->must_read || now_ms - copy->read_ms >= (copy->feeds ? 2 * READ_MS : READ_MS))
        read_cursor(copy);
    else if (copy->went_back && copy->cursor_revision && !copy->damaged && !copy->cursor.halted &&
             kv_may_act(g))
        halt_copy(copy);
    else if (kv_may_act(g) && !kv_copy_why_stopped(copy) && copy->source_checked &&
             (copy->feeds || try_take_over(copy)))
        feed_copy(copy);
}

static void on_timer(void *arg)
{
    advance_copy(arg);
}

void kv_copies_tick(struct kv_group *g)
{
    if (g->voters < g->members_count)
        request_head(g);
    for (size_t i = 0; i < g->members_count; i++) {
        struct kv_copy *copy = g->members[i].copy;
        if (!copy)
            continue;
        kv_tail_tick(&copy->tail);
        advance_copy(copy);
    }
}

struct kv_copy *kv_copy_new(struct kv_member *m)
{
    struct gtm_kvs *kvs = m->group->kvs;
    struct kv_copy *copy = gtm_calloc(1, sizeof(*copy));
    if (!copy || (copy->timer = gtm_timer_new(kvs->host->loop, on_timer, copy)) == NULL) {
        gtm_free(copy);
        return NULL;
    }
    copy->member = m;
    copy->must_read = true;
    copy->tail = (struct kv_tail){.group = m->group, .changed = on_changed, .arg = copy};
    snprintf(copy->by, sizeof(copy->by), "%.63s/%016" PRIx64, kvs->host->now->node->name,
             gtm_rand_next(&kvs->rand));
    return copy;
}

void kv_copy_free(struct kv_copy *copy)
{
    if (!copy)
        return;
    kv_tail_stop(&copy->tail);
    drop_page(copy);
    gtm_timer_free(copy->timer);
    gtm_free(copy);
}
