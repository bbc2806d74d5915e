/* SPDX-License-Identifier: Apache-2.0
 *
 * See sessions.h.
 */
#include "replication/core/clients/sessions.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"
#include "replication/core/clients/pooler.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define RECENT_MS   60000
#define FREQUENT_MS 20000 /* for three visits; a rarer client could be missed after a move */
#define FORGET_MS   3600000

struct repl_session *repl_sample_add(struct repl_sample *sample, const char *role,
                                     const char *address, const char *application)
{
    if (GTM_GROW(sample->sessions, sample->cap, sample->count + 1) != GTM_OK)
        return NULL;
    struct repl_session *session = &sample->sessions[sample->count++];
    *session = (struct repl_session){0};
    gtm_utf8_format(session->id.role, REPL_NAME_BYTES, "%s", role);
    gtm_utf8_format(session->id.address, REPL_NAME_BYTES, "%s", address);
    gtm_utf8_format(session->id.application, REPL_NAME_BYTES, "%s", application);
    return session;
}

static int by_serial(const void *a, const void *b)
{
    const struct repl_session *x = a, *y = b;
    return (x->serial > y->serial) - (x->serial < y->serial);
}

void repl_sample_keep(struct repl_sample *standby, struct repl_sample *sample)
{
    gtm_free(standby->sessions);
    *standby = *sample;
    *sample = (struct repl_sample){.connections = sample->connections};
    if (standby->count)
        qsort(standby->sessions, standby->count, sizeof(*standby->sessions), by_serial);
}

void repl_sample_inherit(struct repl_sample *sample, const struct repl_sample *standby)
{
    for (size_t i = 0; standby->count && i < sample->count; i++) {
        struct repl_session *session = &sample->sessions[i];
        const struct repl_session *was =
            bsearch(session, standby->sessions, standby->count, sizeof(*was), by_serial);
        session->warm =
            was && (was->state == REPL_SESSION_UNUSED || was->state == REPL_SESSION_PROBE);
        session->reader = was && !session->warm;
    }
}

static bool is_tool(const struct repl_client_id *id)
{
    static const char *const programs[] = {"psql",       "pgcli",       "pg_",     "pgadmin",
                                           "pgbackrest", "wal-g",       "dbeaver", "datagrip",
                                           "tableplus",  "redisinsight"};
    static const char *const purposes[] = {"backup",  "dump",   "barman", "exporter", "monitor",
                                           "datadog", "zabbix", "nagios", "telegraf"};
    for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++)
        if (strncasecmp(id->application, programs[i], strlen(programs[i])) == 0)
            return true;
    for (size_t i = 0; i < sizeof(purposes) / sizeof(*purposes); i++)
        if (strstr(id->application, purposes[i]) || strstr(id->role, purposes[i]))
            return true;
    return false;
}

/* Returns clients->count if it is not there. */
static unsigned find_client(const struct repl_clients *clients, const struct repl_client_id *id)
{
    for (unsigned i = 0; i < clients->count; i++) {
        const struct repl_client_id *other = &clients->list[i].id;
        if (strcmp(other->address, id->address) == 0 && strcmp(other->role, id->role) == 0 &&
            strcmp(other->application, id->application) == 0)
            return i;
    }
    return clients->count;
}

/* --- the primary --- */

/* In a full list it takes the place of one that has left. Returns REPL_CLIENTS_MAX if none has. */
static unsigned add_client(struct repl_clients *clients, const struct repl_session *session)
{
    unsigned at = clients->count < REPL_CLIENTS_MAX ? clients->count++ : 0;
    while (at < REPL_CLIENTS_MAX && clients->list[at].use > REPL_CLIENT_OCCASIONAL)
        at++;
    if (at < REPL_CLIENTS_MAX)
        clients->list[at] = (struct repl_client){.id = session->id, .use = REPL_CLIENT_IDLE};
    return at;
}

static enum repl_client_use use_of(const struct repl_client *client, int64_t now_ms)
{
    if (now_ms - client->seen_ms >= RECENT_MS)
        return REPL_CLIENT_GONE;
    if (is_tool(&client->id))
        return REPL_CLIENT_TOOL;
    if (now_ms - client->visits_ms[2] < FREQUENT_MS)
        return REPL_CLIENT_ACTIVE;
    if (client->seen_ms != now_ms)
        return REPL_CLIENT_OCCASIONAL;
    return now_ms - client->worked_ms < RECENT_MS ? REPL_CLIENT_ACTIVE : REPL_CLIENT_IDLE;
}

struct presence {
    uint32_t sessions, known;
    uint64_t newest;
};

