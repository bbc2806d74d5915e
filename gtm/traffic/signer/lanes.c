/* SPDX-License-Identifier: Apache-2.0
 *
 * What is done to zones while they are in force. Each lane takes a batch of the zones that are due
 * to a thread; what has happened to a zone meanwhile is found out when the batch comes back.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/traffic/signer/signer_int.h"
#include "policies/policy.h"

#include <stdlib.h>
#include <time.h>

#define BATCH_ZONES     256
#define BATCH_WEIGHT    20000 /* names: about a second */
#define WIDE_NAMES      5000
#define RENEW_EVERY_S   3600 /* in a large zone some signature is always due */
#define SAVE_FIRST_MS   1000
#define SAVE_DRAWN_MS   600000 /* they are few, and soon others */
#define SAVE_MOST_MS    60000
#define STOP_MS         300
#define STOP_SAVE_BYTES (16u << 20)

/* --- what is due --- */

static bool tables_differ(const struct signer__zone *zone)
{
    size_t count = gtm_compiled_slots(zone->stage->compiled, zone->index);
    bool same = zone->made.slots_count == count;
    for (size_t i = 0; same && i < count; i++)
        same = zone->made.slots[i] == gtm_publisher_slot(zone->stage->publisher, zone->index, i);
    return !same;
}

uint64_t gtm_signer_signed_up_to(const struct gtm_signer *signer)
{
    uint64_t least = UINT64_MAX;
    for (size_t z = 0; signer && z < signer->now.count; z++) {
        const struct signer__zone *zone = signer->now.zones[z];
        if (!zone || !zone->made.signed_ || !zone->made.keys)
            continue;
        if (dns_signed_info(zone->made.signed_)->missing_drawn)
            return 0;
        if (zone->made.revision < least && tables_differ(zone))
            least = zone->made.revision;
    }
    return least;
}

static void mark_pool(void *pools, unsigned pool)
{
    ((bool *)pools)[pool] = true;
}

void gtm_signer_lagging_pools(const struct gtm_signer *signer, const struct gtm_intent *intent,
                              bool *ret_pools)
{
    for (size_t z = 0; signer && z < intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &intent->zones[z];
        const struct signer__zone *zone = z < signer->now.count ? signer->now.zones[z] : NULL;
        if (!zone || !zone->made.signed_ || !zone->made.keys ||
            !(dns_signed_info(zone->made.signed_)->missing_drawn || tables_differ(zone)))
            continue;
        for (size_t n = 0; n < conf->names_count; n++)
            if (conf->names[n].has_policy)
                policy_pools(intent, conf->names[n].policy, mark_pool, ret_pools);
    }
}

static bool renewal_due(const struct gtm_signer *signer, const struct signer__zone *zone)
{
    const struct dns_signed_info *info = dns_signed_info(zone->made.signed_);
    int64_t now_s = signer->trust.now_s;
    return info->renew_s && now_s >= info->renew_s &&
           llabs(now_s - zone->renewed_s) >= RENEW_EVERY_S &&
           gtm_trust_renews(&signer->trust, info->first_end_s);
}

/* Has it another serial by now, or may it get the keys of other signers at last? */
static bool chain_due(const struct gtm_signer *signer, const struct signer__zone *zone)
{
    const struct gtm_zone_conf *conf = signer__conf(zone);
    if (!zone->made.keys || !zone->made.signed_)
        return false;
    if (conf->dnssec.other_signers_count && !zone->made.others)
        return true;
    if (dns_chain_info(dns_signed_chain(zone->made.signed_))->frozen !=
        signer__frozen(signer, conf, zone->recipe))
        return true;
    uint32_t today = signer__serial_add(conf, zone->made.keys, signer->trust.now_s);
    if (!today || signer->lent)
        return today != zone->made.serial_add;
    return today > zone->made.serial_add ||
           gtm_trust_judge(&signer->trust, dns_signed_info(zone->made.signed_)->newest_s) ==
               GTM_TRUST_ANEW;
}

