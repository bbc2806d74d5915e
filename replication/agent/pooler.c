/* SPDX-License-Identifier: Apache-2.0
 *
 * The round of one pooler (replication/core/clients/pooler.h), and its report. It goes on without
 * the store and without the group: a pause must end in any case.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "replication/core/documents/documents.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define INSPECT_MS       500u
#define INSPECT_QUICK_MS 2u  /* while transactions end */
#define INSPECT_SOON_MS  20u /* while a proxy waits for its first connection */
#define EAGER_TEST_MS    2000u
#define RETRY_MS         200u
#define PUBLISH_MS       10000u /* for a new primary's agent to publish the logins */

#define pooler_log(p, level, msg, ...)                                    \
    gtm_log(level, "agent", msg, gtm_kv_str("group", (p)->config->group), \
            gtm_kv_str("pooler", (p)->name), __VA_ARGS__, gtm_kv_operation((p)->operation))

static void run_job(void *arg)
{
    struct agent__pooler *p = arg;
    const struct repl_spec *spec = p->spec_revision ? &p->spec : NULL;
    p->err = (struct gtm_error){0};
    p->target.spec = spec;
    struct gtm_error unread = {0};
    if (p->encrypted && !p->logins)
        p->logins =
            agent__logins_decrypt(p->agent->opts.node, p->logins_key, p->encrypted, &unread);
    p->target.logins = p->logins;
    p->code = p->config->has_proxy ? p->driver->ops->route(p->driver, &p->target, &p->seen, &p->err)
              : p->action == REPL_POOLER_NOTHING
                  ? p->driver->ops->inspect(p->driver, spec, p->primary, &p->seen, &p->err)
                  : p->driver->ops->act(p->driver, spec, p->primary, p->action, &p->err);
    if (unread.code)
        p->code = gtm_error_set(&p->err, unread.code, "%s", unread.text);
}

/* Without a spec where it cannot be read. */
static void get_group(struct agent__pooler *p, struct repl_group *ret)
{
    if (repl_table_get(p->agent->table, p->config->group, ret, NULL) != GTM_OK) {
        ret->view.spec = NULL;
        ret->view.own = &repl_own_none;
        ret->spec_revision = 0;
    }
    agent__note_operation(p->agent, p->config->group, ret->view.own, p->operation);
}

static struct repl_route route_of(struct agent__pooler *p, const struct repl_group *group)
{
    return repl_route(&p->route_state, &group->view, p->agent->opts.node->region,
                      p->config->proxy.max_lag_ms);
}

static bool is_outdated(struct agent__pooler *p, const struct repl_group *group)
{
    if (group->spec_revision != p->spec_revision)
        return true;
    if (!p->config->has_proxy)
        return repl_pooler_primary(&p->runtime, &group->view) != p->primary;
    struct repl_route route = route_of(p, group);
    return !repl_route_equal(&route, &p->target.route);
}

static void start_job(struct agent__pooler *p, enum repl_pooler_action action)
{
    p->action = action;
    p->busy = true;
    gtm_timer_stop(p->timer);
    agent__worker_run(p->worker);
}

/* The last ones stay in use until a new primary's agent has published its own. */
static void fetch_logins(struct agent__pooler *p, const struct repl_view *view)
{
    struct gtm_store_entry entry;
    char key[REPL_KEY_BYTES];
    agent__logins_key(p->config->group, repl_member_name(&p->spec, p->target.route.writer), key);
    bool exists = gtm_store_get(p->agent->store, key, &entry) == GTM_OK;
    if (p->route_state.closed_ms || !view->linked_ms ||
        (exists && repl_fresh_report(view, p->target.route.writer)))
        p->unpublished_ms = 0;
    else if (!p->unpublished_ms)
        p->unpublished_ms = view->now_ms;
    if (!exists || (p->encrypted && strcmp(p->encrypted, entry.value) == 0))
        return;
    gtm_free(p->encrypted);
    gtm_free(p->logins);
    p->encrypted = gtm_strdup(entry.value);
    p->logins = NULL;
    memcpy(p->logins_key, key, sizeof(key));
}

