/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/failover/kv uses of gtm/etcdc/etcdc.h, with the network and the members behind it. A
 * request may be lost, lose its answer, or arrive when its sender has long given up. Most mutants
 * are here: they change what the real code asks for.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define CALL_MS    2000u
#define HISTORY_MS 25u
#define STRANGER   0xcu
#define MOVES_MAX  30u
#define KEYS_MAX   1000 /* of 256 KiB each, perhaps */
#define OPS_MAX    (ETCDC_TXN_OPS_MAX + 16)

struct etcdc {
    struct node *node;
    int member;
    uint64_t expects;
};
struct op {
    enum { IF = 0, PUT, DELETE, RANGE } kind;
    bool otherwise;
    struct etcdc_buf key, other; /* the value, or the end */
    enum etcdc_target target;
    enum etcdc_compare compare;
    int64_t number; /* what is compared with; the limit */
};
struct etcdc_txn {
    size_t count, bytes, branch[2];
    struct op ops[OPS_MAX];
};
struct call {
    struct call *next;
    struct etcdc *client; /* NULL: nobody waits */
    int member, to;
    enum { TXN = 0, READ, STATUS, GRANT, MOVE } kind;
    struct etcdc_txn *txn;
    int64_t revision;
    bool local, late;
    etcdc_done_fn *done;
    etcdc_status_fn *status_done;
    void *arg;
    struct gtm_timer *timer;
    uint64_t began_ms, way_ms;
    struct etcdc_answer answer;
    uint64_t leader;
};
struct etcdc_history {
    struct etcdc *client;
    struct gtm_timer *timer;
    int64_t seen;
    etcdc_watch_fn *cb;
    void *arg;
};

static struct call *calls;

/* --- members --- */

static struct etcd *etcd_of(int member)
{
    return member == COPY ? &sim.copy : &sim.source;
}

static bool has_leader(int member)
{
    return member == COPY || sim.now >= sim.elected_ms;
}

static bool reaches(const struct etcdc *client)
{
    return sim.now >= sim.members[client->member].away_until &&
           sim.now >= client->node->cut_until[client->member];
}

int64_t member_applied(int member)
{
    struct member *m = &sim.members[member];
    const struct etcd *etcd = etcd_of(member);
    uint64_t way_ms = member == COPY || member == sim.leader ? 0 : FAR_MS;
    for (size_t i = etcd_behind(etcd, m->applied);
         sim.now >= m->stuck_until && sim.now >= m->away_until && i < etcd->log_count &&
         etcd->log[i].at_ms + way_ms <= sim.now;
         i++)
        m->applied = etcd->log[i].version.revision;
    return m->applied;
}

/* --- transactions --- */

struct etcdc_txn *etcdc_txn_new(void)
{
    struct etcdc_txn *txn = sim_sure(gtm_malloc(sizeof(*txn)));
    txn->count = txn->bytes = txn->branch[0] = txn->branch[1] = 0;
    return txn;
}

void etcdc_txn_free(struct etcdc_txn *txn)
{
    for (size_t i = 0; txn && i < txn->count; i++)
        gtm_free((void *)txn->ops[i].key.p);
    gtm_free(txn);
}

static void add(struct etcdc_txn *txn, struct op op)
{
    txn->branch[op.otherwise] += op.kind != IF;
    txn->bytes += op.key.n + op.other.n;
    if (txn->branch[op.otherwise] > ETCDC_TXN_OPS_MAX || txn->bytes > ETCDC_TXN_BYTES_MAX ||
        !op.key.n || op.key.n > ETCDC_KEY_MAX || op.other.n > ETCDC_VALUE_MAX) {
        sim_fail(CATCHES_UP, "etcdc refuses a transaction: it is past a bound");
        return;
    }
    char *both = sim_sure(gtm_malloc(op.key.n + op.other.n));
    op.key.p = memcpy(both, op.key.p, op.key.n);
    op.other.p = op.other.n ? memcpy(both + op.key.n, op.other.p, op.other.n) : NULL;
    txn->ops[txn->count++] = op;
}