static void note_presence(struct repl_client *client, struct presence presence, int64_t now_ms)
{
    if (!presence.known) {
        memmove(client->visits_ms + 1, client->visits_ms, 2 * sizeof(*client->visits_ms));
        client->visits_ms[0] = now_ms;
    }
    client->seen_ms = now_ms;
    client->newest = presence.newest;
    client->sessions = presence.sessions > client->sessions ? presence.sessions : client->sessions;
}

/* A pool of readers that was here already says nothing of the same client's writers. */
static void note_arrival(struct repl_client *client, const struct repl_session *session,
                         int64_t now_ms)
{
    client->inherited |= session->reader || session->warm;
    if (session->reader && session->state != REPL_SESSION_WROTE)
        return;
    if (!client->arrived_ms)
        client->arrived_ms = now_ms - (int64_t)session->age_ms;
    if (!client->followed_ms && !(session->warm && session->state == REPL_SESSION_UNUSED))
        client->followed_ms =
            now_ms - (int64_t)(session->warm ? session->idle_ms : session->age_ms);
}

void repl_clients_note(struct repl_clients *clients, const struct repl_sample *sample,
                       int64_t now_ms)
{
    struct presence present[REPL_CLIENTS_MAX] = {0};
    unsigned kept = 0;
    clients->partial = false;
    for (size_t i = 0; i < sample->count; i++) {
        const struct repl_session *session = &sample->sessions[i];
        if (session->state == REPL_SESSION_PROBE)
            continue;
        unsigned at = find_client(clients, &session->id);
        at = at < clients->count ? at : add_client(clients, session);
        if (at == REPL_CLIENTS_MAX) {
            clients->partial = true;
            continue;
        }
        struct repl_client *client = &clients->list[at];
        int64_t worked_ms = now_ms - (int64_t)session->idle_ms;
        client->use = REPL_CLIENT_IDLE; /* so that it keeps its place */
        if (session->state != REPL_SESSION_UNUSED && worked_ms > client->worked_ms)
            client->worked_ms = worked_ms;
        note_arrival(client, session, now_ms);
        present[at].sessions++;
        present[at].known += session->serial <= client->newest;
        if (session->serial > present[at].newest)
            present[at].newest = session->serial;
    }
    for (unsigned i = 0; i < clients->count; i++) {
        struct repl_client client = clients->list[i];
        if (present[i].sessions)
            note_presence(&client, present[i], now_ms);
        client.use = use_of(&client, now_ms);
        clients->list[i] = (struct repl_client){0};
        if (now_ms - client.seen_ms < FORGET_MS)
            clients->list[kept++] = client;
    }
    clients->count = kept;
}

/* --- a move --- */

/* A container that is restarted comes back from a new address, which then is `taken`. Returns 0 if
 * it is not there. */
static int64_t arrival_ms(const struct repl_client *old, const struct repl_clients *before,
                          const struct repl_clients *after, bool taken[REPL_CLIENTS_MAX])
{
    unsigned at = find_client(after, &old->id);
    if (at < after->count && after->list[at].arrived_ms)
        return old->use == REPL_CLIENT_ACTIVE ? after->list[at].followed_ms
                                              : after->list[at].arrived_ms;
    for (at = 0; at < after->count; at++) {
        const struct repl_client *c = &after->list[at];
        if (!taken[at] && strcmp(c->id.role, old->id.role) == 0 &&
            strcmp(c->id.application, old->id.application) == 0 &&
            c->arrived_ms > after->moved_ms && find_client(before, &c->id) == before->count) {
            taken[at] = true;
            return c->arrived_ms;
        }
    }
    return 0;
}

/* Behind a pooler, a session outlives its client, and one that has read may now be writing. */
static bool has_pool(const struct repl_clients *after, const struct repl_client_id *id)
{
    for (const struct repl_client *c = after->list; c < after->list + after->count; c++)
        if (c->inherited && strcmp(c->id.role, id->role) == 0 &&
            strcmp(c->id.address, id->address) == 0)
            return true;
    return false;
}

