/* SPDX-License-Identifier: Apache-2.0
 *
 * Commits of the store over etcd. See store_etcd_txn.h and store_etcd_int.h.
 *
 * Commits go in order, several at a time; one that reads or writes a key that another one under way
 * writes waits for that one, and all after it wait with it. Where nothing can have happened they
 * are sent again until COMMIT_MS have passed. A commit is done when this node's copy shows it, or
 * after SEE_MS. These times grow with the time that etcd takes to answer.
 *
 * A thousand scaling targets may all report at once, and a failover must not wait for that. So a
 * commit that writes only keys that can wait (keys.h) is overtaken by those that name no such key,
 * and gets neither the last slots nor the second half of the queue.
 */
#include "gtm/coord/store_etcd_txn.h"

#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/keys.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define COMMIT_MS        3000  /* from gtm_store_commit on */
#define GIVE_UP_MS       10000 /* until nobody knows */
#define AGAIN_MS         100
#define ANSWERS          4 /* so many usual answer times are added to each of the waits */
#define SEE_MS           1000
#define TICK_MS          50
#define SLOT_TRIES       3
#define SLOTS_RESERVED   8 /* for commits that cannot wait */
#define QUEUED_BYTES_MAX (64u << 20)
#define WRITER           0x10000u /* in store->busy: writers above, readers below */

static bool writes(const struct gtm_store_change *ch)
{
    return ch->kind != GTM_STORE_CHECK;
}

static uint64_t from_now_ms(const struct etcd__store *store, uint64_t ms)
{
    return gtm_mono_ms(store->clock) + ms + ANSWERS * (uint64_t)etcdc_answer_ms(store->client);
}

/* --- which keys are being read and written --- */

static bool blocked(const struct etcd__store *store, const struct coord__commit *c)
{
    for (size_t i = 0; i < c->count; i++) {
        uintptr_t users = (uintptr_t)gtm_map_get(store->busy, c->changes[i].key);
        if (users && (writes(&c->changes[i]) || users >= WRITER))
            return true;
    }
    return false;
}

static void add_user(struct etcd__store *store, const struct gtm_store_change *ch, bool add)
{
    uintptr_t users = (uintptr_t)gtm_map_get(store->busy, ch->key);
    uintptr_t one = writes(ch) ? WRITER : 1;
    users = add ? users + one : users >= one ? users - one : 0;
    if (users == 0)
        gtm_map_remove(store->busy, ch->key);
    else /* without memory two commits may overtake each other; each is still whole */
        (void)!gtm_map_put(store->busy, ch->key, (void *)users, NULL);
}

static void mark(struct etcd__txn *txn, bool add)
{
    for (size_t i = 0; txn->marked != add && i < txn->commit->count; i++)
        add_user(txn->store, &txn->commit->changes[i], add);
    txn->marked = add;
}

void etcd__settled(struct etcd__txn *txn, enum etcd__stage stage)
{
    mark(txn, false);
    txn->store->slots[txn->slot].taken = false;
    txn->stage = stage;
    txn->wait_until_ms = from_now_ms(txn->store, SEE_MS);
    gtm_timer_soon(txn->store->commit_timer, 0);
}

static void fail(struct etcd__txn *txn, int code, const char *text)
{
    gtm_error_set(&txn->commit->err, code, "%s", text);
    etcd__settled(txn, ETCD__DONE);
}

/* --- sending --- */

