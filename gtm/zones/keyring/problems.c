/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems and metrics of keys. See keyring.h.
 */
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>

#define WITHOUT_DS \
    ". If the parent has no DS record, you can also run gtmctl zone unsign ZONE --anyway"

#define MENDED_MS    3600000u  /* so long it is told of */
#define NODE_SLOW_MS 600000u   /* a node has had its time */
#define HAND_SLOW_MS 86400000u /* a registrar has had its time */
#define WORDED_MAX   100       /* zones whose wait is worked out for one list */

static void name_subject(const char *zone, char ret[KEYRING__KEY_BYTES])
{
    snprintf(ret, KEYRING__KEY_BYTES, KEYRING__ZONE_PREFIX "%s", zone);
}

static int64_t wall_of(const struct gtm_keyring *k, uint64_t mono_ms)
{
    return gtm_wall_ms(k->opts.clock) - (int64_t)(keyring__now_ms(k) - mono_ms);
}

static const char *why_unusable(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    if (!keyring__is_name_server(k))
        return NULL;
    if (z->stored == KEYRING__LATER)
        return "a later version of gtmd has written their record; upgrade this node";
    if (!z->record)
        return z->damage            ? z->damage
               : z->record_revision ? "their record in etcd is damaged"
                                    : NULL;
    return z->unusable && z->damage ? z->damage : z->unusable;
}

static void add_differ(const struct keyring__zone *z, const char *subject,
                       struct gtm_problem_list *list)
{
    const struct gtm_problem problem = {
        GTM_PROBLEM_CRITICAL, "ZoneKeysDiffer", subject,
        "find out whose key the parent's DS names; to use the keys in etcd, stop this node, move "
        "the zone's file out of data_dir/keys, and start the node",
        0};
    if (z->held)
        gtm_problem_add(list, &problem,
                        "the keys of %s went on to step %llu (%s) on this node alone; the other "
                        "nodes sign with the keys in etcd",
                        z->name, (unsigned long long)z->record->roll.step,
                        policy_keyroll_phase_words[z->record->roll.phase]);
    else
        gtm_problem_add(
            list, &problem,
            "this node signs %s with key %u, but etcd has keys that were generated separately",
            z->name, policy_keyroll_tag(z->record->roll.keys[0].ds));
}

static void add_own(const struct gtm_keyring *k, const struct keyring__zone *z,
                    struct gtm_problem_list *list)
{
    char subject[KEYRING__KEY_BYTES];
    const char *unusable = why_unusable(k, z);
    name_subject(z->name, subject);
    if (unusable)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "ZoneKeysUnusable", subject,
                k->parts.in_cluster
                    ? "give this node the secret_key of the others; if no node has the keys, "
                      "gtmctl zone sign ZONE --import FILE takes them from a backup" WITHOUT_DS
                    : "put the file in data_dir/keys back, or give the keys of a backup to gtmctl "
                      "zone sign ZONE --import FILE" WITHOUT_DS,
                0},
            "the keys of %s cannot be used here, so nothing new is signed: %s", z->name, unusable);
    if (z->stored == KEYRING__FOREIGN || z->held)
        add_differ(z, subject, list);
    if (z->save_error && z->record)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneKeysNotSaved", subject,
                                              "fix the cause; gtmd retries automatically", 0},
                        "the keys of %s cannot be saved: %s", z->name, z->save_error);
    if (z->mended && keyring__now_ms(k) - z->mended_ms < MENDED_MS)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneKeysMended", subject,
                                  "find out why it happened; the problem clears after an hour",
                                  wall_of(k, z->mended_ms)},
            "%s: %s", z->name, z->mended);
}

void keyring__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_keyring *keyring = self;
    for (size_t i = 0; i < keyring->zones_count; i++) {
        const struct keyring__zone *z = keyring->zones[i];
        if (z->unusable || z->stored != KEYRING__SAME || z->damage || z->save_error || z->mended)
            add_own(keyring, z, list);
    }
}

