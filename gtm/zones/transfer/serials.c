/* SPDX-License-Identifier: Apache-2.0
 *
 * See serials.h. Whatever happens only starts a timer, whose look finds out what is due.
 */
#include "gtm/zones/transfer/serials.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/coord/docs.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/transfer/notifier.h"
#include "gtm/zones/transfer/serials_int.h"

#include <stdio.h>
#include <string.h>

#define LOOK_MS       500u   /* between two looks, so that a burst of changes is few versions */
#define LOOK_OTHER_MS 5000u  /* on a node that looks only for the sake of the problem */
#define STALE_MS      60000u /* longer than a version waits for its turn */
#define BATCH_ZONES   100u
#define BATCH_BYTES   (512u << 10)
/* Overrides need their place in the store, which on a standalone node holds 10,000 keys. */
#define ZONES_MAX 5000u
#define BYTES_MAX (8u << 20)

/* What the store has, beside the version that this node holds. */
enum stored { STORED_SAME = 0, STORED_LESS, STORED_OTHER /* under the same number */ };

/* Which versions this node writes. */
enum duty { DUTY_NONE = 0, DUTY_SAME_NAMES, DUTY_ALL };

struct zone {
    struct dns_frozen *held; /* never NULL; version 0 until the first is stored */
    enum stored stored;
    size_t bytes; /* of its document */
    struct serials__pace pace;
    uint64_t layout;     /* of the configuration that was installed last */
    uint64_t differs_ms; /* monotonic: since when this node answers otherwise; 0 = it does not */
};

struct gtm_serials {
    const struct gtm_host *host;
    struct gtm_serials_opts opts;
    struct gtm_docs docs;
    struct gtm_store_watch *watch;
    struct gtm_timer *timer; /* NULL once the module has stopped */
    struct gtm_map *zones;   /* by name */
    bool unshown;            /* a version is newer than the view */
    bool unsettled;          /* look again, even if the view stays */
    bool puts_back;          /* the store has lost a version */
    bool more;               /* the last commit was full */
    bool full;               /* a zone was left out because of ZONES_MAX */
    size_t bytes;            /* of all documents */
    uint64_t looked_ms, looked_view;
};

/* The writes of one commit. Keys and values are owned. */
struct batch {
    struct gtm_store_change changes[BATCH_ZONES];
    char *keys[BATCH_ZONES], *texts[BATCH_ZONES];
    size_t count, bytes;
};

static bool same(const struct dns_frozen *a, const struct dns_frozen *b)
{
    return a->layout == b->layout && a->print == b->print;
}

static struct dns_frozen *held_of(void *self, const char *name)
{
    const struct gtm_serials *s = self;
    const struct zone *zone = gtm_map_get(s->zones, name);
    return zone && zone->held->version ? zone->held : NULL;
}

/* --- following the store --- */

static void free_zone(void *value)
{
    struct zone *zone = value;
    dns_frozen_unref(zone->held);
    gtm_free(zone);
}

/* Returns NULL without memory. */
static struct zone *add_zone(struct gtm_serials *s, const char *name)
{
    struct zone *zone = gtm_calloc(1, sizeof(*zone));
    if (zone && (!(zone->held = dns_frozen_new(0, DNS_FROZEN_LIVE, 0, NULL)) ||
                 gtm_map_put(s->zones, name, zone, NULL) != GTM_OK)) {
        free_zone(zone);
        return NULL;
    }
    return zone;
}

static void hold(struct gtm_serials *s, struct zone *zone, struct dns_frozen *frozen)
{
    atomic_store(&zone->held->replaced, true);
    if (zone->held->version)
        serials__pace_count(&zone->pace, gtm_mono_ms(s->host->clock));
    dns_frozen_unref(zone->held);
    zone->held = dns_frozen_ref(frozen);
    zone->stored = STORED_SAME;
    s->unshown = true;
}

