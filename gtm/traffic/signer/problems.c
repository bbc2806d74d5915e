/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong with this node's signatures, and their numbers. See signer.h.
 */
#include "dns/wire/rr.h"
#include "gtm/traffic/signer/signer_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WARNING_S  (5 * 86400)
#define CRITICAL_S (2 * 86400)
#define SPAN_BYTES 32

static const char *span(int64_t seconds, char out[SPAN_BYTES])
{
    double s = (double)llabs(seconds);
    if (s >= 2 * 86400)
        snprintf(out, SPAN_BYTES, "%.1f days", s / 86400);
    else if (s >= 2 * 3600)
        snprintf(out, SPAN_BYTES, "%.0f hours", s / 3600);
    else
        snprintf(out, SPAN_BYTES, "%.0f minutes", s / 60);
    return out;
}

void signer__doubt_text(const struct gtm_trust *trust, enum gtm_trust_verdict verdict,
                        int64_t newest_s, char *out, size_t out_bytes)
{
    char by[SPAN_BYTES];
    if (verdict == GTM_TRUST_UNSET)
        snprintf(out, out_bytes, "this node's clock has not been set");
    else if (verdict == GTM_TRUST_OFF)
        snprintf(out, out_bytes, "this node's clock is %s %s that of most nodes",
                 span(trust->others.off_s, by), trust->others.off_s > 0 ? "behind" : "ahead of");
    else if (verdict == GTM_TRUST_AHEAD)
        snprintf(out, out_bytes, "this node's clock is %s ahead of every other node's",
                 span(trust->others.lead_s, by));
    else if (verdict == GTM_TRUST_SHUT_OUT)
        snprintf(
            out, out_bytes,
            "this node's clock is %s past its newest signature, and past the end of api.tls.cert",
            span(trust->now_s - newest_s, by));
    else
        snprintf(out, out_bytes, "this node's clock is %s behind its newest signature",
                 span(newest_s - trust->now_s, by));
}

static void check_clock(const struct gtm_signer *signer, struct gtm_problem_list *list)
{
    char why[200];
    if (!signer->doubt || signer->doubt == GTM_TRUST_UNHEARD)
        return;
    bool long_way = signer->doubt == GTM_TRUST_BEHIND &&
                    signer->newest_s - signer->trust.now_s > GTM_TRUST_WEEK_S;
    const char *hint = "correct the clock; signing resumes automatically";
    if (long_way)
        hint = "correct the clock; if it is right now and was wrong before, stop gtmd, remove the "
               "folder " GTM_SIGNER_FOLDER " in data_dir, and start gtmd";
    else if (signer->doubt == GTM_TRUST_SHUT_OUT)
        hint = "correct the clock, or renew the certificate; signing resumes automatically";
    signer__doubt_text(&signer->trust, signer->doubt, signer->newest_s, why, sizeof(why));
    gtm_problem_add(
        list,
        &(struct gtm_problem){signer->doubt == GTM_TRUST_BEHIND && !long_way ? GTM_PROBLEM_WARNING
                                                                             : GTM_PROBLEM_CRITICAL,
                              "SigningStopped", "clock", hint, signer->doubt_ms},
        "%s: the node keeps its signatures, but creates no new ones and accepts no change that "
        "needs one",
        why);
}

static void check_end(struct gtm_problem_list *list, const char *subject, int64_t end_s,
                      const char *whose, const char *hint)
{
    int64_t left_s = end_s - dns_signed_time(list->now_ms / 1000);
    char by[SPAN_BYTES];
    if (end_s && left_s < WARNING_S)
        gtm_problem_add(
            list,
            &(struct gtm_problem){left_s < CRITICAL_S ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                                  "SignaturesEnd", subject, hint, (end_s - WARNING_S) * 1000},
            left_s > 0 ? "the first of %s signatures expires in %s; validating resolvers will then "
                         "reject those names"
                       : "the first of %s signatures expired %s ago: validating resolvers reject "
                         "those names",
            whose, span(left_s, by));
}

/* No DS of its keys has been shown yet. Keys that were imported may have one all the same. */
static bool is_first_signing(const struct signer__zone *zone)
{
    const struct dns_keyset *keys = zone->made.keys;
    bool first = keys && !keys->wants_no_ds && !zone->recipe.keep;
    for (size_t i = 0; first && i < keys->count; i++)
        first = !keys->keys[i].wants_ds;
    return first;
}

