/* SPDX-License-Identifier: Apache-2.0
 *
 * See session.h. A session lives in a slot of its target, and is in one of three states:
 *
 *     probing ──ends cleanly──► idle ──a probe starts──► probing
 *        └──cancelled──► abandoned ──ends cleanly──► idle          every other end frees the slot
 */
#include "health/probe/session.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "health/probe/connect.h"
#include "health/probe/trust.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SESSION_MS    60000
#define PAUSE_MS      10000   /* the longest pause after an answer that the server logs */
#define LONG_PAUSE_MS 3600000 /* and after one that counts against this host */
#define CASCADE_MAX   8       /* upstreams that are followed; they may form a circle */
#define SEEN_MS       5000 /* for this and three intervals, what was seen of a server still counts */

struct slot {
    struct health_sessions *all;
    struct health_session *session; /* NULL: the slot is free */
    struct health_probe *probe;     /* NULL: the session is idle or abandoned */
    struct event event;
    bool idle, reused;
    bool knocks;                /* it only connects, during a pause */
    int64_t opened_ms, ends_ms; /* ends_ms holds while there is no probe */
};

/* The prober of one target. */
struct health_sessions {
    struct health_io *io;
    const struct health_spec *spec;
    const struct health_protocol *protocol;
    void *owner; /* for io->on_hangup */
    struct slot slots[HEALTH_SESSIONS_MAX];
    struct health_probe *waiting; /* for a slot; linked by `next` */
    unsigned logged;              /* answers in a row that the server has logged */
    int64_t logged_ms, pause_ends_ms;
    int64_t silent_since_ms;        /* sessions were abandoned, and none has ended; or 0 */
    struct health_outcome repeated; /* during the pause */
    bool wrong_role;                /* when the server last said its role */
    /* The members below serve a monitor with max_lag, whose probers are in io->lagging. */
    struct health_sessions *next;
    struct health_lag lag;
    enum gtm_monitor_role role;
    char upstream[HEALTH_UPSTREAM_BYTES];
    uint64_t history, position;
    int64_t lag_ms, seen_ms;
};

static int64_t now_ms(const struct health_sessions *all)
{
    return (int64_t)gtm_mono_ms(all->io->clock);
}

short health__session_fail(struct health_session *session, enum health_result result,
                           const char *format, ...)
{
    char text[HEALTH_EVIDENCE_BYTES];
    if (session->outcome.result)
        return 0;
    GTM_VSNPRINTF(text, sizeof(text), format);
    session->outcome.result = result;
    session->outcome.text = gtm_strdup(text);
    return 0;
}

short health__session_errno(struct health_session *session, int os_error)
{
    if (!session->outcome.result)
        health_outcome_from_errno(&session->outcome, os_error);
    return 0;
}

/* --- what a probe comes to --- */

static bool same_monitor(const struct health_sessions *a, const struct health_sessions *b)
{
    return a != b && b->seen_ms && strcmp(a->spec->monitor, b->spec->monitor) == 0;
}

/* Returns the primary at which the chain of upstreams ends, or NULL if the monitor has not seen
 * every server on the way. */
static const struct health_sessions *find_primary(const struct health_sessions *all)
{
    const struct health_sessions *at = all;
    for (unsigned hops = 0; at && at->role != GTM_MONITOR_PRIMARY; hops++) {
        const struct health_sessions *o = hops < CASCADE_MAX ? all->io->lagging : NULL;
        while (o && !(same_monitor(at, o) && strcmp(o->spec->authority, at->upstream) == 0))
            o = o->next;
        at = o;
    }
    return at;
}

/* Whether `other` may replicate from this primary, as far as the monitor can tell. */
static bool may_follow(const struct health_sessions *other, const struct health_sessions *primary)
{
    const struct health_sessions *its = find_primary(other);
    return !its || its == primary;
}

/* A standby knows only its own upstream. That the upstream is itself behind, or that the path to it
 * drops everything, shows in what the same monitor sees of the other servers. Clusters that were
 * cloned from one image share a history, so only the standby's own primary counts if it is known.
 * While that is out of sight, the other standbys count that may follow it too. */