static void start_inspection(void *arg)
{
    struct agent__pooler *p = arg;
    struct repl_group group;
    get_group(p, &group);
    if (group.view.spec && group.spec_revision != p->spec_revision)
        p->spec = *group.view.spec;
    p->spec_revision = group.spec_revision;
    p->primary = repl_pooler_primary(&p->runtime, &group.view);
    const struct repl_report *primary = p->primary < 0 ? NULL : group.view.reports[p->primary];
    if (primary && primary->access.clients[0]) /* a digest of postgresql/hba.h */
        p->driver->primary_has_tls = strstr(primary->access.clients, "ssl TLS") != NULL;
    if (p->config->has_proxy)
        p->target.route = route_of(p, &group);
    if (p->config->proxy.pooling == GTM_POOLING_TRANSACTION && p->target.route.writer >= 0)
        fetch_logins(p, &group.view);
    else
        p->unpublished_ms = 0;
    start_job(p, REPL_POOLER_NOTHING);
}

/* --- the report --- */

static void send_report(struct agent__pooler *p);

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__pooler *p = arg;
    if (!p->agent->table)
        return;
    if (result->code != GTM_OK && !p->failing)
        pooler_log(p, GTM_LOG_WARN, "cannot report; trying again",
                   gtm_kv_str("why", result->err->text));
    p->failing = result->code != GTM_OK;
    p->in_flight = false;
    if (p->failing)
        return;
    p->commit_ms = (uint32_t)(gtm_mono_ms(p->agent->opts.clock) - p->sent_ms);
    send_report(p);
}

static bool is_urgent(const struct repl_pooler_report *was, const struct repl_pooler_report *is)
{
    /* Nobody waits for the beginning of a pause, and its end would queue behind that. */
    return was->drained != is->drained || (was->paused && !is->paused) || was->epoch != is->epoch ||
           was->writable != is->writable || was->blocked != is->blocked ||
           strcmp(was->member, is->member) != 0 || strcmp(was->operation, is->operation) != 0 ||
           strcmp(was->trouble, is->trouble) != 0 || strcmp(was->advice, is->advice) != 0 ||
           strcmp(was->lagging, is->lagging) != 0;
}

/* lint: late — a key of this agent's own, written again every few seconds. */
static void send_report(struct agent__pooler *p)
{
    const struct gtm_clock *clock = p->agent->opts.clock;
    uint64_t due_ms = p->sent_ms + (p->failing ? RETRY_MS : REPL_POOLER_REPORT_MS);
    char key[REPL_KEY_BYTES];
    if (p->in_flight || !p->spec_revision ||
        (p->sent_ms && gtm_mono_ms(clock) < due_ms &&
         (p->failing || !is_urgent(&p->sent, &p->latest))))
        return;
    p->sent = p->latest;
    p->sent.level = GTM_LEVEL;
    p->sent.commit_ms = p->commit_ms;
    if (!p->agent->members_count) /* else their reports say it */
        p->sent.risks = p->agent->risks;
    p->sent.at_ms = gtm_wall_ms(clock);
    p->sent_ms = gtm_mono_ms(clock);
    char *text = repl_pooler_report_print(&p->sent);
    repl_key(p->config->group, "pooler", p->name, key);
    const struct gtm_doc_write write = {.key = key, .text = text, .expect = GTM_STORE_ANY};
    p->in_flight = gtm_doc_commit(p->agent->store, &write, on_written, p) == GTM_OK;
    p->failing |= !p->in_flight;
    gtm_free(text);
}

static void update_report(struct agent__pooler *p, const struct repl_pooler_report *report)
{
    if (strcmp(report->trouble, p->latest.trouble) != 0 && report->trouble[0])
        pooler_log(p, GTM_LOG_WARN, "it has an error", gtm_kv_str("why", report->trouble));
    else if (p->latest.trouble[0] && !report->trouble[0])
        pooler_log(p, GTM_LOG_INFO, "the error is gone", gtm_kv_str("was", p->latest.trouble));
    p->latest = *report;
    snprintf(p->latest.name, sizeof(p->latest.name), "%s", p->name);
    send_report(p);
}

/* --- the round --- */

/* The test begins when the proxy has let its clients go on, so none waits for it. It is repeated
 * after each move, hold or failure of the proxy. */
