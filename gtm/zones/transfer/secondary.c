/* SPDX-License-Identifier: Apache-2.0
 *
 * See secondary.h. The control thread keeps times and decides; transfers work on what they were
 * given (secondary_transfer.c) and come back through the loop.
 */
#include "gtm/zones/transfer/secondary.h"

#include "dns/wire/rr.h"
#include "dns/zone/zone.h"
#include "gtm/base/assert.h"
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial.h"
#include "gtm/zones/transfer/secondary_int.h"

#include <string.h>
#include <sys/stat.h>

#define TICK_MS         200
#define LOAD_PAUSE_US   200 /* for each zone: a load takes about 2 us for each that there is */
#define REFRESH_MIN_S   2
#define RETRY_MIN_S     1
#define FIRST_LOAD_MS   60000
#define TIMES_MAX_S     (28u * 86400u) /* of refresh and retry */
#define FIRST_RETRY_MS  2000
#define FIRST_RETRY_MAX 300000
#define UNSAVED_MAX_S   60 /* until a copy that is not on disk is written again */
#define JITTER_PERCENT  10 /* earlier, so that zones of one primary do not march in step */

static struct gtm__when after(const struct gtm_secondary *s, int64_t ms)
{
    return (struct gtm__when){(int64_t)gtm_mono_ms(s->opts.clock) + ms,
                              gtm_wall_ms(s->opts.clock) + ms};
}

/* --- times --- */

static int64_t sooner(struct gtm_secondary *s, int64_t ms)
{
    uint32_t part = (uint32_t)(ms * JITTER_PERCENT / 100);
    return ms - (int64_t)gtm_rand_below(&s->rand, part + 1);
}

static uint32_t within(uint32_t value, uint32_t min, uint32_t max)
{
    return value < min ? min : value > max ? max : value;
}

static void read_soa(struct gtm__copy *c, const struct dns_zone *zone)
{
    uint8_t soa[DNS_SOA_RDATA_MAX];
    uint32_t ttl = 0;
    size_t n = dns_zone_soa(zone, soa, &ttl);
    const uint8_t *fixed = soa + n - 20;
    c->serial = dns_get32(fixed);
    c->refresh_s = within(dns_get32(fixed + 4), REFRESH_MIN_S, TIMES_MAX_S);
    c->retry_s = within(dns_get32(fixed + 8), RETRY_MIN_S, TIMES_MAX_S);
    c->expire_s = within(dns_get32(fixed + 12), c->refresh_s + c->retry_s, UINT32_MAX);
}

static bool is_too_old(const struct gtm__copy *c, int64_t now_ms)
{
    return c->loaded && (c->refreshed.wall_ms == 0 ||
                         now_ms >= c->refreshed.mono_ms + (int64_t)c->expire_s * 1000);
}

/* Publishes which copies have become too old to be given out, or are confirmed again. They share
 * one view, because each view costs something for every zone. After a failure, the next tick tries
 * it again. */
static void publish_expiry(struct gtm_secondary *s, bool expired)
{
    int64_t now_ms = (int64_t)gtm_mono_ms(s->opts.clock);
    struct gtm_error err = {0};
    size_t *zones = NULL, count = 0, cap = 0;
    for (size_t z = 0; z < s->zones_count; z++) {
        const struct gtm__copy *c = s->by_zone[z];
        if (c && c->expired != expired && is_too_old(c, now_ms) == expired &&
            GTM_GROW(zones, cap, count + 1) == GTM_OK)
            zones[count++] = z;
    }
    bool done = count && !gtm_publisher_expire(s->opts.publisher, zones, count, expired, &err);
    for (size_t i = 0; done && i < count; i++) {
        s->by_zone[zones[i]]->expired = expired;
        if (expired)
            gtm_log(GTM_LOG_ERROR, "zone",
                    "no primary has confirmed the copy for too long: SERVFAIL",
                    gtm_kv_str("zone", s->by_zone[zones[i]]->name));
    }
    gtm_free(zones);
}