static struct etcdc_txn *build(const struct etcd__txn *txn)
{
    const struct etcd__store *store = txn->store;
    const struct coord__commit *c = txn->commit;
    char key[COORD__KEY_BYTES], value[64];
    struct etcdc_buf none = etcdc_bytes("", 0);
    struct etcdc_txn *out = etcdc_txn_new();
    if (!out)
        return NULL;
    for (size_t i = 0; i < c->count; i++) {
        const struct gtm_store_change *ch = &c->changes[i];
        struct etcdc_buf k = etcd__key(ch->key, key);
        if (ch->expect != GTM_STORE_ANY)
            etcdc_txn_if(out, k, ETCDC_MOD_REVISION, ETCDC_EQUAL, ch->expect);
        if (ch->kind == GTM_STORE_PUT)
            etcdc_txn_put(out, false, k, etcdc_bytes(c->values[i], ch->value_len),
                          ch->leased ? store->lease : 0, 0);
        else if (ch->kind == GTM_STORE_DELETE)
            etcdc_txn_delete(out, false, k, none);
        if (ch->expect != GTM_STORE_ANY)
            etcdc_txn_range(out, true, k, none, 1);
    }
    struct etcdc_buf slot = etcd__slot_key(store, txn->slot, key);
    etcd__slot_value(txn, "op", value);
    etcdc_txn_if(out, slot, ETCDC_MOD_REVISION, ETCDC_EQUAL, store->slots[txn->slot].revision);
    etcdc_txn_put(out, false, slot, etcdc_str(value), 0, 0);
    etcdc_txn_range(out, true, slot, none, 1); /* the last of that branch */
    return out;
}

void etcd__happened(struct etcd__txn *txn, int64_t revision)
{
    txn->store->slots[txn->slot].revision = txn->commit->revision = txn->as_of = revision;
    for (size_t i = 0; i < txn->commit->count; i++) {
        const struct gtm_store_change *ch = &txn->commit->changes[i];
        txn->see[i] = !writes(ch)                 ? GTM_STORE_ANY
                      : ch->kind == GTM_STORE_PUT ? revision
                                                  : GTM_STORE_ABSENT;
    }
    etcd__settled(txn, ETCD__WAIT);
}

static bool seen(const struct etcd__txn *txn)
{
    for (size_t i = 0; i < txn->commit->count; i++) {
        const char *key = txn->commit->changes[i].key;
        const struct etcd__feed *feed = etcd__feed_of(txn->store, key);
        if (txn->see[i] == GTM_STORE_ANY || !feed || feed->revision >= txn->as_of)
            continue;
        struct gtm_store_entry entry;
        bool there = coord__mirror_get(&txn->store->mirror, key, &entry) == GTM_OK;
        if (txn->see[i] ? !there || entry.revision < txn->see[i] : there)
            return false;
    }
    return true;
}

/* Which guard did not hold, from the other branch's answers (one for each guard, then the slot).
 * False: none of the caller's. Of several the first is named, and all that the copy can show are
 * waited for, so that who tries again tries with what is there now. */
static bool find_conflict(struct etcd__txn *txn, const struct etcdc_answer *answer)
{
    size_t part = 0;
    bool found = false;
    txn->as_of = answer->header.revision;
    for (size_t i = 0; i < txn->commit->count; i++) {
        const struct gtm_store_change *ch = &txn->commit->changes[i];
        txn->see[i] = GTM_STORE_ANY;
        if (ch->expect == GTM_STORE_ANY)
            continue;
        const struct etcdc_part *p = part < answer->parts_count ? &answer->parts[part] : NULL;
        int64_t now = p && p->kvs_count ? p->kvs[0].mod_revision : 0;
        part++;
        if (now == ch->expect)
            continue;
        if (!found)
            gtm_error_set(&txn->commit->err, GTM_ECONFLICT,
                          "%.200s is at revision %" PRId64 ", expected %" PRId64, ch->key, now,
                          ch->expect);
        found = true;
        txn->see[i] = now;
        if (ch->expect != GTM_STORE_ABSENT) /* a revision never comes again */
            txn->maybe = false;
    }
    return found;
}

static void look_next(struct etcd__txn *txn)
{
    txn->commit->err = (struct gtm_error){0};
    txn->stage = ETCD__LOOK;
    txn->next_ms = 0;
}

static void on_refused(struct etcd__txn *txn, const struct etcdc_answer *answer)
{
    const struct etcdc_part *last =
        answer->parts_count ? &answer->parts[answer->parts_count - 1] : NULL;
    const struct etcdc_kv *slot = last && last->kvs_count ? &last->kvs[0] : NULL;
    int64_t at = slot ? slot->mod_revision : 0;
    if (etcd__slot_says(txn, slot, "op")) { /* by another copy */
        etcd__happened(txn, at);
        return;
    }
    if (find_conflict(txn, answer)) {
        /* A key may be absent again when a late copy arrives: that one is shut out first. */
        if (txn->maybe && at == txn->store->slots[txn->slot].revision)
            look_next(txn);
        else
            etcd__settled(txn, ETCD__WAIT);
        return;
    }
    /* The slot's key is not where it was thought to be: a run before this one moved it, or it is a
     * store from before. */
    if (at < txn->store->slots[txn->slot].revision)
        etcd__suspect(txn->store);
    txn->store->slots[txn->slot].revision = at;
    txn->stage = ETCD__SEND;
    txn->next_ms = 0;
    if (++txn->slot_tries > SLOT_TRIES)
        fail(txn, GTM_ECONFLICT, "another node commits under this node's name");
}

