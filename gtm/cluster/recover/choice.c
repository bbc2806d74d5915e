/* SPDX-License-Identifier: Apache-2.0
 *
 * See choice.h.
 */
#include "gtm/cluster/recover/choice.h"

#include "gtm/base/str.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NAME_ONE "name the node whose copy should be used: gtmctl store recover NODE --reason TEXT"

const char *const gtm_copy_standing_words[GTM_COPY_STANDINGS] = {
    "not reached", "damaged", "heard", "empty", "another cluster", "older", "diverged", "newest"};
const char *const gtm_recover_outcome_words[GTM_RECOVER_OUTCOMES] = {
    "write",        "raise",    "no_etcd",  "not_lost", "heard_elsewhere", "busy",
    "foreign_etcd", "disputed", "diverged", "no_copy",  "denied"};

GTM_PRINTF(3, 4)
static bool end(struct gtm_recover_choice *c, enum gtm_recover_outcome outcome, const char *fmt,
                ...)
{
    GTM_VSNPRINTF(c->text, sizeof(c->text), fmt);
    c->outcome = outcome;
    return true;
}

/* --- two copies --- */

static bool same_store(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    return a->id[0] && a->epoch == b->epoch && strcmp(a->id, b->id) == 0;
}

static bool related(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    return same_store(a, b) || gtm_store_cards_akin(a, b);
}

static bool descends(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    return a->epoch > b->epoch && gtm_store_forebear(&a->before, b->id);
}

static bool has_marks_of(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    return same_store(a, b) && a->view >= b->view && a->audit >= b->audit &&
           (a->audit > b->audit || strcmp(a->audit_hash, b->audit_hash) == 0);
}

/* Where b has refused an older state of its store, what has passed b since grew on that one. That
 * is no matter while the audit chain is the same: verdicts are made again. */
static bool covers(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    bool passed = b->was_ahead && !a->was_ahead && a->audit > b->audit;
    return descends(a, b) || (has_marks_of(a, b) && a->revision >= b->revision && !passed);
}

/* Though a covers it, b may have something of its own: an operator's word has ended its epoch with
 * less than it has, or it has gone on a little with an older state that a has refused. */
static bool left_behind(const struct gtm_store_card *a, const struct gtm_store_card *b)
{
    const struct gtm_store_forebear *taken = gtm_store_forebear(&a->before, b->id);
    if (same_store(a, b))
        return a->was_ahead && !b->was_ahead && a->audit > b->audit;
    return taken && taken->revision && taken->revision < b->revision;
}

/* --- whose? --- */

static bool is_ours(const struct gtm_copy *copy)
{
    return copy->standing > GTM_COPY_FOREIGN;
}

static void reset(struct gtm_copy *copy, struct gtm_recover_choice *c)
{
    if (copy->standing < GTM_COPY_DAMAGED)
        return;
    c->epoch = copy->card.epoch >= c->epoch ? copy->card.epoch + 1 : c->epoch;
    if (copy->standing >= GTM_COPY_HEARD)
        copy->standing = copy->card.id[0] && copy->card.intent ? GTM_COPY_FOREIGN : GTM_COPY_EMPTY;
}

/* Marks the cluster of that copy, also those related only through a third. Returns how many. */
static size_t mark_cluster(const struct gtm_recover_world *w, size_t first, bool *seen)
{
    size_t queue[GTM_RECOVER_NODES_MAX], count = 0;
    queue[count++] = first;
    seen[first] = true;
    for (size_t at = 0; at < count; at++)
        for (size_t i = 0; i < w->count; i++)
            if (!seen[i] && w->copies[i].standing == GTM_COPY_FOREIGN &&
                related(&w->copies[queue[at]].card, &w->copies[i].card)) {
                seen[i] = true;
                queue[count++] = i;
            }
    return count;
}

/* One of the largest cluster; -1: there is no copy. */
static int largest(const struct gtm_recover_world *w, bool *ret_tie)
{
    bool seen[GTM_RECOVER_NODES_MAX] = {false};
    size_t most = 0;
    int found = -1;
    for (size_t i = 0; i < w->count; i++) {
        if (seen[i] || w->copies[i].standing != GTM_COPY_FOREIGN)
            continue;
        size_t count = mark_cluster(w, i, seen);
        *ret_tie = count == most || (*ret_tie && count < most);
        found = count > most ? (int)i : found;
        most = count > most ? count : most;
    }
    return found;
}

static int index_of(const struct gtm_recover_world *w, const char *node)
{
    for (size_t i = 0; i < w->count; i++)
        if (strcmp(w->copies[i].node, node) == 0)
            return (int)i;
    return -1;
}

