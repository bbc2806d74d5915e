/* SPDX-License-Identifier: Apache-2.0
 *
 * See signing.h. A zone that stays as it is stays the same object, with whatever was signed of it
 * while this was worked on; another one is made from the keys that are wanted when the work ends.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/signer/signer_int.h"

#define ROUNDS_MAX 4 /* for the sake of a newer serial; after that, lanes.c catches up */

struct item {
    struct signer__task task; /* task.zone: the one that is in force, or NULL */
    bool due, keys_missing, refused;
    bool blind; /* planned before there were states, as for a hand-over */
    unsigned rounds;
};

struct gtm_signing {
    struct gtm_signer *signer;
    struct gtm_compiled *compiled;
    enum gtm_signing_for purpose;
    struct signer__bench bench;
    bool same_tables; /* as those in force */
    bool failed;      /* no memory */
    atomic_bool in_vain;
    size_t count;
    struct item **items;         /* by zone, as the next two; NULL: there is no work for it */
    struct signer__zone **zones; /* references */
    struct dns_signed **offer;
};

static const struct gtm_zone_conf *conf_of(const struct gtm_signing *s, size_t z)
{
    return &gtm_compiled_intent(s->compiled)->zones[z];
}

struct gtm_map *gtm_signer_in_use(const struct gtm_signer *signer, const struct gtm_intent *intent,
                                  bool all)
{
    static struct gtm_dnssec here = {.sign = true}, kept = {.sign = true, .mode = GTM_DNSSEC_KEEP};
    struct gtm_map *names = NULL;
    for (size_t z = 0; signer && intent && z < intent->zones_count; z++) {
        struct gtm_zone_conf conf = intent->zones[z];
        bool missing = false;
        if (conf.dnssec.sign && !all)
            continue;
        conf.dnssec.sign = false;
        const struct dns_keyset *keys = signer__keys_of(signer, &conf, NULL, &missing);
        if ((keys || missing) && (names || (names = gtm_map_new()) != NULL)) {
            const struct signer__zone *was = signer__find(&signer->now, conf.name);
            bool keep = signer__recipe_had(signer, conf.name, was).keep;
            (void)!gtm_map_put(names, conf.name, keep ? &kept : &here, NULL);
        }
        dns_keyset_unref(keys);
    }
    return names;
}

struct gtm_signing *gtm_signing_new(struct gtm_signer *signer, struct gtm_compiled *compiled,
                                    enum gtm_signing_for purpose)
{
    const struct gtm_intent *intent = gtm_compiled_intent(compiled);
    struct gtm_signing *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return NULL;
    *s = (struct gtm_signing){
        .signer = signer,
        .compiled = gtm_compiled_ref(compiled),
        .purpose = purpose,
        .items = gtm_calloc(intent->zones_count + 1, sizeof(struct item *)),
        .zones = gtm_calloc(intent->zones_count + 1, sizeof(struct signer__zone *)),
        .offer = gtm_calloc(intent->zones_count + 1, sizeof(struct dns_signed *))};
    if (!s->items || !s->zones || !s->offer) {
        gtm_signing_free(s);
        return NULL;
    }
    s->count = intent->zones_count;
    s->same_tables = signer->now.used && purpose != GTM_SIGNING_CANARY &&
                     gtm_compiled_intent(signer->now.compiled) == intent &&
                     !gtm_compiled_linked(compiled);
    return s;
}

static void item_free(struct item *item)
{
    if (item)
        signer__task_fini(&item->task);
    gtm_free(item);
}

void gtm_signing_free(struct gtm_signing *s)
{
    if (!s)
        return;
    for (size_t z = 0; z < s->count; z++) {
        item_free(s->items[z]);
        signer__zone_unref(s->zones ? s->zones[z] : NULL);
    }
    gtm_free(s->items);
    gtm_free(s->zones);
    gtm_free(s->offer);
    gtm_compiled_unref(s->compiled);
    gtm_free(s);
}

/* --- what is due --- */

struct sight {
    const struct gtm_states *states;
    struct gtm_foresight *foresight; /* made when a zone needs it */
};

/* Without them the sets of several are signed after the install, as after a flip. */
static void foresee(const struct gtm_signing *s, struct sight *sight, size_t z,
                    struct signer__made *made)
{
    size_t count = gtm_compiled_slots(s->compiled, z);
    if (count && !sight->foresight)
        sight->foresight = gtm_foresight_new(s->signer->now.publisher, s->compiled, sight->states);
    if (count && sight->foresight)
        made->slots = gtm_calloc(count, sizeof(struct dns_steer *));
    for (size_t i = 0; made->slots && i < count; i++) {
        struct dns_steer *steer = gtm_foresight_slot(sight->foresight, z, i);
        if (steer)
            made->slots[made->slots_count++] = dns_steer_ref(steer);
        else
            signer__slots_drop(made);
    }
}