/* GTM_PROBLEM_SEVERITIES: it is none. */
static enum gtm_problem_severity weigh(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    uint64_t waited_ms = keyring__now_ms(k) - z->waits_since_ms;
    /* What will need a person is told from its start. */
    enum gtm_problem_severity least =
        keyring__needs_registrar(&z->record->roll) ? GTM_PROBLEM_NOTE : GTM_PROBLEM_SEVERITIES;
    switch (z->waits_for) {
    case POLICY_KEYROLL_FOR_NOTHING:
    case POLICY_KEYROLL_FOR_CACHES:
    case POLICY_KEYROLL_FOR_DS_TTL:
        return least;
    case POLICY_KEYROLL_FOR_SERVER:
    case POLICY_KEYROLL_FOR_AWAY:
        return waited_ms < NODE_SLOW_MS ? least
               : z->record->begun       ? GTM_PROBLEM_WARNING
                                        : GTM_PROBLEM_NOTE;
    default:
        return waited_ms < HAND_SLOW_MS ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING;
    }
}

static void add_wait(struct gtm_keyring *k, const struct keyring__zone *z, bool worded,
                     struct gtm_problem_list *list)
{
    char subject[KEYRING__KEY_BYTES];
    struct keyring__world w;
    struct keyring__outlook o = {0};
    if (worded && keyring__world(k, z, &w) == GTM_OK)
        keyring__outlook(k, z, &w, &o);
    name_subject(z->name, subject);
    gtm_problem_add(
        list,
        &(struct gtm_problem){weigh(k, z), "ZoneKeysWait", subject,
                              o.next[0] ? o.next : "gtmctl zone keys shows the full state",
                              wall_of(k, z->waits_since_ms)},
        "%s (%s) waits for %s", z->name, policy_keyroll_phase_words[z->record->roll.phase],
        o.waits_for[0] ? o.waits_for : "a node or its parent");
}

void keyring__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_keyring *k = self;
    size_t worded = 0;
    if (!k || !k->parts.store)
        return;
    for (size_t i = 0; i < k->zones_count; i++)
        if (keyring__signs(k->zones[i]) && weigh(k, k->zones[i]) != GTM_PROBLEM_SEVERITIES)
            add_wait(k, k->zones[i], worded++ < WORDED_MAX, list);
}

void keyring__metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_keyring *keyring = self;
    size_t phases[POLICY_KEYROLL_PHASES] = {0}, waits[POLICY_KEYROLL_FORS] = {0}, unusable = 0;
    uint64_t longest_ms = 0;
    if (keyring->zones_count == 0)
        return;
    for (size_t i = 0; i < keyring->zones_count; i++) {
        const struct keyring__zone *z = keyring->zones[i];
        uint64_t waited_ms = keyring__now_ms(keyring) - z->waits_since_ms;
        unusable += why_unusable(keyring, z) != NULL;
        if (z->record)
            phases[z->record->roll.phase]++;
        waits[z->waits_for]++;
        if (z->waits_for != POLICY_KEYROLL_FOR_NOTHING && waited_ms > longest_ms)
            longest_ms = waited_ms;
    }
    gtm_metrics_family(m, "gtm_keys_zones", "gauge", "Zones by the state of their keys.");
    for (size_t i = 0; i < POLICY_KEYROLL_PHASES; i++)
        gtm_metrics_sample(m, (double)phases[i], "state", policy_keyroll_phase_words[i], NULL);
    gtm_metrics_family(m, "gtm_keys_zones_waiting", "gauge", "Zones by what their keys wait for.");
    for (size_t i = POLICY_KEYROLL_FOR_NOTHING + 1; i < POLICY_KEYROLL_FORS; i++)
        gtm_metrics_sample(m, (double)waits[i], "for", policy_keyroll_for_words[i], NULL);
    gtm_metrics_gauge(m, "gtm_keys_longest_wait_seconds", (double)longest_ms / 1000,
                      "Longest time for which a zone's keys have waited for the same thing.");
    gtm_metrics_gauge(m, "gtm_keys_zones_unusable", (double)unusable,
                      "Zones whose keys cannot be used here.");
    gtm_metrics_counter(m, "gtm_keys_steps_total", (double)keyring->steps,
                        "Key rollover steps that this node has taken up.");
    gtm_metrics_counter(m, "gtm_keys_put_back_total", (double)keyring->put_back,
                        "Records of keys that etcd lacked, and that this node has restored.");
}
