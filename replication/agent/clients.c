/* SPDX-License-Identifier: Apache-2.0
 *
 * Samples a member's sessions, ends those that replication/core/clients/sessions.h names, and
 * publishes its clients. A sample runs in the pause between two inspections, on their thread and
 * connection: it takes no connection from the applications, and cannot overlap with a promotion.
 */
#include "replication/store/clients.h"
#include "gtm/base/mem.h"
#include "replication/agent/agent_int.h"
#include "replication/driver/sessions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAMPLE_MS          250u /* often, to catch clients that log in for each request */
#define EAGER_SAMPLE_MS    50u
#define STANDBY_MS         5000u
#define LINES_PER_MINUTE   300u
#define SLOW_INSPECTION_MS 1000u /* a server that answers so slowly is not sampled */
#define ENDING_MS          50u   /* of one pause */
#define ENDED_MAX          32u
#define WRITE_MS           1000u /* between two writes to etcd */
#define REFRESH_MS         30000u
#define EAGER_MS           120000 /* after a move */

/* While a sample runs, the loop touches only `in_flight` and `compare_ms`. */
struct agent__clients {
    struct repl_clients own, move;
    char from[REPL_NAME_BYTES]; /* the old primary of `move` */
    int64_t from_epoch;
    struct repl_demotion demotion;
    struct repl_lag_drain drain;
    pid_t server;
    struct gtm_log_limit log_limit;
    uint64_t sampled_ms, compare_ms, written_ms;
    int64_t written_epoch;
    unsigned written_count; /* the longest list of this epoch that was sent to etcd */
    bool in_flight;

    bool leads, demoted, sampled;       /* of the sample */
    struct repl_sample sample, standby; /* the second is its last one as a standby */
    size_t next; /* to be ended, so that sessions that refuse cannot use up every pause */
    unsigned ended_count;
    const struct repl_session *ended[ENDED_MAX];
};

/* If two moves follow each other closely, a client may arrive only after the second. */
static const char *why_ended(const struct agent__clients *c, const struct repl_session *session)
{
    if (repl_lag_drain_ends(&c->drain, session))
        return "it came through a proxy, whose readers do not accept this standby's lag";
    if (!c->demoted)
        return NULL;
    const char *why = repl_demotion_why_end(&c->demotion, &c->own, session);
    return why ? why : repl_demotion_why_end(&c->demotion, &c->move, session);
}

/* --- the worker's thread --- */

void agent__clients_work(struct agent__member *m)
{
    struct agent__clients *c = m->clients;
    c->sample.count = c->sample.connections = c->ended_count = 0;
    c->sampled = m->driver->sessions->list(m->driver, &m->job.call, &c->sample);
    if (!c->sampled || c->leads)
        return;
    repl_lag_drain_note(&c->drain, &c->sample);
    if (c->demoted)
        repl_demotion_note(&c->demotion, &c->sample, m->began_ms);
    uint64_t until_ms = gtm_boot_ms() + ENDING_MS;
    for (size_t i = 0;
         i < c->sample.count && c->ended_count < ENDED_MAX && gtm_boot_ms() < until_ms; i++) {
        const struct repl_session *session = &c->sample.sessions[c->next++ % c->sample.count];
        if (why_ended(c, session) &&
            m->driver->sessions->end(m->driver, &m->job.call, session->serial))
            c->ended[c->ended_count++] = session;
    }
}

/* --- the loop's thread --- */

