/* SPDX-License-Identifier: Apache-2.0
 *
 * See agent.h.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/guard_link.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"
#include "gtm/coord/membership.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/coord/store_file.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/model/trace.h"
#include "replication/core/documents/documents.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define STATE_BYTES_MAX 4096u
#define GROUPS_MAX      (GTM_NODE_MEMBERS_MAX + GTM_NODE_POOLERS_MAX)
#define ASK_HOST_MS     1500u
#define END_MS          3000u /* for a driver to break off */

void agent__fmt(char out[REPL_TEXT_BYTES], const char *fmt, ...)
{
    if (!out)
        return;
    GTM_VSNPRINTF(out, REPL_TEXT_BYTES, fmt);
}

char *agent__absolute_path(const char *path)
{
    char here[PATH_MAX];
    return gtm_fs_join(getcwd(here, sizeof(here)) ? here : ".", path);
}

struct gtm_timer *agent__timer_start(const struct repl_agent *agent, void (*due)(void *arg),
                                     void *arg, uint64_t delay_ms)
{
    struct gtm_timer *timer = gtm_timer_new(agent->opts.loop, due, arg);
    if (timer)
        gtm_timer_start(timer, delay_ms);
    return timer;
}

static bool load_state(struct agent__member *m, char why[REPL_TEXT_BYTES])
{
    struct gtm_error err = {0};
    struct repl_saved_state saved = {0};
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(m->saved_path, STATE_BYTES_MAX, &text, &len, &err);
    if (rc == GTM_OK) {
        rc = repl_saved_state_parse(text, len, &saved, &err);
        gtm_free(text);
    }
    if (rc == GTM_OK || rc == GTM_ENOTFOUND) {
        m->runtime.saved = saved;
        return true;
    }
    if (rc == GTM_EPARSE || rc == GTM_ELIMIT)
        agent__fmt(
            why,
            "its agent's state file is damaged, so it does nothing. Unless the database is the "
            "primary or streams from it, stop it and move its data away; then delete %s (%s)",
            m->saved_path, err.text);
    else
        agent__fmt(why, "its agent does nothing: let it read its state file, %s (%s)",
                   m->saved_path, err.text);
    return false;
}

struct repl_driver *agent__open_driver(const struct agent__member *m)
{
    return m->agent->opts.open_driver(&(struct repl_driver_opts){.data = m->data_path,
                                                                 .state = m->state_path,
                                                                 .guard = m->guard_path,
                                                                 .kind = m->kind,
                                                                 .member = m->config});
}

bool agent__prepare(struct agent__member *m, char why[REPL_TEXT_BYTES])
{
    struct repl_agent *agent = m->agent;
    const struct gtm_node *node = agent->opts.node;
    struct gtm_error err = {0};
    if (m->driver)
        return true;
    if (m->kind == REPL_KINDS) {
        agent__fmt(why, "its agent has no driver %s: correct `driver` in %s, and restart it",
                   gtm_group_driver_words[m->config->driver], node->path);
        return false;
    }
    if (!m->config->data && !repl_kind_traits[m->kind].managed) {
        agent__fmt(why, "its agent does not know its folder: give `data` in %s, and restart it",
                   node->path);
        return false;
    }
    if ((agent->lock_fd < 0 && gtm_store_file_lock(node->data_dir, &agent->lock_fd, &err)) ||
        gtm_fs_mkdirs(m->state_path, 0700, &err)) {
        agent__fmt(why,
                   "its agent does nothing: let it, and no other, write into its data_dir, %s (%s)",
                   node->data_dir, err.text);
        return false;
    }
    if (!load_state(m, why))
        return false;
    m->driver = agent__open_driver(m);
    if (!m->driver)
        agent__fmt(why, "its agent is out of memory");
    return m->driver != NULL;
}