void etcdc_txn_if(struct etcdc_txn *txn, struct etcdc_buf key, enum etcdc_target target,
                  enum etcdc_compare compare, int64_t value)
{
    if ((sim.mutant == M_NO_ID && kv_has_prefix(key, etcdc_str(KV_ID_KEYS))) ||
        (sim.mutant == M_ID_STAYS_OPEN && kv_has_prefix(key, etcdc_str(KV_CLOSED_KEYS))) ||
        (sim.mutant == M_NO_GUARD && target == ETCDC_MOD_REVISION &&
         !kv_compare(key, etcdc_str(KV_CURSOR_KEY))))
        return;
    add(txn, (struct op){.key = key, .target = target, .compare = compare, .number = value});
}

void etcdc_txn_put(struct etcdc_txn *txn, bool otherwise, struct etcdc_buf key,
                   struct etcdc_buf value, int64_t lease, unsigned flags)
{
    add(txn, (struct op){.kind = PUT, .otherwise = otherwise, .key = key, .other = value});
}

void etcdc_txn_delete(struct etcdc_txn *txn, bool otherwise, struct etcdc_buf key,
                      struct etcdc_buf end)
{
    add(txn, (struct op){.kind = DELETE, .otherwise = otherwise, .key = key, .other = end});
}

void etcdc_txn_range(struct etcdc_txn *txn, bool otherwise, struct etcdc_buf key,
                     struct etcdc_buf end, int64_t limit)
{
    add(txn, (struct op){
                 .kind = RANGE, .otherwise = otherwise, .key = key, .other = end, .number = limit});
}

static bool holds(const struct etcd *etcd, const struct op *op)
{
    const struct version *v = key_at(etcd_key(etcd, op->key), INT64_MAX);
    int64_t has = !v ? 0 : op->target == ETCDC_MOD_REVISION ? v->revision : v->created;
    return op->compare == ETCDC_EQUAL ? has == op->number : has > op->number;
}

static int refusal(const struct etcdc_txn *txn, bool of_copy)
{
    for (const struct op *op = txn->ops; op < txn->ops + txn->count; op++) {
        if (op->kind == PUT && (of_copy ? sim.now < sim.copy_full_until : sim.source_full))
            return ETCDC_E_NO_SPACE;
        if (of_copy && sim.copy_denies && op->kind != RANGE &&
            !kv_compare(op->key, etcdc_str(DENIED_KEY)))
            return ETCDC_E_DENIED;
    }
    return of_copy && txn->bytes > sim.copy_takes_bytes ? ETCDC_E_TOO_LARGE : ETCDC_OK;
}

/* Of a write: the first key that it reads when it does not hold. */
static struct etcdc_buf id_key(const struct etcdc_txn *txn)
{
    const struct op *op = txn->ops;
    while (!op->otherwise)
        op++;
    return op->key;
}

static void run_txn(struct call *call)
{
    struct etcd *etcd = etcd_of(call->member);
    struct etcdc_answer *answer = &call->answer;
    const struct op *ops = call->txn->ops, *end = ops + call->txn->count;
    int64_t before = etcd->revision;
    answer->code = refusal(call->txn, call->member == COPY);
    if (answer->code)
        return;
    answer->succeeded = true;
    answer->parts = sim_sure(gtm_calloc(call->txn->count, sizeof(*answer->parts)));
    for (const struct op *op = ops; op < end; op++)
        answer->succeeded &= op->kind != IF || holds(etcd, op);
    for (const struct op *op = ops; op < end; op++) {
        if (op->kind == IF || op->otherwise == answer->succeeded)
            continue;
        struct etcdc_part *part = &answer->parts[answer->parts_count++];
        if (op->kind == PUT)
            etcd_put(etcd, op->key, op->other);
        else if (op->kind == RANGE)
            etcd_range(etcd, op->key, op->other, op->number, INT64_MAX, part);
        else if (call->member != COPY || sim.mutant != M_KEEPS_DELETED)
            part->count = etcd_delete(etcd, op->key, op->other);
    }
    etcd_commit(etcd);
    answer->header.revision = etcd->revision;
    sights[S_OUTRUN] += call->member == COPY && !answer->succeeded && ops->number;
    if (call->member != COPY && answer->succeeded)
        users_written(id_key(call->txn));
    if (call->member == COPY && etcd->revision > before)
        check_copy();
}

