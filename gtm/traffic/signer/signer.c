/* SPDX-License-Identifier: Apache-2.0
 *
 * See signer.h. Whatever happens only asks for a look, which finds out what is due.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"
#include "gtm/traffic/state/state.h"

#include <stdio.h>
#include <unistd.h>

#define DAY_S       86400
#define CORES_MAX   8
#define UNSIGNED_MS 60000 /* an answer without its signatures is a problem for so long */

/* --- telling --- */

void signer__serves_other(const struct gtm_signer *signer)
{
    if (signer->keys.serves_other)
        signer->keys.serves_other(signer->keys.ctx);
}

static const char *step_text(const struct dns_signed *signed_, char out[40])
{
    if (signed_ && dns_signed_info(signed_)->step)
        snprintf(out, 40, "step %llu", (unsigned long long)dns_signed_info(signed_)->step);
    else
        snprintf(out, 40, "%s", signed_ ? "kept" : "unsigned");
    return out;
}

void signer__tell_step(const struct gtm_signer *signer, const char *zone,
                       const struct dns_signed *was, const struct dns_signed *now)
{
    char subject[DNS_NAME_TEXT_MAX + 8], from[40], to[40], cause[80] = "it has no keys";
    if (!signer->events ||
        (was && now ? dns_signed_info(was)->step == dns_signed_info(now)->step : was == now))
        return;
    snprintf(subject, sizeof(subject), "zone/%s", zone);
    if (now)
        snprintf(cause, sizeof(cause), "%zu signatures, %zu missing",
                 dns_signed_info(now)->signatures, dns_signed_info(now)->missing);
    gtm_events_add(signer->events, &(struct gtm_event){.type = GTM_EVENT_SIGNING_CHANGED,
                                                       .level = GTM_LOG_INFO,
                                                       .subject = subject,
                                                       .from = step_text(was, from),
                                                       .to = step_text(now, to),
                                                       .cause = cause});
}