static void measure_lag(struct health_sessions *all, const struct health_facts *facts)
{
    struct health_others others = {.interval_ms = all->spec->rules.interval_ms};
    int64_t now = now_ms(all), oldest = now - SEEN_MS - 3 * others.interval_ms;
    all->role = facts->role;
    all->history = facts->history;
    all->position = facts->position;
    all->seen_ms = now;
    memcpy(all->upstream, facts->upstream, sizeof(all->upstream));
    const struct health_sessions *primary = find_primary(all);
    bool unseen = primary && primary->seen_ms < oldest;
    for (const struct health_sessions *o = all->io->lagging; o; o = o->next) {
        if (!same_monitor(all, o) || o->seen_ms < oldest)
            continue;
        if (o->history && o->history == facts->history && o->position > others.furthest.position &&
            (!primary || o == primary || (unseen && may_follow(o, primary)))) {
            others.furthest = (struct health_mark){o->position, o->seen_ms};
            others.own_primary = o == primary;
        }
        if (strcmp(o->spec->authority, facts->upstream) == 0)
            others.upstream_lag_ms = o->lag_ms;
    }
    all->lag_ms = health_lag_update(&all->lag, facts, &others, now);
}

static struct health_outcome copy_outcome(const struct health_outcome *outcome)
{
    struct health_outcome copy = *outcome;
    copy.text = outcome->text ? gtm_strdup(outcome->text) : NULL;
    return copy;
}

/* The pause is half as long as the trouble has lasted, so a short trouble ends nearly on time. */
static void note_logged(struct health_sessions *all, const struct health_session *session)
{
    int64_t now = now_ms(all);
    all->pause_ends_ms = 0;
    if (!session->in_servers_log) {
        all->logged = 0;
        return;
    }
    if (all->logged == 0)
        all->logged_ms = now;
    if (all->logged < all->spec->rules.fall)
        all->logged++;
    if (all->logged < all->spec->rules.fall)
        return;
    int64_t pause_ms = (now - all->logged_ms) / 2;
    int64_t most_ms = session->counts_against_host ? LONG_PAUSE_MS : PAUSE_MS;
    all->pause_ends_ms = now + (pause_ms < most_ms ? pause_ms : most_ms);
    health_outcome_clear(&all->repeated);
    all->repeated = copy_outcome(&session->outcome);
}

static bool has_wrong_role(const struct health_session *session)
{
    enum gtm_monitor_role wanted = session->spec->database->role;
    return wanted && session->facts.role && session->facts.role != wanted;
}

/* A panic keeps servers that fail by content in the answers, and must not send writers to a
 * standby. So a wrong role wins over every other failure, and so does an unknown one where a
 * primary is wanted. */
static void conclude(struct slot *slot)
{
    struct health_sessions *all = slot->all;
    struct health_session *session = slot->session;
    const struct health_database *database = all->spec->database;
    if (slot->knocks && !session->outcome.result) {
        session->outcome = copy_outcome(&all->repeated);
        return;
    }
    if (session->facts.role)
        all->wrong_role = has_wrong_role(session);
    else if (database->role == GTM_MONITOR_PRIMARY &&
             health_result_class(session->outcome.result) == HEALTH_CLASS_CONTENT)
        session->outcome.result = HEALTH_RESULT_ROLE;
    if (has_wrong_role(session)) {
        health_outcome_clear(&session->outcome);
        session->outcome = (struct health_outcome){0};
        session->in_servers_log = false; /* a pause would delay the news of a promotion */
    }
    /* What an abandoned session has learnt may be old by now. */
    if (slot->probe && database->max_lag_ms && (session->facts.role || !session->outcome.result))
        measure_lag(all, &session->facts);
    if (slot->probe && !session->outcome.result)
        health_database_judge(database, &session->facts, all->lag_ms, &session->outcome);
    session->outcome.phase = session->phase;
    session->outcome.cert_expires_wall_ms = session->peer.expires_wall_ms;
    note_logged(all, session);
}

/* --- slots --- */

static void on_event(evutil_socket_t fd, short what, void *ctx);

static void release(struct slot *slot)
{
    struct health_session *session = slot->session;
    event_del(&slot->event);
    if (!slot->knocks)
        slot->all->protocol->close(session);
    else if (session->fd >= 0)
        close(session->fd);
    health_outcome_clear(&session->outcome);
    health_peer_reset(&session->peer);
    gtm_free(session);
    *slot = (struct slot){.all = slot->all};
}

static bool watch(struct slot *slot, short flags)
{
    int64_t left_ms = slot->ends_ms - now_ms(slot->all);
    left_ms = left_ms > 0 ? left_ms : 0;
    struct timeval left = {.tv_sec = left_ms / 1000, .tv_usec = left_ms % 1000 * 1000};
    event_del(&slot->event);
    event_assign(&slot->event, slot->all->io->base, slot->session->fd, flags, on_event, slot);
    return event_add(&slot->event, slot->probe ? NULL : &left) == 0;
}

/* Returns a free slot, or the one with the idle session; NULL if there is none. */
static struct slot *find(struct health_sessions *all, bool idle)
{
    for (struct slot *slot = all->slots; slot < all->slots + HEALTH_SESSIONS_MAX; slot++)
        if (idle ? slot->idle : !slot->session)
            return slot;
    return NULL;
}