/* Also after a restart of the agent, which goes on from its documents. */
static void begin_epoch(struct agent__member *m, int64_t epoch)
{
    struct agent__clients *c = m->clients;
    struct gtm_json *now = repl_lineage_read(m->agent->store, m->config->group, epoch),
                    *before = NULL;
    for (c->from_epoch = epoch; !before && epoch - c->from_epoch < GTM_OPERATION_STEPS_MAX;)
        before = repl_lineage_read(m->agent->store, m->config->group, --c->from_epoch);
    snprintf(c->from, sizeof(c->from), "%s", gtm_json_str(before, "member", ""));
    if (!repl_clients_get(m->agent->store, m->config->group, m->config->member, epoch, &c->move) ||
        c->move.epoch != epoch)
        c->move =
            (struct repl_clients){.epoch = epoch, .moved_ms = gtm_json_i64(now, "since_ms", 0)};
    snprintf(c->move.operation, sizeof(c->move.operation), "%s",
             gtm_json_str(now, "operation", ""));
    c->own = (struct repl_clients){.epoch = epoch, .moved_ms = c->move.moved_ms};
    c->demotion = (struct repl_demotion){0};
    c->written_ms = c->written_count = 0;
    gtm_json_free(now);
    gtm_json_free(before);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__clients *c = arg;
    c->in_flight = false;
    if (result->code != GTM_OK)
        c->compare_ms += result->code == GTM_EDENIED ? 20 * REFRESH_MS : 5 * WRITE_MS;
}

/* False: etcd has it already. */
static bool put_clients(struct agent__member *m, const struct repl_clients *clients, int64_t move)
{
    char key[REPL_KEY_BYTES], *text = gtm_codec_print(repl_clients_fields, clients, NULL);
    struct gtm_store_entry old;
    if (gtm_store_get(m->agent->store,
                      repl_clients_key(m->config->group, m->config->member, move, key), &old))
        old = (struct gtm_store_entry){.value = "", .revision = GTM_STORE_ABSENT};
    const struct gtm_doc_write write = {.key = key, .text = text, .expect = old.revision};
    bool differs = text && strcmp(old.value, text) != 0;
    m->clients->in_flight =
        differs && gtm_doc_commit(m->agent->store, &write, on_written, m->clients) == GTM_OK;
    gtm_free(text);
    return differs;
}

/* The old primary's last list may arrive after the move, so it is read each time. */
static bool put_move(struct agent__member *m)
{
    struct agent__clients *c = m->clients;
    struct repl_clients before;
    if (!repl_clients_get(m->agent->store, m->config->group, c->from, 0, &before) ||
        before.epoch != c->from_epoch)
        return false;
    repl_clients_match(&c->move, &before, &c->own);
    return put_clients(m, &c->move, c->move.epoch);
}

/* An agent's commits wait for each other, so none is made while a move needs its reports. */
static void publish_clients(struct agent__member *m, const struct repl_view *view)
{
    struct agent__clients *c = m->clients;
    if (c->in_flight || view->now_ms < c->compare_ms || !view->linked_ms || m->job.call.moving)
        return;
    c->compare_ms = view->now_ms + WRITE_MS;
    if (c->move.operation[0] && view->wall_ms - c->move.moved_ms < REPL_AFTER_MOVE_MS &&
        put_move(m))
        return;
    bool changed =
        !c->written_ms || c->own.count > c->written_count || c->written_epoch != view->own->epoch;
    if (c->own.max_connections && (changed || view->now_ms - c->written_ms >= REFRESH_MS) &&
        put_clients(m, &c->own, 0)) {
        c->written_ms = view->now_ms;
        c->written_epoch = view->own->epoch;
        c->written_count = c->own.count > c->written_count ? c->own.count : c->written_count;
    }
}

bool agent__clients_demoted(const struct agent__member *m, const struct repl_view *view, int me)
{
    const struct repl_own *own = view->own;
    return m->clients && m->clients->own.epoch && own->epoch && own->member != me &&
           !(own->resting & repl_bit(me)) && m->clients->demotion.elapsed_ms < REPL_AFTER_MOVE_MS &&
           view->wall_ms - own->since_ms < REPL_AFTER_MOVE_MS;
}

