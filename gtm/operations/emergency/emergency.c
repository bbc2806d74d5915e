/* SPDX-License-Identifier: Apache-2.0
 *
 * The life of the module; words that are given, and put in force. See emergency.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <stdio.h>
#include <string.h>

#define LOOK_MS      500
#define SPREADING_MS 50

static_assert(sizeof(((struct gtm_order *)0)->emergency) >= POLICY_WORD_ID_BYTES &&
                  sizeof(((struct policy_urgency *)0)->reason) == GTM_ORDER_REASON_BYTES &&
                  sizeof(((struct policy_urgency *)0)->rules) == GTM_ORDER_RULES_BYTES &&
                  POLICY_WORD_NAME_BYTES == GTM_ORDER_OWNER_BYTES,
              "a word and its order have room for each other");

struct policy_moment gtm_emergency__now(const struct gtm_emergency *e)
{
    return (struct policy_moment){(int64_t)gtm_boot_ms(), gtm_wall_ms(e->host->common)};
}

uint64_t gtm_emergency__mono_ms(const struct gtm_emergency *e)
{
    return gtm_mono_ms(e->host->common);
}

void gtm_emergency__soon(struct gtm_emergency *e)
{
    gtm_timer_soon(e->timer, 0);
}

void gtm_emergency__take(void *arg, struct policy_urgency *word)
{
    struct gtm_emergency *e = arg;
    if (!policy_words_merge(e->words, word))
        return;
    e->version++;
    gtm_emergency__soon(e);
}

/* --- in force --- */

void gtm_emergency__order_of(const struct policy_urgency *word, struct policy_moment now,
                             struct gtm_order *ret)
{
    int64_t since_ms = now.wall_ms - policy_word_age_ms(word, now);
    *ret = (struct gtm_order){.admin = GTM_ADMIN_DRAIN,
                              .since_ms = since_ms,
                              .until_ms = since_ms + word->lasts_ms,
                              .saved = true};
    memcpy(ret->owner, word->who, sizeof(ret->owner));
    memcpy(ret->reason, word->reason, sizeof(ret->reason));
    memcpy(ret->rules, word->rules, sizeof(ret->rules));
    memcpy(ret->emergency, word->id, sizeof(word->id));
}

/* word NULL: it is forgotten. */
static void tell(struct gtm_emergency *e, const char *region, const struct policy_urgency *word,
                 bool was_drained, bool drained)
{
    char key[GTM_ORDER_KEY_BYTES], cause[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 200];
    const char *state = word ? gtm_emergency__state(e, word) : "ended";
    bool over = strcmp(state, "ended") == 0;
    if (!gtm_order_key_of("region", region, key) ||
        (!was_drained && (over || !strcmp(state, "overtaken"))))
        return;
    if (over || strcmp(state, "overtaken") == 0)
        snprintf(cause, sizeof(cause), "the emergency override has ended: %s",
                 over && word && !word->ended ? "it has expired" : "a later override was set");
    else
        snprintf(cause, sizeof(cause), "emergency override by %.63s on %.63s%s%.511s%s%.255s",
                 word->who, word->node, word->reason[0] ? ": " : "", word->reason,
                 word->rules[0] ? "; rules overridden: " : "", word->rules);
    const struct gtm_order *order = gtm_orders_get(&gtm_state_facts(e->opts.state)->orders, key);
    if (drained && gtm_state_held(e->opts.state, region))
        return; /* the state has said so */
    gtm_events_add(
        e->host->events,
        &(struct gtm_event){.type = over ? GTM_EVENT_OVERRIDE_EXPIRED : GTM_EVENT_ADMIN_CHANGED,
                            .level = over ? GTM_LOG_INFO : GTM_LOG_WARN,
                            .subject = key,
                            .from = was_drained ? "drain" : NULL,
                            .to = gtm_admin_word(order ? order->admin : GTM_ADMIN_AUTO),
                            .cause = cause});
}

static void lift(struct gtm_emergency *e, struct gtm_emergency__laid **at,
                 const struct policy_urgency *word)
{
    struct gtm_emergency__laid *laid = *at;
    *at = laid->next;
    gtm_state_lift(e->opts.state, laid->region);
    if (laid->drain)
        tell(e, laid->region, word, true, false);
    gtm_free(laid);
    e->changes++;
}

