/* SPDX-License-Identifier: Apache-2.0
 *
 * See observer.h.
 */
#include "gtm/traffic/verdicts/observer.h"

#include "gtm/base/assert.h"
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/turn.h"

#include <stdio.h>
#include <string.h>

#define OBJECTS_MAX    100u
#define BYTES_MAX      (1u << 20) /* of one commit */
#define FLIGHTS_MAX    4u
#define SMALL_BYTES    (16u << 10) /* with more than this under way, the next commit waits */
#define RETRY_MS       1000
#define COALESCE_MS    2
#define GATHER_PARTS   8 /* news waits for more news for one such part of a commit's time */
#define GATHER_MAX_MS  25
#define REFRESH_MS     60000
#define KEY_BYTES      (4 + 64 + GTM_NAME_MAX + 2)
#define PROMPT_DEFAULT 1000

/* What is known of one pool's object. */
struct written {
    bool dirty, there; /* there: the store may have it */
    uint64_t seq;
    uint64_t at_ms;   /* monotonic, of the last writing, or of finding that none was needed */
    int64_t revision; /* of the last writing; 0 = the store may have another */
    int64_t lease;    /* likewise */
    const struct flight *flight; /* the commit under way that has it, or NULL */
};

/* A commit under way: outlives an observer that is freed meanwhile. */
struct flight {
    struct gtm_observer *observer; /* NULL: gone */
    size_t bytes;
    uint64_t sent_ms; /* monotonic */
    struct flight *next;
};

struct gtm_observer {
    struct gtm_observer_opts opts;
    const struct gtm_clock *clock;
    char node[64], region[64];
    int64_t lease;
    uint64_t wrote_ms;       /* anything; monotonic */
    uint64_t commit_ms;      /* how long the last commit took */
    struct gtm_map *pools;   /* name → struct written */
    struct gtm_map *prompts; /* key of a target → monotonic time of the last prompt, as a number */
    struct gtm_timer *timer, *refresh;
    struct flight *flights;
    struct gtm_map *in_flight; /* names that the commits under way have */
    struct gtm_observer_info info;
};

static const struct gtm_intent *intent_of(const struct gtm_observer *observer)
{
    const struct gtm_facts *facts = gtm_state_facts(observer->opts.state);
    return facts ? facts->intent : NULL;
}

static struct written *written_of(struct gtm_observer *observer, const char *pool)
{
    return gtm_map_ensure(observer->pools, pool, sizeof(struct written));
}

/* A commit to a far etcd takes hundreds of milliseconds, which news of another pool must not wait
 * for. In a storm, waiting makes for fewer and fuller commits. */
static bool may_commit(const struct gtm_observer *observer)
{
    size_t count = 0, bytes = 0;
    for (const struct flight *flight = observer->flights; flight; flight = flight->next) {
        count++;
        bytes += flight->bytes;
    }
    return count < FLIGHTS_MAX && bytes <= SMALL_BYTES;
}

static void soon(struct gtm_observer *observer, uint64_t wait_ms)
{
    if (may_commit(observer))
        gtm_timer_soon(observer->timer, wait_ms);
}

static void mark(struct gtm_observer *observer, const char *pool)
{
    struct written *w = written_of(observer, pool);
    if (!w) {
        gtm_log(GTM_LOG_ERROR, "observer", "out of memory: an observation waits for the next",
                gtm_kv_str("pool", pool));
        return;
    }
    if (!w->dirty)
        observer->info.waiting++;
    w->dirty = true;
}

/* --- writing --- */

struct batch {
    struct gtm_store_change changes[OBJECTS_MAX];
    char keys[OBJECTS_MAX][KEY_BYTES];
    struct gtm_buf texts[OBJECTS_MAX];
    size_t count, bytes;
    const struct flight *flight;
};

static void batch_free(struct batch *batch)
{
    for (size_t i = 0; batch && i < batch->count; i++)
        gtm_buf_fini(&batch->texts[i]);
    gtm_free(batch);
}