/* How long a copy that was confirmed may rest. */
static int64_t rest_ms(const struct gtm__copy *c)
{
    uint32_t s = c->lag == GTM__LAG_BEHIND && c->retry_s < c->refresh_s ? c->retry_s : c->refresh_s;
    return (int64_t)(c->unsaved.text && s > UNSAVED_MAX_S ? UNSAVED_MAX_S : s) * 1000;
}

static void take_note(const struct gtm_secondary *s, const struct gtm__copy *c,
                      struct gtm__note *note, const char *text, const char *event)
{
    bool same = note->text && text && !strcmp(note->text, text);
    if (same)
        return;
    if (!note->text)
        note->since_ms = gtm_wall_ms(s->opts.clock);
    gtm_free(note->text);
    note->text = text ? gtm_strdup(text) : NULL;
    if (text)
        gtm_log(GTM_LOG_WARN, "zone", event, gtm_kv_str("zone", c->name),
                gtm_kv_str("error", text));
}

static void take_notes(const struct gtm_secondary *s, struct gtm__copy *c,
                       const struct gtm__transfer *t)
{
    c->lag = t->lag;
    take_note(s, c, &c->lagging, t->lag ? t->error.text : NULL,
              "the copy is older than it could be");
    take_note(s, c, &c->unsaved, t->unsaved.code ? t->unsaved.text : NULL,
              "the copy is in memory only");
    if (t->result.changed)
        take_note(s, c, &c->findings, t->findings[0] ? t->findings : NULL, "taken, with findings");
    if (t->teller_is_mute && c->told.family == 0)
        c->told = t->told; /* until it answers */
}

static void succeeded(struct gtm_secondary *s, struct gtm__copy *c)
{
    c->refreshed = after(s, 0);
    /* What came first is still being loaded: only then its SOA is known. */
    c->next = after(s, sooner(s, c->loaded ? rest_ms(c) : FIRST_LOAD_MS));
    c->failed.wall_ms = 0;
    c->retries = 0;
    gtm_free(c->error);
    c->error = NULL;
}

void gtm__copy_failed(struct gtm_secondary *s, struct gtm__copy *c, const char *why)
{
    c->failures++;
    if (c->failed.wall_ms == 0)
        c->failed = after(s, 0);
    if (c->loaded) {
        c->next = after(s, sooner(s, (int64_t)c->retry_s * 1000));
    } else { /* its SOA is not known */
        uint32_t chance = (uint32_t)gtm_rand_next(&s->rand);
        c->next = after(
            s, (int64_t)gtm_backoff_ms(FIRST_RETRY_MS, FIRST_RETRY_MAX, c->retries++, chance));
    }
    gtm_free(c->error);
    c->error = gtm_strdup(why);
    gtm_log(GTM_LOG_WARN, "zone", "cannot be refreshed", gtm_kv_str("zone", c->name),
            gtm_kv_str("error", why));
}

bool gtm__copy_refreshed(struct gtm_secondary *s, struct gtm__copy *c,
                         const struct gtm__transfer *t)
{
    bool changed = t->rc == GTM_OK && t->result.changed;
    /* What one of several primaries says is not all: the others may have a newer zone. */
    c->due |= t->partial || t->rc == GTM_ESTATE;
    if (t->rc == GTM_ESTATE || (t->partial && !changed)) {
        if (c->told.family == 0)
            c->told = t->told;
        return false;
    }
    if (t->rc != GTM_OK) {
        gtm__copy_failed(s, c, t->error.text);
        return false;
    }
    take_notes(s, c, t);
    succeeded(s, c);
    if (!changed)
        return c->expired;
    c->transfers++;
    c->fetched = c->load_due = true;
    c->fetched_serial = t->result.serial;
    gtm_log(GTM_LOG_INFO, "zone", "transferred", gtm_kv_str("zone", c->name),
            gtm_kv_int("serial", (int64_t)t->result.serial),
            gtm_kv_int("records", (int64_t)t->result.records),
            gtm_kv_bool("incremental", t->result.incremental));
    return true;
}

/* --- what is due --- */