static void test_writes(struct agent__pooler *p, const struct repl_view *view,
                        struct repl_pooler_report *ret)
{
    const struct repl_route *route = &p->target.route;
    bool has_primary = route->known && route->writer >= 0 && !p->route_state.closed_ms;
    bool is_open =
        has_primary && p->seen.answers && !p->seen.paused && p->seen.member == route->writer;
    bool is_new = p->test.epoch != view->own->epoch;
    if (!is_open || is_new) {
        repl_proxy_probe_reset(&p->test.probe);
        p->test.passed = false;
        p->target.test = 0;
    }
    p->test.epoch = view->own->epoch;
    if (is_open && !p->test.passed) {
        p->test.passed = repl_proxy_probe(&p->test.probe, &p->config->proxy, &p->spec,
                                          route->writer, view->now_ms) &&
                         p->target.test && !p->seen.untested[0];
        p->target.test = p->test.passed ? 0 : p->target.test ? p->target.test : ++p->test.number;
    }
    if (!has_primary || p->test.passed)
        p->test.since_ms = 0;
    else if (is_new || !p->test.since_ms)
        p->test.since_ms = view->now_ms;
    ret->epoch = p->test.epoch;
    ret->writable = p->test.passed;
    ret->blocked = p->test.since_ms && view->now_ms - p->test.since_ms >= REPL_BLOCKED_MS;
    if (ret->blocked && !p->code && !ret->trouble[0])
        agent__fmt(ret->trouble, "%s",
                   !is_open ? "it does not forward its writers: see its log"
                   : !p->test.probe.passed && p->test.probe.why[0] ? p->test.probe.why
                                                                   : p->seen.untested);
}

static void describe_proxy(struct agent__pooler *p, const struct repl_view *view,
                           struct repl_pooler_report *ret)
{
    const struct gtm_node_proxy *proxy = &p->config->proxy;
    repl_pooler_describe(view, &p->seen, ret);
    snprintf(ret->pooling, sizeof(ret->pooling), "%s", gtm_pooling_words[proxy->pooling]);
    snprintf(ret->listen, sizeof(ret->listen), "%s", proxy->listen.text);
    for (size_t i = 0; i < proxy->roles_count; i++)
        gtm_str_append(ret->roles, sizeof(ret->roles), "%s%s", i ? "," : "", proxy->roles[i]);
    snprintf(ret->region, sizeof(ret->region), "%s", p->agent->opts.node->region);
    test_writes(p, view, ret);
    for (uint32_t left = p->seen.reached & p->target.route.lagging; left; left &= left - 1) {
        const struct repl_member *member = &p->spec.members[__builtin_ctz(left)];
        char address[REPL_NAME_BYTES], host[REPL_NAME_BYTES] = "";
        gethostname(host, sizeof(host) - 1);
        repl_proxy_source_address(member, address);
        gtm_str_append(ret->lagging, sizeof(ret->lagging), " %s=%s,%.*s ", member->name, address,
                       (int)strcspn(host, "."), host);
    }
    if (proxy->pooling == GTM_POOLING_TRANSACTION && view->spec && !repl_traits(view->spec)->libpq)
        agent__fmt(ret->trouble, "transaction pooling needs PostgreSQL: use session pooling");
    if (p->unpublished_ms && view->now_ms - p->unpublished_ms >= PUBLISH_MS)
        agent__fmt(ret->advice,
                   "revoked passwords still work, because the agent of %s does not publish the "
                   "roles: start it, or see its log",
                   repl_member_name(&p->spec, p->target.route.writer));
    if (p->seen.answers &&
        (ret->paused != p->latest.paused || strcmp(ret->member, p->latest.member) != 0))
        pooler_log(p, GTM_LOG_INFO,
                   ret->paused          ? "the proxy holds its writers"
                   : p->seen.member < 0 ? "the proxy refuses its writers"
                                        : "the proxy forwards its writers",
                   gtm_kv_str("primary", repl_member_name(&p->spec, p->seen.member)));
}

