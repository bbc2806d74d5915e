/* SPDX-License-Identifier: Apache-2.0
 *
 * What would stop a failover, as problems: the risks that agents report
 * (replication/core/checks/risks.h), and members that this node cannot connect to. A node votes a
 * primary down only while another member answers it, so without those paths a lost primary is not
 * confirmed.
 *
 * repl_path_check_ms decides which paths are tried and how often; gtm/base/paths.h, when one counts
 * as broken.
 */
#include "gtm/base/credentials.h"
#include "gtm/base/paths.h"
#include "gtm/coord/secret.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/clients/pooler.h"

#include <stdio.h>
#include <string.h>

#define NO_VOTE_MS    600000u
#define SUBJECT_BYTES (2 * REPL_NAME_BYTES + 8)

/* --- what agents report; `name` is that of the member or pooler --- */

/* Whether a database's clients verify its certificate is unknown, so that stays a warning. */
static void add_expiry(struct check *c, const char *name, const struct repl_risk *risk)
{
    bool agents = risk->kind == REPL_RISK_CERTIFICATE || risk->kind == REPL_RISK_CA;
    bool issuer = risk->kind == REPL_RISK_CA || risk->kind == REPL_RISK_DB_CA;
    char what[REPL_TEXT_BYTES];
    snprintf(what, sizeof(what), "the %s of %s %s (%s)",
             issuer ? "CA or an intermediate" : "certificate",
             agents ? "the agent of" : "database server", name, risk->what);
    const struct gtm_problem like = {
        .severity = agents ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
        .subject = c->subject,
        .hint = !agents  ? "renew the certificate, and have the database server reload it"
                : issuer ? GTM_HINT_RENEW_CA
                         : "renew the certificate (gtm-make-certs(8)); the agent takes the new "
                           "files without a restart"};
    gtm_problem_add_expiry(c->list, &like, what, risk->expires_ms);
}

static void add_file(struct check *c, const char *name, const struct repl_risk *risk)
{
    bool tls = risk->kind == REPL_RISK_TLS_FILES, key = risk->kind == REPL_RISK_SECRET_KEY;
    const char *fix =
        gtm_credentials_hint(risk->why, tls   ? "install a valid certificate with its key"
                                        : key ? GTM_HINT_SECRET_KEY
                                              : "restore the file");
    add_problem(c, tls ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                tls ? "CertificateWrong" : "SecretFileWrong", fix,
                "after a restart the agent of %s could not %s: %s%s%s", name,
                key ? "decrypt the replication password" : "connect to etcd", risk->what,
                risk->what[0] ? ": " : "", risk->why);
}

static void add_etcd_path(struct check *c, const char *name, const struct repl_risk *risk)
{
    const struct gtm_groups_opts *opts = &c->groups->opts;
    if (!opts->etcd_answers || opts->etcd_answers(opts->ctx, risk->what))
        add_problem(c, GTM_PROBLEM_WARNING, "StoreMemberUnreachable", gtm_path_hint(risk->why),
                    "the agent of %s may lose etcd when another member fails: it cannot connect "
                    "to %s (%s)",
                    name, risk->what, risk->why);
}

static void add_member_path(struct check *c, const char *name, const struct repl_risk *risk)
{
    char url[REPL_URL_BYTES];
    int to = repl_member_find(c->view->spec, risk->what);
    if (strstr(risk->what, "://"))
        add_problem(c, GTM_PROBLEM_WARNING, "MemberUnreachable", gtm_path_hint(risk->why),
                    "a failover of %s may fail if it needs the Patroni node at %s: the agent "
                    "cannot connect to it (%s)",
                    name, risk->what, risk->why);
    else if (to >= 0 && repl_path_check_ms(c->view, to, false, url))
        add_problem(c, GTM_PROBLEM_WARNING, "MemberUnreachable", gtm_path_hint(risk->why),
                    "%s could not replicate from %s after a failover or restart: its host cannot "
                    "connect to %s (%s)",
                    name, risk->what, url, risk->why);
}