static void add_missing(const struct gtm_signer *signer, const struct signer__zone *zone,
                        const char *subject, struct gtm_problem_list *list)
{
    const struct dns_signed_info *info = dns_signed_info(zone->made.signed_);
    const char *why = "a key does not sign";
    const char *hint = "fix that key or its hook; gtmd then signs automatically";
    if (signer->opts.keyless) {
        why = "no node with the keys has sent them";
        hint = "let this node reach api.listen of a name server that has the keys";
    } else if (signer->doubt) {
        why = "this node does not trust its clock";
        hint = "correct the clock; gtmd then signs automatically";
    }
    gtm_problem_add(
        list,
        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "SignaturesMissing", subject, hint,
                              zone->fault.text ? zone->fault.since_ms : 0},
        "%zu of %zu signatures are missing, %s: %s", info->missing,
        info->missing + info->signatures,
        is_first_signing(zone)
            ? "so no DS is shown yet; validation fails only if the parent has one from before"
            : "and validating resolvers reject those answers",
        zone->fault.text ? zone->fault.text : why);
}

static void check_signed(const struct gtm_signer *signer, const struct signer__zone *zone,
                         const char *subject, struct gtm_problem_list *list)
{
    const struct dns_signed_info *info = dns_signed_info(zone->made.signed_);
    check_end(list, subject, info->first_end_s, "this node's",
              "signatures are normally renewed days ahead: another problem of this node says what "
              "is in the way");
    check_end(list, subject, dns_chain_info(dns_signed_chain(zone->made.signed_))->kept_until_s,
              "the zone's own", "have the zone signed again where it comes from");
    if (info->missing)
        add_missing(signer, zone, subject, list);
    else if (zone->fault.text)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SigningFails", subject,
                                              "fix the cause; gtmd retries automatically",
                                              zone->fault.since_ms},
                        "the zone is served with its earlier signatures: %s", zone->fault.text);
}

static void check_unsigned(const struct gtm_signer *signer, const struct signer__zone *zone,
                           const char *subject, struct gtm_problem_list *list)
{
    const char *name = signer__conf(zone)->name;
    bool went_back = signer->keys.went_back && signer->keys.went_back(signer->keys.ctx, name);
    char hint[2 * DNS_NAME_TEXT_MAX + 400];
    if (went_back)
        snprintf(hint, sizeof(hint),
                 "remove dnssec: from the zone's configuration, unless you want to sign it again");
    else
        snprintf(hint, sizeof(hint),
                 "if the parent has a DS record, only the key that it names will validate: gtmctl "
                 "zone sign %s --import FILE. If it has none: gtmctl zone sign %s, or take dnssec: "
                 "out of the zone's configuration%s",
                 name, name,
                 signer__conf(zone)->transfer_count && !signer__conf(zone)->secondaries_count
                     ? ". If it was signed before, its serial fell and secondaries fetch nothing: "
                       "once it is signed, raise the serial above theirs"
                     : "");
    if (zone->fault.text)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "SigningFails", subject,
                                              "fix the zone; gtmd retries automatically",
                                              zone->fault.since_ms},
                        "the zone is served without signatures: %s", zone->fault.text);
    else if (!zone->steps && !zone->keys_missing) /* the keyring says why they are missing */
        gtm_problem_add(
            list, &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneHasNoKeys", subject, hint, 0},
            "%s",
            went_back
                ? "DNSSEC has been turned off for the zone, but its configuration still has dnssec:"
                : "the zone is served without signatures, because it has dnssec: but no keys; if "
                  "its parent has a DS record, validating resolvers reject it");
}

static void check_zone(const struct gtm_signer *signer, const struct signer__zone *zone,
                       struct gtm_problem_list *list)
{
    const struct gtm_zone_conf *conf = signer__conf(zone);
    char subject[DNS_NAME_TEXT_MAX + 8], hint[DNS_NAME_TEXT_MAX + 80];
    snprintf(subject, sizeof(subject), "zone/%s", conf->name);
    if (zone->made.signed_)
        check_signed(signer, zone, subject, list);
    else
        check_unsigned(signer, zone, subject, list);
    if (zone->made.signed_ && !conf->dnssec.sign) {
        snprintf(hint, sizeof(hint), "put dnssec: back, or run gtmctl zone unsign %s", conf->name);
        gtm_problem_add(
            list, &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneStaysSigned", subject, hint, 0},
            "the configuration has no dnssec: for the zone; it stays signed, because its parent "
            "may have a DS record");
    }
    if (zone->not_saved.text)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "SignaturesNotSaved", subject,
                                  "free disk space in data_dir, or let gtmd's user write to "
                                  "everything in it; gtmd retries automatically",
                                  zone->not_saved.since_ms},
            "the next start would have to sign before it answers: %s", zone->not_saved.text);
    if (zone->not_loaded.text)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_NOTE, "SavedSignaturesLost", subject,
                                  "nothing to do; if this happens again, check the disk",
                                  zone->not_loaded.since_ms},
            "the zone is signed again, because the saved signatures were unusable: %s",
            zone->not_loaded.text);
}

