/* SPDX-License-Identifier: Apache-2.0
 *
 * The order of refreshes, and the threads that run them. See secondary_int.h.
 *
 * Each primary has two lanes: one for zones for which it has sent a NOTIFY, and one for the other
 * refreshes of zones that list it first. The two kinds have separate limits, and a refresh after a
 * NOTIFY talks to its sender only. So nothing that a silent primary holds up is needed for the
 * NOTIFY of another.
 *
 * A primary that has let several queries in a row time out is silent. One refresh at a time still
 * waits for it, and the others skip it until it answers.
 */
#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/zones/transfer/secondary_int.h"

#include <arpa/inet.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define WORKERS         64
#define PER_LANE        4                 /* refreshes at once */
#define PER_KIND        (WORKERS / KINDS) /* the same, in all lanes of one kind */
#define SILENT_TIMEOUTS 3                 /* one lost packet does not make a primary silent */
#define INTERRUPT_MS    300

enum kind { SCHEDULED = 0, NOTIFIED, KINDS };

struct gtm__lane {
    enum kind kind;
    unsigned running;
    TAILQ_HEAD(, gtm__copy) waiting;
    TAILQ_ENTRY(gtm__lane) link; /* while zones wait in it */
};

struct gtm__primary {
    struct gtm__lane lanes[KINDS];
    bool has_answered;
    unsigned timeouts;     /* in a row */
    uint64_t timed_out_ms; /* monotonic: when it last failed to answer both by UDP and by TCP */
    /* A refresh is waiting for it: a short time, or the full time because no other one answers. */
    bool probed_briefly, probed_fully;
    char text[GTM__PRIMARY_TEXT_BYTES];
};

struct worker {
    struct gtm__queue *queue;
    bool alive;
    pthread_t thread;
    sem_t wake;
    int cancel_fd;
    bool cancelled;                       /* cancel_fd is readable */
    _Atomic(struct gtm__transfer *) next; /* woken without one, the thread ends */
    struct gtm__copy *copy;               /* NULL = idle */
    struct gtm__lane *lane;
};

struct gtm__queue {
    struct gtm_secondary *secondary;
    struct gtm_map *primaries; /* by their text; they stay */
    TAILQ_HEAD(, gtm__lane) lanes[KINDS];
    unsigned running[KINDS];
    struct worker workers[WORKERS];
};

/* --- primaries --- */

static bool same_address(const struct gtm_network *a, const struct gtm_network *b)
{
    return a->family == b->family && memcmp(a->addr, b->addr, a->family == 4 ? 4 : 16) == 0;
}

/* NULL: out of memory. */
static struct gtm__primary *primary_of(struct gtm__queue *q, const struct gtm_zone_peer *peer)
{
    char address[INET6_ADDRSTRLEN] = "", text[GTM__PRIMARY_TEXT_BYTES];
    inet_ntop(peer->address.family == 4 ? AF_INET : AF_INET6, peer->address.addr, address,
              sizeof(address));
    snprintf(text, sizeof(text), "%s port %u", address, peer->port);
    struct gtm__primary *p = gtm_map_ensure(q->primaries, text, sizeof(*p));
    if (!p || p->text[0])
        return p;
    memcpy(p->text, text, sizeof(text));
    for (enum kind kind = SCHEDULED; kind < KINDS; kind++) {
        p->lanes[kind].kind = kind;
        TAILQ_INIT(&p->lanes[kind].waiting);
    }
    return p;
}

static bool is_silent(const struct gtm__primary *p)
{
    return p->timeouts >= SILENT_TIMEOUTS;
}

static const struct gtm_zone_conf *conf_of(const struct gtm__queue *q, const struct gtm__copy *c)
{
    return &q->secondary->opts.now->intent->zones[c->zone];
}

/* The primary whose NOTIFY has not been followed yet, or NULL. */
static const struct gtm_zone_peer *sender_of(const struct gtm__queue *q, const struct gtm__copy *c)
{
    const struct gtm_zone_conf *conf = conf_of(q, c);
    for (size_t i = 0; c->notified && !c->requested && i < conf->primaries_count; i++)
        if (same_address(&conf->primaries[i].address, &c->told))
            return &conf->primaries[i];
    return NULL;
}

/* --- one refresh --- */

enum rank { SENDER = 0, ANSWERING, SILENT, RANKS };

