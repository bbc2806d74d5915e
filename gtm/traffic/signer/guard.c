/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes of `dnssec` after which a parent's DS would lead to no key that signs. It goes by the
 * configuration, so it also holds for a zone that has no text on this node, or is added again.
 */
#include "gtm/traffic/signer/signer_int.h"

#include <string.h>

static const struct gtm_dnssec *in_force(const struct gtm_signer *signer, const char *name)
{
    const struct gtm_intent *now = gtm_compiled_intent(signer->now.compiled);
    int at = gtm_intent_zone(now, name);
    return at < 0 ? NULL : &now->zones[at].dnssec;
}

static bool has_keys(const struct gtm_signer *signer, const struct gtm_zone_conf *conf)
{
    bool missing = false;
    const struct dns_keyset *keys = signer__keys_of(signer, conf, NULL, &missing);
    bool has = keys || missing;
    dns_keyset_unref(keys);
    return has;
}

static void check_dropped(const struct gtm_signer *signer, const struct gtm_compiled *next,
                          size_t z, struct gtm_error *err)
{
    const struct gtm_zone_conf *conf = &gtm_compiled_intent(next)->zones[z];
    const struct gtm_dnssec *had = in_force(signer, conf->name);
    const struct signer__zone *was = signer__find(&signer->now, conf->name);
    if (had && !had->sign)
        return;
    if (has_keys(signer, conf))
        gtm_error_set(err, GTM_EBLOCKED,
                      "zone %s is signed, and resolvers that validate would lose it without "
                      "`dnssec`: first gtmctl zone unsign %s, and take `dnssec` out of the "
                      "file when that has ended",
                      conf->name, conf->name);
    else if (was && was->recipe.keep && was->made.signed_ && !was->made.keys &&
             gtm_compiled_signed(next, z))
        gtm_error_set(err, GTM_EBLOCKED,
                      "zone %s comes signed, and resolvers that validate would lose it without "
                      "`dnssec`: first remove its DS at the parent, wait until that has left the "
                      "caches, and have its primary stop signing",
                      conf->name);
}

static void check_mode(const struct gtm_signer *signer, const struct gtm_intent *next, size_t z,
                       struct gtm_diags *diags, struct gtm_error *err)
{
    const struct gtm_zone_conf *conf = &next->zones[z];
    const struct signer__zone *was = signer__find(&signer->now, conf->name);
    bool keep = signer__recipe_of(&conf->dnssec).keep;
    int at = gtm_intent_zone(gtm_compiled_intent(signer->now.compiled), conf->name);
    if (!keep && at >= 0 && gtm_compiled_signed(signer->now.compiled, (size_t)at))
        gtm_diags_add(diags, GTM_SEV_WARNING, next->path, conf->pos.line, conf->pos.col,
                      "zone %s has come signed so far, and will be signed with gtm's keys instead: "
                      "resolvers that validate refuse it if the parent's DS names another key. Use "
                      "mode: keep, or import that key",
                      conf->name);
    if (!was || !was->made.signed_ || was->recipe.keep == keep)
        return;
    if (!keep && !(conf->dnssec.other_signers_count && has_keys(signer, conf)))
        gtm_error_set(err, GTM_EBLOCKED,
                      "zone %s is served with the keys that it comes with, and resolvers that "
                      "validate would lose it in mode sign: first gtmctl zone sign %s, give the "
                      "parent a DS of that key, and name the zone's present DNSKEY set in "
                      "dnssec.other_signers",
                      conf->name, conf->name);
    else
        gtm_diags_add(diags, GTM_SEV_WARNING, next->path, conf->pos.line, conf->pos.col,
                      "zone %s changes its mode: its parent needs a DS of %s beforehand, or none "
                      "at all",
                      conf->name, keep ? "the key that it comes with" : "gtm's key");
}

/* Unsigned, one server answers both zones and nobody misses the delegation; signed, the upper one
 * proves that there is no lower one. */
static void check_delegated(const struct gtm_compiled *next, size_t z, struct gtm_diags *diags)
{
    const struct gtm_intent *intent = gtm_compiled_intent(next);
    const struct gtm_zone_conf *conf = &intent->zones[z];
    struct dns_zone_found found;
    struct dns_zone_info info;
    int above = -1;
    for (const char *dot = strchr(conf->name, '.'); dot && above < 0; dot = strchr(dot + 1, '.'))
        above = gtm_intent_zone(intent, dot + 1);
    if (above < 0 || !intent->zones[above].dnssec.sign ||
        gtm_compiled_placeholder(next, (size_t)above))
        return;
    dns_zone_info(gtm_compiled_zone(next, z), &info);
    dns_zone_look(gtm_compiled_zone(next, (size_t)above), info.apex, DNS_TYPE_NS, &found);
    if (found.what != DNS_ZONE_DELEGATED)
        gtm_diags_add(diags, GTM_SEV_WARNING, intent->path, conf->pos.line, conf->pos.col,
                      "zone %s is not delegated in the signed zone %s, so resolvers that validate "
                      "refuse its answers: add its NS records there",
                      conf->name, intent->zones[above].name);
}

bool signer__guard(const struct gtm_signer *signer, const struct gtm_compiled *next, size_t z,
                   struct gtm_diags *diags)
{
    const struct gtm_intent *intent = gtm_compiled_intent(next);
    const struct gtm_zone_conf *conf = &intent->zones[z];
    struct gtm_error err;
    err.code = 0; /* it is large, and this is asked of every zone */
    if (!signer->now.compiled)
        return true;
    check_delegated(next, z, diags);
    if (conf->dnssec.sign)
        check_mode(signer, intent, z, diags, &err);
    else
        check_dropped(signer, next, z, &err);
    if (err.code)
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, conf->pos.line, conf->pos.col, "%s",
                      err.text);
    return !err.code;
}