static void on_changed(void *ctx, const char *group)
{
    struct repl_agent *agent = ctx;
    for (size_t i = 0; i < agent->members_count; i++) {
        if (group && strcmp(agent->members[i].config->group, group) != 0)
            continue;
        agent__round_changed(&agent->members[i]);
        agent__logins_changed(&agent->members[i]);
        agent__ledger_changed(&agent->members[i]);
        agent__copier_changed(&agent->members[i]);
        /* Who reads there that the guard has let go may stop this agent next. */
        gtm_timer_soon(agent->members[i].guard.timer, 0);
    }
    for (size_t i = 0; i < agent->poolers_count; i++)
        if (!group || strcmp(agent->poolers[i].config->group, group) == 0)
            agent__pooler_changed(&agent->poolers[i]);
}

void agent__note_operation(const struct repl_agent *agent, const char *group,
                           const struct repl_own *own, char kept[GTM_OPERATION_ID_BYTES])
{
    char key[REPL_KEY_BYTES];
    struct gtm_store_entry entry;
    if (own->operation[0] && strcmp(kept, own->operation) != 0 &&
        gtm_store_get(agent->store, repl_key(group, "own", NULL, key), &entry) == GTM_OK) {
        struct gtm_json *stored = gtm_json_parse(entry.value, entry.value_len, NULL);
        const char *parent = gtm_json_str(stored, "parent", NULL);
        if (parent)
            gtm_trace_tell_log(own->operation, parent);
        gtm_json_free(stored);
    }
    memcpy(kept, own->operation, GTM_OPERATION_ID_BYTES);
}

static void on_link(void *ctx, enum gtm_store_link link)
{
    if (link == GTM_STORE_FRESH)
        on_changed(ctx, NULL);
}

static int open_store(struct repl_agent *agent, struct gtm_error *err)
{
    const struct gtm_node *node = agent->opts.node;
    char texts[GROUPS_MAX][REPL_KEY_BYTES], name[REPL_TEXT_BYTES];
    const char *prefixes[GROUPS_MAX + 1] = {NULL};
    struct gtm_error damage;
    for (size_t i = 0; i < node->members_count + node->poolers_count; i++) {
        size_t at = 0;
        repl_key(i < node->members_count ? node->members[i].group
                                         : node->poolers[i - node->members_count].group,
                 "", NULL, texts[i]);
        while (prefixes[at] && strcmp(prefixes[at], texts[i]) != 0)
            at++;
        prefixes[at] = texts[i];
    }
    agent__fmt(name, "agent/%s/%s", node->name, agent->host);
    agent->client =
        gtm_store_etcd_client(&node->etcd, agent->opts.loop, agent->opts.clock, true, err);
    if (!agent->client)
        return err->code;
    agent->membership = gtm_membership_new(&(struct gtm_membership_opts){
        agent->opts.loop, agent->opts.clock, agent->client, node, .saves = true});
    if (!agent->membership)
        return gtm_error_nomem(err);
    const struct gtm_store_etcd_opts opts = {.loop = agent->opts.loop,
                                             .clock = agent->opts.clock,
                                             .client = agent->client,
                                             .node = name,
                                             .on_link = on_link,
                                             .arg = agent,
                                             .prefixes = prefixes};
    return gtm_store_etcd_open(&opts, -1, &agent->store, &damage, err);
}

static bool start_members(struct repl_agent *agent, const char *data_dir)
{
    const struct gtm_node *node = agent->opts.node;
    agent->table = repl_table_new(&(struct repl_table_opts){.loop = agent->opts.loop,
                                                            .clock = agent->opts.clock,
                                                            .store = agent->store,
                                                            .changed = on_changed,
                                                            .ctx = agent,
                                                            .detects_cuts = true});
    agent->members = gtm_calloc(node->members_count, sizeof(*agent->members));
    struct gtm_rand rng;
    gtm_rand_seed_os(&rng);
    bool good = agent->table && (agent->members || !node->members_count);
    for (size_t i = 0; good && i < node->members_count; i++) {
        struct agent__member *m = &agent->members[agent->members_count++];
        m->agent = agent;
        m->config = &node->members[i];
        m->kind = repl_kind_find(gtm_group_driver_words[m->config->driver]);
        m->state_path = gtm_asprintf("%s/%s@%s", data_dir, m->config->group, m->config->member);
        m->saved_path = m->state_path ? gtm_asprintf("%s.json", m->state_path) : NULL;
        m->data_path = m->config->data ? agent__absolute_path(m->config->data) : NULL;
        m->guard_path = m->config->guard ? agent__absolute_path(m->config->guard)
                                         : gtm_asprintf(GTM_GUARD_SOCKET, m->config->member);
        m->runtime.lease.run = gtm_rand_below(&rng, INT32_MAX) + 1;
        good = m->saved_path && m->guard_path && (m->data_path || !m->config->data) &&
               agent__latency_start(m) && agent__guard_start(m) && agent__reporter_start(m) &&
               agent__round_start(m) && agent__copier_start(m, data_dir);
    }
    return good;
}

