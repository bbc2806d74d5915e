/* SPDX-License-Identifier: Apache-2.0
 *
 * See practice.h. The order stands under one key, which every node watches:
 *
 *     {"v":1,"operation":ID,"drill":NAME,"region":NAME,"kind":"drain"|"loss"|"errors","percent":N,
 *      "hold_ms":N,"since_ms":MS,"at_ms":MS}                     each writing is a renewal
 *     {… "ended":"lapsed"|"gave way","why":TEXT}                 a node that ended it tells the
 * others
 *
 * The key is no "override/": it is not among the orders that a restart or a restored store brings
 * back.
 */
#include "gtm/operations/practice.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/model/codec.h"
#include "gtm/operations/operations_int.h"

#include <stdio.h>
#include <string.h>

#define KEY "practice"
#define LOOK_MS                                                                      \
    100 /* timers stand still while the machine sleeps: the boot-time clock is asked \
         */
#define RENEW_MS  2000 /* at most between two renewals; a node that starts joins with the next */
#define RETRY_MS  500
#define AHEAD_MS  10000 /* by which the writer's calendar may be ahead of ours */
#define JOIN_MS   10000 /* an older one is a replay: if its drill lives, a fresh one follows */
#define FRESH_MS  250   /* an older one may be: what else the store has to tell is waited for */
#define ENDED_MAX 8

struct stored {
    struct gtm_practice practice;
    enum gtm_practice_state state;
    char ended[16]; /* the state as the key has it; a later version may have other words */
    char why[GTM_OPERATION_TEXT_BYTES];
    int64_t since_ms, at_ms, revision;
};

struct gtm_handle {
    struct gtm_operations *ops;
    struct gtm_timer *timer, *join;
    struct stored now;                             /* as this node has it */
    uint64_t seen_boot_ns, seen_ms;                /* of the last renewal; monotonic */
    int64_t booted;                                /* the key's revision when this process began */
    char ended[ENDED_MAX][GTM_OPERATION_ID_BYTES]; /* the last ones; never again */
    unsigned ended_count;
    bool writing; /* a commit of its own is on its way */
    bool bare;    /* the last one failed, and the store may be full: only deleting is left */
    uint64_t write_from_ms; /* not before; monotonic */
};

/* --- the key --- */

static const char *const kind_words[] = {"drain", "loss", "errors"};

#define AT(key, member, kind) GTM_CODEC_AS(key, stored, member, gtm_codec_##kind)
static const struct gtm_codec_field stored_fields[] = {
    {AT("operation", practice.operation, name), .required = true},
    {AT("drill", practice.drill, name), .required = true},
    {AT("region", practice.region, name), .required = true},
    {AT("kind", practice.kind, word), GTM_CODEC_WORDS(kind_words), .required = true},
    {AT("percent", practice.percent, number), .lenient = true, .always = true},
    {AT("hold_ms", practice.hold_ms, number), .required = true},
    {AT("since_ms", since_ms, integer), .lenient = true, .always = true},
    {AT("at_ms", at_ms, integer), .min = 1, .max = INT64_MAX, .required = true},
    {AT("ended", ended, text), .lenient = true},
    {AT("why", why, text), .lenient = true},
    {0},
};

static bool is_sound(const struct gtm_practice *p)
{
    return p->operation[0] && p->drill[0] && p->region[0] && p->hold_ms > 0 &&
           p->hold_ms <= GTM_PRACTICE_HOLD_MS &&
           (p->kind == GTM_PRACTICE_LOSS ||
            ((p->percent > 0 || p->kind == GTM_PRACTICE_ERRORS) && p->percent <= 100));
}

/* False: there is none, or none that can be read; its revision is set all the same. */
static bool read_key(const struct gtm_handle *h, struct stored *ret)
{
    struct gtm_store_entry entry;
    *ret = (struct stored){.revision = GTM_STORE_ABSENT};
    if (gtm_store_get(h->ops->opts.store, KEY, &entry))
        return false;
    ret->revision = entry.revision;
    int rc = gtm_codec_parse(stored_fields, entry.value, entry.value_len, ret, NULL, NULL);
    ret->state = !ret->ended[0]                  ? GTM_PRACTICE_IN_FORCE
                 : !strcmp(ret->ended, "lapsed") ? GTM_PRACTICE_LAPSED
                                                 : GTM_PRACTICE_GAVE_WAY;
    return rc == GTM_OK && is_sound(&ret->practice);
}

