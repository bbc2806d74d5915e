/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose store it is, and what is heard from it. See store_etcd_int.h.
 *
 * Before anything is believed (and every few seconds afterwards) etcd is asked what it has
 * (store_etcd_question.c), and that is judged (identity.h). Only then the watch runs. What it
 * brings is staged until a whole transaction is there; a store/id among it that says "restoring",
 * whose epoch fell or whose id is another, ends the watch before it takes effect. A store without
 * store/id is given one, so that it can be told from one made anew. While what etcd says looks
 * older than the copy the question is repeated, to other members too, and commits wait for the
 * answer.
 */
#include "gtm/coord/store_etcd_int.h"

#include "gtm/base/backoff.h"
#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/form.h"
#include "gtm/coord/store_etcd_job.h"

#include <stdio.h>
#include <string.h>

#define ASK_MS         500  /* while it is not ours or not heard */
#define ASK_AGAIN_MS   5000 /* while it is */
#define DOUBT_MS       200  /* while it looks older than it was */
#define WHY_KIND_BYTES 20
#define RELIST_MS      1000 /* after memory ran out */

static void set_link(struct etcd__store *store, enum gtm_store_link link, const char *why)
{
    bool same = store->link == link;
    /* Another reason; not another number in it. */
    bool news = link == GTM_STORE_REFUSED && strncmp(store->why, why, WHY_KIND_BYTES) != 0;
    snprintf(store->why, sizeof(store->why), "%.255s", why);
    if (same && news)
        gtm_log(GTM_LOG_WARN, "store", "etcd is refused for another reason",
                gtm_kv_str("why", store->why));
    if (same)
        return;
    static const char *const words[] = {"connecting", "fresh", "away", "refused"};
    gtm_log(link == GTM_STORE_FRESH ? GTM_LOG_INFO : GTM_LOG_WARN, "store", "the link to etcd",
            gtm_kv_str("was", words[store->link]), gtm_kv_str("is", words[link]),
            gtm_kv_str("why", store->why), gtm_kv_int("revision", store->mirror.revision));
    store->link = link;
    store->linked_ms = link == GTM_STORE_FRESH ? gtm_mono_ms(store->clock) : 0;
    store->since_ms = gtm_wall_ms(store->clock);
    if (store->on_link)
        store->on_link(store->arg, link);
}

void etcd__ask_soon(struct etcd__store *store, uint64_t delay_ms)
{
    if (!store->closing)
        gtm_timer_start(store->ask_timer, delay_ms);
}

/* --- what comes from the watch --- */

static const char *why_left_out(enum coord__form form, size_t len)
{
    return form == COORD__READABLE     ? NULL
           : len > GTM_STORE_VALUE_MAX ? "is larger than 256 KiB"
           : form == COORD__LATER      ? "is of a newer format"
                                       : "is no JSON";
}

static void set_alien(struct etcd__store *store, const char *key, struct coord__alien is)
{
    struct gtm_map *aliens = store->base.aliens;
    struct coord__alien *alien = gtm_map_get(aliens, key);
    if (!is.why) {
        gtm_free(gtm_map_remove(aliens, key));
    } else if (alien) {
        *alien = is;
    } else if (gtm_map_count(aliens) < COORD__ALIENS_MAX) {
        gtm_log(GTM_LOG_WARN, "store", "an object in etcd is left out", gtm_kv_str("key", key),
                gtm_kv_str("why", is.why));
        alien = gtm_memdup(&is, sizeof(is));
        /* Without memory it is counted too low, and is not written over. */
        if (alien && gtm_map_put(aliens, key, alien, NULL))
            gtm_free(alien);
    }
}

static void stage_id(struct etcd__store *store, const char *text, size_t len)
{
    struct coord__identity id = {0};
    struct gtm_error err = {0};
    /* What cannot be read is judged by the next question, which says why. */
    int rc = coord__identity_parse(text, len, &id, &err);
    store->staged_lost = store->staged_lost || rc == GTM_ENOMEM;
    store->staged_restoring = (rc != GTM_OK && rc != GTM_ENOMEM) || id.restoring;
    store->staged_epoch = id.epoch;
    memcpy(store->staged_id, id.id, sizeof(id.id));
}