/* A zone below another of ours works without a delegation until that one's chain denies it. */
static void check_delegated(const struct gtm_signer *signer, size_t z,
                            struct gtm_problem_list *list)
{
    const struct gtm_intent *intent = gtm_compiled_intent(signer->now.compiled);
    const char *name = intent->zones[z].name;
    char subject[DNS_NAME_TEXT_MAX + 8];
    uint8_t wire[DNS_NAME_MAX];
    struct dns_zone_found found;
    struct gtm_error err = {0};
    size_t len;
    int above = -1;
    for (const char *at = name; *at && above < 0; at += at[0] == '\\' && at[1] ? 2 : 1)
        if (*at == '.')
            above = gtm_intent_zone(intent, at + 1);
    if (above < 0 || !signer->now.zones[above] || !signer->now.zones[above]->made.signed_ ||
        dns_name_parse(name, strlen(name), NULL, wire, &len, &err) != GTM_OK)
        return;
    dns_zone_look(gtm_compiled_zone(signer->now.compiled, (size_t)above), wire, DNS_TYPE_NS,
                  &found);
    if (found.what == DNS_ZONE_DELEGATED)
        return;
    snprintf(subject, sizeof(subject), "zone/%s", name);
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "DomainWouldBreak", subject,
                                          "add the zone's NS records to that parent zone", 0},
                    "validating resolvers reject the zone's answers, because the signed zone %s "
                    "does not delegate it",
                    intent->zones[above].name);
}

void gtm_signer_problems(const struct gtm_signer *signer, struct gtm_problem_list *list)
{
    if (!signer)
        return;
    check_clock(signer, list);
    for (size_t z = 0; signer->now.used && z < signer->now.count; z++) {
        if (signer->now.zones[z])
            check_zone(signer, signer->now.zones[z], list);
        check_delegated(signer, z, list);
    }
    if (signer->unsigned_total != signer->unsigned_before)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "AnswersUnsigned", "dns",
                                  "another problem of this node says why; gtmctl "
                                  "explain NAME --client ADDRESS says what an answer lacks",
                                  signer->unsigned_since_ms},
            "%llu answers of signed zones lacked a signature, the last within a minute; validating "
            "resolvers reject them",
            (unsigned long long)(signer->unsigned_total - signer->unsigned_before));
}

static int64_t earlier(int64_t a_s, int64_t b_s)
{
    return !a_s || (b_s && b_s < a_s) ? b_s : a_s;
}

void gtm_signer_metrics(const struct gtm_signer *signer, struct gtm_metrics *m)
{
    size_t zones = 0, there = 0, missing = 0;
    int64_t end_s = 0;
    if (!signer || (!signer->now.used && !signer->made_total))
        return;
    for (size_t z = 0; z < signer->now.count; z++) {
        const struct dns_signed *one =
            signer->now.zones[z] ? signer->now.zones[z]->made.signed_ : NULL;
        if (!one)
            continue;
        zones++;
        there += dns_signed_info(one)->signatures;
        missing += dns_signed_info(one)->missing;
        end_s = earlier(end_s, earlier(dns_signed_info(one)->first_end_s,
                                       dns_chain_info(dns_signed_chain(one))->kept_until_s));
    }
    gtm_metrics_family(m, "gtm_dnssec_zones", "gauge", "Zones that have dnssec or keys.");
    gtm_metrics_sample(m, (double)zones, "state", "signed", NULL);
    gtm_metrics_sample(m, (double)(signer->now.used - zones), "state", "unsigned", NULL);
    gtm_metrics_family(m, "gtm_dnssec_signatures", "gauge", "Signatures of all zones.");
    gtm_metrics_sample(m, (double)there, "state", "present", NULL);
    gtm_metrics_sample(m, (double)missing, "state", "missing", NULL);
    gtm_metrics_family(m, "gtm_dnssec_first_end_seconds", "gauge",
                       "Time until the first signature expires.");
    int64_t left_s = end_s - gtm_wall_ms(signer->opts.clock) / 1000 - signer->expiry_off_s;
    if (end_s)
        gtm_metrics_sample(m, (double)left_s, NULL);
    gtm_metrics_counter(m, "gtm_dnssec_signatures_made_total", (double)signer->made_total,
                        "Signatures that this process has made.");
    gtm_metrics_counter(m, "gtm_dnssec_unsigned_answers_total", (double)signer->unsigned_total,
                        "Answers of signed zones that lacked a signature.");
    gtm_metrics_gauge(m, "gtm_dnssec_last_renewal_timestamp_seconds", (double)signer->renewed_s,
                      "When this process renewed signatures last; 0 = never.");
}