static bool same_text(const struct gtm_signing *s, size_t z, const struct signer__zone *was)
{
    return was &&
           gtm_compiled_zone(s->compiled, z) == gtm_compiled_zone(was->stage->compiled, was->index);
}

/* Takes keys over. before (may be NULL): of the last round, which had other keys. */
static void fill(struct gtm_signing *s, struct signer__task *task, size_t z,
                 struct signer__zone *was, const struct dns_keyset *keys, struct item *before)
{
    const struct signer__zone *tried = signer__find(&s->signer->tried, conf_of(s, z)->name);
    struct dns_signed *lender = before && before->task.to.signed_ ? before->task.to.signed_
                                : tried                           ? tried->made.signed_
                                : was                             ? was->lender
                                                                  : NULL;
    *task = (struct signer__task){
        .compiled = gtm_compiled_ref(s->compiled),
        .index = z,
        .recipe = signer__recipe_for(s->signer, conf_of(s, z), was),
        .to.keys = keys,
        .served_add = signer__history_serial_add(s->signer, conf_of(s, z)->name),
        .lender = dns_signed_ref(lender),
        .dry = s->purpose == GTM_SIGNING_DRY,
        .to.others = s->same_tables && was ? signer__others_ref(was->made.others) : NULL,
        .spared = s->purpose == GTM_SIGNING_START || s->same_tables,
        .load = !was || !was->made.signed_,
        .zone = was};
    task->frozen = dns_frozen_ref(signer__frozen(s->signer, conf_of(s, z), task->recipe));
    /* The last round has dropped the saved signatures that only this version needs, and a node
     * without keys cannot make them again. So it reads the file again. */
    if (before && s->signer->lent && before->task.loaded && before->task.frozen != task->frozen) {
        dns_signed_unref(task->lender);
        task->lender = NULL;
    }
    if (!was)
        return;
    was->refs++;
    task->from = signer__made_copy(&was->made);
    task->same_zone = same_text(s, z, was) && !keys == !was->made.keys &&
                      signer__recipe_same(task->recipe, was->recipe);
}

static bool plan(struct gtm_signing *s, struct sight *sight, size_t z)
{
    const struct gtm_zone_conf *conf = conf_of(s, z);
    struct signer__zone *was = signer__find(&s->signer->now, conf->name);
    struct item *before = s->items[z];
    bool missing = false;
    if (gtm_compiled_placeholder(s->compiled, z) || (s->same_tables && same_text(s, z, was)) ||
        (before && before->task.same))
        return false;
    const struct dns_keyset *keys = signer__keys_of(s->signer, conf, was, &missing);
    if (keys && was && was->made.keys && was->steps && was->fault.text &&
        signer__keys_same(keys, was->wanted) &&
        signer__is_whole(was->made.signed_, s->signer->trust.now_s)) {
        dns_keyset_unref(keys); /* a step that fails holds up no change */
        keys = dns_keyset_ref(was->made.keys);
    }
    /* Addresses that are looked up are known only to the states, and need signatures at once. */
    bool sees_more =
        before && before->blind && sight->states && gtm_states_any_resolved(sight->states);
    bool other_serial = before && before->rounds < ROUNDS_MAX &&
                        before->task.frozen != signer__frozen(s->signer, conf, before->task.recipe);
    if (before ? !sees_more && !other_serial && signer__keys_same(keys, before->task.to.keys)
               : !keys && !missing && !conf->dnssec.sign) {
        dns_keyset_unref(keys);
        return false;
    }
    struct item *item = gtm_calloc(1, sizeof(*item));
    if (!item) {
        dns_keyset_unref(keys);
        s->failed = true;
        return false;
    }
    *item = (struct item){.due = true,
                          .keys_missing = missing,
                          .blind = !sight->states,
                          .rounds = before ? before->rounds + 1 : 1};
    fill(s, &item->task, z, was, keys, before);
    if (keys && !item->task.dry)
        foresee(s, sight, z, &item->task.to);
    item_free(before);
    s->items[z] = item;
    return true;
}

bool gtm_signing_due(struct gtm_signing *s, const struct gtm_states *states)
{
    struct sight sight = {.states = states};
    bool due = false;
    for (size_t z = 0; z < s->count && !s->failed; z++)
        due |= plan(s, &sight, z);
    gtm_foresight_free(sight.foresight);
    if (due && s->purpose != GTM_SIGNING_START)
        signer__need_signatures(s->signer);
    s->bench = signer__bench(s->signer);
    s->bench.in_vain = &s->in_vain;
    if (!s->signer->now.compiled) /* nobody is answered here yet */
        s->bench.threads = s->signer->cores;
    return due && !s->failed;
}