/* The pool's object as it must be now; nothing when nothing is known and nothing was written. */
static int print_pool(struct gtm_observer *observer, const char *name, struct written *w,
                      struct gtm_buf *ret)
{
    const struct gtm_intent *intent = intent_of(observer);
    int pool = intent ? gtm_intent_pool(intent, name) : -1;
    size_t known = 0;
    struct gtm_obs obs = {.at_ms = gtm_wall_ms(observer->clock)};
    if (pool < 0)
        return 0;
    snprintf(obs.region, sizeof(obs.region), "%s", observer->region);
    obs.slots = gtm_state_observations(observer->opts.state, (size_t)pool, &obs.count, &known);
    /* Rises over restarts, too. */
    w->seq = w->seq + 1 > (uint64_t)obs.at_ms ? w->seq + 1 : (uint64_t)obs.at_ms;
    obs.seq = w->seq;
    int rc = obs.slots && (known > 0 || w->there) ? gtm_obs_print(&obs, ret) : 0;
    gtm_free(obs.slots);
    return rc;
}

/* What did not change is not written again. But for one object a minute: a store that takes
 * nothing any more is only noticed by writing. */
static bool needless(const struct gtm_observer *observer, const struct batch *batch,
                     const struct written *w, const struct gtm_buf *text)
{
    struct gtm_store_entry entry;
    if (batch->count == 0 && !observer->flights &&
        gtm_mono_ms(observer->clock) >= observer->wrote_ms + REFRESH_MS)
        return false;
    return text->data && w->lease == observer->lease &&
           !gtm_store_get(observer->opts.store, batch->keys[batch->count], &entry) &&
           entry.revision == w->revision && gtm_obs_same(entry.value, text->data);
}

/* Adds the pool's object, or its end. */
/* lint: late — a key of this node's own, which goes with its session. */
static int batch_add(struct gtm_observer *observer, struct batch *batch, const char *name,
                     struct written *w)
{
    size_t i = batch->count;
    struct gtm_buf text = {0};
    int rc = print_pool(observer, name, w, &text);
    snprintf(batch->keys[i], KEY_BYTES, "obs/%s/%s", observer->node, name);
    if (rc || (!text.data && !w->there) || needless(observer, batch, w, &text)) {
        w->at_ms = gtm_mono_ms(observer->clock);
        gtm_buf_fini(&text);
        return rc;
    }
    if (gtm_map_put(observer->in_flight, name, w, NULL)) {
        gtm_buf_fini(&text);
        return GTM_ENOMEM;
    }
    w->flight = batch->flight;
    w->revision = 0;
    w->lease = observer->lease;
    batch->texts[i] = text;
    batch->changes[i] =
        (struct gtm_store_change){.kind = text.data ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                  .key = batch->keys[i],
                                  .value = text.data,
                                  .value_len = text.len,
                                  .expect = GTM_STORE_ANY,
                                  .leased = text.data != NULL};
    batch->bytes += text.len;
    batch->count++;
    return 0;
}

/* The commit did not come to pass: all of it waits again. */
static void put_back(struct gtm_observer *observer, const struct flight *flight)
{
    size_t it = 0;
    const char *name;
    void *value;
    while (gtm_map_next(observer->in_flight, &it, &name, &value)) {
        struct written *w = value;
        if (w->flight != flight)
            continue;
        w->flight = NULL;
        mark(observer, name);
        gtm_map_remove(observer->in_flight, name);
    }
    observer->info.failures++;
    soon(observer, gtm_jitter_ms(RETRY_MS, gtm_chance()));
}

static void settle(struct gtm_observer *observer, const struct flight *flight, int64_t revision)
{
    size_t it = 0;
    const char *name;
    void *value;
    const struct gtm_intent *intent = intent_of(observer);
    while (gtm_map_next(observer->in_flight, &it, &name, &value)) {
        struct written *w = value;
        if (w->flight != flight)
            continue;
        w->flight = NULL;
        w->there = intent && gtm_intent_pool(intent, name) >= 0;
        w->at_ms = observer->wrote_ms = gtm_mono_ms(observer->clock);
        w->revision = revision;
        if (!w->there && !w->dirty)
            gtm_free(gtm_map_remove(observer->pools, name));
        gtm_map_remove(observer->in_flight, name);
    }
    if (observer->info.waiting > 0)
        soon(observer, 0);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct flight *flight = arg;
    struct gtm_observer *observer = flight->observer;
    if (observer) {
        struct flight **at = &observer->flights;
        while (*at != flight)
            at = &(*at)->next;
        *at = flight->next;
        observer->commit_ms = gtm_mono_ms(observer->clock) - flight->sent_ms;
        if (result->code)
            put_back(observer, flight);
        else
            settle(observer, flight, result->revision);
    }
    gtm_free(flight);
}

