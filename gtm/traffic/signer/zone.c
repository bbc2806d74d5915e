/* SPDX-License-Identifier: Apache-2.0
 *
 * A signed zone as the control thread keeps it. See signer_int.h.
 */
#include "dns/sign/sign.h"
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"

#include <string.h>

#define RETRY_FIRST_MS 2000
#define RETRY_MOST_MS  600000
#define LENDER_MS      30000   /* health has settled by then */
#define NOT_LOADED_MS  3600000 /* for so long it is a problem, though it is mended */

struct signer__made signer__made_copy(const struct signer__made *made)
{
    return (struct signer__made){.keys = dns_keyset_ref(made->keys),
                                 .ahead = made->ahead ? dns_variants_ref(made->ahead) : NULL,
                                 .others = signer__others_ref(made->others),
                                 .serial_add = made->serial_add,
                                 .signed_ = dns_signed_ref(made->signed_),
                                 .drawn_print = made->drawn_print,
                                 .longest_ttl_s = made->longest_ttl_s};
}

void signer__slots_drop(struct signer__made *made)
{
    for (size_t i = 0; i < made->slots_count; i++)
        dns_steer_unref(made->slots[i]);
    gtm_free(made->slots);
    made->slots = NULL;
    made->slots_count = 0;
}

void signer__made_fini(struct signer__made *made)
{
    signer__slots_drop(made);
    dns_keyset_unref(made->keys);
    dns_variants_unref(made->ahead);
    signer__others_unref(made->others);
    dns_signed_unref(made->signed_);
    *made = (struct signer__made){0};
}

struct signer__zone *signer__zone_new(struct signer__recipe recipe)
{
    struct signer__zone *zone = gtm_calloc(1, sizeof(*zone));
    if (zone)
        *zone = (struct signer__zone){.refs = 1, .recipe = recipe};
    return zone;
}

void signer__zone_unref(struct signer__zone *zone)
{
    if (!zone || --zone->refs > 0)
        return;
    signer__made_fini(&zone->made);
    dns_signed_unref(zone->lender);
    dns_keyset_unref(zone->wanted);
    gtm_free(zone->fault.text);
    gtm_free(zone->not_saved.text);
    gtm_free(zone->not_loaded.text);
    gtm_free(zone);
}

const struct gtm_zone_conf *signer__conf(const struct signer__zone *zone)
{
    return &gtm_compiled_intent(zone->stage->compiled)->zones[zone->index];
}

struct signer__recipe signer__recipe_of(const struct gtm_dnssec *conf)
{
    return (struct signer__recipe){.keep = conf->mode == GTM_DNSSEC_KEEP,
                                   .denial = conf->denial == GTM_DNSSEC_NSEC3 ? DNS_DENIAL_NSEC3
                                                                              : DNS_DENIAL_NSEC};
}

struct signer__recipe signer__recipe_had(const struct gtm_signer *signer, const char *name,
                                         const struct signer__zone *was)
{
    return was ? was->recipe : signer__recipe_saved(signer->folder, name);
}

struct signer__recipe signer__recipe_for(const struct gtm_signer *signer,
                                         const struct gtm_zone_conf *conf,
                                         const struct signer__zone *was)
{
    return conf->dnssec.sign ? signer__recipe_of(&conf->dnssec)
                             : signer__recipe_had(signer, conf->name, was);
}

bool signer__recipe_same(struct signer__recipe a, struct signer__recipe b)
{
    return a.keep == b.keep && a.denial == b.denial;
}

struct signer__zone *signer__find(const struct signer__stage *stage, const char *name)
{
    int at = stage->used ? gtm_intent_zone(gtm_compiled_intent(stage->compiled), name) : -1;
    return at < 0 ? NULL : stage->zones[at];
}

void signer__stage_clear(struct signer__stage *stage)
{
    for (size_t z = 0; z < stage->count; z++) {
        if (stage->zones[z])
            stage->zones[z]->stage = NULL;
        signer__zone_unref(stage->zones[z]);
    }
    gtm_free(stage->zones);
    gtm_compiled_unref(stage->compiled);
    *stage = (struct signer__stage){.publisher = stage->publisher};
}

/* --- keys --- */

static bool key_same(const struct dns_keyset_key *a, const struct dns_keyset_key *b)
{
    const struct dns_key_info *x = dns_key_info(a->key), *y = dns_key_info(b->key);
    return a->published == b->published && a->signs_keys == b->signs_keys &&
           a->signs_zone == b->signs_zone && a->wants_ds == b->wants_ds &&
           x->can_sign == y->can_sign && memcmp(x->ds, y->ds, sizeof(x->ds)) == 0;
}

