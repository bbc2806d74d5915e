/* SPDX-License-Identifier: Apache-2.0
 *
 * See migration.h.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/migration/migration_int.h"

#include <stdio.h>

#define ASK_MS    20 /* whether the thread has ended */
#define MOVES_MAX 1000

/* What is kept of a zone from one look to the next. */
struct move {
    bool away;
    struct migration__names theirs;
    struct policy_zone_move_marks marks;
};

struct gtm_migration {
    const struct gtm_host *host;
    struct gtm_migration_opts opts;
    struct gtm_map *known; /* by zone */
    struct gtm_timer *timer;
    struct migration__look *look; /* that runs, or NULL */
    pthread_t thread;
    atomic_bool over;
    gtm_migration_done_fn *done;
    void *ctx;
};

static void *run(void *arg)
{
    struct gtm_migration *migration = arg;
    migration__look_work(migration->look);
    atomic_store(&migration->over, true);
    return NULL;
}

/* Waits go on only for the same move. NULL: no room. */
static struct move *move_of(struct gtm_migration *migration, const struct migration__look *look)
{
    const struct migration__names *theirs = &look->theirs.names;
    struct move *move = gtm_map_get(migration->known, look->name);
    if (!move && gtm_map_count(migration->known) < MOVES_MAX &&
        (move = gtm_calloc(1, sizeof(*move))) &&
        gtm_map_put(migration->known, look->name, move, NULL) != GTM_OK) {
        gtm_free(move);
        move = NULL;
    }
    if (!move)
        return NULL;
    bool same = move->away == look->away;
    for (size_t i = 0; i < theirs->count; i++)
        same = same && migration__names_have(&move->theirs, theirs->of[i].wire);
    *move =
        (struct move){look->away, *theirs, same ? move->marks : (struct policy_zone_move_marks){0}};
    return move;
}

static void end(struct gtm_migration *migration)
{
    struct migration__look *look = migration->look;
    struct gtm_json *item = NULL;
    pthread_join(migration->thread, NULL);
    migration->look = NULL;
    if (atomic_load(&look->stop))
        gtm_error_set(&look->err, GTM_ELIMIT, "gtmd stops");
    struct move *move = look->err.code ? NULL : move_of(migration, look);
    if (move) {
        struct policy_zone_move_facts facts = migration__facts(look);
        struct policy_zone_move judged;
        policy_zone_move_judge(&facts, &move->marks, gtm_mono_ms(migration->host->clock) + 1,
                               &judged);
        item = migration__json(look, &judged, gtm_wall_ms(migration->host->clock));
    }
    if (!item && !look->err.code)
        gtm_error_set(&look->err, GTM_ELIMIT, "a node follows the moves of %d zones; ask another",
                      MOVES_MAX);
    migration->done(migration->ctx, item, &look->err);
    migration__look_free(look);
}

static void on_timer(void *arg)
{
    struct gtm_migration *migration = arg;
    if (atomic_load(&migration->over))
        end(migration);
    else
        gtm_timer_soon(migration->timer, ASK_MS);
}

static int fill(const struct gtm_migration *migration, size_t zone, const char *servers,
                struct migration__look *look, struct gtm_error *err)
{
    const struct gtm_in_force *now = migration->host->now;
    const struct gtm_zone_conf *conf = &now->intent->zones[zone];
    const struct move *move = gtm_map_get(migration->known, conf->name);
    struct gtm_signer_serves serves;
    if (servers && migration__names_parse(servers, &look->theirs.names, err) != 0)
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
    if (!gtm_signer_serves(migration->opts.signer, conf->name, &serves))
        return gtm_error_set(err, GTM_ESTATE,
                             "this node does not answer the zone: ask a name server that does");
    if (conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP)
        return gtm_error_set(err, GTM_ESTATE,
                             "the zone keeps the keys and signatures of its primary, so name "
                             "servers can come and go as with an unsigned zone");
    snprintf(look->name, sizeof(look->name), "%s", conf->name);
    look->zone = dns_zone_ref(gtm_compiled_zone(now->compiled, zone));
    look->keys = gtm_signer_keys_served(migration->opts.signer, conf->name);
    look->has_other_signers = conf->dnssec.other_signers_count > 0;
    look->longest_ttl_s =
        serves.cached_s > serves.longest_ttl_s ? serves.cached_s : serves.longest_ttl_s;
    return 0;
}

int gtm_migration_look(struct gtm_migration *migration, size_t zone, bool away, const char *servers,
                       gtm_migration_done_fn *done, void *ctx, struct gtm_error *err)
{
    if (migration->look)
        return gtm_error_set(err, GTM_ELIMIT, "another look is under way; ask again");
    struct migration__look *look = gtm_calloc(1, sizeof(*look));
    if (!look)
        return gtm_error_nomem(err);
    look->away = away;
    int rc = fill(migration, zone, servers, look, err);
    migration->look = look;
    atomic_store(&migration->over, false);
    if (rc == 0 && gtm_thread_start(&migration->thread, run, migration) != 0)
        rc = gtm_error_set(err, GTM_ELIMIT, "no thread could be started; ask again");
    if (rc != 0) {
        migration->look = NULL;
        migration__look_free(look);
        return rc;
    }
    migration->done = done;
    migration->ctx = ctx;
    gtm_timer_soon(migration->timer, ASK_MS);
    return 0;
}

static void destroy(void *self)
{
    struct gtm_migration *migration = self;
    if (migration->look) {
        atomic_store(&migration->look->stop, true);
        end(migration);
    }
    gtm_timer_free(migration->timer);
    gtm_map_free(migration->known, gtm_free);
    gtm_free(migration);
}

struct gtm_migration *gtm_migration_new(const struct gtm_host *host,
                                        const struct gtm_migration_opts *opts)
{
    struct gtm_migration *migration = gtm_calloc(1, sizeof(*migration));
    if (!migration)
        return NULL;
    migration->host = host;
    migration->opts = *opts;
    migration->known = gtm_map_new();
    migration->timer = gtm_timer_new(host->loop, on_timer, migration);
    if (migration->known && migration->timer)
        return migration;
    destroy(migration);
    return NULL;
}

const struct gtm_module gtm_migration_module = {
    .stop = destroy,
};