static bool start_poolers(struct repl_agent *agent, const char *data_dir)
{
    const struct gtm_node *node = agent->opts.node;
    agent->poolers = gtm_calloc(node->poolers_count, sizeof(*agent->poolers));
    bool good = agent->poolers || !node->poolers_count;
    for (size_t i = 0; good && i < node->poolers_count; i++) {
        struct agent__pooler *p = &agent->poolers[agent->poolers_count++];
        p->agent = agent;
        p->config = &node->poolers[i];
        good = agent__pooler_start(p, data_dir);
    }
    return good;
}

static int start_agent(struct repl_agent *agent, const char *data_dir, struct gtm_error *err)
{
    if (gtm_store_file_lock(data_dir, &agent->lock_fd, err) == GTM_ESTATE) {
        gtm_error_wrap(err, "stop the other one, or give the agent a data_dir of its own");
        return GTM_ESTATE;
    }
    agent__host_id(data_dir, agent->host);
    struct gtm_json *file = gtm_host_file_read(agent->opts.node->path, agent->opts.node->name);
    if (file)
        snprintf(agent->host_key, sizeof(agent->host_key), GTM_STORE_PREFIX "host/%.64s",
                 gtm_json_str(gtm_host_file_entry(file), "name", ""));
    gtm_json_free(file);
    int rc = open_store(agent, err);
    if (rc == GTM_OK && !(agent__systemd_start(agent) && start_members(agent, data_dir) &&
                          start_poolers(agent, data_dir) && agent__survey_start(agent)))
        return gtm_error_set(err, GTM_ENOMEM, "out of memory, threads or descriptors");
    return rc;
}

struct repl_agent *repl_agent_new(const struct repl_agent_opts *opts, struct gtm_error *err)
{
    struct repl_agent *agent = gtm_malloc(sizeof(*agent));
    char *data_dir = agent__absolute_path(opts->node->data_dir);
    if (agent)
        *agent = (struct repl_agent){.opts = *opts, .lock_fd = -1};
    int rc = agent && data_dir ? start_agent(agent, data_dir, err) : gtm_error_nomem(err);
    gtm_free(data_dir);
    if (rc == GTM_OK)
        return agent;
    repl_agent_free(agent);
    return NULL;
}

static void on_host_record(void *arg, const struct etcdc_answer *answer)
{
    struct repl_agent *agent = arg;
    const struct etcdc_part *part = answer->code == ETCDC_OK ? answer->parts : NULL;
    struct gtm_json *record =
        part && part->kvs_count > 0
            ? gtm_json_parse((const char *)part->kvs->value.p, part->kvs->value.n, NULL)
            : NULL;
    agent->removed |= gtm_json_i64(record, "removed_ms", 0) > 0;
    agent->ask_host_ms = gtm_mono_ms(agent->opts.clock) + ASK_HOST_MS;
    gtm_json_free(record);
}

/* Only its agent can stop a deposed primary, and a server that does not answer may be one. */
static bool may_take_writes(const struct agent__member *m)
{
    const struct repl_database *db = &m->reporter.latest.db;
    return db->role == REPL_PRIMARY || (db->writer && !db->braked) ||
           (db->role == REPL_UNKNOWN && !m->awaits_store);
}