static void keep_or_release(struct slot *slot)
{
    struct health_sessions *all = slot->all;
    slot->probe = NULL;
    slot->ends_ms = slot->opened_ms + SESSION_MS;
    slot->idle = slot->session->reusable && !find(all, true) &&
                 now_ms(all) + all->spec->rules.interval_ms < slot->ends_ms && watch(slot, EV_READ);
    if (!slot->idle)
        release(slot);
}

static void enqueue(struct health_sessions *all, struct health_probe *probe)
{
    probe->run = all;
    probe->next = all->waiting;
    all->waiting = probe;
}

static void end(struct slot *slot)
{
    struct health_session *session = slot->session;
    struct health_probe *probe = slot->probe;
    /* A server may close a kept connection at any time: only a new one tells how it is. */
    bool stale = slot->reused && session->outcome.result == HEALTH_RESULT_RESET;
    slot->all->silent_since_ms = 0;
    /* Rejecting the monitor's own user keeps no client out, so the kept session decides. */
    if (probe && (stale || (session->user_rejected && find(slot->all, true)))) {
        enqueue(slot->all, probe);
        release(slot);
        return;
    }
    conclude(slot);
    if (probe) {
        probe->run = NULL;
        health__probe_complete(probe, &session->outcome);
        session->outcome.text = NULL;
    }
    health_outcome_clear(&session->outcome);
    keep_or_release(slot);
}

static short knock(struct health_session *session)
{
    if (session->fd >= 0)
        return 0;
    int os_error = health_connect(session->spec, SOCK_STREAM, &session->fd);
    if (os_error)
        return health__session_errno(session, os_error);
    return EV_WRITE;
}

static void reset_exchange(struct health_session *session)
{
    session->asked = session->reusable = session->in_servers_log = false;
    session->received = 0;
    session->facts = (struct health_facts){0};
    session->outcome = (struct health_outcome){0};
}

static void step(struct slot *slot)
{
    struct health_session *session = slot->session;
    bool was_logged_in = session->logged_in;
    gtm_invariant(!slot->idle, "an idle session has no exchange to go on with");
    short flags = (slot->knocks ? knock : slot->all->protocol->step)(session);
    if (!flags && session->omits_query && session->reusable && !session->outcome.result &&
        !has_wrong_role(session)) { /* the role has changed, so the query counts again */
        session->omits_query = false;
        reset_exchange(session);
        flags = slot->all->protocol->step(session);
    }
    /* A login takes more round trips than an adaptive time-out allows for, so that begins anew. */
    if (slot->probe && session->logged_in && !was_logged_in)
        health__probe_connected(slot->probe, true);
    if (flags && session->received > HEALTH_ANSWER_MAX) {
        session->in_servers_log = true; /* as a connection that broke */
        flags = health__session_fail(session, HEALTH_RESULT_GARBAGE, "the answer is too long");
    }
    if (flags && !watch(slot, flags))
        flags = health__session_errno(session, ENOMEM);
    if (!flags)
        end(slot);
}

static void reuse(struct slot *slot, struct health_probe *probe)
{
    event_del(&slot->event);
    slot->idle = false;
    slot->reused = true;
    reset_exchange(slot->session);
    health__probe_connected(probe, true);
}

static bool open_session(struct slot *slot)
{
    struct health_sessions *all = slot->all;
    slot->session = gtm_calloc(1, all->protocol->session_bytes);
    if (!slot->session)
        return false;
    *slot->session = (struct health_session){
        .spec = all->spec, .fd = -1, .peer = {.spec = all->spec, .clock = all->io->clock}};
    slot->opened_ms = now_ms(all);
    slot->knocks = slot->opened_ms < all->pause_ends_ms && all->repeated.result == HEALTH_RESULT_OK;
    event_assign(&slot->event, all->io->base, -1, 0, on_event, slot);
    return true;
}

/* Gives sessions to the probes that wait, as far as there are any. */
static void serve(struct health_sessions *all, bool fresh)
{
    while (all->waiting) {
        struct slot *idle = find(all, true), *empty = find(all, false);
        struct slot *slot = idle && !(fresh && empty) ? idle : empty;
        struct health_probe *probe = all->waiting;
        if (!slot)
            return;
        all->waiting = probe->next;
        if (slot->idle && fresh) /* the other slots hang, and this session would hide that */
            release(slot);
        if (slot->idle) {
            reuse(slot, probe);
        } else if (!open_session(slot)) {
            probe->run = NULL;
            health__probe_complete(
                probe, &(struct health_outcome){.result = HEALTH_RESULT_LOCAL, .os_error = ENOMEM});
            continue;
        }
        slot->probe = probe;
        slot->session->omits_query = all->wrong_role && all->spec->database->query;
        step(slot);
    }
}