/* Each of the following returns true when it has settled the outcome. */
static bool find_ours(struct gtm_recover_world *w, struct gtm_recover_choice *c)
{
    bool ours[GTM_RECOVER_NODES_MAX] = {false}, tie = false;
    int one = w->named ? index_of(w, w->named) : largest(w, &tie);
    if (w->named && (one < 0 || w->copies[one].standing != GTM_COPY_FOREIGN))
        return end(
            c, GTM_RECOVER_NO_COPY, "%.64s has no copy to give (%s): name another node", w->named,
            one < 0 ? "no such node is known" : gtm_copy_standing_words[w->copies[one].standing]);
    if (one < 0)
        return end(c, GTM_RECOVER_NO_COPY,
                   "no node that was reached has a copy: run this on one that has kept its "
                   "data_dir, or gtmctl snapshot restore PATH");
    mark_cluster(w, (size_t)one, ours);
    for (size_t i = 0; i < w->count; i++)
        if (ours[i])
            w->copies[i].standing = GTM_COPY_DIVERGED; /* until it is known to be covered */
    bool disputed = !w->named && (tie || w->copies[0].standing == GTM_COPY_FOREIGN);
    for (size_t i = 0; disputed && i < w->count; i++)
        if (ours[i])
            w->copies[i].standing = GTM_COPY_HEARD;
    return disputed && end(c, GTM_RECOVER_DISPUTED,
                           "the nodes have copies of different clusters, which are never mixed; "
                           "find out which is the right one, and " NAME_ONE);
}

/* --- the newest --- */

static bool covers_all(const struct gtm_recover_world *w, const struct gtm_store_card *card)
{
    for (size_t i = 0; i < w->count; i++)
        if (is_ours(&w->copies[i]) && !covers(card, &w->copies[i].card))
            return false;
    return true;
}

static bool find_newest(struct gtm_recover_world *w, struct gtm_recover_choice *c)
{
    size_t ours = 0, as_new = 0;
    c->newest = w->named ? index_of(w, w->named) : -1;
    for (size_t i = 0; c->newest < 0 && i < w->count; i++)
        if (is_ours(&w->copies[i]) && covers_all(w, &w->copies[i].card))
            c->newest = (int)i;
    if (c->newest < 0)
        return end(c, GTM_RECOVER_DIVERGED,
                   "the copies have diverged: none has all that the others have; compare them "
                   "(gtmctl history and gtmctl override list on each node), and " NAME_ONE);
    const struct gtm_copy *newest = &w->copies[c->newest];
    for (size_t i = 0; i < w->count; i++) {
        struct gtm_copy *copy = &w->copies[i];
        if (!is_ours(copy))
            continue;
        if (covers(&newest->card, &copy->card) && !left_behind(&newest->card, &copy->card))
            copy->standing = covers(&copy->card, &newest->card) ? GTM_COPY_NEWEST : GTM_COPY_OLDER;
        ours++;
        as_new += copy->standing == GTM_COPY_NEWEST;
    }
    snprintf(c->why, sizeof(c->why),
             "%s: epoch %" PRId64 ", revision %" PRId64 "; %zu of %zu copies %s as new",
             w->named ? "it was named" : "no copy of this cluster is newer", newest->card.epoch,
             newest->card.revision, as_new, ours, as_new == 1 ? "is" : "are");
    return false;
}

/* --- etcd --- */

static bool follows_etcd(const struct gtm_recover_world *w, const struct gtm_store_card *card)
{
    return card->follows && w->etcd.standing >= GTM_COPY_HEARD &&
           card->cluster_id == w->etcd.card.cluster_id && related(card, &w->etcd.card);
}

/* Two stores that both take orders are worse than none. */
static bool is_in_use(const struct gtm_recover_world *w, struct gtm_recover_choice *c)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct gtm_copy *copy = &w->copies[i];
        if (is_ours(copy) && copy->card.follows && !follows_etcd(w, &copy->card))
            return end(c, GTM_RECOVER_HEARD_ELSEWHERE,
                       "%s still reaches a majority of the old etcd, which this node does not: fix "
                       "the network or etcd.endpoints, or stop those members for good",
                       copy->node);
        if (i > 0 && copy->standing >= GTM_COPY_HEARD && copy->at_work && w->etcd.card.restoring &&
            strcmp(copy->node, w->etcd.card.writer) == 0)
            return end(c, GTM_RECOVER_BUSY, "%s is already recovering etcd: wait for it",
                       copy->node);
    }
    return false;
}

