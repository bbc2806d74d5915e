/* SPDX-License-Identifier: Apache-2.0
 *
 * See vantage.h.
 */
#include "gtm/failover/groups/vantage.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/reach/reach.h"
#include "replication/core/checks/age.h"
#include "replication/core/checks/condition.h"
#include "replication/core/failover/machine.h"

#include <errno.h>
#include <event2/event.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define EVERY_MS 500u  /* each costs the server a process */
#define CHEAP_MS 200u  /* where it does not */
#define AUTO_MS  290u  /* where the failover does not wait for a person */
#define AGAIN_MS 150u  /* while an answer is overdue */
#define FINAL_MS 90u   /* in the last EVERY_MS before a failover */
#define WAIT_MS  1000u /* for two round trips, when nothing is known of the distance */
/* of the time between two polls: the rest may be this node's own pause */
#define WATCHED_MS 500u
#define TRIES_MAX  16

struct probe;
struct attempt {
    struct probe *probe;
    struct event *event; /* NULL: none is under way */
    uint64_t began_ms;
    bool logs_in;  /* repl_traits.wants_login */
    bool answered; /* it only waits for the server to turn that login down */
};

/* The probe of one server. A try whose first packet was dropped waits a second for the kernel to
 * send it again, so further tries go out beside it: the end of a stall is seen at once. The first
 * try waits for failover.after, so that a server which is only slow is not silent. */
struct probe {
    struct attempt tries[TRIES_MAX];
    uint64_t began_ms;     /* of the last try */
    uint64_t due_ms;       /* when the first try since the last answer should have had one; or 0 */
    uint64_t answered_ms;  /* 0 = never */
    uint64_t connected_ms; /* when a try last got a connection */
    uint64_t back_ms;      /* as in struct repl_probe */
    uint32_t usual_ms;     /* that an answer takes */
    uint32_t dialed_ms; /* that the last connection took to make, at least 1; 0 = none was made */
    uint32_t silent_ms; /* as of the last poll */
    bool unable;        /* this node could not make the last try */
    int error;
};

struct gtm_vantage {
    struct gtm_loop *loop;
    char region[REPL_NAME_BYTES];
    int member; /* the primary that is probed, and its timeline */
    uint32_t timeline;
    struct probe primary, other;
    int other_member;
    uint64_t polled_ms;
    bool voted_down;
};

static void close_attempt(struct attempt *t)
{
    if (!t->event)
        return;
    int fd = event_get_fd(t->event);
    event_free(t->event);
    close(fd);
    t->event = NULL;
}

static void close_attempts(struct probe *p)
{
    for (int i = 0; i < TRIES_MAX; i++)
        close_attempt(&p->tries[i]);
}

static void reset_probe(struct probe *p)
{
    close_attempts(p);
    *p = (struct probe){0};
}

static void end_attempt(struct attempt *t, int error)
{
    struct probe *p = t->probe;
    if (t->answered) {
        close_attempt(t);
        return;
    }
    p->error = error;
    if (error || !t->logs_in)
        close_attempt(t);
    if (error)
        return;
    if (!t->logs_in)
        close_attempts(p);
    t->answered = true;
    p->answered_ms = gtm_mono_ms(gtm_clock_system());
    if (p->silent_ms >= REPL_VOTE_DOWN_MS)
        p->back_ms = p->answered_ms;
    /* It rises slowly: an answer that a stall has held up says nothing of the distance. */
    uint64_t took_ms = p->answered_ms - t->began_ms, most_ms = p->usual_ms + AGAIN_MS;
    took_ms = took_ms < most_ms ? took_ms : most_ms;
    p->usual_ms = took_ms < WAIT_MS ? (uint32_t)took_ms : WAIT_MS;
    p->due_ms = p->silent_ms = 0;
}

/* A close with unread bytes would reset the connection before the server has read the login. */
static void read_answer(struct attempt *t, int fd)
{
    char bytes[512];
    if (!t->answered)
        end_attempt(t, 0);
    if (t->event && (recv(fd, bytes, sizeof(bytes), 0) <= 0 || event_add(t->event, NULL)))
        close_attempt(t);
}