static void run_read(struct call *call)
{
    const struct etcd *etcd = etcd_of(call->member);
    const struct op *op = call->txn->ops;
    struct etcdc_answer *answer = &call->answer;
    bool polls = call->member != COPY && !kv_compare(op->key, etcdc_str(KV_CURSOR_KEY));
    if (!call->local || (polls && sim.mutant == M_BELIEVES_POLLS))
        answer->header.revision = etcd->revision;
    int64_t at = call->revision ? call->revision : answer->header.revision;
    answer->code = at > answer->header.revision             ? ETCDC_E_FUTURE_REV
                   : call->revision && at < etcd->compacted ? ETCDC_E_COMPACTED
                                                            : ETCDC_OK;
    if (answer->code)
        return;
    answer->parts = sim_sure(gtm_malloc(sizeof(*answer->parts)));
    answer->parts_count = 1;
    etcd_range(etcd, op->key, op->other, op->number, at, answer->parts);
}

static void run_move(struct call *call)
{
    call->answer.code = sim.denies_moves ? ETCDC_E_DENIED : ETCDC_OK;
    if (sim.denies_moves || call->member != sim.leader ||
        sim.now < sim.members[call->to].away_until)
        return;
    sim_say("m%d hands over to m%d", sim.leader, call->to);
    sights[S_MOVES]++;
    if (++sim.moves > MOVES_MAX)
        sim_fail(PROMPT, "the leader is sent to and fro");
    sim.led_before = sim.leader;
    sim.leader = call->to;
    sim.term++;
    sim.elected_ms = sim.doubts_ms = sim.now + 3 * (uint64_t)FAR_MS;
}

/* --- calls --- */

static void call_free(struct call *call)
{
    struct call **at = &calls;
    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    for (size_t i = 0; i < call->answer.parts_count; i++)
        gtm_free(call->answer.parts[i].kvs);
    gtm_free(call->answer.parts);
    etcdc_txn_free(call->txn);
    gtm_timer_free(call->timer);
    gtm_free(call);
}

static void on_arrival(void *arg);

static void go(struct call *call, struct gtm_loop *loop, uint64_t ms, void (*then)(void *arg))
{
    call->timer->loop = loop;
    call->timer->call = then;
    gtm_timer_start(call->timer, ms);
}

static void on_answer(void *arg)
{
    struct call *call = arg;
    struct etcdc_answer *answer = &call->answer;
    bool awaited = call->client != NULL;
    call->client = NULL;
    answer->text = answer->code == ETCDC_E_DENIED ? "permission denied"
                   : answer->code                 ? etcdc_text(answer->code)
                                                  : "";
    if (awaited && call->member != COPY && !answer->code && answer->succeeded)
        users_told(id_key(call->txn));
    if (awaited && call->kind == STATUS)
        call->status_done(call->arg,
                          &(struct etcdc_status){
                              .code = answer->code,
                              .text = answer->text,
                              .header = answer->header,
                              .leader = call->leader,
                              .alarms = sim.source_full && call->member != COPY ? "NOSPACE" : ""});
    else if (awaited)
        call->done(call->arg, answer);
    if (call->late)
        go(call, &sim.loop, sim_between(0, 8000), on_arrival);
    else
        call_free(call);
}

static void answer_in(struct call *call, uint64_t ms)
{
    if (call->client)
        go(call, &call->client->node->loop, ms, on_answer);
    else
        call_free(call);
}

static void time_out(struct call *call)
{
    call->answer.code = call->kind == TXN ? ETCDC_E_AMBIGUOUS : ETCDC_E_TIMEOUT;
    answer_in(call, call->began_ms + CALL_MS > sim.now ? call->began_ms + CALL_MS - sim.now : 0);
}