static void on_stored(void *self, const struct gtm_store_entry *entry)
{
    struct gtm_serials *s = self;
    const char *name = entry->key + strlen(SERIALS__PREFIX);
    struct zone *zone = gtm_map_get(s->zones, name);
    struct dns_frozen *found = NULL;
    int rc = entry->value ? serials__parse(entry->value, entry->value_len, &found) : GTM_ENOTFOUND;
    if (found && !zone)
        zone = add_zone(s, name);
    if (zone) {
        if (dns_frozen_version(found) > zone->held->version)
            hold(s, zone, found);
        else if (found && found->version == zone->held->version)
            zone->stored = same(found, zone->held) ? STORED_SAME : STORED_OTHER;
        else if (zone->held->version && rc != GTM_ENOMEM)
            zone->stored = STORED_LESS;
        s->bytes = s->bytes - zone->bytes + entry->value_len;
        zone->bytes = entry->value_len;
        s->puts_back |= zone->stored != STORED_SAME;
    }
    s->unsettled = true;
    dns_frozen_unref(found);
    gtm_timer_soon(s->timer, 0);
}

static int load_stored(void *self, const struct gtm_store_entry *entry)
{
    on_stored(self, entry);
    return 0;
}

/* --- writing --- */

static void add_write(struct gtm_serials *s, struct batch *batch, const char *name,
                      const struct dns_frozen *frozen)
{
    struct gtm_store_entry entry;
    bool whole = false;
    const struct zone *zone = gtm_map_get(s->zones, name);
    size_t others = s->bytes + batch->bytes - zone->bytes;
    char *key = gtm_asprintf(SERIALS__PREFIX "%s", name);
    char *text = serials__print(frozen, others < BYTES_MAX ? BYTES_MAX - others : 0, &whole);
    struct gtm_store_change *change = &batch->changes[batch->count];
    int rc = key && text ? gtm_store_get(s->host->store, key, &entry) : GTM_ENOMEM;
    *change = (struct gtm_store_change){.key = key,
                                        .value = text,
                                        .value_len = text ? strlen(text) : 0,
                                        .expect = rc == GTM_OK ? entry.revision : GTM_STORE_ABSENT};
    if ((rc != GTM_OK && rc != GTM_ENOTFOUND) || !gtm_doc_spare_later(s->host->store, change, 1)) {
        gtm_free(key);
        gtm_free(text);
        return;
    }
    if (!whole && frozen->sets && (zone->held->sets || zone->held->layout == DNS_FROZEN_LIVE))
        gtm_log(GTM_LOG_WARN, "zone",
                "the dynamic names have too many different answers to be stored, so two transfers "
                "under one serial can differ; let more names share a policy",
                gtm_kv_str("zone", name));
    batch->bytes += change->value_len;
    batch->keys[batch->count] = key;
    batch->texts[batch->count++] = text;
}

static void on_written(void *self, const struct gtm_store_result *result)
{
    struct gtm_serials *s = self;
    if (result->code == GTM_OK && s->more)
        s->looked_ms = 0;
    gtm_timer_soon(s->timer, 0);
}

/* The expected revisions alone keep a number from being used twice, so the leader needs no guard.
 * After a failure the next look finds the same to be due. */
static void commit(struct gtm_serials *s, struct batch *batch)
{
    if (batch->count)
        (void)gtm_docs_write(&s->docs,
                             &(struct gtm_doc_write){.key = batch->keys[0],
                                                     .text = batch->texts[0],
                                                     .expect = batch->changes[0].expect,
                                                     .more = batch->changes + 1,
                                                     .more_count = batch->count - 1},
                             on_written, s);
    for (size_t i = 0; i < batch->count; i++) {
        gtm_free(batch->keys[i]);
        gtm_free(batch->texts[i]);
    }
}

/* --- looking --- */

/* Returns the version that would follow `held` now, or NULL without memory. A zone that no longer
 * follows gets a last one without records, so that its serial does not fall. */
static struct dns_frozen *next_version(const struct gtm_serials *s, size_t z,
                                       const struct dns_frozen *held)
{
    if (!s->host->now->intent->zones[z].secondaries_follow)
        return dns_frozen_new(held->version + 1, DNS_FROZEN_LIVE, 0, NULL);
    struct dns_variants *sets = gtm_publisher_freeze(s->opts.publisher, z, held);
    struct dns_frozen *next =
        sets ? dns_frozen_new(held->version + 1, gtm_compiled_layout(s->host->now->compiled, z),
                              dns_variants_print(sets), sets)
             : NULL;
    dns_variants_unref(sets);
    return next;
}

static void put_back(struct gtm_serials *s, struct batch *batch, const char *name,
                     const struct zone *zone)
{
    const struct dns_frozen *held = zone->held;
    struct dns_frozen *again = dns_frozen_new(held->version + (zone->stored == STORED_OTHER),
                                              held->layout, held->print, held->sets);
    if (again)
        add_write(s, batch, name, again);
    dns_frozen_unref(again);
    s->puts_back = true;
}