/* True: it has stopped before the last pool. */
static bool collect(struct gtm_observer *observer, struct batch *batch)
{
    size_t it = 0;
    const char *name;
    void *value;
    struct gtm_turn turn = gtm_turn_begin(observer->clock);
    while (gtm_map_next(observer->pools, &it, &name, &value)) {
        struct written *w = value;
        if (!w->dirty || w->flight)
            continue;
        if (batch->count == OBJECTS_MAX || batch->bytes >= BYTES_MAX || !gtm_turn_step(&turn))
            return true;
        gtm_invariant(observer->info.waiting > 0, "pools that wait are counted");
        w->dirty = false;
        observer->info.waiting--;
        int rc = batch_add(observer, batch, name, w);
        if (rc)
            gtm_log(GTM_LOG_ERROR, "observer", "what is seen of a pool cannot be told",
                    gtm_kv_str("pool", name), gtm_kv_str("error", gtm_err_text(rc)));
    }
    return false;
}

static void on_timer(void *arg)
{
    struct gtm_observer *observer = arg;
    if (!may_commit(observer) || observer->info.waiting == 0 || observer->lease == 0)
        return;
    struct batch *batch = gtm_calloc(1, sizeof(*batch));
    struct flight *flight = gtm_calloc(1, sizeof(*flight));
    if (!batch || !flight) {
        gtm_free(batch);
        gtm_free(flight);
        soon(observer, gtm_jitter_ms(RETRY_MS, gtm_chance()));
        return;
    }
    batch->flight = flight;
    bool more = collect(observer, batch);
    if (batch->count > 0) {
        *flight = (struct flight){observer, batch->bytes, gtm_mono_ms(observer->clock),
                                  observer->flights};
        observer->info.commits++;
        observer->info.objects += batch->count;
        observer->info.bytes += batch->bytes;
        if (gtm_store_commit(observer->opts.store, batch->changes, batch->count, on_written,
                             flight))
            put_back(observer, flight);
        else
            observer->flights = flight;
    } else if (more) {
        soon(observer, 0);
    }
    if (observer->flights != flight)
        gtm_free(flight);
    batch_free(batch);
}

/* --- what others call --- */

/* The checks of one server in several pools fail some milliseconds apart. Told apart, they get two
 * verdicts, and the leader writes the second only when the first is committed. */
static uint64_t gather_ms(const struct gtm_observer *observer)
{
    uint64_t ms = observer->commit_ms / GATHER_PARTS;
    return ms < COALESCE_MS ? COALESCE_MS : ms > GATHER_MAX_MS ? GATHER_MAX_MS : ms;
}

void gtm_observer_touched(struct gtm_observer *observer, size_t pool)
{
    const struct gtm_intent *intent = intent_of(observer);
    if (!intent || pool >= intent->pools_count)
        return;
    mark(observer, intent->pools[pool].name);
    soon(observer, gather_ms(observer));
}

static void mark_all(struct gtm_observer *observer)
{
    const struct gtm_intent *intent = intent_of(observer);
    size_t it = 0;
    const char *name;
    void *value;
    for (size_t p = 0; intent && p < intent->pools_count; p++)
        mark(observer, intent->pools[p].name);
    while (gtm_map_next(observer->pools, &it, &name, &value))
        mark(observer, name); /* also those that are gone */
    soon(observer, COALESCE_MS);
}

void gtm_observer_session(struct gtm_observer *observer, int64_t lease)
{
    if (observer->lease == lease)
        return;
    observer->lease = lease;
    if (lease)
        mark_all(observer);
}

/* What an earlier run wrote. */
static int visit_left(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_observer *observer = arg;
    struct written *w =
        written_of(observer, entry->key + strlen("obs/") + strlen(observer->node) + 1);
    if (w)
        w->there = true;
    return 0;
}

void gtm_observer_intent(struct gtm_observer *observer)
{
    char prefix[KEY_BYTES];
    snprintf(prefix, sizeof(prefix), "obs/%s/", observer->node);
    if (gtm_store_list(observer->opts.store, prefix, visit_left, observer))
        gtm_log0(GTM_LOG_ERROR, "observer", "out of memory: old observations end with their lease");
    mark_all(observer);
}

