/* SPDX-License-Identifier: Apache-2.0
 *
 * While a transaction proxy reports, the primary's agent publishes the databases and the password
 * verifiers that the proxy needs, encrypted with the secret key. The document lies below the
 * member's own key, which the agent's role in etcd may write. It is read
 * on a thread and a session of its own, so that a locked catalog holds up no report.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/coord/secret.h"

#include <stdio.h>
#include <string.h>

#define ROUND_MS  200u  /* a new role cannot log in until it is published */
#define READ_MS   1000u /* for all but a change of the roles */
#define SILENT_MS (6 * REPL_POOLER_REPORT_MS)

struct agent__logins {
    struct agent__member *member;
    struct gtm_timer *timer;
    struct agent__worker *worker;
    char key[REPL_KEY_BYTES], logged_error[REPL_TEXT_BYTES];
    bool in_flight, refused;

    bool busy; /* the rest is the worker's */
    struct repl_driver *driver;
    struct repl_spec spec;
    struct repl_call call;
    struct gtm_buf request, text;
    struct gtm_buf version; /* of the roles in `text` */
    uint64_t read_ms;
    bool unchanged;                   /* so this round has read nothing else */
    char *encrypted;                  /* of `text` */
    struct gtm_secret_key secret_key; /* that has sealed it */
    uint64_t key_version;
    bool derive, derived; /* all proxies can read a derived key's text; `encrypted` is one */
    struct gtm_error err;
};

const char *agent__logins_key(const char *group, const char *member, char out[REPL_KEY_BYTES])
{
    snprintf(out, REPL_KEY_BYTES, REPL_PREFIX "%.63s/member/%.63s/logins", group, member);
    return out;
}

static int load_key(const struct gtm_node *node, struct gtm_secret_key *ret, struct gtm_error *err)
{
    return node->secret_key ? gtm_secret_key_load(node->secret_key, ret, err)
                            : gtm_error_set(err, GTM_EINVAL, "set secret_key in %s", node->path);
}

char *agent__logins_decrypt(const struct gtm_node *node, const char *name, const char *encrypted,
                            struct gtm_error *err)
{
    struct gtm_secret_key key;
    char *text = NULL;
    size_t len;
    if (load_key(node, &key, err) ||
        gtm_secret_open_as_proxy(&key, name, encrypted, &text, &len, err))
        gtm_error_wrap(err, "give its agent the members' secret_key, to read the roles");
    gtm_secret_key_clear(&key);
    return text;
}

static bool is_unchanged(struct agent__logins *l)
{
    struct gtm_buf was = l->version;
    l->version = (struct gtm_buf){0};
    l->driver->logins(l->driver, &l->call, NULL, &l->version, &(struct gtm_error){0});
    bool same = !was.len || !l->version.len || strcmp(was.data, l->version.data) == 0;
    gtm_buf_fini(&was);
    return same && gtm_boot_ms() - l->read_ms < READ_MS;
}

static void read_logins(void *arg)
{
    struct agent__logins *l = arg;
    const struct gtm_node *node = l->member->agent->opts.node;
    struct gtm_buf text = {0};
    char id[sizeof(l->secret_key.id)];
    if ((l->unchanged = is_unchanged(l)))
        return;
    l->read_ms = gtm_boot_ms();
    l->err = (struct gtm_error){0};
    memcpy(id, l->secret_key.id, sizeof(id));
    gtm_secret_key_follow(node->secret_key, &l->secret_key, &l->key_version);
    if (strcmp(id, l->secret_key.id) != 0 || l->derived != l->derive) {
        gtm_free(l->encrypted);
        l->encrypted = NULL;
    }
    if (l->driver->logins(l->driver, &l->call, l->request.data, &text, &l->err) ||
        (l->encrypted && strcmp(text.data, l->text.data) == 0) ||
        load_key(node, &l->secret_key, &l->err)) {
        gtm_buf_fini(&text);
        return;
    }
    gtm_free(l->encrypted);
    gtm_buf_fini(&l->text);
    l->text = text;
    l->derived = l->derive;
    l->encrypted = (l->derive ? gtm_secret_seal_for_proxies : gtm_secret_seal)(
        &l->secret_key, l->key, text.data, text.len, &l->err);
}

static void warn_once(struct agent__logins *l, const char *why)
{
    if (*why && strncmp(why, l->logged_error, sizeof(l->logged_error) - 4) != 0)
        agent__log(l->member, GTM_LOG_WARN, "cannot publish the roles for the transaction proxies",
                   gtm_kv_str("why", why));
    agent__fmt(l->logged_error, "%s", why);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__member *m = arg;
    if (!m->logins)
        return;
    m->logins->in_flight = false;
    m->logins->refused = result->code != GTM_OK;
    warn_once(m->logins, result->code ? result->err->text : "");
}

/* NULL deletes it. lint: late — a key of this agent's own, which each round compares. */
static void publish_logins(struct agent__logins *l, const char *encrypted)
{
    struct gtm_store *store = l->member->agent->store;
    struct gtm_store_entry entry;
    bool exists = gtm_store_get(store, l->key, &entry) == GTM_OK;
    const struct gtm_doc_write write = {
        .key = l->key, .text = encrypted, .remove = !encrypted, .expect = GTM_STORE_ANY};
    if (encrypted ? !exists || strcmp(entry.value, encrypted) != 0 : exists)
        l->in_flight = gtm_doc_commit(store, &write, on_written, l->member) == GTM_OK;
}

