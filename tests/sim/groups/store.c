/* SPDX-License-Identifier: Apache-2.0
 *
 * etcd, the ways to it, and each process's copy. A copy is brought up to date when it is asked for,
 * so it skips states; the journal reaches it by a way of its own.
 */
#include "tests/sim/groups/world.h"

#include "tests/support/certificates.h"

#include <stdio.h>
#include <string.h>

#define REVISIONS  16384
#define CHANGES    2048
#define SPECS      64
#define PARCELS    32
#define NOTICE_MS  2000u /* a shorter break is not noticed, and the watch goes on */
#define GIVE_UP_MS 1000u /* on an answer */

/* A commit or a report on its way. */
struct parcel {
    uint32_t due_at;
    int host;
    bool begins, lineage, had_majority;
    const struct repl_own *own, *read_own;
    const struct repl_sync *sync, *read_sync;
    const struct gtm_operation *op, *read_op;
    const struct repl_report *report, *read_report;
    const struct repl_spec *read_spec;
    const struct gtm_json *evidence;
    struct repl_sighting sighting; /* epoch 0: it is none */
};

static struct revision revisions[REVISIONS];
static struct repl_report reports[REVISIONS];
static struct repl_spec specs[SPECS];
static struct repl_own owns[CHANGES];
static struct repl_sync syncs[CHANGES];
static struct gtm_operation operations[CHANGES];
static struct gtm_json *evidence[CHANGES];
static struct parcel parcels[PARCELS];
static int head, reports_count, changes_count, parcels_count;

void store_begin(void)
{
    static const struct repl_sync none;
    for (int n = 0; n < changes_count; n++) {
        gtm_json_free(evidence[n]);
        evidence[n] = NULL;
    }
    head = reports_count = changes_count = parcels_count = 0;
    revisions[0] = (struct revision){.own = &repl_own_none, .sync = &none};
    sim.head = revisions;
    store_spec();
    for (int host = 0; host < HOSTS; host++)
        store_forget(host);
}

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
        if (old->seen[r].at != new->seen[r].at) {
            copy->sightings[r] = new->seen[r].said;
            memcpy(copy->sightings[r].region, sim_name(MEMBERS + r), sizeof("us"));
            copy->sightings[r].heard_ms = heard_ms;
        }
}

