/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens, updates and merges recovery results. See recovery_result.h.
 */
#include "policies/capacity/receipt.h"

#include "gtm/model/capacity.h"
#include "policies/capacity/demand.h"
#include "policies/capacity/loss_table_int.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define FULL         1.005  /* less is shown as 100 % */
#define UNWRITTEN_MS 600000 /* how long an ended result waits for a leader to write it */

int64_t policy_room_ms(const struct gtm_intent *intent, enum policy_room room)
{
    return room == POLICY_HOT    ? 0
           : room == POLICY_WARM ? (int64_t)intent->capacity.warm_ms
                                 : (int64_t)intent->capacity.burst_ms;
}

/* ---- the list ---- */

/* Nodes see a loss begin and end at slightly different times: the same one overlaps. */
static int index_of(const struct policy_receipts *list, const struct policy_receipt *r)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct policy_receipt *o = &list->all[i];
        if (strcmp(o->pool, r->pool) == 0 && strcmp(o->region, r->region) == 0 &&
            (!o->ended || r->began_ms <= o->seen_ms) && (!r->ended || o->began_ms <= r->seen_ms))
            return (int)i;
    }
    return -1;
}

static void drop(struct policy_receipts *list, size_t i)
{
    list->count--;
    memmove(&list->all[i], &list->all[i + 1], (list->count - i) * sizeof(list->all[0]));
}

static void insert(struct policy_receipts *list, const struct policy_receipt *r)
{
    size_t at = 0;
    if (list->count == POLICY_RECEIPTS_MAX) {
        size_t oldest = list->count - 1;
        while (oldest > 0 && !list->all[oldest].ended)
            oldest--;
        drop(list, list->all[oldest].ended ? oldest : list->count - 1);
    }
    while (at < list->count && list->all[at].began_ms >= r->began_ms)
        at++;
    memmove(&list->all[at + 1], &list->all[at], (list->count++ - at) * sizeof(*r));
    list->all[at] = *r;
}

bool policy_receipts_join(struct policy_receipts *written, const struct policy_receipts *own)
{
    bool news = false;
    for (size_t i = own->count; i-- > 0;) {
        int at = index_of(written, &own->all[i]);
        if (at >= 0 && written->all[at].ended)
            continue;
        news |= at < 0 || own->all[i].ended;
        if (at < 0)
            insert(written, &own->all[i]);
        else
            written->all[at] = own->all[i];
    }
    return news;
}

/* The written result gives the start, kind and objective. Of two measurements the worse counts. */
static void agree(struct policy_receipt *own, const struct policy_receipt *written)
{
    if (own->kept.lacked_ms > 0)
        own->kept.lacked_ms += own->began_ms - written->began_ms;
    own->began_ms = written->began_ms;
    own->kind = written->kind;
    own->promised = written->promised;
    if (written->kept.utilisation > own->kept.utilisation) {
        own->kept.utilisation = written->kept.utilisation;
        memcpy(own->kept.fullest, written->kept.fullest, sizeof(own->kept.fullest));
    }
    if (written->kept.over_ms > own->kept.over_ms)
        own->kept.over_ms = written->kept.over_ms;
    if (written->kept.lacked_ms > own->kept.lacked_ms)
        own->kept.lacked_ms = written->kept.lacked_ms;
    if (own->kept.turned_away >= 0)
        own->kept.turned_away = fmax(own->kept.turned_away, written->kept.turned_away);
}

static void take_up(struct policy_receipts *own, const struct policy_receipts *written,
                    int64_t now_ms)
{
    bool taken[POLICY_RECEIPTS_MAX] = {false};
    for (size_t i = own->count; i-- > 0;) {
        struct policy_receipt *r = &own->all[i];
        int at = index_of(written, r);
        if (at >= 0 && taken[at] && !written->all[at].ended)
            continue; /* a later loss, while the end of the first is not written yet */
        if (at >= 0)
            taken[at] = true;
        if (at >= 0 ? written->all[at].ended : r->ended && now_ms - r->seen_ms > UNWRITTEN_MS)
            drop(own, i);
        else if (at >= 0)
            agree(r, &written->all[at]);
    }
    for (size_t i = 0; i < written->count; i++)
        if (!written->all[i].ended && index_of(own, &written->all[i]) < 0)
            insert(own, &written->all[i]);
}

/* ---- a region of a service ---- */

struct place {
    const struct policy_service *service; /* NULL: the survey has no such place */
    size_t index, pool;
    int region;
    bool gone;
};