static void on_connect(struct slot *slot)
{
    int os_error = health_connected(slot->session->fd);
    if (os_error) {
        health__session_errno(slot->session, os_error);
        end(slot);
        return;
    }
    slot->session->phase = slot->all->spec->tls ? HEALTH_PHASE_TLS : HEALTH_PHASE_ANSWER;
    health__probe_connected(slot->probe, false);
    step(slot);
}

static void on_event(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    struct slot *slot = ctx;
    struct health_sessions *all = slot->all;
    bool expired = !slot->probe && (what & EV_TIMEOUT);
    if (slot->idle && !expired && all->io->on_hangup)
        all->io->on_hangup(all->io->ctx, all->owner);
    if (slot->idle || expired)
        release(slot);
    else if (slot->session->phase == HEALTH_PHASE_CONNECT)
        on_connect(slot);
    else
        step(slot);
    serve(all, false);
}

/* --- the prober --- */

void *health__sessions_open(struct health_io *io, const struct health_spec *spec,
                            const struct health_protocol *protocol)
{
    struct health_sessions *all = gtm_calloc(1, sizeof(*all));
    if (!all)
        return NULL;
    *all = (struct health_sessions){.io = io, .spec = spec, .protocol = protocol};
    for (unsigned i = 0; i < HEALTH_SESSIONS_MAX; i++)
        all->slots[i].all = all;
    if (spec->database->max_lag_ms) {
        all->next = io->lagging;
        io->lagging = all;
    }
    return all;
}

void health__sessions_close(void *prober)
{
    struct health_sessions *all = prober, **at = &all->io->lagging;
    for (unsigned i = 0; i < HEALTH_SESSIONS_MAX; i++)
        if (all->slots[i].session)
            release(&all->slots[i]);
    while (*at && *at != all)
        at = &(*at)->next;
    if (*at)
        *at = all->next;
    health_outcome_clear(&all->repeated);
    gtm_free(all);
}

void health__sessions_start(void *prober, struct health_probe *probe, bool fresh)
{
    struct health_sessions *all = prober;
    const struct health_spec *spec = all->spec;
    const char *trouble =
        spec->trust && spec->trust->error ? spec->trust->error : spec->database->trouble;
    all->owner = probe->owner;
    if (trouble) {
        health__probe_complete(
            probe, &(struct health_outcome){.result = HEALTH_RESULT_LOCAL,
                                            .text = gtm_asprintf("not checked: %s", trouble)});
    } else if (now_ms(all) < all->pause_ends_ms && all->repeated.result != HEALTH_RESULT_OK) {
        /* A pass is repeated only after a connection has shown that the server is still there. */
        struct health_outcome outcome = copy_outcome(&all->repeated);
        health__probe_complete(probe, &outcome);
    } else {
        enqueue(all, probe);
        serve(all, fresh);
    }
}

static void abandon(struct slot *slot)
{
    struct health_sessions *all = slot->all;
    int64_t now = now_ms(all);
    all->silent_since_ms = all->silent_since_ms ? all->silent_since_ms : now;
    slot->probe = NULL;
    slot->ends_ms = now + SESSION_MS;
    if (all->protocol->must_finish_login && !slot->session->logged_in) {
        slot->ends_ms =
            now + (int64_t)health_connect_patience_ms((uint64_t)(now - all->silent_since_ms));
        /* A probe that has waited for its slot may end just after the kernel has connected. */
        if (slot->session->phase == HEALTH_PHASE_CONNECT &&
            health_connect_is_made(slot->session->fd))
            slot->session->phase = HEALTH_PHASE_ANSWER;
    }
    if (slot->session->phase == HEALTH_PHASE_CONNECT ||
        !watch(slot, event_get_events(&slot->event))) {
        release(slot);
        return;
    }
    health_connect_keep_alive(slot->session->fd);
}

enum health_phase health__sessions_cancel(void *prober, struct health_probe *probe)
{
    struct health_sessions *all = prober;
    struct health_probe **at = &all->waiting;
    probe->run = NULL;
    for (struct slot *slot = all->slots; slot < all->slots + HEALTH_SESSIONS_MAX; slot++) {
        if (slot->probe != probe)
            continue;
        enum health_phase phase = slot->session->phase;
        abandon(slot);
        serve(all, false);
        return phase;
    }
    while (*at != probe)
        at = &(*at)->next;
    *at = probe->next;
    return HEALTH_PHASE_ANSWER;
}