static void stage(struct etcd__store *store, const struct etcdc_event *event)
{
    const struct etcdc_kv *kv = event->kv;
    char key[GTM_STORE_KEY_MAX + 1];
    const char *text = kv->value.p;
    bool gone = event->type == ETCDC_DELETE;
    if (!etcd__rel_key(kv->key, key)) {
        char shown[64];
        size_t n = kv->key.n < sizeof(shown) - 1 ? kv->key.n : sizeof(shown) - 1;
        for (size_t i = 0; i < n; i++) {
            char c = ((const char *)kv->key.p)[i];
            shown[i] = c > 0x20 && c < 0x7f ? c : '?';
        }
        shown[n] = '\0';
        set_alien(store, shown,
                  (struct coord__alien){.why = gone ? NULL : "has a key that gtm does not use"});
        return;
    }
    if (strcmp(key, GTM_STORE_ID_KEY) == 0)
        stage_id(store, gone ? NULL : text, kv->value.n);
    enum coord__form form = gone ? COORD__READABLE : coord__form_of(text ? text : "", kv->value.n);
    const char *why = why_left_out(form, kv->value.n);
    bool good = !why;
    if (good && !gone)
        etcd__marks_of(key, text, kv->value.n, &store->staged_marks);
    int rc = coord__mirror_stage(&store->mirror,
                                 gone   ? COORD__ITEM_GONE
                                 : good ? COORD__ITEM_PUT
                                        : COORD__ITEM_KEEP,
                                 key, text ? text : "", gone || !good ? 0 : kv->value.n,
                                 kv->mod_revision);
    if (rc == GTM_ELIMIT)
        why = "finds no room: the node's copy is full";
    else if (rc != GTM_OK)
        store->staged_lost = true;
    set_alien(store, key, (struct coord__alien){why, form, kv->mod_revision});
}

static void forget_aliens(struct etcd__store *store, const char *prefix)
{
    const char *key;
    for (size_t it = 0; gtm_map_next(store->base.aliens, &it, &key, NULL);)
        if (strncmp(key, prefix, strlen(prefix)) == 0)
            gtm_free(gtm_map_remove(store->base.aliens, key));
}

static void notify(struct etcd__store *store, const struct coord__changed *changed)
{
    store->watches.walking = true;
    for (size_t i = 0; i < changed->count; i++) {
        struct gtm_store_entry entry = coord__item_entry(changed->items[i]);
        coord__watches_notify(&store->watches, &entry);
    }
    store->watches.walking = false;
    coord__watches_sweep(&store->watches);
}

/* The watch ends, the copy stays, and the question whose store it is comes anew. */
static void hold(struct etcd__store *store, enum gtm_store_link link, const char *why)
{
    etcd__feeds_close(store);
    store->open = store->lost = false;
    coord__mirror_drop(&store->mirror);
    set_link(store, link, why);
    etcd__ask_soon(store, ASK_MS);
}

/* NULL: what is staged is of our store. */
static const char *staged_refusal(const struct etcd__store *store)
{
    if (store->staged_restoring)
        return "a snapshot is being restored, or store/id is damaged";
    if (store->staged_lost)
        return NULL; /* it is listed again */
    if (store->staged_epoch >= 0 && store->staged_epoch < store->known.epoch)
        return "the store's epoch went back";
    if (store->staged_epoch == store->known.epoch &&
        !coord__identity_same_id(store->staged_id, store->known.id))
        return "the store's id changed, its epoch did not";
    return NULL;
}

static void on_made_id(void *arg, const struct gtm_store_result *result)
{
    struct etcd__store *store = arg;
    store->making_id = false;
    /* Another node was faster, or it is asked and tried again. */
    if (result->code != GTM_OK && result->code != GTM_ECONFLICT && !store->closing)
        gtm_log_error(GTM_LOG_WARN, "store", "cannot give etcd its identity (store/id)",
                      result->err);
}