static void take_notify(struct gtm__copy *c, struct dns_zone_peers *peers)
{
    unsigned from = peers ? atomic_exchange_explicit(&peers->notified, 0, memory_order_acquire) : 0;
    if (from == 0 || from > peers->primaries_count)
        return;
    const struct dns_network *who = &peers->primaries[from - 1].network;
    c->due = c->notified = true;
    c->told.family = who->family;
    memcpy(c->told.addr, who->addr, sizeof(c->told.addr));
}

/* Has a primary sent a NOTIFY? It is answered, so it does not come again: what came just before
 * other settings were in force is heard, too. */
static void hear(const struct gtm_secondary *s, struct gtm__copy *c)
{
    const struct gtm_settings *settings = s->opts.now->settings;
    struct dns_zone_peers *now =
        settings && c->zone < settings->zones_count ? settings->peers[c->zone] : NULL;
    take_notify(c, c->peers);
    if (now != c->peers) {
        dns_zone_peers_unref(c->peers);
        c->peers = now ? dns_zone_peers_ref(now) : NULL;
        take_notify(c, now);
    }
}

static void on_tick(void *arg)
{
    struct gtm_secondary *s = arg;
    int64_t now_ms = (int64_t)gtm_mono_ms(s->opts.clock);
    bool loads = now_ms >= s->load_ms;
    gtm_timer_start(s->timer, TICK_MS);
    gtm_trial_end_shared(false);
    if (s->paused)
        return;
    publish_expiry(s, true);
    publish_expiry(s, false);
    for (size_t z = 0; z < s->zones_count; z++) {
        struct gtm__copy *c = s->by_zone[z];
        if (!c)
            continue;
        gtm_invariant(z < s->opts.now->intent->zones_count,
                      "which zones are copies is followed with each intent");
        hear(s, c);
        if (c->load_due && loads) {
            c->load_due = false;
            s->load_ms = now_ms + (int64_t)(s->zones_count * LOAD_PAUSE_US / 1000);
            s->opts.copied(s->opts.ctx, z);
        }
        if (c->due || now_ms >= c->next.mono_ms)
            gtm__queue_add(s->queue, c);
    }
    gtm__queue_run(s->queue);
}

/* --- which zones --- */

/* NULL: out of memory. */
static struct gtm__copy *find_or_add(struct gtm_secondary *s, const char *name)
{
    struct gtm__copy *c = gtm_map_ensure(s->copies, name, sizeof(*c));
    if (c && !c->name)
        c->name = gtm_strdup(name);
    return c && c->name ? c : NULL;
}

/* What is served now; at first sight of a copy the file's time says when it was confirmed. */
static void look(struct gtm_secondary *s, struct gtm__copy *c)
{
    struct dns_zone *zone = gtm_compiled_zone(s->opts.now->compiled, c->zone);
    struct stat st;
    c->expired = c->expired && zone == c->seen;
    if (gtm_compiled_placeholder(s->opts.now->compiled, c->zone) || zone == c->seen)
        return;
    bool first = !c->loaded;
    c->seen = zone;
    c->loaded = true;
    read_soa(c, zone);
    c->fetched &= c->serial != c->fetched_serial;
    char *path = first && c->refreshed.wall_ms == 0
                     ? gtm_compiled_zone_path(s->opts.now->compiled, c->zone)
                     : NULL;
    if (path && stat(path, &st) == 0) {
        int64_t age = gtm_wall_ms(s->opts.clock) - (int64_t)st.st_mtim.tv_sec * 1000;
        c->refreshed = after(s, age > 0 ? -age : 0); /* a clock that was wrong then */
    }
    gtm_free(path);
    int64_t ahead = sooner(s, rest_ms(c));
    c->next = (struct gtm__when){c->refreshed.mono_ms + ahead, c->refreshed.wall_ms + ahead};
}

static void copy_free(void *copy)
{
    struct gtm__copy *c = copy;
    gtm__transfer_free(c->transfer); /* the loop has stopped: nobody brings it back */
    dns_zone_peers_unref(c->peers);
    gtm_free(c->name);
    gtm_free(c->error);
    gtm_free(c->lagging.text);
    gtm_free(c->unsaved.text);
    gtm_free(c->findings.text);
    gtm_free(c);
}