void gtm_signing_work(struct gtm_signing *s)
{
    for (size_t z = 0; z < s->count; z++) {
        if (s->items[z] && s->items[z]->due)
            signer__task_work(&s->items[z]->task, &s->bench);
        if (s->items[z])
            s->items[z]->due = false;
    }
}

void gtm_signing_outdated(struct gtm_signing *s)
{
    atomic_store(&s->in_vain, true);
}

/* --- what came of it --- */

bool gtm_signing_gave_up(const struct gtm_signing *s)
{
    for (size_t z = 0; s->bench.lent && atomic_load(&s->in_vain) && z < s->count; z++)
        if (s->items[z] && s->items[z]->task.to.signed_ &&
            dns_signed_info(s->items[z]->task.to.signed_)->missing)
            return true;
    return false;
}

/* Why the zone may not come into force like that, beside what its task has found. */
static bool refusal(const struct gtm_signing *s, size_t z, const struct item *item,
                    struct gtm_error *err)
{
    const struct signer__task *task = &item->task;
    const struct signer__zone *was = task->zone;
    const char *name = conf_of(s, z)->name;
    bool doubted = gtm_trust_doubts(task->verdict);
    char why[200];
    if (!task->to.signed_ || !dns_signed_info(task->to.signed_)->missing)
        return false;
    /* What is whole stays so. A first signing waits only for a clock, or for another node. */
    if (was && was->made.signed_ ? !signer__is_whole(was->made.signed_, s->bench.trust.now_s)
                                 : !doubted && !s->bench.lent)
        return false;
    if (s->bench.lent) {
        s->signer->refused_at = s->bench.lends + 1;
        return gtm_error_set(err, GTM_EBLOCKED,
                             "zone %s needs %zu new signatures; this node holds no keys, and no "
                             "other node has sent the signatures yet; gtm keeps trying",
                             name, dns_signed_info(task->to.signed_)->missing);
    }
    if (!doubted)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "zone %s needs %zu new signatures, which cannot be made here: %s",
                             name, dns_signed_info(task->to.signed_)->missing,
                             task->lacks ? task->lacks->text : "a key does not sign");
    if (task->verdict == GTM_TRUST_UNHEARD)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "zone %s needs new signatures, and this node has just started and is "
                             "still comparing its clock with the others: try again in ten seconds",
                             name);
    signer__doubt_text(&s->bench.trust, task->verdict, dns_signed_info(task->to.signed_)->newest_s,
                       why, sizeof(why));
    return gtm_error_set(
        err, GTM_EBLOCKED,
        "zone %s needs %zu new signatures, and none is made while %s: correct the clock", name,
        dns_signed_info(task->to.signed_)->missing, why);
}

bool gtm_signing_would_refuse(const struct gtm_signing *s, size_t zone, struct gtm_error *why)
{
    const struct item *item = s->items[zone];
    if (!item)
        return false;
    const struct signer__task *task = &item->task;
    if (task->failed) {
        gtm_diags_first(&task->diags, why);
        return true;
    }
    if (!task->to.signed_)
        return false;
    char text[GTM_TIME_TEXT_BYTES];
    int64_t begins_s = dns_chain_info(dns_signed_chain(task->to.signed_))->kept_begins_s;
    if (begins_s)
        return gtm_error_set(why, GTM_EBLOCKED,
                             "zone %s: its signature is not valid before %s: check the clocks here "
                             "and at its signer",
                             conf_of(s, zone)->name, gtm_time_format(begins_s * 1000, text));
    if (!dns_signed_info(task->to.signed_)->missing)
        return false;
    if (!refusal(s, zone, item, why))
        gtm_error_set(why, GTM_EBLOCKED, "zone %s lacks signatures: %s", conf_of(s, zone)->name,
                      task->lacks ? task->lacks->text : "a key does not sign");
    return true;
}

/* False: out of memory. */
static bool make_zone(struct gtm_signing *s, size_t z, struct item *item)
{
    struct signer__task *task = &item->task;
    if (task->same && task->zone && s->purpose != GTM_SIGNING_CANARY) {
        s->zones[z] = task->zone;
        task->zone->refs++;
        return true;
    }
    struct signer__zone *zone = s->zones[z] = signer__zone_new(task->recipe);
    if (!zone)
        return false;
    zone->keys_missing = item->keys_missing;
    zone->made_since = task->zone ? task->zone->made_since : 0;
    zone->unsaved = task->zone && (task->zone->unsaved || task->zone->busy[SIGNER__DISK] ||
                                   (task->lender && !task->loaded));
    zone->unsaved |= !signer__recipe_same(
        task->recipe, signer__recipe_had(s->signer, conf_of(s, z)->name, task->zone));
    if (task->same)
        zone->made = signer__made_copy(&task->from);
    else if (!task->failed)
        signer__take(s->signer, zone, task);
    signer__note(s->signer, zone, conf_of(s, z)->name, task);
    return true;
}