/* The record is no part of the agent's copy, so that no failover waits for it. */
bool repl_agent_is_removed(struct repl_agent *agent)
{
    if (agent->host_key[0] && gtm_mono_ms(agent->opts.clock) >= agent->ask_host_ms &&
        gtm_store_etcd_linked_ms(agent->store) &&
        etcdc_range(agent->client, etcdc_str(agent->host_key), etcdc_bytes(NULL, 0), 1, 0,
                    ETCDC_SERIALIZABLE, on_host_record, agent) == ETCDC_OK)
        agent->ask_host_ms = UINT64_MAX;
    for (size_t i = 0; i < agent->members_count; i++)
        if (may_take_writes(&agent->members[i]))
            return false;
    return agent->removed;
}

void repl_agent_status(const struct repl_agent *agent, struct gtm_buf *out)
{
    struct gtm_store_etcd_info store;
    gtm_store_etcd_info(agent->store, &store);
    bool linked = gtm_store_etcd_linked_ms(agent->store) != 0;
    const char *why = linked ? store.unwritable : store.why;
    if (!linked || why[0]) {
        gtm_buf_adds(out, linked ? "it cannot report" : "without etcd");
        gtm_buf_adds(out, why[0] ? ": " : "");
        gtm_utf8_clean(out, why, strlen(why), false);
        if (strstr(why, etcdc_text(ETCDC_E_DENIED)))
            gtm_buf_adds(out, ": give its user in etcd the prefixes that gtmd(8) lists");
        gtm_buf_adds(out, "; ");
    }
    for (size_t i = 0; i < agent->members_count; i++) {
        const struct agent__member *m = &agent->members[i];
        const char *text =
            m->logged_error[0] ? m->logged_error : repl_role_names[m->reporter.sent.db.role];
        gtm_buf_addf(out, "%s%s of %s: ", i ? "; " : "", m->config->member, m->config->group);
        gtm_utf8_clean(out, text, strlen(text), false);
    }
    for (size_t i = 0; i < agent->poolers_count; i++) {
        const struct agent__pooler *p = &agent->poolers[i];
        const char *text = p->latest.trouble[0] ? p->latest.trouble : p->latest.member;
        gtm_buf_addf(out, "%spooler of %s: ", i || agent->members_count ? "; " : "",
                     p->config->group);
        gtm_utf8_clean(out, text, strlen(text), false);
    }
}

bool repl_agent_free(struct repl_agent *agent)
{
    if (!agent)
        return true;
    bool ended = true;
    for (size_t i = 0; i < agent->members_count; i++) {
        atomic_store(&agent->members[i].job.cancel, true);
        ended &= agent__guard_end(&agent->members[i], END_MS);
    }
    for (size_t i = 0; i < agent->members_count; i++)
        if (!ended || !agent__ledger_stop(&agent->members[i], END_MS) ||
            !agent__logins_end(&agent->members[i], END_MS) ||
            !agent__copier_end(&agent->members[i], END_MS) ||
            !agent__latency_end(&agent->members[i], END_MS) ||
            !agent__worker_free(agent->members[i].worker, END_MS))
            return false;
    for (size_t i = 0; i < agent->poolers_count; i++)
        if (!agent__worker_free(agent->poolers[i].worker, END_MS))
            return false;
    if (!agent__survey_end(agent, END_MS))
        return false;
    gtm_timer_free(agent->requests_timer);
    repl_table_free(agent->table);
    agent->table = NULL;
    gtm_store_close(agent->store);
    gtm_membership_free(agent->membership);
    if (agent->client)
        etcdc_cancel(agent->client, agent);
    etcdc_free(agent->client);
    for (size_t i = 0; i < agent->members_count; i++) {
        struct agent__member *m = &agent->members[i];
        if (m->driver)
            m->driver->ops->close(m->driver);
        agent__ledger_free(m);
        agent__clients_free(m);
        gtm_timer_free(m->timer);
        gtm_timer_free(m->reporter.timer);
        gtm_timer_free(m->guard.timer);
        gtm_free(m->guard_path);
        gtm_free(m->data_path);
        gtm_free(m->saved_path);
        gtm_free(m->state_path);
        explicit_bzero(m, sizeof(*m));
    }
    for (size_t i = 0; i < agent->poolers_count; i++)
        agent__pooler_free(&agent->poolers[i]);
    gtm_free(agent->poolers);
    gtm_fs_close(agent->lock_fd);
    gtm_free(agent->members);
    gtm_free(agent);
    return true;
}
