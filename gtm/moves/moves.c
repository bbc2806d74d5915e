/* SPDX-License-Identifier: Apache-2.0
 *
 * See moves.h.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/moves/moves_int.h"
#include "gtm/signer/signer.h"

#include <stdio.h>
#include <string.h>

#define ASK_MS    20 /* whether the thread has ended */
#define MOVES_MAX 1000

/* What is kept of a zone from one look to the next. */
struct move {
    bool away;
    struct moves__names theirs;
    struct policy_zone_move_marks marks;
};

struct gtm_moves {
    struct gtm_moves_opts opts;
    struct gtm_map *known; /* by zone */
    struct gtm_timer *timer;
    struct moves__look *look; /* that runs, or NULL */
    pthread_t thread;
    atomic_bool over;
    gtm_moves_done_fn *done;
    void *ctx;
};

static void *run(void *arg)
{
    struct gtm_moves *moves = arg;
    moves__look_work(moves->look);
    atomic_store(&moves->over, true);
    return NULL;
}

/* Waits go on only for the same move. NULL: no room. */
static struct move *move_of(struct gtm_moves *moves, const struct moves__look *look)
{
    const struct moves__names *theirs = &look->theirs.names;
    struct move *move = gtm_map_get(moves->known, look->name);
    if (!move && gtm_map_count(moves->known) < MOVES_MAX && (move = gtm_calloc(1, sizeof(*move))) &&
        gtm_map_put(moves->known, look->name, move, NULL) != GTM_OK) {
        gtm_free(move);
        move = NULL;
    }
    if (!move)
        return NULL;
    bool same = move->away == look->away;
    for (size_t i = 0; i < theirs->count; i++)
        same = same && moves__names_have(&move->theirs, theirs->of[i].wire);
    *move =
        (struct move){look->away, *theirs, same ? move->marks : (struct policy_zone_move_marks){0}};
    return move;
}

static void end(struct gtm_moves *moves)
{
    struct moves__look *look = moves->look;
    struct gtm_json *item = NULL;
    pthread_join(moves->thread, NULL);
    moves->look = NULL;
    if (atomic_load(&look->stop))
        gtm_error_set(&look->err, GTM_ELIMIT, "gtmd stops");
    struct move *move = look->err.code ? NULL : move_of(moves, look);
    if (move) {
        struct policy_zone_move_facts facts = moves__facts(look);
        struct policy_zone_move judged;
        policy_zone_move_judge(&facts, &move->marks, gtm_mono_ms(moves->opts.clock) + 1, &judged);
        item = moves__json(look, &judged, gtm_wall_ms(moves->opts.clock));
    }
    if (!item && !look->err.code)
        gtm_error_set(&look->err, GTM_ELIMIT, "a node follows the moves of %d zones; ask another",
                      MOVES_MAX);
    moves->done(moves->ctx, item, &look->err);
    moves__look_free(look);
}

static void on_timer(void *arg)
{
    struct gtm_moves *moves = arg;
    if (atomic_load(&moves->over))
        end(moves);
    else
        gtm_timer_soon(moves->timer, ASK_MS);
}

static int fill(const struct gtm_moves *moves, size_t zone, const char *servers,
                struct moves__look *look, struct gtm_error *err)
{
    const struct gtm_in_force *now = moves->opts.now;
    const struct gtm_zone_conf *conf = &now->intent->zones[zone];
    const struct move *move = gtm_map_get(moves->known, conf->name);
    struct gtm_signer_serves serves;
    if (servers && moves__names_parse(servers, &look->theirs.names, err) != 0)
        return GTM_EINVAL;
    if (!servers && move) {
        look->away = move->away;
        look->theirs.names = move->theirs;
    }
    if (!now->node->dns.parent_check ||
        gtm_resolver_parse(now->node->dns.parent_check, &look->resolver, NULL) != 0)
        return gtm_error_set(err, GTM_ESTATE,
                             "the parent cannot be asked: name a resolver as dns.parent_check in "
                             "this node's file, and reload");
    if (!gtm_signer_serves(moves->opts.signer, conf->name, &serves))
        return gtm_error_set(err, GTM_ESTATE,
                             "this node does not answer the zone: ask a name server that does");
    if (conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP)
        return gtm_error_set(err, GTM_ESTATE,
                             "the zone keeps the keys and signatures of its primary, so name "
                             "servers can come and go as with an unsigned zone");
    snprintf(look->name, sizeof(look->name), "%s", conf->name);
    look->zone = dns_zone_ref(gtm_compiled_zone(now->compiled, zone));
    look->keys = gtm_signer_keys_served(moves->opts.signer, conf->name);
    look->has_other_signers = conf->dnssec.other_signers_count > 0;
    look->longest_ttl_s =
        serves.cached_s > serves.longest_ttl_s ? serves.cached_s : serves.longest_ttl_s;
    return 0;
}

int gtm_moves_look(struct gtm_moves *moves, size_t zone, bool away, const char *servers,
                   gtm_moves_done_fn *done, void *ctx, struct gtm_error *err)
{
    if (moves->look)
        return gtm_error_set(err, GTM_ELIMIT, "another look is under way; ask again");
    struct moves__look *look = gtm_calloc(1, sizeof(*look));
    if (!look)
        return gtm_error_set(err, GTM_ENOMEM, "out of memory");
    look->away = away;
    int rc = fill(moves, zone, servers, look, err);
    moves->look = look;
    atomic_store(&moves->over, false);
    if (rc == 0 && gtm_thread_start(&moves->thread, run, moves) != 0)
        rc = gtm_error_set(err, GTM_ELIMIT, "no thread could be started; ask again");
    if (rc != 0) {
        moves->look = NULL;
        moves__look_free(look);
        return rc;
    }
    moves->done = done;
    moves->ctx = ctx;
    gtm_timer_soon(moves->timer, ASK_MS);
    return 0;
}

struct gtm_moves *gtm_moves_new(const struct gtm_moves_opts *opts)
{
    struct gtm_moves *moves = gtm_calloc(1, sizeof(*moves));
    if (!moves)
        return NULL;
    moves->opts = *opts;
    moves->known = gtm_map_new();
    moves->timer = gtm_timer_new(opts->loop, on_timer, moves);
    if (moves->known && moves->timer)
        return moves;
    gtm_moves_free(moves);
    return NULL;
}

void gtm_moves_free(struct gtm_moves *moves)
{
    if (!moves)
        return;
    if (moves->look) {
        atomic_store(&moves->look->stop, true);
        end(moves);
    }
    gtm_timer_free(moves->timer);
    gtm_map_free(moves->known, gtm_free);
    gtm_free(moves);
}