bool agent__clients_due(struct agent__member *m, const struct repl_view *view, int me)
{
    const struct repl_own *own = view->own;
    if (!m->driver->sessions || !own->epoch || own->state != REPL_ACTIVE)
        return false;
    if (!m->clients && (m->clients = gtm_calloc(1, sizeof(*m->clients)))) {
        repl_clients_get(m->agent->store, m->config->group, m->config->member, 0, &m->clients->own);
        m->clients->demotion.elapsed_ms = m->clients->own.settled ? REPL_AFTER_MOVE_MS : 0;
    }
    struct agent__clients *c = m->clients;
    if (!c)
        return false;
    publish_clients(m, view);
    if (m->job.db.role != (own->member == me ? REPL_PRIMARY : REPL_STANDBY) ||
        view->now_ms - m->began_ms > SLOW_INSPECTION_MS)
        return false;
    c->leads = own->member == me;
    if (c->leads && c->move.epoch != own->epoch)
        begin_epoch(m, own->epoch);
    if (c->server != m->hang.server.pid) /* its serials may begin again */
        c->demotion.newest = c->drain.newest = c->standby.count = 0;
    c->server = m->hang.server.pid;
    c->demoted = !c->leads && c->own.epoch &&
                 repl_demotion_lasts(&c->demotion, view->wall_ms - own->since_ms);
    c->demotion.maintenance = own->resting & repl_bit(me);
    repl_lag_drain_update(&c->drain, view, me);
    bool eager =
        c->leads &&
        (own->next >= 0 || (view->wall_ms - c->move.moved_ms < EAGER_MS && c->move.operation[0]));
    /* A sample costs the server some microseconds for each session. */
    uint64_t pause_ms =
        c->sample.connections + (!c->sampled                                       ? STANDBY_MS
                                 : eager                                           ? EAGER_SAMPLE_MS
                                 : c->leads || c->demoted || c->drain.addresses[0] ? SAMPLE_MS
                                                                                   : STANDBY_MS);
    return !c->sampled_ms || view->now_ms - c->sampled_ms >= pause_ms;
}

void agent__clients_sampled(struct agent__member *m)
{
    struct agent__clients *c = m->clients;
    const struct repl_sample *sample = &c->sample;
    c->sampled_ms = agent__now_ms(m);
    if (!c->sampled)
        return;
    repl_clocks_note_sessions(&m->runtime.clocks, sample->count, c->sampled_ms);
    if (c->own.max_connections != sample->max_connections)
        c->written_ms = 0;
    if (!c->written_ms ||
        llabs((long long)c->own.sessions - sample->connections) > sample->max_connections / 20)
        c->own.sessions = sample->connections;
    c->own.max_connections = sample->max_connections;
    c->own.settled = c->demotion.elapsed_ms >= EAGER_MS;
    for (unsigned i = 0; i < c->ended_count; i++) {
        const struct repl_client_id *id = &c->ended[i]->id;
        uint64_t suppressed = 0;
        if (gtm_log_allow(&c->log_limit, c->sampled_ms, LINES_PER_MINUTE, &suppressed))
            agent__log(m, GTM_LOG_INFO,
                       c->demoted ? "ended an idle session on the former primary"
                                  : "ended an idle session",
                       gtm_kv_str("role", id->role), gtm_kv_str("address", id->address),
                       gtm_kv_str("application", id->application),
                       gtm_kv_str("why", why_ended(c, c->ended[i])),
                       gtm_kv_int("suppressed", suppressed));
    }
    if (c->leads) {
        repl_sample_inherit(&c->sample, &c->standby);
        repl_clients_note(&c->own, sample, gtm_wall_ms(m->agent->opts.clock));
    } else {
        repl_sample_keep(&c->standby, &c->sample);
    }
}

void agent__clients_free(struct agent__member *m)
{
    if (!m->clients)
        return;
    gtm_free(m->clients->sample.sessions);
    gtm_free(m->clients->standby.sessions);
    gtm_free(m->clients);
}