/* The store is ours and has no store/id: it gets one. Guarded, so one node's is the first. */
static void make_id(struct etcd__store *store)
{
    if (store->narrow || store->known.epoch > 0 || store->making_id ||
        store->link != GTM_STORE_FRESH)
        return;
    char *text = coord__identity_print(1, false, gtm_wall_ms(store->clock), store->node, NULL,
                                       "the store had none", NULL);
    const struct gtm_doc_write write = {
        .key = GTM_STORE_ID_KEY, .text = text, .expect = GTM_STORE_ABSENT};
    /* After a failure it is tried again with the next question. */
    store->making_id = gtm_doc_commit(&store->base, &write, on_made_id, store) == GTM_OK;
    gtm_free(text);
}

/* What a watch brings may be another store than it began with: etcd restored from a backup, and
 * grown meanwhile, tells the difference as if it were news. The copy keeps what it has until that
 * is asked; then the watch begins again. */
static bool looks_older(struct etcd__store *store, const struct etcd__feed *feed)
{
    const struct coord__marks *staged = &store->staged_marks;
    struct coord__marks now = {0};
    if (feed->judged)
        return false;
    if (store->staged_epoch <= store->known.epoch && (staged->audit || staged->view))
        now = etcd__marks(store);
    bool older = (staged->audit && staged->audit < now.audit) ||
                 (staged->audit && staged->audit == now.audit &&
                  strcmp(staged->audit_hash, now.audit_hash) != 0) ||
                 (staged->view && staged->view < now.view);
    /* Other feeds may bring what an operator has put back only after the word that allows it. */
    older =
        older || (store->narrow && store->known.epoch && store->staged_epoch > store->known.epoch);
    if (older)
        etcd__suspect(store);
    return older || store->doubt.since_ms;
}

static void apply(struct etcd__feed *feed, int64_t revision)
{
    struct etcd__store *store = feed->store;
    struct coord__changed changed = {0};
    int64_t epoch = store->staged_epoch;
    bool listing = feed->listing;
    const char *refusal = staged_refusal(store);
    if (refusal) {
        hold(store, GTM_STORE_REFUSED, refusal);
        return;
    }
    if (store->lost || looks_older(store, feed)) {
        store->lost = true;
        coord__mirror_drop(&store->mirror);
        return;
    }
    feed->judged = feed->listing = false;
    store->staged_marks = (struct coord__marks){0};
    if (revision < feed->revision) { /* a listing, by a member that lags */
        hold(store, GTM_STORE_AWAY, "a member of etcd gave an older copy than another before");
        return;
    }
    feed->revision = revision;
    if (revision < store->known.revision) /* another feed is further */
        revision = store->known.revision;
    store->came_bytes += listing ? 0 : store->mirror.staged_bytes;
    if (store->staged_lost || coord__mirror_apply(&store->mirror, revision, &changed) != GTM_OK) {
        gtm_log0(GTM_LOG_ERROR, "store", "out of memory: the copy is made again");
        hold(store, GTM_STORE_AWAY, "out of memory");
        etcd__ask_soon(store, RELIST_MS);
        return;
    }
    store->dirty = store->dirty || changed.count > 0 || listing;
    if (epoch >= 0)
        coord__identity_take(&store->known, epoch, store->staged_id);
    store->staged_epoch = -1;
    store->known.revision = revision;
    store->known.heard_ms = gtm_wall_ms(store->clock);
    if (changed.count > 0)
        store->known.changed_ms = store->known.heard_ms;
    store->seen = true;
    notify(store, &changed);
    coord__changed_fini(&changed);
    if (etcd__feeds_fresh(store)) /* the watch says so once: it would stay forgotten */
        set_link(store, GTM_STORE_FRESH, "");
    if (listing)
        make_id(store);
    etcd__commits_go_on(store);
}