static void find(struct gtm_signing *s, size_t z, struct item *item, struct gtm_diags *diags)
{
    struct signer__task *task = &item->task;
    const struct gtm_zone_conf *conf = conf_of(s, z);
    struct gtm_error err = {0};
    /* One that is in force although it could not be signed holds up no other. */
    bool spared = s->purpose == GTM_SIGNING_START ||
                  (task->zone && task->zone->fault.text && !task->zone->made.signed_);
    if (s->purpose != GTM_SIGNING_START && refusal(s, z, item, &err))
        gtm_diags_add(diags, GTM_SEV_ERROR, gtm_compiled_intent(s->compiled)->path, conf->pos.line,
                      conf->pos.col, "%s", err.text);
    item->refused = err.code || (task->failed && !spared);
    if (!item->refused && !task->dry && !make_zone(s, z, item))
        s->failed = true;
    for (size_t i = 0; i < task->diags.count; i++) {
        const struct gtm_diag *diag = &task->diags.items[i];
        bool milder = spared && diag->severity == GTM_SEV_ERROR;
        gtm_diags_add(diags, milder ? GTM_SEV_WARNING : diag->severity, diag->file, diag->line,
                      diag->col, "%s", diag->text);
    }
    s->failed |= item->refused && !diags->errors;
}

void gtm_signing_findings(struct gtm_signing *s, struct gtm_diags *diags)
{
    bool ordered = s->purpose == GTM_SIGNING_ORDER || s->purpose == GTM_SIGNING_DRY;
    for (size_t z = 0; z < s->count && !s->failed; z++) {
        struct signer__zone *was = s->same_tables ? s->signer->now.zones[z] : NULL;
        if (ordered && !signer__guard(s->signer, s->compiled, z, diags))
            continue;
        if (s->items[z]) {
            find(s, z, s->items[z], diags);
        } else if (same_text(s, z, was)) {
            s->zones[z] = was;
            was->refs++;
        }
    }
    if (s->failed)
        gtm_diags_add(diags, GTM_SEV_ERROR, gtm_compiled_intent(s->compiled)->path, 0, 0,
                      "no memory for signing");
}

bool gtm_signing_refuses(const struct gtm_signing *s, size_t zone)
{
    return zone < s->count && s->items[zone] && s->items[zone]->refused;
}

/* --- coming into force --- */

struct dns_signed *const *gtm_signing_offer(struct gtm_signing *s)
{
    for (size_t z = 0; z < s->count; z++)
        s->offer[z] = s->zones[z] ? s->zones[z]->made.signed_ : NULL;
    return s->offer;
}

static void enter(struct gtm_signing *s, struct signer__stage *stage)
{
    signer__stage_clear(stage);
    stage->compiled = gtm_compiled_ref(s->compiled);
    stage->zones = s->zones;
    stage->count = s->count;
    s->zones = NULL;
    for (size_t z = 0; z < stage->count; z++) {
        if (!stage->zones[z])
            continue;
        stage->zones[z]->stage = stage;
        stage->zones[z]->index = z;
        stage->used++;
    }
    s->signer->keys_due = true; /* of those that stayed as they were */
    gtm_timer_soon(s->signer->look, 0);
    signer__serves_other(s->signer);
}

void gtm_signing_in_force(struct gtm_signing *s)
{
    struct gtm_signer *signer = s->signer;
    size_t stay = 0;
    for (size_t z = 0; signer->now.compiled && z < s->count; z++) {
        const struct signer__zone *was = signer__find(&signer->now, conf_of(s, z)->name);
        stay += was && s->zones[z];
        signer__tell_step(signer, conf_of(s, z)->name, was ? was->made.signed_ : NULL, s->offer[z]);
    }
    signer->prune_due |= stay < signer->now.used;
    enter(s, &signer->now);
    signer__history_note(signer);
    signer__judge_clock(signer);
}

void gtm_signing_tried(struct gtm_signing *s, struct gtm_preview *preview,
                       void (*changed)(void *ctx), void *ctx)
{
    struct signer__stage *stage = &s->signer->tried;
    enter(s, stage);
    stage->publisher = gtm_preview_publisher(preview);
    stage->changed = changed;
    stage->ctx = ctx;
}

void gtm_signer_untried(struct gtm_signer *signer)
{
    if (!signer || !signer->tried.compiled)
        return;
    signer__stage_clear(&signer->tried);
    signer->tried.publisher = NULL;
    signer__serves_other(signer);
}