static void on_inspected(struct agent__pooler *p)
{
    struct repl_group group;
    struct repl_pooler_report report;
    get_group(p, &group);
    if (is_outdated(p, &group)) {
        start_inspection(p); /* it was of another primary */
        return;
    }
    p->own_revision = group.own_revision;
    enum repl_pooler_action action = REPL_POOLER_NOTHING;
    if (p->config->has_proxy)
        describe_proxy(p, &group.view, &report);
    else
        action = repl_pooler_next(&p->runtime, &group.view, &p->seen, &report);
    /* What has failed, or gone well without helping, is not hammered. */
    bool again = action != REPL_POOLER_NOTHING && action == p->last_action;
    if (!again)
        p->failure[0] = '\0';
    if (!report.trouble[0])
        agent__fmt(report.trouble, "%s", p->code ? p->err.text : p->failure);
    if (!report.trouble[0] && !group.view.spec && group.view.linked_ms)
        agent__fmt(report.trouble, "gtm runs no such database cluster: correct `group` in %s",
                   p->agent->opts.node->path);
    update_report(p, &report);
    bool drains = report.paused && !report.drained && group.view.own->pausing;
    bool releases = p->config->has_proxy &&
                    ((report.paused && !p->target.route.hold) || p->target.route.refuses);
    bool tests = p->target.test && group.view.now_ms - p->test.since_ms < EAGER_TEST_MS;
    gtm_timer_start(p->timer, drains              ? INSPECT_QUICK_MS
                              : releases || tests ? INSPECT_SOON_MS
                                                  : INSPECT_MS);
    if (again && group.view.now_ms - p->tried_ms < AGENT__RETRY_MS)
        return;
    p->last_action = action;
    p->tried_ms = group.view.now_ms;
    if (action != REPL_POOLER_NOTHING)
        start_job(p, action);
}

static void on_done(void *arg)
{
    struct agent__pooler *p = arg;
    p->busy = false;
    if (p->action == REPL_POOLER_NOTHING) {
        on_inspected(p);
        return;
    }
    if (!p->code)
        pooler_log(p, GTM_LOG_INFO, "done",
                   gtm_kv_str("action", repl_pooler_action_names[p->action]),
                   gtm_kv_str("primary", repl_member_name(&p->spec, p->primary)));
    agent__fmt(p->failure, "%s", p->code ? p->err.text : "");
    start_inspection(p);
}

static bool has_new_logins(const struct agent__pooler *p)
{
    struct gtm_store_entry entry;
    return p->encrypted && p->target.route.writer >= 0 &&
           gtm_store_get(p->agent->store, p->logins_key, &entry) == GTM_OK &&
           strcmp(p->encrypted, entry.value) != 0;
}

void agent__pooler_changed(struct agent__pooler *p)
{
    struct repl_group group;
    if (p->busy)
        return;
    get_group(p, &group);
    if (p->seen.held || group.own_revision != p->own_revision || is_outdated(p, &group) ||
        has_new_logins(p))
        start_inspection(p);
}

bool agent__pooler_start(struct agent__pooler *p, const char *data_dir)
{
    p->name = p->config->name ? p->config->name : p->agent->opts.node->name;
    p->route_state.may_refuse = p->config->proxy.pooling == GTM_POOLING_SESSION;
    p->pause_path = gtm_asprintf("%s/%s@%s.paused", data_dir, p->config->group, p->name);
    p->file_path =
        p->config->has_proxy ? agent__absolute_path(p->config->file) : gtm_strdup(p->config->file);
    if (p->pause_path && p->file_path)
        p->driver = p->agent->opts.open_pooler(
            &(struct repl_pooler_opts){.file = p->file_path,
                                       .dsn = p->config->dsn,
                                       .pause_file = p->pause_path,
                                       .proxy = p->config->has_proxy ? &p->config->proxy : NULL});
    p->timer = agent__timer_start(p->agent, start_inspection, p, 0);
    p->worker = agent__worker_new(p->agent->opts.loop, run_job, on_done, p);
    return p->driver && p->timer && p->worker;
}

void agent__pooler_free(struct agent__pooler *p)
{
    if (p->driver)
        p->driver->ops->close(p->driver);
    repl_proxy_probe_reset(&p->test.probe);
    gtm_timer_free(p->timer);
    gtm_free(p->pause_path);
    gtm_free(p->file_path);
    gtm_free(p->encrypted);
    gtm_free(p->logins);
}