static void lay(struct gtm_emergency *e, const struct policy_urgency *word, enum policy_lay what)
{
    struct gtm_emergency__laid **at = &e->laid;
    while (*at && strcmp((*at)->region, word->region) != 0)
        at = &(*at)->next;
    bool drain = what == POLICY_LAY_DRAIN, was_drained = *at && (*at)->drain;
    if (what == POLICY_LAY_NOTHING && *at)
        lift(e, at, word);
    if (what == POLICY_LAY_NOTHING || (*at && drain == was_drained && !strcmp((*at)->id, word->id)))
        return;
    struct gtm_order order;
    gtm_emergency__order_of(word, gtm_emergency__now(e), &order);
    struct gtm_emergency__laid *laid = *at ? *at : gtm_calloc(1, sizeof(*laid));
    int rc = laid ? gtm_state_lay(e->opts.state, word->region, drain ? &order : NULL) : GTM_ENOMEM;
    if (rc) {
        gtm_log(GTM_LOG_ERROR, "emergency", "an emergency override is not active; trying again",
                gtm_kv_str("region", word->region), gtm_kv_str("error", gtm_err_text(rc)));
        if (!*at)
            gtm_free(laid);
        return;
    }
    *at = laid;
    memcpy(laid->region, word->region, sizeof(laid->region));
    memcpy(laid->id, word->id, sizeof(laid->id));
    laid->drain = drain;
    e->changes++;
    tell(e, word->region, word, was_drained, drain);
}

/* A node that has only the store's order has no age to measure. Where no leader can end it, the
 * node does so by the time of day, and for good: the store that comes back still has it. */
static bool end_overdue(struct gtm_emergency *e, const char *region)
{
    struct policy_urgency word = {.drain = true}; /* with no time left */
    if (!gtm_emergency__overdue(e, region, word.id))
        return false;
    for (const struct gtm_emergency__laid *laid = e->laid; laid; laid = laid->next)
        if (!laid->drain && strcmp(laid->id, word.id) == 0)
            return true;
    if (gtm_emergency__store_takes(e))
        return false;
    snprintf(word.region, sizeof(word.region), "%.63s", region);
    lay(e, &word, POLICY_LAY_AUTO);
    tell(e, region, &word, true, false);
    return true;
}

/* What gives users back goes first, so that no drain is held for what is about to end. */
uint64_t gtm_emergency__apply(struct gtm_emergency *e)
{
    struct policy_moment now = gtm_emergency__now(e);
    struct policy_words *words = e->words;
    uint64_t wait_ms = UINT64_MAX;
    const struct gtm_intent *intent = gtm_state_facts(e->opts.state)->intent;
    for (size_t r = 0; r < intent->regions_count; r++)
        end_overdue(e, intent->regions[r].name);
    for (struct gtm_emergency__laid **at = &e->laid; *at;)
        if (policy_words_newest(words, (*at)->region) || end_overdue(e, (*at)->region))
            at = &(*at)->next;
        else
            lift(e, at, NULL);
    for (unsigned round = 0; round < 2; round++) {
        for (struct policy_urgency *w = words->all; w < words->all + words->count; w++) {
            struct policy_stored stored;
            if (policy_word_runs(w, now) != (round == 1) ||
                policy_words_newest(words, w->region) != w)
                continue;
            gtm_emergency__stored(e, w, &stored);
            if (round == 1 && policy_word_ended_by(w, &stored, now)) {
                w->ended = true;
                e->version++;
            }
            if (!end_overdue(e, w->region))
                lay(e, w, policy_word_lay(w, &stored, now));
            uint64_t left_ms = (uint64_t)(w->lasts_ms - policy_word_age_ms(w, now));
            if (round == 1 && left_ms < wait_ms)
                wait_ms = left_ms;
        }
    }
    return wait_ms;
}

static void look(void *arg)
{
    struct gtm_emergency *e = arg;
    uint64_t end_ms = gtm_emergency__apply(e);
    gtm_emergency__tell(e);
    if (e->host->serves(e->host->ctx)) {
        gtm_emergency__save(e);
        gtm_emergency__enter(e);
    }
    gtm_emergency__report(e, false);
    uint64_t wait_ms = e->spreads ? SPREADING_MS : LOOK_MS;
    gtm_timer_soon(e->timer, end_ms < wait_ms ? end_ms : wait_ms);
}

/* --- giving --- */