/* A new text; NULL: out of memory. */
static char *print_key(const struct gtm_handle *h, const struct stored *s)
{
    struct stored next = {
        .practice = s->practice, .since_ms = s->since_ms, .at_ms = gtm_wall_ms(h->ops->opts.clock)};
    if (s->state != GTM_PRACTICE_IN_FORCE) {
        snprintf(next.ended, sizeof(next.ended), "%s",
                 s->state == GTM_PRACTICE_LAPSED ? "lapsed" : "gave way");
        snprintf(next.why, sizeof(next.why), "%s", s->why);
    }
    return gtm_codec_print(stored_fields, &next, NULL);
}

static void wrote(struct gtm_handle *h, int code)
{
    if (code && code != GTM_ECONFLICT && !h->bare)
        gtm_log(GTM_LOG_WARN, "orders", "a drill's order is not saved; it ends by itself",
                gtm_kv_str("error", gtm_err_text(code)),
                gtm_kv_operation(h->now.practice.operation));
    h->writing = false;
    h->bare = code && code != GTM_ECONFLICT;
    h->write_from_ms = code ? gtm_mono_ms(h->ops->opts.clock) + RETRY_MS : 0;
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    wrote(arg, result->code);
}

/* Over that revision only, so that nothing comes back that has gone. s NULL: deletes. entry may be
 * NULL. */
static void write_key(struct gtm_handle *h, const struct stored *s, int64_t revision,
                      const struct gtm_audit_entry *entry)
{
    if (h->writing || gtm_mono_ms(h->ops->opts.clock) < h->write_from_ms)
        return;
    char *text = s ? print_key(h, s) : NULL;
    const struct gtm_doc_write write = {
        .key = KEY, .text = text, .remove = !s, .expect = revision, .audit = entry};
    h->writing = true;
    int rc = gtm_doc_commit(h->ops->opts.store, &write, on_written, h);
    if (rc)
        wrote(h, rc);
    gtm_free(text);
}

/* --- on this node --- */

static bool is_of(const struct stored *s, const char *operation)
{
    return strcmp(s->practice.operation, operation) == 0;
}

static bool has_ended(const struct gtm_handle *h, const char *operation)
{
    for (size_t i = 0; i < ENDED_MAX; i++)
        if (strcmp(h->ended[i], operation) == 0)
            return true;
    return false;
}

static void never_again(struct gtm_handle *h, const char *operation)
{
    if (!has_ended(h, operation))
        snprintf(h->ended[h->ended_count++ % ENDED_MAX], GTM_OPERATION_ID_BYTES, "%s", operation);
}

static void end(struct gtm_handle *h, enum gtm_practice_state state, const char *why, bool at_once)
{
    if (h->now.state != GTM_PRACTICE_IN_FORCE)
        return;
    h->now.state = state;
    snprintf(h->now.why, sizeof(h->now.why), "%s", why);
    never_again(h, h->now.practice.operation);
    gtm_state_practice_end(h->ops->opts.state, why, at_once);
}

static uint64_t unrenewed_ms(const struct gtm_handle *h)
{
    uint64_t boot_ms = (gtm_boot_ns() - h->seen_boot_ns) / 1000000;
    uint64_t mono_ms = gtm_mono_ms(h->ops->opts.clock) - h->seen_ms;
    return boot_ms > mono_ms ? boot_ms : mono_ms;
}

/* Before anything else is done with it: has it ended meanwhile? */
static void catch_up(struct gtm_handle *h)
{
    const struct gtm_state_practice *here = gtm_state_practice(h->ops->opts.state);
    char why[GTM_OPERATION_TEXT_BYTES];
    if (h->now.state != GTM_PRACTICE_IN_FORCE)
        return;
    if (!here->on) {
        end(h, GTM_PRACTICE_GAVE_WAY, here->why, false);
    } else if (unrenewed_ms(h) >= h->now.practice.hold_ms) {
        snprintf(why, sizeof(why), "node %s saw no renewal for %.0f s (dead man's handle)",
                 h->ops->node, h->now.practice.hold_ms / 1000.0);
        end(h, GTM_PRACTICE_LAPSED, why, false);
    }
}