static void on_done(void *arg)
{
    struct agent__logins *l = arg;
    l->busy = false;
    if (l->unchanged)
        return;
    if (l->err.code)
        warn_once(l, l->err.text);
    /* An outdated document is withdrawn. The proxies then keep their copies, and say so. */
    bool outdated = l->err.code || l->refused;
    l->refused = false;
    publish_logins(l, outdated ? NULL : l->encrypted);
}

static bool needs_logins(const struct repl_view *view, const struct repl_pooler_report *pooler)
{
    uint64_t heard_ms = pooler->heard_ms > view->linked_ms ? pooler->heard_ms : view->linked_ms;
    return strcmp(pooler->pooling, gtm_pooling_words[GTM_POOLING_TRANSACTION]) == 0 &&
           view->now_ms - heard_ms < SILENT_MS;
}

/* False: no proxy asks. A silent one keeps its roles, or it would end their sessions on return. */
static bool make_request(struct agent__logins *l, const struct repl_view *view)
{
    struct gtm_buf roles = {0};
    bool ordinary = false;
    unsigned proxies = 0;
    l->derive = true;
    for (size_t i = 0; i < view->poolers_count; i++) {
        if (strcmp(view->poolers[i].pooling, gtm_pooling_words[GTM_POOLING_TRANSACTION]) != 0)
            continue;
        proxies += needs_logins(view, &view->poolers[i]);
        if (needs_logins(view, &view->poolers[i]) && view->poolers[i].level < GTM_LEVEL)
            l->derive = false;
        gtm_buf_addf(&roles, "%s,", view->poolers[i].roles);
        ordinary |= !view->poolers[i].roles[0];
    }
    gtm_buf_clear(&l->request);
    gtm_buf_addf(&l->request, "{\"member\":\"%s\",\"proxies\":%u,\"ordinary\":%s,\"roles\":",
                 l->member->config->member, proxies, ordinary ? "true" : "false");
    gtm_json_quote(&l->request, roles.len ? roles.data : "", roles.len);
    gtm_buf_addc(&l->request, '}');
    bool asked = proxies && !roles.failed && !l->request.failed;
    gtm_buf_fini(&roles);
    return asked;
}

static void on_round(void *arg)
{
    struct agent__logins *l = arg;
    struct agent__member *m = l->member;
    struct repl_group group;
    gtm_timer_start(l->timer, ROUND_MS);
    if (l->busy || l->in_flight)
        return;
    int me = repl_table_get(m->agent->table, m->config->group, &group, NULL) == GTM_OK
                 ? repl_member_find(group.view.spec, m->config->member)
                 : REPL_NOBODY;
    if (me >= 0 &&
        !(group.view.linked_ms && agent__is_own_report(m->agent, group.view.reports[me])))
        return;
    if (me < 0 || group.view.own->named != me || !make_request(l, &group.view)) {
        if (l->driver)
            l->driver->ops->close(l->driver);
        l->driver = NULL;
        publish_logins(l, NULL);
        return;
    }
    if (!l->driver)
        l->driver = agent__open_driver(m);
    if (!l->worker)
        l->worker = agent__worker_new(m->agent->opts.loop, read_logins, on_done, l);
    if (!l->driver || !l->worker || group.view.own->state != REPL_ACTIVE ||
        group.view.reports[me]->db.role != REPL_PRIMARY)
        return;
    l->spec = *group.view.spec;
    l->call = (struct repl_call){.spec = &l->spec, .me = me};
    l->busy = true;
    agent__worker_run(l->worker);
}

/* It starts with the first report of a proxy, so that other clusters pay nothing for it. */
void agent__logins_changed(struct agent__member *m)
{
    struct repl_group group;
    struct gtm_store_entry entry;
    char key[REPL_KEY_BYTES];
    if (m->logins || !m->driver || !m->driver->logins ||
        repl_table_get(m->agent->table, m->config->group, &group, NULL) != GTM_OK)
        return;
    agent__logins_key(m->config->group, m->config->member, key);
    bool needed = gtm_store_get(m->agent->store, key, &entry) == GTM_OK;
    for (size_t i = 0; i < group.view.poolers_count; i++)
        needed |= needs_logins(&group.view, &group.view.poolers[i]);
    struct agent__logins *l = needed ? gtm_calloc(1, sizeof(*l)) : NULL;
    if (!l || !(l->timer = agent__timer_start(m->agent, on_round, l, 0))) {
        gtm_free(l);
        return;
    }
    l->member = m;
    memcpy(l->key, key, sizeof(key));
    m->logins = l;
}

bool agent__logins_end(struct agent__member *m, unsigned wait_ms)
{
    struct agent__logins *l = m->logins;
    if (!l || !agent__worker_free(l->worker, wait_ms))
        return !l;
    if (l->driver)
        l->driver->ops->close(l->driver);
    gtm_timer_free(l->timer);
    gtm_buf_fini(&l->request);
    gtm_buf_fini(&l->version);
    gtm_buf_fini(&l->text);
    gtm_free(l->encrypted);
    gtm_secret_key_clear(&l->secret_key);
    gtm_free(l);
    m->logins = NULL;
    return true;
}
