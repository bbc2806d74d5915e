/* SPDX-License-Identifier: Apache-2.0
 *
 * See problems.h: each module says its own; what stands here is the process's.
 */
#include "gtm/daemon/problems.h"

#include "gtm/base/credentials.h"
#include "gtm/config/config.h"
#include "gtm/coord/secret.h"
#include "gtm/daemon/daemon.h"
#include "gtm/traffic/signer/signer.h"

#include <stdio.h>
#include <string.h>

/* What the next start, or the next write, would fail of. */
static void check_outlook(struct gtm_problem_list *c, const struct gtmd *d)
{
    const struct gtm_outlook *o = &d->outlook;
    const struct gtm_reload_status *status = gtm_reload_status(d->reload);
    bool bytes = gtm_outlook_scarce(o->disk_free, o->disk_total, GTM_OUTLOOK_BYTES_ENOUGH);
    if (o->node_wrong_ms && (status->config_ok || !strstr(status->config_error, d->node_path)))
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "RestartWouldFail",
                                              d->node_path,
                                              "correct the file before gtmd or this host restarts; "
                                              "gtmd --check shows every error",
                                              o->node_wrong_ms},
                        "the node file has changed, and gtmd would refuse it at its next start: %s",
                        o->node_why);
    if (bytes || gtm_outlook_scarce(o->files_free, o->files_total, GTM_OUTLOOK_FILES_ENOUGH))
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "DiskNearlyFull", "data_dir",
                "free disk space: overrides and copies cannot be saved on a full disk", 0},
            bytes ? "%.0f MB are left on the disk of %s" : "%.0f more files fit on the disk of %s",
            bytes ? (double)o->disk_free / 1e6 : (double)o->files_free, d->now.node->data_dir);
}

static void check_credentials(struct gtm_problem_list *c, const struct gtmd *d)
{
    const struct gtm_outlook *o = &d->outlook;
    for (int i = 0; i < GTM_OUTLOOK_CERTS; i++) {
        const struct gtm_problem ca = {GTM_PROBLEM_CRITICAL, NULL, gtm_outlook_cert_words[i],
                                       GTM_HINT_RENEW_CA, 0};
        if (i == GTM_OUTLOOK_ETCD_CERT)
            gtm_problem_add_certificate(c, gtm_outlook_cert_words[i], o->cert_until_ms[i]);
        else
            gtm_problem_add_expiry(c, &ca, "the CA or an intermediate", o->cert_until_ms[i]);
    }
    if (o->key_why[0] && !gtm_shared_cookie_problem(d->cookie))
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SecretFileWrong", "secret_key",
                                              gtm_credentials_hint(o->key_why, GTM_HINT_SECRET_KEY),
                                              0},
                        "after a restart this node could not decrypt DNSSEC keys or the DNS cookie "
                        "secret: %s",
                        o->key_why);
    if (o->several_keys)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "RotationUnfinished", "secret_key",
                "unless it still runs, repeat in the cluster's folder: gtmctl cert rotate", 0},
            "secret.key has both the old and the new key, so the old credentials may still work");
    const char *why = o->password_errno ? strerror(o->password_errno) : NULL;
    if (why && d->now.node->etcd.password_file)
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SecretFileWrong",
                                              "etcd.password",
                                              gtm_credentials_hint(why, "restore the file"), 0},
                        "this node's next login to etcd would fail: %s: %s",
                        d->now.node->etcd.password_file, why);
}

static void check_dns(struct gtm_problem_list *c, const struct gtmd *d)
{
    if (d->now.settings)
        gtm_problem_add_certificate(c, "dns.tls", d->now.settings->tls_expires_ms);
    const struct gtm_api_tls *api_tls = gtm_api_tls(d->api);
    if (api_tls)
        gtm_problem_add_certificate(c, "api.tls", api_tls->expires_ms);
    if (gtm_certificates_good(d, GTM_CERTIFICATE_PUSH)) /* an ended one is a fault */
        gtm_problem_add_certificate(c, "push.tls", d->certificates.until_ms[GTM_CERTIFICATE_PUSH]);
    if (gtm_certificates_good(d, GTM_CERTIFICATE_UI))
        gtm_problem_add_certificate(c, "ui.tls", d->certificates.until_ms[GTM_CERTIFICATE_UI]);
    if (api_tls && api_tls->crl_until_ms && api_tls->crl_until_ms <= c->now_ms)
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "RevocationsOld", "api.tls.crl",
                                              "create a new list with /usr/libexec/gtm/make-certs "
                                              "revoke, or with openssl ca -gencrl",
                                              api_tls->crl_until_ms},
                        "the certificate revocation list is out of date: gtmd still enforces it, "
                        "but later revocations are not on it");
    if (gtmd_limited_per_s(d) > 0)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_NOTE, "RateLimiting", "dns",
                "look for an attack with spoofed addresses, or raise a limit that is too low", 0},
            "%.1f answers a second are held back by dns.rate_limit", gtmd_limited_per_s(d));
}