static struct gtm_order order_of(const struct gtm_practice *practice, int64_t since_ms)
{
    struct gtm_order order = {.kind = GTM_ORDER_DRILL, .since_ms = since_ms, .saved = true};
    /* With errors the step is not marked as done, since it does not shift the whole region. */
    if (practice->kind != GTM_PRACTICE_LOSS)
        order.shift = (struct policy_shift){.steps = {(uint8_t)practice->percent},
                                            .count = 1,
                                            .done = practice->kind == GTM_PRACTICE_DRAIN,
                                            .since_ms = since_ms};
    snprintf(order.owner, sizeof(order.owner), "drill %.57s", practice->drill);
    snprintf(order.reason, sizeof(order.reason),
             "practice of drill %s (%s); gtmctl drill abort ends it", practice->drill,
             practice->operation);
    return order;
}

/* By the calendar, which only ever shortens: what a store that was away or restored tells first may
 * be old. Of hold_ms; all of it when the calendar cannot be believed. */
static uint64_t spent_ms(const struct gtm_handle *h, const struct stored *s)
{
    int64_t now = gtm_wall_ms(h->ops->opts.clock);
    if (s->at_ms > now + AHEAD_MS || s->at_ms <= now - s->practice.hold_ms)
        return s->practice.hold_ms;
    return s->at_ms < now ? (uint64_t)(now - s->at_ms) : 0;
}

/* A database that fails over, also since before the order was written, and a region that is
 * evacuated or brought back. */
static int give_way_to_run(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_handle *h = arg;
    const char *subject = entry->key + strlen(GTM_RUN_PREFIX);
    char id[GTM_OPERATION_ID_BYTES], why[GTM_OPERATION_TEXT_BYTES];
    struct gtm_operation op;
    int64_t revision = 0;
    bool region = strncmp(subject, "region/", 7) == 0;
    if (!entry->value || h->now.state != GTM_PRACTICE_IN_FORCE ||
        !gtm_journal_running(h->ops->opts.store, subject, id) ||
        gtm_journal_get(h->ops->opts.store, id, &op, &revision, NULL) ||
        is_of(&h->now, op.parent) ||
        (region ? op.began_ms < h->now.since_ms : strcmp(op.kind, "failover") != 0))
        return 0;
    snprintf(why, sizeof(why), "the %s of %s (operation %s)%s%s", op.kind, op.subject, op.id,
             op.by[0] ? " by " : "", op.by);
    end(h, GTM_PRACTICE_GAVE_WAY, why, region);
    return 0;
}

static void take(struct gtm_handle *h, const struct stored *s)
{
    bool begins = h->now.state != GTM_PRACTICE_IN_FORCE;
    bool changes = begins || s->practice.percent != h->now.practice.percent;
    uint64_t spent = spent_ms(h, s);
    if (spent >= s->practice.hold_ms || (begins && spent > JOIN_MS))
        return;
    if (begins || spent < unrenewed_ms(h)) {
        h->seen_boot_ns = gtm_boot_ns() - spent * 1000000;
        h->seen_ms = gtm_mono_ms(h->ops->opts.clock) - spent;
    }
    h->now = *s;
    gtm_timer_start(h->timer, LOOK_MS);
    /* First: an order that is in force for a moment costs a whole ramp. */
    if (begins && gtm_store_list(h->ops->opts.store, GTM_RUN_PREFIX, give_way_to_run, h))
        end(h, GTM_PRACTICE_GAVE_WAY, "a node is out of memory", false);
    if (!changes || h->now.state != GTM_PRACTICE_IN_FORCE)
        return;
    const struct gtm_order order = order_of(&s->practice, s->since_ms);
    int rc = gtm_state_practise(h->ops->opts.state, s->practice.region, &order);
    char why[GTM_OPERATION_TEXT_BYTES];
    if (!rc)
        return;
    snprintf(why, sizeof(why), "node %s cannot follow it: %s", h->ops->node,
             rc == GTM_ENOTFOUND ? "it has no such region" : gtm_err_text(rc));
    end(h, GTM_PRACTICE_GAVE_WAY, why, false);
}