/* A server that closes with bytes unread sends a reset after its answer. The kernel keeps both. */
static void fail_attempt(struct attempt *t, int fd, int error)
{
    char byte;
    if (recv(fd, &byte, 1, MSG_DONTWAIT) > 0)
        error = 0;
    end_attempt(t, error);
    close_attempt(t);
}

/* The first connection after a stall of the network comes a round trip before its answer. That
 * answer is waited for, so that the stall ends as early as it can be seen to. */
static void note_connection(const struct attempt *t)
{
    struct probe *p = t->probe;
    uint64_t now_ms = gtm_mono_ms(gtm_clock_system()), took_ms = now_ms - t->began_ms + 1;
    p->dialed_ms = took_ms < WAIT_MS / 2 ? (uint32_t)took_ms : WAIT_MS / 2;
    if (p->silent_ms >= REPL_VOTE_DOWN_MS && now_ms - p->connected_ms >= WAIT_MS && p->due_ms)
        p->due_ms += p->usual_ms + AGAIN_MS;
    p->connected_ms = now_ms;
}

static void on_socket(evutil_socket_t fd, short what, void *arg)
{
    struct attempt *t = arg;
    int error = 0;
    socklen_t len = sizeof(error);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len))
        error = errno;
    if (!error && (what & EV_WRITE))
        note_connection(t);
    if (error)
        fail_attempt(t, fd, error);
    else if (what & EV_READ)
        read_answer(t, fd);
    else if (t->logs_in ? !gtm_reach_send_login(fd) : shutdown(fd, SHUT_WR) != 0)
        fail_attempt(t, fd, errno);
    else if (event_assign(t->event, event_get_base(t->event), fd, EV_READ, on_socket, t) ||
             event_add(t->event, NULL))
        close_attempt(t);
}