/* False: out of memory. */
static bool add_primaries(struct gtm__queue *q, const struct gtm__copy *c, struct gtm__transfer *t,
                          enum rank rank)
{
    const struct gtm_zone_conf *conf = conf_of(q, c);
    for (size_t i = 0; i < conf->primaries_count && t->count < conf->primaries_count; i++) {
        const struct gtm_zone_peer *peer = &conf->primaries[i];
        struct gtm__primary *p = primary_of(q, peer);
        if (!p)
            return false;
        enum rank its = is_silent(p) && !c->force ? SILENT : ANSWERING;
        if ((same_address(&peer->address, &c->told) ? SENDER : its) != rank)
            continue;
        const struct dns_tsig_key *key =
            peer->has_key ? gtm_settings_key(q->secondary->opts.now->settings, peer->key) : NULL;
        struct gtm__transfer_from *from = &t->primaries[t->count++];
        struct gtm_listen to;
        gtm_listen_make(&(struct gtm_listen_raw){peer->address, peer->port}, &to);
        *from = (struct gtm__transfer_from){
            .primary = p, .addr = to.addr, .addr_len = to.addr_len, .has_key = key != NULL};
        memcpy(from->text, p->text, sizeof(from->text));
        if (key)
            from->key = *key;
    }
    return true;
}

static struct gtm__transfer *transfer_new(struct gtm__queue *q, const struct gtm__copy *c,
                                          bool sender_only)
{
    const struct gtm_secondary_opts *opts = &q->secondary->opts;
    const struct gtm_zone_conf *conf = conf_of(q, c);
    struct gtm__transfer *t = gtm_calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    size_t len = 0;
    t->primaries = gtm_calloc(conf->primaries_count, sizeof(*t->primaries));
    t->path = gtm_compiled_zone_path(opts->now->compiled, c->zone);
    t->compiled = gtm_compiled_ref(opts->now->compiled);
    bool ok =
        t->primaries && t->path &&
        !dns_name_parse(conf->name, strlen(conf->name), (const uint8_t *)"", t->zone, &len, NULL);
    for (enum rank rank = SENDER; ok && rank < (sender_only ? ANSWERING : RANKS); rank++)
        ok = add_primaries(q, c, t, rank);
    if (!ok) {
        gtm__transfer_free(t);
        return NULL;
    }
    /* A copy that has not come into service by the time of the next refresh is fetched again. */
    bool fetched = c->fetched && c->due && !c->requested;
    t->index = c->zone;
    t->copies = opts->copies;
    t->force = c->force;
    t->partial = t->count < conf->primaries_count;
    t->told = c->told;
    t->has_copy = c->loaded || fetched;
    t->direct = !t->has_copy && !c->failures && conf->primaries_count == 1 &&
                t->primaries->primary->has_answered && !t->primaries->primary->timeouts;
    t->have_serial = fetched ? c->fetched_serial : c->serial;
    if (c->loaded)
        t->have = dns_zone_ref(gtm_compiled_zone(opts->now->compiled, c->zone));
    return t;
}

/* Marks the silent primaries that other refreshes wait for. False: none is left to be asked. */
static bool skip_silent(struct gtm__transfer *t)
{
    bool all_silent = true, any = false;
    for (size_t i = 0; i < t->count; i++)
        all_silent &= is_silent(t->primaries[i].primary);
    for (size_t i = 0; i < t->count; i++) {
        struct gtm__transfer_from *from = &t->primaries[i];
        bool *probed = all_silent ? &from->primary->probed_fully : &from->primary->probed_briefly;
        from->skipped = is_silent(from->primary) && *probed;
        if (is_silent(from->primary) && !from->skipped) {
            from->probe = probed;
            *probed = true;
        }
        any |= !from->skipped;
    }
    return any;
}

/* Has each of its primaries failed to answer another zone's query since that time? */
static bool all_timed_out(const struct gtm__transfer *t, uint64_t since_ms)
{
    for (size_t i = 0; i < t->count; i++)
        if (!is_silent(t->primaries[i].primary) || t->primaries[i].primary->timed_out_ms < since_ms)
            return false;
    return true;
}