static void on_run(void *arg, const struct gtm_store_entry *entry)
{
    catch_up(arg);
    give_way_to_run(arg, entry);
}

/* may_join: the store has had its turn to tell what came after. */
static void follow(struct gtm_handle *h, bool may_join)
{
    struct stored s;
    catch_up(h);
    bool there = read_key(h, &s);
    if (!there || !is_of(&s, h->now.practice.operation))
        end(h, GTM_PRACTICE_NONE, "its drill has withdrawn it", false);
    if (!there || s.revision == h->booted || has_ended(h, s.practice.operation))
        return;
    if (s.state != GTM_PRACTICE_IN_FORCE) {
        end(h, s.state, s.why, false);
        never_again(h, s.practice.operation);
        h->now = s;
    } else if (may_join || h->now.state == GTM_PRACTICE_IN_FORCE) {
        take(h, &s);
    } else {
        /* A node that catches up is told of an order and then of its end: obeyed in between, it
         * would empty the region for one more ramp. */
        gtm_timer_start(h->join, spent_ms(h, &s) > FRESH_MS ? FRESH_MS : 0);
    }
}

static void on_key(void *arg, const struct gtm_store_entry *entry)
{
    if (strcmp(entry->key, KEY) == 0)
        follow(arg, false);
}

static void on_join(void *arg)
{
    follow(arg, true);
}

/* While it holds, and until the store knows that it has ended. */
static void on_timer(void *arg)
{
    struct gtm_handle *h = arg;
    struct stored s;
    catch_up(h);
    if (h->now.state != GTM_PRACTICE_IN_FORCE) {
        if (!read_key(h, &s) || !is_of(&s, h->now.practice.operation) ||
            s.state != GTM_PRACTICE_IN_FORCE)
            return;
        write_key(h, h->bare || h->now.state == GTM_PRACTICE_NONE ? NULL : &h->now, s.revision,
                  NULL);
    }
    gtm_timer_start(h->timer, h->now.state == GTM_PRACTICE_IN_FORCE ? LOOK_MS : RETRY_MS);
}

struct gtm_handle *gtm_operations__handle_new(struct gtm_operations *ops)
{
    struct gtm_store *store = ops->opts.store;
    struct gtm_handle *h = gtm_calloc(1, sizeof(*h));
    struct stored s;
    if (!h)
        return NULL;
    h->ops = ops;
    h->timer = gtm_timer_new(ops->opts.loop, on_timer, h);
    h->join = gtm_timer_new(ops->opts.loop, on_join, h);
    struct gtm_store_watch *key = gtm_store_watch(store, KEY, on_key, h);
    struct gtm_store_watch *runs = gtm_store_watch(store, GTM_RUN_PREFIX, on_run, h);
    if (!h->timer || !h->join || !key || !runs) {
        gtm_store_unwatch(store, key);
        gtm_store_unwatch(store, runs);
        gtm_operations__handle_free(h);
        return NULL;
    }
    if (read_key(h, &s) && s.state == GTM_PRACTICE_IN_FORCE &&
        s.practice.kind == GTM_PRACTICE_DRAIN && spent_ms(h, &s) < s.practice.hold_ms)
        gtm_state_practice_left(ops->opts.state, s.practice.region, s.practice.percent * 10);
    h->booted = s.revision;
    return h;
}

void gtm_operations__handle_free(struct gtm_handle *handle)
{
    if (!handle)
        return;
    gtm_timer_free(handle->timer); /* its watches went with the store */
    gtm_timer_free(handle->join);
    gtm_free(handle);
}

void gtm_operations__recall(struct gtm_handle *handle, const struct gtm_order_change *change)
{
    char why[GTM_OPERATION_TEXT_BYTES];
    snprintf(why, sizeof(why), "a command by %s: %s %s", change->put.owner, change->verb,
             change->key);
    catch_up(handle);
    end(handle, GTM_PRACTICE_GAVE_WAY, why, false);
}

/* --- for the drill --- */