static void failed(struct etcd__feed *feed, const struct etcdc_event *event)
{
    struct etcd__store *store = feed->store;
    struct gtm_error err = {0};
    etcd__error(event->code, event->text, &err);
    if (event->code == ETCDC_E_CLUSTER_CHANGED) { /* or its revision went back: which? */
        store->lost = true;
        etcd__suspect(store);
    } else {
        feed->failed = store->narrow; /* or the next word of another feed would hide it */
        if (store->narrow)
            gtm_error_wrap(&err, GTM_STORE_PREFIX "%s", feed->prefix);
        set_link(store, GTM_STORE_AWAY, err.text);
    }
}

static void away_if_stale(void *arg)
{
    struct etcd__store *store = arg;
    if (store->open && etcd__feeds_stale(store))
        set_link(store, GTM_STORE_AWAY, "nothing was heard from a quorum of etcd");
}

static void on_watch(void *arg, const struct etcdc_event *event)
{
    struct etcd__feed *feed = arg;
    struct etcd__store *store = feed->store;
    switch (event->type) {
    case ETCDC_SNAPSHOT:
        store->staged_lost = etcd__feed_begin_listing(feed, event->revision) != GTM_OK;
        forget_aliens(store, feed->prefix);
        if (feed == etcd__feed_of(store, GTM_STORE_ID_KEY))
            store->staged_epoch = 0; /* unless it comes */
        store->staged_id[0] = '\0';
        store->staged_restoring = false;
        store->staged_marks = (struct coord__marks){0};
        break;
    case ETCDC_PUT:
    case ETCDC_DELETE:
        stage(store, event);
        break;
    case ETCDC_REVISION:
        apply(feed, event->revision);
        break;
    case ETCDC_STALE:
        feed->stale = true;
        /* Its last proof may be two beats older than the silence, and an executor that takes
         * etcd's election for its loss stands still just when a region has failed. */
        if (store->narrow && store->link == GTM_STORE_FRESH)
            gtm_timer_start(store->away_timer, store->stale_ms / 2);
        else
            away_if_stale(store);
        break;
    case ETCDC_FRESH:
        feed->stale = feed->failed = false;
        if (store->open && etcd__feeds_fresh(store))
            set_link(store, GTM_STORE_FRESH, "");
        break;
    case ETCDC_FAILED:
        failed(feed, event);
        break;
    }
}

static void open_watch(struct etcd__store *store)
{
    store->staged_epoch = -1;
    store->staged_marks = (struct coord__marks){0};
    store->staged_restoring = store->staged_lost = false;
    store->open = etcd__feeds_open(store, on_watch);
}

/* --- whose store is it? --- */

static void unheard(struct etcd__store *store, int code, const char *text)
{
    struct gtm_error err = {0};
    etcd__error(code, text, &err);
    uint64_t for_ms = gtm_mono_ms(store->clock) - store->started_ms;
    if (store->link == GTM_STORE_REFUSED || (store->open && store->link != GTM_STORE_AWAY))
        return; /* a refusal stands until it is known to be wrong; the watch tells of silence */
    if (store->link != GTM_STORE_CONNECTING || for_ms >= store->stale_ms)
        set_link(store, GTM_STORE_AWAY, err.text);
    else
        snprintf(store->why, sizeof(store->why), "%.250s", err.text);
}

/* The question was not answered. */
static void not_told(struct etcd__store *store, int code, const char *text)
{
    struct gtm_error err = {0};
    if (code != ETCDC_E_CLUSTER_CHANGED) {
        unheard(store, code, text);
    } else if (store->open) {
        etcd__error(code, text, &err);
        hold(store, GTM_STORE_REFUSED, err.text);
    } else if (store->stranger) { /* ours was not found; an operator may speak to this one */
        etcd__meant_cluster(store);
    }
}