bool signer__keys_same(const struct dns_keyset *a, const struct dns_keyset *b)
{
    if (a == b || !a || !b)
        return a == b;
    bool same = a->step == b->step && a->ttl_s == b->ttl_s && a->wants_no_ds == b->wants_no_ds &&
                a->count == b->count;
    for (size_t i = 0; same && i < a->count; i++)
        same = key_same(&a->keys[i], &b->keys[i]);
    return same;
}

const struct dns_keyset *signer__keys_of(const struct gtm_signer *signer,
                                         const struct gtm_zone_conf *conf,
                                         const struct signer__zone *was, bool *ret_missing)
{
    struct gtm_error err;
    err.code = 0; /* it is large, and this is asked of every zone */
    const struct dns_keyset *keys =
        signer->keys.of ? signer->keys.of(signer->keys.ctx, conf->name, conf->dnssec.sign, &err)
                        : NULL;
    *ret_missing = !keys && err.code;
    return keys || !was || (signer->keys.of && !err.code) ? keys : dns_keyset_ref(was->made.keys);
}

/* --- what came of a task --- */

bool signer__is_whole(const struct dns_signed *signed_, int64_t now_s)
{
    const struct dns_signed_info *info = signed_ ? dns_signed_info(signed_) : NULL;
    return info && !info->missing && (!info->first_end_s || info->first_end_s > now_s);
}

bool signer__fault_set(struct signer__fault *fault, const char *text, int64_t now_ms)
{
    if (text && fault->text ? strcmp(text, fault->text) == 0 : text == fault->text)
        return false;
    if (!fault->text)
        fault->since_ms = now_ms;
    gtm_free(fault->text);
    fault->text = text ? gtm_strdup(text) : NULL;
    return true;
}

void signer__take(struct gtm_signer *signer, struct signer__zone *zone, struct signer__task *task)
{
    /* Sets that were drawn while the task ran are not in what it has made. */
    bool overtaken = zone->made.signed_ && zone->made.signed_ != task->from.signed_;
    struct dns_signed *lender = overtaken ? zone->made.signed_ : task->loaded ? task->lender : NULL;
    if (lender || task->verdict == GTM_TRUST_ANEW) {
        dns_signed_unref(zone->lender);
        zone->lender = task->verdict == GTM_TRUST_ANEW ? NULL : dns_signed_ref(lender);
        zone->lender_until_ms = gtm_mono_ms(signer->opts.clock) + LENDER_MS;
    }
    signer__made_fini(&zone->made);
    zone->made = task->to;
    task->to = (struct signer__made){0};
    zone->made_since += task->made;
    /* A start could not have back what was borrowed, nor maybe what other keys have signed. */
    zone->unsaved |=
        task->borrowed > 0 ||
        (task->made > 0 && !signer__keys_same(zone->made.keys, task->from.keys)) ||
        (zone->made.signed_ && dns_signed_worth_saving(zone->made.signed_, zone->made_since));
    signer->made_total += task->made;
    signer->history_due |=
        task->made > 0 && gtm_trust_signed(&signer->trust, task->newest_before_s);
}

void signer__note(struct gtm_signer *signer, struct signer__zone *zone, const char *name,
                  const struct signer__task *task)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    uint64_t mono_ms = gtm_mono_ms(signer->opts.clock);
    int64_t now_ms = gtm_wall_ms(signer->opts.clock);
    struct gtm_error err = task->lacks ? *task->lacks : (struct gtm_error){0};
    if (task->not_loaded) {
        gtm_error_format(task->not_loaded, text, sizeof(text));
        signer__fault_set(&zone->not_loaded, text, now_ms);
        zone->not_loaded_until_ms = mono_ms + NOT_LOADED_MS;
        gtm_log(GTM_LOG_WARN, "dnssec", "saved signatures are of no use; the zone is signed again",
                gtm_kv_str("zone", name), gtm_kv_str("error", text));
    }
    if (task->failed)
        gtm_diags_first(&task->diags, &err);
    if (!err.code && task->only_drawn)
        return; /* it says nothing of the rest */
    if (signer__fault_set(&zone->fault,
                          err.code ? gtm_error_format(&err, text, sizeof(text)) : NULL, now_ms) &&
        err.code)
        gtm_log(GTM_LOG_ERROR, "dnssec", "the zone cannot be signed; trying again",
                gtm_kv_str("zone", name), gtm_kv_str("error", text));
    bool lacks = zone->made.signed_ && dns_signed_info(zone->made.signed_)->missing;
    if (err.code || (lacks && !gtm_trust_doubts(task->verdict))) {
        zone->retry_ms =
            mono_ms + gtm_backoff_ms(RETRY_FIRST_MS, RETRY_MOST_MS, zone->failures++, gtm_chance());
    } else {
        zone->retry_ms = 0;
        zone->failures = 0;
    }
}