void signer__publish(struct signer__stage *stage)
{
    struct gtm_error err = {0};
    if (!stage->compiled)
        return;
    uint64_t before = gtm_publisher_revision(stage->publisher);
    if (gtm_publisher_show(stage->publisher, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_ERROR, "dnssec", "the old signatures stay; trying again", &err);
    else if (stage->changed && gtm_publisher_revision(stage->publisher) != before)
        stage->changed(stage->ctx);
}

/* --- keys --- */

static void want(struct signer__zone *zone, const struct dns_keyset *keys)
{
    bool steps = !signer__keys_same(keys, zone->made.keys);
    if (steps == zone->steps && (!steps || signer__keys_same(keys, zone->wanted)))
        return;
    dns_keyset_unref(zone->wanted);
    zone->wanted = steps ? dns_keyset_ref(keys) : NULL;
    zone->steps = steps;
    zone->turn++;
    zone->retry_ms = 0;
    zone->failures = 0;
}

/* There is nothing to be signed for that, so no clock holds it up. */
static void unsign(struct gtm_signer *signer, struct signer__zone *zone)
{
    struct signer__stage *stage = zone->stage;
    struct signer__made was = zone->made;
    if (stage == &signer->now)
        signer__tell_step(signer, signer__conf(zone)->name, was.signed_, NULL);
    zone->made = (struct signer__made){.longest_ttl_s = was.longest_ttl_s};
    zone->turn++;
    signer__made_fini(&was);
    signer__fault_set(&zone->not_saved, NULL, 0);
    gtm_publisher_resign(stage->publisher, zone->index, NULL);
}

static void ask_keys(struct gtm_signer *signer, struct signer__stage *stage, size_t z)
{
    const struct gtm_zone_conf *conf = &gtm_compiled_intent(stage->compiled)->zones[z];
    struct signer__zone *zone = stage->zones[z];
    bool missing = false;
    const struct dns_keyset *keys = signer__keys_of(signer, conf, zone, &missing);
    if (!zone && (keys || missing)) {
        zone = stage->zones[z] = signer__zone_new(signer__recipe_for(signer, conf, NULL));
        signer->compile_due |= !conf->dnssec.sign;
        signer->keys_due |= !zone;
        if (zone) {
            zone->stage = stage;
            zone->index = z;
            stage->used++;
        }
    }
    if (zone && !keys && zone->made.keys && !(zone->recipe.keep && conf->dnssec.sign))
        unsign(signer, zone);
    if (zone) {
        zone->keys_missing = missing;
        want(zone, keys);
    }
    if (zone && !keys && !missing && !conf->dnssec.sign) {
        zone->stage = NULL;
        signer__zone_unref(zone);
        stage->zones[z] = NULL;
        stage->used--;
        signer->prune_due = true;
    }
    dns_keyset_unref(keys);
}

static void ask_all_keys(struct gtm_signer *signer, struct signer__stage *stage)
{
    if (!stage->compiled)
        return;
    uint64_t before = gtm_publisher_revision(stage->publisher);
    for (size_t z = 0; z < stage->count; z++)
        if (!gtm_compiled_placeholder(stage->compiled, z))
            ask_keys(signer, stage, z);
    signer__publish(stage);
    if (gtm_publisher_revision(stage->publisher) != before)
        signer__serves_other(signer);
}

/* --- looking --- */

struct signer__bench signer__bench(struct gtm_signer *signer)
{
    struct gtm_others_time others = {0};
    if (signer->opts.others)
        signer->opts.others(signer->opts.ctx, &others);
    gtm_trust_look(&signer->trust, gtm_wall_ms(signer->opts.clock) / 1000,
                   (int64_t)(gtm_mono_ms(signer->opts.clock) / 1000), &others);
    return (struct signer__bench){.folder = signer->folder,
                                  .trust = signer->trust,
                                  .stop = &signer->stop,
                                  .lent = signer->lent,
                                  .began_ms = gtm_mono_ms(signer->opts.clock),
                                  .lends = signer->lends,
                                  .threads = (signer->cores + 1) / 2};
}

static void look(void *arg)
{
    struct gtm_signer *signer = arg;
    if (atomic_load(&signer->stop))
        return;
    if (signer->keys_due) {
        signer->keys_due = false;
        ask_all_keys(signer, &signer->now);
        ask_all_keys(signer, &signer->tried);
    }
    signer__lanes_collect(signer);
    if (signer->now.used || signer->tried.used || signer->prune_due || signer->history_due)
        signer__lanes_fill(signer);
}

void gtm_signer_keys_changed(struct gtm_signer *signer)
{
    if (!signer)
        return;
    signer->keys_due = signer->again_due = true;
    gtm_timer_soon(signer->look, 0);
}

void gtm_signer_flipped(struct gtm_signer *signer)
{
    if (signer && (signer->now.used || signer->tried.used))
        gtm_timer_soon(signer->look, 0);
}

static void forget(struct signer__stage *stage, uint64_t mono_ms)
{
    for (size_t z = 0; stage->used && z < stage->count; z++) {
        struct signer__zone *zone = stage->zones[z];
        if (zone && mono_ms >= zone->lender_until_ms) {
            dns_signed_unref(zone->lender);
            zone->lender = NULL;
        }
        if (zone && mono_ms >= zone->not_loaded_until_ms)
            signer__fault_set(&zone->not_loaded, NULL, 0);
    }
}

/* Of the zones in force that have or want keys, the first from *at on. NULL: no more. */
static const struct dns_signed_info *next_with_keys(const struct gtm_signer *signer, size_t *at)
{
    static const struct dns_signed_info none = {.missing = 1};
    while (signer->now.used && *at < signer->now.count) {
        const struct signer__zone *zone = signer->now.zones[(*at)++];
        if (zone && (zone->made.keys || zone->wanted))
            return zone->made.signed_ ? dns_signed_info(zone->made.signed_) : &none;
    }
    return NULL;
}

static bool follow_others(struct gtm_signer *signer, int64_t newest_s, int64_t first_end_s)
{
    if (!gtm_trust_follow(&signer->trust, newest_s, first_end_s))
        return false;
    gtm_log(GTM_LOG_WARN, "dnssec", "the clock is wrong: signing by the time of most nodes",
            gtm_kv_int("behind_s", signer->trust.others.off_s));
    (void)signer__bench(signer);
    return true;
}

void signer__need_signatures(struct gtm_signer *signer)
{
    (void)signer__bench(signer);
    (void)follow_others(signer, 0, 0);
}

/* A step of the keys needs signatures, too, and all nodes wait for it. */
static void follow_others_if_needed(struct gtm_signer *signer)
{
    const struct dns_signed_info *info;
    for (size_t at = 0; (info = next_with_keys(signer, &at)) != NULL;) {
        const struct signer__zone *zone = signer->now.zones[at - 1];
        bool lacks = info->missing || (zone->steps && zone->wanted);
        if ((lacks || info->signatures) &&
            follow_others(signer, info->newest_s, lacks ? 0 : info->first_end_s))
            return;
    }
}

void signer__judge_clock(struct gtm_signer *signer)
{
    enum gtm_trust_verdict doubt = GTM_TRUST_FINE, was = signer->doubt;
    const struct dns_signed_info *info;
    char why[200];
    (void)signer__bench(signer);
    follow_others_if_needed(signer);
    for (size_t at = 0; !doubt && (info = next_with_keys(signer, &at)) != NULL;) {
        signer->newest_s = info->newest_s;
        doubt = gtm_trust_judge(&signer->trust, signer->newest_s);
        doubt = gtm_trust_doubts(doubt) ? doubt : GTM_TRUST_FINE;
    }
    int64_t expiry_s = gtm_trust_expiry_time(&signer->trust, doubt, signer->newest_s);
    signer->expiry_off_s = expiry_s - signer->trust.own_s - signer->trust.mono_s;
    dns_signed_set_time(expiry_s);
    if (doubt == was)
        return;
    signer->doubt = doubt;
    signer->doubt_ms = gtm_wall_ms(signer->opts.clock);
    if (doubt == GTM_TRUST_UNHEARD)
        return;
    if (doubt) {
        signer__doubt_text(&signer->trust, doubt, signer->newest_s, why, sizeof(why));
        gtm_log(GTM_LOG_ERROR, "dnssec", "nothing is signed", gtm_kv_str("reason", why));
        return;
    }
    if (was != GTM_TRUST_UNHEARD)
        gtm_log0(GTM_LOG_INFO, "dnssec", "the clock is trusted again");
    signer->again_due = true;
}

bool gtm_signer_caught_up(struct gtm_signer *signer)
{
    const struct dns_signed_info *info;
    if (!signer->now.used || signer->lent)
        return true;
    signer__judge_clock(signer);
    look(signer);
    bool depends_on_clock = signer->made_total > 0;
    for (size_t at = 0; signer->doubt && (info = next_with_keys(signer, &at)) != NULL;)
        depends_on_clock |= info->missing || info->first_end_s <= signer->trust.now_s;
    if (gtm_trust_awaits_others(&signer->trust) && depends_on_clock)
        return false;
    return !signer->lanes[SIGNER__WHOLE].runs;
}

/* Nothing before the first configuration is in force. */
static void ask_for_reloads(struct gtm_signer *signer)
{
    const struct gtm_signer_opts *opts = &signer->opts;
    bool lent = signer->refused_at && signer->lends >= signer->refused_at;
    bool again = signer->again_due || lent, compile = signer->compile_due;
    if (!signer->now.compiled)
        return;
    signer->refused_at = lent ? 0 : signer->refused_at;
    signer->again_due = signer->compile_due = false;
    if (again && opts->signs_again)
        opts->signs_again(opts->ctx);
    if (compile && opts->compile_again)
        opts->compile_again(opts->ctx);
}

static void count_unsigned(struct gtm_signer *signer, uint64_t mono_ms)
{
    const struct gtm_signer_opts *opts = &signer->opts;
    uint64_t total = opts->unsigned_answers ? opts->unsigned_answers(opts->ctx) : 0;
    if (mono_ms >= signer->unsigned_until_ms) {
        signer->unsigned_before = signer->unsigned_total;
        signer->unsigned_since_ms = gtm_wall_ms(opts->clock);
    }
    if (total != signer->unsigned_total)
        signer->unsigned_until_ms = mono_ms + UNSIGNED_MS;
    signer->unsigned_total = total;
}

void gtm_signer_second(struct gtm_signer *signer)
{
    uint64_t mono_ms = gtm_mono_ms(signer->opts.clock);
    signer__judge_clock(signer);
    ask_for_reloads(signer);
    count_unsigned(signer, mono_ms);
    forget(&signer->now, mono_ms);
    forget(&signer->tried, mono_ms);
    signer__publish(&signer->now); /* what could not be published */
    look(signer);
}

/* --- what is served --- */

static struct gtm_signer_serves serves_of(const struct signer__zone *zone, int64_t now_s)
{
    struct gtm_signer_serves ret = {.longest_ttl_s = zone ? zone->made.longest_ttl_s : 0};
    if (!zone || !zone->made.signed_)
        return ret;
    const struct dns_signed_info *info = dns_signed_info(zone->made.signed_);
    ret.step = info->step;
    ret.keys = zone->made.keys;
    ret.whole = signer__is_whole(zone->made.signed_, now_s);
    ret.first_end_s = info->first_end_s;
    ret.signatures = info->signatures;
    ret.missing = info->missing;
    return ret;
}

static int64_t serial_lead_s(const struct gtm_signer *signer, const struct signer__zone *zone)
{
    if (!zone || !zone->made.signed_ || !zone->made.serial_add || zone->steps || signer->lent ||
        gtm_trust_judge(&signer->trust, dns_signed_info(zone->made.signed_)->newest_s) !=
            GTM_TRUST_FINE)
        return 0;
    const struct dns_keyset *keys = zone->made.keys;
    int64_t days = (int64_t)zone->made.serial_add - (int64_t)keys->step;
    int64_t lead_s = keys->since_s + days * DAY_S - signer->trust.now_s;
    /* The margin is for nodes whose clocks differ a little. */
    return lead_s > GTM_TRUST_OFF_S ? lead_s + GTM_TRUST_OFF_S : 0;
}

static int zone_in(const struct signer__stage *stage, const char *name)
{
    int at = stage->compiled ? gtm_intent_zone(gtm_compiled_intent(stage->compiled), name) : -1;
    return at >= 0 && gtm_compiled_placeholder(stage->compiled, (size_t)at) ? -1 : at;
}

bool gtm_signer_serves(const struct gtm_signer *signer, const char *zone,
                       struct gtm_signer_serves *ret)
{
    int at = signer ? zone_in(&signer->now, zone) : -1;
    *ret = (struct gtm_signer_serves){0};
    if (at < 0)
        return false;
    /* What may well have expired is served, but the node does not vouch for it. */
    bool unknown = signer->doubt == GTM_TRUST_UNHEARD || signer->doubt == GTM_TRUST_SHUT_OUT;
    int64_t own_s = gtm_wall_ms(signer->opts.clock) / 1000;
    int64_t now_s = unknown ? own_s : dns_signed_time(own_s);
    *ret = serves_of(signer->now.zones[at], now_s);
    int canary = zone_in(&signer->tried, zone);
    struct gtm_signer_serves tried =
        canary < 0 ? *ret : serves_of(signer->tried.zones[canary], now_s);
    uint32_t ttl_s =
        tried.longest_ttl_s > ret->longest_ttl_s ? tried.longest_ttl_s : ret->longest_ttl_s;
    if (tried.step < ret->step || (tried.step == ret->step && !tried.whole))
        *ret = tried;
    ret->longest_ttl_s = ttl_s;
    ret->cached_s = signer__history_cached_s(signer, zone);
    ret->serial_lead_s = serial_lead_s(signer, signer->now.zones[at]);
    return true;
}

const struct dns_signed *gtm_signer_signed(const struct gtm_signer *signer, const char *zone)
{
    const struct signer__zone *found = signer ? signer__find(&signer->now, zone) : NULL;
    return found ? found->made.signed_ : NULL;
}

void gtm_signer_each(const struct gtm_signer *signer,
                     void (*visit)(void *arg, const char *zone, const struct dns_signed *signed_),
                     void *arg)
{
    for (size_t z = 0; signer && signer->now.used && z < signer->now.count; z++) {
        const struct signer__zone *zone = signer->now.zones[z];
        if (zone && zone->made.signed_ && zone->made.keys)
            visit(arg, signer__conf(zone)->name, zone->made.signed_);
    }
}

const struct dns_keyset *gtm_signer_keys_served(const struct gtm_signer *signer, const char *zone)
{
    const struct signer__zone *found = signer__find(&signer->now, zone);
    return found && found->made.signed_ ? dns_keyset_ref(found->made.keys) : NULL;
}

/* --- life --- */

struct gtm_signer *gtm_signer_new(const struct gtm_signer_opts *opts)
{
    struct gtm_signer *signer = gtm_calloc(1, sizeof(*signer));
    long cores = sysconf(_SC_NPROCESSORS_ONLN);
    if (!signer)
        return NULL;
    signer->opts = *opts;
    signer->opts.data_dir = NULL;
    signer->cores = cores < 1 ? 1 : cores > CORES_MAX ? CORES_MAX : (unsigned)cores;
    signer->folder = gtm_fs_join(opts->data_dir, GTM_SIGNER_FOLDER);
    signer->history_path = gtm_fs_join(opts->data_dir, GTM_SIGNER_HISTORY);
    signer->history = gtm_map_new();
    signer->look = gtm_timer_new(opts->loop, look, signer);
    for (unsigned kind = 0; kind < SIGNER__LANES; kind++) {
        signer->lanes[kind].signer = signer;
        signer->lanes[kind].kind = (enum signer__lane_kind)kind;
    }
    signer->lent = opts->keyless ? signer__lent_new(opts->clock) : NULL;
    if (!signer->folder || !signer->history_path || !signer->history || !signer->look ||
        (opts->keyless && !signer->lent)) {
        gtm_signer_free(signer);
        return NULL;
    }
    signer->prune_due = access(signer->folder, F_OK) == 0;
    signer__history_read(signer);
    return signer;
}

void gtm_signer_start(struct gtm_signer *signer, struct gtm_publisher *publisher,
                      struct gtm_events *events)
{
    signer->now.publisher = publisher;
    signer->events = events;
}

void gtm_signer_set_keys(struct gtm_signer *signer, const struct gtm_signer_keys *keys)
{
    signer->keys = keys ? *keys : (struct gtm_signer_keys){0};
    signer->keys_due |= keys != NULL;
    gtm_timer_soon(signer->look, 0);
}

bool gtm_signer_stop(struct gtm_signer *signer)
{
    if (!signer)
        return true;
    atomic_store(&signer->stop, true);
    signer->keys = (struct gtm_signer_keys){0};
    return signer__lanes_stop(signer);
}

void gtm_signer_free(struct gtm_signer *signer)
{
    if (!signer)
        return;
    atomic_store(&signer->stop, true);
    dns_signed_set_time(0);
    signer__lanes_fini(signer);
    signer__stage_clear(&signer->now);
    signer__stage_clear(&signer->tried);
    signer__lent_free(signer->lent);
    gtm_timer_free(signer->look);
    gtm_free(signer->folder);
    gtm_free(signer->history_path);
    gtm_map_free(signer->history, gtm_free);
    gtm_free(signer);
}
