/* SPDX-License-Identifier: Apache-2.0
 *
 * Secrets and tables of latencies that a node goes on without: told as faults, and read again when
 * their files change. Zones have notes of their own (reload_zones.c). See reload.h.
 */
#include "gtm/base/mem.h"
#include "gtm/config/reload_int.h"

#include <stdio.h>

#define BY_ITSELF "gtmd loads a repaired file automatically"

#define LATENCY  "LatencyTableWrong"
#define SECRET   "SecretWrong"
#define ALIAS    "AliasWrong"
#define COPIES   "CopiesNotKept"
#define SIGNED   "ZoneSigned"
#define AGAIN_MS 60000 /* what could not be kept is tried again */

static void tell(struct gtm_faults *faults, const char *name, const char *kind, const char *of,
                 const char *why, const char *instead, const char *hint)
{
    char subject[GTM_NAME_MAX + 300], detail[1024];
    snprintf(subject, sizeof(subject), "%s%s", kind, of);
    snprintf(detail, sizeof(detail), "%s: %.700s", instead, why);
    gtm_faults_set(faults, &(struct gtm_fault){
                               .name = name, .subject = subject, .detail = detail, .hint = hint});
}

void gtm__faults_tell(struct gtm_reload *reload)
{
    struct gtm_faults *faults = reload->opts.faults;
    const struct gtm_in_force *now = reload->now;
    const char *why;
    gtm_faults_begin(faults, LATENCY);
    for (size_t p = 0; p < now->intent->policies_count; p++)
        if ((why = gtm_compiled_latency_fault(now->compiled, p)) != NULL)
            tell(faults, LATENCY, "policy/", now->intent->policies[p].name, why,
                 gtm_compiled_latency(now->compiled, p, &(struct gtm_latency_info){0})
                     ? "the last good table is used"
                     : "the policy steers by distance, without its latency table",
                 BY_ITSELF);
    gtm_faults_end(faults, LATENCY);
    if ((why = gtm_compiled_good_fault(now->compiled)) != NULL)
        tell(
            faults, COPIES, "data_dir", "", why,
            "if gtmd found a broken file at its next start, it would use an outdated copy, or none",
            "free disk space in data_dir, or let gtmd's user write to everything in it; gtmd "
            "retries every minute");
    else
        gtm_faults_clear(faults, COPIES, NULL);
    gtm_faults_begin(faults, ALIAS);
    for (size_t z = 0; z < now->intent->zones_count; z++)
        if ((why = gtm_compiled_alias_fault(now->compiled, z)) != NULL)
            tell(faults, ALIAS, "zone/", now->intent->zones[z].name, why,
                 "the alias answers SERVFAIL",
                 "give the target addresses, in its zone file or through a policy; gtmd loads a "
                 "changed zone file automatically");
    gtm_faults_end(faults, ALIAS);
    gtm_faults_begin(faults, SIGNED);
    for (size_t z = 0; z < now->intent->zones_count; z++)
        if (gtm_compiled_signed(now->compiled, z))
            tell(faults, SIGNED, "zone/", now->intent->zones[z].name, DNS_ZONE_SIGNED_WHY,
                 "the zone is served without signatures",
                 "serve the signatures that the zone comes with: give it dnssec: {sign: true, "
                 "mode: keep}. Do not sign it with a new key, which the parent's DS would not "
                 "name. To go unsigned, remove the DS at the parent first, and wait for its TTL");
    gtm_faults_end(faults, SIGNED);
    if (!now->settings)
        return;
    gtm_faults_begin(faults, SECRET);
    for (size_t k = 0; k < now->settings->keys_count && k < now->intent->keys_count; k++)
        if (now->settings->key_faults[k])
            tell(faults, SECRET, "key/", now->intent->keys[k].name, now->settings->key_faults[k],
                 "what is signed with the key may be refused", BY_ITSELF);
    if (now->settings->cookie_fault)
        tell(faults, SECRET, "dns.cookies", "", now->settings->cookie_fault,
             "this node makes DNS cookies with a secret of its own", BY_ITSELF);
    gtm_faults_end(faults, SECRET);
}

struct gtm_geo_print gtm__faults_print(const struct gtm_intent *intent, const struct gtm_node *node)
{
    char **paths = gtm_calloc(intent->policies_count + intent->keys_count + 1, sizeof(char *));
    size_t n = 0;
    for (size_t p = 0; paths && p < intent->policies_count; p++)
        if (intent->policies[p].latency_file)
            paths[n++] = intent->policies[p].latency_file;
    for (size_t k = 0; paths && k < intent->keys_count; k++)
        paths[n++] = intent->keys[k].secret_file;
    if (paths && node->dns.cookie_secret)
        paths[n++] = node->dns.cookie_secret;
    struct gtm_geo_print print = gtm_geo_fingerprint(paths, n);
    gtm_free(paths);
    return print;
}

static bool any_fault(const struct gtm_in_force *now)
{
    const struct gtm_settings *s = now->settings;
    bool any = s && s->cookie_fault;
    for (size_t k = 0; s && k < s->keys_count; k++)
        any |= s->key_faults[k] != NULL;
    for (size_t p = 0; p < now->intent->policies_count; p++)
        any |= gtm_compiled_latency_fault(now->compiled, p) != NULL;
    return any;
}

bool gtm__faults_changed(struct gtm_reload *reload)
{
    uint64_t now_ms = gtm_mono_ms(reload->opts.clock);
    if (gtm_compiled_good_fault(reload->now->compiled) && now_ms - reload->kept_ms >= AGAIN_MS) {
        reload->kept_ms = now_ms;
        return true;
    }
    if (!any_fault(reload->now))
        return false;
    struct gtm_geo_print print = gtm__faults_print(reload->now->intent, reload->now->node);
    bool changed =
        print.hash != reload->faults_seen.hash && print.hash == reload->faults_pending.hash;
    reload->faults_pending = print;
    return changed;
}