static void on_arrival(void *arg)
{
    struct call *call = arg;
    struct member *m = &sim.members[call->member];
    bool quorum = call->kind != STATUS && !call->local, led = has_leader(call->member);
    /* As in etcd: the term is that of the last entry applied, so it comes later than the leader. */
    uint64_t term = sim.term - (sim.now < sim.elected_ms + 4 * (uint64_t)FAR_MS);
    bool strange = sim.now < m->other_until && call->kind != STATUS;
    call->late = false;
    if (strange && quorum && call->client && call->client->expects >= STRANGER)
        sim_fail(OWN_CLUSTER, "a request is sent to another cluster");
    if (strange || sim.now < m->away_until || (quorum && (!led || sim.now < m->stuck_until))) {
        time_out(call);
        return;
    }
    call->answer = (struct etcdc_answer){.header = {etcd_of(call->member)->id, call->member + 1u,
                                                    term, member_applied(call->member)},
                                         .lease = 1};
    if (sim.now < m->other_until)
        call->answer.header.cluster_id = STRANGER + (unsigned)call->member;
    if (call->kind == GRANT && sim.source_full)
        call->answer.code = ETCDC_E_NO_SPACE;
    call->leader = call->member == COPY      ? COPY + 1u
                   : led                     ? sim.leader + 1u
                   : sim.now < sim.doubts_ms ? sim.led_before + 1u
                                             : 0;
    if (sim.mutant == M_DEAF_TO_ELECTIONS && call->member != COPY) {
        call->answer.header.raft_term = 1;
        call->leader = 1;
    }
    if (call->kind == TXN)
        run_txn(call);
    else if (call->kind == READ)
        run_read(call);
    else if (call->kind == MOVE)
        run_move(call);
    if (quorum && call->answer.header.revision > m->applied)
        m->applied = call->answer.header.revision;
    unsigned trips = !quorum || call->member == COPY ? 0 : call->member == sim.leader ? 1 : 2;
    if (sim_chance(sim.loss_percent))
        time_out(call);
    else
        answer_in(call, call->way_ms + 2 * (uint64_t)FAR_MS * trips +
                            (sim_chance(sim.loss_percent) ? sim_between(0, 900) : 0));
}

static int start(struct etcdc *client, struct call asked)
{
    struct call *call = sim_sure(gtm_memdup(&asked, sizeof(asked)));
    call->next = calls;
    calls = call;
    call->client = client;
    call->member = client->member;
    call->began_ms = sim.now;
    call->way_ms = client->node->index == client->member ? 1 : FAR_MS;
    call->timer = gtm_timer_new(&sim.loop, on_arrival, call);
    bool lost = !reaches(client) || sim_chance(sim.loss_percent);
    call->late = lost && call->kind == TXN && sim_chance(50);
    if (lost)
        time_out(call);
    else
        gtm_timer_start(call->timer,
                        call->way_ms + (sim_chance(sim.loss_percent) ? sim_between(0, 900) : 0));
    return ETCDC_OK;
}

int etcdc_commit(struct etcdc *client, struct etcdc_txn *txn, unsigned flags, etcdc_done_fn *done,
                 void *arg)
{
    return start(client, (struct call){.txn = txn, .done = done, .arg = arg});
}

int etcdc_range(struct etcdc *client, struct etcdc_buf key, struct etcdc_buf end, int64_t limit,
                int64_t revision, unsigned flags, etcdc_done_fn *done, void *arg)
{
    struct etcdc_txn *txn = etcdc_txn_new();
    int64_t keys = 0;
    for (const struct call *call = calls; call && end.n; call = call->next)
        if (call->kind == READ && call->client && call->client->node == client->node)
            keys += call->txn->ops[0].number;
    if (keys > KEYS_MAX)
        sim_fail(BOUNDED, "a node has asked for %d keys at once", (int)keys);
    etcdc_txn_range(txn, false, key, end, limit);
    return start(client, (struct call){.kind = READ,
                                       .txn = txn,
                                       .revision = revision,
                                       .local = flags & ETCDC_SERIALIZABLE ||
                                                sim.mutant == M_ALL_READS_LOCAL,
                                       .done = done,
                                       .arg = arg});
}