/* Nodes with different configurations must not take turns, so only the leader's names count. */
static bool may_write(enum duty duty, const struct zone *zone, const struct dns_frozen *next,
                      uint64_t now_ms)
{
    return duty >= (next->layout == zone->held->layout ? DUTY_SAME_NAMES : DUTY_ALL) &&
           serials__may_replace(&zone->pace, zone->held, next, now_ms);
}

/* Returns true if the zone needs nothing until the view or the store changes. */
static bool look_at(struct gtm_serials *s, size_t z, enum duty duty, struct batch *batch)
{
    const struct gtm_zone_conf *conf = &s->host->now->intent->zones[z];
    struct zone *zone = gtm_map_get(s->zones, conf->name);
    uint64_t now_ms = gtm_mono_ms(s->host->clock);
    if (!gtm_zone_serial_is_ours(conf) ||
        (!zone && !(conf->secondaries_follow && conf->names_count)) ||
        gtm_compiled_placeholder(s->host->now->compiled, z)) {
        if (zone)
            zone->differs_ms = 0;
        return true;
    }
    if (!zone && gtm_map_count(s->zones) >= ZONES_MAX) {
        if (!s->full)
            gtm_log(GTM_LOG_WARN, "zone",
                    "too many zones have secondaries_follow, so it has no effect in this zone and "
                    "in later ones",
                    gtm_kv_str("zone", conf->name), gtm_kv_int("limit", ZONES_MAX));
        s->full = true;
        return true;
    }
    zone = zone ? zone : add_zone(s, conf->name);
    struct dns_frozen *next = zone ? next_version(s, z, zone->held) : NULL;
    if (!next)
        return false;
    bool differs = !same(next, zone->held);
    zone->differs_ms = !differs ? 0 : zone->differs_ms ? zone->differs_ms : now_ms;
    if (zone->stored != STORED_SAME)
        put_back(s, batch, conf->name, zone);
    else if (differs && may_write(duty, zone, next, now_ms))
        add_write(s, batch, conf->name, next);
    dns_frozen_unref(next);
    return !differs && zone->stored == STORED_SAME;
}

static void look(struct gtm_serials *s, enum duty duty)
{
    struct batch batch = {0};
    s->looked_ms = gtm_mono_ms(s->host->clock);
    s->looked_view = gtm_publisher_revision(s->opts.publisher);
    s->unsettled = s->puts_back = s->more = false;
    for (size_t z = 0; z < s->host->now->intent->zones_count && !s->more; z++) {
        s->unsettled |= !look_at(s, z, duty, &batch);
        s->more = batch.count == BATCH_ZONES || batch.bytes >= BATCH_BYTES;
    }
    commit(s, &batch);
}

static void show(struct gtm_serials *s)
{
    struct gtm_error err = {0};
    gtm_publisher_freezes(s->opts.publisher, held_of, s);
    s->unshown = gtm_publisher_show(s->opts.publisher, &err) != GTM_OK;
    gtm_signer_flipped(s->opts.signer);
}

static void on_timer(void *self)
{
    struct gtm_serials *s = self;
    const struct gtm_host *host = s->host;
    if (!host->serves(host->ctx) || !host->now->compiled)
        return;
    if (s->unshown)
        show(s);
    if (gtm_map_count(s->zones))
        gtm_notifier_zones(s->opts.notifier);
    if (!s->unsettled && s->looked_view == gtm_publisher_revision(s->opts.publisher))
        return;
    bool merges = s->opts.cluster && gtm_cluster_mode(s->opts.cluster) == POLICY_ROLE_MERGE;
    enum duty duty = host->lead.valid(host->lead.ctx, 0) ? DUTY_ALL
                     : merges                            ? DUTY_SAME_NAMES
                                                         : DUTY_NONE;
    uint64_t now_ms = gtm_mono_ms(host->clock);
    uint64_t due_ms = s->looked_ms + (duty != DUTY_NONE || s->puts_back ? LOOK_MS : LOOK_OTHER_MS);
    if (s->looked_ms && now_ms < due_ms)
        gtm_timer_soon(s->timer, due_ms - now_ms);
    else if (!gtm_docs_busy(&s->docs, NULL))
        look(s, duty);
}

