/* SPDX-License-Identifier: Apache-2.0
 *
 * Which zone is looked at when, and the threads that do it. See parents.h.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/zones/parents/parents_int.h"

#include <string.h>

#define EVERY_MS         UINT64_C(3600000)
#define TROUBLE_FIRST_MS 2000
#define TROUBLE_MOST_MS  300000
#define ASKED_LEAST_MS   1000
#define ASKED_A_SECOND   5 /* all zones may roll at once, and a look is dozens of questions */
#define ROUTINE_MAX      4 /* of the looks at one time; the others are for who asks */
#define COLLECT_MS       50
#define JUDGED_A_SECOND  200

static uint64_t now_ms(const struct gtm_parents *p)
{
    return gtm_mono_ms(p->host->clock);
}

static void zone_free(void *arg)
{
    struct parents__zone *zone = arg;

    dns_parent_finding_free(zone->finding);
    gtm_free(zone->failure);
    gtm_free(zone->breaks);
    gtm_free(zone->delegation.detail);
    gtm_free(zone->own_ds.detail);
    gtm_free(zone->own_delegation.detail);
    gtm_free(zone->server.detail);
    dns_servers_free(zone->servers);
    gtm_free(zone);
}

/* NULL: out of memory. */
static struct parents__zone *zone_of(struct gtm_parents *p, const char *name)
{
    struct parents__zone *zone = gtm_map_get(p->zones, name);
    size_t bytes = strlen(name) + 1;

    if (zone || !(zone = gtm_calloc(1, sizeof *zone + bytes)))
        return zone;
    zone->name = memcpy(zone + 1, name, bytes);
    zone->due_ms = now_ms(p);
    if (gtm_map_put(p->zones, name, zone, NULL) == 0)
        return zone;
    gtm_free(zone);
    return NULL;
}

static bool leads_here(const struct parents__look *look)
{
    struct gtm_buf why = {0};
    bool here = look->finding &&
                dns_parent_delegation(look->finding, look->text, &why) < DNS_DELEGATION_ELSEWHERE;

    gtm_buf_fini(&why);
    return here;
}

static void *look_main(void *arg)
{
    struct parents__look *look = arg;
    const struct dns_parent_ask ask = {.zone = look->name,
                                       .resolver = look->resolver.addr_len ? &look->resolver : NULL,
                                       .stop = &look->stop};

    pthread_setname_np(pthread_self(), "gtm-parent");
    look->finding = ask.resolver ? dns_parent_look(&ask, &look->err) : NULL;
    if (look->text && (look->servers_wanted || leads_here(look)))
        look->servers = dns_servers_ask(&ask, look->text, look->finding);
    atomic_store(&look->done, true);
    return NULL;
}

static void since(const struct gtm_parents *p, int64_t *since_ms, bool is_so)
{
    if (!is_so)
        *since_ms = 0;
    else if (!*since_ms)
        *since_ms = gtm_wall_ms(p->host->clock);
}

static void judge_by_name(const struct gtm_parents *p, struct parents__zone *zone)
{
    const struct gtm_intent *intent = p->host->now->intent;
    int at = zone->configured ? gtm_intent_zone(intent, zone->name) : -1;

    if (at < 0)
        return;
    parents__judge(p, &intent->zones[at], zone);
    parents__judge_servers(p, &intent->zones[at], zone);
}

static void take_result(struct gtm_parents *p, struct parents__look *look)
{
    struct parents__zone *zone = look->zone;

    look->zone = NULL;
    zone->looking = false;
    dns_zone_unref(look->text);
    if (look->servers || look->finding) {
        dns_servers_free(zone->servers);
        zone->servers = look->servers;
        zone->servers_ms = zone->began_ms;
    }
    if (!p->resolver.addr_len)
        return;
    gtm_free(zone->failure);
    zone->failure = look->finding ? NULL : gtm_strdup(look->err.text);
    if (look->finding) {
        dns_parent_finding_free(zone->finding);
        zone->finding = look->finding;
        zone->found_ms = zone->began_ms;
        zone->found_by = zone->looks;
        since(p, &zone->differ_since_ms, !zone->finding->agree);
    }
    since(p, &zone->silent_since_ms, !look->finding || !look->finding->all_answered);
    judge_by_name(p, zone);
    bool troubled = parents__troubled(zone);

    if (zone->due_ms == UINT64_MAX) /* else something has changed meanwhile */
        zone->due_ms = now_ms(p) + (troubled ? gtm_backoff_ms(TROUBLE_FIRST_MS, TROUBLE_MOST_MS,
                                                              zone->troubles, gtm_chance())
                                             : gtm_jitter_ms(EVERY_MS, gtm_chance()));
    zone->troubles = troubled ? zone->troubles + 1 : 0;
}