int etcdc_lease_grant(struct etcdc *client, int64_t ttl_s, etcdc_done_fn *done, void *arg)
{
    return start(client, (struct call){.kind = GRANT, .done = done, .arg = arg});
}

int etcdc_status(struct etcdc *client, size_t endpoint, etcdc_status_fn *done, void *arg)
{
    return start(client, (struct call){.kind = STATUS, .status_done = done, .arg = arg});
}

int etcdc_move_leader(struct etcdc *client, size_t endpoint, uint64_t to_member_id,
                      etcdc_done_fn *done, void *arg)
{
    return start(
        client, (struct call){.kind = MOVE, .to = (int)to_member_id - 1, .done = done, .arg = arg});
}

void etcdc_cancel(struct etcdc *client, const void *arg)
{
    for (struct call *call = calls; call; call = call->next)
        if (call->client == client && call->arg == arg)
            call->client = NULL;
}

/* --- clients --- */

struct etcdc *etcdc_new(const struct etcdc_opts *opts, struct gtm_error *err)
{
    struct etcdc *client = sim_sure(gtm_malloc(sizeof(*client)));
    client->member = opts->endpoints[0][strlen("http://m")] - '0';
    client->expects = 0;
    client->node = sim.nodes;
    while (&client->node->loop != opts->loop)
        client->node++;
    return client;
}

void etcdc_free(struct etcdc *client)
{
    for (struct call *call = calls; call; call = call->next)
        if (call->client == client)
            call->client = NULL;
    gtm_free(client);
}

void etcdc_expect_cluster(struct etcdc *client, uint64_t cluster_id)
{
    client->expects = cluster_id;
}

void clients_end(void)
{
    while (calls)
        call_free(calls);
}

/* --- histories --- */

static void end_history(const struct etcdc_history *h, int code)
{
    gtm_timer_stop(h->timer);
    h->cb(h->arg, &(struct etcdc_event){.type = ETCDC_FAILED, .code = code, .text = "it broke"});
}

static void on_history(void *arg)
{
    struct etcdc_history *h = arg;
    const struct etcd *etcd = &sim.source;
    int64_t until = member_applied(h->client->member);
    gtm_timer_start(h->timer, HISTORY_MS);
    if (!reaches(h->client) || until <= h->seen)
        return;
    if (h->seen < etcd->compacted) {
        end_history(h, ETCDC_E_COMPACTED);
        return;
    }
    size_t first = etcd_behind(etcd, h->seen), end = etcd_behind(etcd, until);
    size_t breaks = sim_chance(sim.loss_percent) ? sim_between(first, end - 1) : end;
    for (size_t i = first + (sim.mutant == M_GAP && sim_chance(5)); i < breaks; i++) {
        const struct version *v = &etcd->log[i].version;
        struct etcdc_kv kv = {etcd->log[i].key->name, v->value, v->created, v->revision, 1, 0};
        h->cb(h->arg, &(struct etcdc_event){.type = v->created ? ETCDC_PUT : ETCDC_DELETE,
                                            .kv = &kv,
                                            .revision = v->revision});
    }
    h->seen = until;
    if (breaks < end)
        end_history(h, ETCDC_E_UNAVAILABLE);
    else
        h->cb(h->arg, &(struct etcdc_event){.type = ETCDC_REVISION, .revision = until});
}

struct etcdc_history *etcdc_history(struct etcdc *client, int64_t after, etcdc_watch_fn *cb,
                                    void *arg)
{
    struct etcdc_history *h = sim_sure(gtm_malloc(sizeof(*h)));
    *h = (struct etcdc_history){client, gtm_timer_new(&client->node->loop, on_history, h), after,
                                cb, arg};
    gtm_timer_start(h->timer, HISTORY_MS);
    return h;
}

void etcdc_history_close(struct etcdc_history *history)
{
    if (history)
        gtm_timer_free(history->timer);
    gtm_free(history);
}