int gtm_emergency_give(struct gtm_emergency *e, const struct gtm_order_change *change,
                       gtm_emergency_done_fn *done, void *arg, struct gtm_error *err)
{
    const struct gtm_order *put = &change->put;
    struct policy_urgency word = {.drain = !change->clear};
    struct policy_stored stored;
    word.lasts_ms = word.drain ? put->until_ms - put->since_ms : 0;
    snprintf(word.region, sizeof(word.region), "%.63s", change->key + strlen("region/"));
    snprintf(word.role, sizeof(word.role), "%s", change->role);
    snprintf(word.node, sizeof(word.node), "%s", e->host->now->node->name);
    memcpy(word.who, put->owner, sizeof(word.who));
    memcpy(word.reason, put->reason, sizeof(word.reason));
    memcpy(word.rules, put->rules, sizeof(word.rules));
    if (e->words->count == POLICY_WORDS_MAX &&
        !gtm_emergency__audited(e, policy_words_spare(e->words)))
        return gtm_error_set(
            err, GTM_ELIMIT,
            "%d emergency overrides wait for the audit chain, which is the limit: bring etcd back",
            POLICY_WORDS_MAX);
    gtm_emergency__stored(e, &word, &stored);
    if (!policy_word_give(&word, e->words, &stored, gtm_emergency__now(e), gtm_rand_next(&e->rand)))
        return gtm_error_set(err, GTM_ELIMIT, "the clock of this node or of another is far ahead");
    struct gtm_spread *spread = gtm_emergency__spread_new(done, arg);
    if (!spread)
        return gtm_error_nomem(err);
    gtm_emergency__take(e, &word);
    gtm_emergency__apply(e);
    gtm_emergency__spread(e, spread, &word);
    e->commit_from_ms = gtm_emergency__mono_ms(e);
    return GTM_OK;
}

bool gtm_emergency_second_person(struct gtm_emergency *e, const char *asked, const char *who,
                                 uint64_t valid_ms, char ret_first[GTM_ORDER_OWNER_BYTES])
{
    uint64_t now_ms = gtm_boot_ms();
    bool second = strcmp(e->first_asked, asked) == 0 && strcmp(e->first, who) != 0 &&
                  now_ms - e->first_ms <= valid_ms;
    memcpy(ret_first, e->first, sizeof(e->first));
    snprintf(e->first_asked, sizeof(e->first_asked), "%s", second ? "" : asked);
    snprintf(e->first, sizeof(e->first), "%s", who);
    e->first_ms = now_ms;
    return second;
}

uint64_t gtm_emergency_changes(const struct gtm_emergency *e)
{
    return e ? e->changes : 0;
}

/* --- life --- */

static void on_stored(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    gtm_emergency__soon(arg);
}

static int on_listed(void *arg, const struct gtm_store_entry *entry)
{
    gtm_emergency__on_node(arg, entry);
    return 0;
}

static void destroy(void *self)
{
    struct gtm_emergency *e = self;
    gtm_emergency__report(e, true);
    if (e->commit)
        e->commit->emergency = NULL;
    if (e->write)
        e->write->emergency = NULL;
    for (size_t i = 0; i < sizeof(e->watches) / sizeof(e->watches[0]); i++)
        gtm_store_unwatch(e->host->store, e->watches[i]);
    gtm_emergency__contacts_free(e);
    while (e->laid) {
        struct gtm_emergency__laid *next = e->laid->next;
        gtm_free(e->laid);
        e->laid = next;
    }
    gtm_timer_free(e->timer);
    gtm_free(e->words);
    gtm_free(e);
}

struct gtm_emergency *gtm_emergency_new(const struct gtm_host *host,
                                        const struct gtm_emergency_opts *opts)
{
    struct gtm_emergency *e = gtm_calloc(1, sizeof(*e));
    if (!e)
        return NULL;
    e->host = host;
    e->opts = *opts;
    e->version = 1;
    gtm_rand_seed_os(&e->rand);
    e->words = gtm_calloc(1, sizeof(*e->words)); /* pages that are never written cost nothing */
    e->timer = gtm_timer_new(host->loop, look, e);
    e->watches[0] = gtm_store_watch(host->store, GTM_NODE_KEY_PREFIX, gtm_emergency__on_node, e);
    e->watches[1] = gtm_store_watch(host->store, GTM_EMERGENCY_ORDERS, on_stored, e);
    e->watches[2] = gtm_store_watch(host->store, GTM_ORDERS_ORDERED, on_stored, e);
    e->watches[3] = gtm_store_watch(host->store, GTM_EMERGENCY_RECEIPTS, on_stored, e);
    bool ok =
        e->words && e->timer && e->watches[0] && e->watches[1] && e->watches[2] && e->watches[3];
    if (ok)
        gtm_emergency__load(e);
    if (!ok || gtm_store_list(host->store, GTM_NODE_KEY_PREFIX, on_listed, e) != GTM_OK) {
        destroy(e);
        return NULL;
    }
    gtm_emergency__apply(e);
    gtm_emergency__soon(e);
    return e;
}

const struct gtm_module gtm_emergency_module = {
    .problems = gtm_emergency__problems,
    .problems_own = gtm_emergency__problems_own,
    .metrics = gtm_emergency__metrics,
    .stop = destroy,
};
