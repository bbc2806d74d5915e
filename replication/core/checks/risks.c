/* SPDX-License-Identifier: Apache-2.0
 *
 * See risks.h.
 */
#include "replication/core/group.h"

#include <stdio.h>
#include <string.h>

#define EVERY_MS  10000u
#define RARELY_MS 600000u /* for a server that logs each try */
#define HEARD_MS  10000u  /* well below the time after which a path counts as broken */

static const char *const kind_names[REPL_RISK_KINDS] = {
    "unknown", "tls_files",      "secret_key", "password",  "certificate",
    "ca",      "db_certificate", "db_ca",      "etcd_path", "member_path"};

static const struct gtm_codec_field risk_fields[] = {
    {GTM_CODEC_WORD(repl_risk, kind, kind_names)},
    {GTM_CODEC(repl_risk, what, gtm_codec_text)},
    {GTM_CODEC(repl_risk, why, gtm_codec_text)},
    {GTM_CODEC(repl_risk, expires_ms, gtm_codec_time)},
    {0},
};

const struct gtm_codec_field repl_risks_fields[] = {
    {GTM_CODEC_LIST(repl_risks, list, count, risk_fields)},
    {GTM_CODEC(repl_risks, surveyed, gtm_codec_bool)},
    {GTM_CODEC(repl_risks, rotates, gtm_codec_bool)},
    {GTM_CODEC(repl_risks, follows_etcd, gtm_codec_bool)},
    {GTM_CODEC(repl_risks, cert_ms, gtm_codec_time)},
    {GTM_CODEC(repl_risks, ca_ms, gtm_codec_time)},
    {GTM_CODEC(repl_risks, db_cert_ms, gtm_codec_time)},
    {GTM_CODEC(repl_risks, db_ca_ms, gtm_codec_time)},
    {GTM_CODEC(repl_risks, congestion, gtm_codec_text)},
    {0},
};

void repl_risk_add(struct repl_risks *risks, enum repl_risk_kind kind, const char *what,
                   const char *why, int64_t expires_ms)
{
    struct repl_risk risk = {.kind = kind, .expires_ms = expires_ms};
    snprintf(risk.what, sizeof(risk.what), "%s", what);
    snprintf(risk.why, sizeof(risk.why), "%s", why);
    for (unsigned i = 0; i < risks->count; i++)
        if (risks->list[i].kind == kind && strcmp(risks->list[i].what, risk.what) == 0)
            return;
    if (risks->count < REPL_RISKS_MAX)
        risks->list[risks->count++] = risk;
}

/* A managed member's address may be a floating one, which only the primary's site brings up. */
static bool misses_itself(const struct repl_report *report, const char *name)
{
    for (unsigned i = 0; i < report->risks.count; i++)
        if (report->risks.list[i].kind == REPL_RISK_MEMBER_PATH &&
            strcmp(report->risks.list[i].what, name) == 0)
            return true;
    return false;
}

unsigned repl_path_check_ms(const struct repl_view *view, int member, bool as_client,
                            char ret_url[REPL_URL_BYTES])
{
    const struct repl_member *to = &view->spec->members[member];
    const struct repl_report *report = view->reports[member];
    const char *host = as_client && to->address[0] ? to->address : to->host;
    bool logs_in = repl_traits(view->spec)->wants_login;
    snprintf(ret_url, REPL_URL_BYTES, strchr(host, ':') ? "%s://[%s]:%u" : "%s://%s:%u",
             logs_in ? "mysql" : "tcp", host, to->port);
    /* How the members of a user's own store reach each other is unknown, and some stores lock out a
     * host that only connects. Nodes connect to them in any case. */
    if ((view->spec->driver == REPL_EXEC && !as_client) || to->leaving ||
        (view->own->resting & repl_bit(member)) || !report || !view->heard_ms[member] ||
        view->now_ms - view->heard_ms[member] > HEARD_MS ||
        (report->db.role != REPL_PRIMARY && report->db.role != REPL_STANDBY) ||
        report->db.unreachable || misses_itself(report, to->name))
        return 0;
    return report->flaws.tls || logs_in ? RARELY_MS : EVERY_MS;
}