static void on_commit(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__txn *txn = arg;
    struct etcd__store *store = txn->store;
    uint64_t now = gtm_mono_ms(store->clock);
    etcd__wrote(store, txn->leased, answer->code, answer->text);
    txn->maybe = txn->amended || answer->repeated || etcdc_class(answer->code) == ETCDC_AMBIGUOUS;
    if (answer->code == ETCDC_OK && answer->succeeded) {
        etcd__happened(txn, answer->header.revision);
    } else if (answer->code == ETCDC_OK) {
        on_refused(txn, answer);
    } else if (txn->maybe) {
        look_next(txn);
    } else if (etcdc_class(answer->code) == ETCDC_RETRY_SAFE && now + AGAIN_MS < txn->late_ms) {
        txn->stage = ETCD__SEND;
        txn->next_ms = now + AGAIN_MS;
    } else {
        etcd__error(answer->code, answer->text, &txn->commit->err);
        etcd__settled(txn, ETCD__DONE);
    }
    etcd__commits_go_on(store);
}

static bool needs_lease(const struct coord__commit *c)
{
    for (size_t i = 0; i < c->count; i++)
        if (c->changes[i].leased && c->changes[i].kind == GTM_STORE_PUT)
            return true;
    return false;
}

static void send(struct etcd__txn *txn)
{
    struct etcd__store *store = txn->store;
    if (txn->leased && !store->lease) {
        fail(txn, GTM_ESTATE, "this node has no session with etcd");
        return;
    }
    gtm_invariant(store->slots[txn->slot].taken,
                  "a commit under way has a slot that tells its outcome");
    txn->stage = ETCD__SENT;
    struct etcdc_txn *out = build(txn);
    int rc =
        out ? etcdc_commit(store->client, out, ETCDC_IDEMPOTENT, on_commit, txn) : ETCDC_E_NOMEM;
    if (rc == ETCDC_OK)
        return;
    if (txn->amended) {
        look_next(txn);
        return;
    }
    etcd__error(rc, rc == ETCDC_E_ARG ? "too large for one transaction" : "", &txn->commit->err);
    etcd__settled(txn, ETCD__DONE);
}

/* --- the queue --- */

static bool take_slot(struct etcd__txn *txn)
{
    for (unsigned i = 0; i < COORD__SLOTS - (txn->can_wait ? SLOTS_RESERVED : 0); i++) {
        if (txn->store->slots[i].taken)
            continue;
        txn->store->slots[i].taken = true;
        txn->slot = i;
        return true;
    }
    return false;
}

static bool can_wait(const struct gtm_store_change *changes, size_t count)
{
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        if (writes(&changes[i]) && !gtm_key_can_wait(changes[i].key))
            return false;
        any |= writes(&changes[i]);
    }
    return any;
}

static bool may_overtake(const struct coord__commit *c)
{
    for (size_t i = 0; i < c->count; i++)
        if (gtm_key_can_wait(c->changes[i].key))
            return false;
    return true;
}

static void enqueue(struct etcd__store *store, struct etcd__txn *txn)
{
    struct etcd__txn **at = may_overtake(txn->commit) ? store->queue_urgent_end : store->queue_last;
    txn->next = *at;
    *at = txn;
    if (!txn->next)
        store->queue_last = &txn->next;
    if (!txn->can_wait)
        store->queue_urgent_end = &txn->next;
    store->queued++;
    store->queued_bytes += txn->commit->bytes;
}