static void begin(struct gtm_parents *p, struct parents__look *look, struct parents__zone *zone)
{
    struct dns_zone *text = parents__text(p, zone->name);
    size_t len = 0;

    *look = (struct parents__look){.zone = zone,
                                   .resolver = p->resolver,
                                   .text = text ? dns_zone_ref(text) : NULL,
                                   .servers_wanted = zone->servers_wanted};
    zone->servers_wanted = false;
    zone->looking = true;
    zone->asked = false;
    zone->looks++;
    zone->began_ms = now_ms(p);
    zone->due_ms = UINT64_MAX;
    int rc = dns_name_parse(zone->name, strlen(zone->name), NULL, look->name, &len, &look->err);

    if (rc == 0 && gtm_thread_start(&look->thread, look_main, look) != 0)
        rc = gtm_error_set(&look->err, GTM_ELIMIT, "no thread can be started for the look");
    if (rc != 0)
        take_result(p, look);
    else
        gtm_timer_soon(p->timer, COLLECT_MS);
}

/* The zone that has waited longest, of those that were asked for or of those that are due. */
static struct parents__zone *next_zone(const struct gtm_parents *p, bool asked)
{
    struct parents__zone *best = NULL;
    uint64_t best_ms = now_ms(p) + 1;
    const char *name = NULL;
    void *value = NULL;

    for (size_t it = 0; gtm_map_next(p->zones, &it, &name, &value);) {
        struct parents__zone *zone = value;
        uint64_t at_ms = asked ? zone->asked_ms : zone->due_ms;

        if (!zone->looking && (asked ? zone->asked : zone->configured) && at_ms < best_ms) {
            best = zone;
            best_ms = at_ms;
        }
    }
    return best;
}

static void begin_next(struct gtm_parents *p, bool asked)
{
    for (size_t i = 0; i < (asked ? PARENTS_LOOKS_MAX : ROUTINE_MAX); i++) {
        if (p->looks[i].zone)
            continue;
        struct parents__zone *zone =
            asked && p->asked_begun >= ASKED_A_SECOND ? NULL : next_zone(p, asked);

        if (zone)
            begin(p, &p->looks[i], zone);
        if (!zone || !asked)
            return;
        p->asked_begun++;
    }
}

static void on_timer(void *arg)
{
    struct gtm_parents *p = arg;

    for (size_t i = 0; i < PARENTS_LOOKS_MAX; i++) {
        struct parents__look *look = &p->looks[i];
        const struct parents__zone *zone = look->zone;

        if (zone && !atomic_load(&look->done)) {
            gtm_timer_soon(p->timer, COLLECT_MS);
        } else if (zone) {
            pthread_join(look->thread, NULL);
            take_result(p, look);
            if (p->opts.looked)
                p->opts.looked(p->opts.ctx, zone->name);
        }
    }
    begin_next(p, true);
}

/* Ends all looks, and forgets all that was found. */
static void forget(struct gtm_parents *p)
{
    const char *name = NULL;
    void *value = NULL;

    for (size_t i = 0; i < PARENTS_LOOKS_MAX; i++)
        atomic_store(&p->looks[i].stop, true);
    for (size_t i = 0; i < PARENTS_LOOKS_MAX; i++)
        if (p->looks[i].zone) {
            pthread_join(p->looks[i].thread, NULL);
            dns_parent_finding_free(p->looks[i].finding);
            dns_servers_free(p->looks[i].servers);
            dns_zone_unref(p->looks[i].text);
            p->looks[i].zone = NULL;
        }
    for (size_t it = 0; gtm_map_next(p->zones, &it, &name, &value);)
        zone_free(gtm_map_remove(p->zones, name));
}