static struct place find(const struct policy_survey *survey, const char *pool, const char *region)
{
    int p = survey ? gtm_intent_pool(survey->intent, pool) : -1;
    struct place place = {.region = survey ? gtm_intent_region(survey->intent, region) : -1};
    if (p < 0 || place.region < 0 || survey->all->of_pool[p] < 0)
        return place;
    place.index = (size_t)survey->all->of_pool[p];
    const struct policy_service *s = &survey->all->services[place.index];
    place.gone = true;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        /* A backup in the region does not make it available to its users. */
        if (site->region != place.region || site->pull <= 0)
            continue;
        place.service = s;
        place.pool = site->pool;
        place.gone &= !site->serves || site->least_shed >= GTM_SHARE_FULL;
    }
    return place;
}

/* ---- opening ---- */

static void promise(struct policy_receipt *r, const struct policy_survey *before,
                    const struct policy_loss_row *row)
{
    const struct policy_service *s = &before->all->services[row->service];
    bool known = row->fit[POLICY_HOT] != POLICY_FIT_UNKNOWN && row->fullest >= 0;
    r->promised.survive = gtm_intent_survives(before->intent);
    r->promised.fit = policy_row_covered(row);
    r->promised.room = -1;
    for (int room = POLICY_ROOMS - 1; room >= 0; room--)
        r->promised.room = row->fit[room] == POLICY_FITS ? room : r->promised.room;
    r->promised.within_ms =
        r->promised.room < 0 ? -1
                             : policy_room_ms(before->intent, (enum policy_room)r->promised.room);
    r->promised.utilisation = known ? row->level[POLICY_HOT] : -1;
    snprintf(r->promised.fullest, sizeof(r->promised.fullest), "%s",
             known ? before->intent->regions[s->sites[row->fullest].region].name : "");
}

/* Returns whether r may open. At the limit, it can only displace a result that began in the same
 * step and has a lower predicted utilisation. */
static bool make_way(struct policy_receipts *own, const struct policy_receipt *r)
{
    size_t open = 0, emptiest = own->count;
    double least = r->promised.utilisation;
    for (size_t i = 0; i < own->count; i++) {
        open += !own->all[i].ended;
        if (own->all[i].began_ms == r->began_ms && own->all[i].promised.utilisation < least) {
            least = own->all[i].promised.utilisation;
            emptiest = i;
        }
    }
    if (open < POLICY_RECEIPTS_OPEN_MAX)
        return true;
    if (emptiest == own->count)
        return false;
    drop(own, emptiest);
    return true;
}

static bool was_heard(const struct place *was)
{
    for (size_t i = 0; i < was->service->sites_count; i++)
        if (was->service->sites[i].region == was->region && was->service->sites[i].demand > 0)
            return true;
    return false;
}

static void open_new(struct policy_receipts *own, const struct policy_receipts *written,
                     const struct policy_receipt_look *look)
{
    const struct policy_survey *before = look->before;
    for (size_t i = 0; i < before->losses_count; i++) {
        const struct policy_loss_row *row = &before->losses[i];
        if (before->intent == look->now->intent &&
            policy_service_whole(&look->now->all->services[row->service]))
            continue;
        const char *pool = before->intent->pools[before->all->first_pool[row->service]].name;
        const char *region = before->intent->regions[row->region].name;
        struct place is = find(look->now, pool, region), was = find(before, pool, region);
        if (!is.service || !is.gone || !was.service || was.gone || !(look->sure || was_heard(&was)))
            continue;
        struct policy_receipt r = {.began_ms = look->now_ms,
                                   .seen_ms = look->now_ms,
                                   .kept = {.utilisation = -1, .lacked_ms = -1}};
        snprintf(r.pool, sizeof(r.pool), "%s", pool);
        snprintf(r.region, sizeof(r.region), "%s", region);
        promise(&r, before, row);
        int at = index_of(written, &r); /* one that is open there is in `own`, too */
        if (index_of(own, &r) >= 0 || (at >= 0 && written->all[at].ended) || !make_way(own, &r))
            continue;
        r.kind = look->kind_of(look->ctx, is.pool, (size_t)is.region);
        insert(own, &r);
    }
}

/* ---- watching ---- */

/* Requests a second; negative: unknown. */
static double turned_away(const struct policy_receipt_look *look, const struct place *at)
{
    const struct policy_figures *figures = policy_figures_of(look->now, at->index);
    double sum = 0;
    for (size_t c = 0; c < at->service->crowds_count; c++) {
        const struct policy_crowd *crowd = &at->service->crowds[c];
        double demand = at->service->sites[crowd->site[0]].demand;
        if (!crowd->tier || !look->away[crowd->tier - 1])
            continue;
        if (demand < 0 || figures[crowd->site[0]].capacity_from == POLICY_CAPACITY_ALIKE)
            return -1;
        sum += demand * crowd->share * look->away[crowd->tier - 1] / GTM_SHARE_FULL;
    }
    return sum;
}