static struct etcd__txn *dequeue(struct etcd__store *store, struct etcd__txn **at)
{
    struct etcd__txn *txn = *at;
    *at = txn->next;
    if (!txn->next)
        store->queue_last = at;
    if (store->queue_urgent_end == &txn->next)
        store->queue_urgent_end = at;
    store->queued--;
    store->queued_bytes -= txn->commit->bytes;
    gtm_invariant((store->queued == 0) == (store->queue == NULL), "commits that wait are counted");
    return txn;
}

static void start_some(struct etcd__store *store)
{
    while (store->queue && etcd__may_write(store)) {
        struct etcd__txn *txn = store->queue;
        if (blocked(store, txn->commit) || !take_slot(txn))
            return;
        dequeue(store, &store->queue);
        txn->next = store->flight;
        store->flight = txn;
        mark(txn, true);
        send(txn);
    }
}

static void too_late(struct etcd__txn *txn)
{
    const struct etcd__store *store = txn->store;
    if (store->link == GTM_STORE_REFUSED)
        gtm_error_set(&txn->commit->err, GTM_ESTATE, "this node refuses to use etcd: %.240s",
                      store->why);
    else if (store->doubt.answers > 0)
        gtm_error_set(
            &txn->commit->err, GTM_EUNREACHABLE,
            "etcd has an older copy than this node knows, and is asked again; nothing was "
            "changed");
    else
        gtm_error_set(&txn->commit->err, GTM_EUNREACHABLE,
                      "etcd cannot be reached; nothing was changed%s%.240s",
                      store->why[0] ? ": " : "", store->why);
    if (txn->marked)
        etcd__settled(txn, ETCD__DONE);
}

/* Commits that could not even begin in time. */
static struct etcd__txn *take_late(struct etcd__store *store, uint64_t now)
{
    if (store->paused)
        return NULL;
    struct etcd__txn **at = &store->queue;
    bool refused = store->link == GTM_STORE_REFUSED;
    if (*at && !refused && now < (*at)->late_ms)
        at = store->queue_urgent_end; /* those that were overtaken are older */
    if (!*at || (!refused && now < (*at)->late_ms))
        return NULL;
    struct etcd__txn *txn = dequeue(store, at);
    too_late(txn);
    return txn;
}

/* Finished ones, one at a time: a done callback may add others. */
static struct etcd__txn *take_done(struct etcd__store *store, uint64_t now)
{
    for (struct etcd__txn **at = &store->flight; *at; at = &(*at)->next) {
        struct etcd__txn *txn = *at;
        bool over = txn->stage == ETCD__DONE ||
                    (txn->stage == ETCD__WAIT && (now >= txn->wait_until_ms || seen(txn)));
        if (!over)
            continue;
        *at = txn->next;
        return txn;
    }
    return NULL;
}

static void finish(struct etcd__txn *txn)
{
    struct coord__commit *c = txn->commit;
    txn->commit = NULL;
    gtm_free(txn);
    coord__commit_finish(c);
}

/* A commit under way that waits for its next step. */
static void go_on(struct etcd__txn *txn, uint64_t now)
{
    struct etcd__store *store = txn->store;
    bool may = etcd__may_write(store) && now >= txn->next_ms;
    if (txn->stage == ETCD__SEND && may)
        send(txn);
    else if (txn->stage == ETCD__LOOK && may)
        etcd__look(txn);
    else if (txn->stage == ETCD__SEND && !store->paused && !etcd__may_write(store) &&
             now >= txn->late_ms)
        too_late(txn);
    else if ((txn->stage == ETCD__LOOK || txn->stage == ETCD__LOOKING) && now >= txn->give_up_ms)
        etcd__nobody_knows(txn, store->why);
}

static void on_tick(void *arg)
{
    struct etcd__store *store = arg;
    uint64_t now = gtm_mono_ms(store->clock);
    for (struct etcd__txn *txn = store->flight; txn; txn = txn->next)
        go_on(txn, now);
    struct etcd__txn *txn;
    while ((txn = take_done(store, now)) != NULL)
        finish(txn);
    while ((txn = take_late(store, now)) != NULL)
        finish(txn);
    start_some(store);
    if (store->flight || store->queue)
        gtm_timer_soon(store->commit_timer, TICK_MS);
}