static void accept(struct etcd__store *store, const struct coord__identity *found)
{
    /* Restored, adopted and grown while it was not heard: the watch goes on beyond that word. */
    bool adopted = store->known.epoch > 0 && found->epoch > store->known.epoch;
    bool follows = store->open && !store->lost && !adopted &&
                   found->revision >= store->question.known.revision;
    store->dirty = store->dirty || store->known.term != found->term;
    store->known.term = found->term;
    if (follows) { /* what is new comes by the watch */
        make_id(store);
        return;
    }
    etcd__feeds_close(store);
    coord__mirror_drop(&store->mirror);
    if (adopted)
        etcd__note_left(store, &store->question.before);
    /* Nothing is saved until the first listing is here: the copy is still the other one's. */
    store->dirty = false;
    if (found->revision < store->known.revision)
        store->known.revision = found->revision;
    store->adopted += adopted;
    store->known.cluster_id = found->cluster_id;
    coord__identity_take(&store->known, found->epoch, found->id);
    store->stranger = 0;
    store->lost = false;
    etcdc_expect_cluster(store->client, found->cluster_id);
    open_watch(store);
}

static void refuse(struct etcd__store *store, enum coord__judgement word, const char *why)
{
    const struct etcd__question *q = &store->question;
    bool ours = q->found.cluster_id == store->known.cluster_id;
    store->stranger = ours ? 0 : q->found.cluster_id;
    /* A copy from before may grow past what is known here: that it was refused is remembered. */
    if (word == COORD__BEHIND && q->found.epoch == store->known.epoch && !store->known.refused)
        store->known.refused = store->dirty = true;
    hold(store, GTM_STORE_REFUSED, why);
}

void etcd__told(struct etcd__store *store, const struct etcdc_answer *answer)
{
    const struct etcd__question *q = &store->question;
    bool heard = store->open && answer->code == ETCDC_OK;
    etcd__ask_soon(store, gtm_jitter_ms(heard ? ASK_AGAIN_MS : ASK_MS, gtm_chance()));
    if (answer->code != ETCDC_OK) {
        not_told(store, answer->code, answer->text);
        return;
    }
    char why[COORD__WHY_BYTES] = "";
    if (q->code == GTM_ENOMEM)
        return; /* no judgement: it is asked again */
    enum coord__judgement first = COORD__REFUSED;
    if (q->code == GTM_OK)
        first = coord__identity_judge(&q->known, &q->found, why);
    else
        snprintf(why, sizeof(why), "%.250s", q->err.text);
    enum coord__judgement word =
        coord__doubt_next(&store->doubt, first, gtm_mono_ms(store->clock), store->stale_ms);
    if (word == COORD__REFUSED) {
        refuse(store, first, why);
    } else if (word == COORD__BEHIND) {
        etcdc_ask_others(store->client, answer->endpoint, why);
        etcd__ask_soon(store, DOUBT_MS);
    } else {
        accept(store, &q->found);
        etcd__commits_go_on(store);
    }
}

void etcd__suspect(struct etcd__store *store)
{
    if (!store->doubt.since_ms)
        store->doubt.since_ms = gtm_mono_ms(store->clock);
    etcd__ask_soon(store, 0);
}

static void ask(void *arg)
{
    struct etcd__store *store = arg;
    if (store->question.asking || store->closing)
        return;
    /* Whoever answers is judged, also another cluster; but not only that one, when another endpoint
     * may still be ours. */
    store->look_for_ours = store->stranger && !store->snapshots && !store->look_for_ours;
    /* A forgotten member of another cluster must not take the client away from a writing job. */
    if (!store->open && etcd__writing_job(store))
        etcd__meant_cluster(store);
    else if (!store->open)
        etcdc_expect_cluster(store->client, store->look_for_ours ? store->known.cluster_id : 0);
    etcd__question(store);
}

int etcd__link_start(struct etcd__store *store)
{
    store->ask_timer = gtm_timer_new(store->loop, ask, store);
    store->away_timer = gtm_timer_new(store->loop, away_if_stale, store);
    if (!store->ask_timer || !store->away_timer)
        return GTM_ENOMEM;
    gtm_timer_start(store->ask_timer, 0);
    return GTM_OK;
}

void etcd__link_stop(struct etcd__store *store)
{
    gtm_timer_stop(store->ask_timer);
    etcd__feeds_close(store);
    store->open = false;
    etcdc_cancel(store->client, store);
}