/* What this host lacks (descriptors, memory) says nothing of the server. */
static void begin_attempt(const struct gtm_vantage *v, struct probe *p,
                          const struct repl_spec *spec, int m, uint64_t now_ms)
{
    const struct repl_member *member = &spec->members[m];
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct attempt *t = p->tries;
    struct addrinfo *to;
    char port[8];
    while (t < p->tries + TRIES_MAX - 1 && t->event)
        t++;
    close_attempt(t);
    *t =
        (struct attempt){.probe = p, .began_ms = now_ms, .logs_in = repl_traits(spec)->wants_login};
    p->began_ms = now_ms;
    snprintf(port, sizeof(port), "%u", member->port);
    if (!getaddrinfo(member->address[0] ? member->address : member->host, port, &hints, &to)) {
        int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        t->event = fd < 0 ? NULL : event_new(gtm_loop_base(v->loop), fd, EV_WRITE, on_socket, t);
        if (!t->event && fd >= 0)
            close(fd);
        if (t->event && event_add(t->event, NULL))
            close_attempt(t);
        p->unable = !t->event;
        if (t->event && connect(fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS)
            end_attempt(t, errno);
        freeaddrinfo(to);
    } else {
        p->unable = true;
    }
    p->due_ms = p->unable ? 0 : p->due_ms ? p->due_ms : now_ms + p->usual_ms;
}

static uint32_t interval_ms(const struct repl_view *view, uint64_t silent_ms)
{
    const struct repl_spec *spec = view->spec;
    uint64_t after_ms = repl_silence_limit_ms(view);
    if (silent_ms < after_ms && silent_ms + EVERY_MS >= after_ms)
        return FINAL_MS;
    /* Each try stays in the backlog of a server that hangs, so the hurry must end. */
    if (silent_ms >= AGAIN_MS && silent_ms < after_ms + REPL_FRESH_MS)
        return AGAIN_MS;
    return repl_traits(spec)->in_memory ? CHEAP_MS : spec->automatic ? AUTO_MS : EVERY_MS;
}

/* Ends the tries that have waited long enough, and counts the silence, except for unwatched_ms
 * since the last poll. Returns true if the next try may begin. */
static bool advance_probe(struct probe *p, const struct repl_view *view, uint64_t unwatched_ms)
{
    uint64_t now_ms = view->now_ms;
    uint32_t after_ms = repl_after_ms(view->spec);
    for (int i = 0; i < TRIES_MAX; i++)
        if (p->tries[i].event &&
            now_ms - p->tries[i].began_ms >= (i ? WAIT_MS : after_ms) + p->usual_ms)
            end_attempt(&p->tries[i], ETIMEDOUT);
    p->due_ms += p->due_ms ? unwatched_ms : 0;
    uint64_t silent_ms = p->due_ms && now_ms > p->due_ms ? now_ms - p->due_ms : 0;
    p->silent_ms = silent_ms < UINT32_MAX ? (uint32_t)silent_ms : UINT32_MAX;
    return now_ms - p->began_ms >= interval_ms(view, silent_ms);
}

/* Stays with one that answers; else the next, if possible one that is not lost with the primary. */
static int pick_other_member(const struct gtm_vantage *v, const struct repl_view *view)
{
    const struct repl_spec *spec = view->spec;
    int primary = view->own->member, beside = REPL_NOBODY;
    for (int i = 0; i < spec->members_count; i++) {
        int m = (v->other_member + (v->other.due_ms != 0) + i) % spec->members_count;
        if (strcmp(spec->members[m].region, spec->members[primary].region) != 0)
            return m;
        if (m != primary && beside < 0)
            beside = m;
    }
    return beside;
}

static void run_probes(struct gtm_vantage *v, const struct repl_view *view, bool votes)
{
    uint64_t now_ms = view->now_ms, apart_ms = now_ms - v->polled_ms;
    uint64_t unwatched_ms = apart_ms > WATCHED_MS ? apart_ms - WATCHED_MS : 0;
    v->polled_ms = now_ms;
    bool first = !v->primary.began_ms;
    if (advance_probe(&v->primary, view, unwatched_ms))
        begin_attempt(v, &v->primary, view->spec, v->member, now_ms);
    /* Such a server is probed only once its report is overdue, which was its first silence. */
    if (first && v->primary.due_ms && repl_traits(view->spec)->wants_login &&
        view->heard_ms[v->member] &&
        now_ms - view->heard_ms[v->member] > REPL_REPORT_MS + REPL_REPORT_MS / 2)
        v->primary.due_ms -= REPL_REPORT_MS / 2;
    bool overdue = votes && v->primary.silent_ms >= AGAIN_MS;
    int other = advance_probe(&v->other, view, unwatched_ms) && overdue ? pick_other_member(v, view)
                                                                        : REPL_NOBODY;
    if (other < 0)
        return;
    v->other_member = other;
    begin_attempt(v, &v->other, view->spec, other, now_ms);
}

/* Returns a vote of that region (NULL: of any) that the present primary is down, or NULL. */
static const struct repl_probe_vote *find_down_vote(const struct repl_view *view,
                                                    const char *region)
{
    for (size_t i = 0; i < view->votes_count; i++) {
        const struct repl_probe_vote *vote = &view->votes[i];
        if (vote->down && vote->epoch == view->own->epoch &&
            (!region || strcmp(vote->region, region) == 0))
            return vote;
    }
    return NULL;
}

uint32_t gtm_vantage_vote_down_ms(uint32_t after_ms, uint32_t usual_ms, uint32_t dialed_ms)
{
    /* The distance may be unknown, or greater than usual_ms has learnt yet. */
    uint32_t takes_ms = dialed_ms ? 2 * dialed_ms : WAIT_MS;
    uint32_t unlearnt_ms = dialed_ms && takes_ms > usual_ms ? takes_ms - usual_ms : 0;
    /* After a lost packet several further tries must have had the time to come back. */
    uint32_t want_ms = REPL_VOTE_DOWN_MS + 3 * (takes_ms > usual_ms ? takes_ms : usual_ms);
    /* The deciding node may have noticed the silence a probe earlier, and the vote must reach it.
     */
    uint32_t lead_ms = EVERY_MS + AGAIN_MS + (usual_ms > AGAIN_MS ? usual_ms : AGAIN_MS);
    uint32_t most_ms = after_ms > lead_ms ? after_ms - lead_ms : 0;
    uint32_t least_ms =
        unlearnt_ms + AGAIN_MS > REPL_VOTE_DOWN_MS ? unlearnt_ms + AGAIN_MS : REPL_VOTE_DOWN_MS;
    want_ms = want_ms < most_ms ? want_ms : most_ms;
    return want_ms > least_ms ? want_ms : least_ms;
}

/* A vote is withdrawn only when the primary has answered: by the node that cast it, or by any of
 * its region once nobody repeats it. */
static bool make_vote(struct gtm_vantage *v, const struct repl_view *view,
                      struct repl_probe_vote *ret)
{
    const struct probe *p = &v->primary;
    const struct repl_probe_vote *vote = find_down_vote(view, v->region);
    uint32_t after_ms = repl_after_ms(view->spec);
    uint64_t heard_ms = !vote ? 0 : vote->heard_ms ? vote->heard_ms : view->linked_ms;
    /* A refusal is no lost packet. */
    uint32_t vote_down_ms = p->error == ECONNREFUSED
                                ? REPL_VOTE_DOWN_MS
                                : gtm_vantage_vote_down_ms(after_ms, p->usual_ms, p->dialed_ms);
    bool down = p->silent_ms >= vote_down_ms && v->other.answered_ms &&
                view->now_ms <= v->other.answered_ms + REPL_FRESH_MS;
    v->voted_down = down || (v->voted_down && vote);
    bool news = !vote || !vote->heard_ms || view->now_ms - heard_ms >= REPL_REPORT_MS ||
                (vote->silent_ms && vote->silent_ms < after_ms && p->silent_ms >= after_ms);
    bool back = vote && p->answered_ms && p->silent_ms < REPL_VOTE_DOWN_MS && !p->unable &&
                (v->voted_down || view->now_ms - heard_ms > REPL_FRESH_MS);
    if (!(down ? news : back))
        return false;
    char text[REPL_NAME_BYTES];
    *ret = (struct repl_probe_vote){.epoch = view->own->epoch, .down = down};
    memcpy(ret->region, v->region, sizeof(ret->region));
    if (!down)
        return true;
    snprintf(ret->why, sizeof(ret->why), "%s",
             strerror_r(p->error ? p->error : ETIMEDOUT, text, sizeof(text)));
    ret->silent_ms = p->silent_ms;
    repl_probe_vote_stamp(view, ret);
    return true;
}

bool gtm_vantage_poll(struct gtm_vantage *vantage, struct repl_view *view, bool votes,
                      struct repl_probe_vote *ret)
{
    struct gtm_vantage *v = vantage;
    const struct repl_own *own = view->own;
    bool active = own->epoch && own->state == REPL_ACTIVE;
    bool wanted = active ? (votes && repl_probe_matters(view)) || find_down_vote(view, NULL)
                         : own->revocable && !own->promotions;
    if (!wanted || v->member != own->member || v->timeline != own->timeline) {
        reset_probe(&v->primary);
        reset_probe(&v->other);
        v->member = own->member;
        v->timeline = own->timeline;
        v->voted_down = false;
    }
    if (!wanted)
        return false;
    run_probes(v, view, votes && active);
    if (!v->primary.unable)
        view->probe = (struct repl_probe){true, v->primary.silent_ms, v->primary.back_ms};
    return votes && active && make_vote(v, view, ret);
}

struct gtm_vantage *gtm_vantage_new(struct gtm_loop *loop, const char *region)
{
    struct gtm_vantage *vantage = gtm_calloc(1, sizeof(*vantage));
    if (!vantage)
        return NULL;
    vantage->loop = loop;
    snprintf(vantage->region, sizeof(vantage->region), "%s", region);
    return vantage;
}

void gtm_vantage_free(struct gtm_vantage *vantage)
{
    if (!vantage)
        return;
    close_attempts(&vantage->primary);
    close_attempts(&vantage->other);
    gtm_free(vantage);
}