static void list_zones(struct gtm_parents *p)
{
    const struct gtm_intent *intent = p->host->now->intent;
    const char *name = NULL;
    void *value = NULL;

    for (size_t it = 0; gtm_map_next(p->zones, &it, &name, &value);)
        ((struct parents__zone *)value)->configured = false;
    p->listed = true;
    for (size_t i = 0; intent && i < intent->zones_count; i++) {
        if (!intent->zones[i].name[0]) /* the root has no parent */
            continue;
        if (!p->resolver.addr_len && !parents__above(p, intent->zones[i].name))
            continue;
        struct parents__zone *zone = zone_of(p, intent->zones[i].name);

        p->listed &= zone != NULL;
        if (!zone)
            continue;
        zone->configured = true;
        if (parents__troubled(zone) || zone->delegation.detail || zone->server.detail)
            zone->due_ms = 0;
    }
    for (size_t it = 0; gtm_map_next(p->zones, &it, &name, &value);) {
        const struct parents__zone *zone = value;

        if (!zone->configured && !zone->looking && !zone->asked &&
            (!zone->asked_ms || now_ms(p) - zone->asked_ms > EVERY_MS))
            zone_free(gtm_map_remove(p->zones, name));
    }
}

static void on_installed(void *self)
{
    struct gtm_parents *p = self;
    struct gtm_listen resolver = {0};

    const char *text = p->host->now->node->dns.parent_check;

    if (text && gtm_resolver_parse(text, &resolver, NULL) != 0) /* the node file is checked by it */
        resolver = (struct gtm_listen){0};
    if (strcmp(resolver.text, p->resolver.text) != 0) /* another one may see another tree */
        forget(p);
    p->resolver = resolver;
    list_zones(p);
}

static void on_second(void *self)
{
    struct gtm_parents *p = self;
    if (!p->host->now->intent)
        return;
    const struct gtm_intent *intent = p->host->now->intent;

    if (!p->listed)
        list_zones(p);
    for (size_t i = 0; i < intent->zones_count && i < JUDGED_A_SECOND; i++) {
        const struct gtm_zone_conf *conf = &intent->zones[p->next_judged++ % intent->zones_count];
        struct parents__zone *zone = gtm_map_get(p->zones, conf->name);

        if (zone)
            parents__judge(p, conf, zone);
    }
    p->asked_begun = 0;
    if (p->resolver.addr_len)
        begin_next(p, false);
    begin_next(p, true);
}

static void destroy(void *self)
{
    struct gtm_parents *p = self;
    if (p->zones)
        forget(p);
    gtm_map_free(p->zones, NULL);
    gtm_timer_free(p->timer);
    gtm_free(p);
}

struct gtm_parents_seen gtm_parents_seen(const struct gtm_parents *p, const char *name)
{
    const struct parents__zone *zone = p ? gtm_map_get(p->zones, name) : NULL;

    if (!zone)
        return (struct gtm_parents_seen){.watches = p && p->resolver.addr_len};
    return (struct gtm_parents_seen){p->resolver.addr_len > 0, zone->finding,
                                     zone->finding ? now_ms(p) - zone->found_ms : 0, zone->failure};
}

static void ask_for(struct gtm_parents *p, struct parents__zone *zone, uint64_t max_age_ms)
{
    if (!zone || zone->asked)
        return;
    uint64_t age_ms = now_ms(p) - zone->began_ms;

    if (zone->looks && (age_ms < max_age_ms || age_ms < ASKED_LEAST_MS))
        return;
    zone->asked = true;
    zone->asked_ms = now_ms(p);
    gtm_timer_soon(p->timer, 0);
}

void gtm_parents_look(struct gtm_parents *p, const char *name, uint64_t max_age_ms)
{
    if (p && p->resolver.addr_len)
        ask_for(p, zone_of(p, name), max_age_ms);
}

void gtm_parents_look_at_servers(struct gtm_parents *p, const char *name, uint64_t max_age_ms)
{
    struct parents__zone *zone = gtm_parents_servers(p, name).asks ? zone_of(p, name) : NULL;

    if (!zone)
        return;
    zone->servers_wanted = true;
    ask_for(p, zone, max_age_ms);
}

struct gtm_parents *gtm_parents_new(const struct gtm_host *host,
                                    const struct gtm_parents_opts *opts)
{
    struct gtm_parents *p = gtm_calloc(1, sizeof *p);

    if (!p)
        return NULL;
    p->host = host;
    p->opts = *opts;
    p->zones = gtm_map_new();
    p->timer = gtm_timer_new(host->loop, on_timer, p);
    if (p->zones && p->timer) {
        on_installed(p);
        return p;
    }
    destroy(p);
    return NULL;
}

const struct gtm_module gtm_parents_module = {
    .second = on_second,
    .installed = on_installed,
    .problems_own = parents__problems_own,
    .stop = destroy,
};