/* Is there more to do to the whole zone than to renew it? */
static bool is_awaited(const struct gtm_signer *signer, const struct signer__zone *zone)
{
    const struct dns_signed_info *info =
        zone->made.signed_ ? dns_signed_info(zone->made.signed_) : NULL;
    return zone->steps || zone->fault.text || chain_due(signer, zone) ||
           (info && (signer__lent_print(signer, zone) != zone->lent_print || info->missing ||
                     gtm_trust_judge(&signer->trust, info->newest_s) == GTM_TRUST_ANEW));
}

static bool text_due(const struct signer__zone *zone)
{
    return !zone->accepted && !dns_signed_info(zone->made.signed_)->missing;
}

static bool is_due(const struct gtm_signer *signer, const struct signer__zone *zone,
                   enum signer__lane_kind kind, uint64_t mono_ms)
{
    const struct dns_signed_info *info =
        zone->made.signed_ ? dns_signed_info(zone->made.signed_) : NULL;
    if (kind == SIGNER__DISK)
        return info && zone->stage == &signer->now &&
               (text_due(zone) || (zone->unsaved && mono_ms >= zone->save_ms));
    enum gtm_trust_verdict verdict = gtm_trust_judge(&signer->trust, info ? info->newest_s : 0);
    if (gtm_trust_doubts(verdict))
        return false;
    if (kind == SIGNER__WHOLE)
        return mono_ms >= zone->retry_ms &&
               (is_awaited(signer, zone) || (info && renewal_due(signer, zone)));
    bool wide = signer__conf(zone)->names_count >= WIDE_NAMES;
    return info && zone->made.keys && verdict == GTM_TRUST_FINE &&
           wide == (kind == SIGNER__DRAW_WIDE) && tables_differ(zone);
}

static bool take_slots(const struct signer__zone *zone, struct signer__made *made)
{
    size_t count = gtm_compiled_slots(zone->stage->compiled, zone->index);
    made->revision = gtm_publisher_revision(zone->stage->publisher);
    made->slots = gtm_calloc(count + 1, sizeof(struct dns_steer *));
    for (size_t i = 0; made->slots && i < count; i++)
        made->slots[made->slots_count++] =
            dns_steer_ref(gtm_publisher_slot(zone->stage->publisher, zone->index, i));
    return made->slots != NULL;
}

static void add(struct signer__lane *lane, struct signer__zone *zone)
{
    struct dns_zone_info info;
    if (GTM_GROW(lane->tasks, lane->cap, lane->count + 1))
        return; /* it stays due */
    struct signer__task *task = &lane->tasks[lane->count];
    bool whole = lane->kind == SIGNER__WHOLE, steps = whole && zone->steps;
    zone->refs++;
    *task = (struct signer__task){
        .compiled = gtm_compiled_ref(zone->stage->compiled),
        .index = zone->index,
        .recipe = zone->recipe,
        .from = signer__made_copy(&zone->made),
        .to.keys = dns_keyset_ref(steps ? zone->wanted : zone->made.keys),
        .to.ahead = zone->made.ahead ? dns_variants_ref(zone->made.ahead) : NULL,
        .lender = dns_signed_ref(zone->lender),
        .to.others = signer__others_ref(zone->made.others),
        .served_add = signer__history_serial_add(lane->signer, signer__conf(zone)->name),
        .frozen = dns_frozen_ref(signer__frozen(lane->signer, signer__conf(zone), zone->recipe)),
        .spared = true,
        .same_chain = !steps && zone->made.signed_ && !(whole && chain_due(lane->signer, zone)),
        .only_drawn = !whole,
        .renew = whole && zone->made.signed_ && renewal_due(lane->signer, zone),
        .load = !zone->made.signed_,
        .zone = zone,
        .turn = zone->turn};
    task->yields =
        task->renew && !is_awaited(lane->signer, zone) &&
        gtm_trust_has_time(&lane->signer->trust, dns_signed_info(zone->made.signed_)->first_end_s);
    if (lane->kind != SIGNER__DISK && !take_slots(zone, &task->to)) {
        signer__task_fini(task);
        return;
    }
    if (lane->kind == SIGNER__DISK) {
        task->accept = text_due(zone);
        task->save = zone->unsaved;
        zone->accepted |= task->accept;
        zone->unsaved = false;
        zone->made_since = task->save ? 0 : zone->made_since;
    }
    if (whole)
        zone->lent_print = signer__lent_print(lane->signer, zone);
    zone->busy[lane->kind] = true;
    dns_zone_info(gtm_compiled_zone(task->compiled, task->index), &info);
    lane->weight += whole || lane->kind == SIGNER__DISK ? info.names : info.dynamics;
    lane->count++;
}