static void check_zones(struct gtm_problem_list *c, const struct gtmd *d)
{
    /* A configuration without zones can still steer DNS providers and proxies. */
    bool followed = d->status != NULL;
    for (size_t p = 0; p < d->now.intent->policies_count; p++)
        followed |= d->now.intent->policies[p].followed.name != NULL;
    if (!d->now.intent->zones_count && !followed && (!d->cluster || gtm_cluster_intent(d->cluster)))
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "NoZones", "intent",
                                              "add the zones that gtm should serve, under zones",
                                              d->now.intent_loaded_ms},
                        "the configuration has no zone: every query is refused");
}

static void check_agent(struct gtm_problem_list *c, const struct gtmd *d)
{
    const char *off = gtm_node_agent_off(d->now.node);
    bool wanted = d->now.node->roles & GTM_ROLE_AGENT;
    if (off)
        gtm_problem_add(
            c,
            &(struct gtm_problem){wanted ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "AgentOff",
                                  "node file",
                                  "move the section agent into /etc/gtm/db.yaml, with roles: "
                                  "[agent] and etcd, and start gtm-agent.service",
                                  d->started_ms},
            "this process does not manage the databases in its node file: %s", off);
}

/* What is this node's own, and nobody else can see. */
static void collect_own(struct gtm_problem_list *c, const struct gtmd *d,
                        const struct gtm_state_age *age)
{
    c->node = d->now.node->name;
    gtm_reload_problems(d->reload, &d->now, c);
    gtm_faults_problems(d->faults, c);
    gtm_signer_problems(d->signer, c);
    gtm_kept_problems(d->now.kept, d->cluster && gtm_cluster_all_shun(d->cluster), c);
    gtm_cluster_problems_own(d->cluster, c);
    gtm_groups_problems_own(d->groups, c);
    gtm_intent_sync_problems(d->intent_sync, c);
    gtm_peers_problems(d->peers, d->now.node->name, c);
    gtm_shared_cookie_problems(d->cookie, c);
    gtm_lost_problems(&d->lost, c);
    gtm_auditor_problems(d->auditor, c);
    gtm_state_problems_own(age, d->health != NULL, c);
    gtm_modules_problems_own(&d->modules, c);
    check_outlook(c, d);
    gtm_tracking_problems(&d->tracking, c);
    gtm_secondary_problems(d->secondary, d->now.intent, c);
    gtm_notifier_problems(d->notifier, c);
    check_dns(c, d);
    check_credentials(c, d);
    check_agent(c, d);
    if (d->health) {
        health_engine_problems(d->health, c);
        gtm_push_problems(d->push, &d->now, d->started_ms, c);
    }
}

static struct gtm_json *collect(const struct gtmd *d, enum gtm_api_problems whose, bool only_counts,
                                struct gtm_problem_counts *ret_counts)
{
    const struct gtm_state_age age = {.state = d->state,
                                      .clock = d->clock,
                                      .started_ms = d->started_ms,
                                      .intent_loaded_ms = d->now.intent_loaded_ms,
                                      .started_mono_ms = d->started_mono_ms};
    struct gtm_problem_list c;
    gtm_problems_begin(&c, gtm_wall_ms(d->clock));
    c.only_counts = only_counts;
    collect_own(&c, d, &age);
    if (whose == GTM_API_PROBLEMS_ALL && d->cluster)
        gtm_told_problems(d->store, d->peers, d->now.node->name, &c);
    c.node = NULL;
    if (whose != GTM_API_PROBLEMS_OWN) {
        gtm_cluster_problems(d->cluster, &c);
        gtm_roster_problems(d->cluster, d->peers, &c);
        gtm_groups_problems(d->groups, d->now.intent, &c);
        gtm_in_force_problems(&d->now, &c);
        check_zones(&c, d);
        gtm_state_problems(&age, &c);
        gtm_modules_problems(&d->modules, &c);
    }
    return gtm_problems_end(&c, ret_counts);
}

struct gtm_json *gtm_problems(const struct gtmd *d, enum gtm_api_problems whose,
                              struct gtm_problem_counts *ret_counts)
{
    return collect(d, whose, false, ret_counts);
}

struct gtm_problem_counts gtm_count_problems(const struct gtmd *d, enum gtm_api_problems whose)
{
    struct gtm_problem_counts counts;
    gtm_json_free(collect(d, whose, true, &counts));
    return counts;
}
