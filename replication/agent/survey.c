/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks ahead of time what a failover or the agent's next start will need: its certificates and
 * keys, the databases' certificates, and the paths to each member of etcd and of its groups, and to
 * each node of Patroni. The reports carry what is wrong (replication/core/checks/risks.h). Files
 * are read on a thread of their own, so a disk that hangs holds up no report.
 */
#include "gtm/coord/membership.h"
#include "replication/agent/agent_int.h"

#include "gtm/base/credentials.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/paths.h"
#include "gtm/base/tls.h"
#include "gtm/coord/secret.h"
#include "gtm/etcdc/etcdc.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static_assert(REPL_RISK_KINDS <= 32, "a set has a bit for each kind of risk");

#define ROUND_MS     1000u
#define FILES_ROUNDS 5u
#define API_FAILURES 100u /* five minutes or more: a host of Patroni may be rebooted */
#define SOON_MS      (GTM_PROBLEM_SOON_DAYS * INT64_C(86400000))

struct database {
    struct gtm_paths *api_paths; /* with the member's api_tls; NULL: it has no api */
    struct repl_risks
        risks; /* these two are the loop's; the rest is the worker's while that is busy */
    struct repl_tls_files files;
    struct gtm_expiry server, client, api;
};

struct agent__survey {
    struct repl_agent *agent;
    struct gtm_timer *timer;
    struct gtm_paths *paths;
    struct agent__worker *worker;
    unsigned rounds;
    struct repl_risks risks; /* of the agent's own files */
    struct gtm_secret_key key;
    unsigned wrong_before; /* bits by kind, of the last reading */

    bool busy; /* the rest is the worker's */
    struct gtm_expiry etcd;
    struct gtm_error tls_error, key_error;
    struct gtm_secret_key read_key;
    int password_errno;
    char congestion[sizeof(((struct repl_risks *)0)->congestion)];
    struct database databases[];
};

/* --- files --- */

static bool has_changed_since(const char *path, int64_t ms)
{
    struct stat st;
    return path && ms && stat(path, &st) == 0 &&
           (int64_t)st.st_ctim.tv_sec * 1000 + st.st_ctim.tv_nsec / 1000000 > ms;
}

/* A renewed file counts only once the server has loaded it. */
static void read_pair(const char *data, const struct repl_tls_pair *pair, int64_t loaded_ms,
                      struct gtm_expiry *expiry)
{
    char *cert = pair->cert[0] ? gtm_fs_join(data, pair->cert) : NULL;
    char *ca = pair->ca[0] ? gtm_fs_join(data, pair->ca) : NULL;
    struct gtm_expiry found = gtm_expiry_of(cert, ca);
    if (!expiry->cert_ms || found.cert_ms < expiry->cert_ms ||
        !(has_changed_since(cert, loaded_ms) || has_changed_since(ca, loaded_ms)))
        *expiry = found;
    gtm_free(cert);
    gtm_free(ca);
}

static void read_congestion_control(struct agent__survey *s)
{
    socklen_t len = sizeof(s->congestion) - 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    (void)getsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, s->congestion, &len);
    close(fd);
}

static void read_files(void *arg)
{
    struct agent__survey *s = arg;
    const struct gtm_node *node = s->agent->opts.node;
    const struct gtm_tls_files tls = {
        .ca = node->etcd.ca, .cert = node->etcd.cert, .key = node->etcd.key};
    s->tls_error = s->key_error = (struct gtm_error){0};
    s->etcd = gtm_expiry_of(tls.cert, tls.ca);
    s->password_errno = gtm_credentials_errno(node->etcd.password_file);
    read_congestion_control(s);
    if (tls.ca || tls.cert)
        (void)!gtm_tls_client_check(&tls, &s->tls_error);
    if (node->secret_key && node->members_count)
        (void)!gtm_secret_key_load(node->secret_key, &s->read_key, &s->key_error);
    for (size_t i = 0; i < node->members_count; i++) {
        const struct gtm_node_member *config = &node->members[i];
        const char *data = config->data ? config->data : ".";
        struct database *db = &s->databases[i];
        read_pair(data, &db->files.server, db->files.loaded_ms, &db->server);
        read_pair(data, &db->files.client, 0, &db->client);
        db->api = gtm_expiry_of(config->api_cert, config->api_ca);
    }
}