static void note_answers(const struct gtm__transfer *t, uint64_t now_ms)
{
    for (size_t i = 0; i < t->count; i++) {
        const struct gtm__transfer_from *from = &t->primaries[i];
        struct gtm__primary *p = from->primary;
        if (from->probe)
            *from->probe = false;
        p->has_answered |= from->answered;
        if (from->replied)
            p->timeouts = 0;
        else if (from->timed_out && !is_silent(p))
            p->timeouts++;
        if (from->timed_out && !from->quick)
            p->timed_out_ms = now_ms;
    }
}

/* --- threads --- */

static void on_done(void *arg)
{
    struct worker *w = arg;
    struct gtm__queue *q = w->queue;
    struct gtm_secondary *s = q->secondary;
    struct gtm__copy *c = w->copy;
    struct gtm__transfer *t = c->transfer;
    uint64_t count = 0;
    if (w->cancelled)
        (void)!read(w->cancel_fd, &count, sizeof(count));
    w->cancelled = false;
    w->copy = NULL;
    w->lane->running--;
    q->running[w->lane->kind]--;
    c->transfer = NULL;
    c->interrupted = t->rc == GTM_ESTATE;
    note_answers(t, gtm_mono_ms(s->opts.clock));
    /* Loading costs something for every zone that there is, so a burst is loaded together. */
    bool news = c->named && gtm__copy_refreshed(s, c, t);
    bool last = !w->lane->running && TAILQ_EMPTY(&w->lane->waiting);
    if (news && (last || w->lane->kind == NOTIFIED))
        s->load_ms = 0;
    if (news && last)
        gtm_timer_start(s->timer, 0);
    gtm__transfer_free(t);
    if (c->named && c->due)
        gtm__queue_add(q, c);
    gtm__queue_run(q);
}

static void *work(void *arg)
{
    struct worker *w = arg;
    for (;;) {
        while (sem_wait(&w->wake) != 0)
            continue;
        struct gtm__transfer *t = atomic_exchange(&w->next, NULL);
        if (!t)
            return NULL;
        gtm__transfer_run(t);
        /* Otherwise the zone would never be refreshed again: that is worth waiting. */
        while (gtm_loop_post(w->queue->secondary->opts.loop, on_done, w) != GTM_OK)
            (void)nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
    }
}

/* NULL: no thread can be started. */
static struct worker *idle_worker(struct gtm__queue *q)
{
    struct worker *w = q->workers;
    while (w->copy)
        w++;
    if (w->cancel_fd < 0)
        w->cancel_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (w->cancel_fd >= 0 && !w->alive)
        w->alive = gtm_thread_start(&w->thread, work, w) == 0;
    return w->alive ? w : NULL;
}

static void cancel(struct worker *w)
{
    w->cancelled = true;
    (void)!write(w->cancel_fd, &(uint64_t){1}, sizeof(uint64_t));
}

static void begin(struct gtm__queue *q, struct gtm__copy *c, struct gtm__lane *lane)
{
    gtm_invariant(!c->transfer, "a zone has one refresh at a time");
    bool sender_only = sender_of(q, c) != NULL, skips = !sender_only && !c->requested;
    struct worker *w = idle_worker(q);
    struct gtm__transfer *t = w ? transfer_new(q, c, sender_only) : NULL;
    bool hopeless = t && skips && all_timed_out(t, c->due_since_ms);
    if (t && skips && !hopeless && !skip_silent(t)) {
        gtm__transfer_free(t); /* it stays due */
        return;
    }
    c->due = c->force = c->requested = c->notified = false;
    c->due_since_ms = 0;
    c->told.family = 0;
    if (!t || hopeless) {
        char why[GTM__PRIMARY_TEXT_BYTES + 32] = "cannot start a thread";
        if (t)
            snprintf(why, sizeof(why), "%s: no answer in time", t->primaries[t->count - 1].text);
        gtm__copy_failed(q->secondary, c, why);
        gtm__transfer_free(t);
        return;
    }
    t->cancel_fd = w->cancel_fd;
    c->transfer = t;
    w->copy = c;
    w->lane = lane;
    lane->running++;
    q->running[lane->kind]++;
    w->next = t;
    sem_post(&w->wake);
}

/* --- lanes --- */