void gtm_observer_seen(struct gtm_observer *observer, const char *key, enum gtm_health health)
{
    enum gtm_health own = GTM_HEALTH_UNKNOWN;
    unsigned interval_ms = PROMPT_DEFAULT;
    if (!observer->opts.check_now ||
        !gtm_state_observed(observer->opts.state, key, &own, &interval_ms) || own == health)
        return;
    uint64_t now = gtm_mono_ms(observer->clock) + 1;
    uint64_t last = (uint64_t)(uintptr_t)gtm_map_get(observer->prompts, key);
    if (last && now < last + interval_ms / 2)
        return;
    if (gtm_map_put(observer->prompts, key, (void *)(uintptr_t)now, NULL))
        return; /* its own schedule comes, too */
    observer->info.prompts++;
    observer->opts.check_now(observer->opts.ctx, key);
}

/* Prompts so old that they hold nothing back. */
static void forget_prompts(struct gtm_observer *observer, uint64_t now)
{
    size_t it = 0;
    const char *key;
    void *value;
    while (gtm_map_next(observer->prompts, &it, &key, &value))
        if ((uint64_t)(uintptr_t)value + REFRESH_MS < now)
            gtm_map_remove(observer->prompts, key);
}

/* Does the store still have what was written a minute ago? */
static void on_refresh(void *arg)
{
    struct gtm_observer *observer = arg;
    uint64_t now = gtm_mono_ms(observer->clock);
    bool silent = observer->info.waiting == 0 && observer->wrote_ms + REFRESH_MS <= now;
    size_t it = 0, most = OBJECTS_MAX;
    const char *name;
    void *value;
    while (most > 0 && gtm_map_next(observer->pools, &it, &name, &value)) {
        const struct written *w = value;
        if (w->dirty || !w->there || (w->at_ms + REFRESH_MS > now && !silent))
            continue;
        silent = false;
        mark(observer, name);
        most--;
    }
    forget_prompts(observer, now);
    if (observer->info.waiting > 0 && observer->lease)
        soon(observer, 0);
    gtm_timer_start(observer->refresh, RETRY_MS);
}

void gtm_observer_info(const struct gtm_observer *observer, struct gtm_observer_info *ret)
{
    *ret = observer->info;
}

bool gtm_observer_idle(const struct gtm_observer *observer)
{
    return observer->lease && !observer->flights && observer->info.waiting == 0;
}

bool gtm_observer_told(const struct gtm_observer *observer)
{
    return gtm_observer_idle(observer) && gtm_state_unheard(observer->opts.state) == 0;
}

struct gtm_observer *gtm_observer_new(const struct gtm_observer_opts *opts)
{
    struct gtm_observer *observer = gtm_calloc(1, sizeof(*observer));
    if (!observer)
        return NULL;
    observer->opts = *opts;
    observer->clock = opts->clock ? opts->clock : gtm_clock_system();
    snprintf(observer->node, sizeof(observer->node), "%s", opts->node);
    snprintf(observer->region, sizeof(observer->region), "%s", opts->region);
    observer->pools = gtm_map_new();
    observer->prompts = gtm_map_new();
    observer->in_flight = gtm_map_new();
    observer->timer = gtm_timer_new(opts->loop, on_timer, observer);
    observer->refresh = gtm_timer_new(opts->loop, on_refresh, observer);
    if (!observer->pools || !observer->prompts || !observer->in_flight || !observer->timer ||
        !observer->refresh) {
        gtm_observer_free(observer);
        return NULL;
    }
    gtm_timer_start(observer->refresh, RETRY_MS);
    return observer;
}

void gtm_observer_free(struct gtm_observer *observer)
{
    if (!observer)
        return;
    for (struct flight *flight = observer->flights; flight; flight = flight->next)
        flight->observer = NULL;
    gtm_timer_free(observer->timer);
    gtm_timer_free(observer->refresh);
    gtm_map_free(observer->pools, gtm_free);
    gtm_map_free(observer->prompts, NULL);
    gtm_map_free(observer->in_flight, NULL);
    gtm_free(observer);
}