bool gtm_practice_is_checked(const struct gtm_intent *intent, int region)
{
    for (const struct gtm_pool *p = intent->pools; p < intent->pools + intent->pools_count; p++) {
        bool checked = false;
        for (size_t m = 0; m < p->monitors_count; m++)
            checked = checked || gtm_monitor_active(&intent->monitors[p->monitors[m]]);
        for (size_t e = 0; checked && e < p->endpoints_count; e++)
            if ((int)p->endpoints[e].region == region &&
                (p->endpoints[e].has_v4 || p->endpoints[e].has_v6))
                return true;
    }
    return false;
}

int gtm_practice_plan(struct gtm_operations *ops, const struct gtm_practice *practice,
                      struct gtm_order_plan *ret_plan, struct gtm_error *err)
{
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    int region = gtm_intent_region(facts->intent, practice->region);
    /* Before autoshift has taken a step, the rules are asked about all users. */
    bool loss = practice->kind == GTM_PRACTICE_LOSS ||
                (practice->kind == GTM_PRACTICE_ERRORS && practice->percent == 0);
    struct gtm_order_change change = {.put = {.kind = GTM_ORDER_SHIFT}};
    *ret_plan = (struct gtm_order_plan){0};
    if (region < 0 || !gtm_order_key_of("shift", practice->region, change.key))
        return gtm_error_set(err, GTM_ENOTFOUND, "there is no region '%s'", practice->region);
    if (!loss && (practice->percent == 0 || practice->percent > 100))
        return gtm_error_set(err, GTM_EINVAL, "a drill moves 1 to 100 %% of a region's users");
    if (loss && !gtm_practice_is_checked(facts->intent, region))
        return gtm_error_set(err, GTM_ESTATE,
                             "no endpoint in %s has a monitor, so its loss would not be noticed",
                             practice->region);
    const struct gtm_order *shift = gtm_orders_get(&facts->orders, change.key);
    if (shift)
        return gtm_error_set(err, GTM_ESTATE,
                             "%s is shifting the users of %s: gtmctl override list", shift->owner,
                             practice->region);
    change.put.shift = (struct policy_shift){
        .steps = {loss ? 100 : (uint8_t)practice->percent}, .count = 1, .done = 1};
    return gtm_operations_plan(ops, &change, ret_plan, err);
}

struct putting {
    struct gtm_handle *handle;
    gtm_operations_done_fn done;
    void *arg;
};

static void on_put(void *arg, const struct gtm_store_result *result)
{
    struct putting *put = arg;
    if (!result->code)
        follow(put->handle, true);
    if (put->done)
        put->done(put->arg, result->code, result->err);
    gtm_free(put);
}

static struct gtm_audit_entry audit_of(const struct gtm_operations *ops, const char *verb,
                                       const struct gtm_order *order, const char *key)
{
    return (struct gtm_audit_entry){.time_ms = gtm_wall_ms(ops->opts.clock),
                                    .who = order->owner,
                                    .role = "gtmd",
                                    .node = ops->node,
                                    .verb = verb,
                                    .subject = key,
                                    .why = order->reason};
}

int gtm_practice_put(struct gtm_operations *ops, const struct gtm_practice *practice,
                     const struct gtm_order_plan *plan, const struct gtm_store_change *guards,
                     size_t guards_count, gtm_operations_done_fn done, void *arg)
{
    struct gtm_handle *h = ops->handle;
    struct gtm_store_change changes[1 + GTM_PRACTICE_GUARDS_MAX];
    struct stored was, s = {.practice = *practice, .state = GTM_PRACTICE_IN_FORCE};
    char key[GTM_ORDER_KEY_BYTES];
    size_t count = 0;
    if (!is_sound(practice) || guards_count > GTM_PRACTICE_GUARDS_MAX ||
        !gtm_order_key_of("drill", practice->region, key))
        return GTM_EINVAL;
    catch_up(h);
    bool again = read_key(h, &was) && is_of(&was, practice->operation);
    bool holds = h->now.state == GTM_PRACTICE_IN_FORCE;
    if (has_ended(h, practice->operation) || again != holds ||
        (again && (was.practice.kind != practice->kind ||
                   strcmp(was.practice.region, practice->region) != 0)))
        return GTM_ESTATE;
    s.since_ms = again ? was.since_ms : gtm_wall_ms(ops->opts.clock);
    /* It does not move the head: no operator's order fails for having met it. */
    if (ops->opts.cluster)
        changes[count++] = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = GTM_ORDERS_HEAD, .expect = plan->head};
    for (size_t i = 0; i < guards_count; i++)
        changes[count++] = guards[i];
    const struct gtm_order order = order_of(practice, s.since_ms);
    struct gtm_audit_entry entry = audit_of(ops, "drill order", &order, key);
    struct putting *put = gtm_memdup(&(struct putting){h, done, arg}, sizeof(*put));
    char *text = print_key(h, &s);
    entry.after = text;
    const struct gtm_doc_write write = {.key = KEY,
                                        .text = text,
                                        .expect = was.revision,
                                        .audit = &entry,
                                        .more = changes,
                                        .more_count = count};
    int rc = put ? gtm_doc_commit(ops->opts.store, &write, on_put, put) : GTM_ENOMEM;
    if (rc)
        gtm_free(put);
    else /* a renewal now would only meet it */
        h->write_from_ms = gtm_mono_ms(ops->opts.clock) + RETRY_MS;
    gtm_free(text);
    return rc;
}