static void add_risks(struct check *c, const char *name, const struct repl_risks *risks)
{
    select_subject(c, name);
    for (const struct repl_risk *risk = risks->list; risk < risks->list + risks->count; risk++) {
        if (risk->kind == REPL_RISK_UNKNOWN)
            continue;
        if (risk->kind == REPL_RISK_ETCD_PATH)
            add_etcd_path(c, name, risk);
        else if (risk->kind == REPL_RISK_MEMBER_PATH)
            add_member_path(c, name, risk);
        else if (risk->expires_ms)
            add_expiry(c, name, risk);
        else
            add_file(c, name, risk);
    }
}

void gtm_groups__check_risks(struct check *c)
{
    const struct repl_view *view = c->view;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = gtm_groups__last_report(view, m);
        if (report && !(view->own->resting & repl_bit(m)))
            add_risks(c, view->spec->members[m].name, &report->risks);
    }
    for (size_t i = 0; i < view->poolers_count; i++)
        add_risks(c, view->poolers[i].name, &view->poolers[i].risks);
}

/* --- this node's paths --- */

struct walk {
    const struct gtm_groups *groups;
    struct gtm_problem_list *list; /* NULL: the paths are to be tried */
    bool votes, any_broken;
};

/* stale_writer.c needs to know early, and on every node, which members it can reach. A node without
 * a vote may be firewalled on purpose, so it tries rarely and gives up. */
static void want_path(const struct walk *walk, const struct repl_spec *spec, int m, const char *url,
                      unsigned every_ms)
{
    const struct gtm__group *g = gtm_map_get(walk->groups->all, spec->name);
    if (!g || (!walk->votes && (spec->driver == REPL_EXEC || (g->reach.blocked & repl_bit(m)))))
        return;
    if (!(g->reach.reached & repl_bit(m))) /* makes the first try due at once */
        gtm_paths_want(walk->groups->paths, url, GTM_PATHS_EVERY_MS);
    gtm_paths_want(walk->groups->paths, url, walk->votes ? every_ms : NO_VOTE_MS);
}

static void check_member_paths(void *arg, const char *name)
{
    struct walk *walk = arg;
    struct repl_group group;
    char url[REPL_URL_BYTES], subject[SUBJECT_BYTES];
    if (repl_table_get(walk->groups->table, name, &group, NULL) != GTM_OK)
        return;
    for (int m = 0; m < group.view.spec->members_count; m++) {
        unsigned every_ms = repl_path_check_ms(&group.view, m, true, url);
        if (every_ms && !walk->list)
            want_path(walk, group.view.spec, m, url, every_ms);
        const struct gtm_path *path = gtm_paths_get(walk->groups->paths, url);
        walk->any_broken |= path->broken;
        if (!every_ms || !walk->list || !path->broken)
            continue;
        const char *member = group.view.spec->members[m].name;
        snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", name, member);
        gtm_problem_add(walk->list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "MemberUnreachable", subject,
                                              gtm_path_hint(path->why), 0},
                        "this node may misjudge the loss of a primary: it cannot connect to %s at "
                        "%s (%s), although that server runs",
                        member, url, path->why);
    }
}

void gtm_groups__try_paths(struct gtm_groups *groups)
{
    struct walk walk = {.groups = groups,
                        .votes = groups->executor && gtm_groups__is_vantage(groups)};
    if (groups->stored) {
        if (!groups->paths)
            groups->paths = gtm_paths_new(groups->opts.loop, groups->opts.clock, NULL);
        repl_table_each(groups->table, check_member_paths, &walk);
    }
    groups->path_broken = walk.votes && walk.any_broken;
    gtm_paths_round(groups->paths);
}

void gtm_groups__path_problems(const struct gtm_groups *groups, struct gtm_problem_list *list)
{
    if (groups && groups->path_broken)
        repl_table_each(groups->table, check_member_paths,
                        &(struct walk){.groups = groups, .list = list});
}
