/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life, its zones, and what the signer asks. See keyring.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SOON_MS   10
#define RETRY_MS  2000
#define RETRY_MAX 50 /* zones at a time */

uint64_t keyring__now_ms(const struct gtm_keyring *k)
{
    return gtm_mono_ms(k->opts.clock);
}

void keyring__set_text(char **at, const char *text)
{
    char *copy = text ? gtm_strdup(text) : NULL;
    if (text && !copy)
        return;
    gtm_free(*at);
    *at = copy;
}

/* With many zones more is gathered, so that a turn's cost stays a small part of the time. */
void keyring__soon(struct gtm_keyring *k)
{
    if (k->soon)
        gtm_timer_soon(k->soon, SOON_MS + k->zones_count / 50);
}

const struct gtm_zone_conf *keyring__conf(const struct gtm_keyring *k, const char *zone)
{
    const struct gtm_intent *intent = k->opts.now->intent;
    int index = intent ? gtm_intent_zone(intent, zone) : -1;
    return index < 0 ? NULL : &intent->zones[index];
}

bool keyring__comes_signed(const struct gtm_keyring *k, const struct gtm_zone_conf *conf)
{
    const struct gtm_in_force *now = k->opts.now;
    return conf && now->compiled &&
           gtm_compiled_signed(now->compiled, (size_t)(conf - now->intent->zones));
}

bool keyring__is_name_server(const struct gtm_keyring *k)
{
    return k->opts.now->node->roles & GTM_ROLE_DNS;
}

/* --- zones --- */

bool keyring__signs(const struct keyring__zone *z)
{
    return z && z->record && policy_keyroll_signs(&z->record->roll);
}

bool keyring__has_key(const struct policy_keyroll *roll, const uint8_t *ds)
{
    for (size_t i = 0; i < roll->keys_count; i++)
        if (memcmp(roll->keys[i].ds, ds, DNS_DS_BYTES) == 0)
            return true;
    return false;
}

static void free_zone(struct keyring__zone *z)
{
    keyring__close(z);
    keyring__record_free(z->record);
    if (z->writing)
        keyring__record_free(z->writing->record);
    gtm_free(z->writing);
    gtm_free(z->damage);
    gtm_free(z->save_error);
    gtm_free(z->mended);
    gtm_free(z->name);
    gtm_free(z);
}

struct keyring__zone *keyring__zone(struct gtm_keyring *k, const char *name, bool make)
{
    struct keyring__zone *z = gtm_map_get(k->by_name, name);
    if (z || !make || k->zones_count >= KEYRING__ZONES_MAX || strlen(name) > KEYRING__NAME_MAX ||
        GTM_GROW(k->zones, k->zones_cap, k->zones_count + 1) || !(z = gtm_calloc(1, sizeof(*z))))
        return z;
    z->name = gtm_strdup(name);
    if (!z->name || gtm_map_put(k->by_name, name, z, NULL) != GTM_OK) {
        free_zone(z);
        return NULL;
    }
    k->zones[k->zones_count++] = z;
    return z;
}

static void tell(const struct gtm_keyring *k, const struct keyring__zone *z, struct gtm_event event)
{
    char subject[KEYRING__KEY_BYTES];
    snprintf(subject, sizeof(subject), KEYRING__ZONE_PREFIX "%s", z->name);
    event.type = GTM_EVENT_KEYS_CHANGED;
    event.subject = subject;
    if (k->parts.events)
        gtm_events_add(k->parts.events, &event);
}

static void tell_step(const struct gtm_keyring *k, const struct keyring__zone *z,
                      const struct policy_keyroll *roll)
{
    struct gtm_buf cause = {0};
    gtm_buf_addf(&cause, "step %llu%s", (unsigned long long)roll->step,
                 roll->keys_count ? ":" : ": no keys");
    for (size_t i = 0; i < roll->keys_count; i++)
        gtm_buf_addf(&cause, "%s %s %u %s", i ? "," : "",
                     policy_keyroll_job_words[roll->keys[i].job],
                     policy_keyroll_tag(roll->keys[i].ds), keyring__key_phase(roll, i));
    tell(k, z,
         (struct gtm_event){.level = GTM_LOG_INFO,
                            .from = z->record ? policy_keyroll_phase_words[z->record->roll.phase]
                                              : NULL,
                            .to = policy_keyroll_phase_words[roll->phase],
                            .cause = cause.data ? cause.data : ""});
    gtm_buf_fini(&cause);
}

