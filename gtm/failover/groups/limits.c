/* SPDX-License-Identifier: Apache-2.0
 *
 * See limits.h.
 */
#include "gtm/failover/groups/limits.h"

#include <stdio.h>
#include <string.h>

static_assert(REPL_FAILOVERS_KEPT == GTM_RULE_FAILOVERS_MAX, "all that a rule may count are kept");

/* The executor's copy watches "head/" and "group/" separately. Returns false if it lacks the move
 * that began last. A restore writes the two in any order, so the revisions of an earlier store
 * epoch say nothing. */
static bool has_last_move(const struct gtm_limits_source *s, const struct gtm_store_entry *head,
                          int64_t store_epoch)
{
    struct gtm_json *root = gtm_json_parse(head->value, head->value_len, NULL);
    struct gtm_store_entry own;
    char key[REPL_KEY_BYTES];
    repl_key(gtm_json_str(root, "group", ""), "own", NULL, key);
    bool earlier = gtm_json_i64(root, "store_epoch", 0) < store_epoch;
    gtm_json_free(root);
    return earlier || gtm_store_get(s->store, key, &own) != GTM_OK ||
           own.revision >= head->revision;
}

/* A drill's moves count only against other moves of drills. Returns UINT32_MAX if the count is not
 * known yet. */
static unsigned count_other_moves(const struct gtm_limits_source *s, const struct repl_view *view,
                                  const struct repl_request *request)
{
    struct gtm_store_entry head;
    bool any = gtm_store_get(s->store, GTM_MOVES_HEAD, &head) == GTM_OK;
    struct repl_moving moving = repl_table_moving(s->table, any ? head.revision : 0);
    if (any && !has_last_move(s, &head, view->store_epoch))
        return UINT32_MAX;
    return request->drill ? moving.all : moving.all - moving.drills;
}

static struct policy_move move_of(const struct gtm_limits *limits, const struct repl_view *view,
                                  const struct repl_request *request)
{
    uint64_t healthy_ms =
        view->linked_ms > limits->unhealthy_ms ? view->linked_ms : limits->unhealthy_ms;
    struct policy_move move = {.planned = request->machine == &repl_switchover,
                               .automatic = request->automatic,
                               .failovers_count = view->own->failovers_count,
                               .steady_ms =
                                   view->now_ms > healthy_ms ? view->now_ms - healthy_ms : 0};
    for (unsigned i = 0; i < move.failovers_count; i++) {
        /* Either way round: a clock that was stepped back must not hold it for ever. */
        int64_t ago_ms = view->wall_ms - view->own->failovers[i].at_ms;
        move.failovers_ago_ms[i] = (uint64_t)(ago_ms < 0 ? -ago_ms : ago_ms);
    }
    return move;
}

/* The worst result supplies the text; the texts of equal results are joined. */
static void merge_ruling(struct repl_limits *to, enum repl_gate_result result, const char *rule,
                         const char *text)
{
    if (result < to->result)
        return;
    size_t len = result == to->result ? strlen(to->text) : 0;
    to->result = result;
    if (len + strlen(rule) + strlen(text) + sizeof("; rule : ") <= sizeof(to->text) || !len)
        snprintf(to->text + len, sizeof(to->text) - len, "%srule %.63s: %.240s", len ? "; " : "",
                 rule, text);
}

static void evaluate_limits(const void *ctx, const struct repl_view *view,
                            const struct repl_request *request, struct repl_limits *ret)
{
    const struct gtm_limits_source *s = ctx;
    struct policy_move move = move_of(s->limits, view, request);
    bool needs_person = request->automatic && s->limits->unapproved[0];
    if (s->limits->unapproved[0]) {
        ret->result = needs_person ? REPL_GATE_BLOCKED : REPL_GATE_OK;
        memcpy(ret->text, s->limits->unapproved, sizeof(ret->text));
    }
    for (const struct gtm_limit *l = s->limits->rules; l < s->limits->rules + s->limits->count;
         l++) {
        const struct gtm_rule rule = {
            .kind = l->kind, .when = l->when, .max = l->max, .time_ms = l->time_ms};
        bool counts = l->kind == GTM_RULE_GROUPS_MOVING;
        struct policy_ruling v = {.word = POLICY_RULE_BLOCKED,
                                  .text = "another database cluster has just begun to move"};
        move.moving = counts ? count_other_moves(s, view, request) : 0;
        ret->counted |= counts;
        if (move.moving != UINT32_MAX)
            policy_limit(&rule, &move, &v);
        needs_person |= !counts && v.word == POLICY_RULE_BLOCKED;
        merge_ruling(ret,
                     v.word == POLICY_RULE_OK       ? REPL_GATE_OK
                     : v.word == POLICY_RULE_WARNED ? REPL_GATE_WARNED
                     : l->overridden                ? REPL_GATE_OVERRIDDEN
                                                    : REPL_GATE_BLOCKED,
                     l->name, v.text);
    }
    ret->waits = ret->result == REPL_GATE_BLOCKED && !needs_person;
}

void gtm_limits_set_gate(const struct gtm_limits_source *source, struct repl_world *world)
{
    world->limits = source->limits->count || source->limits->unapproved[0] ? evaluate_limits : NULL;
    world->limits_ctx = source;
}