void etcd__commits_go_on(struct etcd__store *store)
{
    if (store->commit_timer && !store->closing && (store->flight || store->queue))
        gtm_timer_soon(store->commit_timer, 0);
}

/* With several feeds what a restore writes may come before the word that it is one. */
static struct coord__commit *copy_commit(const struct etcd__store *store,
                                         const struct gtm_store_change *changes, size_t count,
                                         gtm_store_done_fn *done, void *arg)
{
    struct gtm_store_change all[GTM_STORE_CHANGES_MAX + 1];
    struct gtm_store_entry id;
    if (!store->narrow || coord__mirror_get(&store->mirror, GTM_STORE_ID_KEY, &id) != GTM_OK)
        return coord__commit_copy(changes, count, done, arg);
    memcpy(all, changes, count * sizeof(*all));
    all[count] = (struct gtm_store_change){
        .kind = GTM_STORE_CHECK, .key = GTM_STORE_ID_KEY, .expect = id.revision};
    return coord__commit_copy(all, count + 1, done, arg);
}

int etcd__commit(struct gtm_store *base, const struct gtm_store_change *changes, size_t count,
                 gtm_store_done_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    if (store->closing)
        return GTM_ESTATE;
    bool waits = can_wait(changes, count);
    if (store->queued >= GTM_STORE_COMMITS_MAX / (waits ? 2 : 1))
        return GTM_ELIMIT;
    struct etcd__txn *txn = gtm_calloc(1, sizeof(*txn) + (count + 1) * sizeof(txn->see[0]));
    if (!store->commit_timer)
        store->commit_timer = gtm_timer_new(store->loop, on_tick, store);
    struct coord__commit *c = copy_commit(store, changes, count, done, arg);
    bool full = c && store->queued_bytes + c->bytes > QUEUED_BYTES_MAX / (waits ? 2 : 1);
    if (!txn || !store->commit_timer || !c || full) {
        coord__commit_free(c);
        gtm_free(txn);
        return full ? GTM_ELIMIT : GTM_ENOMEM;
    }
    txn->store = store;
    txn->commit = c;
    txn->leased = needs_lease(c);
    txn->id = ++store->last_id;
    txn->late_ms = from_now_ms(store, COMMIT_MS);
    txn->give_up_ms = from_now_ms(store, GIVE_UP_MS);
    txn->can_wait = waits;
    enqueue(store, txn);
    gtm_timer_soon(store->commit_timer, 0);
    return GTM_OK;
}

/* Both copies compare the same revision of their slot, so at most one of them happens. */
bool gtm_store_etcd_amend(struct gtm_store *base, const char *key, const char *value)
{
    struct etcd__store *store = etcd__of(base);
    struct etcd__txn *txn = store->flight;
    while (txn && (txn->stage != ETCD__SENT || strcmp(txn->commit->changes[0].key, key) != 0))
        txn = txn->next;
    size_t len = strlen(value);
    if (!txn || txn->amended || txn->leased || txn->commit->changes[0].kind != GTM_STORE_PUT ||
        !etcd__may_write(store) || !gtm_store_value_ok(value, len))
        return false;
    char *copy = gtm_strdup(value);
    if (!copy)
        return false;
    gtm_free(txn->commit->values[0]);
    txn->commit->values[0] = copy;
    txn->commit->changes[0].value_len = len;
    txn->amended = true;
    etcdc_cancel(store->client, txn);
    send(txn);
    return true;
}

void etcd__commits_stop(struct etcd__store *store)
{
    for (struct etcd__txn *txn; (txn = store->flight) != NULL;) {
        store->flight = txn->next;
        etcdc_cancel(store->client, txn);
        bool known = txn->stage == ETCD__WAIT || txn->stage == ETCD__DONE;
        if (!known)
            gtm_error_set(&txn->commit->err, txn->stage == ETCD__SEND ? GTM_ESTATE : GTM_EIO,
                          txn->stage == ETCD__SEND
                              ? "the store is closed; nothing was changed"
                              : "the store is closed: the change may have happened");
        finish(txn);
    }
    while (store->queue) {
        struct etcd__txn *txn = dequeue(store, &store->queue);
        gtm_error_set(&txn->commit->err, GTM_ESTATE, "the store is closed; nothing was changed");
        finish(txn);
    }
}