void gtm_practice_renew(struct gtm_operations *ops, const char *operation)
{
    struct gtm_handle *h = ops->handle;
    catch_up(h);
    if (h->now.state == GTM_PRACTICE_IN_FORCE && is_of(&h->now, operation) &&
        (unrenewed_ms(h) >= RENEW_MS || unrenewed_ms(h) >= h->now.practice.hold_ms / 4))
        write_key(h, &h->now, h->now.revision, NULL);
}

void gtm_practice_withdraw(struct gtm_operations *ops, const char *operation)
{
    struct gtm_handle *h = ops->handle;
    char key[GTM_ORDER_KEY_BYTES];
    struct stored s;
    catch_up(h);
    if (is_of(&h->now, operation))
        end(h, GTM_PRACTICE_NONE, "its drill has withdrawn it", false);
    never_again(h, operation); /* also one that is still on its way here */
    if (!read_key(h, &s) || !is_of(&s, operation) ||
        !gtm_order_key_of("drill", s.practice.region, key))
        return;
    const struct gtm_order order = order_of(&s.practice, s.since_ms);
    struct gtm_audit_entry entry = audit_of(ops, "order ended", &order, key);
    entry.why = s.why[0] ? s.why : "its drill has withdrawn it";
    write_key(h, NULL, s.revision, h->bare ? NULL : &entry);
}

void gtm_practice_end_here(struct gtm_operations *ops, const char *why)
{
    catch_up(ops->handle);
    end(ops->handle, GTM_PRACTICE_NONE, why, false);
}

void gtm_practice_now(const struct gtm_operations *ops, const char *operation,
                      struct gtm_practice_now *ret)
{
    struct gtm_handle *h = ops->handle;
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    const struct gtm_state_practice *here = gtm_state_practice(ops->opts.state);
    struct stored s;
    *ret = (struct gtm_practice_now){.coming_home = facts->practised.coming_home};
    ret->stored = read_key(h, &s) && is_of(&s, operation);
    const struct stored *known = is_of(&h->now, operation)                         ? &h->now
                                 : ret->stored && s.state != GTM_PRACTICE_IN_FORCE ? &s
                                                                                   : NULL;
    if (!known)
        return;
    bool gave_way = known->state == GTM_PRACTICE_IN_FORCE && !here->on;
    ret->state = gave_way ? GTM_PRACTICE_GAVE_WAY : known->state;
    ret->percent = known->practice.percent;
    ret->detected_ms = known == &h->now ? here->detected_ms : 0;
    if (ret->state != GTM_PRACTICE_NONE)
        snprintf(ret->why, sizeof(ret->why), "%s", gave_way ? here->why : known->why);
}

const char *gtm_practice_unwell(const struct gtm_operations *ops, const char *region, bool inside,
                                char out[GTM_OPERATION_TEXT_BYTES])
{
    const struct gtm_intent *intent = gtm_state_facts(ops->opts.state)->intent;
    return gtm_state_really_unwell(ops->opts.state, region ? gtm_intent_region(intent, region) : -1,
                                   inside, out);
}