void store_forget(int host)
{
    struct copy *copy = &sim.copies[host];
    *copy = (struct copy){.broken_at = 1};
    copy->view.sightings = copy->sightings;
    copy->view.sightings_count = REGIONS;
    for (int r = 0; r < REGIONS; r++)
        memcpy(copy->sightings[r].region, sim_name(MEMBERS + r), sizeof("us"));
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

static struct revision *next_revision(void)
{
    if (head + 1 == REVISIONS) {
        sim_fail(RUNAWAY, "the store is full of revisions");
        return &revisions[head];
    }
    revisions[head + 1] = revisions[head];
    revisions[++head].at = sim.now;
    sim.head = &revisions[head];
    return &revisions[head];
}

static void notify(int first_host)
{
    for (int host = first_host; host < HOSTS; host++)
        wake(T_PROCESS + host, delay_ms(host, F_COPY_LATE));
}

void store_spec(void)
{
    if (sim.spec.intent == SPECS) {
        sim_fail(RUNAWAY, "the store is full of specs");
        return;
    }
    struct repl_spec *kept = &specs[sim.spec.intent++];
    next_revision()->spec = memcpy(kept, &sim.spec, offsetof(struct repl_spec, members[MEMBERS]));
    notify(0);
}

static void send(struct parcel *parcel)
{
    int host = parcel->host;
    uint32_t ms = suffers(host, F_COMMITS_LATE) ? sim_between(100, 5000) : sim.latency_ms[host];
    ms += fault_holds_ms(host);
    parcel->due_at = sim.now + ms;
    if (parcels_count < PARCELS)
        parcels[parcels_count++] = *parcel;
    wake(T_POST, ms);
}

const struct repl_report *store_report(int m, const struct repl_report *report, bool news)
{
    if (reports_count == REVISIONS)
        sim_fail(RUNAWAY, "the store is full of reports");
    const struct repl_report *read = sim.copies[m].view.reports[m];
    bool held = fault_holds_ms(m);
    if (!(held || reaches(m, STORE)) || read != sim.head->reports[m] || reports_count == REVISIONS)
        return NULL;
    struct repl_report *kept = &reports[reports_count++];
    *kept = *report;
    if (held || suffers(m, F_COMMITS_LATE))
        send(&(struct parcel){.host = m, .report = kept, .read_report = read});
    else
        next_revision()->reports[m] = kept;
    if (news)
        notify(MEMBERS);
    return kept;
}

static void put_sighting(int host, const struct repl_sighting *sighting)
{
    struct revision *new = next_revision();
    new->seen[sim.region[host]].said = *sighting;
    new->seen[sim.region[host]].at = sim.now;
    notify(MEMBERS);
}

uint32_t store_sighting(int host, const struct repl_sighting *sighting)
{
    uint32_t held_ms = fault_holds_ms(host);
    if (held_ms)
        send(&(struct parcel){.host = host, .sighting = *sighting});
    else
        put_sighting(host, sighting);
    return held_ms ? held_ms + sim.latency_ms[host] + 1 : 0;
}

uint32_t store_commit(int host, const struct repl_change *change)
{
    const struct copy *copy = &sim.copies[host];
    struct parcel parcel = {.host = host,
                            .begins = change->begins,
                            .lineage = change->has_lineage,
                            .had_majority = reaches(host, STORE),
                            .read_spec = copy->view.spec,
                            .read_own = copy->view.own,
                            .read_sync = copy->view.sync,
                            .read_op = copy->op};
    bool lossy = suffers(host, F_ANSWERS_LOST);
    if ((!parcel.had_majority && sim.mutant != M_MINORITY_COMMITS) || (lossy && one_in(2)))
        return GIVE_UP_MS;
    if (changes_count == CHANGES) {
        sim_fail(RUNAWAY, "the store is full of changes");
        return GIVE_UP_MS;
    }
    int n = changes_count++;
    if (change->has_own)
        parcel.own = memcpy(&owns[n], &change->own, sizeof(owns[n]));
    if (change->has_sync)
        parcel.sync = memcpy(&syncs[n], &change->sync, sizeof(syncs[n]));
    if (change->has_op) {
        gtm_operation_copy(&operations[n], &change->op);
        parcel.op = &operations[n];
    }
    if (sim.certifies && sim.mutant == NO_MUTANT && repl_evidence_due(&copy->view, change))
        parcel.evidence = evidence[n] =
            evidence_with(revisions[copy->revision].evidence, &copy->view, change);
    send(&parcel);
    if (lossy || suffers(host, F_COMMITS_LATE) || suffers(host, F_COPY_LATE) ||
        suffers(host, F_JOURNAL_LATE) || !reaches(STORE, host) || fault_holds_ms(host))
        return GIVE_UP_MS;
    return 2 * sim.latency_ms[host] + 1;
}

static bool guards_hold(const struct parcel *parcel)
{
    const struct revision *now = sim.head;
    if (sim.mutant == (parcel->begins ? M_BEGIN_UNGUARDED : M_OWN_UNGUARDED))
        return true;
    if (parcel->read_own != now->own || parcel->read_spec != now->spec ||
        (parcel->read_sync != now->sync && sim.mutant != M_SYNC_UNGUARDED))
        return false;
    if (parcel->begins)
        return !now->op || gtm_operation_ended(now->op);
    return !parcel->op || parcel->read_op == now->op;
}

static void trace_documents(const char *who, const struct revision *old)
{
    const struct repl_own *own = sim.head->own;
    const struct repl_sync *sync = sim.head->sync;
    const struct gtm_operation *op = sim.head->op;
    char a[REPL_SET_BYTES], b[REPL_SET_BYTES];
    if (op && op != old->op)
        sim_trace("STORE by %s: %s %s at %s%s %s", who, op->kind,
                  gtm_operation_state_words[op->state], gtm_operation_step(op),
                  op->accept_loss ? ", loss accepted" : "", op->state ? op->why : "");
    if (own != old->own)
        sim_trace("STORE by %s: epoch %d %s %s, next %s, source %s, timeline %u, floor %s", who,
                  (int)own->epoch, repl_state_words[own->state], sim_name(own->member),
                  sim_name(own->next), sim_name(own->source), own->timeline,
                  repl_position_text(own->floor, a));
    if (sync != old->sync)
        sim_trace("STORE by %s: sync %d, seal %u of %s, database %u of %s%s", who,
                  (int)sync->version, sync->seal.acks,
                  repl_set_text(&sim.spec, sync->seal.voters, a), sync->database.acks,
                  repl_set_text(&sim.spec, sync->database.voters, b),
                  sync->untouched ? ", untouched" : "");
}

static void arrive(const struct parcel *parcel)
{
    if (!reaches(STORE, STORE))
        return;
    if (parcel->sighting.epoch) {
        put_sighting(parcel->host, &parcel->sighting);
        return;
    }
    if (parcel->report) {
        if (parcel->read_report == sim.head->reports[parcel->host])
            next_revision()->reports[parcel->host] = parcel->report;
        return;
    }
    if (!guards_hold(parcel))
        return;
    const struct revision *old = sim.head;
    struct revision *new = next_revision();
    new->own = parcel->own ? parcel->own : old->own;
    new->sync = parcel->sync ? parcel->sync : old->sync;
    new->op = parcel->op ? parcel->op : old->op;
    new->evidence = parcel->evidence ? parcel->evidence : old->evidence;
    if (sim.trace)
        trace_documents(sim_name(parcel->host), old);
    if (!parcel->had_majority)
        sim_fail(MAJORITY, "%s has changed the group while it was cut off", sim_name(parcel->host));
    if (parcel->op)
        cover_operation(old->op, new->op);
    check_commit(old, parcel->lineage);
    if (parcel->evidence && gtm_operation_ended(new->op))
        check_certificate(parcel->evidence);
    notify(0);
    clients_write();
    fault_aim(parcel->host);
}

void store_turn(void)
{
    for (int n = 0; n < parcels_count;) {
        struct parcel parcel = parcels[n];
        if (parcel.due_at > sim.now) {
            wake(T_POST, parcel.due_at - sim.now);
            n++;
            continue;
        }
        parcels[n] = parcels[--parcels_count];
        arrive(&parcel);
    }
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
    parcels_count = 0;
    if (sim.trace)
        trace_documents("a backup", old);
    for (int host = 0; host < HOSTS; host++) {
        sim.copies[host].broken_at = 1;
        memset(sim.copies[host].view.heard_ms, 0, sizeof(sim.copies[host].view.heard_ms));
    }
    check_restore();
    store_links();
}