struct survivors {
    bool any, all_known, over;
    int64_t lag_ms;
};

static struct survivors note_fullest(struct policy_receipt *r, const struct policy_survey *now,
                                     const struct place *at)
{
    const struct policy_figures *f = policy_figures_of(now, at->index);
    struct survivors seen = {.all_known = true};
    for (size_t i = 0; i < at->service->sites_count; i++) {
        const struct policy_site *site = &at->service->sites[i];
        seen.lag_ms =
            (int64_t)fmax((double)seen.lag_ms, fmin((double)f[i].lag_ms, POLICY_LAG_MAX_MS));
        if (!site->serves || site->region == at->region)
            continue;
        double full = f[i].demand_is == POLICY_DEMAND_SILENT
                          ? -1
                          : policy__utilisation(f[i].load, site->capacity[POLICY_HOT]);
        seen.any = true;
        seen.all_known &= full >= 0 || site->pull <= 0;
        seen.over |= full >= FULL;
        if (full <= r->kept.utilisation)
            continue;
        r->kept.utilisation = full;
        snprintf(r->kept.fullest, sizeof(r->kept.fullest), "%s",
                 now->intent->regions[site->region].name);
    }
    return seen;
}

/* Users come late, so a site that is not full yet proves nothing. This asks whether the running
 * capacity would carry them all. */
static enum policy_fit room_now(const struct policy_receipt *r, const struct policy_survey *worked)
{
    struct place at = find(worked, r->pool, r->region);
    return at.service && at.gone ? worked->present[at.index].fit[POLICY_HOT] : POLICY_FIT_UNKNOWN;
}

static void watch(struct policy_receipt *r, const struct policy_receipt_look *look)
{
    struct place at = find(look->now, r->pool, r->region);
    int64_t span_ms = look->now_ms > r->seen_ms ? look->now_ms - r->seen_ms : 0;
    r->seen_ms += span_ms;
    if (span_ms > POLICY_RECEIPT_GAP_MS) {
        r->unwatched_ms += span_ms;
        span_ms = 0;
    }
    r->ended = !look->now || !at.service || !at.gone;
    if (r->ended)
        return;
    int64_t age_ms = r->seen_ms - r->began_ms;
    struct survivors seen = note_fullest(r, look->now, &at);
    enum policy_fit room = room_now(r, look->worked);
    double away = turned_away(look, &at);
    r->unwatched_ms += seen.all_known ? 0 : span_ms;
    r->kept.over_ms += seen.over ? span_ms : 0;
    r->kept.turned_away = away < 0 || r->kept.turned_away < 0
                              ? -1
                              : r->kept.turned_away + away * (double)span_ms / 1000;
    r->kept.arrived |= age_ms >= seen.lag_ms && seen.all_known;
    if (seen.over || !seen.any || room == POLICY_SHORT) {
        r->kept.lacks = true;
        r->kept.lacked_ms = age_ms > 0 ? age_ms : 1;
    } else if (seen.all_known && room == POLICY_FITS) {
        r->kept.lacks = false;
        r->kept.lacked_ms = r->kept.lacked_ms < 0 ? 0 : r->kept.lacked_ms;
    }
    int64_t due_ms = seen.lag_ms + policy_room_ms(look->now->intent, POLICY_BURST);
    r->ended = age_ms >= due_ms + (r->kept.lacks ? POLICY_RECEIPT_MAX_MS : POLICY_RECEIPT_CALM_MS);
}

void policy_receipts_look(struct policy_receipts *own, const struct policy_receipts *written,
                          const struct policy_receipt_look *look)
{
    take_up(own, written, look->now_ms);
    if (look->before && look->now)
        open_new(own, written, look);
    for (size_t i = 0; i < own->count; i++)
        if (!own->all[i].ended)
            watch(&own->all[i], look);
}

enum policy_verdict policy_receipt_verdict(const struct policy_receipt *r)
{
    if (!r->ended)
        return POLICY_OPEN;
    if (!r->promised.survive || r->promised.fit == POLICY_SHORT)
        return POLICY_NOT_PROMISED;
    if (r->promised.fit == POLICY_FIT_UNKNOWN)
        return POLICY_VERDICT_UNKNOWN;
    if (r->kept.lacked_ms > r->promised.within_ms)
        return POLICY_BROKEN;
    /* A fifth may be missed: a restart, or the election that the loss itself has caused. */
    return r->kept.arrived && !r->kept.lacks && r->kept.lacked_ms >= 0 &&
                   r->unwatched_ms * 5 <= r->seen_ms - r->began_ms
               ? POLICY_KEPT
               : POLICY_VERDICT_UNKNOWN;
}