static void add_expiry(const struct agent__survey *s, struct repl_risks *risks,
                       struct gtm_expiry expiry, const char *cert, const char *ca)
{
    int64_t soon_ms = gtm_wall_ms(s->agent->opts.clock) + SOON_MS;
    bool own = risks == &s->risks;
    if (expiry.cert_ms && expiry.cert_ms <= soon_ms)
        repl_risk_add(risks, own ? REPL_RISK_CERTIFICATE : REPL_RISK_DB_CERTIFICATE, cert, "",
                      expiry.cert_ms);
    if (expiry.ca_ms && expiry.ca_ms <= soon_ms)
        repl_risk_add(risks, own ? REPL_RISK_CA : REPL_RISK_DB_CA, ca && *ca ? ca : cert, "",
                      expiry.ca_ms);
}

/* Files are replaced one after the other, so one must be wrong twice in a row. `why` is "" if the
 * file is good. */
static void add_file_risk(struct agent__survey *s, enum repl_risk_kind kind, const char *what,
                          const char *why)
{
    unsigned bit = 1u << kind;
    if (*why && (s->wrong_before & bit))
        repl_risk_add(&s->risks, kind, what, why, 0);
    s->wrong_before = *why ? s->wrong_before | bit : s->wrong_before & ~bit;
}

static void on_files_read(void *arg)
{
    struct agent__survey *s = arg;
    const struct gtm_node *node = s->agent->opts.node;
    s->busy = false;
    s->risks = (struct repl_risks){
        .surveyed = true, .rotates = true, .cert_ms = s->etcd.cert_ms, .ca_ms = s->etcd.ca_ms};
    s->risks.follows_etcd = s->agent->membership && gtm_membership_follows(s->agent->membership);
    memcpy(s->risks.congestion, s->congestion, sizeof(s->congestion));
    s->key = s->read_key;
    add_file_risk(s, REPL_RISK_TLS_FILES, "", s->tls_error.text);
    add_file_risk(s, REPL_RISK_SECRET_KEY, "", s->key_error.text);
    add_file_risk(s, REPL_RISK_PASSWORD, node->etcd.password_file,
                  s->password_errno ? strerror(s->password_errno) : "");
    add_expiry(s, &s->risks, s->etcd, node->etcd.cert, node->etcd.ca);
    for (size_t i = 0; i < node->members_count; i++) {
        struct database *db = &s->databases[i];
        db->risks =
            (struct repl_risks){.db_cert_ms = db->server.cert_ms, .db_ca_ms = db->server.ca_ms};
        add_expiry(s, &db->risks, db->server, db->files.server.cert, db->files.server.ca);
        add_expiry(s, &db->risks, db->client, db->files.client.cert, db->files.client.ca);
        add_expiry(s, &db->risks, db->api, node->members[i].api_cert, node->members[i].api_ca);
    }
}

/* --- rounds --- */

static void survey_peers(const struct agent__survey *s, struct agent__member *m)
{
    struct repl_group group;
    char url[REPL_URL_BYTES];
    if (repl_table_get(s->agent->table, m->config->group, &group, NULL) != GTM_OK)
        return;
    const struct repl_spec *spec = group.view.spec;
    int me = repl_member_find(spec, m->config->member);
    /* At the first failure, so that the others stop before their paths count as broken. */
    if (me >= 0 && spec->driver == REPL_PATRONI) {
        (void)repl_path_check_ms(&group.view, me, false, url);
        gtm_paths_want(s->paths, url, GTM_PATHS_EVERY_MS);
        if (gtm_paths_get(s->paths, url)->failures)
            repl_risk_add(&m->risks, REPL_RISK_MEMBER_PATH, m->config->member, "", 0);
    }
    for (int other = 0; me >= 0 && other < spec->members_count; other++) {
        unsigned every_ms = other == me ? 0 : repl_path_check_ms(&group.view, other, false, url);
        if (!every_ms)
            continue;
        gtm_paths_want(s->paths, url, every_ms);
        const struct gtm_path *path = gtm_paths_get(s->paths, url);
        if (path->broken)
            repl_risk_add(&m->risks, REPL_RISK_MEMBER_PATH, spec->members[other].name, path->why,
                          0);
    }
}

/* The driver asks one node until that fails, and any of them may be the next leader. */
static void survey_apis(const struct agent__survey *s, struct agent__member *m,
                        struct gtm_paths *paths)
{
    for (size_t i = 0; i < m->config->api_count; i++) {
        const char *url = m->config->api[i];
        gtm_paths_want(paths, url, GTM_PATHS_EVERY_MS);
        const struct gtm_path *path = gtm_paths_get(paths, url);
        add_expiry(s, &m->risks, (struct gtm_expiry){.cert_ms = path->expires_ms}, url, NULL);
        if (path->broken && (path->failures >= API_FAILURES || strstr(path->why, "certificate")))
            repl_risk_add(&m->risks, REPL_RISK_MEMBER_PATH, url, path->why, 0);
    }
    gtm_paths_round(paths);
}