/* The files that stay. Without a zone, nobody knows yet what will be in force. */
static struct gtm_map *files_in_use(const struct signer__stage *stage)
{
    char file[SIGNER__FILE_BYTES];
    struct gtm_map *files = stage->count ? gtm_map_new() : NULL;
    for (size_t z = 0; files && z < stage->count; z++) {
        if (!stage->zones[z] && !gtm_compiled_placeholder(stage->compiled, z))
            continue;
        signer__file(gtm_compiled_intent(stage->compiled)->zones[z].name, file);
        if (gtm_map_put(files, file, files, NULL) != GTM_OK) {
            gtm_map_free(files, NULL);
            return NULL;
        }
    }
    return files;
}

static void gather(struct signer__lane *lane)
{
    struct gtm_signer *signer = lane->signer;
    size_t count = signer->now.count + signer->tried.count, first = lane->next;
    uint64_t mono_ms = gtm_mono_ms(signer->opts.clock);
    if (lane->kind == SIGNER__DISK && signer->opts.may_write &&
        !signer->opts.may_write(signer->opts.ctx))
        return;
    if (lane->kind == SIGNER__DISK && signer->history_due && mono_ms >= signer->history_after_ms) {
        lane->history = signer__history_print(signer);
        lane->history_failed = true; /* until the thread has written it */
        signer->history_due = !lane->history;
    }
    if (lane->kind == SIGNER__DISK && signer->prune_due) {
        lane->spare = files_in_use(&signer->now);
        signer->prune_due = !lane->spare;
    }
    for (size_t i = 0; i < count && lane->count < BATCH_ZONES && lane->weight < BATCH_WEIGHT; i++) {
        size_t at = (first + i) % count;
        struct signer__zone *zone = at < signer->now.count
                                        ? signer->now.zones[at]
                                        : signer->tried.zones[at - signer->now.count];
        if (zone && is_due(signer, zone, lane->kind, mono_ms))
            add(lane, zone);
        lane->next = at + 1;
    }
}

/* --- the thread --- */

static const char *name_of(const struct signer__task *task)
{
    return gtm_compiled_intent(task->compiled)->zones[task->index].name;
}

static void wake(void *arg)
{
    const struct gtm_signer *signer = arg;
    gtm_timer_soon(signer->look, 0);
}

static void write_out(struct signer__task *task, const char *folder)
{
    struct gtm_error err = {0};
    if (task->accept && gtm_accepted_keep(task->compiled, task->index, &err))
        gtm_log_error(GTM_LOG_WARN, "dnssec", "a start cannot fall back to this version", &err);
    err = (struct gtm_error){0};
    task->failed =
        task->save && signer__save(folder, name_of(task), task->recipe, task->from.signed_, &err);
    signer__keep_error(&task->not_saved, &err);
}

static void *run(void *arg)
{
    struct signer__lane *lane = arg;
    if (lane->history)
        lane->history_failed = !signer__history_write(lane->signer->history_path, lane->history);
    if (lane->spare)
        signer__prune(lane->bench.folder, lane->spare);
    for (size_t i = 0; i < lane->count; i++) {
        if (lane->kind == SIGNER__DISK)
            write_out(&lane->tasks[i], lane->bench.folder);
        else
            signer__task_work(&lane->tasks[i], &lane->bench);
    }
    atomic_store(&lane->over, true);
    (void)gtm_loop_post(lane->signer->opts.loop, wake, lane->signer); /* else within a second */
    return NULL;
}