void gtm_secondary_follow(struct gtm_secondary *s)
{
    const struct gtm_intent *intent = s->opts.now->intent;
    const char *name = NULL;
    void *copy = NULL;
    size_t had = gtm_map_count(s->copies);
    for (size_t it = 0; gtm_map_next(s->copies, &it, &name, &copy);)
        ((struct gtm__copy *)copy)->named = false;
    /* Without memory a zone is left out, and the next change finds it again. */
    s->zones_count = GTM_GROW(s->by_zone, s->zones_cap, intent->zones_count) == GTM_OK
                         ? intent->zones_count
                         : s->zones_cap;
    for (size_t z = 0; z < s->zones_count; z++) {
        struct gtm__copy *c = s->by_zone[z] =
            intent->zones[z].primaries_count ? find_or_add(s, intent->zones[z].name) : NULL;
        if (!c)
            continue;
        c->named = true;
        c->zone = z;
        look(s, c);
    }
    for (size_t it = 0; gtm_map_next(s->copies, &it, &name, &copy);) {
        struct gtm__copy *c = copy;
        if (c->named || c->transfer) /* a transfer comes back first */
            continue;
        gtm__queue_remove(s->queue, c);
        copy_free(gtm_map_remove(s->copies, name));
    }
    publish_expiry(s, true);
    if (s->started && gtm_map_count(s->copies) > had)
        gtm_timer_start(s->timer, 0);
}

/* --- life --- */

struct gtm_secondary *gtm_secondary_new(const struct gtm_secondary_opts *opts)
{
    struct gtm_secondary *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return NULL;
    s->opts = *opts;
    gtm_rand_seed_os(&s->rand);
    s->copies = gtm_map_new();
    s->queue = gtm__queue_new(s);
    s->timer = gtm_timer_new(opts->loop, on_tick, s);
    if (s->copies && s->queue && s->timer)
        return s;
    gtm_secondary_free(s);
    return NULL;
}

static void cancel_all(struct gtm_secondary *s)
{
    gtm__queue_cancel(s->queue);
    gtm_trial_end_shared(true);
}

void gtm_secondary_pause(struct gtm_secondary *s, bool paused)
{
    s->paused = paused;
    if (paused)
        cancel_all(s);
}

void gtm_secondary_start(struct gtm_secondary *s)
{
    s->started = true;
    gtm_timer_start(s->timer, 0);
}

void gtm_secondary_free(struct gtm_secondary *s)
{
    if (!s)
        return;
    if (s->queue)
        cancel_all(s);
    gtm__queue_free(s->queue);
    gtm_map_free(s->copies, copy_free);
    gtm_free(s->by_zone);
    gtm_timer_free(s->timer);
    gtm_free(s);
}

/* --- what others ask --- */

static struct gtm__copy *of_zone(const struct gtm_secondary *s, size_t zone)
{
    return zone < s->zones_count ? s->by_zone[zone] : NULL;
}

bool gtm_secondary_status(const struct gtm_secondary *s, size_t zone,
                          struct gtm_secondary_status *ret)
{
    const struct gtm__copy *c = s ? of_zone(s, zone) : NULL;
    if (!c)
        return false;
    int64_t refreshed = c->refreshed.wall_ms;
    *ret = (struct gtm_secondary_status){
        .transferring = c->transfer != NULL,
        .expired = c->expired,
        .loaded = c->loaded,
        .serial = c->serial,
        .refreshed_ms = refreshed,
        .next_ms = c->next.wall_ms,
        .expires_ms = c->loaded && refreshed ? refreshed + (int64_t)c->expire_s * 1000 : 0,
        .failed_ms = c->failed.wall_ms,
        .transfers = c->transfers,
        .failures = c->failures,
        .error = c->error,
        .lag = c->lagging.text,
        .went_back = c->lag == GTM__LAG_BACK,
        .lag_ms = c->lagging.since_ms,
        .unsaved = c->unsaved.text,
        .unsaved_ms = c->unsaved.since_ms};
    return true;
}

bool gtm_secondary_refresh(struct gtm_secondary *s, size_t zone, bool force)
{
    struct gtm__copy *c = of_zone(s, zone);
    if (c) {
        c->due = c->requested = true;
        c->force |= force;
    }
    return c != NULL;
}