static void survey_member(const struct agent__survey *s, struct agent__member *m,
                          const struct database *db)
{
    const struct repl_risks *of_database = &db->risks;
    struct gtm_error err = {0};
    char key[REPL_KEY_BYTES];
    m->risks = s->agent->risks;
    m->risks.db_cert_ms = of_database->db_cert_ms;
    m->risks.db_ca_ms = of_database->db_ca_ms;
    /* Without the password, the member reports an error already. */
    if (s->key.id[0] && m->password.text[0] &&
        gtm_secret_key_fits(s->agent->store, repl_key(m->config->group, "secret", NULL, key),
                            &s->key, s->agent->opts.node->secret_key, &err))
        repl_risk_add(&m->risks, REPL_RISK_SECRET_KEY, "", err.text, 0);
    survey_peers(s, m);
    survey_apis(s, m, db->api_paths);
    for (unsigned i = 0; i < of_database->count; i++) {
        const struct repl_risk *risk = &of_database->list[i];
        repl_risk_add(&m->risks, risk->kind, risk->what, risk->why, risk->expires_ms);
    }
}

static void on_round(void *arg)
{
    struct agent__survey *s = arg;
    struct repl_agent *agent = s->agent;
    struct etcdc_endpoint_info etcd[ETCDC_ENDPOINTS_MAX];
    size_t count = etcdc_endpoints(agent->client, etcd, ETCDC_ENDPOINTS_MAX);
    gtm_timer_start(s->timer, ROUND_MS);
    agent->risks = s->risks;
    /* The loss of the only endpoint shows as AgentSilent. */
    for (size_t i = 0; count > 1 && i < count; i++) {
        gtm_paths_want(s->paths, etcd[i].url, GTM_PATHS_EVERY_MS);
        const struct gtm_path *path = gtm_paths_get(s->paths, etcd[i].url);
        if (path->broken)
            repl_risk_add(&agent->risks, REPL_RISK_ETCD_PATH, etcd[i].url, path->why, 0);
    }
    for (size_t i = 0; i < agent->members_count; i++)
        survey_member(s, &agent->members[i], &s->databases[i]);
    gtm_paths_round(s->paths);
    if (s->busy || s->rounds++ % FILES_ROUNDS)
        return;
    for (size_t i = 0; i < agent->members_count; i++)
        s->databases[i].files = agent->members[i].tls;
    s->busy = true;
    agent__worker_run(s->worker);
}

bool agent__survey_start(struct repl_agent *agent)
{
    const struct gtm_node_etcd *etcd = &agent->opts.node->etcd;
    const struct gtm_http_tls tls = {.ca = etcd->ca, .cert = etcd->cert, .key = etcd->key};
    struct agent__survey *s =
        gtm_calloc(1, sizeof(*s) + agent->members_count * sizeof(*s->databases));
    agent->survey = s;
    if (!s)
        return false;
    s->agent = agent;
    s->timer = gtm_timer_new(agent->opts.loop, on_round, s);
    s->paths = gtm_paths_new(agent->opts.loop, agent->opts.clock, &tls);
    s->worker = agent__worker_new(agent->opts.loop, read_files, on_files_read, s);
    if (!s->timer || !s->paths || !s->worker)
        return false;
    for (size_t i = 0; i < agent->members_count; i++) {
        const struct gtm_node_member *m = &agent->opts.node->members[i];
        const struct gtm_http_tls api = {.ca = m->api_ca, .cert = m->api_cert, .key = m->api_key};
        if (m->api_count)
            s->databases[i].api_paths = gtm_paths_new(agent->opts.loop, agent->opts.clock, &api);
    }
    gtm_timer_start(s->timer, 0);
    return true;
}

bool agent__survey_end(struct repl_agent *agent, unsigned wait_ms)
{
    struct agent__survey *s = agent->survey;
    if (!s)
        return true;
    if (!agent__worker_free(s->worker, wait_ms))
        return false;
    gtm_timer_free(s->timer);
    gtm_paths_free(s->paths);
    for (size_t i = 0; i < agent->members_count; i++)
        gtm_paths_free(s->databases[i].api_paths);
    gtm_secret_key_clear(&s->key);
    gtm_secret_key_clear(&s->read_key);
    gtm_free(s);
    agent->survey = NULL;
    return true;
}