void keyring__adopt(struct gtm_keyring *k, struct keyring__zone *z, struct keyring__record *record)
{
    const struct keyring__record *was = z->record;
    bool moves =
        !was || was->roll.step != record->roll.step || strcmp(was->origin, record->origin) != 0;
    bool other = moves || z->unusable || strcmp(was->secret_sum, record->secret_sum) != 0;
    if (moves) {
        tell_step(k, z, &record->roll);
        z->waits_since_ms = z->stepped_ms = keyring__now_ms(k);
        k->steps += k->parts.store != NULL;
    }
    k->changed |= other || was->begun != record->begun;
    k->report_stale = true;
    keyring__record_free(z->record);
    z->record = record;
    z->got_ms = keyring__now_ms(k);
    z->unsaved = true;
    z->opened &= !other;
    if (!keyring__signs(z)) {
        keyring__close(z);
        z->waits_for = POLICY_KEYROLL_FOR_NOTHING;
        z->could_sign = false;
    }
    keyring__soon(k);
}

void keyring__mended(struct gtm_keyring *k, struct keyring__zone *z, const char *text)
{
    keyring__set_text(&z->mended, text);
    z->mended_ms = keyring__now_ms(k);
    tell(k, z, (struct gtm_event){.level = GTM_LOG_WARN, .cause = text});
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **gtm_keyring_zones(const struct gtm_keyring *keyring, size_t *ret_count)
{
    const char **names = gtm_calloc(keyring->zones_count + 1, sizeof(*names));
    *ret_count = 0;
    for (size_t i = 0; names && i < keyring->zones_count; i++)
        if (keyring->zones[i]->record)
            names[(*ret_count)++] = keyring->zones[i]->name;
    if (names)
        qsort(names, *ret_count, sizeof(*names), by_name);
    return names;
}

/* --- for the signer --- */

static const struct dns_keyset *keys_of(void *ctx, const char *zone, bool conf_signs,
                                        struct gtm_error *err)
{
    struct gtm_keyring *k = ctx;
    struct keyring__zone *z = keyring__follow(k, zone);
    if (z && !z->record && conf_signs && (z->damage || z->record_revision))
        gtm_error_set(err, GTM_ECORRUPT, "%s",
                      z->damage ? z->damage : "the record of its keys in etcd cannot be read");
    if (!keyring__signs(z) || (!conf_signs && !z->record->begun))
        return NULL;
    keyring__open(k, z);
    if (z->keyset && (!z->unusable || !z->could_sign))
        return dns_keyset_ref(z->keyset);
    gtm_error_set(err, GTM_ESTATE, "its keys cannot be used here: %s",
                  z->unusable ? z->unusable : "out of memory");
    return NULL;
}

static void serves_other(void *ctx)
{
    struct gtm_keyring *k = ctx;
    k->report_stale = true;
    if (k->zones_count > 0)
        keyring__soon(k);
}

static bool went_back(void *ctx, const char *zone)
{
    const struct keyring__zone *z = keyring__zone(ctx, zone, false);
    return z && z->record && !keyring__signs(z);
}

struct gtm_signer_keys gtm_keyring_keys(struct gtm_keyring *keyring)
{
    return (struct gtm_signer_keys){keys_of, serves_other, went_back, keyring};
}

/* As the signer reckons it, on the day of the last step. */
uint32_t gtm_keyring_serial_add(void *keyring, const char *zone)
{
    const struct gtm_keyring *k = keyring;
    const struct keyring__zone *z = gtm_map_get(k->by_name, zone);
    const struct policy_keyroll *roll = z && z->record ? &z->record->roll : NULL;
    if (!roll)
        return 0;
    return (uint32_t)roll->step - policy_keyroll_signs(roll) +
           (roll->moved_s > roll->since_s
                ? (uint32_t)(((uint64_t)roll->moved_s - (uint64_t)roll->since_s) / 86400)
                : 0);
}

bool gtm_keyring_caught_up(struct gtm_keyring *keyring)
{
    const struct gtm_intent *intent = keyring->opts.now->intent;
    for (size_t i = 0; keyring__is_name_server(keyring) && i < intent->zones_count; i++) {
        const char *zone = intent->zones[i].name;
        struct gtm_signer_serves serves;
        if (!intent->zones[i].dnssec.sign)
            continue;
        if (!keyring__signs(keyring__follow(keyring, zone))
                ? !keyring__store_fresh(keyring)
                : keyring->opts.serves(keyring->opts.ctx, zone, &serves) && serves.step == 0)
            return false;
    }
    return true;
}

/* --- life --- */

/* A file that is put right is taken without a restart. */
static void retry(struct gtm_keyring *k)
{
    char id[sizeof(k->secret_key.id)];
    size_t tried = 0;
    memcpy(id, k->secret_key.id, sizeof(id));
    gtm_secret_key_follow(k->opts.now->node->secret_key, &k->secret_key, &k->secret_key_look);
    if (keyring__now_ms(k) < k->retried_ms + RETRY_MS && strcmp(id, k->secret_key.id) == 0)
        return;
    k->retried_ms = keyring__now_ms(k);
    bool troubled = k->secret_key_error.code != GTM_OK;
    for (size_t i = 0; i < k->zones_count; i++)
        troubled |= k->zones[i]->unusable != NULL;
    if (troubled)
        keyring__load_secret_key(k);
    bool other_key = strcmp(id, k->secret_key.id) != 0;
    k->report_stale |= other_key;
    k->changed |= other_key && k->zones_count > 0;
    for (size_t i = 0; i < k->zones_count; i++) {
        struct keyring__zone *z = k->zones[(k->check_at * RETRY_MAX + i) % k->zones_count];
        z->opened &= !(other_key && z->unusable);
        if ((!z->unusable && !z->damage) || tried++ >= RETRY_MAX)
            continue;
        bool was_unusable = z->unusable != NULL;
        if (!z->record || !z->record->fits)
            keyring__read_again(k, z);
        z->opened &= !was_unusable;
        keyring__open(k, z);
        k->changed |= was_unusable && !z->unusable;
    }
}

static void turn(void *arg)
{
    struct gtm_keyring *k = arg;
    if (k->changed) {
        k->changed = false;
        k->opts.changed(k->opts.ctx);
    }
    keyring__try_again(k);
    if (!k->opts.acts(k->opts.ctx))
        return;
    keyring__round(k);
    keyring__save(k);
    if (keyring__store_fresh(k))
        keyring__report(k);
}

static void on_second(void *self)
{
    struct gtm_keyring *keyring = self;
    retry(keyring);
    keyring__check_a_file(keyring);
    turn(keyring);
    if (keyring__store_fresh(keyring))
        keyring__probe(keyring);
}

struct gtm_keyring *gtm_keyring_new(const struct gtm_keyring_opts *opts)
{
    struct gtm_keyring *k = gtm_calloc(1, sizeof(*k));
    if (!k)
        return NULL;
    k->opts = *opts;
    k->folder = gtm_fs_join(opts->now->node->data_dir, GTM_KEYRING_FOLDER);
    k->by_name = gtm_map_new();
    k->roster = gtm_map_new();
    if (!k->folder || !k->by_name || !k->roster) {
        gtm_keyring_free(k);
        return NULL;
    }
    keyring__load_secret_key(k);
    keyring__read_files(k);
    k->changed = false;
    return k;
}

int gtm_keyring_start(struct gtm_keyring *keyring, const struct gtm_keyring_parts *parts)
{
    keyring->parts = *parts;
    keyring->roster_stale = keyring->report_stale = true;
    keyring->soon = gtm_timer_new(keyring->opts.loop, turn, keyring);
    return keyring->soon ? keyring__watch(keyring) : GTM_ENOMEM;
}

static void on_stop(void *self)
{
    struct gtm_keyring *keyring = self;
    if (!keyring->parts.store)
        return;
    for (size_t i = 0; i < sizeof(keyring->watches) / sizeof(keyring->watches[0]); i++)
        gtm_store_unwatch(keyring->parts.store, keyring->watches[i]);
    gtm_timer_free(keyring->soon);
    keyring->soon = NULL;
    keyring->parts = (struct gtm_keyring_parts){.in_cluster = keyring->parts.in_cluster};
    keyring__try_again(keyring); /* which ends them */
    for (size_t i = 0; i < keyring->zones_count; i++)
        if (keyring->zones[i]->writing && !keyring->zones[i]->writing->on_its_way)
            keyring__filed(keyring->zones[i],
                           &(struct gtm_error){.code = GTM_EUNREACHABLE, .text = "gtmd stops"});
}

void gtm_keyring_free(struct gtm_keyring *keyring)
{
    if (!keyring)
        return;
    for (size_t i = 0; i < keyring->zones_count; i++)
        free_zone(keyring->zones[i]);
    keyring__free_roster(keyring);
    gtm_map_free(keyring->by_name, NULL);
    gtm_secret_key_clear(&keyring->secret_key);
    gtm_free(keyring->zones);
    gtm_free(keyring->servers);
    gtm_free(keyring->folder);
    gtm_free(keyring);
}

const struct gtm_module gtm_keyring_module = {
    .second = on_second,
    .problems = keyring__problems,
    .problems_own = keyring__problems_own,
    .metrics = keyring__metrics,
    .stop = on_stop,
};