/* Never twice in a row, so that two slow primaries that keep sending NOTIFY cannot starve it. */
static void interrupt(struct gtm__queue *q, const struct gtm__copy *c,
                      const struct gtm__primary *sender)
{
    const struct gtm__transfer *t = c->transfer;
    uint64_t since_ms = t->waiting_since_ms;
    if (c->interrupted || t->force || t->primaries[t->talks_to].primary == sender || !since_ms ||
        gtm_mono_ms(gtm_clock_system()) < since_ms + INTERRUPT_MS)
        return;
    struct worker *w = q->workers;
    while (w->copy != c)
        w++;
    cancel(w);
}

void gtm__queue_remove(struct gtm__queue *q, struct gtm__copy *c)
{
    struct gtm__lane *lane = c->lane;
    if (!lane)
        return;
    c->lane = NULL;
    TAILQ_REMOVE(&lane->waiting, c, link);
    if (TAILQ_EMPTY(&lane->waiting))
        TAILQ_REMOVE(&q->lanes[lane->kind], lane, link);
}

void gtm__queue_add(struct gtm__queue *q, struct gtm__copy *c)
{
    const struct gtm_zone_peer *sender = sender_of(q, c);
    if (!sender && (c->lane || c->transfer))
        return;
    struct gtm__primary *p = primary_of(q, sender ? sender : conf_of(q, c)->primaries);
    struct gtm__lane *lane = p ? &p->lanes[sender ? NOTIFIED : SCHEDULED] : NULL;
    if (p && c->transfer)
        interrupt(q, c, p);
    if (!lane || c->transfer || c->lane == lane)
        return;
    gtm__queue_remove(q, c);
    if (TAILQ_EMPTY(&lane->waiting))
        TAILQ_INSERT_TAIL(&q->lanes[lane->kind], lane, link);
    TAILQ_INSERT_TAIL(&lane->waiting, c, link);
    c->lane = lane;
    if (!c->due_since_ms)
        c->due_since_ms = gtm_mono_ms(q->secondary->opts.clock);
}

/* The lane whose turn it is, or NULL. At most PER_KIND / PER_LANE full ones are passed. */
static struct gtm__lane *next_lane(struct gtm__queue *q, enum kind kind)
{
    struct gtm__lane *lane = q->running[kind] < PER_KIND ? TAILQ_FIRST(&q->lanes[kind]) : NULL;
    while (lane && lane->running == PER_LANE)
        lane = TAILQ_NEXT(lane, link);
    if (lane) {
        TAILQ_REMOVE(&q->lanes[kind], lane, link);
        TAILQ_INSERT_TAIL(&q->lanes[kind], lane, link);
    }
    return lane;
}

void gtm__queue_run(struct gtm__queue *q)
{
    struct gtm__lane *lane;
    while (!q->secondary->paused &&
           ((lane = next_lane(q, NOTIFIED)) != NULL || (lane = next_lane(q, SCHEDULED)) != NULL)) {
        struct gtm__copy *c = TAILQ_FIRST(&lane->waiting);
        gtm__queue_remove(q, c);
        begin(q, c, lane);
    }
}

/* --- life --- */

struct gtm__queue *gtm__queue_new(struct gtm_secondary *s)
{
    struct gtm__queue *q = gtm_calloc(1, sizeof(*q));
    if (!q || !(q->primaries = gtm_map_new())) {
        gtm_free(q);
        return NULL;
    }
    q->secondary = s;
    for (enum kind kind = SCHEDULED; kind < KINDS; kind++)
        TAILQ_INIT(&q->lanes[kind]);
    for (struct worker *w = q->workers; w < q->workers + WORKERS; w++) {
        w->queue = q;
        w->cancel_fd = -1;
        sem_init(&w->wake, 0, 0);
    }
    return q;
}

void gtm__queue_cancel(struct gtm__queue *q)
{
    for (struct worker *w = q->workers; w < q->workers + WORKERS; w++) {
        if (w->copy)
            cancel(w);
        if (w->alive)
            sem_post(&w->wake);
    }
    for (struct worker *w = q->workers; w < q->workers + WORKERS; w++) {
        if (w->alive)
            pthread_join(w->thread, NULL);
        w->alive = false;
    }
}

void gtm__queue_free(struct gtm__queue *q)
{
    if (!q)
        return;
    for (struct worker *w = q->workers; w < q->workers + WORKERS; w++) {
        gtm_fs_close(w->cancel_fd);
        sem_destroy(&w->wake);
    }
    gtm_map_free(q->primaries, gtm_free);
    gtm_free(q);
}