static void empty(struct signer__lane *lane)
{
    for (size_t i = 0; i < lane->count; i++) {
        lane->tasks[i].zone->busy[lane->kind] = false;
        signer__task_fini(&lane->tasks[i]);
    }
    if (lane->history && lane->history_failed) {
        lane->signer->history_due = true;
        lane->signer->history_after_ms = gtm_mono_ms(lane->signer->opts.clock) + SAVE_MOST_MS;
    }
    gtm_free(lane->history);
    lane->history = NULL;
    gtm_map_free(lane->spare, NULL);
    lane->spare = NULL;
    lane->count = lane->weight = 0;
}

void signer__lanes_fill(struct gtm_signer *signer)
{
    struct signer__bench bench = signer__bench(signer);
    for (unsigned kind = 0; kind < SIGNER__LANES; kind++) {
        struct signer__lane *lane = &signer->lanes[kind];
        if (!lane->runs)
            gather(lane);
        if (lane->runs || (!lane->count && !lane->spare && !lane->history))
            continue;
        lane->bench = bench;
        atomic_store(&lane->over, false);
        lane->runs = gtm_thread_start(&lane->thread, run, lane) == 0;
        if (lane->runs)
            continue;
        gtm_log0(GTM_LOG_ERROR, "dnssec", "no thread could be started; trying again");
        for (size_t i = 0; kind == SIGNER__DISK && i < lane->count; i++) {
            lane->tasks[i].zone->unsaved = true;
            lane->tasks[i].zone->accepted = false;
        }
        empty(lane);
    }
}

/* --- what came of it --- */

static void saved(struct gtm_signer *signer, struct signer__task *task)
{
    struct signer__zone *zone = task->zone;
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32] = "out of memory";
    if (!task->save)
        return;
    if (task->not_saved)
        gtm_error_format(task->not_saved, text, sizeof(text));
    if (signer__fault_set(&zone->not_saved, task->failed ? text : NULL,
                          gtm_wall_ms(signer->opts.clock)) &&
        task->failed)
        gtm_log(GTM_LOG_WARN, "dnssec", "signatures cannot be saved; trying again",
                gtm_kv_str("zone", name_of(task)), gtm_kv_str("error", text));
    zone->unsaved |= task->failed;
    if (task->failed)
        zone->save_ms =
            gtm_mono_ms(signer->opts.clock) +
            gtm_backoff_ms(SAVE_FIRST_MS, SAVE_MOST_MS, zone->save_failures, gtm_chance());
    zone->save_failures = task->failed ? zone->save_failures + 1 : 0;
}

/* Other keys replace what is whole only by what is whole. */
static bool will_do(const struct gtm_signer *signer, const struct signer__task *task)
{
    int64_t now_s = signer->trust.now_s;
    return !task->failed && (task->same_chain || signer__is_whole(task->to.signed_, now_s) ||
                             !signer__is_whole(task->zone->made.signed_, now_s));
}

