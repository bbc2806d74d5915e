/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone against its delegation: the one that a look has found, and the one in a parent zone that
 * this node serves. A look cannot see the latter, since the child answers for its own NS set. See
 * parents.h.
 */
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/parents/parents_int.h"

struct dns_zone *parents__text(const struct gtm_parents *p, const char *zone)
{
    const struct gtm_in_force *now = p->host->now;
    int at = now->compiled ? gtm_intent_zone(now->intent, zone) : -1;

    return at < 0 || gtm_compiled_placeholder(now->compiled, (size_t)at)
               ? NULL
               : gtm_compiled_zone(now->compiled, (size_t)at);
}

const struct gtm_zone_conf *parents__above(const struct gtm_parents *p, const char *zone)
{
    const struct gtm_intent *intent = p->host->now->intent;
    int above = -1;

    for (const char *at = zone; *at && above < 0; at += at[0] == '\\' && at[1] ? 2 : 1)
        if (*at == '.')
            above = gtm_intent_zone(intent, at + 1);
    return above < 0 ? NULL : &intent->zones[above];
}

struct dns_parent_finding *gtm_parents_own(const struct gtm_parents *p, const char *zone)
{
    const struct dns_zone *child = p ? parents__text(p, zone) : NULL;
    const struct gtm_zone_conf *above = child ? parents__above(p, zone) : NULL;
    const struct dns_zone *parent = above ? parents__text(p, above->name) : NULL;
    struct dns_zone_info info;

    if (!parent)
        return NULL;
    dns_zone_info(child, &info);
    return dns_parent_in_zone(parent, info.apex);
}

static void judge_own(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                      const struct dns_keyset *keys, struct parents__zone *zone)
{
    struct dns_parent_finding *own = gtm_parents_own(p, conf->name);
    const struct gtm_zone_conf *above = parents__above(p, conf->name);
    bool validated = above && above->dnssec.sign;
    struct gtm_buf ds = {0}, ns = {0};
    bool partial = own && dns_parent_delegation(own, parents__text(p, conf->name), &ns) ==
                              DNS_DELEGATION_PARTIAL;

    if (own && parents__breaks(p->host->now, conf, own, keys, &ds))
        gtm_buf_adds(&ds, validated
                              ? ": validating resolvers reject all of gtm's answers for it"
                              : ": validating resolvers will reject it once the parent is signed");
    parents__fault_set(
        p, &zone->own_ds, validated ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
        keys ? "gtm serves the parent zone, too: replace the DS record there by that of the zone's "
               "key"
             : "sign the zone with the key that the DS names (zone sign has --import), or change "
               "the DS record in the parent zone, which gtm serves too",
        &ds);
    parents__fault_set(
        p, &zone->own_delegation, partial ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING,
        "gtm serves the parent zone, too: give both zones the same NS records and addresses", &ns);
    zone->has_own_parent = own != NULL;
    dns_parent_finding_free(own);
}

void parents__judge_delegation(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                               const struct dns_keyset *keys, struct parents__zone *zone)
{
    const struct dns_zone *text = parents__text(p, conf->name);
    enum gtm_problem_severity severity = GTM_PROBLEM_WARNING;
    const char *hint = "if the public is to get this zone from gtm, give the registrar and the "
                       "zone the same NS records and addresses";
    struct gtm_buf why = {0};

    judge_own(p, conf, keys, zone);
    if (!text || !zone->finding)
        return;
    enum dns_delegation found = dns_parent_delegation(zone->finding, text, &why);

    zone->led_here |= found < DNS_DELEGATION_ELSEWHERE;
    if (found == DNS_DELEGATION_PARTIAL) {
        severity = GTM_PROBLEM_NOTE;
    } else if (found == DNS_DELEGATION_NONE) { /* a private zone never is delegated */
        severity = zone->led_here ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_NOTE;
        hint = "unless the zone is private, ask the registrar: the domain may have expired, or be "
               "on hold";
    } else if (zone->breaks_since_ms || conf->dnssec.other_signers_count) {
        severity = GTM_PROBLEM_NOTE;
        hint = "do not change the delegation before the DS and the keys fit: gtmctl zone move ZONE "
               "says what is next";
    }
    parents__fault_set(p, &zone->delegation, severity, hint, &why);
}