void repl_clients_match(struct repl_clients *move, const struct repl_clients *before,
                        const struct repl_clients *after)
{
    move->partial |= before->partial || after->partial;
    for (const struct repl_client *old = before->list; old < before->list + before->count; old++) {
        unsigned at = find_client(move, &old->id);
        if (at == REPL_CLIENTS_MAX || (at == move->count && old->use == REPL_CLIENT_GONE))
            continue;
        move->count += at == move->count;
        int64_t arrived_ms = move->list[at].arrived_ms;
        move->list[at] = *old;
        move->list[at].arrived_ms = arrived_ms;
    }
    /* The active ones get the new addresses first. Those that are back take theirs again. */
    bool taken[REPL_CLIENTS_MAX] = {0};
    for (enum repl_client_use use = REPL_CLIENT_ACTIVE; use > REPL_CLIENT_GONE; use--)
        for (struct repl_client *c = move->list; c < move->list + move->count; c++) {
            int64_t arrived_ms = c->use == use ? arrival_ms(c, before, after, taken) : 0;
            if (arrived_ms && !c->arrived_ms)
                c->arrived_ms = arrived_ms < move->moved_ms ? move->moved_ms : arrived_ms;
        }
    for (struct repl_client *c = move->list; c < move->list + move->count; c++)
        if (c->use == REPL_CLIENT_ACTIVE && !c->arrived_ms && has_pool(after, &c->id))
            c->use = REPL_CLIENT_POOLED;
}

unsigned repl_clients_missing(const struct repl_clients *move, enum repl_client_use use)
{
    unsigned count = 0;
    for (unsigned i = 0; i < move->count; i++)
        count += move->list[i].use == use && !move->list[i].arrived_ms;
    return count;
}

/* --- a standby that lags --- */

void repl_lag_drain_update(struct repl_lag_drain *drain, const struct repl_view *view, int me)
{
    char key[REPL_NAME_BYTES + 2], addresses[sizeof(drain->addresses)] = "";
    snprintf(key, sizeof(key), " %s=", view->spec->members[me].name);
    for (size_t i = 0; i < view->poolers_count; i++) {
        const char *at = strstr(view->poolers[i].lagging, key);
        if (at && !repl_pooler_is_silent(view, &view->poolers[i]))
            gtm_str_append(addresses, sizeof(addresses), " %.*s ",
                           (int)strcspn(at + strlen(key), " "), at + strlen(key));
    }
    for (char *comma = addresses; (comma = strchr(comma, ','));)
        *comma = ' ';
    if (strcmp(addresses, drain->addresses) != 0)
        drain->newest = 0;
    memcpy(drain->addresses, addresses, sizeof(addresses));
}

void repl_lag_drain_note(struct repl_lag_drain *drain, const struct repl_sample *sample)
{
    for (size_t i = drain->newest ? 0 : sample->count; i-- > 0;)
        if (sample->sessions[i].serial > drain->newest)
            drain->newest = sample->sessions[i].serial;
}

/* A client on the proxy's host that connects by itself looks the same, so it is ended only once. */
bool repl_lag_drain_ends(const struct repl_lag_drain *drain, const struct repl_session *session)
{
    char key[REPL_NAME_BYTES + 2];
    const char *from = session->id.address; /* MySQL may give a name */
    snprintf(key, sizeof(key), " %.*s ",
             (int)strcspn(from, isalpha((unsigned char)*from) ? "." : ""), from);
    return session->state >= REPL_SESSION_IDLE && session->serial <= drain->newest &&
           strstr(drain->addresses, key) && !is_tool(&session->id);
}

/* --- a former primary --- */

bool repl_demotion_lasts(struct repl_demotion *demotion, int64_t since_move_ms)
{
    if (since_move_ms >= REPL_AFTER_MOVE_MS)
        demotion->elapsed_ms = REPL_AFTER_MOVE_MS;
    return demotion->elapsed_ms < REPL_AFTER_MOVE_MS;
}

void repl_demotion_note(struct repl_demotion *demotion, const struct repl_sample *sample,
                        uint64_t now_ms)
{
    for (size_t i = 0; i < sample->count && demotion->elapsed_ms < REPL_STALE_NAME_MS; i++)
        if (sample->sessions[i].serial > demotion->newest)
            demotion->newest = sample->sessions[i].serial;
    demotion->began_ms = demotion->began_ms ? demotion->began_ms : now_ms;
    demotion->elapsed_ms = now_ms - demotion->began_ms;
}

/* A pool that has not tried to write yet looks like a reader. So it is ended only once, when a
 * writer would no longer come back here. */
const char *repl_demotion_why_end(const struct repl_demotion *demotion,
                                  const struct repl_clients *former,
                                  const struct repl_session *session)
{
    if (demotion->maintenance || session->for_readers || session->state < REPL_SESSION_IDLE ||
        is_tool(&session->id))
        return NULL;
    if (session->state == REPL_SESSION_WROTE)
        return "it has tried to write";
    if (demotion->elapsed_ms >= REPL_STALE_NAME_MS && session->serial <= demotion->newest &&
        (former->partial || find_client(former, &session->id) < former->count))
        return "its client used this server as the primary, and may have cached its address";
    return NULL;
}