static void ended(struct gtm_signer *signer, struct signer__task *task)
{
    struct signer__zone *zone = task->zone;
    if (task->only_drawn ? zone->made.signed_ != task->from.signed_ : zone->turn != task->turn)
        return;
    bool faulty = zone->fault.text != NULL;
    if (will_do(signer, task)) {
        if (zone->stage == &signer->now)
            signer__tell_step(signer, name_of(task), zone->made.signed_, task->to.signed_);
        if (!task->only_drawn)
            zone->save_ms = 0;
        else if (!zone->unsaved)
            zone->save_ms = gtm_mono_ms(signer->opts.clock) + SAVE_DRAWN_MS;
        signer__take(signer, zone, task);
        signer__history_note_serial(signer, zone);
        gtm_publisher_resign(zone->stage->publisher, zone->index, zone->made.signed_);
        zone->steps &= task->same_chain;
        if (task->renew && !task->lacks)
            zone->renewed_s = signer->renewed_s = signer->trust.now_s;
    } else if (task->only_drawn) { /* not at once again: the whole zone is tried, later */
        signer__slots_drop(&zone->made);
        zone->made.slots = task->to.slots;
        zone->made.slots_count = task->to.slots_count;
        task->to.slots = NULL;
        task->to.slots_count = 0;
    } else if (signer->lent && signer__frozen_replaced(task)) {
        return; /* the node that signs has skipped this serial, and the next one is due */
    } else if (!task->failed && !task->lacks) {
        struct gtm_error err = {0};
        gtm_error_set(&err, GTM_ESTATE, "its next keys cannot make all signatures here");
        signer__keep_error(&task->lacks, &err);
    }
    signer__note(signer, zone, name_of(task), task);
    /* Mended; or a step has failed, and changes go by the keys in force from now on. */
    signer->again_due |= faulty != (zone->fault.text != NULL);
}

void signer__lanes_collect(struct gtm_signer *signer)
{
    for (unsigned kind = 0; kind < SIGNER__LANES; kind++) {
        struct signer__lane *lane = &signer->lanes[kind];
        if (!lane->runs || !atomic_load(&lane->over))
            continue;
        pthread_join(lane->thread, NULL);
        lane->runs = false;
        for (size_t i = 0; i < lane->count; i++) {
            if (kind == SIGNER__DISK)
                saved(signer, &lane->tasks[i]);
            else if (lane->tasks[i].zone->stage)
                ended(signer, &lane->tasks[i]);
        }
        signer__publish(&signer->now);
        signer__publish(&signer->tried);
        empty(lane);
        if (kind == SIGNER__WHOLE)
            signer__serves_other(signer);
    }
}

/* --- the end --- */

static bool is_over(const struct signer__lane *lane)
{
    return !lane->runs || atomic_load(&lane->over);
}

static void save_last(const struct gtm_signer *signer, uint64_t until_ms)
{
    char *history = signer->history_due ? signer__history_print(signer) : NULL;
    if (history)
        (void)signer__history_write(signer->history_path, history);
    gtm_free(history);
    for (size_t z = 0; z < signer->now.count && gtm_mono_ms(signer->opts.clock) < until_ms; z++) {
        const struct signer__zone *zone = signer->now.zones[z];
        struct gtm_error err = {0};
        if (zone && (zone->unsaved || zone->made_since) && zone->made.signed_ &&
            dns_signed_info(zone->made.signed_)->bytes <= STOP_SAVE_BYTES &&
            signer__save(signer->folder, signer__conf(zone)->name, zone->recipe, zone->made.signed_,
                         &err))
            gtm_log_error(GTM_LOG_WARN, "dnssec", "signatures cannot be saved", &err);
    }
}

bool signer__lanes_stop(struct gtm_signer *signer)
{
    bool over = false;
    for (unsigned ms = 0; !over && ms < STOP_MS; ms++) {
        over = true;
        for (unsigned kind = 0; kind < SIGNER__LANES; kind++)
            over &= is_over(&signer->lanes[kind]);
        if (!over)
            nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    if (is_over(&signer->lanes[SIGNER__DISK]) &&
        (!signer->opts.may_write || signer->opts.may_write(signer->opts.ctx)))
        save_last(signer, gtm_mono_ms(signer->opts.clock) + STOP_MS);
    return over;
}

void signer__lanes_fini(struct gtm_signer *signer)
{
    for (unsigned kind = 0; kind < SIGNER__LANES; kind++) {
        struct signer__lane *lane = &signer->lanes[kind];
        if (lane->runs)
            pthread_join(lane->thread, NULL);
        empty(lane);
        gtm_free(lane->tasks);
    }
}