static bool is_refused(const struct gtm_recover_world *w)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct gtm_store_card *card = &w->copies[i].card;
        if (is_ours(&w->copies[i]) && card->refuses && card->epoch >= w->etcd.card.epoch)
            return true;
    }
    return false;
}

/* An etcd whose epoch a recovery has ended, and in which operators have done what it did not take.
 */
static bool has_more_than_taken(const struct gtm_store_card *etcd,
                                const struct gtm_store_card *newest)
{
    const struct gtm_store_forebear *taken = gtm_store_forebear(&newest->before, etcd->id);
    return taken && taken->revision && taken->revision < etcd->audit_revision;
}

/* Its revision says little: it rises whenever a lease runs out. */
static bool etcd_is_ours(struct gtm_recover_world *w, struct gtm_recover_choice *c)
{
    const struct gtm_store_card *etcd = &w->etcd.card, *newest = &w->copies[c->newest].card;
    bool whole = follows_etcd(w, newest) || covers(etcd, newest);
    if (whole && !etcd->alone && !is_refused(w)) {
        w->etcd.standing = GTM_COPY_NEWEST;
        return end(c, GTM_RECOVER_NOT_LOST,
                   "etcd has its majority and all that the nodes have: there is nothing to "
                   "recover. gtmctl snapshot adopt makes nodes follow it that refuse to");
    }
    if (whole) {
        w->etcd.standing = GTM_COPY_NEWEST;
        return end(c, GTM_RECOVER_RAISE,
                   "etcd has the newest state itself and keeps it; its epoch becomes %" PRId64
                   ", so that nodes refuse the old members",
                   c->epoch);
    }
    bool older = (descends(newest, etcd) && !has_more_than_taken(etcd, newest)) ||
                 has_marks_of(newest, etcd);
    w->etcd.standing = older ? GTM_COPY_OLDER : GTM_COPY_DIVERGED;
    if (!older && !w->named)
        return end(c, GTM_RECOVER_DIVERGED,
                   "etcd is not empty, and has gone on without what the nodes have: gtmctl "
                   "snapshot adopt --keep keeps etcd's state; else " NAME_ONE);
    return end(c, GTM_RECOVER_WRITE,
               "the copy of %s replaces etcd's %s state of this cluster, as epoch %" PRId64,
               w->copies[c->newest].node, older ? "older" : "other", c->epoch);
}

static bool judge_etcd(struct gtm_recover_world *w, struct gtm_recover_choice *c)
{
    const struct gtm_store_card *etcd = &w->etcd.card;
    bool ours = false;
    if (w->denied)
        return end(c, GTM_RECOVER_DENIED,
                   "etcd does not let this node in, and may be intact: leave it running, and fix "
                   "the node's user, password or certificate; a new etcd needs them, too");
    if (w->etcd.standing < GTM_COPY_HEARD)
        return end(c, GTM_RECOVER_NO_ETCD,
                   "no majority of etcd answers: start an empty one, then run this again");
    for (size_t i = 0; i < w->count; i++)
        ours = ours || (is_ours(&w->copies[i]) && related(&w->copies[i].card, etcd));
    if (ours && etcd->restoring)
        w->etcd.standing = GTM_COPY_DAMAGED;
    if ((!etcd->intent && !etcd->intent_damaged) || (ours && etcd->restoring))
        return end(c, GTM_RECOVER_WRITE, "the copy of %s is written into %s, as epoch %" PRId64,
                   w->copies[c->newest].node,
                   etcd->restoring ? "etcd, over what was half written" : "the empty etcd",
                   c->epoch);
    if (ours)
        return etcd_is_ours(w, c);
    w->etcd.standing = GTM_COPY_FOREIGN;
    return end(c, GTM_RECOVER_FOREIGN_ETCD,
               "etcd is not empty: it holds another cluster's data. Correct etcd.endpoints, or "
               "start an empty etcd; to use that data, run gtmctl snapshot adopt");
}

void gtm_recover_choose(struct gtm_recover_world *w, struct gtm_recover_choice *ret)
{
    *ret = (struct gtm_recover_choice){.newest = -1, .epoch = 1};
    if (w->etcd.standing == GTM_COPY_DAMAGED)
        w->etcd.standing = GTM_COPY_HEARD;
    reset(&w->etcd, ret);
    for (size_t i = 0; i < w->count; i++)
        reset(&w->copies[i], ret);
    if (!find_ours(w, ret) && !find_newest(w, ret) && !is_in_use(w, ret))
        judge_etcd(w, ret);
    else if (w->etcd.standing == GTM_COPY_FOREIGN)
        w->etcd.standing = GTM_COPY_HEARD; /* not judged */
}