void gtm_serials_flipped(struct gtm_serials *s)
{
    if (s && s->timer)
        gtm_timer_soon(s->timer, 0);
}

/* --- the module --- */

static void second(void *self)
{
    gtm_serials_flipped(self);
}

/* A version can come before the configuration that it was made of. Secondaries that were refused
 * meanwhile would not ask again before their retry time. */
static void installed(void *self)
{
    struct gtm_serials *s = self;
    const struct gtm_intent *intent = s->host->now->intent;
    for (size_t z = 0; z < intent->zones_count; z++) {
        struct zone *zone = gtm_map_get(s->zones, intent->zones[z].name);
        if (!zone || gtm_compiled_placeholder(s->host->now->compiled, z))
            continue;
        uint64_t layout = gtm_compiled_layout(s->host->now->compiled, z);
        if (layout != zone->layout && layout == zone->held->layout)
            (void)gtm_notifier_tell(s->opts.notifier, z);
        zone->layout = layout;
    }
    s->looked_ms = 0;
}

static void add_stale(const struct gtm_serials *s, size_t z, const struct zone *zone,
                      const char *subject, struct gtm_problem_list *list)
{
    uint64_t now_ms = gtm_mono_ms(s->host->clock);
    if (!zone->differs_ms || now_ms - zone->differs_ms < STALE_MS)
        return;
    bool refused = gtm_publisher_awaits_frozen(s->opts.publisher, z);
    if (!refused && zone->pace.full_ms > now_ms) /* versions do come: something flaps */
        return;
    const struct gtm_problem problem = {
        refused ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING, "ZoneTransfersStale", subject,
        s->host->in_cluster ? "make sure that etcd works, and that the leader serves the zone with "
                              "this node's configuration; see gtmctl node list"
                            : "look for errors of the module zone in the log of gtmd",
        list->now_ms - (int64_t)(now_ms - zone->differs_ms)};
    gtm_problem_add(list, &problem, "%s",
                    refused ? "this node refuses transfers of the zone, because no serial has "
                              "been stored for its dynamic names"
                            : "secondaries keep older answers for the dynamic names than this "
                              "node gives, because no new serial has been stored");
}

static void problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_serials *s = self;
    const struct gtm_in_force *now = s->host->now;
    char subject[DNS_NAME_TEXT_MAX + 8];
    for (size_t z = 0; now->compiled && z < now->intent->zones_count; z++) {
        const struct zone *zone = gtm_map_get(s->zones, now->intent->zones[z].name);
        if (!zone || !gtm_zone_serial_is_ours(&now->intent->zones[z]))
            continue;
        snprintf(subject, sizeof(subject), "zone/%s", now->intent->zones[z].name);
        add_stale(s, z, zone, subject, list);
    }
}

static void stop(void *self)
{
    struct gtm_serials *s = self;
    gtm_docs_close(&s->docs);
    gtm_store_unwatch(s->host->store, s->watch);
    gtm_timer_free(s->timer);
    s->watch = NULL;
    s->timer = NULL;
}

static void free_all(void *self)
{
    struct gtm_serials *s = self;
    gtm_publisher_freezes(s->opts.publisher, NULL, NULL);
    gtm_map_free(s->zones, free_zone);
    gtm_free(s);
}

const struct gtm_module gtm_serials_module = {.second = second,
                                              .installed = installed,
                                              .problems_own = problems_own,
                                              .stop = stop,
                                              .free = free_all};

struct gtm_serials *gtm_serials_new(const struct gtm_host *host,
                                    const struct gtm_serials_opts *opts)
{
    struct gtm_serials *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return NULL;
    *s = (struct gtm_serials){.host = host,
                              .opts = *opts,
                              .docs = {.store = host->store, .module = "zone"},
                              .watch = gtm_store_watch(host->store, SERIALS__PREFIX, on_stored, s),
                              .timer = gtm_timer_new(host->loop, on_timer, s),
                              .zones = gtm_map_new()};
    if (!s->watch || !s->timer || !s->zones ||
        gtm_store_list(host->store, SERIALS__PREFIX, load_stored, s) != GTM_OK) {
        stop(s);
        free_all(s);
        return NULL;
    }
    gtm_publisher_freezes(opts->publisher, held_of, s);
    return s;
}
