/* SPDX-License-Identifier: Apache-2.0
 *
 * etcd, the ways to it, and each process's copy. A copy is brought up to date when it is asked for,
 * so it skips states; the journal reaches it by a way of its own.
 */
#include "tests/sim/groups/store.h"

#include "gtm/base/assert.h"

#include <string.h>

#define REVISIONS    16384
#define MEMORY_BYTES (256u << 20)
#define SPARE_BYTES  (8u << 20) /* for the rest of a seed that has failed */
#define ALIGNMENT    64u
#define NOTICE_MS    2000u /* a shorter break is not noticed, and the watch goes on */
#define GIVE_UP_MS   1000u /* on an answer */
#define RETRY_MS     100u  /* a report or vote is sent again so often ... */
#define COMMIT_MS    3000u /* ... for so long */

static const struct repl_sync no_sync;
static struct revision revisions[REVISIONS];
static alignas(ALIGNMENT) char memory[MEMORY_BYTES + SPARE_BYTES];
static size_t used;
static int head;

void *store_keep(const void *bytes, size_t size)
{
    char *kept = memory + used;
    used += (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (used > MEMORY_BYTES)
        sim_fail(RUNAWAY, "the store is full of documents");
    gtm_invariant(used <= sizeof(memory), "a seed that has failed writes little more");
    return memcpy(kept, bytes, size);
}

int64_t store_revision_of(const void *document)
{
    bool absent = !document || document == &repl_own_none || document == &no_sync;
    return absent ? 0 : (const char *)document - memory;
}

const void *store_document_at(int64_t revision)
{
    return memory + revision;
}

const struct revision *store_revision(int number)
{
    return &revisions[number];
}

void store_begin(void)
{
    head = 0;
    used = ALIGNMENT;
    revisions[0] = (struct revision){.own = &repl_own_none, .sync = &no_sync};
    sim.head = revisions;
    store_spec();
}

/* --- copies --- */

static uint32_t delay_ms(int host, enum fault late)
{
    uint32_t ms = sim.latency_ms[host];
    if (suffers(host, late))
        return 100 * ms;
    return late == F_JOURNAL_LATE ? ms + ms % 3 - 1 : ms;
}

static void take(struct copy *copy, int number, uint64_t heard_ms)
{
    const struct revision *old = &revisions[copy->revision], *new = &revisions[number];
    copy->revision = number;
    copy->view.store_epoch = 1 + new->restores;
    copy->view.spec = new->spec;
    copy->view.own = new->own;
    copy->view.sync = new->sync;
    for (int m = 0; m < sim.members; m++)
        if (copy->view.reports[m] != new->reports[m]) {
            copy->view.reports[m] = new->reports[m];
            copy->view.heard_ms[m] = heard_ms;
            if (new->reports[m])
                copy->view.late_ms[m] =
                    repl_transit_note(&copy->transits[m], new->reports[m], heard_ms);
        }
    for (int r = 0; r < REGIONS; r++)
        if (old->votes[r] != new->votes[r]) {
            copy->votes[r] = new->votes[r] ? *new->votes[r] : (struct repl_probe_vote){0};
            memcpy(copy->votes[r].region, sim_name(MEMBERS + r), sizeof("us"));
            copy->votes[r].heard_ms = heard_ms;
        }
    copy->view.poolers_count = new->pooler != NULL;
    if (new->pooler && old->pooler != new->pooler) {
        copy->pooler = *new->pooler;
        copy->pooler.heard_ms = heard_ms;
    }
}

void store_forget(int host)
{
    struct copy *copy = &sim.copies[host];
    *copy = (struct copy){.broken_at = 1};
    copy->view.poolers = &copy->pooler;
    copy->view.votes = copy->votes;
    copy->view.votes_count = REGIONS;
    for (int r = 0; r < REGIONS; r++)
        memcpy(copy->votes[r].region, sim_name(MEMBERS + r), sizeof("us"));
}

void store_links(void)
{
    for (int host = 0; host < HOSTS; host++) {
        struct copy *copy = &sim.copies[host];
        if (!reaches(STORE, host) || has(sim.dead, host)) {
            copy->broken_at = copy->broken_at ? copy->broken_at : sim.now;
            continue;
        }
        if (copy->broken_at && sim.now - copy->broken_at >= NOTICE_MS) {
            take(copy, head, 0);
            copy->op_revision = head;
            copy->view.linked_ms = clock_now_ms(host);
        }
        copy->broken_at = 0;
    }
}

/* NULL: the process has not read the store since it began. */
const struct repl_view *store_view(int host)
{
    struct copy *copy = &sim.copies[host];
    copy->view.now_ms = clock_now_ms(host);
    if (!copy->broken_at) {
        uint32_t late_ms = delay_ms(host, F_COPY_LATE);
        int number = copy->revision;
        while (number < head && revisions[number + 1].at + late_ms <= sim.now)
            number++;
        if (number != copy->revision)
            take(copy, number, copy->view.now_ms);
        late_ms = delay_ms(host, F_JOURNAL_LATE);
        while (copy->op_revision < head && revisions[copy->op_revision + 1].at + late_ms <= sim.now)
            copy->op_revision++;
    } else if (sim.now - copy->broken_at >= NOTICE_MS) {
        copy->view.linked_ms = 0;
    }
    if (copy->op != revisions[copy->op_revision].op) {
        copy->op = revisions[copy->op_revision].op;
        copy->op_heard_ms = copy->view.now_ms;
    }
    copy->view.boot_ms = clock_boot_ms(host, sim.now);
    copy->view.wall_ms = WALL_MS + sim.now + sim.skew_ms[host];
    return copy->view.own ? &copy->view : NULL;
}

static void await_revision(int host, int number, enum fault late)
{
    if (number > head || sim.copies[host].broken_at)
        return;
    uint32_t at = revisions[number].at + delay_ms(host, late);
    wake(T_PROCESS + host, at > sim.now ? at - sim.now : 0);
}

void store_watch(int host)
{
    struct copy *copy = &sim.copies[host];
    if (!store_view(host))
        return;
    store_client_notify(host, copy->notified != copy->revision, copy->notified_op != copy->op);
    copy->notified = copy->revision;
    copy->notified_op = copy->op;
    await_revision(host, copy->revision + 1, F_COPY_LATE);
    if (host >= MEMBERS && copy->op != sim.head->op)
        await_revision(host, copy->op_revision + 1, F_JOURNAL_LATE);
}

/* --- transactions --- */

static struct revision *next_revision(void)
{
    if (head + 1 == REVISIONS) {
        sim_fail(RUNAWAY, "the store is full of revisions");
        return &revisions[head];
    }
    revisions[head + 1] = revisions[head];
    revisions[++head].at = sim.now;
    sim.head = &revisions[head];
    for (int host = 0; host < HOSTS; host++)
        await_revision(host, head, F_COPY_LATE);
    return &revisions[head];
}

void store_spec(void)
{
    sim.spec.intent++;
    next_revision()->spec = store_keep(&sim.spec, sizeof(sim.spec));
}

/* Otherwise it is a report or a vote. */
static bool changes_group(const struct transaction *txn)
{
    return txn->writes & (repl_bit(K_OWN) | repl_bit(K_SYNC) | repl_bit(K_OPERATION));
}

static bool comparisons_hold(const struct transaction *txn)
{
    bool begins = has(txn->compares, K_RUN);
    if (changes_group(txn) && sim.mutant == (begins ? M_BEGIN_UNGUARDED : M_OWN_UNGUARDED))
        return true;
    for (int key = 0; key < KEYS; key++)
        if (has(txn->compares, key) && !(key == K_SYNC && sim.mutant == M_SYNC_UNGUARDED) &&
            txn->expected[key] != store_revision_of(sim.head->documents[key]))
            return false;
    return true;
}

static void trace_documents(const char *who, const struct revision *old)
{
    const struct repl_own *own = sim.head->own;
    const struct repl_sync *sync = sim.head->sync;
    const struct gtm_operation *op = sim.head->op;
    char a[REPL_SET_BYTES], b[REPL_SET_BYTES];
    for (int r = 0; r < REGIONS; r++) {
        const struct repl_probe_vote *vote = sim.head->votes[r], *was = old->votes[r];
        if (vote && (!was || was->down != vote->down || was->epoch != vote->epoch))
            sim_trace("%s: %s", vote->region, vote->down ? "votes down" : "withdraws its vote");
    }
    if (op && op != old->op)
        sim_trace("STORE by %s: %s %s at %s%s %s", who, op->kind,
                  gtm_operation_state_words[op->state], gtm_operation_step(op),
                  op->accept_loss ? ", loss accepted" : "", op->state ? op->why : "");
    if (own != old->own)
        sim_trace("STORE by %s: epoch %d %s %s, next %s, source %s, timeline %u, floor %s", who,
                  (int)own->epoch, repl_state_names[own->state], sim_name(own->member),
                  sim_name(own->next), sim_name(own->source), own->timeline,
                  repl_wal_position_text(own->floor, a));
    if (sync != old->sync)
        sim_trace("STORE by %s: sync %d, seal %u of %s, database %u of %s%s", who,
                  (int)sync->version, sync->seal.acks,
                  repl_set_text(&sim.spec, sync->seal.voters, a), sync->database.acks,
                  repl_set_text(&sim.spec, sync->database.voters, b),
                  sync->untouched ? ", untouched" : "");
}

static void apply(const struct transaction *txn)
{
    const struct revision *old = sim.head;
    struct revision *new = next_revision();
    for (int key = 0; key < KEYS; key++)
        if (has(txn->writes, key))
            new->documents[key] = txn->documents[key];
    if (sim.trace)
        trace_documents(sim_name(txn->host), old);
    if (!changes_group(txn))
        return;
    if (!txn->had_majority)
        sim_fail(MAJORITY, "%s has changed the group while it was cut off", sim_name(txn->host));
    if (new->op != old->op)
        cover_operation(old->op, new->op);
    check_commit(old, txn->lineage);
    if (txn->archive)
        check_certificate(txn->archive);
    agents_hurry();
    clients_write();
    fault_aim(txn->host);
}

static void on_answer(void *arg)
{
    const struct transaction *txn = arg;
    const struct gtm_error err = {.code = txn->code};
    if (txn->done && txn->run == sim.runs[txn->host])
        txn->done(txn->arg, &(struct gtm_store_result){.code = txn->code, .err = &err});
}

/* The sender gets the result when its copy shows the commit, unless it has given up by then. */
static void on_arrival(void *arg)
{
    struct transaction *txn = arg;
    int host = txn->host;
    bool holds = comparisons_hold(txn);
    bool stored = reaches(STORE, STORE) && txn->restores == sim.head->restores;
    uint32_t ms = delay_ms(host, F_COPY_LATE);
    if (has(txn->writes, K_OPERATION) && delay_ms(host, F_JOURNAL_LATE) > ms)
        ms = delay_ms(host, F_JOURNAL_LATE);
    if (stored && reaches(STORE, host) && !(changes_group(txn) && suffers(host, F_ANSWERS_LOST)))
        txn->code = holds ? GTM_OK : GTM_ECONFLICT;
    if (txn->answer.armed)
        gtm_timer_soon(&txn->answer,
                       txn->code == GTM_ETIMEOUT || ms > GIVE_UP_MS ? GIVE_UP_MS : ms);
    if (stored && holds)
        apply(txn);
}

static void transmit(struct transaction *txn, uint32_t ms)
{
    if (suffers(txn->host, F_COMMITS_LATE))
        ms = sim_between(100, 5000);
    txn->request.call = on_arrival;
    gtm_timer_start(&txn->request, ms + fault_holds_ms(txn->host));
}

static void send_change(void *arg)
{
    struct transaction *txn = arg;
    int host = txn->host;
    if (txn->done)
        fault_aim(host);
    txn->had_majority = reaches(host, STORE);
    if (txn->run == sim.runs[host] && (txn->had_majority || sim.mutant == M_MINORITY_COMMITS) &&
        !(suffers(host, F_ANSWERS_LOST) && one_in(2)))
        transmit(txn, sim.latency_ms[host]);
}

static void send_report(void *arg)
{
    struct transaction *txn = arg;
    if (txn->run != sim.runs[txn->host] || sim.now - txn->began_at >= COMMIT_MS)
        return;
    if (reaches(txn->host, STORE) || fault_holds_ms(txn->host))
        transmit(txn, 0);
    else
        gtm_timer_start(&txn->request, RETRY_MS);
}

/* A fault that is aimed at an executor's commit may end its process, so that commit leaves only
 * when the executor has returned to the loop. */
void store_send(struct transaction *txn)
{
    bool change = changes_group(txn);
    txn->began_at = sim.now;
    txn->run = sim.runs[txn->host];
    txn->restores = sim.head->restores;
    txn->code = GTM_ETIMEOUT;
    txn->request = (struct gtm_timer){
        .loop = &sim.loops[STORE], .call = change ? send_change : send_report, .arg = txn};
    txn->answer = (struct gtm_timer){.loop = &sim.loops[txn->host], .call = on_answer, .arg = txn};
    gtm_timer_start(&txn->answer, change ? GIVE_UP_MS : COMMIT_MS + fault_holds_ms(txn->host));
    if (change && txn->done)
        gtm_timer_start(&txn->request, 0);
    else
        txn->request.call(txn);
}

/* etcd is stopped for it, so nothing is on its way any more. */
void store_restore(const struct revision *backup)
{
    const struct revision *old = sim.head;
    if (!backup)
        backup = &revisions[any_of(head + 1)];
    struct revision *new = next_revision();
    *new = *backup;
    new->spec = old->spec;
    new->restores = old->restores + 1;
    new->at = sim.now;
    if (sim.trace)
        trace_documents("a backup", old);
    for (int host = 0; host < HOSTS; host++) {
        sim.copies[host].broken_at = 1;
        memset(sim.copies[host].view.heard_ms, 0, sizeof(sim.copies[host].view.heard_ms));
    }
    check_restore();
    store_links();
}
